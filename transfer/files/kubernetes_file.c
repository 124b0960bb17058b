/* Reads the Secrets from Kubernetes manifests in YAML or JSON, given in sequence or in a List. */
#include "model/json_text.h"
#include "transfer/files/file_reader.h"
#include "transfer/files/json_entry.h"
#include "transfer/files/stand_ins.h"
#include "transfer/files/yaml_json.h"
#include "transfer/raw_json.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { KEYS_MAX = 1024 };              /* per Secret, which Kubernetes limits to 1 MiB */
enum { LABELS_BYTES_MAX = 64 * 1024 }; /* caps the cost of re-parsing labels per key */

struct list {
    struct raw_json_items items;
    bool is_of_secrets; /* a SecretList, whose items may omit `kind` */
};

struct kubernetes_file {
    struct file_reader reader;
    const struct file_text *text;
    struct buf json; /* owned; the JSON that was converted from YAML, if any */
    const char *data;
    size_t len;
    size_t at;                         /* the offset after the current document */
    struct list lists[RAW_JSON_DEPTH]; /* a stack of the open Lists */
    size_t n_lists;
    /* The current Secret. It is kept because each binary key is returned as a separate secret. */
    struct raw_json manifest;
    struct raw_json namespace, name, labels; /* a missing namespace or name has a NULL text */
    struct raw_json_items binaries[2];       /* iterators over data and stringData */
    struct raw_json strings[KEYS_MAX];       /* the keys of its stringData */
    size_t n_strings;
    /* Caches the line number (`line`) of the position `counted`, to avoid recounting lines. */
    const char *counted;
    size_t line;
};

static enum errc fail(struct kubernetes_file *file, const char *fault, struct err *err) {
    return err_set(err, ERR_MALFORMED, "line %zu: %s", file->line, fault);
}

/* Returns the member if it is an object, and otherwise an empty object. */
static struct raw_json member_of(const struct raw_json *object, const char *name) {
    struct raw_json value;

    return raw_json_find(object, name, &value) && raw_json_kind(&value) == RAW_OBJECT
               ? value
               : (struct raw_json){.text = "{}", .len = 2};
}

/* Ignores case, so that a manifest with the kind "secret" is not skipped silently. */
static bool is_kind(const struct raw_json *manifest, const char *kind) {
    struct raw_json value;

    return raw_json_find(manifest, "kind", &value) && raw_json_kind(&value) == RAW_STRING &&
           value.len == strlen(kind) + 2 && strncasecmp(value.text + 1, kind, value.len - 2) == 0;
}

/* --- one Secret --- */

static void read_metadata(struct kubernetes_file *file) {
    const struct raw_json metadata = member_of(&file->manifest, "metadata");

    file->labels = member_of(&metadata, "labels");
    if (!raw_json_find(&metadata, "namespace", &file->namespace)) {
        file->namespace = (struct raw_json){NULL, 0};
    }
    if (!raw_json_find(&metadata, "name", &file->name)) {
        file->name = (struct raw_json){NULL, 0};
    }
}

/* Creates a secret named NAMESPACE/NAME, or NAMESPACE/NAME/KEY for a binary key. */
static struct moved_secret *new_secret(const struct kubernetes_file *file,
                                       const struct raw_json *key) {
    const struct raw_json *parts[] = {&file->namespace, &file->name, key};
    struct moved_secret *secret = NULL;
    struct secret text;
    struct buf name;
    bool is_good = true;

    buf_init(&name, SIZE_MAX);
    for (size_t i = 0; is_good && i < ARRAY_LEN(parts); i++) {
        if (parts[i] != NULL && parts[i]->text != NULL) {
            is_good = json_text_of(parts[i], &text);
            if (is_good) {
                buf_append_str(&name, name.len > 0 ? "/" : "");
                buf_append(&name, text.data, text.len);
                secret_fini(&text);
            }
        }
    }
    buf_append_u8(&name, '\0');
    if (is_good && !name.failed) {
        secret = file_secret_new(file->text, (const char *)name.data);
    }
    buf_fini(&name);
    if (secret != NULL && (file->name.text == NULL || raw_json_is(&file->name, ""))) {
        moved_secret_refuse(secret, "The Secret has no name.");
    }
    return secret;
}

