#include "state/commands/contact.h"

#include "state/commands/lives.h"
#include "state/commands/state.h"

#include <stdlib.h>

static Redoubt__Contact *state_contact(struct txn *txn, const char *region) {
    Redoubt__Contact *contact = NULL;

    CHECK(view_contact(txn_view(txn), region, &contact) == OK);
    if (contact == NULL) {
        contact = message_new(&redoubt__contact__descriptor);
        text_set(&contact->region, region);
    }
    return contact;
}

static uint64_t present_of(Redoubt__Life *const *lives, size_t n) {
    return n == 0 ? 0 : lives[n - 1]->id;
}

static bool standing_is_valid(const Redoubt__Standing *standing) {
    for (size_t i = 0; i < standing->n_lives; i++) {
        if (!standing->lives[i]->has_id || !standing->lives[i]->has_since) {
            return false;
        }
    }
    return standing->n_lives > 0 && standing->n_lives <= LIVES_MAX && standing->has_index;
}

/* Returns true if the sender's list of incarnations lacks the last one that this region heard from.
 * This means that the sender was restored from a backup. The message may then come from the
 * restored region, or it may be a delayed message from before the restore. */
static bool is_strange(const Redoubt__Contact *contact, const Redoubt__Standing *standing) {
    return contact->n_lives > 0 && !lives_include(standing->lives, standing->n_lives,
                                                  present_of(contact->lives, contact->n_lives));
}

/* Returns true while it is unknown whether the message comes from the sender's current incarnation.
 * This region then sends a challenge (`question`) and accepts nothing until the challenge is
 * echoed. Only the current incarnation can echo a challenge that was created after the message
 * arrived. */
static bool is_doubtful(struct txn *txn, const struct apply_context *context,
                        Redoubt__Contact *contact, const Redoubt__Standing *standing) {
    AUTO(lives_release) Redoubt__Lives *lives = NULL;

    if (contact->question != 0) {
        if (standing->repeated != contact->question) {
            return true;
        }
        contact->has_question = false;
        contact->question = 0;
        return false;
    }
    if (!is_strange(contact, standing)) {
        return false;
    }
    lives = state_lives(txn);
    contact->has_question = true;
    /* The challenge must be nonzero, and differ between incarnations of this region. */
    contact->question = (lives_present(lives) ^ context->seq) | 1;
    return true;
}

static bool moments_are_equal(const Redoubt__Moment *a, const Redoubt__Moment *b) {
    return a != NULL && b != NULL && a->life == b->life && a->index == b->index;
}

static void moment_set(Redoubt__Moment **field, uint64_t life, uint64_t index) {
    if (*field == NULL) {
        *field = message_new(&redoubt__moment__descriptor);
    }
    (*field)->has_life = true;
    (*field)->life = life;
    (*field)->has_index = true;
    (*field)->index = index;
}

static void moment_clear(Redoubt__Moment **field) {
    redoubt__moment__free_unpacked(*field, NULL);
    *field = NULL;
}

/* `seen` is the newest position in this region's log that the peer has seen. If this region's
 * history lacks that position, this region was restored from a backup and must compare its secrets
 * with their replicas in the peer. If the position belongs to the current incarnation, sets
 * contact->confirmed: the peer now rejects messages from this region's earlier incarnations. */
static void judge_own(const struct apply_context *context, const Redoubt__Lives *lives,
                      const Redoubt__Moment *seen, Redoubt__Contact *contact) {
    if (seen != NULL && !lives_have(lives == NULL ? NULL : lives->items,
                                    lives == NULL ? 0 : lives->n_items, seen)) {
        if (!moments_are_equal(contact->lost, seen)) {
            moment_set(&contact->lost, seen->life, seen->index);
            contact->has_compare = true;
            contact->compare = context->seq;
        }
        if (context->level >= LEVEL_OF_LOSS_MARKS) {
            contact->has_went_back = true;
            contact->went_back = lives_present(lives);
        }
        return;
    }
    moment_clear(&contact->lost);
    if ((seen == NULL ? 0 : seen->life) == lives_present(lives)) {
        contact->has_confirmed = true;
        contact->confirmed = lives_present(lives);
    }
}

