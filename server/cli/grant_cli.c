/* `redoubt access grant` and `access revoke` give access to a prefix or to one secret, without a
 * policy file. A grant is an inline policy. Its document must equal the one that the console writes
 * (console/src/access/grant.ts), member for member, or the console will not show it as a grant. */
#include "server/cli/grant_cli.h"

#include "base/bytes.h"
#include "base/print.h"
#include "base/shell.h"
#include "crypto/digest.h"
#include "model/json_guard.h"
#include "model/secret_id.h"
#include "net/curl_library.h"
#include "server/cli/default_account.h"
#include "server/cli/identity_client.h"

#include <ctype.h>

enum { POLICY_MAX = 16 * 1024, POLICY_NAME_MAX = 128, NAME_DIGEST = 6 };

enum errc grant_check(struct cli *cli, struct err *err) {
    const char *secret = arg_text(cli, "secret");
    size_t n = 0;

    (void)arg_words(cli, "secret", &n);
    if (n > 1) {
        return cli_usage(cli, err, "give --secret once, and add more with `redoubt access grant`");
    }
    if (secret == NULL) {
        return arg_on(cli, "write") ? cli_usage(cli, err, "--write needs --secret") : OK;
    }
    const size_t len = strcspn(secret, "*");
    char name[LIMIT_SECRET_ID + 1];

    (void)snprintf(name, sizeof(name), "%.*s", (int)len, secret);
    /* "team/" is a valid name, but a person who types it means the folder. */
    return len > 0 && len < sizeof(name) && secret_name_is_valid(name) &&
                   (secret[len] == '*' ? secret[len + 1] == '\0' : secret[len - 1] != '/')
               ? OK
               : cli_usage(cli, err,
                           "'%.600s' must be the name of one secret, or a prefix and a final *, "
                           "such as 'team/*'",
                           secret);
}

/* Tags, resource policies, rotation, replication and a change of the KMS key are left out, because
 * each of them can pass a secret or a right on to others. The question marks match the end of an
 * ARN, so that the prefix "db-" does not cover the secret "db". */
static json_t *policy_of(const char *account, const char *secret, bool writes) {
    AUTO(json_text_release)
    json_t *arn = json_sprintf("arn:aws:secretsmanager:*:%s:secret:%s-??????", account, secret);
    json_t *use = json_pack(
        "{ss s[ssss s*s*s*] sO}", "Effect", "Allow", "Action", "secretsmanager:GetSecretValue",
        "secretsmanager:DescribeSecret", "secretsmanager:ListSecretVersionIds",
        "redoubt:BrowseSecrets", writes ? "secretsmanager:PutSecretValue" : NULL,
        writes ? "secretsmanager:UpdateSecretVersionStage" : NULL,
        writes && strchr(secret, '*') != NULL ? "secretsmanager:CreateSecret" : NULL, "Resource",
        arn);
    json_t *update =
        writes ? json_pack("{ss ss sO s{s{ss ss}}}", "Effect", "Allow", "Action",
                           "secretsmanager:UpdateSecret", "Resource", arn, "Condition", "Null",
                           "secretsmanager:KmsKeyId", "true", "secretsmanager:Type", "true")
               : NULL;
    json_t *keys = json_pack("{ss so so s{s{ss} s{sO}}}", "Effect", "Allow", "Action",
                             writes ? json_pack("[ss]", "kms:Decrypt", "kms:GenerateDataKey")
                                    : json_string("kms:Decrypt"),
                             "Resource", json_sprintf("arn:aws:kms:*:%s:key/*", account),
                             "Condition", "StringLike", "kms:ViaService", "secretsmanager.*",
                             "ArnLike", "kms:EncryptionContext:SecretARN", arn);

    return json_pack("{ss s[o o* o]}", "Version", "2012-10-17", "Statement", use, update, keys);
}

struct grant {
    const char *account, *holder, *name; /* grant_give explains `holder` */
};

/* Calls IAM to "Get", "Put" or "Delete" the grant's policy. The policy's name depends only on the
 * secrets, so a grant replaces the earlier one and `access revoke` can find it. */
