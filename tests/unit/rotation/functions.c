/* Rotation functions: which one a name stands for, what each way sends, and what its ends mean. */
#include "tests/unit/support/plain_server.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/timing.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "rotation/functions.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <semaphore.h>
#include <sys/stat.h>
#include <time.h>

#define ARN   "arn:aws:lambda:us-east-1:123456789012:function:rotate"
#define EVENT "{\"Step\":\"createSecret\"}"
#define KEY   "0123456789abcdef0123456789abcdef"

static struct plain_server *server;
static struct function_setting listed[4];
static struct functions_settings settings;
static live_networks networks;
static struct functions *functions;
static char folder[64], key_path[128], program_path[128], url[64];
static struct err err;

static void write_file(const char *path, const char *text, mode_t mode) {
    int fd;

    (void)unlink(path);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(fchmod(fd, mode), 0);
    assert_int_equal(close(fd), 0);
}

static int setup(void **state) {
    server = plain_start();
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%u", server->port);
    (void)snprintf(folder, sizeof(folder), "/tmp/redoubt-functions-XXXXXX");
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chmod(folder, 0755), 0); /* programs run as others */
    (void)snprintf(key_path, sizeof(key_path), "%s/key", folder);
    (void)snprintf(program_path, sizeof(program_path), "%s/program", folder);
    memset(listed, 0, sizeof(listed));
    networks = "";
    settings = (struct functions_settings){.listed = listed,
                                           .lambda_endpoint = "",
                                           .private_networks = &networks,
                                           .world = world_system()};
    functions = NULL;
    return 0;
}

static int teardown(void **state) {
    functions_free(functions);
    plain_stop(server);
    (void)unlink(key_path);
    (void)unlink(program_path);
    return rmdir(folder);
}

static void list(const char *name, enum function_way way, const char *target) {
    struct function_setting *setting = &listed[settings.n++];

    setting->way = way;
    (void)snprintf(setting->name, sizeof(setting->name), "%s", name);
    (void)snprintf(setting->target, sizeof(setting->target), "%s", target);
}

static void begin(void) {
    functions_free(functions);
    functions = NULL;
    err.message[0] = '\0';
    if (functions_new(&settings, &functions, &err) != OK) {
        fail_msg("%s", err.message);
    }
}

static enum errc call_or_ask(const char *arn, const char *event, const atomic_bool *is_cancelled) {
    const struct function_call call = {.name = {arn, "eu-west-1", "210987654321"},
                                       .event = event,
                                       .len = event != NULL ? strlen(event) : 0,
                                       .is_cancelled = is_cancelled};

    err.message[0] = '\0';
    return functions_call(functions, &call, &err);
}

static enum errc call(const char *arn) {
    return call_or_ask(arn, EVENT, NULL);
}

static enum errc ask(const char *arn) {
    return call_or_ask(arn, NULL, NULL);
}

static void expect_request(unsigned n, const char *begin, const char *part) {
    char *request = plain_request(server, n);

    if (strncmp(request, begin, strlen(begin)) != 0 || strcasestr(request, part) == NULL) {
        fail_msg("%s", request);
    }
    free(request);
}

/* --- Lambda --- */

static void test_lambda(void **state) {
    settings.lambda_endpoint = url;
    begin();
    plain_answer(server, PLAIN_ANSWER("200", "", "null"));
    assert_int_equal(call(ARN), OK);
    expect_request(1, "POST /2015-03-31/functions/rotate/invocations HTTP/1.1\r\n",
                   "\r\nX-Amz-Invocation-Type: RequestResponse\r\n");
    assert_int_equal(call(ARN ":live"), OK);
    expect_request(2, "POST /2015-03-31/functions/rotate/invocations?Qualifier=live HTTP/1.1\r\n",
                   "\r\n\r\n" EVENT);
    assert_int_equal(call("rotate:$LATEST"), OK);
    expect_request(3, "POST /2015-03-31/functions/rotate/invocations?Qualifier=%24LATEST ", "");
    assert_int_equal(call("no name"), ERR_ACCESS_DENIED);
    assert_int_equal(call("arn:aws:iam::123456789012:role/rotate"), ERR_ACCESS_DENIED);
    free(plain_request(server, 3));
}

