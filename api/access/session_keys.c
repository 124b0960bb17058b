#include "api/access/session_keys.h"

#include "base/limits.h"
#include "state/commands/command.h"
#include "storage/directory.h"

#include <stdio.h>
#include <string.h>

enum {
    KEYS_MAX = 8, /* there are two or three; more would go a few at a time */
    DAY_MS = 86400000,
    /* From when a key has a successor until nothing that it sealed lives. */
    LINGER_MS = LIMIT_SESSION_KEY_SETTLES_MS + LIMIT_SESSION_S * 1000 + 3600 * 1000,
};

struct row {
    uint32_t number;
    int64_t created_ms;
    uint64_t revision;
};

struct keys {
    struct row rows[KEYS_MAX];
    size_t n;
    struct row newest; /* number 0: there is none */
};

static bool note(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct keys *keys = arg;
    const struct row row = {entry->session_key->number, entry->session_key->created_ms,
                            entry->revision};

    (void)name;
    if (row.number > keys->newest.number) {
        keys->newest = row;
    }
    if (keys->n < KEYS_MAX) {
        keys->rows[keys->n++] = row;
    }
    return true;
}

static enum errc read_keys(const struct view *view, struct keys *ret) {
    struct directory_name prefix;

    memset(ret, 0, sizeof(*ret));
    CHECK(directory_prefix(&prefix, DIRECTORY_SESSION_KEY, ""));
    return view_each_directory_entry(view, prefix.text, "", note, ret);
}

bool session_keys_exist(const struct view *view) {
    struct keys keys;

    return read_keys(view, &keys) == OK && keys.n > 0;
}

/* Sealed under this region's root key, as every region keeps it under its own. */
static enum errc seal_new(const struct session_keys_maker *maker, uint32_t number,
                          struct buf *out) {
    struct secret secret;
    char digits[16];
    enum errc code;

    if (!secret_init(&secret, KEYRING_KEY)) {
        return ERR_NO_MEMORY;
    }
    world_random(maker->world, secret.data, secret.len);
    (void)snprintf(digits, sizeof(digits), "%u", (unsigned)number);
    code = keyring_seal_own(maker->keyring, "session key", digits, &secret, out);
    secret_fini(&secret);
    return code;
}

/* The rows of one command, on the stack. */
struct draft {
    Redoubt__DirectoryChange change;
    Redoubt__DirectoryExpected expected[KEYS_MAX + 1];
    Redoubt__DirectoryExpected *expected_at[KEYS_MAX + 1];
    struct directory_name names[KEYS_MAX + 1];
    char *deletes[KEYS_MAX];
    Redoubt__SessionKey key;
    Redoubt__DirectoryEntry entry;
    Redoubt__DirectoryEntry *puts[1];
};

/* The entry's name, which the command rests on. */
static char *expect(struct draft *draft, uint32_t number, const uint64_t *revision) {
    size_t i = draft->change.n_expected++;
    Redoubt__DirectoryExpected *expected = &draft->expected[i];
    char digits[16];

    (void)snprintf(digits, sizeof(digits), "%u", (unsigned)number);
    CHECK(directory_name(&draft->names[i], DIRECTORY_SESSION_KEY, "", digits));
    redoubt__directory_expected__init(expected);
    expected->name = draft->names[i].text;
    expected->has_revision = revision != NULL;
    expected->revision = revision != NULL ? *revision : 0;
    draft->expected_at[i] = expected;
    return expected->name;
}

static void draft_init(struct draft *draft, int64_t now_ms) {
    redoubt__directory_change__init(&draft->change);
    redoubt__session_key__init(&draft->key);
    redoubt__directory_entry__init(&draft->entry);
    draft->change.has_now_ms = true;
    draft->change.now_ms = now_ms;
    draft->change.expected = draft->expected_at;
    draft->change.deletes = draft->deletes;
    draft->change.puts = draft->puts;
}

