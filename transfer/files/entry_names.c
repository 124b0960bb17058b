#include "transfer/files/entry_names.h"

#include "base/wipe.h"
#include "crypto/digest.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <assert.h>
#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The longest group, title, user or host in a derived name. A name with all four and a numeric
 * suffix still leaves about 100 characters for the user's prefix. */
enum { PART_MAX = 96 };

/* Each candidate name is a substring of GROUP/TITLE/USER/HOST. */
enum candidate { TITLE, WITH_GROUP, WITH_USER, WITH_HOST };

struct entry {
    const char *text; /* set only after all entries are added, since realloc may move it */
    uint32_t at;
    uint32_t number; /* appended to the name, unless it is 0 */
    uint16_t title_at, title_end, user_end, host_end;
    uint8_t candidate;
    uint8_t origin; /* the `enum entry_name_origin` to report if `candidate` is TITLE */
    bool is_named;
};

/* --- reducing text to the characters that names allow --- */

/* The unaccented ASCII letter for each character from U+00C0 to U+017F. */
static const char latin[] = "AAAAAAACEEEEIIIIDNOOOOO OUUUUYTsaaaaaaaceeeeiiiidnooooo ouuuuyty"
                            "AaAaAaCcCcCcCcDdDdEeEeEeEeEeGgGgGgGgHhHhIiIiIiIiIiIiJjKkkLlLlLlL"
                            "lLlNnNnNnnNnOoOoOoOoRrRrRrSsSsSsSsTtTtTtUuUuUuUuUuUuWwYyYZzZzZzs";
static_assert(sizeof(latin) - 1 == 0x180 - 0xC0, "one letter for each character");

/* Maps an `n`-byte character to one that is valid in names, to ' ' (a word break) or to NUL
 * (omit). */
static char reduce(const uint8_t *at, size_t n) {
    const unsigned c = n == 2 ? (at[0] & 0x1FU) << 6 | (at[1] & 0x3FU) : 0;
    const char alone[] = {(char)*at, '\0'};

    if (n == 1 && *at != '\'') {
        return (char)(*at == '\\' ? '/' : secret_name_is_valid(alone) ? *at : ' ');
    }
    if (c >= 0xC0 && c < 0x180) {
        return latin[c - 0xC0];
    }
    /* Apostrophes and combining accents do not separate words. */
    if (n == 1 || (c >= 0x300 && c < 0x370) || (n == 3 && memcmp(at, "\xE2\x80\x99", 3) == 0)) {
        return '\0';
    }
    return ' ';
}

/* Words are joined with `_` instead of `-`, because a name that ends with a hyphen and six
 * characters can be mistaken for the random suffix of an ARN. */
static void reduce_text(const char *text, size_t len, char out[PART_MAX + 1]) {
    size_t to = 0;
    bool has_gap = false;

    for (size_t from = 0, n; from < len && to + 2 <= PART_MAX; from += n) {
        char c;
        n = json_text_sequence((const uint8_t *)text + from, len - from);
        n = n == 0 ? 1 : n;
        c = reduce((const uint8_t *)text + from, n);
        if (c == ' ' || c == '\0' || (c == '/' && (to == 0 || out[to - 1] == '/'))) {
            has_gap = has_gap || c == ' ';
            continue;
        }
        if (has_gap && to > 0 && strchr("/_-", c) == NULL && strchr("/_-", out[to - 1]) == NULL) {
            out[to++] = '_';
        }
        out[to++] = c;
        has_gap = false;
    }
    out[to > 0 && out[to - 1] == '/' ? to - 1 : to] = '\0';
}

/* Only the host and the port are used: the rest of a URL may hold a password or a token. */
static void reduce_url(const char *url, char out[PART_MAX + 1]) {
    const char *scheme_end = strstr(url, "://");
    const char *host = scheme_end != NULL ? scheme_end + 3 : url;
    const char *at_sign = strrchr(host, '@');
    size_t len;

    if (at_sign != NULL && strcspn(host, ":@") < strcspn(host, "/?#")) {
        host = at_sign + 1;
    }
    len = strcspn(host, ":/?#,; \t\r\n");
    if (host[len] == ':') {
        const size_t n_digits = strspn(host + len + 1, "0123456789");
        len += strchr("/?#", host[len + 1 + n_digits]) != NULL ? 1 + n_digits : 0;
    }
    reduce_text(host, len, out);
}

static bool has_letter(const char *text) {
    while (*text != '\0' && isalpha((uint8_t)*text) == 0) {
        text++;
    }
    return *text != '\0';
}

