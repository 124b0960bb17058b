/* `redoubt export`, `account`, `user`, `group`, `role`, `policy` and `access-key`: manage
 * identities without an AWS client. The server runs these requests as the root of the account. */
#include "api/iam/apply/identity_parts.h"
#include "base/print.h"
#include "model/secret_id.h"
#include "server/cli/client_env.h"
#include "server/cli/default_account.h"
#include "server/cli/deployment_file.h"
#include "server/cli/grant_cli.h"
#include "server/cli/identity_client.h"
#include "storage/directory.h"

#include <stdlib.h>

/* A kind of IAM resource. Commands that work on one kind have this struct as their `data`. */
struct kind {
    const char *word, *section; /* its name in messages ("user"), and its JSON key ("users") */
    enum directory_kind kind;
    /* the IAM operation that creates the resource, and the names of its parameters */
    const char *create, *name_member, *document_member;
};

static const struct kind accounts = {.word = "account", .section = "accounts"};
static const struct kind users = {"user", "users", DIRECTORY_USER, "CreateUser", "UserName", NULL};
static const struct kind groups = {"group",       "groups",    DIRECTORY_GROUP,
                                   "CreateGroup", "GroupName", NULL};
static const struct kind roles = {"role",       "roles",    DIRECTORY_ROLE,
                                  "CreateRole", "RoleName", "AssumeRolePolicyDocument"};
static const struct kind policies = {"policy",       "policies",   DIRECTORY_POLICY,
                                     "CreatePolicy", "PolicyName", "PolicyDocument"};

/* Calls an IAM operation, and takes ownership of `request`. If `account` is NULL, the server uses
 * the account that owns the AccessKeyId in `request`. */
static enum errc iam(struct cli *cli, const char *account, const char *operation, json_t *request,
                     json_t **ret, struct err *err) {
    const enum errc code =
        identities_send(cli, "ChangeIdentities", operation, account, request, ret, err);

    json_decref(request);
    return code;
}

/* `redoubt account ...` takes the account from its operand. Other commands use default_account. */
static enum errc account_of(struct cli *cli, char out[LIMIT_ACCOUNT + 1], struct err *err) {
    if (cli->command->data != &accounts) {
        return default_account(cli, out, err);
    }
    (void)snprintf(out, LIMIT_ACCOUNT + 1, "%s", arg_text(cli, "subject"));
    return account_is_valid(arg_text(cli, "subject"))
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "an account id must be twelve digits");
}

static enum errc not_found(const struct cli *cli, struct err *err) {
    const struct kind *kind = cli->command->data;

    return err_set(err, ERR_RESOURCE_NOT_FOUND, "there is no %s %s", kind->word,
                   arg_text(cli, "subject"));
}

/* --- export, show, list --- */

static enum errc print_document(struct cli *cli, const char *account, const char *entry,
                                struct err *err) {
    AUTO(json_text_release) json_t *document = json_pack("{s:{}}", "accounts");
    json_t *found = member_get(document, "accounts");
    enum errc code = identities_export(cli, account, entry, found, err);
    struct buf text;

    if (code == OK && cli->command->data != NULL && json_object_size(found) == 0) {
        return not_found(cli, err);
    }
    if (code == OK && account != NULL && json_object_size(found) == 0) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND,
                       "the account %s does not exist, or has no identities to export. `redoubt "
                       "account list` shows the accounts",
                       account);
    }
    code = code == OK && arg_on(cli, "all") ? deployment_export(cli, document, err) : code;
    buf_init(&text, SIZE_MAX / 8);
    if (code == OK && !json_text_write(&text, document, JSON_INDENT(2))) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        print_json(stdout, text.data, text.len);
        if (fflush(stdout) != 0 || ferror(stdout) != 0) {
            code = err_set(err, ERR_IO, "cannot write the document to standard output");
        }
    }
    buf_fini(&text);
    return code;
}

static enum errc run_export(struct cli *cli, struct err *err) {
    return print_document(cli, arg_text(cli, "account"), NULL, err);
}

