/* Finds the security-relevant changes that a point-in-time restore undoes, by reading the log after
 * the restored time. The comment on each `since_kind` describes the effect of the restore. */
#ifndef BACKUP_SINCE_H
#define BACKUP_SINCE_H

#include "backup/repository.h"
#include "storage/engine/engine.h"

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

enum since_kind {
    SINCE_DELETED,     /* a deleted access key, user, role or policy is valid again */
    SINCE_DISABLED,    /* a disabled access key is valid again */
    SINCE_CHANGED,     /* a user, role or policy has its former permissions again */
    SINCE_SESSIONS,    /* sessions that were ended are valid again */
    SINCE_SIGNED_OUT,  /* sessions that were signed out are valid again */
    SINCE_KEY_DELETED, /* a deleted KMS key exists again */
    SINCE_KEY_MADE,    /* a new KMS key is lost, with everything that it encrypted */
    SINCE_ROTATED,     /* a rotated secret has an outdated password */
    SINCE_REKEYED,     /* the keys that `redoubt rekey` has replaced are in use again */
    SINCE_KINDS
};

struct since_item {
    enum since_kind kind;
    /* A directory entry's name (storage/directory.h), "kms-key/ACCOUNT/ID",
     * "secret/ACCOUNT/NAME", or "sign-out/ID" with the unique id of a user or role. */
    char *name;
    /* An access key was inactive in the end or when it was deleted, or all sessions of a user were
     * signed out. */
    bool is_withdrawn;
};

struct since {
    struct since_item *items; /* owned; sorted by kind and name */
    size_t n;
    bool is_cut; /* the list is incomplete, because there were too many changes */
};

struct since_options {
    struct repository *repository; /* all pointers are borrowed */
    struct engine *engine;         /* holds the restored state */
    const char *series;            /* the series of the restored state */
    uint64_t index;                /* the last applied entry of the restored state */
    /* in series newer than `series`, only entries dated after this time are examined */
    int64_t moment_ms;
    int64_t now_ms; /* sign-outs that have expired by this time are not reported */
};

/* Call since_free on *ret, even after an error. If a part of the log is unreadable, *ret still
 * holds the changes found before that part. */
MUSTCHECK enum errc since_read(const struct since_options *options, struct since *ret,
                               struct err *err);
void since_free(struct since *since);

struct since_reader {
    bool (*wants)(uint16_t type);
    /* Borrows the decoded command. `date_ms` is the date of its log entry. */
    void (*each)(void *arg, uint16_t type, const ProtobufCMessage *command, int64_t date_ms);
    void *arg;
};

/* Passes the wanted commands after the restored state to the reader, in the order of the log. It
 * stops at the first part of the log that is unreadable, and returns that error. */
MUSTCHECK enum errc since_each_command(const struct since_options *options,
                                       const struct since_reader *reader, struct err *err);

#endif
