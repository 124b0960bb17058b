#include "backup/verify.h"

#include "backup/rebuild.h"
#include "base/crashpoint.h"
#include "base/folder.h"
#include "storage/vault.h"
#include "storage/view.h"

#include <inttypes.h>
#include <string.h>

struct verify {
    const struct verify_options *options;
    struct view *view;
    struct proof *ret;
    const char *account;
    struct err *err;
    enum errc code;
};

enum errc proven_read(struct repository *repository, Redoubt__Proven **ret, struct err *err) {
    struct buf record;
    enum errc code;

    buf_init(&record, PROVEN_MAX);
    code = repository_get(repository, PROVEN_OBJECT, &record, err);
    *ret = code == OK ? redoubt__proven__unpack(NULL, record.len, record.data) : NULL;
    buf_fini(&record);
    return object_is_unreadable(code) ? OK : code;
}

static bool was_cancelled(const struct verify *verify) {
    const atomic_bool *is_cancelled = verify->options->is_cancelled;

    return is_cancelled != NULL && atomic_load(is_cancelled);
}

static enum errc open_value(struct verify *verify, const struct vault_place *place,
                            const Redoubt__Sealed *sealed) {
    struct secret value = {NULL, 0};
    bool has_key = false;
    enum errc code =
        vault_open(verify->options->keyring, verify->view, place, sealed, &value, verify->err);

    secret_fini(&value);
    if (code == OK) {
        verify->ret->values++;
        return OK;
    }
    if (code == ERR_DECRYPTION_FAILURE) {
        code = vault_has_key(verify->view, place->account, sealed, &has_key);
        if (code == OK && !has_key) {
            verify->ret->closed++;
            return OK;
        }
        code = ERR_CORRUPT;
    }
    return err_set(verify->err, code, "a value of secret %s in account %s cannot be decrypted",
                   place->name, place->account);
}

static enum errc open_version(struct verify *verify, const Redoubt__Secret *secret,
                              const char *version_id) {
    const struct vault_place place = {.region = verify->options->region,
                                      .account = verify->account,
                                      .name = secret->name,
                                      .suffix = secret->suffix,
                                      .version_id = version_id};
    Redoubt__Sealed *sealed = NULL;
    enum errc code = view_value(verify->view, verify->account, secret->name, version_id, &sealed);

    if (code != OK) {
        return err_set(verify->err, code, "cannot read a secret value from the restored backup: %s",
                       errc_sentence(code));
    }
    if (sealed != NULL) { /* a replica may not have received the value yet */
        code = open_value(verify, &place, sealed);
        redoubt__sealed__free_unpacked(sealed, NULL);
    }
    return code;
}

static bool open_secret(void *arg, const Redoubt__Secret *secret) {
    struct verify *verify = arg;

    if (was_cancelled(verify)) {
        verify->code = err_set(verify->err, ERR_UNAVAILABLE, "the verification was cancelled");
    }
    for (size_t i = 0; verify->code == OK && i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind) {
            verify->code = open_version(verify, secret, secret->versions[i]->id);
        }
    }
    verify->ret->secrets++;
    return verify->code == OK;
}

static bool open_account(void *arg, const char *account) {
    struct verify *verify = arg;
    enum errc code;

    verify->account = account;
    code = view_each_secret(verify->view, account, 0, open_secret, verify);
    if (verify->code == OK && code != OK) {
        verify->code = err_set(verify->err, code, "cannot read the secrets of the restored backup");
    }
    return verify->code == OK;
}

static enum errc open_values(struct verify *verify, struct engine *engine) {
    enum errc code;

    verify->view = view_new(engine);
    if (verify->view == NULL) {
        return err_default(verify->err, ERR_NO_MEMORY);
    }
    code = view_each_account(verify->view, "", open_account, verify);
    view_free(verify->view);
    return verify->code != OK ? verify->code
           : code == OK
               ? OK
               : err_set(verify->err, code, "cannot read the accounts of the restored backup");
}

/* Finds the previous backup of the same series. `ret` is "" if there is none. */
static enum errc find_before(const struct verify *verify, const Redoubt__Backup *backup,
                             char ret[NUMBERED_NAME], struct err *err) {
    struct repository *repository = verify->options->repository;
    Redoubt__Backup *before = NULL;
    struct name_list list;
    enum errc code = name_list_read(repository, BACKUPS_FOLDER, &list, err);
    const size_t at = name_list_find(&list, verify->ret->backup);

    ret[0] = '\0';
    if (code == OK && at > 0 && at < list.n && backup->series != NULL) {
        code = backup_read(repository, list.names[at - 1], &before, err);
        /* If the previous backup needs a root key that is no longer available, ignore it. */
        code = code == ERR_CRYPTO ? OK : code;
        if (before != NULL && before->series != NULL &&
            strcmp(before->series, backup->series) == 0 && before->index < backup->index) {
            memcpy(ret, list.names[at - 1], NUMBERED_NAME);
        }
        redoubt__backup__free_unpacked(before, NULL);
    }
    name_list_free(&list);
    return code;
}

