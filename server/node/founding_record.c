#include "server/node/founding_record.h"

#include "base/text_file.h"
#include "crypto/key_file.h"
#include "server/node/kubernetes_api.h"

#include <string.h>

#define CONFIGMAP "configmap:"

enum { LINE = 16 * 1024, OBJECT_NAME = 253 };

static enum errc founded_before(const char *place, struct err *err) {
    return err_set(err, ERR_RESOURCE_EXISTS, "%s says that the region was founded before", place);
}

/* --- a file --- */

/* key_file_create is atomic and never replaces an existing file. */
static enum errc claim_file(const char *path, const char *attempt, struct err *err) {
    struct secret line = {NULL, 0};
    enum errc code = key_file_create(path, KEY_FILE_PUBLIC, attempt, FOUNDING_ATTEMPT, err);

    if (code != ERR_RESOURCE_EXISTS) {
        return code;
    }
    code = text_line_read(path, LINE, &line, err);
    if (code == OK && strcmp((const char *)line.data, attempt) != 0) {
        code = founded_before(path, err);
    }
    secret_fini(&line);
    return code;
}

/* --- a ConfigMap --- */

static bool is_object_name(const char *name) {
    const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-");

    return len > 0 && len <= OBJECT_NAME && name[len] == '\0';
}

/* Creates the ConfigMap by Kubernetes server-side apply, with `attempt` as the field manager.
 * Repeating the request with the same `attempt` succeeds, and any other value gets a conflict. A
 * POST is not used, because RBAC cannot restrict a POST to one object name. */
static enum errc claim_configmap(const char *place, const char *attempt, struct err *err) {
    const char *name = place + strlen(CONFIGMAP);

    if (!is_object_name(name)) {
        return err_set(err, ERR_INVALID_PARAMETER, "'%s' is not the name of a ConfigMap", name);
    }
    json_t *body =
        json_pack("{s:s,s:s,s:{s:s},s:b,s:{s:s}}", "apiVersion", "v1", "kind", "ConfigMap",
                  "metadata", "name", name, "immutable", true, "data", "attempt", attempt);
    const struct kubernetes_call call = {.method = "PATCH", .body = body, .is_apply = true};
    const enum errc code =
        kubernetes_call(call, err, "configmaps/%s?fieldManager=%s", name, attempt);

    if (code == ERR_ACCESS_DENIED) {
        return err->code = ERR_UNAVAILABLE; /* the pod may have started before its role was bound */
    }
    return code == ERR_RESOURCE_EXISTS ? founded_before(place, err) : code;
}

enum errc founding_record_claim(const char *place, const char *attempt, struct err *err) {
    return strncmp(place, CONFIGMAP, strlen(CONFIGMAP)) == 0 ? claim_configmap(place, attempt, err)
                                                             : claim_file(place, attempt, err);
}
