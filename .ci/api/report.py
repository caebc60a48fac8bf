"""Collects the pins of one item, and what could not be pinned."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from names import InexpressibleError


@dataclass
class Report:
    """Rust statements, and a description of each part of the API that they do not cover."""

    pins: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)

    def add(self, subject: str, pins: Iterable[str]) -> None:
        """Runs a generator of pins. If it fails, its earlier pins are kept and the rest is a gap."""
        try:
            self.pins.extend(pins)
        except InexpressibleError as error:
            self.gaps.append(f"{subject}: {error}")
