#include "api/secretsmanager/list_filters.h"

#include "api/secretsmanager/op_support.h"

#include <string.h>

/* The order must match enum filter_key. */
static const char *const key_names[] = {
    "all", "name", "tag-key", "description", "tag-value", "primary-region", "owning-service", NULL};

static bool value_is_valid(const char *text) {
    return text[strspn(text, WORD_CHARACTERS " :@/+=.-!")] == '\0';
}

const struct str_rule list_filter_key_rule = {.values = key_names};
const struct str_rule list_filter_value_rule = {
    .matches = value_is_valid,
    .pattern = "^\\!?[a-zA-Z0-9 :_@\\/\\+\\=\\.\\-\\!]*$",
    .max = LIMIT_FILTER_VALUE,
};

#define SHAPE_SELF struct list_filter
DEFINE_SHAPE(list_filter, LIST_FILTER)
#undef SHAPE_SELF

static enum errc check(struct op_context *context, const struct list_filter *filter) {
    if (filter->key == NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER, "Invalid filter key");
    }
    if (!filter->values.present) {
        return err_set(context->err, ERR_INVALID_PARAMETER, "Invalid filter values for key: %s",
                       filter->key);
    }
    return OK;
}

static enum filter_key key_of(const char *name) {
    size_t i = 0;

    while (key_names[i] != NULL && strcmp(key_names[i], name) != 0) {
        i++;
    }
    CHECK(key_names[i] != NULL); /* the shape has validated the name */
    return (enum filter_key)i;
}

/* Serializes the filters as key(value,value)key(value). Values cannot contain "(", "," or ")". */
static const char *text_of(struct op_context *context, const struct list_filter *in, size_t n) {
    const char *text;
    struct buf buf;

    if (n == 0) {
        return "";
    }
    buf_init(&buf, (size_t)2 * LIMIT_FILTERS * LIMIT_FILTERS * LIMIT_FILTER_VALUE);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&buf, in[i].key);
        for (size_t k = 0; k < in[i].values.n; k++) {
            buf_append_str(&buf, k == 0 ? "(" : ",");
            buf_append_str(&buf, in[i].values.items[k]);
        }
        buf_append_str(&buf, ")");
    }
    text = buf.failed ? NULL : arena_strndup(context->arena, (const char *)buf.data, buf.len);
    buf_fini(&buf);
    return text;
}

enum errc list_filters_in(struct op_context *context, const struct shape_list *filters,
                          struct list_filters *ret) {
    const struct list_filter *in = filters->items;
    size_t n = filters->n;
    struct filter *items;

    for (size_t i = 0; i < n; i++) {
        enum errc rc = check(context, &in[i]);

        if (rc != OK) {
            return rc;
        }
    }
    items = arena_alloc(context->arena, n * sizeof(*items));
    *ret = (struct list_filters){.items = items, .n = n, .text = text_of(context, in, n)};
    if (context->arena->failed || ret->text == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < n; i++) {
        items[i] = (struct filter){
            .key = key_of(in[i].key), .values = in[i].values.items, .n_values = in[i].values.n};
    }
    return OK;
}
