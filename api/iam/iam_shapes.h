/* The shapes of IAM requests and replies, and the macros that declare IAM operations.
 *
 * The operations use the same few members, mostly in the same way for users and roles. All requests
 * therefore share one struct, and all replies another. Each operation lists the members that it
 * has. Constant tables and pure predicates; any thread. */
#ifndef API_IAM_IAM_SHAPES_H
#define API_IAM_IAM_SHAPES_H

#include "api/operations/op.h"

/* --- requests --- */

struct iam_request {
    /* The resource that the request acts on is the first of the next five members that is set. For
     * example, AddUserToGroup sets `group` and `user`, and acts on the group. */
    const char *group;
    const char *profile;
    const char *user;
    const char *role;
    const char *arn;
    const char *provider; /* the ARN of an OpenID Connect provider; if set, the above are NULL */
    const char *url;
    const char *client;
    const char *new_name;
    const char *path;
    const char *policy_name;
    const char *document;
    const char *boundary; /* the ARN of a managed policy */
    const char *description;
    const char *version;
    const char *key_id;
    /* No shape has this member. If a test node sets it, CreateAccessKey creates the key `key_id`
     * with this secret instead of a random key. */
    struct secret *seeded_secret;
    const char *status;
    const char *marker;
    const char *path_prefix;
    const char *scope; /* `scope`, `usage` and `entities` filter a list */
    const char *usage;
    const char *entities;
    const char *service; /* accepted and ignored */
    struct opt_int max_items;
    struct opt_int max_session;
    struct opt_bool is_default;
    struct opt_bool only_attached;
    struct opt_bool of_all_users; /* accepted and ignored */
    struct opt_bool refused;      /* for SHAPE_REFUSED members; never set */
    struct shape_list tags;
    struct str_list keys;
    struct str_list clients;
    struct str_list thumbprints;
};

/* Works like offsetof, but does not compile if the member's C type does not match `kind`. */
#define IAM_OFFSET(self, kind, member)                                                             \
    (offsetof(self, member) +                                                                      \
     0 * sizeof(char[_Generic(((self *)NULL)->member, SHAPE_C_##kind : 1, default                  \
                              : -1)]))
