#!/usr/bin/python3
"""CI runs every test that docs/guarantees.md or docs/security.md relies on, and no test falls between the parts of tests/parts.toml.

The gate has a test of each guarantee, and the tests of access decisions, golden data and the README. CI runs every other test of the tier full
in one of three turns. A table beside this file names the tests of each page. The argument is the list of tests that suite.cmake writes."""
import ast
import dataclasses
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "runner"))

import history  # noqa: E402
import parts  # noqa: E402

TABLE, GUARANTEE_TABLE = "tests/lint/security_tests.tsv", "tests/lint/guarantee_tests.tsv"
OUTSIDE_CI = "tier_all"
ACCESS_ROW = "has a valid key"  # this row of TABLE names the tests of the access decisions
ALWAYS_IN_GATE = ("process/golden", "process/readme")


def why_not_in_ci(root: pathlib.Path, in_ci: set[str], reference: str) -> str | None:
    """`reference` is a name of ctest, which stands for all cases of a pytest file, or NAME::CASE."""
    test, _, case = reference.partition("::")
    if test not in in_ci:
        return f"CI runs no test {test}"
    folder, _, name = test.partition("/")
    path = root / "tests" / folder / f"test_{name}.py"
    source = path.read_text() if path.exists() else ""
    if not case:
        return f"{test} has cases outside CI. Name the cases that the page relies on" if f"mark.{OUTSIDE_CI}" in source else None
    statements = ast.parse(source).body
    function = next((each for each in statements if isinstance(each, ast.FunctionDef) and each.name == case), None)
    if function is None:
        return f"there is no test {reference}"
    marks = [*function.decorator_list, *(each for each in statements if ast.unparse(each).startswith("pytestmark"))]
    return f"{reference} is marked {OUTSIDE_CI}" if any(OUTSIDE_CI in ast.unparse(mark) for mark in marks) else None


def guarantee_claims(page: str) -> list[str]:
    """Returns the first cells of all tables, and the headings of the sections that have no table."""
    rows = [row for table in re.findall(r"(?m)(?:^\|.*\n)+", page) for row in table.splitlines()[2:]]
    plain = [section.partition("\n")[0] for section in page.split("\n## ")[1:] if "\n|" not in section]
    return [row.removeprefix("| ").partition(" | ")[0] for row in rows] + plain


def security_claims(page: str) -> list[str]:
    """Returns the first cells of the page's first table, and the headings of the later sections."""
    _, attackers, *sections = page.split("\n## ")
    return re.findall(r"(?m)^\| (.*?) \|", attackers)[1:] + [section.partition("\n")[0] for section in sections]


def read_rows(path: pathlib.Path) -> dict[str, str]:
    return dict(line.split("\t") for line in path.read_text().splitlines() if not line.startswith("#"))


def page_findings(root: pathlib.Path, in_ci: set[str]) -> Iterator[str]:
    for page, table, claims_of in (("docs/guarantees.md", GUARANTEE_TABLE, guarantee_claims), ("docs/security.md", TABLE, security_claims)):
        rows = read_rows(root / table)
        claims = claims_of((root / page).read_text())
        yield from (f"{table}: no test is listed for {claim!r}" for claim in claims if not any(claim.startswith(row) and rows[row] for row in rows))
        yield from (f"{table}: {page} has no {row!r}" for row in rows if not any(claim.startswith(row) for claim in claims))
        references = sorted(set(" ".join(rows.values()).split()))
        yield from (f"{page}: {reason}" for reference in references if (reason := why_not_in_ci(root, in_ci, reference)))


def gate_findings(root: pathlib.Path, in_ci: set[str], in_gate: set[str]) -> Iterator[str]:
    """The gate needs one test of each guarantee, and all tests of access decisions."""
    def is_in_gate(reference: str) -> bool:
        """A file counts if the simulator runs it in the gate, or if all its cases run there in some build."""
        file = reference.partition("::")[0]
        return f"{file}.simulated" in in_gate or ({test for test in in_ci if parts.matches(test, file)} or {file}) <= in_gate

    for claim, references in read_rows(root / GUARANTEE_TABLE).items():
        if not any(map(is_in_gate, references.split())):
            yield f"a test of the guarantee {claim!r} must be in the gate"
    for reference in [*read_rows(root / TABLE)[ACCESS_ROW].split(), *ALWAYS_IN_GATE]:
        if not is_in_gate(reference):
            yield f"{reference} must be in the gate"


def part_findings(part: parts.Part, tests: list[tuple[str, ...]], files: list[str]) -> Iterator[str]:
    """`tests` lacks those that only a build with sanitizers defines, so the patterns of such builds are not checked."""
    if part.is_in_ci() and part.name not in parts.GATE and not 1 <= part.turn <= parts.TURNS:
        yield f"{part.name} needs a turn from 1 to {parts.TURNS}, or else CI may never run it"
    for build, pattern in part.patterns():
        if build == "release" and not any(each == build and parts.matches(test, pattern) for each, _, test in tests):
            yield f"{part.name} names {pattern}, which matches no test"
    for prefix in part.owns.split():
        if not dataclasses.replace(part, owns=prefix).owned(files):
            yield f"{part.name} owns {prefix}, which matches no file"


def findings(root: pathlib.Path, tests: list[tuple[str, ...]], files: list[str]) -> Iterator[str]:
    """`tests` has a build, a tier and a name for each run of a test. `files` are the paths in the repository."""
    defined = list(parts.read(root).values())
    owners = {test: parts.part_of(defined, *test) for test in tests}
    in_ci = {name for (_, _, name), part in owners.items() if part and part.is_in_ci()}
    in_gate = {name for (_, _, name), part in owners.items() if part and part.name in parts.GATE}
    unowned = history.product(files).difference(*(part.owned(files) for part in defined if part.name not in parts.GATE))
    found = [f"no part of the tier {tier} has {build}:{name}. Add it to the part of its subject"
             for (build, tier, name), part in owners.items() if not part]
    found += [finding for part in defined for finding in part_findings(part, tests, files)]
    found += [*(f"no part owns {path}" for path in sorted(unowned)), *gate_findings(root, in_ci, in_gate)]
    yield from page_findings(root, in_ci)
    yield from (f"{parts.PATH}: {finding}" for finding in found)


if __name__ == "__main__":
    listed = [tuple(line.split()) for line in pathlib.Path(sys.argv[1]).read_text().splitlines()]
    tracked = subprocess.check_output(["git", "ls-files"], cwd=ROOT, text=True).splitlines()
    sys.exit("\n".join(findings(ROOT, listed, tracked)) or None)
