#!/usr/bin/python3
"""Every kind of finding and of refusal has a test that follows its cure to the end, and the reference explains every act.

A call of cure() fails unless the finding appears, and ends after its steps (tests/process/cure_tests.py). The same holds for overcome() and
refusals. So this lint only looks for the calls."""
import ast
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def names_in(table: str) -> set[str]:
    return set(re.findall(r'(?m)^X\(\w+, "(\w+)"', (ROOT / table).read_text()))


def followed_kinds(function: str) -> set[str]:
    kinds = set()
    for path in (ROOT / "tests" / "process").glob("test_cures_*.py"):
        for call in ast.walk(ast.parse(path.read_text())):
            if isinstance(call, ast.Call) and isinstance(call.func, ast.Name) and call.func.id == function:
                named = ast.literal_eval(call.args[1])
                kinds.update([named] if isinstance(named, str) else named)
    return kinds


def main() -> int:
    explained = set(re.findall(r"`(\w+)`", (ROOT / "docs" / "reference" / "cures.md").read_text()))
    faults = [f"docs/reference/cures.md does not explain {name}"
              for name in sorted((names_in("api/protocol/cure_acts.def") | names_in("base/advice.def")) - explained)]
    for table, function in (("api/status/overview_problems.def", "cure"), ("base/advice.def", "overcome")):
        kinds, followed = names_in(table), followed_kinds(function)
        faults += [f"no test in tests/process/test_cures_*.py follows the cure of {kind}" for kind in sorted(kinds - followed)]
        faults += [f"a test follows the cure of {kind}, which {table} lacks" for kind in sorted(followed - kinds)]
    for fault in faults:
        print(fault, file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
