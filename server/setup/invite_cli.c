/* `redoubt invite`: builds the settings and files of each new machine (setup.h) and stores them on
 * this node. Prints the command line with which the machine fetches them. */
#include "api/invitations.h"
#include "api/rekey_order.h"
#include "api/status/overview_judge.h"
#include "base/ini_file.h"
#include "base/print.h"
#include "base/shell.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "server/cli/client_env.h"
#include "server/cli/region_cli.h"
#include "server/command/command.h"
#include "server/command/server_place.h"
#include "server/config/root_credentials.h"
#include "server/setup/announce.h"
#include "server/setup/inherit.h"
#include "server/setup/invitation.h"
#include "server/setup/lost_site.h"
#include "server/setup/site.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { GUESTS = 16 };

struct guest {
    char region[LIMIT_REGION_NAME + 1];
    bool is_new_region, is_witness;
    uint64_t generation;
    bool is_skipped; /* it exists, and the command has --if-missing */
    const char *hosts;
    struct setup_address address;
};

struct invite {
    struct cli *cli;
    const struct config *config;
    const char *ca_key;
    bool is_isolated, replaces;
    struct overview overview;        /* read only with `replaces` */
    struct credentials *credentials; /* owned; has no keys if the node has no credentials file */
    char usual_ca_key[PATH_MAX];
    json_t *status, *regions; /* owned; the responses of ReadNode and ListRegions */
    json_t *audience;         /* owned; the rows of `regions` that are told of new regions */
    struct invitation common; /* the fields that all invitations share; the secret is not set */
    struct guest guests[GUESTS];
    size_t n;
};

/* Parses the address of the region's member `i`. Returns false if the member has no listeners. */
static bool member_at(const struct invite *invite, size_t i, struct member_address *ret) {
    const json_t *member = json_array_get(member_get(invite->status, "members"), i);

    return member_address_parse(member_text(member, "address"), ret) == OK;
}

/* --- checking the request --- */

/* A name that has had a generation needs a later one, also after its removal. */
static void choose_generation(const struct invite *invite, struct guest *guest) {
    const json_t *row = region_row_find(invite->regions, guest->region);

    if (!guest->is_new_region) {
        guest->generation = tls_cert_generation(invite->config->peer_cert);
    } else if (invite->replaces || member_int(row, "generation") != 0) {
        guest->generation = (uint64_t)lost_site_next_generation(row, world_wall_ms(world_system()));
    }
}

static enum errc check_replacement(const struct invite *invite, struct guest *guest,
                                   struct err *err) {
    const json_t *row = region_row_find(invite->regions, guest->region);

    if (!guest->is_new_region || !region_row_is_trusted(row)) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "--replace needs REGION=HOST, and %s is not a witness or a trusted peer of %s. "
            "`redoubt region list` shows them",
            guest->region, invite->config->region);
    }
    if (guest->is_witness && !member_bool(row, "witness")) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is a full site, so a witness cannot replace it", guest->region);
    }
    guest->is_witness = member_bool(row, "witness");
    return lost_site_check(&invite->overview, guest->region,
                           member_text(invite->regions, "identity_home"), err);
}

static enum errc read_guest(const struct invite *invite, struct guest *guest, struct err *err) {
    const char *word = guest->hosts, *sign = strchr(word, '=');
    const size_t len = sign != NULL ? (size_t)(sign - word) : 0;

    guest->is_witness = arg_on(invite->cli, "witness");
    if (sign == NULL) {
        (void)snprintf(guest->region, sizeof(guest->region), "%s", invite->common.region);
        return setup_address_read(word, &guest->address, err);
    }
    (void)snprintf(guest->region, sizeof(guest->region), "%.*s", (int)len, word);
    if (len > LIMIT_REGION_NAME || !region_name_is_valid(guest->region)) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: the region must have %s", word,
                       args_explain_region(guest->region, (char[REGION_ADVICE]){""}));
    }
    guest->is_new_region = strcmp(guest->region, invite->config->region) != 0;
    guest->hosts = peer_addresses_bare(sign + 1);
    guest->is_witness = guest->is_witness || peer_addresses_are_of_witness(sign + 1);
    if (guest->is_witness && invite->is_isolated) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: a witness cannot be --isolated", word);
    }
    return setup_address_read(guest->hosts, &guest->address, err);
}

