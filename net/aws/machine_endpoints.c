#include "net/aws/machine_endpoints.h"

#include "base/log.h"

#include <string.h>
#include <strings.h>

/* A node waits up to four seconds for a region that does not answer. */
enum { SURVEY_MS = 6000 };

struct survey {
    struct endpoints nodes;
    const char *missing;              /* entries of the form "REGION" or "REGION node ID" */
    const struct endpoint *answering; /* the endpoint that has sent this survey */
    struct endpoints merged;
};

static bool has_endpoint(const struct endpoints *list, const struct endpoint *endpoint) {
    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(list->all[i].url, endpoint->url) == 0 &&
            strcmp(list->all[i].region, endpoint->region) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_region(const struct endpoints *list, const char *region) {
    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(list->all[i].region, region) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_missing(const struct survey *survey, const char *region) {
    for (const char *at = survey->missing; *at != '\0'; at += strspn(at, ",")) {
        if (strcspn(at, " ,") == strlen(region) && strncmp(at, region, strlen(region)) == 0) {
            return true;
        }
        at += strcspn(at, ",");
    }
    return false;
}

static void add(struct endpoints *list, const struct endpoint *endpoint) {
    if (list->n < ENDPOINTS_MAX && !has_endpoint(list, endpoint)) {
        list->all[list->n++] = *endpoint;
    }
}

/* The endpoint that has just answered stays, because the machine may be unable to reach the URLs
 * that the nodes report. The first region stays even if it has left the deployment, because it
 * decides which secret a name means. */
static bool stays(const struct survey *survey, const struct endpoints *former,
                  const struct endpoint *endpoint) {
    return has_endpoint(&survey->nodes, endpoint) || is_missing(survey, endpoint->region) ||
           strcmp(endpoint->url, survey->answering->url) == 0 ||
           (strcmp(endpoint->region, former->all[0].region) == 0 &&
            !has_region(&survey->nodes, endpoint->region));
}

static void add_region(struct survey *survey, const struct endpoints *former, const char *region) {
    for (size_t i = 0; i < former->n; i++) {
        if (strcmp(former->all[i].region, region) == 0 && stays(survey, former, &former->all[i])) {
            add(&survey->merged, &former->all[i]);
        }
    }
    for (size_t i = 0; i < survey->nodes.n; i++) {
        if (strcmp(survey->nodes.all[i].region, region) == 0) {
            add(&survey->merged, &survey->nodes.all[i]);
        }
    }
}

static bool is_encrypted(const struct endpoint *endpoint) {
    return strncasecmp(endpoint->url, "https:", 6) == 0;
}

/* A machine that has used only TLS must not begin to get its secrets in the clear. */
static void drop_unencrypted(struct endpoints *nodes, const struct endpoints *former) {
    size_t n = 0;

    for (size_t i = 0; i < former->n; i++) {
        if (!is_encrypted(&former->all[i])) {
            return;
        }
    }
    for (size_t i = 0; i < nodes->n; i++) {
        if (is_encrypted(&nodes->all[i])) {
            memmove(&nodes->all[n++], &nodes->all[i], sizeof(nodes->all[i]));
        }
    }
    nodes->n = n;
}

/* Known regions keep their order, and new regions follow. Returns true if the list has changed. */
static bool merge(struct survey *survey, const struct endpoints *former) {
    bool has_changed = false;

    drop_unencrypted(&survey->nodes, former);
    for (size_t i = 0; i < former->n; i++) {
        add_region(survey, former, former->all[i].region);
    }
    for (size_t i = 0; i < survey->nodes.n; i++) {
        add(&survey->merged, &survey->nodes.all[i]);
    }
    for (size_t i = 0; i < survey->merged.n; i++) {
        has_changed = has_changed || !has_endpoint(former, &survey->merged.all[i]);
    }
    return has_changed || survey->merged.n != former->n;
}

enum errc machine_endpoints_update(const struct enrolment *enrolment,
                                   const atomic_bool *is_cancelled, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct machine_route route = machine_route_of(enrolment, is_cancelled);
    /* The file may have been edited since the caller read it. */
    AUTO(enrolment_fini) struct enrolment stored;
    enum errc code = enrolment_read(enrolment->folder, &stored, err);

    if (code != OK || !stored.follows_nodes) {
        return code;
    }
    route.once_ms = SURVEY_MS;
    code = machine_post(&route, "/machines/endpoints",
                        json_pack("{ss}", "machineArn", enrolment->arn), &response, err);
    if (code != OK) {
        return code;
    }
    struct survey *survey = arena_alloc(&stored.arena, sizeof(*survey));
    const char *nodes = json_string_value(json_object_get(response, "endpoints"));
    const char *missing = json_string_value(json_object_get(response, "missing"));

    if (survey == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    survey->missing = missing != NULL ? missing : "";
    survey->answering = &enrolment->endpoints->all[enrolment->endpoints->current];
    code = endpoints_add(&survey->nodes, nodes != NULL ? nodes : "", err);
    if (code != OK || !merge(survey, stored.endpoints)) {
        return code;
    }
    stored.endpoints = &survey->merged;
    code = machine_settings_write(&stored, err);
    if (code == OK) {
        LOG_INFO("machine.endpoints_updated", F_U64("endpoints", survey->merged.n));
    }
    return code;
}
