//! The parts of which pages are built. Each returns HTML in which all text is escaped.
//!
//! Pages work without a script. `assets/console.js` adds refreshing, previews while the user types, copy buttons and
//! local times, and finds its elements by `data-` attributes. No part has a `style` attribute or an inline script,
//! because the content security policy refuses both.

mod assets;
mod blocks;
mod chart;
mod forms;
mod frame;
mod icons;
mod inline;
mod page;
mod paging;
mod table;
#[cfg(test)]
mod tests;
mod tone;

pub use assets::{ASSETS, Asset};
pub use blocks::{callout, card, card_with, columns, empty, facts, note, part, problem, stats, unknown_because};
pub use chart::{Series, Unit, chart};
pub use forms::{ActionForm, FILTERS_ID, action_form, field, filters, login_field};
pub use frame::{Frame, document};
pub use inline::{
    ago, badge, button, code, code_block, command, copy_button, count, danger_button, dash, duration, format_name,
    link, meter, name, nodes, offset, optional, primary_button, prose, rate, size, text, time, unknown,
};
pub use page::{Page, Section, Tab, topic_tabs};
pub use paging::{LIMIT, PAGE, Paging, paged, pager};
pub use table::{Column, Order, table};
pub use tone::Tone;
