#include "api/access/access_policies.h"

#include "api/access/managed_policy.h"
#include "api/access/user_groups.h"
#include "base/bytes.h"
#include "model/partition.h"
#include "storage/directory.h"

#include <string.h>

/* --- compiling --- */

/* Returns owned; NULL without memory. */
static struct policy *compile(enum policy_use use, const char *text) {
    static const char *const nothing[] = {
        /* The root of the account may put another one. */
        [POLICY_OF_SECRET] = "{\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":"
                             "\"*\",\"Resource\":\"*\",\"Condition\":{\"StringNotEquals\":{"
                             "\"aws:PrincipalType\":\"Account\"}}}}",
        [POLICY_OF_KEY] = ("{\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":"
                           "\"*\",\"Resource\":\"*\"}}"),
        [POLICY_OF_ROLE] =
            "{\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"*\"}}",
        [POLICY_OF_IDENTITY] =
            "{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"*\",\"Resource\":\"*\"}}",
    };
    struct policy *policy = NULL;
    enum policy_fault fault =
        text != NULL ? policy_parse(use, text, strlen(text), &policy) : POLICY_NOT_JSON;

    if (fault != POLICY_SOUND && fault != POLICY_NO_MEMORY) {
        fault = policy_parse(use, nothing[use], strlen(nothing[use]), &policy);
        CHECK(fault == POLICY_SOUND || fault == POLICY_NO_MEMORY);
    }
    return fault == POLICY_SOUND ? policy : NULL;
}

static void release_hook(void *bundle) {
    policy_bundle_release(bundle);
}

/* Until the request ends. Takes the hold on the bundle. */
static enum errc lend(struct op_context *context, struct policy_bundle *bundle) {
    return arena_at_end(context->arena, release_hook, bundle) ? OK : op_no_memory(context);
}

/* --- what the directory says --- */

static struct policy *compile_for(struct policy_bundle *bundle, const char *document) {
    if (document != NULL) {
        bundle->fingerprint = fnv1a(bundle->fingerprint, document, strlen(document) + 1);
    }
    return compile(POLICY_OF_IDENTITY, document);
}

static enum errc compile_managed(struct op_context *context, const char *arn,
                                 struct policy_bundle *bundle, struct policy **ret) {
    const char *document;
    enum errc rc = managed_policy_document(context->view, context->caller->account, arn,
                                           context->arena, &document);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    *ret = compile_for(bundle, document);
    return *ret == NULL ? op_no_memory(context) : OK;
}

static enum errc fill(struct op_context *context, const Redoubt__Permissions *from,
                      struct policy_bundle *bundle) {
    for (size_t i = 0; i < from->n_inline_policies; i++) {
        struct policy *policy = compile_for(bundle, from->inline_policies[i]->document);
        if (policy == NULL) {
            return op_no_memory(context);
        }
        bundle->items[bundle->n++] = policy;
    }
    for (size_t i = 0; i < from->n_attached; i++) {
        enum errc rc =
            compile_managed(context, from->attached[i], bundle, &bundle->items[bundle->n]);
        if (rc != OK) {
            return rc;
        }
        bundle->n++;
    }
    return from->boundary != NULL
               ? compile_managed(context, from->boundary, bundle, &bundle->boundary)
               : OK;
}

/* The role's own ARN: its sessions' names it without its path. */
static char *role_arn(struct op_context *context, const Redoubt__Role *role) {
    const char *arn = arena_printf(
        context->arena, "arn:%s:iam::%s:role%s%s", partition_of_region(context->region),
        role->account, role->path != NULL && role->path[0] == '/' ? role->path : "/", role->name);

    return arn != NULL ? strdup(arn) : NULL;
}

/* Whose policies bind somebody: their own, then those of their groups. */
struct holders {
    const Redoubt__Permissions *items[1 + LIMIT_USER_GROUPS];
    size_t n;
    size_t n_missing;  /* groups that are not there yet, and could have refused anything */
    size_t n_policies; /* of all, with one for each that is missing */
};

static void add_holder(struct holders *holders, const Redoubt__Permissions *permissions) {
    if (permissions != NULL) {
        holders->items[holders->n++] = permissions;
        holders->n_policies += permissions->n_inline_policies + permissions->n_attached;
    }
}

static enum errc find_holders(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                              struct holders *ret) {
    struct user_groups groups;
    enum errc rc;

