#include "server/config/stored_settings.h"

#include "api/public_endpoint.h"
#include "audit/sinks.h"
#include "backup/target/s3_place.h"
#include "base/folder.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls.h"
#include "server/config/plain_url.h"
#include "server/config/renewed_files.h"
#include "server/config/settings.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Each line of the cache is "SOURCE NAME VALUE", in which SOURCE is "all" or "region". */
#define CACHE     "stored-settings"
/* This empty file marks a restored copy of another deployment. */
#define COPY_MARK "restored-copy"

enum { CACHE_MAX = SETTINGS_MAX * (CONFIG_TEXT + 2 * SETTING_NAME) };

/* An empty value stands for the default. Returns NULL, or the reason why the value is invalid. */
static const char *take(struct config *config, const struct setting *setting, const char *value,
                        enum setting_source source, struct reading *reading) {
    const struct ini_setting given = {
        .section = setting->section, .key = setting->key, .value = value};
    const char *why = NULL;

    setting_set_default(setting, config);
    if (value[0] != '\0') {
        why = setting_read(setting, reading, &given, config);
    }
    if (why == NULL && setting == setting_find_name(SETTING_PUBLIC_URL)) {
        why = plain_url_fault(config, value);
        if (why != NULL) {
            setting_set_default(setting, config);
        }
    }
    config->sources[setting - settings_table] = why == NULL ? source : SOURCE_INVALID;
    return why;
}

static bool follows(const struct config *config, const struct setting *setting) {
    return setting->change == CHANGE_SHARED &&
           config->sources[setting - settings_table] != SOURCE_FILE;
}

static bool is_stored(enum setting_source source) {
    return source == SOURCE_ALL || source == SOURCE_REGION;
}

bool stored_settings_are_used(const struct config *config) {
    for (size_t i = 0; i < settings_len; i++) {
        if (is_stored(config->sources[i])) {
            return true;
        }
    }
    return false;
}

bool stored_settings_name_credentials(const struct config *config) {
    return is_stored(config->sources[setting_find("backup", "credentials") - settings_table]);
}

void stored_settings_drop(struct config *config) {
    for (size_t i = 0; i < settings_len; i++) {
        if (follows(config, &settings_table[i]) && config->sources[i] != SOURCE_DEFAULT) {
            setting_set_default(&settings_table[i], config);
            config->sources[i] = SOURCE_DEFAULT;
        }
    }
}

void stored_settings_merge(struct config *config, const struct shared_settings *stored) {
    struct reading reading = {.path = ""};

    stored_settings_drop(config);
    for (size_t i = 0; config->follows_shared && i < settings_len; i++) {
        const struct setting_name name = setting_name(&settings_table[i]);
        const char *value = shared_settings_find(stored, name.text);

        if (value != NULL && follows(config, &settings_table[i])) {
            (void)take(config, &settings_table[i], value,
                       settings_entry_find(stored->of_region, name.text) != NULL ? SOURCE_REGION
                                                                                 : SOURCE_ALL,
                       &reading);
        }
    }
}

/* --- the cache --- */

static bool read_cache(const struct config *config, char path[PATH_MAX], struct secret *ret) {
    return folder_path(path, config->data, CACHE, NULL, NULL) == OK &&
           key_file_read_bytes(path, KEY_FILE_PUBLIC, CACHE_MAX, ret, NULL) == OK;
}

void stored_settings_load(struct config *config) {
    AUTO(secret_fini) struct secret content = {NULL, 0};
    struct reading reading = {.path = ""};
    char path[PATH_MAX];

    if (config->sources[setting_find("node", "shared_settings") - settings_table] != SOURCE_FILE &&
        folder_path(path, config->data, COPY_MARK, NULL, NULL) == OK && access(path, F_OK) == 0) {
        config->follows_shared = false;
    }
    if (!config->follows_shared || config->data[0] == '\0' || !read_cache(config, path, &content) ||
        content.len == 0) {
        return;
    }
    content.data[content.len - 1] = '\0';
    for (char *rest = (char *)content.data; rest != NULL;) {
        char *value = strsep(&rest, "\n");
        const char *source = strsep(&value, " ");
        const char *name = strsep(&value, " ");
        const struct setting *setting = value != NULL ? setting_find_name(name) : NULL;

        if (setting != NULL && follows(config, setting)) {
            (void)take(config, setting, value,
                       strcmp(source, SETTINGS_OF_ALL) == 0 ? SOURCE_ALL : SOURCE_REGION, &reading);
        }
    }
}

