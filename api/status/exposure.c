#include "api/status/exposure.h"

#include "api/peer/primaries_endpoint.h"
#include "api/request.h"
#include "cluster/root_key/root_key_manager.h"
#include "crypto/tls/tls_hosts.h"
#include "rotation/managed.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms.h"

#include <stdio.h>
#include <string.h>

enum { PAGE_ROWS = 1000 };

#define SELF struct exposure_report
static const struct json_member report_members[] = {
    {"since_ms", MEMBER_POSITIVE, AT(closed_ms)},
    {"started_ms", MEMBER_POSITIVE, AT(started_ms)},
    {"keys_replaced_ms", MEMBER_POSITIVE, AT(keys_ms)},
    {"safe_ms", MEMBER_POSITIVE, AT(safe_ms)},
    {"values_accepted", MEMBER_FLAG, AT(is_accepted)},
    {"root_key_changing", MEMBER_FLAG, AT(is_rewrapping)},
    {"stolen", MEMBER_TEXT, AT(stolen)},
    {"root_keys", MEMBER_COUNT, AT(counts[EXPOSED_ROOT_KEY])},
    {"access_keys", MEMBER_COUNT, AT(counts[EXPOSED_ACCESS_KEY])},
    {"machines", MEMBER_COUNT, AT(counts[EXPOSED_MACHINE])},
    {"kms_keys", MEMBER_COUNT, AT(counts[EXPOSED_KMS_KEY])},
    {"secrets", MEMBER_COUNT, AT(counts[EXPOSED_SECRET])},
    {"secrets_with_rotation", MEMBER_COUNT, AT(rotating)},
};
const struct json_struct exposure_report_json = JSON_STRUCT(report_members);
#undef SELF

struct page {
    const struct service *service;
    const struct view *view;
    struct incident incident;
    const Redoubt__Groups *groups;
    struct exposure_cursor *cursor;
    bool (*each)(void *arg, const struct exposed *item);
    void *arg;
    size_t n_rows;
    bool is_full;
};

/* Moves the cursor to a row. `item` is NULL if the row is not exposed. */
static bool pass(struct page *page, const char *account, const char *name,
                 const struct exposed *item) {
    struct name_place *after = &page->cursor->after;

    (void)snprintf(after->account, sizeof(after->account), "%s", account);
    (void)snprintf(after->name, sizeof(after->name), "%s", name);
    page->is_full = (item != NULL && !page->each(page->arg, item)) || ++page->n_rows >= PAGE_ROWS;
    return !page->is_full;
}

/* Returns true if some keys are still encrypted under a former root key. */
static bool is_rewrapping(const struct service *service) {
    const struct root_key_manager_options options = {.region = service->region,
                                                     .keyring = service->keyring,
                                                     .engine = service->engine,
                                                     .world = service->world};
    struct root_key_status status = {.behind = 0};

    root_key_look(&options, &status);
    return status.behind > 0;
}

/* A site that has replaced the stolen one began after the theft, with a root key of its own. */
static enum errc scan_root_key(struct page *page) {
    const struct incident *incident = &page->incident;
    const char *region = page->service->region;
    struct exposed item = {.kind = EXPOSED_ROOT_KEY, .account = "", .name = region};
    AUTO(root_release) Redoubt__Root *root = NULL;
    AUTO(region_release) Redoubt__Region *record = NULL;
    enum errc code = view_root(page->view, &root);

    code = code == OK ? view_region(page->view, &record) : code;
    if (code != OK || !tls_hosts_have(incident->regions, region, strlen(region)) ||
        (record != NULL && record->began_ms >= incident->started_ms)) {
        return code;
    }
    item.rotates = root != NULL && root->since_ms >= incident->started_ms;
    if (!item.rotates || (incident->safe_ms == 0 && is_rewrapping(page->service))) {
        (void)page->each(page->arg, &item);
    }
    return OK;
}

static bool visit_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct page *page = arg;
    struct exposed item = {.kind = (enum exposed_kind)page->cursor->kind};

    if (item.kind == EXPOSED_MACHINE && incident_exposes_machine(&page->incident, entry->machine)) {
        item.account = entry->machine->account;
        item.name = entry->machine->name;
    } else if (item.kind == EXPOSED_ACCESS_KEY &&
               incident_exposes_access_key(&page->incident, entry->access_key)) {
        item.account = entry->access_key->account;
        item.name = entry->access_key->id;
        item.user = entry->access_key->user != NULL ? entry->access_key->user : "root";
    }
    return pass(page, "", name, item.name != NULL ? &item : NULL);
}

static bool visit_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct page *page = arg;
    const struct exposed item = {.kind = EXPOSED_KMS_KEY, .account = account, .name = key->id};

    return pass(page, account, key->id,
                kms_material_ms(key) < page->incident.keys_ms ? &item : NULL);
}

