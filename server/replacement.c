#include "server/replacement.h"

#include "api/serving/verdict.h"
#include "base/log.h"
#include "server/config/replacement_files.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

static enum errc refuse(const struct config *config, uint64_t generation, struct err *err) {
    if (generation == 0) {
        return err_set(
            err, ERR_RESOURCE_EXISTS,
            "%s has gone on without this node, after `redoubt node recover` or a restore. "
            "To use the machine again, empty its configuration and data folders, and add "
            "it with `redoubt invite`",
            config->region);
    }
    /* The log cuts a value after 256 bytes. */
    return err_set(err, ERR_RESOURCE_EXISTS,
                   "the site %s was replaced, and this machine belongs to the former one: its "
                   "certificate lacks generation %" PRIu64
                   ".%s To reuse it, empty its data and configuration, and run `redoubt invite`",
                   config->region, generation,
                   config->is_witness ? "" : " To read its secrets, run `redoubt node recover`.");
}

enum errc replacement_check_start(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    struct service *service = &parts->service;
    const struct replacement_mark mark = replacement_mark_read(config->data);

    service->generation = tls_cert_generation(config->peer_cert);
    dropped_nodes_read(config->data, &service->dropped);
    if (!mark.is_there || (mark.generation != 0 && mark.generation <= service->generation)) {
        return OK;
    }
    if (mark.is_salvaged) {
        parts->is_salvaged = true;
        service->own_reasons |= REASON(REPLACED);
        return OK;
    }
    parts->is_replaced = true;
    return refuse(config, mark.generation, err);
}

void replacement_note(void *arg, uint64_t generation) {
    struct parts *parts = arg;

    if (!parts->is_salvaged && (generation == 0 || generation > parts->service.generation) &&
        !parts->is_replaced) {
        parts->service.own_reasons |= REASON(REPLACED);
        parts->replaced_by = generation;
        parts->is_replaced = true;
        CHECK(kill(getpid(), SIGUSR2) == 0);
    }
}

void replacement_record(const struct parts *parts, struct err *ret) {
    const struct replacement_mark mark = {.is_there = true, .generation = parts->replaced_by};

    if (replacement_mark_write(parts->config->data, &mark, ret) != OK) {
        LOG_WARN("server.replacement_file", F_STR("error", ret->message));
    }
    (void)refuse(parts->config, mark.generation, ret);
}

void replacement_forget_members(struct parts *parts, const struct node_status *status) {
    struct dropped_nodes *dropped = &parts->service.dropped;
    bool has_changed = false;
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(dropped->ids); i++) {
        if (dropped->ids[i] != 0 && node_status_member(status, dropped->ids[i]) != NULL) {
            dropped->ids[i] = 0;
            has_changed = true;
        }
    }
    if (has_changed && dropped_nodes_write(parts->config->data, dropped, &err) != OK) {
        LOG_WARN("server.replacement_file", F_STR("error", err.message));
    }
}
