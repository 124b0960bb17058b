/* The child process by which a server answers ListChangesSince (backup_manager_changes). It makes
 * the plan of `redoubt backup undo`, and reads the running state through the node's socket. */
#include "base/folder.h"
#include "base/locked.h"
#include "server/cli/undo_run.h"
#include "state/commands/state.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ROWS_MAX = 1000, MIB = 1024 * 1024 };

/* `count` says how many rows there are, because only the first ones fit. */
static void write_changes(struct buf *out, const struct undo *undo) {
    AUTO(json_text_release) json_t *answer = json_object();
    json_t *rows = json_array(), *row;
    size_t bytes = 0, i;

    json_array_foreach(undo->rows, i, row) {
        bytes += json_dumpb(row, NULL, 0, JSON_COMPACT) + 1;
        if (i == ROWS_MAX || bytes > CHANGES_OUTPUT_MAX - LIMIT_ADMIN_BODY) {
            break;
        }
        CHECK(json_array_append(rows, row) == 0);
    }
    member_set(answer, "done", json_true());
    member_set(answer, "moment_ms", json_integer(backup_past_moment(undo->past)));
    member_set(answer, "warnings", backup_past_warnings(undo->past));
    member_set(answer, "count", json_integer((json_int_t)json_array_size(undo->rows)));
    member_set(answer, "changes", rows);
    (void)json_text_write(out, answer, JSON_COMPACT);
}

static enum errc compare(const struct child_request *request, struct config *config,
                         struct buf *out, struct err *err) {
    static const struct undo_choice everything = {.n_words = 0};
    struct backup_past past = {.source = {.config = config, .request = request},
                               .restored.at_ms = request->at_ms,
                               .folder_name = CHANGES_FOLDER,
                               .is_cancelled = cancel_flag()};
    struct server server = SERVER_OF(config);
    struct undo undo = {.server = &server, .past = &past, .choice = &everything};
    enum errc code = backup_past_open(&past, err);

    code = code == OK ? undo_survey(&undo, err) : code;
    if (code == OK) {
        write_changes(out, &undo);
    }
    undo_fini(&undo);
    return backup_past_close(&past, code, err);
}

#define COPY_SETTING(member, text)                                                                 \
    CHECK((size_t)snprintf(member, sizeof(member), "%s", text) < sizeof(member))

/* The configuration has only the settings that the comparison reads. */
static enum errc run_changes_child(struct cli *cli, struct err *err) {
    struct child_request *request = child_request_receive();
    AUTO(buf_fini) struct buf out;

    buf_init(&out, CHANGES_OUTPUT_MAX);
    if (request == NULL) {
        return err_set(err, ERR_MALFORMED, "only the server runs this command");
    }
    struct config *config = must_calloc(1, sizeof(*config));

    COPY_SETTING(config->region, request->region);
    COPY_SETTING(config->data, request->folder);
    COPY_SETTING(config->backup_target, request->target);
    COPY_SETTING(config->backup_credentials, request->credentials);
    config->disk_reserve_mib = (int64_t)(request->disk_reserve / MIB);
    if (compare(request, config, &out, err) != OK) {
        buf_append_str(&out, err->message);
    }
    free(config);
    locked_free(request, sizeof(*request));
    return !out.failed && file_write_all(STDOUT_FILENO, out.data, out.len)
               ? OK
               : err_default(err, ERR_IO);
}

const struct command changes_child_commands[] = {
    {.words = CHANGES_CHILD, .run = run_changes_child},
    {0},
};