static enum errc run_show(struct cli *cli, struct err *err) {
    const struct kind *kind = cli->command->data;
    char account[LIMIT_ACCOUNT + 1];
    struct directory_name entry;
    const enum errc code = account_of(cli, account, err);

    if (code != OK || kind == &accounts) {
        return code == OK ? print_document(cli, account, NULL, err) : code;
    }
    return directory_name(&entry, kind->kind, account, arg_text(cli, "subject"))
               ? print_document(cli, NULL, entry.text, err)
               : not_found(cli, err);
}

static json_t *size_of(const json_t *entry, const char *member) {
    const json_t *value = member_get(entry, member);
    const size_t size = json_is_array(value) ? json_array_size(value) : json_object_size(value);

    return json_integer((json_int_t)size);
}

static json_t *list_row(const struct kind *kind, const char *name, const json_t *entry) {
    const char *path = member_get(entry, "path") != NULL ? member_text(entry, "path") : "/";
    json_t *row = kind == &accounts ? MEMBERS("account", name, "name", member_text(entry, "name"))
                                    : MEMBERS("name", name, "path", path);

    if (kind == &accounts) {
        member_set(row, "users", size_of(entry, "users"));
        member_set(row, "roles", size_of(entry, "roles"));
        member_set(row, "policies", size_of(entry, "policies"));
    } else if (kind == &policies) {
        member_set_text(row, "description", member_text(entry, "description"));
    } else {
        member_set(row, "own_policies", size_of(entry, "policies"));
        member_set(row, "attached", size_of(entry, "attached"));
    }
    return row;
}

static void print_list(struct cli *cli, const char *json_name, json_t *rows) {
    out_member(cli, json_name, json_incref(rows));
    if (!cli->is_json) {
        out_table(cli, cli->command->columns, rows);
    }
}

static enum errc run_list(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *found = json_object();
    AUTO(json_text_release) json_t *rows = json_array();
    const struct kind *kind = cli->command->data;
    char account[LIMIT_ACCOUNT + 1] = "";
    const char *name;
    json_t *entries, *entry;
    enum errc code = kind == &accounts ? OK : default_account(cli, account, err);

    code = code == OK ? identities_export(cli, account, NULL, found, err) : code;
    if (code != OK) {
        return code;
    }
    entries = kind == &accounts ? found : member_get(member_get(found, account), kind->section);
    json_object_foreach(entries, name, entry) {
        CHECK(json_array_append_new(rows, list_row(kind, name, entry)) == 0);
    }
    print_list(cli, kind->section, rows);
    return OK;
}

/* --- access keys --- */

/* Returns an IAM request that names `user`. If `user` is NULL, the request means the account's
 * root. An empty name is sent unchanged, so that `--user "$UNSET"` cannot create a root key. */
static json_t *owner_of(const char *user) {
    return user != NULL ? json_pack("{s:s}", "UserName", user) : json_object();
}

static enum errc print_key(struct cli *cli, const json_t *key, struct err *err) {
    const char *id = member_text(key, "AccessKeyId"), *secret = member_text(key, "SecretAccessKey");
    bool is_printed = id[0] != '\0' && secret[0] != '\0';

    if (is_printed && arg_on(cli, "env")) {
        is_printed = client_env_print(&cli->server, false, key);
    } else if (is_printed && cli->is_json) {
        out_json(cli, key);
    } else if (is_printed && arg_given(cli, "profile")) {
        print(stdout, "[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n",
              arg_text(cli, "profile"), id, secret);
    } else if (is_printed) {
        print(stdout, "access key %s\nsecret     %s\nThe secret is not shown again.\n", id, secret);
    }
    return is_printed && fflush(stdout) == 0 && ferror(stdout) == 0
               ? OK
               : err_set(err, ERR_IO,
                         "the access key %s was created, but its secret could not be written. "
                         "Delete that key and create another one",
                         id);
}

