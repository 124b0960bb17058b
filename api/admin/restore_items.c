/* Lists and replaces the items that `redoubt backup undo` restores (api/restore/undo/items.h).
 *
 * The command makes the plan. A request names the digest of each item that it replaces, and changes
 * nothing unless all digests match. An operator therefore gets only what the plan has shown. */
#include "api/admin/restore_route.h"
#include "api/restore/undo/item_commands.h"
#include "api/shared_settings.h"
#include "base/log.h"
#include "base/shell.h"
#include "crypto/tls/tls.h"
#include "model/json_text.h"
#include "state/commands/state.h"

enum {
    PAGE_BYTES = 512 * 1024, /* the last item of a page may add DIRECTORY_LARGE_ENTRY */
    PAGE_SCAN = 4096,
    EVENT_CHANGES = 200, /* the maximum number of changes in one audit event */
};

#define LIST_IN(X)          IN_TEXT(X, section, F_REQ, 32) IN_TEXT(X, after, F_NONE, ITEM_NAME)
#define CHANGE_IN(X)        IN_TEXT(X, document, F_REQ | F_UNTOLD, ITEMS_DOCUMENT_MAX) IN_HOW(X, F_NONE)
#define ROUTED_LIST_IN(X)   LIST_IN(X) IN_ROUTE(X)
#define ROUTED_CHANGE_IN(X) CHANGE_IN(X) IN_ROUTE(X)
#define IN(X)               LIST_IN(X) ROUTED_CHANGE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(change, CHANGE_IN)
OP_IN_SUBSET(routed_list, ROUTED_LIST_IN)
OP_IN_SUBSET(routed_change, ROUTED_CHANGE_IN)

#define REFUSAL(X) OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, why)
OP_PART(REFUSAL)

#define PAGE_OUT(X)    OUT_MEMBER(X, STR, document)
#define OUTCOME_OUT(X) OUT_MEMBER(X, BOOL, outdated) OUT_LIST(X, refused, part_shape)
#define OUT(X)         PAGE_OUT(X) OUTCOME_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(page, PAGE_OUT)
OP_OUT_SUBSET(outcome, OUTCOME_OUT)

static bool is_at_home(const struct task *task) {
    return task->context->op->admin.site == RUNS_AT_HOME;
}

static enum errc read_source(struct task *task, struct item_source *ret) {
    Redoubt__Groups *groups = NULL;
    const enum errc code = group_read_all(task, &groups);

    *ret =
        (struct item_source){.view = task->view, .region = task->service->region, .groups = groups};
    return code;
}

/* --- the lists --- */

struct listing {
    struct task *task;
    const char *group;
    Redoubt__RestoreItems *page; /* owned */
    size_t bytes, scanned;
};

static bool list_item(void *arg, const Redoubt__RestoreItem *item, const Redoubt__Group *owner,
                      const char *cursor) {
    struct listing *listing = arg;
    Redoubt__RestoreItems *page = listing->page;

    if (item != NULL && strcmp(owner != NULL ? owner->config->name : "", listing->group) == 0) {
        page->items[page->n_items++] = message_copy(&item->base);
        listing->bytes += redoubt__restore_item__get_packed_size(item);
    }
    if ((++listing->scanned < PAGE_SCAN && listing->bytes < PAGE_BYTES) || cursor == NULL) {
        return true;
    }
    text_set(&page->next, cursor);
    return false;
}

/* The command skips every item that a list shows in its backed-up state. A majority must therefore
 * confirm the list, or it could show an earlier undo that a failover is about to discard. */
static enum errc list_items(struct task *task) {
    const struct in *in = task->in;
    struct listing listing = {.task = task,
                              .group = is_at_home(task) ? "" : in->group,
                              .page = message_new(&redoubt__restore_items__descriptor)};
    struct item_source source;
    enum errc code =
        op_keep(task->arena, listing.page) ? read_source(task, &source) : ERR_NO_MEMORY;
    struct buf text;

