/* `redoubt backup list`, `inspect` and `verify`, which read backups and need no server. */
#include "backup/choice.h"
#include "backup/coverage.h"
#include "backup/verify.h"
#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "base/priority.h"
#include "server/cli/backup_source.h"
#include "server/cli/scratch_folder.h"
#include "server/command/age_text.h"
#include "server/command/progress.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* --- the check of the target --- */

/* Saves the inventory of checked objects, encrypted under the root key of the newest backup. The
 * server must be able to read the inventory, and that may be the only root key it has. */
static enum errc save(struct inventory *inventory, struct repository *repository,
                      const struct name_list *backups, struct err *err) {
    char newest[TARGET_NAME];
    enum errc code;

    backup_object(newest, backups->names[backups->n - 1]);
    code = repository_follow_root(repository, newest, err);
    return code == OK || code == ERR_CORRUPT ? inventory_save(inventory, repository, err) : code;
}

/* Checks the backup target for damage. Unless `reads_all` is set, only a limited number of objects
 * is read. For the other objects, the saved results of earlier checks (the inventory) are used. */
static enum errc read_coverage(struct backup_source *source, bool reads_all, struct coverage *ret,
                               struct err *err) {
    static const struct read_budget all = {UINT64_MAX, UINT64_MAX};
    const struct config *config = source->config;
    struct inventory inventory = {.n = 0};
    struct survey_options options = {
        .repository = source->repository,
        .inventory = &inventory,
        .now_ms = world_wall_ms(world_system()),
        .keep_ms = (uint64_t)config->backup_keep_days * 24 * 60 * 60 * 1000,
        .required = {LIMIT_BACKUP_LIST_REQUIRED, LIMIT_BACKUP_CATCH_UP_BYTES},
        .scrub = {LIMIT_BACKUP_LIST_OBJECTS, LIMIT_BACKUP_LIST_BYTES},
        .has_recovery_key = config->backup_recovery_key[0] != '\0' || source->recovery_key != NULL,
    };
    struct err why;
    enum errc code = inventory_load(&inventory, source->repository, err);
    const size_t known = inventory.n;

    if (reads_all) {
        options.required = options.scrub = all;
    }
    if (code == OK) {
        code = coverage_read(&options, ret, err);
    }
    progress_clear();
    /* Save the inventory only if an object turned out damaged or repaired, or if the check covered
     * more new objects than one run of `backup list` would read anyway. */
    if (code == OK && reads_all && ret->survey.names.n > 0 &&
        (inventory.has_changed || inventory.n > known + LIMIT_BACKUP_LIST_OBJECTS) &&
        save(&inventory, source->repository, &ret->survey.names, &why) != OK) {
        print(stderr,
              "redoubt: cannot save the result of the check in the target, so the server and "
              "redoubt backup list will not see the result: %s\n",
              why.message);
    }
    inventory_fini(&inventory);
    return code;
}

static void print_spans(const struct coverage *coverage) {
    struct text_table table;

    text_table_init(&table, "FROM,TO,BACKUPS,RESTORABLE");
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
                 : span->series[0] != '\0' ? "any time"
                                           : "only the times of the backups");
    }
    text_table_end(&table, stdout);
}

