/* `redoubt dev`: whole regions on one machine. Each node is a `redoubt server` process with its own
 * data folder and TLS identity. The dev process writes the configurations, bootstraps new regions,
 * supervises the nodes and causes faults on request (server/dev/fault.h). It serves an API itself
 * only with --test, whose nodes come from test/launcher.h.
 *
 * The data folder, which only one dev process can use at a time, contains:
 *   ca.crt, ca.key, credentials     the deployment's authority and access key
 *   settings.conf                   the user's own settings, for all nodes
 *   env, aws-config, lock, dev.sock files of the running dev process
 *   <region>/root.key               shared by the region's nodes
 *   <region>/nodes                  the number of nodes, written once all are bootstrapped
 *   <region>/redoubt.conf, node.crt, node.key, data/         in a region of one node
 *   <region>/<n>/redoubt.conf, node.crt, node.key, data/     for node n (from 0) of several
 * A region keeps its number of nodes. A store that is lost later is not bootstrapped again, because
 * the other nodes rely on what it had acknowledged.
 *
 * Node j of region i (both from 0) has its API at port + 10 i + j, and its other listeners at fixed
 * offsets from that. With port 0 or --test, all of them take free ports. Existing regions move to
 * the ports and the address of the current start. A node that exits is restarted after
 * DEV_RESTART_MS. The delay doubles while it keeps failing. */
#ifndef SERVER_DEV_DEV_H
#define SERVER_DEV_DEV_H

#include <stdbool.h>

enum {
    DEV_PORT_MAX = 62000, /* leaves room for the offsets and for all regions */
    DEV_RESTART_MS = 2000,
    /* A node may take this long to stop, or to accept a table of links. Even a killed process
     * first finishes its sync, which can take many seconds on a busy disk. */
    DEV_CHANGE_MS = 20 * 1000,
    DEV_REGIONS_MAX = 16,
    DEV_NODES_MAX = 5,
    DEV_THROTTLE_MAX = 1000,
};

/* The hidden command that runs a node of --test, in place of "server". */
#define DEV_TEST_NODE     "dev-node"

#define DEV_DEFAULT_DATA  "redoubt-data"
/* The container image sets this variable. It gives --bind another default, only with --test. */
#define DEV_BIND_VARIABLE "REDOUBT_TEST_BIND"

struct dev_options {
    const char *regions;       /* comma-separated */
    const char *witness;       /* a further region that is a witness; may be NULL */
    const char *data;          /* NULL means a temporary folder */
    const char *env_file;      /* a further place for the env file; may be NULL */
    const char *seed;          /* the path of --seed; may be NULL */
    struct secret *seed_bytes; /* its content, which is wiped once it has been read */
    const char *account;
    const char *bind;            /* address that everything binds to */
    const char *lambda_endpoint; /* may be NULL */
    const char *other_services;  /* the URL of another emulator; may be NULL */
    unsigned port;
    unsigned nodes;            /* per region; 0 keeps the existing number, or means 1 */
    unsigned throttle_percent; /* the share of AWS's request rates; 0 means no limit */
    bool tls;                  /* the APIs speak TLS, with the nodes' certificates */
    bool is_test;              /* --test: see server/dev/test/test_mode.h */
    bool takes_any_key;
    bool is_account_given;
    bool is_json;      /* announce readiness by a line of JSON */
    bool stops_on_eof; /* stop when standard input ends */
    bool only_prepare; /* write files, start nothing */
};

/* Runs until SIGTERM or SIGINT, which the caller must have blocked. Returns the exit status. */
int dev_run(const struct dev_options *options);

#endif
