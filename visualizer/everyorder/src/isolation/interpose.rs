//! The C functions that this program defines in place of glibc's. All unsafe code of the project is in this module.
//!
//! The linker prefers a program's own symbols to those of a shared library, so std and every crate call these. That is sound as long as
//! each has the calling convention and the contract of the function that it hides. None of them panics. Each takes the loader's lock in its first call,
//! and otherwise locks or allocates only in the follower of a thread that waits.
#![expect(unsafe_code, reason = "it defines and calls C functions")]

use std::ffi::{CStr, c_int, c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};
use std::time::Duration;
use std::{io, mem, process, ptr};

use libc::{clockid_t, timespec};

use crate::isolation::environment::{Environment, Reads, add_reads, pass};
use crate::isolation::waits::{before_read, real_length};

#[cfg(target_arch = "x86_64")]
mod counter;

pub(crate) fn watch() {
    #[cfg(target_arch = "x86_64")]
    counter::watch();
}

/// The wall-clock time of an environment's zero: 2025-01-01T00:00:00Z.
const EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// The operation with which std waits until an absolute time of the monotonic clock.
const TIMED_WAIT: c_int = libc::FUTEX_WAIT_BITSET | libc::FUTEX_PRIVATE_FLAG;

/// The one with which `parking_lot` waits for a length of time.
const RELATIVE_WAIT: c_int = libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG;

type ClockNanosleep = unsafe extern "C" fn(clockid_t, c_int, *const timespec, *mut timespec) -> c_int;
type Syscall = unsafe extern "C" fn(c_long, ...) -> c_long;
type ClockGettime = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;

/// Returns the address of glibc's function. A `OnceLock` would not do, because it waits with `syscall`.
fn hidden(name: &CStr, cache: &AtomicPtr<c_void>) -> *mut c_void {
    let mut address = cache.load(Ordering::Relaxed);
    if address.is_null() {
        // SAFETY: The name is a C string, and `RTLD_NEXT` is valid in a dynamically linked program.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        if address.is_null() {
            process::abort();
        }
        cache.store(address, Ordering::Relaxed);
    }
    address
}

fn real_syscall() -> Syscall {
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    // SAFETY: The address is not null, and this is the signature in syscall(2).
    unsafe { mem::transmute::<*mut c_void, Syscall>(hidden(c"syscall", &CACHE)) }
}

fn real_clock_gettime() -> ClockGettime {
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    // SAFETY: The address is not null, and this is the signature in clock_gettime(2).
    unsafe { mem::transmute::<*mut c_void, ClockGettime>(hidden(c"clock_gettime", &CACHE)) }
}

fn real_clock_nanosleep() -> ClockNanosleep {
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    // SAFETY: The address is not null, and this is the signature in clock_nanosleep(2).
    unsafe { mem::transmute::<*mut c_void, ClockNanosleep>(hidden(c"clock_nanosleep", &CACHE)) }
}

/// std calls this, and so does the crate `getrandom` from version 0.3 on.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    let Some(environment) = Environment::current().filter(|_| !buffer.is_null()) else {
        // SAFETY: glibc's function makes this system call, and the caller vouches for the arguments.
        return unsafe { real_syscall()(libc::SYS_getrandom, buffer, length, flags) } as isize;
    };
    for (offset, byte) in environment.bytes(length).enumerate() {
        // SAFETY: The caller provides `length` writable bytes. They may be uninitialized, so no slice is formed.
        unsafe { buffer.cast::<u8>().add(offset).write(byte) };
    }
    length.cast_signed()
}

/// Returns the time of a clock, unless this thread has the real one. The clocks of CPU time stay real.
fn time_of(clock: clockid_t) -> Option<Duration> {
    let now = Environment::current()?.now();
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => {
            add_reads(Reads { date: true, ..Reads::default() });
            Some(EPOCH.saturating_add(now))
        }
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => Some(now),
        _ => None,
    }
}

