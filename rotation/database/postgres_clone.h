/* Keeps the second of two alternating PostgreSQL users equal to the first.
 *
 * The second user is a member of the first and inherits its privileges. PostgreSQL passes on
 * neither role attributes nor settings to a member, so they are copied each time the second user
 * gets a password. Nothing is ever copied back to the first user. */
#ifndef ROTATION_DATABASE_POSTGRES_CLONE_H
#define ROTATION_DATABASE_POSTGRES_CLONE_H

#include "rotation/database/database_driver.h"

/* Prepares the database user that `next` names for its new password, in the open transaction of
 * `master`. The caller must not commit unless the outcome is DATABASE_DONE. */
enum database_outcome postgres_prepare_next(struct database_session *master,
                                            const struct database_secret *next,
                                            const struct database_session *current);

#endif
