/* RenewCertificate and ReviveCertificate get a Renewal (support/inputs.proto). The target is both
 * the authority and the holder of the old key, so a changed certificate or request still verifies.
 *
 * A certificate that is issued must name the caller and nobody else. No request may make OpenSSL
 * ask the terminal for a passphrase. */
#include "api/admin/admin.h"
#include "api/status/overview.h"
#include "base/log.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"
#include "crypto/tls/tls_renewal.h"
#include "state/commands/valid.h"
#include "storage/open.h"
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/inputs.pb-c.h"
#include "tests/fuzz/support/mutator.h"

#include <jansson.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ui.h>
#include <stdlib.h>
#include <unistd.h>

#define PROOF_LABEL "Redoubt certificate renewal\n"

enum { SIGNATURE_MAX = 128, YEAR_S = 365 * 24 * 3600 };

const ProtobufCMessageDescriptor *const fuzz_input_type = &fuzz__renewal__descriptor;

static char folder[] = "/tmp/fuzz-renewal-XXXXXX";
static char ca_path[sizeof(folder) + 16], ca_key_path[sizeof(folder) + 16];
static EVP_PKEY *ca_key, *holder_key;
static struct engine *engine;
static const Fuzz__Renewal *renewal;
static size_t n_issued;

bool fuzz_has_reached_parser(void) {
    return n_issued > 0;
}

/* --- The functions that the linker puts in place of the product's --- */

static uint64_t member_id(void) {
    return renewal->is_stranger ? ~renewal->peer_node : renewal->peer_node;
}

void __wrap_node_status(const struct node *node, struct node_status *ret) {
    *ret = (struct node_status){.n_members = 1, .members = {{.id = member_id()}}};
}

bool __wrap_peer_regions_have_witness(struct peer_regions *regions, const char *name) {
    return renewal->is_from_witness;
}

/* The caller's region reports its members. */
enum errc __wrap_task_call(struct task *task, const struct task_call *spec, task_fn *then) {
    const struct overview_region report = {
        .leader = 1, .nodes = {{.id = member_id()}}, .n_nodes = 1};

    task->call = peer_call_new();
    CHECK(task->call != NULL);
    task->call->status = 200;
    json_struct_write(&task->call->response, &overview_region_json, &report);
    const enum errc code = then(task);

    peer_call_free(task->call);
    return code;
}

/* --- The authority --- */

static int refuse_prompt(UI *ui) {
    (void)fputs("OpenSSL asks the terminal for a passphrase\n", stderr);
    abort();
}

static void remove_authority(void) {
    (void)unlink(ca_path);
    (void)unlink(ca_key_path);
    (void)rmdir(folder);
}

static void set_up(void) {
    const struct engine_options options = {.path = "/fuzz", .in_memory = true};
    UI_METHOD *prompts = UI_create_method("fuzz");
    struct err err;

    log_setup(LOG_LEVEL_ERROR, "fuzz");
    CHECK(prompts != NULL && UI_method_set_opener(prompts, refuse_prompt) == 0);
    UI_set_default_method(prompts);
    CHECK(mkdtemp(folder) != NULL && atexit(remove_authority) == 0);
    (void)snprintf(ca_path, sizeof(ca_path), "%s/ca.pem", folder);
    (void)snprintf(ca_key_path, sizeof(ca_key_path), "%s/ca.key", folder);
    holder_key = EVP_EC_gen("P-256");
    CHECK(holder_key != NULL && tls_ca_create(ca_path, ca_key_path, &err) == OK &&
          tls_pem_read_key(ca_key_path, &ca_key, &err) == OK &&
          engine_open(&options, &engine, &err) == OK);
}

/* --- The request --- */

/* Returns PEM text, or NULL if `headers` is not UTF-8. `headers` may be NULL. */
static json_t *pem_of(const char *name, const char *headers, const uint8_t *der, size_t len) {
    BIO *out = BIO_new(BIO_s_mem());
    char *text = NULL;

    CHECK(out != NULL);
    (void)PEM_write_bio(out, name, headers != NULL ? headers : "", der, (long)len);
    const long text_len = BIO_get_mem_data(out, &text);
    json_t *pem = json_stringn(text_len > 0 ? text : "", text_len > 0 ? (size_t)text_len : 0);

    BIO_free(out);
    return pem;
}

/* Bytes that cannot be parsed or signed are sent as they are. */
static json_t *signed_certificate(void) {
    const ProtobufCBinaryData given = renewal->certificate;
    const uint8_t *at = given.data;
    X509 *cert = given.len > 0 ? d2i_X509(NULL, &at, (long)given.len) : NULL;
    uint8_t *der = NULL;
    const bool is_signed =
        cert != NULL && X509_set_pubkey(cert, holder_key) == 1 &&
        X509_gmtime_adj(X509_getm_notAfter(cert), renewal->is_revival ? -YEAR_S : YEAR_S) != NULL &&
        X509_sign(cert, ca_key, EVP_sha256()) > 0;
    const int len = is_signed ? i2d_X509(cert, &der) : 0;
    json_t *pem = pem_of(PEM_STRING_X509, renewal->certificate_headers, len > 0 ? der : given.data,
                         len > 0 ? (size_t)len : given.len);

    OPENSSL_free(der);
    X509_free(cert);
    return pem;
}

