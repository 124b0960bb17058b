#include "net/aws/machine_folder.h"

#include "base/folder.h"
#include "crypto/key_file.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_FILE "lock"

enum { MEMORY_MAX = 1024 * 1024 };

const char *machine_folder(const char *given) {
    const char *variable = aws_variable(MACHINE_FOLDER_VARIABLE);

    if (given != NULL) {
        return given;
    }
    return variable != NULL ? variable : MACHINE_FOLDER;
}

bool machine_is_enrolled(const char *folder) {
    char path[PATH_MAX];

    return folder_path(path, folder, MACHINE_IDENTITY_FILE, NULL, NULL) == OK &&
           access(path, F_OK) == 0;
}

/* --- reading --- */

static const char *copy_learned(const json_t *settings, const char *name, struct arena *arena) {
    const char *text =
        json_string_value(json_object_get(json_object_get(settings, "learned"), name));

    return text != NULL ? arena_strdup(arena, text) : "";
}

static enum errc take_settings(const json_t *settings, struct enrolment *ret, struct err *err) {
    const char *arn = json_string_value(json_object_get(settings, "arn"));
    const char *role_arn = json_string_value(json_object_get(settings, "role_arn"));
    const json_t *list = json_object_get(settings, "endpoints");
    enum errc code = OK;

    if (arn == NULL || !machine_arn_read(arn, &ret->name) || role_arn == NULL ||
        json_array_size(list) == 0) {
        return err_set(err, ERR_MALFORMED,
                       "it needs a machine's \"arn\", a \"role_arn\" and a list of \"endpoints\"");
    }
    ret->follows_nodes = json_is_true(json_object_get(settings, "follow_nodes"));
    ret->learned.digest = copy_learned(settings, "digest", &ret->arena);
    ret->learned.authorities = copy_learned(settings, "authorities", &ret->arena);
    ret->learned.former_urls = copy_learned(settings, "former_urls", &ret->arena);
    ret->arn = arena_strdup(&ret->arena, arn);
    ret->role_arn = arena_strdup(&ret->arena, role_arn);
    ret->endpoints = arena_alloc(&ret->arena, sizeof(*ret->endpoints));
    if (ret->arena.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; code == OK && i < json_array_size(list); i++) {
        const char *entry = json_string_value(json_array_get(list, i));

        code = entry != NULL ? endpoints_add(ret->endpoints, entry, err)
                             : err_set(err, ERR_MALFORMED, "an endpoint is not a string");
    }
    return code;
}

static enum errc read_settings(const char *path, struct enrolment *ret, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(json_text_release) json_t *settings = NULL;
    const enum errc code = key_file_read(path, KEY_FILE_PUBLIC, MACHINE_FILE_MAX, &text, err);

    if (code != OK) {
        return code;
    }
    return json_text_parse(text.data, text.len, &settings, NULL) == OK
               ? take_settings(settings, ret, err)
               : err_set(err, ERR_MALFORMED, "it is not a JSON object");
}

enum errc enrolment_read(const char *folder, struct enrolment *ret, struct err *err) {
    char path[PATH_MAX];
    struct err why;

    *ret = (struct enrolment){.folder = NULL};
    arena_init(&ret->arena, MEMORY_MAX);
    json_guard_setup();
    if (!machine_is_enrolled(folder)) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "this machine is not enrolled: there is no %s/" MACHINE_IDENTITY_FILE
                       " that this user can see. An administrator can enrol it with `redoubt "
                       "machine invite`",
                       folder);
    }
    if (folder_path(path, folder, MACHINE_SETTINGS_FILE, NULL, &why) != OK ||
        read_settings(path, ret, &why) != OK) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "%s/" MACHINE_SETTINGS_FILE " cannot be used: %.600s", folder, why.message);
    }
    if (folder_path(path, folder, MACHINE_CA_FILE, NULL, NULL) == OK && access(path, F_OK) == 0) {
        ret->ca = arena_strdup(&ret->arena, path);
    }
    ret->folder = arena_strdup(&ret->arena, folder);
    return ret->arena.failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

enum errc enrolment_read_key(struct enrolment *enrolment, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    char path[PATH_MAX];
    struct err why;

    if (folder_path(path, enrolment->folder, MACHINE_IDENTITY_FILE, NULL, &why) != OK ||
        key_file_read(path, KEY_FILE_PRIVATE, MACHINE_FILE_MAX, &text, &why) != OK) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "the machine's identity cannot be read: %.600s. Only the owner of that file "
                       "can act as the machine",
                       why.message);
    }
    if (pki_key_read((const char *)text.data, text.len, &text, &enrolment->arena, &enrolment->key,
                     &why) != OK) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "%s/" MACHINE_IDENTITY_FILE " is damaged. %.300s Revoke the machine, and "
                       "invite it again",
                       enrolment->folder, why.message);
    }
    return OK;
}

void enrolment_fini(struct enrolment *enrolment) {
    arena_fini(&enrolment->arena);
}

const struct pki_certificate *enrolment_certificate(const struct enrolment *enrolment) {
    return pki_key_chain(enrolment->key)->leaf;
}

