/* The command `redoubt run`, which starts a program with secrets (docs/run.md). */
#include "base/print.h"
#include "server/app/app_args.h"
#include "server/app/run_source.h"
#include "server/app/run_supervisor.h"
#include "server/app/variable_names.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { SIGNAL_STATUS = 128, SIGNAL_STANDARD_MAX = 31 };

static enum errc read_plan(struct cli *cli, struct run_plan *plan, struct err *err) {
    static const char *const options[] = {
        [RUN_ENV] = "env", [RUN_ENV_FROM] = "env-from", [RUN_FILE] = "file"};
    struct err why;

    for (size_t kind = 0; kind < ARRAY_LEN(options); kind++) {
        size_t n;
        char *const *words = arg_words(cli, options[kind], &n);

        for (size_t i = 0; i < n; i++) {
            if (run_plan_add(plan, (enum run_kind)kind, words[i], &why) != OK) {
                return cli_usage(cli, err, "%s", why.message);
            }
        }
    }
    plan->prefix = arg_text(cli, "prefix");
    if (plan->prefix != NULL && !arg_given(cli, "env-from")) {
        return cli_usage(cli, err, "--prefix needs --env-from");
    }
    if (plan->prefix != NULL && !variable_name_is_valid(plan->prefix)) {
        return cli_usage(cli, err, "--prefix must be the start of a name. " VARIABLE_NAME_RULE);
    }
    return plan->n_bindings > 0
               ? OK
               : cli_usage(cli, err, "give at least one --env, --env-from or --file");
}

/* Accepts HUP, SIGHUP or 1. Returns 0 if there is no such signal. */
static int find_signal(const char *text) {
    const char *name = strncasecmp(text, "SIG", strlen("SIG")) == 0 ? text + strlen("SIG") : text;
    char *end;
    const long given = strtol(text, &end, 10);

    for (int number = 1; number <= SIGNAL_STANDARD_MAX; number++) {
        if (sigabbrev_np(number) != NULL && strcasecmp(name, sigabbrev_np(number)) == 0) {
            return number;
        }
    }
    return *end == '\0' && given > 0 && given < NSIG ? (int)given : 0;
}

static enum errc read_watch(struct cli *cli, struct run_watch_options *ret, struct err *err) {
    static const char *const need_watch[] = {"signal", "stop-timeout", "settle", "spread"};
    const char *name = arg_text(cli, "signal");

    *ret = (struct run_watch_options){.is_on = arg_on(cli, "watch"),
                                      .signal = name != NULL ? find_signal(name) : RUN_RESTART,
                                      .stop_ms = (uint64_t)arg_number(cli, "stop-timeout") * 1000,
                                      .delay = change_delay_of(cli)};
    for (size_t i = 0; !ret->is_on && i < ARRAY_LEN(need_watch); i++) {
        if (arg_given(cli, need_watch[i])) {
            return cli_usage(cli, err, "--%s needs --watch", need_watch[i]);
        }
    }
    if (name != NULL && ret->signal == 0 && strcmp(name, "none") != 0) {
        return cli_usage(cli, err, "'%.100s' is not a signal. Give a name such as HUP, or none",
                         name);
    }
    return name != NULL && !arg_given(cli, "file")
               ? cli_usage(cli, err,
                           "--signal needs --file, because only a restart can change a program's "
                           "variables")
               : OK;
}

/* *owner is used only with --file-owner. */
static enum errc read_access(struct cli *cli, struct run_program *program, struct run_user *owner,
                             struct err *err) {
    const char *mode = arg_text(cli, "file-mode");
    const bool has_owner = arg_given(cli, "file-owner");

    program->files = (struct run_access){.owner = has_owner ? owner : &program->user,
                                         .mode = (mode_t)strtoul(mode, NULL, 8)};
    if ((has_owner || arg_given(cli, "file-mode")) && !arg_given(cli, "file")) {
        return cli_usage(cli, err, "--file-%s needs --file", has_owner ? "owner" : "mode");
    }
    if (strlen(mode) < 3 || strlen(mode) > 4 || mode[strspn(mode, "01234567")] != '\0' ||
        (program->files.mode & ~0755U) != 0) {
        return cli_usage(
            cli, err,
            "--file-mode must be an octal mode such as 0440, with which only the owner may write");
    }
    return has_owner ? run_user_find(arg_text(cli, "file-owner"), owner, err) : OK;
}

static void end_at_once(int number) {
    _exit(SIGNAL_STATUS + number);
}

