#include "transfer/region/cloud_look.h"

#include "base/bytes.h"
#include "model/policy_pattern.h"
#include "storage/origin.h"
#include "storage/view_names.h"
#include "transfer/aws/service_secret.h"
#include "transfer/region/cloud_check.h"
#include "transfer/region/cloud_follow.h"
#include "transfer/region/cloud_pull.h"
#include "transfer/region/replica_mark.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PAGE = 100, /* the most entries that ListSecrets returns at once */
    WHOLE_MS = 3600 * 1000,
    SECOND_MS = 1000,
    OVERLAP_MS = 60 * 1000, /* a margin on top of the configured lag */
    NAMES_PAGE = 256,       /* local names that are collected per storage snapshot */
    MANY = 10,              /* more missing secrets than this may be a mass deletion */
    AUDIT_HOURS = 24,       /* each replica is re-read this often, if the budget allows */
    AUDIT_CALLS = 2,        /* calls to re-read one replica */
    AUDIT_SHARE = 8,        /* re-reads use at most 1/8 of the budget */
};

struct looking {
    const struct cloud_context *context;
    struct cloud_look *look;
    struct cloud_following following;
    bool audits;
    const atomic_bool *is_stopping;
    bool is_to_end; /* read the list to its end, to find deletions */
    bool is_whole;  /* examine every entry, not only the changed ones */
    unsigned pages;
    int64_t newest_ms, last_ms;
    struct buf seen; /* the uint64_t hashes of the listed names */
    struct err *err;
};

static uint64_t hash_name(const char *name) {
    const uint64_t hash = fnv1a(FNV1A_START, name, strlen(name));

    return hash ^ hash >> 29;
}

static int by_number(const void *a, const void *b) {
    const uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;

    return (first > second) - (first < second);
}

static bool note_name(struct looking *looking, const char *name) {
    const uint64_t hash = hash_name(name);

    buf_append(&looking->seen, &hash, sizeof(hash));
    return !looking->seen.failed;
}

static bool was_seen(const struct looking *looking, const char *name) {
    const uint64_t hash = hash_name(name);

    return looking->seen.len > 0 &&
           bsearch(&hash, looking->seen.data, looking->seen.len / sizeof(hash), sizeof(hash),
                   by_number) != NULL;
}

static bool is_wanted(const struct cloud_context *context, const char *name) {
    const struct cloud_address *address = context->address;

    for (size_t i = 0; i < address->n_names; i++) {
        if (policy_pattern_matches(address->names[i], name, false)) {
            return true;
        }
    }
    return false;
}

/* ListSecrets does not return policies, so a replica's wrong policy would go unnoticed until the
 * secret changes again. To correct it, a different fraction of the secrets is re-read every
 * hour. */
static bool is_audited(const struct looking *looking, const char *name) {
    const struct cloud_context *context = looking->context;
    const uint64_t hour = (uint64_t)(world_wall_ms(context->world) / WHOLE_MS);
    const uint64_t days = 1 + (uint64_t)looking->look->n_listed * AUDIT_CALLS * AUDIT_SHARE /
                                  context->address->calls_per_day;

    return looking->audits && (hash_name(name) + hour) % (days * AUDIT_HOURS) == 0;
}

/* A new leader's first scan re-reads recently changed secrets. The previous leader may have read a
 * stale state of them, and its scheduled re-reads were kept only in its memory. */
static bool is_unconfirmed(const struct looking *looking, const Redoubt__Secret *there) {
    const struct cloud_look *look = looking->look;

    return look->since_ms == 0 && look->followups.listed_ms > 0 &&
           there->changed_ms > look->followups.listed_ms - 2 * (int64_t)SERVICE_LAG_MAX_MS;
}

static enum errc look_at(struct looking *looking, struct moved_secret **secret) {
    const struct cloud_context *context = looking->context;
    const Redoubt__Secret *there = (*secret)->record;
    struct replica_mark mark;
    const bool is_ours =
        replica_mark_read(there, &mark) && strcmp(mark.region, context->region) == 0;
    const char *account = is_ours ? mark.account : cloud_account(context, (*secret)->account);
    bool is_own = false;
    enum errc code = cloud_check(context, &looking->look->followups, account, there->name, there,
                                 &is_own, looking->err);

    if (code == OK && !is_own && !is_ours && (*secret)->problem[0] == '\0' &&
        is_wanted(context, there->name)) {
        code =
            cloud_follow_listed(&looking->following, secret,
                                is_audited(looking, there->name) || is_unconfirmed(looking, there));
    }
    return code;
}

