/* Profiles: the roles that CreateSession may assume, the limits of their sessions, and the parts of
 * a certificate that become session tags. */
#include "api/access/authorize.h"
#include "api/rolesanywhere/anywhere_resource.h"
#include "api/sts/sts_session.h"
#include "api/sts/sts_shapes.h"
#include "model/json_text.h"
#include "model/policy_principal.h"

#include <string.h>

#define ALTERNATIVE_NAME "x509SAN"

enum {
    USUAL_DURATION_S = 3600,
    SESSION_POLICY_MAX = 2048, /* a session token has to carry the policy */
    FIELDS = 3,
    SPECIFIERS_MAX = 50, /* for each field */
};

struct rule {
    const char *specifier;
};

struct mapping {
    const char *field;
    struct shape_list rules;
};

static const char *const fields[FIELDS + 1] = {"x509Subject", "x509Issuer", ALTERNATIVE_NAME, NULL};
static const struct str_rule field_rule = {.values = fields};
static const struct str_rule role_rule = {.min = 1, .max = ANYWHERE_ARN_MAX};
static const struct str_rule policy_rule = {.min = 1, .max = 200};

static const struct shape rule_shape = ANYWHERE_SHAPE(
    struct rule, ANYWHERE_FIELD(struct rule, STR, specifier, "specifier", F_REQ, 0, 60, NULL));
static const struct shape mapping_shape =
    ANYWHERE_SHAPE(struct mapping,
                   ANYWHERE_FIELD(struct mapping, STR, field, "certificateField", F_NONE, 0,
                                  SHAPE_NO_MAX, &field_rule),
                   ANYWHERE_FIELD(struct mapping, LIST, rules, "mappingRules", F_NONE, 0,
                                  SHAPE_NO_MAX, &rule_shape));
static const struct shape detail_shape = ANYWHERE_SHAPE(
    struct anywhere_detail, ANYWHERE_SHOWN_COMMON("profile"),
    ANYWHERE_SHOWN(BOOL, requires_instance_properties, "requireInstanceProperties", NULL),
    ANYWHERE_SHOWN(STR, created_by, "createdBy", NULL),
    ANYWHERE_SHOWN(STR, session_policy, "sessionPolicy", NULL),
    ANYWHERE_SHOWN(STRS, role_arns, "roleArns", NULL),
    ANYWHERE_SHOWN(STRS, policy_arns, "managedPolicyArns", NULL),
    ANYWHERE_SHOWN(INT, duration, "durationSeconds", NULL),
    ANYWHERE_SHOWN(BOOL, accepts_session_name, "acceptRoleSessionName", NULL),
    ANYWHERE_SHOWN(LIST, mappings, "attributeMappings", &mapping_shape));
static const struct shape reply_shape = ANYWHERE_SHAPE(
    struct anywhere_reply, ANYWHERE_ANSWER(STRUCT, detail, "profile", &detail_shape));

static struct str_list texts_out(char **texts, size_t n) {
    return (struct str_list){.present = true, .items = (const char **)(uintptr_t)texts, .n = n};
}

static void describe(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct anywhere_detail *ret) {
    const Redoubt__AnywhereProfile *profile = entry->anywhere_profile;
    struct mapping *mappings =
        arena_alloc(context->arena, (profile->n_mappings + 1) * sizeof(*mappings));

    for (size_t i = 0; mappings != NULL && i < profile->n_mappings; i++) {
        const Redoubt__AttributeMapping *mapping = profile->mappings[i];
        struct rule *rules =
            arena_alloc(context->arena, (mapping->n_specifiers + 1) * sizeof(*rules));

        for (size_t k = 0; rules != NULL && k < mapping->n_specifiers; k++) {
            rules[k].specifier = mapping->specifiers[k];
        }
        mappings[i] = (struct mapping){
            mapping->field, {.present = true, .items = rules, .n = mapping->n_specifiers}};
    }
    ret->mappings = (struct shape_list){true, mappings, profile->n_mappings};
    ret->role_arns = texts_out(profile->role_arns, profile->n_role_arns);
    ret->policy_arns = texts_out(profile->managed_policy_arns, profile->n_managed_policy_arns);
    ret->session_policy = profile->session_policy;
    ret->created_by = profile->created_by;
    ret->duration = op_int(profile->duration_seconds);
    ret->accepts_session_name = op_bool(profile->accepts_session_name);
    ret->requires_instance_properties = op_bool(profile->requires_instance_properties);
}

