#include "server/config/settings.h"

#include "base/log.h"
#include "crypto/tls/tls_hosts.h"
#include "model/secret_id.h"
#include "net/outbound.h"
#include "net/proxy.h"
#include "net/public_urls.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool setting_address_is_valid(const char *value) {
    const char *colon = strrchr(value, ':');
    char *end;
    unsigned long port;

    if (colon == NULL || colon == value) {
        return false;
    }
    port = strtoul(colon + 1, &end, 10);
    return colon[1] != '\0' && *end == '\0' && port <= 65535;
}

void setting_drop_blanks(char *text) {
    size_t len = 0;

    for (const char *from = text; *from != '\0'; from++) {
        if (*from != ' ' && *from != '\t') {
            text[len++] = *from;
        }
    }
    text[len] = '\0';
}

/* Returns whether `text` starts with "ID=", as an entry of [raft] members does. */
static bool is_member(const char *text) {
    text += strspn(text, " \t");
    return *text != '=' && text[strspn(text, "0123456789abcdefABCDEF")] == '=';
}

static const char *copy(char *out, const char *value) {
    return snprintf(out, CONFIG_TEXT, "%s", value) < CONFIG_TEXT ? NULL : "too long";
}

static const char *read_text(struct reading *reading, const struct setting *setting,
                             const struct ini_setting *given, void *out) {
    return copy(out, given->value);
}

/* The entries of [raft] members are separated by ";", but the INI parser treats " ;" as the start
 * of a comment. Entries that the parser cut off in this way are recovered from `given->whole`. */
static const char *read_members(struct reading *reading, const struct setting *setting,
                                const struct ini_setting *given, void *out) {
    char *text = out;
    const char *rest = given->whole != NULL ? given->whole + strlen(given->value) : "";
    size_t len = (size_t)snprintf(text, CONFIG_TEXT, "%s", given->value);

    rest += strspn(rest, " \t");
    while (len < CONFIG_TEXT && *rest == ';' && is_member(rest + 1)) {
        const size_t entry = strcspn(rest + 1, ";") + 1;
        len += (size_t)snprintf(text + len, CONFIG_TEXT - len, "%.*s", (int)entry, rest);
        rest += entry;
    }
    setting_drop_blanks(text);
    return len < CONFIG_TEXT ? NULL : "too long";
}

/* Returns the length of a prefix such as "program:", or 0 if `value` has none. */
static size_t root_prefix(const char *value) {
    static const char *const kinds[] = {"passphrase:", "program:", "file:"};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strncmp(value, kinds[i], strlen(kinds[i])) == 0) {
            return strlen(kinds[i]);
        }
    }
    return 0;
}

/* Reads a value whose path starts at offset `from`. The prefix before the path is kept. */
static const char *read_path_from(const struct reading *reading, const struct ini_setting *given,
                                  size_t from, char *out) {
    const char *value = ini_file_path(reading->path, given, from);

    if (value == NULL) {
        return INI_FILE_UNCLEAR;
    }
    (void)snprintf(out, CONFIG_TEXT, "%.*s", (int)from, value);
    return ini_file_beside(reading->path, value + from, out + from, CONFIG_TEXT - from)
               ? NULL
               : "too long";
}

static const char *read_path(struct reading *reading, const struct setting *setting,
                             const struct ini_setting *given, void *out) {
    return read_path_from(reading, given, 0, out);
}

static const char *read_target(struct reading *reading, const struct setting *setting,
                               const struct ini_setting *given, void *out) {
    return strstr(given->value, "://") != NULL ? copy(out, given->value)
                                               : read_path_from(reading, given, 0, out);
}

/* Reads a path with an optional prefix, a PKCS#11 URI, or the name of a systemd credential. */
static const char *read_root(struct reading *reading, const struct setting *setting,
                             const struct ini_setting *given, void *out) {
    const char *value = given->value;

    if (strncmp(value, "pkcs11:", strlen("pkcs11:")) != 0 &&
        strncmp(value, "credential:", strlen("credential:")) != 0) {
        return read_path_from(reading, given, root_prefix(value), out);
    }
    if (given->whole == NULL || strchr(given->whole, '#') != NULL) {
        value = ini_file_path(reading->path, given, 0);
    }
    return value != NULL ? copy(out, value) : INI_FILE_UNCLEAR;
}

