/* Compares the URLs and authorities that machines have reported with those of the deployment. Any
 * thread may call these functions. */
#ifndef API_MACHINE_LAG_H
#define API_MACHINE_LAG_H

#include "api/public_endpoint.h"

/* Returns "current", "outdated", "unknown" if the machine has never reported, or NULL if it has not
 * enrolled. */
const char *machine_lag_of(const struct public_endpoint *endpoint, const Redoubt__Machine *machine);
/* Returns true if the machine has reported all these ids. */
bool machine_trusts(const Redoubt__Machine *machine, const char *ids);

struct machine_tally {
    uint64_t n;
    char names[200]; /* the first names, as "a, b" */
    uint64_t n_named;
};

typedef bool machine_filter_fn(const void *arg, const Redoubt__Machine *machine);
/* Counts the machines of all accounts that pass the filter. A machine that has not enrolled, or
 * whose certificate has expired, is skipped: no change can lock it out. */
MUSTCHECK enum errc machines_count(const struct view *view, int64_t now_ms,
                                   machine_filter_fn *filter, const void *arg,
                                   struct machine_tally *ret);
/* This filter passes the outdated machines. While several URLs or authorities are listed, it also
 * passes the unknown ones. Its argument is a struct public_endpoint. */
machine_filter_fn machine_is_lagging;

enum { MACHINE_TALLY_TEXT = 256 };
/* Returns a text such as "the machine a", or "the machines a, b and 10 more". */
const char *machine_tally_text(const struct machine_tally *tally, char out[MACHINE_TALLY_TEXT]);

#endif
