/* `redoubt status`: the nodes, the replication and the problems of the whole deployment. */
#include "api/status/overview.h"
#include "base/node_id.h"
#include "base/print.h"
#include "server/command/age_text.h"
#include "server/command/colour.h"
#include "server/command/command.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct state {
    const char *text;
    enum colour colour;
};

static struct state state_of_node(const struct overview_node *node) {
    const char *failure = !node->answers       ? "does not answer"
                          : node->is_sealed    ? "sealed"
                          : node->has_twin     ? "runs twice"
                          : node->is_outdated  ? "outdated"
                          : node->is_disk_full ? "disk full"
                                               : NULL;
    const char *warning = node->is_installing                 ? "fetching a snapshot"
                          : node->checks.not_ready[0] != '\0' ? "not ready"
                          : node->version[0] == '\0'          ? "not checked"
                                                              : NULL;

    return failure != NULL   ? (struct state){failure, COLOUR_RED}
           : warning != NULL ? (struct state){warning, COLOUR_YELLOW}
                             : (struct state){"serves", COLOUR_GREEN};
}

static struct state state_of_link(const struct replication_region *to) {
    return !to->is_peer            ? (struct state){"no peer", COLOUR_YELLOW}
           : to->is_paused         ? (struct state){"paused", COLOUR_YELLOW}
           : to->outage[0] != '\0' ? (struct state){to->outage, COLOUR_RED}
           : to->waiting > 0       ? (struct state){"catching up", COLOUR_NONE}
           : to->is_unconfirmed    ? (struct state){"unconfirmed", COLOUR_YELLOW}
           : to->failed > 0        ? (struct state){"incomplete", COLOUR_YELLOW}
                                   : (struct state){"in sync", COLOUR_GREEN};
}

/* A link without waiting changes must not look in sync if the probes have found it broken. */
static struct state state_of_direction(const struct overview *overview, const char *from,
                                       const struct replication_region *to) {
    for (size_t i = 0; i < overview->n_links && !to->is_paused && to->outage[0] == '\0'; i++) {
        const struct overview_link *link = &overview->links[i];
        if (strcmp(link->from, from) != 0 || strcmp(link->to, to->region) != 0) {
            continue;
        }
        if (link->is_unanswered || strcmp(link->state, LINK_UNREACHABLE) == 0) {
            return (struct state){link->is_unanswered ? "no replies" : "unreachable", COLOUR_RED};
        }
    }
    return state_of_link(to);
}

static void add_cells(struct text_table *table, const char *const *cells) {
    for (; *cells != NULL; cells++) {
        text_table_add(table, "%s", *cells);
    }
}
#define TEXT_CELLS(table, ...) add_cells(table, (const char *const[]){__VA_ARGS__, NULL})

static void print_nodes(const struct overview *overview, FILE *out) {
    struct text_table table;

    text_table_init(&table, "REGION,NODE,ROLE,STATE,DISK FREE,CERTIFICATE,RELEASE,HOST");
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];
        if (!region->answers) {
            TEXT_CELLS(&table, region->region, "-", region->is_witness ? "witness" : "-");
            table.colour = region->is_running ? COLOUR_YELLOW : COLOUR_RED;
            TEXT_CELLS(&table, region->is_running ? "not checked" : "does not answer", "-", "-",
                       "-", "-");
        }
        for (size_t k = 0; k < region->n_nodes; k++) {
            const struct overview_node *node = &region->nodes[k];
            const struct state state = state_of_node(node);
            const char *role = region->is_witness ? "witness"
                               : node->is_leader  ? "leader"
                               : node->is_voter   ? "follower"
                                                  : "learner";
            char id[NODE_ID_TEXT + 1], disk[SIZE_TEXT], ends[AGE_TEXT], host[LIMIT_ADDRESS + 1];
            TEXT_CELLS(&table, region->region, node_id_text(node->id, id), role);
            table.colour = state.colour;
            TEXT_CELLS(
                &table, state.text,
                node->disk_free == UINT64_MAX ? "-" : size_text(disk, node->disk_free),
                age_text(ends,
                         node->ends_s != 0 ? node->ends_s * 1000 - overview_real_ms(overview) : -1),
                node->version[0] != '\0' ? node->version : "-", overview_node_host(node, host));
        }
    }
    text_table_end(&table, out);
}

/* Prints the table after an empty line, unless it has no rows. */
static void end_table(struct text_table *table, size_t n_rows, FILE *out) {
    if (n_rows > 0) {
        print(out, "\n");
    }
    text_table_end(table, n_rows > 0 ? out : NULL);
}

static void print_links(const struct overview *overview, FILE *out) {
    struct text_table table;
    size_t n = 0;

    text_table_init(&table, "FROM,TO,STATE,WAITING,FAILED,LAG");
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];
        for (size_t k = 0; !region->is_witness && k < region->n_others; k++, n++) {
            const struct replication_region *to = &region->others[k];
            const struct state state = state_of_direction(overview, region->region, to);
            char lag[AGE_TEXT];
            TEXT_CELLS(&table, region->region, to->region);
            table.colour = state.colour;
            text_table_add(&table, "%s", state.text);
            text_table_add(&table, "%" PRIu64, to->waiting);
            text_table_add(&table, "%" PRIu64, to->failed);
            text_table_add(&table, "%s", age_text(lag, to->lag_ms > 0 ? to->lag_ms : -1));
        }
    }
    end_table(&table, n, out);
}

