//! Builds the text of the metrics of tiered storage. It asks neither the store nor a disk.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use metrics::prometheus_text::MetricType::{Counter, Gauge};
use metrics::prometheus_text::PrometheusText;
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::View;
use tier_runtime::status::{problem_of, tiered_replicas};

pub fn write(text: &mut PrometheusText, store: &RemoteStore, view: &View) {
    let (mut failing, mut delay, mut of_topics) = (0_u64, Duration::ZERO, BTreeMap::<&str, (i64, i64)>::new());
    for (topic, partition, tiered) in tiered_replicas(view) {
        failing += u64::from(problem_of(&tiered).is_some());
        if partition.is_led_here() {
            let (manifest, start, since) =
                (tiered.records().manifest, partition.log_start_offset(), tiered.work().behind_since);
            delay = delay.max(since.map_or(Duration::ZERO, |since| store.clock.monotonic().saturating_sub(since)));
            let (bytes, pending) = of_topics.entry(&topic.name).or_default();
            *bytes += manifest.bytes_from(start);
            *pending += (partition.reader().end().offset - manifest.end.max(start)).max(0);
        }
    }
    let is_failing = store.problem().is_some() || store.upkeep_problem().is_some();
    let help = "1 while this broker can't use the store of tiered storage, or can't remove a deleted topic from it.";
    text.single("ottla_tier_store_failing", Gauge, help, u8::from(is_failing));
    let help = "Number of tiered replicas whose uploads, deletions or reads fail, or whose uploads don't keep up.";
    text.single("ottla_tier_failing_replicas", Gauge, help, failing);
    let help = "Longest time for which the uploads of a partition have not caught up with its sealed segments.";
    text.single("ottla_tier_upload_delay_seconds", Gauge, help, delay.as_secs_f64());
    let help = "Bytes that this broker has read for uploads to tiered storage.";
    text.single("ottla_tier_upload_bytes_total", Counter, help, store.uploads.bytes.load(Relaxed));
    let help = "Bytes that this broker has requested from tiered storage for readers and for `ottla tier download`.";
    text.single("ottla_tier_download_bytes_total", Counter, help, store.downloads.bytes.load(Relaxed));
    text.single("ottla_tier_cache_bytes", Gauge, "Size of the downloaded records in the cache.", store.cached_bytes());
    text.metric("ottla_tier_stored_bytes", Gauge, "Size in tiered storage of the partitions that this broker leads.");
    for (topic, (bytes, _)) in &of_topics {
        text.series(&[("topic", topic)], *bytes);
    }
    text.metric(
        "ottla_tier_pending_records",
        Gauge,
        "Offsets not uploaded yet, in the partitions that this broker leads.",
    );
    for (topic, (_, pending)) in &of_topics {
        text.series(&[("topic", topic)], *pending);
    }
}
