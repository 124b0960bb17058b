/* Shows what the reader of AWS's files finds, for the comparison with botocore.
 *
 *     credentials_program key [PROFILE]   prints the key's id, secret and token, and the region
 *     credentials_program proxy URL...    prints the proxy of each URL, or "direct"
 *
 * Each text has a line of its own. After a failure, standard error has the message. */
#include "net/aws/credential_fetch.h"
#include "net/proxy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The test names the STS. If the reader ignored that, it would call this closed port, never AWS. */
#define SERVICE "http://127.0.0.1:1"

static int print_key(const char *name) {
    const struct credential_options options = {.choice = {.name = name}, .endpoint = SERVICE};
    struct aws_profile profile;
    struct aws_key key;
    struct err err;
    bool is_stored;

    credential_fetch_allow_prompts(true);
    if (aws_profile_read(&options.choice, &profile, &err) != OK ||
        credential_fetch(&options, NULL, &key, &is_stored, &err) != OK) {
        (void)fprintf(stderr, "%s\n", err.message);
        return EXIT_FAILURE;
    }
    (void)printf("%s\n%.*s\n%.*s\n%s\n", key.id, (int)key.secret.len, (const char *)key.secret.data,
                 (int)key.token.len, key.token.len > 0 ? (const char *)key.token.data : "",
                 profile.region);
    aws_key_fini(&key);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv) {
    proxy_follow_environment();
    if (argc > 1 && strcmp(argv[1], "key") == 0) {
        return print_key(argv[2]);
    }
    for (int i = 2; i < argc; i++) {
        const struct proxy *proxy = proxy_for(argv[i]);
        (void)puts(proxy != NULL ? proxy->name : "direct");
    }
    return EXIT_SUCCESS;
}
