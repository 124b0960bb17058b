/* The part of view.h that walks over keys in order. */
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "storage/changes.h"
#include "storage/state_rows.h"
#include "storage/view.h"
#include "storage/view_inner.h"

void scan_begin(struct scan *scan, const struct view *view, const struct key *prefix,
                const struct key *from) {
    scan_begin_in(scan, view, FAMILY_STATE, prefix, from, false);
}

static int compare_keys(const struct key *a, const struct key *b) {
    return key_compare(a->data, a->len, b->data, b->len);
}

static struct dead_range *range_under(struct dead_ranges *dead, const struct key *prefix) {
    for (size_t i = 0; i < dead->n; i++) {
        if (compare_keys(&dead->items[i].prefix, prefix) == 0) {
            return &dead->items[i];
        }
    }
    const size_t at = dead->n < ARRAY_LEN(dead->items) ? dead->n++ : dead->next++ % dead->n;

    dead->items[at] = (struct dead_range){.prefix = *prefix};
    return &dead->items[at];
}

void scan_begin_queue(struct scan *scan, const struct view *view, const struct key *prefix,
                      const struct key *from) {
    struct dead_range *range = view->dead != NULL ? range_under(view->dead, prefix) : NULL;
    const struct key *start = from != NULL ? from : prefix;
    const uint8_t *first;
    size_t len;

    scan_begin(scan, view, prefix,
               range != NULL && compare_keys(&range->from, start) == 0 ? &range->to : start);
    if (range == NULL) {
        return;
    }
    range->from = *start;
    range->to = scan->end;
    if (scan_get(scan, &first, &len)) {
        CHECK(len <= KEY_MAX);
        memcpy(range->to.data, first, len);
        range->to.len = len;
    }
}

bool scan_is_before_first(const struct view *view, const struct key *space,
                          const struct key *prefix) {
    const struct dead_range *range = range_under(view->dead, space);
    struct key end;

    if (range->to.len == 0) {
        struct scan scan;

        scan_begin_queue(&scan, view, space, NULL);
        CHECK(scan_outcome(&scan, "finding the first row") == OK);
    }
    key_prefix_end(&end, prefix);
    return compare_keys(&end, &range->to) <= 0;
}

void dead_ranges_put(struct dead_ranges *dead, const struct key *key) {
    for (size_t i = 0; i < dead->n; i++) {
        struct dead_range *range = &dead->items[i];

        if (compare_keys(key, &range->to) < 0 && compare_keys(key, &range->from) >= 0) {
            range->to = *key;
        }
    }
}

void scan_begin_in(struct scan *scan, const struct view *view, enum family family_of,
                   const struct key *prefix, const struct key *from, bool descending) {
    rocksdb_column_family_handle_t *family = view->engine->families[family_of];

    scan->view = view;
    scan->descending = descending;
    scan->code = OK;
    scan->is_over = false;
    scan->prefix = *prefix;
    scan->options = rocksdb_readoptions_create();
    if (view->snapshot != NULL) {
        rocksdb_readoptions_set_snapshot(scan->options, view->snapshot);
    }
    if (prefix->len > 0) {
        /* Saves reading dead keys behind the last one (before the first one). The changes' side of
           a merged iterator knows no bound: scan_get looks at the prefix itself. */
        key_prefix_end(&scan->end, prefix);
        rocksdb_readoptions_set_iterate_upper_bound(scan->options, (const char *)scan->end.data,
                                                    scan->end.len);
        rocksdb_readoptions_set_iterate_lower_bound(scan->options, (const char *)scan->prefix.data,
                                                    scan->prefix.len);
    }
    scan->it = rocksdb_create_iterator_cf(view->engine->db, scan->options, family);
    scan->changed =
        view->changes != NULL ? changes_under(&view->changes[family_of], prefix, family) : NULL;
    if (scan->changed != NULL) {
        scan->it =
            rocksdb_writebatch_wi_create_iterator_with_base_cf(scan->changed, scan->it, family);
    }
    if (from != NULL) {
        scan_seek(scan, from);
    } else if (!descending) {
        scan_seek(scan, prefix);
    } else {
        const uint8_t *key;
        size_t len;
        CHECK(prefix->len > 0);
        scan_seek(scan, &scan->end);
        /* The end may be a key itself, of another list. */
        if (rocksdb_iter_valid(scan->it) && !scan_get(scan, &key, &len)) {
            scan_next(scan);
        }
    }
}

