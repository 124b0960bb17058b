/* Files of environment variables: what programs agree on is read, what they differ on is refused.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/support/secrets_of.h"

static void expect(const char *text, const char *secrets, const char *said) {
    expect_as(SECRET_FILE_ENV, NULL, text, secrets, said);
}

static void test_values(void **state) {
    expect("A=b", "A=b\n", NULL);
    expect("# a comment\n; another\n\n  \t\nexport A=b\n declare -x B=\"c\"\nC = d e\n",
           "A=b\nB=c\nC=d e\n", NULL);
    expect("URL=postgres://u:p@h/db?a=1&b=2\nPAD=eA==\nexport=x\n",
           "URL=postgres://u:p@h/db?a=1&b=2\nPAD=eA==\nexport=x\n", NULL);
    expect("A='$x \"y\" \\n #'\nB=\"it's #1\" # a comment\nC=\"x\";\n",
           "A=$x \"y\" \\n #\nB=it's #1\nC=x\n", NULL);
    expect("A=\"\\\"\\\\\\$x\\`\\t\"\n", "A=\"\\$x`\t\n", NULL);
    expect("A=pa$\nB=\"5$ a\"\n", "A=pa$\nB=5$ a\n", NULL);
}

static void test_values_of_several_lines(void **state) {
    expect("K=\"-----BEGIN KEY-----\nMII=\n-----END KEY-----\n\"\nA=b\n",
           "K=-----BEGIN KEY-----\nMII=\n-----END KEY-----\n\nA=b\n", NULL);
    expect("K='a\n#b\n'\n", "K=a\n#b\n\n", NULL);
    expect("K=\"-----BEGIN KEY-----\\nMII=\\n\"\n", "K=-----BEGIN KEY-----\nMII=\n\n",
           "PEM block that has no end");
    expect("K=\"a\\nb\"\n", "K=a\nb\n", "Each \\n in line 1 became a line break");
    expect("K=-----BEGIN KEY-----\nMII=\n", NULL, "line 1: a value of several lines");
}

/* Each pair of programs that differs is in the sentence. */
static void test_what_programs_differ_on(void **state) {
    expect("A=b\nB=hunter2#c\n", NULL, "line 2: some programs begin a comment");
    expect("A=b # c\n", NULL, "line 1: some programs begin a comment");
    expect("A=hunter2$b\n", NULL, "single quotes");
    expect("A=\"hunter2${b}\"\n", NULL, "single quotes, or write \\$");
    expect("A=`id`\n", NULL, "single quotes");
    expect("A={\"a\":1}\n", NULL, "quotes out of the middle");
    expect("A=C:\\dir\n", NULL, "backslash");
    expect("A=\"C:\\dir\"\n", NULL, "write it as \\\\");
    expect("A='C:\\dir\\'\n", NULL, "double quotes");
    expect("A='it'\\''s'\n", NULL, "follows the value's closing quote");
    expect("A=\"a\"b\n", NULL, "follows the value's closing quote");
    expect("A=\"a\"#b\n", NULL, "follows the value's closing quote");
    expect("A=Server=x;Port=1\n", NULL, "a shell would expand");
    expect("A=1 B=2\n", NULL, "a shell would expand");
    expect("export A=b c\n", NULL, "a shell would expand");
    expect("A=~/key\n", NULL, "a shell would expand");
    expect("A= b\nC=d \t\nE=f\n", "A=b\nC=d\nE=f\n", "Blanks around the value in line 2");
}

static void test_what_is_no_variable(void **state) {
    expect("A=b\nhunter2\n", NULL, "line 2: there is no =");
    expect("A: b\n", NULL, "there is no =");
    expect("=b\n", NULL, "no name");
    expect("set A=b\n", NULL, "the name contains a blank");
    expect("A+=b\n", NULL, "only shells");
    expect("A=\"hunter2\nB=c\n", NULL, "line 1: the value has no closing quote");
    expect("A='hunter2\nB=c\n", NULL, "line 1: the value has no closing quote");
    expect("A=\xe2\x80\x9chunter2\xe2\x80\x9d\n", NULL, "word processor");
    expect("A=ENC[AES256_GCM,data:x]\nsops_mac=ENC[x]\n", NULL, "sops");
    expect("A=b\nB=c\nA=d\n", NULL, "lines 1 and 3 name the same secret");
    expect(" \n", NULL, "the file is empty");
}

