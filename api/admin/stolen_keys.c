/* Replaces the keys of the directory after a theft, keeps the record of that theft, and lists what
 * is still exposed (docs/stolen.md). `redoubt rekey` calls the steps in the order of their table.
 * Each step may be repeated. */
#include "api/access/session_keys.h"
#include "api/admin/admin.h"
#include "api/iam/iam_directory.h"
#include "api/status/exposure.h"
#include "base/log.h"
#include "base/node_id.h"
#include "crypto/tls/tls_hosts.h"
#include "replication/groups/witness_seal.h"
#include "storage/directory_seal.h"

#include <stdlib.h>

enum { SEALED_MAX = 256, MARKS_TEXT = INCIDENT_CREDENTIALS * (NODE_ID_TEXT + 1), PAGE_ROWS = 200 };

#define STEP_IN(X)                                                                                 \
    IN_HOW(X, F_REQ)                                                                               \
    IN_AFTER(X)                                                                                    \
    IN_ID(X, witness_key, F_NONE)                                                                  \
    X(INT, started_ms, "started_ms", F_NONE, 1, INT64_MAX, NULL)                                   \
    IN_TEXT(X, stolen, F_NONE, INCIDENT_NAMES - 1)                                                 \
    IN_TEXT(X, regions, F_NONE, INCIDENT_NAMES - 1) IN_TEXT(X, credentials, F_UNTOLD, MARKS_TEXT)
#define PAGE_IN(X) IN_AFTER(X)
DECLARE_SHAPE_STRUCT(in, STEP_IN)
OP_IN_SUBSET(step, STEP_IN)
OP_IN_SUBSET(page, PAGE_IN)

#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, kind)                                                                       \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, user) OUT_MEMBER(X, BOOL, rotates)
OP_PART(ROW)

#define STEP_OUT(X) OUT_MEMBER(X, STR, witness_key) OUT_MEMBER(X, STR, next)
#define LIST_OUT(X) OUT_LIST(X, exposed, part_shape) OUT_MEMBER(X, STR, next)
#define OUT(X)      OUT_MEMBER(X, STR, witness_key) LIST_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(stepped, STEP_OUT)
OP_OUT_SUBSET(listed, LIST_OUT)

static enum errc propose(struct task *task, struct iam_change *change, task_fn *then) {
    struct op_command command = {.message = NULL};
    const enum errc code = iam_propose(task->context, change, NULL, &command);

    return code == OK ? task_propose(task, command.type, command.message, then) : code;
}

/* Gives the entry a new random secret, which lives in the arena. */
static enum errc renew_secret(struct task *task, Redoubt__DirectoryEntry *entry) {
    struct secret *key = op_new_secret(task->arena, KEYRING_KEY);
    struct directory_secret place;
    AUTO(buf_fini) struct buf sealed;
    uint8_t *kept = arena_alloc(task->arena, SEALED_MAX);

    buf_init(&sealed, SEALED_MAX);
    if (key == NULL || kept == NULL) {
        return ERR_NO_MEMORY;
    }
    world_random(task->service->world, key->data, key->len);
    const enum errc code =
        directory_secret_seal(task->service->keyring, LEVEL_OF_REKEYING, entry, key, &sealed);

    CHECK(directory_secret(entry, &place));
    if (code == OK) {
        *place.sealed = (ProtobufCBinaryData){sealed.len, memcpy(kept, sealed.data, sealed.len)};
    }
    return code;
}

/* --- the record --- */

