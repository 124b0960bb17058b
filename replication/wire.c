#include "replication/wire.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/wipe.h"
#include "storage/engine/key.h"
#include "storage/groups/group_role.h"

#include <string.h>

/* What an allocation costs besides its bytes, so that many empty ones count too. */
enum { ALLOCATION_COST = 16 };

static void *wire_memory_alloc(void *data, size_t size) {
    struct wire_memory *memory = data;

    if (memory->left < ALLOCATION_COST || size > memory->left - ALLOCATION_COST) {
        return NULL;
    }
    memory->left -= size + ALLOCATION_COST;
    return wipe_malloc(size);
}

static void wire_memory_free(void *data, void *ptr) {
    (void)data;
    wipe_free(ptr);
}

void wire_memory_init(struct wire_memory *memory, size_t budget) {
    memory->allocator = (ProtobufCAllocator){
        .alloc = wire_memory_alloc, .free = wire_memory_free, .allocator_data = memory};
    memory->left = budget;
}

bool wire_append(struct buf *out, const ProtobufCMessage *message) {
    uint8_t *at = buf_reserve(out, protobuf_c_message_get_packed_size(message));

    if (at != NULL) {
        out->len += protobuf_c_message_pack(message, at);
    }
    return !out->failed;
}

void wire_write_head(struct buf *out, const char *from, const char *to,
                     const struct wire_complete *complete) {
    Redoubt__WireBatch head = REDOUBT__WIRE_BATCH__INIT;
    char from_copy[LIMIT_REGION_NAME + 1]; /* protobuf-c has no const members */
    char to_copy[LIMIT_REGION_NAME + 1];

    CHECK(strlen(from) < sizeof(from_copy) && strlen(to) < sizeof(to_copy));
    memcpy(from_copy, from, strlen(from) + 1);
    memcpy(to_copy, to, strlen(to) + 1);
    head.from_region = from_copy;
    head.to_region = to_copy;
    head.has_level = true;
    head.level = WIRE_LEVEL;
    if (complete->complete_ms > 0) {
        head.has_complete_ms = true;
        head.complete_ms = complete->complete_ms;
        head.has_waiting = true;
        head.waiting = complete->waiting;
    }
    (void)wire_append(out, &head.base);
}

/* A member stores parts of every other member's report in one record, with their unknown fields.
 * That record must stay below LIMIT_RECORD, because apply cannot fail. */
static bool report_fits(const Redoubt__GroupReport *report) {
    return report == NULL || redoubt__group_report__get_packed_size(report) <= WIRE_REPORT_MAX;
}

enum errc wire_read_batch(struct wire_memory *memory, const uint8_t *data, size_t len,
                          Redoubt__WireBatch **ret) {
    Redoubt__WireBatch *batch = redoubt__wire_batch__unpack(&memory->allocator, len, data);

    if (batch == NULL || !report_fits(batch->group)) {
        redoubt__wire_batch__free_unpacked(batch, &memory->allocator);
        return ERR_MALFORMED;
    }
    /* The receiver subtracts this time from its own, which must not overflow. */
    if (batch->page != NULL && batch->page->complete_ms < 0) {
        batch->page->complete_ms = 0;
    }
    *ret = batch;
    return OK;
}

enum errc wire_read_verdicts(struct wire_memory *memory, const uint8_t *data, size_t len,
                             Redoubt__WireVerdicts **ret) {
    Redoubt__WireVerdicts *verdicts = redoubt__wire_verdicts__unpack(&memory->allocator, len, data);
    bool fits = verdicts != NULL && report_fits(verdicts->group);

    for (size_t i = 0; fits && i < verdicts->n_groups; i++) {
        fits = report_fits(verdicts->groups[i]);
    }
    if (!fits) {
        redoubt__wire_verdicts__free_unpacked(verdicts, &memory->allocator);
        return ERR_MALFORMED;
    }
    *ret = verdicts;
    return OK;
}

/* A candidate gives up a member that has promised when the stored time of contact is old. The
 * messages of such a member are therefore always committed. */
uint64_t wire_heartbeat_stream(unsigned type, const char *region,
                               const Redoubt__GroupReport *report) {
    const uint64_t numbers[] = {type, report != NULL ? report->id : 0,
                                key_hash(0, region, strlen(region))};

    if (report != NULL && group_epoch_compare(report->self->epoch, report->self->promised) != 0) {
        return 0;
    }
    return key_hash(0, numbers, sizeof(numbers)) | 1;
}
