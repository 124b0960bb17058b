#include "api/iam/apply/identity_plan.h"

#include "api/access/open_id_provider.h"
#include "api/iam/apply/identity_anywhere.h"
#include "api/iam/apply/identity_steps.h"
#include "api/iam/iam_resources.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "model/secret_id.h"

#include <string.h>

enum { ACCOUNT_NAME = 50 }; /* characters, as the service has it */

static const struct section {
    const char *member;
    enum directory_kind kind;
} users = {"users", DIRECTORY_USER}, roles = {"roles", DIRECTORY_ROLE},
  policies = {"policies", DIRECTORY_POLICY}, groups = {"groups", DIRECTORY_GROUP},
  profiles = {"instance_profiles", DIRECTORY_INSTANCE_PROFILE},
  providers = {PROVIDERS_SECTION, DIRECTORY_OPEN_ID_PROVIDER};
/* Policies and groups are created first and deleted after the entries that refer to them. */
static const struct section *const sections[] = {&users, &groups, &roles, &profiles, &policies};

static bool comes_first(const struct section *section) {
    return section == &policies || section == &groups;
}

/* Those that come or change, or those that go. */
static enum errc apply_named(struct identity_steps *steps, const struct section *section,
                             const json_t *wanted, bool goes) {
    const json_t *entries = json_object_get(wanted, section->member);
    size_t place = identity_enter(steps, section->member);
    const char *name;
    json_t *entry;

    if (entries != NULL && !json_is_null(entries) && !json_is_object(entries)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    json_object_foreach((json_t *)(uintptr_t)entries, name, entry) {
        size_t before = identity_enter(steps, name);
        enum errc code = OK;
        if (json_is_null(entry) == goes) {
            code = identity_name(steps, section->kind, name);
            if (code == OK) {
                code = identity_apply(steps, section->kind, name, entry);
            }
        }
        if (code != OK) {
            return code;
        }
        identity_leave(steps, before);
    }
    identity_leave(steps, place);
    return OK;
}

struct pruning {
    struct identity_steps *steps;
    enum directory_kind kind;
    enum errc code;
};

static bool prune(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct pruning *pruning = arg;
    struct identity_steps *steps = pruning->steps;

    if (json_object_get(steps->named, name) == NULL) {
        const char *written = identity_resource_of(entry).name;
        size_t place = identity_enter(steps, written);
        pruning->code = identity_apply(steps, pruning->kind, written, json_null());
        if (pruning->code == OK) {
            identity_leave(steps, place);
        }
    }
    return pruning->code == OK;
}

/* What the document has as null; and what is there and not named, where that is asked for or
 * everything of the kind goes. */
static enum errc remove_unwanted(struct identity_steps *steps, const struct section *section,
                                 const json_t *wanted) {
    struct pruning pruning = {.steps = steps, .kind = section->kind};
    struct directory_name prefix;
    size_t place;
    enum errc code = apply_named(steps, section, wanted, true);

    if (code != OK) {
        return code;
    }
    if (steps->is_part && section != &providers && !json_is_null(wanted) &&
        !json_is_null(json_object_get(wanted, section->member))) {
        return OK;
    }
    if (!json_is_null(wanted) && !json_is_null(identity_wanted(steps, wanted, section->member)) &&
        !steps->prunes) {
        return OK;
    }
    place = identity_enter(steps, section->member);
    CHECK(directory_prefix(&prefix, section->kind, steps->account));
    code = view_each_directory_entry(steps->ground->view, prefix.text, "", prune, &pruning);
    if (code != OK) {
        return identity_fail(steps, code, "%s", errc_sentence(code));
    }
    if (pruning.code == OK) {
        identity_leave(steps, place);
    }
    return pruning.code;
}

/* --- the account itself --- */

/* The account's own entry, which no operation of the service has: `former` with this name, or a new
 * one where that is NULL. */
static enum errc put_account(struct identity_steps *steps, const Redoubt__DirectoryEntry *former,
                             const char *name) {
    Redoubt__Account account = REDOUBT__ACCOUNT__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *puts[] = {&entry};
    Redoubt__DirectoryChange change = REDOUBT__DIRECTORY_CHANGE__INIT;

    if (former != NULL) {
        account = *former->account;
    } else {
        account.id = (char *)(uintptr_t)steps->account; /* to be packed, no more; so the name */
        account.has_created_ms = true;
        account.created_ms = steps->ground->now_ms;
    }
    account.name = name[0] != '\0' ? (char *)(uintptr_t)name : NULL;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCOUNT;
    entry.account = &account;
    change.puts = puts;
    change.n_puts = 1;
    return identity_take(steps, &change);
}

static enum errc delete_entry(struct identity_steps *steps, const char *name) {
    char *deletes[] = {(char *)(uintptr_t)name};
    Redoubt__DirectoryChange change = REDOUBT__DIRECTORY_CHANGE__INIT;

    change.deletes = deletes;
    change.n_deletes = 1;
    return identity_take(steps, &change);
}

static bool delete_unlisted(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *seen = NULL;
    struct pruning *pruning = arg;
    struct identity_steps *steps = pruning->steps;

    /* What is changed was read by the same plan. */
    pruning->code = pending_changes_read(steps->pending, steps->ground->view, name, &seen);
    pruning->code = pruning->code == OK
                        ? delete_entry(steps, name)
                        : identity_fail(steps, pruning->code, "%s", errc_sentence(pruning->code));
    return pruning->code == OK;
}

/* Also deletes the account's entries of the kinds that a document need not list. */
static enum errc delete_account(struct identity_steps *steps) {
    static const enum directory_kind unlisted[] = {
        DIRECTORY_OPEN_ID_PROVIDER, DIRECTORY_TRUST_ANCHOR, DIRECTORY_ANYWHERE_PROFILE,
        DIRECTORY_REVOCATION_LIST, DIRECTORY_MACHINE};
    struct pruning pruning = {.steps = steps};
    struct directory_name name;
    enum errc code = OK;

    for (size_t i = 0; i < ARRAY_LEN(unlisted) && code == OK && pruning.code == OK; i++) {
        CHECK(directory_prefix(&name, unlisted[i], steps->account));
        code = view_each_directory_entry(steps->ground->view, name.text, "", delete_unlisted,
                                         &pruning);
    }
    if (code != OK) {
        return identity_fail(steps, code, "%s", errc_sentence(code));
    }
    CHECK(directory_name(&name, DIRECTORY_ACCOUNT, "", steps->account));
    return pruning.code == OK ? delete_entry(steps, name.text) : pruning.code;
}

/* A name, even an empty one, is what makes an account be there before it has anything. */
static enum errc apply_name(struct identity_steps *steps, const json_t *wanted, bool is_new) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    const json_t *value = json_object_get(wanted, "name");
    const char *name = "";
    json_t *members = NULL;
    const char *former;
    size_t place;
    enum errc code = identity_find(steps, DIRECTORY_ACCOUNT, steps->account, &entry);

    if (code == OK && is_new && entry != NULL) {
        return identity_fail(steps, ERR_ENTITY_EXISTS, "This account already exists.");
    }
    if (code != OK || value == NULL) {
        return code;
    }
    place = identity_enter(steps, "name");
    code = identity_text(steps, value, "", &name);
    if (code != OK) {
        return code;
    }
    if (json_text_characters(name, strlen(name)) > ACCOUNT_NAME) {
        return identity_fail(steps, ERR_MALFORMED,
                             "An account name must not be longer than %d characters.",
                             ACCOUNT_NAME);
    }
    identity_leave(steps, place);
    former = entry != NULL && entry->account->name != NULL ? entry->account->name : "";
    if (entry != NULL && strcmp(former, name) == 0) {
        return OK;
    }
    members = json_array();
    identity_append(steps, members, json_string("name"));
    identity_note(steps, entry != NULL ? "~" : "+", "account", steps->account, members);
    return put_account(steps, entry, name);
}