static void test_a_container_of_one_function(void **state) {
    char whole[128];

    (void)snprintf(whole, sizeof(whole), "%s/2015-03-31/functions/function/invocations", url);
    list(ARN, FUNCTION_LAMBDA, whole);
    begin();
    plain_answer(server, PLAIN_ANSWER("200", "", "null"));
    assert_int_equal(call(ARN ":live"), OK);
    expect_request(1, "POST /2015-03-31/functions/function/invocations HTTP/1.1\r\n", "");
}

static void test_ends_of_a_lambda(void **state) {
    static const struct {
        const char *answer;
        enum errc code;
        const char *text;
    } rows[] = {
        {PLAIN_ANSWER("200", "X-Amz-Function-Error: Unhandled\r\n",
                      "{\"errorMessage\":\"the value is hunter2\",\"errorType\":\"ValueError\"}"),
         ERR_INVALID_REQUEST, "the function failed with ValueError"},
        {PLAIN_ANSWER("200", "X-Amz-Function-Error: hunter2\r\n", "{\"errorType\":\"hunter 2\"}"),
         ERR_INVALID_REQUEST, "the function failed"},
        {PLAIN_ANSWER("200", "X-Amz-Function-Error: Handled\r\n", "hunter2"), ERR_INVALID_REQUEST,
         "the function failed"},
        /* Of AWS's container images, which have no header for it. */
        {PLAIN_ANSWER("200", "", "{\"errorMessage\":\"hunter2\",\"errorType\":\"ValueError\"}"),
         ERR_INVALID_REQUEST, "the function failed with ValueError"},
        {PLAIN_ANSWER("200", "", "Task timed out after 3.00 seconds"), ERR_INVALID_REQUEST,
         "the function failed"},
        {PLAIN_ANSWER("404", "", "hunter2"), ERR_ACCESS_DENIED, "HTTP status 404"},
        {PLAIN_ANSWER("403", "", "hunter2"), ERR_ACCESS_DENIED, "HTTP status 403"},
        {PLAIN_ANSWER("400", "", "hunter2"), ERR_INVALID_REQUEST, "HTTP status 400"},
        {PLAIN_ANSWER("500", "", "hunter2"), ERR_INVALID_REQUEST, "HTTP status 500"},
        {PLAIN_ANSWER("503", "", "hunter2"), ERR_UNAVAILABLE, "HTTP status 503"},
        {PLAIN_ANSWER("302", "Location: /\r\n", ""), ERR_UNAVAILABLE, "HTTP status 302"},
        {"hunter2\r\n\r\n", ERR_UNAVAILABLE, NULL},
        {"", ERR_UNAVAILABLE, NULL},
    };

    settings.lambda_endpoint = url;
    begin();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        plain_answer(server, rows[i].answer);
        assert_int_equal(call(ARN), rows[i].code);
        if (rows[i].text != NULL) {
            assert_string_equal(err.message, rows[i].text);
        }
        assert_true(err.message[0] != '\0');
        assert_null(strstr(err.message, "hunter"));
    }
}

static void test_questions(void **state) {
    static const struct {
        const char *answer;
        enum errc code;
    } rows[] = {
        {PLAIN_ANSWER("204", "", ""), OK},
        {PLAIN_ANSWER("200", "X-Amz-Function-Error: Unhandled\r\n", "{}"), OK},
        {PLAIN_ANSWER("400", "", ""), OK},
        {PLAIN_ANSWER("405", "", ""), OK},
        {PLAIN_ANSWER("501", "", ""), OK},
        {PLAIN_ANSWER("403", "", ""), ERR_ACCESS_DENIED},
        {PLAIN_ANSWER("404", "", ""), ERR_ACCESS_DENIED},
        {PLAIN_ANSWER("502", "", ""), ERR_UNAVAILABLE},
    };

    settings.lambda_endpoint = url;
    begin();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        plain_answer(server, rows[i].answer);
        assert_int_equal(ask(ARN), rows[i].code);
        expect_request((unsigned)i + 1, "POST ", "\r\nX-Amz-Invocation-Type: DryRun\r\n");
    }
}

