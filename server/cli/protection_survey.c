/* Finds the group that `redoubt protect` wants, and what the regions have outside it. */
#include "server/cli/default_account.h"
#include "server/cli/protection.h"
#include "server/cli/region_cli.h"
#include "storage/groups/groups.h"

#include <string.h>

enum { CLASHES_MAX = 100 };

void protection_fini(struct protection *self) {
    json_t *owned[] = {self->groups,  self->wanted, self->keyed,     self->stocked,
                       self->clashes, self->plan,   self->obstacles, self->gains};

    for (size_t i = 0; i < ARRAY_LEN(owned); i++) {
        json_decref(owned[i]);
    }
}

json_t *protection_group(const struct protection *self) {
    return json_object_get(self->groups, self->name);
}

bool protection_replaces(const struct protection *self, const char *name, const json_t *group) {
    return member_is(group, "account", self->account) && strcmp(name, self->name) != 0;
}

/* --- the wanted group --- */

/* The group that stays is the one whose keys or kept names another group could not take over. An
 * interrupted run of a former release may have left a temporary group "moving-ACCOUNT". */
static void choose_name(struct protection *self) {
    const char *name;
    json_t *group;
    int best = -1;

    (void)snprintf(self->name, sizeof(self->name),
                   json_object_get(self->groups, "all") == NULL ? "all" : "all-%s", self->account);
    json_object_foreach(self->groups, name, group) {
        const int rank = (member_bool(group, "owns_keys") ? 2 : 0) +
                         (json_array_size(member_get(group, "kept_names")) > 0 ? 1 : 0);

        if (member_is(group, "account", self->account) && rank > best &&
            strncmp(name, "moving-", strlen("moving-")) != 0) {
            (void)snprintf(self->name, sizeof(self->name), "%s", name);
            best = rank;
        }
    }
}

static bool is_left_out(const struct cli *cli, const char *region) {
    size_t n = 0;
    char *const *names = arg_words(cli, "without", &n);

    while (n > 0 && strcmp(names[n - 1], region) != 0) {
        n--;
    }
    return n > 0;
}

/* A further witness helps only an even number of members, so it is added only then. */
static enum errc choose_members(struct cli *cli, struct protection *self, struct err *err) {
    AUTO(json_text_release) json_t *peers = NULL;
    const enum errc code = server_retry(&cli->server, "ListRegions", NULL, &peers, err);
    const json_t *had = member_get(protection_group(self), "witnesses"), *row;
    json_t *regions = member_get(self->wanted, "regions");
    json_t *witnesses = member_get(self->wanted, "witnesses");
    const char *spare = NULL;
    size_t i;

    group_plan_add_word(regions, cli->server.region);
    json_array_foreach(member_get(peers, "regions"), i, row) {
        const char *name = member_text(row, "name");

        if (!region_row_is_trusted(row) || is_left_out(cli, name)) {
            continue;
        }
        if (!member_bool(row, "witness") || texts_have(had, name)) {
            group_plan_add_word(member_bool(row, "witness") ? witnesses : regions, name);
        } else if (spare == NULL) {
            spare = name;
        }
    }
    if (spare != NULL && (json_array_size(regions) + json_array_size(witnesses)) % 2 == 0) {
        group_plan_add_word(witnesses, spare);
    }
    return code;
}

static enum errc check_members(struct cli *cli, const struct protection *self, struct err *err) {
    const size_t n = json_array_size(member_get(self->wanted, "regions"));

    if (is_left_out(cli, cli->server.region)) {
        return cli_usage(cli, err, "--without names this region. Run the command in another one");
    }
    if (n < 2) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "%s is the only region, so nothing can protect it against the loss of its "
                       "site. Add one with `redoubt invite REGION=HOST`",
                       cli->server.region);
    }
    return n + json_array_size(member_get(self->wanted, "witnesses")) <= LIMIT_GROUP_MEMBERS
               ? OK
               : err_set(
                     err, ERR_INVALID_REQUEST,
                     "a failover group has at most %d members. Leave regions out with --without",
                     LIMIT_GROUP_MEMBERS);
}

/* Nothing that the account's groups promise today may get weaker. */
static enum errc take_in_groups(const struct cli *cli, struct protection *self, struct err *err) {
    const json_t *kept = member_get(protection_group(self), "kept_names"), *former;
    const char *name;
    json_t *group;
    size_t i;

    json_object_foreach(self->groups, name, group) {
        if (!member_is(group, "account", self->account)) {
            continue;
        }
        texts_add_missing(member_get(self->wanted, "map_keys"), member_get(group, "map_keys"));
        texts_add_missing(member_get(self->wanted, "map_functions"),
                          member_get(group, "map_functions"));
        if (member_is(group, "acks", "majority")) {
            member_set_text(self->wanted, "acks", "majority");
        }
        if (member_is(group, "reads", "linearizable")) {
            member_set_text(self->wanted, "reads", "linearizable");
        }
        json_array_foreach(member_get(group, "kept_names"), i, former) {
            if (!texts_have(kept, json_string_value(former))) {
                (void)err_set(err, ERR_INVALID_REQUEST,
                              "the group %s would replace the group %s, but only %s answers "
                              "clients of the former region %s.",
                              self->name, name, name, json_string_value(former));
                return err_advise(err, ADVICE_NAME_KEPT, cli->server.region,
                                  "failover-group update %s --drop-name %s", name,
                                  json_string_value(former));
            }
        }
    }
    return OK;
}

