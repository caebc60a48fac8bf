"""Prints rustdoc's types, bounds and generics as Rust."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from crates import Crate, Json, tagged
from names import InexpressibleError, Names


def angled(parts: Iterable[str]) -> str:
    """`<a, b>`, or nothing if there are no parts."""
    text = ", ".join(parts)
    return f"<{text}>" if text else ""


def declared(generics: Json) -> list[Json]:
    """The generic parameters, without those that stand for an `impl Trait` argument."""
    return [p for p in generics["params"] if not p["kind"].get("type", {}).get("is_synthetic")]


@dataclass(frozen=True)
class Syntax:
    """A printer for the pins of one item, which they call `This`."""

    crate: Crate
    names: Names
    this: int | None = None
    self_type: str = "Self"
    # Printed in place of elided lifetimes.
    elided: str = "'_"
    # If set, types without a public path are printed as `_` and reported here instead of raising.
    inferred: list[str] | None = None

    def type(self, node: Json) -> str:
        """A type."""
        kind, inner = tagged(node)
        match kind:
            case "resolved_path":
                return self._path_or_inferred(inner)
            case "generic" | "primitive":
                return {"Self": self.self_type, "never": "!"}.get(inner, str(inner))
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' * (len(inner) == 1)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = f"{self._lifetime(inner['lifetime'])} ".removeprefix("'_ ")
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self._pointee(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self._pointee(inner['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                lifetime = f" + {self._lifetime(inner['lifetime'])}" if inner["lifetime"] else ""
                return f"dyn {' + '.join(map(self._trait, inner['traits']))}{lifetime}"
            case "function_pointer" if inner["header"]["abi"] == "Rust":
                call = self._call([t for _, t in inner["sig"]["inputs"]], inner["sig"]["output"])
                return f"{self._binder(inner)}{'unsafe ' * inner['header']['is_unsafe']}fn{call}"
            case "qualified_path":
                owner = self.type(inner["self_type"])
                if inner["trait"] and inner["trait"]["path"]:
                    owner = f"<{owner} as {self.path(inner['trait'])}>"
                return f"{owner}::{inner['name']}{self._args(inner['args'])}"
        raise InexpressibleError(f"unsupported type: {kind}")

    def path(self, node: Json, constraints: Iterable[str] = ()) -> str:
        """A named type or trait with its arguments."""
        if node["id"] not in self.crate.keys:
            raise InexpressibleError(f"{node['path']} has no public path")
        name = "This" if node["id"] == self.this else self.names.of(self.crate.keys[node["id"]])
        return name + self._args(node["args"], constraints)

    def bounds(self, nodes: list[Json]) -> str:
        """`A + B + 'a`."""
        return " + ".join(map(self._bound, nodes))

    def generics(self, *scopes: Json) -> tuple[str, str]:
        """The parameter list and the where clause of nested scopes, merged."""
        params = sorted((p for s in scopes for p in declared(s)), key=lambda p: "lifetime" not in p["kind"])
        predicates = ", ".join(self._predicate(p) for s in scopes for p in s["where_predicates"])
        return angled(map(self._param, params)), f" where {predicates}" if predicates else ""

    def _path_or_inferred(self, node: Json) -> str:
        try:
            return self.path(node)
        except InexpressibleError as error:
            if self.inferred is None:
                raise
            self.inferred.append(str(error))
            return "_"

    def _lifetime(self, name: str | None) -> str:
        return self.elided if name is None or name == "'_" else name

    def _pointee(self, node: Json) -> str:
        text = self.type(node)
        return f"({text})" if text.startswith("impl ") or (text.startswith("dyn ") and "+" in text) else text

    def _call(self, inputs: list[Json], output: Json | None) -> str:
        # `fn(..)` and `Fn(..)` have an elision scope of their own.
        inner = replace(self, elided="'_")
        return f"({', '.join(map(inner.type, inputs))})" + (f" -> {inner.type(output)}" if output else "")

    def _args(self, node: Json | None, constraints: Iterable[str] = ()) -> str:
        if node is None:
            return angled(constraints)
        kind, inner = tagged(node)
        if kind == "parenthesized":
            return self._call(inner["inputs"], inner["output"])
        return angled([*map(self._arg, inner["args"]), *map(self._constraint, inner["constraints"]), *constraints])

    def _arg(self, node: Json) -> str:
        kind, inner = tagged(node)
        if kind == "lifetime":
            return self._lifetime(inner)
        return self.type(inner) if kind == "type" else str(inner["expr"])

    def _constraint(self, node: Json) -> str:
        kind, inner = tagged(node["binding"])
        value = f" = {self._arg(inner)}" if kind == "equality" else f": {self.bounds(inner)}"
        return f"{node['name']}{value}"

    def _binder(self, node: Json) -> str:
        params = angled(map(self._param, node["generic_params"]))
        return f"for{params} " if params else ""

    def _trait(self, node: Json) -> str:
        return self._binder(node) + "?" * (node.get("modifier") == "maybe") + self.path(node["trait"])

    def _bound(self, node: Json) -> str:
        kind, inner = tagged(node)
        if kind == "use":
            return f"use<{', '.join(self._lifetime(tagged(arg)[1]) for arg in inner)}>"
        return self._trait(inner) if kind == "trait_bound" else self._lifetime(inner)

    def _param(self, node: Json) -> str:
        kind, inner = tagged(node["kind"])
        if kind == "const":
            return f"const {node['name']}: {self.type(inner['type'])}"
        bounds = " + ".join(inner["outlives"]) if kind == "lifetime" else self.bounds(inner["bounds"])
        return f"{node['name']}: {bounds}".removesuffix(": ")

    def _predicate(self, node: Json) -> str:
        kind, inner = tagged(node)
        if kind == "lifetime_predicate":
            return f"{inner['lifetime']}: {' + '.join(inner['outlives'])}"
        return f"{self._binder(inner)}{self.type(inner['type'])}: {self.bounds(inner['bounds'])}"
