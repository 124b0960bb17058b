#include "api/access/writer.h"

#include "model/partition.h"
#include "storage/directory.h"
#include "storage/groups/groups.h"

#include <string.h>

static void describe_tags(struct arena *arena, const struct caller *caller,
                          Redoubt__Writer *writer) {
    Redoubt__Tag *tags = arena_alloc(arena, (caller->n_tags + 1) * sizeof(*tags));

    writer->tags = arena_alloc(arena, (caller->n_tags + 1) * sizeof(Redoubt__Tag *));
    for (size_t i = 0; tags != NULL && writer->tags != NULL && i < caller->n_tags; i++) {
        redoubt__tag__init(&tags[i]);
        tags[i].key = op_lend(caller->tags[i].key);
        tags[i].value = op_lend(caller->tags[i].value != NULL ? caller->tags[i].value : "");
        writer->tags[writer->n_tags++] = &tags[i];
    }
}

Redoubt__Writer *writer_of(const struct op_context *context) {
    const struct caller *caller = context->caller;
    Redoubt__Writer *writer = arena_alloc(context->arena, sizeof(*writer));

    if (writer == NULL) {
        return NULL;
    }
    redoubt__writer__init(writer);
    FIELD_SET(writer, kind, (uint32_t)caller->kind);
    writer->account = op_lend(caller->account);
    writer->arn = op_lend(caller->arn);
    writer->user_id = op_lend(caller->user_id != NULL ? caller->user_id : "");
    writer->name = op_lend(caller->name);
    writer->entry = op_lend(caller->entry);
    FIELD_SET(writer, is_bounded, caller->has_boundary);
    writer->has_issued_ms = caller->is_temporary;
    writer->issued_ms = caller->issued_ms;
    writer->session_name = op_lend(caller->session_name);
    writer->issuer_id = op_lend(caller->issuer_id);
    writer->issuer_arn = op_lend(caller->issuer_arn);
    writer->provider = op_lend(caller->provider);
    writer->web_subject = op_lend(caller->claims.subject);
    writer->web_audience = op_lend(caller->claims.audience);
    writer->web_methods = (char **)(uintptr_t)caller->claims.methods;
    writer->n_web_methods = caller->claims.n_methods;
    writer->session_policies = (char **)(uintptr_t)caller->session_policies;
    writer->n_session_policies = caller->n_session_policies;
    writer->source_identity = op_lend(caller->source_identity);
    writer->signed_region = op_lend(context->signed_region);
    describe_tags(context->arena, caller, writer);
    if (context->origin != NULL) {
        writer->client = op_lend(context->origin->client);
        FIELD_SET(writer, is_encrypted, context->origin->is_encrypted);
        writer->user_agent = op_lend(context->origin->user_agent);
        writer->referer = op_lend(context->origin->referer);
    }
    return context->arena->failed ? NULL : writer;
}

/* A user or role that was created again under the same name must not lend its permissions. */
static enum errc check_identity(struct op_context *context, const Redoubt__Writer *writer) {
    const char *id = writer->issuer_id != NULL ? writer->issuer_id : writer->user_id;
    Redoubt__DirectoryEntry *entry = NULL;
    bool exists = writer->entry == NULL;
    const enum errc code = exists ? OK : view_directory_entry(context->view, writer->entry, &entry);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (entry != NULL && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER) {
        exists = strcmp(entry->user->id, id) == 0;
    } else if (entry != NULL && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        exists = strcmp(entry->role->id, id) == 0;
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    if (!exists || writer->kind >= CALLER_NOBODY) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "The secret was changed by %.600s, who does not exist in region %s. Call "
                       "AssociateCrossAccountReplica again.",
                       writer->arn, context->region);
    }
    return OK;
}

enum errc writer_become(struct op_context *context, const Redoubt__Writer *writer) {
    struct caller *caller = arena_alloc(context->arena, sizeof(*caller));
    struct caller_tag *tags = arena_alloc(context->arena, (writer->n_tags + 1) * sizeof(*tags));
    struct op_origin *origin = arena_alloc(context->arena, sizeof(*origin));
    const enum errc code = check_identity(context, writer);

    if (code != OK || caller == NULL || tags == NULL || origin == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    for (size_t i = 0; i < writer->n_tags; i++) {
        tags[i] = (struct caller_tag){writer->tags[i]->key, writer->tags[i]->value};
    }
    *caller = (struct caller){.kind = (enum caller_kind)writer->kind,
                              .account = writer->account,
                              .arn = writer->arn,
                              .partition = partition_of_region(writer->signed_region),
                              .user_id = writer->user_id,
                              .name = writer->name,
                              .entry = writer->entry,
                              .has_boundary = writer->is_bounded,
                              .is_temporary = writer->has_issued_ms,
                              .issued_ms = writer->issued_ms,
                              .session_name = writer->session_name,
                              .issuer_id = writer->issuer_id,
                              .issuer_arn = writer->issuer_arn,
                              .provider = writer->provider,
                              .claims = {.subject = writer->web_subject,
                                         .audience = writer->web_audience,
                                         .methods = (const char *const *)writer->web_methods,
                                         .n_methods = writer->n_web_methods},
                              .session_policies = (const char *const *)writer->session_policies,
                              .n_session_policies = writer->n_session_policies,
                              .tags = tags,
                              .n_tags = writer->n_tags,
                              .source_identity = writer->source_identity};
    *origin = (struct op_origin){.client = writer->client,
                                 .is_encrypted = writer->is_encrypted,
                                 .user_agent = writer->user_agent,
                                 .referer = writer->referer};
    context->caller = caller;
    context->origin = writer->client != NULL ? origin : NULL;
    context->signed_region = writer->signed_region;
    return OK;
}
