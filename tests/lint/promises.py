#!/usr/bin/python3
"""CI runs every test that docs/guarantees.md or docs/security.md relies on.

The first page names its tests, and security_tests.tsv names those of the second. The argument is the list of CI's tests that suite.cmake writes."""
import ast
import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = "tests/lint/security_tests.tsv"
OUTSIDE_CI = "tier_all"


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


def guarantee_tests(page: str) -> list[str]:
    """Returns the files that the page names. manual.py checks that they have every case that it names."""
    return [f"process/{name}" for name in re.findall(r"`tests/process/test_(\w+)\.py`", page)]


def security_claims(page: str) -> list[str]:
    """Returns the first cells of the page's first table, and the headings of the later sections."""
    _, attackers, *sections = page.split("\n## ")
    return re.findall(r"(?m)^\| (.*?) \|", attackers)[1:] + [section.partition("\n")[0] for section in sections]


def findings(root: pathlib.Path, in_ci: set[str]) -> Iterator[str]:
    rows = dict(line.split("\t") for line in (root / TABLE).read_text().splitlines() if not line.startswith("#"))
    claims = security_claims((root / "docs/security.md").read_text())
    yield from (f"{TABLE}: no test is listed for {claim!r}" for claim in claims if not any(claim.startswith(row) and rows[row] for row in rows))
    yield from (f"{TABLE}: docs/security.md has no {row!r}" for row in rows if not any(claim.startswith(row) for claim in claims))
    relied_on = {"docs/guarantees.md": guarantee_tests((root / "docs/guarantees.md").read_text()),
                 "docs/security.md": " ".join(rows.values()).split()}
    for page, references in relied_on.items():
        if not references:
            yield f"{page} names no test"
        yield from (f"{page}: {reason}" for reference in sorted(set(references)) if (reason := why_not_in_ci(root, in_ci, reference)))


if __name__ == "__main__":
    sys.exit("\n".join(findings(ROOT, set(pathlib.Path(sys.argv[1]).read_text().split()))) or None)
