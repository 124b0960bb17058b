/* Operations on features that IAM users have in AWS but not in Redoubt, such as passwords and MFA
 * devices. Clients list these before they delete a user, so the lists are simply empty. */
#include "api/iam/iam_resources.h"

/* Returns an empty list. A user that the request names must exist. */
static enum errc list(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    struct iam_resource of;

    out->list.present = true;
    out->names.present = true;
    out->is_truncated.present = true;
    return in->user != NULL ? iam_find(context, in, &of) : OK;
}

static enum errc no_login(struct op_context *context, const void *in_any, void *out) {
    const struct iam_request *in = in_any;
    const char *own = context->caller->name != NULL ? context->caller->name : "root";

    return err_set(context->err, ERR_NO_SUCH_ENTITY, "Login Profile for User %s cannot be found.",
                   in->user != NULL ? in->user : own);
}

static const char *const assignments[] = {"Assigned", "Unassigned", "Any", NULL};
static const struct str_rule assignment_rule = {.values = assignments};

const struct op op_iam_get_login_profile =
    IAM_READ("GetLoginProfile", "Always NoSuchEntity: users have no passwords", no_login,
             IAM_IN(IAM_USER(F_NONE, 64)), IAM_OUT_ONE("LoginProfile", &op_nothing_shape),
             ERR_NO_SUCH_ENTITY);
const struct op op_iam_delete_login_profile =
    IAM_READ("DeleteLoginProfile", "Always NoSuchEntity: users have no passwords", no_login,
             IAM_IN(IAM_USER(F_NONE, 64)), NULL, ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_mfa_devices =
    IAM_READ("ListMFADevices", "Always empty: users have no MFA devices", list,
             IAM_IN(IAM_USER(F_NONE, 128), IAM_PAGE), IAM_OUT_LIST("MFADevices", &op_nothing_shape),
             ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_signing_certificates =
    IAM_READ("ListSigningCertificates", "Always empty: users have no signing certificates", list,
             IAM_IN(IAM_USER(F_NONE, 128), IAM_PAGE),
             IAM_OUT_LIST("Certificates", &op_nothing_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_ssh_public_keys =
    IAM_READ("ListSSHPublicKeys", "Always empty: users have no SSH keys", list,
             IAM_IN(IAM_USER(F_NONE, 64), IAM_PAGE),
             IAM_OUT_LIST("SSHPublicKeys", &op_nothing_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_service_specific_credentials =
    IAM_READ("ListServiceSpecificCredentials",
             "Always empty: users have no service-specific credentials", list,
             IAM_IN(IAM_USER(F_NONE, 64), IAM_WORD(service, "ServiceName", NULL),
                    IAM_FLAG(of_all_users, "AllUsers"), IAM_PAGE),
             IAM_OUT_LIST("ServiceSpecificCredentials", &op_nothing_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_account_aliases =
    IAM_OP("ListAccountAliases", "Always empty: accounts have no aliases", .class = OP_READ,
           .in = IAM_IN(IAM_PAGE), .out = IAM_OUT_NAMES("AccountAliases"), .errors = ERRS_NONE,
           .read = list);
const struct op op_iam_list_virtual_mfa_devices = IAM_OP(
    "ListVirtualMFADevices", "Always empty: accounts have no virtual MFA devices", .class = OP_READ,
    .in = IAM_IN(IAM_WORD(status, "AssignmentStatus", &assignment_rule), IAM_PAGE),
    .out = IAM_OUT_LIST("VirtualMFADevices", &op_nothing_shape), .errors = ERRS_NONE, .read = list);
