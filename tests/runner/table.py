"""Reads and writes tests/passed.tsv, the committed record of what has passed on which commit."""
import dataclasses
import os
import pathlib

import history
from build import BuildError

PATH = pathlib.Path("tests/passed.tsv")
HEADER = """\
# tests/run writes this table, and you commit it. tests/README.md, "The table", explains the rows.
# name\tcommit\tnumbers
"""
SUBMISSION = "submission"


@dataclasses.dataclass
class Row:
    commit: str = ""
    numbers: dict[str, int] = dataclasses.field(default_factory=dict)


def read_rows() -> dict[str, Row]:
    rows = {}
    for number, line in enumerate(PATH.read_text().splitlines() if PATH.exists() else [], 1):
        if not line.strip() or line.startswith("#"):
            continue
        try:
            name, commit, *pairs = line.split()
            rows[name] = Row(commit.strip("-"), {key: int(value) for key, value in (pair.split("=") for pair in pairs)})
        except ValueError:
            raise BuildError(f"{PATH}:{number}: a row has a name, a commit or -, and numbers such as seconds=60. Correct or delete it") from None
    return rows


def read(name: str) -> Row:
    """A commit that HEAD does not contain says nothing about this checkout, so the row is returned without it."""
    row = read_rows().get(name, Row())
    return row if row.commit and history.contains("HEAD", row.commit) else Row("", row.numbers)


def write(name: str, row: Row) -> None:
    """Replaces the file in one step, so that a run that is killed leaves the rows of its finished parts."""
    rows = read_rows() | {name: row}
    lines = ["\t".join([key, each.commit or "-", " ".join(f"{what}={value}" for what, value in each.numbers.items())]).rstrip()
             for key, each in sorted(rows.items())]
    temporary = PATH.with_suffix(".new")
    temporary.write_text(HEADER + "".join(f"{line}\n" for line in lines))
    os.replace(temporary, PATH)


def submission() -> int:
    """Returns the number of the latest submission."""
    return read_rows().get(SUBMISSION, Row()).numbers.get("number", 0)


def previous_submission() -> str:
    """Returns the commit that has recorded the submission before the latest one. Without such a commit, only uncommitted files count as changed.

    The table cannot name that commit, because it is a part of the commit."""
    commits = history.git("log", "--format=%H", f"-G^{SUBMISSION}.*number={max(submission() - 1, 0)}$", "--", str(PATH))
    return commits.split()[-1] if commits else "HEAD"