bool scan_get(struct scan *scan, const uint8_t **ret_key, size_t *ret_key_len) {
    const char *key;
    size_t len;

    if (!rocksdb_iter_valid(scan->it)) {
        return false;
    }
    key = rocksdb_iter_key(scan->it, &len);
    if (len < scan->prefix.len || memcmp(key, scan->prefix.data, scan->prefix.len) != 0) {
        return false;
    }
    *ret_key = (const uint8_t *)key;
    *ret_key_len = len;
    return true;
}

const uint8_t *scan_value(struct scan *scan, size_t *ret_len) {
    return (const uint8_t *)rocksdb_iter_value(scan->it, ret_len);
}

bool scan_row(struct scan *scan) {
    if (scan->code != OK || scan->is_over) {
        return false;
    }
    if (scan->is_on_row) {
        scan_next(scan);
    }
    scan->is_on_row = true;
    return scan_get(scan, &scan->key, &scan->key_len);
}

enum errc scan_outcome(struct scan *scan, const char *doing) {
    const enum errc end_code = scan_end(scan);

    return view_outcome(scan->view, scan->code == OK ? end_code : scan->code, doing);
}

void *scan_message(struct scan *scan, enum record_kind kind) {
    ProtobufCMessage *message = NULL;
    size_t len;
    const uint8_t *value = scan_value(scan, &len);

    scan->code = record_unpack(kind, value, len, &message);
    return message;
}

const struct key *key_step(struct key *key) {
    key->data[key->len++] = 0;
    return key;
}

void scan_next(struct scan *scan) {
    if (scan->descending) {
        rocksdb_iter_prev(scan->it);
    } else {
        rocksdb_iter_next(scan->it);
    }
}

void scan_seek(struct scan *scan, const struct key *to) {
    scan->is_on_row = false;
    if (scan->descending) {
        rocksdb_iter_seek_for_prev(scan->it, (const char *)to->data, to->len);
    } else {
        rocksdb_iter_seek(scan->it, (const char *)to->data, to->len);
    }
}

enum errc scan_end(struct scan *scan) {
    char *message = NULL;

    rocksdb_iter_get_error(scan->it, &message);
    rocksdb_iter_destroy(scan->it);
    if (scan->changed != NULL) {
        rocksdb_writebatch_wi_destroy(scan->changed);
    }
    rocksdb_readoptions_destroy(scan->options);
    return message ? view_failed(scan->view, message) : OK;
}

enum errc scan_any(const struct view *view, const struct key *prefix, bool *ret) {
    struct scan scan;
    const uint8_t *key;
    size_t len;

    scan_begin(&scan, view, prefix, NULL);
    *ret = scan_get(&scan, &key, &len);
    return scan_end(&scan);
}

static enum errc links_add(struct view_links *links, size_t *room, Redoubt__Link *link) {
    if (links->n == *room) {
        size_t more = *room ? *room * 2 : 8;
        Redoubt__Link **items = reallocarray(links->items, more, sizeof(*items));
        if (items == NULL) {
            redoubt__link__free_unpacked(link, NULL);
            return ERR_NO_MEMORY;
        }
        links->items = items;
        *room = more;
    }
    links->items[links->n++] = link;
    return OK;
}

/* A link's generation holds the number of the command that made it, and its place in that one. */
static int compare_age(const void *a, const void *b) {
    const Redoubt__Link *const *one = a;
    const Redoubt__Link *const *other = b;

    return ((*one)->generation > (*other)->generation) -
           ((*one)->generation < (*other)->generation);
}

static bool is_under(struct scan *scan, const struct key *prefix) {
    const uint8_t *key = NULL;
    size_t len = 0;

    return scan_get(scan, &key, &len) && len > prefix->len &&
           memcmp(key, prefix->data, prefix->len) == 0;
}

