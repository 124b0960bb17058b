/* Describes an administrator's request as an operation of the service `redoubt`. The rows of
 * api/listeners/admin_table.c use it, the request pipeline checks, authorizes and forwards by it,
 * and docs/administration.md is made of it. The members are those of struct admin_ask. Pure. */
#ifndef API_ADMIN_ADMIN_OPERATION_H
#define API_ADMIN_ADMIN_OPERATION_H

#include "api/admin/admin_wire.h"
#include "api/operations/op.h"

/* All that can be asked; an operation's shape has some of it. */
struct admin_in {
    const char *id, *region, *account, *secret, *after, *addresses, *secrets, *document, *backup,
        *how;
    const char *since, *until, *user, *event, *error, *request_id;
    const char *principal, *action, *resource;
    struct opt_int lifetime;
    struct opt_bool force;
};

#define ADMIN_FIELD(kind, member, flags, max)                                                      \
    { FIELD_##kind, (flags), #member, offsetof(struct admin_in, member), 0, (max), NULL }
#define ADMIN_TEXT(member, flags, max) ADMIN_FIELD(STR, member, flags, max)

#define ASK_NODE                       ADMIN_TEXT(id, F_REQ, 16)
#define ASK_NODE_IF                    ADMIN_TEXT(id, F_NONE, 16)
#define ASK_REGION                     ADMIN_TEXT(region, F_REQ, LIMIT_REGION_NAME)
#define ASK_REGION_IF                  ADMIN_TEXT(region, F_NONE, LIMIT_REGION_NAME)
#define ASK_ACCOUNT                    ADMIN_TEXT(account, F_NONE, LIMIT_ACCOUNT)
#define ASK_SECRET                     ADMIN_TEXT(secret, F_REQ, LIMIT_SECRET_ID)
#define ASK_SECRET_IF                  ADMIN_TEXT(secret, F_NONE, LIMIT_SECRET_ID)
#define ASK_AFTER                      ADMIN_TEXT(after, F_NONE, ADMIN_PLACE_TEXT)
#define ASK_ADDRESSES                  ADMIN_TEXT(addresses, F_REQ, LIMIT_PEER_ADDRESSES)
#define ASK_SECRETS                    ADMIN_TEXT(secrets, F_REQ, LIMIT_ADMIN_BODY)
#define ASK_DOCUMENT                   ADMIN_TEXT(document, F_REQ | F_UNTOLD, LIMIT_IDENTITY_DOCUMENT)
#define ASK_BACKUP                     ADMIN_TEXT(backup, F_REQ, 16)
#define ASK_HOW                        ADMIN_TEXT(how, F_NONE, ADMIN_HOW_TEXT)
#define ASK_LIFETIME                   ADMIN_FIELD(INT, lifetime, F_NONE, LIMIT_JOIN_TOKEN_S)
#define ASK_FORCE                      ADMIN_FIELD(BOOL, force, F_NONE, SHAPE_NO_MAX)

#define ASK_WHETHER                                                                                \
    ADMIN_TEXT(principal, F_REQ, 511), ADMIN_TEXT(action, F_REQ, 127),                             \
        ADMIN_TEXT(resource, F_NONE, LIMIT_SECRET_ID)
#define ASK_TERMS                                                                                  \
    ADMIN_TEXT(since, F_NONE, 20), ADMIN_TEXT(until, F_NONE, 20), ADMIN_TEXT(user, F_NONE, 511),   \
        ADMIN_TEXT(event, F_NONE, 63), ADMIN_TEXT(error, F_NONE, 63),                              \
        ADMIN_TEXT(request_id, F_NONE, 63)

/* One that needs nothing said, and what others can be asked with. */
#define ASK_NOTHING (&admin_nothing_shape)
#define ASKS(...)                                                                                  \
    (&(const struct shape){sizeof(struct admin_in), (const struct field[]){__VA_ARGS__},           \
                           sizeof((const struct field[]){__VA_ARGS__}) / sizeof(struct field)})
extern const struct shape admin_nothing_shape;

/* The last arguments are the summary, and then EQUALS_ROOT or EFFECTS(...) if they apply. */
#define ADMIN_OPERATION(name_, class_, is_look, about, in_, answer, ...)                           \
    (&(const struct op){.name = (name_),                                                           \
                        .service = AWS_REDOUBT,                                                    \
                        .iam_action = "redoubt:" name_,                                            \
                        .class = (class_),                                                         \
                        .stateless = (is_look),                                                    \
                        .target = (about),                                                         \
                        .in = (in_),                                                               \
                        .errors = ERRS_NONE,                                                       \
                        .administration = &(answer),                                               \
                        .summary = __VA_ARGS__})
/* Any node answers from what it knows, also without a leader; who may is decided by its own state
 * then, too. */
#define ADMIN_LOOKS(name, about, in, answer, ...)                                                  \
    ADMIN_OPERATION(name, OP_READ, true, about, in, answer, __VA_ARGS__)
#define ADMIN_READS(name, about, in, answer, ...)                                                  \
    ADMIN_OPERATION(name, OP_READ, false, about, in, answer, __VA_ARGS__)
#define ADMIN_CHANGES(name, about, in, answer, ...)                                                \
    ADMIN_OPERATION(name, OP_WRITE, false, about, in, answer, __VA_ARGS__)

/* Marks an operation that yields credentials, keys or values of any account (op.equals_root). */
#define EQUALS_ROOT  .equals_root = true
/* Lists what an operation does to secrets, as actions of Secrets Manager (struct op_effect). */
#define EFFECTS(...) .effects = ((const struct op_effect[]){__VA_ARGS__, {.action = NULL}})
#define ON_NAMED(name, member_)                                                                    \
    { .action = "secretsmanager:" name, .member = (member_) }
#define ON_ANY(name)                                                                               \
    { .action = "secretsmanager:" name }
#define ON_ANY_IF(name, word_)                                                                     \
    { .action = "secretsmanager:" name, .word = (word_) }

/* Answers that no struct is written by: for the manual. */
extern const struct json_struct admin_done_json, admin_token_json, admin_rotation_json,
    admin_changes_json, admin_document_json, admin_anything_json;

/* Resources of policies: arn:aws:redoubt:REGION:ACCOUNT:region/NAME, the region that the request is
 * about, else the one that answers; and ...:node/ID. */
op_target_fn admin_about_region, admin_about_node;

#endif
