#include "api/access/signer.h"

#include "api/access/lineage.h"
#include "api/access/managed_policy.h"
#include "api/access/session.h"
#include "crypto/digest.h"
#include "model/partition.h"
#include "storage/directory.h"
#include "storage/directory_seal.h"

#include <string.h>
#include <strings.h>

/* What one request is looked up with. */
struct search {
    const struct signers *signers;
    const struct view *view;
    const struct sigv4_claim *claim;
    struct arena *arena;
    struct caller *caller; /* in the arena; filled bit by bit */
};

/* Lives as long as the arena. ERR_UNRECOGNIZED_CLIENT: there is none. */
static enum errc read_entry(const struct search *search, const char *name,
                            const Redoubt__DirectoryEntry **ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = view_directory_entry(search->view, name, &entry);

    if (code != OK) {
        return code;
    }
    if (entry == NULL) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    *ret = entry;
    return op_keep(search->arena, entry) ? OK : ERR_NO_MEMORY;
}

/* --- who it is --- */

static bool has_tag(const struct caller_tag *tags, size_t n, const char *key) {
    for (size_t i = 0; i < n; i++) {
        if (strcasecmp(tags[i].key, key) == 0) {
            return true;
        }
    }
    return false;
}

/* Those of the session, then what they leave of the user's or the role's. */
static enum errc fill_tags(const struct search *search, const Redoubt__Session *session,
                           Redoubt__Tag *const *own, size_t n_own) {
    size_t n_session = session != NULL ? session->n_tags : 0;
    struct caller_tag *tags = arena_alloc(search->arena, (n_session + n_own) * sizeof(*tags) + 1);
    size_t n = 0;

    if (tags == NULL) {
        return ERR_NO_MEMORY;
    }
    for (; n < n_session; n++) {
        tags[n] = (struct caller_tag){session->tags[n]->key, session->tags[n]->value};
    }
    for (size_t i = 0; i < n_own; i++) {
        if (!has_tag(tags, n_session, own[i]->key)) {
            tags[n++] = (struct caller_tag){own[i]->key, own[i]->value};
        }
    }
    search->caller->tags = tags;
    search->caller->n_tags = n;
    search->caller->n_transitive_tags = session != NULL ? session->transitive_tags : 0;
    return OK;
}

static void fill_root(const struct search *search, const char *account) {
    struct caller *caller = search->caller;

    caller->kind = CALLER_ROOT;
    caller->account = account;
    caller->user_id = account;
    caller->arn =
        arena_printf(search->arena, "arn:%s:iam::%s:root", search->caller->partition, account);
}

/* Somebody for whom `issuer` vouches, in a session with a name. */
static void fill_guest(const struct search *search, const Redoubt__Session *session,
                       const char *issuer_id, const char *issuer_arn) {
    struct caller *caller = search->caller;

    caller->session_name = session->name;
    caller->issuer_id = issuer_id;
    caller->issuer_arn = issuer_arn;
    caller->user_id = arena_printf(search->arena, "%s:%s", caller->account, session->name);
    caller->arn = arena_printf(search->arena, "arn:%s:sts::%s:federated-user/%s", caller->partition,
                               caller->account, session->name);
}

/* The root's own rights are all that there are; the session's policies leave some of them. */
static enum errc fill_guest_of_root(const struct search *search, const Redoubt__Session *session) {
    struct caller *caller = search->caller;

    caller->kind = CALLER_USER;
    caller->account = session->account;
    fill_guest(
        search, session, session->account,
        arena_printf(search->arena, "arn:%s:iam::%s:root", caller->partition, session->account));
    return fill_tags(search, session, NULL, 0);
}

/* Also somebody whom the user vouched for. */
static enum errc fill_user(const struct search *search, const Redoubt__User *user,
                           const Redoubt__Session *session) {
    struct caller *caller = search->caller;
    const char *arn =
        arena_printf(search->arena, "arn:%s:iam::%s:user%s%s", search->caller->partition,
                     user->account, user->path != NULL ? user->path : "/", user->name);

    caller->kind = CALLER_USER;
    caller->account = user->account;
    caller->name = user->name;
    caller->has_boundary = user->permissions != NULL && user->permissions->boundary != NULL;
    if (session != NULL && session->name != NULL) {
        fill_guest(search, session, user->id, arn);
    } else {
        caller->user_id = user->id;
        caller->arn = arn;
    }
    return fill_tags(search, session, user->tags, user->n_tags);
}

