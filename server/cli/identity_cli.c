#include "server/cli/identity_cli.h"

#include "api/iam/apply/identity_parts.h"
#include "api/iam/apply/identity_wire.h"
#include "base/print.h"
#include "base/text_file.h"
#include "crypto/sigv4/credentials.h"
#include "model/json_text.h"
#include "server/cli/admin_client.h"
#include "server/cli/client_env.h"
#include "server/cli/identity_rows.h"
#include "server/cli/server_place.h"
#include "server/cli/signed_client.h"
#include "server/config/root_credentials.h"
#include "storage/directory.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A file that is applied, and what of it the server takes at once: inside a request its quotes take
 * two characters. */
enum { FILE_MOST = 256 * 1024 * 1024, WHOLE_MOST = LIMIT_IDENTITY_DOCUMENT * 7 / 8 };

#define APPLY  "/v1/identities/apply"
#define EXPORT "/v1/identities/export"
#define CALL   "/v1/identities/call"

/* The options of all verbs, as bits and in the order of `texts`. */
enum {
    ACCOUNT = 1,
    USER = 2,
    ROLE = 4,
    PATH = 8,
    DOCUMENT = 16,
    TRUST = 32,
    LABEL = 64,
    PROFILE = 128,
    JSON = 256,
    DRY_RUN = 512,
    PRUNE = 1024,
    GROUP = 2048,
    POLICY = 4096,
    ENV = 8192,
    OPTIONS = 14,
};

static const struct {
    const char *name;
    bool is_flag;
} options[OPTIONS] = {{"account", false},  {"user", false},   {"role", false}, {"path", false},
                      {"document", false}, {"trust", false},  {"name", false}, {"profile", false},
                      {"json", true},      {"dry-run", true}, {"prune", true}, {"group", false},
                      {"policy", false},   {"env", true}};

struct cli {
    const struct group *group;
    const char *what;           /* the word behind the verb: a name, an id, a file */
    const char *texts[OPTIONS]; /* NULL: not given */
    const char *config_path;
    struct config *config; /* owned */
    char usual_account[LIMIT_ACCOUNT + 1];
};

/* A kind of things, as commands, documents and operations call them. */
struct group {
    const char *word;
    const char *section; /* NULL: accounts */
    enum directory_kind kind;
    const char *name; /* member of requests */
    const char *create;
};

static const struct group accounts = {"account", NULL, DIRECTORY_ACCOUNT, NULL, NULL};
static const struct group users = {"user", "users", DIRECTORY_USER, "UserName", "CreateUser"};
static const struct group groups = {"group", "groups", DIRECTORY_GROUP, "GroupName", "CreateGroup"};
static const struct group roles = {"role", "roles", DIRECTORY_ROLE, "RoleName", "CreateRole"};
static const struct group policies = {"policy", "policies", DIRECTORY_POLICY, "PolicyName",
                                      "CreatePolicy"};
static const struct group keys = {"access-key", NULL, DIRECTORY_ACCESS_KEY, NULL, NULL};

static const char *option(const struct cli *cli, unsigned bit) {
    return cli->texts[__builtin_ctz(bit)];
}

/* --- files --- */

/* A policy, in which the server would only see that something is wrong. */
static enum errc read_policy(const char *path, struct buf *out, struct err *err) {
    struct identity_parts *parsed = NULL;
    struct secret text = {NULL, 0};
    enum errc code = text_file_read(path, LIMIT_IDENTITY_DOCUMENT - 1, &text, err);

    if (code != OK) {
        return code;
    }
    code = identity_parts_read(path, (const char *)text.data, text.len, &parsed, err);
    identity_parts_free(parsed);
    buf_append(out, text.data, text.len + 1);
    secret_fini(&text);
    return code == OK && out->failed ? err_default(err, ERR_NO_MEMORY) : code;
}

/* --- the server --- */

static bool is_error(const struct buf *answer, enum errc code) {
    char name[32];

    return admin_text_read(answer, "error", name, sizeof(name)) &&
           strcmp(name, admin_error_name(code)) == 0;
}

/* The answer is the caller's to buf_fini, in any case. ERR_LIMIT_EXCEEDED:
 * it does not fit one commit. */
