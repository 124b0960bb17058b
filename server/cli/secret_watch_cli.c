/* `redoubt secret watch` prints the events of the change feed. */
#include "base/print.h"
#include "model/secret_id.h"
#include "server/app/app_args.h"
#include "server/app/secret_watch.h"
#include "server/cli/cancelling.h"

#include <string.h>

static enum errc check_watch(struct cli *cli, struct err *err) {
    size_t n = 0;
    char *const *ids = arg_words(cli, "secret", &n);

    if (n > 0 && arg_given(cli, "prefix")) {
        return cli_usage(cli, err, "give either secrets or --prefix, but not both");
    }
    for (size_t i = 0; i < n; i++) {
        struct secret_id id;

        if (ids[i][0] == '\0' || secret_id_parse(ids[i], &id, NULL) != OK) {
            return cli_usage(cli, err, "'%s' is neither the name nor the ARN of a secret", ids[i]);
        }
    }
    return OK;
}

/* Only the last line of an event has the cursor, so a reader that resumes skips no line. */
static void print_line(struct cli *cli, const char *type, const char *id, const char *cursor) {
    AUTO(json_text_release)
    json_t *line = json_pack("{ssss*ss*}", "type", type, "secret", id, "cursor", cursor);

    if (cli->is_json) {
        out_json(cli, line);
    } else {
        cli_sentence(cli, id != NULL ? "{type} {secret}" : "{type}", line);
    }
}

static void print_event(struct cli *cli, const struct secret_watch_event *event,
                        const char *cursor) {
    if (event->is_reset) {
        print_line(cli, "Reset", NULL, cursor);
        return;
    }
    for (size_t i = 0; i < event->n_changes; i++) {
        print_line(cli, event->changes[i].type, event->changes[i].id,
                   i + 1 == event->n_changes ? cursor : NULL);
    }
}

/* Another region's changes may concern unrelated secrets that have the same names. A read from that
 * region succeeds only for a secret that the client's region shares. */
static bool may_be_of_namesakes(struct app_client *client, const struct secret_watch_event *event) {
    const struct app_origin origin = app_client_origin(client);
    struct err ignored;

    for (size_t i = 0; (origin.is_fallback || origin.is_region_guessed) && i < event->n_changes;
         i++) {
        AUTO(json_text_release) json_t *body = MEMBERS("SecretId", event->changes[i].id);
        AUTO(json_text_release) json_t *reply = NULL;
        const struct app_request request = {.target = "secretsmanager.DescribeSecret",
                                            .body = body};

        if (app_call(client, &request, &reply, &ignored) != OK) {
            return true;
        }
    }
    return false;
}

/* After its first event the command outlasts outages, but a refusal always ends it. */
static enum errc follow(struct cli *cli, struct app_client *client, struct secret_watch *watch,
                        const atomic_bool *is_stopped, struct err *err) {
    bool has_begun = false, was_polling = false, was_down = false;

    for (;;) {
        struct secret_watch_event event;
        const enum errc code = secret_watch_next(watch, &event, err);

        if (atomic_load(is_stopped)) {
            return OK;
        }
        if (code != OK && (code != ERR_UNAVAILABLE || !has_begun)) {
            return code;
        }
        if (code != OK && !was_down) {
            print(stderr, "redoubt: still trying: %s\n", err->message);
        }
        was_down = code != OK;
        if (code != OK) {
            continue;
        }
        if (secret_watch_is_polling(watch) && !was_polling) {
            print(stderr, "redoubt: the server offers no change feed, so this command polls\n");
        }
        was_polling = secret_watch_is_polling(watch);
        event.is_reset = event.is_reset || may_be_of_namesakes(client, &event);
        print_event(cli, &event, secret_watch_cursor(watch));
        if (fflush(cli->out) != 0) {
            return err_set(err, ERR_IO, "cannot write to standard output");
        }
        if (arg_on(cli, "once") && (has_begun || arg_given(cli, "cursor"))) {
            return OK;
        }
        has_begun = true;
    }
}

static enum errc run_watch(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(secret_watch_release) struct secret_watch *watch = NULL;
    struct secret_watch_options options = {.prefix = arg_text(cli, "prefix"),
                                           .cursor = arg_text(cli, "cursor"),
                                           .has_metadata = true,
                                           .poll_ms = (unsigned)arg_number(cli, "poll") * 1000,
                                           .is_cancelled = cancel_on_signals()};

    options.ids = (const char *const *)arg_words(cli, "secret", &options.n_ids);
    enum errc code = app_client_open(cli, options.is_cancelled, &client, err);
    code = code == OK ? secret_watch_new(client, &options, &watch, err) : code;
    return code == OK ? follow(cli, client, watch, options.is_cancelled, err) : code;
}

const struct command secret_watch_commands[] = {
    {.words = "secret watch",
     .summary = "Print a line whenever a secret changes",
     .description = "Each line has the type of the change and the secret. The types are Value, "
                    "Deleted and Metadata. The line Reset means that any secret may have changed. "
                    "It is also the first line, unless you give --cursor. Without SECRET and "
                    "--prefix, the command watches all secrets.",
     .args = ARGS(
         OPERAND(ARG_TEXT, "secret", "SECRET", "A secret's name or ARN", IS_REPEATED, IS_OPTIONAL),
         OPT(ARG_TEXT, "prefix", "PREFIX", "Watch all secrets whose names begin with this text"),
         OPT(ARG_TEXT, "cursor", "CURSOR", "Resume after a line that --json has printed"),
         OPT_SWITCH("once", "Exit after the first change"),
         OPT(ARG_DURATION, "poll", "DURATION",
             "The time between polls of a server without a change feed, instead of 10s", .min = 1,
             .max = 86400),
         OPT_APP, OPT_JSON),
     .example = "app/db app/tls\n--prefix app/ --json",
     .check = check_watch,
     .run = run_watch},
    {0}};
