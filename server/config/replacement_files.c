#include "server/config/replacement_files.h"

#include "base/folder.h"
#include "base/node_id.h"
#include "crypto/key_file.h"
#include "server/config/members_file.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MARK_FILE    "store/REPLACED"
#define DROPPED_FILE "dropped"
#define SALVAGED     " salvaged"

enum { FILE_MAX = LIMIT_PEERS * (NODE_ID_TEXT + 1) + 1 };

/* The text ends with a zero. */
static bool read_file(const char *data, const char *name, struct secret *ret) {
    char path[PATH_MAX];
    struct err ignored;

    return folder_path(path, data, name, NULL, &ignored) == OK &&
           key_file_read(path, KEY_FILE_PUBLIC, FILE_MAX, ret, &ignored) == OK;
}

/* An empty text deletes the file. */
static enum errc write_file(const char *data, const char *name, const struct buf *text,
                            struct err *err) {
    char path[PATH_MAX];
    const enum errc code =
        text->failed ? err_default(err, ERR_NO_MEMORY) : folder_path(path, data, name, NULL, err);

    if (code == OK && text->len == 0) {
        (void)unlink(path);
        return OK;
    }
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text->data, text->len, err) : code;
}

struct replacement_mark replacement_mark_read(const char *data) {
    AUTO(secret_fini) struct secret text = {.data = NULL};

    if (!read_file(data, MARK_FILE, &text)) {
        return (struct replacement_mark){.is_there = false};
    }
    return (struct replacement_mark){.is_there = true,
                                     .generation = strtoull((const char *)text.data, NULL, 10),
                                     .is_salvaged =
                                         strstr((const char *)text.data, SALVAGED) != NULL};
}

enum errc replacement_mark_write(const char *data, const struct replacement_mark *mark,
                                 struct err *err) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, FILE_MAX);
    if (mark->is_there) {
        buf_printf(&text, "%" PRIu64 "%s\n", mark->generation, mark->is_salvaged ? SALVAGED : "");
    }
    return write_file(data, MARK_FILE, &text, err);
}

void dropped_nodes_read(const char *data, struct dropped_nodes *ret) {
    AUTO(secret_fini) struct secret text = {.data = NULL};
    char *rest = read_file(data, DROPPED_FILE, &text) ? (char *)text.data : NULL;

    for (size_t i = 0; i < ARRAY_LEN(ret->ids); i++) {
        uint64_t id = 0;

        ret->ids[i] = rest != NULL && node_id_read(strsep(&rest, "\n"), &id) ? id : 0;
    }
}

enum errc dropped_nodes_write(const char *data, const struct dropped_nodes *dropped,
                              struct err *err) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, FILE_MAX);
    for (size_t i = 0; i < ARRAY_LEN(dropped->ids); i++) {
        const uint64_t id = dropped->ids[i];

        if (id != 0) {
            buf_printf(&text, "%016" PRIx64 "\n", id);
        }
    }
    return write_file(data, DROPPED_FILE, &text, err);
}

static void drop_node(struct dropped_nodes *dropped, uint64_t id) {
    for (size_t i = 0; i < ARRAY_LEN(dropped->ids) && !dropped_nodes_have(dropped, id); i++) {
        if (dropped->ids[i] == 0) {
            dropped->ids[i] = id;
        }
    }
}

/* A node that its own region has dropped becomes that region again. The peers go on refusing a
 * replaced site, so its node must neither serve behind a balancer nor write to the backups. */
enum errc replacement_go_alone(const char *data, uint64_t self, struct err *err) {
    struct replacement_mark mark = replacement_mark_read(data);
    struct dropped_nodes dropped;
    struct members_file known;
    enum errc code = members_file_read(data, &known, err);

    dropped_nodes_read(data, &dropped);
    for (size_t i = 0; code == OK && i < known.n; i++) {
        if (known.members[i].id != self) {
            drop_node(&dropped, known.members[i].id);
        }
    }
    mark.is_there = mark.is_salvaged = mark.generation != 0;
    code = code == OK ? dropped_nodes_write(data, &dropped, err) : code;
    return code == OK ? replacement_mark_write(data, &mark, err) : code;
}