/* Reads the record for a change that stores it again. Only `open` may create it. */
static enum errc edit_record(struct task *task, struct iam_change *change, bool may_create,
                             Redoubt__Incident **ret) {
    Redoubt__DirectoryEntry fresh = REDOUBT__DIRECTORY_ENTRY__INIT, *entry = NULL;
    Redoubt__Incident none = REDOUBT__INCIDENT__INIT;
    const enum errc code = iam_read(task->context, change, DIRECTORY_INCIDENT, INCIDENT_ID, &entry);

    if (code != OK) {
        return code;
    }
    if (entry == NULL && !may_create) {
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "No theft is on record. Begin with `redoubt rekey stolen`.");
        return ERR_INVALID_REQUEST;
    }
    none.stolen = none.regions = op_lend("");
    fresh.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_INCIDENT;
    fresh.incident = &none;
    entry = entry != NULL ? entry : iam_copy(task->context, &fresh);
    if (entry == NULL) {
        return ERR_NO_MEMORY;
    }
    iam_put(change, entry);
    *ret = entry->incident;
    return OK;
}

/* Returns the entries of both lists. If they do not fit, the oldest are left out. */
static char *join_lists(struct task *task, const char *newer, const char *older) {
    char *all = arena_alloc(task->arena, INCIDENT_NAMES);
    const char *rest = arena_printf(task->arena, "%s,%s", newer, older), *entry;
    size_t len;

    while (all != NULL && rest != NULL && tls_hosts_next(&rest, &entry, &len)) {
        (void)tls_hosts_append(all, INCIDENT_NAMES, entry, len);
    }
    return all;
}

/* A second theft takes over the names and regions of a first one that is not over. */
static enum errc open_record(struct task *task, struct iam_change *change) {
    const struct in *in = task->in;
    uint64_t *marks = arena_alloc(task->arena, INCIDENT_CREDENTIALS * sizeof(*marks));
    const char *rest = in->credentials, *word;
    Redoubt__Incident *record = NULL;
    const enum errc code = marks != NULL ? edit_record(task, change, true, &record) : ERR_NO_MEMORY;
    size_t len, n = 0;

    if (code != OK || record->started_ms == in->started_ms.value) {
        task->record.is_skipped = code == OK;
        return code;
    }
    const bool is_over = record->safe_ms != 0;

    while (n < INCIDENT_CREDENTIALS && tls_hosts_next(&rest, &word, &len)) {
        const char *mark = arena_strndup(task->arena, word, len);

        n += mark != NULL && node_id_read(mark, &marks[n]);
    }
    record->credentials = marks;
    record->n_credentials = n;
    record->stolen = join_lists(task, in->stolen, is_over ? "" : record->stolen);
    record->regions = join_lists(task, in->regions, is_over ? "" : record->regions);
    FIELD_SET(record, started_ms, in->started_ms.value);
    FIELD_SET(record, closed_ms, task->context->now_ms);
    record->has_safe_ms = record->has_rotate_ms = record->has_is_accepted = false;
    return task->arena->failed ? ERR_NO_MEMORY : propose(task, change, task_done);
}

/* Every region acts on this note, and on the next one, when it has copied the record. */
static enum errc note_new_keys(struct task *task) {
    struct iam_change *change = iam_change_new(task->context);
    uint8_t *salt = arena_alloc(task->arena, KEYRING_SALT);
    const int64_t now_ms = task->context->now_ms;
    Redoubt__Incident *record = NULL;
    const enum errc code =
        change != NULL && salt != NULL ? edit_record(task, change, false, &record) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    world_random(task->service->world, salt, KEYRING_SALT);
    FIELD_SET(record, token_salt, ((ProtobufCBinaryData){KEYRING_SALT, salt}));
    FIELD_SET(record, keys_ms, now_ms > record->closed_ms ? now_ms : record->closed_ms);
    return propose(task, change, task_done);
}

static enum errc request_rotations(struct task *task, struct iam_change *change) {
    Redoubt__Incident *record = NULL;
    const enum errc code = edit_record(task, change, false, &record);

    if (code != OK) {
        return code;
    }
    FIELD_SET(record, safe_ms, record->safe_ms != 0 ? record->safe_ms : task->context->now_ms);
    FIELD_SET(record, rotate_ms, task->context->now_ms);
    record->has_is_accepted = false;
    return propose(task, change, task_done);
}

/* Before the rotations are requested, the thief may still have sessions. */
static enum errc set_accepted(struct task *task, struct iam_change *change, bool is_accepted) {
    Redoubt__Incident *record = NULL;
    const enum errc code = edit_record(task, change, false, &record);

