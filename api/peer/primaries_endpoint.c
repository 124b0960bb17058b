/* Scans all secrets in small batches, so that the worker can serve other requests in between. */
#include "api/peer/primaries_endpoint.h"

#include "api/waiter.h"
#include "base/bytes.h"
#include "crypto/digest.h"
#include "storage/groups/group_role.h"
#include "storage/origin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool primary_is_writable(const Redoubt__Groups *groups, const struct name_place *place,
                         const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(groups, place->account, place->name);
    const enum group_role role =
        group != NULL ? group_role(group, groups->region, secret) : GROUP_OUTSIDE;

    return secret->suffix != NULL && secret->replica_of == NULL && !secret->has_deletion_ms &&
           (role == GROUP_OUTSIDE || role == GROUP_PRIMARY);
}

uint64_t primary_fingerprint(const struct name_place *place, const Redoubt__Secret *secret) {
    char text[LIMIT_ACCOUNT + 1 + LIMIT_NAME + 1 + LIMIT_ARN_SUFFIX + 1];
    uint8_t digest[DIGEST_SIZE];

    (void)snprintf(text, sizeof(text), "%s:%s-%s", place->account, place->name, secret->suffix);
    digest_sha256(text, strlen(text), digest);
    return get_le64(digest);
}

int primary_fingerprint_order(const void *a, const void *b) {
    const uint64_t first = get_le64(a);
    const uint64_t second = get_le64(b);

    return (first > second) - (first < second);
}

struct lookup {
    struct waiter waiter;          /* must be the first member */
    const struct view *view;       /* valid only while one batch is scanned */
    const Redoubt__Groups *groups; /* read from `view`; may be NULL */
    struct name_place last;
    size_t n_in_turn;
    uint64_t duplicates, kept;
    char names[PRIMARIES_NAMES];
    enum errc code;
};

/* Returns true if an administrator has decided to keep both this primary and the promoted replica.
 * No such decision exists if the secret still has a link to the asking region (the promotion is not
 * known yet), has a `successor` (the decision is pending), or was promoted from a third region. */
static bool is_kept(struct lookup *lookup, const char *account, const Redoubt__Secret *secret) {
    const char *asker = exchange_peer_region(lookup->waiter.exchange);
    Redoubt__Link *link = NULL;
    bool has_link;

    if (secret->successor != NULL ||
        (secret->promoted_from != NULL && !origin_is(secret->promoted_from, asker))) {
        return false;
    }
    lookup->code = view_link(lookup->view, account, secret->name, asker, &link);
    has_link = link != NULL;
    redoubt__link__free_unpacked(link, NULL);
    return !has_link;
}

static bool is_asked_for(const struct lookup *lookup, const struct name_place *place,
                         const Redoubt__Secret *secret) {
    const struct buf *asked = &exchange_request(lookup->waiter.exchange)->body;
    uint8_t key[sizeof(uint64_t)];

    put_le64(key, primary_fingerprint(place, secret));
    return bsearch(key, asked->data, asked->len / sizeof(key), sizeof(key),
                   primary_fingerprint_order) != NULL;
}

static bool match_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct lookup *lookup = arg;
    const bool is_match =
        primary_is_writable(lookup->groups, place, secret) && is_asked_for(lookup, place, secret);

    lookup->last = *place;
    if (is_match && is_kept(lookup, place->account, secret)) {
        lookup->kept++;
    } else if (is_match) {
        const size_t len = strlen(lookup->names);
        (void)snprintf(lookup->names + len, sizeof(lookup->names) - len, "%s%s:%s",
                       len > 0 ? " " : "", place->account, place->name);
        lookup->duplicates++;
    }
    return ++lookup->n_in_turn < PRIMARIES_TURN && lookup->code == OK;
}

static enum errc read_turn(struct lookup *lookup) {
    const struct name_place after = lookup->last;
    struct view *view = view_new(lookup->waiter.service->engine);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code;

    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    view_spare_cache(view);
    lookup->view = view;
    lookup->n_in_turn = 0;
    code = view_groups(view, &groups);
    lookup->groups = groups;
    if (code == OK) {
        code = view_each_name(view, after.account[0] != '\0' ? &after : NULL, match_secret, lookup);
    }
    view_free(view);
    return code == OK ? lookup->code : code;
}

/* Runs after the read barrier and after each pause. waiter->ticket has the barrier's result. */
static void lookup_resume(struct waiter *waiter) {
    struct lookup *lookup = CONTAINER_OF(waiter, struct lookup, waiter);
    const enum errc code = waiter->ticket.code == OK ? read_turn(lookup) : waiter->ticket.code;
    struct buf answer;

    if (code != OK) {
        waiter_answer(waiter, code, NULL);
        return;
    }
    if (lookup->n_in_turn == PRIMARIES_TURN) {
        waiter_pause(waiter, 0);
        return;
    }
    buf_init(&answer, PRIMARIES_COUNTS + PRIMARIES_NAMES);
    buf_append_le64(&answer, lookup->duplicates);
    buf_append_le64(&answer, lookup->kept);
    buf_append_str(&answer, lookup->names);
    waiter_answer(waiter, answer.failed ? ERR_NO_MEMORY : OK, &answer);
    buf_fini(&answer);
}

static bool question_is_valid(const struct buf *body) {
    const size_t size = sizeof(uint64_t);
    bool is_valid = body->len > 0 && body->len % size == 0 && body->len / size <= PRIMARIES_MAX;

    for (size_t at = size; is_valid && at < body->len; at += size) {
        is_valid = primary_fingerprint_order(body->data + at - size, body->data + at) <= 0;
    }
    return is_valid;
}

static void lookup_begin(struct waiter *waiter) {
    if (question_is_valid(&exchange_request(waiter->exchange)->body)) {
        waiter_read(waiter);
    } else {
        waiter_answer(waiter, ERR_MALFORMED, NULL);
    }
}

void primaries_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = lookup_resume,
                                            .overdue = waiter_give_up,
                                            .limit_ms = LIMIT_PEER_CALL_MS,
                                            .event = "peer.primaries"};
    struct lookup *lookup = waiter_new(sizeof(*lookup), &kind, exchange, service);

    if (lookup != NULL) {
        waiter_start(&lookup->waiter, lookup_begin);
    }
}
