/* Former releases do not know some managed policies, so nobody gets these policies
 * before the region's level is raised. */
#include "tests/unit/api/secretsmanager/ops_bench.h"

#define VIEWER "\"arn:aws:iam::aws:policy/RedoubtViewer\""
#define ATTACH "{\"UserName\":\"ann\",\"PolicyArn\":" VIEWER "}"
#define BOUND  "{\"UserName\":\"ann\",\"PermissionsBoundary\":" VIEWER "}"

static void they_wait_for_the_level(void **state) {
    struct bench *bench = *state;
    char sentence[256];

    (void)snprintf(sentence, sizeof(sentence),
                   "Region " BENCH_REGION
                   " is at level %u, but this operation needs level 8 in all regions. Upgrade all "
                   "nodes of that region, then run: redoubt node raise-level",
                   command_levels.oldest);
    bench_do(bench, "CreateUser", "{\"UserName\":\"ann\"}");
    bench_refused(bench, "AttachUserPolicy", ATTACH, ERR_UNAVAILABLE, sentence);
    bench_refused(bench, "PutUserPermissionsBoundary", BOUND, ERR_UNAVAILABLE, sentence);
    bench_raise_level(bench);
    bench_do(bench, "AttachUserPolicy", ATTACH);
    bench_do(bench, "PutUserPermissionsBoundary", BOUND);
}

static void the_policy_for_logins_waits_too(void **state) {
    static const char attach[] = "{\"UserName\":\"ann\",\"PolicyArn\":"
                                 "\"arn:aws:iam::aws:policy/SignInLocalDevelopmentAccess\"}";
    struct bench *bench = *state;
    char sentence[256];

    (void)snprintf(sentence, sizeof(sentence),
                   "Region " BENCH_REGION
                   " is at level %u, but this operation needs level 11 in all regions. Upgrade all "
                   "nodes of that region, then run: redoubt node raise-level",
                   command_levels.oldest);
    bench_do(bench, "CreateUser", "{\"UserName\":\"ann\"}");
    bench_refused(bench, "AttachUserPolicy", attach, ERR_UNAVAILABLE, sentence);
    bench_raise_level(bench);
    bench_do(bench, "AttachUserPolicy", attach);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(they_wait_for_the_level, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(the_policy_for_logins_waits_too, bench_setup,
                                        bench_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
