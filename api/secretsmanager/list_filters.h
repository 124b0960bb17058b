/* Validates the Filters member of ListSecrets and BatchGetSecretValue. Converts it to the filters
 * of model/filter.h, and to a string that binds a NextToken to these filters.
 *
 * Everything lives in the request's arena. Worker threads. */
#ifndef API_SECRETSMANAGER_LIST_FILTERS_H
#define API_SECRETSMANAGER_LIST_FILTERS_H

#include "api/operations/op.h"
#include "api/protocol/shape.h"
#include "base/limits.h"
#include "model/filter.h"

#define LIST_FILTER(X)                                                                             \
    OP_OF(X, STR, key, "Key", list_filter_key_rule)                                                \
    X(STRS, values, "Values", F_NONE, 1, LIMIT_FILTERS, &list_filter_value_rule)

DECLARE_SHAPE_STRUCT(list_filter, LIST_FILTER)

extern const struct str_rule list_filter_key_rule;
extern const struct str_rule list_filter_value_rule;
extern const struct shape list_filter_shape;

struct list_filters {
    const struct filter *items;
    size_t n;
    const char *text;
};

/* `filters` holds struct list_filter. A missing key or value list is ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc list_filters_in(struct op_context *context, const struct shape_list *filters,
                                    struct list_filters *ret);

#endif
