#include "transfer/files/json_entry.h"

#include "base/buf.h"
#include "model/secret_id.h"
#include "model/stages.h"

#include <stdint.h>
#include <string.h>

static bool find_either(const struct raw_json *object, const char *name, const char *other,
                        struct raw_json *ret) {
    return raw_json_find(object, name, ret) || raw_json_find(object, other, ret);
}

/* Finds the "key" member, which holds the secret's name in an Infisical export. Returns false if
 * there is none, or if the entry has a "name" member, which takes precedence. */
static bool find_key(const struct raw_json *entry, struct raw_json *ret) {
    struct raw_json name;

    return !find_either(entry, "Name", "name", &name) &&
           (find_either(entry, "key", "Key", ret) || raw_json_find(entry, "secretKey", ret));
}

static bool find_string(const struct raw_json *entry, struct raw_json *ret) {
    return find_either(entry, "SecretString", "value", ret) ||
           find_either(entry, "Value", "secretValue", ret);
}

bool json_text_of(const struct raw_json *value, struct secret *ret) {
    if (raw_json_kind(value) == RAW_STRING) {
        return raw_json_string(value, ret);
    }
    if (!secret_init(ret, value->len + 1)) {
        return false;
    }
    memcpy(ret->data, value->text, value->len);
    ret->data[value->len] = '\0';
    ret->len = value->len;
    return true;
}

struct moved_secret *json_secret_new(const struct file_text *text, const struct raw_json *name) {
    struct secret plain = {NULL, 0};
    struct moved_secret *secret;

    if (name->text == NULL || raw_json_kind(name) != RAW_STRING) {
        return file_secret_new(text, "");
    }
    if (!raw_json_string(name, &plain)) {
        return NULL;
    }
    secret = file_secret_new(text, (const char *)plain.data);
    if (secret != NULL && strlen((const char *)plain.data) < plain.len) {
        moved_secret_refuse(secret, "Its name has the character \\u0000.");
    }
    secret_fini(&plain);
    return secret;
}

/* Decodes the member `name` into *ret. ret->data is NULL unless the member is a string. Returns
 * false if memory runs out. */
static bool read_text(const struct raw_json *entry, const char *name, struct secret *ret) {
    struct raw_json value;

    *ret = (struct secret){NULL, 0};
    return !raw_json_find(entry, name, &value) || raw_json_kind(&value) != RAW_STRING ||
           raw_json_string(&value, ret);
}

/* Keeps the ARN's six-character suffix, so that references to the secret keep working. */
static bool read_arn(struct moved_secret *secret, const struct raw_json *entry) {
    struct secret text;
    struct secret_id id;
    bool is_good = read_text(entry, "ARN", &text);

    if (text.data != NULL && secret_id_parse((const char *)text.data, &id, NULL) == OK &&
        id.suffix[0] != '\0' && strcmp(id.name, secret->record->name) == 0) {
        secret->record->suffix = strdup(id.suffix);
        is_good = secret->record->suffix != NULL;
    }
    secret_fini(&text);
    return is_good;
}

static bool read_description(struct moved_secret *secret, const struct raw_json *entry,
                             bool has_key) {
    struct raw_json value;
    struct secret text;
    bool is_good;

    if (!find_either(entry, "Description", "description", &value) &&
        !(has_key && find_either(entry, "comment", "secretComment", &value))) {
        return true;
    }
    if (raw_json_kind(&value) != RAW_STRING) {
        moved_secret_refuse(secret, "Its Description is not a string.");
        return true;
    }
    if (!raw_json_string(&value, &text)) {
        return false;
    }
    is_good = file_secret_describe(secret, (const char *)text.data);
    secret_fini(&text);
    return is_good;
}