static enum errc fill_role(const struct search *search, const Redoubt__Role *role,
                           const Redoubt__Session *session) {
    struct caller *caller = search->caller;

    caller->kind = CALLER_ROLE;
    caller->account = role->account;
    caller->name = role->name;
    caller->has_boundary = role->permissions != NULL && role->permissions->boundary != NULL;
    caller->session_name = session->name;
    caller->issuer_id = role->id;
    caller->issuer_arn =
        arena_printf(search->arena, "arn:%s:iam::%s:role%s%s", search->caller->partition,
                     role->account, role->path != NULL ? role->path : "/", role->name);
    caller->user_id = arena_printf(search->arena, "%s:%s", role->id, session->name);
    caller->arn = arena_printf(search->arena, "arn:%s:sts::%s:assumed-role/%s/%s",
                               search->caller->partition, role->account, role->name, session->name);
    return fill_tags(search, session, role->tags, role->n_tags);
}

/* --- long-term keys --- */

static enum errc long_term_key(const struct search *search, const Redoubt__DirectoryEntry *entry,
                               uint8_t ret_key[32]) {
    const struct signers *signers = search->signers;
    const Redoubt__AccessKey *key = entry->access_key;
    const struct signing_owner owner = {key->id, entry->revision};
    struct secret secret = {NULL, 0};
    enum errc code;

    if (signing_cache_find(signers->cache, &owner, search->claim, ret_key)) {
        return OK;
    }
    code = directory_secret_open(signers->keyring, entry, &secret);
    if (code == OK) {
        signing_cache_derive(signers->cache, &owner, &secret, search->claim, ret_key);
    }
    secret_fini(&secret);
    return code;
}

static enum errc find_long_term(const struct search *search, uint8_t ret_key[32]) {
    const Redoubt__DirectoryEntry *entry = NULL;
    const Redoubt__DirectoryEntry *owner = NULL;
    struct directory_name name;
    enum errc code;

    if (!directory_name(&name, DIRECTORY_ACCESS_KEY, "", search->claim->access_key_id)) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    code = read_entry(search, name.text, &entry);
    if (code != OK || !entry->access_key->active) {
        return code != OK ? code : ERR_UNRECOGNIZED_CLIENT;
    }
    if (entry->access_key->user == NULL) {
        fill_root(search, entry->access_key->account);
        return long_term_key(search, entry, ret_key);
    }
    if (!directory_name(&name, DIRECTORY_USER, entry->access_key->account,
                        entry->access_key->user)) {
        return ERR_CORRUPT;
    }
    code = read_entry(search, name.text, &owner);
    if (code == OK) {
        search->caller->entry = arena_strdup(search->arena, name.text);
        code = fill_user(search, owner->user, NULL);
    }
    return code == OK ? long_term_key(search, entry, ret_key) : code;
}

/* --- sessions --- */

/* What narrows the session, as documents: its own, and the managed ones as they are now. */
static enum errc fill_policies(const struct search *search, const Redoubt__Session *session) {
    size_t n_own = session->policy != NULL ? 1 : 0;
    const char **policies =
        arena_alloc(search->arena, (n_own + session->n_policy_arns + 1) * sizeof(*policies));
    enum errc code = OK;

    if (policies == NULL) {
        return ERR_NO_MEMORY;
    }
    policies[0] = session->policy;
    for (size_t i = 0; code == OK && i < session->n_policy_arns; i++) {
        code = managed_policy_document(search->view, session->account, session->policy_arns[i],
                                       search->arena, &policies[n_own + i]);
        if (code == OK && policies[n_own + i] == NULL) {
            policies[n_own + i] = MANAGED_POLICY_GONE;
        }
    }
    search->caller->session_policies = policies;
    search->caller->n_session_policies = n_own + session->n_policy_arns;
    return code;
}

/* The user or the role has to be the one that it was: another of the same name is somebody else. */
static enum errc fill_session(const struct search *search, const Redoubt__Session *session) {
    struct caller *caller = search->caller;
    const Redoubt__DirectoryEntry *entry = NULL;
    enum errc code;

    caller->is_temporary = true;
    caller->session = session;
    caller->issued_ms = session->issued_ms;
    caller->expires_ms = session->expires_ms;
    caller->provider = session->provider;
    caller->claims = (struct caller_claims){.subject = session->web_subject,
                                            .audience = session->web_audience,
                                            .methods = (const char *const *)session->web_methods,
                                            .n_methods = session->n_web_methods};
    caller->source_identity = session->source_identity;
    if (session->entry == NULL) {
        fill_root(search, session->account);
        return OK;
    }
    if (strcmp(session->entry, SESSION_OF_ROOT) == 0) {
        code =
            session->name != NULL ? fill_guest_of_root(search, session) : ERR_UNRECOGNIZED_CLIENT;
        return code == OK ? fill_policies(search, session) : code;
    }
    caller->entry = session->entry;
    code = read_entry(search, session->entry, &entry);
    if (code != OK) {
        return code;
    }
    code = ERR_UNRECOGNIZED_CLIENT;
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER &&
        strcmp(entry->user->id, session->entry_id) == 0) {
        code = fill_user(search, entry->user, session);
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE && session->name != NULL &&
               strcmp(entry->role->id, session->entry_id) == 0) {
        code = fill_role(search, entry->role, session);
    }
    return code == OK ? fill_policies(search, session) : code;
}

