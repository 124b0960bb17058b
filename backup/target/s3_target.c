/* A target that is an S3 bucket. */
#include "backup/target/s3_client.h"
#include "backup/target/s3_xml.h"
#include "base/limits.h"
#include "base/world.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TOKEN = 4096, QUERY = 3 * (TOKEN + TARGET_NAME) + 256 };

struct s3_target {
    struct target target;
    struct s3_client *client; /* owned */
};

static struct s3_client *client_of(const struct target *target) {
    return ((const struct s3_target *)target)->client;
}

static enum errc s3_put(struct target *target, const char *name, const void *data, size_t len,
                        struct err *err) {
    const struct s3_call call = {.verb = "write",
                                 .method = "PUT",
                                 .name = name,
                                 .query = "",
                                 .body = len > 0 ? data : "",
                                 .len = len,
                                 .retries = &target->put_retries};

    return s3_client_call(client_of(target), &call, err);
}

static enum errc s3_get(struct target *target, const char *name, struct buf *ret, struct err *err) {
    const struct s3_call call = {
        .verb = "read", .method = "GET", .name = name, .query = "", .answer = ret};

    return s3_client_call(client_of(target), &call, err);
}

static enum errc s3_remove(struct target *target, const char *name, struct err *err) {
    const struct s3_call call = {.verb = "remove", .method = "DELETE", .name = name, .query = ""};
    const enum errc code = s3_client_call(client_of(target), &call, err);

    return code == ERR_RESOURCE_NOT_FOUND ? OK : code;
}

struct listing {
    struct s3_client *client;
    const char *folder;
    struct buf names; /* NUL-terminated names, one after another */
    size_t n;
    char token[TOKEN]; /* the continuation token for the next page, or "" */
};

/* Adds an S3 key to the listing, without its prefix and folder. Skips keys that are not valid
 * object names, since Redoubt cannot have written them. */
static void keep_name(struct listing *listing, const char *key) {
    const size_t begin = strlen(s3_client_prefix(listing->client)) + strlen(listing->folder);
    size_t len = strlen(key);

    if (len <= begin || strncmp(key + begin - strlen(listing->folder), listing->folder,
                                strlen(listing->folder)) != 0) {
        return;
    }
    key += begin;
    len -= begin;
    if (target_part_is_valid(key, key[len - 1] == '/' ? len - 1 : len)) {
        buf_append(&listing->names, key, len + 1);
        listing->n += listing->names.failed ? 0 : 1;
    }
}

/* Adds the text of the <inner> element of each <outer> element in the page. */
static void keep_names(struct listing *listing, const char *page, const char *outer,
                       const char *inner) {
    char key[4 * TARGET_NAME];
    const char *at = page, *end = NULL;

    for (const char *found; (found = s3_xml_next(&at, outer, &end)) != NULL;) {
        if (s3_xml_text(found, end, inner, key, sizeof(key))) {
            keep_name(listing, key);
        }
    }
}

/* The parameters are sorted by name, which is the order in which they are signed. */
static bool write_query(const struct listing *listing, char out[QUERY]) {
    char *prefix = NULL, *token = curl_easy_escape(NULL, listing->token, 0);
    char text[3 * TARGET_NAME];
    bool is_good;

    (void)snprintf(text, sizeof(text), "%s%s", s3_client_prefix(listing->client), listing->folder);
    prefix = curl_easy_escape(NULL, text, 0);
    is_good = token != NULL && prefix != NULL &&
              snprintf(out, QUERY, "%s%s%sdelimiter=%%2F&list-type=2&max-keys=1000&prefix=%s",
                       token[0] != '\0' ? "continuation-token=" : "", token,
                       token[0] != '\0' ? "&" : "", prefix) < QUERY;
    curl_free(token);
    curl_free(prefix);
    return is_good;
}

static enum errc read_page(struct listing *listing, struct buf *page, struct err *err) {
    char query[QUERY], former[TOKEN], is_truncated[8];
    const struct s3_call call = {
        .verb = "list", .method = "GET", .name = "", .query = query, .answer = page};
    const char *text, *end;
    enum errc code = write_query(listing, query) ? s3_client_call(listing->client, &call, err)
                                                 : err_default(err, ERR_NO_MEMORY);

