#include "server/rotations.h"

#include "api/due_board.h"
#include "api/service_event.h"
#include "api/serving/verdict.h"
#include "base/limits.h"
#include "base/shifted_world.h"
#include "server/config/function_file.h"

enum errc rotations_open_events(struct service *service, const struct config *config,
                                struct err *err) {
    struct webhook *webhook = NULL;
    enum errc code;

    if (config->rotation_events[0] == '\0') {
        return OK;
    }
    code = webhook_new(config->rotation_events, config->rotation_events_key,
                       &service->private_networks, world_system(), &webhook, err);
    if (code != OK) {
        return code;
    }
    service->rotation_events = event_hook_new(webhook);
    if (service->rotation_events == NULL) {
        webhook_free(webhook);
        return err_default(err, ERR_NO_MEMORY);
    }
    return OK;
}

enum errc rotations_open_functions(struct service *service, const struct config *config,
                                   struct err *err) {
    struct functions_settings settings = {.lambda_endpoint = config->lambda_endpoint,
                                          .private_networks = &service->private_networks,
                                          .database_ca = config->database_ca,
                                          .world = world_system()};
    struct function_file file = {.n = 0};
    enum errc code = function_file_load(config->functions, &file, err);

    if (code == OK) {
        settings.listed = file.listed;
        settings.n = file.n;
        code = functions_new(&settings, &service->functions, err);
    }
    function_file_free(&file);
    return code;
}

enum errc rotations_open(struct service *service, const struct config *config, struct err *err) {
    enum errc code = rotations_open_functions(service, config, err);

    return code == OK ? rotations_open_events(service, config, err) : code;
}

/* The threads of the runner's places. */
static void on_told(void *arg, const struct rotation_event *event) {
    service_event_report_rotation(arg, event);
}

static bool is_held(void *arg) {
    const struct service *service = arg;

    return serving_verdict(service, NULL, HOLDS_JOBS) != NULL ||
           (service->test != NULL &&
            atomic_load(&service->due_board->accepted_shift_ms) != world_shift_ms(service->world));
}

struct runner *rotations_runner(const struct service *service, const struct config *config) {
    const struct runner_options options = {
        .tools = {.engine = service->engine,
                  .node = service->node,
                  .clock = service->clock,
                  .keyring = service->keyring,
                  .world = service->world,
                  .quotas = service->quotas,
                  .functions = service->functions,
                  .region = service->region,
                  .networks = &service->private_networks,
                  .database_ca = config->database_ca[0] != '\0' ? config->database_ca : NULL,
                  .retry_ms = config->rotation_retry * 1000,
                  .told_cb = on_told,
                  .told_arg = (void *)(uintptr_t)service},
        .scheduler = service->scheduler,
        .parallel = (unsigned)config->rotation_parallel,
        .paced_commits = service->test == NULL ? LIMIT_ROTATION_PACED_COMMITS : 0,
        .keeps_priority = service->test != NULL,
        /* A test may hold replication for as long as it likes, and its rotations must go on. */
        .regions = service->test == NULL ? service->regions : NULL,
        .is_held_cb = is_held};

    return runner_new(&options);
}
