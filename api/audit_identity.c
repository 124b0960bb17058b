#include "api/audit_identity.h"

#include "api/audit_shape.h"
#include "base/iso_time.h"
#include "base/limits.h"
#include "model/json_text.h"

#include <string.h>

/* The parts are of a token, but for the provider's name. */
enum { VOUCHED_ID = 2 * LIMIT_WEB_TOKEN };
enum { CERTIFICATE_NAME_MAX = 1024 };

static bool is_federated(const struct caller *caller) {
    return caller->kind == CALLER_USER && caller->session_name != NULL;
}

/* The user, role or root behind a session that has a name of its own. */
static void write_issuer(struct buf *out, const struct caller *caller) {
    buf_printf(out, "\"sessionIssuer\":{\"type\":\"%s\"",
               caller->kind == CALLER_ROLE ? "Role"
               : caller->name != NULL      ? "IAMUser"
                                           : "Root");
    audit_member_write(out, ",\"principalId\":", caller->issuer_id);
    audit_member_write(out, ",\"arn\":", caller->issuer_arn);
    audit_member_write(out, ",\"accountId\":", caller->account);
    audit_member_write(out, ",\"userName\":", caller->name);
    buf_append_str(out, "},");
}

/* Of temporary credentials: whose they are, and when they were given out. */
static void write_session(struct buf *out, const struct caller *caller) {
    char time[ISO_TIME];

    iso_time(caller->issued_ms, time);
    buf_append_str(out, ",\"sessionContext\":{");
    if (caller->issuer_id != NULL) {
        write_issuer(out, caller);
    }
    if (caller->provider != NULL) {
        audit_member_write(out,
                           "\"webIdFederationData\":{\"federatedProvider\":", caller->provider);
        buf_append_str(out, "},");
    }
    buf_printf(out, "\"attributes\":{\"creationDate\":\"%s\",\"mfaAuthenticated\":\"false\"}",
               time);
    audit_member_write(out, ",\"sourceIdentity\":", caller->source_identity);
    buf_append_u8(out, '}');
}

static void write_signer(struct buf *out, const struct caller *caller, const char *invoked_by) {
    static const char *const types[] = {
        [CALLER_ROOT] = "Root", [CALLER_USER] = "IAMUser", [CALLER_ROLE] = "AssumedRole"};

    buf_printf(out, "{\"type\":\"%s\"",
               is_federated(caller) ? "FederatedUser" : types[caller->kind]);
    audit_member_write(out, ",\"principalId\":", caller->user_id);
    audit_member_write(out, ",\"arn\":", caller->arn);
    audit_member_write(out, ",\"accountId\":", caller->account);
    audit_member_write(out, ",\"accessKeyId\":", caller->access_key_id);
    if (caller->kind == CALLER_USER && !is_federated(caller)) {
        audit_member_write(out, ",\"userName\":", caller->name);
    }
    if (caller->is_temporary) {
        write_session(out, caller);
    }
    audit_member_write(out, ",\"invokedBy\":", invoked_by);
    buf_append_u8(out, '}');
}

static void write_vouched(struct buf *out, const struct web_identity *vouched) {
    struct buf id;

    buf_init(&id, VOUCHED_ID);
    buf_printf(&id, "%s:%s:%s", vouched->provider, vouched->audience, vouched->subject);
    buf_append_str(out, "{\"type\":\"WebIdentityUser\",\"principalId\":");
    json_text_string(out, id.data, id.len);
    audit_member_write(out, ",\"userName\":", vouched->subject);
    audit_member_write(out, ",\"identityProvider\":", vouched->provider);
    buf_append_u8(out, '}');
    buf_fini(&id);
}

static void write_name(struct buf *out, const char *before, const char *name) {
    buf_append_str(out, before);
    audit_text_write(out, name, strlen(name), CERTIFICATE_NAME_MAX);
}

/* Anybody can present any certificate. Only the holder of a verified one gets a user name. */
static void write_certificate(struct buf *out, const struct pki_certificate *certificate,
                              const char *account) {
    if (account != NULL) {
        audit_member_write(
            out, "{\"type\":\"X509Certificate\",\"principalId\":", certificate->serial_hex);
        audit_member_write(out, ",\"accountId\":", account);
        write_name(out, ",\"userName\":", certificate->subject);
    } else {
        buf_append_str(out, "{\"type\":\"Unknown\"");
    }
    write_name(out, ",\"certificate\":{\"subject\":", certificate->subject);
    write_name(out, ",\"issuer\":", certificate->issuer);
    buf_printf(out, ",\"serialNumber\":\"%s\",\"sha256\":\"%s\"}}", certificate->serial_hex,
               certificate->sha256);
}

void audit_identity_write(struct buf *out, const struct audit_identity *identity) {
    if (identity->certificate != NULL) {
        write_certificate(out, identity->certificate, identity->certificate_account);
    } else if (identity->vouched != NULL) {
        write_vouched(out, identity->vouched);
    } else if (identity->caller == NULL || identity->caller->kind == CALLER_NOBODY) {
        buf_append_str(out, "{\"type\":\"Unknown\"");
        audit_member_write(out, ",\"accessKeyId\":", identity->claimed_key);
        buf_append_u8(out, '}');
    } else {
        write_signer(out, identity->caller, identity->invoked_by);
    }
}
