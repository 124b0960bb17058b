#include "api/admin/groups/group_admission.h"

#include "api/access/admin_access.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "storage/groups/group_role.h"

#include <stdio.h>

enum errc group_require_trust(struct task *task, const char *region) {
    if (peer_regions_have_witness(task->service->regions, region)) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "%s is a witness, so it cannot be a full member or the primary. Name it with "
            "--witness or --add-witness.",
            region);
    }
    return service_shares_identities(task->service, region)
               ? OK
               : err_set(task->err, ERR_INVALID_PARAMETER,
                         "%s is not a peer of %s that runs Redoubt and shares its identities. See "
                         "`redoubt region list` and the setting [identity] home.",
                         region, task->service->region);
}

/* --- The region that has verified the signature --- */

static enum errc authorize_in(struct task *task, const struct view *view, const char *region) {
    struct op_context context = *task->context;

    context.view = view;
    context.region = context.signed_region = region;
    return authorize_operation(&context, context.op, task->in);
}

enum errc group_authorize(struct task *task, const char *group, const char *regions) {
    if (task->via != VIA_SIGNATURE) {
        return OK;
    }
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(task->service->engine);
    enum errc code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;
    const Redoubt__Group *own = group != NULL ? groups_find_name(groups, group) : NULL;
    char after[LIMIT_REGION_NAME + 1] = "", peer[LIMIT_REGION_NAME + 1];

    for (peer_regions_next(task->service->regions, after, peer); code == OK && peer[0] != '\0';
         peer_regions_next(task->service->regions, after, peer)) {
        const bool is_member =
            own != NULL ? group_find_member(own->config, peer) != NULL : group != NULL;

        if ((is_member || admin_how_has(regions, peer)) &&
            service_shares_identities(task->service, peer)) {
            code = authorize_in(task, view, peer);
        }
        memcpy(after, peer, sizeof(after));
    }
    view_free(view);
    return code;
}

/* No group has the empty name, so every trusted peer counts. */
enum errc group_authorize_everywhere(struct task *task) {
    return group_authorize(task, "", "");
}

const char *group_caller(struct task *task) {
    AUTO(json_text_release) json_t *signer = NULL;
    const char *text =
        task->signer != NULL ? arena_printf(task->arena, "{%s}", task->signer) : NULL;
    const char *arn = NULL;

    if (text != NULL && json_text_parse((const uint8_t *)text, strlen(text), &signer, NULL) == OK) {
        arn = json_string_value(json_object_get(json_object_get(signer, "userIdentity"), "arn"));
    }
    return arn != NULL ? arena_strdup(task->arena, arn) : task->by;
}

/* --- The regions that it calls --- */

static const char **member_of(const struct task *task, const char *name) {
    return shape_member(task->context->op->in, task->in, name);
}

enum errc group_admit_peer(struct task *task) {
    const char **principal = member_of(task, "principal");
    const char *caller = *member_of(task, "caller");
    struct buf identity;

    *principal = task->via == VIA_PEER ? task->peer_region : *principal;
    buf_init(&identity, LIMIT_SIGNER);
    json_text_behind(&identity, "{\"type\":\"Region\",\"principalId\":", *principal,
                     strlen(*principal));
    json_text_behind(&identity, ",\"onBehalfOf\":", caller, strlen(caller));
    buf_append_u8(&identity, '}');
    task->record.identity = task_keep_text(task, &identity);
    if (task->record.identity == NULL) {
        return ERR_NO_MEMORY;
    }
    return service_shares_identities(task->service, *principal)
               ? OK
               : err_set(task->err, ERR_ACCESS_DENIED,
                         "%s does not share its identities with the calling region, so the two "
                         "cannot be members of one failover group.",
                         task->service->region);
}

enum errc group_admit_caller(struct task *task) {
    const char *caller = *member_of(task, "caller");
    const enum errc code = group_admit_peer(task);
    char account[LIMIT_ACCOUNT + 1] = "";

    if (code != OK || strncmp(caller, "uid ", strlen("uid ")) == 0) {
        return code; /* the user of a trusted peer's socket may do everything */
    }
    /* The ARN of a principal has no region, so its account follows the first two colons in a row.
     */
    const char *at = strstr(caller, "::");
    (void)snprintf(account, sizeof(account), "%.*s", LIMIT_ACCOUNT, at != NULL ? at + 2 : "");
    return account_is_valid(account) && admin_access_admits(task->context, account)
               ? OK
               : err_set(
                     task->err, ERR_ACCESS_DENIED,
                     "%s has to carry out this request, and the account of %s does not administer "
                     "that region ([api] administrators). Run the command on a node, with "
                     "--config.",
                     task->service->region, caller);
}