/* The signature itself is tested where others check it (tests/unit/crypto/sigv4/sigv4_client.c). */
static void test_signed_for_aws(void **state) {
    write_file(key_path,
               "AKIAIOSFODNN7EXAMPLE wJalrXUtnFEMI/K7MDENG 123456789012 a-session-token-1\n", 0600);
    list("*", FUNCTION_LAMBDA, url);
    (void)snprintf(listed[0].key, sizeof(listed[0].key), "%s", key_path);
    begin();
    plain_answer(server, PLAIN_ANSWER("200", "", "null"));
    assert_int_equal(call(ARN ":live"), OK);
    expect_request(1,
                   "POST /2015-03-31/functions/"
                   "arn%3Aaws%3Alambda%3Aus-east-1%3A123456789012%3Afunction%3Arotate/"
                   "invocations?Qualifier=live HTTP/1.1\r\n",
                   "/us-east-1/lambda/aws4_request, SignedHeaders=host;x-amz-date;"
                   "x-amz-invocation-type;x-amz-security-token, Signature=");
    expect_request(1, "POST ", "\r\nX-Amz-Security-Token: a-session-token-1\r\n");
    assert_int_equal(call("rotate"), OK);
    /* The secret's account's, whoever's the credentials are. */
    expect_request(2,
                   "POST /2015-03-31/functions/"
                   "arn%3Aaws%3Alambda%3Aeu-west-1%3A210987654321%3Afunction%3Arotate/invocations ",
                   "/eu-west-1/lambda/aws4_request");
    write_file(key_path, "AKIAI44QH8DHBEXAMPLE je7MtGbClwBF/2Zp9Utk 123456789012\n", 0600);
    assert_int_equal(call("rotate"), OK);
    expect_request(3, "POST ", "Credential=AKIAI44QH8DHBEXAMPLE/");
    assert_int_equal(unlink(key_path), 0);
    assert_int_equal(call("rotate"), ERR_UNAVAILABLE);
}

/* --- which one is meant --- */

static void test_the_closest_is_meant(void **state) {
    static const struct {
        const char *arn, *path;
    } rows[] = {
        {ARN, "POST /arn "},
        {ARN ":live", "POST /live "},
        {ARN ":7", "POST /arn "},
        {"123456789012:function:rotate", "POST /name "}, /* in eu-west-1 */
        {"rotate", "POST /name "},
        {"other", "POST /rest "},
    };
    char urls[4][128];
    static const char *const paths[] = {"arn", "live", "name", "rest"};
    static const char *const names[] = {ARN, ARN ":live", "rotate", "*"};

    write_file(key_path, "\xef\xbb\xbf" KEY "\r\n", 0600); /* of an editor on Windows */
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        (void)snprintf(urls[i], sizeof(urls[i]), "%s/%s", url, paths[i]);
        list(names[i], FUNCTION_WEBHOOK, urls[i]);
        (void)snprintf(listed[i].key, sizeof(listed[i].key), "%s", key_path);
    }
    begin();
    plain_answer(server, PLAIN_ANSWER("200", "", ""));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(call(rows[i].arn), OK);
        expect_request((unsigned)i + 1, rows[i].path, "");
    }
    settings.n = 3;
    begin();
    assert_int_equal(call("other"), ERR_ACCESS_DENIED);
    assert_int_equal(ask("other"), ERR_ACCESS_DENIED);
}

static void refuse(const char *part) {
    assert_int_not_equal(functions_new(&settings, &functions, &err), OK);
    if (strstr(err.message, part) == NULL) {
        fail_msg("%s", err.message);
    }
    assert_null(functions);
    memset(listed, 0, sizeof(listed));
    settings.n = 0;
}

/* Whoever's function it is by its name: that of other accounts' secrets it is not for is refused,
 * and is not another one's either. */
