"""Named choices. Each follows from the seed and its own name, so changing one leaves the others as they were."""

import random
from collections.abc import Iterable, Mapping


class Impossible(Exception):
    """The limits leave no value for a choice."""


class Dice:
    def __init__(self, seed: str, limits: Mapping[str, str]) -> None:
        self.seed = seed
        self.limits: dict[str, set[str]] = {}
        #: Each choice with its value, and its simplest value.
        self.made: dict[str, tuple[str, str]] = {}
        self.limit(limits)

    def limit(self, limits: Mapping[str, str]) -> None:
        """Allows only these values, separated by spaces. A choice that is never made has to obey only a `yes`."""
        for name, text in limits.items():
            values = set(text.split())
            self.limits[name] = values & self.limits.get(name, values)
            if name in self.made and self.made[name][0] not in values:
                raise Impossible(name)

    def pick(self, name: str, values: str | Iterable[str]) -> str:
        """One of the values, the simplest first. `c*9 go` gives `c` nine times the weight."""
        if name not in self.made:
            words = values.split() if isinstance(values, str) else values
            weights = {
                value: int(weight or 1)
                for value, _, weight in (word.partition("*") for word in words)
            }
            allowed = [
                value for value in weights if value in self.limits.get(name, weights)
            ]
            if not allowed:
                raise Impossible(name)
            [value] = random.Random(f"{self.seed} {name}").choices(
                allowed, [weights[it] for it in allowed]
            )
            self.made[name] = (value, next(iter(weights)))
        return self.made[name][0]

    def one_in(self, name: str, cases: int) -> bool:
        return self.pick(name, f"no*{cases - 1} yes") == "yes"

    def finish(self) -> None:
        for name, values in self.limits.items():
            if values == {"yes"} and name not in self.made:
                raise Impossible(name)

    def __getitem__(self, name: str) -> str:
        """The value of an earlier choice, or `no` if it was not made."""
        return self.made.get(name, ("no",))[0]