/* Each secret counts in one region. With alternating users, the previous password works too. */
static bool visit_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct page *page = arg;
    const Redoubt__Rotation *rotation = secret->rotation;
    const bool is_writable = primary_is_writable(page->groups, place, secret);
    const bool is_foreign = secret->replica_of != NULL && secret->group == NULL &&
                            !service_shares_identities(page->service, secret->replica_of->region);
    const bool has_function = rotation != NULL && rotation->function_arn != NULL;
    const struct exposed item = {.kind = EXPOSED_SECRET,
                                 .account = place->account,
                                 .name = place->name,
                                 .secret = secret,
                                 .rotates = is_writable && has_function && rotation->enabled &&
                                            secret->type == NULL};
    const bool is_exposed = (is_writable || is_foreign) && !secret->has_deletion_ms &&
                            (incident_exposes_version(&page->incident, secret,
                                                      version_labelled(secret, "AWSCURRENT")) ||
                             (has_function && managed_is_alternating(rotation->function_arn) &&
                              incident_exposes_version(&page->incident, secret,
                                                       version_labelled(secret, "AWSPREVIOUS"))));

    return pass(page, place->account, place->name, is_exposed ? &item : NULL);
}

static enum errc scan_kind(struct page *page) {
    const struct name_place after = page->cursor->after;
    const bool is_first = after.name[0] == '\0';

    switch (page->cursor->kind) {
    case EXPOSED_ROOT_KEY:
        return scan_root_key(page);
    case EXPOSED_ACCESS_KEY:
        return view_each_directory_entry(page->view, "access-key/", after.name, visit_entry, page);
    case EXPOSED_MACHINE:
        return view_each_directory_entry(page->view, "machine/", after.name, visit_entry, page);
    case EXPOSED_KMS_KEY:
        return is_first
                   ? view_each_key(page->view, NULL, "", visit_key, page)
                   : view_each_key_behind(page->view, after.account, after.name, visit_key, page);
    default:
        return page->cursor->skips_secrets
                   ? OK
                   : view_each_name(page->view, is_first ? NULL : &after, visit_secret, page);
    }
}

enum errc exposure_scan(const struct service *service, const struct view *view,
                        struct exposure_cursor *cursor,
                        bool (*each)(void *arg, const struct exposed *item), void *arg) {
    struct page page = {
        .service = service, .view = view, .cursor = cursor, .each = each, .arg = arg};
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_incident(view, &page.incident);

    cursor->kind = page.incident.is_there ? cursor->kind : EXPOSED_KINDS;
    code = code == OK ? view_groups(view, &groups) : code;
    page.groups = groups;
    while (code == OK && cursor->kind < EXPOSED_KINDS && !page.is_full) {
        code = scan_kind(&page);
        if (!page.is_full) {
            *cursor = (struct exposure_cursor){.kind = cursor->kind + 1,
                                               .skips_secrets = cursor->skips_secrets};
        }
    }
    return code;
}

static bool count_item(void *arg, const struct exposed *item) {
    struct exposure_report *report = arg;

    report->counts[item->kind]++;
    report->rotating += item->kind == EXPOSED_SECRET && item->rotates;
    report->is_rewrapping = item->kind == EXPOSED_ROOT_KEY ? item->rotates : report->is_rewrapping;
    return true;
}

/* The times are those of the first page, so the counts are never older than they say. */
enum errc exposure_count(const struct service *service, const struct view *view,
                         struct exposure_cursor *cursor, struct exposure_report *report) {
    struct incident incident;
    const enum errc code = view_incident(view, &incident);

    if (incident.is_there && report->closed_ms == 0) {
        report->closed_ms = incident.closed_ms;
        report->started_ms = incident.started_ms;
        report->keys_ms = incident.keys_ms;
        report->safe_ms = incident.safe_ms;
        report->is_accepted = cursor->skips_secrets = incident.is_accepted;
        memcpy(report->stolen, incident.stolen, sizeof(report->stolen));
    }
    return code == OK ? exposure_scan(service, view, cursor, count_item, report) : code;
}

uint64_t exposure_total(const struct exposure_report *report) {
    uint64_t total = report->closed_ms != 0 && report->safe_ms == 0;

    for (size_t i = 0; i < EXPOSED_KINDS; i++) {
        total += report->counts[i];
    }
    return total;
}

bool exposure_of_credentials(const struct service *service) {
    const struct credentials *credentials = service->credentials;
    struct view *view = view_new(service->engine);
    struct incident incident;
    const bool is_there = view != NULL && view_incident(view, &incident) == OK && incident.is_there;
    uint64_t mark = 0;

    view_free(view);
    for (size_t i = 0; is_there && credentials != NULL && credentials_mark(credentials, i, &mark);
         i++) {
        for (size_t k = 0; k < incident.n_credentials; k++) {
            if (incident.credentials[k] == mark) {
                return true;
            }
        }
    }
    return false;
}
