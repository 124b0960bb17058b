/* `redoubt agent`. */
#include "server/agent/agent.h"

#include "net/aws/credential_fetch.h"
#include "server/app/app_args.h"

/* A unit's start times out after 90 seconds by default. The agent must give its reason earlier. */
enum { DEFAULT_TIMEOUT_MS = 60 * 1000 };

static struct credential_aliases aliases_of(const struct cli *cli) {
    struct credential_aliases aliases;

    aliases.all = arg_words(cli, "alias", &aliases.n);
    return aliases;
}

static enum errc check_agent(struct cli *cli, struct err *err) {
    const struct credential_aliases aliases = aliases_of(cli);
    struct err why;

    if (credential_aliases_check(&aliases, arg_text(cli, "region"), &why) != OK) {
        return cli_usage(cli, err, "%s", why.message);
    }
    if (arg_text(cli, "systemctl")[0] != '/') {
        return cli_usage(cli, err, "--systemctl must be an absolute path");
    }
    return app_options_check(cli, err);
}

static enum errc run_agent(struct cli *cli, struct err *err) {
    struct agent_options options = {.client = app_options_of(cli),
                                    .aliases = aliases_of(cli),
                                    .socket = arg_text(cli, "socket"),
                                    .state_folder = arg_text(cli, "state"),
                                    .systemctl = arg_text(cli, "systemctl"),
                                    .restart_interval_ms =
                                        (uint64_t)arg_number(cli, "restart-interval") * 1000,
                                    .delay = change_delay_of(cli)};

    if (options.client.timeout_ms == 0) {
        options.client.timeout_ms = DEFAULT_TIMEOUT_MS;
    }
    credential_fetch_allow_prompts(false);
    return agent_run(&options, err);
}

const struct command agent_commands[] = {
    {.words = "agent",
     .summary = "Give secrets to systemd services, and restart them after a change",
     .description =
         "redoubt-agent.service runs this command. A unit with "
         "LoadCredential=app~db#password:/run/redoubt/secrets gets the key password of the secret "
         "app/db, and is restarted when that value changes. With /run/redoubt/secrets-once it is "
         "not restarted.\n"
         "A unit does not start without its secrets. It waits for a server for 60 seconds, or for "
         "--timeout.",
     .args = ARGS(OPT(ARG_TEXT, "alias", "NAME=SECRET[#KEY]",
                      "Serve this secret for the credential NAME", IS_REPEATED),
                  OPT(ARG_DURATION, "restart-interval", "DURATION",
                      "Restart a unit no sooner than this after its start", .initial = "3s",
                      .max = 86400),
                  OPT_CHANGE_DELAY, OPT_APP_REMOTE,
                  OPT(ARG_FILE, "socket", "PATH",
                      "Listen on PATH and PATH-once, unless systemd passes the sockets"),
                  OPT(ARG_FOLDER, "state", "FOLDER",
                      "The folder in memory that records what each unit has received",
                      .initial = "/run/redoubt-agent"),
                  OPT(ARG_FILE, "systemctl", "PATH", "The program that queries and restarts units",
                      .initial = "/bin/systemctl")),
     .example = "--alias db-password=app/db#password --restart-interval 1m",
     .check = check_agent,
     .run = run_agent},
    {0},
};
