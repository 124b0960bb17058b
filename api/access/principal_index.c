#include "api/access/principal_index.h"

#include "model/policy_pattern.h"
#include "storage/directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* These limits bound the time that one lookup can take. */
enum {
    NAMES_MAX = 40000, /* each user or role takes two names: its ARN and its id */
    BYTES_MAX = 32 * 1024 * 1024,
    CANDIDATES_MAX = 1000, /* a wildcard pattern is compared with at most this many names */
};

static void add_name(struct principal_index *index, const char *name) {
    if (name != NULL) {
        index->names[index->n++] = name;
    }
}

static void add_identity(struct principal_index *index, const char *kind, const char *account,
                         const char *path, const char *name, const char *id) {
    add_name(index, arena_printf(&index->arena, "iam::%s:%s%s%s", account, kind,
                                 path != NULL ? path : "/", name));
    add_name(index, id != NULL ? arena_strdup(&index->arena, id) : NULL);
}

static bool add_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct principal_index *index = arg;
    const Redoubt__User *user = entry->user;
    const Redoubt__Role *role = entry->role;

    if (index->n + 2 > NAMES_MAX) {
        index->is_partial = true;
    } else if (strncmp(name, "user/", strlen("user/")) == 0) {
        add_identity(index, "user", user->account, user->path, user->name, user->id);
    } else if (strncmp(name, "role/", strlen("role/")) == 0) {
        add_identity(index, "role", role->account, role->path, role->name, role->id);
    } else {
        add_name(index, arena_printf(&index->arena, "iam::%s:root", entry->account->id));
    }
    return !index->is_partial;
}

static int compare_names(const void *a, const void *b) {
    return strcasecmp(*(const char *const *)a, *(const char *const *)b);
}

/* Loads the index on first use. Returns false if the index is incomplete. */
static bool load(struct principal_index *index, const struct view *view) {
    static const char *const prefixes[] = {"account/", "role/", "user/"};

    if (!index->is_loaded) {
        index->is_loaded = true;
        arena_init(&index->arena, BYTES_MAX);
        index->names = (const char **)arena_alloc(&index->arena, NAMES_MAX * sizeof(char *));
        for (size_t i = 0; index->names != NULL && index->code == OK && i < ARRAY_LEN(prefixes);
             i++) {
            index->code = view_each_directory_entry(view, prefixes[i], "", add_entry, index);
        }
        if (index->arena.failed || index->names == NULL) {
            index->code = ERR_NO_MEMORY;
        } else {
            qsort((void *)index->names, index->n, sizeof(*index->names), compare_names);
        }
    }
    return index->code == OK && !index->is_partial;
}

void principal_index_fini(struct principal_index *index) {
    if (index->is_loaded) {
        arena_fini(&index->arena);
    }
}

static size_t lower_bound(const struct principal_index *index, const char *text, size_t len) {
    size_t low = 0;
    size_t high = index->n;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (strncasecmp(index->names[middle], text, len) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool principal_index_matches(struct principal_index *index, const struct view *view,
                             const char *pattern) {
    const size_t fixed = strcspn(pattern, "*?");

    if (!load(index, view)) {
        return true;
    }
    const size_t first = lower_bound(index, pattern, fixed);
    for (size_t i = first; i < index->n && strncasecmp(index->names[i], pattern, fixed) == 0; i++) {
        if (i - first == CANDIDATES_MAX || policy_pattern_matches(pattern, index->names[i], true)) {
            return true;
        }
    }
    return false;
}

bool principal_index_has_account(struct principal_index *index, const struct view *view,
                                 const char *account) {
    char pattern[sizeof("iam:::*") + LIMIT_ACCOUNT];

    (void)snprintf(pattern, sizeof(pattern), "iam::%s:*", account);
    return (index->credentials != NULL && credentials_have_account(index->credentials, account)) ||
           principal_index_matches(index, view, pattern);
}