static enum errc check_guest(const struct invite *invite, const struct guest *guest,
                             struct err *err) {
    char peer[LIMIT_ADDRESS + 1];
    struct member_address member;
    const json_t *row;
    size_t i;

    if ((invite->is_isolated || guest->is_witness) && !guest->is_new_region) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is for new regions, and %s would be a node of %s: write "
                       "REGION=%s",
                       guest->is_witness ? "--witness" : "--isolated", guest->address.host,
                       guest->region, guest->address.host);
    }
    if (guest->is_witness && invite->config->identity_home[0] == '\0') {
        return err_set(err, ERR_INVALID_REQUEST,
                       "%s shares its identities with no other region, so it "
                       "can have no failover group and no witness: set [identity] home",
                       invite->config->region);
    }
    (void)setup_address_text(&guest->address, SETUP_PEER, peer);
    for (const struct guest *other = invite->guests; other < guest; other++) {
        if (guest->is_new_region && strcmp(other->region, guest->region) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the new region %s begins with one machine. Invite its other nodes from "
                           "that machine after it has joined",
                           guest->region);
        }
        if (strcmp(other->address.host, guest->address.host) == 0 &&
            other->address.port == guest->address.port) {
            return err_set(err, ERR_INVALID_PARAMETER, "%s is named twice", guest->address.host);
        }
    }
    json_array_foreach(member_get(invite->regions, "regions"), i, row) {
        /* A new machine may take the place of a lost witness, which has nothing of its own. */
        if (guest->is_new_region && !invite->replaces && member_is(row, "name", guest->region) &&
            !member_bool(row, "removed") &&
            !(guest->is_witness && member_bool(row, "witness") &&
              !arg_on(invite->cli, "if-missing"))) {
            (void)err_set(err, ERR_RESOURCE_EXISTS,
                          "region %s already exists: to add nodes, run `redoubt invite` on its "
                          "first machine. If the site is lost, add --replace to keep its name.",
                          guest->region);
            return err_advise(err, ADVICE_REGION_EXISTS, invite->config->region, "region remove %s",
                              guest->region);
        }
    }
    json_array_foreach(member_get(invite->status, "members"), i, row) {
        if (member_at(invite, i, &member) && strcmp(member.peer, peer) == 0) {
            (void)err_set(err, ERR_RESOURCE_EXISTS, "%s is a node already.", guest->address.host);
            return err_advise(err, ADVICE_NODE_EXISTS, invite->config->region, "node remove %s",
                              member_text(row, "id"));
        }
    }
    return OK;
}

static enum errc find_ca_key(struct invite *invite, struct err *err) {
    AUTO(rekey_message_fini) struct rekey_message rekeying;

    if (rekey_message_load(invite->config->data, &rekeying) && rekeying.stage != REKEY_DONE &&
        strcmp(invite->config->peer_ca, invite->config->authority.configured) != 0) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "no node can join while the authority is being replaced. Finish that first, "
                       "as `redoubt status` says");
    }
    if (invite->ca_key == NULL && access(invite->config->peer_ca_key, F_OK) == 0) {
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
                         "). Run this command on the region's first machine, or name the key with "
                         "--ca-key%s",
                         invite->replaces && !invite->config->renews
                             ? ". If another tool creates the certificates, as the Helm chart "
                               "does, run `redoubt region retire REGION` instead"
                             : "");
}

static enum errc find_own_address(struct invite *invite, struct err *err) {
    struct member_address own;
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(invite->status, "members"), i, row) {
        if (member_is(row, "id", member_text(invite->status, "node")) &&
            member_at(invite, i, &own)) {
            (void)snprintf(invite->common.address, sizeof(invite->common.address), "%s", own.peer);
            return OK;
        }
    }
    return err_set(
        err, ERR_INVALID_REQUEST,
        "this node has no address that other machines can reach: set [raft] listen, [raft] address "
        "and [peer] address, and restart it");
}

/* The list of members comes from the leader, because this node may not have applied the removal of
 * a node whose address is being invited again. */