static enum errc create_key(struct cli *cli, const char *account, const char *user,
                            struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = iam(cli, account, "CreateAccessKey", owner_of(user), &response, err);

    return code == OK ? print_key(cli, member_get(response, "AccessKey"), err) : code;
}

static enum errc run_create_key(struct cli *cli, struct err *err) {
    char account[LIMIT_ACCOUNT + 1];
    const enum errc code = default_account(cli, account, err);

    return code == OK ? create_key(cli, account, arg_text(cli, "user"), err) : code;
}

static enum errc run_list_keys(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(json_text_release) json_t *rows = json_array();
    char account[LIMIT_ACCOUNT + 1];
    const json_t *key;
    size_t i;
    enum errc code = default_account(cli, account, err);

    if (code == OK) {
        code = iam(cli, account, "ListAccessKeys", owner_of(arg_text(cli, "user")), &response, err);
    }
    if (code != OK) {
        return code;
    }
    json_array_foreach(member_get(response, "AccessKeyMetadata"), i, key) {
        CHECK(json_array_append_new(rows, MEMBERS("id", member_text(key, "AccessKeyId"), "status",
                                                  member_text(key, "Status"))) == 0);
    }
    print_list(cli, "access_keys", rows);
    return OK;
}

/* The command's `data` is the key's new status, or NULL to delete the key. */
static enum errc run_change_key(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *reply = NULL;
    const char *status = cli->command->data, *id = arg_text(cli, "id");
    const char *done = status != NULL ? "Deactivated" : "Deleted";
    const enum errc code = iam(cli, NULL, status != NULL ? "UpdateAccessKey" : "DeleteAccessKey",
                               MEMBERS("AccessKeyId", id, "Status", status), &reply, err);

    if (code != OK) {
        return code;
    }
    if (status != NULL && strcmp(status, "Active") == 0) {
        print(cli_notes(cli), "Activated the access key %s.\n", id);
    } else if (member_bool(reply, "sessions_ended")) {
        print(cli_notes(cli),
              "%s the access key %s, and ended the sessions and logins that began with it.\n"
              "Other regions follow within seconds, or when their link returns.\n",
              done, id);
    } else {
        return err_set(err, ERR_LEVEL,
                       "%s the access key %s, but its sessions still work, because the upgrade of "
                       "the identities' home is not finished. Sign the key's user out, or end "
                       "everybody's sessions with: redoubt key end-sessions",
                       status != NULL ? "deactivated" : "deleted", id);
    }
    return OK;
}

/* --- policies and group members --- */

/* `verb` is "Attach" or "Detach", and `holder` is "User", "Role" or "Group". A policy name means
 * the account's own policy if that exists, and otherwise the AWS managed policy. */
static enum errc tie_policy(struct cli *cli, const char *account, const char *verb,
                            const char *policy, const char *holder, const char *name,
                            struct err *err) {
    const bool is_arn = strchr(policy, ':') != NULL;
    char operation[32], member[16], arn[2048 + 1];
    struct err ignored;
    enum errc code;

    (void)snprintf(operation, sizeof(operation), "%s%sPolicy", verb, holder);
    (void)snprintf(member, sizeof(member), "%sName", holder);
    (void)snprintf(arn, sizeof(arn), "arn:aws:iam::%s:policy/%s", account, policy);
    code = iam(cli, account, operation, MEMBERS("PolicyArn", is_arn ? policy : arn, member, name),
               NULL, err);
    if (code != ERR_RESOURCE_NOT_FOUND || is_arn) {
        return code;
    }
    (void)snprintf(arn, sizeof(arn), "arn:aws:iam::aws:policy/%s", policy);
    return iam(cli, account, operation, MEMBERS("PolicyArn", arn, member, name), NULL, &ignored);
}

static enum errc run_tie(struct cli *cli, struct err *err) {
    static const char *const holders[][2] = {
        {"user", "User"}, {"role", "Role"}, {"group", "Group"}};
    const size_t i = arg_given(cli, "user") ? 0 : arg_given(cli, "role") ? 1 : 2;
    char account[LIMIT_ACCOUNT + 1];
    const enum errc code = default_account(cli, account, err);

