/* The address with which systemd requests a credential, and the aliases of `redoubt agent`. */
#include "server/agent/credential_request.h"

#include "server/app/json_object_text.h"

#include <stdio.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* An accepted address ends with exactly the unit and the name that were returned. */
static void check_address(const char *address, size_t size) {
    const struct credential_aliases none = {NULL, 0};
    struct credential_request request;
    struct secret_reference reference;
    char tail[3 * CREDENTIAL_TEXT];
    size_t len;

    if (credential_request_parse(address, size, &request, NULL) != OK) {
        return;
    }
    len = (size_t)snprintf(tail, sizeof(tail), "/unit/%s/%s", request.unit, request.name);
    CHECK(size > len + 1 && address[0] == '\0' && memcmp(address + size - len, tail, len) == 0);
    CHECK(memchr(address, '/', size - len) == NULL);
    CHECK(strpbrk(request.unit, "*?[/ \n") == NULL && strpbrk(request.name, "/:\n") == NULL);
    if (credential_resolve(&none, request.name, &reference, NULL) == OK) {
        const char *mark = strchr(request.name, '#');

        CHECK(reference.key == (mark != NULL ? mark + 1 : NULL));
        CHECK(strlen(reference.id) == strcspn(request.name, "#"));
        for (size_t i = 0; reference.id[i] != '\0'; i++) {
            CHECK(reference.id[i] == (request.name[i] == '~' ? '/' : request.name[i]));
        }
    }
}

static void check_alias(char *alias) {
    const struct credential_aliases aliases = {&alias, 1};
    const int len = (int)strcspn(alias, "=");
    struct secret_reference reference;
    char name[CREDENTIAL_TEXT];

    if (credential_aliases_check(&aliases, "us-east-1", NULL) == OK) {
        CHECK(snprintf(name, sizeof(name), "%.*s", len, alias) < (int)sizeof(name));
        CHECK(credential_resolve(&aliases, name, &reference, NULL) == OK);
        CHECK(strncmp(alias + len + 1, reference.id, strlen(reference.id)) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    AUTO(secret_fini) struct secret text = {NULL, 0};

    CHECK(secret_init_text(&text, data, size));
    check_address((const char *)data, size);
    check_alias((char *)text.data);
    return 0;
}
