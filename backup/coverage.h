/* Works out which points in time can be restored from a target, and which objects are missing or
 * damaged. The rules mirror the restore code in choice.h, replay.h and detour.h.
 *
 * The result is a list of time spans. A span is reported as restorable if the target lists every
 * object that the span needs, each of its log segments has been read at least once, and no object
 * was damaged when last read. Damage since that read goes unnoticed. Use from one thread at a
 * time. */
#ifndef BACKUP_COVERAGE_H
#define BACKUP_COVERAGE_H

#include "backup/survey.h"

enum { COVERAGE_TEXT = 256 };

struct coverage_span {
    int64_t from_ms, to_ms; /* both inclusive */
    size_t n;               /* number of backups taken in the span */
    /* The log series of the span's backups. If it is "", the backups have no log, and only the
     * exact times at which they were taken can be restored. */
    char series[NUMBERED_NAME];
    char why[COVERAGE_TEXT]; /* why the span cannot be restored, or "" */
};

enum finding_kind { FINDING_BACKUP, FINDING_LOG, FINDING_KEY };

/* Describes an object that is missing or damaged. A gap in the log yields a single finding, and so
 * does a backup layer with several bad pages. */
struct finding {
    char object[INVENTORY_NAME];
    char text[COVERAGE_TEXT];
    enum finding_kind kind;
    bool is_missing;
    bool is_current; /* the fault affects the newest backup, its log or its sealed root key */
};

struct coverage {
    struct survey survey;
    struct coverage_span *spans; /* owned; in order */
    size_t n_spans;
    struct finding *findings; /* owned; findings about newer backups come first */
    size_t n_findings;        /* at most LIMIT_BACKUP_FINDINGS */
    uint64_t locked; /* backups that cannot be checked without another root key or release */
};

/* Surveys the target and evaluates the result. The caller owns *ret, even after an error. Returns
 * the errors of survey_run. */
MUSTCHECK enum errc coverage_read(const struct survey_options *options, struct coverage *ret,
                                  struct err *err);
void coverage_fini(struct coverage *coverage);
const struct finding *coverage_current(const struct coverage *coverage);

#endif
