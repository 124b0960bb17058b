/* GetAccessKeyInfo: which account an access key is of. Only the own account's are told: which
 * others there are is nobody's business. */
#include "api/operations/op.h"
#include "storage/directory.h"

#include <string.h>

#define IN(X)  X(STR, access_key_id, "AccessKeyId", F_REQ, 16, 128, &key_id_rule)
#define OUT(X) OP_PLAIN(X, STR, account, "Account")

static bool is_key_id(const char *text) {
    return text[strspn(text, WORD_CHARACTERS)] == '\0';
}
static const struct str_rule key_id_rule = {.matches = is_key_id, .pattern = "[\\w]*"};

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_sts_get_access_key_info = {
    READS(sts, "GetAccessKeyInfo", in, out),
    .summary = "The account of an access key, if it is the caller's",
    .resource = RESOURCE_ANY,
    .errors = ERRS_NONE,
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const struct caller *caller = context->caller;
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    bool is_own = strcmp(in->access_key_id, caller->access_key_id) == 0;
    enum errc code = OK;

    if (caller->is_restricted) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Cannot call GetAccessKeyInfo with session credentials");
    }
    if (!is_own && directory_name(&name, DIRECTORY_ACCESS_KEY, "", in->access_key_id)) {
        code = view_directory_entry(context->view, name.text, &entry);
        is_own = entry != NULL && strcmp(entry->access_key->account, caller->account) == 0;
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (!is_own) {
        return err_set(context->err, ERR_VALIDATION,
                       "The access key %s does not belong to this account.", in->access_key_id);
    }
    out->account = caller->account;
    return OK;
}
