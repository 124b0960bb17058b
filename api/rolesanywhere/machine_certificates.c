/* The operations with which a machine gets its certificates (docs/machines.md). AWS has none of
 * them. They are unsigned for the pipeline: an invitation or a certificate authenticates them.
 *
 * EnrolMachine uses up the invitation, so it runs in the home of the identities. A renewal writes
 * nothing, and works in every region while the home is lost. The machine reports a renewal
 * separately, so that the list of machines can show it. */
#include "api/rolesanywhere/machine_trust.h"
#include "base/iso_time.h"
#include "base/shell.h"
#include "base/text.h"
#include "crypto/pki/pki_issue.h"
#include "crypto/tls/tls_authorities.h"
#include "model/levels.h"
#include "net/peer_regions.h"
#include "net/public_urls.h"
#include "storage/directory_seal.h"
#include "storage/incident.h"

#include <stdlib.h>
#include <string.h>

enum {
    CERTIFICATE_MAX = 4096,
    /* A machine's reports are at least this far apart, because each one changes the directory in
     * every region. Certificates with a shorter lifetime may report more often. */
    REPORT_PAUSE_MS = 60 * 1000,
    FILES_PAUSE_MS = 10 * 1000, /* between reports on its files, unless the settings have changed */
};

#define REPORT_IN(X) X(STR, arn, "machineArn", F_REQ, 1, MACHINE_ARN_MAX, &sts_text_rule)
#define RENEW_IN(X)                                                                                \
    REPORT_IN(X) X(BLOB, public_key, "publicKey", F_REQ, 1, PKI_PUBLIC_KEY_MAX, NULL)
#define ENROL_IN(X)                                                                                \
    RENEW_IN(X) X(BLOB, ticket, "ticket", F_REQ, MACHINE_TICKET, MACHINE_TICKET, NULL)
#define FILES(X)                                                                                   \
    X(STR, endpoints, "endpoints", F_REQ, 0, MACHINE_URLS, NULL)                                   \
    X(STR, authorities, "authorities", F_REQ, 0, AUTHORITY_IDS, NULL)                              \
    X(STR, digest, "digest", F_REQ, 0, ENDPOINT_DIGEST, NULL)
#define FILES_IN(X) REPORT_IN(X) FILES(X)
#define IN(X)       ENROL_IN(X) FILES(X)

#define OUT(X)                                                                                     \
    X(STR, certificate, "certificate", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)                            \
    OP_PLAIN(X, STR, serial, "serialNumber")                                                       \
    OP_PLAIN(X, STR, role_arn, "roleArn")

DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(enrol, ENROL_IN)
OP_IN_SUBSET(files, FILES_IN)
OP_IN_SUBSET(renew, RENEW_IN)
OP_IN_SUBSET(report, REPORT_IN)
OP_OUT(OUT)

/* Fills the reply. *ret is the new certificate, in the arena. */
static enum errc issue(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                       const struct in *in, struct out *out, const struct pki_certificate **ret) {
    const Redoubt__Machine *machine = entry->machine;
    AUTO(secret_fini) struct secret authority = {NULL, 0};
    AUTO(buf_fini) struct buf der;
    AUTO(buf_fini) struct buf pem;
    struct pki_order order = {.authority = &authority,
                              .issuer = machine->id,
                              .subject = machine->name,
                              .public_key = in->public_key,
                              .not_before_ms = context->now_ms - MACHINE_BACKDATE_MS,
                              .not_after_ms = context->now_ms + machine->lifetime_seconds * 1000LL};

    buf_init(&der, CERTIFICATE_MAX);
    buf_init(&pem, CERTIFICATE_MAX);
    world_random(context->world, order.serial, sizeof(order.serial));
    enum errc code = directory_secret_open(context->keyring, entry, &authority);

    code = code == OK ? machine_role_arn(context, machine, &out->role_arn)
                      : err_default(context->err, code);
    code = code == OK ? pki_issue(&order, &der, context->err) : code;
    code = code == OK ? pki_certificate_read(der.data, der.len, context->arena, ret, context->err)
                      : code;
    if (code != OK) {
        return code;
    }
    if (!pki_bundle_to_pem(der.data, der.len, &pem)) {
        return op_no_memory(context);
    }
    out->certificate = arena_strndup(context->arena, (const char *)pem.data, pem.len);
    out->serial = (*ret)->serial_hex;
    return op_done(context);
}