static enum errc call_iam(struct cli *cli, struct grant grant, const char *verb,
                          const char *document, json_t **ret, struct err *err) {
    const char *secret = arg_text(cli, "secret");
    char operation[32], member[16], policy[POLICY_NAME_MAX], hex[2 * NAME_DIGEST + 1];
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(secret, strlen(secret), digest);
    hex_encode(digest, NAME_DIGEST, hex);
    (void)snprintf(policy, sizeof(policy), "grant-%.64s-%s", secret, hex);
    for (char *at = strpbrk(policy, "/*"); at != NULL; at = strpbrk(at, "/*")) {
        *at = '.';
    }
    (void)snprintf(operation, sizeof(operation), "%s%sPolicy", verb, grant.holder);
    (void)snprintf(member, sizeof(member), "%sName", grant.holder);
    AUTO(json_text_release)
    json_t *request = MEMBERS(member, grant.name, "PolicyName", policy, "PolicyDocument", document);
    const enum errc code =
        identities_send(cli, "ChangeIdentities", operation, grant.account, request, ret, err);

    if (code == OK && ret == NULL) {
        out_text(cli, "policy", policy);
    }
    return code;
}

/* Puts the grant's policy, or deletes it if `document` is NULL. *ret_former is the policy that was
 * there before, or NULL. The caller owns it, also after an error. */
static enum errc change_policy(struct cli *cli, struct grant grant, const char *document,
                               json_t **ret_former, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    const enum errc code = call_iam(cli, grant, "Get", NULL, &answer, err);

    if (code == OK) {
        char *text = curl_easy_unescape(NULL, member_text(answer, "PolicyDocument"), 0, NULL);

        *ret_former = text != NULL ? json_guard_load(text, strlen(text), 0, NULL) : NULL;
        curl_free(text);
        if (*ret_former == NULL) {
            return err_set(err, ERR_MALFORMED, "the server's response contains no policy");
        }
    } else if (code != ERR_RESOURCE_NOT_FOUND) {
        return code;
    }
    return call_iam(cli, grant, document != NULL ? "Put" : "Delete", document, NULL, err);
}

/* Prints how to get back to the policy `former`, which is NULL if there was no grant. */
static void print_undo(struct cli *cli, FILE *notes, struct grant grant, const json_t *former) {
    const char *secret = arg_text(cli, "secret");
    const bool has_account = arg_given(cli, "account");
    AUTO(json_text_release) json_t *reader = policy_of(grant.account, secret, false);
    AUTO(json_text_release) json_t *writer = policy_of(grant.account, secret, true);
    const bool wrote = json_equal(former, writer) != 0;

    if (former != NULL && !wrote && json_equal(former, reader) == 0) {
        print(notes, "Somebody had edited the grant's policy. Its former document was:\n");
        (void)json_dumpf(former, notes, JSON_COMPACT | JSON_ENSURE_ASCII);
        print(notes, "\n");
        return;
    }
    print(notes, "To undo it: redoubt access %s --secret %s --%c%s %s%s%s%s\n",
          former != NULL ? "grant" : "revoke", SHELL(secret),
          tolower((unsigned char)grant.holder[0]), SHELL(grant.holder + 1), SHELL(grant.name),
          wrote ? " --write" : "", has_account ? " --account " : "",
          has_account ? SHELL(grant.account) : "");
}

