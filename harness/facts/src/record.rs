//! Structs that are stored as maps of JSON.
//!
//! serde's derive would reject a whole map for one field that a release wrote differently, and so hide a crash or a violation.
//! Here each field is read by itself, and has its default if it is missing.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

/// A map that holds a record.
pub trait Fields {
    fn field(&self, name: &str) -> Option<&Json>;
}

impl Fields for BTreeMap<String, Json> {
    fn field(&self, name: &str) -> Option<&Json> {
        self.get(name)
    }
}

impl Fields for Map<String, Json> {
    fn field(&self, name: &str) -> Option<&Json> {
        self.get(name)
    }
}

impl Fields for Json {
    fn field(&self, name: &str) -> Option<&Json> {
        self.get(name)
    }
}

/// Defines structs with `read` and `fields`. A `None` is left out of the map, unless its field is followed by `= null`.
macro_rules! records {
    ($(
        $(#[$about:meta])*
        $name:ident $(<$life:lifetime>)? {
            $($(#[$help:meta])* $field:ident: $type:ty $(= $null:ident)?,)*
        }
    )*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct $name $(<$life>)? {
            $($(#[$help])* pub $field: $type,)*
        }

        impl $(<$life>)? $name $(<$life>)? {
            /// The record in a map.
            pub fn read(map: & $($life)? impl $crate::Fields) -> Self {
                $name {$(
                    $field: map
                        .field(stringify!($field))
                        .and_then(|value| serde::Deserialize::deserialize(value).ok())
                        .unwrap_or_default(),
                )*}
            }

            /// The entries of its map.
            pub fn fields(&self) -> std::vec::IntoIter<(String, serde_json::Value)> {
                let mut all = Vec::new();
                $(
                    let value = serde_json::json!(self.$field);
                    if !value.is_null() $(|| stringify!($null) == "null")? {
                        all.push((stringify!($field).to_owned(), value));
                    }
                )*
                all.into_iter()
            }
        }
    )*};
}

pub(crate) use records;
