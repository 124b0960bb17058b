#include "transfer/files/json_wrapper.h"

#include <string.h>

enum { MEMBERS_MAX = 8 };

static const struct wrapper {
    const char *program;
    const char *value;
    size_t n_required; /* this many leading `members` must be present */
    enum raw_json_kind kind_of_first;
    const char *members[MEMBERS_MAX];
} wrappers[] = {
    {"Terraform", "value", 2, RAW_BOOL, {"sensitive", "type", "value", "deprecated"}},
    {"Doppler",
     "computed",
     1,
     RAW_STRING,
     {"computed", "raw", "note", "computedVisibility", "rawVisibility", "computedValueType",
      "rawValueType"}},
};

static bool fits(const struct wrapper *wrapper, const struct raw_json *object) {
    struct raw_json_items items = raw_json_items(object);
    struct raw_json name, value;
    size_t n_required = 0;

    while (raw_json_next(&items, &name, &value)) {
        size_t i = 0;
        while (wrapper->members[i] != NULL && !raw_json_is(&name, wrapper->members[i])) {
            i++;
        }
        if (wrapper->members[i] == NULL || (i == 0 && raw_json_kind(&value) != RAW_NULL &&
                                            raw_json_kind(&value) != wrapper->kind_of_first)) {
            return false;
        }
        n_required += i < wrapper->n_required ? 1 : 0;
    }
    return n_required == wrapper->n_required;
}

const char *json_unwrap(struct raw_json *value) {
    for (size_t i = 0; raw_json_kind(value) == RAW_OBJECT && i < ARRAY_LEN(wrappers); i++) {
        struct raw_json inner = {.text = "null", .len = strlen("null")};
        if (fits(&wrappers[i], value)) {
            (void)raw_json_member(value, wrappers[i].value, &inner);
            *value = inner;
            return wrappers[i].program;
        }
    }
    return NULL;
}
