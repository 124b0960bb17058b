/* `redoubt rotation`: the commands that show and start rotations. */
#include "api/status/rotation_report.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "base/shell.h"
#include "server/command/age_text.h"
#include "server/command/command.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum { STATE_TEXT = LIMIT_ROTATION_REASON + 128, POLL_MS = 300 };

/* Calls ListRotations for the SECRET operand. *ret_row is that secret's row, borrowed from
 * *page. */
static enum errc fetch_secret(struct cli *cli, json_t **page, json_t **ret_row, struct err *err) {
    const enum errc code = server_retry(&cli->server, "ListRotations", cli->request, page, err);

    *ret_row = code == OK ? json_array_get(member_get(*page, "secrets"), 0) : NULL;
    return code;
}

static const char *time_text(char out[ISO_TIME], const json_t *object, const char *member) {
    iso_time(member_int(object, member), out);
    return member_int(object, member) > 0 ? out : "-";
}

static bool is_paused(const json_t *row) {
    return member_get(row, "promoted_in") != NULL;
}

static const char *failures_text(char out[STATE_TEXT], const json_t *run) {
    char times[COUNT_TEXT];

    (void)snprintf(out, STATE_TEXT, "failed %s: %s",
                   count_text(times, (uint64_t)member_int(run, "failures"), "time", "times"),
                   member_get(run, "reason") != NULL ? member_text(run, "reason")
                                                     : "the reason is unknown");
    return out;
}

static const char *state_text(char out[STATE_TEXT], const json_t *row) {
    char time[ISO_TIME];

    if (is_paused(row)) {
        (void)snprintf(out, STATE_TEXT,
                       "paused: promoted in %s; decide with `redoubt region rejoin`",
                       member_text(row, "promoted_in"));
    } else if (member_is(row, "state", "failing")) {
        (void)failures_text(out, member_get(row, "run"));
    } else if (member_is(row, "state", "running")) {
        (void)snprintf(out, STATE_TEXT, "running since %s", time_text(time, row, "run.began_ms"));
    } else if (member_is(row, "state", "overdue")) {
        (void)snprintf(out, STATE_TEXT, "overdue since %s", time_text(time, row, "next_ms"));
    } else if (member_is(row, "state", "resting")) {
        return "off: the secret is scheduled for deletion";
    } else {
        (void)snprintf(out, STATE_TEXT, "%s%s", member_text(row, "state"),
                       member_get(row, "left_pending") != NULL ? ", AWSPENDING is left on a version"
                                                               : "");
    }
    return out;
}

/* The AWS CLI takes a value that begins with "-" for an option, and replaces one such as
 * "file://PATH" with the contents of that file. It takes the members of a JSON request literally.
 */
static void print_removal(const char *name, const char *version, FILE *out) {
    if (name[0] != '-' && version[0] != '-' && strstr(version, "://") == NULL) {
        print(out,
              "    aws secretsmanager update-secret-version-stage --secret-id %s "
              "--version-stage AWSPENDING --remove-from-version-id %s\n",
              SHELL(name), SHELL(version));
        return;
    }
    AUTO(json_text_release)
    json_t *request =
        MEMBERS("SecretId", name, "VersionStage", "AWSPENDING", "RemoveFromVersionId", version);
    char text[SHELL_WORD_MAX] = "";

    (void)json_dumpb(request, text, sizeof(text) - 1, JSON_COMPACT);
    print(out, "    aws secretsmanager update-secret-version-stage --cli-input-json %s\n",
          SHELL(text));
}

static void print_left(const json_t *row, FILE *out) {
    const char *version = member_text(row, "left_pending");
    char time[ISO_TIME];

    if (version[0] == '\0') {
        return;
    }
    print(out,
          "Version %s has the label AWSPENDING, although no rotation is running. An older release, "
          "a cancelled rotation or an API call has left the label behind. ",
          SHELL(version));
    if (member_int(row, "due_ms") > 0) {
        print(out, "The next scheduled rotation continues with that version at %s. ",
              time_text(time, row, "due_ms"));
    }
    print(out, "No other rotation can start while the label is there. To remove it:\n\n");
    print_removal(member_text(row, "name"), version, out);
}

/* Warns about a rotation that was paused midway: it may already have set the new password. */
static void print_interrupted(const json_t *row, FILE *out) {
    if (is_paused(row) && member_get(row, "run") != NULL && !member_bool(row, "run.test")) {
        print(out,
              "A rotation was under way. The password of its version %s may be in use already: "
              "check that before you overwrite or delete this secret.\n",
              member_text(row, "run.token"));
    }
}

/* --- status --- */

static void function_cell(struct text_table *table, const json_t *row) {
    static const char prefix[] = ":function:";
    const char *function = member_text(row, "function"), *found = strstr(function, prefix);

    text_table_add(table, "%s",
                   found != NULL         ? found + strlen(prefix)
                   : function[0] != '\0' ? function
                                         : "-");
}

