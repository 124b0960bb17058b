/* Access keys of users and of the account's root user. Only the reply of CreateAccessKey shows a
 * key's secret. The secret is stored encrypted, for verifying signatures. */
#include "api/iam/iam_resources.h"
#include "crypto/digest.h"
#include "storage/directory_seal.h"

#include <string.h>

/* The user or root user whose keys a request refers to. */
struct owner {
    struct iam_change *change; /* NULL for a read */
    Redoubt__DirectoryEntry *entry;
    const char *user; /* NULL for the root user */
    char ***ids;
    size_t *n;
};

/* The root user's keys are listed in the account's directory entry. If that entry does not exist
 * yet, a new one is built in memory. */
static enum errc find_root(struct op_context *context, bool edits, struct owner *ret) {
    struct iam_change *change = edits ? iam_change_new(context) : NULL;
    Redoubt__Account account = REDOUBT__ACCOUNT__INIT;
    Redoubt__DirectoryEntry fresh = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = edits && change == NULL
                         ? op_no_memory(context)
                         : iam_read(context, change, DIRECTORY_ACCOUNT, context->account, &entry);

    if (code == OK && entry == NULL) {
        account.id = op_lend(context->account);
        account.has_created_ms = true;
        account.created_ms = context->now_ms;
        fresh.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCOUNT;
        fresh.account = &account;
        entry = iam_copy(context, &fresh);
        code = op_done(context);
    }
    if (code == OK) {
        *ret = (struct owner){.change = change,
                              .entry = entry,
                              .ids = &entry->account->access_key_ids,
                              .n = &entry->account->n_access_key_ids};
    }
    return code;
}

/* Finds the user that the request names, or the caller if it names none. Set `edits` if the user's
 * keys will be modified. */
static enum errc find_owner(struct op_context *context, const struct iam_request *in, bool edits,
                            struct owner *ret) {
    struct iam_request named = {.user = in->user};
    struct iam_resource user;
    enum errc code;

    if (named.user == NULL && context->caller->kind == CALLER_ROOT) {
        return find_root(context, edits, ret);
    }
    if (named.user == NULL && context->caller->kind == CALLER_ROLE) {
        return err_set(context->err, ERR_VALIDATION,
                       "Must specify userName when calling with non-User credentials");
    }
    if (named.user == NULL) {
        named.user = context->caller->name;
    }
    code = edits ? iam_edit(context, &named, &user) : iam_find(context, &named, &user);
    if (code == OK) {
        *ret = (struct owner){.change = user.change,
                              .entry = user.entry,
                              .user = user.name,
                              .ids = &user.entry->user->access_key_ids,
                              .n = &user.entry->user->n_access_key_ids};
    }
    return code;
}

static enum errc not_found(struct op_context *context, const char *id) {
    return err_set(context->err, ERR_NO_SUCH_ENTITY, "The Access Key with id %s cannot be found.",
                   id);
}

/* Finds one of the owner's keys. *ret_at is its index in the owner's list. */
static enum errc find_key(struct op_context *context, const struct owner *owner, const char *id,
                          Redoubt__DirectoryEntry **ret, size_t *ret_at) {
    const size_t at = iam_text_index(*owner->ids, *owner->n, id);
    enum errc code = OK;

    *ret = NULL;
    if (at < *owner->n) {
        code = iam_read(context, owner->change, DIRECTORY_ACCESS_KEY, id, ret);
    }
    *ret_at = at;
    return code == OK && *ret == NULL ? not_found(context, id) : code;
}

static struct iam_entity key_out(const Redoubt__AccessKey *key) {
    return (struct iam_entity){
        .name = key->user,
        .id = key->id,
        .type = key->active ? "Active" : "Inactive",
        .created = op_time(key->has_created_ms, key->created_ms),
    };
}

struct new_key {
    const Redoubt__AccessKey *key;
    struct secret *secret;
};

enum { SECRET_BYTES = 30, SECRET_TEXT = 40 }; /* 30 bytes are 40 characters of base64 */

static struct secret *new_secret(struct op_context *context) {
    struct secret *secret = op_new_secret(context->arena, SECRET_TEXT);
    uint8_t bytes[SECRET_BYTES];
    struct buf text;

