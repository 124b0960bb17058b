/* The directory in the state: who there is (directory.proto), by name, and in order of change.
 *
 * An entry's name is its kind, its account where two accounts may have the same name, and the name
 * in small letters, since users, roles and policies are told apart without regard to case:
 * "user/123456789012/alice", "access-key/AKIA...", "session-key/1". Getters and their errors as in
 * view.h, changes as in txn.h. */
#ifndef STORAGE_DIRECTORY_H
#define STORAGE_DIRECTORY_H

#include "model/levels.h"
#include "storage/directory.pb-c.h"
#include "storage/txn.h"
#include "storage/view.h"

/* The directory has at most one entry of the kind DIRECTORY_INCIDENT. */
#define INCIDENT_ID "1"

enum directory_kind {
#define X(symbol, field, type, word, has_account, level) DIRECTORY_##symbol,
#include "storage/directory.def"
#undef X
    DIRECTORY_KINDS
};

struct directory_name {
    char text[LIMIT_DIRECTORY_NAME + 1];
};

/* `account` is not used for kinds that are found without it. False: nothing of such a name can
 * exist. Pure. */
MUSTCHECK bool directory_name(struct directory_name *out, enum directory_kind kind,
                              const char *account, const char *name);
/* What the names of all entries of a kind (in an account) begin with. Pure. */
MUSTCHECK bool directory_prefix(struct directory_name *out, enum directory_kind kind,
                                const char *account);
/* The name of an entry by what it holds. False: it holds nothing, or lacks what its name is made
 * of. Pure. */
MUSTCHECK bool directory_name_of(struct directory_name *out, const Redoubt__DirectoryEntry *entry);
/* Has it all that its readers rely on? Asked once, of what comes from another region. Pure. */
MUSTCHECK bool directory_entry_is_whole(const Redoubt__DirectoryEntry *entry);
/* What a name is the name of; DIRECTORY_KINDS: of nothing. Pure. */
enum directory_kind directory_kind_of(const char *name);

/* Returns true for the kinds that the server creates for itself. No person loses such an entry, and
 * an old one must never return. */
static inline bool directory_kind_is_internal(unsigned kind) {
    return kind == DIRECTORY_SESSION_KEY || kind == DIRECTORY_WITNESS_KEY ||
           kind == DIRECTORY_INCIDENT;
}

static inline uint32_t witness_key_number(const Redoubt__WitnessKey *key) {
    return key->has_number ? key->number : 1;
}

/* The region level from which on there are such entries: a release that knows only lower ones can
 * neither read nor copy them. Pure. */
unsigned directory_kind_level(enum directory_kind kind);

/* Returns the common members of a trust anchor, a profile or a revocation list, and sets *ret_kind.
 * Returns NULL for any other entry. The result is borrowed. Pure. */
const Redoubt__AnywhereResource *directory_anywhere_resource(const Redoubt__DirectoryEntry *entry,
                                                             enum directory_kind *ret_kind);

/* A revocation list has up to 300,000 bytes, and a profile up to 250 ARNs of roles. */
enum { DIRECTORY_LARGE_ENTRY = 384 * 1024 };
/* Returns the maximum packed size for an entry of this kind. Pure. */
size_t directory_entry_max(const Redoubt__DirectoryEntry *entry);

/* What an entry keeps sealed under the region's root key (keyring_seal_own). */
struct directory_secret {
    const char *what;
    const char *id;
    char digits[16];             /* `id` may lie here */
    ProtobufCBinaryData *sealed; /* the entry's */
};
/* False: it keeps nothing so. Borrows. Pure. */
MUSTCHECK bool directory_secret(const Redoubt__DirectoryEntry *entry, struct directory_secret *ret);
/* The names of all entries that keep such a secret begin with one of these prefixes. */
enum { DIRECTORY_SECRET_KINDS = 4 };
extern const char *const directory_secret_prefixes[DIRECTORY_SECRET_KINDS];

/* The head. *ret NULL: nothing was ever written. */
MUSTCHECK enum errc view_directory(const struct view *view, Redoubt__Directory **ret);
MUSTCHECK enum errc view_directory_entry(const struct view *view, const char *name,
                                         Redoubt__DirectoryEntry **ret);
