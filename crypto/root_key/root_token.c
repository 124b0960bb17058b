/* A root key from a PKCS#11 token: HMAC-SHA-256 under a secret key that never leaves it.
 *
 *   pkcs11:token=LABEL;object=LABEL?module-path=/usr/lib/softhsm/libsofthsm2.so
 *
 * (RFC 7512). The token may hold two keys of this label, while the region's root key is changed.
 * The module is loaded into this process, and stays: some do not survive to be unloaded. */
#include "base/limits.h"
#include "crypto/root_key/root_source_inner.h"

#include <dlfcn.h>
#include <limits.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LABEL = 32, SLOTS = 64 };

static const char message[] = "redoubt root key";

struct place {
    char module[PATH_MAX];
    char token[LABEL + 1];
    char object[LABEL + 1];
};

/* --- the URI --- */

static int digit_of(char c) {
    static const char digits[] = "0123456789abcdef";
    const char *at = c != '\0' ? strchr(digits, c | 0x20) : NULL;

    return at != NULL ? (int)(at - digits) : -1;
}

/* With %41 for A. False: too long, or not written like this. */
static bool read_value(const char *text, size_t len, char *out, size_t size) {
    size_t n = 0;

    for (size_t i = 0; i < len && n + 1 < size; i++) {
        out[n] = text[i];
        if (text[i] == '%') {
            int high = i + 2 < len ? digit_of(text[i + 1]) : -1;
            int low = i + 2 < len ? digit_of(text[i + 2]) : -1;
            if (high < 0 || low < 0 || high + low == 0) {
                return false;
            }
            out[n] = (char)(high << 4 | low);
            i += 2;
        }
        if (++n + 1 == size && i + 1 < len) {
            return false;
        }
    }
    out[n] = '\0';
    return n > 0;
}

static enum errc read_place(const char *text, struct place *ret, struct err *err) {
    const struct {
        const char *name;
        char *out;
        size_t size;
    } parts[] = {{"token=", ret->token, sizeof(ret->token)},
                 {"object=", ret->object, sizeof(ret->object)},
                 {"module-path=", ret->module, sizeof(ret->module)}};
    bool is_good = true;

    memset(ret, 0, sizeof(*ret));
    while (is_good && *text != '\0') {
        size_t len = strcspn(text, ";?&");
        is_good = false;
        for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
            size_t name_len = strlen(parts[i].name);
            if (len > name_len && strncmp(text, parts[i].name, name_len) == 0) {
                is_good = read_value(text + name_len, len - name_len, parts[i].out, parts[i].size);
            }
        }
        text += len + (text[len] != '\0' ? 1 : 0);
    }
    return is_good && ret->module[0] == '/' && ret->token[0] != '\0' && ret->object[0] != '\0'
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "a token must have the form "
                         "pkcs11:token=LABEL;object=LABEL?module-path=/PATH");
}

/* --- the token --- */

static enum errc failed(const char *what, CK_RV code, struct err *err) {
    return code == CKR_PIN_INCORRECT || code == CKR_PIN_LEN_RANGE
               ? err_set(err, ERR_INVALID_PARAMETER, "the token's PIN is wrong")
               : err_set(err, ERR_IO, "the token failed to %s (PKCS#11 error 0x%lx)", what, code);
}

static enum errc load(const char *path, CK_FUNCTION_LIST **ret, struct err *err) {
    CK_C_INITIALIZE_ARGS arguments = {.flags = CKF_OS_LOCKING_OK};
    void *module = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    CK_C_GetFunctionList list = NULL;
    CK_RV code;

    if (module == NULL) {
        return err_set(err, ERR_IO, "%s is not a PKCS#11 module that this program can load: %s",
                       path, dlerror());
    }
    *(void **)&list = dlsym(module, "C_GetFunctionList");
    if (list == NULL) {
        return err_set(err, ERR_IO, "%s is not a PKCS#11 module", path);
    }
    code = list(ret);
    if (code == CKR_OK) {
        code = (*ret)->C_Initialize(&arguments);
    }
    return code == CKR_OK || code == CKR_CRYPTOKI_ALREADY_INITIALIZED
               ? OK
               : failed("initialize", code, err);
}

/* Labels are padded with blanks. */
static bool is_label(const unsigned char *padded, const char *label) {
    size_t len = strlen(label);

    while (len < LABEL && padded[len] == ' ') {
        len++;
    }
    return len == LABEL && memcmp(padded, label, strlen(label)) == 0;
}

