//! Parses the keywords of an explaining rule, which `Rule::about` and traces hold as text.

/// The effects that an event got wrong, and the state that should have decided them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct About<'a> {
    /// The likeliest first.
    pub effects: Vec<Effect<'a>>,
    /// Words that stand for fields.
    pub state: Vec<&'a str>,
}

/// Something that a handler does, or fails to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect<'a> {
    /// The send of any message.
    Send,
    /// The send of a message of this variant.
    Message(&'a str),
    /// A call of `persist`.
    Persist,
    /// A change of any timer.
    SetTimer,
    /// The writes of a restart.
    Recover,
    /// A write to the fields that this word stands for.
    Write(&'a str),
}

impl<'a> About<'a> {
    /// Parses `effects: state`. Without a colon, each word that stands for fields is state.
    pub fn parse(keywords: &'a str) -> Self {
        if let Some((effects, state)) = keywords.split_once(':') {
            let effects = effects.split_whitespace().map(Effect::parse).collect();
            return Self { effects, state: state.split_whitespace().collect() };
        }

        let mut about = Self::default();
        for word in keywords.split_whitespace() {
            match Effect::parse(word) {
                Effect::Write(word) => about.state.push(word),
                effect => about.effects.push(effect),
            }
        }
        about
    }

    /// Whether it names effects, and none of them is a send.
    pub fn omits_sends(&self) -> bool {
        let is_send = |effect: &Effect<'_>| matches!(effect, Effect::Send | Effect::Message(_));
        !self.effects.is_empty() && !self.effects.iter().any(is_send)
    }

    /// The same for the event that sent the wrong step's message, which any of these fields may have decided.
    pub(crate) fn of_sender(mut self) -> Self {
        for effect in self.effects {
            if let Effect::Write(word) = effect {
                self.state.push(word);
            }
        }
        Self { effects: vec![Effect::Send], state: self.state }
    }
}

impl<'a> Effect<'a> {
    fn parse(word: &'a str) -> Self {
        match word {
            "send" => Self::Send,
            "persist" => Self::Persist,
            "set_timer" => Self::SetTimer,
            "recover" => Self::Recover,
            _ if word.starts_with(char::is_uppercase) => Self::Message(word),
            _ => Self::Write(word),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_colon_separates_effects_from_state() {
        let about = About::parse("Reply persist sender: term len");
        assert_eq!(about.effects, [Effect::Message("Reply"), Effect::Persist, Effect::Write("sender")]);
        assert_eq!(about.state, ["term", "len"]);
        assert_eq!(about.of_sender(), About::parse("send: term len sender"));
        assert_eq!(About::parse("log recover"), About::parse("recover: log"));
    }

    #[test]
    fn only_a_call_or_a_variant_is_a_send() {
        let keywords = ["sender: term", "send: term", "Reply:", "term"];
        assert_eq!(keywords.map(|it| About::parse(it).omits_sends()), [true, false, false, false]);
    }
}
