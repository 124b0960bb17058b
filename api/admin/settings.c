/* Lists and changes the settings that the directory stores for many nodes (docs/settings.md). */
#include "api/admin/admin.h"
#include "api/admin/endpoint_guard.h"
#include "api/admin/groups/group_admission.h"
#include "api/iam/iam_directory.h"
#include "api/shared_settings.h"
#include "base/log.h"
#include "crypto/tls/tls.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <stdlib.h>

enum { VALUES_MAX = 128, SCOPES_MAX = LIMIT_PEERS + 2, DOCUMENT_MAX = 64 * 1024 };

#define IN(X)                                                                                      \
    IN_TEXT(X, scope, F_REQ, LIMIT_REGION_NAME)                                                    \
    IN_TEXT(X, document, F_REQ | F_UNTOLD, DOCUMENT_MAX) IN_HOW(X, F_NONE)
OP_IN(IN)

#define SETTING(X) OUT_MEMBER(X, STR, scope) OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, value)
#define CHANGE(X)  OUT_MEMBER(X, STR, change) SETTING(X) OUT_MEMBER(X, STR, former)
DECLARE_SHAPE_STRUCT(part, CHANGE)
OP_SHAPE(setting, struct part, OP_FIELD_PART, SETTING)
OP_SHAPE(change, struct part, OP_FIELD_PART, CHANGE)

#define LISTED_OUT(X) OUT_LIST(X, settings, setting_shape)
#define CHANGED_OUT(X)                                                                             \
    OUT_LIST(X, changes, change_shape) OUT_MEMBER(X, BOOL, done) OUT_MEMBER(X, STR, unchecked)
#define OUT(X) LISTED_OUT(X) CHANGED_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(listed, LISTED_OUT)
OP_OUT_SUBSET(changed, CHANGED_OUT)

/* --- ListSettings --- */

static bool list_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct task *task = arg;
    struct shape_list *list = &((struct out *)task->out)->settings;
    const Redoubt__DirectoryEntry *copy = iam_copy(task->context, entry);

    for (size_t i = 0;
         copy != NULL && i < copy->settings->n_values && list->n < (size_t)SCOPES_MAX * VALUES_MAX;
         i++) {
        const Redoubt__Tag *pair = copy->settings->values[i];

        ((struct part *)list->items)[list->n++] =
            (struct part){.scope = copy->settings->scope, .name = pair->key, .value = pair->value};
    }
    return copy != NULL;
}

static enum errc each_scope(struct task *task,
                            bool (*each)(void *, const char *, const Redoubt__DirectoryEntry *),
                            void *arg) {
    struct directory_name prefix;

    CHECK(directory_prefix(&prefix, DIRECTORY_SETTINGS, ""));
    return view_each_directory_entry(task->view, prefix.text, "", each, arg);
}

static enum errc list_settings(struct task *task) {
    enum errc code = admin_list_new(task, &((struct out *)task->out)->settings, &setting_shape,
                                    (size_t)SCOPES_MAX * VALUES_MAX);

    code = code == OK ? each_scope(task, list_entry, task) : code;
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_list_settings = {
    ADMIN_OP(READ, "ListSettings", "POST /v1/settings/list", FOR_ADMINISTRATORS),
    .summary = "List the stored settings of all scopes ([settings.md](settings.md))",
    .in = &op_nothing_shape,
    .out = &listed_shape,
    .admin.site = RUNS_HERE,
    .admin.run = list_settings,
};

/* --- ChangeSettings --- */

struct revision {
    Redoubt__DirectoryEntry entry;
    Redoubt__Settings settings;
    Redoubt__Tag pairs[VALUES_MAX], *values[VALUES_MAX];
    char authority[65];
    struct iam_change *change;
    struct endpoint_guard guard;
};

static void note_change(struct task *task, const char *name, const char *former,
                        const char *value) {
    struct shape_list *changes = &((struct out *)task->out)->changes;

    if (former == NULL ? value != NULL : value == NULL || strcmp(former, value) != 0) {
        ((struct part *)changes->items)[changes->n++] =
            (struct part){.change = former == NULL  ? "+"
                                    : value == NULL ? "-"
                                                    : "~",
                          .scope = ((const struct in *)task->in)->scope,
                          .name = name,
                          .value = value,
                          .former = former};
    }
}

/* The revision borrows both texts. */
static enum errc keep(struct task *task, struct revision *next, const char *name,
                      const char *value) {
    const size_t n = next->settings.n_values;

    if (n == VALUES_MAX) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED, "A scope has at most %d settings.",
                       VALUES_MAX);
    }
    redoubt__tag__init(&next->pairs[n]);
    next->pairs[n].key = op_lend(name);
    next->pairs[n].value = op_lend(value);
    next->values[next->settings.n_values++] = &next->pairs[n];
    return OK;
}

