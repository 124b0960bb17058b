#include "api/admin/region_endpoint.h"

#include "api/admin/invitations.h"
#include "api/admin/region_wire.h"
#include "base/check.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "net/cloud_address.h"
#include "storage/origin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    BODY_MAX = 2 * LIMIT_PEERS * (LIMIT_PEERS * (LIMIT_ADDRESS + 1) + 512),
    LOOKS_MOST = 2000, /* secrets of a page: some 20 ms of a worker */
    NOTICES_MOST = 100 * 1000,
};

/* Before the first secret of any account. */
#define FIRST_PLACE "000000000000:0"

/* Under the lock of the regions: nothing is kept of them. */
static void write_region(void *arg, const struct peer_region *region) {
    struct region_row row = {.addresses = region->all != NULL ? region->all : (char[]){""},
                             .is_added = region->added != NULL || region->configured == NULL,
                             .is_paused = region->is_paused,
                             .is_removed = region->is_removed,
                             .is_isolated = region->is_isolated};
    struct buf *body = arg;

    (void)snprintf(row.name, sizeof(row.name), "%s", region->name);
    buf_append_str(body, body->len > 0 && body->data[body->len - 1] == '}' ? "," : "");
    json_struct_write(body, &region_row_json, &row);
}

void region_list_answer(struct admin_request *admin) {
    struct buf body;

    buf_init(&body, BODY_MAX);
    buf_printf(&body, "{\"region\":\"%s\",\"regions\":[", admin->service->region);
    peer_regions_each(admin->service->regions, write_region, &body);
    buf_append_str(&body, "]}");
    admin_reply(admin, &body);
    buf_fini(&body);
}

/* False: answered. */
static bool region_is_another(struct admin_request *admin) {
    const char *region = admin->ask.region;

    if (!region_name_is_valid(region)) {
        admin_fail(admin, ERR_INVALID_PARAMETER, "region: a name such as us-east-1");
    } else if (strcmp(region, admin->service->region) == 0) {
        admin_fail(admin, ERR_INVALID_PARAMETER, "%s is this region itself.", region);
    } else {
        return true;
    }
    return false;
}

/* --- pause, resume --- */

static void region_set(struct admin_request *admin, Redoubt__Peer *peer) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;

    peer->name = admin->ask.region;
    command.peer = peer;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    admin_propose(admin, COMMAND_PEER_SET, &command.base, admin_reply_done);
}

static void region_set_paused(struct admin_request *admin, bool is_paused) {
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    if (!region_is_another(admin)) {
        return;
    }
    if (!peer_regions_know(admin->service->regions, admin->ask.region)) {
        admin_fail(admin, ERR_RESOURCE_NOT_FOUND, "%s is no peer of this region.",
                   admin->ask.region);
        return;
    }
    peer.has_paused = true;
    peer.paused = is_paused;
    region_set(admin, &peer);
}

void region_pause_run(struct admin_request *admin) {
    region_set_paused(admin, true);
}

void region_resume_run(struct admin_request *admin) {
    region_set_paused(admin, false);
}

/* --- what ties us to it --- */

struct page {
    const struct view *view;
    const char *region;
    const char *account; /* that is looked at */
    uint64_t behind;     /* in its order of creation */
    size_t n_looks;
    enum errc code;
    struct region_ties ties;
    /* For a command, when the links are to fail. */
    bool takes_refs;
    Redoubt__SecretRef refs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretRef *ref_ptrs[LIMIT_BATCH_ITEMS];
    size_t n_refs;
};

static void page_free(struct page *page) {
    for (size_t i = 0; i < page->n_refs; i++) {
        free(page->refs[i].account);
        free(page->refs[i].name);
    }
    free(page);
}

static void page_add_ref(struct page *page, const Redoubt__Secret *secret) {
    Redoubt__SecretRef *ref = &page->refs[page->n_refs];

    redoubt__secret_ref__init(ref);
    ref->account = strdup(page->account);
    ref->name = strdup(secret->name);
    page->ref_ptrs[page->n_refs++] = ref;
    if (ref->account == NULL || ref->name == NULL) {
        page->code = ERR_NO_MEMORY;
    }
}

