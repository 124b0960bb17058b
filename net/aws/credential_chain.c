#include "net/aws/credential_chain.h"

#include "net/aws/container_credentials.h"
#include "net/aws/machine_folder.h"

#include <string.h>
#include <strings.h>

#define EXPORT_ADVICE                                                                              \
    "Run eval \"$(aws configure export-credentials --format env)\" first, or name that command "   \
    "with --format process as the credential_process of another profile"

static bool is_found(const struct credential_chain *chain) {
    return chain->key.id[0] != '\0' || chain->command != NULL || chain->token_file != NULL ||
           chain->login_session != NULL || chain->is_container;
}

static const char *either(const char *first, const char *second) {
    return first != NULL ? first : second;
}

/* --- sources --- */

static enum errc take_environment(struct credential_chain *chain, struct err *err) {
    const char *id = aws_variable("AWS_ACCESS_KEY_ID");
    const char *secret = aws_variable("AWS_SECRET_ACCESS_KEY");

    if (id == NULL || secret == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "there is no access key in the environment: it needs both AWS_ACCESS_KEY_ID "
                       "and AWS_SECRET_ACCESS_KEY");
    }
    return aws_key_set(
        &chain->key, id, secret,
        either(aws_variable("AWS_SECURITY_TOKEN"), aws_variable("AWS_SESSION_TOKEN")), NULL,
        "the environment", err);
}

/* Copies the access key in `section` to `chain`, or does nothing if the section has no key id. The
 * secret key is taken from the same section if possible. */
static enum errc take_key(struct credential_chain *chain, const char *name,
                          const struct aws_sections *sections, const struct aws_section *section,
                          struct err *err) {
    const char *id = aws_section_get(section, "aws_access_key_id");
    const char *secret = either(aws_section_get(section, "aws_secret_access_key"),
                                aws_sections_get(sections, "aws_secret_access_key"));

    if (id == NULL) {
        return OK;
    }
    if (secret == NULL) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "the profile %s has aws_access_key_id, but no aws_secret_access_key", name);
    }
    return aws_key_set(&chain->key, id, secret,
                       either(aws_section_get(section, "aws_security_token"),
                              aws_section_get(section, "aws_session_token")),
                       NULL, name, err);
}

static const char *web_setting(const struct aws_sections *sections, bool uses_environment,
                               const char *variable, const char *key) {
    return either(uses_environment ? aws_variable(variable) : NULL,
                  aws_sections_get(sections, key));
}

static enum errc take_web_identity(struct credential_chain *chain,
                                   const struct aws_sections *sections, bool uses_environment,
                                   struct err *err) {
    chain->token_file = web_setting(sections, uses_environment, "AWS_WEB_IDENTITY_TOKEN_FILE",
                                    "web_identity_token_file");
    chain->web_role = (struct aws_role){
        .arn = web_setting(sections, uses_environment, "AWS_ROLE_ARN", "role_arn"),
        .session_name =
            web_setting(sections, uses_environment, "AWS_ROLE_SESSION_NAME", "role_session_name")};
    return chain->token_file == NULL || chain->web_role.arn != NULL
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the web identity token %s needs a role: set AWS_ROLE_ARN, or role_arn in "
                         "the profile",
                         chain->token_file);
}

/* Redoubt does not support single sign-on (SSO), which botocore prefers to the keys in a profile.
 * Some tools write a temporary key or a credential_process for the SSO session into the profile,
 * and Redoubt uses those. It refuses a long-term key in such a profile, because it would then act
 * as a different identity than AWS's CLI does. */
static enum errc check_sign_on(const struct credential_chain *chain, const char *name,
                               const struct aws_sections *sections, struct err *err) {
    static const char *const keys[] = {"sso_account_id", "sso_role_name", "sso_session",
                                       "sso_start_url"};
    const size_t n = is_found(chain) ? 2 : ARRAY_LEN(keys);

    if (chain->command != NULL || chain->key.token.len > 0) {
        return OK;
    }
    for (size_t i = 0; i < n; i++) {
        if (aws_sections_get(sections, keys[i]) != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the profile %s has %s, but Redoubt does not support single "
                           "sign-on. " EXPORT_ADVICE,
                           name, keys[i]);
        }
    }
    return OK;
}

