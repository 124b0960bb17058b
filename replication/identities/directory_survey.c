#include "replication/identities/directory_survey.h"

#include <string.h>

Redoubt__DirectoryMove directory_move_of(const char *home, uint64_t epoch, const char *source) {
    Redoubt__DirectoryMove move = REDOUBT__DIRECTORY_MOVE__INIT;

    /* The members of a protobuf-c message cannot be const. */
    move.home = (char *)(uintptr_t)home;
    move.source = (char *)(uintptr_t)source;
    move.has_epoch = true;
    move.epoch = epoch;
    return move;
}

struct directory_site directory_site_of_page(const Redoubt__DirectoryPage *page) {
    const Redoubt__DirectoryMove *move = page->move;
    struct directory_site site = {.name = page->region,
                                  .home = page->home,
                                  .epoch = page->epoch,
                                  .level = directory_page_level(page),
                                  .is_grouped = page->is_grouped,
                                  .is_configured_home = page->has_began,
                                  .began = page->began};

    if (move != NULL && move->home != NULL && move->source != NULL) {
        site.move = directory_move_of(move->home, move->epoch, move->source);
    }
    if (page->reached != NULL) {
        site.reached.epoch = page->reached->epoch;
        site.reached.revision = page->reached->revision;
    }
    return site;
}

struct directory_site directory_site_of_head(const Redoubt__Directory *head, const char *region,
                                             const char *setting, unsigned level) {
    struct directory_site site = {.name = region,
                                  .home = head->home,
                                  .epoch = head->epoch,
                                  .level = level,
                                  .is_grouped = head->is_grouped,
                                  .is_configured_home =
                                      setting != NULL && strcmp(setting, region) == 0,
                                  .began = head->began};

    if (directory_move(head) != NULL) {
        site.move = *head->move;
    }
    if (directory_awaits_setting(head, region, setting)) {
        site.home = setting;
    } else if (!directory_reached(head, region, &site.reached)) {
        site.reached.epoch = 0;
    }
    return site;
}

struct directory_survey directory_survey_of(const struct directory_site *sites, size_t n) {
    const struct directory_site *top = &sites[0];
    const Redoubt__DirectoryMove *last = &top->move;

    for (size_t i = 1; i < n; i++) {
        const struct directory_site *site = &sites[i];

        top = site->epoch > top->epoch ? site : top;
        if (site->move.epoch > last->epoch || (site->move.epoch == last->epoch && last->epoch > 0 &&
                                               strcmp(site->move.home, last->home) < 0)) {
            last = &site->move;
        }
    }
    return (struct directory_survey){sites, n, top, last, last->epoch > top->epoch};
}

const struct directory_site *directory_survey_find(const struct directory_survey *survey,
                                                   const char *name) {
    for (size_t i = 0; i < survey->n; i++) {
        if (strcmp(survey->sites[i].name, name) == 0) {
            return &survey->sites[i];
        }
    }
    return NULL;
}

const struct directory_site *directory_survey_find_rival(const struct directory_survey *survey) {
    const struct directory_site *top = survey->top;

    for (size_t i = 0; top->epoch == 1 && top->move.epoch == 0 && i < survey->n; i++) {
        const struct directory_site *site = &survey->sites[i];

        if (strcmp(site->home, site->name) == 0 && strcmp(site->name, top->home) != 0) {
            return site;
        }
    }
    return NULL;
}

/* Returns true if `home` has lost its store and started with an empty one, and `site` still has the
 * identities that it copied before that loss.
 *
 * Revision numbers reveal this. A region with an empty store starts in epoch 1 and reports revision
 * 0. With its first change, it jumps to `began`, which is higher than every revision of the lost
 * store. A copy below `began` must therefore come from the lost store. */
static bool has_former_copy(const struct directory_site *site, const struct directory_site *home) {
    const uint64_t copied = site->reached.revision;
    /* During a move, site->home names the move's new home or source instead of the region that
     * `site` has copied from. Comparing the names is therefore possible only outside a move. */
    const bool follows_home = site->move.epoch > 0 || strcmp(site->home, home->name) == 0;

    return home->is_configured_home && home->reached.epoch == 1 && follows_home &&
           site->reached.epoch == 1 && copied > 0 &&
           (home->reached.revision == 0 ||
            (copied < home->began && home->began <= home->reached.revision));
}

