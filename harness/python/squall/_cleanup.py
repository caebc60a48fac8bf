"""Tells from the source whether an exception was being handled, or only passed through a cleanup."""

from __future__ import annotations

from types import FrameType

TYPE_CHECKING = False
if TYPE_CHECKING:
    import ast

#: What the project's code would have done with an error: nothing, kept it perhaps as a failure, or expected it.
UNCAUGHT, CAUGHT, AWAITED = range(3)
# The beginnings of the names of functions that make a test fail.
_CONVICTING = ("assert", "fail", "always")


def is_cleanup(file: str, raised_at: int, line: int) -> bool:
    """Whether `line` ran while an error from the line `raised_at` was on its way out. False without the source."""
    import ast
    import linecache

    def has(nodes: list[ast.stmt], number: int) -> bool:
        return any(it.lineno <= number <= (it.end_lineno or 0) for it in nodes)

    try:
        nodes = list(ast.walk(ast.parse("".join(linecache.getlines(file)))))
    except SyntaxError:
        return False
    raises: list[ast.stmt] = [it for it in nodes if isinstance(it, ast.Raise)]
    for node in nodes:
        for handler in getattr(node, "handlers", ()):
            if has(getattr(node, "body", []), raised_at) and has(handler.body, line):
                # A rollback catches everything, and raises it again at its end.
                last = handler.body[-1]
                return (
                    isinstance(last, ast.Raise)
                    and (last.exc is None or ast.unparse(last.exc) == handler.name)
                    and "AssertionError" not in ast.unparse(handler.type or last)
                    and not has([it for it in raises if it is not last], line)
                )
    return len(nodes) > 1


def fate(error: BaseException, later: list[BaseException]) -> int:
    """What would have become of an error, had the `later` ones not replaced it. The oldest is first."""
    from traceback import walk_tb

    frame, raised_at = next(walk_tb(error.__traceback__))
    places = {frame: raised_at}
    for each in later:
        outer: dict[FrameType, int] = {}
        for caller, line in walk_tb(each.__traceback__):
            if caller in places:
                places.update(outer)
                break
            outer[caller] = line
    fates = {_fate_in(caller, line, error) for caller, line in places.items()}
    return CAUGHT if CAUGHT in fates else max(fates)


def _may_report(handler: ast.ExceptHandler, error: BaseException) -> bool:
    """Whether a handler may keep the error as a failure of the test, and not as the reason for another way."""
    import ast

    if isinstance(error, AssertionError):
        return not all(isinstance(it, (ast.Pass, ast.Continue)) for it in handler.body)
    if _collects(handler):
        return True
    names = _called(handler)
    return any(isinstance(it, ast.Assert) for it in ast.walk(handler)) or any(
        name.startswith(_CONVICTING) or name == "AssertionError" for name in names
    )


def _collects(handler: ast.ExceptHandler) -> bool:
    """Whether a handler adds to a collection or to a count, which the test may judge later."""
    import ast

    counts = any(isinstance(it, ast.AugAssign) for it in ast.walk(handler))
    return counts or not {"append", "extend", "add"}.isdisjoint(_called(handler))


def _polls(attempt: ast.Try, nodes: list[ast.AST]) -> bool:
    """Whether a loop repeats the attempt, and ends at its first success or only waits after a failure."""
    import ast

    def leaves(it: ast.stmt) -> bool:
        if isinstance(it, (ast.With, ast.AsyncWith)):
            return any(map(leaves, it.body))
        return isinstance(it, (ast.Break, ast.Return))

    for loop in nodes:
        if isinstance(loop, (ast.For, ast.While)) and attempt in loop.body:
            rest = loop.body[loop.body.index(attempt) + 1 :]
            waits = any(
                "sleep" in _called(it) and not _collects(it) for it in attempt.handlers
            )
            return waits or any(map(leaves, [*attempt.body, *attempt.orelse, *rest]))
    return False


def _called(node: ast.AST) -> list[str]:
    """The names of the functions that this code calls."""
    import ast

    calls = (it.func for it in ast.walk(node) if isinstance(it, ast.Call))
    return [getattr(it, "attr", getattr(it, "id", "")) for it in calls]


def _fate_in(frame: FrameType, line: int, error: BaseException) -> int:
    """Looks for a handler around this line that ends the error, or a `with` that names its class, such as `pytest.raises`."""
    import ast
    import linecache
    import os

    file = frame.f_code.co_filename
    # Runners catch everything, to report it.
    if "-packages/" in file or file.startswith(os.path.dirname(os.__file__)):
        return UNCAUGHT
    if frame.f_globals.get("__name__", "").startswith(("squall.", "_squall_cases")):
        return UNCAUGHT

    def value(node: ast.expr) -> object:
        if isinstance(node, ast.Attribute):
            return getattr(value(node.value), node.attr, None)
        names = {**frame.f_builtins, **frame.f_globals, **frame.f_locals}
        return names.get(node.id) if isinstance(node, ast.Name) else None

    def names_it(node: ast.expr) -> bool:
        if isinstance(node, ast.Tuple):
            return any(map(names_it, node.elts))
        found = value(node)
        kinds = found if isinstance(found, tuple) else (found,)
        # A handler of everything is meant for outages, and would hide a failed assertion by accident.
        if isinstance(error, AssertionError) and AssertionError not in kinds:
            return False
        return any(kind is base for kind in kinds for base in type(error).__mro__)

    try:
        nodes = list(ast.walk(ast.parse("".join(linecache.getlines(file)))))
    except SyntaxError:
        return UNCAUGHT
    # The innermost handler gets the error.
    for node in reversed(nodes):
        if not isinstance(node, (ast.Try, ast.With, ast.AsyncWith)):
            continue
        if not node.lineno <= line <= (node.body[-1].end_lineno or 0):
            continue
        if not isinstance(node, ast.Try):
            calls = (it.context_expr for it in node.items)
            if any(names_it(each) for it in calls for each in getattr(it, "args", ())):
                return AWAITED
            continue
        for handler in node.handlers:
            last = handler.body[-1]
            raises_again = isinstance(last, ast.Raise) and (
                last.exc is None or getattr(last.exc, "id", "") == handler.name
            )
            # A handler of everything that raises another error only words the failure, unless it declares an outcome.
            rewords = (
                isinstance(last, ast.Raise)
                and getattr(handler.type, "id", "") in ("Exception", "BaseException")
                and not any(it in ast.dump(last) for it in ("'Fail'", "'Info'"))
            )
            if (
                handler.type
                and names_it(handler.type)
                and not (raises_again or rewords)
            ):
                is_kept = _may_report(handler, error) and not _polls(node, nodes)
                return CAUGHT if is_kept else AWAITED
    return UNCAUGHT