static int64_t lag_ms(const struct cloud_context *context) {
    return (int64_t)context->address->lag_s * SECOND_MS;
}

/* Handles one ListSecrets entry. Sets *ret_is_over if the remaining, older ones can be skipped. */
static enum errc look_at_entry(struct looking *looking, const json_t *entry, bool *ret_is_over) {
    struct moved_secret *secret = service_secret_read(entry);
    int64_t changed_ms;
    bool is_old;
    enum errc code = OK;

    if (secret == NULL) {
        return err_default(looking->err, ERR_NO_MEMORY);
    }
    changed_ms = secret->record->changed_ms;
    if (looking->last_ms != 0 && changed_ms > looking->last_ms) {
        looking->look->cannot_sort = looking->is_whole = looking->is_to_end = true;
    }
    looking->last_ms = changed_ms;
    looking->newest_ms = changed_ms > looking->newest_ms ? changed_ms : looking->newest_ms;
    is_old = !looking->is_whole &&
             changed_ms < looking->look->since_ms - lag_ms(looking->context) - OVERLAP_MS;
    *ret_is_over = is_old && !looking->is_to_end;
    if (secret->record->has_deletion_ms) {
        /* Make the next poll list all secrets, so that it finds the deletion. */
        looking->look->end_at_ms = 0;
    } else if (!note_name(looking, secret->record->name)) {
        code = err_default(looking->err, ERR_NO_MEMORY);
    }
    if (code == OK && !is_old) {
        code = look_at(looking, &secret);
    }
    moved_secret_free(secret);
    return code;
}

static json_t *list_input(const struct looking *looking, const char *token) {
    json_t *in = json_pack("{s:i,s:b,s:s*}", "MaxResults", PAGE, "IncludePlannedDeletion", 1,
                           "NextToken", token);

    if (!looking->look->cannot_sort) {
        (void)json_object_set_new(in, "SortBy", json_string("last-changed-date"));
        (void)json_object_set_new(in, "SortOrder", json_string("desc"));
    }
    return in;
}

static enum errc next_page(struct looking *looking, const char *token, json_t **ret) {
    struct cloud_look *look = looking->look;
    enum errc code = service_call(looking->context->client, "ListSecrets",
                                  list_input(looking, token), ret, looking->err);

    if (token == NULL && !look->cannot_sort &&
        (code == ERR_VALIDATION || code == ERR_INVALID_PARAMETER || code == ERR_SERIALIZATION)) {
        /* Implementations of the API from before 2026 do not support the SortBy parameter. */
        look->cannot_sort = looking->is_whole = looking->is_to_end = true;
        code = service_call(looking->context->client, "ListSecrets", list_input(looking, token),
                            ret, looking->err);
    }
    if (code == OK) {
        atomic_store(looking->context->has_listed, true);
    }
    looking->pages++;
    looking->last_ms = 0; /* concurrent changes can break the order between pages */
    return code;
}

static enum errc read_list(struct looking *looking) {
    json_t *page = NULL;
    const char *token = NULL;
    bool is_over = false;
    enum errc code;

    do {
        json_t *next = NULL;
        code = next_page(looking, token, &next);
        json_decref(page);
        page = next;
        const json_t *list = json_object_get(page, "SecretList");
        token = json_string_value(json_object_get(page, "NextToken"));
        looking->is_to_end = looking->is_to_end || (looking->pages == 1 && token == NULL);
        for (size_t i = 0; code == OK && !is_over && i < json_array_size(list); i++) {
            code = atomic_load(looking->is_stopping)
                       ? err_set(looking->err, ERR_UNAVAILABLE, "this node is stopping")
                       : look_at_entry(looking, json_array_get(list, i), &is_over);
        }
    } while (code == OK && !is_over && token != NULL);
    json_decref(page);
    return code;
}

/* A page of local names that the service should have listed, but did not. */
struct missing {
    const struct looking *looking;
    struct name_place places[NAMES_PAGE];
    size_t n;
    struct name_place last;
    bool is_over;
};

static bool note_replica(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct missing *missing = arg;
    const struct cloud_context *context = missing->looking->context;
    const bool is_gone =
        origin_is(secret->replica_of, context->name) &&
        (!was_seen(missing->looking, place->name) || !is_wanted(context, place->name));

    missing->last = *place;
    if (is_gone) {
        missing->places[missing->n++] = *place;
    }
    missing->is_over = missing->n < NAMES_PAGE;
    return missing->is_over;
}

