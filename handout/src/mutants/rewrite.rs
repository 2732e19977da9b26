//! Rewrites source files so that one build contains all their mutants.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, ExprBinary, ExprIf, ExprMethodCall, Lit, Signature, Stmt};

use crate::mutants::quantities::{Confusion, Quantities};

/// Methods whose closure selects items. Their mutant selects every item.
const SELECTING: [&str; 5] = ["filter", "find", "retain", "take_if", "take_while"];

/// The characters of code that a name quotes.
const QUOTED: usize = 70;

/// One small change of the reference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Mutant {
    /// The value of the switch, from 1.
    pub(super) number: usize,
    /// The path within the lab's `src`, or the name of a seeded bug's patch.
    pub(super) file: String,
    pub(super) line: usize,
    pub(super) function: String,
    /// The function and the change. It is unique in its file, and survives edits of other functions.
    pub(super) name: String,
}

/// The code of a file that gets mutants.
#[derive(Clone, Copy)]
pub(super) struct Scope<'a> {
    /// Whether a line of a function may change.
    pub(super) mutable: &'a dyn Fn(usize) -> bool,
    pub(super) quantities: &'a Quantities,
    /// Whether only the comparisons of quantities change.
    pub(super) only_comparisons: bool,
}

/// Returns a file with switches, and adds its mutants. Lines keep their numbers.
///
/// # Errors
///
/// The file is not Rust.
pub(super) fn rewrite(file: &str, text: &str, scope: Scope<'_>, mutants: &mut Vec<Mutant>) -> Result<String> {
    let syntax = syn::parse_file(text).with_context(|| format!("cannot parse `{file}`"))?;
    let (edits, uses) = (Vec::new(), BTreeMap::new());
    let mut rewriter = Rewriter {
        file,
        text,
        scope,
        mutants,
        edits,
        uses,
        function: None,
        owner: None,
        in_comparison: false,
    };
    rewriter.visit_file(&syntax);
    let mut edits = rewriter.edits;
    if edits.is_empty() {
        return Ok(text.to_owned());
    }
    // The sort is stable, so insertions at one offset stay nested as they were made.
    edits.sort_by_key(|(range, _)| range.start);
    let (mut result, mut done) = (String::new(), 0);
    for (range, new) in edits {
        result.extend([&text[done..range.start], &new]);
        done = range.end;
    }
    Ok(format!(
        "{result}{}\n#[allow(unused)]\nuse switch::{{Ordered as _, Unordered as _}};\n#[allow(unused)]\nmod switch {{\n{}}}\n",
        &text[done..],
        include_str!("switch.rs")
    ))
}

struct Rewriter<'a> {
    file: &'a str,
    text: &'a str,
    scope: Scope<'a>,
    mutants: &'a mut Vec<Mutant>,
    edits: Vec<(Range<usize>, String)>,
    /// The number of uses of each name so far.
    uses: BTreeMap<String, usize>,
    /// The present function, if it can call the switch.
    function: Option<String>,
    /// The type of `self`.
    owner: Option<String>,
    /// Whether the present node is part of a comparison of quantities.
    in_comparison: bool,
}

