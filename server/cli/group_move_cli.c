/* `redoubt switchover` and `redoubt failover`: move failover groups and the identities' home. */
#include "base/limits.h"
#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "server/command/command.h"
#include "server/command/progress.h"
#include "storage/groups/groups.h"

#include <string.h>

/* A handover that has not begun by its own deadline ends. The rest is for the last page. */
enum { MOVE_MS = LIMIT_GROUP_HANDOVER_MS + 30 * 1000 };
enum { IDENTITIES_MS = 10 * 1000, POLL_MS = 100 };

struct moves {
    const char *operation;
    char unreachable[LIMIT_GROUP_MEMBERS * (LIMIT_REGION_NAME + 1)];
    uint64_t n_refused;
};

static bool is_failover(const struct cli *cli) {
    return strcmp(cli->command->words, "failover") == 0;
}

static bool goes_on_alone(const struct cli *cli) {
    return is_failover(cli) && arg_on(cli, "alone") && !arg_on(cli, "dry-run");
}

/* --- One group --- */

static enum errc await_move(struct cli *cli, const struct moves *moves, json_t *request,
                            json_t *answer, struct err *err) {
    const uint64_t began_ms = world_mono_ms(world_system());
    AUTO(json_text_release) json_t *later = NULL;
    enum errc code = OK;

    if (member_bool(answer, "is_pending")) {
        print(stderr,
              "Waiting for %s to catch up and take over the group %s, and for running rotations. "
              "The move goes on if this command is interrupted.\n",
              member_text(request, "region"), member_text(request, "group"));
    }
    member_set_text(request, "how", "wait");
    while (code == OK && member_bool(answer, "is_pending")) {
        const uint64_t waited_ms = world_mono_ms(world_system()) - began_ms;

        if (waited_ms > MOVE_MS) {
            code = err_set(err, ERR_UNAVAILABLE,
                           "The group %s has not reached %s yet. The move goes on by itself. See: "
                           "redoubt failover-group show %s",
                           member_text(request, "group"), member_text(request, "region"),
                           SHELL(member_text(request, "group")));
            break;
        }
        progress_show("seconds of waiting for the new primary", waited_ms / 1000, 0);
        code = server_retry(&cli->server, moves->operation, request, &later, err);
        if (code == OK) {
            member_set_text(answer, "primary", member_text(later, "primary"));
            member_set(answer, "epoch", json_integer(member_int(later, "epoch")));
            member_set(answer, "is_moved", json_boolean(member_bool(later, "is_moved")));
            member_set(answer, "is_pending", json_boolean(member_bool(later, "is_pending")));
        }
        if (member_get(later, "note") != NULL) {
            member_set_text(answer, "note", member_text(later, "note"));
        }
        if (member_bool(later, "may_lose_changes") && !member_bool(answer, "may_lose_changes")) {
            member_set(answer, "may_lose_changes", json_true());
            member_set_text(answer, "missing", member_text(later, "missing"));
        }
    }
    progress_clear();
    return code;
}

static const char *group_sentence(const struct cli *cli, const json_t *answer) {
    const bool is_switchover = member_is(answer, "method", "switchover");

    if (!member_bool(answer, "can_move")) {
        return "The group {group} cannot move to {region}. {obstacle}";
    }
    if (member_is(answer, "method", "none")) {
        return "{primary} is the primary of the group {group} already.";
    }
    if (arg_on(cli, "dry-run")) {
        return is_switchover ? "The group {group} would switch over from {primary} to {region}."
                             : "The group {group} would fail over from {primary} to {region}.";
    }
    return is_switchover ? "The group {group} has switched over from {former_primary} to {primary} "
                           "(epoch {epoch}). Nothing was lost."
                         : "The group {group} has failed over from {former_primary} to {primary} "
                           "(epoch {epoch}).";
}

/* Reports an error, and returns an answer that stands for it. */
static json_t *refusal_of(const char *group, const struct err *err) {
    json_t *answer = MEMBERS("group", group, "obstacle", err->message);

    member_set(answer, "is_moved", json_false());
    member_set(answer, "can_move", json_false());
    cli_print_error(err);
    return answer;
}

/* A group that has a majority keeps its options. */
static enum errc go_on_alone(struct cli *cli, const char *group, json_t *answer, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("group", group);
    AUTO(json_text_release) json_t *state = NULL;
    enum errc code = server_retry(&cli->server, "DescribeFailoverGroup", request, &state, err);

    if (code != OK || !member_is(state, "acks", "majority") || member_bool(state, "has_majority")) {
        return code;
    }
    member_set_text(request, "acks", "1");
    code = server_retry(&cli->server, "UpdateFailoverGroup", request, NULL, err);
    member_set(answer, "note",
               json_sprintf("%s now acknowledges writes alone, and no failover is automatic. "
                            "When the members are back or replaced, set the options again, for "
                            "example with `redoubt protect`.",
                            arg_text(cli, "to")));
    return code;
}

