"""Makes a pair with a wrong colour as plain as it can be."""

from collections.abc import Callable

from .dice import Impossible
from .pair import Pair, exact_pair

#: These say what is tested, so they stay.
KEPT = ("twist", "trial", "seed")


def shrink(pair: Pair, is_wrong: Callable[[Pair], bool]) -> Pair:
    """Tries the simplest value for all choices at once, then for halves of them, down to single ones."""

    def attempt(names: list[str]) -> None:
        nonlocal pair
        made = pair.dice.made
        names = [
            name for name in names if name in made and made[name][0] != made[name][1]
        ]
        if not names:
            return
        limits = {
            name: simplest if name in names else value
            for name, (value, simplest) in made.items()
        }
        try:
            smaller = exact_pair(pair.dice.seed, limits)
        except Impossible:
            smaller = None
        if smaller and is_wrong(smaller):
            pair = smaller
        elif len(names) > 1:
            attempt(names[len(names) // 2 :])
            attempt(names[: len(names) // 2])

    attempt([name for name in pair.dice.made if name not in KEPT])
    return pair
