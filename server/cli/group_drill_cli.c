/* `redoubt failover-group test`: shows whether each member of a group could take over. */
#include "base/print.h"
#include "server/command/command.h"

#include <string.h>

static void print_member(const json_t *answer, const json_t *member) {
    const char *region = member_text(member, "region");
    const json_t *check;
    size_t i;

    print(stdout, "%s%s: %s\n", region, member_is(answer, "primary", region) ? " (primary)" : "",
          member_is(member, "state", "not-ready") ? "not ready" : member_text(member, "state"));
    json_array_foreach(member_get(member, "checks"), i, check) {
        print(stdout, "  %-7s  %-11s  %s\n", member_text(check, "outcome"),
              member_text(check, "check"), member_text(check, "detail"));
    }
    print(stdout, "\n");
}

static void print_drill(const json_t *answer) {
    const json_t *member;
    size_t i, n_ready = 0;

    json_array_foreach(member_get(answer, "members"), i, member) {
        print_member(answer, member);
        n_ready += member_is(member, "state", "ready") ? 1 : 0;
    }
    print(stdout, "Members of the group %s that are ready: %zu of %zu. Nothing was changed.\n",
          member_text(answer, "group"), n_ready, i);
}

static enum errc run_test(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    const enum errc code =
        server_call(&cli->server, "TestFailoverGroup", cli->request, &answer, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, answer);
    } else {
        print_drill(answer);
    }
    cli->status = member_bool(answer, "is_ready") ? cli->status : EXIT_FINDINGS;
    return OK;
}

const struct command group_drill_commands[] = {
    {.words = "failover-group test",
     .works_anywhere = true,
     .summary = "Check whether each member of a group could take over, and change nothing",
     .description =
         "Each member checks its lag, its level, its copy of the identities, and the KMS keys, "
         "rotation functions and databases that the secrets need. With --acks majority it must "
         "also "
         "reach a majority without the primary. No rotation step is called, and no secret's "
         "password is sent.\nThe command exits with 3 unless every member is ready.",
     .args = ARGS(OPERAND(ARG_TEXT, "name", "NAME", "The name of the group", .member = "group"),
                  OPT_SERVER, OPT_JSON),
     .example = "apps",
     .run = run_test},
    {0}};
