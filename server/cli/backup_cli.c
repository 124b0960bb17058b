#include "server/cli/backup_cli.h"

#include "api/admin/backup_endpoint.h"
#include "api/status/backup_report.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "base/wipe.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"
#include "server/cli/server_place.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_MS = 100, LOOK_MS_MAX = 2000, TELL_MS = 10000 };

/* --- create --- */

/* The server has another working folder. */
static enum errc find_target(const char *given, char **ret, struct err *err) {
    char folder[PATH_MAX], path[2 * PATH_MAX];

    if (given == NULL) {
        return OK;
    }
    if (given[0] == '/' || given[0] == '\0' || strstr(given, "://") != NULL) {
        (void)snprintf(path, sizeof(path), "%s", given);
    } else if (getcwd(folder, sizeof(folder)) != NULL) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, given);
    } else {
        return err_set(err, ERR_IO, "the present folder has no path: give an absolute one");
    }
    *ret = wipe_strdup(path);
    return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static void print_taken(const struct backup_job *job) {
    char secrets[COUNT_TEXT], rows[COUNT_TEXT], size[SIZE_TEXT], age[AGE_TEXT];

    print(stdout, "%s is in %s: %s. Sent %" PRIu64 " of %s, %s, in %s.\n", job->taken.name,
          job->target, count_text(secrets, job->taken.secrets, "secret", "secrets"),
          job->taken.sent_rows, count_text(rows, job->rows, "row", "rows"),
          size_text(size, job->taken.sent_bytes), age_text(age, (int64_t)job->took_ms));
}

static void nap(unsigned ms) {
    const struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000L};

    (void)nanosleep(&time, NULL);
}

/* Now and then, for a person who waits. */
static void tell_progress(const struct backup_job *job, uint64_t waited_ms, uint64_t *told_ms) {
    char rows[COUNT_TEXT];

    if (waited_ms < *told_ms + TELL_MS) {
        return;
    }
    *told_ms = waited_ms;
    if (job->begun_ms == 0) {
        print(stderr, "Another backup runs; this one comes next.\n");
    } else {
        print(stderr, "%s so far\n", count_text(rows, job->rows, "row", "rows"));
    }
}

/* To its end, hours later maybe. Looks come less and less often. */
static enum errc follow(const struct config *config, const struct backup_begun *begun,
                        struct backup_job *ret, struct err *err) {
    const struct admin_ask ask = {.id = begun->node, .backup = begun->backup};
    uint64_t waited_ms = 0, told_ms = 0;
    unsigned pause_ms = LOOK_MS;
    bool is_unclear = false;
    enum errc code = OK;

    ret->is_done = false;
    while (code == OK && !ret->is_done) {
        nap(pause_ms);
        waited_ms += pause_ms;
        pause_ms = pause_ms * 5 / 4 < LOOK_MS_MAX ? pause_ms * 5 / 4 : LOOK_MS_MAX;
        code = admin_client_fetch(config->data, BACKUP_JOB_PATH, &ask, &is_unclear,
                                  &backup_job_json, ret, err);
        if (code == OK && !ret->is_done) {
            tell_progress(ret, waited_ms, &told_ms);
        }
    }
    return code == OK && ret->error[0] != '\0' ? err_set(err, ERR_IO, "%s", ret->error) : code;
}

int backup_cli_create(const char *name, int argc, char **argv) {
    const char *config_path = NULL, *to = NULL, *json = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_SERVER},
                                        {"to", &to, OPTION_FREE},
                                        {"json", &json, OPTION_FLAG}};
    struct admin_ask ask = {.id = 0};
    struct config *config = NULL;
    struct backup_begun begun;
    struct backup_job job;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    code = server_place_open(config_path, &config, &err);
    if (code == OK) {
        code = find_target(to, &ask.target, &err);
    }
    if (code == OK) {
        code = admin_client_fetch(config->data, BACKUP_CREATE_PATH, &ask, NULL, &backup_begun_json,
                                  &begun, &err);
    }
    if (code == OK) {
        code = follow(config, &begun, &job, &err);
    }
    if (code == OK && json != NULL) {
        print_json_row("", &backup_job_json, &job);
        print(stdout, "\n");
    } else if (code == OK) {
        print_taken(&job);
    }
    admin_ask_fini(&ask);
    config_free(config);
    return cli_end(code, &err);
}

/* --- status --- */

