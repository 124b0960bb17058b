#include "transfer/moved_secret.h"

#include "base/bytes.h"
#include "base/world.h"
#include "model/stages.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ID_BYTES = 16 };

struct moved_secret *moved_secret_new(const char *name) {
    struct moved_secret *secret = calloc(1, sizeof(*secret));

    if (secret == NULL) {
        return NULL;
    }
    secret->record = calloc(1, sizeof(*secret->record));
    if (secret->record != NULL) {
        redoubt__secret__init(secret->record);
        secret->record->name = strdup(name);
    }
    if (secret->record == NULL || secret->record->name == NULL) {
        moved_secret_free(secret);
        return NULL;
    }
    if (strlen(name) > LIMIT_NAME) {
        moved_secret_refuse(secret, "Its name has more than %d characters.", LIMIT_NAME);
    }
    return secret;
}

void moved_secret_free(struct moved_secret *secret) {
    if (secret == NULL) {
        return;
    }
    for (size_t i = 0; i < secret->n_values; i++) {
        secret_fini(&secret->values[i].plain);
    }
    for (size_t i = 0; i < secret->n_regions; i++) {
        free(secret->regions[i]);
    }
    free(secret->values);
    free(secret->regions);
    redoubt__secret__free_unpacked(secret->record, NULL);
    free(secret);
}

/* Grows an array of `n` items so that one more fits. Returns NULL if memory runs out. */
static void *one_more(void *items, size_t n, size_t size) {
    const bool is_full = (n & (n - 1)) == 0; /* the capacity is a power of two */

    return is_full ? reallocarray(items, n == 0 ? 1 : 2 * n, size) : items;
}

void moved_random_id(char out[LIMIT_TOKEN + 1]) {
    uint8_t bytes[ID_BYTES];

    world_random(world_system(), bytes, sizeof(bytes));
    hex_encode(bytes, sizeof(bytes), out);
}

static bool add_labels(Redoubt__Version *record, const struct moved_version *version) {
    if (version->n_labels == 0) {
        return true;
    }
    record->stages = calloc(version->n_labels, sizeof(*record->stages));
    for (size_t i = 0; record->stages != NULL && i < version->n_labels; i++) {
        record->stages[i] = strdup(version->labels[i]);
        if (record->stages[i] == NULL) {
            return false;
        }
        record->n_stages++;
    }
    return record->stages != NULL;
}

static bool add_value(struct moved_secret *secret, const struct moved_version *version,
                      const char *id) {
    struct moved_value *values =
        one_more(secret->values, secret->n_values, sizeof(*secret->values));
    struct moved_value *value;

    if (values == NULL) {
        return false;
    }
    secret->values = values;
    value = &values[secret->n_values];
    *value = (struct moved_value){.kind = version->is_binary ? REDOUBT__VALUE_KIND__VALUE_BINARY
                                                             : REDOUBT__VALUE_KIND__VALUE_STRING};
    (void)snprintf(value->version_id, sizeof(value->version_id), "%s", id);
    if (!secret_init_copy(&value->plain, version->data, version->len)) {
        return false;
    }
    secret->n_values++;
    return true;
}

bool moved_secret_add(struct moved_secret *secret, const struct moved_version *version) {
    Redoubt__Secret *record = secret->record;
    Redoubt__Version **versions =
        one_more(record->versions, record->n_versions, sizeof(*record->versions));
    Redoubt__Version *added = versions != NULL ? calloc(1, sizeof(*added)) : NULL;
    char id[LIMIT_TOKEN + 1];

    if (versions != NULL) {
        record->versions = versions;
    }
    if (added == NULL) {
        return false;
    }
    redoubt__version__init(added);
    versions[record->n_versions++] = added;
    if (version->id == NULL) {
        moved_random_id(id);
    } else {
        (void)snprintf(id, sizeof(id), "%s", version->id);
    }
    if (version->id != NULL && strlen(version->id) > LIMIT_TOKEN) {
        moved_secret_refuse(secret, "The id of a version has more than %d characters.",
                            LIMIT_TOKEN);
    }
    added->id = strdup(id);
    added->has_created_ms = version->created_ms > 0;
    added->created_ms = version->created_ms;
    added->has_kind = true;
    added->kind =
        version->is_binary ? REDOUBT__VALUE_KIND__VALUE_BINARY : REDOUBT__VALUE_KIND__VALUE_STRING;
    return added->id != NULL && add_labels(added, version) &&
           (version->data == NULL || add_value(secret, version, id));
}

bool moved_secret_set_value(struct moved_secret *secret, bool is_binary, const void *data,
                            size_t len) {
    const struct moved_version version = {.labels = (const char *const[]){STAGE_CURRENT},
                                          .n_labels = 1,
                                          .is_binary = is_binary,
                                          .data = data,
                                          .len = len};

    CHECK(secret->record->n_versions == 0);
    if (len == 0) {
        moved_secret_refuse(secret, "Its value is empty, and empty values cannot be stored.");
        return true;
    }
    return moved_secret_add(secret, &version);
}

bool moved_secret_describe(struct moved_secret *secret, const char *description) {
    free(secret->record->description);
    secret->record->description = description[0] != '\0' ? strdup(description) : NULL;
    return description[0] == '\0' || secret->record->description != NULL;
}

bool moved_secret_tag(struct moved_secret *secret, const char *key, const char *value) {
    Redoubt__Secret *record = secret->record;
    Redoubt__Tag **tags = one_more(record->tags, record->n_tags, sizeof(*record->tags));
    Redoubt__Tag *tag = tags != NULL ? calloc(1, sizeof(*tag)) : NULL;

    if (tags != NULL) {
        record->tags = tags;
    }
    if (tag == NULL) {
        return false;
    }
    redoubt__tag__init(tag);
    tags[record->n_tags++] = tag;
    tag->key = strdup(key);
    tag->value = strdup(value);
    record->has_tags_were_set = record->tags_were_set = true;
    return tag->key != NULL && tag->value != NULL;
}

bool moved_secret_add_region(struct moved_secret *secret, const char *region) {
    char **regions = one_more(secret->regions, secret->n_regions, sizeof(*secret->regions));
    char *copy = regions != NULL ? strdup(region) : NULL;

    if (regions != NULL) {
        secret->regions = regions;
    }
    if (copy != NULL) {
        regions[secret->n_regions++] = copy;
    }
    return copy != NULL;
}

void moved_secret_refuse(struct moved_secret *secret, const char *fmt, ...) {
    va_list args;

    if (secret->problem[0] == '\0') {
        va_start(args, fmt);
        (void)vsnprintf(secret->problem, sizeof(secret->problem), fmt, args);
        va_end(args);
    }
}

void moved_secret_note(struct moved_secret *secret, const char *fmt, ...) {
    size_t len = strlen(secret->note);
    char text[MOVED_NOTE];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    if (len + strlen(text) + 2 <= sizeof(secret->note)) {
        if (len > 0) {
            secret->note[len++] = ' ';
        }
        memcpy(secret->note + len, text, strlen(text) + 1);
    }
}
