/* `redoubt config`. `config check` reads a configuration, and the files that it names, as the
 * server does at startup.
 *
 * The check opens no port, writes no local file and does not open the store, so it can run beside a
 * server. If root runs the check, the process first switches to the owner of the data folder. */
#include "api/access/web_identity.h"
#include "audit/sinks.h"
#include "backup/target/target.h"
#include "base/folder.h"
#include "base/print.h"
#include "crypto/root_key/recovery_key.h"
#include "crypto/root_key/root_source.h"
#include "net/aws/credential_fetch.h"
#include "net/cloud_address.h"
#include "net/proxy.h"
#include "server/certificate_check.h"
#include "server/command/command.h"
#include "server/config/address_check.h"
#include "server/config/reference.h"
#include "server/config/root_credentials.h"
#include "server/config/service_user.h"
#include "server/config/stored_settings.h"
#include "server/rotations.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Collects the findings for --json. It is global because the callback that reports a finding has no
 * context argument. */
static json_t *json_findings;

static bool is_given(const char *setting) {
    return setting[0] != '\0';
}

static enum errc check_access(const char *path, int mode, struct err *err) {
    const char *verb = (mode & W_OK) != 0 ? "write to" : "read";

    return access(path, mode) == 0
               ? OK
               : err_set(err, ERR_IO, "cannot %s %s: %s", verb, path, strerror(errno));
}

/* The server creates `path` if it is missing, so in that case the parent must be writable. */
static enum errc check_writable(const char *path, struct err *err) {
    char copy[CONFIG_TEXT];

    if (access(path, F_OK) == 0 || errno != ENOENT) {
        return check_access(path, R_OK | W_OK, err);
    }
    (void)snprintf(copy, sizeof(copy), "%s", path);
    return check_access(dirname(copy), W_OK | X_OK, err);
}

/* Returns true, with a warning, if `place` is a systemd credential that this process cannot read.
 * Systemd provides credentials only to the running service. */
static bool is_left_to_systemd(struct findings *findings, const char *setting, const char *place) {
    static const char folder[] = "/run/credentials/", named[] = "credential:";
    const bool is_absent =
        strncmp(place, named, strlen(named)) == 0 ||
        (strncmp(place, folder, strlen(folder)) == 0 && access(place, R_OK) != 0);

    if (!is_absent || getenv("CREDENTIALS_DIRECTORY") != NULL) {
        return false;
    }
    findings_warning(
        findings,
        "%s: not checked: %s is a systemd credential, which only the running service can read",
        setting, place);
    return true;
}

static void check_data(const struct config *config, struct findings *findings) {
    char store[PATH_MAX];
    struct stat st;
    struct err err;

    if (!is_given(config->data) ||
        !findings_pass(findings, "[node] data", check_writable(config->data, &err), &err) ||
        !findings_pass(findings, "[node] data",
                       folder_path(store, config->data, "store", NULL, &err), &err)) {
        return;
    }
    if (stat(config->data, &st) == 0 && !S_ISDIR(st.st_mode)) {
        findings_error(findings, "[node] data: %s is not a folder", config->data);
    } else if (stat(store, &st) != 0 && errno == ENOENT) {
        findings_warning(findings,
                         "[node] data: %s holds no store. If this node has run before, check the "
                         "path and the mount. For a new node see `redoubt help node`",
                         config->data);
    } else {
        (void)findings_pass(findings, "[node] data", check_access(store, R_OK | W_OK | X_OK, &err),
                            &err);
    }
}

static void check_identities(const struct config *config, struct findings *findings) {
    struct credentials *credentials = NULL;
    struct web_providers *providers = NULL;
    struct err err;

    if ((is_given(config->credentials) || is_given(config->data)) &&
        !is_left_to_systemd(findings, "[api] credentials", config->credentials) &&
        findings_pass(findings, "[api] credentials",
                      root_credentials_load(config, &credentials, &err), &err) &&
        is_given(config->credentials) && !credentials_have_keys(credentials)) {
        findings_warning(findings,
                         "[api] credentials: %s was deleted, so the node runs without its keys. "
                         "Remove the setting, or put the file back",
                         config->credentials);
    }
    (void)findings_pass(findings, "[identity] web_providers",
                        web_providers_load(config->web_providers, &providers, &err), &err);
    web_providers_free(providers);
    credentials_free(credentials);
}

