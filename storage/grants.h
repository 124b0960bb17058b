/* Stores the grants of KMS keys (Grant in record.proto), and finds them by key, by grantee or by
 * retiring principal. A grant's id begins with a digest of the grantee, so one grantee's grants on
 * a key are adjacent. Reads follow the conventions of view.h, and writes those of txn.h. */
#ifndef STORAGE_GRANTS_H
#define STORAGE_GRANTS_H

#include "model/policy.h"
#include "storage/txn.h"
#include "storage/view.h"

enum {
    GRANT_ID = 64,       /* hex digits in a grant id */
    GRANT_ID_BEGIN = 16, /* leading digits that identify the grantee */
    GRANT_WHO = 2 * LIMIT_GRANT_PRINCIPAL
};

/* A principal's ARN without partition and path, for lookups. Different principals may share this
 * text, so a match must still be checked against the full ARN. */
struct grant_who {
    char text[GRANT_WHO];
};
/* Returns false if a grant cannot name this kind of principal. This function has no side effects.
 */
MUSTCHECK bool grant_who(const struct policy_principal *principal, struct grant_who *ret);
/* Lists the grantees whose grants apply to a caller: the caller, then the role or user that issued
 * the caller's session, then the account. Returns their number. This function has no side effects.
 */
enum { GRANT_WHO_OF_CALLER = 3 };
size_t grant_who_of_caller(const struct policy_principal *caller,
                           struct grant_who ret[GRANT_WHO_OF_CALLER]);
/* Writes the prefix that the ids of this grantee's grants share. This function has no side effects.
 */
void grant_id_begin(const struct grant_who *who, char out[GRANT_ID_BEGIN + 1]);
/* A valid id consists of 64 lower-case hex digits. This function has no side effects. */
MUSTCHECK bool grant_id_is_valid(const char *id);
/* `name` is a KMS operation, such as "Decrypt". This function has no side effects. */
bool grant_has_operation(const Redoubt__Grant *grant, const char *name);

/* *ret is NULL if the grant does not exist. */
MUSTCHECK enum errc view_grant(const struct view *view, const char *account, const char *key_id,
                               const char *grant_id, Redoubt__Grant **ret);
/* Visits the key's grants whose ids begin with `begin` and sort after `after`, in order of id.
 * Either string may be "". The callback borrows the grant and returns false to stop. */
MUSTCHECK enum errc view_each_grant(const struct view *view, const char *account,
                                    const char *key_id, const char *begin, const char *after,
                                    bool (*each)(void *arg, const Redoubt__Grant *grant),
                                    void *arg);

struct grant_place {
    char account[LIMIT_ACCOUNT + 1];
    char key_id[LIMIT_ALIAS + 1];
    char grant_id[GRANT_ID + 1];
};
/* Visits the grants that `who` may retire in any account, in order of account, key and id. Starts
 * after `after`, or at the beginning if that is NULL. */
MUSTCHECK enum errc view_each_retirable(const struct view *view, const struct grant_who *who,
                                        const struct grant_place *after,
                                        bool (*each)(void *arg, const struct grant_place *place),
                                        void *arg);

/* Aborts if the grant's id or its retiring principal is invalid. */
void txn_put_grant(struct txn *txn, const char *account, const char *key_id,
                   const Redoubt__Grant *grant);
void txn_delete_grant(struct txn *txn, const char *account, const char *key_id,
                      const Redoubt__Grant *grant);

#endif
