#include "server/setup/rekey_steps.h"

#include "api/status/overview_judge.h"
#include "base/node_id.h"
#include "base/pause.h"
#include "base/print.h"
#include "base/world.h"
#include "crypto/tls/tls_hosts.h"
#include "model/json_guard.h"
#include "server/cli/client_bundle.h"
#include "server/cli/settings_cli.h"
#include "server/setup/lost_site.h"

#include <inttypes.h>
#include <stdarg.h>

enum {
    POLL_MS = 300,
    ANNOUNCE_MS = 3000,       /* a shorter wait is not worth a line */
    WAIT_MS = 60 * 60 * 1000, /* for one node or machine */
    /* A renewed certificate is on record in all regions within this time. */
    RECORD_MS = 20 * 1000,
    KMS_MS = 30 * 1000,
};

static uint64_t now_ms(void) {
    return world_mono_ms(world_system());
}

void rekey_run_fini(struct rekey_run *run) {
    rekey_plan_fini(&run->plan);
    overview_fini(&run->overview);
    json_decref(run->survey);
    json_decref(run->nodes);
}

/* Pauses before the next poll. Fails if the same thing has been awaited for too long. */
static enum errc wait_for(struct rekey_run *run, struct err *err, const char *fmt, ...)
    PRINTF_LIKE(3, 4);
static enum errc wait_for(struct rekey_run *run, struct err *err, const char *fmt, ...) {
    char what[sizeof(run->awaited)];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(what, sizeof(what), fmt, args);
    va_end(args);
    if (strcmp(what, run->awaited) != 0) {
        memcpy(run->awaited, what, sizeof(what));
        run->awaited_ms = now_ms();
        run->has_announced = false;
    }
    if (!run->has_announced && now_ms() >= run->awaited_ms + ANNOUNCE_MS) {
        print(stderr, "Waiting for %s.\n", what);
        run->has_announced = true;
    }
    pause_for(run->has_announced ? 3 * POLL_MS : POLL_MS, NULL);
    return now_ms() < run->awaited_ms + WAIT_MS
               ? OK
               : err_set(
                     err, ERR_UNAVAILABLE,
                     "the command has waited an hour for %s. `redoubt status` says how to go on",
                     what);
}

enum errc rekey_read_status(struct rekey_run *run, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(&run->cli->server, "ReadStatus", NULL, &response, err);

    overview_fini(&run->overview);
    run->overview = (struct overview){.n_regions = 0};
    return code == OK ? members_read(response, &overview_json, &run->overview, err) : code;
}

const struct exposure_report *rekey_own_exposure(const struct rekey_run *run) {
    static const struct exposure_report none;
    const struct overview_region *own = judge_find_region(&run->overview, run->overview.region);

    return own != NULL ? &own->checks.exposure : &none;
}

/* --- surveys --- */

/* `message` is NULL for a survey that only reports. */
static enum errc survey(struct rekey_run *run, const struct rekey_message *message, const char *how,
                        struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("how", how);
    AUTO(buf_fini) struct buf text;

    buf_init(&text, REKEY_MESSAGE_TEXT);
    if (message != NULL) {
        json_struct_write(&text, &rekey_message_json, message);
        member_set(request, "document",
                   text.failed ? NULL : json_stringn((const char *)text.data, text.len));
    }
    const enum errc code =
        server_retry(&run->cli->server, "ExchangeAuthority", request, &run->survey, err);

    buf_reset(&text);
    buf_printf(&text, "[%s]", code == OK ? member_text(run->survey, "nodes") : "");
    json_decref(run->nodes);
    run->nodes = text.failed ? NULL : json_guard_load((const char *)text.data, text.len, 0, NULL);
    return code != OK || json_array_size(run->nodes) > 0
               ? code
               : err_set(err, ERR_MALFORMED, "a node has sent a report that is not valid");
}

/* Fails with ERR_BUSY if the objection rests on a record that may not be current. */
static enum errc check_objections(const struct rekey_run *run, struct err *err) {
    const json_t *node;
    size_t i;

    json_array_foreach(run->nodes, i, node) {
        const bool may_end = member_is(node, "objection", REKEY_UNKNOWN_SIGNER) ||
                             member_is(node, "objection", REKEY_NOT_ON_RECORD);

        if (member_text(node, "objection")[0] != '\0') {
            return err_set(err, may_end ? ERR_BUSY : ERR_UNAVAILABLE,
                           "node %.16s of %.64s cannot take a new authority, because %.400s",
                           member_text(node, "node"), member_text(node, "region"),
                           member_text(node, "objection"));
        }
    }
    return OK;
}

enum errc rekey_prepare(struct rekey_run *run, struct err *err) {
    struct server *server = &run->cli->server;
    const uint64_t end_ms = now_ms() + RECORD_MS;

