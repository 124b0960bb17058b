#!/usr/bin/python3
"""Checks the models in replication/spec: replication.pml for links, and groups.pml, members.pml, identities.pml and doubt.pml for failover groups.

    check.py names            every transition of each model is a function of the code, every constant one of its enums
    check.py WHAT CC          every state of the configuration WHAT, with the C compiler CC for the verifier that SPIN makes
    check.py planted CC       each planted bug of replication.pml is found
    check.py SET_planted CC   each planted bug of a set is found: groups, recovery, distance and witness (all in groups.pml), members, identities or doubt

A claim that fails is told as the shortest way to it.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
LINKS = ROOT / "replication" / "spec" / "replication.pml"
# The name of a configuration of these models begins with the model's name.
GROUP_MODELS = {name: LINKS.with_name(f"{name}.pml") for name in ("groups", "members", "identities", "doubt")}

TRUSTED = dict(MAJORITY=1, TRUSTS_RESTARTS=1)
WITNESS = dict(MAJORITY=1, WITNESS=1)
VOUCHED = dict(MAJORITY=1, READS=1, VOUCHES=1)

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
    "groups_majority_pipeline": dict(MAJORITY=1, FAILOVERS=1, NAMES=2, WRITES=3, DELAYS=1, EARLY_PAGE=1, PIPELINES=1),
    "groups_pulls_ahead": dict(MAJORITY=1, FAILOVERS=1, NAMES=2, WRITES=3, DELAYS=1, PULLS_AHEAD=1),
    "groups_vouches": dict(VOUCHED, FAILOVERS=1, WRITES=2),
    "groups_majority_elections": dict(MAJORITY=1, FAILOVERS=1, ELECTIONS=1, RESTORES=1, WRITES=1),
    "groups_power_cut": dict(TRUSTED, RESTARTS=3, FAILOVERS=1, WRITES=2, REACHABLE=2),
    "groups_rollback": dict(TRUSTED, RESTORES=1, WRITES=1),
    "groups_heir": dict(RESTORES=1, FAILURES=1, WRITES=2),
    "groups_rebuild": dict(REBUILDS=1, FAILURES=1, WRITES=2),
    "groups_identities": dict(IDENTITIES=1, FAILOVERS=1, FAILURES=1, WRITES=2),
    "groups_witness": dict(WITNESS, FAILOVERS=3, WRITES=2),
    "groups_witness_restart": dict(TRUSTED, WITNESS=1, RESTARTS=1, FAILOVERS=1, WRITES=1),
    "groups_witness_lies": dict(WITNESS, LIES=2, FAILOVERS=2, WRITES=3),
    "identities_deltas": dict(CHANGES=2, CANDIDACIES=1),
    "identities_records": dict(RECORDS=1, CHANGES=2, CANDIDACIES=1),
    "doubt_losses": dict(LOSSES=2, RESTARTS=2),
    # In members.pml, a set of regions has a bit for each region.
    "members_promotion": dict(VOTERS=0b0011, JOINING=0b0100, RESTORABLE=0b0111),
    "members_replacement": dict(JOINING=0b1000, REMOVALS=1, REMOVABLE=0b0010, CANDIDATES=0b0100),
}
# CI has no time for these configurations, so they belong to the tier `all`.
BEYOND_CI = {
    "groups_trusted_restarts": dict(TRUSTED, RESTARTS=2, FAILOVERS=1, WRITES=1),
    "groups_rollback_failover": dict(TRUSTED, RESTORES=1, FAILOVERS=1, WRITES=1),
    "groups_rollback_restart": dict(TRUSTED, RESTORES=1, RESTARTS=1, WRITES=1),
    "groups_rollback_late_messages": dict(TRUSTED, RESTORES=1, WRITES=1, DELAYS=1),
    "groups_rollback_late_receipt": dict(TRUSTED, RESTORES=1, FAILOVERS=1, WRITES=1, DELAYS=1, OLD_RESPONSE=1),
    "groups_rollback_heir": dict(TRUSTED, RESTORES=1, FAILURES=1, WRITES=2),
    "groups_vouches_failovers": dict(VOUCHED, FAILOVERS=3, WRITES=2),
    "groups_vouches_restore": dict(VOUCHED, FAILOVERS=1, RESTORES=1, WRITES=2),
    "groups_vouches_rollback": dict(VOUCHED, TRUSTS_RESTARTS=1, FAILOVERS=1, RESTORES=1, WRITES=2),
    "groups_heir_pages": dict(RESTORES=1, FAILURES=2, NAMES=2, WRITES=2),
    "groups_rebuild_late_messages": dict(REBUILDS=1, WRITES=2, DELAYS=1),
    "groups_majority_rebuild": dict(MAJORITY=1, REBUILDS=1, FAILOVERS=1, WRITES=2),
    "groups_identities_failovers": dict(IDENTITIES=1, FAILOVERS=2, FAILURES=1, WRITES=2),
    "groups_witness_pages": dict(WITNESS, FAILOVERS=2, NAMES=2, WRITES=3),
    "groups_witness_rebuild": dict(WITNESS, REBUILDS=1, FAILOVERS=1, WRITES=2),
    "groups_witness_rollback": dict(TRUSTED, WITNESS=1, RESTORES=1, FAILOVERS=1, WRITES=1),
    "identities_takeovers": dict(CHANGES=2, CANDIDACIES=2),
    "identities_three_entries": dict(ENTRIES=3, CHANGES=2, CANDIDACIES=2),
    "identities_restore": dict(MEMBERS=2, CHANGES=2, CANDIDACIES=1, RESTORES=1),
    "identities_late_pages": dict(MEMBERS=2, CHANGES=2, CANDIDACIES=1, DELAYS=1),
    "members_addition": dict(VOTERS=0b0011, ADDITIONS=1, RESTORABLE=0b1111),
    "members_joining_primary": dict(JOINING=0b1000, CANDIDATES=0b1000, WRITES=2),
    "members_removal": dict(REMOVALS=1, RESTORABLE=0b0111),
    "members_two_removals": dict(VOTERS=0b1111, REMOVALS=2),
    "members_promotion_removal": dict(VOTERS=0b0011, JOINING=0b0100, REMOVALS=1, RESTORABLE=0b0111),
    "members_deposed_primary": dict(JOINING=0b1000, REMOVALS=1, REMOVABLE=0b0001, FAILOVERS=2, CANDIDATES=0b0010, LATER_CANDIDATES=0b0100,
                                    WRITERS=0b0010, RESTORABLE=0b1000, EARLY_BACKUP=1),
}
CONFIGURATIONS.update(BEYOND_CI)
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
    "OUTDATED_PAGE_COMPLETES": "groups_majority_pipeline",
    "OLD_PAGE_ENDS_RECOVERY": "groups_majority_late_pages",
}
RECOVERY_PLANTED = {
    "RESTART_RECOVERS": "groups_power_cut",
    "UNCONFIRMED_PAGE_NEVER_COUNTS": "groups_power_cut",
    "RECOVERY_ALWAYS_RESUMED": "groups_power_cut",
    "MARK_IGNORED": "groups_rollback",
    "SEEN_IGNORED": "groups_rollback",
    "CONFIRMED_ALONE": "groups_rollback",
    "UNCONFIRMED_MOMENT_SENT": "groups_rollback",
    "MOMENT_NOT_RELAYED": "groups_rollback",
    "UNCONFIRMED_CANDIDATE_TAKES_OVER": "groups_rollback",
    "UNCONFIRMED_MEMBER_VOTES": "groups_rollback_failover",
    "UNCONFIRMED_MEMBER_ACKNOWLEDGES": "groups_rollback_failover",
    "ONLY_FIRST_ANSWER_READ": "groups_rollback_failover",
    "RESTART_ENDS_RECOVERY": "groups_rollback_restart",
    "EARLIER_LIFE_HEARD": "groups_rollback_late_receipt",
    "RESTART_COUNTS_FAILED_PAGE": "groups_heir",
    "HEIR_GIVEN_UP": "groups_heir",
    "HEIR_DOES_NOT_INHERIT": "groups_heir",
    "HEIR_WITHOUT_MAJORITY": "groups_heir",
    "RETURNING_PRIMARY_WRITES": "groups_rebuild",
    "EMPTY_CANDIDATE_STAYS": "groups_rebuild",
    "JOIN_ONLY_FROM_PRIMARY": "groups_rebuild",
    "RETURNING_MEMBER_VOTES": "groups_majority_rebuild",
}
DISTANCE_PLANTED = {
    "VOUCH_FOR_ANY_REIGN": "groups_vouches",
    "VOUCH_CONFIRMS_UNSTORED_STATE": "groups_vouches",
    "VOUCH_CONFIRMS_INHERITED_STATE": "groups_vouches_failovers",
    "RESTORED_MEMBER_VOUCHES": "groups_vouches_restore",
    "PULLED_GAP_IGNORED": "groups_pulls_ahead",
    "MEMBER_ACKNOWLEDGES": "groups_rollback_failover",
    "MISSING_WRITE_MEANS_ROLLBACK": "groups_power_cut",
}
IDENTITIES_PLANTED = {
    "UNFINISHED_TRANSFER_COUNTS": "groups_identities",
    "PAGES_NOT_STAGED": "identities_deltas",
    "UNKNOWN_DELETION_FORGOTTEN": "identities_deltas",
    "EQUAL_ENTRY_FORGOTTEN": "identities_deltas",
    "BASE_NOT_CHECKED": "identities_deltas",
    "REWIND_KEEPS_MARKS": "identities_deltas",
    "COPY_KEEPS_MARKS": "identities_deltas",
    "COPY_WITHOUT_CHANGES": "identities_deltas",
    "ANY_SENDER_CONTINUES": "identities_deltas",
    "SUSPECT_STATE_MARKED": "identities_takeovers",
    "STAGING_SURVIVES_PROMISE": "identities_takeovers",
    "STAGING_SURVIVES_ITEM": "identities_three_entries",
    "STAGING_SURVIVES_RESTORE": "identities_restore",
    "COPIES_MIXED": "identities_late_pages",
    "COPY_WITHOUT_RECORDS": "identities_records",
    "CHANGES_WITHOUT_RECORDS": "identities_records",
}
MEMBERS_PLANTED = {
    "PAGE_SURVIVES_PROMOTION": "members_promotion",
    "JOINING_MEMBER_NOT_PULLED": "members_promotion",
    "CHANGE_WITHOUT_MAJORITY": "members_replacement",
    "CHANGE_BEFORE_CATCH_UP": "members_replacement",
    "JOINING_PRIMARY_COUNTS": "members_joining_primary",
    "REMOVED_VOTER_NOT_ASKED": "members_removal",
    "REMOVAL_CONFIRMED_AT_ONCE": "members_removal",
    "NO_EXCEPTION": "members_removal",
    "RECOVERY_NOT_RESUMED": "members_deposed_primary",
}
WITNESS_PLANTED = {
    "WITNESS_ONLY_VOTES": "groups_witness",
    "WITNESS_LEADS": "groups_witness",
    "WITNESS_COMPLETE_TRUSTED": "groups_witness_lies",
    "SEALED_EPOCH_IGNORED": "groups_witness_lies",
}
DOUBT_PLANTED = dict.fromkeys(("ANY_PEER_RELEASES", "NEVER_RELEASED", "ANY_PEER_SETTLES", "RETURNED_GROUP_SETTLES", "ANSWER_BEFORE_JOIN",
                               "RESTART_FORGETS"), "doubt_losses")
PLANTED_BY_COMMAND = {
    "distance_planted": DISTANCE_PLANTED,
    "doubt_planted": DOUBT_PLANTED,
    "planted": PLANTED,
    "groups_planted": GROUPS_PLANTED,
    "recovery_planted": RECOVERY_PLANTED,
    "identities_planted": IDENTITIES_PLANTED,
    "members_planted": MEMBERS_PLANTED,
    "witness_planted": WITNESS_PLANTED,
}
MEMORY_MB = 1900
DEPTH = 100000
# These flags make the verifier about twice as fast. They turn off state compression, and replace SPIN's slow bounds checks with the compiler's.
FAST = ["-O1", "-DNOCOMP", "-DNOBOUNDCHECK", "-fsanitize=bounds", "-fsanitize-undefined-trap-on-error"]
# The 28 million states of this configuration need 9 GB, so its verifier stores only a hash of each (hash compaction, Wolper and Leroy, 1993).
FLAGS = {"groups_vouches_rollback": [*FAST, "-UNOCOMP", "-DHC4"]}


def model_of(what):
    return GROUP_MODELS.get(what.split("_")[0], LINKS)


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
        said = search(pathlib.Path(name), model_of(what), compiler, options, *FLAGS.get(what, FAST))
    print(said)
    if errors(said) == 0 and is_complete(said):
        return 0
    if errors(said) != 0:  # an index out of bounds ends the verifier without a report
        tell(model_of(what), options, compiler)
    return 1


def check_planted(planted, compiler):
    missed = 0
    for bug, what in planted.items():
        flags = FAST if what in BEYOND_CI else ["-DCOLLAPSE"]
        with tempfile.TemporaryDirectory() as name:
            said = search(pathlib.Path(name), model_of(what), compiler, {**CONFIGURATIONS[what], f"PLANT_{bug}": 1}, *flags)
        violated = re.search(r"assertion violated .*", said)
        print(f"{bug}: {violated[0][:150] if violated else 'NOT FOUND'}")
        missed += 0 if violated else 1
    return missed


def check_names():
    """`inline name(` and `#define name(` in lower case are functions; KINDS_ and VERDICTS_ have their enums' numbers."""
    model = "".join(path.read_text() for path in (LINKS, *GROUP_MODELS.values()))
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
