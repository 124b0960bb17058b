/* The side of the replicas: what is here of the asking region's secrets. */
#include "replication/compare.h"

#include "base/limits.h"
#include "crypto/digest.h"
#include "replication/compare.pb-c.h"
#include "replication/compare_inner.h"
#include "replication/wire.h"
#include "storage/origin.h"

#include <stdlib.h>
#include <string.h>

struct compare_listing {
    struct compare_item *items; /* owned */
    size_t n;
    struct name_place looked; /* the last name looked at */
    struct name_place last;   /* of the question; "": to the end */
    uint8_t digest[DIGEST_SIZE];
    uint8_t salt[COMPARE_SALT];
    bool has_salt;
    size_t n_read;
    bool is_full;      /* it ends with its last item */
    bool is_equal;     /* to the digest of the question */
    bool is_promoting; /* the asking region has not heard of all promotions */
};

/* One turn. */
struct turn {
    struct compare_listing *listing;
    struct compare_work work;
    size_t n_looked;
    bool has_more;
    enum errc code;
};

static bool look_at(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct turn *turn = arg;
    struct compare_listing *listing = turn->listing;
    const char *other = turn->work.eyes->other;

    if (listing->last.account[0] != '\0' && name_place_compare(place, &listing->last) > 0) {
        return false;
    }
    if (listing->n == LIMIT_COMPARE_REPLICAS || listing->n_read >= LIMIT_COMPARE_BYTES) {
        listing->is_full = true;
        return false;
    }
    if (turn->n_looked == LIMIT_COMPARE_SCAN) {
        turn->has_more = true;
        return false;
    }
    turn->n_looked++;
    listing->looked = *place;
    if (secret->suffix == NULL) {
        return true;
    }
    if (origin_is(secret->replica_of, other)) {
        turn->code = compare_check(&turn->work, place, secret, secret->replica_of->generation,
                                   &listing->items[listing->n]);
        listing->n++;
        listing->n_read += turn->work.n_read;
        turn->work.n_read = 0;
    }
    return turn->code == OK;
}

static bool is_equal(const struct compare_listing *listing) {
    uint8_t digest[DIGEST_SIZE];

    if (listing->is_full) {
        return false;
    }
    compare_digest(listing->items, listing->n, digest);
    return digest_equal(digest, listing->digest, sizeof(digest));
}

enum errc compare_listing_go_on(struct compare_listing *listing, const struct compare_eyes *eyes,
                                bool *ret_is_done, struct err *err) {
    struct turn turn = {.listing = listing};
    enum errc code;

    compare_work_init(&turn.work, eyes, listing->has_salt ? listing->salt : NULL);
    code = view_each_name(eyes->view, listing->looked.account[0] != '\0' ? &listing->looked : NULL,
                          look_at, &turn);
    compare_work_fini(&turn.work);
    code = code == OK ? turn.code : code;
    listing->is_equal = code == OK && !turn.has_more && is_equal(listing);
    /* In the last turn: a notice that is gone by now has been heard, and the judge knows. An equal
     * range misses no replica, and is spared a search that steps over every answered notice. */
    if (code == OK && !turn.has_more && !listing->is_equal) {
        code = view_outbox_has_kind(eyes->view, eyes->other, REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED,
                                    &listing->is_promoting);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    *ret_is_done = !turn.has_more;
    return OK;
}

/* ---- The question ---- */

static enum errc read_ask(const struct compare_eyes *eyes, const Redoubt__CompareAsk *ask,
                          struct compare_listing *listing, struct err *err) {
    if (ask->from_region == NULL || strcmp(ask->from_region, eyes->other) != 0) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "the request's sender does not match its certificate, which is for %s",
                       eyes->other);
    }
    if (ask->to_region == NULL || strcmp(ask->to_region, eyes->region) != 0) {
        return err_set(err, ERR_MALFORMED, "the request is not for this region");
    }
    if (ask->form != COMPARE_FORM) {
        return err_set(err, ERR_LEVEL, "this release does not support the request's digest format");
    }
    if (!compare_place_read(ask->after_account, ask->after_name, &listing->looked) ||
        !compare_place_read(ask->last_account, ask->last_name, &listing->last) ||
        !ask->has_digest || ask->digest.len != sizeof(listing->digest) ||
        (ask->has_salt && ask->salt.len != sizeof(listing->salt))) {
        return err_set(err, ERR_MALFORMED, "the request has an invalid name range, digest or salt");
    }
    if (ask->has_salt && keyring_is_sealed(eyes->keyring)) {
        return err_default(err, ERR_SEALED);
    }
    memcpy(listing->digest, ask->digest.data, sizeof(listing->digest));
    if (ask->has_salt) {
        memcpy(listing->salt, ask->salt.data, sizeof(listing->salt));
        listing->has_salt = true;
    }
    return OK;
}

