/* `redoubt init`: a new deployment, of one region with one node. */
#include "server/setup/setup_cli.h"

#include "base/print.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "server/setup/install.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct init {
    const char *region, *hosts, *port, *account;
    struct install_options install;
    char typed_region[TLS_HOSTS_MAX], typed_hosts[TLS_HOSTS_MAX], machine[HOST_NAME_MAX + 1];
    char hosts_with_port[2 * TLS_HOSTS_MAX];
};

/* Returns what was typed, or `usual` for an empty line; NULL: the input has ended. */
static const char *ask(const char *question, const char *usual, char out[TLS_HOSTS_MAX]) {
    size_t len = 0;

    print(stderr, "%s [%s]: ", question, usual);
    if (fgets(out, TLS_HOSTS_MAX, stdin) == NULL) {
        print(stderr, "\n");
        return NULL;
    }
    for (const char *at = out; *at != '\0'; at++) {
        if (strchr(" \t\r\n", *at) == NULL ||
            (*at == ' ' && len > 0 && out[len - 1] != ',' && strchr(" \t\r\n,", at[1]) == NULL)) {
            out[len++] = *at; /* a blank within a name is a mistake, and stays one */
        }
    }
    out[len] = '\0';
    return len > 0 ? out : usual;
}

static bool complete(struct init *init) {
    const bool asks = isatty(STDIN_FILENO) == 1;

    if (gethostname(init->machine, sizeof(init->machine) - 1) != 0) {
        (void)snprintf(init->machine, sizeof(init->machine), "localhost");
    }
    if (init->region == NULL && asks) {
        init->region = ask("Name of the region", "us-east-1", init->typed_region);
    }
    if (init->region == NULL || !region_name_is_valid(init->region)) {
        print(stderr, "redoubt: --region must be a name such as us-east-1\n");
        return false;
    }
    if (init->hosts == NULL) {
        init->hosts = asks ? ask("Name or address by which others reach this machine",
                                 init->machine, init->typed_hosts)
                           : init->machine;
    }
    if (!account_is_valid(init->account)) {
        print(stderr, "redoubt: --account must be twelve digits\n");
        return false;
    }
    return init->hosts != NULL;
}

/* --port P is the same as --host HOST:P. */
static enum errc read_address(struct init *init, struct err *err) {
    struct setup_address address;
    enum errc code = setup_address_read(init->hosts, &address, err);

    if (code != OK || init->port == NULL) {
        return code;
    }
    if (strchr(init->port, ',') != NULL ||
        snprintf(init->hosts_with_port, sizeof(init->hosts_with_port), "%s:%s%s", address.host,
                 init->port,
                 init->hosts + strcspn(init->hosts, ",")) >= (int)sizeof(init->hosts_with_port)) {
        return err_set(err, ERR_INVALID_PARAMETER, "--port must be one number, --host a few names");
    }
    init->hosts = init->hosts_with_port;
    return setup_address_read(init->hosts, &address, err);
}

/* What all regions will share: the authority, and the key of the account's root. */
static enum errc make_deployment(struct site *site, const struct init *init, struct setup *setup,
                                 struct err *err) {
    char ca[PATH_MAX], ca_key[PATH_MAX];
    enum errc code =
        tls_ca_create(site_path(site, SETUP_CA, ca), site_path(site, SETUP_CA_KEY, ca_key), err);

    code = site_adopt(site, SETUP_ADMIN, SETUP_CA_KEY, code, err);
    code = site_adopt(site, SETUP_PUBLIC, SETUP_CA, code, err);
    setup_add_text(setup, SETUP_FACT, "account", init->account);
    setup_add_text(setup, SETUP_SETTING, "identity home", init->region);
    return code == OK ? setup_add_node(setup, init->region, init->hosts, ca, ca_key, err) : code;
}

static void print_made(const struct site *site, const struct init *init) {
    print(stdout,
          "Region %s is set up in %s:\n"
          "  " SETUP_ROOT_KEY "   opens the region's secrets. Keep a copy elsewhere: without it "
          "they are lost\n"
          "  " SETUP_CA_KEY "     lets `redoubt invite` add nodes and regions. Keep a copy too\n"
          "  " SETUP_CA "     is what clients must trust (AWS_CA_BUNDLE)\n"
          "  " SETUP_ADMIN_ENV "  has the key of the administrator of account %s, for a shell\n",
          init->region, site->folder, init->account);
}

int init_cli(const char *name, int argc, char **argv) {
    static struct init init = {.account = "123456789012"};
    static struct site site;
    const struct option_slot slots[] = {
        {"region", &init.region, OPTION_FREE},     {"host", &init.hosts, OPTION_FREE},
        {"port", &init.port, OPTION_FREE},         {"account", &init.account, OPTION_FREE},
        {"dir", &init.install.dir, OPTION_FREE},   {"data", &init.install.data, OPTION_FREE},
        {"bind", &init.install.bind, OPTION_FREE}, {"start", &init.install.start, OPTION_FREE}};
    struct setup setup;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) ||
        !install_options_read(&init.install) || !complete(&init)) {
        return CLI_USAGE;
    }
    if (read_address(&init, &err) != OK) {
        (void)cli_fail(&err);
        return CLI_USAGE;
    }
    setup_init(&setup);
    code = site_open(&site, init.install.dir, init.install.data, &err);
    code = code == OK ? site_check_new(&site, &err) : code;
    code = code == OK ? make_deployment(&site, &init, &setup, &err) : code;
    code = code == OK ? install_node(&site, &setup, &init.install, &err) : code;
    site_close(&site, code == OK);
    if (code == OK) {
        print_made(&site, &init);
        code = install_start(&site, &setup, &init.install, &err);
    }
    setup_fini(&setup);
    return cli_end(code, &err);
}
