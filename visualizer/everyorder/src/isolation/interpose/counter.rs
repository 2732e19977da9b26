//! Notices when a thread reads the time-stamp counter of an x86-64 processor, which is real time that passes through no function.
//!
//! Linux can make that instruction fault on one thread, and on the threads that it starts. The handler notes the fault and allows the instruction
//! again, which then runs as usual. All other faults go to the handler that was there before, such as the one with which std reports stack overflows.

use std::ffi::{c_int, c_ulong, c_void};
use std::sync::OnceLock;
use std::sync::atomic::AtomicPtr;
use std::{mem, ptr};

use libc::{sigaction, siginfo_t};

use super::hidden;
use crate::isolation::environment::{Reads, add_reads};

/// The action that this one has replaced.
static EARLIER: OnceLock<sigaction> = OnceLock::new();

// The linker defines these around the code of the program.
unsafe extern "C" {
    static __executable_start: u8;
    static etext: u8;
}

/// Makes the next read of this thread fault. If the kernel refuses, reads go unnoticed.
pub(crate) fn watch() {
    EARLIER.get_or_init(|| {
        // SAFETY: The function only makes a system call, as one that runs after a `fork` may.
        unsafe { libc::pthread_atfork(None, None, Some(end_watch)) };
        // SAFETY: Zeros are a valid `sigaction`, both pointers are to locals, and the handler has the signature that `SA_SIGINFO` demands.
        unsafe {
            let [mut own, mut earlier]: [sigaction; 2] = mem::zeroed();
            own.sa_sigaction = on_fault as *const () as usize;
            own.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
            sigaction(libc::SIGSEGV, &raw const own, &raw mut earlier);
            earlier
        }
    });
    set_mode(libc::PR_TSC_SIGSEGV);
}

extern "C" fn end_watch() {
    set_mode(libc::PR_TSC_ENABLE);
}

/// std starts processes with this or with `fork`. They would inherit the watch without its handler, and die in the loader.
#[unsafe(no_mangle)]
unsafe extern "C" fn posix_spawnp(a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_int {
    type Spawn = unsafe extern "C" fn(usize, usize, usize, usize, usize, usize) -> c_int;
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    end_watch();
    // SAFETY: The function takes six pointers, which are passed on unchanged.
    unsafe { mem::transmute::<*mut c_void, Spawn>(hidden(c"posix_spawnp", &CACHE))(a, b, c, d, e, f) }
}

fn set_mode(mode: c_int) {
    // SAFETY: This option takes one integer.
    unsafe { libc::prctl(libc::PR_SET_TSC, mode as c_ulong) };
}

unsafe extern "C" fn on_fault(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: The kernel passes valid pointers of these types.
    let (code, registers) =
        unsafe { ((*info).si_code, &(*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs) };
    let at = ptr::with_exposed_provenance::<u8>(registers[libc::REG_RIP as usize] as usize);
    let is = |opcode: &[u8]| {
        // SAFETY: The processor has fetched an instruction that causes a protection fault, and a byte is read only if those before it show that it has one.
        opcode.iter().enumerate().all(|(index, byte)| unsafe { at.add(index).read() } == *byte)
    };
    let (rdtsc, rdtscp) = ([0x0f, 0x31], [0x0f, 0x01, 0xf9]);
    if code == libc::SI_KERNEL && (is(&rdtsc) || is(&rdtscp)) {
        // glibc and the kernel's shared object read the counter for purposes of their own.
        let counter = (&raw const __executable_start..&raw const etext).contains(&at);
        add_reads(Reads { counter, ..Reads::default() });
        return end_watch();
    }
    let Some(earlier) = EARLIER.get() else { return };
    if earlier.sa_flags & libc::SA_SIGINFO == 0 {
        // SAFETY: The kernel has returned this action. It gets the fault when the instruction is repeated.
        unsafe { sigaction(signal, earlier, ptr::null_mut()) };
    } else {
        type Handler = unsafe extern "C" fn(c_int, *mut siginfo_t, *mut c_void);
        // SAFETY: With that flag, the action is the address of such a function.
        unsafe { mem::transmute::<usize, Handler>(earlier.sa_sigaction)(signal, info, context) };
    }
}
