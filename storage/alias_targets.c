#include "storage/alias_targets.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool copy_text(const char *text, size_t len, char *ret, size_t size) {
    if (len < size) {
        memcpy(ret, text, len);
        ret[len] = '\0';
    }
    return len < size;
}

static bool read_dates(const char *text, size_t len, struct alias_dates *ret) {
    char copy[ALIAS_DATES_TEXT], *end;

    if (!copy_text(text, len, copy, sizeof(copy))) {
        return false;
    }
    ret->created_ms = strtoll(copy, &end, 10);
    if (*end != ':') {
        return false;
    }
    ret->updated_ms = strtoll(end + 1, &end, 10);
    return *end == '\0';
}

static bool read_target(const char *text, size_t len, struct alias_target *ret) {
    const char *sign = memchr(text, '=', len);
    const size_t region_len = sign != NULL ? (size_t)(sign - text) : 0;
    const size_t skipped = sign != NULL ? region_len + 1 : 0;
    const char *dates = memchr(text + skipped, '@', len - skipped);
    const size_t id_end = dates != NULL ? (size_t)(dates - text) : len;

    ret->dates = (struct alias_dates){0};
    return copy_text(text, region_len, ret->region, sizeof(ret->region)) &&
           copy_text(text + skipped, id_end - skipped, ret->key_id, sizeof(ret->key_id)) &&
           (dates == NULL || read_dates(dates + 1, len - id_end - 1, &ret->dates));
}

bool alias_targets_read(const char *text, size_t len, struct alias_targets *ret) {
    const bool is_list = memchr(text, '=', len) != NULL;

    for (ret->n = 0; ret->n < ALIAS_TARGETS_MAX;) {
        const char *comma = is_list ? memchr(text, ',', len) : NULL;
        const size_t own = comma != NULL ? (size_t)(comma - text) : len;

        if (!read_target(text, own, &ret->items[ret->n++])) {
            return false;
        }
        if (comma == NULL) {
            return true;
        }
        text += own + 1;
        len -= own + 1;
    }
    return false;
}

bool alias_targets_write(const struct alias_targets *targets, char ret[ALIAS_TARGETS_TEXT]) {
    const bool is_list = targets->n > 1 || alias_targets_are_regional(targets);
    bool has_key = false;

    for (size_t i = 0; i < targets->n; i++) {
        has_key = has_key || targets->items[i].key_id[0] != '\0';
    }
    for (size_t i = 0, at = 0; has_key && i < targets->n; i++) {
        const struct alias_target *target = &targets->items[i];
        const struct alias_dates dates = target->dates;

        at += (size_t)snprintf(ret + at, ALIAS_TARGETS_TEXT - at, "%s%s%s%s", i > 0 ? "," : "",
                               target->region, is_list ? "=" : "", target->key_id);
        if (target->key_id[0] != '\0' && (dates.created_ms != 0 || dates.updated_ms != 0)) {
            at += (size_t)snprintf(ret + at, ALIAS_TARGETS_TEXT - at, "@%" PRId64 ":%" PRId64,
                                   dates.created_ms, dates.updated_ms);
        }
    }
    return has_key;
}

bool alias_targets_are_regional(const struct alias_targets *targets) {
    return targets->n > 0 && targets->items[0].region[0] != '\0';
}

struct alias_target *alias_targets_find(const struct alias_targets *targets, const char *region) {
    for (size_t i = 0; i < targets->n; i++) {
        if (strcmp(targets->items[i].region, region) == 0) {
            return (struct alias_target *)(uintptr_t)&targets->items[i];
        }
    }
    return NULL;
}

struct alias_target *alias_targets_resolve(const struct alias_targets *targets,
                                           const char *region) {
    struct alias_target *target = alias_targets_find(targets, region);

    if (target == NULL && targets->n > 0) {
        target = alias_targets_find(targets, targets->items[0].region);
    }
    return target != NULL && target->key_id[0] != '\0' ? target : NULL;
}

bool alias_targets_put(struct alias_targets *targets, const char *region, const char *key_id,
                       struct alias_dates dates) {
    struct alias_target *target = alias_targets_find(targets, region);

    if (target == NULL && targets->n < ALIAS_TARGETS_MAX) {
        target = &targets->items[targets->n++];
        (void)snprintf(target->region, sizeof(target->region), "%s", region);
    }
    if (target != NULL) {
        (void)snprintf(target->key_id, sizeof(target->key_id), "%s", key_id);
        target->dates = dates;
    }
    return target != NULL;
}

bool alias_targets_differ(const struct alias_targets *targets) {
    size_t i = 1;

    while (i < targets->n && strcmp(targets->items[i].key_id, targets->items[0].key_id) == 0) {
        i++;
    }
    return i < targets->n;
}