static bool look_at_secret(void *arg, const Redoubt__Secret *secret) {
    struct page *page = arg;
    Redoubt__Link *link = NULL;
    bool is_full;

    page->behind = secret->created_seq;
    page->n_looks++;
    if (secret->replica_of != NULL) {
        page->ties.replicas += origin_is(secret->replica_of, page->region);
    } else {
        page->code = view_link(page->view, page->account, secret->name, page->region, &link);
    }
    if (link != NULL) {
        page->ties.links++;
        if (page->takes_refs) {
            page_add_ref(page, secret);
        }
        redoubt__link__free_unpacked(link, NULL);
    }
    is_full = page->n_looks == LOOKS_MOST || page->n_refs == LIMIT_BATCH_ITEMS;
    if (is_full) {
        (void)snprintf(page->ties.next, sizeof(page->ties.next), "%s:%" PRIu64, page->account,
                       page->behind);
    }
    return !is_full && page->code == OK;
}

static bool look_at_account(void *arg, const char *account) {
    struct page *page = arg;
    enum errc code;

    page->account = account;
    code = view_each_secret(page->view, account, page->behind, look_at_secret, page);
    page->behind = 0;
    page->code = page->code == OK ? code : page->code;
    return page->code == OK && page->ties.next[0] == '\0';
}

static bool look_at_notice(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct page *page = arg;

    (void)entry;
    if (key->kind != REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE &&
        key->kind != REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED) {
        return false; /* these come first */
    }
    return ++page->ties.notices < NOTICES_MOST;
}

static enum errc page_load(struct page *page, const char *after) {
    char account[LIMIT_ACCOUNT + 1] = "";
    enum errc code = OK;

    if (after[0] == '\0') {
        code = view_each_outbox(page->view, page->region, NULL, look_at_notice, page);
    } else if (!failover_place_read(after, account, &page->behind)) {
        return ERR_MALFORMED;
    } else if (!look_at_account(page, account)) {
        return page->code;
    }
    if (code == OK) {
        code = view_each_account(page->view, account, look_at_account, page);
    }
    return page->code != OK ? page->code : code;
}

/* The page that begins at `after`; NULL: answered. Owned: page_free. */
static struct page *page_of(struct admin_request *admin, const char *after, bool takes_refs) {
    struct view *view = view_new(admin->service->engine);
    struct page *page = calloc(1, sizeof(*page));
    enum errc code = ERR_NO_MEMORY;

    if (view != NULL && page != NULL) {
        page->view = view;
        page->region = admin->ask.region;
        page->takes_refs = takes_refs;
        code = page_load(page, after);
    }
    view_free(view);
    if (code == OK) {
        return page;
    }
    if (page != NULL) {
        page_free(page);
    }
    admin_fail(admin, code, "%s",
               code == ERR_MALFORMED ? "after: as it was answered" : errc_sentence(code));
    return NULL;
}

static void ties_reply(struct admin_request *admin) {
    struct page *page = page_of(admin, admin->ask.after, false);

    if (page != NULL) {
        admin_reply_json(admin, &region_ties_json, &page->ties);
        page_free(page);
    }
}

void region_ties_run(struct admin_request *admin) {
    if (region_is_another(admin)) {
        admin_read(admin, ties_reply);
    }
}

/* --- add --- */

/* Reads the record of the region that the request names. *ret is owned, and NULL if there is none.
 * False: answered. */
static bool read_record(struct admin_request *admin, Redoubt__Peer **ret) {
    struct view *view = view_new(admin->service->engine);
    const enum errc code = view != NULL ? view_peer(view, admin->ask.region, ret) : ERR_NO_MEMORY;

    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
    return code == OK;
}

static bool asks_isolation(const struct admin_request *admin) {
    return strcmp(admin->ask.how, REGION_ISOLATED) == 0;
}

static bool omits_policies(const char *addresses) {
    struct cloud_address address;
    struct err ignored;

    return cloud_address_read(addresses, &address, &ignored) == OK && address.is_without_policies;
}

static void propose_addresses(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    if (status == NULL) {
        return;
    }
    if (asks_isolation(admin) && status->level < LEVEL_OF_PEER_MARKS) {
        admin_fail(admin, ERR_LEVEL,
                   "%s is at level %u, and an isolated peer needs level %d. When all of its nodes "
                   "run this release: redoubt node raise-level",
                   admin->service->region, status->level, LEVEL_OF_PEER_MARKS);
        return;
    }
    if (status->level < LEVEL_OF_POLICY_CHOICE && omits_policies(admin->ask.addresses)) {
        admin_fail(admin, ERR_LEVEL,
                   "%s is at level %u, and policies=no needs level %d. When all of its nodes run "
                   "this release: redoubt node raise-level",
                   admin->service->region, status->level, LEVEL_OF_POLICY_CHOICE);
        return;
    }
    peer.addresses = admin->ask.addresses;
    peer.has_isolated = admin->ask.how[0] != '\0' && status->level >= LEVEL_OF_PEER_MARKS;
    peer.isolated = asks_isolation(admin);
    region_set(admin, &peer);
}

