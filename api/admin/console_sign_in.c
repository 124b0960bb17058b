/* The console's sign-in at an identity provider, by the authorization code flow (docs/console.md).
 *
 * No node remembers a sign-in. Each step gives the page a ticket that is encrypted under the
 * session key, so any node that shares the identities can take the next step. The page never sees
 * the PKCE verifier or the ID token, and does not choose the session's name. */
#include "api/access/lineage.h"
#include "api/access/session_keys.h"
#include "api/admin/admin.h"
#include "api/audit_identity.h"
#include "api/audit_shape.h"
#include "api/sign_in_calls.h"
#include "api/sts/web_session.h"
#include "base/iso_time.h"
#include "crypto/digest.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "net/http_call.h"

enum {
    RANDOM_BYTES = 32,
    START_MS = 30 * 60 * 1000, /* the time that a person may spend at the provider */
    CHOICE_MS = 5 * 60 * 1000, /* the time that a person has to choose a role */
    TICKET_BYTES = 64 * 1024,  /* bounds the claims of a person who has to choose */
    TICKET_TEXT = 96 * 1024,
    KEY_PAUSE_MS = 50,
    KEY_PAUSES = 100, /* a new region creates its session key within a few of these pauses */
};

#define START_LABEL  "console sign-in"
#define CHOICE_LABEL "console role choice"
#define PAGE_PATH    "/console/"

enum { SCOPE_REFUSALS_MAX = 2 };

#define IN_ISSUER(X)   IN_TEXT(X, issuer, F_UNTOLD, WEB_ISSUER_MAX)
#define IN_TICKET(X)   IN_TEXT(X, ticket, F_UNTOLD, TICKET_TEXT)
#define IN_REDIRECT(X) IN_TEXT(X, redirect_uri, F_NONE, WEB_PLACE_MAX)
#define IN_RESPONSE(X)                                                                             \
    IN_TEXT(X, code, F_UNTOLD, CODE_FLOW_CODE_MAX) IN_TEXT(X, state, F_UNTOLD, WEB_PLACE_MAX)
#define IN_ROLE(X) IN_TEXT(X, role, F_NONE, SIGN_IN_TEXT_MAX)
#define START_IN(X)                                                                                \
    IN_ISSUER(X)                                                                                   \
    IN_ACCOUNT(X)                                                                                  \
    IN_REDIRECT(X) X(INT, refusals, "scope_refusals", F_NONE, 0, SCOPE_REFUSALS_MAX, NULL)
#define FINISH_IN(X) IN_TICKET(X) IN_RESPONSE(X) IN_ISSUER(X)
#define CHOOSE_IN(X) IN_TICKET(X) IN_ROLE(X)
#define IN(X)        START_IN(X) IN_TICKET(X) IN_RESPONSE(X) IN_ROLE(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(start, START_IN)
OP_IN_SUBSET(finish, FINISH_IN)
OP_IN_SUBSET(choose, CHOOSE_IN)

#define START_OUT(X)                                                                               \
    OUT_MEMBER(X, STR, url) OUT_MEMBER(X, STR, ticket) OUT_MEMBER(X, BOOL, has_optional_scopes)
#define GRANT_OUT(X)                                                                               \
    OP_OF(X, STRUCT, credentials, "credentials", sts_credentials_shape) OUT_MEMBER(X, STR, region)
#define FINISH_OUT(X)                                                                              \
    GRANT_OUT(X) OUT_MEMBER(X, STR, ticket) OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STRS, roles)
#define OUT(X) FINISH_OUT(X) OUT_MEMBER(X, STR, url) OUT_MEMBER(X, BOOL, has_optional_scopes)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(started, START_OUT)
OP_OUT_SUBSET(finished, FINISH_OUT)
OP_OUT_SUBSET(granted, GRANT_OUT)

struct work {
    struct sign_in_call call;
    json_t *ticket; /* owned; the content of the request's ticket */
    unsigned pauses;
    int64_t offered_ms; /* when the roles were offered, or 0 if the request makes no choice */
    char name[SIGN_IN_NAME_MAX + 1];
    struct web_identity identity;
    const char *roles[SIGN_IN_RULES_MAX]; /* the person may use these roles */
    size_t n_roles;
};

static void work_fini(void *arg) {
    struct work *work = arg;

    json_decref(work->ticket);
    json_decref(work->call.claims);
}

