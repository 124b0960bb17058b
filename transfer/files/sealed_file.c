#include "transfer/files/sealed_file.h"

#include "base/bytes.h"
#include "crypto/gcm.h"
#include "crypto/root_key/passphrase_key.h"
#include "crypto/root_key/recovery_key.h"
#include "transfer/moved_pack.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FIRST_LINE "redoubt-secrets 1\n"
#define LABEL      "redoubt secrets file"

enum {
    /* Buffered secrets are encrypted and written as one piece once they reach this size. */
    PIECE = 1024 * 1024,
    PIECE_MOST = 32 * 1024 * 1024, /* enough for the largest possible secret */
    LINE_MOST = 2 * RECOVERY_SEALED_MAX + 64,
};

static struct gcm_binding binding_of(uint32_t number) {
    return (struct gcm_binding){.label = LABEL, .number = number};
}

/* --- writing --- */

struct sealed_file {
    char *path; /* owned */
    FILE *out;  /* owned */
    uint8_t key[GCM_KEY];
    uint32_t n;       /* pieces so far */
    struct buf piece; /* encoded secrets that are not written yet */
};

static enum errc write_all(struct sealed_file *file, const void *data, size_t len,
                           struct err *err) {
    return fwrite(data, 1, len, file->out) == len
               ? OK
               : err_set(err, ERR_IO, "cannot write %s: %s", file->path, strerrordesc_np(errno));
}

/* Generates the file key, and writes it sealed to the public key. */
static enum errc write_recovery_line(struct sealed_file *file, const char *pem, struct err *err) {
    struct recovery_key *key = NULL;
    uint8_t id[RECOVERY_KEY_ID];
    char digits[2 * RECOVERY_SEALED_MAX + 1], id_digits[2 * RECOVERY_KEY_ID + 1];
    struct buf sealed;
    enum errc code = recovery_key_open(pem, false, &key, err);

    buf_init(&sealed, RECOVERY_SEALED_MAX);
    if (code == OK) {
        world_random(world_system(), file->key, sizeof(file->key));
        code = recovery_key_seal(key, LABEL, file->key, &sealed);
        code = code == OK && !sealed.failed ? OK : err_default(err, ERR_CRYPTO);
    }
    if (code == OK) {
        recovery_key_id(key, id);
        hex_encode(id, sizeof(id), id_digits);
        hex_encode(sealed.data, sealed.len, digits);
        code = fprintf(file->out, "recovery %s %s\n\n", id_digits, digits) > 0
                   ? OK
                   : err_set(err, ERR_IO, "cannot write %s", file->path);
    }
    buf_fini(&sealed);
    recovery_key_free(key);
    return code;
}

static enum errc write_head(struct sealed_file *file, const struct sealed_file_key *key,
                            struct err *err) {
    struct buf line;
    enum errc code = write_all(file, FIRST_LINE, strlen(FIRST_LINE), err);

    if (code != OK || key->passphrase == NULL) {
        return code == OK ? write_recovery_line(file, key->pem, err) : code;
    }
    buf_init(&line, PASSPHRASE_LINE);
    code = root_passphrase_line(key->passphrase, world_system(), &line, err);
    if (code == OK) {
        line.data[line.len - 1] = '\0';
        code = passphrase_key_open((const char *)line.data, key->passphrase, file->key, err);
        line.data[line.len - 1] = '\n';
        buf_append_u8(&line, '\n');
    }
    if (code == OK) {
        code = write_all(file, line.data, line.len, err);
    }
    buf_fini(&line);
    return code;
}

enum errc sealed_file_create(const char *path, const struct sealed_file_key *key,
                             struct sealed_file **ret, struct err *err) {
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    struct sealed_file *file = fd >= 0 ? calloc(1, sizeof(*file)) : NULL;
    enum errc code;

    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot create %s: %s", path, strerrordesc_np(errno));
    }
    if (file != NULL) {
        file->path = strdup(path);
        file->out = fdopen(fd, "w");
        buf_init(&file->piece, PIECE_MOST);
    }
    if (file == NULL || file->path == NULL || file->out == NULL) {
        (void)close(fd);
        (void)unlink(path);
        free(file != NULL ? file->path : NULL);
        free(file);
        return err_default(err, ERR_NO_MEMORY);
    }
    code = write_head(file, key, err);
    if (code != OK) {
        sealed_file_discard(file);
        return code;
    }
    *ret = file;
    return OK;
}

