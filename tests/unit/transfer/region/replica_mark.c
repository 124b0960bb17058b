/* The tag that says of a secret in AWS's service that it is a replica of ours, and its fingerprint.
 */
#include "transfer/region/replica_mark.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

static char *text(const char *constant) {
    return (char *)(uintptr_t)constant;
}

struct sample {
    Redoubt__Secret secret;
    Redoubt__Tag tags[2], *tag_ptrs[2];
    Redoubt__Version versions[2], *version_ptrs[2];
    char *old[1], *new[2];
};

static void sample_init(struct sample *sample) {
    redoubt__secret__init(&sample->secret);
    for (int i = 0; i < 2; i++) {
        redoubt__tag__init(&sample->tags[i]);
        redoubt__version__init(&sample->versions[i]);
        sample->tag_ptrs[i] = &sample->tags[i];
        sample->version_ptrs[i] = &sample->versions[i];
    }
    sample->tags[0].key = text("team");
    sample->tags[0].value = text("red");
    sample->tags[1].key = text(REPLICA_TAG);
    sample->old[0] = text("AWSPREVIOUS");
    sample->new[0] = text("AWSCURRENT");
    sample->new[1] = text("blue");
    sample->versions[0].id = text("one");
    sample->versions[0].stages = sample->old;
    sample->versions[0].n_stages = 1;
    sample->versions[1].id = text("two");
    sample->versions[1].stages = sample->new;
    sample->versions[1].n_stages = 2;
    sample->secret.tags = sample->tag_ptrs;
    sample->secret.n_tags = 2;
    sample->secret.versions = sample->version_ptrs;
    sample->secret.n_versions = 2;
}

static void test_what_is_written_is_read(void **state) {
    struct replica_mark mark = {.region = "eu-west-1",
                                .account = "123456789012",
                                .suffix = "AbCdEf",
                                .generation = UINT64_MAX,
                                .revision = 1700000000123};
    struct replica_mark again;
    struct sample sample;
    char value[REPLICA_MARK];

    sample_init(&sample);
    sample.tags[1].value = value;
    for (int i = 0; i < 8; i++) {
        memset(mark.fingerprint, 0, sizeof(mark.fingerprint)); /* all of it is compared */
        (void)snprintf(mark.fingerprint, sizeof(mark.fingerprint), "%s",
                       i % 2 == 0 ? "" : "0123456789abcdef");
        memset(mark.key, 0, sizeof(mark.key));
        if (i % 4 >= 2) {
            replica_key("alias/k", mark.key);
        }
        mark.epoch_ms = i >= 4 ? INT64_MAX : 0;
        replica_mark_write(&mark, value);
        assert_true(replica_mark_read(&sample.secret, &again));
        assert_memory_equal(&again, &mark, sizeof(mark));
    }
}

static void test_a_tag_that_somebody_else_has_written(void **state) {
    static const char *const values[] = {
        "",
        "/",
        "eu-west-1",
        "eu-west-1/123456789012/AbCdEf/1",
        "eu-west-1/123456789012/AbCdEf/1/x",
        "eu-west-1/1234567890123/AbCdEf/1/1",
        "eu-west-1/123456789012/AbCdEf/1/1/0123456789abcdef0",
        "eu-west-1/123456789012/AbCdEf/1/1//012345678",
        "eu-west-1/123456789012/AbCdEf/11111111111111111/1",
    };
    struct replica_mark mark;
    struct sample sample;

    sample_init(&sample);
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        sample.tags[1].value = text(values[i]);
        assert_false(replica_mark_read(&sample.secret, &mark));
    }
    sample.secret.n_tags = 1;
    assert_false(replica_mark_read(&sample.secret, &mark));
}

/* The same however the service orders it; another one with each change. */
static void test_the_fingerprint(void **state) {
    char first[REPLICA_FINGERPRINT + 1], then[REPLICA_FINGERPRINT + 1];
    struct sample sample;

    sample_init(&sample);
    sample.tags[1].value = text("a mark");
    replica_fingerprint(&sample.secret, first);
    assert_int_equal(strlen(first), REPLICA_FINGERPRINT);

    sample.tags[1].value = text("another mark");
    sample.new[0] = text("blue");
    sample.new[1] = text("AWSCURRENT");
    sample.version_ptrs[0] = &sample.versions[1];
    sample.version_ptrs[1] = &sample.versions[0];
    sample.secret.description = text("");
    replica_fingerprint(&sample.secret, then);
    assert_string_equal(first, then);

    sample.secret.description = text("a database");
    replica_fingerprint(&sample.secret, then);
    assert_string_not_equal(first, then);
    sample.secret.description = NULL;
    sample.tags[0].value = text("blue");
    replica_fingerprint(&sample.secret, then);
    assert_string_not_equal(first, then);
    sample.tags[0].value = text("red");
    sample.versions[1].n_stages = 1; /* AWSCURRENT has gone */
    replica_fingerprint(&sample.secret, then);
    assert_string_not_equal(first, then);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_written_is_read),
        cmocka_unit_test(test_a_tag_that_somebody_else_has_written),
        cmocka_unit_test(test_the_fingerprint),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