/* Whoever has secrets here would lose the way to them. */
static enum errc check_empty(struct identity_steps *steps) {
    uint64_t secrets = 0;
    enum errc code = view_secret_count(steps->ground->view, steps->account, &secrets);

    if (code != OK) {
        return identity_fail(steps, code, "%s", errc_sentence(code));
    }
    return secrets == 0 ? OK
                        : identity_fail(steps, ERR_DELETE_CONFLICT,
                                        "Cannot delete an account that has secrets.");
}

static enum errc remove_account(struct identity_steps *steps) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = check_empty(steps);

    buf_printf(steps->removed, "%s\n", steps->account);
    for (size_t i = 0; i < ARRAY_LEN(sections) && code == OK; i++) {
        code = remove_unwanted(steps, sections[i], json_null());
    }
    if (code == OK) {
        code = identity_find(steps, DIRECTORY_ACCOUNT, steps->account, &entry);
    }
    if (code != OK || entry == NULL) {
        return code;
    }
    for (size_t i = 0; i < entry->account->n_access_key_ids && code == OK; i++) {
        code = identity_do(steps, "DeleteAccessKey",
                           json_pack("{s:s}", "AccessKeyId", entry->account->access_key_ids[i]));
    }
    if (code == OK) {
        identity_note(steps, "-", "account", steps->account, NULL);
        code = delete_account(steps);
    }
    return code;
}

