#include "server/config/renewed_files.h"

#include "base/folder.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_renewal.h"
#include "crypto/tls/tls_verify.h"

#include <string.h>
#include <unistd.h>

#define FIRST_LINE "Renews %s\n"

enum { FINGERPRINT = 65, LINE = sizeof(FIRST_LINE) + FINGERPRINT, FILE_MAX = 3 * TLS_RENEWAL_TEXT };

static bool find_path(const struct config *config, enum certificate_kind kind, const char *suffix,
                      char out[CONFIG_TEXT]) {
    return snprintf(out, CONFIG_TEXT, "%s/renewed-%s.pem%s", config->data,
                    kind == CERTIFICATE_API ? "api" : "node", suffix) < CONFIG_TEXT;
}

static enum errc write_first_line(const struct config *config, enum certificate_kind kind,
                                  char out[LINE], struct err *err) {
    char fingerprint[FINGERPRINT] = "";
    const enum errc code = tls_fingerprint(config->configured[kind].cert, fingerprint, err);

    (void)snprintf(out, LINE, FIRST_LINE, fingerprint);
    return code;
}

static void select_files(struct config *config, enum certificate_kind kind, char *cert, char *key) {
    AUTO(secret_fini) struct secret content = {NULL, 0};
    char path[CONFIG_TEXT], line[LINE];
    bool is_renewed = config->configured[kind].cert[0] != '\0' &&
                      find_path(config, kind, "", path) &&
                      key_file_read_bytes(path, KEY_FILE_PRIVATE, FILE_MAX, &content, NULL) == OK;

    /* The configured file is unreadable for a moment while an operator replaces it. */
    if (is_renewed && write_first_line(config, kind, line, NULL) == OK) {
        is_renewed = content.len > strlen(line) && memcmp(content.data, line, strlen(line)) == 0;
    }
    (void)snprintf(cert, CONFIG_TEXT, "%s", is_renewed ? path : config->configured[kind].cert);
    (void)snprintf(key, CONFIG_TEXT, "%s", is_renewed ? path : config->configured[kind].key);
}

/* The API may use the certificate that the node shows to other nodes. */
void renewed_files_select(struct config *config) {
    const bool is_shared = strcmp(config->configured[CERTIFICATE_API].cert,
                                  config->configured[CERTIFICATE_PEER].cert) == 0 &&
                           strcmp(config->configured[CERTIFICATE_API].key,
                                  config->configured[CERTIFICATE_PEER].key) == 0;

    select_files(config, CERTIFICATE_PEER, config->peer_cert, config->peer_key);
    select_files(config, is_shared ? CERTIFICATE_PEER : CERTIFICATE_API, config->api_cert,
                 config->api_key);
}

struct tls_files config_files_in_use(const struct config *config, enum certificate_kind kind) {
    return kind == CERTIFICATE_API
               ? (struct tls_files){config->peer_ca, config->api_cert, config->api_key}
               : (struct tls_files){config->peer_ca, config->peer_cert, config->peer_key};
}

static enum errc check_usable(const struct config *config, const char *path, struct err *err) {
    struct tls_context *context = NULL;
    const enum errc code = tls_server_new(&(struct tls_files){NULL, path, path}, &context, err);

    tls_context_free(context);
    return code == OK ? tls_verify(config->peer_ca, path, err) : code;
}

enum errc renewed_files_store(const struct config *config, enum certificate_kind kind,
                              const char *certificate, const char *key, struct err *err) {
    char path[CONFIG_TEXT], draft[CONFIG_TEXT], line[LINE];
    AUTO(buf_fini) struct buf text;
    enum errc code = write_first_line(config, kind, line, err);

    buf_init(&text, FILE_MAX);
    buf_printf(&text, "%s%s", line, certificate);
    buf_append_str(&text, key);
    if (text.failed || !find_path(config, kind, "", path) ||
        !find_path(config, kind, ".draft", draft)) {
        return err_set(err, ERR_IO, "the certificate, or the path of the data folder, is too long");
    }
    code = code == OK ? key_file_replace(draft, KEY_FILE_PRIVATE, text.data, text.len, err) : code;
    code = code == OK ? check_usable(config, draft, err) : code;
    (void)unlink(draft);
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text.data, text.len, err) : code;
}
