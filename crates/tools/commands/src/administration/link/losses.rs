//! The text that says what a failover may lose.

use std::sync::Arc;

use admin::escape::on_one_line;
use admin::formatting::{plural, time};
use admin::links::problems::{is_damaged, listed, mirror_names};
use admin::links::summary::{LinkSummary, complete_age_ms, is_unchecked, lacking_records, uncopied_parts, withheld};
use client::Timestamp;
use client::links::{LinkStatus, MirrorStatus, stop_kind};

use super::status::time_span;

/// Returns the lines that say how much the mirrors may lack.
pub fn losses(status: &LinkStatus) -> String {
    let of = LinkSummary::of(status);
    let moment = |age_ms: u64| {
        format!("{} ({} ago)", time(Timestamp(status.now_ms.saturating_sub_unsigned(age_ms))), time_span(age_ms))
    };
    let records = of.complete_age_ms.map(|ms| format!("complete up to {}; later ones may be lost", moment(ms)));
    let missing = of
        .missing_records
        .map(|count| format!("{} at the last complete fetch; later records are not counted", plural(count, "offset")));
    let groups = of
        .checkpoint_age_ms
        .map(|ms| format!("offsets of {}; groups repeat their work since, and newer ones have none", moment(ms)));
    let mut lines = vec![
        format!("records: {}", records.as_deref().unwrap_or("not known to be complete at any time; any may be lost")),
        format!("missing: {}", missing.as_deref().unwrap_or("unknown")),
        format!(
            "groups:  {}",
            groups.as_deref().unwrap_or("no complete checkpoint; check the offsets with `ottla group lag`")
        ),
    ];
    lines.extend(untimed_mirrors(status, &of).map(|(names, age_ms)| {
        format!("without a time: {}; the others are complete up to {}", on_one_line(&listed(&names)), moment(age_ms))
    }));
    lines.extend(warnings(status));
    let notes = [lacking_records(status), withheld(status)].concat();
    lines.extend(notes.iter().map(|note| format!("note: {}", on_one_line(note))));
    lines.push(format!("note: {}", uncopied_parts(status)));
    lines.join("\n")
}

/// Returns the mirrors that aren't known to have been complete, and the time since the others were. Returns `None` if
/// either group is empty, or if records may be lost in this cluster.
fn untimed_mirrors(status: &LinkStatus, of: &LinkSummary) -> Option<(Vec<Arc<str>>, u64)> {
    let untimed = status.following().filter(|one| complete_age_ms(status, one).is_none());
    let names = Vec::from_iter(untimed.map(|one| Arc::clone(&one.mirror.name)));
    let age_ms = status.following().filter_map(|one| complete_age_ms(status, one)).max()?.max(of.checkpoint_age_ms?);
    let is_in_doubt = status.mirrors.iter().any(|one| is_unchecked(one) || is_damaged(one));
    (!names.is_empty() && !is_in_doubt).then_some((names, age_ms))
}

/// Returns a line for each reason why groups may skip work after a failover, or work differently.
fn warnings(status: &LinkStatus) -> impl Iterator<Item = String> {
    const SKIPS: &str = "; groups may skip their writes to these";
    let (report, topics) = (&status.report, |is_wanted: fn(&MirrorStatus) -> bool| mirror_names(status, is_wanted));
    let line = |label: &str, names: &[Arc<str>], rest: &str| {
        (!names.is_empty()).then(|| format!("{label}: {}{rest}", on_one_line(&listed(names))))
    };
    let mut left_out = topics(|of| of.mirror.stop.is_some() && !of.mirror.is_acknowledged() && !is_lost(of));
    left_out.extend(report.skipped.iter().map(|note| Arc::clone(&note.topic)));
    let lines = [
        line("records lost in this cluster", &topics(is_lost), SKIPS),
        line(
            "unchecked for lack of a leader",
            &topics(is_unchecked),
            "; if an unclean election loses records, groups may skip their writes to these",
        ),
        line("damaged segments", &topics(is_damaged), "; only another replica can bring their records back"),
        line("deleted here since the checkpoint", &status.deleted_mirrors, SKIPS),
        line("stopped or without a mirror", &left_out, SKIPS),
        line(
            "own offsets",
            &report.local_groups,
            "; these groups skip what they have read here, unless you run `ottla group reset`",
        ),
        line("behind `--since`", &report.skipping_groups, "; these groups skip the records before it"),
        line("share groups in only one cluster", &report.conflicting_groups, "; they lack the source's offsets"),
        line(
            "no start at the source",
            &report.unstarted_share_groups,
            "; these share groups read some partitions from the beginning, unless you run `ottla group reset`",
        ),
        line("check the configs of these share groups", &report.differing_share_groups, ""),
        (!report.has_listed_topics || report.checkpoint_age_ms < 0)
            .then(|| "unknown: whether topics lack a mirror, and whether groups have read here".to_owned()),
    ];
    let hidden: Vec<String> = admin::links::hidden::results(status).items().iter().map(ToString::to_string).collect();
    lines.into_iter().flatten().chain(hidden)
}

fn is_lost(of: &MirrorStatus) -> bool {
    of.has_lost_records() || of.mirror.stop.as_ref().is_some_and(|stop| &*stop.kind == stop_kind::LOST)
}
