#include "server/command/output.h"

#include "base/iso_time.h"
#include "base/print.h"
#include "base/shell.h"
#include "server/command/age_text.h"
#include "server/command/command.h"
#include "server/command/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    VALUE_MAX = 64 * 1024 * 1024,
    NAME_MAX_LEN = 64,
    TABLE_PART = 1024 * 1024, /* a longer table is printed in parts of about this many bytes */
};

/* ---- JSON ---- */

static void print_value(struct cli *cli, const char *before, const json_t *value) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, VALUE_MAX);
    if (json_text_write(&text, value, JSON_COMPACT | JSON_ENCODE_ANY)) {
        print(cli->out, "%s%.*s", before, (int)text.len, (const char *)text.data);
    } else {
        print(cli->out, "%snull", before);
        print(stderr, "redoubt: a value could not be written as JSON\n");
        cli->status = EXIT_FAILURE;
    }
}

void out_json(struct cli *cli, const json_t *document) {
    print_value(cli, "", document);
    print(cli->out, "\n");
}

static void end_list(struct cli *cli) {
    if (cli->json.list != NULL) {
        print(cli->out, "\n]");
    }
    cli->json.list = NULL;
}

static void begin_member(struct cli *cli, const char *name) {
    end_list(cli);
    print(cli->out, "%s\"%s\":", cli->json.is_open ? "," : "{", name);
    cli->json.is_open = true;
}

void out_member(struct cli *cli, const char *name, json_t *value) {
    if (cli->is_json) {
        begin_member(cli, name);
        print_value(cli, "", value);
    }
    json_decref(value);
}

void out_text(struct cli *cli, const char *name, const char *text) {
    out_member(cli, name, json_string(text));
}

void out_copy(struct cli *cli, const json_t *object, const char *const *names) {
    for (; *names != NULL; names++) {
        if (member_get(object, *names) != NULL) {
            out_member(cli, *names, json_incref(member_get(object, *names)));
        }
    }
}

void out_list(struct cli *cli, const char *name) {
    if (cli->is_json && (cli->json.list == NULL || strcmp(cli->json.list, name) != 0)) {
        begin_member(cli, name);
        print(cli->out, "[");
        cli->json.list = name;
        cli->json.has_rows = false;
    }
}

void out_row(struct cli *cli, const json_t *row) {
    if (cli->is_json) {
        CHECK(cli->json.list != NULL);
        print(cli->out, "%s\n", cli->json.has_rows ? "," : "");
        print_value(cli, "", row);
        cli->json.has_rows = true;
    }
}

void out_end(struct cli *cli) {
    end_list(cli);
    if (cli->json.is_open) {
        print(cli->out, "}\n");
    }
    cli->json.is_open = false;
}

/* ---- Text ---- */

