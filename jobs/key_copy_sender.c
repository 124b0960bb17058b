#include "jobs/key_copy_sender.h"

#include "api/kms/op_kms_regions.h"
#include "api/operations/op.h"
#include "api/peer/key_changes.h"
#include "api/peer/lost_keys.h"
#include "api/protocol/admin_wire.h"
#include "base/log.h"
#include "jobs/document_call.h"
#include "storage/engine/key.h"
#include "storage/groups/group_role.h"
#include "storage/key_copies.h"
#include "storage/lives.h"

#include <stdio.h>
#include <string.h>

enum {
    REST_MS = 1000,
    /* These rates limit the traffic of a region with very many keys. */
    CHANGED_BYTES_PER_MS = DOCUMENT_BYTES_PER_MS,
    REPEATED_BYTES_PER_MS = 32,
    ARENA_MAX = 32 * KEY_COPIES_BYTES_MAX,
};

struct key_copy_receiver {
    char region[LIMIT_REGION_NAME + 1];
    uint64_t digest;    /* identifies the copies that were last sent */
    uint64_t life;      /* the receiver's incarnation */
    uint64_t repeat_ms; /* monotonic; the time at which the same copies are sent again */
    bool is_silent;     /* the latest call has failed */
};

struct key_copy_sender {
    struct job *job;
    const struct service *service;
    struct key_copy_receiver receivers[LIMIT_PEERS];
    size_t n_receivers;
    bool is_too_large;
};

static void add_receiver(struct key_copy_sender *sender, const char *region, size_t *n) {
    const struct service *service = sender->service;

    for (size_t i = 0; i < *n; i++) {
        if (strcmp(sender->receivers[i].region, region) == 0) {
            return;
        }
    }
    if (*n == ARRAY_LEN(sender->receivers) || !service_shares_identities(service, region) ||
        peer_regions_is_paused(service->regions, region)) {
        return;
    }
    struct key_copy_receiver *receiver = &sender->receivers[*n];

    /* A member whose position changes starts afresh. */
    if (*n >= sender->n_receivers || strcmp(receiver->region, region) != 0) {
        *receiver = (struct key_copy_receiver){.digest = 0};
        (void)snprintf(receiver->region, sizeof(receiver->region), "%s", region);
    }
    (*n)++;
}

/* Makes the copies due at once for a member that has restarted, because it may have been restored
 * without them. It needs them to return this region's multi-Region keys if this region is lost
 * next. */
static void note_restart(struct key_copy_receiver *receiver, const struct view *view) {
    Redoubt__Contact *contact = NULL;

    if (view_contact(view, receiver->region, &contact) == OK && contact != NULL &&
        contact->n_lives > 0 && contact->lives[contact->n_lives - 1]->id != receiver->life) {
        receiver->life = contact->lives[contact->n_lives - 1]->id;
        receiver->repeat_ms = 0;
    }
    redoubt__contact__free_unpacked(contact, NULL);
}

static enum errc find_receivers(struct key_copy_sender *sender, const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(view, &groups);
    size_t n = 0;

    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        for (size_t k = 0; k < config->n_members; k++) {
            add_receiver(sender, config->members[k]->region, &n);
        }
    }
    sender->n_receivers = n;
    for (size_t i = 0; i < n; i++) {
        note_restart(&sender->receivers[i], view);
    }
    return code;
}

/* --- the copies of regions that cannot send their own --- */

static bool cannot_send(const struct key_copy_sender *sender, const Redoubt__GroupConfig *config,
                        const char *region) {
    for (size_t i = 0; group_find_member(config, region) != NULL && i < sender->n_receivers; i++) {
        if (strcmp(sender->receivers[i].region, region) == 0) {
            return sender->receivers[i].is_silent;
        }
    }
    return group_keeps_name(config, region);
}

/* Returns true if the receiver needs the copies of `region` for the group at `place`, and for no
 * earlier group. */
static bool is_first_to_miss(const struct key_copy_sender *sender, const Redoubt__Groups *groups,
                             size_t place, const char *receiver, const char *region) {
    for (size_t i = 0; i <= place; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        if (group_find_member(config, receiver) != NULL && cannot_send(sender, config, region)) {
            return i == place;
        }
    }
    return false;
}

/* A failure needs no handling, because the call is repeated with this region's own copies. */
static void pass_on(struct key_copy_sender *sender, struct key_copy_receiver *receiver,
                    const char *region) {
    AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;
    struct view *view = view_new(sender->service->engine);
    const bool is_read =
        view != NULL && view_key_copies(view, region, &copies) == OK && copies != NULL;
    struct arena arena;

    view_free(view);
    arena_init(&arena, ARENA_MAX);
    const char *document = is_read ? op_pack(&arena, &copies->base) : NULL;
    struct peer_call *call =
        document != NULL ? document_call_new(receiver->region, KEY_COPIES_PATH, document) : NULL;

    if (call != NULL) {
        (void)job_call(sender->job, &call, 1);
        receiver->repeat_ms += strlen(document) / REPEATED_BYTES_PER_MS;
    }
    peer_call_free(call);
    arena_fini(&arena);
}

/* A member that has joined after the loss of a region answers for that region too. It can get the
 * policies of that region's keys only from the other members. */
