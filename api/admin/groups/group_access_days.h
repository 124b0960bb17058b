/* The operation StoreAccessDays stores the days on which another member of a failover group has
 * read the group's secrets (jobs/access_day_sender.h). */
#ifndef API_ADMIN_GROUPS_GROUP_ACCESS_DAYS_H
#define API_ADMIN_GROUPS_GROUP_ACCESS_DAYS_H

/* The member "document" of the request is a SecretsTouch. */
#define ACCESS_DAYS_PATH "/v1/groups/access-days"

#endif