/* The identities take the options of their model by themselves. `status` reports it if they fail
 * to. */
static void await_identities(struct cli *cli) {
    AUTO(json_text_release) json_t *request = MEMBERS("group", IDENTITY_GROUP);
    AUTO(json_text_release) json_t *state = NULL;
    const uint64_t until_ms = world_mono_ms(world_system()) + IDENTITIES_MS;
    struct err ignored;

    while (server_call(&cli->server, "DescribeFailoverGroup", request, &state, &ignored) == OK &&
           json_is_false(member_get(state, "has_majority")) &&
           world_mono_ms(world_system()) < until_ms) {
        pause_for(POLL_MS, NULL);
    }
}

static void move_group(struct cli *cli, struct moves *moves, const char *group) {
    AUTO(json_text_release)
    json_t *request = MEMBERS("group", group, "region", arg_text(cli, "to"), "unreachable",
                              moves->unreachable, "how",
                              arg_on(cli, "dry-run")            ? "dry-run"
                              : arg_on(cli, "accept-data-loss") ? "accept-data-loss"
                                                                : "");
    AUTO(json_text_release) json_t *answer = NULL;
    struct err err = {.code = OK};
    enum errc code = server_retry(&cli->server, moves->operation, request, &answer, &err);

    code = code == OK ? await_move(cli, moves, request, answer, &err) : code;
    if (code == OK && goes_on_alone(cli)) {
        code = go_on_alone(cli, group, answer, &err);
    }
    if (code != OK) {
        json_decref(answer);
        answer = refusal_of(group, &err);
    } else if (!cli->is_json) {
        cli_sentence(cli, group_sentence(cli, answer), answer);
        if (member_bool(answer, "may_lose_changes")) {
            cli_sentence(cli, "  {missing}", answer);
        }
        if (member_get(answer, "note") != NULL && !member_is(answer, "method", "switchover")) {
            cli_sentence(cli, "  {note}", answer);
        }
    }
    /* While the following groups move, their polls need not wait for a lost primary. */
    if (member_is(answer, "method", "failover") &&
        member_is(answer, "unreachable", member_text(answer, "former_primary"))) {
        (void)snprintf(moves->unreachable, sizeof(moves->unreachable), "%s",
                       member_text(answer, "unreachable"));
    }
    moves->n_refused += member_bool(answer, "can_move") ? 0 : 1;
    out_row(cli, answer);
}

/* --- The home of the identities --- */

static enum errc ask_home(struct cli *cli, const char *how, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("region", arg_text(cli, "to"), "how", how);

    return server_retry(&cli->server, "MoveIdentityHome", request, ret, err);
}

static enum errc call_move_home(struct cli *cli, json_t **ret, struct err *err) {
    if (!is_failover(cli)) {
        return ask_home(cli, arg_on(cli, "dry-run") ? "dry-run" : "", ret, err);
    }
    if (arg_on(cli, "dry-run") || arg_on(cli, "accept-data-loss")) {
        return ask_home(cli, arg_on(cli, "dry-run") ? "dry-run force" : "force", ret, err);
    }
    const enum errc code = ask_home(cli, "dry-run force", ret, err);
    if (code == OK && member_bool(*ret, "may_lose_changes")) {
        (void)err_set(err, ERR_INVALID_REQUEST, "The home of the identities was not moved. %s",
                      member_text(*ret, "missing"));
        return err_advise(err, ADVICE_MAY_LOSE_CHANGES, cli->server.region,
                          "failover --to %s --accept-data-loss", arg_text(cli, "to"));
    }
    return code == OK ? ask_home(cli, "", ret, err) : code;
}

static const char *home_sentence(const struct cli *cli, const json_t *answer) {
    if (!member_bool(answer, "can_move")) {
        return "The home of the identities cannot move to {region}. {obstacle}";
    }
    if (member_is(answer, "former_home", arg_text(cli, "to"))) {
        return "{region} is the home of the identities already.";
    }
    return arg_on(cli, "dry-run")
               ? "The home of the identities would move from {former_home} to {region}."
               : "The home of the identities has moved from {former_home} to {region}.";
}

