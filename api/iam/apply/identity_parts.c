#include "api/iam/apply/identity_parts.h"

#include "api/iam/apply/identity_anywhere.h"
#include "base/limits.h"
#include "base/text_file.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "model/policy_principal.h"

#include <string.h>

/* Soft limits on the size of one part of a split document. A part can exceed them, because an entry
 * is added together with all entries that it refers to. */
enum {
    PART_BYTES = LIMIT_IDENTITY_DOCUMENT / 2,
    PART_ENTRIES = LIMIT_DIRECTORY_COMMAND / 4,
};

/* An entry refers only to entries of sections earlier in this list, or to roles that it trusts. */
static const char *const sections[] = {"policies", "groups", "users", "roles", "instance_profiles"};
/* Each of these sections is sent whole, in a part of its own after the others. */
static const char *const whole_sections[] = {PROVIDERS_SECTION, ANYWHERE_SECTION};

struct splitter {
    const char *account;
    json_t *wanted;
    json_t *parts;         /* the result */
    json_t *part;          /* the account's object in the last part; borrowed from `parts` */
    json_t *added;         /* the set of entries already added, as {section: {name: true}} */
    size_t bytes, entries; /* the size of the last part */
    bool no_memory;
};

enum errc identity_text_parse(const char *path, const void *text, size_t len, json_t **ret,
                              struct err *err) {
    json_error_t error;

    *ret = json_guard_load(text, len, JSON_REJECT_DUPLICATES, &error);
    if (*ret != NULL) {
        return OK;
    }
    return err_set(err, ERR_INVALID_PARAMETER, "%s:%d:%d: %s: %s",
                   strcmp(path, "-") == 0 ? "standard input" : path, error.line, error.column,
                   json_error_code(&error) == json_error_duplicate_key ? "a member is given twice"
                                                                       : "this is not JSON",
                   error.text);
}

enum errc identity_file_read(const char *path, size_t max, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *document = NULL;
    AUTO(secret_fini) struct secret text = {NULL, 0};
    enum errc code = text_file_read(path, max, &text, err);

    code = code == OK ? identity_text_parse(path, text.data, text.len, &document, err) : code;
    if (code != OK) {
        return code;
    }
    *ret = json_stringn((const char *)text.data, text.len);
    return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

enum errc identity_parts_check(json_t *document, struct err *err) {
    const char *name;
    json_t *value;

    json_object_foreach(document, name, value) {
        if (strcmp(name, "accounts") != 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "Unknown member \"%.64s\". The allowed members are: accounts settings "
                           "region_settings failover_groups.",
                           name);
        }
    }
    return json_is_object(json_object_get(document, "accounts"))
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "accounts: This must be an object.");
}

/* --- building parts --- */

/* Takes ownership of `value`. */
static void put(struct splitter *self, json_t *object, const char *name, json_t *value) {
    self->no_memory = json_object_set_new(object, name, value) != 0 || self->no_memory;
}

/* Takes ownership of `value`. */
static void append(struct splitter *self, json_t *array, json_t *value) {
    self->no_memory = json_array_append_new(array, value) != 0 || self->no_memory;
}

static bool is_among(const char *name, const char *const *names, size_t n) {
    size_t i = 0;

    while (i < n && strcmp(names[i], name) != 0) {
        i++;
    }
    return i < n;
}

/* Starts a new part of the split document. Every part repeats the account's attributes, such as
 * "name", because in a dry run each part has to create the account again. A section that is not a
 * JSON object cannot be split, so it is copied to the first part. */
static void begin_part(struct splitter *self) {
    const bool is_first = json_array_size(self->parts) == 0 && self->added != NULL;
    const char *name;
    json_t *value;

    append(self, self->parts, json_pack("{s:{s:{}}}", "accounts", self->account));
    value = json_array_get(self->parts, json_array_size(self->parts) - 1);
    self->part = json_object_get(json_object_get(value, "accounts"), self->account);
    self->bytes = 0;
    self->entries = 0;
    json_object_foreach(self->wanted, name, value) {
        if (!is_among(name, whole_sections, ARRAY_LEN(whole_sections)) &&
            (!is_among(name, sections, ARRAY_LEN(sections)) ||
             (is_first && !json_is_object(value)))) {
            put(self, self->part, name, json_incref(value));
        }
    }
}

static void put_entry(struct splitter *self, const char *section, const char *name, json_t *entry) {
    if (json_object_get(self->part, section) == NULL) {
        put(self, self->part, section, json_object());
    }
    put(self, json_object_get(self->part, section), name, json_incref(entry));
    self->entries++;
    self->bytes += strlen(name) + 4 + json_dumpb(entry, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY);
}

static json_t *finish(struct splitter *self) {
    if (self->no_memory) {
        json_decref(self->parts);
        return NULL;
    }
    return self->parts;
}

/* --- additions and changes --- */

static void add(struct splitter *self, const char *section, const char *name);

/* `reference` is a name or an ARN. */
static void add_referenced(struct splitter *self, const char *section, const json_t *reference) {
    const char *name = json_string_value(reference);
    const char *slash = name != NULL ? strrchr(name, '/') : NULL;

    if (name != NULL) {
        add(self, section, slash != NULL ? slash + 1 : name);
    }
}

