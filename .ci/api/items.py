"""Pins one public item, according to its kind."""

from crates import Export, Json, tagged
from data import alias, defaults, shape
from functions import constant, function
from impls import impls
from names import Names
from report import Report
from syntax import Syntax
from traits import trait


def pin(export: Export, names: Names) -> Report:
    """Returns statements that compile as long as the item, imported as `This`, stays compatible."""
    report = Report()
    others = sorted(set(export.paths) - {export.path})
    if export.item and "module" in export.item["inner"]:
        report.pins += [f"use {path} as _;" for path in others]
        return report
    report.pins += [f"same!({export.path}, {path});" for path in others]
    if export.item:
        _definition(Syntax(export.crate, names, export.item["id"]), export.item, report)
    else:
        report.gaps.append("only the path is pinned: the item belongs to a third-party crate")
    return report


def _definition(syntax: Syntax, item: Json, report: Report) -> None:
    kind, inner = tagged(item["inner"])
    match kind:
        case "function":
            report.add("signature", function(syntax, "This", item))
        case "constant":
            report.add("type", constant(syntax, "const { This }", inner["type"]))
        case "static":
            report.add("type", constant(syntax, "This", inner["type"]))
        case "type_alias":
            report.add("target", alias(syntax, inner))
            report.add("defaults", defaults(syntax, inner))
        case "struct" | "enum":
            report.add("fields", shape(syntax, item))
            report.add("defaults", defaults(syntax, inner))
            impls(syntax, inner["impls"], inner["generics"], report)
        case "trait":
            report.add("members", trait(syntax, inner))
            impls(syntax, inner["implementations"], inner["generics"], report)
        case _:
            report.gaps.append(f"only the path is pinned: unsupported item: {kind}")
