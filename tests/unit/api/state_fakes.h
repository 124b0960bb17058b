/* The state as the listener about other regions reads it: a few secrets, in order of account,
 * numbered from 1 in all. For programs that have no store. */
#ifndef TESTS_API_STATE_FAKES_H
#define TESTS_API_STATE_FAKES_H

#include "storage/known_nodes.h"
#include "storage/lives.h"
#include "storage/view.h"
#include "storage/view_names.h"
#include "tests/unit/api/group_fakes.h"

#include <stdlib.h>
#include <string.h>

struct fake_secret {
    const char *account;
    const char *name;
    const char *primary; /* region of the primary; NULL: it is here */
    bool has_link;       /* to any region */
};

static struct {
    const struct fake_secret *secrets;
    size_t n;
    size_t n_notices;    /* in the outbox towards any region, before other entries */
    bool is_unconfirmed; /* whatever links say */
} fake_state;

enum errc view_peer(const struct view *view, const char *region, Redoubt__Peer **ret) {
    *ret = NULL;
    return OK;
}

enum errc view_is_confirmed(const struct view *view, const char *region, bool *ret) {
    *ret = !fake_state.is_unconfirmed;
    return OK;
}

enum errc view_each_account(const struct view *view, const char *after,
                            bool (*each)(void *arg, const char *account), void *arg) {
    const char *last = after;

    for (size_t i = 0; i < fake_state.n; i++) {
        const char *account = fake_state.secrets[i].account;
        if (strcmp(account, last) > 0) {
            last = account;
            if (!each(arg, account)) {
                break;
            }
        }
    }
    return OK;
}

enum errc view_each_alias(const struct view *view, const char *account, const char *after,
                          bool (*each)(void *arg, const char *alias, const char *key_id),
                          void *arg) {
    return OK;
}

enum errc view_each_alias_in(const struct view *view, const char *account, const char *region,
                             const char *after,
                             bool (*each)(void *arg, const char *alias, const char *key_id),
                             void *arg) {
    return OK;
}

enum errc view_each_secret(const struct view *view, const char *account, uint64_t after_seq,
                           bool (*each)(void *arg, const Redoubt__Secret *secret), void *arg) {
    for (size_t i = after_seq; i < fake_state.n; i++) {
        const struct fake_secret *from = &fake_state.secrets[i];
        Redoubt__Secret secret = REDOUBT__SECRET__INIT;
        Redoubt__Origin origin = REDOUBT__ORIGIN__INIT;
        if (strcmp(from->account, account) != 0) {
            continue;
        }
        secret.name = (char *)(uintptr_t)from->name;
        secret.created_seq = i + 1;
        origin.region = (char *)(uintptr_t)from->primary;
        secret.replica_of = from->primary != NULL ? &origin : NULL;
        if (!each(arg, &secret)) {
            break;
        }
    }
    return OK;
}

enum errc view_outbox(const struct view *view, const char *region, const char *account,
                      const char *name, const char *suffix, Redoubt__Outbox **ret) {
    *ret = NULL;
    return OK;
}

enum errc view_link(const struct view *view, const char *account, const char *name,
                    const char *region, Redoubt__Link **ret) {
    *ret = NULL;
    for (size_t i = 0; i < fake_state.n; i++) {
        const struct fake_secret *secret = &fake_state.secrets[i];
        if (secret->has_link && strcmp(secret->account, account) == 0 &&
            strcmp(secret->name, name) == 0) {
            *ret = calloc(1, sizeof(**ret));
            redoubt__link__init(*ret);
        }
    }
    return OK;
}

enum errc view_each_outbox(const struct view *view, const char *region,
                           const struct outbox_key *after,
                           bool (*each)(void *arg, const struct outbox_key *key,
                                        const Redoubt__Outbox *entry),
                           void *arg) {
    for (size_t i = 0; i <= fake_state.n_notices; i++) {
        const struct outbox_key key = {.kind = i < fake_state.n_notices
                                                   ? REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE
                                                   : REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT};
        const Redoubt__Outbox entry = REDOUBT__OUTBOX__INIT;
        if (!each(arg, &key, &entry)) {
            break;
        }
    }
    return OK;
}

enum errc view_outbox_has_notice(const struct view *view, const char *region, const char *account,
                                 const char *name, bool *ret) {
    assert_string_equal(region, "eu-west-1");
    *ret = fake_state.n_notices > 0;
    return OK;
}

enum errc view_removed_nodes(const struct view *view, const char *region,
                             struct removed_nodes *ret) {
    ret->n = 0;
    return OK;
}

enum errc view_each_peer(const struct view *view,
                         bool (*each)(void *arg, const Redoubt__Peer *peer), void *arg) {
    return OK;
}

enum errc
view_each_copying(const struct view *view, bool has_failed, const struct name_place *after,
                  bool (*each)(void *arg, const struct name_place *place, int64_t since_ms),
                  void *arg) {
    return OK;
}

#endif