static void test_whose_secrets_it_is_for(void **state) {
    list(ARN, FUNCTION_LAMBDA, url);
    (void)snprintf(listed[0].accounts, sizeof(listed[0].accounts), "123456789012 111122223333");
    list("*", FUNCTION_LAMBDA, url);
    begin();
    plain_answer(server, PLAIN_ANSWER("200", "", "null"));
    assert_int_equal(call(ARN), ERR_ACCESS_DENIED);
    assert_int_equal(ask(ARN), ERR_ACCESS_DENIED);
    assert_int_equal(call("other"), OK);
    (void)snprintf(listed[0].accounts, sizeof(listed[0].accounts), "123456789012 210987654321");
    begin();
    assert_int_equal(call(ARN), OK);
}

static void test_settings_that_are_none(void **state) {
    write_file(key_path, "short\n", 0600);
    list("rotate", FUNCTION_LAMBDA, "example.com");
    refuse("function rotate: must be https://");
    list("rotate me", FUNCTION_LAMBDA, url);
    refuse("function rotate me: must be a function's name");
    list("rotate", FUNCTION_LAMBDA, url);
    list("rotate", FUNCTION_LAMBDA, url);
    refuse("function rotate: is given twice");
    list("rotate", FUNCTION_LAMBDA, "http://example.com/");
    (void)snprintf(listed[0].key, sizeof(listed[0].key), "%s", key_path);
    refuse("must begin with https:// when credentials are set");
    list("rotate", FUNCTION_WEBHOOK, url);
    refuse("a webhook needs a signing key");
    list("rotate", FUNCTION_WEBHOOK, "http://example.com/");
    (void)snprintf(listed[0].key, sizeof(listed[0].key), "%s", key_path);
    refuse("must begin with https://");
    list("rotate", FUNCTION_WEBHOOK, url);
    (void)snprintf(listed[0].key, sizeof(listed[0].key), "%s", key_path);
    refuse("16 characters or more");
    list("rotate", FUNCTION_PROGRAM, "/bin/true");
    refuse("a program needs a user");
    list("rotate", FUNCTION_PROGRAM, "/bin/true");
    (void)snprintf(listed[0].user, sizeof(listed[0].user), "no-such-user-here");
    refuse("there is no user no-such-user-here");
    networks = "here";
    refuse("here is not a network");
}

/* --- webhooks --- */

static void test_a_webhook(void **state) {
    char hex[2 * DIGEST_SIZE + 1], signature[128], *request, *seconds;
    uint8_t digest[DIGEST_SIZE];
    struct digest_piece pieces[] = {{NULL, 10}, {"." EVENT, sizeof(EVENT)}};

    write_file(key_path, KEY "\n", 0600);
    list("rotate", FUNCTION_WEBHOOK, url);
    (void)snprintf(listed[0].key, sizeof(listed[0].key), "%s", key_path);
    begin();
    plain_answer(server, PLAIN_ANSWER("204", "", ""));
    assert_int_equal(call(ARN), OK);
    request = plain_request(server, 1);
    seconds = strstr(request, "\r\nx-redoubt-timestamp: ");
    assert_non_null(seconds);
    pieces[0].data = seconds + 23;
    assert_in_range(time(NULL) - strtol(seconds + 23, NULL, 10), 0, 60);
    digest_hmac_pieces(KEY, strlen(KEY), pieces, 2, digest);
    hex_encode(digest, sizeof(digest), hex);
    (void)snprintf(signature, sizeof(signature), "\r\nx-redoubt-signature: v1=%s\r\n", hex);
    assert_non_null(strstr(request, signature));
    assert_non_null(strstr(request, "\r\n\r\n" EVENT));
    free(request);
    plain_answer(server, PLAIN_ANSWER("500", "", "hunter2"));
    assert_int_equal(call(ARN), ERR_INVALID_REQUEST);
    assert_int_equal(ask(ARN), ERR_INVALID_REQUEST);
    plain_answer(server, PLAIN_ANSWER("405", "", ""));
    assert_int_equal(ask(ARN), OK);
    expect_request(4, "OPTIONS / HTTP/1.1\r\n", "");
}

/* --- programs --- */