/* A console session, a login, and the roles that they assume work only while the access key that
 * created the first of them works. A role can be in another account than that key. */
static enum errc check_parent_key(const struct search *search, const Redoubt__Session *session) {
    const struct credentials *file = search->signers->credentials;
    const struct identity *identity = credentials_find(file, session->parent_key);
    const Redoubt__DirectoryEntry *entry = NULL;
    uint8_t fingerprint[DIGEST_SIZE];
    struct directory_name name;
    enum errc code;

    if (identity != NULL) {
        credentials_fingerprint(file, identity, fingerprint);
        return (strcmp(identity->account, session->account) == 0 ||
                search->caller->kind == CALLER_ROLE) &&
                       session->parent_fingerprint.len == DIGEST_SIZE &&
                       digest_equal(session->parent_fingerprint.data, fingerprint, DIGEST_SIZE)
                   ? OK
                   : ERR_UNRECOGNIZED_CLIENT;
    }
    if (!directory_name(&name, DIRECTORY_ACCESS_KEY, "", session->parent_key)) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    code = read_entry(search, name.text, &entry);
    return code == OK && !entry->access_key->active ? ERR_UNRECOGNIZED_CLIENT : code;
}

/* Revoking a machine deletes its entry, which ends all sessions that began with the machine. */
static enum errc check_machine(const struct search *search, const Redoubt__Lineage *lineage) {
    const Redoubt__DirectoryEntry *entry = NULL;
    const enum errc code = read_entry(search, lineage->machine, &entry);

    return code == OK && (entry->who_case != REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE ||
                          lineage->machine_id == NULL ||
                          strcmp(entry->machine->id, lineage->machine_id) != 0)
               ? ERR_UNRECOGNIZED_CLIENT
               : code;
}

/* Deleting the user or role of a login ends the roles that were assumed from the login. */
static enum errc check_origin(const struct search *search, const Redoubt__Lineage *lineage) {
    const Redoubt__DirectoryEntry *entry = NULL;
    const enum errc code = read_entry(search, lineage->entry, &entry);

    if (code != OK) {
        return code;
    }
    const char *id = entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER   ? entry->user->id
                     : entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE ? entry->role->id
                                                                             : NULL;

    return id != NULL && lineage->entry_id != NULL && strcmp(id, lineage->entry_id) == 0
               ? OK
               : ERR_UNRECOGNIZED_CLIENT;
}

/* Checks that nothing has ended the session of a caller whom fill_session() has found. */
static enum errc check_session(const struct search *search, const Redoubt__Session *session) {
    struct caller *caller = search->caller;
    enum errc code = session->parent_key != NULL ? check_parent_key(search, session) : OK;

    if (code == OK && session->lineage != NULL && session->lineage->machine != NULL) {
        code = check_machine(search, session->lineage);
    }
    if (code == OK && session->lineage != NULL && session->lineage->entry != NULL) {
        code = check_origin(search, session->lineage);
    }
    /* A person's session may do what its key may. */
    caller->is_restricted = caller->kind != CALLER_ROLE && !session->person;
    return code == OK && caller->sign_outs != 0
               ? lineage_check(search->view, session, caller->access_key_id)
               : code;
}

static enum errc find_session(const struct search *search, int64_t now_ms, uint8_t ret_key[32]) {
    const struct sigv4_claim *claim = search->claim;
    const Redoubt__Session *session = NULL;
    char token[SIGV4_TOKEN_MAX + 1];
    struct secret secret;
    size_t len;
    enum errc code;

    if (!sigv4_token(claim, token, &len)) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    code = session_open(search->view, search->signers->keyring, claim->access_key_id, token, len,
                        search->arena, &session);
    /* A session that a wrong clock has dated in the future would outlive its duration. */
    if (code == OK &&
        (now_ms >= session->expires_ms || session->issued_ms > now_ms + LIMIT_FUTURE_MS)) {
        code = ERR_EXPIRED_TOKEN;
    }
    if (code == OK) {
        code = fill_session(search, session);
    }
    if (code == OK) {
        code = check_session(search, session);
    }
    if (code == OK && search->caller->is_restricted && strcmp(claim->service, "iam") == 0) {
        code = ERR_UNRECOGNIZED_CLIENT;
    }
    if (code == OK) {
        secret = (struct secret){(uint8_t *)session->secret, strlen(session->secret)}; /* lent */
        sigv4_signing_key(&secret, claim->date, claim->region, claim->service, ret_key);
    }
    return code;
}

/* --- when that was --- */

static enum errc read_revision(const struct view *view, struct caller *ret) {
    Redoubt__Directory *directory = NULL;
    enum errc code = view_directory(view, &directory);

