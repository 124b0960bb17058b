#include "api/restore/undo/undo_choice.h"

#include "model/policy_pattern.h"

#include <string.h>

static const struct {
    const char *one, *many;
} kinds[ITEM_KINDS] = {
    [DIRECTORY_ACCOUNT] = {"account", "accounts"},
    [DIRECTORY_USER] = {"user", "users"},
    [DIRECTORY_ACCESS_KEY] = {"access-key", "access-keys"},
    [DIRECTORY_ROLE] = {"role", "roles"},
    [DIRECTORY_POLICY] = {"policy", "policies"},
    [DIRECTORY_GROUP] = {"group", "groups"},
    [DIRECTORY_INSTANCE_PROFILE] = {"instance-profile", "instance-profiles"},
    [DIRECTORY_OPEN_ID_PROVIDER] = {"oidc-provider", "oidc-providers"},
    [DIRECTORY_TRUST_ANCHOR] = {"trust-anchor", "trust-anchors"},
    [DIRECTORY_ANYWHERE_PROFILE] = {"anywhere-profile", "anywhere-profiles"},
    [DIRECTORY_REVOCATION_LIST] = {"crl", "crls"},
    [DIRECTORY_MACHINE] = {"machine", "machines"},
    [DIRECTORY_SETTINGS] = {"settings", "settings"},
    [ITEM_KEY] = {"key", "keys"},
    [ITEM_ALIAS] = {"alias", "aliases"},
    [ITEM_GRANT] = {"grant", "grants"},
    [ITEM_SECRET] = {"secret", "secrets"},
};

const char *undo_kind_word(unsigned kind) {
    return kinds[kind].one;
}

bool undo_word_is_name(const char *word) {
    return strchr(word, '/') != NULL && strpbrk(word, "*?") == NULL;
}

static bool begins_with_kind(const char *word, const char *kind) {
    return strcspn(word, "/") == strlen(kind) && strncmp(word, kind, strlen(kind)) == 0;
}

static bool word_has_kind(const char *word, unsigned kind) {
    if (kinds[kind].one == NULL) {
        return false;
    }
    if (strcmp(word, "identities") == 0) {
        return kind < ITEM_KEY && kind != DIRECTORY_MACHINE && kind != DIRECTORY_SETTINGS;
    }
    return strcmp(word, "everything") == 0 || begins_with_kind(word, kinds[kind].one) ||
           begins_with_kind(word, kinds[kind].many);
}

static bool words_have_kinds(char *const *words, size_t n, unsigned first, unsigned last) {
    for (size_t i = 0; i < n; i++) {
        for (unsigned kind = first; kind <= last; kind++) {
            if (word_has_kind(words[i], kind)) {
                return true;
            }
        }
    }
    return false;
}

bool undo_choice_wants(const struct undo_choice *choice, unsigned first, unsigned last) {
    return choice->n_words == 0 || words_have_kinds(choice->words, choice->n_words, first, last);
}

enum errc undo_choice_check(const struct undo_choice *choice, struct err *err) {
    for (size_t i = 0; i < choice->n_words + choice->n_exceptions; i++) {
        char *const *word =
            i < choice->n_words ? &choice->words[i] : &choice->exceptions[i - choice->n_words];

        if (!words_have_kinds(word, 1, 0, ITEM_KINDS - 1)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "\"%.100s\" does not begin with a kind. Use everything, identities, "
                           "machines, settings, keys or secrets, or a name such as user/alice, "
                           "role/ci-*, access-key/ID, key/ID, alias/NAME or secret/NAME",
                           *word);
        }
    }
    return OK;
}

/* IAM compares names without regard to case. A pattern for ids must not match a key's alias. */
static bool word_fits(const char *word, unsigned kind, const char *label) {
    const char *slash = strchr(word, '/');

    if (kind == ITEM_KEY && slash != NULL && begins_with_kind(label, "alias") &&
        !begins_with_kind(slash + 1, "alias")) {
        return false;
    }
    return word_has_kind(word, kind) &&
           (slash == NULL || policy_pattern_matches(slash + 1, label, kind < ITEM_KEY));
}

enum undo_match undo_choice_match(const struct undo_choice *choice, unsigned kind,
                                  const char *account, const char *label) {
    enum undo_match match = choice->n_words == 0 ? MATCH_SELECTED : MATCH_NONE;

    if (choice->account != NULL && (account == NULL || strcmp(account, choice->account) != 0)) {
        return MATCH_NONE;
    }
    for (size_t i = 0; i < choice->n_words; i++) {
        if (word_fits(choice->words[i], kind, label)) {
            choice->found[i] = true;
            match = match == MATCH_NAMED || undo_word_is_name(choice->words[i]) ? MATCH_NAMED
                                                                                : MATCH_SELECTED;
        }
    }
    for (size_t i = 0; i < choice->n_exceptions; i++) {
        if (word_fits(choice->exceptions[i], kind, label)) {
            choice->found_exceptions[i] = true;
            match = MATCH_EXCEPTED;
        }
    }
    return match;
}

bool undo_choice_removes(const struct undo_choice *choice, int64_t created_ms, int64_t moment_ms) {
    return choice->removal == REMOVE_ALL ||
           (choice->removal == REMOVE_RESTORED && created_ms < moment_ms);
}