/* Returns the original home if it has restarted with an empty store while another region still has
 * its earlier identities. Returns NULL if the reports show no such home. */
static const struct directory_site *find_rebuilt_home(const struct directory_survey *survey) {
    for (size_t i = 0; i < survey->n; i++) {
        for (size_t k = 0; k < survey->n; k++) {
            if (has_former_copy(&survey->sites[k], &survey->sites[i])) {
                return &survey->sites[i];
            }
        }
    }
    return NULL;
}

/* Returns true if a move may take its identities from `site`, which needs a complete copy. If the
 * home was rebuilt, neither its new store nor a copy of that store qualifies. Their revisions are
 * the highest, but they lack the earlier identities. `rebuilt` is NULL if no home was rebuilt. */
static bool may_be_source(const struct directory_site *site, const struct directory_site *rebuilt) {
    return site->reached.epoch > 1 ||
           (site->reached.epoch == 1 && (rebuilt == NULL || has_former_copy(site, rebuilt)));
}

static bool is_newer(const Redoubt__DirectoryPlace *a, const Redoubt__DirectoryPlace *b) {
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->revision > b->revision;
}

bool directory_survey_force(const struct directory_survey *survey,
                            const struct directory_site *target, Redoubt__DirectoryMove *ret) {
    const uint64_t epoch = survey->is_unfinished ? survey->last->epoch : survey->top->epoch;
    const struct directory_site *rebuilt = find_rebuilt_home(survey);
    const struct directory_site *best = may_be_source(target, rebuilt) ? target : NULL;

    for (size_t i = 0; i < survey->n; i++) {
        const struct directory_site *site = &survey->sites[i];

        if (site->epoch >= target->epoch && may_be_source(site, rebuilt) &&
            (best == NULL || is_newer(&site->reached, &best->reached))) {
            best = site;
        }
    }
    if (best == NULL) {
        return false;
    }
    *ret = directory_move_of(target->name, epoch + 1, best->name);
    return true;
}

/* Returns the report of the current home. Returns NULL if that region has not answered, if its own
 * report does not confirm that it is the home, or if a move is still under way. */
static const struct directory_site *find_home(const struct directory_survey *survey) {
    const struct directory_site *site = directory_survey_find(survey, survey->top->home);

    return !survey->is_unfinished && site != NULL && site->epoch == survey->top->epoch &&
                   strcmp(site->home, site->name) == 0
               ? site
               : NULL;
}

struct directory_plan directory_survey_plan(const struct directory_survey *survey, const char *name,
                                            uint64_t abandoned_epoch) {
    const struct directory_site *target = directory_survey_find(survey, name);
    const struct directory_site *home = find_home(survey);
    const bool has_intact_home = home != NULL && home != find_rebuilt_home(survey);
    const Redoubt__DirectoryMove *last = survey->last;
    struct directory_plan plan = {.move = directory_move_of(NULL, 0, NULL)};

    if (target == NULL) {
        plan.kind = DIRECTORY_PLAN_NO_TARGET;
    } else if (has_intact_home && target == home) {
        plan.kind = DIRECTORY_PLAN_AT_HOME;
    } else if (survey->is_unfinished && last->epoch != abandoned_epoch &&
               directory_survey_find(survey, last->home) != NULL &&
               directory_survey_find(survey, last->source) != NULL) {
        plan.kind = DIRECTORY_PLAN_RESUME;
        plan.move = *last;
    } else if (directory_survey_find_rival(survey) != NULL) {
        plan.kind = DIRECTORY_PLAN_RIVAL;
    } else if (has_intact_home) {
        plan.kind = DIRECTORY_PLAN_HANDOVER;
        plan.move = directory_move_of(target->name, home->epoch + 1, home->name);
    } else if (directory_survey_force(survey, target, &plan.move)) {
        plan.kind = home != NULL ? DIRECTORY_PLAN_RECOVER : DIRECTORY_PLAN_FORCED;
    } else {
        plan.kind = DIRECTORY_PLAN_NO_COPY;
    }
    return plan;
}
