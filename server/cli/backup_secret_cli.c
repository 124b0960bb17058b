/* The state of then is built in a folder of its own beside the server's, by this process, so that
 * the server is not burdened. Values leave it for the server's socket, page by page, and are
 * nowhere else. */
#include "server/cli/backup_secret_cli.h"

#include "api/admin/secret_restore_endpoint.h"
#include "api/restore/past_secrets.h"
#include "api/restore/restore_report.h"
#include "api/restore/secret_choice.h"
#include "backup/detour.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/backup_advice.h"
#include "server/cli/cancelling.h"
#include "server/cli/secrets_call.h"
#include "server/cli/text_table.h"
#include "storage/view_names.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* As of `redoubt apply --dry-run`. */
enum { EXIT_WOULD_CHANGE = 3, MIB = 1024 * 1024 };

struct secret_cli {
    const char *config_path, *from, *at, *recovery_key, *dry_run, *deleted, *namesakes, *force,
        *json;
    struct secret_choice choice;
    int64_t at_ms;
    struct config *config;
    /* The past. */
    char folder[PATH_MAX];
    int lock; /* on the folder; -1: it is not ours */
    struct backup_source source;
    struct rebuilt rebuilt;
    struct detour detour;
    struct view *view;
    /* Secrets of one account that were chosen, and where the next are looked for. */
    struct name_place places[RESTORE_ROWS];
    size_t n_places;
    struct name_place after;
    bool is_over;
    /* What became of them. */
    struct restore_page answer;
    struct restore_row last; /* whose values may go on in the next request */
    bool has_last;
    bool is_unclear;
    struct text_table table;
    size_t n_shown;
    size_t outcomes[RESTORE_REFUSED + 1];
    const atomic_bool *is_cancelled;
};

/* --- the end, whenever it comes --- */

static enum errc check_cancelled(const struct secret_cli *cli, struct err *err) {
    return atomic_load(cli->is_cancelled)
               ? err_set(err, ERR_UNAVAILABLE,
                         "it was interrupted; what was done stays, and the "
                         "same command does the rest")
               : OK;
}

/* --- the state of then --- */

/* One at a time: what another one has left there, killed, is in the way of nobody. */
static enum errc take_folder(struct secret_cli *cli, struct err *err) {
    struct stat opened, there;
    enum errc code = folder_path(cli->folder, cli->config->data, "past", NULL, err);

