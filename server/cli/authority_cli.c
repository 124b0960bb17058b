/* `redoubt authority add`, `remove` and `list`: the certificate authorities that clients trust for
 * the API (docs/endpoint.md). They are stored settings, which these commands write. */
#include "api/public_endpoint.h"
#include "base/print.h"
#include "crypto/tls/tls_hosts.h"
#include "server/cli/client_bundle.h"
#include "server/cli/settings_cli.h"

#include <stdlib.h>

static bool is_word(const char *text) {
    return strcmp(text, AUTHORITY_DEPLOYMENT) == 0 || strcmp(text, AUTHORITY_SYSTEM) == 0;
}

/* Sets *ret to an owned object with the stored value for each id. If none is stored, the object has
 * the default, the deployment's authority. */
static enum errc read_stored(struct cli *cli, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(&cli->server, "ListSettings", NULL, &response, err);
    const json_t *row;
    size_t i;

    *ret = json_object();
    json_array_foreach(code == OK ? member_get(response, "settings") : NULL, i, row) {
        if (setting_is_authority(member_text(row, "name"))) {
            member_set_text(*ret, member_text(row, "name") + strlen(SETTING_AUTHORITY),
                            member_text(row, "value"));
        }
    }
    if (json_object_size(*ret) == 0) {
        member_set_text(*ret, AUTHORITY_DEPLOYMENT, AUTHORITY_TRUSTED);
    }
    return code;
}

/* `value` is NULL to remove the authority. */
static void set_value(json_t *values, const char *id, const char *value) {
    char name[sizeof(SETTING_AUTHORITY) + 64];

    (void)snprintf(name, sizeof(name), SETTING_AUTHORITY "%.63s", id);
    member_set(values, name, value != NULL ? json_string(value) : json_null());
}

static json_t *describe(const char *id, const char *value) {
    struct tls_authority authority = {.subject = "the deployment's own authority"};
    const char *word = is_word(id) ? id : value;

    if (strcmp(id, AUTHORITY_DEPLOYMENT) != 0 &&
        !tls_authority_describe(word, strlen(word), &authority)) {
        authority = (struct tls_authority){.subject = "unreadable"};
    }
    json_t *row = MEMBERS("id", id, "subject", authority.subject);

    if (authority.ends_s != 0) {
        member_set(row, "expires_ms", json_integer(authority.ends_s * 1000));
    }
    return row;
}

static enum errc send(struct cli *cli, const json_t *values, const char *how, struct err *err) {
    AUTO(json_text_release) json_t *changes = json_array();
    const enum errc code = settings_send(cli, SETTINGS_OF_ALL, values, how, changes, err);
    char path[PATH_MAX];

    if (code == OK) {
        (void)client_bundle_store(&cli->server, path);
    }
    return code;
}

/* --- add --- */

/* Adds the file's root certificates to `added`. Most clients do not accept any other kind. */
static enum errc read_roots(const char *path, json_t *added, struct err *err) {
    char *list = calloc(1, AUTHORITIES_TEXT);
    const enum errc code =
        list != NULL ? tls_authorities_read(path, list, err) : err_default(err, ERR_NO_MEMORY);
    const char *rest = list, *word;
    struct tls_authority authority;
    size_t len;

    while (code == OK && tls_hosts_next(&rest, &word, &len)) {
        if (tls_authority_describe(word, len, &authority) && authority.is_root) {
            member_set(added, authority.id,
                       is_word(authority.id) ? json_string(AUTHORITY_TRUSTED)
                                             : json_stringn(word, len));
        }
    }
    free(list);
    return code == OK && json_object_size(added) == 0
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "%s has no root certificate. Name the authority's self-signed "
                         "certificate. Intermediate certificates belong after each node's own, in "
                         "the same file",
                         path)
               : code;
}

static enum errc run_add(struct cli *cli, struct err *err) {
    const char *given = arg_text(cli, "authority"), *id;
    AUTO(json_text_release) json_t *added = json_object();
    AUTO(json_text_release) json_t *values = json_object();
    AUTO(json_text_release) json_t *stored = NULL;
    AUTO(json_text_release) json_t *result = json_pack("{s:[]}", "authorities");
    enum errc code = is_word(given) ? OK : read_roots(given, added, err);
    json_t *value;

