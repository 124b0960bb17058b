#include "server/setup/install.h"

#include "api/serving/verdict.h"
#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "crypto/root_key/root_source.h"
#include "crypto/sigv4/credentials.h"
#include "crypto/tls/tls.h"
#include "replication/groups/doubt.h"
#include "server/cli/client_env.h"
#include "server/dev/probe.h"
#include "server/node/join.h"

#include <stdio.h>
#include <unistd.h>

enum { START_MS = 60 * 1000, LOOK_MS = 100 };

enum errc install_check(struct cli *cli, struct err *err) {
    const char *bind = arg_text(cli, "bind");

    if (arg_given(cli, "dir") && arg_on(cli, "start")) {
        return cli_usage(cli, err,
                         "--start cannot be used with --dir, which sets up no systemd service");
    }
    if (arg_given(cli, "data") && !arg_given(cli, "dir")) {
        return cli_usage(cli, err,
                         "--data needs --dir: the service has its data in /var/lib/redoubt");
    }
    if (bind != NULL && (strlen(bind) > SETUP_HOST || !tls_host_is_valid(bind, strlen(bind)))) {
        return cli_usage(cli, err,
                         "--bind must be an address of this machine, such as 192.0.2.7 or "
                         "[2001:db8::7], without a port");
    }
    return OK;
}

static enum errc own_address(const struct setup *setup, struct setup_address *ret,
                             struct err *err) {
    const char *address = setup_find(setup, SETUP_FACT, "address");

    if (address == NULL || setup_find(setup, SETUP_FACT, "region") == NULL) {
        (void)err_set(err, ERR_MALFORMED,
                      "the invitation was created by an incompatible release of Redoubt");
        return ERR_MALFORMED;
    }
    return setup_address_read(address, ret, err);
}

/* Returns whether the new node will have a credentials file. Either the setup contains the file, or
 * it has an "account" entry, which makes the node create one. */
static bool has_credentials(const struct setup *setup) {
    return setup_find(setup, SETUP_FACT, "account") != NULL ||
           setup_find(setup, SETUP_PRIVATE, SETUP_CREDENTIALS) != NULL;
}

/* --- the configuration --- */

static enum errc check_port(const char *host, unsigned port, struct err *err) {
    return probe_port_is_free(host, port) ? OK
                                          : err_set(err, ERR_IO,
                                                    "cannot listen on %s:%u: the port is taken, or "
                                                    "the address does not belong to this machine",
                                                    host, port);
}

static enum errc add_listener(struct setup *all, const char *name, const char *host, unsigned port,
                              struct err *err) {
    char text[LIMIT_ADDRESS + 1];

    (void)snprintf(text, sizeof(text), "%s:%u", host, port);
    setup_add_text(all, SETUP_SETTING, name, text);
    return check_port(host, port, err);
}

/* By default the node listens on all addresses, unless its own address is a loopback address. */
static const char *bind_of(const struct setup_address *own, const char *given) {
    if (given != NULL || host_is_loopback(own->host)) {
        return given != NULL ? given : own->host;
    }
    return own->host[0] == '[' ? "[::]" : "0.0.0.0";
}

static enum errc add_listeners(struct setup *all, const struct setup_address *own, bool has_api,
                               const struct cli *cli, struct err *err) {
    const char *bind = bind_of(own, arg_text(cli, "bind"));
    char text[LIMIT_ADDRESS + 1];
    enum errc code = has_api ? add_listener(all, "api listen", bind, own->port, err) : OK;

    code = code == OK ? add_listener(all, "peer listen", bind, own->port + SETUP_PEER, err) : code;
    setup_add_text(all, SETUP_SETTING, "peer address", setup_address_text(own, SETUP_PEER, text));
    code = code == OK ? add_listener(all, "raft listen", bind, own->port + SETUP_RAFT, err) : code;
    setup_add_text(all, SETUP_SETTING, "raft address", setup_address_text(own, SETUP_RAFT, text));
    if (code != OK) {
        return code;
    }
    const char *loopback = host_is_loopback(bind) ? bind : "127.0.0.1";

    /* The default is not written, because the file would override a stored setting. */
    return own->port == SETUP_PORT && strcmp(loopback, "127.0.0.1") == 0
               ? check_port(loopback, own->port + SETUP_METRICS, err)
               : add_listener(all, "metrics listen", loopback, own->port + SETUP_METRICS, err);
}

