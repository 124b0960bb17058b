#include "api/peer/lost_keys.h"

#include "api/peer/key_changes.h"
#include "base/log.h"
#include "base/text.h"
#include "storage/groups/groups.h"
#include "storage/key_copies.h"
#include "storage/lives.h"

/* --- in the member that has the copies --- */

/* A key that has vanished from an intact history was deleted, and must not come back. */
static bool has_lost_history(const Redoubt__KeyCopies *stored, const Redoubt__KeyCopies *arriving) {
    return stored->moment != NULL && arriving->moment != NULL && !arriving->is_too_large &&
           (stored->began_ms != arriving->began_ms ||
            !lives_have(arriving->lives, arriving->n_lives, stored->moment));
}

static bool may_return(const Redoubt__KeyCopy *copy) {
    return copy->primary != NULL && (copy->state == REDOUBT__KEY_STATE__KEY_ENABLED ||
                                     copy->state == REDOUBT__KEY_STATE__KEY_DISABLED);
}

/* The region may have withdrawn a right after it last sent its copies. That does no harm if the
 * related key in this region still gives the same right to the same material. */
static bool gives_no_more(const Redoubt__KeyCopies *stored, const Redoubt__KeyCopy *copy,
                          const Redoubt__Key *related) {
    return related->state == REDOUBT__KEY_STATE__KEY_ENABLED && copy->n_grants == 0 &&
           texts_are_equal(copy->has_policy ? stored->policies[copy->policy] : NULL,
                           related->policy);
}

/* Each key gets a policy of its own in the message. Grants that do not fit are left out, which
 * gives nobody a right. Returns the size of the key's copy. */
static size_t add_copy(Redoubt__KeyCopies *lost, Redoubt__KeyCopy *room,
                       const Redoubt__KeyCopies *stored, const Redoubt__KeyCopy *copy) {
    size_t bytes = 0;

    *room = *copy;
    if (copy->has_policy) {
        room->policy = (uint32_t)lost->n_policies;
        lost->policies[lost->n_policies++] = stored->policies[copy->policy];
        bytes = strlen(stored->policies[copy->policy]);
    }
    while (room->n_grants > 0 &&
           redoubt__key_copy__get_packed_size(room) > LIMIT_KEY_EXCHANGE_BYTES) {
        room->n_grants /= 2;
    }
    lost->keys[lost->n_keys++] = room;
    return bytes + redoubt__key_copy__get_packed_size(room);
}

enum errc lost_keys_describe(struct kms_site *site, const Redoubt__KeyCopies *stored,
                             const Redoubt__KeyCopies *arriving, Redoubt__KeyExchange *ret) {
    static const Redoubt__Key nothing = REDOUBT__KEY__INIT;
    struct {
        Redoubt__KeyCopies lost;
        Redoubt__KeyCopy copies[LIMIT_KEY_EXCHANGE], *pointers[LIMIT_KEY_EXCHANGE];
        char *policies[LIMIT_KEY_EXCHANGE];
        Redoubt__SharedKey *keys[LIMIT_KEY_EXCHANGE];
    } *room = NULL;
    size_t bytes = 0;
    enum errc code = OK;

    redoubt__key_exchange__init(ret);
    if (!has_lost_history(stored, arriving)) {
        return OK;
    }
    room = arena_alloc(site->arena, sizeof(*room));
    if (room == NULL) {
        return err_default(site->err, ERR_NO_MEMORY);
    }
    redoubt__key_copies__init(&room->lost);
    room->lost.region = stored->region;
    room->lost.keys = room->pointers;
    room->lost.policies = room->policies;
    ret->lost = &room->lost;
    ret->keys = room->keys;
    for (size_t i = 0; code == OK && i < stored->n_keys && ret->n_keys < LIMIT_KEY_EXCHANGE &&
                       bytes < LIMIT_KEY_EXCHANGE_BYTES;
         i++) {
        const Redoubt__KeyCopy *copy = stored->keys[i];
        Redoubt__Key *key = NULL;

        site->account = copy->account;
        if (may_return(copy) && key_copies_find_id(arriving, copy->account, copy->id) == NULL) {
            code = kms_site_read(site, copy->id, &key);
        }
        /* A region gets no material of a key that it has never had, whatever its copies claim. */
        if (key != NULL && kms_region_find(key, stored->region) != NULL) {
            bytes += add_copy(&room->lost, &room->copies[ret->n_keys], stored, copy);
            if (!gives_no_more(stored, copy, key)) {
                room->copies[ret->n_keys].state = REDOUBT__KEY_STATE__KEY_DISABLED;
            }
            code =
                shared_key_describe(site, key, stored->region, &nothing, &ret->keys[ret->n_keys++]);
        }
    }
    return code;
}

