/* Finds the region in which identities change. The functions may be called on any thread. */
#ifndef API_IDENTITY_HOME_H
#define API_IDENTITY_HOME_H

#include "api/request.h"
#include "storage/directory.h"

struct identity_home {
    char region[LIMIT_REGION_NAME + 1]; /* "" if this region is the home */
    bool is_moved;                      /* a command has chosen the home */
    bool is_moving;                     /* this region has not seen the new home take over yet */
    bool is_grouped;                    /* this region is in the group of the identities */
    bool keeps_deactivations;           /* see directory_keeps_deactivations() */
};

MUSTCHECK enum errc identity_home_find(const struct service *service, struct identity_home *ret);
/* Sets the refusal of a change that can be repeated when the move is over. */
enum errc identity_home_is_moving(const struct identity_home *home, struct err *err);
/* The home region, where that is another one; "": it is this one. */
MUSTCHECK enum errc identity_home_elsewhere(const struct service *service, char *out, size_t size);

#endif