const struct anywhere_kind anywhere_profiles = {.kind = DIRECTORY_ANYWHERE_PROFILE,
                                                .word = "profile",
                                                .noun = "profile",
                                                .quota = 250,
                                                .describe = describe};

/* --- roles and policies --- */

/* The role need not exist yet. Policies see its ARN in the caller's partition, so that another
 * partition does not avoid a Deny. */
static enum errc may_pass(struct op_context *context, const char *arn) {
    struct access_question question = {.action = "iam:PassRole"};
    Redoubt__DirectoryEntry *entry = NULL;
    struct policy_principal role;
    struct directory_name name;

    if (!policy_principal_read(arn, &role) || role.kind != PRINCIPAL_ROLE ||
        !directory_name(&name, DIRECTORY_ROLE, role.account, strrchr(arn, '/') + 1)) {
        return err_set(context->err, ERR_VALIDATION, "%s is not the ARN of a role.", arn);
    }
    if (strcmp(role.account, context->account) != 0) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Cross-account pass role is not allowed. The role %s must be in account %s.",
                       arn, context->account);
    }
    question.target.arn = iam_arn_shown(context, arn);
    if (question.target.arn == NULL) {
        return op_no_memory(context);
    }
    enum errc code = view_directory_entry(context->view, name.text, &entry);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (entry != NULL) {
        question.target.tags = entry->role->tags;
        question.target.n_tags = entry->role->n_tags;
    }
    code = authorize(context, &question);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return code;
}

/* Any change of a profile can widen its sessions, so the caller must be able to pass all roles. */
static enum errc may_pass_all(struct op_context *context, const Redoubt__AnywhereProfile *profile) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < profile->n_role_arns; i++) {
        code = may_pass(context, profile->role_arns[i]);
    }
    return code;
}

/* Applies the checks of AssumeRole now, so that a mistake does not first show in CreateSession. */
static enum errc check_policies(struct op_context *context, const struct anywhere_request *in,
                                const char *policy) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_policy_arn *items =
        arena_alloc(context->arena, (in->policy_arns.n + 1) * sizeof(*items));
    const struct shape_list arns = {.present = true, .items = items, .n = in->policy_arns.n};

    if (items == NULL) {
        return op_no_memory(context);
    }
    if (policy != NULL && json_text_characters(policy, strlen(policy)) > SESSION_POLICY_MAX) {
        return err_set(context->err, ERR_VALIDATION,
                       "sessionPolicy has more than %d characters. Shorten it, or move it into a "
                       "managed policy.",
                       SESSION_POLICY_MAX);
    }
    for (size_t i = 0; i < arns.n; i++) {
        items[i].arn = in->policy_arns.items[i];
    }
    const enum errc code = sts_narrow(context, context->account, policy, &arns, &session);

    if (code == OK || errc_http_status(code) >= 500) {
        return code;
    }
    context->err->code = ERR_VALIDATION; /* this service has no other error for bad input */
    return ERR_VALIDATION;
}

/* Takes over the members that the request has, and keeps the others. */
static enum errc set_members(struct op_context *context, const struct anywhere_request *in,
                             Redoubt__AnywhereProfile *profile) {
    const char *policy =
        in->session_policy != NULL && in->session_policy[0] != '\0' ? in->session_policy : NULL;

    if (in->role_arns.present) {
        profile->role_arns = (char **)(uintptr_t)in->role_arns.items;
        profile->n_role_arns = in->role_arns.n;
    }
    if (in->policy_arns.present) {
        profile->managed_policy_arns = (char **)(uintptr_t)in->policy_arns.items;
        profile->n_managed_policy_arns = in->policy_arns.n;
    }
    if (policy != NULL) {
        profile->session_policy = op_lend(policy);
    }
    if (in->duration.present) {
        profile->duration_seconds = (uint32_t)in->duration.value;
    }
    if (in->accepts_session_name.present) {
        profile->has_accepts_session_name = true;
        profile->accepts_session_name = in->accepts_session_name.value;
    }
    const enum errc code = may_pass_all(context, profile);

    return code == OK ? check_policies(context, in, policy) : code;
}

