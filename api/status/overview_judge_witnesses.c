/* Evaluates the witnesses. A witness has no secrets, backups or identities, so only its nodes and
 * its connections are checked. The primary of each group reports it as a member. */
#include "api/status/overview_judge.h"

#include <string.h>

static bool has_failed(const struct overview_probe *probe) {
    return probe != NULL && (probe->is_refused || probe->failures >= OVERVIEW_PROBE_FAILURES);
}

void judge_witness_silence(struct judge *judge) {
    const struct overview_region *region = judge->region;

    REPORT(judge, PROBLEM_WITNESS_DOWN,
           "The witness does not answer (%s). Its groups may not survive the loss of a site.",
           region->why);
    judge_ask(judge, CURE_WILL_RETURN, region->region,
              SAYING("Will %s come back?", region->region));
    ADVISE(judge, START, "Check its machine, and the connections to it.");
    OTHERWISE(judge);
    judge_advise_invitation(judge, "If it is lost, provide another machine.", region);
}

/* A failover needs the link between the witness and the remaining site, which carries no changes
 * before that failover. Only the probes notice if it is broken. */
void judge_witness_links(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct overview_region *witness = judge->region;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *site = &overview->regions[i];
        const struct overview_probe *inbound = overview_find_probe(site, witness->region);
        const struct overview_probe *outbound = overview_find_probe(witness, site->region);
        const bool is_outbound = !has_failed(inbound);
        const struct overview_probe *probe = is_outbound ? outbound : inbound;

        if (!has_failed(probe) || judge_is_out_of_service(site)) {
            continue;
        }
        REPORT(judge, PROBLEM_PEER_UNREACHABLE, "%s cannot reach %s (%s).",
               is_outbound ? witness->region : site->region,
               is_outbound ? site->region : witness->region,
               probe->is_refused ? "it is not accepted as a peer" : probe->error);
        judge_add_act(judge, probe->is_refused ? ACT_REMOVE_CAUSE : ACT_REPAIR_LINK,
                      BETWEEN(witness->region, site->region),
                      "%s Until then, %s cannot take over with the witness's vote.",
                      probe->is_refused ? "Add the missing peer with `redoubt region add`."
                                        : "Repair the connection.",
                      site->region);
    }
    if (strcmp(overview->region, witness->region) == 0) {
        REPORT(judge, PROBLEM_UNCHECKED, "A witness may not read the state of the other regions.");
        ADVISE(judge, DECIDE, "Run `redoubt status` in a full member.");
    }
}