    return code == OK ? tie_policy(cli, account, cli->command->data, arg_text(cli, "subject"),
                                   holders[i][1], arg_text(cli, holders[i][0]), err)
                      : code;
}

/* The command's `data` is the name of the IAM operation. */
static enum errc run_membership(struct cli *cli, struct err *err) {
    char account[LIMIT_ACCOUNT + 1];
    const enum errc code = default_account(cli, account, err);

    return code == OK ? iam(cli, account, cli->command->data,
                            MEMBERS("GroupName", arg_text(cli, "subject"), "UserName",
                                    arg_text(cli, "user")),
                            NULL, err)
                      : code;
}

/* --- create, delete --- */

/* Applies a document that sets the entry named by the operand to `value`, which is consumed. */
static enum errc apply_one(struct cli *cli, json_t *value, const char *how, struct err *err) {
    const struct kind *kind = cli->command->data;
    AUTO(json_text_release) json_t *entry = value;
    AUTO(json_text_release) json_t *document = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    char account[LIMIT_ACCOUNT + 1];
    enum errc code = account_of(cli, account, err);

    if (code != OK) {
        return code;
    }
    document = kind == &accounts ? json_pack("{s:{s:O}}", "accounts", account, entry)
                                 : json_pack("{s:{s:{s:{s:O}}}}", "accounts", account,
                                             kind->section, arg_text(cli, "subject"), entry);
    code = identities_send(cli, "ApplyIdentities", how, NULL, document, &response, err);
    if (code != OK || json_array_size(member_get(response, "changes")) == 0) {
        return code == OK ? not_found(cli, err) : code;
    }
    identities_print_changes(cli, response);
    return OK;
}

static enum errc run_create_account(struct cli *cli, struct err *err) {
    const char *label = arg_given(cli, "name") ? arg_text(cli, "name") : "";

    return apply_one(cli, json_pack("{s:s}", "name", label), "new", err);
}

static enum errc run_delete(struct cli *cli, struct err *err) {
    return apply_one(cli, json_null(), NULL, err);
}

/* Handles --policy and --secret, which exclude each other. */
static enum errc permit_user(struct cli *cli, const char *account, const char *user,
                             struct err *err) {
    const char *policy = arg_text(cli, "policy");

    if (arg_given(cli, "secret")) {
        return grant_give(cli, account, "User", user, err);
    }
    return policy != NULL ? tie_policy(cli, account, "Attach", policy, "User", user, err) : OK;
}

/* Gives a new user its policy and handles --env. Deletes the user if it cannot get the policy. */
static enum errc equip_user(struct cli *cli, const char *account, const char *user,
                            struct err *err) {
    struct err ignored;
    const enum errc code = permit_user(cli, account, user, err);

    if (code != OK && iam(cli, account, "DeleteUser", owner_of(user), NULL, &ignored) == OK) {
        print(stderr, "- user %s\n", user);
    }
    return code == OK && arg_on(cli, "env") ? create_key(cli, account, user, err) : code;
}

/* An existing user gets the policy again, because an earlier run may have been interrupted. It gets
 * no further access key. */
static enum errc keep_user(struct cli *cli, const char *account, const char *user, bool *ret_exists,
                           struct err *err) {
    const enum errc code = iam(cli, account, "GetUser", owner_of(user), NULL, err);

    *ret_exists = code == OK;
    if (code != OK) {
        return code == ERR_RESOURCE_NOT_FOUND ? OK : code;
    }
    print(arg_on(cli, "env") ? stderr : cli_notes(cli), "The user %s exists already.\n", user);
    return permit_user(cli, account, user, err);
}

static enum errc report_creation(struct cli *cli, const char *account, bool is_created) {
    out_text(cli, "account", account);
    out_text(cli, "name", arg_text(cli, "subject"));
    out_member(cli, "created", json_boolean(is_created));
    return OK;
}

