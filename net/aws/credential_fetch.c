#include "net/aws/credential_fetch.h"

#include "base/print.h"
#include "model/partition.h"
#include "net/aws/container_credentials.h"
#include "net/aws/credential_chain.h"
#include "net/aws/credential_process.h"
#include "net/aws/login_session.h"
#include "net/aws/machine_renewal.h"
#include "net/http_call.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { MFA_CODE = 64 };

static bool may_prompt;

void credential_fetch_allow_prompts(bool is_allowed) {
    may_prompt = is_allowed;
}

/* --- MFA codes --- */

/* Reads byte by byte, so that input after the line is not consumed. */
static bool read_line(int fd, const atomic_bool *is_cancelled, char ret[MFA_CODE]) {
    struct pollfd input = {.fd = fd, .events = POLLIN};
    size_t len = 0;
    char c = '\0';

    while (len + 1 < MFA_CODE && (is_cancelled == NULL || !atomic_load(is_cancelled))) {
        if (poll(&input, 1, LIMIT_CANCEL_LOOK_MS) <= 0) {
            continue;
        }
        if (read(fd, &c, 1) != 1 || c == '\n') {
            ret[len] = '\0';
            return len > 0;
        }
        if (c > ' ') {
            ret[len++] = c;
        }
    }
    return false;
}

/* Prompts on the terminal. Without a terminal it reads standard input, as AWS's CLI does. */
static enum errc ask_for_code(const struct aws_role *role, const atomic_bool *is_cancelled,
                              char ret[MFA_CODE], struct err *err) {
    int terminal;
    bool has_code;

    if (!may_prompt) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the role %s needs an MFA code, which a server cannot ask for. Use a "
                       "profile without mfa_serial",
                       role->arn);
    }
    terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    print(stderr, "Enter MFA code for %s: ", role->mfa_serial);
    has_code = read_line(terminal >= 0 ? terminal : STDIN_FILENO, is_cancelled, ret);
    if (terminal >= 0) {
        (void)close(terminal);
    } else {
        print(stderr, "\n");
    }
    return has_code ? OK
                    : err_set(err, ERR_INVALID_PARAMETER,
                              "the role %s needs an MFA code, and none was entered", role->arn);
}

/* --- choosing the STS endpoint --- */

struct fetching {
    const struct credential_options *options;
    struct credential_chain chain;
    struct aws_profile profile;
    struct sts_place sts;   /* sts.endpoint is set before each call */
    const char *configured; /* STS endpoint from the environment or the profile, or NULL */
    const char *service;    /* the service's endpoint; NULL if the service is AWS */
};

static bool is_aws(const char *endpoint) {
    struct http_url url;

    return endpoint == NULL || (http_url_read(endpoint, &url, NULL) == OK && aws_host_is(url.host));
}

static const char *first_of(const char *first, const char *second, const char *third) {
    return first != NULL ? first : second != NULL ? second : third;
}

static const char *unless_empty(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

static enum errc find_sts(struct fetching *fetching, struct err *err) {
    const struct credential_options *options = fetching->options;
    struct aws_profile *profile = &fetching->profile;
    const enum errc code = fetching->chain.has_files
                               ? aws_profile_of(&fetching->chain.files, profile, err)
                               : aws_profile_read(&options->choice, profile, err);

    fetching->sts.region = first_of(options->region, unless_empty(profile->region), "us-east-1");
    fetching->sts.ca = first_of(options->ca, unless_empty(profile->ca), NULL);
    fetching->service = is_aws(options->endpoint) ? NULL : options->endpoint;
    fetching->configured = unless_empty(profile->sts_endpoint);
    /* An environment that is set up for Redoubt often directs all services, including STS, to one
     * Redoubt endpoint. Ignore that STS endpoint when fetching a key for AWS itself, because
     * Redoubt cannot issue AWS keys. */
    if (fetching->service == NULL && strcmp(profile->sts_endpoint, profile->endpoint) == 0 &&
        !is_aws(fetching->configured)) {
        fetching->configured = NULL;
    }
    if (options->is_failover && fetching->service != NULL && fetching->configured != NULL &&
        strcmp(profile->sts_endpoint, profile->endpoint) == 0) {
        fetching->configured = fetching->service;
    }
    fetching->sts.timeout_ms = options->timeout_ms;
    return code;
}

/* --- the steps --- */

/* Anyone who sees a web identity token can use it. So the token is sent only to an STS endpoint
 * that the environment or the profile names, or to AWS's STS if the credentials are for AWS. */
static enum errc check_token_destination(const struct fetching *fetching, struct err *err) {
    return fetching->chain.token_file == NULL || fetching->configured != NULL ||
                   fetching->service == NULL
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "%.300s is not AWS, so the STS endpoint for the web identity token is "
                         "unknown. Set AWS_ENDPOINT_URL_STS, or endpoint_url in the profile",
                         fetching->service);
}

static bool uses_sts(const struct fetching *fetching) {
    return fetching->chain.token_file != NULL || fetching->chain.n_roles > 0 ||
           fetching->chain.login_session != NULL || fetching->options->role != NULL;
}

static enum errc check_keys_only(const struct fetching *fetching, struct err *err) {
    const struct credential_chain *chain = &fetching->chain;
    const char *member = chain->command != NULL         ? "credential_process"
                         : chain->token_file != NULL    ? "web_identity_token_file"
                         : chain->login_session != NULL ? "login_session"
                                                        : NULL;

