/* `redoubt backup restore-secret`: restores chosen secrets from a backup into the running region.
 */
#include "base/print.h"
#include "server/cli/backup_past.h"
#include "server/cli/secrets_sink.h"

#include <stdlib.h>
#include <string.h>

/* Reports each name or pattern that matched no secret, and makes the command fail. It is not a
 * failure if --tag or --deleted selects nothing. */
static void print_unmatched(struct cli *cli, const struct secret_choice *choice,
                            uint64_t n_selected) {
    const bool is_latest = !arg_given(cli, "at");

    for (size_t i = 0; i < choice->n_words; i++) {
        if (!choice->found[i]) {
            print(stderr, "redoubt: no secret matched %s at that time%s\n", choice->words[i],
                  is_latest ? ". Use --at to choose an earlier time" : "");
            cli->status = cli->status == EXIT_FINDINGS ? EXIT_FINDINGS : EXIT_FAILURE;
        }
    }
    if (n_selected == 0 && choice->n_words == 0 && is_latest) {
        print(
            stderr,
            "redoubt: no secret matched in the latest state. Use --at to choose an earlier time\n");
    }
}

static enum errc restore_secrets(struct cli *cli, struct backup_past *past,
                                 const struct secret_choice *choice, struct err *err) {
    struct secrets_sink sink;
    enum errc code = backup_past_read_groups(past, &cli->server, err);

    /* A server of an earlier release lacks that operation, and restores only as the primary. */
    if (code != OK && strcmp(cli->server.refusal, "not_found") != 0) {
        return code;
    }
    const struct past_source source = backup_past_secrets(past);

    backup_past_print(cli, past);
    secrets_sink_begin(&sink, cli, NULL, past->is_cancelled);
    code = restore_run(&source, choice, arg_on(cli, "deleted"), &sink.base, err);
    secrets_sink_end(&sink);
    if (code == OK) {
        print_unmatched(cli, choice, sink.total);
    }
    return code;
}

static enum errc run_restore_secret(struct cli *cli, struct err *err) {
    struct backup_past past = BACKUP_PAST_OF(cli);
    struct secret_choice choice = {.region = cli->server.region,
                                   .other_region = arg_text(cli, "of"),
                                   .account = arg_text(cli, "account"),
                                   .tag = arg_text(cli, "tag")};
    enum errc code;

    choice.words = arg_words(cli, "secrets", &choice.n_words);
    choice.found = calloc(choice.n_words + 1, sizeof(*choice.found));
    code =
        choice.found != NULL ? secret_choice_check(&choice, err) : err_default(err, ERR_NO_MEMORY);
    if (code == OK) {
        code = backup_past_open(&past, err);
    }
    if (code == OK) {
        code = backup_past_read_guards(&past, err);
    }
    if (code == OK) {
        code = restore_secrets(cli, &past, &choice, err);
    }
    free(choice.found);
    return backup_past_close(&past, code, err);
}

static enum errc check_selection(struct cli *cli, struct err *err) {
    if (!arg_given(cli, "secrets") && !arg_given(cli, "tag") && !arg_on(cli, "deleted")) {
        return cli_usage(cli, err, "name the secrets to restore, or use --tag or --deleted");
    }
    return backup_check_time(cli, err);
}

const struct command backup_secret_commands[] = {
    {.words = "backup restore-secret",
     .summary = "Restore secrets from a backup into the running region",
     .description =
         "Each secret gets back its values and labels, and keeps its KMS key and newer "
         "versions. A deleted secret also gets back its ARN, key, tags, policy and rotation.",
     .args = ARGS(
         OPERAND(ARG_SECRET, "secrets", "NAME|PATTERN|ARN", "The secrets to restore", IS_OPTIONAL,
                 IS_REPEATED),
         BACKUP_PAST_OPTIONS, BACKUP_AT,
         OPT(ARG_TEXT, "account", "ACCOUNT", "Restore only secrets of this account"),
         OPT(ARG_TEXT, "tag", "KEY[=VALUE]", "Restore only secrets that had this tag"),
         OPT_SWITCH("deleted", "Restore only secrets that have been deleted since"),
         OPT_SWITCH("into-namesakes",
                    "If another secret now has the name, add the versions to that secret"),
         BACKUP_PAST_REPLACE,
         OPT_SWITCH("force", "Let replicas overwrite secrets with the same name in other regions"),
         SECRETS_DRY_RUN, OPT_JSON),
     .example = "'app/*' --deleted --at '2 hours ago' --dry-run",
     .check = check_selection,
     .run = run_restore_secret},
    {0},
};
