#include "replication/groups/doubt.h"

#include "storage/groups/group_role.h"
#include "storage/lives.h"

#include <stdio.h>
#include <string.h>

/* --- lists of regions --- */

bool region_list_take(const char **at, char out[REGION_TEXT]) {
    const size_t len = strcspn(*at, ",");

    (void)snprintf(out, REGION_TEXT, "%.*s", (int)len, *at);
    *at += len + ((*at)[len] == ',');
    return len > 0;
}

bool region_list_has(const char *list, const char *region) {
    for (char each[REGION_TEXT]; region_list_take(&list, each);) {
        if (strcmp(each, region) == 0) {
            return true;
        }
    }
    return false;
}

void region_list_add(char *list, size_t size, const char *region) {
    const size_t len = strlen(list);

    if (len + 1 + strlen(region) < size && !region_list_has(list, region)) {
        (void)snprintf(list + len, size - len, "%s%s", len > 0 ? "," : "", region);
    }
}

/* --- the facts --- */

static void sort_region(void *arg, const struct peer_region *region) {
    struct doubt_facts *facts = arg;

    if (region->is_removed || region->is_isolated) {
        region_list_add(facts->removed, REGION_LIST, region->name);
    } else if (peer_region_is_witness(region) && !region->is_paused) {
        region_list_add(facts->witnesses, REGION_LIST, region->name);
        if (region->configured != NULL) {
            region_list_add(facts->configured_witnesses, REGION_LIST, region->name);
        }
    } else if (region->probes.was_refused) {
        region_list_add(facts->refusing, REGION_LIST, region->name);
    }
}

static enum errc read_peer(struct doubt_facts *facts, struct peer_regions *regions,
                           const char *peer, uint64_t life, unsigned level) {
    Redoubt__Contact *contact = NULL;
    bool is_confirmed = false;
    enum errc code = view_is_confirmed(facts->view, peer, &is_confirmed);

    facts->is_confirmed &= is_confirmed;
    if (code != OK || !peer_regions_trust(regions, peer)) {
        return code;
    }
    code = view_contact(facts->view, peer, &contact);
    region_list_add(facts->peers, REGION_LIST, peer);
    if (contact != NULL && contact->confirmed == life) {
        region_list_add(facts->confirmed, REGION_LIST, peer);
    }
    /* Older region levels do not record a loss. The pending comparison serves as the sign there,
     * although a loss in the peer causes it too. */
    facts->went_back |=
        contact != NULL &&
        (level >= LEVEL_OF_LOSS_MARKS ? contact->has_went_back && contact->went_back == life
                                      : contact->compare != 0 && facts->groups == NULL);
    redoubt__contact__free_unpacked(contact, NULL);
    return code;
}

enum errc doubt_facts_read(const struct view *view, struct peer_regions *regions,
                           bool shares_identities, struct doubt_facts *ret) {
    char peer[REGION_TEXT], after[REGION_TEXT] = "";
    Redoubt__Lives *lives = NULL;
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    *ret = (struct doubt_facts){.view = view,
                                .can_have_groups =
                                    shares_identities && (level == 0 || level >= LEVEL_OF_GROUPS),
                                .is_confirmed = true};
    code = code == OK ? view_all_groups(view, &ret->groups) : code;
    code = code == OK ? view_lives(view, &lives) : code;
    peer_regions_each(regions, sort_region, ret);
    for (peer_regions_next(regions, after, peer); code == OK && peer[0] != '\0';
         peer_regions_next(regions, after, peer)) {
        if (!peer_regions_is_paused(regions, peer)) {
            code = read_peer(ret, regions, peer, lives_present(lives), level);
        }
        memcpy(after, peer, sizeof(after));
    }
    redoubt__lives__free_unpacked(lives, NULL);
    return code;
}

/* --- answers --- */

static bool owes(const struct doubt *doubt, const struct doubt_facts *facts, const char *region) {
    return !region_list_has(doubt->answered, region) && !region_list_has(facts->removed, region);
}

static bool any_owes(const struct doubt *doubt, const struct doubt_facts *facts, const char *list) {
    for (char region[REGION_TEXT]; region_list_take(&list, region);) {
        if (owes(doubt, facts, region)) {
            return true;
        }
    }
    return false;
}

