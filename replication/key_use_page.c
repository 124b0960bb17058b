#include "replication/key_use_page.h"

#include "replication/wire.h"
#include "storage/directory.h"

#include <string.h>

enum { ASK_DECODE_MAX = 4096 };

bool key_uses_next_peer(struct peer_regions *regions, char name[LIMIT_REGION_NAME + 1]) {
    char after[LIMIT_REGION_NAME + 1];

    if (regions == NULL) {
        return false;
    }
    do {
        memcpy(after, name, strlen(name) + 1);
        peer_regions_next(regions, after, name);
    } while (name[0] != '\0' && !peer_regions_trust(regions, name));
    return name[0] != '\0';
}

const char *key_uses_lacking(const Redoubt__AccessKeyUseHead *head, const char *peer,
                             int64_t real_ms) {
    const Redoubt__AccessKeyUseSource *source = access_key_use_source(head, peer);

    if (source == NULL || !source->has_heard_ms || real_ms - source->heard_ms > KEY_USES_STALE_MS) {
        return peer;
    }
    return source->lacks;
}

/* Concatenated protobuf messages merge, so each use is written as soon as it is read. */
struct writing {
    struct buf *out;
    size_t n;
    uint64_t revision;
};

static bool write_use(void *arg, const Redoubt__AccessKeyUse *use) {
    struct writing *writing = arg;
    Redoubt__AccessKeyUsePage part = REDOUBT__ACCESS_KEY_USE_PAGE__INIT;
    Redoubt__AccessKeyUse copy = *use;
    Redoubt__AccessKeyUse *item = &copy;

    copy.has_revision = false;
    part.uses = &item;
    part.n_uses = 1;
    (void)wire_append(writing->out, &part.base);
    writing->revision = use->revision;
    return ++writing->n < ACCESS_KEY_USES_BATCH;
}

static void write_unheard(const struct key_use_site *site, const Redoubt__AccessKeyUseHead *head,
                          struct buf *out) {
    Redoubt__AccessKeyUsePage part = REDOUBT__ACCESS_KEY_USE_PAGE__INIT;
    char peer[LIMIT_REGION_NAME + 1] = "";
    char *name = peer;

    part.unheard = &name;
    part.n_unheard = 1;
    while (key_uses_next_peer(site->regions, peer)) {
        const char *lacking = key_uses_lacking(head, peer, site->real_ms);

        /* Only direct peers are reported. Otherwise a report could circulate for ever. */
        if (lacking != NULL && strcmp(lacking, peer) == 0) {
            (void)wire_append(out, &part.base);
        }
    }
}

static enum errc write_uses(const struct key_use_site *site, uint64_t after,
                            struct writing *writing) {
    Redoubt__AccessKeyUseHead *head = NULL;
    unsigned level = 0;
    enum errc code = view_level(site->view, &level);

    if (code == OK && level < LEVEL_OF_ACCESS_KEY_USES) {
        return level > 0 ? ERR_LEVEL : ERR_UNAVAILABLE;
    }
    code = code == OK ? view_access_key_use_head(site->view, &head) : code;
    if (code == OK) {
        /* A cursor beyond the last revision comes from a former store of this region. */
        writing->revision = head != NULL && after <= head->revision ? after : 0;
        write_unheard(site, head, writing->out);
        code = view_each_access_key_use(site->view, writing->revision, write_use, writing);
    }
    redoubt__access_key_use_head__free_unpacked(head, NULL);
    return code;
}

enum errc key_use_page_write(const struct key_use_site *site, const uint8_t *ask, size_t len,
                             struct buf *out) {
    Redoubt__AccessKeyUsePage end = REDOUBT__ACCESS_KEY_USE_PAGE__INIT;
    struct writing writing = {.out = out};
    struct wire_memory memory;
    enum errc code = ERR_MALFORMED;

    wire_memory_init(&memory, ASK_DECODE_MAX);
    Redoubt__AccessKeyUseAsk *question =
        redoubt__access_key_use_ask__unpack(&memory.allocator, len, ask);

    if (question != NULL && question->to_region != NULL &&
        strcmp(question->to_region, site->region) == 0) {
        code = site->shares ? write_uses(site, question->revision, &writing) : OK;
        end.region = question->to_region;
        end.has_revision = end.has_is_partial = true;
        end.revision = writing.revision;
        end.is_partial = writing.n == ACCESS_KEY_USES_BATCH;
        (void)wire_append(out, &end.base);
    }
    redoubt__access_key_use_ask__free_unpacked(question, &memory.allocator);
    return code == OK && out->failed ? ERR_NO_MEMORY : code;
}

static bool note_any(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    *(bool *)arg = true;
    return false;
}

static bool has_any(const struct view *view, const char *prefix) {
    bool is_found = false;

    return view_each_directory_entry(view, prefix, "", note_any, &is_found) == OK && is_found;
}

bool key_uses_have_subject(const struct view *view) {
    struct directory_name prefix;

    CHECK(directory_prefix(&prefix, DIRECTORY_ACCESS_KEY, ""));
    return has_any(view, prefix.text) || has_any(view, "role/");
}
