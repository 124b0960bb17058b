/* `redoubt protect`: puts all secrets and KMS keys of an account into one failover group, with the
 * strongest options that the deployment allows (docs/production.md). */
#include "api/admin/groups/group_checks.h"
#include "base/print.h"
#include "server/cli/default_account.h"
#include "server/cli/gather_plan.h"
#include "server/cli/region_cli.h"
#include "storage/groups/groups.h"

#include <string.h>
#include <unistd.h>

/* A new group starts with this prefix, which is meant to match no secret, if keys or secrets must
 * move first. The last step widens the group to the whole account. */
#define UNUSED_PREFIX "redoubt-protect/"

struct protection {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_GROUP_NAME + 1];
    char mover[LIMIT_GROUP_NAME + 1]; /* the name of the temporary group that moves secrets */
    bool is_scattered;                /* another region has secrets that no group has */
    /* Only a command in a key's own region may copy that key. `keyed` is another region that has
     * keys, or "". Its secrets may have to wait for those keys. */
    char keyed[LIMIT_REGION_NAME + 1];
    bool awaits_keys;
    /* The following members are owned. */
    json_t *groups;  /* the groups of all accounts, by their names */
    json_t *wanted;  /* the description of the account's group */
    json_t *keys;    /* the ids of this region's keys that no group has */
    json_t *secrets; /* see struct gathering */
    json_t *plan;
};

static void protection_fini(struct protection *self) {
    json_decref(self->groups);
    json_decref(self->wanted);
    json_decref(self->keys);
    json_decref(self->secrets);
    json_decref(self->plan);
}

static json_t *own_group(const struct protection *self) {
    return json_object_get(self->groups, self->name);
}

/* Returns true for a group of the account that the plan replaces. */
static bool is_replaced(const struct protection *self, const char *name, const json_t *group) {
    return member_is(group, "account", self->account) && strcmp(name, self->name) != 0 &&
           strcmp(name, self->mover) != 0;
}

/* --- the wanted group --- */

