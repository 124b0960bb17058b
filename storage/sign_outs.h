/* The records of sessions that have ended before their expiry.
 *
 * Each user, role and account root has one row, for the sessions that began with that identity. A
 * record is never dropped before it expires. If a person has too many records, the oldest are
 * replaced by one record that ends all of that person's sessions up to the same time. A full row
 * therefore ends more sessions instead of fewer, and never affects another identity.
 *
 * Merging rows only ever ends more sessions, so regions converge in any order of exchange. The
 * functions on lists are pure. Getters and changes follow view.h and txn.h. */
#ifndef STORAGE_SIGN_OUTS_H
#define STORAGE_SIGN_OUTS_H

#include "base/limits.h"
#include "model/levels.h"
#include "storage/directory.pb-c.h"
#include "storage/txn.h"
#include "storage/view.h"

enum {
    SIGN_OUT_BYTES = 32,
    SIGN_OUT_IDENTITY_MAX = 64, /* the length of an identity's id */
    /* These two limits apply to the records and, separately, to the used codes. Every request of a
     * session copies the row of its identity. */
    SIGN_OUTS_OF_PERSON_MAX = 64,
    SIGN_OUTS_OF_IDENTITY_MAX = 2048,
    /* A role that a session assumes lasts at most this long. */
    SIGN_OUT_DERIVED_MS = 12 * 3600 * 1000,
    /* A session, and a role that it assumes in its last moment, are over after this time. */
    SIGN_OUT_LONGEST_MS = LIMIT_SESSION_S * 1000 + SIGN_OUT_DERIVED_MS,
};

/* In a record, this value stands for every person or for every session. It is never an id. */
#define SIGN_OUT_ALL 0

struct sign_out {
    uint64_t person;
    uint64_t session;
    /* When the session's chain began. With SIGN_OUT_ALL, the record ends the sessions whose chain
     * began until this time. */
    int64_t began_ms;
    int64_t expires_ms; /* no session that the record ends is valid after this time */
};

void sign_out_pack(const struct sign_out *record, uint8_t out[SIGN_OUT_BYTES]);
struct sign_out sign_out_at(const ProtobufCBinaryData *list, size_t index);

static inline size_t sign_outs_count(const ProtobufCBinaryData *list) {
    return list->len / SIGN_OUT_BYTES;
}

/* Checks an identity and its list, which may come from another region. */
bool sign_outs_are_valid(const char *identity, const ProtobufCBinaryData *list);
/* Returns true if the list has a record with exactly these ids. `ret` may be NULL. */
bool sign_outs_find(const ProtobufCBinaryData *list, uint64_t person, uint64_t session,
                    struct sign_out *ret);
/* Returns true if the list ends the session with the id `session` in a chain that began then. */
bool sign_outs_end(const ProtobufCBinaryData *list, uint64_t person, uint64_t session,
                   int64_t began_ms);
/* Removes, in place, the records that expire until `now_ms`. */
void sign_outs_expire(ProtobufCBinaryData *list, int64_t now_ms);
/* Merges two valid lists within the limits. The caller frees ret->data. Returns false if memory
 * runs out. */
MUSTCHECK bool sign_outs_merge(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b,
                               ProtobufCBinaryData *ret);
/* Returns true if a list of used codes can take another code of `person`. */
bool sign_outs_have_room(const ProtobufCBinaryData *list, uint64_t person);
/* Returns the row's part of Directory.sign_outs, which is the XOR of these parts. */
uint64_t sign_outs_digest(const Redoubt__SignOuts *row);

void sign_outs_release(Redoubt__SignOuts **row);
/* *ret is owned, and NULL if the identity has no row. */
MUSTCHECK enum errc view_sign_outs(const struct view *view, const char *identity,
                                   Redoubt__SignOuts **ret);
/* Visits the rows in order of identity, from the first after `after` ("": from the start), until
 * the callback returns false. */
MUSTCHECK enum errc view_each_sign_outs(const struct view *view, const char *after,
                                        bool (*each)(void *arg, const Redoubt__SignOuts *row),
                                        void *arg);
/* Deletes the row if it has neither records nor used codes. */
void txn_put_sign_outs(struct txn *txn, const Redoubt__SignOuts *row);

#endif
