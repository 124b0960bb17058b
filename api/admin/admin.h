/* Macros and helpers for the files that implement administrative operations. These files declare
 * requests and replies in the usual way (api/operations/op.h), and implement each operation as a
 * task (api/task.h). A new operation also needs a line in admin_ops.def. */
#ifndef API_ADMIN_ADMIN_H
#define API_ADMIN_ADMIN_H

#include "api/task.h"

#include <string.h>

#define X(name) extern const struct op op_admin_##name;
#include "api/admin/admin_ops.def"
#undef X

/* Fills the first members of a struct op. `class_` is READ or WRITE; `via_` has op_via bits. */
#define ADMIN_OP(class_, name_, route_, via_)                                                      \
    OP_NAMED(redoubt, name_), .class = OP_##class_, .target = admin_target, .errors = ERRS_NONE,   \
                              .admin.route = (route_), .admin.via = (via_)
#define FOR_ADMINISTRATORS (VIA_SIGNATURE | VIA_SOCKET | VIA_NODE)
#define FOR_SOCKET         (VIA_SOCKET | VIA_NODE)
#define FOR_PEERS          (VIA_PEER | VIA_NODE)

/* These macros list the Secrets Manager actions that an operation is equivalent to, so that a Deny
 * of such an action also refuses the operation (struct op_effect). */
#define EFFECTS(...)       ((const struct op_effect[]){__VA_ARGS__, {.action = NULL}})
#define ON_NAMED(name, member_)                                                                    \
    { .action = "secretsmanager:" name, .member = (member_) }
#define ON_ANY(name, word_)                                                                        \
    { .action = "secretsmanager:" name, .word = (word_) }

/* These macros declare request (IN_) and reply (OUT_) fields, named alike in C and in JSON. */
#define IN_TEXT(X, member, flags, max) X(STR, member, #member, flags, 0, max, NULL)
#define IN_ID(X, member, flags)        IN_TEXT(X, member, (flags) | F_HEX_ID, 16)
#define IN_REGION(X, flags)            IN_TEXT(X, region, flags, LIMIT_REGION_NAME)
#define IN_SECRET(X, flags)            IN_TEXT(X, secret, flags, LIMIT_SECRET_ID)
#define IN_HOW(X, flags)               IN_TEXT(X, how, flags, 64)
#define IN_ACCOUNT(X)                  IN_TEXT(X, account, F_NONE, LIMIT_ACCOUNT)
#define IN_AFTER(X)                    IN_TEXT(X, after, F_NONE, LIMIT_ADMIN_CURSOR)
#define IN_SECRETS(X)                  IN_TEXT(X, secrets, F_REQ, LIMIT_ADMIN_BODY)
#define IN_DOCUMENT(X)                 IN_TEXT(X, document, F_REQ | F_UNTOLD, LIMIT_IDENTITY_DOCUMENT)
#define IN_FORCE(X)                    OP_PLAIN(X, BOOL, force, "force")
#define OUT_MEMBER(X, kind, member)    OP_PLAIN(X, kind, member, #member)
#define OUT_LIST(X, member, shape)     OP_OF(X, LIST, member, #member, shape)

/* Finds the resource that policies are checked against: arn:aws:redoubt:REGION:ACCOUNT:region/NAME.
 * NAME is the region in the request, or else this region. If admin.is_about_node is set, the ARN
 * ends in node/ID instead. `in` may be NULL. */
op_target_fn admin_target;

/* Returns the value of an IN_ID member, or 0 if the member is missing. */
uint64_t admin_id(const char *text);

static inline const char *admin_text_or_null(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

static inline bool admin_filter_matches(const char *filter, const char *text) {
    return filter[0] == '\0' || strcmp(filter, text) == 0;
}

/* Allocates an empty list for a reply, with capacity for `room` elements of type `shape`. */
MUSTCHECK enum errc admin_list_new(struct task *task, struct shape_list *list,
                                   const struct shape *shape, size_t room);

/* Returns the error message of a command that the state machine has refused. */
const char *admin_refusal_text(const Redoubt__Result *result);

/* Returns true if `word` is in `how`, a list of options separated by spaces or commas. */
bool admin_how_has(const char *how, const char *word);
/* Returns an error if `how` has an option that is not listed in `words`. */
MUSTCHECK enum errc admin_check_how(struct task *task, const char *how, const char *words);

/* Refuses a malformed name, and the name of this region. */
MUSTCHECK enum errc admin_check_other_region(struct task *task, const char *region);

/* Returns the error for an invalid pagination cursor (the request's `after`). */
enum errc admin_bad_cursor(struct task *task);

/* Finds a secret by its name or ARN, and refuses a replica. Replaces *account by the secret's
 * account. The secret lives as long as the request. */
MUSTCHECK enum errc admin_find_secret(struct task *task, const char *secret_id,
                                      const char **account, Redoubt__Secret **ret);

#endif