static void test_a_program(void **state) {
    const struct passwd *const me = getpwuid(geteuid());
    char user[64], script[512], out[128], text[256] = "";
    FILE *file;

    if (me == NULL) {
        skip_because("this user has no name");
        return;
    }
    (void)snprintf(user, sizeof(user), "%s", me->pw_uid == 0 ? "nobody" : me->pw_name);
    (void)snprintf(out, sizeof(out), "%s/out", folder);
    write_file(out, "", 0666);
    (void)snprintf(script, sizeof(script),
                   "#!/bin/sh\nid -un >%s\ncat >>%s\ngrep -q test %s && exit 3\nexit 0\n", out, out,
                   out);
    write_file(program_path, script, 0755);
    list("rotate", FUNCTION_PROGRAM, program_path);
    (void)snprintf(listed[0].user, sizeof(listed[0].user), "%s", user);
    begin();
    assert_int_equal(ask(ARN), OK);
    assert_int_equal(call(ARN), OK);
    file = fopen(out, "re");
    assert_non_null(file);
    assert_true(fread(text, 1, sizeof(text) - 1, file) > 0);
    (void)fclose(file);
    (void)snprintf(script, sizeof(script), "%s\n%s", user, EVENT);
    assert_string_equal(text, script);
    assert_int_equal(call_or_ask(ARN, "{\"Step\":\"testSecret\"}", NULL), ERR_INVALID_REQUEST);
    assert_string_equal(err.message, "failed with status 3");
    assert_int_equal(unlink(out), 0);
    assert_int_equal(unlink(program_path), 0);
    assert_int_equal(ask(ARN), ERR_ACCESS_DENIED);
    assert_int_equal(call(ARN), ERR_ACCESS_DENIED);
    list("gone", FUNCTION_PROGRAM, program_path);
    functions_free(functions);
    functions = NULL;
    refuse("cannot be run as");
}

/* --- time --- */

static void *cancel_soon(void *arg) {
    free(plain_request(server, 1));
    atomic_store((atomic_bool *)arg, true);
    return NULL;
}

static void test_time_and_cancelling(void **state) {
    atomic_bool is_cancelled = false;
    const time_t before = time(NULL);
    pthread_t thread;

    list("slow", FUNCTION_LAMBDA, url);
    list("quick", FUNCTION_LAMBDA, url);
    listed[1].timeout_s = 1;
    begin();
    assert_int_equal(pthread_create(&thread, NULL, cancel_soon, &is_cancelled), 0);
    assert_int_equal(call_or_ask("slow", EVENT, &is_cancelled), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "cancelled");
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(call("quick"), ERR_UNAVAILABLE);
    assert_duration((time(NULL) - before) * 1000, 1000, 20 * 1000);
}

/* --- questions of threads that must not wait --- */

static void count(struct function_probe *probe) {
    assert_int_equal(sem_post(probe->arg), 0);
}

enum { PROBES = 20 };

static void probe_all(struct function_probe *probes, const char *arn, sem_t *done) {
    for (size_t i = 0; i < PROBES; i++) {
        probes[i] = (struct function_probe){
            .name = {arn, "us-east-1", "123456789012"}, .done_cb = count, .arg = done};
        assert_int_equal(functions_probe(functions, &probes[i]), OK);
    }
}

static void expect_all(const struct function_probe *probes, sem_t *done, enum errc code) {
    for (size_t i = 0; i < PROBES; i++) {
        while (sem_wait(done) != 0) {
            assert_int_equal(errno, EINTR);
        }
    }
    for (size_t i = 0; i < PROBES; i++) {
        assert_int_equal(probes[i].code, code);
    }
}

