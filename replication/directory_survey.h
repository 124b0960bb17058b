/* Evaluates what several regions report about the home of the identities. A move by command and an
 * automatic move choose their source and their epoch with these functions, which are pure. */
#ifndef REPLICATION_DIRECTORY_SURVEY_H
#define REPLICATION_DIRECTORY_SURVEY_H

#include "replication/directory_page.h"

/* One region's report. All strings are borrowed. */
struct directory_site {
    const char *name;
    const char *home;
    uint64_t epoch;
    unsigned level;
    Redoubt__DirectoryMove move;     /* its epoch is 0 if the region follows no move */
    Redoubt__DirectoryPlace reached; /* its epoch is 0 if the region has had no complete copy */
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
 * newest complete copy. Returns false if no region has a copy that `target` can take. */
MUSTCHECK bool directory_survey_force(const struct directory_survey *survey,
                                      const struct directory_site *target,
                                      Redoubt__DirectoryMove *ret);

#endif