static void print_check(const struct backup_source *source, const struct coverage *coverage) {
    const struct survey *survey = &coverage->survey;
    char count[COUNT_TEXT], since[ISO_TIME];

    for (size_t i = 0; i < coverage->n_findings; i++) {
        print(stdout, "Fault: %s.\n", coverage->findings[i].text);
    }
    if (coverage->n_findings == LIMIT_BACKUP_FINDINGS) {
        print(stdout, "The list of faults is cut off here.\n");
    }
    if (coverage->locked > 0) {
        print(stdout, "Not checked: %s another root key or a newer release.\n",
              count_text(count, coverage->locked, "backup needs", "backups need"));
    }
    if (source->config->backup_recovery_key[0] != '\0' && source->recovery_key == NULL) {
        print(stdout, "Not checked: whether the recovery key decrypts the backups. That needs "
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
    print(stdout, "To read every object, run redoubt backup verify.\n");
}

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

static void out_coverage(struct cli *cli, const struct coverage *coverage) {
    out_list(cli, "spans");
    for (size_t i = 0; i < coverage->n_spans; i++) {
        AUTO(json_text_release) json_t *row = members_of(&span_json, &coverage->spans[i]);
        out_row(cli, row);
    }
    out_list(cli, "faults");
    for (size_t i = 0; i < coverage->n_findings; i++) {
        AUTO(json_text_release) json_t *row = members_of(&finding_json, &coverage->findings[i]);
        out_row(cli, row);
    }
    out_member(cli, "check", members_of(&check_json, coverage));
}

/* --- list --- */

static void made_cell(struct text_table *table, const json_t *row) {
    char made[ISO_TIME];

    iso_time_ms(member_int(row, "made_ms"), made);
    text_table_add(table, "%s", made);
}

static void list_backups(struct cli *cli, const struct name_list *names) {
    struct pager pager = {.list = "backups",
                          .columns = COLUMNS(COL("BACKUP", "name"), COL_BY("CREATED", made_cell))};

    out_list(cli, "backups");
    for (size_t i = 0; i < names->n; i++) {
        AUTO(json_text_release) json_t *row = MEMBERS("name", names->names[i]);
        uint64_t number;
        int64_t made_ms;
        CHECK(numbered_name_read(names->names[i], &number, &made_ms));
        member_set(row, "made_ms", json_integer(made_ms));
        pager_add(cli, &pager, row);
    }
    pager_end(cli, &pager);
}

static bool has_restorable_span(const struct coverage *coverage) {
    for (size_t i = 0; i < coverage->n_spans; i++) {
        if (coverage->spans[i].why[0] == '\0') {
            return true;
        }
    }
    return false;
}

static enum errc run_list(struct cli *cli, struct err *err) {
    struct backup_source source = BACKUP_SOURCE_OF(cli);
    struct coverage coverage = {.spans = NULL};
    enum errc code = backup_source_open(&source, err);

    if (code == OK) {
        code = read_coverage(&source, false, &coverage, err);
    }
    if (code == OK && cli->is_json) {
        out_coverage(cli, &coverage);
        list_backups(cli, &coverage.survey.names);
    } else if (code == OK && coverage.survey.names.n > 0) {
        print_spans(&coverage);
        print(stdout, "\n");
        list_backups(cli, &coverage.survey.names);
        print(stdout, "\n");
        print_check(&source, &coverage);
    }
    if (code == OK && coverage.survey.names.n == 0) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND, "the target holds no backup of region %s",
                       cli->server.region);
    } else if (code == OK && !has_restorable_span(&coverage)) {
        print(stderr, "redoubt: no time can be restored from this target. %s\n",
              coverage.locked > 0
                  ? "If its backups need a former root key, add --root-key FILE or --recovery-key "
                    "FILE"
                  : "If the region is running, take a new backup with redoubt backup create");
        cli->status = EXIT_FAILURE;
    }
    coverage_fini(&coverage);
    return backup_source_close(&source, code, err);
}

/* --- inspect --- */

/* Writes the backup's name to `ret`. A `name` of NULL selects the newest backup. */
static enum errc find_backup(const struct backup_source *source, const char *name,
                             char ret[NUMBERED_NAME], struct err *err) {
    bool is_there = false;
    struct name_list list;
    enum errc code;

    if (name == NULL) {
        return backup_choose(source->repository, REBUILD_LATEST, ret, err);
    }
    code = name_list_read(source->repository, BACKUPS_FOLDER, &list, err);
    for (size_t i = 0; i < list.n && !is_there; i++) {
        is_there = strcmp(name, list.names[i]) == 0;
        memcpy(ret, list.names[i], NUMBERED_NAME);
    }
    name_list_free(&list);
    return code != OK || is_there ? code
                                  : err_set(err, ERR_RESOURCE_NOT_FOUND,
                                            "the target holds no backup of region %s named %s",
                                            source->config->region, name);
}

