#include "storage/account_link.h"

#include <string.h>

enum account_status account_link_status(const Redoubt__AccountLink *link) {
    if (link->detached) {
        return ACCOUNT_DETACHED;
    }
    if (link->failure != NULL) {
        return ACCOUNT_FAILED;
    }
    return link->acked_revision == link->revision ? ACCOUNT_IN_SYNC : ACCOUNT_IN_PROGRESS;
}

enum account_status account_link_shown(const Redoubt__Secret *primary, const char **ret_failure) {
    const Redoubt__AccountLink *link = primary->account_link;

    *ret_failure = link->failure;
    if (primary->successor == NULL || link->detached || link->failure != NULL) {
        return account_link_status(link);
    }
    *ret_failure = "Replication failed: A replica of the primary secret was promoted in another "
                   "region, which may have newer values. An administrator must resolve the "
                   "conflict with `redoubt region rejoin`.";
    return ACCOUNT_FAILED;
}

bool account_link_is_between(const Redoubt__Secret *primary, const char *account,
                             const Redoubt__Secret *copy) {
    const Redoubt__AccountLink *link = primary != NULL ? primary->account_link : NULL;
    const Redoubt__AccountOrigin *origin = copy->account_origin;

    return link != NULL && origin != NULL && !link->detached && origin->has_generation &&
           link->generation == origin->generation && strcmp(link->account, account) == 0 &&
           strcmp(link->name, copy->name) == 0 && strcmp(link->suffix, copy->suffix) == 0 &&
           strcmp(origin->name, primary->name) == 0 && strcmp(origin->suffix, primary->suffix) == 0;
}

enum errc account_copy_status(const struct view *view, const char *account,
                              const Redoubt__Secret *copy, enum account_status *ret,
                              char **ret_failure) {
    const Redoubt__AccountOrigin *origin = copy->account_origin;
    Redoubt__Secret *primary = NULL;
    enum errc code = OK;

    *ret = ACCOUNT_PENDING;
    *ret_failure = NULL;
    if (!origin->has_generation) {
        return OK;
    }
    code = view_secret(view, origin->account, origin->name, &primary);
    *ret = ACCOUNT_DETACHED;
    if (code == OK && account_link_is_between(primary, account, copy)) {
        const char *failure = NULL;
        *ret = account_link_shown(primary, &failure);
        *ret_failure = failure != NULL ? strdup(failure) : NULL;
        code = failure != NULL && *ret_failure == NULL ? ERR_NO_MEMORY : OK;
    }
    redoubt__secret__free_unpacked(primary, NULL);
    return code;
}