static bool add_labels(const struct kubernetes_file *file, struct moved_secret *secret) {
    struct raw_json_items items = raw_json_items(&file->labels);
    struct raw_json key, value;
    struct secret name, text;
    bool is_good = true;

    if (file->labels.len > LABELS_BYTES_MAX) {
        moved_secret_note(secret, "Its labels are left out, because they have more than 64 KiB.");
        return true;
    }
    while (is_good && raw_json_next(&items, &key, &value)) {
        if (!raw_json_string(&key, &name)) {
            return false;
        }
        is_good = json_text_of(&value, &text);
        if (is_good) {
            is_good =
                file_secret_tag(secret, (const char *)name.data,
                                raw_json_kind(&value) != RAW_NULL ? (const char *)text.data : "");
            secret_fini(&text);
        }
        secret_fini(&name);
    }
    return is_good;
}

struct keys {
    struct buf object; /* a JSON object of the keys whose values are text */
    size_t n_binary;
    bool has_argo_path; /* Argo CD's Vault plugin replaces a value such as <password> */
};

/* Sets ret->data to NULL if the value should be base64 but is not. */
static bool read_value(const struct raw_json *value, bool is_base64, struct secret *ret) {
    struct raw_json encoded = *value;
    struct secret text;
    bool is_good;

    if (raw_json_kind(value) == RAW_NULL) {
        return secret_init_copy(ret, "", 0);
    }
    if (!raw_json_member(value, YAML_JSON_BINARY, &encoded) && !is_base64) {
        return json_text_of(value, ret);
    }
    if (!json_text_of(&encoded, &text)) {
        return false;
    }
    is_good = file_decode(&text, ret);
    secret_fini(&text);
    return is_good;
}

static bool is_text(const struct secret *value) {
    return json_text_characters(value->data, value->len) >= 0;
}

/* Returns the reason why a key cannot have this value, or NULL. */
static const char *judge_value(const struct raw_json *value) {
    const enum raw_json_kind kind = raw_json_kind(value);
    struct raw_json inner;

    if (raw_json_member(value, YAML_JSON_UNKNOWN, &inner)) {
        return "has a YAML tag that is not known: decrypt the file, or put a value that begins "
               "with ! in quotes";
    }
    if (kind == RAW_ARRAY ||
        (kind == RAW_OBJECT && !raw_json_member(value, YAML_JSON_BINARY, &inner))) {
        return "holds a list or a mapping, where Kubernetes expects text: put the value in quotes, "
               "or write | after the key";
    }
    return NULL;
}

static bool is_in_angle_brackets(const struct secret *value) {
    return value->len > 2 && value->data[0] == '<' &&
           memchr(value->data, '>', value->len) == value->data + value->len - 1;
}

static bool add_key(struct moved_secret *secret, const struct raw_json *key,
                    const struct raw_json *value, bool is_base64, struct keys *keys) {
    const char *fault = judge_value(value);
    struct secret plain = {NULL, 0};

    if (fault == NULL && !read_value(value, is_base64, &plain)) {
        return false;
    }
    if (fault == NULL && plain.data == NULL && !stand_in_judge(secret, value->text, value->len)) {
        return false;
    }
    if (keys->has_argo_path && plain.data != NULL && is_in_angle_brackets(&plain)) {
        stand_in_refuse(secret, STAND_IN_ARGO);
    }
    if (fault == NULL && plain.data == NULL) {
        fault = raw_json_kind(value) == RAW_OBJECT ? "is not base64, which !!binary requires"
                                                   : "is not base64, as values under `data` must "
                                                     "be: put plain text under `stringData`";
    }
    if (fault != NULL) {
        moved_secret_refuse(secret, "Its key %.*s %s.", (int)(key->len < 80 ? key->len : 80),
                            key->text, fault);
    } else if (!is_text(&plain)) {
        keys->n_binary++;
    } else {
        buf_append_u8(&keys->object, keys->object.len == 0 ? '{' : ',');
        buf_append(&keys->object, key->text, key->len);
        json_text_behind(&keys->object, ":", plain.data, plain.len);
    }
    secret_fini(&plain);
    return true;
}

/* A key in stringData overrides the same key in data. */
static bool is_replaced(const struct kubernetes_file *file, const struct raw_json *key) {
    for (size_t i = 0; i < file->n_strings; i++) {
        if (file->strings[i].len == key->len &&
            memcmp(file->strings[i].text, key->text, key->len) == 0) {
            return true;
        }
    }
    return false;
}

