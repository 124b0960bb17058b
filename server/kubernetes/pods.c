#include "server/kubernetes/pods.h"

#include "crypto/tls/tls_hosts.h"
#include "net/curl_library.h"
#include "net/http_call.h"
#include "server/command/members.h"

#include <string.h>

enum { PROBE_MS = 2000 };

bool pod_passes(const char *url) {
    struct http_answer answer = {.status = 0};
    struct err ignored;

    buf_init(&answer.body, 1024);
    const bool is_ok = curl_library_setup() == CURLE_OK &&
                       http_get_direct(url, PROBE_MS, &answer, &ignored) == OK &&
                       answer.status == 200;

    buf_fini(&answer.body);
    return is_ok;
}

const char *pod_name(const json_t *pod) {
    return member_text(pod, "metadata.name");
}

/* The name of a label may contain dots, so it is not a path. */
static const char *label_of(const json_t *pod, const char *name) {
    const char *value =
        json_string_value(json_object_get(member_get(pod, "metadata.labels"), name));

    return value != NULL ? value : "";
}

/* A pod on a lost machine keeps its labels, but Kubernetes marks it as not ready. */
static bool is_ready(const json_t *pod) {
    const json_t *condition;
    size_t i;

    json_array_foreach(member_get(pod, "status.conditions"), i, condition) {
        if (member_is(condition, "type", "Ready")) {
            return member_is(condition, "status", "True");
        }
    }
    return false;
}

static bool is_deleted(const json_t *pod) {
    return member_get(pod, "metadata.deletionTimestamp") != NULL;
}

bool pod_is_steady(const json_t *pod) {
    return is_ready(pod) && !is_deleted(pod);
}

static const json_t *find_pod(const json_t *pods, const char *name) {
    const json_t *pod;
    size_t i;

    json_array_foreach(pods, i, pod) {
        if (strcmp(pod_name(pod), name) == 0) {
            return pod;
        }
    }
    return NULL;
}

static bool share_region(const json_t *a, const json_t *b) {
    return strcmp(label_of(a, LABEL_REGION), label_of(b, LABEL_REGION)) == 0;
}

bool pods_have_sibling(const json_t *pods, const char *pod) {
    const json_t *self = find_pod(pods, pod), *other;
    size_t i;

    json_array_foreach(pods, i, other) {
        if (other != self && share_region(self, other)) {
            return true;
        }
    }
    return false;
}

/* A witness has no sidecar, and therefore no label LABEL_CURRENT. */
static bool is_waiting(const json_t *pod) {
    return is_deleted(pod) && is_ready(pod) && label_of(pod, LABEL_CURRENT)[0] != '\0' &&
           label_of(pod, LABEL_LEAVING)[0] == '\0';
}

/* Returns true if `other` will serve while `self` restarts. Deleted pods stop in the order of their
 * names, so a deleted pod with a later name still serves. A ready pod must also be current, unless
 * `self` is not current either: two such pods would wait for each other forever. */
static bool will_serve(const json_t *other, const json_t *self) {
    if (is_deleted(other)) {
        return is_waiting(other) && strcmp(pod_name(other), pod_name(self)) > 0;
    }
    return is_ready(other) && (strcmp(label_of(other, LABEL_CURRENT), "false") != 0 ||
                               strcmp(label_of(self, LABEL_CURRENT), "true") != 0);
}

static bool region_will_serve(const json_t *pods, const json_t *member, const json_t *self) {
    const json_t *other;
    size_t i;

    json_array_foreach(pods, i, other) {
        if (share_region(member, other) && will_serve(other, self)) {
            return true;
        }
    }
    return false;
}

const json_t *pods_find_awaited(const json_t *pods, const char *pod, const char *regions) {
    const json_t *self = find_pod(pods, pod), *other;
    size_t i;

    if (!is_waiting(self)) {
        return NULL;
    }
    json_array_foreach(pods, i, other) {
        const char *region = label_of(other, LABEL_REGION);

        if (!share_region(self, other) && tls_hosts_have(regions, region, strlen(region)) &&
            !region_will_serve(pods, other, self)) {
            return other;
        }
    }
    return NULL;
}
