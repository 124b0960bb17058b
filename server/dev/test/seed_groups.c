/* Reads the section `failover_groups` of a seed. Its keys are the options of `redoubt
 * failover-group create`. The nodes check whether the options fit together. */
#include "server/dev/test/seed_reader.h"

#include "model/json_text.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <string.h>

enum { REGIONS, PREFIX, ACKS, AUTOMATIC, PREFER, READS, MAP_KEY, MAP_FUNCTION, WITNESS, KEYS };
static const char *const keys[KEYS + 1] = {"regions",   "prefix",       "acks",
                                           "automatic", "prefer",       "reads",
                                           "map_key",   "map_function", "witness"};

/* Takes `value`. */
static bool put(struct seed_reader *reader, json_t *request, const char *member, json_t *value) {
    return json_object_set_new(request, member, value) == 0 || seed_no_memory(reader);
}

static bool put_buf(struct seed_reader *reader, json_t *request, const char *member,
                    const struct buf *text) {
    return text->failed ? seed_no_memory(reader)
                        : text->len == 0 || put(reader, request, member,
                                                json_stringn((const char *)text->data, text->len));
}

static bool put_regions(struct seed_reader *reader, json_t *request, const char *member,
                        const size_t *regions, size_t n) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, SIZE_MAX);
    for (size_t i = 0; i < n; i++) {
        buf_printf(&text, "%s%s", i > 0 ? "," : "", reader->target->regions[regions[i]]);
    }
    return put_buf(reader, request, member, &text);
}

static bool read_members(struct seed_reader *reader, const struct raw_json *entry,
                         const struct raw_json *given, struct seed_group *group, json_t *request) {
    size_t regions[DEV_REGIONS_MAX], n = reader->target->n_regions;

    for (size_t i = 0; i < n; i++) {
        regions[i] = i;
    }
    if (given[REGIONS].text != NULL &&
        !seed_regions(reader, &given[REGIONS], "regions", regions, &n)) {
        return false;
    }
    if (n < 2 || n > LIMIT_GROUP_MEMBERS) {
        return seed_fail(reader, given[REGIONS].text != NULL ? &given[REGIONS] : entry,
                         "a group needs 2 to %d regions, but has %zu", LIMIT_GROUP_MEMBERS, n);
    }
    group->primary = regions[0];
    if (!put_regions(reader, request, "regions", regions, n)) {
        return false;
    }
    return given[PREFER].text == NULL ||
           (seed_regions(reader, &given[PREFER], "prefer", regions, &n) &&
            put_regions(reader, request, "preferred", regions, n));
}

static bool read_witness(struct seed_reader *reader, const struct raw_json *given,
                         json_t *request) {
    const char *name = NULL;

    if (!seed_text(reader, given, "witness", &name)) {
        return false;
    }
    if (name != NULL &&
        (reader->target->witness == NULL || strcmp(name, reader->target->witness) != 0)) {
        return seed_fail(reader, given, "witness must be the region that --witness names");
    }
    return name == NULL || put(reader, request, "witness", json_string(name));
}

static bool read_choice(struct seed_reader *reader, const struct raw_json *given, int key,
                        const char *first, const char *second, const char **ret) {
    return seed_text(reader, &given[key], keys[key], ret) &&
           (*ret == NULL || strcmp(*ret, first) == 0 || strcmp(*ret, second) == 0 ||
            seed_fail(reader, &given[key], "%s must be %s or %s", keys[key], first, second));
}

static bool read_options(struct seed_reader *reader, const struct raw_json *given,
                         json_t *request) {
    const char *acks = NULL, *reads = NULL, *automatic = NULL;

    return read_choice(reader, given, ACKS, "1", "majority", &acks) &&
           read_choice(reader, given, READS, "local", "linearizable", &reads) &&
           read_choice(reader, given, AUTOMATIC, "true", "false", &automatic) &&
           (acks == NULL || put(reader, request, "acks", json_string(acks))) &&
           (reads == NULL || put(reader, request, "reads", json_string(reads))) &&
           (automatic == NULL ||
            put(reader, request, "automatic", json_boolean(strcmp(automatic, "true") == 0)));
}