/* Collects the keys of stringData. Returns false if the Secret has too many keys. */
static bool count_keys(struct kubernetes_file *file, const struct raw_json *data,
                       const struct raw_json *strings) {
    struct raw_json_items items = raw_json_items(strings);
    struct raw_json key, value;
    size_t n = 0;

    file->n_strings = 0;
    while (n < KEYS_MAX && raw_json_next(&items, &key, &value)) {
        file->strings[file->n_strings++] = key;
        n++;
    }
    items = raw_json_items(data);
    while (n < KEYS_MAX && raw_json_next(&items, &key, &value)) {
        n++;
    }
    return n < KEYS_MAX;
}

static bool read_keys(struct kubernetes_file *file, struct moved_secret *secret,
                      struct keys *keys) {
    const struct raw_json data = member_of(&file->manifest, "data");
    const struct raw_json strings = member_of(&file->manifest, "stringData");
    struct raw_json_items items = raw_json_items(&data);
    struct raw_json key, value;
    bool is_good = true;

    if (!count_keys(file, &data, &strings)) {
        moved_secret_refuse(secret, "It has %d keys or more.", KEYS_MAX);
        return true;
    }
    while (is_good && raw_json_next(&items, &key, &value)) {
        is_good = is_replaced(file, &key) || add_key(secret, &key, &value, true, keys);
    }
    items = raw_json_items(&strings);
    while (is_good && raw_json_next(&items, &key, &value)) {
        is_good = add_key(secret, &key, &value, false, keys);
    }
    return is_good;
}

/* Reports unknown members of the manifest, which are not imported. Refuses the secret if `data` or
 * `stringData` is not a mapping. */
static void judge_members(const struct raw_json *manifest, struct moved_secret *secret) {
    static const char *const others[] = {"apiVersion", "kind",      "metadata",
                                         "type",       "immutable", NULL};
    struct raw_json_items items = raw_json_items(manifest);
    struct raw_json name, value, inner;

    while (raw_json_next(&items, &name, &value)) {
        const int len = (int)(name.len < 40 ? name.len : 40);

        if (raw_json_kind(&value) == RAW_NULL || raw_json_is_any(&name, others)) {
            continue;
        }
        if (!raw_json_is(&name, "data") && !raw_json_is(&name, "stringData")) {
            moved_secret_note(secret,
                              "Its member %.*s is left out: only data and stringData hold values.",
                              len, name.text);
        } else if (raw_json_kind(&value) != RAW_OBJECT ||
                   raw_json_member(&value, YAML_JSON_UNKNOWN, &inner) ||
                   raw_json_member(&value, YAML_JSON_BINARY, &inner)) {
            moved_secret_refuse(secret,
                                "Its %.*s is text or a list, where Kubernetes expects keys with "
                                "values: write `key: value` lines, without | or - before them.",
                                len, name.text);
        }
    }
}

/* Returns the reason why a Secret of this kind or type is not imported, or NULL. */
static const char *judge_type(const struct raw_json *manifest) {
    static const struct {
        const char *type;
        const char *why;
    } types[] = {
        {"kubernetes.io/service-account-token",
         "It is a service account token, which Kubernetes generates."},
        {"helm.sh/release.v1", "It is Helm's record of a release."},
    };
    struct raw_json type;

    if (raw_json_find(manifest, "kind", &type) && !is_kind(manifest, "Secret")) {
        return "It has stringData, but its kind is not Secret.";
    }
    for (size_t i = 0; raw_json_find(manifest, "type", &type) && i < ARRAY_LEN(types); i++) {
        if (raw_json_is(&type, types[i].type)) {
            return types[i].why;
        }
    }
    return NULL;
}

static bool has_argo_path(const struct raw_json *manifest) {
    const struct raw_json metadata = member_of(manifest, "metadata");
    const struct raw_json annotations = member_of(&metadata, "annotations");
    struct raw_json path;

    return raw_json_find(&annotations, "avp.kubernetes.io/path", &path);
}

