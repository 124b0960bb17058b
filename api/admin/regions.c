/* Lists, adds, pauses and removes the other regions of the deployment.
 *
 * Slow checks are left to the command line: whether an address belongs to the named region, and
 * whether a removal would cut off replicas. */
#include "api/admin/admin.h"
#include "api/identity_home.h"
#include "api/invitations.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "net/cloud_address.h"
#include "replication/region_ties.h"
#include "storage/groups/group_role.h"

#include <string.h>

/* `how` is "isolated" or "trusted". If it is omitted, an existing peer keeps its setting. */
#define ONE_IN(X)        IN_REGION(X, F_REQ)
#define PAGE_IN(X)       ONE_IN(X) IN_AFTER(X)
/* `generation` is that of a site that has replaced a lost one. Without it, the peer keeps its own.
 */
#define IN_GENERATION(X) X(INT, generation, "generation", F_NONE, 0, TLS_GENERATION_MAX, NULL)
#define ADD_IN(X)                                                                                  \
    ONE_IN(X)                                                                                      \
    IN_TEXT(X, addresses, F_REQ, LIMIT_PEER_ADDRESSES)                                             \
    IN_HOW(X, F_NONE) IN_GENERATION(X) OP_PLAIN(X, BOOL, invited, "invited")
/* `principal` is the calling peer region. A follower sets it when it forwards the request. */
#define INTRODUCE_IN(X) ADD_IN(X) IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)
#define IN(X)           INTRODUCE_IN(X) IN_AFTER(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(one, ONE_IN)
OP_IN_SUBSET(page, PAGE_IN)
OP_IN_SUBSET(add, ADD_IN)
OP_IN_SUBSET(introduce, INTRODUCE_IN)

#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, addresses)                                                                  \
    OUT_MEMBER(X, BOOL, added)                                                                     \
    OUT_MEMBER(X, BOOL, paused)                                                                    \
    OUT_MEMBER(X, BOOL, removed)                                                                   \
    OUT_MEMBER(X, BOOL, isolated) OUT_MEMBER(X, BOOL, witness) OUT_MEMBER(X, INT, generation)
OP_PART(ROW)

#define LIST_OUT(X)                                                                                \
    OUT_MEMBER(X, STR, region) OUT_LIST(X, regions, part_shape) OUT_MEMBER(X, STR, identity_home)
#define TIES_OUT(X)                                                                                \
    OUT_MEMBER(X, INT, links)                                                                      \
    OUT_MEMBER(X, INT, replicas) OUT_MEMBER(X, INT, notices) OUT_MEMBER(X, STR, next)
#define READ_OUT(X) TIES_OUT(X) OUT_MEMBER(X, BOOL, is_home)
#define OUT(X)      LIST_OUT(X) READ_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(list, LIST_OUT)
OP_OUT_SUBSET(ties, TIES_OUT)
OP_OUT_SUBSET(read, READ_OUT)

static enum errc check_region(struct task *task) {
    return admin_check_other_region(task, ((const struct in *)task->in)->region);
}

/* The members of a failover group accept each other's messages only while they trust each other. */
static enum errc check_no_group(struct task *task, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(task->view, &groups);
    const char *here = task->service->region;

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        const Redoubt__Group *group = groups->items[i];
        const char *name = group->config->name;
        const bool is_pair = group->config->n_members == 2;

        if (!group->is_leaving && group_find_witness(group->config, region) != NULL) {
            (void)err_set(task->err, ERR_INVALID_REQUEST,
                          "%s is a witness of the failover group %s.", region, name);
            return err_advise(task->err, ADVICE_REGION_IN_GROUP, here,
                              "failover-group update %s --remove-witness %s", name, region);
        }
        if (!group->is_leaving && group_find_member(group->config, region) != NULL) {
            (void)err_set(task->err, ERR_INVALID_REQUEST,
                          "%s is a member of the failover group %s, so it must stay a trusted "
                          "peer.%s",
                          region, name,
                          strcmp(group->promised->region, region) == 0
                              ? " It is the primary: move the primary with `redoubt switchover` or "
                                "`redoubt failover`."
                              : "");
            return is_pair
                       ? err_advise(task->err, ADVICE_REGION_IN_PAIR, here,
                                    "failover-group delete %s", name)
                       : err_advise(task->err, ADVICE_REGION_IN_GROUP, here,
                                    "failover-group update %s --remove-region %s", name, region);
        }
    }
    return code;
}

