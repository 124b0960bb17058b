#include "api/invitations.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/node_id.h"
#include "crypto/key_file.h"
#include "net/peer_regions.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define FOLDER "invitations"

/* A file holds the expiry time, the length of the description, the description as JSON, and the
 * encrypted invitation. Files written by 0.2.0 have no description. Their invitations are never
 * handed out, because the server cannot check whether the invited region has been removed. */
enum { EXPIRES = 8, HEAD = EXPIRES + 4, DESCRIPTION_MAX = 4096, NAME = 2 * DIGEST_SIZE };

const char *invitation_kind_word(unsigned kind) {
    static const char *const words[] = {"node", "region", "isolated region", "witness"};

    return kind < ARRAY_LEN(words) ? words[kind] : NULL;
}

#define SELF struct invitation_row
static const struct json_member row_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"kind", MEMBER_WORD, NEEDED(kind), .word = invitation_kind_word},
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"address", MEMBER_TEXT, NEEDED(address)},
    {"node", MEMBER_ID, AT(node)},
    {"by", MEMBER_TEXT, AT(by)},
    {"expires_ms", MEMBER_POSITIVE, AT(expires_ms)},
    {"removals", MEMBER_POSITIVE, AT(removals)},
    {"generation", MEMBER_POSITIVE, AT(generation)},
};
const struct json_struct invitation_row_json = JSON_STRUCT(row_members);
#undef SELF

#define SELF struct invitation_rows
static const struct json_member list_members[] = {
    {"invitations", MEMBER_LIST, NEEDED(rows), COUNT(n), .of = &invitation_row_json},
};
const struct json_struct invitation_rows_json = JSON_STRUCT(list_members);
#undef SELF

/* --- one file --- */

uint64_t invitation_id(const uint8_t ticket[DIGEST_SIZE]) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(ticket, DIGEST_SIZE, digest);
    return get_be64(digest);
}

static enum errc path_of(const char *data, const uint8_t ticket[DIGEST_SIZE], char out[PATH_MAX],
                         struct err *err) {
    uint8_t digest[DIGEST_SIZE];
    char name[NAME + 1];

    digest_sha256(ticket, DIGEST_SIZE, digest);
    hex_encode(digest, sizeof(digest), name);
    return folder_path(out, data, FOLDER, name, err);
}

struct head {
    struct invitation_row row;
    bool is_described; /* `row` is valid */
    bool has_expired;
    size_t len; /* the file offset of the encrypted invitation */
};

static enum errc read_head(const struct service *service, const char *path, struct head *ret,
                           struct err *err) {
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    uint8_t bytes[HEAD + DESCRIPTION_MAX];
    const ssize_t got = fd >= 0 ? read(fd, bytes, sizeof(bytes)) : -1;
    const int why = errno;

    *ret = (struct head){.is_described = false};
    if (fd >= 0) {
        (void)close(fd);
    }
    if (got < 0) { /* ENOENT means that the invitation was just used or revoked */
        return why == ENOENT ? OK : err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(why));
    }
    if (got >= HEAD) {
        ret->len = HEAD + (size_t)get_le32(bytes + EXPIRES);
        ret->has_expired = (int64_t)get_be64(bytes) <= world_wall_ms(service->world);
        ret->is_described =
            ret->len <= (size_t)got && json_struct_read(&invitation_row_json, bytes + HEAD,
                                                        ret->len - HEAD, &ret->row, NULL) == OK;
    }
    return OK;
}

static enum errc delete_file(const char *path, struct err *err) {
    if (unlink(path) == 0) {
        return folder_sync_of(path, err);
    }
    return errno == ENOENT
               ? err_set(err, ERR_RESOURCE_NOT_FOUND, "The invitation was just used or revoked.")
               : err_set(err, ERR_IO, "cannot delete %s: %s", path, strerror(errno));
}

/* Checks whether the invited region was removed. A later generation counts as a removal, because
 * the invited site has then been retired or replaced. After a restart the local state may predate
 * the invitation, so a missing peer is treated as removed only if `is_current` is set. Below level
 * 8 there is no removal counter, so a removal is detected only until the region is added again. The
 * invitation must be deleted before then. */
static enum errc check_region(const struct service *service, const struct invitation_row *row,
                              bool is_current, bool *ret_is_removed) {
    struct view *view;
    Redoubt__Peer *peer = NULL;
    enum errc code;

    *ret_is_removed = false;
    if (row->kind == INVITATION_NODE) {
        return OK;
    }
    view = view_new(service->engine);
    code = view != NULL ? view_peer(view, row->region, &peer) : ERR_NO_MEMORY;
    if (peer != NULL) {
        *ret_is_removed = peer->generation > row->generation ||
                          (peer->has_removals ? peer->removals > row->removals : peer->removed);
    }
    if (code == OK && is_current &&
        (peer == NULL || peer->addresses == NULL ||
         strcmp(peer_addresses_bare(peer->addresses), row->address) != 0)) {
        *ret_is_removed = true;
    }
    redoubt__peer__free_unpacked(peer, NULL);
    view_free(view);
    return code;
}

