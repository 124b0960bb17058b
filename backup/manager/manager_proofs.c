/* Verifies the newest backup periodically by restoring it into a scratch folder. */
#include "backup/manager/manager_internal.h"
#include "backup/manager/proof_process.h"
#include "backup/verify.h"
#include "base/crashpoint.h"
#include "base/disk_space.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"

#include <stdio.h>
#include <string.h>

enum {
    SCRATCH = 1024 + 32,
    FIRST_PAUSE_MS = 60 * 1000,
    LAST_PAUSE_MS = 24 * 60 * 60 * 1000,
};

static enum errc read_proven(struct backup_manager *manager, struct err *err) {
    struct backup_status *status = &manager->status;
    Redoubt__Proven *proven = NULL;
    const enum errc code = proven_read(manager->backups.repository, &proven, err);

    manager_lock(manager);
    status->proven_ms = proven != NULL ? proven->proven_ms : 0;
    (void)snprintf(status->proven, sizeof(status->proven), "%s",
                   proven != NULL && proven->backup != NULL ? proven->backup : "");
    manager_unlock(manager);
    redoubt__proven__free_unpacked(proven, NULL);
    return code;
}

static enum errc write_proven(struct backup_manager *manager, struct proof *proof, int64_t now_ms,
                              struct err *err) {
    Redoubt__Proven proven = REDOUBT__PROVEN__INIT;
    uint8_t bytes[PROVEN_MAX];
    struct buf record = {.data = bytes, .cap = sizeof(bytes)};

    proven.backup = proof->backup;
    proven.has_made_ms = proven.has_proven_ms = true;
    proven.made_ms = proof->made_ms;
    proven.proven_ms = now_ms;
    CHECK(redoubt__proven__get_packed_size(&proven) <= sizeof(bytes));
    record.len = redoubt__proven__pack(&proven, bytes);
    return repository_put(manager->backups.repository, PROVEN_OBJECT, &record, err);
}

/* The scratch store shares a disk with the node's own store, so check for free space first. */
static enum errc find_room(const struct backup_manager *manager, struct err *err) {
    struct node_status status = {.disk_free = UINT64_MAX};
    const uint64_t needed = 3 * manager->backups.bytes;
    char mount[PATH_MAX];

    node_status(manager->options.node, &status);
    return status.disk_free >= needed + manager->options.disk_reserve
               ? OK
               : err_set(err, ERR_DISK_FULL,
                         "there is too little room in %s to verify a backup by restoring it. Free "
                         "space on the disk mounted at %s",
                         manager->options.data, disk_mount_point(manager->options.data, mount));
}

/* A verification must not use up the node's disk reserve, or keep keys after the node is sealed. */
void manager_watch_proof(struct backup_manager *manager) {
    struct node_status status = {.disk_free = UINT64_MAX};

    node_status(manager->options.node, &status);
    if (status.disk_free < manager->options.disk_reserve ||
        keyring_is_sealed(manager->options.keyring)) {
        atomic_store(&manager->is_interrupted, true);
    }
}

static enum errc find_scratch(const struct backup_manager *manager, char ret[SCRATCH],
                              struct err *err) {
    return snprintf(ret, SCRATCH, "%s/backup-proof", manager->options.data) < SCRATCH
               ? OK
               : err_set(err, ERR_IO, "the path of the data folder is too long");
}

enum errc manager_remove_proof(const struct backup_manager *manager, struct err *err) {
    char scratch[SCRATCH];
    enum errc code = find_scratch(manager, scratch, err);

    return code == OK ? folder_remove(scratch, err) : code;
}

/* The child process gets a copy of the root keys when it starts. If the root key changes later, the
 * child cannot decrypt new objects. The verification then counts as interrupted rather than failed,
 * and is repeated. */
static enum errc verify_in_child(struct backup_manager *manager,
                                 const struct verify_options *options, struct proof *ret,
                                 struct err *err) {
    uint8_t before[KEYRING_ROOTS][KEYRING_ROOT_ID] = {{0}};
    uint8_t after[KEYRING_ROOTS][KEYRING_ROOT_ID] = {{0}};
    size_t in_force;
    struct err ignored;
    enum errc code;

    (void)keyring_roots(options->keyring, before, &in_force);
    code = proof_process_run(&manager->options, options, ret, err);
    (void)keyring_roots(options->keyring, after, &in_force);
    if (memcmp(before, after, sizeof(before)) != 0) {
        atomic_store(&manager->is_interrupted, true);
    }
    (void)!folder_remove(options->scratch, &ignored); /* a killed child leaves this folder */
    return code;
}

static enum errc prove(struct backup_manager *manager, struct proof *ret, struct err *err) {
    char scratch[SCRATCH];
    const struct verify_options options = {
        .repository = manager->backups.repository,
        .region = manager->options.region,
        .keyring = manager->options.keyring,
        .scratch = scratch,
        .backup = manager->backups.newest,
        .is_cancelled = &manager->is_interrupted,
    };
    enum errc code = find_scratch(manager, scratch, err);

