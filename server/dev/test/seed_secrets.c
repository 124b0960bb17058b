/* Reads the section `secrets` of a seed, and packs secrets into requests. */
#include "server/dev/test/seed_reader.h"

#include "api/restore/restore_run.h"
#include "base/bytes.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "model/function_arn.h"
#include "model/json_text.h"
#include "model/policy.h"
#include "model/schedule.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "transfer/files/json_entry.h"
#include "transfer/files/yaml_json.h"
#include "transfer/moved_pack.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE, BINARY, VERSIONS, DESCRIPTION, TAGS, POLICY, REGION, REPLICAS, ROTATION, KMS, KEYS };
static const char *const keys[KEYS + 1] = {"value",    "binary", "versions", "description",
                                           "tags",     "policy", "region",   "replicas",
                                           "rotation", "kms_key"};

#define OBJECT_HINT ". To store a JSON object, put it under the key value"

/* --- requests --- */

static bool end_batch(struct seed_reader *reader, size_t region, bool rotates) {
    struct seed_batch *batch = &reader->batches[region][rotates];
    AUTO(buf_fini) struct buf text;
    json_t *lines = batch->lines;

    buf_init(&text, SIZE_MAX);
    if (lines == NULL) {
        return true;
    }
    base64_encode(&text, batch->packed.data, batch->packed.len);
    buf_reset(&batch->packed);
    batch->lines = NULL;
    /* With "namesakes", a later request can add more versions to a large secret. */
    json_t *request = text.failed ? NULL
                                  : json_pack("{s:s,s:s,s:s%}", "account", reader->target->account,
                                              "how", "namesakes", "document", text.data, text.len);
    return seed_add_call(reader, rotates ? SEED_ROTATING_SECRETS : SEED_SECRETS, region, request,
                         lines);
}

bool seed_finish_secrets(struct seed_reader *reader) {
    bool is_good = true;

    for (size_t i = 0; is_good && i < reader->target->n_regions; i++) {
        is_good = end_batch(reader, i, false) && end_batch(reader, i, true);
    }
    return is_good;
}

/* The suffix depends only on the name, so the ARN is the same in every run. */
static bool set_suffix(Redoubt__Secret *record) {
    uint8_t digest[DIGEST_SIZE];
    char suffix[LIMIT_ARN_SUFFIX + 1];

    digest_sha256(record->name, strlen(record->name), digest);
    secret_suffix(digest, suffix);
    free(record->suffix);
    record->suffix = strdup(suffix);
    return record->suffix != NULL;
}

bool seed_add_secret(struct seed_reader *reader, struct moved_secret *secret, size_t region) {
    const bool rotates = secret->record->rotation != NULL;
    struct seed_batch *batch = &reader->batches[region][rotates];
    struct moved_place place = {.values = 0};

    if (++reader->n_secrets > SEED_SECRETS_MAX) {
        return seed_fail(reader, NULL, "a seed can have at most %d secrets", SEED_SECRETS_MAX);
    }
    if (!set_suffix(secret->record)) {
        return seed_no_memory(reader);
    }
    batch->packed.cap = RESTORE_REQUEST_BYTES;
    while (!place.is_done) {
        const size_t before = batch->packed.len;
        if (!moved_pack(secret, reader->target->account, false, &place, &batch->packed)) {
            return seed_no_memory(reader);
        }
        if (batch->packed.len == 0) {
            return seed_fail(reader, NULL, "the secret's attributes are too large for a request");
        }
        batch->lines = batch->lines != NULL ? batch->lines : json_array();
        if (batch->packed.len > before &&
            json_array_append_new(batch->lines, json_integer((json_int_t)reader->line)) != 0) {
            return seed_no_memory(reader);
        }
        if ((!place.is_done || json_array_size(batch->lines) == RESTORE_ROWS) &&
            !end_batch(reader, region, rotates)) {
            return false;
        }
    }
    return true;
}

/* --- values --- */

