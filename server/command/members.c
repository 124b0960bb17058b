#include "server/command/members.h"

#include "base/print.h"
#include "model/json_guard.h"

#include <stdlib.h>
#include <string.h>

enum { DOCUMENT_MAX = 64 * 1024 * 1024 };

static void require_memory(bool has_memory) {
    if (!has_memory) {
        print(stderr, "redoubt: out of memory\n");
        exit(EXIT_FAILURE);
    }
}

json_t *member_get(const json_t *object, const char *name) {
    for (const char *dot; (dot = strchr(name, '.')) != NULL; name = dot + 1) {
        object = json_object_getn(object, name, (size_t)(dot - name));
    }
    return json_object_get(object, name);
}

const char *member_text(const json_t *object, const char *name) {
    const char *text = json_string_value(member_get(object, name));

    return text != NULL ? text : "";
}

int64_t member_int(const json_t *object, const char *name) {
    return json_integer_value(member_get(object, name));
}

bool member_bool(const json_t *object, const char *name) {
    const json_t *value = member_get(object, name);

    return json_is_true(value);
}

bool member_is(const json_t *object, const char *name, const char *text) {
    return strcmp(member_text(object, name), text) == 0;
}

void member_set(json_t *object, const char *name, json_t *value) {
    require_memory(json_object_set_new(object, name, value) == 0);
}

void member_set_text(json_t *object, const char *name, const char *text) {
    if (text == NULL || text[0] == '\0') {
        (void)json_object_del(object, name);
    } else {
        member_set(object, name, json_string_nocheck(text));
    }
}

json_t *members_copy(const json_t *object) {
    json_t *copy;

    json_guard_setup();
    copy = object != NULL ? json_deep_copy(object) : json_object();
    require_memory(copy != NULL);
    return copy;
}

json_t *members_new(const char *const *pairs) {
    json_t *object = members_copy(NULL);

    for (; pairs[0] != NULL; pairs += 2) {
        member_set_text(object, pairs[0], pairs[1]);
    }
    return object;
}

enum errc members_read(const json_t *object, const struct json_struct *table, void *ret,
                       struct err *err) {
    AUTO(buf_fini) struct buf text;
    struct err why;

    buf_init(&text, DOCUMENT_MAX);
    require_memory(object == NULL || json_text_write(&text, object, JSON_COMPACT));
    return json_struct_read(table, text.data, text.len, ret, &why) == OK
               ? OK
               : err_set(err, ERR_MALFORMED, "the server's response cannot be read: %.200s",
                         why.message);
}

json_t *members_of(const struct json_struct *table, const void *in) {
    AUTO(buf_fini) struct buf text;
    json_t *object;

    buf_init(&text, DOCUMENT_MAX);
    json_struct_write(&text, table, in);
    object = text.failed ? NULL : json_guard_load(text.data, text.len, JSON_ALLOW_NUL, NULL);
    require_memory(object != NULL);
    return object;
}
