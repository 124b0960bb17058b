/* `redoubt whoami`: shows the identity that `redoubt secret` and `redoubt run` would use. */
#include "server/app/app_args.h"

static enum errc run_whoami(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const struct app_request request = {.service = "sts",
                                        .form = "Action=GetCallerIdentity&Version=2011-06-15"};
    enum errc code = app_client_open(cli, NULL, &client, err);

    code = code == OK ? app_call(client, &request, &response, err) : code;
    if (code != OK) {
        return code;
    }
    AUTO(json_text_release)
    json_t *caller =
        members_copy(member_get(response, "GetCallerIdentityResponse.GetCallerIdentityResult"));

    member_set_text(caller, "Region", app_client_origin(client).region);
    member_set_text(caller, "Endpoint", app_client_origin(client).url);
    if (cli->is_json) {
        out_json(cli, caller);
    } else {
        cli_sentence(cli,
                     "Identity:  {Arn}\nAccount:   {Account}\nRegion:    {Region}\n"
                     "Endpoint:  {Endpoint}",
                     caller);
    }
    return OK;
}

const struct command whoami_commands[] = {
    {.words = "whoami",
     .summary = "Show the identity, the region and the server that commands use",
     .args = ARGS(OPT_APP, OPT_JSON),
     .example = "--profile redoubt",
     .run = run_whoami},
    {0}};
