#include "api/copies/copier.h"

#include "api/access/copy_access.h"
#include "api/copies/copy_right.h"
#include "api/request.h"
#include "api/service_event.h"
#include "base/limits.h"
#include "base/log.h"
#include "model/secret_id.h"
#include "replication/replicated_fields.h"
#include "state/commands/link_message.h"
#include "state/commands/shipped_values.h"
#include "storage/account_link.h"
#include "storage/groups/group_role.h"
#include "storage/vault.h"
#include "storage/view_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REST_MS = 1000, /* time between two scans while the copier is idle */
    COPIER_ARENA = 1024 * 1024,
    COPIER_ROWS = 64, /* the number of stale copies that are read from one view */
};

/* One pass over the stale copies. */
struct copier {
    struct job *job;
    const struct service *service;
    struct name_place rows[COPIER_ROWS]; /* the current page */
    size_t n_rows;
    bool has_applied; /* a command was applied in this pass */
};

struct work {
    struct copier *copier;
    struct view *view;
    const struct name_place *place;
    struct arena arena; /* for the permission checks */
    struct err err;
    Redoubt__Secret *primary;
    Redoubt__Secret *copy;
    Redoubt__NewValue **values; /* owned, including the elements */
    size_t n_values;
    size_t bytes;
};

static struct vault_place place_of(const struct work *work, const char *account,
                                   const Redoubt__Secret *secret, const char *version_id) {
    return (struct vault_place){.region = work->copier->service->region,
                                .account = account,
                                .name = secret->name,
                                .suffix = secret->suffix,
                                .version_id = version_id};
}

/* Decrypts a value of the primary, and encrypts it under the copy's key. */
static enum errc seal_again(struct work *work, const Redoubt__Version *version,
                            const char *key_name, Redoubt__NewValue *ret) {
    struct keyring *keyring = work->copier->service->keyring;
    const char *there = work->primary->account_link->account;
    const struct vault_place from =
        place_of(work, work->place->account, work->primary, version->id);
    const struct vault_place to = place_of(work, there, work->copy, version->id);
    struct secret value = {.data = NULL};
    uint8_t digest[32];
    Redoubt__Sealed *sealed = NULL;
    enum errc code = view_value(work->view, from.account, from.name, from.version_id, &sealed);

    if (code == OK && sealed == NULL) {
        code = err_default(&work->err, ERR_DECRYPTION_FAILURE);
    }
    if (code == OK) {
        code = vault_open(keyring, work->view, &from, sealed, &value, &work->err);
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
    if (code != OK) {
        return code;
    }
    work->bytes += value.len;
    code = vault_seal(keyring, work->view, &to, key_name, version->kind, &value, &ret->sealed,
                      digest, &work->err);
    secret_fini(&value);
    if (code == OK) {
        ret->version_id = strdup(version->id);
        ret->has_kind = true;
        ret->kind = version->kind;
        ret->digest.data = malloc(sizeof(digest));
        ret->has_digest = ret->digest.data != NULL;
        if (ret->digest.data == NULL || ret->version_id == NULL) {
            return ERR_NO_MEMORY;
        }
        ret->digest.len = sizeof(digest);
        memcpy(ret->digest.data, digest, sizeof(digest));
    }
    return code;
}

static enum errc add_value(struct work *work, const Redoubt__Version *version,
                           const char *key_name) {
    Redoubt__NewValue *value = calloc(1, sizeof(*value));

    if (value == NULL) {
        return ERR_NO_MEMORY;
    }
    redoubt__new_value__init(value);
    work->values[work->n_values++] = value;
    return seal_again(work, version, key_name, value);
}

/* Two histories of a failover group can give one version id different values. The version's
 * revision changes with its value. */
static bool copy_lacks(const struct work *work, const Redoubt__Version *version) {
    const Redoubt__Version *stored = shipped_stored(work->copy, version);

    return stored == NULL ||
           (work->primary->group != NULL && stored->revision != version->revision);
}

/* Adds the versions that the copy lacks: the labelled ones if `with_labels`, else the others.
 * Values that do not fit in LIMIT_BATCH_BYTES are left for the next command. */
static enum errc add_values(struct work *work, const char *key_name, bool with_labels) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < work->primary->n_versions; i++) {
        const Redoubt__Version *version = work->primary->versions[i];
        if (version->has_kind && (version->n_stages > 0) == with_labels &&
            work->bytes < LIMIT_BATCH_BYTES && copy_lacks(work, version)) {
            code = add_value(work, version, key_name);
        }
    }
    return code;
}

