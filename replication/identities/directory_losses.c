#include "replication/identities/directory_losses.h"

#include "base/log.h"

#include <string.h>

enum {
    NAMED_MAX = 200,                         /* deletions, and as many other changes */
    COUNTED_MAX = LIMIT_DIRECTORY_DELETIONS, /* bounds the scan on the peer client's thread */
};

struct losses {
    const char *change;
    const char *detail;
    unsigned n;
};

static bool log_loss(void *arg, uint64_t revision, const char *name) {
    struct losses *losses = arg;

    (void)revision;
    if (++losses->n <= NAMED_MAX) {
        LOG_WARN("directory.change_lost", F_STR("entry", name), F_STR("change", losses->change),
                 F_STR("detail", losses->detail));
    }
    return losses->n < COUNTED_MAX;
}

void directory_log_losses(const struct view *view, const char *region,
                          const Redoubt__Directory *head, const Redoubt__DirectoryPage *page) {
    const Redoubt__DirectoryPlace *copied = page->before_move;
    struct losses deleted = {"deleted",
                             "the new home may not have copied this deletion, so the "
                             "entry may exist again. Delete it once more",
                             0};
    struct losses written = {"written",
                             "the new home may not have copied this change. Check the "
                             "entry, and repeat the change",
                             0};

    if (strcmp(head->home, region) != 0 || strcmp(page->move->source, region) == 0) {
        return;
    }
    /* The reporting region has copied at most as much as the move's source, so the list may name a
     * change that has survived, but omits none. */
    if (copied == NULL || copied->epoch != head->epoch ||
        view_each_directory_change(view, copied->revision, true, log_loss, &deleted) != OK ||
        view_each_directory_change(view, copied->revision, false, log_loss, &written) != OK) {
        LOG_WARN("directory.changes_lost", F_STR("home", page->move->home),
                 F_STR("detail", "the home has moved without this region, which cannot tell which "
                                 "of its last changes of identities are lost. Compare the "
                                 "identities with this region's audit trail"));
    } else if (deleted.n + written.n > 0) {
        LOG_WARN("directory.changes_lost", F_STR("home", page->move->home),
                 F_U64("deleted", deleted.n), F_U64("written", written.n),
                 F_STR("detail", "the home has moved without this region's last changes of "
                                 "identities. The events directory.change_lost name them"));
    }
}
