/* Reads the lines of the audit files backwards, newest first. Use from one thread. */
#ifndef AUDIT_RECENT_H
#define AUDIT_RECENT_H

#include "audit/lines.h"

struct audit_recent;

/* Reads the audit file `path` and its rotated predecessors, at most `files` in all. The server may
 * rotate the files meanwhile. The caller owns the result, which is NULL if memory runs out. */
struct audit_recent *audit_recent_new(const char *path, unsigned files);
void audit_recent_free(struct audit_recent *recent); /* accepts NULL */
/* Gets the next older line, which is valid until the next call. Returns false after the oldest. */
MUSTCHECK bool audit_recent_line(struct audit_recent *recent, struct audit_line *ret);
/* Returns whether lines were left out because a file could not be read. */
bool audit_recent_has_failed(const struct audit_recent *recent);

/* A position in the audit trail. It stays valid when log rotation renames the file. */
struct audit_position {
    uint32_t file; /* a hash of the file's inode and of its first line */
    uint64_t offset;
};
/* Returns the position of the start of the line that audit_recent_line returned last. */
struct audit_position audit_recent_position(const struct audit_recent *recent);
/* Seeks so that the next line returned is the last one before `position`. Call this before reading
 * any line. Returns false if the position's file no longer exists. */
MUSTCHECK bool audit_recent_seek(struct audit_recent *recent, struct audit_position position);

#endif
