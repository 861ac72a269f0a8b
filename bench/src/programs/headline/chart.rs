//! Draws the main figures of a run as SVG: a panel for each figure, with a bar for each server.

use super::cell::{Cell, number};
use super::contents::{PANELS, Row};
use super::results::{Results, Server};

const WIDTH: f64 = 880.0;
const MARGIN: f64 = 20.0;
const PANEL_HEIGHT: f64 = 104.0;
const LINE: f64 = 22.0;
const NAME_WIDTH: f64 = 46.0;
/// The room beside the longest bar, for a figure and the word "overloaded".
const VALUE_WIDTH: f64 = 130.0;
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
    for (n, row) in PANELS.iter().enumerate() {
        let (left, width) = match n {
            0 => (MARGIN, WIDTH - 2.0 * MARGIN),
            _ => (MARGIN + ((n - 1) % 2) as f64 * (WIDTH - MARGIN) / 2.0, (WIDTH - 3.0 * MARGIN) / 2.0),
        };
        parts.extend(panel(results, row, left, top + n.div_ceil(2) as f64 * PANEL_HEIGHT, width));
    }
    let bottom = top + (PANELS.len() / 2 + 1) as f64 * PANEL_HEIGHT;
    let notes = [
        "Shorter is better. Bars are medians, lines span the rounds, and each panel has its own scale. The floor is a \
         minimal server.",
        "Ottla {ottla}; Kafka {kafka}; {cpu}; {date}",
    ];
    for (n, note) in notes.iter().enumerate() {
        let y = bottom + 8.0 + n as f64 * 17.0;
        parts.push(text(MARGIN, y, "class='note' fill='#59636e' font-size='11'", &results.fill(note)));
    }
    let height = bottom + 42.0;
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' viewBox='0 0 {WIDTH} {height}' \
         font-family='Helvetica, Arial, sans-serif' font-size='13' fill='#1f2328'>\n<style>{DARK}</style>\n\
         <rect class='paper' x='0.5' y='0.5' width='{}' height='{}' rx='6' fill='#ffffff' stroke='#d1d9e0'/>\n{}\n</svg>\n",
        WIDTH - 1.0,
        height - 1.0,
        parts.join("\n")
    )
}

fn panel(results: &Results, row: &Row, left: f64, top: f64, width: f64) -> Vec<String> {
    let cells = Server::ALL.map(|server| (server, Cell::of(results, row.case, row.figure, server)));
    let longest = cells.iter().filter_map(|(_, cell)| Some(cell.spread()?.most)).fold(f64::MIN_POSITIVE, f64::max);
    let zero = left + NAME_WIDTH;
    let x = |value: f64| zero + value / longest * (width - NAME_WIDTH - VALUE_WIDTH);
    let mut parts = vec![text(left, top + 12.0, "font-weight='bold'", row.label)];
    let shown = cells.into_iter().filter(|cell| !matches!(cell, (Server::Floor, Cell::Missing)));
    for (n, (server, cell)) in shown.enumerate() {
        let middle = top + 31.0 + n as f64 * LINE;
        parts.push(text(left, middle + 4.5, "", server.name()));
        let colour = match server {
            Server::Floor => "#8c959f",
            Server::Ottla => "#2f81f7",
            Server::Kafka => "#db6d28",
        };
        let (label, paint) = match cell {
            Cell::Measured(spread) => (number(spread.median), format!("fill='{colour}'")),
            Cell::Overloaded(spread) => {
                let paint = format!("fill='{colour}' fill-opacity='0.25' stroke='{colour}' stroke-dasharray='4 2'");
                (format!("{}, overloaded", number(spread.median)), paint)
            }
            Cell::Failed => ("failed".to_owned(), String::new()),
            Cell::Missing => ("not measured".to_owned(), String::new()),
        };
        if let Some(spread) = cell.spread() {
            let length = (x(spread.median) - zero).max(1.0);
            parts.push(format!("<rect x='{zero}' y='{}' width='{length:.1}' height='16' {paint}/>", middle - 8.0));
            let (from, to) = (x(spread.least), x(spread.most));
            parts.push(format!("<line x1='{from:.1}' x2='{to:.1}' y1='{middle}' y2='{middle}' stroke='#1f2328'/>"));
        }
        parts.push(text(cell.spread().map_or(zero, |spread| x(spread.most) + 6.0), middle + 4.5, "", &label));
    }
    parts
}

fn text(x: f64, y: f64, attributes: &str, text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;");
    format!("<text x='{x:.1}' y='{y:.1}' {attributes}>{text}</text>")
}
