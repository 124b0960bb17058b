/* Holds this node's doubt about its region (replication/groups/doubt.h). The job RECOVERY
 * (jobs/recovery_keeper.h) advances it, and publishes the result in service->doubts. Any thread may
 * call these functions. */
#ifndef API_SERVING_RECOVERY_H
#define API_SERVING_RECOVERY_H

#include "api/request.h"
#include "api/serving/verdict.h"
#include "replication/groups/doubt.h"

#include <pthread.h>

#define RECOVERY_PATH "/v1/groups/doubt"

struct recovery {
    pthread_mutex_t lock; /* protects the following members */
    struct doubt doubt;
    char owing[SERVING_SENTENCE]; /* the result of doubt_list_owing */
};

/* Reads the doubt's file. Call this before the node starts. Returns owned, or NULL if memory runs
 * out. */
struct recovery *recovery_new(const struct service *service);
void recovery_free(struct recovery *recovery);

struct doubt *recovery_lock(const struct service *service);
void recovery_unlock(const struct service *service);

/* These two functions record a peer's message in the doubt, and wake the job RECOVERY. `service` is
 * a struct service. */
void recovery_note_answer(const void *service, const char *peer, const char *protected_names);
void recovery_note_claim(const struct service *service, const char *claimant);

/* Returns true if this region is a newcomer, and a request that is signed for `region` should go to
 * the member `out` instead, because `region` has not answered. */
bool recovery_find_sponsor(const struct service *service, const char *region,
                           char out[REGION_TEXT]);

/* Serves RECOVERY_PATH, by which a follower gets its leader's doubt. */
void recovery_handle(struct exchange *exchange, const struct service *service);

#endif
