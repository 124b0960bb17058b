#include "server/app/app_args.h"

#include <stdlib.h>

struct app_options app_options_of(const struct cli *cli) {
    struct app_options options = {.config = arg_text(cli, "config"),
                                  .may_use_node = arg_is_declared(cli, "config"),
                                  .region = arg_text(cli, "region"),
                                  .profile = arg_text(cli, "profile"),
                                  .ca = arg_text(cli, "ca"),
                                  .timeout_ms = (uint64_t)arg_number(cli, "timeout") * 1000};

    options.endpoints = (const char *const *)arg_words(cli, "endpoint", &options.n_endpoints);
    return options;
}

enum errc app_options_check(struct cli *cli, struct err *err) {
    const struct app_options options = app_options_of(cli);
    struct endpoints *endpoints = calloc(1, sizeof(*endpoints));
    enum errc code = endpoints != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    struct err why;

    if (code == OK && options.config != NULL &&
        (options.n_endpoints > 0 || options.profile != NULL)) {
        code = cli_usage(cli, err, "--config and --%s cannot be used together",
                         options.profile != NULL ? "profile" : "endpoint");
    }
    for (size_t i = 0; code == OK && i < options.n_endpoints; i++) {
        if (endpoints_add(endpoints, options.endpoints[i], &why) != OK) {
            code = cli_usage(cli, err, "%s", why.message);
        }
    }
    free(endpoints);
    return code;
}

enum errc app_client_open(struct cli *cli, const atomic_bool *is_cancelled, struct app_client **ret,
                          struct err *err) {
    struct app_options options = app_options_of(cli);
    const enum errc code = app_options_check(cli, err);

    options.is_cancelled = is_cancelled;
    return code == OK ? app_client_new(&options, ret, err) : code;
}
