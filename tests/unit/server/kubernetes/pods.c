/* The order in which regions of one node restart. */
#include "server/kubernetes/pods.h"

#include <string.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* A pod's name begins with its region. Its state has r for ready, d for deleted, c for current, b
 * for behind, and l for leaving. */
static json_t *new_pod(const char *name, const char *state) {
    json_t *labels = json_pack("{s:s#}", LABEL_REGION, name, 1);
    json_t *metadata = json_pack("{s:s,s:o}", "name", name, "labels", labels);

    if (strpbrk(state, "cb") != NULL) {
        json_object_set_new(labels, LABEL_CURRENT,
                            json_string(strchr(state, 'c') != NULL ? "true" : "false"));
    }
    if (strchr(state, 'l') != NULL) {
        json_object_set_new(labels, LABEL_LEAVING, json_string("true"));
    }
    if (strchr(state, 'd') != NULL) {
        json_object_set_new(metadata, "deletionTimestamp", json_string("soon"));
    }
    return json_pack("{s:o,s:{s:[{s:s,s:s}]}}", "metadata", metadata, "status", "conditions",
                     "type", "Ready", "status", strchr(state, 'r') != NULL ? "True" : "False");
}

static void test_the_awaited_pod(void **state) {
    static const struct {
        const char *own, *other, *state, *awaited;
    } cases[] = {
        {"rdc", "a0", "rc", ""},  {"rdc", "a0", "b", "a0"},    {"rdc", "a0", "rb", "a0"},
        {"rdb", "a0", "rb", ""},  {"rdc", "a0", "rdc", "a0"},  {"rdc", "c0", "rdc", ""},
        {"rdc", "c0", "rdb", ""}, {"rdc", "c0", "rdcl", "c0"}, {"rdc", "c0", "rd", "c0"},
        {"rdc", "c0", "r", ""},   {"rdc", "x0", "b", ""},      {"dc", "a0", "b", ""},
        {"rdcl", "a0", "b", ""},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *pods =
            json_pack("[oo]", new_pod("b0", cases[i].own), new_pod(cases[i].other, cases[i].state));

        assert_false(pods_have_sibling(pods, "b0"));
        assert_string_equal(pod_name(pods_find_awaited(pods, "b0", "a,b,c")), cases[i].awaited);
        json_decref(pods);
    }
}

static void test_one_pod_serves_for_its_region(void **state) {
    json_t *pods =
        json_pack("[ooo]", new_pod("b0", "rdc"), new_pod("a0", "rc"), new_pod("a1", "b"));

    assert_null(pods_find_awaited(pods, "b0", "a,b"));
    assert_true(pods_have_sibling(pods, "a1"));
    json_decref(pods);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_awaited_pod),
                                       cmocka_unit_test(test_one_pod_serves_for_its_region)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