    *ret = (struct holders){.n = 0};
    if (entry != NULL && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        add_holder(ret, entry->role->permissions);
    }
    if (entry == NULL || entry->who_case != REDOUBT__DIRECTORY_ENTRY__WHO_USER) {
        return OK;
    }
    add_holder(ret, entry->user->permissions);
    rc = user_groups_read(context, entry->user, &groups);
    if (rc != OK) {
        return rc;
    }
    for (size_t i = 0; i < groups.n; i++) {
        add_holder(ret, groups.items[i]->permissions);
    }
    ret->n_missing = groups.n_missing;
    ret->n_policies += groups.n_missing;
    return OK;
}

static enum errc fill_all(struct op_context *context, const struct holders *holders,
                          struct policy_bundle *bundle) {
    enum errc rc = OK;

    for (size_t i = 0; i < holders->n && rc == OK; i++) {
        rc = fill(context, holders->items[i], bundle);
    }
    for (size_t i = 0; i < holders->n_missing && rc == OK; i++) {
        bundle->items[bundle->n] = compile(POLICY_OF_IDENTITY, NULL);
        rc = bundle->items[bundle->n] != NULL ? OK : op_no_memory(context);
        bundle->n += rc == OK ? 1 : 0;
    }
    return rc;
}

static enum errc bundle_of(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                           struct policy_bundle **ret) {
    struct holders holders;
    struct policy_bundle *bundle;
    enum errc rc = find_holders(context, entry, &holders);

    if (rc != OK) {
        return rc;
    }
    bundle = policy_bundle_new(holders.n_policies);
    if (bundle == NULL) {
        return op_no_memory(context);
    }
    if (entry != NULL && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        bundle->arn = role_arn(context, entry->role);
        rc = bundle->arn == NULL ? op_no_memory(context) : OK;
    }
    if (rc == OK) {
        rc = fill_all(context, &holders, bundle);
    }
    if (rc != OK) {
        policy_bundle_release(bundle);
        return rc;
    }
    *ret = bundle;
    return OK;
}

static enum errc load(struct op_context *context, const char *name, struct policy_bundle **ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc rc = view_directory_entry(context->view, name, &entry);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    rc = bundle_of(context, entry, ret);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return rc;
}

/* Held by the request. */
static enum errc bundle_of_text(struct op_context *context, enum policy_use use, const char *text,
                                const struct policy_bundle **ret) {
    const struct policy_bundle_name name = {.use = use, .text = text};
    struct policy_bundle *bundle = policy_cache_find(context->policies, &name);

    if (bundle == NULL) {
        bundle = policy_bundle_new(1);
        if (bundle == NULL) {
            return op_no_memory(context);
        }
        bundle->items[0] = compile(use, text);
        if (bundle->items[0] == NULL) {
            policy_bundle_release(bundle);
            return op_no_memory(context);
        }
        bundle->n = 1;
        policy_cache_keep(context->policies, &name, bundle);
    }
    *ret = bundle;
    return lend(context, bundle);
}

enum errc access_policy_of_text(struct op_context *context, enum policy_use use, const char *text,
                                const struct policy **ret) {
    const struct policy_bundle *bundle = NULL;
    enum errc rc = bundle_of_text(context, use, text, &bundle);

    if (rc == OK) {
        *ret = bundle->items[0];
    }
    return rc;
}

enum errc access_policies_of_caller(struct op_context *context, const struct policy_bundle **ret) {
    static const struct policy_bundle nothing;
    /* Somebody for whom a root vouches has the root's rights, as far as the session's policies go.
     */
    static const char everything[] =
        "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"*\",\"Resource\":\"*\"}}";
    const char *entry = context->caller->entry;
    struct policy_bundle_name name = {.use = POLICY_OF_IDENTITY, .text = entry};
    struct policy_bundle *bundle;
    Redoubt__Directory *head = NULL;
    enum errc rc;

    if (entry == NULL && context->caller->kind == CALLER_USER) {
        return bundle_of_text(context, POLICY_OF_IDENTITY, everything, ret);
    }
    if (entry == NULL) {
        *ret = &nothing;
        return OK;
    }
    rc = view_directory(context->view, &head);
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    if (head != NULL) {
        name.epoch = head->epoch;
        name.revision = head->revision;
        redoubt__directory__free_unpacked(head, NULL);
    }
    bundle = policy_cache_find(context->policies, &name);
    if (bundle == NULL) {
        rc = load(context, entry, &bundle);
        if (rc != OK) {
            return rc;
        }
        policy_cache_keep(context->policies, &name, bundle);
    }
    *ret = bundle;
    return lend(context, bundle);
}
