#include "server/cli/undo_run.h"

#include "api/restore/undo/item_plaintexts.h"
#include "model/json_guard.h"
#include "server/cli/secrets_sink.h"
#include "server/command/progress.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"

#include <stdlib.h>
#include <string.h>

/* A machine that renews its certificate, for example, outdates a batch without changing the plan.
 */
enum { PLANS_MAX = 8 };

static enum errc check_cancelled(const struct undo *undo, struct err *err) {
    return atomic_load(undo->past->is_cancelled)
               ? err_set(err, ERR_UNAVAILABLE, RESTORE_INTERRUPTED)
               : OK;
}

/* Returns the name of a group of the running region, or NULL if the group owns nothing there. */
static const char *live_name(const struct undo *undo, const Redoubt__Group *group) {
    const struct item_source live = {.region = undo->server->region};

    return item_owner(&live, group) != NULL ? group->config->name : NULL;
}

/* --- reading both states --- */

struct reading {
    struct undo *undo;
    struct item_source past;
    const char *group; /* the owner whose items are read, or NULL for the region */
    /* While secrets are compared, `at` is the first item of `page` that has not been passed. */
    Redoubt__RestoreItems *page;
    size_t at;
    size_t n_listed;
};

/* The regional keys of another region have nothing to do with this region's. */
static bool add_past_item(void *arg, const Redoubt__RestoreItem *item, const Redoubt__Group *owner,
                          const char *cursor) {
    struct undo *undo = ((struct reading *)arg)->undo;

    if (item != NULL &&
        (item->entry != NULL || owner != NULL || !backup_past_is_foreign(undo->past))) {
        undo_plan_add(&undo->plan, false, item,
                      live_name(undo, groups_find_owner(undo->past->live->groups, item->key)));
    }
    return true;
}

static enum errc walk_past(struct reading *reading, const char *section, const char *after,
                           item_fn *each, struct err *err) {
    const enum errc code = items_walk(&reading->past, section, after, each, reading);

    return code == OK ? OK
                      : err_set(err, code, "cannot read the %s in the backup: %s", section,
                                errc_sentence(code));
}

static bool is_selected(const struct undo *undo, const char *name, struct item_place *ret) {
    const enum undo_match match =
        item_place_read(name, ret)
            ? undo_choice_match(undo->choice, ITEM_SECRET, ret->account, ret->name)
            : MATCH_NONE;

    return match == MATCH_SELECTED || match == MATCH_NAMED;
}

/* Passes the present secrets before `name`, which the backup lacks. NULL passes all of them. */
static void pass_new_secrets(struct reading *reading, const char *name) {
    struct item_place place;

    for (; reading->at < reading->page->n_items; reading->at++) {
        const Redoubt__RestoreItem *item = reading->page->items[reading->at];

        if (name != NULL && strcmp(item->name, name) >= 0) {
            return;
        }
        if (is_selected(reading->undo, item->name, &place)) {
            undo_plan_add(&reading->undo->plan, true, item, reading->group);
        }
    }
}

static void add_secret(struct undo *undo, const struct item_place *place) {
    if (undo->n_secrets == undo->secrets_room) {
        undo->secrets_room = 2 * undo->secrets_room + RESTORE_ROWS;
        undo->secrets = must_realloc(undo->secrets, undo->secrets_room, sizeof(*undo->secrets));
    }
    memcpy(undo->secrets[undo->n_secrets].account, place->account, sizeof(place->account));
    memcpy(undo->secrets[undo->n_secrets++].name, place->name, sizeof(place->name));
}

/* Both lists are in the order of names, so only the differences have to stay in memory. */
static bool compare_secret(void *arg, const Redoubt__RestoreItem *item, const Redoubt__Group *owner,
                           const char *cursor) {
    struct reading *reading = arg;
    struct undo *undo = reading->undo;
    const Redoubt__RestoreItems *page = reading->page;
    struct item_place place;

    if (page->next != NULL && strcmp(cursor, page->next) > 0) {
        return false;
    }
    if (item == NULL || !item_place_read(item->name, &place) ||
        !texts_are_equal(live_name(undo, groups_find_secret(undo->past->live->groups, place.account,
                                                            place.name)),
                         reading->group)) {
        return true;
    }
    pass_new_secrets(reading, item->name);
    const Redoubt__SecretItem *now =
        reading->at < page->n_items && strcmp(page->items[reading->at]->name, item->name) == 0
            ? page->items[reading->at++]->secret
            : NULL;

    if (is_selected(undo, item->name, &place) && undo->began_ms == 0 &&
        (now == NULL || !texts_are_equal(now->suffix, item->secret->suffix) ||
         !bytes_are_equal(&now->digest, &item->secret->digest))) {
        add_secret(undo, &place);
    }
    return true;
}

