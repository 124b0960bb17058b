#include "net/aws/machine_endpoints.h"

#include "base/folder.h"
#include "base/log.h"
#include "base/text.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_authorities.h"
#include "crypto/tls/tls_hosts.h"
#include "net/aws/machine_nodes.h"
#include "net/public_urls.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define UNFINISHED_FILE "unfinished"

enum {
    SURVEY_MS = 6000, /* a node waits up to four seconds for a region that does not answer */
    CALL_MS = 2000,
    /* An update that could not finish accompanies a command at most this often. */
    RETRY_MS = 12 * 1000,
};

struct update {
    struct enrolment stored; /* the files as they are now; the update changes this copy */
    struct machine_route route;
    const json_t *response;
    char trusted[AUTHORITIES_TEXT]; /* the authorities in the machine's folder */
    bool knows_trusted;             /* false if ca.crt cannot be used as such a list */
    char published_ids[AUTHORITY_IDS], learned_ids[AUTHORITY_IDS];
    char public_urls[MACHINE_URLS], former_urls[MACHINE_URLS];
    struct err obstacle; /* its code is OK unless the update must be repeated */
};

/* Returns true if a ready node answers at the URL, to a client that trusts these authorities. */
static bool answers(const struct update *update, const char *url, const char *authorities,
                    struct err *err) {
    struct http_tls tls = {.skips_verification = false};
    struct endpoint endpoint = {.is_labelled = false};
    const struct http_call how = {.ca = update->knows_trusted ? NULL : update->stored.ca,
                                  .tls = &tls,
                                  .timeout_ms = CALL_MS,
                                  .is_cancelled = update->route.is_cancelled};
    bool is_ready = false;

    (void)snprintf(endpoint.url, sizeof(endpoint.url), "%s", url);
    (void)err_set(err, ERR_UNAVAILABLE, "no ready node answers");
    buf_init(&tls.authorities, LIMIT_PEM);
    const bool has_answered =
        (!update->knows_trusted || strcmp(authorities, AUTHORITY_SYSTEM) == 0 ||
         tls_authorities_write(authorities, &tls.authorities, err) == OK) &&
        endpoint_probe(&endpoint, &how, &is_ready, err) == OK;

    buf_fini(&tls.authorities);
    return has_answered && is_ready && endpoint.region[0] != '\0';
}

/* --- authorities --- */

/* The file is compared as text, because it may hold an older copy of the system's authorities. A
 * machine that has no file needs none as long as it trusts only the system's authorities. */
static enum errc store_trusted(struct update *update, struct err *err) {
    AUTO(secret_fini) struct secret present = {NULL, 0};
    AUTO(buf_fini) struct buf pem;

    buf_init(&pem, LIMIT_PEM);
    if (update->stored.ca == NULL && strcmp(update->trusted, AUTHORITY_SYSTEM) == 0) {
        return OK;
    }
    const enum errc code = tls_authorities_write(update->trusted, &pem, err);

    if (code != OK ||
        (update->stored.ca != NULL &&
         key_file_read_bytes(update->stored.ca, KEY_FILE_PUBLIC, LIMIT_PEM, &present, NULL) == OK &&
         present.len == pem.len && memcmp(present.data, pem.data, pem.len) == 0)) {
        return code;
    }
    return machine_authorities_write(update->stored.folder, &pem, err);
}

/* Writes the ids of the deployment's authorities that the machine trusts. */
static void find_shared_ids(const struct update *update, char out[AUTHORITY_IDS]) {
    char ids[AUTHORITY_IDS];
    const char *rest = ids, *id;
    size_t len;

    out[0] = '\0';
    tls_authorities_ids(update->trusted, ids);
    while (tls_hosts_next(&rest, &id, &len)) {
        if (tls_hosts_have(update->published_ids, id, len) ||
            tls_hosts_have(update->stored.learned.authorities, id, len)) {
            (void)tls_hosts_append(out, AUTHORITY_IDS, id, len);
        }
    }
}

/* A machine that shares no authority with the deployment relies on a balancer's certificate. It
 * takes the deployment's authorities only if the operator has stored some. Returns true if the
 * machine follows them. */
