#include "transfer/files/yaml_writer.h"

#include "transfer/raw_json.h"

#include <jansson.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* If you change these limits, update the error messages below and docs/reference/import-files.md.
 */
enum { COPIED_MAX = 64 * 1024 * 1024, ANCHORS_MAX = 100000 };

/* A member of a mapping that is still open. */
struct member {
    const char *text; /* set when the mapping closes, because the buffer may be reallocated */
    uint32_t at;      /* an offset in the output, or in the level's `merged` */
    uint32_t key_len;
    uint32_t len; /* for a merged member: the length of its key and value */
    bool is_merged;
};

struct level {
    bool is_mapping;
    bool is_value; /* the key is written, its value comes next */
    bool is_empty;
    bool is_merging; /* the value that comes next belongs to a merge key */
    bool is_lenient;
    size_t at;           /* the offset of its opening bracket in the output */
    size_t first_member; /* an index into the writer's `members` */
    char *anchor;        /* owned; may be NULL */
    struct buf merged;   /* the values of its merge keys, each NUL-terminated */
};

struct yaml_writer {
    struct buf *out;
    const char *const *lenient;
    size_t line; /* the output's current line */
    struct level levels[RAW_JSON_DEPTH];
    size_t depth;
    struct buf members;  /* a stack of struct member, for all open mappings */
    json_t *anchors;     /* owned; maps an anchor to its offset in `anchored` */
    struct buf anchored; /* the JSON of each anchor, NUL-terminated */
    size_t n_copied;     /* bytes copied for anchors, aliases and merge keys */
    const char *fault;
    bool has_failed;
};

static struct level *innermost(struct yaml_writer *writer) {
    return writer->depth > 0 ? &writer->levels[writer->depth - 1] : NULL;
}

static size_t count_members(const struct yaml_writer *writer) {
    return writer->members.len / sizeof(struct member);
}

static struct member *member_at(const struct yaml_writer *writer, size_t index) {
    return (struct member *)(void *)writer->members.data + index;
}

static bool is_usable(const struct yaml_writer *writer) {
    return writer->fault == NULL && !yaml_writer_has_failed(writer);
}

static bool may_copy(struct yaml_writer *writer, size_t len) {
    writer->n_copied += len;
    if (writer->n_copied > COPIED_MAX) {
        writer->fault = "the anchors and aliases up to here expand to more than 64 MiB: split the "
                        "file, or use fewer nested aliases";
    }
    return is_usable(writer);
}

/* Appends `json` with line breaks replaced by spaces, so that aliases shift no line numbers. */
static void copy_as_line(struct yaml_writer *writer, const uint8_t *json, size_t len,
                         struct buf *to) {
    uint8_t *copy = may_copy(writer, len) ? buf_reserve(to, len + 1) : NULL;

    writer->has_failed = writer->has_failed || to->failed;
    if (copy != NULL) {
        for (size_t i = 0; i < len; i++) {
            copy[i] = json[i] == '\n' ? ' ' : json[i];
        }
        copy[len] = '\0';
        to->len += len + 1;
    }
}

static void set_anchor(struct yaml_writer *writer, const char *anchor, const uint8_t *json,
                       size_t len) {
    const size_t at = writer->anchored.len;

    if (json_object_size(writer->anchors) == ANCHORS_MAX) {
        writer->fault = "this document has more than 100,000 anchors: split it";
    }
    copy_as_line(writer, json, len, &writer->anchored);
    if (json_object_set_new_nocheck(writer->anchors, anchor, json_integer((json_int_t)at)) != 0) {
        writer->has_failed = true;
    }
}

/* --- the members of a mapping --- */

static int compare_keys(const struct member *a, const struct member *b) {
    return a->key_len != b->key_len ? (a->key_len > b->key_len) - (a->key_len < b->key_len)
                                    : memcmp(a->text, b->text, a->key_len);
}

/* The mapping's own members come before the merged ones. */
static int compare_positions(const void *left, const void *right) {
    const struct member *a = left, *b = right;

    return a->is_merged != b->is_merged ? a->is_merged - b->is_merged
                                        : (a->at > b->at) - (a->at < b->at);
}

static int compare_members(const void *left, const void *right) {
    const int order = compare_keys(left, right);

    return order != 0 ? order : compare_positions(left, right);
}

static void list_mapping(struct yaml_writer *writer, const struct level *level,
                         const struct raw_json *mapping) {
    struct raw_json_items items = raw_json_items(mapping);
    struct raw_json key, value;

    if (!items.is_object) {
        writer->fault = "the value of a merge key (<<) in the mapping that ends here must be a "
                        "mapping or a list of mappings";
    }
    /* Count each `struct member` toward COPIED_MAX too, since it can be larger than its text. */
    while (may_copy(writer, sizeof(struct member)) && raw_json_next(&items, &key, &value)) {
        const struct member member = {.at = (uint32_t)(key.text - (char *)level->merged.data),
                                      .key_len = (uint32_t)key.len,
                                      .len = (uint32_t)(value.text + value.len - key.text),
                                      .is_merged = true};
        buf_append(&writer->members, &member, sizeof(member));
    }
}