/* Adds the users and roles of this account that a trust policy names. */
static void add_trusted(struct splitter *self, json_t *trust) {
    const char *text = json_string_value(trust);
    struct policy_principal principal;
    const char *member;
    json_t *value;
    size_t i;

    if (text != NULL && policy_principal_read(text, &principal) &&
        strcmp(principal.account, self->account) == 0) {
        if (principal.kind == PRINCIPAL_SESSION) { /* .../ROLE/SESSION */
            const char *name = strchr(text, '/') + 1;
            AUTO(json_text_release) json_t *role = json_stringn(name, strcspn(name, "/"));

            add_referenced(self, "roles", role);
        } else {
            add_referenced(self, principal.kind == PRINCIPAL_USER ? "users" : "roles", trust);
        }
    }
    json_object_foreach(trust, member, value) {
        add_trusted(self, value);
    }
    json_array_foreach(trust, i, value) {
        add_trusted(self, value);
    }
}

static bool was_added(const struct splitter *self, const char *section, const char *name) {
    return json_object_get(json_object_get(self->added, section), name) != NULL;
}

/* Adds an entry and everything that the entry refers to, except what was added before. */
static void add(struct splitter *self, const char *section, const char *name) {
    json_t *entry = json_object_get(json_object_get(self->wanted, section), name);
    json_t *reference;
    size_t i;

    if (entry == NULL || json_is_null(entry) || was_added(self, section, name) || self->no_memory) {
        return;
    }
    if (json_object_get(self->added, section) == NULL) {
        put(self, self->added, section, json_object());
    }
    put(self, json_object_get(self->added, section), name, json_true());
    put_entry(self, section, name, entry);
    json_array_foreach(json_object_get(entry, "attached"), i, reference) {
        add_referenced(self, "policies", reference);
    }
    json_array_foreach(json_object_get(entry, "groups"), i, reference) {
        add_referenced(self, "groups", reference);
    }
    add_referenced(self, "roles", json_object_get(entry, "role"));
    add_referenced(self, "policies", json_object_get(entry, "permissions_boundary"));
    add_trusted(self, json_object_get(entry, "trust"));
}

static void add_whole(struct splitter *self, const char *section, bool is_alone) {
    json_t *whole = json_object_get(self->wanted, section), *profile, *reference;
    const char *name;
    size_t i;

    if (whole == NULL) {
        return;
    }
    begin_part(self);
    put(self, self->part, section, json_incref(whole));
    if (is_alone) {
        (void)json_object_clear(self->added);
    }
    json_object_foreach(json_object_get(whole, "profiles"), name, profile) {
        json_array_foreach(json_object_get(profile, "managed_policies"), i, reference) {
            add_referenced(self, "policies", reference);
        }
    }
}

json_t *identity_parts_divide(const char *account, json_t *wanted, bool is_alone) {
    AUTO(json_text_release) json_t *added = json_object();
    struct splitter self = {
        .account = account, .wanted = wanted, .added = added, .no_memory = added == NULL};

    if (!json_is_object(wanted)) {
        return json_pack("[{s:{s:O}}]", "accounts", account, wanted);
    }
    self.parts = json_array();
    begin_part(&self);
    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        const char *name;
        json_t *entry;
        json_object_foreach(json_object_get(wanted, sections[i]), name, entry) {
            if (was_added(&self, sections[i], name)) {
                continue;
            }
            if (self.bytes > PART_BYTES || self.entries > PART_ENTRIES) {
                begin_part(&self);
                if (is_alone) {
                    (void)json_object_clear(added);
                }
            }
            add(&self, sections[i], name);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(whole_sections); i++) {
        add_whole(&self, whole_sections[i], is_alone);
    }
    return finish(&self);
}

/* --- deletions --- */

json_t *identity_parts_remove(const char *account, json_t *wanted, const json_t *existing,
                              bool prunes, json_t *changes) {
    /* Policies are deleted last, because IAM refuses to delete a policy that is still attached. */
    static const struct {
        const char *section, *kind;
    } order[] = {{"users", "user"},
                 {"groups", "group"},
                 {"roles", "role"},
                 {"instance_profiles", "instance-profile"},
                 {"policies", "policy"}};
    struct splitter self = {.account = account, .wanted = wanted, .parts = json_array()};

    for (size_t i = 0; i < ARRAY_LEN(order) && json_is_object(wanted); i++) {
        const char *name;
        json_t *stored;
        json_object_foreach(json_object_get(existing, order[i].section), name, stored) {
            const json_t *entry = json_object_get(json_object_get(wanted, order[i].section), name);
            if (entry == NULL ? !prunes : !json_is_null(entry)) {
                continue;
            }
            if (self.part == NULL || self.entries > PART_ENTRIES) {
                begin_part(&self);
            }
            put_entry(&self, order[i].section, name, json_null());
            if (changes != NULL) {
                append(&self, changes,
                       json_pack("{s:s,s:s,s:s,s:s}", "change", "-", "account", account, "kind",
                                 order[i].kind, "name", name));
            }
        }
    }
    return finish(&self);
}
