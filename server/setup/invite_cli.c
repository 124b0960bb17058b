/* `redoubt invite`: for each new machine a setup, which waits at this node, and the line that
 * fetches it. */
#include "server/setup/setup_cli.h"

#include "api/admin/invitation_endpoint.h"
#include "api/admin/invitations.h"
#include "base/ini_file.h"
#include "base/print.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "server/cli/admin_client.h"
#include "server/cli/client_env.h"
#include "server/cli/region_cli.h"
#include "server/config/root_credentials.h"
#include "server/setup/announce.h"
#include "server/setup/inherit.h"
#include "server/setup/invitation.h"
#include "server/setup/site.h"

#include <stdlib.h>
#include <unistd.h>

enum { GUESTS = 16 };

/* A machine that is invited. */
struct guest {
    char region[LIMIT_REGION_NAME + 1];
    bool is_new_region;
    const char *hosts;
    struct setup_address address;
};

struct invite {
    const char *ca_key;
    const char *isolated;            /* the flag; NULL: not given */
    struct credentials *credentials; /* owned; it has no keys if the node has no such file */
    char usual_ca_key[PATH_MAX];
    struct config *config; /* owned */
    struct admin_status group;
    struct region_rows others; /* owned */
    struct invitation common;  /* without a secret */
    struct guest guests[GUESTS];
    size_t n;
};

/* --- what is asked for --- */

static enum errc read_guest(const struct invite *invite, struct guest *guest, struct err *err) {
    const char *word = guest->hosts, *sign = strchr(word, '=');
    const size_t len = sign != NULL ? (size_t)(sign - word) : 0;

    if (sign == NULL) {
        (void)snprintf(guest->region, sizeof(guest->region), "%s", invite->common.region);
        return setup_address_read(word, &guest->address, err);
    }
    (void)snprintf(guest->region, sizeof(guest->region), "%.*s", (int)len, word);
    if (len > LIMIT_REGION_NAME || !region_name_is_valid(guest->region)) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: a region has a name such as us-east-1",
                       word);
    }
    guest->is_new_region = strcmp(guest->region, invite->config->region) != 0;
    guest->hosts = sign + 1;
    return setup_address_read(guest->hosts, &guest->address, err);
}

static enum errc check_guest(const struct invite *invite, const struct guest *guest,
                             struct err *err) {
    char peer[LIMIT_ADDRESS + 1];
    struct member_address member;

    if (invite->isolated != NULL && !guest->is_new_region) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--isolated is for new regions, and %s would be a node of %s: write "
                       "REGION=%s",
                       guest->address.host, guest->region, guest->address.host);
    }
    (void)setup_address_text(&guest->address, SETUP_PEER, peer);
    for (const struct guest *other = invite->guests; other < guest; other++) {
        if (guest->is_new_region && strcmp(other->region, guest->region) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s begins with one machine: invite its other nodes there",
                           guest->region);
        }
        if (strcmp(other->address.host, guest->address.host) == 0 &&
            other->address.port == guest->address.port) {
            return err_set(err, ERR_INVALID_PARAMETER, "%s is named twice", guest->address.host);
        }
    }
    for (size_t i = 0; guest->is_new_region && i < invite->others.n; i++) {
        if (strcmp(invite->others.rows[i].name, guest->region) == 0 &&
            !invite->others.rows[i].is_removed) {
            return err_set(err, ERR_RESOURCE_EXISTS,
                           "%s is a region already: invite its nodes there. If it has never "
                           "joined, first run `redoubt region remove %s`",
                           guest->region, guest->region);
        }
    }
    for (size_t i = 0; i < invite->group.status.n_members; i++) {
        if (member_address_parse(invite->group.status.members[i].address, &member) == OK &&
            strcmp(member.peer, peer) == 0) {
            return err_set(err, ERR_RESOURCE_EXISTS,
                           "%s is a node already. If it is lost, first run `redoubt node remove`",
                           guest->address.host);
        }
    }
    return OK;
}