/* Counts the local replicas of the service's secrets. */
struct tally {
    const struct looking *looking;
    uint64_t n, n_missing;
};

static bool count_replica(void *arg, const struct name_place *place,
                          const Redoubt__Secret *secret) {
    struct tally *tally = arg;
    const struct cloud_context *context = tally->looking->context;

    if (origin_is(secret->replica_of, context->name) && is_wanted(context, place->name)) {
        tally->n++;
        tally->n_missing += was_seen(tally->looking, place->name) ? 0 : 1;
    }
    return true;
}

/* Guards against mass deletion: fails if most replicated secrets are missing from AWS's list.
 * Without this check, credentials for the wrong account or an emptied account would delete the
 * local replicas, which exist for just such a disaster. */
static enum errc check_many(struct looking *looking) {
    struct tally tally = {.looking = looking};
    struct view *view = view_new(looking->context->engine);
    enum errc code =
        view != NULL ? view_each_name(view, NULL, count_replica, &tally) : ERR_NO_MEMORY;

    view_free(view);
    if (code != OK) {
        return err_default(looking->err, code);
    }
    return tally.n_missing > MANY && tally.n_missing * 2 > tally.n
               ? err_set(looking->err, ERR_INVALID_REQUEST,
                         "%" PRIu64 " of %" PRIu64
                         " secrets are missing in AWS, so their replicas are kept. Check that the "
                         "credentials are for the right account. If they are, promote the replicas",
                         tally.n_missing, tally.n)
               : OK;
}

static bool note_link(void *arg, const struct name_place *place, const Redoubt__Link *link) {
    struct missing *missing = arg;

    missing->last = *place;
    if (strcmp(link->region, missing->looking->context->name) == 0 &&
        !was_seen(missing->looking, place->name)) {
        missing->places[missing->n++] = *place;
    }
    missing->is_over = missing->n < NAMES_PAGE;
    return missing->is_over;
}

static enum errc drop_replica(struct looking *looking, const struct name_place *place) {
    return cloud_follow_missing(&looking->following, place->account, place->name,
                                is_wanted(looking->context, place->name));
}

static enum errc check_link(struct looking *looking, const struct name_place *place) {
    bool is_own;

    return cloud_check(looking->context, &looking->look->followups, place->account, place->name,
                       NULL, &is_own, looking->err);
}

/* Handles local replicas (replication links, if `is_of_links`) whose secrets AWS did not list. */
static enum errc walk(struct looking *looking, bool is_of_links) {
    struct missing *missing = calloc(1, sizeof(*missing));
    enum errc code = missing != NULL ? OK : err_default(looking->err, ERR_NO_MEMORY);

    while (code == OK && !missing->is_over) {
        struct view *view = view_new(looking->context->engine);
        const struct name_place after = missing->last;
        const struct name_place *from = after.account[0] != '\0' ? &after : NULL;
        missing->looking = looking;
        missing->n = 0;
        missing->is_over = true;
        code = view == NULL  ? ERR_NO_MEMORY
               : is_of_links ? view_each_link(view, from, note_link, missing)
                             : view_each_name(view, from, note_replica, missing);
        view_free(view);
        if (code != OK) {
            (void)err_default(looking->err, code);
        }
        for (size_t i = 0; code == OK && i < missing->n; i++) {
            code = is_of_links ? check_link(looking, &missing->places[i])
                               : drop_replica(looking, &missing->places[i]);
        }
    }
    free(missing);
    return code;
}

/* Cancels the scheduled reads of secrets that no longer exist. Returns true if there were any. */
static bool forget_unlisted(struct looking *looking) {
    struct followups *followups = &looking->look->followups;
    const size_t n = followups->n;

    for (size_t i = n; i-- > 0;) {
        struct followup *followup = followups->items[i];
        if (followup->kind == FOLLOWUP_PULL && !was_seen(looking, followup->name)) {
            followups_end(followups, followup);
        }
    }
    return followups->n < n;
}

/* Handles the local replicas and the replication links whose secrets AWS no longer lists. An
 * incremental poll skips this work if the set of listed names is unchanged. */
static enum errc look_for_gone(struct looking *looking) {
    uint64_t *seen = (void *)looking->seen.data;
    const size_t n_seen = looking->seen.len / sizeof(*seen);
    uint64_t names = n_seen;
    enum errc code;

