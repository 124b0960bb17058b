#include "server/cli/import_run.h"

#include "api/admin/secret_restore_endpoint.h"
#include "api/restore/restore_report.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/options.h"
#include "server/cli/progress.h"
#include "server/cli/secrets_call.h"
#include "server/cli/text_table.h"
#include "transfer/moved_pack.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* As of `redoubt apply --dry-run`. */
enum { EXIT_WOULD_CHANGE = 3 };

/* What a list tells of so many is asked for at once. The values of fewer are in memory together;
 * where they come with the list, so many bytes of them and one secret. */
enum { LISTED = 100, FILLED = 16, COULD_NOT = RESTORE_REFUSED + 1, OUTCOMES };
enum { BYTES_TOGETHER = 8 * 1024 * 1024 };

#define TITLES "NAME,RESULT,NOTE"

struct running {
    const struct import_options *options;
    struct source *source;
    struct moved_secret *secrets[LISTED]; /* owned */
    struct restore_row rows[LISTED];      /* what became of each */
    bool is_decided[LISTED];
    size_t n;
    bool is_over; /* the source has no more */
    struct restore_page answer;
    bool is_unclear;
    struct text_table table;
    size_t n_rows; /* of the table */
    uint64_t n_seen, n_shown;
    uint64_t outcomes[OUTCOMES];
};

/* --- what is told --- */

static const char *result_of(const struct running *running, unsigned outcome) {
    static const char *const words[][2] = {
        [RESTORE_UNCHANGED] = {"is the same here", "is the same here"},
        [RESTORE_RECREATED] = {"came", "would come"},
        [RESTORE_CHANGED] = {"changed", "would change"},
        [RESTORE_LEFT] = {"left alone", "left alone"},
        [RESTORE_REFUSED] = {"conflict", "conflict"},
        [COULD_NOT] = {"cannot come", "cannot come"},
    };

    return words[outcome][running->options->is_dry_run ? 1 : 0];
}

static void flush(struct running *running) {
    progress_clear();
    text_table_end(&running->table, running->n_rows > 0 ? stdout : NULL);
    text_table_init(&running->table, TITLES);
    running->n_rows = 0;
}

static void show_json(struct running *running, const struct restore_row *row, bool could_not) {
    struct restore_row copy = *row;

    if (could_not) {
        copy.outcome = RESTORE_REFUSED;
    }
    print_json_row(running->n_shown > 0 ? "," : "", &restore_row_json, &copy);
}

/* Of thousands that came without a word the sum is enough. */
static void show(struct running *running, const struct restore_row *row, bool could_not) {
    const unsigned outcome = could_not ? COULD_NOT : row->outcome;
    const bool is_news =
        row->note[0] != '\0' || (running->options->is_dry_run && outcome != RESTORE_UNCHANGED);

    running->outcomes[outcome]++;
    if (running->options->is_json) {
        show_json(running, row, could_not);
    } else if (is_news) {
        TEXT_ROW(&running->table, row->name, result_of(running, outcome),
                 row->note[0] != '\0' ? row->note : "-");
        running->n_rows++;
        if (running->n_rows == RESTORE_ROWS) {
            flush(running);
        }
    }
    running->n_shown++;
}

/* --- the region --- */

static const char *account_of(const struct running *running, const struct moved_secret *secret) {
    return running->options->account != NULL ? running->options->account
           : secret->account[0] != '\0'      ? secret->account
                                             : running->options->usual;
}

static enum errc post(struct running *running, const char *account, const struct buf *body,
                      bool is_dry, struct err *err) {
    const struct secrets_call call = {.data = running->options->data,
                                      .path = SECRET_IMPORT_PATH,
                                      .account = account,
                                      .secrets = body,
                                      .is_dry_run = is_dry,
                                      .takes_namesakes = running->options->replaces};

    return secrets_call(&call, &running->answer, &running->is_unclear, err);
}

/* One answer is of the secrets from `first` on, in order; the first of them may have come in part
 * before. */
