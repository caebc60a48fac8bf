"""Chooses the name by which generated code refers to a type or trait."""

from collections import Counter

from crates import Api, Key

# Modules that need a feature of `squall`. Its dev-dependencies always enable `testing`.
FEATURES = {"squall_cluster::ssh": "ssh"}

# Items that are in scope everywhere: Rust's prelude and the imports of pins/support.rs.
IN_SCOPE = {
    "std::boxed": {"Box"},
    "std::clone": {"Clone"},
    "std::cmp": {"Eq", "Ord", "PartialEq", "PartialOrd"},
    "std::convert": {"AsRef", "From", "Into", "TryFrom"},
    "std::default": {"Default"},
    "std::fmt": {"Debug"},
    "std::future": {"Future"},
    "std::iter": {"IntoIterator", "Iterator"},
    "std::marker": {"Copy", "Send", "Sized", "Sync", "Unpin"},
    "std::ops": {"Fn", "FnMut", "FnOnce"},
    "std::option": {"Option"},
    "std::panic": {"RefUnwindSafe", "UnwindSafe"},
    "std::result": {"Result"},
    "std::string": {"String"},
    "std::sync": {"Arc"},
    "std::time": {"Duration"},
    "std::vec": {"Vec"},
}

# rustdoc gives the module that defines a foreign item, which is often private. This maps a prefix of
# that path to the public module, where the rule in `_public_module` does not find it.
PUBLIC_MODULES = {
    "clap_builder": "clap",
    "core::sync::atomic": "std::sync::atomic",
    "serde_core::de": "serde::de",
    "serde_core::ser": "serde",
    "std::os::fd": "std::os::fd",
    "tokio::sync::broadcast": "tokio::sync::broadcast",
}


class InexpressibleError(Exception):
    """A part of the API cannot be written as a pin."""


def _public_module(path: str) -> str:
    for prefix, module in PUBLIC_MODULES.items():
        if path.startswith(f"{prefix}::"):
            return module
    crate, *modules, _ = path.split("::")
    if crate in ("alloc", "core"):
        crate = "std"
    return "::".join([crate, *modules[:1]]) if crate in ("nix", "std", "tokio") else crate


def _last(path: str) -> str:
    return path.rpartition("::")[2]


class Names:
    """The names in one generated file. Unambiguous ones are imported, to keep the file small."""

    def __init__(self, api: Api) -> None:
        self.imports: set[str] = set()
        self._api = api
        self._count = Counter(_last(export.path) for export in api.exports.values())
        self._count.update(name for names in IN_SCOPE.values() for name in names)

    def of(self, key: Key) -> str:
        """The name of an item."""
        defined = key[1]
        if not any(defined.startswith(f"{crate.name}::") for crate in self._api.crates):
            module, name = _public_module(defined), _last(defined)
            return name if name in IN_SCOPE.get(module, ()) else f"{module}::{name}"
        if key not in self._api.exports:
            raise InexpressibleError(f"{defined} has no public path")
        path = self._api.exports[key].path
        if self._count[_last(path)] > 1 or path.startswith(tuple(FEATURES)):
            return path
        self.imports.add(path)
        return _last(path)
