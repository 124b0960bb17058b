/* `redoubt region rejoin` and `redoubt region return`: list and resolve the secrets that exist
 * independently in two regions after a promotion. The commands never decide which region's copy
 * wins, because only the operator knows which region the clients use. */
#include "base/iso_time.h"
#include "base/print.h"
#include "base/shell.h"
#include "replication/failover_report.h"
#include "server/command/command.h"
#include "server/command/progress.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum {
    CHANGES_SHOWN = 50, /* rows in the table of lost changes; --json has no limit */
    /* The limit in bytes for the secret names in one request. It leaves room for JSON escapes. */
    NAMES_TEXT = LIMIT_ADMIN_BODY / 2,
    /* The limit on secrets per request. Each secret may add two entries to the replication outbox,
     * and adding more than LIMIT_BATCH_ITEMS at once forces a scan of the whole outbox. */
    SECRETS_MAX = LIMIT_BATCH_ITEMS / 2,
    POLL_MS = 250,
    POLLS_MAX = 10 * 60 * 1000 / POLL_MS,
    FAILURES_MAX = 3, /* enough attempts to outlast an election in the other region */
};

/* --- decisions --- */

/* One way to resolve conflicts: `operation` is applied to secrets that the `list` call returns. */
struct decision {
    const char *names, *all; /* the options that select some or all secrets: "keep", "keep-all" */
    const char *list, *operation;
    bool takes_force;
    bool spares_kept;            /* `all` leaves out the secrets that the other region has kept */
    bool is_by_region;           /* secrets are sent in separate requests for each replica region */
    const char *verb, *sentence; /* printed before and after the count; see cli_sentence */
};

static const struct decision rejoin_decisions[] = {
    {.names = "keep",
     .all = "keep-all",
     .list = "ListStaleSecrets",
     .operation = "KeepStaleSecrets",
     .verb = "Kept",
     .sentence = " in {here}."},
    {.names = "delete",
     .all = "delete-all",
     .list = "ListStaleSecrets",
     .operation = "DeleteStaleSecrets",
     .verb = "Scheduled",
     .sentence = " for deletion in 30 days. RestoreSecret cancels a deletion."},
    {.names = "send",
     .all = "send-all",
     .list = "ListLostChanges",
     .operation = "OverwriteLostChanges",
     .takes_force = true,
     .is_by_region = true,
     .verb = "Overwriting",
     .sentence = " with the state in {here}. To follow progress: redoubt replication status"},
};
static const struct decision return_decision = {
    .names = "overwrite",
    .all = "all",
    .list = "ListPromotedSecrets",
    .operation = "ReturnSecrets",
    .takes_force = true,
    .spares_kept = true,
    .verb = "Replicating",
    .sentence = " to {region}. To follow progress: redoubt region return {$region}"};

struct batch {
    const struct decision *decision;
    json_t *names;      /* owned; maps each given name to its number of matches; NULL selects all */
    const char *region; /* the region of the next request, or NULL */
    struct buf lines;   /* the secrets of the next request */
    size_t n_lines;
    uint64_t n_done;
    uint64_t n_given; /* deleted secrets whose names a replica may take over early */
};

static bool is_chosen(const struct cli *cli, const struct decision *decision) {
    return arg_given(cli, decision->names) || arg_on(cli, decision->all);
}

static bool is_selected(const struct cli *cli, const struct batch *batch, const json_t *row) {
    return (!arg_given(cli, "account") || member_is(row, "account", arg_text(cli, "account"))) &&
           (batch->names == NULL ||
            json_object_get(batch->names, member_text(row, "name")) != NULL);
}

/* Returns whether row `i` names the same secret as the row before it. A secret may have rows for
 * several regions, and these rows are always adjacent and on the same page. */
static bool repeats_secret(const json_t *rows, size_t i) {
    const json_t *row = json_array_get(rows, i),
                 *before = i > 0 ? json_array_get(rows, i - 1) : NULL;

    return member_is(before, "name", member_text(row, "name")) &&
           member_is(before, "account", member_text(row, "account"));
}

static enum errc count_names(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    const struct batch *batch = pager->arg;
    const json_t *rows = member_get(page, "secrets"), *row;
    size_t i;

    json_array_foreach(rows, i, row) {
        if (is_selected(cli, batch, row) && !repeats_secret(rows, i)) {
            json_t *count = json_object_get(batch->names, member_text(row, "name"));
            (void)json_integer_set(count, json_integer_value(count) + 1);
        }
    }
    return OK;
}

