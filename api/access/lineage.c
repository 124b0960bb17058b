#include "api/access/lineage.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "storage/directory.h"

#include <string.h>

enum {
    CLOCK_SLACK_MS = 15 * 60 * 1000,
    /* Records expire together at multiples of this time, so that few commands remove them. */
    EXPIRY_STEP_MS = 5 * 60 * 1000,
};

/* A region that is cut off accepts a deactivated key, and issues sessions for it. The key's record
 * must still exist when that region returns. */
#define KEY_RECORD_MS (30LL * 24 * 3600 * 1000)
/* In the row of a key's owner, this person stands for the sessions that name no key, because
 * release 0.4.0 has issued them. No session's name can have a space. */
#define OF_ANY_KEY    "any key"

/* The lowest bit keeps an id from being SIGN_OUT_ALL. */
static uint64_t id_of(const char *text) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(text, strlen(text), digest);
    return get_le64(digest) | 1;
}

uint64_t lineage_person(const char *name) {
    return id_of(name);
}

const char *lineage_identity(const Redoubt__Session *session) {
    if (session->lineage != NULL) {
        return session->lineage->identity;
    }
    return session->entry_id != NULL ? session->entry_id : session->account;
}

/* The caller of STS chooses a session's name. The name may therefore distinguish the guests of one
 * user, but not the strangers who share a role: their provider or certificate has to name them. */
static const char *first_person(const Redoubt__Session *session) {
    const char *name = session->name;

    if (session->entry != NULL && directory_kind_of(session->entry) == DIRECTORY_ROLE) {
        name = session->web_subject != NULL ? session->web_subject : session->source_identity;
    }
    return name != NULL ? name : "";
}

struct sign_out lineage_record(const Redoubt__Session *session, const char *access_key_id) {
    const Redoubt__Lineage *lineage = session->lineage;

    return (struct sign_out){.person = lineage != NULL ? lineage->person
                                                       : lineage_person(first_person(session)),
                             .session = session->has_login ? session->login : id_of(access_key_id),
                             .began_ms = lineage != NULL ? lineage->began_ms : session->issued_ms};
}

/* The result rises with each reactivation and restoration of the key. */
static uint64_t period_of(const Redoubt__AccessKey *key) {
    return key->lifted > key->restored ? key->lifted : key->restored;
}

struct key_state {
    bool is_active;
    uint64_t period;
};

/* A key that the directory lacks counts as inactive. */
static enum errc read_key(const struct view *view, const char *key_id, struct key_state *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    const enum errc code = directory_name(&name, DIRECTORY_ACCESS_KEY, "", key_id)
                               ? view_directory_entry(view, name.text, &entry)
                               : OK;

    *ret = (struct key_state){.is_active = false};
    if (entry != NULL) {
        ret->is_active = entry->access_key->active;
        ret->period = period_of(entry->access_key);
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return code;
}

enum errc lineage_note_key(struct op_context *context, Redoubt__Session *session) {
    struct key_state key;
    const enum errc code = read_key(context->view, context->caller->access_key_id, &key);

    session->origin_key = op_lend(context->caller->access_key_id);
    session->origin_period = key.period;
    session->has_origin_period = key.period != 0;
    return code == OK ? OK : err_default(context->err, code);
}

static void inherit(Redoubt__Lineage *lineage, const struct caller *caller) {
    const Redoubt__Lineage *former = caller->session->lineage;
    const struct sign_out parent = lineage_record(caller->session, caller->access_key_id);

    lineage->identity = op_lend(lineage_identity(caller->session));
    lineage->person = parent.person;
    lineage->began_ms = parent.began_ms;
    lineage->machine = former != NULL ? former->machine : NULL;
    lineage->machine_id = former != NULL ? former->machine_id : NULL;
    if (former != NULL && former->entry != NULL) {
        lineage->entry = former->entry;
        lineage->entry_id = former->entry_id;
    } else if ((caller->session->has_login || caller->session->person) && caller->entry != NULL) {
        lineage->entry = caller->session->entry;
        lineage->entry_id = caller->session->entry_id;
    }
    for (size_t i = 0; former != NULL && i < former->n_ancestors && i < LINEAGE_ANCESTORS_MAX;
         i++) {
        lineage->ancestors[lineage->n_ancestors++] = former->ancestors[i];
    }
    if (lineage->n_ancestors < LINEAGE_ANCESTORS_MAX) {
        lineage->ancestors[lineage->n_ancestors++] = parent.session;
    }
}

enum errc lineage_derive(struct op_context *context, Redoubt__Session *session) {
    const struct caller *caller = context->caller;
    Redoubt__Lineage *lineage = arena_alloc(context->arena, sizeof(*lineage));
    uint64_t *ancestors = arena_alloc(context->arena, LINEAGE_ANCESTORS_MAX * sizeof(*ancestors));

    if (lineage == NULL || ancestors == NULL) {
        return op_no_memory(context);
    }
    redoubt__lineage__init(lineage);
    lineage->has_person = lineage->has_began_ms = true;
    lineage->ancestors = ancestors;
    session->lineage = lineage;
    if (caller->session == NULL) {
        lineage->identity = op_lend(caller->user_id);
        lineage->person = lineage_person(session->name != NULL ? session->name : "");
        lineage->began_ms = context->now_ms;
        return lineage_note_key(context, session);
    }
    inherit(lineage, caller);
    session->parent_key = caller->session->parent_key;
    session->has_parent_fingerprint = caller->session->has_parent_fingerprint;
    session->parent_fingerprint = caller->session->parent_fingerprint;
    session->origin_key = caller->session->origin_key;
    session->has_origin_period = caller->session->has_origin_period;
    session->origin_period = caller->session->origin_period;
    return OK;
}

enum errc lineage_begin(struct op_context *context, Redoubt__Session *session, int64_t began_ms) {
    Redoubt__Lineage *lineage = arena_alloc(context->arena, sizeof(*lineage));

    if (lineage == NULL) {
        return op_no_memory(context);
    }
    redoubt__lineage__init(lineage);
    lineage->has_person = lineage->has_began_ms = true;
    lineage->identity = op_lend(lineage_identity(session));
    lineage->person = lineage_person(first_person(session));
    lineage->began_ms = began_ms;
    session->lineage = lineage;
    return OK;
}

enum errc lineage_bind_machine(struct op_context *context, const Redoubt__DirectoryEntry *machine,
                               Redoubt__Session *session) {
    const enum errc code = lineage_begin(context, session, context->now_ms);
    struct directory_name name;

    if (code != OK) {
        return code;
    }
    CHECK(directory_name_of(&name, machine));
    session->lineage->machine = arena_strdup(context->arena, name.text);
    session->lineage->machine_id = machine->machine->id;
    return op_done(context);
}

enum errc lineage_check_since(const struct view *view, const Redoubt__Session *session,
                              int64_t since_ms) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    const uint64_t person = lineage_person(first_person(session));
    const enum errc code = view_sign_outs(view, lineage_identity(session), &row);

    for (size_t i = 0; code == OK && row != NULL && i < sign_outs_count(&row->records); i++) {
        const struct sign_out record = sign_out_at(&row->records, i);

        if ((record.person == person || record.person == SIGN_OUT_ALL) &&
            record.began_ms >= since_ms) {
            return ERR_EXPIRED_TOKEN;
        }
    }
    return code;
}

