#include "server/cli/rotation_cli.h"

#include "api/admin/rotation_endpoint.h"
#include "api/status/rotation_report.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"
#include "server/cli/server_place.h"
#include "server/cli/text_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { STATE = LIMIT_ROTATION_REASON + 128, LOOK_MS = 300 };

struct rotation_cli {
    const char *config_path, *json, *account, *secret, *failing, *all, *wait; /* NULL: not given */
    struct config *config;                                                    /* owned */
    struct rotation_page *page; /* owned: what was answered last */
};

/* --- asking --- */

static void begin_question(const struct rotation_cli *cli, struct admin_ask *question) {
    *question = (struct admin_ask){.id = 0};
    (void)snprintf(question->secret, sizeof(question->secret), "%s",
                   cli->secret != NULL ? cli->secret : "");
    (void)snprintf(question->account, sizeof(question->account), "%s",
                   cli->account != NULL ? cli->account : "");
    (void)snprintf(question->how, sizeof(question->how), "%s",
                   cli->failing != NULL ? ROTATION_HOW_FAILING : "");
}

/* The answer is in cli->page. */
static enum errc ask_status(struct rotation_cli *cli, const struct admin_ask *question,
                            struct err *err) {
    bool is_unclear = false;

    return admin_client_fetch(cli->config->data, ROTATION_STATUS_PATH, question, &is_unclear,
                              &rotation_page_json, cli->page, err);
}

/* Of the secret that was named: for `show`, or as JSON. */
static int show_secret(struct rotation_cli *cli, void (*show)(const struct rotation_page *page)) {
    struct admin_ask question;
    bool is_unclear = false;
    struct err err;
    enum errc code;

    begin_question(cli, &question);
    if (cli->json != NULL) {
        return cli_end(admin_client_print(cli->config->data, ROTATION_STATUS_PATH, &question,
                                          &is_unclear, stdout, &err),
                       &err);
    }
    code = ask_status(cli, &question, &err);
    if (code == OK) {
        show(cli->page);
    }
    return cli_end(code, &err);
}

/* --- words --- */

static const char *write_time(char out[ISO_TIME], int64_t ms) {
    if (ms > 0) {
        iso_time(ms, out);
    } else {
        (void)snprintf(out, ISO_TIME, "-");
    }
    return out;
}

/* Of a Lambda function's ARN what is its own. */
static const char *name_of(const char *function) {
    static const char before[] = ":function:";
    const char *found = strstr(function, before);

    return found != NULL ? found + strlen(before) : function[0] != '\0' ? function : "-";
}

static void write_failures(char out[STATE], const struct rotation_entry *entry) {
    (void)snprintf(out, STATE, "failed %" PRIu32 " %s: %s", entry->failures,
                   entry->failures == 1 ? "time" : "times",
                   entry->reason[0] != '\0' ? entry->reason : "it is not known why");
}

static bool is_paused(const struct rotation_row *row) {
    return row->promoted_in[0] != '\0';
}

static void write_state(char out[STATE], const struct rotation_row *row) {
    char time[ISO_TIME];

    if (is_paused(row)) {
        (void)snprintf(out, STATE, "paused: promoted in %s; decide with `redoubt region rejoin`",
                       row->promoted_in);
    } else if (row->state == ROTATION_IS_FAILING) {
        write_failures(out, &row->run);
    } else if (row->state == ROTATION_IS_RUNNING) {
        (void)snprintf(out, STATE, "running since %s", write_time(time, row->run.began_ms));
    } else if (row->state == ROTATION_IS_OVERDUE) {
        (void)snprintf(out, STATE, "overdue since %s", write_time(time, row->next_ms));
    } else if (row->state == ROTATION_IS_RESTING) {
        (void)snprintf(out, STATE, "off: the secret is scheduled for deletion");
    } else {
        (void)snprintf(out, STATE, "%s%s", rotation_state_name(row->state),
                       row->left[0] != '\0' ? ", AWSPENDING is left on a version" : "");
    }
}

/* What keeps a rotation from beginning now, and how to end that. */
static void print_left(const struct rotation_row *row, FILE *out) {
    char time[ISO_TIME];

    if (row->left[0] == '\0') {
        return;
    }
    print(out,
          "Version %s carries AWSPENDING, although no rotation is under way: an older "
          "release, a cancelled rotation or a call has left the label there. ",
          row->left);
    if (row->due_ms > 0) {
        print(out, "The schedule goes on with that version at %s. ", write_time(time, row->due_ms));
    }
    print(out,
          "Until then no other rotation can begin. To end this, take the label away:\n\n"
          "    aws secretsmanager update-secret-version-stage --secret-id %s "
          "--version-stage AWSPENDING --remove-from-version-id %s\n",
          row->name, row->left);
}