static enum errc ask(const struct cli *cli, const char *path, const char *how, const char *account,
                     struct buf *document, struct buf *answer, struct err *err) {
    struct admin_ask question = {.id = 0};
    enum errc code;

    buf_init(answer, 0);
    buf_append_u8(document, '\0');
    if (document->failed) {
        return err_set(err, ERR_INVALID_PARAMETER, "that is too long for one request");
    }
    question.document = (char *)document->data;
    document->len--;
    if (account != NULL &&
        snprintf(question.account, sizeof(question.account), "%s", account) != LIMIT_ACCOUNT) {
        return err_set(err, ERR_INVALID_PARAMETER, "an account has an id of twelve digits");
    }
    (void)snprintf(question.how, sizeof(question.how), "%s", how);
    code = admin_client_ask(cli->config->data, path, &question, NULL, answer, err);
    return code != OK && is_error(answer, ERR_LIMIT_EXCEEDED) ? ERR_LIMIT_EXCEEDED : code;
}

/* An operation of IAM, its request from pairs as identity_request_write has them. */
static enum errc call(const struct cli *cli, const char *operation, const char *const *pairs,
                      struct buf *answer, struct err *err) {
    struct buf request;
    enum errc code;

    buf_init(&request, LIMIT_HTTP_BODY);
    identity_request_write(&request, pairs);
    code = ask(cli, CALL, operation, option(cli, ACCOUNT), &request, answer, err);
    buf_fini(&request);
    return code;
}

/* The same, of an operation whose answer says nothing more. The exit status. */
static int call_and_end(const struct cli *cli, const char *operation, const char *const *pairs) {
    struct buf answer;
    struct err err;
    enum errc code = call(cli, operation, pairs, &answer, &err);

    buf_fini(&answer);
    return cli_end(code, &err);
}

/* `entry` NULL: all of the account, or of all accounts. */
static enum errc load(const struct cli *cli, const char *account, const char *entry,
                      struct identity_book *book, struct err *err) {
    struct admin_ask question = {.id = 0};
    enum errc code = OK;

    if (account != NULL &&
        snprintf(question.account, sizeof(question.account), "%s", account) != LIMIT_ACCOUNT) {
        return err_set(err, ERR_INVALID_PARAMETER, "an account has an id of twelve digits");
    }
    (void)snprintf(question.secret, sizeof(question.secret), "%s", entry != NULL ? entry : "");
    do {
        struct buf answer;
        code = admin_client_ask(cli->config->data, EXPORT, &question, NULL, &answer, err);
        if (code == OK) {
            code = identity_book_add(book, &answer, question.after, sizeof(question.after));
            code = code == OK ? OK : err_set(err, code, "the server's answer cannot be read");
        }
        buf_fini(&answer);
    } while (code == OK && question.after[0] != '\0');
    return code;
}

/* --- apply --- */

/* Changes go to standard output, whether there are any to the exit status. */
static int show_changes(const struct cli *cli, const struct buf *answer, bool is_dry,
                        const char *if_nothing) {
    bool is_json = option(cli, JSON) != NULL;
    struct err err;
    size_t n = 0;

    if (identity_changes_print(answer, is_json ? NULL : stdout, &n) != OK) {
        (void)err_set(&err, ERR_MALFORMED, "the server's answer cannot be read");
        return cli_fail(&err);
    }
    if (is_json) {
        print_json(stdout, answer->data, answer->len);
    }
    if (n == 0 && if_nothing != NULL) {
        print(stderr, "redoubt: %s\n", if_nothing);
        return EXIT_FAILURE;
    }
    if (n == 0 && !is_json) {
        print(stdout, "nothing changes\n");
    }
    return n > 0 && is_dry ? EXIT_WOULD_CHANGE : EXIT_SUCCESS;
}

static int apply(const struct cli *cli, struct buf *document, const char *how,
                 const char *if_nothing) {
    struct buf answer;
    struct err err;
    int status = ask(cli, APPLY, how, NULL, document, &answer, &err) == OK
                     ? show_changes(cli, &answer, strstr(how, "dry-run") != NULL, if_nothing)
                     : cli_fail(&err);

    buf_fini(&answer);
    return status;
}

