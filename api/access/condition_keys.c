#include "api/access/condition_keys.h"

#include "api/access/grant_request.h"
#include "api/access/group_access.h"
#include "api/access/kms_key.h"
#include "api/access/web_conditions.h"
#include "base/iso_time.h"
#include "model/function_arn.h"
#include "model/partition.h"
#include "model/policy_browse.h"
#include "model/policy_pattern.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct subject {
    struct op_context *context;
    const struct access_question *question;
    const char *role_arn;
};

static bool is_action(const struct subject *subject, const char *action) {
    return strcmp(subject->question->action, action) == 0;
}

/* Returns a text whose prefix selects the service-specific condition keys of the request.
 * redoubt:BrowseSecrets gets those of Secrets Manager, because one statement can list it together
 * with that service's actions, under the same conditions. */
static const char *service_of(const struct access_question *question) {
    return policy_is_browse_action(question->action) ? "secretsmanager:" : question->action;
}

/* --- members of the request --- */

/* NULL: the request has no such member, or it was not sent. */
static const void *member_of(const struct access_question *question, const char *wire,
                             const struct field **ret) {
    const struct shape *shape = question->shape;

    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        if (strcmp(field->wire, wire) == 0) {
            const void *at = (const char *)question->in + field->offset;
            *ret = field;
            return field_is_present(field, at) ? at : NULL;
        }
    }
    return NULL;
}

bool condition_member_is_sent(const struct access_question *question, const char *wire,
                              const char **ret_text) {
    const struct field *field;
    const void *at = member_of(question, wire, &field);

    *ret_text = at != NULL && field->kind == FIELD_STR ? *(const char *const *)at : NULL;
    return at != NULL;
}

/* Of a member of an element of a list; NULL: there is none. */
static const char *text_in(const struct shape *shape, const void *element, const char *wire) {
    const struct access_question as_request = {.shape = shape, .in = element};
    const struct field *field;
    const void *at = member_of(&as_request, wire, &field);

    return at != NULL && field->kind == FIELD_STR ? *(const char *const *)at : NULL;
}

static const void *element_of(const struct shape_list *list, const struct shape *shape, size_t i) {
    return (const char *)list->items + i * shape->size;
}

/* --- facts: text, or NULL where there is none --- */

static const char *time_text(struct arena *arena, int64_t ms) {
    char text[ISO_TIME];

    iso_time(ms, text);
    return arena_strdup(arena, text);
}

static const char *current_time(const struct subject *subject) {
    return time_text(subject->context->arena, subject->context->now_ms);
}

static const char *epoch_time(const struct subject *subject) {
    return arena_printf(subject->context->arena, "%" PRId64, subject->context->now_ms / 1000);
}

static const char *token_issue_time(const struct subject *subject) {
    const struct caller *caller = subject->context->caller;

    return caller->is_temporary ? time_text(subject->context->arena, caller->issued_ms) : NULL;
}

static const char *federated_provider(const struct subject *subject) {
    return subject->context->caller->provider;
}

/* Who brings a provider's token is nobody yet. */
static const char *if_signed(const struct subject *subject, const char *fact) {
    return subject->context->caller->kind != CALLER_NOBODY ? fact : NULL;
}

static const char *principal_account(const struct subject *subject) {
    return if_signed(subject, subject->context->caller->account);
}

static const char *principal_arn(const struct subject *subject) {
    return subject->role_arn != NULL ? subject->role_arn
                                     : if_signed(subject, subject->context->caller->arn);
}

/* Somebody for whom a user vouches is not that user. */
static bool is_federated_user(const struct caller *caller) {
    return caller->kind == CALLER_USER && caller->session_name != NULL;
}

static const char *principal_type(const struct subject *subject) {
    const struct caller *caller = subject->context->caller;

    switch (caller->kind) {
    case CALLER_ROOT:
        return "Account";
    case CALLER_USER:
        return is_federated_user(caller) ? "FederatedUser" : "User";
    case CALLER_NOBODY:
        return "Anonymous";
    case CALLER_ROLE:
        break;
    }
    return "AssumedRole";
}

