"""GitHub's expressions: what stands in `${{ }}` and after `if`."""

import json
import math
import operator
import re
from collections.abc import Callable
from typing import Any

from .definition import Node, Unsupported, check_keys

TOKEN = re.compile(
    r"\s*('(?:[^']|'')*'|-?\d+(?:\.\d+)?|[A-Za-z_][\w-]*|[=!<>]=|&&|\|\||\S)"
)
EMBEDDED = re.compile(r"\$\{\{((?:'[^']*'|[^'])*?)\}\}")
LITERALS = {"true": True, "false": False, "null": None}
# From the loosest binding to the tightest.
LEVELS = [("||",), ("&&",), ("==", "!="), ("<", "<=", ">", ">=")]
COMPARISONS: dict[str, Callable[[Any, Any], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
STATUS_FUNCTIONS = {"success", "failure", "always", "cancelled"}
# A name that these contexts lack may have a value on GitHub, so it must not count as empty.
CLOSED_CONTEXTS = {"github", "runner", "strategy", "inputs", "steps", "needs"}


def as_text(value: Any) -> str:
    if value is None:
        return ""
    return value if isinstance(value, str) else json.dumps(value)


def as_number(value: Any) -> float:
    try:
        return float(value or 0)
    except (TypeError, ValueError):
        return math.nan


def is_true(value: Any) -> bool:
    return isinstance(value, (list, dict)) or bool(value)


def compare(sign: str, left: Any, right: Any) -> bool:
    if isinstance(left, str) and isinstance(right, str):
        return COMPARISONS[sign](left.lower(), right.lower())
    return COMPARISONS[sign](as_number(left), as_number(right))


def contains(whole: Any, part: Any) -> bool:
    if isinstance(whole, list):
        return any(compare("==", item, part) for item in whole)
    return as_text(part).lower() in as_text(whole).lower()


class Scope:
    """The contexts of an expression, and the result of what came before it: success, failure or skipped."""

    def __init__(self, contexts: Node, status: str = "success") -> None:
        self.contexts = contexts
        self.functions: dict[str, Callable[..., Any]] = {
            "success": lambda: status == "success",
            "failure": lambda: status == "failure",
            "always": lambda: True,
            "cancelled": lambda: False,
            "contains": contains,
            "startsWith": lambda a, b: (
                as_text(a).lower().startswith(as_text(b).lower())
            ),
        }
        self.status = status

    def expand(self, template: Any) -> str:
        if "${{" in EMBEDDED.sub("", as_text(template)):
            raise Unsupported(f"`{template}` lacks the `}}}}` that ends an expression")
        return EMBEDDED.sub(
            lambda found: as_text(Parser(found[1], self).value()), as_text(template)
        )

    def expand_all(self, templates: Node) -> dict[str, str]:
        return {name: self.expand(value) for name, value in templates.items()}

    def holds(self, condition: Any) -> bool:
        """A condition that does not ask for the status also requires `success()`."""
        text = as_text(condition).strip()
        found = EMBEDDED.fullmatch(text)
        parser = Parser(found[1] if found else text, self)
        value = is_true(parser.value())
        return value and (parser.asks_for_status or self.status == "success")


class Parser:
    """Evaluates while it reads. Both sides of `&&` and `||` are evaluated, so that a mistake shows in either."""

    def __init__(self, text: str, scope: Scope) -> None:
        self.text, self.scope = text.strip(), scope
        self.tokens: list[str] = TOKEN.findall(text)
        self.asks_for_status = False

    def value(self) -> Any:
        value = self.binary(0)
        if self.tokens:
            raise self.unexpected()
        return value

    def unexpected(self) -> Unsupported:
        place = f"`{self.tokens[0]}`" if self.tokens else "its end"
        return Unsupported(
            f"the runner cannot read the expression `{self.text}` at {place};"
            " correct it, or add the syntax to .ci/runner"
        )

    def take(self, *wanted: str) -> str | None:
        return self.tokens.pop(0) if self.tokens and self.tokens[0] in wanted else None

    def match(self, pattern: str) -> str | None:
        is_next = self.tokens and re.fullmatch(pattern, self.tokens[0], re.DOTALL)
        return self.tokens.pop(0) if is_next else None

    def expect(self, pattern: str) -> str:
        if token := self.match(pattern):
            return token
        raise self.unexpected()

    def binary(self, level: int) -> Any:
        if level == len(LEVELS):
            return self.operand()
        left = self.binary(level + 1)
        while sign := self.take(*LEVELS[level]):
            right = self.binary(level + 1)
            if sign in COMPARISONS:
                left = compare(sign, left, right)
            elif is_true(left) == (sign == "&&"):
                left = right
        return left

    def operand(self) -> Any:
        if self.take("!"):
            return not is_true(self.operand())
        if self.take("("):
            value = self.binary(0)
            self.expect(r"\)")
            return value
        if text := self.match("'.*'"):
            return text[1:-1].replace("''", "'")
        if number := self.match(r"-?\d.*"):
            return json.loads(number)
        name = self.expect(r"\w.*")
        if name in LITERALS:
            return LITERALS[name]
        return self.call(name) if self.take("(") else self.look_up(name)

    def call(self, name: str) -> Any:
        check_keys([name], self.scope.functions, f"the expression `{self.text}`")
        self.asks_for_status |= name in STATUS_FUNCTIONS
        arguments: list[Any] = []
        while not self.take(")"):
            if arguments:
                self.expect(",")
            arguments.append(self.binary(0))
        try:
            return self.scope.functions[name](*arguments)
        except TypeError:
            raise Unsupported(
                f"`{name}` does not take {len(arguments)} arguments; correct `{self.text}`"
            ) from None

    def look_up(self, context: str) -> Any:
        check_keys([context], self.scope.contexts, f"the expression `{self.text}`")
        value, is_closed = self.scope.contexts[context], context in CLOSED_CONTEXTS
        while self.take("."):
            name = self.expect(r"\w.*")
            if is_closed:
                check_keys([name], value, f"the expression `{self.text}`")
            value = value.get(name) if isinstance(value, dict) else None
            is_closed = False
        return value
