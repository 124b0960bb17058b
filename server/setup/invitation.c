#include "server/setup/invitation.h"

#include "base/bytes.h"
#include "cluster/raft/transport/member.h"
#include "crypto/gcm.h"
#include "model/secret_id.h"

#include <stdio.h>

static const struct gcm_binding binding = {.label = "redoubt invitation 1"};

void invitation_write(const struct invitation *invitation, struct buf *out) {
    char secret[2 * INVITATION_SECRET + 1];

    hex_encode(invitation->secret, INVITATION_SECRET, secret);
    buf_append_str(out, INVITATION_PREFIX);
    buf_append_str(out, secret);
    buf_printf(out, "-%s-%s@%s", invitation->fingerprint, invitation->region, invitation->address);
    buf_append_u8(out, '\0');
    wipe(secret, sizeof(secret));
}

/* Copies the text up to the first character in `ends`, and advances *text past that character. */
static bool take_part(const char **text, const char *ends, char *out, size_t size) {
    const size_t len = strcspn(*text, ends);

    (void)snprintf(out, size, "%.*s", (int)len, *text);
    *text += len + ((*text)[len] != '\0');
    return len > 0 && len < size;
}

enum errc invitation_read(const char *line, struct invitation *ret, struct err *err) {
    const char *at = strstr(line, INVITATION_PREFIX);
    char secret[2 * INVITATION_SECRET + 1], host[LIMIT_ADDRESS + 1], port[6];
    uint8_t fingerprint[DIGEST_SIZE];
    bool is_whole;

    if (at == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the input has no invitation. To create one, run `redoubt invite` on the "
                       "first machine of a region");
    }
    at += strlen(INVITATION_PREFIX);
    is_whole = take_part(&at, "-", secret, sizeof(secret)) &&
               hex_decode(secret, strlen(secret), ret->secret, INVITATION_SECRET) &&
               take_part(&at, "-", ret->fingerprint, sizeof(ret->fingerprint)) &&
               hex_decode(ret->fingerprint, strlen(ret->fingerprint), fingerprint, DIGEST_SIZE) &&
               take_part(&at, "@", ret->region, sizeof(ret->region)) &&
               region_name_is_valid(ret->region) &&
               take_part(&at, " \t'\"|", ret->address, sizeof(ret->address)) &&
               member_address_split(ret->address, host, port);
    wipe(secret, sizeof(secret));
    return is_whole
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the invitation is incomplete or was changed: copy the whole line again");
}

void invitation_ticket(const struct invitation *invitation, uint8_t out[DIGEST_SIZE]) {
    digest_hkdf(invitation->secret, INVITATION_SECRET, "redoubt invitation ticket", out);
}

static void key_of(const struct invitation *invitation, uint8_t out[GCM_KEY]) {
    digest_hkdf(invitation->secret, INVITATION_SECRET, "redoubt invitation key", out);
}

enum errc invitation_seal(const struct invitation *invitation, const struct setup *setup,
                          struct buf *out, struct err *err) {
    uint8_t key[GCM_KEY];
    enum errc code;

    if (setup->entries.failed) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "the files that the configuration names are too large for an invitation (at "
                       "most %d KiB)",
                       LIMIT_INVITATION / 1024);
    }
    key_of(invitation, key);
    code = gcm_seal(world_system(), key, &binding, setup->entries.data, setup->entries.len, out);
    wipe(key, sizeof(key));
    return code == OK ? OK : err_default(err, code);
}

bool invitation_open(const struct invitation *invitation, const uint8_t *sealed, size_t len,
                     struct setup *ret) {
    struct secret plain = {NULL, 0};
    uint8_t key[GCM_KEY];
    bool is_open;

    key_of(invitation, key);
    is_open = gcm_open_secret(key, &binding, sealed, len, &plain) == OK;
    wipe(key, sizeof(key));
    buf_append(&ret->entries, plain.data, plain.len);
    secret_fini(&plain);
    return is_open && !ret->entries.failed;
}
