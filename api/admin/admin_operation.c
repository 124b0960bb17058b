#include "api/admin/admin_operation.h"

#include "base/node_id.h"
#include "model/partition.h"

static enum errc about(struct op_context *context, const char *kind, const char *name,
                       struct op_target *ret) {
    const char *arn = arena_printf(context->arena, "arn:%s:redoubt:%s:%s:%s/%s",
                                   partition_of_region(context->region), context->region,
                                   context->caller->account, kind, name);

    *ret = (struct op_target){.arn = arn};
    return arn == NULL ? err_default(context->err, ERR_NO_MEMORY) : OK;
}

enum errc admin_about_region(struct op_context *context, const void *in, struct op_target *ret) {
    const struct admin_in *asked = in;

    return about(context, "region", asked->region != NULL ? asked->region : context->region, ret);
}

enum errc admin_about_node(struct op_context *context, const void *in, struct op_target *ret) {
    const struct admin_in *asked = in;
    const char *name = asked->id != NULL ? asked->id : "";
    char canonical[NODE_ID_TEXT + 1];
    uint64_t id = 0;

    /* An id may be written in capitals, but policies must see one spelling for each node. */
    if (node_id_read(name, &id)) {
        name = node_id_text(id, canonical);
    }
    return about(context, "node", name, ret);
}

/* --- answers as the manual shows them --- */

struct answer {
    bool is_done;
    char text[1];
    int64_t number;
};
#define SELF struct answer
#define ANSWER(name, ...)                                                                          \
    static const struct json_member name##_members[] = {__VA_ARGS__};                              \
    const struct json_struct name##_json = JSON_STRUCT(name##_members);
ANSWER(admin_done, {"done", MEMBER_BOOL, NEEDED(is_done)})
ANSWER(admin_token, {"token", MEMBER_TEXT, NEEDED(text)}, {"ca_sha256", MEMBER_TEXT, NEEDED(text)},
       {"expires_ms", MEMBER_COUNT, NEEDED(number)})
ANSWER(admin_rotation, {"arn", MEMBER_TEXT, NEEDED(text)}, {"token", MEMBER_TEXT, NEEDED(text)})
ANSWER(admin_changes, {"changes", MEMBER_LIST, AT(text)}, {"done", MEMBER_BOOL, NEEDED(is_done)})
ANSWER(admin_document, {"document", MEMBER_STRUCT, AT(text)}, {"next", MEMBER_TEXT, AT(text)})
ANSWER(admin_anything, {NULL, MEMBER_STRUCT, AT(text)})
#undef SELF

const struct shape admin_nothing_shape = {sizeof(struct admin_in), NULL, 0};