static struct state state_of_member(const struct group_member_summary *member) {
    return member->refusal[0] != '\0' ? (struct state){"refuses", COLOUR_RED}
           : member->is_silent        ? (struct state){"silent", COLOUR_RED}
           : member->is_joining       ? (struct state){"joining", COLOUR_YELLOW}
           : member->is_recovering    ? (struct state){"recovering", COLOUR_YELLOW}
           : member->failed > 0       ? (struct state){"incomplete", COLOUR_YELLOW}
           : member->is_in_sync       ? (struct state){"in sync", COLOUR_GREEN}
                                      : (struct state){"catching up", COLOUR_NONE};
}

/* Adds a row for each member other than the primary, or one row if no member is known. */
static void add_group(struct text_table *table, const struct overview *overview,
                      const struct group_summary *group) {
    const bool is_writable = overview_group_is_writable(overview, group);

    for (size_t i = 0; i == 0 || i < group->n_members; i++) {
        const struct group_member_summary *member =
            i < group->n_members ? &group->members[i] : NULL;
        const struct state state =
            member != NULL ? state_of_member(member) : (struct state){"-", COLOUR_NONE};
        char lag[AGE_TEXT];
        TEXT_CELLS(table, group->name, group->primary);
        text_table_add(table, "%" PRIu64, group->epoch);
        table->colour = is_writable ? COLOUR_GREEN : COLOUR_RED;
        TEXT_CELLS(table, is_writable ? "yes" : "no");
        text_table_add(table, "%s%s", member != NULL ? member->region : "-",
                       member != NULL && member->is_witness ? " (witness)" : "");
        table->colour = state.colour;
        TEXT_CELLS(table, state.text,
                   age_text(lag, member != NULL && member->lag_ms > 0 ? member->lag_ms : -1));
    }
}

static void add_majority(struct text_table *table, const struct group_summary *group) {
    const char *failover = group->can_fail_over ? "automatic" : "automatic, not possible now";

    TEXT_CELLS(table, group->name, group->acks);
    table->colour = group->has_majority ? COLOUR_GREEN : COLOUR_RED;
    TEXT_CELLS(table, group->has_majority ? "yes" : "no");
    table->colour = group->spare > 0 ? COLOUR_GREEN : COLOUR_YELLOW;
    TEXT_CELLS(table, group->spare > 0 ? "yes" : "no");
    table->colour = group->is_automatic && !group->can_fail_over ? COLOUR_YELLOW : COLOUR_NONE;
    TEXT_CELLS(table, group->is_automatic ? failover : "manual",
               group->cause[0] != '\0' ? group->cause : "-");
}

/* The second table has only the groups that need a majority. */
static void print_groups(const struct overview *overview, FILE *out) {
    struct text_table table, majorities;
    size_t n = 0, n_majorities = 0;

    text_table_init(&table, "FAILOVER GROUP,PRIMARY,EPOCH,WRITABLE,MEMBER,STATE,LAG");
    text_table_init(&majorities,
                    "FAILOVER GROUP,ACKS,HAS MAJORITY,SURVIVES A LOSS,FAILOVER,LAST TAKEOVER");
    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups; k++) {
            const struct group_summary *group = &overview->regions[i].groups[k];
            if (overview_group_source(overview, group) != group) {
                continue;
            }
            add_group(&table, overview, group);
            n++;
            if (group_summary_needs_majority(group)) {
                add_majority(&majorities, group);
                n_majorities++;
            }
        }
    }
    end_table(&table, n, out);
    end_table(&majorities, n_majorities, out);
}

/* Each command ends a line, so that it can be copied whole. The first step of an answer names its
 * condition, and the further steps of that answer are indented. */
static void print_cure(const struct overview_problem *finding, FILE *out) {
    const struct cure *cure = &finding->cure;

    if (!cure_has_inner_command(cure)) {
        print(out, finding->fix[0] != '\0' ? "     %s\n" : "%s", finding->fix);
        return;
    }
    for (const struct cure_step *step = cure->steps; step < cure->steps + cure->n_steps; step++) {
        const bool continues = step > cure->steps && step->answer[0] != '\0' &&
                               strcmp(step->answer, step[-1].answer) == 0;

        print(out, "     %s%s%s%s\n", continues ? "  " : "", step->text,
              step->command[0] != '\0' ? ": " : "", step->command);
    }
}

static bool is_same_loss(const struct overview_problem *a, const struct overview_problem *b) {
    return strcmp(a->what, b->what) == 0 && strcmp(a->fix, b->fix) == 0;
}

