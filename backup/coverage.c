#include "backup/coverage.h"

#include "backup/rows.h"
#include "backup/series.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SURVEYS = 3 }; /* the survey is repeated if the target changes meanwhile */

/* A run is the part of the log that follows a backup without a gap. */
struct run {
    uint64_t from, next;                  /* the run holds the entries [from, next) */
    int64_t last_ms;                      /* the date of the last dated entry, or 0 */
    bool is_cut;                          /* the series has entries beyond the run */
    const struct inventory_object *fault; /* the segment that should hold `next`, if known */
};

struct verdict {
    int64_t made_ms;
    int64_t limit_ms; /* from this time on a restore chooses a later backup, or INT64_MAX */
    const struct inventory_object *fault; /* a page of rows that cannot be used */
    struct run run;
};

struct judge {
    const struct survey_options *options;
    const struct survey *survey;
    struct verdict *verdicts;
    struct coverage *ret;
    size_t uncounted; /* backups that are not yet included in the `n` of any span */
};

static bool is_faulty(const struct inventory_object *object) {
    return !object->is_listed || object->state >= OBJECT_DAMAGED;
}

/* Returns whether `object` makes a restore fail at once. A restore tries to work around a missing
 * or damaged object, but gives up at one that is OBJECT_LOCKED or OBJECT_UNREADABLE. */
static bool ends_restore(const struct inventory_object *object) {
    return object != NULL && object->is_listed && object->state > OBJECT_DAMAGED;
}

static void describe(const struct inventory_object *object, char out[COVERAGE_TEXT]) {
    static const char *const states[] = {
        [OBJECT_UNREAD] = "has not been checked yet. Run `redoubt backup verify` to check it",
        [OBJECT_INTACT] = "is intact",
        [OBJECT_DAMAGED] = "is damaged",
        [OBJECT_LOCKED] = "needs another root key or a newer release",
        [OBJECT_UNREADABLE] = "cannot be read",
    };

    (void)snprintf(out, COVERAGE_TEXT, "%s %s", object->name,
                   object->is_listed ? states[object->state] : "is missing");
}

static const struct inventory_object *
find_bad_page(const struct judge *judge, const Redoubt__BackupLayer *layer, enum row_kind kind) {
    const uint32_t pages = kind == ROW_RECORDS ? layer->row_pages : layer->digest_pages;

    for (uint32_t i = 0; i < pages; i++) {
        const struct inventory_object *page;
        char name[TARGET_NAME];
        layer_page(name, layer->id, kind, i);
        page = inventory_find(judge->options->inventory, name);
        if (page != NULL && is_faulty(page)) {
            return page;
        }
    }
    return NULL;
}

/* --- the log --- */

/* Returns the index after the last entry that an unusable segment should hold. */
static uint64_t reach_of(const struct inventory_object *segment) {
    return segment->is_listed ? segment->until : segment->end;
}

static struct run follow_log(const struct judge *judge, const char *series, uint64_t from) {
    const struct survey_options *options = judge->options;
    const struct inventory_object *segment = NULL;
    struct run run = {.from = from, .next = from};
    char folder[TARGET_NAME];

    (void)snprintf(folder, sizeof(folder), SERIES_FOLDER "%s/", series);
    while ((segment = inventory_next(options->inventory, folder, segment)) != NULL &&
           segment->first <= run.next) {
        if (segment->state != OBJECT_INTACT) {
            run.fault =
                run.fault == NULL || reach_of(segment) > reach_of(run.fault) ? segment : run.fault;
        } else if (segment->end > run.next) {
            run.next = segment->end;
            run.last_ms = segment->last_ms != 0 ? segment->last_ms : run.last_ms;
        }
    }
    if (run.fault != NULL && reach_of(run.fault) <= run.next) {
        run.fault = NULL;
    }
    run.is_cut = run.fault != NULL || segment != NULL ||
                 (options->series != NULL && strcmp(options->series, series) == 0 &&
                  run.next <= options->sent);
    return run;
}

static void describe_cut(const struct run *run, const char *series, char out[COVERAGE_TEXT]) {
    if (run->fault != NULL) {
        describe(run->fault, out);
    } else {
        (void)snprintf(out, COVERAGE_TEXT,
                       "the segment of " SERIES_FOLDER "%s with entry %" PRIu64 " is missing",
                       series, run->next);
    }
}

/* Returns whether the backup at position `at` belongs to `series`, and the log entries in `run`
 * extend at least to the index at which that backup was taken. */
