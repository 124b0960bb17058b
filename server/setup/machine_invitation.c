#include "server/setup/machine_invitation.h"

#include "crypto/pki/pki_issue.h"

#include <stdio.h>

#define BASE64URL "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum {
    FLAGS = 1,
    FLAG_FOLLOWS_NODES = 1,
    CHECKSUM = 4,
    PIECES_MAX = 512,
    /* This leaves room in the line for the prefix and the shell's command around it. */
    PAYLOAD_MAX = (MACHINE_INVITATION_LINE - 128) / 4 * 3,
    AUTHORITIES_MAX = 2 * MACHINE_INVITATION_LINE,
};

struct machine_invitation *machine_invitation_new(void) {
    struct machine_invitation *invitation = wipe_calloc(1, sizeof(*invitation));

    if (invitation != NULL) {
        buf_init(&invitation->authorities, AUTHORITIES_MAX);
    }
    return invitation;
}

void machine_invitation_release(struct machine_invitation **invitation) {
    if (*invitation != NULL) {
        buf_fini(&(*invitation)->authorities);
        wipe_free(*invitation);
        *invitation = NULL;
    }
}

static enum errc write_authorities(const struct buf *pem, struct buf *out, struct err *err) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, AUTHORITIES_MAX + 1);
    buf_append(&text, pem->data, pem->len);
    buf_append_u8(&text, '\0');
    out->failed = out->failed || text.failed || pem->failed;
    return out->failed || pem->len == 0 ? OK : pki_bundle_to_der((const char *)text.data, out, err);
}

enum errc machine_invitation_write(const struct machine_invitation *invitation, struct buf *out,
                                   struct err *err) {
    AUTO(buf_fini) struct buf payload;
    uint8_t digest[DIGEST_SIZE];

    buf_init(&payload, PAYLOAD_MAX);
    buf_append(&payload, invitation->ticket, sizeof(invitation->ticket));
    buf_append_u8(&payload, invitation->follows_nodes ? FLAG_FOLLOWS_NODES : 0);
    buf_append(&payload, invitation->arn, strlen(invitation->arn) + 1);
    for (size_t i = 0; i < invitation->endpoints.n; i++) {
        const struct endpoint *endpoint = &invitation->endpoints.all[i];

        buf_printf(&payload, "%s%s%s%s", i > 0 ? "," : "", endpoint->region,
                   endpoint->region[0] != '\0' ? "=" : "", endpoint->url);
    }
    buf_append_u8(&payload, '\0');
    const enum errc code = write_authorities(&invitation->authorities, &payload, err);

    if (code != OK) {
        return code;
    }
    digest_sha256(payload.data, payload.len, digest);
    buf_append(&payload, digest, CHECKSUM);
    if (payload.failed) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "the endpoints and authorities do not fit into a line of %d KiB. Name fewer "
                       "with --url and --ca",
                       MACHINE_INVITATION_LINE / 1024);
    }
    buf_append_str(out, MACHINE_INVITATION_PREFIX);
    base64url_encode(out, payload.data, payload.len);
    buf_append_u8(out, '\0');
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

/* Returns the text at *at and advances past it, or returns NULL if the text has no end. */
static const char *take_text(const uint8_t **at, const uint8_t *end) {
    const uint8_t *text = *at;
    const uint8_t *zero = memchr(text, '\0', (size_t)(end - text));

    *at = zero != NULL ? zero + 1 : end;
    return zero != NULL ? (const char *)text : NULL;
}

static bool has_checksum(const uint8_t *data, size_t len) {
    uint8_t digest[DIGEST_SIZE];

    if (len < MACHINE_TICKET + FLAGS + CHECKSUM) {
        return false;
    }
    digest_sha256(data, len - CHECKSUM, digest);
    return digest_equal(digest, data + len - CHECKSUM, CHECKSUM);
}

/* The caller has verified the checksum. */
static bool read_payload(const uint8_t *data, size_t len, struct machine_invitation *ret) {
    const uint8_t *at = data + MACHINE_TICKET + FLAGS, *end = data + len - CHECKSUM;
    const char *arn = take_text(&at, end);
    const char *endpoints = take_text(&at, end);
    struct machine_name name;

    memcpy(ret->ticket, data, MACHINE_TICKET);
    ret->follows_nodes = (data[MACHINE_TICKET] & FLAG_FOLLOWS_NODES) != 0;
    (void)snprintf(ret->arn, sizeof(ret->arn), "%s", arn != NULL ? arn : "");
    return arn != NULL && endpoints != NULL && machine_arn_read(arn, &name) &&
           endpoints_add(&ret->endpoints, endpoints, NULL) == OK &&
           pki_bundle_to_pem(at, (size_t)(end - at), &ret->authorities);
}

/* Mail programs and terminals wrap long lines, and other words may follow the invitation. The
 * pieces are therefore joined until the checksum is right. `payload` has room for a whole line. */
static bool join_pieces(const char *at, uint8_t *payload, size_t *ret_len) {
    AUTO(buf_fini) struct buf joined;
    size_t n = strspn(at, BASE64URL);

    buf_init(&joined, PAYLOAD_MAX / 3 * 4);
    for (unsigned i = 0; n > 0 && i < PIECES_MAX; i++, n = strspn(at, BASE64URL)) {
        buf_append(&joined, at, n);
        if (!joined.failed &&
            base64url_decode((const char *)joined.data, joined.len, payload, ret_len) &&
            has_checksum(payload, *ret_len)) {
            return true;
        }
        at += n + strspn(at + n, " \t\r\n");
    }
    return false;
}

enum errc machine_invitation_read(const char *text, struct machine_invitation *ret,
                                  struct err *err) {
    const char *at = strstr(text, MACHINE_INVITATION_PREFIX);
    AUTO(secret_fini) struct secret payload = {NULL, 0};
    size_t len = 0;

    if (at == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the input has no machine's invitation. An administrator can create one "
                       "with `redoubt machine invite`");
    }
    if (!secret_init(&payload, MACHINE_INVITATION_LINE)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    at += strlen(MACHINE_INVITATION_PREFIX);
    return join_pieces(at + strspn(at, " \t\r\n"), payload.data, &len) &&
                   read_payload(payload.data, len, ret)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the invitation is incomplete or was changed: copy the whole line again");
}