/* Prints loss `at` for all regions that have it, unless an earlier region has it too. */
static void print_loss(const struct overview *overview, size_t at, FILE *out) {
    const struct overview_problem *loss = &overview->losses[at];

    for (size_t i = 0; i < overview->n_losses; i++) {
        if (is_same_loss(&overview->losses[i], loss)) {
            if (i < at) {
                return;
            }
            print(out, i == at ? " - %s" : ", %s", overview->losses[i].region);
        }
    }
    print(out, ": %s\n", loss->what);
    print_cure(loss, out);
}

static void print_losses(const struct overview *overview, FILE *out) {
    if (!overview->has_losses) {
        return;
    }
    if (overview->n_losses == 0) {
        colour_print(out, COLOUR_GREEN, "The loss of any one site would cost nothing.");
    }
    print(out, overview->n_losses == 0 ? "\n" : "If a site were lost now:\n");
    for (size_t i = 0; i < overview->n_losses; i++) {
        print_loss(overview, i, out);
    }
}

static void print_summary(const struct overview *overview, FILE *out) {
    const struct overview_summary *summary = &overview->summary;

    colour_set(out, summary->is_contained ? COLOUR_YELLOW : COLOUR_RED);
    print(out, "%s", summary->happened);
    colour_set(out, COLOUR_NONE);
    print(out, "%s%s\nNext: %s\n", summary->clients[0] != '\0' ? " " : "", summary->clients,
          summary->next);
}

static void print_finding(const struct overview *overview, const struct overview_problem *finding,
                          struct state mark, FILE *out) {
    char name[OVERVIEW_NODE_NAME] = "";

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];
        for (size_t k = 0; k < region->n_nodes; k++) {
            if (region->nodes[k].id == finding->node &&
                strcmp(region->region, finding->region) == 0) {
                (void)overview_node_name(&region->nodes[k], name);
            }
        }
    }
    colour_set(out, mark.colour);
    print(out, "%s %s%s%s:", mark.text, finding->region, name[0] != '\0' ? " " : "", name);
    colour_set(out, COLOUR_NONE);
    print(out, " %s\n", finding->what);
    print_cure(finding, out);
}

/* The problems come last, so that they stay visible on a terminal. */
static void print_problems(const struct overview *overview, FILE *out) {
    static const struct state notice = {" -", COLOUR_NONE}, warning = {" !", COLOUR_YELLOW},
                              urgent = {"!!", COLOUR_RED};
    const uint64_t n_problems = overview->n_problems + overview->n_omitted;
    char count[COUNT_TEXT];

    if (overview->n_notices > 0) {
        print(out, "\n%s\n", count_text(count, overview->n_notices, "notice:", "notices:"));
    }
    for (size_t i = 0; i < overview->n_notices; i++) {
        print_finding(overview, &overview->notices[i], notice, out);
    }
    if (n_problems > 0) {
        print(out, "\n%s\n", count_text(count, n_problems, "problem:", "problems:"));
    } else if (overview->has_notices) {
        print(out, "\n");
        colour_print(out, COLOUR_GREEN, "No problems.");
        print(out, "\n");
    }
    for (size_t i = 0; i < overview->n_problems; i++) {
        const struct overview_problem *problem = &overview->problems[i];
        print_finding(overview, problem, problem->is_urgent ? urgent : warning, out);
    }
    if (overview->n_omitted > 0) {
        print(out, "The list is too long: %s not shown.\n",
              count_text(count, overview->n_omitted, "problem is", "problems are"));
    }
}

static enum errc run_status(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(overview_fini) struct overview overview = {.region = ""};
    enum errc code = server_call(&cli->server, "ReadStatus", NULL, &response, err);

    code = code == OK ? members_read(response, &overview_json, &overview, err) : code;
    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, response);
    } else {
        const bool has_outage = overview.summary.happened[0] != '\0';

        (has_outage ? print_summary : print_losses)(&overview, cli->out);
        if (overview.has_losses) {
            print(cli->out, "\n");
        }
        print_nodes(&overview, cli->out);
        print_links(&overview, cli->out);
        print_groups(&overview, cli->out);
        if (has_outage) {
            print(cli->out, "\n");
            print_losses(&overview, cli->out);
        }
        print_problems(&overview, cli->out);
    }
    if (!overview.has_notices) {
        print(cli->is_json ? stderr : cli->out,
              "\nThe deployment was only partly checked, because the node that answered runs an "
              "older release. Upgrade and restart that node.\n");
    }
    cli->status = overview.n_problems > 0 || !overview.has_notices ? EXIT_FINDINGS : EXIT_SUCCESS;
    return OK;
}

const struct command status_commands[] = {
    {.words = "status",
     .works_anywhere = true,
     .summary = "Show the state of all regions, and a fix for each problem",
     .description =
         "The report begins with what the loss of each site would cost. If a site is down, it "
         "begins with what that means for clients, and with the next step. Urgent problems "
         "are marked with !!, other problems with ! and notices with -. "
         "Run a suggested command in the region that has the problem, unless its step "
         "names another place.\n"
         "Exits with 0 if there is no problem, with 3 if there is one, and with 1 if "
         "the server cannot be queried. Set NO_COLOR to turn colours off.",
     .args = ARGS(OPT_SERVER, OPT_WATCH, OPT_JSON),
     .example = "--watch",
     .run = run_status},
    {0}};
