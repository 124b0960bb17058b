/* Seed files: the calls that they become, and the messages for their mistakes. */
#include "server/dev/test/seed_plan.h"

#include "crypto/digest.h"
#include "model/json_text.h"
#include "transfer/moved_pack.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static enum errc read_plan(const char *name, const char *text, struct seed_plan *ret,
                           struct err *err) {
    static const char *const regions[] = {"a-1", "b-1", "c-1"};
    const struct seed_target target = {
        .account = "123456789012", .regions = regions, .n_regions = 3};
    const struct secret bytes = {.data = (uint8_t *)(uintptr_t)text, .len = strlen(text)};

    return seed_plan_read(name, &bytes, &target, ret, err);
}

static void write_secrets(struct buf *out, const struct seed_call *call) {
    const char *document = json_string_value(json_object_get(call->request, "document"));
    uint8_t *bytes = malloc(strlen(document));
    struct moved_secret **secrets = NULL;
    size_t len = 0, n = 0;

    assert_true(base64_decode(document, strlen(document), bytes, &len));
    assert_int_equal(moved_unpack(bytes, len, &secrets, &n), OK);
    for (size_t i = 0; i < n; i++) {
        buf_printf(out, " %s@%d", secrets[i]->record->name,
                   (int)json_integer_value(json_array_get(call->lines, i)));
        for (size_t k = 0; k < secrets[i]->n_values; k++) {
            const struct moved_value *value = &secrets[i]->values[k];
            buf_append_str(out, value->kind == REDOUBT__VALUE_KIND__VALUE_BINARY ? "#" : "=");
            buf_append(out, value->plain.data, value->plain.len);
        }
        for (size_t k = 0; k < secrets[i]->n_regions; k++) {
            buf_printf(out, ">%s", secrets[i]->regions[k]);
        }
        moved_secret_free(secrets[i]);
    }
    free(secrets);
    free(bytes);
}

/* `calls` has a line for each call: its region, and then its request or its secrets. A secret is
 * written as NAME@LINE, "=TEXT" or "#BYTES" for each value, and ">REGION" for each replica. */
static void expect_named(const char *name, const char *text, const char *calls) {
    struct seed_plan plan;
    struct err err;
    struct buf out;

    buf_init(&out, SIZE_MAX);
    if (read_plan(name, text, &plan, &err) != OK) {
        fail_msg("%s", err.message);
    }
    for (size_t i = 0; i < seed_plan_count(&plan); i++) {
        const struct seed_call *call = seed_plan_call(&plan, i);
        const char *document = json_string_value(json_object_get(call->request, "document"));
        buf_printf(&out, "%zu:", call->region);
        if (call->kind == SEED_SECRETS || call->kind == SEED_ROTATING_SECRETS) {
            write_secrets(&out, call);
        } else if (document != NULL) {
            buf_append_str(&out, document);
        } else {
            assert_true(json_text_write(&out, call->request, JSON_COMPACT));
        }
        buf_append_u8(&out, '\n');
    }
    buf_append_u8(&out, '\0');
    assert_string_equal((const char *)out.data, calls);
    buf_fini(&out);
    seed_plan_fini(&plan);
}

static void expect(const char *text, const char *calls) {
    expect_named("f", text, calls);
}

static void refuse(const char *text, const char *message) {
    struct seed_plan plan;
    struct err err;

    assert_int_equal(read_plan("f", text, &plan, &err), ERR_INVALID_PARAMETER);
    if (strncmp(err.message, "f: ", 3) != 0 || strstr(err.message, message) == NULL ||
        strstr(err.message, "hunter") != NULL) {
        fail_msg("%.200s\ngives: %s", text, err.message);
    }
    seed_plan_fini(&plan);
}

static void test_values(void **state) {
    expect("secrets: {a: 007, b: 1.10, c: no, d: null, e: ~, f: -0, 12: true}",
           "0: a@1=007 b@1=1.10 c@1=no d@1=null e@1=~ f@1=-0 12@1=true\n");
    expect("secrets:\n  a:\n    value:\n      x: 007\n      y: [1.10, '2', !!str 3, null, no]\n",
           "0: a@2={\"x\":\"007\",\"y\":[1.10,\"2\",\"3\",null,\"no\"]}\n");
    expect("{\"secrets\": {\"a\": {\"value\": {\"x\":  1.10}},\n\"b\": 1e3}}",
           "0: a@1={\"x\":  1.10} b@2=1e3\n");
    expect("secrets:\n  a: !!binary aGk=\n  b: {binary: aGk=}\n  c: {binary: 1234}\n",
           "0: a@2#hi b@3#hi c@4#\xd7\x6d\xf8\n");
    expect("secrets: {a: {value: new, versions: {AWSPREVIOUS: old, x: {binary: aGk=}}}, b: {}}",
           "0: a@1=new#hi=old b@1\n");
    expect("secrets:\n  a: &a {value: x, replicas: b-1}\n  b: {<<: *a, value: y}\n---\n",
           "0: a@2=x>b-1 b@3=y>b-1\n");
    expect("secrets: {a: {value: null, binary: null, replicas: null}}", "0: a@1=null\n");
    expect("# nothing yet\n", "");
    expect("secrets:\nfailover_groups: ~\niam: null\n", "");
}

