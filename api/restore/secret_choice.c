#include "api/restore/secret_choice.h"

#include "base/text.h"
#include "model/policy_pattern.h"
#include "model/secret_id.h"

#include <string.h>

static bool is_arn(const char *word) {
    return strncmp(word, "arn:", strlen("arn:")) == 0;
}

enum errc secret_choice_check(const struct secret_choice *choice, struct err *err) {
    struct secret_id id;

    if (choice->account != NULL && !account_is_valid(choice->account)) {
        return err_set(err, ERR_INVALID_PARAMETER, "--account must be twelve digits");
    }
    for (size_t i = 0; i < choice->n_words; i++) {
        if (!is_arn(choice->words[i])) {
            continue;
        }
        if (secret_id_parse(choice->words[i], &id, err) != OK) {
            return err->code;
        }
        if (strcmp(id.region, choice->region) != 0 &&
            !texts_are_equal(id.region, choice->other_region)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s belongs to region %s, but this node is in region %s",
                           choice->words[i], id.region, choice->region);
        }
    }
    return OK;
}

static bool arn_fits(const char *word, const char *account, const Redoubt__Secret *secret) {
    struct secret_id id;
    struct err ignored;

    return secret_id_parse(word, &id, &ignored) == OK && strcmp(id.account, account) == 0 &&
           strcmp(id.name, secret->name) == 0 &&
           (id.suffix[0] == '\0' || strcmp(id.suffix, secret->suffix) == 0);
}

static bool word_fits(const char *word, const char *account, const Redoubt__Secret *secret) {
    return is_arn(word) ? arn_fits(word, account, secret)
                        : policy_pattern_matches(word, secret->name, false);
}

/* A tag's key may itself contain '='. */
static bool tag_fits(const char *wanted, const Redoubt__Tag *tag) {
    const size_t len = strlen(tag->key);

    return strncmp(wanted, tag->key, len) == 0 &&
           (wanted[len] == '\0' ||
            (wanted[len] == '=' && strcmp(wanted + len + 1, tag->value) == 0));
}

static bool has_tag(const char *wanted, const Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (tag_fits(wanted, secret->tags[i])) {
            return true;
        }
    }
    return false;
}

bool secret_choice_takes(const struct secret_choice *choice, const char *account,
                         const Redoubt__Secret *secret) {
    bool fits = choice->n_words == 0;

    if ((choice->account != NULL && strcmp(choice->account, account) != 0) ||
        (choice->tag != NULL && !has_tag(choice->tag, secret))) {
        return false;
    }
    for (size_t i = 0; i < choice->n_words; i++) {
        if (word_fits(choice->words[i], account, secret)) {
            choice->found[i] = true;
            fits = true;
        }
    }
    return fits;
}