/* While a thief has the machine's authority key, the certificate may be forged. */
static bool may_record_certificate(const struct op_context *context,
                                   const Redoubt__Machine *machine) {
    char region[LIMIT_REGION_NAME + 1];
    struct incident incident;
    unsigned level = 0;

    return view_level(context->view, &level) == OK && level >= LEVEL_OF_REKEYING &&
           !peer_regions_find_below(context->regions, LEVEL_OF_REKEYING, region, &level) &&
           view_incident(context->view, &incident) == OK &&
           !incident_exposes_machine(&incident, machine);
}

static void note_contact(struct op_context *context, Redoubt__Machine *machine, int64_t issued_ms) {
    if (may_record_certificate(context, machine)) {
        machine->certificate = op_lend(context->certificate->sha256);
    }
    machine->has_renewed_ms = true;
    machine->renewed_ms = issued_ms;
    machine->address = op_lend(context->origin != NULL ? context->origin->client : "");
}

/* --- EnrolMachine --- */

static bool has_digest(const ProtobufCBinaryData *stored, const struct secret *data) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(data->data, data->len, digest);
    return stored->len == DIGEST_SIZE && digest_equal(stored->data, digest, DIGEST_SIZE);
}

/* A machine that has lost the response may repeat its request until the invitation expires. Only
 * the holder of the first key can use the certificate that a repetition returns. */
static enum errc check_invitation(struct op_context *context, const struct in *in,
                                  const Redoubt__Machine *machine) {
    const bool has_expired = context->now_ms >= machine->invitation_ends_ms;
    char when[ISO_TIME];

    if (machine->has_enrolled_ms &&
        (has_expired || !has_digest(&machine->first_key_digest, in->public_key))) {
        iso_time(machine->enrolled_ms, when);
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "The invitation was already used at %s. If that was not you, run `redoubt "
                       "machine revoke %s` at once.",
                       when, SHELL(machine->name));
    }
    iso_time(machine->invitation_ends_ms, when);
    return has_expired
               ? err_set(context->err, ERR_ACCESS_DENIED,
                         "The invitation expired at %s. Run `redoubt machine invite` again.", when)
               : OK;
}

static enum errc enrol(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct in *in = in_any;
    struct iam_change *change = iam_change_new(context);
    struct out *out = arena_alloc(context->arena, sizeof(*out));
    uint8_t *digest = arena_alloc(context->arena, DIGEST_SIZE);
    Redoubt__DirectoryEntry *entry = NULL;

    if (change == NULL || out == NULL || digest == NULL) {
        return op_no_memory(context);
    }
    context->target = in->arn;
    enum errc code = machine_entry_read(context, change, in->arn, &entry);

    if (code != OK) {
        return code;
    }
    if (entry == NULL || !has_digest(&entry->machine->ticket_digest, in->ticket)) {
        return err_set(
            context->err, ERR_ACCESS_DENIED,
            "There is no such invitation. It was revoked or replaced by a newer one. Run "
            "`redoubt machine invite` again.");
    }
    Redoubt__Machine *machine = entry->machine;

    code = check_invitation(context, in, machine);
    code = code == OK ? issue(context, entry, in, out, &context->certificate) : code;
    if (code != OK) {
        return code;
    }
    context->certificate_account = machine->account;
    digest_sha256(in->public_key->data, in->public_key->len, digest);
    machine->enrolled_ms = machine->has_enrolled_ms ? machine->enrolled_ms : context->now_ms;
    machine->has_enrolled_ms = machine->has_first_key_digest = true;
    machine->first_key_digest = (ProtobufCBinaryData){.len = DIGEST_SIZE, .data = digest};
    note_contact(context, machine, context->now_ms);
    iam_put(change, entry);
    return iam_propose(context, change, out, ret);
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out) {
    *(struct out *)out = *(const struct out *)context->made;
    return OK;
}

#define MACHINE_OP(name, route_)                                                                   \
    OP_NAMED(rolesanywhere, name), .rest.route = (route_), .is_unsigned = true, .is_free = true,   \
                                   .errors = ERRS_NONE

const struct op op_rolesanywhere_enrol_machine = {
    MACHINE_OP("EnrolMachine", "POST /machines/enrol"),
    .summary = "Exchange a machine's invitation for its first certificate (not in AWS)",
    .class = OP_WRITE,
    .in = &enrol_shape,
    .out = &out_shape,
    .prepare = enrol,
    .reply = reply,
};

/* --- RenewMachineCertificate --- */

static enum errc renew(struct op_context *context, const void *in, void *out) {
    const struct pki_certificate *issued = NULL;
    Redoubt__DirectoryEntry *entry = NULL;
    const enum errc code =
        machine_authenticate(context, NULL, ((const struct in *)in)->arn, &entry);

