#include "api/iam/apply/identity_parts.h"

#include "base/limits.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

/* Soft bounds of a part: an entry comes with what it refers to. */
enum {
    PART_BYTES = LIMIT_IDENTITY_DOCUMENT / 2,
    PART_ENTRIES = LIMIT_DIRECTORY_COMMAND / 4,
};

/* In an order in which nothing names what comes later. */
static const char *const sections[] = {"policies", "groups", "users", "roles", "instance_profiles"};

struct identity_parts {
    json_t *document; /* owned, as all below */
    json_t *list;     /* parts of the last division */
    size_t next;
    json_t *changes;
    json_t *told; /* an object whose members are the changes */
    bool no_memory;
};

/* While an account is divided. */
struct maker {
    struct identity_parts *parts;
    const char *account;
    const json_t *wanted; /* of the account */
    json_t *part;         /* borrowed from the list: the account in the part that grows */
    json_t *held;         /* "section/name" of what need not come again */
    size_t bytes, entries;
};

/* Takes the value. */
static void put(struct identity_parts *parts, json_t *object, const char *name, json_t *value) {
    if (json_object_set_new(object, name, value) != 0) {
        parts->no_memory = true;
    }
}

static json_t *share(const json_t *value) {
    return json_incref((json_t *)(uintptr_t)value);
}

/* --- the document --- */

enum errc identity_parts_read(const char *name, const char *text, size_t len,
                              struct identity_parts **ret, struct err *err) {
    struct identity_parts *parts = calloc(1, sizeof(*parts));
    json_error_t error;

    if (parts == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    parts->document = json_guard_load(text, len, JSON_REJECT_DUPLICATES, &error);
    if (parts->document == NULL) {
        const bool is_twice = json_error_code(&error) == json_error_duplicate_key;
        identity_parts_free(parts);
        return err_set(err, ERR_INVALID_PARAMETER, "%s:%d:%d: %s: %s", name, error.line,
                       error.column, is_twice ? "a member is given twice" : "this is not JSON",
                       error.text);
    }
    parts->list = json_array();
    identity_parts_again(parts);
    *ret = parts;
    return OK;
}

void identity_parts_free(struct identity_parts *parts) {
    if (parts != NULL) {
        json_decref(parts->document);
        json_decref(parts->list);
        json_decref(parts->changes);
        json_decref(parts->told);
        free(parts);
    }
}

bool identity_parts_whole(const struct identity_parts *parts, struct buf *out) {
    return json_text_write(out, parts->document, JSON_COMPACT | JSON_ENCODE_ANY);
}

enum errc identity_parts_check(const struct identity_parts *parts, struct err *err) {
    const char *name;
    json_t *value;

    json_object_foreach(parts->document, name, value) {
        if (strcmp(name, "accounts") != 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "There is no member \"%.64s\" here, only: accounts.", name);
        }
    }
    return json_is_object(json_object_get(parts->document, "accounts"))
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "accounts: This must be an object.");
}

const char *identity_parts_account(const struct identity_parts *parts, size_t i) {
    void *at = json_object_iter(json_object_get(parts->document, "accounts"));

    for (; at != NULL && i > 0; i--) {
        at = json_object_iter_next(json_object_get(parts->document, "accounts"), at);
    }
    return at != NULL ? json_object_iter_key(at) : NULL;
}

/* --- parts --- */

static bool is_section(const char *name) {
    size_t i = 0;

    while (i < ARRAY_LEN(sections) && strcmp(sections[i], name) != 0) {
        i++;
    }
    return i < ARRAY_LEN(sections);
}

/* The account's own members go with each part: they are what makes it be there. */
static void begin_part(struct maker *maker) {
    struct identity_parts *parts = maker->parts;
    json_t *document = json_object(), *accounts = json_object();
    const bool is_first = json_array_size(parts->list) == 0 && maker->held != NULL;
    const char *name;
    json_t *value;

    maker->part = json_object();
    maker->bytes = 0;
    maker->entries = 0;
    json_object_foreach((json_t *)(uintptr_t)maker->wanted, name, value) {
        if (!is_section(name) || (is_first && !json_is_object(value))) {
            put(parts, maker->part, name, share(value));
        }
    }
    put(parts, accounts, maker->account, maker->part);
    put(parts, document, "accounts", accounts);
    parts->no_memory = json_array_append_new(parts->list, document) != 0 || parts->no_memory;
}

