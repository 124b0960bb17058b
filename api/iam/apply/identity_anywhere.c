#include "api/iam/apply/identity_anywhere.h"

#include "api/rolesanywhere/anywhere_resource.h"
#include "base/wipe.h"
#include "crypto/pki/pki_trust.h"
#include "model/json_guard.h"

#include <string.h>

static const struct list {
    const char *member, *word, *members;
    enum directory_kind kind;
    const char *create, *delete, *id_member;
    const char *defaults; /* the description of a new resource, as far as it has defaults */
} lists[] = {
    {"trust_anchors", "trust-anchor", "name enabled tags certificates", DIRECTORY_TRUST_ANCHOR,
     "CreateTrustAnchor", "DeleteTrustAnchor", "trustAnchorId", "{\"enabled\":true,\"tags\":{}}"},
    {"profiles", "anywhere-profile",
     "name enabled tags roles managed_policies session_policy duration accept_session_name "
     "require_instance_properties mappings",
     DIRECTORY_ANYWHERE_PROFILE, "CreateProfile", "DeleteProfile", "profileId",
     "{\"enabled\":true,\"tags\":{},\"roles\":[],\"managed_policies\":[],\"duration\":3600,"
     "\"accept_session_name\":false,\"require_instance_properties\":false,\"mappings\":{"
     "\"x509Issuer\":[\"*\"],\"x509SAN\":[\"DNS\",\"URI\",\"Name/*\"],\"x509Subject\":[\"*\"]}}"},
};

/* --- descriptions --- */

/* The functions of jansson accept NULL, so one failed allocation makes the whole result NULL. */
static json_t *with(json_t *object, const char *member, json_t *value) {
    if (json_object_set_new(object, member, value) == 0) {
        return object;
    }
    json_decref(object);
    return NULL;
}

static json_t *describe_profile(json_t *out, const Redoubt__AnywhereProfile *profile) {
    const char *policy = profile->session_policy;
    json_t *mappings = json_object();

    for (size_t i = 0; i < profile->n_mappings; i++) {
        const Redoubt__AttributeMapping *mapping = profile->mappings[i];

        mappings = with(mappings, mapping->field,
                        identity_texts(mapping->specifiers, mapping->n_specifiers));
    }
    out = with(out, "roles", identity_texts(profile->role_arns, profile->n_role_arns));
    out = with(out, "managed_policies",
               identity_texts(profile->managed_policy_arns, profile->n_managed_policy_arns));
    if (policy != NULL) {
        out = with(out, "session_policy", json_guard_load(policy, strlen(policy), 0, NULL));
    }
    out = with(out, "duration", json_integer(profile->duration_seconds));
    out = with(out, "accept_session_name", json_boolean(profile->accepts_session_name));
    out = with(out, "require_instance_properties",
               json_boolean(profile->requires_instance_properties));
    return with(out, "mappings", mappings);
}

json_t *identity_anywhere_describe(const Redoubt__DirectoryEntry *entry, const char **ret_list) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);
    json_t *tags = json_object();

    for (size_t i = 0; i < resource->n_tags; i++) {
        tags = with(tags, resource->tags[i]->key, json_string(resource->tags[i]->value));
    }
    json_t *out = json_pack("{s:s,s:b,s:o}", "name", resource->name, "enabled", resource->enabled,
                            "tags", tags);

    *ret_list = lists[kind == DIRECTORY_TRUST_ANCHOR ? 0 : 1].member;
    return kind == DIRECTORY_TRUST_ANCHOR
               ? with(out, "certificates", json_string(entry->trust_anchor->certificates))
               : describe_profile(out, entry->anywhere_profile);
}

/* --- operations --- */

/* Takes ownership of `request`. A resource that is created gets the id `id`. */
static enum errc call(struct identity_steps *steps, const char *operation, json_t *request,
                      const char *id) {
    const struct op *op = op_find(AWS_ROLESANYWHERE, operation);
    char *text = steps->no_memory ? NULL : json_guard_dump(request, JSON_COMPACT);
    struct anywhere_request in = {.name = NULL};
    struct arena arena;

    CHECK(op != NULL);
    json_decref(request);
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    enum errc code = text != NULL ? identity_decode(steps, op, text, &arena, &in)
                                  : err_default(steps->err, ERR_NO_MEMORY);

    in.chosen_id = id;
    code = code == OK ? identity_prepare(steps, op, &in, &arena) : code;
    arena_fini(&arena);
    wipe_free(text);
    return code;
}

static json_t *pairs_of(struct identity_steps *steps, json_t *tags) {
    json_t *pairs = json_array(), *value;
    const char *key;

    json_object_foreach(tags, key, value) {
        identity_append(steps, pairs, json_pack("{s:s,s:O}", "key", key, "value", value));
    }
    return pairs;
}

