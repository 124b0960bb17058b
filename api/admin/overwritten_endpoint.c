/* Lists, restores and discards overwritten secrets. */
#include "api/admin/overwritten_endpoint.h"

#include "api/service_event.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/overwritten.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns NULL after answering the request. */
static void *new_work(struct admin_request *admin, size_t size) {
    free(admin->work); /* a request runs again when the leader has changed */
    admin->work = calloc(1, size);
    admin->work_free = free;
    if (admin->work == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    }
    return admin->work;
}

/* Compares digests to find the value under any version id. This works because the version's id is
 * no input of the digest. */
static bool has_value(const Redoubt__Secret *secret, const Redoubt__Version *version) {
    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        if (version_has_digest(secret->versions[i], &version->digest)) {
            return true;
        }
    }
    return false;
}

static enum errc fill_row(const struct view *view, const Redoubt__Overwritten *entry,
                          struct overwritten_row *row) {
    const Redoubt__Secret *secret = entry->secret;
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    const enum errc code = view_secret(view, entry->account, secret->name, &present);

    *row = (struct overwritten_row){.id = entry->id,
                                    .overwritten_ms = entry->overwritten_ms,
                                    .expires_ms = entry->expires_ms,
                                    .name_is_taken = present != NULL};
    (void)snprintf(row->account, sizeof(row->account), "%s", entry->account);
    (void)snprintf(row->name, sizeof(row->name), "%s", secret->name);
    (void)snprintf(row->suffix, sizeof(row->suffix), "%s", secret->suffix);
    (void)snprintf(row->by_region, sizeof(row->by_region), "%s", entry->by_region);
    if (present != NULL && present->replica_of != NULL) {
        (void)snprintf(row->primary_region, sizeof(row->primary_region), "%s",
                       present->replica_of->region);
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind) {
            row->values++;
            row->missing += has_value(present, secret->versions[i]) ? 0 : 1;
        }
    }
    return code;
}

/* --- The list --- */

struct listing {
    const struct view *view;
    const struct admin_ask *ask;
    struct overwritten_page *page;
    unsigned scanned;
    enum errc code;
};

static bool matches(const char *wanted, const char *text) {
    return wanted[0] == '\0' || strcmp(wanted, text) == 0;
}

static bool list_entry(void *arg, const Redoubt__Overwritten *entry) {
    struct listing *listing = arg;
    struct overwritten_page *page = listing->page;

    if (matches(listing->ask->account, entry->account) &&
        matches(listing->ask->secret, entry->secret->name)) {
        listing->code = fill_row(listing->view, entry, &page->rows[page->n++]);
    }
    if (page->n == ARRAY_LEN(page->rows) || ++listing->scanned >= LIMIT_LIST_SCAN) {
        page->next = entry->id;
    }
    return listing->code == OK && page->next == 0;
}

static enum errc load_page(const struct view *view, struct listing *listing, uint64_t after) {
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    listing->view = view;
    listing->page->is_keeping = level >= LEVEL_OF_OVERWRITTEN;
    if (code == OK) {
        code = view_each_overwritten(view, after, list_entry, listing);
    }
    return code == OK ? listing->code : code;
}

static void list(struct admin_request *admin) {
    struct listing listing = {.ask = &admin->ask, .code = OK};
    uint64_t after = 0;

    if (admin->ask.after[0] != '\0' && !overwritten_id_read(admin->ask.after, &after)) {
        admin_fail(admin, ERR_MALFORMED,
                   "\"after\" must be the \"next\" value of the previous response.");
        return;
    }
    if (strchr(admin->ask.secret, ':') != NULL) {
        admin_fail(admin, ERR_MALFORMED, "\"secret\" must be the name of a secret, not an ARN.");
        return;
    }
    listing.page = new_work(admin, sizeof(*listing.page));
    if (listing.page == NULL) {
        return;
    }
    struct view *view = view_new(admin->service->engine);
    const enum errc code = view != NULL ? load_page(view, &listing, after) : ERR_NO_MEMORY;
    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else {
        admin_reply_json(admin, &overwritten_page_json, listing.page);
    }
}

void overwritten_list_run(struct admin_request *admin) {
    admin_read(admin, list);
}

/* --- Restore and discard --- */

/* Puts the row of the requested entry into admin->work. Returns false after answering. */
static bool load_row(struct admin_request *admin) {
    AUTO(overwritten_release) Redoubt__Overwritten *entry = NULL;

    admin->event.account = NULL; /* it points into the work of an earlier run */
    struct overwritten_row *row = new_work(admin, sizeof(*row));
    if (row == NULL) {
        return false;
    }
    struct view *view = view_new(admin->service->engine);
    enum errc code = view != NULL ? view_overwritten(view, admin->ask.id, &entry) : ERR_NO_MEMORY;
    if (code == OK && entry != NULL) {
        code = fill_row(view, entry, row);
    }
    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
        return false;
    }
    if (entry == NULL) {
        admin_fail(admin, ERR_RESOURCE_NOT_FOUND,
                   "No overwritten secret has the id %016" PRIx64
                   ". To see the ids: redoubt overwritten list",
                   admin->ask.id);
        return false;
    }
    admin->event.account = row->account;
    return true;
}

static void reply_row(struct admin_request *admin) {
    const struct overwritten_row *row = admin->work;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), admin->service->region, row->account, row->name, row->suffix);
    buf_init(&admin->event.done, LIMIT_AUDIT_MEMBER);
    buf_printf(&admin->event.done, "{\"arn\":\"%s\"}\n", arn);
    buf_init(&admin->event.events, LIMIT_AUDIT_EVENTS);
    service_event_rotations(&admin->event.events, admin->service, admin->proposal->result);
    admin_reply_json(admin, &overwritten_row_json, row);
}

static void restore(struct admin_request *admin) {
    const struct service *service = admin->service;
    Redoubt__OverwrittenRestore command = REDOUBT__OVERWRITTEN_RESTORE__INIT;
    Redoubt__Quotas quotas;

    if (!load_row(admin)) {
        return;
    }
    command_quotas(service->quotas != NULL ? service->quotas : &quotas_default, &quotas);
    command.has_id = command.has_now_ms = true;
    command.id = admin->ask.id;
    command.now_ms = world_wall_ms(service->world);
    command.quotas = &quotas;
    admin_propose(admin, COMMAND_OVERWRITTEN_RESTORE, &command.base, reply_row);
}

void overwritten_restore_run(struct admin_request *admin) {
    if (admin_needs_level(admin, COMMAND_OVERWRITTEN_RESTORE)) {
        admin_read(admin, restore);
    }
}

static void discard(struct admin_request *admin) {
    Redoubt__OverwrittenPurge command = REDOUBT__OVERWRITTEN_PURGE__INIT;

    if (!load_row(admin)) {
        return;
    }
    command.has_id = command.has_now_ms = command.has_is_early = true;
    command.id = admin->ask.id;
    command.now_ms = world_wall_ms(admin->service->world);
    command.is_early = true;
    admin_propose(admin, COMMAND_OVERWRITTEN_PURGE, &command.base, reply_row);
}

void overwritten_discard_run(struct admin_request *admin) {
    if (admin_needs_level(admin, COMMAND_OVERWRITTEN_PURGE)) {
        admin_read(admin, discard);
    }
}
