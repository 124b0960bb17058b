#include "server/other_regions.h"

#include "api/peer/duplicate_endpoint.h"
#include "api/service_event.h"
#include "base/world.h"
#include "net/test_controls.h"
#include "replication/shipper.h"
#include "server/certificates.h"
#include "server/config/node_identity.h"

static enum errc made(const void *part, struct err *err) {
    return part != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static enum errc open_client(struct service *service, const struct config *config,
                             const atomic_bool *may_be_clone, struct err *err) {
    struct peer_client_options client = {
        .tls = certificates_peer_files(config),
        .peers = config->peers,
        .n_peers = config->n_peers,
        .own_region = config->region,
        .faults = service->faults,
        .keyring = service->keyring,
        .one_connection = service->test != NULL ? &service->test->is_starting : NULL,
        .may_be_clone = may_be_clone,
        .clone_check_path = DUPLICATE_PATH,
    };
    enum errc code = node_identity_load(config->data, &client.own_node, err);

    if (code == OK) {
        code = peer_client_new(&client, &service->peers, err);
    }
    if (code == OK) {
        service->regions = peer_client_regions(service->peers);
        service->board = ship_board_new();
        ship_board_set_compares(service->board, config->compare_interval != 0);
        code = made(service->board, err);
    }
    return code;
}

static bool is_rotating(void *arg, const char *account, const char *prefix) {
    struct runner *const *runner = arg;

    return runner_is_rotating(*runner, account, prefix);
}

enum errc other_regions_open(struct service *service, const struct config *config,
                             struct runner **runner, struct other_regions *ret, struct err *err) {
    enum errc code = open_client(service, config, &ret->may_be_clone, err);

    if (code == OK) {
        const struct shipper_options shipper = {
            .region = config->region,
            .engine = service->engine,
            .keyring = service->keyring,
            .node = &service->node,
            .client = service->peers,
            .board = service->board,
            .world = service->world,
            .client_calls = &ret->client_calls,
            .regions = service->regions,
            .scheduler = service->scheduler,
            .identity_home = service->identity_home,
            .is_rotating = is_rotating,
            .is_rotating_arg = runner,
            .auditor = service_event_auditor(service),
            .election_timeout_ms = (unsigned)config->election_timeout_ms,
            .holds = service->test != NULL ? &service->test->holds : NULL,
        };
        service->calls = &ret->client_calls;
        ret->shipper = shipper_new(&shipper);
        service->shipper = ret->shipper;
        code = made(ret->shipper, err);
    }
    if (code == OK) {
        const struct cloud_regions_options clouds = {.region = config->region,
                                                     .engine = service->engine,
                                                     .keyring = service->keyring,
                                                     .node = &service->node,
                                                     .client = service->peers,
                                                     .regions = service->regions,
                                                     .board = service->board,
                                                     .world = world_system(),
                                                     .shipper = ret->shipper};
        ret->clouds = cloud_regions_new(&clouds);
        code = made(ret->clouds, err);
    }
    return code;
}

void other_regions_free(struct other_regions *regions) {
    cloud_regions_free(regions->clouds);
    shipper_free(regions->shipper);
}