/* The first entry for a setting wins, so this machine's settings precede the inherited ones. */
static enum errc make_config(const struct site *site, const struct setup *setup,
                             const struct setup_address *own, const struct cli *cli,
                             struct buf *out, struct err *err) {
    static const char *const files[][2] = {
        {"peer ca", SETUP_CA}, {"peer cert", "node.crt"}, {"peer key", "node.key"}};
    struct setup all;
    enum errc code;

    setup_init(&all);
    all.entries.cap += LIMIT_INVITATION;
    setup_add_text(&all, SETUP_SETTING, "node region", setup_find(setup, SETUP_FACT, "region"));
    setup_add_text(&all, SETUP_SETTING, "node data", site->has_data_inside ? "data" : site->data);
    code = add_listeners(&all, own, !setup_is_of_witness(setup), cli, err);
    if (!setup_is_of_witness(setup)) {
        setup_add_text(&all, SETUP_SETTING, "api tls_cert", "api.crt");
        setup_add_text(&all, SETUP_SETTING, "api tls_key", "api.key");
    }
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        setup_add_text(&all, SETUP_SETTING, files[i][0], files[i][1]);
    }
    if (has_credentials(setup)) {
        setup_add_text(&all, SETUP_SETTING, "api credentials", SETUP_CREDENTIALS);
    }
    buf_append(&all.entries, setup->entries.data, setup->entries.len);
    setup_add_text(&all, SETUP_SETTING, "keys root_key", SETUP_ROOT_KEY);
    if (code == OK && (all.entries.failed || setup->entries.failed)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    code = code == OK ? setup_write_config(&all, out, err) : code;
    setup_fini(&all);
    return code;
}

/* --- files --- */

static enum errc put_files(struct site *site, const struct setup *setup, struct err *err) {
    struct setup_entry entry;
    enum errc code = OK;

    for (size_t at = 0; code == OK && setup_next(setup, &at, &entry);) {
        if (entry.kind != SETUP_FACT && entry.kind != SETUP_SETTING) {
            code = site_put(site, entry.kind, entry.name, entry.value, entry.len, err);
        }
    }
    return code;
}

static enum errc make_root_key(struct site *site, struct err *err) {
    char path[PATH_MAX];
    const enum errc code =
        root_source_make(site_path(site, SETUP_ROOT_KEY, path), NULL, false, world_system(), err);

    return site_adopt(site, SETUP_PRIVATE, SETUP_ROOT_KEY, code, err);
}

static enum errc make_credentials(struct site *site, const char *account, struct err *err) {
    char path[PATH_MAX];
    const enum errc code =
        credentials_create(site_path(site, SETUP_CREDENTIALS, path), account, world_system(), err);

    return site_adopt(site, SETUP_PRIVATE, SETUP_CREDENTIALS, code, err);
}

static enum errc put_admin_env(struct site *site, const char *region,
                               const struct setup_address *own, struct err *err) {
    char path[PATH_MAX], address[LIMIT_ADDRESS + 1], url[LIMIT_ADDRESS + 16];
    struct client_env env = {.region = region, .url = url, .ca = path};
    struct credentials *credentials = NULL;
    struct buf text;
    enum errc code = credentials_load(site_path(site, SETUP_CREDENTIALS, path), &credentials, err);

    if (code != OK) {
        return code;
    }
    (void)site_path(site, SETUP_CA, path);
    (void)snprintf(url, sizeof(url), "https://%s", setup_address_text(own, 0, address));
    credentials_first(credentials, &env.key_id, &env.key, &env.token);
    buf_init(&text, CLIENT_ENV_MAX);
    client_env_write(&text, &env);
    code = text.failed ? err_default(err, ERR_NO_MEMORY)
                       : site_put(site, SETUP_ADMIN, SETUP_ADMIN_ENV, text.data, text.len, err);
    buf_fini(&text);
    credentials_free(credentials);
    return code;
}

/* --- the store --- */

static enum errc begin_store(struct site *site, const struct setup *setup, struct err *err) {
    const char *inviter = setup_find(setup, SETUP_FACT, "replaces");
    char fingerprint[65], ca[PATH_MAX];
    const struct join_options join = {.address = setup_find(setup, SETUP_FACT, "member"),
                                      .token = setup_find(setup, SETUP_FACT, "token"),
                                      .ca_sha256 = fingerprint};
    struct config *config = NULL;
    struct local_node node;
    enum errc code = tls_fingerprint(site_path(site, SETUP_CA, ca), fingerprint, err);

    site_claim_data(site);
    code = code == OK ? act_as_owner(site->data, err) : code;
    code = code == OK ? config_load(site->config, &config, err) : code;
    code = code == OK ? local_node_open(config, NODE_ID_CERTIFICATE, &node, err) : code;
    code = code == OK ? local_node_check_stopped(&node, err) : code;
    if (code == OK) {
        code = join.token != NULL ? join_region(&node, &join, err)
                                  : local_node_bootstrap(&node, NULL, err);
    }
    if (code == OK && inviter != NULL && !config->is_witness) {
        code = doubt_note_loss(config->data, config->region, inviter, err);
    }
    act_as_self();
    config_free(config);
    return code;
}

