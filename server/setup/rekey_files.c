#include "server/setup/rekey_files.h"

#include "api/rekey_order.h"
#include "base/ini_file.h"
#include "base/print.h"
#include "crypto/key_file.h"
#include "server/config/renewed_files.h"
#include "server/setup/site.h"

#include <string.h>
#include <unistd.h>

#define KEY_BEGINS "-----BEGIN PRIVATE KEY-----"

struct copy {
    struct cli *cli;
    const struct config *config;
    json_t *written; /* owned; the paths */
};

/* Root reads as the server's user, so that a link in the data folder cannot make it copy another
 * file. *ret_pem points into `text`, after the line that names the configured certificate. */
static enum errc read_own(const struct config *config, const char *path, enum key_file_kind kind,
                          struct secret *text, const char **ret_pem, struct err *err) {
    enum errc code = act_as_owner(config->data, err);

    code = code == OK ? key_file_read(path, kind, LIMIT_PEM, text, err) : code;
    act_as_self();
    *ret_pem = code == OK ? strstr((const char *)text->data, "-----BEGIN ") : NULL;
    if (code == OK && *ret_pem == NULL) {
        (void)err_set(err, ERR_CORRUPT, "%.900s has no certificate or key", path);
        return ERR_CORRUPT;
    }
    return code;
}

static enum errc replace(struct copy *copy, const char *path, enum key_file_kind kind,
                         const char *text, size_t len, struct err *err) {
    AUTO(secret_fini) struct secret present = {NULL, 0};
    const bool exists = access(path, F_OK) == 0;
    char former[CONFIG_TEXT + sizeof(RENEWED_FORMER)];
    enum errc code =
        exists ? key_file_read_bytes(path, KEY_FILE_PUBLIC, LIMIT_PEM, &present, err) : OK;

    if (code != OK || (exists && present.len == len && memcmp(present.data, text, len) == 0)) {
        return code;
    }
    (void)snprintf(former, sizeof(former), "%s" RENEWED_FORMER, path);
    code = exists ? key_file_replace(former, kind, present.data, present.len, err) : OK;
    code = code == OK ? key_file_replace(path, kind, text, len, err) : code;
    if (code == OK) {
        print(cli_notes(copy->cli), "Wrote %s.\n", path);
        (void)json_array_append_new(copy->written, json_string(path));
    }
    return code;
}

static enum errc copy_file(struct copy *copy, const char *from, const char *to,
                           enum key_file_kind kind, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    const char *pem = NULL;

    if (strcmp(from, to) == 0) {
        return OK;
    }
    const enum errc code = read_own(copy->config, from, kind, &text, &pem, err);

    return code == OK ? replace(copy, to, kind, pem, strlen(pem), err) : code;
}

/* The node uses the renewed pair until the configured certificate changes. The key is therefore
 * written first, and an interruption leaves a node that works. */
static enum errc copy_pair(struct copy *copy, enum certificate_kind kind, struct err *err) {
    const char *renewed = config_files_in_use(copy->config, kind).cert_path;
    const char *cert_path = copy->config->configured[kind].cert;
    const char *key_path = copy->config->configured[kind].key;
    AUTO(secret_fini) struct secret text = {NULL, 0};
    const char *pem = NULL;

    if (strcmp(renewed, cert_path) == 0 || strcmp(cert_path, key_path) == 0) {
        return copy_file(copy, renewed, cert_path, KEY_FILE_PRIVATE, err);
    }
    enum errc code = read_own(copy->config, renewed, KEY_FILE_PRIVATE, &text, &pem, err);
    const char *key = code == OK ? strstr(pem, KEY_BEGINS) : NULL;

    if (key == NULL) {
        return code != OK ? code : err_set(err, ERR_CORRUPT, "%.900s has no key", renewed);
    }
    code = replace(copy, key_path, KEY_FILE_PRIVATE, key, strlen(key), err);
    return code == OK ? replace(copy, cert_path, KEY_FILE_PUBLIC, pem, (size_t)(key - pem), err)
                      : code;
}

/* Without [peer] ca_key, the key goes where `redoubt invite` looks for it. */
static enum errc copy_authority(struct copy *copy, struct err *err) {
    const struct config *config = copy->config;
    char key[CONFIG_TEXT];
    enum errc code = OK;

    memcpy(key, config->authority.configured_key, sizeof(key));
    if (config->peer_ca_key[0] != '\0' &&
        (key[0] != '\0' || ini_file_beside(config->path, SETUP_CA_KEY, key, sizeof(key)))) {
        code = copy_file(copy, config->peer_ca_key, key, KEY_FILE_PRIVATE, err);
    }
    return code == OK ? copy_file(copy, config->peer_ca, config->authority.configured,
                                  KEY_FILE_PUBLIC, err)
                      : code;
}

static enum errc copy_all(struct copy *copy, struct err *err) {
    AUTO(rekey_message_fini) struct rekey_message message;

    if (rekey_message_load(copy->config->data, &message) && message.stage != REKEY_DONE) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the authority is still being replaced. Finish that first, as `redoubt "
                       "status` says");
    }
    enum errc code = copy_pair(copy, CERTIFICATE_PEER, err);

    code = code == OK ? copy_pair(copy, CERTIFICATE_API, err) : code;
    return code == OK ? copy_authority(copy, err) : code;
}

enum errc rekey_files_run(struct cli *cli, struct err *err) {
    struct config *config = NULL;
    enum errc code = config_load(arg_text(cli, "config"), &config, err);
    struct copy copy = {.cli = cli, .config = config, .written = json_array()};

    code = code == OK ? copy_all(&copy, err) : code;
    if (code == OK) {
        print(cli_notes(cli),
              json_array_size(copy.written) > 0
                  ? "The former files have the suffix " RENEWED_FORMER
                    ". Renew the copies that you keep of this node's files.\n"
                  : "The configured files are the ones in use. Nothing was changed.\n");
        out_member(cli, "written", json_incref(copy.written));
    }
    json_decref(copy.written);
    config_free(config);
    return code;
}
