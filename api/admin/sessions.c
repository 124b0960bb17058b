/* Issues temporary credentials to administrators, through a link to the console (docs/console.md)
 * or as an emergency key. */
#include "api/admin/admin.h"
#include "api/console_links.h"
#include "api/sts/sts_session.h"
#include "base/iso_time.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <string.h>

enum {
    GRANT_MAX = 16 * 1024,
    REDEEM_MS = 3000,            /* for each hop to the node that has a link */
    EMERGENCY_SECONDS = 60 * 60, /* the longest session that STS gives to a root */
};

#define LOGIN_IN(X) IN_TEXT(X, token, F_UNTOLD, CONSOLE_LINK_TEXT)
#define IN(X)       LOGIN_IN(X) IN_ACCOUNT(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(login, LOGIN_IN)
OP_IN_SUBSET(emergency, IN_ACCOUNT)

#define OUT(X) OUT_MEMBER(X, STR, link) OUT_MEMBER(X, INT, expires_ms)
OP_OUT(OUT)

/* Issues a session that may call IAM, unlike a session from GetSessionToken. The session belongs to
 * the user in session->entry, or else to the account's root. If `seconds` is 0, the default
 * lifetime applies. */
static enum errc issue(const struct task *task, Redoubt__Session *session, int64_t seconds,
                       struct sts_issued **ret) {
    const struct caller caller = {.kind = session->entry != NULL ? CALLER_USER : CALLER_ROOT,
                                  .account = session->account};
    struct op_context context = *task->context;

    context.caller = &caller;
    session->has_person = session->person = true;
    return sts_issue(&context, session,
                     seconds != 0 ? seconds : sts_own_seconds(&context, (struct opt_int){0}), ret);
}

/* Writes JSON in the format of AWS's credential_process. The caller adds the closing brace. */
static void write_credentials(struct buf *out, const struct sts_credentials *credentials) {
    char time[ISO_TIME];

    iso_time(credentials->expiration.value, time);
    buf_printf(out, "{\"AccessKeyId\":\"%s\"", credentials->access_key_id);
    json_text_behind(out, ",\"SecretAccessKey\":", credentials->secret->data,
                     credentials->secret->len);
    json_text_behind(out, ",\"SessionToken\":", credentials->token, strlen(credentials->token));
    buf_printf(out, ",\"Expiration\":\"%s\"", time);
}

/* --- Links to the console --- */

/* Writes the data that is stored with a console link, as two lines of JSON: the `userIdentity` for
 * the login's audit record, and the response to the login. */
static void write_grant(struct buf *out, const Redoubt__Session *session, const char *region,
                        const struct sts_credentials *credentials) {
    const char *user = session->entry != NULL ? strrchr(session->entry, '/') + 1 : NULL;

    buf_printf(out, "{\"type\":\"%s\",\"accountId\":\"%s\",\"accessKeyId\":\"%s\"",
               user != NULL ? "IAMUser" : "Root", session->account, credentials->access_key_id);
    if (user != NULL) {
        json_text_behind(out, ",\"userName\":", user, strlen(user));
    }
    buf_append_str(out, "}\n");
    write_credentials(out, credentials);
    buf_printf(out, ",\"Region\":\"%s\"}", region);
}

/* A link that is requested over the Unix socket signs its user in as root of the first account in
 * [api] administrators. */
static enum errc create_link(struct task *task) {
    const struct service *service = task->service;
    char *link = arena_alloc(task->arena, CONSOLE_LINK_TEXT + 1);
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    struct buf grant;

    session.account = arena_printf(task->arena, "%.*s", LIMIT_ACCOUNT, service->administrators);
    if (link == NULL || session.account == NULL) {
        return ERR_NO_MEMORY;
    }
    if (service->console_links == NULL || !account_is_valid(session.account)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "No account administers this region: set [api] administrators.");
    }
    if (task->context->caller->is_temporary) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Temporary credentials cannot create a console link. Enter them on the "
                       "console's sign-in page instead.");
    }
    enum errc code = task->via == VIA_SIGNATURE ? sts_bind_to_key(task->context, &session) : OK;

    code = code == OK ? issue(task, &session, 0, &issued) : code;
    if (code != OK) {
        return code;
    }
    buf_init(&grant, GRANT_MAX);
    write_grant(&grant, &session, service->region, &issued->credentials);
    code = console_links_add(service->console_links, service->region, task_status(task)->id, &grant,
                             link);
    buf_fini(&grant);
    *(struct out *)task->out = (struct out){link, op_int(task->context->now_ms + CONSOLE_LINK_MS)};
    return code;
}

const struct op op_admin_create_console_link = {
    ADMIN_OP(WRITE, "CreateConsoleLink", "POST /v1/console/link", VIA_SIGNATURE | VIA_SOCKET),
    .summary = "Create a link that signs the caller in to the console once",
    .in = &op_nothing_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = create_link,
};

static enum errc refuse_link(struct task *task) {
    return err_set(task->err, ERR_ACCESS_DENIED,
                   "This link was used already, it is older than five minutes, or its node has "
                   "restarted. Run `redoubt console` to get another link.");
}

/* Answers the browser, or the node that has asked on its behalf. */
static enum errc deliver(struct task *task, char *grant) {
    char *end = strchr(grant, '\n');

    if (end == NULL) {
        return refuse_link(task);
    }
    if (task->context->op != &op_admin_console_login) {
        json_text_behind(task->body, "{\"grant\":", grant, strlen(grant));
        buf_append_str(task->body, "}");
        return OK;
    }
    *end = '\0';
    task->record.identity = grant;
    buf_append_str(task->body, end + 1);
    return OK;
}

