#include "replication/identities/sign_out_exchange.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void sign_out_ask_add(struct buf *out, const Redoubt__Directory *head,
                      struct sign_out_cursor cursor) {
    Redoubt__DirectoryAsk more = REDOUBT__DIRECTORY_ASK__INIT;

    more.has_sign_outs = true;
    more.sign_outs = head->sign_outs;
    more.sign_outs_after = cursor.after[0] != '\0' ? cursor.after : NULL;
    (void)wire_append(out, &more.base);
}

struct answering {
    struct buf *out;
    size_t full_at; /* the length of `out` at which the page is full */
};

static bool answer_row(void *arg, const Redoubt__SignOuts *stored) {
    const struct answering *answering = arg;
    Redoubt__DirectoryPage part = REDOUBT__DIRECTORY_PAGE__INIT;
    Redoubt__SignOuts row = *stored;
    Redoubt__SignOuts *rows[] = {&row};

    if (row.records.len == 0) {
        return true;
    }
    if (answering->out->len >= answering->full_at) {
        part.has_has_more_sign_outs = part.has_more_sign_outs = true;
    } else {
        row.has_used_codes = false;
        part.sign_outs = rows;
        part.n_sign_outs = 1;
    }
    (void)wire_append(answering->out, &part.base);
    return !part.has_more_sign_outs;
}

enum errc sign_out_answer_add(const struct view *view, const Redoubt__Directory *head,
                              const Redoubt__DirectoryAsk *ask, struct buf *out) {
    struct answering answering = {.out = out, .full_at = out->len + SIGN_OUT_PAGE_BYTES};

    if (!ask->has_sign_outs || ask->sign_outs == head->sign_outs) {
        return OK;
    }
    return view_each_sign_outs(view, ask->sign_outs_after != NULL ? ask->sign_outs_after : "",
                               answer_row, &answering);
}

/* Finds whether merging `theirs` would change this region's row. */
static enum errc is_news(const struct view *view, const Redoubt__SignOuts *theirs, bool *ret) {
    AUTO(sign_outs_release) Redoubt__SignOuts *own = NULL;
    const enum errc code = view_sign_outs(view, theirs->identity, &own);
    ProtobufCBinaryData merged;

    *ret = theirs->records.len > 0;
    if (code != OK || own == NULL || own->records.len == 0) {
        return code;
    }
    if (!sign_outs_merge(&own->records, &theirs->records, &merged)) {
        return ERR_NO_MEMORY;
    }
    *ret =
        merged.len != own->records.len || memcmp(merged.data, own->records.data, merged.len) != 0;
    free(merged.data);
    return OK;
}

enum errc sign_out_answer_take(const struct view *view, Redoubt__DirectoryPage *page,
                               int64_t now_ms, struct sign_out_cursor *cursor,
                               struct proposal **ret) {
    Redoubt__SignOutsMerge command = REDOUBT__SIGN_OUTS_MERGE__INIT;

    *ret = NULL;
    cursor->after[0] = '\0';
    command.rows = page->sign_outs;
    for (size_t i = 0; i < page->n_sign_outs; i++) {
        Redoubt__SignOuts *row = page->sign_outs[i];
        bool has_news = false;

        if (!sign_outs_are_valid(row->identity, &row->records)) {
            return ERR_MALFORMED;
        }
        if (page->has_more_sign_outs) {
            (void)snprintf(cursor->after, sizeof(cursor->after), "%s", row->identity);
        }
        sign_outs_expire(&row->records, now_ms);
        const enum errc code = is_news(view, row, &has_news);

        if (code != OK) {
            return code;
        }
        if (has_news) {
            page->sign_outs[i] = page->sign_outs[command.n_rows];
            page->sign_outs[command.n_rows++] = row;
        }
    }
    if (command.n_rows == 0) {
        return OK;
    }
    *ret = proposal_new(COMMAND_SIGN_OUTS_MERGE, &command.base);
    return *ret != NULL ? OK : ERR_NO_MEMORY;
}
