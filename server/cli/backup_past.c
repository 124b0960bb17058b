#include "server/cli/backup_past.h"

#include "base/iso_time.h"
#include "base/print.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/group_role.h"

#include <inttypes.h>
#include <string.h>
#include <sys/statvfs.h>

enum {
    MIB = 1024 * 1024,
    STALE_MS = 30 * 1000, /* a member that follows its primary is never this far behind */
};

/* Checks for free space, because the server shares this disk and refuses writes when it is full.
 * The estimate is twice the size of the newest backup, since compaction briefly copies the
 * state. */
static enum errc check_room(struct backup_past *past, struct err *err) {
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

/* Loads the root keys of the rebuilt state. This must follow every reading of the log, because the
 * keyring gives them up for the key of an older or newer segment. */
static enum errc hold_roots(struct backup_past *past, struct err *err) {
    return past->source.request == NULL
               ? backup_source_hold_roots(&past->source, past->restored.rebuilt.engine, err)
               : OK;
}

enum errc backup_past_open(struct backup_past *past, struct err *err) {
    struct restored *restored = &past->restored;
    const struct rebuild_options rebuild = {
        .path = past->folder.store, .at_ms = restored->at_ms, .is_cancelled = past->is_cancelled};
    enum errc code = scratch_folder_take(&past->folder, past->source.config->data,
                                         past->folder_name, "restore-secret or undo", err);

