//! Builds the text of the metrics of links to other clusters. A value that is unknown has no series.

use api::links::LinkFigures;
use metadata::Image;
use metrics::prometheus_text::MetricType::{Counter, Gauge};
use metrics::prometheus_text::PrometheusText;
use wire::messages::describe_links::MirrorPartition;

/// Adds the metrics of the partitions that this broker leads, and of the links that it coordinates.
pub fn write(text: &mut PrometheusText, links: &[LinkFigures], image: &Image, now_ms: i64) {
    text.metric("ottla_link_state", Gauge, "1 for the state of a link to another cluster.");
    links.iter().for_each(|of| text.series(&[("link", &of.link.name), ("state", &of.link.state.name())], 1));
    text.metric("ottla_link_fetched_bytes_total", Counter, "Bytes that this broker has fetched from a link's source.");
    links.iter().for_each(|of| text.series(&[("link", &of.link.name)], of.fetched_bytes));

    let mut gauge = |name, help, has_ended: bool, value: &dyn Fn(&LinkFigures) -> Option<f64>| {
        text.metric(name, Gauge, help);
        for of in links.iter().filter(|of| of.link.state.has_ended() == has_ended) {
            value(of).inspect(|value| text.series(&[("link", &of.link.name)], value));
        }
    };
    let help = "Number of offsets by which the source is ahead of the mirrors that this broker leads. Absent if the \
                lag of one of them is unknown.";
    gauge("ottla_link_lag_records", help, false, &|of| Some(lags(of, MirrorPartition::lag_records)?.sum()));
    let help = "Longest time for which a record may have waited for its copy, in the mirrors that this broker leads. \
                Absent if the lag of one of them is unknown.";
    gauge("ottla_link_lag_seconds", help, false, &|of| {
        Some(lags(of, MirrorPartition::lag_ms)?.fold(0.0, f64::max) / 1e3)
    });
    let help = "Number of partitions of mirrors that this broker leads and whose lag is unknown.";
    gauge("ottla_link_unknown_partitions", help, false, &|of| {
        Some(of.partitions.iter().filter(|one| !one.is_current).count() as f64)
    });
    let help = "Number of mirrors that have stopped after an accident at the source, and are not acknowledged.";
    gauge("ottla_link_stopped_mirrors", help, false, &|of| {
        let stops = image.links().mirrors_of(of.link.id).filter_map(|mirror| mirror.stop.as_ref());
        Some(stops.filter(|stop| !stop.is_acknowledged).count() as f64)
    });
    let help = "Number of topics that a link should copy and that have no mirror. Only its coordinator has it.";
    gauge("ottla_link_skipped_topics", help, false, &|of| {
        of.report.as_ref().filter(|report| report.has_listed_topics).map(|report| report.skipped.len() as f64)
    });
    let help = "Age of the group offsets that a failover would give; before the first checkpoint, the age of the link. \
                Only the link's coordinator has it.";
    gauge("ottla_link_checkpoint_age_seconds", help, false, &|of| {
        let stored = now_ms.abs_diff(of.link.checkpoint_ms.max(of.link.created_ms));
        Some(u64::try_from(of.report.as_ref()?.checkpoint_age_ms).unwrap_or(stored) as f64 / 1e3)
    });
    let help = "Number of offsets that the source has beyond the ends of a promotion or failover. Only the link's \
                coordinator has it, while the source responds.";
    gauge("ottla_link_uncopied_records", help, true, &|of| {
        Some(u64::try_from(of.report.as_ref()?.uncopied_records).ok()? as f64)
    });
}

/// Returns the `lag` of each partition; `None` if one is unknown, or if the broker leads none.
fn lags(of: &LinkFigures, lag: fn(&MirrorPartition) -> Option<u64>) -> Option<impl Iterator<Item = f64>> {
    let lags: Vec<u64> = of.partitions.iter().map(lag).collect::<Option<_>>()?;
    (!lags.is_empty()).then(|| lags.into_iter().map(|lag| lag as f64))
}