/* Tries sources 3 to 7 of the list in credential_chain.h. Finding nothing is not an error. */
static enum errc take_source(struct credential_chain *chain, const char *name,
                             const struct aws_sections *sections, bool uses_environment,
                             struct err *err) {
    enum errc code = take_web_identity(chain, sections, uses_environment, err);

    if (code != OK || is_found(chain)) {
        return code;
    }
    code = take_key(chain, name, sections, &sections->credentials, err);
    if (code == OK && !is_found(chain)) {
        chain->command = aws_sections_get(sections, "credential_process");
    }
    if (code == OK && !is_found(chain)) {
        code = take_key(chain, name, sections, &sections->config, err);
    }
    if (code == OK && !is_found(chain)) {
        chain->login_session = aws_sections_get(sections, "login_session");
    }
    return code == OK ? check_sign_on(chain, name, sections, err) : code;
}

/* --- roles --- */

static bool has_role(const struct aws_sections *sections) {
    return aws_sections_get(sections, "role_arn") != NULL &&
           aws_sections_get(sections, "web_identity_token_file") == NULL;
}

static bool has_keys(const struct aws_sections *sections) {
    return aws_sections_get(sections, "aws_access_key_id") != NULL ||
           aws_sections_get(sections, "aws_secret_access_key") != NULL;
}

/* Returns whether the profile exists. If its sections have no credentials, a section with the wrong
 * heading is used instead, as in release 0.2.0 (see struct aws_sections). */
static bool find_sections(const struct aws_files *files, const char *name,
                          struct aws_sections *ret) {
    static const char *const keys[] = {"role_arn",           "aws_access_key_id",
                                       "credential_process", "web_identity_token_file",
                                       "sso_account_id",     "login_session"};
    const bool exists = aws_sections_find(files, name, ret);

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        if (aws_sections_get(ret, keys[i]) != NULL) {
            return true;
        }
    }
    if (ret->misnamed.name != NULL && strcmp(ret->misnamed.name, "default") != 0) {
        ret->credentials = ret->misnamed;
    }
    return exists;
}

static enum errc add_role(struct credential_chain *chain, const char *name,
                          const struct aws_sections *sections, struct err *err) {
    const bool has_profile = aws_sections_get(sections, "source_profile") != NULL;

    if (has_profile && aws_sections_get(sections, "credential_source") != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the profile %s has both source_profile and credential_source: remove one",
                       name);
    }
    if (!has_profile && aws_sections_get(sections, "credential_source") == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the profile %s has role_arn, but neither source_profile nor "
                       "credential_source. To assume the role with the profile's own keys, add "
                       "source_profile = %s",
                       name, name);
    }
    if (chain->n_roles == ARRAY_LEN(chain->roles)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the source_profile settings of the profile %s form a loop, or a chain of "
                       "more than %d roles",
                       chain->files.name, CREDENTIAL_CHAIN_ROLES_MAX);
    }
    chain->roles[chain->n_roles++] =
        (struct aws_role){.arn = aws_sections_get(sections, "role_arn"),
                          .session_name = aws_sections_get(sections, "role_session_name"),
                          .external_id = aws_sections_get(sections, "external_id"),
                          .duration_seconds = aws_sections_get(sections, "duration_seconds"),
                          .mfa_serial = aws_sections_get(sections, "mfa_serial")};
    return OK;
}