/* --- in the member that has lost the keys --- */

static enum errc build_key(const struct kms_site *site, const char *from,
                           const Redoubt__KeyExchange *message, size_t at, Redoubt__Key **ret) {
    const Redoubt__KeyCopy *copy = message->lost->keys[at];
    Redoubt__Key *key = *ret = kms_regions_empty_key(site, copy->id);

    if (key == NULL || !may_return(copy)) {
        return err_default(site->err, key == NULL ? ERR_NO_MEMORY : ERR_MALFORMED);
    }
    const enum errc code = shared_key_accept(site, key, from, message->keys[at]);

    key->state = copy->state;
    key->created_ms = copy->created_ms;
    key->description = copy->description;
    key->policy = copy->has_policy ? message->lost->policies[copy->policy] : NULL;
    key->tags = copy->tags;
    key->n_tags = copy->n_tags;
    FIELD_SET(key, grants, (uint32_t)copy->n_grants);
    FIELD_SET(key, revision, 1);
    return code;
}

static enum errc restore_key(struct job *job, const struct service *service,
                             const struct kms_site *site, const char *from,
                             const Redoubt__KeyExchange *message, size_t at) {
    const Redoubt__KeyCopy *copy = message->lost->keys[at];
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    enum errc code = build_key(site, from, message, at, &put.key);

    put.account = copy->account;
    put.aliases = copy->aliases;
    put.n_aliases = copy->n_aliases;
    put.grants = copy->grants;
    put.n_grants = copy->n_grants;
    FIELD_SET(&put, now_ms, site->now_ms);
    struct proposal *proposal = code == OK ? proposal_new(COMMAND_KEY_PUT, &put.base) : NULL;

    if (proposal == NULL) {
        return code != OK ? code : err_default(site->err, ERR_NO_MEMORY);
    }
    code = job_propose(job, proposal);
    code = code == OK ? (enum errc)proposal->result->code : code;
    proposal_free(proposal);
    if (code == OK) {
        LOG_WARN("keys.returned", F_STR("region", from), F_STR("key", copy->id),
                 F_STR("state",
                       copy->state == REDOUBT__KEY_STATE__KEY_ENABLED ? "Enabled" : "Disabled"));
        key_change_report_return(service, copy->account, copy->id);
    }
    /* Several members may return the same key. */
    return code == OK || code == ERR_KMS_ALREADY_EXISTS ? OK : err_default(site->err, code);
}

enum errc lost_keys_restore(struct job *job, const struct service *service, struct arena *arena,
                            const char *from, const Redoubt__KeyExchange *message,
                            struct err *err) {
    struct view *view = view_new(service->engine);
    struct kms_site site = {.region = service->region,
                            .view = view,
                            .keyring = service->keyring,
                            .world = service->world,
                            .arena = arena,
                            .now_ms = world_wall_ms(service->world),
                            .err = err};
    enum errc code = view != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (message == NULL || !key_copies_are_valid(message->lost) ||
        message->lost->n_keys != message->n_keys) {
        code = err_default(err, ERR_MALFORMED);
    }
    for (size_t i = 0; code == OK && i < message->n_keys; i++) {
        site.account = message->lost->keys[i]->account;
        code = restore_key(job, service, &site, from, message, i);
    }
    view_free(view);
    return code;
}
