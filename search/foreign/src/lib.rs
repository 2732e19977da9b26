//! Checks sans-IO libraries whose objects are neither `Clone` nor `Serialize`.
