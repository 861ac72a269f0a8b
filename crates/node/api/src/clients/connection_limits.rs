//! [`DynamicConnectionLimits`]: the limits on connections that apply now, by the settings of the start and the configs
//! that clients have stored.

use std::sync::Arc;

use config::{Config, ListenerLimits, effective_settings};
use metadata::Image;
use metadata::image::Configs;
use parking_lot::Mutex;

/// The limits on connections that apply now. They are computed again when the stored configs of brokers have changed.
#[derive(Debug, Default)]
pub struct DynamicConnectionLimits(Mutex<Option<CachedConnectionLimits>>);

/// The limits that follow from some stored configs.
#[derive(Debug)]
struct CachedConnectionLimits {
    /// The stored configs of all brokers.
    of_all: Arc<Configs>,
    /// The stored configs of this node.
    own: Option<Arc<Configs>>,
    limits: Arc<net::ConnectionLimits>,
}

impl DynamicConnectionLimits {
    /// Returns the limits that apply to the listeners of `config` by the cluster metadata `image`.
    pub fn of(&self, config: &Config, image: &Image) -> Arc<net::ConnectionLimits> {
        let (of_all, own) = (image.default_broker_configs(), image.broker_configs(config.node_id));
        let mut known = self.0.lock();
        // Stored configs never change in place, and the cache keeps them alive, so equal addresses mean equal configs.
        if let Some(known) = &*known
            && Arc::ptr_eq(&known.of_all, of_all)
            && known.own.as_ref().map(Arc::as_ptr) == own.map(Arc::as_ptr)
        {
            return Arc::clone(&known.limits);
        }
        let limits = Arc::new(limits(config, image));
        *known =
            Some(CachedConnectionLimits { of_all: Arc::clone(of_all), own: own.cloned(), limits: Arc::clone(&limits) });
        limits
    }
}

fn limits(config: &Config, image: &Image) -> net::ConnectionLimits {
    let common = effective_settings::connection_limits(&config.connections, image, config.node_id);
    let at_listener = |listener: &config::Listener| {
        let ListenerLimits { max, rate } = config.limits_at(&listener.name, image);
        let is_only_for_nodes = config.is_only_for_nodes(&listener.name);
        net::ListenerLimits { max: Some(max), rate: limited(rate), is_only_for_nodes }
    };
    net::ConnectionLimits {
        max: common.max,
        max_per_ip: common.max_per_ip,
        max_of_ip: common.max_of_ip,
        rate: limited(common.rate),
        at_listeners: config.listeners.iter().map(at_listener).collect(),
    }
}

/// Lowers `limits` so that connections leave descriptors for the `log_files` that are open, and an eighth of all
/// `descriptors` for new segments, checkpoints and connections to other nodes. `None` stands for no limit.
pub fn within_descriptors(
    limits: Arc<net::ConnectionLimits>,
    descriptors: Option<u64>,
    log_files: usize,
) -> Arc<net::ConnectionLimits> {
    let descriptors = descriptors.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX);
    let max = (descriptors - descriptors / 8).saturating_sub(log_files);
    if max < limits.max { Arc::new(net::ConnectionLimits { max, ..(*limits).clone() }) } else { limits }
}

/// Returns the largest number of new connections per second; `None` for Kafka's default, which stands for no limit.
fn limited(rate: u32) -> Option<u32> {
    (rate != ListenerLimits::NONE.rate).then_some(rate)
}