/* contact->seen is the newest position in the peer's log that this region has seen. If the peer's
 * history lacks that position, the peer was restored from a backup, and replicas must be compared
 * with their primaries. contact->seen then stays unchanged until the peer reports it as lost. */
static void judge_other(const struct apply_context *context, const Redoubt__Standing *standing,
                        Redoubt__Contact *contact) {
    uint64_t present = present_of(standing->lives, standing->n_lives);
    const Redoubt__Moment *seen = contact->seen;

    if (seen != NULL && !lives_have(standing->lives, standing->n_lives, seen)) {
        if (present != present_of(contact->lives, contact->n_lives)) {
            contact->has_compare = true;
            contact->compare = context->seq;
        }
        if (!moments_are_equal(standing->lost, seen)) {
            return;
        }
    }
    if (seen == NULL || seen->life != present || seen->index < standing->index) {
        moment_set(&contact->seen, present, standing->index);
    }
}

static void forget_lives(Redoubt__Contact *contact) {
    for (size_t i = 0; i < contact->n_lives; i++) {
        redoubt__life__free_unpacked(contact->lives[i], NULL);
    }
    free(contact->lives);
    contact->lives = NULL;
    contact->n_lives = 0;
}

static void note_lives(Redoubt__Contact *contact, const Redoubt__Standing *standing) {
    Redoubt__Lives lives = REDOUBT__LIVES__INIT;

    forget_lives(contact);
    for (size_t i = 0; i < standing->n_lives; i++) {
        (void)lives_add(&lives, standing->lives[i]->id, standing->lives[i]->since);
    }
    contact->lives = lives.items;
    contact->n_lives = lives.n_items;
}

bool contact_hear(struct txn *txn, const struct apply_context *context, const char *region,
                  const Redoubt__Standing *standing) {
    AUTO(lives_release) Redoubt__Lives *lives = NULL;
    AUTO(contact_release) Redoubt__Contact *contact = NULL;

    if (context->level < LEVEL_OF_LIVES || standing == NULL || !standing_is_valid(standing)) {
        return true;
    }
    contact = state_contact(txn, region);
    if (lives_is_overtaken(contact, present_of(standing->lives, standing->n_lives))) {
        return false;
    }
    if (standing->question != 0) {
        contact->has_to_repeat = true;
        contact->to_repeat = standing->question;
    }
    if (is_doubtful(txn, context, contact, standing)) {
        txn_put_contact(txn, contact);
        return false;
    }
    lives = state_lives(txn);
    judge_own(context, lives, standing->seen, contact);
    judge_other(context, standing, contact);
    note_lives(contact, standing);
    txn_put_contact(txn, contact);
    return true;
}

static void trust(struct txn *txn, const struct apply_context *context, const char *region) {
    AUTO(lives_release) Redoubt__Lives *lives = NULL;
    AUTO(contact_release) Redoubt__Contact *contact = NULL;

    if (context->level < LEVEL_OF_LIVES) {
        return;
    }
    lives = state_lives(txn);
    contact = state_contact(txn, region);
    if (contact->n_lives == 0 && contact->question == 0 &&
        contact->confirmed == lives_present(lives)) {
        return;
    }
    contact->has_question = false;
    contact->question = 0;
    if (contact->n_lives > 0) {
        /* The peer has stopped listing incarnations: it was restored from a backup without any. */
        contact->has_compare = true;
        contact->compare = context->seq;
        forget_lives(contact);
        moment_clear(&contact->seen);
        moment_clear(&contact->lost);
    }
    contact->has_confirmed = true;
    contact->confirmed = lives_present(lives);
    txn_put_contact(txn, contact);
}

bool contact_answered(struct txn *txn, const struct apply_context *context, const char *region,
                      const Redoubt__Standing *standing) {
    if (standing != NULL && standing->n_lives == 0) {
        trust(txn, context, region);
        return true;
    }
    return contact_hear(txn, context, region, standing);
}

void contact_compared(struct txn *txn, const char *region, uint64_t compare) {
    AUTO(contact_release) Redoubt__Contact *contact = state_contact(txn, region);

    if (contact->compare != 0 && contact->compare == compare) {
        contact->has_compare = false;
        contact->compare = 0;
        txn_put_contact(txn, contact);
    }
}
