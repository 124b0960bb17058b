#include "api/routing/request_kms.h"

#include "api/access/kms_key.h"
#include "api/kms/op_kms_grants.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <stdio.h>

/* The KMS key that a request refers to, before its id or alias has been looked up. */
struct named_key {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_ALIAS + 1]; /* an id or an alias; "" if the request names no key */
    bool has_version;
    uint32_t version; /* the version that a ciphertext names */
};

/* Returns a member of the request, or NULL if the operation has no such member. */
static const void *member_of(const struct request *request, const char *wire) {
    const struct shape *shape = request->op->in;

    for (size_t i = 0; i < shape->n_fields; i++) {
        if (strcmp(shape->fields[i].wire, wire) == 0) {
            return (const char *)request->in + shape->fields[i].offset;
        }
    }
    return NULL;
}

static const char *text_of(const struct request *request, const char *wire) {
    const char *const *text = member_of(request, wire);

    return text != NULL ? *text : NULL;
}

/* `text` may be NULL. */
static struct named_key key_named(const struct request *request, const char *text) {
    struct named_key key = {.name = ""};

    if (text == NULL || !vault_account_of(text, key.account)) {
        (void)snprintf(key.account, sizeof(key.account), "%s", request->caller->account);
    }
    (void)snprintf(key.name, sizeof(key.name), "%s", text != NULL ? group_key_short(text) : "");
    return key;
}

static struct named_key first_key(const struct request *request) {
    struct named_key key = key_named(request, shape_text(request->op->in, request->in, F_KEY));
    const struct secret *const *blob = member_of(request, "CiphertextBlob");
    const char *token = text_of(request, "GrantToken");
    struct kms_ciphertext ciphertext;
    struct grant_place place;

    if (blob != NULL && *blob != NULL &&
        kms_ciphertext_read((*blob)->data, (*blob)->len, &ciphertext)) {
        if (key.name[0] == '\0') {
            memcpy(key.name, ciphertext.key_id, sizeof(key.name));
        }
        key.has_version = true;
        key.version = ciphertext.version;
    }
    if (token != NULL && kms_shared_token_place(token, &place)) {
        memcpy(key.account, place.account, sizeof(key.account));
        memcpy(key.name, place.key_id, sizeof(key.name));
    }
    return key;
}

static bool is_alias(const char *name) {
    return strncmp(name, "alias/", strlen("alias/")) == 0;
}

/* Returns true if only `region`, the signing region, can have the key or the alias so far. */
static bool is_still_regional(const Redoubt__Group *group, const struct alias_targets *targets,
                              const Redoubt__Key *key, const char *region) {
    return group_find_member(group->config, region) != NULL &&
           ((key != NULL && key_awaits_part(key, region)) ||
            (group->config->gathers && alias_targets_are_regional(targets) &&
             alias_targets_find(targets, region) == NULL));
}

static const char *signing_region(const struct request *request) {
    return request->signed_region != NULL ? request->signed_region : request->service->region;
}

static enum errc find_kind(const struct request *request, const struct view *view,
                           const Redoubt__Group *group, const struct named_key *named,
                           struct kms_subject *ret) {
    const char *region = signing_region(request);
    AUTO(key_release) Redoubt__Key *key = NULL;
    struct alias_targets targets;
    enum errc code = view_alias_targets(view, named->account, named->name, &targets);
    const struct alias_target *target = code == OK ? alias_targets_resolve(&targets, region) : NULL;
    const char *key_id = target != NULL ? target->key_id : named->name;

    code = code == OK ? view_key(view, named->account, key_id, &key) : code;
    ret->item =
        key == NULL && is_alias(key_id) ? key_item_of_alias(key_id) : key_item_of_key(key_id);
    if (code != OK) {
        return code;
    }
    if (key != NULL ? !group_owns_key(group, key) ||
                          (request->signed_region != NULL && !request->origin.is_for_primary &&
                           is_still_regional(group, &targets, key, region))
                    : (kms_id_is_multi_region(key_id) && group->config->fixed_home == NULL) ||
                          strcmp(key_id, VAULT_DEFAULT_ALIAS) == 0) {
        ret->kind = SUBJECT_REGIONAL;
    } else if (key == NULL || (key_part_of(key, region) == NULL && !key_awaits_part(key, region)) ||
               (named->has_version && vault_key_version(key, named->version) == NULL)) {
        ret->kind = SUBJECT_UNKNOWN;
    } else {
        ret->kind = SUBJECT_OWNED;
        ret->is_joining = key_awaits_part(key, region) || group_lacks_key(group, key, region);
    }
    return OK;
}

static bool is_signed_for(const struct request *request, const Redoubt__Group *group) {
    return group != NULL && (request->signed_region == NULL ||
                             group_has_name(group->config, request->signed_region));
}

