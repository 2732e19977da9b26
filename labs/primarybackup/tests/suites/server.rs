// INSTRUCTOR ONLY
//! Another server: it counts the commands of a view, and its backup says up to which one it has the state.

use clientserver::{AmoApplication, AmoCommand, AmoResponse, KvCommand, KvResponse, KvStore};
use framework::{Address, Application, Context, Durable, Node};
use primarybackup::{InspectServer, PING_INTERVAL, VIEW_SERVER, View};
use serde::{Deserialize, Serialize};

use crate::message::{Message, Tick};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Style {
    /// Sends the state after each command.
    Copies,
    /// Sends the commands with their positions.
    Numbers,
    /// As `Numbers`, but one at a time, executed only when the backup has it; refuses everything else.
    Refuses,
    /// Sends the backup nothing.
    Alone,
    /// Does nothing.
    Silent,
    /// As `Numbers`, but a new backup confirms the state without taking it.
    DropsState,
    /// As `Numbers`, but a new backup does not save the state.
    LosesState,
    /// As `Numbers`, but a backup takes every state that arrives.
    TakesOldState,
    /// As `Numbers`, but a backup confirms a command without executing it.
    SkipsCommands,
    /// As `Numbers`, but a backup executes a command although it lacks an earlier one.
    JumpsGaps,
    /// As `Refuses`, but it sends several commands at once, and executes those that one answer confirms in the reverse order.
    Reorders,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server {
    style: Style,
    application: AmoApplication<KvStore>,
    view: View,
    /// The number of commands since the beginning of the view; `None` if it does not have the state of this view yet.
    position: Option<u64>,
    /// The position that the backup is known to have.
    backup: Option<u64>,
    /// The commands that the backup may not have, the first one after `backup`, with the responses that are held back.
    open: Vec<(AmoCommand<KvCommand>, Option<AmoResponse<KvResponse>>)>,
}

type Outbox = Vec<(Address, Message)>;

impl Server {
    pub(crate) fn new(style: Style) -> Self {
        let application = AmoApplication::new(KvStore::default());
        Self { style, application, view: View::default(), position: None, backup: None, open: Vec::new() }
    }

    fn leads(&self, own: Address) -> bool {
        self.view.primary == Some(own)
    }

    fn has_started(&self) -> bool {
        self.backup.is_some() || self.view.backup.is_none() || self.style == Style::Alone
    }

    fn enter(&mut self, own: Address, view: View) {
        if view.number > self.view.number {
            self.view = view;
            self.position = self.leads(own).then_some(0);
            self.backup = None;
            self.open.clear();
        }
    }

    /// Everything that the backup may not have.
    fn unknown(&self, out: &mut Outbox) {
        let (Some(backup), Some(position)) = (self.view.backup, self.position) else { return };
        let view = self.view.number;
        let state = || Message::State { view, position, application: self.application.clone() };
        match self.backup {
            None => out.push((backup, state())),
            Some(known) if known < position && self.style == Style::Copies => out.push((backup, state())),
            Some(known) => {
                let first = known + 1;
                let entries = (first..).zip(&self.open).map(|(position, (command, _))| {
                    (backup, Message::Entry { view, position, command: command.clone() })
                });
                out.extend(entries);
            }
        }
    }

    fn ask(&mut self, own: Address, command: AmoCommand<KvCommand>, out: &mut Outbox) {
        let client = command.client;
        if !self.leads(own) || !self.has_started() {
            if self.style == Style::Refuses {
                out.push((client, Message::Refused));
            }
            return;
        }
        if self.open.iter().any(|(open, _)| open.client == client) {
            return;
        }
        let alone = self.view.backup.is_none() || self.style == Style::Alone;
        if alone || self.application.already_executed(&command) {
            out.extend(
                self.application.execute(&command).map(|response| (client, Message::Answer(response))),
            );
            return;
        }
        if matches!(self.style, Style::Refuses | Style::Reorders) {
            if self.open.is_empty() || self.style == Style::Reorders {
                self.open.push((command, None));
                self.unknown(out);
            } else {
                out.push((client, Message::Refused));
            }
            return;
        }
        let response = self.application.execute(&command);
        self.position = self.position.map(|position| position + 1);
        self.open.push((command, response));
        self.unknown(out);
    }

    fn have(&mut self, position: u64, out: &mut Outbox) {
        let known = self.backup.unwrap_or_default();
        let news = usize::try_from(position.saturating_sub(known)).unwrap_or_default();
        let mut confirmed = Vec::from_iter(self.open.drain(..news.min(self.open.len())));
        if self.style == Style::Reorders {
            confirmed.reverse();
        }
        for (command, response) in confirmed {
            let response = if matches!(self.style, Style::Refuses | Style::Reorders) {
                self.position = self.position.map(|position| position + 1);
                self.application.execute(&command)
            } else {
                response
            };
            out.extend(response.map(|response| (command.client, Message::Answer(response))));
        }
        if self.backup.is_none() {
            // The backup has the state, so this acknowledges the view.
            out.push((VIEW_SERVER, Message::Alive(self.view.number)));
        }
        self.backup = Some(known.max(position));
    }

    fn handle(&mut self, own: Address, from: Address, message: Message, out: &mut Outbox) {
        match message {
            Message::Now(view) => {
                self.enter(own, view);
                if self.leads(own) && self.style != Style::Alone {
                    self.unknown(out);
                }
            }
            Message::Ask(command) => self.ask(own, command, out),
            Message::State { view, position, application }
                if view == self.view.number && !self.leads(own) =>
            {
                if self.position.is_none_or(|known| position > known) || self.style == Style::TakesOldState {
                    if self.style != Style::DropsState {
                        self.application = application;
                    }
                    self.position = Some(position);
                }
                out.push((from, Message::Have { view, position: self.position.unwrap_or_default() }));
            }
            Message::Entry { view, position, command } if view == self.view.number && !self.leads(own) => {
                let Some(known) = self.position else { return };
                if position == known + 1 || position > known && self.style == Style::JumpsGaps {
                    if self.style != Style::SkipsCommands {
                        self.application.execute(&command);
                    }
                    self.position = Some(position);
                }
                out.push((from, Message::Have { view, position: self.position.unwrap_or_default() }));
            }
            Message::Have { view, position } if view == self.view.number && self.leads(own) => {
                self.have(position, out)
            }
            _ => {}
        }
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Tick;

    fn init(&mut self, ctx: &mut Context<Message, Tick>) {
        if self.style != Style::Silent {
            self.on_timer(Tick, ctx);
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Tick>) {
        if self.style == Style::Silent {
            return;
        }
        let mut out = Vec::new();
        let is_lost = self.style == Style::LosesState && matches!(message, Message::State { .. });
        self.handle(ctx.address(), from, message, &mut out);
        // Everything is saved before anything is sent.
        if !is_lost {
            ctx.persist(self.clone());
        }
        for (to, message) in out {
            ctx.send(to, message);
        }
    }

    fn on_timer(&mut self, tick: Tick, ctx: &mut Context<Message, Tick>) {
        let leads = self.leads(ctx.address());
        let view = if leads && !self.has_started() { self.view.number - 1 } else { self.view.number };
        let mut out = vec![(VIEW_SERVER, Message::Alive(view))];
        if leads && self.style != Style::Alone {
            self.unknown(&mut out);
        }
        for (to, message) in out {
            ctx.send(to, message);
        }
        ctx.set_timer(tick, PING_INTERVAL);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context<Message, Tick>) {
        if let Some(durable) = durable.filter(|_| self.style != Style::Alone) {
            *self = durable.to().expect("it is what was persisted");
        }
        self.init(ctx);
    }
}

impl InspectServer for Server {
    fn view(&self) -> View {
        self.view
    }
    fn store(&self) -> &KvStore {
        self.application.application()
    }
}
