#include "storage/groups/groups.h"

#include "storage/groups/group_rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void key_of_change(struct key *out, uint64_t id, uint64_t stamp) {
    key_of_group(out, ROW_CHANGE, id);
    key_add_number(out, stamp);
}

void groups_release(Redoubt__Groups **groups) {
    redoubt__groups__free_unpacked(*groups, NULL);
}

void group_release(Redoubt__Group **group) {
    redoubt__group__free_unpacked(*group, NULL);
}

void group_log_release(Redoubt__GroupLog **log) {
    redoubt__group_log__free_unpacked(*log, NULL);
}

void group_pending_release(Redoubt__GroupPending **pending) {
    redoubt__group_pending__free_unpacked(*pending, NULL);
}

void group_change_release(Redoubt__GroupChange **change) {
    redoubt__group_change__free_unpacked(*change, NULL);
}

enum errc view_groups(const struct view *view, Redoubt__Groups **ret) {
    struct key key;
    enum errc code = OK;

    key_of_row(&key, ROW_GROUPS);
    *ret = view_get(view, true, &key, RECORD_GROUPS, &code);
    return code;
}

enum errc view_identity_group(const struct view *view, Redoubt__Groups **ret) {
    struct key key;
    enum errc code = OK;

    key_of_row(&key, ROW_IDENTITY_GROUP);
    *ret = view_get(view, true, &key, RECORD_GROUPS, &code);
    return code;
}

enum errc view_all_groups(const struct view *view, Redoubt__Groups **ret) {
    AUTO(groups_release) Redoubt__Groups *built_in = NULL;
    enum errc code = view_groups(view, ret);

    code = code == OK ? view_identity_group(view, &built_in) : code;
    if (built_in == NULL || built_in->n_items == 0) {
        return code;
    }
    if (*ret == NULL) {
        *ret = built_in;
        built_in = NULL;
        return OK;
    }
    Redoubt__Group **items =
        realloc((*ret)->items, ((*ret)->n_items + 1) * sizeof(Redoubt__Group *));

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    items[(*ret)->n_items++] = built_in->items[--built_in->n_items];
    (*ret)->items = items;
    return OK;
}

enum errc view_left_group(const struct view *view, uint64_t id, Redoubt__Group **ret) {
    struct key key;
    enum errc code = OK;

    key_of_group(&key, ROW_LEFT, id);
    *ret = view_get(view, true, &key, RECORD_LEFT_GROUP, &code);
    return code;
}

enum errc view_group_log(const struct view *view, uint64_t id, Redoubt__GroupLog **ret) {
    struct key key;
    enum errc code = OK;

    key_of_group(&key, ROW_LOG, id);
    *ret = view_get_soft(view, true, &key, RECORD_GROUP_LOG, &code);
    return code;
}

enum errc view_group_head(const struct view *view, uint64_t id, uint64_t *ret) {
    struct key key;

    key_of_group(&key, ROW_HEAD, id);
    return view_number(view, &key, RECORD_GROUP_STAMP, "reading a group's latest stamp", ret);
}

enum errc view_group_change(const struct view *view, uint64_t id, uint64_t stamp,
                            Redoubt__GroupChange **ret) {
    struct key key;
    enum errc code = OK;

    key_of_change(&key, id, stamp);
    *ret = view_get(view, true, &key, RECORD_GROUP_CHANGE, &code);
    return code;
}

enum errc view_group_tombstone(const struct view *view, uint64_t id, const char *name,
                               uint64_t *ret) {
    struct key key;

    *ret = 0;
    return key_of_name(&key, ROW_TOMBSTONE, id, name)
               ? view_number(view, &key, RECORD_GROUP_STAMP, "reading a group's tombstone", ret)
               : OK;
}