#define IAM_FIELD(self, kind, member, wire, flags, min, max, extra)                                \
    { FIELD_##kind, (flags), (wire), IAM_OFFSET(self, kind, member), (min), (max), (extra) }
#define IAM_MEMBER(...) IAM_FIELD(struct iam_request, __VA_ARGS__)
#define IAM_TEXT(member, wire, flags, min, max, rule)                                              \
    IAM_MEMBER(STR, member, wire, flags, min, max, rule)
#define IAM_WORD(member, wire, rule) IAM_TEXT(member, wire, F_NONE, 0, SHAPE_NO_MAX, rule)

#define IAM_USER(flags, max)         IAM_TEXT(user, "UserName", flags, 1, max, &iam_name_rule)
#define IAM_ROLE                     IAM_TEXT(role, "RoleName", F_REQ, 1, 64, &iam_name_rule)
#define IAM_GROUP                    IAM_TEXT(group, "GroupName", F_REQ, 1, 128, &iam_name_rule)
#define IAM_PROFILE                  IAM_TEXT(profile, "InstanceProfileName", F_REQ, 1, 128, &iam_name_rule)
#define IAM_ARN                      IAM_TEXT(arn, "PolicyArn", F_REQ, 20, 2048, NULL)
#define IAM_PROVIDER                 IAM_TEXT(provider, "OpenIDConnectProviderArn", F_REQ, 20, 2048, NULL)
#define IAM_PATH(wire, rule)         IAM_TEXT(path, wire, F_NONE, 1, 512, rule)
#define IAM_POLICY_NAME              IAM_TEXT(policy_name, "PolicyName", F_REQ, 1, 128, &iam_name_rule)
#define IAM_DOCUMENT(wire)           IAM_TEXT(document, wire, F_REQ, 1, 131072, &iam_document_rule)
#define IAM_BOUNDARY(flags)          IAM_TEXT(boundary, "PermissionsBoundary", flags, 20, 2048, NULL)
#define IAM_DESCRIPTION(flags, rule) IAM_TEXT(description, "Description", flags, 0, 1000, rule)
#define IAM_VERSION_ID               IAM_TEXT(version, "VersionId", F_REQ, 0, SHAPE_NO_MAX, &iam_version_rule)
#define IAM_KEY_ID                   IAM_TEXT(key_id, "AccessKeyId", F_REQ, 16, 128, &iam_id_rule)
#define IAM_PATH_PREFIX(rule)        IAM_TEXT(path_prefix, "PathPrefix", F_NONE, 1, 512, rule)
#define IAM_USAGE                    IAM_WORD(usage, "PolicyUsageFilter", &iam_usage_rule)
#define IAM_FLAG(member, wire)       IAM_MEMBER(BOOL, member, wire, F_NONE, 0, SHAPE_NO_MAX, NULL)
#define IAM_MAX_SESSION                                                                            \
    IAM_MEMBER(INT, max_session, "MaxSessionDuration", F_NONE, 3600, 43200, NULL)
#define IAM_TAGS(flags) IAM_MEMBER(LIST, tags, "Tags", flags, 0, LIMIT_IAM_TAGS, &iam_tag_shape)
#define IAM_TAG_KEYS    IAM_MEMBER(STRS, keys, "TagKeys", F_REQ, 0, LIMIT_IAM_TAGS, &iam_tag_key_rule)
#define IAM_PAGE                                                                                   \
    IAM_TEXT(marker, "Marker", F_NONE, 1, 320, &iam_marker_rule),                                  \
        IAM_MEMBER(INT, max_items, "MaxItems", F_NONE, 1, 1000, NULL)
/* Refuses a member that only AWS's sign-in service or IAM Identity Center supports. */
#define IAM_REFUSED(wire) SHAPE_REFUSED(IAM_MEMBER, refused, wire)

extern const struct str_rule iam_name_rule;
extern const struct str_rule iam_id_rule;
extern const struct str_rule iam_path_rule;
extern const struct str_rule iam_path_prefix_rule;
extern const struct str_rule iam_policy_path_rule;
extern const struct str_rule iam_tag_key_rule;
extern const struct str_rule iam_document_rule;
extern const struct str_rule iam_description_rule;
extern const struct str_rule iam_version_rule;
extern const struct str_rule iam_marker_rule;
extern const struct str_rule iam_status_rule;
extern const struct str_rule iam_usage_rule;

/* --- replies --- */

struct iam_reply {
    void *entity;           /* usually a struct iam_entity */
    struct shape_list list; /* usually holds struct iam_entity */
    struct shape_list roles;
    struct shape_list groups;
    struct str_list names;
    struct str_list thumbprints;
    struct opt_int created;
    struct opt_bool is_truncated;
    const char *marker;
    const char *name;
    const char *policy_name;
    const char *document;
};

/* A user, group, role, instance profile, policy, policy version, boundary or access key in a reply.
 * Each shape selects the members that it shows. */
struct iam_entity {
    const char *path;
    const char *name; /* for an access key: the name of its user */
    const char *id;
    const char *arn;
    const char *type;
    const char *description;
    const char *document;
    const char *version;
    struct opt_int created;
    struct opt_int changed;
    struct opt_int max_session;
    struct opt_int attachments;
    struct opt_int boundaries;
    struct opt_bool is_attachable;
    struct opt_bool is_default;
    struct secret *secret;
    void *boundary;
    void *last_use;          /* for a role; `changed` is the date, and `name` the region */
    struct shape_list roles; /* for an instance profile */
    struct shape_list tags;
};

extern const struct shape iam_tag_shape; /* for struct op_tag; the rest are for struct iam_entity */
extern const struct shape iam_user_shape;
extern const struct shape iam_group_shape;
extern const struct shape iam_role_shape;
extern const struct shape iam_profile_shape;
extern const struct shape iam_policy_shape;
extern const struct shape iam_version_shape;
extern const struct shape iam_attached_shape;
extern const struct shape iam_user_name_shape; /* only the name and id */
extern const struct shape iam_group_name_shape;
extern const struct shape iam_role_name_shape;
extern const struct shape iam_key_shape;
extern const struct shape iam_new_key_shape; /* includes the secret */

#define IAM_SHOWN(self, kind, member, wire, extra)                                                 \
    IAM_FIELD(self, kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, extra)
#define IAM_ANSWER(...) IAM_SHOWN(struct iam_reply, __VA_ARGS__)
#define IAM_PAGE_END                                                                               \
    IAM_ANSWER(BOOL, is_truncated, "IsTruncated", NULL), IAM_ANSWER(STR, marker, "Marker", NULL)

/* --- operations --- */

#define IAM_SHAPE(self, ...)                                                                       \
    {                                                                                              \
        .size = sizeof(self), .fields = (const struct field[]){__VA_ARGS__},                       \
        .n_fields = sizeof((const struct field[]){__VA_ARGS__}) / sizeof(struct field)             \
    }
/* These macros take members such as IAM_ROLE and IAM_ANSWER(...). */
#define IAM_IN(...)            (&(const struct shape)IAM_SHAPE(struct iam_request, __VA_ARGS__))
#define IAM_OUT(...)           (&(const struct shape)IAM_SHAPE(struct iam_reply, __VA_ARGS__))
#define IAM_OUT_ONE(wire, of)  IAM_OUT(IAM_ANSWER(STRUCT, entity, wire, of))
#define IAM_OUT_LIST(wire, of) IAM_OUT(IAM_ANSWER(LIST, list, wire, of), IAM_PAGE_END)
#define IAM_OUT_NAMES(wire)    IAM_OUT(IAM_ANSWER(STRS, names, wire, NULL), IAM_PAGE_END)

/* Initializes a `struct op` from its name, its summary and further designated initializers. */
#define IAM_OP(called, does, ...)                                                                  \
    {                                                                                              \
        .name = (called), .service = AWS_IAM, .iam_action = "iam:" called, .summary = (does),      \
        .resource = RESOURCE_ANY, __VA_ARGS__                                                      \
    }
/* Declares a read of the resource that the request names. The last arguments are its errors. */
#define IAM_READ(called, does, function, request, answer, ...)                                     \
    IAM_OP(called, does, .class = OP_READ, .target = iam_target, .read = function, .in = request,  \
           .out = answer, .errors = ERRS(__VA_ARGS__))
/* Declares a write to the resource that the request names, with an empty reply. */
#define IAM_WRITE(called, does, function, request, ...)                                            \
    IAM_OP(called, does, .class = OP_WRITE, .target = iam_target, .prepare = function,             \
           .in = request, .errors = ERRS(__VA_ARGS__))

/* Authorizes against the resource in the request, or else the caller (see iam_resources.c). */
op_target_fn iam_target;

#endif