static void draft_delete(struct draft *draft, const struct row *row) {
    draft->deletes[draft->change.n_deletes++] = expect(draft, row->number, &row->revision);
}

/* A key is done with when its successor has been there for so long. */
static bool is_done_with(const struct keys *keys, const struct row *row, int64_t now_ms) {
    int64_t succeeded_ms = INT64_MAX;

    for (size_t i = 0; i < keys->n; i++) {
        const struct row *other = &keys->rows[i];
        if (other->number > row->number && other->created_ms < succeeded_ms) {
            succeeded_ms = other->created_ms;
        }
    }
    return succeeded_ms <= now_ms - LINGER_MS;
}

static void draft_put(struct draft *draft, uint32_t number, const struct buf *sealed,
                      int64_t now_ms) {
    draft->key.has_number = true;
    draft->key.number = number;
    draft->key.has_created_ms = true;
    draft->key.created_ms = now_ms;
    draft->key.has_secret = true;
    draft->key.secret = (ProtobufCBinaryData){sealed->len, sealed->data};
    draft->entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY;
    draft->entry.session_key = &draft->key;
    draft->puts[draft->change.n_puts++] = &draft->entry;
    (void)expect(draft, number, NULL);
}

/* Only the home changes the keys. A new region is its own home until it follows its setting. It
 * must create no key in that time, because the first copy would replace the key and end its
 * sessions. */
static enum errc may_change(const struct session_keys_maker *maker, const struct view *view,
                            bool *ret) {
    const char *region = maker->region;
    const char *setting = maker->identity_home;
    Redoubt__Directory *head = NULL;
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    if (code == OK) {
        code = view_directory(view, &head);
    }
    const bool is_home = head == NULL ? setting == NULL || strcmp(setting, region) == 0
                                      : strcmp(head->home, region) == 0 &&
                                            !directory_awaits_setting(head, region, setting);

    *ret = code == OK && level > 0 && is_home;
    redoubt__directory__free_unpacked(head, NULL);
    return code;
}

static bool is_old(const struct row *newest, int64_t now_ms) {
    return newest->number == 0 || newest->created_ms > now_ms + LIMIT_FUTURE_MS ||
           newest->created_ms <= now_ms - (int64_t)LIMIT_SESSION_KEY_DAYS * DAY_MS;
}

static enum errc propose(const struct session_keys_maker *maker, const struct view *view,
                         int64_t now_ms, bool replace, struct proposal **ret) {
    struct draft draft;
    struct keys keys;
    struct buf sealed;
    bool may = false;
    enum errc code = read_keys(view, &keys);

    *ret = NULL;
    if (code == OK) {
        code = may_change(maker, view, &may);
    }
    if (code != OK || !may) {
        return code;
    }
    buf_init(&sealed, LIMIT_DIRECTORY_ENTRY);
    draft_init(&draft, now_ms);
    for (size_t i = 0; i < keys.n; i++) {
        if (replace || is_done_with(&keys, &keys.rows[i], now_ms)) {
            draft_delete(&draft, &keys.rows[i]);
        }
    }
    if (replace || is_old(&keys.newest, now_ms)) {
        code = seal_new(maker, keys.newest.number + 1, &sealed);
        draft_put(&draft, keys.newest.number + 1, &sealed, now_ms);
    }
    if (code == OK && draft.change.n_expected > 0) {
        *ret = proposal_new(COMMAND_DIRECTORY_CHANGE, &draft.change.base);
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    buf_fini(&sealed);
    return code;
}

enum errc session_keys_propose(const struct session_keys_maker *maker, const struct view *view,
                               int64_t now_ms, struct proposal **ret) {
    return propose(maker, view, now_ms, false, ret);
}

enum errc session_keys_replace(const struct session_keys_maker *maker, const struct view *view,
                               int64_t now_ms, struct proposal **ret) {
    return propose(maker, view, now_ms, true, ret);
}
