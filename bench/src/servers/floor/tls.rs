//! TLS on the floor. `rustls` makes the handshake and hands over the keys. Records are then read from the page cache
//! into their places in a large piece, encrypted there, and sent with one write.
//!
//! Only the load generator's choice is offered, TLS 1.3 with AES-256-GCM. Keys are never renewed.

use std::io::{self, ErrorKind, IoSliceMut, Read as _};
use std::net::TcpStream;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use rustix::io::Errno;
use rustix::net::SendFlags;
use rustls::crypto::{CryptoProvider, aws_lc_rs as provider};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ConnectionTrafficSecrets, ServerConfig, ServerConnection, version};

const HEADER_BYTES: usize = 5;
const PAYLOAD_BYTES_MAX: usize = 16 << 10;
const TAG_BYTES: usize = 16;
/// The bytes that a record has beside its payload: the header, the type of its content, and the tag.
const OVERHEAD_BYTES: usize = HEADER_BYTES + 1 + TAG_BYTES;
const RECORD_BYTES_MAX: usize = PAYLOAD_BYTES_MAX + OVERHEAD_BYTES;
const APPLICATION_DATA: u8 = 23;
/// The number of full records in one read or write. Larger pieces leave the processor's cache, and cost more.
const PIECE_RECORDS: usize = 16;
const PIECE_BYTES: usize = PIECE_RECORDS * RECORD_BYTES_MAX;

/// Returns the configuration of a server with the key and the certificate in the PEM file `keystore`.
pub fn config(keystore: &Path) -> Result<Arc<ServerConfig>> {
    let cipher_suites = vec![provider::cipher_suite::TLS13_AES_256_GCM_SHA384];
    let provider = CryptoProvider { cipher_suites, ..provider::default_provider() };
    let mut config = ServerConfig::builder_with_provider(provider.into())
        .with_protocol_versions(&[&version::TLS13])?
        .with_no_client_auth()
        .with_single_cert(vec![CertificateDer::from_pem_file(keystore)?], PrivateKeyDer::from_pem_file(keystore)?)?;
    (config.enable_secret_extraction, config.send_tls13_tickets) = (true, 0);
    Ok(Arc::new(config))
}

/// Makes the handshake on a blocking `socket`. The floor serves nobody else meanwhile.
pub fn accept(config: &Arc<ServerConfig>, mut socket: &TcpStream) -> Result<(Opener, Sealer)> {
    socket.set_read_timeout(Some(Duration::from_secs(10)))?;
    let mut tls = ServerConnection::new(Arc::clone(config))?;
    while tls.is_handshaking() {
        // One record at a time, so that the first request stays in the socket.
        let mut record = vec![0; HEADER_BYTES];
        socket.read_exact(&mut record)?;
        record.resize(record_len(&record).context("the header is complete")?, 0);
        socket.read_exact(&mut record[HEADER_BYTES..])?;
        let mut rest = &record[..];
        while !rest.is_empty() {
            tls.read_tls(&mut rest)?;
            tls.process_new_packets()?;
        }
        while tls.wants_write() {
            tls.write_tls(&mut socket)?;
        }
    }
    let secrets = tls.dangerous_extract_secrets()?;
    let opener = Opener { key: Key::new(secrets.rx)?, piece: vec![0; PIECE_BYTES], filled: 0 };
    // The head of a response has a record of its own before those of the file.
    let sealer = Sealer { key: Key::new(secrets.tx)?, piece: vec![0; PIECE_BYTES + 1024], unsent: 0..0 };
    Ok((opener, sealer))
}

/// The key of one direction, with the number of its next record.
struct Key {
    cipher: LessSafeKey,
    iv: [u8; 12],
    sequence: u64,
}

impl Key {
    fn new((sequence, secrets): (u64, ConnectionTrafficSecrets)) -> Result<Key> {
        let ConnectionTrafficSecrets::Aes256Gcm { key, iv } = secrets else { bail!("the cipher is not AES-256-GCM") };
        let key = UnboundKey::new(&AES_256_GCM, key.as_ref()).ok().context("the key is refused")?;
        Ok(Key { cipher: LessSafeKey::new(key), iv: iv.as_ref().try_into()?, sequence })
    }

    /// Returns the nonce of the next record (RFC 8446, 5.3).
    fn next_nonce(&mut self) -> Nonce {
        let mut nonce = self.iv;
        nonce[4..].iter_mut().zip(self.sequence.to_be_bytes()).for_each(|(byte, mask)| *byte ^= mask);
        self.sequence += 1;
        Nonce::assume_unique_for_key(nonce)
    }
}

/// Decrypts what a client sends.
pub struct Opener {
    key: Key,
    piece: Vec<u8>,
    filled: usize,
}