static bool have_common_region(const char *list, const char *other) {
    for (char region[REGION_TEXT]; region_list_take(&list, region);) {
        if (region_list_has(other, region)) {
            return true;
        }
    }
    return false;
}

static bool any_has_answered(const struct doubt *doubt, const char *list) {
    return have_common_region(list, doubt->answered);
}

void doubt_note_answer(struct doubt *doubt, const char *peer, const char *protected_names) {
    region_list_add(doubt->answered, REGION_LIST, peer);
    for (char name[REGION_TEXT]; doubt->is_new && region_list_take(&protected_names, name);) {
        region_list_add(doubt->protected_names, REGION_LIST, name);
        (void)snprintf(doubt->sponsor, sizeof(doubt->sponsor), "%s", peer);
    }
}

void doubt_note_claim(struct doubt *doubt, const char *claimant) {
    if (!doubt->is_recovered && doubt->n_groups == 0 && doubt->claimant[0] == '\0') {
        (void)snprintf(doubt->claimant, sizeof(doubt->claimant), "%s", claimant);
        doubt->went_back = true;
    }
}

/* --- groups --- */

/* A restored store may say that the region has left a group that it later joined again. The version
 * shows whether that record is outdated. */
static bool is_lost(const struct remembered_group *group, const struct doubt_facts *facts) {
    AUTO(group_release) Redoubt__Group *left = NULL;

    return groups_find_id(facts->groups, group->id) == NULL &&
           (view_left_group(facts->view, group->id, &left) != OK || left == NULL ||
            (!left->config->is_deleted && left->config->version < group->version));
}

/* Marks this region as a newcomer, which fails /readyz?current, if a group has removed it but still
 * serves the clients that sign for its name. A region that leaves a group with a prefix may go on
 * serving its other secrets, so it is marked only if it was down during the removal. A member that
 * was restored to before the removal still answers it, so the refusal of another member counts too.
 */
static void note_removal(struct doubt *doubt, const struct doubt_facts *facts,
                         const struct remembered_group *row) {
    AUTO(group_release) Redoubt__Group *left = NULL;
    const Redoubt__Group *group = groups_find_id(facts->groups, row->id);

    group = group == NULL && view_left_group(facts->view, row->id, &left) == OK ? left : group;
    if (group != NULL && !group->config->is_deleted &&
        (group->config->prefix[0] == '\0' || !row->is_confirmed ||
         have_common_region(row->members, facts->refusing)) &&
        !config_is_of_identities(group->config) && group_keeps_name(group->config, doubt->region)) {
        doubt->is_new = true;
        region_list_add(doubt->protected_names, REGION_LIST, doubt->region);
        (void)snprintf(doubt->sponsor, sizeof(doubt->sponsor), "%s", group->epoch->region);
    }
}

