/* The parts of `redoubt dev` (server/dev/dev.h) among each other. One thread. */
#ifndef SERVER_DEV_DEV_INTERNAL_H
#define SERVER_DEV_DEV_INTERNAL_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "net/link_faults.h"
#include "net/test_controls.h"
#include "server/dev/dev.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

enum {
    DEV_PATH = 4096,
    DEV_FOLDER_MAX = DEV_PATH - 512, /* leaves room for the paths inside the data folder */
    DEV_URL = LIMIT_ADDRESS + 32,
    DEV_FILE_MAX = 1024 * 1024,
    DEV_TICK_MS = 50,
    DEV_STARTING_TICK_MS = 10,
    DEV_SPAWN_FDS_MAX = 2,
    DEV_STOP_MS = 10000,
    DEV_NODE_NAME = LIMIT_REGION_NAME + 8, /* "region/n" */
    DEV_OWN_MAX = 256,                     /* the user's own settings: more than there are */
};

#define DEV_LOCK "lock"

/* What was done to a node on purpose. */
enum dev_fault { DEV_NO_FAULT, DEV_KILLED, DEV_PAUSED };

struct dev_ports {
    unsigned api, peer, raft, metrics;
};

struct dev_node {
    char name[DEV_NODE_NAME]; /* the region's, where it is the only one */
    char folder[DEV_PATH];
    struct dev_ports ports;
    uint64_t id;
    pid_t pid; /* 0: not running */
    enum dev_fault fault;
    bool needs_store;  /* with --test: the next process starts on an empty store */
    bool is_listening; /* with --test: the current process has opened its ports */
    bool is_serving;   /* the current process has begun to serve */
    uint64_t started_ms;
    uint64_t restart_ms; /* when to start it again; only while not running */
    unsigned delay_ms;
    unsigned told;    /* the number of the links' state that it has; 0: none yet */
    unsigned telling; /* that it is being told over `tell`; 0: none */
    int tell;
};

struct dev_region {
    char name[LIMIT_REGION_NAME + 1];
    char folder[DEV_PATH];
    bool is_witness;
    unsigned made_with;                                    /* nodes; 0: not made yet */
    struct dev_node *nodes;                                /* of `all` */
    struct link_fault links[DEV_NODES_MAX][DEV_NODES_MAX]; /* between them: [from][to] */
};

struct dev {
    const struct dev_options *options;
    const char *bind;        /* the address of the nodes' listeners */
    const char *host;        /* how this machine reaches what binds to `bind` */
    const char *loopback;    /* of the same family, for what is for this machine alone */
    const char *scheme;      /* the scheme in the URLs of the nodes' APIs */
    const char *api_host;    /* the host in these URLs */
    char origin[DEV_URL];    /* the scheme and host for clients */
    unsigned port;           /* the front's with --test, or else the first node's */
    char endpoint[DEV_PATH]; /* the URL for clients: origin and port */
    char account[16];        /* the access key's account */
    char folder[DEV_PATH];   /* absolute */
    bool is_temporary;       /* the folder is removed at exit */
    char env_file[DEV_PATH]; /* absolute */
    int json_fd;             /* the original standard output, with --json */
    struct dev_region regions[DEV_REGIONS_MAX];
    size_t n_regions;
    size_t n_serving; /* the regions that have an API; a witness comes after them */
    size_t n_nodes;   /* of each region */
    struct dev_node all[DEV_REGIONS_MAX * DEV_NODES_MAX]; /* region by region */
    size_t n_all;
    const char *identity_home; /* the region where users change */
    struct dev_own *own;       /* settings of the user's own */
    int signals;               /* readable when it is time to stop */
    int listener;              /* readable when the dev socket has work; -1: not open */
    struct dev_test *test;     /* NULL without --test */
    struct seed_plan *seed;    /* NULL without --seed */
    bool was_interrupted;      /* the folder has stores of --test that never became ready */
    struct front *front;       /* the one port of --test; NULL without it */
    bool is_ready;             /* false during the first start and during a reset */
    bool announced;
    struct err failure; /* an error in here ends the main loop */
    /* What was done on purpose to the links between regions: [from][to]. */
    struct link_fault links[DEV_REGIONS_MAX][DEV_REGIONS_MAX];
    unsigned links_number; /* of this state; never 0 */
};

