/* The inventory has a row for each object that a restore may need: whether the target lists it, and
 * the result of reading it. A listing alone cannot show damage, nor where a segment ends.
 *
 * The inventory is saved in the target as the object `checked` (FORMAT.md), so that the next leader
 * and `redoubt backup list` need not read everything again. No restore depends on that object.
 * One thread at a time. */
#ifndef BACKUP_INVENTORY_H
#define BACKUP_INVENTORY_H

#include "backup/repository.h"

enum { INVENTORY_NAME = 80 };

/* The first three values are stored in the target. */
enum object_state {
    OBJECT_UNREAD = 0,
    OBJECT_INTACT = 1,
    OBJECT_DAMAGED = 2,
    OBJECT_LOCKED,    /* the object needs an unavailable root key or a newer release */
    OBJECT_UNREADABLE /* the target works, but reports an error for this object */
};

struct inventory_object {
    char name[INVENTORY_NAME];
    enum object_state state;
    int64_t read_ms; /* when `state` was determined; 0 forces another read */
    uint64_t end;    /* for a segment, the index after its last entry; for a sealed key, its size */
    int64_t last_ms; /* the date of a segment's last dated entry, or 0 */
    bool is_settled; /* the segment has stopped growing */
    /* The remaining members describe the last survey, and are not saved. */
    bool is_listed, is_needed;
    bool is_recent; /* the newest backup needs the object */
    bool is_fresh;  /* the last survey read the object */
    bool is_tail;   /* the segment is among the last few of the newest backup's series */
    uint64_t first; /* the index of a segment's first entry */
    uint64_t until; /* for a segment in the listing: `needed_until` of struct series_segment */
};

/* Initialize with zeros. */
struct inventory {
    struct inventory_object *objects; /* owned; the first `sorted` are in order of name */
    size_t n, sorted, room;
    bool is_full;     /* an object could not be added */
    bool has_changed; /* an object was found damaged, or intact again, since the last save */
    /* Checksums of the names of the faulty objects that the server has reported, and the time at
     * which the server last found a new fault. */
    uint32_t reported[LIMIT_BACKUP_FINDINGS];
    size_t n_reported;
    int64_t found_ms;
};
void inventory_fini(struct inventory *inventory);

/* Finds an object or adds it as unread. The result is valid until the next change of the inventory.
 * Returns NULL if the name is too long or there is no room, which inventory_sort then reports. */
struct inventory_object *inventory_add(struct inventory *inventory, const char *name);
/* Sorts the objects and merges duplicates. Returns ERR_NO_MEMORY if an inventory_add has failed. */
MUSTCHECK enum errc inventory_sort(struct inventory *inventory, struct err *err);
/* Forgets the objects that are not `is_needed`. The inventory must be sorted. */
void inventory_prune(struct inventory *inventory);

/* Searches the sorted objects only. Returns NULL if the name is not among them. */
struct inventory_object *inventory_find(const struct inventory *inventory, const char *name);
/* Returns the next object whose name begins with `prefix`, or the first if `after` is NULL. */
struct inventory_object *inventory_next(const struct inventory *inventory, const char *prefix,
                                        const struct inventory_object *after);

/* Merges the inventory that is saved in the target into `inventory`. If the two disagree about an
 * object, the object is marked to be read again. A saved inventory that is missing or cannot be
 * decrypted is ignored. */
MUSTCHECK enum errc inventory_load(struct inventory *inventory, struct repository *repository,
                                   struct err *err);
MUSTCHECK enum errc inventory_save(struct inventory *inventory, struct repository *repository,
                                   struct err *err);

#endif
