/* Keeps the node's struct public_endpoint up to date, and takes the node out of service while
 * clients would refuse its certificate. Main thread. */
#ifndef SERVER_ENDPOINT_KEEPER_H
#define SERVER_ENDPOINT_KEEPER_H

#include "server/subsystems.h"

/* Publishes the present state, and returns true if the URLs or the authorities have changed. `view`
 * has the stored settings. It is NULL while those cannot be read, and only the first call then has
 * an effect. */
bool endpoint_keeper_update(struct parts *parts, const struct view *view);

/* The admit_cb of struct certificates. Its argument is the parts. */
enum errc endpoint_keeper_admit(void *arg, const char *cert_path, struct err *err);

#endif