static enum errc write_piece(struct sealed_file *file, struct err *err) {
    const struct gcm_binding binding = binding_of(file->n++);
    struct buf sealed;
    uint8_t head[4];
    enum errc code;

    buf_init(&sealed, PIECE_MOST + GCM_OVERHEAD);
    code =
        gcm_seal(world_system(), file->key, &binding, file->piece.data, file->piece.len, &sealed);
    if (code == OK) {
        put_le32(head, (uint32_t)sealed.len);
        code = write_all(file, head, sizeof(head), err);
        code = code == OK ? write_all(file, sealed.data, sealed.len, err) : code;
    } else {
        (void)err_default(err, code);
    }
    buf_fini(&sealed);
    buf_reset(&file->piece);
    return code;
}

enum errc sealed_file_add(struct sealed_file *file, const struct moved_secret *secret,
                          struct err *err) {
    struct moved_place place = {.values = 0};

    if (!moved_pack(secret, secret->account, false, &place, &file->piece)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!place.is_done) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "%s is too large", secret->record->name);
    }
    return file->piece.len >= PIECE ? write_piece(file, err) : OK;
}

static void free_file(struct sealed_file *file) {
    if (file->out != NULL) {
        (void)fclose(file->out);
    }
    buf_fini(&file->piece);
    wipe(file->key, sizeof(file->key));
    free(file->path);
    free(file);
}

void sealed_file_discard(struct sealed_file *file) {
    (void)unlink(file->path);
    free_file(file);
}

enum errc sealed_file_close(struct sealed_file *file, struct err *err) {
    enum errc code = file->piece.len > 0 ? write_piece(file, err) : OK;

    if (code == OK) {
        code = write_piece(file, err); /* an empty piece marks the end of the file */
    }
    if (code == OK && (fflush(file->out) != 0 || fsync(fileno(file->out)) != 0)) {
        code = err_set(err, ERR_IO, "cannot write %s: %s", file->path, strerrordesc_np(errno));
    }
    if (code == OK) {
        free_file(file);
    } else {
        sealed_file_discard(file);
    }
    return code;
}

/* --- reading --- */

struct sealed_source {
    struct source source; /* must be the first member */
    char *path;           /* owned */
    FILE *in;             /* owned */
    uint8_t key[GCM_KEY];
    uint32_t n_pieces;
    struct moved_secret **secrets; /* owned; those from index `at` on are not yet returned */
    size_t n, at;
};

static void forget_piece(struct sealed_source *self) {
    for (size_t i = 0; i < self->n; i++) {
        moved_secret_free(self->secrets[i]);
    }
    free(self->secrets);
    self->secrets = NULL;
    self->n = self->at = 0;
}

static enum errc damaged(const struct sealed_source *self, struct err *err) {
    return err_set(err, ERR_CORRUPT, "%s is damaged, or was cut off", self->path);
}

/* Checks that only white space follows the end of the export. A second export that was appended
 * with `cat` or `>>` is encrypted with a different key, so it must be imported separately. */
static enum errc check_end(struct sealed_source *self, struct err *err) {
    char start[sizeof(FIRST_LINE)] = "";
    long at;
    int c;

    do {
        at = ftell(self->in);
        c = fgetc(self->in);
    } while (c == '\n' || c == '\r' || c == ' ');
    if (c == EOF) {
        return ferror(self->in) == 0 ? OK : err_set(err, ERR_IO, "cannot read %s", self->path);
    }
    start[0] = (char)c;
    if (fgets(start + 1, sizeof(start) - 1, self->in) == NULL || strcmp(start, FIRST_LINE) != 0) {
        return err_set(err, ERR_CORRUPT, "%s is damaged: other data follows the end of the export",
                       self->path);
    }
    if (at < 0) { /* a pipe has no offset */
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s holds a second export after the first: import each file separately",
                       self->path);
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "%s holds a second export after the first: split it with `head -c %ld` and "
                   "`tail -c +%ld`, and import both files",
                   self->path, at, at + 1);
}

/* Sets *ret_is_last if the piece is the empty one that ends the file. */
static enum errc read_piece(struct sealed_source *self, bool *ret_is_last, struct err *err) {
    const struct gcm_binding binding = binding_of(self->n_pieces++);
    struct secret plain = {NULL, 0};
    uint8_t head[4], *sealed;
    size_t len;
    enum errc code;

