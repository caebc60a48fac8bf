//! Help for a target, workload or fault, derived from the type of its options.

use std::borrow::Cow;
use std::marker::PhantomData;

pub use schemars;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use serde_json::Value as Json;

/// What `squall list` and `squall schema campaign` show about a [`Kind`](crate::protocol::Kind).
#[derive(Clone, Copy, Debug)]
pub struct Help {
    // A function, because most commands never need the schema.
    schema: fn(SchemaGenerator) -> Schema,
    example: &'static str,
}

impl Help {
    /// Help for the options `T`: one option per field, with its doc comment and its `#[serde(default)]` value.
    /// `example` is part of a campaign, such as `faults: [{delay: {mean: 100ms}}]`.
    pub fn of<T: JsonSchema>(example: &'static str) -> Self {
        Help { schema: SchemaGenerator::into_root_schema_for::<T>, example }
    }

    /// The same options with another example.
    #[must_use]
    pub fn with_example(self, example: &'static str) -> Self {
        Help { example, ..self }
    }

    /// Part of a campaign that uses the kind.
    pub fn example(&self) -> &'static str {
        self.example
    }

    /// The name and JSON Schema (draft-07) of each option, in the order of the fields.
    pub fn options(&self) -> Vec<(String, Json)> {
        let settings = SchemaSettings::draft07().with(|s| s.inline_subschemas = true);
        let schema = |settings: SchemaSettings| (self.schema)(settings.into_generator()).to_value();
        let (input, output) = (schema(settings.clone()), schema(settings.for_serialize()));
        // `properties` is sorted by name. The schema for serializing lists the fields in order, as `required`.
        let position = |name: &str| output["required"].as_array()?.iter().position(|field| field == name);
        let mut options: Vec<_> = input["properties"].as_object().cloned().into_iter().flatten().collect();
        options.sort_by_key(|(name, _)| position(name).unwrap_or(usize::MAX));
        options
    }
}

/// The schema of a field that [`crate::units::duration`] reads: `#[schemars(with = "DurationText")]`.
#[derive(Debug)]
pub enum DurationText {}

impl JsonSchema for DurationText {
    fn schema_name() -> Cow<'static, str> {
        "Duration".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A duration with its unit: 500ms, 30s, 2min, 1h.",
            "type": "string",
            "pattern": r"^\s*(([0-9]+(\.[0-9]*)?|\.[0-9]+)\s*(us|µs|ms|s|min|m|h)\s*)+$",
        })
    }
}

/// The schema of an enum without fields: `#[schemars(with = "Variants<Shape>")]`.
///
/// Unlike a derived schema, it includes aliases and works for enums of other crates.
#[derive(Debug)]
pub struct Variants<T>(PhantomData<T>);

impl<T: DeserializeOwned> Variants<T> {
    /// The names that `T` accepts.
    pub fn names() -> &'static [&'static str] {
        let mut names = &[][..];
        // This always fails, after it has recorded the names.
        let _ = T::deserialize(RecordVariants(&mut names));
        names
    }
}

impl<T: DeserializeOwned> JsonSchema for Variants<T> {
    fn schema_name() -> Cow<'static, str> {
        std::any::type_name::<T>().into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "enum": Self::names() })
    }
}

/// A deserializer that only records the variant names that serde passes to it.
struct RecordVariants<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for RecordVariants<'_> {
    type Error = de::value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("no input"))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = variants;
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}
