#include "server/config/function_file.h"

#include "base/ini_file.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What a section may say, and of which way that is. */
enum known_key {
    KEY_LAMBDA,
    KEY_WEBHOOK,
    KEY_PROGRAM,
    KEY_CREDENTIALS,
    KEY_KEY,
    KEY_USER,
    KEY_TIMEOUT,
    KEY_ACCOUNTS,
    KEYS
};
static const char *const names[KEYS] = {"lambda", "webhook", "program", "credentials",
                                        "key",    "user",    "timeout", "accounts"};

struct listing {
    const char *path;
    struct function_file *file;
    unsigned seen[LIMIT_FUNCTIONS]; /* bits by known_key, of each function */
};

static bool has(unsigned seen, enum known_key key) {
    return (seen & 1U << key) != 0;
}

/* The section's, which may go on after others. NULL: too many, or no memory. */
static struct function_setting *find_or_add(struct function_file *file, const char *name) {
    struct function_setting *more;

    for (size_t i = 0; i < file->n; i++) {
        if (strcmp(file->listed[i].name, name) == 0) {
            return &file->listed[i];
        }
    }
    more = file->n < LIMIT_FUNCTIONS
               ? reallocarray(file->listed, file->n + 1, sizeof(*file->listed))
               : NULL;
    if (more == NULL) {
        return NULL;
    }
    file->listed = more;
    more += file->n++;
    memset(more, 0, sizeof(*more));
    (void)snprintf(more->name, sizeof(more->name), "%s", name);
    return more;
}

static bool read_seconds(const char *value, unsigned *ret) {
    char *end;
    const unsigned long seconds = strtoul(value, &end, 10);

    *ret = (unsigned)seconds;
    return *value >= '0' && *value <= '9' && *end == '\0' && seconds >= 1 &&
           seconds <= LIMIT_FUNCTION_S_MOST;
}

/* Numbers of accounts, with commas or blanks between them; kept with a blank between. */
static bool read_accounts(const char *value, char *out, size_t room) {
    static const char between[] = ", \t";
    size_t len = 0;

    for (value += strspn(value, between); *value != '\0'; value += strspn(value, between)) {
        char account[LIMIT_ACCOUNT + 2];
        (void)snprintf(account, sizeof(account), "%.*s", (int)strcspn(value, between), value);
        if (!account_is_valid(account) || len + LIMIT_ACCOUNT + 2 > room) {
            return false;
        }
        len += (size_t)snprintf(out + len, room - len, "%s%s", len > 0 ? " " : "", account);
        value += LIMIT_ACCOUNT;
    }
    return len > 0;
}

static bool copy(char *out, size_t room, const char *value) {
    return value[0] != '\0' && snprintf(out, room, "%s", value) < (int)room;
}

static bool set(const char *path, struct function_setting *setting, enum known_key key,
                const char *value) {
    switch (key) {
    case KEY_LAMBDA:
        setting->way = FUNCTION_LAMBDA;
        return copy(setting->target, sizeof(setting->target), value);
    case KEY_WEBHOOK:
        setting->way = FUNCTION_WEBHOOK;
        return copy(setting->target, sizeof(setting->target), value);
    case KEY_PROGRAM:
        setting->way = FUNCTION_PROGRAM;
        return ini_file_beside(path, value, setting->target, sizeof(setting->target));
    case KEY_CREDENTIALS:
    case KEY_KEY:
        return ini_file_beside(path, value, setting->key, sizeof(setting->key));
    case KEY_USER:
        return copy(setting->user, sizeof(setting->user), value);
    case KEY_TIMEOUT:
        return read_seconds(value, &setting->timeout_s);
    case KEY_ACCOUNTS:
        return read_accounts(value, setting->accounts, sizeof(setting->accounts));
    case KEYS:
        break;
    }
    return false;
}

static enum errc on_setting(void *arg, const struct ini_setting *given, struct err *err) {
    struct listing *listing = arg;
    struct function_setting *setting;
    unsigned *seen, key = 0;
    const char *value;
    bool is_path;

    if (given->section[0] == '\0' || strlen(given->section) > LIMIT_FUNCTION_ARN) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s: this setting must follow the [section] header of a function",
                       given->key);
    }
    while (key < KEYS && strcmp(names[key], given->key) != 0) {
        key++;
    }
    if (key == KEYS) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: no such setting", given->section,
                       given->key);
    }
    setting = find_or_add(listing->file, given->section);
    if (setting == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "more than %d functions", LIMIT_FUNCTIONS);
    }
    is_path = key == KEY_PROGRAM || key == KEY_CREDENTIALS || key == KEY_KEY;
    seen = &listing->seen[setting - listing->file->listed];
    if (has(*seen, key)) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: is given twice", given->section,
                       given->key);
    }
    *seen |= 1U << key;
    value = is_path ? ini_file_path(listing->path, given, 0) : given->value;
    if (value == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: " INI_FILE_UNCLEAR, given->section,
                       given->key);
    }
    return set(listing->path, setting, key, value)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "[%s] %s: the value is invalid or out of range", given->section,
                         given->key);
}

/* NULL, or what is wrong with a section as a whole. */
static const char *complain(unsigned seen) {
    const int ways = has(seen, KEY_LAMBDA) + has(seen, KEY_WEBHOOK) + has(seen, KEY_PROGRAM);

    if (ways != 1) {
        return "must have exactly one of lambda, webhook and program";
    }
    if (has(seen, KEY_CREDENTIALS) && !has(seen, KEY_LAMBDA)) {
        return "credentials can be set only together with lambda";
    }
    if (has(seen, KEY_KEY) != has(seen, KEY_WEBHOOK)) {
        return "webhook and key must be set together";
    }
    return has(seen, KEY_USER) != has(seen, KEY_PROGRAM) ? "program and user must be set together"
                                                         : NULL;
}

static enum errc check(const struct listing *listing, struct err *err) {
    for (size_t i = 0; i < listing->file->n; i++) {
        const char *why = complain(listing->seen[i]);
        if (why != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER, "%s: [%s]: %s", listing->path,
                           listing->file->listed[i].name, why);
        }
    }
    return OK;
}

enum errc function_file_load(const char *path, struct function_file *ret, struct err *err) {
    struct listing listing = {.path = path, .file = ret};
    enum errc code = OK;

    *ret = (struct function_file){.n = 0};
    if (path[0] != '\0') {
        code = ini_file_read(path, on_setting, &listing, err);
        code = code == OK ? check(&listing, err) : code;
    }
    if (code != OK) {
        function_file_free(ret);
    }
    return code;
}

void function_file_free(struct function_file *file) {
    free(file->listed);
    *file = (struct function_file){.n = 0};
}