/* The id has the form of a UUID, and depends only on the secret's name and the label. */
static void version_id(const char *name, const char *label, char out[UUID_TEXT]) {
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];

    digest_hmac(name, strlen(name), label, strlen(label), digest);
    hex_encode(digest, sizeof(digest), hex);
    (void)snprintf(out, UUID_TEXT, "%.8s-%.4s-4%.3s-8%.3s-%.12s", hex, hex + 8, hex + 12, hex + 15,
                   hex + 18);
}

static bool append_text(struct seed_reader *reader, const struct raw_json *value, bool is_base64,
                        struct buf *out) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(secret_fini) struct secret bytes = {NULL, 0};

    if (!json_text_of(value, &text) || (is_base64 && !file_decode(&text, &bytes))) {
        return seed_no_memory(reader);
    }
    if (is_base64 && bytes.data == NULL) {
        return seed_fail(reader, value, "a binary value must be written in base64");
    }
    buf_append(out, is_base64 ? bytes.data : text.data, is_base64 ? bytes.len : text.len);
    return !out->failed || seed_no_memory(reader);
}

static bool is_tagged(const struct seed_reader *reader, const struct raw_json *value) {
    struct raw_json inner;

    return reader->is_yaml && (raw_json_member(value, YAML_JSON_BINARY, &inner) ||
                               raw_json_member(value, YAML_JSON_UNKNOWN, &inner));
}

static bool add_version(struct seed_reader *reader, struct moved_secret *secret, const char *label,
                        const struct raw_json *given, bool is_binary) {
    AUTO(buf_fini) struct buf bytes;
    struct raw_json value = *given;
    char id[UUID_TEXT];

    buf_init(&bytes, SIZE_MAX);
    is_binary |= reader->is_yaml && raw_json_member(given, YAML_JSON_BINARY, &value);
    if (!reader->is_yaml && raw_json_kind(given) == RAW_NULL) {
        return seed_fail(reader, given, "the value is null. To store this word, put it in quotes");
    }
    if (!(reader->is_yaml && !is_binary && !seed_is_scalar(given)
              ? seed_write_json(reader, given, false, &bytes)
              : append_text(reader, is_binary ? &value : given, is_binary, &bytes))) {
        return false;
    }
    if (bytes.len == 0 || bytes.len > LIMIT_VALUE) {
        return seed_fail(reader, given, "a value must have 1 to %d bytes, but has %zu", LIMIT_VALUE,
                         bytes.len);
    }
    version_id(secret->record->name, label, id);
    const struct moved_version version = {.id = id,
                                          .labels = &label,
                                          .n_labels = 1,
                                          .is_binary = is_binary,
                                          .data = bytes.data,
                                          .len = bytes.len};
    return moved_secret_add(secret, &version) || seed_no_memory(reader);
}

/* Reads the keys of a secret or a version. In the short form the entry is the value itself. */
static bool read_keys(struct seed_reader *reader, const struct raw_json *entry,
                      const char *const *allowed, struct raw_json *ret) {
    if (raw_json_kind(entry) == RAW_ARRAY) {
        return seed_fail(reader, entry,
                         "to store a list as JSON, put it under the key value. If a text begins "
                         "with [, put it in quotes");
    }
    if (seed_is_scalar(entry) || is_tagged(reader, entry)) {
        ret[VALUE] = *entry;
        return true;
    }
    return seed_members(reader, entry, allowed, OBJECT_HINT, ret) &&
           (ret[VALUE].text == NULL || ret[BINARY].text == NULL ||
            seed_fail(reader, &ret[BINARY], "give either value or binary, not both"));
}

static bool add_given_version(struct seed_reader *reader, struct moved_secret *secret,
                              const char *label, const struct raw_json *given) {
    const bool is_binary = given[BINARY].text != NULL;

    return add_version(reader, secret, label, &given[is_binary ? BINARY : VALUE], is_binary);
}

