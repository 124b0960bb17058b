/* Reports faults of the public URL and of the API's certificates, and advises the next step of a
 * change of the URL or of the authorities (docs/endpoint.md). A finding about the whole deployment
 * is made once, for the first region that shows it. */
#include "api/status/overview_judge.h"
#include "base/print.h"
#include "crypto/tls/tls_hosts.h"

void judge_node_endpoint(struct judge *judge, const struct overview_node *node) {
    const struct public_report *report = &node->checks.endpoint;

    if (report->refusal[0] != '\0') {
        REPORT(judge, PROBLEM_CERTIFICATE_UNFIT,
               "Clients would refuse the node's certificate, because %s. The node is not ready.",
               report->refusal);
        judge_ask(judge, CURE_IS_WANTED, "", "Should the node get another certificate?");
        RUN(judge, ON_NODE, "To give it one that clients accept",
            "certificate install CERTIFICATE KEY");
        OTHERWISE(judge);
        if (report->is_own) {
            RUN(judge, HERE, "If clients should trust its authority instead",
                "authority add " AUTHORITY_DEPLOYMENT);
        } else {
            RUN(judge, HERE, "If clients should trust its authority instead", "authority add FILE");
        }
    } else if (report->probe.is_unreached) {
        REPORT(judge, PROBLEM_NODE_UNREACHED, "The node is current, but %.*s never leads to it.",
               (int)strcspn(report->urls, ","), report->urls);
        ADVISE(judge, REPAIR_BALANCER,
               "List the node in the balancer, at its present address. If it is listed, the "
               "balancer's log says why its health check fails.");
    }
}

/* --- the deployment --- */

struct cursor {
    size_t region, node;
};

/* Returns the next node's report, or NULL. judge->region then is that node's region. */
static const struct overview_node *next_node(struct judge *judge, struct cursor *cursor) {
    for (; cursor->region < judge->overview->n_regions; cursor->region++, cursor->node = 0) {
        const struct overview_region *region = &judge->overview->regions[cursor->region];

        while (!region->is_witness && cursor->node < region->n_nodes) {
            const struct overview_node *node = &region->nodes[cursor->node++];

            if (node->checks.endpoint.is_there) {
                judge->region = region;
                return node;
            }
        }
    }
    return NULL;
}

/* A node that is not ready has a problem of its own, which may explain its failed calls. */
static bool fails_at(const struct overview_node *node, const char *url) {
    return node->checks.not_ready[0] == '\0' && url[0] != '\0' &&
           strcmp(node->checks.endpoint.probe.failing_url, url) == 0;
}

static void advise_repair(struct judge *judge, const struct public_report *report) {
    const char *url = report->probe.failing_url;

    if (strstr(report->probe.error, "certificate") != NULL && report->is_behind_proxy) {
        ADVISE(judge, REPAIR_BALANCER,
               "Give the balancer a valid certificate for that name, from an authority that "
               "`redoubt authority list` shows.");
    } else {
        ADVISE(judge, REPAIR_BALANCER,
               "Check that the name leads to the balancer from the nodes' machines, that the "
               "balancer runs, and that its health checks pass. They must not demand a name or an "
               "authority that the nodes no longer have.");
    }
    if (strncmp(report->urls, url, strlen(url)) != 0) {
        EXPLAIN(judge, " It is a former URL. Remove it from " SETTING_PUBLIC_URL
                       " if no client needs it.");
    }
}

static void report_failure(struct judge *judge, const struct public_report *report) {
    const struct overview_region *first = judge->region;
    const char *url = report->probe.failing_url;
    char regions[OVERVIEW_WHY] = "";
    struct cursor cursor = {0, 0};
    unsigned n_failing = 0, n_working = 0;

    for (const struct overview_node *node; (node = next_node(judge, &cursor)) != NULL;) {
        const struct public_report *other = &node->checks.endpoint;

        if (fails_at(node, url)) {
            n_failing++;
            (void)tls_hosts_append(regions, sizeof(regions), judge->region->region,
                                   strlen(judge->region->region));
        }
        n_working += other->probe.is_known && other->probe.failing_url[0] == '\0' &&
                     tls_hosts_have(other->urls, url, strlen(url));
    }
    judge->region = first;
    REPORT(judge, PROBLEM_PUBLIC_URL_FAILING, "Calls to %s fail: %s.", url, report->probe.error);
    judge->draft.is_urgent = n_working == 0;
    if (n_working > 0) {
        EXPLAIN(judge, " They fail on %u of %u nodes, in %s.", n_failing, n_failing + n_working,
                regions);
    }
    advise_repair(judge, report);
}

/* A summary of all nodes' reports. */
struct tally {
    const struct overview_region *region; /* the first region with a public URL, or else any */
    const struct public_report *report;
    unsigned n_own, n_foreign;
    bool has_balancer, is_unprobed, is_partial;
    char used_ids[PUBLIC_STORED_IDS];
};

static void judge_urls(struct judge *judge, struct tally *tally) {
    char reported[ENDPOINT_LIST] = "";
    struct cursor cursor = {0, 0};

    for (const struct overview_node *node; (node = next_node(judge, &cursor)) != NULL;) {
        const struct public_report *report = &node->checks.endpoint;
        const char *url = report->probe.failing_url;

        if (tally->report == NULL || (tally->report->urls[0] == '\0' && report->urls[0] != '\0')) {
            tally->region = judge->region;
            tally->report = report;
        }
        if (report->has_tls && !report->is_behind_proxy && report->refusal[0] == '\0') {
            ++*(report->is_own ? &tally->n_own : &tally->n_foreign);
            (void)tls_hosts_append(tally->used_ids, sizeof(tally->used_ids), report->authority,
                                   strlen(report->authority));
        }
        tally->has_balancer = tally->has_balancer || report->has_balancer;
        tally->is_partial = tally->is_partial || report->is_behind_proxy;
        tally->is_unprobed =
            tally->is_unprobed || (report->urls[0] != '\0' && !report->probe.is_known);
        if (fails_at(node, url) && !tls_hosts_have(reported, url, strlen(url))) {
            (void)tls_hosts_append(reported, sizeof(reported), url, strlen(url));
            report_failure(judge, report);
        }
    }
}

