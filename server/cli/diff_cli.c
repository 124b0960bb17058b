/* `redoubt region diff A B`: lists the replicas that differ from their primaries, in both
 * directions. It never shows a value. */
#include "base/print.h"
#include "replication/compare_report.h"
#include "server/command/command.h"
#include "server/command/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE_MAX = 2 * 1024 * 1024 };

/* The exit statuses follow diff(1). */
enum { DIFF_DIFFERENT = 1, DIFF_TROUBLE = 2 };

/* The comparison of the primaries in `from` with their replicas in `to`. */
struct direction {
    const char *operation, *from, *to;
    bool lacks_counts; /* `from` runs an older release, which does not count skipped replicas */
    struct compare_unsettled skipped;
};

struct diff {
    uint64_t replicas, differences, renewed;
    uint64_t groups; /* the failover groups that have both regions */
};

static void print_line(const struct compare_page *page, const struct difference *difference) {
    progress_clear();
    print(stdout, "%-8s %s -> %s  %s %s-%s  ", difference_name(difference->kind), page->from,
          page->to, difference->place.account, difference->place.name, difference->suffix);
    if (difference->revision == 0) {
        print(stdout, "no primary replicates to this replica\n");
    } else if (difference->replica_revision == 0) {
        print(stdout, "revision %" PRIu64 ", no replica\n", difference->revision);
    } else {
        print(stdout, "revision %" PRIu64 ", replica %" PRIu64 "\n", difference->revision,
              difference->replica_revision);
    }
}

static void add_page(struct cli *cli, const struct compare_page *page, struct direction *direction,
                     struct diff *diff) {
    for (size_t i = 0; !cli->is_json && i < page->n; i++) {
        print_line(page, &page->items[i]);
    }
    diff->differences += page->n;
    diff->replicas += page->links;
    diff->renewed += page->renewed;
    diff->groups = page->groups > diff->groups ? page->groups : diff->groups;
    direction->lacks_counts |= !page->has_unsettled;
    direction->skipped.waiting += page->unsettled.waiting;
    direction->skipped.failed += page->unsettled.failed;
    (void)fflush(stdout);
    if (!cli->is_json) {
        progress_show("replicas compared", diff->replicas, 0);
    }
}

/* Unlike pager_run, this does not retry the first page, so an unreachable region fails at once. */
static enum errc compare(struct cli *cli, struct direction *direction, struct diff *diff,
                         struct err *err) {
    AUTO(json_text_release) json_t *json = NULL;
    struct name_place after = {.name = ""};

    do {
        AUTO(compare_page_fini) struct compare_page page = {.items = NULL};
        AUTO(buf_fini) struct buf text;
        buf_init(&text, PAGE_MAX);
        const enum errc code = (json == NULL ? server_call : server_retry)(
            &cli->server, direction->operation, cli->request, &json, err);
        if (code != OK) {
            return code;
        }
        if (!json_text_write(&text, json, JSON_COMPACT) ||
            compare_page_read(text.data, text.len, &page) != OK ||
            (!page.is_done && name_place_compare(&page.next, &after) <= 0)) {
            return err_set(err, ERR_MALFORMED, "%s has sent an invalid page of the comparison",
                           direction->from);
        }
        for (size_t i = 0; i < page.n; i++) {
            out_row(cli, json_array_get(member_get(json, "differences"), i));
        }
        add_page(cli, &page, direction, diff);
        after = page.next;
        member_set_text(cli->request, "after", page.after);
    } while (member_get(cli->request, "after") != NULL);
    return OK;
}

static bool is_complete(const struct direction *direction) {
    return !direction->lacks_counts && direction->skipped.waiting + direction->skipped.failed == 0;
}

static void report_skipped(struct cli *cli, const struct direction *direction) {
    AUTO(json_text_release) json_t *row = MEMBERS("from", direction->from, "to", direction->to);

    if (!direction->lacks_counts) {
        member_set(row, "waiting", json_integer((json_int_t)direction->skipped.waiting));
        member_set(row, "failed", json_integer((json_int_t)direction->skipped.failed));
    }
    out_row(cli, row);
    if (!cli->is_json && !is_complete(direction)) {
        cli_sentence(cli,
                     direction->lacks_counts
                         ? "Not compared, {from} -> {to}: an unknown number, because {from} runs "
                           "an older release."
                         : "Not compared, {from} -> {to}: {waiting} InProgress, {failed} Failed. "
                           "See `redoubt replication status` in {from}.",
                     row);
    }
}