/* Checks that each name matches exactly one secret, before any secret is changed. */
static enum errc check_names(struct cli *cli, struct batch *batch, struct pager pager,
                             struct err *err) {
    const char *name = arg_text(cli, batch->decision->names);
    const json_t *count;
    enum errc code;

    batch->names = json_object();
    for (size_t len; *name != '\0'; name += len + (name[len] == ',')) {
        len = strcspn(name, ",");
        if (len > 0 &&
            json_object_setn_new_nocheck(batch->names, name, len, json_integer(0)) != 0) {
            return err_default(err, ERR_NO_MEMORY);
        }
    }
    if (json_object_size(batch->names) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--%s needs one or more names, separated by commas", batch->decision->names);
    }
    pager.on_page = count_names;
    code = pager_run(cli, &pager, err);
    json_object_foreach(batch->names, name, count) {
        if (code == OK && json_integer_value(count) == 0) {
            code = err_set(err, ERR_RESOURCE_NOT_FOUND,
                           "%s is not in the list, so nothing was changed. To see the list, run "
                           "the command without --%s",
                           name, batch->decision->names);
        } else if (code == OK && json_integer_value(count) > 1) {
            code = err_set(
                err, ERR_INVALID_PARAMETER,
                "%s exists in several accounts, so nothing was changed. Choose one with --account",
                name);
        }
    }
    return code;
}

static enum errc send_batch(struct cli *cli, struct batch *batch, struct err *err) {
    AUTO(json_text_release) json_t *request = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    const json_t *row;
    enum errc code;
    size_t i;

    if (batch->n_lines == 0) {
        return OK;
    }
    buf_append_u8(&batch->lines, '\0');
    if (batch->lines.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    request = MEMBERS("secrets", (const char *)batch->lines.data, "region", batch->region);
    if (batch->decision->takes_force && arg_on(cli, "force")) {
        member_set(request, "force", json_true());
    }
    if (batch->decision->spares_kept && batch->names == NULL) {
        member_set(request, "spares_kept", json_true());
    }
    buf_reset(&batch->lines);
    batch->n_lines = 0;
    code = server_retry(&cli->server, batch->decision->operation, request, &response, err);
    json_array_foreach(code == OK ? member_get(response, "secrets") : NULL, i, row) {
        out_row(cli, row);
        if (member_text(row, "reason")[0] == '\0') {
            *(member_bool(row, "is_given") ? &batch->n_given : &batch->n_done) += 1;
        } else {
            progress_clear();
            print(stderr, "redoubt: %s (%s): %s\n", member_text(row, "name"),
                  member_text(row, "account"), member_text(row, "reason"));
            cli->status = member_bool(row, "is_kept") ? cli->status : EXIT_FAILURE;
        }
    }
    return code;
}

static enum errc print_groups(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    const char *region = arg_text(cli, "region");

    if (pager->n_pages == 0 && member_get(page, "groups") != NULL) {
        print(stderr,
              "%s catches up by itself in these failover groups: %s.\nTo make it their primary: "
              "redoubt switchover --to %s\n",
              region, member_text(page, "groups"), SHELL(region));
    }
    return OK;
}

static enum errc decide_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    struct batch *batch = pager->arg;
    const bool is_by_region = batch->decision->is_by_region;
    const json_t *rows = member_get(page, "secrets");
    enum errc code = print_groups(cli, pager, page, err);

    for (size_t i = 0; code == OK && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        /* Skip secrets whose replication back to their old region is InProgress or InSync. */
        const bool is_due =
            member_is(row, "status", "Failed") || member_text(row, "status")[0] == '\0';
        if (is_by_region && (i == 0 || !member_is(row, "region", batch->region))) {
            code = send_batch(cli, batch, err);
            batch->region = member_text(row, "region");
        }
        if (is_due && is_selected(cli, batch, row) && (is_by_region || !repeats_secret(rows, i))) {
            buf_printf(&batch->lines, "%s:%s-%s\n", member_text(row, "account"),
                       member_text(row, "name"), member_text(row, "suffix"));
            batch->n_lines++;
        }
        if (code == OK && (batch->lines.len >= NAMES_TEXT || batch->n_lines == SECRETS_MAX)) {
            code = send_batch(cli, batch, err);
        }
    }
    return code == OK ? send_batch(cli, batch, err) : code;
}