static void check_root_key(const struct config *config, struct findings *findings) {
    static const char setting[] = "[keys] root_key";
    struct root_source source;
    struct root_keys keys;
    struct err err;

    root_source_read(config->root_key, config->passphrase, &source);
    if (!is_given(config->root_key) || is_left_to_systemd(findings, setting, source.place)) {
        return;
    }
    if (source.kind == ROOT_TOKEN) {
        findings_warning(findings, "%s: not checked: a wrong PIN could lock the token", setting);
    } else if (root_source_is_typed(&source) ||
               (source.kind == ROOT_PASSPHRASE &&
                is_left_to_systemd(findings, "[keys] passphrase", source.passphrase))) {
        (void)findings_pass(findings, setting, check_access(source.place, R_OK, &err), &err);
    } else {
        (void)findings_pass(findings, setting, root_source_fetch(&source, NULL, &keys, &err), &err);
        wipe(&keys, sizeof(keys));
    }
}

static void check_rotation(const struct config *config, struct findings *findings) {
    struct service service = {.region = config->region,
                              .private_networks = config->private_networks};
    int64_t end_s = 0;
    struct err err;

    (void)findings_pass(findings,
                        is_given(config->functions) ? "[rotation] functions"
                                                    : "[rotation] lambda_endpoint",
                        rotations_open_functions(&service, config, &err), &err);
    if (!is_left_to_systemd(findings, "[rotation] events_key", config->rotation_events_key)) {
        (void)findings_pass(findings, "[rotation] events",
                            rotations_open_events(&service, config, &err), &err);
    }
    if (is_given(config->database_ca)) {
        (void)findings_pass(findings, "[rotation] database_ca",
                            tls_cert_expiry(config->database_ca, &end_s, &err), &err);
    }
    event_hook_free(service.rotation_events);
    functions_free(service.functions);
}

static void check_audit(const struct config *config, struct findings *findings) {
    struct err err;

    if (!config->audit) {
        return;
    }
    if (config->audit_to_file && is_given(config->audit_file)) {
        (void)findings_pass(findings, "[audit] file", check_writable(config->audit_file, &err),
                            &err);
    }
    if (is_given(config->audit_syslog)) {
        (void)findings_pass(findings, "[audit] syslog",
                            syslog_place_check(config->audit_syslog, &err), &err);
    }
    if (is_given(config->audit_http)) {
        (void)findings_pass(findings, "[audit] http", http_sink_check(config->audit_http, &err),
                            &err);
    }
}

/* Returns the credentials file for the backup bucket. If this process has no access key for the
 * bucket, returns NULL and puts a dummy key into the environment, so that the bucket's URL can
 * still be validated. The user's default AWS profile is ignored: the server may use another one. */
static const char *bucket_key_file(const struct config *config, struct findings *findings) {
    if (strncmp(config->backup_target, "s3://", strlen("s3://")) != 0) {
        return config->backup_credentials;
    }
    if (!is_given(config->backup_credentials) && aws_variable("AWS_ACCESS_KEY_ID") == NULL &&
        aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE") == NULL) {
        findings_warning(
            findings, "[backup] credentials: is not set, so the server needs "
                      "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in its "
                      "environment, a web identity token or a profile. The bucket was not checked");
    } else if (!is_left_to_systemd(findings, "[backup] credentials", config->backup_credentials)) {
        return config->backup_credentials;
    }
    CHECK(setenv("AWS_ACCESS_KEY_ID", "unchecked", 1) == 0 &&
          setenv("AWS_SECRET_ACCESS_KEY", "unchecked", 1) == 0);
    return NULL;
}

static void check_target(const struct config *config, bool is_offline, struct findings *findings) {
    static const char setting[] = "[backup] target";
    const struct target_options options = {.place = config->backup_target,
                                           .credentials = bucket_key_file(config, findings),
                                           .is_keys_only = stored_settings_name_credentials(config),
                                           .uses_worker = true};
    char folder[LIMIT_REGION_NAME + 2];
    struct target *target = NULL;
    struct err err;

    /* The check must reach the bucket in the same way as the server. */
    proxy_follow_settings(config->outbound_proxy, config->outbound_no_proxy);
    credential_fetch_allow_prompts(false);
    (void)snprintf(folder, sizeof(folder), "%.*s/", LIMIT_REGION_NAME, config->region);
    if (findings_pass(findings, setting, target_open(&options, &target, &err), &err) &&
        !is_offline && options.credentials != NULL && is_given(config->region)) {
        (void)findings_pass(findings, setting, target_check(target, folder, &err), &err);
    }
    target_close(target);
}

static void check_recovery_key(const struct config *config, struct findings *findings) {
    struct recovery_key *key = NULL;
    struct err err;

    if (is_given(config->backup_recovery_key)) {
        (void)findings_pass(findings, "[backup] recovery_key",
                            recovery_key_open(config->backup_recovery_key, false, &key, &err),
                            &err);
        recovery_key_free(key);
    }
}

