#include "api/access/sign_in_settings.h"

#include "api/operations/op.h"
#include "crypto/digest.h"
#include "model/json_text.h"
#include "model/policy_principal.h"

#include <stdio.h>
#include <string.h>

#define NAME_CHARACTERS WORD_CHARACTERS "+,.@-" /* IAM's set, without '=' */
#define EVERYBODY       "*"

enum {
    HASH_BYTES = 10, /* 80 bits are too many to search for a name with another person's hash */
    READABLE_MAX = SIGN_IN_NAME_MAX - 1 - 2 * HASH_BYTES,
    QUOTED_MAX = 64,
};

/* --- The settings --- */

static const char *text_of(const json_t *object, const char *member) {
    const json_t *value = json_object_get(object, member);
    const size_t len = json_string_length(value);

    return len > 0 && len <= SIGN_IN_TEXT_MAX ? json_string_value(value) : NULL;
}

static enum errc read_texts(const json_t *json, struct sign_in_settings *ret, struct err *err) {
    const struct {
        const char *member;
        const char **text;
    } rows[] = {{"client_id", &ret->client_id},   {"client_secret_file", &ret->secret_file},
                {"label", &ret->label},           {"scopes", &ret->scopes},
                {"name_claim", &ret->name_claim}, {"groups_claim", &ret->groups_claim}};
    const char *member;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)json, member, value) {
        size_t i = 0;
        if (strcmp(member, "roles") == 0) {
            continue;
        }
        while (i < ARRAY_LEN(rows) && strcmp(rows[i].member, member) != 0) {
            i++;
        }
        if (i == ARRAY_LEN(rows)) {
            return err_set(
                err, ERR_CORRUPT,
                "\"console\" has the unknown member \"%.*s\". Its members are client_id, "
                "client_secret_file, label, scopes, name_claim, groups_claim and roles",
                (int)json_text_cut(member, QUOTED_MAX), member);
        }
        *rows[i].text = text_of(json, member);
        if (*rows[i].text == NULL) {
            return err_set(err, ERR_CORRUPT,
                           "\"%s\" in \"console\" must be a string of 1 to %d bytes", member,
                           SIGN_IN_TEXT_MAX);
        }
    }
    return ret->client_id != NULL
               ? OK
               : err_set(err, ERR_CORRUPT, "\"console\" must be an object with a \"client_id\"");
}

static enum errc check_rules(const json_t *rules, const char *account, struct err *err) {
    if (json_array_size(rules) == 0 || json_array_size(rules) > SIGN_IN_RULES_MAX) {
        return err_set(err, ERR_CORRUPT,
                       "\"console\" needs \"roles\", a list of 1 to %d entries such as {\"group\": "
                       "\"operators\", \"role\": \"arn:aws:iam::%s:role/operator\"}",
                       SIGN_IN_RULES_MAX, account);
    }
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        const char *arn = text_of(rule, "role");
        struct policy_principal role;
        if (json_object_size(rule) != 2 || text_of(rule, "group") == NULL || arn == NULL) {
            return err_set(err, ERR_CORRUPT,
                           "entry %zu of \"roles\" must have exactly the strings \"group\" and "
                           "\"role\". The group \"" EVERYBODY "\" stands for everybody",
                           i + 1);
        }
        if (!policy_principal_read(arn, &role) || role.kind != PRINCIPAL_ROLE ||
            strcmp(role.account, account) != 0) {
            return err_set(err, ERR_CORRUPT,
                           "entry %zu of \"roles\" must name a role of the provider's account, as "
                           "in arn:aws:iam::%s:role/NAME",
                           i + 1, account);
        }
    }
    return OK;
}

enum errc sign_in_settings_read(const json_t *json, const char *account,
                                struct sign_in_settings *ret, struct err *err) {
    struct sign_in_settings settings = {.name_claim = "preferred_username",
                                        .groups_claim = "groups",
                                        .rules = json_object_get(json, "roles")};
    enum errc code = read_texts(json, &settings, err);

    code = code == OK ? check_rules(settings.rules, account, err) : code;
    if (code == OK) {
        settings.json = json_incref((json_t *)(uintptr_t)json);
        *ret = settings;
    }
    return code;
}

void sign_in_settings_fini(struct sign_in_settings *settings) {
    json_decref(settings->json);
    *settings = (struct sign_in_settings){.json = NULL};
}

/* --- Claims --- */

