/* `redoubt node`: what is asked of the server that runs. */
#include "server/cli/node_cli_internal.h"

#include "base/node_id.h"
#include "base/print.h"
#include "base/wipe.h"
#include "cluster/raft/transport/member.h"
#include "server/cli/admin_client.h"
#include "server/cli/options.h"
#include "server/cli/signed_client.h"
#include "server/cli/text_table.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { CELL = 32 };

/* --- list --- */

static void write_age(char out[CELL], uint64_t ms) {
    if (ms == UINT64_MAX) {
        (void)snprintf(out, CELL, "never");
    } else if (ms < 10000) {
        (void)snprintf(out, CELL, "%" PRIu64 " ms", ms);
    } else {
        (void)snprintf(out, CELL, "%" PRIu64 " s", ms / 1000);
    }
}

static const char *state_of(const struct node_member *member) {
    if (member->has_twin) {
        return "runs twice";
    }
    if (member->is_installing) {
        return "installing";
    }
    if (!member->is_live && !member->is_self) {
        return "silent";
    }
    if (member->is_outdated) {
        return "outdated";
    }
    if (member->is_sealed) {
        return "sealed";
    }
    return member->is_disk_full ? "disk full" : "live";
}

static void write_row(struct text_table *table, const struct node_member *member) {
    char id[NODE_ID_TEXT + 1], heard[CELL], match[CELL], level[CELL];

    write_age(heard, member->heard_ago_ms);
    (void)snprintf(match, sizeof(match), "%" PRIu64, member->match);
    (void)snprintf(level, sizeof(level), "%u", (unsigned)member->level_max);
    TEXT_ROW(table, node_id_text(member->id, id),
             member->is_leader  ? "leader"
             : member->is_voter ? "voter"
                                : "spare",
             state_of(member), member->is_self ? "-" : heard, match,
             member->level_max != 0 ? level : "?", member->address);
}

void node_cli_print_members(FILE *out, const struct admin_status *report) {
    struct text_table table;

    text_table_init(&table, "NODE,ROLE,STATE,HEARD,MATCH,LEVEL,ADDRESS");
    for (size_t i = 0; i < report->status.n_members; i++) {
        write_row(&table, &report->status.members[i]);
    }
    text_table_end(&table, out);
}

/* Asks `path` and shows the answer: as it came with --json, else by `print_report`. */
static int show(struct node_cli *cli, const char *path,
                void (*print_report)(const struct admin_status *report)) {
    static struct admin_status report;
    const char *data = cli->config->data;
    struct err err;

    if (cli->json != NULL) {
        return cli_end(admin_client_print(data, path, NULL, NULL, stdout, &err), &err);
    }
    if (admin_client_fetch(data, path, NULL, NULL, &admin_status_json, &report, &err) != OK) {
        return cli_fail(&err);
    }
    print_report(&report);
    return EXIT_SUCCESS;
}

static void print_list(const struct admin_status *report) {
    const struct node_status *status = &report->status;

    print(stdout, "region %s, level %u, %s\n", report->region, (unsigned)status->level,
          status->leader == 0            ? "no leader: as this node sees it"
          : status->leader == status->id ? "as its leader sees it"
                                         : "its leader cannot be asked: as this node sees it");
    node_cli_print_members(stdout, report);
}

int node_cli_list(struct node_cli *cli) {
    return show(cli, "/v1/members", print_list);
}

/* --- status --- */

static void print_number(const char *name, uint64_t value) {
    if (value == UINT64_MAX) {
        print(stdout, "%-14s not known\n", name);
    } else {
        print(stdout, "%-14s %" PRIu64 "\n", name, value);
    }
}

static void print_status(const struct admin_status *report) {
    const struct node_status *status = &report->status;
    char id[NODE_ID_TEXT + 1], leader[NODE_ID_TEXT + 1];

    print(stdout, "%-14s %s\n%-14s %s\n%-14s %s\n%-14s %s\n%-14s %s\n%-14s %s\n", "region",
          report->region, "node", node_id_text(status->id, id), "role", status->role, "leader",
          node_id_text(status->leader, leader), "votes", status->is_voter ? "yes" : "no", "ready",
          status->ready ? "yes" : "no");
    print(stdout, "%-14s %s\n", "sealed", status->is_sealed ? "yes: it has no root key" : "no");
    if (status->is_outdated) {
        print(stdout,
              "%-14s yes: its store lacks what it has acknowledged, or another process runs "
              "with its identity; it waits to be rebuilt\n",
              "outdated");
    }
    print(stdout, "%-14s %s\n", "disk full",
          status->is_disk_full ? "yes: it takes no writes until there is room" : "no");
    print_number("level", status->level);
    print_number("term", status->term);
    print_number("commit", status->commit);
    print_number("applied", status->applied);
    print_number("log first", status->first);
    print_number("log last", status->last);
    print_number("log bytes", status->log_bytes);
    print_number("snapshot", status->snapshot);
    print_number("age ms", status->age_ms);
    print_number("disk free", status->disk_free);
}

