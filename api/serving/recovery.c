#include "api/serving/recovery.h"

#include "api/response.h"

#include <stdlib.h>
#include <string.h>

struct recovery *recovery_new(const struct service *service) {
    struct recovery *recovery = calloc(1, sizeof(*recovery));
    uint64_t applied = 0;
    struct err ignored;

    if (recovery != NULL) {
        CHECK(pthread_mutex_init(&recovery->lock, NULL) == 0);
        doubt_load(service->data, service->region, &recovery->doubt);
        recovery->doubt.is_new |=
            engine_applied(service->engine, &applied, &ignored) == OK && applied == 0;
    }
    return recovery;
}

void recovery_free(struct recovery *recovery) {
    if (recovery != NULL) {
        CHECK(pthread_mutex_destroy(&recovery->lock) == 0);
        free(recovery);
    }
}

struct doubt *recovery_lock(const struct service *service) {
    CHECK(pthread_mutex_lock(&service->recovery->lock) == 0);
    return &service->recovery->doubt;
}

void recovery_unlock(const struct service *service) {
    CHECK(pthread_mutex_unlock(&service->recovery->lock) == 0);
}

void recovery_note_answer(const void *service, const char *peer, const char *protected_names) {
    doubt_note_answer(recovery_lock(service), peer, protected_names);
    recovery_unlock(service);
    (void)scheduler_hurry(((const struct service *)service)->scheduler, JOB_RECOVERY);
}

void recovery_note_claim(const struct service *service, const char *claimant) {
    doubt_note_claim(recovery_lock(service), claimant);
    recovery_unlock(service);
    scheduler_wake(service->scheduler, JOB_RECOVERY, NULL);
}

bool recovery_find_sponsor(const struct service *service, const char *region,
                           char out[REGION_TEXT]) {
    if (serving_find(service, NULL, REASON(NEWCOMER)) == NULL) {
        return false;
    }
    const struct doubt *doubt = recovery_lock(service);
    const bool is_needed = region_list_has(doubt->protected_names, region) &&
                           !region_list_has(doubt->answered, region);

    memcpy(out, doubt->sponsor, REGION_TEXT);
    recovery_unlock(service);
    return is_needed && out[0] != '\0';
}

void recovery_handle(struct exchange *exchange, const struct service *service) {
    AUTO(buf_fini) struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    struct doubt *doubt = recovery_lock(service);
    struct view *view = view_new(service->engine);
    const bool is_read = view != NULL && view_applied(view, &doubt->applied) == OK;

    json_struct_write(&body, &doubt_json, doubt);
    recovery_unlock(service);
    view_free(view);
    if (is_read && !body.failed) {
        response_send_raw(exchange, body.data, body.len);
    } else {
        response_send_no_memory(exchange);
    }
}
