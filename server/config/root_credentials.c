#include "server/config/root_credentials.h"

#include "base/folder.h"
#include "crypto/key_file.h"
#include "model/secret_id.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* This file in the data folder has one line, "ACCOUNT PATH". PATH is the credentials file, and
 * ACCOUNT is the account that owns its keys, or "-" if they belong to several accounts. */
#define NOTE "root-account"

enum { NOTE_MAX = LIMIT_ACCOUNT + PATH_MAX + CONFIG_TEXT + 4 };

struct note {
    char account[LIMIT_ACCOUNT + 1];
    char path[PATH_MAX + CONFIG_TEXT];
};

static bool read_note(const char *data, struct note *ret) {
    char path[PATH_MAX];
    struct secret text = {NULL, 0};
    const char *blank = NULL;

    if (folder_path(path, data, NOTE, NULL, NULL) == OK &&
        key_file_read(path, KEY_FILE_PUBLIC, NOTE_MAX, &text, NULL) == OK) {
        blank = strchr((const char *)text.data, ' ');
    }
    if (blank != NULL) {
        (void)snprintf(ret->account, sizeof(ret->account), "%.*s",
                       (int)(blank - (const char *)text.data), (const char *)text.data);
        (void)snprintf(ret->path, sizeof(ret->path), "%.*s", (int)strcspn(blank + 1, "\n"),
                       blank + 1);
    }
    secret_fini(&text);
    return blank != NULL;
}

/* Applies realpath only to the parent folder, so that the result stays the same after the file has
 * been deleted. */
static void absolute_path(const char *path, struct note *out) {
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    char folder[CONFIG_TEXT + 1], resolved[PATH_MAX];

    (void)snprintf(folder, sizeof(folder), "%.*s.", (int)(name - path), path);
    if (realpath(folder, resolved) != NULL) {
        (void)snprintf(out->path, sizeof(out->path), "%s/%.*s", resolved, CONFIG_TEXT - 1, name);
    } else {
        (void)snprintf(out->path, sizeof(out->path), "%s", path);
    }
}

static bool was_deleted(const char *path, const struct note *note) {
    struct note named;
    struct stat st;

    if (lstat(path, &st) == 0 || errno != ENOENT) {
        return false;
    }
    absolute_path(path, &named);
    return strcmp(named.path, note->path) == 0;
}

enum errc root_credentials_load(const struct config *config, struct credentials **ret,
                                struct err *err) {
    struct note note;
    const bool has_note = read_note(config->data, &note);
    const char *account;

    if (config->credentials[0] != '\0' && !(has_note && was_deleted(config->credentials, &note))) {
        return credentials_load(config->credentials, ret, err);
    }
    if (!has_note && config->administrators[0] == '\0' && !config->is_witness) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this node has never read a credentials file, so it does not know which "
                       "account administers the region: set [api] credentials or [api] "
                       "administrators");
    }
    account = has_note && account_is_valid(note.account) ? note.account : config->administrators;
    *ret = credentials_new_empty(account_is_valid(account) ? account : NULL);
    return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

enum errc root_credentials_note(const struct config *config, const struct credentials *credentials,
                                struct err *err) {
    const char *account = credentials_account(credentials);
    char path[PATH_MAX], text[NOTE_MAX];
    struct note note, former;
    enum errc code;

    if (!credentials_have_keys(credentials)) {
        return OK;
    }
    (void)snprintf(note.account, sizeof(note.account), "%s", account != NULL ? account : "-");
    absolute_path(config->credentials, &note);
    if (read_note(config->data, &former) && strcmp(former.account, note.account) == 0 &&
        strcmp(former.path, note.path) == 0) {
        return OK;
    }
    (void)snprintf(text, sizeof(text), "%s %s\n", note.account, note.path);
    code = folder_path(path, config->data, NOTE, NULL, err);
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text, strlen(text), err) : code;
}
