"""The bugs that `plant` puts into the product, one at a time. Each lies behind a mark, and does harm only after two faults."""
import dataclasses

GROUPS, QUORUM = "state/commands/groups/", "storage/groups/group_quorum.c"


@dataclasses.dataclass(frozen=True)
class Bug:
    name: str
    mark: str  # only a world that passes this mark can show the bug
    path: str
    right: str
    wrong: str


BUGS = [
    Bug("restored-member-counts", "RESTORE_NOTED", QUORUM, "return log->is_recovering || !group->is_c", "return !group->is_c"),
    Bug("ballot-without-epoch", "BALLOT_EPOCH_DECIDES", QUORUM, "return order != 0 ? order : (a->stamp", "return (a->stamp"),
    Bug("receipt-for-pending-name", "RECEIPT_AWAITS_NAME", QUORUM,
        "return receipt->is_listed && !lists_any(receipt->awaited, receipt->n_awaited, ticket)", "return receipt->is_listed"),
    Bug("restored-candidate-hurries", "RESTORED_CANDIDATE_WAITS", GROUPS + "group_epochs.c",
        "return group_is_recovering(group, log) ? has_all", "return !group->is_confirmed ? has_all"),
    Bug("pulled-state-wins", "BALLOTS_COMPARED", GROUPS + "group_items.c", "arrival->pending->ballot : &mine) > 0;",
        "arrival->pending->ballot : &mine) != 0;"),
    Bug("own-suspect-wins", "BALLOTS_COMPARED", GROUPS + "group_items.c", "arrival->pending->ballot : &mine) > 0;",
        "arrival->pending->ballot : &mine) > 0 && !is_suspect(arrival);"),
    Bug("suspect-becomes-deletion", "SUSPECT_STATE_KEPT", GROUPS + "group_step.c", "is_deleted = secret == NULL || secret->group == NULL;",
        "is_deleted = true;"),
    Bug("takeover-does-not-settle", "TAKEOVER_WITH_PENDING", GROUPS + "group_epochs.c", "is_settling, log->pending > 0);", "is_settling, false);"),
    Bug("forgotten-round-is-reused", "CANDIDACY_FORGOTTEN", GROUPS + "group_epochs.c",
        "/* it has forgotten a candidacy */\n        seek_next_round(work);", "\n"),
    Bug("candidate-skips-failed-item", "CANDIDACY_YIELDED", GROUPS + "group_items.c", "|| !needs_every_item(work);",
        "|| !work_is_of_identities(work);"),
    Bug("heir-does-not-inherit", "CANDIDACY_YIELDED", GROUPS + "group_recovery.c", "texts_are_equal(peer->heir, region) &&", "false &&"),
    Bug("secret-before-group-stays", "SECRET_PREDATES_GROUP", GROUPS + "group_step.c", "if (group->is_returning) {\n            group_suspect",
        "if (false) {\n            group_suspect"),
    Bug("witness-is-not-heard", "WITNESS_HANDS_OVER", GROUPS + "group_items.c", "if (own == 0 || stamp > own || needs_ballots) {",
        "if ((own == 0 || stamp > own || needs_ballots) && group_find_witness(work->group->config, arrival->sender->region) == NULL) {"),
]
