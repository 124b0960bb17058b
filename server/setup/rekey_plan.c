#include "server/setup/rekey_plan.h"

#include "base/folder.h"
#include "base/ini_file.h"
#include "base/iso_time.h"
#include "base/node_id.h"
#include "base/print.h"
#include "base/world.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls_authorities.h"
#include "crypto/tls/tls_hosts.h"
#include "net/cloud_address.h"
#include "server/cli/region_cli.h"
#include "server/setup/site.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define NEXT_CERTIFICATE_FILE "authority.crt.next"

static bool is_listed(const char *list, const char *entry) {
    return tls_hosts_have(list, entry, strlen(entry));
}

enum errc rekey_plan_read(struct server *server, struct rekey_plan *plan, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    char authority[TLS_WORD + 1];
    enum errc code = server_call(server, "ReadNode", NULL, &response, err);

    if (code == OK && plan->self == 0) {
        (void)!node_id_read(member_text(response, "node"), &plan->self);
        plan->is_unfinished = rekey_message_load(server->config->data, &plan->message) &&
                              plan->message.stage != REKEY_DONE &&
                              tls_word_read(server->config->peer_ca, authority) &&
                              strcmp(authority, plan->message.order.authority) == 0;
        if (!plan->is_unfinished) {
            plan->message.order.stolen[0] = plan->message.order.stolen_regions[0] = '\0';
        }
    }
    known_report_fini(&plan->known);
    code = code == OK ? server_call(server, "ListRegions", NULL, &plan->regions, err) : code;
    code = code == OK ? server_retry(server, "ListKnownNodes", NULL, &response, err) : code;
    return code == OK ? members_read(response, &known_report_json, &plan->known, err) : code;
}

void rekey_plan_fini(struct rekey_plan *plan) {
    known_report_fini(&plan->known);
    rekey_message_fini(&plan->message);
    json_decref(plan->regions);
}

const json_t *rekey_plan_find_region(const struct rekey_plan *plan, const char *region) {
    const json_t *row = region_row_find(plan->regions, region);

    return cloud_address_is(member_text(row, "addresses")) ? NULL : row;
}

static size_t count_members(const struct rekey_plan *plan, const char *region) {
    size_t n = 0;

    for (size_t i = 0; i < plan->known.n; i++) {
        n += !plan->known.nodes[i].is_removed && strcmp(plan->known.nodes[i].region, region) == 0;
    }
    return n;
}

bool rekey_plan_knows_nodes_of(const struct rekey_plan *plan, const char *region) {
    return count_members(plan, region) > 0;
}

/* --- the names --- */

static bool has_name(const struct known_node *node, const char *name) {
    char host[LIMIT_ADDRESS + 1], port[6];
    uint64_t id = 0;

    return (node_id_read(name, &id) && id == node->id) || strcasecmp(node->address, name) == 0 ||
           (member_address_split(node->address, host, port) && strcasecmp(host, name) == 0);
}

/* A host means its present node, or else the last one that was removed from it. */
static enum errc find_node(const struct rekey_plan *plan, const char *name,
                           const struct known_node **ret, struct err *err) {
    *ret = NULL;
    for (size_t i = 0; i < plan->known.n; i++) {
        const struct known_node *node = &plan->known.nodes[i];

        if (!has_name(node, name) || (node->is_removed && *ret != NULL)) {
            continue;
        }
        if (*ret != NULL && !(*ret)->is_removed) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%.256s has several nodes. Name the node by its id, which `redoubt "
                           "status` shows",
                           name);
        }
        *ret = node;
    }
    return *ret != NULL
               ? OK
               : err_set(err, ERR_RESOURCE_NOT_FOUND,
                         "%.256s is not the id or the host of a known node, or the name of "
                         "another site. `redoubt status` lists them",
                         name);
}

static enum errc check_node(const struct server *server, const struct rekey_plan *plan,
                            const struct known_node *node, struct err *err) {
    if (node->id == plan->self) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the command runs on the node that it names. Run it on a node that was not "
                       "stolen. If the deployment has no other node: redoubt rekey leaked");
    }
    return node->is_removed || strcmp(node->region, server->region) == 0
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "node %016" PRIx64 " belongs to %s. Run this command on another node of "
                         "that region, or first run there: redoubt node remove %016" PRIx64,
                         node->id, node->region, node->id);
}

