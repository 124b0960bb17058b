#include "api/group_monitor.h"

#include "api/serving/currency.h"
#include "base/check.h"
#include "base/limits.h"

#include <stdatomic.h>
#include <stdlib.h>

LIST_HEAD(wait_list, majority_wait);

/* The waits of one worker. Other threads use only the atomic members, `next` and `worker`. */
struct worker_waits {
    struct worker_waits *next;
    struct worker *worker;
    const struct group_monitor *monitor;
    struct wait_list waits;
    atomic_bool has_waits;
    atomic_bool is_posted; /* `task` is in the worker's mailbox */
    struct worker_task task;
};

struct group_monitor {
    struct engine *engine;
    struct currency *currency;
    struct worker_waits *_Atomic workers; /* a list that only grows */
    _Atomic uint64_t changes;
    /* The lowest bit is the last result of group_monitor_has_linearizable_reads. The other bits are
     * the value that `changes` had before that result was read from the store. */
    _Atomic uint64_t cached_reads;
};

struct group_monitor *group_monitor_new(struct engine *engine, struct currency *currency) {
    struct group_monitor *monitor = calloc(1, sizeof(*monitor));

    if (monitor != NULL) {
        monitor->engine = engine;
        monitor->currency = currency;
        monitor->changes = 1; /* nothing is cached yet */
    }
    return monitor;
}

void group_monitor_free(struct group_monitor *monitor) {
    struct worker_waits *next = monitor != NULL ? monitor->workers : NULL;

    while (next != NULL) {
        struct worker_waits *waits = next;

        next = waits->next;
        CHECK(LIST_EMPTY(&waits->waits));
        free(waits);
    }
    free(monitor);
}

/* --- checking the tickets --- */

/* The records that one wake-up reads. A log is read when the first ticket needs it. */
struct records {
    struct view *view;
    Redoubt__Groups *groups;
    Redoubt__GroupLog *logs[ALL_GROUPS_MAX];
};

/* A failed read leaves the ticket waiting for the next change. */
static enum group_ack check_ticket(struct records *records, const Redoubt__GroupTicket *ticket) {
    const size_t n = records->groups != NULL ? records->groups->n_items : 0;

    for (size_t i = 0; i < n && i < ALL_GROUPS_MAX; i++) {
        const Redoubt__Group *group = records->groups->items[i];

        if (group->id != ticket->id) {
            continue;
        }
        if (records->logs[i] == NULL &&
            view_group_log(records->view, group->id, &records->logs[i]) != OK) {
            return GROUP_ACK_WAITING;
        }
        return group_ticket_check(group, records->logs[i], ticket, NULL);
    }
    return group_ticket_check(NULL, NULL, ticket, NULL);
}

static bool is_over(struct records *records, struct currency *currency,
                    const struct majority_wait *wait) {
    bool is_waiting = false;

    for (struct majority_item *item = wait->items; item != NULL; item = item->next) {
        if (item->ack == GROUP_ACK_WAITING) {
            item->ack = check_ticket(records, item->ticket);
        }
        is_waiting =
            is_waiting ||
            (item->ack == GROUP_ACK_WAITING &&
             !currency_is_cut_off(currency, groups_find_id(records->groups, item->ticket->id)));
    }
    return !is_waiting;
}

static void move_finished(struct worker_waits *waits, struct wait_list *finished) {
    struct records records = {.view = view_new(waits->monitor->engine)};

    if (records.view == NULL) {
        return;
    }
    struct majority_wait *next =
        view_all_groups(records.view, &records.groups) == OK ? LIST_FIRST(&waits->waits) : NULL;
    while (next != NULL) {
        struct majority_wait *wait = next;

        next = LIST_NEXT(wait, link);
        if (is_over(&records, wait->outlasts_cut ? NULL : waits->monitor->currency, wait)) {
            LIST_REMOVE(wait, link);
            LIST_INSERT_HEAD(finished, wait, link);
        }
    }
    for (size_t i = 0; i < ALL_GROUPS_MAX; i++) {
        group_log_release(&records.logs[i]);
    }
    groups_release(&records.groups);
    view_free(records.view);
}

