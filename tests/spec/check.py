#!/usr/bin/python3
"""Checks the models in replication/spec: replication.pml for links, and groups.pml for failover groups.

    check.py names            every transition of both models is a function of the code, every constant one of its enums
    check.py WHAT CC          every state of the configuration WHAT, with the C compiler CC for the verifier that SPIN makes
    check.py planted CC       each planted bug of replication.pml is found
    check.py groups_planted CC  each planted bug of groups.pml is found

A claim that fails is told as the shortest way to it.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
LINKS = ROOT / "replication" / "spec" / "replication.pml"
GROUPS = ROOT / "replication" / "spec" / "groups.pml"

# Each is as large as a few seconds allow, and large in another direction.
CONFIGURATIONS = {
    # A name that is used again, and items that overtake each other.
    "names_again": dict(SECRETS=2, LINKS_EAST=2, CHANGES=0, FLIGHTS=2),
    # Writes under way together.
    "writes": dict(SECRETS=1, LINKS_EAST=1, CHANGES=2, FLIGHTS=2),
    # Two regions that replicate one secret at each other.
    "both": dict(SECRETS=1, LINKS_EAST=2, LINKS_WEST=2, CHANGES=1, FLIGHTS=1),
    # Two regions that each made a secret of the name.
    "taken": dict(SECRETS=2, LINKS_EAST=2, LINKS_WEST=1, CHANGES=0, FLIGHTS=1),
    # The configurations of groups.pml have names that begin with "groups_".
    "groups_switchover": dict(SWITCHOVERS=1, WRITES=2, FAILURES=1, DELAYS=1),
    "groups_failovers": dict(FAILOVERS=2, WRITES=2),
    "groups_pages": dict(FAILOVERS=1, NAMES=2, WRITES=3),
    "groups_restore": dict(SWITCHOVERS=1, RESTORES=1, WRITES=2),
    "groups_majority": dict(MAJORITY=1, FAILOVERS=2, WRITES=2),
    "groups_snapshot": dict(ELECTIONS=1, RESTORES=1, WRITES=2),
    "groups_restart": dict(SWITCHOVERS=1, WRITES=1, RESTARTS=1, FAILURES=1, DELAYS=1),
    "groups_three_commands": dict(SWITCHOVERS=2, FAILOVERS=1, WRITES=2),
    "groups_rewinds": dict(FAILOVERS=2, WRITES=3),
    "groups_failing_items": dict(FAILOVERS=1, NAMES=2, WRITES=3, FAILURES=1),
    "groups_late_messages": dict(FAILOVERS=1, SWITCHOVERS=1, WRITES=1, DELAYS=1),
    "groups_restore_decline": dict(SWITCHOVERS=1, RESTORES=1, WRITES=2, FAILURES=1),
    "groups_restore_failover": dict(FAILOVERS=1, RESTORES=1, WRITES=2),
    "groups_restore_pages": dict(FAILOVERS=1, RESTORES=1, NAMES=2, WRITES=3, REACHABLE=2),
    "groups_elections": dict(SWITCHOVERS=1, ELECTIONS=1, NAMES=2, WRITES=3),
    "groups_snapshot_failover": dict(FAILOVERS=1, ELECTIONS=1, RESTORES=1, WRITES=1),
    "groups_majority_pages": dict(MAJORITY=1, FAILOVERS=2, NAMES=2, WRITES=3),
    "groups_majority_restore": dict(MAJORITY=1, FAILOVERS=1, RESTORES=1, WRITES=2),
    "groups_majority_switchover": dict(MAJORITY=1, FAILOVERS=1, SWITCHOVERS=1, WRITES=1, DELAYS=1),
    "groups_majority_failing": dict(MAJORITY=1, FAILOVERS=2, NAMES=2, WRITES=2, FAILURES=1),
    "groups_majority_reads": dict(MAJORITY=1, FAILOVERS=3, WRITES=2, READS=1),
    "groups_majority_late_pages": dict(MAJORITY=1, FAILOVERS=1, RESTORES=1, WRITES=2, DELAYS=1, EARLY_PAGE=1),
    "groups_majority_elections": dict(MAJORITY=1, FAILOVERS=1, ELECTIONS=1, RESTORES=1, WRITES=1),
}
PLANTED = {
    "NO_GENERATION_CHECK": "writes",
    "WRONG_REVISION": "writes",
    "OVERWRITE": "taken",
    "TOMBSTONE_DROPPED": "writes",
    "NO_GRAVE": "writes",
    "TOMBSTONE_REPLACED": "names_again",
}
GROUPS_PLANTED = {
    "TIMEOUT_LIFTS_FENCE": "groups_switchover",
    "RESTART_LIFTS_FENCE": "groups_restart",
    "DECLINED_OFFER_TAKEN": "groups_switchover",
    "NO_PULL": "groups_failovers",
    "NO_REWIND": "groups_failovers",
    "RESTORED_PRIMARY_WRITES": "groups_restore",
    "OWN_EPOCH_RESUMED": "groups_restore",
    "RESTORED_TARGET_DECLINES": "groups_restore_decline",
    "FORK_FROM_LAST_ROW": "groups_pages",
    "CURSOR_KEPT": "groups_pages",
    "NUMBER_FIRST": "groups_three_commands",
    "ANY_ITEM_ENDS_WAIT": "groups_failing_items",
    "PRIMARY_KEEPS_TERM": "groups_snapshot",
    "CANDIDATE_KEEPS_TERM": "groups_snapshot_failover",
    "CURSOR_SURVIVES_RESTORE": "groups_restore_pages",
    "MINORITY_TAKES_OVER": "groups_majority",
    "SUSPECTS_NOT_PULLED": "groups_majority",
    "RESTORED_MEMBER_VOTES": "groups_majority_restore",
    "OFFER_WITHOUT_MAJORITY": "groups_majority_switchover",
    "EARLY_ACKNOWLEDGEMENT": "groups_majority",
    "MAJORITY_WITHOUT_PULL": "groups_majority",
    "RESTORED_MEMBER_ACKNOWLEDGES": "groups_majority_restore",
    "FAILED_ITEM_ACKNOWLEDGED": "groups_majority_failing",
    "FAILED_PULL_COUNTS": "groups_majority_failing",
    "STAMPS_AS_BALLOTS": "groups_majority_reads",
    "READ_WITHOUT_STAMP": "groups_majority_reads",
    "INHERITED_STATE_CONFIRMED": "groups_majority_reads",
    "OLD_PAGE_ENDS_RECOVERY": "groups_majority_late_pages",
}
PLANTED_BY_COMMAND = {"planted": PLANTED, "groups_planted": GROUPS_PLANTED}
MEMORY_MB = 1900
DEPTH = 100000
# These flags make the verifier about twice as fast. They turn off state compression, and replace SPIN's slow bounds checks with the compiler's.
FAST = ["-O1", "-DNOCOMP", "-DNOBOUNDCHECK", "-fsanitize=bounds", "-fsanitize-undefined-trap-on-error"]


def model_of(what):
    return GROUPS if what.startswith("groups_") else LINKS


def defines(options):
    return [f"-D{name}={value}" for name, value in options.items()]


def run(command, folder, **more):
    return subprocess.run(command, cwd=folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **more).stdout


def search(folder, model, compiler, options, *flags):
    """What the verifier of the model with these options says."""
    made = run(["spin", "-a", *defines(options), str(model)], folder)
    if "Error" in made or not (folder / "pan.c").exists():
        sys.exit(f"spin does not take the model:\n{made}")
    # Hardly optimised: it is one function of many thousand lines, and would take longer to compile than to run.
    built = run([compiler, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MB}", *flags, "-o", "pan", "pan.c"], folder)
    if not (folder / "pan").exists():
        sys.exit(f"the verifier does not compile:\n{built}")
    return run(["./pan", f"-m{DEPTH}"], folder)


def is_complete(said):
    """The search has seen every state there is."""
    return not re.search(r"max search depth too small|out of memory|memory limit|Search not completed|hint: ", said)


def errors(said):
    found = re.search(r"errors: (\d+)", said)
    return int(found[1]) if found else None


def tell(model, options, compiler):
    """The shortest way to what is wrong."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        options = dict(options, TELL=1)
        search(folder, model, compiler, options, "-DBFS")
        trail = run(["spin", "-t", "-k", f"{model.name}.trail", *defines(options), str(model)], folder)
        print("\n".join(line for line in trail.split("\n") if not line.startswith("\t")))


