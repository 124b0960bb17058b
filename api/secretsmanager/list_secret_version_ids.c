/* ListSecretVersionIds: the versions of a secret that have a value, the oldest first; works on a
 * replica and on a secret that is scheduled for deletion, too.
 *
 * Pages go on behind a moment and an id, not behind a place: what is added or pruned in between
 * moves nothing. */
#include "api/access/page_token.h"
#include "api/secretsmanager/op_support.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

/* As the service names the account's default key here. */
#define DEFAULT_KEY "DefaultEncryptionKey"

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(INT, max_results, "MaxResults", F_NONE, 1, LIMIT_LIST_PAGE, NULL)                            \
    X(STR, next_token, "NextToken", F_NONE, 1, LIMIT_NEXT_TOKEN, NULL)                             \
    OP_PLAIN(X, BOOL, deprecated, "IncludeDeprecated")

#define VERSION(X)                                                                                 \
    OP_PLAIN(X, STR, id, "VersionId")                                                              \
    OP_PLAIN(X, STRS, stages, "VersionStages")                                                     \
    OP_PLAIN(X, TIME, accessed, "LastAccessedDate")                                                \
    OP_PLAIN(X, TIME, created, "CreatedDate")                                                      \
    OP_PLAIN(X, STRS, key_ids, "KmsKeyIds")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, versions, "Versions", part_shape)                                               \
    OP_PLAIN(X, STR, next_token, "NextToken")                                                      \
    OP_PLAIN(X, STR, arn, "ARN")                                                                   \
    OP_PLAIN(X, STR, name, "Name")

OP_IN(IN)
OP_PART(VERSION)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_list_secret_version_ids = {
    READS(secretsmanager, "ListSecretVersionIds", in, out),
    .summary = "The versions of a secret",
    .resource = RESOURCE_SECRET,
    .errors = ERRS(ERR_INVALID_NEXT_TOKEN, ERR_RESOURCE_NOT_FOUND, ERR_INTERNAL_SERVICE,
                   ERR_INVALID_PARAMETER),
};

static int by_age(const void *a_any, const void *b_any) {
    const Redoubt__Version *a = *(const Redoubt__Version *const *)a_any;
    const Redoubt__Version *b = *(const Redoubt__Version *const *)b_any;

    if (a->created_ms != b->created_ms) {
        return a->created_ms < b->created_ms ? -1 : 1;
    }
    return strcmp(a->id, b->id);
}

static bool is_behind(const Redoubt__Version *version, const struct list_position *after) {
    return !after->is_set || version->created_ms > after->when ||
           (version->created_ms == after->when && strcmp(version->id, after->name) > 0);
}

/* The versions to show behind `after`, in order. NULL without memory. */
static const Redoubt__Version **pick(struct op_context *context, const Redoubt__Secret *secret,
                                     bool deprecated, const struct list_position *after,
                                     size_t *ret_n) {
    const Redoubt__Version **picked =
        arena_alloc(context->arena, secret->n_versions * sizeof(Redoubt__Version *));

    *ret_n = 0;
    for (size_t i = 0; picked != NULL && i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];

        if (version->has_kind && (deprecated || version->n_stages > 0) &&
            is_behind(version, after)) {
            picked[(*ret_n)++] = version;
        }
    }
    if (*ret_n > 1) {
        qsort(picked, *ret_n, sizeof(Redoubt__Version *), by_age);
    }
    return picked;
}

/* The keys that can open it, the one it is sealed under first; none of a version that has no value
 * yet. `default_key` may be NULL. */
static struct str_list key_ids_out(struct op_context *context, const Redoubt__Version *version,
                                   const char *default_key) {
    size_t n = version->n_other_key_ids + 1;
    const char **out;

    if (version->key_id == NULL) {
        return (struct str_list){0};
    }
    out = arena_alloc(context->arena, n * sizeof(const char *));
    if (out == NULL) {
        return (struct str_list){0};
    }
    for (size_t i = 0; i < n; i++) {
        const char *id = i == 0 ? version->key_id : version->other_key_ids[i - 1];
        bool is_default = default_key != NULL && strcmp(id, default_key) == 0;

        out[i] = is_default ? DEFAULT_KEY : arena_strdup(context->arena, id);
    }
    return (struct str_list){.present = true, .items = out, .n = n};
}

static enum errc entries_out(struct op_context *context, const Redoubt__Version *const *versions,
                             size_t n, struct shape_list *ret) {
    struct part *entries = arena_alloc(context->arena, n * sizeof(*entries));
    char *default_key = NULL;
    enum errc rc = view_alias(context->view, context->account, VAULT_DEFAULT_ALIAS, &default_key);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    for (size_t i = 0; entries != NULL && i < n; i++) {
        const Redoubt__Version *version = versions[i];

        entries[i] = (struct part){
            .id = arena_strdup(context->arena, version->id),
            .stages = op_strings_out(context, version->stages, version->n_stages),
            .accessed = op_day(version->has_last_accessed_day, version->last_accessed_day),
            .created = op_time(version->has_created_ms, version->created_ms),
            .key_ids = key_ids_out(context, version, default_key),
        };
    }
    free(default_key);
    *ret = (struct shape_list){.present = true, .items = entries, .n = n};
    return op_done(context);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    size_t max = in->max_results.present ? (size_t)in->max_results.value : LIMIT_LIST_PAGE;
    struct list_position at = {.is_set = false};
    const Redoubt__Secret *secret = NULL;
    const Redoubt__Version **versions;
    size_t n;
    enum errc rc = op_find_secret(context, in->secret_id, &secret);

    if (rc != OK) {
        return rc;
    }
    out->arn = op_arn(context, secret->name, secret->suffix);
    out->name = arena_strdup(context->arena, secret->name);
    /* By its ARN: another secret that has the name later is another list. */
    const char *query =
        arena_printf(context->arena, "%s;deprecated=%s", out->arn != NULL ? out->arn : "",
                     in->deprecated.value ? "shown" : "hidden");
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    if (in->next_token != NULL) {
        rc = page_token_open(context, "ListSecretVersionIds", query, in->next_token, &at);
    }
    if (rc != OK) {
        return rc;
    }
    versions = pick(context, secret, in->deprecated.value, &at, &n);
    if (versions == NULL) {
        return op_no_memory(context);
    }
    if (n > max) {
        n = max;
        at = (struct list_position){.is_set = true, .when = versions[n - 1]->created_ms};
        memcpy(at.name, versions[n - 1]->id, strlen(versions[n - 1]->id) + 1);
        rc = page_token_seal(context, "ListSecretVersionIds", query, &at, &out->next_token);
        if (rc != OK) {
            return rc;
        }
    }
    return entries_out(context, versions, n, &out->versions);
}