static enum errc run_create(struct cli *cli, struct err *err) {
    const struct kind *kind = cli->command->data;
    const char *name = arg_text(cli, "subject");
    const char *file = arg_text(cli, kind == &roles ? "trust" : "document");
    AUTO(json_text_release) json_t *text = NULL;
    char account[LIMIT_ACCOUNT + 1];
    enum errc code = default_account(cli, account, err);

    if (code == OK && arg_on(cli, "if-missing")) {
        bool exists = false;

        code = keep_user(cli, account, name, &exists, err);
        if (exists) {
            return code == OK ? report_creation(cli, account, false) : code;
        }
    }
    /* Parse the policy file locally, because IAM's error would not give the line number. */
    if (code == OK && file != NULL) {
        code = identity_file_read(file, LIMIT_IDENTITY_DOCUMENT - 1, &text, err);
    }
    if (code == OK) {
        code = iam(cli, account, kind->create,
                   MEMBERS(kind->name_member, name, "Path", arg_text(cli, "path"),
                           kind->document_member, json_string_value(text)),
                   NULL, err);
    }
    if (code != OK) {
        return code;
    }
    print(arg_on(cli, "env") ? stderr : cli_notes(cli), "+ %s %s\n", kind->word, name);
    code = kind == &users ? equip_user(cli, account, name, err) : OK;
    return code == OK ? report_creation(cli, account, true) : code;
}

/* --- rows --- */

#define NAME(help)  OPERAND(ARG_TEXT, "subject", "NAME", help)
#define ACCOUNT_ID  OPERAND(ARG_TEXT, "subject", "ACCOUNT", "The account's id: twelve digits")
#define KEY_ID      OPERAND(ARG_TEXT, "id", "ID", "The access key's id")
#define IN_ACCOUNT  OPT_DEFAULT_ACCOUNT, OPT_SERVER
#define PATH        OPT(ARG_TEXT, "path", "/PATH/", "The path in the ARN (default: /)")
#define ALWAYS_JSON OPT_SWITCH("json", "Print JSON, which is the default")

/* The commands that users, groups, roles and policies have in common. */
#define LIST(word, kind, columns_)                                                                 \
    {                                                                                              \
        .words = word " list", .works_anywhere = true,                                             \
        .summary = "List the " #kind " of an account", .args = ARGS(IN_ACCOUNT, OPT_JSON),         \
        .example = "--account 111122223333", .run = run_list, .data = &(kind),                     \
        .columns = (columns_)                                                                      \
    }
#define SHOW(word, kind, name)                                                                     \
    {                                                                                              \
        .words = word " show", .works_anywhere = true,                                             \
        .summary = "Print a " word " as JSON that `apply` accepts",                                \
        .args = ARGS(NAME("The " word), IN_ACCOUNT, ALWAYS_JSON), .example = (name),               \
        .run = run_show, .data = &(kind)                                                           \
    }
#define DELETE(word, kind, name, summary_)                                                         \
    {                                                                                              \
        .words = word " delete", .works_anywhere = true, .summary = (summary_),                    \
        .args = ARGS(NAME("The " word), IN_ACCOUNT, OPT_JSON), .example = (name),                  \
        .run = run_delete, .data = &(kind)                                                         \
    }

static const struct column principal_columns[] = {
    COL("NAME", "name"),
    COL("PATH", "path"),
    COL_AS("OWN POLICIES", "own_policies", COLUMN_COUNT),
    COL_AS("ATTACHED", "attached", COLUMN_COUNT),
    {0}};
static const struct arg member_args[] = {
    NAME("The group"), OPT(ARG_TEXT, "user", "NAME", "The user", IS_REQUIRED), IN_ACCOUNT, {0}};
