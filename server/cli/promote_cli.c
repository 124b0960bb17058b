/* `redoubt region promote`: turns the replicas of a lost region into standalone secrets. */
#include "base/iso_time.h"
#include "base/limits.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "server/command/command.h"

#include <inttypes.h>
#include <poll.h>

enum { POLL_MS = 500 };

/* Lists the secrets that the server could not read from AWS. Returns whether there are any. */
static bool print_unreadable(const char *region, const json_t *page) {
    const json_t *named = member_get(page, "unreadable.secrets"), *secret;
    const int64_t n = member_int(page, "unreadable.count");
    size_t i;

    if (n > 0) {
        print(stderr,
              "These secrets of %s cannot be read, so their replicas are missing or out of date:\n",
              region);
    }
    json_array_foreach(named, i, secret) {
        print(stderr, "  %s: %s\n", member_text(secret, "name"), member_text(secret, "reason"));
    }
    if (n > (int64_t)i) {
        print(stderr, "  The leader's log names %" PRId64 " more (cloud.unreadable).\n",
              n - (int64_t)i);
    }
    return n > 0;
}

/* Guards against data loss if the region being replaced is AWS Secrets Manager. Fails if a secret
 * could not be read from AWS. With --force, also waits until all changes made before this command
 * have been replicated. The wait is needed because a change can take minutes to appear in AWS's
 * list calls. */
static enum errc wait_for_aws(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *page = NULL;
    const char *region = arg_text(cli, "region");
    const int64_t since_ms = world_wall_ms(world_system());
    char since[ISO_TIME];

    iso_time(since_ms, since);
    for (bool has_waited = false;; has_waited = true) {
        const enum errc code =
            server_call(&cli->server, "ListLostSecrets", cli->request, &page, err);
        if (code == OK && print_unreadable(region, page)) {
            return err_set(err, ERR_INVALID_REQUEST,
                           "nothing was promoted. Correct the cause, and repeat the command when "
                           "redoubt region status no longer names these secrets. To promote the "
                           "replicas as they are: --force --at-once");
        }
        if (code != OK || !arg_on(cli, "force") || !member_bool(page, "is_aws") ||
            json_array_size(member_get(page, "secrets")) == 0 ||
            member_int(page, "complete_ms") >= since_ms) {
            return code;
        }
        if (!member_bool(page, "answers")) {
            return has_waited ? err_set(err, ERR_UNAVAILABLE,
                                        "%s has stopped answering, so its latest changes may be "
                                        "missing. Nothing was promoted. To promote the replicas as "
                                        "they are, add --at-once",
                                        region)
                              : OK;
        }
        if (!has_waited) {
            print(stderr,
                  "Waiting for the changes made in %s before %s, because AWS can take five minutes "
                  "to list a change.\nMake sure that no client writes to %s any more. To promote "
                  "without the latest changes, add --at-once.\n",
                  region, since, region);
        }
        (void)poll(NULL, 0, POLL_MS);
    }
}

struct pages {
    json_t **first;
    uint64_t n_grouped;
};

/* Saves the first page, because only that page has the lost region's status. */
static enum errc keep_first_page(struct cli *cli, struct pager *pager, json_t *page,
                                 struct err *err) {
    struct pages *pages = pager->arg;

    pages->n_grouped += (uint64_t)member_int(page, "grouped");
    if (pager->n_pages > 0) {
        return OK;
    }
    *pages->first = json_incref(page);
    (void)print_unreadable(arg_text(cli, "region"), page);
    out_text(cli, "region", arg_text(cli, "region"));
    out_member(cli, "dry_run", json_boolean(arg_on(cli, "dry-run")));
    OUT_COPY(cli, page, "answers", "heard_ms");
    if (member_int(page, "heard_ms") > 0) {
        out_member(cli, "complete_ms", json_integer(member_int(page, "complete_ms")));
        out_member(cli, "waiting", json_integer(member_int(page, "waiting")));
    }
    OUT_COPY(cli, page, "reached_by", "unknown_witness", "unknown_witnesses", "unreadable",
             "groups");
    return OK;
}

/* Prints which changes a promotion may lose, and whether the lost region may still be running. */
static void print_risk(struct cli *cli, const json_t *first) {
    const char *region = arg_text(cli, "region");
    const int64_t complete_ms = member_int(first, "complete_ms");
    const int64_t behind_s = (member_int(first, "heard_ms") - complete_ms) / 1000;
    char time[ISO_TIME], many[COUNT_TEXT];

    if (member_int(first, "heard_ms") <= 0 || complete_ms <= 0) {
        cli_sentence(cli,
                     "The replicas may be out of date: {region} has never confirmed that {here} "
                     "has all of its changes.",
                     NULL);
    } else {
        iso_time(complete_ms, time);
        print(stdout, "%s has every change that %s made until %s", cli->server.region, region,
              time);
        if (behind_s > 0) {
            print(stdout, ", %" PRId64 " s before the last contact", behind_s);
        }
        print(stdout, ". Later changes may be missing.\n");
    }
    if (member_int(first, "heard_ms") > 0) {
        print(stdout, "At the last contact, %s had %s.\n", region,
              count_text(many, (uint64_t)member_int(first, "waiting"), "unsent change",
                         "unsent changes"));
    }
    if (member_int(first, "unknown_witnesses") > 0 && member_get(first, "reached_by") == NULL) {
        print(stdout, "%s%s could not say whether %s is alive. It may only be cut off from %s.\n",
              member_text(first, "unknown_witness"),
              member_int(first, "unknown_witnesses") > 1 ? " and others" : "", region,
              cli->server.region);
    }
}