static void print_totals(const struct diff *diff) {
    char replicas[COUNT_TEXT], differences[COUNT_TEXT];

    if (diff->renewed > 0) {
        print(stdout, "Repairing %s. Compare again when replication has caught up.\n",
              count_text(replicas, diff->renewed, "replica", "replicas"));
    }
    print(stdout, "Compared %s InSync, and found %s.\n",
          count_text(replicas, diff->replicas, "replica that was", "replicas that were"),
          count_text(differences, diff->differences, "difference", "differences"));
    if (diff->groups > 0) {
        print(stdout, "Not compared: the secrets of %s. See `redoubt failover-group list`.\n",
              count_text(replicas, diff->groups, "failover group", "failover groups"));
    }
}

static enum errc run_diff(struct cli *cli, struct err *err) {
    const char *own = cli->server.region, *a = arg_text(cli, "a"), *b = arg_text(cli, "b");
    const char *other = strcmp(a, own) == 0 ? b : a;
    struct direction directions[] = {
        {.operation = "CompareReplicas", .from = own, .to = other},
        {.operation = "CompareReplicasHere", .from = other, .to = own}};
    struct diff diff = {.replicas = 0};
    bool has_skipped = false;
    enum errc code = OK;

    if ((strcmp(a, own) == 0) == (strcmp(b, own) == 0)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the server is in %s, so exactly one of the two regions must be %s", own,
                       own);
    }
    member_set_text(cli->request, "region", other);
    if (arg_on(cli, "remove-orphans")) {
        member_set_text(cli->request, "how",
                        arg_on(cli, "values") ? COMPARE_WORDS : COMPARE_HEAL " " COMPARE_ORPHANS);
    }
    out_list(cli, "differences");
    for (size_t i = 0; code == OK && i < ARRAY_LEN(directions); i++) {
        code = compare(cli, &directions[i], &diff, err);
    }
    progress_clear();
    if (code == OK && !cli->is_json) {
        print_totals(&diff);
    }
    out_member(cli, "replicas", json_integer((json_int_t)diff.replicas));
    out_member(cli, "renewed", json_integer((json_int_t)diff.renewed));
    if (diff.groups > 0) {
        out_member(cli, "groups_not_compared", json_integer((json_int_t)diff.groups));
        has_skipped = true;
    }
    out_list(cli, "not_compared");
    for (size_t i = 0; (code == OK || cli->is_json) && i < ARRAY_LEN(directions); i++) {
        report_skipped(cli, &directions[i]);
        has_skipped |= !is_complete(&directions[i]);
    }
    out_member(cli, "done", json_boolean(code == OK));
    cli->status = diff.differences > 0                     ? DIFF_DIFFERENT
                  : has_skipped && arg_on(cli, "complete") ? EXIT_FINDINGS
                                                           : EXIT_SUCCESS;
    return code;
}

const struct command diff_commands[] = {
    {.words = "region diff",
     .summary = "Compare the replicas between two regions with their primaries",
     .description =
         "The server must be in one of the two regions. Only replicas that are InSync are "
         "compared, and no secrets of failover groups. Exits with 0 if they match, with 1 if any "
         "differs, and with 2 if the "
         "comparison fails.",
     .args = ARGS(
         OPERAND(ARG_REGION, "a", "A", "One region"),
         OPERAND(ARG_REGION, "b", "B", "The other region"), OPT_SERVER,
         OPT_SWITCH("values", "Also decrypt and compare the values", .member = "how",
                    .word = COMPARE_VALUES),
         OPT_SWITCH("heal", "Repair differences by replicating the secrets again", .member = "how",
                    .word = COMPARE_HEAL),
         OPT_SWITCH("remove-orphans", "Like --heal, and also delete replicas without a primary"),
         OPT_SWITCH("complete", "Exit with 3 if any replica could not be compared"), OPT_JSON),
     .example = "us-east-1 eu-west-1 --values",
     .run = run_diff,
     .failure_status = DIFF_TROUBLE},
    {0}};
