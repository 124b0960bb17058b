#include "api/admin/console_endpoint.h"

#include "api/admin/console_links.h"
#include "api/sts/sts_session.h"
#include "base/iso_time.h"
#include "crypto/digest.h"
#include "model/json_text.h"
#include "model/partition.h"

#include <string.h>

enum { GRANT = 16 * 1024 };

struct made {
    char link[CONSOLE_LINK_TEXT + 1];
    int64_t expires_ms;
};
#define SELF struct made
static const struct json_member link_members[] = {
    {"link", MEMBER_TEXT, NEEDED(link)},
    {"expires_ms", MEMBER_COUNT, NEEDED(expires_ms)},
};
const struct json_struct console_link_json = JSON_STRUCT(link_members);
#undef SELF

/* --- a link --- */

/* Writes the userIdentity of the audit record. */
static void write_who(struct buf *out, const struct signed_ask *from, const char *key_id) {
    const char *name = from->entry != NULL ? strrchr(from->entry, '/') + 1 : NULL;

    buf_printf(out, "{\"type\":\"%s\",\"accountId\":\"%s\",\"accessKeyId\":\"%s\"",
               name != NULL ? "IAMUser" : "Root", from->account, key_id);
    if (name != NULL) {
        json_text_behind(out, ",\"userName\":", name, strlen(name));
    }
    buf_append_str(out, "}");
}

static void write_grant(struct buf *out, const char *region,
                        const struct sts_credentials *credentials) {
    char time[ISO_TIME];

    iso_time(credentials->expiration.value, time);
    json_text_behind(out, "{\"AccessKeyId\":", credentials->access_key_id,
                     strlen(credentials->access_key_id));
    json_text_behind(out, ",\"SecretAccessKey\":", credentials->secret->data,
                     credentials->secret->len);
    json_text_behind(out, ",\"SessionToken\":", credentials->token, strlen(credentials->token));
    buf_printf(out, ",\"Expiration\":\"%s\",\"Region\":\"%s\"}", time, region);
}

/* Makes the session end with the access key that asked for the link. The session borrows
 * `fingerprint`. A key of the credentials file needs one, because an operator can replace its
 * secret and keep its id. */
static void bind_to_key(const struct credentials *file, const char *key_id,
                        uint8_t fingerprint[DIGEST_SIZE], Redoubt__Session *session) {
    const struct identity *identity = credentials_find(file, key_id);

    session->parent_key = op_lend(key_id);
    if (identity != NULL) {
        credentials_fingerprint(file, identity, fingerprint);
        session->has_parent_fingerprint = true;
        session->parent_fingerprint = (ProtobufCBinaryData){DIGEST_SIZE, fingerprint};
    }
}

/* As GetSessionToken would, for whoever has signed; at the socket for the first of the
 * administrators' roots. */
static enum errc grant_session(struct op_context *context, const struct credentials *file,
                               const struct signed_ask *from, struct buf *out) {
    const struct caller caller = {.kind = from->entry != NULL ? CALLER_USER : CALLER_ROOT,
                                  .account = from->account};
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    uint8_t fingerprint[DIGEST_SIZE];
    enum errc code;

    context->caller = &caller;
    session.account = op_lend(from->account);
    session.has_person = true;
    session.person = true;
    if (from->entry != NULL) {
        session.entry = op_lend(from->entry);
        session.entry_id = op_lend(from->entry_id);
    }
    if (from->op != NULL) {
        bind_to_key(file, from->key_id, fingerprint, &session);
    }
    code =
        sts_issue(context, &session, sts_own_seconds(context, (struct opt_int){false, 0}), &issued);
    if (code == OK) {
        write_who(out, from, issued->credentials.access_key_id);
        buf_append_u8(out, '\n');
        write_grant(out, context->region, &issued->credentials);
    }
    return code;
}

static enum errc make_link(struct admin_request *admin, const struct signed_ask *from,
                           struct made *ret, struct err *err) {
    const struct service *service = admin->service;
    struct view *view = view_new(service->engine);
    struct arena arena;
    struct buf grant;
    enum errc code;

    if (view == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    buf_init(&grant, GRANT);
    struct op_context context = admin_context(admin, view, &arena, err);
    code = grant_session(&context, service->credentials, from, &grant);
    if (code == OK) {
        ret->expires_ms = context.now_ms + CONSOLE_LINK_MS;
        code = console_links_add(service->console_links, &grant, ret->link);
    }
    buf_fini(&grant);
    arena_fini(&arena);
    view_free(view);
    return code;
}

void console_link_read(struct admin_request *admin) {
    const char *administrators = admin->service->administrators;
    struct signed_ask here = {.op = NULL};
    struct made made = {.expires_ms = 0};
    struct err err;
    enum errc code;

    (void)snprintf(here.account, sizeof(here.account), "%.*s", LIMIT_ACCOUNT, administrators);
    if (admin->service->console_links == NULL || here.account[0] == '\0') {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "No account administers this region: set [api] administrators.");
        return;
    }
    if (admin->from.is_temporary) {
        admin_fail(
            admin, ERR_INVALID_REQUEST,
            "Temporary credentials cannot create a link. Sign in with them on the console's page.");
        return;
    }
    code = make_link(admin, admin->from.op != NULL ? &admin->from : &here, &made, &err);
    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
    } else {
        admin_reply_json(admin, &console_link_json, &made);
    }
    wipe(&made, sizeof(made));
}

/* --- followed --- */

void console_session_read(struct admin_request *admin) {
    struct buf grant;

    admin->is_strangers = true;
    buf_init(&grant, GRANT);
    if (admin->service->console_links != NULL &&
        console_links_take(admin->service->console_links, admin->ask.token, &grant)) {
        const size_t who = (size_t)((uint8_t *)memchr(grant.data, '\n', grant.len) - grant.data);
        const struct buf rest = {.data = grant.data + who + 1, .len = grant.len - who - 1};
        buf_init(&admin->event.who, who);
        buf_append(&admin->event.who, grant.data, who);
        admin_reply(admin, &rest);
    } else {
        admin_fail(admin, ERR_ACCESS_DENIED,
                   "This link was used already, or it is older than five minutes. Get another one: "
                   "redoubt console");
    }
    buf_fini(&grant);
}