/* An `aws:` peer inherits whatever carries its name. It would be sent the values of secrets whose
 * owners chose a Redoubt region, and it would overwrite that region's replicas. This checks one
 * page of secrets in each turn of the worker. */
static void check_cloud_name(struct admin_request *admin) {
    const char *region = admin->ask.region;
    Redoubt__Peer *record = NULL;
    bool was_cloud, was_redoubt;
    struct page *page;

    if (!read_record(admin, &record)) {
        return;
    }
    was_cloud = record != NULL && record->has_was_cloud && record->was_cloud;
    was_redoubt =
        record != NULL && !was_cloud && (record->has_was_cloud || record->learned != NULL);
    redoubt__peer__free_unpacked(record, NULL);
    if (peer_regions_have_cloud(admin->service->regions, region) || was_cloud) {
        propose_addresses(admin);
        return;
    }
    if (peer_regions_know(admin->service->regions, region)) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "%s is a Redoubt region and cannot become an aws: peer. Add AWS's region under "
                   "another name, with region=%s in its address.",
                   region, region);
        return;
    }
    page = page_of(admin, admin->next, false);
    if (page == NULL) {
        return;
    }
    memcpy(admin->next, page->ties.next, sizeof(admin->next));
    if (page->ties.links > 0 || (was_redoubt && page->ties.replicas > 0)) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "%s cannot become an aws: peer, because secrets are still %s a former peer of "
                   "that name. %s, or add AWS's region under another name, with region=%s in its "
                   "address.",
                   region, page->ties.links > 0 ? "replicated to" : "replicas from",
                   page->ties.links > 0 ? "End their replication (RemoveRegionsFromReplication)"
                                        : "Promote them (redoubt region promote)",
                   region);
    } else if (admin->next[0] != '\0') {
        admin_pause(admin, check_cloud_name);
    } else {
        propose_addresses(admin);
    }
    page_free(page);
}

/* False: answered. */
static bool addition_is_valid(struct admin_request *admin) {
    struct peer_regions *regions = admin->service->regions;
    const struct admin_ask *ask = &admin->ask;
    struct err err;

    if (!region_is_another(admin)) {
        return false;
    }
    if (ask->addresses == NULL) {
        admin_fail(admin, ERR_MALFORMED, "addresses: host:port, or several between commas");
    } else if (peer_addresses_check(ask->region, ask->addresses, &err) != OK) {
        admin_fail(admin, err.code, "%s", err.message);
    } else if (ask->how[0] != '\0' && !asks_isolation(admin) &&
               strcmp(ask->how, REGION_TRUSTED) != 0) {
        admin_fail(admin, ERR_MALFORMED,
                   "\"how\" must be " REGION_ISOLATED " or " REGION_TRUSTED ", or be left out.");
    } else if (!peer_regions_know(regions, ask->region) &&
               peer_regions_count(regions) >= LIMIT_PEERS) {
        admin_fail(admin, ERR_LIMIT_EXCEEDED, "There are %d other regions already.", LIMIT_PEERS);
    } else {
        return true;
    }
    return false;
}

/* An address decides where secret values go, and an `aws:` address names files and programs of the
 * node. No policy can grant that. True: answered. */
static bool refuse_signed(struct admin_request *admin) {
    if (admin->ask.signer == NULL) {
        return false;
    }
    admin_fail(admin, ERR_ACCESS_DENIED,
               "AddRegion is not served to signed requests, whatever the caller's policies allow. "
               "Run `redoubt region add` on a node of %s.",
               admin->service->region);
    return true;
}

/* Both the node that was asked and the leader refuse, since either may run an earlier release. */
void region_add_check(struct admin_request *admin) {
    if (!refuse_signed(admin)) {
        admin_lead(admin);
    }
}

void region_add_run(struct admin_request *admin) {
    if (refuse_signed(admin) || !addition_is_valid(admin)) {
        return;
    }
    if (!cloud_address_is(admin->ask.addresses)) {
        propose_addresses(admin);
    } else if (admin_needs_level(admin, COMMAND_SECRET_IMPORT)) { /* the same level */
        admin->next[0] = '\0';
        admin_read(admin, check_cloud_name);
    }
}

