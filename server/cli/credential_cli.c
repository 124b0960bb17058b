/* Commands that create a credentials file or certificates, for a deployment that is set up by hand.
 * They need no server. */
#include "base/print.h"
#include "base/world.h"
#include "crypto/sigv4/credentials.h"
#include "crypto/tls/tls.h"
#include "server/command/command.h"

static enum errc create_credentials(struct cli *cli, struct err *err) {
    return credentials_create(arg_text(cli, "out"), arg_text(cli, "account"), world_system(), err);
}

static enum errc create_authority(struct cli *cli, struct err *err) {
    char fingerprint[65];
    enum errc code = tls_ca_create(arg_text(cli, "cert"), arg_text(cli, "key"), err);

    if (code == OK) {
        code = tls_fingerprint(arg_text(cli, "cert"), fingerprint, err);
    }
    if (code == OK && cli->is_json) {
        out_text(cli, "sha256", fingerprint);
    } else if (code == OK) {
        print(stdout, "sha256 fingerprint %s\n", fingerprint);
    }
    return code;
}

static enum errc create_peer_certificate(struct cli *cli, struct err *err) {
    const struct tls_order order = {.ca_cert_path = arg_text(cli, "ca-cert"),
                                    .ca_key_path = arg_text(cli, "ca-key"),
                                    .region = arg_text(cli, "region"),
                                    .node = arg_id(cli, "node"),
                                    .is_witness = arg_on(cli, "witness"),
                                    .generation = (uint64_t)arg_number(cli, "generation")};

    return tls_pair_create(&order, arg_text(cli, "cert"), arg_text(cli, "key"), err);
}

static enum errc create_api_certificate(struct cli *cli, struct err *err) {
    const struct tls_order order = {.ca_cert_path = arg_text(cli, "ca-cert"),
                                    .ca_key_path = arg_text(cli, "ca-key"),
                                    .region = "api",
                                    .hosts = arg_text(cli, "host")};

    return tls_pair_create(&order, arg_text(cli, "cert"), arg_text(cli, "key"), err);
}

#define OPT_AUTHORITY                                                                              \
    OPT(ARG_FILE, "ca-cert", "FILE", "The certificate of the authority", IS_REQUIRED),             \
        OPT(ARG_FILE, "ca-key", "FILE", "The private key of the authority", IS_REQUIRED)
#define OPT_NEW_PAIR                                                                               \
    OPT(ARG_FILE, "cert", "FILE", "Where to write the certificate", IS_REQUIRED),                  \
        OPT(ARG_FILE, "key", "FILE", "Where to write its private key", IS_REQUIRED)

const struct command credential_commands[] = {
    {.words = "user init",
     .summary = "Create a credentials file with one root access key for an account",
     .args =
         ARGS(OPT(ARG_FILE, "out", "FILE", "The file to create", IS_REQUIRED),
              OPT(ARG_TEXT, "account", "ACCOUNT", "The account, as twelve digits", IS_REQUIRED)),
     .example = "--out credentials --account 123456789012",
     .run = create_credentials},
    {.words = "region ca",
     .summary = "Create the certificate authority of a deployment, and print its fingerprint",
     .args = ARGS(OPT_NEW_PAIR, OPT_JSON),
     .example = "--cert ca.crt --key ca.key",
     .run = create_authority},
    {.words = "region cert",
     .summary = "Create the certificate of a region, or of one of its nodes",
     .args = ARGS(OPT_AUTHORITY, OPT(ARG_REGION, "region", "NAME", "The region", IS_REQUIRED),
                  OPT(ARG_ID, "node", "ID", "The node, as `redoubt node id` prints it"),
                  OPT_SWITCH("witness", "The region is a witness"),
                  OPT(ARG_NUMBER, "generation", "N",
                      "The generation of a site that has replaced a lost one, as `redoubt status "
                      "--json` shows it",
                      .min = 0, .max = TLS_GENERATION_MAX),
                  OPT_NEW_PAIR),
     .example = "--ca-cert ca.crt --ca-key ca.key --region us-east-1 --cert n.crt --key n.key",
     .run = create_peer_certificate},
    {.words = "region api-cert",
     .summary = "Create a certificate for the API",
     .args = ARGS(
         OPT_AUTHORITY,
         OPT(ARG_TEXT, "host", "NAME,...", "The names and addresses that clients use", IS_REQUIRED),
         OPT_NEW_PAIR),
     .example = "--ca-cert ca.crt --ca-key ca.key --host db1 --cert a.crt --key a.key",
     .run = create_api_certificate},
    {0},
};
