//! [`EarlyResponses`]: lets `ureq` read the response of a server that has refused a request before its whole body, and
//! has closed the connection (RFC 9112, section 9.5). MinIO does so.

use std::io::ErrorKind;

use ureq::Error;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, NextTimeout, Transport};

/// The step of opening a connection that comes before its encryption.
#[derive(Debug)]
pub(super) struct EarlyResponses;

/// A connection that drops what its server no longer takes. The next read gets the response, or else the failure.
#[derive(Debug)]
pub(super) struct Forgiving<T>(T);

impl<In: Transport> Connector<In> for EarlyResponses {
    type Out = Forgiving<In>;

    fn connect(&self, _: &ConnectionDetails<'_>, opened: Option<In>) -> Result<Option<Forgiving<In>>, Error> {
        Ok(opened.map(Forgiving))
    }
}

impl<T: Transport> Transport for Forgiving<T> {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.0.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        match self.0.transmit_output(amount, timeout) {
            Err(Error::Io(error)) if matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset) => {
                Ok(())
            }
            sent => sent,
        }
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.0.await_input(timeout)
    }

    fn is_open(&mut self) -> bool {
        self.0.is_open()
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_types, reason = "the test is the server")]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;
    use std::time::Duration;

    use crate::outgoing::WebService;

    #[test]
    fn a_refusal_before_the_end_of_the_body_is_read() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (url, time_limit) = (format!("http://{}", listener.local_addr().unwrap()), Duration::from_secs(60));
        let server = std::thread::spawn(move || {
            let (mut client, _) = listener.accept().unwrap();
            client.read_exact(&mut [0; 100]).unwrap();
            client.write_all(b"HTTP/1.1 412 X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n").unwrap();
        });
        let (service, body) =
            (WebService::new(url.parse().unwrap(), None, "*/*", time_limit).unwrap(), vec![0; 32 << 20]);
        let response = service.exchange(http::Request::put(url).body(&body[..]).unwrap(), 0, time_limit);
        assert_eq!(response.unwrap().status(), 412);
        server.join().unwrap();
    }
}
