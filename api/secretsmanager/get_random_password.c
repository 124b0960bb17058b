/* GetRandomPassword: generates a password, without reading or storing any secret.
 *
 * The password lives only in the request's arena and is wiped with it. */
#include "api/secretsmanager/op_support.h"
#include "model/password.h"

#define IN(X)                                                                                      \
    X(INT, length, "PasswordLength", F_NONE, 1, LIMIT_PASSWORD, NULL)                              \
    X(STR, exclude, "ExcludeCharacters", F_NONE, 0, LIMIT_PASSWORD, NULL)                          \
    OP_PLAIN(X, BOOL, exclude_numbers, "ExcludeNumbers")                                           \
    OP_PLAIN(X, BOOL, exclude_punctuation, "ExcludePunctuation")                                   \
    OP_PLAIN(X, BOOL, exclude_uppercase, "ExcludeUppercase")                                       \
    OP_PLAIN(X, BOOL, exclude_lowercase, "ExcludeLowercase")                                       \
    OP_PLAIN(X, BOOL, include_space, "IncludeSpace")                                               \
    OP_PLAIN(X, BOOL, require_each, "RequireEachIncludedType")

#define OUT(X) OP_PLAIN(X, SECRET, password, "RandomPassword")

enum { LENGTH_USUAL = 32 };

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_get_random_password = {
    READS(secretsmanager, "GetRandomPassword", in, out),
    .summary = "A random password",
    .stateless = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_INTERNAL_SERVICE),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const struct password_source source = {.random = context->world->random,
                                           .ctx = context->world->ctx};
    const struct password_rules rules = {
        .length = in->length.present ? (size_t)in->length.value : LENGTH_USUAL,
        .exclude = in->exclude,
        .exclude_uppercase = in->exclude_uppercase.value,
        .exclude_lowercase = in->exclude_lowercase.value,
        .exclude_numbers = in->exclude_numbers.value,
        .exclude_punctuation = in->exclude_punctuation.value,
        .include_space = in->include_space.value,
        .require_each_type = !in->require_each.present || in->require_each.value,
    };
    struct secret *password = op_new_secret(context->arena, rules.length);

    if (password == NULL) {
        return op_no_memory(context);
    }
    out->password = password;
    return password_make(&rules, &source, (char *)password->data, context->err);
}