    if (is_word(given)) {
        member_set_text(added, given, AUTHORITY_TRUSTED);
    }
    code = code == OK ? read_stored(cli, &stored, err) : code;
    if (code != OK) {
        return code;
    }
    /* The default ends with the first stored authority, so it is stored too. */
    if (json_object_size(stored) == 1 && member_get(stored, AUTHORITY_DEPLOYMENT) != NULL) {
        set_value(values, AUTHORITY_DEPLOYMENT, AUTHORITY_TRUSTED);
    }
    json_object_foreach(added, id, value) {
        set_value(values, id, json_string_value(value));
    }
    code = send(cli, values, "", err);
    json_object_foreach(code == OK ? added : NULL, id, value) {
        json_t *row = describe(id, json_string_value(value));

        print(cli_notes(cli), "Machines now learn to trust %s (%s).\n", id,
              member_text(row, "subject"));
        CHECK(json_array_append_new(member_get(result, "authorities"), row) == 0);
    }
    if (code == OK && cli->is_json) {
        out_json(cli, result);
    }
    return code;
}

/* --- remove --- */

static enum errc run_remove(struct cli *cli, struct err *err) {
    const char *id = arg_text(cli, "id");
    AUTO(json_text_release) json_t *values = json_object();
    AUTO(json_text_release) json_t *stored = NULL;
    enum errc code = read_stored(cli, &stored, err);

    if (code == OK && json_object_get(stored, id) == NULL) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND,
                       "no authority has the id %.64s. See `redoubt authority list`", id);
    }
    if (code == OK && json_object_size(stored) == 1) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "%s is the only authority. Add another one with `redoubt authority add`",
                       id);
    }
    set_value(values, id, NULL);
    code = code == OK
               ? send(cli, values, arg_on(cli, HOW_ACCEPT_LOCKOUT) ? HOW_ACCEPT_LOCKOUT : "", err)
               : code;
    if (code == OK) {
        print(cli_notes(cli), "Machines now stop trusting %s.\n", id);
    }
    if (code == OK && cli->is_json) {
        out_text(cli, "id", id);
    }
    return code;
}

/* --- list --- */

static enum errc print_bundle(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(buf_fini) struct buf pem;
    enum errc code = client_bundle_fetch(&cli->server, &response, err);

    buf_init(&pem, LIMIT_PEM);
    code =
        code == OK ? tls_authorities_write(member_text(response, "authorities"), &pem, err) : code;
    if (code == OK && pem.len == 0) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND,
                       "the authority of the API's certificate is not known. Add it with `redoubt "
                       "authority add`");
    }
    return code != OK || print_bytes(stdout, pem.data, pem.len)
               ? code
               : err_set(err, ERR_IO, "cannot write to standard output");
}

static enum errc run_list(struct cli *cli, struct err *err) {
    struct pager pager = {.list = "authorities", .columns = cli->command->columns};
    AUTO(json_text_release) json_t *stored = NULL;
    const char *id;
    json_t *value;

    if (arg_on(cli, "pem")) {
        return print_bundle(cli, err);
    }
    if (read_stored(cli, &stored, err) != OK) {
        return err->code;
    }
    json_object_foreach(stored, id, value) {
        AUTO(json_text_release) json_t *row = describe(id, json_string_value(value));

        pager_add(cli, &pager, row);
    }
    pager_end(cli, &pager);
    return OK;
}

const struct command authority_commands[] = {
    {.words = "authority add",
     .works_anywhere = true,
     .summary = "Let machines trust a further authority for the API's certificates",
     .description = "Do this before a node or a balancer gets a certificate from that authority. "
                    "The word system stands for the authorities of each machine's operating "
                    "system, and the word deployment for Redoubt's own.",
     .args = ARGS(
         OPERAND(ARG_FILE, "authority", "FILE", "Its root certificate, or one of the two words"),
         OPT_SERVER, OPT_JSON),
     .example = "company-ca.crt\nsystem",
     .run = run_add},
    {.words = "authority remove",
     .works_anywhere = true,
     .summary = "Let machines stop trusting an authority for the API's certificates",
     .description = "The command is refused while a node has a certificate from that authority, "
                    "or a machine has not learned the others.",
     .args = ARGS(OPERAND(ARG_TEXT, "id", "ID", "An id from `redoubt authority list`"),
                  OPT_ACCEPT_LOCKOUT, OPT_SERVER, OPT_JSON),
     .example = "deployment",
     .run = run_remove},
    {.words = "authority list",
     .works_anywhere = true,
     .summary = "List the authorities that clients should trust",
     .args = ARGS(OPT_SWITCH("pem", "Print their certificates, for a client's AWS_CA_BUNDLE"),
                  OPT_SERVER, OPT_JSON),
     .example = "--pem",
     .run = run_list,
     .columns = COLUMNS(COL("ID", "id"), COL_AS("EXPIRES", "expires_ms", COLUMN_TIME),
                        COL("SUBJECT", "subject"))},
    {0}};
