//! CRC-32C (Castagnoli), the checksum of record batches and of Kafka's snapshot files.

/// Returns the CRC-32C of `bytes`. The carry-less multiplication of the processor is used if there is one.
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

/// Returns the CRC-32C of the two parts, as if they were one.
pub fn crc32c_of_parts(parts: [&[u8]; 2]) -> u32 {
    let mut crc = Crc32c::default();
    parts.into_iter().for_each(|part| crc.add(part));
    crc.value()
}

/// The CRC-32C of bytes that arrive in pieces.
pub struct Crc32c(crc_fast::Digest);

impl Default for Crc32c {
    fn default() -> Crc32c {
        Crc32c(crc_fast::Digest::new(crc_fast::CrcAlgorithm::Crc32Iscsi))
    }
}

impl Crc32c {
    pub fn add(&mut self, piece: &[u8]) {
        self.0.update(piece);
    }

    pub fn value(&self) -> u32 {
        self.0.finalize() as u32
    }
}

#[cfg(test)]
mod tests {
    use super::crc32c;

    /// Returns the CRC-32C of `bytes`, computed bit by bit as the definition says.
    fn by_definition(bytes: &[u8]) -> u32 {
        let mut crc = !0u32;
        for byte in bytes {
            crc ^= u32::from(*byte);
            for _ in 0..8 {
                crc = (crc >> 1) ^ (0x82F6_3B78 & (crc & 1).wrapping_neg());
            }
        }
        !crc
    }

    /// The optimised checksum is that of the definition for every length of the input. The code uses different loops
    /// for different lengths.
    #[test]
    fn every_length_agrees_with_the_definition() {
        let bytes: Vec<u8> = (0..1_200u32).map(|i| (i.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
        for len in 0..bytes.len() - 3 {
            assert_eq!(crc32c(&bytes[3..3 + len]), by_definition(&bytes[3..3 + len]), "{len} bytes");
        }
    }

    /// The checksums of known inputs are the check value of CRC-32/ISCSI and the vectors in appendix B.4 of RFC 3720.
    #[test]
    fn known_checksums() {
        let ascending: Vec<u8> = (0..32).collect();
        let descending: Vec<u8> = (0..32).rev().collect();
        assert_eq!(crc32c(b"123456789"), 0xE306_9283);
        assert_eq!(crc32c(&[0; 32]), 0x8A91_36AA);
        assert_eq!(crc32c(&[0xFF; 32]), 0x62A8_AB43);
        assert_eq!(crc32c(&ascending), 0x46DD_794E);
        assert_eq!(crc32c(&descending), 0x113F_DB5C);
        assert_eq!(crc32c(b""), 0);
    }
}