static struct work *work_new(struct task *task) {
    struct work *work = task_work_new(task, sizeof(*work), work_fini);

    if (work != NULL) {
        throttle_payer(task->context->origin->client, work->call.client);
    }
    return work;
}

static enum errc busy(struct task *task) {
    task->record.is_skipped = true;
    return err_set(task->err, ERR_BUSY, "Too many sign-ins are in progress. Try again.");
}

/* The pipeline does not throttle these requests. They share the rate of unsigned calls to STS. */
static enum errc admit(struct task *task) {
    struct throttle *throttle = task->service->throttle;
    char payer[LIMIT_ACCOUNT + 1];

    task->record.is_quiet = true;
    throttle_payer(task->context->origin->client, payer);
    if (throttle != NULL &&
        !throttle_admits(throttle, payer, THROTTLE_identity, world_mono_ms(task->service->world))) {
        return busy(task);
    }
    return keyring_is_sealed(task->service->keyring)
               ? err_set(task->err, ERR_UNAVAILABLE,
                         "This node is sealed, so nobody can sign in here. Use another node, or "
                         "ask an administrator to run `redoubt key unseal`.")
               : OK;
}

static enum errc find_provider(struct task *task, const char *account, const char *issuer) {
    struct work *work = task->work;

    work->call.providers = task->service->web_providers; /* a reload can replace them */
    work->call.flow.provider = web_providers_find_console(work->call.providers, account, issuer);
    return work->call.flow.provider != NULL
               ? OK
               : err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                         "This node does not have that identity provider. Reload the page. All "
                         "nodes need the same file in [identity] web_providers.");
}

static enum errc call_outcome(struct task *task) {
    const struct sign_in_call *call = &((struct work *)task->work)->call;

    if (call->code == ERR_BUSY) {
        return busy(task);
    }
    if (call->code != OK && call->err.code == call->code) {
        *task->err = call->err;
    }
    return call->code;
}

/* --- Tickets --- */

static const char *encode(struct task *task, const void *data, size_t len) {
    struct buf text;

    buf_init(&text, TICKET_TEXT);
    base64url_encode(&text, data, len);
    return task_keep_text(task, &text);
}

/* Starts a ticket's JSON object. The caller adds members, and passes it to ticket_seal. */
static void ticket_begin(struct task *task, int64_t lifetime_ms, struct buf *out) {
    const struct web_provider *provider = ((struct work *)task->work)->call.flow.provider;

    buf_init(out, TICKET_BYTES);
    buf_printf(out, "{\"expires_ms\":%lld,\"account\":\"%s\"",
               (long long)task->context->now_ms + lifetime_ms, provider->account);
    audit_member_write(out, ",\"issuer\":", provider->issuer);
}

/* Releases `plain`. */
static enum errc ticket_seal(struct task *task, const char *label, struct buf *plain,
                             const char **ret) {
    struct buf sealed;

    buf_append_u8(plain, '}');
    buf_init(&sealed, TICKET_TEXT);
    enum errc code =
        plain->failed ? err_set(task->err, ERR_LIMIT_EXCEEDED,
                                "The identity provider's claims about you exceed %d bytes. Ask an "
                                "administrator to make it send fewer groups.",
                                TICKET_BYTES)
                      : session_seal_bytes(task->context, label, plain->data, plain->len, &sealed);
    if (code == OK) {
        *ret = encode(task, sealed.data, sealed.len);
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    buf_fini(plain);
    buf_fini(&sealed);
    return code;
}

static const char *ticket_text(const struct work *work, const char *member) {
    const char *text = json_string_value(json_object_get(work->ticket, member));

    return text != NULL ? text : "";
}

/* Creates the task's work from the request's ticket. */
static enum errc ticket_open(struct task *task, const char *label) {
    const char *text = ((const struct in *)task->in)->ticket;
    struct work *work = work_new(task);
    uint8_t *sealed = arena_alloc(task->arena, strlen(text) + 3);
    uint8_t *plain = NULL;
    size_t len = 0;

    if (work == NULL || sealed == NULL) {
        return ERR_NO_MEMORY;
    }
    const enum errc code = base64url_decode(text, strlen(text), sealed, &len)
                               ? session_open_bytes(task->view, task->service->keyring, label,
                                                    sealed, len, task->arena, &plain, &len)
                               : ERR_UNRECOGNIZED_CLIENT;
    if (code == ERR_UNRECOGNIZED_CLIENT) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "This sign-in did not begin at this deployment. Sign in again.");
    }
    if (code != OK) {
        return code;
    }
    work->ticket = json_guard_load(plain, len, 0, NULL);
    if (work->ticket == NULL) {
        return ERR_NO_MEMORY;
    }
    if (json_integer_value(json_object_get(work->ticket, "expires_ms")) <= task->context->now_ms) {
        return err_set(task->err, ERR_ACCESS_DENIED, "This sign-in has expired. Sign in again.");
    }
    return find_provider(task, ticket_text(work, "account"), ticket_text(work, "issuer"));
}

