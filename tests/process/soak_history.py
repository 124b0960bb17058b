"""The history of test_soak.py as a file of JSON lines, and the checks of that history.

Writes and linearizable reads go to history.py and to Porcupine (porcupine/main.go). Plain reads have the kind "plain" and a check of their own.
To check a saved history again:

    python3 tests/process/soak_history.py FOLDER/history.jsonl
"""
import hashlib
import json
import math
import pathlib
import subprocess
import sys

import programs
from history import NO_SECRET, OK, UNKNOWN, History, Operation, Undecided, Violation, check_register, check_versions

PORCUPINE = pathlib.Path(__file__).resolve().parent / "porcupine"


class Record(Operation):
    """An operation with two more facts. `member` is the region that answered a plain read, or that confirmed that it has a write.
    `is_repeated` says that a write was sent more than once."""

    def __init__(self, *arguments, member=None, is_repeated=False, **fields):
        super().__init__(*arguments, **fields)
        self.member, self.is_repeated = member, is_repeated


def line_of(operation):
    return json.dumps({**vars(operation), "end": None if operation.outcome == UNKNOWN else operation.end}) + "\n"


def save(path, operations):
    path.write_text("".join(map(line_of, operations)))
    return path


def load(path):
    history = History()
    with open(path, encoding="utf-8") as file:
        for fields in map(json.loads, file):
            history.add(Record(**{**fields, "end": math.inf if fields["end"] is None else fields["end"]}))
    return history


class SavedHistory(History):
    """Appends each operation to a file at once, so that an interrupted run leaves its history."""

    def __init__(self, file):
        super().__init__()
        self.file = file
        self.last_write = 0  # the latest start of an acknowledged write

    def add(self, operation):
        with self.lock:
            self.operations.append(operation)
            self.file.write(line_of(operation))
            self.file.flush()
            if operation.changes and operation.outcome == OK:
                self.last_write = max(self.last_write, operation.start)


def check_linearizable(operations):
    """Checks the writes and linearizable reads of one secret.

    A put with an unknown outcome did not happen if the last list lacks its version. Leaving such puts out keeps the search small."""
    operations = [o for o in operations if o.kind != "plain"]
    check_versions(operations)
    last = max((o for o in operations if o.kind == "list"), key=lambda o: o.start, default=None)
    if last and all(o.end < last.start for o in operations if o.kind not in ("list", "read") and not o.optional):
        seen = {o.version for o in operations if o.kind == "read"}.union(last.versions)
        operations = [o for o in operations if not (o.kind == "put" and o.optional and o.version not in seen)]
    check_register(operations)


def check_plain_reads(operations):
    """Checks the plain reads of one secret. They may lag, and may show a write that is never acknowledged.

    A plain read shows only what a client has written. A member never goes back behind an acknowledged write that it has confirmed or shown.
    A repeated write is exempt, because the member may have shown an earlier sending that a failover then dropped."""
    writes = [o for o in operations if o.changes]
    firm = {o.version: o for o in writes if o.kind != "move" and o.outcome == OK and not o.is_repeated}
    shown = [o for o in operations if o.member and o.version in firm and o.kind != "move"]
    for read in (o for o in operations if o.kind == "plain"):
        causes = [o for o in writes if o.version == read.version and o.start <= read.end]
        if read.version != NO_SECRET and not causes:
            raise Violation(f"{read.secret}: a plain read shows what nobody had written:\n  {read}")
        latest = max((o.end for o in causes), default=-math.inf)
        for earlier in shown:
            if earlier.member == read.member and earlier.end < read.start and latest < firm[earlier.version].start:
                raise Violation(f"{read.secret}: {read.member} goes back from\n  {earlier}\nto\n  {read}")


def our_findings(history):
    """Returns a message for each failed check of a secret."""
    findings = []
    for operations in history.by_secret().values():
        for check in (check_linearizable, check_plain_reads):
            try:
                check(operations)
            except (Violation, Undecided) as error:
                findings.append(str(error))
    return findings


def porcupine_program():
    """Builds the program once for each state of its sources. Raises LookupError if Go or the module cannot be installed."""
    def build(folder):
        folder.mkdir()
        programs.run("env", "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false", go, "build", "-o", folder / "porcupine", ".", cwd=PORCUPINE)
    go = programs.find_go()
    digest = hashlib.sha256(b"".join((PORCUPINE / name).read_bytes() for name in ("main.go", "go.mod", "go.sum")))
    return programs.cached(f"porcupine-{digest.hexdigest()[:16]}", "porcupine", build)


def porcupine_findings(path):
    """Returns a line for each secret that Porcupine rejects or cannot decide, and Porcupine's summary."""
    done = subprocess.run([porcupine_program(), path], capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1, 3), f"Porcupine failed with {done.returncode}: {done.stderr}"
    *findings, summary = done.stdout.splitlines()
    assert bool(findings) == (done.returncode != 0), done.stdout
    return findings, summary


def check_file(path):
    """Runs both checkers, prints their verdicts, and returns their findings."""
    history = load(path)
    ours = our_findings(history)
    summary = f"{len(history.operations)} operations of {len(history.by_secret())} secrets, {len(ours)} findings"
    print(*ours, f"our checker: {summary}", sep="\n", flush=True)
    theirs, summary = porcupine_findings(path)
    print(*theirs, f"Porcupine: {summary}", sep="\n", flush=True)
    return ours + theirs


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(f"usage: {sys.argv[0]} HISTORY.jsonl")
    sys.exit(1 if check_file(sys.argv[1]) else 0)
