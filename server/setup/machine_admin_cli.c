/* `redoubt machine invite`, `list` and `revoke`: the commands of an administrator. */
#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "crypto/tls/tls.h"
#include "crypto/tls/tls_authorities.h"
#include "crypto/tls/tls_hosts.h"
#include "server/cli/client_bundle.h"
#include "server/cli/default_account.h"
#include "server/command/server_place.h"
#include "server/command/signed_client.h"
#include "server/setup/machine_invitation.h"
#include "server/setup/machine_role.h"

#include <stdlib.h>

enum { PROBE_MS = 3000 };

/* --- the endpoints and the authorities --- */

/* A URL for all regions gets the region that the machine calls first. */
static enum errc take_public_urls(struct cli *cli, const char *urls, struct endpoints *ret,
                                  struct err *err) {
    const char *region = arg_given(cli, "region") ? arg_text(cli, "region") : cli->server.region;
    const enum errc code = endpoints_add(ret, urls, err);

    for (size_t i = 0; code == OK && i < ret->n; i++) {
        if (ret->all[i].region[0] == '\0') {
            (void)snprintf(ret->all[i].region, sizeof(ret->all[i].region), "%s", region);
        }
    }
    return code;
}

/* Sets *ret_response to the owned response of ListEndpoints, if the command needs one. */
static enum errc find_endpoints(struct cli *cli, struct machine_invitation *invitation,
                                json_t **ret_response, struct err *err) {
    struct endpoints *ret = &invitation->endpoints;
    size_t n = 0;
    char *const *urls = arg_words(cli, "url", &n);
    struct http_url url;
    struct err why;

    for (size_t i = 0; i < n; i++) {
        if (endpoints_add(ret, urls[i], &why) != OK) {
            return cli_usage(cli, err, "--url: %s", why.message);
        }
    }
    /* With --url the command needs no permission to list endpoints, so it may do without them. */
    if (n > 0) {
        (void)!client_bundle_fetch(&cli->server, ret_response, &why);
        return OK;
    }
    client_bundle_await(&cli->server, NULL);
    enum errc code = server_call(&cli->server, "ListEndpoints", NULL, ret_response, err);
    const json_t *response = *ret_response;

    if (code == OK && member_text(response, "public_urls")[0] != '\0' && !arg_on(cli, "nodes")) {
        return take_public_urls(cli, member_text(response, "public_urls"), ret, err);
    }
    invitation->follows_nodes = true;
    if (code == OK && member_text(response, "missing")[0] != '\0') {
        print(stderr,
              "redoubt: %s did not answer, so the machine will learn those endpoints only when it "
              "renews its certificate. To name all endpoints yourself, use --url.\n",
              member_text(response, "missing"));
    }
    if (code == OK && endpoints_add(ret, member_text(response, "endpoints"), &why) != OK) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "the nodes' endpoints cannot be used: %.600s. Name them with --url",
                       why.message);
    }
    if (code == OK && http_url_read(ret->all[0].url, &url, NULL) == OK && url.is_loopback) {
        print(stderr,
              "redoubt: only the node's own machine can reach %s. For another machine, use --url, "
              "or set [api] url.\n",
              ret->all[0].url);
    }
    return code;
}

/* Moves the endpoints of `region` to the front, and otherwise keeps the order. */
static size_t prefer_region(struct endpoints *endpoints, const char *region) {
    size_t n = 0;

    for (size_t i = 0; i < endpoints->n; i++) {
        if (strcmp(endpoints->all[i].region, region) == 0) {
            const struct endpoint preferred = endpoints->all[i];

            memmove(&endpoints->all[n + 1], &endpoints->all[n], (i - n) * sizeof(preferred));
            endpoints->all[n++] = preferred;
        }
    }
    return n;
}

static enum errc probe(const struct endpoint *endpoint, const struct buf *authorities,
                       struct err *err) {
    const struct http_tls tls = {.authorities = *authorities};
    struct endpoint copy = *endpoint;
    bool is_ready = false;

    return endpoint_probe(&copy, &(struct http_call){.tls = &tls, .timeout_ms = PROBE_MS},
                          &is_ready, err);
}

/* The system's authorities do not fit into a line. The machine adds them after it has enrolled. */
static enum errc pin_stored(const char *list, struct buf *out, struct err *err) {
    char *pinned = calloc(1, AUTHORITIES_TEXT);
    const char *word;
    size_t len;