    for (size_t i = 0; i < n_seen; i++) {
        names += seen[i];
    }
    if (n_seen > 0) {
        qsort(seen, n_seen, sizeof(*seen), by_number);
    }
    looking->look->n_listed = n_seen;
    if (!forget_unlisted(looking) && names == looking->look->names && !looking->is_whole) {
        return OK;
    }
    code = check_many(looking);
    code = code == OK ? walk(looking, false) : code;
    code = code == OK ? walk(looking, true) : code;
    looking->look->names = code == OK ? names : 0;
    return code;
}

/* Returns the delay until the whole list is read again. Waiting one poll interval per page makes
 * these reads cost about as many calls as the one-page polls in between. */
static uint64_t rest_ms(const struct looking *looking) {
    const uint64_t ms =
        (uint64_t)looking->pages * looking->context->address->interval_s * SECOND_MS;

    return ms < WHOLE_MS ? ms : WHOLE_MS;
}

/* Runs only the re-reads that were due at `began_ms`, so that a poll reads no secret twice. */
static enum errc follow_up(struct looking *looking, uint64_t began_ms) {
    struct followups *followups = &looking->look->followups;
    enum errc code = OK;

    for (size_t i = followups->n; code == OK && i-- > 0;) {
        if (atomic_load(looking->is_stopping)) {
            code = err_set(looking->err, ERR_UNAVAILABLE, "this node is stopping");
        } else if (followups->items[i]->due_ms <= began_ms) {
            code = cloud_follow_up(&looking->following, followups->items[i]);
        }
    }
    return code;
}

/* A full scan recounts the secrets that did not fit into the table of follow-ups. */
static enum errc read_all(struct looking *looking, uint64_t now_ms) {
    struct followups *followups = &looking->look->followups;
    const uint64_t n_refused = followups->n_untracked_refused;
    const int64_t complete_ms = followups->untracked_complete_ms;
    const bool had_untracked = followups->has_untracked;
    enum errc code;

    if (looking->is_whole) {
        followups->n_untracked_refused = 0;
        followups->has_untracked = false;
    }
    code = read_list(looking);
    if (code == OK && looking->is_to_end) {
        code = look_for_gone(looking);
        looking->look->end_at_ms = now_ms + rest_ms(looking);
    }
    if (had_untracked && (code != OK || followups->has_untracked)) {
        followups->has_untracked = true;
        followups->untracked_complete_ms = complete_ms;
    }
    if (code != OK) {
        followups->n_untracked_refused = n_refused;
    }
    return code == OK ? follow_up(looking, now_ms) : code;
}

void cloud_look_reset(struct cloud_look *look) {
    followups_clear(&look->followups);
    memset(look, 0, sizeof(*look));
}

void cloud_look_hurry(struct cloud_look *look) {
    look->whole_at_ms = 0;
    for (size_t i = 0; i < look->followups.n; i++) {
        if (look->followups.items[i]->n_refusals > 0) {
            look->followups.items[i]->due_ms = 0;
        }
    }
}

enum errc cloud_look(const struct cloud_context *context, struct cloud_look *look,
                     const atomic_bool *is_stopping, struct err *err) {
    const uint64_t now_ms = world_mono_ms(context->world);
    const int64_t began_ms = world_wall_ms(context->world);
    const bool is_whole = look->since_ms == 0 || look->cannot_sort || now_ms >= look->whole_at_ms;
    struct looking looking = {.context = context,
                              .look = look,
                              .following = {.context = context,
                                            .followups = &look->followups,
                                            .is_whole = is_whole,
                                            .err = err},
                              .audits =
                                  is_whole && look->since_ms != 0 && now_ms >= look->audit_at_ms,
                              .is_stopping = is_stopping,
                              .is_whole = is_whole,
                              .is_to_end = is_whole || now_ms >= look->end_at_ms,
                              .err = err};
    enum errc code;

    buf_init(&looking.seen, SIZE_MAX);
    code = read_all(&looking, now_ms);
    look->n_brought = looking.following.n_brought;
    if (looking.following.doubts_list) {
        look->names = look->end_at_ms = 0;
    }
    if (looking.audits || look->since_ms == 0) {
        look->audit_at_ms = now_ms + WHOLE_MS;
    }
    if (code == OK && looking.is_whole) {
        look->whole_at_ms = now_ms + WHOLE_MS;
    }
    if (code == OK) {
        look->since_ms = looking.newest_ms > 0 ? looking.newest_ms : 1;
        look->followups.listed_ms = began_ms - lag_ms(context);
        look->complete_ms = followups_complete_ms(&look->followups);
        code = cloud_say_complete(context, look->complete_ms, err);
    }
    buf_fini(&looking.seen);
    return code;
}