static enum errc read_nodes(struct invite *invite, struct server *server, struct err *err) {
    AUTO(json_text_release) json_t *leader = NULL;
    enum errc code = server_call(server, "ReadNode", NULL, &invite->status, err);

    code = code == OK ? server_call(server, "ListNodes", NULL, &leader, err) : code;
    if (code == OK &&
        json_object_set(invite->status, "members", json_object_get(leader, "members")) != 0) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static enum errc read_overview(struct invite *invite, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_call(&invite->cli->server, "ReadStatus", NULL, &response, err);

    return code == OK ? members_read(response, &overview_json, &invite->overview, err) : code;
}

/* Checks the request, and reads the state of the region. Changes nothing. */
static enum errc check_request(struct invite *invite, struct err *err) {
    struct server *server = &invite->cli->server;
    enum errc code = OK;

    (void)snprintf(invite->common.region, sizeof(invite->common.region), "%.*s", LIMIT_REGION_NAME,
                   server->region);
    for (size_t i = 0; code == OK && i < invite->n; i++) {
        code = read_guest(invite, &invite->guests[i], err);
    }
    code = code == OK ? find_ca_key(invite, err) : code;
    if (code == OK) {
        code = tls_fingerprint(invite->config->peer_ca, invite->common.fingerprint, err);
    }
    code = code == OK ? read_nodes(invite, server, err) : code;
    code = code == OK ? server_call(server, "ListRegions", NULL, &invite->regions, err) : code;
    code = code == OK ? find_own_address(invite, err) : code;
    code = code == OK ? root_credentials_load(invite->config, &invite->credentials, err) : code;
    code = code == OK && invite->is_isolated ? region_check_isolation(server, err) : code;
    code = code == OK && invite->replaces ? read_overview(invite, err) : code;
    for (size_t i = 0; code == OK && i < invite->n; i++) {
        struct guest *guest = &invite->guests[i];

        choose_generation(invite, guest);
        code = invite->replaces ? check_replacement(invite, guest, err) : OK;
        code = code == OK ? check_guest(invite, guest, err) : code;
        guest->is_skipped = code == ERR_RESOURCE_EXISTS && arg_on(invite->cli, "if-missing");
        code = guest->is_skipped ? OK : code;
    }
    return code;
}

/* --- the setups --- */

static enum errc add_for_node(const struct invite *invite, struct setup *setup, struct err *err) {
    AUTO(json_text_release) json_t *request = json_object();
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code = inherit_settings(setup, invite->config, err);

    member_set(request, "lifetime", json_integer(INVITATION_LIFETIME_S));
    if (code == OK) {
        code = server_call(&invite->cli->server, "CreateJoinToken", request, &response, err);
    }
    setup_add_text(setup, SETUP_FACT, "token", member_text(response, "token"));
    setup_add_text(setup, SETUP_FACT, "member", invite->common.address);
    return code;
}

/* The first entry for a region wins. */
static void add_peer(struct setup *setup, const char *region, bool is_witness,
                     const char *addresses, uint64_t generation) {
    char name[sizeof("peers ") + LIMIT_REGION_NAME];
    AUTO(buf_fini) struct buf value;

    buf_init(&value, LIMIT_INVITATION);
    buf_printf(&value, "%s%s", is_witness ? WITNESS_PREFIX : "", addresses);
    if (generation != 0) {
        buf_printf(&value, PEER_GENERATION_MARK "%" PRIu64, generation);
    }
    (void)snprintf(name, sizeof(name), "peers %.*s", LIMIT_REGION_NAME, region);
    setup->entries.failed = setup->entries.failed || value.failed;
    setup_add(setup, SETUP_SETTING, name, value.data, value.len);
}

/* Adds a row of ListRegions. A witness and an isolated region need to know no witness. */
static void add_known_peer(const struct invite *invite, const struct guest *guest,
                           const json_t *row, struct setup *setup) {
    const bool is_witness = member_bool(row, "witness");

    if (region_row_is_trusted(row) && !member_is(row, "name", guest->region) &&
        !(is_witness && (guest->is_witness || invite->is_isolated))) {
        add_peer(setup, member_text(row, "name"), is_witness, member_text(row, "addresses"),
                 (uint64_t)member_int(row, "generation"));
    }
}

/* Adds this region to the [peers] settings of a new region. The address list includes the nodes
 * that this command is inviting. */
static void add_own_region(const struct invite *invite, struct setup *setup) {
    char text[LIMIT_ADDRESS + 1];
    struct member_address member;
    struct buf list;

    buf_init(&list, LIMIT_INVITATION);
    buf_append_str(&list, invite->common.address);
    for (size_t i = 0; i < json_array_size(member_get(invite->status, "members")); i++) {
        if (member_at(invite, i, &member) && strcmp(member.peer, invite->common.address) != 0) {
            buf_printf(&list, ",%s", member.peer);
        }
    }
    for (size_t i = 0; i < invite->n; i++) {
        if (!invite->guests[i].is_new_region && !invite->guests[i].is_skipped) {
            buf_printf(&list, ",%s",
                       setup_address_text(&invite->guests[i].address, SETUP_PEER, text));
        }
    }
    buf_append_u8(&list, '\0');
    setup->entries.failed = setup->entries.failed || list.failed;
    add_peer(setup, invite->config->region, false, list.failed ? "" : (const char *)list.data,
             tls_cert_generation(invite->config->peer_cert));
    buf_fini(&list);
}

static enum errc add_for_region(const struct invite *invite, const struct guest *guest,
                                struct setup *setup, struct err *err) {
    const bool is_trusted = !invite->is_isolated && !guest->is_witness;
    const char *home = invite->config->identity_home;
    char text[LIMIT_ADDRESS + 1];
    const json_t *row;
    size_t i;

