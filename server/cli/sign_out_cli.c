/* `redoubt user sign-out` and `redoubt role sign-out` end the sessions of one person. */
#include "model/json_text.h"
#include "server/cli/default_account.h"

static enum errc run_sign_out(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *reply = NULL;
    char account[LIMIT_ACCOUNT + 1];
    enum errc code = default_account(cli, account, err);

    if (code == OK) {
        member_set_text(cli->request, "account", account);
        code = server_call(&cli->server, "SignOutPerson", cli->request, &reply, err);
    }
    if (code == OK) {
        OUT_COPY(cli, cli->request, "account", "user", "role", "subject");
        cli_sentence(cli, "Ended the sessions and logins that this person has begun so far.", NULL);
    }
    return code;
}

const struct command sign_out_commands[] = {
    {.words = "user sign-out",
     .works_anywhere = true,
     .summary = "End a user's sessions and logins, in every region",
     .description = "Roles that the user has assumed end too. The user's access keys keep working.",
     .args = ARGS(OPERAND(ARG_TEXT, "user", "NAME", "The user", .member = "user"),
                  OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "alice",
     .run = run_sign_out},
    {.words = "role sign-out",
     .works_anywhere = true,
     .summary = "End the sessions and logins of one person who signed in to a role",
     .description = "The person can sign in again, unless the identity provider refuses that.",
     .args = ARGS(OPERAND(ARG_TEXT, "role", "NAME", "The role", .member = "role"),
                  OPT(ARG_TEXT, "subject", "SUB", "The person's claim `sub` at the provider",
                      IS_REQUIRED, .member = "subject"),
                  OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "staff --subject 248289761001",
     .run = run_sign_out},
    {0},
};
