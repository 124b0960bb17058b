#include "api/http/http_target.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

static char *find(char *begin, const char *end, char wanted) {
    return begin < end ? memchr(begin, wanted, (size_t)(end - begin)) : NULL;
}

/* Returns the path of an absolute-form target, or NULL for any other target. If the path is
 * missing, a '/' overwrites the last character of the authority. A target with a user name also
 * returns NULL (RFC 9110, 4.2.4). */
static char *skip_authority(char *target, char *end) {
    static const char *const schemes[] = {"http://", "https://"};
    char *path = NULL;

    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        const size_t len = strlen(schemes[i]);
        if ((size_t)(end - target) > len && strncasecmp(target, schemes[i], len) == 0) {
            path = target + len;
        }
    }
    if (path == NULL || *path == '/' || *path == '?') {
        return NULL;
    }
    while (path < end && *path != '/' && *path != '?') {
        if (*path++ == '@') {
            return NULL;
        }
    }
    if (path == end || *path == '?') {
        *--path = '/';
    }
    return path;
}

static bool is_simple(const char *path, const char *end) {
    for (; path + 1 < end; path++) {
        if (path[0] == '/' && (path[1] == '/' || path[1] == '.')) {
            return false;
        }
    }
    return true;
}

/* Removes empty, "." and ".." segments in place. Returns the new end of the path. */
static char *simplify_path(char *path, const char *end) {
    const bool is_folder = end[-1] == '/';
    char *out = path;

    for (const char *at = path; at < end;) {
        const char *segment = at + 1;
        const char *next = memchr(segment, '/', (size_t)(end - segment));
        const size_t len = (size_t)((next != NULL ? next : end) - segment);
        if (len == 2 && memcmp(segment, "..", 2) == 0) {
            while (out > path && *--out != '/') {
            }
        } else if (len > 0 && !(len == 1 && *segment == '.')) {
            *out++ = '/';
            memmove(out, segment, len);
            out += len;
        }
        at = segment + len;
    }
    if (is_folder || out == path) {
        *out++ = '/';
    }
    return out;
}

/* Removes the bytes between `to` and `from`, and moves the rest of `head` down. */
static void close_gap(struct buf *head, char *to, const char *from) {
    const char *end = (const char *)head->data + head->len;

    memmove(to, from, (size_t)(end - from));
    head->len -= (size_t)(from - to);
}

void http_target_simplify(struct buf *head) {
    char *line = (char *)head->data;
    char *line_end = find(line, line + head->len, '\r');
    char *target = line_end != NULL ? find(line, line_end, ' ') : NULL;
    char *end = target != NULL ? find(++target, line_end, ' ') : NULL;
    char *path, *path_end;

    if (end == NULL || end == target) {
        return;
    }
    path = *target == '/' ? target : skip_authority(target, end);
    if (path == NULL) {
        return;
    }
    path_end = find(path, end, '?');
    path_end = path_end != NULL ? path_end : end;
    if (!is_simple(path, path_end)) {
        close_gap(head, simplify_path(path, path_end), path_end);
    }
    if (path > target) {
        close_gap(head, target, path);
    }
}
