/* Evaluates what several regions report about the home of the identities. A move by command chooses
 * its source and its epoch with these functions, which are pure. */
#ifndef REPLICATION_IDENTITIES_DIRECTORY_SURVEY_H
#define REPLICATION_IDENTITIES_DIRECTORY_SURVEY_H

#include "replication/directory_page.h"

/* One region's report. All strings are borrowed. */
struct directory_site {
    const char *name;
    const char *home;
    uint64_t epoch;
    unsigned level;
    Redoubt__DirectoryMove move;     /* its epoch is 0 if the region follows no move */
    Redoubt__DirectoryPlace reached; /* its epoch is 0 if the region has had no complete copy */
    bool is_grouped;                 /* the region is in the group of the identities */
    bool is_configured_home;         /* [identity] home names the region itself */
    uint64_t began;                  /* the first revision in a configured home's store */
};

/* Returns a move that borrows both names. */
Redoubt__DirectoryMove directory_move_of(const char *home, uint64_t epoch, const char *source);
/* Returns the report in the answer to a query for news. The report borrows from `page`. */
struct directory_site directory_site_of_page(const Redoubt__DirectoryPage *page);
/* Returns the report of this region, whose [identity] home is `setting`. */
struct directory_site directory_site_of_head(const Redoubt__Directory *head, const char *region,
                                             const char *setting, unsigned level);

/* All pointers refer to the array that was evaluated. */
struct directory_survey {
    const struct directory_site *sites;
    size_t n;
    const struct directory_site *top;   /* a region with the highest epoch */
    const Redoubt__DirectoryMove *last; /* the highest move; its epoch is 0 if there is none */
    bool is_unfinished;                 /* no region reports that `last` has finished */
};

/* `n` is at least 1. */
struct directory_survey directory_survey_of(const struct directory_site *sites, size_t n);
/* Returns NULL if the region has not reported. */
const struct directory_site *directory_survey_find(const struct directory_survey *survey,
                                                   const char *name);
/* Returns a second home with unrelated identities, which a move would replace, or NULL. */
const struct directory_site *directory_survey_find_rival(const struct directory_survey *survey);
/* Plans a move to `target` that does without the present home. Its source is the region with the
 * newest complete copy. If the original home has restarted with an empty store, only identities
 * from before that restart are considered. Returns false if no region has a copy that `target` can
 * take. */
MUSTCHECK bool directory_survey_force(const struct directory_survey *survey,
                                      const struct directory_site *target,
                                      Redoubt__DirectoryMove *ret);

enum directory_plan_kind {
    DIRECTORY_PLAN_NO_TARGET, /* the target has not reported */
    DIRECTORY_PLAN_AT_HOME,   /* the target is the home already */
    DIRECTORY_PLAN_RESUME,    /* an earlier move must finish first, and both its regions answer */
    DIRECTORY_PLAN_RIVAL,     /* directory_survey_find_rival() has found a second home */
    DIRECTORY_PLAN_HANDOVER,  /* the home answers and is the source, so no change is lost */
    DIRECTORY_PLAN_FORCED,    /* the home does not answer, so its last changes may be lost */
    DIRECTORY_PLAN_RECOVER,   /* the home has lost its store, so a copy is the source */
    DIRECTORY_PLAN_NO_COPY,   /* no region can be the source */
};

struct directory_plan {
    enum directory_plan_kind kind;
    Redoubt__DirectoryMove move; /* its home is NULL if there is no move to send */
};

/* Decides how `redoubt region move-home` proceeds, given the new home's `name`. If an earlier move
 * is unfinished and its regions answer, the plan is to finish that move first. A caller that has
 * given up on that move passes its epoch as `abandoned_epoch`. Other callers pass 0. */
struct directory_plan directory_survey_plan(const struct directory_survey *survey, const char *name,
                                            uint64_t abandoned_epoch);

#endif