/* A time, and how long ago that is; "none". */
static void print_time(const char *name, int64_t ms) {
    char time[ISO_TIME], age[AGE_TEXT];

    if (ms == 0) {
        print(stdout, "%-14s none\n", name);
    } else {
        iso_time(ms, time);
        print(stdout, "%-14s %s, %s ago\n", name, time,
              age_text(age, world_wall_ms(world_system()) - ms));
    }
}

static void print_log(const struct backup_status *status) {
    char age[AGE_TEXT], entries[COUNT_TEXT];

    if (status->lag_ms == UINT64_MAX) {
        print(stdout, "%-14s is safe after the next backup\n", "log");
    } else if (status->lag_ms == 0) {
        print(stdout, "%-14s all of it is in the target\n", "log");
    } else {
        print(stdout, "%-14s %s behind, %s\n", "log", age_text(age, (int64_t)status->lag_ms),
              count_text(entries, status->entries, "entry", "entries"));
    }
}

/* A leader of a former release does not check its target, and reports none of this. */
static void print_check(const struct backup_status *status) {
    char count[COUNT_TEXT], time[ISO_TIME];

    print_time("last check", status->checked_ms);
    if (status->unread > 0) {
        print(stdout, "%-14s %s to be read\n", "not checked",
              count_text(count, status->unread, "object is still", "objects are still"));
    }
    if (status->locked > 0) {
        print(stdout, "%-14s %s a former root key\n", "not checked",
              count_text(count, status->locked, "backup needs", "backups need"));
    }
    if (status->faults > 0 || status->is_damaged) {
        print_time("fault found", status->fault_ms);
    }
    if (status->faults > 0) {
        print(stdout, "%-14s %" PRIu64 ", the newest: %s\n", "faults", status->faults,
              status->fault);
    }
    if (status->is_unrepaired) {
        print(stdout,
              "%-14s the newest backup is affected, and the server is replacing the object\n",
              "repair");
    } else if (status->faults > 0 && status->complete_ms != 0) {
        iso_time_ms(status->complete_ms, time);
        print(stdout, "%-14s every moment since %s; redoubt backup list shows earlier ones\n",
              "restorable", time);
    }
}

static void print_target(const struct backup_status *status) {
    print(stdout, "%-14s %s\n", "target", status->target);
    print_log(status);
    print(stdout, "%-14s %" PRIu64 "\n", "backups", status->backups);
    print_time("first backup", status->oldest_ms);
    print_time("last backup", status->newest_ms);
    print_time("last proof", status->proven_ms);
    print_check(status);
    if (status->is_proving) {
        print(stdout, "%-14s the newest backup is being restored for a proof\n", "running");
    }
}

static void print_status(const struct backup_status *status) {
    const struct backup_job *running = &status->running;
    const struct {
        const char *name, *why;
    } failures[] = {{"log fails", status->log_error},
                    {"backup fails", status->error},
                    {"check fails", status->check_error},
                    {"proof failed", status->proof_error},
                    {"recovery key", status->recovery_error}};
    char age[AGE_TEXT], rows[COUNT_TEXT];

    if (status->target[0] == '\0') {
        print(stdout, "The server makes no backups by itself: it has no [backup] target.\n");
    } else if (!status->leads) {
        print(stdout, "%-14s %s\nThe region's leader did not answer: nothing more is known.\n",
              "target", status->target);
    } else {
        print_target(status);
    }
    for (size_t i = 0; i < ARRAY_LEN(failures); i++) {
        if (failures[i].why[0] != '\0') {
            print(stdout, "%-14s %s\n", failures[i].name, failures[i].why);
        }
    }
    if (running->id != 0) {
        print(stdout, "%-14s a backup to %s for %s, %s so far\n", "running", running->target,
              age_text(age, (int64_t)running->took_ms),
              count_text(rows, running->rows, "row", "rows"));
    }
}

int backup_cli_status(const char *name, int argc, char **argv) {
    const char *config_path = NULL, *json = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_SERVER},
                                        {"json", &json, OPTION_FLAG}};
    struct config *config = NULL;
    struct backup_status status;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    code = server_place_open(config_path, &config, &err);
    if (code == OK && json != NULL) {
        code = admin_client_print(config->data, BACKUP_STATUS_PATH, NULL, NULL, stdout, &err);
    } else if (code == OK) {
        code = admin_client_fetch(config->data, BACKUP_STATUS_PATH, NULL, NULL, &backup_status_json,
                                  &status, &err);
        if (code == OK) {
            print_status(&status);
        }
    }
    config_free(config);
    return cli_end(code, &err);
}
