/* The steps from the directory as it is to what a document asks for (identity_plan.h): operations
 * of IAM, done as the root of the account, so that everything is checked as the service checks it,
 * and refused in its words. Their commands are pending changes (api/operations/pending_changes.h).
 *
 * For identity_plan.c and its parts. What fails is told with the place in the document: "accounts.
 * 111122223333.users.alice.path: ...". Memory that runs out in between is noticed by the next step.
 * Worker threads. */
#ifndef API_IAM_APPLY_IDENTITY_STEPS_H
#define API_IAM_APPLY_IDENTITY_STEPS_H

#include "api/iam/apply/identity_plan.h"
#include "api/iam/iam_resources.h"
#include "api/iam/iam_shapes.h"
#include "api/operations/op.h"
#include "api/operations/pending_changes.h"
#include "model/json_text.h"

enum { IDENTITY_PLACE = 640 };

struct identity_steps {
    const struct identity_ground *ground;
    struct pending_changes *pending;
    bool prunes;
    bool is_part; /* entries that are not named stay */
    const char *account;
    char place[IDENTITY_PLACE]; /* in the document */
    json_t *named;              /* entries that the document names, by their names */
    json_t *changes;            /* what is told of it */
    struct buf *removed;        /* accounts that go, a line each */
    bool no_memory;
    struct err *err;
};

/* --- where we are --- */

/* Into a member; returns what identity_leave wants. */
size_t identity_enter(struct identity_steps *steps, const char *member);
void identity_leave(struct identity_steps *steps, size_t place);
/* `code`, with the place before the sentence. */
enum errc identity_fail(struct identity_steps *steps, enum errc code, const char *fmt, ...)
    PRINTF_LIKE(3, 4);
/* An object (or null) with none but these members, which a blank parts. ERR_MALFORMED. */
MUSTCHECK enum errc identity_check(struct identity_steps *steps, const json_t *object,
                                   const char *members);
/* What is asked for a member: NULL: nothing, it is left alone; null: what it is without being said.
 * Borrowed. */
const json_t *identity_wanted(const struct identity_steps *steps, const json_t *object,
                              const char *member);
/* A text, or `usual` (where that is not NULL) for null. ERR_MALFORMED: something else. */
MUSTCHECK enum errc identity_text(struct identity_steps *steps, const json_t *value,
                                  const char *usual, const char **ret);

/* --- what is there --- */

/* As the steps before have left it; owned (free_unpacked). */
MUSTCHECK enum errc identity_find(struct identity_steps *steps, enum directory_kind kind,
                                  const char *name, Redoubt__DirectoryEntry **ret);
/* The document names this entry: the only place where it does. ERR_MALFORMED: twice. */
MUSTCHECK enum errc identity_name(struct identity_steps *steps, enum directory_kind kind,
                                  const char *name);

/* --- steps --- */

/* Into a request, or a list: `value` is taken, also where it is NULL for want of memory. */
void identity_put(struct identity_steps *steps, json_t *object, const char *member, json_t *value);
void identity_append(struct identity_steps *steps, json_t *array, json_t *value);
/* A policy, or another document, as the text that a request has. ERR_MALFORMED: no object.
 * `is_latin` is as in policy_spell. */
MUSTCHECK enum errc identity_document(struct identity_steps *steps, const json_t *document,
                                      bool is_latin, json_t **ret);
/* Is this the document that was stored as this text? */
bool identity_is_document(const json_t *document, const char *text);
/* An operation of IAM. `request` is taken; NULL: there was no memory for it. */
MUSTCHECK enum errc identity_do(struct identity_steps *steps, const char *operation,
                                json_t *request);
/* identity_decode parses a JSON request into `in`. identity_prepare runs the operation as the
 * account's root, and adds its change to the pending ones. Both work for any service. */
MUSTCHECK enum errc identity_decode(struct identity_steps *steps, const struct op *op,
                                    const char *request, struct arena *arena, void *in);
MUSTCHECK enum errc identity_prepare(struct identity_steps *steps, const struct op *op,
                                     const void *in, struct arena *arena);
/* What an operation may use that the root of an account asks for. Borrows. */
struct op_context identity_context(const struct identity_ground *ground, const struct caller *root,
                                   struct arena *arena, struct err *err);
/* What is no operation of the service: entries that identity_find has looked for. */
MUSTCHECK enum errc identity_take(struct identity_steps *steps,
                                  const Redoubt__DirectoryChange *change);

/* Whom a new trust policy names is there, now that all steps of the account were done. The place is
 * the role's. `excused` is the role's ABSENT_MEMBER, or NULL. */
MUSTCHECK enum errc identity_check_trust(struct identity_steps *steps, const char *role,
                                         const json_t *excused);

/* A trust policy can outlive the users and roles that it names. An export lists them in this member
 * of the role, so that `apply` can tell them from a typo. */
#define ABSENT_MEMBER "absent_principals"
/* Appends to the array `absent` the principals of the role's own account that its trust policy
 * names and that do not exist. `pending` may be NULL. */
MUSTCHECK enum errc identity_find_absent(const struct view *view, struct pending_changes *pending,
                                         const Redoubt__Role *role, json_t *absent);
/* Fails unless `arn` names a managed policy that exists after the steps so far. */
MUSTCHECK enum errc identity_check_policy(struct identity_steps *steps, const char *arn);

/* --- what is told --- */

/* `sign`: + - ~. `members` (an array of texts, or NULL) is taken; a ~ without any is no change. */
void identity_note(struct identity_steps *steps, const char *sign, const char *kind,
                   const char *name, json_t *members);

/* For AUTO(). */
void identity_entry_release(Redoubt__DirectoryEntry **entry);

/* The section of an account that has its OpenID Connect providers. A provider's name is its URL
 * without "https://", as in its ARN. */
#define PROVIDERS_SECTION "open_id_providers"
/* Works like iam_resource_of, and also knows OpenID Connect providers. */
struct iam_resource identity_resource_of(const Redoubt__DirectoryEntry *entry);
/* Returns an owned JSON array, or NULL if memory runs out. */
json_t *identity_texts(char *const *texts, size_t n);

/* identity_resources.c: a user, role or policy becomes what is wanted; null: it goes. */
MUSTCHECK enum errc identity_apply(struct identity_steps *steps, enum directory_kind kind,
                                   const char *name, const json_t *wanted);

#endif
