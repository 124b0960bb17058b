#include "api/routing/request_namesake.h"

#include "model/secret_id.h"
#include "net/member_headers.h"
#include "storage/groups/group_role.h"
#include "storage/origin.h"

#include <string.h>

static enum errc is_in_group_with(const struct op_context *context, const struct view *view,
                                  const char *region, bool *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(view, &groups);
    const Redoubt__Group *group =
        groups_find_secret(groups, context->account, context->secret->name);

    *ret = group != NULL && group_has_name(group->config, region);
    return code;
}

/* A link that has failed or was never acknowledged may have met a namesake in that region. */
static enum errc has_replica_in(const struct op_context *context, const struct view *view,
                                const char *region, bool *ret) {
    Redoubt__Link *link = NULL;
    const enum errc code = view_link(view, context->account, context->secret->name, region, &link);

    *ret = link != NULL && link->acked_revision > 0 && !link->has_failure;
    redoubt__link__free_unpacked(link, NULL);
    return code;
}

/* A replica that was promoted while its primary's region was away has taken that primary's place.
 * If the region has received the notice of the promotion, it has outlived the promotion, and the
 * two secrets have been independent since. */
static enum errc has_succeeded(const struct op_context *context, const struct view *view,
                               const char *region, bool *ret) {
    const Redoubt__Secret *secret = context->secret;
    Redoubt__Outbox *notice = NULL;
    const enum errc code =
        view_outbox(view, region, context->account, secret->name, secret->suffix, &notice);

    *ret = !peer_regions_know(context->regions, region) ||
           (notice != NULL && notice->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED);
    redoubt__outbox__free_unpacked(notice, NULL);
    return code;
}

static enum errc is_shared_with(const struct op_context *context, const struct view *view,
                                const char *region, bool *ret) {
    const Redoubt__Secret *secret = context->secret;
    enum errc code = OK;

    *ret = strcmp(region, context->region) == 0 || origin_is(secret->replica_of, region);
    if (!*ret && secret->group != NULL) {
        code = is_in_group_with(context, view, region, ret);
    }
    if (code == OK && !*ret && origin_is(secret->promoted_from, region)) {
        code = has_succeeded(context, view, region, ret);
    }
    return code == OK && !*ret ? has_replica_in(context, view, region, ret) : code;
}

/* A client's list of endpoints cannot include a region that is AWS's service. */
static enum errc is_shared_with_all(const struct op_context *context, const struct view *view,
                                    bool *ret) {
    char region[LIMIT_REGION_NAME + 1] = "", next[LIMIT_REGION_NAME + 1];
    enum errc code = OK;

    *ret = true;
    while (code == OK && *ret && context->regions != NULL) {
        peer_regions_next(context->regions, region, next);
        if (next[0] == '\0') {
            break;
        }
        memcpy(region, next, sizeof(region));
        if (!peer_regions_have_cloud(context->regions, region)) {
            code = is_shared_with(context, view, region, ret);
        }
    }
    return code;
}

enum errc request_refuse_namesake(struct request *request, const struct view *view) {
    const struct op_context *context = &request->context;
    size_t len = 0;
    const char *value =
        context->secret != NULL ? http_header(request->http, MEMBER_SAME_HEADER, &len) : NULL;

    if (value == NULL) {
        return OK;
    }
    const char *region = arena_printf(&request->arena, "%.*s", (int)len, value);
    bool is_shared = false;
    enum errc code = region != NULL ? OK : ERR_NO_MEMORY;

    if (code == OK && strcmp(region, MEMBER_EVERY_REGION) == 0) {
        code = is_shared_with_all(context, view, &is_shared);
    } else if (code == OK && region_name_is_valid(region)) {
        code = is_shared_with(context, view, region, &is_shared);
    }
    if (code != OK || !is_shared) {
        return err_default(context->err, code != OK ? code : ERR_RESOURCE_NOT_FOUND);
    }
    request->same_as = region;
    return OK;
}
