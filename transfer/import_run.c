#include "transfer/import_run.h"

#include "transfer/moved_pack.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LISTED = 100,                     /* secrets in a batch */
    FILLED = 16,                      /* secrets whose values are held in memory at once */
    BYTES_TOGETHER = 8 * 1024 * 1024, /* a batch also ends once its values reach this many bytes */
};

/* The current batch. Functions refer to its secrets by arrays of indexes, called `places`. */
struct running {
    const struct import_options *options;
    struct restore_sink *sink;
    struct source *source;
    struct moved_secret *secrets[LISTED]; /* owned */
    struct restore_row rows[LISTED];
    bool is_reported[LISTED];
    size_t n;
    bool is_over; /* the source has no more secrets */
};

static const char *account_of(const struct running *running, const struct moved_secret *secret) {
    return running->options->account != NULL ? running->options->account
           : secret->account[0] != '\0'      ? secret->account
                                             : running->options->default_account;
}

/* Stores the result row of each secret. If a large secret was split over several requests, the
 * first result is kept, unless a later request is refused. */
static void take_response(struct running *running, const size_t *places, size_t n) {
    for (size_t i = 0; i < n && i < running->sink->response.n; i++) {
        struct restore_row *row = &running->rows[places[i]];
        const struct restore_row *response = &running->sink->response.rows[i];
        if (row->name[0] == '\0' || response->outcome == RESTORE_REFUSED) {
            *row = *response;
        }
    }
}

/* Sends the secrets in as few requests as possible. Each request is for one account. */
static enum errc send_secrets(struct running *running, const size_t *places, size_t n, bool is_bare,
                              bool is_dry, struct err *err) {
    struct moved_place place = {.values = 0};
    enum errc code = OK;
    size_t at = 0;

    while (code == OK && at < n) {
        const char *account = account_of(running, running->secrets[places[at]]);
        const size_t first = at;
        struct buf body;
        bool is_good = true;
        buf_init(&body, RESTORE_REQUEST_BYTES);
        while (is_good && at < n &&
               strcmp(account_of(running, running->secrets[places[at]]), account) == 0) {
            is_good = moved_pack(running->secrets[places[at]], account, is_bare, &place, &body);
            if (!place.is_done) {
                break;
            }
            place = (struct moved_place){.values = 0};
            at++;
        }
        if (!is_good) {
            code = err_default(err, ERR_NO_MEMORY);
        } else if (body.len == 0) {
            code = err_set(err, ERR_LIMIT_EXCEEDED, "secret %s is too large for a request",
                           running->secrets[places[at]]->record->name);
        } else {
            code = running->sink->send(running->sink, account, &body, is_dry, err);
        }
        if (code == OK) {
            take_response(running, places + first, n - first);
        }
        buf_fini(&body);
    }
    return code;
}

static void report(struct running *running, size_t at) {
    const struct moved_secret *secret = running->secrets[at];
    struct restore_row *row = &running->rows[at];
    const bool has_failed = secret->problem[0] != '\0';

    (void)snprintf(row->name, sizeof(row->name), "%s", secret->record->name);
    if (has_failed || row->outcome == RESTORE_UNCHANGED) {
        row->note[0] = '\0';
        restore_row_note(row, "%s", secret->problem);
    } else if (secret->note[0] != '\0') {
        restore_row_note(row, "%s", secret->note);
    }
    running->sink->report(running->sink, row, has_failed);
    running->is_reported[at] = true;
}

/* Importing a secret without its resource policy would drop the policy's Deny statements. A secret
 * whose policy cannot be read is therefore refused, unless --without-policies is given. */
static void decide_on_policy(const struct import_options *options, struct moved_secret *secret) {
    if (!options->is_without_policies && secret->is_policy_unknown) {
        moved_secret_refuse(
            secret, "Allow secretsmanager:GetResourcePolicy, or use --without-policies. %.400s",
            secret->note);
    } else if (options->is_without_policies && secret->record->policy != NULL) {
        moved_secret_note(secret, "Its resource policy is left out.");
        free(secret->record->policy);
        secret->record->policy = NULL;
    }
}

/* For a dry run, reads the policies of new secrets to report any problems. No values are read. */
static enum errc preview(struct running *running, const size_t *places, size_t n, struct err *err) {
    struct moved_secret *group[LISTED];
    size_t again[LISTED], n_again = 0;
    enum errc code;

    for (size_t i = 0; i < n; i++) {
        group[i] = running->secrets[places[i]];
    }
    code = running->source->fill_policies(running->source, group, n, err);
    for (size_t i = 0; code == OK && i < n; i++) {
        decide_on_policy(running->options, group[i]);
        if (group[i]->record->policy != NULL) {
            running->rows[places[i]] = (struct restore_row){.outcome = RESTORE_UNCHANGED};
            again[n_again++] = places[i];
        }
    }
    if (code == OK) {
        code = send_secrets(running, again, n_again, true, true, err);
    }
    for (size_t i = 0; code == OK && i < n; i++) {
        report(running, places[i]);
    }
    return code;
}