static const char *user_id(const struct subject *subject) {
    return if_signed(subject, subject->context->caller->user_id);
}

/* Also of those for whom a user vouches: what a policy forbids that user, it forbids them. */
static const char *user_name(const struct subject *subject) {
    const struct caller *caller = subject->context->caller;

    return caller->kind == CALLER_USER ? caller->name : NULL;
}

static const char *source_identity(const struct subject *subject) {
    return subject->context->caller->source_identity;
}

/* Nobody has a second factor here; of a long-term key that is not even said. */
static const char *second_factor(const struct subject *subject) {
    return subject->context->caller->is_temporary ? "false" : NULL;
}

/* Callers sign their own requests: no service calls in their name. */
static const char *is_service(const struct subject *subject) {
    return "false";
}

static const char *requested_region(const struct subject *subject) {
    return subject->context->signed_region;
}

static const char *resource_account(const struct subject *subject) {
    const struct op_target *target = &subject->question->target;

    if (target->account != NULL) {
        return target->account;
    }
    return target->arn != NULL ? subject->context->caller->account : NULL;
}

static const char *source_ip(const struct subject *subject) {
    const struct op_origin *origin = subject->context->origin;

    return origin != NULL && origin->client[0] != '\0' ? origin->client : NULL;
}

static const char *secure_transport(const struct subject *subject) {
    const struct op_origin *origin = subject->context->origin;

    if (origin == NULL) {
        return NULL;
    }
    return origin->is_encrypted ? "true" : "false";
}

/* The client writes what it likes there, and patterns take the longer for it. */
static const char *header_beginning(const struct subject *subject, const char *text) {
    enum { TOLD = 1024 };

    return text == NULL || strnlen(text, TOLD + 1) <= TOLD
               ? text
               : arena_strndup(subject->context->arena, text, TOLD);
}

static const char *user_agent(const struct subject *subject) {
    const struct op_origin *origin = subject->context->origin;

    return origin != NULL ? header_beginning(subject, origin->user_agent) : NULL;
}

static const char *referer(const struct subject *subject) {
    const struct op_origin *origin = subject->context->origin;

    return origin != NULL ? header_beginning(subject, origin->referer) : NULL;
}

/* Returns the ARN that a failover group's key has in the client's signing region, or NULL. */
static const char *owned_key_arn(struct op_context *context, const char *account,
                                 const char *name) {
    const char *region = kms_client_region(context);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;

    if (view_groups(context->view, &groups) != OK ||
        view_owned_key(context->view, groups_find_keys(groups, account), name, region, &key) !=
            OK) {
        context->arena->failed = true; /* an absent key could get the request past a Deny */
    }
    return key != NULL ? arena_printf(context->arena, "arn:%s:kms:%s:%s:key/%s",
                                      partition_of_region(region), region, account, key->id)
                       : NULL;
}

/* Of the key that the request names, if it names one. Which key another account's alias names is
 * not for the caller to find out. */