static const struct arg tie_args[] = {
    OPERAND(ARG_TEXT, "subject", "NAME|ARN", "A policy of the account, or an AWS managed policy"),
    OPT(ARG_TEXT, "user", "NAME", "The user", IS_REQUIRED, .group = 1),
    OPT(ARG_TEXT, "role", "NAME", "The role", .group = 1),
    OPT(ARG_TEXT, "group", "NAME", "The group", .group = 1),
    IN_ACCOUNT,
    {0}};

static enum errc run_move_home(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *reply = NULL;
    const bool is_dry_run = arg_on(cli, "dry-run");
    char how[32];

    (void)snprintf(how, sizeof(how), "%s %s", is_dry_run ? "dry-run" : "",
                   arg_on(cli, "force") ? "force" : "");
    member_set_text(cli->request, "region", arg_text(cli, "region"));
    member_set_text(cli->request, "how", how);
    const enum errc code = server_call(&cli->server, "MoveIdentityHome", cli->request, &reply, err);
    if (code != OK) {
        return code;
    }
    cli->status = member_bool(reply, "can_move") ? EXIT_SUCCESS : EXIT_FAILURE;
    if (cli->is_json) {
        out_json(cli, reply);
        return OK;
    }
    cli_sentence(cli,
                 member_bool(reply, "is_moved")
                     ? "Moved the home of the identities from {former_home} to {home}."
                 : !member_bool(reply, "can_move")
                     ? "The home of the identities cannot move. {obstacle}"
                 : member_get(reply, "source") != NULL
                     ? "The home of the identities can move, with the copy of {source}."
                     : "{home} is already the home of the identities.",
                 reply);
    if (member_bool(reply, "may_lose_changes")) {
        cli_sentence(cli, "{missing}", reply);
    }
    if (member_get(reply, "unreachable") != NULL) {
        cli_sentence(cli, "These regions did not answer: {unreachable}.", reply);
    }
    if (member_get(reply, "left_behind") != NULL) {
        cli_sentence(cli,
                     "These regions are below level 9, and follow only their setting [identity] "
                     "home: {left_behind}.",
                     reply);
    }
    return OK;
}

static enum errc run_lost_identities(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *reply = NULL;

    member_set_text(cli->request, "how", arg_on(cli, "acknowledge") ? "" : "dry-run");
    const enum errc code =
        server_call(&cli->server, "AcknowledgeLostIdentities", cli->request, &reply, err);

    if (code == OK && cli->is_json) {
        out_json(cli, reply);
    } else if (code == OK && member_int(reply, "count") == 0) {
        cli_sentence(cli, "{region} knows of no lost change of identities.", reply);
    } else if (code == OK) {
        out_table(cli, COLUMNS(COL("ENTRY", "entry"), COL("LOST CHANGE", "change")),
                  member_get(reply, "changes"));
        cli_sentence(cli,
                     arg_on(cli, "acknowledge")
                         ? "Lost changes: {count}. `redoubt status` no longer reports them."
                         : "Lost changes: {count}. Repeat those that you need, and then run this "
                           "command with --acknowledge.",
                     reply);
    }
    return code;
}