static bool leads_to(const struct judge *judge, const struct run *run, const char *series,
                     size_t at) {
    return at < judge->survey->names.n && series[0] != '\0' &&
           strcmp(surveyed_series(&judge->survey->backups[at]), series) == 0 &&
           run->next > judge->survey->backups[at].manifest->index;
}

static void judge_backup(struct judge *judge, size_t at) {
    const struct surveyed_backup *backup = &judge->survey->backups[at];
    const char *series = surveyed_series(backup);
    struct verdict *verdict = &judge->verdicts[at];

    for (size_t i = 0; backup->manifest != NULL && i < backup->manifest->n_layers; i++) {
        const struct inventory_object *page =
            find_bad_page(judge, backup->manifest->layers[i], ROW_RECORDS);
        verdict->fault = verdict->fault == NULL || ends_restore(page) ? page : verdict->fault;
    }
    if (series[0] == '\0') {
        return;
    }
    /* Usually the gapless range of the log that was found for the previous backup covers this
     * backup too, and need not be computed again. */
    if (at > 0 && strcmp(surveyed_series(backup - 1), series) == 0 &&
        verdict[-1].run.from <= backup->manifest->index + 1 &&
        verdict[-1].run.next > backup->manifest->index + 1) {
        verdict->run = verdict[-1].run;
    } else {
        verdict->run = follow_log(judge, series, backup->manifest->index + 1);
    }
}

/* --- spans --- */

static bool is_usable(const struct judge *judge, size_t at) {
    return judge->survey->backups[at].manifest != NULL && judge->verdicts[at].fault == NULL;
}

/* Returns the position of the backup that a restore loads when it first tries the backup at `at`,
 * or SIZE_MAX if the restore fails. If a backup is damaged, the restore tries the previous
 * backup. */
static size_t find_base(const struct judge *judge, size_t at) {
    for (size_t back = 0; back <= at && back <= LIMIT_BACKUP_LAYERS; back++) {
        if (is_usable(judge, at - back)) {
            return at - back;
        }
        if (judge->survey->backups[at - back].code == ERR_LEVEL ||
            ends_restore(judge->verdicts[at - back].fault)) {
            break;
        }
    }
    return SIZE_MAX;
}

/* Returns the latest time that a restore can reach if it first tries the backup at `at` and ends up
 * loading the backup at `base`. Returns INT64_MIN if no such restore succeeds. */
static int64_t find_end(const struct judge *judge, size_t at, size_t base) {
    const struct verdict *verdict = &judge->verdicts[at];
    const struct run *run = &judge->verdicts[base].run;
    const char *series = surveyed_series(&judge->survey->backups[base]);

    /* If the log ends in a segment that aborts a restore, or the manifest at `at` is unreadable, a
     * restore succeeds only if the replay stops before the end of `run`. The requested time must
     * therefore be earlier than the date of the last entry in `run`. */
    if (ends_restore(run->fault) || judge->survey->backups[at].manifest == NULL) {
        return run->last_ms - 1;
    }
    if (base != at && !leads_to(judge, run, series, at)) {
        return INT64_MIN;
    }
    if (leads_to(judge, run, series, at + 1)) {
        return verdict->limit_ms;
    }
    return base == at && run->last_ms < verdict->made_ms ? verdict->made_ms : run->last_ms;
}

/* Appends a span, or extends the last one if the new one continues it. */
static void add_span(struct judge *judge, struct coverage_span *span) {
    struct coverage *ret = judge->ret;
    struct coverage_span *last = ret->n_spans > 0 ? &ret->spans[ret->n_spans - 1] : NULL;

    span->n = judge->uncounted;
    judge->uncounted = 0;
    if (last != NULL && strcmp(last->why, span->why) == 0 &&
        strcmp(last->series, span->series) == 0 &&
        (span->why[0] != '\0' || span->series[0] == '\0' || last->to_ms + 1 == span->from_ms)) {
        last->to_ms = span->to_ms;
        last->n += span->n;
    } else {
        ret->spans[ret->n_spans++] = *span;
    }
}