const json_t *sign_in_claim(const json_t *claims, const char *name) {
    while (json_object_get(claims, name) == NULL && strchr(name, '.') != NULL) {
        const size_t len = strcspn(name, ".");
        claims = json_object_getn(claims, name, len);
        name += len + 1;
    }
    return json_object_get(claims, name);
}

/* Some providers write booleans as strings. */
static bool is_email_verified(const json_t *claims) {
    const json_t *verified = json_object_get(claims, "email_verified");

    return json_is_true(verified) || json_text_is(verified, "true");
}

/* People can often enter any address at their provider, so an address that the provider marks as
 * unverified decides neither a name nor a role. */
static bool is_unverified_email(const json_t *claims, const char *name) {
    return strcmp(name, "email") == 0 && json_object_get(claims, "email_verified") != NULL &&
           !is_email_verified(claims);
}

/* --- Roles --- */

static bool is_member(const json_t *groups, const char *group) {
    return json_text_is_listed(groups, group) || json_text_is(groups, group) ||
           strcmp(group, EVERYBODY) == 0;
}

static enum errc refuse(const char *claim, const json_t *claims, struct err *err) {
    if (is_unverified_email(claims, claim)) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "You have no role, because the identity provider has not verified your "
                       "email address. Verify the address there, and sign in again.");
    }
    if (sign_in_claim(claims, claim) != NULL) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "You have no role, because none of your groups (the claim \"%s\") is mapped "
                       "to one. Ask an administrator to add you to a group that has a role.",
                       claim);
    }
    if (json_object_get(json_object_get(claims, "_claim_names"), claim) != NULL) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "You have no role, because the identity provider left out the claim \"%s\", "
                       "as it does for people in very many groups. Ask an administrator to make it "
                       "send only the groups that are assigned to this application.",
                       claim);
    }
    return err_set(err, ERR_ACCESS_DENIED,
                   "You have no role, because the identity provider sent no claim \"%s\". Ask an "
                   "administrator to add you to a group, or to make the provider send that claim.",
                   claim);
}

enum errc sign_in_roles(const struct sign_in_settings *settings, const json_t *claims,
                        const char *ret[SIGN_IN_RULES_MAX], size_t *ret_n, struct err *err) {
    const char *claim = settings->groups_claim;
    const json_t *groups = is_unverified_email(claims, claim) ? NULL : sign_in_claim(claims, claim);
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(settings->rules); i++) {
        const json_t *rule = json_array_get(settings->rules, i);
        const char *role = text_of(rule, "role");
        bool fits = is_member(groups, text_of(rule, "group"));
        for (size_t k = 0; fits && k < n; k++) {
            fits = strcmp(ret[k], role) != 0;
        }
        if (fits) {
            ret[n++] = role;
        }
    }
    *ret_n = n;
    return n > 0 ? OK : refuse(claim, claims, err);
}

/* --- Names --- */

/* The hash covers the claim's name too, so that one person's email address and another person's
 * user name give different session names even if they are equal. */
static void write_hashed(const char *claim, const char *text, char ret[SIGN_IN_NAME_MAX + 1]) {
    uint8_t hash[DIGEST_SIZE];
    size_t len = 0;

    for (const char *at = text; *at != '\0' && len < READABLE_MAX; at++) {
        if (strchr(NAME_CHARACTERS, *at) != NULL) {
            ret[len++] = *at;
        } else if (len == 0 || ret[len - 1] != '_') {
            ret[len++] = '_';
        }
    }
    ret[len++] = '=';
    digest_hmac(claim, strlen(claim), text, strlen(text), hash);
    for (size_t i = 0; i < HASH_BYTES; i++) {
        (void)snprintf(ret + len + 2 * i, 3, "%02x", hash[i]);
    }
}

void sign_in_name(const struct sign_in_settings *settings, const json_t *claims,
                  char ret[SIGN_IN_NAME_MAX + 1]) {
    const char *claim = settings->name_claim;
    const json_t *name = is_unverified_email(claims, claim) ? NULL : sign_in_claim(claims, claim);
    const size_t len = json_string_length(name);

    if (len >= 2 && len <= SIGN_IN_NAME_MAX &&
        strspn(json_string_value(name), NAME_CHARACTERS) == len) {
        memcpy(ret, json_string_value(name), len + 1);
        return;
    }
    if (len == 0) {
        claim = is_email_verified(claims) && text_of(claims, "email") != NULL ? "email" : "sub";
        name = json_object_get(claims, claim);
    }
    write_hashed(claim, json_is_string(name) ? json_string_value(name) : "", ret);
}
