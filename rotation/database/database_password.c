/* Uses rejection sampling, so that all passwords that meet the rules are equally likely. */
#include "rotation/database/database_password.h"

#include "model/password.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>

enum {
    EACH_TYPE_MIN = 4,
    STEPS_MAX = 3,    /* the limit of count_steps() */
    TRIES_MAX = 2000, /* about one random password in 25 meets the rules */
};

static void random_bytes(void *world, void *out, size_t len) {
    world_random(world, out, len);
}

/* Counts the characters that are one letter or digit away from the previous character, as in "bC"
 * or "65". CrackLib, the password checker, refuses a password with too many such steps. */
static size_t count_steps(const char *password) {
    size_t steps = 0;

    for (const char *c = password; c[1] != '\0'; c++) {
        steps += abs(tolower((unsigned char)c[0]) - tolower((unsigned char)c[1])) == 1;
    }
    return steps;
}

static bool qualifies(const char *password) {
    size_t capitals = 0;
    size_t small = 0;
    size_t digits = 0;
    size_t signs = 0;

    for (const char *c = password; *c != '\0'; c++) {
        if (*c >= 'A' && *c <= 'Z') {
            capitals++;
        } else if (*c >= 'a' && *c <= 'z') {
            small++;
        } else if (c == password) {
            return false;
        } else if (*c >= '0' && *c <= '9') {
            digits++;
        } else {
            signs++;
        }
    }
    return capitals >= EACH_TYPE_MIN && small >= EACH_TYPE_MIN && digits >= EACH_TYPE_MIN &&
           signs >= EACH_TYPE_MIN && count_steps(password) <= STEPS_MAX;
}

enum errc database_password_make(const struct world *world, char ret[DATABASE_PASSWORD_LENGTH + 1],
                                 struct err *err) {
    const struct password_rules rules = {.length = DATABASE_PASSWORD_LENGTH,
                                         .exclude = "!\"#$%&'()*+,/:;<=>?@[\\]^`{|}~",
                                         .require_each_type = true};
    const struct password_source source = {random_bytes, (void *)(uintptr_t)world};

    ret[DATABASE_PASSWORD_LENGTH] = '\0';
    for (int i = 0; i < TRIES_MAX; i++) {
        const enum errc code = password_make(&rules, &source, ret, err);
        if (code != OK || qualifies(ret)) {
            return code;
        }
    }
    return err_set(err, ERR_INTERNAL_SERVICE,
                   "cannot generate a password: the random number generator appears to be broken");
}