static void next_cell(struct text_table *table, const json_t *row) {
    const bool has_next = !member_is(row, "state", "running") && !is_paused(row);
    char time[ISO_TIME];

    text_table_add(table, "%s", has_next ? time_text(time, row, "due_ms") : "-");
}

static void state_cell(struct text_table *table, const json_t *row) {
    char state[STATE_TEXT];
    const char *region = member_text(row, "runs_in");

    text_table_add(table, "%s%s%s%s", region[0] != '\0' ? "runs in " : "", region,
                   region[0] != '\0' ? ": " : "", state_text(state, row));
}

static const struct column *const status_columns = COLUMNS(
    COL("ACCOUNT", "account"), COL("SECRET", "name"), COL_BY("FUNCTION", function_cell),
    COL_AS("LAST", "last_ms", COLUMN_TIME), COL_BY("NEXT", next_cell), COL_BY("STATE", state_cell));

/* Without --all, the list ends after about ROTATION_ROWS rows. */
static enum errc limit_rows(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    if (pager->n_pages == 0) {
        OUT_COPY(cli, page, "region");
    }
    pager->is_stopped =
        !arg_on(cli, "all") && member_text(page, "next")[0] != '\0' &&
        pager->n_rows + json_array_size(member_get(page, "secrets")) >= ROTATION_ROWS;
    return OK;
}

static enum errc list_rotations(struct cli *cli, struct err *err) {
    struct pager pager = {.operation = "ListRotations",
                          .list = "secrets",
                          .columns = status_columns,
                          .on_page = limit_rows};
    const enum errc code = pager_run(cli, &pager, err);

    if (cli->is_json && pager.n_pages > 0) {
        out_member(cli, "more", json_boolean(pager.is_stopped || code != OK));
    } else if (code == OK && pager.is_stopped) {
        print(stdout, "Later rotations are not shown. To list them, add --all.\n");
    } else if (code == OK && pager.n_rows == 0) {
        print(stdout, arg_on(cli, "failing") ? "No rotation is failing or overdue.\n"
                                             : "No secret has rotation turned on.\n");
    }
    return code;
}

static enum errc check_status(struct cli *cli, struct err *err) {
    return arg_given(cli, "secret") && (arg_on(cli, "failing") || arg_on(cli, "all"))
               ? cli_usage(cli, err, "--failing and --all cannot be used with SECRET")
               : OK;
}

static enum errc run_status(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *page = NULL;
    json_t *row;

    if (!arg_given(cli, "secret")) {
        return list_rotations(cli, err);
    }
    const enum errc code = fetch_secret(cli, &page, &row, err);
    if (code == OK && cli->is_json) {
        out_json(cli, page);
    } else if (code == OK) {
        out_table(cli, status_columns, member_get(page, "secrets"));
        print_left(row, stdout);
        print_interrupted(row, stdout);
    }
    return code;
}

/* --- history --- */

static const char *took_text(char out[AGE_TEXT], const json_t *run) {
    const bool has_ended = member_get(run, "outcome") != NULL;

    return age_text(out,
                    has_ended ? member_int(run, "ended_ms") - member_int(run, "began_ms") : -1);
}

static void took_cell(struct text_table *table, const json_t *run) {
    char age[AGE_TEXT];

    text_table_add(table, "%s", took_text(age, run));
}

static void outcome_cell(struct text_table *table, const json_t *run) {
    text_table_add(table, "%s%s", member_bool(run, "test") ? "test " : "",
                   member_get(run, "outcome") != NULL ? member_text(run, "outcome") : "under way");
}

static enum errc run_history(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *page = NULL;
    struct pager pager = {
        .columns = COLUMNS(COL_AS("BEGAN", "began_ms", COLUMN_TIME), COL_BY("TOOK", took_cell),
                           COL_AS("FAILURES", "failures", COLUMN_COUNT),
                           COL_BY("OUTCOME", outcome_cell), COL("REASON", "reason"))};
    char state[STATE_TEXT];
    json_t *row, *run;
    size_t i;
    const enum errc code = fetch_secret(cli, &page, &row, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, page);
        return OK;
    }
    if (is_paused(row)) {
        print(stdout, "Rotation is %s.\n", state_text(state, row));
    }
    if (member_get(row, "run") != NULL) {
        pager_add(cli, &pager, member_get(row, "run"));
    }
    json_array_foreach(member_get(page, "past"), i, run) {
        pager_add(cli, &pager, run);
    }
    pager_end(cli, &pager);
    if (pager.n_rows == 0) {
        cli_sentence(cli, "{name} has never been rotated.", row);
    }
    return OK;
}

/* --- run --- */

