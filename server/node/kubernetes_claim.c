#include "server/node/kubernetes_claim.h"

#include "base/print.h"
#include "server/node/kubernetes_api.h"

#include <stdlib.h>
#include <string.h>

/* Reads a quantity such as 1.5Ti or 500M. */
static double bytes_of(const char *quantity) {
    static const char prefixes[] = "kMGTPE";
    char *unit = NULL;
    double bytes = strtod(quantity, &unit);
    const char *prefix = *unit != '\0' ? strchr(prefixes, *unit == 'K' ? 'k' : *unit) : NULL;

    for (const char *at = prefixes; prefix != NULL && at <= prefix; at++) {
        bytes *= unit[1] == 'i' ? 1024 : 1000;
    }
    return *unit == 'm' ? bytes / 1000 : bytes;
}

enum errc kubernetes_claim_grow(const char *claim, struct err *err) {
    AUTO(json_text_release) json_t *present = NULL;
    const int len = (int)strcspn(claim, "=");
    const char *size = claim + len + (claim[len] == '=');

    if (size[0] == '\0') {
        return OK;
    }
    enum errc code = kubernetes_call((struct kubernetes_call){.ret = &present}, err,
                                     "persistentvolumeclaims/%.*s", len, claim);
    const char *asked = "0";

    (void)json_unpack(present, "{s:{s:{s:{s:s}}}}", "spec", "resources", "requests", "storage",
                      &asked);
    if (code != OK || bytes_of(asked) >= bytes_of(size)) {
        return code == ERR_RESOURCE_NOT_FOUND ? OK : code;
    }
    json_t *patch =
        json_pack("{s:{s:{s:{s:s}}}}", "spec", "resources", "requests", "storage", size);

    code = kubernetes_call((struct kubernetes_call){.method = "PATCH", .body = patch}, err,
                           "persistentvolumeclaims/%.*s", len, claim);
    if (code == OK) {
        print(stdout, "The claim %.*s now asks for %s.\n", len, claim, size);
    }
    return code;
}
