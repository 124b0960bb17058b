#include "server/setup/announce.h"

#include "api/admin/region_endpoint.h"
#include "base/print.h"
#include "cluster/raft/join_client.h"
#include "net/cloud_address.h"
#include "server/cli/admin_client.h"

#include <string.h>

enum { CALL_MS = 10 * 1000, REASON = 300 };

/* An isolated region is left out: the new region would not know that it is isolated. */
bool announce_is_for(const struct region_row *row) {
    return !row->is_removed && !row->is_isolated && row->addresses[0] != '\0' &&
           !cloud_address_is(row->addresses);
}

static void fill_ask(const struct announcement *news, struct admin_ask *ret) {
    *ret = (struct admin_ask){.addresses = (char *)(uintptr_t)news->address};
    (void)snprintf(ret->region, sizeof(ret->region), "%s", news->region);
    (void)snprintf(ret->how, sizeof(ret->how), "%s",
                   news->is_isolated ? REGION_ISOLATED : REGION_TRUSTED);
}

enum errc announce_here(const struct config *config, const struct announcement *news,
                        struct err *err) {
    struct admin_ask ask;

    fill_ask(news, &ask);
    return admin_client_print(config->data, "/v1/regions/add", &ask, NULL, NULL, err);
}

/* Tries the region's nodes in turn. A repeated introduction does no harm. */
static enum errc introduce(const struct config *config, const struct region_row *row,
                           const struct buf *body, struct err *err) {
    enum errc code = ERR_UNAVAILABLE;
    bool is_refused = false;

    for (const char *at = row->addresses; code != OK && !is_refused && *at != '\0';) {
        const size_t len = strcspn(at, ",");
        char address[LIMIT_ADDRESS + 1], reason[REASON];
        struct join_call call = {.address = address,
                                 .region = row->name,
                                 .ca_path = config->peer_ca,
                                 .cert_path = config->peer_cert,
                                 .key_path = config->peer_key,
                                 .method = "POST",
                                 .path = REGION_INTRODUCE_PATH,
                                 .body = body,
                                 .timeout_ms = CALL_MS};
        (void)snprintf(address, sizeof(address), "%.*s", (int)len, at);
        code = join_call_run(&call, err);
        if (code == OK && call.status != 200) {
            admin_client_reason(&call.answer, reason, sizeof(reason));
            code = err_set(err, ERR_ACCESS_DENIED, "%s",
                           call.status == 404 ? "It runs an earlier release." : reason);
            is_refused = call.status < 500;
        }
        buf_fini(&call.answer);
        at += len + (at[len] == ',');
    }
    return code;
}

void announce_to_others(const struct config *config, const struct region_rows *others,
                        const struct announcement *news) {
    struct admin_ask ask;
    struct buf body;

    fill_ask(news, &ask);
    buf_init(&body, LIMIT_ADMIN_BODY);
    admin_ask_write(&body, &ask);
    for (size_t i = 0; i < others->n; i++) {
        const struct region_row *row = &others->rows[i];
        struct err why;
        if (announce_is_for(row) && introduce(config, row, &body, &why) != OK) {
            print(stderr,
                  "redoubt: %s could not be told of %s: %s\n"
                  "When both run, type on a node of %s:\n"
                  "  sudo redoubt region add %s --address %s --ca-sha256 %s%s\n",
                  row->name, news->region, why.message, row->name, news->region, news->address,
                  news->fingerprint, news->is_isolated ? " --isolated yes" : "");
        }
    }
    buf_fini(&body);
}