static bool read_tag(struct moved_secret *secret, const struct raw_json *tag) {
    struct raw_json key, value;
    struct secret key_text = {NULL, 0}, value_text = {NULL, 0};
    bool is_good;

    if (!raw_json_find(tag, "Key", &key) || !raw_json_find(tag, "Value", &value) ||
        raw_json_kind(&key) != RAW_STRING || raw_json_kind(&value) != RAW_STRING) {
        moved_secret_refuse(secret, "One of its Tags is not an object with a Key and a Value.");
        return true;
    }
    is_good = raw_json_string(&key, &key_text) && raw_json_string(&value, &value_text) &&
              file_secret_tag(secret, (const char *)key_text.data, (const char *)value_text.data);
    secret_fini(&value_text);
    secret_fini(&key_text);
    return is_good;
}

static bool read_tags(struct moved_secret *secret, const struct raw_json *entry) {
    struct raw_json tags, tag;
    struct raw_json_items items;
    bool is_good = true;

    if (!raw_json_find(entry, "Tags", &tags)) {
        return true;
    }
    if (raw_json_kind(&tags) != RAW_ARRAY) {
        moved_secret_refuse(secret, "Its Tags are not an array.");
        return true;
    }
    items = raw_json_items(&tags);
    while (is_good && raw_json_next(&items, NULL, &tag)) {
        is_good = read_tag(secret, &tag);
    }
    return is_good;
}

/* Infisical's tags have a slug and no value. */
static bool read_slugs(struct moved_secret *secret, const struct raw_json *entry) {
    struct raw_json tags, tag;
    struct raw_json_items items;
    bool is_good = true;

    if (!raw_json_find(entry, "tags", &tags)) {
        return true;
    }
    items = raw_json_items(&tags);
    while (is_good && raw_json_next(&items, NULL, &tag)) {
        struct secret slug;
        is_good = read_text(&tag, "slug", &slug);
        if (slug.data != NULL) {
            is_good = file_secret_tag(secret, (const char *)slug.data, "");
        } else {
            moved_secret_note(secret, "A tag without a slug is left out.");
        }
        secret_fini(&slug);
    }
    return is_good;
}

/* Adds a note for each member that is not imported. */
static void note_others(struct moved_secret *secret, const struct raw_json *entry, bool has_key) {
    static const char *const of_keys[] = {
        "key",  "Key",       "secretKey", "secretPath", "comment", "secretComment",         "tags",
        "type", "workspace", "_id",       "id",         "Etag",    "skipMultilineEncoding", NULL};
    static const char *const known[] = {
        "Name",        "name", "SecretString",  "SecretBinary", "value", "VersionId", "Description",
        "description", "Tags", "VersionStages", "CreatedDate",  "ARN",   NULL};
    struct raw_json_items items = raw_json_items(entry);
    struct raw_json name, value, string = {NULL, 0};

    (void)find_string(entry, &string);
    while (raw_json_next(&items, &name, &value)) {
        if (raw_json_kind(&value) != RAW_NULL && value.text != string.text &&
            !raw_json_is_any(&name, known) && !(has_key && raw_json_is_any(&name, of_keys))) {
            moved_secret_note(secret, "Its member %.*s is left out.",
                              (int)(name.len < 40 ? name.len : 40), name.text);
        }
    }
}

static bool is_current(const struct raw_json *entry) {
    struct raw_json stages, stage;
    struct raw_json_items items;

    if (!raw_json_find(entry, "VersionStages", &stages)) {
        return true;
    }
    items = raw_json_items(&stages);
    while (raw_json_next(&items, NULL, &stage)) {
        if (raw_json_is(&stage, STAGE_CURRENT)) {
            return true;
        }
    }
    return false;
}

static bool set_value(struct moved_secret *secret, const struct raw_json *entry, bool is_binary,
                      const struct secret *value) {
    struct secret id;
    bool is_good;

    if (!read_text(entry, "VersionId", &id)) {
        return false;
    }
    is_good = file_secret_set_value(
        secret, id.len >= LIMIT_TOKEN_MIN && id.len <= LIMIT_TOKEN ? (const char *)id.data : NULL,
        is_binary, value->data, value->len);
    secret_fini(&id);
    return is_good;
}