static int count_bytes(const char *text, size_t len, void *n) {
    (void)text;
    *(size_t *)n += len;
    return 0;
}

static void put_entry(struct maker *maker, const char *section, const char *name,
                      const json_t *entry) {
    struct identity_parts *parts = maker->parts;
    json_t *of_part = json_object_get(maker->part, section);

    if (of_part == NULL) {
        of_part = json_object();
        put(parts, maker->part, section, of_part);
    }
    put(parts, of_part, name, share(entry));
    maker->entries++;
    maker->bytes += strlen(name) + 4;
    (void)json_dump_callback(entry, count_bytes, &maker->bytes, JSON_COMPACT | JSON_ENCODE_ANY);
}

static void add(struct maker *maker, const char *section, const char *name);

/* Of an ARN or a name, what it is called. */
static void add_named(struct maker *maker, const char *section, const json_t *text) {
    const char *name = json_string_value(text);
    const char *slash = name != NULL ? strrchr(name, '/') : NULL;

    if (name != NULL) {
        add(maker, section, slash != NULL ? slash + 1 : name);
    }
}

/* The users and roles of this account in a policy of trust. */
static void add_trusted(struct maker *maker, const json_t *trust) {
    const char *text = json_string_value(trust);
    const char *member;
    json_t *value;
    size_t i;

    if (text != NULL && strstr(text, maker->account) != NULL) {
        add_named(maker, strstr(text, ":user/") != NULL ? "users" : "roles", trust);
    }
    json_object_foreach((json_t *)(uintptr_t)trust, member, value) {
        add_trusted(maker, value);
    }
    json_array_foreach(trust, i, value) {
        add_trusted(maker, value);
    }
}

/* With all that it refers to and that is not held yet. */
static void add(struct maker *maker, const char *section, const char *name) {
    const json_t *entry = json_object_get(json_object_get(maker->wanted, section), name);
    char place[2 * LIMIT_DIRECTORY_NAME];
    json_t *named;
    size_t i;

    if (entry == NULL || json_is_null(entry) ||
        snprintf(place, sizeof(place), "%s/%s", section, name) >= (int)sizeof(place) ||
        json_object_get(maker->held, place) != NULL) {
        if (entry != NULL && strlen(name) >= LIMIT_DIRECTORY_NAME) {
            put_entry(maker, section, name, entry); /* the server says what is wrong with it */
        }
        return;
    }
    put(maker->parts, maker->held, place, json_true());
    put_entry(maker, section, name, entry);
    json_array_foreach(json_object_get(entry, "attached"), i, named) {
        add_named(maker, "policies", named);
    }
    json_array_foreach(json_object_get(entry, "groups"), i, named) {
        add_named(maker, "groups", named);
    }
    add_named(maker, "roles", json_object_get(entry, "role"));
    add_named(maker, "policies", json_object_get(entry, "permissions_boundary"));
    add_trusted(maker, json_object_get(entry, "trust"));
}

static bool was_added(const struct maker *maker, const char *section, const char *name) {
    char place[2 * LIMIT_DIRECTORY_NAME];

    return snprintf(place, sizeof(place), "%s/%s", section, name) < (int)sizeof(place) &&
           json_object_get(maker->held, place) != NULL;
}

static void begin_division(struct identity_parts *parts) {
    (void)json_array_clear(parts->list);
    parts->next = 0;
}

enum errc identity_parts_divide(struct identity_parts *parts, const char *account, bool is_alone) {
    AUTO(json_text_release) json_t *held = json_object();
    struct maker maker = {.parts = parts, .account = account, .held = held};

    maker.wanted = json_object_get(json_object_get(parts->document, "accounts"), account);
    begin_division(parts);
    begin_part(&maker);
    if (!json_is_object(maker.wanted)) {
        put(parts, json_object_get(json_array_get(parts->list, 0), "accounts"), account,
            share(maker.wanted));
        return parts->no_memory ? ERR_NO_MEMORY : OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        const char *name;
        json_t *entry;
        json_object_foreach(json_object_get(maker.wanted, sections[i]), name, entry) {
            if (was_added(&maker, sections[i], name)) {
                continue;
            }
            if (maker.bytes > PART_BYTES || maker.entries > PART_ENTRIES) {
                begin_part(&maker);
                if (is_alone) {
                    (void)json_object_clear(held);
                }
            }
            add(&maker, sections[i], name);
        }
    }
    return parts->no_memory ? ERR_NO_MEMORY : OK;
}