static enum errc take_page(struct reading *reading, const char *section, const char *after,
                           struct err *err) {
    const Redoubt__RestoreItems *page = reading->page;
    enum errc code = check_cancelled(reading->undo, err);

    reading->n_listed += page->n_items;
    reading->at = 0;
    if (code == OK && strcmp(section, "secrets") == 0) {
        code = walk_past(reading, section, after, compare_secret, err);
        pass_new_secrets(reading, NULL);
    }
    for (; reading->at < page->n_items; reading->at++) {
        undo_plan_add(&reading->undo->plan, true, page->items[reading->at], reading->group);
    }
    return code;
}

static enum errc read_pages(struct reading *reading, const char *section, struct err *err) {
    AUTO(text_release) char *after = text_dup("");
    enum errc code = OK;

    reading->n_listed = 0;
    while (code == OK && after != NULL) {
        code = live_page_read(reading->undo->server, section, reading->group, after, &reading->page,
                              err);
        code = code == OK ? take_page(reading, section, after, err) : code;
        text_set(&after, code == OK ? reading->page->next : NULL);
    }
    live_page_release(&reading->page);
    return code;
}

/* The primary of each group lists what the group owns. */
static enum errc read_section(struct reading *reading, const char *section, struct err *err) {
    const struct undo *undo = reading->undo;
    const Redoubt__Groups *groups = undo->past->live->groups;
    enum errc code =
        strcmp(section, "secrets") != 0 ? walk_past(reading, section, "", add_past_item, err) : OK;

    reading->group = NULL;
    if (code == OK && (items_are_at_home(section) || !backup_past_is_foreign(undo->past))) {
        code = read_pages(reading, section, err);
    }
    for (size_t i = 0; groups != NULL && !items_are_at_home(section) && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        reading->group = live_name(undo, groups->items[i]);
        if (code == OK && reading->group != NULL &&
            (config->owns_keys || strcmp(section, "secrets") == 0) &&
            (undo->choice->account == NULL ||
             strcmp(undo->choice->account, config->account) == 0)) {
            code = read_pages(reading, section, err);
        }
    }
    return code;
}

/* The home forgets sign-outs and old deletions, so the backed-up log is read as well. */
static enum errc read_withdrawals(struct reading *reading, struct err *err) {
    struct undo *undo = reading->undo;
    const struct restored *restored = &undo->past->restored;
    const enum errc code = read_pages(reading, "deactivations", err);

    undo->plan.doubts_unrecorded_keys = reading->n_listed >= DEACTIVATIONS_MAX &&
                                        (restored->since_why[0] != '\0' || restored->since.is_cut ||
                                         backup_past_is_foreign(undo->past));
    for (size_t i = 0; i < restored->since.n; i++) {
        Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
        char name[ITEM_NAME];

        (void)snprintf(name, sizeof(name), "withdrawal%s",
                       strrchr(restored->since.items[i].name, '/'));
        item.name = name;
        if (restored->since.items[i].is_withdrawn) {
            undo_plan_add(&undo->plan, false, &item, NULL);
        }
    }
    return code == OK ? read_pages(reading, "sign-outs", err) : code;
}

static enum errc make_plan(struct undo *undo, struct err *err) {
    static const char *const key_sections[] = {"keys", "aliases", "grants"};
    const struct backup_past *past = undo->past;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(past->view, &groups);
    struct reading reading = {
        .undo = undo,
        .past = {.view = past->view, .region = past->source.region, .groups = groups}};