    code = code == OK ? task_depend_on_group(task, groups_find_name(source.groups, listing.group))
                      : code;
    if (code != OK) {
        return code;
    }
    listing.page->items =
        must_calloc(PAGE_SCAN + ALIAS_TARGETS_MAX, sizeof(Redoubt__RestoreItem *));
    FIELD_SET(listing.page, now_ms, task->context->now_ms);
    view_spare_cache(task->view);
    if (strcmp(in->section, "groups") != 0) {
        code = items_walk(&source, in->section, in->after, list_item, &listing);
    } else if (source.groups != NULL) {
        listing.page->groups = message_copy(&source.groups->base);
    }
    if (code != OK) {
        return code == ERR_MALFORMED
                   ? err_set(task->err, code, "\"section\" is unknown, or \"after\" is no cursor.")
                   : code;
    }
    buf_init(&text, ITEMS_DOCUMENT_MAX);
    items_encode(&text, listing.page);
    ((struct out *)task->out)->document = task_keep_text(task, &text);
    return ((struct out *)task->out)->document != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc route_list(struct task *task) {
    return restore_route(task, list_items);
}

const struct op op_admin_list_restorable_identities = {
    ADMIN_OP(READ, "ListRestorableIdentities", "POST /v1/backup/identities/list",
             FOR_SOCKET | VIA_PEER),
    .summary = "Read a page of the identities, machines and settings for `redoubt backup undo`",
    .in = &list_shape,
    .out = &page_shape,
    .admin.site = RUNS_AT_HOME,
    .admin.run = list_items,
};

const struct op op_admin_list_restorable_items = {
    ADMIN_OP(READ, "ListRestorableItems", "POST /v1/backup/items/list", FOR_SOCKET | VIA_PEER),
    .summary = "Read a page of the KMS keys, aliases, grants or secrets for `redoubt backup undo`",
    .in = &routed_list_shape,
    .out = &page_shape,
    .admin.check = restore_admit,
    .admin.run = route_list,
};

/* --- the changes --- */

struct work {
    Redoubt__RestoreItems *request; /* in the arena, which wipes its plaintexts */
    struct item_commands commands;
};

static void work_fini(void *arg) {
    item_commands_fini(&((struct work *)arg)->commands);
}

static void record_change(struct task *task, const Redoubt__RestoreItem *item, size_t index) {
    struct buf *results = &task->record.results;

    buf_append_str(results, index == 0                   ? "{\"changes\":["
                            : index % EVENT_CHANGES == 0 ? "]}\n{\"changes\":["
                                                         : ",");
    json_text_behind(results, "{\"name\":", item->name, strlen(item->name));
    buf_printf(results, ",\"outcome\":\"%s\"}",
               item_is_deletion(item) ? "removed"
               : item->has_expected   ? "changed"
                                      : "recreated");
}

/* The entries of the directory have one command together, and every other item has its own. */
static enum errc finish(struct task *task) {
    const struct work *work = task->work;
    struct out *out = task->out;
    size_t n_changed = 0;
    enum errc code = OK;

    for (size_t i = 0; i < work->request->n_items; i++) {
        const Redoubt__RestoreItem *item = work->request->items[i];
        const struct proposal *proposal = is_at_home(task) ? NULL : work->commands.items[i];

        if (proposal == NULL || (proposal->code == OK && proposal->result->code == OK)) {
            record_change(task, item, n_changed++);
        } else if (proposal->code != OK || proposal->result->code == ERR_NOT_PRIMARY) {
            code = task->is_committed || proposal->code == ERR_OUTCOME_UNKNOWN ? ERR_OUTCOME_UNKNOWN
                                                                               : ERR_UNAVAILABLE;
        } else {
            ((struct part *)out->refused.items)[out->refused.n++] = (struct part){
                .name = item->name,
                .why = proposal->result->code == ERR_OUTDATED
                           ? "It has changed meanwhile. Run the command again."
                           : arena_strdup(task->arena, admin_refusal_text(proposal->result))};
        }
    }
    buf_append_str(&task->record.results, n_changed > 0 ? "]}\n" : "");
    LOG_INFO("admin.undo", F_U64("items", n_changed));
    return code;
}

/* A stored setting is checked like one of `redoubt config set`, and gets the present authority. */
static enum errc check_settings(struct task *task, Redoubt__DirectoryEntry *next) {
    Redoubt__Settings *settings = next->settings;
    AUTO(shared_settings_fini) struct shared_settings present = {.of_all = NULL};
    const bool is_of_all = strcmp(settings->scope, SETTINGS_OF_ALL) == 0;
    enum errc code = shared_settings_read(task->view, settings->scope, &present);
    const struct shared_settings after = {.of_all = is_of_all ? next : present.of_all,
                                          .of_region = is_of_all ? NULL : next};
    char authority[65];

