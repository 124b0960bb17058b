/* The step ADMINISTER: authorizes a request of an administrator, and hands it to the
 * administrator's API (api/administration.h). */
#include "api/access/admin_access.h"
#include "api/administration.h"
#include "api/request_audit.h"
#include "api/request_state.h"

#include <stdio.h>
#include <string.h>

/* Other accounts of the region are its guests, whatever their own policies say. */
static enum errc check_account(struct request *request) {
    const char *account = request->caller->account;

    if (admin_access_admits(&request->context, account)) {
        return OK;
    }
    return err_set(&request->err, ERR_ACCESS_DENIED,
                   "User: %s is not authorized to perform: %s because the account %s does not "
                   "administer this region ([api] administrators)",
                   request->caller->arn, request->op->iam_action, account);
}

/* A session that cannot use IAM must not get the same power through administration. */
static enum errc check_session(struct request *request) {
    if (!request->op->equals_root || !request->caller->is_restricted) {
        return OK;
    }
    return err_set(&request->err, ERR_ACCESS_DENIED,
                   "User: %s is not authorized to perform: %s with credentials from "
                   "GetSessionToken or GetFederationToken, because the operation equals root. Use "
                   "an access key or the session of a role.",
                   request->caller->arn, request->op->iam_action);
}

static enum errc decide(struct request *request) {
    struct view *view = view_new(request->service->engine);
    enum errc code = view != NULL ? request_admit(request, view) : ERR_NO_MEMORY;

    code = code == OK ? check_account(request) : code;
    code = code == OK ? check_session(request) : code;
    if (code == OK) {
        code = request->service->administration->check_secrets(&request->context, request->service,
                                                               request->in);
    }
    view_free(view);
    request->context.view = NULL;
    return code;
}

static char *signer_of(const struct request *request) {
    struct buf text;
    char *signer = NULL;

    buf_init(&text, LIMIT_SIGNER);
    request_audit_signer(request, &text);
    buf_append_u8(&text, '\0');
    if (!text.failed) {
        signer = wipe_strdup((const char *)text.data);
    }
    buf_fini(&text);
    return signer;
}

/* False: no memory. */
static bool fill(struct signed_ask *ask, const struct request *request) {
    const struct caller *caller = request->caller;
    /* A federated user for whom a root vouches has no entry. */
    const bool has_entry = caller->kind == CALLER_USER && caller->entry != NULL;

    memcpy(ask->request_id, request->id, sizeof(ask->request_id));
    (void)snprintf(ask->account, sizeof(ask->account), "%s", caller->account);
    (void)snprintf(ask->key_id, sizeof(ask->key_id), "%s", caller->access_key_id);
    if (has_entry) {
        ask->entry = wipe_strdup(caller->entry);
        ask->entry_id = wipe_strdup(caller->user_id);
    }
    buf_init(&ask->body, LIMIT_HTTP_BODY);
    shape_encode(request->op->in, request->in, &ask->body);
    if (request->service->administration->goes_home(request->op)) {
        buf_init(&ask->forward, LIMIT_PEER_BODY);
        forward_write(&ask->forward, request->http);
        forward_path_write(&request->origin, false, ask->forward_path);
    }
    ask->signer = signer_of(request);
    return ask->signer != NULL && !ask->body.failed && !ask->forward.failed &&
           (!has_entry || (ask->entry != NULL && ask->entry_id != NULL));
}

enum step_result step_administer(struct request *request) {
    const struct service *service = request->service;
    struct signed_ask ask = {.op = request->op,
                             .is_raw = request->from != FROM_CLIENT,
                             .start_us = request->start_us,
                             .is_temporary =
                                 request->caller != NULL && request->caller->is_temporary};
    enum errc code = decide(request);

    if (code != OK) {
        return request_fail(request, code);
    }
    if (!fill(&ask, request)) {
        signed_ask_fini(&ask);
        return request_fail(request, ERR_NO_MEMORY);
    }
    request->step = AT_DONE;
    request->http = NULL;
    service->administration->begin(waiter_end(&request->waiter), service, &ask);
    return STEP_DONE;
}
