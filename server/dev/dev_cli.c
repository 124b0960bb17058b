#include "base/text_file.h"
#include "net/http_call.h"
#include "server/command/command.h"
#include "server/dev/dev.h"
#include "transfer/files/secret_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool binds_by_environment(const struct cli *cli) {
    const char *bind = getenv(DEV_BIND_VARIABLE);

    return arg_on(cli, "test") && !arg_given(cli, "bind") && bind != NULL && bind[0] != '\0';
}

static const char *bind_of(const struct cli *cli) {
    return binds_by_environment(cli) ? getenv(DEV_BIND_VARIABLE) : arg_text(cli, "bind");
}

static enum errc check_seed(struct cli *cli, struct err *err) {
    const char *seed = arg_text(cli, "seed");

    if (seed != NULL && !arg_on(cli, "test")) {
        return cli_usage(cli, err,
                         "--seed needs --test. To fill other regions, use redoubt import and "
                         "redoubt apply");
    }
    if (seed != NULL && arg_on(cli, "stop-on-eof") &&
        (strcmp(seed, "-") == 0 || strcmp(seed, "/dev/stdin") == 0)) {
        return cli_usage(cli, err,
                         "--seed and --stop-on-eof cannot both read standard input: give the seed "
                         "as a file");
    }
    return OK;
}

static enum errc check_lambda_endpoint(struct cli *cli, struct err *err) {
    const char *given = arg_text(cli, "lambda-endpoint");
    struct http_url url;
    struct err why;

    return given == NULL || given[0] == '\0' || http_url_read(given, &url, &why) == OK
               ? OK
               : cli_usage(cli, err,
                           "--lambda-endpoint must be a URL such as http://127.0.0.1:9001");
}

static enum errc check_dev(struct cli *cli, struct err *err) {
    static const char *const need_start[] = {"test", "json", "stop-on-eof"};
    const char *bind = bind_of(cli);
    const uint64_t nodes = (uint64_t)arg_number(cli, "nodes");

    if (arg_given(cli, "nodes") && (nodes % 2 == 0 || nodes > DEV_NODES_MAX)) {
        return cli_usage(cli, err, "--nodes must be 1, 3 or 5");
    }
    if (bind[0] != '[' && strchr(bind, ':') != NULL) {
        return cli_usage(cli, err, "%s: put an IPv6 address in brackets: [%s]",
                         binds_by_environment(cli) ? DEV_BIND_VARIABLE : "--bind", bind);
    }
    if (!arg_on(cli, "test") && arg_number(cli, "port") > DEV_PORT_MAX) {
        return cli_usage(cli, err,
                         "--port must be at most %d, because the nodes need higher ports too",
                         DEV_PORT_MAX);
    }
    /* main() has replaced a closed stream by a descriptor with O_PATH. */
    if (arg_on(cli, "stop-on-eof") && (fcntl(STDIN_FILENO, F_GETFL) & O_PATH) != 0) {
        return cli_usage(cli, err, "--stop-on-eof needs an open standard input, such as a pipe");
    }
    if (!arg_on(cli, "test") && (arg_on(cli, "any-key") || arg_given(cli, "other-services"))) {
        return cli_usage(cli, err, "--%s needs --test",
                         arg_on(cli, "any-key") ? "any-key" : "other-services");
    }
    if (check_seed(cli, err) != OK || check_lambda_endpoint(cli, err) != OK) {
        return err->code;
    }
    if (arg_on(cli, "start")) {
        return OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(need_start); i++) {
        if (arg_on(cli, need_start[i])) {
            return cli_usage(cli, err, "--%s needs running regions: leave out --start no",
                             need_start[i]);
        }
    }
    if (arg_given(cli, "env-file") || arg_number(cli, "port") == 0) {
        return cli_usage(cli, err, "%s needs running regions: leave out --start no",
                         arg_given(cli, "env-file") ? "--env-file" : "--port 0");
    }
    return OK;
}

