/* The configuration file of `redoubt server`: conf.def, the rates of throttle.def and the quotas of
 * quotas.def as a struct, and the table of peers.
 *
 * Unknown sections and keys, repeated keys, and values out of range are errors that name the line.
 * Relative paths are relative to the file's folder. */
#ifndef SERVER_CONFIG_CONFIG_H
#define SERVER_CONFIG_CONFIG_H

#include "api/throttle.h"
#include "base/errc.h"
#include "base/limits.h"
#include "base/quotas.h"
#include "net/peer_client.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>

enum { CONFIG_TEXT = 1024 };

/* A text that was left out is empty. */
struct config {
#define T(section, key, member, ...) char member[CONFIG_TEXT];
#define B(section, key, member, ...) bool member;
#define N(section, key, member, ...) int64_t member;
#include "server/config/conf.def"
#undef T
#undef B
#undef N
    char path[PATH_MAX]; /* of the file */
    struct throttle_rates rates;
    struct quotas quotas;
    struct peer peers[LIMIT_PEERS]; /* region = host:port,...; without the own region */
    size_t n_peers;
};

/* Returns owned (config_free). */
MUSTCHECK enum errc config_load(const char *path, struct config **ret, struct err *err);

typedef void config_problem_cb(void *arg, const struct err *problem);
/* Reads as much of the file as it can, and reports every problem. A setting that was refused keeps
 * its default. Returns owned; NULL: the file cannot be read. Only a file without problems may run a
 * server. */
struct config *config_read(const char *path, config_problem_cb *problem_cb, void *arg);
/* A config_problem_cb that keeps the first problem in `first`, a struct err whose code is OK. */
void config_keep_first(void *first, const struct err *problem);
/* Whether both name the same regions with the same addresses, in any order. */
bool config_peers_equal(const struct config *a, const struct config *b);
void config_free(struct config *config);
/* Whether the setting names a file or a folder; [backup] target may also be a URL. */
bool config_is_path(const char *section, const char *key);
/* The settings with their defaults and sentences, as an example file. */
void config_print_example(FILE *out);
/* "localhost", "[::1]", or an address in 127/8: what listens there is not reached from elsewhere.
 * Without a port. */
bool host_is_loopback(const char *host);

#endif