/* --- StartConsoleSignIn --- */

static const char *random_text(struct task *task) {
    uint8_t bytes[RANDOM_BYTES];

    world_random(task->service->world, bytes, sizeof(bytes));
    const char *text = encode(task, bytes, sizeof(bytes));
    wipe(bytes, sizeof(bytes));
    return text;
}

/* Keycloak lists the scopes of all applications in a realm, and refuses those that the console's
 * client lacks. After each invalid_scope the page asks for fewer: first without "groups", and then
 * only for "openid". Returns true if a further attempt could leave out more. */
static bool narrow_scopes(struct web_endpoints *endpoints, int64_t refusals) {
    for (int64_t i = 0; i < refusals; i++) {
        char *groups = strstr(endpoints->scopes, " groups");

        *(groups != NULL ? groups : endpoints->scopes + strlen("openid")) = '\0';
    }
    return strcmp(endpoints->scopes, "openid") != 0;
}

static enum errc write_start(struct task *task) {
    struct work *work = task->work;
    struct code_flow flow = work->call.flow;
    struct out *out = task->out;
    struct buf text;
    const enum errc code = call_outcome(task);

    if (code != OK) {
        return code;
    }
    if (!session_keys_exist(task->view) && work->pauses++ < KEY_PAUSES) {
        return task_pause(task, KEY_PAUSE_MS, write_start);
    }
    out->has_optional_scopes = op_bool(
        narrow_scopes(&work->call.endpoints, ((const struct in *)task->in)->refusals.value) &&
        flow.provider->console.scopes == NULL);
    flow.state = random_text(task);
    flow.nonce = random_text(task);
    flow.verifier = random_text(task);
    buf_init(&text, CODE_FLOW_REQUEST);
    code_flow_write_redirect(work->call.providers, &flow, &work->call.endpoints, &text);
    flow.redirect_uri = task_keep_text(task, &text);
    if (flow.state == NULL || flow.nonce == NULL || flow.verifier == NULL ||
        flow.redirect_uri == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_init(&text, CODE_FLOW_REQUEST);
    code_flow_write_url(&flow, &work->call.endpoints, &text);
    out->url = task_keep_text(task, &text);
    if (out->url == NULL) {
        return ERR_NO_MEMORY;
    }
    ticket_begin(task, START_MS, &text);
    audit_member_write(&text, ",\"redirect_uri\":", flow.redirect_uri);
    buf_printf(&text, ",\"state\":\"%s\",\"nonce\":\"%s\",\"verifier\":\"%s\"", flow.state,
               flow.nonce, flow.verifier);
    return ticket_seal(task, START_LABEL, &text, &out->ticket);
}

/* A node does not know the names by which browsers reach it. The provider compares the address
 * with the client's registered addresses. */
static bool is_console_address(const char *address) {
    const size_t len = strlen(address);
    struct http_url url;
    struct err ignored;

    return len > strlen(PAGE_PATH) && strcmp(address + len - strlen(PAGE_PATH), PAGE_PATH) == 0 &&
           http_url_read(address, &url, &ignored) == OK && !url.has_query &&
           (url.is_https || url.is_loopback);
}

static enum errc start(struct task *task) {
    const struct in *in = task->in;
    struct work *work = work_new(task);
    const enum errc code =
        work != NULL ? find_provider(task, in->account, in->issuer) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    if (!is_console_address(in->redirect_uri)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"redirect_uri\" must be the console's address, https://HOST" PAGE_PATH
                       ". Only localhost and loopback addresses may use http.");
    }
    work->call.flow.redirect_uri = in->redirect_uri;
    return web_providers_endpoints(work->call.providers, work->call.flow.provider,
                                   &work->call.endpoints)
               ? write_start(task)
               : task_sign_in(task, &work->call, write_start);
}

