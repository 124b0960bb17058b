#include "api/libraries.h"
#include "base/print.h"
#include "cluster/libraries.h"
#include "crypto/libraries.h"
#include "server/command/command.h"
#include "state/commands/command.h"
#include "transfer/libraries.h"

#include <version_facts.h> /* cmake/Version.cmake */

static void add_library(void *libraries, const char *name, const char *version) {
    member_set(libraries, name, json_string(version));
}

static enum errc print_version(struct cli *cli, struct err *err) {
    const bool has_commit = VERSION_COMMIT[0] != '\0';
    json_t *libraries;

    if (!cli->is_json) {
        print(stdout, "redoubt %s\n", REDOUBT_VERSION);
        return OK;
    }
    out_text(cli, "version", REDOUBT_VERSION);
    out_member(cli, "commit", has_commit ? json_string(VERSION_COMMIT) : json_null());
    out_member(cli, "modified", has_commit ? json_boolean(VERSION_IS_MODIFIED) : json_null());
    out_member(cli, "levels",
               json_pack("{sisi}", "oldest", (int)command_levels.oldest, "newest",
                         (int)command_levels.newest));
    libraries = MEMBERS("rocksdb", VERSION_ROCKSDB);
    crypto_libraries(add_library, libraries);
    cluster_libraries(add_library, libraries);
    api_libraries(add_library, libraries);
    transfer_libraries(add_library, libraries);
    out_member(cli, "libraries", libraries);
    return OK;
}

const struct command version_commands[] = {
    {.words = "version",
     .summary = "Print the version",
     .args = ARGS(OPT_SWITCH("json", "Print JSON, with the commit and the libraries")),
     .example = "--json",
     .run = print_version},
    {0},
};
