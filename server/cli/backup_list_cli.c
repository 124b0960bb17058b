#include "server/cli/backup_list_cli.h"

#include "backup/choice.h"
#include "backup/rebuild.h"
#include "backup/verify.h"
#include "base/bytes.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "base/priority.h"
#include "model/json_struct.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"
#include "server/cli/backup_advice.h"
#include "server/cli/backup_coverage.h"
#include "server/cli/text_table.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* One call of the program. */
struct reading {
    const char *config_path, *from, *recovery_key, *json; /* options; NULL: not given */
    struct config *config;
    struct backup_source source;
};

/* False: the words are wrong. */
static bool read_words(struct reading *reading, int argc, char **argv) {
    const struct option_slot slots[] = {{"config", &reading->config_path, OPTION_NEEDED},
                                        {"from", &reading->from, OPTION_FREE},
                                        {"recovery-key", &reading->recovery_key, OPTION_FREE},
                                        {"json", &reading->json, OPTION_FLAG}};

    return read_options(argc, argv, slots, ARRAY_LEN(slots));
}

static enum errc open_reading(struct reading *reading, struct err *err) {
    enum errc code = config_load(reading->config_path, &reading->config, err);

    if (code == OK) {
        const struct backup_source_options options = {.config = reading->config,
                                                      .from = reading->from,
                                                      .recovery_key = reading->recovery_key};
        code = backup_source_open(&options, &reading->source, err);
    }
    return code;
}

/* Prints an error; returns the exit status. */
static int end_reading(struct reading *reading, enum errc code, struct err *err) {
    code = backup_advise(&reading->source, code, err);
    backup_source_close(&reading->source);
    config_free(reading->config);
    return cli_end(code, err);
}

/* --- list --- */

/* A backup, as JSON has it. */
struct listed {
    char name[NUMBERED_NAME];
    int64_t made_ms;
};
#define SELF struct listed
static const struct json_member listed_members[] = {
    {"name", MEMBER_TEXT, AT(name)},
    {"made_ms", MEMBER_COUNT, AT(made_ms)},
};
static const struct json_struct listed_json = JSON_STRUCT(listed_members);
#undef SELF

static struct listed listed_of(const struct name_list *backups, size_t at) {
    struct listed listed = {.made_ms = 0};
    uint64_t number;

    memcpy(listed.name, backups->names[at], sizeof(listed.name));
    CHECK(numbered_name_read(listed.name, &number, &listed.made_ms));
    return listed;
}

static void print_list_json(const struct coverage *coverage) {
    print(stdout, "{");
    backup_coverage_print_json(coverage);
    print(stdout, ",\n\"backups\": [");
    for (size_t i = 0; i < coverage->survey.names.n; i++) {
        const struct listed listed = listed_of(&coverage->survey.names, i);
        print_json_row(i > 0 ? "," : "", &listed_json, &listed);
    }
    print(stdout, "]}\n");
}

static void print_list(const struct backup_source *source, const struct coverage *coverage) {
    struct text_table table;

    backup_coverage_print_spans(coverage);
    print(stdout, "\n");
    text_table_init(&table, "BACKUP,MADE");
    for (size_t i = 0; i < coverage->survey.names.n; i++) {
        const struct listed listed = listed_of(&coverage->survey.names, i);
        char made[ISO_TIME];
        iso_time_ms(listed.made_ms, made);
        TEXT_ROW(&table, listed.name, made);
    }
    text_table_end(&table, stdout);
    print(stdout, "\n");
    backup_coverage_print_check(source, coverage);
}

int backup_list_cli(const char *name, int argc, char **argv) {
    struct reading reading = {.config = NULL};
    struct coverage coverage = {.spans = NULL};
    struct err err;
    enum errc code;

    if (!read_words(&reading, argc, argv)) {
        return CLI_USAGE;
    }
    code = open_reading(&reading, &err);
    if (code == OK) {
        code = backup_coverage_read(&reading.source, false, &coverage, &err);
    }
    if (code == OK && reading.json != NULL) {
        print_list_json(&coverage);
    }
    if (code == OK && coverage.survey.names.n == 0) {
        code = err_set(&err, ERR_RESOURCE_NOT_FOUND, "the target holds no backup of region %s",
                       reading.config->region);
    } else if (code == OK && reading.json == NULL) {
        print_list(&reading.source, &coverage);
    }
    coverage_fini(&coverage);
    return end_reading(&reading, code, &err);
}