/* The identities do not count, because a removed member leaves their group a little later. */
static bool has_group_of_secrets(const struct doubt_facts *facts) {
    for (size_t i = 0; facts->groups != NULL && i < facts->groups->n_items; i++) {
        if (!facts->groups->items[i]->is_leaving &&
            !config_is_of_identities(facts->groups->items[i]->config)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a group is lost. It stays in the list until all of its members have denied it. */
static bool remember_groups(struct doubt *doubt, const struct doubt_facts *facts) {
    size_t n_lost = 0;

    for (size_t i = 0; i < doubt->n_groups; i++) {
        note_removal(doubt, facts, &doubt->groups[i]);
        if (is_lost(&doubt->groups[i], facts) && any_owes(doubt, facts, doubt->groups[i].members)) {
            doubt->groups[n_lost++] = doubt->groups[i];
        }
    }
    doubt->n_groups = n_lost;
    for (size_t i = 0; facts->groups != NULL && i < facts->groups->n_items; i++) {
        const Redoubt__Group *group = facts->groups->items[i];

        if (group->is_leaving || doubt->n_groups == ARRAY_LEN(doubt->groups)) {
            continue;
        }
        struct remembered_group *row = &doubt->groups[doubt->n_groups++];

        *row = (struct remembered_group){.id = group->id, .version = group->config->version};
        for (size_t k = 0; k < group->config->n_members; k++) {
            if (strcmp(group->config->members[k]->region, doubt->region) != 0) {
                region_list_add(row->members, sizeof(row->members),
                                group->config->members[k]->region);
            }
        }
        row->is_confirmed = any_has_answered(doubt, row->members);
    }
    return n_lost > 0;
}

static bool has_returning_group(const struct doubt_facts *facts) {
    for (size_t i = 0; facts->groups != NULL && i < facts->groups->n_items; i++) {
        if (facts->groups->items[i]->is_returning && !facts->groups->items[i]->is_leaving) {
            return true;
        }
    }
    return false;
}

/* --- conclusions --- */

/* A peer knows only its own groups, so after a loss only a fellow member speaks for the others. A
 * group that returns unasked proves nothing, because a second one may still be missing. */
static bool has_heard_enough(const struct doubt *doubt, const struct doubt_facts *facts) {
    const bool awaits_stranger = any_owes(doubt, facts, doubt->claimant) &&
                                 !region_list_has(facts->witnesses, doubt->claimant);

    for (size_t i = 0; i < doubt->n_groups; i++) {
        if (groups_find_id(facts->groups, doubt->groups[i].id) != NULL &&
            any_has_answered(doubt, doubt->groups[i].members)) {
            return true;
        }
    }
    return (!any_owes(doubt, facts, facts->peers) && !awaits_stranger) ||
           (!doubt->went_back && (any_has_answered(doubt, facts->peers) ||
                                  (doubt->n_groups > 0 && !doubt->is_examined)));
}

static void settle(struct doubt *doubt) {
    doubt->is_recovered |= doubt->went_back;
    doubt->is_settled = true;
    doubt->went_back = false;
    doubt->claimant[0] = '\0';
}

static void end_novelty(struct doubt *doubt) {
    doubt->is_new = false;
    doubt->protected_names[0] = doubt->sponsor[0] = '\0';
}

void doubt_advance(struct doubt *doubt, const struct doubt_facts *facts) {
    if (!facts->can_have_groups) {
        doubt_dismiss(doubt);
        return;
    }
    const bool has_lost = remember_groups(doubt, facts);

    doubt->went_back |= has_lost || (facts->went_back && !doubt->is_recovered);
    doubt->is_settled &= !doubt->went_back;
    doubt->is_accepted &= !has_lost && has_returning_group(facts);
    if (has_group_of_secrets(facts) || doubt->went_back ||
        (doubt->sponsor[0] == '\0' && !any_owes(doubt, facts, facts->peers))) {
        end_novelty(doubt);
    }
    if (has_heard_enough(doubt, facts)) {
        settle(doubt);
    }
    doubt->is_examined = true;
}

void doubt_dismiss(struct doubt *doubt) {
    doubt->n_groups = 0;
    settle(doubt);
    end_novelty(doubt);
}

/* A witness exists only for groups. Only a witness in the configuration counts, because that file
 * survives a loss of data, and because an invited witness may not have joined yet. */
enum doubt_cause doubt_cause(const struct doubt *doubt, const struct doubt_facts *facts) {
    const bool is_unheard = !doubt->is_settled && facts->peers[0] != '\0' &&
                            (doubt->is_examined || facts->groups == NULL);
    bool has_lost =
        doubt->claimant[0] != '\0' || (is_unheard && (facts->groups == NULL || !doubt->went_back) &&
                                       any_owes(doubt, facts, facts->configured_witnesses));

    for (size_t i = 0; i < doubt->n_groups; i++) {
        has_lost = has_lost || is_lost(&doubt->groups[i], facts);
    }
    return !facts->can_have_groups             ? DOUBT_NONE
           : has_lost                          ? DOUBT_LOST_GROUP
           : doubt->went_back                  ? DOUBT_WENT_BACK
           : doubt->protected_names[0] != '\0' ? DOUBT_NEWCOMER
           : is_unheard                        ? DOUBT_UNHEARD
                                               : DOUBT_NONE;
}

void doubt_list_owing(const struct doubt *doubt, const struct doubt_facts *facts, char *out,
                      size_t size) {
    const char *lists[ALL_GROUPS_MAX + 2] = {doubt->claimant};
    size_t n = 1;

    for (size_t i = 0; i < doubt->n_groups; i++) {
        lists[n++] = doubt->groups[i].members;
    }
    lists[n++] = doubt->n_groups == 0 ? facts->peers : "";
    out[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        for (char region[REGION_TEXT]; region_list_take(&lists[i], region);) {
            if (owes(doubt, facts, region) && !region_list_has(facts->witnesses, region)) {
                region_list_add(out, size, region);
            }
        }
    }
}
