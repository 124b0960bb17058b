/* The table of all settings: conf.def, the rates of throttle.def and the quotas of quotas.def.
 *
 * The parser, the example file, the reference and reloads all use this table. Any thread may call
 * these functions. */
#ifndef SERVER_CONFIG_SETTINGS_H
#define SERVER_CONFIG_SETTINGS_H

#include "base/ini_file.h"
#include "server/config/config.h"

enum { SETTING_NAME = 64 };

struct setting;

struct reading {
    const char *path; /* the configuration file */
    char why[128];    /* buffer in which a `read` function may format its error */
};

struct setting_type {
    /* Parses a value into `out`. Returns NULL, or the reason why the value is invalid. */
    const char *(*read)(struct reading *reading, const struct setting *setting,
                        const struct ini_setting *given, void *out);
    const char *values;   /* describes the valid values; NULL for a number */
    const char *yes, *no; /* for a bool: the words that mean true and false */
    bool needs_text;      /* an empty value counts as missing */
    bool is_path;
};

/* The C type of the member in struct config. A quota is an atomic number. */
enum setting_kind { SETTING_TEXT, SETTING_BOOL, SETTING_NUMBER, SETTING_QUOTA };

/* How a changed setting takes effect: by a restart, or by a reload. With CHANGE_MOVE a reload
 * applies a new path, but adding or removing the setting needs a restart. With CHANGE_SHARED a
 * reload applies it, and so does `redoubt config set`. */
enum setting_change { CHANGE_RESTART, CHANGE_RELOAD, CHANGE_MOVE, CHANGE_SHARED };

struct setting {
    const char *section, *key;
    const char *sentence;
    enum setting_kind kind;
    enum setting_change change;
    const struct setting_type *type;
    size_t offset;              /* the member's offset in struct config */
    const char *initial;        /* the default text from conf.def; NULL for a number */
    int64_t usual, least, most; /* a number's default, minimum and maximum */
    const char *unit;           /* a number's unit; "" for a plain count */
};

/* The settings of one section are adjacent. */
extern const struct setting settings_table[];
extern const size_t settings_len;

const struct setting *setting_find(const char *section, const char *key);
/* Commands and stored settings write a name as SECTION.KEY. */
struct setting_name {
    char text[SETTING_NAME];
};
struct setting_name setting_name(const struct setting *setting);
const struct setting *setting_find_name(const char *name);
/* Returns the setting that a mistyped or misplaced name probably means, or NULL. */
const struct setting *setting_nearest(const char *section, const char *key);
/* Returns whether `typed` differs from `name` by at most two typos. Short names allow fewer. */
bool setting_name_is_near(const char *typed, const char *name);

bool setting_is_required(const struct setting *setting);
/* Returns whether the setting may be omitted and has no default. */
bool setting_is_optional(const struct setting *setting);

/* Returns NULL, or the reason why the value is invalid. An invalid value is not stored. */
const char *setting_read(const struct setting *setting, struct reading *reading,
                         const struct ini_setting *given, struct config *config);
void setting_set_default(const struct setting *setting, struct config *config);
/* Returns the value as a file would have it. */
const char *setting_text(const struct setting *setting, const struct config *config,
                         char out[CONFIG_TEXT]);
/* Copies the value and its source. */
void setting_copy(const struct setting *setting, const struct config *from, struct config *to);

/* The effect of a reload on a setting: it is unchanged, is applied now, or needs a restart. */
enum setting_verdict { SETTING_SAME, SETTING_TAKEN, SETTING_WAITS };
enum setting_verdict setting_compare(const struct setting *setting, const struct config *running,
                                     const struct config *wanted);

/* config.c also uses the next two functions for [peers], which has no rows in settings_table. */
bool setting_address_is_valid(const char *value);
void setting_drop_blanks(char *text);

#endif
