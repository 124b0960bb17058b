#include "storage/grants.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "model/policy_principal.h"
#include "storage/txn_inner.h"

#include <stdio.h>
#include <string.h>

static bool put_who(struct grant_who *ret, const char *account, const char *kind, const char *name,
                    size_t len) {
    int n = snprintf(ret->text, sizeof(ret->text), "%s%s%.*s", account, kind, (int)len, name);

    return n > 0 && (size_t)n < sizeof(ret->text);
}

bool grant_who(const struct policy_principal *principal, struct grant_who *ret) {
    const char *text = principal->text;
    const char *last = strrchr(text, '/');
    const char *name = last != NULL ? last + 1 : "";

    switch (principal->kind) {
    case PRINCIPAL_ACCOUNT:
        return put_who(ret, principal->account, "", "", 0);
    case PRINCIPAL_USER:
        return put_who(ret, principal->account, "/user/", name, strlen(name));
    case PRINCIPAL_ROLE:
        return put_who(ret, principal->account, "/role/", name, strlen(name));
    case PRINCIPAL_SESSION: /* ...:assumed-role/ROLE/SESSION */
        name = strchr(text, '/') + 1;
        return put_who(ret, principal->account, "/session/", name, strlen(name));
    case PRINCIPAL_FEDERATED_USER:
        return put_who(ret, principal->account, "/federated-user/", name, strlen(name));
    case PRINCIPAL_ANYBODY:
    case PRINCIPAL_SERVICE:
    case PRINCIPAL_FEDERATED:
    case PRINCIPAL_ID:
        break;
    }
    return false;
}

/* Finds the role of an assumed-role session, or the user who issued a federation token. */
static bool who_is_behind(const struct policy_principal *caller, struct grant_who *ret) {
    struct policy_principal issuer;
    const char *role;

    if (caller->kind == PRINCIPAL_SESSION) {
        role = strchr(caller->text, '/') + 1;
        return put_who(ret, caller->account, "/role/", role, strcspn(role, "/"));
    }
    return caller->kind == PRINCIPAL_FEDERATED_USER && caller->issuer != NULL &&
           policy_principal_read(caller->issuer, &issuer) && grant_who(&issuer, ret);
}

size_t grant_who_of_caller(const struct policy_principal *caller,
                           struct grant_who ret[GRANT_WHO_OF_CALLER]) {
    size_t n = 0;

    n += grant_who(caller, &ret[n]) ? 1 : 0;
    n += who_is_behind(caller, &ret[n]) ? 1 : 0;
    if (caller->kind != PRINCIPAL_ACCOUNT && put_who(&ret[n], caller->account, "", "", 0)) {
        n++;
    }
    return n;
}

void grant_id_begin(const struct grant_who *who, char out[GRANT_ID_BEGIN + 1]) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(who->text, strlen(who->text), digest);
    hex_encode(digest, GRANT_ID_BEGIN / 2, out);
}

bool grant_id_is_valid(const char *id) {
    return id != NULL && strnlen(id, GRANT_ID + 1) == GRANT_ID &&
           strspn(id, "0123456789abcdef") == GRANT_ID;
}