static const char *wanted_key_arn(const struct subject *subject) {
    struct op_context *context = subject->context;
    const char *text = text_in(subject->question->shape, subject->question->in, "KmsKeyId");
    const char *account = resource_account(subject);
    const char *arn = NULL;
    char named[LIMIT_ACCOUNT + 1];
    char *key_id = NULL;

    if (text == NULL || account == NULL) {
        return NULL;
    }
    if (vault_account_of(text, named) && strcmp(named, account) != 0) {
        return strstr(text, ":key/") != NULL ? text : NULL;
    }
    arn = owned_key_arn(context, account, text);
    if (arn != NULL) {
        return arn;
    }
    /* The primary of a failover group does not know the keys of the member that the caller has
     * addressed. It can only resolve an alias, to its own key. */
    if (strcmp(context->signed_region, context->region) != 0 && text[0] != '\0' &&
        strncmp(group_key_short(text), "alias/", strlen("alias/")) != 0) {
        return arena_printf(context->arena, "arn:%s:kms:%s:%s:key/%s",
                            partition_of_region(context->signed_region), context->signed_region,
                            account, group_key_short(text));
    }
    const enum errc code = vault_resolve_key(context->view, account, text, &key_id, NULL);

    context->arena->failed =
        context->arena->failed || code == ERR_IO || code == ERR_CORRUPT || code == ERR_NO_MEMORY;
    if (code == OK) {
        arn = arena_printf(context->arena, "arn:%s:kms:%s:%s:key/%s",
                           partition_of_region(context->region), context->region, account, key_id);
    }
    free(key_id);
    return arn;
}

static const char *secret_arn_of(const struct subject *subject) {
    const struct op_target *target = &subject->question->target;

    return target->secret != NULL ? target->arn : NULL;
}

static const char *secret_type(const struct subject *subject) {
    const Redoubt__Secret *secret = subject->question->target.secret;

    return secret != NULL ? secret->type : NULL;
}

/* Policies speak of ARNs, however a function was named. */
static const char *whole_function_arn(const struct subject *subject, const char *text) {
    const char *account = resource_account(subject);
    char *arn = arena_alloc(subject->context->arena, FUNCTION_ARN_ROOM);

    return arn != NULL && text != NULL && account != NULL &&
                   function_arn_complete(text, subject->context->signed_region, account, arn)
               ? arn
               : text;
}

static const char *rotation_function(const struct subject *subject) {
    const Redoubt__Secret *secret = subject->question->target.secret;

    return secret != NULL && secret->rotation != NULL
               ? whole_function_arn(subject, secret->rotation->function_arn)
               : NULL;
}

static const char *primary_region(const struct subject *subject) {
    const Redoubt__Secret *secret = subject->question->target.secret;

    if (secret == NULL) {
        return NULL;
    }
    if (secret->group != NULL) {
        return group_access_primary(subject->context, &subject->question->target);
    }
    return secret->replica_of != NULL ? secret->replica_of->region : subject->context->region;
}

/* Of a copy that is to be made. */
static const char *cross_account_primary(const struct subject *subject) {
    return text_in(subject->question->shape, subject->question->in, "CrossAccountPrimaryARN");
}

/* Which policy of the secret a request is about, also where it does not say. */
static const char *policy_name(const struct subject *subject) {
    static const char *const actions[] = {"secretsmanager:PutResourcePolicy",
                                          "secretsmanager:GetResourcePolicy",
                                          "secretsmanager:DeleteResourcePolicy"};
    const char *text = text_in(subject->question->shape, subject->question->in, "PolicyName");

    for (size_t i = 0; text == NULL && i < ARRAY_LEN(actions); i++) {
        text = is_action(subject, actions[i]) ? "default" : NULL;
    }
    return cross_account_primary(subject) != NULL ? "cross-account-replication" : text;
}

/* A user's or role's: what the request would give, else what is there. */
static const char *permissions_boundary(const struct subject *subject) {
    const char *text =
        text_in(subject->question->shape, subject->question->in, "PermissionsBoundary");

    return text != NULL ? text : subject->question->target.boundary;
}

/* IAM puts a role into an instance profile; else this service takes it for itself. */
static const char *passed_to(const struct subject *subject) {
    const struct op *op = subject->context->op;

    if (!is_action(subject, "iam:PassRole")) {
        return NULL;
    }
    if (op != NULL &&
        (op->service == AWS_ROLESANYWHERE || strcmp(op->name, "InviteMachine") == 0)) {
        return "rolesanywhere.amazonaws.com";
    }
    return op != NULL && op->service == AWS_IAM ? "ec2.amazonaws.com"
                                                : "secretsmanager.amazonaws.com";
}