    if (code != OK) {
        return code;
    }
    if (record->safe_ms == 0) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The thief may still have keys or sessions. Follow `redoubt status` until "
                       "`redoubt rekey secrets` has run.");
    }
    FIELD_SET(record, is_accepted, is_accepted);
    return propose(task, change, task_done);
}

static enum errc accept_values(struct task *task, struct iam_change *change) {
    return set_accepted(task, change, true);
}

static enum errc undo_acceptance(struct task *task, struct iam_change *change) {
    return set_accepted(task, change, false);
}

/* --- the keys --- */

/* An interrupted run may have left a pending key. That key is replaced instead of used, because a
 * site that has copied it from a witness lacks its secret. */
static enum errc add_witness_key(struct task *task, struct iam_change *change) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT, *former = NULL;
    Redoubt__WitnessKey key = REDOUBT__WITNESS_KEY__INIT;
    struct witness_keys keys;
    enum errc code = witness_keys_read(task->view, &keys);

    if (code != OK || keys.newest == 0) {
        task->record.is_skipped = code == OK;
        return code;
    }
    FIELD_SET(&key, number, keys.is_pending ? keys.newest : keys.newest + 1);
    if (key.number > WITNESS_KEYS_MAX) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "The key for witnesses cannot be replaced more than %d times.",
                       WITNESS_KEYS_MAX - 1);
    }
    key.has_secret = key.has_id = key.has_is_pending = key.is_pending = true;
    world_random(task->service->world, &key.id, sizeof(key.id));
    key.id |= 1;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY;
    entry.witness_key = &key;
    ((struct out *)task->out)->witness_key =
        arena_strdup(task->arena, node_id_text(key.id, (char[NODE_ID_TEXT + 1]){""}));
    const char *name = arena_printf(task->arena, "%u", (unsigned)key.number);

    code = name != NULL ? renew_secret(task, &entry) : ERR_NO_MEMORY;
    code =
        code == OK ? iam_read(task->context, change, DIRECTORY_WITNESS_KEY, name, &former) : code;
    Redoubt__DirectoryEntry *kept = code == OK ? iam_copy(task->context, &entry) : NULL;

    if (kept == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    iam_put(change, kept);
    return propose(task, change, task_done);
}

static enum errc use_witness_key(struct task *task, struct iam_change *change) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct witness_keys keys;
    enum errc code = witness_keys_read(task->view, &keys);
    const char *name = arena_printf(task->arena, "%u", (unsigned)keys.newest);

    code = code == OK && name == NULL ? ERR_NO_MEMORY : code;
    code = code == OK ? iam_read(task->context, change, DIRECTORY_WITNESS_KEY, name, &entry) : code;
    if (code != OK) {
        return code;
    }
    if (entry == NULL || keys.id == 0 ||
        keys.id != admin_id(((const struct in *)task->in)->witness_key)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The home of the identities lacks the new key for witnesses. Run the "
                       "command again.");
    }
    entry->witness_key->has_is_pending = false;
    iam_put(change, entry);
    return propose(task, change, task_done);
}

struct batch {
    struct task *task;
    Redoubt__DirectoryEntry *entries[LIMIT_DIRECTORY_CHANGES / 2];
    size_t n;
};

static bool add_to_batch(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct batch *batch = arg;

    batch->entries[batch->n++] = iam_copy(batch->task->context, entry);
    if (batch->n < ARRAY_LEN(batch->entries)) {
        return true;
    }
    ((struct out *)batch->task->out)->next = arena_strdup(batch->task->arena, name);
    return false;
}

/* A machine keeps working with the certificate on record. Without one, a new key would lock it out,
 * so it stays exposed, unless it has no valid certificate anyway. */
