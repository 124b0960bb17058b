#include "transfer/vault/vault_secret.h"

#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/shell.h"
#include "crypto/digest.h"
#include "model/json_text.h"
#include "model/stages.h"
#include "model/tags.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH = 2 * HTTP_PATH, WORD = 64, ID_BYTES = 16 };

enum version_state {
    VERSION_UNREAD, /* not read, e.g. because LIMIT_VERSIONS_KEPT newer versions were read */
    VERSION_THERE,
    VERSION_DELETED,
    VERSION_DESTROYED,
    VERSION_TOO_LONG,
};

struct version {
    unsigned long number;
    char created[WORD]; /* the timestamp as Vault formatted it */
    enum version_state state;
    struct secret value; /* owned; set only for VERSION_THERE */
};

struct reading {
    struct vault_client *client;
    const struct vault_engine *engine;
    const char *path;
    struct moved_secret *secret;
    struct version *versions; /* owned; the newest first */
    size_t n;
};

/* Copies a string member. Yields "" if the member is not a string, or is too long. */
static void take_word(const struct raw_json *object, const char *name, char out[WORD]) {
    struct raw_json value;
    struct secret text = {.len = 0};

    out[0] = '\0';
    if (raw_json_member(object, name, &value) && raw_json_kind(&value) == RAW_STRING &&
        raw_json_string(&value, &text) && text.len < WORD) {
        (void)snprintf(out, WORD, "%s", (const char *)text.data);
    }
    secret_fini(&text);
}

static int64_t time_of(const char *text) {
    int64_t ms = 0;

    return iso_time_read(text, &ms) ? ms : 0;
}

static int compare_versions(const void *left, const void *right) {
    const struct version *a = left, *b = right;

    return (a->number < b->number) - (a->number > b->number);
}

static size_t count_items(const struct raw_json *value) {
    struct raw_json_items items = raw_json_items(value);
    size_t n = 0;

    while (raw_json_next(&items, NULL, &(struct raw_json){.len = 0})) {
        n++;
    }
    return n;
}