const struct command identity_commands[] = {
    {.words = "region lost-identities",
     .summary = "List the changes of identities that a move of their home has undone",
     .description = "Run this in the region that `redoubt status` names. Only a forced move and a "
                    "move with --acks 1 can lose a change.",
     .args = ARGS(
         OPT_SERVER,
         OPT_SWITCH("acknowledge", "Forget the list, so that `redoubt status` stops reporting it"),
         OPT_JSON),
     .example = "\n--acknowledge",
     .run = run_lost_identities},
    {.words = "region move-home",
     .works_anywhere = true,
     .summary = "Make a region the home of users, access keys, roles and policies",
     .description = "Run this in any region. No change is lost, unless --force is given and the "
                    "present home does not answer or has a new store.",
     .args = ARGS(OPERAND(ARG_TEXT, "region", "REGION", "The new home"), OPT_SERVER,
                  OPT_SWITCH("force", "Move even if the home does not answer or has a new store"),
                  OPT_SWITCH("dry-run", "Only check whether the home can move"), OPT_JSON),
     .example = "eu-west-1",
     .run = run_move_home},
    {.words = "export",
     .works_anywhere = true,
     .summary = "Print accounts, users, groups, roles and policies for `apply`",
     .args =
         ARGS(OPT(ARG_ACCOUNT, "account", "ACCOUNT", "Only this account", .exits_1 = true,
                  .keeps_abbreviations = true),
              OPT_SWITCH(
                  "all",
                  "Include OpenID Connect providers, Roles Anywhere, settings and failover groups"),
              OPT_SERVER, ALWAYS_JSON),
     .example = "> people.json\n--all > deployment.json",
     .run = run_export},
    {.words = "account create",
     .works_anywhere = true,
     .summary = "Create an account",
     .description = "`redoubt access-key create --account ACCOUNT` creates its first root key.",
     .args =
         ARGS(ACCOUNT_ID, OPT(ARG_TEXT, "name", "NAME", "A display name"), OPT_SERVER, OPT_JSON),
     .example = "111122223333 --name payments",
     .run = run_create_account,
     .data = &accounts},
    {.words = "account list",
     .works_anywhere = true,
     .summary = "List the accounts",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "--json",
     .run = run_list,
     .data = &accounts,
     .columns = COLUMNS(
         COL("ACCOUNT", "account"), COL("NAME", "name"), COL_AS("USERS", "users", COLUMN_COUNT),
         COL_AS("ROLES", "roles", COLUMN_COUNT), COL_AS("POLICIES", "policies", COLUMN_COUNT))},
    {.words = "account show",
     .works_anywhere = true,
     .summary = "Print an account as JSON that `apply` accepts",
     .args = ARGS(ACCOUNT_ID, OPT_SERVER, ALWAYS_JSON),
     .example = "111122223333",
     .run = run_show,
     .data = &accounts},
    {.words = "account delete",
     .works_anywhere = true,
     .summary = "Delete an account that has no secrets, with its users, roles and policies",
     .args = ARGS(ACCOUNT_ID, OPT_SERVER, OPT_JSON),
     .example = "111122223333",
     .run = run_delete,
     .data = &accounts},
    {.words = "user create",
     .works_anywhere = true,
     .summary = "Create a user, optionally with a policy and an access key",
     .args =
         ARGS(NAME("The user"), IN_ACCOUNT, PATH,
              OPT(ARG_TEXT, "policy", "NAME|ARN",
                  "Attach this policy; a user starts with no permissions", .group = 2),
              OPT(ARG_SECRET, "secret", "NAME",
                  "Allow reading this secret, or a prefix that ends with *, as `access grant` does",
                  IS_REPEATED, .group = 2),
              OPT_GRANT_WRITE,
              OPT_SWITCH("env", "Create an access key, and print it as shell exports", .group = 1),
              OPT_SWITCH("json", "Print JSON", .group = 1),
              OPT_IF_MISSING("If the user exists, only give it the policy or the grant")),
     .example = "alice --policy SecretsManagerReadWrite --env > alice.env\n"
                "bob --secret 'team/*' --write --env > bob.env",
     .check = grant_check,
     .run = run_create,
     .data = &users},
    LIST("user", users, principal_columns),
    SHOW("user", users, "alice"),
    DELETE("user", users, "alice", "Delete a user with its access keys and inline policies"),
    {.words = "group create",
     .works_anywhere = true,
     .summary = "Create a group, whose policies apply to all its users",
     .args = ARGS(NAME("The group"), IN_ACCOUNT, PATH, OPT_JSON),
     .example = "developers",
     .run = run_create,
     .data = &groups},
    {.words = "group add",
     .works_anywhere = true,
     .summary = "Add a user to a group",
     .args = member_args,
     .example = "developers --user alice",
     .run = run_membership,
     .data = "AddUserToGroup"},
    {.words = "group remove",
     .works_anywhere = true,
     .summary = "Remove a user from a group",
     .args = member_args,
     .example = "developers --user alice",
     .run = run_membership,
     .data = "RemoveUserFromGroup"},
    LIST("group", groups, principal_columns),
    SHOW("group", groups, "developers"),
    DELETE("group", groups, "developers",
           "Delete a group and its inline policies, but not its users"),
    {.words = "role create",
     .works_anywhere = true,
     .summary = "Create a role",
     .args = ARGS(NAME("The role"),
                  OPT(ARG_FILE, "trust", "FILE|-",
                      "The trust policy, which says who may assume the role", IS_REQUIRED),
                  IN_ACCOUNT, PATH, OPT_JSON),
     .example = "deploy --trust trust.json",
     .run = run_create,
     .data = &roles},
    LIST("role", roles, principal_columns),
    SHOW("role", roles, "deploy"),
    DELETE("role", roles, "deploy", "Delete a role and its inline policies"),
    {.words = "policy create",
     .works_anywhere = true,
     .summary = "Create a managed policy for users, groups and roles",
     .args = ARGS(NAME("The policy"),
                  OPT(ARG_FILE, "document", "FILE|-", "The policy document", IS_REQUIRED),
                  IN_ACCOUNT, PATH, OPT_JSON),
     .example = "read-db --document read-db.json",
     .run = run_create,
     .data = &policies},
    {.words = "policy attach",
     .works_anywhere = true,
     .summary = "Attach a policy to a user, a role or a group",
     .args = tie_args,
     .example = "read-db --user alice",
     .run = run_tie,
     .data = "Attach"},
    {.words = "policy detach",
     .works_anywhere = true,
     .summary = "Detach a policy from a user, a role or a group",
     .args = tie_args,
     .example = "read-db --user alice",
     .run = run_tie,
     .data = "Detach"},
    LIST("policy", policies,
         COLUMNS(COL("NAME", "name"), COL("PATH", "path"), COL("DESCRIPTION", "description"))),
    SHOW("policy", policies, "read-db"),
    DELETE("policy", policies, "read-db", "Delete a policy that is not attached"),
    {.words = "access-key create",
     .works_anywhere = true,
     .summary = "Create an access key, and print its secret once",
     .args = ARGS(OPT(ARG_TEXT, "user", "NAME", "The key's owner (default: the account's root)"),
                  IN_ACCOUNT,
                  OPT(ARG_TEXT, "profile", "NAME", "Print a section for ~/.aws/credentials"),
                  OPT_SWITCH("env", "Print shell exports"), OPT_JSON),
     .example = "--user alice --profile alice >> ~/.aws/credentials",
     .run = run_create_key},
    {.words = "access-key list",
     .works_anywhere = true,
     .summary = "List the access keys of a user or of the account's root",
     .args = ARGS(OPT(ARG_TEXT, "user", "NAME", "The keys' owner (default: the account's root)"),
                  IN_ACCOUNT, OPT_JSON),
     .example = "--user alice",
     .run = run_list_keys,
     .columns = COLUMNS(COL("ACCESS KEY", "id"), COL("STATUS", "status"))},
    {.words = "access-key deactivate",
     .works_anywhere = true,
     .summary = "Deactivate an access key, and end its sessions",
     .description = "The sessions, assumed roles and logins that began with the key end in every "
                    "region. Activating the key again does not revive them.",
     .args = ARGS(KEY_ID, OPT_SERVER),
     .example = "AKIAIOSFODNN7EXAMPLE",
     .run = run_change_key,
     .data = "Inactive"},
    {.words = "access-key activate",
     .works_anywhere = true,
     .summary = "Activate an access key again",
     .args = ARGS(KEY_ID, OPT_SERVER),
     .example = "AKIAIOSFODNN7EXAMPLE",
     .run = run_change_key,
     .data = "Active"},
    {.words = "access-key delete",
     .works_anywhere = true,
     .summary = "Delete an access key, and end its sessions",
     .args = ARGS(KEY_ID, OPT_SERVER),
     .example = "AKIAIOSFODNN7EXAMPLE",
     .run = run_change_key},
    {0}};
