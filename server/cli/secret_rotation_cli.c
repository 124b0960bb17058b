/* The commands that control which version of a secret is current, with the caller's own rights:
 * `redoubt secret rollback`, `rotation enable` and `rotation disable`. */
#include "base/print.h"
#include "base/world.h"
#include "server/cli/secret_cli.h"
#include "server/cli/typed.h"

#include <string.h>
#include <unistd.h>

/* Returns the id of the version that has `label` in a response of DescribeSecret, or NULL. */
static const char *version_with(const json_t *secret, const char *label) {
    const json_t *labels, *item;
    const char *version;
    size_t i;

    json_object_foreach(member_get(secret, "VersionIdsToStages"), version, labels) {
        json_array_foreach(labels, i, item) {
            if (json_is_string(item) && strcmp(json_string_value(item), label) == 0) {
                return version;
            }
        }
    }
    return NULL;
}

static void report_rollback(struct cli *cli, const json_t *secret) {
    OUT_COPY(cli, secret, "ARN", "Name");
    out_text(cli, "VersionId", member_text(cli->request, "MoveToVersionId"));
    out_text(cli, "FormerVersionId", member_text(cli->request, "RemoveFromVersionId"));
    cli_sentence(cli,
                 "The version {MoveToVersionId} of {Name} is current again, in place of "
                 "{RemoveFromVersionId}.",
                 secret);
}

static enum errc get_consent(const struct cli *cli, const json_t *secret, const char *wanted,
                             struct err *err) {
    if (!member_bool(secret, "RotationEnabled")) {
        return OK;
    }
    print(stderr,
          "redoubt: %s rotates, and a rollback changes no password in the database. If a rotation "
          "has replaced the password of the version %s, logins will fail, and the next rotation "
          "can fail too, so check that the database accepts that version.\n",
          member_text(secret, "Name"), wanted);
    if (!arg_on(cli, "yes") && isatty(STDIN_FILENO) != 1) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "nothing was changed, because there is no terminal to ask on. If the "
                       "database accepts that version, run the command again with --yes");
    }
    return arg_on(cli, "yes") || typed_yes("Roll back?")
               ? OK
               : err_set(err, ERR_INVALID_REQUEST, "nothing was changed");
}

/* Removes AWSPENDING from the version that is being rolled back. If the label stayed, the next
 * rotation would treat that version as unfinished and make it current again. */
static enum errc remove_pending(struct app_client *client, const json_t *secret,
                                const char *current, struct err *err) {
    AUTO(json_text_release)
    json_t *body = MEMBERS("SecretId", member_text(secret, "ARN"), "VersionStage", "AWSPENDING",
                           "RemoveFromVersionId", current);
    const struct app_request request = {
        .target = "secretsmanager.UpdateSecretVersionStage", .body = body, .kind = APP_WRITE_ONCE};
    const char *pending = version_with(secret, "AWSPENDING");

    return pending != NULL && strcmp(pending, current) == 0
               ? secret_cli_call(client, &request, "roll back", member_text(secret, "Name"), NULL,
                                 err)
               : OK;
}

/* RemoveFromVersionId makes the request fail if somebody stores a value in between. */
static enum errc run_rollback(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *secret = NULL;
    const struct app_request describe = {
        .target = "secretsmanager.DescribeSecret", .body = cli->request, .has_no_fallback = true};
    const struct app_request move = {.target = "secretsmanager.UpdateSecretVersionStage",
                                     .body = cli->request,
                                     .kind = APP_WRITE_ONCE};
    struct secret_reference reference;
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    code = code == OK ? secret_cli_call(client, &describe, "roll back", reference.id, &secret, err)
                      : code;
    if (code != OK) {
        return code;
    }
    const char *current = version_with(secret, "AWSCURRENT");
    const char *wanted =
        arg_given(cli, "version") ? arg_text(cli, "version") : version_with(secret, "AWSPREVIOUS");

    if (wanted == NULL || current == NULL || strcmp(wanted, current) == 0) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "cannot roll back %.600s: %s. `redoubt secret history` lists the versions",
                       reference.id,
                       current == NULL  ? "no version is current"
                       : wanted == NULL ? "no version has the label AWSPREVIOUS"
                                        : "that version is current already");
    }
    member_set_text(cli->request, "SecretId", member_text(secret, "ARN"));
    member_set_text(cli->request, "VersionStage", "AWSCURRENT");
    member_set_text(cli->request, "MoveToVersionId", wanted);
    member_set_text(cli->request, "RemoveFromVersionId", current);
    code = get_consent(cli, secret, wanted, err);
    code = code == OK ? remove_pending(client, secret, current, err) : code;
    code = code == OK ? secret_cli_call(client, &move, "roll back", reference.id, NULL, err) : code;
    if (code == OK) {
        report_rollback(cli, secret);
    }
    return code;
}