static enum errc decide(struct cli *cli, const struct decision *decision, struct err *err) {
    struct batch batch = {.decision = decision, .region = arg_text(cli, "region")};
    struct pager pager = {.operation = decision->list,
                          .list = "secrets",
                          .unit = "secrets",
                          .is_silent = true,
                          .on_page = decide_page,
                          .arg = &batch};
    char many[COUNT_TEXT];
    enum errc code = arg_given(cli, decision->names) ? check_names(cli, &batch, pager, err) : OK;

    buf_init(&batch.lines, NAMES_TEXT + FAILOVER_REF_TEXT + 2);
    out_list(cli, "secrets");
    code = code == OK ? pager_run(cli, &pager, err) : code;
    if (!cli->is_json && (batch.n_done > 0 || (code == OK && batch.n_given == 0))) {
        print(stdout, "%s %s", decision->verb,
              decision->is_by_region ? count_text(many, batch.n_done, "replica", "replicas")
                                     : count_text(many, batch.n_done, "secret", "secrets"));
        cli_sentence(cli, decision->sentence, NULL);
    }
    if (!cli->is_json && batch.n_given > 0) {
        print(stdout,
              "Scheduled %s for deletion in 30 days, or earlier if a replica from AWS or an "
              "isolated region takes the name. Until then, RestoreSecret cancels a deletion.\n",
              count_text(many, batch.n_given, "secret", "secrets"));
    }
    buf_fini(&batch.lines);
    json_decref(batch.names);
    return code;
}

/* --- rejoin --- */

/* Waits until each peer has reported all of its promotions, and the replicas in that peer have been
 * verified. Each peer's name becomes a key of `peers`. If a peer fails or times out, its name and
 * the reason are added to `unknown`. */
static enum errc wait_for_peers(struct cli *cli, json_t *peers, json_t *unknown, struct err *err) {
    AUTO(json_text_release)
    json_t *request = json_object(); /* its "region" is a cursor over the peers */
    AUTO(json_text_release) json_t *peer = NULL;
    unsigned polls = 0, failures = 0;
    enum errc code;

    while ((code = server_call(&cli->server, "ReadPromotionNotices", request, &peer, err)) == OK &&
           member_text(peer, "region")[0] != '\0') {
        const char *region = member_text(peer, "region"), *reason = member_text(peer, "reason");
        const bool is_verifying = member_is(peer, "state", "checked");
        const bool is_busy =
            (is_verifying || member_is(peer, "state", "tells")) && ++polls < POLLS_MAX;
        if (is_busy && polls == 1) {
            print(stderr,
                  is_verifying ? "The replicas in %s are being checked: waiting.\n"
                               : "%s is still reporting its promotions: waiting.\n",
                  region);
        }
        if (is_busy || (member_is(peer, "state", "unknown") && ++failures < FAILURES_MAX)) {
            (void)poll(NULL, 0, POLL_MS);
            continue;
        }
        if (!member_is(peer, "state", "told")) {
            member_set_text(unknown, region,
                            reason[0] != '\0' ? reason : "its report did not finish in time");
        }
        member_set(peers, region, json_true());
        member_set_text(request, "region", region);
        polls = failures = 0;
    }
    return code;
}

/* A summary of the local secrets whose replicas were promoted in other regions. */
struct promotions {
    json_t *regions;     /* its keys are the regions that have promoted a secret */
    const json_t *peers; /* its keys are the present peers */
    bool has_replicas, may_omit_regions;
};

static enum errc sum_up_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    struct promotions *promotions = pager->arg;
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(page, "secrets"), i, row) {
        member_set(promotions->regions, member_text(row, "region"), json_true());
        promotions->has_replicas |= member_text(row, "replicas")[0] != '\0';
        promotions->may_omit_regions |= member_bool(page, "may_omit_regions");
    }
    return OK;
}

/* Scripts split the table at spaces, so a time must stay three words: "2026-01-31 23:59:59 UTC". */
static void promoted_cell(struct text_table *table, const json_t *row) {
    char time[ISO_TIME];

    iso_time(member_int(row, "promoted_ms"), time);
    text_table_add(table, member_int(row, "promoted_ms") > 0 ? "%.10s %.8s UTC" : "?", time,
                   time + strlen("2026-01-31T"));
}