static bool read_version(struct seed_reader *reader, struct moved_secret *secret,
                         const struct raw_json *key, const struct raw_json *entry) {
    static const char *const version_keys[] = {[VALUE] = "value", [BINARY] = "binary", NULL};
    struct raw_json given[BINARY + 1] = {{.text = NULL}};
    const char *label = NULL;

    if (!seed_text(reader, key, "a label", &label) ||
        !read_keys(reader, entry, version_keys, given)) {
        return false;
    }
    if (label[0] == '\0' || json_text_characters(label, strlen(label)) > LIMIT_STAGE) {
        return seed_fail(reader, key, "a label must have 1 to %d characters", LIMIT_STAGE);
    }
    if (strcmp(label, STAGE_CURRENT) == 0) {
        return seed_fail(reader, key, "the key value holds " STAGE_CURRENT ". Remove it here");
    }
    if (secret->n_values + 1 == LIMIT_STAGES_PER_SECRET) {
        return seed_fail(reader, key, "a secret can have at most %d labels, with " STAGE_CURRENT,
                         LIMIT_STAGES_PER_SECRET);
    }
    return given[VALUE].text != NULL || given[BINARY].text != NULL
               ? add_given_version(reader, secret, label, given)
               : seed_fail(reader, entry, "a version needs a value");
}

static bool read_values(struct seed_reader *reader, struct moved_secret *secret,
                        const struct raw_json *given) {
    struct raw_json key, entry;

    if (given[VALUE].text == NULL && given[BINARY].text == NULL) {
        const int needy = given[VERSIONS].text != NULL ? VERSIONS : ROTATION;
        return given[needy].text == NULL ||
               seed_fail(reader, &given[needy], "a secret with %s needs a value", keys[needy]);
    }
    if (given[VERSIONS].text != NULL) {
        struct raw_json_items items = raw_json_items(&given[VERSIONS]);
        if (raw_json_kind(&given[VERSIONS]) != RAW_OBJECT) {
            return seed_fail(reader, &given[VERSIONS],
                             "versions must map labels to values, as in {AWSPREVIOUS: old}");
        }
        while (raw_json_next(&items, &key, &entry)) {
            if (!read_version(reader, secret, &key, &entry)) {
                return false;
            }
        }
    }
    return add_given_version(reader, secret, STAGE_CURRENT, given);
}

/* --- attributes --- */

/* Sets *ret to an owned copy of `text`, which may be NULL. */
static bool copy_text(struct seed_reader *reader, const char *text, char **ret) {
    *ret = text != NULL ? strdup(text) : NULL;
    return text == NULL || *ret != NULL || seed_no_memory(reader);
}

static bool read_description(struct seed_reader *reader, struct moved_secret *secret,
                             const struct raw_json *value) {
    const char *text = NULL;

    if (!seed_text(reader, value, "description", &text)) {
        return false;
    }
    if (text != NULL && !file_secret_describe(secret, text)) {
        return seed_no_memory(reader);
    }
    return secret->problem[0] == '\0' || seed_fail(reader, value, "%s", secret->problem);
}

static bool read_tags(struct seed_reader *reader, struct moved_secret *secret,
                      const struct raw_json *tags) {
    struct raw_json key, value;

    if (tags->text == NULL) {
        return true;
    }
    if (!seed_check_mapping(reader, tags, "tags")) {
        return false;
    }
    struct raw_json_items items = raw_json_items(tags);
    while (raw_json_next(&items, &key, &value)) {
        const size_t before = secret->record->n_tags;
        const char *name = NULL, *text = NULL;
        if (!seed_text(reader, &key, "the key of a tag", &name) ||
            !seed_text(reader, &value, "the value of a tag", &text)) {
            return false;
        }
        if (!file_secret_tag(secret, name, text)) {
            return seed_no_memory(reader);
        }
        if (secret->record->n_tags == before) {
            return seed_fail(
                reader, &key,
                "this tag is not valid. A secret can have %d tags, with keys of %d and "
                "values of %d letters, digits, blanks and _.:/=+-@. A key cannot begin "
                "with aws:",
                LIMIT_TAGS, LIMIT_TAG_KEY, LIMIT_TAG_VALUE);
        }
    }
    return true;
}

