#include "server/config/renewed_files.h"

#include "api/rekey_order.h"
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

enum errc renewed_files_begin(const char *configured, struct buf *out, struct err *err) {
    char fingerprint[FINGERPRINT] = "";
    const enum errc code = tls_fingerprint(configured, fingerprint, err);

    buf_printf(out, FIRST_LINE, fingerprint);
    return code;
}

/* The configured file is unreadable for a moment while an operator replaces it. */
static bool takes_place_of(const char *path, enum key_file_kind kind, const char *configured) {
    AUTO(secret_fini) struct secret content = {NULL, 0};
    AUTO(buf_fini) struct buf line;

    buf_init(&line, LINE);
    return configured[0] != '\0' &&
           key_file_read_bytes(path, kind, REKEY_MESSAGE_TEXT, &content, NULL) == OK &&
           (renewed_files_begin(configured, &line, NULL) != OK ||
            (content.len > line.len && memcmp(content.data, line.data, line.len) == 0));
}

static void select_files(struct config *config, enum certificate_kind kind, char *cert, char *key) {
    char path[CONFIG_TEXT];
    const bool is_renewed = find_path(config, kind, "", path) &&
                            takes_place_of(path, KEY_FILE_PRIVATE, config->configured[kind].cert);

    (void)snprintf(cert, CONFIG_TEXT, "%s", is_renewed ? path : config->configured[kind].cert);
    (void)snprintf(key, CONFIG_TEXT, "%s", is_renewed ? path : config->configured[kind].key);
}

static bool find_file(const struct config *config, const char *name, char out[CONFIG_TEXT]) {
    return snprintf(out, CONFIG_TEXT, "%s/%s", config->data, name) < CONFIG_TEXT &&
           access(out, F_OK) == 0;
}

static bool begin_alike(const char *a, const char *b) {
    char first[FINGERPRINT], second[FINGERPRINT];

    return tls_fingerprint(a, first, NULL) == OK && tls_fingerprint(b, second, NULL) == OK &&
           strcmp(first, second) == 0;
}

/* An operator who copies the new authority into the configured file does not override it. */
static void select_authority(struct config *config) {
    const char *configured = config->authority.configured;
    char peers[CONFIG_TEXT], clients[CONFIG_TEXT], key[CONFIG_TEXT];
    const bool is_replaced =
        find_file(config, REKEY_PEERS_FILE, peers) &&
        find_file(config, REKEY_CLIENTS_FILE, clients) &&
        (takes_place_of(peers, KEY_FILE_PUBLIC, configured) || begin_alike(peers, configured));
    const bool has_key = is_replaced && find_file(config, REKEY_KEY_FILE, key);

    (void)snprintf(config->peer_ca, CONFIG_TEXT, "%s", is_replaced ? peers : configured);
    (void)snprintf(config->authority.of_api, CONFIG_TEXT, "%s", is_replaced ? clients : configured);
    (void)snprintf(config->peer_ca_key, CONFIG_TEXT, "%s",
                   has_key ? key : config->authority.configured_key);
}

/* The API may use the certificate that the node shows to other nodes. */
void renewed_files_select(struct config *config) {
    const bool is_shared = strcmp(config->configured[CERTIFICATE_API].cert,
                                  config->configured[CERTIFICATE_PEER].cert) == 0 &&
                           strcmp(config->configured[CERTIFICATE_API].key,
                                  config->configured[CERTIFICATE_PEER].key) == 0;

    select_authority(config);
    select_files(config, CERTIFICATE_PEER, config->peer_cert, config->peer_key);
    select_files(config, is_shared ? CERTIFICATE_PEER : CERTIFICATE_API, config->api_cert,
                 config->api_key);
}

bool renewed_files_are_needed(const struct config *config) {
    return strcmp(config->peer_ca, config->authority.configured) != 0 &&
           (!begin_alike(config->peer_ca, config->authority.configured) ||
            tls_verify(config->peer_ca, config->configured[CERTIFICATE_PEER].cert, NULL) != OK);
}

struct tls_files config_files_in_use(const struct config *config, enum certificate_kind kind) {
    return kind == CERTIFICATE_API
               ? (struct tls_files){config->authority.of_api, config->api_cert, config->api_key}
               : (struct tls_files){config->peer_ca, config->peer_cert, config->peer_key};
}

static enum errc check_usable(const struct config *config, const char *path, struct err *err) {
    struct tls_context *context = NULL;
    const enum errc code = tls_server_new(&(struct tls_files){NULL, path, path}, &context, err);

    tls_context_free(context);
    return code == OK ? tls_verify(config->peer_ca, path, err) : code;
}

enum errc renewed_files_prepare(const struct config *config, enum certificate_kind kind,
                                struct buf *ret, struct err *err) {
    const char *in_use = config_files_in_use(config, kind).cert_path;
    AUTO(secret_fini) struct secret content = {NULL, 0};

    buf_init(ret, FILE_MAX);
    if (strcmp(in_use, config->configured[kind].cert) == 0) {
        return renewed_files_begin(in_use, ret, err);
    }
    const enum errc code = key_file_read_bytes(in_use, KEY_FILE_PRIVATE, FILE_MAX, &content, err);
    const uint8_t *end = code == OK ? memchr(content.data, '\n', content.len) : NULL;

    if (end != NULL) {
        buf_append(ret, content.data, (size_t)(end + 1 - content.data));
    }
    return code;
}

enum errc renewed_files_store(const struct config *config, enum certificate_kind kind,
                              struct buf *text, const char *certificate, const char *key,
                              struct err *err) {
    char path[CONFIG_TEXT], draft[CONFIG_TEXT];

    buf_append_str(text, certificate);
    buf_append_str(text, key);
    if (text->failed || !find_path(config, kind, "", path) ||
        !find_path(config, kind, ".draft", draft)) {
        return err_set(err, ERR_IO, "the certificate, or the path of the data folder, is too long");
    }
    enum errc code = key_file_replace(draft, KEY_FILE_PRIVATE, text->data, text->len, err);

    code = code == OK ? check_usable(config, draft, err) : code;
    (void)unlink(draft);
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text->data, text->len, err) : code;
}
