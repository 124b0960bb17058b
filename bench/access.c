/* What policies add to a request: DescribeSecret from its JSON to its reply, in a store in memory,
 * by the root of the account, and by a user whose 40 statements are all looked at before one allows
 * it; and the same where the policies are compiled for each request. Processor time. */
#include "api/access/authorize.h"
#include "api/access/policy_cache.h"
#include "base/quotas.h"
#include "storage/directory.h"
#include "storage/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ACCOUNT "111122223333"
#define REGION  "us-east-1"

enum { STATEMENTS = 40, DOCUMENT = 16384, REQUESTS = 100000, COMPILING = 2000 };

static double used_us(void) {
    struct timespec now;

    CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

/* Of the statements the last one alone is about the secret. */
static void write_document(char out[DOCUMENT]) {
    size_t len = (size_t)snprintf(out, DOCUMENT, "{\"Version\":\"2012-10-17\",\"Statement\":[");

    for (int i = STATEMENTS - 1; i >= 0; i--) {
        len += (size_t)snprintf(
            out + len, DOCUMENT - len,
            "{\"Effect\":\"Allow\",\"Action\":[\"secretsmanager:Describe*\",\"secretsmanager:Get*"
            "\"]"
            ",\"Resource\":\"arn:aws:secretsmanager:*:" ACCOUNT ":secret:%d/${aws:username}/*\","
            "\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":\"10.0.0.0/8\"}}}%s",
            i, i > 0 ? "," : "]}");
    }
    CHECK(len < DOCUMENT);
}

static void fill_store(struct engine *engine, char *document) {
    static char name[] = "0/ann/db";
    static char suffix[] = "AbCdEf";
    static char user_name[] = "ann";
    static char account[] = ACCOUNT;
    struct txn *txn = txn_new(engine);
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__InlinePolicy policy = REDOUBT__INLINE_POLICY__INIT;
    Redoubt__InlinePolicy *policies[] = {&policy};
    Redoubt__Permissions permissions = REDOUBT__PERMISSIONS__INIT;
    Redoubt__User user = REDOUBT__USER__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__Directory head = REDOUBT__DIRECTORY__INIT;

    CHECK(txn != NULL);
    secret.name = name;
    secret.suffix = suffix;
    secret.has_created_seq = true;
    secret.created_seq = 1;
    txn_put_secret(txn, ACCOUNT, &secret);
    policy.document = document;
    permissions.n_inline_policies = 1;
    permissions.inline_policies = policies;
    user.account = account;
    user.name = user_name;
    user.permissions = &permissions;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    entry.has_revision = head.has_revision = true;
    entry.revision = head.revision = 1;
    txn_put_directory_entry(txn, &entry);
    txn_put_directory(txn, &head);
    txn_commit(txn, 1);
    txn_free(txn);
}

/* All that a worker does for the request but HTTP and the signature. */
static void ask(struct engine *engine, struct policy_cache *cache, const struct caller *caller) {
    static const char body[] = "{\"SecretId\":\"0/ann/db\"}";
    static const struct op_origin origin = {.client = "10.1.2.3", .user_agent = "aws-cli/2"};
    const struct op *op = op_find(AWS_SECRETSMANAGER, "DescribeSecret");
    struct view *view = view_new(engine);
    struct err err = {.code = OK};
    struct arena arena;
    struct buf reply;
    struct op_context context = {.arena = &arena,
                                 .caller = caller,
                                 .origin = &origin,
                                 .policies = cache,
                                 .account = caller->account,
                                 .region = REGION,
                                 .signed_region = REGION,
                                 .view = view,
                                 .quotas = &quotas_default,
                                 .now_ms = INT64_C(1790000000000),
                                 .err = &err};
    void *in;
    void *out;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    buf_init(&reply, LIMIT_REPLY_BODY);
    in = arena_alloc(&arena, op->in->size);
    out = arena_alloc(&arena, op->out->size);
    CHECK(view != NULL && in != NULL && out != NULL);
    CHECK(shape_decode(op->in, (const uint8_t *)body, sizeof(body) - 1, &quotas_default, &arena, in,
                       &err) == OK);
    CHECK(authorize_operation(&context, op, in) == OK && op->read(&context, in, out) == OK);
    shape_encode(op->out, out, &reply);
    CHECK(!reply.failed);
    buf_fini(&reply);
    arena_fini(&arena);
    view_free(view);
}

static double ask_many(struct engine *engine, struct policy_cache *cache,
                       const struct caller *caller, int times) {
    double start = used_us();

    for (int i = 0; i < times; i++) {
        ask(engine, cache, caller);
    }
    return (used_us() - start) / times;
}

int main(void) {
    const struct caller root = {
        .kind = CALLER_ROOT, .account = ACCOUNT, .arn = "arn:aws:iam::" ACCOUNT ":root"};
    const struct caller ann = {.kind = CALLER_USER,
                               .account = ACCOUNT,
                               .arn = "arn:aws:iam::" ACCOUNT ":user/ann",
                               .name = "ann",
                               .entry = "user/" ACCOUNT "/ann"};
    const struct engine_options options = {.path = "/redoubt-access", .in_memory = true};
    struct policy_cache *cache = policy_cache_new();
    struct engine *engine;
    struct err err;
    static char document[DOCUMENT];

    CHECK(cache != NULL && engine_open(&options, &engine, &err) == OK);
    write_document(document);
    fill_store(engine, document);
    (void)ask_many(engine, cache, &ann, COMPILING); /* warm */
    (void)printf("DescribeSecret without HTTP: by the root %.1f us, by a user of %d statements "
                 "%.1f us; compiled each time %.0f us\n",
                 ask_many(engine, cache, &root, REQUESTS), STATEMENTS,
                 ask_many(engine, cache, &ann, REQUESTS), ask_many(engine, NULL, &ann, COMPILING));
    policy_cache_free(cache);
    engine_close(engine);
    return 0;
}