    if (code == OK) {
        code = folder_remove(scratch, err); /* a killed process may have left this folder */
    }
    if (code == OK) {
        code = find_room(manager, err);
    }
    if (code != OK) {
        return code;
    }
    return manager->options.program != NULL ? verify_in_child(manager, &options, ret, err)
                                            : backup_verify(&options, ret, err);
}

static void note(struct backup_manager *manager, const struct proof *proof, int64_t now_ms,
                 const struct err *err) {
    struct backup_status *status = &manager->status;

    manager_lock(manager);
    manager->is_broken = manager->is_broken || manager->backups.is_bad;
    status->proof_error[0] = '\0';
    if (err != NULL) {
        manager_note(status->proof_error, err);
    } else {
        (void)snprintf(status->proven, sizeof(status->proven), "%s", proof->backup);
        status->proven_ms = now_ms;
    }
    manager_unlock(manager);
}

/* Handles a failed verification. If this is the first failure in a row and it shows damage, setting
 * `is_bad` causes a new log series and a full backup, which is verified at once. The intact parts
 * of the old series stay in the target. */
static void fail(struct backup_manager *manager, enum errc code, const struct err *err) {
    struct manager_backups *backups = &manager->backups;
    const bool is_bad = object_is_damaged(code);

    if (atomic_load(&manager->is_interrupted) || keyring_is_sealed(manager->options.keyring)) {
        return; /* an interrupted verification says nothing about the backup, and is repeated */
    }
    LOG_ERROR("backup.proof_failed", F_STR("target", manager->options.target),
              F_STR("backup", backups->newest), F_STR("error", err->message));
    metric_add_at(METRIC_BACKUP_PROOFS, METRIC_OUTCOME_FAILED, 1);
    if (is_bad && backups->proof_pause_ms == 0) {
        backups->is_bad = true;
    }
    note(manager, NULL, 0, err);
    (void)manager_pause(&backups->proof_pause_ms, FIRST_PAUSE_MS, LAST_PAUSE_MS);
    backups->proof_next_ms =
        world_mono_ms(manager->options.world) + (backups->is_bad ? 0 : backups->proof_pause_ms);
}

static void succeed(struct backup_manager *manager, struct proof *proof) {
    const int64_t now_ms = manager_date_now(manager);
    struct err err;

    manager->backups.proof_pause_ms = 0;
    note(manager, proof, now_ms, NULL);
    LOG_INFO("backup.proven", F_STR("backup", proof->backup), F_U64("secrets", proof->secrets),
             F_U64("values", proof->values));
    metric_add_at(METRIC_BACKUP_PROOFS, METRIC_OUTCOME_OK, 1);
    CRASHPOINT(BACKUP_PROVEN);
    /* Only the leader records the result in the target. If that write fails, the next leader merely
     * repeats the verification. */
    if (node_is_current_leader(manager->options.node) &&
        write_proven(manager, proof, now_ms, &err) != OK) {
        LOG_WARN("backup.proof_unnoted", F_STR("error", err.message));
    }
    manager->backups.proof_next_ms =
        world_mono_ms(manager->options.world) + LIMIT_TARGET_REWRITE_MS;
}

/* Returns false if a backup job is queued, because jobs take priority over verification. */
static bool begin(struct backup_manager *manager) {
    bool has_job = false;

    manager_lock(manager);
    for (size_t i = 0; i < ARRAY_LEN(manager->jobs); i++) {
        has_job = has_job || (manager->jobs[i].job.id != 0 && manager->jobs[i].job.begun_ms == 0);
    }
    manager->status.is_proving = !has_job;
    atomic_store(&manager->is_interrupted, manager->is_stopping);
    manager_unlock(manager);
    return !has_job;
}

void manager_prove(struct backup_manager *manager) {
    struct manager_backups *backups = &manager->backups;
    struct proof proof;
    struct err err;
    enum errc code;

    if (manager->options.verify_interval_ms == 0 || backups->newest[0] == '\0' ||
        world_mono_ms(manager->options.world) < backups->proof_next_ms) {
        return;
    }
    if (!backups->is_proof_known) {
        if (read_proven(manager, &err) != OK) {
            backups->proof_next_ms = world_mono_ms(manager->options.world) + FIRST_PAUSE_MS;
            return;
        }
        backups->is_proof_known = true;
        /* The former leader may have just written PROVEN_OBJECT, so wait before rewriting it. */
        if (manager->status.proven_ms != 0) {
            backups->proof_next_ms =
                world_mono_ms(manager->options.world) + LIMIT_TARGET_REWRITE_MS;
            return;
        }
    }
    /* Only this thread writes `proven_ms`, so reading it needs no lock. */
    if (!manager_is_due(manager, manager->status.proven_ms, manager->options.verify_interval_ms) ||
        !begin(manager)) {
        return;
    }
    code = prove(manager, &proof, &err);
    manager_lock(manager);
    manager->status.is_proving = false;
    manager_unlock(manager);
    if (code != OK) {
        fail(manager, code, &err);
    } else {
        succeed(manager, &proof);
    }
}
