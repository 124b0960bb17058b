/* Finds changes of secrets by polling, for a watch whose server offers no change feed. A change
 * that is undone between two polls goes unnoticed. */
#ifndef SERVER_APP_SECRET_POLL_H
#define SERVER_APP_SECRET_POLL_H

#include "server/app/app_client.h"

/* Reads the present states. `selection` has the member SecretIdList or Prefix of WatchSecrets.
 * `former` is the previous result, or NULL. The caller owns *ret, which holds no values. A list
 * fails with a refusal only if all its secrets are refused. */
MUSTCHECK enum errc secret_poll(struct app_client *client, const json_t *selection,
                                const json_t *former, const atomic_bool *is_cancelled, json_t **ret,
                                struct err *err);

/* Returns the differences between two results as the member Changes of WatchSecrets. The caller
 * owns the array, which is NULL if memory runs out. */
json_t *secret_poll_changes(const json_t *former, const json_t *present);

#endif