static bool read_policy(struct seed_reader *reader, struct moved_secret *secret,
                        const struct raw_json *value) {
    AUTO(buf_fini) struct buf text;
    struct policy *compiled = NULL;

    buf_init(&text, SIZE_MAX);
    if (value->text == NULL) {
        return true;
    }
    if (!(seed_is_scalar(value) ? append_text(reader, value, false, &text)
                                : seed_write_json(reader, value, reader->is_yaml, &text))) {
        return false;
    }
    const size_t len = text.len;
    buf_append_u8(&text, '\0');
    if (text.failed) {
        return seed_no_memory(reader);
    }
    if (json_text_characters(text.data, len) > LIMIT_POLICY) {
        return seed_fail(reader, value, "a policy can have at most %d characters", LIMIT_POLICY);
    }
    const enum policy_fault fault =
        policy_parse(POLICY_OF_SECRET, (const char *)text.data, len, &compiled);
    policy_free(compiled);
    return fault == POLICY_SOUND
               ? copy_text(reader, (const char *)text.data, &secret->record->policy)
               : seed_fail(reader, value, "the policy is not valid: %s",
                           policy_fault_sentence(fault));
}

static bool read_rules(struct seed_reader *reader, const struct raw_json *at, const char *days,
                       Redoubt__Rotation *rotation) {
    struct schedule_rules rules = {.expression = rotation->schedule_expression,
                                   .duration = rotation->duration};
    struct schedule schedule;
    struct err why;

    if ((days == NULL) == (rules.expression == NULL)) {
        return seed_fail(reader, at, "rotation needs either days or schedule");
    }
    if (days != NULL) {
        rules.days = days[strspn(days, "0123456789")] == '\0' ? strtoll(days, NULL, 10) : 0;
        if (rules.days < 1 || rules.days > LIMIT_ROTATION_DAYS) {
            return seed_fail(reader, at, "days must be a number from 1 to %d", LIMIT_ROTATION_DAYS);
        }
        rotation->has_automatically_after_days = true;
        rotation->automatically_after_days = rules.days;
    }
    return schedule_parse(&rules, &schedule, &why) == OK ||
           seed_fail(reader, at, "%s", why.message);
}

static bool read_rotation(struct seed_reader *reader, struct moved_secret *secret,
                          const struct raw_json *value) {
    enum { FUNCTION, DAYS, SCHEDULE, DURATION, COUNT };
    static const char *const names[COUNT + 1] = {"function", "days", "schedule", "duration"};
    struct raw_json given[COUNT];
    const char *texts[COUNT];

    if (value->text == NULL) {
        return true;
    }
    bool is_good = seed_members(reader, value, names, "", given);
    for (size_t i = 0; is_good && i < COUNT; i++) {
        is_good = seed_text(reader, &given[i], names[i], &texts[i]);
    }
    if (!is_good) {
        return false;
    }
    if (texts[FUNCTION] == NULL || !function_arn_is_valid(texts[FUNCTION])) {
        return seed_fail(reader, value,
                         "rotation needs the name or the ARN of a function, as in {function: "
                         "rotate-db, days: 30}");
    }
    Redoubt__Rotation *rotation = secret->record->rotation = malloc(sizeof(*rotation));
    if (rotation == NULL) {
        return seed_no_memory(reader);
    }
    redoubt__rotation__init(rotation);
    rotation->has_enabled = rotation->enabled = true;
    return copy_text(reader, texts[FUNCTION], &rotation->function_arn) &&
           copy_text(reader, texts[SCHEDULE], &rotation->schedule_expression) &&
           copy_text(reader, texts[DURATION], &rotation->duration) &&
           read_rules(reader, value, texts[DAYS], rotation);
}

/* --- regions --- */

