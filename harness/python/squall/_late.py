"""Finds what is defined below the call of `main`. That never returns, so such a check would silently be missing."""

import sys


def refuse_late_definitions() -> None:
    """Looks at the module that is calling `main`."""
    frame = sys._getframe()
    while frame.f_back and frame.f_code.co_name != "<module>":
        frame = frame.f_back
    path, called = frame.f_code.co_filename, frame.f_lineno
    try:
        with open(path, "rb") as file:
            source = file.read()
    except OSError:
        return
    if not any(line.lstrip()[:1] == b"@" for line in source.splitlines()[called:]):
        return
    # Importing the parser would slow down the start of every client.
    import ast

    later = (it for it in ast.parse(source).body if it.lineno > called)
    for statement in (inner for it in later for inner in ast.walk(it)):
        for root in getattr(statement, "decorator_list", []):
            while isinstance(root, (ast.Call, ast.Attribute)):
                root = root.func if isinstance(root, ast.Call) else root.value
            value = frame.f_globals.get(getattr(root, "id", ""))
            module = getattr(value, "__module__", getattr(value, "__name__", ""))
            if str(module).split(".")[0] == "squall":
                place = f"{path}:{root.lineno}"
                raise ValueError(f"{place} never runs; move `squall.main()` below it")
