#include "api/iam/iam_shapes.h"

#include "model/tags.h"

#include <string.h>

/* --- names and paths --- */

static bool name_matches(const char *text) {
    return op_is_made_of(text, WORD_CHARACTERS "+=,.@-");
}

static bool id_matches(const char *text) {
    return op_is_made_of(text, WORD_CHARACTERS);
}

/* Of the characters from '!' on, up to `last`. */
static bool is_visible(const char *text, char last) {
    for (; *text != '\0'; text++) {
        if (*text < '!' || *text > last) {
            return false;
        }
    }
    return true;
}

static bool path_matches(const char *text) {
    size_t len = strlen(text);

    return strcmp(text, "/") == 0 ||
           (len > 2 && text[0] == '/' && text[len - 1] == '/' && is_visible(text, '~'));
}

static bool path_prefix_matches(const char *text) {
    return text[0] == '/' && is_visible(text, '\x7f');
}

/* Parts of a name's characters, each between two slashes. */
static bool policy_path_matches(const char *text) {
    size_t len = strlen(text);

    return len > 0 && text[0] == '/' && text[len - 1] == '/' && strstr(text, "//") == NULL &&
           text[strspn(text, WORD_CHARACTERS "+=,.@-/")] == '\0';
}

const struct str_rule iam_name_rule = {.matches = name_matches, .pattern = "[\\w+=,.@-]+"};
const struct str_rule iam_id_rule = {.matches = id_matches, .pattern = "[\\w]+"};
const struct str_rule iam_path_rule = {.matches = path_matches,
                                       .pattern = "(\\u002F)|(\\u002F[\\u0021-\\u007E]+\\u002F)"};
const struct str_rule iam_path_prefix_rule = {.matches = path_prefix_matches,
                                              .pattern = "\\u002F[\\u0021-\\u007F]*"};
const struct str_rule iam_policy_path_rule = {.matches = policy_path_matches,
                                              .pattern = "((/[A-Za-z0-9\\.,\\+@=_-]+)*)/"};

/* --- texts --- */

/* Characters up to U+00FF, which are two bytes of UTF-8 from U+0080 on; of those below ' ' tab and
 * ends of lines. `gap`: not those from U+007F to U+00A0. */
static bool is_latin(const char *text, bool gap) {
    const unsigned char *at = (const unsigned char *)text;

    for (; *at != '\0'; at++) {
        if (*at == 0xc2 || *at == 0xc3) {
            if (gap && *at == 0xc2 && at[1] <= 0xa0) {
                return false;
            }
            at++; /* the text is UTF-8: there is another byte */
        } else if (*at > 0x7f || (gap && *at == 0x7f) ||
                   (*at < ' ' && strchr("\t\n\r", *at) == NULL)) {
            return false;
        }
    }
    return true;
}

static bool document_matches(const char *text) {
    return text[0] != '\0' && is_latin(text, false);
}

static bool description_matches(const char *text) {
    return is_latin(text, true);
}

static bool marker_matches(const char *text) {
    return document_matches(text) && strpbrk(text, "\t\n\r") == NULL;
}

static bool tag_key_matches(const char *text) {
    return text[0] != '\0' && tag_text_is_valid(text);
}

/* v3; the service has a form with a dot and more besides. */
static bool version_matches(const char *text) {
    size_t digits = text[0] == 'v' ? strspn(text + 1, "0123456789") : 0;
    const char *rest = text + 1 + digits;

    return digits > 0 && text[1] != '0' &&
           (*rest == '\0' ||
            (*rest == '.' && rest[1 + strspn(rest + 1, LETTERS_AND_DIGITS "-")] == 0));
}

const struct str_rule iam_document_rule = {.matches = document_matches,
                                           .pattern = "[\\u0009\\u000A\\u000D\\u0020-\\u00FF]+"};
const struct str_rule iam_description_rule = {
    .matches = description_matches,
    .pattern = "[\\u0009\\u000A\\u000D\\u0020-\\u007E\\u00A1-\\u00FF]*"};
const struct str_rule iam_marker_rule = {.matches = marker_matches,
                                         .pattern = "[\\u0020-\\u00FF]+"};
const struct str_rule iam_version_rule = {.matches = version_matches,
                                          .pattern = "v[1-9][0-9]*(\\.[A-Za-z0-9-]*)?"};
const struct str_rule iam_tag_key_rule = {.matches = tag_key_matches,
                                          .pattern = "[\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]+",
                                          .min = 1,
                                          .max = LIMIT_TAG_KEY};
static const struct str_rule tag_value_rule = {.matches = tag_text_is_valid,
                                               .pattern = "[\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]*"};

