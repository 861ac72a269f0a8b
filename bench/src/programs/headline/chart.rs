//! Draws the main figures of a run as SVG: panels with a bar for each server, then the curves of latency against rate.

use super::cell;
use super::contents::{CURVES, CurveCase, HIGHEST_RATE, PANELS, Row};
use super::curve::{Curve, P99_MS_MAX};
use super::server::Server;
use crate::results::{Cell, Results};

const WIDTH: f64 = 880.0;
const MARGIN: f64 = 20.0;
const PLOT_HEIGHT: f64 = 190.0;
/// The latencies in ms at the lower and the upper edge of a plot. Points beyond them lie on the edge.
const PLOT_MS: (f64, f64) = (0.2, 200.0);
const NOTE: &str = "class='note' fill='#59636e' font-size='11'";
const BOLD: &str = "font-weight='bold'";
const LINE: f64 = 22.0;
const NAME_WIDTH: f64 = 146.0;
/// The space beside the longest bar, for a figure.
const VALUE_WIDTH: f64 = 50.0;
/// The colours of a dark theme. An image can't see the theme of the page around it, only that of the browser, so the
/// chart has a background of its own in both.
const DARK: &str = "@media (prefers-color-scheme: dark) { .paper { fill: #0d1117; stroke: #3d444d } \
                    text { fill: #e6edf3 } .note { fill: #9198a1 } .warning { fill: #ff7b72 } line { stroke: #e6edf3 } }";

/// Returns the whole chart.
pub fn svg(results: &Results) -> String {
    let mut parts = Vec::new();
    let mut top = MARGIN;
    for warning in &results.warnings {
        parts.push(text(MARGIN, top + 10.0, "class='warning' fill='#cf222e' font-weight='bold'", warning));
        top += LINE;
    }
    for pair in PANELS.chunks(2) {
        let column = (WIDTH - MARGIN) / 2.0;
        for (n, row) in pair.iter().enumerate() {
            parts.extend(panel(results, row, MARGIN + n as f64 * column, top, column - MARGIN));
        }
        top += 38.0
            + pair.iter().map(|row| Server::measured_in(results, &[row.case]).len()).max().unwrap_or(0) as f64 * LINE;
    }
    let title = "Latency p99 in ms against records of 1 KiB a second, from a producer through one node to a consumer";
    parts.push(text(MARGIN, top + 12.0, BOLD, title));
    let column = (WIDTH - MARGIN) / CURVES.len() as f64;
    for (n, case) in CURVES.iter().enumerate() {
        let left = MARGIN + n as f64 * column;
        parts.push(text(left, top + 38.0, "", case.title));
        parts.extend(plot(results, case, left + 24.0, top + 50.0, column - MARGIN - 30.0));
        parts.extend(legend(results, case, left, top + PLOT_HEIGHT + 88.0, column - MARGIN - 6.0));
    }
    top += PLOT_HEIGHT + 104.0 + Server::measured_in(results, &CURVES.map(|case| case.name)).len() as f64 * LINE;
    let bottom = top;
    let notes = [
        "Clients and server share the cores. \"At least\" means that the clients were the limit. Both axes of the curves \
         are logarithmic.",
        "Shorter bars are better. They are medians, lines span the rounds, and each panel has its own scale. The floor \
         is a minimal server.",
        "Ottla {ottla}; Kafka {kafka}; {cpu}; {date}",
    ];
    for (n, note) in notes.iter().enumerate() {
        let y = bottom + 8.0 + n as f64 * 17.0;
        parts.push(text(MARGIN, y, NOTE, &results.fill(note)));
    }
    let height = bottom + 59.0;
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' viewBox='0 0 {WIDTH} {height}' \
         font-family='Helvetica, Arial, sans-serif' font-size='13' fill='#1f2328'>\n<style>{DARK}</style>\n\
         <rect class='paper' x='0.5' y='0.5' width='{}' height='{}' rx='6' fill='#ffffff' stroke='#d1d9e0'/>\n{}\n</svg>\n",
        WIDTH - 1.0,
        height - 1.0,
        parts.join("\n")
    )
}

