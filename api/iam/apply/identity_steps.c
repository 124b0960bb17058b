#include "api/iam/apply/identity_steps.h"

#include "api/access/open_id_provider.h"
#include "api/access/principals.h"
#include "api/iam/apply/policy_spelling.h"
#include "api/iam/iam_policies.h"
#include "api/protocol/shape.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "model/partition.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

void identity_entry_release(Redoubt__DirectoryEntry **entry) {
    redoubt__directory_entry__free_unpacked(*entry, NULL);
}

/* --- where we are --- */

size_t identity_enter(struct identity_steps *steps, const char *member) {
    size_t len = strlen(steps->place);

    (void)snprintf(steps->place + len, sizeof(steps->place) - len, "%s%s", len > 0 ? "." : "",
                   member);
    return len;
}

void identity_leave(struct identity_steps *steps, size_t place) {
    steps->place[place] = '\0';
}

enum errc identity_fail(struct identity_steps *steps, enum errc code, const char *fmt, ...) {
    char sentence[ERR_MESSAGE_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(sentence, sizeof(sentence), fmt, args);
    va_end(args);
    return err_set(steps->err, code, "%s%s%s", steps->place, steps->place[0] != '\0' ? ": " : "",
                   sentence);
}

static bool is_one_of(const char *members, const char *member) {
    size_t len = strlen(member);

    for (const char *at = members; *at != '\0'; at += *at == ' ' ? 1 : 0) {
        size_t word = strcspn(at, " ");
        if (word == len && memcmp(at, member, len) == 0) {
            return true;
        }
        at += word;
    }
    return false;
}

enum errc identity_check(struct identity_steps *steps, const json_t *object, const char *members) {
    const char *member;
    json_t *value;

    if (!json_is_object(object)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    json_object_foreach((json_t *)(uintptr_t)object, member, value) {
        if (!is_one_of(members, member)) {
            return identity_fail(steps, ERR_MALFORMED,
                                 "Unknown member \"%.64s\". The allowed members are: %s.", member,
                                 members);
        }
    }
    return OK;
}

const json_t *identity_wanted(const struct identity_steps *steps, const json_t *object,
                              const char *member) {
    const json_t *value = json_object_get(object, member);

    return value == NULL && steps->prunes ? json_null() : value;
}

enum errc identity_text(struct identity_steps *steps, const json_t *value, const char *usual,
                        const char **ret) {
    const char *text = json_is_null(value) ? usual : json_string_value(value);

    if (text == NULL || (!json_is_null(value) && strlen(text) != json_string_length(value))) {
        return identity_fail(steps, ERR_MALFORMED, "This must be a string.");
    }
    *ret = text;
    return OK;
}

/* --- what is there --- */

static enum errc bad_name(struct identity_steps *steps) {
    return identity_fail(steps, ERR_MALFORMED, "This is not a valid name.");
}

static bool full_name(const struct identity_steps *steps, enum directory_kind kind,
                      const char *name, struct directory_name *ret) {
    char id[OPEN_ID_PROVIDER_ID + 1];

    if (kind == DIRECTORY_OPEN_ID_PROVIDER) {
        open_id_provider_id(name, id);
        name = id;
    }
    return directory_name(ret, kind, steps->account, name);
}

struct iam_resource identity_resource_of(const Redoubt__DirectoryEntry *entry) {
    if (entry->who_case != REDOUBT__DIRECTORY_ENTRY__WHO_OPEN_ID_PROVIDER) {
        return iam_resource_of(entry);
    }
    Redoubt__OpenIdProvider *provider = entry->open_id_provider;

