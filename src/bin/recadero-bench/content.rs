//! The contents of events. They decide how well events are compressed, and so how much memory Redis needs.

use std::fmt::Write as _;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::ids::EventId;
use serde::Serialize;
use uuid::Uuid;

/// The last bits of a UUID hold the number of its event.
const NUMBER_BITS: u32 = 48;

const FIRST_NAMES: &str = "Aisha Amir Bruno Camila Chen Daniel Elena Farah Gabriel Hana Ibrahim Javier Kavya Leila Lucas \
    Mei Nadia Omar Priya Rafael Sofia Tariq Valeria Wei Yusuf Zara";
const LAST_NAMES: &str = "Abdullah Alvarez Bauer Costa Dubois Fernandez Gupta Haddad Ivanov Kim Lopez Moreau Nguyen Okafor \
    Patel Rahman Rossi Santos Silva Suzuki Wong Yilmaz";
const WORDS: &str = "about account address after again already answer appointment arrive available because before booking \
    broken buenos cancel card change cheaper colour confirm could cuando delivery discount email envío every factura friday \
    gracias have help hola invoice know large later let me monday morning much my necesito need next not number okay order \
    our package paid payment pedido photo please precio price problem puede question quiero ready received refund return \
    send shipping size small sorry still stock store thanks that the there this today tomorrow tracking update urgent wait \
    want warranty week what when where which will with would wrong yesterday you your";

/// What events contain.
#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    /// Random letters, with a number as the id
    Letters,
    /// Messages like the built-in samples, whose ids, names and texts differ
    Messages,
    /// Orders of a shop, which are unlike the samples
    Orders,
}

/// The id and the body of an event that is not of letters. The body has at least `size` bytes.
pub fn varied(content: Content, number: u64, event_type: &str, contact: u64, size: usize) -> (EventId, String) {
    let mut random = Random(SmallRng::seed_from_u64(number));
    let id = Uuid::from_u128(random.0.random::<u128>() << NUMBER_BITS | u128::from(number));
    let envelope = format!(r#""event_type":"{event_type}","event_id":"{id}"}}"#);
    let size = size.saturating_sub(envelope.len());
    let body = if content == Content::Orders { random.order(contact, size) } else { random.message(contact, size) };
    (EventId::trusted(id.to_string()), body + &envelope)
}

/// The number of the event with this id.
pub fn number_of(id: &str) -> Option<u64> {
    id.parse().ok().or_else(|| u64::try_from(Uuid::try_parse(id).ok()?.as_u128() % (1 << NUMBER_BITS)).ok())
}

struct Random(SmallRng);

impl Random {
    fn one_of(&mut self, words: &'static str) -> &'static str {
        words.split(' ').collect::<Vec<_>>().choose(&mut self.0).copied().unwrap_or_default()
    }

    fn digits(&mut self, count: u32) -> u64 {
        self.0.random_range(10_u64.pow(count - 1)..10_u64.pow(count))
    }

    fn hex(&mut self) -> String {
        format!("{:016x}", self.0.random::<u64>())
    }

    /// Words of exactly this length.
    fn text(&mut self, length: usize) -> String {
        let (words, mut text) = (WORDS.split(' ').collect::<Vec<_>>(), String::new());
        while let Some(word) = words.choose(&mut self.0).filter(|word| text.len() + word.len() < length) {
            text.extend([word, " "]);
        }
        let rest = ".".repeat(length - text.len());
        text + &rest
    }

    /// The fields of a person's name and address.
    fn person(&mut self) -> (&'static str, &'static str, String) {
        let (first, last) = (self.one_of(FIRST_NAMES), self.one_of(LAST_NAMES));
        let email = format!("{first}.{last}{}@{}.example", self.digits(2), self.one_of(WORDS)).to_lowercase();
        (first, last, email)
    }

    /// A body up to its envelope.
    fn message(&mut self, contact: u64, size: usize) -> String {
        let ((first, last, email), (agent_first, agent_last, agent_email)) = (self.person(), self.person());
        let (channel, time) = (self.digits(6), 1_700_000_000_000 + self.digits(10));
        let head = format!(
            r#"{{"contact":{{"id":"c{contact}","firstName":"{first}","lastName":"{last}","phone":"+{}","email":"{email}","language":"{}","profilePic":"https://cdn.example/{}.png","countryCode":"{}","status":"open","assignee":{{"id":{},"firstName":"{agent_first}","lastName":"{agent_last}","email":"{agent_email}"}},"created_at":16{}}},"message":{{"messageId":{time}000,"channelMessageId":"m_{}","contactId":{},"channelId":{channel},"traffic":"incoming","timestamp":{time},"message":{{"type":"text","text":""#,
            self.digits(11),
            self.one_of("en es pt ms ar"),
            self.hex(),
            self.one_of("MY MX BR AE ES"),
            self.digits(5),
            self.digits(8),
            self.hex(),
            self.digits(9),
        );
        let tail = format!(
            r#""}}}},"channel":{{"id":{channel},"name":"{}","source":"{}","meta":"{{}}","created_at":17{}}},"sender":{{"type":"message","source":"contact"}},"#,
            self.one_of(WORDS),
            self.one_of("facebook whatsapp telegram instagram"),
            self.digits(8),
        );
        let text = self.text(size.saturating_sub(head.len() + tail.len()));
        head + &text + &tail
    }

    /// A body up to its envelope.
    fn order(&mut self, contact: u64, size: usize) -> String {
        let (first, last, email) = self.person();
        let mut body = format!(
            r#"{{"contact":{{"id":"c{contact}"}},"order_ref":"ord_{}","placed":"2025-0{}-1{}T1{}:30:00Z","buyer":{{"full_name":"{first} {last}","mail":"{email}","street":"{} {} Road","postcode":"{}"}},"payment_ref":"pay_{}","lines":["#,
            self.hex(),
            self.digits(1),
            self.digits(1),
            self.digits(1),
            self.digits(3),
            self.one_of(LAST_NAMES),
            self.digits(5),
            self.hex(),
        );
        let (between, tail) = (r#"null],"remark":""#, r#"","#);
        loop {
            let (sku, title, units, cents) = (self.hex(), self.text(30), self.digits(1), self.digits(4));
            let line = format!(r#"{{"sku":"{sku}","title":"{title}","units":{units},"unit_cents":{cents}}},"#);
            if body.len() + line.len() + between.len() + tail.len() > size {
                break;
            }
            body += &line;
        }
        let remark = self.text(size.saturating_sub(body.len() + between.len() + tail.len()));
        write!(body, "{between}{remark}{tail}").expect("a String accepts all text");
        body
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn varied_events_are_json_of_the_size_and_their_ids_tell_their_numbers() {
        for (content, number) in [(Content::Messages, 7), (Content::Messages, 1 << 40), (Content::Orders, 7)] {
            let (id, body) = varied(content, number, "a.b", 3, 833);
            let json: serde_json::Value = serde_json::from_str(&body).unwrap();
            assert_eq!((body.len(), number_of(id.as_str())), (833, Some(number)), "{body}");
            assert_eq!((&json["event_id"], &json["contact"]["id"]), (&id.as_str().into(), &"c3".into()));
        }
        assert_eq!((number_of("12"), number_of("x")), (Some(12), None));
    }
}