static enum errc put_mappings(struct identity_steps *steps, const char *id, json_t *mappings) {
    static const char *const fields[] = {"x509Issuer", "x509SAN", "x509Subject"};
    enum errc code = identity_check(steps, mappings, "x509Issuer x509SAN x509Subject");

    for (size_t i = 0; code == OK && i < ARRAY_LEN(fields); i++) {
        json_t *request = json_pack("{s:s,s:s}", "profileId", id, "certificateField", fields[i]);
        json_t *specifiers = json_object_get(mappings, fields[i]), *specifier;
        size_t k;

        if (specifiers != NULL) {
            identity_put(steps, request, "mappingRules", json_array());
        }
        json_array_foreach(specifiers, k, specifier) {
            identity_append(steps, json_object_get(request, "mappingRules"),
                            json_pack("{s:O}", "specifier", specifier));
        }
        code = call(steps, specifiers != NULL ? "PutAttributeMapping" : "DeleteAttributeMapping",
                    request, NULL);
    }
    return code;
}

/* Creates or replaces a resource. Both use the Create operation, because the Update operations
 * cannot remove a member such as the session policy. */
static enum errc put(struct identity_steps *steps, const struct list *list, const char *id,
                     json_t *whole) {
    static const char *const names[][2] = {
        {"name", "name"},
        {"enabled", "enabled"},
        {"roles", "roleArns"},
        {"managed_policies", "managedPolicyArns"},
        {"duration", "durationSeconds"},
        {"accept_session_name", "acceptRoleSessionName"},
        {"require_instance_properties", "requireInstanceProperties"}};
    json_t *policy = json_object_get(whole, "session_policy"), *text = NULL;

    if (!json_is_object(json_object_get(whole, "tags"))) {
        return identity_fail(steps, ERR_MALFORMED, "\"tags\" must be an object.");
    }
    if (policy != NULL && identity_document(steps, policy, false, &text) != OK) {
        return steps->err->code;
    }
    json_t *request =
        json_pack("{s:o,s:o*}", "tags", pairs_of(steps, json_object_get(whole, "tags")),
                  "sessionPolicy", text);

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (json_object_get(whole, names[i][0]) != NULL) {
            identity_put(steps, request, names[i][1],
                         json_incref(json_object_get(whole, names[i][0])));
        }
    }
    if (list->kind == DIRECTORY_TRUST_ANCHOR) {
        identity_put(steps, request, "source",
                     json_pack("{s:{s:O*}}", "sourceData", "x509CertificateData",
                               json_object_get(whole, "certificates")));
    }
    const enum errc code = call(steps, list->create, request, id);

    return code == OK && list->kind == DIRECTORY_ANYWHERE_PROFILE
               ? put_mappings(steps, id, json_object_get(whole, "mappings"))
               : code;
}

/* --- one list --- */

struct survey {
    struct identity_steps *steps;
    json_t *present; /* the descriptions by their ids */
};

static bool note_present(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    const struct survey *survey = arg;
    enum directory_kind kind;
    const char *list;

    identity_put(survey->steps, survey->present, directory_anywhere_resource(entry, &kind)->id,
                 identity_anywhere_describe(entry, &list));
    return !survey->steps->no_memory;
}

static const char *name_of(const json_t *description) {
    return json_string_value(json_object_get(description, "name"));
}

/* Finds the id that `key` means. A name that no resource has gets a new id. */
static enum errc find_id(struct identity_steps *steps, json_t *present, const char *key,
                         char out[UUID_TEXT]) {
    const char *id;
    json_t *description;
    size_t n = 0;

    if (anywhere_id_rule.matches(key) && key[8] == '-') {
        memcpy(out, key, UUID_TEXT);
        return OK;
    }
    world_uuid(steps->ground->world, out);
    json_object_foreach(present, id, description) {
        if (strcmp(name_of(description), key) == 0 && n++ == 0) {
            memcpy(out, id, UUID_TEXT);
        }
    }
    return n < 2 ? OK
                 : identity_fail(steps, ERR_MALFORMED,
                                 "Several resources have this name. Use the id as the key.");
}

/* Returns the owned description that the resource has afterwards. */
static json_t *complete(struct identity_steps *steps, const struct list *list, const char *key,
                        json_t *former, json_t *wanted) {
    AUTO(json_text_release)
    json_t *defaults = with(json_guard_load(list->defaults, strlen(list->defaults), 0, NULL),
                            "name", json_string(former != NULL ? name_of(former) : key));
    json_t *whole = json_copy(former != NULL && !steps->prunes ? former : defaults), *value;
    const char *member;

    json_object_foreach(wanted, member, value) {
        value = json_is_null(value) ? json_object_get(defaults, member) : value;
        if (value != NULL) {
            identity_put(steps, whole, member, json_incref(value));
        } else {
            (void)json_object_del(whole, member);
        }
    }
    steps->no_memory = steps->no_memory || whole == NULL;
    return whole;
}

