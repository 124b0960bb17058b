/* Lists the steps that remain after `redoubt rekey`, in the order in which they must be taken
 * (docs/stolen.md). A new value helps only when the thief can no longer read it. */
#include "api/status/overview_judge.h"
#include "base/print.h"

/* The finding is placed at the node that has the new authority's key. */
static bool judge_exchange(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct rekey_progress *open = NULL;
    bool needs_clients = false;

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_nodes; k++) {
            const struct rekey_progress *progress = &overview->regions[i].nodes[k].checks.rekey;

            if (rekey_is_open(progress) &&
                (open == NULL || progress->started_ms > open->started_ms)) {
                open = progress;
                judge->region = &overview->regions[i];
            }
            needs_clients =
                needs_clients || (progress->serves_clients && progress->stage < REKEY_RENEW);
        }
    }
    if (open == NULL) {
        return false;
    }
    if (judge_find_region(overview, open->region) != NULL) {
        judge->region = judge_find_region(overview, open->region);
    }
    judge->node = open->node;
    REPORT(judge, PROBLEM_REKEY_UNFINISHED, "The replacement of the authority is not finished.%s",
           needs_clients ? " Clients still trust the former one." : "");
    if (needs_clients) {
        LOOK(judge, ON_NODE, "To print both authorities", "authority list --pem");
        ADVISE(
            judge, TRUST_AUTHORITY,
            "Let every client and balancer trust both. Enrolled machines do that by themselves.");
    }
    RUN(judge, ON_NODE, needs_clients ? "Then" : "To go on", "rekey continue%s",
        needs_clients ? " --clients-ready" : "");
    judge->node = 0;
    return true;
}

static bool judge_credentials(struct judge *judge) {
    char many[COUNT_TEXT];
    uint64_t n = 0;

    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        for (size_t k = 0; k < judge->overview->regions[i].n_nodes; k++) {
            n += judge->overview->regions[i].nodes[k].checks.has_exposed_credentials;
        }
    }
    if (n > 0) {
        REPORT(judge, PROBLEM_CREDENTIALS_EXPOSED,
               "%s a key in the file `credentials` that the thief has. It gives the rights of the "
               "account's root.",
               count_text(many, n, "node accepts", "nodes accept"));
        ADVISE(judge, REPLACE_CREDENTIALS,
               "Give its users keys of their own. Then, on every node, delete the line "
               "`credentials` from [api], reload, and delete that file and admin.env.");
    }
    return n > 0;
}

/* All regions that share the identities count the same access keys and machines. */
static bool judge_identities_of(struct judge *judge, const struct exposure_report *report) {
    char many[COUNT_TEXT];

    if (report->counts[EXPOSED_ACCESS_KEY] > 0) {
        REPORT(judge, PROBLEM_ACCESS_KEYS_EXPOSED, "The thief has %s.",
               count_text(many, report->counts[EXPOSED_ACCESS_KEY], "active access key",
                          "active access keys"));
        LOOK(judge, HERE, "To list them", "rekey list");
        RUN(judge, HERE,
            "Give each owner a new key with `redoubt access-key create --user NAME`. Then",
            "access-key deactivate KEY_ID");
    }
    if (report->counts[EXPOSED_MACHINE] > 0) {
        REPORT(judge, PROBLEM_MACHINES_EXPOSED,
               "The thief can create certificates for %s, whose own certificate is not on record.",
               count_text(many, report->counts[EXPOSED_MACHINE], "machine", "machines"));
        LOOK(judge, HERE, "To list them", "rekey list");
        RUN(judge, HERE, "Revoke each one, and then invite it again", "machine revoke NAME");
    }
    return report->counts[EXPOSED_ACCESS_KEY] + report->counts[EXPOSED_MACHINE] > 0;
}

