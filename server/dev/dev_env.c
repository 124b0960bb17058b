/* Writes the client settings for `redoubt dev`: lines for a shell, and an AWS profile. */
#include "server/dev/dev_internal.h"

#include "base/print.h"
#include "crypto/sigv4/credentials.h"
#include "server/cli/client_env.h"
#include "server/dev/dev_client.h"

static struct credentials *load(const struct dev *dev) {
    struct credentials *credentials = NULL;
    char path[DEV_PATH];
    struct err err;

    dev_path(path, dev->folder, "credentials");
    if (credentials_load(path, &credentials, &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
        return NULL;
    }
    return credentials;
}

const char *dev_region_url(const struct dev *dev, const struct dev_region *region,
                           char out[DEV_PATH]) {
    (void)snprintf(out, DEV_PATH, "%s:%u", dev->origin,
                   dev->options->is_test ? dev->port : region->nodes[0].ports.api);
    return out;
}

void dev_env_print(FILE *out, const struct dev *dev, const struct dev_region *region,
                   const struct dev_node *node) {
    struct credentials *credentials = load(dev);
    char url[DEV_PATH], ca[DEV_PATH];
    struct client_env env = {
        .region = dev->regions[0].name, .url = dev->endpoint, .ca = dev->options->tls ? ca : NULL};
    struct buf text;

    if (credentials == NULL) {
        return;
    }
    dev_path(ca, dev->folder, "ca.crt");
    credentials_first(credentials, &env.key_id, &env.key, &env.token);
    buf_init(&text, CLIENT_ENV_MAX);
    /* A value from another env file would send `redoubt fault` to the wrong instance. The name also
     * identifies this file: see may_replace in dev_announce.c. */
    env.also_unset = DEV_ENDPOINT_VARIABLE;
    client_env_write(&text, &env);
    credentials_free(credentials);
    for (size_t i = 0; i < dev->n_serving; i++) {
        client_env_export(&text, "REDOUBT_ENDPOINT_", dev->regions[i].name,
                          dev_region_url(dev, &dev->regions[i], url));
    }
    if (dev->options->is_test) {
        client_env_export(&text, DEV_ENDPOINT_VARIABLE, "", dev->endpoint);
    }
    (void)print_bytes(out, text.data, text.len);
    buf_fini(&text);
}

void dev_env_print_profile(FILE *out, const struct dev *dev, const struct dev_region *region,
                           const struct dev_node *node) {
    struct credentials *credentials = load(dev);
    const struct secret *secret;
    const struct secret *token;
    const char *id;

    if (credentials == NULL) {
        return;
    }
    credentials_first(credentials, &id, &secret, &token);
    (void)fprintf(out, "[profile redoubt]\nregion = %s\naws_access_key_id = %s\n", //
                  dev->regions[0].name, id);
    (void)fprintf(out, "aws_secret_access_key = %.*s\n", (int)secret->len,
                  (const char *)secret->data);
    if (token != NULL) {
        (void)fprintf(out, "aws_session_token = %.*s\n", (int)token->len,
                      (const char *)token->data);
    }
    credentials_free(credentials);
    if (dev->options->tls) {
        (void)fprintf(out, "ca_bundle = %s/ca.crt\n", dev->folder);
    }
    (void)fprintf(out, "services = redoubt\n\n[services redoubt]\n");
    for (size_t i = 0; i < CLIENT_SERVICES; i++) {
        (void)fprintf(out, "%s =\n  endpoint_url = %s\n", client_services[i], dev->endpoint);
    }
}
