/* The audit trail of a node: what it did and for whom, as lines that nobody changes unseen.
 *
 * Whoever has an event hands it in and waits. One writer at a time chains what came together
 * (audit/chain.h), signs it once, and gives it to every sink (audit/sink.h). An event counts as
 * recorded when one of them has it. The trail goes on across restarts: where it stands is in
 * `<folder>/head`, written before those who wait are answered, its key in `<folder>/key`. */
#ifndef AUDIT_TRAIL_H
#define AUDIT_TRAIL_H

#include "audit/entry.h"
#include "base/errc.h"
#include "base/world.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct trail;

/* All borrowed for the trail's life; NULL: without that sink. */
struct trail_options {
    const char *folder; /* must exist */
    const char *region;
    uint64_t node;
    const struct world *world;
    const char *file;
    uint64_t file_bytes; /* a file that would become larger is put aside */
    unsigned files;      /* of them, the one that is written included; from 2 */
    bool sync;           /* wait for the disk too, not only for the system */
    const char *syslog;  /* unix:PATH, udp:HOST:PORT, tcp:HOST:PORT */
    const char *http;    /* URL */
};

/* Returns owned. Sinks that do not work now do not keep it from starting. */
MUSTCHECK enum errc trail_open(const struct trail_options *options, struct trail **ret,
                               struct err *err);
/* Writes what came and answers all who wait; later entries are refused. Takes NULL too. */
void trail_close(struct trail *trail);
/* After trail_close, when nobody has it any more. Takes NULL too. */
void trail_free(struct trail *trail);

/* Takes a chain of entries, each with one event or more, and answers each: ERR_BUSY when too many
 * wait, ERR_UNAVAILABLE when the trail is closed. With `may_block` the caller is the writer if the
 * trail is idle and its only sink is a file without sync: waking the trail's thread would cost more
 * than the write. Any thread. */
void trail_submit(struct trail *trail, struct message *entries, bool may_block);
/* The same for events that nobody waits for. Takes the memory of `events`. Any thread. */
void trail_tell(struct trail *trail, struct buf *events);
/* Some sink works: what is begun now will be recorded, as far as can be told. Any thread. */
bool trail_is_working(const struct trail *trail);
/* Replaces the sinks besides the file. Each argument may be NULL. A sink whose address stays keeps
 * its queue. Call this on the thread that has opened the trail. */
MUSTCHECK enum errc trail_set_sinks(struct trail *trail, const char *syslog, const char *http,
                                    struct err *err);
/* Records that this node has renewed its "api" or "peer" certificate. Accepts NULL. */
void trail_note_renewal(struct trail *trail, const char *certificate);
/* Files are opened by their names again, connections made anew. Any thread. */
void trail_reopen(struct trail *trail);

#endif
