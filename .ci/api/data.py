"""Pins the fields and variants of structs and enums, and the targets of type aliases."""

from collections.abc import Iterator
from dataclasses import replace

from crates import Json, tagged
from names import InexpressibleError
from syntax import Syntax, angled


def alias(syntax: Syntax, inner: Json) -> Iterator[str]:
    """Pins the type that an alias stands for."""
    params, where = syntax.generics(inner["generics"])
    yield f"{{ fn f{params}(x: Is<{_this(inner)}>) -> Is<{syntax.type(inner['type'])}>{where} {{ x }} }}"


def defaults(syntax: Syntax, inner: Json) -> Iterator[str]:
    """Pins the defaults of generic parameters."""
    values = [tagged(p["kind"])[1].get("default") for p in inner["generics"]["params"]]
    if not any(values):
        return
    if not all(isinstance(value, dict) for value in values):
        raise InexpressibleError("unsupported unless every parameter is a type with a default")
    yield f"{{ fn f(x: Is<This>) -> Is<This{angled(map(syntax.type, values))}> {{ x }} }}"


def shape(syntax: Syntax, item: Json) -> Iterator[str]:
    """Pins field types and, where users can rely on it, that there is no other field or variant."""
    kind, inner = tagged(item["inner"])
    params, where = syntax.generics(inner["generics"])
    gaps: list[str] = []
    syntax = replace(syntax, self_type=_this(inner), inferred=gaps)
    lines = list(_enum(syntax, item) if kind == "enum" else _struct(syntax, item))
    if lines:
        body = "\n    ".join(lines)
        yield f"{{ fn f{params}(x: &{_this(inner)}){where} {{ {body} }} }}"
    if gaps:
        raise InexpressibleError(", ".join(gaps))


def _this(inner: Json) -> str:
    return "This" + angled(p["name"] for p in inner["generics"]["params"])


def _layout(item: Json) -> tuple[list[int], bool, str]:
    """The public fields of a struct or variant, whether users can construct it, and its pattern."""
    kind, inner = tagged(tagged(item["inner"])[1]["kind"])
    if inner is None:
        fields, hidden, pattern = [], False, ""
    elif kind == "tuple":
        fields, hidden, pattern = [f for f in inner if f is not None], None in inner, "(..)"
    else:
        fields, hidden, pattern = inner["fields"], inner["has_stripped_fields"], " {..}"
    constructible = not hidden and "non_exhaustive" not in item["attrs"]
    return fields, constructible, pattern if constructible else " {..}"


def _fields(syntax: Syntax, path: str, item: Json) -> Iterator[str]:
    ids, constructible, pattern = _layout(item)
    fields = (syntax.crate.items[i] for i in ids)
    text = ", ".join(f"{f['name']}: {syntax.type(f['inner']['struct_field'])}" for f in fields)
    if text or (constructible and pattern):
        yield f"{'literal' if constructible else 'fields'}!(x, {path} {{ {text} }});"


def _struct(syntax: Syntax, item: Json) -> Iterator[str]:
    yield from _fields(syntax, "This", item)
    pattern = _layout(item)[2]
    if pattern == "(..)":
        yield "let This(..) = x;"
    elif not pattern:
        yield "let _: This = This;"


def _enum(syntax: Syntax, item: Json) -> Iterator[str]:
    inner = item["inner"]["enum"]
    variants = [syntax.crate.items[i] for i in inner["variants"]]
    patterns = [f"This::{v['name']}{_layout(v)[2]}" for v in variants]
    exhaustive = "non_exhaustive" not in item["attrs"] and not inner["has_stripped_variants"]
    if exhaustive and not any(_layout(v)[2] for v in variants):
        yield f"unit_variants!(x, {', '.join(_discriminants(variants))});"
        return
    yield f"match x {{ {' | '.join(patterns if exhaustive else [*patterns, '_'])} => {{}} }}"
    for variant in variants:
        yield from _fields(syntax, f"This::{variant['name']}", variant)


def _discriminants(variants: list[Json]) -> Iterator[str]:
    value = -1
    for variant in variants:
        explicit = variant["inner"]["variant"]["discriminant"]
        value = int(explicit["value"]) if explicit else value + 1
        yield f"{variant['name']} = {value}"