fn range(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

impl<'a> Rewriter<'a> {
    /// Returns the code of a node, on one line.
    fn code(&self, node: &impl Spanned) -> String {
        Vec::from_iter(self.text[range(node)].split_whitespace()).join(" ").replace(" .", ".")
    }

    /// Adds a mutant for each change of `node`, and returns the number of the first. `None` if the node must stay as it is.
    fn add(&mut self, node: &impl Spanned, changes: &[&str]) -> Option<usize> {
        self.add_at(node.span().start().line, &self.code(node), changes)
    }

    fn add_at(&mut self, line: usize, code: &str, changes: &[&str]) -> Option<usize> {
        let is_in_scope = (self.in_comparison || !self.scope.only_comparisons) && (self.scope.mutable)(line);
        let function = self.function.clone().filter(|_| is_in_scope)?;
        let cut = if code.chars().count() > QUOTED { "…" } else { "" };
        let first = self.mutants.len() + 1;
        for (number, change) in (first..).zip(changes) {
            let mut name = format!("{function}: `{code:.QUOTED$}{cut}` {change}");
            let uses = self.uses.entry(name.clone()).or_default();
            *uses += 1;
            if *uses > 1 {
                name += &format!(" ({uses})");
            }
            self.mutants.push(Mutant {
                number,
                file: self.file.to_owned(),
                line,
                function: function.clone(),
                name,
            });
        }
        Some(first)
    }

    fn insert(&mut self, at: usize, text: String) {
        self.edits.push((at..at, text));
    }

    /// Visits a condition, with a mutant for each constant that replaces it. Of `&&` and `||`, only the operands are replaced.
    fn condition(&mut self, condition: &Expr, constants: &[bool]) {
        let is_compound = match condition {
            Expr::Binary(binary) => matches!(binary.op, BinOp::And(_) | BinOp::Or(_)),
            other => matches!(other, Expr::Let(_) | Expr::Lit(_)),
        };
        let Some((constant, others)) = constants.split_first().filter(|_| !is_compound) else {
            return visit::visit_expr(self, condition);
        };
        let Some(number) = self.add(condition, &[&format!("is {constant}")]) else {
            return visit::visit_expr(self, condition);
        };
        self.insert(range(condition).start, "((".to_owned());
        self.condition(condition, others);
        self.insert(
            range(condition).end,
            format!(") {}switch::on({number}))", if *constant { "|| " } else { "&& !" }),
        );
    }

    /// Visits two operands, and puts three texts around them in place of what is between them.
    fn operands(&mut self, left: &Expr, right: &Expr, end: usize, [before, between, after]: [&str; 3]) {
        let (first, second) = (range(left), range(right));
        let breaks = "\n".repeat(self.text[first.end..second.start].matches('\n').count());
        self.insert(first.start, before.to_owned());
        self.visit_expr(left);
        self.edits.push((first.end..second.start, format!("{between}{breaks}")));
        self.visit_expr(right);
        self.insert(end, after.to_owned());
    }

    fn comparison(&mut self, binary: &ExprBinary) -> Option<()> {
        let mut bound = |method: &str, other: &str| {
            let number = self.add(binary, &[&format!("has `{other}`")])?;
            Some((format!("switch::bound({number}, PartialOrd::{method}, &("), "))".to_owned()))
        };
        let (before, after) = match binary.op {
            BinOp::Lt(_) => bound("lt", "<=")?,
            BinOp::Le(_) => bound("le", "<")?,
            BinOp::Gt(_) => bound("gt", ">=")?,
            BinOp::Ge(_) => bound("ge", ">")?,
            BinOp::Eq(_) | BinOp::Ne(_) => {
                let is_equal = matches!(binary.op, BinOp::Eq(_));
                let changes = if is_equal { ["has `<=`", "has `>=`"] } else { ["has `>`", "has `<`"] };
                let number = self.add(binary, &changes)?;
                let not = if is_equal { "" } else { "!" };
                (format!("{not}(&switch::Pair(&("), format!("))).equal({number})"))
            }
            _ => return None,
        };
        self.operands(&binary.left, &binary.right, range(binary).end, [&before, "), &(", &after]);
        Some(())
    }

    fn confusions(&self, expression: &Expr) -> Vec<Confusion<'a>> {
        let function = self.function.as_deref().unwrap_or_default();
        self.scope.quantities.confusions(self.owner.as_deref(), function, &self.code(expression))
    }

    fn compares_quantities(&self, binary: &ExprBinary) -> bool {
        use BinOp::{Eq, Ge, Gt, Le, Lt, Ne};
        let function = self.function.as_deref().unwrap_or_default();
        matches!(binary.op, Lt(_) | Le(_) | Gt(_) | Ge(_) | Eq(_) | Ne(_))
            && self.scope.quantities.occur_in(self.owner.as_deref(), function, &self.code(binary))
    }

    fn in_function(&mut self, signature: &Signature, visit: impl FnOnce(&mut Self)) {
        let name = signature.constness.is_none().then(|| signature.ident.to_string());
        let outer = std::mem::replace(&mut self.function, name);
        visit(self);
        self.function = outer;
    }
}

fn assigns(binary: &ExprBinary) -> bool {
    matches!(binary.op, BinOp::AddAssign(_) | BinOp::SubAssign(_))
}

/// Returns the call or assignment that a statement consists of.
fn effect(statement: &Stmt) -> Option<&Expr> {
    let Stmt::Expr(expression, Some(_)) = statement else { return None };
    let has_effect = match expression {
        Expr::Binary(binary) => assigns(binary),
        other => matches!(other, Expr::Assign(_) | Expr::Call(_) | Expr::MethodCall(_)),
    };
    has_effect.then_some(expression)
}