static void take_answer(struct running *running, const size_t *places, size_t n) {
    for (size_t i = 0; i < n && i < running->answer.n; i++) {
        struct restore_row *row = &running->rows[places[i]];
        const struct restore_row *answer = &running->answer.rows[i];
        if (row->name[0] == '\0' || answer->outcome == RESTORE_REFUSED) {
            *row = *answer;
        }
    }
}

/* Those of `places`, which are of one account, in as few requests as they need. */
static enum errc send(struct running *running, const size_t *places, size_t n, bool is_bare,
                      bool is_dry, struct err *err) {
    struct moved_place place = {.values = 0};
    enum errc code = OK;
    size_t at = 0;

    while (code == OK && at < n) {
        const char *account = account_of(running, running->secrets[places[at]]);
        const size_t first = at;
        struct buf body;
        bool is_good = true;
        buf_init(&body, SECRET_RESTORE_BYTES);
        while (is_good && at < n &&
               strcmp(account_of(running, running->secrets[places[at]]), account) == 0) {
            is_good = moved_pack(running->secrets[places[at]], account, is_bare, &place, &body);
            if (!place.is_done) {
                break;
            }
            place = (struct moved_place){.values = 0};
            at++;
        }
        if (!is_good || body.len == 0) {
            code = err_set(err, is_good ? ERR_LIMIT_EXCEEDED : ERR_NO_MEMORY,
                           "%s does not fit into a request",
                           running->secrets[places[at]]->record->name);
        } else {
            code = post(running, account, &body, is_dry, err);
            take_answer(running, places + first, n - first);
        }
        buf_fini(&body);
    }
    return code;
}

/* --- a group of secrets --- */

/* Behind what was said already; what does not fit is left out. */
static void say(struct restore_row *row, const char *text) {
    const size_t len = strlen(row->note), more = strlen(text);

    if (more > 0 && len + more + 2 <= sizeof(row->note)) {
        (void)snprintf(row->note + len, sizeof(row->note) - len, "%s%s", len > 0 ? " " : "", text);
    }
}

static void decide(struct running *running, size_t at) {
    const struct moved_secret *secret = running->secrets[at];
    struct restore_row *row = &running->rows[at];
    const bool could_not = secret->problem[0] != '\0';

    (void)snprintf(row->name, sizeof(row->name), "%s", secret->record->name);
    if (could_not || row->outcome == RESTORE_UNCHANGED) {
        row->note[0] = '\0';
    }
    say(row, secret->problem);
    if (!could_not && row->outcome != RESTORE_UNCHANGED) {
        say(row, secret->note);
    }
    show(running, row, could_not);
    running->is_decided[at] = true;
}

/* Without its policy a secret has lost its Denies, so it is imported only on request. */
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

/* A dry run reads no value of a new secret, but it reports what would become of the policy. */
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
        code = send(running, again, n_again, true, true, err);
    }
    for (size_t i = 0; code == OK && i < n; i++) {
        decide(running, places[i]);
    }
    return code;
}

/* Of a list: what is not as it is here, and has to be read. */
static enum errc ask_what_is_here(struct running *running, struct err *err) {
    const struct import_options *options = running->options;
    /* A list does not show whether an earlier import has brought a policy that is to go now. */
    const bool trusts_list = !options->is_without_policies || !options->replaces;
    size_t places[LISTED], n = 0, n_new = 0;
    enum errc code;

    for (size_t i = 0; i < running->n; i++) {
        if (running->secrets[i]->problem[0] == '\0') {
            places[n++] = i;
        }
    }
    code = send(running, places, n, true, true, err);
    for (size_t i = 0; code == OK && i < n; i++) {
        const enum restore_outcome outcome = running->rows[places[i]].outcome;
        if ((outcome == RESTORE_UNCHANGED && trusts_list) || outcome == RESTORE_REFUSED) {
            decide(running, places[i]);
        } else if (options->is_dry_run && outcome == RESTORE_RECREATED) {
            places[n_new++] = places[i];
        }
    }
    return code == OK && n_new > 0 ? preview(running, places, n_new, err) : code;
}

