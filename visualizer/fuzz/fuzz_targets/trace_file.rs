//! Any bytes are rejected with a message, or are a trace that can be shown and exported.

#![no_main]

mod exercise;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    exercise::exercise(bytes);
});
