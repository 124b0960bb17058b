#include "transfer/region/cloud_follow.h"

#include "base/log.h"
#include "storage/origin.h"
#include "storage/view.h"
#include "transfer/aws/service_secret.h"
#include "transfer/region/cloud_check.h"
#include "transfer/region/cloud_pull.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A secret's entry in ListSecrets. */
struct listing {
    char account[LIMIT_ACCOUNT + 1]; /* the local account that owns the replica */
    char owner[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
    int64_t created_ms, changed_ms;
};

static void listing_init(struct listing *ret, const struct cloud_context *context,
                         const struct moved_secret *listed) {
    *ret = (struct listing){.created_ms = listed->record->created_ms,
                            .changed_ms = listed->record->changed_ms};
    (void)snprintf(ret->account, sizeof(ret->account), "%s",
                   cloud_account(context, listed->account));
    memcpy(ret->owner, listed->account, sizeof(ret->owner));
    (void)snprintf(ret->name, sizeof(ret->name), "%s", listed->record->name);
    (void)snprintf(ret->suffix, sizeof(ret->suffix), "%s", listed->record->suffix);
}

static bool is_same_change(const struct followup *followup, const struct listing *listing) {
    return followup->changed_ms == listing->changed_ms &&
           strcmp(followup->suffix, listing->suffix) == 0;
}

/* Schedules another read of the listed secret. Returns NULL if the table of follow-ups is full. */
static struct followup *start(struct cloud_following *following, const struct listing *listing,
                              enum followup_kind kind) {
    struct followup *followup = followups_start(following->followups, following->context,
                                                listing->account, listing->name, kind);

    if (followup != NULL) {
        memcpy(followup->owner, listing->owner, sizeof(followup->owner));
        memcpy(followup->suffix, listing->suffix, sizeof(followup->suffix));
        followup->changed_ms = listing->changed_ms;
        if (followup->complete_ms == 0) {
            followup->complete_ms = listing->created_ms > 0 ? listing->created_ms - 1 : 0;
        }
    }
    return followup;
}

/* Schedules a retry of a failed read; `followup` may be NULL. If the read was refused, the secret
 * is reported as unreadable at once. Stale reads are reported only if they persist, because
 * ListSecrets may briefly keep listing a deleted secret. */
static void note_failure(struct cloud_following *following, const struct listing *listing,
                         struct followup *followup, const struct cloud_pull *pull) {
    const struct cloud_context *context = following->context;
    const uint64_t now_ms = world_mono_ms(context->world);
    const uint64_t overdue_ms = SERVICE_LAG_MAX_MS + (uint64_t)context->address->lag_s * 1000;
    const bool is_refused = pull->outcome == PULL_REFUSED;

    if (followup == NULL || followup->kind != FOLLOWUP_PULL || !is_same_change(followup, listing)) {
        followup = start(following, listing, FOLLOWUP_PULL);
    }
    if (followup == NULL && is_refused) {
        following->followups->n_untracked_refused += following->is_whole ? 1 : 0;
        LOG_WARN("cloud.unreadable", F_STR("region", context->name), F_STR("secret", listing->name),
                 F_STR("reason", pull->reason));
    } else if (followup != NULL && (is_refused || now_ms >= followup->since_ms + overdue_ms)) {
        followups_refuse(following->followups, context, followup, pull->reason);
    } else if (followup != NULL) {
        followup->due_ms = now_ms + 1; /* due at the next poll */
    }
}

/* A read soon after a change may return an old policy, or an AWSPENDING version without its value,
 * and the response does not reveal that it is stale. Such a secret is therefore read again later.
 * Reads for a missing AWSPENDING value are repeated for SERVICE_LAG_MAX_MS. */
static void note_success(struct cloud_following *following, const struct listing *listing,
                         struct followup *followup, const struct cloud_pull *pull) {
    const struct cloud_context *context = following->context;
    const int64_t age_ms = world_wall_ms(context->world) - listing->changed_ms;
    const uint64_t now_ms = world_mono_ms(context->world);
    const bool awaits_value = pull->lacks_pending && age_ms < 2 * (int64_t)SERVICE_LAG_MAX_MS;

    if (followup != NULL && followup->kind == FOLLOWUP_CONFIRM &&
        is_same_change(followup, listing)) {
        const uint64_t waited_ms = now_ms - followup->since_ms;
        if (pull->lacks_pending && waited_ms < SERVICE_LAG_MAX_MS) {
            followup->due_ms = now_ms + waited_ms;
        } else if (waited_ms >= cloud_read_lag_ms(context)) {
            followups_end(following->followups, followup);
        }
    } else if (awaits_value ||
               (context->address->lag_s > 0 && age_ms < (int64_t)cloud_read_lag_ms(context))) {
        (void)start(following, listing, FOLLOWUP_CONFIRM);
    } else {
        followups_end(following->followups, followup);
    }
}

static enum errc pull_and_note(struct cloud_following *following, struct moved_secret **listed,
                               const struct listing *listing, struct followup *followup,
                               struct cloud_pull *pull) {
    const enum errc code = cloud_pull(following->context, listed, pull, following->err);

