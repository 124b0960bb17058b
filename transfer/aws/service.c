#include "transfer/aws/service.h"

#include "model/partition.h"
#include "net/aws/aws_credentials.h"
#include "net/http_call.h"
#include "net/signed_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { AROUND_REGION = 64 }; /* room for the rest of a host name, besides the region */

struct service {
    char endpoint[AWS_PROFILE_URL];
    char region[LIMIT_REGION_NAME + 1];
    char ca[PATH_MAX];
    struct signed_call call; /* points to `endpoint`, `region` and `ca` */
    struct service_pace pace;
    struct aws_credentials *credentials; /* owned; NULL if the options had a signer */
    struct aws_key given;                /* the signer's key */
};

static const char *unless_empty(const char *text) {
    return text != NULL && text[0] != '\0' ? text : NULL;
}

static enum errc take_signer(struct service *service, const struct sigv4_signer *signer,
                             struct err *err) {
    struct aws_key borrowed = {.secret = *signer->key};

    if (signer->token != NULL) {
        borrowed.token = *signer->token;
    }
    (void)snprintf(borrowed.id, sizeof(borrowed.id), "%s", signer->id);
    return aws_key_copy(&borrowed, &service->given, err);
}

/* Fetches an access key now, so that wrong credentials are reported before any work begins. */
static enum errc open_credentials(struct service *service, const struct service_options *options,
                                  const struct aws_profile_choice *choice, struct err *err) {
    const struct credential_options wanted = {.choice = *choice,
                                              .role = options->role,
                                              .role_endpoint = options->role_endpoint,
                                              .endpoint = service->endpoint,
                                              .region = service->region,
                                              .ca = service->ca};
    struct aws_key key;
    enum errc code;

    service->credentials = aws_credentials_new(&wanted, false);
    if (service->credentials == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = aws_credentials_get(service->credentials, service->call.is_cancelled, &key, err);
    aws_key_fini(&key);
    if (code == ERR_MISSING_AUTHENTICATION) {
        err->code = code = ERR_INVALID_PARAMETER;
    }
    return code;
}

/* Resolves the region, the CA file and the endpoint from the options and the profile. */
static enum errc place_it(struct service *service, const struct service_options *options,
                          const struct aws_profile *profile, struct err *err) {
    const char *region = options->region != NULL ? options->region : profile->region;
    const char *ca = options->ca != NULL ? options->ca : profile->ca;
    struct http_url url;

    (void)snprintf(service->region, sizeof(service->region), "%s", region);
    (void)snprintf(service->ca, sizeof(service->ca), "%s", ca);
    service->call.ca = unless_empty(service->ca);
    if (service->region[0] == '\0') {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "no AWS region is given: use --region, set AWS_REGION, or set `region` in the profile");
    }
    if (service->endpoint[0] == '\0') {
        char host[LIMIT_REGION_NAME + AROUND_REGION];
        aws_host_write("secretsmanager", service->region, host, sizeof(host));
        (void)snprintf(service->endpoint, sizeof(service->endpoint), "https://%s", host);
    }
    if (http_url_read(service->endpoint, &url, err) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%.300s is not a URL such as https://HOST or http://HOST:PORT",
                       service->endpoint);
    }
    service->pace.is_aws = aws_host_is(url.host);
    return OK;
}

enum errc service_new(const struct service_options *options, struct service **ret,
                      struct err *err) {
    struct service *service = calloc(1, sizeof(*service));
    const struct aws_profile_choice choice = {.name = unless_empty(options->profile),
                                              .credentials = unless_empty(options->credentials)};
    struct aws_profile profile = {.region = ""};
    enum errc code;

    if (service == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    service->call = (struct signed_call){.endpoint = service->endpoint,
                                         .service = "secretsmanager",
                                         .region = service->region,
                                         .is_cancelled = options->is_cancelled,
                                         .is_direct = options->is_direct};
    (void)snprintf(service->endpoint, sizeof(service->endpoint), "%s",
                   options->endpoint != NULL ? options->endpoint : "");
    service_pace_init(&service->pace, false);
    code = options->signer != NULL ? take_signer(service, options->signer, err)
                                   : aws_profile_read(&choice, &profile, err);
    if (code == OK) {
        code = place_it(service, options, &profile, err);
    }
    if (code == OK && options->signer == NULL) {
        code = open_credentials(service, options, &choice, err);
    }
    if (code != OK) {
        service_free(service);
        return code;
    }
    *ret = service;
    return OK;
}

void service_free(struct service *service) {
    if (service == NULL) {
        return;
    }
    aws_key_fini(&service->given);
    aws_credentials_free(service->credentials);
    service_pace_fini(&service->pace);
    free(service);
}

const struct signed_call *service_call_template(const struct service *service) {
    return &service->call;
}

struct service_pace *service_pace(struct service *service) {
    return &service->pace;
}

enum errc service_key_get(struct service *service, struct aws_key *ret, struct err *err) {
    enum errc code;

    if (service->credentials == NULL) {
        return aws_key_copy(&service->given, ret, err);
    }
    code = aws_credentials_get(service->credentials, service->call.is_cancelled, ret, err);
    /* Report the failure as ERR_EXPIRED_TOKEN. If STS's own code, such as ERR_ACCESS_DENIED, were
     * passed on, callers would assume that only the requested secret is affected. */
    if (code != OK && code != ERR_UNAVAILABLE && code != ERR_NO_MEMORY) {
        err->code = code = ERR_EXPIRED_TOKEN;
    }
    return code;
}

enum errc service_key_renew(struct service *service, const struct aws_key *used, struct err *err) {
    return service->credentials != NULL
               ? aws_credentials_renew(service->credentials, used, service->call.is_cancelled, err)
               : err_set(err, ERR_EXPIRED_TOKEN, AWS_CREDENTIALS_EXPIRED);
}
