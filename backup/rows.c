#include "backup/rows.h"

#include "base/bytes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* FORMAT.md describes the layout of a row. */
enum { ROW_HEAD = 8, PAGES_AHEAD = 3 };
static const uint32_t value_gone = UINT32_MAX;

static const size_t page_soft[] = {
    [ROW_RECORDS] = LIMIT_BACKUP_PAGE, [ROW_DIGESTS] = LIMIT_BACKUP_DIGESTS};

void layer_folder(char out[TARGET_NAME], const char *layer) {
    (void)snprintf(out, TARGET_NAME, "state/%s/", layer);
}

void layer_page(char out[TARGET_NAME], const char *layer, enum row_kind kind, uint32_t page) {
    (void)snprintf(out, TARGET_NAME, "state/%s/%s-%08" PRIx32, layer,
                   kind == ROW_RECORDS ? "rows" : "digests", page);
}

void row_writer_init(struct row_writer *writer, struct repository *repository, const char *layer,
                     enum row_kind kind) {
    *writer = (struct row_writer){.repository = repository, .layer = layer, .kind = kind};
    buf_init(&writer->page, LIMIT_BACKUP_OBJECT);
}

void row_writer_fini(struct row_writer *writer) {
    buf_fini(&writer->page);
}

enum errc row_writer_end(struct row_writer *writer, struct err *err) {
    char name[TARGET_NAME];
    enum errc code;

    if (writer->page.len == 0) {
        return OK;
    }
    layer_page(name, writer->layer, writer->kind, writer->pages);
    code = repository_send(writer->repository, name, &writer->page, err);
    writer->pages++;
    writer->bytes += writer->page.len;
    buf_reset(&writer->page);
    return code;
}

static size_t shared_len(const struct key *last, const struct row *row) {
    size_t len = 0;

    while (len < last->len && len < row->key_len && last->data[len] == row->key[len]) {
        len++;
    }
    return len;
}

enum errc row_writer_add(struct row_writer *writer, const struct row *row, struct err *err) {
    struct buf *page = &writer->page;
    size_t shared = page->len > 0 ? shared_len(&writer->last, row) : 0;

    CHECK(row->key_len <= KEY_MAX && (row->value == NULL || row->len < value_gone));
    buf_append_le16(page, (uint16_t)shared);
    buf_append_le16(page, (uint16_t)(row->key_len - shared));
    buf_append_le32(page, row->value != NULL ? (uint32_t)row->len : value_gone);
    buf_append(page, row->key + shared, row->key_len - shared);
    if (row->value != NULL) {
        buf_append(page, row->value, row->len);
    }
    if (page->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    writer->last.len = row->key_len;
    memcpy(writer->last.data, row->key, row->key_len);
    writer->rows++;
    return page->len >= page_soft[writer->kind] ? row_writer_end(writer, err) : OK;
}

struct reader {
    const char *layer;
    uint32_t pages, next_page;
    struct buf page;
    size_t at; /* offset of the next row in `page` */
    struct key key;
    struct row row; /* the key is NULL after the last row */
};

struct row_merge {
    struct repository *repository;
    enum row_kind kind;
    struct row row;
    struct key key;
    size_t n;
    struct reader readers[]; /* oldest first */
};

static enum errc bad_page(const struct reader *reader, struct err *err) {
    return err_set(err, ERR_CORRUPT, "layer %s of the backup is malformed", reader->layer);
}

/* Only the oldest layer is prefetched: it is the full backup, and has nearly all the pages. */
static enum errc reader_page(struct row_merge *merge, struct reader *reader, struct err *err) {
    char name[TARGET_NAME];
    enum errc code;