static enum errc find_subject(const struct request *request, const struct view *view,
                              const Redoubt__Groups *groups, const struct named_key *named,
                              struct kms_subject *ret) {
    const struct opt_bool *multi_region = member_of(request, "MultiRegion");
    enum errc code = OK;

    *ret = (struct kms_subject){.group = groups_find_keys(groups, named->account),
                                .is_foreign_alias =
                                    is_alias(named->name) &&
                                    strcmp(named->account, request->caller->account) != 0};
    if (!is_signed_for(request, ret->group)) {
        ret->kind = SUBJECT_REGIONAL;
    } else if (named->name[0] != '\0') {
        code = find_kind(request, view, ret->group, named, ret);
    } else if (multi_region != NULL) { /* CreateKey */
        ret->kind = group_takes_key(ret->group->config, multi_region->value) ? SUBJECT_OWNED
                                                                             : SUBJECT_REGIONAL;
        ret->item = key_item_of_key("new");
    } else {
        ret->kind = request->op->resource == RESOURCE_ANY ? SUBJECT_LIST : SUBJECT_REGIONAL;
    }
    /* The member that has forwarded the request lacks the key, so this region's own key of that
     * name does not count. */
    if (ret->kind == SUBJECT_REGIONAL && named->name[0] != '\0' && request->origin.is_for_primary &&
        is_signed_for(request, ret->group)) {
        ret->kind = SUBJECT_UNKNOWN;
    }
    ret->group = ret->kind != SUBJECT_REGIONAL ? ret->group : NULL;
    return code;
}

enum errc request_kms_subject(const struct request *request, const struct view *view,
                              const Redoubt__Groups *groups, struct kms_subject *ret) {
    const struct named_key first = first_key(request);
    const struct named_key second = key_named(request, text_of(request, "DestinationKeyId"));
    const char *alias = text_of(request, "AliasName");
    const char *grant_id = text_of(request, "GrantId");
    enum errc code = find_subject(request, view, groups, &first, ret);

    if (code == OK && ret->kind != SUBJECT_REGIONAL && second.name[0] != '\0') {
        struct kms_subject other;

        code = find_subject(request, view, groups, &second, &other);
        *ret = other.kind != SUBJECT_OWNED ? other : *ret;
    }
    if (ret->kind == SUBJECT_OWNED && alias != NULL) {
        ret->item = key_item_of_alias(alias);
    } else if (ret->kind == SUBJECT_OWNED && grant_id != NULL && grant_id_is_valid(grant_id)) {
        ret->item = key_item_of_grant(first.name, grant_id);
    }
    return code;
}

enum errc request_kms_refuse_late(struct request *request) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct kms_subject subject = {.kind = SUBJECT_REGIONAL};
    struct view *view = view_new(request->service->engine);
    const bool is_joining = view != NULL && view_groups(view, &groups) == OK &&
                            request_kms_subject(request, view, groups, &subject) == OK &&
                            subject.is_joining && !subject.is_foreign_alias;

    view_free(view);
    return is_joining ? kms_refuse_joining(&request->err, signing_region(request),
                                           subject.group->config->name)
                      : ERR_NOT_PRIMARY;
}

/* A key that this region does not know may be a regional key of the signing region. Only a former
 * member that is no longer a peer has no keys of its own. */
enum errc request_kms_coverage(const struct request *request, const struct view *view,
                               enum coverage *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct kms_subject subject = {.kind = SUBJECT_REGIONAL};
    enum errc code = view_groups(view, &groups);

    code = code == OK ? request_kms_subject(request, view, groups, &subject) : code;
    if (subject.kind == SUBJECT_REGIONAL) {
        *ret = COVERAGE_NONE;
    } else if (group_keeps_name(subject.group->config, request->signed_region) &&
               (subject.kind != SUBJECT_UNKNOWN || subject.is_foreign_alias ||
                !peer_regions_know(request->service->regions, request->signed_region))) {
        *ret = COVERAGE_FULL;
    } else if (subject.kind == SUBJECT_LIST || subject.is_foreign_alias) {
        *ret = COVERAGE_FALLBACK;
    } else {
        *ret = subject.kind == SUBJECT_OWNED || request->origin.is_for_primary ? COVERAGE_FULL
                                                                               : COVERAGE_NONE;
    }
    return code;
}

/* A write to an unknown key goes to the primary too, because the key may have just been created. */
enum errc request_kms_group_of_write(struct request *request, const struct view *view,
                                     struct group_lookup *ret, const char **ret_name) {
    struct kms_subject subject = {.kind = SUBJECT_REGIONAL};

    *ret = (struct group_lookup){.role = GROUP_OUTSIDE};
    enum errc code = view_groups(view, &ret->groups);

    code = code == OK ? request_kms_subject(request, view, ret->groups, &subject) : code;
    if (code != OK || subject.group == NULL) {
        return code;
    }
    ret->group = subject.group;
    ret->role = group_role(subject.group, request->service->region, NULL);
    *ret_name = arena_strdup(&request->arena, subject.item.text);
    return *ret_name != NULL ? OK : ERR_NO_MEMORY;
}

enum errc request_kms_check_read(struct request *request, const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct kms_subject subject = {.kind = SUBJECT_REGIONAL};
    enum errc code = view_groups(view, &groups);

    code =
        code == OK && groups != NULL ? request_kms_subject(request, view, groups, &subject) : code;
    if (code != OK || subject.group == NULL || subject.is_foreign_alias) {
        return code;
    }
    request->is_in_group = true;
    return subject.group->has_copy || request->op->stateless
               ? OK
               : err_set(
                     &request->err, ERR_UNAVAILABLE,
                     "%s has not received all KMS keys of failover group %s. Try again, or call "
                     "another member region.",
                     request->service->region, subject.group->config->name);
}