#define SELF Redoubt__Backup
static const struct json_member backup_members[] = {
    {"made_ms", MEMBER_COUNT, AT(made_ms)}, {"index", MEMBER_COUNT, AT(index)},
    {"term", MEMBER_COUNT, AT(term)},       {"level", MEMBER_COUNT, AT(level)},
    {"secrets", MEMBER_COUNT, AT(secrets)}, {"rows", MEMBER_COUNT, AT(rows)},
    {"layers", MEMBER_COUNT, AT(n_layers)}, {"series", MEMBER_LONG, AT(series)},
    {"release", MEMBER_LONG, AT(release)},
};
static const struct json_struct backup_json = JSON_STRUCT(backup_members);
#undef SELF

static void print_backup(struct cli *cli, const char *name, const Redoubt__Backup *backup,
                         const uint8_t root_id[KEYRING_ROOT_ID]) {
    char made[ISO_TIME], root[2 * KEYRING_ROOT_ID + 1], size[SIZE_TEXT];
    char secrets[COUNT_TEXT], rows[COUNT_TEXT], layers[COUNT_TEXT];
    AUTO(json_text_release) json_t *document = members_of(&backup_json, backup);

    hex_encode(root_id, KEYRING_ROOT_ID, root);
    if (cli->is_json) {
        member_set_text(document, "name", name);
        member_set(document, "bytes", json_integer((json_int_t)backup_bytes(backup)));
        member_set_text(document, "root_key", root);
        out_json(cli, document);
        return;
    }
    iso_time_ms(backup->made_ms, made);
    print(stdout, "backup    %s\ncreated   %s\n", name, made);
    print(stdout, "holds     %s, %s, %s in %s\n",
          count_text(secrets, backup->secrets, "secret", "secrets"),
          count_text(rows, backup->rows, "row", "rows"), size_text(size, backup_bytes(backup)),
          count_text(layers, backup->n_layers, "layer", "layers"));
    print(stdout, "state     log index %" PRIu64 ", region level %" PRIu64 "\n", backup->index,
          (uint64_t)backup->level);
    print(stdout, "log       %s\n",
          member_get(document, "series") != NULL ? backup->series : "none (standalone backup)");
    print(stdout, "root key  %s\nrelease   %s\n", root, member_text(document, "release"));
}

static enum errc run_inspect(struct cli *cli, struct err *err) {
    struct backup_source source = BACKUP_SOURCE_OF(cli);
    char name[NUMBERED_NAME], object[TARGET_NAME];
    uint8_t root_id[KEYRING_ROOT_ID];
    Redoubt__Backup *backup = NULL;
    enum errc code = backup_source_open(&source, err);

    if (code == OK) {
        code = find_backup(&source, arg_text(cli, "backup"), name, err);
    }
    if (code == OK) {
        code = backup_read(source.repository, name, &backup, err);
    }
    if (code == OK) {
        backup_object(object, name);
        code = repository_root(source.repository, object, root_id, err);
    }
    if (code == OK) {
        print_backup(cli, name, backup, root_id);
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return backup_source_close(&source, code, err);
}

/* --- verify --- */

#define SELF struct proof
static const struct json_member proof_members[] = {
    {"backup", MEMBER_TEXT, AT(backup)},
    {"made_ms", MEMBER_COUNT, AT(made_ms)},
    {"moment_ms", MEMBER_COUNT, AT(moment_ms)},
    {"secrets", MEMBER_COUNT, AT(secrets)},
    {"values", MEMBER_COUNT, AT(values)},
    {"closed", MEMBER_COUNT, AT(closed)},
    {"log_proven", MEMBER_BOOL, AT(is_log_proven)},
    {"log_end_ms", MEMBER_COUNT, AT(log_end_ms)},
};
static const struct json_struct proof_json = JSON_STRUCT(proof_members);
#undef SELF

static enum errc verify(struct backup_source *source, struct proof *ret, struct err *err) {
    const char *data = source->config->data;
    struct scratch_folder folder = {.is_taken = false};
    const struct verify_options options = {.repository = source->repository,
                                           .region = source->config->region,
                                           .keyring = source->keyring,
                                           .scratch = folder.store,
                                           .hold_roots = backup_source_hold_roots,
                                           .hold_roots_arg = source,
                                           .may_lack_log = true};
    /* A machine that is not a node has no data folder. */
    enum errc code = access(data, W_OK | X_OK) == 0
                         ? scratch_folder_take(&folder, data, "verify", "verify", err)
                         : scratch_folder_take_temporary(&folder, "verify", err);

