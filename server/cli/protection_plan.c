/* Plans the steps of `redoubt protect`.
 *
 * A group takes in only the keys and secrets of its primary, so the primary goes round the members
 * that have some. All keys join before any secret, because a secret may need another region's key.
 * Meanwhile the group "gathers": each member serves its remaining secrets by itself. */
#include "server/cli/protection.h"

#include <string.h>

/* A new group has this prefix, which is meant to match no secret, until its members have joined and
 * it has the keys. No write of a client therefore waits for a first copy. */
#define UNUSED_PREFIX "redoubt-protect/"

#define UPDATE(self, ...)                                                                          \
    PLAN_STEP((self)->plan, "failover-group", "update", (self)->name, __VA_ARGS__)

static void set_primary(struct protection *self, const char *region) {
    (void)snprintf(self->primary, sizeof(self->primary), "%s", region);
}

static void move_to(struct protection *self, const char *region) {
    if (strcmp(self->primary, region) != 0) {
        (void)PLAN_STEP(self->plan, "switchover", "--group", self->name, "--to", region);
        set_primary(self, region);
    }
}

/* Runs an update in each of the regions. The round begins at the primary, and ends in `last`. */
static void go_round(struct protection *self, const json_t *regions, const char *last,
                     const char *option) {
    char first[sizeof(self->primary)];
    const json_t *region;
    size_t i;

    memcpy(first, self->primary, sizeof(first));
    if (texts_have(regions, first)) {
        (void)UPDATE(self, option);
    }
    json_array_foreach(regions, i, region) {
        if (strcmp(json_string_value(region), first) != 0 &&
            strcmp(json_string_value(region), last) != 0) {
            move_to(self, json_string_value(region));
            (void)UPDATE(self, option);
        }
    }
    if (texts_have(regions, last) && strcmp(first, last) != 0) {
        move_to(self, last);
        (void)UPDATE(self, option);
    }
}

static bool has_items(const struct protection *self) {
    return self->is_fixed && json_array_size(self->keyed) + json_array_size(self->stocked) > 0;
}

static bool gathers(const struct protection *self) {
    return has_items(self) || member_bool(protection_group(self), "gathers");
}

static void add_flags(const struct protection *self, json_t *step) {
    if (self->is_fixed && !member_bool(protection_group(self), "fixed_regions")) {
        group_plan_add_word(step, "--fixed-regions");
    }
    if (has_items(self) && !member_bool(protection_group(self), "gathers")) {
        group_plan_add_word(step, "--gather");
    }
}

static void plan_flags(struct protection *self) {
    json_t *step = PLAN_STEP(self->plan, "failover-group", "update", self->name);
    const size_t n_words = json_array_size(step);

    add_flags(self, step);
    if (json_array_size(step) == n_words) {
        CHECK(json_array_remove(self->plan, json_array_size(self->plan) - 1) == 0);
    }
}

/* Adds --keep-name to each --remove-region step, so that clients can still sign for the removed
 * region. Only a group from below level 12 needs the option. */
static void keep_names(const struct protection *self) {
    json_t *step;
    size_t i;

    json_array_foreach(self->plan, i, step) {
        if (json_is_false(member_get(protection_group(self), "keeps_names")) &&
            texts_have(step, "--remove-region")) {
            const char *region = json_string_value(json_array_get(step, json_array_size(step) - 1));

            group_plan_add_word(step, "--keep-name");
            group_plan_add_word(step, region);
        }
    }
}

static bool removes_member(const struct protection *self) {
    const json_t *region;
    size_t i;

    json_array_foreach(member_get(protection_group(self), "regions"), i, region) {
        if (!texts_have(member_get(self->wanted, "regions"), json_string_value(region))) {
            return true;
        }
    }
    return false;
}

static void plan_members(const struct protection *self, json_t *plan) {
    AUTO(json_text_release) json_t *narrow = members_copy(self->wanted);

    member_set_text(narrow, "prefix", NULL);
    group_plan_change(plan, self->name, protection_group(self), narrow);
}

bool protection_changes_members(const struct protection *self) {
    AUTO(json_text_release) json_t *plan = json_array();

    plan_members(self, plan);
    return json_array_size(plan) > 0;
}

/* A new member can bring secrets only to a group that gathers. Fixing the regions needs an answer
 * from every member, so it follows the removal of a lost one. */
static void plan_growth(struct protection *self, const char *here) {
    const json_t *group = protection_group(self);
    const bool flags_wait = removes_member(self) && !member_bool(group, "fixed_regions");
    const char *primary = member_text(group, "primary");

    if (!flags_wait) {
        plan_flags(self);
    }
    plan_members(self, self->plan);
    keep_names(self);
    if (flags_wait) {
        plan_flags(self);
    }
    set_primary(self, texts_have(member_get(self->wanted, "regions"), primary) ? primary : here);
}

static void plan_creation(struct protection *self, const char *here) {
    AUTO(json_text_release) json_t *first = members_copy(self->wanted);

    member_set_text(first, "prefix", json_array_size(self->stocked) > 0 ? UNUSED_PREFIX : "");
    group_plan_change(self->plan, self->name, NULL, first);
    add_flags(self, json_array_get(self->plan, 0));
    set_primary(self, here);
}

static void plan_end(struct protection *self, const char *here, bool ends_gathering) {
    self->n_gathering = json_array_size(self->plan);
    if (ends_gathering) {
        move_to(self, here);
        (void)UPDATE(self, "--no-gather");
    }
}

static void clear_plan(struct protection *self) {
    json_decref(self->plan);
    self->plan = json_array();
}

/* The secrets of a deleted group take writes only in their primary region until they have joined,
 * so the other groups end as late as possible. */
void protection_plan(struct protection *self, const char *here) {
    const json_t *own = protection_group(self);
    const char *name;
    json_t *group;

    clear_plan(self);
    (own != NULL ? plan_growth : plan_creation)(self, here);
    if (self->is_fixed) {
        go_round(self, self->keyed, "", "--add-all-keys");
    }
    json_object_foreach(self->groups, name, group) {
        if (protection_replaces(self, name, group)) {
            (void)PLAN_STEP(self->plan, "failover-group", "delete", name);
        }
    }
    if (self->is_fixed && json_array_size(self->stocked) > 0) {
        go_round(self, self->stocked, here, "--whole-account");
    } else if (own != NULL && !member_is(own, "prefix", "")) {
        (void)UPDATE(self, "--whole-account");
    }
    plan_end(self, here, gathers(self));
}

void protection_plan_rest(struct protection *self, const char *here) {
    set_primary(self, member_text(protection_group(self), "primary"));
    clear_plan(self);
    go_round(self, self->keyed, "", "--add-all-keys");
    go_round(self, self->stocked, here, "--whole-account");
    plan_end(self, here, true);
}
