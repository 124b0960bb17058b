/* CreateSession: issues temporary credentials of a role to the holder of an X.509 certificate.
 *
 * The operation only reads the directory, so it works in every region that shares the identities,
 * also while their home is lost. Until the certificate's chain is verified, no error depends on
 * which trust anchors, profiles or roles exist. */
#include "api/access/certificate_caller.h"
#include "api/rolesanywhere/anywhere_resource.h"
#include "api/rolesanywhere/certificate_session.h"
#include "api/rolesanywhere/machine_trust.h"
#include "base/bytes.h"
#include "base/iso_time.h"
#include "model/partition.h"
#include "storage/directory.h"

#include <string.h>

#define IN(X)                                                                                      \
    X(STR, anchor_arn, "trustAnchorArn", F_REQ | F_IN_QUERY, 20, 2048, &sts_text_rule)             \
    X(STR, profile_arn, "profileArn", F_REQ | F_IN_QUERY, 20, 2048, &sts_text_rule)                \
    X(STR, role_arn, "roleArn", F_REQ | F_IN_QUERY, 20, 2048, &sts_text_rule)                      \
    X(INT, seconds, "durationSeconds", F_NONE, 900, 43200, NULL)                                   \
    X(STR, session_name, "roleSessionName", F_NONE, 2, 64, &sts_name_rule)

/* The expiration is a string, because AWS sends it without fractions of a second. */
#define CREDENTIALS(X)                                                                             \
    OP_PLAIN(X, STR, access_key_id, "accessKeyId")                                                 \
    OP_PLAIN(X, STR, expiration, "expiration")                                                     \
    OP_PLAIN(X, SECRET, secret, "secretAccessKey")                                                 \
    X(STR, token, "sessionToken", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)
#define CREDENTIALS_FIELD(...) OP_FIELD(struct issued_keys, __VA_ARGS__)
DECLARE_SHAPE_STRUCT(issued_keys, CREDENTIALS)
OP_SHAPE(credentials, struct issued_keys, CREDENTIALS_FIELD, CREDENTIALS)

#define USER(X)                                                                                    \
    OP_PLAIN(X, STR, arn, "arn")                                                                   \
    OP_PLAIN(X, STR, id, "assumedRoleId")
#define USER_FIELD(...) OP_FIELD(struct sts_assumed_role_user, __VA_ARGS__)
OP_SHAPE(user, struct sts_assumed_role_user, USER_FIELD, USER)

#define PART(X)                                                                                    \
    OP_OF(X, STRUCT, user, "assumedRoleUser", user_shape)                                          \
    OP_OF(X, STRUCT, credentials, "credentials", credentials_shape)                                \
    OP_PLAIN(X, INT, packed, "packedPolicySize")                                                   \
    OP_PLAIN(X, STR, role_arn, "roleArn")                                                          \
    OP_PLAIN(X, STR, source_identity, "sourceIdentity")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, sets, "credentialSet", part_shape)                                              \
    OP_PLAIN(X, STR, subject_arn, "subjectArn")

OP_IN(IN)
OP_PART(PART)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_rolesanywhere_create_session = {
    READS(rolesanywhere, "CreateSession", in, out),
    .rest = {.route = "POST /sessions", .status = 201},
    .is_free = true, /* the profile and the role's trust policy decide */
    .summary = "Temporary credentials of a role for a request that is signed with a certificate",
    .gives_credentials = true,
    .is_unsigned = true, /* the operation verifies the X.509 signature itself */
    .resource = RESOURCE_ANY,
    .errors = ERRS_NONE,
};

/* --- the trust anchor and the profile --- */

/* *ret is NULL if there is no such entry. Otherwise it lives in the arena. */
static enum errc read_entry(struct op_context *context, enum directory_kind kind,
                            const char *account, const char *id,
                            const Redoubt__DirectoryEntry **ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    const enum errc code = directory_name(&name, kind, account, id)
                               ? view_directory_entry(context->view, name.text, &entry)
                               : OK;

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (entry != NULL && !op_keep(context->arena, entry)) {
        return op_no_memory(context);
    }
    *ret = entry;
    return OK;
}