enum errc view_group_pending(const struct view *view, uint64_t id, const char *name,
                             Redoubt__GroupPending **ret) {
    struct key key;
    const bool has_key = key_of_name(&key, ROW_PENDING, id, name);
    enum errc code = OK;

    *ret = view_get(view, has_key, &key, RECORD_GROUP_PENDING, &code);
    return code;
}

enum errc view_each_group_change(const struct view *view, uint64_t id, uint64_t after,
                                 bool (*each)(void *arg, uint64_t stamp,
                                              const Redoubt__GroupChange *change),
                                 void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    key_of_group(&prefix, ROW_CHANGE, id);
    key_of_change(&from, id, after);
    scan_begin_queue(&scan, view, &prefix, key_step(&from));
    while (scan_row(&scan)) {
        AUTO(group_change_release)
        Redoubt__GroupChange *change = scan_message(&scan, RECORD_GROUP_CHANGE);
        if (change != NULL && (change->name == NULL || scan.key_len != prefix.len + sizeof(id))) {
            scan.code = ERR_CORRUPT;
        } else if (change != NULL) {
            scan.is_over = !each(arg, get_be64(scan.key + prefix.len), change);
        }
    }
    return scan_outcome(&scan, "reading a group's change log");
}

enum errc view_each_group_pending(const struct view *view, uint64_t id, const char *after,
                                  bool (*each)(void *arg, const Redoubt__GroupPending *pending),
                                  void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    key_of_group(&prefix, ROW_PENDING, id);
    scan_begin_queue(&scan, view, &prefix,
                     key_of_name(&from, ROW_PENDING, id, after) ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        AUTO(group_pending_release)
        Redoubt__GroupPending *pending = scan_message(&scan, RECORD_GROUP_PENDING);
        scan.is_over = pending == NULL || !each(arg, pending);
    }
    return scan_outcome(&scan, "reading a group's pending names");
}

