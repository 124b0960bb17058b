#include "storage/view_names.h"

#include "base/bytes.h"
#include "storage/view_inner.h"

#include <string.h>

int name_place_compare(const struct name_place *a, const struct name_place *b) {
    int order = strcmp(a->account, b->account);

    return order != 0 ? order : strcmp(a->name, b->name);
}

enum errc view_each_link(const struct view *view, const struct name_place *after,
                         bool (*each)(void *arg, const struct name_place *place,
                                      const Redoubt__Link *link),
                         void *arg) {
    char region[LIMIT_REGION_NAME + 1];
    struct key prefix;
    struct key links;
    struct key from;
    struct scan scan;
    bool is_behind = after != NULL && key_link_prefix(&links, after->account, after->name);

    if (is_behind) {
        key_prefix_end(&from, &links);
    }
    key_begin(&prefix, KEY_SPACE_LINK);
    scan_begin(&scan, view, &prefix, is_behind ? &from : NULL);
    while (scan_row(&scan)) {
        struct name_place place;
        Redoubt__Link *link = scan_message(&scan, RECORD_LINK);
        if (!key_parse_link(scan.key, scan.key_len, region, &place)) {
            scan.code = ERR_CORRUPT;
        } else if (link != NULL) {
            scan.is_over = !each(arg, &place, link);
        }
        redoubt__link__free_unpacked(link, NULL);
    }
    return scan_outcome(&scan, "reading all links");
}

enum errc view_each_name(const struct view *view, const struct name_place *after,
                         bool (*each)(void *arg, const struct name_place *place,
                                      const Redoubt__Secret *secret),
                         void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool is_behind = after != NULL && key_secret(&from, after->account, after->name);

    key_begin(&prefix, KEY_SPACE_SECRET);
    scan_begin(&scan, view, &prefix, is_behind ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        struct name_place place;
        Redoubt__Secret *secret = scan_message(&scan, RECORD_SECRET);
        if (!key_parse_secret(scan.key, scan.key_len, &place)) {
            scan.code = ERR_CORRUPT;
        } else if (secret != NULL) {
            scan.is_over = !each(arg, &place, secret);
        }
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return scan_outcome(&scan, "reading all secrets");
}

enum errc
view_each_copying(const struct view *view, bool has_failed, const struct name_place *after,
                  bool (*each)(void *arg, const struct name_place *place, int64_t since_ms),
                  void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool is_behind = after != NULL && key_copying(&from, has_failed, after->account, after->name);

    key_copying_prefix(&prefix, has_failed);
    scan_begin(&scan, view, &prefix, is_behind ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        struct name_place place;
        const uint8_t *payload;
        size_t len;
        const uint8_t *value = scan_value(&scan, &len);
        enum errc code = record_unpack_bytes(RECORD_COPYING, value, len, &payload, &len);
        if (code != OK || len != sizeof(int64_t) ||
            !key_parse_copying(scan.key, scan.key_len, &place)) {
            scan.code = code != OK ? code : ERR_CORRUPT;
        } else {
            scan.is_over = !each(arg, &place, (int64_t)get_le64(payload));
        }
    }
    return scan_outcome(&scan, "reading the list of outdated cross-account copies");
}

enum errc view_outbox_has_kind(const struct view *view, const char *region,
                               Redoubt__OutboxKind kind, bool *ret) {
    struct key prefix;
    bool found = false;
    enum errc code = OK;

    if (key_outbox_kind_prefix(&prefix, region, kind)) {
        code = scan_any(view, &prefix, &found);
    }
    if (code == OK) {
        *ret = found;
    }
    return view_outcome(view, code, "reading the outbox");
}