impl Opener {
    /// Reads from `socket` once, and decrypts the complete records into `input`. Returns the number of decrypted bytes,
    /// or 0 at the end of the stream.
    pub fn read(&mut self, mut socket: &TcpStream, input: &mut [u8]) -> io::Result<usize> {
        let received = socket.read(&mut self.piece[self.filled..])?;
        self.filled += received;
        let (mut rest, mut len) = (&self.piece[..self.filled], 0);
        while let Some((record, after)) = record_len(rest).and_then(|len| rest.split_at_checked(len)) {
            let (header, body) = record.split_at(HEADER_BYTES);
            let (sealed, tag) = body.split_last_chunk::<TAG_BYTES>().ok_or(ErrorKind::InvalidData)?;
            let opened = input.get_mut(len..len + sealed.len()).ok_or(ErrorKind::InvalidData)?;
            let nonce = self.key.next_nonce();
            let result = self.key.cipher.open_separate_gather(nonce, Aad::from(header), sealed, tag, opened);
            if result.is_err() || opened.last() != Some(&APPLICATION_DATA) {
                return Err(ErrorKind::InvalidData.into());
            }
            (rest, len) = (after, len + sealed.len() - 1);
        }
        let taken = self.filled - rest.len();
        self.piece.copy_within(taken..self.filled, 0);
        self.filled -= taken;
        if len == 0 && received > 0 { Err(ErrorKind::WouldBlock.into()) } else { Ok(len) }
    }
}

/// Encrypts and sends responses.
pub struct Sealer {
    key: Key,
    piece: Vec<u8>,
    /// The positions in `piece` of the encrypted bytes that the socket has not taken yet.
    unsent: Range<usize>,
}

impl Sealer {
    /// Adds one record with the first of `bytes` to the piece, and returns their number; 0 if the piece is full.
    pub fn add_bytes(&mut self, bytes: &[u8]) -> usize {
        let space = &mut self.piece[self.unsent.end..];
        let len = bytes.len().min(PAYLOAD_BYTES_MAX).min(space.len().saturating_sub(OVERHEAD_BYTES));
        if len > 0 {
            space[HEADER_BYTES..][..len].copy_from_slice(&bytes[..len]);
            self.seal(len);
        }
        len
    }

    /// Adds records with the first bytes of `file` at `positions` to the piece, with one read. Returns the number of
    /// these bytes; 0 if the piece is full.
    pub fn add_file(&mut self, file: &std::fs::File, positions: &Range<u64>) -> Result<usize, Errno> {
        let mut rest = (positions.end - positions.start) as usize;
        let mut payloads = Vec::with_capacity(PIECE_RECORDS);
        for record in self.piece[self.unsent.end..].as_chunks_mut::<RECORD_BYTES_MAX>().0 {
            let len = rest.min(PAYLOAD_BYTES_MAX);
            payloads.extend((len > 0).then(|| IoSliceMut::new(&mut record[HEADER_BYTES..][..len])));
            rest -= len;
        }
        let len = (positions.end - positions.start) as usize - rest;
        if len > 0 && rustix::io::preadv(file, &mut payloads, positions.start)? < len {
            return Err(Errno::NODATA);
        }
        (0..len).step_by(PAYLOAD_BYTES_MAX).for_each(|at| self.seal((len - at).min(PAYLOAD_BYTES_MAX)));
        Ok(len)
    }

    /// Encrypts the `len` bytes at the position of the next record's payload.
    fn seal(&mut self, len: usize) {
        let record = &mut self.piece[self.unsent.end..][..len + OVERHEAD_BYTES];
        self.unsent.end += record.len();
        let [high, low] = ((record.len() - HEADER_BYTES) as u16).to_be_bytes();
        let header = [APPLICATION_DATA, 3, 3, high, low];
        record[..HEADER_BYTES].copy_from_slice(&header);
        let (content, tag) = record[HEADER_BYTES..].split_at_mut(len + 1);
        content[len] = APPLICATION_DATA;
        let nonce = self.key.next_nonce();
        let sealed = self.key.cipher.seal_in_place_separate_tag(nonce, Aad::from(header), content);
        tag.copy_from_slice(sealed.expect("a record is not too long for the cipher").as_ref());
    }

    /// Sends the piece, and begins the next one. Fails with `AGAIN` if the socket is full.
    pub fn flush(&mut self, socket: &TcpStream, flags: SendFlags) -> Result<(), Errno> {
        while !self.unsent.is_empty() {
            let unsent = &self.piece[self.unsent.clone()];
            self.unsent.start += rustix::net::send(socket, unsent, SendFlags::NOSIGNAL | flags)?;
        }
        self.unsent = 0..0;
        Ok(())
    }
}

/// Returns the size of the record with which `bytes` begin; `None` if its header is incomplete.
fn record_len(bytes: &[u8]) -> Option<usize> {
    let &[_, _, _, high, low] = bytes.first_chunk()?;
    Some(HEADER_BYTES + usize::from(u16::from_be_bytes([high, low])))
}
