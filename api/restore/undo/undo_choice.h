/* Selects the items of an undo. A word is "everything", "identities", a kind such as "users", or a
 * kind and a name such as "user/alice" or "role/ci-*". These functions are pure. */
#ifndef API_RESTORE_UNDO_UNDO_CHOICE_H
#define API_RESTORE_UNDO_UNDO_CHOICE_H

#include "api/restore/undo/items.h"

/* Says which of the items that did not exist at the restored time are removed. */
enum undo_removal {
    REMOVE_NOTHING,
    REMOVE_RESTORED, /* the items that were created before that time, which a restore has revived */
    REMOVE_ALL,
};

/* All borrowed. */
struct undo_choice {
    char *const *words; /* without words, everything is selected */
    size_t n_words;
    bool *found; /* found[i] is set once an item has matched words[i] */
    char *const *exceptions;
    size_t n_exceptions;
    bool *found_exceptions;
    const char *account; /* NULL selects all accounts */
    enum undo_removal removal;
    bool takes_namesakes;
};

/* The values are in order of precedence. */
enum undo_match {
    MATCH_NONE,
    MATCH_SELECTED,
    MATCH_NAMED, /* a word without a wildcard names the item */
    MATCH_EXCEPTED,
};

/* Returns ERR_INVALID_PARAMETER for a word that begins with no kind. */
MUSTCHECK enum errc undo_choice_check(const struct undo_choice *choice, struct err *err);
/* `account` is NULL for an item that belongs to no account. */
enum undo_match undo_choice_match(const struct undo_choice *choice, unsigned kind,
                                  const char *account, const char *label);
/* Returns true if a word can select an item of a kind from `first` to `last`. */
bool undo_choice_wants(const struct undo_choice *choice, unsigned first, unsigned last);
bool undo_choice_removes(const struct undo_choice *choice, int64_t created_ms, int64_t moment_ms);
/* Returns true for a word with a name that has no wildcard. */
bool undo_word_is_name(const char *word);
/* Returns NULL for a kind that a person cannot select. */
const char *undo_kind_word(unsigned kind);

#endif
