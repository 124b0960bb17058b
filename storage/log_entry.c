#include "storage/log_entry.h"

#include "base/bytes.h"

bool core_entry_life(const struct core_entry *entry, struct core_life *ret) {
    /* The length check also rejects the barriers of former releases, which are eight zero bytes. */
    if (entry->type != CORE_BARRIER || entry->len != CORE_BARRIER_SIZE ||
        get_le64(entry->data) == 0) {
        return false;
    }
    *ret = (struct core_life){.id = get_le64(entry->data),
                              .began_ms = (int64_t)get_le64(entry->data + 8),
                              .since = get_le64(entry->data + 16)};
    return true;
}
