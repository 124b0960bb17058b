/* ListSecrets: the secrets of the caller's account in this region, by their creation unless another
 * order is asked for. */
#include "api/secretsmanager/list_page.h"
#include "api/secretsmanager/op_support.h"

#include <string.h>

static const char *const order_names[] = {"created-date", "last-accessed-date", "last-changed-date",
                                          "name", NULL};
static const enum list_order orders[] = {LIST_BY_CREATED, LIST_BY_ACCESSED, LIST_BY_CHANGED,
                                         LIST_BY_NAME};
_Static_assert(ARRAY_LEN(order_names) == ARRAY_LEN(orders) + 1, "each name has its order");

static const struct str_rule sort_by_rule = {.values = order_names};
static const struct str_rule sort_order_rule = {
    .values = (const char *const[]){"asc", "desc", NULL},
};

#define IN(X)                                                                                      \
    OP_PLAIN(X, BOOL, planned_deletion, "IncludePlannedDeletion")                                  \
    X(INT, max_results, "MaxResults", F_NONE, 1, LIMIT_LIST_PAGE, NULL)                            \
    X(STR, next_token, "NextToken", F_NONE, 1, LIMIT_NEXT_TOKEN, NULL)                             \
    X(LIST, filters, "Filters", F_NONE, 0, LIMIT_FILTERS, &list_filter_shape)                      \
    OP_OF(X, STR, sort_order, "SortOrder", sort_order_rule)                                        \
    OP_OF(X, STR, sort_by, "SortBy", sort_by_rule)

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, secrets, "SecretList", op_summary_listed_shape)                                 \
    OP_PLAIN(X, STR, next_token, "NextToken")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_list_secrets = {
    READS(secretsmanager, "ListSecrets", in, out),
    .summary = "The secrets of the account in this region",
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_INVALID_NEXT_TOKEN,
                   ERR_INTERNAL_SERVICE),
};

/* The page's entries, as many as it may have. */
struct entries {
    struct op_context *context;
    struct out *out;
    struct op_summary *items;
    size_t n;
};

static enum errc show(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct entries *entries = arg;
    struct op_summary *entry = &entries->items[entries->n++];
    enum errc rc = op_summary(entries->context, secret, entry);

    if (rc == OK && entry->primary_region == NULL && primary_region != NULL) {
        entry->primary_region = arena_strdup(entries->context->arena, primary_region);
        rc = op_done(entries->context);
    }
    return rc;
}

static enum errc done(void *arg, const char *next_token) {
    const struct entries *entries = arg;

    entries->out->secrets =
        (struct shape_list){.present = true, .items = entries->items, .n = entries->n};
    entries->out->next_token = next_token;
    return OK;
}

static enum list_order order_of(const char *sort_by) {
    size_t i = 0;

    while (sort_by != NULL && order_names[i] != NULL && strcmp(order_names[i], sort_by) != 0) {
        i++;
    }
    CHECK(i < ARRAY_LEN(orders)); /* the shape let no other name through */
    return orders[i];
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct entries *entries = arena_alloc(context->arena, sizeof(*entries));
    struct list_page page = {
        .operation = "ListSecrets",
        .order = order_of(in->sort_by),
        .descending = in->sort_order != NULL && strcmp(in->sort_order, "desc") == 0,
        .planned_deletion = in->planned_deletion.value,
        .max = in->max_results.present ? (size_t)in->max_results.value : LIMIT_LIST_PAGE,
        .show = show,
        .done = done,
        .arg = entries,
    };
    struct op_summary *items = arena_alloc(context->arena, page.max * sizeof(*items));
    enum errc rc = list_filters_in(context, &in->filters, &page.filters);

    if (rc != OK) {
        return rc;
    }
    if (entries == NULL || items == NULL) {
        return op_no_memory(context);
    }
    *entries = (struct entries){.context = context, .out = out, .items = items};
    return list_page_walk(context, &page, in->next_token);
}
