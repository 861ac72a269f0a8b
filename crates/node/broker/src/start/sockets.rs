//! Opens the listening sockets of a starting node.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};

use config::Config;
use controller_runtime::membership::advertised_addresses::OwnAddresses;

use super::error::StartError;

/// The listening sockets of a node. No connection is accepted yet.
#[derive(Debug, Default)]
pub struct ListeningSockets {
    /// The sockets, in the order of `config.listeners`.
    pub listeners: Vec<net::Listener>,
    /// The address of each socket, with the port that the system chose for port 0.
    pub addresses: Vec<SocketAddr>,
}

impl ListeningSockets {
    /// Opens the listeners for clients, and those for controllers, which become the last ones of `config.listeners`.
    ///
    /// A single broker opens its listener for controllers only for its own machine, because Kafka's `server.properties`
    /// has one on all interfaces. It also starts without, if the port is taken.
    pub fn open(config: &mut Config) -> Result<ListeningSockets, StartError> {
        let mut sockets = ListeningSockets::default();
        for listener in &config.listeners {
            sockets.bind(resolve(&listener.bind)?)?;
        }
        let own = OwnAddresses::of(config.listeners.iter().chain(&config.cluster.controller_listeners));
        let names_others = config.cluster.named.iter().any(|named| !own.has(&named.address));
        let is_alone = !config.expects_brokers && !config.cluster.takes_nodes && !names_others;
        for mut listener in config.cluster.controller_listeners.clone() {
            let mut address = resolve(&listener.bind)?;
            if is_alone {
                address.set_ip(Ipv4Addr::LOCALHOST.into());
                listener.bind.host = address.ip().to_string();
            }
            match sockets.bind(address) {
                Ok(()) => config.listeners.push(listener),
                Err(error) if is_alone => {
                    tracing::warn!(%error, "the listener for controllers stays closed; a single node doesn't need it");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(sockets)
    }

    /// Returns further handles to the same sockets.
    pub fn handles(&self) -> io::Result<Vec<net::Listener>> {
        self.listeners.iter().map(|listener| listener.socket.try_clone().map(net::Listener::from)).collect()
    }

    fn bind(&mut self, mut address: SocketAddr) -> Result<(), StartError> {
        let socket = net::bind(address).map_err(StartError::Listen)?;
        // Only the port: the socket for 0.0.0.0 has the address `::`, and programs parse the ready line.
        address.set_port(socket.local_addr().map_err(StartError::Listen)?.port());
        self.addresses.push(address);
        self.listeners.push(socket.into());
        Ok(())
    }
}

fn resolve(bind: &config::Endpoint) -> Result<SocketAddr, StartError> {
    let failed = |source| StartError::Address { address: bind.to_string(), source };
    let mut resolved = (bind.bind_host(), bind.port).to_socket_addrs().map_err(failed)?;
    resolved.next().ok_or_else(|| failed(io::Error::from(io::ErrorKind::AddrNotAvailable)))
}

#[cfg(test)]
mod tests {
    use config::StartupConfigSources;

    use super::*;

    /// The file that comes with Apache Kafka opens the listener for controllers on all interfaces, and names only the
    /// node itself.
    #[test]
    fn a_single_node_with_kafkas_own_file_opens_its_controllers_listener_only_for_this_machine() {
        let port = net::bind("127.0.0.1:0".parse().unwrap()).unwrap().local_addr().unwrap().port();
        let address = |controller: &str| {
            let text = format!(
                "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://:{port}\n\
                 controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers={controller}:{port}\n"
            );
            let file = Some(("server.properties".to_owned(), text));
            let mut config =
                Config::load(&StartupConfigSources { file, ..StartupConfigSources::default() }).unwrap().config;
            ListeningSockets::open(&mut config).unwrap().addresses[1].ip()
        };
        assert!(address("localhost").is_loopback());
        assert!(address("other.example").is_unspecified());
    }
}
