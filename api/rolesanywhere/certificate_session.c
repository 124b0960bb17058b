#include "api/rolesanywhere/certificate_session.h"

#include "api/access/condition_keys.h"
#include "api/access/lineage.h"
#include "model/tags.h"

#include <string.h>
#include <strings.h>

enum { SOURCE_IDENTITY_MAX = 64 };

static const char *const field_names[] = {
    [PKI_SUBJECT] = "x509Subject", [PKI_ISSUER] = "x509Issuer", [PKI_ALTERNATIVE_NAME] = "x509SAN"};

/* --- the identity --- */

static size_t count_characters(const char *text) {
    size_t n = 0;

    for (; *text != '\0'; text++) {
        n += ((uint8_t)*text & 0xC0) != 0x80 ? 1 : 0;
    }
    return n;
}

static bool is_tag_value(const char *text) {
    return text != NULL && count_characters(text) <= LIMIT_TAG_VALUE && tag_text_is_valid(text);
}

/* A specifier that ends in an asterisk matches all attributes of a name. */
static bool specifier_matches(const char *specifier, const char *name) {
    const size_t len = strlen(specifier);

    return len > 0 && specifier[len - 1] == '*' ? strncasecmp(specifier, name, len - 1) == 0
                                                : strcasecmp(specifier, name) == 0;
}

static bool is_mapped(const Redoubt__AnywhereProfile *profile,
                      const struct pki_attribute *attribute) {
    for (size_t i = 0; profile != NULL && i < profile->n_mappings; i++) {
        const Redoubt__AttributeMapping *mapping = profile->mappings[i];

        if (mapping->field == NULL || strcmp(mapping->field, field_names[attribute->field]) != 0) {
            continue;
        }
        for (size_t j = 0; j < mapping->n_specifiers; j++) {
            if (specifier_matches(mapping->specifiers[j], attribute->name)) {
                return true;
            }
        }
    }
    return profile == NULL;
}

/* A value that no tag may have is left out, as in AWS. Returns the keys of such values, each after
 * a space. The caller must check the arena for failure. */
static const char *fill_tags(struct arena *arena, const struct pki_certificate *certificate,
                             const Redoubt__AnywhereProfile *profile, Redoubt__Session *session) {
    const char *dropped = "";

    session->tags = arena_alloc(arena, (certificate->n_attributes + 1) * sizeof(Redoubt__Tag *));
    for (size_t i = 0; !arena->failed && i < certificate->n_attributes; i++) {
        const struct pki_attribute *attribute = &certificate->attributes[i];
        const char *key =
            arena_printf(arena, "%s/%s", field_names[attribute->field], attribute->name);

        if (key == NULL || !is_mapped(profile, attribute)) {
            continue;
        }
        if (is_tag_value(attribute->value)) {
            session->tags[session->n_tags++] = op_new_tag(arena, key, attribute->value);
        } else {
            dropped = arena_printf(arena, "%s %s", dropped, key);
        }
    }
    return dropped;
}

/* The serial number also stands in for a common name that cannot be a source identity. */
static char *source_identity(struct arena *arena, const struct pki_certificate *certificate) {
    const struct pki_attribute *name = pki_certificate_attribute(certificate, PKI_SUBJECT, "CN");
    const char *text = name != NULL && name->value != NULL ? name->value : "";
    const size_t len = count_characters(text);

    if (len == 0 || len > SOURCE_IDENTITY_MAX ||
        !(tag_text_is_valid(text) || sts_name_rule.matches(text))) {
        return arena_printf(arena, "ID=%s", certificate->serial_hex);
    }
    return arena_printf(arena, "%s%s", len + strlen("CN=") <= SOURCE_IDENTITY_MAX ? "CN=" : "",
                        text);
}

/* A session's name needs two characters. No machine's name has an at sign. */
static char *name_of_machine(struct arena *arena, const char *name) {
    return arena_printf(arena, "%s%s", name, name[1] == '\0' ? "@machine" : "");
}

/* --- the trust policy --- */

static void put(struct condition_keys *keys, const char *name, const char *const *values,
                size_t n) {
    keys->items[keys->n++] = (struct policy_key){.name = name, .values = values, .n = n};
}