enum errc scan_links(struct scan *scan, const struct key *prefix, struct view_links *ret) {
    size_t room = 0;

    *ret = (struct view_links){.n = 0};
    for (; scan->code == OK && is_under(scan, prefix); scan_next(scan)) {
        Redoubt__Link *link = scan_message(scan, RECORD_LINK);
        if (link != NULL) {
            scan->code = links_add(ret, &room, link);
        }
    }
    if (ret->n > 1) {
        qsort(ret->items, ret->n, sizeof(*ret->items), compare_age);
    }
    return scan->code;
}

enum errc view_links(const struct view *view, const char *account, const char *name,
                     struct view_links *ret) {
    struct view_links links = {.n = 0};
    struct key prefix;
    struct scan scan;

    if (!key_link_prefix(&prefix, account, name)) {
        *ret = links;
        return OK;
    }
    scan_begin(&scan, view, &prefix, NULL);
    scan.code = scan_links(&scan, &prefix, &links);
    const enum errc code = scan_outcome(&scan, "reading the links of a secret");
    if (code != OK) {
        view_links_free(&links);
        return code;
    }
    *ret = links;
    return OK;
}

void view_links_free(struct view_links *links) {
    for (size_t i = 0; i < links->n; i++) {
        redoubt__link__free_unpacked(links->items[i], NULL);
    }
    free(links->items);
    *links = (struct view_links){.n = 0};
}

/* The secret that a row of the order index names: one without the other is damage. */
static enum errc order_row_secret(const struct view *view, const char *account,
                                  const uint8_t *value, size_t len, Redoubt__Secret **ret) {
    const uint8_t *payload;
    size_t payload_len;
    char name[LIMIT_NAME + 1];
    Redoubt__Secret *secret = NULL;
    enum errc code = record_unpack_bytes(RECORD_ORDER, value, len, &payload, &payload_len);

    if (code != OK) {
        return code;
    }
    if (payload_len > LIMIT_NAME) {
        return ERR_CORRUPT;
    }
    memcpy(name, payload, payload_len);
    name[payload_len] = '\0';
    code = view_secret(view, account, name, &secret);
    if (code == OK && secret == NULL) {
        return ERR_CORRUPT;
    }
    if (code == OK) {
        *ret = secret;
    }
    return code;
}

enum errc view_each_secret(const struct view *view, const char *account, uint64_t after_seq,
                           bool (*each)(void *arg, const Redoubt__Secret *secret), void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    if (after_seq == UINT64_MAX || !key_order_prefix(&prefix, account) ||
        !key_order(&from, account, after_seq + 1)) {
        return OK;
    }
    scan_begin(&scan, view, &prefix, after_seq == 0 ? NULL : &from);
    while (scan_row(&scan)) {
        Redoubt__Secret *secret = NULL;
        size_t len;
        const uint8_t *value = scan_value(&scan, &len);
        scan.code = order_row_secret(view, account, value, len, &secret);
        if (secret != NULL) {
            scan.is_over = !each(arg, secret);
            redoubt__secret__free_unpacked(secret, NULL);
        }
    }
    return scan_outcome(&scan, "reading the secrets of an account");
}

enum errc view_each_outbox(const struct view *view, const char *region,
                           const struct outbox_key *after,
                           bool (*each)(void *arg, const struct outbox_key *key,
                                        const Redoubt__Outbox *entry),
                           void *arg) {
    char parsed_region[LIMIT_REGION_NAME + 1];
    struct key prefix;
    struct key from;
    struct scan scan;

    if (!key_outbox_prefix(&prefix, region)) {
        return OK;
    }
    if (after != NULL) {
        CHECK(key_outbox(&from, region, after->kind, after->account, after->name, after->suffix));
        key_step(&from);
    }
    scan_begin(&scan, view, &prefix, after ? &from : NULL);
    while (scan_row(&scan)) {
        struct outbox_key place;
        Redoubt__Outbox *entry = scan_message(&scan, RECORD_OUTBOX);
        if (!key_parse_outbox(scan.key, scan.key_len, parsed_region, &place)) {
            scan.code = ERR_CORRUPT;
        } else if (entry != NULL) {
            scan.is_over = !each(arg, &place, entry);
        }
        redoubt__outbox__free_unpacked(entry, NULL);
    }
    return scan_outcome(&scan, "reading the outbox");
}