struct key_row {
    char identity[SIGN_OUT_IDENTITY_MAX + 1];
};

/* Only a key that a test has seeded can have an id that must be cut. */
static struct key_row row_of_key(const char *key_id) {
    struct key_row row = {""};

    memcpy(row.identity, key_id, strnlen(key_id, SIGN_OUT_IDENTITY_MAX));
    return row;
}

/* A record of a key has the key's period plus one as its person. */
static enum errc check_key(const struct view *view, const Redoubt__Session *session,
                           const char *key_id) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    const int64_t began_ms =
        session->lineage != NULL ? session->lineage->began_ms : session->issued_ms;
    enum errc code = view_sign_outs(view, row_of_key(key_id).identity, &row);
    struct key_state key;

    if (code != OK || row == NULL) {
        return code;
    }
    code = read_key(view, key_id, &key);
    const bool is_period_over = !key.is_active || key.period != session->origin_period;

    for (size_t i = 0; code == OK && i < sign_outs_count(&row->records); i++) {
        const struct sign_out record = sign_out_at(&row->records, i);

        if (began_ms <= record.began_ms ||
            (is_period_over && session->origin_period < record.person)) {
            return ERR_EXPIRED_TOKEN;
        }
    }
    return code;
}

static enum errc check_identity(const struct view *view, const Redoubt__Session *session,
                                const char *access_key_id, bool may_be_of_any_key) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    const enum errc code = view_sign_outs(view, lineage_identity(session), &row);

    if (code != OK || row == NULL || row->records.len == 0) {
        return code;
    }
    const Redoubt__Lineage *lineage = session->lineage;
    const struct sign_out own = lineage_record(session, access_key_id);
    bool has_ended = sign_outs_end(&row->records, own.person, own.session, own.began_ms) ||
                     (may_be_of_any_key && sign_outs_end(&row->records, lineage_person(OF_ANY_KEY),
                                                         own.session, own.began_ms));

    for (size_t i = 0; !has_ended && lineage != NULL && i < lineage->n_ancestors; i++) {
        has_ended = sign_outs_find(&row->records, own.person, lineage->ancestors[i], NULL);
    }
    return has_ended ? ERR_EXPIRED_TOKEN : OK;
}