static bool judge_keys_of_region(struct judge *judge, const struct exposure_report *report) {
    char many[COUNT_TEXT];

    if (report->counts[EXPOSED_ROOT_KEY] > 0) {
        REPORT(judge, PROBLEM_ROOT_KEY_EXPOSED,
               "The thief has the region's root key, which opens its disks and its new backups.");
        ADVISE(judge, ADD_ROOT_KEY,
               "Add the next key with `redoubt key next`, and copy the file to every node of the "
               "region.");
        RUN(judge, HERE, "Then", "key rotate-root");
    }
    if (report->counts[EXPOSED_KMS_KEY] > 0) {
        REPORT(judge, PROBLEM_KMS_KEYS_EXPOSED, "%s with material that the thief may have.",
               count_text(many, report->counts[EXPOSED_KMS_KEY], "KMS key still encrypts",
                          "KMS keys still encrypt"));
        LOOK(judge, HERE, "To list them", "rekey list");
        ADVISE_WAIT(judge, 2,
                    "They rotate by themselves. A key that several regions share waits for those "
                    "regions, and a key with 256 versions must be replaced.");
    }
    return report->counts[EXPOSED_ROOT_KEY] > 0;
}

static void judge_values(struct judge *judge, const struct exposure_report *report) {
    const uint64_t n = report->counts[EXPOSED_SECRET];
    char many[COUNT_TEXT];

    if (n == 0) {
        return;
    }
    REPORT(judge, PROBLEM_SECRETS_EXPOSED, "%s a value that the thief may know.",
           count_text(many, n, "secret has", "secrets have"));
    LOOK(judge, HERE, "To list them", "rekey list");
    judge_ask(judge, CURE_IS_WANTED, "", "Should they get new values?");
    if (report->rotating > 0) {
        RUN(judge, HERE,
            "To rotate those that have a rotation, once their clients have the last new value",
            "rekey secrets");
    }
    if (n > report->rotating) {
        ADVISE(judge, REPLACE_VALUES,
               "Change each secret without a rotation where it is used, and store the new value.");
    }
    OTHERWISE(judge);
    RUN(judge, HERE, "If the remaining values may stay", "rekey accept");
}

/* Returns the region whose report of the theft is shown. That is the local region, unless it has
 * not counted yet and another region reports a theft. */
static const struct overview_region *find_best(const struct overview *overview) {
    const struct overview_region *best = judge_find_region(overview, overview->region);

    for (size_t i = 0; i < overview->n_regions; i++) {
        if (best == NULL || (best->checks.exposure.closed_ms == 0 && best->checks.counted_ms == 0 &&
                             overview->regions[i].checks.exposure.closed_ms != 0)) {
            best = &overview->regions[i];
        }
    }
    return best;
}

void judge_theft(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const bool is_exchanging = judge_exchange(judge);
    const struct overview_region *best = find_best(overview);

    judge->node = 0;
    if (best == NULL || best->checks.exposure.closed_ms == 0) {
        return;
    }
    const struct exposure_report *report = &best->checks.exposure;
    const bool has_keys = report->keys_ms >= report->closed_ms;

    judge->region = best;
    if (!has_keys && !is_exchanging) {
        REPORT(judge, PROBLEM_REKEY_UNFINISHED, "The keys that the thief has are still in use.");
        RUN(judge, HERE, "To replace them", "rekey continue");
    }
    bool can_read = judge_credentials(judge);

    can_read = (has_keys && judge_identities_of(judge, report)) || can_read;
    for (size_t i = 0; i < overview->n_regions; i++) {
        judge->region = &overview->regions[i];
        can_read = judge_keys_of_region(judge, &judge->region->checks.exposure) || can_read;
        if (report->safe_ms != 0) {
            judge_values(judge, &judge->region->checks.exposure);
        }
    }
    judge->region = best;
    if (report->safe_ms == 0) {
        REPORT(judge, PROBLEM_SECRETS_EXPOSED,
               "After the theft of %s, the thief may know the value of every secret.",
               report->stolen);
        if (can_read || is_exchanging || !has_keys) {
            ADVISE(judge, CURE_OTHERS,
                   "Take the other steps first, because the thief could read the new values too.");
        }
        RUN(judge, HERE, "To end all sessions once more, and to start all rotations",
            "rekey secrets");
    }
}