static enum errc find_slot(CK_FUNCTION_LIST *token, const char *label, CK_SLOT_ID *ret,
                           struct err *err) {
    CK_SLOT_ID slots[SLOTS];
    CK_ULONG n = SLOTS;
    CK_RV code = token->C_GetSlotList(1, slots, &n);

    for (CK_ULONG i = 0; code == CKR_OK && i < n; i++) {
        CK_TOKEN_INFO info;
        if (token->C_GetTokenInfo(slots[i], &info) == CKR_OK && is_label(info.label, label)) {
            *ret = slots[i];
            return OK;
        }
    }
    return code != CKR_OK ? failed("list its slots", code, err)
                          : err_set(err, ERR_IO, "there is no token '%s'", label);
}

static enum errc find_keys(CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, const char *label,
                           CK_OBJECT_HANDLE out[KEYRING_ROOTS + 1], CK_ULONG *ret_n,
                           struct err *err) {
    CK_OBJECT_CLASS class = CKO_SECRET_KEY;
    CK_ATTRIBUTE wanted[] = {{CKA_CLASS, &class, sizeof(class)},
                             {CKA_LABEL, (void *)(uintptr_t)label, strlen(label)}};
    CK_RV code = token->C_FindObjectsInit(session, wanted, ARRAY_LEN(wanted));

    if (code == CKR_OK) {
        code = token->C_FindObjects(session, out, KEYRING_ROOTS + 1, ret_n);
        (void)token->C_FindObjectsFinal(session);
    }
    if (code != CKR_OK) {
        return failed("find a key", code, err);
    }
    return *ret_n >= 1 && *ret_n <= KEYRING_ROOTS
               ? OK
               : err_set(err, ERR_IO, "the token has %s with the label '%s'",
                         *ret_n == 0 ? "no secret key" : "more than two secret keys", label);
}

static enum errc derive(CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                        uint8_t out[KEYRING_KEY], struct err *err) {
    CK_MECHANISM hmac = {.mechanism = CKM_SHA256_HMAC};
    CK_BYTE data[sizeof(message)];
    CK_ULONG len = KEYRING_KEY;
    CK_RV code = token->C_SignInit(session, &hmac, key);

    memcpy(data, message, sizeof(data));
    if (code == CKR_OK) {
        code = token->C_Sign(session, data, sizeof(data) - 1, out, &len);
    }
    return code == CKR_OK && len == KEYRING_KEY ? OK : failed("sign with HMAC-SHA-256", code, err);
}

static enum errc use_session(CK_FUNCTION_LIST *token, CK_SESSION_HANDLE session,
                             const struct place *place, const struct secret *pin,
                             struct root_keys *ret, struct err *err) {
    CK_OBJECT_HANDLE keys[KEYRING_ROOTS + 1];
    CK_ULONG n = 0;
    CK_RV login = token->C_Login(session, CKU_USER, pin->data, pin->len);
    enum errc code = login == CKR_OK || login == CKR_USER_ALREADY_LOGGED_IN
                         ? find_keys(token, session, place->object, keys, &n, err)
                         : failed("log in", login, err);

    for (CK_ULONG i = 0; code == OK && i < n; i++) {
        code = derive(token, session, keys[i], ret->keys[i], err);
    }
    ret->n = code == OK ? n : 0;
    (void)token->C_Logout(session);
    return code;
}

enum errc root_token_open(const char *place_text, const struct secret *pin, struct root_keys *ret,
                          struct err *err) {
    CK_FUNCTION_LIST *token = NULL;
    CK_SESSION_HANDLE session;
    CK_SLOT_ID slot = 0;
    struct place place;
    enum errc code = read_place(place_text, &place, err);
    CK_RV opened;

    if (code == OK) {
        code = load(place.module, &token, err);
    }
    if (code == OK) {
        code = find_slot(token, place.token, &slot, err);
    }
    if (code == OK) {
        opened = token->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &session);
        if (opened == CKR_OK) {
            code = use_session(token, session, &place, pin, ret, err);
            (void)token->C_CloseSession(session);
        } else {
            code = failed("open a session", opened, err);
        }
    }
    if (token != NULL) {
        (void)token->C_Finalize(NULL); /* the next call finds tokens that were plugged in since */
    }
    if (code != OK) {
        wipe(ret, sizeof(*ret));
    }
    return code;
}