/* --- the members' secrets and keys --- */

struct listing {
    struct protection *self;
    json_t *owners; /* for each name, the region that has it, after a "+" if that is a replica or
                       copy */
};

static void note_region(json_t *regions, const char *region) {
    if (!texts_have(regions, region)) {
        group_plan_add_word(regions, region);
    }
}

/* A replica of a member's secret joins with that secret. Any other replica or copy keeps its name
 * in its region, where the group could then not store a secret of that name. */
static void note_secret(struct listing *listing, const char *region, const json_t *row) {
    struct protection *self = listing->self;
    const char *name = member_text(row, "name"), *primary = member_text(row, "primary");
    const char *owner = json_string_value(json_object_get(listing->owners, name));
    const bool is_foreign = primary[0] != '\0';

    if (texts_have(member_get(self->wanted, "regions"), primary) ||
        texts_have(member_get(protection_group(self), "regions"), primary) ||
        texts_have(member_get(protection_group(self), "kept_names"), primary)) {
        return;
    }
    if (!is_foreign && !member_is(row, "group", self->name)) {
        note_region(self->stocked, region);
    }
    if (owner != NULL && !(is_foreign && owner[0] == '+') &&
        json_array_size(self->clashes) < CLASHES_MAX) {
        CHECK(json_array_append_new(
                  self->clashes,
                  json_sprintf(
                      "%s and %s each have a secret named %s, and a group can have only one.",
                      owner + (owner[0] == '+' ? 1 : 0), region, name)) == 0);
    }
    member_set(listing->owners, name, json_sprintf("%s%s", is_foreign ? "+" : "", region));
}

static enum errc note_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    struct listing *listing = pager->arg;
    const char *region = member_text(pager->request, "region");
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(page, "secrets"), i, row) {
        note_secret(listing, region, row);
    }
    if (json_array_size(member_get(page, "keys")) > 0) {
        note_region(listing->self->keyed, region);
        pager->is_stopped = true;
    }
    return OK;
}

static enum errc list_region(struct cli *cli, struct listing *listing, const char *operation,
                             const char *region, struct err *err) {
    AUTO(json_text_release)
    json_t *request = MEMBERS("account", listing->self->account, "region", region);
    struct pager pager = {.operation = operation,
                          .request = request,
                          .is_silent = true,
                          .on_page = note_page,
                          .arg = listing};

    member_set(request, "all", json_true());
    return pager_run(cli, &pager, err);
}

enum errc protection_list(struct cli *cli, struct protection *self, struct err *err) {
    AUTO(json_text_release) json_t *owners = json_object();
    struct listing listing = {.self = self, .owners = owners};
    const json_t *regions = member_get(self->wanted, "regions");
    enum errc code = OK;

    CHECK(json_array_clear(self->keyed) == 0 && json_array_clear(self->stocked) == 0 &&
          json_array_clear(self->clashes) == 0);
    for (size_t i = 0; code == OK && i < json_array_size(regions); i++) {
        const char *region = json_string_value(json_array_get(regions, i));

        code = list_region(cli, &listing, "ListRegionalSecrets", region, err);
        if (code == OK && arg_on(cli, "existing-keys")) {
            code = list_region(cli, &listing, "ListRegionalKeys", region, err);
        }
    }
    return code;
}

enum errc protection_survey(struct cli *cli, struct protection *self, struct err *err) {
    enum errc code = default_account(cli, self->account, err);

    self->keyed = json_array();
    self->stocked = json_array();
    self->clashes = json_array();
    self->wanted =
        json_pack("{s:s,s:s,s:[],s:[],s:b,s:[],s:[]}", "account", self->account, "prefix", "",
                  "regions", "witnesses", "take_keys", true, "map_keys", "map_functions");
    code = code == OK ? group_plan_read(cli, &self->groups, err) : code;
    choose_name(self);
    code = code == OK ? choose_members(cli, self, err) : code;
    code = code == OK ? check_members(cli, self, err) : code;
    code = code == OK ? take_in_groups(cli, self, err) : code;
    const bool is_automatic = json_array_size(member_get(self->wanted, "regions")) +
                                  json_array_size(member_get(self->wanted, "witnesses")) >
                              2;

    member_set(self->wanted, "automatic", json_boolean(is_automatic));
    if (is_automatic) {
        member_set_text(self->wanted, "acks", "majority");
    }
    return code == OK ? protection_list(cli, self, err) : code;
}