    if (code != OK) {
        return code;
    }
    buf_append_u8(page, '\0');
    if (page->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    text = (const char *)page->data;
    end = text + strlen(text);
    if (strstr(text, "<ListBucketResult") == NULL) {
        return err_set(
            err, ERR_IO,
            "the target's endpoint did not return an S3 listing. Check endpoint=URL in the target");
    }
    if (strstr(text, "</ListBucketResult>") == NULL) {
        return err_set(err, ERR_IO, "the S3 server returned an incomplete listing");
    }
    keep_names(listing, text, "Contents", "Key");
    keep_names(listing, text, "CommonPrefixes", "Prefix");
    memcpy(former, listing->token, sizeof(former));
    listing->token[0] = '\0';
    if (s3_xml_text(text, end, "IsTruncated", is_truncated, sizeof(is_truncated)) &&
        strcmp(is_truncated, "true") == 0 &&
        (!s3_xml_text(text, end, "NextContinuationToken", listing->token, TOKEN) ||
         strcmp(former, listing->token) == 0)) {
        return err_set(err, ERR_IO,
                       "the S3 server returned a partial listing without a new continuation token");
    }
    return OK;
}

static int by_name(const void *left, const void *right) {
    const char *a = *(const char *const *)left, *b = *(const char *const *)right;

    while (*a == *b && *a != '\0') {
        a++;
        b++;
    }
    return (*a == '/' ? 0 : (unsigned char)*a) - (*b == '/' ? 0 : (unsigned char)*b);
}

/* Sorts the names and reports them. Some servers return names unsorted, and all servers list
 * folders separately from objects. */
static enum errc tell(struct listing *listing, target_list_fn *each, void *arg, struct err *err) {
    const char **names = calloc(listing->n + 1, sizeof(*names));
    const char *at = (const char *)listing->names.data;

    if (names == NULL || listing->names.failed) {
        free(names);
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < listing->n; i++) {
        names[i] = at;
        at += strlen(at) + 1;
    }
    qsort(names, listing->n, sizeof(*names), by_name);
    for (size_t i = 0; i < listing->n && each(arg, names[i]); i++) {
    }
    free(names);
    return OK;
}

static enum errc s3_list(struct target *target, const char *folder, target_list_fn *each, void *arg,
                         struct err *err) {
    struct listing listing = {.client = client_of(target), .folder = folder};
    struct buf page;
    enum errc code;

    buf_init(&page, LIMIT_TARGET_PAGE);
    buf_init(&listing.names, LIMIT_TARGET_NAMES);
    do {
        buf_reset(&page);
        code = read_page(&listing, &page, err);
    } while (code == OK && listing.token[0] != '\0');
    if (code == OK) {
        code = tell(&listing, each, arg, err);
    }
    buf_fini(&page);
    buf_fini(&listing.names);
    return code;
}

static bool stop_listing(void *arg, const char *name) {
    return false;
}

/* Only a write shows whether the bucket's policy, encryption and Object Lock allow uploads. */
static enum errc s3_check(struct target *target, const char *folder, struct err *err) {
    static const char content[] =
        "Redoubt wrote this object to check its access. Delete it freely.\n";
    char name[2 * TARGET_NAME];
    struct buf copy;
    struct err removal;
    uint64_t random;
    enum errc code = s3_list(target, folder, stop_listing, NULL, err);

    world_random(world_system(), &random, sizeof(random));
    (void)snprintf(name, sizeof(name), "%scheck-%016" PRIx64, folder, random);
    if (code == OK) {
        code = s3_put(target, name, content, strlen(content), err);
    }
    if (code != OK) {
        return code;
    }
    buf_init(&copy, sizeof(content));
    code = s3_get(target, name, &copy, err);
    buf_fini(&copy);
    if (s3_remove(target, name, &removal) != OK && code == OK) {
        code = err_set(err, removal.code, "%s", removal.message);
    }
    return code;
}

static void s3_close(struct target *target) {
    s3_client_free(client_of(target));
    free(target);
}

static const struct target_kind s3_kind = {.put = s3_put,
                                           .get = s3_get,
                                           .remove = s3_remove,
                                           .list = s3_list,
                                           .check = s3_check,
                                           .close = s3_close};

enum errc s3_target_open(const struct target_options *options, struct target **ret,
                         struct err *err) {
    struct s3_target *s3 = calloc(1, sizeof(*s3));
    enum errc code =
        s3 == NULL ? err_default(err, ERR_NO_MEMORY) : s3_client_new(options, &s3->client, err);

    if (code != OK) {
        free(s3);
        return code;
    }
    s3->target.kind = &s3_kind;
    *ret = &s3->target;
    return OK;
}
