/* ListAliases: lists the account's aliases in this region, or one key's aliases, sorted by name.
 *
 * A date from before LEVEL_OF_ALIAS_DATES is unknown, and is left out. */
#include "api/kms/op_kms.h"

#include <string.h>

enum { LIMIT_USUAL = 50 };

#define IN(X)                                                                                      \
    X(STR, key_id, "KeyId", F_KEY, 1, LIMIT_KMS_KEY_ID, NULL)                                      \
    KMS_PAGE(X)

#define ENTRY(X)                                                                                   \
    OP_PLAIN(X, STR, name, "AliasName")                                                            \
    OP_PLAIN(X, STR, arn, "AliasArn")                                                              \
    OP_PLAIN(X, STR, key_id, "TargetKeyId")                                                        \
    OP_PLAIN(X, TIME, created, "CreationDate")                                                     \
    OP_PLAIN(X, TIME, updated, "LastUpdatedDate")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, aliases, "Aliases", part_shape)                                                 \
    KMS_PAGE_OUT(X)

OP_IN(IN)
OP_PART(ENTRY)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_list_aliases = {
    READS(kms, "ListAliases", in, out),
    .summary = "The aliases of the account, or of a key",
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_KMS_INVALID_MARKER, ERR_KMS_INVALID_ARN, ERR_KMS_NOT_FOUND),
};

struct walk {
    struct kms_page page;
    const char *key_id; /* NULL lists the aliases of all keys */
    struct op_context named;
};

static bool add_alias(void *arg, const char *alias, const char *key_id) {
    struct walk *walk = arg;
    struct op_context *context = walk->page.context;
    struct alias_targets targets;
    struct part *entry;

    if (walk->key_id != NULL && strcmp(walk->key_id, key_id) != 0) {
        return true;
    }
    if (kms_page_skips(&walk->page, context->account, key_id, NULL)) {
        return walk->page.code == OK;
    }
    walk->page.code = view_alias_targets(context->view, context->account, alias, &targets);
    entry = walk->page.code == OK ? kms_page_add(&walk->page) : NULL;
    if (entry == NULL) {
        return false;
    }
    *entry = (struct part){.name = arena_strdup(context->arena, alias),
                           .arn = kms_alias_arn(&walk->named, alias),
                           .key_id = arena_strdup(context->arena, key_id)};
    const struct alias_target *target = alias_targets_resolve(&targets, kms_region(context));

    if (target != NULL) {
        entry->created = op_time(target->dates.created_ms != 0, target->dates.created_ms);
        entry->updated = op_time(target->dates.updated_ms != 0, target->dates.updated_ms);
    }
    walk->page.name = entry->name;
    return !context->arena->failed;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct walk walk;
    Redoubt__Key *key = NULL;
    enum errc code = in->key_id != NULL ? kms_find_key(context, in, &key) : OK;

    if (code != OK) {
        return code;
    }
    walk.key_id = key != NULL ? key->id : NULL;
    walk.named = kms_as_named(context, in->key_id);
    code = kms_page_open(context, key != NULL ? key->id : "", in->limit, LIMIT_USUAL, in->marker,
                         sizeof(struct part), &walk.page);
    if (code != OK) {
        return code;
    }
    code = view_each_alias_in(context->view, context->account, kms_region(context),
                              walk.page.from.name, add_alias, &walk);
    return code == OK
               ? kms_page_close(&walk.page, &out->aliases, &out->next_marker, &out->truncated)
               : err_default(context->err, code);
}
