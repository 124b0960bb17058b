#include "server/agent/credential_request.h"

#include <string.h>

bool unit_name_is_valid(const char *name) {
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789:-_.\\@";
    const size_t len = strspn(name, allowed);
    const char *dot = strrchr(name, '.');

    return name[len] == '\0' && len < CREDENTIAL_TEXT && dot != NULL && dot != name &&
           dot[1] != '\0';
}

/* systemd requires a credential's name to be valid both for a file and for a descriptor. */
static bool credential_name_is_valid(const char *name, size_t len) {
    for (size_t i = 0; i < len; i++) {
        if (name[i] < ' ' || name[i] > '~' || name[i] == '/' || name[i] == ':') {
            return false;
        }
    }
    return len > 0 && len < CREDENTIAL_TEXT;
}

static bool split_address(const char *address, size_t len, struct credential_request *ret) {
    static const char marker[] = "/unit/";
    char text[CREDENTIAL_TEXT];
    char *unit, *name;

    if (len == 0 || len > CREDENTIAL_TEXT || address[0] != '\0' ||
        memchr(address + 1, '\0', len - 1) != NULL) {
        return false;
    }
    memcpy(text, address + 1, len - 1);
    text[len - 1] = '\0';
    unit = strchr(text, '/');
    if (unit == NULL || unit == text || strncmp(unit, marker, strlen(marker)) != 0) {
        return false;
    }
    unit += strlen(marker);
    name = strchr(unit, '/');
    if (name == NULL) {
        return false;
    }
    *name++ = '\0';
    memcpy(ret->unit, unit, strlen(unit) + 1);
    memcpy(ret->name, name, strlen(name) + 1);
    return unit_name_is_valid(unit) && credential_name_is_valid(name, strlen(name));
}

enum errc credential_request_parse(const char *address, size_t len, struct credential_request *ret,
                                   struct err *err) {
    return split_address(address, len, ret)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "its address does not name a unit and a credential. This socket is only "
                         "for systemd's LoadCredential=. Other programs can use `redoubt secret "
                         "get`");
}

/* Returns the reference of the first alias with that name, or NULL. */
static const char *find_alias(const struct credential_aliases *aliases, const char *name,
                              size_t len) {
    for (size_t i = 0; i < aliases->n; i++) {
        if (strncmp(aliases->all[i], name, len) == 0 && aliases->all[i][len] == '=') {
            return aliases->all[i] + len + 1;
        }
    }
    return NULL;
}

enum errc credential_aliases_check(const struct credential_aliases *aliases, const char *region,
                                   struct err *err) {
    for (size_t i = 0; i < aliases->n; i++) {
        const char *alias = aliases->all[i];
        const size_t len = strcspn(alias, "=");
        struct secret_reference reference;
        struct secret_id id;
        struct err why;

        if (alias[len] != '=' || !credential_name_is_valid(alias, len)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the alias '%.300s' is not NAME=SECRET[#KEY]. A credential's name has "
                           "printable ASCII characters except / and :",
                           alias);
        }
        if (find_alias(aliases, alias, len) != alias + len + 1) {
            return err_set(err, ERR_INVALID_PARAMETER, "the alias %.*s is given twice", (int)len,
                           alias);
        }
        if (secret_reference_parse(alias + len + 1, &reference, &why) != OK) {
            return err_set(err, why.code, "the alias %.*s: %.1200s", (int)len, alias, why.message);
        }
        if (secret_id_parse(reference.id, &id, NULL) == OK && id.is_arn &&
            (region == NULL || strcmp(region, id.region) != 0)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the alias %.*s has an ARN of %s, so it needs --region %s. The agent "
                           "follows the secrets of one region",
                           (int)len, alias, id.region, id.region);
        }
    }
    return OK;
}

enum errc credential_resolve(const struct credential_aliases *aliases, const char *name,
                             struct secret_reference *ret, struct err *err) {
    const size_t len = strlen(name);
    const char *alias = strchr(name, '=') == NULL ? find_alias(aliases, name, len) : NULL;
    char text[CREDENTIAL_TEXT];
    enum errc code;

    if (alias != NULL) {
        return secret_reference_parse(alias, ret, err);
    }
    if (!credential_name_is_valid(name, len)) {
        return err_set(err, ERR_INVALID_PARAMETER, "'%.300s' is not a credential's name", name);
    }
    memcpy(text, name, len + 1);
    for (char *at = text; *at != '\0' && *at != '#'; at++) {
        if (*at == '~') {
            *at = '/';
        }
    }
    code = secret_reference_parse(text, ret, err);
    ret->key = ret->key != NULL ? name + (ret->key - text) : NULL;
    return code;
}
