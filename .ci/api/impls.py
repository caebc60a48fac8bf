"""Pins impl blocks: inherent members, trait implementations and auto traits."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from crates import Json, tagged
from functions import constant, function
from names import InexpressibleError
from report import Report
from syntax import Syntax

# Compiler traits that stable Rust cannot name.
UNSTABLE = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# Sets of traits that pins/support.rs abbreviates.
GROUPS = {"AutoTraits": {"RefUnwindSafe", "Send", "Sync", "Unpin", "UnwindSafe"}}


def impls(syntax: Syntax, ids: list[int], generics: Json, report: Report) -> None:
    """Pins impl blocks, with one line for all traits that a type has under the same conditions."""
    traits: defaultdict[tuple[str, str, str], set[str]] = defaultdict(set)
    for block in (syntax.crate.items[i]["inner"]["impl"] for i in ids):
        members = [syntax.crate.items[i] for i in block["items"] if i in syntax.crate.items]
        if block["trait"] is None:
            for member in members:
                report.add(member["name"], _member(syntax, block, member))
        # An instance of a blanket impl follows from impls that are pinned.
        elif not (block["blanket_impl"] or block["is_negative"] or block["trait"]["path"] in UNSTABLE):
            try:
                subject = syntax.type(block["for"])
                scope = replace(syntax, self_type=subject)
                bound = replace(scope, elided="'any").path(block["trait"], _associated_types(scope, members))
                bound = "for<'any> " * ("'any" in bound) + bound
                # rustdoc leaves the type's own bounds out of the impls of auto traits.
                own = {"params": generics["params"]} if block["is_synthetic"] else {}
                params, where = scope.generics(block["generics"] | own)
                if own and "?Sized" in where:
                    params = params.replace(": ?Sized", "")
                traits[subject, params, where].add(bound)
            except InexpressibleError as error:
                report.gaps.append(f"impl {block['trait']['path']}: {error}")
    for (subject, params, where), bounds in sorted(traits.items()):
        for name, group in GROUPS.items():
            if group <= bounds:
                bounds.difference_update(group)
                bounds.add(name)
        report.pins.append(f"{{ fn f{params}(x: {subject}) -> impl {' + '.join(sorted(bounds))}{where} {{ x }} }}")


def _associated_types(syntax: Syntax, members: list[Json]) -> Iterator[str]:
    for member in members:
        if "assoc_type" in member["inner"]:
            yield f"{member['name']} = {syntax.type(member['inner']['assoc_type']['type'])}"


def _member(syntax: Syntax, block: Json, member: Json) -> Iterator[str]:
    # A lifetime that is elided in `impl T<'_>` must not take part in the elision of a signature.
    subject, generics = replace(syntax, elided="'outer").type(block["for"]), block["generics"]
    if "'outer" in subject:
        outer = {"name": "'outer", "kind": {"lifetime": {"outlives": []}}}
        generics = {**generics, "params": [outer, *generics["params"]]}
    syntax = replace(syntax, self_type=subject)
    path = f"{subject if subject == 'This' else f'<{subject}>'}::{member['name']}"
    kind, inner = tagged(member["inner"])
    if kind == "function":
        yield from function(syntax, path, member, generics)
    elif kind == "assoc_const" and not generics["params"]:
        yield from constant(syntax, path, inner["type"])
    else:
        raise InexpressibleError(f"unsupported member: {kind}")