/* Appends "REGION=NAME,REGION=NAME", the form that the operation takes. */
static bool write_mapping(struct seed_reader *reader, const struct raw_json *mapping, int key,
                          struct buf *out) {
    struct raw_json_items items = raw_json_items(mapping);
    struct raw_json name, value;

    for (size_t i = 0; raw_json_next(&items, &name, &value); i++) {
        const char *text = NULL;
        size_t region;
        if (!seed_region(reader, &name, keys[key], &region) ||
            !(key == MAP_KEY ? seed_kms_key(reader, &value, &text)
                             : seed_text(reader, &value, "a function", &text))) {
            return false;
        }
        if (strpbrk(text, " ,=") != NULL) {
            return seed_fail(reader, &value, "this is not the name of a function");
        }
        buf_printf(out, "%s%s=%s", i > 0 ? "," : "", reader->target->regions[region], text);
    }
    return true;
}

static bool read_mappings(struct seed_reader *reader, const struct raw_json *given, int key,
                          json_t *request) {
    AUTO(buf_fini) struct buf text;
    struct raw_json mapping = given[key];

    buf_init(&text, SIZE_MAX);
    if (given[key].text == NULL) {
        return true;
    }
    struct raw_json_items items = raw_json_items(&given[key]);
    bool is_list = raw_json_kind(&given[key]) == RAW_ARRAY;
    while (is_list && raw_json_next(&items, NULL, &mapping)) {
        is_list = raw_json_kind(&mapping) == RAW_OBJECT;
        buf_append_str(&text, text.len > 0 ? " " : "");
        if (is_list && !write_mapping(reader, &mapping, key, &text)) {
            return false;
        }
    }
    return is_list
               ? put_buf(reader, request, key == MAP_KEY ? "keys" : "functions", &text)
               : seed_fail(reader, &mapping,
                           "%s must be a list of mappings, as in [{us-east-1: A, eu-west-1: B}]",
                           keys[key]);
}

static bool read_prefix(struct seed_reader *reader, const struct raw_json *entry,
                        const struct raw_json *given, struct seed_group *group) {
    const char *prefix = NULL;

    if (!seed_text(reader, given, "prefix", &prefix)) {
        return false;
    }
    prefix = prefix != NULL ? prefix : "";
    if (prefix[0] != '\0' && (strlen(prefix) > LIMIT_NAME || !secret_name_is_valid(prefix))) {
        return seed_fail(reader, given,
                         "prefix must be the beginning of a secret's name, such as app/");
    }
    for (size_t i = 0; i < reader->n_groups; i++) {
        const char *other = reader->groups[i].prefix;
        if (strncmp(prefix, other, strlen(other)) == 0 ||
            strncmp(prefix, other, strlen(prefix)) == 0) {
            return seed_fail(reader, entry,
                             "its secrets %s* overlap with the secrets %s* of an earlier group",
                             prefix, other);
        }
    }
    (void)snprintf(group->prefix, sizeof(group->prefix), "%s", prefix);
    return true;
}

static bool read_group(struct seed_reader *reader, const struct raw_json *key,
                       const struct raw_json *entry) {
    AUTO(json_text_release) json_t *request = NULL;
    struct raw_json given[KEYS];
    const char *name = NULL;

    if (reader->n_groups == LIMIT_GROUPS) {
        return seed_fail(reader, key, "a seed can have at most %d failover groups", LIMIT_GROUPS);
    }
    struct seed_group *group = &reader->groups[reader->n_groups];
    if (!seed_text(reader, key, "the name of a group", &name)) {
        return false;
    }
    (void)snprintf(reader->place, sizeof(reader->place), "failover group %s", name);
    if (!seed_check_mapping(reader, entry, "a group") ||
        !seed_members(reader, entry, keys,
                      ". A group has the secrets whose names begin with its prefix", given) ||
        !read_prefix(reader, key, &given[PREFIX], group)) {
        return false;
    }
    request = json_pack("{s:s,s:s,s:s}", "group", name, "account", reader->target->account,
                        "prefix", group->prefix);
    reader->n_groups++;
    return read_members(reader, key, given, group, request) &&
           read_witness(reader, &given[WITNESS], request) && read_options(reader, given, request) &&
           read_mappings(reader, given, MAP_KEY, request) &&
           read_mappings(reader, given, MAP_FUNCTION, request) &&
           seed_add_call(reader, SEED_GROUP, group->primary, json_incref(request),
                         json_integer((json_int_t)seed_line(reader, key)));
}

bool seed_read_groups(struct seed_reader *reader, const struct raw_json *groups) {
    struct raw_json key, entry;

    if (groups->text == NULL) {
        return true;
    }
    struct raw_json_items items = raw_json_items(groups);
    bool is_good = seed_check_mapping(reader, groups, "failover_groups");
    while (is_good && raw_json_next(&items, &key, &entry)) {
        is_good = read_group(reader, &key, &entry);
        reader->place[0] = '\0';
    }
    return is_good;
}
