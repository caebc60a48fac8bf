//! Turns the symbols of native functions into names as their source has them.

pub(super) fn name(symbol: &str) -> String {
    let name = addr2line::demangle_auto(symbol.into(), None);
    if symbol.starts_with("_R") { plain_rust(&name) } else { name.into_owned() }
}

/// Rust's mangling v0 spells out all generic arguments, which can take thousands of characters, and brackets the type of a method.
fn plain_rust(name: &str) -> String {
    let (mut plain, mut depth, mut previous) = (String::new(), 0, ' ');
    // A constant argument may be one of the brackets.
    for c in name.replace("'<'", "_").replace("'>'", "_").chars() {
        match c {
            '<' if depth > 0 || previous == ':' || previous == '_' || previous.is_alphanumeric() => {
                plain.truncate(plain.trim_end_matches(':').len());
                depth += 1;
            }
            '>' if depth > 0 && previous != '-' => depth -= 1,
            _ if depth == 0 => plain.push(c),
            _ => {}
        }
        previous = c;
    }
    match plain.strip_prefix('<').and_then(|rest| rest.split_once(">::")) {
        Some((of, method)) if of.contains("::") && !of.contains([' ', '[', '(']) => format!("{of}::{method}"),
        _ => plain,
    }
}

/// Whether only Rust's own library can have defined this function: a method of a primitive type, or the call of a closure.
pub(super) fn is_built_into_rust(name: &str) -> bool {
    let is_primitive = name.starts_with('<') && !name.starts_with("<dyn ") && !name.contains(" as ");
    is_primitive || name.contains(" as core::ops::function::")
}

#[cfg(test)]
mod tests {
    use super::super::is_of_a_runtime;
    use super::*;

    #[test]
    fn rust_names_lose_their_generic_arguments() {
        for (full, plain, is_runtime) in [
            ("<app::Wal>::write", "app::Wal::write", false),
            ("<app::Log<app::File<u8>, fn() -> u8>>::put::<[u8; 2]>", "app::Log::put", false),
            ("app::serve::<app::Db>::{closure#0}", "app::serve::{closure#0}", false),
            ("<app::Io<u8> as std::io::Read>::read", "<app::Io as std::io::Read>::read", false),
            ("<app::Wal<'>', '<'>>::append", "app::Wal::append", false),
            ("<std::fs::File as app::Sink>::put", "<std::fs::File as app::Sink>::put", false),
            ("<dyn app::Store>::open", "<dyn app::Store>::open", false),
            ("<std::fs::File>::sync_all", "std::fs::File::sync_all", true),
            ("<[app::Row]>::sort_by::<app::f>", "<[app::Row]>::sort_by", true),
            (
                "<app::f as core::ops::function::FnOnce<()>>::call_once",
                "<app::f as core::ops::function::FnOnce>::call_once",
                true,
            ),
        ] {
            assert_eq!((plain_rust(full).as_str(), is_of_a_runtime(plain)), (plain, is_runtime), "{full}");
        }
    }

    #[test]
    fn other_languages_keep_their_arguments() {
        assert_eq!(name("_Z3putIiEvT_"), "void put<int>(int)");
        assert_eq!(name("main.(*Log[go.shape.int]).put"), "main.(*Log[go.shape.int]).put");
        assert_eq!(name("_RINvCs1_3app3putlEB2_"), "app::put");
    }
}