enum errc view_each_prefixed(const struct view *view, const char *account, const char *prefix,
                             const char *after,
                             bool (*each)(void *arg, const Redoubt__Secret *secret), void *arg) {
    struct key start;
    struct key from;
    struct scan scan;

    key_begin(&start, KEY_SPACE_SECRET);
    if (!key_add_text(&start, account, LIMIT_ACCOUNT) ||
        (prefix[0] != '\0' && !key_add_text(&start, prefix, LIMIT_NAME))) {
        return OK;
    }
    scan_begin(&scan, view, &start,
               strcmp(after, prefix) >= 0 && key_secret(&from, account, after) ? key_step(&from)
                                                                               : NULL);
    while (scan_row(&scan)) {
        Redoubt__Secret *secret = scan_message(&scan, RECORD_SECRET);
        scan.is_over = secret == NULL || !each(arg, secret);
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return scan_outcome(&scan, "reading the secrets of a group");
}

static void put_stamp(struct txn *txn, const struct key *key, uint64_t stamp) {
    uint8_t bytes[sizeof(stamp)];

    put_le64(bytes, stamp);
    txn_put_bytes(txn, key, RECORD_GROUP_STAMP, bytes, sizeof(bytes));
}

const char *txn_group_changes(const struct txn *txn) {
    return txn->has_group_changes ? GROUPS_CHANGED : txn->has_group_writes ? GROUPS_WRITTEN : NULL;
}

void txn_put_groups(struct txn *txn, const Redoubt__Groups *groups) {
    struct key key;

    key_of_row(&key, groups->is_built_in ? ROW_IDENTITY_GROUP : ROW_GROUPS);
    if (groups->n_items > 0) {
        txn_put(txn, &key, RECORD_GROUPS, &groups->base);
    } else {
        txn_delete(txn, &key);
    }
    txn->has_group_changes = true;
}

void txn_put_left_group(struct txn *txn, const Redoubt__Group *group) {
    struct key key;

    key_of_group(&key, ROW_LEFT, group->id);
    txn_put(txn, &key, RECORD_LEFT_GROUP, &group->base);
}

void txn_put_group_log(struct txn *txn, uint64_t id, const Redoubt__GroupLog *log) {
    struct key key;

    key_of_group(&key, ROW_LOG, id);
    txn_put(txn, &key, RECORD_GROUP_LOG, &log->base);
    txn->has_group_changes = true;
}

void txn_put_group_head(struct txn *txn, uint64_t id, uint64_t head) {
    struct key key;

    key_of_group(&key, ROW_HEAD, id);
    put_stamp(txn, &key, head);
    txn->has_group_writes = true;
}

void txn_put_group_change(struct txn *txn, uint64_t id, uint64_t stamp,
                          const Redoubt__GroupChange *change) {
    struct key key;

    key_of_change(&key, id, stamp);
    txn_put(txn, &key, RECORD_GROUP_CHANGE, &change->base);
}

void txn_delete_group_change(struct txn *txn, uint64_t id, uint64_t stamp) {
    struct key key;

    key_of_change(&key, id, stamp);
    txn_delete(txn, &key);
}

void txn_put_group_tombstone(struct txn *txn, uint64_t id, const char *name, uint64_t stamp) {
    struct key key;

    CHECK(key_of_name(&key, ROW_TOMBSTONE, id, name));
    if (stamp != 0) {
        put_stamp(txn, &key, stamp);
    } else {
        txn_delete(txn, &key);
    }
}

void txn_put_group_pending(struct txn *txn, uint64_t id, const Redoubt__GroupPending *pending) {
    struct key key;

    CHECK(key_of_name(&key, ROW_PENDING, id, pending->name));
    txn_put(txn, &key, RECORD_GROUP_PENDING, &pending->base);
}

void txn_delete_group_pending(struct txn *txn, uint64_t id, const char *name) {
    struct key key;

    CHECK(key_of_name(&key, ROW_PENDING, id, name));
    txn_delete(txn, &key);
}

/* --- The rows that only the group of the identities has --- */

enum errc view_each_staged_entry(const struct view *view,
                                 void (*take)(void *arg, const char *name,
                                              Redoubt__DirectoryEntry *entry),
                                 void *arg) {
    struct key prefix;
    struct scan scan;

    key_of_row(&prefix, ROW_STAGED);
    scan_begin(&scan, view, &prefix, NULL);
    while (scan_row(&scan)) {
        Redoubt__DirectoryEntry *entry = scan_message(&scan, RECORD_DIRECTORY_ENTRY);
        char name[LIMIT_DIRECTORY_NAME + 1];

        if (entry != NULL) {
            (void)snprintf(name, sizeof(name), "%.*s", (int)(scan.key_len - prefix.len),
                           (const char *)scan.key + prefix.len);
            take(arg, name, entry);
        }
    }
    return scan_outcome(&scan, "reading the staged identities");
}

void txn_put_staged_entry(struct txn *txn, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct key key;

    key_of_row(&key, ROW_STAGED);
    CHECK(key_add_text(&key, name, LIMIT_DIRECTORY_NAME));
    if (entry != NULL) {
        txn_put(txn, &key, RECORD_DIRECTORY_ENTRY, &entry->base);
    } else {
        txn_delete(txn, &key);
    }
}

void lost_changes_release(Redoubt__LostChanges **lost) {
    redoubt__lost_changes__free_unpacked(*lost, NULL);
}

enum errc view_lost_changes(const struct view *view, Redoubt__LostChanges **ret) {
    struct key key;
    enum errc code = OK;

    key_of_row(&key, ROW_LOST_CHANGES);
    *ret = view_get(view, true, &key, RECORD_LOST_CHANGES, &code);
    return code;
}

void txn_put_lost_changes(struct txn *txn, const Redoubt__LostChanges *lost) {
    struct key key;

    key_of_row(&key, ROW_LOST_CHANGES);
    if (lost != NULL) {
        txn_put(txn, &key, RECORD_LOST_CHANGES, &lost->base);
    } else {
        txn_delete(txn, &key);
    }
}
