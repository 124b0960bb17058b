/* `redoubt backup restore-secret`. To keep the load off the server, the command itself rebuilds the
 * region's past state, in a temporary folder inside the node's data folder. */
#include "base/iso_time.h"
#include "base/print.h"
#include "server/cli/backup_source.h"
#include "server/cli/cancelling.h"
#include "server/cli/scratch_folder.h"
#include "server/cli/secrets_sink.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

enum { MIB = 1024 * 1024 };

struct past {
    struct backup_source source;
    struct scratch_folder folder;
    struct rebuilt rebuilt;
    struct detour detour;
    struct view *view;
    const atomic_bool *is_cancelled;
};

/* Checks for free space, because the server shares this disk and refuses writes when it is full.
 * The estimate is twice the size of the newest backup, since compaction briefly copies the
 * state. */
static enum errc check_room(struct past *past, struct err *err) {
    Redoubt__Backup *backup = NULL;
    struct name_list names;
    struct statvfs disk;
    uint64_t needed = (uint64_t)past->source.config->disk_reserve_mib * MIB, room;
    enum errc code = name_list_read(past->source.repository, BACKUPS_FOLDER, &names, err);

    if (code == OK && names.n > 0) {
        code = backup_read(past->source.repository, names.names[names.n - 1], &backup, err);
    }
    name_list_free(&names);
    needed += backup != NULL ? 2 * backup_bytes(backup) : 0;
    redoubt__backup__free_unpacked(backup, NULL);
    if (code != OK || statvfs(past->folder.path, &disk) != 0) {
        return code;
    }
    room = (uint64_t)disk.f_bavail * disk.f_frsize;
    return room >= needed ? OK
                          : err_set(err, ERR_DISK_FULL,
                                    "rebuilding the backup needs %" PRIu64
                                    " MiB of free space, but the disk of %s has %" PRIu64
                                    " MiB. Run the command on another node",
                                    needed / MIB, past->source.config->data, room / MIB);
}

static enum errc open_past(struct past *past, int64_t at_ms, struct err *err) {
    const struct rebuild_options rebuild = {
        .path = past->folder.store, .at_ms = at_ms, .is_cancelled = past->is_cancelled};
    enum errc code = scratch_folder_take(&past->folder, past->source.config->data, "past",
                                         "restore-secret", err);