static void finish(struct majority_wait *wait) {
    LIST_REMOVE(wait, link);
    worker_timer_cancel(wait->timer);
    atomic_store(&wait->owner->has_waits, !LIST_EMPTY(&wait->owner->waits));
    wait->done_cb(wait);
}

/* The callbacks run after the view is closed, and may start further waits. Both lists insert at the
 * head, so the oldest request is resumed first. */
static void on_wake(struct worker_task *task) {
    struct worker_waits *waits = CONTAINER_OF(task, struct worker_waits, task);
    struct wait_list finished = LIST_HEAD_INITIALIZER(finished);

    atomic_store(&waits->is_posted, false); /* a change from now on causes another wake-up */
    if (!LIST_EMPTY(&waits->waits)) {
        move_finished(waits, &finished);
    }
    while (!LIST_EMPTY(&finished)) {
        finish(LIST_FIRST(&finished));
    }
}

static void on_timeout(void *arg) {
    struct majority_wait *wait = arg;

    wait->timer = NULL;
    finish(wait);
}

/* --- waking the workers --- */

static void wake(struct worker_waits *waits) {
    if (!atomic_exchange(&waits->is_posted, true)) {
        worker_post(waits->worker, &waits->task);
    }
}

void group_monitor_notify(struct group_monitor *monitor) {
    atomic_fetch_add(&monitor->changes, 1);
    for (struct worker_waits *waits = monitor->workers; waits != NULL; waits = waits->next) {
        if (atomic_load(&waits->has_waits)) {
            wake(waits);
        }
    }
}

/* A worker adds only its own entry, so no entry can be added twice. */
static struct worker_waits *waits_of(struct group_monitor *monitor, struct worker *worker) {
    struct worker_waits *waits = monitor->workers;

    while (waits != NULL && waits->worker != worker) {
        waits = waits->next;
    }
    if (waits != NULL) {
        return waits;
    }
    waits = calloc(1, sizeof(*waits));
    if (waits == NULL) {
        return NULL;
    }
    waits->worker = worker;
    waits->monitor = monitor;
    waits->task.run = on_wake;
    LIST_INIT(&waits->waits);
    do {
        waits->next = monitor->workers;
    } while (!atomic_compare_exchange_weak(&monitor->workers, &waits->next, waits));
    return waits;
}

enum errc group_monitor_wait(struct group_monitor *monitor, struct worker *worker,
                             struct majority_wait *wait, unsigned ms) {
    wait->owner = waits_of(monitor, worker);
    wait->timer = wait->owner != NULL ? worker_timer_start(worker, ms, on_timeout, wait) : NULL;
    if (wait->timer == NULL) {
        return ERR_NO_MEMORY;
    }
    LIST_INSERT_HEAD(&wait->owner->waits, wait, link);
    atomic_store(&wait->owner->has_waits, true);
    wake(wait->owner); /* the receipts may have arrived already */
    return OK;
}

/* --- the default for reads --- */

static enum errc find_linearizable_reads(struct engine *engine, bool *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(engine);

    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    const enum errc code = view_groups(view, &groups);
    view_free(view);
    *ret = false;
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        *ret = *ret || groups->items[i]->config->reads_linearizable;
    }
    return code;
}

bool group_monitor_has_linearizable_reads(struct group_monitor *monitor) {
    bool has_any = false;

    if (monitor == NULL) {
        return false;
    }
    const uint64_t changes = atomic_load(&monitor->changes);
    const uint64_t cached = atomic_load(&monitor->cached_reads);
    if (cached >> 1 == changes) {
        return (cached & 1) != 0;
    }
    if (find_linearizable_reads(monitor->engine, &has_any) != OK) {
        return true;
    }
    atomic_store(&monitor->cached_reads, changes << 1 | (has_any ? 1 : 0));
    return has_any;
}
