#include "server/setup/machine_role.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "model/secret_id.h"
#include "server/cli/identity_client.h"

enum { POLICY_MAX = 64 * 1024, POLICY_NAME_MAX = 128, NAME_DIGEST = 6 };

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

/* Calls an operation of IAM, with a policy as the text of the request's member `member`. */
static enum errc send_policy(struct cli *cli, const char *account, const char *operation,
                             json_t *request, const char *member, const json_t *policy,
                             struct err *err) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, POLICY_MAX);
    if (policy == NULL || !json_text_write(&text, policy, JSON_COMPACT)) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "the policy is too large");
    }
    member_set(request, member, json_stringn((const char *)text.data, text.len));
    return identities_send(cli, "ChangeIdentities", operation, account, request, NULL, err);
}

/* Another command may create the same role at the same time. */
enum errc machine_role_create(struct cli *cli, const char *account, const char *role,
                              struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("RoleName", role);
    enum errc code =
        identities_send(cli, "ChangeIdentities", "GetRole", account, request, NULL, err);

    if (code != ERR_RESOURCE_NOT_FOUND) {
        return code;
    }
    AUTO(json_text_release)
    json_t *trust = json_pack(
        "{ss s[{ss s{ss} s[sss] s{s{so}}}]}", "Version", "2012-10-17", "Statement", "Effect",
        "Allow", "Principal", "Service", "rolesanywhere.amazonaws.com", "Action", "sts:AssumeRole",
        "sts:TagSession", "sts:SetSourceIdentity", "Condition", "ArnLike", "aws:SourceArn",
        json_sprintf("arn:*:rolesanywhere:*:%s:machine/*", account));

    member_set_text(request, "Description", "For enrolled machines");
    code = send_policy(cli, account, "CreateRole", request, "AssumeRolePolicyDocument", trust, err);
    return code != OK && strcmp(cli->server.refusal, "exists") == 0 ? OK : code;
}

/* The name depends only on the list of secrets, so repeating a command replaces its own policy. */
static void write_policy_name(char *const *secrets, size_t n, char out[POLICY_NAME_MAX]) {
    struct digest_stream *stream = digest_stream_new();
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * NAME_DIGEST + 1];

    for (size_t i = 0; i < n; i++) {
        digest_stream_add(stream, secrets[i], strlen(secrets[i]) + 1);
    }
    digest_stream_end(stream, digest);
    digest_stream_free(stream);
    hex_encode(digest, NAME_DIGEST, hex);
    (void)snprintf(out, POLICY_NAME_MAX, "redoubt-read-%.64s-%s", secrets[0], hex);
    for (char *at = strpbrk(out, "/*"); at != NULL; at = strpbrk(at, "/*")) {
        *at = '.';
    }
}

/* The second statement lets Secrets Manager use a customer's key for these secrets, and nothing
 * else. The key's own policy must still allow that. */
enum errc machine_role_allow(struct cli *cli, const char *account, const char *role,
                             char *const *secrets, size_t n, struct err *err) {
    AUTO(json_text_release) json_t *arns = json_array();
    char name[POLICY_NAME_MAX];

    for (size_t i = 0; i < n; i++) {
        CHECK(json_array_append_new(arns, json_sprintf("arn:*:secretsmanager:*:%s:secret:%s-??????",
                                                       account, secrets[i])) == 0);
    }
    AUTO(json_text_release)
    json_t *read =
        json_pack("{ss s[ss] sO}", "Effect", "Allow", "Action", "secretsmanager:GetSecretValue",
                  "secretsmanager:DescribeSecret", "Resource", arns);
    AUTO(json_text_release)
    json_t *decrypt =
        json_pack("{ss ss ss s{s{ss sO}}}", "Effect", "Allow", "Action", "kms:Decrypt", "Resource",
                  "*", "Condition", "StringLike", "kms:ViaService", "secretsmanager.*",
                  "kms:EncryptionContext:SecretARN", arns);
    AUTO(json_text_release)
    json_t *policy = json_pack("{ss s[OO]}", "Version", "2012-10-17", "Statement", read, decrypt);

    write_policy_name(secrets, n, name);
    AUTO(json_text_release) json_t *request = MEMBERS("RoleName", role, "PolicyName", name);
    struct err why;
    const enum errc code =
        send_policy(cli, account, "PutRolePolicy", request, "PolicyDocument", policy, &why);

    if (code == ERR_LIMIT_EXCEEDED || (code != OK && strstr(why.message, "policy size") != NULL)) {
        return err_set(err, code,
                       "cannot extend the role %s: %.400s. Name the secrets with a pattern such as "
                       "'app/*', or delete inline policies that the role no longer needs",
                       role, why.message);
    }
    return code == OK ? OK
                      : err_set(err, code, "cannot extend the role %s: %.800s", role, why.message);
}
