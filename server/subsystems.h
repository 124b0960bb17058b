/* The parts of a running server, and the order in which they start and stop. Main thread. */
#ifndef SERVER_SUBSYSTEMS_H
#define SERVER_SUBSYSTEMS_H

#include "api/public_endpoint.h"
#include "api/rekey_order.h"
#include "api/request.h"
#include "api/status/telemetry.h"
#include "cluster/root_key/root_key_manager.h"
#include "crypto/root_key/root_source.h"
#include "server/certificates.h"
#include "server/config/audit_paths.h"
#include "server/config/config.h"
#include "server/disk_reserve.h"
#include "server/jobs.h"
#include "server/live_settings.h"
#include "server/other_regions.h"
#include "server/renewal.h"
#include "server/web_identities.h"

enum { API_LISTENER = 0 }; /* its index in `http`, except in a witness */

/* Everything that lives as long as the server runs. */
struct parts {
    struct config *config; /* borrowed; a reload modifies it */
    struct config *wanted; /* owned; see reload.h */
    struct {
        uint64_t digest;    /* identifies the stored settings that `wanted` has */
        uint64_t retry_ms;  /* monotonic; when refused settings are tried again */
        uint64_t verify_ms; /* monotonic; when the API's certificate is verified again */
        bool has_verified;  /* the API's certificate has been checked against the stored settings */
    } following;
    struct settings_board settings_board;
    struct endpoint_board endpoint_board;
    struct rekey_board rekey_board;
    struct {
        int64_t started_ms; /* the files are those of this order, at `stage` */
        uint64_t stage;
        int64_t keys_ms; /* see struct incident */
        uint64_t hurry_until_ms;
    } rekeying; /* belongs to rekey_keeper.h */
    struct renewal renewal;
    struct root_key_cache *root_key_cache; /* borrowed */
    struct service service;                /* owns the objects that it points to, except `faults` */
    struct live_settings live; /* owns the members of the service that a reload replaces */
    struct web_identities *web_identities;
    struct root_source root_source;
    struct certificates certificates;
    struct other_regions others;
    struct http_server *http;
    struct http_server *metrics_http; /* NULL unless the metrics listener has moved */
    unsigned metrics_connections;
    struct installer *installer;
    struct audit_paths audit_paths;
    struct disk_reserve disk_reserve;
    struct job_options job_options;
    struct vitals_checker *vitals;
    struct scrubber *scrubber;
    struct runner *runner;
    struct world test_world;    /* the service's world in a node of `redoubt dev --test` */
    struct due_board due_board; /* used only in such a node */
    struct telemetry telemetry;
    /* A test node's store that is already open. The server takes it. Either pointer may be NULL. */
    struct engine **opened_store;
    atomic_bool is_copy; /* the server must end; see duplicates.h */
    /* These three members belong to replacement.h. */
    atomic_bool is_replaced;
    uint64_t replaced_by;
    bool is_salvaged;
    bool is_configured; /* all files that the configuration names were read */
};

/* Borrows the last four arguments. `faults` and `test` may be NULL. `parts` must not move
 * afterwards. */
void subsystems_init(struct parts *parts, struct config *config, struct link_faults *faults,
                     struct test_controls *test, struct root_key_cache *root_key_cache);
/* Returns how many subsystems need stopping. Pass that to subsystems_stop, even after a failure. */
size_t subsystems_start(struct parts *parts, enum errc *ret_code, struct err *err);
void subsystems_stop(struct parts *parts, size_t n);

#endif
