#include "server/cli/client_bundle.h"

#include "base/ini_file.h"
#include "base/pause.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_authorities.h"
#include "server/command/members.h"

#include <stdlib.h>
#include <sys/stat.h>

enum { APPLY_MS = 7 * 1000, POLL_MS = 100 };

/* Polls while the node is applying a change, or still reports the digest `former` (may be NULL). */
static enum errc fetch(struct server *server, const char *former, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("how", "here");
    const uint64_t end_ms = world_mono_ms(world_system()) + APPLY_MS;
    enum errc code;

    while (
        (code = server_retry(server, "ListEndpoints", request, ret, err)) == OK &&
        (member_bool(*ret, "applying") || (former != NULL && member_is(*ret, "digest", former))) &&
        world_mono_ms(world_system()) < end_ms) {
        pause_for(POLL_MS, NULL);
    }
    return code;
}

enum errc client_bundle_fetch(struct server *server, json_t **ret, struct err *err) {
    return fetch(server, NULL, ret, err);
}

void client_bundle_await(struct server *server, const json_t *before) {
    AUTO(json_text_release) json_t *response = NULL;
    struct err ignored;

    (void)fetch(server, json_string_value(member_get(before, "digest")), &response, &ignored);
}

/* A user who may not write the file still gets the one that root has written. */
bool client_bundle_store(struct server *server, char out[PATH_MAX]) {
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(buf_fini) struct buf pem;
    char path[PATH_MAX];
    struct err why;

    buf_init(&pem, LIMIT_PEM);
    if (server->config == NULL ||
        !ini_file_beside(server->config->path, CLIENT_BUNDLE, path, sizeof(path))) {
        return false;
    }
    if (client_bundle_fetch(server, &response, &why) == OK &&
        tls_authorities_write(member_text(response, "authorities"), &pem, &why) == OK &&
        pem.len > 0 && key_file_replace(path, KEY_FILE_PUBLIC, pem.data, pem.len, &why) == OK) {
        (void)chmod(path, 0644); /* the umask would hide a new file from other users */
    }
    return realpath(path, out) != NULL;
}