int node_cli_status(struct node_cli *cli) {
    return show(cli, "/v1/status", print_status);
}

/* --- promote, remove, transfer, raise-level --- */

int node_cli_change(struct node_cli *cli) {
    static const struct {
        const char *verb, *path, *done;
    } changes[] = {
        {"promote", "/v1/members/promote", "It votes."},
        {"remove", "/v1/members/remove",
         "It is no member any more. Stop its server, and never start "
         "it again with the data that it has."},
        {"transfer", "/v1/members/transfer", "Another node leads."},
        {"raise-level", "/v1/level/raise", "The level is raised."},
    };
    struct admin_ask ask = {.id = 0};
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        if (strcmp(changes[i].verb, cli->verb) != 0) {
            continue;
        }
        if (cli->member != NULL && !node_id_read(cli->member, &ask.id)) {
            return EXIT_FAILURE; /* it was looked at before */
        }
        if (admin_client_print(cli->config->data, changes[i].path, &ask, NULL, NULL, &err) != OK) {
            return cli_fail(&err);
        }
        print(stdout, "%s\n", changes[i].done);
    }
    return EXIT_SUCCESS;
}

/* --- token --- */

static enum errc read_lifetime(const char *text, int64_t *ret, struct err *err) {
    char *end;

    *ret = strtol(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || *ret < 1 || *ret > LIMIT_JOIN_TOKEN_S) {
        return err_set(err, ERR_INVALID_PARAMETER, "--lifetime is a number of seconds, %d at most",
                       LIMIT_JOIN_TOKEN_S);
    }
    return OK;
}

/* The token goes through a file or a pipe: what is on a command line, every user of the machine can
 * read. */
static void print_token(const struct node_cli *cli, const char *token, const char *authority) {
    static struct admin_status report;
    const char *place = cli->config->data;
    char own[LIMIT_ADDRESS + 1] = "";
    struct member_address address;
    struct err err;
    bool has_listener;

    if (!signed_client_is_for(place)) {
        has_listener = local_node_address(&cli->node, false, own, &err) == OK;
    } else { /* any node takes the new one in */
        has_listener = admin_client_fetch(place, "/v1/members", NULL, NULL, &admin_status_json,
                                          &report, &err) == OK &&
                       report.status.n_members > 0;
        (void)snprintf(own, sizeof(own), "%s",
                       has_listener ? report.status.members[0].address : "");
    }
    has_listener = has_listener && member_address_parse(own, &address) == OK;

    print(stdout,
          "token        %s\n"
          "authority    %s (sha256)\n\n"
          "On the new node, with the token in a file or on standard input:\n"
          "redoubt node join --config FILE --token-file - --ca-sha256 %s --address %s\n",
          token, authority, authority, has_listener ? address.peer : cli->config->peer_listen);
}

int node_cli_token(struct node_cli *cli) {
    char token[ADMIN_TOKEN_TEXT + 1], authority[ADMIN_TOKEN_TEXT + 1];
    struct admin_ask ask = {.id = 0};
    struct buf answer;
    struct err err;
    enum errc code;

    if (cli->lifetime != NULL && read_lifetime(cli->lifetime, &ask.lifetime_s, &err) != OK) {
        return cli_fail(&err);
    }
    code = admin_client_ask(cli->config->data, "/v1/tokens", &ask, NULL, &answer, &err);
    if (code == OK && admin_text_read(&answer, "token", token, sizeof(token)) &&
        admin_text_read(&answer, "ca_sha256", authority, sizeof(authority))) {
        print_token(cli, token, authority);
    } else if (code == OK) {
        code = err_set(&err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    wipe(token, sizeof(token));
    buf_fini(&answer);
    return cli_end(code, &err);
}