enum errc stored_settings_save(const struct config *config, struct err *err) {
    AUTO(secret_fini) struct secret former = {NULL, 0};
    AUTO(buf_fini) struct buf text;
    char path[PATH_MAX] = "", value[CONFIG_TEXT];

    buf_init(&text, CACHE_MAX);
    for (size_t i = 0; i < settings_len; i++) {
        if (is_stored(config->sources[i])) {
            buf_printf(&text, "%s %s %s\n",
                       config->sources[i] == SOURCE_ALL ? SETTINGS_OF_ALL : "region",
                       setting_name(&settings_table[i]).text,
                       setting_text(&settings_table[i], config, value));
        }
    }
    (void)read_cache(config, path, &former);
    if (text.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (text.len == former.len &&
        (text.len == 0 || memcmp(text.data, former.data, text.len) == 0)) {
        return OK;
    }
    return key_file_replace(path, KEY_FILE_PRIVATE, text.len > 0 ? (const void *)text.data : "",
                            text.len, err);
}

/* --- a restored store --- */

static bool is_of(const Redoubt__DirectoryEntry *entry, const char *authority) {
    return entry != NULL &&
           strcmp(entry->settings->authority != NULL ? entry->settings->authority : "",
                  authority) == 0;
}

/* One entry with this authority is enough, because the other may precede its replacement. */
static bool has_authority(const struct shared_settings *stored, const char *path) {
    char authority[65] = "";

    return (tls_fingerprint(path, authority, NULL) == OK || path[0] == '\0') &&
           (is_of(stored->of_all, authority) || is_of(stored->of_region, authority));
}

enum errc stored_settings_restore(const struct config *config, struct engine *engine,
                                  bool *ret_is_copy, struct err *err) {
    AUTO(shared_settings_fini) struct shared_settings stored = {.of_all = NULL};
    struct view *view = view_new(engine);
    enum errc code =
        view != NULL ? shared_settings_read(view, config->region, &stored) : ERR_NO_MEMORY;
    char path[PATH_MAX], former[CONFIG_TEXT + sizeof(RENEWED_FORMER)];

    view_free(view);
    code =
        code == OK ? folder_path(path, config->data, COPY_MARK, NULL, err) : err_default(err, code);
    if (code != OK) {
        return code;
    }
    /* The backup may precede `redoubt rekey` or `redoubt rekey files`. */
    (void)snprintf(former, sizeof(former), "%s" RENEWED_FORMER, config->authority.configured);
    const bool is_own = has_authority(&stored, config->peer_ca) ||
                        has_authority(&stored, config->authority.configured) ||
                        has_authority(&stored, former);

    *ret_is_copy = !is_own && (stored.of_all != NULL || stored.of_region != NULL);
    if (!*ret_is_copy) {
        (void)unlink(path);
    }
    return *ret_is_copy ? key_file_replace(path, KEY_FILE_PRIVATE, "", 0, err) : OK;
}

/* --- checking a new value --- */

static enum errc refuse_name(const char *name, struct err *err) {
    const char *dot = strchr(name, '.');
    char section[SETTING_NAME];

    (void)snprintf(section, sizeof(section), "%.*s", dot != NULL ? (int)(dot - name) : 0, name);
    const struct setting *meant = setting_nearest(section, dot != NULL ? dot + 1 : name);