static void pass_on_all(struct key_copy_sender *sender, struct key_copy_receiver *receiver) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(sender->service->engine);
    const bool is_read = view != NULL && view_groups(view, &groups) == OK && groups != NULL;

    view_free(view);
    for (size_t i = 0; is_read && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        for (size_t k = 0; k < config->n_members + config->n_kept_names; k++) {
            const char *region = k < config->n_members ? config->members[k]->region
                                                       : config->kept_names[k - config->n_members];

            if (is_first_to_miss(sender, groups, i, receiver->region, region)) {
                pass_on(sender, receiver, region);
            }
        }
    }
}

/* --- this region's copies --- */

/* Returns true if the response had keys that this region has lost, and they are stored now. */
static bool take_lost_keys(struct key_copy_sender *sender, const struct peer_call *call) {
    struct err err = {.code = OK};
    struct arena arena;

    arena_init(&arena, ARENA_MAX);
    char *document = arena_alloc(&arena, call->response.len + 1);

    const bool has_keys = document != NULL && admin_text_read(&call->response, "document", document,
                                                              call->response.len + 1);
    const bool are_stored =
        has_keys && lost_keys_restore(sender->job, sender->service, &arena, call->region,
                                      key_exchange_decode(&arena, document), &err) == OK;

    if (has_keys && !are_stored) {
        LOG_WARN("keys.not_returned", F_STR("region", call->region), F_STR("error", err.message));
    }
    arena_fini(&arena);
    return are_stored;
}

/* `digest` identifies the keys, without the position in the log that `document` also has. */
static void send_where_due(struct key_copy_sender *sender, const char *document, uint64_t digest) {
    const uint64_t now_ms = job_now_ms(sender->job);
    const size_t len = strlen(document);
    struct peer_call *calls[LIMIT_PEERS] = {NULL};

    for (size_t i = 0; i < sender->n_receivers; i++) {
        const struct key_copy_receiver *receiver = &sender->receivers[i];

        if (receiver->digest != digest || receiver->repeat_ms <= now_ms) {
            calls[i] = document_call_new(receiver->region, KEY_COPIES_PATH, document);
        }
    }
    (void)job_call(sender->job, calls, sender->n_receivers);
    for (size_t i = 0; i < sender->n_receivers; i++) {
        if (calls[i] != NULL) {
            sender->receivers[i].is_silent = !peer_call_has_succeeded(calls[i]);
            sender->receivers[i].digest = digest;
            sender->receivers[i].repeat_ms =
                now_ms + len / REPEATED_BYTES_PER_MS +
                (sender->receivers[i].is_silent ? REST_MS : LIMIT_KEY_COMPARE_MS);
        }
    }
    for (size_t i = 0; i < sender->n_receivers; i++) {
        if (calls[i] != NULL && !sender->receivers[i].is_silent) {
            sender->receivers[i].repeat_ms =
                take_lost_keys(sender, calls[i]) ? 0 : sender->receivers[i].repeat_ms;
            pass_on_all(sender, &sender->receivers[i]);
        }
        peer_call_free(calls[i]);
    }
}

/* Returns NULL if there is nobody to send to, or if the store cannot be read. */
static const char *describe_keys(struct key_copy_sender *sender, struct arena *arena,
                                 uint64_t *ret_digest) {
    struct view *view = view_new(sender->service->engine);
    Redoubt__KeyCopies copies;
    const bool is_read =
        view != NULL && find_receivers(sender, view) == OK && sender->n_receivers > 0 &&
        key_copies_of_own_keys(view, sender->service->region, arena, &copies) == OK;
    const char *undated = is_read ? op_pack(arena, &copies.base) : NULL;
    const bool is_dated = undated != NULL && key_copies_date(view, arena, &copies) == OK;

    view_free(view);
    if (!is_dated) {
        return NULL;
    }
    *ret_digest = key_hash(0, undated, strlen(undated));
    if (copies.is_too_large && !sender->is_too_large) {
        LOG_WARN("keys.copies_too_large",
                 F_STR("detail", "the policies and grants of this region's KMS keys are too large "
                                 "to be copied to the members of its failover groups. While this "
                                 "region is down, callers who may read only through it get a 503 "
                                 "for secrets under customer keys. Delete unused keys and grants"));
    }
    sender->is_too_large = copies.is_too_large;
    return op_pack(arena, &copies.base);
}

void key_copies_job(struct job *job, void *service) {
    struct key_copy_sender sender = {.job = job, .service = service};
    uint64_t pause_ms;

    do {
        struct arena arena;

        arena_init(&arena, ARENA_MAX);
        uint64_t digest = 0;
        const char *document = describe_keys(&sender, &arena, &digest);

        atomic_store(&((struct service *)service)->has_key_receivers, sender.n_receivers > 0);
        pause_ms = 0;
        if (document != NULL) {
            send_where_due(&sender, document, digest);
            pause_ms = strlen(document) / CHANGED_BYTES_PER_MS;
        }
        arena_fini(&arena);
    } while (job_pause(job, pause_ms) &&
             job_sleep(job, pause_ms < REST_MS ? REST_MS - pause_ms : 0));
}
