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
    if (caller->session != NULL) {
        inherit(lineage, caller);
        session->parent_key = caller->session->parent_key;
        session->has_parent_fingerprint = caller->session->has_parent_fingerprint;
        session->parent_fingerprint = caller->session->parent_fingerprint;
    } else {
        lineage->identity = op_lend(caller->user_id);
        lineage->person = lineage_person(session->name != NULL ? session->name : "");
        lineage->began_ms = context->now_ms;
    }
    session->lineage = lineage;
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

enum errc lineage_check(const struct view *view, const Redoubt__Session *session,
                        const char *access_key_id) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    const enum errc code = view_sign_outs(view, lineage_identity(session), &row);

    if (code != OK || row == NULL || row->records.len == 0) {
        return code;
    }
    const Redoubt__Lineage *lineage = session->lineage;
    const struct sign_out own = lineage_record(session, access_key_id);
    bool has_ended = sign_outs_end(&row->records, own.person, own.session, own.began_ms);

    for (size_t i = 0; !has_ended && lineage != NULL && i < lineage->n_ancestors; i++) {
        has_ended = sign_outs_find(&row->records, own.person, lineage->ancestors[i], NULL);
    }
    return has_ended ? ERR_EXPIRED_TOKEN : OK;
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