static void move_home(struct cli *cli, struct moves *moves) {
    AUTO(json_text_release) json_t *answer = NULL;
    struct err err = {.code = OK};

    if (call_move_home(cli, &answer, &err) != OK) {
        json_decref(answer);
        answer = refusal_of(NULL, &err);
    } else if (!cli->is_json) {
        cli_sentence(cli, home_sentence(cli, answer), answer);
        if (member_get(answer, "left_behind") != NULL) {
            cli_sentence(cli,
                         "  These regions are below level 9, and do not follow: {left_behind}.",
                         answer);
        }
        if (member_bool(answer, "may_lose_changes")) {
            cli_sentence(cli, "  {missing}", answer);
        }
    }
    moves->n_refused += member_bool(answer, "can_move") ? 0 : 1;
    out_member(cli, "identities", json_incref(answer));
}

/* --- The commands --- */

static enum errc move_all(struct cli *cli, struct moves *moves, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    const enum errc code =
        server_retry(&cli->server, "ListFailoverGroups", cli->request, &list, err);
    const json_t *group;
    size_t i;

    if (code != OK) {
        return code;
    }
    json_array_foreach(member_get(list, "groups"), i, group) {
        if (!member_bool(group, "is_leaving")) {
            move_group(cli, moves, member_text(group, "name"));
        }
    }
    if (i == 0 && !cli->is_json) {
        cli_sentence(cli, "{region} is a member of no failover group, so no secret moves.", NULL);
    }
    move_home(cli, moves);
    if (goes_on_alone(cli) && moves->n_refused == 0) {
        await_identities(cli);
    }
    return OK;
}

static enum errc run_move(struct cli *cli, struct err *err) {
    struct moves moves = {.operation = is_failover(cli) ? "FailoverGroup" : "SwitchoverGroup"};
    char many[COUNT_TEXT];
    enum errc code = OK;

    out_text(cli, "to", arg_text(cli, "to"));
    out_member(cli, "dry_run", json_boolean(arg_on(cli, "dry-run")));
    out_list(cli, "groups");
    if (arg_given(cli, "group")) {
        move_group(cli, &moves, arg_text(cli, "group"));
    } else {
        code = move_all(cli, &moves, err);
    }
    out_member(cli, "done", json_boolean(code == OK && moves.n_refused == 0));
    if (code != OK || moves.n_refused == 0) {
        return code;
    }
    if (arg_on(cli, "dry-run")) {
        cli->status = EXIT_FINDINGS;
        return OK;
    }
    return err_set(err, ERR_INVALID_REQUEST, "%s not complete. It is safe to repeat the command",
                   count_text(many, moves.n_refused, "move is", "moves are"));
}

#define OPT_MOVE                                                                                   \
    OPT_SERVER,                                                                                    \
        OPT(ARG_REGION, "to", "REGION", "The new primary", IS_REQUIRED, .member = "region"),       \
        OPT(ARG_TEXT, "group", "NAME", "Move only this group, and not the identities' home")

const struct command group_move_commands[] = {
    {.words = "switchover",
     .works_anywhere = true,
     .summary = "Move the primary of failover groups to another region, and lose nothing",
     .description = "Without --group, all groups of which REGION is a member move, and then the "
                    "home of the identities. Writes wait for a moment, and do not fail. The "
                    "command works in any region, and is safe to repeat. A dry run that finds an "
                    "obstacle exits with 3.",
     .args = ARGS(OPT_MOVE, OPT_DRY_RUN, OPT_JSON),
     .example = "--to eu-west-1\n--to us-east-1 --group apps --dry-run",
     .run = run_move},
    {.words = "failover",
     .works_anywhere = true,
     .summary = "Move the primary of failover groups away from a region that is lost",
     .description = "If the primary answers and can hand over, this is a switchover. Otherwise the "
                    "command says which changes may be missing. They are kept as conflicts when "
                    "their region returns. Without --group, all groups of which REGION is a "
                    "member move, and then the home of the identities.\nWith --acks majority, a "
                    "failover that reaches a majority of the members loses no acknowledged write. "
                    "Without a majority it needs --accept-data-loss.\nA primary that waits for "
                    "lost members after a restart or during a switchover takes writes again after "
                    "a failover to itself.",
     .args = ARGS(OPT_MOVE,
                  OPT_SWITCH("accept-data-loss", "Go on even if changes may be missing",
                             .keeps_abbreviations = true),
                  OPT_SWITCH("alone", "Then set --acks 1 for each group that has no majority"),
                  OPT_DRY_RUN, OPT_JSON),
     .example = "--to eu-west-1 --dry-run\n--to eu-west-1 --accept-data-loss",
     .run = run_move},
    {0}};
