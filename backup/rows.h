/* Writes and reads the layers of a backup, which are pages of rows in key order (FORMAT.md). A
 * layer holds the changed records and, separately, a digest of each record. The next backup uses
 * the digests to find changes without downloading the records. */
#ifndef BACKUP_ROWS_H
#define BACKUP_ROWS_H

#include "backup/backup.pb-c.h"
#include "backup/repository.h"
#include "storage/engine/key.h"

#include <stdbool.h>
#include <stdint.h>

enum row_kind { ROW_RECORDS, ROW_DIGESTS };

struct row {
    const uint8_t *key; /* both pointers are borrowed */
    size_t key_len;
    const uint8_t *value; /* NULL: the row deletes this key from the earlier layers */
    size_t len;
};

/* The members are private. The struct is public only so that callers can embed it. */
struct row_writer {
    struct repository *repository;
    const char *layer; /* borrowed */
    enum row_kind kind;
    uint32_t pages;
    uint64_t rows, bytes;
    struct buf page;
    struct key last;
};
void row_writer_init(struct row_writer *writer, struct repository *repository, const char *layer,
                     enum row_kind kind);
/* Add rows in ascending key order. Each full page is sent to the target. */
MUSTCHECK enum errc row_writer_add(struct row_writer *writer, const struct row *row,
                                   struct err *err);
/* Sends the last page. The uploads are complete after repository_end_sending. */
MUSTCHECK enum errc row_writer_end(struct row_writer *writer, struct err *err);
void row_writer_fini(struct row_writer *writer);

/* Merges several layers into one state. The newest row of each key wins, and deleted rows are
 * skipped. One page of each layer is held in memory. */
struct row_merge;
/* Borrows `layers`. Returns owned, or NULL if memory runs out. */
struct row_merge *row_merge_new(struct repository *repository, Redoubt__BackupLayer *const *layers,
                                size_t n, enum row_kind kind);
/* *ret_row is valid until the next call, and NULL after the last row. Returns
 * ERR_RESOURCE_NOT_FOUND if a page is missing, and ERR_CORRUPT if a page is damaged. */
MUSTCHECK enum errc row_merge_next(struct row_merge *merge, const struct row **ret_row,
                                   struct err *err);
void row_merge_free(struct row_merge *merge);

void layer_folder(char out[TARGET_NAME], const char *layer);
void layer_page(char out[TARGET_NAME], const char *layer, enum row_kind kind, uint32_t page);

#endif