    layer_page(name, reader->layer, merge->kind, reader->next_page++);
    reader->at = 0;
    reader->key.len = 0;
    code = repository_get(merge->repository, name, &reader->page, err);
    for (uint32_t i = 0; i < PAGES_AHEAD && reader == merge->readers; i++) {
        if (reader->next_page + i < reader->pages) {
            layer_page(name, reader->layer, merge->kind, reader->next_page + i);
            repository_expect(merge->repository, name, reader->page.cap);
        }
    }
    return code;
}

static enum errc reader_next(struct row_merge *merge, struct reader *reader, struct err *err) {
    const uint8_t *head;
    size_t shared, rest;
    uint32_t len;

    while (reader->at == reader->page.len) {
        enum errc code;
        if (reader->next_page == reader->pages) {
            reader->row.key = NULL;
            return OK;
        }
        code = reader_page(merge, reader, err);
        if (code != OK) {
            return code;
        }
    }
    if (reader->page.len - reader->at < ROW_HEAD) {
        return bad_page(reader, err);
    }
    head = reader->page.data + reader->at;
    shared = get_le16(head);
    rest = get_le16(head + 2);
    len = get_le32(head + 4);
    reader->at += ROW_HEAD;
    if (shared > reader->key.len || shared + rest > KEY_MAX || shared + rest == 0 ||
        reader->page.len - reader->at < rest + (len == value_gone ? 0 : (size_t)len)) {
        return bad_page(reader, err);
    }
    memcpy(reader->key.data + shared, head + ROW_HEAD, rest);
    reader->key.len = shared + rest;
    reader->at += rest;
    reader->row = (struct row){.key = reader->key.data, .key_len = reader->key.len};
    if (len != value_gone) {
        reader->row.value = reader->page.data + reader->at;
        reader->row.len = len;
        reader->at += len;
    }
    return OK;
}

struct row_merge *row_merge_new(struct repository *repository, Redoubt__BackupLayer *const *layers,
                                size_t n, enum row_kind kind) {
    struct row_merge *merge = calloc(1, sizeof(*merge) + n * sizeof(merge->readers[0]));

    if (merge == NULL) {
        return NULL;
    }
    merge->repository = repository;
    merge->kind = kind;
    merge->n = n;
    for (size_t i = 0; i < n; i++) {
        struct reader *reader = &merge->readers[i];
        reader->layer = layers[i]->id;
        reader->pages = kind == ROW_RECORDS ? layers[i]->row_pages : layers[i]->digest_pages;
        buf_init(&reader->page, LIMIT_BACKUP_OBJECT);
        reader->row.key = reader->key.data; /* begin at the empty key, which precedes all rows */
    }
    return merge;
}

void row_merge_free(struct row_merge *merge) {
    if (merge != NULL) {
        repository_expect_nothing(merge->repository);
        for (size_t i = 0; i < merge->n; i++) {
            buf_fini(&merge->readers[i].page);
        }
        free(merge);
    }
}

/* Advances every reader that is positioned on the key that was returned last. */
static enum errc leave_row(struct row_merge *merge, struct err *err) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < merge->n; i++) {
        struct reader *reader = &merge->readers[i];
        if (reader->row.key != NULL && reader->key.len == merge->key.len &&
            memcmp(reader->key.data, merge->key.data, merge->key.len) == 0) {
            code = reader_next(merge, reader, err);
        }
    }
    return code;
}

enum errc row_merge_next(struct row_merge *merge, const struct row **ret_row, struct err *err) {
    do {
        const struct reader *least = NULL;
        enum errc code = leave_row(merge, err);

        if (code != OK) {
            return code;
        }
        for (size_t i = 0; i < merge->n; i++) {
            const struct reader *reader = &merge->readers[i];
            /* If the keys are equal, the later reader wins, because its layer is newer. */
            if (reader->row.key != NULL &&
                (least == NULL || key_compare(reader->key.data, reader->key.len, least->key.data,
                                              least->key.len) <= 0)) {
                least = reader;
            }
        }
        if (least == NULL) {
            *ret_row = NULL;
            return OK;
        }
        merge->key = least->key;
        merge->row = least->row;
    } while (merge->row.value == NULL);
    merge->row.key = merge->key.data;
    *ret_row = &merge->row;
    return OK;
}
