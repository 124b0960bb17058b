#include "api/restore/restore_run.h"

#include "storage/groups/group_role.h"

#include <string.h>

struct run {
    const struct past_source *source;
    const struct secret_choice *choice; /* NULL selects the `n_listed` secrets in `listed` */
    const struct name_place *listed;
    size_t n_listed;
    struct restore_sink *sink;
    struct name_place batch[RESTORE_ROWS]; /* selected secrets of one account and group */
    size_t n;
    struct name_place after; /* the last name scanned; the next batch starts after it */
    bool is_over;
    struct restore_row last; /* not reported yet: its secret may span further requests */
    bool has_last;
};

static enum errc check_cancelled(const struct run *run, struct err *err) {
    return atomic_load(run->sink->is_cancelled) ? err_set(err, ERR_UNAVAILABLE, RESTORE_INTERRUPTED)
                                                : OK;
}

static const Redoubt__Group *group_of(const struct run *run, const struct name_place *place) {
    return groups_find_secret(run->source->groups, place->account, place->name);
}

/* Returns false if the secret has to wait for the next batch. */
static bool add_to_batch(struct run *run, const struct name_place *place) {
    if (run->n == ARRAY_LEN(run->batch) ||
        (run->n > 0 && (strcmp(run->batch[0].account, place->account) != 0 ||
                        group_of(run, &run->batch[0]) != group_of(run, place)))) {
        run->is_over = false;
        return false;
    }
    run->batch[run->n++] = *place;
    return true;
}

static bool select_secret(void *arg, const struct name_place *place,
                          const Redoubt__Secret *secret) {
    struct run *run = arg;

    if (atomic_load(run->sink->is_cancelled)) {
        return false;
    }
    if (secret_choice_takes(run->choice, place->account, secret) && !add_to_batch(run, place)) {
        return false;
    }
    run->after = *place;
    return true;
}

static enum errc select_batch(struct run *run, struct err *err) {
    const bool is_first = run->after.account[0] == '\0';
    enum errc code = OK;

    run->n = 0;
    run->is_over = true;
    for (; run->n_listed > 0 && add_to_batch(run, run->listed); run->n_listed--) {
        run->listed++;
    }
    if (run->choice != NULL) {
        code = view_each_name(run->source->view, is_first ? NULL : &run->after, select_secret, run);
    }
    if (code != OK) {
        return err_set(err, code, "cannot list the secrets in the backup: %s", errc_sentence(code));
    }
    return check_cancelled(run, err);
}

/* Sends as much of the batch as fits into one request. *at is the index of the next secret, and
 * *place is the progress within that secret; both are advanced. With `is_bare`, the request is a
 * dry run without values. */
static enum errc send_some(struct run *run, bool is_bare, size_t *at, struct past_place *place,
                           struct err *err) {
    struct buf body;
    enum errc code = OK;

    buf_init(&body, RESTORE_REQUEST_BYTES);
    while (*at < run->n) {
        const struct name_place *name = &run->batch[*at];
        code =
            past_secret_write(run->source, name->account, name->name, is_bare, place, &body, err);
        if (code != OK || !place->is_done) {
            break;
        }
        *place = (struct past_place){.values = 0};
        ++*at;
    }
    if (code == OK && body.len == 0) {
        code = err_set(err, ERR_LIMIT_EXCEEDED, "secret %s is too large for a request",
                       run->batch[*at].name);
    } else if (code == OK) {
        const Redoubt__Group *group = group_of(run, &run->batch[0]);

        run->sink->group = group != NULL && !group->is_leaving ? group->config->name : NULL;
        code = run->sink->send(run->sink, run->batch[0].account, &body,
                               is_bare || run->sink->is_dry_run, err);
    }
    buf_fini(&body);
    return code;
}

/* Reduces the batch to the secrets that the region has deleted or scheduled for deletion. */
static enum errc keep_deleted(struct run *run, struct err *err) {
    const struct restore_page *response = &run->sink->response;
    struct past_place place = {.values = 0};
    size_t at = 0, n = 0;
    enum errc code = OK;

    while (code == OK && at < run->n) {
        const size_t first = at;
        code = send_some(run, true, &at, &place, err);
        for (size_t i = 0; code == OK && i < response->n && first + i < at; i++) {
            if (response->rows[i].is_deleted) {
                run->batch[n++] = run->batch[first + i];
            }
        }
    }
    run->n = n;
    return code;
}

static void report_last(struct run *run) {
    if (run->has_last) {
        run->sink->report(run->sink, &run->last, false);
    }
}

/* A secret that is split over several requests has a row in each response. The first row is
 * reported, with the worst outcome of all its rows. */
static void take_response(struct run *run, bool continues_last) {
    for (size_t i = 0; i < run->sink->response.n; i++) {
        const struct restore_row *row = &run->sink->response.rows[i];
        if (i > 0 || !continues_last) {
            report_last(run);
            run->last = *row;
            run->has_last = true;
        } else if (row->outcome == RESTORE_REFUSED ||
                   (row->outcome == RESTORE_CHANGED && run->last.outcome == RESTORE_UNCHANGED)) {
            run->last.outcome = row->outcome;
            if (row->note[0] != '\0') {
                memcpy(run->last.note, row->note, sizeof(row->note));
            }
        }
    }
}

static enum errc restore_batch(struct run *run, bool only_deleted, struct err *err) {
    struct past_place place = {.values = 0};
    size_t at = 0;
    enum errc code = select_batch(run, err);

    if (code == OK && only_deleted) {
        code = keep_deleted(run, err);
    }
    while (code == OK && at < run->n) {
        const bool continues_last = place.values > 0;
        code = send_some(run, false, &at, &place, err);
        if (code == OK) {
            take_response(run, continues_last);
            code = check_cancelled(run, err);
        }
    }
    return code;
}

static enum errc restore_all(struct run *run, bool only_deleted, struct err *err) {
    enum errc code = OK;

    while (code == OK && !run->is_over) {
        code = restore_batch(run, only_deleted, err);
    }
    report_last(run);
    return code;
}

enum errc restore_run(const struct past_source *source, const struct secret_choice *choice,
                      bool only_deleted, struct restore_sink *sink, struct err *err) {
    return restore_all(&(struct run){.source = source, .choice = choice, .sink = sink},
                       only_deleted, err);
}

enum errc restore_run_list(const struct past_source *source, const struct name_place *places,
                           size_t n, struct restore_sink *sink, struct err *err) {
    return restore_all(
        &(struct run){.source = source, .listed = places, .n_listed = n, .sink = sink}, false, err);
}