/* The parts of the last division, one after the other. */
static enum errc apply_division(const struct cli *cli, struct identity_parts *parts,
                                const char *how, struct err *err) {
    enum errc code = OK;

    while (code == OK) {
        struct buf document, answer;
        buf_init(&document, LIMIT_IDENTITY_DOCUMENT);
        if (!identity_parts_next(parts, &document)) {
            buf_fini(&document);
            return OK;
        }
        code = ask(cli, APPLY, how, NULL, &document, &answer, err);
        if (code == OK && identity_parts_answer(parts, &answer) != OK) {
            code = err_set(err, ERR_MALFORMED, "the server's answer cannot be read");
        }
        buf_fini(&answer);
        buf_fini(&document);
    }
    return code;
}

static enum errc apply_account(const struct cli *cli, struct identity_parts *parts,
                               const char *account, bool is_dry, struct err *err) {
    struct identity_book *book = identity_book_new();
    char how[ADMIN_HOW_TEXT];
    enum errc code =
        book != NULL ? load(cli, account, NULL, book, err) : err_default(err, ERR_NO_MEMORY);

    (void)snprintf(how, sizeof(how), "%s%s", is_dry ? "dry-run " : "",
                   option(cli, PRUNE) != NULL ? "exact" : "");
    if (code == OK && identity_parts_divide(parts, account, is_dry) != OK) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    code = code == OK ? apply_division(cli, parts, how, err) : code;
    if (code == OK &&
        identity_parts_remove(parts, account, book, option(cli, PRUNE) != NULL) != OK) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK && is_dry) {
        identity_parts_tell_removed(parts);
    } else if (code == OK) {
        code = apply_division(cli, parts, how, err);
    }
    identity_book_free(book);
    return code;
}

/* What does not fit one commit takes several. All of it is checked before the first. */
static int apply_parts(const struct cli *cli, struct identity_parts *parts) {
    const bool is_dry = option(cli, DRY_RUN) != NULL;
    struct buf answer;
    struct err err;
    enum errc code = identity_parts_check(parts, &err);
    int status;

    if (code != OK) {
        return cli_fail(&err);
    }
    for (unsigned round = 0; round < (is_dry ? 1 : 2) && code == OK; round++) {
        const char *account;
        identity_parts_again(parts);
        for (size_t i = 0; code == OK && (account = identity_parts_account(parts, i)) != NULL;
             i++) {
            code = apply_account(cli, parts, account, round == 0, &err);
        }
        if (code != OK && round == 0) {
            return cli_fail(&err);
        }
    }
    buf_init(&answer, FILE_MOST);
    identity_parts_answers(parts, !is_dry && code == OK, &answer);
    status = show_changes(cli, &answer, is_dry, NULL);
    buf_fini(&answer);
    if (code != OK) {
        print(stderr,
              "redoubt: %s\nredoubt: what is listed has happened, the rest has not: apply "
              "the file again\n",
              err.message);
        return EXIT_FAILURE;
    }
    return status;
}

static int run_apply(struct cli *cli) {
    struct identity_parts *parts = NULL;
    struct secret text = {NULL, 0};
    struct buf whole, answer;
    struct err err;
    char how[ADMIN_HOW_TEXT];
    enum errc code = ERR_LIMIT_EXCEEDED;
    int status;

    if (text_file_read(cli->what, FILE_MOST, &text, &err) != OK) {
        return cli_fail(&err);
    }
    if (identity_parts_read(strcmp(cli->what, "-") == 0 ? "standard input" : cli->what,
                            (const char *)text.data, text.len, &parts, &err) != OK) {
        secret_fini(&text);
        return cli_fail(&err);
    }
    secret_fini(&text);
    (void)snprintf(how, sizeof(how), "%s%s", option(cli, DRY_RUN) != NULL ? "dry-run " : "",
                   option(cli, PRUNE) != NULL ? "prune" : "");
    buf_init(&answer, 0);
    buf_init(&whole, WHOLE_MOST);
    if (identity_parts_whole(parts, &whole)) {
        code = ask(cli, APPLY, how, NULL, &whole, &answer, &err);
    }
    status = code == OK ? show_changes(cli, &answer, option(cli, DRY_RUN) != NULL, NULL)
             : code == ERR_LIMIT_EXCEEDED ? apply_parts(cli, parts)
                                          : cli_fail(&err);
    buf_fini(&whole);
    buf_fini(&answer);
    identity_parts_free(parts);
    return status;
}

