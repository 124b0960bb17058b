/* Reading the state machine: one set of getters over a snapshot of the database or over a
 * transaction that is being built.
 *
 * Records come back unpacked and owned by the caller, who frees each with its protobuf free
 * function (or record_free). Absent is OK with *ret = NULL. ERR_CORRUPT and ERR_IO otherwise. A
 * view is used by one thread at a time; any thread may make one. */
#ifndef STORAGE_VIEW_H
#define STORAGE_VIEW_H

#include "base/errc.h"
#include "base/limits.h"
#include "model/filter.h"
#include "storage/alias_targets.h"
#include "storage/engine/engine.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct view;

/* A consistent picture as of now. Returns owned; NULL without memory. */
struct view *view_new(struct engine *engine);
/* What this view reads from now on is not kept in memory: for what nobody reads soon again, so that
 * it does not push out what clients read. */
void view_spare_cache(struct view *view);
void view_free(struct view *view);

MUSTCHECK enum errc view_secret(const struct view *view, const char *account, const char *name,
                                Redoubt__Secret **ret);
/* Without the versions that have no label: quick however many there are, and not to be put back. */
MUSTCHECK enum errc view_secret_labelled(const struct view *view, const char *account,
                                         const char *name, Redoubt__Secret **ret);
MUSTCHECK enum errc view_value(const struct view *view, const char *account, const char *name,
                               const char *version_id, Redoubt__Sealed **ret);
MUSTCHECK enum errc view_link(const struct view *view, const char *account, const char *name,
                              const char *region, Redoubt__Link **ret);
MUSTCHECK enum errc view_outbox(const struct view *view, const char *region, const char *account,
                                const char *name, const char *suffix, Redoubt__Outbox **ret);
MUSTCHECK enum errc view_tombstone(const struct view *view, const char *account, const char *name,
                                   const char *suffix, Redoubt__Tombstone **ret);
MUSTCHECK enum errc view_key(const struct view *view, const char *account, const char *key_id,
                             Redoubt__Key **ret);
/* The key id behind an alias such as "alias/aws/secretsmanager"; *ret owned (free), NULL if there
 * is none. */
MUSTCHECK enum errc view_alias(const struct view *view, const char *account, const char *alias,
                               char **ret);
/* Works like view_alias for a caller who signs for `region`. NULL is this region. */
MUSTCHECK enum errc view_alias_in(const struct view *view, const char *account, const char *alias,
                                  const char *region, char **ret);
MUSTCHECK enum errc view_alias_targets(const struct view *view, const char *account,
                                       const char *alias, struct alias_targets *ret);
/* The KMS keys of an account (NULL: of all of them) in order of account and id, from the first
 * behind the id `after` on ("": from the start), until the callback, which borrows, says false. */
MUSTCHECK enum errc
view_each_key(const struct view *view, const char *account, const char *after,
              bool (*each)(void *arg, const char *account, const Redoubt__Key *key), void *arg);
/* Those of all accounts, in the same order, from the first behind this one on. */
MUSTCHECK enum errc
view_each_key_behind(const struct view *view, const char *account, const char *key_id,
                     bool (*each)(void *arg, const char *account, const Redoubt__Key *key),
                     void *arg);
/* An account's aliases in order, in the same way. */
MUSTCHECK enum errc view_each_alias(const struct view *view, const char *account, const char *after,
                                    bool (*each)(void *arg, const char *alias, const char *key_id),
                                    void *arg);
/* Works like view_each_alias for a caller who signs for `region`. NULL is this region. With
 * EVERY_REGION, `each` gets every target of each alias. */
#define EVERY_REGION "*"
MUSTCHECK enum errc
view_each_alias_in(const struct view *view, const char *account, const char *region,
                   const char *after,
                   bool (*each)(void *arg, const char *alias, const char *key_id), void *arg);