struct parts {
    char group[PART_MAX + 1], title[PART_MAX + 1], user[PART_MAX + 1], host[PART_MAX + 1];
};

/* Fills parts->title for an entry whose title is missing or is not a valid name. */
static void derive_title(const char *title, struct parts *parts) {
    const size_t len = strlen(title);
    const char *scheme_end = strstr(title, "://");
    uint8_t hash[DIGEST_SIZE];

    if (scheme_end != NULL) {
        char label[2 * PART_MAX + 2], host[PART_MAX + 1];
        const char *url = scheme_end;
        while (url > title && url[-1] != ' ') {
            url--;
        }
        reduce_url(url, host);
        reduce_text(title, (size_t)(url - title), label);
        (void)snprintf(label + strlen(label), PART_MAX + 2, " %s", host);
        reduce_text(label, strlen(label), parts->title);
    } else {
        reduce_text(title, len, parts->title);
    }
    /* A title in a non-Latin script is not used if only its digits and punctuation are left. */
    if (parts->title[0] != '\0' &&
        (has_letter(parts->title) || json_text_characters(title, len) == (int64_t)len)) {
        return;
    }
    if (parts->host[0] != '\0') {
        memcpy(parts->title, parts->host, sizeof(parts->title));
    } else if (len > 0) {
        digest_sha256(title, len, hash);
        (void)snprintf(parts->title, sizeof(parts->title), "entry_%02x%02x%02x%02x", hash[0],
                       hash[1], hash[2], hash[3]);
    } else {
        (void)snprintf(parts->title, sizeof(parts->title), "%s",
                       parts->user[0] != '\0' ? parts->user : "untitled");
    }
}

/* Appends "/PART" unless `part` is empty or equals `title`. Returns the length since `from`. */
static uint16_t append_part(struct buf *text, size_t from, const char *part, const char *title) {
    if (part[0] != '\0' && strcmp(part, title) != 0) {
        buf_printf(text, "/%s", part);
    }
    return (uint16_t)(text->len - from);
}

void entry_names_add(struct entry_names *names, const struct entry_label *label) {
    const bool is_valid = secret_name_is_valid(label->title);
    struct entry entry = {.at = (uint32_t)names->text.len,
                          .origin = is_valid                  ? ENTRY_NAME_IS_TITLE
                                    : label->title[0] != '\0' ? ENTRY_NAME_FROM_TITLE
                                                              : ENTRY_NAME_UNTITLED};
    struct parts parts;
    const char *title = is_valid ? label->title : parts.title;

    reduce_text(label->group, strlen(label->group), parts.group);
    reduce_text(label->user, strlen(label->user), parts.user);
    reduce_url(label->url, parts.host);
    if (!is_valid) {
        derive_title(label->title, &parts);
    }
    if (parts.group[0] != '\0') {
        buf_printf(&names->text, "%s/", parts.group);
    }
    entry.title_at = (uint16_t)(names->text.len - entry.at);
    buf_append_str(&names->text, title);
    entry.title_end = (uint16_t)(names->text.len - entry.at);
    entry.user_end = append_part(&names->text, entry.at, parts.user, title);
    entry.host_end = append_part(&names->text, entry.at, parts.host, title);
    buf_append(&names->entries, &entry, sizeof(entry));
    wipe(&parts, sizeof(parts));
}

/* --- making names unique --- */

struct name {
    const char *text;
    size_t len;
};

static struct name name_of(const struct entry *entry) {
    const size_t ends[] = {entry->title_end, entry->title_end, entry->user_end, entry->host_end};
    const size_t from = entry->candidate == TITLE ? entry->title_at : 0;
    const size_t len = ends[entry->candidate] - from;
    /* Truncate a very long title in the longer name forms, to leave room for a numeric suffix. */
    const size_t max = entry->candidate == TITLE ? LIMIT_NAME : 4 * PART_MAX + 3;

    return (struct name){.text = entry->text + from, .len = len < max ? len : max};
}