static enum errc compare(const Redoubt__Backup *backup, const char *before,
                         const struct rebuilt *rebuilt, struct err *err) {
    struct view *view = view_new(rebuilt->engine);
    uint64_t hash = 0;
    enum errc code = view == NULL ? ERR_NO_MEMORY : view_state_hash(view, &hash);

    view_free(view);
    if (code != OK) {
        return err_set(err, code, "cannot read the restored state: %s", errc_sentence(code));
    }
    if (rebuilt->index != backup->index) {
        return err_set(err, ERR_CORRUPT,
                       "the log after backup %s ends at entry %" PRIu64
                       ", but the next backup was taken at entry %" PRIu64,
                       before, rebuilt->index, backup->index);
    }
    return hash == backup->state_hash ? OK
                                      : err_set(err, ERR_CORRUPT,
                                                "replaying the log on backup %s gives a state that "
                                                "differs from the next backup",
                                                before);
}

/* Handles a log that ends before the backup. That is harmless if the region stopped before it had
 * sent the rest, and sets `log_end_ms`. If the server has verified the backup, the log was once
 * complete, so the missing part counts as damage. */
static enum errc excuse_short_log(struct verify *verify, const struct rebuilt *rebuilt,
                                  struct err *err) {
    Redoubt__Proven *proven = NULL;
    const enum errc code = proven_read(verify->options->repository, &proven, err);

    if (code == OK && (proven == NULL || proven->backup == NULL ||
                       strcmp(proven->backup, verify->ret->backup) < 0)) {
        verify->ret->log_end_ms = rebuilt->moment_ms;
    }
    redoubt__proven__free_unpacked(proven, NULL);
    return code;
}

/* Checks that the previous backup plus the log yields the same state as this backup. */
static enum errc prove_log(struct verify *verify, const Redoubt__Backup *backup, struct err *err) {
    char before[NUMBERED_NAME];
    const struct rebuild_options options = {.repository = verify->options->repository,
                                            .region = verify->options->region,
                                            .path = verify->options->scratch,
                                            .at_ms = REBUILD_LATEST,
                                            .backup = before,
                                            .until_index = backup->index,
                                            .is_cancelled = verify->options->is_cancelled};
    struct rebuilt rebuilt;
    struct err ignored;
    enum errc code = find_before(verify, backup, before, err);

    if (code != OK || before[0] == '\0') {
        return code;
    }
    code = state_rebuild(&options, &rebuilt, err);
    if (code != OK) {
        return code;
    }
    if (rebuilt.index < backup->index && verify->options->may_lack_log) {
        code = excuse_short_log(verify, &rebuilt, err);
    }
    if (code == OK && verify->ret->log_end_ms == 0) {
        code = compare(backup, before, &rebuilt, err);
        verify->ret->is_log_proven = code == OK;
    }
    engine_close(rebuilt.engine);
    (void)!folder_remove(options.path, &ignored);
    return code;
}

enum errc backup_verify(const struct verify_options *options, struct proof *ret, struct err *err) {
    struct verify verify = {.options = options, .ret = ret, .err = err};
    const struct rebuild_options rebuild = {.repository = options->repository,
                                            .region = options->region,
                                            .path = options->scratch,
                                            .at_ms = REBUILD_LATEST,
                                            .backup = options->backup,
                                            .is_cancelled = options->is_cancelled};
    Redoubt__Backup *backup = NULL;
    struct rebuilt rebuilt;
    struct err ignored;
    enum errc code;

    *ret = (struct proof){.secrets = 0};
    code = state_rebuild(&rebuild, &rebuilt, err);
    if (code != OK) {
        return code;
    }
    CRASHPOINT(BACKUP_RESTORED);
    memcpy(ret->backup, rebuilt.backup, NUMBERED_NAME);
    ret->made_ms = rebuilt.backup_ms;
    ret->moment_ms = rebuilt.moment_ms;
    if (options->hold_roots != NULL) {
        code = options->hold_roots(options->hold_roots_arg, rebuilt.engine, err);
    }
    if (code == OK) {
        code = open_values(&verify, rebuilt.engine);
    }
    engine_close(rebuilt.engine);
    (void)!folder_remove(options->scratch, &ignored);
    if (code == OK) {
        code = backup_read(options->repository, ret->backup, &backup, err);
    }
    if (code == OK) {
        code = prove_log(&verify, backup, err);
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return code;
}