/* {"accounts": {ACCOUNT: `value`}}, or one section deeper for all but accounts. */
static int apply_one(const struct cli *cli, const char *value, const char *how,
                     const char *if_nothing) {
    const char *account = cli->group == &accounts ? cli->what : option(cli, ACCOUNT);
    struct buf document;
    int status;

    buf_init(&document, LIMIT_IDENTITY_DOCUMENT);
    buf_append_str(&document, "{\"accounts\":{");
    json_text_string(&document, account, strlen(account));
    buf_append_str(&document, ":");
    if (cli->group != &accounts) {
        buf_printf(&document, "{\"%s\":{", cli->group->section);
        json_text_string(&document, cli->what, strlen(cli->what));
        buf_printf(&document, ":%s}}", value);
    } else {
        buf_append_str(&document, value);
    }
    buf_append_str(&document, "}}");
    status = apply(cli, &document, how, if_nothing);
    buf_fini(&document);
    return status;
}

/* --- export, list, show --- */

static int print_book(const struct identity_book *book) {
    return identity_book_print(book, stdout) == OK && fflush(stdout) == 0 ? EXIT_SUCCESS
                                                                          : EXIT_FAILURE;
}

static void count(void *arg, const struct identity_row *row) {
    (void)row;
    ++*(size_t *)arg;
}

static int show(const struct cli *cli, const char *account, const char *entry) {
    struct identity_book *book = identity_book_new();
    struct err err;
    size_t n = 0;
    int status = EXIT_FAILURE;

    if (book == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        return cli_fail(&err);
    }
    if (load(cli, account, entry, book, &err) != OK) {
        status = cli_fail(&err);
    } else {
        identity_book_each(book, NULL, count, &n);
        if (n == 0 && cli->what != NULL) {
            print(stderr, "redoubt: there is no %s %s\n", cli->group->word, cli->what);
        } else {
            status = print_book(book);
        }
    }
    identity_book_free(book);
    return status;
}

static int run_export(struct cli *cli) {
    return show(cli, option(cli, ACCOUNT), NULL);
}

static int run_show(struct cli *cli) {
    struct directory_name name;

    if (cli->group == &accounts) {
        return show(cli, cli->what, NULL);
    }
    if (!directory_name(&name, cli->group->kind, option(cli, ACCOUNT), cli->what)) {
        print(stderr, "redoubt: there is no %s %s\n", cli->group->word, cli->what);
        return EXIT_FAILURE;
    }
    return show(cli, NULL, name.text);
}

static int run_list(struct cli *cli) {
    struct identity_book *book = identity_book_new();
    struct err err;
    enum errc code = book != NULL ? load(cli, option(cli, ACCOUNT), NULL, book, &err)
                                  : err_default(&err, ERR_NO_MEMORY);

    if (code == OK) {
        identity_rows_print(book, cli->group->section, option(cli, JSON) != NULL);
    }
    identity_book_free(book);
    return cli_end(code, &err);
}

/* --- one thing --- */

static int run_create_account(struct cli *cli) {
    const char *const pairs[] = {"name", option(cli, LABEL) != NULL ? option(cli, LABEL) : "",
                                 NULL};
    struct buf value;
    int status;

    buf_init(&value, LIMIT_ADMIN_BODY);
    identity_request_write(&value, pairs);
    buf_append_u8(&value, '\0');
    status = value.failed ? EXIT_FAILURE : apply_one(cli, (const char *)value.data, "new", NULL);
    buf_fini(&value);
    return status;
}

/* As the service does it: refused where there is one of that name. */
static int run_create(struct cli *cli) {
    const char *file = option(cli, DOCUMENT) != NULL ? option(cli, DOCUMENT) : option(cli, TRUST);
    const char *member = cli->group == &roles ? "AssumeRolePolicyDocument" : "PolicyDocument";
    struct buf document;
    struct buf answer;
    struct err err;
    enum errc code = OK;

    buf_init(&document, LIMIT_IDENTITY_DOCUMENT);
    if (file != NULL) {
        code = read_policy(file, &document, &err);
    }
    if (code == OK) {
        const char *const pairs[] = {cli->group->name,
                                     cli->what,
                                     "Path",
                                     option(cli, PATH),
                                     member,
                                     (const char *)document.data,
                                     NULL};
        code = call(cli, cli->group->create, pairs, &answer, &err);
        buf_fini(&answer);
    }
    buf_fini(&document);
    if (code != OK) {
        return cli_fail(&err);
    }
    print(option(cli, ENV) != NULL ? stderr : stdout, "+ %s %s\n", cli->group->word, cli->what);
    return EXIT_SUCCESS;
}