static void missed_cell(struct text_table *table, const json_t *row) {
    const bool is_known = member_get(row, "missed") != NULL &&
                          member_int(row, "revision_there") <= member_int(row, "revision");

    text_table_add(table, is_known ? "%" PRId64 : "?", member_int(row, "missed"));
}

/* Returns true if a region that has promoted a secret is still a peer. `redoubt region return`
 * works only in such a region. */
static bool has_promoting_peer(const struct promotions *promotions) {
    const char *region;
    const json_t *value;

    json_object_foreach(promotions->regions, region, value) {
        if (json_object_get(promotions->peers, region) != NULL) {
            return true;
        }
    }
    return false;
}

static void print_removed_regions(const char *own, const struct promotions *promotions) {
    const char *region;
    const json_t *value;

    json_object_foreach(promotions->regions, region, value) {
        if (json_object_get(promotions->peers, region) == NULL) {
            print(stdout,
                  "%s is no longer a peer of %s. If %s is lost, keep the secrets that it has "
                  "promoted.\n",
                  region, own, region);
        }
    }
}

static void print_choices(struct cli *cli, const struct promotions *promotions) {
    const size_t n_regions = json_object_size(promotions->regions);
    const bool may_return = has_promoting_peer(promotions) || promotions->may_omit_regions;
    const char *own = cli->server.region, *region, *separator = "\nSeveral regions have promoted: ";
    const json_t *value;

    print(stdout,
          "\nEach of these secrets was promoted in another region, and also still exists in %s.\n"
          "MISSED counts the changes in %s that never reached the promoted secret.\n"
          "After `redoubt region promote`, the secret's rotation in %s is paused.\n",
          own, own, own);
    print_removed_regions(own, promotions);
    print(stdout, "Choose one of these for each secret:\n\n");
    if (may_return) {
        print(stdout,
              "  Replace it with a replica of the promoted secret. Run in %s:\n"
              "      redoubt region return %s (--overwrite NAME,... | --all)\n",
              n_regions == 1 && !promotions->may_omit_regions
                  ? json_object_iter_key(json_object_iter(promotions->regions))
                  : "the region that your clients use",
              SHELL(own));
    }
    print(stdout,
          "  Delete it in %s, with a recovery window of 30 days:\n"
          "      redoubt region rejoin (--delete NAME,... | --delete-all)\n"
          "  Keep both as independent secrets:\n"
          "      redoubt region rejoin (--keep NAME,... | --keep-all)\n",
          own);
    if (may_return && n_regions > 1) {
        json_object_foreach(promotions->regions, region, value) {
            print(stdout, "%s%s", separator, region);
            separator = ", ";
        }
        print(stdout, ". A secret has a row for each of them.\nRun `redoubt region return` in the "
                      "region that your clients have written to.\nRunning it in any other region "
                      "would bring back old values.\n");
    }
    if (promotions->may_omit_regions) {
        cli_sentence(cli,
                     "\nThe list may be incomplete: below level 8, {here} records only one of the "
                     "regions that promoted a secret.\nYour clients may use another region, which "
                     "may have missed more changes.\nTo list what a region has promoted, run in "
                     "that region: redoubt region return {$here}",
                     NULL);
    }
    if (promotions->has_replicas) {
        cli_sentence(cli,
                     "\nA secret with REPLICAS LEFT cannot be deleted or replaced. First promote "
                     "those replicas,\nor remove them with RemoveRegionsFromReplication in {here}.",
                     NULL);
    }
}

static void print_change_choices(const char *own, uint64_t n) {
    char many[COUNT_TEXT];

    if (n > CHANGES_SHOWN) {
        print(stdout, "%" PRIu64 " more are not shown. --json lists all.\n", n - CHANGES_SHOWN);
    }
    print(stdout,
          "\n%s changed or removed by writes that %s no longer has, for example after a restore.\n"
          "Each replica stays Failed until you choose one of these:\n\n"
          "  Overwrite or recreate the replica with the state in %s:\n"
          "      redoubt region rejoin (--send NAME,... | --send-all)\n"
          "  Keep the change by promoting the replica, and then run this command again:\n"
          "      aws secretsmanager stop-replication-to-replica --region REGION --secret-id NAME\n"
          "  Keep the removal:\n"
          "      aws secretsmanager remove-regions-from-replication --region %s --secret-id NAME "
          "--remove-replica-regions REGION\n",
          count_text(many, n, "replica was", "replicas were"), own, own, SHELL(own));
}