/* The address of an AWS Secrets Manager peer may name credentials and CA files. Checks that they
 * are readable. */
static void check_peers(const struct config *config, struct findings *findings) {
    for (size_t i = 0; i < config->n_peers; i++) {
        char setting[LIMIT_REGION_NAME + 16];
        struct cloud_address cloud;
        struct err err;
        if (!cloud_address_is(config->peers[i].address) ||
            cloud_address_read(config->peers[i].address, &cloud, &err) != OK) {
            continue;
        }
        const char *const files[] = {cloud.credentials, cloud.ca};
        (void)snprintf(setting, sizeof(setting), "[peers] %s", config->peers[i].region);
        for (size_t j = 0; j < ARRAY_LEN(files); j++) {
            if (files[j] != NULL && !is_left_to_systemd(findings, setting, files[j])) {
                (void)findings_pass(findings, setting, check_access(files[j], R_OK, &err), &err);
            }
        }
    }
}

static void become_service(const struct config *config, struct findings *findings) {
    char user[SERVICE_USER_NAME];
    struct err err;

    if (service_user_become(config->data, user, &err) != OK) {
        findings_warning(findings, "[node] data: %s", err.message);
    } else if (is_given(user)) {
        print(json_findings != NULL ? stderr : stdout,
              "Checking as user %s, who owns the data folder.\n", user);
        if (check_access(config->path, R_OK, &err) != OK) {
            findings_error(findings, "%s", err.message);
        }
    }
}

static void show(bool is_error, const char *text) {
    const char *severity = is_error ? "error" : "warning";

    if (json_findings == NULL ||
        json_array_append_new(json_findings,
                              json_pack("{ssss}", "severity", severity, "message", text)) != 0) {
        print(stderr, "%s: %s\n", severity, text);
    }
}

static void print_verdict(const char *path, const struct findings *findings) {
    char errors[COUNT_TEXT], warnings[COUNT_TEXT];

    (void)count_text(errors, findings->errors, "error", "errors");
    (void)count_text(warnings, findings->warnings, "warning", "warnings");
    if (findings->errors > 0) {
        print(stdout, "%s is not valid: %s, %s.\n", path, errors, warnings);
    } else if (findings->warnings > 0) {
        print(stdout, "%s is valid, with %s.\n", path, warnings);
    } else {
        print(stdout, "%s is valid.\n", path);
    }
}

static enum errc run_check(struct cli *cli, struct err *err) {
    static void (*const steps[])(const struct config *, struct findings *) = {
        become_service,   check_data,     address_check,          certificate_check_api,
        check_identities, check_root_key, certificate_check_peer, certificate_check_authority_key,
        check_rotation,   check_audit,    check_recovery_key,     check_peers};
    struct findings findings = {.show_cb = show};
    struct config *config;

    json_findings = cli->is_json ? json_array() : NULL;
    config = config_read(arg_text(cli, "config"), findings_on_problem, &findings);
    for (size_t i = 0; config != NULL && i < ARRAY_LEN(steps); i++) {
        steps[i](config, &findings);
    }
    if (config != NULL && is_given(config->backup_target)) {
        check_target(config, arg_on(cli, "offline"), &findings);
    }
    config_free(config);
    out_member(cli, "valid", json_boolean(findings.errors == 0));
    out_member(cli, "findings", json_findings);
    if (!cli->is_json) {
        print_verdict(arg_text(cli, "config"), &findings);
    }
    cli->status = findings.errors > 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    return OK;
}

static enum errc print_reference(struct cli *cli, struct err *err) {
    reference_print_markdown(stdout);
    return OK;
}

static enum errc print_example(struct cli *cli, struct err *err) {
    config_print_example(stdout);
    return OK;
}

const struct command config_commands[] = {
    {.words = "config check",
     .summary = "Check a configuration file, the files that it names and the backup target",
     .description = "Exits with 1 if there is an error. It is safe to run beside a server.",
     .args = ARGS(OPT_CONFIG, OPT_SWITCH("offline", "Do not contact the backup target"), OPT_JSON),
     .example = "--config redoubt.conf --offline",
     .run = run_check},
    {.words = "config reference",
     .summary = "Print the reference of all settings as Markdown",
     .example = "> configuration.md",
     .run = print_reference},
    {.words = "config example",
     .summary = "Print a configuration file with every setting, its default and its meaning",
     .example = "> redoubt.conf",
     .run = print_example},
    {0},
};