    if (pinned == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    while (tls_hosts_next(&list, &word, &len)) {
        if (strncmp(word, AUTHORITY_SYSTEM, len) != 0) {
            (void)!tls_authorities_add(pinned, word, len);
        }
    }
    const enum errc code = tls_authorities_write(pinned, out, err);

    free(pinned);
    return code;
}

/* Returns the file of authorities with which this command itself would reach the API, or NULL. */
static const char *usual_authority(const struct cli *cli) {
    return cli->server.config != NULL ? server_place_authority(cli->server.config)
                                      : signed_client_ca();
}

/* Chooses the CA certificates that the invitation carries, by connecting to the first HTTPS
 * endpoint. Without --ca, the invitation carries none if the system's CAs trust that endpoint. */
static enum errc find_authorities(struct cli *cli, struct machine_invitation *invitation,
                                  const json_t *listed, struct err *err) {
    const struct endpoints *endpoints = &invitation->endpoints;
    const struct endpoint *first = endpoints->all;
    const char *ca = arg_text(cli, "ca");
    struct err why;

    while (first < endpoints->all + endpoints->n && strncasecmp(first->url, "https:", 6) != 0) {
        first++;
    }
    if (first == endpoints->all + endpoints->n ||
        (ca == NULL && probe(first, &invitation->authorities, &why) == OK)) {
        return OK;
    }
    if (ca == NULL && member_text(listed, "stored_authorities")[0] != '\0') {
        if (pin_stored(member_text(listed, "authorities"), &invitation->authorities, err) != OK) {
            return err->code;
        }
    } else if (ca == NULL) {
        ca = usual_authority(cli);
    }
    if (ca != NULL && tls_file_read(ca, &invitation->authorities, &why) != OK) {
        return err_set(err, why.code,
                       "the authority cannot be pinned: %.600s. Use --ca with a file that has only "
                       "the authority of the endpoints",
                       why.message);
    }
    if (invitation->authorities.len == 0 || probe(first, &invitation->authorities, &why) != OK) {
        print(stderr,
              "redoubt: %s cannot be reached from this machine: %s. If the invited machine cannot "
              "reach it either, invite it again with --url or --ca.\n",
              first->url, why.message);
    }
    return OK;
}

/* --- machine invite --- */

static enum errc check_invite(struct cli *cli, struct err *err) {
    size_t n = 0;
    char *const *secrets = arg_words(cli, "secret", &n);

    for (size_t i = 0; i < n; i++) {
        if (!machine_role_secret_is_valid(secrets[i])) {
            return cli_usage(cli, err,
                             "--secret %s: must be the name of a secret, or a pattern such as "
                             "'app/*', without a key or an ARN",
                             secrets[i]);
        }
    }
    return machine_name_is_valid(arg_text(cli, "name"))
               ? OK
               : cli_usage(cli, err, "a machine's name must have " MACHINE_NAME_RULE);
}

/* Builds the whole line, so that nothing is changed on the server unless the line can be printed.
 */
static enum errc prepare_line(struct cli *cli, const char *account, struct buf *line,
                              struct err *err) {
    AUTO(machine_invitation_release)
    struct machine_invitation *invitation = machine_invitation_new();
    const char *region = arg_text(cli, "region");
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];

    if (invitation == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    AUTO(json_text_release) json_t *listed = NULL;
    enum errc code = find_endpoints(cli, invitation, &listed, err);

    if (code != OK) {
        return code;
    }
    if (region != NULL && prefer_region(&invitation->endpoints, region) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "no endpoint is known for the region %s. Name one with --url %s=URL", region,
                       SHELL(region));
    }
    region = invitation->endpoints.all[0].region;
    region = region[0] != '\0' ? region : cli->server.region;
    world_random(world_system(), invitation->ticket, sizeof(invitation->ticket));
    digest_sha256(invitation->ticket, sizeof(invitation->ticket), digest);
    hex_encode(digest, sizeof(digest), hex);
    machine_arn_write(region, account, arg_text(cli, "name"), invitation->arn);
    member_set_text(cli->request, "account", account);
    member_set_text(cli->request, "first_region", region);
    member_set_text(cli->request, "ticket_sha256", hex);
    member_set(cli->request, "lifetime", json_integer(arg_number(cli, "lifetime")));
    member_set(cli->request, "expires_in", json_integer(arg_number(cli, "expires")));
    code = find_authorities(cli, invitation, listed, err);
    return code == OK ? machine_invitation_write(invitation, line, err) : code;
}

/* The printed command passes the invitation through `echo`. That is a shell builtin, so the
 * invitation does not show up in the process list. */
static void print_invitation(struct cli *cli, json_t *machine, const char *line) {
    char expires[ISO_TIME];

    if (cli->is_json) {
        member_set_text(machine, "invitation", line);
        out_json(cli, machine);
        return;
    }
    iso_time(member_int(machine, "expires_ms"), expires);
    print(stderr, "Paste this line on %s. It works once, until %s.\n", member_text(machine, "name"),
          expires);
    print(stdout, "echo '%s' | sudo redoubt machine enrol\n", line);
}