    for (size_t i = 0; code == OK && i < settings->n_values; i++) {
        const Redoubt__Tag *pair = settings->values[i];
        const char *value =
            settings_entry_find(is_of_all ? present.of_all : present.of_region, pair->key);

        if (!texts_are_equal(value, pair->value) && task->service->check_setting != NULL &&
            task->service->check_setting(&after, pair->key, pair->value, task->err) != OK) {
            const struct err why = *task->err;

            code = err_set(task->err, ERR_INVALID_PARAMETER,
                           "A setting cannot be restored, so add --except settings/%s. %s",
                           SHELL(settings->scope), why.message);
        }
    }
    if (task->service->peer_ca != NULL &&
        tls_fingerprint(task->service->peer_ca, authority, NULL) == OK) {
        settings->authority = arena_strdup(task->arena, authority);
    }
    return code;
}

/* Every region has to know that an access key can return after its deletion. */
static enum errc check_levels(struct task *task) {
    char region[LIMIT_REGION_NAME + 1];
    unsigned level = 0;
    const enum errc code = task_require_level(task, LEVEL_OF_UNDO, "Restoring identities");

    if (code != OK ||
        !peer_regions_find_below(task->service->regions, LEVEL_OF_UNDO, region, &level)) {
        return code;
    }
    (void)err_set(task->err, ERR_LEVEL,
                  "Restoring identities needs level %u in all regions, and %s is at level %u.",
                  LEVEL_OF_UNDO, region, level);
    return task_advise_level(task, region);
}

static enum errc read_request(struct task *task, struct work *work) {
    ProtobufCAllocator allocator = op_allocator(task->arena);

    work->request = items_decode(((const struct in *)task->in)->document, &allocator);
    if (work->request == NULL || !items_are_valid(work->request, is_at_home(task))) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must hold items, as `redoubt backup undo` sends them.");
    }
    enum errc code = is_at_home(task) ? check_levels(task) : OK;

    for (size_t i = 0; code == OK && i < work->request->n_items; i++) {
        Redoubt__DirectoryEntry *entry = work->request->items[i]->entry;

        if (entry != NULL && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS) {
            code = check_settings(task, entry);
        }
    }
    return code == OK ? admin_list_new(task, &((struct out *)task->out)->refused, &part_shape,
                                       work->request->n_items)
                      : code;
}

/* A dry run checks only what the plan cannot know, because its items may depend on earlier batches.
 */
static enum errc restore_items(struct task *task) {
    struct work *work = task_work_new(task, sizeof(*work), work_fini);
    struct item_source source;
    enum errc code = work != NULL ? read_request(task, work) : ERR_NO_MEMORY;

    if (code != OK || admin_how_has(((const struct in *)task->in)->how, "dry-run")) {
        return code;
    }
    code = read_source(task, &source);
    code = code == OK ? item_commands_build(task->context, &source, work->request, &work->commands)
                      : code;
    task->record.is_skipped = code == ERR_OUTDATED;
    if (code != OK) {
        ((struct out *)task->out)->outdated = op_bool(code == ERR_OUTDATED);
        return code == ERR_OUTDATED ? OK : code;
    }
    return is_at_home(task)
               ? task_propose(task, COMMAND_DIRECTORY_CHANGE, &work->commands.change.base, finish)
               : task_submit_all(task, work->commands.items, work->commands.n, finish);
}

static enum errc route_change(struct task *task) {
    return restore_route(task, restore_items);
}

static enum errc check_change(struct task *task) {
    const struct in *in = task->in;
    const enum errc code = is_at_home(task) ? OK : restore_admit(task);

    task->record.is_skipped = admin_how_has(in->how, "dry-run");
    return code == OK ? admin_check_how(task, in->how, "dry-run") : code;
}

const struct op op_admin_restore_identities = {
    ADMIN_OP(WRITE, "RestoreIdentities", "POST /v1/backup/identities", FOR_SOCKET | VIA_PEER),
    .summary = "Replace identities, machines and settings with their state in a backup",
    .in = &change_shape,
    .out = &outcome_shape,
    .equals_root = true,
    .admin.site = RUNS_AT_HOME,
    .admin.needs_audit_sink = true,
    .admin.check = check_change,
    .admin.run = restore_items,
};

const struct op op_admin_restore_items = {
    ADMIN_OP(WRITE, "RestoreItems", "POST /v1/backup/items", FOR_SOCKET | VIA_PEER),
    .summary = "Replace KMS keys, aliases and grants with their state in a backup, or schedule the "
               "deletion of secrets that the backup lacks",
    .in = &routed_change_shape,
    .out = &outcome_shape,
    .equals_root = true,
    .admin.needs_audit_sink = true,
    .admin.check = check_change,
    .admin.run = route_change,
};