static bool add_authorities(struct update *update) {
    const char *rest = machine_text(update->response, "authorities"), *word;
    size_t len;

    tls_authorities_ids(rest, update->published_ids);
    if (update->stored.ca == NULL) {
        (void)snprintf(update->trusted, sizeof(update->trusted), AUTHORITY_SYSTEM);
    }
    update->knows_trusted = update->stored.ca == NULL ||
                            tls_authorities_read(update->stored.ca, update->trusted, NULL) == OK;
    find_shared_ids(update, update->learned_ids);
    if (!update->knows_trusted || update->published_ids[0] == '\0' ||
        (update->learned_ids[0] == '\0' &&
         machine_text(update->response, "stored_authorities")[0] == '\0')) {
        return false;
    }
    while (tls_hosts_next(&rest, &word, &len)) {
        if (!tls_authorities_add(update->trusted, word, len)) {
            (void)err_set(&update->obstacle, ERR_LIMIT_EXCEEDED, "%s has no room for an authority",
                          MACHINE_CA_FILE);
        }
    }
    return true;
}

/* Drops only authorities that the deployment has supplied, and none that a person has added. */
static void drop_authorities(struct update *update, const char *url) {
    char *kept = arena_alloc(&update->stored.arena, AUTHORITIES_TEXT);
    const char *rest = update->trusted, *word;
    struct tls_authority authority;
    struct err why;
    size_t len;

    while (kept != NULL && tls_hosts_next(&rest, &word, &len)) {
        if (tls_authority_describe(word, len, &authority) &&
            (tls_hosts_have(update->published_ids, authority.id, strlen(authority.id)) ||
             !tls_hosts_have(update->stored.learned.authorities, authority.id,
                             strlen(authority.id)))) {
            CHECK(tls_authorities_add(kept, word, len));
        }
    }
    if (kept == NULL || kept[0] == '\0' || strcmp(kept, update->trusted) == 0) {
        return;
    }
    if (answers(update, url, kept, &why)) {
        memcpy(update->trusted, kept, AUTHORITIES_TEXT);
    } else {
        (void)err_set(&update->obstacle, ERR_UNAVAILABLE,
                      "a former authority is kept, because %.300s fails without it: %.300s", url,
                      why.message);
    }
}

/* --- URLs --- */

/* Splits the next entry of the form [LEFT=]URL. */
static bool next_pair(const char **list, char left[PUBLIC_URL], struct public_url *url) {
    const char *word;
    size_t len;

    while (tls_hosts_next(list, &word, &len)) {
        const char *sign = memchr(word, '=', len), *right = sign != NULL ? sign + 1 : word;

        (void)snprintf(left, PUBLIC_URL, "%.*s", sign != NULL ? (int)(sign - word) : 0, word);
        if (public_url_read(right, len - (size_t)(right - word), url)) {
            return true;
        }
    }
    return false;
}

static void list_public_urls(struct update *update) {
    const char *currents = machine_text(update->response, "public_urls");
    const char *moves = machine_text(update->response, "moves");
    char left[PUBLIC_URL];
    struct public_url url;

    while (next_pair(&currents, left, &url)) {
        (void)tls_hosts_append(update->public_urls, MACHINE_URLS, url.text, strlen(url.text));
    }
    while (next_pair(&moves, left, &url)) {
        (void)tls_hosts_append(update->public_urls, MACHINE_URLS, left, strlen(left));
        (void)tls_hosts_append(update->former_urls, MACHINE_URLS, left, strlen(left));
    }
}

/* A machine that uses TLS never moves to a URL without it. */
static void move_endpoint(struct update *update, struct endpoint *endpoint) {
    const char *moves = machine_text(update->response, "moves");
    struct public_url present, current;
    char former[PUBLIC_URL];
    struct err why;

    while (public_url_read(endpoint->url, strlen(endpoint->url), &present) &&
           next_pair(&moves, former, &current)) {
        if (strcmp(former, present.text) != 0 || (present.is_https && !current.is_https)) {
            continue;
        }
        if (answers(update, current.text, update->trusted, &why)) {
            memcpy(endpoint->url, current.text, sizeof(current.text));
        } else {
            (void)err_set(&update->obstacle, ERR_UNAVAILABLE,
                          "the machine stays at %s, because %s fails: %.300s", former, current.text,
                          why.message);
        }
        return;
    }
}

/* A machine that follows the nodes also gets a public URL, because a certificate from another
 * authority may lack the nodes' own names. */