/* --- inspect --- */

struct inspected {
    char name[NUMBERED_NAME], series[NUMBERED_NAME], release[32];
    uint8_t root[KEYRING_ROOT_ID];
    int64_t made_ms;
    uint64_t index, term, level, secrets, rows, layers, bytes;
};
#define SELF struct inspected
static const struct json_member inspected_members[] = {
    {"name", MEMBER_TEXT, AT(name)},       {"made_ms", MEMBER_COUNT, AT(made_ms)},
    {"index", MEMBER_COUNT, AT(index)},    {"term", MEMBER_COUNT, AT(term)},
    {"level", MEMBER_COUNT, AT(level)},    {"secrets", MEMBER_COUNT, AT(secrets)},
    {"rows", MEMBER_COUNT, AT(rows)},      {"layers", MEMBER_COUNT, AT(layers)},
    {"bytes", MEMBER_COUNT, AT(bytes)},    {"series", MEMBER_TEXT, AT(series)},
    {"release", MEMBER_TEXT, AT(release)}, {"root_key", MEMBER_HEX, AT(root)},
};
static const struct json_struct inspected_json = JSON_STRUCT(inspected_members);
#undef SELF

/* `name` NULL: the newest. */
static enum errc find_backup(const struct reading *reading, const char *name,
                             char ret[NUMBERED_NAME], struct err *err) {
    struct repository *repository = reading->source.repository;
    bool is_there = false;
    struct name_list list;
    enum errc code;

    if (name == NULL) {
        return backup_choose(repository, REBUILD_LATEST, ret, err);
    }
    code = name_list_read(repository, BACKUPS_FOLDER, &list, err);
    for (size_t i = 0; i < list.n && !is_there; i++) {
        is_there = strcmp(name, list.names[i]) == 0;
        memcpy(ret, list.names[i], NUMBERED_NAME);
    }
    name_list_free(&list);
    return code != OK || is_there ? code
                                  : err_set(err, ERR_RESOURCE_NOT_FOUND,
                                            "the target holds no backup of region %s named %s",
                                            reading->config->region, name);
}

static enum errc inspect(const struct reading *reading, const char *name, struct inspected *ret,
                         struct err *err) {
    Redoubt__Backup *backup = NULL;
    char object[TARGET_NAME];
    enum errc code = find_backup(reading, name, ret->name, err);

    if (code == OK) {
        code = backup_read(reading->source.repository, ret->name, &backup, err);
    }
    if (code != OK) {
        return code;
    }
    (void)snprintf(ret->series, sizeof(ret->series), "%s", backup->series ? backup->series : "");
    (void)snprintf(ret->release, sizeof(ret->release), "%s",
                   backup->release ? backup->release : "");
    ret->made_ms = backup->made_ms;
    ret->index = backup->index;
    ret->term = backup->term;
    ret->level = backup->level;
    ret->secrets = backup->secrets;
    ret->rows = backup->rows;
    ret->layers = backup->n_layers;
    ret->bytes = backup_bytes(backup);
    redoubt__backup__free_unpacked(backup, NULL);
    backup_object(object, ret->name);
    return repository_root(reading->source.repository, object, ret->root, err);
}

static void print_inspected(const struct inspected *backup) {
    char made[ISO_TIME], root[2 * KEYRING_ROOT_ID + 1], size[SIZE_TEXT];
    char secrets[COUNT_TEXT], rows[COUNT_TEXT], layers[COUNT_TEXT];

    iso_time_ms(backup->made_ms, made);
    hex_encode(backup->root, sizeof(backup->root), root);
    print(stdout, "backup    %s\nmade      %s\n", backup->name, made);
    print(stdout, "holds     %s, %s, %s in %s\n",
          count_text(secrets, backup->secrets, "secret", "secrets"),
          count_text(rows, backup->rows, "row", "rows"), size_text(size, backup->bytes),
          count_text(layers, backup->layers, "layer", "layers"));
    print(stdout, "state     entry %" PRIu64 " of the log, region level %" PRIu64 "\n",
          backup->index, backup->level);
    print(stdout, "log       %s\n",
          backup->series[0] != '\0' ? backup->series : "none: it stands alone");
    print(stdout, "root key  %s\nrelease   %s\n", root, backup->release);
}

