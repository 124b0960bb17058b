/* Aliases, merge keys and tags in manifests, and the bounds on them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/support/secrets_of.h"

#define SECRET "kind: Secret\nmetadata: {name: s}\n"

static void expect(const char *text, const char *secrets, const char *said) {
    expect_as(SECRET_FILE_KUBERNETES, NULL, text, secrets, said);
}

static void test_aliases(void **state) {
    expect("kind: Deployment\nmetadata: {labels: &l {a: b}}\nspec: {selector: *l}\n---\n" SECRET
           "stringData: {a: &p b, c: *p, *p : d}\n",
           "s={\"a\":\"b\",\"c\":\"b\",\"b\":\"d\"}\n", NULL);
    expect("kind: List\nitems:\n- kind: Secret\n  metadata: {name: a}\n  data: &d\n    k: Yg==\n"
           "- kind: Secret\n  metadata: {name: b}\n  data: *d\n- kind: SealedSecret\n",
           NULL, "line 10: this object stands for");
    expect(SECRET "stringData: {a: &p b, c: &p d, e: *p}\n",
           "s={\"a\":\"b\",\"c\":\"d\",\"e\":\"d\"}\n", NULL);
    expect(SECRET "stringData: {a: *hunter2}\n", NULL, "line 3: this alias refers to no");
    expect("kind: &k Pod\n---\nkind: *k\n", NULL, "line 3: this alias refers to no");
    expect("kind: &a Pod\nspec: &a [*a]\n", NULL, "line 2: this alias refers to no");
    expect("kind: Pod\na: &a [b]\n*a : c\n", NULL, "line 3: a key must be plain text");
}

static void test_merge_keys(void **state) {
    expect("kind: List\nitems:\n- &a\n  kind: Secret\n  metadata: {name: a}\n"
           "  stringData: &d {u: ann, p: one}\n"
           "- <<: *a\n  metadata: {name: b}\n"
           "- metadata: {name: c}\n  stringData:\n    p: two\n    <<: *d\n  <<: *a\n",
           "a={\"u\":\"ann\",\"p\":\"one\"}\nb={\"u\":\"ann\",\"p\":\"one\"}\n"
           "c={\"p\":\"two\",\"u\":\"ann\"}\n",
           NULL);
    expect(SECRET "stringData:\n  <<: [{a: b, <<: {e: f}}, {a: x, c: d}, {}]\n  \"<<\": <<\n",
           "s={\"<<\":\"<<\",\"a\":\"b\",\"e\":\"f\",\"c\":\"d\"}\n", NULL);
    expect(SECRET "stringData:\n  <<:\n    a: b\n    c: d\n  e: f\n  e: hunter2\n", NULL,
           "line 8, column 1: duplicate name in this object, first in line 7");
    expect(SECRET "stringData: {<<: hunter2}\n", NULL, "must be a mapping");
}

/* As for kubectl, a !!binary in data is decoded to a string that must itself be base64. */
static void test_tags(void **state) {
    expect(SECRET "stringData:\n  a: !!binary |\n    YWFh\n    Yg==\n  b: !!int 012\n  c: !!null\n"
                  "data: {d: !!binary WWc9PQ==}\n",
           "s={\"d\":\"b\",\"a\":\"aaab\",\"b\":\"012\",\"c\":\"\"}\n", NULL);
    expect(SECRET "data: {a: !!binary /wAB}\nstringData: {b: !!binary /wAC}\n",
           "s/a=0xff0001\ns/b=0xff0002\n", "binary key");
    expect(SECRET "stringData: {a: !!binary hunter2!}\n", "s!\n", "which !!binary requires");
    expect(SECRET "stringData: {a: !hunter2 x}\n", "s!\n", "a YAML tag that is not known");
    expect("kind: Stack\nspec: {a: !Ref b}\n---\n" SECRET "stringData: {a: b}\n",
           "s={\"a\":\"b\"}\n", NULL);
    expect("%TAG !y! tag:yaml.org,2002:\n---\n" SECRET "stringData: {a: !y!str b}\n",
           "s={\"a\":\"b\"}\n", NULL);
}

/* A missing --- between two Secrets repeats their members, and must not lose the first Secret. */
static void test_repeated_keys(void **state) {
    expect("kind: Pod\nspec:\n  a: {b: 1, b: 2}\n---\nkind: Secret\nmetadata:\n  name: s\n"
           "  labels:\n    app: x\n    app: y\n    team: t\n    app: z\nstringData: {a: b}\n",
           "s={\"a\":\"b\"} team:t app:z\n", NULL);
    expect(SECRET "stringData: {a: b}\n" SECRET "stringData: {a: hunter2}\n", NULL,
           "duplicate name");
}

static void expect_built(struct buf *text, const char *secrets, const char *said) {
    buf_append_u8(text, '\0');
    expect((const char *)text->data, secrets, said);
    buf_reset(text);
}

static void test_bounds(void **state) {
    struct buf text;

    buf_init(&text, SIZE_MAX);
    buf_append_str(&text, "kind: Pod\na0: &a0 [x, x, x, x, x, x, x, x]\n");
    for (int i = 1; i < 40; i++) {
        buf_printf(&text, "a%d: &a%d [*a%d, *a%d, *a%d]\n", i, i, i - 1, i - 1, i - 1);
    }
    expect_built(&text, NULL, "expand to more than 64 MiB");
    buf_append_str(&text, "kind: Pod\na0: &a0 []\n");
    for (int i = 1; i < 200; i++) {
        buf_printf(&text, "a%d: &a%d [*a%d]\n", i, i, i - 1);
    }
    expect_built(&text, NULL, "nested too deeply");
    for (int i = 0; i < 101; i++) {
        buf_printf(&text, "%%TAG !t%d! tag:x\n", i);
    }
    expect_built(&text, NULL, "line 101: a document may have at most 100 %TAG directives");
    buf_printf(&text, "%%TAG ! tag:%02000d\n---\nkind: Pod\n", 0);
    expect_built(&text, NULL, "line 1: a document may have at most");
    for (int i = 0; i < 300; i++) {
        buf_append_str(&text, "%TAG !t! tag:x\n---\nkind: Pod\n...\n");
    }
    expect_built(&text, "", NULL);
    buf_fini(&text);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aliases), cmocka_unit_test(test_merge_keys),
        cmocka_unit_test(test_tags),    cmocka_unit_test(test_repeated_keys),
        cmocka_unit_test(test_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