/* The group that stays is the one whose keys or kept names another group could not take over. */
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
            strcmp(name, self->mover) != 0) {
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
    const json_t *had = member_get(own_group(self), "witnesses"), *row;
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
    const json_t *kept = member_get(own_group(self), "kept_names"), *former;
    const char *name;
    json_t *group;
    size_t i;

    json_object_foreach(self->groups, name, group) {
        if (!member_is(group, "account", self->account) || strcmp(name, self->mover) == 0) {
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

static bool has_keyed_secret(const struct protection *self, const char *region) {
    const json_t *row;
    size_t i;

    json_array_foreach(self->secrets, i, row) {
        if (member_is(row, "region", region) &&
            (member_get(row, "key") != NULL || member_get(row, "former_keys") != NULL)) {
            return true;
        }
    }
    return false;
}

static enum errc note_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    struct protection *self = pager->arg;
    const char *region = member_text(pager->request, "region");
    const bool is_here = strcmp(region, cli->server.region) == 0;
    json_t *keys = member_get(page, "keys"), *row;
    size_t i;

    json_array_foreach(member_get(page, "secrets"), i, row) {
        member_set_text(row, "region", region);
        CHECK(json_array_append(self->secrets, row) == 0);
        self->is_scattered = self->is_scattered || !is_here;
    }
    if (json_array_size(keys) > 0 && is_here) {
        CHECK(json_array_extend(self->keys, keys) == 0);
    } else if (json_array_size(keys) > 0 && !self->awaits_keys) {
        (void)snprintf(self->keyed, sizeof(self->keyed), "%s", region);
        self->awaits_keys = has_keyed_secret(self, region);
    }
    return OK;
}

static enum errc list_region(struct cli *cli, struct protection *self, const char *operation,
                             const char *region, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("account", self->account, "region", region);
    struct pager pager = {.operation = operation,
                          .request = request,
                          .is_silent = true,
                          .on_page = note_page,
                          .arg = self};

    return pager_run(cli, &pager, err);
}

/* The list of keys lacks those that are scheduled for deletion, but old versions may need them. */
static void add_former_keys(struct protection *self, const char *region) {
    const json_t *row;
    size_t i;

    json_array_foreach(self->secrets, i, row) {
        if (member_is(row, "region", region)) {
            texts_add_missing(self->keys, member_get(row, "former_keys"));
        }
    }
}

static enum errc list_regions(struct cli *cli, struct protection *self, struct err *err) {
    const json_t *regions = member_get(self->wanted, "regions");
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < json_array_size(regions); i++) {
        const char *region = json_string_value(json_array_get(regions, i));

        code = list_region(cli, self, "ListRegionalSecrets", region, err);
        if (code == OK && arg_on(cli, "existing-keys")) {
            code = list_region(cli, self, "ListRegionalKeys", region, err);
        }
    }
    if (arg_on(cli, "existing-keys")) {
        add_former_keys(self, cli->server.region);
    }
    return code;
}

static enum errc survey(struct cli *cli, struct protection *self, struct err *err) {
    enum errc code = default_account(cli, self->account, err);

    (void)snprintf(self->mover, sizeof(self->mover), "moving-%s", self->account);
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
    return code == OK ? list_regions(cli, self, err) : code;
}

/* --- the plan --- */

/* Adds up to LIMIT_GROUP_NEW_KEYS keys to the step, and further steps for the others. */
static void plan_keys(const struct protection *self, json_t *step) {
    const json_t *key;
    size_t i;

    json_array_foreach(self->keys, i, key) {
        if (step == NULL || (i > 0 && i % LIMIT_GROUP_NEW_KEYS == 0)) {
            step = PLAN_STEP(self->plan, "failover-group", "update", self->name);
        }
        group_plan_add_word(step, "--add-key");
        group_plan_add_word(step, json_string_value(key));
    }
}

/* Adds --keep-name to each --remove-region step, so that clients can still sign for the removed
 * region. Only a group from below level 12 needs the option. */
static void keep_names(const struct protection *self) {
    json_t *step;
    size_t i;

    json_array_foreach(self->plan, i, step) {
        if (json_is_false(member_get(own_group(self), "keeps_names")) &&
            texts_have(step, "--remove-region")) {
            const char *region = json_string_value(json_array_get(step, json_array_size(step) - 1));

            group_plan_add_word(step, "--keep-name");
            group_plan_add_word(step, region);
        }
    }
}

/* A group adopts only the secrets and keys of its primary, so the groups move to this region. The
 * group that stays gets all members first, and the others end just before it takes their secrets.
 */
static enum errc plan_growth(const struct cli *cli, const struct protection *self,
                             struct err *err) {
    AUTO(json_text_release) json_t *narrow = members_copy(self->wanted);
    const char *here = cli->server.region, *name;
    const bool widens = !member_is(own_group(self), "prefix", "");
    json_t *group;

    json_object_foreach(self->groups, name, group) {
        if ((widens || json_array_size(self->keys) > 0) &&
            member_is(group, "account", self->account)) {
            if (!member_is(group, "primary", here)) {
                (void)PLAN_STEP(self->plan, "switchover", "--group", name, "--to", here);
                member_set_text(group, "primary", here);
            }
            CHECK(json_array_append_new(self->secrets,
                                        MEMBERS("name", member_text(group, "prefix"))) == 0);
        }
    }
    if (json_object_get(self->groups, self->mover) != NULL) {
        (void)PLAN_STEP(self->plan, "failover-group", "delete", self->mover);
    }
    member_set_text(narrow, "prefix", NULL);
    group_plan_change(self->plan, self->name, own_group(self), narrow);
    keep_names(self);
    plan_keys(self, NULL);
    if (!widens || self->awaits_keys) {
        return OK;
    }
    const enum errc code = gather_plan(
        &(struct gathering){self->secrets, self->wanted, self->mover, here, self->plan}, err);

    json_object_foreach(self->groups, name, group) {
        if (is_replaced(self, name, group)) {
            (void)PLAN_STEP(self->plan, "failover-group", "delete", name);
        }
    }
    (void)PLAN_STEP(self->plan, "failover-group", "update", self->name, "--whole-account");
    return code;
}

/* A secret cannot join a group before its KMS key has joined. If one command cannot add all keys
 * and secrets, the group is created with UNUSED_PREFIX, and later steps add them. */
static enum errc plan_creation(const struct cli *cli, const struct protection *self,
                               struct err *err) {
    if (!self->is_scattered && json_array_size(self->keys) <= LIMIT_GROUP_NEW_KEYS) {
        group_plan_change(self->plan, self->name, NULL, self->wanted);
        plan_keys(self, json_array_get(self->plan, 0));
        return OK;
    }
    json_t *first = members_copy(self->wanted);

    member_set_text(first, "prefix", UNUSED_PREFIX);
    group_plan_change(self->plan, self->name, NULL, first);
    member_set_text(first, "primary", cli->server.region);
    member_set(self->groups, self->name, first);
    return plan_growth(cli, self, err);
}

/* --- the command --- */

static bool is_verb(const json_t *step, const char *verb) {
    return strcmp(json_string_value(json_array_get(step, 1)), verb) == 0;
}

/* No group is deleted unless the group that stays can take its secrets afterwards. */
static enum errc check_widening(struct cli *cli, const struct protection *self, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("group", self->name, "how", "dry-run");
    AUTO(json_text_release) json_t *answer = NULL;
    const json_t *obstacle;
    size_t i;

    member_set(request, "whole_account", json_true());
    const enum errc code = server_retry(&cli->server, "UpdateFailoverGroup", request, &answer, err);

    json_array_foreach(member_get(answer, "obstacles"), i, obstacle) {
        const char *reason = member_text(obstacle, "reason");

        if (strncmp(reason, GROUP_OVERLAP_REASON, strlen(GROUP_OVERLAP_REASON)) != 0) {
            return err_set(err, ERR_INVALID_REQUEST, "no group was deleted. %s", reason);
        }
    }
    return code;
}

static enum errc carry_out(struct cli *cli, const struct protection *self, struct err *err) {
    const json_t *step;
    size_t i;

    json_array_foreach(self->plan, i, step) {
        if (is_verb(step, "delete") && !texts_have(step, self->mover) &&
            check_widening(cli, self, err) != OK) {
            return err->code;
        }
        if (group_plan_run(cli, step, false) != 0) {
            return err_set(err, ERR_INVALID_REQUEST,
                           "step %zu of the plan has failed. Remove the cause, and run `redoubt "
                           "protect` again",
                           i + 1);
        }
    }
    return OK;
}

static bool is_confirmed(void) {
    char answer[16];

    (void)fflush(stdout);
    print(stderr, "Run these commands? [y/N] ");
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

static void print_outcome(const struct protection *self) {
    print(stdout, "The group %s protects account %s. %s\n", self->name, self->account,
          member_bool(self->wanted, "automatic")
              ? "It fails over by itself."
              : "With a third region or a witness, it could fail over by itself.");
    if (self->keyed[0] != '\0') {
        print(stdout, "%s has KMS keys of its own. To add them, run the command there too.\n",
              self->keyed);
    }
}

static enum errc run_protect(struct cli *cli, struct err *err) {
    AUTO(protection_fini)
    struct protection self = {.keys = json_array(), .secrets = json_array(), .plan = json_array()};
    enum errc code = survey(cli, &self, err);
    const json_t *step;
    size_t i;

    code = code == OK ? (own_group(&self) != NULL ? plan_growth : plan_creation)(cli, &self, err)
                      : code;
    if (code != OK) {
        return code;
    }
    out_text(cli, "group", self.name);
    out_member(cli, "steps", json_incref(self.plan));
    json_array_foreach(cli->is_json ? NULL : self.plan, i, step) {
        if (i == 0) {
            print(stdout, "The plan:\n");
        }
        group_plan_print(stdout, step);
    }
    step = json_array_get(self.plan, 0);
    if (step != NULL && arg_on(cli, "dry-run")) {
        /* Later steps depend on the first one, so only that can be tried. */
        cli->status = EXIT_FINDINGS;
        (void)(is_verb(step, "delete") || group_plan_run(cli, step, true));
        return OK;
    }
    if (step != NULL && !arg_on(cli, "yes") && isatty(STDIN_FILENO) == 1 && !is_confirmed()) {
        return err_set(err, ERR_INVALID_REQUEST, "nothing was changed");
    }
    code = carry_out(cli, &self, err);
    if (code == OK && self.awaits_keys) {
        (void)err_set(err, ERR_INVALID_REQUEST,
                      "the account is not protected yet. Secrets in %s may need KMS keys that only "
                      "a command in that region can add.",
                      self.keyed);
        return err_advise(err, ADVICE_PROTECT_ELSEWHERE, self.keyed, "protect");
    }
    if (code == OK && !cli->is_json) {
        print_outcome(&self);
    }
    return code;
}

const struct command protect_commands[] = {
    {.words = "protect",
     .summary = "Protect all secrets and KMS keys of an account against the loss of a site",
     .description =
         "Plans one failover group for the whole account in all regions, with a majority and "
         "automatic failover if there are three regions or a witness. The group takes in the "
         "account's other groups, the secrets of all members, and this region's keys. On a "
         "terminal the "
         "command "
         "asks before it runs the plan.\nRun it again after you add or lose a region. With "
         "--dry-run the exit status is 3 if something would change.",
     .args = ARGS(OPT_DEFAULT_ACCOUNT, OPT_SERVER,
                  OPT(ARG_REGION, "without", "REGION",
                      "Leave this region out, or remove it from the group; may be repeated",
                      IS_REPEATED),
                  OPT_SWITCH("existing-keys", "Leave the existing KMS keys in their region",
                             .initial = "yes"),
                  OPT_SWITCH("yes", "Do not ask"), OPT_DRY_RUN, OPT_JSON),
     .example = "--dry-run\n--without us-east-1",
     .run = run_protect},
    {0}};
