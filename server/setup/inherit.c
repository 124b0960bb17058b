#include "server/setup/inherit.h"

#include "base/ini_file.h"
#include "crypto/root_key/root_source.h"
#include "server/config/settings.h"

#include <stdio.h>
#include <sys/stat.h>

enum { NAME = 128 };

/* These settings are specific to a machine, or are added to the setup separately. */
static const char *const not_inherited[] = {
    "node region",     "node data",       "api listen",     "api tls_cert", "api tls_key",
    "api credentials", "peer listen",     "peer address",   "peer ca",      "peer cert",
    "peer key",        "peer ca_key",     "raft listen",    "raft address", "raft members",
    "keys root_key",   "keys passphrase", "metrics listen", "audit file"};

struct inheriting {
    struct setup *setup;
    const char *config_path;
    bool is_shared_only;
};

static bool is_regular(const char *path) {
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* Copies the file that a setting names into the setup. The new machine stores the copy beside its
 * configuration, named after the setting: "api tls_client_ca" becomes "api-tls_client_ca". */
static enum errc add_named_file(struct setup *setup, const char *name, const char *path,
                                struct err *err) {
    char file[NAME];

    (void)snprintf(file, sizeof(file), "%s", name);
    file[strcspn(file, " ")] = '-';
    setup_add_text(setup, SETUP_SETTING, name, file);
    return setup_add_file(setup, SETUP_PRIVATE, file, path, err);
}

static enum errc on_setting(void *arg, const struct ini_setting *given, struct err *err) {
    const struct inheriting *inheriting = arg;
    const char *value = given->value;
    char name[NAME], path[CONFIG_TEXT];

    const struct setting *setting = setting_find(given->section, given->key);

    /* The shared setting [api] public_url may need allow_plain. */
    if (inheriting->is_shared_only && setting != setting_find("api", "allow_plain") &&
        (setting == NULL || setting->change != CHANGE_SHARED)) {
        return OK;
    }
    (void)snprintf(name, sizeof(name), "%s %s", given->section, given->key);
    for (size_t i = 0; i < ARRAY_LEN(not_inherited); i++) {
        if (strcmp(name, not_inherited[i]) == 0) {
            return OK;
        }
    }
    if (config_is_path(given->section, given->key) && value[0] != '\0' &&
        strstr(value, "://") == NULL) {
        value = ini_file_path(inheriting->config_path, given, 0);
        if (value == NULL || !ini_file_beside(inheriting->config_path, value, path, sizeof(path))) {
            return err_set(err, ERR_INVALID_PARAMETER, INI_FILE_UNCLEAR);
        }
        if (is_regular(path)) {
            return add_named_file(inheriting->setup, name, path, err);
        }
        value = path; /* A folder is not copied, so it must have the same path on all nodes. */
    }
    setup_add_text(inheriting->setup, SETUP_SETTING, name, value);
    return OK;
}

/* A root key in a file is copied. For a key program or a hardware token only the setting is copied,
 * so the program or token must already exist on the new machine. */
static enum errc add_root_key(struct setup *setup, const struct config *config, struct err *err) {
    struct root_source source;
    enum errc code = OK;

    root_source_read(config->root_key, config->passphrase, &source);
    if (source.kind == ROOT_FILE) {
        code = setup_add_file(setup, SETUP_PRIVATE, SETUP_ROOT_KEY, source.place, err);
    } else if (source.kind == ROOT_PASSPHRASE) {
        setup_add_text(setup, SETUP_SETTING, "keys root_key", "passphrase:root.scrypt");
        code = setup_add_file(setup, SETUP_PRIVATE, "root.scrypt", source.place, err);
    } else {
        setup_add_text(setup, SETUP_SETTING, "keys root_key", config->root_key);
    }
    if (code == OK && is_regular(config->passphrase)) {
        code = add_named_file(setup, "keys passphrase", config->passphrase, err);
    } else if (config->passphrase[0] != '\0') {
        setup_add_text(setup, SETUP_SETTING, "keys passphrase", config->passphrase);
    }
    return code;
}

enum errc inherit_settings(struct setup *setup, const struct config *config, struct err *err) {
    struct inheriting inheriting = {setup, config->path, false};
    const enum errc code = add_root_key(setup, config, err);

    return code == OK ? ini_file_read(config->path, on_setting, &inheriting, err) : code;
}

enum errc inherit_shared_settings(struct setup *setup, const struct config *config,
                                  struct err *err) {
    return ini_file_read(config->path, on_setting, &(struct inheriting){setup, config->path, true},
                         err);
}

/* A stored setting can name any file, and must not take one of this machine's keys along. */
static bool is_own_file(const struct setup *setup, const struct config *config, const char *path,
                        const char *name) {
    const char *const names[] = {SETUP_CONFIG, SETUP_ROOT_KEY, SETUP_CREDENTIALS, SETUP_CA_KEY,
                                 SETUP_ADMIN_ENV};
    const char *const paths[] = {config->root_key,
                                 config->passphrase,
                                 config->authority.configured_key,
                                 config->credentials,
                                 config->configured[CERTIFICATE_API].key,
                                 config->configured[CERTIFICATE_PEER].key};
    bool is_own = setup_find(setup, SETUP_PUBLIC, name) != NULL ||
                  setup_find(setup, SETUP_PRIVATE, name) != NULL;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        is_own = is_own || strcmp(name, names[i]) == 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        is_own = is_own || strstr(paths[i], path) != NULL;
    }
    return is_own;
}

enum errc inherit_stored_files(struct setup *setup, const struct config *config, struct err *err) {
    char text[CONFIG_TEXT], beside[CONFIG_TEXT];
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < settings_len; i++) {
        const char *path = setting_text(&settings_table[i], config, text);
        const char *slash = strrchr(path, '/');

        if (settings_table[i].type->is_path &&
            (config->sources[i] == SOURCE_ALL || config->sources[i] == SOURCE_REGION) &&
            slash != NULL && slash[1] != '.' &&
            ini_file_beside(config->path, slash + 1, beside, sizeof(beside)) &&
            strcmp(beside, path) == 0 && is_regular(path) &&
            !is_own_file(setup, config, path, slash + 1)) {
            code = setup_add_file(setup, SETUP_PRIVATE, slash + 1, path, err);
        }
    }
    return code;
}
