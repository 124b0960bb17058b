/* The commands for resource policies that lock everybody out of a secret or a KMS key. */
#include "base/print.h"
#include "server/command/command.h"

#include <stdlib.h>
#include <string.h>

static bool count_replica(struct cli *cli, struct pager *pager, const json_t *row) {
    *(uint64_t *)pager->arg += member_get(row, "primary_region") != NULL;
    return true;
}

/* The caller may lack this newer permission, and the server may lack the operation. Neither must
 * hide the list of secrets. Returns false if the keys were not checked. */
static bool list_keys(struct cli *cli, uint64_t *ret_n) {
    struct pager pager = {.operation = "ListLockedKeys",
                          .list = "keys",
                          .columns = COLUMNS(COL("KMS KEY", "arn"), COL("REASON", "why"))};
    struct err why;
    const enum errc code = pager_run(cli, &pager, &why);

    *ret_n = pager.n_rows;
    out_member(cli, "keys_checked", json_boolean(code == OK));
    if (code != OK) {
        print(stderr, "redoubt: the policies of KMS keys were not checked: %s\n", why.message);
    }
    return code == OK;
}

static enum errc run_lockouts(struct cli *cli, struct err *err) {
    uint64_t n_replicas = 0, n_keys = 0;
    struct pager pager = {.operation = "ListLockedSecrets",
                          .list = "secrets",
                          .columns =
                              COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"),
                                      COL("REPLICA FROM", "primary_region"), COL("REASON", "why")),
                          .on_row = count_replica,
                          .arg = &n_replicas};

    out_text(cli, "region", cli->server.region);
    const enum errc code = pager_run(cli, &pager, err);
    const bool has_keys = code == OK && list_keys(cli, &n_keys);

    out_member(cli, "done", json_boolean(code == OK));
    if (code != OK || cli->is_json) {
        return code;
    }
    if (n_keys > 0) {
        print(stdout, "\nTo give a key its former policy back, run on a node: redoubt backup undo "
                      "key/ID --at TIME\nTo give it the default policy instead: redoubt "
                      "resource-policy remove ARN\n");
    }
    if (pager.n_rows + n_keys == 0 && has_keys) {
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

static bool is_key_arn(const char *word) {
    const char *service = strncmp(word, "arn:", 4) == 0 ? strchr(word + 4, ':') : NULL;

    return service != NULL && strncmp(service, ":kms:", strlen(":kms:")) == 0;
}

static const char *removal_sentence(const json_t *removal) {
    const bool had_policy = member_get(removal, "policy") != NULL;

    if (member_get(removal, "key") != NULL) {
        return had_policy ? "{key} has the default policy again, by which the account's IAM "
                            "policies decide. Its policy was:\n{policy}"
                          : "{key} has the default policy already.";
    }
    return had_policy ? "Removed this resource policy from {name} of account {account}:\n{policy}"
                      : "{name} of account {account} has no resource policy.";
}

static enum errc run_remove(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *removal = NULL;
    size_t n = 0;
    char *const *names = arg_words(cli, "secret", &n);

    out_list(cli, "secrets");
    for (size_t i = 0; i < n; i++) {
        const bool is_key = is_key_arn(names[i]);
        AUTO(json_text_release) json_t *request = members_copy(is_key ? NULL : cli->request);

        member_set_text(request, is_key ? "key" : "secret", names[i]);
        if (server_call(&cli->server, is_key ? "RemoveKeyPolicy" : "RemoveResourcePolicy", request,
                        &removal, err) != OK) {
            print(stderr, "redoubt: %s: %s\n", names[i], err->message);
            cli->status = EXIT_FAILURE;
        } else if (cli->is_json) {
            out_row(cli, removal);
        } else {
            cli_sentence(cli, removal_sentence(removal), removal);
        }
    }
    return OK;
}

const struct command resource_policy_commands[] = {
    {.words = "resource-policy lockouts",
     .works_anywhere = true,
     .summary = "List the secrets and KMS keys whose policy locks everybody out, and why",
     .args = ARGS(OPT_SERVER, OPT_ACCOUNT, OPT_JSON),
     .example = "--account 123456789012",
     .run = run_lockouts},
    {.words = "resource-policy remove",
     .summary = "Remove and print the policy of a secret or key, even if it forbids that",
     .description =
         "A KMS key gets the default policy, by which the account's IAM policies decide.",
     .args = ARGS(OPERAND(ARG_SECRET, "secret", "SECRET",
                          "A secret's name or ARN, or a KMS key's ARN", IS_REPEATED),
                  OPT_NODE, OPT_ACCOUNT, OPT_JSON),
     .example = "app/db",
     .run = run_remove},
    {0}};