/* The region in the ARN is ignored: every region that shares the identities has the entry. */
static enum errc find(struct op_context *context, enum directory_kind kind, const char *member,
                      const char *text, const Redoubt__DirectoryEntry **ret) {
    struct anywhere_arn arn;

    if (!anywhere_arn_parse(text, &arn) || arn.kind != kind) {
        return err_set(context->err, ERR_VALIDATION, "The value of %s is not the ARN of a %s.",
                       member, kind == DIRECTORY_TRUST_ANCHOR ? "trust anchor" : "profile");
    }
    return read_entry(context, kind, arn.account, arn.id, ret);
}

static enum errc check_revocation(struct op_context *context, const Redoubt__TrustAnchor *anchor,
                                  const struct pki_path *path) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < anchor->n_crl_ids; i++) {
        const Redoubt__DirectoryEntry *entry = NULL;

        code = read_entry(context, DIRECTORY_REVOCATION_LIST, anchor->resource->account,
                          anchor->crl_ids[i], &entry);
        if (code == OK && entry == NULL) {
            context->awaits_arrival = true;
            code = err_set(context->err, ERR_UNAVAILABLE,
                           "A CRL of the trust anchor has not reached %s yet. Try again.",
                           context->region);
        } else if (code == OK && entry->revocation_list->resource->enabled) {
            const ProtobufCBinaryData *data = &entry->revocation_list->data;

            code = pki_path_check_crl(path, data->data, data->len, context->err);
        }
    }
    return code;
}

static enum errc check_anchor(struct op_context *context, const struct pki_chain *chain,
                              const Redoubt__TrustAnchor *anchor) {
    const struct pki_path *path = NULL;

    if (anchor == NULL) {
        return certificate_caller_trust(context, chain, NULL, NULL, NULL);
    }
    const enum errc code = certificate_caller_trust(context, chain, anchor->certificates,
                                                    anchor->resource->account, &path);

    if (code == OK && !anchor->resource->enabled) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "The trust anchor %s is disabled. An administrator can enable it with "
                       "EnableTrustAnchor.",
                       anchor->resource->arn);
    }
    return code == OK ? check_revocation(context, anchor, path) : code;
}

static bool lists_role(const Redoubt__AnywhereProfile *profile, const char *role_arn) {
    const char *wanted = arn_behind_partition(role_arn);

    for (size_t i = 0; wanted != NULL && i < profile->n_role_arns; i++) {
        const char *listed = arn_behind_partition(profile->role_arns[i]);

        if (listed != NULL && strcmp(listed, wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* Another account's profile fails like a missing profile. */
static enum errc check_profile(struct op_context *context, const struct in *in,
                               const Redoubt__AnywhereProfile *profile, const char *account) {
    if (profile == NULL || strcmp(profile->resource->account, account) != 0 ||
        !profile->resource->enabled) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Invalid or empty profile provided. The profile must exist in the trust "
                       "anchor's account, and must be enabled.");
    }
    if (!lists_role(profile, in->role_arn)) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Unable to assume role for %s. The profile's roleArns do not list it.",
                       in->role_arn);
    }
    return OK;
}

/* Decides whether the certificate is trusted, and on which terms. */
static enum errc admit(struct op_context *context, const struct in *in,
                       const struct pki_chain *chain, struct certificate_terms *ret) {
    const Redoubt__DirectoryEntry *anchor = NULL;
    const Redoubt__DirectoryEntry *profile = NULL;
    struct machine_name machine;

    if (machine_arn_read(in->anchor_arn, &machine)) {
        return strcmp(in->profile_arn, in->anchor_arn) == 0
                   ? machine_admit(context, in->anchor_arn, in->role_arn, chain->leaf, ret)
                   : err_set(context->err, ERR_VALIDATION,
                             "A machine has no profile. Its ARN must be the value of both "
                             "trustAnchorArn and profileArn.");
    }
    enum errc code =
        find(context, DIRECTORY_TRUST_ANCHOR, "trustAnchorArn", in->anchor_arn, &anchor);

    code = code == OK ? check_anchor(context, chain, anchor != NULL ? anchor->trust_anchor : NULL)
                      : code;
    code = code == OK
               ? find(context, DIRECTORY_ANYWHERE_PROFILE, "profileArn", in->profile_arn, &profile)
               : code;
    if (code != OK) {
        return code;
    }
    CHECK(anchor != NULL);
    *ret = (struct certificate_terms){
        .account = anchor->trust_anchor->resource->account,
        .source_arn = anchor->trust_anchor->resource->arn,
        .profile = profile != NULL ? profile->anywhere_profile : NULL,
        .seconds = profile != NULL ? profile->anywhere_profile->duration_seconds : 0};
    return check_profile(context, in, ret->profile, ret->account);
}