enum errc rekey_plan_add(const struct server *server, struct rekey_plan *plan, const char *name,
                         const char *earlier, bool *ret_is_new, struct err *err) {
    struct rekey_order *order = &plan->message.order;
    const struct known_node *node = NULL;
    char id[NODE_ID_TEXT + 1];

    if (strcmp(name, server->region) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the command runs in %s. To shut out that whole site, run it in another one",
                       name);
    }
    enum errc code =
        rekey_plan_find_region(plan, name) == NULL ? find_node(plan, name, &node, err) : OK;
    const char *region = node != NULL ? node->region : name;
    const bool is_site = node == NULL || (!node->is_removed && count_members(plan, region) == 1 &&
                                          strcmp(region, server->region) != 0);

    code = code == OK && !is_site ? check_node(server, plan, node, err) : code;
    if (code != OK) {
        return code;
    }
    const char *entry = is_site ? region : node_id_text(node->id, id);
    const bool is_out = is_site ? !rekey_plan_knows_nodes_of(plan, region) : node->is_removed;

    *ret_is_new = *ret_is_new || !(is_listed(earlier, entry) && (is_out || plan->is_unfinished));
    return tls_hosts_append(order->stolen, REKEY_NAMES, entry, strlen(entry)) &&
                   tls_hosts_append(order->stolen_regions, REKEY_NAMES, region, strlen(region))
               ? OK
               : err_set(err, ERR_LIMIT_EXCEEDED,
                         "the command names too many nodes. Name their sites");
}

/* --- the order --- */

static bool survives(const struct rekey_plan *plan, const struct known_node *node) {
    const char *stolen = plan->message.order.stolen;
    char id[NODE_ID_TEXT + 1];

    return !node->is_removed && !is_listed(stolen, node->region) &&
           !is_listed(stolen, node_id_text(node->id, id));
}

static enum errc add_region(struct rekey_plan *plan, const char *region, struct err *err) {
    struct rekey_order *order = &plan->message.order;

    if (is_listed(order->stolen, region)) {
        return OK;
    }
    CHECK(tls_hosts_append(order->regions, REKEY_REGIONS, region, strlen(region)));
    return rekey_plan_knows_nodes_of(plan, region)
               ? OK
               : err_set(
                     err, ERR_BUSY,
                     "no certificates of %s are on record. That region must run, and must have "
                     "finished its upgrade. If it is lost, replace it first, or name it as stolen",
                     region);
}

enum errc rekey_plan_pin(const struct server *server, struct rekey_plan *plan, struct err *err) {
    struct rekey_order *order = &plan->message.order;
    const json_t *row;
    size_t i, len = 0;

    wipe_free(order->pins);
    order->pins = wipe_malloc(REKEY_PINS_TEXT);
    order->regions[0] = '\0';
    enum errc code = order->pins != NULL ? add_region(plan, server->region, err)
                                         : err_default(err, ERR_NO_MEMORY);

    json_array_foreach(member_get(plan->regions, "regions"), i, row) {
        if (code == OK && !member_bool(row, "removed") &&
            member_text(row, "addresses")[0] != '\0' &&
            !cloud_address_is(member_text(row, "addresses"))) {
            code = add_region(plan, member_text(row, "name"), err);
        }
    }
    for (i = 0; code == OK && i < plan->known.n; i++) {
        const struct known_node *node = &plan->known.nodes[i];

        if (!survives(plan, node)) {
            continue;
        }
        if (node->certificate == NULL) {
            return err_set(err, ERR_BUSY,
                           "no certificate of node %016" PRIx64 " of %s is on record. Start that "
                           "node, or remove it with `redoubt node remove`",
                           node->id, node->region);
        }
        if (len + strlen(node->certificate) + 2 > REKEY_PINS_TEXT) {
            return err_set(err, ERR_LIMIT_EXCEEDED, "the deployment has too many nodes");
        }
        len += (size_t)snprintf(order->pins + len, REKEY_PINS_TEXT - len, "%s%s",
                                len > 0 ? "," : "", node->certificate);
    }
    return code;
}

void rekey_plan_print(struct cli *cli, const struct rekey_plan *plan) {
    struct text_table table;

    print(cli_notes(cli), "Only these nodes get the new authority:\n");
    text_table_init(&table, "REGION,NODE,ADDRESS,CERTIFICATE SEEN SINCE");
    for (size_t i = 0; i < plan->known.n; i++) {
        const struct known_node *node = &plan->known.nodes[i];
        char id[NODE_ID_TEXT + 1], since[ISO_TIME];

        if (survives(plan, node)) {
            iso_time(node->since_ms, since);
            text_table_add(&table, "%s", node->region);
            text_table_add(&table, "%s", node_id_text(node->id, id));
            text_table_add(&table, "%s", node->address[0] != '\0' ? node->address : "-");
            text_table_add(&table, "%s", since);
        }
    }
    text_table_end(&table, cli_notes(cli));
}

