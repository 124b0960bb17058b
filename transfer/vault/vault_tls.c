#include "transfer/vault/vault_tls.h"

#include "base/print.h"
#include "crypto/tls/tls.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

enum { FOLDER_DEPTH_MAX = 8 };

const char *vault_variable(const char *name) {
    static const char *const families[] = {"BAO_", "VAULT_"};

    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        char whole[32];
        const char *value;
        (void)snprintf(whole, sizeof(whole), "%s%s", families[i], name);
        value = getenv(whole);
        if (value != NULL && value[0] != '\0') {
            return value;
        }
    }
    return NULL;
}

/* Appends the certificates in all files under `path`, to a depth of FOLDER_DEPTH_MAX. File names
 * are ignored. Files without a certificate and symbolic links to folders are skipped. */
static enum errc read_folder(const char *path, int depth, struct buf *out, struct err *err) {
    DIR *folder = opendir(path);
    const struct dirent *entry;

    if (folder == NULL) {
        return err_set(err, ERR_IO, "VAULT_CAPATH: cannot read the folder %s: %s", path,
                       strerrordesc_np(errno));
    }
    while ((entry = readdir(folder)) != NULL && !out->failed) {
        char inner[PATH_MAX];
        struct err ignored;
        struct stat file;
        if (entry->d_name[0] == '.' ||
            snprintf(inner, sizeof(inner), "%s/%s", path, entry->d_name) >= PATH_MAX) {
            continue;
        }
        if (lstat(inner, &file) == 0 && S_ISDIR(file.st_mode) && depth < FOLDER_DEPTH_MAX) {
            (void)read_folder(inner, depth + 1, out, &ignored);
        } else if (tls_file_read(inner, out, &ignored) == OK) {
            buf_append_u8(out, '\n');
        }
    }
    (void)closedir(folder);
    return OK;
}

static enum errc read_authorities(struct buf *out, struct err *err) {
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    const char *bytes = vault_variable("CACERT_BYTES"), *folder = vault_variable("CAPATH");
    const char *name = bytes != NULL ? "VAULT_CACERT_BYTES" : "VAULT_CAPATH";
    enum errc code = OK;

    if (bytes != NULL) {
        buf_append_str(out, bytes);
    } else if (folder != NULL) {
        code = read_folder(folder, 0, out, err);
    } else {
        return OK;
    }
    if (code == OK && out->failed) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s has more than %d bytes of certificates",
                       name, LIMIT_PEM);
    }
    if (code == OK &&
        (out->len == 0 || memmem(out->data, out->len, begin, strlen(begin)) == NULL)) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s has no certificate in PEM format", name);
    }
    return code;
}

static enum errc read_client_certificate(struct http_tls *ret, struct err *err) {
    const char *cert = vault_variable("CLIENT_CERT"), *key = vault_variable("CLIENT_KEY");
    enum errc code;

    if (cert == NULL || key == NULL) {
        return cert == key ? OK
                           : err_set(err, ERR_INVALID_PARAMETER,
                                     "a client certificate needs both VAULT_CLIENT_CERT and "
                                     "VAULT_CLIENT_KEY, but only one of them is set");
    }
    code = tls_file_read(cert, &ret->cert, err);
    return code == OK ? tls_file_read(key, &ret->key, err) : code;
}

static enum errc read_server_name(struct http_tls *ret, struct err *err) {
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_";
    const char *name = vault_variable("TLS_SERVER_NAME");

    if (name != NULL && (name[strspn(name, allowed)] != '\0' ||
                         snprintf(ret->server_name, sizeof(ret->server_name), "%s", name) >=
                             (int)sizeof(ret->server_name))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "VAULT_TLS_SERVER_NAME must be a host name, without a scheme or a port");
    }
    return OK;
}

static bool is_word(const char *value, const char *digit, const char *word) {
    return strcmp(value, digit) == 0 || strcasecmp(value, word) == 0 ||
           (value[1] == '\0' && strncasecmp(value, word, 1) == 0);
}

static enum errc read_skip_verify(struct http_tls *ret, struct err *err) {
    const char *value = vault_variable("SKIP_VERIFY");

    if (value == NULL || is_word(value, "0", "false")) {
        return OK;
    }
    if (!is_word(value, "1", "true")) {
        return err_set(err, ERR_INVALID_PARAMETER, "VAULT_SKIP_VERIFY must be true or false");
    }
    ret->skips_verification = true;
    print(stderr, "redoubt: warning: VAULT_SKIP_VERIFY is set, so Vault's certificate is not "
                  "checked. Anybody on the network path can read the token and the secrets.\n");
    return OK;
}

enum errc vault_tls_read(bool has_ca_file, struct http_tls *ret, struct err *err) {
    enum errc code;

    *ret = (struct http_tls){.server_name = ""};
    buf_init(&ret->authorities, LIMIT_PEM);
    buf_init(&ret->cert, LIMIT_PEM);
    buf_init(&ret->key, LIMIT_PEM);
    code = has_ca_file ? OK : read_authorities(&ret->authorities, err);
    code = code == OK ? read_client_certificate(ret, err) : code;
    code = code == OK ? read_server_name(ret, err) : code;
    return code == OK ? read_skip_verify(ret, err) : code;
}

void vault_tls_fini(struct http_tls *tls) {
    buf_fini(&tls->authorities);
    buf_fini(&tls->cert);
    buf_fini(&tls->key);
}