static void test_probes(void **state) {
    struct function_probe probes[PROBES], other;
    char *request;
    sem_t done;

    assert_int_equal(sem_init(&done, 0, 0), 0);
    settings.lambda_endpoint = url;
    begin();
    probe_all(probes, ARN, &done);
    free(plain_request(server, 1)); /* it waits, and the others with it */
    plain_answer(server, PLAIN_ANSWER("404", "", ""));
    expect_all(probes, &done, ERR_ACCESS_DENIED);
    assert_in_range(server->n, 1, 2 + 1); /* one a thread, and what came too late for the first */
    plain_answer(server, PLAIN_ANSWER("204", "", ""));
    probe_all(probes, ARN, &done);
    expect_all(probes, &done, OK);
    probe_all(probes, "no name", &done);
    expect_all(probes, &done, ERR_ACCESS_DENIED);
    plain_answer(server, PLAIN_ANSWER("404", "", ""));
    probe_all(probes, "rotate", &done); /* the same function, which is known */
    expect_all(probes, &done, OK);
    other = (struct function_probe){
        .name = {ARN, "us-east-1", "210987654321"}, .done_cb = count, .arg = &done};
    assert_int_equal(functions_probe(functions, &other), OK); /* for somebody else it is not */
    assert_int_equal(sem_wait(&done), 0);
    assert_int_equal(other.code, ERR_ACCESS_DENIED);
    request = plain_request(server, server->n);
    assert_non_null(strstr(request, "DryRun"));
    free(request);
    (void)sem_destroy(&done);
}

static atomic_uint n_answered;

/* *arg: how many were answered before. */
static void note_turn(struct function_probe *probe) {
    *(atomic_uint *)probe->arg = atomic_fetch_add(&n_answered, 1);
}

/* Who has many functions that are slow does not keep others waiting for all of them. */
static void test_probes_of_several_accounts(void **state) {
    enum { SLOW = LIMIT_FUNCTION_PROBES_OF_ONE + 2 + 1 };
    struct function_probe *slow = calloc(SLOW, sizeof(*slow));
    char names[SLOW][16];
    atomic_uint turn = 0, any = 0;
    unsigned taken = 0;
    struct function_probe other = {
        .name = {ARN, "us-east-1", "210987654321"}, .done_cb = note_turn, .arg = &turn};

    assert_non_null(slow);
    settings.lambda_endpoint = url;
    begin();
    for (size_t i = 0; i < SLOW; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "slow:%zu", i);
        slow[i] = (struct function_probe){
            .name = {names[i], "us-east-1", "123456789012"}, .done_cb = note_turn, .arg = &any};
        taken += functions_probe(functions, &slow[i]) == OK ? 1 : 0;
    }
    assert_in_range(taken, LIMIT_FUNCTION_PROBES_OF_ONE, LIMIT_FUNCTION_PROBES_OF_ONE + 2);
    assert_int_equal(functions_probe(functions, &other), OK);
    plain_answer(server, PLAIN_ANSWER("204", "", ""));
    while (atomic_load(&n_answered) < taken + 1) {
        (void)usleep(1000);
    }
    assert_in_range(turn, 0, 20);
    free(slow);
}

/* Each is told exactly once, also of the end. */
static void test_probes_at_the_end(void **state) {
    struct function_probe probes[PROBES];
    const time_t before = time(NULL);
    sem_t done;

    assert_int_equal(sem_init(&done, 0, 0), 0);
    settings.lambda_endpoint = url;
    begin();
    probe_all(probes, ARN, &done);
    functions_free(functions);
    functions = NULL;
    expect_all(probes, &done, ERR_BUSY);
    assert_int_not_equal(sem_trywait(&done), 0);
    assert_duration((time(NULL) - before) * 1000, 0, 4000);
    (void)sem_destroy(&done);
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_SERVER(test_lambda),
        WITH_SERVER(test_a_container_of_one_function),
        WITH_SERVER(test_ends_of_a_lambda),
        WITH_SERVER(test_questions),
        WITH_SERVER(test_signed_for_aws),
        WITH_SERVER(test_the_closest_is_meant),
        WITH_SERVER(test_whose_secrets_it_is_for),
        WITH_SERVER(test_settings_that_are_none),
        WITH_SERVER(test_a_webhook),
        WITH_SERVER(test_a_program),
        WITH_SERVER(test_time_and_cancelling),
        WITH_SERVER(test_probes),
        WITH_SERVER(test_probes_of_several_accounts),
        WITH_SERVER(test_probes_at_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
