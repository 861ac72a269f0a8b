//! Random numbers that are the same in each run with the same seed. The tests of other crates use this file too.

use std::sync::LazyLock;

/// A small generator of random numbers that a seed determines (xorshift64*).
pub struct Random {
    state: u64,
    pub words: &'static ValuePool,
}

/// The strings, ids and records that random messages contain. With those of a running broker, messages can name its
/// topics.
pub struct ValuePool {
    pub strings: Vec<&'static str>,
    /// The ids of known topics, for random messages. The zero id and an unknown id are used too.
    pub ids: Vec<[u8; 16]>,
    pub records: Vec<&'static [u8]>,
}

/// ValuePool for random messages that are not sent to a broker: some strings and record data, and no topic ids.
static PLAIN: LazyLock<ValuePool> = LazyLock::new(|| ValuePool {
    strings: vec!["", "a", "orders", "Bücher", LONG],
    ids: Vec::new(),
    records: vec![b"", b"batch", LONG.as_bytes()],
});

impl Random {
    pub fn new(seed: u64) -> Random {
        Random::with_words(seed, &PLAIN)
    }

    pub fn with_words(seed: u64, words: &'static ValuePool) -> Random {
        // The finalizer of SplitMix64 makes the numbers of neighbouring seeds differ.
        let mixed = (seed ^ seed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        Random { state: mixed ^ mixed >> 31 | 1, words }
    }

    pub fn next(&mut self) -> u64 {
        self.state ^= self.state >> 12;
        self.state ^= self.state << 25;
        self.state ^= self.state >> 27;
        self.state.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 8
    }

    /// Returns a random number below `bound`, which must not be 0.
    pub fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound as u64) as usize
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

/// A string whose compact length has two bytes, because it exceeds 127.
pub const LONG: &str = const {
    match std::str::from_utf8(&[b'x'; 300]) {
        Ok(long) => long,
        Err(_) => unreachable!(),
    }
};