/* The function may have set the new password before the rotation was paused. */
static void print_interrupted(const struct rotation_row *row) {
    if (is_paused(row) && row->run.token[0] != '\0' && !row->run.is_test) {
        print(stdout,
              "A rotation was under way. The password of its version %s may be in use already: "
              "check that before you overwrite or delete this secret.\n",
              row->run.token);
    }
}

/* --- status --- */

#define TITLES "ACCOUNT,SECRET,FUNCTION,LAST,NEXT,STATE"

static void add_row(struct text_table *table, const struct rotation_row *row) {
    const bool has_next = row->state != ROTATION_IS_RUNNING && !is_paused(row);
    char last[ISO_TIME], next[ISO_TIME], state[STATE];

    write_state(state, row);
    TEXT_ROW(table, row->account, row->name, name_of(row->function), write_time(last, row->last_ms),
             write_time(next, has_next ? row->due_ms : 0), state);
}

/* Whoever wants all gets a table a page: there may be a million. */
static void print_page(const struct rotation_cli *cli, struct text_table *table, bool is_first) {
    for (size_t i = 0; i < cli->page->n; i++) {
        if (cli->json != NULL) {
            print_json_row(is_first && i == 0 ? "" : ",", &rotation_row_json, &cli->page->rows[i]);
        } else {
            add_row(table, &cli->page->rows[i]);
        }
    }
    if (cli->json == NULL && cli->all != NULL && cli->page->n > 0) {
        text_table_end(table, stdout);
        text_table_init(table, TITLES);
    }
}

static void print_end(const struct rotation_cli *cli, struct text_table *table, size_t shown,
                      bool has_more) {
    if (cli->json != NULL) {
        print(stdout, "\n],\"more\":%s}\n", has_more ? "true" : "false");
        return;
    }
    if (cli->all == NULL && shown > 0) {
        text_table_end(table, stdout);
    }
    if (has_more) {
        print(stdout, "and more, whose turn is later: --all\n");
    } else if (shown == 0) {
        print(stdout, cli->failing != NULL ? "No rotation fails or is late.\n"
                                           : "No secret's rotation is on.\n");
    }
}

/* Pages until as many rows are shown as a person looks at, or all. */
static int list(struct rotation_cli *cli) {
    struct admin_ask question;
    struct text_table table;
    size_t shown = 0;
    struct err err;
    enum errc code;

    begin_question(cli, &question);
    text_table_init(&table, TITLES);
    code = ask_status(cli, &question, &err);
    if (code == OK && cli->json != NULL) {
        print(stdout, "{\"region\":\"%s\",\"secrets\":[", cli->page->region);
    }
    while (code == OK) {
        print_page(cli, &table, shown == 0);
        shown += cli->page->n;
        if (cli->page->next[0] == '\0' || (cli->all == NULL && shown >= ROTATION_ROWS)) {
            print_end(cli, &table, shown, cli->page->next[0] != '\0');
            break;
        }
        (void)snprintf(question.after, sizeof(question.after), "%s", cli->page->next);
        code = ask_status(cli, &question, &err);
    }
    text_table_end(&table, NULL);
    return cli_end(code, &err);
}

static void print_secret(const struct rotation_page *page) {
    struct text_table table;

    text_table_init(&table, TITLES);
    add_row(&table, &page->rows[0]);
    text_table_end(&table, stdout);
    print_left(&page->rows[0], stdout);
    print_interrupted(&page->rows[0]);
}

static int show_status(struct rotation_cli *cli) {
    return cli->secret != NULL ? show_secret(cli, print_secret) : list(cli);
}

/* --- history --- */

static void add_entry(struct text_table *table, const struct rotation_entry *entry) {
    char began[ISO_TIME], age[AGE_TEXT], failures[16], outcome[32];
    bool has_ended = entry->outcome[0] != '\0';

    (void)snprintf(failures, sizeof(failures), "%" PRIu32, entry->failures);
    (void)snprintf(outcome, sizeof(outcome), "%s%s", entry->is_test ? "test " : "",
                   has_ended ? entry->outcome : "under way");
    TEXT_ROW(table, write_time(began, entry->began_ms),
             age_text(age, has_ended ? entry->ended_ms - entry->began_ms : -1), failures, outcome,
             entry->reason[0] != '\0' ? entry->reason : "-");
}

static void print_history(const struct rotation_page *page) {
    struct text_table table;
    char state[STATE];

    if (is_paused(&page->rows[0])) {
        write_state(state, &page->rows[0]);
        print(stdout, "Rotation is %s.\n", state);
    }
    if (page->n_past == 0 && page->rows[0].run.token[0] == '\0') {
        print(stdout, "It was never rotated.\n");
        return;
    }
    text_table_init(&table, "BEGAN,TOOK,FAILURES,OUTCOME,REASON");
    if (page->rows[0].run.token[0] != '\0') {
        add_entry(&table, &page->rows[0].run);
    }
    for (size_t i = 0; i < page->n_past; i++) {
        add_entry(&table, &page->past[i]);
    }
    text_table_end(&table, stdout);
}

