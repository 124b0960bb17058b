/* What was seen of a region's states, and what must hold between them.
 *
 * Every state is looked at once, by whichever node comes to its index first; others must come to
 * the same. A replica's state must be one that its primary had committed; what a link says must be
 * so in the other region; nobody's secret vanishes, changes hands or comes back but by what
 * somebody asked for. Knows the commands that were committed, and shares no code with what judges
 * them. One thread. */
#ifndef TESTS_SIM_WORLD_LEDGER_H
#define TESTS_SIM_WORLD_LEDGER_H

#include "base/limits.h"
#include "client.h"
#include "cluster/raft/core/core.h"
#include "state/commands/command.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct region;
struct sim_node;

enum { NO_REGION = 99, LEDGER_REGIONS = 7, LEDGER_PLACES = 8 };

/* The link that a replica came by, or a promoted secret had come by. */
struct source {
    unsigned region; /* NO_REGION: none */
    uint64_t generation;
    uint64_t revision;
};

struct link_sight {
    unsigned to;
    uint64_t generation;
    uint64_t acked;
    uint32_t failure;
    bool force;
};

/* A name in the newest state. */
struct sight {
    bool exists;
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t revision;
    uint64_t digest;    /* of all that is replicated */
    uint64_t kept;      /* and of what AWS's service would have of it */
    bool has_value;     /* that is the current one */
    bool is_scheduled;  /* to be deleted */
    bool is_given_back; /* and the service that is a peer may have the name before that */
    struct source origin;
    struct source promoted;
    struct link_sight links[LEDGER_REGIONS];
    unsigned n_links;
};

/* What a primary looked like at a revision, and whether the replica has had it. */
struct moment {
    uint64_t revision;
    uint64_t digest;
    uint64_t kept; /* as of a sight */
    bool was_there;
};

/* A link, from its making for ever. */
struct bond {
    uint64_t generation;
    unsigned name;
    unsigned to;
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t born_us;
    uint64_t born_at;       /* the index */
    bool has_failed;        /* ever */
    bool is_forced;         /* somebody asked for that */
    bool is_gone;           /* from the primary */
    bool is_settled;        /* and nothing waits to be told about it */
    bool has_been;          /* the other region has had a replica by it */
    bool is_promoted;       /* which was promoted */
    struct moment *moments; /* owned */
    size_t n;
    size_t room;
};

/* What the commands of an entry did to a name. */
struct doings {
    bool is_created, is_deleted, is_promoted;
    bool is_decided, is_given; /* whether its name is the service's that is a peer */
    bool is_forced[LEDGER_REGIONS];
    bool is_removed[LEDGER_REGIONS];
};

struct ledger_entry {
    uint64_t hash;
    uint64_t state; /* 0: not known */
    uint64_t revisions[WORLD_NAMES];
};

/* What a client was told, and when by the region's clock. */
struct told {
    uint64_t index;
    int64_t time_ms;
    unsigned name;
};

struct ledger {
    bool is_loose; /* a region has gone back in time: past.c looks at names, bonds.c no more */
    struct ledger_entry *entries; /* owned; by index */
    size_t room;
    uint64_t last;     /* applied by anybody */
    uint64_t floor;    /* the highest index that a client was told of */
    struct told *told; /* owned */
    size_t n_told;
    size_t told_room;
    int64_t heard_ms[LEDGER_REGIONS]; /* what other regions said last of how much is here */
    /* The entry that is being applied for the first time. */
    const struct core_entry *entry; /* NULL: it is none */
    uint32_t codes[LEDGER_PLACES];
    struct doings doings[WORLD_NAMES];
    /* The newest state. */
    struct sight sights[WORLD_NAMES];
    uint64_t own_us[WORLD_NAMES];     /* when the name was last a standalone secret's, */
    uint64_t replica_us[WORLD_NAMES]; /* and a replica's */
    struct bond *bonds;               /* owned */
    size_t n_bonds;
    size_t bonds_room;
    uint64_t *opened; /* owned: hashes of ciphertexts that were opened, open addressing */
    size_t opened_room;
    size_t n_opened;
};

/* As much of it as a region forgets that goes back in time. */
struct ledger_mark {
    uint64_t last;
    uint64_t floor;
    size_t n_told;
    struct sight sights[WORLD_NAMES];
};

void ledger_init(struct ledger *ledger);
void ledger_fini(struct ledger *ledger);

/* As the host hears it (tests/sim_kit/host.h). */
void ledger_apply(struct region *region, struct sim_node *node, uint64_t index,
                  const struct core_entry *entry);
void ledger_result(struct region *region, uint64_t index, unsigned place,
                   const Redoubt__Result *result);
void ledger_applied(struct region *region, struct sim_node *node, uint64_t index);
/* A client was told that its command about the name is done. */
void ledger_acknowledged(struct region *region, uint64_t index, unsigned name);
/* The region's stores are as they were when that was marked: what came later never was. */
void ledger_mark(const struct region *region, struct ledger_mark *ret);
void ledger_go_back(struct region *region, const struct ledger_mark *mark);
/* The node has come to everything, and to the same as all. */
void ledger_compare(struct region *region, struct sim_node *node);

/* bonds.c: the links of a region and their other ends. NULL: there never was one. */
struct bond *bond_find(struct region *region, uint64_t generation);
struct moment *moment_find(const struct bond *bond, uint64_t revision);
/* The name is now this at the primary's side, and was that. */
void bonds_see(struct region *region, const struct view *view, unsigned name,
               const struct sight *was, const struct sight *now);
/* And at the replica's. */
void replica_see(struct region *region, unsigned name, const struct sight *was,
                 const struct sight *now);

/* heard.c: the region says how much of another one's primaries it has. */
void heard_see(struct region *region, const struct view *view);

/* sight.c: reads a name. Fails when a value does not open to what was put. */
void sight_read(struct region *region, const struct view *view, unsigned name, struct sight *ret);
/* One thing that AWS's service has of a secret: a label ('s', or 'b' where the value is binary) and
 * its version, a tag ('t'), the description ('d'). Their sum is `kept`. */
uint64_t kept_fact(char kind, const char *name, const char *value);
/* To the trace, and to what is counted. */
void sight_tell(struct region *region, unsigned name, const struct sight *was,
                const struct sight *now);
/* NULL: it has no such link. */
const struct link_sight *link_in(const struct sight *sight, uint64_t generation);

#endif
