#include "jobs/access_day_sender.h"

#include "api/admin/groups/group_access_days.h"
#include "api/operations/op.h"
#include "api/request.h"
#include "jobs/document_call.h"
#include "storage/engine/key.h"
#include "storage/groups/group_role.h"

#include <stdio.h>
#include <string.h>

enum {
    /* A round reads every secret of the groups, so the rest after it grows with their number. */
    REST_MS = 5000,
    REST_MS_PER_SECRET = 3,
    PAGE_PAUSE_MS = 2,
    /* A page ends after this many secrets, or when it is half full. The other half is for the
     * versions of its last secret. */
    PAGE_SECRETS = 256,
    /* Secrets are divided into buckets by a hash of their names. If one secret gets a new day, its
     * whole bucket is sent again. With 100,000 secrets, a bucket has about 25. */
    BUCKETS = 4096,
};

struct sender {
    struct job *job;
    const struct service *service;
    uint64_t sent[BUCKETS]; /* digests of the days that the peer has confirmed */
    uint64_t seen[BUCKETS]; /* digests of the days that this round has found */
    bool differs[BUCKETS];  /* the result of the round's first pass */
    size_t n_secrets;       /* the number of secrets that the latest pass has read */
};

/* One pass over the secrets of one group. */
struct pass {
    struct sender *sender;
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;
    bool sends; /* this is the second pass, which sends the buckets that differ */
    char after[LIMIT_NAME + 1];
    /* run_page resets the fields below for each page of secrets. */
    size_t n_secrets;
    struct arena arena;
    Redoubt__SecretsTouch days;
    Redoubt__SecretTouch *items[LIMIT_TOUCHES];
};

/* The peer would ignore the day of a secret or a version that it does not have yet. */
static bool has_days_for_peer(const struct pass *pass, const Redoubt__Secret *secret) {
    const struct service *service = pass->sender->service;
    uint32_t failure = 0;

    return secret->has_last_accessed_day &&
           group_secret_status(pass->group, pass->log, service->region, secret,
                               job_peer(pass->sender->job), world_wall_ms(service->world),
                               &failure) == LINK_IN_SYNC;
}

/* The digest also changes when the peer has restarted or joined again, because the peer may then
 * have lost its days. */
static uint64_t digest_of(const struct pass *pass, const Redoubt__Secret *secret) {
    const Redoubt__GroupPeer *peer = group_peer(pass->log, job_peer(pass->sender->job));
    const uint64_t facts[] = {peer->life, pass->group->config->version, secret->created_seq,
                              (uint64_t)secret->last_accessed_day};
    uint64_t digest = key_hash(0, facts, sizeof(facts));

    for (size_t i = 0; i < secret->n_versions; i++) {
        digest = key_hash(digest, &secret->versions[i]->last_accessed_day, sizeof(int64_t));
    }
    return digest;
}

static void add_day(struct pass *pass, Redoubt__SecretRef *ref, const char *version, int64_t day) {
    Redoubt__SecretTouch *touch = arena_alloc(&pass->arena, sizeof(*touch));

    if (touch != NULL && pass->days.n_items < LIMIT_TOUCHES) {
        redoubt__secret_touch__init(touch);
        touch->ref = ref;
        touch->version_id = version != NULL ? arena_strdup(&pass->arena, version) : NULL;
        FIELD_SET(touch, day, day);
        pass->items[pass->days.n_items++] = touch;
    }
}

static void add_days(struct pass *pass, const Redoubt__Secret *secret) {
    Redoubt__SecretRef *ref = arena_alloc(&pass->arena, sizeof(*ref));

    if (ref == NULL) {
        return;
    }
    redoubt__secret_ref__init(ref);
    ref->account = pass->group->config->account;
    ref->name = arena_strdup(&pass->arena, secret->name);
    ref->suffix = arena_strdup(&pass->arena, secret->suffix);
    add_day(pass, ref, NULL, secret->last_accessed_day); /* the version that was read may be gone */
    for (size_t i = secret->n_versions; i-- > 0;) {
        if (secret->versions[i]->has_last_accessed_day) {
            add_day(pass, ref, secret->versions[i]->id, secret->versions[i]->last_accessed_day);
        }
    }
}