    /* A new store whose setting names its own region would begin as the home of no identities. */
    if (is_trusted && home[0] != '\0') {
        setup_add_text(setup, SETUP_SETTING, "identity home",
                       invite->replaces && strcmp(home, guest->region) == 0
                           ? member_text(invite->regions, "identity_home")
                           : home);
    }
    if (invite->replaces) {
        setup_add_text(setup, SETUP_FACT, "replaces", invite->config->region);
    }
    add_own_region(invite, setup);
    for (const struct guest *other = invite->guests; other < invite->guests + invite->n; other++) {
        if (other->is_new_region && other != guest && !other->is_skipped &&
            !(guest->is_witness && other->is_witness)) {
            add_peer(setup, other->region, other->is_witness,
                     setup_address_text(&other->address, SETUP_PEER, text), other->generation);
        }
    }
    json_array_foreach(member_get(invite->regions, "regions"), i, row) {
        add_known_peer(invite, guest, row, setup);
    }
    if (!is_trusted) {
        return OK;
    }
    if (invite->replaces && inherit_shared_settings(setup, invite->config, err) != OK) {
        return err->code;
    }
    /* If this server has no [peer] ca_key, only root may read the key in the new region too. */
    if (invite->config->peer_ca_key[0] == '\0') {
        return setup_add_file(setup, SETUP_ADMIN, SETUP_CA_KEY, invite->ca_key, err);
    }
    setup_add_text(setup, SETUP_SETTING, "peer ca_key", SETUP_CA_KEY);
    return setup_add_file(setup, SETUP_PRIVATE, SETUP_CA_KEY, invite->ca_key, err);
}

/* An isolated region creates its own root access key. Any other machine gets a copy of this node's
 * credentials file. If this node has no such file, the machine gets [api] administrators instead,
 * so that it knows which account administers the region. */
static enum errc add_credentials(const struct invite *invite, struct setup *setup,
                                 struct err *err) {
    const struct config *config = invite->config;
    const char *account = credentials_account(invite->credentials);