enum errc lineage_check(const struct view *view, const Redoubt__Session *session,
                        const char *access_key_id) {
    const char *key_id = session->origin_key != NULL ? session->origin_key : session->parent_key;
    /* A person's session without a key comes from a node's socket. */
    const enum errc code =
        check_identity(view, session, access_key_id, key_id == NULL && !session->person);

    return code == OK && key_id != NULL ? check_key(view, session, key_id) : code;
}

int64_t lineage_expiry_ms(int64_t needed_ms) {
    return ((needed_ms + CLOCK_SLACK_MS) / EXPIRY_STEP_MS + 1) * EXPIRY_STEP_MS;
}

const Redoubt__SignOutsMerge *lineage_command(struct arena *arena, const char *identity,
                                              const struct sign_out *record) {
    struct {
        Redoubt__SignOutsMerge merge;
        Redoubt__SignOuts row;
        Redoubt__SignOuts *rows[1];
        uint8_t bytes[SIGN_OUT_BYTES];
    } *parts = arena_alloc(arena, sizeof(*parts));

    if (parts == NULL) {
        return NULL;
    }
    sign_out_pack(record, parts->bytes);
    redoubt__sign_outs__init(&parts->row);
    parts->row.identity = op_lend(identity);
    parts->row.has_records = true;
    parts->row.records = (ProtobufCBinaryData){.len = SIGN_OUT_BYTES, .data = parts->bytes};
    parts->rows[0] = &parts->row;
    redoubt__sign_outs_merge__init(&parts->merge);
    parts->merge.rows = parts->rows;
    parts->merge.n_rows = 1;
    return &parts->merge;
}

enum errc lineage_end(struct op_context *context, const Redoubt__Session *session, int64_t end_ms,
                      struct op_command *ret) {
    /* A role that the session has assumed can outlive the session. */
    const int64_t derived_ms = context->now_ms + SIGN_OUT_DERIVED_MS;
    struct sign_out record = lineage_record(session, context->caller->access_key_id);

    record.expires_ms = lineage_expiry_ms(end_ms > derived_ms ? end_ms : derived_ms);
    const Redoubt__SignOutsMerge *merge =
        lineage_command(context->arena, lineage_identity(session), &record);

    return merge != NULL ? op_propose(context, COMMAND_SIGN_OUTS_MERGE, &merge->base, ret)
                         : op_no_memory(context);
}

static enum errc add_row(struct arena *arena, const char *identity, const struct sign_out *record,
                         Redoubt__SignOutsMerge *merge) {
    const char *copy = arena_strdup(arena, identity);
    const Redoubt__SignOutsMerge *one = copy != NULL ? lineage_command(arena, copy, record) : NULL;

    if (one == NULL) {
        return ERR_NO_MEMORY;
    }
    merge->rows[merge->n_rows++] = one->rows[0];
    return OK;
}

/* Adds a row for the key, and a row for its owner. */
static enum errc add_key_rows(struct op_context *context, const Redoubt__AccessKey *key,
                              Redoubt__SignOutsMerge *merge) {
    struct sign_out record = {.person = period_of(key) + 1,
                              .session = SIGN_OUT_ALL,
                              .began_ms = context->now_ms,
                              .expires_ms = lineage_expiry_ms(context->now_ms + KEY_RECORD_MS)};
    enum errc code = add_row(context->arena, row_of_key(key->id).identity, &record, merge);
    Redoubt__DirectoryEntry *user = NULL;
    struct directory_name name;

    if (code == OK && key->user != NULL &&
        directory_name(&name, DIRECTORY_USER, key->account, key->user)) {
        code = view_directory_entry(context->view, name.text, &user);
    }
    record.person = lineage_person(OF_ANY_KEY);
    record.expires_ms = lineage_expiry_ms(context->now_ms + SIGN_OUT_LONGEST_MS);
    if (code == OK) {
        code =
            add_row(context->arena, user != NULL ? user->user->id : key->account, &record, merge);
    }
    redoubt__directory_entry__free_unpacked(user, NULL);
    return code;
}

enum errc lineage_end_keys(struct op_context *context, char *const *names, size_t n,
                           const Redoubt__SignOutsMerge **ret) {
    Redoubt__SignOutsMerge *merge = arena_alloc(context->arena, sizeof(*merge));
    Redoubt__SignOuts **rows =
        arena_alloc(context->arena, (2 * n + 1) * sizeof(Redoubt__SignOuts *));
    enum errc code = OK;

    if (merge == NULL || rows == NULL) {
        return op_no_memory(context);
    }
    redoubt__sign_outs_merge__init(merge);
    merge->rows = rows;
    for (size_t i = 0; code == OK && i < n; i++) {
        Redoubt__DirectoryEntry *entry = NULL;

        if (directory_kind_of(names[i]) == DIRECTORY_ACCESS_KEY) {
            code = view_directory_entry(context->view, names[i], &entry);
        }
        code = entry != NULL ? add_key_rows(context, entry->access_key, merge) : code;
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    *ret = merge->n_rows > 0 ? merge : NULL;
    return code == OK ? OK : err_default(context->err, code);
}