static enum errc set_peer(struct task *task, Redoubt__Peer *peer) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;

    peer->name = op_lend(((const struct in *)task->in)->region);
    command.peer = peer;
    command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    return task_propose(task, COMMAND_PEER_SET, &command.base, task_done);
}

/* --- The list --- */

static void count_region(void *arg, const struct peer_region *region) {
    ++*(size_t *)arg;
}

/* The strings of `region` are valid only while peer_regions_each holds its lock, so copy them. */
static void list_region(void *arg, const struct peer_region *region) {
    struct task *task = arg;
    struct shape_list *list = &((struct out *)task->out)->regions;

    if (list->n < *(const size_t *)task->work) {
        ((struct part *)list->items)[list->n++] = (struct part){
            .name = arena_strdup(task->arena, region->name),
            .addresses = arena_strdup(task->arena, region->all != NULL ? region->all : ""),
            .added = op_bool(region->added != NULL || region->configured == NULL),
            .paused = op_bool(region->is_paused),
            .removed = op_bool(region->is_removed),
            .isolated = {.present = region->is_isolated, .value = true},
            .witness = {.present = region->is_witness, .value = true},
            .generation = {.present = region->generation != 0,
                           .value = (int64_t)region->generation}};
    }
}

static enum errc list_regions(struct task *task) {
    struct out *out = task->out;
    size_t room = LIMIT_PEERS; /* spare room, in case regions are added after the count */

    peer_regions_each(task->service->regions, count_region, &room);
    struct identity_home home;
    enum errc code = admin_list_new(task, &out->regions, &part_shape, room);

    code = code == OK ? identity_home_find(task->service, &home) : code;
    if (code == OK && task->service->identity_home != NULL) {
        out->identity_home =
            home.region[0] != '\0' ? arena_strdup(task->arena, home.region) : task->service->region;
    }
    if (code == OK) {
        task->work = &room;
        peer_regions_each(task->service->regions, list_region, task);
        task->work = NULL;
    }
    out->region = task->service->region;
    return code;
}

const struct op op_admin_list_regions = {
    ADMIN_OP(READ, "ListRegions", "GET /v1/regions", FOR_ADMINISTRATORS),
    .summary = "List the other regions",
    .in = &op_nothing_shape,
    .out = &list_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = list_regions,
};

/* --- Pausing --- */

static enum errc set_paused(struct task *task) {
    const struct in *in = task->in;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    peer.has_paused = true;
    peer.paused = task->context->op == &op_admin_pause_region;
    return peer_regions_can_call(task->service->regions, in->region)
               ? set_peer(task, &peer)
               : err_set(task->err, ERR_RESOURCE_NOT_FOUND, "%s is not a peer of this region.",
                         in->region);
}

const struct op op_admin_pause_region = {
    ADMIN_OP(WRITE, "PauseRegion", "POST /v1/regions/pause", FOR_ADMINISTRATORS),
    .summary = "Send nothing to a region until ResumeRegion",
    .in = &one_shape,
    .admin.check = check_region,
    .admin.run = set_paused,
};

const struct op op_admin_resume_region = {
    ADMIN_OP(WRITE, "ResumeRegion", "POST /v1/regions/resume", FOR_ADMINISTRATORS),
    .summary = "Send changes to a paused region again",
    .in = &one_shape,
    .admin.check = check_region,
    .admin.run = set_paused,
};

/* --- Adding --- */

static bool asks_isolation(const struct in *in) {
    return strcmp(in->how, "isolated") == 0;
}

static enum errc propose_addresses(struct task *task) {
    const struct in *in = task->in;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;
    struct cloud_address address;
    struct err ignored;
    enum errc code =
        asks_isolation(in) ? task_require_level(task, LEVEL_OF_PEER_MARKS, "An isolated peer") : OK;

