#include "server/agent/deliveries.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "model/json_guard.h"
#include "server/app/json_object_text.h"
#include "server/command/members.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SWEEP_MS = 10 * 60 * 1000, /* a unit that has stopped is forgotten within this time */
    FILE_MAX = DELIVERIES_MAX * 1024,
};

struct deliveries {
    const struct agent_options *options;
    char path[PATH_MAX];
    uint8_t key[DIGEST_SIZE];

    pthread_mutex_t lock; /* guards the following members */
    /* {UNIT: {"invocation", "served_ms", "serial", "due_ms", "earliest_ms", "suspect", "failures",
     *         "credentials": {NAME: {"digest", "created_ms", "followed"}}}} */
    json_t *units;
    /* {UNIT: {"until_ms", "repeat_ms", "stopped", "started",
     *         "values": {NAME: {"bytes", "created_ms"}}}}
     * "stopped" and "started" are the invocations before and after the restart. This object is
     * never saved, and the JSON library's memory is wiped when it is freed. */
    json_t *reserved;
    int64_t serial;
};

static int64_t now_ms(void) {
    return (int64_t)world_mono_ms(world_system());
}

static void lock(struct deliveries *deliveries) {
    CHECK(pthread_mutex_lock(&deliveries->lock) == 0);
}

static void unlock(struct deliveries *deliveries) {
    CHECK(pthread_mutex_unlock(&deliveries->lock) == 0);
}

/* Returns the member `name`, after adding an empty object if it is missing. */
static json_t *object_in(json_t *parent, const char *name) {
    if (!json_is_object(json_object_get(parent, name))) {
        member_set(parent, name, json_object());
    }
    return json_object_get(parent, name);
}

enum errc credential_value_select(const struct secret_value *whole,
                                  const struct secret_reference *reference,
                                  struct credential_value *ret, struct err *err) {
    const double created = json_number_value(json_object_get(whole->about, "CreatedDate"));

    ret->created_ms = created > 0 && created < 1e12 ? (int64_t)(created * 1000 + 0.5) : 0;
    return secret_value_select(whole, reference, &ret->bytes, err);
}

static void digest_value(const struct deliveries *deliveries, const struct secret *bytes,
                         char out[DIGEST_TEXT]) {
    uint8_t digest[DIGEST_SIZE];

    digest_hmac(deliveries->key, sizeof(deliveries->key),
                bytes->len > 0 ? (const void *)bytes->data : "", bytes->len, digest);
    hex_encode(digest, sizeof(digest), out);
}

/* systemd gives up on a unit that starts too often, so a check waits for the restart interval. */
static void schedule(const struct deliveries *deliveries, json_t *unit, int64_t at_ms) {
    const int64_t earliest_ms =
        member_int(unit, "served_ms") + (int64_t)deliveries->options->restart_interval_ms;

    if (member_bool(unit, "suspect") && member_int(unit, "due_ms") < at_ms) {
        at_ms = member_int(unit, "due_ms");
    }
    member_set(unit, "due_ms", json_integer(at_ms > earliest_ms ? at_ms : earliest_ms));
    member_set(unit, "suspect", json_true());
}

/* --- the file --- */

static void save(const struct deliveries *deliveries) {
    char key[DIGEST_TEXT];
    AUTO(json_text_release) json_t *document = NULL;
    struct err why;
    char *text;

    hex_encode(deliveries->key, sizeof(deliveries->key), key);
    document = MEMBERS("key", key);
    member_set(document, "units", json_incref(deliveries->units));
    text = json_guard_dump(document, JSON_COMPACT);
    if ((text != NULL
             ? key_file_replace(deliveries->path, KEY_FILE_PRIVATE, text, strlen(text), &why)
             : err_default(&why, ERR_NO_MEMORY)) != OK) {
        agent_report(LOG_LEVEL_ERROR, NULL,
                     "The agent cannot save its state: %s. If the agent restarts, it may miss "
                     "changes for the services that have started since.",
                     why.message);
    }
    wipe_free(text);
}

static enum errc load(struct deliveries *deliveries, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(json_text_release) json_t *document = NULL;
    const enum errc code =
        key_file_read_bytes(deliveries->path, KEY_FILE_PRIVATE, FILE_MAX, &text, err);
    const char *name, *key;
    json_t *unit;

    if (code != OK) {
        return code;
    }
    document = text.len > 0 ? json_guard_load(text.data, text.len, 0, NULL) : NULL;
    key = member_text(document, "key");
    if (!hex_decode(key, strlen(key), deliveries->key, sizeof(deliveries->key))) {
        return err_set(err, ERR_CORRUPT, "%.600s is damaged", deliveries->path);
    }
    json_object_foreach(member_get(document, "units"), name, unit) {
        if (unit_name_is_valid(name) && json_is_object(unit)) {
            if (member_int(unit, "served_ms") > now_ms()) {
                member_set(unit, "served_ms", json_integer(now_ms()));
            }
            member_set(unit, "serial", json_integer(0));
            member_set(unit, "failures", json_integer(0));
            schedule(deliveries, unit, now_ms());
            member_set(deliveries->units, name, json_incref(unit));
        }
    }
    return OK;
}