enum errc install_node(struct site *site, const struct setup *setup, const struct cli *cli,
                       struct err *err) {
    const bool is_first = setup_find(setup, SETUP_FACT, "token") == NULL;
    const char *account = setup_find(setup, SETUP_FACT, "account");
    struct setup_address own;
    struct buf config;
    enum errc code = own_address(setup, &own, err);

    buf_init(&config, LIMIT_INVITATION);
    code = code == OK ? make_config(site, setup, &own, cli, &config, err) : code;
    code = code == OK ? put_files(site, setup, err) : code;
    code = code == OK && account != NULL ? make_credentials(site, account, err) : code;
    code = code == OK && is_first ? make_root_key(site, err) : code;
    if (code == OK && is_first && has_credentials(setup)) {
        code = put_admin_env(site, setup_find(setup, SETUP_FACT, "region"), &own, err);
    }
    if (code == OK) {
        code = site_put(site, SETUP_PRIVATE, SETUP_CONFIG, config.data, config.len, err);
    }
    buf_fini(&config);
    return code == OK ? begin_store(site, setup, err) : code;
}

/* --- the start --- */

static enum errc start_service(const struct site *site, struct err *err) {
    AUTO(json_text_release) json_t *status = NULL;
    const char *unfit = serving_sentence(REASON_UNFIT_CERTIFICATE);
    struct server server;
    bool is_ready = false;
    const struct child_run run = {.path = "/bin/systemctl",
                                  .arguments =
                                      (const char *const[]){"enable", "--now", "redoubt", NULL},
                                  .timeout_ms = START_MS,
                                  .is_part_of_server = true};
    const uint64_t until = world_mono_ms(world_system()) + START_MS;
    struct err why;

    if (child_run(&run, NULL, &why) != OK) {
        return err_set(err, why.code,
                       "the node is set up, but `systemctl enable --now redoubt` failed: %.200s. "
                       "See `journalctl -u redoubt`",
                       why.message);
    }
    if (server_open_local(&server, site->config, err) != OK) {
        return err->code;
    }
    while (!is_ready && world_mono_ms(world_system()) < until) {
        pause_for(LOOK_MS, NULL);
        is_ready = server_call(&server, "ReadNode", NULL, &status, &why) == OK &&
                   (member_bool(status, "ready") || member_is(status, "not_ready", unfit)) &&
                   member_bool(status, "voter");
    }
    server_close(&server);
    if (is_ready && !member_bool(status, "ready")) {
        print(stderr,
              "The node has joined, but gets no clients until it has a certificate that they "
              "accept: redoubt certificate install CERTIFICATE KEY\n");
    }
    if (is_ready) {
        return OK;
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "the node is set up and started, but %s. See `redoubt node status` and "
                   "`journalctl -u redoubt`",
                   member_bool(status, "sealed")
                       ? "it is sealed: `redoubt key status` says why"
                       : "it is not ready yet. It may still be receiving the region's data or the "
                         "identities, or a firewall may block its ports");
}

static bool starts_service(const struct cli *cli) {
    return (arg_given(cli, "start") ? arg_on(cli, "start") : !arg_given(cli, "dir")) &&
           access("/run/systemd/system", F_OK) == 0;
}

bool install_is_done(const struct site *site, const struct cli *cli) {
    return arg_on(cli, "if-missing") && access(site->config, F_OK) == 0 && site_has_data(site);
}

static void out_node(struct cli *cli, const struct site *site, const char *region,
                     bool is_created) {
    out_text(cli, "region", region);
    out_text(cli, "config", site->config);
    out_member(cli, "created", json_boolean(is_created));
}

enum errc install_confirm(const struct site *site, const char *region, struct cli *cli,
                          struct err *err) {
    struct config *config = NULL;
    enum errc code = config_load(site->config, &config, err);

    if (code == OK && region != NULL && strcmp(config->region, region) != 0) {
        code = err_set(err, ERR_RESOURCE_EXISTS,
                       "this machine has a node of %s, and not of %s. Nothing was changed",
                       config->region, region);
    }
    if (code == OK) {
        print(cli_notes(cli), "This machine has a node of %s already.\n", config->region);
        out_node(cli, site, config->region, false);
    }
    config_free(config);
    return code == OK && starts_service(cli) ? start_service(site, err) : code;
}

enum errc install_start(const struct site *site, const struct setup *setup, struct cli *cli,
                        struct err *err) {
    const char *region = setup_find(setup, SETUP_FACT, "region");
    const bool starts = starts_service(cli);
    char address[LIMIT_ADDRESS + 1];
    struct setup_address own;
    enum errc code = own_address(setup, &own, err);

    code = code == OK && starts ? start_service(site, err) : code;
    if (code != OK) {
        return code;
    }
    out_node(cli, site, region, true);
    if (setup_is_of_witness(setup)) {
        print(cli_notes(cli), "The witness %s %s the other regions at %s\n", region,
              starts ? "answers" : "will answer", setup_address_text(&own, SETUP_PEER, address));
    } else {
        print(cli_notes(cli), "This node of %s %s at https://%s\n", region,
              starts ? "serves" : "will serve", setup_address_text(&own, 0, address));
    }
    if (site->is_service && !starts) {
        print(cli_notes(cli), "Start it:  systemctl enable --now redoubt\n");
    } else if (!starts) {
        print(cli_notes(cli), "Start it:  redoubt server --config %s\n", SHELL(site->config));
    }
    return OK;
}