    if (code == OK && peer_addresses_are_of_witness(in->addresses)) {
        code = task_require_level(task, LEVEL_OF_WITNESSES, "A witness");
    }
    if (code == OK && cloud_address_read(in->addresses, &address, &ignored) == OK &&
        address.is_without_policies) {
        code = task_require_level(task, LEVEL_OF_POLICY_CHOICE, "policies=no");
    }
    if (task_status(task)->level >= LEVEL_OF_GENERATIONS) {
        const uint64_t known = peer_regions_generation(task->service->regions, in->region);

        peer.generation = in->generation.value != 0 ? (uint64_t)in->generation.value : known;
        peer.has_generation = peer.generation != 0;
        peer.has_invited = peer.invited = in->invited.value;
    }
    peer.addresses = op_lend(in->addresses);
    peer.has_isolated = in->how[0] != '\0' && task_status(task)->level >= LEVEL_OF_PEER_MARKS;
    peer.isolated = asks_isolation(in);
    return code == OK ? set_peer(task, &peer) : code;
}

/* Sets *ret to the stored record of the request's region, or to NULL if there is none. */
static enum errc read_record(struct task *task, Redoubt__Peer **ret) {
    const enum errc code = view_peer(task->view, ((const struct in *)task->in)->region, ret);

    return code == OK && *ret != NULL && !op_keep(task->arena, *ret) ? ERR_NO_MEMORY : code;
}

/* Refuses to reuse a Redoubt region's name for an `aws:` peer while secrets still refer to that
 * name. Otherwise values meant for the Redoubt region would be sent to AWS, and AWS would overwrite
 * that region's replicas. Each run scans one page of secrets, and then yields to other requests. */
static enum errc check_cloud_name(struct task *task) {
    const char *region = ((const struct in *)task->in)->region;
    struct ties_page *page = task->work;
    Redoubt__Peer *record = NULL;
    enum errc code = read_record(task, &record);

    if (code != OK) {
        return code;
    }
    if (peer_regions_have_cloud(task->service->regions, region) ||
        (record != NULL && record->was_cloud)) {
        return propose_addresses(task);
    }
    if (peer_regions_know(task->service->regions, region)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s is a Redoubt region, so the name cannot be used for an AWS peer. Choose "
                       "another name, and add region=%s to the aws: address.",
                       region, region);
    }
    const bool was_redoubt = record != NULL && (record->has_was_cloud || record->learned != NULL);
    code = region_ties_read(task->view, region, page->next, NULL, page);
    if (code != OK) {
        return code;
    }
    if (page->links > 0 || (was_redoubt && page->replicas > 0)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The name %s cannot be reused for an AWS peer, because some secrets are "
                       "still %s a former peer of that name. %s first, or choose another name and "
                       "add region=%s to the aws: address.",
                       region, page->links > 0 ? "replicated to" : "replicas from",
                       page->links > 0 ? "Stop replicating them (RemoveRegionsFromReplication)"
                                       : "Promote them (redoubt region promote)",
                       region);
    }
    return page->next[0] != '\0' ? task_pause(task, 0, check_cloud_name) : propose_addresses(task);
}

static enum errc check_addition(struct task *task) {
    const struct in *in = task->in;
    struct peer_regions *regions = task->service->regions;
    enum errc code = check_region(task);

    if (code == OK && in->addresses[0] == '\0') {
        return err_set(task->err, ERR_MALFORMED,
                       "\"addresses\" must be a comma-separated list of HOST:PORT.");
    }
    code = code == OK ? peer_addresses_check(in->region, in->addresses, task->err) : code;
    if (code == OK && in->how[0] != '\0' && !asks_isolation(in) &&
        strcmp(in->how, "trusted") != 0) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"how\" must be isolated or trusted, or be left out.");
    }
    if (code == OK && peer_regions_can_call(regions, in->region) &&
        peer_regions_have_witness(regions, in->region) !=
            peer_addresses_are_of_witness(in->addresses)) {
        (void)err_set(task->err, ERR_RESOURCE_EXISTS, "%s is %s of this region.", in->region,
                      peer_addresses_are_of_witness(in->addresses) ? "a full peer" : "a witness");
        return err_advise(task->err, ADVICE_REGION_EXISTS, task->service->region,
                          "region remove %s", in->region);
    }
    if (code == OK && !peer_regions_can_call(regions, in->region) &&
        peer_regions_count(regions) >= LIMIT_PEERS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "This region already has %d peers, which is the limit.", LIMIT_PEERS);
    }
    return code;
}

