#include "server/app/app_settings.h"

#include "base/folder.h"
#include "base/shell.h"
#include "crypto/tls/tls_verify.h"
#include "model/secret_id.h"
#include "net/aws/credential_chain.h"
#include "net/aws/machine_folder.h"
#include "net/public_urls.h"
#include "server/command/args.h"
#include "server/command/node_url.h"
#include "server/command/server_place.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum errc add_from(struct app_settings *settings, const char *origin, const char *list,
                          struct err *err) {
    struct err why;

    return endpoints_add(&settings->endpoints, list, &why) == OK
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "%s: %.600s", origin, why.message);
}

static enum errc choose_endpoints(const struct app_options *options,
                                  const struct aws_profile *profile, struct app_settings *settings,
                                  struct err *err) {
    const char *variable = aws_variable(ENDPOINTS_VARIABLE);
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < options->n_endpoints; i++) {
        code = endpoints_add(&settings->endpoints, options->endpoints[i], err);
    }
    if (options->n_endpoints > 0) {
        return code;
    }
    if (variable != NULL) {
        return add_from(settings, ENDPOINTS_VARIABLE, variable, err);
    }
    if (profile->endpoint[0] != '\0') {
        return add_from(settings, "AWS's settings", profile->endpoint, err);
    }
    return OK;
}

static enum errc use_node(const struct app_options *options, const char *path,
                          struct app_settings *settings, struct err *err) {
    struct config *config = NULL;
    struct server_access access;
    const enum errc code = config_load(path, &config, err);

    if (code != OK) {
        return code;
    }
    (void)server_place_access(config, &access);
    const char *ca = options->ca != NULL ? options->ca : server_place_authority(config);

    ca = ca != NULL ? ca : aws_variable("AWS_CA_BUNDLE");
    /* The node's certificate is from another authority, or lacks the node's name. */
    if (config->api_url[0] == '\0' && access.ca[0] == '\0') {
        node_url_local(config, access.url, sizeof(access.url));
        ca = ca != NULL ? ca : config->api_cert;
    }
    (void)snprintf(settings->ca, sizeof(settings->ca), "%s", ca != NULL ? ca : "");
    (void)snprintf(settings->region, sizeof(settings->region), "%.*s", LIMIT_REGION_NAME,
                   options->region != NULL ? options->region : config->region);
    settings->config = path;
    config_free(config);
    return add_from(settings, path, access.url, err);
}

/* Returns true if AWS's settings name credentials, even invalid ones. */
static bool has_aws_identity(void) {
    struct credential_chain chain = {.command = NULL};
    struct err ignored;
    const enum errc code =
        credential_chain_find(&(struct aws_profile_choice){.name = NULL}, false, &chain, &ignored);

    credential_chain_fini(&chain);
    return code != ERR_MISSING_AUTHENTICATION;
}

static bool is_on_node(const struct app_options *options) {
    return options->may_use_node && default_config() != NULL && access(default_config(), R_OK) == 0;
}

/* A caller who has named an identity, in any of AWS's ways, never gets the node's root key. */
static bool falls_back_to_node(const struct app_options *options) {
    return is_on_node(options) && options->profile == NULL && aws_variable("AWS_PROFILE") == NULL &&
           aws_variable("AWS_ACCESS_KEY_ID") == NULL &&
           !machine_is_enrolled(machine_folder(NULL)) && !has_aws_identity();
}

static struct timespec machine_version(void) {
    char path[PATH_MAX];
    struct stat file;

    return folder_path(path, machine_folder(NULL), MACHINE_SETTINGS_FILE, NULL, NULL) == OK &&
                   stat(path, &file) == 0
               ? file.st_ctim
               : (struct timespec){0, 0};
}

static void take_machine(struct app_settings *settings, const struct enrolment *enrolment) {
    if (settings->has_machine_endpoints) {
        const size_t at = enrolment_find_endpoint(
            enrolment, settings->endpoints.all[settings->endpoints.current].url, NULL);

        settings->endpoints = *enrolment->endpoints;
        settings->endpoints.current = at != ENDPOINTS_MAX ? at : 0;
    }
    if (settings->has_machine_ca && enrolment->ca != NULL) {
        (void)snprintf(settings->ca, sizeof(settings->ca), "%s", enrolment->ca);
    }
}

