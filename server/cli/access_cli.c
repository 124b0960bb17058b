/* `redoubt access check`: explains whether a user or role may call an action. */
#include "api/operations/op.h"
#include "base/print.h"
#include "server/cli/default_account.h"
#include "server/command/colour.h"

/* Sets "action" in the request, and adds a prefix such as "kms:" if the user typed none. */
static enum errc set_action(struct cli *cli, struct err *err) {
    static const struct {
        enum aws_service_id service;
        const char *prefix;
    } services[] = {{AWS_SECRETSMANAGER, "secretsmanager:"},
                    {AWS_KMS, "kms:"},
                    {AWS_STS, "sts:"},
                    {AWS_IAM, "iam:"}};
    const char *action = arg_text(cli, "action");
    const char *prefix = strchr(action, ':') != NULL ? "" : NULL;

    for (size_t i = 0; prefix == NULL && i < ARRAY_LEN(services); i++) {
        prefix = op_find(services[i].service, action) != NULL ? services[i].prefix : NULL;
    }
    if (prefix == NULL && !server_has_operation(action)) {
        return cli_usage(cli, err, "%s is not a known action. `redoubt operations` lists them",
                         action);
    }
    member_set(cli->request, "action",
               json_sprintf("%s%s", prefix != NULL ? prefix : "redoubt:", action));
    return OK;
}

static enum errc explain_for(struct cli *cli, const char *arn, json_t **ret, struct err *err) {
    const char *resource = arg_given(cli, "resource") ? arg_text(cli, "resource") : "*";

    member_set_text(cli->request, "principal", arn);
    member_set_text(cli->request, "resource", strcmp(resource, "*") != 0 ? resource : NULL);
    return server_call(&cli->server, "ExplainAccess", cli->request, ret, err);
}

/* A principal without "/" or ":" is looked up as a user first, and then as a role. */
static enum errc explain(struct cli *cli, json_t **ret, struct err *err) {
    const char *name = arg_text(cli, "principal");
    const bool has_kind = strchr(name, '/') != NULL;
    char account[LIMIT_ACCOUNT + 1], arn[1024];
    enum errc code;

    if (strchr(name, ':') != NULL) {
        return explain_for(cli, name, ret, err);
    }
    code = default_account(cli, account, err);
    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < (has_kind ? 1U : 2U); i++) {
        (void)snprintf(arn, sizeof(arn), "arn:aws:iam::%s:%s%s", account,
                       has_kind ? ""
                       : i == 0 ? "user/"
                                : "role/",
                       name);
        code = explain_for(cli, arn, ret, err);
        if (code == OK || strcmp(cli->server.refusal, "not_found") != 0) {
            return code;
        }
    }
    return err_set(err, code, "account %s has no user or role %s", account, name);
}

static const char *find_sentence(const char *const (*sentences)[2], const char *word) {
    while ((*sentences)[0] != NULL && strcmp((*sentences)[0], word) != 0) {
        sentences++;
    }
    return (*sentences)[1];
}

static void print_explanation(struct cli *cli, const json_t *response) {
    static const char *const obstacles[][2] = {
        {"deny", "A statement denies the request. A denial overrides every statement that allows."},
        {"identity", "No policy of this user or role allows the request."},
        {"boundary", "The permissions boundary does not allow the request."},
        {"resource", "The secret belongs to another account, and its resource policy does not "
                     "allow the request."},
        {"key", "The secret may be read, but nothing allows kms:Decrypt on the KMS key that "
                "encrypts its value."},
        {NULL, "The request is refused {reason}"}};
    static const char *const sources[][2] = {{"own", "the inline policy {policy}"},
                                             {"group", "the policy {policy} of the group {group}"},
                                             {"attached", "the managed policy {policy}"},
                                             {"boundary", "the permissions boundary {policy}"},
                                             {"resource", "the secret's resource policy"},
                                             {NULL, "{policy}"}};
    const bool is_allowed = member_bool(response, "allowed");
    /* A "redoubt:" action can be refused for reasons other than a policy. For these actions, print
     * the server's reason instead of a text from `obstacles`. */
    const bool is_administrative = strncmp(member_text(response, "action"), "redoubt:", 8) == 0;
    const json_t *statement;
    size_t i;

    colour_print(stdout, is_allowed ? COLOUR_GREEN : COLOUR_RED, is_allowed ? "Allowed" : "Denied");
    cli_sentence(cli,
                 member_get(response, "resource") != NULL
                     ? ": {action} on {resource} for {principal}"
                     : ": {action} for {principal}",
                 NULL);
    if (!is_allowed) {
        cli_sentence(
            cli, find_sentence(obstacles, is_administrative ? "" : member_text(response, "lacks")),
            response);
    }
    json_array_foreach(member_get(response, "statements"), i, statement) {
        const char *sid = member_text(statement, "sid");
        print(stdout, "  %s by statement %d%s%s%s of ",
              member_bool(statement, "denies") ? "denied" : "allowed",
              (int)member_int(statement, "number"), sid[0] != '\0' ? " (" : "", sid,
              sid[0] != '\0' ? ")" : "");
        cli_sentence(cli, find_sentence(sources, member_text(statement, "kind")), statement);
    }
}

static enum errc run_check(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = explain(cli, &response, err);

    if (code != OK) {
        return code;
    }
    CHECK(json_object_update(response, cli->request) == 0);
    if (cli->is_json) {
        out_json(cli, response);
    } else {
        print_explanation(cli, response);
    }
    cli->status = member_bool(response, "allowed") ? cli->status : EXIT_FINDINGS;
    return OK;
}

const struct command access_commands[] = {
    {.words = "access check",
     .works_anywhere = true,
     .summary = "Explain whether a user or role may call an action",
     .description = "Shows the decision and the policy statements that apply. For GetSecretValue "
                    "it also checks the KMS key of the current value. The exit status is 0 if the "
                    "request is allowed, and 3 if it is denied.",
     .args = ARGS(OPERAND(ARG_TEXT, "principal", "PRINCIPAL",
                          "A user's or role's name, role/NAME, or an ARN"),
                  OPERAND(ARG_TEXT, "action", "ACTION",
                          "Such as GetSecretValue or secretsmanager:GetSecretValue"),
                  OPERAND(ARG_SECRET, "resource", "RESOURCE",
                          "An existing secret's name, or an ARN; omit it if the action needs none",
                          IS_OPTIONAL),
                  OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "alice GetSecretValue db/main",
     .check = set_action,
     .run = run_check},
    {0}};
