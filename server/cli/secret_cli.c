/* `redoubt secret`: secrets through the public API, with the caller's own rights.
 * secret_value_cli.c has the commands that handle values. */
#include "server/cli/secret_cli.h"

#include "base/iso_time.h"
#include "base/print.h"

#include <stdlib.h>
#include <string.h>

enum { PAGE = 100, VERSIONS_MAX = 100 * 1000, CELL_MAX = 16 * 1024 };

enum errc secret_cli_open(struct cli *cli, bool takes_key, const atomic_bool *is_cancelled,
                          struct secret_reference *ret, struct app_client **ret_client,
                          struct err *err) {
    static const char *const selectors[] = {"version", "stage"};
    struct err why;

    if (secret_reference_parse(arg_text(cli, "secret"), ret, &why) != OK) {
        return cli_usage(cli, err, "%s", why.message);
    }
    if (ret->key != NULL && !takes_key) {
        return cli_usage(cli, err, "`redoubt %s` works on a whole secret. Leave out #KEY",
                         cli->command->words);
    }
    /* An unset shell variable must not select the current version. */
    for (size_t i = 0; i < ARRAY_LEN(selectors); i++) {
        if (arg_given(cli, selectors[i]) && arg_text(cli, selectors[i])[0] == '\0') {
            return cli_usage(cli, err, "--%s is empty", selectors[i]);
        }
    }
    return app_client_open(cli, is_cancelled, ret_client, err);
}

void secret_cli_note_fallback(const struct app_client *client) {
    const struct app_origin origin = app_client_origin(client);

    if (origin.is_fallback) {
        print(stderr, "redoubt: the region did not answer, so this comes from %s and may lag.\n",
              origin.region);
    } else if (origin.is_region_guessed) {
        print(stderr,
              "redoubt: no region is set and the first endpoint did not answer, so this comes from "
              "%s.\n",
              origin.region);
    }
}

enum errc secret_cli_call(struct app_client *client, const struct app_request *request,
                          const char *verb, const char *id, json_t **ret, struct err *err) {
    struct err why;
    const enum errc code = app_call(client, request, ret, &why);

    return code == OK ? OK
                      : err_set(err, code, "cannot %s %.600s: %.1200s%s", verb, id, why.message,
                                code == ERR_OUTCOME_UNKNOWN
                                    ? ". The request may have been carried out. Check with "
                                      "`redoubt secret show`"
                                    : "");
}

/* --- cells --- */

/* Formats AWS's seconds since 1970. Returns "" if the member is missing. */
static const char *time_of(const json_t *object, const char *name, char out[ISO_TIME]) {
    const double seconds = json_number_value(member_get(object, name));

    out[0] = '\0';
    if (seconds > 0 && seconds < 1e12) {
        iso_time((int64_t)(seconds * 1000), out);
    }
    return out;
}

static void add_text(struct text_table *table, const char *text) {
    text_table_add(table, "%s", text[0] != '\0' ? text : "-");
}

static void add_labels(struct text_table *table, const json_t *labels) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, CELL_MAX);
    for (size_t i = 0; i < json_array_size(labels); i++) {
        const char *label = json_string_value(json_array_get(labels, i));
        buf_printf(&text, "%s%s", i > 0 ? ", " : "", label != NULL ? label : "");
    }
    buf_append_u8(&text, '\0');
    add_text(table, text.failed ? "(too long to show)" : (const char *)text.data);
}

static void changed_cell(struct text_table *table, const json_t *row) {
    char text[ISO_TIME];

    add_text(table, time_of(row, "LastChangedDate", text));
}

static void created_cell(struct text_table *table, const json_t *row) {
    char text[ISO_TIME];

    add_text(table, time_of(row, "CreatedDate", text));
}

static void labels_cell(struct text_table *table, const json_t *row) {
    add_labels(table, member_get(row, "VersionStages"));
}

static void state_cell(struct text_table *table, const json_t *row) {
    add_text(table, member_get(row, "DeletedDate") != NULL ? "deleted"
                    : member_bool(row, "RotationEnabled")  ? "rotates"
                                                           : "");
}

