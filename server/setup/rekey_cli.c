/* `redoubt rekey`: the answer to a stolen node, and the replacement of the authority
 * (docs/stolen.md). All its commands run on a node, because a thief has every access key. */
#include "api/status/overview_judge.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "crypto/tls/tls_hosts.h"
#include "server/cli/settings_cli.h"
#include "server/setup/rekey_files.h"
#include "server/setup/rekey_steps.h"

#include <stdlib.h>

typedef enum errc rekey_fn(struct rekey_run *run, struct err *err);

struct action {
    rekey_fn *run;
};

static enum errc check_levels(const struct rekey_run *run, struct err *err) {
    const struct overview_region *low = judge_find_region_below(&run->overview, LEVEL_OF_REKEYING);

    if (low == NULL) {
        return OK;
    }
    (void)err_set(err, ERR_LEVEL, "%s is at level %u, and needs level %d to replace its keys.",
                  low->region, (unsigned)low->level, LEVEL_OF_REKEYING);
    return err_advise(err, ADVICE_LEVEL_TOO_LOW, low->region, "node raise-level");
}

static enum errc run_action(struct cli *cli, struct err *err) {
    struct rekey_run *run = calloc(1, sizeof(*run));

    if (run == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    run->cli = cli;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    enum errc code = rekey_read_status(run, err);

    code = code == OK ? check_levels(run, err) : code;
    code = code == OK ? rekey_plan_read(&cli->server, &run->plan, err) : code;
    code = code == OK ? ((const struct action *)cli->command->data)->run(run, err) : code;
    if (code == OK) {
        out_member(cli, "done", json_boolean(cli->status == 0 && !run->is_dry));
    }
    rekey_run_fini(run);
    free(run);
    return code;
}

static enum errc point_to_status(struct rekey_run *run, enum errc code) {
    if (code == OK && rekey_own_exposure(run)->closed_ms != 0 &&
        rekey_own_exposure(run)->safe_ms == 0) {
        print(cli_notes(run->cli),
              "The thief can still use the access keys. `redoubt status` lists the next steps.\n");
    }
    return code;
}

static bool has_open_exchange(const struct overview *overview) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_nodes; k++) {
            if (rekey_is_open(&overview->regions[i].nodes[k].checks.rekey)) {
                return true;
            }
        }
    }
    return false;
}

/* This node may have completed the last stage before an interruption, and others not. */
static enum errc go_on(struct rekey_run *run, struct err *err) {
    const struct exposure_report *report = rekey_own_exposure(run);

    if (run->plan.is_unfinished ||
        (run->plan.message.text != NULL && has_open_exchange(&run->overview))) {
        return point_to_status(run, rekey_exchange(run, err));
    }
    if (report->keys_ms < report->closed_ms) {
        return point_to_status(run, rekey_replace_keys(run, err));
    }
    if (has_open_exchange(&run->overview)) {
        return err_set(
            err, ERR_INVALID_REQUEST,
            "another node has begun to replace the authority. `redoubt status` names it");
    }
    print(cli_notes(run->cli), "No replacement of keys is unfinished.\n");
    return OK;
}

/* A stolen node that still leads hands over first, so that its clients notice nothing. If it does
 * not cooperate, it is removed after the others have stopped trusting it. */
static enum errc begin(struct rekey_run *run, struct err *err) {
    const enum errc code = rekey_prepare(run, err);

    if (code != OK) {
        return code;
    }
    rekey_plan_print(run->cli, &run->plan);
    run->is_dry = arg_on(run->cli, "dry-run");
    if (run->is_dry) {
        print(cli_notes(run->cli), "Nothing was changed.\n");
        return OK;
    }
    (void)!rekey_shut_out(run, &(struct err){.code = OK});
    return point_to_status(run, rekey_exchange(run, err));
}

