/* `redoubt node`, the whole of it but for the server: its offline verbs on a real data folder, its
 * online ones against a listener that answers as the test wants, and a node that joins through a
 * real TLS listener. What it prints goes to a file that the test reads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/http/http_server.h"
#include "api/protocol/admin_wire.h"
#include "api/status/node_report.h"
#include "base/local_socket.h"
#include "base/node_id.h"
#include "cluster/raft/bootstrap.h"
#include "crypto/tls/tls.h"
#include "server/command/command.h"
#include "server/config/members_file.h"
#include "server/config/node_identity.h"
#include "storage/engine/log_store.h"
#include "tests/unit/storage/scratch.h"
#include "tests/unit/support/saved_text.h"

#define TOKEN "abababababababababababababababababababababababababababababababab"

enum { PATH = SCRATCH_PATH + 64, OUTPUT = 64 * 1024 };

static char folder[SCRATCH_PATH];
static char config[PATH], data[PATH], output_path[PATH];
static char output[OUTPUT];
static char id_text[NODE_ID_TEXT + 1];
static uint64_t id;

static const char *in_folder(char out[PATH], const char *name) {
    (void)snprintf(out, PATH, "%s/%s", folder, name);
    return out;
}

static void write_config(const char *more) {
    FILE *file = fopen(config, "we");

    assert_non_null(file);
    (void)fprintf(file,
                  "[node]\nregion = us-east-1\ndata = data\n[api]\ncredentials = users\n[keys]\n"
                  "root_key = root.key\n[peer]\nlisten = 127.0.0.1:7501\nca = ca.pem\n"
                  "cert = node.pem\nkey = node.key\n%s",
                  more);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state) {
    scratch_make(folder);
    (void)in_folder(config, "redoubt.conf");
    (void)in_folder(data, "data");
    (void)in_folder(output_path, "output");
    write_config("[raft]\nlisten = 127.0.0.1:7601\n");
    return 0;
}

static int teardown(void **state) {
    scratch_remove(folder);
    return 0;
}

/* --- running it --- */

extern const struct command node_commands[], node_store_commands[];

static const struct command *find(const struct command *rows, const char *verb) {
    while (rows->words != NULL && strcmp(rows->words + strlen("node "), verb) != 0) {
        rows++;
    }
    return rows->words != NULL ? rows : find(node_store_commands, verb);
}

static int run(const char *verb, ...) {
    char *argv[16] = {NULL};
    int argc = 0;
    int saved = dup(STDOUT_FILENO);
    int fd = open(output_path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int status;
    ssize_t n;
    va_list args;

    va_start(args, verb);
    for (char *arg = va_arg(args, char *); arg != NULL; arg = va_arg(args, char *)) {
        argv[argc++] = arg;
    }
    va_end(args);
    argv[argc++] = (char *)(uintptr_t) "--config";
    argv[argc++] = config;
    (void)fflush(stdout);
    assert_true(saved >= 0 && fd >= 0 && dup2(fd, STDOUT_FILENO) >= 0);
    status = command_execute(find(node_commands, verb), argc, argv);
    (void)fflush(stdout);
    assert_true(dup2(saved, STDOUT_FILENO) >= 0);
    (void)close(saved);
    n = pread(fd, output, sizeof(output) - 1, 0);
    assert_true(n >= 0);
    output[n] = '\0';
    (void)close(fd);
    return status;
}

static void expect_said(const char *text) {
    if (strstr(output, text) == NULL) {
        fail_msg("expected '%s' in: %s", text, output);
    }
}

static void learn_id(void) {
    struct err err;

    assert_int_equal(run("id", NULL), EXIT_SUCCESS);
    (void)snprintf(id_text, sizeof(id_text), "%.*s", NODE_ID_TEXT, output);
    assert_true(node_id_read(id_text, &id));
    {
        uint64_t stored = 0;
        assert_int_equal(node_identity_load(data, &stored, &err), OK);
        assert_true(stored == id);
    }
}

static struct engine *open_store(void) {
    char path[PATH + 16];

    (void)snprintf(path, sizeof(path), "%s/store", data);
    return scratch_open(path);
}

static enum log_origin origin(void) {
    struct engine *engine = open_store();
    enum log_origin found = LOG_ORIGIN_NONE;
    struct err err;

    assert_int_equal(log_store_origin(engine, &found, &err), OK);
    engine_close(engine);
    return found;
}

/* --- offline --- */

static void test_id_stays(void **state) {
    char first[NODE_ID_TEXT + 1];

    learn_id();
    (void)snprintf(first, sizeof(first), "%s", id_text);
    learn_id();
    assert_string_equal(first, id_text);
}

static void test_bootstrap_alone(void **state) {
    learn_id();
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    expect_said(id_text);
    assert_int_equal(origin(), LOG_ORIGIN_FIRST);
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS); /* the first may have been cut short */
    assert_int_equal(origin(), LOG_ORIGIN_FIRST);
}