    return member == NULL ? OK
                          : err_set(err, ERR_INVALID_PARAMETER,
                                    "%.900s has %s, which a file that a stored setting names may "
                                    "not have. Name the file in each node's own configuration",
                                    fetching->options->choice.credentials, member);
}

/* The caller must call credential_chain_fini on `fetching->chain`, even after an error. */
static enum errc plan(struct fetching *fetching, struct err *err) {
    const struct credential_options *options = fetching->options;
    enum errc code = credential_chain_find(&options->choice,
                                           options->is_for_redoubt && !is_aws(options->endpoint),
                                           &fetching->chain, err);

    if (code == OK && options->is_keys_only) {
        code = check_keys_only(fetching, err);
    }
    if (code != OK || !uses_sts(fetching)) {
        return code;
    }
    code = find_sts(fetching, err);
    return code == OK ? check_token_destination(fetching, err) : code;
}

/* A Redoubt server refreshes logins at its STS endpoint. AWS has a separate endpoint for that. */
static enum errc fetch_login(const struct fetching *fetching, struct aws_key *ret,
                             struct err *err) {
    const struct http_call how = {
        .url =
            first_of(unless_empty(fetching->profile.signin_endpoint),
                     is_aws(fetching->configured) ? NULL : fetching->configured, fetching->service),
        .ca = fetching->sts.ca,
        .timeout_ms = fetching->sts.timeout_ms,
        .is_cancelled = fetching->sts.is_cancelled};

    return login_key_get(&how, fetching->chain.login_session, fetching->options->was_refused, ret,
                         err);
}

static enum errc fetch_source(struct fetching *fetching, struct aws_key *ret, struct err *err) {
    const struct credential_chain *chain = &fetching->chain;

    if (chain->command != NULL) {
        return credential_process_run(chain->command, may_prompt, fetching->sts.is_cancelled, ret,
                                      err);
    }
    if (chain->token_file != NULL) {
        fetching->sts.endpoint = fetching->configured;
        return assumed_role_get_by_token(&fetching->sts, &chain->web_role, chain->token_file, ret,
                                         err);
    }
    if (chain->login_session != NULL) {
        return fetch_login(fetching, ret, err);
    }
    if (chain->machine_folder != NULL) {
        return machine_credentials_get(chain->machine_folder, fetching->options,
                                       fetching->sts.is_cancelled, ret, err);
    }
    return chain->is_container ? container_credentials_get(fetching->sts.is_cancelled, ret, err)
                               : aws_key_copy(&chain->key, ret, err);
}

/* Replaces *key with the role's temporary key. */
static enum errc assume(struct fetching *fetching, const char *endpoint,
                        const struct aws_role *role, struct aws_key *key, struct err *err) {
    struct aws_key assumed = {.id = ""};
    char mfa_code[MFA_CODE] = "";
    enum errc code = role->mfa_serial != NULL
                         ? ask_for_code(role, fetching->sts.is_cancelled, mfa_code, err)
                         : OK;

    fetching->sts.endpoint = endpoint;
    if (code == OK) {
        code = assumed_role_get(&fetching->sts, role, unless_empty(mfa_code), key, &assumed, err);
    }
    wipe(mfa_code, sizeof(mfa_code));
    aws_key_fini(key);
    *key = assumed;
    return code;
}

enum errc credential_fetch_check(const struct credential_options *options, struct err *err) {
    struct fetching fetching = {.options = options};
    const enum errc code = plan(&fetching, err);

    credential_chain_fini(&fetching.chain);
    return code;
}

/* AssumeRole is sent to `options->role_endpoint` if that is set. Otherwise, for a role from a
 * profile, the configured STS endpoint is preferred to the service's endpoint. For `options->role`
 * the preference is reversed. Servers other than AWS usually offer STS at the service's
 * endpoint. */
enum errc credential_fetch(const struct credential_options *options,
                           const atomic_bool *is_cancelled, struct aws_key *ret,
                           bool *ret_is_stored, struct err *err) {
    struct fetching fetching = {.options = options, .sts = {.is_cancelled = is_cancelled}};

    *ret = (struct aws_key){.id = ""};
    *ret_is_stored = false;
    if (options->source != NULL) {
        return options->source(options->source_name, ret, err);
    }
    enum errc code = plan(&fetching, err);

    *ret_is_stored = fetching.chain.command == NULL && fetching.chain.machine_folder == NULL &&
                     !fetching.chain.is_container && !uses_sts(&fetching);
    code = code == OK ? fetch_source(&fetching, ret, err) : code;
    for (size_t i = fetching.chain.n_roles; code == OK && i > 0; i--) {
        code = assume(&fetching,
                      first_of(options->role_endpoint, fetching.configured, fetching.service),
                      &fetching.chain.roles[i - 1], ret, err);
    }
    if (code == OK && options->role != NULL) {
        code = assume(&fetching,
                      first_of(options->role_endpoint, fetching.service, fetching.configured),
                      &(struct aws_role){.arn = options->role}, ret, err);
    }
    if (code != OK) {
        aws_key_fini(ret);
    }
    credential_chain_fini(&fetching.chain);
    return code;
}