struct removal {
    struct maker maker;
    const char *section;
    bool prunes;
};

static void remove_row(void *arg, const struct identity_row *row) {
    struct removal *removal = arg;
    struct maker *maker = &removal->maker;
    const json_t *entries = json_object_get(maker->wanted, removal->section);
    const json_t *entry = json_object_get(entries, row->name);

    if (strcmp(row->account, maker->account) != 0 ||
        (entry == NULL ? !removal->prunes : !json_is_null(entry))) {
        return;
    }
    if (maker->part == NULL || maker->entries > PART_ENTRIES) {
        begin_part(maker);
    }
    put_entry(maker, removal->section, row->name, json_null());
}

/* Policies go last, as long as somebody has them they stay. */
enum errc identity_parts_remove(struct identity_parts *parts, const char *account,
                                const struct identity_book *book, bool prunes) {
    static const char *const order[] = {"users", "groups", "roles", "instance_profiles",
                                        "policies"};
    struct removal removal = {.maker = {.parts = parts, .account = account}, .prunes = prunes};

    removal.maker.wanted = json_object_get(json_object_get(parts->document, "accounts"), account);
    begin_division(parts);
    for (size_t i = 0; i < ARRAY_LEN(order) && json_is_object(removal.maker.wanted); i++) {
        removal.section = order[i];
        identity_book_each(book, order[i], remove_row, &removal);
    }
    return parts->no_memory ? ERR_NO_MEMORY : OK;
}

bool identity_parts_next(struct identity_parts *parts, struct buf *out) {
    const json_t *part = json_array_get(parts->list, parts->next);

    if (part == NULL) {
        return false;
    }
    parts->next++;
    return json_text_write(out, part, JSON_COMPACT);
}

/* --- answers --- */

void identity_parts_again(struct identity_parts *parts) {
    json_decref(parts->changes);
    json_decref(parts->told);
    parts->changes = json_array();
    parts->told = json_object();
}

enum errc identity_parts_answer(struct identity_parts *parts, const struct buf *answer) {
    AUTO(json_text_release)
    json_t *object = answer->len > 0 ? json_guard_load(answer->data, answer->len, 0, NULL) : NULL;
    json_t *change;
    size_t i;

    if (!json_is_array(json_object_get(object, "changes"))) {
        return ERR_MALFORMED;
    }
    json_array_foreach(json_object_get(object, "changes"), i, change) {
        char *text = json_guard_dump(change, JSON_COMPACT | JSON_SORT_KEYS);
        if (text == NULL) {
            return ERR_NO_MEMORY;
        }
        if (json_object_get(parts->told, text) == NULL) {
            put(parts, parts->told, text, json_true());
            parts->no_memory = json_array_append(parts->changes, change) != 0 || parts->no_memory;
        }
        wipe_free(text);
    }
    return parts->no_memory ? ERR_NO_MEMORY : OK;
}

void identity_parts_tell_removed(struct identity_parts *parts) {
    static const char *const kinds[][2] = {{"users", "user"},
                                           {"groups", "group"},
                                           {"roles", "role"},
                                           {"instance_profiles", "instance-profile"},
                                           {"policies", "policy"}};
    const char *account, *name;
    json_t *part, *value, *entry;
    size_t i;

    json_array_foreach(parts->list, i, part) {
        json_object_foreach(json_object_get(part, "accounts"), account, value) {
            for (size_t kind = 0; kind < ARRAY_LEN(kinds); kind++) {
                json_object_foreach(json_object_get(value, kinds[kind][0]), name, entry) {
                    json_t *change = json_pack("{s:s,s:s,s:s,s:s}", "change", "-", "account",
                                               account, "kind", kinds[kind][1], "name", name);
                    parts->no_memory =
                        json_array_append_new(parts->changes, change) != 0 || parts->no_memory;
                }
            }
        }
    }
}

void identity_parts_answers(const struct identity_parts *parts, bool is_done, struct buf *out) {
    buf_append_str(out, "{\"changes\":");
    (void)json_text_write(out, parts->changes, JSON_COMPACT);
    buf_printf(out, ",\"done\":%s}", is_done ? "true" : "false");
}
