/* Tables as spreadsheets and password managers save them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/support/secrets_of.h"

static void expect(const char *text, const char *secrets, const char *said) {
    expect_as(SECRET_FILE_CSV, NULL, text, secrets, said);
}

static void test_names_and_values(void **state) {
    expect("name,value\na,b\n\"c\",\"d,\"\"e\"\"\nf\"\n", "a=b\nc=d,\"e\"\nf\n", NULL);
    expect("NAME;Value\na;b,c\n", "a=b,c\n", NULL);
    expect("key\tsecret\na\tb\n", "a=b\n", NULL);
    expect("Secret Name|Secret_Value\na|b\n", "a=b\n", NULL);
    expect("Title,Password\na,b\n", "a=b\n", NULL);
    expect("name,value,Description,Tags\na,b,some text,\"k=v, prod\"\nc,d,,\n",
           "a=b (some text) k:v prod:\nc=d\n", NULL);
    expect("name, value\na, b\nc , \"d \"\n", "a=b\nc=d \n", "begins or ends with a blank");
    expect("name\xc2\xa0,value\n\xe2\x80\x8b a,b\nc,d\xc2\xa0\n", "a=b\nc=d\xc2\xa0\n",
           "no-break space");
    expect("name,value,owner\na,b,me\nc,d,\n", "a=b\nc=d\n", "owner is left out");
}

static void test_what_stands_above_the_header(void **state) {
    expect("sep=;\nname;value\na;b\n", "a=b\n", NULL);
    expect("\"sep=;\"\nname;value\na;b\n", "a=b\n", NULL);
    expect("Our passwords, 2024\n\n;;\nname;value\na;b\n;;\n", "a=b\n", NULL);
    expect("a,hunter2\nname,value\nc,d\n", NULL, "there is no header");
    expect("name,description\na,hunter2\n", NULL, "there is no header");
}

/* The headers of Bitwarden, Chrome, LastPass, 1Password, KeePassXC and KeePass. */
static void test_password_managers(void **state) {
    expect("folder,favorite,type,name,notes,fields,reprompt,login_uri,login_username,"
           "login_password,login_totp\n,,login,a,,,,https://h,u,p,\n",
           "a={\"type\":\"login\",\"login_uri\":\"https://h\",\"login_username\":\"u\","
           "\"login_password\":\"p\"}\n",
           NULL);
    expect("name,url,username,password,note\na,https://h,u,p,\n",
           "a={\"url\":\"https://h\",\"username\":\"u\",\"password\":\"p\"}\n", NULL);
    expect("url,username,password,totp,extra,name,grouping,fav\nh,u,a&amp;b,,,a,,\n",
           "a={\"url\":\"h\",\"username\":\"u\",\"password\":\"a&amp;b\"}\n", "LastPass");
    expect("Title,Url,Username,Password,OTPAuth,Favorite,Archived,Tags,Notes\na,,u,p,,,,x,\n",
           "a={\"Username\":\"u\",\"Password\":\"p\",\"Tags\":\"x\"}\n", NULL);
    expect(
        "\"Group\",\"Title\",\"Username\",\"Password\",\"URL\",\"Notes\"\n"
        "\"Root\",\"a\",\"u\",\"p\",\"\",\"two\nlines\"\n",
        "a={\"Group\":\"Root\",\"Username\":\"u\",\"Password\":\"p\",\"Notes\":\"two\\nlines\"}\n",
        NULL);
    expect("\"Account\",\"Login Name\",\"Password\",\"Web Site\",\"Comments\"\n"
           "\"a\",\"u\",\"p\",\"\",\"\"\n\"My bank\",\"u\",\"p\",\"\",\"\"\n",
           "a={\"Login Name\":\"u\",\"Password\":\"p\"}\n"
           "My_bank={\"Account\":\"My bank\",\"Login Name\":\"u\",\"Password\":\"p\"}\n",
           "the title in line 3 is not a valid name");
    expect("name,username,secret\na,u,\n", "a={\"username\":\"u\"}\n", NULL);
    expect("name,username,password\na,,\n", "a={\"name\":\"a\"}\n", NULL);
}

/* Such a row is named by its line, and the rows around it are imported. */
static void test_rows_that_do_not_fit(void **state) {
    expect("name,value\na,hunter2,c\nd,e\n", "(line 2)!\nd=e\n", "more fields than the header");
    expect("name,value\na,\"hunter2\nb,c\nd,e\n", "(line 2)!\nb=c\nd=e\n", "no closing quote");
    expect("name,value\n\"a\",\"hunter2\n\"b\",\"c\"\n", "(line 2)!\nb=c\n", "no closing quote");
    expect("name,value\na,\"hunter2\nb,c\nd,\"\"\"e\"\n", "(line 2)!\nb=c\nd=\"e\n", "no closing");
    expect("name,value\na,\"x\\\"hunter2\"\n\nb,c\n", "(line 2)!\nb=c\n", "follows the quote");
    expect("name,value\na,\xe9\nb,c\n", "(line 2)!\nb=c\n", "not UTF-8");
    expect("name,value,\xe9\na,b\n", NULL, "line 1: the text is not UTF-8");
    expect("name,value\na,\nb,c\n", "a!\nb=c\n", "empty");
}

