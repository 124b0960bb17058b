#include "transfer/region/replica_history.h"

#include "base/check.h"
#include "transfer/aws/service_lag.h"
#include "transfer/region/replica_mark.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* How long an unused replica_memo is kept. This is much longer than reads can be stale, because an
 * outage may delay the retry that needs the memo. */
enum { KEPT_MS = 10 * SERVICE_LAG_MAX_MS };

/* A "fact" is the hash of one attribute of a secret: a version, a tag, or the description. */
static size_t count_facts(const Redoubt__Secret *secret) {
    return secret->n_versions + secret->n_tags + 1;
}

static uint32_t fact_at(const Redoubt__Secret *secret, size_t at) {
    if (at < secret->n_versions) {
        return replica_fact('v', secret->versions[at]->id, "");
    }
    if (at < secret->n_versions + secret->n_tags) {
        const Redoubt__Tag *tag = secret->tags[at - secret->n_versions];
        return strcmp(tag->key, REPLICA_TAG) != 0 ? replica_fact('t', tag->key, tag->value) : 0;
    }
    return replica_fact('d', "", secret->description != NULL ? secret->description : "");
}

/* fact_at returns 0 for REPLICA_TAG, so that tag is always treated as known. */
static bool is_known(const struct replica_facts *facts, uint32_t fact) {
    for (size_t i = 0; i < facts->n; i++) {
        if (facts->hashes[i] == fact) {
            return true;
        }
    }
    return fact == 0;
}

void replica_facts_add(struct replica_facts *facts, const Redoubt__Secret *secret) {
    for (size_t i = 0; i < count_facts(secret); i++) {
        const uint32_t fact = fact_at(secret, i);
        if (is_known(facts, fact)) {
            continue;
        }
        if (facts->n == REPLICA_FACTS_MAX) {
            facts->is_partial = true;
            return;
        }
        facts->hashes[facts->n++] = fact;
    }
}

bool replica_facts_have_version(const struct replica_facts *facts, const char *id) {
    return is_known(facts, replica_fact('v', id, ""));
}

bool replica_facts_are_exceeded(const struct replica_facts *facts, const Redoubt__Secret *secret) {
    for (size_t i = 0; !facts->is_partial && i < count_facts(secret); i++) {
        if (!is_known(facts, fact_at(secret, i))) {
            return true;
        }
    }
    return false;
}

bool replica_progress_is_before(const struct replica_progress *a,
                                const struct replica_progress *b) {
    if (a->generation != b->generation) {
        return a->generation < b->generation;
    }
    return a->revision != b->revision ? a->revision < b->revision
                                      : !a->is_complete && b->is_complete;
}

static void forget(struct replica_history *history, size_t at) {
    struct replica_memo *memo = history->memos[at];

    if (memo->written_ms > history->unknown_ms) {
        history->unknown_ms = memo->written_ms;
    }
    history->memos[at] = history->memos[--history->n];
    free(memo);
}

void replica_history_reset(struct replica_history *history, uint64_t now_ms) {
    while (history->n > 0) {
        forget(history, 0);
    }
    history->unknown_ms = now_ms;
}

struct replica_memo *replica_history_get(struct replica_history *history, const char *account,
                                         const char *name) {
    struct replica_memo *memo;
    size_t oldest = 0;

    for (size_t i = 0; i < history->n; i++) {
        memo = history->memos[i];
        if (strcmp(memo->name, name) == 0 && strcmp(memo->account, account) == 0) {
            return memo;
        }
        oldest = memo->written_ms < history->memos[oldest]->written_ms ? i : oldest;
    }
    memo = calloc(1, sizeof(*memo));
    if (memo == NULL) {
        return NULL;
    }
    (void)snprintf(memo->account, sizeof(memo->account), "%s", account);
    (void)snprintf(memo->name, sizeof(memo->name), "%s", name);
    memo->written_ms = history->unknown_ms;
    if (history->n == REPLICA_HISTORY_MAX) {
        /* No retry is lost by this eviction: a retry for any secret resends all failed links. */
        forget(history, oldest);
    }
    history->memos[history->n++] = memo;
    return memo;
}

size_t replica_history_count_refused(const struct replica_history *history) {
    size_t n = 0;

    for (size_t i = 0; i < history->n; i++) {
        n += history->memos[i]->refusal != 0 ? 1 : 0;
    }
    return n;
}

struct replica_retries replica_history_take_due(struct replica_history *history, uint64_t now_ms) {
    struct replica_retries due = {.next_ms = UINT64_MAX};

    for (size_t i = history->n; i-- > 0;) {
        struct replica_memo *memo = history->memos[i];
        if (memo->is_scheduled && memo->retry_ms > now_ms) {
            due.next_ms = memo->retry_ms < due.next_ms ? memo->retry_ms : due.next_ms;
        } else if (memo->is_scheduled) {
            memo->is_scheduled = false;
            memo->retry_ms = now_ms;
            due.has_failed |= memo->is_failed_link;
            due.has_waiting |= !memo->is_failed_link;
        } else if (memo->facts.n == 0 && now_ms > memo->written_ms + KEPT_MS &&
                   now_ms > memo->retry_ms + KEPT_MS) {
            forget(history, i);
        }
    }
    return due;
}
