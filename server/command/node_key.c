#include "server/command/node_key.h"

#include "server/command/client.h"
#include "server/command/members.h"
#include "server/config/root_credentials.h"

#include <stdio.h>

static enum errc copy_first(const struct credentials *file, struct aws_key *ret, struct err *err) {
    const struct secret *secret, *token;
    struct aws_key first = {.id = ""};
    const char *id;

    credentials_first(file, &id, &secret, &token);
    (void)snprintf(first.id, sizeof(first.id), "%s", id);
    first.secret = *secret;
    first.token = token != NULL ? *token : first.token;
    return aws_key_copy(&first, ret, err);
}

static enum errc request_key(const struct config *config, struct aws_key *ret, struct err *err) {
    struct server server = SERVER_OF((struct config *)(uintptr_t)config);
    AUTO(json_text_release) json_t *key = NULL;
    const enum errc code = server_call(&server, "CreateEmergencyKey", NULL, &key, err);

    return code == OK
               ? aws_key_set(ret, member_text(key, "AccessKeyId"),
                             member_text(key, "SecretAccessKey"), member_text(key, "SessionToken"),
                             member_text(key, "Expiration"), "the emergency key", err)
               : code;
}

enum errc node_key_get(const struct config *config, struct aws_key *ret, struct err *err) {
    struct credentials *file = NULL;
    enum errc code = root_credentials_load(config, &file, err);

    if (code == OK) {
        code = credentials_have_keys(file) ? copy_first(file, ret, err)
                                           : request_key(config, ret, err);
    }
    credentials_free(file);
    return code;
}