/* --- attribute mappings --- */

static size_t mapping_index(const Redoubt__AnywhereProfile *profile, const char *field) {
    size_t i = 0;

    while (i < profile->n_mappings && strcmp(profile->mappings[i]->field, field) != 0) {
        i++;
    }
    return i;
}

/* Replaces the mapping of a field. The profile borrows the specifiers' texts. */
static enum errc set_mapping(struct op_context *context, Redoubt__AnywhereProfile *profile,
                             const char *field, const struct rule *rules, size_t n) {
    Redoubt__AttributeMapping *mapping = arena_alloc(context->arena, sizeof(*mapping));
    char **specifiers = arena_alloc(context->arena, n * sizeof(*specifiers));
    Redoubt__AttributeMapping **all =
        iam_with_room(context, profile->mappings, profile->n_mappings);
    const size_t at = mapping_index(profile, field);

    if (mapping == NULL || specifiers == NULL || all == NULL) {
        return op_no_memory(context);
    }
    redoubt__attribute_mapping__init(mapping);
    mapping->field = op_lend(field);
    mapping->specifiers = specifiers;
    for (size_t i = 0; i < n; i++) {
        if (iam_text_index(specifiers, mapping->n_specifiers, rules[i].specifier) ==
            mapping->n_specifiers) {
            specifiers[mapping->n_specifiers++] = op_lend(rules[i].specifier);
        }
    }
    all[at] = mapping;
    profile->mappings = all;
    profile->n_mappings += at == profile->n_mappings ? 1 : 0;
    return OK;
}

static enum errc set_default_mappings(struct op_context *context,
                                      Redoubt__AnywhereProfile *profile) {
    static const struct rule all[] = {{"*"}};
    static const struct rule names[] = {{"DNS"}, {"URI"}, {"Name/*"}};
    enum errc code = set_mapping(context, profile, "x509Issuer", all, ARRAY_LEN(all));

    if (code == OK) {
        code = set_mapping(context, profile, ALTERNATIVE_NAME, names, ARRAY_LEN(names));
    }
    return code == OK ? set_mapping(context, profile, "x509Subject", all, ARRAY_LEN(all)) : code;
}

static bool is_specifier(const char *field, const char *text) {
    static const char name[] = "Name/";

    if (strcmp(field, ALTERNATIVE_NAME) == 0) {
        if (strncmp(text, name, strlen(name)) != 0) {
            return strcmp(text, "DNS") == 0 || strcmp(text, "URI") == 0;
        }
        text += strlen(name);
    }
    return strcmp(text, "*") == 0 || op_is_made_of(text, LETTERS_AND_DIGITS ".");
}

