/* Messages under KMS keys. The encryption context, whose members have no order, becomes one text
 * that the ciphertext is bound to. */
#include "api/kms/op_kms.h"
#include "base/bytes.h"
#include "crypto/digest.h"
#include "storage/kms.h"
#include "storage/vault.h"

#include <string.h>

/* Names and values each behind their length, in the order of the names: no two contexts give the
 * same text. This is for ever: ciphertexts are bound to it. */
static enum errc context_text(struct op_context *context, const struct text_map *encryption,
                              const char **ret) {
    enum { LENGTHS = 2 * sizeof("8192:") * LIMIT_LIST_ELEMENTS };
    size_t len = 0;
    struct buf text;

    buf_init(&text, LIMIT_KMS_CONTEXT + LENGTHS);
    for (size_t i = 0; i < encryption->n; i++) {
        const struct text_map_row *row = &encryption->rows[i];
        len += strlen(row->name) + strlen(row->value);
        buf_printf(&text, "%zu:%s%zu:%s", strlen(row->name), row->name, strlen(row->value),
                   row->value);
    }
    if (len <= LIMIT_KMS_CONTEXT) {
        *ret = arena_strndup(context->arena, text.len > 0 ? (const char *)text.data : "", text.len);
    }
    buf_fini(&text);
    if (len > LIMIT_KMS_CONTEXT) {
        return err_set(context->err, ERR_VALIDATION,
                       "An encryption context can't be longer than %d bytes.", LIMIT_KMS_CONTEXT);
    }
    return *ret != NULL ? OK : op_no_memory(context);
}

/* The id is derived from names alone, so it says nothing about the material. Related multi-Region
 * keys have equal ids. */
const char *kms_material_id(struct op_context *context, const Redoubt__Key *key, uint32_t version) {
    const char *name = arena_printf(context->arena, "%s/%u", key->id, (unsigned)version);
    char *id = arena_alloc(context->arena, 2 * DIGEST_SIZE + 1);
    uint8_t digest[DIGEST_SIZE];

    if (name == NULL || id == NULL) {
        return NULL;
    }
    digest_sha256(name, strlen(name), digest);
    hex_encode(digest, sizeof(digest), id);
    return id;
}

/* The result of CreateKey has no versions, and the first version has the number 1. */
const char *kms_current_material_id(struct op_context *context, const Redoubt__Key *key) {
    const Redoubt__KeyVersion *version = key->n_versions > 0 ? vault_sealing_version(key) : NULL;

    return kms_material_id(context, key, version != NULL ? version->number : 1);
}

const char *kms_material_id_of(struct op_context *context, const Redoubt__Key *key,
                               const struct secret *ciphertext) {
    struct kms_ciphertext parts;

    return kms_ciphertext_read(ciphertext->data, ciphertext->len, &parts)
               ? kms_material_id(context, key, parts.version)
               : NULL;
}

enum errc kms_seal(struct op_context *context, const Redoubt__Key *key,
                   const struct text_map *encryption, const struct secret *plain,
                   struct secret **ret_ciphertext) {
    const char *bound = NULL;
    struct buf sealed;
    enum errc code = context_text(context, encryption, &bound);

    if (code != OK) {
        return code;
    }
    buf_init(&sealed, KMS_OVERHEAD_MAX + plain->len);
    code = kms_encrypt(context->keyring, context->account, key, bound, plain, &sealed);
    if (code == OK) {
        *ret_ciphertext = op_new_secret(context->arena, sealed.len);
        if (*ret_ciphertext != NULL) {
            memcpy((*ret_ciphertext)->data, sealed.data, sealed.len);
        } else {
            code = ERR_NO_MEMORY;
        }
    }
    buf_fini(&sealed);
    return code == OK ? OK : err_default(context->err, code);
}

enum errc kms_open(struct op_context *context, const Redoubt__Key *key,
                   const struct text_map *encryption, const struct secret *ciphertext,
                   struct secret **ret_plain) {
    struct kms_ciphertext parts;
    const char *bound = NULL;
    struct secret *plain;
    enum errc code = context_text(context, encryption, &bound);

    if (code != OK) {
        return code;
    }
    if (!kms_ciphertext_read(ciphertext->data, ciphertext->len, &parts)) {
        return err_default(context->err, ERR_KMS_INVALID_CIPHERTEXT);
    }
    if (strcmp(parts.key_id, key->id) != 0) {
        return err_default(context->err, ERR_KMS_INCORRECT_KEY);
    }
    plain = op_new_secret(context->arena, 0);
    if (plain == NULL) {
        return op_no_memory(context);
    }
    code = kms_decrypt(context->keyring, context->account, key, bound, &parts, plain);
    if (code != OK) {
        return err_default(context->err, code == ERR_CRYPTO ? ERR_KMS_INVALID_CIPHERTEXT : code);
    }
    *ret_plain = plain;
    return OK;
}
