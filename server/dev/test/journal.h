/* The journal of API calls that the verb `requests` reads (docs/reference/test-mode.md).
 *
 * The journal keeps the newest calls in the order of their arrival, and counts the older calls that
 * it has discarded. The caller serializes the calls of these functions. */
#ifndef SERVER_DEV_TEST_JOURNAL_H
#define SERVER_DEV_TEST_JOURNAL_H

#include "base/world.h"
#include "model/json_text.h"
#include "server/dev/test/api_call.h"
#include "server/dev/test/traffic.h"

enum {
    /* A usual call takes about 330 bytes, so the second limit applies only to unusual calls. */
    JOURNAL_CALLS_MAX = 100000,
    JOURNAL_BYTES_MAX = 64 * 1024 * 1024,
    /* API calls wait while a page is built. */
    JOURNAL_PAGE_CALLS_MAX = 10000,
    JOURNAL_PAGE_BYTES_MAX = 8 * 1024 * 1024,
};

enum call_outcome {
    OUTCOME_PENDING,
    OUTCOME_ANSWERED,
    OUTCOME_REQUEST_DROPPED,
    OUTCOME_RESPONSE_DROPPED,
    OUTCOME_REGION_DEAD,
    OUTCOME_BROKEN,
};

struct call_result {
    enum call_outcome outcome;
    int status;                    /* 0 without an answer */
    char error[FATE_CODE_MAX + 1]; /* ASCII; "" after a success */
    char request_id[UUID_TEXT];    /* ASCII; "" without an answer */
};

/* A zeroed struct is an empty journal. */
struct journal {
    struct journal_entry *ring[JOURNAL_CALLS_MAX]; /* the index is the id modulo the size */
    size_t n;
    size_t bytes;
    uint64_t last_id; /* ids are never used again, so a late result cannot reach a newer call */
    uint64_t dropped;
};

/* Adds a pending call, and takes `call`. `rule` is the id that error_rules_decide has returned.
 * Returns the call's id, or 0 without memory. */
uint64_t journal_add(struct journal *journal, const struct world *world, struct api_call *call,
                     const struct fate *fate, uint64_t rule);
/* Does nothing if the call is no longer in the journal. */
void journal_finish(struct journal *journal, const struct world *world, uint64_t id,
                    const struct call_result *result);
/* Frees all calls, and sets the number of dropped calls to 0. */
void journal_clear(struct journal *journal);

/* Carries out a call of the verb `requests`, and fills `answer`. `regions` ends with NULL.
 * ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc journal_command(struct journal *journal, json_t *body,
                                    const char *const *regions, json_t *answer, struct err *err);

/* Reads the status, the error code and the request id of a whole HTTP response. */
void call_result_read(const uint8_t *response, size_t len, struct call_result *ret);

#endif
