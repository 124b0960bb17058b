/* Tags of users, roles, instance profiles, managed policies and OpenID Connect providers. */
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

static enum errc tag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource resource;
    enum errc code = iam_edit(context, in, &resource);

    if (code == OK) {
        code = iam_add_tags(context, &in->tags, &resource);
    }
    return code == OK ? iam_save(context, &resource, ret) : code;
}

static enum errc untag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource resource;
    enum errc code = iam_edit(context, in, &resource);

    if (code != OK) {
        return code;
    }
    iam_remove_tags(&in->keys, &resource);
    return iam_save(context, &resource, ret);
}

static enum errc list(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct iam_resource resource;
    struct iam_span span;
    enum errc code = iam_find(context, in, &resource);

    if (code == OK) {
        code = iam_span(context, in, *resource.n_tags, out, &span);
    }
    if (code == OK && span.n > 0) {
        out->list = iam_tags_out(context, *resource.tags + span.from, span.n);
    }
    out->list.present = true;
    return code == OK ? op_done(context) : code;
}

const struct op op_iam_tag_user =
    IAM_WRITE("TagUser", "Add tags to a user, or change their values", tag,
              IAM_IN(IAM_USER(F_REQ, 128), IAM_TAGS(F_REQ)), ERR_NO_SUCH_ENTITY,
              ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT);
const struct op op_iam_tag_role = IAM_WRITE(
    "TagRole", "Add tags to a role, or change their values", tag, IAM_IN(IAM_ROLE, IAM_TAGS(F_REQ)),
    ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT);
const struct op op_iam_tag_instance_profile =
    IAM_WRITE("TagInstanceProfile", "Add tags to an instance profile, or change their values", tag,
              IAM_IN(IAM_PROFILE, IAM_TAGS(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED,
              ERR_INVALID_INPUT);
const struct op op_iam_tag_policy =
    IAM_WRITE("TagPolicy", "Add tags to a managed policy, or change their values", tag,
              IAM_IN(IAM_ARN, IAM_TAGS(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED,
              ERR_INVALID_INPUT);

const struct op op_iam_tag_open_id_connect_provider = IAM_WRITE(
    "TagOpenIDConnectProvider", "Add tags to an OpenID Connect provider, or change their values",
    tag, IAM_IN(IAM_PROVIDER, IAM_TAGS(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT,
    ERR_IAM_LIMIT_EXCEEDED);

const struct op op_iam_untag_user =
    IAM_WRITE("UntagUser", "Remove tags from a user", untag,
              IAM_IN(IAM_USER(F_REQ, 128), IAM_TAG_KEYS), ERR_NO_SUCH_ENTITY);
const struct op op_iam_untag_role = IAM_WRITE("UntagRole", "Remove tags from a role", untag,
                                              IAM_IN(IAM_ROLE, IAM_TAG_KEYS), ERR_NO_SUCH_ENTITY);
const struct op op_iam_untag_instance_profile =
    IAM_WRITE("UntagInstanceProfile", "Remove tags from an instance profile", untag,
              IAM_IN(IAM_PROFILE, IAM_TAG_KEYS), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_untag_policy =
    IAM_WRITE("UntagPolicy", "Remove tags from a managed policy", untag,
              IAM_IN(IAM_ARN, IAM_TAG_KEYS), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);

const struct op op_iam_untag_open_id_connect_provider =
    IAM_WRITE("UntagOpenIDConnectProvider", "Remove tags from an OpenID Connect provider", untag,
              IAM_IN(IAM_PROVIDER, IAM_TAG_KEYS), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);

const struct op op_iam_list_user_tags =
    IAM_READ("ListUserTags", "Tags of a user", list, IAM_IN(IAM_USER(F_REQ, 128), IAM_PAGE),
             IAM_OUT_LIST("Tags", &iam_tag_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_role_tags =
    IAM_READ("ListRoleTags", "Tags of a role", list, IAM_IN(IAM_ROLE, IAM_PAGE),
             IAM_OUT_LIST("Tags", &iam_tag_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_instance_profile_tags = IAM_READ(
    "ListInstanceProfileTags", "Tags of an instance profile", list, IAM_IN(IAM_PROFILE, IAM_PAGE),
    IAM_OUT_LIST("Tags", &iam_tag_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_open_id_connect_provider_tags =
    IAM_READ("ListOpenIDConnectProviderTags", "Tags of an OpenID Connect provider", list,
             IAM_IN(IAM_PROVIDER, IAM_PAGE), IAM_OUT_LIST("Tags", &iam_tag_shape),
             ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_list_policy_tags =
    IAM_READ("ListPolicyTags", "Tags of a managed policy", list, IAM_IN(IAM_ARN, IAM_PAGE),
             IAM_OUT_LIST("Tags", &iam_tag_shape), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