    buf_init(&text, SECRET_TEXT);
    world_random(context->world, bytes, sizeof(bytes));
    base64_encode(&text, bytes, sizeof(bytes));
    wipe(bytes, sizeof(bytes));
    if (text.failed) {
        secret = NULL;
    } else if (secret != NULL) {
        memcpy(secret->data, text.data, SECRET_TEXT);
    }
    buf_fini(&text);
    return secret;
}

static enum errc new_key(struct op_context *context, const struct iam_request *in,
                         const struct owner *owner, struct new_key *made,
                         Redoubt__DirectoryEntry **ret) {
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct buf sealed;
    unsigned level = 0;
    enum errc code;

    key.id = in->seeded_secret != NULL ? op_lend(in->key_id) : op_new_id(context, "AKIA", 16);
    key.account = op_lend(context->account);
    key.user = op_lend(owner->user);
    key.has_active = true;
    key.active = true;
    key.has_created_ms = true;
    key.created_ms = context->now_ms;
    made->secret = in->seeded_secret != NULL ? in->seeded_secret : new_secret(context);
    if (key.id == NULL || made->secret == NULL) {
        return op_no_memory(context);
    }
    buf_init(&sealed, made->secret->len + KEYRING_OWN_OVERHEAD);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    code = view_level(context->view, &level);
    if (code == OK) {
        code = directory_secret_seal(context->keyring, level, &entry, made->secret, &sealed);
    }
    if (code == OK) {
        key.has_secret = true;
        key.secret = (ProtobufCBinaryData){.len = sealed.len, .data = sealed.data};
        *ret = iam_copy(context, &entry);
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
        made->key = *ret != NULL ? (*ret)->access_key : NULL;
    }
    buf_fini(&sealed);
    return code == OK ? OK : err_default(context->err, code);
}

static enum errc create(struct op_context *context, const void *in, struct op_command *ret) {
    struct new_key *made = arena_alloc(context->arena, sizeof(*made));
    Redoubt__DirectoryEntry *key = NULL;
    Redoubt__DirectoryEntry *taken = NULL;
    struct owner owner;
    enum errc code = made == NULL ? op_no_memory(context) : find_owner(context, in, true, &owner);

    if (code == OK && *owner.n >= LIMIT_ACCESS_KEYS) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "Cannot exceed quota for AccessKeysPerUser: %d", LIMIT_ACCESS_KEYS);
    }
    if (code == OK) {
        code = new_key(context, in, &owner, made, &key);
    }
    if (code == OK) {
        code = iam_read(context, owner.change, DIRECTORY_ACCESS_KEY, key->access_key->id, &taken);
    }
    if (code == OK && taken != NULL && ((const struct iam_request *)in)->seeded_secret != NULL) {
        return err_set(context->err, ERR_ENTITY_EXISTS, "The access key exists already.");
    }
    if (code == OK && taken != NULL) { /* id collision: the request is retried with a new id */
        return err_default(context->err, ERR_OUTDATED);
    }
    if (code != OK) {
        return code;
    }
    *owner.ids = iam_with_room(context, *owner.ids, *owner.n);
    if (*owner.ids == NULL) {
        return op_no_memory(context);
    }
    (*owner.ids)[(*owner.n)++] = key->access_key->id;
    iam_put(owner.change, owner.entry);
    iam_put(owner.change, key);
    return iam_propose(context, owner.change, made, ret);
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out) {
    const struct new_key *made = context->made;
    struct iam_entity *key = arena_alloc(context->arena, sizeof(*key));

    if (key == NULL) {
        return op_no_memory(context);
    }
    *key = key_out(made->key);
    key->secret = made->secret;
    ((struct iam_reply *)out)->entity = key;
    return OK;
}

const struct op op_iam_create_access_key = IAM_OP(
    "CreateAccessKey", "Create an access key for a user; its secret is shown only once",
    .class = OP_WRITE, .target = iam_target, .in = IAM_IN(IAM_USER(F_NONE, 128)),
    .out = IAM_OUT_ONE("AccessKey", &iam_new_key_shape),
    .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED), .prepare = create, .reply = reply);

