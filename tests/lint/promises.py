#!/usr/bin/python3
"""CI runs every test that docs/guarantees.md or docs/security.md relies on.

A table beside this file names the tests of each page. The argument is the list of CI's tests that suite.cmake writes."""
import ast
import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE, GUARANTEE_TABLE = "tests/lint/security_tests.tsv", "tests/lint/guarantee_tests.tsv"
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


def guarantee_claims(page: str) -> list[str]:
    """Returns the first cells of all tables, and the headings of the sections that have no table."""
    rows = [row for table in re.findall(r"(?m)(?:^\|.*\n)+", page) for row in table.splitlines()[2:]]
    plain = [section.partition("\n")[0] for section in page.split("\n## ")[1:] if "\n|" not in section]
    return [row.removeprefix("| ").partition(" | ")[0] for row in rows] + plain


def security_claims(page: str) -> list[str]:
    """Returns the first cells of the page's first table, and the headings of the later sections."""
    _, attackers, *sections = page.split("\n## ")
    return re.findall(r"(?m)^\| (.*?) \|", attackers)[1:] + [section.partition("\n")[0] for section in sections]


def findings(root: pathlib.Path, in_ci: set[str]) -> Iterator[str]:
    for page, table, claims_of in (("docs/guarantees.md", GUARANTEE_TABLE, guarantee_claims), ("docs/security.md", TABLE, security_claims)):
        rows = dict(line.split("\t") for line in (root / table).read_text().splitlines() if not line.startswith("#"))
        claims = claims_of((root / page).read_text())
        yield from (f"{table}: no test is listed for {claim!r}" for claim in claims if not any(claim.startswith(row) and rows[row] for row in rows))
        yield from (f"{table}: {page} has no {row!r}" for row in rows if not any(claim.startswith(row) for claim in claims))
        references = sorted(set(" ".join(rows.values()).split()))
        yield from (f"{page}: {reason}" for reference in references if (reason := why_not_in_ci(root, in_ci, reference)))


if __name__ == "__main__":
    sys.exit("\n".join(findings(ROOT, set(pathlib.Path(sys.argv[1]).read_text().split()))) or None)