static void list_merged(struct yaml_writer *writer, const struct level *level) {
    struct raw_json value, element;

    for (size_t at = 0; at < level->merged.len; at += value.len + 1) {
        struct raw_json_items items;
        value.text = (const char *)level->merged.data + at;
        value.len = strlen(value.text);
        if (raw_json_kind(&value) != RAW_ARRAY) {
            list_mapping(writer, level, &value);
            continue;
        }
        items = raw_json_items(&value);
        while (raw_json_next(&items, NULL, &element)) {
            list_mapping(writer, level, &element);
        }
    }
}

/* Sets key_len to 0 in each member that another overrides. A mapping's own member overrides merged
 * ones, and an earlier merged member overrides later ones. */
static void mark_overridden(struct member *members, size_t n, bool is_lenient) {
    qsort(members, n, sizeof(*members), compare_members);
    for (size_t from = 0, end; from < n; from = end) {
        end = from + 1;
        while (end < n && compare_keys(&members[from], &members[end]) == 0) {
            end++;
        }
        for (size_t i = from + 1; i < end; i++) {
            if (members[i].is_merged) {
                members[i].key_len = 0;
            } else if (is_lenient) {
                members[i - 1].key_len = 0;
            }
        }
    }
    qsort(members, n, sizeof(*members), compare_positions);
}

/* Appends the merged members that are not overridden, and blanks out overridden repeated keys. */
static void finish_mapping(struct yaml_writer *writer, struct level *level) {
    struct member *members;
    size_t n;

    list_merged(writer, level);
    n = count_members(writer) - level->first_member;
    if (!is_usable(writer) || n == 0 || (level->merged.len == 0 && !level->is_lenient)) {
        return;
    }
    members = member_at(writer, level->first_member);
    for (size_t i = 0; i < n; i++) {
        const struct buf *home = members[i].is_merged ? &level->merged : writer->out;
        members[i].text = (const char *)home->data + members[i].at;
    }
    mark_overridden(members, n, level->is_lenient);
    for (size_t i = 0; i < n; i++) {
        if (members[i].is_merged && members[i].key_len > 0) {
            buf_append_str(writer->out, level->is_empty ? "" : ",");
            buf_append(writer->out, members[i].text, members[i].len);
            level->is_empty = false;
        } else if (!members[i].is_merged && members[i].key_len == 0) {
            for (size_t at = members[i].at; at < members[i + 1].at; at++) {
                writer->out->data[at] = writer->out->data[at] == '\n' ? '\n' : ' ';
            }
        }
    }
}

/* --- nodes --- */

/* Writes the separator before the next node. Returns the node's offset in the output. */
static size_t begin_node(struct yaml_writer *writer, size_t line) {
    struct level *level = innermost(writer);

    if (level != NULL && !level->is_merging) {
        buf_append_str(writer->out, level->is_value ? ":" : level->is_empty ? "" : ",");
        level->is_empty = false;
    }
    for (; writer->line < line; writer->line++) {
        buf_append_u8(writer->out, '\n');
    }
    return writer->out->len;
}

/* Moves the value of a merge key from the output to level->merged, leaving only its line breaks. */
static void take_merged(struct yaml_writer *writer, struct level *level, size_t at) {
    struct buf *out = writer->out;
    size_t to = at;

    copy_as_line(writer, out->data + at, out->len - at, &level->merged);
    for (size_t from = at; from < out->len; from++) {
        if (out->data[from] == '\n') {
            out->data[to++] = '\n';
        }
    }
    wipe(out->data + to, out->len - to);
    out->len = to;
    level->is_merging = false;
}

/* The node's JSON begins at the offset `at` in the output. */
static void end_node(struct yaml_writer *writer, size_t at, const char *anchor) {
    struct level *level = innermost(writer);
    const size_t len = writer->out->len - at;

    if (is_usable(writer) && anchor != NULL) {
        set_anchor(writer, anchor, writer->out->data + at, len);
    }
    if (!is_usable(writer) || level == NULL || !level->is_mapping) {
        return;
    }
    if (level->is_merging) {
        take_merged(writer, level, at);
    } else if (!level->is_value && writer->out->data[at] != '"') {
        writer->fault = "a key must be plain text";
    } else if (!level->is_value) {
        const struct member member = {.at = (uint32_t)at, .key_len = (uint32_t)len};
        buf_append(&writer->members, &member, sizeof(member));
    }
    level->is_value = !level->is_value;
}