static void print_outcome(struct cli *cli, const json_t *first, uint64_t n) {
    const char *region = arg_text(cli, "region");
    char many[COUNT_TEXT];

    if (n == 0) {
        cli_sentence(cli, "{here} has no replicas from {region} to promote.", NULL);
        return;
    }
    print_risk(cli, first);
    if (arg_on(cli, "dry-run")) {
        print(stdout, "Would promote %s from %s. Nothing was changed.\n",
              count_text(many, n, "replica", "replicas"), region);
        if (member_bool(first, "answers")) {
            cli_sentence(cli, "{region} is not lost: it still answers. A promotion needs --force.",
                         NULL);
        } else if (member_get(first, "reached_by") != NULL) {
            cli_sentence(
                cli,
                "{region} is not lost: {reached_by} still reaches it. A promotion needs --force.",
                first);
        }
        return;
    }
    print(stdout, "Promoted %s from %s. %s in %s now.\n",
          count_text(many, n, "replica", "replicas"), region,
          n == 1 ? "It is a standalone secret" : "They are standalone secrets", cli->server.region);
    if (cli->server.is_unclear) {
        print(stdout, "A response was lost, so up to %d more replicas may have been promoted.\n",
              LIMIT_BATCH_ITEMS);
    }
    cli_sentence(cli,
                 member_bool(first, "is_aws")
                     ? "{region} keeps its secrets. To turn them into replicas: redoubt region "
                       "return {$region}"
                     : "When {region} is back, run in that region: redoubt region rejoin",
                 NULL);
}

static void print_groups(struct cli *cli, const json_t *first, uint64_t n_grouped) {
    char many[COUNT_TEXT];

    if (member_get(first, "groups") != NULL) {
        print(stderr,
              "This command does not move the failover groups whose primary is %s: %s.\nTo move "
              "them: redoubt failover --to %s\n",
              arg_text(cli, "region"), member_text(first, "groups"), SHELL(cli->server.region));
    }
    if (n_grouped > 0) {
        print(stderr,
              "%s left out, because the name belongs to a failover group. Promote such a replica "
              "with StopReplicationToReplica, while %s is the group's primary.\n",
              count_text(many, n_grouped, "replica is", "replicas are"), cli->server.region);
    }
}

static enum errc run_promote(struct cli *cli, struct err *err) {
    const bool is_dry = arg_on(cli, "dry-run");
    AUTO(json_text_release) json_t *first = NULL;
    struct pages pages = {.first = &first};
    struct pager pager = {.operation = is_dry ? "ListLostSecrets" : "PromoteRegion",
                          .list = "secrets",
                          .unit = is_dry ? "replicas found" : "replicas promoted",
                          .on_page = keep_first_page,
                          .arg = &pages};
    enum errc code = is_dry || arg_on(cli, "at-once") ? OK : wait_for_aws(cli, err);

    if (!is_dry && arg_on(cli, "force")) {
        member_set(cli->request, "force", json_true());
    }
    code = code == OK ? pager_run(cli, &pager, err) : code;
    if (first == NULL) {
        return code;
    }
    out_member(cli, "done", json_boolean(code == OK && !cli->server.is_unclear));
    if (!cli->is_json && (code == OK || pager.n_rows > 0)) {
        print_outcome(cli, first, pager.n_rows);
    }
    (void)fflush(stdout);
    print_groups(cli, first, pages.n_grouped);
    if (!cli->is_json && code != OK) {
        print(stderr, "redoubt: the command was interrupted. Run it again to promote the remaining "
                      "replicas.\n");
    }
    return code;
}

const struct command promote_commands[] = {
    {.words = "region promote",
     .summary = "Turn the replicas of a lost region into standalone secrets",
     .description = "Run this in the region that takes over. Changes that the lost region had not "
                    "replicated yet are missing, and rotation is off afterwards. The command is "
                    "refused while any peer reaches REGION. It is safe to repeat. Failover groups "
                    "move with `redoubt failover` instead.",
     .args =
         ARGS(OPERAND(ARG_REGION, "region", "REGION", "The lost region", .member = "region"),
              OPT_SERVER, OPT_DRY_RUN, OPT_SWITCH("force", "Promote even if REGION still answers"),
              OPT_SWITCH("at-once", "With --force for AWS: do not wait for its latest changes"),
              OPT_JSON),
     .example = "us-east-1 --dry-run\nus-east-1",
     .run = run_promote},
    {0}};