static enum errc run_dev(struct cli *cli, struct err *err) {
    const bool is_temporary = arg_on(cli, "test") && !arg_given(cli, "data");
    AUTO(secret_fini) struct secret seed_bytes = {NULL, 0};
    const struct dev_options dev = {
        .regions = arg_text(cli, "regions"),
        .witness = arg_text(cli, "witness"),
        .data = is_temporary ? NULL : arg_text(cli, "data"),
        .env_file = arg_text(cli, "env-file"),
        .seed = arg_text(cli, "seed"),
        .seed_bytes = &seed_bytes,
        .account = arg_text(cli, "account"),
        .bind = bind_of(cli),
        .lambda_endpoint = arg_text(cli, "lambda-endpoint"),
        .other_services = arg_text(cli, "other-services"),
        .takes_any_key = arg_on(cli, "any-key"),
        .port = (unsigned)arg_number(cli, "port"),
        .nodes = (unsigned)arg_number(cli, "nodes"),
        .throttle_percent = (unsigned)arg_number(cli, "throttle"),
        .tls = arg_on(cli, "tls"),
        .is_test = arg_on(cli, "test"),
        .is_account_given = arg_given(cli, "account"),
        .is_json = cli->is_json,
        .stops_on_eof = arg_on(cli, "stop-on-eof"),
        .only_prepare = !arg_on(cli, "start"),
    };

    /* The seed is read before signals are blocked, because a pipe can keep us waiting. */
    if (dev.seed != NULL &&
        text_file_read_bytes(dev.seed, SECRET_FILE_MAX, &seed_bytes, err) != OK) {
        return err->code;
    }
    block_stop_signals();
    cli->status = dev_run(&dev);
    return OK;
}

const struct command dev_commands[] = {
    {.words = "dev",
     .summary = "Run several regions on this machine, for development and tests",
     .description = "Each node is a process of its own. The data is kept for the next start.\n"
                    "With --test, --port is the only port that clients need, and the data goes to "
                    "a temporary folder unless you give --data.",
     .args = ARGS(
         OPT(ARG_TEXT, "regions", "NAME,...", "The regions",
             .initial = "us-east-1,us-west-2,eu-west-1"),
         OPT(ARG_REGION, "witness", "REGION",
             "A further region that is a witness of failover groups"),
         OPT(ARG_NUMBER, "nodes", "1|3|5", "The number of nodes in each new region (default: 1)"),
         OPT(ARG_NUMBER, "port", "PORT",
             "The API port of the first region; each further region adds 10. 0 takes free ports",
             .initial = "7401", .min = 0, .max = UINT16_MAX),
         OPT(ARG_FOLDER, "data", "DIR", "The data folder", .initial = DEV_DEFAULT_DATA),
         OPT(ARG_TEXT, "account", "ACCOUNT", "The account of the access key",
             .initial = "123456789012", .keeps_abbreviations = true),
         OPT(ARG_TEXT, "bind", "ADDRESS",
             "The address to listen on. With --test, $" DEV_BIND_VARIABLE " replaces the default",
             .initial = "127.0.0.1"),
         OPT(ARG_TEXT, "lambda-endpoint", "URL", "The Lambda API that runs rotation functions"),
         OPT(ARG_NUMBER, "throttle", "PERCENT", "Limit requests to this share of AWS's rates",
             .min = 1, .max = DEV_THROTTLE_MAX),
         OPT_SWITCH("test", "Be a test double: one port, the key test/test and a control API"),
         OPT(ARG_FILE, "seed", "FILE",
             "With --test: secrets, groups and users to load at the start and after each reset"),
         OPT_SWITCH("any-key", "With --test: treat an unknown access key as the account's root"),
         OPT(ARG_TEXT, "other-services", "URL",
             "With --test: pass the services that Redoubt lacks to this emulator"),
         OPT_SWITCH("json", "Print one line of JSON when ready, and all else to standard error"),
         OPT(ARG_FILE, "env-file", "PATH", "Write the shell's exports to this file when ready"),
         OPT_SWITCH("stop-on-eof", "Stop when standard input ends"),
         OPT_SWITCH("tls", "Serve the APIs over TLS"),
         OPT_SWITCH("start", "Only write the files, and start nothing", .initial = "yes",
                    .keeps_abbreviations = true)),
     .example = "--regions us-east-1,eu-west-1 --nodes 3 --tls",
     .check = check_dev,
     .run = run_dev},
    {0},
};
