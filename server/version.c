#include "server/version.h"

#include "api/libraries.h"
#include "base/print.h"
#include "cluster/libraries.h"
#include "crypto/libraries.h"
#include "state/commands/command.h"
#include "transfer/libraries.h"

#include <stdlib.h>
#include <version_facts.h> /* cmake/Version.cmake */

static void print_library(void *arg, const char *name, const char *version) {
    print(stdout, ",\n    \"%s\": \"%s\"", name, version);
}

static void print_facts(void) {
    print(stdout, "{\n  \"version\": \"%s\",\n", REDOUBT_VERSION);
    if (VERSION_COMMIT[0] != '\0') {
        print(stdout, "  \"commit\": \"%s\",\n  \"modified\": %s,\n", VERSION_COMMIT,
              VERSION_IS_MODIFIED ? "true" : "false");
    } else {
        print(stdout, "  \"commit\": null,\n  \"modified\": null,\n");
    }
    print(stdout, "  \"levels\": {\"oldest\": %u, \"newest\": %u},\n", command_levels.oldest,
          command_levels.newest);
    print(stdout, "  \"libraries\": {\n    \"rocksdb\": \"%s\"", VERSION_ROCKSDB);
    crypto_libraries(print_library, NULL);
    cluster_libraries(print_library, NULL);
    api_libraries(print_library, NULL);
    transfer_libraries(print_library, NULL);
    print(stdout, "\n  }\n}\n");
}

int version_cli(const char *name, int argc, char **argv) {
    const char *json = NULL;
    const struct option_slot slots[] = {{"json", &json, OPTION_FLAG}};

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (json != NULL) {
        print_facts();
    } else {
        print(stdout, "redoubt %s\n", REDOUBT_VERSION);
    }
    return EXIT_SUCCESS;
}