/* A request keeps its key as long as its own signature is valid. */
static json_t *signed_request(void) {
    const ProtobufCBinaryData given = renewal->request;
    const uint8_t *at = given.data;
    X509_REQ *request = given.len > 0 ? d2i_X509_REQ(NULL, &at, (long)given.len) : NULL;
    EVP_PKEY *key = request != NULL ? X509_REQ_get0_pubkey(request) : NULL;
    uint8_t *der = NULL;
    const bool is_signed = key != NULL && X509_REQ_verify(request, key) != 1 &&
                           X509_REQ_set_pubkey(request, holder_key) == 1 &&
                           X509_REQ_sign(request, holder_key, EVP_sha256()) > 0;
    const int len = is_signed ? i2d_X509_REQ(request, &der) : 0;
    json_t *pem = pem_of(PEM_STRING_X509_REQ, renewal->request_headers, len > 0 ? der : given.data,
                         len > 0 ? (size_t)len : given.len);

    OPENSSL_free(der);
    X509_REQ_free(request);
    return pem;
}

static json_t *proof_of(const json_t *request) {
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    uint8_t signature[SIGNATURE_MAX];
    char text[2 * SIGNATURE_MAX + 1];
    size_t len = sizeof(signature);

    CHECK(digest != NULL && EVP_DigestSignInit(digest, NULL, EVP_sha256(), NULL, holder_key) == 1 &&
          EVP_DigestSignUpdate(digest, PROOF_LABEL, strlen(PROOF_LABEL)) == 1 &&
          EVP_DigestSignUpdate(digest, json_string_value(request), json_string_length(request)) ==
              1 &&
          EVP_DigestSignFinal(digest, signature, &len) == 1);
    EVP_MD_CTX_free(digest);
    hex_encode(signature, len, text);
    return json_string(renewal->proof != NULL ? renewal->proof : text);
}

static void write_body(struct buf *out) {
    if (renewal->body.len > 0) {
        buf_append(out, renewal->body.data, renewal->body.len);
        return;
    }
    json_t *request = signed_request();
    json_t *members =
        json_pack("{s:o?, s:o?, s:o?, s:o?}", "certificate", signed_certificate(), "request",
                  request, "proof", proof_of(request), "hosts", json_string(renewal->hosts));
    char *text = json_dumps(members, JSON_COMPACT);

    CHECK(text != NULL);
    buf_append_str(out, text);
    free(text);
    json_decref(members);
    ERR_clear_error();
}

/* --- The operation --- */

static void check_issued(const struct task *task) {
    BIO *text =
        BIO_new_mem_buf(*shape_member(task->context->op->out, task->out, "certificate"), -1);
    X509 *cert = PEM_read_bio_X509(text, NULL, NULL, NULL);
    struct tls_name name;

    CHECK(cert != NULL);
    if (tls_name_of(cert, &name)) {
        CHECK(strcmp(name.region, renewal->is_revival ? renewal->region : renewal->peer_region) ==
              0);
        CHECK(renewal->is_revival ||
              (name.node == renewal->peer_node && name.is_witness == renewal->is_from_witness &&
               name.generation == renewal->peer_generation));
    } else {
        CHECK(!renewal->is_revival && !renewal->is_from_witness);
    }
    X509_free(cert);
    BIO_free(text);
    n_issued++;
}

static void run(const struct op *op, const struct buf *body, struct arena *arena) {
    const struct service service = {.region = renewal->region,
                                    .world = world_system(),
                                    .engine = engine,
                                    .peer_ca = ca_path,
                                    .peer_ca_key = ca_key_path,
                                    .tls_names = "secrets.example.com,192.0.2.1,[2001:db8::1]"};
    struct err err = {.code = OK};
    struct op_context context = {.op = op, .arena = arena, .err = &err};
    struct task task = {.service = &service,
                        .context = &context,
                        .view = view_new(engine),
                        .arena = arena,
                        .err = &err,
                        .in = arena_alloc(arena, op->in->size),
                        .out = arena_alloc(arena, op->out->size),
                        .via = VIA_PEER,
                        .peer_region = renewal->is_revival ? "" : renewal->peer_region,
                        .peer_node = renewal->is_revival ? 0 : renewal->peer_node,
                        .peer_generation = renewal->is_revival ? 0 : renewal->peer_generation};

    CHECK(task.view != NULL && task.in != NULL && task.out != NULL);
    if (shape_decode(op->in, body->data, body->len, &quotas_default, arena, task.in, &err) == OK) {
        const char **hosts = shape_member(op->in, task.in, "hosts");

        *hosts = *hosts != NULL ? *hosts : ""; /* the pipeline does this for every absent text */
        if (op->admin.check(&task) == OK && op->admin.run(&task) == OK) {
            check_issued(&task);
        }
    }
    view_free(task.view);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    AUTO(arena_fini) struct arena arena;
    AUTO(buf_fini) struct buf body;
    ProtobufCAllocator allocator = op_allocator(&arena);

    if (engine == NULL) {
        set_up();
    }
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    buf_init(&body, LIMIT_HTTP_BODY);
    renewal = fuzz__renewal__unpack(&allocator, size, data);
    /* Both names come from certificates that the listener has verified. */
    if (renewal != NULL && region_name_is_valid(renewal->region) &&
        (renewal->is_revival || region_name_is_valid(renewal->peer_region))) {
        write_body(&body);
        run(renewal->is_revival ? &op_admin_revive_certificate : &op_admin_renew_certificate, &body,
            &arena);
    }
    return 0;
}