static const char *read_address(struct reading *reading, const struct setting *setting,
                                const struct ini_setting *given, void *out) {
    return setting_address_is_valid(given->value) ? copy(out, given->value) : "must be host:port";
}

static const char *read_listener(struct reading *reading, const struct setting *setting,
                                 const struct ini_setting *given, void *out) {
    if (strcmp(given->value, "-") == 0) {
        return copy(out, "");
    }
    return setting_address_is_valid(given->value) ? copy(out, given->value)
                                                  : "must be host:port, or -";
}

static const char *read_region(struct reading *reading, const struct setting *setting,
                               const struct ini_setting *given, void *out) {
    return region_name_is_valid(given->value) ? copy(out, given->value)
                                              : "must be a region name such as us-east-1";
}

static const char *read_networks(struct reading *reading, const struct setting *setting,
                                 const struct ini_setting *given, void *out) {
    return outbound_check(given->value, NULL) == OK
               ? copy(out, given->value)
               : "must be a comma-separated list of networks such as 10.0.0.0/8";
}

static const char *read_hosts(struct reading *reading, const struct setting *setting,
                              const struct ini_setting *given, void *out) {
    const char *rest = given->value, *host;
    size_t len;

    while (tls_hosts_next(&rest, &host, &len)) {
        if (!tls_host_is_valid(host, len)) {
            return "must be a comma-separated list of host names or addresses, without ports";
        }
    }
    return copy(out, given->value);
}

static const char *read_public_urls(struct reading *reading, const struct setting *setting,
                                    const struct ini_setting *given, void *out) {
    const char *why = public_urls_fault(given->value);

    return why != NULL ? why : copy(out, given->value);
}

static const char *read_proxy(struct reading *reading, const struct setting *setting,
                              const struct ini_setting *given, void *out) {
    const char *why = proxy_check_setting(given->value);

    return why != NULL ? why : copy(out, given->value);
}

static const char *read_accounts(struct reading *reading, const struct setting *setting,
                                 const struct ini_setting *given, void *out) {
    static const char why[] = "must be a comma-separated list of 12-digit accounts, or -";
    const char *at = given->value;

    while (strcmp(given->value, "-") != 0) {
        if (strspn(at, "0123456789") != LIMIT_ACCOUNT) {
            return why;
        }
        at += LIMIT_ACCOUNT;
        if (*at == '\0') {
            break;
        }
        at += *at == ',' ? 1 + strspn(at + 1, " ") : 0;
    }
    return copy(out, given->value);
}

static const char *read_level(struct reading *reading, const struct setting *setting,
                              const struct ini_setting *given, void *out) {
    enum log_level level;

    return log_level_parse(given->value, &level) == 0 ? copy(out, given->value)
                                                      : "must be debug, info, warn or error";
}

/* Requires a leading digit, because strtoll alone would also accept spaces and signs. */
static const char *read_number(struct reading *reading, const struct setting *setting,
                               const struct ini_setting *given, void *out) {
    const char *value = given->value;
    int64_t *number = out;
    char *end;

    errno = 0;
    *number = strtoll(value, &end, 10);
    if (*value >= '0' && *value <= '9' && *end == '\0' && errno == 0 && *number >= setting->least &&
        *number <= setting->most) {
        return NULL;
    }
    (void)snprintf(reading->why, sizeof(reading->why),
                   "must be a number from %" PRId64 " to %" PRId64, setting->least, setting->most);
    return reading->why;
}

static const char *read_word(struct reading *reading, const struct setting *setting,
                             const struct ini_setting *given, void *out) {
    const struct setting_type *type = setting->type;
    bool *is = out;

    *is = strcasecmp(given->value, type->yes) == 0;
    if (*is || strcasecmp(given->value, type->no) == 0) {
        return NULL;
    }
    (void)snprintf(reading->why, sizeof(reading->why), "must be %s", type->values);
    return reading->why;
}