    if (fread(head, 1, sizeof(head), self->in) != sizeof(head)) {
        return damaged(self, err);
    }
    len = get_le32(head);
    if (len < GCM_OVERHEAD || len > PIECE_MOST + GCM_OVERHEAD) {
        return damaged(self, err);
    }
    sealed = malloc(len);
    if (sealed == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = fread(sealed, 1, len, self->in) == len &&
                   gcm_open_secret(self->key, &binding, sealed, len, &plain) == OK
               ? OK
               : damaged(self, err);
    free(sealed);
    *ret_is_last = plain.len == 0;
    if (code == OK && plain.len > 0) {
        code = moved_unpack(plain.data, plain.len, &self->secrets, &self->n);
        code = code == OK ? OK : err_default(err, code);
    }
    secret_fini(&plain);
    return code == OK && *ret_is_last ? check_end(self, err) : code;
}

static enum errc next(struct source *source, struct moved_secret **ret, struct err *err) {
    struct sealed_source *self = (struct sealed_source *)source;
    bool is_last = false;
    enum errc code = OK;

    while (code == OK && !is_last && self->at == self->n) {
        forget_piece(self);
        code = read_piece(self, &is_last, err);
    }
    *ret = NULL;
    if (code == OK && !is_last) {
        *ret = self->secrets[self->at];
        self->secrets[self->at++] = NULL;
    }
    return code;
}

static void free_source(struct source *source) {
    struct sealed_source *self = (struct sealed_source *)source;

    forget_piece(self);
    if (self->in != NULL) {
        (void)fclose(self->in);
    }
    wipe(self->key, sizeof(self->key));
    free(self->path);
    free(self);
}

static enum errc open_recovery_line(struct sealed_source *self, const char *line, const char *pem,
                                    struct err *err) {
    const char *digits = strrchr(line, ' ') + 1;
    const size_t len = strlen(digits) / 2;
    struct recovery_key *key = NULL;
    uint8_t sealed[RECOVERY_SEALED_MAX];
    enum errc code;

    if (pem == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is sealed to a public key: give the private key with --private-key",
                       self->path);
    }
    if (len > sizeof(sealed) || !hex_decode(digits, 2 * len, sealed, len)) {
        return damaged(self, err);
    }
    code = recovery_key_open(pem, true, &key, err);
    if (code == OK && recovery_key_unseal(key, LABEL, sealed, len, self->key) != OK) {
        code = err_set(err, ERR_INVALID_PARAMETER, "%s is sealed to another key", self->path);
    }
    recovery_key_free(key);
    return code;
}

static enum errc read_head(struct sealed_source *self, const struct sealed_file_key *key,
                           struct err *err) {
    char line[LINE_MOST];

    if (fgets(line, sizeof(line), self->in) == NULL || strcmp(line, FIRST_LINE) != 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s was not written by `redoubt export secrets`, or needs a later release",
                       self->path);
    }
    if (fgets(line, sizeof(line), self->in) == NULL || fgetc(self->in) != '\n') {
        return damaged(self, err);
    }
    line[strcspn(line, "\n")] = '\0';
    if (strncmp(line, "recovery ", 9) == 0) {
        return open_recovery_line(self, line, key->pem, err);
    }
    if (key->passphrase == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s needs its passphrase: use --passphrase FILE|-", self->path);
    }
    return passphrase_key_open(line, key->passphrase, self->key, err);
}

enum errc sealed_file_open(const char *path, const struct sealed_file_key *key, struct source **ret,
                           struct err *err) {
    struct sealed_source *self = calloc(1, sizeof(*self));
    enum errc code = OK;

    if (self == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    self->source = (struct source){.next = next, .free = free_source};
    self->path = strdup(path);
    self->in = fopen(path, "re");
    if (self->path == NULL) {
        code = err_default(err, ERR_NO_MEMORY);
    } else if (self->in == NULL) {
        code = err_set(err, ERR_IO, "cannot read %s: %s", path, strerrordesc_np(errno));
    } else {
        code = read_head(self, key, err);
    }
    if (code != OK) {
        free_source(&self->source);
        return code;
    }
    *ret = &self->source;
    return OK;
}