static void add_public_url(struct update *update) {
    struct endpoints *endpoints = update->stored.endpoints;
    const char *currents = machine_text(update->response, "public_urls");
    char region[PUBLIC_URL], entry[2 * PUBLIC_URL];
    struct public_url url;
    struct err why;

    if (next_pair(&currents, region, &url) &&
        enrolment_find_endpoint(&update->stored, url.text, NULL) == ENDPOINTS_MAX &&
        (url.is_https || strncmp(endpoints->all[0].url, "http:", 5) == 0) &&
        answers(update, url.text, update->trusted, &why)) {
        (void)snprintf(entry, sizeof(entry), "%s=%s",
                       region[0] != '\0' ? region : update->stored.name.region, url.text);
        (void)!endpoints_add(endpoints, entry, &why);
    }
}

static enum errc update_urls(struct update *update, struct endpoint *answering, bool asks_nodes,
                             struct err *err) {
    struct endpoints *endpoints = update->stored.endpoints;
    const struct node_list list = {.nodes = machine_text(update->response, "endpoints"),
                                   .missing = machine_text(update->response, "missing"),
                                   .public_urls = update->public_urls,
                                   .answering_url = answering->url};

    list_public_urls(update);
    const enum errc code = asks_nodes ? machine_nodes_merge(endpoints, &list, err) : OK;

    for (size_t i = 0; code == OK && i < endpoints->n; i++) {
        const bool is_answering = strcmp(endpoints->all[i].url, answering->url) == 0;

        move_endpoint(update, &endpoints->all[i]);
        if (is_answering) {
            *answering = endpoints->all[i];
        }
    }
    if (code == OK && update->stored.follows_nodes) {
        add_public_url(update);
    }
    return code;
}

/* --- the update --- */

static void list_urls(const struct endpoints *endpoints, char out[MACHINE_URLS]) {
    struct public_url url;

    out[0] = '\0';
    for (size_t i = 0; i < endpoints->n; i++) {
        if (public_url_read(endpoints->all[i].url, strlen(endpoints->all[i].url), &url)) {
            (void)tls_hosts_append(out, MACHINE_URLS, url.text, strlen(url.text));
        }
    }
}

/* A server sends no digest if it runs a former release, or if its region is not current. */
static void report(struct update *update, const char *digest) {
    AUTO(json_text_release) json_t *response = NULL;
    const char *reported = machine_text(update->response, "reported_endpoints");
    char urls[MACHINE_URLS];
    struct err why;

    list_urls(update->stored.endpoints, urls);
    if (digest[0] == '\0' ||
        (json_object_get(update->response, "reported_endpoints") != NULL &&
         strcmp(urls, reported) == 0 &&
         public_urls_are_unchanged(machine_text(update->response, "reported_digest"), digest) &&
         strcmp(update->learned_ids, machine_text(update->response, "reported_authorities")) ==
             0)) {
        return;
    }
    update->route.once_ms = CALL_MS;
    const enum errc code =
        machine_post(&update->route, "/machines/endpoints/report",
                     json_pack("{ssssssss}", "machineArn", update->stored.arn, "endpoints", urls,
                               "authorities", update->learned_ids, "digest", digest),
                     &response, &why);

    if (code != OK && update->obstacle.code == OK) {
        (void)err_set(&update->obstacle, code == ERR_ACCESS_DENIED ? code : ERR_BUSY, "%s",
                      why.message);
    }
}

/* machine.json is written after ca.crt, because running programs watch only machine.json. The files
 * are stored before the report, which lets the operator go on. */
static enum errc apply(struct update *update, bool asks_nodes, struct err *err) {
    struct enrolment *stored = &update->stored;
    const struct endpoints *former = update->route.endpoints;
    struct endpoint answering = former->all[former->current];
    const char *digest = machine_text(update->response, "digest");
    char before[MACHINE_URLS], after[MACHINE_URLS];
    const bool follows = add_authorities(update);

    list_urls(stored->endpoints, before);
    enum errc code = update_urls(update, &answering, asks_nodes, err);

