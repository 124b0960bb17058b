/* Manifests of Kubernetes, of which the Secrets are read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/support/secrets_of.h"

static void expect(const char *text, const char *secrets, const char *said) {
    expect_as(SECRET_FILE_KUBERNETES, NULL, text, secrets, said);
}

static void test_manifests(void **state) {
    expect("apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n  namespace: prod\ntype: Opaque\n"
           "data:\n  username: YWRtaW4=\n  password: b2xk\nstringData:\n  password: |\n    new\n"
           "    line\n  n: 0123\n  yes: no\n",
           "prod/db={\"username\":\"admin\",\"password\":\"new\\nline\\n\",\"n\":\"0123\","
           "\"yes\":\"no\"}\n",
           NULL);
    expect("kind: ConfigMap\ndata: {a: b}\n---\n---\nkind: Secret\nmetadata: {name: a}\n"
           "data:\n  a: |\n    YWFh\n    YWFh\n  b:\n...\n",
           "a={\"a\":\"aaaaaa\",\"b\":\"\"}\n", NULL);
}

static void test_lists(void **state) {
    expect("apiVersion: v1\nitems:\n- apiVersion: v1\n  data: {a: Yg==}\n  kind: Secret\n"
           "  metadata:\n    name: a\n    namespace: n\n- kind: Pod\nkind: List\n",
           "n/a={\"a\":\"b\"}\n", NULL);
    expect("{\"kind\": \"List\", \"items\": [{\"kind\": \"Secret\", \"metadata\": {\"name\": \"a\","
           "\"annotations\": {\"x\": \"\\ud83d\\udd11\"}}, \"data\": {\"a\": \"Yg==\"}}]}",
           "a={\"a\":\"b\"}\n", NULL);
    expect("{\"kind\": \"SecretList\", \"items\": [{\"metadata\": {\"name\": \"a\"},"
           "\"data\": {\"a\": \"Yg==\"}}]}",
           "a={\"a\":\"b\"}\n", NULL);
    expect("{\"kind\": \"List\", \"items\": []}", "", NULL);
    expect(
        "{kind: List, items: [{kind: SecretList, items: [{metadata: {name: a}, data: {a: Yg==}}]},"
        " {kind: Secret, metadata: {name: b}, data: {a: Yg==}}]}",
        "a={\"a\":\"b\"}\nb={\"a\":\"b\"}\n", NULL);
}

static void test_labels(void **state) {
    expect("kind: Secret\nmetadata: {name: a, labels: {app.kubernetes.io/name: x, aws:b: y}}\n"
           "stringData: {a: b}\n",
           "a={\"a\":\"b\"} app.kubernetes.io/name:x\n", "The tag aws:b is left out");
}

/* What is no string is as long as it stands there. */
static void test_a_label_that_is_none(void **state) {
    expect("kind: Secret\nmetadata: {name: a, labels: {app: {b: c}}}\nstringData: {a: b}\n",
           "a={\"a\":\"b\"}\n", "The tag app is left out");
}

static void test_binary_keys(void **state) {
    expect("kind: Secret\nmetadata: {name: a, namespace: n}\ndata: {p12: /wAB, b: Yg==, q: /wAC}\n"
           "---\nkind: Secret\nmetadata: {name: c}\ndata: {d: /wAB}\n",
           "n/a={\"b\":\"b\"}\nn/a/p12=0xff0001\nn/a/q=0xff0002\nc/d=0xff0001\n",
           "binary keys become secrets of their own");
    expect("kind: Secret\nmetadata: {name: a}\ndata: {b: /wAB}\nstringData: {b: c}\n",
           "a={\"b\":\"c\"}\n", NULL);
}

static void test_what_stays_there(void **state) {
    expect("kind: Secret\nmetadata: {name: a}\ntype: kubernetes.io/service-account-token\n"
           "data: {token: Yg==}\n",
           "a!\n", "service account");
    expect("kind: Secret\nmetadata: {name: a}\ntype: helm.sh/release.v1\ndata: {release: Yg==}\n",
           "a!\n", "Helm");
    expect("kind: Secret\nmetadata: {name: a}\ndata: {b: hunter2!}\n", "a!\n", "stringData");
    expect("kind: Secret\nmetadata: {name: a}\n", "a!\n", "empty");
    expect("kind: Secret\nstringData: {a: b}\n", "!\n", "no name");
    expect("kind: secret\nmetadata: {name: \"\", namespace: n}\nstringData: {a: b}\n", "n/!\n",
           "no name");
}

static void test_no_value_is_dropped_in_silence(void **state) {
    expect("kind: Secrets\nmetadata: {name: a}\nstringData: {b: hunter2}\n", "a!\n", "not Secret");
    expect("kind: Secret\nmetadata: {name: a}\ndata: {b: Yg==}\nstringData: |\n  c: hunter2\n",
           "a!\n", "\"stringData\" is text or a list");
    expect("kind: Secret\nmetadata: {name: a}\ndata:\n- b: hunter2\nstringData: {c: d}\n", "a!\n",
           "\"data\" is text or a list");
    expect("kind: Secret\nmetadata: {name: a}\nstringData:\n  b:\n    port: 1\n", "a!\n",
           "holds a list or a mapping");
    expect("kind: Secret\nmetadata: {name: a}\ndata: {b: Yg==}\nstringdata: {c: hunter2}\n",
           "a={\"b\":\"b\"}\n", "\"stringdata\" is left out");
    expect("kind: Secret\nmetadata: {name: a}\ndata: {b: /wAB, c: hunter2!}\n",
           "a!\na/b=0xff0001\n", "\"c\" is not base64");
}

static void test_what_is_refused(void **state) {
    expect("kind: Pod\n---\nkind: SealedSecret\n", NULL, "line 3: this object stands for");
    expect("kind: Secret\nsops: {mac: x}\n", NULL, "sops");
    expect("kind: Secret\nmetadata:\n  name: {{ .name }}\n", NULL, "line 3: ");
    expect("{{- if .a }}\nkind: Secret\n", NULL, "helm template");
    expect("kind: List\nitems: {kind: Secret}\n", NULL, "are not a list");
    expect("{\"kind\": \"Secret\" \"a\": \"hunter2\"}", NULL, "line 1, column 19: a comma");
    expect("password: hunter2\n", NULL, "line 1: this is not a Kubernetes manifest");
    expect("kind: Secret\nstringData:\n  a: hunter2\n  a: b\n", NULL,
           "line 4, column 1: duplicate name in this object, first in line 3");
    expect("kind: Secret\nstringData:\n\ta: hunter2\n", NULL, "line 3: YAML does not allow");
    expect("kind: Secret\na: \"hunter2\n", NULL, "line ");
    expect("kind: Secret\na: b\x01\n", NULL, "line 2: ");
    expect("kind: Secret\nmetadata: {name: a}\nstringData: {a: b}\n---\n"
           "kind: Secret\nmetadata: {name: a}\nstringData: {a: c}\n",
           NULL, "lines 1 and 5 name the same secret");
}

static void test_depth(void **state) {
    char text[512] = "kind: Secret\na: ";

    memset(text + strlen(text), '[', 200);
    expect(text, NULL, "line 2: objects and lists are nested too deeply");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_manifests),
        cmocka_unit_test(test_lists),
        cmocka_unit_test(test_labels),
        cmocka_unit_test(test_a_label_that_is_none),
        cmocka_unit_test(test_binary_keys),
        cmocka_unit_test(test_what_stays_there),
        cmocka_unit_test(test_what_is_refused),
        cmocka_unit_test(test_depth),
        cmocka_unit_test(test_no_value_is_dropped_in_silence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
