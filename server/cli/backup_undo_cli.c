/* `redoubt backup undo`: shows what has changed since a point in time, and takes it back. */
#include "base/iso_time.h"
#include "base/print.h"
#include "base/shell.h"
#include "server/cli/client_env.h"
#include "server/cli/secrets_sink.h"
#include "server/cli/typed.h"
#include "server/cli/undo_run.h"
#include "state/commands/state.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *outcome, *planned;
} outcomes[] = {
    {UNDO_RECREATED, "to recreate"}, {UNDO_CHANGED, "to change"}, {UNDO_REMOVED, "to remove"},
    {UNDO_KEPT, "kept as it is"},    {UNDO_NEW, "new, stays"},    {UNDO_REFUSED, "refused"},
};
enum { CHANGING_OUTCOMES = 3, REFUSED = ARRAY_LEN(outcomes) - 1, FLUSH_ROWS = 1000 };

static size_t outcome_of(const json_t *row) {
    size_t i = 0;

    while (i < REFUSED && !member_is(row, "outcome", outcomes[i].outcome)) {
        i++;
    }
    return i;
}

/* Each detail has a line of its own. */
static void print_rows(struct cli *cli, const char *list, const json_t *rows) {
    struct text_table table;
    char name[2 * ITEM_NAME + LIMIT_ROLE_ARN];
    const json_t *row;
    size_t i;

    out_list(cli, list);
    text_table_init(&table, "ACCOUNT,WHAT,PLAN,DETAILS");
    json_array_foreach(rows, i, row) {
        const json_t *details = member_get(row, "details");
        const char *account = member_text(row, "account");

        out_row(cli, row);
        (void)snprintf(name, sizeof(name), "%s/%s", member_text(row, "kind"),
                       member_text(row, "name"));
        for (size_t k = 0; !cli->is_json && (k == 0 || k < json_array_size(details)); k++) {
            const char *detail = json_string_value(json_array_get(details, k));

            TEXT_ROW(&table,
                     k > 0                ? ""
                     : account[0] != '\0' ? account
                                          : "-",
                     k > 0 ? "" : name, k > 0 ? "" : outcomes[outcome_of(row)].planned,
                     detail != NULL ? detail : "-");
        }
        if (!cli->is_json && (i + 1) % FLUSH_ROWS == 0) {
            text_table_flush(&table, stdout);
        }
    }
    text_table_end(&table, cli->is_json || json_array_size(rows) == 0 ? NULL : stdout);
}

/* Returns the number of rows that change something. */
static size_t print_plan(struct cli *cli, const struct undo *undo) {
    size_t counts[ARRAY_LEN(outcomes)] = {0}, n_changes = 0, i;
    const char *separator = "";
    const json_t *row;

    backup_past_print(cli, undo->past);
    print_rows(cli, "changes", undo->rows);
    json_array_foreach(undo->rows, i, row) {
        counts[outcome_of(row)]++;
    }
    for (i = 0; i < ARRAY_LEN(outcomes); i++) {
        n_changes += i < CHANGING_OUTCOMES ? counts[i] : 0;
        if (counts[i] > 0 && !cli->is_json) {
            print(stdout, "%s%zu %s", separator, counts[i], outcomes[i].planned);
            separator = "; ";
        }
    }
    if (!cli->is_json) {
        print(stdout, separator[0] != '\0' ? "\n" : "Nothing has changed since then.\n");
    }
    cli->status = counts[REFUSED] > 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    return n_changes;
}

/* A mistyped exception would restore the very thing that it was meant to spare. */
static enum errc check_found(const struct undo_choice *choice, struct err *err) {
    for (size_t i = 0; i < choice->n_words + choice->n_exceptions; i++) {
        const bool is_word = i < choice->n_words;
        const char *word = is_word ? choice->words[i] : choice->exceptions[i - choice->n_words];

        if (!(is_word ? choice->found[i] : choice->found_exceptions[i - choice->n_words]) &&
            strchr(word, '/') != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%.200s matches nothing in the selection, neither at that time nor now. "
                           "Nothing was changed",
                           word);
        }
    }
    return OK;
}

static enum errc get_consent(const struct cli *cli, struct err *err) {
    if (arg_on(cli, "yes")) {
        return OK;
    }
    if (isatty(STDIN_FILENO) != 1) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "nothing was changed. Read the plan, because it can give rights back, and "
                       "then add --yes");
    }
    return typed_yes("Everything in this plan will work again. Continue?")
               ? OK
               : err_set(err, ERR_INVALID_REQUEST, "nothing was changed");
}

static void print_words(const char *before, char *const *words, size_t n) {
    for (size_t i = 0; i < n; i++) {
        print(stdout, " %s%s", before, SHELL(words[i]));
    }
}

/* This is printed after a failure too, because some changes may have been made. */
static void print_way_back(struct cli *cli, const struct undo *undo) {
    const struct undo_choice *choice = undo->choice;
    char time[ISO_TIME];

    out_member(cli, "began_ms", json_integer(undo->began_ms));
    if (cli->is_json) {
        return;
    }
    iso_time_ms(undo->began_ms, time);
    print(stdout, "To take this undo back: redoubt backup undo");
    print_words("", choice->words, choice->n_words);
    print_words("--except ", choice->exceptions, choice->n_exceptions);
    print(stdout, "%s%s --at %s --remove restored%s\n",
          choice->account != NULL ? " --account " : "",
          choice->account != NULL ? SHELL(choice->account) : "", SHELL(time),
          undo->past->restores_settings ? " --replace" : "");
}