static const struct setting_type type_text = {.read = read_text, .values = "text"};
static const struct setting_type type_url = {.read = read_text, .values = "URL"};
static const struct setting_type type_members = {.read = read_members, .values = "list of nodes"};
static const struct setting_type type_path = {
    .read = read_path, .values = "path", .needs_text = true, .is_path = true};
static const struct setting_type type_target = {
    .read = read_target, .values = "path or URL", .needs_text = true, .is_path = true};
static const struct setting_type type_root = {
    .read = read_root, .values = "path or source", .needs_text = true};
static const struct setting_type type_address = {
    .read = read_address, .values = "host:port", .needs_text = true};
static const struct setting_type type_listener = {.read = read_listener,
                                                  .values = "host:port or -"};
static const struct setting_type type_region = {
    .read = read_region, .values = "region name", .needs_text = true};
static const struct setting_type type_networks = {.read = read_networks,
                                                  .values = "list of networks"};
static const struct setting_type type_hosts = {.read = read_hosts, .values = "list of hosts"};
static const struct setting_type type_public_urls = {.read = read_public_urls,
                                                     .values = "list of URLs"};
static const struct setting_type type_proxy = {.read = read_proxy, .values = "URL, or environment"};
static const struct setting_type type_accounts = {.read = read_accounts,
                                                  .values = "list of accounts, or -"};
static const struct setting_type type_level = {.read = read_level,
                                               .values = "debug, info, warn or error"};
static const struct setting_type type_number = {.read = read_number};
static const struct setting_type type_flag = {
    .read = read_word, .values = "true or false", .yes = "true", .no = "false"};
static const struct setting_type type_consistency = {
    .read = read_word, .values = "linearizable or stale", .yes = "stale", .no = "linearizable"};
static const struct setting_type type_tls_version = {
    .read = read_word, .values = "1.2 or 1.3", .yes = "1.2", .no = "1.3"};
static const struct setting_type type_client_cert = {
    .read = read_word, .values = "required or optional", .yes = "optional", .no = "required"};
static const struct setting_type type_log_format = {
    .read = read_word, .values = "logfmt or json", .yes = "json", .no = "logfmt"};

const struct setting settings_table[] = {
#define ROW(kind_, section_, key_, member, change_, ...)                                           \
    {.kind = (kind_),                                                                              \
     .section = (section_),                                                                        \
     .key = (key_),                                                                                \
     .offset = offsetof(struct config, member),                                                    \
     .change = CHANGE_##change_,                                                                   \
     __VA_ARGS__},
#define T(section, key, member, of, text, change, words)                                           \
    ROW(SETTING_TEXT, section, key, member, change, .type = &type_##of, .initial = (text),         \
        .sentence = (words))
#define B(section, key, member, of, text, change, words)                                           \
    ROW(SETTING_BOOL, section, key, member, change, .type = &type_##of, .initial = (text),         \
        .sentence = (words))
#define NUMBER(kind, section, key, member, number, from, to, of, change, words)                    \
    ROW(kind, section, key, member, change, .type = &type_number, .usual = (number),               \
        .least = (from), .most = (to), .unit = (of), .sentence = (words))
#define N(...) NUMBER(SETTING_NUMBER, __VA_ARGS__)
#include "server/config/conf.def"
#undef T
#undef B
/* The description of each [throttle] setting, selected by the service column of throttle.def. */
#define RATE_OF_SECRETSMANAGER(...)    #__VA_ARGS__ "."
#define RATE_OF_STS(all)               "All operations of STS."
#define RATE_OF_IAM(all)               "All operations of IAM."
#define RATE_OF_KMS(all)               "All operations of KMS."
#define RATE_OF_SSM(all)               "GetParameter and GetParameters of SSM."
#define RATE_OF_ROLESANYWHERE(which)   RATE_OF_ANYWHERE_##which
#define RATE_OF_ANYWHERE_CreateSession "CreateSession of IAM Roles Anywhere."
#define RATE_OF_ANYWHERE_all           "The other operations of IAM Roles Anywhere."
#define RATE_OF_SIGNIN(all)            "The operations behind `aws login` and signing out."
#define RATE_OF_REDOUBT(all)           "All operations of administrators."
#define X(group, rate, service, ...)                                                               \
    N("throttle", #group, rates.group, (rate), 1, LIMIT_THROTTLE_RATE, "requests a second",        \
      SHARED, RATE_OF_##service(__VA_ARGS__))
#include "api/throttle.def"
#undef X
#define X(member, usual, most, unit, sentence)                                                     \
    NUMBER(SETTING_QUOTA, "quotas", #member, quotas.member, (usual), (usual), (most), unit,        \
           SHARED, sentence)
#include "base/quotas.def"
#undef X
#undef N
#undef NUMBER
#undef ROW
};

_Static_assert(ARRAY_LEN(settings_table) <= SETTINGS_MAX, "room for a flag for each setting");
const size_t settings_len = ARRAY_LEN(settings_table);

const struct setting *setting_find(const char *section, const char *key) {
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        if (strcmp(setting->section, section) == 0 && strcmp(setting->key, key) == 0) {
            return setting;
        }
    }
    return NULL;
}

