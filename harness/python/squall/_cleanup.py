"""Tells from the source whether an exception was being handled, or only passed through a cleanup."""

from __future__ import annotations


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