bool app_settings_refresh(struct app_settings *settings) {
    if (!settings->has_machine_endpoints && !settings->has_machine_ca) {
        return false;
    }
    const struct timespec version = machine_version();

    if (version.tv_sec == settings->machine_version.tv_sec &&
        version.tv_nsec == settings->machine_version.tv_nsec) {
        return false;
    }
    AUTO(enrolment_fini) struct enrolment enrolment;
    struct err why;
    const bool is_read = enrolment_read(machine_folder(NULL), &enrolment, &why) == OK;

    settings->machine_version = version;
    if (is_read) {
        take_machine(settings, &enrolment);
    }
    return is_read;
}

/* Uses the enrolled machine's endpoints if no others are set. The machine's authority applies to
 * the machine's own endpoints, however they were chosen. */
static enum errc add_machine(const struct app_options *options, struct app_settings *settings,
                             struct err *err) {
    const char *folder = machine_folder(NULL);
    const bool has_endpoints = settings->endpoints.n > 0;
    AUTO(enrolment_fini) struct enrolment enrolment;
    struct err why;

    settings->machine_version = machine_version();
    if (enrolment_read(folder, &enrolment, &why) != OK) {
        if (has_endpoints) {
            return OK;
        }
        if (!machine_is_enrolled(folder) && is_on_node(options)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "no server is set, and AWS's settings name an identity. To act as that "
                           "identity, use --endpoint URL. To act as root on this node, use "
                           "--config %s",
                           SHELL(default_config()));
        }
        return machine_is_enrolled(folder)
                   ? err_set(err, ERR_INVALID_PARAMETER, "%s", why.message)
                   : err_set(err, ERR_INVALID_PARAMETER,
                             "no server is set. Use --endpoint URL, or set " ENDPOINTS_VARIABLE
                             " or AWS_ENDPOINT_URL, or enrol this machine");
    }
    const char *first = settings->endpoints.all[0].url;

    if (!has_endpoints) {
        memcpy(settings->region, enrolment.name.region, sizeof(settings->region));
    }
    settings->has_machine_endpoints = !has_endpoints;
    settings->has_machine_ca =
        options->ca == NULL &&
        (!has_endpoints || (settings->ca[0] == '\0' &&
                            (enrolment_find_endpoint(&enrolment, first, NULL) != ENDPOINTS_MAX ||
                             public_urls_have(enrolment.learned.former_urls, first))));
    take_machine(settings, &enrolment);
    return OK;
}

enum errc app_settings_find(const struct app_options *options, struct app_settings *ret,
                            struct err *err) {
    const struct aws_profile_choice choice = {.name = options->profile,
                                              .may_be_new = options->may_be_new_profile};
    struct aws_profile profile;
    const char *region;

    if (options->config != NULL) {
        return use_node(options, options->config, ret, err);
    }
    enum errc code = aws_profile_read(&choice, &profile, err);

    if (code != OK) {
        return code;
    }
    if (snprintf(ret->ca, sizeof(ret->ca), "%s", options->ca != NULL ? options->ca : profile.ca) >=
        (int)sizeof(ret->ca)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the path of the CA file is too long");
    }
    code = choose_endpoints(options, &profile, ret, err);
    if (code == OK && ret->endpoints.n == 0 && falls_back_to_node(options)) {
        return use_node(options, default_config(), ret, err);
    }
    code = code == OK ? add_machine(options, ret, err) : code;
    if (code != OK) {
        return code;
    }
    region = options->region != NULL ? options->region : profile.region;
    if (region[0] == '\0') {
        region = ret->endpoints.all[0].is_labelled ? ret->endpoints.all[0].region : ret->region;
    }
    if (region[0] != '\0' && !region_name_is_valid(region)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the region '%.200s' is not a name such as us-east-1", region);
    }
    memmove(ret->region, region, strlen(region) + 1);
    return OK;
}
