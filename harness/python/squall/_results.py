"""What `run` and `check` return."""

from __future__ import annotations

from typing import Any, NamedTuple


class Violation(NamedTuple):
    #: The name of the property, or the type of the anomaly.
    name: str
    explanation: str


class Result:
    """A verdict. It is true if it passed, so a test can say `assert result`."""

    def __init__(
        self, passed: bool, data: dict[str, Any], verdicts: list[Any], text: str
    ) -> None:
        #: Valid, or as the campaign expects. An unknown verdict does not pass.
        self.passed = passed
        #: The JSON document of the command.
        self.data = data
        self.violations = [
            Violation(anomaly["type"], anomaly["explanation"])
            for verdict in verdicts
            for anomaly in verdict.get("anomalies", [])
        ]
        self._text = text

    def __bool__(self) -> bool:
        return self.passed

    def __repr__(self) -> str:
        lines = [violation.explanation for violation in self.violations[:5]]
        state = "passed" if self.passed else "did not pass"
        return f"<squall {state}: {' '.join(lines) or self._text}>"
