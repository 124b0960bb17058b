/* Checks in bounded time whether a replication outbox may hold a notice of a deletion or promotion
 * (view.h). Each acknowledged notice leaves a RocksDB tombstone until the next compaction, and an
 * exact check would have to step over all these tombstones. */
#include "base/limits.h"
#include "storage/view.h"
#include "storage/view_inner.h"

/* Returns false only if it is certain that no key begins with the prefix. */
static bool may_have_key(const struct view *view, const struct key *prefix) {
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_iterator_t *it;
    char *message = NULL;
    struct key end;
    bool may_have;

    key_prefix_end(&end, prefix);
    rocksdb_readoptions_set_snapshot(options, view->snapshot);
    rocksdb_readoptions_set_iterate_upper_bound(options, (const char *)end.data, end.len);
    rocksdb_readoptions_set_max_skippable_internal_keys(options, LIMIT_NOTICE_STEPS);
    it =
        rocksdb_create_iterator_cf(view->engine->db, options, view->engine->families[FAMILY_STATE]);
    rocksdb_iter_seek(it, (const char *)prefix->data, prefix->len);
    rocksdb_iter_get_error(it, &message); /* exceeding LIMIT_NOTICE_STEPS also sets `message` */
    may_have = message != NULL || rocksdb_iter_valid(it);
    rocksdb_free(message);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(options);
    return may_have;
}

static bool may_have_kind(const struct view *view, const char *region, Redoubt__OutboxKind kind) {
    struct key prefix;

    return key_outbox_kind_prefix(&prefix, region, kind) && may_have_key(view, &prefix);
}

bool view_outbox_may_have_notice(const struct view *view, const char *region) {
    return view->changes != NULL ||
           may_have_kind(view, region, REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) ||
           may_have_kind(view, region, REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED);
}