/* Prints the outcome of rotation `token`, unless it has already dropped out of the history. */
static void report_end(struct cli *cli, const json_t *page, const char *token) {
    const json_t *ended = NULL, *run;
    char age[AGE_TEXT];
    size_t i;

    json_array_foreach(member_get(page, "past"), i, run) {
        ended = ended == NULL && member_is(run, "token", token) ? run : ended;
    }
    cli->status = member_is(ended, "outcome", "succeeded") ? EXIT_SUCCESS : EXIT_FAILURE;
    if (cli->is_json) {
        OUT_COPY(cli, ended, "began_ms", "ended_ms", "failures", "outcome", "reason");
    } else if (ended == NULL) {
        print(stdout, "The rotation has ended, but its outcome is no longer in the history.\n");
    } else {
        print(stdout, "%s after %s%s%s\n", member_text(ended, "outcome"), took_text(age, ended),
              member_get(ended, "reason") != NULL ? ": " : "", member_text(ended, "reason"));
    }
}

/* Waits for the rotation to end. Prints each failure at once, because retries can take days. */
static enum errc follow(struct cli *cli, const char *token, struct err *err) {
    AUTO(json_text_release) json_t *page = NULL;
    FILE *out = cli->is_json ? stderr : stdout;
    char text[STATE_TEXT], time[ISO_TIME];
    int64_t failures = 0;
    enum errc code;
    json_t *row;

    while ((code = fetch_secret(cli, &page, &row, err)) == OK) {
        if (!member_is(row, "run.token", token)) {
            report_end(cli, page, token);
            break;
        }
        if (is_paused(row)) {
            print(out, "%s\n", state_text(text, row));
            print_interrupted(row, out);
            cli->status = EXIT_FAILURE;
            break;
        }
        if (member_int(row, "run.failures") > failures) {
            failures = member_int(row, "run.failures");
            print(out, "%s; the next attempt is at %s\n",
                  failures_text(text, member_get(row, "run")), time_text(time, row, "due_ms"));
        }
        (void)fflush(out);
        (void)poll(NULL, 0, POLL_MS);
    }
    return code;
}

static enum errc run_now(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_call(&cli->server, "RunRotation", cli->request, &response, err);
    json_t *row;

    member_set_text(cli->request, "how", NULL); /* ListRotations gets the same request */
    if (code != OK) {
        print(stderr, "redoubt: %s\n", err->message);
        cli->status = EXIT_FAILURE;
        if (fetch_secret(cli, &response, &row, err) == OK) {
            print_left(row, stderr);
        }
        return OK;
    }
    OUT_COPY(cli, response, "token");
    if (!cli->is_json) {
        cli_sentence(cli,
                     arg_on(cli, "retry")
                         ? "Started another attempt for {secret}. Its version is {token}."
                         : "Started the rotation of {secret}. Its version is {token}.",
                     response);
    }
    if (!cli->is_json && !arg_on(cli, "wait")) {
        cli_sentence(cli, "To follow progress: redoubt rotation history {$secret}", NULL);
    }
    return arg_on(cli, "wait") ? follow(cli, member_text(response, "token"), err) : OK;
}

#define OPT_OWNER                                                                                  \
    OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The account, as twelve digits", .member = "account",   \
        .exits_1 = true)
#define OPERAND_SECRET(...) OPERAND(ARG_SECRET, "secret", "SECRET", __VA_ARGS__, .member = "secret")

const struct command rotation_commands[] = {
    {.words = "rotation status",
     .works_anywhere = true,
     .summary = "List the next rotations and their state",
     .args = ARGS(OPERAND_SECRET("Show only this secret, even if its rotation is off", IS_OPTIONAL),
                  OPT_SERVER, OPT_OWNER,
                  OPT_SWITCH("failing", "List only failing, overdue and paused rotations",
                             .member = "how", .word = "failing"),
                  OPT_SWITCH("all", "List all rotations, and not only the first page"), OPT_JSON),
     .example = "--failing",
     .check = check_status,
     .run = run_status},
    {.words = "rotation run",
     .works_anywhere = true,
     .summary = "Rotate a secret now, with its configured function",
     .args =
         ARGS(OPERAND_SECRET("The secret's name or ARN"), OPT_SERVER, OPT_OWNER,
              OPT_SWITCH("retry", "Make the next attempt of a failing rotation now",
                         .member = "how", .word = "retry"),
              OPT_SWITCH("wait", "Wait for the end, and exit with 1 unless the rotation succeeds"),
              OPT_JSON),
     .example = "app/db --wait",
     .run = run_now},
    {.words = "rotation history",
     .works_anywhere = true,
     .summary = "Show a secret's recent rotations, the latest first",
     .args = ARGS(OPERAND_SECRET("The secret's name or ARN"), OPT_SERVER, OPT_OWNER, OPT_JSON),
     .example = "app/db",
     .run = run_history},
    {0}};
