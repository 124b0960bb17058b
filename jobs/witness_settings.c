#include "jobs/witness_settings.h"

#include "api/peer/settings_endpoint.h"
#include "replication/wire.h"

#include <string.h>

enum { REST_MS = 3000, RETRY_MS = 1000, CALL_MS = 3000 };

static bool fetch(struct job *job, const char *region, struct settings_board *board) {
    struct peer_call *call = peer_call_to(region, WITNESS_SETTINGS_PATH, WIRE_CONTENT_TYPE);

    if (call != NULL) {
        call->timeout_ms = CALL_MS;
        call->is_probe = true;
    }
    const bool is_answered = job_call(job, &call, 1) && peer_call_has_succeeded(call);

    if (is_answered) {
        settings_board_receive(board, call->response.data, call->response.len);
    }
    peer_call_free(call);
    return is_answered;
}

void witness_settings_job(struct job *job, void *arg) {
    char region[LIMIT_REGION_NAME + 1] = "", after[LIMIT_REGION_NAME + 1];
    bool is_home = false;

    do {
        if (!is_home) {
            memcpy(after, region, sizeof(after));
            peer_regions_next(job_host(job)->regions, after, region);
        }
        is_home = region[0] != '\0' && fetch(job, region, arg);
    } while (job_pause(job, is_home ? REST_MS : region[0] == '\0' ? RETRY_MS : 0));
}
