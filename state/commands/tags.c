/* Tags of a secret. */
#include "state/commands/apply.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <inttypes.h>
#include <string.h>

/* TAGS_SET: tags are added, or get another value where the key is there. docs/reference/aws.md 3.9.
 *
 * A tag keeps the place of its first insertion. A call without tags changes nothing. */

static bool set_is_valid(const Redoubt__TagsSet *set) {
    return ref_is_valid(set->ref) && tags_are_valid(set->tags, set->n_tags) &&
           time_is_valid(set->has_now_ms, set->now_ms);
}

static Redoubt__Tag *tag_find(const Redoubt__Secret *secret, const char *key) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (strcmp(secret->tags[i]->key, key) == 0) {
            return secret->tags[i];
        }
    }
    return NULL;
}

static void tag_put(Redoubt__Secret *secret, const Redoubt__Tag *tag) {
    Redoubt__Tag *present = tag_find(secret, tag->key);

    if (present != NULL) {
        text_set(&present->value, tag->value);
        return;
    }
    secret->tags = must_realloc(secret->tags, secret->n_tags + 1, sizeof(*secret->tags));
    secret->tags[secret->n_tags++] = message_copy(&tag->base);
}

void tags_set_apply(struct txn *txn, const struct apply_context *context,
                    const Redoubt__TagsSet *set, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    struct quotas quotas;
    size_t before;

    if (!set_is_valid(set)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_own(txn, set->ref, result);
    if (secret == NULL) {
        return;
    }
    before = secret->n_tags;
    for (size_t i = 0; i < set->n_tags; i++) {
        tag_put(secret, set->tags[i]);
    }
    quotas_read(set->quotas, &quotas);
    /* A secret with more than that already, from days of a higher quota, can still be changed. */
    if (secret->n_tags > before && secret->n_tags > (size_t)quotas.tags) {
        refuse(result, ERR_INVALID_PARAMETER, "A secret can't have more than %" PRId64 " tags.",
               quotas.tags);
        return;
    }
    result_set_secret(result, secret);
    if (set->n_tags > 0) {
        secret->has_tags_were_set = true;
        secret->tags_were_set = true;
        secret_put_changed(txn, context, set->ref->account, secret, set->now_ms);
    }
}

/* TAGS_REMOVE: the tags of these keys go. docs/reference/aws.md 3.9.
 *
 * A key that no tag has is no error; where none is there, nothing changes. */

static bool remove_is_valid(const Redoubt__TagsRemove *remove) {
    return ref_is_valid(remove->ref) && tag_keys_are_valid(remove->keys, remove->n_keys) &&
           time_is_valid(remove->has_now_ms, remove->now_ms);
}

static bool is_named(const Redoubt__TagsRemove *remove, const Redoubt__Tag *tag) {
    for (size_t i = 0; i < remove->n_keys; i++) {
        if (strcmp(remove->keys[i], tag->key) == 0) {
            return true;
        }
    }
    return false;
}

void tags_remove_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__TagsRemove *remove, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    size_t kept = 0;
    size_t before;

    if (!remove_is_valid(remove)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_own(txn, remove->ref, result);
    if (secret == NULL) {
        return;
    }
    before = secret->n_tags;
    for (size_t i = 0; i < before; i++) {
        Redoubt__Tag *tag = secret->tags[i];
        if (is_named(remove, tag)) {
            redoubt__tag__free_unpacked(tag, NULL);
        } else {
            secret->tags[kept++] = tag;
        }
    }
    secret->n_tags = kept;
    result_set_secret(result, secret);
    if (kept < before) {
        secret_put_changed(txn, context, remove->ref->account, secret, remove->now_ms);
    }
}