/* Adds the spans that cover the time between the backup at `at` and the next backup. */
static void add_spans(struct judge *judge, size_t at) {
    const struct surveyed_backup *backup = &judge->survey->backups[at];
    const struct verdict *verdict = &judge->verdicts[at];
    const size_t base = find_base(judge, at);
    const int64_t end_ms = base != SIZE_MAX ? find_end(judge, at, base) : INT64_MIN;
    struct coverage_span good = {.from_ms = verdict->made_ms}, bad = good;

    if (end_ms >= verdict->made_ms) {
        good.to_ms = end_ms < verdict->limit_ms ? end_ms : verdict->limit_ms - 1;
        (void)snprintf(good.series, sizeof(good.series), "%s",
                       surveyed_series(&judge->survey->backups[base]));
        bad.from_ms = good.to_ms + 1;
        add_span(judge, &good);
    }
    if (backup->manifest == NULL) {
        (void)snprintf(bad.why, sizeof(bad.why), "%s", backup->why);
    } else if (verdict->fault != NULL && end_ms < verdict->made_ms) {
        describe(verdict->fault, bad.why);
    } else if (verdict->run.is_cut) {
        describe_cut(&verdict->run, surveyed_series(backup), bad.why);
    }
    if (bad.why[0] != '\0' && bad.from_ms < verdict->limit_ms) {
        bad.to_ms = verdict->limit_ms != INT64_MAX ? verdict->limit_ms - 1 : bad.from_ms;
        add_span(judge, &bad);
    }
}

/* --- findings --- */

/* Returns a new finding to fill in, or NULL if `object` is already reported or the list is full. */
static struct finding *add_finding(struct judge *judge, const char *object, enum finding_kind kind,
                                   bool is_current) {
    struct coverage *ret = judge->ret;
    struct finding *finding;

    for (size_t i = 0; i < ret->n_findings; i++) {
        if (strcmp(ret->findings[i].object, object) == 0) {
            return NULL;
        }
    }
    if (ret->n_findings == LIMIT_BACKUP_FINDINGS) {
        return NULL;
    }
    finding = &ret->findings[ret->n_findings++];
    *finding = (struct finding){.kind = kind, .is_missing = true, .is_current = is_current};
    (void)snprintf(finding->object, sizeof(finding->object), "%s", object);
    return finding;
}

/* Adds a finding if `object` is faulty. An object that needs an unavailable root key or a newer
 * release is reported only if the newest backup depends on it (`is_current`). */
static void report_object(struct judge *judge, const struct inventory_object *object,
                          enum finding_kind kind, bool is_current) {
    struct finding *finding = NULL;

    if (object != NULL && is_faulty(object) && (object->state != OBJECT_LOCKED || is_current)) {
        finding = add_finding(judge, object->name, kind, is_current);
    }
    if (finding != NULL) {
        finding->is_missing = !object->is_listed;
        describe(object, finding->text);
    }
}

static void report_log(struct judge *judge, size_t at, bool is_current) {
    const char *series = surveyed_series(&judge->survey->backups[at]);
    const struct run *run = &judge->verdicts[at].run;
    struct finding *finding;
    char name[TARGET_NAME];

    if (run->fault != NULL) {
        report_object(judge, run->fault, FINDING_LOG, is_current);
    } else if (run->is_cut) {
        (void)snprintf(name, sizeof(name), SERIES_FOLDER "%s/%016" PRIx64, series, run->next);
        finding = add_finding(judge, name, FINDING_LOG, is_current);
        if (finding != NULL) {
            describe_cut(run, series, finding->text);
        }
    }
}

/* Reports a fault if the target has no intact sealed copy of the backup's root key. There is one
 * copy for each recovery key that was in use. Having no copy at all is a fault only for the newest
 * backup, because older backups may predate the first recovery key. */
static void report_keys(struct judge *judge, size_t at, bool is_current) {
    const char *prefix = judge->survey->backups[at].keys;
    const struct inventory_object *key = NULL, *faulty = NULL;
    struct finding *finding;

    if (prefix[0] == '\0') {
        return;
    }
    while ((key = inventory_next(judge->options->inventory, prefix, key)) != NULL) {
        if (!is_faulty(key)) {
            return;
        }
        faulty = key;
    }
    report_object(judge, faulty, FINDING_KEY, is_current);
    finding = faulty == NULL && is_current ? add_finding(judge, prefix, FINDING_KEY, true) : NULL;
    if (finding != NULL) {
        (void)snprintf(finding->text, sizeof(finding->text),
                       "%s* is missing, so a recovery key cannot decrypt the newest backup",
                       prefix);
    }
}

static void report_backup(struct judge *judge, size_t at) {
    const Redoubt__Backup *manifest = judge->survey->backups[at].manifest;
    const bool is_current = at == judge->survey->current;
    char name[TARGET_NAME];

    backup_object(name, judge->survey->names.names[at]);
    report_object(judge, inventory_find(judge->options->inventory, name), FINDING_BACKUP,
                  is_current && judge->survey->backups[at].code == ERR_CORRUPT);
    for (size_t i = 0; manifest != NULL && i < manifest->n_layers; i++) {
        const struct inventory_object *page =
            find_bad_page(judge, manifest->layers[i], ROW_RECORDS);
        report_object(judge,
                      page != NULL ? page : find_bad_page(judge, manifest->layers[i], ROW_DIGESTS),
                      FINDING_BACKUP, is_current);
    }
    report_log(judge, at, is_current);
    report_keys(judge, at, is_current && manifest != NULL && !judge->options->awaits_key);
}

