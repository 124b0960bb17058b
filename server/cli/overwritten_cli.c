/* `redoubt overwritten`: secrets that `region return` or a forced replication has overwritten. */
#include "server/command/command.h"

static enum errc note_keeping(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    *(bool *)pager->arg = member_bool(page, "is_keeping");
    return OK;
}

static bool is_wanted(struct cli *cli, struct pager *pager, const json_t *row) {
    return !arg_on(cli, "missing") || member_int(row, "missing") > 0;
}

static enum errc run_list(struct cli *cli, struct err *err) {
    bool is_keeping = false;
    struct pager pager = {
        .operation = "ListOverwrittenSecrets",
        .list = "secrets",
        .columns = COLUMNS(
            COL("ID", "id"), COL("ACCOUNT", "account"), COL("SECRET", "name"),
            COL("OVERWRITTEN BY", "by_region"), COL_AS("AT", "overwritten_ms", COLUMN_TIME),
            COL_AS("EXPIRES", "expires_ms", COLUMN_TIME), COL_AS("VALUES", "values", COLUMN_COUNT),
            COL_AS("MISSING", "missing", COLUMN_COUNT)),
        .on_page = note_keeping,
        .on_row = is_wanted,
        .arg = &is_keeping};

    out_text(cli, "region", cli->server.region);
    const enum errc code = pager_run(cli, &pager, err);
    out_member(cli, "is_keeping", json_boolean(is_keeping));
    out_member(cli, "done", json_boolean(code == OK));
    if (code == OK && !cli->is_json) {
        cli_sentence(cli,
                     !is_keeping ? "{here} does not keep overwritten secrets at its present level. "
                                   "To turn that on: redoubt node raise-level"
                     : pager.n_rows == 0
                         ? "No overwritten secret was found in {here}."
                         : "\nMISSING counts the values that the current secret with that name "
                           "lacks.\nTo restore a secret: redoubt overwritten restore ID",
                     NULL);
    }
    return code;
}

static enum errc run_restore(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *row = NULL;
    const enum errc code =
        server_call(&cli->server, "RestoreOverwrittenSecret", cli->request, &row, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, row);
        return OK;
    }
    cli_sentence(
        cli,
        "Restored {name} of account {account} as a standalone secret in {here}. Rotation is off.",
        row);
    if (member_bool(row, "name_is_taken")) {
        cli_sentence(cli,
                     "The secret that had the name is kept for 30 days: redoubt overwritten list",
                     NULL);
    }
    if (member_get(row, "primary_region") != NULL) {
        cli_sentence(cli,
                     "{primary_region} no longer replicates the secret to {here}. To decide which "
                     "secret stays, run in {primary_region}: redoubt region rejoin",
                     row);
    }
    return OK;
}

#define OPERAND_ID                                                                                 \
    OPERAND(ARG_ID, "id", "ID", "An id from `redoubt overwritten list`", .member = "id")

const struct command overwritten_commands[] = {
    {.words = "overwritten list",
     .summary = "List the secrets that another region has overwritten in the last 30 days",
     .args = ARGS(
         OPT_SERVER,
         OPT(ARG_SECRET, "secret", "NAME", "List only secrets with this name", .member = "secret"),
         OPT_ACCOUNT,
         OPT_SWITCH("missing", "List only secrets with values that the current secret lacks"),
         OPT_JSON),
     .example = "--missing",
     .run = run_list},
    {.words = "overwritten restore",
     .summary = "Restore an overwritten secret as a standalone secret",
     .description = "If another secret now has the name, it is overwritten and kept for 30 days.",
     .args = ARGS(OPERAND_ID, OPT_NODE, OPT_JSON),
     .example = "000000000000012c",
     .run = run_restore},
    {.words = "overwritten discard",
     .summary = "Delete an overwritten secret for good, before it expires",
     .args = ARGS(OPERAND_ID, OPT_NODE, OPT_JSON),
     .example = "000000000000012c",
     .operation = "DiscardOverwrittenSecret",
     .success = "Discarded the overwritten {name} of account {account}."},
    {0}};