static json_t *list_differences(struct identity_steps *steps, json_t *former, json_t *whole) {
    json_t *members = json_array(), *value;
    const char *member;

    json_object_foreach(whole, member, value) {
        if (json_equal(value, json_object_get(former, member)) == 0) {
            identity_append(steps, members, json_string(member));
        }
    }
    json_object_foreach(former, member, value) {
        if (json_object_get(whole, member) == NULL) {
            identity_append(steps, members, json_string(member));
        }
    }
    return members;
}

static enum errc remove_one(struct identity_steps *steps, const struct list *list, const char *id,
                            const json_t *former) {
    identity_note(steps, "-", list->word, name_of(former), NULL);
    return call(steps, list->delete, json_pack("{s:s}", list->id_member, id), NULL);
}

static const json_t *if_changed(const json_t *former, const json_t *whole, const char *member) {
    const json_t *value = json_object_get(whole, member);

    return json_equal(value, json_object_get(former, member)) == 0 ? value : NULL;
}

/* Makes the checks that a stored resource can fail later: its certificates expire, and its managed
 * policies can be deleted. The operations leave these checks to this function. */
static enum errc check_usable(struct identity_steps *steps, const json_t *former,
                              const json_t *whole) {
    const char *bundle = json_string_value(if_changed(former, whole, "certificates"));
    const json_t *arns = if_changed(former, whole, "managed_policies");
    struct err why;
    enum errc code = OK;

    if (bundle != NULL && pki_bundle_check(bundle, steps->ground->now_ms, &why) != OK) {
        return identity_fail(steps, why.code, "%s", why.message);
    }
    for (size_t i = 0; code == OK && i < json_array_size(arns); i++) {
        code = identity_check_policy(steps, json_string_value(json_array_get(arns, i)));
    }
    return code;
}

/* Takes the resource out of `present`. */
static enum errc apply_one(struct identity_steps *steps, const struct list *list, json_t *present,
                           const char *key, json_t *wanted) {
    char id[UUID_TEXT];
    enum errc code = json_is_null(wanted) ? OK : identity_check(steps, wanted, list->members);

    code = code == OK ? find_id(steps, present, key, id) : code;
    code = code == OK ? identity_name(steps, list->kind, id) : code;
    if (code != OK) {
        return code;
    }
    AUTO(json_text_release) json_t *former = json_incref(json_object_get(present, id));

    (void)json_object_del(present, id);
    if (json_is_null(wanted)) {
        return former != NULL ? remove_one(steps, list, id, former) : OK;
    }
    AUTO(json_text_release) json_t *whole = complete(steps, list, key, former, wanted);

    if (former != NULL && json_equal(former, whole) == 1) {
        return OK;
    }
    code = put(steps, list, id, whole);
    /* A new resource with a given id comes from an export, and is recreated as it was. */
    if (code == OK && (former != NULL || strcmp(key, id) != 0)) {
        code = check_usable(steps, former, whole);
    }
    if (code == OK) {
        identity_note(steps, former != NULL ? "~" : "+", list->word, name_of(whole),
                      list_differences(steps, former, whole));
    }
    return code;
}

static enum errc apply_list(struct identity_steps *steps, const struct list *list, json_t *wanted) {
    AUTO(json_text_release) json_t *present = json_object();
    struct directory_name prefix;
    const char *key;
    json_t *value;

    if (wanted != NULL && !json_is_object(wanted)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    CHECK(directory_prefix(&prefix, list->kind, steps->account));
    enum errc code = view_each_directory_entry(steps->ground->view, prefix.text, "", note_present,
                                               &(struct survey){steps, present});

    if (code != OK || steps->no_memory) {
        return err_default(steps->err, code != OK ? code : ERR_NO_MEMORY);
    }
    json_object_foreach(wanted, key, value) {
        const size_t place = identity_enter(steps, key);

        if (apply_one(steps, list, present, key, value) != OK) {
            return steps->err->code;
        }
        identity_leave(steps, place);
    }
    json_object_foreach(steps->prunes ? present : NULL, key, value) {
        code = code == OK ? remove_one(steps, list, key, value) : code;
    }
    return code;
}

enum errc identity_anywhere_apply(struct identity_steps *steps, const json_t *section) {
    if (section == NULL) {
        return OK;
    }
    const size_t outside = identity_enter(steps, ANYWHERE_SECTION);

    if (!json_is_object(section)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    if (identity_check(steps, section, "trust_anchors profiles") != OK) {
        return steps->err->code;
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        const size_t place = identity_enter(steps, lists[i].member);

        if (apply_list(steps, &lists[i], json_object_get(section, lists[i].member)) != OK) {
            return steps->err->code;
        }
        identity_leave(steps, place);
    }
    identity_leave(steps, outside);
    return OK;
}
