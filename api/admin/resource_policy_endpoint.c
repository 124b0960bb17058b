#include "api/admin/resource_policy_endpoint.h"

#include "api/admin/admin_secret.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "storage/view_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- The list --- */

/* A page reads so many secrets. Each can have a policy that must be compiled. */
enum { PAGE_SCAN = 500 };

struct listing {
    const struct view *view;
    const char *account; /* "": all accounts */
    struct lockout_checker checker;
    struct lockout_page *page;
    unsigned scanned;
    enum errc code;
};

static bool list_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct listing *listing = arg;
    struct lockout_page *page = listing->page;
    struct lockout lockout = {.kind = LOCKOUT_NONE};

    if (listing->account[0] == '\0' || strcmp(listing->account, place->account) == 0) {
        listing->code =
            lockout_check(&listing->checker, listing->view, place->account, secret, &lockout);
    }
    if (lockout.kind != LOCKOUT_NONE) {
        struct lockout_row *row = &page->rows[page->n++];
        row->denies_reads = lockout.kind == LOCKOUT_READS;
        (void)snprintf(row->account, sizeof(row->account), "%s", place->account);
        (void)snprintf(row->name, sizeof(row->name), "%s", place->name);
        (void)snprintf(row->primary_region, sizeof(row->primary_region), "%s",
                       secret->replica_of != NULL ? secret->replica_of->region : "");
        (void)snprintf(row->why, sizeof(row->why), "%s", lockout.why);
    }
    if (page->n == ARRAY_LEN(page->rows) || ++listing->scanned == PAGE_SCAN) {
        (void)snprintf(page->next, sizeof(page->next), "%s:%s", place->account, place->name);
    }
    return listing->code == OK && page->next[0] == '\0';
}

static bool read_after(const char *text, struct name_place *ret) {
    if (strcspn(text, ":") != LIMIT_ACCOUNT || text[LIMIT_ACCOUNT] != ':' ||
        strlen(text + LIMIT_ACCOUNT + 1) > LIMIT_NAME) {
        return false;
    }
    (void)snprintf(ret->account, sizeof(ret->account), "%.*s", LIMIT_ACCOUNT, text);
    (void)snprintf(ret->name, sizeof(ret->name), "%.*s", LIMIT_NAME, text + LIMIT_ACCOUNT + 1);
    return account_is_valid(ret->account);
}

static void list(struct admin_request *admin) {
    const struct service *service = admin->service;
    const bool has_after = admin->ask.after[0] != '\0';
    struct name_place after;

    if (has_after && !read_after(admin->ask.after, &after)) {
        admin_fail(admin, ERR_MALFORMED,
                   "\"after\" must be the \"next\" value of the previous response.");
        return;
    }
    struct view *view = view_new(service->engine);
    struct listing listing = {
        .view = view,
        .account = admin->ask.account,
        .checker = {.region = service->region, .principals.credentials = service->credentials},
        .page = calloc(1, sizeof(*listing.page))};
    enum errc code = ERR_NO_MEMORY;
    if (view != NULL && listing.page != NULL) {
        view_spare_cache(view);
        code = view_each_name(view, has_after ? &after : NULL, list_secret, &listing);
        code = code == OK ? listing.code : code;
    }
    lockout_checker_fini(&listing.checker);
    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else {
        admin_reply_json(admin, &lockout_page_json, listing.page);
    }
    free(listing.page);
}

void lockout_list_run(struct admin_request *admin) {
    admin_read(admin, list);
}

/* --- The removal --- */

static void free_secret(void *secret) {
    redoubt__secret__free_unpacked(secret, NULL);
}

/* The record keeps the removed document, so that it can be put back, unless it is very long. */
static void record_removal(struct admin_request *admin, const Redoubt__Secret *secret) {
    struct buf *done = &admin->event.done;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), admin->service->region, admin->ask.account, secret->name,
               secret->suffix);
    buf_init(done, LIMIT_AUDIT_EVENTS);
    buf_printf(done, "{\"arn\":\"%s\",\"hadPolicy\":%s", arn,
               secret->policy != NULL ? "true" : "false");
    if (secret->policy != NULL && strlen(secret->policy) <= LIMIT_POLICY) {
        json_text_behind(done, ",\"resourcePolicy\":", secret->policy, strlen(secret->policy));
    }
    buf_append_str(done, "}\n");
}

static void reply_removal(struct admin_request *admin) {
    const Redoubt__Secret *secret = admin->work;
    struct policy_removal removal = {.policy = secret->policy};

    (void)snprintf(removal.account, sizeof(removal.account), "%s", admin->ask.account);
    (void)snprintf(removal.name, sizeof(removal.name), "%s", secret->name);
    (void)snprintf(removal.suffix, sizeof(removal.suffix), "%s", secret->suffix);
    record_removal(admin, secret);
    admin_reply_json(admin, &policy_removal_json, &removal);
}

static void remove_policy(struct admin_request *admin) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__PolicySet command = REDOUBT__POLICY_SET__INIT;
    struct view *view = view_new(admin->service->engine);

    if (view == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    Redoubt__Secret *secret = admin_find_secret(admin, view);
    view_free(view);
    if (secret == NULL) {
        return;
    }
    free_secret(admin->work); /* a request runs again when the leader has changed */
    admin->work = secret;
    admin->work_free = free_secret;
    admin->event.account = admin->ask.account;
    if (secret->policy == NULL) {
        reply_removal(admin);
        return;
    }
    ref.account = admin->ask.account;
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    command.ref = &ref;
    command.has_now_ms = true;
    command.now_ms = admin->service->clock != NULL ? region_clock_date_ms(admin->service->clock)
                                                   : world_wall_ms(admin->service->world);
    admin_propose(admin, COMMAND_POLICY_SET, &command.base, reply_removal);
}

void policy_remove_run(struct admin_request *admin) {
    admin_read(admin, remove_policy);
}
