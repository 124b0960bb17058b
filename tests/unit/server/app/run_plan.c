/* The options and values of `redoubt run`. */
#include "server/app/run_plan.h"

#include "server/app/json_object_text.h"
#include "server/app/variable_names.h"
#include "tests/unit/support/rng.h"
#include "tests/unit/support/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define VALUE "hunter2"

enum { ROUNDS = 20000, TEXT = 256 };

static const char *random_text(struct rng *rng, char out[TEXT]) {
    static const char *const pieces[] = {"A", "A", "b", "b", "=",   "=",       "#",
                                         "_", "1", "-", "é", "LD_", "PRELOAD", "path"};

    out[0] = '\0';
    for (size_t n = 1 + rng_below(rng, 3); n > 0; n--) {
        (void)snprintf(out + strlen(out), TEXT - strlen(out), "%s",
                       pieces[rng_below(rng, ARRAY_LEN(pieces))]);
    }
    return out;
}

static enum errc build(const struct run_plan *plan, const char *text, size_t len,
                       struct run_values *ret, struct err *err) {
    AUTO(secret_value_fini) struct secret_value source = {.about = NULL};
    struct secret_value sources[RUN_SECRETS_MAX];

    assert_true(secret_init_text(&source.bytes, text, len));
    for (size_t i = 0; i < plan->n_ids; i++) {
        sources[i] = source;
    }
    return run_values_build(plan, sources, ret, err);
}

static void check_variables(const struct run_plan *plan, const struct run_values *values) {
    char name[TEXT], former[TEXT] = "";

    for (size_t i = 0; i < values->n_variables; i++) {
        const char *entry = (const char *)values->variables[i].data;
        bool is_chosen = false;

        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(entry, "="), entry);
        for (size_t k = 0; k < plan->n_bindings; k++) {
            is_chosen = is_chosen || (plan->bindings[k]->kind == RUN_ENV &&
                                      strcmp(plan->bindings[k]->target, name) == 0);
        }
        assert_int_equal(strlen(entry), values->variables[i].len);
        assert_true(variable_name_is_valid(name));
        assert_true(is_chosen || (strcmp(name, "LD_PRELOAD") != 0 && strcmp(name, "path") != 0));
        assert_true(is_chosen || strcmp(entry + strlen(name), "=" VALUE) == 0);
        assert_string_not_equal(name, former);
        assert_true(run_values_has(values, name));
        memcpy(former, name, sizeof(name));
    }
}

static void test_random_options_give_safe_variables_or_an_error(void **state) {
    struct rng chance = {fresh_seed()};
    size_t n_variables = 0, n_refused = 0;

    for (int round = 0; round < ROUNDS; round++) {
        AUTO(run_plan_fini) struct run_plan plan = {.room = SIZE_MAX};
        AUTO(run_values_fini) struct run_values values = {.variables = NULL};
        char options[3][TEXT], one[TEXT], other[TEXT], object[3 * TEXT];
        struct err err;

        plan.prefix = rng_below(&chance, 4) == 0 ? "LD_" : NULL;
        for (size_t i = 0; i < ARRAY_LEN(options); i++) {
            const enum run_kind kind = (enum run_kind)rng_below(&chance, 3);
            const size_t before = plan.n_bindings;
            const enum errc code =
                run_plan_add(&plan, kind, random_text(&chance, options[i]), &err);

            assert_int_equal(plan.n_bindings, before + (code == OK ? 1 : 0));
        }
        (void)snprintf(object, sizeof(object), "{\"%s\": \"" VALUE "\", \"%s\": \"" VALUE "%s\"}",
                       random_text(&chance, one), random_text(&chance, other),
                       rng_below(&chance, 8) == 0 ? "\\u0000" : "");
        if (build(&plan, object, strlen(object), &values, &err) == OK) {
            check_variables(&plan, &values);
            n_variables += values.n_variables;
        } else {
            assert_null(strstr(err.message, VALUE));
            n_refused++;
        }
    }
    assert_true(n_variables > 100 && n_refused > 100);
}

static void test_the_longest_variable_fits_the_kernels_limit(void **state) {
    static char text[RUN_VARIABLE_MAX];
    AUTO(run_plan_fini) struct run_plan plan = {.room = SIZE_MAX};
    struct run_values values;
    struct err err;

    memset(text, 'x', sizeof(text));
    assert_int_equal(run_plan_add(&plan, RUN_ENV, "A=a=b", &err), OK);
    assert_string_equal(plan.ids[0], "a=b");
    assert_int_equal(build(&plan, text, sizeof(text) - 2, &values, &err), OK);
    assert_int_equal(values.variables[0].len + 1, 32 * 4096);
    run_values_fini(&values);
    assert_int_equal(build(&plan, text, sizeof(text) - 1, &values, &err), ERR_INVALID_REQUEST);
    assert_non_null(strstr(err.message, "too long"));
    run_values_fini(&values);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_options_give_safe_variables_or_an_error),
        cmocka_unit_test(test_the_longest_variable_fits_the_kernels_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
