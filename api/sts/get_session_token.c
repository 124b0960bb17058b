/* GetSessionToken: issues temporary credentials for the caller itself. */
#include "api/access/lineage.h"
#include "api/sts/sts_session.h"

#define IN(X)                                                                                      \
    X(INT, seconds, "DurationSeconds", F_NONE, 900, LIMIT_SESSION_S, NULL)                         \
    STS_FACTOR(X)                                                                                  \
    STS_TOKEN_SIZE(X)
#define OUT(X) OP_OF(X, STRUCT, credentials, "Credentials", sts_credentials_shape)

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_sts_get_session_token = {
    READS(sts, "GetSessionToken", in, out),
    .is_free = true,
    .summary = "Temporary credentials of the caller",
    .gives_credentials = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS_NONE,
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const struct caller *caller = context->caller;
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    enum errc code = sts_check_factor(context, in->device, in->code);

    if (code != OK) {
        return code;
    }
    if (caller->is_temporary) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Cannot call GetSessionToken with session credentials");
    }
    session.account = op_lend(caller->account);
    if (caller->kind == CALLER_USER) {
        session.entry = op_lend(caller->entry);
        session.entry_id = op_lend(caller->user_id);
    }
    code = lineage_note_key(context, &session);
    code = code == OK ? sts_issue(context, &session, sts_own_seconds(context, in->seconds), &issued)
                      : code;
    if (code == OK) {
        out->credentials = &issued->credentials;
    }
    return code;
}
