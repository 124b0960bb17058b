#include "crypto/digest.h"

#include "base/wipe.h"

/* SHA-256 by its own functions, which OpenSSL 3 keeps but calls deprecated: EVP allocates three
 * times for each digest, and that costs more than the digest of a request. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/md5.h>
#include <openssl/sha.h>

#include <stdlib.h>
#include <string.h>

enum { HMAC_INNER = 0x36, HMAC_OUTER = 0x5c };

struct digest_stream {
    SHA256_CTX state; /* holds the end of what was added */
};

static void stream_begin(struct digest_stream *stream) {
    CHECK(SHA256_Init(&stream->state) == 1);
}

struct digest_stream *digest_stream_new(void) {
    struct digest_stream *stream = malloc(sizeof(*stream));

    CHECK(stream != NULL);
    stream_begin(stream);
    return stream;
}

void digest_stream_add(struct digest_stream *stream, const void *data, size_t len) {
    CHECK(SHA256_Update(&stream->state, data, len) == 1);
}

void digest_stream_end(struct digest_stream *stream, uint8_t out[DIGEST_SIZE]) {
    CHECK(SHA256_Final(out, &stream->state) == 1);
    wipe(stream, sizeof(*stream));
    stream_begin(stream);
}

void digest_stream_free(struct digest_stream *stream) {
    wipe_free(stream);
}

void digest_sha256(const void *data, size_t len, uint8_t out[DIGEST_SIZE]) {
    struct digest_stream stream;

    stream_begin(&stream);
    digest_stream_add(&stream, data, len);
    digest_stream_end(&stream, out);
}

void digest_md5(const void *data, size_t len, uint8_t out[DIGEST_MD5_SIZE]) {
    CHECK(MD5(data, len, out) != NULL);
}

static void add_padded_key(struct digest_stream *stream, uint8_t block[SHA256_CBLOCK], int pad) {
    for (size_t i = 0; i < SHA256_CBLOCK; i++) {
        block[i] = (uint8_t)(block[i] ^ pad);
    }
    digest_stream_add(stream, block, SHA256_CBLOCK);
}

/* RFC 2104. */
void digest_hmac_pieces(const void *key, size_t key_len, const struct digest_piece *pieces,
                        size_t n, uint8_t out[DIGEST_SIZE]) {
    uint8_t block[SHA256_CBLOCK] = {0};
    struct digest_stream stream;

    if (key_len > sizeof(block)) {
        digest_sha256(key, key_len, block);
    } else if (key_len > 0) {
        memcpy(block, key, key_len);
    }
    stream_begin(&stream);
    add_padded_key(&stream, block, HMAC_INNER);
    for (size_t i = 0; i < n; i++) {
        digest_stream_add(&stream, pieces[i].data, pieces[i].len);
    }
    digest_stream_end(&stream, out);
    add_padded_key(&stream, block, HMAC_INNER ^ HMAC_OUTER);
    digest_stream_add(&stream, out, DIGEST_SIZE);
    digest_stream_end(&stream, out);
    wipe(block, sizeof(block));
}

void digest_hmac(const void *key, size_t key_len, const void *data, size_t len,
                 uint8_t out[DIGEST_SIZE]) {
    const struct digest_piece piece = {data, len};
    digest_hmac_pieces(key, key_len, &piece, 1, out);
}

/* RFC 5869 with one block of output. */
void digest_hkdf(const void *key, size_t key_len, const char *info, uint8_t out[DIGEST_SIZE]) {
    static const uint8_t no_salt[DIGEST_SIZE] = {0};
    const uint8_t block_number = 1;
    const struct digest_piece pieces[] = {{info, strlen(info)}, {&block_number, 1}};
    uint8_t extracted[DIGEST_SIZE];

    digest_hmac(no_salt, sizeof(no_salt), key, key_len, extracted);
    digest_hmac_pieces(extracted, sizeof(extracted), pieces, ARRAY_LEN(pieces), out);
    wipe(extracted, sizeof(extracted));
}

