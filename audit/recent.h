/* Reads the lines of a trail's files from the newest back. One thread. */
#ifndef AUDIT_RECENT_H
#define AUDIT_RECENT_H

#include "audit/lines.h"

struct audit_recent;

/* Of what a server keeps at `path`, `files` at most; it may put one aside meanwhile. Returns owned;
 * NULL without memory. */
struct audit_recent *audit_recent_new(const char *path, unsigned files);
void audit_recent_free(struct audit_recent *recent); /* takes NULL too */
/* The line before the last one that was given, borrowed until the next call. False: that was the
 * first of all. */
MUSTCHECK bool audit_recent_line(struct audit_recent *recent, struct audit_line *ret);
/* Whether lines were left out, because a file could not be read. */
bool audit_recent_has_failed(const struct audit_recent *recent);

/* A position in the audit trail. It stays valid when log rotation renames the file. */
struct audit_position {
    uint32_t file; /* a hash of the file's inode and of its first line */
    uint64_t offset;
};
/* Returns the position of the start of the line that audit_recent_line returned last. */
struct audit_position audit_recent_position(const struct audit_recent *recent);
/* Makes the next line the one that ends at or before the position. Call it before the first line.
 * Returns false if the trail has no such file any more. */
MUSTCHECK bool audit_recent_seek(struct audit_recent *recent, struct audit_position position);

#endif