enum errc invitations_put(const char *data, const uint8_t ticket[DIGEST_SIZE],
                          const struct invitation_row *row, const struct buf *sealed,
                          struct err *err) {
    char path[PATH_MAX];
    struct buf description, file;
    enum errc code = folder_path(path, data, FOLDER, NULL, err);

    code = code == OK ? folder_make(path, err) : code;
    code = code == OK ? path_of(data, ticket, path, err) : code;
    if (code != OK) {
        return code;
    }
    buf_init(&description, DESCRIPTION_MAX);
    buf_init(&file, HEAD + DESCRIPTION_MAX + LIMIT_INVITATION);
    json_struct_write(&description, &invitation_row_json, row);
    buf_append_be64(&file, (uint64_t)row->expires_ms);
    buf_append_le32(&file, (uint32_t)description.len);
    buf_append(&file, description.data, description.len);
    buf_append(&file, sealed->data, sealed->len);
    code = description.failed || file.failed
               ? err_default(err, ERR_NO_MEMORY)
               : key_file_create(path, KEY_FILE_PRIVATE, file.data, file.len, err);
    buf_fini(&description);
    buf_fini(&file);
    return code;
}

bool invitations_find(const struct service *service, const uint8_t ticket[DIGEST_SIZE],
                      struct invitation_row *ret) {
    char path[PATH_MAX];
    struct head head;

    if (path_of(service->data, ticket, path, NULL) != OK ||
        read_head(service, path, &head, NULL) != OK || !head.is_described || head.has_expired) {
        return false;
    }
    *ret = head.row;
    return true;
}

enum errc invitations_take(const struct service *service, const uint8_t ticket[DIGEST_SIZE],
                           struct buf *sealed, struct err *err) {
    char path[PATH_MAX];
    struct secret file = {NULL, 0};
    struct head head = {.is_described = false};
    bool is_removed = false;
    enum errc code = path_of(service->data, ticket, path, err);

    code = code == OK ? read_head(service, path, &head, err) : code;
    if (code == OK && (!head.is_described || head.has_expired)) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND, "The invitation was used, or it has expired.");
    }
    if (code == OK && check_region(service, &head.row, true, &is_removed) != OK) {
        code = err_set(err, ERR_IO, "The node cannot read its list of regions.");
    }
    if (code == OK) {
        code = key_file_read_bytes(path, KEY_FILE_PRIVATE,
                                   HEAD + DESCRIPTION_MAX + LIMIT_INVITATION, &file, err);
    }
    code = code == OK ? delete_file(path, err) : code;
    if (code == OK && is_removed) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND,
                       "%s was removed or retired after it was invited.", head.row.region);
    }
    if (code == OK && file.len > head.len) {
        buf_append(sealed, file.data + head.len, file.len - head.len);
    }
    secret_fini(&file);
    return code;
}

/* --- the folder --- */

struct walk {
    struct invitation_rows *rows; /* collects the invitations; may be NULL */
    uint64_t wanted;              /* the id to look for, or 0 */
    struct invitation_row found;
    char found_path[PATH_MAX]; /* "" if the id was not found */
    size_t n_files;
};

static enum errc visit(const struct service *service, const char *path, struct walk *walk,
                       struct err *err) {
    struct head head;
    bool is_removed = false;
    enum errc code = read_head(service, path, &head, err);

    if (code == OK && head.is_described &&
        check_region(service, &head.row, false, &is_removed) != OK) {
        code = err_set(err, ERR_IO, "The node cannot read its list of regions.");
    }
    if (code != OK) {
        return code;
    }
    if (head.has_expired || is_removed) {
        if (delete_file(path, NULL) == OK && is_removed) {
            LOG_INFO("admin.invitation_ended", F_NODE("invitation", head.row.id),
                     F_STR("region", head.row.region),
                     F_STR("detail", "the region was removed or retired"));
        }
        return OK;
    }
    walk->n_files++;
    if (head.is_described && head.row.id == walk->wanted) {
        walk->found = head.row;
        memcpy(walk->found_path, path, strlen(path) + 1);
    }
    if (head.is_described && walk->rows != NULL && walk->rows->n < ARRAY_LEN(walk->rows->rows)) {
        walk->rows->rows[walk->rows->n++] = head.row;
    }
    return OK;
}

/* Visits all invitation files, and deletes the invalid ones. An unreadable file makes the result
 * ERR_IO, but the remaining files are still visited. */
static enum errc walk_folder(const struct service *service, struct walk *walk, struct err *err) {
    char path[PATH_MAX];
    enum errc code = folder_path(path, service->data, FOLDER, NULL, err);
    DIR *folder = code == OK ? opendir(path) : NULL;

    if (folder == NULL) {
        return code != OK || errno == ENOENT
                   ? code
                   : err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
    }
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] != '.' &&
            (folder_path(path, service->data, FOLDER, entry->d_name, err) != OK ||
             visit(service, path, walk, err) != OK)) {
            code = ERR_IO;
        }
    }
    (void)closedir(folder);
    return code;
}

enum errc invitations_list(const struct service *service, struct invitation_rows *ret,
                           struct err *err) {
    struct walk walk = {.rows = ret};

    ret->n = 0;
    return walk_folder(service, &walk, err);
}

size_t invitations_sweep(const struct service *service) {
    struct walk walk = {.rows = NULL};

    if (service->data != NULL) {
        (void)walk_folder(service, &walk, NULL);
    }
    return walk.n_files;
}

enum errc invitations_revoke(const struct service *service, uint64_t id, struct invitation_row *ret,
                             struct err *err) {
    struct walk walk = {.wanted = id};
    const enum errc code = walk_folder(service, &walk, err);

    if (walk.found_path[0] == '\0') {
        return code != OK ? code
                          : err_set(err, ERR_RESOURCE_NOT_FOUND,
                                    "There is no such pending invitation. It was used, has expired "
                                    "or was revoked.");
    }
    *ret = walk.found;
    return delete_file(walk.found_path, err);
}