static int by_name(const void *a, const void *b) {
    return strcmp((*(Redoubt__Tag *const *)a)->key, (*(Redoubt__Tag *const *)b)->key);
}

static enum errc revise(struct task *task, const Redoubt__DirectoryEntry *former, json_t *document,
                        struct revision *next) {
    const bool prunes = admin_how_has(((const struct in *)task->in)->how, "prune");
    enum errc code = OK;
    const char *key;
    json_t *given;

    for (size_t i = 0; code == OK && former != NULL && i < former->settings->n_values; i++) {
        const Redoubt__Tag *pair = former->settings->values[i];

        if (json_object_get(document, pair->key) == NULL && prunes) {
            note_change(task, pair->key, pair->value, NULL);
        } else if (json_object_get(document, pair->key) == NULL) {
            code = keep(task, next, pair->key, pair->value);
        }
    }
    json_object_foreach(document, key, given) {
        const char *name = arena_strdup(task->arena, key);
        const char *value =
            json_is_string(given) ? arena_strdup(task->arena, json_string_value(given)) : NULL;

        if (code != OK || task->arena->failed) {
            return code != OK ? code : ERR_NO_MEMORY;
        }
        if (value == NULL && !json_is_null(given)) {
            return err_set(task->err, ERR_MALFORMED, "%.64s: The value must be a string, or null.",
                           name);
        }
        /* A setting that is stored can be removed, even if this release does not know its name. */
        if (value == NULL && settings_entry_find(former, name) == NULL) {
            code = task->service->check_setting(NULL, name, NULL, task->err);
        }
        note_change(task, name, settings_entry_find(former, name), value);
        code = value != NULL ? keep(task, next, name, value) : code;
    }
    qsort(next->values, next->settings.n_values, sizeof(next->values[0]), by_name);
    return code;
}

static bool is_witness(const struct task *task, const char *scope) {
    return task->service->regions != NULL &&
           peer_regions_have_witness(task->service->regions, scope);
}

static enum errc check_values(struct task *task, Redoubt__DirectoryEntry *next) {
    const struct shape_list *changes = &((struct out *)task->out)->changes;
    const struct part *rows = changes->items;
    struct shared_settings after = {.of_all = next};
    enum errc code = OK;

    if (strcmp(next->settings->scope, SETTINGS_OF_ALL) != 0) {
        after.of_region = next;
        code = iam_read(task->context, NULL, DIRECTORY_SETTINGS, SETTINGS_OF_ALL, &after.of_all);
    }
    for (size_t i = 0; code == OK && i < changes->n; i++) {
        if (rows[i].value != NULL && is_witness(task, rows[i].scope) &&
            !setting_is_for_witness(rows[i].name)) {
            code = err_set(task->err, ERR_INVALID_PARAMETER,
                           "%s is a witness, and follows only the settings of metrics and the log.",
                           rows[i].scope);
        } else if (rows[i].value != NULL) {
            code = task->service->check_setting(&after, rows[i].name, rows[i].value, task->err);
        }
    }
    return code;
}

static bool count_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    return ++*(size_t *)arg < SCOPES_MAX;
}

/* A mistyped region would store settings that nobody follows. */
static enum errc check_new_scope(struct task *task, const char *scope) {
    size_t n = 0;
    const enum errc code = each_scope(task, count_entry, &n);

    if (strcmp(scope, SETTINGS_OF_ALL) != 0 && strcmp(scope, task->service->region) != 0 &&
        !service_shares_identities(task->service, scope) && !is_witness(task, scope)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "%s is not a region that shares its identities with %s. An isolated region "
                       "does not follow these settings.",
                       scope, task->service->region);
    }
    return code == OK && n >= SCOPES_MAX
               ? err_set(task->err, ERR_LIMIT_EXCEEDED,
                         "Too many regions have settings. Remove those of former regions.")
               : code;
}

/* The audit record has every value, because a value can be a destination for data. */
static enum errc changed(struct task *task) {
    struct out *out = task->out;

    out->done = op_bool(true);
    shape_encode(&changed_shape, out, &task->record.results);
    buf_append_u8(&task->record.results, '\n');
    LOG_INFO("admin.settings", F_STR("scope", ((const struct in *)task->in)->scope),
             F_U64("changes", out->changes.n));
    return OK;
}