    undo_plan_fini(&undo->plan);
    undo->plan = (struct undo_plan){.choice = undo->choice,
                                    .region = past->source.region,
                                    .moment_ms = backup_past_moment(past)};
    code = code == OK ? backup_past_read_groups(undo->past, undo->server, err)
                      : err_default(err, code);
    if (code == OK && undo_choice_wants(undo->choice, 0, ITEM_KEY - 1)) {
        code = read_section(&reading, "directory", err);
        code = code == OK ? read_withdrawals(&reading, err) : code;
    }
    for (size_t i = 0; code == OK && i < ARRAY_LEN(key_sections); i++) {
        if (undo_choice_wants(undo->choice, ITEM_KEY, ITEM_GRANT)) {
            code = read_section(&reading, key_sections[i], err);
        }
    }
    if (code == OK && undo_choice_wants(undo->choice, ITEM_SECRET, ITEM_SECRET)) {
        code = read_section(&reading, "secrets", err);
    }
    if (code == OK) {
        undo_plan_make(&undo->plan);
    }
    return code;
}

/* --- batches --- */

static void note_refusals(struct undo *undo, const json_t *response) {
    const json_t *refusal;
    struct item_place place;
    size_t i;

    json_array_foreach(member_get(response, "refused"), i, refusal) {
        CHECK(item_place_read(member_text(refusal, "name"), &place));
        json_t *row =
            undo_row_new(place.kind, place.account, item_place_label(&place), UNDO_REFUSED);

        undo_row_add(row, "%s", member_text(refusal, "why"));
        CHECK(json_array_append_new(undo->failures, row) == 0);
    }
}

/* Returns ERR_OUTDATED if the running state has changed since the plan was made. */
static enum errc send_batch(struct undo *undo, const struct undo_batch *batch, bool is_dry_run,
                            struct err *err) {
    const struct past_source source = backup_past_secrets(undo->past);
    AUTO(json_text_release)
    json_t *request = MEMBERS("group", batch->group, "how", is_dry_run ? "dry-run" : NULL);
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(buf_fini) struct buf text;

    buf_init(&text, ITEMS_DOCUMENT_MAX);
    enum errc code = check_cancelled(undo, err);

    code = code == OK ? items_encode_with_plaintexts(&source, batch->items, &text, err) : code;
    if (code == OK) {
        member_set(request, "document", json_stringn((const char *)text.data, text.len));
        code = server_retry(undo->server, batch->is_for_home ? "RestoreIdentities" : "RestoreItems",
                            request, &response, err);
    }
    note_refusals(undo, response);
    return code == OK && member_bool(response, "outdated") ? ERR_OUTDATED : code;
}

static enum errc send_batches(struct undo *undo, bool is_dry_run, struct err *err) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < undo->plan.n_batches; i++) {
        code = send_batch(undo, &undo->plan.batches[i], is_dry_run, err);
        progress_show("batches", i + 1, undo->plan.n_batches);
    }
    progress_clear();
    return code;
}

/* --- secrets --- */

struct undo_sink {
    struct restore_sink base;
    struct undo *undo;
    size_t n_seen, n_kept; /* a dry run keeps only the secrets that it would change */
};

static enum errc send_secrets(struct restore_sink *base, const char *account,
                              const struct buf *secrets, bool is_dry_run, struct err *err) {
    const struct undo *undo = ((struct undo_sink *)base)->undo;
    const struct secrets_request how = {.server = undo->server,
                                        .overwrites = undo->choice->takes_namesakes};

    return secrets_send(&how, base, account, secrets, is_dry_run, err);
}

static void report_secret(struct restore_sink *base, const struct restore_row *secret,
                          bool has_failed) {
    struct undo_sink *sink = (struct undo_sink *)base;
    struct undo *undo = sink->undo;
    const bool changes = secret->outcome == RESTORE_RECREATED || secret->outcome == RESTORE_CHANGED;
    const bool stays = secret->outcome == RESTORE_UNCHANGED;

    if (base->is_dry_run && changes) {
        undo->secrets[sink->n_kept++] = undo->secrets[sink->n_seen];
    }
    progress_show("secrets", ++sink->n_seen, undo->n_secrets);
    if (stays ? secret->note[0] == '\0' || !base->is_dry_run : changes && !base->is_dry_run) {
        return;
    }
    json_t *row = undo_row_new(ITEM_SECRET, secret->account, secret->name,
                               changes ? restore_outcome_name(secret->outcome)
                               : stays ? UNDO_KEPT
                                       : UNDO_REFUSED);

    if (secret->outcome == RESTORE_CHANGED &&
        strcmp(secret->then.labels, secret->now.labels) != 0) {
        undo_row_add(row, "Its labels go back to %s.", secret->then.labels);
    }
    if (secret->note[0] != '\0') {
        undo_row_add(row, "%s", secret->note);
    }
    CHECK(json_array_append_new(base->is_dry_run ? undo->rows : undo->failures, row) == 0);
}

