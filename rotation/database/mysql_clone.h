/* Keeps the second of two alternating MySQL or MariaDB users equal to the first. Each time
 * NAME_clone gets a password, it also gets exactly the grants, roles, limits, TLS requirements,
 * password rules and authentication plugins of NAME. Nothing is ever copied back to NAME. */
#ifndef ROTATION_DATABASE_MYSQL_CLONE_H
#define ROTATION_DATABASE_MYSQL_CLONE_H

#include "rotation/database/database_driver.h"

/* Implements `give` of struct database_driver. */
enum database_outcome mysql_clone_give(struct database_session *master,
                                       const struct database_secret *next,
                                       const struct database_session *current);

#endif
