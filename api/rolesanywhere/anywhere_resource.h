/* The parts that the management operations of IAM Roles Anywhere share. Trust anchors, profiles and
 * revocation lists are entries of the directory, so every region that shares the identities has
 * them, and they change in the home region.
 *
 * The region in an ARN only says where the resource was created. A resource is found by its account
 * and id alone, and policies always see the stored ARN. Results are in the request's arena. */
#ifndef API_ROLESANYWHERE_ANYWHERE_RESOURCE_H
#define API_ROLESANYWHERE_ANYWHERE_RESOURCE_H

#include "api/iam/iam_directory.h"

enum { ANYWHERE_ID = 36, ANYWHERE_ARN_MAX = 1011 };

struct anywhere_arn {
    enum directory_kind kind;
    char account[LIMIT_ACCOUNT + 1];
    char id[ANYWHERE_ID + 1];
};

/* Reads "arn:PARTITION:rolesanywhere:REGION:ACCOUNT:trust-anchor/ID", or the ARN of a profile or a
 * revocation list. Returns false for any other text. Pure. */
MUSTCHECK bool anywhere_arn_parse(const char *text, struct anywhere_arn *ret);

/* One struct has the members of all requests. Each operation's shape selects some of them. */
struct anywhere_request {
    const char *anchor_id, *profile_id, *crl_id;
    const char *resource_arn; /* names the resource instead of an id */
    const char *name;
    struct opt_bool enabled;
    struct shape_list tags; /* the elements are struct op_tag */
    struct str_list tag_keys;
    const char *next_token;
    struct opt_int page_size;
    void *source;
    struct shape_list notifications;
    struct opt_bool checks_distribution_points;
    struct opt_bool refused; /* for ANYWHERE_REFUSED members; never set */
    struct str_list role_arns, policy_arns;
    const char *session_policy;
    struct opt_int duration;
    struct opt_bool accepts_session_name, requires_instance_properties;
    const char *field;
    struct shape_list rules;
    struct str_list specifiers;
    const char *anchor_arn;
    struct secret *crl_data;
    /* No request has this member. `redoubt apply` sets it to create a resource with this id, or to
     * replace the one that has it. */
    const char *chosen_id;
};

/* One struct has the members with which replies describe a resource of any kind. */
struct anywhere_detail {
    const char *id, *arn, *name;
    struct opt_bool enabled;
    struct opt_int created, updated;
    void *source;
    struct shape_list notifications;
    struct str_list role_arns, policy_arns;
    const char *session_policy, *created_by;
    struct opt_int duration;
    struct opt_bool accepts_session_name, requires_instance_properties;
    struct shape_list mappings;
    const char *anchor_arn;
    struct secret *crl_data;
};

struct anywhere_reply {
    void *detail;
    struct shape_list list;
    const char *next_token;
};

struct anywhere_kind {
    enum directory_kind kind;
    const char *word; /* in ARNs */
    const char *noun; /* in messages */
    size_t quota;     /* for each account; 0: the kind has another limit */
    /* Adds the members that only this kind has. The detail may borrow from the entry. */
    void (*describe)(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct anywhere_detail *ret);
};

extern const struct anywhere_kind anywhere_trust_anchors, anywhere_profiles, anywhere_crls;

/* An entry that an operation has read or created, and may modify. */
struct anywhere_item {
    struct iam_change *change; /* NULL in a READ */
    Redoubt__DirectoryEntry *entry;
    Redoubt__AnywhereResource *resource; /* a part of `entry` */
    Redoubt__DirectoryEntry *replaced;   /* see `chosen_id`; otherwise NULL */
};

/* Finds the resource that the request names. In a WRITE, the function also begins a change. Fails
 * with ERR_ANYWHERE_NOT_FOUND. */
MUSTCHECK enum errc anywhere_find(struct op_context *context, const struct anywhere_request *in,
                                  struct anywhere_item *ret);
/* Begins the change that creates a resource, with the request's name, state and tags. The caller
 * puts ret->resource into ret->entry, which is empty. */
MUSTCHECK enum errc anywhere_begin(struct op_context *context, const struct anywhere_kind *kind,
                                   const struct anywhere_request *in, struct anywhere_item *ret);
/* Works like anywhere_find, and also takes over the request's name and updates the time. */
MUSTCHECK enum errc anywhere_edit(struct op_context *context, const struct anywhere_request *in,
                                  struct anywhere_item *ret);
/* Stores the item and proposes its change. The reply describes the item. */
MUSTCHECK enum errc anywhere_save(struct op_context *context, const struct anywhere_item *item,
                                  struct op_command *ret);
MUSTCHECK enum errc anywhere_add_tags(struct op_context *context, const struct shape_list *tags,
                                      Redoubt__AnywhereResource *resource);
MUSTCHECK enum errc anywhere_list(struct op_context *context, const struct anywhere_kind *kind,
                                  const struct anywhere_request *in, struct anywhere_reply *out);

/* These handlers serve all kinds. */
op_target_fn anywhere_target;
op_read_fn anywhere_get;
op_prepare_fn anywhere_enable, anywhere_disable;
op_reply_fn anywhere_reply;

/* --- macros for the tables of operations --- */

