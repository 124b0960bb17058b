/* Gives users and groups their former names back. Both keep their id when they are renamed, and
 * another identity may have taken the former name since. */
#include "api/restore/undo/undo_slots.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

static bool can_be_renamed(const struct undo_slot *slot) {
    return slot->kind == DIRECTORY_USER || slot->kind == DIRECTORY_GROUP;
}

static const char *id_of(const Redoubt__RestoreItem *item) {
    struct item_facts facts;

    item_facts_read(item, &facts);
    return *facts.id;
}

void names_link(struct undo_plan *plan) {
    AUTO(json_text_release) json_t *places = json_object();

    for (size_t i = 0; i < plan->n_slots; i++) {
        if (can_be_renamed(&plan->slots[i]) && plan->slots[i].now != NULL) {
            CHECK(json_object_set_new(places, id_of(plan->slots[i].now),
                                      json_integer((json_int_t)i)) == 0);
        }
    }
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];
        const json_t *at = can_be_renamed(slot) && slot->then != NULL
                               ? json_object_get(places, id_of(slot->then))
                               : NULL;

        if (at != NULL && (size_t)json_integer_value(at) != i) {
            slot->holder = &plan->slots[json_integer_value(at)];
            slot->holder->original = slot;
        }
    }
}

static void drop_members(struct undo_plan *plan, const Redoubt__UserGroup *group) {
    for (size_t i = 0; group->members > 0 && i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];
        const Redoubt__User *user =
            slot->kind == DIRECTORY_USER && slot->now != NULL ? slot->now->entry->user : NULL;

        if (user != NULL && list_has(user->group_ids, user->n_group_ids, group->id)) {
            Redoubt__RestoreItem *item = message_copy(&slot->now->base);

            list_change(&item->entry->user->group_ids, &item->entry->user->n_group_ids, group->id,
                        -1);
            describe_change(plan, slot_report(plan, slot, UNDO_CHANGED), item, slot->now);
            entry_replace(plan, slot, item);
            slots_may_flush(plan);
        }
    }
}

/* Follows the identities that have to make way for each other. Returns false if one of them stays.
 * The chain ends at a free name, or where it began. */
static bool chain_can_move(struct undo_plan *plan, struct undo_slot *first) {
    for (struct undo_slot *slot = first; identity_may_return(plan, slot); slot = slot->original) {
        if (slot->now == NULL || slot->original == first) {
            return true;
        }
        if (slot->original == NULL || !slot_is_due(slot->original)) {
            (void)slot_leave(plan, slot, UNDO_REFUSED,
                             "It has been renamed, and another %s has its former name. Rename that "
                             "one first.",
                             undo_kind_word(slot->kind));
            return false;
        }
    }
    return false;
}

/* Each identity of the chain displaces the next one. All of that happens in one batch. */
static void move_chain(struct undo_plan *plan, struct undo_slot *slot) {
    Redoubt__RestoreItem *moving = message_copy(&slot->holder->now->base);

    entry_replace(plan, slot->holder, NULL);
    slot->holder->original = NULL;
    while (moving != NULL) {
        Redoubt__RestoreItem *displaced = slot->now != NULL ? message_copy(&slot->now->base) : NULL;
        char **name =
            slot->kind == DIRECTORY_USER ? &moving->entry->user->name : &moving->entry->group->name;
        struct undo_slot *next = slot->original;
        struct item_facts then;

        item_facts_read(slot->then, &then);
        undo_row_add(slot_report(plan, slot, UNDO_CHANGED), "It is renamed back from %s.", *name);
        text_set(name, then.label);
        text_set(&moving->name, slot->name);
        entry_replace(plan, slot, NULL);
        entry_replace(plan, slot, moving);
        slot->holder = slot->original = NULL;
        slot = next;
        moving = displaced;
    }
}

void names_restore(struct undo_plan *plan) {
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];

        if (can_be_renamed(slot) && slot_is_due(slot) && identity_gives_way(plan, slot) &&
            identity_may_return(plan, slot)) {
            if (slot->kind == DIRECTORY_GROUP) {
                drop_members(plan, slot->now->entry->group);
            }
            identity_remove(plan, slot);
            slots_may_flush(plan);
        }
    }
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];

        if (slot->holder == NULL || !slot_is_due(slot)) {
            continue;
        }
        if (chain_can_move(plan, slot)) {
            move_chain(plan, slot);
            slots_may_flush(plan);
        } else if (!slot->is_done) {
            (void)slot_leave(plan, slot, UNDO_REFUSED, "Its former name is taken.");
        }
    }
}
