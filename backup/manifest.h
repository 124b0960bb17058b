/* Lists, reads and writes manifests. A manifest (backup.proto) names the layers of one backup, and
 * is written after all of these layers are in the target. */
#ifndef BACKUP_MANIFEST_H
#define BACKUP_MANIFEST_H

#include "backup/backup.pb-c.h"
#include "backup/repository.h"

/* A sorted list of names in the format of numbered_name (repository.h). */
struct name_list {
    char (*names)[NUMBERED_NAME]; /* owned */
    size_t n, room;
};
/* Lists the numbered names in a folder of the repository, and ignores other names. */
MUSTCHECK enum errc name_list_read(struct repository *repository, const char *folder,
                                   struct name_list *ret, struct err *err);
void name_list_free(struct name_list *list);
/* Returns the number for the next name: one more than the highest number in the list. */
uint64_t name_list_next(const struct name_list *list);
/* Returns the position of `name`, or list->n if the list lacks it. */
size_t name_list_find(const struct name_list *list, const char *name);
/* Returns the position after the last name dated at or before `at_ms`, or 0. The list is sorted by
 * sequence number, so its dates may be out of order after a clock jump. */
size_t name_list_until(const struct name_list *list, int64_t at_ms);

#define BACKUPS_FOLDER "backups/"

/* Free *ret with redoubt__backup__free_unpacked. Returns the errors of repository_get. */
MUSTCHECK enum errc backup_read(struct repository *repository, const char *name,
                                Redoubt__Backup **ret, struct err *err);
MUSTCHECK enum errc backup_write(struct repository *repository, const char *name,
                                 const Redoubt__Backup *backup, struct err *err);
/* Returns the size of all the backup's layers, including layers shared with earlier backups. */
uint64_t backup_bytes(const Redoubt__Backup *backup);
void backup_object(char out[TARGET_NAME], const char *name);

#endif
