/* Parses the configuration file of `redoubt server` into a struct: the settings of conf.def, the
 * rates of throttle.def, the quotas of quotas.def, and the peers.
 *
 * Unknown sections and keys, repeated keys, and values out of range are errors that name the line.
 * Relative paths are relative to the file's folder. The result includes the stored settings and
 * the renewed certificates that the node's data folder has. */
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

enum { CONFIG_TEXT = 1024, SETTINGS_MAX = 128 };

/* SOURCE_ALL and SOURCE_REGION are stored values (stored_settings.h). SOURCE_INVALID is a stored
 * value that this release cannot read, in place of which the setting has its default. */
enum setting_source { SOURCE_DEFAULT, SOURCE_FILE, SOURCE_ALL, SOURCE_REGION, SOURCE_INVALID };

enum certificate_kind { CERTIFICATE_PEER, CERTIFICATE_API, CERTIFICATE_KINDS };

/* A text setting that the file omits and that has no default is "". */
struct config {
#define T(section, key, member, ...) char member[CONFIG_TEXT];
#define B(section, key, member, ...) bool member;
#define N(section, key, member, ...) int64_t member;
#include "server/config/conf.def"
#undef T
#undef B
#undef N
    char path[PATH_MAX];                       /* the configuration file */
    enum setting_source sources[SETTINGS_MAX]; /* in the order of settings_table */
    /* The paths that the file gives. The settings may name renewed files (renewed_files.h). */
    struct {
        char cert[CONFIG_TEXT], key[CONFIG_TEXT];
    } configured[CERTIFICATE_KINDS];
    /* The paths of [peer] ca and ca_key in the file, and of the authorities that sign for the API.
     * All three differ from the settings only after `redoubt rekey`. */
    struct {
        char configured[CONFIG_TEXT], configured_key[CONFIG_TEXT], of_api[CONFIG_TEXT];
    } authority;
    struct throttle_rates rates;
    struct quotas quotas;
    struct peer peers[LIMIT_PEERS]; /* the [peers] section, without this node's region */
    size_t n_peers;
};

/* The caller frees *ret with config_free. */
MUSTCHECK enum errc config_load(const char *path, struct config **ret, struct err *err);

typedef void config_problem_cb(void *arg, const struct err *problem);
/* Reads as much of the file as possible and reports every problem to `problem_cb`. An invalid
 * setting keeps its default, so a server must not use the result if a problem was reported. The
 * caller owns the result, which is NULL if the file is unreadable. */
struct config *config_read(const char *path, config_problem_cb *problem_cb, void *arg);
/* A config_problem_cb that stores the first problem in `first`, a struct err that starts as OK. */
void config_keep_first(void *first, const struct err *problem);
/* Returns whether both list the same regions with the same addresses, in any order. */
bool config_peers_equal(const struct config *a, const struct config *b);
/* Returns an owned copy without the peers, or NULL if memory runs out. */
struct config *config_copy(const struct config *config);
/* `config` must be zeroed. */
void config_set_defaults(struct config *config);
/* Refuses a metrics listener that needs [metrics] allow_plain and lacks it. `err` may be NULL. */
MUSTCHECK enum errc config_check_metrics(const struct config *config, struct err *err);
void config_free(struct config *config);
/* Returns whether the setting names a file or a folder. [backup] target may also be a URL. */
bool config_is_path(const char *section, const char *key);
void config_print_example(FILE *out);
/* Accepts "localhost", "[::1]" and addresses in 127.0.0.0/8. `host` has no port. */
bool host_is_loopback(const char *host);
/* `address` is "host:port". */
bool address_is_loopback(const char *address);

#endif
