/* The commands for resource policies that lock everybody out of a secret. */
#include "base/print.h"
#include "server/command/command.h"

#include <stdlib.h>

static bool count_replica(struct cli *cli, struct pager *pager, const json_t *row) {
    *(uint64_t *)pager->arg += member_get(row, "primary_region") != NULL;
    return true;
}

static enum errc run_lockouts(struct cli *cli, struct err *err) {
    uint64_t n_replicas = 0;
    struct pager pager = {.operation = "ListLockedSecrets",
                          .list = "secrets",
                          .columns =
                              COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"),
                                      COL("REPLICA FROM", "primary_region"), COL("REASON", "why")),
                          .on_row = count_replica,
                          .arg = &n_replicas};

    out_text(cli, "region", cli->server.region);
    const enum errc code = pager_run(cli, &pager, err);
    out_member(cli, "done", json_boolean(code == OK));
    if (code != OK || cli->is_json) {
        return code;
    }
    if (pager.n_rows == 0) {
        cli_sentence(cli, "No resource policy was found that locks everybody out in {here}.", NULL);
    }
    if (pager.n_rows > n_replicas) {
        print(stdout,
              "\nTo remove a policy, run on a node: redoubt resource-policy remove SECRET\n");
    }
    if (n_replicas > 0) {
        print(stdout, "\nA replica has the policy of its primary. Change the policy in the "
                      "primary's region, or remove it after a promotion. To stop copying policies "
                      "from AWS, add policies=no to that peer's address.\n");
    }
    return OK;
}

static enum errc run_remove(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *removal = NULL;
    size_t n = 0;
    char *const *secrets = arg_words(cli, "secret", &n);

    out_list(cli, "secrets");
    for (size_t i = 0; i < n; i++) {
        member_set_text(cli->request, "secret", secrets[i]);
        if (server_call(&cli->server, "RemoveResourcePolicy", cli->request, &removal, err) != OK) {
            print(stderr, "redoubt: %s: %s\n", secrets[i], err->message);
            cli->status = EXIT_FAILURE;
        } else if (cli->is_json) {
            out_row(cli, removal);
        } else {
            cli_sentence(
                cli,
                member_get(removal, "policy") == NULL
                    ? "{name} of account {account} has no resource policy."
                    : "Removed this resource policy from {name} of account {account}:\n{policy}",
                removal);
        }
    }
    return OK;
}

const struct command resource_policy_commands[] = {
    {.words = "resource-policy lockouts",
     .works_anywhere = true,
     .summary = "List the secrets whose resource policy locks everybody out, with the reason",
     .args = ARGS(OPT_SERVER, OPT_ACCOUNT, OPT_JSON),
     .example = "--account 123456789012",
     .run = run_lockouts},
    {.words = "resource-policy remove",
     .summary = "Remove and print a secret's resource policy, even if the policy forbids that",
     .args = ARGS(OPERAND(ARG_SECRET, "secret", "SECRET", "A secret's name or ARN", IS_REPEATED),
                  OPT_NODE, OPT_ACCOUNT, OPT_JSON),
     .example = "app/db",
     .run = run_remove},
    {0}};
