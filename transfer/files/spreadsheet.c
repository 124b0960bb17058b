#include "transfer/files/spreadsheet.h"

#include "base/check.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

enum { DIGITS_KEPT = 15 }; /* spreadsheets keep this many digits of a number */

/* Matches a number such as 1.23E+15 or 1,23E+15. */
static bool is_exponential(const char *text) {
    text += strspn(text, "+-") == 1 ? 1 : 0;
    if (strspn(text, DIGITS) != 1) {
        return false;
    }
    text++;
    if (*text == '.' || *text == ',') {
        text += 1 + strspn(text + 1, DIGITS);
    }
    if (*text != 'E' || (text[1] != '+' && text[1] != '-')) {
        return false;
    }
    text += 2;
    return *text != '\0' && text[strspn(text, DIGITS)] == '\0';
}

/* Matches a long integer whose digits after the fifteenth are all zero. */
static bool is_rounded(const char *text, size_t len) {
    return len > DIGITS_KEPT && strspn(text, DIGITS) == len &&
           strspn(text + DIGITS_KEPT, "0") == len - DIGITS_KEPT;
}

/* Matches a date such as "2-Jan" or "Jan-02", into which a spreadsheet converts the text "1-2". */
static bool is_date(const char *text, size_t len) {
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    const size_t n = strspn(text, DIGITS);
    const char *month = n > 0 ? text + n + 1 : text;

    if (len < 5 || len > 6 || n > 2 || (n > 0 ? text[n] : text[3]) != '-') {
        return false;
    }
    for (size_t i = 0; i + 3 < sizeof(months); i += 3) {
        if (strncmp(month, months + i, 3) == 0) {
            return n > 0 ? month[3] == '\0' : strspn(text + 4, DIGITS) == len - 4;
        }
    }
    return false;
}

static bool is_error(const char *text, size_t len) {
    static const char *const errors[] = {"#NAME?",  "#REF!", "#VALUE!", "#N/A",
                                         "#DIV/0!", "#NUM!", "#NULL!"};

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (strcmp(text, errors[i]) == 0) {
            return true;
        }
    }
    return len >= 3 && strspn(text, "#") == len;
}

const char *spreadsheet_damage(const char *text, size_t len) {
    if (is_exponential(text) || is_rounded(text, len)) {
        return "a number that a spreadsheet has rounded";
    }
    if (is_date(text, len)) {
        return "text that a spreadsheet has turned into a date";
    }
    if (is_error(text, len)) {
        return "a formula error, or the ### of a narrow column";
    }
    if (len >= 3 && strncmp(text, "=\"", 2) == 0 && text[len - 1] == '"') {
        return "text that a spreadsheet has wrapped in a formula";
    }
    if (len >= 2 && *text == '\'' && strchr("=+-@", text[1]) != NULL) {
        return "text that a spreadsheet has escaped with an apostrophe";
    }
    if (strstr(text, "&amp;") != NULL || strstr(text, "&lt;") != NULL ||
        strstr(text, "&gt;") != NULL || strstr(text, "&quot;") != NULL) {
        return "HTML escapes, which LastPass writes for & and <";
    }
    return NULL;
}