static bool sum_entry(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct outbox_sum *sum = arg;

    if (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
        sum->failed++;
        return true;
    }
    sum->waiting++;
    if (entry->has_since_ms && (sum->since_ms == 0 || entry->since_ms < sum->since_ms)) {
        sum->since_ms = entry->since_ms;
    }
    return true;
}

enum errc view_outbox_sum(const struct view *view, const char *region, struct outbox_sum *ret) {
    *ret = (struct outbox_sum){.waiting = 0};
    return view_each_outbox(view, region, NULL, sum_entry, ret);
}

enum errc view_outbox_has_notice(const struct view *view, const char *region, const char *account,
                                 const char *name, bool *ret) {
    bool found = false;
    enum errc code = OK;

    for (size_t i = 0; code == OK && !found && i < KEY_OUTBOX_KINDS; i++) {
        struct key prefix;
        bool goes_first = key_outbox_order[i] == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ||
                          key_outbox_order[i] == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED;
        bool is_possible =
            account == NULL
                ? key_outbox_kind_prefix(&prefix, region, key_outbox_order[i])
                : key_outbox_name_prefix(&prefix, region, key_outbox_order[i], account, name);
        if (!goes_first || !is_possible) {
            continue;
        }
        code = scan_any(view, &prefix, &found);
    }
    if (code == OK) {
        *ret = found;
    }
    return view_outcome(view, code, "reading the outbox");
}

enum errc view_each_outbox_region(const struct view *view,
                                  bool (*each)(void *arg, const char *region), void *arg) {
    struct key prefix;
    struct scan scan;

    key_begin(&prefix, KEY_SPACE_OUTBOX);
    scan_begin(&scan, view, &prefix, NULL);
    while (scan_row(&scan)) {
        char region[LIMIT_REGION_NAME + 1];
        struct outbox_key place;
        struct key behind;
        if (!key_parse_outbox(scan.key, scan.key_len, region, &place) ||
            !key_outbox_behind_region(&behind, region)) {
            scan.code = ERR_CORRUPT;
            break;
        }
        scan.is_over = !each(arg, region);
        scan_seek(&scan, &behind); /* over all of the region's entries at once */
    }
    return scan_outcome(&scan, "reading the regions of the outbox");
}

enum errc view_each_peer(const struct view *view,
                         bool (*each)(void *arg, const Redoubt__Peer *peer), void *arg) {
    struct key prefix;
    struct scan scan;

    key_begin(&prefix, KEY_SPACE_PEER);
    scan_begin(&scan, view, &prefix, NULL);
    while (scan_row(&scan)) {
        Redoubt__Peer *peer = scan_message(&scan, RECORD_PEER);
        scan.is_over = peer == NULL || !each(arg, peer);
        redoubt__peer__free_unpacked(peer, NULL);
    }
    return scan_outcome(&scan, "reading the peers");
}

static bool count_peer(void *arg, const Redoubt__Peer *peer) {
    (void)peer;
    ++*(size_t *)arg;
    return true;
}

enum errc view_count_peers(const struct view *view, size_t *ret) {
    *ret = 0;
    return view_each_peer(view, count_peer, ret);
}

enum errc view_state_hash(const struct view *view, uint64_t *ret) {
    const struct key everything = {.len = 0};
    struct scan scan;
    uint64_t hash = STATE_HASH_EMPTY;
    enum errc code;

    scan_begin(&scan, view, &everything, NULL);
    while (scan_row(&scan)) {
        size_t len;
        const uint8_t *value = scan_value(&scan, &len);
        hash = state_hash_add(hash, scan.key, scan.key_len, value, len);
    }
    code = scan_outcome(&scan, "hashing the state");
    if (code == OK) {
        *ret = hash;
    }
    return code;
}