    return (struct iam_resource){.kind = DIRECTORY_OPEN_ID_PROVIDER,
                                 .word = "open-id-provider",
                                 .title = "OpenIDConnectProvider",
                                 .account = provider->account,
                                 .name = provider->url,
                                 .tags = &provider->tags,
                                 .n_tags = &provider->n_tags};
}

json_t *identity_texts(char *const *texts, size_t n) {
    json_t *array = json_array();

    for (size_t i = 0; i < n; i++) {
        if (json_array_append_new(array, json_string(texts[i])) != 0) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

enum errc identity_find(struct identity_steps *steps, enum directory_kind kind, const char *name,
                        Redoubt__DirectoryEntry **ret) {
    struct directory_name full;
    enum errc code;

    *ret = NULL;
    if (!full_name(steps, kind, name, &full)) {
        return bad_name(steps);
    }
    code = pending_changes_read(steps->pending, steps->ground->view, full.text, ret);
    return code == OK ? OK : identity_fail(steps, code, "%s", errc_sentence(code));
}

enum errc identity_name(struct identity_steps *steps, enum directory_kind kind, const char *name) {
    struct directory_name full;

    if (!full_name(steps, kind, name, &full)) {
        return bad_name(steps);
    }
    if (json_object_get(steps->named, full.text) != NULL) {
        return identity_fail(steps, ERR_MALFORMED,
                             "This name appears twice. Names are not case-sensitive.");
    }
    identity_put(steps, steps->named, full.text, json_true());
    return OK;
}

/* --- steps --- */

void identity_put(struct identity_steps *steps, json_t *object, const char *member, json_t *value) {
    if (json_object_set_new(object, member, value) != 0) {
        steps->no_memory = true;
    }
}

void identity_append(struct identity_steps *steps, json_t *array, json_t *value) {
    if (json_array_append_new(array, value) != 0) {
        steps->no_memory = true;
    }
}

enum errc identity_document(struct identity_steps *steps, const json_t *document, bool is_latin,
                            json_t **ret) {
    if (!json_is_object(document)) {
        return identity_fail(steps, ERR_MALFORMED,
                             "This must be a policy document (a JSON object).");
    }
    *ret = policy_spell(document, is_latin);
    steps->no_memory = steps->no_memory || *ret == NULL;
    return OK;
}

bool identity_is_document(const json_t *document, const char *text) {
    AUTO(json_text_release)
    json_t *stored = text != NULL ? json_guard_load(text, strlen(text), 0, NULL) : NULL;

    return stored != NULL && json_equal(document, stored) == 1;
}

struct op_context identity_context(const struct identity_ground *ground, const struct caller *root,
                                   struct arena *arena, struct err *err) {
    err->code = OK;
    return (struct op_context){
        .arena = arena,
        .world = ground->world,
        .caller = root,
        .account = root->account,
        .region = ground->region,
        .signed_region = ground->region,
        .regions = ground->regions,
        .view = ground->view,
        .keyring = ground->keyring,
        .quotas = ground->quotas,
        .now_ms = ground->now_ms,
        .err = err,
    };
}

/* The same with the pending changes. */
static struct op_context context_of(const struct identity_steps *steps, const struct caller *root,
                                    struct arena *arena, struct err *err) {
    struct op_context context = identity_context(steps->ground, root, arena, err);

    context.pending = steps->pending;
    return context;
}

enum errc identity_take(struct identity_steps *steps, const Redoubt__DirectoryChange *change) {
    enum errc code = pending_changes_take(steps->pending, change);

    return code == OK ? OK : identity_fail(steps, code, "%s", errc_sentence(code));
}

enum errc identity_decode(struct identity_steps *steps, const struct op *op, const char *request,
                          struct arena *arena, void *in) {
    struct err err;
    const enum errc code = shape_decode(op->in, (const uint8_t *)request, strlen(request),
                                        steps->ground->quotas, arena, in, &err);

    return code == OK ? OK : identity_fail(steps, code, "%s", err.message);
}

enum errc identity_prepare(struct identity_steps *steps, const struct op *op, const void *in,
                           struct arena *arena) {
    const char *arn = arena_printf(arena, "arn:%s:iam::%s:root",
                                   partition_of_region(steps->ground->region), steps->account);
    const struct caller root = {.kind = CALLER_ROOT,
                                .account = steps->account,
                                .arn = arn != NULL ? arn : "",
                                .user_id = steps->account};
    struct err err;
    struct op_context context = context_of(steps, &root, arena, &err);
    struct op_command command = {.message = NULL};

    context.op = op;
    const enum errc code = op->prepare(&context, in, &command);

    if (code != OK) {
        return identity_fail(steps, code, "%s", err.message);
    }
    CHECK(command.type == COMMAND_DIRECTORY_CHANGE && !command.prerequisite);
    return identity_take(steps, (const Redoubt__DirectoryChange *)command.message);
}

enum errc identity_do(struct identity_steps *steps, const char *operation, json_t *request) {
    const struct op *op = op_find(AWS_IAM, operation);
    char *text = steps->no_memory ? NULL : json_guard_dump(request, JSON_COMPACT);
    struct iam_request in = {.user = NULL};
    struct arena arena;
    enum errc code;

    CHECK(op != NULL && op->class == OP_WRITE && op->in->size == sizeof(struct iam_request));
    json_decref(request);
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    code = text != NULL ? identity_decode(steps, op, text, &arena, &in)
                        : err_default(steps->err, ERR_NO_MEMORY);
    code = code == OK ? identity_prepare(steps, op, &in, &arena) : code;
    arena_fini(&arena);
    wipe_free(text);
    return code;
}

enum errc identity_check_policy(struct identity_steps *steps, const char *arn) {
    const struct caller root = {
        .kind = CALLER_ROOT, .account = steps->account, .arn = "", .user_id = steps->account};
    Redoubt__DirectoryEntry *entry = NULL;
    struct arena arena;
    struct err err;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    struct op_context context = context_of(steps, &root, &arena, &err);
    const enum errc code = iam_policy_find(&context, NULL, arn, &entry);

    arena_fini(&arena);
    return code == OK ? OK : identity_fail(steps, code, "%s", err.message);
}

enum errc identity_find_absent(const struct view *view, struct pending_changes *pending,
                               const Redoubt__Role *role, json_t *absent) {
    struct policy *policy = NULL;
    struct arena arena;
    struct err err;
    struct op_context context = {.arena = &arena, .view = view, .pending = pending, .err = &err};
    const enum policy_fault fault =
        policy_parse(POLICY_OF_ROLE, role->trust_policy, strlen(role->trust_policy), &policy);
    enum errc code = fault == POLICY_NO_MEMORY ? ERR_NO_MEMORY : OK;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    for (size_t i = 0; fault == POLICY_SOUND && i < policy->n_statements; i++) {
        for (size_t k = 0; code == OK && k < policy->statements[i].n_principals; k++) {
            const struct policy_principal *principal = &policy->statements[i].principals[k];
            const char *id = NULL;
            bool exists = true;

            if (strcmp(principal->account, role->account) == 0) {
                code = principals_find(&context, principal, &exists, &id);
            }
            if (code == OK && !exists && !json_text_is_listed(absent, principal->text) &&
                json_array_append_new(absent, json_string(principal->text)) != 0) {
                code = ERR_NO_MEMORY;
            }
        }
    }
    arena_fini(&arena);
    policy_free(policy);
    return code;
}

enum errc identity_check_trust(struct identity_steps *steps, const char *role,
                               const json_t *excused) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *former = NULL;
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    AUTO(json_text_release) json_t *absent = json_array();
    struct directory_name name;
    enum errc code = identity_find(steps, DIRECTORY_ROLE, role, &entry);

    if (code != OK || !directory_name(&name, DIRECTORY_ROLE, steps->account, role)) {
        return code;
    }
    code = view_directory_entry(steps->ground->view, name.text, &former);
    if (code != OK) {
        return identity_fail(steps, code, "%s", errc_sentence(code));
    }
    /* Of one that stays somebody may have gone since. */
    if (former != NULL && strcmp(former->role->trust_policy, entry->role->trust_policy) == 0) {
        return OK;
    }
    code = identity_find_absent(steps->ground->view, steps->pending, entry->role, absent);
    for (size_t i = 0; code == OK && i < json_array_size(absent); i++) {
        const char *principal = json_string_value(json_array_get(absent, i));

        if (!json_text_is_listed(excused, principal)) {
            return identity_fail(steps, ERR_IAM_MALFORMED_POLICY,
                                 "Invalid principal in policy: \"AWS\":\"%s\"", principal);
        }
    }
    return code == OK ? OK : identity_fail(steps, code, "%s", errc_sentence(code));
}

void identity_note(struct identity_steps *steps, const char *sign, const char *kind,
                   const char *name, json_t *members) {
    const bool is_change = sign[0] == '~';

    if (!is_change || json_array_size(members) > 0) {
        identity_append(steps, steps->changes,
                        json_pack("{s:s,s:s,s:s,s:s,s:O*}", "change", sign, "account",
                                  steps->account, "kind", kind, "name", name, "members",
                                  is_change ? members : NULL));
    }
    json_decref(members);
}