static bool read_region(struct seed_reader *reader, const char *name, const struct raw_json *value,
                        size_t *ret) {
    *ret = 0;
    if (value->text != NULL && !seed_region(reader, value, "region", ret)) {
        return false;
    }
    for (size_t i = 0; i < reader->n_groups; i++) {
        const struct seed_group *group = &reader->groups[i];
        if (strncmp(name, group->prefix, strlen(group->prefix)) != 0) {
            continue;
        }
        if (value->text != NULL && *ret != group->primary) {
            return seed_fail(
                reader, value,
                "the secret is in a failover group whose primary is %s. Remove the key "
                "region",
                reader->target->regions[group->primary]);
        }
        *ret = group->primary;
    }
    return true;
}

static bool read_replicas(struct seed_reader *reader, struct moved_secret *secret,
                          const struct raw_json *value, size_t primary) {
    size_t regions[DEV_REGIONS_MAX], n = 0;

    if (value->text != NULL && !seed_regions(reader, value, "replicas", regions, &n)) {
        return false;
    }
    secret->restores_settings = true;
    for (size_t i = 0; i < n; i++) {
        const char *region = reader->target->regions[regions[i]];
        if (regions[i] == primary && !raw_json_is(value, "all")) {
            return seed_fail(reader, value, "%s is its primary region, and cannot have a replica",
                             region);
        }
        if (regions[i] != primary && !moved_secret_add_region(secret, region)) {
            return seed_no_memory(reader);
        }
    }
    return true;
}

/* --- the section --- */

static bool fill_secret(struct seed_reader *reader, struct moved_secret *secret,
                        const struct raw_json *entry, size_t *ret_region) {
    struct raw_json given[KEYS] = {{.text = NULL}};
    const char *alias = NULL;

    return read_keys(reader, entry, keys, given) && read_values(reader, secret, given) &&
           read_description(reader, secret, &given[DESCRIPTION]) &&
           read_tags(reader, secret, &given[TAGS]) && read_policy(reader, secret, &given[POLICY]) &&
           read_rotation(reader, secret, &given[ROTATION]) &&
           seed_kms_key(reader, &given[KMS], &alias) &&
           copy_text(reader, alias, &secret->record->kms_key_id) &&
           read_region(reader, secret->record->name, &given[REGION], ret_region) &&
           read_replicas(reader, secret, &given[REPLICAS], *ret_region);
}

static bool read_secret(struct seed_reader *reader, const struct raw_json *key,
                        const struct raw_json *entry) {
    const char *name = NULL;
    size_t region = 0;

    if (!seed_text(reader, key, "the name of a secret", &name)) {
        return false;
    }
    /* These two messages omit the name, because it may be a misplaced part of a value. */
    if (seed_is_empty(entry)) {
        return seed_fail(
            reader, key, "this secret's value is empty, and empty values cannot be stored%s",
            reader->is_yaml ? ". If a value begins with # or &, put it in quotes" : "");
    }
    if (!secret_name_can_exist(name)) {
        return seed_fail(reader, key,
                         "the name of a secret must have 1 to %d letters, digits and /_+=.@-",
                         LIMIT_NAME);
    }
    (void)snprintf(reader->place, sizeof(reader->place), "secret %s", name);
    struct moved_secret *secret = moved_secret_new(name);
    bool is_good =
        secret != NULL ? fill_secret(reader, secret, entry, &region) : seed_no_memory(reader);
    if (is_good) {
        (void)seed_line(reader, key);
        is_good = seed_add_secret(reader, secret, region);
    }
    moved_secret_free(secret);
    return is_good;
}

bool seed_read_secrets(struct seed_reader *reader, const struct raw_json *secrets) {
    struct raw_json key, entry;

    if (secrets->text == NULL) {
        return true;
    }
    struct raw_json_items items = raw_json_items(secrets);
    bool is_good = seed_check_mapping(reader, secrets, "secrets");
    while (is_good && raw_json_next(&items, &key, &entry)) {
        is_good = read_secret(reader, &key, &entry);
        reader->place[0] = '\0';
        arena_fini(&reader->texts);
    }
    return is_good;
}