    if (code == OK) {
        code = backup_source_open(&past->source, err);
    }
    if (code == OK) {
        code = check_room(past, err);
    }
    if (code == OK) {
        code = backup_source_rebuild(&past->source, rebuild, &restored->rebuilt, &restored->detour,
                                     err);
    }
    if (code == OK) {
        code = hold_roots(past, err);
    }
    if (code == OK) {
        past->view = view_new(restored->rebuilt.engine);
        code = past->view != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

enum errc backup_past_close(struct backup_past *past, enum errc code, struct err *err) {
    const bool lacks_backup = past->view == NULL &&
                              (code == ERR_RESOURCE_NOT_FOUND || past->source.lacks_root) &&
                              code != OK && past->source.config->identity_home[0] != '\0' &&
                              !backup_past_is_foreign(past);

    view_free(past->view);
    engine_close(past->restored.rebuilt.engine);
    scratch_folder_leave(&past->folder);
    since_free(&past->restored.since);
    later_guards_fini(&past->later);
    live_page_release(&past->live);
    code = backup_source_close(&past->source, code, err);
    if (lacks_backup) {
        const struct err why = *err;

        (void)err_set(err, code,
                      "%s. The backups of any member of a failover group serve too: run the "
                      "command on a node of that member, or add --of REGION",
                      why.message);
    }
    return code;
}

int64_t backup_past_moment(const struct backup_past *past) {
    const struct restored *restored = &past->restored;

    return restored->rebuilt.is_exact ? restored->at_ms : restored->rebuilt.moment_ms;
}

bool backup_past_is_foreign(const struct backup_past *past) {
    return past->source.region != NULL &&
           strcmp(past->source.region, past->source.config->region) != 0;
}

/* A primary that is cut off or switched off does not learn that it has been replaced. Returns true
 * if no majority had answered it since `since_ms`, unless the running region shows that no member
 * has taken over. */
static bool may_have_been_deposed(const struct backup_past *past, const Redoubt__Group *group,
                                  const Redoubt__GroupLog *log, int64_t since_ms) {
    const Redoubt__Group *live =
        groups_find_id(past->live != NULL ? past->live->groups : NULL, group->id);
    size_t n_heard = 1;

    for (size_t i = 0; i < log->n_peers; i++) {
        n_heard += group_peer_is_voter(group, log->peers[i]) && log->peers[i]->heard_ms > since_ms;
    }
    return n_heard < group_majority(group->config) &&
           (live == NULL || live->epoch->number != group->epoch->number);
}

/* Returns an owned sentence if the backup has an older state of the group than its time suggests,
 * or NULL. The age counts from the restored time, because an absent site writes no log entries. */
static json_t *describe_lag(const struct backup_past *past, const Redoubt__Group *group) {
    const char *region = past->source.region, *primary = group->promised->region;
    const bool names_itself = strcmp(primary, region) == 0;
    const int64_t since_ms = backup_past_moment(past) - STALE_MS;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    char time[ISO_TIME];

    if (group_role(group, region, NULL) == GROUP_OUTSIDE ||
        view_group_log(past->view, group->id, &log) != OK || log == NULL) {
        return NULL;
    }
    if (names_itself && strcmp(group->epoch->region, region) == 0) {
        return may_have_been_deposed(past, group, log, since_ms)
                   ? json_sprintf(
                         "%s was out of contact as the primary of failover group %s, and lacks the "
                         "changes of any member that had taken over. Use another member's backups",
                         region, group->config->name)
                   : NULL;
    }
    iso_time(log->complete_ms, time);
    return log->complete_ms > since_ms
               ? NULL
               : json_sprintf("%s was behind in failover group %s, and may lack changes%s%s. Use "
                              "the backups of %s",
                              region, group->config->name, log->complete_ms > 0 ? " after " : "",
                              log->complete_ms > 0 ? time : "",
                              names_itself ? "another member" : primary);
}

/* A region outside the group of the identities copies them from the home, and does not store the
 * age of its copy. Returns an owned sentence for such a region, or NULL. */
static json_t *describe_copy(const struct backup_past *past) {
    Redoubt__Directory *directory = NULL;
    json_t *sentence =
        view_directory(past->view, &directory) == OK && directory != NULL &&
                directory->place != NULL && !directory->is_grouped
            ? json_sprintf("%s had only a copy of the identities, whose age is not known. If it "
                           "was out of contact at that time, use the backups of %s",
                           past->source.region, directory->home)
            : NULL;

    redoubt__directory__free_unpacked(directory, NULL);
    return sentence;
}

static void add_warning(json_t *warnings, json_t *sentence) {
    CHECK(sentence == NULL || json_array_append_new(warnings, sentence) == 0);
}

json_t *backup_past_warnings(const struct backup_past *past) {
    const struct restored *restored = &past->restored;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    json_t *warnings = json_array();

    if (restored->detour.damaged[0] != '\0') {
        CHECK(json_array_append_new(
                  warnings, json_sprintf("backup %s is damaged (%s). The same state was rebuilt "
                                         "from an earlier backup and the log.",
                                         restored->detour.damaged, restored->detour.why)) == 0);
    }
    if (restored->at_ms != REBUILD_LATEST && !restored->rebuilt.is_exact) {
        CHECK(json_array_append_new(
                  warnings, json_string("the backed-up log ends before the requested time, so the "
                                        "last changes before that time may be missing")) == 0);
    }
    const size_t n_groups =
        view_groups(past->view, &groups) == OK && groups != NULL ? groups->n_items : 0;

    for (size_t i = 0; i < n_groups; i++) {
        add_warning(warnings, describe_lag(past, groups->items[i]));
    }
    add_warning(warnings, past->reads_identities ? describe_copy(past) : NULL);
    return warnings;
}

void backup_past_print(struct cli *cli, const struct backup_past *past) {
    AUTO(json_text_release) json_t *warnings = backup_past_warnings(past);
    char moment[ISO_TIME];
    const json_t *warning;
    size_t i;

    out_text(cli, "region", past->source.region);
    out_member(cli, "moment_ms", json_integer(backup_past_moment(past)));
    if (!cli->is_json) {
        iso_time_ms(backup_past_moment(past), moment);
        print(stdout, "Region %s as it was at %s:\n", past->source.region, moment);
    }
    json_array_foreach(warnings, i, warning) {
        print(stderr, "redoubt: %s\n", json_string_value(warning));
    }
}

/* --- the running state --- */

void live_page_release(Redoubt__RestoreItems **page) {
    redoubt__restore_items__free_unpacked(*page, NULL);
    *page = NULL;
}

enum errc live_page_read(struct server *server, const char *section, const char *group,
                         const char *after, Redoubt__RestoreItems **ret, struct err *err) {
    AUTO(json_text_release)
    json_t *request = MEMBERS("section", section, "group", group, "after", after);
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(
        server, items_are_at_home(section) ? "ListRestorableIdentities" : "ListRestorableItems",
        request, &response, err);

    live_page_release(ret);
    *ret = code == OK ? items_decode(member_text(response, "document"), NULL) : NULL;
    return code != OK || *ret != NULL
               ? code
               : err_set(err, ERR_MALFORMED, "the server's list of %s is malformed", section);
}

enum errc backup_past_read_groups(struct backup_past *past, struct server *server,
                                  struct err *err) {
    return live_page_read(server, "groups", NULL, "", &past->live, err);
}

enum errc backup_past_read_since(struct backup_past *past, struct err *err) {
    const enum errc code = restored_read_since(&past->restored, past->source.repository,
                                               backup_past_moment(past), err);

    return code == OK ? hold_roots(past, err) : code;
}

enum errc backup_past_read_guards(struct backup_past *past, struct err *err) {
    if (past->restored.at_ms == REBUILD_LATEST) {
        return OK;
    }
    const enum errc code =
        restored_read_guards(&past->restored, past->source.repository, &past->later, err);

    return code == OK ? hold_roots(past, err) : code;
}

struct past_source backup_past_secrets(const struct backup_past *past) {
    const Redoubt__Groups *groups = past->live != NULL ? past->live->groups : NULL;

    return (struct past_source){.view = past->view,
                                .keyring = past->source.keyring,
                                .region = past->source.region,
                                .may_travel = groups != NULL || backup_past_is_foreign(past),
                                .groups = groups,
                                .later = &past->later,
                                .restores_settings = past->restores_settings};
}
