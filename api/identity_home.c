#include "api/identity_home.h"

#include <stdio.h>
#include <string.h>

/* The state says it; before it does, the settings, by which it is about to: what changes here until
 * then would be lost. */
static const char *home_of(const struct service *service, const Redoubt__Directory *directory) {
    if (directory != NULL &&
        (directory_move(directory) != NULL || strcmp(directory->home, service->region) != 0)) {
        return directory->home;
    }
    return service->identity_home != NULL ? service->identity_home : service->region;
}

enum errc identity_home_find(const struct service *service, struct identity_home *ret) {
    struct view *view = view_new(service->engine);
    Redoubt__Directory *directory = NULL;
    enum errc code = view == NULL ? ERR_NO_MEMORY : view_directory(view, &directory);

    *ret = (struct identity_home){.is_moved = directory_move(directory) != NULL,
                                  .is_moving = directory_is_moving(directory),
                                  .is_grouped = directory != NULL && directory->is_grouped,
                                  .keeps_deactivations = directory_keeps_deactivations(directory)};
    if (code == OK) {
        const char *home = home_of(service, directory);
        (void)snprintf(ret->region, sizeof(ret->region), "%s",
                       strcmp(home, service->region) != 0 ? home : "");
    }
    redoubt__directory__free_unpacked(directory, NULL);
    view_free(view);
    return code;
}

enum errc identity_home_is_moving(const struct identity_home *home, struct err *err) {
    if (home->is_grouped) {
        return err_set(err, ERR_UNAVAILABLE,
                       DIRECTORY_IS_MOVING
                       ", or waits for the other regions. Nothing was changed. Try again, or see "
                       "`redoubt status`.");
    }
    return err_set(err, ERR_UNAVAILABLE,
                   DIRECTORY_IS_MOVING
                   ", and %s has not completed the move. Nothing was changed. Try again.",
                   home->region);
}

enum errc identity_home_elsewhere(const struct service *service, char *out, size_t size) {
    struct identity_home home;
    const enum errc code = identity_home_find(service, &home);

    (void)snprintf(out, size, "%s", home.region);
    return code;
}