/* --- list and history --- */

typedef enum errc row_fn(struct cli *cli, void *arg, json_t *row, struct err *err);

struct listing {
    const char *target, *list;
    const char *verb, *id; /* for errors */
    row_fn *each;
    void *arg;
};

/* Sends cli->request once for each page. A NextToken works only in the region that issued it.
 * Another region's list of secrets cannot stand in for the list of the caller's region. */
static enum errc each_row(struct cli *cli, struct app_client *client, const struct listing *listing,
                          struct err *err) {
    struct app_request request = {.target = listing->target,
                                  .body = cli->request,
                                  .has_no_fallback = member_get(cli->request, "SecretId") == NULL};
    char region[LIMIT_REGION_NAME + 1];
    enum errc code;

    member_set(cli->request, "MaxResults", json_integer(PAGE));
    do {
        AUTO(json_text_release) json_t *page = NULL;
        const json_t *rows;

        code = secret_cli_call(client, &request, listing->verb, listing->id, &page, err);
        if (code == OK && request.region == NULL) {
            secret_cli_note_fallback(client);
            (void)snprintf(region, sizeof(region), "%s", app_client_origin(client).region);
            request.region = region;
        }
        if (member_get(cli->request, "SecretId") != NULL && member_text(page, "ARN")[0] != '\0') {
            member_set_text(cli->request, "SecretId", member_text(page, "ARN"));
        }
        if (code == OK && member_is(page, "Access", "None")) { /* BrowseSecrets refuses nobody */
            return err_set(err, ERR_ACCESS_DENIED, "cannot list the secrets: no policy allows it");
        }
        rows = member_get(page, listing->list);
        for (size_t i = 0; code == OK && i < json_array_size(rows); i++) {
            code = listing->each(cli, listing->arg, json_array_get(rows, i), err);
        }
        member_set_text(cli->request, "NextToken", member_text(page, "NextToken"));
    } while (code == OK && member_get(cli->request, "NextToken") != NULL);
    return code;
}

static enum errc print_secret(struct cli *cli, void *arg, json_t *row, struct err *err) {
    pager_add(cli, arg, row);
    return OK;
}

static enum errc print_unless_deleted(struct cli *cli, void *arg, json_t *row, struct err *err) {
    return member_get(row, "DeletedDate") != NULL ? OK : print_secret(cli, arg, row, err);
}

/* A grant for a prefix allows only BrowseSecrets. If that shows nothing either, the first refusal
 * is the better message. */
static enum errc list_granted(struct cli *cli, struct app_client *client, struct listing listing,
                              const char *prefix, struct err *err) {
    struct err why;

    listing.target = "secretsmanager.BrowseSecrets";
    listing.each = arg_on(cli, "deleted") ? print_secret : print_unless_deleted;
    (void)json_object_del(cli->request, "Filters");
    member_set_text(cli->request, "Prefix", prefix);
    const enum errc code = each_row(cli, client, &listing, &why);

    if (code != OK && ((const struct pager *)listing.arg)->n_rows > 0) {
        *err = why;
    }
    return code == OK ? OK : err->code;
}

