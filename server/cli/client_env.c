#include "server/cli/client_env.h"

#include "base/print.h"
#include "base/shell.h"
#include "server/cli/client_bundle.h"
#include "server/command/members.h"
#include "server/command/node_url.h"
#include "server/command/server_place.h"
#include "server/command/signed_client.h"

#include <ctype.h>
#include <stdlib.h>

/* The generated shell script unsets these variables. If they were left over in the user's shell,
 * they would override the exported ones, or make AWS clients refuse a custom endpoint. */
#define IN_THE_WAY                                                                                 \
    "AWS_PROFILE AWS_DEFAULT_PROFILE AWS_IGNORE_CONFIGURED_ENDPOINT_URLS AWS_USE_FIPS_ENDPOINT "   \
    "AWS_USE_DUALSTACK_ENDPOINT AWS_SECURITY_TOKEN"

const char *const client_services[CLIENT_SERVICES] = {"secrets_manager", "sts", "kms", "iam",
                                                      "signin"};

/* The variable's name is `begin` followed by `name` in upper case. */
static void export_bytes(struct buf *out, const char *begin, const char *name, const void *value,
                         size_t len) {
    buf_append_str(out, "export ");
    buf_append_str(out, begin);
    for (; *name != '\0'; name++) {
        buf_append_u8(out, *name == '-' ? '_' : (uint8_t)toupper((unsigned char)*name));
    }
    buf_append_u8(out, '=');
    shell_word_write(out, value, len);
    buf_append_u8(out, '\n');
}

void client_env_export(struct buf *out, const char *begin, const char *name, const char *value) {
    export_bytes(out, begin, name, value, strlen(value));
}

void client_env_write(struct buf *out, const struct client_env *env) {
    buf_printf(out, "unset " IN_THE_WAY "%s%s%s\n", env->token == NULL ? " AWS_SESSION_TOKEN" : "",
               env->also_unset != NULL ? " " : "", env->also_unset != NULL ? env->also_unset : "");
    client_env_export(out, "AWS_ACCESS_KEY_ID", "", env->key_id);
    export_bytes(out, "AWS_SECRET_ACCESS_KEY", "", env->key->data, env->key->len);
    if (env->token != NULL) {
        export_bytes(out, "AWS_SESSION_TOKEN", "", env->token->data, env->token->len);
    }
    /* The AWS CLI and boto3 read AWS_DEFAULT_REGION. The JavaScript and Go SDKs read AWS_REGION. */
    client_env_export(out, "AWS_DEFAULT_REGION", "", env->region);
    client_env_export(out, "AWS_REGION", "", env->region);
    if (env->ca != NULL) {
        client_env_export(out, "AWS_CA_BUNDLE", "", env->ca);
        client_env_export(out, "NODE_EXTRA_CA_CERTS", "", env->ca);
    }
    client_env_export(out, "AWS_ENDPOINT_URL", "", env->url);
    for (size_t i = 0; i < CLIENT_SERVICES; i++) {
        client_env_export(out, "AWS_ENDPOINT_URL_", client_services[i], env->url);
    }
}

static struct secret borrow_secret(const json_t *key, const char *member) {
    const char *text = member_text(key, member);

    return (struct secret){(uint8_t *)(uintptr_t)text, strlen(text)};
}

void client_env_locate(struct server *server, bool prefers_node, struct server_access *ret) {
    const struct config *config = server->config;
    const bool has_own = server_place_access(config, ret);
    const bool is_public =
        !(has_own && prefers_node) && node_url_public(config, ret->url, sizeof(ret->url));
    char bundle[PATH_MAX];

    if ((is_public || (ret->ca[0] == '\0' && config->api_url[0] == '\0')) &&
        strncmp(ret->url, "https:", strlen("https:")) == 0 && client_bundle_store(server, bundle)) {
        memcpy(ret->ca, bundle, sizeof(ret->ca));
    }
}

bool client_env_print(struct server *server, bool prefers_node, const json_t *key) {
    const struct secret secret = borrow_secret(key, "SecretAccessKey");
    const struct secret token = borrow_secret(key, "SessionToken");
    struct client_env env = {.key_id = member_text(key, "AccessKeyId"),
                             .key = &secret,
                             .token = token.len > 0 ? &token : NULL,
                             .region = server->region,
                             .url = server->endpoint};
    struct server_access access;
    AUTO(buf_fini) struct buf text;

    buf_init(&text, CLIENT_ENV_MAX);
    if (server->config != NULL) {
        client_env_locate(server, prefers_node, &access);
        env.url = access.url;
        env.ca = access.ca[0] != '\0' ? access.ca : NULL;
    } else if (signed_client_ca() != NULL) {
        env.ca = realpath(signed_client_ca(), access.ca);
    }
    client_env_write(&text, &env);
    return !text.failed && print_bytes(stdout, text.data, text.len);
}
