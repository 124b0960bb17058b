#include "api/restore/restore_report.h"

#include "base/check.h"
#include "model/json_text.h"
#include "state/commands/secret_ops.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { ID_SHOWN = 8 };

static const char *const outcome_names[] = {
    [RESTORE_UNCHANGED] = "unchanged", [RESTORE_RECREATED] = "recreated",
    [RESTORE_CHANGED] = "changed",     [RESTORE_LEFT] = "left",
    [RESTORE_REFUSED] = "refused",
};

const char *restore_outcome_name(unsigned outcome) {
    return outcome < ARRAY_LEN(outcome_names) ? outcome_names[outcome] : NULL;
}

/* Appends "LABEL VERSION" to the list in `out`, or "..." if that does not fit. */
static void add_label(char out[RESTORE_LABELS], const char *label, const char *version) {
    static const char more[] = ", ...";
    const size_t len = strlen(out);
    const size_t room = RESTORE_LABELS - sizeof(more) - len;
    char text[LIMIT_STAGE + ID_SHOWN + 4];
    int n =
        snprintf(text, sizeof(text), "%s%s %.*s", len > 0 ? ", " : "", label, ID_SHOWN, version);

    if (len >= strlen(more) && strcmp(out + len - strlen(more), more) == 0) {
        return;
    }
    (void)snprintf(out + len, RESTORE_LABELS - len, "%s", (size_t)n < room ? text : more);
}

/* Lists AWSCURRENT first, then the other labels from the newest version to the oldest. */
static void fill_side(struct restore_side *ret, const Redoubt__Secret *secret) {
    const Redoubt__Version *current;

    *ret = (struct restore_side){.versions = 0};
    if (secret == NULL) {
        return;
    }
    ret->versions = secret->n_versions;
    current = version_labelled(secret, STAGE_CURRENT);
    if (current != NULL) {
        add_label(ret->labels, STAGE_CURRENT, current->id);
    }
    for (size_t i = secret->n_versions; i > 0; i--) {
        const Redoubt__Version *version = secret->versions[i - 1];
        for (size_t k = 0; k < version->n_stages; k++) {
            if (strcmp(version->stages[k], STAGE_CURRENT) != 0) {
                add_label(ret->labels, version->stages[k], version->id);
            }
        }
    }
}

void restore_row_fill(struct restore_row *row, const char *account, const char *suffix,
                      const Redoubt__Secret *then, const Redoubt__Secret *now) {
    (void)snprintf(row->account, sizeof(row->account), "%s", account);
    (void)snprintf(row->name, sizeof(row->name), "%s", then->name);
    (void)snprintf(row->suffix, sizeof(row->suffix), "%s", suffix);
    fill_side(&row->then, then);
    fill_side(&row->now, now);
}

void restore_row_note(struct restore_row *row, const char *fmt, ...) {
    const size_t len = strlen(row->note);
    char *end = row->note + sizeof(row->note) - sizeof("...");
    va_list args;

    if (len + 1 < sizeof(row->note)) {
        row->note[len] = ' ';
        row->note[len + 1] = '\0';
        va_start(args, fmt);
        (void)vsnprintf(row->note + len + (len > 0), sizeof(row->note) - len - (len > 0), fmt,
                        args);
        va_end(args);
    }
    if (strlen(row->note) + 1 == sizeof(row->note)) {
        memcpy(row->note + json_text_cut(row->note, (size_t)(end - row->note)), "...",
               sizeof("..."));
    }
}

#define SELF struct restore_side
static const struct json_member side_members[] = {
    {"versions", MEMBER_COUNT, NEEDED(versions)},
    {"labels", MEMBER_TEXT, AT(labels)},
};
static const struct json_struct side_json = JSON_STRUCT(side_members);
#undef SELF

#define SELF struct restore_row
static const struct json_member row_members[] = {
    {"account", MEMBER_TEXT, NEEDED(account)},
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"suffix", MEMBER_TEXT, AT(suffix)},
    {"outcome", MEMBER_WORD, NEEDED(outcome), .word = restore_outcome_name},
    {"then", MEMBER_STRUCT, NEEDED(then), .of = &side_json},
    {"now", MEMBER_STRUCT, NEEDED(now), .of = &side_json},
    {"deleted", MEMBER_BOOL, AT(is_deleted)},
    {"note", MEMBER_TEXT, AT(note)},
};
const struct json_struct restore_row_json = JSON_STRUCT(row_members);
#undef SELF

#define SELF struct restore_page
static const struct json_member page_members[] = {
    {"secrets", MEMBER_LIST, NEEDED(rows), COUNT(n), .of = &restore_row_json},
};
const struct json_struct restore_page_json = JSON_STRUCT(page_members);
