/* JSON files: objects of names and values, and secrets as AWS's command line prints them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/support/secrets_of.h"

static void expect(const char *text, const char *secrets, const char *said) {
    expect_as(SECRET_FILE_JSON, NULL, text, secrets, said);
}

static void test_objects(void **state) {
    expect("{\"db/pw\": \"s\\u00e9\\n\", \"n\": 1.10, \"o\": {\"b\": 1, \"a\": [1]}, \"t\": true}",
           "db/pw=s\xc3\xa9\n\nn=1.10\no={\"b\": 1, \"a\": [1]}\nt=true\n", NULL);
    expect("{\"a\": null, \"b\": \"c\"}", "a!\nb=c\n", "null");
    expect("{\"a b\": \"c\"}", "a b!\n", "a blank");
    expect("{\"a\\u0000b\": \"c\"}", "a!\n", "\\u0000");
    expect("{\"a\": 1}\n{\"b\": 2}\n", "a=1\nb=2\n", NULL);
    expect("{}", "", NULL);
}

static void test_what_aws_prints(void **state) {
    static const char one[] =
        "{\n \"ARN\": \"arn:aws:secretsmanager:eu-west-1:123456789012:secret:a-AbCdEf\",\n"
        " \"Name\": \"a\",\n \"VersionId\": \"5c1f0f9e-2f5b-4f4e-8a9b-0123456789ab\",\n"
        " \"SecretString\": \"{\\\"u\\\":1}\",\n \"VersionStages\": [\"AWSCURRENT\"],\n"
        " \"CreatedDate\": \"2023-06-16T01:58:28.108000+00:00\"\n}\n";

    expect(one, "a={\"u\":1} -AbCdEf\n", NULL);
    expect("{\"SecretValues\": [{\"Name\": \"a\", \"SecretString\": \"b\"},"
           "{\"Name\": \"c\", \"SecretBinary\": \"/wAB\"}], \"Errors\": []}",
           "a=b\nc=0xff0001\n", NULL);
    expect("[{\"Name\": \"a\", \"SecretString\": \"b\", \"Description\": \"c\","
           "\"Tags\": [{\"Key\": \"d\", \"Value\": \"e\"}]}]",
           "a=b (c) d:e\n", NULL);
    expect("{\"Name\": \"a\", \"SecretString\": \"b\"}\n{\"Name\": \"c\", \"SecretString\": \"d\"}",
           "a=b\nc=d\n", NULL);
    expect("[{\"name\": \"a\", \"value\": 1.0}]", "a=1.0\n", NULL);
}

/* A secret that is not whole is told of, and the others come. */
static void test_what_is_missing(void **state) {
    expect("{\"SecretValues\": [{\"Name\": \"a\", \"SecretString\": \"b\"}], \"Errors\":"
           "[{\"SecretId\": \"arn:aws:secretsmanager:eu-west-1:123456789012:secret:c-AbCdEf\","
           "\"ErrorCode\": \"AccessDeniedException\"}]}",
           "a=b\nc!\n", "could not return");
    expect("[{\"Name\": \"a\"}]", "a!\n", "no SecretString");
    expect("[{\"SecretString\": \"a\"}]", "!\n", "no name");
    expect("[{\"Name\": \"a\", \"SecretBinary\": \"hunter2!\"}]", "a!\n", "base64");
    expect("[{\"Name\": \"a\", \"SecretString\": \"b\", \"VersionStages\": [\"AWSPREVIOUS\"]}]",
           "a!\n", "not AWSCURRENT");
    expect("[{\"Name\": \"a\", \"SecretString\": \"b\", \"KmsKeyId\": \"c\"}]", "a=b\n",
           "\"KmsKeyId\" is left out");
}

static void test_other_documents(void **state) {
    expect("{\"SecretList\": [{\"Name\": \"a\"}]}", NULL, "batch-get-secret-value");
    expect("{\"SecretValues\": [], \"NextToken\": \"x\"}", NULL, "incomplete");
    expect("{\"apiVersion\": \"v1\", \"kind\": \"Secret\"}", NULL, "import kubernetes");
    expect("{\"encrypted\": false, \"items\": []}", NULL, "Bitwarden");
    expect("{\"a\": \"ENC[]\", \"sops\": {}}", NULL, "sops");
    expect("{\"lease_id\": \"\", \"data\": {}}", NULL, "Vault");
    expect("\n[\"hunter2\"]", NULL, "line 2: expected an object with");
    expect("\"hunter2\"", NULL, "line 1: an object of names");
    expect("{\"a\": \"hunter2\",\n\"a\": 1}", NULL, "line 2, column 1: duplicate name");
    expect("[{\"Name\": \"a\", \"SecretString\": \"b\"},\n{\"Name\": \"a\", \"value\": \"c\"}]",
           NULL, "lines 1 and 2");
}