bool grant_has_operation(const Redoubt__Grant *grant, const char *name) {
    for (size_t i = 0; i < grant->n_operations; i++) {
        if (strcmp(grant->operations[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool add(struct key *key, const void *data, size_t len) {
    if (len > KEY_MAX - key->len) {
        return false;
    }
    memcpy(key->data + key->len, data, len);
    key->len += len;
    return true;
}

/* Builds the database key of a grant, or a prefix of that key. The layout is KEY_SPACE_GRANT,
 * `account`, `key_id`, a zero byte, and `begin`, which is a grant id or a prefix of one. */
static bool key_grants(struct key *out, const char *account, const char *key_id,
                       const char *begin) {
    if (!key_kms(out, account, key_id)) {
        return false;
    }
    out->data[0] = KEY_SPACE_GRANT;
    return add(out, "", 1) && add(out, begin, strlen(begin));
}

static bool key_retirable(struct key *out, const struct grant_who *who) {
    key_begin(out, KEY_SPACE_RETIRING);
    return add(out, who->text, strlen(who->text) + 1);
}

static bool key_retiring(struct key *out, const struct grant_who *who,
                         const struct grant_place *place) {
    return key_retirable(out, who) && add(out, place->account, strlen(place->account)) &&
           add(out, place->key_id, strlen(place->key_id) + 1) &&
           add(out, place->grant_id, strlen(place->grant_id));
}

/* Parses the part of a KEY_SPACE_RETIRING key that follows the principal. */
static bool read_place(const uint8_t *data, size_t len, struct grant_place *ret) {
    const uint8_t *key_id = data + LIMIT_ACCOUNT;
    const uint8_t *zero = len > LIMIT_ACCOUNT ? memchr(key_id, 0, len - LIMIT_ACCOUNT) : NULL;

    if (zero == NULL || zero - key_id > LIMIT_ALIAS || data + len - (zero + 1) != GRANT_ID) {
        return false;
    }
    memcpy(ret->account, data, LIMIT_ACCOUNT);
    ret->account[LIMIT_ACCOUNT] = '\0';
    memcpy(ret->key_id, key_id, (size_t)(zero - key_id) + 1);
    memcpy(ret->grant_id, zero + 1, GRANT_ID);
    ret->grant_id[GRANT_ID] = '\0';
    return true;
}

enum errc view_grant(const struct view *view, const char *account, const char *key_id,
                     const char *grant_id, Redoubt__Grant **ret) {
    struct key key;
    bool has_key = grant_id_is_valid(grant_id) && key_grants(&key, account, key_id, grant_id);
    enum errc code;

    *ret = view_get(view, has_key, &key, RECORD_GRANT, &code);
    return code;
}

enum errc view_each_grant(const struct view *view, const char *account, const char *key_id,
                          const char *begin, const char *after,
                          bool (*each)(void *arg, const Redoubt__Grant *grant), void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool has_from = after[0] != '\0' && key_grants(&from, account, key_id, after);

    if (!key_grants(&prefix, account, key_id, begin)) {
        return OK;
    }
    scan_begin(&scan, view, &prefix, has_from ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        Redoubt__Grant *grant = scan_message(&scan, RECORD_GRANT);
        scan.is_over = grant != NULL && !each(arg, grant);
        redoubt__grant__free_unpacked(grant, NULL);
    }
    return scan_outcome(&scan, "reading grants");
}

enum errc view_each_retirable(const struct view *view, const struct grant_who *who,
                              const struct grant_place *after,
                              bool (*each)(void *arg, const struct grant_place *place), void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool has_from = after != NULL && key_retiring(&from, who, after);

    if (!key_retirable(&prefix, who)) {
        return OK;
    }
    scan_begin(&scan, view, &prefix, has_from ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        struct grant_place place;
        if (read_place(scan.key + prefix.len, scan.key_len - prefix.len, &place)) {
            scan.is_over = !each(arg, &place);
        } else {
            scan.code = ERR_CORRUPT;
        }
    }
    return scan_outcome(&scan, "reading grants by retiring principal");
}

/* Returns false if the grant has no retiring principal. */
static bool retiring_key(const char *account, const char *key_id, const Redoubt__Grant *grant,
                         struct key *ret) {
    struct policy_principal principal;
    struct grant_place place;
    struct grant_who who;

    if (grant->retiring == NULL) {
        return false;
    }
    (void)snprintf(place.account, sizeof(place.account), "%s", account);
    (void)snprintf(place.key_id, sizeof(place.key_id), "%s", key_id);
    (void)snprintf(place.grant_id, sizeof(place.grant_id), "%s", grant->id);
    CHECK(policy_principal_read(grant->retiring, &principal) && grant_who(&principal, &who) &&
          key_retiring(ret, &who, &place));
    return true;
}

void txn_put_grant(struct txn *txn, const char *account, const char *key_id,
                   const Redoubt__Grant *grant) {
    struct key key;

    CHECK(grant_id_is_valid(grant->id) && key_grants(&key, account, key_id, grant->id));
    txn_put(txn, &key, RECORD_GRANT, &grant->base);
    if (retiring_key(account, key_id, grant, &key)) {
        txn_put_bytes(txn, &key, RECORD_RETIRING, "", 0);
    }
}

void txn_delete_grant(struct txn *txn, const char *account, const char *key_id,
                      const Redoubt__Grant *grant) {
    struct key key;

    CHECK(key_grants(&key, account, key_id, grant->id));
    txn_delete(txn, &key);
    if (retiring_key(account, key_id, grant, &key)) {
        txn_delete(txn, &key);
    }
}
