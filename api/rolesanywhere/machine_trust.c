#include "api/rolesanywhere/machine_trust.h"

#include "api/access/certificate_caller.h"
#include "base/text.h"
#include "crypto/pki/pki_issue.h"
#include "crypto/pki/pki_trust.h"
#include "model/partition.h"
#include "storage/directory_seal.h"

#include <string.h>

/* Every role allows sessions of an hour. */
enum { SESSION_SECONDS = 3600 };

enum errc machine_entry_read(struct op_context *context, struct iam_change *change, const char *arn,
                             Redoubt__DirectoryEntry **ret) {
    struct machine_name *name = arena_alloc(context->arena, sizeof(*name));

    *ret = NULL;
    if (name == NULL) {
        return op_no_memory(context);
    }
    if (!machine_arn_read(arn, name)) {
        return err_set(context->err, ERR_VALIDATION,
                       "The value of machineArn is not the ARN of a machine.");
    }
    context->account = name->account;
    return iam_read(context, change, DIRECTORY_MACHINE, name->name, ret);
}

static enum errc machine_trust(struct op_context *context, struct iam_change *change,
                               const char *arn, const struct pki_certificate *certificate,
                               Redoubt__DirectoryEntry **ret) {
    AUTO(secret_fini) struct secret authority = {NULL, 0};
    enum errc code = machine_entry_read(context, change, arn, ret);

    if (code != OK) {
        return code;
    }
    code = *ret != NULL ? directory_secret_open(context->keyring, *ret, &authority) : OK;
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (*ret == NULL || (!texts_are_equal((*ret)->machine->certificate, certificate->sha256) &&
                         !pki_is_issued_by(certificate, &authority))) {
        (void)err_set(context->err, ERR_ACCESS_DENIED,
                      PKI_UNTRUSTED ". The machine was revoked, or the certificate is not its own. "
                                    "If it has just enrolled, try again in a few seconds. "
                                    "Otherwise run `redoubt machine invite` to enrol it again.");
        return ERR_ACCESS_DENIED;
    }
    context->certificate_account = (*ret)->machine->account;
    return OK;
}

enum errc machine_authenticate(struct op_context *context, struct iam_change *change,
                               const char *arn, Redoubt__DirectoryEntry **ret) {
    const struct pki_chain *chain = NULL;

    context->target = arn;
    const enum errc code = certificate_caller_authenticate(context, &chain);

    return code == OK ? machine_trust(context, change, arn, chain->leaf, ret) : code;
}

const char *machine_arn_of(struct op_context *context, const Redoubt__Machine *machine) {
    char arn[MACHINE_ARN_MAX + 1];

    machine_arn_write(machine->region, machine->account, machine->name, arn);
    return arena_strdup(context->arena, arn);
}

/* Fails if the machine's role was deleted, even if another role has its name now. */
static enum errc find_role(struct op_context *context, const Redoubt__Machine *machine,
                           const Redoubt__Role **ret, const char **ret_arn) {
    Redoubt__DirectoryEntry *entry = NULL;

    context->account = machine->account;
    const enum errc code = iam_read(context, NULL, DIRECTORY_ROLE, machine->role, &entry);

    if (code != OK) {
        return code;
    }
    if (entry == NULL || strcmp(entry->role->id, machine->role_id) != 0) {
        (void)err_set(context->err, ERR_ACCESS_DENIED,
                      "The role %s, for which the machine %s was invited, has been deleted. Revoke "
                      "the machine, and invite it again.",
                      machine->role, machine->name);
        return ERR_ACCESS_DENIED;
    }
    const Redoubt__Role *role = entry->role;

    *ret = role;
    *ret_arn =
        arena_printf(context->arena, "arn:%s:iam::%s:role%s%s",
                     partition_of_region(machine->region), role->account, role->path, role->name);
    return op_done(context);
}

enum errc machine_role_arn(struct op_context *context, const Redoubt__Machine *machine,
                           const char **ret) {
    const Redoubt__Role *role = NULL;

    return find_role(context, machine, &role, ret);
}

/* A policy that was written for the certificates of a CA relies on that CA to vouch for their
 * names, and on a profile to narrow their sessions. An inviter chooses a machine's name freely, and
 * a machine has no profile. The role's owner must therefore opt in. */
enum errc machine_role_check(const Redoubt__Role *role, enum errc refusal, struct err *err) {
    return strstr(role->trust_policy, CERTIFICATE_SERVICE_PRINCIPAL) != NULL &&
                   strstr(role->trust_policy, ":machine") != NULL
               ? OK
               : err_set(err, refusal,
                         "The role %s does not trust machines. Its trust policy must allow "
                         "sts:AssumeRole, sts:TagSession and sts:SetSourceIdentity to the "
                         "service " CERTIFICATE_SERVICE_PRINCIPAL
                         ", on the condition that aws:SourceArn is like "
                         "arn:*:rolesanywhere:*:%s:machine/*. Add that, or invite the machine "
                         "with --secret and the name of a new role.",
                         role->name, role->account);
}

enum errc machine_admit(struct op_context *context, const char *arn, const char *role_arn,
                        const struct pki_certificate *certificate, struct certificate_terms *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    const Redoubt__Role *role = NULL;
    const char *own_role = NULL;
    enum errc code = machine_trust(context, NULL, arn, certificate, &entry);

    code = code == OK ? find_role(context, entry->machine, &role, &own_role) : code;
    code = code == OK ? machine_role_check(role, ERR_ACCESS_DENIED, context->err) : code;
    if (code != OK) {
        return code;
    }
    if (!arn_is_same(role_arn, own_role)) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Unable to assume role for %s. The machine %s can assume only %s.", role_arn,
                       entry->machine->name, own_role);
    }
    *ret = (struct certificate_terms){.account = entry->machine->account,
                                      .source_arn = machine_arn_of(context, entry->machine),
                                      .machine = entry,
                                      .seconds = SESSION_SECONDS};
    return op_done(context);
}
