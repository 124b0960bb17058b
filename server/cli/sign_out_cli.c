/* `redoubt user sign-out` and `redoubt role sign-out` end the sessions of one person. */
#include "model/json_guard.h"
#include "model/json_text.h"
#include "server/cli/audit_trails.h"
#include "server/cli/default_account.h"

#include <string.h>
#include <strings.h>

struct sign_in_search {
    const char *account, *role, *subject;
    bool is_found;
};

static bool is_arn_of_role(const struct sign_in_search *search, const char *arn) {
    const char *name = strrchr(arn, '/');
    char middle[sizeof("::") + LIMIT_ACCOUNT + sizeof(":role/")];

    (void)snprintf(middle, sizeof(middle), "::%s:role/", search->account);
    return name != NULL && strstr(arn, middle) != NULL && strcasecmp(name + 1, search->role) == 0;
}

/* The subject of a certificate's session is its source identity (api/access/lineage.c). */
static const char *subject_of(const json_t *record) {
    const json_t *sets = member_get(record, "responseElements.credentialSet");

    return member_is(record, "userIdentity.type", "WebIdentityUser")
               ? member_text(record, "userIdentity.userName")
               : member_text(json_array_get(sets, 0), "sourceIdentity");
}

static bool note_record(void *arg, const char *text) {
    AUTO(json_text_release) json_t *record = json_guard_load(text, strlen(text), 0, NULL);
    struct sign_in_search *search = arg;

    search->is_found = member_get(record, "errorCode") == NULL &&
                       strcmp(subject_of(record), search->subject) == 0 &&
                       is_arn_of_role(search, member_text(record, "requestParameters.roleArn"));
    return !search->is_found;
}

/* Takes ownership of `terms`. */
static enum errc search_trail(struct cli *cli, json_t *terms, struct sign_in_search *search,
                              struct err *err) {
    struct audit_trails trails = {.has_members = true, .record_cb = note_record, .arg = search};
    json_t *request = cli->request;

    cli->request = terms;
    const enum errc code = audit_trails_read(cli, &trails, err);

    cli->request = request;
    if (code == OK && !search->is_found && member_get(terms, "event") != NULL) {
        (void)audit_trails_print_gaps(&trails);
    }
    json_decref(trails.gaps);
    json_decref(terms);
    return code;
}

/* No server keeps a list of sessions, so only the audit trail can reveal a mistyped subject. The
 * sign-out is stored first, because the trail may lack a real sign-in. */
static enum errc confirm_subject(struct cli *cli, const char *account, struct err *err) {
    struct sign_in_search search = {
        .account = account, .role = arg_text(cli, "role"), .subject = arg_text(cli, "subject")};
    struct err why;
    enum errc code = search_trail(cli, MEMBERS("user", search.subject), &search, &why);

    if (code == OK && !search.is_found) {
        code = search_trail(cli, MEMBERS("event", "CreateSession"), &search, &why);
    }
    if (code != OK) {
        return err_set(err, code,
                       "the sign-out is stored, but it ends nothing if the subject is mistyped, "
                       "and the audit trail could not confirm the subject: %.600s",
                       why.message);
    }
    return search.is_found
               ? OK
               : err_set(err, ERR_RESOURCE_NOT_FOUND,
                         "the audit trail of %s and its failover groups has no sign-in of this "
                         "subject to the role %s. The sign-out is stored, but it ends nothing "
                         "unless the person signed in elsewhere, or before the trail begins. The "
                         "subject is the userName in the records of `redoubt audit search "
                         "--all-nodes --event AssumeRoleWithWebIdentity`, or for the console of "
                         "FinishConsoleSignIn and ChooseConsoleRole",
                         cli->server.region, search.role);
}

static enum errc run_sign_out(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *reply = NULL;
    char account[LIMIT_ACCOUNT + 1];
    enum errc code = default_account(cli, account, err);

    if (code == OK) {
        member_set_text(cli->request, "account", account);
        code = server_call(&cli->server, "SignOutPerson", cli->request, &reply, err);
    }
    if (code == OK && member_get(cli->request, "subject") != NULL) {
        code = confirm_subject(cli, account, err);
    }
    if (code == OK) {
        OUT_COPY(cli, cli->request, "account", "user", "role", "subject");
        cli_sentence(cli, "Ended the sessions and logins that this person has begun so far.", NULL);
    }
    return code;
}

const struct command sign_out_commands[] = {
    {.words = "user sign-out",
     .works_anywhere = true,
     .summary = "End a user's sessions and logins, in every region",
     .description = "Roles that the user has assumed end too. The user's access keys keep working.",
     .args = ARGS(OPERAND(ARG_TEXT, "user", "NAME", "The user", .member = "user"),
                  OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "alice",
     .run = run_sign_out},
    {.words = "role sign-out",
     .works_anywhere = true,
     .summary = "End the sessions and logins of one person who signed in to a role",
     .description = "The person can sign in again, unless the identity provider refuses that. If "
                    "the audit trail has no sign-in of the subject to the role, the command stores "
                    "the sign-out and exits with 1.",
     .args = ARGS(OPERAND(ARG_TEXT, "role", "NAME", "The role", .member = "role"),
                  OPT(ARG_TEXT, "subject", "SUB", "The person's claim `sub` at the provider",
                      IS_REQUIRED, .member = "subject"),
                  OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "staff --subject 248289761001",
     .run = run_sign_out},
    {0},
};