static enum errc run_list(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    const char *prefix = arg_given(cli, "prefix") ? arg_text(cli, "prefix") : "";
    const bool is_at_risk = arg_on(cli, "at-risk");
    struct pager pager = {.list = "SecretList",
                          .columns = COLUMNS(COL("NAME", "Name"), COL_BY("CHANGED", changed_cell),
                                             COL_BY("STATE", state_cell),
                                             COL("DESCRIPTION", "Description"))};
    const struct listing listing = {.target = is_at_risk ? "secretsmanager.BrowseSecrets"
                                                         : "secretsmanager.ListSecrets",
                                    .list = pager.list,
                                    .verb = "list",
                                    .id = "the secrets",
                                    .each = print_secret,
                                    .arg = &pager};
    struct secret_id id;
    enum errc code;

    /* In a filter, a leading "!" would select all other secrets. */
    if (prefix[0] != '\0' &&
        (prefix[0] == '!' || secret_id_parse(prefix, &id, NULL) != OK || id.is_arn)) {
        return cli_usage(cli, err, "PREFIX must be the beginning of a name, without wildcards");
    }
    code = app_client_open(cli, NULL, &client, err);
    if (code != OK) {
        return code;
    }
    member_set_text(cli->request, "SortBy", "name");
    member_set_text(cli->request, "SortOrder", "asc");
    if (is_at_risk) {
        member_set_text(cli->request, "State", "AtRisk");
        member_set_text(cli->request, "Prefix", prefix);
    } else if (prefix[0] != '\0') {
        member_set(cli->request, "Filters",
                   json_pack("[{s:s,s:[s]}]", "Key", "name", "Values", prefix));
    }
    code = each_row(cli, client, &listing, err);
    if (code == ERR_ACCESS_DENIED && !is_at_risk && pager.n_rows == 0) {
        code = list_granted(cli, client, listing, prefix, err);
    }
    if (code == OK || pager.n_rows > 0) {
        pager_end(cli, &pager);
    }
    if (code == OK && pager.n_rows == 0 && !cli->is_json) {
        print(stderr, "There are no secrets%s%s%s.\n", is_at_risk ? " at risk" : "",
              prefix[0] != '\0' ? " that start with " : "", prefix);
    }
    return code;
}

/* Inserts the version so that the newest comes first. */
static enum errc keep_version(struct cli *cli, void *arg, json_t *row, struct err *err) {
    const double created = json_number_value(member_get(row, "CreatedDate"));
    json_t *versions = arg;
    size_t at = 0;

    while (at < json_array_size(versions) &&
           json_number_value(member_get(json_array_get(versions, at), "CreatedDate")) > created) {
        at++;
    }
    return json_array_size(versions) < VERSIONS_MAX && json_array_insert(versions, at, row) == 0
               ? OK
               : err_set(err, ERR_LIMIT_EXCEEDED, "the secret has more than %d versions",
                         VERSIONS_MAX);
}

static enum errc run_history(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *versions = json_array();
    struct secret_reference reference;
    const struct listing listing = {.target = "secretsmanager.ListSecretVersionIds",
                                    .list = "Versions",
                                    .verb = "list the versions of",
                                    .id = reference.id,
                                    .each = keep_version,
                                    .arg = versions};
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    member_set(cli->request, "IncludeDeprecated", json_true());
    code = code == OK ? each_row(cli, client, &listing, err) : code;
    if (code == OK && cli->is_json) {
        out_member(cli, "Versions", json_incref(versions));
    } else if (code == OK) {
        out_table(cli,
                  COLUMNS(COL("VERSION", "VersionId"), COL_BY("CREATED", created_cell),
                          COL_BY("STAGES", labels_cell)),
                  versions);
    }
    return code;
}

/* --- show --- */

static void add_line(struct text_table *table, const char *title, const char *text) {
    if (text[0] != '\0') {
        TEXT_ROW(table, title, text);
    }
}

static void add_rotation(struct text_table *table, const json_t *secret) {
    const char *schedule = member_text(secret, "RotationRules.ScheduleExpression");
    const int64_t days = member_int(secret, "RotationRules.AutomaticallyAfterDays");
    char text[COUNT_TEXT], time[ISO_TIME];

    add_line(table, "Rotation", member_bool(secret, "RotationEnabled") ? "on" : "off");
    add_line(table, "Function", member_text(secret, "RotationLambdaARN"));
    add_line(table, "Schedule",
             schedule[0] == '\0' && days > 0 ? count_text(text, (uint64_t)days, "day", "days")
                                             : schedule);
    add_line(table, "Last rotation", time_of(secret, "LastRotatedDate", time));
    add_line(table, "Next rotation", time_of(secret, "NextRotationDate", time));
}