/* --- a new region that a peer introduces --- */

static void add_if_new(struct admin_request *admin) {
    Redoubt__Peer *record = NULL;

    if (!read_record(admin, &record)) {
        return;
    }
    if (record == NULL && !peer_regions_know(admin->service->regions, admin->ask.region)) {
        propose_addresses(admin);
    } else if (record != NULL && record->addresses != NULL &&
               strcmp(record->addresses, admin->ask.addresses) == 0 &&
               record->isolated == asks_isolation(admin)) {
        admin_reply_done(admin);
    } else {
        admin_fail(admin, ERR_RESOURCE_EXISTS,
                   "%s is or was a peer of %s, and another region cannot change that.",
                   admin->ask.region, admin->service->region);
    }
    redoubt__peer__free_unpacked(record, NULL);
}

void region_introduce_run(struct admin_request *admin) {
    const char *peer = admin->ask.principal;

    buf_fini(&admin->event.who);
    buf_init(&admin->event.who, LIMIT_ADMIN_BODY);
    json_text_behind(&admin->event.who, "{\"type\":\"Region\",\"principalId\":", peer,
                     strlen(peer));
    buf_append_u8(&admin->event.who, '}');
    if (!addition_is_valid(admin)) {
        return;
    }
    if (cloud_address_is(admin->ask.addresses)) {
        admin_fail(admin, ERR_ACCESS_DENIED, "Another region cannot add an aws: peer.");
    } else {
        admin_read(admin, add_if_new);
    }
}

void region_introduce_handle(struct exchange *exchange, const struct service *service) {
    const struct buf *body = &exchange_request(exchange)->body;
    struct admin_ask given, ask = {.id = 0};
    struct err err;

    if (service->identity_home == NULL) {
        admin_refuse(exchange, ERR_ACCESS_DENIED,
                     "The region keeps its own identities, so its peers cannot add regions to it.");
        return;
    }
    if (admin_ask_read(body->data, body->len, &given, &err) != OK) {
        admin_refuse(exchange, ERR_MALFORMED, err.message);
        return;
    }
    memcpy(ask.region, given.region, sizeof(ask.region));
    memcpy(ask.how, given.how, sizeof(ask.how));
    ask.addresses = given.addresses;
    given.addresses = NULL;
    admin_ask_fini(&given);
    /* The audit record names the caller by its certificate and its address. */
    (void)snprintf(ask.principal, sizeof(ask.principal), "%s", exchange_peer_region(exchange));
    (void)snprintf(ask.by, sizeof(ask.by), "%s", exchange_remote(exchange));
    admin_begin(exchange, service,
                admin_row_find("POST", REGION_INTRODUCE_PATH, strlen(REGION_INTRODUCE_PATH)), &ask,
                false);
}

/* --- remove --- */

static void reply_next(struct admin_request *admin) {
    struct region_ties ties = {.links = 0};

    (void)invitations_sweep(admin->service);
    memcpy(ties.next, admin->next, sizeof(ties.next));
    admin_reply_json(admin, &region_ties_json, &ties);
}

static void region_forget(struct admin_request *admin, Redoubt__SecretRef **refs, size_t n,
                          const char *next) {
    struct peer_regions *regions = admin->service->regions;
    const struct node_status *status = admin_look(admin);
    Redoubt__PeerRemove command = REDOUBT__PEER_REMOVE__INIT;

    if (status == NULL) {
        return;
    }
    if (status->level >= LEVEL_OF_PEER_MARKS && peer_regions_know(regions, admin->ask.region)) {
        command.has_was_cloud = true;
        command.was_cloud = peer_regions_have_cloud(regions, admin->ask.region);
    }
    (void)snprintf(admin->next, sizeof(admin->next), "%s", next);
    command.name = admin->ask.region;
    command.refs = refs;
    command.n_refs = n;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    admin_propose(admin, COMMAND_PEER_REMOVE, &command.base, reply_next);
}

static void fail_links(struct admin_request *admin) {
    struct page *page = page_of(admin, admin->ask.after, true);

    if (page != NULL) {
        region_forget(admin, page->ref_ptrs, page->n_refs, page->ties.next);
        page_free(page);
    }
}

void region_remove_run(struct admin_request *admin) {
    if (!region_is_another(admin)) {
        return;
    }
    if (admin->ask.after[0] == '\0') {
        region_forget(admin, NULL, 0, FIRST_PLACE);
    } else {
        admin_read(admin, fail_links);
    }
}