/* Sends cli->request to the command's operation, and prints the response or the sentence. */
static enum errc change_rotation(struct cli *cli, const char *verb, const char *sentence,
                                 struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const struct app_request request = {
        .target = cli->command->data, .body = cli->request, .kind = APP_WRITE_ONCE};
    struct secret_reference reference;
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    code =
        code == OK ? secret_cli_call(client, &request, verb, reference.id, &response, err) : code;
    if (code == OK && cli->is_json) {
        out_json(cli, response);
    } else if (code == OK) {
        cli_sentence(cli, sentence, response);
    }
    return code;
}

static enum errc run_enable(struct cli *cli, struct err *err) {
    const bool is_now = arg_on(cli, "now");
    char token[UUID_TEXT];

    member_set(cli->request, "RotationRules",
               arg_given(cli, "days") ? json_pack("{s:I}", "AutomaticallyAfterDays",
                                                  (json_int_t)arg_number(cli, "days"))
                                      : MEMBERS("ScheduleExpression", arg_text(cli, "schedule")));
    member_set(cli->request, "RotateImmediately", json_boolean(is_now));
    world_uuid(world_system(), token);
    member_set_text(cli->request, "ClientRequestToken", token);
    return change_rotation(cli, "turn on the rotation of",
                           is_now ? "Turned on the rotation of {Name}, and started the first one. "
                                    "To follow it: redoubt rotation history {$Name}"
                                  : "Turned on the rotation of {Name}, and started a test of the "
                                    "function. To follow it: redoubt rotation history {$Name}",
                           err);
}

static enum errc run_disable(struct cli *cli, struct err *err) {
    return change_rotation(cli, "turn off the rotation of", "Turned off the rotation of {Name}.",
                           err);
}

const struct command secret_rotation_commands[] = {
    {.words = "secret rollback",
     .summary = "Make the previous version of a secret current again",
     .description = "The version that was current gets the label AWSPREVIOUS, so a second "
                    "rollback undoes the first.\n"
                    "A rollback changes no password in a database. If the secret rotates, the "
                    "command therefore asks first. Without a terminal it needs --yes.",
     .args = ARGS(OPERAND_SECRET_ID,
                  OPT(ARG_TEXT, "version", "ID", "Go back to this version of `secret history`"),
                  OPT_SWITCH("yes", "Do not ask"), OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = run_rollback},
    {.words = "rotation enable",
     .summary = "Turn on the rotation of a secret, or change its schedule",
     .args = ARGS(OPERAND_SECRET_ID,
                  OPT(ARG_TEXT, "function", "NAME|ARN",
                      "Your function, redoubt-single-user or redoubt-alternating-users (default: "
                      "the secret's present function)",
                      .member = "RotationLambdaARN"),
                  OPT(ARG_NUMBER, "days", "DAYS", "Rotate at this interval", .min = 1, .max = 1000,
                      IS_REQUIRED, .group = 1),
                  OPT(ARG_TEXT, "schedule", "EXPRESSION",
                      "Rotate on this schedule, such as 'rate(4 hours)' or 'cron(0 3 ? * SUN *)'",
                      .group = 1),
                  OPT_SWITCH("now", "Only test the function now, and rotate when it is due",
                             .initial = "yes"),
                  OPT_APP, OPT_JSON),
     .example = "app/db --function redoubt-alternating-users --days 30",
     .run = run_enable,
     .data = "secretsmanager.RotateSecret"},
    {.words = "rotation disable",
     .summary = "Turn off the rotation of a secret, and cancel one that is running",
     .args = ARGS(OPERAND_SECRET_ID, OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = run_disable,
     .data = "secretsmanager.CancelRotateSecret"},
    {0}};
