//! The `provider` key: a provider's name and options.

use std::fmt;
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_cluster::Provider;

use super::values::Choice;
use crate::home;
use crate::providers::{PROVIDERS, ProviderKind, find};
use crate::yaml::{Complaint, Node, Place, Source, Tree};

/// A selected provider: `local`, or `{ssh: {inventory: hosts.yaml}}`. The name is always a registered one.
#[derive(Clone, Debug, PartialEq)]
pub struct ProviderChoice(Choice);

impl Default for ProviderChoice {
    fn default() -> Self {
        ProviderChoice(Choice::named(PROVIDERS[0].name))
    }
}

impl ProviderChoice {
    /// The provider's name.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The registered kind.
    pub fn kind(&self) -> &'static ProviderKind {
        find(&self.0.name).expect("a choice is only made of a name that is in the list")
    }

    /// Builds the provider. Errors point at its options in the file.
    pub fn make(&self) -> Result<Arc<dyn Provider>, Complaint> {
        (self.kind().build)(&self.0.options).map_err(|e| Complaint::new(e.0, self.place()))
    }

    /// Resolves the provider's file relative to `folder`.
    pub(crate) fn within(&mut self, folder: &Path) {
        if let Some(path) = self.file_mut() {
            *path = folder.join(home::expand(Path::new(&*path))).to_string_lossy().into_owned();
        }
    }

    /// The path of the provider's file, if it has one. A default path is added to the options first.
    pub(super) fn file_mut(&mut self) -> Option<&mut String> {
        let file = self.kind().file?;
        if let (Json::Null, Some(usual)) = (&self.0.options, file.usual) {
            self.0.options = json!({ file.name: usual });
        }
        match self.0.options.get_mut(file.name)? {
            Json::String(path) => Some(path),
            _ => None,
        }
    }

    /// The provider's options: an object, or null for none.
    pub(crate) fn options(&self) -> &Json {
        &self.0.options
    }

    /// A registered provider with these options.
    pub(crate) fn of(kind: &ProviderKind, options: Json) -> Self {
        ProviderChoice(Choice { options, ..Choice::named(kind.name) })
    }

    pub(super) fn decode(node: &Node) -> Result<Self, Complaint> {
        let choice = Self::by_path(node).map_or_else(|| Choice::decode(node), Ok)?;
        find(&choice.name).map_err(|text| Complaint::new(text, choice.at))?;
        Ok(ProviderChoice(choice))
    }

    /// Decodes the shorthand `{attach: cluster.yaml}`, in which the path sets the provider's file option.
    fn by_path(node: &Node) -> Option<Choice> {
        let Tree::Map(entries) = &node.tree else { return None };
        let [(key, Node { tree: Tree::Text(path), at, .. })] = &entries[..] else { return None };
        let option = find(&key.name).ok()?.file.as_ref()?.name;
        let options_at = vec![(option.to_owned(), *at)];
        Some(Choice {
            options: json!({ option: path }),
            at: Some(key.at),
            options_at,
            ..Choice::named(&key.name)
        })
    }

    fn place(&self) -> Option<Place> {
        self.0.options_at.first().map(|o| o.1).or(self.0.at)
    }
}

impl FromStr for ProviderChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let source = Arc::new(Source { name: String::new(), text: text.to_owned() });
        let choice = Node::parse(&source).and_then(|node| ProviderChoice::decode(&node));
        let forget = |choice: Choice| Choice { at: None, options_at: Vec::new(), ..choice };
        choice.map(|c| ProviderChoice(forget(c.0))).map_err(|c| Complaint::new(c.text(), None).to_string())
    }
}

/// Uses the syntax of `--provider`.
impl fmt::Display for ProviderChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0.options {
            Json::Null => f.write_str(&self.0.name),
            options => write!(f, "{}", json!({ &self.0.name: options })),
        }
    }
}

/// Uses the syntax of a campaign file: a name, or a name with options.
impl Serialize for ProviderChoice {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match &self.0.options {
            Json::Null => s.serialize_str(&self.0.name),
            options => json!({ &self.0.name: options }).serialize(s),
        }
    }
}

impl<'de> Deserialize<'de> for ProviderChoice {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let written = match Json::deserialize(d)? {
            Json::String(name) => name,
            other => other.to_string(),
        };
        written.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_choice_is_written_as_it_is_read() {
        let local: ProviderChoice = "local".parse().unwrap();
        assert_eq!(local, ProviderChoice::default());
        assert_eq!(serde_json::to_value(&local).unwrap(), json!("local"));
        let back: ProviderChoice = serde_json::from_value(json!("local")).unwrap();
        assert_eq!(back, local);
        let told = "locl".parse::<ProviderChoice>().unwrap_err();
        assert!(told.contains("did you mean `local`"), "{told}");
    }

    #[test]
    fn options_that_nobody_reads_are_refused() {
        let choice: ProviderChoice = "{local: {nodes: 3}}".parse().unwrap();
        let told = choice.make().unwrap_err().to_string();
        assert!(told.contains("the provider `local` has no options"), "{told}");
        assert_eq!(choice.to_string().parse::<ProviderChoice>().unwrap(), choice);
    }

    #[test]
    fn a_file_may_be_given_by_its_path_alone() {
        let choice: ProviderChoice = "{attach: a b.yaml}".parse().unwrap();
        assert_eq!(choice, "{attach: {cluster: a b.yaml}}".parse().unwrap());
        assert_eq!(choice.to_string().parse::<ProviderChoice>().unwrap(), choice);
        let mut within = choice.clone();
        within.within(std::path::Path::new("folder"));
        assert_eq!(within.options()["cluster"], "folder/a b.yaml");
        let told = choice.make().unwrap_err().to_string();
        assert!(told.contains("the cluster file a b.yaml cannot be read"), "{told}");
        let told = "attach".parse::<ProviderChoice>().unwrap().make().unwrap_err().to_string();
        assert!(told.contains("needs the file of a running cluster"), "{told}");
    }
}
