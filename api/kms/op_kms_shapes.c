#include "api/kms/op_kms_shapes.h"

#include <string.h>

#define SHAPE_SELF struct kms_tag
DEFINE_SHAPE(kms_tag, KMS_TAG)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_related_key
DEFINE_SHAPE(kms_related_key, KMS_RELATED_KEY)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_related_keys
DEFINE_SHAPE(kms_related_keys, KMS_RELATED_KEYS)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_key_metadata
DEFINE_SHAPE(kms_key_metadata, KMS_KEY_METADATA)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_key_metadata_out
DEFINE_SHAPE(kms_key_metadata_out, KMS_KEY_METADATA_OUT)
#undef SHAPE_SELF

static bool alias_matches(const char *text) {
    return op_is_made_of(text, WORD_CHARACTERS ":/-");
}

static bool policy_name_matches(const char *text) {
    return op_is_made_of(text, WORD_CHARACTERS);
}

/* U+0020 to U+00FF, and the controls of `also`. In UTF-8 what is above ASCII and within begins with
 * one of two bytes. */
static bool is_latin(const char *text, const char *also) {
    for (const char *at = text; *at != '\0'; at++) {
        unsigned char byte = (unsigned char)*at;
        if ((byte < 0x20 && strchr(also, *at) == NULL) || byte > 0xc3) {
            return false;
        }
    }
    return true;
}

static bool policy_matches(const char *text) {
    return is_latin(text, "\t\n\r");
}

static bool marker_matches(const char *text) {
    return is_latin(text, "");
}

const struct str_rule kms_alias_rule = {.matches = alias_matches, .pattern = "^[a-zA-Z0-9:/_-]+$"};
const struct str_rule kms_grant_token_rule = {.min = 1, .max = 8192};
const struct str_rule kms_algorithm_rule = {
    .values = (const char *const[]){"SYMMETRIC_DEFAULT", "RSAES_OAEP_SHA_1", "RSAES_OAEP_SHA_256",
                                    "SM2PKE", NULL},
    .usual = "SYMMETRIC_DEFAULT"};
const struct str_rule kms_data_key_spec_rule = {
    .values = (const char *const[]){"AES_256", "AES_128", NULL}};
const struct str_rule kms_policy_name_rule = {.matches = policy_name_matches, .pattern = "[\\w]+"};
const struct str_rule kms_policy_rule = {.matches = policy_matches,
                                         .pattern = "[\\u0009\\u000A\\u000D\\u0020-\\u00FF]+"};
const struct str_rule kms_marker_rule = {.matches = marker_matches,
                                         .pattern = "[\\u0020-\\u00FF]*"};
const struct str_rule kms_tag_key_rule = {.min = 1, .max = LIMIT_TAG_KEY};