extern const struct str_rule anywhere_id_rule, anywhere_name_rule;
extern const struct shape anywhere_tag_shape, anywhere_list_shape;

#define ANYWHERE_SHAPE(self, ...)                                                                  \
    {                                                                                              \
        sizeof(self), (const struct field[]){__VA_ARGS__},                                         \
            sizeof((const struct field[]){__VA_ARGS__}) / sizeof(struct field)                     \
    }
#define ANYWHERE_FIELD(self, kind, member, wire, flags, min, max, extra)                           \
    { FIELD_##kind, (flags), (wire), offsetof(self, member), (min), (max), (extra) }

#define ANYWHERE_IN(...)     (&(const struct shape)ANYWHERE_SHAPE(struct anywhere_request, __VA_ARGS__))
#define ANYWHERE_MEMBER(...) ANYWHERE_FIELD(struct anywhere_request, __VA_ARGS__)
#define ANYWHERE_FLAG(member, wire)                                                                \
    ANYWHERE_MEMBER(BOOL, member, wire, F_NONE, 0, SHAPE_NO_MAX, NULL)
#define ANYWHERE_REFUSED(wire) SHAPE_REFUSED(ANYWHERE_MEMBER, refused, wire)
#define ANYWHERE_ALIAS         ANYWHERE_REFUSED("aliasName")
#define ANYWHERE_ID_IN(place, member, wire)                                                        \
    ANYWHERE_MEMBER(STR, member, wire, F_REQ | (place), ANYWHERE_ID, ANYWHERE_ID, &anywhere_id_rule)
#define ANYWHERE_NAME(flags) ANYWHERE_MEMBER(STR, name, "name", flags, 1, 255, &anywhere_name_rule)
#define ANYWHERE_TAGS(flags) ANYWHERE_MEMBER(LIST, tags, "tags", flags, 0, 200, &anywhere_tag_shape)

#define ANYWHERE_OUT(...)    (&(const struct shape)ANYWHERE_SHAPE(struct anywhere_reply, __VA_ARGS__))
#define ANYWHERE_ANSWER(kind, member, wire, extra)                                                 \
    ANYWHERE_FIELD(struct anywhere_reply, kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, extra)
#define ANYWHERE_OUT_LIST(wire, shape)                                                             \
    ANYWHERE_OUT(ANYWHERE_ANSWER(STR, next_token, "nextToken", NULL),                              \
                 ANYWHERE_ANSWER(LIST, list, wire, shape))

#define ANYWHERE_SHOWN(kind, member, wire, extra)                                                  \
    ANYWHERE_FIELD(struct anywhere_detail, kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, extra)
#define ANYWHERE_SHOWN_TIME(member, wire)                                                          \
    ANYWHERE_FIELD(struct anywhere_detail, TIME, member, wire, F_ISO, 0, SHAPE_NO_MAX, NULL)
/* The members that all kinds show. `prefix` begins the names of the id and of the ARN. */
#define ANYWHERE_SHOWN_COMMON(prefix)                                                              \
    ANYWHERE_SHOWN(STR, id, prefix "Id", NULL), ANYWHERE_SHOWN(STR, arn, prefix "Arn", NULL),      \
        ANYWHERE_SHOWN(STR, name, "name", NULL), ANYWHERE_SHOWN(BOOL, enabled, "enabled", NULL),   \
        ANYWHERE_SHOWN_TIME(created, "createdAt"), ANYWHERE_SHOWN_TIME(updated, "updatedAt")

#define ANYWHERE_OP(name, route_, summary_, ...)                                                   \
    { OP_NAMED(rolesanywhere, name), .rest.route = (route_), .summary = (summary_), __VA_ARGS__ }
/* A WRITE of an existing resource, which the reply describes. */
#define ANYWHERE_CHANGE(name, route, summary, prepare_, in_, out_)                                 \
    ANYWHERE_OP(name, route, summary, .class = OP_WRITE, .target = anywhere_target, .in = (in_),   \
                .out = (out_), .errors = ERRS(ERR_ANYWHERE_NOT_FOUND), .prepare = (prepare_),      \
                .reply = anywhere_reply)
#define ANYWHERE_CREATE(name, route, summary, prepare_, in_, out_)                                 \
    ANYWHERE_OP(name, route, summary, .class = OP_WRITE, .rest.status = 201,                       \
                .iam_besides = BESIDES({.action = "rolesanywhere:TagResource", .member = "tags"}), \
                .in = (in_), .out = (out_), .errors = ERRS_NONE, .prepare = (prepare_),            \
                .reply = anywhere_reply)
#define ANYWHERE_GET(name, route, summary, in_, out_)                                              \
    ANYWHERE_OP(name, route, summary, .class = OP_READ, .target = anywhere_target, .in = (in_),    \
                .out = (out_), .errors = ERRS(ERR_ANYWHERE_NOT_FOUND), .read = anywhere_get)
#define ANYWHERE_LIST(name, route, summary, read_, out_)                                           \
    ANYWHERE_OP(name, route, summary, .class = OP_READ, .in = &anywhere_list_shape, .out = (out_), \
                .errors = ERRS_NONE, .read = (read_))

#endif