int backup_inspect_cli(const char *name, int argc, char **argv) {
    struct reading reading = {.config = NULL};
    const char *backup = take_word(&argc, &argv);
    struct inspected inspected = {.rows = 0};
    struct err err;
    enum errc code;

    if (!read_words(&reading, argc, argv)) {
        return CLI_USAGE;
    }
    code = open_reading(&reading, &err);
    if (code == OK) {
        code = inspect(&reading, backup, &inspected, &err);
    }
    if (code == OK && reading.json != NULL) {
        print_json_row("", &inspected_json, &inspected);
        print(stdout, "\n");
    } else if (code == OK) {
        print_inspected(&inspected);
    }
    return end_reading(&reading, code, &err);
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
};
static const struct json_struct proof_json = JSON_STRUCT(proof_members);
#undef SELF

static enum errc verify(struct reading *reading, struct proof *ret, struct err *err) {
    const char *data = reading->config->data;
    char scratch[PATH_MAX];
    const struct verify_options options = {.repository = reading->source.repository,
                                           .region = reading->config->region,
                                           .keyring = reading->source.keyring,
                                           .scratch = scratch,
                                           .hold_roots = backup_source_hold_roots,
                                           .hold_roots_arg = &reading->source};
    enum errc code = folder_make(data, err);

    if (code == OK) {
        code = folder_path(scratch, data, "verify", NULL, err);
    }
    if (code == OK) {
        code = folder_remove(scratch, err); /* of one that was interrupted */
    }
    priority_lower();
    return code == OK ? backup_verify(&options, ret, err) : code;
}

static void print_proof(const struct proof *proof) {
    char made[ISO_TIME], moment[ISO_TIME], values[COUNT_TEXT], secrets[COUNT_TEXT];

    iso_time_ms(proof->made_ms, made);
    iso_time_ms(proof->moment_ms, moment);
    print(stdout, "Backup %s, made %s, is good. Opened %s of %s.\n", proof->backup, made,
          count_text(values, proof->values, "value", "values"),
          count_text(secrets, proof->secrets, "secret", "secrets"));
    if (proof->closed > 0) {
        print(stdout, "%s under KMS keys that are disabled or deleted.\n",
              count_text(values, proof->closed, "value lies", "values lie"));
    }
    print(stdout, "The log behind it leads to %s.\n", moment);
    print(stdout, "%s\n",
          proof->is_log_proven
              ? "The backup before it and the log in between lead to the same state."
              : "No backup before it is of the same log and root key, to compare with.");
}

static void print_verified(const struct backup_source *source, const struct proof *proof,
                           const struct coverage *coverage) {
    print_proof(proof);
    backup_coverage_print_check(source, coverage);
    if (coverage->n_findings > 0) {
        print(stdout, "\n");
        backup_coverage_print_spans(coverage);
    }
}

static void print_verified_json(const struct proof *proof, const struct coverage *coverage) {
    struct buf members;

    buf_init(&members, ADMIN_ANSWER_MAX);
    json_struct_write_members(&members, &proof_json, proof);
    print(stdout, "{%.*s,\n", (int)members.len, (const char *)members.data);
    buf_fini(&members);
    backup_coverage_print_json(coverage);
    print(stdout, "}\n");
}

int backup_verify_cli(const char *name, int argc, char **argv) {
    struct reading reading = {.config = NULL};
    struct coverage coverage = {.spans = NULL};
    struct proof proof;
    struct err err;
    enum errc code;

    if (!read_words(&reading, argc, argv)) {
        return CLI_USAGE;
    }
    code = open_reading(&reading, &err);
    if (code == OK) { /* first, so that damage is recorded even if it makes the restore fail */
        code = backup_coverage_read(&reading.source, true, &coverage, &err);
    }
    if (code == OK) {
        code = verify(&reading, &proof, &err);
    }
    if (code == OK && coverage_current(&coverage) != NULL) {
        code = err_set(&err, ERR_CORRUPT,
                       "the newest backup is not intact: %s. A running server repairs this at its "
                       "next check of the target; redoubt backup list shows what can be restored",
                       coverage_current(&coverage)->text);
    }
    if (code == OK && reading.json != NULL) {
        print_verified_json(&proof, &coverage);
    } else if (code == OK) {
        print_verified(&reading.source, &proof, &coverage);
    }
    coverage_fini(&coverage);
    return end_reading(&reading, code, &err);
}