static bool page_has_room(const struct pass *pass) {
    return pass->n_secrets < PAGE_SECRETS && pass->days.n_items < LIMIT_TOUCHES / 2;
}

static bool visit_secret(void *arg, const Redoubt__Secret *secret) {
    struct pass *pass = arg;
    struct sender *sender = pass->sender;
    const size_t bucket = key_hash(0, secret->name, strlen(secret->name)) % BUCKETS;

    if ((!pass->sends || sender->differs[bucket]) && has_days_for_peer(pass, secret)) {
        sender->seen[bucket] += digest_of(pass, secret);
        if (pass->sends) {
            add_days(pass, secret);
        }
    }
    (void)snprintf(pass->after, sizeof(pass->after), "%s", secret->name);
    pass->n_secrets++;
    sender->n_secrets++;
    return page_has_room(pass);
}

static enum errc send_days(struct pass *pass) {
    struct job *job = pass->sender->job;
    const char *document = pass->arena.failed ? NULL : op_pack(&pass->arena, &pass->days.base);
    struct peer_call *call =
        document != NULL ? document_call_new(job_peer(job), ACCESS_DAYS_PATH, document) : NULL;
    const bool is_stored = job_call(job, &call, 1) && peer_call_has_succeeded(call);

    peer_call_free(call);
    return is_stored ? OK : ERR_UNAVAILABLE;
}

static enum errc run_page(void *arg, struct view *view, bool *ret_has_more) {
    struct pass *pass = arg;
    const Redoubt__GroupConfig *config = pass->group->config;

    pass->n_secrets = 0;
    redoubt__secrets_touch__init(&pass->days);
    pass->days.items = pass->items;
    arena_init(&pass->arena, LIMIT_REQUEST_ARENA);
    enum errc code =
        view_each_prefixed(view, config->account, config->prefix, pass->after, visit_secret, pass);

    *ret_has_more = !page_has_room(pass);
    if (code == OK && (pass->days.n_items > 0 || pass->arena.failed)) {
        code = send_days(pass);
    }
    arena_fini(&pass->arena);
    return code;
}

static enum errc run_pass(struct sender *sender, const Redoubt__Group *group, bool sends) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    struct view *view = view_new(sender->service->engine);
    const enum errc code = view != NULL ? view_group_log(view, group->id, &log) : ERR_NO_MEMORY;
    struct pass pass = {.sender = sender, .group = group, .log = log, .sends = sends};

    view_free(view);
    return code == OK && log != NULL && group_peer(log, job_peer(sender->job)) != NULL
               ? job_scan(sender->job, PAGE_PAUSE_MS, run_page, &pass)
               : code;
}

static enum errc run_passes(struct sender *sender, const Redoubt__Groups *groups, bool sends) {
    enum errc code = OK;

    sender->n_secrets = 0;
    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        code = run_pass(sender, groups->items[i], sends);
    }
    return code;
}

/* Marks the buckets whose digest has changed since they were last sent, and returns true if there
 * are any. It also resets their digests. The second pass adds them up again from the secrets that
 * it sends, because a secret can change between the two passes. */
static bool compare_buckets(struct sender *sender) {
    bool has_news = false;

    for (size_t i = 0; i < BUCKETS; i++) {
        sender->differs[i] = sender->seen[i] != sender->sent[i];
        if (sender->differs[i]) {
            sender->seen[i] = 0;
            has_news = true;
        }
    }
    return has_news;
}

/* If a round fails, the next one finds the same buckets again. */
static void run_round(struct sender *sender) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(sender->service->engine);
    const enum errc code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;

    view_free(view);
    memset(sender->seen, 0, sizeof(sender->seen));
    if (code == OK && run_passes(sender, groups, false) == OK && compare_buckets(sender) &&
        run_passes(sender, groups, true) == OK) {
        memcpy(sender->sent, sender->seen, sizeof(sender->sent));
    }
}

void access_days_job(struct job *job, void *service) {
    struct sender sender = {.job = job, .service = service};

    while (job_sleep(job, REST_MS + sender.n_secrets * REST_MS_PER_SECRET)) {
        run_round(&sender);
    }
}