    return meant != NULL
               ? err_set(err, ERR_INVALID_PARAMETER, "There is no setting %.64s. Did you mean %s?",
                         name, setting_name(meant).text)
               : err_set(err, ERR_INVALID_PARAMETER,
                         "There is no setting %.64s. Write a name such as backup.target. "
                         "`redoubt config show --all` lists the names.",
                         name);
}

/* Looks at every URL in the value, because a target has a second one in endpoint=. A password can
 * contain '/', and then looks like a port and a path, so a ':' and any later '@' count as one. */
static bool has_user_or_password(const char *value) {
    for (const char *at = strstr(value, "://"); at != NULL; at = strstr(at, "://")) {
        at += strlen("://");
        const char *end = at + strcspn(at, "/?@");
        const char *bracket = at[0] == '[' ? memchr(at, ']', (size_t)(end - at)) : NULL;
        const char *from = bracket != NULL ? bracket : at;

        if (*end == '@' ||
            (memchr(from, ':', (size_t)(end - from)) != NULL && strchr(end, '@') != NULL)) {
            return true;
        }
    }
    return false;
}

/* Returns NULL, or why a value that a file could have must not be stored. */
static const char *find_objection(const struct setting *setting, const char *value) {
    const char *scheme = strstr(value, "://");

    for (const char *at = value; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return "must not contain a control character";
        }
    }
    if (has_user_or_password(value)) {
        return "must not contain a user or a password, because stored settings are not secret. "
               "Put such a URL into the nodes' files. Write any other '@' as %40";
    }
    return setting->type->is_path && scheme == NULL && value[0] != '\0' && value[0] != '/'
               ? "must be an absolute path"
               : NULL;
}

/* The form of a bucket's address also excludes a password that is percent-encoded. */
static enum errc check_place(const struct setting *setting, const char *value, struct err *err) {
    struct s3_place place;

    if (setting == setting_find("backup", "target") && strncmp(value, "s3://", 5) == 0) {
        return s3_place_read(value, &place, err);
    }
    return setting == setting_find("audit", "syslog") ? syslog_place_check(value, err)
           : setting == setting_find("audit", "http") ? http_sink_check(value, err)
                                                      : OK;
}

static enum errc check_in(struct config *config, const struct shared_settings *settings,
                          const struct setting *setting, const char *value, struct err *err) {
    struct reading reading = {.path = ""};
    const char *why = find_objection(setting, value);
    struct err cause;

    stored_settings_merge(config, settings);
    why = why != NULL ? why : take(config, setting, value, SOURCE_ALL, &reading);
    if (why == NULL && value[0] != '\0' && check_place(setting, value, &cause) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER, "%.900s.", cause.message);
    }
    if (why == NULL && strcmp(setting->section, "metrics") == 0 &&
        config_check_metrics(config, NULL) != OK) {
        why = "metrics are served without TLS, so an address other than loopback also needs "
              "metrics.allow_plain=true";
    }
    return why == NULL ? OK
                       : err_set(err, ERR_INVALID_PARAMETER, "%s: %.900s.",
                                 setting_name(setting).text, why);
}

static enum errc check_setting(const struct shared_settings *settings, const char *name,
                               const char *value, bool allows_plain, struct err *err) {
    const struct setting *setting = setting_find_name(name);

    if (setting_is_authority(name)) {
        return authority_setting_check(settings, name, value, err);
    }
    if (setting == NULL) {
        return refuse_name(name, err);
    }
    if (setting->change != CHANGE_SHARED) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s belongs to one node, and cannot be stored. Set it in the node's file.",
                       name);
    }
    if (value == NULL) {
        return OK;
    }
    struct config *config = calloc(1, sizeof(*config));

    if (config == NULL) {
        return ERR_NO_MEMORY;
    }
    config_set_defaults(config);
    config->allow_plain = allows_plain;
    const enum errc code = check_in(config, settings, setting, value, err);

    config_free(config);
    return code;
}

enum errc stored_setting_check(const struct shared_settings *settings, const char *name,
                               const char *value, struct err *err) {
    return check_setting(settings, name, value, false, err);
}

enum errc stored_setting_check_allowing_plain(const struct shared_settings *settings,
                                              const char *name, const char *value,
                                              struct err *err) {
    return check_setting(settings, name, value, true, err);
}
