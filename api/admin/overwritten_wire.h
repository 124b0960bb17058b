/* The JSON of the administrator's requests about overwritten secrets. Pure; any thread. */
#ifndef API_ADMIN_OVERWRITTEN_WIRE_H
#define API_ADMIN_OVERWRITTEN_WIRE_H

#include "base/limits.h"
#include "model/json_struct.h"

#define OVERWRITTEN_LIST_PATH    "/v1/overwritten/list"
#define OVERWRITTEN_RESTORE_PATH "/v1/overwritten/restore"
#define OVERWRITTEN_DISCARD_PATH "/v1/overwritten/discard"

enum { OVERWRITTEN_ID_DIGITS = 16 };

struct overwritten_row {
    uint64_t id;
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
    char by_region[LIMIT_REGION_NAME + 1];
    int64_t overwritten_ms;
    int64_t expires_ms;
    uint32_t values;  /* versions that have a value */
    uint32_t missing; /* values that the secret with this name does not have now */
    /* The secret that has the name now, or had it before a restore: whether there is one, and the
     * region of its primary if it is a replica. */
    bool name_is_taken;
    char primary_region[LIMIT_REGION_NAME + 1];
};

struct overwritten_page {
    struct overwritten_row rows[LIMIT_BATCH_ITEMS];
    size_t n;
    uint64_t next;   /* "after" of the next page; 0: this is the last page */
    bool is_keeping; /* the region's level keeps overwritten secrets */
};

extern const struct json_struct overwritten_row_json, overwritten_page_json;

/* Reads an id as the JSON and the commands write it. False: the text is no such id. */
MUSTCHECK bool overwritten_id_read(const char *text, uint64_t *ret);

#endif
