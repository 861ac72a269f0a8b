//! [`ProxiedPorts`]: the ports of a node whose clients come through a proxy, which makes the faults.

use std::io;
use std::net::ToSocketAddrs;

use broker::ServeOptions;
use faults::ProxiedNode;
use net::relay::{RelayListener, ReservedPort};

use super::node::on_this_machine;

/// The ports of a node's two listeners and of its proxy, which stay its own while it is stopped.
pub struct ProxiedPorts {
    for_nodes: ReservedPort,
    for_proxy: ReservedPort,
    for_clients: ReservedPort,
}

impl ProxiedPorts {
    /// Opens a proxy on the address of `options`, and changes them so that the node advertises it to clients.
    pub fn open(options: &mut ServeOptions) -> io::Result<(ProxiedPorts, ProxiedNode)> {
        let listen = options.listen.take().expect("a temporary node has an address");
        let mut public = listen.to_socket_addrs()?.next().ok_or(io::ErrorKind::AddrNotAvailable)?;
        let reserve = ReservedPort::new;
        let ports = ProxiedPorts { for_nodes: reserve()?, for_proxy: reserve()?, for_clients: reserve()? };
        if public.port() == 0 {
            public.set_port(ports.for_clients.address.port());
        }
        let proxy = RelayListener::bind(public)?;
        let settings = [
            ("listeners", format!("NODES://{},PLAINTEXT://{}", ports.for_nodes.address, ports.for_proxy.address)),
            ("advertised.listeners", format!("PLAINTEXT://{}", on_this_machine(proxy.address))),
            ("listener.security.protocol.map", "NODES:PLAINTEXT,PLAINTEXT:PLAINTEXT".to_owned()),
            ("inter.broker.listener.name", "NODES".to_owned()),
            // A request in a session leaves out the topics by which a fault selects it.
            ("max.incremental.fetch.session.cache.slots", "0".to_owned()),
        ];
        options.overrides.extend(settings.map(|(key, value)| (key.to_owned(), value)));
        let address = ports.for_proxy.address;
        Ok((ports, ProxiedNode { proxy, address }))
    }
}
