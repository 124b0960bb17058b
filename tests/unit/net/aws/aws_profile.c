/* Credentials, region and endpoint are found where AWS's tools find them: in the environment, else
 * in the profile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/aws/credential_fetch.h"
#include "tests/unit/storage/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char folder[SCRATCH_PATH];
static const char *const names[] = {"AWS_PROFILE",
                                    "AWS_DEFAULT_PROFILE",
                                    "AWS_SECURITY_TOKEN",
                                    "AWS_WEB_IDENTITY_TOKEN_FILE",
                                    "AWS_ACCESS_KEY_ID",
                                    "AWS_SECRET_ACCESS_KEY",
                                    "AWS_SESSION_TOKEN",
                                    "AWS_REGION",
                                    "AWS_DEFAULT_REGION",
                                    "AWS_ENDPOINT_URL",
                                    "AWS_ENDPOINT_URL_SECRETS_MANAGER",
                                    "AWS_CA_BUNDLE",
                                    "AWS_CONFIG_FILE",
                                    "AWS_SHARED_CREDENTIALS_FILE",
                                    "AWS_ENDPOINT_URL_REDOUBT"};

static void write_file(const char *name, const char *text) {
    char path[SCRATCH_PATH + 32];
    FILE *out;

    (void)snprintf(path, sizeof(path), "%s/.aws/%s", folder, name);
    out = fopen(path, "w");
    assert_non_null(out);
    assert_true(fputs(text, out) >= 0);
    assert_int_equal(fclose(out), 0);
}

static int setup(void **state) {
    char path[SCRATCH_PATH + 8];

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)unsetenv(names[i]);
    }
    scratch_make(folder);
    (void)snprintf(path, sizeof(path), "%s/.aws", folder);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(setenv("HOME", folder, 1), 0);
    return 0;
}

static int teardown(void **state) {
    scratch_remove(folder);
    return 0;
}

/* "ID KEY TOKEN REGION ENDPOINT", or why there is none. */
static void assert_reads(const char *wanted) {
    const struct credential_options options = {.role = NULL};
    struct aws_key key = {.id = ""};
    struct aws_profile profile;
    char text[2048];
    struct err err;
    bool is_stored;

    if (aws_profile_read(NULL, &profile, &err) != OK ||
        credential_fetch(&options, NULL, &key, &is_stored, &err) != OK) {
        (void)snprintf(text, sizeof(text), "%s", err.message);
    } else {
        (void)snprintf(text, sizeof(text), "%s %.*s %.*s %s %s", key.id, (int)key.secret.len,
                       (const char *)key.secret.data, (int)key.token.len,
                       key.token.len > 0 ? (const char *)key.token.data : "", profile.region,
                       profile.endpoint);
    }
    aws_key_fini(&key);
    assert_string_equal(text, wanted);
}

static void test_nothing(void **state) {
    assert_reads("there is no access key: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name "
                 "a profile in AWS_PROFILE");
    assert_int_equal(setenv("AWS_PROFILE", "work", 1), 0);
    assert_reads("there is no profile work (AWS_PROFILE) in AWS's files");
}

static void test_profiles(void **state) {
    write_file(
        "config",
        "[default]\nregion = us-east-1\n\n[profile work]\nregion=eu-west-1\nservices = here\n\n"
        "[services here]\ns3 =\n  endpoint_url = https://s3\nsecrets_manager =\n  endpoint_url = "
        "https://sm\n\n"
        "[profile sso]\nsso_session = x\n\n[profile asked]\nregion = us-west-2\n"
        "credential_process = printf '{\"Version\": 1, \"AccessKeyId\": \"P\", "
        "\"SecretAccessKey\": \"k p\", \"SessionToken\": \"t\"}'\n");
    write_file(
        "credentials",
        "[default]\naws_access_key_id = D\naws_secret_access_key = kd+/=\n\n"
        "[work]\naws_access_key_id = W\naws_secret_access_key = kw\naws_session_token = tw==\n");
    assert_reads("D kd+/=  us-east-1 ");
    assert_int_equal(setenv("AWS_PROFILE", "work", 1), 0);
    assert_reads("W kw tw== eu-west-1 https://sm");
    assert_int_equal(setenv("AWS_ENDPOINT_URL", "https://all", 1), 0);
    assert_reads("W kw tw== eu-west-1 https://all");
    assert_int_equal(setenv("AWS_REGION", "sa-east-1", 1), 0);
    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "E", 1), 0);
    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "ke", 1), 0);
    assert_reads("E ke  sa-east-1 https://all");
    assert_int_equal(unsetenv("AWS_ACCESS_KEY_ID") + unsetenv("AWS_REGION") +
                         setenv("AWS_PROFILE", "asked", 1),
                     0);
    assert_reads("P k p t us-west-2 https://all");
    assert_int_equal(setenv("AWS_PROFILE", "sso", 1), 0);
    assert_reads("the profile sso has sso_session, but Redoubt does not support single sign-on. "
                 "Run eval \"$(aws "
                 "configure export-credentials --format env)\" first, or name that command with "
                 "--format process as the credential_process of another profile");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_profiles, setup, teardown)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