static enum errc begin_without_authority(struct rekey_run *run, struct err *err) {
    run->plan.message.order.started_ms = world_wall_ms(world_system());
    enum errc code = rekey_shut_out(run, err);

    code = code == OK ? rekey_open_record(run, err) : code;
    return point_to_status(run, code == OK ? rekey_replace_keys(run, err) : code);
}

/* A witness has no key but its own, so nothing else is replaced. */
static enum errc shut_out_witness(struct rekey_run *run, struct err *err) {
    struct rekey_order *order = &run->plan.message.order;

    order->started_ms = world_wall_ms(world_system());
    run->is_dry = arg_on(run->cli, "dry-run");
    const enum errc code = run->is_dry ? OK : rekey_shut_out(run, err);

    if (code == OK) {
        print(cli_notes(run->cli),
              "%sA witness has no key but its own. Replace it, on a machine with ca.key: redoubt "
              "invite %s=HOST --replace\n",
              run->is_dry ? "Nothing was changed.\n" : "", SHELL(order->stolen));
    }
    return code;
}

static enum errc answer_theft(struct rekey_run *run, struct err *err) {
    struct rekey_order *order = &run->plan.message.order;
    size_t n = 0;
    char *const *names = arg_words(run->cli, "name", &n);
    char earlier[REKEY_NAMES];
    bool is_new = false;
    enum errc code = OK;

    (void)snprintf(earlier, sizeof(earlier), "%s",
                   run->plan.is_unfinished ? order->stolen : rekey_own_exposure(run)->stolen);
    for (size_t i = 0; code == OK && i < n; i++) {
        code = rekey_plan_add(&run->cli->server, &run->plan, names[i], earlier, &is_new, err);
    }
    if (code != OK) {
        return code;
    }
    if (!run->plan.is_unfinished &&
        member_bool(rekey_plan_find_region(&run->plan, order->stolen), "witness")) {
        return shut_out_witness(run, err);
    }
    if (!is_new && !arg_on(run->cli, "dry-run")) {
        return go_on(run, err);
    }
    print(cli_notes(run->cli), "To be shut out: %s\n", order->stolen);
    return arg_on(run->cli, "keep-authority") ? begin_without_authority(run, err) : begin(run, err);
}

/* The order names neither a node nor a site, so nothing is shut out. */
static enum errc answer_leak(struct rekey_run *run, struct err *err) {
    struct rekey_order *order = &run->plan.message.order;
    const char *region = run->cli->server.region;
    char entry[LIMIT_REGION_NAME + sizeof("/keys")];

    (void)snprintf(entry, sizeof(entry), "%s/keys", region);
    if (tls_hosts_have(order->stolen, entry, strlen(entry)) && !arg_on(run->cli, "dry-run")) {
        return go_on(run, err);
    }
    if (!tls_hosts_append(order->stolen, REKEY_NAMES, entry, strlen(entry)) ||
        !tls_hosts_append(order->stolen_regions, REKEY_NAMES, region, strlen(region))) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "run `redoubt rekey continue` first");
    }
    return arg_on(run->cli, "keep-authority") ? begin_without_authority(run, err) : begin(run, err);
}

static enum errc replace_authority(struct rekey_run *run, struct err *err) {
    return run->plan.is_unfinished && run->plan.message.order.node == run->plan.self &&
                   !arg_on(run->cli, "dry-run")
               ? go_on(run, err)
               : begin(run, err);
}

/* --- the values --- */

/* Returns a problem that must be cured before the rotations begin, or NULL. A node that is down or
 * unchecked counts too, because it may still accept a stolen key. */