static enum errc find_ca_key(struct invite *invite, struct err *err) {
    if (invite->ca_key == NULL && invite->config->peer_ca_key[0] != '\0') {
        invite->ca_key = invite->config->peer_ca_key;
    }
    if (invite->ca_key == NULL &&
        ini_file_beside(invite->config->path, SETUP_CA_KEY, invite->usual_ca_key, PATH_MAX) &&
        access(invite->usual_ca_key, F_OK) == 0) {
        invite->ca_key = invite->usual_ca_key;
    }
    return invite->ca_key != NULL
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "this machine does not have the authority's key (" SETUP_CA_KEY
                         "): invite on the region's first machine, or name it with --ca-key");
}

static enum errc find_own_address(struct invite *invite, struct err *err) {
    const struct node_status *status = &invite->group.status;
    struct member_address own;

    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].id == status->id &&
            member_address_parse(status->members[i].address, &own) == OK) {
            (void)snprintf(invite->common.address, sizeof(invite->common.address), "%s", own.peer);
            return OK;
        }
    }
    return err_set(err, ERR_INVALID_REQUEST,
                   "other machines have no address of this node: set [raft] listen, [raft] address "
                   "and [peer] address, and restart it");
}

/* Checks the request, and reads the state of the region. Changes nothing. */
static enum errc look(struct invite *invite, const char *config_path, struct err *err) {
    char absolute[PATH_MAX]; /* so that the folders which settings name are the same there */
    enum errc code = config_load(realpath(config_path, absolute) != NULL ? absolute : config_path,
                                 &invite->config, err);

    if (code == OK) {
        (void)snprintf(invite->common.region, sizeof(invite->common.region), "%.*s",
                       LIMIT_REGION_NAME, invite->config->region);
    }
    for (size_t i = 0; code == OK && i < invite->n; i++) {
        code = read_guest(invite, &invite->guests[i], err);
    }
    code = code == OK ? find_ca_key(invite, err) : code;
    if (code != OK) {
        return code;
    }
    code = tls_fingerprint(invite->config->peer_ca, invite->common.fingerprint, err);
    if (code == OK) {
        code = admin_client_fetch(invite->config->data, "/v1/status", NULL, NULL,
                                  &admin_status_json, &invite->group, err);
    }
    if (code == OK) {
        code = admin_client_fetch(invite->config->data, "/v1/regions", NULL, NULL,
                                  &region_rows_json, &invite->others, err);
    }
    code = code == OK ? find_own_address(invite, err) : code;
    code = code == OK ? root_credentials_load(invite->config, &invite->credentials, err) : code;
    if (code == OK && invite->isolated != NULL) {
        code = region_check_isolation(invite->config, err);
    }
    for (size_t i = 0; code == OK && i < invite->n; i++) {
        code = check_guest(invite, &invite->guests[i], err);
    }
    return code;
}

/* --- the setups --- */

static enum errc add_for_node(const struct invite *invite, struct setup *setup, struct err *err) {
    const struct admin_ask ask = {.lifetime_s = INVITATION_LIFETIME_S};
    char token[ADMIN_TOKEN_TEXT + 1] = "";
    struct buf answer;
    enum errc code = inherit_settings(setup, invite->config, err);

