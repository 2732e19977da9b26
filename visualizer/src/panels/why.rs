//! The explanation of a failure, as tests and searches print it, and the results of other orders of its events.

use trace::model::Model;
use trace::model::line::{Line, Role};
use trace::question::Order;

use super::{Row, RowStyle, heading};
use crate::session::Session;

pub(super) fn rows(session: &Session, style: RowStyle) -> Vec<Row> {
    let model = session.model();
    let lines = match session.explanation() {
        Some(explanation) => explanation.lines(Some(model), style.width),
        None => vec![Line::plain(format!("no failure to explain; {}", model.verdict_title("")))],
    };

    let mut rows = Vec::from_iter(lines.iter().flat_map(|line| style.wrapped(line, 4)).map(Row::text));
    rows.extend(tried(session, style));
    rows
}

/// The results of other orders.
fn tried(session: &Session, style: RowStyle) -> Vec<Row> {
    let (model, orders) = (session.model(), session.orders());
    let mut rows = Vec::new();
    if !orders.is_empty() {
        rows.push(heading("the other order, tried"));
    }
    for (i, order) in orders.iter().enumerate() {
        let (sign, role) = match order.holds {
            Some(true) => (style.yes(), Role::Good),
            Some(false) => (style.no(), Role::Bad),
            None => ("?", Role::Dim),
        };
        let mut line =
            Line::of(Role::Strong, format!(" {} ", i + 1)).with(role, style.sign(&format!("{sign} "), ""));
        line.push(Role::Plain, order_text(model, order));
        rows.extend(style.wrapped(&line, 5).into_iter().map(Row::text));
    }
    rows
}

/// The result of one other order, in words.
pub(crate) fn order_text(model: &Model, order: &Order) -> String {
    let (first, second) = (model.number(order.first), model.number(order.second));
    let holds = match order.holds {
        Some(true) => "it holds",
        Some(false) => "it fails",
        None => "it is not known",
    };
    let differs = match order.differs.as_slice() {
        [] => "nothing differs".to_owned(),
        some => some.join("; "),
    };
    let mut text = format!("{second} before {first}: {holds}; {differs}");
    if order.replaced > 0 {
        text.push_str(&format!(
            "; of the later steps {} have another message or timer of the same kind",
            order.replaced
        ));
    }
    if order.skipped > 0 {
        text.push_str(&format!("; {} of the later steps cannot happen", order.skipped));
    }
    text
}