static const struct overview_problem *find_open_step(const struct overview *overview) {
    static const enum problem_kind kinds[] = {
        PROBLEM_REKEY_UNFINISHED, PROBLEM_CREDENTIALS_EXPOSED, PROBLEM_ACCESS_KEYS_EXPOSED,
        PROBLEM_MACHINES_EXPOSED, PROBLEM_ROOT_KEY_EXPOSED,    PROBLEM_NODE_DOWN,
        PROBLEM_UNCHECKED};

    for (size_t i = 0; i < overview->n_problems; i++) {
        for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
            if (strcmp(overview->problems[i].kind, problem_kind_name(kinds[k])) == 0) {
                return &overview->problems[i];
            }
        }
    }
    return NULL;
}

static enum errc check_theft(const struct rekey_run *run, struct err *err) {
    return rekey_own_exposure(run)->closed_ms != 0
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "no theft is on record. Begin with `redoubt rekey stolen`");
}

/* Until now the thief could get sessions with the access keys, and read the first round's keys in
 * backups. The keys are therefore replaced once more. */
static enum errc rotate_secrets(struct rekey_run *run, struct err *err) {
    const struct overview_problem *open = find_open_step(&run->overview);
    const bool is_forced = arg_on(run->cli, "force");
    enum errc code = check_theft(run, err);

    if (code == OK && rekey_own_exposure(run)->safe_ms == 0) {
        if (open != NULL && !is_forced) {
            return err_set(err, ERR_INVALID_REQUEST,
                           "the thief might read the new values. %s: %s Follow `redoubt status` "
                           "first, or add --force",
                           open->region, open->what);
        }
        code = rekey_replace_keys(run, err);
        if (code == OK && !run->has_new_material && !is_forced) {
            return err_set(
                err, ERR_UNAVAILABLE,
                "a KMS key has no new material yet. Follow `redoubt status`, and run the "
                "command again, or add --force");
        }
    }
    code = code == OK ? rekey_call_step(run, "rotate", err) : code;
    if (code == OK) {
        print(cli_notes(run->cli),
              "Every region now rotates its exposed secrets that have a rotation. `redoubt rekey "
              "list` shows which secrets remain.\n");
    }
    return code;
}

static enum errc accept_values(struct rekey_run *run, struct err *err) {
    const bool is_undone = arg_on(run->cli, "undo");
    const enum errc code = rekey_call_step(run, is_undone ? "undo-accept" : "accept", err);

    if (code == OK) {
        print(cli_notes(run->cli),
              is_undone
                  ? "`redoubt status` reports the exposed values again.\n"
                  : "`redoubt status` no longer reports the exposed values, but `redoubt "
                    "rekey list` still has them. To undo this: redoubt rekey accept --undo\n");
    }
    return code;
}

static enum errc run_list(struct cli *cli, struct err *err) {
    struct pager pager = {
        .operation = "ListExposed", .list = "exposed", .columns = cli->command->columns};
    const enum errc code = pager_run(cli, &pager, err);

    if (code == OK && pager.n_rows == 0) {
        print(cli_notes(cli), "No key or secret of %s is exposed.\n", cli->server.region);
    }
    return code;
}

static void rotation_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s",
                   member_get(row, "rotates") == NULL ? "-"
                   : member_bool(row, "rotates")      ? "yes"
                                                      : "no");
}

static enum errc check_stolen(struct cli *cli, struct err *err) {
    return arg_on(cli, "keep-authority") && arg_on(cli, "dry-run")
               ? cli_usage(cli, err,
                           "--dry-run checks the new authority, so it cannot be combined with "
                           "--keep-authority")
               : OK;
}

#define ACTION(function)                                                                           \
    .run = run_action, .data = &(const struct action) {                                            \
        function                                                                                   \
    }
#define OPT_CLIENTS                                                                                \
    OPT_SWITCH("clients-ready", "All clients but the enrolled machines trust the new authority"),  \
        OPT_ACCEPT_LOCKOUT
#define OPT_KEEP_AUTHORITY                                                                         \
    OPT_SWITCH("keep-authority",                                                                   \
               "Another tool manages the certificates, and has replaced them already")