    if (code == OK) {
        code = backup_source_open(&past->source, err);
    }
    if (code == OK) {
        code = check_room(past, err);
    }
    if (code == OK) {
        code = backup_source_rebuild(&past->source, rebuild, &past->rebuilt, &past->detour, err);
    }
    if (code == OK) {
        code = backup_source_hold_roots(&past->source, past->rebuilt.engine, err);
    }
    if (code == OK) {
        past->view = view_new(past->rebuilt.engine);
        code = past->view != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static void print_begin(struct cli *cli, const struct past *past) {
    const int64_t moment_ms = past->rebuilt.is_exact ? backup_time(cli) : past->rebuilt.moment_ms;
    char moment[ISO_TIME];

    out_text(cli, "region", cli->server.region);
    out_member(cli, "moment_ms", json_integer(moment_ms));
    if (!cli->is_json) {
        iso_time_ms(moment_ms, moment);
        print(stdout, "Region %s as it was at %s:\n", cli->server.region, moment);
    }
    if (past->detour.damaged[0] != '\0') {
        print(stderr,
              "redoubt: backup %s is damaged (%s). The same state was rebuilt from an earlier "
              "backup and the log.\n",
              past->detour.damaged, past->detour.why);
    }
    if (arg_given(cli, "at") && !past->rebuilt.is_exact) {
        print(stderr, "redoubt: the backed-up log ends before the requested time, so the last "
                      "changes before that time may be missing\n");
    }
}

/* Reports each name or pattern that matched no secret, and makes the command fail. It is not a
 * failure if --tag or --deleted selects nothing. */
static void print_unmatched(struct cli *cli, const struct secret_choice *choice,
                            uint64_t n_selected) {
    const bool is_latest = !arg_given(cli, "at");

    for (size_t i = 0; i < choice->n_words; i++) {
        if (!choice->found[i]) {
            print(stderr, "redoubt: no secret matched %s at that time%s\n", choice->words[i],
                  is_latest ? ". Use --at to choose an earlier time" : "");
            cli->status = cli->status == EXIT_FINDINGS ? EXIT_FINDINGS : EXIT_FAILURE;
        }
    }
    if (n_selected == 0 && choice->n_words == 0 && is_latest) {
        print(
            stderr,
            "redoubt: no secret matched in the latest state. Use --at to choose an earlier time\n");
    }
}

static enum errc restore_secrets(struct cli *cli, const struct past *past,
                                 const struct secret_choice *choice, struct err *err) {
    const struct past_source source = {
        .view = past->view, .keyring = past->source.keyring, .region = cli->server.region};
    struct secrets_sink sink;
    enum errc code;

    print_begin(cli, past);
    secrets_sink_begin(&sink, cli, NULL, past->is_cancelled);
    code = restore_run(&source, choice, arg_on(cli, "deleted"), &sink.base, err);
    secrets_sink_end(&sink);
    if (code == OK) {
        print_unmatched(cli, choice, sink.total);
    }
    return code;
}

static enum errc run_restore_secret(struct cli *cli, struct err *err) {
    /* Catch signals, so that an interrupted command still removes its temporary folder. */
    struct past past = {.source = BACKUP_SOURCE_OF(cli), .is_cancelled = cancel_on_signals()};
    struct secret_choice choice = {.region = cli->server.region,
                                   .account = arg_text(cli, "account"),
                                   .tag = arg_text(cli, "tag")};
    enum errc code;

    choice.words = arg_words(cli, "secrets", &choice.n_words);
    choice.found = calloc(choice.n_words + 1, sizeof(*choice.found));
    code =
        choice.found != NULL ? secret_choice_check(&choice, err) : err_default(err, ERR_NO_MEMORY);
    if (code == OK) {
        code = open_past(&past, backup_time(cli), err);
    }
    if (code == OK) {
        code = restore_secrets(cli, &past, &choice, err);
    }
    view_free(past.view);
    engine_close(past.rebuilt.engine);
    scratch_folder_leave(&past.folder);
    free(choice.found);
    return backup_source_close(&past.source, code, err);
}

static enum errc check_selection(struct cli *cli, struct err *err) {
    if (!arg_given(cli, "secrets") && !arg_given(cli, "tag") && !arg_on(cli, "deleted")) {
        return cli_usage(cli, err, "name the secrets to restore, or use --tag or --deleted");
    }
    return backup_check_time(cli, err);
}

const struct command backup_secret_commands[] = {
    {.words = "backup restore-secret",
     .summary = "Restore secrets from a backup into the running region",
     .description = "Each secret gets back its ARN, values, labels, tags, policy and rotation. "
                    "Newer versions are kept.",
     .args = ARGS(
         OPERAND(ARG_SECRET, "secrets", "NAME|PATTERN|ARN", "The secrets to restore", IS_OPTIONAL,
                 IS_REPEATED),
         BACKUP_SOURCE_OPTIONS, BACKUP_AT,
         OPT(ARG_TEXT, "account", "ACCOUNT", "Restore only secrets of this account"),
         OPT(ARG_TEXT, "tag", "KEY[=VALUE]", "Restore only secrets that had this tag"),
         OPT_SWITCH("deleted", "Restore only secrets that have been deleted since"),
         OPT_SWITCH("into-namesakes",
                    "If another secret now has the name, add the versions to that secret"),
         OPT_SWITCH("force", "Let replicas overwrite secrets with the same name in other regions"),
         SECRETS_DRY_RUN, OPT_JSON),
     .example = "'app/*' --deleted --at '2 hours ago' --dry-run",
     .check = check_selection,
     .run = run_restore_secret},
    {0},
};