static enum errc take_credential_source(struct credential_chain *chain, const char *name,
                                        const char *source, struct err *err) {
    if (strcasecmp(source, "EcsContainer") == 0) {
        chain->is_container = container_credentials_are_offered();
        return chain->is_container
                   ? OK
                   : err_set(err, ERR_INVALID_PARAMETER,
                             "the profile %s has credential_source = EcsContainer, but "
                             "AWS_CONTAINER_CREDENTIALS_FULL_URI and _RELATIVE_URI are not set",
                             name);
    }
    return strcasecmp(source, "Environment") == 0
               ? take_environment(chain, err)
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the profile %s has credential_source = %s. Redoubt does not query "
                         "metadata services, and supports only Environment and "
                         "EcsContainer. " EXPORT_ADVICE,
                         name, source);
}

/* Follows the chain of source_profile settings. A profile may have both a role and keys. If it is
 * the profile that the user chose, its role is used. If it is reached through source_profile, its
 * keys are used. A profile can therefore name itself as its source_profile. */
static enum errc follow_roles(struct credential_chain *chain, struct aws_sections sections,
                              struct err *err) {
    const char *name = chain->files.name;
    enum errc code;

    do {
        const char *const source = aws_sections_get(&sections, "source_profile");
        code = add_role(chain, name, &sections, err);
        if (code != OK) {
            return code;
        }
        if (source == NULL) {
            return take_credential_source(chain, name,
                                          aws_sections_get(&sections, "credential_source"), err);
        }
        if (strcmp(source, chain->files.name) == 0 && chain->n_roles > 1) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the source_profile settings of the profiles %s and %s form a loop",
                           source, name);
        }
        if (!find_sections(&chain->files, source, &sections)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the profile %s has source_profile = %s, which does not exist", name,
                           source);
        }
        name = source;
    } while (has_role(&sections) && !has_keys(&sections));
    code = take_source(chain, name, &sections, false, err);
    return code != OK || is_found(chain)
               ? code
               : err_set(err, ERR_INVALID_PARAMETER, "the source profile %s has no credentials",
                         name);
}

enum errc credential_chain_find(const struct aws_profile_choice *choice, bool may_use_machine,
                                struct credential_chain *ret, struct err *err) {
    const bool uses_environment = choice->name == NULL && choice->credentials == NULL;
    struct aws_sections sections;
    enum errc code;

    *ret = (struct credential_chain){.n_roles = 0};
    if (uses_environment && aws_variable("AWS_ACCESS_KEY_ID") != NULL) {
        return take_environment(ret, err);
    }
    ret->has_files = true;
    code = aws_files_read(choice, &ret->files, err);
    if (code != OK) {
        return code;
    }
    (void)find_sections(&ret->files, ret->files.name, &sections);
    code = has_role(&sections)
               ? follow_roles(ret, sections, err)
               : take_source(ret, ret->files.name, &sections, uses_environment, err);
    if (code != OK || is_found(ret)) {
        return code;
    }
    if (may_use_machine && uses_environment && strcmp(ret->files.name, "default") == 0 &&
        machine_is_enrolled(machine_folder(NULL))) {
        ret->machine_folder = machine_folder(NULL);
        return OK;
    }
    if (choice->credentials == NULL && container_credentials_are_offered()) {
        ret->is_container = true;
        return OK;
    }
    return uses_environment
               ? err_set(err, ERR_MISSING_AUTHENTICATION,
                         "there is no access key: set AWS_ACCESS_KEY_ID and "
                         "AWS_SECRET_ACCESS_KEY, or name a profile in AWS_PROFILE%s",
                         may_use_machine ? ", or run `redoubt login`, or enrol this machine" : "")
               : err_set(err, ERR_MISSING_AUTHENTICATION,
                         "there is no access key in the profile %s%s%s", ret->files.name,
                         choice->credentials != NULL ? " of " : "",
                         either(choice->credentials, ""));
}

void credential_chain_fini(struct credential_chain *chain) {
    aws_key_fini(&chain->key);
    if (chain->has_files) {
        aws_files_fini(&chain->files);
    }
}
