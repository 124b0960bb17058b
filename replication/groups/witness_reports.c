#include "replication/groups/witness_reports.h"

#include "state/commands/groups/group_valid.h"

#include <string.h>

#define COPY(to, from, field) ((to)->has_##field = (from)->has_##field, (to)->field = (from)->field)

/* --- Epochs --- */

static Redoubt__GroupEpoch *copy_epoch(struct witness_seal *seal,
                                       const Redoubt__GroupEpoch *epoch) {
    Redoubt__GroupEpoch *copy =
        epoch != NULL ? witness_message_new(seal, &redoubt__group_epoch__descriptor) : NULL;

    if (copy != NULL) {
        COPY(copy, epoch, number);
        COPY(copy, epoch, began_ms);
        copy->region = epoch->region;
        COPY(copy, epoch, round);
        COPY(copy, epoch, life);
        COPY(copy, epoch, term);
    }
    return copy;
}

/* The witness returns the proof with the epoch. It therefore cannot invent a promise that no later
 * failover could exceed. */
static Redoubt__GroupEpoch *prove_epoch(struct witness_seal *seal, enum seal_purpose purpose,
                                        const Redoubt__GroupEpoch *epoch) {
    Redoubt__GroupEpoch *copy = copy_epoch(seal, epoch);

    if (copy != NULL) {
        const ProtobufCBinaryData proof = witness_digest(seal, purpose, &copy->base);

        FIELD_SET(copy, proof, proof);
    }
    return copy;
}

static Redoubt__GroupEpoch *verify_epoch(struct witness_seal *seal, enum seal_purpose purpose,
                                         const Redoubt__GroupEpoch *epoch) {
    Redoubt__GroupEpoch *copy = copy_epoch(seal, epoch);

    if (copy != NULL) {
        const ProtobufCBinaryData proof = witness_digest(seal, purpose, &copy->base);

        (void)witness_seal_require(seal,
                                   proof.len == SEALED_TAG && epoch->proof.len == SEALED_TAG &&
                                       digest_equal(proof.data, epoch->proof.data, proof.len));
    }
    return copy;
}

/* --- Members --- */

static Redoubt__GroupMoment *copy_moment(struct witness_seal *seal,
                                         const Redoubt__GroupMoment *moment) {
    Redoubt__GroupMoment *copy =
        moment != NULL ? witness_message_new(seal, &redoubt__group_moment__descriptor) : NULL;

    if (copy != NULL) {
        COPY(copy, moment, life);
        COPY(copy, moment, index);
    }
    return copy;
}

/* Copies the positions and the flags of a member, which name no secret. */
static Redoubt__GroupPeer *copy_peer(struct witness_seal *seal, const Redoubt__GroupPeer *peer) {
    Redoubt__GroupPeer *copy = witness_message_new(seal, &redoubt__group_peer__descriptor);

    if (copy == NULL) {
        return NULL;
    }
    copy->region = peer->region;
    copy->epoch = copy_epoch(seal, peer->epoch);
    copy->promised = copy_epoch(seal, peer->promised);
    copy->moment = copy_moment(seal, peer->moment);
    copy->refusal = peer->refusal;
    COPY(copy, peer, version);
    COPY(copy, peer, life);
    COPY(copy, peer, cursor);
    COPY(copy, peer, complete);
    COPY(copy, peer, complete_ms);
    COPY(copy, peer, pending);
    COPY(copy, peer, failed);
    COPY(copy, peer, doubted);
    COPY(copy, peer, marked);
    COPY(copy, peer, has_copy);
    COPY(copy, peer, has_left);
    COPY(copy, peer, has_pulled);
    COPY(copy, peer, is_busy);
    COPY(copy, peer, is_confirmed);
    COPY(copy, peer, is_recovering);
    COPY(copy, peer, is_returning);
    COPY(copy, peer, knows_promises);
    return copy;
}

static Redoubt__GroupReport *copy_report(struct witness_seal *seal,
                                         const Redoubt__GroupReport *report) {
    Redoubt__GroupReport *copy = witness_message_new(seal, &redoubt__group_report__descriptor);

    if (copy != NULL) {
        COPY(copy, report, id);
        copy->self = copy_peer(seal, report->self);
        copy->seen = copy_moment(seal, report->seen);
    }
    return seal->code == OK ? copy : NULL;
}

/* --- To a witness --- */

/* A witness needs the members and the options in order to vote. It keeps the whole configuration
 * and the history only in sealed form, for a member that is behind. */
static Redoubt__GroupConfig *seal_config(struct witness_seal *seal,
                                         const Redoubt__GroupReport *report) {
    static char nothing[] = "";
    const Redoubt__GroupConfig *config = report->config;
    Redoubt__GroupConfig *copy = witness_message_new(seal, &redoubt__group_config__descriptor);
    Redoubt__GroupReport whole = REDOUBT__GROUP_REPORT__INIT;

    if (copy == NULL) {
        return NULL;
    }
    whole.config = report->config;
    whole.history = report->history;
    whole.n_history = report->n_history;
    FIELD_SET(copy, sealed, witness_seal_message(seal, SEAL_CONFIG, NULL, &whole.base));
    copy->name = config->name;
    copy->account = copy->prefix = nothing;
    copy->members = config->members;
    copy->n_members = config->n_members;
    copy->witnesses = config->witnesses;
    copy->n_witnesses = config->n_witnesses;
    copy->removing = config->removing;
    COPY(copy, config, version);
    COPY(copy, config, model);
    COPY(copy, config, is_deleted);
    COPY(copy, config, acks_majority);
    COPY(copy, config, is_automatic);
    COPY(copy, config, trusts_restarts);
    return copy;
}