#define LINE_64 "hunter2AbCdEfGhIjKlMnOpQrStUvWxYz0123456789+/aBcDeFgHiJkLmNoPqRs"
#define HEX_64  "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static void test_wrapped_base64(void **state) {
    expect("A=b\nK=" LINE_64 "\nhunter2AbCdEfGhIjKlMnQ==\nC=d\n", NULL,
           "line 2: this value is base64");
    expect("export K=base64:" LINE_64 "\n" LINE_64 "\nhunter2AbCE=\n", NULL,
           "line 1: this value is");
    expect("K=" LINE_64 "AbCdEfGhIjKl\nAQ==\n", NULL, "join the lines");
    expect("K=" LINE_64 "\nA/E=\n", NULL, "join the lines");
    expect("K=" LINE_64 "\nAbCd\n", NULL, "join the lines");
    expect("# K=" LINE_64 "\nhunter2AbCdEfGhIjKlMnQ==\n", NULL, "line 2: this line is the end");
    expect("K=\"" LINE_64 "\nAQ==\"\n", "K=" LINE_64 "\nAQ==\n", NULL);
}

static void test_what_only_resembles_wrapped_base64(void **state) {
    expect("K=" LINE_64 "\nPORT=80\nSEP==\n", "K=" LINE_64 "\nPORT=80\nSEP==\n", NULL);
    expect("K=" LINE_64 "\nTIMEOUT=\n", "K=" LINE_64 "\nTIMEOUT!\n", "empty");
    expect("K=" LINE_64 "\nAPI=\n", "K=" LINE_64 "\nAPI!\n", "Line 2 is read as an empty variable");
    expect("K=" LINE_64 "\nAWS_API_URI=\n", "K=" LINE_64 "\nAWS_API_URI!\n", "empty");
    expect("K=" HEX_64 "\ndbUsers=\n", "K=" HEX_64 "\ndbUsers!\n", "empty");
    expect("K=" LINE_64 "\n\ndbUsers=\n", "K=" LINE_64 "\ndbUsers!\n", "empty");
}

static void test_mixed_line_ends(void **state) {
    expect("A=b\nC='d\r\ne'\n", "A=b\nC=d\ne\n", "mixes line ends");
    expect("A=b\r\nC='d\r\ne'\r\n", "A=b\nC=d\ne\n", NULL);
}

/* They can be mended together. */
static void test_all_lines_of_a_fault(void **state) {
    expect("A=a#b\nB=\"c\nd\"\nC=$x\nD=e#f\n", NULL, "(also in line 5)");
}

static void test_what_no_secret_can_be(void **state) {
    expect("A=\nB.c-d/e=f\n\xc3\xa9=g\n", "A!\nB.c-d/e=f\n\xc3\xa9!\n", "the character \xc3\xa9");
    expect("A=\n", "A!\n", "empty");
}

static void test_one_secret(void **state) {
    expect_as(SECRET_FILE_ENV, "app/config", "A=b\nC=\nD=\"x\\\"y\n\"\n\xc3\xa9=\xc3\xa9\n",
              "app/config={\"A\":\"b\",\"C\":\"\",\"D\":\"x\\\"y\\n\",\"\xc3\xa9\":\"\xc3\xa9\"}\n",
              NULL);
    expect_as(SECRET_FILE_ENV, "app", "A=b\nA=c\n", NULL, "lines 1 and 2");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_values_of_several_lines),
        cmocka_unit_test(test_what_programs_differ_on),
        cmocka_unit_test(test_what_is_no_variable),
        cmocka_unit_test(test_wrapped_base64),
        cmocka_unit_test(test_what_only_resembles_wrapped_base64),
        cmocka_unit_test(test_mixed_line_ends),
        cmocka_unit_test(test_all_lines_of_a_fault),
        cmocka_unit_test(test_what_no_secret_can_be),
        cmocka_unit_test(test_one_secret),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
