/* The digest of a secret: its metadata as they travel, and for each version whether its value is
 * there; with a salt also what the value opens to. */
#include "replication/compare_inner.h"
#include "replication/wire.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "replication/inbound_check.h"
#include "replication/replicated_fields.h"
#include "storage/vault.h"

#include <string.h>

enum value_state { VALUE_ABSENT, VALUE_PRESENT, VALUE_CLOSED };

enum { VERSION_WEIGHT = 1024 };

void compare_work_init(struct compare_work *work, const struct compare_eyes *eyes,
                       const uint8_t *salt) {
    *work = (struct compare_work){.eyes = eyes, .salt = salt};
    buf_init(&work->bytes, LIMIT_RECORD);
}

void compare_work_fini(struct compare_work *work) {
    buf_fini(&work->bytes);
}

static enum errc add_opened(struct compare_work *work, const struct vault_place *place,
                            const Redoubt__Sealed *sealed, enum value_state *ret) {
    uint8_t digest[DIGEST_SIZE];
    struct secret value;
    struct err err;
    enum errc code = vault_open(work->eyes->keyring, work->eyes->view, place, sealed, &value, &err);

    if (code == ERR_DECRYPTION_FAILURE) {
        *ret = VALUE_CLOSED;
        return OK;
    }
    if (code == OK) {
        const struct digest_piece pieces[] = {{place->version_id, strlen(place->version_id) + 1},
                                              {value.data, value.len}};
        digest_hmac_pieces(work->salt, COMPARE_SALT, pieces, ARRAY_LEN(pieces), digest);
        secret_fini(&value);
        buf_append(&work->bytes, digest, sizeof(digest));
    }
    return code;
}

static enum errc add_value(struct compare_work *work, const struct name_place *place,
                           const char *suffix, const char *version_id, bool *ret_is_good) {
    const struct vault_place at = {.region = work->eyes->region,
                                   .account = place->account,
                                   .name = place->name,
                                   .suffix = suffix,
                                   .version_id = version_id};
    enum value_state state = VALUE_PRESENT;
    Redoubt__Sealed *sealed = NULL;
    enum errc code = view_value(work->eyes->view, place->account, place->name, version_id, &sealed);

    if ((code == OK && sealed == NULL) || code == ERR_CORRUPT) {
        state = VALUE_ABSENT; /* what cannot be read is as good as nothing */
        code = OK;
    } else if (code == OK && work->salt != NULL) {
        code = add_opened(work, &at, sealed, &state);
    }
    work->n_read += VERSION_WEIGHT + (sealed != NULL ? sealed->ciphertext.len : 0);
    redoubt__sealed__free_unpacked(sealed, NULL);
    buf_append_u8(&work->bytes, (uint8_t)state);
    *ret_is_good = state == VALUE_PRESENT;
    return code;
}

static bool add_metadata(struct compare_work *work, const Redoubt__Secret *secret) {
    struct replicated_fields replicated_fields = {.versions = NULL};
    const bool is_added = replicated_fields_init(&replicated_fields, secret) &&
                          wire_append(&work->bytes, &replicated_fields.secret.base);

    replicated_fields_fini(&replicated_fields);
    return is_added;
}

enum errc compare_check(struct compare_work *work, const struct name_place *place,
                        const Redoubt__Secret *secret, uint64_t generation,
                        struct compare_item *ret) {
    enum errc code = OK;

    memset(ret, 0, sizeof(*ret));
    ret->place = *place;
    memcpy(ret->suffix, secret->suffix, strnlen(secret->suffix, LIMIT_ARN_SUFFIX));
    ret->generation = generation;
    ret->revision = secret->revision;
    buf_reset(&work->bytes);
    if (!add_metadata(work, secret)) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; code == OK && i < secret->n_versions; i++) {
        bool is_good = true;
        if (secret->versions[i]->has_kind) {
            code = add_value(work, place, ret->suffix, secret->versions[i]->id, &is_good);
        }
        ret->is_damaged = ret->is_damaged || !is_good;
    }
    if (code == OK && work->bytes.failed) {
        code = ERR_NO_MEMORY;
    }
    if (code == OK) {
        digest_sha256(work->bytes.data, work->bytes.len, ret->digest);
    }
    return code;
}

void compare_digest(const struct compare_item *items, size_t n, uint8_t out[DIGEST_SIZE]) {
    struct digest_stream *stream = digest_stream_new();

    for (size_t i = 0; i < n; i++) {
        const struct compare_item *item = &items[i];
        uint8_t numbers[16];
        put_be64(numbers, item->generation);
        put_be64(numbers + 8, item->revision);
        digest_stream_add(stream, item->place.account, sizeof(item->place.account));
        digest_stream_add(stream, item->place.name, strlen(item->place.name) + 1);
        digest_stream_add(stream, item->suffix, sizeof(item->suffix));
        digest_stream_add(stream, numbers, sizeof(numbers));
        digest_stream_add(stream, item->digest, sizeof(item->digest));
    }
    digest_stream_end(stream, out);
    digest_stream_free(stream);
}

bool compare_place_read(const char *account, const char *name, struct name_place *ret) {
    memset(ret, 0, sizeof(*ret));
    if (account == NULL && name == NULL) {
        return true;
    }
    if (!inbound_place_is_valid(account, name)) {
        return false;
    }
    memcpy(ret->account, account, strlen(account));
    memcpy(ret->name, name, strlen(name));
    return true;
}
