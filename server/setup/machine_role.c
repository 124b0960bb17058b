#include "server/setup/machine_role.h"

#include "base/bytes.h"
#include "model/secret_id.h"
#include "server/cli/identity_client.h"

#include <stdlib.h>

#define POLICY_NAME "redoubt-machine-secrets"
#define READ_SID    "ReadSecrets"
#define DECRYPT_SID "DecryptSecrets"
#define SECRET_KEY  "kms:EncryptionContext:SecretARN"

enum { POLICY_MAX = 64 * 1024 };

bool machine_role_secret_is_valid(const char *secret) {
    char name[LIMIT_SECRET_ID + 1];

    if (snprintf(name, sizeof(name), "%s", secret) >= (int)sizeof(name)) {
        return false;
    }
    for (char *star = strchr(name, '*'); star != NULL; star = strchr(star, '*')) {
        *star = 'x';
    }
    return secret_name_is_valid(name);
}

/* Takes ownership of `request`. `ret` may be NULL. */
static enum errc call_iam(struct cli *cli, const char *account, const char *operation,
                          json_t *request, json_t **ret, struct err *err) {
    const enum errc code =
        identities_send(cli, "ChangeIdentities", operation, account, request, ret, err);

    json_decref(request);
    return code;
}

/* Sends a request with a policy as the text of its member `member`. Takes ownership of `request`.
 */
static enum errc send_policy(struct cli *cli, const char *account, const char *operation,
                             json_t *request, const char *member, const json_t *policy,
                             struct err *err) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, POLICY_MAX);
    if (policy == NULL || !json_text_write(&text, policy, JSON_COMPACT)) {
        json_decref(request);
        return err_set(
            err, ERR_LIMIT_EXCEEDED,
            "the role's policy would be too large. Name the secrets with a pattern, such "
            "as 'app/*'");
    }
    member_set(request, member, json_stringn((const char *)text.data, text.len));
    return call_iam(cli, account, operation, request, NULL, err);
}

enum errc machine_role_create(struct cli *cli, const char *account, const char *role,
                              struct err *err) {
    const enum errc code = call_iam(cli, account, "GetRole", MEMBERS("RoleName", role), NULL, err);

    if (code != ERR_RESOURCE_NOT_FOUND) {
        return code;
    }
    AUTO(json_text_release)
    json_t *trust = json_pack(
        "{ss s[{ss s{ss} s[sss] s{s{so}}}]}", "Version", "2012-10-17", "Statement", "Effect",
        "Allow", "Principal", "Service", "rolesanywhere.amazonaws.com", "Action", "sts:AssumeRole",
        "sts:TagSession", "sts:SetSourceIdentity", "Condition", "ArnLike", "aws:SourceArn",
        json_sprintf("arn:*:rolesanywhere:*:%s:machine/*", account));

    return send_policy(cli, account, "CreateRole",
                       MEMBERS("RoleName", role, "Description", "For enrolled machines"),
                       "AssumeRolePolicyDocument", trust, err);
}

/* IAM returns policies percent-encoded. The result is NULL if the text is not a JSON object. */
static json_t *decode_policy(const char *text) {
    AUTO(buf_fini) struct buf plain;
    json_t *policy = NULL;

    buf_init(&plain, POLICY_MAX);
    while (*text != '\0') {
        uint8_t byte = (uint8_t)*text;
        const bool is_escape =
            byte == '%' && strnlen(text, 3) == 3 && hex_decode(text + 1, 2, &byte, 1);

        buf_append_u8(&plain, byte);
        text += is_escape ? 3 : 1;
    }
    return !plain.failed && json_text_parse(plain.data, plain.len, &policy, NULL) == OK ? policy
                                                                                        : NULL;
}

/* The second statement lets Secrets Manager use a customer's key for these secrets, and nothing
 * else. The key's own policy must still allow that. */
static json_t *empty_policy(void) {
    return json_pack("{ss s[{ss ss s[ss] s[]} {ss ss ss ss s{s{ss s[]}}}]}", "Version",
                     "2012-10-17", "Statement", "Sid", READ_SID, "Effect", "Allow", "Action",
                     "secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret", "Resource",
                     "Sid", DECRYPT_SID, "Effect", "Allow", "Action", "kms:Decrypt", "Resource",
                     "*", "Condition", "StringLike", "kms:ViaService", "secretsmanager.*",
                     SECRET_KEY);
}

static json_t *find_statement(const json_t *policy, const char *sid) {
    json_t *statement;
    size_t i;

    json_array_foreach(member_get(policy, "Statement"), i, statement) {
        if (member_is(statement, "Sid", sid)) {
            return statement;
        }
    }
    return NULL;
}

static void add_once(json_t *list, json_t *arn) {
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), arn) == 1) {
            return;
        }
    }
    CHECK(json_array_append(list, arn) == 0);
}

enum errc machine_role_allow(struct cli *cli, const char *account, const char *role,
                             char *const *secrets, size_t n, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code =
        call_iam(cli, account, "GetRolePolicy",
                 MEMBERS("RoleName", role, "PolicyName", POLICY_NAME), &response, err);

    if (code != OK && code != ERR_RESOURCE_NOT_FOUND) {
        return code;
    }
    AUTO(json_text_release)
    json_t *policy =
        code == OK ? decode_policy(member_text(response, "PolicyDocument")) : empty_policy();
    json_t *readable = member_get(find_statement(policy, READ_SID), "Resource");
    json_t *decryptable = json_object_get(
        member_get(find_statement(policy, DECRYPT_SID), "Condition.StringLike"), SECRET_KEY);

    if (!json_is_array(readable)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the policy " POLICY_NAME " of the role %s was changed, and has no list of "
                       "resources in a statement " READ_SID ". Add the secrets to it yourself, and "
                       "invite the machine without --secret",
                       role);
    }
    for (size_t i = 0; i < n; i++) {
        AUTO(json_text_release)
        json_t *arn =
            json_sprintf("arn:*:secretsmanager:*:%s:secret:%s-??????", account, secrets[i]);

        add_once(readable, arn);
        if (json_is_array(decryptable)) {
            add_once(decryptable, arn);
        }
    }
    return send_policy(cli, account, "PutRolePolicy",
                       MEMBERS("RoleName", role, "PolicyName", POLICY_NAME), "PolicyDocument",
                       policy, err);
}