/* Returns true if this region is not a working home, but may deactivate keys. The pipeline runs a
 * deactivation in such a region only if the home is away (api/routing/request_home.c). */
static bool deactivates_without_home(struct op_context *context) {
    Redoubt__Directory *head = NULL;
    const bool does = view_directory(context->view, &head) == OK &&
                      directory_keeps_deactivations(head) &&
                      (strcmp(head->home, context->region) != 0 || head->is_waiting);

    redoubt__directory__free_unpacked(head, NULL);
    return does;
}

static enum errc deactivate(struct op_context *context, char *key_id, struct op_command *ret) {
    Redoubt__DirectoryDeactivate *command = arena_alloc(context->arena, sizeof(*command));

    if (command == NULL) {
        return op_no_memory(context);
    }
    redoubt__directory_deactivate__init(command);
    command->has_now_ms = true;
    command->now_ms = context->now_ms;
    command->key_id = key_id;
    return op_propose(context, COMMAND_DIRECTORY_DEACTIVATE, &command->base, ret);
}

static enum errc update(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__DirectoryEntry *key;
    struct owner owner;
    size_t at;
    enum errc code = find_owner(context, in, true, &owner);

    if (code == OK) {
        code = find_key(context, &owner, in->key_id, &key, &at);
    }
    if (code != OK) {
        return code;
    }
    key->access_key->has_active = true;
    key->access_key->active = strcmp(in->status, "Active") == 0;
    if (!key->access_key->active && deactivates_without_home(context)) {
        return deactivate(context, key->access_key->id, ret);
    }
    iam_put(owner.change, key);
    return iam_propose(context, owner.change, NULL, ret);
}

static enum errc delete_key(struct op_context *context, const void *in_any,
                            struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__DirectoryEntry *key;
    struct owner owner;
    size_t at;
    enum errc code = find_owner(context, in, true, &owner);

    if (code == OK) {
        code = find_key(context, &owner, in->key_id, &key, &at);
    }
    if (code != OK) {
        return code;
    }
    iam_drop(*owner.ids, owner.n, at);
    iam_put(owner.change, owner.entry);
    iam_delete(owner.change, key);
    return iam_propose(context, owner.change, NULL, ret);
}

/* Lists the keys in the order of their creation. */
static enum errc list(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct owner owner;
    struct iam_span span;
    struct iam_entity *items;
    enum errc code = find_owner(context, in, false, &owner);

    if (code == OK) {
        code = iam_span(context, in, *owner.n, out, &span);
    }
    if (code != OK) {
        return code;
    }
    items = arena_alloc(context->arena, span.n * sizeof(*items));
    for (size_t i = 0; items != NULL && i < span.n && code == OK; i++) {
        Redoubt__DirectoryEntry *key;
        size_t at;
        code = find_key(context, &owner, (*owner.ids)[span.from + i], &key, &at);
        if (code == OK) {
            items[i] = key_out(key->access_key);
        }
    }
    out->list = (struct shape_list){.present = true, .items = items, .n = span.n};
    return code == OK ? op_done(context) : code;
}

const struct op op_iam_update_access_key =
    IAM_WRITE("UpdateAccessKey", "Make an access key active or inactive", update,
              IAM_IN(IAM_USER(F_NONE, 128), IAM_KEY_ID,
                     IAM_TEXT(status, "Status", F_REQ, 0, SHAPE_NO_MAX, &iam_status_rule)),
              ERR_NO_SUCH_ENTITY);
const struct op op_iam_delete_access_key =
    IAM_WRITE("DeleteAccessKey", "Delete an access key", delete_key,
              IAM_IN(IAM_USER(F_NONE, 128), IAM_KEY_ID), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_access_keys =
    IAM_READ("ListAccessKeys", "Access keys of a user, without their secrets", list,
             IAM_IN(IAM_USER(F_NONE, 128), IAM_PAGE),
             IAM_OUT_LIST("AccessKeyMetadata", &iam_key_shape), ERR_NO_SUCH_ENTITY);