impl<'ast> Visit<'ast> for Rewriter<'_> {
    // Inline modules hold tests, and constants cannot call the switch.
    fn visit_item_mod(&mut self, _: &'ast syn::ItemMod) {}
    fn visit_item_const(&mut self, _: &'ast syn::ItemConst) {}
    fn visit_type(&mut self, _: &'ast syn::Type) {}

    fn visit_item_fn(&mut self, item: &'ast syn::ItemFn) {
        self.in_function(&item.sig, |this| this.visit_block(&item.block));
    }

    fn visit_impl_item_fn(&mut self, item: &'ast syn::ImplItemFn) {
        self.in_function(&item.sig, |this| this.visit_block(&item.block));
    }

    fn visit_item_impl(&mut self, item: &'ast syn::ItemImpl) {
        let outer = self.owner.replace(self.code(&item.self_ty));
        visit::visit_item_impl(self, item);
        self.owner = outer;
    }

    fn visit_expr(&mut self, expression: &'ast Expr) {
        // The name quotes the whole line, because a function may use one quantity many times.
        let line = expression.span().start().line;
        let mut ends = Vec::new();
        for Confusion { right, wrong, code } in self.confusions(expression) {
            let quote =
                self.text.lines().nth(line - 1).unwrap_or_default().trim_matches([' ', '{', ';', ',']);
            if let Some(number) = self.add_at(line, quote, &[&format!("confuses {right} with {wrong}")]) {
                self.insert(range(expression).start, format!("switch::confuse({number}, "));
                ends.push(format!(", || {code})"));
            }
        }

        visit::visit_expr(self, expression);
        for end in ends.into_iter().rev() {
            self.insert(range(expression).end, end);
        }
    }

    // A quantity that is written to must stay a place, so these pass over `visit_expr`.
    fn visit_expr_assign(&mut self, assignment: &'ast syn::ExprAssign) {
        visit::visit_expr(self, &assignment.left);
        self.visit_expr(&assignment.right);
    }

    fn visit_expr_reference(&mut self, reference: &'ast syn::ExprReference) {
        match reference.mutability {
            Some(_) => visit::visit_expr(self, &reference.expr),
            None => self.visit_expr(&reference.expr),
        }
    }

    fn visit_stmt(&mut self, statement: &'ast Stmt) {
        let Some(number) = effect(statement).and_then(|effect| self.add(effect, &["is skipped"])) else {
            return visit::visit_stmt(self, statement);
        };
        self.insert(range(statement).start, format!("if !switch::on({number}) {{ "));
        visit::visit_stmt(self, statement);
        self.insert(range(statement).end, " }".to_owned());
    }

    fn visit_expr_if(&mut self, branch: &'ast ExprIf) {
        // A false condition would equal the mutant that skips its only statement.
        let is_simple = branch.else_branch.is_none()
            && matches!(&branch.then_branch.stmts[..], [only] if effect(only).is_some());
        self.condition(&branch.cond, if is_simple { &[true] } else { &[true, false] });
        self.visit_block(&branch.then_branch);
        branch.else_branch.iter().for_each(|(_, other)| self.visit_expr(other));
    }

    fn visit_arm(&mut self, arm: &'ast syn::Arm) {
        if let syn::Pat::Guard(guarded) = &arm.pat {
            self.condition(&guarded.guard, &[true, false]);
        }
        self.visit_expr(&arm.body);
    }

    fn visit_expr_binary(&mut self, binary: &'ast ExprBinary) {
        let outer = self.in_comparison;
        self.in_comparison |= self.compares_quantities(binary);

        if assigns(binary) {
            visit::visit_expr(self, &binary.left);
            self.visit_expr(&binary.right);
        } else if let BinOp::And(_) | BinOp::Or(_) = binary.op {
            let neutral = matches!(binary.op, BinOp::And(_));
            self.condition(&binary.left, &[neutral]);
            self.condition(&binary.right, &[neutral]);
        } else if let (BinOp::Add(_) | BinOp::Sub(_), Expr::Lit(literal)) = (&binary.op, &*binary.right)
            && matches!(&literal.lit, Lit::Int(one) if one.to_string() == "1")
            && let Some(number) = self.add(binary, &["has 0 for 1"])
        {
            self.visit_expr(&binary.left);
            self.edits.push((range(literal), format!("(if switch::on({number}) {{ 0 }} else {{ 1 }})")));
        } else if self.comparison(binary).is_none() {
            visit::visit_expr_binary(self, binary);
        }
        self.in_comparison = outer;
    }

    fn visit_expr_method_call(&mut self, call: &'ast ExprMethodCall) {
        let method = call.method.to_string();
        match (&*method, &Vec::from_iter(&call.args)[..]) {
            ("min" | "max", [other])
                if let Some(first) = self.add(call, &["is its first operand", "is its second operand"]) =>
            {
                let before = format!("switch::pick({first}, Ord::{method}, ");
                self.operands(&call.receiver, other, range(call).end, [&before, ", ", ""]);
            }
            (method, [Expr::Closure(closure)]) if SELECTING.contains(&method) => {
                self.visit_expr(&call.receiver);
                self.condition(&closure.body, &[true]);
            }
            _ => visit::visit_expr_method_call(self, call),
        }
    }
}
