//! Finds the errors that a server reports in JSON, as GraphQL and JSON-RPC do with status 200.

/// So many bytes of a segment are read.
pub const WINDOW: usize = 4096;

/// Whether a segment that begins with `head` may have a body of JSON that no status has explained: it is a reply with a status
/// 2xx, an object, or a chunk.
pub fn may_have_error(head: &[u8]) -> bool {
    match head {
        [b'H', b'T', b'T', b'P', b'/', b'1', b'.', _, b' ', status, ..] => *status == b'2',
        _ => unchunked(head).starts_with(b"{"),
    }
}

/// Whether the object in a segment says that its request has failed. Only its own members count, because those further down are data.
pub fn has_error(segment: &[u8]) -> bool {
    let body = match segment.starts_with(b"HTTP/") {
        true => segment.windows(4).position(|it| it == b"\r\n\r\n").map(|at| &segment[at + 4..]),
        false => Some(segment),
    };
    let Some([b'{', members @ ..]) = body.map(unchunked) else { return false };
    let (mut rest, mut depth) = (members, 0_u32);
    while let [byte, after @ ..] = rest {
        rest = after;
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 0 => return false,
            b'}' | b']' => depth -= 1,
            b'"' => {
                let Some((name, after)) = split_string(rest) else { return false };
                rest = after.trim_ascii_start();
                if let (0, [b':', value @ ..]) = (depth, rest)
                    && is_error(name, value.trim_ascii_start())
                {
                    return true;
                }
            }
            _ => {}
        }
    }
    false
}

/// The data without the length of a chunk before it.
fn unchunked(data: &[u8]) -> &[u8] {
    let digits = data.iter().take_while(|it| it.is_ascii_hexdigit()).count();
    data[digits..].strip_prefix(b"\r\n").filter(|_| digits > 0).unwrap_or(data)
}

/// The rest of a string that has begun, and what follows it.
fn split_string(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut at = 0;
    while *text.get(at)? != b'"' {
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    Some((&text[..at], &text[at + 1..]))
}

fn is_error(name: &[u8], value: &[u8]) -> bool {
    let is_named = |names: &[&str]| names.iter().any(|it| name.eq_ignore_ascii_case(it.as_bytes()));
    match value {
        [b'f', ..] => is_named(&["ok", "success"]),
        [b'"', text @ ..] if is_named(&["status"]) => {
            split_string(text).is_some_and(|(it, _)| it.eq_ignore_ascii_case(b"error"))
        }
        [] | [b'n' | b'0', ..] | [b'"', b'"', ..] => false,
        [b'[' | b'{', inside @ ..] if matches!(inside.trim_ascii_start(), [b']' | b'}', ..]) => false,
        _ => is_named(&["error", "errors", "err"]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_found(segment: &str) -> bool {
        let segment = segment.as_bytes();
        may_have_error(&segment[..segment.len().min(crate::http::HEAD)]) && has_error(segment)
    }

    #[test]
    fn an_error_is_found_in_every_framing_unless_a_status_explains_it() {
        for (body, expected) in [
            (r#"{"errors":[{"message":"no database"}],"data":null}"#, true),
            (r#"{"data":{"a":["}",{"b":"\""}]}, "errors" : [ {"message""#, true),
            (r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32000}}"#, true),
            (r#"{"Error":"timeout"}"#, true),
            (r#"{"ok":false}"#, true),
            (r#"{"status":"error"}"#, true),
            (r#"{"result":1,"error":null,"errors":[ ],"err":""}"#, false),
            (r#"{"errors":false,"error":0,"ok":true,"status":"paid"}"#, false),
            (r#"{"job":{"error":"boom"},"kind":"error"}"#, false),
            (r#"{"text":"\"error\":1"} {"error":1}"#, false),
            (r#"[{"error":"boom"}]"#, false),
        ] {
            let reply = |status| format!("HTTP/1.1 {status} -\r\nServer: x\r\n\r\n");
            let chunk = format!("{:x}\r\n{body}\r\n", body.len());
            for segment in [body, &chunk, &(reply(200) + body), &(reply(201) + &chunk)] {
                assert_eq!(is_found(segment), expected, "{segment}");
                // A segment may end anywhere. Only an error that might still turn out to be empty counts too early.
                let mut starts = (0..segment.len()).map(|end| &segment[..end]);
                assert!(
                    expected || starts.all(|it| !is_found(it) || it.ends_with(['[', ' ', '"'])),
                    "{segment}"
                );
            }
            assert!(!is_found(&(reply(400) + body)), "{body}");
        }
    }
}
