//! Brings memory into the cache before it is needed.

/// Brings the memory of a value into the cache. For x86 there is a safe function for that, for which nothing waits;
/// elsewhere the value is read.
#[inline(always)]
pub(crate) fn prefetch<T: Copy>(value: &T) {
    #[cfg(target_arch = "x86_64")]
    safe_arch::prefetch_t0(value);
    #[cfg(not(target_arch = "x86_64"))]
    std::hint::black_box(*value);
}

/// Brings a slice into the cache.
#[inline(always)]
pub(crate) fn prefetch_all<T: Copy>(mut values: &[T]) {
    const LINE_BYTES: usize = 64;
    while let Some(first) = values.first() {
        prefetch(first);
        values = values.get(LINE_BYTES.div_ceil(size_of::<T>())..).unwrap_or_default();
    }
}
