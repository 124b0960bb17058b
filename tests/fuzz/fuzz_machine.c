/* The input is read as a machine's invitation, as the payload of one with a correct checksum, as a
 * machine's ARN, and as the public key that a machine sends. Whatever is accepted must read the
 * same after it has been written again. */
#include "crypto/pki/pki_issue.h"
#include "crypto/tls/tls.h"
#include "server/setup/machine_invitation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_line(const char *line) {
    AUTO(machine_invitation_release) struct machine_invitation *first = machine_invitation_new();
    AUTO(machine_invitation_release) struct machine_invitation *second = machine_invitation_new();
    AUTO(buf_fini) struct buf text;
    struct err err = {.code = OK};

    buf_init(&text, MACHINE_INVITATION_LINE);
    CHECK(first != NULL && second != NULL);
    if (machine_invitation_read(line, first, &err) != OK) {
        CHECK(err.code == ERR_INVALID_PARAMETER && strstr(err.message, "invitation") != NULL);
        return;
    }
    CHECK(first->endpoints.n > 0);
    if (machine_invitation_write(first, &text, &err) == OK) {
        CHECK(machine_invitation_read((const char *)text.data, second, &err) == OK);
        CHECK(strcmp(first->arn, second->arn) == 0 && first->endpoints.n == second->endpoints.n);
        CHECK(digest_equal(first->ticket, second->ticket, MACHINE_TICKET));
    }
}

static void try_payload(const uint8_t *data, size_t size) {
    AUTO(buf_fini) struct buf payload;
    AUTO(buf_fini) struct buf line;
    uint8_t digest[DIGEST_SIZE];

    buf_init(&payload, MACHINE_INVITATION_LINE);
    buf_init(&line, 2 * (size_t)MACHINE_INVITATION_LINE);
    digest_sha256(data, size, digest);
    buf_append(&payload, data, size);
    buf_append(&payload, digest, 4);
    buf_append_str(&line, MACHINE_INVITATION_PREFIX);
    base64url_encode(&line, payload.data, payload.len);
    buf_append_u8(&line, '\0');
    if (!line.failed) {
        try_line((const char *)line.data);
    }
}

static void try_arn(const char *text) {
    char written[MACHINE_ARN_MAX + 1];
    struct machine_name name;

    if (machine_arn_read(text, &name)) {
        machine_arn_write(name.region, name.account, name.name, written);
        CHECK(strcmp(written, text) == 0);
    }
}

static void try_public_key(const struct secret *key) {
    static uint8_t own[PKI_AUTHORITY_KEY] = {1}, other[PKI_AUTHORITY_KEY] = {2};
    const struct pki_order order = {.authority = &(struct secret){own, sizeof(own)},
                                    .issuer = "authority",
                                    .subject = "web1",
                                    .public_key = key,
                                    .not_after_ms = 1800000000000};
    const struct pki_certificate *certificate = NULL;
    AUTO(arena_fini) struct arena arena;
    AUTO(buf_fini) struct buf der;

    arena_init(&arena, 1 << 20);
    buf_init(&der, 4096);
    const enum errc code = pki_issue(&order, &der, NULL);

    CHECK(code == OK || code == ERR_VALIDATION);
    if (code == OK) {
        CHECK(pki_certificate_read(der.data, der.len, &arena, &certificate, NULL) == OK);
        CHECK(pki_certificate_check_usage(certificate, NULL) == OK);
        CHECK(pki_is_issued_by(certificate, order.authority));
        CHECK(!pki_is_issued_by(certificate, &(struct secret){other, sizeof(other)}));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    AUTO(secret_fini) struct secret text = {NULL, 0};

    tls_global_init();
    if (size == 0 || !secret_init(&text, size + 1)) {
        return 0;
    }
    memcpy(text.data, data, size);
    text.data[size] = '\0';
    try_line((const char *)text.data);
    try_payload(data, size);
    try_arn((const char *)text.data);
    try_public_key(&(struct secret){text.data, size});
    return 0;
}