const struct command rekey_commands[] = {
    {.words = "rekey stolen",
     .summary = "Shut out stolen nodes or sites, and replace the keys that they had",
     .description =
         "Replaces the authority, all certificates, the keys of sessions, tokens, machines and "
         "witnesses, and the material of all KMS keys. All sessions end. Run it on another node of "
         "the stolen node's region, or in another site.\nThe command waits for a node that is "
         "down, and can be interrupted. It exits with 3 when clients have to trust the new "
         "authority first.",
     .args = ARGS(OPERAND(ARG_TEXT, "name", "NODE|SITE",
                          "A node's id or host, or the name of a whole site", IS_REPEATED),
                  OPT_NODE, OPT_CLIENTS, OPT_KEEP_AUTHORITY, OPT_DRY_RUN, OPT_JSON),
     .example = "east1\neu-west-1 --dry-run",
     .check = check_stolen,
     ACTION(answer_theft)},
    {.words = "rekey leaked",
     .summary = "Replace the same keys as `rekey stolen`, but shut out no node",
     .description = "Use it when ca.key has leaked, or this region's root key with a backup. If a "
                    "node's own key has leaked too, name that node in `rekey stolen`, unless it is "
                    "the deployment's only node.",
     .args = ARGS(OPT_NODE, OPT_CLIENTS, OPT_KEEP_AUTHORITY, OPT_DRY_RUN, OPT_JSON),
     .example = "--dry-run",
     .check = check_stolen,
     ACTION(answer_leak)},
    {.words = "rekey authority",
     .summary = "Replace only the certificate authority and all certificates",
     .description = "Use it before the authority ends, or when its key is lost. It exits with 3 "
                    "when clients have to trust the new authority first.",
     .args = ARGS(OPT_NODE, OPT_CLIENTS, OPT_DRY_RUN, OPT_JSON),
     .example = "--dry-run",
     ACTION(replace_authority)},
    {.words = "rekey continue",
     .summary = "Go on with an interrupted replacement of keys",
     .args = ARGS(OPT_NODE, OPT_CLIENTS, OPT_JSON),
     .example = "--clients-ready",
     ACTION(go_on)},
    {.words = "rekey files",
     .summary = "Put the certificates in use in place of this node's configured files",
     .description = "The server keeps a new authority and renewed certificates in its data folder. "
                    "This command copies them to the files that the configuration names, so that "
                    "those work without the data folder. It keeps each former file with the suffix "
                    "`.former`. No restart is needed.\nIf the configuration names read-only files, "
                    "such as those in /run/credentials, use a copy of it that names the originals.",
     .args = ARGS(OPT_CONFIG, OPT_JSON),
     .example = "",
     .run = rekey_files_run},
    {.words = "rekey list",
     .summary = "List the keys and secrets of this region that the thief may still have",
     .description = "A secret of a failover group is listed in the group's primary.",
     .args = ARGS(OPT_NODE, OPT_JSON),
     .example = "--json",
     .run = run_list,
     .columns = COLUMNS(COL("KIND", "kind"), COL("ACCOUNT", "account"), COL("NAME", "name"),
                        COL("USER", "user"), COL_BY("ROTATES", rotation_cell))},
    {.words = "rekey secrets",
     .summary = "Start the rotations of all secrets whose value the thief may have",
     .description = "The first run replaces the keys once more, which ends all sessions again. It "
                    "is refused until the other steps of `redoubt status` are done.",
     .args = ARGS(OPT_NODE, OPT_SWITCH("force", "Go on although the thief may read the new values"),
                  OPT_JSON),
     .example = "",
     ACTION(rotate_secrets)},
    {.words = "rekey accept",
     .summary = "Stop reporting the values that the thief may know",
     .description = "It applies to all regions. Keys that the thief has are still reported.",
     .args = ARGS(OPT_NODE, OPT_SWITCH("undo", "Report the values again"), OPT_JSON),
     .example = "--undo",
     ACTION(accept_values)},
    {0}};