static void test_files_of_import(void **state) {
    expect("# a: b\n\nexport A='x: y'\nB=2\n", "0: A@3=x: y B@4=2\n");
    expect("a: b=c\nd: 007\n", "0: a@1=b=c d@2=007\n");
    expect("{\"a\": \"b\"}\n{\"c\": 1.10}", "0: a@1=b c@2=1.10\n");
    expect("[{\"name\": \"a\", \"value\": \"b\"}]", "0: a@1=b\n");
    expect("{\"SecretValues\": [{\"Name\": \"a\", \"SecretString\": \"b\"}]}", "0: a@1=b\n");
    expect("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {a: b}\n",
           "0: s@1={\"a\":\"b\"}\n");
    expect_named("f.CSV", "name;value\r\na;b\r\n", "0: a@2=b\n");
    refuse("A=hunter2\nB=\n", "line 2: this secret cannot be loaded. Its value is empty");
    refuse("A=hunter2\nA=hunter3\n", "lines 1 and 2 name the same secret");
}

static void test_regions_and_groups(void **state) {
    expect("secrets:\n  a: {value: x, region: b-1, replicas: all}\n  g/a: y\n  b: z\n"
           "failover_groups:\n  g: {prefix: g/, regions: [c-1, a-1], acks: 1, automatic: false,\n"
           "      prefer: a-1, map_function: [{c-1: f, a-1: g}, {c-1: h, a-1: i}]}\n",
           "2:{\"group\":\"g\",\"account\":\"123456789012\",\"prefix\":\"g/\",\"regions\":"
           "\"c-1,a-1\",\"preferred\":\"a-1\",\"acks\":\"1\",\"automatic\":false,\"functions\":"
           "\"c-1=f,a-1=g c-1=h,a-1=i\"}\n0: b@4=z\n1: a@2=x>a-1>c-1\n2: g/a@3=y\n");
    expect("secrets: {a: {value: x, kms_key: alias/k}, b: {value: y, kms_key: alias/k}}",
           "0:{\"AliasName\":\"alias/k\"}\n1:{\"AliasName\":\"alias/k\"}\n"
           "2:{\"AliasName\":\"alias/k\"}\n0: a@1=x b@1=y\n");
    refuse("secrets:\n  a:\n    value: hunter2\n    replicas:\n    - b-1\n    - d-1\n",
           "line 6: secret a: replicas names a region that does not run. --regions has a-1, b-1");
    refuse("secrets: {a: {replicas: [b-1, b-1]}}", "names b-1 twice");
    refuse("secrets: {a: {replicas: 'b-1,c-1'}}", "replicas must be a list");
    refuse("secrets: {a: {replicas: [a-1]}}", "a-1 is its primary region");
    refuse("secrets: {a: {region: b-1}}\nfailover_groups: {g: }", "whose primary is a-1");
    refuse("failover_groups:\n  g: {prefix: a/b}\n  h: {prefix: a/}", "line 3: failover group h: ");
    refuse("failover_groups: {g: {prefix: a/*}}", "prefix must be the beginning");
    refuse("failover_groups: {g: {regions: [a-1]}}", "needs 2 to 8 regions, but has 1");
    refuse("failover_groups: {g: {acks: 2}}", "acks must be 1 or majority");
    refuse("failover_groups: {g: {map_key: {a-1: alias/a}}}", "map_key must be a list");
    refuse("failover_groups: {g: {secrets: {a: hunter2}}}", "names begin with its prefix");
}

static void test_identities(void **state) {
    expect("iam:\n  users:\n    ann:\n    bob: {tags: {n: 1}, access_key: {id: b, secret: 007}}\n"
           "  roles: {r: {max_session: 7200}}\n",
           "0:{\"accounts\":{\"123456789012\":{\"users\":{\"ann\":{},\"bob\":{\"tags\":{\"n\":"
           "\"1\"}}},\"roles\":{\"r\":{\"max_session\":7200}}}}}\n"
           "0:{\"UserName\":\"bob\",\"AccessKeyId\":\"b\",\"SecretAccessKey\":\"007\"}\n");
    refuse("iam: {users: {a: {access_key: hunter2}}}", "the access key of a: write it as");
    refuse("iam: {users: {a: {access_key: {id: a, secret: x,hunter}}}}", "has an unknown key");
    refuse("iam: {users: {a: {access_key: {id: a/b, secret: hunter2}}}}", "id must have");
    refuse("iam: {users: {a: {access_key: {id: test, secret: hunter2}}}}", "root has this id");
    refuse("iam: {users: {a: &u {access_key: {id: a, secret: hunter2}}, b: *u}}", "another user");
    refuse("iam: {}\naccounts: {123456789012: {}}", "line 2: iam describes the account");
    refuse("accounts: {1: {}}", "twelve digits");
    refuse("groups: {a: {}}",
           "the key \"groups\" is unknown. The keys are secrets, failover_groups");
}