/* --- facts about KMS keys --- */

static const char *if_about_key(const struct subject *subject, const char *fact) {
    return subject->question->target.use == POLICY_OF_KEY || is_action(subject, "kms:CreateKey")
               ? fact
               : NULL;
}

static const char *key_spec(const struct subject *subject) {
    return if_about_key(subject, "SYMMETRIC_DEFAULT");
}

/* Of what the request seals or opens, also where it names none. */
static const char *encryption_algorithm(const struct subject *subject) {
    static const char *const uses[] = {"kms:Encrypt", "kms:Decrypt", "kms:ReEncrypt",
                                       "kms:GenerateDataKey"};
    const char *action = subject->question->action;

    for (size_t i = 0; i < ARRAY_LEN(uses); i++) {
        if (strncmp(action, uses[i], strlen(uses[i])) == 0) {
            return if_about_key(subject, "SYMMETRIC_DEFAULT");
        }
    }
    return NULL;
}

static const char *key_usage(const struct subject *subject) {
    return if_about_key(subject, "ENCRYPT_DECRYPT");
}

static const char *key_origin(const struct subject *subject) {
    return if_about_key(subject, "AWS_KMS");
}

/* For kms:CreateKey, this is the type of the key that the request would create. */
static const char *multi_region_key_type(const struct subject *subject) {
    const struct access_question *question = subject->question;
    const Redoubt__Key *key = question->target.key;
    const struct field *field;

    if (key != NULL && key->multi_region != NULL) {
        return kms_is_primary(key, key->region != NULL ? key->region : subject->context->region)
                   ? "PRIMARY"
                   : "REPLICA";
    }
    if (!is_action(subject, "kms:CreateKey")) {
        return NULL;
    }
    const struct opt_bool *wanted = member_of(question, "MultiRegion", &field);

    return member_of(question, "ReplicaRegion", &field) != NULL ? "REPLICA"
           : wanted != NULL && wanted->value                    ? "PRIMARY"
                                                                : NULL;
}

static const char *is_multi_region(const struct subject *subject) {
    return if_about_key(subject, multi_region_key_type(subject) != NULL ? "true" : "false");
}

/* The alias by which the request names the key. */
static const char *request_alias(const struct subject *subject) {
    const struct access_question *question = subject->question;
    const char *text;
    const char *alias;

    if (question->shape == NULL) {
        return NULL;
    }
    text = is_action(subject, "kms:ReEncryptTo")
               ? text_in(question->shape, question->in, "DestinationKeyId")
               : shape_text(question->shape, question->in, F_ACROSS);
    alias = text != NULL ? strstr(text, "alias/") : NULL;
    return alias != NULL && (alias == text || alias[-1] == ':') ? alias : NULL;
}

static const char *re_encrypt_on_same_key(const struct subject *subject) {
    const struct access_question *question = subject->question;

    if (question->shape == NULL ||
        (!is_action(subject, "kms:ReEncryptFrom") && !is_action(subject, "kms:ReEncryptTo"))) {
        return NULL;
    }
    return kms_is_same_key(subject->context, question->in,
                           text_in(question->shape, question->in, "DestinationKeyId"))
               ? "true"
               : "false";
}

/* No service makes grants for its callers. */
static const char *is_grant_for_service(const struct subject *subject) {
    return is_action(subject, "kms:CreateGrant") || is_action(subject, "kms:ListGrants") ||
                   is_action(subject, "kms:RevokeGrant")
               ? "false"
               : NULL;
}

static const char *grant_constraint_type(const struct subject *subject) {
    const char *type = NULL;

    if (is_action(subject, "kms:CreateGrant")) {
        (void)grant_request_constraint(subject->question, &type);
    }
    return type;
}

/* --- the keys --- */

static const struct {
    const char *name;
    const char *(*tell)(const struct subject *subject);
} facts[] = {
#define X(name, function) {(name), (function)},
#include "api/access/condition_facts.def"
#undef X
};

