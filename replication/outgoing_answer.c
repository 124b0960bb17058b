/* Parses the peer's verdicts on a batch, and builds the command that records them. */
#include "replication/outgoing.h"

#include "base/check.h"
#include "base/limits.h"
#include "replication/standing.h"
#include "replication/wire.h"
#include "state/commands/replica_key.h"

#include <stdlib.h>
#include <string.h>

bool outgoing_is_refusal(uint32_t failure) {
    return failure == REDOUBT__VERDICT__VERDICT_DENIED_THERE ||
           failure == REDOUBT__VERDICT__VERDICT_TOO_MANY_TAGS ||
           failure == REDOUBT__VERDICT__VERDICT_QUOTA_THERE;
}

Redoubt__OutboxKind outgoing_kind(const struct outgoing_item *item) {
    return item->key.kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED
               ? REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT
               : item->key.kind;
}

void outgoing_list_fini(struct outgoing_list *list) {
    for (size_t i = 0; i < list->n; i++) {
        free(list->items[i].lacks);
        redoubt__replica_key__free_unpacked(list->items[i].replica_key, NULL);
    }
    free(list->items);
    redoubt__standing__free_unpacked(list->standing, NULL);
    list->standing = NULL;
    list->items = NULL;
    list->n = 0;
}

void outgoing_fini(struct outgoing *outgoing) {
    buf_fini(&outgoing->body);
    outgoing_list_fini(&outgoing->sent);
    outgoing_list_fini(&outgoing->decided);
}

static bool verdict_is_known(const Redoubt__ItemVerdict *verdict) {
    return verdict->has_verdict &&
           protobuf_c_enum_descriptor_get_value(&redoubt__verdict__descriptor,
                                                (int)verdict->verdict) != NULL;
}

static bool has_parts(const struct outgoing_list *list) {
    for (size_t i = 0; i < list->n; i++) {
        if (list->items[i].n_lacks > 0) {
            return true;
        }
    }
    return false;
}

/* Copies the KMS keys that the replicas report. Returns false if memory runs out. */
static bool take_keys(struct outgoing_list *list, const Redoubt__WireVerdicts *answer) {
    for (size_t i = 0; i < list->n; i++) {
        const Redoubt__ReplicaKey *key = answer->verdicts[i]->replica_key;
        const bool has_key = replica_key_is_valid(key);
        redoubt__replica_key__free_unpacked(list->items[i].replica_key, NULL);
        list->items[i].replica_key = has_key ? replica_key_copy(key) : NULL;
        if (has_key && list->items[i].replica_key == NULL) {
            return false;
        }
    }
    return true;
}

enum errc outgoing_take_answer(struct outgoing_list *list, const char *to, const uint8_t *data,
                               size_t len, struct err *err) {
    struct wire_memory memory;
    Redoubt__WireVerdicts *answer = NULL;
    enum errc code;

    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    code = wire_read_verdicts(&memory, data, len, &answer);
    if (code != OK) {
        return err_set(err, code, "the response cannot be decoded");
    }
    if (answer->region == NULL || strcmp(answer->region, to) != 0 ||
        answer->n_verdicts != list->n) {
        code = err_set(err, ERR_MALFORMED, "the response does not match the batch");
        goto out;
    }
    list->takes_parts = answer->level >= WIRE_LEVEL_OF_PARTS;
    if (!list->takes_parts && has_parts(list)) {
        code =
            err_set(err, ERR_LEVEL, "the region's level is too low to receive a secret in parts");
        goto out;
    }
    for (size_t i = 0; i < list->n; i++) {
        if (!verdict_is_known(answer->verdicts[i])) {
            code = err_set(err, ERR_MALFORMED,
                           "the response contains a verdict that this release does not know");
            goto out;
        }
    }
    redoubt__standing__free_unpacked(list->standing, NULL);
    list->standing = standing_copy(answer->standing);
    if (list->standing == NULL || !take_keys(list, answer)) {
        code = err_default(err, ERR_NO_MEMORY);
        goto out;
    }
    for (size_t i = 0; i < list->n; i++) {
        const Redoubt__ItemVerdict *verdict = answer->verdicts[i];
        struct outgoing_item *item = &list->items[i];
        item->verdict = (uint32_t)verdict->verdict;
        item->have_generation = verdict->have_generation;
        item->have_revision = verdict->have_revision;
        item->part_revision = verdict->part_revision;
        item->is_movable = verdict->is_movable;
        item->has_last_accessed_day = verdict->has_last_accessed_day;
        item->last_accessed_day = verdict->last_accessed_day;
    }
out:
    redoubt__wire_verdicts__free_unpacked(answer, &memory.allocator);
    return code;
}

