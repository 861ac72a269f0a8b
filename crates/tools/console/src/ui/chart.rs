//! Charts of values over time, as SVG.
//!
//! Only the lines stretch with the width of the page. The labels have places in percent and keep their size.

mod axes;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use admin::escape::on_one_line;
use admin::formatting;
use client::Timestamp;
use maud::{Html, html};

pub use axes::Unit;

use super::inline::name;

/// The number of colours in the style sheet.
const COLOURS: usize = 6;

/// One line of a chart.
pub struct Series<'a> {
    /// The name in the legend.
    pub label: &'a str,
    /// The times in milliseconds since 1970 with their values, oldest first. A missing value is a gap in the line.
    pub points: Vec<(i64, Option<f64>)>,
}

/// Returns a chart of the points within `range_ms`, whose end counts too. The legend has the last and the largest value
/// of each series.
pub fn chart(title: &str, unit: Unit, range_ms: Range<i64>, series: &[Series<'_>]) -> Html {
    let series: Vec<Series<'_>> = series.iter().map(|one| one.within(&range_ms)).collect();
    let largest = series.iter().filter_map(Series::largest).reduce(f64::max);
    let levels = axes::levels(unit, largest.unwrap_or_default());
    let plot = Plot { range_ms, top: *levels.last().expect("an axis has two levels or more") };
    html! {
        figure.chart {
            figcaption { (title) }
            div.plot data-readings=(plot.readings(unit, &series)) {
                svg aria-hidden="true" {
                    (plot.grid(unit, &levels, largest.is_some()))
                    svg viewBox="0 0 100 100" preserveAspectRatio="none" {
                        @for (index, one) in series.iter().enumerate().rev() {
                            @let Paths { line, dots, area } = plot.paths(one);
                            g class=(class_of(index)) {
                                @if index == 0 { path.area d=(area) {} }
                                path.line d=(line) {}
                                path.line.dots d=(dots) {}
                            }
                        }
                    }
                }
                @if largest.is_none() { p.note { "No values yet" } }
            }
            (legend(unit, &series))
        }
    }
}

impl<'a> Series<'a> {
    /// Returns the points within `range_ms`, with gaps in the place of values that can't be drawn.
    fn within(&self, range_ms: &Range<i64>) -> Series<'a> {
        let points = self.points.iter().filter(|(ms, _)| (range_ms.start..=range_ms.end).contains(ms));
        let points = points.map(|(ms, value)| (*ms, value.filter(|value| value.is_finite())));
        Series { label: self.label, points: points.collect() }
    }

    fn largest(&self) -> Option<f64> {
        self.points.iter().filter_map(|(_, value)| *value).reduce(f64::max)
    }
}

fn class_of(index: usize) -> String {
    format!("series-{}", index % COLOURS)
}

fn legend(unit: Unit, series: &[Series<'_>]) -> Html {
    html! {
        ul.legend {
            @for (index, one) in series.iter().enumerate() {
                li class=(class_of(index)) {
                    (name(one.label)) " "
                    strong { (unit.text_or_dash(one.points.last().and_then(|(_, value)| *value))) } " "
                    @if let Some(largest) = one.largest() { span.figure.muted { "max " (unit.text(largest)) } }
                }
            }
        }
    }
}

/// The SVG paths of a series.
struct Paths {
    line: String,
    /// The values between two gaps.
    dots: String,
    /// The area below the line.
    area: String,
}

/// The area in which lines are drawn. Places are percentages of its width and its height.
struct Plot {
    range_ms: Range<i64>,
    /// The value at the upper edge, which is above 0.
    top: f64,
}

impl Plot {
    fn x(&self, ms: i64) -> f64 {
        ms.abs_diff(self.range_ms.start) as f64 * 100.0 / self.range_ms.end.abs_diff(self.range_ms.start).max(1) as f64
    }

    fn y(&self, value: f64) -> f64 {
        100.0 - (value / self.top).clamp(0.0, 1.0) * 100.0
    }

    fn grid(&self, unit: Unit, levels: &[f64], has_values: bool) -> Html {
        let (times, precision) = axes::times(&self.range_ms);
        html! {
            @for level in levels {
                @let y = format!("{:.1}%", self.y(*level));
                line x1="0" x2="100%" y1=(y) y2=(y) {}
                @if has_values { text.level x="-8" y=(y) { (unit.text(*level).replace(".0 ", " ")) } }
            }
            @for ms in times {
                @let utc = formatting::time(Timestamp(ms));
                text.moment x=(format!("{:.1}%", self.x(ms))) y="100%" dy="18" data-time=(utc)
                    data-show=(precision.name()) { (precision.part_of(&utc)) }
            }
        }
    }

    fn paths(&self, series: &Series<'_>) -> Paths {
        let (mut line, mut dots, mut area) = (String::new(), String::new(), String::new());
        for run in series.points.split(|(_, value)| value.is_none()) {
            let (Some((first, _)), Some((last, _))) = (run.first(), run.last()) else { continue };
            let place = |(ms, value): &(i64, Option<f64>)| {
                format!("{:.2},{:.1}", self.x(*ms), self.y(value.unwrap_or_default()))
            };
            let places = run.iter().map(place).collect::<Vec<_>>().join(" ");
            let path = if run.len() == 1 { &mut dots } else { &mut line };
            write!(path, "M{places}h0").expect("a string takes all text");
            write!(area, "M{:.2},100 {places} {:.2},100z", self.x(*first), self.x(*last))
                .expect("a string takes all text");
        }
        Paths { line, dots, area }
    }

    /// Returns the values that the script shows under the pointer, as JSON: the labels of the series, and for each time
    /// its place, the time and the values as text.
    fn readings(&self, unit: Unit, series: &[Series<'_>]) -> String {
        let mut values: BTreeMap<i64, Vec<Option<f64>>> = BTreeMap::new();
        for (index, one) in series.iter().enumerate() {
            for (ms, value) in &one.points {
                values.entry(*ms).or_insert_with(|| vec![None; series.len()])[index] = *value;
            }
        }
        let reading = |(ms, values): (i64, Vec<Option<f64>>)| {
            let texts: Vec<String> = values.into_iter().map(|value| unit.text_or_dash(value)).collect();
            serde_json::json!([(self.x(ms) * 100.0).round() / 100.0, formatting::time(Timestamp(ms)), texts])
        };
        let labels: Vec<String> = series.iter().map(|one| on_one_line(one.label).into_owned()).collect();
        let readings: Vec<serde_json::Value> = values.into_iter().map(reading).collect();
        serde_json::json!({ "labels": labels, "readings": readings }).to_string()
    }
}
