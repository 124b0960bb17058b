"""Collects what a release needs: every part, and fresh worlds. CONTRIBUTING.md, "Make a release", has the rule."""
import subprocess
import time

import history
import owed
import table
from build import BuildError
from part_runner import PartRunner, build, committed_product, is_unchanged
from parts import Part

CANDIDATE, WORLDS = "candidate", "fresh_worlds"  # the rows of the table
N_OF_EACH_KIND = 1500
N_AFTER_A_FIX = 500
BATCH = 20  # the result is saved after this many worlds
BATCH_SECONDS = 120  # this estimate holds until a batch has been timed
# Every second million of seeds has a witness (tests/worlds/plan.py). Lower seeds were used before the table counted them.
FIRST_SEEDS = {"plain": 2_000_000, "witness": 3_000_000}


def name_candidate() -> None:
    """Makes HEAD the candidate. The worlds are counted anew, unless they have all run on the same product."""
    commit, former = committed_product(), table.read(CANDIDATE).commit
    if not commit:
        raise BuildError("the product has uncommitted changes. Commit them, and name the candidate again")
    if not is_unchanged(former):
        table.write(WORLDS, table.Row("", {"next": table.read(WORLDS).numbers.get("next", 0)}))
    table.write(CANDIDATE, table.Row(commit))


def debt_of(part: Part, candidate: str) -> owed.Debt | None:
    commit = table.read(part.name).commit
    if not commit:
        return owed.Debt(part, "it has failed, or has not run yet")
    if not history.contains(commit, candidate) and history.product(history.changed(commit, candidate)):
        return owed.Debt(part, f"it has passed only before the candidate, on {commit}")
    fixed = sorted(part.owned(history.product(history.changed(commit))))
    return owed.Debt(part, f"{fixed[0]} has changed since {commit}") if fixed else None


def debts(runner: PartRunner) -> list[owed.Debt]:
    candidate = table.read(CANDIDATE).commit or "HEAD"
    return [debt for part in runner.parts.values() if (debt := debt_of(part, candidate))]


def read_worlds() -> dict[str, int]:
    """`plain` and `witness` count the worlds since the candidate, and `current` those since the latest change of the product."""
    row = table.read(WORLDS)
    counts = dict.fromkeys([*FIRST_SEEDS, "current", "next"], 0) | row.numbers
    if not is_unchanged(row.commit):
        counts["current"] = 0
    return counts


def n_owed_worlds() -> int:
    counts = read_worlds()
    return max(sum(max(N_OF_EACH_KIND - counts[kind], 0) for kind in FIRST_SEEDS), N_AFTER_A_FIX - counts["current"])


def run_worlds(runner: PartRunner, until: float) -> None:
    """A batch with a failure is not counted and keeps its seeds, so no further world counts until the failed one passes."""
    seconds: float = BATCH_SECONDS
    while n_owed_worlds() and runner.elapsed() + seconds <= until:
        commit, counts = committed_product(), read_worlds()
        build("release").select("fresh worlds", ["-R", "^sim/worlds$"]).prepare()
        kind = min(FIRST_SEEDS, key=lambda each: counts[each])
        first, began = FIRST_SEEDS[kind] + counts["next"], time.monotonic()
        print(f"== fresh worlds {first} to {first + BATCH - 1}, with {n_owed_worlds()} still owed", flush=True)
        if subprocess.run(["tests/worlds/run", "--from", str(first), "--to", str(first + BATCH - 1)], stdin=subprocess.DEVNULL).returncode != 0:
            runner.summary.add_error("fresh worlds", f"one of the seeds {first} to {first + BATCH - 1} has failed")
            return
        if not is_unchanged(commit):
            raise BuildError("the product has changed while the worlds ran, so the last batch was not counted")
        table.write(WORLDS, table.Row(commit, counts | {name: counts[name] + BATCH for name in (kind, "current", "next")}))
        seconds = time.monotonic() - began


def pay(runner: PartRunner, until: float) -> None:
    if not table.read(CANDIDATE).commit:
        raise BuildError("no commit of this branch is a candidate. `tests/run candidate` makes HEAD the candidate")
    if not committed_product():
        raise BuildError("the product has uncommitted changes, so no result would count. Commit them first")
    for debt in debts(runner):
        runner.run(debt.part, until)
    run_worlds(runner, until)


def report(runner: PartRunner) -> list[str]:
    candidate, counts = table.read(CANDIDATE).commit, read_worlds()
    if not candidate:
        return ["No commit of this branch is a candidate. `tests/run candidate` makes HEAD the candidate.",
                *owed.describe(runner, f"A release of HEAD would need {2 * N_OF_EACH_KIND} fresh worlds, and these parts:", debts(runner))]
    lines = owed.describe(runner, "These parts are owed. `tests/run release` runs them:", debts(runner))
    if n_owed_worlds():
        lines.append(f"{n_owed_worlds()} fresh worlds are owed. `tests/run release` runs them after the parts.")
    return [f"The candidate is {candidate}. {counts['plain']} worlds without a witness and {counts['witness']} with a witness have passed, "
            f"{counts['current']} of them on the current product.", *(lines or ["Nothing is owed for the release."])]
