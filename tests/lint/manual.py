#!/usr/bin/python3
"""The pages of the manual (docs/*.md) are for users: they name no tests, no dates and no format levels, and the index lists every one.
The page of guarantees is the exception: each cell of its table names a test that exists. house.py checks the pages' links."""
import pathlib
import re
import sys
from collections.abc import Iterator

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
INDEX = "README.md"
FORMER_INDEX = "operating.md"  # Former releases link to this page, which leads to the index.
PAGE_OF_LEVELS = "upgrade.md"
PAGE_OF_GUARANTEES = "guarantees.md"
PAGE_OF_TESTING = "testing.md"  # Its examples are the reader's tests.
PROCESS_TESTS = DOCS.parent / "tests" / "process"
GENERATED = ("operations.md", "metrics.md")
TEST = re.compile(r"\btest_\w+|\btests/\w+")
LEVEL = re.compile(r"\blevel\s+\d+\b|\bregion\s+level\b", re.I)
DATE = re.compile(r"\b20\d\d-\d\d-\d\d\b|\b(January|February|March|April|May|June|July|August|September|October|November|December)\s+20\d\d\b")
# Examples have times, and policies a version that is a date.
CODE = re.compile(r"(?m)^    .*$|`[^`]*`")
TEST_CASE = re.compile(r"`(test_\w+)(?:\[(\w+)\])?`")


def findings(name: str, text: str) -> Iterator[str]:
    prose = CODE.sub(lambda code: "\n" * code[0].count("\n"), text)
    rules = [(DATE, prose, "has a date")]
    if name != PAGE_OF_GUARANTEES:
        rules.append((TEST, prose if name == PAGE_OF_TESTING else text, "names a test"))
    if name != PAGE_OF_LEVELS:
        rules.append((LEVEL, text, f"names a format level, which belongs into {PAGE_OF_LEVELS}"))
    for pattern, where, complaint in rules:
        for found in pattern.finditer(where):
            line = where.count("\n", 0, found.start()) + 1
            yield f"docs/{name}:{line}: {complaint}: {found[0]}"


def unproven_guarantees(text: str) -> Iterator[str]:
    """A test must be in a file that the page names. That file must have the test's parameter as a string."""
    paths = [PROCESS_TESTS / name for name in re.findall(r"`tests/process/(\w+\.py)`", text)]
    yield from (f"docs/{PAGE_OF_GUARANTEES}: {path.name} does not exist" for path in paths if not path.exists())
    sources = [path.read_text() for path in paths if path.exists()]
    for case in TEST_CASE.finditer(text):
        if not any(f"\ndef {case[1]}(" in source and (not case[2] or f'"{case[2]}"' in source) for source in sources):
            yield f"docs/{PAGE_OF_GUARANTEES}: there is no test {case[0]}"
    for row in [row for table in re.findall(r"(?m)(?:^\|.*\n)+", text) for row in table.splitlines()[2:]]:
        failure, *cells = row.strip("| ").split(" | ")
        if not all(TEST_CASE.search(cell) for cell in cells):
            yield f"docs/{PAGE_OF_GUARANTEES}: a cell of the row {failure!r} names no test"


def main() -> int:
    pages = {path.name: path.read_text() for path in sorted(DOCS.glob("*.md"))}
    found = [line for name, text in pages.items() if name not in GENERATED for line in findings(name, text)]
    found += [f"docs/{INDEX} does not list {name}" for name in pages if name not in (INDEX, FORMER_INDEX) and f"]({name})" not in pages[INDEX]]
    found += unproven_guarantees(pages[PAGE_OF_GUARANTEES])
    for line in found:
        print(line, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
