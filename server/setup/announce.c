#include "server/setup/announce.h"

#include "api/peer/introductions.h"
#include "base/print.h"
#include "base/shell.h"
#include "crypto/tls/tls.h"
#include "net/peer_regions.h"
#include "server/cli/region_cli.h"
#include "server/command/members.h"
#include "server/node/join.h"

#include <string.h>

enum { CALL_MS = 10 * 1000 };

/* Announces the new region to `peer`, trying its nodes in turn. The request is idempotent. */
static enum errc introduce(const struct config *config, const json_t *peer, const json_t *request,
                           struct err *err) {
    const struct tls_label label =
        tls_region_label(member_text(peer, "name"), member_bool(peer, "witness"));
    enum errc code = ERR_UNAVAILABLE;
    int status = 0;

    for (const char *at = member_text(peer, "addresses");
         (status == 0 || status >= 500) && *at != '\0';) {
        const size_t len = strcspn(at, ",");
        char address[LIMIT_ADDRESS + 1];
        struct join_call call = {.address = address,
                                 .region = label.text,
                                 .ca_path = config->peer_ca,
                                 .cert_path = config->peer_cert,
                                 .key_path = config->peer_key,
                                 .path = INTRODUCE_PATH,
                                 .timeout_ms = CALL_MS};
        (void)snprintf(address, sizeof(address), "%.*s", (int)len, at);
        code = join_post(&call, request, NULL, err);
        status = call.status;
        at += len + (at[len] == ',');
    }
    return status == 404 ? err_set(err, code, "That region runs an earlier release of Redoubt.")
                         : code;
}

void announce_to_peers(const struct config *config, const json_t *peers, const json_t *request,
                       const char *ca_sha256, bool is_passed_on) {
    const char *region = member_text(request, "region");
    const char *addresses = member_text(request, "addresses");
    const char *option = peer_addresses_are_of_witness(addresses) ? " --witness"
                         : member_is(request, "how", "isolated")  ? " --isolated"
                                                                  : "";
    const json_t *peer;
    size_t i;

    json_array_foreach(peers, i, peer) {
        const char *name = member_text(peer, "name");
        struct err why;
        /* A witness is not told about isolated regions or other witnesses: it never calls them. */
        const bool is_needed = !member_bool(peer, "witness") || option[0] == '\0';

        /* Isolated peers are not told of the new region, which would otherwise trust them fully. */
        const enum errc code = is_needed && region_row_is_trusted(peer) && strcmp(name, region) != 0
                                   ? introduce(config, peer, request, &why)
                                   : OK;

        if (is_passed_on && (code == ERR_UNAVAILABLE || code == ERR_OUTCOME_UNKNOWN)) {
            print(stderr, "redoubt: %s does not answer. It learns of %s when it is back.\n", name,
                  region);
        } else if (code != OK) {
            print(stderr,
                  "redoubt: could not announce %s to %s: %s\n"
                  "When both regions are up, run this on a node of %s:\n"
                  "  sudo redoubt region add %s --address %s --ca-sha256 %s%s\n",
                  region, name, why.message, name, SHELL(region),
                  SHELL(peer_addresses_bare(addresses)), SHELL(ca_sha256), SHELL_QUOTED(option));
        }
    }
}