static void test_wrappers(void **state) {
    static const char terraform[] =
        "{\"a\": {\"sensitive\": true, \"type\": \"string\", \"value\": \"b\\n\"},\n"
        " \"c\": {\"sensitive\": false, \"type\": [\"map\", \"number\"], \"value\": {\"value\": "
        "1.0}}}";

    expect(terraform, "a=b\n\nc={\"value\": 1.0}\n", NULL);
    expect_as(SECRET_FILE_JSON, "app", terraform,
              "app={\"a\": \"b\\n\",\n \"c\": {\"value\": 1.0}}\n", NULL);
    expect("{\"a\": {\"sensitive\": true, \"type\": \"string\"}}", "a!\n",
           "Terraform has no value");
    expect("{\"A\": {\"computed\": \"b\", \"raw\": \"${B}\", \"note\": \"\"}, \"C\": "
           "{\"computed\": null}}",
           "A=b\nC!\n", "Doppler has no value");
    expect("{\"a\": {\"type\": \"pin\", \"value\": 1}}", "a={\"type\": \"pin\", \"value\": 1}\n",
           "the whole JSON object");
    expect("{\"a\": {\"computed\": true}}", "a={\"computed\": true}\n", NULL);
    expect("{\"Parameters\": [{\"Name\": \"a\"}]}", "Parameters=[{\"Name\": \"a\"}]\n",
           "whole list");
}

static void test_keys_and_values(void **state) {
    expect("[{\"key\": \"A\", \"workspace\": \"w\", \"value\": \"b\", \"type\": \"shared\", "
           "\"_id\": \"1\","
           " \"secretPath\": \"/\", \"tags\": [{\"slug\": \"t\"}], \"comment\": \"c\"},"
           " {\"key\": \"A\", \"value\": \"d\", \"secretPath\": \"/db\", \"tags\": null, "
           "\"comment\": \"\"}]",
           "A=b (c) t:\ndb/A=d\n", NULL);
    expect("[{\"secretKey\": \"A\", \"secretValue\": \"b\"}, {\"Key\": \"C\", \"Value\": \"d\"}]",
           "A=b\nC=d\n", NULL);
    expect("[{\"name\": \"a\", \"key\": \"k\", \"value\": \"b\", \"secretPath\": \"/x\"}]", "a=b\n",
           "\"key\" is left out");
}

static void test_exports_with_a_structure_of_their_own(void **state) {
    static const char state_file[] = "{\"terraform_version\": \"1.9.0\", \"lineage\": \"x\"}";

    expect(state_file, NULL, "terraform output -json");
    expect_as(SECRET_FILE_JSON, "state", state_file,
              "state={\"terraform_version\": \"1.9.0\", \"lineage\": \"x\"}\n", NULL);
    expect("{\"userId\": \"u\", \"vaults\": {}}", NULL, "Proton Pass");
    expect("{\"folders\": [], \"items\": []}", NULL, "Enpass");
    expect("{\"folders\": \"a\", \"items\": \"b\"}", "folders=a\nitems=b\n", NULL);
}

static void test_one_secret(void **state) {
    expect_as(SECRET_FILE_JSON, "app", " {\"a\": null,\n \"b\": 1.0}\n",
              "app={\"a\": null,\n \"b\": 1.0}\n", NULL);
    expect_as(SECRET_FILE_JSON, "app", "[{\"Name\": \"a\", \"value\": \"b\"}]", NULL,
              "exactly one");
    expect_as(SECRET_FILE_JSON, "app", "{\"a\": 1}\n{\"b\": 1}", NULL, "line 2: --as needs");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_objects),
        cmocka_unit_test(test_what_aws_prints),
        cmocka_unit_test(test_what_is_missing),
        cmocka_unit_test(test_other_documents),
        cmocka_unit_test(test_one_secret),
        cmocka_unit_test(test_wrappers),
        cmocka_unit_test(test_keys_and_values),
        cmocka_unit_test(test_exports_with_a_structure_of_their_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