static int run_delete(struct cli *cli) {
    char nothing[256];

    (void)snprintf(nothing, sizeof(nothing), "there is no %s %s", cli->group->word, cli->what);
    return apply_one(cli, "null", "", nothing);
}

/* `verb`: Attach or Detach. A name means the account's own policy, and without one AWS's. */
static int tie(struct cli *cli, const char *verb) {
    const char *user = option(cli, USER);
    const char *role = option(cli, ROLE);
    const char *group = option(cli, GROUP);
    const bool is_name = strchr(cli->what, ':') == NULL;
    char arn[2048 + 1];
    char operation[32];
    const char *const pairs[] = {"PolicyArn", arn,         "UserName", user, "RoleName",
                                 role,        "GroupName", group,      NULL};
    struct buf answer;
    struct err err, ignored;
    enum errc code;

    if ((user != NULL) + (role != NULL) + (group != NULL) != 1) {
        return CLI_USAGE;
    }
    (void)snprintf(arn, sizeof(arn), "%s", cli->what);
    if (is_name) {
        (void)snprintf(arn, sizeof(arn), "arn:aws:iam::%s:policy/%s", option(cli, ACCOUNT),
                       cli->what);
    }
    (void)snprintf(operation, sizeof(operation), "%s%sPolicy", verb,
                   user != NULL   ? "User"
                   : role != NULL ? "Role"
                                  : "Group");
    code = call(cli, operation, pairs, &answer, &err);
    if (code != OK && is_name && is_error(&answer, ERR_RESOURCE_NOT_FOUND)) {
        buf_fini(&answer);
        (void)snprintf(arn, sizeof(arn), "arn:aws:iam::aws:policy/%s", cli->what);
        code = call(cli, operation, pairs, &answer, &ignored);
    }
    buf_fini(&answer);
    return cli_end(code, &err);
}

static int run_attach(struct cli *cli) {
    return tie(cli, "Attach");
}

static int run_detach(struct cli *cli) {
    return tie(cli, "Detach");
}

/* --- members of a group --- */

static int change_member(struct cli *cli, const char *operation) {
    const char *const pairs[] = {"GroupName", cli->what, "UserName", option(cli, USER), NULL};

    return call_and_end(cli, operation, pairs);
}

static int run_add(struct cli *cli) {
    return change_member(cli, "AddUserToGroup");
}

static int run_remove(struct cli *cli) {
    return change_member(cli, "RemoveUserFromGroup");
}

/* --- access keys --- */

/* The reply of CreateAccessKey as lines for a shell. */
static enum errc print_env(const struct cli *cli, const struct buf *answer) {
    struct server_access access = {.ca = ""};
    struct secret id = {NULL, 0}, key = {NULL, 0};
    struct client_env env = {.key = &key, .region = cli->config->region, .url = cli->config->data};
    struct buf text;
    enum errc code = identity_key_read(answer, &id, &key);

    if (!signed_client_is_for(cli->config->data)) {
        server_place_access(cli->config, &access);
        env.url = access.url;
        env.ca = access.ca[0] != '\0' ? access.ca : NULL;
    }
    buf_init(&text, CLIENT_ENV_MAX);
    if (code == OK) {
        env.key_id = (const char *)id.data;
        client_env_write(&text, &env);
        code = !text.failed && print_bytes(stdout, text.data, text.len) ? OK : ERR_IO;
    }
    buf_fini(&text);
    secret_fini(&id);
    secret_fini(&key);
    return code;
}

