#include "server/cli/backup_coverage.h"

#include "base/iso_time.h"
#include "base/print.h"
#include "model/json_struct.h"
#include "server/cli/admin_client.h"
#include "server/cli/text_table.h"

#include <inttypes.h>

/* The server may have only the root key of the newest backup, while this command has older ones. */
static enum errc save(struct inventory *inventory, struct repository *repository,
                      const struct name_list *backups, struct err *err) {
    char newest[TARGET_NAME];
    enum errc code;

    backup_object(newest, backups->names[backups->n - 1]);
    code = repository_follow_root(repository, newest, err);
    return code == OK || code == ERR_CORRUPT ? inventory_save(inventory, repository, err) : code;
}

enum errc backup_coverage_read(const struct backup_source *source, bool reads_all,
                               struct coverage *ret, struct err *err) {
    static const struct read_budget all = {UINT64_MAX, UINT64_MAX};
    const struct config *config = source->options.config;
    struct inventory inventory = {.n = 0};
    struct survey_options options = {
        .repository = source->repository,
        .inventory = &inventory,
        .now_ms = world_wall_ms(world_system()),
        .keep_ms = (uint64_t)config->backup_keep_days * 24 * 60 * 60 * 1000,
        .required = {LIMIT_BACKUP_LIST_REQUIRED, LIMIT_BACKUP_CATCH_UP_BYTES},
        .scrub = {LIMIT_BACKUP_LIST_OBJECTS, LIMIT_BACKUP_LIST_BYTES},
        .has_recovery_key =
            config->backup_recovery_key[0] != '\0' || source->options.recovery_key != NULL,
    };
    struct err why;
    enum errc code = inventory_load(&inventory, source->repository, err);
    const size_t known = inventory.n;

    *ret = (struct coverage){.spans = NULL};
    if (reads_all) {
        options.required = options.scrub = all;
    }
    code = code == OK ? coverage_read(&options, ret, err) : code;
    /* A target that is intact and small enough for `list` to read is left as it is. */
    if (code == OK && reads_all && ret->survey.names.n > 0 &&
        (inventory.has_changed || inventory.n > known + LIMIT_BACKUP_LIST_OBJECTS) &&
        save(&inventory, source->repository, &ret->survey.names, &why) != OK) {
        print(stderr,
              "redoubt: the result could not be saved in the target, so the server and redoubt "
              "backup list do not learn of it: %s\n",
              why.message);
    }
    inventory_fini(&inventory);
    return code;
}

/* --- text --- */

void backup_coverage_print_spans(const struct coverage *coverage) {
    struct text_table table;

    text_table_init(&table, "FROM,TO,BACKUPS,WHAT CAN COME BACK");
    for (size_t i = 0; i < coverage->n_spans; i++) {
        const struct coverage_span *span = &coverage->spans[i];
        const bool is_open = span->why[0] != '\0' && i + 1 == coverage->n_spans;
        char from[ISO_TIME], to[ISO_TIME], count[24], nothing[COVERAGE_TEXT + 16];
        iso_time_ms(span->from_ms, from);
        iso_time_ms(span->to_ms, to);
        (void)snprintf(count, sizeof(count), "%zu", span->n);
        (void)snprintf(nothing, sizeof(nothing), "nothing: %s", span->why);
        TEXT_ROW(&table, from, is_open ? "the end" : to, count,
                 span->why[0] != '\0'      ? nothing
                 : span->series[0] != '\0' ? "every moment"
                                           : "the moments of the backups");
    }
    text_table_end(&table, stdout);
}

void backup_coverage_print_check(const struct backup_source *source,
                                 const struct coverage *coverage) {
    const struct survey *survey = &coverage->survey;
    char count[COUNT_TEXT], since[ISO_TIME];

    for (size_t i = 0; i < coverage->n_findings; i++) {
        print(stdout, "Fault: %s.\n", coverage->findings[i].text);
    }
    if (coverage->n_findings == LIMIT_BACKUP_FINDINGS) {
        print(stdout, "There may be more faults than these.\n");
    }
    if (coverage->locked > 0) {
        print(stdout, "Not checked: %s another root key or a newer release.\n",
              count_text(count, coverage->locked, "backup needs", "backups need"));
    }
    if (source->options.config->backup_recovery_key[0] != '\0' &&
        source->options.recovery_key == NULL) {
        print(stdout, "Not checked: whether the recovery key opens the backups. That needs "
                      "--recovery-key.\n");
    }
    if (survey->read == survey->objects) {
        print(stdout, "Every object%s was read just now.\n",
              coverage->locked > 0 ? " of the other backups" : "");
        return;
    }
    print(stdout, "%" PRIu64 " of %s were read just now; the others were only listed.\n",
          survey->read, count_text(count, survey->objects, "object", "objects"));
    if (survey->unread > 0) {
        print(stdout, "Not checked: %s never been read.\n",
              count_text(count, survey->unread, "object has", "objects have"));
    }
    if (survey->oldest_read_ms != 0) {
        iso_time(survey->oldest_read_ms, since);
        print(stdout, "Damage that happened after %s may not be known yet.\n", since);
    }
    print(stdout, "redoubt backup verify reads every object.\n");
}

/* --- JSON --- */

#define SELF struct coverage_span
static const struct json_member span_members[] = {
    {"from_ms", MEMBER_COUNT, AT(from_ms)}, {"to_ms", MEMBER_COUNT, AT(to_ms)},
    {"backups", MEMBER_COUNT, AT(n)},       {"series", MEMBER_TEXT, AT(series)},
    {"error", MEMBER_TEXT, AT(why)},
};
static const struct json_struct span_json = JSON_STRUCT(span_members);
#undef SELF

#define SELF struct finding
static const struct json_member finding_members[] = {
    {"object", MEMBER_TEXT, AT(object)},
    {"missing", MEMBER_BOOL, AT(is_missing)},
    {"current", MEMBER_BOOL, AT(is_current)},
    {"error", MEMBER_TEXT, AT(text)},
};
static const struct json_struct finding_json = JSON_STRUCT(finding_members);
#undef SELF

#define SELF struct coverage
static const struct json_member check_members[] = {
    {"objects", MEMBER_COUNT, AT(survey.objects)},
    {"read", MEMBER_COUNT, AT(survey.read)},
    {"unread", MEMBER_COUNT, AT(survey.unread)},
    {"oldest_read_ms", MEMBER_POSITIVE, AT(survey.oldest_read_ms)},
    {"locked_backups", MEMBER_COUNT, AT(locked)},
};
static const struct json_struct check_json = JSON_STRUCT(check_members);
#undef SELF

void backup_coverage_print_json(const struct coverage *coverage) {
    print(stdout, "\"spans\": [");
    for (size_t i = 0; i < coverage->n_spans; i++) {
        print_json_row(i > 0 ? "," : "", &span_json, &coverage->spans[i]);
    }
    print(stdout, "],\n\"faults\": [");
    for (size_t i = 0; i < coverage->n_findings; i++) {
        print_json_row(i > 0 ? "," : "", &finding_json, &coverage->findings[i]);
    }
    print(stdout, "],\n\"check\":");
    print_json_row("", &check_json, coverage);
}