static int show_history(struct rotation_cli *cli) {
    return show_secret(cli, print_history);
}

/* --- run --- */

/* Says how it ended, if it has; its place among the last ones may be another's by now. */
static bool has_ended(const struct rotation_cli *cli, const char *token, int *ret_status) {
    const struct rotation_page *page = cli->page;
    char age[AGE_TEXT];

    if (strcmp(page->rows[0].run.token, token) == 0) {
        return false;
    }
    *ret_status = EXIT_FAILURE;
    for (size_t i = 0; i < page->n_past; i++) {
        const struct rotation_entry *entry = &page->past[i];
        if (strcmp(entry->token, token) == 0) {
            print(stdout, "%s after %s%s%s\n", entry->outcome,
                  age_text(age, entry->ended_ms - entry->began_ms),
                  entry->reason[0] != '\0' ? ": " : "", entry->reason);
            *ret_status = strcmp(entry->outcome, "succeeded") == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
            return true;
        }
    }
    print(stdout, "ended, and nothing is known of it any more\n");
    return true;
}

/* To its end, which may be days away when its function fails: each failure is told. */
static int follow(struct rotation_cli *cli, const char *token) {
    const struct timespec nap = {.tv_nsec = LOOK_MS * 1000L * 1000L};
    int status = EXIT_FAILURE;
    struct admin_ask question;
    uint32_t failures = 0;
    struct err err;

    begin_question(cli, &question);
    for (;;) {
        const struct rotation_row *row = &cli->page->rows[0];
        char text[STATE], time[ISO_TIME];
        if (ask_status(cli, &question, &err) != OK) {
            return cli_fail(&err);
        }
        if (has_ended(cli, token, &status)) {
            return status;
        }
        if (is_paused(row)) {
            write_state(text, row);
            print(stdout, "%s\n", text);
            print_interrupted(row);
            return EXIT_FAILURE;
        }
        if (row->run.failures > failures) {
            failures = row->run.failures;
            write_failures(text, &row->run);
            print(stdout, "%s; the next attempt is at %s\n", text, write_time(time, row->due_ms));
        }
        (void)nanosleep(&nap, NULL);
    }
}

static int run_now(struct rotation_cli *cli) {
    struct admin_ask question;
    char token[LIMIT_TOKEN + 1];
    int status = EXIT_SUCCESS;
    struct buf answer;
    struct err err;
    enum errc code;

    begin_question(cli, &question);
    code = admin_client_ask(cli->config->data, ROTATION_RUN_PATH, &question, NULL, &answer, &err);
    if (code == OK && !admin_text_read(&answer, "token", token, sizeof(token))) {
        code = err_set(&err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    buf_fini(&answer);
    if (code != OK) {
        status = cli_fail(&err);
        if (ask_status(cli, &question, &err) == OK) {
            print_left(&cli->page->rows[0], stderr);
        }
    } else {
        print(stdout, "It has begun; its version is %s.\n", token);
        if (cli->wait != NULL) {
            status = follow(cli, token);
        } else {
            print(stdout, "How it goes: redoubt rotation history %s --config %s\n", cli->secret,
                  cli->config_path);
        }
    }
    return status;
}

/* --- the verbs --- */

static int run(struct rotation_cli *cli, int (*verb)(struct rotation_cli *cli)) {
    struct err err;
    int status;

    cli->page = calloc(1, sizeof(*cli->page));
    if (cli->page == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        return cli_fail(&err);
    }
    status =
        server_place_open(cli->config_path, &cli->config, &err) == OK ? verb(cli) : cli_fail(&err);
    config_free(cli->config);
    free(cli->page);
    return status;
}

int rotation_cli_status(const char *name, int argc, char **argv) {
    struct rotation_cli cli = {.secret = take_word(&argc, &argv)};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, OPTION_SERVER},
        {"account", &cli.account, OPTION_FREE},
        {"failing", &cli.failing, OPTION_FLAG},
        {"all", &cli.all, OPTION_FLAG},
        {"json", &cli.json, OPTION_FLAG},
    };

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) ||
        (cli.secret != NULL && (cli.failing != NULL || cli.all != NULL))) {
        return CLI_USAGE;
    }
    return run(&cli, show_status);
}

int rotation_cli_run(const char *name, int argc, char **argv) {
    struct rotation_cli cli = {.secret = take_word(&argc, &argv)};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, OPTION_SERVER},
        {"account", &cli.account, OPTION_FREE},
        {"wait", &cli.wait, OPTION_FLAG},
    };

    if (cli.secret == NULL || !read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    return run(&cli, run_now);
}

int rotation_cli_history(const char *name, int argc, char **argv) {
    struct rotation_cli cli = {.secret = take_word(&argc, &argv)};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, OPTION_SERVER},
        {"account", &cli.account, OPTION_FREE},
        {"json", &cli.json, OPTION_FLAG},
    };

    if (cli.secret == NULL || !read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    return run(&cli, show_history);
}