static void judge_checks(struct judge *judge, const struct tally *tally) {
    if (tally->report->urls[0] == '\0' && tally->has_balancer) {
        REPORT(judge, PROBLEM_NO_PUBLIC_URL,
               "Clients come through a balancer, but nothing checks its name or its certificate.");
        RUN(judge, HERE, "To have each node check them", "config set " SETTING_PUBLIC_URL "=URL");
    } else if (tally->is_unprobed && tally->report->needs_client_certificate) {
        REPORT(judge, PROBLEM_PUBLIC_URL_UNCHECKED,
               "The nodes cannot check the public URL, because it requires a client certificate.");
        ADVISE(judge, DECIDE,
               "Let your monitoring request /health there, with such a certificate.");
    } else if (tally->is_unprobed) {
        REPORT(judge, PROBLEM_PUBLIC_URL_UNCHECKED,
               "Not all nodes have checked the public URL yet.");
        ADVISE_WAIT(judge, 1, "The first result takes less than a minute.");
    }
}

/* Returns true if machines lag. The next step of a change must then wait. */
static bool judge_machines(struct judge *judge) {
    const struct overview *overview = judge->overview;
    uint64_t n = 0;
    char many[COUNT_TEXT];

    for (size_t i = 0; i < overview->n_regions; i++) {
        n = overview->regions[i].checks.lagging_machines > n
                ? overview->regions[i].checks.lagging_machines
                : n;
    }
    if (n > 0) {
        REPORT(judge, PROBLEM_MACHINES_OUTDATED, "%s not reported the new URL or authority yet.",
               count_text(many, n, "machine has", "machines have"));
        LOOK(judge, HERE, "To see which", "machine list");
        ADVISE_WAIT(
            judge, 2,
            "An agent follows within two minutes. On a machine without one, run `redoubt "
            "machine renew`. If that fails for the URL or the certificate, the machine needs "
            "a new invitation. A machine that stays unknown needs an upgrade.");
    }
    return n > 0;
}

/* The advised command lacks --accept-lockout, so it is refused if a machine needs the URL by then.
 */
static void judge_former_urls(struct judge *judge) {
    char reported[ENDPOINT_LIST] = "";
    struct cursor cursor = {0, 0};

    for (const struct overview_node *node; (node = next_node(judge, &cursor)) != NULL;) {
        const struct public_report *report = &node->checks.endpoint;
        const char *formers = strchr(report->urls, ',');

        if (formers == NULL || tls_hosts_cover(reported, formers) ||
            report->probe.failing_url[0] != '\0') {
            continue;
        }
        (void)tls_hosts_append(reported, sizeof(reported), formers + 1, strlen(formers + 1));
        REPORT(judge, PROBLEM_FORMER_URL, "No machine needs %s any more.", formers + 1);
        ADVISE(judge, DIVERT_CLIENTS,
               "Move the other clients, and any health check that names it, to the new URL.");
        RUN(judge, HERE, "Then drop it", "config set " SETTING_PUBLIC_URL "=%.*s%s%s",
            (int)(formers - report->urls), report->urls, report->is_for_region ? " --region " : "",
            report->is_for_region ? judge->region->region : "");
    }
}

static void judge_unused_authorities(struct judge *judge, const struct tally *tally) {
    const char *rest = tally->report->stored_ids, *id;
    size_t len;

    while (!tally->is_partial && tally->used_ids[0] != '\0' && tls_hosts_next(&rest, &id, &len)) {
        if (tls_hosts_have(tally->used_ids, id, len)) {
            continue;
        }
        REPORT(judge, PROBLEM_AUTHORITY_UNUSED,
               "Machines trust the authority \"%.*s\", but no node has a certificate from it.",
               (int)len, id);
        judge_ask(judge, CURE_IS_WANTED, "", "Should the nodes get certificates from it?");
        ADVISE(judge, INSTALL_CERTIFICATE,
               "To move to it, give it to the other clients, and run `redoubt certificate "
               "install` on each node.");
        OTHERWISE(judge);
        RUN(judge, HERE, "If the nodes have left it", "authority remove %.*s", (int)len, id);
    }
}

void judge_endpoint(struct judge *judge) {
    struct tally tally = {.report = NULL};

    judge->node = 0;
    judge_urls(judge, &tally);
    if (tally.report == NULL) {
        return;
    }
    judge->region = tally.region;
    judge_checks(judge, &tally);
    if (tally.n_own > 0 && tally.n_foreign > 0) {
        REPORT(judge, PROBLEM_AUTHORITIES_DIFFER,
               "The deployment's authority has signed the API's certificate of only %u of %u "
               "nodes. A client that trusts one authority fails at the nodes of the other.",
               tally.n_own, tally.n_own + tally.n_foreign);
        ADVISE(judge, INSTALL_CERTIFICATE,
               "Add the other authority with `redoubt authority add`, and run `redoubt certificate "
               "install` on each node that lacks its certificate.");
    }
    if (!judge_machines(judge)) {
        judge_unused_authorities(judge, &tally);
        judge_former_urls(judge);
    }
}