const struct op op_admin_start_console_sign_in = {
    ADMIN_OP(READ, "StartConsoleSignIn", "POST /console/sign-in/start", VIA_PEER),
    .summary = "Begin a sign-in at an identity provider. If the provider refuses optional scopes, "
               "begin again with the number of these refusals",
    .in = &start_shape,
    .out = &started_shape,
    .admin.site = RUNS_HERE,
    .admin.check = admit,
    .admin.run = start,
};

/* --- The role and the session --- */

/* Derives the person's identity and name from verified claims, and notes both for the audit
 * trail. */
static enum errc identify(struct task *task, const json_t *claims) {
    struct work *work = task->work;
    const struct web_provider *provider = work->call.flow.provider;
    struct buf text;
    const enum errc code = web_identity_of_claims(provider->account, provider->console.client_id,
                                                  claims, task->arena, &work->identity, task->err);

    if (code != OK) {
        return code;
    }
    sign_in_name(&provider->console, claims, work->name);
    buf_init(&text, LIMIT_AUDIT_EVENTS);
    audit_identity_write(&text, &(struct audit_identity){.vouched = &work->identity});
    task->record.identity = task_keep_text(task, &text);
    task->record.account = provider->account;
    task->record.parameters = arena_printf(task->arena, "{\"roleSessionName\":\"%s\"}", work->name);
    return task->record.identity != NULL && task->record.parameters != NULL ? OK : ERR_NO_MEMORY;
}

/* No node remembers that a ticket was used. A sign-out from any of its roles makes it void, because
 * the ticket would otherwise undo the sign-out. */
static enum errc check_sign_outs(struct task *task, const Redoubt__Session *session) {
    const int64_t offered_ms = ((const struct work *)task->work)->offered_ms;
    const enum errc code =
        offered_ms != 0 ? lineage_check_since(task->view, session, offered_ms) : OK;

    return code == ERR_EXPIRED_TOKEN
               ? err_set(task->err, ERR_ACCESS_DENIED,
                         "You were signed out after this sign-in began. Sign in again.")
               : code;
}

/* Lists the roles that fit the person's groups and whose trust policies allow the person. */
static enum errc find_roles(struct task *task, const json_t *claims) {
    struct work *work = task->work;
    const char *roles[SIGN_IN_RULES_MAX];
    size_t fitting = 0;
    enum errc code = identify(task, claims);

    if (code == OK) {
        code =
            sign_in_roles(&work->call.flow.provider->console, claims, roles, &fitting, task->err);
    }
    for (size_t i = 0; code == OK && i < fitting; i++) {
        struct web_session session;
        code = web_session_prepare(task->context, &work->identity, roles[i], work->name, &session);
        if (code == OK) {
            work->roles[work->n_roles++] = roles[i];
            code = check_sign_outs(task, &session.session);
        } else if (code == ERR_ACCESS_DENIED) {
            code = OK;
        }
    }
    if (code == OK && work->n_roles == 0) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "Your groups give you the role %s, but the role does not exist or its trust "
                       "policy does not allow you. Ask an administrator to allow "
                       "sts:AssumeRoleWithWebIdentity for %s.",
                       roles[0], work->identity.provider);
    }
    return code;
}

static enum errc issue(struct task *task, const char *role) {
    struct work *work = task->work;
    struct web_session prepared;
    struct sts_issued *issued = NULL;
    char time[ISO_TIME];
    struct buf text;
    enum errc code =
        web_session_prepare(task->context, &work->identity, role, work->name, &prepared);

    /* A sign-out of the session then names the ticket's time, even if this node's clock lags. */
    if (code == OK && work->offered_ms != 0) {
        code = lineage_begin(task->context, &prepared.session, work->offered_ms);
    }
    code =
        code == OK ? sts_issue(task->context, &prepared.session, prepared.seconds, &issued) : code;
    if (code != OK) {
        return code;
    }
    iso_time(issued->credentials.expiration.value, time);
    buf_printf(&task->record.results, "{\"accessKeyId\":\"%s\",\"expiration\":\"%s\"}\n",
               issued->credentials.access_key_id, time);
    *(struct out *)task->out =
        (struct out){.credentials = &issued->credentials, .region = task->service->region};
    buf_init(&text, LIMIT_ADMIN_BODY);
    audit_member_write(&text, "{\"roleArn\":", role);
    buf_printf(&text, ",\"roleSessionName\":\"%s\"}", work->name);
    task->record.parameters = task_keep_text(task, &text);
    return task->record.parameters != NULL ? OK : ERR_NO_MEMORY;
}