static enum errc add_region(struct task *task) {
    const struct in *in = task->in;
    enum errc code = check_addition(task);

    code = code == OK && asks_isolation(in) ? check_no_group(task, in->region) : code;
    if (code != OK || !cloud_address_is(in->addresses)) {
        return code == OK ? propose_addresses(task) : code;
    }
    code =
        task_require_level(task, command_kind_find(COMMAND_SECRET_IMPORT)->level, "An aws: peer");
    if (code == OK && task_work_new(task, sizeof(struct ties_page), NULL) == NULL) {
        return ERR_NO_MEMORY;
    }
    return code == OK ? check_cloud_name(task) : code;
}

/* A peer's address decides where secret values are sent, and an `aws:` address can name local files
 * and programs. That is too dangerous to allow through an IAM policy, so signed requests are
 * refused. The leader repeats this check, because the forwarding node may run an earlier
 * release. */
static enum errc refuse_signed(struct task *task) {
    return task->signer == NULL
               ? OK
               : err_set(task->err, ERR_ACCESS_DENIED,
                         "AddRegion is refused for all signed requests, whatever the caller's "
                         "policies allow. Run `redoubt region add` on a node of %s.",
                         task->service->region);
}

const struct op op_admin_add_region = {
    ADMIN_OP(WRITE, "AddRegion", "POST /v1/regions/add", FOR_ADMINISTRATORS),
    .summary = "Always refused with AccessDeniedException. To add a peer or change its addresses, "
               "run `redoubt region add` on a node",
    .in = &add_shape,
    .admin.check = refuse_signed,
    .admin.run = add_region,
};

/* `redoubt invite` announces a new region to the peers that share its identities. Although the
 * calling region is fully trusted, it may only add a Redoubt region under an unused name. It cannot
 * change an existing peer or undo a removal. It may move a witness, which gets only sealed items,
 * and a site to a later generation, whose certificate only the authority can sign. */
static enum errc introduce_region(struct task *task) {
    const struct in *in = task->in;
    struct peer_regions *regions = task->service->regions;
    const uint64_t known = peer_regions_generation(regions, in->region);
    Redoubt__Peer *record = NULL;
    enum errc code = check_addition(task);

    if (code == OK && cloud_address_is(in->addresses)) {
        return err_set(task->err, ERR_ACCESS_DENIED, "Another region cannot add an aws: peer.");
    }
    code = code == OK ? read_record(task, &record) : code;
    if (code != OK || (uint64_t)in->generation.value < known) {
        return code; /* the caller has not heard of the latest replacement yet */
    }
    if ((record == NULL && !peer_regions_know(regions, in->region)) ||
        peer_regions_have_witness(regions, in->region) ||
        ((uint64_t)in->generation.value > known && peer_regions_trust(regions, in->region))) {
        return propose_addresses(task);
    }
    if (known != 0 && peer_regions_trust(regions, in->region)) {
        return OK;
    }
    if (record != NULL && record->addresses != NULL &&
        strcmp(record->addresses, in->addresses) == 0 && record->isolated == asks_isolation(in)) {
        return OK;
    }
    return err_set(task->err, ERR_RESOURCE_EXISTS,
                   "%s is or was a peer of %s, and another region cannot change that.", in->region,
                   task->service->region);
}

static enum errc check_introducer(struct task *task) {
    struct in *in = task->in;

    in->principal = task->via == VIA_PEER ? task->peer_region : in->principal;
    if (!region_name_is_valid(in->principal) ||
        (task->service->identity_home == NULL && !task->service->is_witness)) {
        task->record.is_skipped = true;
        return err_set(
            task->err, ERR_ACCESS_DENIED,
            "This region does not share identities, so other regions cannot add peers to it.");
    }
    if (task->via == VIA_PEER && peer_regions_have_witness(task->service->regions, in->principal) &&
        (strcmp(in->region, in->principal) != 0 || in->how[0] != '\0' ||
         (uint64_t)in->generation.value != task->peer_generation)) {
        task->record.is_skipped = true;
        return err_set(task->err, ERR_ACCESS_DENIED, "A witness can introduce only itself.");
    }
    in->invited = op_bool(true);
    task->record.identity =
        arena_printf(task->arena, "{\"type\":\"Region\",\"principalId\":\"%s\"}", in->principal);
    return op_done(task->context);
}

