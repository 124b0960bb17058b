#include "transfer/files/stand_ins.h"

#include "transfer/raw_json.h"

#include <string.h>

/* A stand-in is `start`, followed by the `marks` in their order. */
static const struct sign {
    const char *start;
    const char *marks[3];
    size_t min_len;
    bool is_inline; /* the tool also replaces it inside a longer text; its marks are on one line */
    const char *phrase;
} signs[] = {
    {"ENC[AES256_GCM,data:",
     {",iv:", ",tag:", "]"},
     0,
     false,
     "ciphertext of sops: import what `sops decrypt` prints for the original file"},
    {"<path:", {"#", ">"}, 0, true, STAND_IN_ARGO},
    /* dotenvx's base64 holds a public key, a nonce and a tag, which take 97 bytes. */
    {"encrypted:B",
     {NULL},
     140,
     false,
     "ciphertext of dotenvx: decrypt it, as in `dotenvx decrypt --stdout -f FILE | redoubt import "
     "env -`"},
    {"$ANSIBLE_VAULT;1.",
     {";AES256"},
     0,
     false,
     "ciphertext of Ansible Vault: import what `ansible-vault decrypt` prints for it"},
    {"ENC[PKCS7,",
     {"]"},
     0,
     false,
     "ciphertext of hiera-eyaml: import what `eyaml decrypt` prints"},
    {"EJ[1:",
     {":", ":", "]"},
     100,
     false,
     "ciphertext of ejson: import what `ejson decrypt` prints"},
    {"vault:",
     {"/data/", "#"},
     0,
     false,
     "a reference to Vault: import the secret itself, with `redoubt import vault`"},
    {"${vault:",
     {"#", "}"},
     0,
     true,
     "a reference to Vault: import the secret itself, with `redoubt import vault`"},
    {"ref+", {"://"}, 0, false, "a reference of vals: import what `vals eval -f FILE` prints"},
    {"secretref+",
     {"://"},
     0,
     false,
     "a reference of vals: import what `vals eval -f FILE` prints"},
    {"op://",
     {"/", "/"},
     0,
     false,
     "a reference to 1Password: import what `op inject -i FILE` prints"},
    {"<hidden-by-infisical>",
     {NULL},
     0,
     false,
     "a placeholder of Infisical: export it again, as a user who may read the secret"},
};

static bool has_marks(const struct sign *sign, const char *at, const char *end) {
    for (size_t i = 0; i < ARRAY_LEN(sign->marks) && sign->marks[i] != NULL; i++) {
        at = memmem(at, (size_t)(end - at), sign->marks[i], strlen(sign->marks[i]));
        if (at == NULL) {
            return false;
        }
        at += strlen(sign->marks[i]);
    }
    return true;
}

static bool has_sign(const struct sign *sign, const char *text, size_t len) {
    const size_t start_len = strlen(sign->start);
    const char *end = text + len;

    if (len < start_len || len < sign->min_len) {
        return false;
    }
    if (!sign->is_inline) {
        return memcmp(text, sign->start, start_len) == 0 && has_marks(sign, text + start_len, end);
    }
    for (const char *at = text;
         (at = memmem(at, (size_t)(end - at), sign->start, start_len)) != NULL;) {
        const char *line_end = memchr(at, '\n', (size_t)(end - at));

        line_end = line_end != NULL ? line_end : end;
        if (has_marks(sign, at + start_len, line_end)) {
            return true;
        }
        at = line_end;
    }
    return false;
}

const char *stand_in_find(const char *text, size_t len) {
    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        if (has_sign(&signs[i], text, len)) {
            return signs[i].phrase;
        }
    }
    return NULL;
}

void stand_in_refuse(struct moved_secret *secret, const char *phrase) {
    moved_secret_refuse(
        secret, "It holds %s. To store the text as it is, use `redoubt secret put`.", phrase);
}

static void judge_text(struct moved_secret *secret, const char *text, size_t len) {
    const char *phrase = stand_in_find(text, len);

    if (phrase != NULL) {
        stand_in_refuse(secret, phrase);
    }
}

/* The strings are decoded first, because Go's JSON escapes < and >. */
static bool judge_json(struct moved_secret *secret, const struct raw_json *value) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    struct raw_json_items items = raw_json_items(value);
    struct raw_json item;

    if (raw_json_kind(value) == RAW_STRING) {
        if (!raw_json_string(value, &text)) {
            return false;
        }
        judge_text(secret, (const char *)text.data, text.len);
    }
    while (raw_json_next(&items, NULL, &item)) {
        if (!judge_json(secret, &item)) {
            return false;
        }
    }
    return true;
}

bool stand_in_judge(struct moved_secret *secret, const char *text, size_t len) {
    struct raw_json value;
    const enum errc code = raw_json_check(text, len, &value, NULL);

    if (code == OK) {
        return judge_json(secret, &value);
    }
    judge_text(secret, text, len);
    return code != ERR_NO_MEMORY;
}
