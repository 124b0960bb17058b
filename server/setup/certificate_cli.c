/* `redoubt certificate install` gives this node's API a certificate from elsewhere
 * (docs/endpoint.md). It puts the former certificate back unless the node and the balancer accept
 * the new one. */
#include "base/ini_file.h"
#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_authorities.h"
#include "server/cli/client_bundle.h"
#include "server/cli/client_env.h"
#include "server/cli/settings_cli.h"
#include "server/setup/setup.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMER ".former"

enum {
    POLL_MS = 250,
    LOAD_MS = 20 * 1000,
    BALANCED_MS = 45 * 1000, /* a node that was reached within this time is behind a balancer */
    BALANCER_MS = 25 * 1000, /* longer than the interval of the node's own probes */
};

struct pair {
    char chain[TLS_CHAIN_TEXT];
    struct buf key;
};

struct install {
    struct cli *cli;
    const char *cert_path, *key_path; /* the node's configured files */
    struct pair next, former;
};

static enum errc read_pair(const char *cert_path, const char *key_path, struct pair *ret,
                           struct err *err) {
    const enum errc code = tls_chain_read(cert_path, ret->chain, err);

    return code == OK ? tls_file_read(key_path, &ret->key, err) : code;
}

static enum errc write_file(const char *path, const char *suffix, enum key_file_kind kind,
                            const void *data, size_t len, struct err *err) {
    char name[CONFIG_TEXT + 16];

    (void)snprintf(name, sizeof(name), "%s%s", path, suffix);
    return key_file_replace(name, kind, data, len, err);
}

static enum errc write_pair(const struct install *install, const struct pair *pair,
                            const char *suffix, struct err *err) {
    const enum errc code =
        write_file(install->key_path, suffix, KEY_FILE_PRIVATE, pair->key.data, pair->key.len, err);

    return code == OK ? write_file(install->cert_path, suffix, KEY_FILE_PUBLIC, pair->chain,
                                   strlen(pair->chain), err)
                      : code;
}

static bool is_link(const char *path) {
    struct stat file;

    return lstat(path, &file) == 0 && S_ISLNK(file.st_mode);
}

static enum errc check_paths(const struct install *install, struct err *err) {
    const struct config *config = install->cli->server.config;

    if (install->cert_path[0] == '\0' || strcmp(install->cert_path, install->key_path) == 0 ||
        strcmp(install->cert_path, config->configured[CERTIFICATE_PEER].cert) == 0 ||
        strcmp(install->key_path, config->configured[CERTIFICATE_PEER].key) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[api] tls_cert and tls_key in %s must name two files of their own",
                       config->path);
    }
    return is_link(install->cert_path) || is_link(install->key_path)
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "%s or its key is a symbolic link, so another tool probably manages it. "
                         "Let that tool replace the certificate",
                         install->cert_path)
               : OK;
}

static enum errc ask(const struct install *install, const char *operation, const struct pair *pair,
                     const char *how, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("certificate", pair->chain, "how", how);

    return server_call(&install->cli->server, operation, request, ret, err);
}

/* Waits until the node uses the certificate of `pair`. If `needs_balancer` is true, it also waits
 * until a balancer has reached the node again. */
static enum errc await_pair(const struct install *install, const struct pair *pair,
                            bool needs_balancer, struct err *err) {
    AUTO(json_text_release) json_t *state = NULL;
    uint64_t end_ms = world_mono_ms(world_system()) + LOAD_MS, loaded_ms = 0;

    while (ask(install, "CheckCertificate", pair, "progress", &state, err) == OK) {
        const uint64_t now_ms = world_mono_ms(world_system());

        if (loaded_ms == 0 && member_bool(state, "in_use")) {
            loaded_ms = now_ms;
            end_ms = now_ms + BALANCER_MS;
        }
        if (loaded_ms != 0 && (!needs_balancer || member_bool(state, "reached_since"))) {
            return OK;
        }
        if (now_ms >= end_ms) {
            return err_set(err, ERR_UNAVAILABLE, "%s",
                           loaded_ms == 0
                               ? "the node has not taken the certificate. The log event "
                                 "server.certificate_kept says why"
                               : "the balancer no longer reaches the node. Let its health "
                                 "check accept the new certificate first");
        }
        pause_for(POLL_MS, NULL);
    }
    return err->code;
}

/* The files may hold half of an interrupted installation, which must not replace a good copy. */
static enum errc keep_former(struct install *install, struct err *err) {
    const struct config *config = install->cli->server.config;
    char cert[CONFIG_TEXT + 16], key[CONFIG_TEXT + 16];
    const bool is_whole =
        read_pair(config->api_cert, config->api_key, &install->former, NULL) == OK &&
        tls_chain_has_key(install->former.chain, &install->former.key);

    if (is_whole && strcmp(install->former.chain, install->next.chain) != 0) {
        return write_pair(install, &install->former, FORMER, err);
    }
    (void)snprintf(cert, sizeof(cert), "%s" FORMER, install->cert_path);
    (void)snprintf(key, sizeof(key), "%s" FORMER, install->key_path);
    buf_reset(&install->former.key);
    if (read_pair(cert, key, &install->former, NULL) != OK) {
        install->former.chain[0] = '\0';
    }
    return OK;
}

/* The former certificate returns even if the node cannot record that, or now objects to it. */
static bool go_back(const struct install *install) {
    AUTO(json_text_release) json_t *response = NULL;
    struct err ignored;

    (void)ask(install, "InstallCertificate", &install->former, HOW_ACCEPT_LOCKOUT, &response,
              &ignored);
    return write_pair(install, &install->former, "", &ignored) == OK &&
           await_pair(install, &install->former, false, &ignored) == OK;
}

