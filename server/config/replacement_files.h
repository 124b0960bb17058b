/* The files of server/replacement.h. A file that is missing or cannot be read counts as empty.
 *
 * <data>/store/REPLACED marks a replaced node, and goes away with the store. It has the generation
 * of the new site, or 0, and perhaps the word "salvaged". <data>/dropped has one node id a line. */
#ifndef SERVER_CONFIG_REPLACEMENT_FILES_H
#define SERVER_CONFIG_REPLACEMENT_FILES_H

#include "base/errc.h"
#include "cluster/raft/transport/dropped.h"

struct replacement_mark {
    bool is_there;
    uint64_t generation; /* 0 if the node's own region has gone on without it */
    bool is_salvaged;    /* the operator lets the node run, to read its secrets */
};

struct replacement_mark replacement_mark_read(const char *data);
MUSTCHECK enum errc replacement_mark_write(const char *data, const struct replacement_mark *mark,
                                           struct err *err);

void dropped_nodes_read(const char *data, struct dropped_nodes *ret);
MUSTCHECK enum errc dropped_nodes_write(const char *data, const struct dropped_nodes *dropped,
                                        struct err *err);

/* Call this before the stopped node `self` becomes the only member of its region. It drops the
 * other members that the node has last known, and lets a replaced node start again. */
MUSTCHECK enum errc replacement_go_alone(const char *data, uint64_t self, struct err *err);

#endif
