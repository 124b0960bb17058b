#include "api/access/authenticate.h"

#include "base/wipe.h"
#include "model/partition.h"
#include "net/test_controls.h"

#include <stdio.h>
#include <string.h>

enum errc authenticate_region(const struct region_rules *rules, const struct sigv4_claim *claim,
                              bool *ret_forward, struct err *err) {
    if (strcmp(claim->region, rules->own) == 0) {
        *ret_forward = false;
        return OK;
    }
    if (rules->forward && peer_regions_know(rules->regions, claim->region) &&
        !peer_regions_have_cloud(rules->regions, claim->region)) {
        *ret_forward = true;
        return OK;
    }
    return authenticate_wrong_region(claim->region, rules->is_test, err);
}

enum errc authenticate_wrong_region(const char *region, bool is_test, struct err *err) {
    /* The space at the end is the service's. */
    return err_set(err, ERR_INVALID_SIGNATURE,
                   "Credential should be scoped to a valid Region, not '%s'. %s", region,
                   is_test ? "Name the test instance's regions with --regions, or in pytest with "
                             "--redoubt-regions."
                           : "");
}

/* A key of the credentials file is its account's root. */
static enum errc find_in_file(struct credentials *credentials, const struct identity *identity,
                              const struct sigv4_claim *claim, int64_t now_ms, struct arena *arena,
                              const struct caller **ret, uint8_t ret_key[32]) {
    const char *partition = partition_of_region(claim->region);
    const char *arn = arena_printf(arena, "arn:%s:iam::%s:root", partition, identity->account);
    struct caller *caller = arena_alloc(arena, sizeof(*caller));
    enum errc code = credentials_check_session(credentials, identity, claim, now_ms, NULL);

    if (code != OK || caller == NULL || arn == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    *caller = (struct caller){
        .kind = CALLER_ROOT,
        .access_key_id = identity->access_key_id,
        .account = identity->account,
        .arn = arn,
        .partition = partition,
        .user_id = identity->account,
        .is_temporary = claim->security_token != NULL,
    };
    *ret = caller;
    credentials_signing_key(credentials, identity, claim, ret_key);
    return OK;
}

static enum errc find_signer(const struct signers *signers, const struct sigv4_claim *claim,
                             int64_t now_ms, struct arena *arena, const struct caller **ret,
                             uint8_t ret_key[32]) {
    const struct identity *identity = credentials_find(signers->credentials, claim->access_key_id);

    return identity != NULL
               ? find_in_file(signers->credentials, identity, claim, now_ms, arena, ret, ret_key)
               : signer_find(signers, claim, now_ms, arena, ret, ret_key);
}

/* What nobody's key signs with, so that a signature is compared with something. */
static void nobodys_key(const struct sigv4_claim *claim, uint8_t out[32]) {
    static uint8_t text[] = "nobody/has/this/secret/access/key/at/all";
    const struct secret secret = {text, sizeof(text) - 1};

    sigv4_signing_key(&secret, claim->date, claim->region, claim->service, out);
}

enum errc authenticate_caller(const struct signers *signers, const char *service,
                              const struct sigv4_request *request, const struct sigv4_claim *claim,
                              int64_t now_ms, struct arena *arena, const struct caller **ret,
                              struct err *err) {
    const struct caller *caller = NULL;
    uint8_t key[32];
    enum errc found, code;

    code = sigv4_check_scope(claim, service, now_ms, err);
    if (code != OK) {
        return code;
    }
    found = find_signer(signers, claim, now_ms + signers->clock_shift_ms, arena, &caller, key);
    if (found != OK) {
        nobodys_key(claim, key);
    }
    code = sigv4_verify(request, claim, key, err);
    wipe(key, sizeof(key));
    if (found != OK) {
        return err_default(err, found);
    }
    if (code == OK) {
        *ret = caller;
    }
    return code;
}

/* A key in the form that Redoubt issues may be deleted, or may not have reached this region yet. It
 * must not become the root's. The keys of AWS's documentation have that form too. */
static bool is_made_up(const struct signers *signers, const struct sigv4_claim *claim,
                       struct arena *arena) {
    const char *id = claim->access_key_id;
    const struct caller *caller = NULL;
    uint8_t key[32];

    if (strlen(id) == strlen("AKIAIOSFODNN7EXAMPLE") && strstr(id, "EXAMPLE") == NULL &&
        (strncmp(id, "AKIA", 4) == 0 || strncmp(id, "ASIA", 4) == 0)) {
        return false;
    }
    const bool is_unknown = find_signer(signers, claim, claim->timestamp_ms, arena, &caller, key) ==
                            ERR_UNRECOGNIZED_CLIENT;

    wipe(key, sizeof(key));
    return strcmp(id, TEST_ACCESS_KEY) == 0 ||
           (is_unknown && !signer_is_revoked(signers->engine, id));
}

enum errc authenticate_made_up(const struct signers *signers, bool is_accepted, const char *service,
                               const struct sigv4_claim *claim, struct arena *arena,
                               const struct caller **ret, struct err *err) {
    struct sigv4_claim of_root = *claim;
    const struct err refusal = *err;
    uint8_t key[32];

    if (!is_made_up(signers, claim, arena) ||
        sigv4_check_scope(claim, service, claim->timestamp_ms, NULL) != OK) {
        return err->code;
    }
    if (!is_accepted) {
        return err->code != ERR_UNRECOGNIZED_CLIENT
                   ? err->code
                   : err_set(err, refusal.code,
                             "%.200s Sign with the key test and the secret test, or start "
                             "`redoubt dev --test` with --any-key.",
                             refusal.message);
    }
    (void)snprintf(of_root.access_key_id, sizeof(of_root.access_key_id), TEST_ACCESS_KEY);
    of_root.security_token = NULL;
    const enum errc code = find_signer(signers, &of_root, claim->timestamp_ms, arena, ret, key);

    wipe(key, sizeof(key));
    *err = code == OK ? (struct err){.code = OK} : refusal;
    return err->code;
}
