/* What is said at the administrator's listener and between a node that joins and its group: structs
 * and their JSON, which both ends read and write by one table (model/json_struct.h), as all
 * that is named _wire here. Pure but for memory; any thread. */
#ifndef API_ADMIN_ADMIN_WIRE_H
#define API_ADMIN_ADMIN_WIRE_H

#include "api/status/rotation_report.h"
#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "cluster/raft/node.h"
#include "replication/failover_report.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Of a request: what the command that sends it says that its user is called. */
#define ADMIN_USER_HEADER "X-Redoubt-User"

enum {
    ADMIN_TOKEN_TEXT = 64,
    ADMIN_HOW_TEXT = 64,
    ADMIN_USER_TEXT = 64,
    ADMIN_BY_TEXT = 64 + ADMIN_USER_TEXT,
    ADMIN_PLACE_TEXT = ROTATION_PLACE_TEXT, /* the longest of all */
    ADMIN_ANSWER_MAX = 2 * 1024 * 1024,
    ADMIN_ERROR_WORD = 32,
};

/* --- a node and its group, as the node sees them --- */

struct admin_status {
    char region[LIMIT_REGION_NAME + 1];
    struct node_status status; /* role is static */
};
/* Appends such an object (look at out->failed). `more` is what follows inside of it: NULL, or
 * members, each with a comma before it. */
void admin_status_write(struct buf *out, const char *region, const struct node_status *status,
                        const char *more);
extern const struct json_struct admin_status_json; /* struct admin_status */

/* --- what is asked --- */

/* Which records of the audit trail (audit/search.h). */
struct admin_terms {
    char since[24], until[24];
    char user[512];
    char event[64], error[64], request[64];
};

/* Members that are not there are 0, "" and NULL. */
struct admin_ask {
    uint64_t id;
    int64_t lifetime_s;
    char address[LIMIT_ADDRESS + 1];
    char token[ADMIN_TOKEN_TEXT + 1];
    char *request; /* owned: PEM */
    /* About other regions and secrets: region_endpoint.h, replication_endpoint.h, failover_wire.h,
     * compare_wire.h, rotation_endpoint.h. */
    char account[LIMIT_ACCOUNT + 1];
    char secret[LIMIT_SECRET_ID + 1]; /* a name or an ARN */
    char region[LIMIT_REGION_NAME + 1];
    char after[ADMIN_PLACE_TEXT + 1]; /* where a page begins: the "next" of the one before */
    char *addresses;                  /* owned */
    char *secrets;                    /* owned: lines */
    char *typed;                      /* owned: for a root key */
    char *document;                   /* owned: JSON as text (identity_endpoint.h) */
    char *target;                     /* owned: of a backup (backup_endpoint.h) */
    uint64_t backup;                  /* likewise: one that was asked for */
    bool force;
    char how[ADMIN_HOW_TEXT + 1];
    /* Who asks, for the audit trail: an address or "uid N", a slash, and the name that the command
     * gives. The listener writes it, and the node that passes an admin request on. */
    char by[ADMIN_BY_TEXT + 1];
    struct admin_terms terms;
    char principal[512], action[128]; /* explain_endpoint.h */
    char resource[LIMIT_SECRET_ID + 1];
    char *signer; /* owned: instead of that, of a signed request (api/administration.h) */
};
extern const struct json_struct admin_ask_json;
/* ERR_MALFORMED, with what is wrong in *err: no object, or a member with a value that it cannot
 * have. */
MUSTCHECK enum errc admin_ask_read(const uint8_t *data, size_t len, struct admin_ask *ret,
                                   struct err *err);
/* Appends an object with the members that are there. */
void admin_ask_write(struct buf *out, const struct admin_ask *ask);
/* Wipes. */
void admin_ask_fini(struct admin_ask *ask);

/* --- what is answered --- */

/* The HTTP status of an error, and its name: a word of this listener's own. */
int admin_status_of(enum errc code);
const char *admin_error_name(enum errc code);
/* The status that goes with a name; `usual` where there are several, and with none. */
int admin_error_status(const char *name, int usual);
/* The error that an answer with this status and name tells of. */
enum errc admin_error_code(int status, const char *name);
/* {"error": name, "reason": sentence} */
void admin_error_write(struct buf *out, enum errc code, const char *reason);
/* The text in a member of an object. False, and "": there is none, or it does not fit. */
MUSTCHECK bool admin_text_read(const struct buf *body, const char *member, char *out, size_t size);

#endif