    if (code == OK) {
        priority_lower();
        code = backup_verify(&options, ret, err);
    }
    scratch_folder_leave(&folder);
    return code;
}

static void print_proof(const struct proof *proof) {
    char made[ISO_TIME], moment[ISO_TIME], values[COUNT_TEXT], secrets[COUNT_TEXT];

    iso_time_ms(proof->made_ms, made);
    iso_time_ms(proof->moment_ms, moment);
    print(stdout, "Backup %s, created %s, is good. Decrypted %s of %s.\n", proof->backup, made,
          count_text(values, proof->values, "value", "values"),
          count_text(secrets, proof->secrets, "secret", "secrets"));
    if (proof->closed > 0) {
        print(stdout, "Skipped %s whose KMS keys are disabled or deleted.\n",
              count_text(values, proof->closed, "value", "values"));
    }
    print(stdout, "Replayed the log up to %s.\n", moment);
    if (proof->is_log_proven) {
        print(stdout,
              "Replaying the log on the previous backup gives the same state as this backup.\n");
    } else if (proof->log_end_ms != 0) {
        iso_time_ms(proof->log_end_ms, moment);
        print(stdout,
              "Not compared with the previous backup: the log after that backup ends at %s, as it "
              "does when a region stops before it has sent its log. The time from then until this "
              "backup cannot be restored.\n",
              moment);
    } else {
        print(stdout, "Not compared with a previous backup: none has the same log and root key.\n");
    }
}

static enum errc run_verify(struct cli *cli, struct err *err) {
    struct backup_source source = BACKUP_SOURCE_OF(cli);
    struct coverage coverage = {.spans = NULL};
    struct proof proof;
    enum errc code = backup_source_open(&source, err);

    /* Check the objects first, so that damage is recorded even if the test restore then fails. */
    if (code == OK) {
        progress_show("steps: reading every object", 1, 2);
        code = read_coverage(&source, true, &coverage, err);
    }
    if (code == OK) {
        progress_show("steps: restoring the newest backup", 2, 2);
        code = verify(&source, &proof, err);
    }
    progress_clear();
    if (code == OK && coverage_current(&coverage) != NULL) {
        code = err_set(err, ERR_CORRUPT,
                       "the newest backup is not intact: %s. A running server repairs this at its "
                       "next check of the target; redoubt backup list shows what can be restored",
                       coverage_current(&coverage)->text);
    }
    if (code == OK && cli->is_json) {
        AUTO(json_text_release) json_t *members = members_of(&proof_json, &proof);
        OUT_COPY(cli, members, "backup", "made_ms", "moment_ms", "secrets", "values", "closed",
                 "log_proven", "log_end_ms");
        out_coverage(cli, &coverage);
    } else if (code == OK) {
        print_proof(&proof);
        print_check(&source, &coverage);
        if (coverage.n_findings > 0) {
            print(stdout, "\n");
            print_spans(&coverage);
        }
    }
    coverage_fini(&coverage);
    return backup_source_close(&source, code, err);
}

const struct command backup_list_commands[] = {
    {.words = "backup list",
     .summary = "List the backups, and the spans of time that can be restored",
     .args = ARGS(BACKUP_SOURCE_OPTIONS, OPT_JSON),
     .example = "--from /mnt/nas/redoubt",
     .run = run_list},
    {.words = "backup inspect",
     .summary = "Show a backup's size, log position and root key",
     .args = ARGS(OPERAND(ARG_TEXT, "backup", "BACKUP",
                          "A name from 'backup list'; the newest backup by default", IS_OPTIONAL),
                  BACKUP_SOURCE_OPTIONS, OPT_JSON),
     .example = "00000001-01a2a72ecb36-d3ed0dcb",
     .run = run_inspect},
    {.words = "backup verify",
     .summary = "Check that the backups are intact and can be restored",
     .description = "Reads every object in the target, restores the newest backup into a temporary "
                    "folder, and decrypts every value.",
     .args = ARGS(BACKUP_SOURCE_OPTIONS, OPT_JSON),
     .example = "--recovery-key recovery.pem",
     .run = run_verify},
    {0},
};
