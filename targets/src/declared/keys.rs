//! Derives the schema of a map in a description, and a visitor over its keys, from one struct definition.
//!
//! serde's derive does not fit: decoding a value needs the placeholders and ports of earlier keys, and errors need
//! positions.

use schemars::{Schema, json_schema};
use serde_json::Map;

/// One key of a map.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Key {
    /// The name in YAML.
    pub name: &'static str,
    /// The doc comment of the field.
    pub help: &'static str,
    /// Whether leaving the key out is an error.
    pub required: bool,
}

impl Key {
    pub(super) fn required(name: &'static str, help: &'static str) -> Key {
        Key { name, help: help.trim(), required: true }
    }

    pub(super) fn optional(name: &'static str, help: &'static str) -> Key {
        Key { required: false, ..Key::required(name, help) }
    }
}

/// Fills a field of type `T` from a key that is written as `Form`, or fails with `E`.
pub trait Visit<Form, T, E> {
    /// Visits one key. `field` holds the default.
    fn visit(&mut self, key: Key, field: &mut T) -> Result<(), E>;
}

/// A map of a description, all of whose keys `V` can visit.
pub trait Section<V, E>: Default {
    /// Visits the keys in field order.
    fn visit_keys(&mut self, visitor: &mut V) -> Result<(), E>;
}

pub(super) fn object_schema(about: &str, keys: Vec<(Key, Schema)>) -> Schema {
    let required: Vec<_> = keys.iter().filter(|(key, _)| key.required).map(|(key, _)| key.name).collect();
    let mut properties = Map::new();
    for (key, mut schema) in keys {
        schema.insert("description".into(), key.help.into());
        properties.insert(key.name.into(), schema.into());
    }
    let mut schema = json_schema!({
        "description": about.trim(),
        "type": "object",
        "properties": properties,
        "additionalProperties": false,
    });
    if !required.is_empty() {
        schema.insert("required".into(), required.into());
    }
    schema
}

/// Defines a struct and implements [`Section`] and `JsonSchema` for it.
///
/// A field followed by `=> required FORM` or `=> optional FORM` is a key. Each doc comment must be one line.
/// `and NAME => FORM` after the struct adds an optional key to the schema only; the decoder reads it separately.
macro_rules! section {
    (
        #[doc = $about:literal]
        $(#[$attribute:meta])*
        pub struct $name:ident as $schema_name:literal {
            $(#[doc = $help:literal] $(#[serde $serde:tt])? pub $field:ident: $type:ty $(=> $presence:ident $form:ty)?,)*
        }
        $(#[doc = $extra_help:literal] and $extra:ident => $extra_form:ty,)*
        $(; and the keys of $more:ty)*
    ) => {
        #[doc = $about]
        $(#[$attribute])*
        pub struct $name {
            $(#[doc = $help] $(#[serde $serde])? pub $field: $type,)*
        }

        const _: () = {
            use $crate::declared::keys::{Key, Section, Visit, object_schema};

            impl<V, E> Section<V, E> for $name
            where
                $($(V: Visit<$form, $type, E>,)?)*
            {
                fn visit_keys(&mut self, visitor: &mut V) -> Result<(), E> {
                    $($(
                        let key = Key::$presence(stringify!($field), $help);
                        Visit::<$form, $type, E>::visit(visitor, key, &mut self.$field)?;
                    )?)*
                    Ok(())
                }
            }

            impl schemars::JsonSchema for $name {
                fn schema_name() -> std::borrow::Cow<'static, str> {
                    $schema_name.into()
                }

                fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                    let schema = object_schema($about, vec![
                        $($((Key::$presence(stringify!($field), $help), generator.subschema_for::<$form>()),)?)*
                        $((Key::optional(stringify!($extra), $extra_help), generator.subschema_for::<$extra_form>()),)*
                    ]);
                    $(let schema = $crate::declared::keys::with_keys(schema, &<$more>::json_schema(generator));)*
                    schema
                }
            }
        };
    };
}

/// Like [`section`], for the optional keys of a struct of another crate. That cannot get a schema here, so a function returns it.
macro_rules! keys_of {
    (
        $name:ident, with the schemas in $schemas:ident {
            $(#[doc = $help:literal] $field:ident: $type:ty => $form:ty,)*
        }
    ) => {
        impl<V, E> $crate::declared::keys::Section<V, E> for $name
        where
            $(V: $crate::declared::keys::Visit<$form, $type, E>,)*
        {
            fn visit_keys(&mut self, visitor: &mut V) -> Result<(), E> {
                use $crate::declared::keys::{Key, Visit};
                // A field without a key is a compile error.
                let $name { $($field),* } = self;
                $(Visit::<$form, $type, E>::visit(visitor, Key::optional(stringify!($field), $help), $field)?;)*
                Ok(())
            }
        }

        pub(super) fn $schemas(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
            use $crate::declared::keys::{Key, object_schema};
            object_schema("", vec![$((Key::optional(stringify!($field), $help), generator.subschema_for::<$form>()),)*])
        }
    };
}

/// The schema of a map that also has the optional keys of `more`.
pub(super) fn with_keys(mut schema: Schema, more: &Schema) -> Schema {
    if let Some(keys) = schema.get_mut("properties").and_then(|it| it.as_object_mut()) {
        keys.extend(more.as_value()["properties"].as_object().cloned().unwrap_or_default());
    }
    schema
}

pub(super) use {keys_of, section};