static enum errc list_conflicts(struct cli *cli, const json_t *peers, bool is_partial,
                                struct err *err) {
    AUTO(json_text_release) json_t *regions = json_object();
    struct promotions promotions = {.regions = regions, .peers = peers};
    struct pager stale = {
        .operation = "ListStaleSecrets",
        .list = "secrets",
        .unit = "promoted secrets",
        .columns = COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"),
                           COL("PROMOTED IN", "region"), COL_BY("AT", promoted_cell),
                           COL_BY("MISSED", missed_cell), COL("REPLICAS LEFT", "replicas")),
        .on_page = sum_up_page,
        .arg = &promotions};
    struct pager changes = {.operation = "ListLostChanges",
                            .list = "secrets",
                            .json_name = "lost_changes",
                            .unit = "lost changes",
                            .rows_max = CHANGES_SHOWN,
                            .columns =
                                COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"),
                                        COL("REPLICA IN", "region"), COL("LOST HERE", "lost"))};
    enum errc code = pager_run(cli, &stale, err);

    if (code == OK && !cli->is_json && stale.n_rows > 0) {
        print_choices(cli, &promotions);
        print(stdout, "\n");
    } else if (code == OK && !cli->is_json) {
        cli_sentence(cli,
                     is_partial
                         ? "So far, no other region is known to have promoted a secret of {here}."
                         : "No secret of {here} is in conflict with a promoted replica.",
                     NULL);
    }
    out_list(cli, "lost_changes");
    code = code == OK ? pager_run(cli, &changes, err) : code;
    if (code == OK && !cli->is_json && changes.n_rows > 0) {
        print_change_choices(cli->server.region, changes.n_rows);
    } else if (code == OK && !cli->is_json) {
        cli_sentence(cli,
                     is_partial
                         ? "No replica is known to reflect a write that {here} no longer has."
                         : "No replica reflects a write that {here} no longer has.",
                     NULL);
    }
    if (promotions.may_omit_regions) {
        out_member(cli, "may_omit_regions", json_true());
    }
    return code;
}

static enum errc run_rejoin(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *peers = json_object();
    AUTO(json_text_release) json_t *unknown = json_object();
    const struct decision *decision = NULL;
    const json_t *reason;
    const char *region;
    enum errc code;

    for (size_t i = 0; i < ARRAY_LEN(rejoin_decisions); i++) {
        decision = is_chosen(cli, &rejoin_decisions[i]) ? &rejoin_decisions[i] : decision;
    }
    /* The wait only makes the list complete. Secrets that the user names are already listed. */
    code = decision != NULL && arg_given(cli, decision->names)
               ? OK
               : wait_for_peers(cli, peers, unknown, err);
    if (code != OK) {
        return code;
    }
    const bool is_partial = json_object_size(unknown) > 0;
    out_text(cli, "region", cli->server.region);
    code =
        decision != NULL ? decide(cli, decision, err) : list_conflicts(cli, peers, is_partial, err);
    out_member(cli, "done", json_boolean(code == OK && !cli->server.is_unclear && !is_partial));
    if (code != OK || !is_partial) {
        return code;
    }
    out_end(cli);
    (void)fflush(stdout);
    print(stderr, "redoubt: the list is incomplete, because these regions could not be checked:\n");
    json_object_foreach(unknown, region, reason) {
        print(stderr, "  %s: %s\n", region, json_string_value(reason));
    }
    print(stderr, "Keep clients away from %s until this command succeeds.\n", cli->server.region);
    cli->status = EXIT_FAILURE;
    return OK;
}

/* --- return --- */

static void return_cell(struct text_table *table, const json_t *row) {
    const char *status = member_text(row, "status"), *reason = member_text(row, "reason");

    text_table_add(table, "%s%s%s", status[0] != '\0' ? status : "-", reason[0] != '\0' ? ": " : "",
                   reason);
}

static bool note_failure(struct cli *cli, struct pager *pager, const json_t *row) {
    *(bool *)pager->arg |= member_is(row, "status", "Failed");
    return true;
}

