#include "server/command/command.h"

#include "api/protocol/cure.h"
#include "base/folder.h"
#include "base/print.h"
#include "server/command/help.h"
#include "server/command/progress.h"
#include "server/command/watch.h"

#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum errc cli_usage(struct cli *cli, struct err *err, const char *fmt, ...) {
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(err->message, sizeof(err->message), fmt, args);
    va_end(args);
    err->advice.kind = ADVICE_NONE;
    cli->status = EXIT_WRONG_USAGE;
    cli->shows_usage = true;
    return err->code = ERR_INVALID_PARAMETER;
}

static bool wants_json_errors(void) {
    const char *format = getenv("REDOUBT_ERROR_FORMAT");

    return format != NULL && strcmp(format, "json") == 0;
}

void cli_print_error(const struct err *err) {
    AUTO(buf_fini) struct buf line;

    buf_init(&line, LIMIT_HTTP_BODY);
    buf_append_str(&line, "{\"reason\":");
    json_text_string(&line, err->message, strlen(err->message));
    cure_write_advice(&line, &err->advice);
    (void)fflush(stdout);
    if (wants_json_errors() && !line.failed) {
        print(stderr, "%.*s}\n", (int)line.len, (const char *)line.data);
    } else {
        print(stderr, "redoubt: %s\n", err->message);
    }
}

void data_hand_over(const char *data) {
    struct err err;

    if (data != NULL && folder_hand_over(data, &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
    }
}

void block_stop_signals(void) {
    sigset_t signals;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0 && sigaddset(&signals, SIGHUP) == 0 &&
          sigaddset(&signals, SIGUSR2) == 0);
    CHECK(sigprocmask(SIG_BLOCK, &signals, NULL) == 0);
}

enum errc cli_plain(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const struct command *command = cli->command;
    const enum errc code =
        server_call(&cli->server, command->operation, cli->request, &response, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, response);
    } else if (command->columns != NULL) {
        out_table(cli, command->columns, member_get(response, command->list));
    } else if (command->success != NULL) {
        cli_sentence(cli, command->success, response);
    }
    return OK;
}

static enum errc open_server(struct cli *cli, struct err *err) {
    const char *endpoint = arg_text(cli, "endpoint"), *path = arg_text(cli, "config");

    for (const struct arg *arg = args_of(cli->command); arg->name != NULL; arg++) {
        if (arg->kind == ARG_SERVER) {
            return server_open(&cli->server, endpoint != NULL ? endpoint : path,
                               cli->command->works_anywhere, err);
        }
        if (arg->kind == ARG_NODE) {
            return server_open_local(&cli->server, path, err);
        }
    }
    return OK;
}

static enum errc run_once(void *arg, FILE *out, struct err *err) {
    struct cli *cli = arg;
    enum errc code;

    cli->out = out;
    code = cli->command->run != NULL ? cli->command->run(cli, err) : cli_plain(cli, err);
    progress_clear();
    out_end(cli);
    return code;
}

int command_execute(const struct command *command, int argc, char **argv) {
    struct cli cli = {.command = command, .out = stdout};
    struct err err = {.code = OK};
    enum errc code = args_parse(&cli, argc, argv, &err);

    cli.is_json = arg_on(&cli, "json");
    if (code == OK && command->check != NULL) {
        code = command->check(&cli, &err);
    }
    if (code == OK) {
        code = open_server(&cli, &err);
    }
    if (code == OK && arg_on(&cli, "watch") && !command->has_own_watch) {
        cli.status = watch_page(run_once, &cli);
    } else if (code == OK) {
        code = run_once(&cli, stdout, &err);
    }
    if (code != OK) {
        cli_print_error(&err);
    }
    if (code != OK && cli.shows_usage && !wants_json_errors()) {
        help_print_usage(stderr, command);
    }
    server_close(&cli.server);
    args_fini(&cli);
    if (code == OK || cli.status == EXIT_WRONG_USAGE) {
        return cli.status;
    }
    return command->failure_status != 0 ? command->failure_status : EXIT_FAILURE;
}