static int compare_names(struct name a, struct name b) {
    const int order = memcmp(a.text, b.text, a.len < b.len ? a.len : b.len);

    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

static int compare_positions(const void *left, const void *right) {
    const struct entry *a = left, *b = right;

    return (a->at > b->at) - (a->at < b->at);
}

static int compare_entries(const void *left, const void *right) {
    const int order = compare_names(name_of(left), name_of(right));

    return order != 0 ? order : compare_positions(left, right);
}

static int compare_with_name(const void *name, const void *entry) {
    return compare_names(*(const struct name *)name, name_of(entry));
}

/* Proposes the name form `candidate` for each unnamed entry, and sorts all entries by name. */
static void propose(struct entry *entries, size_t n, enum candidate candidate) {
    for (size_t i = 0; i < n; i++) {
        entries[i].candidate = entries[i].is_named ? entries[i].candidate : (uint8_t)candidate;
    }
    qsort(entries, n, sizeof(*entries), compare_entries);
}

/* Returns the end of the run of entries that have the same name as entries[from]. */
static size_t end_of_run(const struct entry *entries, size_t n, size_t from) {
    size_t end = from + 1;

    while (end < n && compare_names(name_of(&entries[from]), name_of(&entries[end])) == 0) {
        end++;
    }
    return end;
}

/* Assigns each proposed name that is unique. If a title that is already a valid name collides only
 * with derived names, its entry keeps that name, for compatibility with version 0.2.0. Returns how
 * many entries remain unnamed. */
static size_t accept_unique(struct entry *entries, size_t n, enum candidate candidate) {
    size_t n_left = 0;

    for (size_t from = 0, end; from < n; from = end) {
        size_t n_titles = 0;
        end = end_of_run(entries, n, from);
        for (size_t i = from; candidate == TITLE && i < end; i++) {
            n_titles += entries[i].origin == ENTRY_NAME_IS_TITLE ? 1 : 0;
        }
        for (size_t i = from; i < end; i++) {
            entries[i].is_named = entries[i].is_named || end - from == 1 ||
                                  (n_titles == 1 && entries[i].origin == ENTRY_NAME_IS_TITLE);
            n_left += entries[i].is_named ? 0 : 1;
        }
    }
    return n_left;
}

static size_t write_name(const struct entry *entry, char out[LIMIT_NAME + 1]) {
    const struct name name = name_of(entry);

    memcpy(out, name.text, name.len);
    out[name.len] = '\0';
    if (entry->number > 0) {
        (void)snprintf(out + name.len, LIMIT_NAME + 1 - name.len, "_%u", entry->number);
    }
    return strlen(out);
}

/* Appends _1, _2, ... to the names that still collide, skipping numbers that yield a taken name. */
static void number_the_rest(struct entry *entries, size_t n) {
    char text[LIMIT_NAME + 1];

    propose(entries, n, WITH_USER);
    for (size_t from = 0, end; from < n; from = end) {
        uint32_t number = 0;
        end = end_of_run(entries, n, from);
        for (size_t i = from; i < end; i++) {
            while (!entries[i].is_named) {
                struct name name = {.text = text};
                entries[i].number = ++number;
                name.len = write_name(&entries[i], text);
                entries[i].is_named =
                    bsearch(&name, entries, n, sizeof(*entries), compare_with_name) == NULL;
            }
        }
    }
}

bool entry_names_assign(struct entry_names *names) {
    struct entry *entries = (void *)names->entries.data;
    const size_t n = names->entries.len / sizeof(*entries);
    size_t n_left = n;

    if (names->text.failed || names->entries.failed || n == 0) {
        return !names->text.failed && !names->entries.failed;
    }
    for (size_t i = 0; i < n; i++) {
        entries[i].text = (const char *)names->text.data + entries[i].at;
    }
    for (enum candidate candidate = TITLE; n_left > 0 && candidate <= WITH_HOST; candidate++) {
        propose(entries, n, candidate);
        n_left = accept_unique(entries, n, candidate);
    }
    if (n_left > 0) {
        number_the_rest(entries, n);
    }
    qsort(entries, n, sizeof(*entries), compare_positions);
    return true;
}

enum entry_name_origin entry_names_get(const struct entry_names *names, size_t index,
                                       char out[LIMIT_NAME + 1]) {
    const struct entry *entry;
    size_t len;

    CHECK(index < names->entries.len / sizeof(*entry));
    entry = (const struct entry *)(const void *)names->entries.data + index;
    len = write_name(entry, out);
    if (entry->number > 0) {
        return ENTRY_NAME_NUMBERED;
    }
    return len == (size_t)(entry->title_end - entry->title_at)
               ? (enum entry_name_origin)entry->origin
               : ENTRY_NAME_EXTENDED;
}

void entry_names_init(struct entry_names *names) {
    buf_init(&names->text, UINT32_MAX);
    buf_init(&names->entries, SIZE_MAX);
}

void entry_names_fini(struct entry_names *names) {
    buf_fini(&names->text);
    buf_fini(&names->entries);
}
