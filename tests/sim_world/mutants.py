#!/usr/bin/python3
"""Bugs on purpose: proof that the simulation of the world would find them.

Each is a source of the product with a few lines changed, compiled into a program of its own. The unchanged program passes the seeds
that these fail at.

    mutants.py names                 all of them, with their sources: NAME=SOURCE;...
    mutants.py make NAME FILE        writes the changed source
    mutants.py catch NAME PROGRAM    runs the program, which must fail as said here
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
SEEDS = 60  # The fixed list in main.c begins with this many seeds.
# These bugs are rare, and earlier seeds do not find them.
FIRST = {"half_done": 71, "old_list": 107}
# Few seeds find these, and every change of the protocol moves those seeds.
MORE_SEEDS = dict.fromkeys(["group_restart_lifts_fence", "majority_forgotten_write", "majority_forgotten_promise", "majority_no_suspects"], 240)
LOST_WRITE = "without the acknowledged state"

# name: (source, lines as they are, lines as they must not be, what the simulation says of it, its options)
MUTANTS = {
    "lost_generation": (
        "state/commands/tombstones.c",
        """    if (tombstone == NULL || tombstone->generation < generation) {
""",
        """    if (tombstone == NULL) {
""",
        "for no reason"),
    "wrong_snapshot": (
        "state/commands/outcome_batch.c",
        """    uint64_t revision =
        answer->have_revision != 0 ? answer->have_revision : outcome->item->sent_revision;
""",
        """    uint64_t revision = outcome->secret->revision;
""",
        "for acknowledged, and .* never had it|in sync with the service"),
    "no_force": (
        "state/commands/inbound.c",
        """    if (!may_take_name(in, item, local) || is_bound(in, item, local)) {
""",
        """    if (is_bound(in, item, local)) {
""",
        "was overwritten from .* without force"),
    "early_tombstone": (
        "state/commands/links_remove.c",
        """    if (outbox_goes_first(present)) {
""",
        """    if (!outbox_goes_first(present) && link->acked_revision == 0) {
        txn_delete_outbox(txn, link->region, account, secret->name, secret->suffix);
        return;
    }
    if (outbox_goes_first(present)) {
""",
        "has forgotten its replica of|came back to"),
    "hasty_status": (
        "state/commands/links.c",
        """    link->acked_revision = 0;
""",
        """    link->acked_revision = secret->revision;
""",
        "for acknowledged, and .* never had it"),
    "blind_trust": (
        "storage/lives.c",
        """                               : contact->compare == 0 && contact->question == 0 &&
                                     contact->confirmed == lives_present(lives);
""",
        """                               : true;
""",
        "since one went back", "--past"),
    # Of a peer region that is AWS's service.
    "blind_writer": (
        "transfer/region/replica_writer.c",
        """    return strcmp(found, writing->mark.fingerprint) != 0 && strcmp(found, writing->wanted) != 0;
""",
        """    return false;
""",
        "overwrites .* in the service without force"),
    "half_done": (
        "transfer/region/replica_writer.c",
        """           (is_later || (is_same && mark->fingerprint[0] != '\\0' && !is_changed(writing)));
""",
        """           (is_later || (is_same && !is_changed(writing)));
""",
        "not at rest"),
    "unmarked_change": (
        "transfer/region/replica_writer.c",
        """    if (code == OK && !has_own_mark(writing)) {
""",
        """    if (code == OK && !writing_is_ours(writing)) {
""",
        "its mark says that nothing is under way"),
    "old_list": (
        "transfer/region/cloud_check.c",
        """        doubt(context, followups, account, &pair, &verdict);
""",
        """        code = tell(context, account, &pair, listed, &verdict, err);
""",
        "changed .* in the service, and nobody has|has forgotten its replica"),
    "lagging_description": (
        "transfer/region/replica_steps.c",
        """    if (is_behind(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
""",
        """    if (is_behind(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
""",
        "changed .* in the service, and nobody has"),
    "group_no_fence": (
        "storage/groups/group_role.c",
        "(group->handover == NULL || !group->handover->is_fenced)",
        "true",
        "without its latest write|latest write of .* is lost|a switchover has caused a conflict", "--groups"),
    "group_no_rewind": (
        "state/commands/groups/group_epochs.c",
        "FIELD_SET(group, rewind_to, common);",
        "(void)common;",
        "has destroyed|differs from the primary|has not caught up", "--groups"),
    "group_no_conflict": (
        "state/commands/groups/group_items.c",
        "if (is_conflict(arrival, secret)) {",
        "if (is_conflict(arrival, secret) && false) {",
        "has destroyed", "--groups"),
    "group_no_round": (
        "state/commands/groups/group_epochs.c",
        """        seek_next_round(work);
        group_reset_cursors(work);
""",
        """        group_reset_cursors(work);
""",
        "is a second writer", "--groups"),
    "group_restart_lifts_fence": (
        "state/commands/groups/group_epochs.c",
        "if (group->handover != NULL && !group->handover->is_fenced) {",
        "if (group->handover != NULL) {",
        "without its latest write|latest write of .* is lost|a switchover has caused a conflict", "--groups"),
    "majority_early_ack": (
        "storage/groups/group_quorum.c",
        "if (receipt->through < ticket->stamp) {",
        "if (receipt->through + 1 < ticket->stamp) {",
        "although no majority has", "--majority"),
    "majority_counts_failed": (
        "storage/groups/group_quorum.c",
        "if (ticket->n_names == 0 || ticket->lowest > receipt->doubted) {",
        "if (true) {",
        "although no majority has stored it", "--majority"),
    "majority_stale_read": (
        "state/commands/groups/group_majority.c",
        "FIELD_SET(ticket, stamp, state_group_head(txn, group->id) + 1);",
        "FIELD_SET(ticket, stamp, state_group_head(txn, group->id));",
        "although no majority has answered it", "--majority"),
    "majority_no_pull": (
        "state/commands/groups/group_epochs.c",
        "votes += peer->is_pulled && group_peer_counts(group, peer) ? 1 : 0;",
        "votes += group_peer_agrees(group, peer) && group_peer_counts(group, peer) ? 1 : 0;",
        LOST_WRITE, "--majority"),
    "majority_forgotten_write": (
        "storage/groups/group_quorum.c",
        "peer->has_is_recovering && !peer->is_recovering;",
        "peer->has_is_recovering;",
        LOST_WRITE, "--majority"),
    "majority_forgotten_promise": (
        "storage/groups/group_quorum.c",
        "group_peer_is_voter(group, peer) && peer->knows_promises;",
        "group_peer_is_voter(group, peer);",
        LOST_WRITE, "--majority"),
    "majority_no_suspects": (
        "replication/groups/group_page.c",
        "if (pending->ballot != NULL) {",
        "if (pending->ballot != NULL && false) {",
        LOST_WRITE, "--majority"),
    "majority_no_pre_vote": (
        "replication/groups/group_health.c",
        "return votes >= group_majority(scene->group->config);",
        "return votes >= 1;",
        "has caused a failover", "--majority"),
    "lagging_value": (
        "transfer/aws/service_secret.c",
        """    if (version->n_labels == 0 ||
""",
        """    if (true ||
""",
        "as the service never had it"),
}


def make(name, target):
    source, old, new = MUTANTS[name][:3]
    text = (ROOT / source).read_text()
    if text.count(old) != 1:
        sys.exit(f"mutants.py: {source} has the lines of {name} {text.count(old)} times: the table must follow it")
    pathlib.Path(target).write_text(text.replace(old, new))


def catch(name, program):
    expected, *options = MUTANTS[name][3:]
    first = FIRST.get(name, 1)
    seeds = MORE_SEEDS.get(name, SEEDS)
    last = first + seeds - 1
    # Any change of timing can make another check fail first, so the search continues until the expected check fails.
    while first <= last:
        run = subprocess.run([program, *options, "--from", str(first), "--to", str(last)], capture_output=True, text=True, errors="replace")
        failed = re.search(r"^FAILED seed (\d+).*$", run.stderr, re.M)
        if run.returncode == 0 or failed is None:
            break
        print(failed.group(0))
        if re.search(expected, failed.group(0)):
            return
        first = int(failed.group(1)) + 1
    sys.exit(f"{name} was not found in {seeds} seeds by the check that looks for it: {expected}")


def main():
    if sys.argv[1:] == ["names"]:
        print(";".join(f"{name}={mutant[0]}" for name, mutant in MUTANTS.items()), end="")
    elif len(sys.argv) == 4 and sys.argv[1] in ("make", "catch") and sys.argv[2] in MUTANTS:
        {"make": make, "catch": catch}[sys.argv[1]](*sys.argv[2:])
    else:
        sys.exit(__doc__)


main()
