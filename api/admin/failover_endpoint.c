#include "api/admin/failover_endpoint.h"

#include "api/admin/overwrite_guard.h"
#include "api/admin/witnesses.h"
#include "api/service_event.h"
#include "base/check.h"
#include "base/log.h"
#include "model/secret_id.h"
#include "replication/failover_pages.h"
#include "storage/successors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ASK_MS = 5000, /* a region that lives elects a leader in less */
    ASKS = 3,      /* of nodes that take the question and are silent */
    WINDOW_DAYS = 30,
};
static const int64_t DAY_MS = 24LL * 60 * 60 * 1000;

static void reply_page(struct admin_request *admin) {
    admin_reply_json(admin, &failover_page_json, admin->page);
}

/* An empty page for the admin request; false: answered. */
static bool make_page(struct admin_request *admin) {
    free(admin->page);
    admin->page = calloc(1, sizeof(*admin->page));
    if (admin->page == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    }
    return admin->page != NULL;
}

static bool region_is_another(struct admin_request *admin) {
    const char *region = admin->ask.region;

    if (!region_name_is_valid(region) || strcmp(region, admin->service->region) == 0) {
        admin_fail(admin, ERR_INVALID_PARAMETER, "region: the name of another region");
        return false;
    }
    return true;
}

/* False: it is not, and that was answered. */
static bool is_loaded(struct admin_request *admin, enum errc code) {
    if (code == ERR_MALFORMED) {
        admin_fail(admin, code, "after: as it was answered");
    } else if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
    return code == OK;
}

/* Whoever is about to promote corrects the cause and asks again, so the next look retries these
 * secrets even if they are not due. */
static void load_unreadable(struct admin_request *admin) {
    struct ship_unreadable *unreadable = &admin->page->unreadable;

    ship_board_read_unreadable(admin->service->board, admin->ask.region, unreadable);
    if (unreadable->n_named > unreadable->n_outdated) {
        unreadable->n_named = unreadable->n_outdated;
    }
    if (unreadable->n_outdated > 0) {
        ship_board_decide(admin->service->board);
    }
}

/* The page that was asked for, of the state as it is; false: answered. */
static bool load_page(struct admin_request *admin, enum failover_list list) {
    const struct admin_ask *ask = &admin->ask;
    struct view *view = view_new(admin->service->engine);
    enum errc code = ERR_NO_MEMORY;

    if (view != NULL) {
        code = failover_page_load(view, list, ask->region, ask->after, admin->page);
    }
    if (code == OK && list == FAILOVER_REPLICAS && ask->after[0] == '\0') {
        code = failover_heard_load(view, ask->region, admin->page);
        admin->page->is_aws = peer_regions_have_cloud(admin->service->regions, ask->region);
        load_unreadable(admin);
    }
    view_free(view);
    return is_loaded(admin, code);
}

/* ---- does it live? ---- */

/* What the call found says something about the region. One node that hangs on a kept connection
 * says nothing of the others, which the next call goes to; a node of ours that has too much to do
 * to ask says nothing at all. False: `again` runs later, or the admin request is answered. */
static bool call_says_something(struct admin_request *admin, admin_fn *again) {
    const struct peer_call *call = admin->call;

    if (probe_has_hung(call) && admin->asks < ASKS) {
        probe_region(admin, ASK_MS, again);
        return false;
    }
    if (probe_was_not_made(call)) {
        admin_fail(admin, call->code, "Region %s could not be asked whether it lives. Try again.",
                   admin->ask.region);
        return false;
    }
    return true;
}

/* Asks the other peers about the region. Their answers stay in admin->work. */
static void ask_witnesses(struct admin_request *admin, admin_fn *then) {
    witnesses_free(admin->work);
    admin->work = witnesses_of_region(admin->service, admin->ask.region);
    admin->work_free = witnesses_free;
    witnesses_ask(admin, admin->work, then);
}

/* Copies the answers of the witnesses, if any were asked, into the page. */
static void add_testimony(struct admin_request *admin, struct testimony *ret) {
    struct failover_page *page = admin->page;

    witnesses_read(admin->work, admin->ask.region, ret);
    (void)snprintf(page->reached_by, sizeof(page->reached_by), "%s", ret->reached_by);
    (void)snprintf(page->unknown_witness, sizeof(page->unknown_witness), "%s", ret->unknown);
    page->unknown_witnesses = ret->n_unknown;
}

/* ---- replicas of a lost region ---- */

static void list_replicas(struct admin_request *admin) {
    struct testimony testimony;

    if (make_page(admin) && load_page(admin, FAILOVER_REPLICAS)) {
        admin->page->answers = admin->call != NULL && probe_says_alive(admin->call);
        add_testimony(admin, &testimony);
        reply_page(admin);
    }
}