/* Compares the source's metadata with the destination's secrets. Reports the result at once for
 * each secret whose values need not be fetched, such as an unchanged or refused secret. */
static enum errc compare_listed(struct running *running, struct err *err) {
    const struct import_options *options = running->options;
    /* With --replace and --without-policies, even an unchanged secret may need its policy
     * removed. */
    const bool trusts_list = !options->is_without_policies || !options->replaces;
    size_t places[LISTED], n = 0, n_new = 0;
    enum errc code;

    for (size_t i = 0; i < running->n; i++) {
        if (running->secrets[i]->problem[0] == '\0') {
            places[n++] = i;
        }
    }
    code = send_secrets(running, places, n, true, true, err);
    for (size_t i = 0; code == OK && i < n; i++) {
        const enum restore_outcome outcome = running->rows[places[i]].outcome;
        if ((outcome == RESTORE_UNCHANGED && trusts_list) || outcome == RESTORE_REFUSED) {
            report(running, places[i]);
        } else if (running->sink->is_dry_run && outcome == RESTORE_RECREATED) {
            places[n_new++] = places[i];
        }
    }
    return code == OK && n_new > 0 ? preview(running, places, n_new, err) : code;
}

/* Fetches the values and reports unreadable secrets. Stores the indexes of the rest in `whole`. */
static enum errc fill(struct running *running, const size_t *places, size_t n, size_t *whole,
                      size_t *ret_n, struct err *err) {
    struct moved_secret *group[FILLED];
    enum errc code = OK;

    for (size_t i = 0; i < n; i++) {
        group[i] = running->secrets[places[i]];
    }
    if (running->source->fill != NULL && n > 0) {
        code = running->source->fill(running->source, group, n, err);
    }
    *ret_n = 0;
    for (size_t i = 0; i < n; i++) {
        running->secrets[places[i]] = group[i];
        decide_on_policy(running->options, group[i]);
        if (code == OK && group[i]->problem[0] != '\0') {
            report(running, places[i]);
        } else {
            whole[(*ret_n)++] = places[i];
        }
    }
    return code;
}

/* Imports the next few pending secrets, starting at index *at, and then frees their values. */
static enum errc import_some(struct running *running, size_t *at, struct err *err) {
    size_t places[FILLED], whole[FILLED], n = 0, n_whole = 0;
    enum errc code;

    for (; *at < running->n && n < FILLED; ++*at) {
        if (!running->is_reported[*at]) {
            running->rows[*at] = (struct restore_row){.outcome = RESTORE_UNCHANGED};
            places[n++] = *at;
        }
    }
    code = fill(running, places, n, whole, &n_whole, err);
    if (code == OK) {
        code = send_secrets(running, whole, n_whole, false, running->sink->is_dry_run, err);
    }
    for (size_t i = 0; code == OK && i < n_whole; i++) {
        report(running, whole[i]);
    }
    for (size_t i = 0; i < n; i++) {
        moved_secret_free(running->secrets[places[i]]);
        running->secrets[places[i]] = NULL;
    }
    return code;
}

static enum errc gather(struct running *running, struct err *err) {
    size_t bytes = 0;
    enum errc code = OK;

    running->n = 0;
    while (code == OK && running->n < LISTED && bytes < BYTES_TOGETHER) {
        struct moved_secret *secret = NULL;
        code = running->source->next(running->source, &secret, err);
        running->is_over = secret == NULL;
        if (code != OK || secret == NULL) {
            break;
        }
        for (size_t i = 0; i < secret->n_values; i++) {
            bytes += secret->values[i].plain.len;
        }
        running->rows[running->n] = (struct restore_row){.outcome = RESTORE_UNCHANGED};
        running->is_reported[running->n] = false;
        running->secrets[running->n++] = secret;
    }
    return code;
}

static enum errc import_batch(struct running *running, struct err *err) {
    enum errc code = gather(running, err);
    size_t at = 0;

    for (size_t i = 0; code == OK && i < running->n; i++) {
        if (running->secrets[i]->problem[0] != '\0') {
            report(running, i);
        }
    }
    if (code == OK && running->source->fill != NULL && running->n > 0) {
        code = compare_listed(running, err);
    }
    while (code == OK && at < running->n) {
        code = import_some(running, &at, err);
        if (code == OK && atomic_load(running->sink->is_cancelled)) {
            code = err_set(err, ERR_UNAVAILABLE, RESTORE_INTERRUPTED);
        }
    }
    for (size_t i = 0; i < running->n; i++) {
        moved_secret_free(running->secrets[i]);
        running->secrets[i] = NULL;
    }
    return code;
}

enum errc import_run(const struct import_options *options, struct source *source, struct err *err) {
    struct running running = {.options = options, .sink = options->sink, .source = source};
    enum errc code = OK;

    while (code == OK && !running.is_over) {
        code = import_batch(&running, err);
    }
    return code;
}