static int run_create_key(struct cli *cli) {
    const char *const pairs[] = {"UserName", option(cli, USER), NULL};
    const char *profile = option(cli, PROFILE);
    enum identity_key_form form = option(cli, JSON) != NULL ? IDENTITY_KEY_JSON
                                  : profile != NULL         ? IDENTITY_KEY_FILE
                                                            : IDENTITY_KEY_TEXT;
    struct buf answer;
    struct err err;
    enum errc code = call(cli, "CreateAccessKey", pairs, &answer, &err);

    if (code == OK &&
        ((option(cli, ENV) != NULL ? print_env(cli, &answer)
                                   : identity_key_print(&answer, form, profile, stdout)) != OK ||
         fflush(stdout) != 0)) {
        code = err_set(&err, ERR_IO,
                       "the key was made, and its secret could not be written: delete it, and make "
                       "another one");
    }
    buf_fini(&answer);
    return cli_end(code, &err);
}

/* With its policy and its key; a policy that cannot be attached leaves no user behind. */
static int run_create_user(struct cli *cli) {
    const char *const pairs[] = {"UserName", cli->what, NULL};
    int status = run_create(cli);

    cli->texts[__builtin_ctz(USER)] = cli->what;
    if (status == EXIT_SUCCESS && option(cli, POLICY) != NULL) {
        cli->what = option(cli, POLICY);
        status = run_attach(cli);
        if (status != EXIT_SUCCESS && call_and_end(cli, "DeleteUser", pairs) == EXIT_SUCCESS) {
            print(stderr, "- user %s\n", option(cli, USER));
        }
    }
    return status == EXIT_SUCCESS && option(cli, ENV) != NULL ? run_create_key(cli) : status;
}

