#include "server/app/secret_order.h"

#include "base/bytes.h"
#include "base/world.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "net/member_headers.h"
#include "server/command/members.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum {
    MARKS_MAX = 4096, /* beyond this number, the mark that was set first is forgotten */
    /* A current member lags by less. If it still lacks a state after this time, a failover or a
     * restore has lost that state, and the member is right. */
    LOST_AFTER_MS = 15 * 1000,
    POSITION_MAX = 80,
};

struct mark {
    uint64_t secret, version; /* hashes */
    uint64_t since_ms;        /* monotonic; when `version` was first read */
    char position[POSITION_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mark marks[MARKS_MAX];
static size_t n_set;

static uint64_t add_text(uint64_t hash, const char *text) {
    return fnv1a(hash, text, strlen(text) + 1);
}

/* The ARN's region depends on the request, and its suffix changes if the secret is created anew. */
static uint64_t hash_secret(const json_t *request, const json_t *response) {
    const char *stage = member_text(request, "VersionStage");
    struct secret_id id;
    const bool is_arn = secret_id_parse(member_text(response, "ARN"), &id, NULL) == OK && id.is_arn;
    const uint64_t hash = add_text(FNV1A_START, is_arn ? id.account : "");

    return add_text(add_text(hash, member_text(response, "Name")),
                    stage[0] != '\0' ? stage : STAGE_CURRENT);
}

static struct mark *find(uint64_t secret) {
    for (size_t i = 0; i < n_set && i < MARKS_MAX; i++) {
        if (marks[i].secret == secret) {
            return &marks[i];
        }
    }
    return NULL;
}

/* A position of another group, or none, cannot be compared. Only a current region is then believed.
 * The mark's position never falls, so a member with a lost state cannot bring that state back. */
static bool advance(struct mark *mark, uint64_t version, const char *position, bool is_current) {
    const uint64_t now_ms = world_mono_ms(world_system());
    const bool is_comparable = strncmp(position, mark->position, MEMBER_POSITION_ID) == 0;
    const bool is_newer = is_comparable ? strcmp(position, mark->position) > 0
                                        : is_current || mark->position[0] == '\0';

    if (!is_newer && version != mark->version &&
        !(is_current && now_ms - mark->since_ms >= LOST_AFTER_MS)) {
        return false;
    }
    if (is_newer && position[0] != '\0') {
        (void)snprintf(mark->position, sizeof(mark->position), "%s", position);
    }
    mark->since_ms = version != mark->version ? now_ms : mark->since_ms;
    mark->version = version;
    return true;
}

bool secret_order_admits(const json_t *request, const json_t *response, const char *position,
                         bool is_current) {
    if (member_text(request, "VersionId")[0] != '\0') {
        return true;
    }
    const uint64_t secret = hash_secret(request, response);
    const uint64_t version = add_text(FNV1A_START, member_text(response, "VersionId"));

    CHECK(pthread_mutex_lock(&lock) == 0);
    struct mark *mark = find(secret);

    if (mark == NULL && position[0] != '\0') {
        mark = &marks[n_set++ % MARKS_MAX];
        *mark = (struct mark){.secret = secret};
    }
    const bool is_admitted = mark == NULL || advance(mark, version, position, is_current);

    CHECK(pthread_mutex_unlock(&lock) == 0);
    return is_admitted;
}