static enum errc apply(struct cli *cli, struct undo *undo, size_t n_changes, struct err *err) {
    const enum errc code = undo_apply(undo, err);
    const size_t n_failed = json_array_size(undo->failures);

    print_rows(cli, "failed", undo->failures);
    out_member(cli, "done", json_boolean(code == OK && n_failed == 0));
    if (code == OK && !cli->is_json) {
        print(stdout, "Made %zu of %zu changes.\n", n_changes - n_failed, n_changes);
    }
    if (undo->began_ms != 0) {
        print_way_back(cli, undo);
    }
    cli->status = n_failed > 0 ? EXIT_FAILURE : cli->status;
    return code;
}

static enum errc plan_and_apply(struct cli *cli, struct undo *undo, struct err *err) {
    enum errc code = backup_past_open(undo->past, err);

    code = code == OK ? undo_survey(undo, err) : code;
    code = code == OK ? check_found(undo->choice, err) : code;
    if (code != OK) {
        return code;
    }
    const size_t n_changes = print_plan(cli, undo);

    if (n_changes == 0 || arg_on(cli, "dry-run")) {
        out_member(cli, "done", json_boolean(n_changes == 0 && cli->status == EXIT_SUCCESS));
        cli->status = n_changes > 0 ? EXIT_FINDINGS : cli->status;
        return OK;
    }
    code = get_consent(cli, err);
    return code == OK ? apply(cli, undo, n_changes, err) : code;
}

static struct undo_choice choice_of(const struct cli *cli) {
    struct undo_choice choice = {.account = arg_text(cli, "account"),
                                 .takes_namesakes = arg_on(cli, "into-namesakes")};

    choice.words = arg_words(cli, "what", &choice.n_words);
    choice.exceptions = arg_words(cli, "except", &choice.n_exceptions);
    choice.removal = !arg_given(cli, "remove")        ? REMOVE_NOTHING
                     : arg_number(cli, "remove") == 0 ? REMOVE_RESTORED
                                                      : REMOVE_ALL;
    return choice;
}

static enum errc run_undo(struct cli *cli, struct err *err) {
    struct backup_past past = BACKUP_PAST_OF(cli);
    struct undo_choice choice = choice_of(cli);
    struct undo undo = {.server = &cli->server, .past = &past, .choice = &choice};

    choice.found = must_calloc(choice.n_words + choice.n_exceptions + 1, sizeof(bool));
    choice.found_exceptions = choice.found + choice.n_words;
    const enum errc code = plan_and_apply(cli, &undo, err);

    undo_fini(&undo);
    free(choice.found);
    return backup_past_close(&past, code, err);
}

static enum errc check_undo(struct cli *cli, struct err *err) {
    const struct undo_choice choice = choice_of(cli);
    struct err why;

    if (choice.n_words == 0 && !arg_on(cli, "dry-run")) {
        return cli_usage(cli, err,
                         "say what to restore, such as identities or everything. To see what has "
                         "changed, add --dry-run");
    }
    return undo_choice_check(&choice, &why) == OK ? backup_check_time(cli, err)
                                                  : cli_usage(cli, err, "%s", why.message);
}

const struct command backup_undo_commands[] = {
    {.words = "backup undo",
     .summary = "Take identities, keys, settings or secrets back to an earlier time",
     .description =
         "The account keeps running, and the backups of any of its regions serve. The command "
         "lists every right that would return, and asks first. A deactivated access key, a "
         "disabled KMS key and a signed-out user stay as they are, unless you name them. A secret "
         "keeps its KMS key.\n"
         "WHAT is everything, identities, a kind, or KIND/NAME with an optional '*'. The kinds are "
         "user, access-key, group, role, policy, instance-profile, oidc-provider, trust-anchor, "
         "anywhere-profile, crl, account, machine, settings, key, alias, grant and secret.",
     .args = ARGS(
         OPERAND(ARG_TEXT, "what", "WHAT", "What to restore", IS_OPTIONAL, IS_REPEATED),
         OPT(ARG_TIME, "at", "TIME", "A time before the mistake", IS_REQUIRED), BACKUP_PAST_OPTIONS,
         OPT(ARG_TEXT, "except", "WHAT", "Leave this as it is", IS_REPEATED),
         OPT(ARG_ACCOUNT, "account", "ACCOUNT", "Restore only what belongs to this account"),
         OPT(ARG_CHOICE, "remove", "restored|all",
             "Remove what did not exist then: what a restore has revived, or all of it"),
         OPT_SWITCH("into-namesakes",
                    "If a user, role, group or secret was created anew, restore into that one"),
         BACKUP_PAST_REPLACE, SECRETS_DRY_RUN, OPT_SWITCH("yes", "Do not ask"), OPT_JSON),
     .example = "--at '2026-12-23 14:02' --dry-run\n"
                "identities machines --at '10 minutes ago'\n"
                "user/alice key/alias/payments 'secret/app/*' --at '2 hours ago'",
     .check = check_undo,
     .run = run_undo},
    {0},
};
