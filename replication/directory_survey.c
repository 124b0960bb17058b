#include "replication/directory_survey.h"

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
                                  .level = directory_page_level(page)};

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
    struct directory_site site = {
        .name = region, .home = head->home, .epoch = head->epoch, .level = level};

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

bool directory_survey_force(const struct directory_survey *survey,
                            const struct directory_site *target, Redoubt__DirectoryMove *ret) {
    const uint64_t epoch = survey->is_unfinished ? survey->last->epoch : survey->top->epoch;
    const struct directory_site *best = target;

    for (size_t i = 0; i < survey->n; i++) {
        const struct directory_site *site = &survey->sites[i];

        if (site->epoch >= target->epoch && (site->reached.epoch > best->reached.epoch ||
                                             (site->reached.epoch == best->reached.epoch &&
                                              site->reached.revision > best->reached.revision))) {
            best = site;
        }
    }
    if (best->reached.epoch == 0) {
        return false;
    }
    *ret = directory_move_of(target->name, epoch + 1, best->name);
    return true;
}

/* Returns the region that reports itself as the home in the highest epoch, or NULL. There is no
 * such region during a move. */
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
    const Redoubt__DirectoryMove *last = survey->last;
    struct directory_plan plan = {.move = directory_move_of(NULL, 0, NULL)};

    if (target == NULL) {
        plan.kind = DIRECTORY_PLAN_NO_TARGET;
    } else if (target == home) {
        plan.kind = DIRECTORY_PLAN_AT_HOME;
    } else if (survey->is_unfinished && last->epoch != abandoned_epoch &&
               directory_survey_find(survey, last->home) != NULL &&
               directory_survey_find(survey, last->source) != NULL) {
        plan.kind = DIRECTORY_PLAN_RESUME;
        plan.move = *last;
    } else if (directory_survey_find_rival(survey) != NULL) {
        plan.kind = DIRECTORY_PLAN_RIVAL;
    } else if (home != NULL) {
        plan.kind = DIRECTORY_PLAN_HANDOVER;
        plan.move = directory_move_of(target->name, home->epoch + 1, home->name);
    } else if (directory_survey_force(survey, target, &plan.move)) {
        plan.kind = DIRECTORY_PLAN_FORCED;
    } else {
        plan.kind = DIRECTORY_PLAN_NO_COPY;
    }
    return plan;
}