enum how { VALUE, PRESENCE, REGIONS, FUNCTION };

static const struct {
    const char *name;
    const char *member;
    enum how how;
} members[] = {
#define X(name, member, how) {(name), (member), (how)},
#include "api/access/condition_members.def"
#undef X
};

bool condition_key_is_supplied(const char *name) {
    static const char *const patterns[] = {"aws:PrincipalTag/*",
                                           "aws:RequestTag/*",
                                           "aws:TagKeys",
                                           "aws:ResourceTag/*",
                                           "secretsmanager:ResourceTag/*",
                                           "*:sub",
                                           "*:aud",
                                           "*:amr"};
    bool is_supplied = false;

    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        is_supplied = is_supplied || policy_pattern_matches(patterns[i], name, true);
    }
    for (size_t i = 0; i < ARRAY_LEN(facts); i++) {
        is_supplied = is_supplied || strcasecmp(facts[i].name, name) == 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        is_supplied = is_supplied || strcasecmp(members[i].name, name) == 0;
    }
    return is_supplied;
}

struct writer {
    struct arena *arena;
    struct policy_key *keys;
    const char **values; /* of keys with one */
    size_t n;
};

static void put_list(struct writer *writer, const char *name, const char *const *values, size_t n) {
    writer->keys[writer->n++] = (struct policy_key){.name = name, .values = values, .n = n};
}

static void put(struct writer *writer, const char *name, const char *value) {
    if (name != NULL && value != NULL) {
        writer->values[writer->n] = value;
        put_list(writer, name, &writer->values[writer->n], 1);
    }
}

static const char *value_text(struct arena *arena, const struct field *field, const void *at) {
    switch (field->kind) {
    case FIELD_STR:
    case FIELD_TOKEN:
        return *(const char *const *)at;
    case FIELD_BOOL:
        return ((const struct opt_bool *)at)->value ? "true" : "false";
    case FIELD_INT:
        return arena_printf(arena, "%" PRId64, ((const struct opt_int *)at)->value);
    case FIELD_SECRET: /* nothing that is secret is told */
    case FIELD_BLOB:
    case FIELD_TIME:
    case FIELD_STRS:
    case FIELD_LIST:
    case FIELD_STRUCT:
    case FIELD_STAGES:
    case FIELD_TEXTS:
        break;
    }
    return NULL;
}

/* One text of each structure of a list. */
static void put_texts(struct writer *writer, const char *name, const struct field *field,
                      const void *at, const char *wire) {
    const struct shape_list *list = at;
    const char **values;
    size_t n = 0;

    if (field->kind != FIELD_LIST) {
        return;
    }
    values = arena_alloc(writer->arena, (list->n + 1) * sizeof(*values));
    for (size_t i = 0; values != NULL && i < list->n; i++) {
        values[n] = text_in(field->extra, element_of(list, field->extra, i), wire);
        n += values[n] != NULL ? 1 : 0;
    }
    put_list(writer, name, values, values != NULL ? n : 0);
}

/* "secretsmanager" of "secretsmanager:GetSecretValue". */
static bool is_same_service(const char *key, const char *action) {
    size_t len = strcspn(key, ":");

    return strncasecmp(key, action, len + 1) == 0;
}

static void put_members(struct writer *writer, const struct subject *subject) {
    const struct access_question *question = subject->question;

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        const char *name = members[i].name;
        const struct field *field;
        const void *at = is_same_service(name, question->action)
                             ? member_of(question, members[i].member, &field)
                             : NULL;

        if (at == NULL) {
            continue;
        }
        if (members[i].how == REGIONS) {
            put_texts(writer, name, field, at, "Region");
        } else if (field->kind == FIELD_STRS) {
            put_list(writer, name, ((const struct str_list *)at)->items,
                     ((const struct str_list *)at)->n);
        } else if (members[i].how == FUNCTION) {
            put(writer, name, whole_function_arn(subject, value_text(writer->arena, field, at)));
        } else {
            put(writer, name,
                members[i].how == PRESENCE ? "true" : value_text(writer->arena, field, at));
        }
    }
}

