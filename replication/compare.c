/* The side of the primaries: the question about a range, and what is made of its answer. */
#include "replication/compare.h"

#include "base/limits.h"
#include "crypto/digest.h"
#include "model/replication_status.h"
#include "replication/compare.pb-c.h"
#include "replication/compare_inner.h"
#include "replication/inbound_check.h"
#include "replication/wire.h"

#include <stdlib.h>
#include <string.h>

/* ---- The question ---- */

struct gathering {
    struct compare_work work;
    struct compare_range *range;
    size_t n_looked;
    bool has_more; /* links behind what was looked at in this turn */
    enum errc code;
};

/* The replica has acknowledged all of the secret, or has a change that was lost here. */
static bool is_settled(const Redoubt__Secret *secret, const Redoubt__Link *link) {
    return link->failure == REDOUBT__VERDICT__VERDICT_LOST_CHANGE ||
           link_status(link->failure, link->acked_revision, secret->revision) == LINK_IN_SYNC;
}

/* The secret of a settled link; else NULL. */
static enum errc settled_secret(const struct view *view, const struct name_place *place,
                                const Redoubt__Link *link, Redoubt__Secret **ret) {
    Redoubt__Secret *secret = NULL;
    enum errc code = view_secret(view, place->account, place->name, &secret);

    if (code == OK && secret != NULL && secret->suffix != NULL && is_settled(secret, link)) {
        *ret = secret;
    } else {
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return code;
}

static bool is_full(const struct compare_range *range) {
    return !range->is_cut &&
           (range->n == LIMIT_COMPARE_LINKS || range->n_read >= LIMIT_COMPARE_BYTES);
}

/* A link to the other region. */
static enum errc gather_link(struct gathering *gathering, const struct name_place *place,
                             const Redoubt__Link *link) {
    struct compare_range *range = gathering->range;
    Redoubt__Secret *secret = NULL;
    enum errc code = settled_secret(gathering->work.eyes->view, place, link, &secret);

    if (code == OK && secret == NULL) {
        range->unsettled.failed += link->failure != 0 ? 1 : 0;
        range->unsettled.waiting += link->failure != 0 ? 0 : 1;
    } else if (code == OK) {
        if (!range->is_cut) {
            code = compare_check(&gathering->work, place, secret, link->generation,
                                 &range->items[range->n]);
        }
        range->n++;
        range->n_read += gathering->work.n_read;
        gathering->work.n_read = 0;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

/* A turn ends between two secrets: it goes on behind all links of the last one. */
static bool gather(void *arg, const struct name_place *place, const Redoubt__Link *link) {
    struct gathering *gathering = arg;
    struct compare_range *range = gathering->range;

    if (range->is_cut && name_place_compare(place, &range->last) > 0) {
        return false;
    }
    if ((gathering->n_looked >= LIMIT_COMPARE_SCAN || is_full(range)) &&
        name_place_compare(place, &range->looked) != 0) {
        gathering->has_more = true;
        return false;
    }
    gathering->n_looked++;
    range->looked = *place;
    if (link->region != NULL && strcmp(link->region, gathering->work.eyes->other) == 0) {
        gathering->code = gather_link(gathering, place, link);
    }
    return gathering->code == OK;
}

static char *text_or_null(char *text) {
    return text[0] != '\0' ? text : NULL;
}

static enum errc write_ask(const struct compare_eyes *eyes, struct compare_range *range) {
    Redoubt__CompareAsk ask = REDOUBT__COMPARE_ASK__INIT;
    uint8_t digest[DIGEST_SIZE];
    char from[LIMIT_REGION_NAME + 1], to[LIMIT_REGION_NAME + 1];

    CHECK(strlen(eyes->region) < sizeof(from) && strlen(eyes->other) < sizeof(to));
    memcpy(from, eyes->region, strlen(eyes->region) + 1);
    memcpy(to, eyes->other, strlen(eyes->other) + 1);
    compare_digest(range->items, range->n, digest);
    ask.from_region = from;
    ask.to_region = to;
    ask.has_form = true;
    ask.form = COMPARE_FORM;
    ask.after_account = text_or_null(range->after.account);
    ask.after_name = text_or_null(range->after.name);
    ask.last_account = text_or_null(range->last.account);
    ask.last_name = text_or_null(range->last.name);
    ask.has_digest = true;
    ask.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    ask.has_salt = range->has_salt;
    ask.salt = (ProtobufCBinaryData){.len = sizeof(range->salt), .data = range->salt};
    return wire_append(&range->body, &ask.base) ? OK : ERR_NO_MEMORY;
}

bool compare_range_init(struct compare_range *ret, const struct name_place *after,
                        const uint8_t salt[COMPARE_SALT]) {
    memset(ret, 0, sizeof(*ret));
    buf_init(&ret->body, LIMIT_COMPARE_DECODE);
    if (after != NULL) {
        ret->after = *after;
        ret->looked = *after;
    }
    if (salt != NULL) {
        memcpy(ret->salt, salt, sizeof(ret->salt));
        ret->has_salt = true;
    }
    ret->items = calloc(LIMIT_COMPARE_LINKS, sizeof(*ret->items));
    return ret->items != NULL;
}

void compare_range_fini(struct compare_range *range) {
    free(range->items);
    range->items = NULL;
    range->n = 0;
    buf_fini(&range->body);
}

bool compare_range_cut(struct compare_range *range, const struct name_place *next) {
    if (name_place_compare(next, &range->last) == 0) {
        return false;
    }
    range->is_cut = true;
    range->is_ready = false;
    range->last = *next;
    range->looked = range->after;
    range->n = 0;
    range->n_read = 0;
    range->unsettled = (struct compare_unsettled){.waiting = 0};
    return true;
}

enum errc compare_ask(const struct compare_eyes *eyes, struct compare_range *range,
                      struct err *err) {
    struct gathering gathering = {.range = range};
    enum errc code;

    CHECK(!range->is_ready);
    compare_work_init(&gathering.work, eyes, range->has_salt ? range->salt : NULL);
    code = view_each_link(eyes->view, range->looked.account[0] != '\0' ? &range->looked : NULL,
                          gather, &gathering);
    code = code == OK ? gathering.code : code;
    compare_work_fini(&gathering.work);
    if (code == OK && range->is_cut) {
        range->is_ready = !gathering.has_more;
    } else if (code == OK && (is_full(range) || !gathering.has_more)) {
        if (gathering.has_more) {
            range->last = range->items[range->n - 1].place; /* a name that is known there */
        }
        code = write_ask(eyes, range);
        range->is_ready = code == OK;
    }
    return code == OK ? OK : err_default(err, code);
}

/* ---- The judgement ---- */

static const struct {
    const char *name;
    bool is_curable;
} difference_kinds[] = {
    [DIFFERENCE_MISSING] = {"missing", true}, [DIFFERENCE_OLDER] = {"older", true},
    [DIFFERENCE_CONTENT] = {"differs", true}, [DIFFERENCE_NEWER] = {"newer", false},
    [DIFFERENCE_ORPHAN] = {"orphan", false},  [DIFFERENCE_DAMAGED] = {"damaged", false},
};

const char *difference_name(enum difference_kind kind) {
    return difference_kinds[kind].name;
}

bool difference_is_curable(enum difference_kind kind) {
    return difference_kinds[kind].is_curable;
}

struct judging {
    const struct compare_eyes *eyes;
    bool is_promoting; /* what is missing may have been promoted */
    struct differences out;
};

static void judging_add(struct judging *judging, const struct difference *difference) {
    judging->out.items[judging->out.n++] = *difference;
}

static const struct compare_item nothing;

static bool kind_of(const struct compare_item *ours, const struct compare_item *theirs,
                    enum difference_kind *ret) {
    bool is_there = strcmp(ours->suffix, theirs->suffix) == 0;

    if (ours->is_damaged) {
        *ret = DIFFERENCE_DAMAGED;
    } else if (!is_there) {
        *ret = DIFFERENCE_MISSING;
    } else if (theirs->generation != ours->generation) {
        *ret = theirs->generation < ours->generation ? DIFFERENCE_OLDER : DIFFERENCE_NEWER;
    } else if (theirs->revision != ours->revision) {
        *ret = theirs->revision < ours->revision ? DIFFERENCE_OLDER : DIFFERENCE_NEWER;
    } else {
        *ret = DIFFERENCE_CONTENT;
        return !digest_equal(ours->digest, theirs->digest, sizeof(ours->digest));
    }
    return true;
}

/* A link that was InSync, and what is there under its name (`nothing`: no replica of ours). */
static enum errc judge_link(struct judging *judging, const struct compare_item *ours,
                            const struct compare_item *theirs) {
    const struct compare_eyes *eyes = judging->eyes;
    struct difference difference = {
        .place = ours->place, .generation = ours->generation, .revision = ours->revision};
    Redoubt__Link *link = NULL;
    Redoubt__Secret *secret = NULL;
    enum errc code;

    if (!kind_of(ours, theirs, &difference.kind)) {
        return OK;
    }
    if (difference.kind == DIFFERENCE_MISSING && judging->is_promoting) {
        judging->out.is_unsure = true;
        return OK;
    }
    memcpy(difference.suffix, ours->suffix, sizeof(ours->suffix));
    difference.replica_revision = difference.kind == DIFFERENCE_MISSING ? 0 : theirs->revision;
    difference.replica_generation = theirs->generation;
    code = view_link(eyes->view, ours->place.account, ours->place.name, eyes->other, &link);
    if (code == OK && link != NULL && link->generation == ours->generation) {
        code = settled_secret(eyes->view, &ours->place, link, &secret);
    }
    if (code == OK && secret != NULL && secret->revision == ours->revision &&
        strcmp(secret->suffix, ours->suffix) == 0 &&
        (link->failure == 0 || difference.kind != DIFFERENCE_MISSING)) {
        difference.kind = link->failure == 0 ? difference.kind : DIFFERENCE_NEWER;
        judging_add(judging, &difference);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    redoubt__link__free_unpacked(link, NULL);
    return code;
}

/* A replica there that no settled link accounts for: it is nobody's when there is neither a link
 * nor anything on its way there for it. */
static enum errc judge_stranger(struct judging *judging, const struct compare_item *theirs) {
    const struct compare_eyes *eyes = judging->eyes;
    const struct name_place *place = &theirs->place;
    struct difference difference = {.kind = DIFFERENCE_ORPHAN,
                                    .place = *place,
                                    .generation = theirs->generation,
                                    .replica_revision = theirs->revision};
    Redoubt__Secret *secret = NULL;
    Redoubt__Link *link = NULL;
    Redoubt__Outbox *entry = NULL;
    enum errc code = view_secret(eyes->view, place->account, place->name, &secret);
    bool is_known = false;

    memcpy(difference.suffix, theirs->suffix, sizeof(theirs->suffix));
    if (code == OK && secret != NULL && secret->suffix != NULL &&
        strcmp(secret->suffix, theirs->suffix) == 0) {
        code = view_link(eyes->view, place->account, place->name, eyes->other, &link);
        is_known = link != NULL;
    }
    if (code == OK && !is_known) {
        code = view_outbox(eyes->view, eyes->other, place->account, place->name, theirs->suffix,
                           &entry);
        is_known = entry != NULL;
    }
    if (code == OK && !is_known) {
        judging_add(judging, &difference);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    redoubt__link__free_unpacked(link, NULL);
    redoubt__outbox__free_unpacked(entry, NULL);
    return code;
}

/* Both lists are in order. Links behind `last` were not answered for. */
static enum errc judge_all(struct judging *judging, const struct compare_range *range,
                           const struct name_place *last, const struct compare_item *theirs,
                           size_t n_theirs) {
    size_t at = 0;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < range->n; i++) {
        const struct compare_item *ours = &range->items[i];
        int order = -1;
        if (last->account[0] != '\0' && name_place_compare(&ours->place, last) > 0) {
            break;
        }
        while (code == OK && at < n_theirs &&
               (order = name_place_compare(&theirs[at].place, &ours->place)) < 0) {
            code = judge_stranger(judging, &theirs[at++]);
        }
        if (code != OK) {
            return code;
        }
        if (at == n_theirs || order != 0) {
            code = judge_link(judging, ours, &nothing);
            continue;
        }
        code = judge_link(judging, ours, &theirs[at]);
        if (code == OK && strcmp(theirs[at].suffix, ours->suffix) != 0) {
            code = judge_stranger(judging, &theirs[at]);
        }
        at++;
    }
    while (code == OK && at < n_theirs) {
        code = judge_stranger(judging, &theirs[at++]);
    }
    return code;
}

/* ---- The answer ---- */

static bool item_read(const Redoubt__CompareItem *item, struct compare_item *ret) {
    memset(ret, 0, sizeof(*ret));
    if (!compare_place_read(item->account, item->name, &ret->place) ||
        ret->place.account[0] == '\0' || !inbound_suffix_is_valid(item->suffix) ||
        !item->has_generation || !item->has_revision || !item->has_digest ||
        item->digest.len != sizeof(ret->digest)) {
        return false;
    }
    memcpy(ret->suffix, item->suffix, LIMIT_ARN_SUFFIX);
    ret->generation = item->generation;
    ret->revision = item->revision;
    memcpy(ret->digest, item->digest.data, sizeof(ret->digest));
    return true;
}

/* In order, behind `after`, and none behind `last`. */
static bool items_read(const Redoubt__CompareAnswer *answer, const struct compare_range *range,
                       const struct name_place *last, struct compare_item *ret) {
    const struct name_place *before = &range->after;

    for (size_t i = 0; i < answer->n_items; i++) {
        if (!item_read(answer->items[i], &ret[i]) ||
            name_place_compare(before, &ret[i].place) >= 0) {
            return false;
        }
        before = &ret[i].place;
    }
    return last->account[0] == '\0' || name_place_compare(before, last) <= 0;
}

/* How far the answer goes: not behind the range, and some way into it, so that a comparison ends.
 */
static bool last_read(const Redoubt__CompareAnswer *answer, const struct compare_range *range,
                      struct name_place *ret) {
    if (answer->last_account == NULL && answer->last_name == NULL) {
        *ret = range->last;
        return true;
    }
    return compare_place_read(answer->last_account, answer->last_name, ret) &&
           name_place_compare(&range->after, ret) < 0 &&
           (range->last.account[0] == '\0' || name_place_compare(ret, &range->last) <= 0);
}

static enum errc judge_answer(struct judging *judging, const struct compare_range *range,
                              const Redoubt__CompareAnswer *answer) {
    bool is_equal = answer->has_equal && answer->equal;
    struct compare_item *items = NULL;
    struct name_place last;
    enum errc code = OK;

    if (answer->region == NULL || strcmp(answer->region, judging->eyes->other) != 0 ||
        answer->form != COMPARE_FORM || answer->n_items > LIMIT_COMPARE_REPLICAS ||
        !last_read(answer, range, &last)) {
        return ERR_MALFORMED;
    }
    judging->is_promoting = answer->has_promoting && answer->promoting;
    items = calloc(answer->n_items + 1, sizeof(*items));
    judging->out.items = calloc(range->n + answer->n_items + 1, sizeof(*judging->out.items));
    if (items == NULL || judging->out.items == NULL) {
        code = ERR_NO_MEMORY;
    } else if (is_equal) {
        for (size_t i = 0; code == OK && i < range->n; i++) {
            code = judge_link(judging, &range->items[i], &range->items[i]);
        }
    } else {
        code = items_read(answer, range, &last, items)
                   ? judge_all(judging, range, &last, items, answer->n_items)
                   : ERR_MALFORMED;
    }
    free(items);
    judging->out.next = last;
    judging->out.is_done = last.account[0] == '\0';
    return code;
}

enum errc compare_judge(const struct compare_eyes *eyes, const struct compare_range *range,
                        const uint8_t *data, size_t len, struct differences *ret, struct err *err) {
    struct judging judging = {.eyes = eyes};
    Redoubt__CompareAnswer *answer;
    struct wire_memory memory;
    enum errc code = ERR_MALFORMED;

    wire_memory_init(&memory, LIMIT_COMPARE_DECODE);
    answer = redoubt__compare_answer__unpack(&memory.allocator, len, data);
    if (answer != NULL) {
        code = judge_answer(&judging, range, answer);
        redoubt__compare_answer__free_unpacked(answer, &memory.allocator);
    }
    if (code != OK) {
        free(judging.out.items);
        return code == ERR_MALFORMED
                   ? err_set(err, code, "the response does not match the comparison request")
                   : err_default(err, code);
    }
    *ret = judging.out;
    return OK;
}

/* ---- The cure ---- */

static void renewal_begin(const char *to, int64_t now_ms, struct renewal *ret) {
    memset(ret, 0, sizeof(*ret));
    redoubt__links_renew__init(&ret->command);
    CHECK(strlen(to) < sizeof(ret->region));
    memcpy(ret->region, to, strlen(to) + 1);
    ret->command.region = ret->region;
    ret->command.has_now_ms = true;
    ret->command.now_ms = now_ms;
    ret->command.items = ret->item_ptrs;
}

static void renewal_add(struct renewal *renewal, struct difference *difference) {
    Redoubt__RenewItem *item = &renewal->items[renewal->command.n_items];

    CHECK(renewal->command.n_items < RENEWAL_ITEMS);
    redoubt__renew_item__init(item);
    item->account = difference->place.account;
    item->name = difference->place.name;
    item->suffix = difference->suffix;
    item->has_generation = true;
    item->generation = difference->generation;
    item->has_revision = true;
    item->revision = difference->revision;
    item->has_orphan = difference->kind == DIFFERENCE_ORPHAN;
    item->orphan = item->has_orphan;
    renewal->item_ptrs[renewal->command.n_items++] = item;
}

void compare_renewal(const struct differences *differences, const char *to, int64_t now_ms,
                     bool removes_orphans, struct renewal *ret) {
    renewal_begin(to, now_ms, ret);
    for (size_t i = 0; i < differences->n; i++) {
        struct difference *difference = &differences->items[i];
        if (difference_is_curable(difference->kind) ||
            (difference->kind == DIFFERENCE_ORPHAN && removes_orphans)) {
            renewal_add(ret, difference);
        }
    }
}

void compare_newer(const struct differences *differences, const char *to, int64_t now_ms,
                   struct renewal *ret) {
    renewal_begin(to, now_ms, ret);
    for (size_t i = 0; i < differences->n; i++) {
        struct difference *difference = &differences->items[i];
        if (difference->kind == DIFFERENCE_NEWER) {
            Redoubt__RenewItem *item = &ret->items[ret->command.n_items];
            renewal_add(ret, difference);
            item->has_replica_generation = true;
            item->replica_generation = difference->replica_generation;
            item->has_replica_revision = true;
            item->replica_revision = difference->replica_revision;
        }
    }
}