static enum errc replace(struct install *install, const json_t *before, struct err *err) {
    const bool is_balanced =
        member_get(before, "reached_ms") != NULL && member_int(before, "reached_ms") < BALANCED_MS;
    struct err why;
    enum errc code = keep_former(install, err);

    if (code != OK) {
        return code;
    }
    code = write_pair(install, &install->next, "", &why);
    code = code == OK ? await_pair(install, &install->next, is_balanced, &why) : code;
    if (code == OK) {
        return OK;
    }
    const bool is_back = install->former.chain[0] != '\0' && go_back(install);

    return err_set(err, code, "%.900s. %s", why.message,
                   is_back ? "The node has its former certificate again"
                           : "Check the node with `redoubt status`");
}

/* admin.env names the node's own URL and the deployment's authority, which may no longer fit. */
static void update_admin_env(struct server *server) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(buf_fini) struct buf next;
    struct server_access access;
    char path[PATH_MAX];
    struct err why;

    buf_init(&next, CLIENT_ENV_MAX);
    client_env_locate(server, true, &access);
    if (access.ca[0] == '\0' ||
        !ini_file_beside(server->config->path, SETUP_ADMIN_ENV, path, sizeof(path)) ||
        key_file_read(path, KEY_FILE_PRIVATE, CLIENT_ENV_MAX, &text, &why) != OK) {
        return;
    }
    for (char *rest = (char *)text.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const bool is_ca = strstr(line, "export AWS_CA_BUNDLE=") == line ||
                           strstr(line, "export NODE_EXTRA_CA_CERTS=") == line;
        const bool is_url = strstr(line, "export AWS_ENDPOINT_URL") == line;

        buf_append(&next, line, is_ca || is_url ? strcspn(line, "=") : strlen(line));
        if (is_ca || is_url) {
            buf_append_u8(&next, '=');
            shell_word_write(&next, is_ca ? access.ca : access.url,
                             strlen(is_ca ? access.ca : access.url));
        }
        buf_append_str(&next, rest != NULL ? "\n" : "");
    }
    if (next.failed || key_file_replace(path, KEY_FILE_PRIVATE, next.data, next.len, &why) != OK) {
        print(stderr, "redoubt: %s could not be updated, and may no longer work.\n", path);
    }
}

static enum errc install_pair(struct install *install, struct err *err) {
    struct cli *cli = install->cli;
    const char *cert = arg_text(cli, "certificate");
    const char *key = arg_given(cli, "key") ? arg_text(cli, "key") : cert;
    AUTO(json_text_release) json_t *before = NULL;
    char bundle[PATH_MAX];
    enum errc code = check_paths(install, err);

    code = code == OK ? read_pair(cert, key, &install->next, err) : code;
    if (code == OK && !tls_chain_has_key(install->next.chain, &install->next.key)) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "%s does not have the private key for the first certificate in %s, or the key "
            "has a passphrase",
            key, cert);
    }
    if (code == OK) {
        client_bundle_await(&cli->server, NULL);
        code = ask(install, arg_on(cli, "dry-run") ? "CheckCertificate" : "InstallCertificate",
                   &install->next, arg_on(cli, HOW_ACCEPT_LOCKOUT) ? HOW_ACCEPT_LOCKOUT : "",
                   &before, err);
    }
    if (code != OK || arg_on(cli, "dry-run")) {
        return code;
    }
    (void)client_bundle_store(&cli->server, bundle); /* clients on this machine need it first */
    code = replace(install, before, err);
    if (code == OK) {
        /* The configuration may have named a renewed certificate. */
        memcpy(cli->server.config->api_cert, install->cert_path, CONFIG_TEXT);
        update_admin_env(&cli->server);
    }
    return code;
}

static enum errc run_install(struct cli *cli, struct err *err) {
    struct install *install = calloc(1, sizeof(*install));

    if (install == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    install->cli = cli;
    install->cert_path = cli->server.config->configured[CERTIFICATE_API].cert;
    install->key_path = cli->server.config->configured[CERTIFICATE_API].key;
    buf_init(&install->next.key, LIMIT_PEM);
    buf_init(&install->former.key, LIMIT_PEM);
    const enum errc code = install_pair(install, err);

    if (code == OK && arg_on(cli, "dry-run")) {
        print(cli_notes(cli), "Clients would accept the certificate. Nothing was changed.\n");
    } else if (code == OK) {
        print(cli_notes(cli), "The node presents the certificate.\n");
    }
    if (code == OK && !arg_on(cli, "dry-run") && install->former.chain[0] != '\0') {
        print(cli_notes(cli), "To go back: redoubt certificate install %s" FORMER " %s" FORMER "\n",
              SHELL(install->cert_path), SHELL(install->key_path));
    }
    buf_fini(&install->next.key);
    buf_fini(&install->former.key);
    free(install);
    return code;
}

const struct command certificate_commands[] = {
    {.words = "certificate install",
     .summary = "Give this node's API a certificate from another authority",
     .description =
         "The command copies the files to [api] tls_cert and tls_key, and keeps the former "
         "ones. It refuses a certificate that clients or machines would refuse, and goes "
         "back if the balancer then stops reaching the node.",
     .args = ARGS(OPERAND(ARG_FILE, "certificate", "CERTIFICATE",
                          "The certificate, followed by its intermediate certificates"),
                  OPERAND(ARG_FILE, "key", "KEY", "Its private key, unless it is in the same file",
                          IS_OPTIONAL),
                  OPT_ACCEPT_LOCKOUT, OPT_NODE, OPT_DRY_RUN),
     .example = "fullchain.pem privkey.pem",
     .run = run_install},
    {0}};