    for (;;) {
        enum errc code = rekey_plan_pin(server, &run->plan, err);

        code = code == OK ? rekey_plan_sign(server->config, &run->plan, err) : code;
        code = code == OK ? survey(run, &run->plan.message, "dry-run", err) : code;
        code = code == OK ? check_objections(run, err) : code;
        if (code != ERR_BUSY || now_ms() >= end_ms) {
            return code;
        }
        code = wait_for(run, err, "the nodes' certificates to be on record");
        code = code == OK ? rekey_plan_read(server, &run->plan, err) : code;
        if (code != OK) {
            return code;
        }
    }
}

/* --- the stolen nodes and sites --- */

static enum errc remove_node(struct rekey_run *run, const char *id, struct err *err) {
    struct server *server = &run->cli->server;
    AUTO(json_text_release) json_t *status = NULL;
    AUTO(json_text_release) json_t *request = MEMBERS("id", id);
    enum errc code = server_retry(server, "ListNodes", NULL, &status, err);
    const json_t *member;
    size_t i;

    json_array_foreach(code == OK ? member_get(status, "members") : NULL, i, member) {
        if (!member_is(member, "id", id)) {
            continue;
        }
        if (member_is(status, "leader", id)) {
            code = server_retry(server, "TransferLeadership", NULL, NULL, err);
        }
        code = code == OK ? server_retry(server, "RemoveNode", request, NULL, err) : code;
        if (code == OK) {
            print(cli_notes(run->cli), "Node %s is no longer a member of %s.\n", id,
                  server->region);
        }
    }
    return code;
}

/* A later generation makes every peer refuse the site, as after `redoubt invite --replace`. */
static enum errc retire_site(struct rekey_run *run, const char *site, struct err *err) {
    const json_t *row = rekey_plan_find_region(&run->plan, site);
    const int64_t known = member_int(row, "generation");
    const int64_t started_ms = run->plan.message.order.started_ms;

    if (row == NULL || member_bool(row, "removed") ||
        (known >= started_ms / 1000 && !rekey_plan_knows_nodes_of(&run->plan, site))) {
        return OK;
    }
    const enum errc code =
        lost_site_retire(&run->cli->server, row, lost_site_next_generation(row, started_ms), err);

    if (code == OK) {
        print(cli_notes(run->cli), "The machines of %s are refused from now on.\n", site);
    }
    return code == OK ? rekey_plan_read(&run->cli->server, &run->plan, err) : code;
}

enum errc rekey_shut_out(struct rekey_run *run, struct err *err) {
    const char *rest = run->plan.message.order.stolen, *entry;
    char name[LIMIT_REGION_NAME + 1];
    enum errc code = OK;
    size_t len;

    while (code == OK && tls_hosts_next(&rest, &entry, &len)) {
        (void)snprintf(name, sizeof(name), "%.*s", (int)len, entry);
        code = rekey_plan_find_region(&run->plan, name) != NULL ? retire_site(run, name, err)
                                                                : remove_node(run, name, err);
    }
    return code;
}

/* --- the directory's keys --- */

static enum errc call_step(struct rekey_run *run, json_t *request, json_t **ret, struct err *err) {
    enum errc code;

    do {
        code = server_retry(&run->cli->server, "ReplaceKeys", request, ret, err);
        member_set_text(request, "after", code == OK ? member_text(*ret, "next") : "");
    } while (member_text(request, "after")[0] != '\0');
    return code;
}

enum errc rekey_call_step(struct rekey_run *run, const char *how, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("how", how);
    AUTO(json_text_release) json_t *response = NULL;

    return call_step(run, request, &response, err);
}

/* Returns the first entry of the survey's `missing` that is not a site which was shut out. */
static bool find_missing(const struct rekey_run *run, char out[OVERVIEW_WHY]) {
    for (const char *rest = member_text(run->survey, "missing"); *rest != '\0';) {
        const size_t len = strcspn(rest, ",");

        (void)snprintf(out, OVERVIEW_WHY, "%.*s", (int)len, rest);
        if (strchr(out, ' ') != NULL || rekey_plan_knows_nodes_of(&run->plan, out)) {
            return true;
        }
        rest += len + (rest[len] == ',');
    }
    return false;
}

#define DOES_NOT_ANSWER                                                                            \
    "%s, which does not answer or is sealed. If it is lost, stop this command, and name it in "    \
    "`redoubt rekey stolen`"

/* Waits until all nodes that share the identities answer, and have the key `id` unless that is "".
 */
static enum errc await_sharing_nodes(struct rekey_run *run, const char *id, struct err *err) {
    char missing[OVERVIEW_WHY];
    enum errc code;