/* Another value of the same key. */
static void put_doubt(struct writer *writer, struct policy_key *key, const char *value) {
    const char **values = arena_alloc(writer->arena, (key->n + 1) * sizeof(*values));

    if (values != NULL) {
        memcpy(values, key->values, key->n * sizeof(*values));
        values[key->n++] = value;
        key->values = values;
        key->is_doubtful = true;
    }
}

/* Keys that are named after tags: PREFIX and the tag's own. */
struct tag_keys {
    struct writer *writer;
    const char *prefix;
    size_t from; /* the first of them */
};

static struct tag_keys tag_keys(struct writer *writer, const char *prefix) {
    return (struct tag_keys){.writer = writer, .prefix = prefix, .from = writer->n};
}

/* Tags can differ in case alone, and the names of condition keys cannot. */
static void put_tag(const struct tag_keys *keys, const char *key, const char *value) {
    struct writer *writer = keys->writer;
    const size_t len = strlen(keys->prefix);

    if (key == NULL) {
        return;
    }
    value = value != NULL ? value : "";
    for (size_t i = keys->from; i < writer->n; i++) {
        if (strcasecmp(writer->keys[i].name + len, key) == 0) {
            put_doubt(writer, &writer->keys[i], value);
            return;
        }
    }
    put(writer, arena_printf(writer->arena, "%s%s", keys->prefix, key), value);
}

/* The members of IAM Roles Anywhere begin with a small letter. */
static bool has_small_members(const struct access_question *question) {
    static const char service[] = "rolesanywhere:";

    return question->action[0] == service[0] &&
           strncmp(question->action, service, sizeof(service) - 1) == 0;
}

/* The tags that the request would give; NULL: it gives none. */
static const struct shape_list *tags_of(const struct access_question *question,
                                        const struct field **ret) {
    const void *at = member_of(question, has_small_members(question) ? "tags" : "Tags", ret);

    return at != NULL && (*ret)->kind == FIELD_LIST ? at : NULL;
}

/* With more tags than this the operation refuses the request, whoever may ask for it. */
static size_t tags_looked_at(const struct access_question *question) {
    const struct field *field;
    const struct shape_list *tags = tags_of(question, &field);

    if (tags == NULL) {
        return 0;
    }
    return tags->n <= LIMIT_TAGS_MOST ? tags->n : LIMIT_TAGS_MOST + 1;
}

/* What the request would tag, or takes tags off. KMS calls the members of a tag by names of its
 * own.
 */
static void put_request_tags(struct writer *writer, const struct access_question *question) {
    const struct field *field;
    const void *at =
        member_of(question, has_small_members(question) ? "tagKeys" : "TagKeys", &field);
    const size_t n = tags_looked_at(question);
    const struct shape_list *tags;
    const struct shape *shape;
    struct tag_keys keys;
    const char *key;

    if (at != NULL && field->kind == FIELD_STRS) {
        const struct str_list *list = at;
        put_list(writer, "aws:TagKeys", list->items, list->n);
        return;
    }
    tags = tags_of(question, &field);
    if (tags == NULL) {
        return;
    }
    shape = field->extra;
    key = shape->fields[0].wire;
    put_texts(writer, "aws:TagKeys", field, tags, key);
    keys = tag_keys(writer, "aws:RequestTag/");
    for (size_t i = 0; i < n; i++) {
        const void *tag = element_of(tags, shape, i);
        put_tag(&keys, text_in(shape, tag, key), text_in(shape, tag, shape->fields[1].wire));
    }
}