    if (code == OK) {
        code = folder_make(cli->folder, err);
    }
    if (code != OK) {
        return code;
    }
    cli->lock = open(cli->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (cli->lock < 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot open %s: %s", cli->folder, strerrordesc_np(errno));
    }
    /* Its last user may be taking it away just now. */
    if (cli->lock < 0 || flock(cli->lock, LOCK_EX | LOCK_NB) != 0 ||
        fstat(cli->lock, &opened) != 0 || stat(cli->folder, &there) != 0 ||
        opened.st_ino != there.st_ino) {
        if (cli->lock >= 0) {
            (void)close(cli->lock);
        }
        cli->lock = -1;
        return err_set(err, ERR_BUSY, "another restore-secret uses %s: wait for its end",
                       cli->folder);
    }
    return OK;
}

static void leave_folder(struct secret_cli *cli) {
    struct err err;

    if (cli->lock < 0) {
        return;
    }
    if (folder_remove(cli->folder, &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
    }
    (void)close(cli->lock);
}

/* Beside a server that stops taking writes when its disk is full. The newest backup tells how large
 * a state is, and merging it takes as much again for a moment. */
static enum errc check_room(struct secret_cli *cli, struct err *err) {
    Redoubt__Backup *backup = NULL;
    struct name_list names;
    struct statvfs disk;
    uint64_t needed = (uint64_t)cli->config->disk_reserve_mib * MIB, room;
    enum errc code = name_list_read(cli->source.repository, BACKUPS_FOLDER, &names, err);

    if (code == OK && names.n > 0) {
        code = backup_read(cli->source.repository, names.names[names.n - 1], &backup, err);
    }
    name_list_free(&names);
    needed += backup != NULL ? 2 * backup_bytes(backup) : 0;
    redoubt__backup__free_unpacked(backup, NULL);
    if (code != OK || statvfs(cli->folder, &disk) != 0) {
        return code;
    }
    room = (uint64_t)disk.f_bavail * disk.f_frsize;
    return room >= needed
               ? OK
               : err_set(err, ERR_DISK_FULL,
                         "the state of then needs a disk with %" PRIu64 " MiB free, and that of %s "
                         "has %" PRIu64 ": ask on another node",
                         needed / MIB, cli->config->data, room / MIB);
}

static enum errc open_past(struct secret_cli *cli, struct err *err) {
    const struct backup_source_options source = {
        .config = cli->config, .from = cli->from, .recovery_key = cli->recovery_key};
    char store[PATH_MAX];
    struct rebuild_options rebuild = {.region = cli->config->region,
                                      .path = store,
                                      .at_ms = cli->at_ms,
                                      .is_cancelled = cli->is_cancelled};
    enum errc code = take_folder(cli, err);

    if (code == OK) {
        code = folder_path(store, cli->folder, "state", NULL, err);
    }
    if (code == OK) {
        code = folder_remove(store, err);
    }
    if (code == OK) {
        code = backup_source_open(&source, &cli->source, err);
    }
    if (code == OK) {
        code = check_room(cli, err);
    }
    if (code == OK) {
        rebuild.repository = cli->source.repository;
        code = state_rebuild_around(&rebuild, &cli->rebuilt, &cli->detour, err);
    }
    if (code == OK) {
        code = backup_source_hold_roots(&cli->source, cli->rebuilt.engine, err);
    }
    if (code == OK) {
        cli->view = view_new(cli->rebuilt.engine);
        code = cli->view != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static void close_past(struct secret_cli *cli) {
    view_free(cli->view);
    engine_close(cli->rebuilt.engine);
    backup_source_close(&cli->source);
    leave_folder(cli);
}

/* --- which --- */

static bool choose(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct secret_cli *cli = arg;

    if (atomic_load(cli->is_cancelled)) {
        return false;
    }
    if (secret_choice_takes(&cli->choice, place->account, secret)) {
        if (cli->n_places == ARRAY_LEN(cli->places) ||
            (cli->n_places > 0 && strcmp(cli->places[0].account, place->account) != 0)) {
            cli->is_over = false;
            return false;
        }
        cli->places[cli->n_places++] = *place;
    }
    cli->after = *place;
    return true;
}

/* The next ones; none: it is over. */
static enum errc choose_page(struct secret_cli *cli, struct err *err) {
    const bool is_first = cli->after.account[0] == '\0';
    enum errc code;

    cli->n_places = 0;
    cli->is_over = true;
    code = view_each_name(cli->view, is_first ? NULL : &cli->after, choose, cli);
    if (code != OK) {
        return err_set(err, code, "cannot read the state of then: %s", errc_sentence(code));
    }
    return check_cancelled(cli, err);
}

/* --- there --- */

/* `body` is encoded PastSecrets. */
static enum errc post(struct secret_cli *cli, const struct buf *body, bool is_dry,
                      struct err *err) {
    const struct secrets_call call = {.data = cli->config->data,
                                      .path = SECRET_RESTORE_PATH,
                                      .account = cli->places[0].account,
                                      .secrets = body,
                                      .is_dry_run = is_dry,
                                      .takes_namesakes = cli->namesakes != NULL,
                                      .forces_links = cli->force != NULL};

    return secrets_call(&call, &cli->answer, &cli->is_unclear, err);
}

/* --- what is told --- */

#define TITLES "ACCOUNT,NAME,RESULT,THEN,NOW,NOTE"

static const char *result_of(const struct secret_cli *cli, enum restore_outcome outcome) {
    static const char *const words[][2] = {
        [RESTORE_UNCHANGED] = {"is as it was", "is as it was"},
        [RESTORE_RECREATED] = {"came back", "would come back"},
        [RESTORE_CHANGED] = {"changed", "would change"},
        [RESTORE_LEFT] = {"left alone", "left alone"},
        [RESTORE_REFUSED] = {"refused", "refused"},
    };

    return words[outcome][cli->dry_run != NULL ? 1 : 0];
}

static void write_side(const struct restore_side *side, char out[RESTORE_LABELS + 32]) {
    if (side->versions == 0) {
        (void)snprintf(out, RESTORE_LABELS + 32, "-");
    } else {
        (void)snprintf(out, RESTORE_LABELS + 32, "%" PRIu64 ": %s", side->versions, side->labels);
    }
}

/* The last row is whole when another secret follows. */
static void show_last(struct secret_cli *cli) {
    const struct restore_row *row = &cli->last;
    char then[RESTORE_LABELS + 32], now[RESTORE_LABELS + 32];

    if (!cli->has_last) {
        return;
    }
    cli->has_last = false;
    cli->outcomes[row->outcome]++;
    if (cli->json != NULL) {
        print_json_row(cli->n_shown > 0 ? "," : "", &restore_row_json, row);
    } else {
        write_side(&row->then, then);
        write_side(&row->now, now);
        TEXT_ROW(&cli->table, row->account, row->name, result_of(cli, row->outcome), then, now,
                 row->note[0] != '\0' ? row->note : "-");
    }
    cli->n_shown++;
    if (cli->json == NULL && cli->n_shown % RESTORE_ROWS == 0) {
        text_table_end(&cli->table, stdout);
        text_table_init(&cli->table, TITLES);
    }
}

/* Of a secret that came in parts the first row tells how it was, and the worst one how it ended. */
static void show_answer(struct secret_cli *cli, bool is_rest) {
    for (size_t i = 0; i < cli->answer.n; i++) {
        const struct restore_row *row = &cli->answer.rows[i];
        if (i > 0 || !is_rest) {
            show_last(cli);
            cli->last = *row;
            cli->has_last = true;
        } else if (row->outcome == RESTORE_REFUSED ||
                   (row->outcome == RESTORE_CHANGED && cli->last.outcome == RESTORE_UNCHANGED)) {
            cli->last.outcome = row->outcome;
            if (row->note[0] != '\0') {
                (void)snprintf(cli->last.note, sizeof(cli->last.note), "%s", row->note);
            }
        }
    }
}

/* --- page by page --- */

/* As many of the places from *at on as go into one request. */
static enum errc fill(struct secret_cli *cli, bool is_bare, size_t *at, struct past_place *place,
                      struct buf *body, struct err *err) {
    const struct past_source source = {
        .view = cli->view, .keyring = cli->source.keyring, .region = cli->config->region};
    enum errc code = OK;

    while (code == OK && *at < cli->n_places) {
        const struct name_place *name = &cli->places[*at];
        code = past_secret_write(&source, name->account, name->name, is_bare, place, body, err);
        if (code != OK || !place->is_done) {
            break;
        }
        *place = (struct past_place){.values = 0};
        ++*at;
    }
    return code == OK && body->len == 0
               ? err_set(err, ERR_LIMIT_EXCEEDED, "%s does not fit into a request",
                         cli->places[*at].name)
               : code;
}

/* Those that are there now are not meant. */
static enum errc keep_deleted(struct secret_cli *cli, struct err *err) {
    struct name_place *places = cli->places;
    const size_t n_all = cli->n_places;
    size_t at = 0, n = 0;
    enum errc code = OK;

    while (code == OK && at < n_all) {
        struct past_place place = {.values = 0};
        const size_t first = at;
        struct buf body;
        buf_init(&body, SECRET_RESTORE_BYTES);
        code = fill(cli, true, &at, &place, &body, err);
        if (code == OK) {
            code = post(cli, &body, true, err);
        }
        buf_fini(&body);
        for (size_t i = 0; code == OK && i < cli->answer.n && first + i < at; i++) {
            if (cli->answer.rows[i].is_deleted) {
                places[n++] = places[first + i];
            }
        }
    }
    cli->n_places = n;
    return code;
}

static enum errc restore_page(struct secret_cli *cli, struct err *err) {
    struct past_place place = {.values = 0};
    size_t at = 0;
    enum errc code = cli->deleted != NULL && cli->n_places > 0 ? keep_deleted(cli, err) : OK;

    while (code == OK && at < cli->n_places) {
        const bool is_rest = place.values > 0;
        struct buf body;
        buf_init(&body, SECRET_RESTORE_BYTES);
        code = fill(cli, false, &at, &place, &body, err);
        if (code == OK) {
            code = post(cli, &body, cli->dry_run != NULL, err);
        }
        buf_fini(&body);
        if (code == OK) {
            show_answer(cli, is_rest);
            code = check_cancelled(cli, err);
        }
    }
    return code;
}

/* --- the whole --- */

static void print_begin(struct secret_cli *cli) {
    const int64_t moment_ms = cli->rebuilt.is_exact ? cli->at_ms : cli->rebuilt.moment_ms;
    char moment[ISO_TIME];

    if (cli->json != NULL) {
        print(stdout, "{\"region\":\"%s\",\"moment_ms\":%" PRId64 ",\"secrets\":[",
              cli->config->region, moment_ms);
    } else {
        iso_time_ms(moment_ms, moment);
        print(stdout, "Region %s as it was at %s:\n", cli->config->region, moment);
    }
    text_table_init(&cli->table, TITLES);
    if (cli->detour.damaged[0] != '\0') {
        print(stderr,
              "redoubt: backup %s is damaged (%s). An earlier backup and the log led to the same "
              "state.\n",
              cli->detour.damaged, cli->detour.why);
    }
    if (cli->at != NULL && !cli->rebuilt.is_exact) {
        print(
            stderr,
            "redoubt: the target has nothing from behind that moment yet: the last changes before "
            "it may be missing\n");
    }
}

/* Words that no secret of then fits. Options may well choose none. */
static bool print_missing(const struct secret_cli *cli) {
    bool is_missing = false;

    for (size_t i = 0; i < cli->choice.n_words; i++) {
        if (!cli->choice.found[i]) {
            is_missing = true;
            print(stderr, "redoubt: there was no secret %s then%s\n", cli->choice.words[i],
                  cli->at == NULL ? "; name an earlier time with --at" : "");
        }
    }
    if (cli->n_shown == 0 && cli->choice.n_words == 0 && cli->at == NULL) {
        print(stderr,
              "redoubt: the latest state has no such secret; name an earlier time with --at\n");
    }
    return is_missing;
}

static int print_end(struct secret_cli *cli, bool is_whole) {
    const size_t *outcomes = cli->outcomes;
    size_t changes;
    bool is_missing;

    show_last(cli);
    changes = outcomes[RESTORE_RECREATED] + outcomes[RESTORE_CHANGED];
    if (cli->json != NULL) {
        print(stdout, "\n]}\n");
        text_table_end(&cli->table, NULL);
    } else {
        text_table_end(&cli->table, cli->n_shown % RESTORE_ROWS != 0 ? stdout : NULL);
        print(stdout, "%zu %s, %zu %s, %zu as it was, %zu left alone, %zu refused\n",
              outcomes[RESTORE_RECREATED], result_of(cli, RESTORE_RECREATED),
              outcomes[RESTORE_CHANGED], result_of(cli, RESTORE_CHANGED),
              outcomes[RESTORE_UNCHANGED], outcomes[RESTORE_LEFT], outcomes[RESTORE_REFUSED]);
    }
    if (cli->is_unclear) {
        print(stderr, "redoubt: an answer was lost on the way: what \"is as it was\" may have come "
                      "back just now\n");
    }
    is_missing = is_whole && print_missing(cli);
    if (is_whole && cli->dry_run != NULL && changes > 0) {
        return EXIT_WOULD_CHANGE; /* whatever else there is to tell */
    }
    return is_whole && !is_missing && outcomes[RESTORE_REFUSED] == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run(struct secret_cli *cli) {
    struct err err;
    enum errc code = config_load(cli->config_path, &cli->config, &err);
    int status = EXIT_FAILURE;

    if (code == OK) {
        cli->choice.region = cli->config->region;
        code = secret_choice_check(&cli->choice, &err);
    }
    if (code == OK) {
        code = open_past(cli, &err);
    }
    if (code == OK) {
        print_begin(cli);
        do {
            code = choose_page(cli, &err);
            code = code == OK ? restore_page(cli, &err) : code;
        } while (code == OK && !cli->is_over);
        status = print_end(cli, code == OK);
    }
    code = backup_advise(&cli->source, code, &err);
    close_past(cli);
    config_free(cli->config);
    return code == OK ? status : cli_fail(&err);
}

static int read_and_run(struct secret_cli *cli, int argc, char **argv) {
    const struct option_slot slots[] = {
        {"config", &cli->config_path, OPTION_NEEDED},
        {"from", &cli->from, OPTION_FREE},
        {"at", &cli->at, OPTION_FREE},
        {"recovery-key", &cli->recovery_key, OPTION_FREE},
        {"account", &cli->choice.account, OPTION_FREE},
        {"tag", &cli->choice.tag, OPTION_FREE},
        {"deleted", &cli->deleted, OPTION_FLAG},
        {"dry-run", &cli->dry_run, OPTION_FLAG},
        {"into-namesakes", &cli->namesakes, OPTION_FLAG},
        {"force", &cli->force, OPTION_FLAG},
        {"json", &cli->json, OPTION_FLAG},
    };

    cli->choice.words = argv + 1;
    while (take_word(&argc, &argv) != NULL) {
        cli->choice.n_words++;
    }
    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) ||
        !backup_source_moment(cli->at, &cli->at_ms)) {
        return CLI_USAGE;
    }
    if (cli->choice.n_words == 0 && cli->choice.tag == NULL && cli->deleted == NULL) {
        print(stderr, "redoubt: name secrets, or say --tag or --deleted\n");
        return CLI_USAGE;
    }
    cli->is_cancelled = cancel_on_signals(); /* the folder must go */
    return run(cli);
}

int backup_secret_cli(const char *name, int argc, char **argv) {
    struct secret_cli *cli = calloc(1, sizeof(*cli));
    bool *found = calloc((size_t)argc + 1, sizeof(*found));
    int status = EXIT_FAILURE;
    struct err err;

    (void)name;
    if (cli == NULL || found == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        status = cli_fail(&err);
    } else {
        cli->lock = -1;
        cli->choice.found = found;
        status = read_and_run(cli, argc, argv);
    }
    free(found);
    free(cli);
    return status;
}
