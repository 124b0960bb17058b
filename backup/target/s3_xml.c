#include "backup/target/s3_xml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TAG = 64 };

const char *s3_xml_next(const char **at, const char *name, const char **ret_end) {
    char begin[TAG], end[TAG];
    const char *content = NULL;

    (void)snprintf(begin, sizeof(begin), "<%s>", name);
    (void)snprintf(end, sizeof(end), "</%s>", name);
    if (*at != NULL) {
        content = strstr(*at, begin);
    }
    if (content == NULL) {
        return NULL;
    }
    content += strlen(begin);
    *ret_end = strstr(content, end);
    if (*ret_end == NULL) {
        return NULL;
    }
    *at = *ret_end + strlen(end);
    return content;
}

/* Decodes the character or entity at *at, and advances *at. A non-ASCII entity becomes '?'. */
static char decode(const char **at, const char *end) {
    static const struct {
        const char *text;
        char c;
    } known[] = {{"&lt;", '<'}, {"&gt;", '>'}, {"&amp;", '&'}, {"&quot;", '"'}, {"&apos;", '\''}};
    const char *text = *at;
    char *number_end = NULL;
    unsigned long number;

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        const size_t len = strlen(known[i].text);
        if ((size_t)(end - text) >= len && memcmp(text, known[i].text, len) == 0) {
            *at += len;
            return known[i].c;
        }
    }
    if (end - text > 3 && text[0] == '&' && text[1] == '#') {
        number = text[2] == 'x' ? strtoul(text + 3, &number_end, 16)
                                : strtoul(text + 2, &number_end, 10);
        if (number_end < end && *number_end == ';') {
            *at = number_end + 1;
            return number > 0 && number < 128 ? (char)number : '?';
        }
    }
    (*at)++;
    return text[0];
}

bool s3_xml_text(const char *xml, const char *end, const char *name, char *out, size_t size) {
    const char *at = xml, *text_end = NULL;
    const char *text = s3_xml_next(&at, name, &text_end);
    size_t len = 0;

    out[0] = '\0';
    if (text == NULL || text_end > end) {
        return false;
    }
    while (text < text_end) {
        if (len + 1 == size) {
            out[0] = '\0';
            return false;
        }
        out[len++] = decode(&text, text_end);
    }
    out[len] = '\0';
    return true;
}
