"""Pins a trait for those who call it and for those who implement it."""

from collections.abc import Iterator
from dataclasses import replace

from crates import Json, tagged
from functions import NO_GENERICS, function
from names import InexpressibleError
from syntax import Syntax

# The scope of a caller. The bounds are part of the name because `Sized` has no id to refer to.
CALLER: Json = {**NO_GENERICS, "params": [{"name": "X: This + ?Sized", "kind": {"type": {"bounds": []}}}]}


def trait(syntax: Syntax, inner: Json) -> Iterator[str]:
    """Pins dyn compatibility, supertraits, members, and which members are required."""
    if any(inner["generics"].values()) or inner["is_unsafe"]:
        raise InexpressibleError("generic and unsafe traits are unsupported")
    members = [syntax.crate.items[i] for i in inner["items"]]
    methods = [m for m in members if "function" in m["inner"]]
    types = {m["name"]: m["inner"]["assoc_type"]["bounds"] for m in members if "assoc_type" in m["inner"]}
    if len(methods) + len(types) != len(members):
        raise InexpressibleError("associated constants are unsupported")

    caller = replace(syntax, self_type="X")
    if inner["is_dyn_compatible"]:
        bindings = ", ".join(f"{name} = X::{name}" for name in types)
        yield f"{{ fn f<X: This>(x: &X) -> &dyn This<{bindings}> {{ x }} }}"
    for subject, bounds in [("X", inner["bounds"]), *((f"X::{name}", b) for name, b in types.items())]:
        if bounds:
            yield f"{{ fn f<X: This>(x: {subject}) -> impl {caller.bounds(bounds)} {{ x }} }}"
    for method in methods:
        yield from function(caller, f"<X as This>::{method['name']}", method, CALLER)

    required = [m for m in methods if not m["inner"]["function"]["has_body"]]
    yield _implementation(syntax, inner["bounds"], types, required)
    if required != methods:
        yield _implementation(syntax, inner["bounds"], types, methods)


def _implementation(syntax: Syntax, supertraits: list[Json], types: Json, methods: list[Json]) -> str:
    # The implementor is generic, so it has the released supertraits and bounds, and no others.
    params = "".join(f", X{name}: {syntax.bounds(bounds)}" for name, bounds in types.items())
    args = "".join(f" X{name}," for name in types)
    head = f"impl<X{params}> This for Mine<(X,{args})> where Self: {syntax.bounds(supertraits)}"
    members = [*(f"type {name} = X{name};" for name in types), *(_method(syntax, m) for m in methods)]
    return "\n    ".join([f"{{ struct Mine<X>(X); {head} {{", *members]) + " } }"


def _method(syntax: Syntax, item: Json) -> str:
    inner = tagged(item["inner"])[1]
    params, where = syntax.generics(inner["generics"])
    args = ", ".join(f"{name if name == 'self' else '_'}: {syntax.type(t)}" for name, t in inner["sig"]["inputs"])
    output = f" -> {syntax.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
    keyword = "async " * inner["header"]["is_async"] + "unsafe " * inner["header"]["is_unsafe"]
    return f"{keyword}fn {item['name']}{params}({args}){output}{where} {{ loop {{}} }}"
