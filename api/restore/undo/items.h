/* Presents a region's state as a flat list of named items, so that the state in a backup can be
 * compared with the running one. Items have no secrets and no key material, and are alike in all
 * regions that share them. Any thread may call these functions.
 *
 * An entry of the directory keeps its name (storage/directory.h). The other names are
 * "key/ACCOUNT/ID", "grant/ACCOUNT/KEY/ID", "alias/ACCOUNT/NAME@REGION", "secret/ACCOUNT/NAME" and
 * "withdrawal/ID". An alias has an item for each of its targets (storage/alias_targets.h). */
#ifndef API_RESTORE_UNDO_ITEMS_H
#define API_RESTORE_UNDO_ITEMS_H

#include "api/restore/undo/items.pb-c.h"
#include "crypto/digest.h"
#include "storage/directory.h"
#include "storage/groups/groups.h"

/* These values continue enum directory_kind. */
enum { ITEM_KEY = DIRECTORY_KINDS, ITEM_ALIAS, ITEM_GRANT, ITEM_SECRET, ITEM_KINDS };

enum {
    ITEM_NAME = 16 + LIMIT_ACCOUNT + LIMIT_NAME,
    ITEMS_DOCUMENT_MAX = LIMIT_HTTP_BODY - 64 * 1024, /* RestoreItems in base64 */
    UNDO_RECOVERY_DAYS = 30, /* a secret that an undo removes can be recovered for this long */
};

/* The parts of the name of a key, an alias, a grant or a secret. */
struct item_place {
    unsigned kind;
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1]; /* a key's id, an alias with its "alias/", or a secret's name */
    char rest[LIMIT_NAME + 1]; /* a grant's id, or the region of an alias's target */
};
MUSTCHECK bool item_place_read(const char *name, struct item_place *ret);
/* Returns the name that a person types, which is borrowed from `place`. */
const char *item_place_label(const struct item_place *place);
/* Returns ITEM_KINDS unless the name is that of an entry, a key, an alias, a grant or a secret. */
unsigned item_kind_of(const char *name);

/* All borrowed. */
struct item_source {
    const struct view *view;
    const char *region;
    const Redoubt__Groups *groups; /* decides who owns an item; may be NULL */
};

/* Borrows its arguments, and returns false to stop. `item` is NULL for a record that has no item.
 * `owner` is NULL outside failover groups. A later walk can continue after `cursor`. If `cursor` is
 * NULL, the walk must not stop at this item. */
typedef bool item_fn(void *arg, const Redoubt__RestoreItem *item, const Redoubt__Group *owner,
                     const char *cursor);

/* The home of the identities has the sections "directory", "deactivations" and "sign-outs". Every
 * region has "keys", "aliases", "grants" and "secrets". Secrets come in the order of their names,
 * and one that is scheduled for deletion has no item. Returns ERR_MALFORMED for an unknown section
 * or a bad cursor. `after` is "" for the first item. */
MUSTCHECK enum errc items_walk(const struct item_source *source, const char *section,
                               const char *after, item_fn *each, void *arg);
bool items_are_at_home(const char *section);
/* The caller owns *ret, which is NULL if the item does not exist. */
MUSTCHECK enum errc item_read(const struct item_source *source, const char *name,
                              Redoubt__RestoreItem **ret);
void item_release(Redoubt__RestoreItem **item);

/* Returns the group if it owns items in the source's region, and otherwise NULL. */
const Redoubt__Group *item_owner(const struct item_source *source, const Redoubt__Group *group);
/* Equal messages have equal digests. */
void item_digest(const ProtobufCMessage *message, uint8_t ret[DIGEST_SIZE]);
bool item_is_deletion(const Redoubt__RestoreItem *item);

/* Appends the message in base64, as the member `document` of requests and replies has it. */
void items_encode(struct buf *out, const Redoubt__RestoreItems *items);
/* Returns NULL if the text is malformed or memory runs out. `allocator` may be NULL. */
Redoubt__RestoreItems *items_decode(const char *text, ProtobufCAllocator *allocator);

#endif