static void read_replicas(struct admin_request *admin) {
    admin_read(admin, list_replicas);
}

static void list_after_asking(struct admin_request *admin) {
    if (!call_says_something(admin, list_after_asking)) {
        return;
    }
    if (probe_says_alive(admin->call)) {
        read_replicas(admin);
    } else {
        ask_witnesses(admin, read_replicas);
    }
}

void failover_list_run(struct admin_request *admin) {
    if (!region_is_another(admin)) {
        return;
    }
    if (admin->ask.after[0] == '\0') {
        admin->asks = 0;
        probe_region(admin, ASK_MS, list_after_asking);
    } else {
        admin_read(admin, list_replicas);
    }
}

/* What was promoted by this very command stays in the page. */
static void promoted(struct admin_request *admin) {
    const Redoubt__Result *result = admin->proposal->result;
    struct failover_page *page = admin->page;
    size_t n = 0;

    buf_init(&admin->event.events, LIMIT_AUDIT_EVENTS);
    service_event_rotations(&admin->event.events, admin->service, result);
    for (size_t i = 0; i < page->n && i < result->n_verdicts; i++) {
        if (result->verdicts[i]->verdict == REDOUBT__VERDICT__VERDICT_APPLIED) {
            if (n != i) {
                page->rows[n] = page->rows[i];
            }
            n++;
        }
    }
    page->n = n;
    LOG_INFO("region.promoted", F_STR("from", admin->ask.region), F_U64("secrets", n));
    reply_page(admin);
}

/* The secrets of a page as a command names them; borrows them. */
static void refs_of(struct failover_page *page, Redoubt__SecretRef *refs,
                    Redoubt__SecretRef **ptrs) {
    for (size_t i = 0; i < page->n; i++) {
        redoubt__secret_ref__init(&refs[i]);
        refs[i].account = page->rows[i].ref.account;
        refs[i].name = page->rows[i].ref.name;
        refs[i].suffix = page->rows[i].ref.suffix;
        ptrs[i] = &refs[i];
    }
}

/* A node that answers and takes no commands may be cut off from the rest of its region, which goes
 * on: this region or a witness has heard its leader lately then. A region that is lost is silent
 * for longer. */
static bool region_may_go_on(const struct admin_request *admin, const struct testimony *testimony) {
    return admin->ask.after[0] == '\0' && !admin->ask.force &&
           (probe_is_unsure(admin, admin->page->heard_ms) || testimony->unsure[0] != '\0');
}

static void promote_page(struct admin_request *admin) {
    Redoubt__SecretRef refs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretRef *ptrs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretsPromote command = REDOUBT__SECRETS_PROMOTE__INIT;
    struct testimony testimony;

    if (!make_page(admin) || !load_page(admin, FAILOVER_REPLICAS)) {
        return;
    }
    if (admin->page->n == 0) {
        reply_page(admin);
        return;
    }
    add_testimony(admin, &testimony);
    if (testimony.reached_by[0] != '\0') {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Region %s is not lost: %s still reaches it. Repair its connection to %s. After "
                   "a promotion both regions would take writes. If that is what you want: --force",
                   admin->ask.region, testimony.reached_by, admin->service->region);
        return;
    }
    if (region_may_go_on(admin, &testimony)) {
        admin_fail(admin, ERR_UNAVAILABLE,
                   "Region %s was heard less than %d s ago, and a node of it answers without being "
                   "able to take anything. Try again in a moment.",
                   admin->ask.region, PROBE_SILENT_MS / 1000);
        return;
    }
    refs_of(admin->page, refs, ptrs);
    command.from_region = admin->ask.region;
    command.refs = ptrs;
    command.n_refs = admin->page->n;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    admin_propose(admin, COMMAND_SECRETS_PROMOTE, &command.base, promoted);
}

static void read_and_promote(struct admin_request *admin) {
    admin_read(admin, promote_page);
}

static void promote_unless_alive(struct admin_request *admin) {
    if (!call_says_something(admin, promote_unless_alive)) {
        return;
    }
    if (probe_says_alive(admin->call)) {
        admin_fail(
            admin, ERR_INVALID_REQUEST,
            "Region %s answers: it is not lost. Its secrets would go on there and here, each "
            "by itself. If that is what you want: --force",
            admin->ask.region);
    } else {
        ask_witnesses(admin, read_and_promote);
    }
}

void failover_promote_run(struct admin_request *admin) {
    if (!region_is_another(admin)) {
        return;
    }
    if (admin->ask.after[0] == '\0' && !admin->ask.force) {
        admin->asks = 0;
        probe_region(admin, ASK_MS, promote_unless_alive);
    } else {
        admin_read(admin, promote_page);
    }
}