static enum errc gather(struct work *work) {
    char *key_name = NULL;
    enum errc code;

    work->values = calloc(work->primary->n_versions + 1, sizeof(*work->values));
    if (work->values == NULL) {
        return ERR_NO_MEMORY;
    }
    code = vault_resolve_any_key(work->view, work->primary->account_link->account,
                                 work->copy->kms_key_id, &key_name, &work->err);
    if (code == OK) {
        code = add_values(work, key_name, true);
    }
    if (code == OK) {
        code = add_values(work, key_name, false);
    }
    free(key_name);
    return code;
}

static enum errc ask(struct work *work) {
    const struct service *service = work->copier->service;
    struct op_context context = {.arena = &work->arena,
                                 .world = service->world,
                                 .policies = service->policies,
                                 .account = work->place->account,
                                 .region = service->region,
                                 .signed_region = service->region,
                                 .view = work->view,
                                 .keyring = service->keyring,
                                 .now_ms = region_clock_date_ms(work->copier->service->clock),
                                 .err = &work->err};

    return copy_right_ask(&context, work->primary, work->copy);
}

/* Writes the outcome to the audit trail. */
static void tell(const struct work *work, const char *failure) {
    const struct service *service = work->copier->service;
    const Redoubt__AccountLink *link = work->primary->account_link;
    char arn[ARN_MAX], copy[ARN_MAX];
    const struct service_event event = {.world = service->world,
                                        .service = AWS_SECRETSMANAGER,
                                        .name = failure != NULL ? "ReplicationFailed"
                                                                : "ReplicationSucceeded",
                                        .region = service->region,
                                        .account = work->place->account,
                                        .arn = arn,
                                        .error = failure,
                                        .reason = copy,
                                        .time_ms = world_wall_ms(service->world)};
    struct buf events;

    if (service->trail == NULL) {
        return;
    }
    secret_arn(arn, sizeof(arn), service->region, work->place->account, work->primary->name,
               work->primary->suffix);
    secret_arn(copy, sizeof(copy), service->region, link->account, link->name, link->suffix);
    buf_init(&events, LIMIT_AUDIT_MEMBER);
    service_event_write(&events, &event);
    trail_tell(service->trail, &events);
}

/* Proposes COPY_PUT, and returns whether it was applied. The command updates the copy, or records
 * `failure` if that is not NULL. */
static bool decide(struct work *work, const char *failure) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__CopyPut put = REDOUBT__COPY_PUT__INIT;
    struct replicated_fields fields = {.versions = NULL};
    struct proposal *proposal = NULL;
    bool is_decided = false;

    if (!replicated_fields_init(&fields, work->primary)) {
        return false;
    }
    fields.secret.rotation = NULL; /* rotation, policy and tags are not copied */
    fields.secret.policy = NULL;
    fields.secret.n_tags = 0;
    ref.account = (char *)(uintptr_t)work->place->account;
    ref.name = work->primary->name;
    ref.suffix = work->primary->suffix;
    put.ref = &ref;
    put.has_generation = true;
    put.generation = work->primary->account_link->generation;
    put.has_revision = true;
    put.revision = work->primary->account_link->revision;
    put.failure = (char *)(uintptr_t)failure;
    put.secret = failure == NULL ? &fields.secret : NULL;
    put.values = failure == NULL ? work->values : NULL;
    put.n_values = failure == NULL ? work->n_values : 0;
    put.has_now_ms = true;
    put.now_ms = region_clock_date_ms(work->copier->service->clock);
    proposal = proposal_new(COMMAND_COPY_PUT, &put.base);
    is_decided = proposal != NULL && job_propose_all(work->copier->job, &proposal, 1) == 1 &&
                 proposal->code == OK;
    if (is_decided && proposal->result->name != NULL) {
        tell(work, failure);
    }
    proposal_free(proposal);
    replicated_fields_fini(&fields);
    return is_decided;
}