/* The entries whose names begin with `prefix` ("": all of them), in order of name from the first
 * behind `after` on
 * ("": from the start), until the callback, which borrows, says false. */
MUSTCHECK enum errc view_each_directory_entry(
    const struct view *view, const char *prefix, const char *after,
    bool (*each)(void *arg, const char *name, const Redoubt__DirectoryEntry *entry), void *arg);
/* What changed behind `after`, in order of revision: entries that are there (each once, with the
 * revision of its last change), or with `is_deleted` those that went. */
MUSTCHECK enum errc
view_each_directory_change(const struct view *view, uint64_t after, bool is_deleted,
                           bool (*each)(void *arg, uint64_t revision, const char *name), void *arg);

enum {
    /* All records of deactivated or deleted access keys share one row, which regions exchange as a
       whole. Each record takes about 40 to 80 bytes. */
    DEACTIVATIONS_MAX = 4096,
};

/* This text opens the refusal of a change that was not made because the home is moving. The node
 * that has the client's connection recognizes the text and tries again. */
#define DIRECTORY_IS_MOVING "The home of the identities is moving"

/* Returns the move that overrides [identity] home, or NULL. `head` may be NULL. */
static inline const Redoubt__DirectoryMove *directory_move(const Redoubt__Directory *head) {
    return head != NULL && head->overridden != NULL ? head->move : NULL;
}
/* Returns true until this region has learned that the new home of a move has taken over. */
static inline bool directory_is_moving(const Redoubt__Directory *head) {
    return directory_move(head) != NULL && (head->epoch < head->move->epoch || head->is_waiting);
}
/* Returns true if this region and its home are both known to be at LEVEL_OF_HOME_MOVES, so that a
 * deactivation in this region reaches the home and can be undone there. `head` may be NULL. */
static inline bool directory_keeps_deactivations(const Redoubt__Directory *head) {
    return directory_move(head) != NULL ||
           (head != NULL && head->place != NULL && head->place->level >= LEVEL_OF_HOME_MOVES);
}
/* Returns true if `region` is still its own home although its `setting`, which may be NULL, names
 * another region. Every new region is in this state for a moment. */
bool directory_awaits_setting(const Redoubt__Directory *head, const char *region,
                              const char *setting);
/* Returns true if a region with this head has to follow `move`, which may be NULL. */
bool directory_move_is_news(const Redoubt__Directory *head, const Redoubt__DirectoryMove *move);
/* Finds how new the identities of `region` are, as an epoch and a revision of that epoch's home.
 * Returns false if the region has never had a complete copy. */
MUSTCHECK bool directory_reached(const Redoubt__Directory *head, const char *region,
                                 Redoubt__DirectoryPlace *ret);

/* *ret is NULL if there are no records. */
MUSTCHECK enum errc view_deactivations(const struct view *view, Redoubt__Deactivations **ret);
/* Returns the record of a key, or NULL. `all` may be NULL. */
Redoubt__Deactivation *deactivation_find(const Redoubt__Deactivations *all, const char *key_id);
/* Returns true if `item` has newer information than `known` on whether their key is deleted. */
bool deletion_is_newer(const Redoubt__Deactivation *item, const Redoubt__Deactivation *known);
/* Returns true if merging `item` would change `all`, which may be NULL. */
bool deactivation_is_news(const Redoubt__Deactivations *all, const Redoubt__Deactivation *item);
/* Returns the index of the record that a full list forgets first. */
size_t deactivations_find_least(const Redoubt__Deactivations *all);
void txn_put_deactivations(struct txn *txn, const Redoubt__Deactivations *all);

void txn_put_directory(struct txn *txn, const Redoubt__Directory *directory);
/* `entry` has a revision that no other change has, and a name (CHECKed). */
void txn_put_directory_entry(struct txn *txn, const Redoubt__DirectoryEntry *entry);
/* What is not there is noted as deleted all the same. */
void txn_delete_directory_entry(struct txn *txn, const char *name, uint64_t revision);
/* A deletion is not to be told any more. */
void txn_forget_directory_deletion(struct txn *txn, uint64_t revision);

#endif
