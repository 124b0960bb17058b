#include "server/setup/inherit.h"

#include "base/ini_file.h"
#include "crypto/root_key/root_source.h"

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
    struct inheriting inheriting = {setup, config->path};
    const enum errc code = add_root_key(setup, config, err);

    return code == OK ? ini_file_read(config->path, on_setting, &inheriting, err) : code;
}