static const char *const statuses[] = {"Active", "Inactive", NULL};
static const char *const usages[] = {"PermissionsPolicy", "PermissionsBoundary", NULL};
const struct str_rule iam_status_rule = {.values = statuses};
const struct str_rule iam_usage_rule = {.values = usages};

/* --- shapes --- */

#define SHOWN(...) IAM_SHOWN(struct iam_entity, __VA_ARGS__)
#define OF(of)                                                                                     \
    SHOWN(STR, path, "Path", NULL), SHOWN(STR, name, of "Name", NULL),                             \
        SHOWN(STR, id, of "Id", NULL), SHOWN(STR, arn, "Arn", NULL), CREATED
#define CREATED     SHOWN(TIME, created, "CreateDate", NULL)
#define DESCRIPTION SHOWN(STR, description, "Description", NULL)
#define BOUNDARY    SHOWN(STRUCT, boundary, "PermissionsBoundary", &boundary_shape)
#define TAGS        SHOWN(LIST, tags, "Tags", &iam_tag_shape)
#define KEY                                                                                        \
    SHOWN(STR, name, "UserName", NULL), SHOWN(STR, id, "AccessKeyId", NULL),                       \
        SHOWN(STR, type, "Status", NULL), CREATED
#define SHAPE(...) IAM_SHAPE(struct iam_entity, __VA_ARGS__)

const struct shape iam_tag_shape = IAM_SHAPE(
    struct op_tag,
    IAM_FIELD(struct op_tag, STR, key, "Key", F_REQ, 1, LIMIT_TAG_KEY, &iam_tag_key_rule),
    IAM_FIELD(struct op_tag, STR, value, "Value", F_REQ, 0, LIMIT_TAG_VALUE, &tag_value_rule));
static const struct shape boundary_shape = SHAPE(SHOWN(STR, type, "PermissionsBoundaryType", NULL),
                                                 SHOWN(STR, arn, "PermissionsBoundaryArn", NULL));
static const struct shape last_use_shape =
    SHAPE(SHOWN(TIME, changed, "LastUsedDate", NULL), SHOWN(STR, name, "Region", NULL));
const struct shape iam_user_shape = SHAPE(OF("User"), BOUNDARY, TAGS);
const struct shape iam_role_shape =
    SHAPE(OF("Role"), SHOWN(STR, document, "AssumeRolePolicyDocument", NULL), DESCRIPTION,
          SHOWN(INT, max_session, "MaxSessionDuration", NULL), BOUNDARY, TAGS,
          SHOWN(STRUCT, last_use, "RoleLastUsed", &last_use_shape));
const struct shape iam_group_shape = SHAPE(OF("Group"));
const struct shape iam_profile_shape =
    SHAPE(OF("InstanceProfile"), SHOWN(LIST, roles, "Roles", &iam_role_shape), TAGS);
const struct shape iam_policy_shape = SHAPE(
    SHOWN(STR, name, "PolicyName", NULL), SHOWN(STR, id, "PolicyId", NULL),
    SHOWN(STR, arn, "Arn", NULL), SHOWN(STR, path, "Path", NULL),
    SHOWN(STR, version, "DefaultVersionId", NULL), SHOWN(INT, attachments, "AttachmentCount", NULL),
    SHOWN(INT, boundaries, "PermissionsBoundaryUsageCount", NULL),
    SHOWN(BOOL, is_attachable, "IsAttachable", NULL), DESCRIPTION, CREATED,
    SHOWN(TIME, changed, "UpdateDate", NULL), TAGS);
const struct shape iam_version_shape =
    SHAPE(SHOWN(STR, document, "Document", NULL), SHOWN(STR, id, "VersionId", NULL),
          SHOWN(BOOL, is_default, "IsDefaultVersion", NULL), CREATED);
const struct shape iam_attached_shape =
    SHAPE(SHOWN(STR, name, "PolicyName", NULL), SHOWN(STR, arn, "PolicyArn", NULL));
const struct shape iam_user_name_shape =
    SHAPE(SHOWN(STR, name, "UserName", NULL), SHOWN(STR, id, "UserId", NULL));
const struct shape iam_group_name_shape =
    SHAPE(SHOWN(STR, name, "GroupName", NULL), SHOWN(STR, id, "GroupId", NULL));
const struct shape iam_role_name_shape =
    SHAPE(SHOWN(STR, name, "RoleName", NULL), SHOWN(STR, id, "RoleId", NULL));
const struct shape iam_key_shape = SHAPE(KEY);
const struct shape iam_new_key_shape = SHAPE(KEY, SHOWN(SECRET, secret, "SecretAccessKey", NULL));