/* Roles may trust each other, and come in any order. */
static enum errc check_trust(struct identity_steps *steps, const json_t *wanted) {
    size_t place = identity_enter(steps, "roles");
    const char *name;
    json_t *role;

    json_object_foreach(json_object_get(wanted, "roles"), name, role) {
        size_t before = identity_enter(steps, name);
        if (json_object_get(role, "trust") != NULL) {
            (void)identity_enter(steps, "trust");
            if (identity_check_trust(steps, name, json_object_get(role, ABSENT_MEMBER)) != OK) {
                return steps->err->code;
            }
        }
        identity_leave(steps, before);
    }
    identity_leave(steps, place);
    return OK;
}

struct tally {
    const struct identity_steps *steps;
    size_t n;
};

static bool count_unnamed(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct tally *tally = arg;

    tally->n += json_object_get(tally->steps->named, name) == NULL ? 1 : 0;
    return true;
}

/* IAM's own check of the quota does not see the providers that earlier steps have created. */
static enum errc check_provider_quota(struct identity_steps *steps, json_t *entries) {
    struct tally tally = {.steps = steps};
    struct directory_name prefix;
    const char *name;
    json_t *entry;

    CHECK(directory_prefix(&prefix, providers.kind, steps->account));
    const enum errc code = steps->prunes
                               ? OK
                               : view_each_directory_entry(steps->ground->view, prefix.text, "",
                                                           count_unnamed, &tally);

    json_object_foreach(entries, name, entry) {
        tally.n += json_is_null(entry) ? 0 : 1;
    }
    if (code != OK) {
        return identity_fail(steps, code, "%s", errc_sentence(code));
    }
    return tally.n <= OPEN_ID_PROVIDERS_MAX
               ? OK
               : identity_fail(steps, ERR_IAM_LIMIT_EXCEEDED,
                               "An account can have at most %d OpenID Connect providers.",
                               OPEN_ID_PROVIDERS_MAX);
}

/* A document without the section prunes no provider, because only `export --all` prints them. */
static enum errc apply_providers(struct identity_steps *steps, const json_t *wanted) {
    json_t *entries = json_object_get(wanted, providers.member);

    if (entries == NULL) {
        return OK;
    }
    enum errc code = apply_named(steps, &providers, wanted, false);

    code = code == OK ? remove_unwanted(steps, &providers, wanted) : code;
    return code == OK ? check_provider_quota(steps, entries) : code;
}

static enum errc change_account(struct identity_steps *steps, const json_t *wanted, bool is_new) {
    enum errc code =
        identity_check(steps, wanted,
                       "name policies groups users roles instance_profiles " PROVIDERS_SECTION
                       " " ANYWHERE_SECTION);

