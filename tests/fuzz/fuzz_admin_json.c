/* Messages of the administrator's API, which other regions and releases write too: whatever comes
 * in is refused with a sentence, or is written again as it is then read again. The first byte says
 * which message it is. */
#include "api/admin/promotion_notices.h"
#include "api/admin/region_wire.h"
#include "api/status/key_report.h"
#include "api/status/replication_report.h"
#include "api/status/rotation_report.h"
#include "replication/compare_report.h"

#include <stdlib.h>
#include <string.h>

static const struct json_struct *const tables[] = {
    &admin_ask_json,     &compare_page_json,  &region_rows_json, &admin_status_json,
    &failover_page_json, &key_status_json,    &region_ties_json, &replication_json,
    &rotation_page_json, &notices_state_json,
};

/* Appends what was read. */
static enum errc read_and_write(const struct json_struct *table, const uint8_t *data, size_t size,
                                struct buf *out) {
    void *value = malloc(table->size);
    struct err err = {.code = OK};
    enum errc code;

    CHECK(value != NULL);
    code = json_struct_read(table, data, size, value, &err);
    CHECK(code == OK || (code == ERR_MALFORMED && err.message[0] != '\0'));
    if (code == OK) {
        json_struct_write(out, table, value);
        CHECK(!out->failed);
    }
    if (table == &admin_ask_json) {
        admin_ask_fini(value);
    } else if (table == &compare_page_json) {
        compare_page_fini(value);
    } else if (table == &region_rows_json) {
        region_rows_fini(value);
    }
    free(value);
    return code;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct json_struct *table;
    struct buf once, twice;

    if (size == 0 || size > LIMIT_HTTP_BODY) {
        return 0;
    }
    table = tables[(uint8_t)(data[0] - '0') % ARRAY_LEN(tables)];
    buf_init(&once, 8 * LIMIT_HTTP_BODY);
    buf_init(&twice, 8 * LIMIT_HTTP_BODY);
    if (read_and_write(table, data + 1, size - 1, &once) == OK) {
        CHECK(read_and_write(table, once.data, once.len, &twice) == OK);
        CHECK(once.len == twice.len && memcmp(once.data, twice.data, once.len) == 0);
    }
    buf_fini(&once);
    buf_fini(&twice);
    return 0;
}
