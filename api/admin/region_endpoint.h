/* Rows of the administrator's listener about the other regions of the deployment.
 *
 *   GET  /v1/regions           who they are, as this node knows them (api/admin/region_wire.h)
 *   POST /v1/regions/add       {"region", "addresses", "how"}   a peer from now on, or at other
 *                              addresses; refused to signed requests
 *   POST /v1/regions/pause     {"region"}                nothing is shipped there
 *   POST /v1/regions/resume    {"region"}
 *   POST /v1/regions/ties      {"region", "after"}       what would be left behind, by the page
 *   POST /v1/regions/remove    {"region"}                no peer any more
 *                              {"region", "after"}       and links to it fail, by the page
 *
 * Neither /add nor /remove asks questions: whether it is the right region, and whether anything is
 * left behind, was found out before by who has time to wait for an answer
 * (server/cli/region_cli.c). The exception is that /add never lets an `aws:` peer take the place of
 * a Redoubt region. */
#ifndef API_ADMIN_REGION_ENDPOINT_H
#define API_ADMIN_REGION_ENDPOINT_H

#include "api/admin/admin_request.h"

admin_fn region_list_answer, region_add_check, region_add_run, region_pause_run, region_resume_run,
    region_ties_run, region_remove_run;

/* Of the peer listener, {"region", "addresses", "how"}: `redoubt invite` in a region that shares
 * our identities announces a new region. Such a peer is trusted with everything already. Even so it
 * can only add a Redoubt region under a new name: it cannot change a peer or undo a removal. */
#define REGION_INTRODUCE_PATH "/v1/regions/introduce"
void region_introduce_handle(struct exchange *exchange, const struct service *service);
admin_fn region_introduce_run;

#endif