static enum errc create_authority(const struct config *config, struct rekey_order *order,
                                  struct err *err) {
    char certificate[PATH_MAX], key[PATH_MAX];
    enum errc code = folder_path(certificate, config->data, NEXT_CERTIFICATE_FILE, NULL, err);

    code = code == OK ? folder_path(key, config->data, REKEY_NEXT_KEY_FILE, NULL, err) : code;
    code = code == OK ? act_as_owner(config->data, err) : code;
    if (code == OK) {
        (void)unlink(certificate);
        (void)unlink(key);
        code = tls_ca_create(certificate, key, err);
        if (code == OK && !tls_word_read(certificate, order->authority)) {
            code = err_set(err, ERR_IO, "cannot read %.900s", certificate);
        }
        (void)unlink(certificate);
    }
    act_as_self();
    return code;
}

/* Regions with identities of their own need this proof. The key may be one that only root can
 * read. */
static void prove_with_former(const struct config *config, struct rekey_message *message) {
    char beside[PATH_MAX] = "";
    const char *paths[] = {config->peer_ca_key, config->authority.configured_key, beside};

    (void)!ini_file_beside(config->path, SETUP_CA_KEY, beside, sizeof(beside));
    message->former_proof[0] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(paths) && message->former_proof[0] == '\0'; i++) {
        if (paths[i][0] != '\0' && tls_words_have_key(message->order.former, paths[i])) {
            (void)!tls_proof_make(paths[i], REKEY_ORDER_LABEL, message->text, message->former_proof,
                                  NULL);
        }
    }
}

enum errc rekey_plan_sign(const struct config *config, struct rekey_plan *plan, struct err *err) {
    struct rekey_message *message = &plan->message;
    struct rekey_order *order = &message->order;
    const int64_t now_ms = world_wall_ms(world_system());
    AUTO(buf_fini) struct buf text;

    buf_init(&text, REKEY_ORDER_TEXT);
    order->started_ms = now_ms > order->started_ms ? now_ms : order->started_ms + 1;
    order->node = plan->self;
    (void)snprintf(order->region, sizeof(order->region), "%.*s", LIMIT_REGION_NAME, config->region);
    wipe_free(order->former);
    wipe_free(message->text);
    order->former = wipe_malloc(AUTHORITIES_TEXT);
    message->text = wipe_malloc(REKEY_ORDER_TEXT + 1);
    if (order->former == NULL || message->text == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    order->former[0] = '\0';
    enum errc code = tls_authorities_read(config->authority.of_api, order->former, err);

    code = code == OK ? create_authority(config, order, err) : code;
    json_struct_write(&text, &rekey_order_json, order);
    if (code != OK || text.failed) {
        return code != OK ? code : err_default(err, ERR_NO_MEMORY);
    }
    (void)snprintf(message->text, REKEY_ORDER_TEXT + 1, "%.*s", (int)text.len,
                   (const char *)text.data);
    prove_with_former(config, message);
    code = tls_proof_make(config->peer_key, REKEY_ORDER_LABEL, message->text, message->node_proof,
                          err);
    return code == OK ? rekey_plan_advance(config, message, REKEY_TRUST, err) : code;
}

/* The server renames the first of the two files, so they are tried in this order. */
enum errc rekey_plan_advance(const struct config *config, struct rekey_message *message,
                             enum rekey_stage stage, struct err *err) {
    const char *const names[] = {REKEY_NEXT_KEY_FILE, REKEY_KEY_FILE};
    char path[PATH_MAX];

    message->stage = stage;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (folder_path(path, config->data, names[i], NULL, NULL) == OK &&
            tls_proof_make(path, REKEY_STAGE_LABEL, rekey_stage_text(stage), message->stage_proof,
                           NULL) == OK &&
            tls_proof_is_valid(message->order.authority, REKEY_STAGE_LABEL, rekey_stage_text(stage),
                               message->stage_proof)) {
            return OK;
        }
    }
    return err_set(err, ERR_INVALID_REQUEST,
                   "this node lacks the new authority's key. Run the command on node %016" PRIx64
                   " of %s. If that node is lost, name it in `redoubt rekey stolen`",
                   message->order.node, message->order.region);
}
