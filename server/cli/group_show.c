#include "server/cli/group_show.h"

#include "base/print.h"
#include "storage/groups/groups.h"

#include <inttypes.h>
#include <string.h>

static void prefix_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s*", member_text(row, "prefix"));
}

static void primary_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s%s", member_text(row, "primary"),
                   member_bool(row, "is_leaving") ? " (leaving)" : "");
}

static void regions_cell(struct text_table *table, const json_t *row) {
    const size_t n = json_array_size(member_get(row, "witnesses"));

    text_table_add(table, "%s%s", member_text(row, "regions"),
                   n == 0   ? ""
                   : n == 1 ? " + witness"
                            : " + witnesses");
}

static void member_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s%s", member_text(row, "region"),
                   member_bool(row, "is_witness") ? " (witness)" : "");
}

static void acks_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s", member_is(row, "acks", "majority") ? "majority" : "1");
}

static void failover_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s", member_bool(row, "automatic") ? "automatic" : "manual");
}

enum errc group_run_list(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    const enum errc code =
        server_retry(&cli->server, "ListFailoverGroups", cli->request, &answer, err);

    if (code == OK && cli->is_json) {
        out_json(cli, answer);
    } else if (code == OK && json_array_size(member_get(answer, "groups")) == 0) {
        cli_sentence(cli,
                     "{region} is a member of no failover group. To create one: redoubt "
                     "failover-group create --help",
                     answer);
    } else if (code == OK) {
        out_table(cli,
                  COLUMNS(COL("GROUP", "name"), COL("ACCOUNT", "account"),
                          COL_BY("SECRETS", prefix_cell), COL_BY("PRIMARY", primary_cell),
                          COL("EPOCH", "epoch"), COL_BY("REGIONS", regions_cell),
                          COL_BY("ACKS", acks_cell), COL_BY("FAILOVER", failover_cell)),
                  member_get(answer, "groups"));
    }
    return code;
}

static void count_cell(struct text_table *table, const json_t *row, const char *member) {
    if (member_get(row, member) != NULL) {
        text_table_add(table, "%" PRId64, member_int(row, member));
    } else {
        text_table_add(table, "-");
    }
}

static void behind_cell(struct text_table *table, const json_t *row) {
    count_cell(table, row, "behind");
}

static void pending_cell(struct text_table *table, const json_t *row) {
    count_cell(table, row, "pending");
}

static void failed_cell(struct text_table *table, const json_t *row) {
    count_cell(table, row, "failed");
}

static void lag_cell(struct text_table *table, const json_t *row) {
    if (member_get(row, "lag_ms") != NULL) {
        text_table_add(table, "%.1f s", (double)member_int(row, "lag_ms") / 1000);
    } else {
        text_table_add(table, "-");
    }
}

static void print_member_notes(const json_t *member) {
    const char *region = member_text(member, "region");
    const json_t *name;
    size_t i;

    if (member_get(member, "refusal") != NULL) {
        print(stdout, "%s refuses the group: %s\n", region, member_text(member, "refusal"));
    }
    json_array_foreach(member_get(member, "names"), i, name) {
        print(stdout, "%s lacks %s: %s\n", region, member_text(name, "name"),
              member_get(name, "failure") != NULL ? member_text(name, "failure")
                                                  : "It has asked the primary for the secret.");
    }
}

static void print_mappings(const char *kind, const char *text) {
    while (*text != '\0') {
        const size_t len = strcspn(text, " ");

        print(stdout, "%s %.*s\n", kind, (int)len, text);
        text += len + (text[len] != '\0' ? 1 : 0);
    }
}

static void print_matches(const json_t *group) {
    const char *matches = member_text(group, "key_matches");

    print_mappings("Unconfirmed key match:", matches);
    if (matches[0] != '\0') {
        print(stdout, "Whoever may use such a key can read its secrets. To confirm a match, add it "
                      "to the mappings: redoubt failover-group update --map-key\n");
    }
    if (member_bool(group, "are_key_matches_partial")) {
        print(stdout, "Not every member was checked completely for unconfirmed key matches.\n");
    }
}

/* Prints the options in the form in which `create` and `update` take them. */
void group_print_options(const json_t *group) {
    const json_t *region;
    size_t i;

    print(stdout, "Its options are --acks %s",
          member_is(group, "acks", "majority") ? "majority" : "1");
    print(stdout, "%s", member_bool(group, "automatic") ? " --automatic" : "");
    json_array_foreach(member_get(group, "preferred"), i, region) {
        print(stdout, "%s%s", i == 0 ? " --prefer " : ",", json_string_value(region));
    }
    print(stdout, "%s.\n",
          member_is(group, "reads", "linearizable") ? " --reads linearizable" : "");
}