/// Draws the axes and the curves of one kind of clients.
fn plot(results: &Results, case: &CurveCase, left: f64, top: f64, width: f64) -> Vec<String> {
    let points = |server| Some((server, Curve::of(results, case.name, server)?.points()));
    let curves: Vec<_> = Server::ALL.into_iter().filter_map(points).collect();
    let rates = || curves.iter().flat_map(|(_, points)| points).map(|point| point.per_second);
    let Some(least) = rates().reduce(f64::min) else { return vec![text(left, top + LINE, NOTE, "not measured")] };
    let doublings = (rates().fold(2.0 * least, f64::max) / least).log2().ceil();
    let x = |rate: f64| left + (rate / least).log2() / doublings * width;
    let (low, high) = PLOT_MS;
    let y = |ms: f64| top + (high / ms.clamp(low, high)).log(high / low) * PLOT_HEIGHT;
    let grid = "stroke='#8c959f' stroke-opacity='0.25'";
    let mut parts = Vec::new();
    for ms in [low, 1.0, 5.0, 10.0, P99_MS_MAX, high] {
        let paint = if ms == P99_MS_MAX { "stroke='#cf222e' stroke-dasharray='4 3'" } else { grid };
        parts.push(format!("<path d='M{left:.1} {:.1}h{width:.1}' {paint}/>", y(ms)));
        let label = format!("{ms}{}", if ms == high { "+" } else { "" });
        parts.push(text(left - 6.0, y(ms) + 4.0, &format!("{NOTE} text-anchor='end'"), &label));
    }
    for rate in (0..=doublings as i32).step_by(1 + doublings as usize / 7).map(|n| least * 2_f64.powi(n)) {
        parts.push(format!("<path d='M{:.1} {top}v{PLOT_HEIGHT}' {grid}/>", x(rate)));
        parts.push(text(x(rate), y(low) + 15.0, &format!("{NOTE} text-anchor='middle'"), &format!("{}k", rate / 1e3)));
    }
    for (server, points) in &curves {
        let (colour, places) = (colour(*server), points.iter().map(|point| (x(point.per_second), y(point.p99_ms))));
        let corners = places.clone().map(|(x, y)| format!("{x:.1},{y:.1}")).collect::<Vec<_>>().join(" ");
        parts.push(format!("<polyline points='{corners}' fill='none' stroke='{colour}' stroke-width='2'/>"));
        parts.extend(places.map(|(x, y)| format!("<circle cx='{x:.1}' cy='{y:.1}' r='2.5' fill='{colour}'/>")));
    }
    parts
}

/// Draws the colour of each curve of a plot, and the highest rate of each broker.
fn legend(results: &Results, case: &CurveCase, left: f64, top: f64, width: f64) -> Vec<String> {
    let mut parts = vec![text(left, top, NOTE, "highest rate with p99 under 50 ms")];
    let mut servers = Server::measured_in(results, &[case.name]);
    servers.sort_by_key(|&server| server == Server::Floor);
    for (n, server) in servers.into_iter().enumerate() {
        let y = top + (n + 1) as f64 * 19.0;
        parts.push(format!("<circle cx='{:.1}' cy='{}' r='4' fill='{}'/>", left + 4.0, y - 4.5, colour(server)));
        parts.push(text(left + 14.0, y, "", &server.label(results)));
        if server != Server::Floor {
            let rate = cell::of(results, case.name, HIGHEST_RATE, server).text();
            parts.push(text(left + width, y, "text-anchor='end'", &rate));
        }
    }
    parts
}

fn panel(results: &Results, row: &Row, left: f64, top: f64, width: f64) -> Vec<String> {
    let cells = Server::ALL.map(|server| (server, cell::of(results, row.case, row.figure, server)));
    let longest = cells.iter().filter_map(|(_, cell)| Some(cell.spread()?.max)).fold(f64::MIN_POSITIVE, f64::max);
    let zero = left + NAME_WIDTH;
    let x = |value: f64| zero + value / longest * (width - NAME_WIDTH - VALUE_WIDTH);
    let mut parts = vec![text(left, top + 12.0, BOLD, row.label)];
    let shown = cells.into_iter().filter(|cell| !matches!(cell, (_, Cell::Missing)));
    for (n, (server, cell)) in shown.enumerate() {
        let middle = top + 31.0 + n as f64 * LINE;
        parts.push(text(left, middle + 4.5, "", &server.label(results)));
        let paint = format!("fill='{}'", colour(server));
        if let Some(spread) = cell.spread() {
            let length = (x(spread.median) - zero).max(1.0);
            parts.push(format!("<rect x='{zero}' y='{}' width='{length:.1}' height='16' {paint}/>", middle - 8.0));
            let (from, to) = (x(spread.min), x(spread.max));
            parts.push(format!("<line x1='{from:.1}' x2='{to:.1}' y1='{middle}' y2='{middle}' stroke='#1f2328'/>"));
        }
        parts.push(text(cell.spread().map_or(zero, |spread| x(spread.max) + 6.0), middle + 4.5, "", &cell.text()));
    }
    parts
}

fn colour(server: Server) -> &'static str {
    match server {
        Server::Floor => "#8c959f",
        Server::Ottla => "#2f81f7",
        Server::SecondBuild => "#1a9e8f",
        Server::Kafka => "#db6d28",
    }
}

fn text(x: f64, y: f64, attributes: &str, text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;");
    format!("<text x='{x:.1}' y='{y:.1}' {attributes}>{text}</text>")
}
