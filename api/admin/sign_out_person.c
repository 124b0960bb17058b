/* SignOutPerson ends all sessions and logins that one person has begun so far, and the sessions
 * that were derived from them. It needs no list of sessions, and any region accepts it. */
#include "api/access/lineage.h"
#include "api/admin/admin.h"
#include "model/secret_id.h"
#include "storage/directory.h"

enum { ENTITY_NAME_MAX = 64, SUBJECT_MAX = 1024 };

#define IN(X)                                                                                      \
    IN_ACCOUNT(X)                                                                                  \
    IN_TEXT(X, user, F_NONE, ENTITY_NAME_MAX)                                                      \
    IN_TEXT(X, role, F_NONE, ENTITY_NAME_MAX)                                                      \
    IN_TEXT(X, subject, F_NONE, SUBJECT_MAX)
OP_IN(IN)

/* *ret is the unique id of the request's user or role, in the arena. */
static enum errc find_identity(struct task *task, const struct in *in, const char **ret) {
    const bool is_user = in->user[0] != '\0';
    const char *wanted = is_user ? in->user : in->role;
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    const enum errc code =
        directory_name(&name, is_user ? DIRECTORY_USER : DIRECTORY_ROLE, in->account, wanted)
            ? view_directory_entry(task->view, name.text, &entry)
            : OK;

    if (code != OK) {
        return code;
    }
    if (entry == NULL) {
        return err_set(task->err, ERR_INVALID_PARAMETER, "The account %s has no %s named %s.",
                       in->account, is_user ? "user" : "role", wanted);
    }
    *ret = is_user ? entry->user->id : entry->role->id;
    return op_keep(task->arena, entry) ? OK : ERR_NO_MEMORY;
}

static enum errc sign_out_person(struct task *task) {
    struct in *in = task->in;
    const char *usual = credentials_account(task->service->credentials);
    const bool is_user = in->user[0] != '\0';
    const int64_t now_ms = task->context->now_ms;
    const char *identity = NULL;

    in->account = in->account[0] == '\0' && usual != NULL ? usual : in->account;
    if (!account_is_valid(in->account) || is_user == (in->role[0] != '\0') ||
        is_user == (in->subject[0] != '\0')) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "Name an account of twelve digits, and either a user, or a role and the "
                       "person's subject at the identity provider.");
    }
    enum errc code = task_require_level(task, LEVEL_OF_SIGN_OUTS, "Signing a person out");

    code = code == OK ? find_identity(task, in, &identity) : code;
    if (code != OK) {
        return code;
    }
    const struct sign_out record = {.person = is_user ? SIGN_OUT_ALL : lineage_person(in->subject),
                                    .session = SIGN_OUT_ALL,
                                    .began_ms = now_ms,
                                    .expires_ms = lineage_expiry_ms(now_ms + SIGN_OUT_LONGEST_MS)};
    const Redoubt__SignOutsMerge *merge = lineage_command(task->arena, identity, &record);

    task->record.account = in->account;
    return merge != NULL ? task_propose(task, COMMAND_SIGN_OUTS_MERGE, &merge->base, task_done)
                         : ERR_NO_MEMORY;
}

const struct op op_admin_sign_out_person = {
    ADMIN_OP(WRITE, "SignOutPerson", "POST /v1/identities/sign-out", FOR_ADMINISTRATORS),
    .summary = "End the sessions and logins of one person, in every region",
    .in = &in_shape,
    .admin.run = sign_out_person,
};
