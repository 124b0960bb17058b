/* Reads the state of this region's failover groups (api/status/group_summary.h). Any thread may
 * call these functions. */
#ifndef API_STATUS_GROUP_READ_H
#define API_STATUS_GROUP_READ_H

#include "api/status/group_summary.h"
#include "storage/groups/groups.h"

/* The numbers of conflicts by group. If more groups have conflicts than fit, the remaining groups
 * are counted once the conflicts of the first groups have been resolved. */
struct group_conflicts {
    struct {
        char name[LIMIT_GROUP_NAME + 1];
        uint64_t count;
    } groups[LIMIT_GROUPS];
    size_t n;
};

/* Reads every conflict, so it must not run on a worker thread. */
MUSTCHECK enum errc group_conflicts_count(struct engine *engine, struct group_conflicts *ret);

/* Returns the stamp up to which the member has received the change log. `peer` may be NULL. */
uint64_t group_member_cursor(const Redoubt__GroupPeer *peer);
/* Describes another member of a group whose primary is this region. */
MUSTCHECK enum errc group_member_summary_read(const struct view *view, const Redoubt__Group *group,
                                              const Redoubt__GroupLog *log,
                                              const Redoubt__GroupMember *member, int64_t now_ms,
                                              struct group_member_summary *ret);

/* Returns a GROUP_BY_ word for the region's last takeover, or NULL if none is recorded. */
const char *group_cause_word(const Redoubt__GroupLog *log);

/* The caller frees *ret, also after an error. *ret is NULL if there is nothing to report. */
MUSTCHECK enum errc group_summaries_read(struct engine *engine,
                                         const struct group_conflicts *conflicts, int64_t now_ms,
                                         struct group_summary **ret, size_t *ret_n);

/* Replaces the metrics of all groups. Only a metrics collector may call this function. */
void group_metrics_set(const struct group_summary *reports, size_t n);

MUSTCHECK enum errc group_summary_of_identities(struct engine *engine, int64_t now_ms,
                                                struct identities_summary *ret);

#endif
