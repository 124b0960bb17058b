#include "jobs/key_use_recorder.h"

#include "api/access/used_keys.h"
#include "api/peer/key_use_endpoint.h"
#include "base/log.h"
#include "base/shifted_world.h"
#include "base/text.h"
#include "cluster/raft/decide.h"
#include "net/peer_calls.h"
#include "replication/wire.h"
#include "storage/directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REST_MS = 2000,
    BUSY_REST_MS = 20, /* while a peer has more pages */
    LEADER_CALL_MS = 1000,
    REGION_CALL_MS = 5000,
    SILENT_MS = 5000, /* a peer that has failed for this long is recorded as unheard */
    /* A peer can know a new key before this region does. Its page then waits this long for the key,
     * because the command would ignore the use. */
    UNKNOWN_KEY_MS = 30 * 1000,
    PAGE_DECODE_MAX = 4 * 1024 * 1024,
};

/* The state of the copying from one region. The times are monotonic, and 0 while all is well. */
struct partner {
    char name[LIMIT_REGION_NAME + 1];
    uint64_t failing_since_ms;
    uint64_t waiting_since_ms;
    uint32_t position; /* peer_regions_position before the last page, if that page was the end */
    uint64_t asked_ms;
};

/* --- calls and commands --- */

/* Returns an owned call with `message` as its body, or NULL without memory. */
static struct peer_call *call_new(const char *region, const char *path, unsigned timeout_ms,
                                  const ProtobufCMessage *message) {
    struct peer_call *call = peer_call_to(region, path, WIRE_CONTENT_TYPE);

    if (call == NULL || !wire_append(&call->body, message)) {
        peer_call_free(call);
        return NULL;
    }
    call->timeout_ms = timeout_ms;
    return call;
}

/* Returns true if the command has been applied. A follower sends it to the leader. */
static bool store(const struct service *service, Redoubt__AccessKeyUses *command) {
    const uint64_t leader = node_leader(service->node);
    bool is_stored = false;

    command->has_now_ms = true;
    command->now_ms = world_wall_ms(service->world);
    if (node_is_leader(service->node)) {
        struct proposal *proposal = proposal_new(COMMAND_ACCESS_KEY_USES, &command->base);

        is_stored = proposal != NULL && node_decide(service->node, proposal) == OK &&
                    proposal->result->code == OK;
        proposal_free(proposal);
    } else if (leader != 0 && command->source == NULL) {
        struct peer_call *call =
            call_new(service->region, KEY_USES_STORE_PATH, LEADER_CALL_MS, &command->base);

        if (call != NULL) {
            call->node = leader;
            peer_client_call_all(service->peers, &call, 1);
        }
        is_stored = peer_call_has_succeeded(call);
        peer_call_free(call);
    }
    return is_stored;
}

static bool records_uses(const struct service *service) {
    struct view *view = view_new(service->engine);
    unsigned level = 0;
    const bool has_level = view != NULL && view_level(view, &level) == OK;

    view_free(view);
    return has_level && level >= LEVEL_OF_ACCESS_KEY_USES;
}

/* --- this node's uses --- */

struct batch {
    struct used_key due[ACCESS_KEY_USES_BATCH];
    Redoubt__AccessKeyUse uses[ACCESS_KEY_USES_BATCH];
    Redoubt__AccessKeyUse *items[ACCESS_KEY_USES_BATCH];
};

/* Returns true if a full batch was stored, so that more uses may be due. */
static bool store_batch(const struct service *service, bool wants_all, struct batch *batch) {
    Redoubt__AccessKeyUses command = REDOUBT__ACCESS_KEY_USES__INIT;
    const uint64_t now_ms = world_mono_ms(service->world);
    const size_t n =
        used_keys_due(service->used_keys, now_ms, wants_all, batch->due, ACCESS_KEY_USES_BATCH);

    for (size_t i = 0; i < n; i++) {
        Redoubt__AccessKeyUse *use = &batch->uses[i];

        redoubt__access_key_use__init(use);
        use->key_id = batch->due[i].id;
        use->has_used_ms = true;
        use->used_ms = batch->due[i].used_ms;
        use->service = op_lend(aws_services[batch->due[i].service].name);
        use->region = op_lend(service->region);
        batch->items[i] = use;
    }
    command.uses = batch->items;
    command.n_uses = n;
    if (n == 0 || !records_uses(service) || !store(service, &command)) {
        return false;
    }
    used_keys_stored(service->used_keys, now_ms, batch->due, n);
    return n == ACCESS_KEY_USES_BATCH;
}