/* ---- secrets that were named ---- */

/* Those of the admin request's body that are in the list go into the page, the others too, with a
 * reason. False: answered. */
static bool load_named(struct admin_request *admin, enum failover_list list,
                       const char *otherwise) {
    struct failover_page *page = admin->page;
    const char *text = admin->ask.secrets != NULL ? admin->ask.secrets : "";
    enum errc code = failover_refs_read(text, page);
    struct view *view;

    if (code != OK) {
        admin_fail(admin, code, "secrets: lines of ACCOUNT:NAME-SUFFIX, %d at most",
                   LIMIT_BATCH_ITEMS);
        return false;
    }
    view = view_new(admin->service->engine);
    code = view == NULL ? ERR_NO_MEMORY : OK;
    for (size_t i = 0; code == OK && i < page->n; i++) {
        bool is_listed = false;
        struct failover_row *row = &page->rows[i];
        code = failover_row_find(view, list, admin->ask.region, row, &is_listed);
        if (!is_listed) {
            (void)snprintf(row->reason, FAILOVER_TEXT, "%s", otherwise);
        }
    }
    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
    return code == OK;
}

typedef struct proposal *propose_fn(const struct admin_request *admin,
                                    const struct failover_row *row, Redoubt__SecretRef *ref);

/* What each command was answered goes to its secret. */
static void done_with_each(struct admin_request *admin) {
    for (size_t i = 0, k = 0; i < admin->page->n; i++) {
        struct failover_row *row = &admin->page->rows[i];
        const struct proposal *proposal;
        if (row->reason[0] != '\0') {
            continue;
        }
        proposal = admin->many[k++];
        if (proposal->code != OK) {
            (void)snprintf(row->reason, FAILOVER_TEXT, "%s", errc_sentence(proposal->code));
        } else if (proposal->result->code != OK) {
            (void)snprintf(row->reason, FAILOVER_TEXT, "%s",
                           proposal->result->message != NULL
                               ? proposal->result->message
                               : errc_sentence((enum errc)proposal->result->code));
        }
    }
    reply_page(admin);
}

/* A command for every secret of the page that has no reason against it. */
static void propose_each(struct admin_request *admin, propose_fn *propose) {
    Redoubt__SecretRef refs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretRef *ptrs[LIMIT_BATCH_ITEMS];

    CHECK(admin->many == NULL);
    admin->many = calloc(admin->page->n, sizeof(struct proposal *));
    refs_of(admin->page, refs, ptrs);
    for (size_t i = 0; admin->many != NULL && i < admin->page->n; i++) {
        if (admin->page->rows[i].reason[0] != '\0') {
            continue;
        }
        admin->many[admin->n_many] = propose(admin, &admin->page->rows[i], ptrs[i]);
        if (admin->many[admin->n_many] == NULL) {
            admin_fail(admin, ERR_NO_MEMORY, "out of memory");
            return;
        }
        admin->n_many++;
    }
    if (admin->many == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        admin_propose_all(admin, done_with_each);
    }
}

/* ---- primaries that live on elsewhere ---- */

static const char not_stale[] = "No other region has promoted its replica of this secret, or what "
                                "becomes of it was decided.";

static bool has_several_peers(const struct service *service) {
    char first[LIMIT_REGION_NAME + 1], second[LIMIT_REGION_NAME + 1];

    peer_regions_next(service->regions, "", first);
    peer_regions_next(service->regions, first, second);
    return second[0] != '\0';
}

static void list_stale(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);

    if (status != NULL && make_page(admin) && load_page(admin, FAILOVER_STALE)) {
        admin->page->may_omit_regions =
            status->level < LEVEL_OF_SUCCESSORS && has_several_peers(admin->service);
        reply_page(admin);
    }
}

void stale_list_run(struct admin_request *admin) {
    admin_read(admin, list_stale);
}

static void list_changes(struct admin_request *admin) {
    struct view *view = view_new(admin->service->engine);

    if (make_page(admin) &&
        is_loaded(admin, view == NULL ? ERR_NO_MEMORY
                                      : lost_changes_load(view, admin->ask.after, admin->page))) {
        reply_page(admin);
    }
    view_free(view);
}

void stale_changes_check(struct admin_request *admin) {
    admin_read(admin, list_changes);
}