/* The first process of a container receives only the signals that it handles. Without handlers it
 * could not be stopped while it waits for a server. */
static void stay_stoppable(void) {
    static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

    for (size_t i = 0; getpid() == 1 && i < ARRAY_LEN(numbers); i++) {
        if (signal(numbers[i], end_at_once) == SIG_IGN) {
            (void)signal(numbers[i], SIG_IGN);
        }
    }
}

static enum errc replace_process(struct cli *cli, const struct run_plan *plan,
                                 const struct run_program *program, struct err *err) {
    AUTO(run_values_fini) struct run_values values = {.variables = NULL};
    const struct app_options options = app_options_of(cli);
    struct run_source *source = NULL;
    enum errc code = run_source_new(plan, &options, &source, err);

    code = code == OK ? run_source_read(source, &values, err) : code;
    run_source_free(source);
    if (code == OK) {
        cli->status = run_program_exec(program, &values, err);
        print(stderr, "redoubt: %s\n", err->message);
    }
    return code;
}

static enum errc run_run(struct cli *cli, struct err *err) {
    AUTO(run_plan_fini) struct run_plan plan = {.n_bindings = 0};
    const struct app_options options = app_options_of(cli);
    size_t n_words;
    struct run_program program = {.arguments = arg_words(cli, "command", &n_words)};
    AUTO(run_user_fini) struct run_user owner = {.is_set = false};
    struct run_watch_options watch;
    enum errc code = read_plan(cli, &plan, err);

    code = code == OK ? read_watch(cli, &watch, err) : code;
    code = code == OK ? read_access(cli, &program, &owner, err) : code;
    if (code == OK && arg_given(cli, "user")) {
        code = run_user_find(arg_text(cli, "user"), &program.user, err);
    }
    if (code == OK) {
        plan.room = run_program_room(&program);
        stay_stoppable();
        if (watch.is_on || plan.n_paths > 0) {
            run_supervise(&plan, &program, &options, &watch);
        }
        code = replace_process(cli, &plan, &program, err);
    }
    run_user_fini(&program.user);
    return code;
}

const struct command run_commands[] = {
    {.words = "run",
     .summary = "Start a program with secrets in variables or files",
     .description =
         "The program starts only if all its secrets could be read. Signals and the exit status "
         "pass through. The status is 125 if this command fails, 126 if the program cannot be "
         "executed, and 127 if it is not found.\n"
         "SECRET is a name or an ARN. Add #KEY to select one key of a JSON value.",
     .args = ARGS(
         OPT(ARG_TEXT, "env", "NAME=SECRET", "Set a variable. May be repeated", IS_REPEATED),
         OPT(ARG_SECRET, "env-from", "SECRET",
             "Set a variable for each key of a JSON value. May be repeated, and a later one wins",
             IS_REPEATED),
         OPT(ARG_TEXT, "prefix", "TEXT", "Put this text before the names that --env-from sets"),
         OPT(ARG_TEXT, "file", "PATH=SECRET",
             "Provide a file that lies in memory and goes with the program. May be repeated",
             IS_REPEATED, .keeps_abbreviations = true),
         OPT(ARG_TEXT, "file-owner", "USER[:GROUP]",
             "Give the files to this user (default: the program's user)"),
         OPT(ARG_TEXT, "file-mode", "MODE", "The permissions of the files", .initial = "0400"),
         OPT_SWITCH("watch", "Restart the program when a value changes"),
         OPT(ARG_TEXT, "signal", "SIGNAL",
             "If only files have changed, send this signal instead of restarting: HUP, USR1 or "
             "another name, or none"),
         OPT(ARG_DURATION, "stop-timeout", "DURATION",
             "In a restart, kill the program this long after SIGTERM", .initial = "10s", .min = 1,
             .max = 86400),
         OPT_CHANGE_DELAY,
         OPT(ARG_TEXT, "user", "USER[:GROUP]", "Run the program as this user. Needs root"), OPT_APP,
         OPERAND(ARG_TEXT, "command", "COMMAND", "The program and its arguments", IS_REPEATED,
                 .ends_options = true)),
     .example = "--env PGPASSWORD=app/db#password -- psql\n"
                "--env-from app/config --watch --user app -- ./server\n"
                "--file /run/tls.pem=app/tls --watch --signal HUP -- ./proxy",
     .check = app_options_check,
     .run = run_run,
     .failure_status = RUN_EXIT_FAILED,
     .has_own_watch = true},
    {0},
};