static void test_bootstrap_of_a_region_without_doors(void **state) {
    write_config("");
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    assert_int_equal(origin(), LOG_ORIGIN_FIRST);
}

static void test_bootstrap_of_three(void **state) {
    static const char others[] = "00000000000000aa=b:7600,b:7500;00000000000000bb=c:7600,c:7500";
    static const char *const bad[] = {
        others,                                       /* not this node */
        "00000000000000aa",                           /* no address */
        "xx=b:7600,b:7500", "00000000000000aa=b:7600" /* one listener */
    };
    char members[512];

    learn_id();
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(run("bootstrap", "--members", bad[i], NULL), EXIT_FAILURE);
    }
    (void)snprintf(members, sizeof(members), "%s;%s=elsewhere:1,elsewhere:2", others, id_text);
    assert_int_equal(run("bootstrap", "--members", members, NULL), EXIT_FAILURE);
    (void)snprintf(members, sizeof(members), "%s;%s=127.0.0.1:7601,127.0.0.1:7501", others,
                   id_text);
    assert_int_equal(run("bootstrap", "--members", members, NULL), EXIT_SUCCESS);
    assert_int_equal(origin(), LOG_ORIGIN_FIRST);
}

static void test_recover(void **state) {
    assert_int_equal(run("recover", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("recover", "--force-single", "yes", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("recover", "--force-single", "yes-i-lose-what-others-have", NULL),
                     EXIT_FAILURE); /* nothing to recover */
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    assert_int_equal(run("recover", "--force-single", "yes-i-lose-what-others-have", NULL),
                     EXIT_SUCCESS);
    assert_int_equal(origin(), LOG_ORIGIN_ALONE);
}

static void test_what_is_no_call(void **state) {
    assert_int_equal(run("promote", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("promote", "12", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("list", "--json", "maybe", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("list", "--nonsense", "yes", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("join", NULL), EXIT_WRONG_USAGE);
    assert_int_equal(run("list", NULL), EXIT_FAILURE); /* no server */
    assert_int_equal(run("token", "--lifetime", "0", NULL), EXIT_FAILURE);
}

/* --- a listener --- */

/* What the listener was asked last, and what it says. */
static struct {
    char method[8], path[64], body[4096];
    int status;
    char answer[OUTPUT];
    struct node_status group;
    char ca[PATH], ca_key[PATH];
    uint64_t peer_node;
    unsigned calls;
} listener;

static void note(const struct http_request *request) {
    (void)snprintf(listener.method, sizeof(listener.method), "%s", request->method);
    (void)snprintf(listener.path, sizeof(listener.path), "%.*s", (int)request->path_len,
                   request->target);
    (void)snprintf(listener.body, sizeof(listener.body), "%.*s", (int)request->body.len,
                   request->body.len > 0 ? (const char *)request->body.data : "");
    listener.calls++;
}

static void say(struct exchange *exchange, int status, const void *body, size_t len) {
    const struct http_response response = {
        .status = status, .content_type = "application/json", .body = body, .body_len = len};
    exchange_reply(exchange, &response);
}

static void handle_local(struct exchange *exchange, void *arg) {
    char answer[OUTPUT]; /* who has it may change the listener's at once */

    note(exchange_request(exchange));
    (void)snprintf(answer, sizeof(answer), "%s", listener.answer);
    say(exchange, listener.status, answer, strlen(answer));
}

static struct http_server *open_local_listener(void) {
    char address[PATH + 32];
    struct listener_options options = {
        .address = address, .body_max = 16384, .handler = handle_local};
    struct http_server *server = NULL;
    struct err err;

    (void)snprintf(address, sizeof(address), "unix:%s/admin.sock", data);
    (void)mkdir(data, 0700);
    assert_int_equal(http_server_new(1, &server, &err), OK);
    assert_int_equal(http_server_listen(server, &options, &err), OK);
    assert_int_equal(http_server_start(server, &err), OK);
    return server;
}

static void make_group(void) {
    listener.group = (struct node_status){.role = "leader",
                                          .id = 0xaa,
                                          .leader = 0xaa,
                                          .level = 3,
                                          .term = 9,
                                          .is_voter = true,
                                          .ready = true,
                                          .disk_free = UINT64_MAX,
                                          .n_members = 2};
    listener.group.members[0] =
        (struct node_member){.id = 0xaa,
                             .address = "first.example.org:7600,first.example"
                                        ".org:7500",
                             .is_voter = true,
                             .is_leader = true,
                             .is_self = true,
                             .is_live = true,
                             .match = 1234,
                             .level_max = 3};
    listener.group.members[1] = (struct node_member){.id = 0xbb,
                                                     .address = "b:1,b:2",
                                                     .is_installing = true,
                                                     .heard_ago_ms = UINT64_MAX,
                                                     .match = 7};
}

/* Writes the listener's group as a node of `region` reports it, followed by the members `more`. */
static void write_status(struct buf *out, const char *region, const char *more) {
    struct admin_status status;

    status = (struct admin_status){.status = listener.group};
    (void)snprintf(status.region, sizeof(status.region), "%s", region);
    buf_append_u8(out, '{');
    json_struct_write_members(out, &admin_status_json, &status);
    buf_append_str(out, more);
    buf_append_u8(out, '}');
}

static void answer_picture(void) {
    struct buf text;

    make_group();
    buf_init(&text, sizeof(listener.answer));
    write_status(&text, "us-east-1", "");
    (void)snprintf(listener.answer, sizeof(listener.answer), "%.*s", (int)text.len,
                   (const char *)text.data);
    listener.status = 200;
    buf_fini(&text);
}

static void test_list_and_status(void **state) {
    struct http_server *server = open_local_listener();

    answer_picture();
    assert_int_equal(run("list", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/members");
    expect_said("region us-east-1, level 3, as its leader sees it\n");
    expect_said("NODE              ROLE    STATE       HEARD  MATCH  LEVEL  ADDRESS\n");
    expect_said("00000000000000aa  leader  live        -      1234   3      first.example.org");
    expect_said("00000000000000bb  spare   installing  never  7      ?      b:1,b:2\n");
    assert_int_equal(run("list", "--json", NULL), EXIT_SUCCESS);
    expect_said(listener.answer);
    assert_int_equal(run("list", "--json", "yes", NULL), EXIT_SUCCESS);
    expect_said(listener.answer);
    assert_int_equal(run("status", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/status");
    expect_said("node           00000000000000aa (first.example.org)\nrole           leader\n");
    expect_said("disk free      not known\n");
    (void)snprintf(listener.answer, sizeof(listener.answer), "no JSON");
    assert_int_equal(run("status", NULL), EXIT_FAILURE);
    http_server_stop(server, 1000);
}

/* Another node's address is that node's word, and the region an answer's: neither may forge a row
 * or command the terminal. */
static void test_words_of_others(void **state) {
    struct http_server *server = open_local_listener();
    struct buf text;

    make_group();
    (void)snprintf(listener.group.members[1].address, sizeof(listener.group.members[1].address),
                   "%s", "b:1\x1b[2J\n00000000000000cc  voter,b:2");
    buf_init(&text, sizeof(listener.answer));
    write_status(&text, "us\x1b[31m\neast", "");
    (void)snprintf(listener.answer, sizeof(listener.answer), "%.*s", (int)text.len,
                   (const char *)text.data);
    listener.status = 200;
    buf_fini(&text);
    assert_int_equal(run("list", NULL), EXIT_SUCCESS);
    expect_said("region us\\u001b[31m\\u000aeast, level 3");
    expect_said("  b:1\\u001b[2J\\u000a00000000000000cc  voter,b:2\n");
    assert_int_equal(run("status", NULL), EXIT_SUCCESS);
    expect_said("region         us\\u001b[31m\\u000aeast\n");
    (void)snprintf(listener.answer, sizeof(listener.answer),
                   "{\"token\":\"" TOKEN "\",\"ca_sha256\":\"01\\u001b\\n\",\"expires_ms\":1}");
    assert_int_equal(run("token", NULL), EXIT_SUCCESS);
    expect_said("authority    01\\u001b\\u000a (sha256)\n");
    http_server_stop(server, 1000);
}

static void test_changes(void **state) {
    struct http_server *server = open_local_listener();

    (void)snprintf(listener.answer, sizeof(listener.answer), "{\"done\":true}");
    listener.status = 200;
    assert_int_equal(run("promote", "00000000000000bb", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.method, "POST");
    assert_string_equal(listener.path, "/v1/members/promote");
    assert_string_equal(listener.body, "{\"id\":\"00000000000000bb\"}");
    assert_int_equal(run("remove", "00000000000000bb", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/members/remove");
    expect_said("never start it again");
    assert_int_equal(run("transfer", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/members/transfer");
    assert_string_equal(listener.body, "{}");
    assert_int_equal(run("transfer", "00000000000000bb", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.body, "{\"id\":\"00000000000000bb\"}");
    assert_int_equal(run("raise-level", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/level/raise");
    (void)snprintf(listener.answer, sizeof(listener.answer),
                   "{\"error\":\"no_quorum\",\"reason\":\"too few would be left\"}");
    listener.status = 409;
    assert_int_equal(run("remove", "00000000000000bb", NULL), EXIT_FAILURE);
    http_server_stop(server, 1000);
}

static void test_token(void **state) {
    struct http_server *server = open_local_listener();

    (void)snprintf(listener.answer, sizeof(listener.answer),
                   "{\"token\":\"" TOKEN "\",\"ca_sha256\":\"0123\",\"expires_ms\":1}");
    listener.status = 200;
    assert_int_equal(run("token", "--life", "7d", "--json", "--learner", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.body, "{\"lifetime\":604800}");
    expect_said("{\"token\":\"" TOKEN "\",");
    assert_int_equal(run("token", "--lifetime", "90", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.body, "{\"lifetime\":90}");
    expect_said(TOKEN);
    expect_said("--token-file - --ca-sha256 0123 --address 127.0.0.1:7501\n");
    http_server_stop(server, 1000);
}

/* What needs the data for itself does not touch them while a server has them. */
static void test_offline_verbs_see_the_server(void **state) {
    struct http_server *server;

    learn_id();
    server = open_local_listener();
    answer_picture();
    assert_int_equal(run("bootstrap", NULL), EXIT_FAILURE);
    assert_int_equal(run("recover", "--force-single", "yes-i-lose-what-others-have", NULL),
                     EXIT_FAILURE);
    assert_int_equal(run("rebuild", NULL), EXIT_FAILURE);
    http_server_stop(server, 1000);
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
}

/* --- joining --- */

static void answer_join(struct exchange *exchange, const struct buf *body) {
    struct buf certificate, more, text;
    char request[4096], joiner[NODE_ID_TEXT + 1];
    struct err err;

    buf_init(&certificate, 16384);
    buf_init(&more, 32768);
    buf_init(&text, 65536);
    if (admin_text_read(body, "request", request, sizeof(request))) {
        assert_true(admin_text_read(body, "id", joiner, sizeof(joiner)));
        const struct tls_order order = {listener.ca, listener.ca_key, "us-east-1",
                                        .node = strtoull(joiner, NULL, 16)};
        assert_int_equal(
            tls_request_sign(&order, (const uint8_t *)request, strlen(request), &certificate, &err),
            OK);
        buf_append_str(&more, ",\"certificate\":\"");
        for (size_t i = 0; i < certificate.len; i++) {
            if (certificate.data[i] == '\n') {
                buf_append_str(&more, "\\n");
            } else {
                buf_append_u8(&more, certificate.data[i]);
            }
        }
        buf_append_str(&more, "\"");
    }
    buf_append_u8(&more, '\0');
    write_status(&text, "us-east-1", (const char *)more.data);
    say(exchange, 200, text.data, text.len);
    buf_fini(&certificate);
    buf_fini(&more);
    buf_fini(&text);
}

static void handle_peer(struct exchange *exchange, void *arg) {
    const struct http_request *request = exchange_request(exchange);
    char pem[16384];
    FILE *file;
    size_t n;

    note(request);
    listener.peer_node = exchange_peer_node(exchange);
    if (strcmp(listener.path, "/v1/ca") == 0) {
        file = fopen(listener.ca, "re");
        CHECK(file != NULL);
        n = fread(pem, 1, sizeof(pem), file);
        (void)fclose(file);
        say(exchange, 200, pem, n);
    } else if (listener.status != 200) {
        say(exchange, listener.status, listener.answer, strlen(listener.answer));
    } else {
        answer_join(exchange, &request->body);
    }
}

/* A member of the region with the certificate of node 0xaa. *ret_address: its peer listener. */
static struct http_server *open_peer_listener(char ret_address[64], struct tls_context **ret_tls) {
    char cert[PATH], key[PATH];
    struct tls_files files = {.ca_path = listener.ca, .cert_path = cert, .key_path = key};
    struct listener_options options = {.address = "127.0.0.1:0",
                                       .body_max = 1024 * 1024,
                                       .need_peer_region = true,
                                       .anonymous_body_max = 16384,
                                       .handler = handle_peer};
    struct http_server *server = NULL;
    struct err err;

    (void)in_folder(listener.ca, "their-ca.pem");
    (void)in_folder(listener.ca_key, "their-ca.key");
    (void)in_folder(cert, "their.pem");
    (void)in_folder(key, "their.key");
    assert_int_equal(tls_ca_create(listener.ca, listener.ca_key, &err), OK);
    assert_int_equal(
        tls_cert_create(listener.ca, listener.ca_key, "us-east-1", 0xaa, cert, key, &err), OK);
    assert_int_equal(tls_server_new_open(&files, ret_tls, &err), OK);
    options.tls = *ret_tls;
    assert_int_equal(http_server_new(1, &server, &err), OK);
    assert_int_equal(http_server_listen(server, &options, &err), OK);
    assert_int_equal(http_server_start(server, &err), OK);
    (void)snprintf(ret_address, 64, "127.0.0.1:%u", http_server_port(server, 0));
    make_group();
    listener.status = 200;
    listener.calls = 0;
    return server;
}

static void write_text(const char *name, const char *text) {
    char path[PATH];
    FILE *file = fopen(in_folder(path, name), "we");

    assert_non_null(file);
    (void)fprintf(file, "%s\n", text);
    assert_int_equal(fclose(file), 0);
}

static bool is_there(const char *name) {
    char path[PATH];

    return access(in_folder(path, name), F_OK) == 0;
}

static int join(const char *address, const char *fingerprint) {
    char token[PATH];

    return run("join", "--address", address, "--token-file", in_folder(token, "token"),
               "--ca-sha256", fingerprint, NULL);
}

static void expect_certificate(void) {
    char path[PATH];
    struct tls_name name;
    struct stat st;
    struct err err;

    assert_int_equal(tls_cert_name(in_folder(path, "node.pem"), &name, &err), OK);
    assert_string_equal(name.region, "us-east-1");
    assert_true(name.node == id);
    assert_int_equal(stat(in_folder(path, "node.key"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_false(is_there("node.key.joining") || is_there("node.pem.joining"));
}

static void expect_waiting(void) {
    struct members_file known;
    struct err err;

    assert_int_equal(origin(), LOG_ORIGIN_JOIN);
    assert_int_equal(members_file_read(data, &known, &err), OK);
    assert_int_equal(known.n, 2);
    assert_true(known.members[1].id == 0xbb);
    assert_string_equal(known.members[1].address, "b:1,b:2");
}

/* As an editor of Windows saves what it was shown. */
static void save_again(const char *name) {
    static char text[64 * 1024];
    char path[PATH];
    FILE *file = fopen(in_folder(path, name), "re");

    assert_non_null(file);
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    assert_true(save_text(path, text, SAVED_WITH_MARK, 0600));
}

static void test_join(void **state) {
    struct tls_context *tls = NULL;
    char address[64], fingerprint[65], path[PATH];
    struct http_server *server = open_peer_listener(address, &tls);
    struct err err;

    learn_id();
    assert_int_equal(tls_fingerprint(listener.ca, fingerprint, &err), OK);
    assert_true(save_text(in_folder(path, "token"), TOKEN "\n", SAVED_AS_UTF16, 0600));
    assert_int_equal(join(address, fingerprint), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/join");
    assert_non_null(strstr(listener.body, "\"token\":\"" TOKEN "\""));
    assert_non_null(strstr(listener.body, "\"address\":\"127.0.0.1:7601,127.0.0.1:7501\""));
    assert_non_null(strstr(listener.body, id_text));
    assert_true(listener.peer_node == 0);
    assert_null(strstr(output, TOKEN));
    expect_certificate();
    expect_waiting();
    /* Again: with the certificate that it has now. */
    save_again("ca.pem");
    save_again("node.pem");
    assert_int_equal(join(address, fingerprint), EXIT_SUCCESS);
    assert_true(listener.peer_node == id);
    assert_null(strstr(listener.body, "CERTIFICATE REQUEST"));
    expect_waiting();
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

static void test_join_refused(void **state) {
    struct tls_context *tls = NULL;
    char address[64], fingerprint[65];
    struct http_server *server = open_peer_listener(address, &tls);
    struct err err;

    learn_id();
    assert_int_equal(tls_fingerprint(listener.ca, fingerprint, &err), OK);
    write_text("token", "too short");
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_int_equal(listener.calls, 0);
    write_text("token", TOKEN);
    listener.status = 403;
    (void)snprintf(listener.answer, sizeof(listener.answer),
                   "{\"error\":\"denied\",\"reason\":\"The join token has expired.\"}");
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_false(is_there("node.pem") || is_there("node.key"));
    assert_int_equal(origin(), LOG_ORIGIN_NONE);
    listener.status = 200;
    assert_int_equal(join(address, fingerprint), EXIT_SUCCESS);
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

/* Somebody in between, with another authority: the token never leaves. */
static void test_join_with_the_wrong_authority(void **state) {
    struct tls_context *tls = NULL;
    char address[64], fingerprint[65];
    char ca[PATH], ca_key[PATH];
    struct http_server *server = open_peer_listener(address, &tls);
    struct err err;

    write_text("token", TOKEN);
    (void)in_folder(ca, "other-ca.pem");
    (void)in_folder(ca_key, "other-ca.key");
    assert_int_equal(tls_ca_create(ca, ca_key, &err), OK);
    assert_int_equal(tls_fingerprint(ca, fingerprint, &err), OK);
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_int_equal(listener.calls, 1); /* for the certificate */
    assert_false(is_there("ca.pem"));
    /* The right authority is here, and the other side is not of it. */
    (void)in_folder(ca_key, "ca.pem");
    assert_int_equal(rename(ca, ca_key), 0);
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_int_equal(listener.calls, 1);
    /* And a file that is not what the operator meant is not used. */
    assert_int_equal(tls_fingerprint(listener.ca, fingerprint, &err), OK);
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_int_equal(listener.calls, 1);
    assert_int_equal(origin(), LOG_ORIGIN_NONE);
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

static void test_who_has_lived_does_not_join(void **state) {
    struct tls_context *tls = NULL;
    char address[64], fingerprint[65];
    struct http_server *server = open_peer_listener(address, &tls);
    struct err err;

    write_text("token", TOKEN);
    assert_int_equal(tls_fingerprint(listener.ca, fingerprint, &err), OK);
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    assert_int_equal(join(address, fingerprint), EXIT_FAILURE);
    assert_int_equal(listener.calls, 0);
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

/* --- rebuilding --- */

static void make_own_certificate(void) {
    char cert[PATH], key[PATH], ca[PATH], pem[16384];
    struct err err;
    FILE *file = fopen(listener.ca, "re");
    size_t n;

    assert_int_equal(tls_cert_create(listener.ca, listener.ca_key, "us-east-1", id,
                                     in_folder(cert, "node.pem"), in_folder(key, "node.key"), &err),
                     OK);
    assert_non_null(file);
    n = fread(pem, 1, sizeof(pem), file);
    (void)fclose(file);
    file = fopen(in_folder(ca, "ca.pem"), "we");
    assert_non_null(file);
    assert_int_equal(fwrite(pem, 1, n, file), n);
    assert_int_equal(fclose(file), 0);
}

/* The next release reads the file that this one wrote. */
static void test_the_members_file_in_bytes(void **state) {
    static const char expected[] = ("00000000000000aa 127.0.0.1:1,[::1]:2\n"
                                    "fedcba9876543210 host.example:1,b:2,learner\n");
    struct node_status known = {
        .n_members = 2,
        .members = {{.id = 0xaa, .address = "127.0.0.1:1,[::1]:2"},
                    {.id = 0xfedcba9876543210, .address = "host.example:1,b:2,learner"}}};
    char path[PATH], text[256] = "";
    struct err err;
    FILE *file;

    learn_id(); /* makes the folder */
    assert_int_equal(members_file_write(data, &known, &err), OK);
    file = fopen(in_folder(path, "data/members"), "re");
    assert_non_null(file);
    assert_int_equal(fread(text, 1, sizeof(text) - 1, file), strlen(expected));
    assert_int_equal(fclose(file), 0);
    assert_string_equal(text, expected);
}

static void test_rebuild(void **state) {
    struct tls_context *tls = NULL;
    char address[64];
    struct http_server *server = open_peer_listener(address, &tls);
    struct node_status known = {.n_members = 3};
    struct err err;

    learn_id();
    assert_int_equal(run("rebuild", NULL), EXIT_FAILURE); /* no certificate */
    make_own_certificate();
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    /* Itself, one that is gone, one that answers. */
    known.members[0] = (struct node_member){.id = id, .address = "127.0.0.1:1,127.0.0.1:1,learner"};
    known.members[1] = (struct node_member){.id = 0xcc, .address = "127.0.0.1:1,127.0.0.1:1"};
    known.members[2] = (struct node_member){.id = 0xaa};
    (void)snprintf(known.members[2].address, sizeof(known.members[2].address), "127.0.0.1:1,%s",
                   address);
    assert_int_equal(members_file_write(data, &known, &err), OK);
    assert_int_equal(run("rebuild", NULL), EXIT_SUCCESS);
    assert_string_equal(listener.path, "/v1/rejoin");
    assert_true(listener.peer_node == id);
    assert_non_null(
        strstr(listener.body, "{\"address\":\"127.0.0.1:7601,127.0.0.1:7501,learner\""));
    assert_non_null(strstr(listener.body, "\"token\":\""));
    assert_false(is_there("data/rejoin")); /* it is in */
    expect_said("store.damaged-1");
    assert_true(is_there("data/store.damaged-1/CURRENT"));
    expect_waiting();
    /* Where it is said, and refused: the store is out of the way, and nothing begins. */
    listener.status = 403;
    (void)snprintf(listener.answer, sizeof(listener.answer), "{\"reason\":\"no member\"}");
    assert_int_equal(run("rebuild", "--address", address, NULL), EXIT_FAILURE);
    assert_true(is_there("data/store.damaged-2/CURRENT"));
    assert_false(is_there("data/store"));
    /* Not in the group any more: its token was tried, and is kept for the next time. */
    assert_string_equal(listener.path, "/v1/join");
    assert_true(is_there("data/rejoin"));
    listener.status = 200;
    assert_int_equal(run("rebuild", "--address", address, NULL), EXIT_SUCCESS);
    expect_waiting();
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

/* Who nobody can be asked for keeps what it has. */
static void test_rebuild_without_anybody(void **state) {
    struct tls_context *tls = NULL;
    char address[64];
    struct http_server *server = open_peer_listener(address, &tls);

    learn_id();
    make_own_certificate();
    assert_int_equal(run("bootstrap", NULL), EXIT_SUCCESS);
    assert_int_equal(run("rebuild", NULL), EXIT_FAILURE);
    assert_int_equal(listener.calls, 0);
    assert_int_equal(origin(), LOG_ORIGIN_FIRST);
    http_server_stop(server, 1000);
    tls_context_free(tls);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_id_stays),
        T(test_bootstrap_alone),
        T(test_bootstrap_of_a_region_without_doors),
        T(test_bootstrap_of_three),
        T(test_recover),
        T(test_what_is_no_call),
        T(test_list_and_status),
        T(test_words_of_others),
        T(test_changes),
        T(test_token),
        T(test_offline_verbs_see_the_server),
        T(test_join),
        T(test_join_refused),
        T(test_join_with_the_wrong_authority),
        T(test_who_has_lived_does_not_join),
        T(test_the_members_file_in_bytes),
        T(test_rebuild),
        T(test_rebuild_without_anybody),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    tls_global_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
