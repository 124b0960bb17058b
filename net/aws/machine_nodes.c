#include "net/aws/machine_nodes.h"

#include "net/public_urls.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct survey {
    struct endpoints nodes, merged;
    const struct node_list *list;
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
    for (const char *at = survey->list->missing; *at != '\0'; at += strspn(at, ",")) {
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
    struct public_url url;

    return has_endpoint(&survey->nodes, endpoint) || is_missing(survey, endpoint->region) ||
           strcmp(endpoint->url, survey->list->answering_url) == 0 ||
           (public_url_read(endpoint->url, strlen(endpoint->url), &url) &&
            public_urls_have(survey->list->public_urls, url.text)) ||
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

enum errc machine_nodes_merge(struct endpoints *endpoints, const struct node_list *list,
                              struct err *err) {
    struct survey *survey = calloc(1, sizeof(*survey));

    if (survey == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const enum errc code =
        list->nodes[0] != '\0' ? endpoints_add(&survey->nodes, list->nodes, err) : OK;

    survey->list = list;
    drop_unencrypted(&survey->nodes, endpoints);
    for (size_t i = 0; i < endpoints->n; i++) {
        add_region(survey, endpoints, endpoints->all[i].region);
    }
    for (size_t i = 0; i < survey->nodes.n; i++) {
        add(&survey->merged, &survey->nodes.all[i]);
    }
    if (code == OK && survey->merged.n > 0) {
        *endpoints = survey->merged;
    }
    free(survey);
    return code;
}
