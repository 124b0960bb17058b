/* Secrets of access keys and the keys of session tokens go from one root key to another, as KMS
 * keys do (root_duties.c). The same pass binds older access keys to their owners. */
#include "base/limits.h"
#include "base/log.h"
#include "cluster/root_key/root_key_manager_inner.h"
#include "storage/directory_seal.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    OWN_MAX = 1024,
    BIND_MS =
        60 * 60 * 1000, /* between passes; a later one finishes what an earlier one could not */
};

/* A command in the making: what its message points to lies in it. */
struct own_batch {
    struct keyring *keyring;
    unsigned level; /* of the region */
    Redoubt__OwnSeal command;
    Redoubt__SealItem *items[LIMIT_ROOT_BATCH];
    struct own_item {
        Redoubt__SealItem message;
        struct directory_name name;
        struct buf was, sealed;
    } rows[LIMIT_ROOT_BATCH];
    struct directory_name after; /* the last entry that it has looked at */
};

static bool add_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct own_batch *batch = arg;
    struct own_item *item = &batch->rows[batch->command.n_items];
    struct directory_secret secret;

    (void)snprintf(batch->after.text, sizeof(batch->after.text), "%s", name);
    buf_init(&item->was, OWN_MAX);
    buf_init(&item->sealed, OWN_MAX);
    if (!directory_secret(entry, &secret) ||
        directory_secret_renew(batch->keyring, batch->level, entry, &item->sealed) != OK ||
        item->sealed.len == 0) {
        buf_fini(&item->sealed);
        return true; /* it lies there already, or nothing can be done for it */
    }
    buf_append(&item->was, secret.sealed->data, secret.sealed->len);
    item->name = batch->after;
    redoubt__seal_item__init(&item->message);
    item->message.name = item->name.text;
    item->message.has_was = item->message.has_sealed = true;
    item->message.was = (ProtobufCBinaryData){.len = item->was.len, .data = item->was.data};
    item->message.sealed =
        (ProtobufCBinaryData){.len = item->sealed.len, .data = item->sealed.data};
    batch->items[batch->command.n_items++] = &item->message;
    return batch->command.n_items < LIMIT_ROOT_BATCH;
}

/* As wrap_batch of root_duties.c. */
static size_t seal_batch(struct root_duties *duties, const char *prefix, struct own_batch *batch) {
    struct view *view = view_new(duties->options->engine);
    const struct directory_name after = batch->after; /* add_entry moves on */
    size_t n = 0;

    redoubt__own_seal__init(&batch->command);
    batch->command.items = batch->items;
    if (view != NULL && view_level(view, &batch->level) == OK &&
        view_each_directory_entry(view, prefix, after.text, add_entry, batch) == OK &&
        batch->command.n_items > 0 &&
        root_propose(duties, COMMAND_OWN_SEAL, &batch->command.base)) {
        n = batch->command.n_items;
    }
    view_free(view);
    for (size_t i = 0; i < batch->command.n_items; i++) {
        buf_fini(&batch->rows[i].was);
        buf_fini(&batch->rows[i].sealed);
    }
    return n;
}

size_t root_own_seal(struct root_duties *duties) {
    struct own_batch *batch = calloc(1, sizeof(*batch));
    size_t n, sum = 0;

    for (size_t i = 0; batch != NULL && i < DIRECTORY_SECRET_KINDS; i++) {
        batch->keyring = duties->options->keyring;
        batch->after.text[0] = '\0';
        do {
            n = seal_batch(duties, directory_secret_prefixes[i], batch);
            sum += n;
        } while (n == LIMIT_ROOT_BATCH && !atomic_load(duties->stopping) &&
                 node_is_leader(duties->options->node));
    }
    free(batch);
    return sum;
}

void root_duty_bind(struct root_duties *duties) {
    const struct root_key_manager_options *options = duties->options;
    const uint64_t now_ms = world_mono_ms(options->world);
    struct view *view = now_ms >= duties->bind_at_ms ? view_new(options->engine) : NULL;
    unsigned level = 0;
    const bool is_due =
        view != NULL && view_level(view, &level) == OK && level >= LEVEL_OF_OWNED_KEYS;
    size_t n;

    view_free(view);
    if (!is_due) {
        return;
    }
    n = root_own_seal(duties);
    if (n > 0) {
        LOG_INFO("root.keys_bound", F_U64("keys", n));
    }
    if (node_is_leader(options->node)) {
        duties->bind_at_ms = now_ms + BIND_MS;
    }
}

struct own_count {
    struct keyring *keyring;
    struct root_key_status *status;
};

static bool count_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    const struct own_count *count = arg;
    struct buf sealed;
    enum errc code;

    (void)name;
    buf_init(&sealed, OWN_MAX);
    /* Level 0 asks for no binding to an owner, so only the root key counts. */
    code = directory_secret_renew(count->keyring, 0, entry, &sealed);
    count->status->behind += code == OK && sealed.len > 0 ? 1 : 0;
    count->status->lost += code == ERR_CRYPTO ? 1 : 0;
    buf_fini(&sealed);
    return true;
}

void root_own_count(const struct root_key_manager_options *options, const struct view *view,
                    struct root_key_status *ret) {
    struct own_count count = {.keyring = options->keyring, .status = ret};

    for (size_t i = 0; i < DIRECTORY_SECRET_KINDS; i++) {
        if (view_each_directory_entry(view, directory_secret_prefixes[i], "", count_entry,
                                      &count) != OK) {
            LOG_ERROR("root.count", F_STR("error", "the identity directory cannot be read"));
        }
    }
}