static void keep(struct admin_request *admin) {
    Redoubt__SecretRef refs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretRef *ptrs[LIMIT_BATCH_ITEMS];
    Redoubt__SecretsKeep command = REDOUBT__SECRETS_KEEP__INIT;

    if (!make_page(admin) || !load_named(admin, FAILOVER_STALE, not_stale)) {
        return;
    }
    refs_of(admin->page, refs, ptrs);
    command.refs = ptrs;
    command.n_refs = admin->page->n;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    admin_propose(admin, COMMAND_SECRETS_KEEP, &command.base, reply_page);
}

void stale_keep_run(struct admin_request *admin) {
    admin_read(admin, keep);
}

static struct proposal *propose_deletion(const struct admin_request *admin,
                                         const struct failover_row *row, Redoubt__SecretRef *ref) {
    Redoubt__SecretDelete command = REDOUBT__SECRET_DELETE__INIT;

    command.ref = ref;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    command.has_deletion_ms = true;
    command.deletion_ms = command.now_ms + WINDOW_DAYS * DAY_MS;
    command.has_gives = command.gives = row->is_given;
    return proposal_new(COMMAND_SECRET_DELETE, &command.base);
}

/* A survivor in AWS's service comes here as a replica, and takes the name. False: it cannot yet,
 * and that was answered. */
static bool give_names(struct admin_request *admin) {
    struct failover_page *page = admin->page;
    bool has_given = false;

    for (size_t i = 0; i < page->n; i++) {
        struct failover_row *row = &page->rows[i];
        row->is_given =
            row->reason[0] == '\0' && peer_regions_have_cloud(admin->service->regions, row->region);
        has_given = has_given || row->is_given;
    }
    return !has_given || admin_needs_level(admin, COMMAND_SECRET_IMPORT); /* the same level */
}

static void delete_each(struct admin_request *admin) {
    if (make_page(admin) && load_named(admin, FAILOVER_STALE, not_stale) && give_names(admin)) {
        propose_each(admin, propose_deletion);
    }
}

void stale_delete_run(struct admin_request *admin) {
    ship_board_decide(admin->service->board);
    admin_read(admin, delete_each);
}

/* ---- back to where they came from ---- */

static void list_promoted(struct admin_request *admin) {
    if (make_page(admin) && load_page(admin, FAILOVER_PROMOTED)) {
        reply_page(admin);
    }
}

void return_list_run(struct admin_request *admin) {
    if (region_is_another(admin)) {
        admin_read(admin, list_promoted);
    }
}

/* *ret NULL: the secret is not replicated there. */
static enum errc find_link(const struct admin_request *admin, const Redoubt__SecretRef *ref,
                           Redoubt__Link **ret) {
    struct view *view = view_new(admin->service->engine);
    enum errc code = view == NULL
                         ? ERR_NO_MEMORY
                         : view_link(view, ref->account, ref->name, admin->ask.region, ret);

    view_free(view);
    return code;
}

/* The replica keeps its KMS key: a target without one would have the default key. */
static struct proposal *propose_link(const struct admin_request *admin,
                                     const struct failover_row *row, Redoubt__SecretRef *ref) {
    Redoubt__LinksAdd command = REDOUBT__LINKS_ADD__INIT;
    Redoubt__ReplicaTarget target = REDOUBT__REPLICA_TARGET__INIT;
    Redoubt__ReplicaTarget *targets = &target;
    Redoubt__Link *link = NULL;
    struct proposal *proposal;

    if (find_link(admin, ref, &link) != OK) {
        return NULL;
    }
    target.region = (char *)(uintptr_t)admin->ask.region;
    target.kms_key_id = link != NULL && link->kms_key_id != NULL ? link->kms_key_id
                                                                 : overwrite_guard_key(admin, row);
    command.ref = ref;
    command.targets = &targets;
    command.n_targets = 1;
    command.has_force_overwrite = true;
    command.force_overwrite = true;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    proposal = proposal_new(COMMAND_LINKS_ADD, &command.base);
    redoubt__link__free_unpacked(link, NULL);
    return proposal;
}

static void link_each(struct admin_request *admin) {
    propose_each(admin, propose_link);
}

static void send_each(struct admin_request *admin) {
    if (make_page(admin) &&
        load_named(admin, FAILOVER_PROMOTED, "It was not promoted here from that region.")) {
        overwrite_guard(admin, link_each);
    }
}

/* Over what the replicas have of a time that is lost here. */
static void send_over_changes(struct admin_request *admin) {
    if (make_page(admin) &&
        load_named(admin, FAILOVER_CHANGED, "Its replica there has no change that is lost here.")) {
        overwrite_guard(admin, link_each);
    }
}

void stale_send_run(struct admin_request *admin) {
    if (region_is_another(admin)) {
        admin_read(admin, send_over_changes);
    }
}

void return_send_run(struct admin_request *admin) {
    if (region_is_another(admin)) {
        admin_read(admin, send_each);
    }
}