    return code == OK ? issue(context, entry, in, out, &issued) : code;
}

const struct op op_rolesanywhere_renew_machine_certificate = {
    MACHINE_OP("RenewMachineCertificate", "POST /machines/renew"),
    .summary = "Issue a certificate for a machine's new key (not in AWS)",
    .class = OP_READ,
    .gives_credentials = true,
    .in = &renew_shape,
    .out = &out_shape,
    .read = renew,
};

/* --- ReportMachineRenewal --- */

static enum errc report(struct op_context *context, const void *in, struct op_command *ret) {
    struct iam_change *change = iam_change_new(context);
    Redoubt__DirectoryEntry *entry = NULL;

    if (change == NULL) {
        return op_no_memory(context);
    }
    const enum errc code =
        machine_authenticate(context, change, ((const struct in *)in)->arn, &entry);

    if (code != OK) {
        return code;
    }
    const int64_t issued_ms = context->certificate->not_before_ms + MACHINE_BACKDATE_MS;
    const int64_t tenth_ms = entry->machine->lifetime_seconds * 100LL;
    const int64_t renewed_ms = entry->machine->renewed_ms;
    const int64_t next_ms = renewed_ms + (tenth_ms < REPORT_PAUSE_MS ? tenth_ms : REPORT_PAUSE_MS);
    const bool is_misdated = renewed_ms > context->now_ms + LIMIT_FUTURE_MS;

    /* A renewal that follows the recorded one closely can be reported when the pause is over. The
     * certificate's times are whole seconds. */
    if (!is_misdated &&
        (context->now_ms < next_ms || issued_ms + 1000 <= renewed_ms ||
         texts_are_equal(entry->machine->certificate, context->certificate->sha256))) {
        return err_set(context->err, ERR_VALIDATION,
                       "A renewal at about this time, or a later one, has been recorded already.");
    }
    note_contact(context, entry->machine, is_misdated || issued_ms > next_ms ? issued_ms : next_ms);
    iam_put(change, entry);
    return iam_propose(context, change, NULL, ret);
}

const struct op op_rolesanywhere_report_machine_renewal = {
    MACHINE_OP("ReportMachineRenewal", "POST /machines/report"),
    .summary = "Record when a machine's certificate was issued (not in AWS)",
    .class = OP_WRITE,
    .in = &report_shape,
    .prepare = report,
};

/* --- ReportMachineEndpoints --- */

static bool is_list(const char *text) {
    for (; *text != '\0'; text++) {
        if (*text <= ' ' || *text > '~') {
            return false;
        }
    }
    return true;
}

static enum errc report_files(struct op_context *context, const void *in_any,
                              struct op_command *ret) {
    const struct in *in = in_any;
    struct iam_change *change = iam_change_new(context);
    Redoubt__DirectoryEntry *entry = NULL;

    if (change == NULL) {
        return op_no_memory(context);
    }
    enum errc code = machine_authenticate(context, change, in->arn, &entry);

    code = code == OK ? iam_require_level(context, LEVEL_OF_PUBLIC_ENDPOINT) : code;
    if (code != OK) {
        return code;
    }
    Redoubt__Machine *machine = entry->machine;
    const bool is_recent =
        machine->has_reported_ms && llabs(context->now_ms - machine->reported_ms) < FILES_PAUSE_MS;

    if (!is_list(in->endpoints) || !is_list(in->authorities) || !is_list(in->digest)) {
        return err_set(context->err, ERR_VALIDATION,
                       "The lists must have only printable ASCII characters, and no spaces.");
    }
    if (is_recent && texts_are_equal(machine->endpoint_digest, in->digest)) {
        return err_set(context->err, ERR_THROTTLING,
                       "The machine has just reported its endpoints. Try again in %d seconds.",
                       FILES_PAUSE_MS / 1000);
    }
    machine->endpoints = op_lend(in->endpoints);
    machine->authorities = op_lend(in->authorities);
    machine->endpoint_digest = op_lend(in->digest);
    machine->has_reported_ms = true;
    machine->reported_ms = context->now_ms;
    iam_put(change, entry);
    return iam_propose(context, change, NULL, ret);
}

const struct op op_rolesanywhere_report_machine_endpoints = {
    MACHINE_OP("ReportMachineEndpoints", "POST /machines/endpoints/report"),
    .summary = "Record which URLs and authorities a machine has (not in AWS)",
    .class = OP_WRITE,
    .in = &files_shape,
    .prepare = report_files,
};
