/* Are the replicas in another region what this one takes them for? A range of names at a time:
 *
 *   compare_ask      the region of the primaries: which replicas should be there, as one digest
 *   compare_listing  the other region: yes, or a list of what is there
 *   compare_judge    the region of the primaries again, on a newer view: what truly differs
 *   compare_renewal  the command that has it sent again
 *
 * A difference is what no change under way can explain: the link was InSync before the question and
 * still is, unchanged, after the answer. All else will be seen at the next comparison.
 *
 * Neither region learns a name that is not replicated between the two, not even as the end of a
 * range. So a range can hold many names of no interest, and both sides look at it in turns of some
 * milliseconds, each on a view of its own. Any thread, one at a time. PROTOCOL.md, "Comparison". */
#ifndef REPLICATION_COMPARE_H
#define REPLICATION_COMPARE_H

#include "base/buf.h"
#include "base/errc.h"
#include "crypto/digest.h"
#include "crypto/keyring.h"
#include "state/commands/command.pb-c.h"
#include "storage/view_names.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COMPARE_PATH      "/v1/compare"
/* At this path, a region asks a peer to compare the peer's primaries with its own replicas. */
#define COMPARE_PAGE_PATH "/v1/compare/page"

/* What the digests are made of: rises with every change of it, and regions of which one does not
 * know the other's do not compare. tests/unit/replication/compare.c holds us to it. */
enum { COMPARE_FORM = 1, COMPARE_SALT = 32 };

/* Who looks. All borrowed. */
struct compare_eyes {
    const char *region; /* own */
    const char *other;
    const struct view *view;
    struct keyring *keyring; /* only with values */
};

/* One secret as one region has it. */
struct compare_item {
    struct name_place place;
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t generation;
    uint64_t revision;
    uint8_t digest[DIGEST_SIZE];
    bool is_damaged; /* here: a value of the primary is missing, or does not open */
};

/* Links that are not compared: what their replicas are is known to be something else. */
struct compare_unsettled {
    uint64_t waiting; /* a change is on its way */
    uint64_t failed;
};

/* The links of a range of names that were InSync, and the question about them. */
struct compare_range {
    struct compare_item *items; /* owned; in order */
    size_t n;
    struct compare_unsettled unsettled; /* the other links of the range */
    struct name_place after;
    struct name_place last; /* "": to the end */
    uint8_t salt[COMPARE_SALT];
    bool has_salt;
    bool is_ready;
    bool is_cut;     /* it is only counted, up to `last` */
    struct buf body; /* owned: an encoded CompareAsk */
    /* Of the turns. */
    struct name_place looked;
    size_t n_read;
};

/* From behind `after` on (NULL: from the first name). `salt` (may be NULL): values are opened and
 * compared too; random, of this question alone. False without memory. *ret is the caller's to
 * compare_range_fini. */
MUSTCHECK bool compare_range_init(struct compare_range *ret, const struct name_place *after,
                                  const uint8_t salt[COMPARE_SALT]);
void compare_range_fini(struct compare_range *range);
/* One turn. range->is_ready: the question is there; else it needs more of them. */
MUSTCHECK enum errc compare_ask(const struct compare_eyes *eyes, struct compare_range *range,
                                struct err *err);

/* The answer went up to `next` (differences.next). True: the range goes on behind that. Then n and
 * unsettled become those of the part that was answered for, by turns of compare_ask until the range
 * is ready again; there is no other question. */
MUSTCHECK bool compare_range_cut(struct compare_range *range, const struct name_place *next);

/* The answer in the making. */
struct compare_listing;
/* To the question of eyes->other, the region of the certificate; nothing but replicas whose primary
 * is there is looked at. The view is not used yet. ERR_MALFORMED, ERR_ACCESS_DENIED, ERR_LEVEL
 * (another form of digests), ERR_SEALED. Returns owned. */
MUSTCHECK enum errc compare_listing_new(const struct compare_eyes *eyes, const uint8_t *data,
                                        size_t len, struct compare_listing **ret, struct err *err);
void compare_listing_free(struct compare_listing *listing);
/* One turn. *ret_is_done: nothing is left to be looked at. */
MUSTCHECK enum errc compare_listing_go_on(struct compare_listing *listing,
                                          const struct compare_eyes *eyes, bool *ret_is_done,
                                          struct err *err);
/* Appends the encoded CompareAnswer (look at out->failed). */
void compare_listing_write(struct compare_listing *listing, const char *region, struct buf *out);

enum difference_kind {
    DIFFERENCE_MISSING, /* there is no such replica */
    DIFFERENCE_OLDER,   /* it lacks what it had acknowledged */
    DIFFERENCE_CONTENT, /* the same revision with something else in it */
    /* The others need a person: what is there may be the last of its kind. */
    DIFFERENCE_NEWER,   /* it has what the primary's region does not know (any more) */
    DIFFERENCE_ORPHAN,  /* a replica that no link knows */
    DIFFERENCE_DAMAGED, /* a value of the primary itself is missing, or does not open */
    DIFFERENCE_KINDS,
};
/* "missing", "older", "differs", "newer", "orphan", "damaged" */
const char *difference_name(enum difference_kind kind);
/* Sending the secret again makes it good. */
bool difference_is_curable(enum difference_kind kind);

struct difference {
    enum difference_kind kind;
    struct name_place place;
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t generation;       /* of the link; of an orphan: its own */
    uint64_t revision;         /* of the primary; 0: there is none */
    uint64_t replica_revision; /* 0: there is none */
    uint64_t replica_generation;
};
struct differences {
    struct difference *items; /* owned: free */
    size_t n;
    struct name_place next; /* where the next range begins: behind this name */
    bool is_done;           /* there is none */
    bool is_unsure; /* a replica is missing, and may have been promoted: that is told soon */
};

/* `eyes` with a view that was made after the answer came. ERR_MALFORMED: it is none to this range.
 */
MUSTCHECK enum errc compare_judge(const struct compare_eyes *eyes,
                                  const struct compare_range *range, const uint8_t *data,
                                  size_t len, struct differences *ret, struct err *err);

/* The command for the curable ones, and for orphans when somebody has decided that they go; on
 * whatever memory the caller has. Borrows the differences. */
enum { RENEWAL_ITEMS = LIMIT_COMPARE_LINKS + LIMIT_COMPARE_REPLICAS };
struct renewal {
    Redoubt__LinksRenew command; /* n_items 0: there is nothing to be done */
    Redoubt__RenewItem items[RENEWAL_ITEMS];
    Redoubt__RenewItem *item_ptrs[RENEWAL_ITEMS];
    char region[LIMIT_REGION_NAME + 1];
};
void compare_renewal(const struct differences *differences, const char *to, int64_t now_ms,
                     bool removes_orphans, struct renewal *ret);
/* The same of those that are newer there. */
void compare_newer(const struct differences *differences, const char *to, int64_t now_ms,
                   struct renewal *ret);

#endif