static Redoubt__ItemVerdict *outcome_verdict(const struct outgoing_item *item) {
    Redoubt__ItemVerdict *verdict = malloc(sizeof(*verdict));

    if (verdict == NULL) {
        return NULL;
    }
    redoubt__item_verdict__init(verdict);
    verdict->has_verdict = true;
    verdict->verdict = (Redoubt__Verdict)item->verdict;
    verdict->has_have_generation = true;
    verdict->have_generation = item->have_generation;
    verdict->has_have_revision = true;
    verdict->have_revision = item->have_revision;
    verdict->has_part_revision = item->part_revision != 0;
    verdict->part_revision = item->part_revision;
    verdict->has_is_movable = verdict->is_movable = item->is_movable;
    verdict->has_last_accessed_day = item->has_last_accessed_day;
    verdict->last_accessed_day = item->last_accessed_day;
    verdict->replica_key = item->replica_key != NULL ? replica_key_copy(item->replica_key) : NULL;
    if (item->replica_key != NULL && verdict->replica_key == NULL) {
        free(verdict);
        return NULL;
    }
    return verdict;
}

static bool outcome_set_lacks(Redoubt__OutcomeItem *outcome, const struct outgoing_item *item) {
    outcome->lacks = calloc(item->n_lacks == 0 ? 1 : item->n_lacks, sizeof(*outcome->lacks));
    for (size_t i = 0; outcome->lacks != NULL && i < item->n_lacks; i++) {
        outcome->lacks[i] = strdup(item->lacks[i]);
        if (outcome->lacks[i] == NULL) {
            return false;
        }
        outcome->n_lacks++;
    }
    return outcome->lacks != NULL;
}

static Redoubt__OutcomeItem *outcome_item(const struct outgoing_item *item) {
    Redoubt__OutcomeItem *outcome = malloc(sizeof(*outcome));

    if (outcome == NULL) {
        return NULL;
    }
    redoubt__outcome_item__init(outcome);
    outcome->has_kind = true;
    outcome->kind = outgoing_kind(item);
    outcome->account = strdup(item->key.account);
    outcome->name = strdup(item->key.name);
    outcome->suffix = strdup(item->key.suffix);
    outcome->has_generation = true;
    outcome->generation = item->generation;
    outcome->has_sent_revision = true;
    outcome->sent_revision = item->revision;
    outcome->has_sent_key_choice = item->key_choice != 0;
    outcome->sent_key_choice = item->key_choice;
    outcome->verdict = outcome_verdict(item);
    if (!outcome->account || !outcome->name || !outcome->suffix || !outcome->verdict ||
        !outcome_set_lacks(outcome, item)) {
        redoubt__outcome_item__free_unpacked(outcome, NULL);
        return NULL;
    }
    return outcome;
}

Redoubt__OutcomeBatch *outgoing_outcome(const struct outgoing_list *list, const char *to,
                                        int64_t now_ms) {
    Redoubt__OutcomeBatch *batch = malloc(sizeof(*batch));

    if (batch == NULL) {
        return NULL;
    }
    redoubt__outcome_batch__init(batch);
    batch->region = strdup(to);
    batch->has_now_ms = true;
    batch->now_ms = now_ms;
    batch->has_sent_ms = list->picture_ms != 0;
    batch->sent_ms = list->picture_ms;
    batch->standing = list->standing == NULL ? NULL : standing_copy(list->standing);
    batch->items = calloc(list->n == 0 ? 1 : list->n, sizeof(*batch->items));
    if (batch->region == NULL || batch->items == NULL ||
        (batch->standing == NULL && list->standing != NULL)) {
        goto fail;
    }
    for (size_t i = 0; i < list->n; i++) {
        CHECK(list->items[i].verdict != 0);
        if (list->items[i].verdict == REDOUBT__VERDICT__VERDICT_LATER) {
            continue;
        }
        batch->items[batch->n_items] = outcome_item(&list->items[i]);
        if (batch->items[batch->n_items] == NULL) {
            goto fail;
        }
        batch->n_items++;
    }
    return batch;
fail:
    redoubt__outcome_batch__free_unpacked(batch, NULL);
    return NULL;
}
