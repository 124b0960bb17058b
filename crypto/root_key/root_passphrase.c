/* A root key from a passphrase: scrypt, whose parameters and salt are in a file beside.
 *
 *   scrypt LOG2N R P SALT CHECK
 *
 * a line for each root key; salt and check in hexadecimal digits. The check is the root key's id:
 * who reads the file can try passphrases, as could anybody who has the region's data; what that
 * costs is said by LOG2N. */
#include "base/bytes.h"
#include "base/limits.h"
#include "base/text_file.h"
#include "crypto/digest.h"
#include "crypto/key_file.h"
#include "crypto/root_key/root_source_inner.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    WORDS = 6, /* of a line */
    SALT = 16,
    USUAL_LOG2N = 17, /* 128 MiB and some tenths of a second for each try */
    USUAL_R = 8,
    USUAL_P = 1,
    LEAST_LOG2N = 14,
    MOST_LOG2N = 22,
    MOST_R = 8,
    MOST_P = 16,
    PASSPHRASE_MIN = 12,
};

struct parameters {
    unsigned log2n, r, p;
    uint8_t salt[SALT];
    uint8_t check[KEYRING_ROOT_ID];
};

static enum errc derive(const struct parameters *parameters, const struct secret *passphrase,
                        uint8_t out[KEYRING_KEY]) {
    const uint64_t n = UINT64_C(1) << parameters->log2n;
    const uint64_t memory = 128 * (uint64_t)parameters->r * (n + parameters->p + 2) + (1U << 20);

    return EVP_PBE_scrypt((const char *)passphrase->data, passphrase->len, parameters->salt, SALT,
                          n, parameters->r, parameters->p, memory, out, KEYRING_KEY) == 1
               ? OK
               : ERR_CRYPTO;
}

static bool read_number(const char *text, unsigned least, unsigned most, unsigned *ret) {
    char *end;
    unsigned long value = strtoul(text, &end, 10);

    *ret = (unsigned)value;
    return *text >= '1' && *text <= '9' && *end == '\0' && value >= least && value <= most;
}

/* Writes into the line. */
static bool read_line(char *line, struct parameters *ret) {
    const char *words[WORDS] = {NULL};
    char *rest = NULL;
    size_t n = 0;

    for (const char *word = strtok_r(line, " \t", &rest); word != NULL;
         word = strtok_r(NULL, " \t", &rest)) {
        if (n == WORDS) {
            return false;
        }
        words[n++] = word;
    }
    return n == WORDS && strcmp(words[0], "scrypt") == 0 &&
           read_number(words[1], LEAST_LOG2N, MOST_LOG2N, &ret->log2n) &&
           read_number(words[2], 1, MOST_R, &ret->r) && read_number(words[3], 1, MOST_P, &ret->p) &&
           hex_decode(words[4], strlen(words[4]), ret->salt, SALT) &&
           hex_decode(words[5], strlen(words[5]), ret->check, KEYRING_ROOT_ID);
}

/* *ret_n of at most KEYRING_ROOTS. */
static enum errc read_parameters(const char *path, struct parameters *ret, size_t *ret_n,
                                 struct err *err) {
    struct secret text = {NULL, 0};
    char lines[LIMIT_ROOT_TEXT + 1];
    char *rest = NULL;
    bool is_good = true;
    enum errc code = key_file_read(path, KEY_FILE_PRIVATE, LIMIT_ROOT_TEXT, &text, err);

    if (code != OK) {
        return code;
    }
    text_plain(&text);
    memcpy(lines, text.data, text.len);
    lines[text.len] = '\0';
    secret_fini(&text);
    *ret_n = 0;
    for (char *line = strtok_r(lines, "\n", &rest); is_good && line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        is_good = *ret_n < KEYRING_ROOTS && read_line(line, &ret[*ret_n]);
        ++*ret_n;
    }
    return is_good && *ret_n > 0
               ? OK
               : err_set(err, ERR_CORRUPT, "%s must hold one or two lines of scrypt parameters",
                         path);
}