/* Faults that affect the newest backup are reported first, so that they always fit in the list and
 * are not attributed to an older backup. */
static void report_all(struct judge *judge) {
    const struct inventory *inventory = judge->options->inventory;
    const struct recovery_written *written = judge->options->written;
    const struct inventory_object *object = NULL;

    for (size_t i = 0; written != NULL && i < written->n; i++) {
        report_object(judge, inventory_find(inventory, written->keys[i].object), FINDING_KEY, true);
    }
    if (judge->survey->names.n > 0) {
        report_backup(judge, judge->survey->current);
    }
    for (size_t i = judge->survey->names.n; i > 0; i--) {
        report_backup(judge, i - 1);
    }
    while ((object = inventory_next(inventory, BACKUPS_FOLDER, object)) != NULL) {
        report_object(judge, object, FINDING_BACKUP, false); /* reports lost manifests */
    }
}

static bool is_locked(const struct judge *judge, size_t at) {
    const struct verdict *verdict = &judge->verdicts[at];
    const enum errc code = judge->survey->backups[at].code;

    return code == ERR_CRYPTO || code == ERR_LEVEL ||
           (verdict->fault != NULL && verdict->fault->state == OBJECT_LOCKED) ||
           (verdict->run.fault != NULL && verdict->run.fault->state == OBJECT_LOCKED);
}

static enum errc evaluate(const struct survey_options *options, struct coverage *ret,
                          struct err *err) {
    const size_t n = ret->survey.names.n;
    struct judge judge = {.options = options, .survey = &ret->survey, .ret = ret};
    int64_t limit_ms = INT64_MAX;

    judge.verdicts = calloc(n + 1, sizeof(*judge.verdicts));
    ret->spans = calloc(2 * n + 1, sizeof(*ret->spans));
    ret->findings = calloc(LIMIT_BACKUP_FINDINGS, sizeof(*ret->findings));
    if (judge.verdicts == NULL || ret->spans == NULL || ret->findings == NULL) {
        free(judge.verdicts);
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = n; i > 0; i--) {
        struct verdict *verdict = &judge.verdicts[i - 1];
        verdict->made_ms = numbered_name_ms(ret->survey.names.names[i - 1]);
        verdict->limit_ms = limit_ms;
        limit_ms = verdict->made_ms < limit_ms ? verdict->made_ms : limit_ms;
    }
    for (size_t i = 0; i < n; i++) {
        judge_backup(&judge, i);
        judge.uncounted++;
        ret->locked += is_locked(&judge, i);
        /* Skip a backup if a later backup has the same or an earlier date: no restore chooses
         * it. */
        if (judge.verdicts[i].made_ms < judge.verdicts[i].limit_ms) {
            add_spans(&judge, i);
        }
    }
    report_all(&judge);
    free(judge.verdicts);
    return OK;
}

enum errc coverage_read(const struct survey_options *options, struct coverage *ret,
                        struct err *err) {
    bool is_outdated = true;
    enum errc code = OK;

    *ret = (struct coverage){.spans = NULL};
    for (int i = 0; code == OK && is_outdated && i < SURVEYS; i++) {
        coverage_fini(ret);
        is_outdated = false;
        code = survey_run(options, &ret->survey, err);
        code = code == OK ? evaluate(options, ret, err) : code;
        if (code == OK && ret->n_findings > 0) {
            code = survey_is_outdated(options->repository, &ret->survey, &is_outdated, err);
        }
        /* A listing is not atomic: it may include a new segment but omit the previous one. If the
         * newest backup seems to lack an object, survey again before reporting the loss. */
        if (code == OK && i == 0 && coverage_current(ret) != NULL) {
            is_outdated = is_outdated || coverage_current(ret)->is_missing;
        }
    }
    return code;
}

void coverage_fini(struct coverage *coverage) {
    survey_fini(&coverage->survey);
    free(coverage->spans);
    free(coverage->findings);
    *coverage = (struct coverage){.spans = NULL};
}

const struct finding *coverage_current(const struct coverage *coverage) {
    return coverage->n_findings > 0 && coverage->findings[0].is_current ? &coverage->findings[0]
                                                                        : NULL;
}
