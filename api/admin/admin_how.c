/* Reads the words in the member `how` of an administrator's request. Only whole words count, so
 * that "no-prune" is never taken for "prune". */
#include "api/admin/admin_request.h"

#include <string.h>

#define SEPARATORS " ,"

static bool has_word(const char *words, const char *word, size_t len) {
    for (const char *at = words; *at != '\0'; at += strspn(at, SEPARATORS)) {
        const size_t n = strcspn(at, SEPARATORS);
        if (n == len && memcmp(at, word, len) == 0) {
            return true;
        }
        at += n;
    }
    return false;
}

bool admin_how_has(const struct admin_ask *ask, const char *word) {
    return has_word(ask->how, word, strlen(word));
}

bool admin_needs_how(struct admin_request *admin, const char *words) {
    for (const char *at = admin->ask.how; *at != '\0'; at += strspn(at, SEPARATORS)) {
        const size_t n = strcspn(at, SEPARATORS);
        if (n > 0 && !has_word(words, at, n)) {
            admin_fail(admin, ERR_MALFORMED,
                       "\"how\" has the unknown word \"%.*s\". The known words are: %s", (int)n, at,
                       words);
            return false;
        }
        at += n;
    }
    return true;
}