static enum errc take_versions(struct reading *reading, const struct raw_json *versions,
                               struct err *err) {
    const size_t n = count_items(versions);
    struct raw_json_items items = raw_json_items(versions);
    struct raw_json name, each, destroyed;

    reading->versions = calloc(n + 1, sizeof(*reading->versions));
    if (reading->versions == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    while (raw_json_next(&items, &name, &each)) {
        struct version *const version = &reading->versions[reading->n++];
        version->number = strtoul(name.text + 1, NULL, 10); /* skips the opening quote */
        if (raw_json_member(&each, "destroyed", &destroyed) && destroyed.text[0] == 't') {
            version->state = VERSION_DESTROYED;
        }
        take_word(&each, "created_time", version->created);
    }
    qsort(reading->versions, reading->n, sizeof(*reading->versions), compare_versions);
    return OK;
}

static bool is_tag(const struct secret *key, const struct secret *value) {
    const char *const name = (const char *)key->data, *const text = (const char *)value->data;

    return key->len > 0 && json_text_characters(name, key->len) <= LIMIT_TAG_KEY &&
           json_text_characters(text, value->len) <= LIMIT_TAG_VALUE &&
           !tag_key_is_reserved(name) && tag_text_is_valid(name) && tag_text_is_valid(text);
}

static bool take_tags(struct moved_secret *secret, const struct raw_json *metadata) {
    struct raw_json_items items = raw_json_items(metadata);
    struct raw_json name, each;
    bool is_good = true;

    while (is_good && raw_json_next(&items, &name, &each)) {
        struct secret key = {.len = 0}, value = {.len = 0};
        is_good = raw_json_string(&name, &key) &&
                  (raw_json_kind(&each) != RAW_STRING || raw_json_string(&each, &value));
        if (is_good && value.data != NULL && secret->record->n_tags < LIMIT_TAGS &&
            is_tag(&key, &value)) {
            is_good = moved_secret_tag(secret, (const char *)key.data, (const char *)value.data);
        } else if (is_good) {
            moved_secret_note(secret, "Its metadata \"%s\" is not valid as a tag and is left out.",
                              (const char *)key.data);
        }
        secret_fini(&key);
        secret_fini(&value);
    }
    return is_good;
}

static enum errc take_metadata(struct reading *reading, const struct raw_json *data,
                               struct err *err) {
    Redoubt__Secret *const record = reading->secret->record;
    struct raw_json versions, metadata;
    char word[WORD];

    take_word(data, "created_time", word);
    record->created_ms = time_of(word);
    record->has_created_ms = record->created_ms > 0;
    take_word(data, "updated_time", word);
    record->changed_ms = time_of(word);
    record->has_changed_ms = record->changed_ms > 0;
    take_word(data, "delete_version_after", word);
    if (word[0] != '\0' && strcmp(word, "0s") != 0) {
        moved_secret_note(reading->secret,
                          "Vault deletes each version after %s, but Redoubt does not.", word);
    }
    if (raw_json_member(data, "custom_metadata", &metadata) &&
        raw_json_kind(&metadata) == RAW_OBJECT && !take_tags(reading->secret, &metadata)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!raw_json_member(data, "versions", &versions)) {
        return err_set(err, ERR_UNAVAILABLE, "%s: Vault's response has no list of versions",
                       reading->path);
    }
    return take_versions(reading, &versions, err);
}

static enum errc read_value(struct reading *reading, struct version *version, struct buf *answer,
                            struct err *err) {
    char place[PATH], query[WORD];
    const struct vault_read read = {.path = place, .query = query, .answer = answer};
    struct raw_json data, value;
    enum errc code;

    (void)snprintf(place, sizeof(place), "%sdata/%s", reading->engine->mount, reading->path);
    (void)snprintf(query, sizeof(query), "version=%lu", version->number);
    code = vault_client_read(reading->client, &read, &data, err);
    if (code == ERR_RESOURCE_NOT_FOUND) {
        version->state = VERSION_DELETED;
        return OK;
    }
    if (code == OK &&
        (!raw_json_member(&data, "data", &value) || raw_json_kind(&value) != RAW_OBJECT)) {
        return err_set(err, ERR_UNAVAILABLE, "%s: Vault's response has no value", place);
    }
    if (code == ERR_LIMIT_EXCEEDED || (code == OK && value.len > LIMIT_VALUE_MOST)) {
        version->state = VERSION_TOO_LONG;
        return OK;
    }
    if (code == OK && !secret_init_copy(&version->value, value.text, value.len)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    version->state = code == OK ? VERSION_THERE : version->state;
    return code;
}

/* Reads versions from the newest down, until LIMIT_VERSIONS_KEPT values are found. Stops at once if
 * the latest version has no value, because the secret cannot be imported then. */
static enum errc read_values(struct reading *reading, struct err *err) {
    size_t n_there = 0;
    struct buf answer;
    enum errc code = OK;

    buf_init(&answer, LIMIT_VAULT_VERSION);
    for (size_t i = 0; code == OK && i < reading->n && n_there < LIMIT_VERSIONS_KEPT; i++) {
        struct version *const version = &reading->versions[i];
        if (version->state != VERSION_DESTROYED) {
            code = read_value(reading, version, &answer, err);
        }
        n_there += version->state == VERSION_THERE;
        if (n_there == 0) {
            break;
        }
    }
    buf_fini(&answer);
    return code;
}

/* Derives a version id that is the same in every import and reveals nothing about the value. */
static void find_id(const struct reading *reading, const struct version *version,
                    char out[2 * ID_BYTES + 1]) {
    char text[HTTP_PATH + PATH + 2 * WORD];
    uint8_t digest[DIGEST_SIZE];
    const int len = snprintf(text, sizeof(text), "%s\n%s\n%lu\n%s", reading->engine->mount,
                             reading->path, version->number, version->created);

    CHECK(len > 0 && (size_t)len < sizeof(text));
    digest_sha256(text, (size_t)len, digest);
    hex_encode(digest, ID_BYTES, out);
}

/* `rank` is the number of newer versions that are imported. */
static bool add_version(struct reading *reading, const struct version *version, size_t rank) {
    char id[2 * ID_BYTES + 1], own[WORD];
    const char *labels[2];
    struct moved_version moved = {.id = id,
                                  .labels = labels,
                                  .created_ms = time_of(version->created),
                                  .data = version->value.data,
                                  .len = version->value.len};

    find_id(reading, version, id);
    if (rank < 2) {
        labels[moved.n_labels++] = rank == 0 ? STAGE_CURRENT : STAGE_PREVIOUS;
    }
    if (rank + 2 < LIMIT_STAGES_PER_SECRET) {
        (void)snprintf(own, sizeof(own), "vault-%lu", version->number);
        labels[moved.n_labels++] = own;
    }
    return moved_secret_add(reading->secret, &moved);
}

static size_t count_state(const struct reading *reading, enum version_state state) {
    size_t n = 0;

    for (size_t i = 0; i < reading->n; i++) {
        n += reading->versions[i].state == state;
    }
    return n;
}

/* Adds a note to the import report that lists the first few versions in `state`. */
static void note_versions(struct reading *reading, enum version_state state, const char *what) {
    const size_t n = count_state(reading, state);
    char numbers[MOVED_NOTE / 4] = "";
    size_t n_named = 0, len = 0;

    for (size_t i = 0; i < reading->n && len + WORD < sizeof(numbers); i++) {
        if (reading->versions[i].state == state) {
            len += (size_t)snprintf(numbers + len, sizeof(numbers) - len, "%s%lu",
                                    n_named > 0 ? ", " : "", reading->versions[i].number);
            n_named++;
        }
    }
    if (n > n_named) {
        (void)snprintf(numbers + len, sizeof(numbers) - len, " and %zu more", n - n_named);
    }
    if (n > 0) {
        moved_secret_note(reading->secret, "Left out: version%s %s, %s.", n > 1 ? "s" : "", numbers,
                          what);
    }
}

static void refuse(struct reading *reading) {
    const struct version *const latest = reading->versions;
    char mount[sizeof(reading->engine->mount)];

    (void)snprintf(mount, sizeof(mount), "%.*s", (int)strlen(reading->engine->mount) - 1,
                   reading->engine->mount);
    if (reading->n == 0) {
        moved_secret_refuse(reading->secret, "It has metadata in Vault, but no value yet.");
    } else if (latest->state == VERSION_DELETED) {
        moved_secret_refuse(reading->secret,
                            "Its latest version is deleted. Restore it with `vault kv undelete "
                            "-mount=%s -versions=%lu %s`.",
                            SHELL(mount), latest->number, SHELL_OPERAND(reading->path));
    } else if (latest->state == VERSION_DESTROYED) {
        moved_secret_refuse(reading->secret,
                            "Its latest version, %lu, is destroyed. Write a new value, or make an "
                            "earlier one the latest with `vault kv rollback`.",
                            latest->number);
    } else {
        moved_secret_refuse(reading->secret, "Its value has more than %d bytes.", LIMIT_VALUE_MOST);
    }
}

static enum errc settle(struct reading *reading, struct err *err) {
    size_t rank = count_state(reading, VERSION_THERE);

    if (reading->n == 0 || reading->versions[0].state != VERSION_THERE) {
        refuse(reading);
        return OK;
    }
    for (size_t i = reading->n; i-- > 0;) {
        struct version *const version = &reading->versions[i];
        if (version->state == VERSION_THERE && !add_version(reading, version, --rank)) {
            return err_default(err, ERR_NO_MEMORY);
        }
        secret_fini(&version->value);
    }
    note_versions(reading, VERSION_DELETED, "deleted in Vault");
    note_versions(reading, VERSION_DESTROYED, "destroyed in Vault");
    note_versions(reading, VERSION_TOO_LONG, "larger than the size limit for a value");
    note_versions(reading, VERSION_UNREAD, "older than the versions that Redoubt keeps");
    return OK;
}

static enum errc read_with_versions(struct reading *reading, struct err *err) {
    char place[PATH];
    struct buf answer;
    const struct vault_read read = {.path = place, .answer = &answer};
    struct raw_json data;
    enum errc code;

    (void)snprintf(place, sizeof(place), "%smetadata/%s", reading->engine->mount, reading->path);
    buf_init(&answer, LIMIT_VAULT_LIST);
    code = vault_client_read(reading->client, &read, &data, err);
    if (code == OK) {
        code = take_metadata(reading, &data, err);
    }
    buf_fini(&answer);
    if (code == OK) {
        code = read_values(reading, err);
    }
    if (code == OK) {
        code = settle(reading, err);
    }
    for (size_t i = 0; i < reading->n; i++) {
        secret_fini(&reading->versions[i].value);
    }
    free(reading->versions);
    return code;
}

/* Reads from a KV version 1 engine, which has only a name and a value. */
static enum errc read_plain(struct reading *reading, struct err *err) {
    char place[PATH];
    struct buf answer;
    const struct vault_read read = {.path = place, .answer = &answer};
    struct raw_json data;
    enum errc code;

    (void)snprintf(place, sizeof(place), "%s%s", reading->engine->mount, reading->path);
    buf_init(&answer, LIMIT_VAULT_VERSION);
    reading->secret->is_plain = true;
    code = vault_client_read(reading->client, &read, &data, err);
    if (code == ERR_LIMIT_EXCEEDED || (code == OK && data.len > LIMIT_VALUE_MOST)) {
        moved_secret_refuse(reading->secret, "Its value has more than %d bytes.", LIMIT_VALUE_MOST);
        code = OK;
    } else if (code == OK && !moved_secret_set_value(reading->secret, false, data.text, data.len)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    buf_fini(&answer);
    return code;
}

enum errc vault_secret_read(struct vault_client *client, const struct vault_engine *engine,
                            const char *path, struct moved_secret *secret, struct err *err) {
    struct reading reading = {.client = client, .engine = engine, .path = path, .secret = secret};

    return engine->has_versions ? read_with_versions(&reading, err) : read_plain(&reading, err);
}
