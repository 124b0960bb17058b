/* The JSON forms of a doubt: the file beside the store, and the leader's message. */
#include "replication/groups/doubt.h"

#include "base/folder.h"
#include "base/log.h"
#include "crypto/key_file.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "doubt"

#define SELF      struct remembered_group
static const struct json_member group_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"version", MEMBER_COUNT, AT(version)},
    {"members", MEMBER_TEXT, AT(members)},
};
static const struct json_struct group_json = JSON_STRUCT(group_members);
#undef SELF

#define SELF struct doubt
enum { FILE_MEMBERS = 7 }; /* the file has only the first rows */
static const struct json_member doubt_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"groups", MEMBER_LIST, AT(groups), COUNT(n_groups), .of = &group_json},
    {"went_back", MEMBER_FLAG, AT(went_back)},
    {"claimant", MEMBER_TEXT, AT(claimant)},
    {"new", MEMBER_FLAG, AT(is_new)},
    {"accepted", MEMBER_FLAG, AT(is_accepted)},
    {"protected_names", MEMBER_TEXT, AT(protected_names)},
    [FILE_MEMBERS] = {"answered", MEMBER_TEXT, AT(answered)},
    {"sponsor", MEMBER_TEXT, AT(sponsor)},
    {"examined", MEMBER_FLAG, AT(is_examined)},
    {"settled", MEMBER_FLAG, AT(is_settled)},
    {"recovered", MEMBER_FLAG, AT(is_recovered)},
    {"applied", MEMBER_COUNT, AT(applied)},
};
const struct json_struct doubt_json = JSON_STRUCT(doubt_members);
static const struct json_struct file_json = {sizeof(SELF), doubt_members, FILE_MEMBERS};
#undef SELF

void doubt_load(const char *data, const char *region, struct doubt *ret) {
    struct secret text = {.data = NULL};
    char path[PATH_MAX];
    struct err err;
    enum errc code = folder_path(path, data, FILE_NAME, NULL, &err);

    ret->region[0] = '\0';
    if (code == OK && access(path, F_OK) == 0) {
        code = key_file_read(path, KEY_FILE_PUBLIC, LIMIT_HTTP_BODY, &text, &err);
        code = code == OK ? json_struct_read(&file_json, text.data, text.len, ret, &err) : code;
        secret_fini(&text);
    }
    if (code != OK) {
        LOG_WARN("region.doubt_file", F_STR("error", err.message));
    }
    if (code != OK || strcmp(ret->region, region) != 0) {
        *ret = (struct doubt){.went_back = code != OK};
        (void)snprintf(ret->region, sizeof(ret->region), "%s", region);
    }
}

void doubt_write(const struct doubt *doubt, struct buf *out) {
    json_struct_write(out, &file_json, doubt);
    buf_append_u8(out, '\n');
}

enum errc doubt_save(const char *data, const struct buf *text, struct err *err) {
    char path[PATH_MAX];
    const enum errc code = text->failed ? err_default(err, ERR_NO_MEMORY)
                                        : folder_path(path, data, FILE_NAME, NULL, err);

    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text->data, text->len, err) : code;
}

enum errc doubt_note_loss(const char *data, const char *region, const char *claimant,
                          struct err *err) {
    struct doubt doubt;
    AUTO(buf_fini) struct buf text;

    buf_init(&text, LIMIT_HTTP_BODY);
    doubt_load(data, region, &doubt);
    if (claimant != NULL) {
        doubt_note_claim(&doubt, claimant);
    }
    doubt.went_back = true;
    doubt.is_accepted = false;
    doubt_write(&doubt, &text);
    return doubt_save(data, &text, err);
}
