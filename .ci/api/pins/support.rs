//! The macros and helpers that the generated pins are written in.

pub use std::fmt::Debug;
pub use std::panic::{RefUnwindSafe, UnwindSafe};
pub use std::sync::Arc;
pub use std::time::Duration;

/// Stands for exactly `T`: no coercion turns one `Is` into another.
pub type Is<T> = std::marker::PhantomData<*mut T>;

pub fn type_of<T: ?Sized>(_: &T) -> Is<T> {
    std::marker::PhantomData
}

pub fn send(_: impl Send) {}

pub trait AutoTraits: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe {}
impl<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe> AutoTraits for T {}

/// Imports an item as `This` and type-checks statements about it.
macro_rules! pin {
    ($($path:ident)::+; $($statements:tt)*) => {
        const _: () = {
            use ::$($path)::+ as This;
            fn pins() { $($statements)* }
        };
    };
}

/// Both paths name one item. Otherwise the glob imports are ambiguous.
macro_rules! same {
    ($($a:ident)::+, $($b:ident)::+) => {{
        mod both {
            mod a { pub use ::$($a)::+ as Item; }
            mod b { pub use ::$($b)::+ as Item; }
            use self::{a::*, b::*, Item as Unambiguous};
        }
    }};
}

/// Wraps a value in an array, so that it is not coerced to the expected type.
macro_rules! exact {
    ($value:expr) => {{
        let wrapped = [$value];
        wrapped
    }};
}

/// The reference points to exactly this type.
macro_rules! has_type {
    ($reference:expr, $type:ty) => {
        let found = type_of($reference);
        let _: Is<$type> = found;
    };
}

/// The struct or variant has at least these fields, with exactly these types.
macro_rules! fields {
    ($x:ident, $path:path { $($field:tt: $type:ty),* }) => {
        $(if let $path { $field: value, .. } = $x {
            has_type!(value, $type);
        })*
    };
}

/// Like `fields`, and a literal with only these fields compiles.
macro_rules! literal {
    ($x:ident, $($path:ident)::+ { $($field:tt: $type:ty),* }) => {
        fields!($x, $($path)::+ { $($field: $type),* });
        if false {
            let _ = [$x, &$($path)::+ { $($field: loop {}),* }];
        }
    };
}

/// `This` has exactly these unit variants, and `as` casts them to these numbers.
macro_rules! unit_variants {
    ($x:ident, $($variant:ident = $value:literal),*) => {
        match *$x { $(This::$variant => {})* }
        const _: () = { $(assert!(This::$variant as i128 == $value);)* };
    };
}
