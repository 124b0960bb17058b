/* Finds the keys and values of this region that the thief of a node may still have
 * (docs/stolen.md). Any thread may call these functions. */
#ifndef API_STATUS_EXPOSURE_H
#define API_STATUS_EXPOSURE_H

#include "model/json_struct.h"
#include "storage/incident.h"
#include "storage/view_names.h"

struct service;

/* A scan finds the kinds in this order. */
enum exposed_kind {
    EXPOSED_ROOT_KEY,
    EXPOSED_ACCESS_KEY,
    EXPOSED_MACHINE,
    EXPOSED_KMS_KEY,
    EXPOSED_SECRET,
    EXPOSED_KINDS
};

/* All members are borrowed. */
struct exposed {
    enum exposed_kind kind;
    const char *account, *name;
    const char *user;              /* the owner of an access key; NULL for every other kind */
    const Redoubt__Secret *secret; /* NULL for every other kind */
    bool rotates; /* this region can rotate the secret, or is changing the root key */
};

/* A scan begins with a zeroed cursor, and has ended when `kind` is EXPOSED_KINDS. */
struct exposure_cursor {
    unsigned kind;
    struct name_place after;
    bool skips_secrets;
};

/* Reads one page, and advances the cursor. The page ends early if `each` returns false. */
MUSTCHECK enum errc exposure_scan(const struct service *service, const struct view *view,
                                  struct exposure_cursor *cursor,
                                  bool (*each)(void *arg, const struct exposed *item), void *arg);

/* A leader's part of `redoubt status`. */
struct exposure_report {
    int64_t closed_ms; /* the times are those of struct incident, and 0 without a record */
    int64_t started_ms, keys_ms, safe_ms;
    bool is_accepted;   /* the exposed secrets are not counted */
    bool is_rewrapping; /* the root key has changed, but some keys are still under the former one */
    char stolen[INCIDENT_NAMES];
    uint64_t counts[EXPOSED_KINDS];
    uint64_t rotating; /* the exposed secrets that `redoubt rekey secrets` can rotate */
};

extern const struct json_struct exposure_report_json;

/* Adds one page to the report, which must be zeroed at first. */
MUSTCHECK enum errc exposure_count(const struct service *service, const struct view *view,
                                   struct exposure_cursor *cursor, struct exposure_report *report);
/* Returns the value of the metric redoubt_exposed_items. */
uint64_t exposure_total(const struct exposure_report *report);
/* Returns true if this node's credentials file still has a key from before the theft. */
bool exposure_of_credentials(const struct service *service);

#endif
