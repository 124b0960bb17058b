#include "state/commands/groups/group_copies.h"

#include "state/commands/account_links.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_work.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

Redoubt__GroupCopy *grouped_copy(const Redoubt__Grouped *grouped, const char *region) {
    for (size_t i = 0; grouped != NULL && i < grouped->n_copies; i++) {
        if (strcmp(grouped->copies[i]->region, region) == 0) {
            return grouped->copies[i];
        }
    }
    return NULL;
}

static Redoubt__SecretRef ref_to(char *account, char *name, char *suffix) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;

    ref.account = account;
    ref.name = name;
    ref.suffix = suffix;
    return ref;
}

bool group_copy_is(const Redoubt__GroupCopy *entry, const Redoubt__SecretRef *copy) {
    return entry != NULL && strcmp(entry->account, copy->account) == 0 &&
           strcmp(entry->name, copy->name) == 0 && strcmp(entry->suffix, copy->suffix) == 0;
}

/* --- at the primary --- */

void group_copy_request(struct txn *txn, const struct apply_context *context,
                        Redoubt__Secret *secret, const char *region, const Redoubt__SecretRef *copy,
                        const char *role_arn) {
    Redoubt__Grouped *grouped = grouped_of(secret);
    Redoubt__GroupCopy *entry = grouped_copy(grouped, region);

    if (entry == NULL) {
        entry = message_new(&redoubt__group_copy__descriptor);
        text_set(&entry->region, region);
        text_set(&entry->account, copy->account);
        text_set(&entry->name, copy->name);
        text_set(&entry->suffix, copy->suffix);
        grouped->copies =
            must_realloc(grouped->copies, grouped->n_copies + 1, sizeof(Redoubt__GroupCopy *));
        grouped->copies[grouped->n_copies++] = entry;
    }
    if (role_arn != NULL) {
        text_set(&entry->role_arn, role_arn);
    }
    FIELD_SET(entry, requested, state_group_head(txn, context->group->id) + 1);
    FIELD_SET(entry, is_granted, true);
}

void group_copy_remove(Redoubt__Grouped *grouped, const char *region) {
    Redoubt__GroupCopy *removed = grouped_copy(grouped, region);
    size_t n = 0;

    for (size_t i = 0; i < grouped->n_copies; i++) {
        if (grouped->copies[i] != removed) {
            grouped->copies[n++] = grouped->copies[i];
        }
    }
    grouped->n_copies = n;
    redoubt__group_copy__free_unpacked(removed, NULL);
    if (n == 0) {
        redoubt__writer__free_unpacked(grouped->writer, NULL);
        grouped->writer = NULL;
    }
}

bool group_review_copies(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, bool is_new) {
    const Redoubt__AccountLink *link = secret->account_link;
    Redoubt__Grouped *grouped = grouped_of(secret);
    const size_t before = grouped->n_copies;

    if (is_new && link != NULL) {
        const Redoubt__SecretRef copy = ref_to(link->account, link->name, link->suffix);
        group_copy_request(txn, context, secret, context->region, &copy, link->role_arn);
        grouped_copy(grouped, context->region)->is_granted = link->failure == NULL;
    }
    for (size_t i = grouped->n_copies; i-- > 0;) {
        if (group_find_member(context->group->config, grouped->copies[i]->region) == NULL) {
            group_copy_remove(grouped, grouped->copies[i]->region);
        }
    }
    return grouped->n_copies != before;
}

void group_note_writer(const struct apply_context *context, Redoubt__Secret *secret) {
    const Redoubt__CopyLeave *leave = context->copy_leave;
    Redoubt__Grouped *grouped = secret->group;

    if (grouped == NULL || grouped->n_copies == 0) {
        return;
    }
    redoubt__writer__free_unpacked(grouped->writer, NULL);
    grouped->writer =
        leave != NULL && leave->writer != NULL ? message_copy(&leave->writer->base) : NULL;
    for (size_t i = 0; i < grouped->n_copies; i++) {
        grouped->copies[i]->is_granted = false;
    }
}

/* --- at the other members --- */

/* The copy's owner may have promoted or deleted the copy while the association was on its way. The
 * link is then detached from the start. */
static void create_link(struct txn *txn, const struct apply_context *context, const char *account,
                        Redoubt__Secret *secret, const Redoubt__GroupCopy *entry) {
    const Redoubt__SecretRef ref = ref_to(entry->account, entry->name, entry->suffix);
    AUTO(secret_release) Redoubt__Secret *copy = state_secret(txn, ref.account, ref.name);
    const bool is_usable = copy != NULL && strcmp(copy->suffix, ref.suffix) == 0 &&
                           account_copy_is_made_for(copy, account, secret);

    account_link_create(txn, context, secret, &ref, is_usable ? copy : NULL);
}

void group_follow_copy(struct txn *txn, const struct apply_context *context, const char *account,
                       Redoubt__Secret *secret, const Redoubt__Secret *former, bool is_changed) {
    const Redoubt__GroupCopy *entry = grouped_copy(secret->group, context->region);
    const Redoubt__GroupCopy *before =
        former != NULL ? grouped_copy(former->group, context->region) : NULL;
    Redoubt__AccountLink *link = secret->account_link;

    if (link != NULL) {
        const Redoubt__SecretRef copy = ref_to(link->account, link->name, link->suffix);
        if (!group_copy_is(entry, &copy)) {
            account_link_end(txn, account, secret);
        }
    }
    if (entry == NULL) {
        return;
    }
    const bool is_requested =
        secret->account_link == NULL || before == NULL || before->requested != entry->requested;

    if (secret->account_link == NULL) {
        create_link(txn, context, account, secret, entry);
    }
    link = secret->account_link;
    text_set(&link->role_arn, entry->role_arn);
    if (link->detached || !(is_changed || is_requested)) {
        return;
    }
    FIELD_SET(link, revision, secret->revision);
    FIELD_SET(link, by_writer, !entry->is_granted && secret->group->writer != NULL);
    FIELD_SET(link, by_service, !entry->is_granted && secret->group->writer == NULL);
    text_set(&link->failure, NULL);
    txn_put_copying(txn, account, secret->name, false, context->now_ms);
}

bool group_copies_are_valid(const Redoubt__Grouped *grouped) {
    bool is_valid = grouped->n_copies <= 2 * (size_t)LIMIT_GROUP_MEMBERS &&
                    (grouped->writer == NULL || writer_is_valid(grouped->writer));

    for (size_t i = 0; is_valid && i < grouped->n_copies; i++) {
        const Redoubt__GroupCopy *entry = grouped->copies[i];
        is_valid = region_name_is_valid(entry->region) && account_is_valid(entry->account) &&
                   text_is_within(entry->name, 1, LIMIT_NAME) && suffix_is_valid(entry->suffix) &&
                   text_is_at_most(entry->role_arn, LIMIT_ROLE_ARN);
    }
    return is_valid;
}
