#include "transfer/moved_pack.h"

#include "api/restore/past_secrets.pb-c.h"
#include "replication/wire.h"
#include "transfer/moved_item.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE_OVERHEAD = LIMIT_TOKEN + 32, ITEM_OVERHEAD = 64 };

struct packing {
    const struct moved_secret *secret;
    Redoubt__PastSecret past; /* points into the members below */
    struct moved_item moved;
    Redoubt__Link *links;
    Redoubt__Link **link_ptrs;
};

static void packing_fini(struct packing *packing) {
    moved_item_fini(&packing->moved);
    free(packing->links);
    free(packing->link_ptrs);
}

static bool packing_init(struct packing *packing) {
    const struct moved_secret *secret = packing->secret;

    packing->links = calloc(secret->n_regions + 1, sizeof(*packing->links));
    packing->link_ptrs = calloc(secret->n_regions + 1, sizeof(*packing->link_ptrs));
    return moved_item_init(&packing->moved, secret) && packing->links && packing->link_ptrs;
}

static void add_links(struct packing *packing) {
    const struct moved_secret *secret = packing->secret;

    for (size_t i = 0; i < secret->n_regions; i++) {
        redoubt__link__init(&packing->links[i]);
        packing->links[i].region = secret->regions[i];
        packing->link_ptrs[i] = &packing->links[i];
    }
    packing->past.links = packing->link_ptrs;
    packing->past.n_links = secret->n_regions;
}

/* Adds the newest value first, because it usually is the current one. */
static void add_values(struct packing *packing, struct moved_place *place, size_t room) {
    const size_t n = packing->secret->n_values;

    packing->past.values = packing->moved.ptrs;
    while (place->values < n) {
        Redoubt__WireValue *value = &packing->moved.values[n - 1 - place->values];

        if (value->plaintext.len + VALUE_OVERHEAD > room) {
            break;
        }
        room -= value->plaintext.len + VALUE_OVERHEAD;
        packing->past.values[packing->past.n_values++] = value;
        place->values++;
    }
}

/* Appends `past` as a one-element list. Protobuf decodes concatenated lists as a single list. */
static bool append(struct buf *out, Redoubt__PastSecret *past) {
    Redoubt__PastSecrets list = REDOUBT__PAST_SECRETS__INIT;
    size_t size;
    uint8_t *at;

    list.secrets = &past;
    list.n_secrets = 1;
    size = redoubt__past_secrets__get_packed_size(&list);
    at = buf_reserve(out, size);
    if (at != NULL) {
        CHECK(redoubt__past_secrets__pack(&list, at) == size);
        out->len += size;
    }
    return at != NULL;
}

static bool pack(struct packing *packing, bool is_bare, struct moved_place *place,
                 struct buf *out) {
    Redoubt__PastSecret *past = &packing->past;
    const size_t before = place->values;
    size_t size;

    past->secret = packing->secret->record;
    past->has_is_plain = past->is_plain = packing->secret->is_plain;
    past->has_restores_settings = past->restores_settings = packing->secret->restores_settings;
    past->has_is_bare = past->is_bare = is_bare;
    past->has_is_rest = past->is_rest = before > 0;
    add_links(packing);
    size = redoubt__past_secret__get_packed_size(past) + ITEM_OVERHEAD;
    if (size > out->cap - out->len) {
        return true;
    }
    if (!is_bare) {
        add_values(packing, place, out->cap - out->len - size);
        if (place->values == before && packing->secret->n_values > before) {
            return true;
        }
    }
    place->is_done = is_bare || place->values == packing->secret->n_values;
    return append(out, past);
}

bool moved_pack(const struct moved_secret *secret, const char *account, bool is_bare,
                struct moved_place *place, struct buf *out) {
    struct packing packing = {.secret = secret, .past = REDOUBT__PAST_SECRET__INIT};
    bool is_good;

    packing.past.account = (char *)(uintptr_t)account;
    is_good = packing_init(&packing) && pack(&packing, is_bare, place, out);
    packing_fini(&packing);
    return is_good;
}

/* Copies the record, which is still needed after the decoded message has been wiped and freed. */
static Redoubt__Secret *copy_record(const Redoubt__Secret *record) {
    const size_t len = redoubt__secret__get_packed_size(record);
    uint8_t *packed = malloc(len + 1);
    Redoubt__Secret *copy = NULL;

    if (packed != NULL) {
        copy = redoubt__secret__unpack(NULL, redoubt__secret__pack(record, packed), packed);
        free(packed);
    }
    return copy;
}

static struct moved_secret *unpack(const Redoubt__PastSecret *past) {
    struct moved_secret *secret = moved_secret_new(past->secret->name);
    Redoubt__Secret *record = secret != NULL ? copy_record(past->secret) : NULL;
    bool is_good = record != NULL;

    if (record != NULL) {
        redoubt__secret__free_unpacked(secret->record, NULL);
        secret->record = record;
        secret->is_plain = past->is_plain;
        (void)snprintf(secret->account, sizeof(secret->account), "%s", past->account);
        secret->values = calloc(past->n_values + 1, sizeof(*secret->values));
        is_good = secret->values != NULL;
    }
    for (size_t i = 0; is_good && i < past->n_values; i++) {
        const Redoubt__WireValue *from = past->values[i];
        struct moved_value *value = &secret->values[i];
        (void)snprintf(value->version_id, sizeof(value->version_id), "%s",
                       from->version_id != NULL ? from->version_id : "");
        value->kind = from->kind;
        is_good = secret_init_copy(&value->plain, from->plaintext.data, from->plaintext.len);
        secret->n_values += is_good ? 1 : 0;
    }
    for (size_t i = 0; is_good && i < past->n_links; i++) {
        is_good = past->links[i]->region == NULL ||
                  moved_secret_add_region(secret, past->links[i]->region);
    }
    if (!is_good) {
        moved_secret_free(secret);
        secret = NULL;
    }
    return secret;
}

enum errc moved_unpack(const uint8_t *data, size_t len, struct moved_secret ***ret, size_t *ret_n) {
    Redoubt__PastSecrets *list;
    struct wire_memory memory;
    enum errc code = OK;

    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    list = redoubt__past_secrets__unpack(&memory.allocator, len, data);
    *ret_n = 0;
    *ret = list != NULL ? calloc(list->n_secrets + 1, sizeof(struct moved_secret *)) : NULL;
    if (*ret == NULL) {
        code = list != NULL ? ERR_NO_MEMORY : ERR_MALFORMED;
    }
    for (size_t i = 0; code == OK && i < list->n_secrets; i++) {
        const Redoubt__PastSecret *past = list->secrets[i];
        if (past->secret == NULL || past->secret->name == NULL || past->account == NULL) {
            code = ERR_MALFORMED;
            break;
        }
        (*ret)[*ret_n] = unpack(past);
        code = (*ret)[*ret_n] != NULL ? OK : ERR_NO_MEMORY;
        *ret_n += code == OK ? 1 : 0;
    }
    if (list != NULL) {
        redoubt__past_secrets__free_unpacked(list, &memory.allocator);
    }
    return code;
}