/* Their values come; those that cannot come are told. Returns how many are left, in `whole`. */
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
            decide(running, places[i]);
        } else {
            whole[(*ret_n)++] = places[i];
        }
    }
    return code;
}

/* The next of those that are left, with their values, which are not needed behind it. */
static enum errc bring_some(struct running *running, size_t *at, struct err *err) {
    size_t places[FILLED], whole[FILLED], n = 0, n_whole = 0;
    enum errc code;

    for (; *at < running->n && n < FILLED; ++*at) {
        if (!running->is_decided[*at]) {
            running->rows[*at] = (struct restore_row){.outcome = RESTORE_UNCHANGED};
            places[n++] = *at;
        }
    }
    code = fill(running, places, n, whole, &n_whole, err);
    if (code == OK) {
        code = send(running, whole, n_whole, false, running->options->is_dry_run, err);
    }
    for (size_t i = 0; code == OK && i < n_whole; i++) {
        decide(running, whole[i]);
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
        running->is_decided[running->n] = false;
        running->secrets[running->n++] = secret;
    }
    return code;
}

static enum errc bring_group(struct running *running, struct err *err) {
    const atomic_bool *is_cancelled = running->options->is_cancelled;
    enum errc code = gather(running, err);
    size_t at = 0;

    for (size_t i = 0; code == OK && i < running->n; i++) {
        if (running->secrets[i]->problem[0] != '\0') {
            decide(running, i);
        }
    }
    if (code == OK && running->source->fill != NULL && running->n > 0) {
        code = ask_what_is_here(running, err);
    }
    while (code == OK && at < running->n) {
        code = bring_some(running, &at, err);
        progress_show("secrets", running->n_seen + at, running->source->n_expected);
        if (code == OK && is_cancelled != NULL && atomic_load(is_cancelled)) {
            code = err_set(err, ERR_UNAVAILABLE,
                           "interrupted: what has come stays, and the same command does the rest");
        }
    }
    running->n_seen += running->n;
    for (size_t i = 0; i < running->n; i++) {
        moved_secret_free(running->secrets[i]);
        running->secrets[i] = NULL;
    }
    return code;
}

/* --- the whole --- */

static void print_end(struct running *running) {
    const uint64_t *outcomes = running->outcomes;

    if (running->options->is_json) {
        print(stdout, "\n]}\n");
        text_table_end(&running->table, NULL);
        return;
    }
    flush(running);
    text_table_end(&running->table, NULL);
    print(stdout,
          "%" PRIu64 " %s, %" PRIu64 " %s, %" PRIu64 " the same already, %" PRIu64
          " in conflict, %" PRIu64 " cannot come\n",
          outcomes[RESTORE_RECREATED], result_of(running, RESTORE_RECREATED),
          outcomes[RESTORE_CHANGED], result_of(running, RESTORE_CHANGED),
          outcomes[RESTORE_UNCHANGED], outcomes[RESTORE_REFUSED] + outcomes[RESTORE_LEFT],
          outcomes[COULD_NOT]);
}

static int status_of(const struct running *running) {
    const uint64_t *outcomes = running->outcomes;

    if (running->options->is_dry_run &&
        outcomes[RESTORE_RECREATED] + outcomes[RESTORE_CHANGED] > 0) {
        return EXIT_WOULD_CHANGE;
    }
    return outcomes[RESTORE_REFUSED] + outcomes[COULD_NOT] == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int import_run(const struct import_options *options, struct source *source) {
    struct running *running = calloc(1, sizeof(*running));
    int status = EXIT_FAILURE;
    struct err err;
    enum errc code;

    if (running == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        return cli_fail(&err);
    }
    running->options = options;
    running->source = source;
    text_table_init(&running->table, TITLES);
    if (options->is_json) {
        print(stdout, "{\"secrets\":[");
    }
    do {
        code = bring_group(running, &err);
    } while (code == OK && !running->is_over);
    print_end(running);
    if (running->is_unclear) {
        print(stderr, "redoubt: an answer was lost on the way: what was \"the same already\" may "
                      "have come just now\n");
    }
    status = status_of(running);
    free(running);
    return code == OK ? status : cli_fail(&err);
}