    if (invite->is_isolated) {
        if (account == NULL) {
            return err_set(
                err, ERR_INVALID_REQUEST,
                "an isolated region needs one account for its root access key, but this region's "
                "credentials have several. Set the new region up by hand (docs/by-hand.md)");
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
    const struct tls_order order = {.ca_cert_path = config->peer_ca,
                                    .ca_key_path = invite->ca_key,
                                    .region = guest->region,
                                    .generation = guest->generation};
    enum errc code =
        (guest->is_witness ? setup_add_witness : setup_add_node)(setup, order, guest->hosts, err);

    code = code == OK ? setup_add_file(setup, SETUP_PUBLIC, SETUP_CA, config->peer_ca, err) : code;
    code = code == OK && !guest->is_witness ? add_credentials(invite, setup, err) : code;
    if (code == OK) {
        code = guest->is_new_region ? add_for_region(invite, guest, setup, err)
                                    : add_for_node(invite, setup, err);
    }
    return code == OK && !guest->is_witness && !invite->is_isolated
               ? inherit_stored_files(setup, config, err)
               : code;
}

/* --- the invitations --- */

/* Calls CreateInvitation, which writes the audit record, before storing the invitation's file.
 * Every usable invitation therefore appears in the audit trail. */
static enum errc store_invitation(struct server *server, const struct invitation *invitation,
                                  struct invitation_row *row, const struct buf *sealed,
                                  struct err *err) {
    AUTO(json_text_release) json_t *request = json_object();
    uint8_t ticket[DIGEST_SIZE];
    AUTO(buf_fini) struct buf text;
    enum errc code;

    invitation_ticket(invitation, ticket);
    row->id = invitation_id(ticket);
    buf_init(&text, LIMIT_ADMIN_BODY);
    json_struct_write(&text, &invitation_row_json, row);
    member_set(request, "document",
               text.failed ? NULL : json_stringn((const char *)text.data, text.len));
    code = server_fetch(server, "CreateInvitation", request, &invitation_row_json, row, err);
    code = code == OK ? act_as_owner(server->config->data, err) : code;
    code = code == OK ? invitations_put(server->config->data, ticket, row, sealed, err) : code;
    act_as_self();
    return code;
}

/* The printed command passes the invitation through `echo`. That is a shell builtin, so the
 * invitation does not show up in the process list. */
static enum errc print_line(struct cli *cli, const struct guest *guest,
                            const struct invitation *invitation, struct err *err) {
    AUTO(buf_fini) struct buf text;
    AUTO(buf_fini) struct buf line;

    buf_init(&text, INVITATION_LINE);
    buf_init(&line, INVITATION_LINE);
    invitation_write(invitation, &text);
    buf_append_str(&line, "echo ");
    shell_word_write(&line, (const char *)text.data, text.failed ? 0 : text.len - 1);
    buf_append_str(&line, " | sudo redoubt join\n");
    if (text.failed || line.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (cli->is_json) {
        AUTO(json_text_release)
        json_t *row = MEMBERS("host", guest->address.host, "region", guest->region, "invitation",
                              (const char *)text.data);
        out_row(cli, row);
        return OK;
    }
    print(stdout, "# On %s, %s %s (good once, for an hour):\n", guest->address.host,
          arg_on(cli, "replace") ? "for the replacement of"
          : guest->is_witness    ? "for the witness"
          : guest->is_new_region ? "for the new region"
                                 : "for a new node of",
          guest->region);
    return print_bytes(stdout, line.data, line.len)
               ? OK
               : err_set(err, ERR_IO, "the invitation could not be printed");
}

static enum errc invite_one(const struct invite *invite, const struct guest *guest,
                            struct err *err) {
    struct invitation invitation = invite->common;
    struct invitation_row row = {.kind = !guest->is_new_region ? INVITATION_NODE
                                         : guest->is_witness   ? INVITATION_WITNESS
                                         : invite->is_isolated ? INVITATION_ISOLATED_REGION
                                                               : INVITATION_REGION};
    AUTO(json_text_release) json_t *peer = NULL;
    struct server *server = &invite->cli->server;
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
        peer =
            MEMBERS("region", guest->region, "how", invite->is_isolated ? "isolated" : "trusted");
        member_set(peer, "addresses",
                   json_sprintf("%s%s", guest->is_witness ? WITNESS_PREFIX : "", row.address));
        member_set(peer, "invited", json_true());
        member_set(peer, "generation", json_integer((json_int_t)guest->generation));
        code = server_call(server, "AddRegion", peer, NULL, err);
    }
    code = code == OK ? store_invitation(server, &invitation, &row, &sealed, err) : code;
    buf_fini(&sealed);
    if (code == OK && guest->is_new_region) {
        announce_to_peers(invite->config, invite->audience, peer, invitation.fingerprint,
                          member_int(invite->status, "level") >= LEVEL_OF_GENERATIONS);
    }
    if (code == OK && invite->replaces) {
        lost_site_describe(&invite->overview, guest->region);
    }
    code = code == OK ? print_line(invite->cli, guest, &invitation, err) : code;
    wipe(&invitation, sizeof(invitation));
    return code;
}

/* A site that has just failed to answer would only delay the command. */
static json_t *list_audience(const struct invite *invite) {
    json_t *audience = json_array(), *row;
    size_t i;

    json_array_foreach(member_get(invite->regions, "regions"), i, row) {
        const struct overview_region *region =
            judge_find_region(&invite->overview, member_text(row, "name"));

        if (region == NULL || region->answers || region->is_running) {
            CHECK(json_array_append(audience, row) == 0);
        }
    }
    return audience;
}

static enum errc run_invite(struct cli *cli, struct err *err) {
    struct invite invite = {.cli = cli,
                            .ca_key = arg_text(cli, "ca-key"),
                            .is_isolated = arg_on(cli, "isolated"),
                            .replaces = arg_on(cli, "replace")};
    char *const *machines = arg_words(cli, "machine", &invite.n);
    const char *given = arg_text(cli, "config");
    char path[PATH_MAX];
    enum errc code;

    if (invite.n > GUESTS) {
        return cli_usage(cli, err, "invite at most %d machines at once", GUESTS);
    }
    if (invite.replaces && invite.is_isolated) {
        return cli_usage(cli, err, "--replace cannot be combined with --isolated");
    }
    for (size_t i = 0; i < invite.n; i++) {
        invite.guests[i].hosts = machines[i];
    }
    /* The configuration is loaded by its absolute path, so that the folders in inherited settings
     * are absolute too. */
    code = server_open_local(&cli->server, realpath(given, path) != NULL ? path : given, err);
    invite.config = cli->server.config;
    code = code == OK ? check_request(&invite, err) : code;
    if (code == OK) {
        invite.audience = list_audience(&invite);
        out_list(cli, "invitations");
    }
    for (size_t i = 0; code == OK && i < invite.n; i++) {
        const struct guest *guest = &invite.guests[i];

        if (guest->is_skipped) {
            print(stderr, "%s needs no invitation.\n", guest->address.host);
        } else {
            code = invite_one(&invite, guest, err);
        }
    }
    if (code == OK && invite.config->api_cert[0] != '\0' &&
        server_place_authority(invite.config) == NULL) {
        print(stderr,
              "This node's API has a certificate from another authority. Give each new node one "
              "too, after it has joined: redoubt certificate install CERTIFICATE KEY\n");
    }
    json_decref(invite.status);
    json_decref(invite.regions);
    json_decref(invite.audience);
    overview_fini(&invite.overview);
    credentials_free(invite.credentials);
    return code;
}

const struct command invite_commands[] = {
    {.words = "invite",
     .summary = "Invite machines as nodes of this region, or as new regions",
     .description =
         "Prints a line to paste on each machine. A line works once, within an hour. "
         "Further names for a machine's certificate may follow after commas. "
         "REGION=witness@HOST invites a witness together with other machines.\nWith --replace, "
         "a new machine takes the name of a lost site or witness, and its place in the failover "
         "groups. The former machines are refused from then on.",
     .args = ARGS(
         OPERAND(ARG_TEXT, "machine", "[REGION=]HOST[:PORT]",
                 "A new node; with REGION=, the first node of a new region", IS_REPEATED),
         OPT_CONFIG,
         OPT(ARG_FILE, "ca-key", "FILE", "The CA's key (default: ca.key beside the configuration)"),
         OPT_SWITCH("isolated",
                    "The new regions get neither the CA's key nor this region's identities",
                    .group = 1, .keeps_abbreviations = true),
         OPT_SWITCH("witness",
                    "The new region is a witness: it votes in failover groups, but cannot read "
                    "their secrets",
                    .group = 1),
         OPT_SWITCH("replace", "The machines replace lost sites or witnesses of the same names"),
         OPT_IF_MISSING("Skip the nodes and regions that exist already"), OPT_JSON),
     .example = "node2.example.org node3.example.org\neu-west-1=node4.example.org\n--witness "
                "eu-north-1=witness.example.org\nus-east-1=node5.example.org --replace",
     .run = run_invite},
    {0}};
