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
               "Give its users keys of their own. Then, on every node, replace the line "
               "`credentials` in [api] with `administrators = ACCOUNT`, reload, and delete that "
               "file and admin.env.");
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

/* The root key comes first, because the thief could find the new access keys in the backups. */
static bool judge_root_key(struct judge *judge, const struct exposure_report *report) {
    if (report->counts[EXPOSED_ROOT_KEY] == 0) {
        return false;
    }
    if (report->is_rewrapping) {
        REPORT(judge, PROBLEM_ROOT_KEY_EXPOSED,
               "Some keys are still encrypted under the root key that the thief has.");
        LOOK(judge, HERE, "To count them", "key status");
        ADVISE_WAIT(judge, 1, "The leader is encrypting them under the new root key.");
        return true;
    }
    REPORT(judge, PROBLEM_ROOT_KEY_EXPOSED,
           "The thief has the region's root key, which opens its disks and its new backups.");
    ADVISE(judge, ADD_ROOT_KEY,
           "Add the next key with `redoubt key next`, and copy the file to every node of the "
           "region.");
    RUN(judge, HERE, "Then", "key rotate-root");
    return true;
}

static void judge_kms_keys(struct judge *judge, const struct exposure_report *report) {
    char many[COUNT_TEXT];

    if (report->counts[EXPOSED_KMS_KEY] > 0) {
        REPORT(judge, PROBLEM_KMS_KEYS_EXPOSED, "%s with material that the thief may have.",
               count_text(many, report->counts[EXPOSED_KMS_KEY], "KMS key still encrypts",
                          "KMS keys still encrypt"));
        LOOK(judge, HERE, "To list them", "rekey list");
        ADVISE_WAIT(judge, 2,
                    "They rotate by themselves. A key that several regions share waits for those "
                    "regions, and a key with 256 versions must be replaced.");
    }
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

static void judge_files(struct judge *judge) {
    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        judge->region = &judge->overview->regions[i];
        for (size_t k = 0; k < judge->region->n_nodes; k++) {
            if (judge->region->nodes[k].checks.rekey.has_stale_files) {
                judge->node = judge->region->nodes[k].id;
                REPORT(judge, PROBLEM_CERTIFICATE_FILES_STALE,
                       "The node's configured certificates are from the former authority, so it "
                       "cannot be rebuilt or restored from them.");
                RUN(judge, ON_NODE, "", "rekey files");
            }
        }
    }
}

/* Returns the region with the latest record of a theft, because the others may not have copied it
 * yet. It prefers the local region. */
static const struct overview_region *find_best(const struct overview *overview) {
    const struct overview_region *best = judge_find_region(overview, overview->region);

    for (size_t i = 0; i < overview->n_regions; i++) {
        if (best == NULL ||
            overview->regions[i].checks.exposure.closed_ms > best->checks.exposure.closed_ms) {
            best = &overview->regions[i];
        }
    }
    return best;
}

static void judge_exposure(struct judge *judge, bool is_exchanging) {
    const struct overview *overview = judge->overview;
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
    bool can_read = false;

    for (size_t i = 0; i < overview->n_regions; i++) {
        judge->region = &overview->regions[i];
        can_read = judge_root_key(judge, &judge->region->checks.exposure) || can_read;
    }
    judge->region = best;
    can_read = judge_credentials(judge) || can_read;
    can_read = (has_keys && judge_identities_of(judge, report)) || can_read;
    for (size_t i = 0; i < overview->n_regions; i++) {
        judge->region = &overview->regions[i];
        judge_kms_keys(judge, &judge->region->checks.exposure);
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

void judge_theft(struct judge *judge) {
    const bool is_exchanging = judge_exchange(judge);

    judge_exposure(judge, is_exchanging);
    if (!is_exchanging) {
        judge_files(judge);
    }
    judge->node = 0;
}
