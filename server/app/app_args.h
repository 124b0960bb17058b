/* The options that all commands with an app_client share. */
#ifndef SERVER_APP_APP_ARGS_H
#define SERVER_APP_APP_ARGS_H

#include "server/app/app_client.h"
#include "server/command/command.h"

/* OPT_APP_REMOTE is for a command that makes no sense with the root key of the local node. */
#define OPT_APP_REMOTE                                                                             \
    OPT(ARG_TEXT, "endpoint", "URL",                                                               \
        "A server, as URL or REGION=URL. To fail over, repeat it or separate several by commas",   \
        IS_REPEATED),                                                                              \
        OPT(ARG_REGION, "region", "REGION", "The region, instead of the one in AWS's settings"),   \
        OPT(ARG_TEXT, "profile", "NAME", "The AWS profile, instead of AWS_PROFILE"),               \
        OPT(ARG_FILE, "ca", "FILE", "The authorities that sign the servers' certificates",         \
            .keeps_abbreviations = true),                                                          \
        OPT(ARG_DURATION, "timeout", "DURATION",                                                   \
            "Keep trying the endpoints for this long before a request fails", .min = 1,            \
            .max = 86400)
#define OPT_APP                                                                                    \
    OPT(ARG_CONFIG, "config", "FILE",                                                              \
        "Use the local node that has this configuration file, as the account's root (default: "    \
        "this machine's node, if no server and no identity are set)"),                             \
        OPT_APP_REMOTE

/* Returns the values of OPT_APP. The strings are borrowed from `cli`. */
struct app_options app_options_of(const struct cli *cli);
/* Reports an invalid --endpoint, or options that exclude each other, as wrong usage. */
MUSTCHECK enum errc app_options_check(struct cli *cli, struct err *err);
/* Calls app_options_check, and creates a client from OPT_APP. The caller owns
 * *ret. `is_cancelled` may be NULL. */
MUSTCHECK enum errc app_client_open(struct cli *cli, const atomic_bool *is_cancelled,
                                    struct app_client **ret, struct err *err);

#endif