static enum errc read_both(struct work *work) {
    enum errc code =
        view_secret(work->view, work->place->account, work->place->name, &work->primary);

    if (code == OK && work->primary != NULL && work->primary->account_link != NULL) {
        const Redoubt__AccountLink *link = work->primary->account_link;
        code = view_secret(work->view, link->account, link->name, &work->copy);
        if (work->copy != NULL &&
            !account_link_is_between(work->primary, link->account, work->copy)) {
            redoubt__secret__free_unpacked(work->copy, NULL);
            work->copy = NULL;
        }
    }
    return code;
}

/* Finishes an attempt that ended with `code`, and returns whether a command was applied. A
 * permanent error is stored as the copy's failure. After a transient error, a later scan
 * retries. */
static bool settle(struct work *work, enum errc code) {
    char failure[LINK_MESSAGE + 1];

    if (code == OK) {
        return decide(work, NULL);
    }
    if (errc_http_status(code) >= 500) {
        if (code != ERR_SEALED) { /* the root key manager already logs a sealed node */
            LOG_WARN("copies.copy", F_STR("error", errc_sentence(code)));
        }
        return false;
    }
    (void)snprintf(failure, sizeof(failure), COPY_FAILED "%.*s", COPY_REASON_MAX,
                   work->err.message);
    return decide(work, failure);
}

static void work_fini(struct work *work) {
    for (size_t i = 0; i < work->n_values; i++) {
        redoubt__new_value__free_unpacked(work->values[i], NULL);
    }
    free(work->values);
    redoubt__secret__free_unpacked(work->primary, NULL);
    redoubt__secret__free_unpacked(work->copy, NULL);
    arena_fini(&work->arena);
}

/* Returns true if the primary's state is from a lost history of its failover group, or may be. The
 * copy stays stale until the group's primary has replaced that state. */
static bool is_suspect(const struct work *work) {
    Redoubt__Groups *groups = NULL;
    const bool ret =
        work->primary->group != NULL &&
        (view_groups(work->view, &groups) != OK ||
         group_suspects(groups_find_secret(groups, work->place->account, work->place->name),
                        work->primary));

    groups_release(&groups);
    return ret;
}

/* Returns whether a command was applied for this copy. */
static bool copy_one(struct copier *copier, struct view *view, const struct name_place *place) {
    struct work work = {.copier = copier, .view = view, .place = place};
    enum errc code = read_both(&work);
    bool is_settled = false;

    arena_init(&work.arena, COPIER_ARENA);
    /* A copy that was deleted or unlinked is skipped. */
    if (code != OK || (work.copy != NULL && !is_suspect(&work))) {
        code = code == OK ? ask(&work) : code;
        code = code == OK ? gather(&work) : code;
        is_settled = settle(&work, code);
    }
    work_fini(&work);
    return is_settled;
}

static bool take_row(void *arg, const struct name_place *place, int64_t since_ms) {
    struct copier *copier = arg;

    (void)since_ms;
    copier->rows[copier->n_rows++] = *place;
    return copier->n_rows < COPIER_ROWS;
}

static enum errc copy_page(void *arg, struct view *view, bool *ret_has_more) {
    struct copier *copier = arg;
    const struct name_place last = copier->rows[COPIER_ROWS - 1];
    const bool is_first = copier->n_rows == 0;

    copier->n_rows = 0;
    const enum errc code =
        view_each_copying(view, false, is_first ? NULL : &last, take_row, copier);

    for (size_t i = 0; code == OK && i < copier->n_rows && job_may_continue(copier->job); i++) {
        copier->has_applied = copy_one(copier, view, &copier->rows[i]) || copier->has_applied;
    }
    *ret_has_more = copier->n_rows == COPIER_ROWS;
    return code;
}

void copier_job(struct job *job, void *service) {
    struct copier copier = {.job = job, .service = service};

    do {
        copier.n_rows = 0;
        copier.has_applied = false;
        const enum errc code = job_scan(job, 0, copy_page, &copier);

        if (code != OK && job_may_continue(job)) {
            LOG_WARN("copies.look", F_STR("error", errc_sentence(code)));
        }
    } while (job_sleep(job, copier.has_applied ? 0 : REST_MS));
}