enum errc out_page(struct cli *cli, const struct buf *page, struct err *err) {
    if (page->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    (void)print_bytes(cli->out, page->data, page->len); /* main reports a failed write */
    return OK;
}

FILE *cli_notes(const struct cli *cli) {
    return cli->is_json ? stderr : cli->out;
}

static void print_field(struct cli *cli, const char *placeholder, const json_t *object) {
    const bool is_word = placeholder[0] == '$';
    const char *name = placeholder + (is_word ? 1 : 0);
    const json_t *source = member_get(object, name) != NULL ? object : cli->request;
    const char *text = strcmp(name, "here") == 0 ? cli->server.region : member_text(source, name);

    if (json_is_integer(member_get(source, name))) {
        print(cli_notes(cli), "%" PRId64, member_int(source, name));
    } else {
        print(cli_notes(cli), "%s", is_word ? SHELL_OPERAND(text) : text);
    }
}

void cli_sentence(struct cli *cli, const char *sentence, const json_t *object) {
    for (const char *open; (open = strchr(sentence, '{')) != NULL;) {
        const char *close = strchr(open, '}');
        char name[NAME_MAX_LEN];
        CHECK(close != NULL);
        (void)print_bytes(cli_notes(cli), sentence, (size_t)(open - sentence));
        (void)snprintf(name, sizeof(name), "%.*s", (int)(close - open - 1), open + 1);
        print_field(cli, name, object);
        sentence = close + 1;
    }
    (void)print_bytes(cli_notes(cli), sentence, strlen(sentence));
    print(cli_notes(cli), "\n");
}

static void add_cell(struct text_table *table, const struct column *column, const json_t *row) {
    const int64_t number = member_int(row, column->member);
    const char *text = member_text(row, column->member);
    char formatted[COUNT_TEXT] = "";

    switch (column->format == COLUMN_TEXT && number != 0 ? COLUMN_COUNT : column->format) {
    case COLUMN_TEXT:
        break;
    case COLUMN_COUNT:
        (void)snprintf(formatted, sizeof(formatted), "%" PRId64, number);
        break;
    case COLUMN_TIME:
        if (number > 0) {
            iso_time(number, formatted);
        }
        break;
    case COLUMN_AGE:
        (void)age_text(formatted, member_get(row, column->member) != NULL ? number : -1);
        break;
    case COLUMN_SIZE:
        (void)size_text(formatted, (uint64_t)number);
        break;
    case COLUMN_YES_NO:
        text = member_bool(row, column->member) ? "yes" : "no";
        break;
    }
    text_table_add(table, "%s", formatted[0] != '\0' ? formatted : text[0] != '\0' ? text : "-");
}

static void begin_table(struct text_table *table, const struct column *columns) {
    size_t n = 0;

    while (columns[n].title != NULL) {
        n++;
    }
    text_table_begin(table, n);
    for (size_t i = 0; i < n; i++) {
        text_table_add(table, "%s", columns[i].title);
    }
}

static void add_row(struct cli *cli, struct text_table *table, const struct column *columns,
                    const json_t *row) {
    for (const struct column *column = columns; column->title != NULL; column++) {
        if (column->cell != NULL) {
            column->cell(table, row);
        } else {
            add_cell(table, column, row);
        }
    }
    if (table->cells.len > TABLE_PART) {
        progress_clear();
        text_table_flush(table, cli->out);
    }
}

void out_table(struct cli *cli, const struct column *columns, const json_t *rows) {
    struct text_table table;

    begin_table(&table, columns);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_row(cli, &table, columns, json_array_get(rows, i));
    }
    text_table_end(&table, cli->out);
}

/* ---- Lists ---- */

static void open_list(struct cli *cli, const struct pager *pager) {
    if (!pager->is_silent && pager->list != NULL) {
        out_list(cli, pager->json_name != NULL ? pager->json_name : pager->list);
    }
}

void pager_add(struct cli *cli, struct pager *pager, const json_t *row) {
    if (pager->on_row != NULL && !pager->on_row(cli, pager, row)) {
        return;
    }
    pager->n_rows++;
    if (pager->is_silent) {
        return;
    }
    if (cli->is_json) {
        open_list(cli, pager);
        out_row(cli, row);
    } else if (pager->columns != NULL &&
               (pager->rows_max == 0 || pager->n_rows <= pager->rows_max)) {
        if (pager->table.n_columns == 0) {
            begin_table(&pager->table, pager->columns);
        }
        add_row(cli, &pager->table, pager->columns, row);
    }
}

void pager_end(struct cli *cli, struct pager *pager) {
    progress_clear();
    open_list(cli, pager);
    if (pager->table.n_columns > 0) {
        text_table_end(&pager->table, cli->out);
        pager->table.n_columns = 0;
    }
}

static void add_page(struct cli *cli, struct pager *pager, const json_t *page) {
    const json_t *rows = pager->list != NULL ? member_get(page, pager->list) : NULL;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        pager_add(cli, pager, json_array_get(rows, i));
    }
    pager->n_pages++;
}

enum errc pager_run(struct cli *cli, struct pager *pager, struct err *err) {
    AUTO(json_text_release)
    json_t *request = members_copy(pager->request != NULL ? pager->request : cli->request);
    AUTO(json_text_release) json_t *page = NULL;
    enum errc code;

    for (;;) {
        code = server_retry(&cli->server, pager->operation, request, &page, err);
        progress_clear();
        if (code == OK && pager->on_page != NULL) {
            code = pager->on_page(cli, pager, page, err);
        }
        if (code != OK) {
            break;
        }
        add_page(cli, pager, page);
        if (pager->is_stopped || member_is(page, "next", "")) {
            break;
        }
        member_set_text(request, "after", member_text(page, "next"));
        if (pager->unit != NULL && !cli->is_json) {
            progress_show(pager->unit, pager->n_rows, 0);
        }
    }
    /* If the first request failed and nothing was printed yet, do not print an empty list. */
    if (pager->n_pages > 0 || cli->json.is_open) {
        pager_end(cli, pager);
    }
    return code;
}
