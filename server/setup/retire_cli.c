/* `redoubt region retire`: the part of `redoubt invite --replace` that needs no key of the
 * authority. Another tool, such as the Helm chart, then creates the new site. */
#include "base/print.h"
#include "base/world.h"
#include "server/cli/region_cli.h"
#include "server/setup/lost_site.h"

#include <inttypes.h>

static enum errc run_retire(struct cli *cli, struct err *err) {
    const char *site = arg_text(cli, "name");
    AUTO(json_text_release) json_t *regions = NULL;
    AUTO(overview_fini) struct overview overview = {.n_regions = 0};
    enum errc code = server_call(&cli->server, "ListRegions", NULL, &regions, err);
    const json_t *row = region_row_find(regions, site);

    if (code == OK && !region_row_is_trusted(row)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is not a witness or a trusted peer of %s. `redoubt region list` shows "
                       "them",
                       site, cli->server.region);
    }
    code = code == OK
               ? server_fetch(&cli->server, "ReadStatus", NULL, &overview_json, &overview, err)
               : code;
    code = code == OK ? lost_site_check(&overview, site, member_text(regions, "identity_home"), err)
                      : code;
    const int64_t generation = lost_site_next_generation(row, world_wall_ms(world_system()));

    code = code == OK ? lost_site_retire(&cli->server, row, generation, err) : code;
    if (code == OK) {
        lost_site_describe(&overview, site);
        print(cli_notes(cli), "The new site needs certificates with generation: %" PRId64 "\n",
              generation);
        out_member(cli, "generation", json_integer(generation));
    }
    return code;
}

const struct command retire_commands[] = {
    {.words = "region retire",
     .summary = "Refuse a lost site from now on, and print its successor's generation",
     .description = "Use it if another tool, such as the Helm chart, creates the new site and its "
                    "certificates. Otherwise use `redoubt invite --replace`, which has the same "
                    "conditions. The new site must have the former addresses.",
     .args = ARGS(OPERAND(ARG_REGION, "name", "REGION", "The lost site or witness"), OPT_NODE,
                  OPT_JSON),
     .example = "us-east-1",
     .run = run_retire},
    {0}};