    if (code == OK) {
        code = apply_name(steps, wanted, is_new);
    }
    if (code == OK) {
        code = apply_named(steps, &policies, wanted, false);
    }
    if (code == OK) {
        code = apply_named(steps, &groups, wanted, false);
    }
    for (size_t i = 0; i < ARRAY_LEN(sections) && code == OK; i++) {
        if (!comes_first(sections[i])) {
            code = apply_named(steps, sections[i], wanted, false);
        } else if (sections[i] == &policies) {
            code = check_trust(steps, wanted);
        }
        if (code == OK) {
            code = remove_unwanted(steps, sections[i], wanted);
        }
    }
    code = code == OK ? apply_providers(steps, wanted) : code;
    return code == OK ? identity_anywhere_apply(steps, json_object_get(wanted, ANYWHERE_SECTION))
                      : code;
}

static enum errc apply_accounts(struct identity_steps *steps, const json_t *document, bool is_new) {
    const json_t *accounts = json_object_get(document, "accounts");
    enum errc code = identity_check(steps, document, "accounts");
    const char *id;
    json_t *wanted;

    (void)identity_enter(steps, "accounts");
    if (code == OK && !json_is_object(accounts)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    json_object_foreach((json_t *)(uintptr_t)accounts, id, wanted) {
        size_t place = identity_enter(steps, id);
        if (code == OK && !account_is_valid(id)) {
            return identity_fail(steps, ERR_MALFORMED, "An account id must be twelve digits.");
        }
        steps->account = id;
        if (code == OK) {
            code = json_is_null(wanted) ? remove_account(steps)
                                        : change_account(steps, wanted, is_new);
        }
        if (code != OK) {
            return code;
        }
        identity_leave(steps, place);
    }
    return code;
}

/* --- the document --- */

static enum errc parse(const char *text, size_t len, json_t **ret, struct err *err) {
    json_error_t error;

    if (len > LIMIT_IDENTITY_DOCUMENT || !json_is_within(text, len, LIMIT_IDENTITY_VALUES)) {
        return err_set(err, ERR_MALFORMED,
                       "The document is too long or nested too deeply. Split it and apply the "
                       "parts separately: entries that a part omits stay unchanged.");
    }
    *ret = json_guard_load(text, len, JSON_REJECT_DUPLICATES, &error);
    if (*ret == NULL && json_error_code(&error) == json_error_out_of_memory) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (*ret == NULL) {
        return err_set(err, ERR_MALFORMED,
                       "Line %d, column %d: this is not JSON, or a member is given twice.",
                       error.line, error.column);
    }
    return OK;
}

enum errc identity_plan(const struct identity_ground *ground, const char *text, size_t len,
                        unsigned how, struct pending_changes *pending, struct buf *changes,
                        struct buf *removed, struct err *err) {
    AUTO(json_text_release) json_t *document = NULL;
    AUTO(json_text_release) json_t *named = json_object();
    AUTO(json_text_release) json_t *noted = json_array();
    struct identity_steps steps = {.ground = ground,
                                   .pending = pending,
                                   .prunes = (how & IDENTITY_PRUNE) != 0,
                                   .is_part = (how & IDENTITY_PART) != 0,
                                   .named = named,
                                   .changes = noted,
                                   .removed = removed,
                                   .err = err};
    enum errc code = parse(text, len, &document, err);

    if (code == OK) {
        code = apply_accounts(&steps, document, (how & IDENTITY_NEW) != 0);
    }
    if (code == ERR_LIMIT_EXCEEDED) {
        return err_set(
            err, code,
            "The document would read or change more than %d users, roles, policies and keys. Split "
            "it and apply the parts separately: entries that a part omits stay unchanged.",
            LIMIT_DIRECTORY_COMMAND);
    }
    if (code == OK && (steps.no_memory || !json_text_write(changes, noted, JSON_COMPACT))) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return code;
}
