#!/usr/bin/python3
"""The manual and its reference are for users: they name no tests, no dates and no format levels, and an index lists every page. The manual stays
short. house.py checks the pages' links."""
import pathlib
import re
import sys
from collections.abc import Iterator

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
INDEX = "README.md"
PAGE_OF_LEVELS = "upgrade.md"
PAGE_OF_TESTING = "testing.md"  # Its examples are the reader's tests.
PAGE_OF_CHECKS = "checked.md"  # It says how to run Redoubt's own tests.
GENERATED = ("operations.md", "metrics.md")
PRINTED = (*GENERATED, "administration.md", "commands.md", "configuration.md")  # These pages count as reference.
FOR_DEVELOPERS = ("reference/aws.md", "reference/libraft.md", "reference/parts.md")
ALL_WORDS_MAX, WORDS_MAX, FIRST_WORDS_MAX = 80_000, 40_000, 3_500
TEST = re.compile(r"\btest_\w+|\btests/\w+")
LEVEL = re.compile(r"\blevel\s+\d+\b|\bregion\s+level\b", re.I)
DATE = re.compile(r"\b20\d\d-\d\d-\d\d\b|\b(January|February|March|April|May|June|July|August|September|October|November|December)\s+20\d\d\b")
# After production.md, this name leads to the balancer, which listens on port 443 and not on the nodes' port.
PUBLIC_NAME_WITH_PORT = re.compile(r"\bsecrets\.example\.com:(?!443\b)\d+")
# Examples have times, and policies a version that is a date.
CODE = re.compile(r"(?m)^    .*$|`[^`]*`")


def findings(name: str, text: str) -> Iterator[str]:
    prose = CODE.sub(lambda code: "\n" * code[0].count("\n"), text)
    rules = [(DATE, prose, "has a date")]
    if name != PAGE_OF_CHECKS:
        rules.append((TEST, prose if name == PAGE_OF_TESTING else text, "names a test"))
    rules.append((PUBLIC_NAME_WITH_PORT, text, "names a port that the balancer of production.md does not serve"))
    if name != PAGE_OF_LEVELS:
        rules.append((LEVEL, text, f"names a format level, which belongs into {PAGE_OF_LEVELS}"))
    for pattern, where, complaint in rules:
        for found in pattern.finditer(where):
            line = where.count("\n", 0, found.start()) + 1
            yield f"docs/{name}:{line}: {complaint}: {found[0]}"


def too_long(pages: dict[str, str]) -> Iterator[str]:
    """The index begins with a numbered list of the pages that a safe production needs."""
    words = {name: len(text.split()) for name, text in pages.items() if name not in PRINTED}
    words["administration.md"] = len(pages["administration.md"].partition("\n## Operations")[0].split())
    manual = [name for name in words if "/" not in name and name not in PRINTED]
    first = re.findall(r"(?m)^\d\. \[(\S+)\]", pages[INDEX])
    for what, names, limit in (("all written pages", list(words), ALL_WORDS_MAX), ("the manual", manual, WORDS_MAX),
                               ("its first pages", first, FIRST_WORDS_MAX)):
        count = sum(words[name] for name in names)
        if count > limit:
            yield f"There are {count} words in {what}, and the limit is {limit}. Cut what the program's help or another page already says."


def main() -> int:
    pages = {str(path.relative_to(DOCS)): path.read_text() for path in sorted(DOCS.rglob("*.md"))}
    found = [line for name, text in pages.items() if name not in GENERATED + FOR_DEVELOPERS for line in findings(name, text)]
    for path in map(pathlib.PurePath, pages):
        index = str(path.with_name(INDEX))
        if path.name != INDEX and f"]({path.name})" not in pages[index]:
            found.append(f"docs/{index} does not list {path.name}")
    found += too_long(pages)
    for line in found:
        print(line, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