    while ((code = survey(run, NULL, "", err)) == OK) {
        const json_t *node, *late = NULL;
        size_t i;

        json_array_foreach(run->nodes, i, node) {
            late = id[0] != '\0' && !member_is(node, "witness_key", id) ? node : late;
        }
        if (find_missing(run, missing)) {
            code = wait_for(run, err, DOES_NOT_ANSWER, missing);
        } else if (late != NULL) {
            code = wait_for(run, err, "%.64s to get the new key for witnesses",
                            member_text(late, "region"));
        } else {
            return OK;
        }
        if (code != OK) {
            break;
        }
    }
    return code;
}

enum errc rekey_open_record(struct rekey_run *run, struct err *err) {
    const struct rekey_order *order = &run->plan.message.order;
    AUTO(json_text_release)
    json_t *request =
        MEMBERS("how", "open", "stolen", order->stolen, "regions", order->stolen_regions);
    char marks[INCIDENT_CREDENTIALS * (NODE_ID_TEXT + 1)] = "";
    const enum errc code = await_sharing_nodes(run, "", err);
    const json_t *node;
    size_t i, len;

    json_array_foreach(run->nodes, i, node) {
        const char *rest = member_text(node, "credentials"), *mark;

        while (tls_hosts_next(&rest, &mark, &len)) {
            (void)tls_hosts_append(marks, sizeof(marks), mark, len);
        }
    }
    member_set_text(request, "credentials", marks);
    member_set(request, "started_ms", json_integer(order->started_ms));
    return code == OK ? server_retry(&run->cli->server, "ReplaceKeys", request, NULL, err) : code;
}

/* No site may need the witness's copy to learn the key, because that copy is sealed with it. */
static enum errc replace_witness_key(struct rekey_run *run, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("how", "add-witness-key");
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code = call_step(run, request, &response, err);

    if (code != OK || member_text(response, "witness_key")[0] == '\0') {
        return code;
    }
    member_set_text(request, "how", "use-witness-key");
    member_set_text(request, "witness_key", member_text(response, "witness_key"));
    code = await_sharing_nodes(run, member_text(request, "witness_key"), err);
    return code == OK ? call_step(run, request, &response, err) : code;
}

/* Returns true when each region that answers has counted after `former_ms`, and has found no KMS
 * key with old material. */
static bool have_new_material(const struct rekey_run *run, int64_t former_ms) {
    for (size_t i = 0; i < run->overview.n_regions; i++) {
        const struct exposure_report *report = &run->overview.regions[i].checks.exposure;

        if (report->closed_ms != 0 &&
            (report->keys_ms <= former_ms || report->counts[EXPOSED_KMS_KEY] > 0)) {
            return false;
        }
    }
    return rekey_own_exposure(run)->keys_ms > former_ms;
}

/* The other keys reach the witness too, so its key comes first. */
enum errc rekey_replace_keys(struct rekey_run *run, struct err *err) {
    const int64_t former_ms = rekey_own_exposure(run)->keys_ms;
    enum errc code = replace_witness_key(run, err);

    code = code == OK ? rekey_call_step(run, "machines", err) : code;
    code = code == OK ? rekey_call_step(run, "keys", err) : code;
    if (code == OK) {
        print(cli_notes(run->cli),
              "The keys of sessions, tokens, machines and witnesses are new. All sessions have "
              "ended.\n");
    }
    const uint64_t end_ms = now_ms() + KMS_MS;

    while (code == OK && (code = rekey_read_status(run, err)) == OK &&
           !(run->has_new_material = have_new_material(run, former_ms)) && now_ms() < end_ms) {
        code = wait_for(run, err, "the KMS keys to rotate");
    }
    if (code == OK) {
        print(cli_notes(run->cli), run->has_new_material
                                       ? "The KMS keys encrypt with new material.\n"
                                       : "Some KMS keys are still waiting for their rotation.\n");
    }
    return code;
}

/* --- the authority --- */

/* Returns a node that has not completed the message's stage, or NULL. */
static const json_t *find_late(const struct rekey_run *run) {
    const struct rekey_message *message = &run->plan.message;
    const json_t *node;
    size_t i;

    json_array_foreach(run->nodes, i, node) {
        if (member_int(node, "progress.started_ms") != message->order.started_ms ||
            member_int(node, "progress.stage") < (int64_t)message->stage) {
            return node;
        }
    }
    return NULL;
}

/* With `needs_all` false, the wait ends when the nodes that answer have completed the stage. */
static enum errc reach_stage(struct rekey_run *run, bool needs_all, struct err *err) {
    enum errc code;