static void test_the_inside_of_a_damaged_value_is_no_row(void **state) {
    expect("name,value\na,\"x\nhunter2,y\nz\"!\nb,c\n", "(lines 2 to 4)!\nb=c\n", "follows");
    expect("name,value\na,\"x\"y\nhunter2\nhunter2,z\"\nb,c\n", "(lines 2 to 4)!\nb=c\n",
           "follows");
    expect("name,value\nb,c\na,\"x\nhunter2\nhunter2", "b=c\n(lines 3 to 5)!\n",
           "no closing quote");
    expect("name,value\na,-----BEGIN KEY-----\nhunter2\n", "a=-----BEGIN KEY-----\n(line 3)!\n",
           "has no end");
    expect("name,url,username,password,note\na,,u,p,PIN\nis hunter2, I think\n",
           "a={\"username\":\"u\",\"password\":\"p\",\"note\":\"PIN\"}\n(line 3)!\n",
           "fewer fields");
}

static void test_columns_with_odd_titles(void **state) {
    expect("name,user,pass,,x\na,b,c,d,e\n",
           "a={\"user\":\"b\",\"pass\":\"c\",\"column 4\":\"d\",\"x\":\"e\"}\n", NULL);
    expect("name,user,User,user\na,b,c,d\n",
           "a={\"user\":\"b\",\"User\":\"c\",\"user (column 4)\":\"d\"}\n", NULL);
    expect("name,value,Value\na,b,c\n", NULL, "columns 2 and 3");
    expect("Titel;Passwort\na;b\n", "a=b\n", NULL);
    expect("site,hunter2\na,b\n", NULL, "there is no header");
    expect("Label, Password\nname;value\na;b\n", "a=b\n", NULL);
    expect("name,login.uri,login.user,login.password,notes\na,https://h,,p,\n",
           "a={\"login.uri\":\"https://h\",\"login.password\":\"p\"}\n", NULL);
}

static void test_line_ends_in_fields(void **state) {
    expect("name,value\na,\"b\r\nc\rd\ne\"\nf,g,h\n", "a=b\r\nc\rd\ne\n(line 6)!\n", "more fields");
    expect("name,value\r\na,\"b\nc\"\r\nd,e\r\n", "a=b\nc\nd=e\n", NULL);
    expect("name,value\r\na,\"b\r\nc\"\r\n", "a=b\r\nc\n", "keeps its CR LF");
    expect("sep=;\rname;value\ra;\"b\rc\"\r", "a=b\nc\n", NULL);
    expect("name,user,notes\r\r\na,u,\"b\r\nc\"\r\r\n",
           "a={\"user\":\"u\",\"notes\":\"b\\r\\nc\"}\n", NULL);
}

static void test_joined_files(void **state) {
    expect("name,value\na,b\nname,value\nc,d\n\xef\xbb\xbf\"name\",\"value\"\ne,f\n",
           "a=b\nc=d\ne=f\n", NULL);
}

/* What a value was before cannot be known: it comes, and somebody has to look. */
static void test_what_spreadsheets_destroy(void **state) {
    static const char *const damaged[] = {
        "1.23E+15", "1,2E+20",  "12345678901234500", "2-Jan", "Jan-02",
        "#NAME?",   "########", "=\"007\"",          "'=a",   "&quot;x&quot;"};
    static const char *const whole[] = {
        "1.23",   "1E5", "1234567890123456", "2-Jam", "Jan", "#1", "12.3E+15", "E+15", "1E+", "'a",
        "Jan-xy", "a&b", "100000000000000"};
    char text[64], secrets[64];

    for (size_t i = 0; i < ARRAY_LEN(damaged) + ARRAY_LEN(whole); i++) {
        const bool is_damaged = i < ARRAY_LEN(damaged);
        const char *value = is_damaged ? damaged[i] : whole[i - ARRAY_LEN(damaged)];
        (void)snprintf(text, sizeof(text), "name\tvalue\na\t%s\n", value);
        (void)snprintf(secrets, sizeof(secrets), "a=%s\n", value);
        expect(text, secrets, is_damaged ? "compare it with the original" : NULL);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_and_values),
        cmocka_unit_test(test_what_stands_above_the_header),
        cmocka_unit_test(test_password_managers),
        cmocka_unit_test(test_rows_that_do_not_fit),
        cmocka_unit_test(test_the_inside_of_a_damaged_value_is_no_row),
        cmocka_unit_test(test_columns_with_odd_titles),
        cmocka_unit_test(test_line_ends_in_fields),
        cmocka_unit_test(test_joined_files),
        cmocka_unit_test(test_what_spreadsheets_destroy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
