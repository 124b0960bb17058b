/* `redoubt invitation list` and `revoke`. An invitation is stored at the node that created it, so
 * both commands ask every node of the region, and name the nodes that did not answer. */
#include "base/bytes.h"
#include "base/print.h"
#include "server/command/command.h"

/* Asks each node of the region for its invitations. The caller owns *ret, which has the form
 * {"invitations": [...], "missing_nodes": [...]}. */
static enum errc survey_region(struct server *server, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *status = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_call(server, "ReadNode", NULL, &status, err);
    const json_t *members = member_get(status, "members");

    *ret = json_pack("{s:[],s:[]}", "invitations", "missing_nodes");
    /* If the local node has no member list yet, send one request without an id, which the local
     * node answers itself. */
    for (size_t i = 0; code == OK && (i == 0 || i < json_array_size(members)); i++) {
        const char *id = member_text(json_array_get(members, i), "id");
        AUTO(json_text_release) json_t *request = MEMBERS("id", id);
        struct err why = {.message = "the response has no list"};
        if (server_call(server, "ListInvitations", request, &response, &why) != OK ||
            json_array_extend(member_get(*ret, "invitations"),
                              member_get(response, "invitations")) != 0) {
            print(stderr, "redoubt: cannot list the invitations of node %s: %s\n", id, why.message);
            CHECK(json_array_append_new(member_get(*ret, "missing_nodes"), json_string(id)) == 0);
        }
    }
    return code;
}

static bool is_complete(const json_t *survey) {
    return json_array_size(member_get(survey, "missing_nodes")) == 0;
}

static enum errc run_list(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *survey = NULL;
    const enum errc code = survey_region(&cli->server, &survey, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, survey);
    } else {
        out_table(cli, cli->command->columns, member_get(survey, "invitations"));
    }
    return is_complete(survey) ? OK : err_set(err, ERR_UNAVAILABLE, "the list is incomplete");
}

/* The error does not quote the operand, which may be the secret line of an invitation. */
static enum errc check_revoke(struct cli *cli, struct err *err) {
    const char *word = arg_text(cli, "id");
    uint8_t bytes[sizeof(uint64_t)];
    char id[2 * sizeof(bytes) + 1];

    if (!hex_decode(word, strlen(word), bytes, sizeof(bytes))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "name the invitation by the ID that `redoubt invitation list` shows");
    }
    hex_encode(bytes, sizeof(bytes), id);
    member_set_text(cli->request, "how", id);
    return OK;
}

static enum errc run_revoke(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *survey = NULL;
    AUTO(json_text_release) json_t *revoked = NULL;
    const char *id = member_text(cli->request, "how");
    const json_t *row;
    size_t i;
    enum errc code = survey_region(&cli->server, &survey, err);

    json_array_foreach(member_get(survey, "invitations"), i, row) {
        if (member_is(row, "id", id)) {
            member_set_text(cli->request, "id", member_text(row, "node"));
        }
    }
    if (code == OK && member_get(cli->request, "id") == NULL) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND, "the invitation %s was not revoked: %s", id,
                       is_complete(survey) ? "no node has it. `redoubt audit search --event "
                                             "FetchInvitation` shows whether it was used"
                                           : "it may be stored on a node that did not answer. Try "
                                             "again when that node is back");
    }
    code = code == OK ? server_call(&cli->server, "RevokeInvitation", cli->request, &revoked, err)
                      : code;
    if (code == OK) {
        OUT_COPY(cli, revoked, "kind", "region", "address");
        cli_sentence(cli, "The invitation {how} for {address} is revoked.", revoked);
    }
    if (code == OK && !member_is(revoked, "kind", "node")) {
        cli_sentence(cli,
                     "{region} is still a peer. To remove it, run in each region: redoubt region "
                     "remove {$region}",
                     revoked);
    }
    return code;
}

const struct command invitation_commands[] = {
    {.words = "invitation list",
     .summary = "List the invitations that have not been used yet",
     .args = ARGS(OPT_NODE, OPT_JSON),
     .example = "--json",
     .run = run_list,
     .columns = COLUMNS(COL("ID", "id"), COL("FOR", "kind"), COL("REGION", "region"),
                        COL("ADDRESS", "address"), COL_AS("EXPIRES", "expires_ms", COLUMN_TIME),
                        COL("AT NODE", "node"), COL("CREATED BY", "by"))},
    {.words = "invitation revoke",
     .summary = "Revoke an invitation that has not been used yet",
     .args = ARGS(OPERAND(ARG_TEXT, "id", "ID", "The id that `invitation list` shows"), OPT_NODE,
                  OPT_JSON),
     .example = "9c0e7b1d24685f3a",
     .check = check_revoke,
     .run = run_revoke},
    {0}};