static void test_mistakes(void **state) {
    refuse("\n", "the file is empty");
    refuse("// seed\n{}", "JSON has no comments");
    refuse("hunter2", "line 1: a seed must be a mapping");
    refuse("{\"secret\": {\"a\": \"hunter2\"}}", "the key \"secret\" is unknown");
    refuse("{\"secrets\": {\"a\": \"hunter2\",}}", "line 1, column ");
    refuse("{\"secrets\": {\"a\": null}}", "the value is null");
    refuse("secrets:\n  a: x\n  a: hunter2\n", "f: line 3: duplicate name");
    refuse("secrets:\n\ta: hunter2\n", "line 2: YAML does not allow this character");
    refuse("secrets: {a: x}\n---\nsecrets: {b: y}", "line 3: a second document");
    refuse("a: ENC[hunter2]\nsops: {version: 3}", "encrypted by sops");
    refuse("secrets: [a]", "secrets must be a mapping");
    refuse("secrets:\n  a: #hunter2\n", "line 2: this secret's value is empty");
    refuse("secrets: {a: x,hunter2}", "value is empty");
    refuse("secrets: {a: {value: x,hunter}}", "this line has an unknown key");
    refuse("secrets: {hunter 2: x}", "the name of a secret must have");
    refuse("secrets: {a: {password: hunter2}}", "put it under the key value");
    refuse("secrets: {a: [hunter2]}", "put it in quotes");
    refuse("secrets:\n  a: !hunter2\n", "line 2: secret a: a YAML tag is not supported");
    refuse("secrets: {a: {value: ''}}", "must have 1 to 65536 bytes, but has 0");
    refuse("secrets: {a: {binary: hunter2}}", "must be written in base64");
    refuse("secrets: {a: {value: x, binary: aGk=}}", "either value or binary");
    refuse("secrets: {a: {versions: {AWSPREVIOUS: hunter2}}}", "with versions needs a value");
    refuse("secrets: {a: {value: x, versions: [hunter2]}}", "versions must map labels");
    refuse("secrets: {a: {value: x, versions: {AWSCURRENT: hunter2}}}", "holds AWSCURRENT");
    refuse("secrets: {a: {tags: {'aws:x': y}}}", "this tag is not valid");
    refuse("secrets: {a: {description: \"a\\0\"}}", "description has a NUL");
    refuse("secrets: {a: {policy: {Statement: 1}}}", "the policy is not valid");
    refuse("secrets: {a: {kms_key: k}}", "must be an alias");
    refuse("secrets: {a: {kms_key: alias/aws/secretsmanager}}", "reserved");
    refuse("secrets: {a: {value: x, rotation: {days: 1}}}", "the ARN of a function");
    refuse("secrets: {a: {value: x, rotation: {function: f}}}", "either days or schedule");
    refuse("secrets: {a: {value: x, rotation: {function: f, days: 1d}}}", "from 1 to 1000");
    refuse("secrets: {a: {value: x, rotation: {function: f, schedule: daily}}}", "secret a: ");
}

/* Checks that `max` entries are accepted, and that one more is refused. Each # in `entry` stands
 * for the entry's number. */
static void check_limit(const char *head, const char *entry, int max, const char *message) {
    struct seed_plan plan;
    struct err err;
    struct buf text;

    buf_init(&text, SIZE_MAX);
    buf_append_str(&text, head);
    for (int i = 0; i <= max; i++) {
        for (const char *at = entry; *at != '\0'; at++) {
            if (*at == '#') {
                buf_printf(&text, "%d", i);
            } else {
                buf_append_u8(&text, (uint8_t)*at);
            }
        }
        buf_append_u8(&text, '\0');
        text.len--;
        if (i + 1 == max) {
            assert_int_equal(read_plan("f", (const char *)text.data, &plan, &err), OK);
            seed_plan_fini(&plan);
        }
    }
    refuse((const char *)text.data, message);
    buf_fini(&text);
}

static void test_limits(void **state) {
    check_limit("secrets:\n", " s#: x\n", SEED_SECRETS_MAX, "at most 100000 secrets");
    check_limit("secrets:\n", " s#: {kms_key: alias/#}\n", SEED_KMS_KEYS_MAX, "100 KMS keys");
    check_limit("iam:\n users:\n", "  u#: {access_key: {id: k#, secret: x}}\n",
                SEED_ACCESS_KEYS_MAX, "at most 1000 access keys");
    check_limit("failover_groups:\n", " g#: {prefix: p#/}\n", LIMIT_GROUPS, "32 failover groups");
    check_limit("secrets:\n a:\n  value: x\n  versions:\n", "   l#: x\n", 19, "at most 20 labels");
    check_limit("secrets:\n a:\n  tags:\n", "   t#: x\n", LIMIT_TAGS, "can have 50 tags");
    check_limit("secrets:\n a: ", "x", LIMIT_VALUE, "but has 65537");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_files_of_import),
        cmocka_unit_test(test_regions_and_groups),
        cmocka_unit_test(test_identities),
        cmocka_unit_test(test_mistakes),
        cmocka_unit_test(test_limits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