/* --- the session --- */

static enum errc narrow(struct op_context *context, const struct certificate_terms *terms,
                        Redoubt__Session *session) {
    const Redoubt__AnywhereProfile *profile = terms->profile;

    if (profile == NULL) {
        return OK;
    }
    struct sts_policy_arn *items =
        arena_alloc(context->arena, (profile->n_managed_policy_arns + 1) * sizeof(*items));
    const struct shape_list arns = {.items = items, .n = profile->n_managed_policy_arns};
    const char *policy = profile->session_policy;

    if (items == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < arns.n; i++) {
        items[i].arn = profile->managed_policy_arns[i];
    }
    return sts_narrow(context, terms->account, policy != NULL && policy[0] != '\0' ? policy : NULL,
                      &arns, session);
}

/* Subjects are not stored. The id is derived from the certificate's subject, so that it is the same
 * in every call and region. */
static const char *subject_arn(struct op_context *context, const struct certificate_terms *terms,
                               const struct pki_certificate *certificate) {
    const char *last_colon = strrchr(terms->source_arn, ':');
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];

    CHECK(last_colon != NULL);
    digest_sha256(certificate->subject, strlen(certificate->subject), digest);
    hex_encode(digest, sizeof(digest), hex);
    return arena_printf(context->arena, "%.*s:subject/%.8s-%.4s-%.4s-%.4s-%.12s",
                        (int)(last_colon - terms->source_arn), terms->source_arn, hex, hex + 8,
                        hex + 12, hex + 16, hex + 20);
}

/* Returns NULL without memory. */
static struct issued_keys *keys_of(struct arena *arena, const struct sts_credentials *credentials) {
    struct issued_keys *keys = arena_alloc(arena, sizeof(*keys));
    char expiration[ISO_TIME];

    if (keys != NULL) {
        iso_time(credentials->expiration.value, expiration);
        *keys = (struct issued_keys){.access_key_id = credentials->access_key_id,
                                     .expiration = arena_strdup(arena, expiration),
                                     .secret = credentials->secret,
                                     .token = credentials->token};
    }
    return keys;
}

static enum errc issue(struct op_context *context, const struct in *in,
                       const struct certificate_terms *terms, const Redoubt__Role *role,
                       Redoubt__Session *session, struct part *ret) {
    const bool is_shorter = in->seconds.present && in->seconds.value < terms->seconds;
    struct sts_issued *issued = NULL;
    int64_t seconds = 0;
    enum errc code = sts_role_seconds(context, role,
                                      is_shorter ? in->seconds : op_int(terms->seconds), &seconds);

    code = code == OK ? narrow(context, terms, session) : code;
    code = code == OK ? sts_issue(context, session, seconds, &issued) : code;
    if (code == OK) {
        *ret = (struct part){.user = sts_assumed(context, role, session->name),
                             .credentials = keys_of(context->arena, &issued->credentials),
                             .packed = op_int(issued->packed.value),
                             .role_arn = in->role_arn,
                             .source_identity = session->source_identity};
    }
    return code;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct part *set = arena_alloc(context->arena, sizeof(*set));
    struct certificate_terms terms = {.profile = NULL};
    const struct pki_chain *chain = NULL;
    const Redoubt__Role *role = NULL;

    if (set == NULL) {
        return op_no_memory(context);
    }
    context->target = in->role_arn;
    enum errc code = certificate_caller_authenticate(context, &chain);

    code = code == OK ? admit(context, in, chain, &terms) : code;
    if (code != OK) {
        return code;
    }
    if (in->session_name != NULL &&
        (terms.profile == NULL || !terms.profile->accepts_session_name)) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "The profile does not accept a custom role session name. Leave out "
                       "roleSessionName, or set the profile's acceptRoleSessionName.");
    }
    session.name = op_lend(in->session_name);
    code = certificate_session_assume(context, chain->leaf, &terms, in->role_arn, &session, &role);
    code = code == OK ? issue(context, in, &terms, role, &session, set) : code;
    if (code != OK) {
        return code;
    }
    out->sets = (struct shape_list){.present = true, .items = set, .n = 1};
    out->subject_arn = subject_arn(context, &terms, chain->leaf);
    return op_done(context);
}