static enum errc renew_machine(struct task *task, struct iam_change *change,
                               const Redoubt__DirectoryEntry *listed, bool *has_changed) {
    const Redoubt__Machine *seen = listed->machine;
    const int64_t now_ms = task->context->now_ms;
    Redoubt__DirectoryEntry *entry = NULL;

    if (seen->has_enrolled_ms && seen->certificate == NULL &&
        now_ms < seen->renewed_ms + seen->lifetime_seconds * 1000LL) {
        return OK;
    }
    task->context->account = seen->account;
    const enum errc code = iam_read(task->context, change, DIRECTORY_MACHINE, seen->name, &entry);

    if (code != OK || entry == NULL) {
        return code;
    }
    FIELD_SET(entry->machine, authority_ms, now_ms);
    iam_put(change, entry);
    *has_changed = true;
    return renew_secret(task, entry);
}

/* A restore recognizes the deployment's own settings by this fingerprint (stored_settings.h). */
static enum errc stamp_settings(struct task *task, struct iam_change *change,
                                const Redoubt__DirectoryEntry *listed, bool *has_changed) {
    char *fingerprint = arena_alloc(task->arena, 2 * DIGEST_SIZE + 1);
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = fingerprint != NULL
                         ? tls_fingerprint(task->service->peer_ca, fingerprint, task->err)
                         : ERR_NO_MEMORY;

    code = code == OK ? iam_read(task->context, change, DIRECTORY_SETTINGS, listed->settings->scope,
                                 &entry)
                      : code;
    if (code == OK && entry != NULL) {
        entry->settings->authority = fingerprint;
        iam_put(change, entry);
        *has_changed = true;
    }
    return code;
}

typedef enum errc entry_fn(struct task *task, struct iam_change *change,
                           const Redoubt__DirectoryEntry *seen, bool *has_changed);

/* Changes one page of the entries whose names begin with `prefix`. */
static enum errc change_page(struct task *task, struct iam_change *change, const char *prefix,
                             entry_fn *each) {
    const struct in *in = task->in;
    struct batch batch = {.task = task};
    bool has_changed = false;

    if (in->after[0] != '\0' && strncmp(in->after, prefix, strlen(prefix)) != 0) {
        return admin_bad_cursor(task);
    }
    enum errc code = view_each_directory_entry(task->view, prefix, in->after, add_to_batch, &batch);

    for (size_t i = 0; code == OK && i < batch.n; i++) {
        code = batch.entries[i] != NULL ? each(task, change, batch.entries[i], &has_changed)
                                        : ERR_NO_MEMORY;
    }
    task->record.is_skipped = code == OK && !has_changed;
    return code == OK && has_changed ? propose(task, change, task_done) : code;
}

static enum errc renew_machines(struct task *task, struct iam_change *change) {
    return change_page(task, change, "machine/", renew_machine);
}

static enum errc stamp_all_settings(struct task *task, struct iam_change *change) {
    return change_page(task, change, "settings/", stamp_settings);
}

static enum errc replace_session_keys(struct task *task, struct iam_change *change) {
    const struct session_keys_maker maker = {.region = task->service->region,
                                             .identity_home = task->service->identity_home,
                                             .keyring = task->service->keyring,
                                             .world = task->service->world};
    struct proposal *proposal = NULL;
    Redoubt__Incident *record = NULL;
    enum errc code = edit_record(task, change, false, &record);

    code = code == OK ? session_keys_replace(&maker, task->view, task->context->now_ms, &proposal)
                      : code;
    if (code == OK && proposal == NULL) {
        return err_set(task->err, ERR_UNAVAILABLE, "The home of the identities has moved.");
    }
    return code == OK ? task_submit(task, proposal, note_new_keys) : code;
}

static const struct step {
    const char *name;
    enum errc (*run)(struct task *task, struct iam_change *change);
} steps[] = {
    {"open", open_record},
    {"add-witness-key", add_witness_key},
    {"use-witness-key", use_witness_key},
    {"machines", renew_machines},
    {"keys", replace_session_keys},
    {"settings", stamp_all_settings},
    {"rotate", request_rotations},
    {"accept", accept_values},
    {"undo-accept", undo_acceptance},
};

