#include "api/sts/sts_shapes.h"

#include <string.h>

#define TEXT_PATTERN                                                                               \
    "[\\u0009\\u000A\\u000D\\u0020-\\u007E\\u0085\\u00A0-\\uD7FF\\uE000-\\uFFFD\\u10000-"          \
    "\\u10FFFF]+"

/* Rejects control characters other than tab, CR and LF. */
static bool is_text(const char *text) {
    for (const char *c = text; *c != '\0'; c++) {
        if ((*c > 0 && *c < ' ' && strchr("\t\n\r", *c) == NULL) || *c == 0x7f) {
            return false;
        }
    }
    return text[0] != '\0';
}

/* Accepts characters up to U+00FF. Their UTF-8 encoding has no byte above 0xC3. */
static bool is_latin_text(const char *text) {
    for (const char *c = text; *c != '\0'; c++) {
        if ((uint8_t)*c > 0xC3) {
            return false;
        }
    }
    return is_text(text);
}

static bool is_external_id(const char *text) {
    return text[strspn(text, WORD_CHARACTERS "+=,.@:/-")] == '\0';
}

const struct str_rule sts_text_rule = {.matches = is_text, .pattern = TEXT_PATTERN};
const struct str_rule sts_policy_rule = {.matches = is_latin_text,
                                         .pattern = "[\\u0009\\u000A\\u000D\\u0020-\\u00FF]+"};
const struct str_rule sts_external_id_rule = {.matches = is_external_id,
                                              .pattern = "[\\w+=,.@:\\/-]*"};

static bool is_code(const char *text) {
    return text[strspn(text, "0123456789")] == '\0';
}

const struct str_rule sts_device_rule = {.matches = is_external_id, .pattern = "[\\w+=/:,.@-]*"};
const struct str_rule sts_code_rule = {.matches = is_code, .pattern = "[\\d]*"};

#define SHAPE_SELF struct sts_credentials
DEFINE_SHAPE(sts_credentials, STS_CREDENTIALS)
#undef SHAPE_SELF
#define SHAPE_SELF struct sts_assumed_role_user
DEFINE_SHAPE(sts_assumed_role_user, STS_ASSUMED_ROLE_USER)
#undef SHAPE_SELF
#define SHAPE_SELF struct sts_policy_arn
DEFINE_SHAPE(sts_policy_arn, STS_POLICY_ARN)
#undef SHAPE_SELF
#define SHAPE_SELF struct sts_tag
DEFINE_SHAPE(sts_tag, STS_TAG)
#undef SHAPE_SELF
