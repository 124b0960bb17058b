#include "api/admin/admin_secret.h"

#include "model/secret_id.h"

#include <stdio.h>
#include <string.h>

const char *admin_default_account(const struct service *service) {
    const struct credentials *credentials = service->credentials;
    const struct secret *ignored_secret, *ignored_token;
    const char *key_id;

    if (!credentials_have_keys(credentials)) {
        return credentials_account(credentials) != NULL ? credentials_account(credentials) : "";
    }
    credentials_first(credentials, &key_id, &ignored_secret, &ignored_token);
    return credentials_find(credentials, key_id)->account;
}

static void take_account(struct admin_request *admin, const struct secret_id *id) {
    if (id->is_arn || admin->ask.account[0] == '\0') {
        (void)snprintf(admin->ask.account, sizeof(admin->ask.account), "%s",
                       id->is_arn ? id->account : admin_default_account(admin->service));
    }
}

static bool is_meant(const struct secret_id *id, const Redoubt__Secret *secret) {
    return secret != NULL && (id->suffix[0] == '\0' || strcmp(id->suffix, secret->suffix) == 0);
}

Redoubt__Secret *admin_find_secret(struct admin_request *admin, const struct view *view) {
    Redoubt__Secret *secret = NULL;
    struct secret_id id;
    struct err err;
    enum errc code = secret_id_parse(admin->ask.secret, &id, &err);

    if (code != OK) {
        admin_fail(admin, ERR_INVALID_PARAMETER, "%s", err.message);
        return NULL;
    }
    take_account(admin, &id);
    if (admin->ask.account[0] == '\0') {
        admin_fail(admin, ERR_INVALID_PARAMETER,
                   "This node has no default account. Name the account, or the secret's ARN.");
        return NULL;
    }
    code = view_secret(view, admin->ask.account, id.name, &secret);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else if (!is_meant(&id, secret)) {
        admin_fail(admin, ERR_RESOURCE_NOT_FOUND, "Account %s has no secret %s in region %s.",
                   admin->ask.account, id.is_arn ? admin->ask.secret : id.name,
                   admin->service->region);
    } else if (secret->replica_of != NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "It is a replica here. Ask in its primary's region, %s.",
                   secret->replica_of->region);
    } else {
        return secret;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return NULL;
}