static enum errc list_promoted(struct cli *cli, struct err *err) {
    bool has_failed = false;
    struct pager pager = {.operation = return_decision.list,
                          .list = "secrets",
                          .unit = "secrets",
                          .columns = COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"),
                                             COL_BY("RETURN", return_cell)),
                          .on_page = print_groups,
                          .on_row = note_failure,
                          .arg = &has_failed};
    const enum errc code = pager_run(cli, &pager, err);

    if (code != OK || cli->is_json) {
        return code;
    }
    cli_sentence(cli,
                 pager.n_rows == 0
                     ? "No secret in {here} was promoted from {region}."
                     : "\nThese secrets were promoted from {region}. To replace the secrets in "
                       "{region} with replicas of them:\n\n"
                       "    redoubt region return {$region} (--overwrite NAME,... | --all)\n\n"
                       "--all skips the secrets that were kept in {region} with `redoubt region "
                       "rejoin --keep`.",
                 NULL);
    if (has_failed) {
        cli_sentence(
            cli,
            "\nIf a return fails because the name already exists, call DescribeSecret in {region} "
            "to see why:\n"
            "  - If that secret has replicas, call RemoveRegionsFromReplication.\n"
            "  - If it has a copy in another account, call DisassociateCrossAccountReplica.\n"
            "  - Otherwise check that {region} does not set `[peer] overwrite = false`.\n"
            "Then repeat the return.",
            NULL);
    }
    return OK;
}

static enum errc run_return(struct cli *cli, struct err *err) {
    out_text(cli, "region", arg_text(cli, "region"));
    const enum errc code = is_chosen(cli, &return_decision) ? decide(cli, &return_decision, err)
                                                            : list_promoted(cli, err);
    out_member(cli, "done", json_boolean(code == OK && !cli->server.is_unclear));
    return code;
}

#define OPT_NAMES(name, help) OPT(ARG_TEXT, name, "NAME,...", help, .group = 1)
#define OPT_ALL(name, help)   OPT_SWITCH(name, help, .group = 1)
#define OPT_ONE_ACCOUNT       OPT(ARG_TEXT, "account", "ACCOUNT", "Change only this account's secrets")

const struct command failover_commands[] = {
    {.words = "region rejoin",
     .summary = "List and resolve conflicts after this region was lost or restored",
     .description = "Run this in the region that has come back, before clients use it. It lists "
                    "the secrets that other regions have promoted. It also lists replicas in other "
                    "regions that reflect writes which this region no longer has, for example "
                    "after a restore from a backup. It exits with 1 if a peer cannot be queried.",
     .args =
         ARGS(OPT_SERVER,
              OPT_NAMES("keep", "Keep these secrets, independent of their promoted replicas"),
              OPT_ALL("keep-all", "Keep all secrets that were promoted elsewhere"),
              OPT_NAMES("delete", "Delete these secrets in this region in 30 days"),
              OPT_ALL("delete-all", "Delete all secrets that were promoted elsewhere"),
              OPT_NAMES("send", "Overwrite these secrets' replicas with this region's state"),
              OPT_ALL("send-all", "Overwrite all listed replicas with this region's state"),
              OPT_SWITCH("force", "Overwrite replicas even if their old values cannot be saved"),
              OPT_ONE_ACCOUNT, OPT_JSON),
     .example = "\n--keep app/db,app/cache",
     .run = run_rejoin},
    {.words = "region return",
     .summary = "Replicate promoted secrets back to the region that they came from",
     .description =
         "Run this in the region that promoted the secrets. Without --overwrite or --all, "
         "it lists them with the progress of their return. REGION keeps each overwritten "
         "secret for 30 days: see `redoubt overwritten list`.",
     .args = ARGS(
         OPERAND(ARG_REGION, "region", "REGION", "The region that has come back",
                 .member = "region"),
         OPT_SERVER, OPT_NAMES("overwrite", "Replace these secrets in REGION with replicas"),
         OPT_ALL("all",
                 "Replace all secrets that were promoted from REGION, unless it has kept them"),
         OPT_SWITCH("force", "Replace them even if REGION cannot keep the old values"),
         OPT_ONE_ACCOUNT, OPT_JSON),
     .example = "us-east-1\nus-east-1 --overwrite app/db",
     .run = run_return},
    {0}};
