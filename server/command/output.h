/* The output of commands: tables, JSON, and lists that the server sends a page at a time. */
#ifndef SERVER_COMMAND_OUTPUT_H
#define SERVER_COMMAND_OUTPUT_H

#include "model/json_text.h"
#include "server/command/text_table.h"

struct cli;

/* ---- JSON ---- */

/* Prints a whole document on one line. */
void out_json(struct cli *cli, const json_t *document);

/* These functions stream one JSON object, so that a long list need not be held in memory. They
 * print nothing without --json. The object is closed when the command ends, even if it fails. */

/* Takes ownership of `value`. */
void out_member(struct cli *cli, const char *name, json_t *value);
void out_text(struct cli *cli, const char *name, const char *text);
/* Prints the named members of `object`, if present: OUT_COPY(cli, page, "answers", "heard_ms"). */
#define OUT_COPY(cli, object, ...) out_copy(cli, object, (const char *const[]){__VA_ARGS__, NULL})
void out_copy(struct cli *cli, const json_t *object, const char *const *names);
/* Opens an array called `name`, unless it is already open. Printing another member closes it. */
void out_list(struct cli *cli, const char *name);
/* Prints `row`, which is borrowed, as the next element of the open array. */
void out_row(struct cli *cli, const json_t *row);
/* Closes the JSON object now, for a command that prints several objects. */
void out_end(struct cli *cli);

struct json_output {
    bool is_open, has_rows;
    const char *list; /* the name of the open array, or NULL */
};

/* ---- Text ---- */

/* Prints `page` without escaping control characters, so it must hold only trusted text. */
MUSTCHECK enum errc out_page(struct cli *cli, const struct buf *page, struct err *err);

/* Returns the stream for sentences: cli->out, or standard error with --json. */
FILE *cli_notes(const struct cli *cli);
/* Prints `sentence` and a newline to cli_notes(). A placeholder such as "{id}" is replaced by the
 * member "id" of `object`, or of cli->request if `object` lacks it. "{here}" is replaced by the
 * server's region. Inside a command, "{$id}" is replaced by SHELL_OPERAND of the member. */
void cli_sentence(struct cli *cli, const char *sentence, const json_t *object);

/* A missing member or an empty string is shown as "-". A missing count or size is shown as 0. */
enum column_format {
    COLUMN_TEXT, /* a string or a number; 0 is shown as "-" */
    COLUMN_COUNT,
    COLUMN_TIME, /* milliseconds since 1970, shown as 2026-01-31T23:59:59Z */
    COLUMN_AGE,  /* a span of milliseconds, shown as "4 min" */
    COLUMN_SIZE, /* bytes, shown as "1.5 MiB" */
    COLUMN_YES_NO,
};

struct column {
    const char *title;
    const char *member;
    enum column_format format;
    /* optional; prints a custom cell with one call of text_table_add */
    void (*cell)(struct text_table *table, const json_t *row);
};

/* Example: COLUMNS(COL("SECRET", "name"), COL_BY("STATE", state_cell)) */
#define COLUMNS(...)       ((const struct column[]){__VA_ARGS__, {.title = NULL}})
#define COL(title, member) COL_AS(title, member, COLUMN_TEXT)
#define COL_AS(title_, member_, format_)                                                           \
    { .title = (title_), .member = (member_), .format = (format_) }
#define COL_BY(title_, cell_)                                                                      \
    { .title = (title_), .cell = (cell_) }

/* Prints an array of objects as a table, even if --json was given. */
void out_table(struct cli *cli, const struct column *columns, const json_t *rows);

/* ---- Lists ---- */

/* Prints a list as a table or, with --json, as an array member of the command's JSON output. To
 * fetch pages without printing their rows, set only `operation` and `on_page`. */
struct pager {
    const char *operation;
    const json_t *request;        /* NULL means cli->request; it is copied */
    const char *list;             /* the member of a page that holds the rows */
    const char *json_name;        /* the array's name with --json, if it differs from `list` */
    const struct column *columns; /* NULL prints no table */
    const char *unit;             /* if not NULL, labels a progress counter, as in "1200 secrets" */
    uint64_t rows_max;            /* the table's row limit, or 0 for none; JSON is never limited */
    bool is_silent;               /* prints no rows, not even with --json */

    /* Called for each page before its rows are printed. The callback may change the page, call the
     * server and set `is_stopped`. For the first page only, it may also call out_member. */
    enum errc (*on_page)(struct cli *cli, struct pager *pager, json_t *page, struct err *err);
    /* Called for each row. Returning false omits the row. */
    bool (*on_row)(struct cli *cli, struct pager *pager, const json_t *row);
    void *arg;

    bool is_stopped;          /* no further page is requested */
    uint64_t n_pages, n_rows; /* finished pages, and rows that were not left out */
    struct text_table table;
};

/* Fetches all pages with server_retry and prints their rows. Each response's "next" is sent as
 * "after" in the following request. Rows received before a failure are still printed. An empty
 * table is not printed. */
MUSTCHECK enum errc pager_run(struct cli *cli, struct pager *pager, struct err *err);
/* For a command that produces the rows itself: call pager_add for each row, then pager_end. */
void pager_add(struct cli *cli, struct pager *pager, const json_t *row);
void pager_end(struct cli *cli, struct pager *pager);

#endif