static void add_lists(struct text_table *table, const json_t *secret) {
    const json_t *item;
    const char *version;
    size_t i;

    json_object_foreach(member_get(secret, "VersionIdsToStages"), version, item) {
        for (i = 0; i < json_array_size(item); i++) {
            const char *label = json_string_value(json_array_get(item, i));
            text_table_add(table, "Stage");
            text_table_add(table, "%s: %s", label != NULL ? label : "", version);
        }
    }
    json_array_foreach(member_get(secret, "ReplicationStatus"), i, item) {
        const char *message = member_text(item, "StatusMessage");
        text_table_add(table, "Replica");
        text_table_add(table, "%s: %s%s%s", member_text(item, "Region"),
                       member_text(item, "Status"), message[0] != '\0' ? ", " : "", message);
    }
    json_array_foreach(member_get(secret, "Tags"), i, item) {
        text_table_add(table, "Tag");
        text_table_add(table, "%s=%s", member_text(item, "Key"), member_text(item, "Value"));
    }
}

static void print_secret_page(struct cli *cli, const json_t *secret) {
    struct text_table table;
    char time[ISO_TIME];

    text_table_begin(&table, 2);
    add_line(&table, "Name", member_text(secret, "Name"));
    add_line(&table, "ARN", member_text(secret, "ARN"));
    add_line(&table, "Description", member_text(secret, "Description"));
    add_line(&table, "Deleted", time_of(secret, "DeletedDate", time));
    add_line(&table, "Created", time_of(secret, "CreatedDate", time));
    add_line(&table, "Changed", time_of(secret, "LastChangedDate", time));
    (void)time_of(secret, "LastAccessedDate", time);
    time[strcspn(time, "T")] = '\0'; /* the service records only the day */
    add_line(&table, "Last read", time);
    add_line(&table, "KMS key", member_text(secret, "KmsKeyId"));
    add_line(&table, "Managed by", member_text(secret, "OwningService"));
    add_line(&table, "Primary region", member_text(secret, "PrimaryRegion"));
    add_rotation(&table, secret);
    add_lists(&table, secret);
    text_table_end(&table, cli->out);
}

static enum errc run_show(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *secret = NULL;
    const struct app_request request = {.target = "secretsmanager.DescribeSecret",
                                        .body = cli->request};
    struct secret_reference reference;
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    code = code == OK ? secret_cli_call(client, &request, "describe", reference.id, &secret, err)
                      : code;
    if (code != OK) {
        return code;
    }
    secret_cli_note_fallback(client);
    if (cli->is_json) {
        out_json(cli, secret);
    } else {
        print_secret_page(cli, secret);
    }
    return OK;
}

/* --- delete and restore --- */

/* DeleteSecret without recovery succeeds for a secret that does not exist, which would hide a typo.
 */
static enum errc check_exists(struct app_client *client, const char *id, struct err *err) {
    AUTO(json_text_release) json_t *body = MEMBERS("SecretId", id);
    const struct app_request request = {
        .target = "secretsmanager.DescribeSecret", .body = body, .has_no_fallback = true};
    const enum errc code = secret_cli_call(client, &request, "delete", id, NULL, err);

    return code == ERR_ACCESS_DENIED ? OK : code;
}

static enum errc run_delete(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    /* A repeated request could delete a secret that was restored or created in between. */
    const struct app_request request = {
        .target = "secretsmanager.DeleteSecret", .body = cli->request, .kind = APP_WRITE_ONCE};
    const bool is_final = arg_on(cli, "without-recovery");
    struct secret_reference reference;
    char time[ISO_TIME];
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    code = code == OK && is_final ? check_exists(client, reference.id, err) : code;
    code = code == OK ? secret_cli_call(client, &request, "delete", reference.id, &response, err)
                      : code;
    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, response);
    } else if (is_final) {
        print(cli->out, "Deleted %s for good.\n", member_text(response, "Name"));
    } else {
        print(cli->out, "Deleted %s. Until %s, `redoubt secret restore` brings it back.\n",
              member_text(response, "Name"), time_of(response, "DeletionDate", time));
    }
    return OK;
}

static enum errc run_restore(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const struct app_request request = {
        .target = "secretsmanager.RestoreSecret", .body = cli->request, .kind = APP_WRITE};
    struct secret_reference reference;
    enum errc code = secret_cli_open(cli, false, NULL, &reference, &client, err);

    code = code == OK ? secret_cli_call(client, &request, "restore", reference.id, &response, err)
                      : code;
    if (code == OK && cli->is_json) {
        out_json(cli, response);
    } else if (code == OK) {
        print(cli->out, "%s is not scheduled for deletion any more.\n",
              member_text(response, "Name"));
    }
    return code;
}