static enum errc propose(struct task *task) {
    const struct in *in = task->in;
    struct revision *next = task->work;
    struct iam_change *change = next->change;
    const Redoubt__DirectoryEntry *former = next->guard.former;
    struct out *out = task->out;
    struct op_command command = {.message = NULL};
    const bool is_dry = admin_how_has(in->how, "dry-run");
    enum errc code = endpoint_guard_finish(task, &next->guard, &out->unchecked);

    out->done = op_bool(!is_dry && out->changes.n == 0);
    if (code == OK && out->changes.n > 0) {
        if (next->settings.n_values > 0) {
            iam_put(change, &next->entry);
        } else {
            iam_delete(change, former);
        }
        code = iam_propose(task->context, change, NULL, &command);
    }
    task->record.is_skipped = code == OK && (is_dry || out->changes.n == 0);
    return code != OK || task->record.is_skipped
               ? code
               : task_propose(task, command.type, command.message, changed);
}

static enum errc change_settings(struct task *task) {
    const struct in *in = task->in;
    AUTO(json_text_release)
    json_t *document =
        json_guard_load(in->document, strlen(in->document), JSON_REJECT_DUPLICATES, NULL);
    struct revision *next = task_work_new(task, sizeof(*next), NULL);
    struct iam_change *change = iam_change_new(task->context);
    Redoubt__DirectoryEntry *former = NULL;

    if (!json_is_object(document) || json_object_size(document) > VALUES_MAX) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must be a JSON object with at most %d settings.", VALUES_MAX);
    }
    if (next == NULL || change == NULL ||
        admin_list_new(task, &((struct out *)task->out)->changes, &change_shape,
                       2 * (size_t)VALUES_MAX) != OK) {
        return ERR_NO_MEMORY;
    }
    redoubt__directory_entry__init(&next->entry);
    redoubt__settings__init(&next->settings);
    next->entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS;
    next->entry.settings = &next->settings;
    next->settings.scope = op_lend(in->scope);
    next->settings.values = next->values;
    if (task->service->peer_ca != NULL &&
        tls_fingerprint(task->service->peer_ca, next->authority, NULL) == OK) {
        next->settings.authority = next->authority;
    }
    enum errc code = iam_read(task->context, change, DIRECTORY_SETTINGS, in->scope, &former);

    if (code == OK && former != NULL && former->settings->n_values > VALUES_MAX) {
        code = ERR_CORRUPT;
    }
    code = code == OK ? revise(task, former, document, next) : code;
    code = code == OK ? check_values(task, &next->entry) : code;
    if (code == OK && former == NULL && ((struct out *)task->out)->changes.n > 0) {
        code = check_new_scope(task, in->scope);
    }
    next->change = change;
    next->guard =
        (struct endpoint_guard){.former = former,
                                .next = &next->entry,
                                .accepts_lockout = admin_how_has(in->how, HOW_ACCEPT_LOCKOUT),
                                .then = propose};
    return code == OK ? endpoint_guard_begin(task, &next->guard) : code;
}

static enum errc check_change(struct task *task) {
    const struct in *in = task->in;

    if (strcmp(in->scope, SETTINGS_OF_ALL) != 0 && !region_name_is_valid(in->scope)) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"scope\" must be " SETTINGS_OF_ALL ", or the name of a region.");
    }
    const enum errc code = task->service->check_setting != NULL
                               ? admin_check_how(task, in->how, "dry-run prune " HOW_ACCEPT_LOCKOUT)
                               : ERR_UNAVAILABLE;

    if (code != OK) {
        return code;
    }
    /* The caller needs the permission in every region that would follow the change. */
    return strcmp(in->scope, SETTINGS_OF_ALL) == 0 ? group_authorize_everywhere(task)
                                                   : group_authorize(task, NULL, in->scope);
}

/* Settings choose where backups and audit records go, which key decrypts backups, whose tokens are
 * trusted, and who may state a client's address. The operation therefore equals root. */
const struct op op_admin_change_settings = {
    ADMIN_OP(WRITE, "ChangeSettings", "POST /v1/settings/change", FOR_ADMINISTRATORS | VIA_PEER),
    .summary =
        "Store settings for the region `scope`, or for `all`. `document` is a JSON object "
        "of names and values, in which null removes a setting. `unchecked` names the regions and "
        "nodes that could not check their certificates against a new URL or authority",
    .in = &in_shape,
    .out = &changed_shape,
    .equals_root = true,
    .admin.site = RUNS_AT_HOME,
    .admin.needs_audit_sink = true,
    .admin.check = check_change,
    .admin.run = change_settings,
};