static enum errc put_mapping(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    const struct rule *rules = in->rules.items;
    struct anywhere_item item;

    if (in->rules.n == 0 || in->rules.n > SPECIFIERS_MAX) {
        return err_set(context->err, ERR_VALIDATION,
                       "mappingRules must have 1 to %d rules. To map nothing of a field, use "
                       "DeleteAttributeMapping.",
                       SPECIFIERS_MAX);
    }
    for (size_t i = 0; i < in->rules.n; i++) {
        if (!is_specifier(in->field, rules[i].specifier)) {
            return err_set(context->err, ERR_VALIDATION, "'%s' is not a specifier for %s. Use %s.",
                           rules[i].specifier, in->field,
                           strcmp(in->field, ALTERNATIVE_NAME) == 0
                               ? "DNS, URI, Name/* or an attribute such as Name/CN"
                               : "* or an attribute such as CN");
        }
    }
    enum errc code = anywhere_edit(context, in, &item);

    if (code == OK) {
        code = set_mapping(context, item.entry->anywhere_profile, in->field, rules, in->rules.n);
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

/* A specifier that the mapping does not have is an error. Otherwise a caller who removes "CN" from
 * the mapping "*" would believe that the attribute is no longer mapped. */
static enum errc drop_specifiers(struct op_context *context, const struct str_list *specifiers,
                                 Redoubt__AttributeMapping *mapping) {
    for (size_t i = 0; i < specifiers->n; i++) {
        if (iam_text_index(mapping->specifiers, mapping->n_specifiers, specifiers->items[i]) ==
            mapping->n_specifiers) {
            return err_set(context->err, ERR_VALIDATION,
                           "The mapping of %s has no specifier '%s'. To narrow a mapping that has "
                           "a wildcard, replace it with PutAttributeMapping.",
                           mapping->field, specifiers->items[i]);
        }
    }
    for (size_t i = mapping->n_specifiers; i-- > 0;) {
        if (specifiers->n == 0 || str_list_has(specifiers, mapping->specifiers[i])) {
            iam_drop(mapping->specifiers, &mapping->n_specifiers, i);
        }
    }
    return OK;
}

static enum errc delete_mapping(struct op_context *context, const void *in_any,
                                struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    enum errc code = anywhere_edit(context, in, &item);

    if (code != OK) {
        return code;
    }
    Redoubt__AnywhereProfile *profile = item.entry->anywhere_profile;
    const size_t at = mapping_index(profile, in->field);

    if (at < profile->n_mappings) {
        code = drop_specifiers(context, &in->specifiers, profile->mappings[at]);
        if (profile->mappings[at]->n_specifiers == 0) {
            iam_drop(profile->mappings, &profile->n_mappings, at);
        }
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

/* --- the profile --- */

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    Redoubt__AnywhereProfile *profile = arena_alloc(context->arena, sizeof(*profile));
    struct anywhere_item item;
    enum errc code = anywhere_begin(context, &anywhere_profiles, in, &item);

    if (code != OK || profile == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    redoubt__anywhere_profile__init(profile);
    profile->resource = item.resource;
    profile->created_by = item.replaced != NULL ? item.replaced->anywhere_profile->created_by
                                                : op_lend(context->caller->arn);
    profile->has_duration_seconds = profile->has_requires_instance_properties = true;
    profile->duration_seconds = USUAL_DURATION_S;
    profile->requires_instance_properties = in->requires_instance_properties.value;
    item.entry->who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ANYWHERE_PROFILE;
    item.entry->anywhere_profile = profile;
    code = set_members(context, in, profile);
    code = code == OK ? set_default_mappings(context, profile) : code;
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc update(struct op_context *context, const void *in, struct op_command *ret) {
    struct anywhere_item item;
    enum errc code = anywhere_edit(context, in, &item);

    code = code == OK ? set_members(context, in, item.entry->anywhere_profile) : code;
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc enable(struct op_context *context, const void *in, struct op_command *ret) {
    struct anywhere_item item;
    enum errc code = anywhere_find(context, in, &item);

    code = code == OK ? may_pass_all(context, item.entry->anywhere_profile) : code;
    return code == OK ? anywhere_enable(context, in, ret) : code;
}

static enum errc delete_profile(struct op_context *context, const void *in,
                                struct op_command *ret) {
    struct anywhere_item item;
    const enum errc code = anywhere_find(context, in, &item);

    if (code != OK) {
        return code;
    }
    iam_delete(item.change, item.entry);
    return iam_propose(context, item.change, item.entry, ret);
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    return anywhere_list(context, &anywhere_profiles, in, out);
}

#define ID          ANYWHERE_ID_IN(F_IN_PATH, profile_id, "profileId")
#define UNSUPPORTED ANYWHERE_ALIAS, ANYWHERE_REFUSED("tipConfiguration")
#define SETTINGS(flags, policy_min, policy_max)                                                    \
    ANYWHERE_NAME(flags), ANYWHERE_MEMBER(STRS, role_arns, "roleArns", flags, 0, 250, &role_rule), \
        ANYWHERE_MEMBER(STR, session_policy, "sessionPolicy", F_NONE, policy_min, policy_max,      \
                        NULL),                                                                     \
        ANYWHERE_MEMBER(STRS, policy_arns, "managedPolicyArns", F_NONE, 0, 50, &policy_rule),      \
        ANYWHERE_MEMBER(INT, duration, "durationSeconds", F_NONE, 900, 43200, NULL),               \
        ANYWHERE_FLAG(accepts_session_name, "acceptRoleSessionName")
#define FIELD(place)                                                                               \
    ANYWHERE_MEMBER(STR, field, "certificateField", F_REQ | (place), 0, SHAPE_NO_MAX, &field_rule)
#define PATH          "/profile/{profileId}"
#define MAPPINGS_PATH "/profiles/{profileId}/mappings"

static const struct shape id_shape = ANYWHERE_SHAPE(struct anywhere_request, ID);

const struct op op_rolesanywhere_create_profile = ANYWHERE_CREATE(
    "CreateProfile", "POST /profiles",
    "List the roles that certificates may assume; needs iam:PassRole", create,
    ANYWHERE_IN(SETTINGS(F_REQ, 0, SHAPE_NO_MAX), UNSUPPORTED,
                ANYWHERE_FLAG(requires_instance_properties, "requireInstanceProperties"),
                ANYWHERE_FLAG(enabled, "enabled"), ANYWHERE_TAGS(F_NONE)),
    &reply_shape);
const struct op op_rolesanywhere_get_profile =
    ANYWHERE_GET("GetProfile", "GET " PATH, "A profile", &id_shape, &reply_shape);
const struct op op_rolesanywhere_list_profiles =
    ANYWHERE_LIST("ListProfiles", "GET /profiles", "The profiles of the account", list,
                  ANYWHERE_OUT_LIST("profiles", &detail_shape));
const struct op op_rolesanywhere_update_profile =
    ANYWHERE_CHANGE("UpdateProfile", "PATCH " PATH, "Change a profile; needs iam:PassRole", update,
                    ANYWHERE_IN(ID, SETTINGS(F_NONE, 1, 100000), UNSUPPORTED), &reply_shape);
const struct op op_rolesanywhere_enable_profile = ANYWHERE_CHANGE(
    "EnableProfile", "POST " PATH "/enable", "Allow sessions for a profile; needs iam:PassRole",
    enable, &id_shape, &reply_shape);
const struct op op_rolesanywhere_disable_profile =
    ANYWHERE_CHANGE("DisableProfile", "POST " PATH "/disable", "Refuse new sessions for a profile",
                    anywhere_disable, &id_shape, &reply_shape);
const struct op op_rolesanywhere_delete_profile = ANYWHERE_CHANGE(
    "DeleteProfile", "DELETE " PATH, "Delete a profile", delete_profile, &id_shape, &reply_shape);
const struct op op_rolesanywhere_put_attribute_mapping = ANYWHERE_CHANGE(
    "PutAttributeMapping", "PUT " MAPPINGS_PATH,
    "Choose the parts of a certificate field that become session tags", put_mapping,
    ANYWHERE_IN(ID, FIELD(F_NONE),
                ANYWHERE_MEMBER(LIST, rules, "mappingRules", F_REQ, 0, SHAPE_NO_MAX, &rule_shape)),
    &reply_shape);
const struct op op_rolesanywhere_delete_attribute_mapping = ANYWHERE_CHANGE(
    "DeleteAttributeMapping", "DELETE " MAPPINGS_PATH,
    "Stop mapping a certificate field, or some of its parts, to session tags", delete_mapping,
    ANYWHERE_IN(ID, FIELD(F_IN_QUERY),
                ANYWHERE_MEMBER(STRS, specifiers, "specifiers", F_IN_QUERY, 0, SHAPE_NO_MAX, NULL)),
    &reply_shape);