/* Sets *ret to one secret with all text keys of the manifest, or to NULL if all keys are binary. */
static bool read_secret(struct kubernetes_file *file, struct moved_secret **ret) {
    const char *why = judge_type(&file->manifest);
    const struct raw_json data = member_of(&file->manifest, "data");
    const struct raw_json strings = member_of(&file->manifest, "stringData");
    struct moved_secret *secret = new_secret(file, NULL);
    struct keys keys = {.has_argo_path = has_argo_path(&file->manifest)};
    bool is_good, has_only_binaries;

    if (secret == NULL || why != NULL || strlen(secret->record->name) > LIMIT_NAME) {
        if (secret != NULL && why != NULL) {
            moved_secret_refuse(secret, "%s", why);
        }
        *ret = secret;
        return secret != NULL;
    }
    judge_members(&file->manifest, secret);
    buf_init(&keys.object, SIZE_MAX);
    is_good = read_keys(file, secret, &keys) && add_labels(file, secret);
    if (keys.object.len > 0) {
        buf_append_u8(&keys.object, '}');
    }
    if (keys.n_binary > 0) {
        file->binaries[0] = raw_json_items(&data);
        file->binaries[1] = raw_json_items(&strings);
        moved_secret_note(secret, "Its binary keys become secrets of their own, named NAME/KEY.");
    }
    has_only_binaries = keys.n_binary > 0 && keys.object.len == 0 && secret->problem[0] == '\0';
    is_good = is_good && !keys.object.failed &&
              file_secret_set_value(secret, NULL, false, keys.object.data, keys.object.len);
    if (!is_good || has_only_binaries) {
        moved_secret_free(secret);
        secret = NULL;
    }
    buf_fini(&keys.object);
    *ret = secret;
    return is_good;
}

/* Returns a secret for the current Secret's next binary key, or NULL in *ret after the last. */
static bool read_binary(struct kubernetes_file *file, struct moved_secret **ret) {
    struct raw_json key, value;
    bool is_good = true;

    *ret = NULL;
    while (is_good && *ret == NULL) {
        const bool is_data = raw_json_next(&file->binaries[0], &key, &value);
        struct secret plain;
        if (!is_data && !raw_json_next(&file->binaries[1], &key, &value)) {
            break;
        }
        if ((is_data && is_replaced(file, &key)) || judge_value(&value) != NULL) {
            continue;
        }
        if (!read_value(&value, is_data, &plain)) {
            return false;
        }
        if (plain.data != NULL && !is_text(&plain)) {
            *ret = new_secret(file, &key);
            is_good = *ret != NULL && add_labels(file, *ret) &&
                      file_secret_set_value(*ret, NULL, true, plain.data, plain.len);
            if (is_good) {
                moved_secret_note(*ret, "It holds one binary key of a Kubernetes Secret.");
            }
        }
        secret_fini(&plain);
    }
    if (!is_good) {
        moved_secret_free(*ret);
        *ret = NULL;
    }
    return is_good;
}

/* --- manifests --- */

/* Returns an error text for an object that represents a Secret but has no readable value. */
static const char *judge_manifest(const struct raw_json *manifest) {
    static const char *const kinds[] = {"SealedSecret",          "ExternalSecret",
                                        "ClusterExternalSecret", "VaultStaticSecret",
                                        "OnePasswordItem",       "SopsSecret"};
    struct raw_json value;

    if (raw_json_find(manifest, "sops", &value)) {
        return FILE_IS_SOPS("", "kubernetes");
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (is_kind(manifest, kinds[i])) {
            return "this object stands for a Secret and has no readable value: export the actual "
                   "Secret from the cluster, as in `kubectl get secret NAME -o yaml | redoubt "
                   "import kubernetes -`";
        }
    }
    return NULL;
}

/* Finds the next manifest in an open List or in the text. ret->text is NULL after the last. */
static enum errc next_manifest(struct kubernetes_file *file, struct raw_json *ret,
                               struct err *err) {
    for (; file->n_lists > 0; file->n_lists--) {
        if (raw_json_next(&file->lists[file->n_lists - 1].items, NULL, ret)) {
            return OK;
        }
    }
    return raw_json_check_next(file->data, file->len, &file->at, ret, err);
}

/* Sets *ret to whether the manifest is a Secret. */
static enum errc open_manifest(struct kubernetes_file *file, bool *ret, struct err *err) {
    const struct raw_json *manifest = &file->manifest;
    const char *fault = raw_json_kind(manifest) == RAW_OBJECT ? judge_manifest(manifest) : NULL;
    const bool is_list = is_kind(manifest, "List") || is_kind(manifest, "SecretList");
    struct raw_json value;

