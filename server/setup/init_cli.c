/* `redoubt init`: creates a new deployment with one region and one node. */
#include "base/print.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "server/setup/install.h"

#include <stdio.h>
#include <unistd.h>

struct init {
    const char *region, *hosts, *port, *account;
    char typed_region[TLS_HOSTS_MAX], typed_hosts[TLS_HOSTS_MAX], machine[HOST_NAME_MAX + 1];
    char hosts_with_port[2 * TLS_HOSTS_MAX];
};

/* Prompts with `question` and returns the answer. Returns the default `usual` if the answer is
 * empty, and NULL at the end of the input. */
static const char *ask(const char *question, const char *usual, char out[TLS_HOSTS_MAX]) {
    size_t len = 0;

    print(stderr, "%s [%s]: ", question, usual);
    if (fgets(out, TLS_HOSTS_MAX, stdin) == NULL) {
        print(stderr, "\n");
        return NULL;
    }
    /* Strip whitespace, but keep a space inside a name, so that validation rejects the name. */
    for (const char *at = out; *at != '\0'; at++) {
        if (strchr(" \t\r\n", *at) == NULL ||
            (*at == ' ' && len > 0 && out[len - 1] != ',' && strchr(" \t\r\n,", at[1]) == NULL)) {
            out[len++] = *at;
        }
    }
    out[len] = '\0';
    return len > 0 ? out : usual;
}

/* On a terminal, asks for the region and the host if they were not given. */
static enum errc complete(struct cli *cli, struct init *init, struct err *err) {
    const bool asks = isatty(STDIN_FILENO) == 1;

    if (gethostname(init->machine, sizeof(init->machine) - 1) != 0) {
        (void)snprintf(init->machine, sizeof(init->machine), "localhost");
    }
    if (init->region == NULL && asks) {
        init->region = ask("Name of the region", "us-east-1", init->typed_region);
    }
    if (init->region == NULL) {
        return cli_usage(cli, err, "--region must be a name such as us-east-1");
    }
    if (!region_name_is_valid(init->region)) {
        return cli_usage(cli, err, "--region must be %s",
                         args_explain_region(init->region, (char[REGION_ADVICE]){""}));
    }
    if (init->hosts == NULL) {
        init->hosts = asks ? ask("Name or address by which others reach this machine",
                                 init->machine, init->typed_hosts)
                           : init->machine;
    }
    return init->hosts != NULL ? OK : cli_usage(cli, err, "--host is missing");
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
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "--port must be a single number, and the list in --host must not be too long");
    }
    init->hosts = init->hosts_with_port;
    return setup_address_read(init->hosts, &address, err);
}

/* Creates the certificate authority that all regions will share, and the first node's setup. */
static enum errc make_deployment(struct site *site, const struct init *init, struct setup *setup,
                                 struct err *err) {
    char ca[PATH_MAX], ca_key[PATH_MAX];
    enum errc code =
        tls_ca_create(site_path(site, SETUP_CA, ca), site_path(site, SETUP_CA_KEY, ca_key), err);

    code = site_adopt(site, SETUP_PRIVATE, SETUP_CA_KEY, code, err);
    code = site_adopt(site, SETUP_PUBLIC, SETUP_CA, code, err);
    setup_add_text(setup, SETUP_SETTING, "peer ca_key", SETUP_CA_KEY);
    setup_add_text(setup, SETUP_FACT, "account", init->account);
    setup_add_text(setup, SETUP_SETTING, "identity home", init->region);
    const struct tls_order order = {
        .ca_cert_path = ca, .ca_key_path = ca_key, .region = init->region};

    return code == OK ? setup_add_node(setup, order, init->hosts, err) : code;
}

static void print_made(const struct cli *cli, const struct site *site, const struct init *init) {
    print(cli_notes(cli),
          "Region %s is set up in %s:\n"
          "  " SETUP_ROOT_KEY "   decrypts the region's secrets. Keep a copy elsewhere: without it "
          "they are lost\n"
          "  " SETUP_CA_KEY "     signs the certificates of nodes and regions. Keep a copy too\n"
          "  " SETUP_CA "     is the CA certificate that clients must trust (AWS_CA_BUNDLE)\n"
          "  " SETUP_ADMIN_ENV "  exports the access key of the administrator of account %s\n"
          "To survive the loss of this site, add regions with `redoubt invite`, and then run "
          "`redoubt protect`.\n",
          init->region, site->folder, init->account);
}

static enum errc run_init(struct cli *cli, struct err *err) {
    static struct site site;
    struct init init = {.region = arg_text(cli, "region"),
                        .hosts = arg_text(cli, "host"),
                        .port = arg_text(cli, "port"),
                        .account = arg_text(cli, "account")};
    struct setup setup;
    struct err why;
    enum errc code = complete(cli, &init, err);

    if (code != OK) {
        return code;
    }
    if (read_address(&init, &why) != OK) {
        return cli_usage(cli, err, "%s", why.message);
    }
    setup_init(&setup);
    code = site_open(&site, arg_text(cli, "dir"), arg_text(cli, "data"), err);
    if (code == OK && install_is_done(&site, cli)) {
        site_close(&site, true);
        setup_fini(&setup);
        return install_confirm(&site, init.region, cli, err);
    }
    code = code == OK ? site_check_new(&site, err) : code;
    code = code == OK ? make_deployment(&site, &init, &setup, err) : code;
    code = code == OK ? install_node(&site, &setup, cli, err) : code;
    site_close(&site, code == OK);
    if (code == OK) {
        print_made(cli, &site, &init);
        code = install_start(&site, &setup, cli, err);
    }
    setup_fini(&setup);
    return code;
}

const struct command init_commands[] = {
    {.words = "init",
     .summary = "Set up the first node of a new deployment",
     .description = "Creates the certificate authority, the root key, the configuration and an "
                    "administrator's access key, and starts the service. On a terminal it asks for "
                    "a missing region or host.",
     .args = ARGS(
         OPT(ARG_REGION, "region", "REGION", "The name of the first region"),
         OPT(ARG_TEXT, "host", "HOST[,HOST...]",
             "The names by which others reach this machine (default: its host name)"),
         OPT(ARG_TEXT, "port", "PORT",
             "The API's port (default: 7400); PORT+100, +200 and +300 are used too"),
         OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The first account", .initial = "123456789012"),
         INSTALL_OPTIONS),
     .example = "--region us-east-1 --host node1.example.org",
     .check = install_check,
     .run = run_init},
    {0}};