static enum errc replace_keys(struct task *task) {
    const struct in *in = task->in;
    struct iam_change *change = iam_change_new(task->context);

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        if (strcmp(in->how, steps[i].name) == 0 && (i > 0 || in->started_ms.present)) {
            const enum errc code =
                change != NULL ? task_require_level(task, LEVEL_OF_REKEYING, "Replacing keys")
                               : ERR_NO_MEMORY;

            return code == OK ? steps[i].run(task, change) : code;
        }
    }
    return err_set(task->err, ERR_MALFORMED,
                   "\"how\" must name a step of `redoubt rekey`, and open needs \"started_ms\".");
}

/* The thief has the administrators' access keys, so no signed request may take these steps. */
const struct op op_admin_replace_keys = {
    ADMIN_OP(WRITE, "ReplaceKeys", "POST /v1/rekey/keys", FOR_SOCKET | VIA_PEER),
    .summary = "Take one step of `redoubt rekey` in the identities",
    .in = &step_shape,
    .out = &stepped_shape,
    .admin.site = RUNS_AT_HOME,
    .admin.run = replace_keys,
};

/* --- ListExposed --- */

static bool list_item(void *arg, const struct exposed *item) {
    static const char *const kinds[EXPOSED_KINDS] = {"root key", "access key", "machine", "KMS key",
                                                     "secret"};
    struct task *task = arg;
    struct shape_list *list = &((struct out *)task->out)->exposed;

    ((struct part *)list->items)[list->n++] =
        (struct part){.kind = kinds[item->kind],
                      .account = arena_strdup(task->arena, item->account),
                      .name = arena_strdup(task->arena, item->name),
                      .user = item->user != NULL ? arena_strdup(task->arena, item->user) : NULL,
                      .rotates = {.present = item->secret != NULL, .value = item->rotates}};
    return list->n < PAGE_ROWS;
}

/* A cursor has the form KIND:ACCOUNT:NAME. */
static bool read_cursor(const char *text, struct exposure_cursor *ret) {
    const size_t len = text[0] != '\0' && text[1] == ':' ? strcspn(text + 2, ":") : 0;
    const char *name = text + 2 + len + 1;

    ret->kind = (unsigned)(text[0] - '0');
    if (ret->kind >= EXPOSED_KINDS || text[1] != ':' || text[2 + len] != ':' ||
        len > LIMIT_ACCOUNT || strlen(name) > LIMIT_NAME) {
        return false;
    }
    memcpy(ret->after.account, text + 2, len);
    memcpy(ret->after.name, name, strlen(name));
    return (len == LIMIT_ACCOUNT) == (ret->kind >= EXPOSED_KMS_KEY);
}

static enum errc list_exposed(struct task *task) {
    const char *after = ((const struct in *)task->in)->after;
    struct exposure_cursor cursor = {.kind = 0};
    struct out *out = task->out;

    if (after[0] != '\0' && !read_cursor(after, &cursor)) {
        return admin_bad_cursor(task);
    }
    struct incident incident;
    enum errc code = view_incident(task->view, &incident);

    if (code == OK && !incident.is_there) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "No theft is on record in %s. If one was reported in another region, "
                       "`redoubt status` says why the record has not arrived.",
                       task->service->region);
    }
    code = code == OK ? admin_list_new(task, &out->exposed, &part_shape, PAGE_ROWS) : code;
    code = code == OK ? exposure_scan(task->service, task->view, &cursor, list_item, task) : code;
    if (cursor.kind < EXPOSED_KINDS) {
        out->next = arena_printf(task->arena, "%u:%s:%s", cursor.kind, cursor.after.account,
                                 cursor.after.name);
    }
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_list_exposed = {
    ADMIN_OP(READ, "ListExposed", "POST /v1/rekey/exposed", FOR_SOCKET),
    .summary = "List the keys and secrets of this region that a thief may still have",
    .in = &page_shape,
    .out = &listed_shape,
    .admin.site = RUNS_HERE,
    .admin.run = list_exposed,
};
