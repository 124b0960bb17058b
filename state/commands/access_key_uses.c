/* ACCESS_KEY_USES stores when access keys were last used. The uses come from a node of this region
 * or from a peer region. Only a later use replaces a stored one, so the order and the repetition of
 * commands do not matter. */
#include "storage/access_key_uses.h"
#include "base/limits.h"
#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

enum {
    SOURCES_MAX = 2 * LIMIT_PEERS, /* includes regions that are no longer peers */
    /* Revisions follow the clock. A region that is restored from a backup therefore does not reuse
     * revisions that its peers have already passed. */
    REVISIONS_PER_MS = 1024,
};

static bool use_is_valid(const Redoubt__AccessKeyUse *use) {
    return text_is_within(use->key_id, 1, ACCESS_KEY_USE_ID_MAX) &&
           time_is_valid(use->has_used_ms, use->used_ms) &&
           text_is_within(use->service, 1, ACCESS_KEY_USE_SERVICE_MAX) &&
           text_is_within(use->region, 1, LIMIT_REGION_NAME);
}

static bool source_is_valid(const Redoubt__AccessKeyUseSource *source) {
    return text_is_within(source->region, 1, LIMIT_REGION_NAME) &&
           text_is_at_most(source->lacks, LIMIT_REGION_NAME) &&
           (!source->has_heard_ms || time_is_valid(true, source->heard_ms));
}

static bool command_is_valid(const Redoubt__AccessKeyUses *command) {
    for (size_t i = 0; i < command->n_uses; i++) {
        if (!use_is_valid(command->uses[i])) {
            return false;
        }
    }
    return time_is_valid(command->has_now_ms, command->now_ms) &&
           command->n_uses <= ACCESS_KEY_USES_BATCH &&
           (command->source == NULL || source_is_valid(command->source));
}

static bool subject_exists(struct txn *txn, const struct apply_context *context, const char *id) {
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;

    if (access_key_use_subject(id, context->level, &name)) {
        entry = state_directory_entry(txn, name.text);
    }
    return entry != NULL;
}

static bool is_later(struct txn *txn, const Redoubt__AccessKeyUse *use) {
    Redoubt__AccessKeyUse *stored = NULL;

    CHECK(view_access_key_use(txn_view(txn), use->key_id, &stored) == OK);
    const bool later = stored == NULL || use->used_ms > stored->used_ms;

    redoubt__access_key_use__free_unpacked(stored, NULL);
    return later;
}

/* Returns the slot for the source of a region. A full list gives up the source that was heard least
 * recently. The caller frees the source in the slot, which may be NULL. */
static Redoubt__AccessKeyUseSource **slot_of(Redoubt__AccessKeyUseHead *head, const char *region) {
    size_t oldest = 0;

    for (size_t i = 0; i < head->n_sources; i++) {
        if (texts_are_equal(head->sources[i]->region, region)) {
            return &head->sources[i];
        }
        oldest = head->sources[i]->heard_ms < head->sources[oldest]->heard_ms ? i : oldest;
    }
    if (head->n_sources >= SOURCES_MAX) {
        return &head->sources[oldest];
    }
    head->sources =
        must_realloc(head->sources, head->n_sources + 1, sizeof(Redoubt__AccessKeyUseSource *));
    head->sources[head->n_sources] = NULL;
    return &head->sources[head->n_sources++];
}

void access_key_uses_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__AccessKeyUses *command, Redoubt__Result *result) {
    Redoubt__AccessKeyUseHead *head = NULL;

    if (!command_is_valid(command)) {
        refuse_malformed(result);
        return;
    }
    const uint64_t least = (uint64_t)command->now_ms * REVISIONS_PER_MS;

    CHECK(view_access_key_use_head(txn_view(txn), &head) == OK);
    if (head == NULL) {
        head = message_new(&redoubt__access_key_use_head__descriptor);
    }
    for (size_t i = 0; i < command->n_uses; i++) {
        Redoubt__AccessKeyUse use = *command->uses[i];

        if (subject_exists(txn, context, use.key_id) && is_later(txn, &use)) {
            head->revision = head->revision < least ? least : head->revision + 1;
            head->has_revision = use.has_revision = true;
            use.revision = head->revision;
            txn_put_access_key_use(txn, &use);
        }
    }
    if (command->source != NULL) {
        Redoubt__AccessKeyUseSource **slot = slot_of(head, command->source->region);

        redoubt__access_key_use_source__free_unpacked(*slot, NULL);
        *slot = message_copy(&command->source->base);
    }
    txn_put_access_key_use_head(txn, head);
    redoubt__access_key_use_head__free_unpacked(head, NULL);
}
