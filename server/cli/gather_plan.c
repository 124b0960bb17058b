#include "server/cli/gather_plan.h"

#include "storage/kms_regions.h"

#include <stdlib.h>
#include <string.h>

struct primary {
    const char *name, *key;
    const char *region; /* "" for the prefix of a group */
    const json_t *former_keys;
};

/* Primaries in the order of their names. */
struct range {
    const struct primary *items;
    size_t n;
};

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct primary *)a)->name, ((const struct primary *)b)->name);
}

static size_t prefix_length(struct range range) {
    const char *first = range.items[0].name, *last = range.items[range.n - 1].name;
    size_t len = 0;

    while (first[len] != '\0' && first[len] == last[len]) {
        len++;
    }
    return len;
}

/* The account's group has taken the keys by now, so each key has the same id in all members. An
 * alias and a multi-Region key need no mapping. */
static void map_key(json_t *mappings, const json_t *regions, const char *key) {
    AUTO(buf_fini) struct buf pairs;
    const json_t *text;
    size_t i;

    buf_init(&pairs, LIMIT_HTTP_BODY);
    if (key[0] == '\0' || strchr(key, '/') != NULL || kms_id_is_multi_region(key)) {
        return;
    }
    json_array_foreach(mappings, i, text) {
        if (strstr(json_string_value(text), key) != NULL) {
            return;
        }
    }
    json_array_foreach(regions, i, text) {
        buf_printf(&pairs, "%s%s=%s", i > 0 ? "," : "", json_string_value(text), key);
    }
    CHECK(json_array_append_new(mappings, json_stringn((const char *)pairs.data, pairs.len)) == 0);
}

/* Returns the owned description of a temporary group for the range. */
static json_t *describe(const struct gathering *self, struct range range) {
    const json_t *members = member_get(self->wanted, "regions");
    json_t *mappings = json_deep_copy(member_get(self->wanted, "map_keys"));
    json_t *regions = json_array();

    group_plan_add_word(regions, range.items[0].region);
    texts_add_missing(regions, members);
    for (size_t i = 0; i < range.n && json_array_size(mappings) <= LIMIT_GROUP_MAPPINGS; i++) {
        const json_t *former_keys = range.items[i].former_keys;

        map_key(mappings, members, range.items[i].key);
        for (size_t k = 0; k < json_array_size(former_keys); k++) {
            map_key(mappings, members, json_string_value(json_array_get(former_keys, k)));
        }
    }
    return json_pack("{s:s,s:s%,s:o,s:o,s:O}", "account", member_text(self->wanted, "account"),
                     "prefix", range.items[0].name, prefix_length(range), "regions", regions,
                     "map_keys", mappings, "map_functions",
                     member_get(self->wanted, "map_functions"));
}

static bool has_one_region(struct range range) {
    size_t i = 1;

    while (i < range.n && strcmp(range.items[i].region, range.items[0].region) == 0) {
        i++;
    }
    return i == range.n;
}

static enum errc check_movable(struct range range, struct err *err) {
    const struct primary *first = &range.items[0];

    for (size_t i = 1; i < range.n; i++) {
        if (range.items[i].region[0] == '\0') {
            (void)err_set(err, ERR_INVALID_REQUEST,
                          "the secret %s of %s cannot move, because its name begins the prefix %s "
                          "of a group.",
                          first->name, first->region, range.items[i].name);
            return err_advise(err, ADVICE_PROTECT_ELSEWHERE, first->region, "protect");
        }
    }
    return OK;
}

/* A secret whose name begins other names can move only together with those secrets, so they come to
 * its region first. The depth of the recursion is at most the length of a name. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static enum errc gather(const struct gathering *self, struct range range, const char *to,
                        struct err *err) {
    const struct primary *first = &range.items[0];
    const size_t len = prefix_length(range);
    const bool is_uniform = has_one_region(range), is_headed = first->name[len] == '\0';

    if (is_uniform && (first->region[0] == '\0' || strcmp(first->region, to) == 0)) {
        return OK;
    }
    AUTO(json_text_release) json_t *group = describe(self, range);
    const bool fits = json_array_size(member_get(group, "map_keys")) <= LIMIT_GROUP_MAPPINGS;
    const bool moves_whole = (is_headed || (is_uniform && fits)) && strcmp(first->region, to) != 0;
    enum errc code = moves_whole ? check_movable(range, err) : OK;

    for (size_t at = is_headed ? 1 : 0, end = at;
         code == OK && at < range.n && !(is_uniform && moves_whole); at = end) {
        while (end < range.n && range.items[end].name[len] == range.items[at].name[len]) {
            end++;
        }
        code = gather(self, (struct range){&range.items[at], end - at},
                      moves_whole ? first->region : to, err);
    }
    if (code == OK && moves_whole) {
        group_plan_change(self->plan, self->name, NULL, group);
        (void)PLAN_STEP(self->plan, "switchover", "--group", self->name, "--to", to);
        (void)PLAN_STEP(self->plan, "failover-group", "delete", self->name);
    }
    return code;
}

enum errc gather_plan(const struct gathering *gathering, struct err *err) {
    const size_t n = json_array_size(gathering->secrets);
    struct primary *items = calloc(n + 1, sizeof(*items));
    enum errc code = items != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    for (size_t i = 0; items != NULL && i < n; i++) {
        const json_t *row = json_array_get(gathering->secrets, i);

        items[i] = (struct primary){member_text(row, "name"), member_text(row, "key"),
                                    member_text(row, "region"), member_get(row, "former_keys")};
    }
    if (items != NULL) {
        qsort(items, n, sizeof(*items), by_name);
    }
    for (size_t i = 1; items != NULL && code == OK && i < n; i++) {
        if (by_name(&items[i - 1], &items[i]) == 0) {
            code = err_set(err, ERR_INVALID_REQUEST,
                           "%s and %s each have a secret named %s, and a group can have only one. "
                           "Delete one of them, or leave a region out with --without",
                           items[i - 1].region, items[i].region, items[i].name);
        }
    }
    if (items != NULL && code == OK && n > 0) {
        code = gather(gathering, (struct range){items, n}, gathering->region, err);
    }
    free(items);
    return code;
}