bool digest_equal(const void *a, const void *b, size_t len) {
    return CRYPTO_memcmp(a, b, len) == 0;
}

/* Base64 is ours: OpenSSL's block decoder takes white space and counts the padding as data, and its
 * encoder writes one byte past the text. */
static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(struct buf *out, const void *data, size_t len) {
    const uint8_t *from = data;
    size_t out_len;
    uint8_t *to;

    if (len == 0) {
        return;
    }
    if (len > SIZE_MAX / 4) { /* no buffer can hold it */
        out->failed = true;
        return;
    }
    out_len = (len + 2) / 3 * 4;
    to = buf_reserve(out, out_len);
    if (to == NULL) {
        return;
    }
    for (size_t i = 0; i < len; i += 3) {
        size_t left = len - i;
        uint32_t group = (uint32_t)from[i] << 16;
        group |= left > 1 ? (uint32_t)from[i + 1] << 8 : 0;
        group |= left > 2 ? (uint32_t)from[i + 2] : 0;
        *to++ = (uint8_t)alphabet[group >> 18];
        *to++ = (uint8_t)alphabet[group >> 12 & 63];
        *to++ = left > 1 ? (uint8_t)alphabet[group >> 6 & 63] : '=';
        *to++ = left > 2 ? (uint8_t)alphabet[group & 63] : '=';
    }
    out->len += out_len;
}

void base64url_encode(struct buf *out, const void *data, size_t len) {
    const size_t start = out->len;

    base64_encode(out, data, len);
    while (out->len > start && out->data[out->len - 1] == '=') {
        out->len--;
    }
    for (size_t i = start; i < out->len; i++) {
        out->data[i] = out->data[i] == '+' ? '-' : out->data[i] == '/' ? '_' : out->data[i];
    }
}

/* 0 to 63, or -1. The alphabets differ in their last two. */
static int value_of(char c, const char last[2]) {
    if (c >= 'A' && c <= 'Z') {
        return c - 'A';
    }
    if (c >= 'a' && c <= 'z') {
        return c - 'a' + 26;
    }
    if (c >= '0' && c <= '9') {
        return c - '0' + 52;
    }
    return c == last[0] ? 62 : c == last[1] ? 63 : -1;
}

/* Four characters, the last `pad` of which are padding or not there, to 3 - pad bytes. */
static bool decode_group(const char *text, size_t pad, const char last[2], uint8_t *out) {
    uint32_t group = 0;

    for (size_t i = 0; i < 4 - pad; i++) {
        int value = value_of(text[i], last);
        if (value < 0) {
            return false;
        }
        group |= (uint32_t)value << (18 - 6 * i);
    }
    /* One text for each content: bits that belong to no byte must be zero. */
    if ((group & ((1U << 8 * pad) - 1)) != 0) {
        return false;
    }
    for (size_t i = 0; i < 3 - pad; i++) {
        out[i] = (uint8_t)(group >> (16 - 8 * i));
    }
    return true;
}

bool base64_decode(const char *text, size_t len, uint8_t *out, size_t *ret_len) {
    size_t pad = 0;

    if (len % 4 != 0) {
        return false;
    }
    if (len > 0 && text[len - 1] == '=') {
        pad = text[len - 2] == '=' ? 2 : 1;
    }
    for (size_t i = 0; i < len; i += 4) {
        bool is_last = i + 4 == len;
        if (!decode_group(text + i, is_last ? pad : 0, "+/", out + i / 4 * 3)) {
            return false;
        }
    }
    *ret_len = len / 4 * 3 - pad;
    return true;
}

bool base64url_decode(const char *text, size_t len, uint8_t *out, size_t *ret_len) {
    size_t pad = (4 - len % 4) % 4;

    if (pad == 3) {
        return false;
    }
    for (size_t i = 0; i < len; i += 4) {
        if (!decode_group(text + i, len - i < 4 ? pad : 0, "-_", out + i / 4 * 3)) {
            return false;
        }
    }
    *ret_len = (len + pad) / 4 * 3 - pad;
    return true;
}