    buf_init(&answer, 0);
    if (code == OK) {
        code = admin_client_ask(invite->config->data, "/v1/tokens", &ask, NULL, &answer, err);
    }
    if (code == OK && !admin_text_read(&answer, "token", token, sizeof(token))) {
        code = err_set(err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    setup_add_text(setup, SETUP_FACT, "token", token);
    setup_add_text(setup, SETUP_FACT, "member", invite->common.address);
    wipe(token, sizeof(token));
    buf_fini(&answer);
    return code;
}

static void add_peer(struct setup *setup, const char *region, const char *addresses, size_t len) {
    char name[sizeof("peers ") + LIMIT_REGION_NAME];

    (void)snprintf(name, sizeof(name), "peers %.*s", LIMIT_REGION_NAME, region);
    setup_add(setup, SETUP_SETTING, name, addresses, len);
}

/* With the nodes that are invited now. */
static void add_own_region(const struct invite *invite, struct setup *setup) {
    char text[LIMIT_ADDRESS + 1];
    struct member_address member;
    struct buf list;

    buf_init(&list, LIMIT_INVITATION);
    buf_append_str(&list, invite->common.address);
    for (size_t i = 0; i < invite->group.status.n_members; i++) {
        if (member_address_parse(invite->group.status.members[i].address, &member) == OK &&
            strcmp(member.peer, invite->common.address) != 0) {
            buf_printf(&list, ",%s", member.peer);
        }
    }
    for (size_t i = 0; i < invite->n; i++) {
        if (!invite->guests[i].is_new_region) {
            buf_printf(&list, ",%s",
                       setup_address_text(&invite->guests[i].address, SETUP_PEER, text));
        }
    }
    setup->entries.failed = setup->entries.failed || list.failed;
    add_peer(setup, invite->config->region, (const char *)list.data, list.len);
    buf_fini(&list);
}

static enum errc add_for_region(const struct invite *invite, const struct guest *guest,
                                struct setup *setup, struct err *err) {
    char text[LIMIT_ADDRESS + 1];

    if (invite->isolated == NULL && invite->config->identity_home[0] != '\0') {
        setup_add_text(setup, SETUP_SETTING, "identity home", invite->config->identity_home);
    }
    add_own_region(invite, setup);
    for (size_t i = 0; i < invite->others.n; i++) {
        const struct region_row *row = &invite->others.rows[i];
        if (announce_is_for(row)) {
            add_peer(setup, row->name, row->addresses, strlen(row->addresses));
        }
    }
    for (const struct guest *other = invite->guests; other < invite->guests + invite->n; other++) {
        if (other->is_new_region && other != guest) {
            (void)setup_address_text(&other->address, SETUP_PEER, text);
            add_peer(setup, other->region, text, strlen(text));
        }
    }
    return invite->isolated != NULL
               ? OK
               : setup_add_file(setup, SETUP_ADMIN, SETUP_CA_KEY, invite->ca_key, err);
}

/* An isolated region creates its own key for the root. Other machines get this node's file. If
 * there is none, they are told who administers, because they could not find that out. */
static enum errc add_credentials(const struct invite *invite, struct setup *setup,
                                 struct err *err) {
    const struct config *config = invite->config;
    const char *account = credentials_account(invite->credentials);

    if (invite->isolated != NULL) {
        if (account == NULL) {
            return err_set(err, ERR_INVALID_REQUEST,
                           "an isolated region gets a key for the root of this region's account, "
                           "and this region has several: set it up by hand (docs/by-hand.md)");
        }
        setup_add_text(setup, SETUP_FACT, "account", account);
        return OK;
    }
    if (credentials_have_keys(invite->credentials)) {
        return setup_add_file(setup, SETUP_PRIVATE, SETUP_CREDENTIALS, config->credentials, err);
    }
    setup_add_text(setup, SETUP_SETTING, "api administrators",
                   config->administrators[0] != '\0' ? config->administrators
                   : account != NULL                 ? account
                                                     : "-");
    return OK;
}

static enum errc make_setup(const struct invite *invite, const struct guest *guest,
                            struct setup *setup, struct err *err) {
    const struct config *config = invite->config;
    enum errc code =
        setup_add_node(setup, guest->region, guest->hosts, config->peer_ca, invite->ca_key, err);

    code = code == OK ? setup_add_file(setup, SETUP_PUBLIC, SETUP_CA, config->peer_ca, err) : code;
    code = code == OK ? add_credentials(invite, setup, err) : code;
    if (code != OK) {
        return code;
    }
    return guest->is_new_region ? add_for_region(invite, guest, setup, err)
                                : add_for_node(invite, setup, err);
}

/* --- the invitations --- */

/* The server records the invitation before its file exists, so that none lacks a record. */
static enum errc leave(const char *data, const struct invitation *invitation,
                       struct invitation_row *row, const struct buf *sealed, struct err *err) {
    struct admin_ask ask = {.id = 0};
    uint8_t ticket[DIGEST_SIZE];
    struct buf description;
    enum errc code;

    invitation_ticket(invitation, ticket);
    row->id = invitation_id(ticket);
    buf_init(&description, LIMIT_ADMIN_BODY);
    json_struct_write(&description, &invitation_row_json, row);
    buf_append_u8(&description, '\0');
    ask.document = (char *)description.data;
    code = description.failed ? err_default(err, ERR_NO_MEMORY)
                              : admin_client_fetch(data, INVITATION_CREATE_PATH, &ask, NULL,
                                                   &invitation_row_json, row, err);
    code = code == OK ? act_as_owner(data, err) : code;
    code = code == OK ? invitations_put(data, ticket, row, sealed, err) : code;
    act_as_self();
    buf_fini(&description);
    return code;
}

/* `echo` is a part of the shell: the invitation is on no command line. */
static enum errc print_line(const struct guest *guest, const struct invitation *invitation,
                            struct err *err) {
    struct buf text, line;
    bool is_printed;

    buf_init(&text, INVITATION_LINE);
    buf_init(&line, INVITATION_LINE);
    invitation_write(invitation, &text);
    buf_append_str(&line, "echo ");
    shell_word_write(&line, (const char *)text.data, text.failed ? 0 : text.len - 1);
    buf_append_str(&line, " | sudo redoubt join\n");
    print(stdout, "# On %s, %s %s (good once, for an hour):\n", guest->address.host,
          guest->is_new_region ? "for the new region" : "for a new node of", guest->region);
    is_printed = !text.failed && !line.failed && print_bytes(stdout, line.data, line.len);
    buf_fini(&text);
    buf_fini(&line);
    return is_printed ? OK : err_set(err, ERR_IO, "the invitation could not be printed");
}

static enum errc invite_one(const struct invite *invite, const struct guest *guest,
                            struct err *err) {
    struct invitation invitation = invite->common;
    struct invitation_row row = {.kind = !guest->is_new_region      ? INVITATION_NODE
                                         : invite->isolated != NULL ? INVITATION_ISOLATED_REGION
                                                                    : INVITATION_REGION};
    const struct announcement news = {.region = guest->region,
                                      .address = row.address,
                                      .fingerprint = invitation.fingerprint,
                                      .is_isolated = invite->isolated != NULL};
    struct setup setup;
    struct buf sealed;
    enum errc code;

    memcpy(row.region, guest->region, sizeof(row.region));
    (void)setup_address_text(&guest->address, SETUP_PEER, row.address);
    world_random(world_system(), invitation.secret, sizeof(invitation.secret));
    setup_init(&setup);
    buf_init(&sealed, LIMIT_INVITATION);
    code = make_setup(invite, guest, &setup, err);
    code = code == OK ? invitation_seal(&invitation, &setup, &sealed, err) : code;
    setup_fini(&setup);
    if (code == OK && guest->is_new_region) {
        code = announce_here(invite->config, &news, err);
    }
    code = code == OK ? leave(invite->config->data, &invitation, &row, &sealed, err) : code;
    buf_fini(&sealed);
    if (code == OK && guest->is_new_region) {
        announce_to_others(invite->config, &invite->others, &news);
    }
    code = code == OK ? print_line(guest, &invitation, err) : code;
    wipe(&invitation, sizeof(invitation));
    return code;
}

int invite_cli(const char *name, int argc, char **argv) {
    static struct invite invite;
    const char *config_path = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_NEEDED},
                                        {"ca-key", &invite.ca_key, OPTION_FREE},
                                        {"isolated", &invite.isolated, OPTION_FLAG}};
    struct err err;
    enum errc code;

    for (const char *word; (word = take_word(&argc, &argv)) != NULL;) {
        if (invite.n == GUESTS) {
            print(stderr, "redoubt: invite at most %d machines at once\n", GUESTS);
            return CLI_USAGE;
        }
        invite.guests[invite.n++].hosts = word;
    }
    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) || invite.n == 0) {
        return CLI_USAGE;
    }
    code = look(&invite, config_path, &err);
    for (size_t i = 0; code == OK && i < invite.n; i++) {
        code = invite_one(&invite, &invite.guests[i], &err);
    }
    region_rows_fini(&invite.others);
    credentials_free(invite.credentials);
    config_free(invite.config);
    return cli_end(code, &err);
}