static enum errc take_redeemed(struct task *task) {
    const struct peer_call *call = task->call;
    char *grant = arena_alloc(task->arena, GRANT_MAX);

    if (grant == NULL) {
        return ERR_NO_MEMORY;
    }
    if (call->code == OK && call->status == 200 &&
        admin_text_read(&call->response, "grant", grant, GRANT_MAX)) {
        return deliver(task, grant);
    }
    if (call->code == OK &&
        admin_error_read(call->status, &call->response, task->err) == ERR_ACCESS_DENIED) {
        return refuse_link(task);
    }
    return err_set(task->err, ERR_UNAVAILABLE,
                   "The node of %s that created this link does not answer. Try again, or run "
                   "`redoubt console` to get another link.",
                   call->region);
}

static enum errc redeem_at(struct task *task, const char *region, uint64_t node) {
    const struct task_call spec = {.region = region,
                                   .node = node,
                                   .op = &op_admin_redeem_console_link,
                                   .in = task->in,
                                   .timeout_ms = region != NULL ? 2 * REDEEM_MS : REDEEM_MS};

    task->call = task_call_new(task, &spec);
    if (task->call != NULL) {
        task->call->is_forward = true; /* anybody can cause it, so replication must go first */
    }
    return task_call_all(task, &task->call, 1, take_redeemed);
}

/* Only the node that has the browser's connection asks another region. The credentials work only
 * in regions that share the identities. */
static enum errc redeem_abroad(struct task *task, const char *link) {
    const struct service *service = task->service;
    char region[LIMIT_REGION_NAME + 1] = "", after[LIMIT_REGION_NAME + 1];
    uint64_t node = 0;

    while (task->context->op == &op_admin_console_login && service->regions != NULL) {
        memcpy(after, region, sizeof(after));
        peer_regions_next(service->regions, after, region);
        if (region[0] == '\0') {
            break;
        }
        if (service_shares_identities(service, region) &&
            console_link_is_from(link, region, &node)) {
            return redeem_at(task, region, 0);
        }
    }
    return err_set(task->err, ERR_ACCESS_DENIED,
                   "This link is incomplete, or it is from a region that does not share its "
                   "identities with %s. "
                   "Run `redoubt console` to get another link.",
                   service->region);
}

static enum errc log_in(struct task *task) {
    const struct service *service = task->service;
    const struct node_status *status = task_status(task);
    const char *link = ((const struct in *)task->in)->token;
    struct buf grant;
    uint64_t node = 0;

    if (!console_link_is_from(link, service->region, &node)) {
        return redeem_abroad(task, link);
    }
    if (node != status->id && task->via != VIA_NODE && node_status_member(status, node) != NULL) {
        return redeem_at(task, NULL, node);
    }
    buf_init(&grant, GRANT_MAX);
    if (service->console_links == NULL ||
        !console_links_take(service->console_links, link, &grant)) {
        buf_fini(&grant);
        return refuse_link(task);
    }
    char *text = task_keep_text(task, &grant);

    return text != NULL ? deliver(task, text) : ERR_NO_MEMORY;
}

static enum errc keep_quiet(struct task *task) {
    task->record.is_quiet = true;
    return OK;
}

const struct op op_admin_console_login = {
    ADMIN_OP(WRITE, "ConsoleLogin", "POST /console/session", VIA_PEER),
    .summary = "Exchange a link for temporary credentials",
    .in = &login_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.needs_audit_sink = true,
    .admin.check = keep_quiet,
    .admin.run = log_in,
};

const struct op op_admin_redeem_console_link = {
    ADMIN_OP(WRITE, "RedeemConsoleLink", "POST /v1/console/redeem", FOR_PEERS),
    .summary = "Hand a link's credentials to the node at which a browser has presented the link",
    .in = &login_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.needs_audit_sink = true,
    .admin.check = keep_quiet,
    .admin.run = log_in,
};

/* --- Emergency keys --- */

static enum errc create_emergency_key(struct task *task) {
    struct in *in = task->in;
    const char *usual = credentials_account(task->service->credentials);
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    char time[ISO_TIME];

    in->account = in->account[0] == '\0' && usual != NULL ? usual : in->account;
    if (!account_is_valid(in->account)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "An emergency key needs an account of twelve digits: run `redoubt "
                       "access-key emergency --account ID`.");
    }
    if (keyring_is_sealed(task->service->keyring)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "This node is sealed. Run `redoubt key unseal`, or ask another node.");
    }
    task->record.account = session.account = op_lend(in->account);
    const enum errc code = issue(task, &session, EMERGENCY_SECONDS, &issued);
    if (code != OK) {
        return code;
    }
    iso_time(issued->credentials.expiration.value, time);
    buf_printf(&task->record.results, "{\"accessKeyId\":\"%s\",\"expiration\":\"%s\"}\n",
               issued->credentials.access_key_id, time);
    write_credentials(task->body, &issued->credentials);
    buf_printf(task->body, ",\"AccountId\":\"%s\",\"Version\":1}", in->account);
    return OK;
}

/* This is never forwarded, so that a sealed node cannot get a key from an unsealed node. */
const struct op op_admin_create_emergency_key = {
    ADMIN_OP(WRITE, "CreateEmergencyKey", "POST /v1/emergency-key", VIA_SOCKET),
    .summary = "Issue credentials of an account's root that last an hour",
    .in = &emergency_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.needs_audit_sink = true,
    .admin.run = create_emergency_key,
};