/* A witness that adopts the history promises its last epoch, so that epoch needs a proof. */
static Redoubt__GroupBranch **prove_history(struct witness_seal *seal,
                                            const Redoubt__GroupReport *report) {
    const size_t n = report->n_history;
    Redoubt__GroupBranch **history = witness_alloc(seal, n * sizeof(Redoubt__GroupBranch *));
    Redoubt__GroupBranch *last = witness_alloc(seal, sizeof(*last));

    if (seal->code != OK) {
        return NULL;
    }
    memcpy(history, report->history, n * sizeof(Redoubt__GroupBranch *));
    *last = *history[n - 1];
    last->epoch = prove_epoch(seal, SEAL_PROMISE, last->epoch);
    history[n - 1] = last;
    return history;
}

Redoubt__GroupReport *witness_report_seal(struct witness_seal *seal,
                                          const Redoubt__GroupReport *report) {
    Redoubt__GroupReport *copy = copy_report(seal, report);

    if (copy == NULL) {
        return NULL;
    }
    copy->self->epoch = prove_epoch(seal, SEAL_PROMISE, report->self->epoch);
    copy->self->promised = prove_epoch(seal, SEAL_PROMISE, report->self->promised);
    copy->declined = prove_epoch(seal, SEAL_DECLINED, report->declined);
    /* Both cursors were read from the witness's own pages, so they reveal nothing to it. */
    copy->self->suspects_cursor = report->self->suspects_cursor;
    copy->self->staged = report->self->staged;
    if (report->config != NULL) {
        copy->config = seal_config(seal, report);
        copy->history = prove_history(seal, report);
        copy->n_history = report->n_history;
    }
    copy->others = witness_alloc(seal, report->n_others * sizeof(Redoubt__GroupPeer *));
    for (size_t i = 0; seal->code == OK && i < report->n_others; i++) {
        copy->others[copy->n_others++] = copy_peer(seal, report->others[i]);
    }
    return seal->code == OK ? copy : NULL;
}

/* --- From a witness --- */

static void open_config(struct witness_seal *seal, const Redoubt__GroupConfig *config,
                        Redoubt__GroupReport *ret) {
    const Redoubt__GroupReport *whole = witness_open_message(
        seal, SEAL_CONFIG, NULL, &redoubt__group_report__descriptor, config->sealed);

    if (whole == NULL ||
        !witness_seal_require(seal, group_config_is_valid(whole->config) &&
                                        whole->config->version == ret->self->version)) {
        return;
    }
    ret->config = whole->config;
    ret->history = whole->history;
    ret->n_history = whole->n_history;
    ret->self->has_owns_keys = ret->self->owns_keys = whole->config->owns_keys;
    if (whole->config->is_widened) {
        FIELD_SET(ret->self, prefix_length, (uint32_t)strlen(whole->config->prefix));
    }
}

static void reveal_names(struct witness_seal *seal, const Redoubt__GroupPeer *peer,
                         Redoubt__GroupPeer *ret) {
    ret->names = witness_alloc(seal, peer->n_names * sizeof(Redoubt__GroupPending *));
    for (size_t i = 0; seal->code == OK && i < peer->n_names; i++) {
        Redoubt__GroupPending *pending =
            witness_message_new(seal, &redoubt__group_pending__descriptor);

        if (pending != NULL) {
            pending->name = witness_reveal_name(seal, peer->names[i]->name);
            COPY(pending, peer->names[i], failure);
            ret->names[ret->n_names++] = pending;
        }
    }
    ret->staged = peer->staged != NULL
                      ? witness_message_new(seal, &redoubt__directory_place__descriptor)
                      : NULL;
    if (ret->staged != NULL) {
        COPY(ret->staged, peer->staged, epoch);
        COPY(ret->staged, peer->staged, revision);
        COPY(ret->staged, peer->staged, level);
        ret->staged->after = witness_reveal_name(seal, peer->staged->after);
    }
}

Redoubt__GroupReport *witness_report_open(struct witness_seal *seal,
                                          const Redoubt__GroupReport *report) {
    Redoubt__GroupReport *copy = copy_report(seal, report);

    if (copy == NULL) {
        return NULL;
    }
    copy->self->promised = verify_epoch(seal, SEAL_PROMISE, report->self->promised);
    copy->declined = verify_epoch(seal, SEAL_DECLINED, report->declined);
    reveal_names(seal, report->self, copy->self);
    if (report->config != NULL) {
        open_config(seal, report->config, copy);
    }
    return seal->code == OK && witness_seal_require(seal, group_report_is_valid(copy)) ? copy
                                                                                       : NULL;
}
