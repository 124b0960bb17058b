/* Connects sessions to the records that end them early (storage/sign_outs.h).
 *
 * Sessions form chains: a login comes from the session that approved it, and a role's session from
 * the caller of AssumeRole. Every session of a chain names the chain's first identity and person,
 * so one row of records decides about it. Ending a session ends all that were derived from it.
 *
 * A chain that began with an access key also names that key and its period of activity. A new
 * period begins whenever the key is reactivated or restored. The records in a key's own row name a
 * period in place of a person. They therefore also end the sessions that a lagging region issues
 * before it hears of the deactivation, and a reactivation revives none of them. Worker threads. */
#ifndef API_ACCESS_LINEAGE_H
#define API_ACCESS_LINEAGE_H

#include "api/access/session.pb-c.h"
#include "api/operations/op.h"
#include "storage/sign_outs.h"

/* A token names only the first sessions of its chain, so that it stays small. */
enum { LINEAGE_ANCESTORS_MAX = 4 };

/* Returns the unique id of the user or role with which the session's chain began, or an account. */
const char *lineage_identity(const Redoubt__Session *session);
/* Returns the id of the person with this name or subject. */
uint64_t lineage_person(const char *name);
/* Returns the record that ends the session, without its expiry. `access_key_id` is ignored for a
 * login, whose credentials all have one id. */
struct sign_out lineage_record(const Redoubt__Session *session, const char *access_key_id);

/* Notes in `session` that its chain begins with the caller's access key. */
MUSTCHECK enum errc lineage_note_key(struct op_context *context, Redoubt__Session *session);
/* Notes in `session`, whose name must be set, that the caller's credentials obtain it. A session
 * that a login or a console session obtains ends with their access key, user or role. */
MUSTCHECK enum errc lineage_derive(struct op_context *context, Redoubt__Session *session);
/* Notes in `session`, whose role and source identity must be set, that an enrolled machine obtains
 * it. The session and those derived from it then work only while the machine's entry exists. */
MUSTCHECK enum errc lineage_bind_machine(struct op_context *context,
                                         const Redoubt__DirectoryEntry *machine,
                                         Redoubt__Session *session);
/* Notes that the first session of a chain rests on a sign-in at the earlier time `began_ms`. */
MUSTCHECK enum errc lineage_begin(struct op_context *context, Redoubt__Session *session,
                                  int64_t began_ms);
/* Returns ERR_EXPIRED_TOKEN if a sign-out has ended a chain of the session's identity and person
 * that began at `since_ms` or later. */
MUSTCHECK enum errc lineage_check_since(const struct view *view, const Redoubt__Session *session,
                                        int64_t since_ms);
/* Returns ERR_EXPIRED_TOKEN if the session, or one that it was derived from, has been ended. */
MUSTCHECK enum errc lineage_check(const struct view *view, const Redoubt__Session *session,
                                  const char *access_key_id);

/* Returns the expiry for a record that is needed until `needed_ms`. It allows for differences
 * between the clocks of nodes and regions. */
int64_t lineage_expiry_ms(int64_t needed_ms);
/* Returns a SIGN_OUTS_MERGE with one record, in the arena, or NULL if memory runs out. */
const Redoubt__SignOutsMerge *lineage_command(struct arena *arena, const char *identity,
                                              const struct sign_out *record);
/* Builds the command that ends a session, which would otherwise last until `end_ms`. */
MUSTCHECK enum errc lineage_end(struct op_context *context, const Redoubt__Session *session,
                                int64_t end_ms, struct op_command *ret);
/* Builds the command that ends the sessions of the access keys among the directory entries `names`,
 * which are about to be deactivated or deleted. *ret is NULL if there is no key among them. */
MUSTCHECK enum errc lineage_end_keys(struct op_context *context, char *const *names, size_t n,
                                     const Redoubt__SignOutsMerge **ret);

#endif
