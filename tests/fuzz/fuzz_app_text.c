/* The texts that server/app reads: a secret's JSON object, a reference, a list of endpoints and the
 * pasted code of a login. The JSON library is the oracle for the members of an object. */
#include "crypto/digest.h"
#include "model/json_guard.h"
#include "server/app/json_object_text.h"
#include "server/app/login_callback.h"
#include "server/app/secret_value.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TEXT_MAX = 16 * 1024 * 1024 };

static json_t *parse(const uint8_t *text, size_t len) {
    const size_t mark = len >= 3 && memcmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;

    return json_guard_load(text + mark, len - mark,
                           JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
}

static void check_get(const struct json_object_text *object, const char *key,
                      const json_t *member) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(json_text_release) json_t *copy = NULL;

    CHECK(json_object_text_get(object, key, &text) == OK && text.data[text.len] == '\0');
    copy = json_is_string(member) ? json_stringn((const char *)text.data, text.len)
                                  : parse(text.data, text.len);
    CHECK(json_equal(copy, member));
}

static void check_set(const struct json_object_text *object, const json_t *whole, const char *key) {
    static uint8_t text[] = "new \"value\"\n";
    AUTO(json_text_release) json_t *expected = json_deep_copy(whole);
    AUTO(json_text_release) json_t *found = NULL;
    AUTO(buf_fini) struct buf changed;

    buf_init(&changed, TEXT_MAX);
    json_object_text_set(object, key, &(struct secret){text, sizeof(text) - 1}, &changed);
    CHECK(!changed.failed && json_object_set_new(expected, key, json_string((char *)text)) == 0);
    found = parse(changed.data, changed.len);
    CHECK(json_equal(found, expected));
}

static void check_object(const struct secret *text) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    AUTO(json_text_release) json_t *whole = parse(text->data, text->len);
    const json_t *member;
    const char *key;

    if (json_object_text_read(text, &object, NULL) != OK) {
        CHECK(!json_is_object(whole) || memchr(text->data, '\0', text->len) != NULL);
        return;
    }
    CHECK(json_is_object(whole) && json_object_size(whole) == json_object_size(object.spans));
    json_object_foreach(whole, key, member) {
        check_get(&object, key, member);
    }
    check_set(&object, whole, "a");
    check_set(&object, whole, "another \" key");
}

static void check_endpoints(const char *text) {
    static struct endpoints endpoints;
    struct http_url url;

    endpoints.n = 0;
    if (endpoints_add(&endpoints, text, NULL) == OK) {
        CHECK(endpoints.n > 0);
    }
    for (size_t i = 0; i < endpoints.n; i++) {
        CHECK(http_url_read(endpoints.all[i].url, &url, NULL) == OK);
        CHECK(endpoints.all[i].is_labelled == region_name_is_valid(endpoints.all[i].region));
    }
}

static void check_code(const struct secret *query) {
    static char code[LOGIN_CODE_TEXT];
    AUTO(buf_fini) struct buf pasted;

    buf_init(&pasted, TEXT_MAX);
    base64_encode(&pasted, query->data, query->len);
    if (login_callback_decode(&(struct secret){pasted.data, pasted.len}, "s", code, NULL) == OK) {
        CHECK(code[0] != '\0' && strpbrk(code, "\r\n\x1b") == NULL);
        CHECK(memmem(query->data, query->len, "state=", strlen("state=")) != NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    struct secret_reference reference;

    CHECK(secret_init_text(&text, data, size));
    check_object(&text);
    check_endpoints((const char *)text.data);
    check_code(&text);
    if (secret_reference_parse((const char *)text.data, &reference, NULL) == OK) {
        CHECK(strchr(reference.id, '#') == NULL &&
              (reference.key == NULL || *reference.key != '\0'));
    }
    return 0;
}
