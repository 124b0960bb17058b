/* A target stores backups in a folder or an S3 bucket. An object's name consists of parts that are
 * separated by '/'. Writes are atomic: a reader sees either the old or the new content. All
 * functions block. Use from one thread at a time. */
#ifndef BACKUP_TARGET_TARGET_H
#define BACKUP_TARGET_TARGET_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Each part of a name consists of letters, digits, '.', '-' and '_'. */
enum { TARGET_NAME = 255 };

struct target;

struct target_options {
    /* A folder, or s3://BUCKET[/PREFIX][?PARAMETERS] (s3_place.h). */
    const char *place;
    const char *credentials; /* path of the S3 credentials; NULL or "": use the environment */
    bool is_keys_only;       /* a stored setting names `credentials` (net/aws/credential_fetch.h) */
    const atomic_bool *is_cancelled; /* borrowed; cancels blocking calls; may be NULL */
    bool must_exist;                 /* opening fails if the folder does not exist */
    bool uses_worker;                /* a folder is accessed by a child process (folder_worker.h) */
};

/* Writes nothing to the target. The caller owns *ret. Returns ERR_INVALID_PARAMETER if the location
 * or the credentials are invalid. */
MUSTCHECK enum errc target_open(const struct target_options *options, struct target **ret,
                                struct err *err);
/* Accepts NULL. */
void target_close(struct target *target);

/* The functions below retry transient failures. They fail with ERR_UNAVAILABLE, ERR_ACCESS_DENIED
 * or ERR_IO, and a message that names the target. */
MUSTCHECK enum errc target_put(struct target *target, const char *name, const void *data,
                               size_t len, struct err *err);
/* Appends the object to `ret`. Returns ERR_RESOURCE_NOT_FOUND if the object does not exist, and
 * ERR_CORRUPT if the object exceeds the buffer's cap. */
MUSTCHECK enum errc target_get(struct target *target, const char *name, struct buf *ret,
                               struct err *err);
/* Removing an object that does not exist succeeds. */
MUSTCHECK enum errc target_remove(struct target *target, const char *name, struct err *err);

/* Lists the direct children of `folder`, which is "" or ends with '/', in order of name. The names
 * of subfolders end with '/', and empty subfolders may or may not appear. Invalid names are
 * skipped. A missing folder counts as empty. The callback borrows the name and returns false to
 * stop. */
typedef bool target_list_fn(void *arg, const char *name);
MUSTCHECK enum errc target_list(struct target *target, const char *folder, target_list_fn *each,
                                void *arg, struct err *err);

/* Checks that objects can be stored in `folder`, which ends with '/'. For a folder target, the
 * check writes nothing. For a bucket, it writes, reads and removes a small object. */
MUSTCHECK enum errc target_check(struct target *target, const char *folder, struct err *err);

/* Each kind of target implements these operations. The rest of this header is private to
 * backup/target/. */
struct target_kind {
    enum errc (*put)(struct target *target, const char *name, const void *data, size_t len,
                     struct err *err);
    enum errc (*get)(struct target *target, const char *name, struct buf *ret, struct err *err);
    enum errc (*remove)(struct target *target, const char *name, struct err *err);
    enum errc (*list)(struct target *target, const char *folder, target_list_fn *each, void *arg,
                      struct err *err);
    enum errc (*check)(struct target *target, const char *folder, struct err *err);
    void (*close)(struct target *target);
};
struct target {
    const struct target_kind *kind;
    uint64_t put_retries; /* how often a put was retried */
};
enum errc folder_target_open(const struct target_options *options, struct target **ret,
                             struct err *err);
enum errc s3_target_open(const struct target_options *options, struct target **ret,
                         struct err *err);
MUSTCHECK bool target_part_is_valid(const char *part, size_t len);

#endif