/// `Instant` and `SystemTime` call this.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, result: *mut timespec) -> c_int {
    if Environment::current().is_some() {
        before_read(|| real_time(libc::CLOCK_THREAD_CPUTIME_ID));
    }
    let Some(time) = time_of(clock) else {
        // SAFETY: The arguments are passed on unchanged.
        return unsafe { real_clock_gettime()(clock, result) };
    };
    // SAFETY: The caller provides a writable `timespec`.
    unsafe { result.write(to_timespec(time)) };
    0
}

/// `thread::sleep` calls this.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(
    clock: clockid_t,
    flags: c_int,
    time: *const timespec,
    left: *mut timespec,
) -> c_int {
    let Some(now) = time_of(clock).filter(|_| !time.is_null()) else {
        // SAFETY: The arguments are passed on unchanged.
        return unsafe { real_clock_nanosleep()(clock, flags, time, left) };
    };
    // SAFETY: The caller provides a `timespec`.
    let time = to_duration(unsafe { time.read() });
    let length = if flags & libc::TIMER_ABSTIME == 0 { time } else { time.saturating_sub(now) };
    let error = match real_length(length, false) {
        Duration::ZERO => 0,
        // SAFETY: Only the time is replaced, by one that outlives the call.
        real => unsafe { real_clock_nanosleep()(clock, 0, &to_timespec(real), left) },
    };
    if error == 0 {
        pass(length);
    }
    error
}

/// Older versions of the crate `getrandom` make their system call by number, and so do std's locks.
///
/// The hidden function is variadic, which stable Rust cannot define. On both supported architectures, variadic integers and pointers are passed
/// like named ones. Those that a caller omits are whatever their registers or its stack frame hold, and only reach a kernel that ignores them.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> c_long {
    match Environment::current() {
        Some(_) if number == libc::SYS_getrandom => {
            // SAFETY: The system call and the function have the same arguments.
            unsafe { getrandom(ptr::with_exposed_provenance_mut(a), b, c as c_uint) as c_long }
        }
        // The deadline is on the thread's clock, which the kernel does not know. The wait is shortened, and the clock then shows that it is over.
        Some(environment)
            if number == libc::SYS_futex && matches!(b as c_int, TIMED_WAIT | RELATIVE_WAIT) && d != 0 =>
        {
            // SAFETY: For these operations, the fourth argument is null or points to a `timespec`.
            let time = to_duration(unsafe { ptr::with_exposed_provenance::<timespec>(d).read() });
            let (length, real_now) = match b as c_int {
                TIMED_WAIT => (time.saturating_sub(environment.now()), real_time(libc::CLOCK_MONOTONIC)),
                _ => (time, Duration::ZERO),
            };
            let real = to_timespec(real_now.saturating_add(real_length(length, true)));
            // SAFETY: Only the deadline is replaced, by one that outlives the call.
            let result = unsafe { real_syscall()(number, a, b, c, &raw const real, e, f) };
            if result < 0 && io::Error::last_os_error().raw_os_error() == Some(libc::ETIMEDOUT) {
                // std waits again unless the deadline has passed.
                pass(length.saturating_add(Duration::from_nanos(1)));
                // SAFETY: This is the thread's `errno`, which the follower may have changed.
                unsafe { libc::__errno_location().write(libc::ETIMEDOUT) };
            }
            result
        }
        // SAFETY: The arguments are passed on unchanged.
        _ => unsafe { real_syscall()(number, a, b, c, d, e, f) },
    }
}

/// glibc's function would read the time-stamp counter, and so end its watch.
fn real_time(clock: clockid_t) -> Duration {
    let mut time = to_timespec(Duration::ZERO);
    // SAFETY: The pointer is to a local `timespec`.
    unsafe { real_syscall()(libc::SYS_clock_gettime, clock, &raw mut time) };
    to_duration(time)
}

fn to_timespec(time: Duration) -> timespec {
    timespec { tv_sec: time.as_secs().try_into().unwrap_or(i64::MAX), tv_nsec: time.subsec_nanos().into() }
}

fn to_duration(time: timespec) -> Duration {
    Duration::new(time.tv_sec.try_into().unwrap_or(0), time.tv_nsec.try_into().unwrap_or(0))
}