/* dev.c */
uint64_t dev_now_ms(void);
void dev_path(char out[DEV_PATH], const char *folder, const char *name);
bool dev_path_exists(const char *path);
/* Writes a file of mode 0600 whole or not at all. `region` and `node` may be NULL. */
typedef void dev_print_fn(FILE *out, const struct dev *dev, const struct dev_region *region,
                          const struct dev_node *node);
MUSTCHECK enum errc dev_write_file(const char *path, dev_print_fn *write_to, const struct dev *dev,
                                   const struct dev_region *region, const struct dev_node *node,
                                   struct err *err);
/* Waits a tick, or until somebody knocks at the listener. False when it is time to stop. */
bool dev_wait(const struct dev *dev);

/* dev_announce.c */
/* Checks the places that the announcement will go to. */
MUSTCHECK enum errc dev_announce_open(struct dev *dev, struct err *err);
MUSTCHECK enum errc dev_announce(struct dev *dev, struct err *err);
/* Removes the env files, for which scripts wait. Without --test, the one in the data folder stays
 * at exit. */
void dev_announce_withdraw(const struct dev *dev, bool is_exit);

/* dev_ports.c */
MUSTCHECK enum errc dev_ports_assign(struct dev *dev, struct err *err);
/* Waits for the nodes of a killed `redoubt dev` to exit, and fails if a node's port is taken. */
MUSTCHECK enum errc dev_ports_check(struct dev *dev, struct err *err);

/* dev_layout.c: names and folders from the options; then the files. */
MUSTCHECK enum errc dev_layout_open(struct dev *dev, struct err *err);
MUSTCHECK enum errc dev_layout_prepare(struct dev *dev, struct err *err);

/* dev_conf.c: the nodes' configurations. First the settings of the user's own are read, from a file
 * that outlives this start; each configuration is then tried as a server would. */
MUSTCHECK enum errc dev_conf_read(struct dev *dev, struct err *err);
MUSTCHECK enum errc dev_conf_write(const struct dev *dev, const struct dev_region *region,
                                   const struct dev_node *node, struct err *err);

/* dev_env.c: what the user's shells and files need to reach the regions. */
const char *dev_region_url(const struct dev *dev, const struct dev_region *region,
                           char out[DEV_PATH]);
void dev_env_print(FILE *out, const struct dev *dev, const struct dev_region *region,
                   const struct dev_node *node);
void dev_env_print_profile(FILE *out, const struct dev *dev, const struct dev_region *region,
                           const struct dev_node *node);

/* dev_group.c: how many nodes a region was made with, and its beginning. */
MUSTCHECK enum errc dev_group_read(const struct dev *dev, struct dev_region *region,
                                   struct err *err);
MUSTCHECK enum errc dev_group_begin(const struct dev *dev, struct dev_region *region,
                                    struct err *err);
/* Records that the region's stores exist. With --test the nodes create them, in place of
 * dev_group_begin. */
MUSTCHECK enum errc dev_group_record(const struct dev *dev, struct dev_region *region,
                                     struct err *err);

/* dev_supervise.c: the processes. */
/* Executes this program in a child that dies with this process. The child finds `fds` under the
 * numbers that follow STDERR_FILENO. Returns the process id, or -1 with errno set. */
pid_t dev_spawn(char *const arguments[], const int *fds, size_t n);
void dev_supervise(struct dev *dev);
void dev_start_node(const struct dev *dev, struct dev_node *node);
/* Sends SIGKILL to all nodes, and waits until they are gone. */
void dev_kill_all(struct dev *dev);
void dev_stop_all(struct dev *dev);

/* dev_socket.c: the listener. dev_faults.h declares the faults themselves. */
MUSTCHECK enum errc dev_listener_open(struct dev *dev, struct err *err);
/* Gives every client a turn; never waits. */
void dev_listener_serve(struct dev *dev);
void dev_listener_close(struct dev *dev);

/* dev_links.c: the network between the regions, and between the nodes of one. Each node acts by it
 * for what it sends itself (net/link_faults.h), and is told again after a start. */
/* Goes on telling the nodes; never waits. */
void dev_links_tell(struct dev *dev);
/* Its process is a new one. */
void dev_links_forget(struct dev_node *node);

#endif
