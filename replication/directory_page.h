/* The directory's way to the regions that copy it, a page at a time: what the home answers, and the
 * command that such an answer becomes (PROTOCOL.md, "The directory"). No I/O but the view.
 *
 * Secrets of access keys and sessions are opened at the home and sealed again where they arrive:
 * between the two they live in wiped memory. Any thread. */
#ifndef REPLICATION_DIRECTORY_PAGE_H
#define REPLICATION_DIRECTORY_PAGE_H

#include "base/buf.h"
#include "base/errc.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "replication/directory_page.pb-c.h"
#include "replication/wire.h"
#include "storage/directory.h"
#include "storage/groups/groups.h"

#include <stdbool.h>

#define DIRECTORY_PATH "/v1/directory"

/* Everything is borrowed. */
struct directory_eyes {
    const char *region; /* own */
    const struct view *view;
    struct keyring *keyring;
    const char *setting; /* [identity] home; only answers use it, and it may be NULL */
    bool is_for_witness; /* the page is sealed for a witness afterwards */
};

/* Never NULL: where nothing was written yet, one whose home is `region`. Owned by the caller:
 * redoubt__directory__free_unpacked. */
MUSTCHECK enum errc directory_head(const struct view *view, const char *region,
                                   Redoubt__Directory **ret);

/* Appends the question to the home `to` (look at out->failed). `place` may be NULL. `level`: of
 * this region, which entries of newer kinds do not come to. */
void directory_ask_write(struct buf *out, const char *to, const Redoubt__DirectoryPlace *place,
                         unsigned level);
/* Appends a question that asks for no entries, but for the home and the move of the region `to`.
 * `head` is this region's, and may be NULL. */
void directory_ask_write_news(struct buf *out, const char *to, const Redoubt__Directory *head,
                              unsigned level);
/* Extends either question. The answer then has the deactivation records of the answering region,
 * unless they equal this region's. */
void directory_ask_add_deactivations(struct buf *out, const Redoubt__Directory *head);
/* Appends the answer. Fails with ERR_MALFORMED unless `ask` is a question to this region, with
 * ERR_CRYPTO if a secret cannot be decrypted, and with ERR_UNAVAILABLE until the region has a
 * level. */
MUSTCHECK enum errc directory_ask_answer(const struct directory_eyes *eyes, const uint8_t *ask,
                                         size_t len, struct buf *out);

/* An encoded page never exceeds this size. The limit of a page is soft, so there is room for the
 * entry that crosses it, for the page's own fields, and for the deactivation records. */
enum {
    DIRECTORY_PAGE_MAX =
        LIMIT_DIRECTORY_PAGE_BYTES + DIRECTORY_LARGE_ENTRY + 5 * LIMIT_DIRECTORY_ENTRY
};

/* Appends the page after `place` for a member of the group of the identities, also if this region
 * is not the home. `place` counts this region's revisions, and is NULL to begin a whole copy. */
MUSTCHECK enum errc directory_page_write(const struct directory_eyes *eyes,
                                         const Redoubt__DirectoryPlace *place, struct buf *out);

/* An answer. Must not move while it lives. */
struct directory_answer {
    struct wire_memory memory;
    Redoubt__DirectoryPage *page; /* NULL: none was read */
};
/* ERR_MALFORMED: it is none of the region `from`. To be finished in any case. */
MUSTCHECK enum errc directory_answer_read(struct directory_answer *answer, const char *from,
                                          const uint8_t *data, size_t len);
/* Completes `part`, which has `since` and `from`, with the page's place in its transfer. `page`
 * must have its `to`, which the part borrows. */
void directory_page_place(const Redoubt__DirectoryPage *page, Redoubt__IdentityPart *part);
void directory_answer_fini(struct directory_answer *answer);
/* The level of the region that answers. Pure. */
unsigned directory_page_level(const Redoubt__DirectoryPage *page);
/* Encrypts the page's secrets under this region's root key. Call it only once for each answer. */
MUSTCHECK enum errc directory_answer_seal(struct keyring *keyring, unsigned level,
                                          struct directory_answer *answer);

/* What to propose, so that the state of `head`, which `eyes` see, has got as far as the page; *ret
 * NULL: it has. Owned (proposal_free). Seals the page's secrets: only once for each answer. */
MUSTCHECK enum errc directory_answer_take(const struct directory_eyes *eyes,
                                          const Redoubt__Directory *head,
                                          struct directory_answer *answer, struct proposal **ret);

#endif
