/* Stores pending invitations, one file each, in `<data>/invitations`. `redoubt invite` encrypts an
 * invitation under a key that no server has (server/setup/invitation.h). The server lists and
 * revokes invitations, and hands each out once (api/admin/invite.c). Any thread may call these
 * functions. */
#ifndef API_INVITATIONS_H
#define API_INVITATIONS_H

#include "api/protocol/admin_wire.h"
#include "api/request.h"
#include "crypto/digest.h"
#include "model/json_struct.h"

/* An invited machine sends its ticket to this path to fetch its encrypted invitation. */
#define INVITATION_PATH "/v1/invitation"

enum { INVITATION_LIFETIME_S = 60 * 60 };

enum invitation_kind {
    INVITATION_NODE,
    INVITATION_REGION,
    INVITATION_ISOLATED_REGION,
    INVITATION_WITNESS
};
/* Returns the kind's name, or NULL if `kind` is out of range. */
const char *invitation_kind_word(unsigned kind);

/* The public description of an invitation. */
struct invitation_row {
    uint64_t id; /* the first bytes of the ticket's digest; not a secret */
    enum invitation_kind kind;
    char region[LIMIT_REGION_NAME + 1];
    char address[LIMIT_ADDRESS + 1]; /* the peer listener of the invited machine */
    /* The server fills in the remaining members. */
    uint64_t node; /* the node that holds the invitation */
    char by[ADMIN_BY_TEXT + 1];
    int64_t expires_ms;
    uint64_t removals;   /* the invited region's Peer.removals at the time of the invitation */
    uint64_t generation; /* its Peer.generation at that time */
};
struct invitation_rows {
    struct invitation_row rows[LIMIT_INVITATIONS];
    size_t n;
};
extern const struct json_struct invitation_row_json, invitation_rows_json;

uint64_t invitation_id(const uint8_t ticket[DIGEST_SIZE]);

/* Stores an invitation under the digest of `ticket`, never the ticket itself. May return ERR_IO. */
MUSTCHECK enum errc invitations_put(const char *data, const uint8_t ticket[DIGEST_SIZE],
                                    const struct invitation_row *row, const struct buf *sealed,
                                    struct err *err);
/* Lists the invitations that can still be fetched. May return ERR_IO. */
MUSTCHECK enum errc invitations_list(const struct service *service, struct invitation_rows *ret,
                                     struct err *err);
/* Deletes the invitations that have expired, or whose region was removed or retired. Returns how
 * many files are left. */
size_t invitations_sweep(const struct service *service);
/* Deletes an invitation, and describes it in *ret. May return ERR_RESOURCE_NOT_FOUND or ERR_IO. */
MUSTCHECK enum errc invitations_revoke(const struct service *service, uint64_t id,
                                       struct invitation_row *ret, struct err *err);
/* Returns true if `ticket` belongs to an invitation that has not expired. */
bool invitations_find(const struct service *service, const uint8_t ticket[DIGEST_SIZE],
                      struct invitation_row *ret);
/* Appends the encrypted invitation to `sealed` and deletes its file. Only one of several concurrent
 * callers succeeds. Call this after a read barrier, because the local state is used to check
 * whether the invited region was removed or retired. May return ERR_RESOURCE_NOT_FOUND or ERR_IO.
 */
MUSTCHECK enum errc invitations_take(const struct service *service,
                                     const uint8_t ticket[DIGEST_SIZE], struct buf *sealed,
                                     struct err *err);

#endif