void group_print_restarts(const json_t *group) {
    print(stdout, "A member that restarts counts again when %s answered it.\n",
          member_bool(group, "trusts_restarts") ? "a majority has" : "all other members have");
}

void group_print_keys(const json_t *group) {
    if (member_bool(group, "owns_keys")) {
        print(stdout,
              member_bool(group, "takes_keys")
                  ? "New KMS keys of the account belong to the group.\n"
                  : "The group keeps its KMS keys, but new keys of the account are regional.\n");
    }
}

void group_print_kept_names(const json_t *group) {
    const json_t *region;
    size_t i;

    json_array_foreach(member_get(group, "kept_names"), i, region) {
        print(stdout, "Clients can still sign for the former member %s, and use its ARNs.\n",
              json_string_value(region));
    }
}

static void print_majority(struct cli *cli, const json_t *group) {
    const int64_t spare = member_int(group, "spare_members");
    char many[COUNT_TEXT];

    if (!member_bool(group, "has_majority")) {
        cli_sentence(cli,
                     "No majority of the members is available, so no write is acknowledged. "
                     "`redoubt status` says how to go on.",
                     group);
    } else if (spare > 0) {
        print(stdout, "A majority is available. The group would survive the loss of %s.\n",
              count_text(many, (uint64_t)spare, "region", "regions"));
    } else {
        print(stdout, "A majority is available, but the loss of another region can stop writes.\n");
    }
    if (member_bool(group, "automatic")) {
        print(stdout, "An automatic failover is %s now.\n",
              member_bool(group, "can_fail_over") ? "possible" : "not possible");
    }
}

static const char *takeover_sentence(const json_t *group) {
    if (member_is(group, "takeover_cause", "automatic")) {
        return "{primary} took over from {former_primary} in an automatic failover.";
    }
    return member_is(group, "former_primary", member_text(group, "primary"))
               ? "{primary} took over again after a {takeover_cause}."
               : "{primary} took over from {former_primary} in a {takeover_cause}.";
}

void group_print(struct cli *cli, const json_t *group) {
    const json_t *member;
    size_t i;

    cli_sentence(cli,
                 member_is(group, "name", IDENTITY_GROUP)
                     ? "The built-in group {name} has all users, access keys, roles and policies."
                 : member_is(group, "prefix", "")
                     ? "The group {name} has all secrets of account {account}."
                     : "The group {name} has the secrets {prefix}* of account {account}.",
                 group);
    cli_sentence(cli, "Its primary is {primary}, in epoch {epoch}.", group);
    if (member_get(group, "takeover_cause") != NULL) {
        cli_sentence(cli, takeover_sentence(group), group);
    }
    group_print_options(group);
    if (member_is(group, "acks", "majority")) {
        print_majority(cli, group);
        if (!member_bool(group, "trusts_restarts")) {
            group_print_restarts(group);
        }
    }
    if (member_get(group, "moving_to") != NULL) {
        cli_sentence(cli, "{moving_to} is taking over.", group);
    }
    if (member_get(group, "handover_failure") != NULL) {
        cli_sentence(cli, "The last switchover had no effect. {handover_failure}", group);
    }
    group_print_kept_names(group);
    group_print_keys(group);
    if (member_bool(group, "fixed_regions")) {
        print(stdout, "Its regions are fixed, so no failover changes what a caller may do.\n");
    }
    if (member_bool(group, "gathers")) {
        print(stdout, "The members may still have secrets and keys of their own. To finish: "
                      "redoubt protect\n");
    }
    print_mappings("Key mapping:", member_text(group, "keys"));
    print_mappings("Function mapping:", member_text(group, "functions"));
    print_matches(group);
    print(stdout, "\n");
    out_table(cli,
              COLUMNS(COL_BY("REGION", member_cell), COL("STATE", "state"), COL("EPOCH", "epoch"),
                      COL_BY("BEHIND", behind_cell), COL_BY("LAG", lag_cell),
                      COL_BY("PENDING", pending_cell), COL_BY("FAILED", failed_cell)),
              member_get(group, "members"));
    json_array_foreach(member_get(group, "members"), i, member) {
        print_member_notes(member);
    }
}

enum errc group_describe(struct cli *cli, bool lists_matches, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("group", arg_text(cli, "name"));

    member_set(request, "lists_key_matches", json_boolean(lists_matches));
    return server_retry(&cli->server, "DescribeFailoverGroup", request, ret, err);
}

enum errc group_run_show(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *group = NULL;
    const enum errc code = group_describe(cli, true, &group, err);

    if (code == OK && cli->is_json) {
        out_json(cli, group);
    } else if (code == OK) {
        group_print(cli, group);
    }
    return code;
}