    *ret = false;
    for (; file->counted < manifest->text; file->counted++) {
        file->line += *file->counted == '\n' ? 1 : 0;
    }
    if (fault != NULL) {
        return fail(file, fault, err);
    }
    if (raw_json_kind(manifest) == RAW_NULL) {
        return OK; /* an empty YAML document */
    }
    if (is_list && raw_json_find(manifest, "items", &value)) {
        /* `lists` cannot overflow, because the parser limits the nesting to RAW_JSON_DEPTH. */
        file->lists[file->n_lists++] = (struct list){
            .items = raw_json_items(&value), .is_of_secrets = is_kind(manifest, "SecretList")};
        return raw_json_kind(&value) == RAW_ARRAY
                   ? OK
                   : fail(file,
                          "the `items` of this List are not a list: begin each item with \"- \"",
                          err);
    }
    *ret = is_kind(manifest, "Secret") ||
           (raw_json_find(manifest, "kind", &value) &&
            raw_json_find(manifest, "stringData", &value)) ||
           (file->n_lists > 0 && file->lists[file->n_lists - 1].is_of_secrets &&
            raw_json_kind(manifest) == RAW_OBJECT && !raw_json_find(manifest, "kind", &value));
    if (!*ret && !is_list && !raw_json_find(manifest, "kind", &value)) {
        return fail(file, "this is not a Kubernetes manifest: it has no kind", err);
    }
    return OK;
}

static enum errc check_json(const struct file_text *text, struct err *err) {
    struct raw_json document;
    size_t at = 0;
    enum errc code;

    do {
        code = raw_json_check_next(text->data, text->len, &at, &document, err);
    } while (code == OK && document.text != NULL);
    return code;
}

/* Converts the text from YAML to JSON. Valid JSON is used directly, because it may hold characters
 * that libyaml rejects. Invalid JSON is still passed to libyaml: it may be YAML in flow style. */
static enum errc begin(struct kubernetes_file *file, struct err *err) {
    /* Helm charts often repeat a label, and kubectl takes the last one. */
    static const char *const lenient[] = {"labels", "annotations", "spec", NULL};
    const char *text = file->text->data;
    const char *at = text + strspn(text, " \n\t");
    const bool is_like_json = *at == '{' && at[1] != '{';
    struct err of_yaml;
    enum errc code;

    file->counted = file->data = text;
    file->len = file->text->len;
    if (is_like_json && check_json(file->text, err) == OK) {
        return OK;
    }
    code = yaml_json(text, file->text->len, lenient, &file->json, is_like_json ? &of_yaml : err);
    file->counted = file->data = (const char *)file->json.data;
    file->len = file->json.len;
    return code == ERR_NO_MEMORY ? err_default(err, code) : code;
}

static enum errc next(struct file_reader *reader, struct moved_secret **ret, struct err *err) {
    struct kubernetes_file *file = CONTAINER_OF(reader, struct kubernetes_file, reader);
    enum errc code = file->data == NULL ? begin(file, err) : OK;
    bool is_good = true;

    *ret = NULL;
    while (code == OK && is_good && *ret == NULL) {
        bool is_secret = false;
        is_good = read_binary(file, ret);
        if (!is_good || *ret != NULL) {
            break;
        }
        code = next_manifest(file, &file->manifest, err);
        if (code == OK && file->manifest.text == NULL) {
            return OK;
        }
        if (code == OK) {
            code = open_manifest(file, &is_secret, err);
        }
        if (code == OK && is_secret) {
            reader->line = file->line;
            read_metadata(file);
            is_good = read_secret(file, ret);
        }
    }
    return is_good ? code : err_default(err, ERR_NO_MEMORY);
}

static void free_file(struct file_reader *reader) {
    struct kubernetes_file *file = CONTAINER_OF(reader, struct kubernetes_file, reader);

    buf_fini(&file->json);
    free(file);
}

struct file_reader *kubernetes_reader_new(const struct file_text *text) {
    static const struct raw_json nothing = {.text = "{}", .len = 2};
    struct kubernetes_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return NULL;
    }
    *file = (struct kubernetes_file){
        .reader = {.next = next, .free = free_file, .line = 1},
        .text = text,
        .manifest = nothing,
        .binaries = {raw_json_items(&nothing), raw_json_items(&nothing)},
        .line = 1,
    };
    buf_init(&file->json, SIZE_MAX);
    return &file->reader;
}