/* Returns true if the collection that begins now may repeat keys. */
static bool is_lenient(struct yaml_writer *writer) {
    const struct level *parent = innermost(writer);
    struct raw_json key;

    if (parent == NULL || parent->is_lenient || !parent->is_mapping || parent->is_merging) {
        return parent != NULL && parent->is_lenient;
    }
    key.text = (const char *)writer->out->data + member_at(writer, count_members(writer) - 1)->at;
    key.len = member_at(writer, count_members(writer) - 1)->key_len;
    return raw_json_is_any(&key, writer->lenient);
}

void yaml_writer_open(struct yaml_writer *writer, size_t line, const char *anchor,
                      bool is_mapping) {
    struct level level = {.is_mapping = is_mapping, .is_empty = true};

    if (yaml_writer_expects_key(writer)) {
        writer->fault = "a key must be plain text, not an object or a list";
        return;
    }
    if (writer->depth == RAW_JSON_DEPTH) {
        writer->fault = "objects and lists are nested too deeply here";
        return;
    }
    if (anchor != NULL) {
        /* An alias inside the node must not find an earlier anchor of the same name. */
        (void)json_object_del(writer->anchors, anchor);
        level.anchor = wipe_strdup(anchor);
        writer->has_failed = level.anchor == NULL;
    }
    level.is_lenient = is_lenient(writer);
    level.first_member = count_members(writer);
    level.at = begin_node(writer, line);
    buf_init(&level.merged, SIZE_MAX);
    buf_append_u8(writer->out, is_mapping ? '{' : '[');
    writer->levels[writer->depth++] = level;
}

void yaml_writer_close(struct yaml_writer *writer) {
    struct level *level = &writer->levels[--writer->depth];

    if (level->is_mapping) {
        finish_mapping(writer, level);
        writer->members.len = level->first_member * sizeof(struct member);
    }
    buf_append_u8(writer->out, level->is_mapping ? '}' : ']');
    end_node(writer, level->at, level->anchor);
    wipe_free(level->anchor);
    buf_fini(&level->merged);
}

void yaml_writer_scalar(struct yaml_writer *writer, size_t line, const char *anchor,
                        const struct buf *json, bool is_merge_key) {
    size_t at;

    if (is_merge_key && yaml_writer_expects_key(writer)) {
        innermost(writer)->is_merging = innermost(writer)->is_value = true;
        return;
    }
    at = begin_node(writer, line);
    buf_append(writer->out, json->data, json->len);
    end_node(writer, at, anchor);
}

void yaml_writer_alias(struct yaml_writer *writer, size_t line, const char *anchor) {
    const json_t *position = json_object_get(writer->anchors, anchor);
    const char *json;
    size_t at;

    if (position == NULL) {
        writer->fault = "this alias refers to no earlier anchor, or is inside the anchor's own "
                        "node; if you meant a value that begins with *, put it in quotes";
        return;
    }
    json = (const char *)writer->anchored.data + json_integer_value(position);
    if (may_copy(writer, strlen(json))) {
        at = begin_node(writer, line);
        buf_append_str(writer->out, json);
        end_node(writer, at, NULL);
    }
}

void yaml_writer_end_document(struct yaml_writer *writer) {
    if (writer->anchored.len > 0) {
        /* Use a new table, because reusing a large one would slow every later document. */
        json_decref(writer->anchors);
        writer->anchors = json_object();
        writer->has_failed = writer->anchors == NULL;
        buf_fini(&writer->anchored);
    }
    buf_append_u8(writer->out, ' ');
}

bool yaml_writer_expects_key(const struct yaml_writer *writer) {
    return writer->depth > 0 && writer->levels[writer->depth - 1].is_mapping &&
           !writer->levels[writer->depth - 1].is_value;
}

const char *yaml_writer_fault(const struct yaml_writer *writer) {
    return writer->fault;
}

bool yaml_writer_has_failed(const struct yaml_writer *writer) {
    return writer->has_failed || writer->out->failed || writer->members.failed;
}

struct yaml_writer *yaml_writer_new(struct buf *out, const char *const *lenient) {
    struct yaml_writer *writer = calloc(1, sizeof(*writer));

    if (writer == NULL) {
        return NULL;
    }
    writer->out = out;
    writer->lenient = lenient;
    writer->line = 1;
    buf_init(&writer->members, SIZE_MAX);
    buf_init(&writer->anchored, SIZE_MAX);
    writer->anchors = json_object();
    if (writer->anchors == NULL) {
        free(writer);
        return NULL;
    }
    return writer;
}

void yaml_writer_free(struct yaml_writer *writer) {
    for (size_t i = 0; i < writer->depth; i++) {
        wipe_free(writer->levels[i].anchor);
        buf_fini(&writer->levels[i].merged);
    }
    json_decref(writer->anchors);
    buf_fini(&writer->members);
    buf_fini(&writer->anchored);
    free(writer);
}