#define REFERENCE                                                                                  \
    OPERAND(ARG_SECRET, "secret", "SECRET[#KEY]",                                                  \
            "The secret's name or ARN, and optionally a key of its JSON value")

const struct command secret_commands[] = {
    {.words = "secret get",
     .summary = "Print a secret's value, or one key of it",
     .description = "In a pipe or a file, the output is exactly the value, without an added "
                    "newline. On a terminal, control characters are escaped.",
     .args = ARGS(REFERENCE, OPT(ARG_TEXT, "version", "ID", "Read this version", .group = 1),
                  OPT(ARG_TEXT, "stage", "LABEL",
                      "Read the version that has this label, such as AWSPREVIOUS", .group = 1),
                  OPT_APP, OPT_JSON),
     .example = "app/db#password\napp/tls --stage AWSPREVIOUS",
     .run = secret_cli_get},
    {.words = "secret put",
     .summary = "Store a new value from standard input or a file",
     .description =
         "The secret is created if it does not exist. With #KEY, the input becomes a string in "
         "the JSON value, and the other keys stay.\nThe input is stored byte for byte, including "
         "a final newline, unless you use --trim. On a terminal, the command asks for one line "
         "without showing it, and stores it without the newline.",
     .args = ARGS(
         REFERENCE, OPERAND(ARG_SECRET, "value", "VALUE", "", IS_OPTIONAL, IS_REPEATED, IS_HIDDEN),
         OPT(ARG_FILE, "file", "FILE", "Read the value from this file"),
         OPT_SWITCH("trim", "Remove one newline from the end of the input"),
         OPT_SWITCH("binary", "Store a SecretBinary even if the input is text"), OPT_APP, OPT_JSON),
     .example = "app/db#password\napp/tls --file server.pem",
     .run = secret_cli_put},
    {.words = "secret edit",
     .summary = "Change a secret's value in your editor",
     .description = "The editor is $VISUAL or $EDITOR, and its file lies in memory. If somebody "
                    "else changes the secret meanwhile, their value stays, and the command names "
                    "the file with your edit.",
     .args = ARGS(OPERAND_SECRET_ID, OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = secret_cli_edit},
    {.words = "secret list",
     .summary = "List secrets by name",
     .args = ARGS(OPERAND(ARG_SECRET, "prefix", "PREFIX", "Only names that start with this text",
                          IS_OPTIONAL),
                  OPT_SWITCH("deleted", "Include secrets that are scheduled for deletion",
                             .member = "IncludePlannedDeletion", .group = 1),
                  OPT_SWITCH("at-risk", "Only secrets that the loss of this region would destroy",
                             .group = 1),
                  OPT_APP, OPT_JSON),
     .example = "app/",
     .run = run_list},
    {.words = "secret show",
     .summary = "Describe a secret, without its value",
     .args = ARGS(OPERAND_SECRET_ID, OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = run_show},
    {.words = "secret history",
     .summary = "List the versions of a secret, newest first",
     .args = ARGS(OPERAND_SECRET_ID, OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = run_history},
    {.words = "secret delete",
     .summary = "Delete a secret, which can be restored for 30 days",
     .args = ARGS(OPERAND_SECRET_ID,
                  OPT(ARG_NUMBER, "recovery-days", "DAYS", "How long the secret can be restored",
                      .min = 7, .max = 30, .member = "RecoveryWindowInDays", .group = 1),
                  OPT_SWITCH("without-recovery", "Destroy the secret and all its versions now",
                             .member = "ForceDeleteWithoutRecovery", .group = 1),
                  OPT_APP, OPT_JSON),
     .example = "app/db --recovery-days 7",
     .run = run_delete},
    {.words = "secret restore",
     .summary = "Cancel the deletion of a secret",
     .args = ARGS(OPERAND_SECRET_ID, OPT_APP, OPT_JSON),
     .example = "app/db",
     .run = run_restore},
    {0},
};
