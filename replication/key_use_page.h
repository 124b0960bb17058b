/* The pages by which regions that share identities copy each other's uses of access keys
 * (PROTOCOL.md, "Uses of access keys"). The functions read only the view. Any thread. */
#ifndef REPLICATION_KEY_USE_PAGE_H
#define REPLICATION_KEY_USE_PAGE_H

#include "base/buf.h"
#include "net/peer_regions.h"
#include "replication/directory_page.pb-c.h"
#include "storage/access_key_uses.h"

#define KEY_USES_PATH "/v1/key-uses"

enum {
    /* A region rewrites the time at which it has heard a peer only this often, so that an idle
     * region writes almost nothing. */
    KEY_USES_HEARD_MS = 10 * 60 * 1000,
    /* A peer that was last heard longer ago than this counts as unheard. */
    KEY_USES_STALE_MS = 15 * 60 * 1000,
};

/* Advances `name`, which begins as "", to the next peer that may share this region's identities.
 * Returns false after the last peer. */
bool key_uses_next_peer(struct peer_regions *regions, char name[LIMIT_REGION_NAME + 1]);

/* Returns the name of a region whose uses may be missing from those that were copied from `peer`,
 * or NULL. The result is `peer` itself, or is borrowed from `head`, which may be NULL. */
const char *key_uses_lacking(const Redoubt__AccessKeyUseHead *head, const char *peer,
                             int64_t real_ms);

/* The region that answers. All members are borrowed. */
struct key_use_site {
    const char *region;
    const struct view *view;
    struct peer_regions *regions;
    int64_t real_ms;
    bool shares; /* the region shares its identities with the asker; else the page is empty */
};

/* Appends the page that answers a question. Fails with ERR_MALFORMED for a bad question, with
 * ERR_UNAVAILABLE until the region has a level, and with ERR_LEVEL if that level is too low. */
MUSTCHECK enum errc key_use_page_write(const struct key_use_site *site, const uint8_t *ask,
                                       size_t len, struct buf *out);

/* Returns true if an access key or a role exists. Otherwise no region asks another for its uses. */
bool key_uses_have_subject(const struct view *view);

#endif
