"""Pins the signatures of functions and methods, and the types of constants."""

from collections.abc import Iterator
from dataclasses import replace

from crates import Json
from names import InexpressibleError
from syntax import Syntax, angled, declared

NO_GENERICS: Json = {"params": [], "where_predicates": []}
# A pin has no `self`, so it must name the lifetime that a method's result borrows from.
RECEIVER = "'this"
RECEIVER_GENERICS: Json = {**NO_GENERICS, "params": [{"name": RECEIVER, "kind": {"lifetime": {"outlives": []}}}]}

# rustdoc does not say whether a future or an `impl Trait` is Send. Pins require it, except in these
# functions (source file and name).
NOT_SEND = {
    ("harness/bench/src/museum/guidance.rs", "compare_guidance"),
    ("harness/bench/src/museum/hunt.rs", "hunt"),
    ("harness/bench/src/museum/runner.rs", "run"),
    ("harness/campaign/src/run/runner.rs", "run"),
    ("harness/search/src/hunt/mod.rs", "run"),
    ("harness/search/src/replay.rs", "replay"),
    ("harness/search/src/shrink/mod.rs", "shrink"),
}


def constant(syntax: Syntax, value: str, type_: Json) -> Iterator[str]:
    """Pins the type of an expression."""
    gaps: list[str] = []
    yield f"has_type!(&{value}, {replace(syntax, inferred=gaps).type(type_)});"
    if gaps:
        raise InexpressibleError(", ".join(gaps))


def function(syntax: Syntax, path: str, item: Json, outer: Json = NO_GENERICS) -> Iterator[str]:
    """Pins a function as a function pointer if it fits one, and by a call otherwise."""
    inner = item["inner"]["function"]
    header = inner["header"]
    if header["abi"] != "Rust":
        raise InexpressibleError(f"unsupported ABI: {header['abi']}")
    gaps: list[str] = []
    inputs, output = _signature(replace(syntax, inferred=gaps), inner["sig"])
    opaque = header["is_async"] or "impl " in output
    pointer = not (opaque or inner["generics"]["params"] or outer["params"])
    if pointer:
        prefix = f"for<{RECEIVER}> " * (RECEIVER in output) + "unsafe " * header["is_unsafe"]
        result = "" if output == "()" else f" -> {output}"
        yield f"let _: {prefix}fn({', '.join(inputs)}){result} = {path};"
    if gaps:
        raise InexpressibleError(", ".join(gaps))
    if pointer and not header["is_const"]:
        return

    params, where = syntax.generics(RECEIVER_GENERICS if RECEIVER in output else NO_GENERICS, outer, inner["generics"])
    types = angled(p["name"] for p in declared(inner["generics"]) if "lifetime" not in p["kind"])
    call = f"{path}{'::' * bool(types)}{types}({', '.join(f'a{i}' for i in range(len(inputs)))})"
    if header["is_unsafe"]:
        call = f"unsafe {{ {call} }}"
    args = ", ".join(f"a{i}: {type_}" for i, type_ in enumerate(inputs))
    value = call + ".await" * header["is_async"]
    if output != "!":
        output, value = f"[{output}; 1]", f"exact!({value})"
    keyword = "const " * header["is_const"] + "async " * header["is_async"]
    yield f"{{ {keyword}fn f{params}({args}) -> {output}{where} {{ {value} }} }}"
    if not opaque:
        return

    if (item["span"]["filename"], item["name"]) in NOT_SEND:
        raise InexpressibleError("the auto traits of the result are unknown")
    # The result may hold generic arguments, so it only has to be Send if they are thread-safe.
    for param in declared(outer) + declared(inner["generics"]):
        if "type" in param["kind"]:
            where += f"{',' if where else ' where'} {param['name']}: Send + Sync"
    args = args.replace(": impl ", ": impl Send + ").replace("(impl ", "(impl Send + Sync + ")
    yield f"{{ fn f{params}({args}){where} {{ send({call}); }} }}"


def _signature(syntax: Syntax, sig: Json) -> tuple[list[str], str]:
    inputs = [syntax.type(type_) for _, type_ in sig["inputs"]]
    if sig["output"] is None:
        return inputs, "()"
    if not (inputs and sig["inputs"][0][0] == "self" and "&" in inputs[0]):
        return inputs, syntax.type(sig["output"])
    receiver = sig["inputs"][0][1]
    named = replace(syntax, elided=receiver.get("borrowed_ref", {}).get("lifetime") or RECEIVER)
    output = named.type(sig["output"])
    if RECEIVER in output:
        inputs[0] = named.type(receiver)
    return inputs, output
