#include "api/routing/request_member.h"

#include "api/pipeline/request_watch.h"
#include "api/serving/verdict.h"
#include "net/member_headers.h"
#include "storage/groups/group_quorum.h"

#include <inttypes.h>
#include <string.h>

/* A watcher that has been waiting gets its answer, and its next poll is refused. */
bool request_needs_other_member(const struct request *request) {
    size_t len = 0;

    if (serving_verdict(request->service, NULL, LAGS) == NULL || request->from != FROM_CLIENT ||
        request_is_resumed(request)) {
        return false;
    }
    const char *wanted = http_header(request->http, MEMBER_HEADER, &len);

    return wanted != NULL && len == strlen("current") && memcmp(wanted, "current", len) == 0;
}

enum errc request_refuse_cut_off(struct request *request) {
    return err_set(&request->err, ERR_NOT_PRIMARY,
                   "The secret or key belongs to a failover group, and %s cannot reach a primary "
                   "region that has a majority. Nothing was changed. Try again, or call another "
                   "member region.",
                   request->service->region);
}

/* The position consists of the group's id, the epoch in which the secret was last changed, and that
 * change's stamp in the log. The epoch's Raft term and incarnation are left out, because stamps are
 * not reused when only these change. */
enum errc request_find_position(struct request *request, const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    const Redoubt__Secret *secret = request->context.secret;
    size_t len = 0;

    if (secret == NULL || secret->group == NULL ||
        http_header(request->http, MEMBER_POSITION_HEADER, &len) == NULL) {
        return OK;
    }
    enum errc code = view_groups(view, &groups);
    const Redoubt__Group *group =
        groups_find_secret(groups, request->context.account, secret->name);

    code = code == OK && group != NULL ? view_group_log(view, group->id, &log) : code;
    const uint64_t stamp = secret->group->stamp;
    const Redoubt__GroupEpoch *epoch =
        log != NULL ? epoch_of_stamp(log->history, log->n_history, stamp) : NULL;

    if (epoch == NULL) {
        return code;
    }
    request->position =
        arena_printf(&request->arena, "%016" PRIx64 "-%016" PRIx64 "-%016" PRIx64 "-%016" PRIx64,
                     group->id, (uint64_t)epoch->began_ms, (uint64_t)epoch->round, stamp);
    return request->position != NULL ? OK : ERR_NO_MEMORY;
}

bool request_names_former_member(const struct request *request, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = peer_regions_know(request->service->regions, region)
                            ? NULL
                            : view_new(request->service->engine);

    if (view == NULL) {
        return false;
    }
    const bool is_read = view_groups(view, &groups) == OK && groups != NULL;

    view_free(view);
    for (size_t i = 0; is_read && i < groups->n_items; i++) {
        if (group_keeps_name(groups->items[i]->config, region)) {
            return true;
        }
    }
    return false;
}
