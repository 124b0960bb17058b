#include "base/log.h"

#include "base/check.h"
#include "base/iso_time.h"
#include "base/limits.h"
#include "base/print.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static _Atomic int log_floor = LOG_LEVEL_INFO;
static atomic_bool writes_json;
static char log_origin[64];
static bool has_priorities; /* the journal reads them off each line: sd-daemon(3) */

static const char *const level_names[] = {"debug", "info", "warn", "error"};
static const char *const priorities[] = {"<7>", "<6>", "<4>", "<3>"};

/* The journal tells a program whether it listens to it, as systemd.exec(5) says. */
static bool is_journal(int fd) {
    const char *stream = getenv("JOURNAL_STREAM");
    char ours[64];
    struct stat st;

    if (stream == NULL || fstat(fd, &st) != 0) {
        return false;
    }
    (void)snprintf(ours, sizeof(ours), "%ju:%ju", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
    return strcmp(stream, ours) == 0;
}

void log_setup(enum log_level level, const char *origin) {
    log_set_level(level);
    has_priorities = is_journal(STDERR_FILENO);
    (void)snprintf(log_origin, sizeof(log_origin), "%s", origin);
}

void log_set_level(enum log_level level) {
    log_floor = (int)level;
}

void log_set_json(bool is_json) {
    writes_json = is_json;
}

bool log_is_json(void) {
    return writes_json;
}

int log_level_parse(const char *text, enum log_level *ret_level) {
    for (size_t i = 0; i < ARRAY_LEN(level_names); i++) {
        if (strcmp(text, level_names[i]) == 0) {
            *ret_level = (enum log_level)i;
            return 0;
        }
    }
    return -1;
}

struct line {
    char text[LIMIT_LOG_LINE];
    size_t len;
};

static void line_add(struct line *line, const char *text, size_t len) {
    size_t room = sizeof(line->text) - 1 - line->len; /* one byte stays for the newline */

    if (len > room) {
        len = room;
    }
    memcpy(line->text + line->len, text, len);
    line->len += len;
}

/* ---- logfmt ---- */

static void line_add_quoted(struct line *line, const char *text) {
    size_t len = 0;

    line_add(line, "\"", 1);
    for (; *text != '\0' && len < LIMIT_LOG_FIELD; text++, len++) {
        unsigned char c = (unsigned char)*text;
        if (c == '"' || c == '\\') {
            line_add(line, "\\", 1);
        }
        line_add(line, c < 0x20 || c == 0x7f ? "?" : text, 1);
    }
    line_add(line, *text == '\0' ? "\"" : "...\"", *text == '\0' ? 1 : 4);
}

static void line_add_field(struct line *line, const struct log_field *field) {
    char number[32];
    int len = 0;

    line_add(line, " ", 1);
    line_add(line, field->key, strlen(field->key));
    line_add(line, "=", 1);
    switch (field->kind) {
    case LOG_FIELD_STR:
        line_add_quoted(line, field->str ? field->str : "");
        break;
    case LOG_FIELD_U64:
        len = snprintf(number, sizeof(number), "%" PRIu64, field->u64);
        break;
    case LOG_FIELD_I64:
        len = snprintf(number, sizeof(number), "%" PRId64, field->i64);
        break;
    case LOG_FIELD_END:
        break;
    }
    line_add(line, number, (size_t)len);
}

static void line_add_logfmt(struct line *line, const char *time, enum log_level level,
                            const char *event, const struct log_field *fields) {
    char head[160];
    const int len = snprintf(head, sizeof(head), "time=%s level=%s origin=%s event=", time,
                             level_names[level], log_origin[0] ? log_origin : "-");

    line_add(line, head, (size_t)len < sizeof(head) ? (size_t)len : sizeof(head) - 1);
    line_add(line, event, strlen(event));
    for (; fields->kind != LOG_FIELD_END; fields++) {
        line_add_field(line, fields);
    }
}

/* ---- JSON ---- */

static void line_add_text(struct line *line, const char *text) {
    line_add(line, text, strlen(text));
}

/* Cut between two characters, never within one. */
static void json_add_string(struct line *line, const char *text) {
    const size_t len = strnlen(text, LIMIT_LOG_FIELD + 4);
    size_t at = 0;

    line_add_text(line, "\"");
    while (at < len && at < LIMIT_LOG_FIELD) {
        char escaped[16];
        uint32_t c = 0;
        const size_t n = print_decode((const uint8_t *)text + at, len - at, &c);
        if (n == 0 || print_is_hidden(c)) {
            (void)snprintf(escaped, sizeof(escaped), "\\u%04x", n == 0 ? 0xfffdU : (unsigned)c);
            line_add_text(line, escaped);
        } else {
            line_add_text(line, c == '"' || c == '\\' ? "\\" : "");
            line_add(line, text + at, n);
        }
        at += n > 0 ? n : 1;
    }
    line_add_text(line, at < len ? "...\"" : "\"");
}

static bool is_key_of_head(const char *key) {
    return strcmp(key, "time") == 0 || strcmp(key, "level") == 0 || strcmp(key, "origin") == 0 ||
           strcmp(key, "event") == 0;
}

static void json_add_field(struct line *line, const struct log_field *field) {
    char text[64];

    (void)snprintf(text, sizeof(text), "%s%s", field->key, is_key_of_head(field->key) ? "_" : "");
    line_add_text(line, ",");
    json_add_string(line, text);
    line_add_text(line, ":");
    if (field->kind == LOG_FIELD_STR) {
        json_add_string(line, field->str != NULL ? field->str : "");
        return;
    }
    if (field->kind == LOG_FIELD_U64) {
        (void)snprintf(text, sizeof(text), "%" PRIu64, field->u64);
    } else {
        (void)snprintf(text, sizeof(text), "%" PRId64, field->i64);
    }
    line_add_text(line, text);
}

static void line_add_json(struct line *line, const char *time, enum log_level level,
                          const char *event, const struct log_field *fields) {
    static const char cut_end[] = ",\"truncated\":true}";
    bool is_cut = false;

    line_add_text(line, "{\"time\":");
    json_add_string(line, time);
    line_add_text(line, ",\"level\":");
    json_add_string(line, level_names[level]);
    line_add_text(line, ",\"origin\":");
    json_add_string(line, log_origin[0] ? log_origin : "-");
    line_add_text(line, ",\"event\":");
    json_add_string(line, event);
    for (; fields->kind != LOG_FIELD_END; fields++) {
        const size_t before = line->len;
        json_add_field(line, fields);
        if (line->len + sizeof(cut_end) > sizeof(line->text)) {
            line->len = before;
            is_cut = true;
        }
    }
    line_add_text(line, is_cut ? cut_end : "}");
}

/* ---- Lines ---- */

void log_write(enum log_level level, const char *event, const struct log_field *fields) {
    UNZEROED struct line line;
    struct timespec now;
    char time[ISO_TIME];

    if ((int)level < log_floor) {
        return;
    }
    line.len = 0;
    if (has_priorities) {
        line_add(&line, priorities[level], 3);
    }
    CHECK(clock_gettime(CLOCK_REALTIME, &now) == 0);
    iso_time_ms((int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000, time);
    if (writes_json) {
        line_add_json(&line, time, level, event, fields);
    } else {
        line_add_logfmt(&line, time, level, event, fields);
    }
    line.text[line.len++] = '\n';
    /* One write a line, so that lines of several threads do not mix; a full pipe is nobody's error
     * to handle.
     */
    if (write(STDERR_FILENO, line.text, line.len) < 0) {
        return;
    }
}