    if (directory != NULL) {
        ret->epoch = directory->epoch;
        ret->revision = directory->revision;
        ret->sign_outs = directory->sign_outs;
        redoubt__directory__free_unpacked(directory, NULL);
    }
    return code;
}

enum errc signer_may_differ(const struct view *view, const struct caller *caller, bool *ret) {
    struct caller now = {.epoch = 0};
    enum errc code = caller->revision != 0 ? read_revision(view, &now) : OK;

    *ret = now.epoch != caller->epoch || now.revision != caller->revision ||
           now.sign_outs != caller->sign_outs;
    return code;
}

enum errc signer_resume(const struct op_context *context, const Redoubt__Session *session,
                        const struct caller **ret) {
    const struct signers signers = {.credentials = context->credentials};
    const struct search search = {.signers = &signers,
                                  .view = context->view,
                                  .arena = context->arena,
                                  .caller = arena_alloc(context->arena, sizeof(*search.caller))};

    if (search.caller == NULL) {
        return ERR_NO_MEMORY;
    }
    search.caller->partition = op_partition(context);
    enum errc code = read_revision(context->view, search.caller);

    code = code == OK ? fill_session(&search, session) : code;
    if (code != OK || context->arena->failed) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    *ret = search.caller;
    return check_session(&search, session);
}

enum errc signer_find(const struct signers *signers, const struct sigv4_claim *claim,
                      int64_t now_ms, struct arena *arena, const struct caller **ret,
                      uint8_t ret_key[32]) {
    struct search search = {.signers = signers,
                            .claim = claim,
                            .arena = arena,
                            .caller = arena_alloc(arena, sizeof(*search.caller))};
    struct view *view = view_new(signers->engine);
    enum errc code;

    if (view == NULL || search.caller == NULL) {
        view_free(view);
        return ERR_NO_MEMORY;
    }
    search.view = view;
    search.caller->partition = partition_of_region(claim->region);
    search.caller->access_key_id = arena_strdup(arena, claim->access_key_id);
    code =
        search.caller->access_key_id != NULL ? read_revision(view, search.caller) : ERR_NO_MEMORY;
    if (code == OK) {
        code = claim->security_token == NULL ? find_long_term(&search, ret_key)
                                             : find_session(&search, now_ms, ret_key);
    }
    view_free(view);
    if (code == OK && arena->failed) {
        code = ERR_NO_MEMORY;
    }
    *ret = search.caller;
    return code;
}

/* The region's list of deactivations gives a key one of these states. */
enum recorded_deletion { RECORD_UNREADABLE, NO_DELETION, DELETION_STANDS, DELETION_UNDONE };

static enum recorded_deletion find_recorded_deletion(const struct view *view,
                                                     const char *access_key_id) {
    Redoubt__Deactivations *all = NULL;

    if (view_deactivations(view, &all) != OK) {
        return RECORD_UNREADABLE;
    }
    const Redoubt__Deactivation *record = deactivation_find(all, access_key_id);
    const enum recorded_deletion found = record == NULL          ? NO_DELETION
                                         : record->is_deleted    ? DELETION_STANDS
                                         : record->deletion != 0 ? DELETION_UNDONE
                                                                 : NO_DELETION;

    redoubt__deactivations__free_unpacked(all, NULL);
    return found;
}

bool signer_is_revoked(struct engine *engine, const char *access_key_id) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    struct view *view = view_new(engine);
    bool is_revoked = false;

    if (view != NULL && directory_name(&name, DIRECTORY_ACCESS_KEY, "", access_key_id) &&
        view_directory_entry(view, name.text, &entry) == OK) {
        is_revoked = entry != NULL ? !entry->access_key->active
                                   : find_recorded_deletion(view, access_key_id) == DELETION_STANDS;
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    view_free(view);
    return is_revoked;
}

struct deletion_search {
    struct directory_name name;
    bool is_found;
};

static bool match_deletion(void *arg, uint64_t revision, const char *name) {
    struct deletion_search *search = arg;

    (void)revision;
    search->is_found = strcmp(name, search->name.text) == 0;
    return !search->is_found;
}

bool signer_was_deleted_without_record(struct engine *engine, const char *access_key_id) {
    struct deletion_search search = {.is_found = false};
    Redoubt__Directory *directory = NULL;
    struct view *view = view_new(engine);
    const bool is_read =
        view != NULL && directory_name(&search.name, DIRECTORY_ACCESS_KEY, "", access_key_id) &&
        find_recorded_deletion(view, access_key_id) == NO_DELETION &&
        view_directory(view, &directory) == OK && directory != NULL &&
        view_each_directory_change(view, directory->forgotten, true, match_deletion, &search) == OK;

    redoubt__directory__free_unpacked(directory, NULL);
    view_free(view);
    return is_read && search.is_found;
}