/* The text that an editor has saved with a byte order mark or in UTF-16. False: it is no other. */
static bool read_meant(const struct secret *passphrase, struct secret *ret) {
    /* A newline of two bytes has lost one to those who end a passphrase before it. */
    const bool is_cut = passphrase->len > 2 && passphrase->len % 2 == 1 &&
                        passphrase->data[0] == 0xfe && passphrase->data[1] == 0xff;

    if (!secret_init_copy(ret, passphrase->data, passphrase->len - (is_cut ? 1 : 0)) ||
        text_decode(ret, NULL) != OK) {
        return false;
    }
    while (ret->len > 0 && ret->data[ret->len - 1] == '\n') {
        ret->len--;
    }
    return ret->len != passphrase->len;
}

/* *ret_is_it: the key is the one that the line was made for. */
static enum errc open_line(const struct parameters *line, const struct secret *const *tries,
                           uint8_t out[KEYRING_KEY], bool *ret_is_it) {
    uint8_t id[KEYRING_ROOT_ID];
    enum errc code = OK;

    *ret_is_it = false;
    for (size_t i = 0; code == OK && !*ret_is_it && tries[i] != NULL; i++) {
        code = derive(line, tries[i], out);
        if (code == OK) {
            keyring_root_id(out, id);
            *ret_is_it = digest_equal(id, line->check, sizeof(id));
        }
    }
    return code;
}

enum errc passphrase_key_open(const char *text, const struct secret *passphrase,
                              uint8_t out[KEYRING_KEY], struct err *err) {
    struct parameters line;
    char copy[PASSPHRASE_LINE];
    struct secret meant = {NULL, 0};
    const struct secret *const tries[] = {passphrase,
                                          read_meant(passphrase, &meant) ? &meant : NULL, NULL};
    bool is_it = false;
    enum errc code = ERR_CORRUPT;

    if (snprintf(copy, sizeof(copy), "%s", text) < (int)sizeof(copy) && read_line(copy, &line)) {
        code = open_line(&line, tries, out, &is_it);
    }
    secret_fini(&meant);
    if (code != OK) {
        return err_set(err, code, "the stored scrypt parameters are invalid");
    }
    return is_it ? OK : err_set(err, ERR_INVALID_PARAMETER, "the passphrase is wrong");
}

enum errc root_passphrase_open(const char *path, const struct secret *passphrase,
                               struct root_keys *ret, struct err *err) {
    struct parameters lines[KEYRING_ROOTS];
    struct secret meant = {NULL, 0};
    const struct secret *const tries[] = {passphrase,
                                          read_meant(passphrase, &meant) ? &meant : NULL, NULL};
    size_t n = 0;
    enum errc code = read_parameters(path, lines, &n, err);

    ret->n = 0;
    for (size_t i = 0; code == OK && i < n; i++) {
        bool is_it;
        code = open_line(&lines[i], tries, ret->keys[ret->n], &is_it);
        if (code != OK) {
            (void)err_set(err, code, "scrypt failed, probably for lack of memory");
        }
        ret->n += is_it ? 1 : 0;
    }
    if (code == OK && ret->n == 0) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the passphrase for %s is wrong", path);
    }
    if (code != OK) {
        wipe(ret, sizeof(*ret));
    } else if (ret->n < KEYRING_ROOTS) {
        wipe(ret->keys[ret->n], KEYRING_KEY); /* of a line that it was not the one of */
    }
    secret_fini(&meant);
    return code;
}

enum errc root_passphrase_line(const struct secret *passphrase, const struct world *world,
                               struct buf *out, struct err *err) {
    struct parameters parameters = {.log2n = USUAL_LOG2N, .r = USUAL_R, .p = USUAL_P};
    char salt[2 * SALT + 1], check[2 * KEYRING_ROOT_ID + 1];
    uint8_t root[KEYRING_KEY];
    enum errc code;

    if (passphrase->len < PASSPHRASE_MIN) {
        return err_set(err, ERR_INVALID_PARAMETER, "a passphrase must have at least %d characters",
                       PASSPHRASE_MIN);
    }
    world_random(world, parameters.salt, SALT);
    code = derive(&parameters, passphrase, root);
    if (code != OK) {
        return err_set(err, code, "scrypt failed, probably for lack of memory");
    }
    keyring_root_id(root, parameters.check);
    wipe(root, sizeof(root));
    hex_encode(parameters.salt, SALT, salt);
    hex_encode(parameters.check, KEYRING_ROOT_ID, check);
    buf_printf(out, "scrypt %u %u %u %s %s\n", parameters.log2n, parameters.r, parameters.p, salt,
               check);
    return OK;
}