static bool read_binary(struct moved_secret *secret, const struct raw_json *entry,
                        const struct secret *text) {
    struct secret bytes;
    bool is_good;

    if (!file_decode(text, &bytes)) {
        return false;
    }
    if (bytes.data == NULL) {
        moved_secret_refuse(secret, "Its SecretBinary is not base64.");
        return true;
    }
    is_good = set_value(secret, entry, true, &bytes);
    secret_fini(&bytes);
    return is_good;
}

static bool read_value(struct moved_secret *secret, const struct raw_json *entry) {
    struct raw_json string, binary;
    const bool has_string = find_string(entry, &string);
    const bool has_binary = raw_json_find(entry, "SecretBinary", &binary);
    const struct raw_json *value = has_string ? &string : &binary;
    struct secret text;
    bool is_good;

    if (has_string == has_binary) {
        moved_secret_refuse(secret, has_string ? "It has both a SecretString and a SecretBinary."
                                               : "It has no SecretString, SecretBinary or value.");
        return true;
    }
    if (!is_current(entry)) {
        moved_secret_refuse(secret, "The file holds a version that is not AWSCURRENT.");
        return true;
    }
    if (!json_text_of(value, &text)) {
        return false;
    }
    is_good =
        has_string ? set_value(secret, entry, false, &text) : read_binary(secret, entry, &text);
    secret_fini(&text);
    return is_good;
}

/* An Infisical key is unique only within its folder, so the folder becomes part of the name. */
static struct moved_secret *new_in_folder(const struct file_text *text,
                                          const struct raw_json *entry,
                                          const struct raw_json *key) {
    struct file_text inside = *text;
    struct moved_secret *secret = NULL;
    struct secret path;
    struct buf prefix;

    if (!read_text(entry, "secretPath", &path)) {
        return NULL;
    }
    buf_init(&prefix, SIZE_MAX);
    buf_append_str(&prefix, text->prefix);
    if (path.data != NULL) {
        const char *folder = (const char *)path.data + strspn((const char *)path.data, "/");
        buf_append_str(&prefix, folder);
        buf_append_str(&prefix, *folder != '\0' && folder[strlen(folder) - 1] != '/' ? "/" : "");
    }
    buf_append_u8(&prefix, '\0');
    if (!prefix.failed) {
        inside.prefix = (const char *)prefix.data;
        secret = json_secret_new(&inside, key);
    }
    buf_fini(&prefix);
    secret_fini(&path);
    return secret;
}

struct moved_secret *json_entry_read(const struct file_text *text, const struct raw_json *entry) {
    struct raw_json name = {NULL, 0};
    const bool has_key = find_key(entry, &name);
    struct moved_secret *secret;

    if (has_key) {
        secret = new_in_folder(text, entry, &name);
    } else {
        (void)find_either(entry, "Name", "name", &name);
        secret = json_secret_new(text, &name);
    }
    if (secret == NULL || !read_value(secret, entry) || !read_arn(secret, entry) ||
        !read_description(secret, entry, has_key) || !read_tags(secret, entry) ||
        (has_key && !read_slugs(secret, entry))) {
        moved_secret_free(secret);
        return NULL;
    }
    note_others(secret, entry, has_key);
    return secret;
}

struct moved_secret *json_entry_missing(const struct file_text *text,
                                        const struct raw_json *error) {
    struct secret words;
    struct secret_id id = {.name = ""};
    struct moved_secret *secret;

    if (!read_text(error, "SecretId", &words)) {
        return NULL;
    }
    if (words.data != NULL && secret_id_parse((const char *)words.data, &id, NULL) != OK) {
        id.name[0] = '\0';
    }
    secret_fini(&words);
    secret = file_secret_new(text, id.name);
    if (secret != NULL) {
        moved_secret_refuse(
            secret, "The file lists it under Errors, because AWS could not return its value.");
    }
    return secret;
}