static void store_own(const struct service *service, bool wants_all) {
    struct batch *batch = malloc(sizeof(*batch));
    const uint64_t dropped = used_keys_take_dropped(service->used_keys);
    size_t rounds = USED_KEYS_MAX / ACCESS_KEY_USES_BATCH;

    if (dropped > 0) {
        LOG_WARN("key_uses.dropped", F_U64("uses", dropped),
                 F_STR("detail", "this node has seen more access keys than it could store, so "
                                 "GetAccessKeyLastUsed can miss some uses. Check that the region "
                                 "has a leader"));
    }
    while (batch != NULL && rounds > 0 && store_batch(service, wants_all, batch)) {
        rounds--;
    }
    free(batch);
}

/* --- the uses of other regions --- */

/* Reads the cursors. Returns false if there is nothing to copy, because no access key or role
 * exists. */
static bool read_head(const struct service *service, Redoubt__AccessKeyUseHead **ret) {
    struct view *view = view_new(service->engine);
    const bool is_read =
        view != NULL && key_uses_have_subject(view) && view_access_key_use_head(view, ret) == OK;

    view_free(view);
    return is_read;
}

static bool knows_all_keys(const struct service *service, const Redoubt__AccessKeyUsePage *page) {
    struct view *view = view_new(service->engine);
    bool knows = view != NULL;

    for (size_t i = 0; knows && i < page->n_uses; i++) {
        Redoubt__DirectoryEntry *entry = NULL;
        struct directory_name name;

        knows = page->uses[i]->key_id != NULL &&
                access_key_use_subject(page->uses[i]->key_id, LEVEL_OF_ROLE_USES, &name) &&
                view_directory_entry(view, name.text, &entry) == OK && entry != NULL;
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    view_free(view);
    return knows;
}

/* Returns true once a condition that is true now has lasted for `ms`. */
static bool has_lasted(const struct service *service, uint64_t *since_ms, uint64_t ms) {
    const uint64_t now_ms = world_mono_ms(service->world);

    *since_ms = *since_ms != 0 ? *since_ms : now_ms;
    return now_ms - *since_ms >= ms;
}

/* Returns a region that the peer cannot hear and that this region does not ask itself, or NULL. */
static char *unheard_beyond(const struct service *service, const Redoubt__AccessKeyUsePage *page) {
    for (size_t i = 0; i < page->n_unheard; i++) {
        if (strcmp(page->unheard[i], service->region) != 0 &&
            !peer_regions_know(service->regions, page->unheard[i])) {
            return page->unheard[i];
        }
    }
    return NULL;
}

/* Returns false if the page could not be stored. */
static bool take_page(const struct service *service, struct partner *partner,
                      const Redoubt__AccessKeyUseSource *known,
                      const Redoubt__AccessKeyUsePage *page, bool *ret_has_more) {
    Redoubt__AccessKeyUses command = REDOUBT__ACCESS_KEY_USES__INIT;
    Redoubt__AccessKeyUseSource source = *known;
    const int64_t real_ms = world_real_ms(service->world);

    if (!knows_all_keys(service, page) &&
        !has_lasted(service, &partner->waiting_since_ms, UNKNOWN_KEY_MS)) {
        return false;
    }
    partner->waiting_since_ms = 0;
    source.has_revision = true;
    source.revision = page->revision;
    if (!page->is_partial) {
        source.has_heard_ms = true;
        source.heard_ms = real_ms;
        source.lacks = unheard_beyond(service, page);
    }
    if (page->n_uses == 0 && source.revision == known->revision &&
        texts_are_equal(source.lacks, known->lacks) &&
        llabs(real_ms - known->heard_ms) < KEY_USES_HEARD_MS) {
        return true;
    }
    command.uses = page->uses;
    command.n_uses = page->n_uses;
    command.source = &source;
    if (!store(service, &command)) {
        return false;
    }
    *ret_has_more = page->is_partial;
    return true;
}

/* Returns true if the peer's page has been taken. */
static bool take_answer(const struct service *service, struct partner *partner,
                        const struct peer_call *call, const Redoubt__AccessKeyUseHead *head,
                        bool *ret_has_more) {
    const Redoubt__AccessKeyUseSource *stored = access_key_use_source(head, partner->name);
    Redoubt__AccessKeyUseSource known = REDOUBT__ACCESS_KEY_USE_SOURCE__INIT;
    Redoubt__AccessKeyUses command = REDOUBT__ACCESS_KEY_USES__INIT;
    Redoubt__AccessKeyUsePage *page = NULL;
    struct wire_memory memory;

    known = stored != NULL ? *stored : known;
    known.region = partner->name;
    wire_memory_init(&memory, PAGE_DECODE_MAX);
    if (peer_call_has_succeeded(call)) {
        page = redoubt__access_key_use_page__unpack(&memory.allocator, call->response.len,
                                                    call->response.data);
    }
    const bool is_taken = page != NULL && texts_are_equal(page->region, partner->name) &&
                          take_page(service, partner, &known, page, ret_has_more);

    if (is_taken) {
        partner->failing_since_ms = 0;
    } else if (has_lasted(service, &partner->failing_since_ms, SILENT_MS) &&
               !texts_are_equal(known.lacks, partner->name)) {
        known.lacks = partner->name;
        command.source = &known;
        (void)store(service, &command); /* the next turn tries again */
    }
    redoubt__access_key_use_page__free_unpacked(page, &memory.allocator);
    return is_taken;
}

/* Returns true if the peer has more pages. */
static bool copy_page(struct job *job, const struct service *service, struct partner *partner) {
    Redoubt__AccessKeyUseAsk ask = REDOUBT__ACCESS_KEY_USE_ASK__INIT;
    Redoubt__AccessKeyUseHead *head = NULL;
    const uint64_t now_ms = job_now_ms(job);
    const uint32_t position = peer_regions_position(service->regions, partner->name, now_ms);
    bool has_more = false;

    if (position != 0 && position == partner->position &&
        now_ms - partner->asked_ms < LIMIT_PEER_UNPOLLED_MS) {
        return false;
    }
    partner->position = 0;
    partner->asked_ms = now_ms;
    if (!read_head(service, &head)) {
        partner->failing_since_ms = partner->waiting_since_ms = 0;
        return false;
    }
    const Redoubt__AccessKeyUseSource *source = access_key_use_source(head, partner->name);

    ask.to_region = partner->name;
    ask.has_revision = true;
    ask.revision = source != NULL ? source->revision : 0;
    struct peer_call *call = call_new(partner->name, KEY_USES_PATH, REGION_CALL_MS, &ask.base);

    if (job_call(job, &call, 1) && take_answer(service, partner, call, head, &has_more) &&
        !has_more) {
        partner->position = position;
    }
    peer_call_free(call);
    redoubt__access_key_use_head__free_unpacked(head, NULL);
    return has_more;
}

/* --- the jobs --- */

void peer_key_uses_job(struct job *job, void *service) {
    struct partner partner = {.name = ""};
    bool has_more = false;

    (void)snprintf(partner.name, sizeof(partner.name), "%s", job_peer(job));
    while (job_sleep(job, has_more ? BUSY_REST_MS : REST_MS)) {
        has_more = copy_page(job, service, &partner);
    }
}

void own_key_uses_job(struct job *job, void *service) {
    while (job_sleep(job, REST_MS)) {
        store_own(service, false);
    }
}

void key_use_recorder_flush(const struct service *service) {
    store_own(service, true);
}
