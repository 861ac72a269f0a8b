//! Mutations of valid bytes, and test runs that can be repeated by their seed.

use crate::random::Random;

/// A series of random test cases. Each case has its own seed, which is one above that of the case before.
pub struct Run {
    name: &'static str,
    seed: u64,
    cases: usize,
}

impl Run {
    /// Creates a series of `cases` test cases from seed 1. The variables `OTTLA_FUZZ_CASES` and `OTTLA_SEED` change
    /// both.
    pub fn new(name: &'static str, cases: usize) -> Run {
        let seed = given("OTTLA_SEED").unwrap_or(1);
        let cases = given("OTTLA_FUZZ_CASES").map_or(cases, |cases| usize::try_from(cases).expect("64 bits"));
        let run = Run { name, seed, cases };
        run.say();
        run
    }

    #[expect(clippy::print_stderr, reason = "a test tells how to do it again")]
    fn say(&self) {
        let Run { name, seed, cases } = self;
        eprintln!("{name}: {cases} cases from seed {seed}: OTTLA_SEED={seed} OTTLA_FUZZ_CASES={cases} repeats them");
    }

    /// Returns the number of test cases in the series.
    pub fn cases(&self) -> usize {
        self.cases
    }

    /// Returns the test cases of the series in order.
    pub fn each(&self) -> impl ExactSizeIterator<Item = Case> {
        (0..self.cases).map(|n| Case::new(self.name, self.seed.wrapping_add(n as u64)))
    }
}

fn given(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok();
    text.map(|text| text.parse().unwrap_or_else(|_| panic!("{variable} is a number, not {text}")))
}

/// A test case with its own random numbers. If the test panics, the case prints the command that repeats it.
pub struct Case {
    name: &'static str,
    /// The seed for all random choices of the case.
    pub seed: u64,
    notes: Vec<(String, Vec<u8>)>,
}

impl Case {
    fn new(name: &'static str, seed: u64) -> Case {
        Case { name, seed, notes: Vec::new() }
    }

    /// Keeps `bytes` with the description `what`, and prints both if the test panics.
    pub fn note(&mut self, what: impl Into<String>, bytes: &[u8]) {
        self.notes.push((what.into(), bytes.to_vec()));
    }
}

impl Drop for Case {
    #[expect(clippy::print_stderr, reason = "a test tells how to do it again")]
    fn drop(&mut self) {
        if std::thread::panicking() {
            let Case { name, seed, notes } = self;
            eprintln!("{name}: seed {seed} failed: OTTLA_SEED={seed} OTTLA_FUZZ_CASES=1 repeats it");
            for (what, bytes) in notes {
                let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
                eprintln!("{what}: {hex}");
            }
        }
    }
}

/// Changes valid bytes in one to four places. The changes concern bits and bytes, lengths and counts of each width,
/// varints, nulls, ranges that are repeated, removed or moved, and the length of the whole.
pub fn mutate(random: &mut Random, bytes: &[u8]) -> Vec<u8> {
    let mut mutated = bytes.to_vec();
    for _ in 0..=random.pick(&[0, 0, 0, 0, 1, 1, 2, 3]) {
        change(random, &mut mutated);
    }
    mutated
}

fn change(random: &mut Random, bytes: &mut Vec<u8>) {
    let at = random.index(bytes.len() + 1);
    let len = random.pick(&[1, 1, 2, 4, 8, 16]).min(bytes.len() - at);
    match random.below(12) {
        0 | 1 if at < bytes.len() => bytes[at] ^= 1 << random.index(8),
        2 | 3 if at < bytes.len() => bytes[at] = random.pick(&[0, 1, 2, 0x7f, 0x80, 0xff]),
        4 | 5 => overwrite(bytes, at, &number(random)),
        6 => overwrite(bytes, at, &varint(random)),
        7 => drop(bytes.splice(at..at, varint(random))),
        8 => drop(bytes.drain(at..at + len)),
        9 => drop(bytes.splice(at..at, bytes[at..at + len].to_vec())),
        10 => {
            let from = random.index(bytes.len() - len + 1);
            bytes.copy_within(at..at + len, from);
        }
        11 => bytes.truncate(at),
        _ => bytes.push(random.next_u64() as u8),
    }
}

/// Overwrites the bytes from index `at` on with `new`, without making the whole longer.
fn overwrite(bytes: &mut [u8], at: usize, new: &[u8]) {
    bytes[at..].iter_mut().zip(new).for_each(|(byte, new)| *byte = *new);
}

/// Returns the bytes of a big-endian number that often reveals errors in decoders: -1 (the length of null), another
/// negative number, zero, a small number or a limit of its type.
fn number(random: &mut Random) -> Vec<u8> {
    let any = random.next_u64() as i64;
    let number = random.pick(&[-1, -2, 0, 1, 2, 255, 65_536, i64::from(i32::MAX), i64::MAX, i64::MIN, any]);
    let bytes = number.to_be_bytes();
    let small = [&bytes[6..], &bytes[4..], &bytes[..]];
    let limits: [&[u8]; 3] = [&[0x7f, 0xff], &[0x80, 0, 0, 0], &[0x7f, 0xff, 0xff, 0xff]];
    random.pick(&[small, limits])[random.index(3)].to_vec()
}

/// Returns the bytes of a random variable-length integer: short, the largest, wider than 32 bits, endless, or longer
/// than necessary.
fn varint(random: &mut Random) -> Vec<u8> {
    let varints: [&[u8]; 8] = [
        &[0],
        &[1],
        &[0xff, 0x7f],
        &[0xff, 0xff, 0x03],
        &[0xff, 0xff, 0xff, 0xff, 0x0f],
        &[0xff, 0xff, 0xff, 0xff, 0x7f],
        &[0x80; 11],
        &[0x81, 0x80, 0x80, 0x80, 0x00],
    ];
    random.pick(&varints).to_vec()
}
