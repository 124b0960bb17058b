#include "transfer/files/file_reader.h"

#include "base/text_file.h"
#include "crypto/digest.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "model/tags.h"
#include "transfer/files/stand_ins.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

char *file_word(const char *text, size_t len) {
    char *word = wipe_malloc(len + 1);
    struct secret plain = {.data = (uint8_t *)word, .len = len};

    if (word == NULL) {
        return NULL;
    }
    memcpy(word, text, len);
    text_plain(&plain);
    len = plain.len;
    while (len > 0 && (uint8_t)word[len - 1] <= ' ') {
        len--;
    }
    word[len] = '\0';
    len = strspn(word, " \t\r\n");
    memmove(word, word + len, strlen(word + len) + 1);
    return word;
}

/* Refuses an invalid name, and reports its first invalid character. */
static void judge_name(struct moved_secret *secret) {
    static const char rule[] = "a name may contain only letters, digits and /_+=.@-";
    const char *name = secret->record->name;

    if (secret->problem[0] != '\0' || secret_name_is_valid(name)) {
        return;
    }
    for (size_t n; *name != '\0'; name += n) {
        char character[8];
        struct secret plain = {.data = (uint8_t *)character};
        n = json_text_sequence((const uint8_t *)name, strlen(name));
        n = n == 0 ? 1 : n;
        (void)snprintf(character, sizeof(character), "%.*s", (int)n, name);
        if (secret_name_is_valid(character)) {
            continue;
        }
        plain.len = n;
        text_plain(&plain);
        if (*name == ' ' || plain.len < n) {
            moved_secret_refuse(secret, "Its name has a blank%s: %s",
                                *name == ' ' ? "" : " (a Unicode space that may be invisible)",
                                rule);
        } else {
            moved_secret_refuse(secret, "Its name has the character %s: %s", character, rule);
        }
        return;
    }
}

struct moved_secret *file_secret_new(const struct file_text *text, const char *name) {
    const size_t size = strlen(text->prefix) + strlen(name) + 1;
    char *whole = malloc(size);
    struct moved_secret *secret = NULL;

    if (whole != NULL) {
        (void)snprintf(whole, size, "%s%s", text->prefix, name);
        secret = moved_secret_new(whole);
    }
    free(whole);
    if (secret == NULL) {
        return NULL;
    }
    /* The description and tags apply only to a new secret. An existing secret is compared by value
     * alone, or else importing the same file again would always find a change. */
    secret->is_plain = true;
    if (name[0] == '\0') {
        moved_secret_refuse(secret, "It has no name.");
    }
    judge_name(secret);
    return secret;
}

/* Adds a note if the value looks like a placeholder, ciphertext or damaged text. */
static void judge_text(struct moved_secret *secret, const char *text, size_t len) {
    static const struct {
        const char *words;
        bool is_first; /* matches only at the start of the value */
        const char *note;
    } signs[] = {
        {"${", false, "Its value contains ${, which is stored literally and not expanded."},
        {"{{", false, "Its value contains {{, which is stored literally and not expanded."},
        {"op://", true, "Its value is a reference to 1Password, which `op inject` resolves."},
        {"encrypted:", true, "Its value may be encrypted by dotenvx: `dotenvx get` decrypts it."},
        {"vault:", true, "Its value may be a reference to Vault, or ciphertext of Vault."},
        {"ENC[AES256_GCM,", false, "Its value contains ciphertext of sops, which stays encrypted."},
        {"\xC2\xA0", false, "Its value has a no-break space, perhaps copied from a web page."},
        {"\xE2\x80\x8B", false,
         "Its value has an invisible blank, perhaps copied from a web page."},
        {"\xEF\xBF\xBD", false,
         "Its value has the character U+FFFD, which replaces a character that some program could "
         "not decode."},
    };

    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        const char *found = memmem(text, len, signs[i].words, strlen(signs[i].words));
        if (found != NULL && (found == text || !signs[i].is_first)) {
            moved_secret_note(secret, "%s", signs[i].note);
        }
    }
    if (memmem(text, len, "-----BEGIN ", 11) == text && memmem(text, len, "-----END ", 9) == NULL) {
        moved_secret_note(secret, "Its value begins a PEM block that has no end, so it is probably "
                                  "cut off.");
    }
}

bool file_secret_set_value(struct moved_secret *secret, const char *id, bool is_binary,
                           const void *data, size_t len) {
    const struct moved_version version = {.id = id,
                                          .labels = (const char *const[]){STAGE_CURRENT},
                                          .n_labels = 1,
                                          .is_binary = is_binary,
                                          .data = data,
                                          .len = len};

    if (len > LIMIT_VALUE) {
        moved_secret_refuse(secret, "Its value has %zu bytes, but the limit is %d.", len,
                            LIMIT_VALUE);
        return true;
    }
    if (!is_binary && len > 0 && !stand_in_judge(secret, data, len)) {
        return false;
    }
    if (!is_binary && len > 0 && secret->problem[0] == '\0') {
        judge_text(secret, data, len);
    }
    return id != NULL && len > 0 ? moved_secret_add(secret, &version)
                                 : moved_secret_set_value(secret, is_binary, data, len);
}

bool file_decode(const struct secret *text, struct secret *ret) {
    struct secret packed, out;
    size_t len = 0;

    if (!secret_init(&packed, text->len)) {
        return false;
    }
    if (!secret_init(&out, text->len + 1)) {
        secret_fini(&packed);
        return false;
    }
    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] > ' ') {
            packed.data[len++] = text->data[i];
        }
    }
    if (base64_decode((const char *)packed.data, len, out.data, &out.len)) {
        out.data[out.len] = '\0';
        *ret = out;
    } else {
        secret_fini(&out);
        *ret = out;
    }
    secret_fini(&packed);
    return true;
}

bool file_secret_describe(struct moved_secret *secret, const char *description) {
    if (json_text_characters(description, strlen(description)) > LIMIT_DESCRIPTION) {
        moved_secret_refuse(secret, "Its description has more than %d characters.",
                            LIMIT_DESCRIPTION);
    }
    return moved_secret_describe(secret, description);
}

static bool has_tag(const struct moved_secret *secret, const char *key) {
    for (size_t i = 0; i < secret->record->n_tags; i++) {
        if (strcmp(secret->record->tags[i]->key, key) == 0) {
            return true;
        }
    }
    return false;
}

bool file_secret_tag(struct moved_secret *secret, const char *key, const char *value) {
    const int64_t key_len = json_text_characters(key, strlen(key));
    const char *why = NULL;

    if (key_len < 1 || key_len > LIMIT_TAG_KEY ||
        json_text_characters(value, strlen(value)) > LIMIT_TAG_VALUE) {
        why = "is too long or has no name";
    } else if (tag_key_is_reserved(key) || !tag_text_is_valid(key) || !tag_text_is_valid(value)) {
        why = "has invalid characters or a reserved name";
    } else if (secret->record->n_tags == LIMIT_TAGS) {
        why = "exceeds the maximum number of tags";
    } else if (has_tag(secret, key)) {
        why = "occurs twice";
    }
    if (why == NULL) {
        return moved_secret_tag(secret, key, value);
    }
    moved_secret_note(secret, "The tag %.40s is left out: it %s.", key, why);
    return true;
}