static bool key_returns(const void *plan, const char *item) {
    return undo_plan_revives_key(plan, item);
}

static enum errc run_secrets(struct undo *undo, bool is_dry_run, struct err *err) {
    struct past_source source = backup_past_secrets(undo->past);
    struct undo_sink *sink = must_calloc(1, sizeof(*sink));

    sink->undo = undo;
    sink->base.send = send_secrets;
    sink->base.report = report_secret;
    sink->base.is_dry_run = is_dry_run;
    sink->base.is_cancelled = undo->past->is_cancelled;
    source.returns_cb = key_returns;
    source.returns_arg = &undo->plan;
    const enum errc code =
        restore_run_list(&source, undo->secrets, undo->n_secrets, &sink->base, err);

    undo->n_secrets = is_dry_run ? sink->n_kept : undo->n_secrets;
    progress_clear();
    free(sink);
    return code;
}

/* --- the whole --- */

enum errc undo_survey(struct undo *undo, struct err *err) {
    struct backup_past *past = undo->past;

    past->reads_identities = undo_choice_wants(undo->choice, 0, ITEM_KEY - 1);
    enum errc code = past->reads_identities ? backup_past_read_since(past, err) : OK;

    undo->failures = json_array();
    code = code == OK ? make_plan(undo, err) : code;
    code = code == OK ? send_batches(undo, true, err) : code;
    undo->rows = code == OK ? json_copy(undo->plan.rows) : NULL;
    code = code == OK && undo->n_secrets > 0 ? backup_past_read_guards(past, err) : code;
    return code == OK ? run_secrets(undo, true, err) : code;
}

static char *key_of_row(const json_t *row) {
    char *key = json_guard_dump(row, JSON_COMPACT);

    CHECK(key != NULL);
    return key;
}

/* A new plan may do only what the first plan has shown. */
static enum errc check_agreed(const struct undo *undo, struct err *err) {
    AUTO(json_text_release) json_t *agreed = json_object();
    const json_t *row;
    size_t i;

    json_array_foreach(undo->rows, i, row) {
        char *key = key_of_row(row);

        member_set(agreed, key, json_true());
        wipe_free(key);
    }
    json_array_foreach(undo->plan.rows, i, row) {
        char *key = key_of_row(row);
        const bool is_agreed = !undo_row_changes(row) || json_object_get(agreed, key) != NULL;

        wipe_free(key);
        if (!is_agreed) {
            return err_set(err, ERR_OUTDATED,
                           "%s/%s has changed since the plan was made. Completed changes are kept. "
                           "Run the same command again to see the new plan",
                           member_text(row, "kind"), member_text(row, "name"));
        }
    }
    return OK;
}

enum errc undo_apply(struct undo *undo, struct err *err) {
    AUTO(live_page_release) Redoubt__RestoreItems *clock = NULL;
    enum errc code = live_page_read(undo->server, "groups", NULL, "", &clock, err);

    if (code != OK) {
        return code;
    }
    undo->began_ms = clock->now_ms - 1;
    code = send_batches(undo, false, err);
    for (unsigned plans = 1; code == ERR_OUTDATED; plans++) {
        code = plans < PLANS_MAX
                   ? make_plan(undo, err)
                   : err_set(err, ERR_OUTDATED,
                             "the selected items keep changing. Completed changes are "
                             "kept. Stop what changes them, and run the same command "
                             "again");
        code = code == OK ? check_agreed(undo, err) : code;
        if (code != OK) {
            return code;
        }
        code = send_batches(undo, false, err);
    }
    return code == OK ? run_secrets(undo, false, err) : code;
}

void undo_fini(struct undo *undo) {
    undo_plan_fini(&undo->plan);
    json_decref(undo->rows);
    json_decref(undo->failures);
    free(undo->secrets);
}