static int run_list_keys(struct cli *cli) {
    const char *const pairs[] = {"UserName", option(cli, USER), NULL};
    struct buf answer;
    struct err err;
    enum errc code = call(cli, "ListAccessKeys", pairs, &answer, &err);

    if (code == OK && identity_key_rows_print(&answer, option(cli, JSON) != NULL) != OK) {
        code = err_set(&err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    buf_fini(&answer);
    return cli_end(code, &err);
}

/* `status` NULL: it goes. Whose it is the server knows. */
static int change_key(struct cli *cli, const char *status) {
    const char *const pairs[] = {"AccessKeyId", cli->what, "Status", status, NULL};

    return call_and_end(cli, status != NULL ? "UpdateAccessKey" : "DeleteAccessKey", pairs);
}

static int run_activate(struct cli *cli) {
    return change_key(cli, "Active");
}

static int run_deactivate(struct cli *cli) {
    return change_key(cli, "Inactive");
}

static int run_delete_key(struct cli *cli) {
    return change_key(cli, NULL);
}

/* --- the table --- */

static const struct verb {
    const struct group *group; /* NULL: none */
    const char *name;
    bool has_word;
    unsigned needs, allows; /* options besides --config */
    int (*run)(struct cli *cli);
} verbs[] = {
    {NULL, "apply", true, 0, DRY_RUN | PRUNE | JSON, run_apply},
    {NULL, "export", false, 0, ACCOUNT, run_export},
    {&accounts, "create", true, 0, LABEL, run_create_account},
    {&accounts, "list", false, 0, JSON, run_list},
    {&accounts, "show", true, 0, 0, run_show},
    {&accounts, "delete", true, 0, 0, run_delete},
    {&users, "create", true, ACCOUNT, PATH | POLICY | ENV, run_create_user},
    {&users, "list", false, ACCOUNT, JSON, run_list},
    {&users, "show", true, ACCOUNT, 0, run_show},
    {&users, "delete", true, ACCOUNT, 0, run_delete},
    {&groups, "create", true, ACCOUNT, PATH, run_create},
    {&groups, "add", true, ACCOUNT | USER, 0, run_add},
    {&groups, "remove", true, ACCOUNT | USER, 0, run_remove},
    {&groups, "list", false, ACCOUNT, JSON, run_list},
    {&groups, "show", true, ACCOUNT, 0, run_show},
    {&groups, "delete", true, ACCOUNT, 0, run_delete},
    {&roles, "create", true, ACCOUNT | TRUST, PATH, run_create},
    {&roles, "list", false, ACCOUNT, JSON, run_list},
    {&roles, "show", true, ACCOUNT, 0, run_show},
    {&roles, "delete", true, ACCOUNT, 0, run_delete},
    {&policies, "create", true, ACCOUNT | DOCUMENT, PATH, run_create},
    {&policies, "attach", true, ACCOUNT, USER | ROLE | GROUP, run_attach},
    {&policies, "detach", true, ACCOUNT, USER | ROLE | GROUP, run_detach},
    {&policies, "list", false, ACCOUNT, JSON, run_list},
    {&policies, "show", true, ACCOUNT, 0, run_show},
    {&policies, "delete", true, ACCOUNT, 0, run_delete},
    {&keys, "create", false, ACCOUNT, USER | JSON | PROFILE | ENV, run_create_key},
    {&keys, "list", false, ACCOUNT, USER | JSON, run_list_keys},
    {&keys, "deactivate", true, 0, 0, run_deactivate},
    {&keys, "activate", true, 0, 0, run_activate},
    {&keys, "delete", true, 0, 0, run_delete_key},
};

static const struct verb *find_verb(const struct group *group, const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        if (verbs[i].group == group && strcmp(verbs[i].name, name) == 0) {
            return &verbs[i];
        }
    }
    return NULL;
}

static bool read_words(const struct verb *verb, struct cli *cli, int argc, char **argv) {
    struct option_slot slots[OPTIONS + 1] = {{"config", &cli->config_path, OPTION_SERVER}};
    size_t n = 1;

    for (size_t i = 0; i < OPTIONS; i++) {
        unsigned bit = 1U << i;
        if (((verb->needs | verb->allows) & bit) != 0) {
            slots[n++] =
                (struct option_slot){options[i].name, &cli->texts[i],
                                     (verb->needs & bit) != 0 && bit != ACCOUNT ? OPTION_NEEDED
                                     : options[i].is_flag                       ? OPTION_FLAG
                                                                                : OPTION_FREE};
        }
    }
    cli->what = verb->has_word ? take_word(&argc, &argv) : NULL;
    if (cli->what != NULL && cli->what[0] == '-' && cli->what[1] != '\0') {
        return false; /* -h must not become a user; "-" is standard input */
    }
    return verb->has_word == (cli->what != NULL) && read_options(argc, argv, slots, n);
}

/* Without --account: that of the node's credentials file, if all its keys are of one. */
static bool has_account(const struct verb *verb, struct cli *cli) {
    struct credentials *credentials = NULL;

    if ((verb->needs & ACCOUNT) == 0 || option(cli, ACCOUNT) != NULL) {
        return true;
    }
    if (!signed_client_is_for(cli->config->data) &&
        root_credentials_load(cli->config, &credentials, NULL) == OK &&
        credentials_account(credentials) != NULL) {
        (void)snprintf(cli->usual_account, sizeof(cli->usual_account), "%s",
                       credentials_account(credentials));
        cli->texts[__builtin_ctz(ACCOUNT)] = cli->usual_account;
    } else {
        print(stderr, "redoubt: --account is missing\n");
    }
    credentials_free(credentials);
    return option(cli, ACCOUNT) != NULL;
}

static int run(const struct group *group, const char *name, int argc, char **argv) {
    const struct verb *verb = find_verb(group, name);
    struct cli cli = {.group = group};
    struct err err;
    int status;

    CHECK(verb != NULL);
    if (!read_words(verb, &cli, argc, argv)) {
        return CLI_USAGE;
    }
    if (server_place_open(cli.config_path, &cli.config, &err) != OK) {
        return cli_fail(&err);
    }
    status = has_account(verb, &cli) ? verb->run(&cli) : CLI_USAGE;
    config_free(cli.config);
    return status;
}

int identity_cli_apply(const char *name, int argc, char **argv) {
    return run(NULL, name, argc, argv);
}

int identity_cli_export(const char *name, int argc, char **argv) {
    return run(NULL, name, argc, argv);
}

int identity_cli_account(const char *name, int argc, char **argv) {
    return run(&accounts, name, argc, argv);
}

int identity_cli_user(const char *name, int argc, char **argv) {
    return run(&users, name, argc, argv);
}

int identity_cli_group(const char *name, int argc, char **argv) {
    return run(&groups, name, argc, argv);
}

int identity_cli_role(const char *name, int argc, char **argv) {
    return run(&roles, name, argc, argv);
}

int identity_cli_policy(const char *name, int argc, char **argv) {
    return run(&policies, name, argc, argv);
}

int identity_cli_key(const char *name, int argc, char **argv) {
    return run(&keys, name, argc, argv);
}