enum errc grant_give(struct cli *cli, const char *account, const char *holder, const char *name,
                     struct err *err) {
    const char *secret = arg_text(cli, "secret");
    const struct grant grant = {account, holder, name};
    const bool writes = arg_on(cli, "write");
    AUTO(json_text_release) json_t *former = NULL;
    AUTO(json_text_release) json_t *policy = policy_of(account, secret, writes);
    FILE *notes = arg_on(cli, "env") ? stderr : cli_notes(cli);
    AUTO(buf_fini) struct buf text;
    struct err why;

    buf_init(&text, POLICY_MAX);
    const bool is_written = policy != NULL && json_text_write(&text, policy, JSON_COMPACT);

    buf_append_u8(&text, '\0');
    if (!is_written || text.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const enum errc code = change_policy(cli, grant, (char *)text.data, &former, &why);

    if (code != OK) {
        return err_set(err, code, "cannot grant %.600s to %.128s: %.800s%s", secret, name,
                       why.message,
                       strstr(why.message, "policy size") != NULL
                           ? ". Revoke another grant, or grant to a group and add the user to it"
                           : "");
    }
    print(notes,
          "%s %s may now %s %s %s.\n"
          "The grant covers replicas, and KMS keys whose policy delegates to the account.\n",
          holder, name,
          !writes                       ? "list and read"
          : strchr(secret, '*') != NULL ? "list, read, write and create, but not delete,"
                                        : "list, read and write, but not delete,",
          strchr(secret, '*') != NULL ? "the secrets" : "the secret", secret);
    if (json_equal(former, policy) != 0) {
        print(notes, "That grant existed already, so nothing has changed.\n");
    } else {
        print_undo(cli, notes, grant, former);
    }
    return OK;
}

static const char *holder_of(const struct cli *cli, const char **ret_name) {
    static const char *const holders[][2] = {
        {"user", "User"}, {"role", "Role"}, {"group", "Group"}};
    const size_t i = arg_given(cli, "user") ? 0 : arg_given(cli, "role") ? 1 : 2;

    *ret_name = arg_text(cli, holders[i][0]);
    return holders[i][1];
}

static enum errc run_grant(struct cli *cli, struct err *err) {
    const char *name, *holder = holder_of(cli, &name);
    char account[LIMIT_ACCOUNT + 1];
    const enum errc code = default_account(cli, account, err);

    return code == OK ? grant_give(cli, account, holder, name, err) : code;
}

static enum errc run_revoke(struct cli *cli, struct err *err) {
    const char *name, *holder = holder_of(cli, &name), *secret = arg_text(cli, "secret");
    char account[LIMIT_ACCOUNT + 1];
    const struct grant grant = {account, holder, name};
    AUTO(json_text_release) json_t *former = NULL;
    enum errc code = default_account(cli, account, err);

    code = code == OK ? change_policy(cli, grant, NULL, &former, err) : code;
    if (code == OK) {
        print(cli_notes(cli), "Revoked the grant of %s from %s. Other policies still apply.\n",
              secret, name);
        print_undo(cli, cli_notes(cli), grant, former);
    }
    return code == ERR_RESOURCE_NOT_FOUND
               ? err_set(err, code,
                         "nothing was revoked, because no command has granted '%.600s' to %.128s "
                         "in the account %s. To see the policies: redoubt %c%s show %s",
                         secret, name, account, tolower((unsigned char)holder[0]),
                         SHELL(holder + 1), SHELL_OPERAND(name))
               : code;
}

#define GRANT_ARGS                                                                                 \
    OPT(ARG_SECRET, "secret", "NAME", "A secret's name, or a prefix that ends with *",             \
        IS_REQUIRED, IS_REPEATED),                                                                 \
        OPT(ARG_TEXT, "user", "NAME", "The user", IS_REQUIRED, .group = 1),                        \
        OPT(ARG_TEXT, "role", "NAME", "The role", .group = 1),                                     \
        OPT(ARG_TEXT, "group", "NAME", "The group", .group = 1)

const struct command grant_commands[] = {
    {.words = "access grant",
     .works_anywhere = true,
     .summary = "Let a user, role or group read or write a prefix or one secret",
     .description =
         "The grant never allows deleting secrets, or changing their tags, rotation, "
         "replicas, resource policies or KMS keys. It replaces this command's earlier "
         "grant of the same name or prefix.\n"
         "`redoubt secret list` and the console show the granted secrets. ListSecrets "
         "is not granted, because it would show all secrets of the account.\n"
         "If the policy of a secret's KMS key does not delegate to the account, that policy or a "
         "grant of the key must also allow kms:Decrypt, and for writing kms:GenerateDataKey.",
     .args = ARGS(GRANT_ARGS, OPT_GRANT_WRITE, OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "--secret 'team/*' --user alice --write",
     .check = grant_check,
     .run = run_grant},
    {.words = "access revoke",
     .works_anywhere = true,
     .summary = "Undo `access grant` or `user create --secret`",
     .args = ARGS(GRANT_ARGS, OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "--secret 'team/*' --user alice",
     .check = grant_check,
     .run = run_revoke},
    {0}};
