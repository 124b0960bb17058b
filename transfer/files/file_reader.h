/* The interface of the readers for each file format, and their shared helpers.
 *
 * A reader passes through a text once. secret_file.c runs one reader to validate the whole file,
 * and then a second to produce the secrets. One thread. */
#ifndef TRANSFER_FILES_FILE_READER_H
#define TRANSFER_FILES_FILE_READER_H

#include "base/errc.h"
#include "transfer/moved_secret.h"

#include <stdbool.h>
#include <stddef.h>

struct file_text {
    /* The text is NUL-terminated UTF-8 with LF line ends and no other NUL. CSV is the exception: it
     * keeps its line ends, and its UTF-8 is checked row by row. */
    const char *data;
    size_t len;
    const char *prefix; /* prepended to each name */
    const char *as_one; /* if set, all values go into one secret of this name */
    /* True if the user gave --as, even while `as_one` is cleared for the validation pass. */
    bool is_for_one;
    bool had_mixed_line_ends; /* some lines ended with CR LF or CR, and others with LF */
    const char *columns;      /* the header for a CSV file that has none, or NULL */
};

/* Each format's reader embeds this struct. */
struct file_reader {
    /* Returns the next secret, owned, or NULL after the last. The message of ERR_MALFORMED begins
     * with the line number, and never quotes the text. */
    enum errc (*next)(struct file_reader *reader, struct moved_secret **ret, struct err *err);
    void (*free)(struct file_reader *reader);
    size_t line; /* the first line of the secret that was returned last */
};

/* Each constructor borrows `text`, and returns a new reader or NULL if memory runs out. */
struct file_reader *env_reader_new(const struct file_text *text);
struct file_reader *json_reader_new(const struct file_text *text);
struct file_reader *csv_reader_new(const struct file_text *text);
struct file_reader *kubernetes_reader_new(const struct file_text *text);

/* Returns a trimmed copy of a title or a name, with Unicode blanks normalized, or NULL if memory
 * runs out. The caller frees the copy with wipe_free. */
MUSTCHECK char *file_word(const char *text, size_t len);
/* Creates a secret named by the prefix and `name`. An invalid name sets the secret's `problem`.
 * Returns NULL if memory runs out. */
MUSTCHECK struct moved_secret *file_secret_new(const struct file_text *text, const char *name);
/* Sets the value, refuses a stand-in (stand_ins.h), and adds notes if the value looks suspicious. A
 * NULL `id` generates a version id. Returns false if memory runs out. */
MUSTCHECK bool file_secret_set_value(struct moved_secret *secret, const char *id, bool is_binary,
                                     const void *data, size_t len);
/* An invalid tag is left out with a note. Both functions return false if memory runs out. */
MUSTCHECK bool file_secret_describe(struct moved_secret *secret, const char *description);
MUSTCHECK bool file_secret_tag(struct moved_secret *secret, const char *key, const char *value);
/* Decodes base64 that may span lines into an owned, NUL-terminated *ret. Sets ret->data to NULL if
 * the text is not base64. Returns false if memory runs out. */
MUSTCHECK bool file_decode(const struct secret *text, struct secret *ret);

#define FILE_IS_NOT_UTF8                                                                           \
    "the text is not UTF-8: save the file as UTF-8 (in a spreadsheet: \"CSV UTF-8\")"
#define FILE_IS_SOPS(options, format)                                                              \
    "the file is encrypted by sops: decrypt it, as in `sops decrypt " options                      \
    "FILE | redoubt import " format " -`"

#endif
