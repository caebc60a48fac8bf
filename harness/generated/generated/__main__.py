"""Runs generated pairs of systems through squall. The sound twin must be green, and the broken one never."""

import argparse
import json
import shutil
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

from .build import Programs
from .coverage import undrawn
from .dice import Impossible
from .pair import Pair, draw_pair
from .project import Map
from .shrink import shrink
from .trial import Trial

REPOSITORY = Path(__file__).resolve().parents[3]
#: The greatest share of sound twins that may be unknown, and of broken ones whose bug may never strike.
UNKNOWN_SHARE, DORMANT_SHARE = 0.02, 0.05


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/generated", description=__doc__)
    parser.add_argument(
        "squall", type=lambda text: Path(text).resolve(), help="the binary"
    )
    parser.add_argument("--seeds", default="1-20", help="such as 7 or 1-1000,2001-3000")
    parser.add_argument(
        "--set",
        action="append",
        default=[],
        metavar="CHOICE=VALUE[,VALUE]",
        help="limits a choice",
    )
    parser.add_argument(
        "--out",
        type=Path,
        default=REPOSITORY / "target/generated",
        help="the folder for results",
    )
    parser.add_argument(
        "--cache", type=Path, default=REPOSITORY / "target/generated-programs"
    )
    parser.add_argument("--jobs", type=int, default=2, help="pairs at the same time")
    parser.add_argument(
        "--resume",
        action="store_true",
        help="skip the seeds that have a result in --out",
    )
    parser.add_argument(
        "--no-shrink", action="store_true", help="keep a wrong pair as it was drawn"
    )
    parser.add_argument(
        "--keep", action="store_true", help="keep the folders of right pairs too"
    )
    parser.add_argument(
        "--coverage", action="store_true", help="only list what is never drawn"
    )
    parser.add_argument(
        "--possible",
        nargs="+",
        metavar="CHOICES",
        help="only list those of these sets of choices that no system has",
    )
    return parser.parse_args()


def seeds_of(text: str) -> list[int]:
    ranges = (part.split("-") for part in text.split(","))
    return [seed for ends in ranges for seed in range(int(ends[0]), int(ends[-1]) + 1)]


def unusual(pair: Pair) -> dict[str, str]:
    """The choices that tell this pair from the plainest."""
    made = pair.dice.made
    return {
        name: value
        for name, (value, simplest) in made.items()
        if value != simplest or name in ("twist", "trial", "way")
    }


def limits_of(choices: list[str]) -> dict[str, str]:
    """A later value of a choice replaces an earlier one."""
    pairs = (it.split("=", 1) for it in choices)
    return {name: values.replace(",", " ") for name, values in pairs}


def is_possible(choices: str) -> bool:
    try:
        draw_pair(1, limits_of(choices.split()))
    except Impossible as error:
        print(error)
        return False
    return True


def try_seed(given: argparse.Namespace, programs: Programs, seed: int) -> Map:
    pair = draw_pair(seed, limits_of(given.set))
    folder = given.out.resolve() / str(seed)
    outcome = Trial(given.squall, programs, pair, folder).run()
    if outcome.wrong and not given.no_shrink:
        twin, scratch = outcome.wrong[0], folder.with_suffix(".try")

        def is_wrong(smaller: Pair) -> bool:
            trial = Trial(given.squall, programs, smaller, scratch)
            return (
                bool(trial.run((twin,)).wrong)
                and trial.outcome.codes[-1] in outcome.codes
            )

        pair = shrink(pair, is_wrong)
        shutil.rmtree(scratch, ignore_errors=True)
        Trial(given.squall, programs, pair, folder).run()
    result = {"seed": seed, **asdict(outcome), "choices": unusual(pair)}
    is_doubtful = outcome.sound == "unknown" or outcome.exported is False
    if outcome.wrong or is_doubtful or given.keep:
        (folder / "result.json").write_text(json.dumps(result, indent=2) + "\n")
    else:
        shutil.rmtree(folder)
    with open(given.out / "results.jsonl", "a") as results:
        results.write(json.dumps(result) + "\n")
    choices = " ".join(f"{name}={value}" for name, value in unusual(pair).items())
    print(
        f"{seed}: sound {outcome.sound}, broken {outcome.broken} {outcome.codes} {outcome.cpu_seconds:.1f} s; {choices}",
        flush=True,
    )
    return result


def summarize(results: list[Map], out: Path) -> bool:
    counts = {
        twin: Counter(result[twin] for result in results)
        for twin in ("sound", "broken")
    }
    print(
        f"{len(results)} pairs in {sum(it['cpu_seconds'] for it in results):.0f} processor seconds"
    )
    for twin, count in counts.items():
        print(
            f"{twin}: "
            + ", ".join(f"{number} {colour}" for colour, number in count.most_common())
        )
    wrong = [
        (result["seed"], twin)
        for result in results
        for twin in counts
        if result[twin] == "wrong"
    ]
    for seed, twin in wrong:
        print(
            f"the {twin} twin has the wrong colour: see the transcripts in {out}/{seed}"
        )
    exports = Counter(result.get("exported") for result in results)
    if exports[True] or exports[False]:
        print(f"exports: {exports[True]} written, {exports[False]} refused")
    is_decided = counts["sound"]["unknown"] <= UNKNOWN_SHARE * len(results)
    return (
        not wrong
        and is_decided
        and exports[False] <= exports[True]
        and counts["broken"]["dormant"] <= DORMANT_SHARE * len(results)
    )


def main() -> int:
    given = arguments()
    if given.possible:
        return sum(not is_possible(it) for it in given.possible) > 0
    if given.coverage:
        missing = undrawn(given.squall, REPOSITORY / "docs/schema")
        print(
            "\n".join(f"never drawn: {it}" for it in missing)
            or "every key, fault and workload is drawn"
        )
        return bool(missing)
    given.out.mkdir(parents=True, exist_ok=True)
    log, seeds = given.out / "results.jsonl", seeds_of(given.seeds)
    if not given.resume:
        log.unlink(missing_ok=True)
    lines = log.read_text().splitlines() if log.exists() else []
    results = {result["seed"]: result for result in map(json.loads, lines)}
    programs = Programs(given.cache)
    with ThreadPoolExecutor(given.jobs) as pool:
        left = [seed for seed in seeds if seed not in results]
        results |= zip(
            left, pool.map(lambda seed: try_seed(given, programs, seed), left)
        )
    return not summarize([results[seed] for seed in seeds], given.out)


sys.exit(main())