/* How many keys and aliases an account has; reads their names only. */
MUSTCHECK enum errc view_key_count(const struct view *view, const char *account, size_t *ret_keys,
                                   size_t *ret_aliases);
MUSTCHECK enum errc view_region(const struct view *view, Redoubt__Region **ret);
/* The level of commands that may be proposed in this region; 0: it has not begun, none may. */
MUSTCHECK enum errc view_level(const struct view *view, unsigned *ret);
MUSTCHECK enum errc view_root(const struct view *view, Redoubt__Root **ret);
MUSTCHECK enum errc view_join_tokens(const struct view *view, Redoubt__JoinTokens **ret);
/* What the administrators of this region said about another one. */
MUSTCHECK enum errc view_peer(const struct view *view, const char *region, Redoubt__Peer **ret);
/* All of them in order of region, until the callback, which borrows, says false. */
MUSTCHECK enum errc view_each_peer(const struct view *view,
                                   bool (*each)(void *arg, const Redoubt__Peer *peer), void *arg);
MUSTCHECK enum errc view_count_peers(const struct view *view, size_t *ret);
/* How much of that region's primaries is here. */
MUSTCHECK enum errc view_watermark(const struct view *view, const char *region,
                                   Redoubt__Watermark **ret);
/* The index of the last applied log entry, 0 at first. */
MUSTCHECK enum errc view_applied(const struct view *view, uint64_t *ret);
/* The same of the store as it is now. */
MUSTCHECK enum errc engine_applied(struct engine *engine, uint64_t *ret, struct err *err);

/* All links of a secret, in the order in which its regions were added. *ret and its elements are
 * owned: view_links_free. */
struct view_links {
    Redoubt__Link **items;
    size_t n;
};
MUSTCHECK enum errc view_links(const struct view *view, const char *account, const char *name,
                               struct view_links *ret);
void view_links_free(struct view_links *links);

/* The secrets of an account in order of creation (created_seq), from the first behind `after_seq`
 * on (0: from the start), until the callback says false or there are no more. The callback borrows.
 */
MUSTCHECK enum errc view_each_secret(const struct view *view, const char *account,
                                     uint64_t after_seq,
                                     bool (*each)(void *arg, const Redoubt__Secret *secret),
                                     void *arg);

/* How many secrets the account has in this region, replicas and scheduled ones included. */
MUSTCHECK enum errc view_secret_count(const struct view *view, const char *account, uint64_t *ret);

/* The accounts that have secrets in this region, in order, from the first behind `after` on ("":
 * from the start), until the callback says false. It may read the same view. */
MUSTCHECK enum errc view_each_account(const struct view *view, const char *after,
                                      bool (*each)(void *arg, const char *account), void *arg);

/* --- Lists: an order, and filters ------------------------------------------------------------ */

/* Secrets with equal times are ordered by created_seq. Those of failover groups come after the
 * others, and are ordered by their `rank`, which is the same in every member. */
enum list_order {
    LIST_BY_CREATED,  /* created_ms */
    LIST_BY_CHANGED,  /* changed_ms */
    LIST_BY_ACCESSED, /* last_accessed_day; a secret that was never read comes before all days */
    LIST_BY_NAME,
};

/* Where a list stands: at a secret, as it was when it was looked at. Of the fields those that the
 * order does not use are zero and "". All zero and not is_set: before the first. */
struct list_position {
    bool is_set;
    int64_t when; /* the time of the order; INT64_MIN: never accessed */
    uint64_t seq;
    uint64_t rank; /* 0 outside failover groups */
    char name[LIMIT_NAME + 1];
};

/* Returns 0 for a secret outside failover groups, and otherwise a number above every created_seq.
 */
uint64_t list_rank_of(const Redoubt__Secret *secret);
/* Finds out whether the account has a replica or a copy that belongs to no failover group. Its name
 * must be `name`, or with `is_prefix` begin with `name`. */