    if (code != OK) {
        return code;
    }
    following->n_brought += pull->is_changed ? 1 : 0;
    following->doubts_list |= pull->is_missing;
    if (pull->outcome == PULL_REFUSED || pull->outcome == PULL_BEHIND) {
        note_failure(following, listing, followup, pull);
    } else if (pull->outcome == PULL_READ) {
        note_success(following, listing, followup, pull);
    } else if (followup != NULL && pull->is_follow_up) {
        followups_end(following->followups, followup);
    }
    return OK;
}

enum errc cloud_follow_listed(struct cloud_following *following, struct moved_secret **listed,
                              bool rereads) {
    struct cloud_pull pull = {.rereads = rereads};
    struct listing listing;
    struct followup *followup;

    listing_init(&listing, following->context, *listed);
    followup = followups_find(following->followups, listing.account, listing.name);
    if (followup != NULL && followup->kind == FOLLOWUP_PULL) {
        if (listing.changed_ms < followup->changed_ms || is_same_change(followup, &listing)) {
            return OK; /* a re-read of the secret is already scheduled */
        }
        pull.rereads = true;
    }
    return pull_and_note(following, listed, &listing, followup, &pull);
}

/* If the service still returns an older state after SERVICE_LAG_MAX_MS, that state is accepted: the
 * service may have been restored from a backup. */
static enum errc pull_again(struct cloud_following *following, struct followup *followup) {
    const uint64_t waited_ms = world_mono_ms(following->context->world) - followup->since_ms;
    struct cloud_pull pull = {
        .rereads = true, .is_follow_up = true, .accepts_older = waited_ms >= SERVICE_LAG_MAX_MS};
    struct moved_secret *listed = moved_secret_new(followup->name);
    struct listing listing;
    enum errc code;

    if (listed != NULL) {
        listed->record->suffix = strdup(followup->suffix);
    }
    if (listed == NULL || listed->record->suffix == NULL) {
        moved_secret_free(listed);
        return err_default(following->err, ERR_NO_MEMORY);
    }
    memcpy(listed->account, followup->owner, sizeof(listed->account));
    listed->record->changed_ms = followup->changed_ms;
    listing_init(&listing, following->context, listed);
    code = pull_and_note(following, &listed, &listing, followup, &pull);
    moved_secret_free(listed);
    return code;
}

/* Reads the local replica into *ret (owned). *ret is NULL unless its primary is in the service. */
static enum errc read_replica(const struct cloud_following *following, const char *account,
                              const char *name, Redoubt__Secret **ret) {
    struct view *view = view_new(following->context->engine);
    const enum errc code = view != NULL ? view_secret(view, account, name, ret) : ERR_NO_MEMORY;

    view_free(view);
    if (*ret != NULL && !origin_is((*ret)->replica_of, following->context->name)) {
        redoubt__secret__free_unpacked(*ret, NULL);
        *ret = NULL;
    }
    return code == OK ? OK : err_default(following->err, code);
}

static enum errc drop(struct cloud_following *following, const char *account, const char *name) {
    Redoubt__Secret *replica = NULL;
    enum errc code = read_replica(following, account, name, &replica);

    if (replica != NULL) {
        code = cloud_drop(following->context, account, replica, following->err);
    }
    redoubt__secret__free_unpacked(replica, NULL);
    return code;
}

enum errc cloud_follow_missing(struct cloud_following *following, const char *account,
                               const char *name, bool is_wanted) {
    const struct followup *followup = followups_find(following->followups, account, name);

    if (!is_wanted) {
        return drop(following, account, name);
    }
    if ((followup == NULL || followup->kind != FOLLOWUP_DROP) &&
        followups_start(following->followups, following->context, account, name, FOLLOWUP_DROP) ==
            NULL) {
        following->doubts_list = true;
    }
    return OK;
}

/* Asks AWS whether the replica's primary was deleted, or replaced by a secret of the same name. */
static enum errc ask_if_gone(struct cloud_following *following, const Redoubt__Secret *replica,
                             bool *ret_is_gone) {
    json_t *answer = NULL;
    const enum errc code =
        service_call(following->context->client, "DescribeSecret",
                     json_pack("{s:s}", "SecretId", replica->name), &answer, following->err);
    struct moved_secret *there = code == OK ? service_secret_read(answer) : NULL;

    *ret_is_gone =
        code == ERR_RESOURCE_NOT_FOUND ||
        (there != NULL && there->record->suffix != NULL &&
         (there->record->has_deletion_ms || strcmp(there->record->suffix, replica->suffix) != 0));
    moved_secret_free(there);
    json_decref(answer);
    return *ret_is_gone ? OK : code;
}

/* Removes the local replica if DescribeSecret confirms that the secret is deleted. The response is
 * trusted because this call is delayed by cloud_read_lag_ms, after which reads are not stale. */
static enum errc drop_if_gone(struct cloud_following *following, struct followup *followup) {
    Redoubt__Secret *replica = NULL;
    bool is_gone = false;
    enum errc code = read_replica(following, followup->account, followup->name, &replica);

    if (replica != NULL) {
        code = ask_if_gone(following, replica, &is_gone);
        redoubt__secret__free_unpacked(replica, NULL);
        if (code != OK && !service_ends_all(code)) {
            followups_refuse(following->followups, following->context, followup,
                             following->err->message);
            return OK;
        }
    }
    if (is_gone) {
        code = drop(following, followup->account, followup->name);
    }
    if (code == OK) {
        following->doubts_list |= !is_gone;
        followups_end(following->followups, followup);
    }
    return code;
}

enum errc cloud_follow_up(struct cloud_following *following, struct followup *followup) {
    switch (followup->kind) {
    case FOLLOWUP_DROP:
        return drop_if_gone(following, followup);
    case FOLLOWUP_CHECK:
        return cloud_check_again(following->context, following->followups, followup,
                                 following->err);
    case FOLLOWUP_PULL:
    case FOLLOWUP_CONFIRM:
        break;
    }
    return pull_again(following, followup);
}