    while ((code = survey(run, &run->plan.message, "", err)) == OK &&
           (code = check_objections(run, err)) == OK) {
        const char *missing = member_text(run->survey, "missing");
        const json_t *late = find_late(run);

        if (late != NULL) {
            code = wait_for(run, err, "node %.16s of %.64s. If that takes long, read its log",
                            member_text(late, "node"), member_text(late, "region"));
        } else if (needs_all && missing[0] != '\0') {
            code = wait_for(run, err, DOES_NOT_ANSWER, missing);
        } else {
            return OK;
        }
        if (code != OK) {
            break;
        }
    }
    return code;
}

/* The record is complete once its keys are newer than its opening. */
static enum errc replace_keys_once(struct rekey_run *run, struct err *err) {
    enum errc code = rekey_read_status(run, err);
    const struct exposure_report *report = rekey_own_exposure(run);

    if (code != OK || (report->started_ms == run->plan.message.order.started_ms &&
                       report->keys_ms >= report->closed_ms)) {
        return code;
    }
    code = rekey_open_record(run, err);
    return code == OK ? rekey_replace_keys(run, err) : code;
}

/* While a node is awaited, the thief could put a forged certificate on a machine's record. The
 * machines therefore get new keys at once, and again afterwards. */
static enum errc lock_out(struct rekey_run *run, struct err *err) {
    const bool has_theft = run->plan.message.order.stolen[0] != '\0';
    enum errc code = reach_stage(run, false, err);

    code = code == OK ? rekey_shut_out(run, err) : code;
    if (code == OK && has_theft && member_text(run->survey, "missing")[0] != '\0') {
        (void)!rekey_call_step(run, "machines", &(struct err){.code = OK});
    }
    code = code == OK ? reach_stage(run, true, err) : code;
    if (code == OK) {
        print(cli_notes(run->cli), "The nodes accept nothing new from the former authority.\n");
    }
    return code == OK && has_theft ? replace_keys_once(run, err) : code;
}

/* Sets the exit status if the operator has to act first. */
static enum errc await_clients(struct rekey_run *run, struct err *err) {
    enum errc code = reach_stage(run, true, err);
    bool serves_clients = false;
    char bundle[PATH_MAX];
    const json_t *node;
    size_t i;

    json_array_foreach(run->nodes, i, node) {
        serves_clients = serves_clients || member_bool(node, "progress.serves_clients");
    }
    if (code != OK || !serves_clients) {
        return code;
    }
    (void)client_bundle_store(&run->cli->server, bundle);
    if (!arg_on(run->cli, "clients-ready")) {
        print(cli_notes(run->cli),
              "The API's certificates come next. Let every client and balancer trust both "
              "authorities, which `redoubt authority list --pem` prints. Enrolled machines do that "
              "by themselves. Then run on this node: redoubt rekey continue --clients-ready\n");
        run->cli->status = EXIT_FINDINGS;
        return OK;
    }
    while (code == OK && !arg_on(run->cli, HOW_ACCEPT_LOCKOUT) &&
           member_text(run->survey, "lagging_machines")[0] != '\0') {
        code = wait_for(run, err,
                        "%s to learn the new authority. An agent does that within two minutes, and "
                        "`redoubt machine renew` at once. To lock out a machine that is off, stop "
                        "this command, and add --" HOW_ACCEPT_LOCKOUT,
                        member_text(run->survey, "lagging_machines"));
        code = code == OK ? reach_stage(run, true, err) : code;
    }
    return code;
}

static enum errc advance(struct rekey_run *run, enum rekey_stage stage, struct err *err) {
    const enum errc code =
        rekey_plan_advance(run->cli->server.config, &run->plan.message, stage, err);

    return code == OK ? reach_stage(run, true, err) : code;
}

enum errc rekey_exchange(struct rekey_run *run, struct err *err) {
    struct rekey_message *message = &run->plan.message;
    enum errc code = OK;
    char bundle[PATH_MAX];

    if (message->stage == REKEY_TRUST) {
        code = lock_out(run, err);
        code = code == OK ? await_clients(run, err) : code;
    }
    if (code != OK || run->cli->status != 0) {
        return code;
    }
    if (message->stage < REKEY_DONE) {
        code = advance(run, REKEY_RENEW, err);
        code = code == OK ? rekey_call_step(run, "settings", err) : code;
    }
    code = code == OK ? advance(run, REKEY_DONE, err) : code;
    if (code == OK) {
        (void)client_bundle_store(&run->cli->server, bundle);
        print(
            cli_notes(run->cli),
            "Every node has new certificates. Take the former authority out of the clients: "
            "`redoubt authority list --pem` now prints only the new one.\nRun `redoubt rekey "
            "files` on every node, to put the new certificates in place of the configured ones.\n");
    }
    return code;
}