MUSTCHECK enum errc view_has_foreign(const struct view *view, const char *account, const char *name,
                                     bool is_prefix, bool *ret);

struct list_query {
    enum list_order order;
    bool descending;
    bool is_by_seq; /* LIST_BY_CREATED follows created_seq alone, as in releases before level 12 */
    bool with_scheduled;          /* those too that are scheduled for deletion */
    const struct filter *filters; /* all of them (model/filter.h); borrowed */
    size_t n_filters;
    const char *region; /* this one: the primary region of what has replicas; NULL: it has none */
};

struct list_cursor {
    struct list_position at; /* the last secret that was looked at */
    uint64_t effort;         /* what may be spent, in the unit of LIMIT_LIST_EFFORT */
    bool has_many_names;     /* a name filter selects too many to sort them: do not try again */
    bool has_more;           /* there may be more behind `at` */
};

/* Secrets of an account that satisfy the query, in its order, from behind the cursor on. It ends
 * where there are no more, where the effort is spent, with or without a secret found, and in front
 * of a secret to which the callback says false. The callback borrows; `primary_region` is NULL for
 * what is no replica and has none. */
typedef bool list_fn(void *arg, const Redoubt__Secret *secret, const char *primary_region);
MUSTCHECK enum errc view_list(const struct view *view, const char *account,
                              const struct list_query *query, struct list_cursor *cursor,
                              list_fn *each, void *arg);

/* --- What is due: the end of recovery windows, versions to prune, rotations ------------------- */

enum due_kind { DUE_PURGE = 1, DUE_PRUNE, DUE_ROTATE, DUE_KINDS };
struct due {
    enum due_kind kind;
    int64_t
        due_ms; /* PURGE: deletion_ms. PRUNE: when the oldest version that may go is a day old */
    const char *account;
    const char *name;
};
/* All that is due at `now_ms`, the oldest first, from behind `after` on (NULL: from the start),
 * until the callback says false. The callback borrows. */
MUSTCHECK enum errc view_each_due(const struct view *view, int64_t now_ms, const struct due *after,
                                  bool (*each)(void *arg, const struct due *due), void *arg);

/* The outbox entries towards a region, delete notices first and failed links last, from behind
 * `after` on (NULL: from the start). */
struct outbox_key {
    char account[13];
    char name[513];
    char suffix[7];
    Redoubt__OutboxKind kind;
};
MUSTCHECK enum errc view_each_outbox(
    const struct view *view, const char *region, const struct outbox_key *after,
    bool (*each)(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry), void *arg);

/* What waits for a region, counted. Reads every entry: a microsecond each. */
struct outbox_sum {
    uint64_t waiting; /* to be sent */
    uint64_t failed;  /* links that are not tried again by themselves */
    int64_t
        since_ms; /* when the oldest change was made that waits; 0: none does, or it is not known */
};
MUSTCHECK enum errc view_outbox_sum(const struct view *view, const char *region,
                                    struct outbox_sum *ret);

/* Does the outbox towards `region` hold a delete notice or a promotion's notice of this name, of
 * whatever suffix? They go first. `account` NULL: of any name. */
MUSTCHECK enum errc view_outbox_has_notice(const struct view *view, const char *region,
                                           const char *account, const char *name, bool *ret);
/* False: it holds no such notice of any name. True: it does, or LIMIT_NOTICE_STEPS steps did not
 * tell, or the store failed, or the view is a transaction's. */
bool view_outbox_may_have_notice(const struct view *view, const char *region);

/* Names of all regions that have outbox entries, each once. */
MUSTCHECK enum errc view_each_outbox_region(const struct view *view,
                                            bool (*each)(void *arg, const char *region), void *arg);

/* A running hash over all keys and values of the state except the applied index: equal on two nodes
 * at equal applied index. Slow: tests and anti-entropy. */
MUSTCHECK enum errc view_state_hash(const struct view *view, uint64_t *ret);

#endif