    if (code == OK && follows) {
        drop_authorities(update, answering.url);
        find_shared_ids(update, update->learned_ids);
        code = store_trusted(update, err);
    }
    if (code != OK) {
        return code;
    }
    list_urls(stored->endpoints, after);
    if (strcmp(before, after) != 0) {
        LOG_INFO("machine.endpoints_updated", F_U64("endpoints", stored->endpoints->n));
    }
    if (stored->learned.authorities[0] != '\0' &&
        strcmp(stored->learned.authorities, update->learned_ids) != 0) {
        LOG_INFO("machine.authorities_updated", F_STR("authorities", update->learned_ids));
    }
    stored->learned.authorities = update->learned_ids;
    stored->learned.former_urls = update->former_urls;
    stored->learned.digest = "";
    code = machine_settings_write(stored, err);
    if (code == OK) {
        report(update, digest);
    }
    if (code != OK || update->obstacle.code != OK) {
        return code != OK ? code
                          : err_set(err, update->obstacle.code, "%s", update->obstacle.message);
    }
    stored->learned.digest = digest;
    return machine_settings_write(stored, err);
}

enum errc machine_endpoints_update(const struct enrolment *enrolment,
                                   const struct machine_route *route, bool asks_nodes,
                                   struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct update *update = calloc(1, sizeof(*update));

    if (update == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    /* The files may have been edited since the caller read them. */
    enum errc code = enrolment_read(enrolment->folder, &update->stored, err);

    asks_nodes = asks_nodes && update->stored.follows_nodes;
    update->route = *route;
    update->route.once_ms = asks_nodes ? SURVEY_MS : CALL_MS;
    if (code == OK) {
        code = machine_post(
            &update->route, "/machines/endpoints",
            json_pack("{ssss}", "machineArn", enrolment->arn, "how", asks_nodes ? "" : "here"),
            &response, err);
    }
    update->response = response;
    code = code == OK ? apply(update, asks_nodes, err) : code;
    enrolment_fini(&update->stored);
    free(update);
    return code;
}

/* --- noticing a change --- */

/* `out` is "" if the server sends no digest. */
static bool fetch_digest(const struct machine_route *route, char out[HTTP_ASKED]) {
    char url[AWS_PROFILE_URL + sizeof("/health")];
    struct http_answer answer = {.status = 0};
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = route->ca,
                                   .timeout_ms = CALL_MS,
                                   .is_cancelled = route->is_cancelled,
                                   .connections = route->connections,
                                   .asked = {ENDPOINT_DIGEST_HEADER}};
    struct err why;

    (void)snprintf(url, sizeof(url), "%s/health",
                   route->endpoints->all[route->endpoints->current].url);
    buf_init(&answer.body, HTTP_PATH);
    const bool has_answered = http_call(&call, &answer, &why) == OK && answer.status == 200;

    memcpy(out, answer.asked[0], HTTP_ASKED);
    buf_fini(&answer.body);
    return has_answered;
}

/* The file holds the digest of the update that has failed. */
static bool has_just_failed(const char *path, const char *digest) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    struct stat file;

    return stat(path, &file) == 0 &&
           llabs(world_wall_ms(world_system()) - file.st_mtim.tv_sec * 1000LL) < RETRY_MS &&
           key_file_read(path, KEY_FILE_PUBLIC, HTTP_ASKED, &text, NULL) == OK &&
           texts_are_equal((const char *)text.data, digest);
}

enum errc machine_endpoints_follow(const struct enrolment *enrolment,
                                   const struct machine_route *route, size_t n_attempts) {
    struct endpoints *endpoints = route->endpoints;
    char digest[HTTP_ASKED] = "", path[PATH_MAX];
    bool has_answered = false;
    struct err why;
    int lock = -1;

    for (size_t i = 0; !has_answered && i < n_attempts && access(enrolment->folder, W_OK) == 0;
         i++) {
        endpoints->current = (endpoints->current + (i > 0 ? 1 : 0)) % endpoints->n;
        has_answered = fetch_digest(route, digest);
    }
    if (!has_answered || digest[0] == '\0' || texts_are_equal(digest, enrolment->learned.digest) ||
        folder_path(path, enrolment->folder, UNFINISHED_FILE, NULL, NULL) != OK ||
        has_just_failed(path, digest) ||
        machine_folder_lock(enrolment->folder, false, &lock, NULL) != OK) {
        return OK;
    }
    const enum errc code = machine_endpoints_update(enrolment, route, false, &why);

    if (code == OK) {
        (void)unlink(path);
    } else if (code != ERR_ACCESS_DENIED) {
        (void)!key_file_replace(path, KEY_FILE_PUBLIC, digest, strlen(digest), NULL);
    }
    if (code != OK && code != ERR_BUSY && code != ERR_ACCESS_DENIED) {
        LOG_WARN("machine.endpoints_not_updated", F_STR("error", why.message));
    }
    (void)close(lock);
    return code;
}
