#include "api/machine_lag.h"

#include "crypto/tls/tls_hosts.h"

#include <inttypes.h>
#include <stdio.h>

enum { NAMED_MAX = 8 };

bool machine_trusts(const Redoubt__Machine *machine, const char *ids) {
    return machine->authorities != NULL && tls_hosts_cover(machine->authorities, ids);
}

/* A dropped URL is no longer listed. A machine may still depend on such a URL if it has not fetched
 * the present URLs, and has none of the current URLs. */
static bool may_have_dropped_url(const struct public_endpoint *endpoint,
                                 const Redoubt__Machine *machine) {
    const char *rest = endpoint->current_urls, *entry;
    size_t len;

    while (tls_hosts_next(&rest, &entry, &len)) {
        const char *sign = memchr(entry, '=', len);
        const char *url = sign != NULL ? sign + 1 : entry;

        if (tls_hosts_have(machine->endpoints, url, len - (size_t)(url - entry))) {
            return false;
        }
    }
    return endpoint->moves[0] == '\0' && endpoint->digest[0] != '\0' &&
           !public_urls_are_unchanged(machine->endpoint_digest, endpoint->digest);
}

/* A machine that shares no authority with the deployment relies on a balancer's certificate. It
 * takes the deployment's authorities only if the operator has stored some. */
const char *machine_lag_of(const struct public_endpoint *endpoint,
                           const Redoubt__Machine *machine) {
    const char *formers = endpoint->former_urls, *url;
    size_t len;

    if (!machine->has_enrolled_ms) {
        return NULL;
    }
    if (machine->endpoints == NULL || machine->authorities == NULL) {
        return "unknown";
    }
    while (tls_hosts_next(&formers, &url, &len)) {
        if (tls_hosts_have(machine->endpoints, url, len)) {
            return "outdated";
        }
    }
    if (may_have_dropped_url(endpoint, machine)) {
        return "outdated";
    }
    const bool follows = endpoint->stored_ids[0] != '\0' || machine->authorities[0] != '\0';

    return follows && strstr(machine->endpoints, "https:") != NULL &&
                   !machine_trusts(machine, endpoint->authority_ids)
               ? "outdated"
               : "current";
}

bool machine_is_lagging(const void *arg, const Redoubt__Machine *machine) {
    const struct public_endpoint *endpoint = arg;
    const char *state = machine_lag_of(endpoint, machine);
    const bool is_changing =
        endpoint->moves[0] != '\0' || strchr(endpoint->authority_ids, ',') != NULL;

    return strcmp(state, "outdated") == 0 || (is_changing && strcmp(state, "unknown") == 0);
}

struct counting {
    int64_t now_ms;
    machine_filter_fn *filter;
    const void *arg;
    struct machine_tally *tally;
};

static bool count_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    const struct counting *counting = arg;
    const Redoubt__Machine *machine = entry->machine;
    struct machine_tally *tally = counting->tally;
    const size_t used = strlen(tally->names);

    if (!machine->has_enrolled_ms ||
        counting->now_ms >= machine->renewed_ms + machine->lifetime_seconds * 1000LL ||
        !counting->filter(counting->arg, machine)) {
        return true;
    }
    tally->n++;
    if (tally->n_named < NAMED_MAX &&
        used + strlen(", ") + strlen(machine->name) < sizeof(tally->names)) {
        (void)snprintf(tally->names + used, sizeof(tally->names) - used, "%s%s",
                       tally->n_named++ > 0 ? ", " : "", machine->name);
    }
    return true;
}

enum errc machines_count(const struct view *view, int64_t now_ms, machine_filter_fn *filter,
                         const void *arg, struct machine_tally *ret) {
    struct counting counting = {.now_ms = now_ms, .filter = filter, .arg = arg, .tally = ret};

    *ret = (struct machine_tally){.n = 0};
    return view_each_directory_entry(view, "machine/", "", count_entry, &counting);
}

const char *machine_tally_text(const struct machine_tally *tally, char out[MACHINE_TALLY_TEXT]) {
    if (tally->n == tally->n_named) {
        (void)snprintf(out, MACHINE_TALLY_TEXT, "the machine%s %s", tally->n == 1 ? "" : "s",
                       tally->names);
    } else {
        (void)snprintf(out, MACHINE_TALLY_TEXT, "the machines %s and %" PRIu64 " more",
                       tally->names, tally->n - tally->n_named);
    }
    return out;
}