/* The role is extended last, so that a refused invitation gives no existing machine more rights. */
static enum errc run_invite(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *machine = NULL;
    AUTO(buf_fini) struct buf line;
    const char *role = arg_text(cli, "role");
    char account[LIMIT_ACCOUNT + 1];
    size_t n = 0;
    char *const *secrets = arg_words(cli, "secret", &n);
    enum errc code = default_account(cli, account, err);

    buf_init(&line, MACHINE_INVITATION_LINE);
    code = code == OK ? prepare_line(cli, account, &line, err) : code;
    code = code == OK && n > 0 ? machine_role_create(cli, account, role, err) : code;
    if (code == OK) {
        code = server_call(&cli->server, "InviteMachine", cli->request, &machine, err);
    }
    code = code == OK && n > 0 ? machine_role_allow(cli, account, role, secrets, n, err) : code;
    if (code == OK) {
        print_invitation(cli, machine, (const char *)line.data);
    }
    return code;
}

/* --- machine list and revoke --- */

static enum errc run_list(struct cli *cli, struct err *err) {
    struct pager pager = {
        .operation = "ListMachines", .list = "machines", .columns = cli->command->columns};
    const enum errc code = pager_run(cli, &pager, err);

    if (code == OK && pager.n_rows == 0 && !cli->is_json) {
        print(stdout, "There are no machines. To add one: redoubt machine invite\n");
    }
    return code;
}

static enum errc run_revoke(struct cli *cli, struct err *err) {
    char account[LIMIT_ACCOUNT + 1];
    const enum errc code = default_account(cli, account, err);

    if (code != OK) {
        return code;
    }
    member_set_text(cli->request, "account", account);
    return cli_plain(cli, err);
}

#define OPERAND_NAME OPERAND(ARG_TEXT, "name", "NAME", "The machine", .member = "name")

const struct command machine_admin_commands[] = {
    {.words = "machine invite",
     .works_anywhere = true,
     .summary = "Print the line that enrols a machine for a role",
     .description =
         "Paste the line on the machine. It works once, and carries the public URL or else those "
         "of all nodes, and the authorities of their certificates. It replaces an unused "
         "invitation of that name.",
     .args = ARGS(
         OPERAND_NAME,
         OPT(ARG_TEXT, "role", "ROLE", "The machine's role", IS_REQUIRED, .member = "role"),
         OPT(ARG_TEXT, "secret", "NAME",
             "Create or extend the role so that it may read this secret or pattern", IS_REPEATED),
         OPT(ARG_DURATION, "lifetime", "DURATION", "The lifetime of each certificate",
             .initial = "7d", .min = 10, .max = 90 * 86400LL),
         OPT(ARG_DURATION, "expires", "DURATION", "The lifetime of the invitation", .initial = "1h",
             .min = 1, .max = 7 * 86400LL),
         OPT(ARG_REGION, "region", "REGION", "The region that the machine calls first"),
         OPT(ARG_TEXT, "url", "URL", "An endpoint, as REGION=URL, instead of the deployment's",
             IS_REPEATED, .group = 1),
         OPT_SWITCH("nodes", "Use the nodes' own URLs, although there is a public URL", .group = 1),
         OPT(ARG_FILE, "ca", "FILE", "The authorities that sign the endpoints' certificates"),
         OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "web1 --role web --secret app/db",
     .check = check_invite,
     .run = run_invite},
    {.words = "machine list",
     .works_anywhere = true,
     .summary = "List the invited and enrolled machines",
     .args = ARGS(OPT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "--json",
     .run = run_list,
     .columns = COLUMNS(COL("MACHINE", "name"), COL("ACCOUNT", "account"), COL("ROLE", "role"),
                        COL("STATE", "state"), COL_AS("RENEWED", "renewed_ms", COLUMN_TIME),
                        COL_AS("EXPIRES", "expires_ms", COLUMN_TIME), COL("ADDRESS", "address"),
                        COL("ENDPOINTS", "endpoint_state"))},
    {.words = "machine revoke",
     .works_anywhere = true,
     .summary = "End a machine's invitation, certificates and sessions, in every region",
     .args = ARGS(OPERAND_NAME, OPT_DEFAULT_ACCOUNT, OPT_SERVER, OPT_JSON),
     .example = "web1",
     .run = run_revoke,
     .operation = "RevokeMachine",
     .success = "Revoked {name}. Rotate the secrets that it has read if it may be compromised."},
    {0}};