struct setting_name setting_name(const struct setting *setting) {
    struct setting_name name;

    (void)snprintf(name.text, sizeof(name.text), "%s.%s", setting->section, setting->key);
    return name;
}

const struct setting *setting_find_name(const char *name) {
    for (size_t i = 0; i < settings_len; i++) {
        if (strcmp(setting_name(&settings_table[i]).text, name) == 0) {
            return &settings_table[i];
        }
    }
    return NULL;
}

bool setting_is_required(const struct setting *setting) {
    return setting->initial != NULL && setting->initial[0] == '\0';
}

bool setting_is_optional(const struct setting *setting) {
    return setting->initial != NULL &&
           (strcmp(setting->initial, "-") == 0 || strcmp(setting->initial, "~") == 0);
}

union value {
    char text[CONFIG_TEXT];
    bool is;
    int64_t number;
};

static void load(const struct setting *setting, const struct config *config, union value *ret) {
    const void *member = (const char *)config + setting->offset;

    memset(ret, 0, sizeof(*ret));
    switch (setting->kind) {
    case SETTING_TEXT:
        (void)snprintf(ret->text, sizeof(ret->text), "%s", (const char *)member);
        break;
    case SETTING_BOOL:
        ret->is = *(const bool *)member;
        break;
    case SETTING_NUMBER:
        ret->number = *(const int64_t *)member;
        break;
    case SETTING_QUOTA:
        ret->number = *(const _Atomic int64_t *)member;
        break;
    }
}

static void store(const struct setting *setting, const union value *value, struct config *config) {
    void *member = (char *)config + setting->offset;

    switch (setting->kind) {
    case SETTING_TEXT:
        memcpy(member, value->text, sizeof(value->text));
        break;
    case SETTING_BOOL:
        *(bool *)member = value->is;
        break;
    case SETTING_NUMBER:
        *(int64_t *)member = value->number;
        break;
    case SETTING_QUOTA:
        *(_Atomic int64_t *)member = value->number;
        break;
    }
}

const char *setting_read(const struct setting *setting, struct reading *reading,
                         const struct ini_setting *given, struct config *config) {
    union value value = {.text = ""};
    const char *why = setting->type->read(reading, setting, given, &value);

    if (why == NULL) {
        store(setting, &value, config);
    }
    return why;
}

void setting_set_default(const struct setting *setting, struct config *config) {
    const struct ini_setting usual = {.value = setting->initial};
    struct reading reading = {.path = ""};

    if (setting->initial == NULL) {
        store(setting, &(union value){.number = setting->usual}, config);
    } else if (!setting_is_optional(setting) && !setting_is_required(setting)) {
        CHECK(setting_read(setting, &reading, &usual, config) == NULL);
    } else {
        store(setting, &(union value){.text = ""}, config);
    }
}