int64_t enrolment_due_ms(const struct enrolment *enrolment) {
    const struct pki_certificate *certificate = enrolment_certificate(enrolment);
    const int64_t issued_ms = certificate->not_before_ms + MACHINE_BACKDATE_MS;

    return issued_ms + (certificate->not_after_ms - issued_ms) / 3;
}

size_t enrolment_find_endpoint(const struct enrolment *enrolment, const char *url,
                               const char *region) {
    size_t found = ENDPOINTS_MAX;

    for (size_t i = 0; url != NULL && i < enrolment->endpoints->n; i++) {
        const struct endpoint *endpoint = &enrolment->endpoints->all[i];

        if (strcmp(endpoint->url, url) == 0 &&
            (found == ENDPOINTS_MAX || (region != NULL && strcmp(endpoint->region, region) == 0))) {
            found = i;
        }
    }
    return found;
}

/* --- writing --- */

/* The lock is a private file, because every user who can open a file can also lock it. */
enum errc machine_folder_lock(const char *folder, bool waits, int *ret_fd, struct err *err) {
    char path[PATH_MAX];
    const enum errc code = folder_path(path, folder, LOCK_FILE, NULL, err);

    if (code != OK) {
        return code;
    }
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot write to %s: %s. Run the command as the folder's owner",
                       folder, strerrordesc_np(errno));
    }
    if (flock(fd, waits ? LOCK_EX : LOCK_EX | LOCK_NB) != 0) {
        const int error = errno;

        (void)close(fd);
        return err_set(err, error == EWOULDBLOCK ? ERR_BUSY : ERR_IO, "cannot lock %s: %s", path,
                       strerrordesc_np(error));
    }
    *ret_fd = fd;
    return OK;
}

static enum errc replace(const char *folder, const char *name, enum key_file_kind kind,
                         const struct buf *content, struct err *err) {
    char path[PATH_MAX];
    enum errc code = folder_path(path, folder, name, NULL, err);

    code = code == OK && content->failed ? err_default(err, ERR_NO_MEMORY) : code;
    if (code == OK && content->len == 0) {
        return folder_remove(path, err);
    }
    const bool is_new = code == OK && access(path, F_OK) != 0;

    code = code == OK ? key_file_replace(path, kind, content->data, content->len, err) : code;
    if (code == OK && is_new && kind == KEY_FILE_PUBLIC) {
        (void)chmod(path, 0644); /* the agent's umask would hide the file from other users */
    }
    return code;
}

enum errc machine_authorities_write(const char *folder, const struct buf *authorities,
                                    struct err *err) {
    return replace(folder, MACHINE_CA_FILE, KEY_FILE_PUBLIC, authorities, err);
}

enum errc machine_settings_write(const struct enrolment *enrolment, struct err *err) {
    const struct endpoints *endpoints = enrolment->endpoints;
    AUTO(buf_fini) struct buf text;
    AUTO(json_text_release)
    json_t *settings =
        json_pack("{sssssbs[]}", "arn", enrolment->arn, "role_arn", enrolment->role_arn,
                  "follow_nodes", enrolment->follows_nodes, "endpoints");
    bool is_whole = settings != NULL;

    for (size_t i = 0; is_whole && i < endpoints->n; i++) {
        const struct endpoint *endpoint = &endpoints->all[i];

        is_whole = json_array_append_new(json_object_get(settings, "endpoints"),
                                         json_sprintf("%s%s%s", endpoint->region,
                                                      endpoint->region[0] != '\0' ? "=" : "",
                                                      endpoint->url)) == 0;
    }
    if (is_whole && enrolment->learned.digest != NULL) {
        is_whole =
            json_object_set_new(settings, "learned",
                                json_pack("{ssssss}", "digest", enrolment->learned.digest,
                                          "authorities", enrolment->learned.authorities,
                                          "former_urls", enrolment->learned.former_urls)) == 0;
    }
    buf_init(&text, MACHINE_FILE_MAX);
    if (!is_whole || !json_text_write(&text, settings, JSON_INDENT(2))) {
        return err_default(err, ERR_NO_MEMORY);
    }
    buf_append_u8(&text, '\n');
    return replace(enrolment->folder, MACHINE_SETTINGS_FILE, KEY_FILE_PUBLIC, &text, err);
}

enum errc machine_identity_write(const char *folder, const char *certificate,
                                 const struct secret *key, struct err *err) {
    AUTO(arena_fini) struct arena arena;
    AUTO(buf_fini) struct buf text;
    const struct pki_key *pair = NULL;
    struct err why = {.message = ""};

    arena_init(&arena, MEMORY_MAX);
    buf_init(&text, MACHINE_FILE_MAX);
    buf_append_str(&text, certificate);
    buf_append(&text, key->data, key->len);
    if (text.failed ||
        pki_key_read((const char *)text.data, text.len, &(struct secret){text.data, text.len},
                     &arena, &pair, &why) != OK) {
        return err_set(err, ERR_MALFORMED, "the server's certificate cannot be used. %.300s",
                       why.message);
    }
    return replace(folder, MACHINE_IDENTITY_FILE, KEY_FILE_PRIVATE, &text, err);
}
