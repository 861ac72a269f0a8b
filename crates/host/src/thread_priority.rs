//! Lowers the priority with which the system runs a thread.

/// Raises the nice value of the calling thread by 10, so that it gets about a tenth of a core that another thread
/// needs too. The change can't be undone. Does nothing outside Linux, where a nice value belongs to the whole process.
pub fn lower_thread_priority() {
    // A sandbox may forbid the call. The thread then keeps its priority.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(10);
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_calling_thread_gets_a_lower_priority() {
        let nice = || rustix::process::getpriority_process(None).unwrap();
        let before = nice();
        let lowered = std::thread::spawn(move || {
            lower_thread_priority();
            nice()
        });
        assert_eq!((lowered.join().unwrap(), nice()), ((before + 10).min(19), before));
    }
}