/* --- FinishConsoleSignIn --- */

static enum errc offer_roles(struct task *task) {
    struct work *work = task->work;
    const char *ticket = NULL;
    struct buf text;

    ticket_begin(task, CHOICE_MS, &text);
    buf_append_str(&text, ",\"claims\":");
    text.failed = !json_text_write(&text, work->call.claims, JSON_COMPACT) || text.failed;
    const enum errc code = ticket_seal(task, CHOICE_LABEL, &text, &ticket);
    if (code != OK) {
        return code;
    }
    task->record.is_skipped = true; /* ChooseConsoleRole records the sign-in */
    *(struct out *)task->out =
        (struct out){.ticket = ticket,
                     .name = work->name,
                     .roles = {.present = true, .items = work->roles, .n = work->n_roles}};
    return OK;
}

static enum errc decide(struct task *task) {
    const struct work *work = task->work;
    const enum errc code = find_roles(task, work->call.claims);

    if (code != OK) {
        return code;
    }
    return work->n_roles == 1 ? issue(task, work->roles[0]) : offer_roles(task);
}

/* A trust policy may have changed during the call, so the decision waits for current state. */
static enum errc redeemed(struct task *task) {
    const enum errc code = call_outcome(task);

    return code == OK ? task_read(task, decide) : code;
}

static enum errc finish(struct task *task) {
    const struct in *in = task->in;
    const enum errc code = ticket_open(task, START_LABEL);

    if (code != OK) {
        return code;
    }
    struct work *work = task->work;
    struct code_flow *flow = &work->call.flow;
    const char *state = ticket_text(work, "state");
    if (strlen(in->state) != strlen(state) || !digest_equal(in->state, state, strlen(state))) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "The identity provider's response belongs to another sign-in: its state "
                       "does not match. Sign in again.");
    }
    if (in->code[0] == '\0') {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The identity provider's response has no code. Sign in again.");
    }
    flow->redirect_uri = ticket_text(work, "redirect_uri");
    flow->nonce = ticket_text(work, "nonce");
    flow->verifier = ticket_text(work, "verifier");
    flow->code = in->code;
    flow->issuer = in->issuer;
    return task_sign_in(task, &work->call, redeemed);
}

const struct op op_admin_finish_console_sign_in = {
    ADMIN_OP(WRITE, "FinishConsoleSignIn", "POST /console/sign-in/finish", VIA_PEER),
    .summary = "Exchange an identity provider's code for temporary credentials, or for a list of "
               "roles",
    .in = &finish_shape,
    .out = &finished_shape,
    .admin.event = "ConsoleLogin",
    .admin.site = RUNS_HERE,
    .admin.needs_audit_sink = true,
    .admin.check = admit,
    .admin.run = finish,
};

/* --- ChooseConsoleRole --- */

static enum errc choose(struct task *task) {
    const struct in *in = task->in;
    enum errc code = ticket_open(task, CHOICE_LABEL);
    struct work *work = task->work;

    if (code == OK) {
        work->offered_ms =
            json_integer_value(json_object_get(work->ticket, "expires_ms")) - CHOICE_MS;
        code = find_roles(task, json_object_get(work->ticket, "claims"));
    }
    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < work->n_roles; i++) {
        if (strcmp(work->roles[i], in->role) == 0) {
            return issue(task, work->roles[i]);
        }
    }
    return err_set(task->err, ERR_ACCESS_DENIED,
                   "You may not use the role %s. Choose one of the roles that were offered.",
                   in->role);
}

const struct op op_admin_choose_console_role = {
    ADMIN_OP(WRITE, "ChooseConsoleRole", "POST /console/sign-in/choose", VIA_PEER),
    .summary = "Get temporary credentials of one of the roles that a sign-in has offered",
    .in = &choose_shape,
    .out = &granted_shape,
    .admin.event = "ConsoleLogin",
    .admin.site = RUNS_HERE,
    .admin.needs_audit_sink = true,
    .admin.check = admit,
    .admin.run = choose,
};