/* The caller must check the arena for failure. */
static struct condition_keys keys_of(struct arena *arena, const struct certificate_terms *terms,
                                     const Redoubt__Session *session) {
    static const char *const service = CERTIFICATE_SERVICE_PRINCIPAL;
    static const char *const yes = "true";
    enum { OTHERS = 7 };
    const char **names = arena_alloc(arena, (session->n_tags + 1) * sizeof(*names));
    struct condition_keys keys = {
        .items = arena_alloc(arena, (2 * session->n_tags + OTHERS) * sizeof(*keys.items))};

    if (arena->failed || names == NULL || keys.items == NULL) {
        return keys;
    }
    put(&keys, "aws:SourceArn", &terms->source_arn, 1);
    put(&keys, "aws:SourceAccount", &terms->account, 1);
    put(&keys, "aws:PrincipalIsAWSService", &yes, 1);
    put(&keys, "aws:PrincipalServiceName", &service, 1);
    put(&keys, "sts:SourceIdentity", (const char *const *)&session->source_identity, 1);
    put(&keys, "sts:RoleSessionName", (const char *const *)&session->name, 1);
    for (size_t i = 0; i < session->n_tags; i++) {
        const char *const *value = (const char *const *)&session->tags[i]->value;

        names[i] = session->tags[i]->key;
        put(&keys, arena_printf(arena, "aws:PrincipalTag/%s", names[i]), value, 1);
        put(&keys, arena_printf(arena, "aws:RequestTag/%s", names[i]), value, 1);
    }
    put(&keys, "aws:TagKeys", names, session->n_tags);
    return keys;
}

/* A trust policy for the principal "*" may predate this service, so it admits no certificate. */
static bool is_trusted(struct op_context *context, const struct certificate_terms *terms,
                       const char *role_arn, const Redoubt__Role *role,
                       const Redoubt__Session *session) {
    static const char *const actions[] = {"sts:AssumeRole", "sts:TagSession",
                                          "sts:SetSourceIdentity"};
    const struct condition_keys own = keys_of(context->arena, terms, session);
    bool admits = true;

    for (size_t i = 0; admits && i < ARRAY_LEN(actions); i++) {
        const struct access_question question = {.action = actions[i],
                                                 .target = {.arn = role_arn,
                                                            .account = role->account,
                                                            .tags = role->tags,
                                                            .n_tags = role->n_tags},
                                                 .more = own.items,
                                                 .n_more = own.n};
        struct condition_keys keys;

        condition_keys_tell(context, &question, NULL, &keys);
        const struct sts_asker asker = {
            .principal = {.kind = PRINCIPAL_SERVICE, .text = CERTIFICATE_SERVICE_PRINCIPAL},
            .keys = keys.items,
            .n_keys = keys.n,
            .must_be_named = true};

        admits = !context->arena->failed && sts_role_admits(context, role, &asker, actions[i]);
    }
    return admits;
}

enum errc certificate_session_assume(struct op_context *context,
                                     const struct pki_certificate *certificate,
                                     const struct certificate_terms *terms, const char *role_arn,
                                     Redoubt__Session *session, const Redoubt__Role **ret) {
    const char *dropped = fill_tags(context->arena, certificate, terms->profile, session);
    const Redoubt__Role *role = NULL;

    session->source_identity = source_identity(context->arena, certificate);
    if (session->name == NULL) {
        session->name = terms->machine != NULL
                            ? name_of_machine(context->arena, terms->machine->machine->name)
                            : op_lend(certificate->serial_hex);
    }
    enum errc code = op_done(context);

    code = code == OK ? sts_find_role(context, role_arn, &role, session) : code;
    if (code != OK) {
        return code;
    }
    if (role != NULL && strcmp(role->account, terms->account) == 0 &&
        is_trusted(context, terms, role_arn, role, session)) {
        *ret = role;
        return terms->machine != NULL ? lineage_bind_machine(context, terms->machine, session) : OK;
    }
    return err_set(
        context->err, ERR_ACCESS_DENIED,
        "Unable to assume role for %s. The role must be in the trust anchor's account, "
        "and its trust policy must allow sts:AssumeRole, sts:TagSession and "
        "sts:SetSourceIdentity to " CERTIFICATE_SERVICE_PRINCIPAL " for this certificate.%s%s",
        role_arn,
        dropped[0] != '\0' ? " Some attributes failed to be mapped into session tags:" : "",
        dropped);
}