const struct op op_admin_introduce_region = {
    ADMIN_OP(WRITE, "IntroduceRegion", "POST /v1/regions/introduce", FOR_PEERS),
    .summary = "Add a region, or the replacement of a lost site, that a trusted peer has invited",
    .in = &introduce_shape,
    .admin.check = check_introducer,
    .admin.run = introduce_region,
};

/* --- Removing --- */

static enum errc read_ties(struct task *task, struct arena *arena) {
    const struct in *in = task->in;
    struct ties_page *page = task_work_new(task, sizeof(*page), NULL);
    const enum errc code = page != NULL
                               ? region_ties_read(task->view, in->region, in->after, arena, page)
                               : ERR_NO_MEMORY;

    return code == ERR_MALFORMED ? admin_bad_cursor(task) : code;
}

static enum errc read_region_ties(struct task *task) {
    const struct in *in = task->in;
    struct identity_home home;
    enum errc code = identity_home_find(task->service, &home);

    code = code == OK ? read_ties(task, NULL) : code;
    if (code == OK) {
        const struct ties_page *page = task->work;

        *(struct out *)task->out =
            (struct out){.links = op_int((int64_t)page->links),
                         .replicas = op_int((int64_t)page->replicas),
                         .notices = op_int((int64_t)page->notices),
                         .next = page->next,
                         .is_home = op_bool(strcmp(home.region, in->region) == 0)};
    }
    return code;
}

const struct op op_admin_read_region_ties = {
    ADMIN_OP(READ, "ReadRegionTies", "POST /v1/regions/ties", FOR_ADMINISTRATORS),
    .summary = "Count the replicas that RemoveRegion would cut off, a page at a time. `is_home` "
               "says that the region is the home of the identities",
    .in = &page_shape,
    .out = &read_shape,
    .admin.check = check_region,
    .admin.run = read_region_ties,
};

static enum errc reply_removed(struct task *task) {
    const struct ties_page *page = task->work;

    (void)invitations_sweep(task->service);
    *(struct out *)task->out = (struct out){.links = op_int(0),
                                            .replicas = op_int(0),
                                            .notices = op_int(0),
                                            .next = page != NULL ? page->next : REGION_TIES_START};
    return OK;
}

/* A removal takes several requests. The first only removes the peer, so that no new replication
 * link to it can be created. Each later request marks one page of the existing links as Failed. */
static enum errc remove_region(struct task *task) {
    const struct in *in = task->in;
    struct peer_regions *regions = task->service->regions;
    Redoubt__PeerRemove command = REDOUBT__PEER_REMOVE__INIT;
    enum errc code = check_no_group(task, in->region);

    code = code == OK && in->after[0] != '\0' ? read_ties(task, task->arena) : code;
    struct ties_page *page = task->work;

    if (task_status(task)->level >= LEVEL_OF_PEER_MARKS && peer_regions_know(regions, in->region)) {
        command.has_was_cloud = true;
        command.was_cloud = peer_regions_have_cloud(regions, in->region);
    }
    if (page != NULL) {
        command.refs = page->refs;
        command.n_refs = page->n_refs;
    }
    command.name = op_lend(in->region);
    command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    return code == OK ? task_propose(task, COMMAND_PEER_REMOVE, &command.base, reply_removed)
                      : code;
}

const struct op op_admin_remove_region = {
    ADMIN_OP(WRITE, "RemoveRegion", "POST /v1/regions/remove", FOR_ADMINISTRATORS),
    .summary = "Remove a region from the peers, a page at a time. Its replicas become Failed",
    .in = &page_shape,
    .out = &ties_shape,
    .effects = EFFECTS(ON_ANY("RemoveRegionsFromReplication", NULL)),
    .admin.check = check_region,
    .admin.run = remove_region,
};
