#include "transfer/region/replica_mark.h"

#include "base/buf.h"
#include "base/bytes.h"
#include "crypto/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Copies the text up to the next slash, and skips the slash. Returns false if that part is empty or
 * too long. */
static bool take_part(const char **at, char *out, size_t size) {
    const size_t len = strcspn(*at, "/");

    if (len == 0 || len >= size) {
        return false;
    }
    memcpy(out, *at, len);
    out[len] = '\0';
    *at += len + ((*at)[len] == '/' ? 1 : 0);
    return true;
}

static bool take_number(const char **at, uint64_t *ret) {
    char text[2 * sizeof(uint64_t) + 1];
    char *end = NULL;

    if (!take_part(at, text, sizeof(text))) {
        return false;
    }
    *ret = strtoull(text, &end, 16);
    return *end == '\0';
}

static bool take_optional_part(const char **at, char *out, size_t size) {
    if (**at == '/') {
        (*at)++;
        return true;
    }
    return **at == '\0' || take_part(at, out, size);
}

/* Parses "FINGERPRINT/KEY/EPOCH", in which any part may be missing. */
static bool take_prints(const char *text, struct replica_mark *ret) {
    uint64_t epoch_ms = 0;
    const bool is_valid = take_optional_part(&text, ret->fingerprint, sizeof(ret->fingerprint)) &&
                          take_optional_part(&text, ret->key, sizeof(ret->key)) &&
                          (*text == '\0' || take_number(&text, &epoch_ms));

    ret->epoch_ms = epoch_ms <= INT64_MAX ? (int64_t)epoch_ms : 0;
    return is_valid;
}

static bool parse(const char *text, struct replica_mark *ret) {
    *ret = (struct replica_mark){.generation = 0};
    return take_part(&text, ret->region, sizeof(ret->region)) &&
           take_part(&text, ret->account, sizeof(ret->account)) &&
           take_part(&text, ret->suffix, sizeof(ret->suffix)) &&
           take_number(&text, &ret->generation) && take_number(&text, &ret->revision) &&
           take_prints(text, ret);
}

bool replica_mark_read(const Redoubt__Secret *secret, struct replica_mark *ret) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (strcmp(secret->tags[i]->key, REPLICA_TAG) == 0) {
            return parse(secret->tags[i]->value, ret);
        }
    }
    return false;
}

void replica_mark_write(const struct replica_mark *mark, char out[REPLICA_MARK]) {
    const bool has_key = mark->key[0] != '\0' || mark->epoch_ms != 0;
    char epoch[2 * sizeof(uint64_t) + 2] = "";

    if (mark->epoch_ms != 0) {
        (void)snprintf(epoch, sizeof(epoch), "/%" PRIx64, (uint64_t)mark->epoch_ms);
    }
    (void)snprintf(out, REPLICA_MARK, "%s/%s/%s/%" PRIx64 "/%" PRIx64 "%s%s%s%s%s", mark->region,
                   mark->account, mark->suffix, mark->generation, mark->revision,
                   mark->fingerprint[0] != '\0' || has_key ? "/" : "", mark->fingerprint,
                   has_key ? "/" : "", mark->key, epoch);
}

void replica_key(const char *kms_key_id, char out[REPLICA_KEY + 1]) {
    const char *name = kms_key_id != NULL ? kms_key_id : "";
    uint8_t digest[DIGEST_SIZE];

    digest_sha256((const uint8_t *)name, strlen(name), digest);
    hex_encode(digest, REPLICA_KEY / 2, out);
}

/* The attribute hashes are added up, so that the result does not depend on their order. */
struct sum {
    uint8_t bytes[DIGEST_SIZE];
};

static void add_fact(struct sum *sum, char kind, const char *name, const char *value) {
    uint8_t digest[DIGEST_SIZE];
    struct buf fact;
    unsigned carry = 0;

    buf_init(&fact, LIMIT_SECRET_ID * 8);
    buf_append_u8(&fact, (uint8_t)kind);
    buf_append(&fact, name, strlen(name) + 1);
    buf_append_str(&fact, value);
    digest_sha256(fact.data, fact.len, digest);
    buf_fini(&fact);
    for (size_t i = 0; i < sizeof(digest); i++) {
        carry += (unsigned)sum->bytes[i] + digest[i];
        sum->bytes[i] = (uint8_t)carry;
        carry >>= 8;
    }
}

uint32_t replica_fact(char kind, const char *name, const char *value) {
    struct sum sum = {{0}};
    uint32_t hash;

    add_fact(&sum, kind, name, value);
    memcpy(&hash, sum.bytes, sizeof(hash));
    return hash;
}

void replica_fingerprint(const Redoubt__Secret *secret, char out[REPLICA_FINGERPRINT + 1]) {
    struct sum sum = {{0}};

    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        for (size_t k = 0; k < version->n_stages; k++) {
            add_fact(&sum, 'l', version->stages[k], version->id);
        }
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (strcmp(secret->tags[i]->key, REPLICA_TAG) != 0) {
            add_fact(&sum, 't', secret->tags[i]->key, secret->tags[i]->value);
        }
    }
    add_fact(&sum, 'd', "", secret->description != NULL ? secret->description : "");
    hex_encode(sum.bytes, REPLICA_FINGERPRINT / 2, out);
}