const struct text_map *condition_encryption(const struct access_question *question) {
    const struct field *field;
    const void *at;

    if (strcmp(question->action, "kms:CreateGrant") == 0) {
        return grant_request_constraint(question, NULL);
    }
    at = member_of(question,
                   strcmp(question->action, "kms:ReEncryptFrom") == 0 ? "SourceEncryptionContext"
                   : strcmp(question->action, "kms:ReEncryptTo") == 0
                       ? "DestinationEncryptionContext"
                       : "EncryptionContext",
                   &field);
    return at != NULL && field->kind == FIELD_TEXTS ? at : NULL;
}

static void put_encryption(struct writer *writer, const struct access_question *question) {
    const struct text_map *map = condition_encryption(question);
    const struct tag_keys keys = tag_keys(writer, "kms:EncryptionContext:");
    const char **names =
        map != NULL ? arena_alloc(writer->arena, (map->n + 1) * sizeof(*names)) : NULL;

    if (names == NULL) {
        return;
    }
    for (size_t i = 0; i < map->n; i++) {
        names[i] = map->rows[i].name;
        put_tag(&keys, map->rows[i].name, map->rows[i].value);
    }
    put_list(writer, "kms:EncryptionContextKeys", names, map->n);
}

static void put_resource_tags(struct writer *writer, const struct op_target *target,
                              const char *prefix) {
    const struct tag_keys keys = tag_keys(writer, prefix);

    for (size_t i = 0; i < target->n_tags; i++) {
        put_tag(&keys, target->tags[i]->key, target->tags[i]->value);
    }
}

static void put_known_tags(struct writer *writer, const struct subject *subject) {
    const struct caller *caller = subject->context->caller;
    const struct op_target *target = &subject->question->target;
    const char *action = service_of(subject->question);
    const char *prefix =
        arena_printf(writer->arena, "%.*s:ResourceTag/", (int)strcspn(action, ":"), action);
    const struct tag_keys keys = tag_keys(writer, "aws:PrincipalTag/");

    for (size_t i = 0; i < caller->n_tags; i++) {
        put_tag(&keys, caller->tags[i].key, caller->tags[i].value);
    }
    if (prefix != NULL) {
        put_resource_tags(writer, target, "aws:ResourceTag/");
        put_resource_tags(writer, target, prefix);
    }
}

void condition_keys_tell(struct op_context *context, const struct access_question *question,
                         const char *role_arn, struct condition_keys *ret) {
    const struct subject subject = {context, question, role_arn};
    const char *service = service_of(question);
    const struct text_map *encryption = condition_encryption(question);
    const size_t room = ARRAY_LEN(facts) + ARRAY_LEN(members) + context->caller->n_tags +
                        2 * question->target.n_tags + tags_looked_at(question) + 1 +
                        WEB_SESSION_CONDITIONS + question->n_more +
                        (encryption != NULL ? encryption->n + 1 : 0);
    struct writer writer = {.arena = context->arena,
                            .keys = arena_alloc(context->arena, room * sizeof(struct policy_key)),
                            .values = arena_alloc(context->arena, room * sizeof(const char *))};

    *ret = (struct condition_keys){.items = NULL};
    if (writer.keys == NULL || writer.values == NULL) {
        return;
    }
    for (size_t i = 0; i < question->n_more; i++) {
        writer.keys[writer.n++] = question->more[i];
    }
    for (size_t i = 0; i < ARRAY_LEN(facts); i++) {
        if (strncmp(facts[i].name, "aws:", 4) == 0 || is_same_service(facts[i].name, service)) {
            put(&writer, facts[i].name, facts[i].tell(&subject));
        }
    }
    put_members(&writer, &subject);
    put_request_tags(&writer, question);
    put_encryption(&writer, question);
    put_known_tags(&writer, &subject);
    if (context->caller->claims.subject != NULL) {
        writer.n +=
            web_conditions_of_session(context->caller, writer.arena, &writer.keys[writer.n]);
    }
    *ret = (struct condition_keys){.items = writer.keys, .n = writer.n};
}