def check_configuration(what, compiler):
    options = CONFIGURATIONS[what]
    with tempfile.TemporaryDirectory() as name:
        said = search(pathlib.Path(name), model_of(what), compiler, options, *FAST)
    print(said)
    if errors(said) == 0 and is_complete(said):
        return 0
    if errors(said) != 0:  # an index out of bounds ends the verifier without a report
        tell(model_of(what), options, compiler)
    return 1


def check_planted(planted, compiler):
    missed = 0
    for bug, what in planted.items():
        with tempfile.TemporaryDirectory() as name:
            said = search(pathlib.Path(name), model_of(what), compiler, {**CONFIGURATIONS[what], f"PLANT_{bug}": 1}, "-DCOLLAPSE")
        violated = re.search(r"assertion violated .*", said)
        print(f"{bug}: {violated[0][:150] if violated else 'NOT FOUND'}")
        missed += 0 if violated else 1
    return missed


def check_names():
    """`inline name(` and `#define name(` in lower case are functions; KINDS_ and VERDICTS_ have their enums' numbers."""
    model = LINKS.read_text() + GROUPS.read_text()
    sources = "\n".join(p.read_text() for folder in ("state/commands", "replication", "storage") for p in sorted((ROOT / folder).rglob("*.c")))
    schema = (ROOT / "storage" / "record.proto").read_text() + (ROOT / "state" / "commands" / "command.proto").read_text()
    findings = []
    names = set(re.findall(r"^(?:inline|#define) ([a-z]\w*)\(", model, re.M))
    for name in sorted(n for n in names if not n.startswith("spec_")):
        if not re.search(rf"^[A-Za-z][\w *]*\b{name}(?:_apply)?\(", sources, re.M):
            findings.append(f"{name} is no function of the code")
    constants = re.findall(r"^#define ((?:OUTBOX|VERDICT)_[A-Z_]+) (\d+)$", model, re.M)
    for name, number in constants:
        if not re.search(rf"^\s*{name} = {number};", schema, re.M):
            findings.append(f"{name} is not {number} in the schema")
    print(f"{len(names)} transitions, {len(constants)} constants", *findings, sep="\n")
    return len(findings) + (0 if names and constants else 1)


if __name__ == "__main__":
    if sys.argv[1:] == ["names"]:
        sys.exit(1 if check_names() else 0)
    if len(sys.argv) != 3 or sys.argv[1] not in {*PLANTED_BY_COMMAND, *CONFIGURATIONS}:
        sys.exit(__doc__)
    if sys.argv[1] in PLANTED_BY_COMMAND:
        sys.exit(1 if check_planted(PLANTED_BY_COMMAND[sys.argv[1]], sys.argv[2]) else 0)
    sys.exit(check_configuration(*sys.argv[1:]))