const char *setting_text(const struct setting *setting, const struct config *config,
                         char out[CONFIG_TEXT]) {
    union value value;

    load(setting, config, &value);
    if (setting->kind == SETTING_TEXT) {
        const bool is_off = setting->type == &type_listener && value.text[0] == '\0';

        (void)copy(out, is_off ? "-" : value.text);
    } else if (setting->kind == SETTING_BOOL) {
        (void)copy(out, value.is ? setting->type->yes : setting->type->no);
    } else {
        (void)snprintf(out, CONFIG_TEXT, "%" PRId64, value.number);
    }
    return out;
}

enum setting_verdict setting_compare(const struct setting *setting, const struct config *running,
                                     const struct config *wanted) {
    union value before, after;

    load(setting, running, &before);
    load(setting, wanted, &after);
    if (memcmp(before.text, after.text, sizeof(before.text)) == 0) {
        return SETTING_SAME;
    }
    if (setting->change == CHANGE_MOVE) {
        return before.text[0] != '\0' && after.text[0] != '\0' ? SETTING_TAKEN : SETTING_WAITS;
    }
    return setting->change == CHANGE_RESTART ? SETTING_WAITS : SETTING_TAKEN;
}

void setting_copy(const struct setting *setting, const struct config *from, struct config *to) {
    union value value;

    load(setting, from, &value);
    store(setting, &value, to);
    to->sources[setting - settings_table] = from->sources[setting - settings_table];
}

enum { NAME_MOST = 31, TYPOS_MOST = 2 };

static size_t smaller(size_t a, size_t b) {
    return a < b ? a : b;
}

/* Returns the Damerau-Levenshtein distance. Ignores case, and treats "-" as "_". */
static size_t typos(const char *typed, const char *name) {
    const size_t n = strlen(typed), m = strlen(name);
    size_t cost[NAME_MOST + 1][NAME_MOST + 1];
    char word[NAME_MOST];

    if (n > NAME_MOST || m > NAME_MOST) {
        return NAME_MOST;
    }
    for (size_t i = 0; i < n; i++) {
        word[i] = (char)(typed[i] == '-' ? '_' : tolower((unsigned char)typed[i]));
    }
    for (size_t i = 0; i <= n; i++) {
        for (size_t j = 0; j <= m; j++) {
            if (i == 0 || j == 0) {
                cost[i][j] = i + j;
                continue;
            }
            cost[i][j] = smaller(smaller(cost[i - 1][j], cost[i][j - 1]) + 1,
                                 cost[i - 1][j - 1] + (word[i - 1] != name[j - 1] ? 1 : 0));
            if (i > 1 && j > 1 && word[i - 1] == name[j - 2] && word[i - 2] == name[j - 1]) {
                cost[i][j] = smaller(cost[i][j], cost[i - 2][j - 2] + 1);
            }
        }
    }
    return cost[n][m];
}

/* Returns whether `typed` is a leading or trailing part of `name`, as "cert" is of "tls_cert". */
static bool is_part_of(const char *typed, const char *name) {
    const size_t n = strlen(typed), m = strlen(name);

    return n < m && ((strncmp(name, typed, n) == 0 && name[n] == '_') ||
                     (strcmp(name + m - n, typed) == 0 && name[m - n - 1] == '_'));
}

bool setting_name_is_near(const char *typed, const char *name) {
    return typos(typed, name) <= smaller(TYPOS_MOST, strlen(name) / 3);
}

const struct setting *setting_nearest(const char *section, const char *key) {
    const struct setting *nearest = NULL;
    size_t least = SIZE_MAX;

    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        const bool is_here = setting_name_is_near(section, setting->section);
        size_t cost = smaller(typos(key, setting->key), TYPOS_MOST + 1);
        if (!setting_name_is_near(key, setting->key) &&
            !(is_here && is_part_of(key, setting->key))) {
            continue;
        }
        cost += is_here ? typos(section, setting->section) : NAME_MOST;
        if (cost < least) {
            least = cost;
            nearest = setting;
        }
    }
    return nearest;
}