enum errc deliveries_open(const struct agent_options *options, struct deliveries **ret,
                          struct err *err) {
    struct deliveries *deliveries = wipe_calloc(1, sizeof(*deliveries));
    struct err why;
    enum errc code;

    if (deliveries == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    json_guard_setup();
    deliveries->options = options;
    deliveries->units = members_copy(NULL);
    deliveries->reserved = members_copy(NULL);
    CHECK(pthread_mutex_init(&deliveries->lock, NULL) == 0);
    world_random(world_system(), deliveries->key, sizeof(deliveries->key));
    code = folder_path(deliveries->path, options->state_folder, "deliveries.json", NULL, err);
    code = code == OK ? folder_make(options->state_folder, err) : code;
    if (code != OK) {
        deliveries_close(deliveries);
        return code;
    }
    /* A damaged file must not keep services from starting. */
    if (access(deliveries->path, F_OK) == 0 && load(deliveries, &why) != OK) {
        agent_report(LOG_LEVEL_ERROR, NULL,
                     "The agent cannot load its state: %s. Restart the services that read from the "
                     "agent, or they will miss changes of their secrets.",
                     why.message);
    }
    *ret = deliveries;
    return OK;
}

void deliveries_close(struct deliveries *deliveries) {
    if (deliveries != NULL) {
        json_decref(deliveries->units);
        json_decref(deliveries->reserved);
        CHECK(pthread_mutex_destroy(&deliveries->lock) == 0);
        wipe_free(deliveries);
    }
}

/* --- serving --- */

static bool has_room(const struct deliveries *deliveries,
                     const struct credential_request *request) {
    const json_t *own =
        member_get(json_object_get(deliveries->units, request->unit), "credentials");
    const json_t *unit;
    const char *name;
    size_t n = 0;

    json_object_foreach(deliveries->units, name, unit) {
        n += json_object_size(member_get(unit, "credentials"));
    }
    return n < DELIVERIES_MAX || json_object_get(own, request->name) != NULL;
}

static void add(struct deliveries *deliveries, const struct credential_request *request,
                const char *invocation, json_t *credential) {
    json_t *unit = object_in(deliveries->units, request->unit);
    const char *former = member_text(unit, "invocation");
    const json_t *earlier = json_object_get(member_get(unit, "credentials"), request->name);

    /* systemd reads a credential for several commands of one start, such as ExecStartPre=. If they
     * got different values, the missing digest causes a restart. */
    if (earlier != NULL && former[0] != '\0' && strcmp(former, invocation) == 0 &&
        !member_is(earlier, "digest", member_text(credential, "digest"))) {
        member_set_text(credential, "digest", NULL);
    }
    if (former[0] != '\0' && invocation[0] != '\0' && strcmp(former, invocation) != 0) {
        (void)json_object_clear(unit);
    }
    member_set_text(unit, "invocation", invocation);
    member_set(unit, "served_ms", json_integer(now_ms()));
    member_set(unit, "serial", json_integer(++deliveries->serial));
    member_set(object_in(unit, "credentials"), request->name, json_incref(credential));
    /* The secret may have changed after it was read, and before this record could be found. */
    schedule(deliveries, unit, now_ms());
}

enum errc deliveries_note(struct deliveries *deliveries, const struct credential_request *request,
                          const char *invocation, bool is_followed,
                          const struct credential_value *value, struct err *err) {
    json_t *credential = members_copy(NULL);
    char digest[DIGEST_TEXT];
    bool is_noted;

    if (is_followed) {
        digest_value(deliveries, &value->bytes, digest);
        member_set_text(credential, "digest", digest);
        member_set(credential, "created_ms", json_integer(value->created_ms));
    }
    member_set(credential, "followed", json_boolean(is_followed));
    lock(deliveries);
    is_noted = has_room(deliveries, request);
    if (is_noted) {
        add(deliveries, request, invocation, credential);
        save(deliveries);
    }
    json_decref(credential);
    unlock(deliveries);
    return is_noted || !is_followed
               ? OK
               : err_set(err, ERR_LIMIT_EXCEEDED,
                         "the agent already follows %d credentials, which is its limit. Use the "
                         "socket secrets-once for services that need no restart",
                         DELIVERIES_MAX);
}

bool deliveries_find_reserved(struct deliveries *deliveries,
                              const struct credential_request *request, const char *invocation,
                              struct credential_value *ret) {
    const json_t *value, *bytes;
    json_t *reservation;
    bool is_found;

    lock(deliveries);
    reservation = json_object_get(deliveries->reserved, request->unit);
    value = json_object_get(member_get(reservation, "values"), request->name);
    bytes = member_get(value, "bytes");
    is_found = bytes != NULL && now_ms() < member_int(reservation, "until_ms");
    if (is_found && !member_is(reservation, "stopped", invocation)) {
        if (member_get(reservation, "started") == NULL) {
            member_set_text(reservation, "started", invocation);
        }
        is_found = strcmp(member_text(reservation, "started"), invocation) == 0;
    }
    ret->created_ms = member_int(value, "created_ms");
    is_found = is_found &&
               secret_init_text(&ret->bytes, json_string_value(bytes), json_string_length(bytes));
    unlock(deliveries);
    return is_found;
}

/* --- following --- */

/* Collects the ids of the secrets whose changes restart this unit. The object `ids` serves as a
 * set. */
static void collect_followed(const struct deliveries *deliveries, const json_t *unit, json_t *ids) {
    struct secret_reference reference;
    const json_t *credential;
    const char *name;

    json_object_foreach(member_get(unit, "credentials"), name, credential) {
        if (member_bool(credential, "followed") &&
            credential_resolve(&deliveries->options->aliases, name, &reference, NULL) == OK) {
            member_set(ids, reference.id, json_true());
        }
    }
}

json_t *deliveries_followed(struct deliveries *deliveries) {
    json_t *ids = members_copy(NULL);
    const json_t *unit;
    const char *name;

    lock(deliveries);
    json_object_foreach(deliveries->units, name, unit) {
        collect_followed(deliveries, unit, ids);
    }
    unlock(deliveries);
    return ids;
}

void deliveries_suspect(struct deliveries *deliveries, const char *id) {
    const char *name;
    json_t *unit;

    lock(deliveries);
    json_object_foreach(deliveries->units, name, unit) {
        AUTO(json_text_release) json_t *ids = members_copy(NULL);

        collect_followed(deliveries, unit, ids);
        if (id != NULL ? json_object_get(ids, id) != NULL : json_object_size(ids) > 0) {
            uint64_t earliest_ms = (uint64_t)member_int(unit, "earliest_ms");
            const uint64_t due_ms =
                change_delay_due(&deliveries->options->delay, json_object_size(ids),
                                 (uint64_t)now_ms(), &earliest_ms);

            member_set(unit, "earliest_ms", json_integer((json_int_t)earliest_ms));
            member_set(unit, "suspect", json_false()); /* so that the check can be postponed */
            schedule(deliveries, unit, (int64_t)due_ms);
        }
    }
    unlock(deliveries);
}

static bool begin_check(const char *name, json_t *unit, struct unit_check *ret) {
    json_t *credentials = member_get(unit, "credentials");
    const json_t *credential;
    const char *key;

    ret->credentials = calloc(json_object_size(credentials) + 1, sizeof(*ret->credentials));
    if (ret->credentials == NULL) {
        return false;
    }
    (void)snprintf(ret->unit, sizeof(ret->unit), "%s", name);
    (void)snprintf(ret->invocation, sizeof(ret->invocation), "%s", member_text(unit, "invocation"));
    ret->serial = member_int(unit, "serial");
    member_set(unit, "earliest_ms", json_integer(0));
    ret->age_ms = (uint64_t)(now_ms() - member_int(unit, "served_ms"));
    ret->is_suspect = member_bool(unit, "suspect");
    ret->n_failures = (unsigned)member_int(unit, "failures");
    json_object_foreach(credentials, key, credential) {
        struct checked_credential *copy = &ret->credentials[ret->n_credentials++];

        (void)snprintf(copy->name, sizeof(copy->name), "%s", key);
        (void)snprintf(copy->digest, sizeof(copy->digest), "%s", member_text(credential, "digest"));
        copy->is_followed = member_bool(credential, "followed");
        copy->created_ms = member_int(credential, "created_ms");
    }
    member_set(unit, "suspect", json_false());
    member_set(unit, "failures", json_integer(0));
    member_set(unit, "due_ms", json_integer(now_ms() + SWEEP_MS));
    return true;
}

/* Wipes expired values. Returns the time at which the next value expires, or else `until_ms`. */
static int64_t expire_reserved(struct deliveries *deliveries, int64_t until_ms) {
    const json_t *reservation;
    const char *name;
    void *next;

    json_object_foreach_safe(deliveries->reserved, next, name, reservation) {
        const int64_t end_ms = member_int(reservation, "until_ms");

        if (end_ms <= now_ms()) {
            (void)json_object_del(deliveries->reserved, name);
        } else if (end_ms < until_ms) {
            until_ms = end_ms;
        }
    }
    return until_ms;
}

bool deliveries_next_check(struct deliveries *deliveries, struct unit_check *ret,
                           uint64_t *ret_wait_ms) {
    const int64_t at_ms = now_ms();
    const char *name, *first = NULL;
    const json_t *unit;
    int64_t next_ms;
    bool is_due;

    lock(deliveries);
    next_ms = expire_reserved(deliveries, at_ms + SWEEP_MS);
    json_object_foreach(deliveries->units, name, unit) {
        if (member_int(unit, "due_ms") < next_ms) {
            next_ms = member_int(unit, "due_ms");
            first = name;
        }
    }
    is_due = first != NULL && next_ms <= at_ms &&
             begin_check(first, json_object_get(deliveries->units, first), ret);
    unlock(deliveries);
    *ret_wait_ms = next_ms > at_ms ? (uint64_t)(next_ms - at_ms) : LIMIT_CANCEL_LOOK_MS;
    return is_due;
}

void unit_check_fini(struct unit_check *check) {
    for (size_t i = 0; i < check->n_credentials; i++) {
        secret_fini(&check->credentials[i].current.bytes);
    }
    free(check->credentials);
    *check = (struct unit_check){.credentials = NULL};
}

bool deliveries_has_changed(const struct deliveries *deliveries,
                            const struct checked_credential *credential) {
    char digest[DIGEST_TEXT];

    digest_value(deliveries, &credential->current.bytes, digest);
    return !digest_equal(digest, credential->digest, sizeof(digest));
}

/* Returns NULL if the check is outdated. */
static json_t *checked_unit(const struct deliveries *deliveries, const struct unit_check *check) {
    json_t *unit = json_object_get(deliveries->units, check->unit);

    return member_int(unit, "serial") == check->serial ? unit : NULL;
}

void deliveries_forget(struct deliveries *deliveries, const struct unit_check *check) {
    lock(deliveries);
    if (checked_unit(deliveries, check) != NULL) {
        (void)json_object_del(deliveries->units, check->unit);
        save(deliveries);
    }
    unlock(deliveries);
}

void deliveries_repeat(struct deliveries *deliveries, const struct unit_check *check,
                       uint64_t wait_ms, unsigned n_failures) {
    json_t *unit;

    lock(deliveries);
    unit = checked_unit(deliveries, check);
    if (unit != NULL) {
        member_set(unit, "failures", json_integer(n_failures));
        schedule(deliveries, unit, now_ms() + (int64_t)wait_ms);
    }
    unlock(deliveries);
}

static bool is_pending(const json_t *former, const json_t *reservation) {
    return now_ms() < member_int(former, "repeat_ms") && member_get(former, "started") == NULL &&
           strcmp(member_text(former, "stopped"), member_text(reservation, "stopped")) == 0 &&
           json_equal(member_get(former, "values"), member_get(reservation, "values")) != 0;
}

bool deliveries_reserve(struct deliveries *deliveries, const struct unit_check *check,
                        uint64_t wait_ms) {
    AUTO(json_text_release) json_t *reservation = MEMBERS("stopped", check->invocation);
    bool is_reserved = false;

    member_set(reservation, "repeat_ms", json_integer(now_ms() + (int64_t)wait_ms));
    member_set(reservation, "until_ms", json_integer(now_ms() + DELIVERIES_RESERVE_MS));
    for (size_t i = 0; i < check->n_credentials; i++) {
        const struct credential_value *current = &check->credentials[i].current;
        json_t *value = object_in(object_in(reservation, "values"), check->credentials[i].name);

        member_set(value, "created_ms", json_integer(current->created_ms));
        member_set(value, "bytes",
                   json_stringn_nocheck((const char *)current->bytes.data, current->bytes.len));
    }
    lock(deliveries);
    json_t *unit = checked_unit(deliveries, check);
    const json_t *former = json_object_get(deliveries->reserved, check->unit);

    if (unit != NULL && is_pending(former, reservation)) {
        schedule(deliveries, unit, member_int(former, "repeat_ms"));
    } else if (unit != NULL) {
        member_set(deliveries->reserved, check->unit, json_incref(reservation));
        is_reserved = true;
    }
    unlock(deliveries);
    return is_reserved;
}

void deliveries_release(struct deliveries *deliveries, const struct unit_check *check) {
    lock(deliveries);
    if (checked_unit(deliveries, check) != NULL) {
        (void)json_object_del(deliveries->reserved, check->unit);
    }
    unlock(deliveries);
}
