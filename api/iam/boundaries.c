/* Permissions boundaries, which cap the permissions that policies can give to a user or role. */
#include "api/iam/iam_resources.h"

/* Sets the boundary, or removes it if the request names none. */
static enum errc set(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource resource;
    enum errc code = iam_edit(context, in, &resource);

    if (code == OK && in->boundary == NULL && resource.permissions->boundary == NULL) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY,
                       "%s with name %s does not have a permissions boundary.", resource.title,
                       resource.name);
    }
    if (code == OK) {
        code = iam_set_boundary(context, &resource, in->boundary);
    }
    return code == OK ? iam_save(context, &resource, ret) : code;
}

const struct op op_iam_put_user_permissions_boundary = IAM_WRITE(
    "PutUserPermissionsBoundary", "Limit what a user may do to what a managed policy allows", set,
    IAM_IN(IAM_USER(F_REQ, 64), IAM_BOUNDARY(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_put_role_permissions_boundary = IAM_WRITE(
    "PutRolePermissionsBoundary", "Limit what a role may do to what a managed policy allows", set,
    IAM_IN(IAM_ROLE, IAM_BOUNDARY(F_REQ)), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_delete_user_permissions_boundary =
    IAM_WRITE("DeleteUserPermissionsBoundary", "Remove the boundary of a user", set,
              IAM_IN(IAM_USER(F_REQ, 64)), ERR_NO_SUCH_ENTITY);
const struct op op_iam_delete_role_permissions_boundary =
    IAM_WRITE("DeleteRolePermissionsBoundary", "Remove the boundary of a role", set,
              IAM_IN(IAM_ROLE), ERR_NO_SUCH_ENTITY);