enum errc compare_listing_new(const struct compare_eyes *eyes, const uint8_t *data, size_t len,
                              struct compare_listing **ret, struct err *err) {
    struct compare_listing *listing = calloc(1, sizeof(*listing));
    Redoubt__CompareAsk *ask = NULL;
    struct wire_memory memory;
    enum errc code = OK;

    if (listing != NULL) {
        listing->items = calloc(LIMIT_COMPARE_REPLICAS, sizeof(*listing->items));
    }
    if (listing == NULL || listing->items == NULL) {
        compare_listing_free(listing);
        return err_default(err, ERR_NO_MEMORY);
    }
    wire_memory_init(&memory, LIMIT_COMPARE_DECODE);
    ask = redoubt__compare_ask__unpack(&memory.allocator, len, data);
    if (ask == NULL) {
        code = err_set(err, ERR_MALFORMED, "the request cannot be decoded");
    } else {
        code = read_ask(eyes, ask, listing, err);
        redoubt__compare_ask__free_unpacked(ask, &memory.allocator);
    }
    if (code != OK) {
        compare_listing_free(listing);
        return code;
    }
    *ret = listing;
    return OK;
}

void compare_listing_free(struct compare_listing *listing) {
    if (listing != NULL) {
        free(listing->items);
        free(listing);
    }
}

/* ---- The answer ---- */

/* The list as a message; borrows the listing. */
static void items_write(struct compare_listing *listing, Redoubt__CompareItem *items,
                        Redoubt__CompareItem **ptrs) {
    for (size_t i = 0; i < listing->n; i++) {
        struct compare_item *item = &listing->items[i];
        redoubt__compare_item__init(&items[i]);
        items[i].account = item->place.account;
        items[i].name = item->place.name;
        items[i].suffix = item->suffix;
        items[i].has_generation = true;
        items[i].generation = item->generation;
        items[i].has_revision = true;
        items[i].revision = item->revision;
        items[i].has_digest = true;
        items[i].digest = (ProtobufCBinaryData){.len = sizeof(item->digest), .data = item->digest};
        ptrs[i] = &items[i];
    }
}

void compare_listing_write(struct compare_listing *listing, const char *region, struct buf *out) {
    Redoubt__CompareAnswer answer = REDOUBT__COMPARE_ANSWER__INIT;
    Redoubt__CompareItem *items = calloc(listing->n + 1, sizeof(*items));
    Redoubt__CompareItem **ptrs = calloc(listing->n + 1, sizeof(*ptrs));
    char own[LIMIT_REGION_NAME + 1];

    CHECK(strlen(region) < sizeof(own));
    memcpy(own, region, strlen(region) + 1);
    answer.region = own;
    answer.has_form = true;
    answer.form = COMPARE_FORM;
    answer.has_equal = true;
    answer.equal = listing->is_equal;
    answer.has_promoting = listing->is_promoting;
    answer.promoting = listing->is_promoting;
    if (items == NULL || ptrs == NULL) {
        out->failed = true;
    } else if (!answer.equal) {
        items_write(listing, items, ptrs);
        answer.items = ptrs;
        answer.n_items = listing->n;
    }
    if (listing->is_full) {
        struct compare_item *last = &listing->items[listing->n - 1];
        answer.last_account = last->place.account;
        answer.last_name = last->place.name;
    }
    (void)wire_append(out, &answer.base);
    free(items);
    free(ptrs);
}
