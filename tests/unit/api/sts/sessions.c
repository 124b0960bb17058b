/* Who signs with an access key of the directory, and temporary credentials: a store in memory, the
 * real operations of STS, and whatever somebody might try with a token that is not his. */
#include "tests/unit/api/secretsmanager/ops_bench.h"

#include "api/access/authenticate.h"
#include "api/access/managed_policy.h"
#include "storage/directory.h"

#define ALICE    "arn:aws:iam::" BENCH_ACCOUNT ":user/staff/Alice"
#define DEPLOYER "arn:aws:iam::" BENCH_ACCOUNT ":role/Deployer"
#define KEY      "AKIAALICEALICEALICE2"
#define SECRET   "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
#define THEIRS   "arn:aws:iam::999999999999:policy/Readers"
#define INVALID  "The security token included in the request is invalid."

#define TRUSTS(who, more)                                                                          \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":"      \
    "\"" who "\"},\"Action\":[\"sts:AssumeRole\",\"sts:TagSession\"]" more "}}"
#define MAY(action, more)                                                                          \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"" action         \
    "\",\"Resource\":\"*\"" more "}}"
#define ONLY_READS                                                                                 \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":"                  \
    "\"secretsmanager:Get*\",\"Resource\":\"*\"}}"

/* protobuf-c has no const members. */
#define T(text) ((char *)(uintptr_t)(text))

static struct signing_cache *cache;

/* --- the directory --- */

static uint64_t revision_of(struct bench *bench, const char *name) {
    struct view *view = view_new(bench->engine);
    Redoubt__DirectoryEntry *entry = NULL;
    uint64_t revision;

    assert_int_equal(view_directory_entry(view, name, &entry), OK);
    revision = entry != NULL ? entry->revision : 0;
    redoubt__directory_entry__free_unpacked(entry, NULL);
    view_free(view);
    return revision;
}

/* Puts the entry (borrowed), or deletes that of the name, as IAM's operations do. */
static void change(struct bench *bench, const char *name, Redoubt__DirectoryEntry *entry) {
    Redoubt__DirectoryChange message = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected expected = REDOUBT__DIRECTORY_EXPECTED__INIT;
    Redoubt__DirectoryExpected *all[] = {&expected};
    char *names[] = {T(name)};
    Redoubt__Result *result;

    expected.name = names[0];
    expected.revision = revision_of(bench, name);
    expected.has_revision = expected.revision != 0;
    message.has_now_ms = true;
    message.now_ms = bench->now_ms;
    message.n_expected = 1;
    message.expected = all;
    message.n_puts = entry != NULL ? 1 : 0;
    message.puts = &entry;
    message.n_deletes = entry != NULL ? 0 : 1;
    message.deletes = names;
    result = bench_apply(bench, COMMAND_DIRECTORY_CHANGE, &message.base);
    assert_int_equal(result->code, OK);
    command_result_free(result);
}

/* `may`: the document of his only policy; NULL: he has none. */
static void put_user_who(struct bench *bench, const char *id, const char *may) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__User user = REDOUBT__USER__INIT;
    Redoubt__Tag team = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&team};
    Redoubt__Permissions permissions = REDOUBT__PERMISSIONS__INIT;
    Redoubt__InlinePolicy policy = REDOUBT__INLINE_POLICY__INIT;
    Redoubt__InlinePolicy *policies[] = {&policy};

    team.key = T("Team");
    team.value = T("red");
    user.account = T(BENCH_ACCOUNT);
    user.name = T("Alice");
    user.path = T("/staff/");
    user.id = T(id);
    user.tags = tags;
    user.n_tags = 1;
    policy.name = T("own");
    policy.document = T(may);
    permissions.n_inline_policies = may != NULL ? 1 : 0;
    permissions.inline_policies = policies;
    user.permissions = &permissions;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    change(bench, "user/" BENCH_ACCOUNT "/alice", &entry);
}

static void put_user(struct bench *bench, const char *id) {
    put_user_who(bench, id, NULL);
}

static void put_key(struct bench *bench, const char *user, bool active) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    struct secret secret;
    struct buf sealed;

    buf_init(&sealed, 1024);
    assert_true(secret_init_copy(&secret, SECRET, strlen(SECRET)));
    assert_int_equal(keyring_seal_own(bench->keyring, "access key", KEY, &secret, &sealed), OK);
    key.id = T(KEY);
    key.account = T(BENCH_ACCOUNT);
    key.user = T(user);
    key.has_active = true;
    key.active = active;
    key.has_secret = true;
    key.secret = (ProtobufCBinaryData){sealed.len, sealed.data};
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    change(bench, "access-key/" KEY, &entry);
    secret_fini(&secret);
    buf_fini(&sealed);
}

static void put_role(struct bench *bench, const char *name, const char *id, const char *trust) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__Role role = REDOUBT__ROLE__INIT;
    struct directory_name at;

    assert_true(directory_name(&at, DIRECTORY_ROLE, BENCH_ACCOUNT, name));
    role.account = T(BENCH_ACCOUNT);
    role.name = T(name);
    role.path = T("/");
    role.id = T(id);
    role.trust_policy = T(trust);
    role.has_max_session_seconds = true;
    role.max_session_seconds = 7200;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ROLE;
    entry.role = &role;
    change(bench, at.text, &entry);
}

static void put_policy(struct bench *bench, const char *account, const char *document) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__ManagedPolicy policy = REDOUBT__MANAGED_POLICY__INIT;
    Redoubt__PolicyVersion version = REDOUBT__POLICY_VERSION__INIT;
    Redoubt__PolicyVersion *versions[] = {&version};
    struct directory_name at;

    assert_true(directory_name(&at, DIRECTORY_POLICY, account, "Readers"));
    version.has_number = true;
    version.number = 3;
    version.document = T(document);
    policy.account = T(account);
    policy.name = T("Readers");
    policy.has_default_version = true;
    policy.default_version = 3;
    policy.versions = versions;
    policy.n_versions = 1;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_POLICY;
    entry.policy = &policy;
    change(bench, at.text, &entry);
}

static void put_session_key(struct bench *bench, uint32_t number, uint8_t byte) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__SessionKey key = REDOUBT__SESSION_KEY__INIT;
    struct secret secret;
    struct buf sealed;
    char digits[16];
    char name[32];

    (void)snprintf(digits, sizeof(digits), "%u", (unsigned)number);
    (void)snprintf(name, sizeof(name), "session-key/%s", digits);
    buf_init(&sealed, 1024);
    assert_true(secret_init(&secret, 32));
    memset(secret.data, byte, secret.len);
    assert_int_equal(keyring_seal_own(bench->keyring, "session key", digits, &secret, &sealed), OK);
    key.has_number = true;
    key.number = number;
    key.has_created_ms = true;
    key.created_ms = bench->now_ms;
    key.has_secret = true;
    key.secret = (ProtobufCBinaryData){sealed.len, sealed.data};
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY;
    entry.session_key = &key;
    change(bench, name, &entry);
    secret_fini(&secret);
    buf_fini(&sealed);
}

static int setup(void **state) {
    struct bench *bench;

    assert_int_equal(bench_setup(state), 0);
    bench = *state;
    bench->service = AWS_STS;
    cache = signing_cache_new();
    assert_non_null(cache);
    put_user(bench, "AIDAALICE");
    put_key(bench, "Alice", true);
    put_session_key(bench, 1, 7);
    return 0;
}

static int teardown(void **state) {
    signing_cache_free(cache);
    return bench_teardown(state);
}

/* --- who signs --- */

/* What a request was signed with, and who it is then; `caller` lives in the arena. */
struct found {
    struct arena arena;
    const struct caller *caller;
    uint8_t key[32];
};

static enum errc find(struct bench *bench, const char *id, const char *token, struct found *ret) {
    const struct signers signers = {
        .engine = bench->engine, .keyring = bench->keyring, .cache = cache};
    struct sigv4_claim claim;

    memset(&claim, 0, sizeof(claim));
    (void)snprintf(claim.access_key_id, sizeof(claim.access_key_id), "%s", id);
    (void)snprintf(claim.date, sizeof(claim.date), "20260115");
    (void)snprintf(claim.region, sizeof(claim.region), BENCH_REGION);
    (void)snprintf(claim.service, sizeof(claim.service), "sts");
    claim.security_token = token;
    claim.security_token_len = token != NULL ? strlen(token) : 0;
    arena_init(&ret->arena, LIMIT_REQUEST_ARENA);
    ret->caller = NULL;
    return signer_find(&signers, &claim, bench->now_ms, &ret->arena, &ret->caller, ret->key);
}

static enum errc look(struct bench *bench, const char *id, const char *token) {
    struct found found;
    enum errc code = find(bench, id, token, &found);

    arena_fini(&found.arena);
    return code;
}

static void assert_signs_with(const struct found *found, const char *text) {
    struct secret secret;
    uint8_t key[32];

    assert_true(secret_init_copy(&secret, text, strlen(text)));
    sigv4_signing_key(&secret, "20260115", BENCH_REGION, "sts", key);
    assert_memory_equal(found->key, key, sizeof(key));
    secret_fini(&secret);
}

static void test_users(void **state) {
    struct bench *bench = *state;

    for (int i = 0; i < 2; i++) { /* the second time from the cache */
        struct found found;
        assert_int_equal(find(bench, KEY, NULL, &found), OK);
        assert_int_equal(found.caller->kind, CALLER_USER);
        assert_string_equal(found.caller->arn, ALICE);
        assert_string_equal(found.caller->user_id, "AIDAALICE");
        assert_string_equal(found.caller->account, BENCH_ACCOUNT);
        assert_string_equal(found.caller->entry, "user/" BENCH_ACCOUNT "/alice");
        assert_int_equal(found.caller->n_tags, 1);
        assert_string_equal(found.caller->tags[0].value, "red");
        assert_false(found.caller->is_temporary);
        assert_signs_with(&found, SECRET);
        arena_fini(&found.arena);
    }
}

static void test_roots(void **state) {
    struct bench *bench = *state;
    struct found found;

    put_key(bench, NULL, true);
    assert_int_equal(find(bench, KEY, NULL, &found), OK);
    assert_int_equal(found.caller->kind, CALLER_ROOT);
    assert_string_equal(found.caller->arn, "arn:aws:iam::" BENCH_ACCOUNT ":root");
    assert_null(found.caller->entry);
    arena_fini(&found.arena);
}

/* A change of the directory holds from the next request on. */
static void test_nobody(void **state) {
    struct bench *bench = *state;

    assert_int_equal(look(bench, "AKIANOBODY", NULL), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, "", NULL), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, "../user", NULL), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, KEY, "a-token-that-is-none"), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, KEY, ""), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, KEY, NULL), OK);
    put_key(bench, "Alice", false);
    assert_int_equal(look(bench, KEY, NULL), ERR_UNRECOGNIZED_CLIENT);
    put_key(bench, "Alice", true);
    assert_int_equal(look(bench, KEY, NULL), OK);
    change(bench, "user/" BENCH_ACCOUNT "/alice", NULL);
    assert_int_equal(look(bench, KEY, NULL), ERR_UNRECOGNIZED_CLIENT);
}

static bool may_differ(struct bench *bench, const struct caller *caller) {
    struct view *view = view_new(bench->engine);
    bool answer = false;

    assert_int_equal(signer_may_differ(view, caller, &answer), OK);
    view_free(view);
    return answer;
}

/* Who waits for a newer state learns that his key may not be his there. */
static void test_later(void **state) {
    static const struct caller of_the_file = {.kind = CALLER_ROOT};
    struct bench *bench = *state;
    struct found found;

    assert_int_equal(find(bench, KEY, NULL, &found), OK);
    assert_false(may_differ(bench, found.caller));
    put_key(bench, "Alice", false);
    assert_true(may_differ(bench, found.caller));
    assert_false(may_differ(bench, &of_the_file));
    arena_fini(&found.arena);
}

/* --- sessions --- */

/* The next calls are Alice's, or of whom else the credentials are; `found` keeps the caller. */
static void become(struct bench *bench, const char *id, const char *token, struct found *found) {
    assert_int_equal(find(bench, id, token, found), OK);
    bench->caller = *found->caller;
}

static const char *credential(const json_t *reply, const char *member) {
    return text_of(json_object_get(reply, "Credentials"), member);
}

static enum errc look_with(struct bench *bench, const json_t *reply) {
    return look(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"));
}

static void test_own_session(void **state) {
    struct bench *bench = *state;
    struct found alice, session;
    json_t *reply;

    become(bench, KEY, NULL, &alice);
    reply = bench_ok(bench, "GetSessionToken", "{\"DurationSeconds\":900}");
    assert_int_equal(
        find(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session),
        OK);
    assert_signs_with(&session, credential(reply, "SecretAccessKey"));
    assert_string_equal(session.caller->arn, ALICE);
    assert_string_equal(session.caller->user_id, "AIDAALICE");
    assert_true(session.caller->is_temporary);
    assert_int_equal(session.caller->n_session_policies, 0);
    bench->caller = *session.caller;
    bench_refused(bench, "GetSessionToken", "{}", ERR_ACCESS_DENIED,
                  "Cannot call GetSessionToken with session credentials");
    bench->now_ms += 899 * 1000;
    assert_int_equal(look_with(bench, reply), OK);
    bench->now_ms += 1000;
    assert_int_equal(look_with(bench, reply), ERR_EXPIRED_TOKEN);
    arena_fini(&session.arena);
    arena_fini(&alice.arena);
    json_decref(reply);
}

/* One bit, one character less, another's: all the same, and nothing that tells which. */
static void test_tokens_of_others(void **state) {
    struct bench *bench = *state;
    struct found alice;
    json_t *mine, *yours;
    char *token;
    size_t len;

    become(bench, KEY, NULL, &alice);
    mine = bench_ok(bench, "GetSessionToken", "{}");
    yours = bench_ok(bench, "GetSessionToken", "{}");
    assert_string_not_equal(credential(mine, "AccessKeyId"), credential(yours, "AccessKeyId"));
    assert_int_equal(
        look(bench, credential(mine, "AccessKeyId"), credential(yours, "SessionToken")),
        ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, KEY, credential(mine, "SessionToken")), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look(bench, credential(mine, "AccessKeyId"), NULL), ERR_UNRECOGNIZED_CLIENT);
    token = strdup(credential(mine, "SessionToken"));
    assert_non_null(token);
    len = strlen(token);
    for (size_t i = 0; i < len; i++) {
        char kept = token[i];
        token[i] = kept == 'A' ? 'B' : 'A';
        assert_int_equal(look(bench, credential(mine, "AccessKeyId"), token),
                         ERR_UNRECOGNIZED_CLIENT);
        token[i] = kept;
    }
    for (; len > 0; len--) {
        token[len - 1] = '\0';
        assert_int_equal(look(bench, credential(mine, "AccessKeyId"), token),
                         ERR_UNRECOGNIZED_CLIENT);
    }
    free(token);
    json_decref(mine);
    json_decref(yours);
    arena_fini(&alice.arena);
}

/* The same name is not the same user. */
static void test_deleted_users(void **state) {
    struct bench *bench = *state;
    struct found alice;
    json_t *reply;

    become(bench, KEY, NULL, &alice);
    reply = bench_ok(bench, "GetSessionToken", "{}");
    assert_int_equal(look_with(bench, reply), OK);
    change(bench, "user/" BENCH_ACCOUNT "/alice", NULL);
    assert_int_equal(look_with(bench, reply), ERR_UNRECOGNIZED_CLIENT);
    put_user(bench, "AIDAANOTHERALICE");
    assert_int_equal(look_with(bench, reply), ERR_UNRECOGNIZED_CLIENT);
    put_user(bench, "AIDAALICE");
    assert_int_equal(look_with(bench, reply), OK);
    json_decref(reply);
    arena_fini(&alice.arena);
}

/* A new session key seals once it has come to every region; a token lives as long as its key. */
static void test_session_keys(void **state) {
    struct bench *bench = *state;
    struct found alice;
    json_t *first, *second;

    become(bench, KEY, NULL, &alice);
    bench->now_ms += 30 * BENCH_DAY_MS;
    put_session_key(bench, 2, 8);
    first = bench_ok(bench, "GetSessionToken", "{\"DurationSeconds\":129600}");
    bench->now_ms += LIMIT_SESSION_KEY_SETTLES_MS;
    second = bench_ok(bench, "GetSessionToken", "{\"DurationSeconds\":129600}");
    assert_int_equal(look_with(bench, first), OK);
    assert_int_equal(look_with(bench, second), OK);
    change(bench, "session-key/1", NULL);
    assert_int_equal(look_with(bench, first), ERR_UNRECOGNIZED_CLIENT);
    assert_int_equal(look_with(bench, second), OK);
    put_session_key(bench, 2, 9); /* another deployment's of the same number */
    assert_int_equal(look_with(bench, second), ERR_UNRECOGNIZED_CLIENT);
    change(bench, "session-key/2", NULL);
    bench_refused(bench, "GetSessionToken", "{}", ERR_UNAVAILABLE,
                  "This region has no key for session tokens yet. Try again.");
    json_decref(first);
    json_decref(second);
    arena_fini(&alice.arena);
}

/* --- roles --- */

#define ASSUME(role, more) "{\"RoleArn\":\"" role "\",\"RoleSessionName\":\"build-7\"" more "}"
#define DENIED(who, action, role)                                                                  \
    "User: " who " is not authorized to perform: " action " on resource: " role

static void test_roles(void **state) {
    struct bench *bench = *state;
    struct found alice, session;
    json_t *reply;

    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS(ALICE, ""));
    become(bench, KEY, NULL, &alice);
    reply = bench_ok(bench, "AssumeRole", ASSUME(DEPLOYER, ",\"DurationSeconds\":7200"));
    assert_member(
        reply, "AssumedRoleUser",
        "{\"AssumedRoleId\":\"AROADEPLOYER:build-7\",\"Arn\":\"arn:aws:sts::" BENCH_ACCOUNT
        ":assumed-role/Deployer/build-7\"}");
    assert_int_equal(
        find(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session),
        OK);
    assert_int_equal(session.caller->kind, CALLER_ROLE);
    assert_string_equal(session.caller->arn,
                        "arn:aws:sts::" BENCH_ACCOUNT ":assumed-role/Deployer/build-7");
    assert_string_equal(session.caller->user_id, "AROADEPLOYER:build-7");
    assert_string_equal(session.caller->entry, "role/" BENCH_ACCOUNT "/deployer");
    put_role(bench, "Deployer", "AROAANOTHER", TRUSTS(ALICE, ""));
    assert_int_equal(look_with(bench, reply), ERR_UNRECOGNIZED_CLIENT);
    arena_fini(&session.arena);
    arena_fini(&alice.arena);
    json_decref(reply);
}

/* Whom a role does not trust learns nothing of it, not even that it is there. */
static void test_untrusted(void **state) {
    struct bench *bench = *state;
    struct found alice;

    put_role(bench, "Deployer", "AROADEPLOYER",
             TRUSTS("arn:aws:iam::" BENCH_ACCOUNT ":user/bob", ""));
    put_role(bench, "Vendor", "AROAVENDOR",
             TRUSTS(ALICE, ",\"Condition\":{\"StringEquals\":{\"sts:ExternalId\":\"agreed\"}}"));
    bench_refused(bench, "AssumeRole", ASSUME(DEPLOYER, ""), ERR_ACCESS_DENIED,
                  "Roles may not be assumed by root accounts.");
    become(bench, KEY, NULL, &alice);
    bench_refused(bench, "AssumeRole", ASSUME(DEPLOYER, ""), ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:AssumeRole", DEPLOYER));
    bench_refused(bench, "AssumeRole", ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/None", ""),
                  ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:AssumeRole", "arn:aws:iam::" BENCH_ACCOUNT ":role/None"));
    bench_refused(bench, "AssumeRole", ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/Vendor", ""),
                  ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:AssumeRole", "arn:aws:iam::" BENCH_ACCOUNT ":role/Vendor"));
    bench_refused(
        bench, "AssumeRole",
        ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/Vendor", ",\"ExternalId\":\"Agreed\""),
        ERR_ACCESS_DENIED,
        DENIED(ALICE, "sts:AssumeRole", "arn:aws:iam::" BENCH_ACCOUNT ":role/Vendor"));
    bench_do(bench, "AssumeRole",
             ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/Vendor", ",\"ExternalId\":\"agreed\""));
    /* A role's ARN has its path and its case. */
    bench_refused(
        bench, "AssumeRole",
        ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/vendor", ",\"ExternalId\":\"agreed\""),
        ERR_ACCESS_DENIED,
        DENIED(ALICE, "sts:AssumeRole", "arn:aws:iam::" BENCH_ACCOUNT ":role/vendor"));
    arena_fini(&alice.arena);
}

/* A role that trusts an account leaves it to that account who may. No policy of a user opens a role
 * that does not trust him. */
static void test_trusted_account(void **state) {
    static const char may[] = "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\","
                              "\"Action\":\"sts:AssumeRole\",\"Resource\":\"" DEPLOYER "\"}}";
    struct bench *bench = *state;
    struct found alice;

    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS(BENCH_ACCOUNT, ""));
    become(bench, KEY, NULL, &alice);
    bench_refused(bench, "AssumeRole", ASSUME(DEPLOYER, ""), ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:AssumeRole", DEPLOYER));
    put_user_who(bench, "AIDAALICE", may);
    bench_do(bench, "AssumeRole", ASSUME(DEPLOYER, ""));
    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS("999999999999", ""));
    bench_refused(bench, "AssumeRole", ASSUME(DEPLOYER, ""), ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:AssumeRole", DEPLOYER));
    arena_fini(&alice.arena);
}

/* From role to role: an hour at most; transitive tags and the source identity go on. */
static void test_chain(void **state) {
    struct bench *bench = *state;
    struct found alice, first, second;
    json_t *reply;

    put_role(
        bench, "Deployer", "AROADEPLOYER",
        "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":"
        "\"" ALICE "\"},\"Action\":\"sts:*\"}}");
    put_role(bench, "Next", "AROANEXT", TRUSTS(DEPLOYER, ""));
    become(bench, KEY, NULL, &alice);
    bench_refused(bench, "AssumeRole",
                  ASSUME(DEPLOYER, ",\"Tags\":[{\"Key\":\"AWS:x\",\"Value\":\"\"}]"),
                  ERR_VALIDATION, "Tag keys beginning with aws: are reserved for system use.");
    bench_refused(bench, "AssumeRole", ASSUME(DEPLOYER, ",\"TransitiveTagKeys\":[\"Project\"]"),
                  ERR_VALIDATION,
                  "The specified transitive tag keys must be included in the requested tags.");
    reply = bench_ok(bench, "AssumeRole",
                     ASSUME(DEPLOYER, ",\"SourceIdentity\":\"alice\",\"TransitiveTagKeys\":"
                                      "[\"project\"],\"Tags\":[{\"Key\":\"Shift\",\"Value\":\"n\"},"
                                      "{\"Key\":\"Project\",\"Value\":\"x\"}]"));
    assert_member(reply, "SourceIdentity", "\"alice\"");
    become(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &first);
    json_decref(reply);
    assert_int_equal(first.caller->n_tags, 2);
    bench_refused(bench, "AssumeRole",
                  ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/Next", ",\"DurationSeconds\":3601"),
                  ERR_VALIDATION,
                  "The requested DurationSeconds exceeds the 1 hour session limit for roles "
                  "assumed by role chaining.");
    reply = bench_ok(bench, "AssumeRole", ASSUME("arn:aws:iam::" BENCH_ACCOUNT ":role/Next", ""));
    become(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &second);
    assert_int_equal(second.caller->n_tags, 1);
    assert_string_equal(second.caller->tags[0].key, "Project");
    assert_string_equal(second.caller->source_identity, "alice");
    json_decref(reply);
    arena_fini(&second.arena);
    arena_fini(&first.arena);
    arena_fini(&alice.arena);
}

/* A role says which tags may go on from it into others. */
static void test_transitive_tags(void **state) {
    struct bench *bench = *state;
    struct found alice;

    put_role(bench, "Deployer", "AROADEPLOYER",
             TRUSTS(ALICE, ",\"Condition\":{\"ForAllValues:StringEquals\":{"
                           "\"sts:TransitiveTagKeys\":\"project\"}}"));
    become(bench, KEY, NULL, &alice);
    for (int i = 0; i < 2; i++) {
        const char *body = i == 0
                               ? ASSUME(DEPLOYER, ",\"TransitiveTagKeys\":[\"project\"],\"Tags\":"
                                                  "[{\"Key\":\"project\",\"Value\":\"x\"}]")
                               : ASSUME(DEPLOYER, ",\"TransitiveTagKeys\":[\"admin\"],\"Tags\":"
                                                  "[{\"Key\":\"admin\",\"Value\":\"x\"}]");
        json_t *reply = NULL;
        assert_int_equal(bench_call(bench, "AssumeRole", body, &reply),
                         i == 0 ? OK : ERR_ACCESS_DENIED);
        json_decref(reply);
    }
    arena_fini(&alice.arena);
}

/* --- what narrows a session --- */

static void test_session_policies(void **state) {
    struct bench *bench = *state;
    struct found alice, session;
    json_t *reply;

    put_policy(bench, BENCH_ACCOUNT, ONLY_READS);
    put_policy(bench, "999999999999", ONLY_READS);
    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS(ALICE, ""));
    become(bench, KEY, NULL, &alice);
    bench_refused(
        bench, "AssumeRole", ASSUME(DEPLOYER, ",\"Policy\":\"{}\""), ERR_IAM_MALFORMED_POLICY,
        "Syntax errors in policy. Statement must be an object, or a list that is not empty.");
    bench_refused(bench, "AssumeRole",
                  ASSUME(DEPLOYER, ",\"PolicyArns\":[{\"arn\":\"arn:aws:iam::" BENCH_ACCOUNT
                                   ":policy/None\"}]"),
                  ERR_VALIDATION,
                  "The policy arn:aws:iam::" BENCH_ACCOUNT ":policy/None does not exist.");
    /* Whether another account has one, and what it says, is not to be found out by using it. */
    bench_refused(bench, "AssumeRole",
                  ASSUME(DEPLOYER, ",\"PolicyArns\":[{\"arn\":\"" THEIRS "\"}]"), ERR_VALIDATION,
                  "The policy " THEIRS " does not exist.");
    reply = bench_ok(bench, "AssumeRole",
                     ASSUME(DEPLOYER, ",\"PolicyArns\":[{\"arn\":\"arn:aws:iam::" BENCH_ACCOUNT
                                      ":policy/Readers\"}]"));
    assert_int_equal(
        find(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session),
        OK);
    assert_int_equal(session.caller->n_session_policies, 1);
    assert_string_equal(session.caller->session_policies[0], ONLY_READS);
    arena_fini(&session.arena);
    /* A policy that went leaves nothing allowed, and not everything. */
    change(bench, "policy/" BENCH_ACCOUNT "/readers", NULL);
    assert_int_equal(
        find(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session),
        OK);
    assert_int_equal(session.caller->n_session_policies, 1);
    assert_string_equal(session.caller->session_policies[0], MANAGED_POLICY_GONE);
    arena_fini(&session.arena);
    arena_fini(&alice.arena);
    json_decref(reply);
}

/* A token has to fit into a header. */
static void test_too_large(void **state) {
    struct bench *bench = *state;
    struct found alice;
    char body[8192];
    char blanks[4000];

    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS(ALICE, ""));
    become(bench, KEY, NULL, &alice);
    for (int room = 2000; room <= 3500; room += 1500) {
        json_t *reply = NULL;
        memset(blanks, ' ', sizeof(blanks));
        blanks[room] = '\0';
        (void)snprintf(body, sizeof(body),
                       ASSUME(DEPLOYER, ",\"Policy\":\"%s{\\\"Statement\\\":{\\\"Effect\\\":"
                                        "\\\"Allow\\\",\\\"Action\\\":\\\"*\\\",\\\"Resource\\\":"
                                        "\\\"*\\\"}}\""),
                       blanks);
        assert_int_equal(bench_call(bench, "AssumeRole", body, &reply),
                         room == 2000 ? OK : ERR_PACKED_POLICY);
        json_decref(reply);
    }
    arena_fini(&alice.arena);
}

static void test_federation(void **state) {
    struct bench *bench = *state;
    struct found alice, session;
    json_t *reply;

    put_role(bench, "Deployer", "AROADEPLOYER", TRUSTS(BENCH_ACCOUNT, ""));
    put_user_who(
        bench, "AIDAALICE",
        "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"sts:*\","
        "\"Resource\":\"*\"}}");
    become(bench, KEY, NULL, &alice);
    put_policy(bench, "999999999999", ONLY_READS);
    bench_refused(bench, "GetFederationToken",
                  "{\"Name\":\"guest\",\"PolicyArns\":[{\"arn\":\"" THEIRS "\"}]}", ERR_VALIDATION,
                  "The policy " THEIRS " does not exist.");
    reply = bench_ok(bench, "GetFederationToken", "{\"Name\":\"guest\"}");
    become(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session);
    assert_string_equal(session.caller->arn, "arn:aws:sts::" BENCH_ACCOUNT ":federated-user/guest");
    assert_string_equal(session.caller->session_policies[0], MANAGED_POLICY_GONE);
    bench_refused(
        bench, "AssumeRole", ASSUME(DEPLOYER, ""), ERR_ACCESS_DENIED,
        DENIED("arn:aws:sts::" BENCH_ACCOUNT ":federated-user/guest", "sts:AssumeRole", DEPLOYER));
    json_decref(reply);
    arena_fini(&session.arena);
    arena_fini(&alice.arena);
}

/* The tags of the request take the place of the user's, and are a permission of their own. */
static void test_federation_tags(void **state) {
    static const char body[] =
        "{\"Name\":\"guest\",\"Tags\":[{\"Key\":\"team\",\"Value\":\"blue\"}]}";
    struct bench *bench = *state;
    struct found alice, session;
    json_t *reply;

    put_user_who(bench, "AIDAALICE", MAY("sts:GetFederationToken", ""));
    become(bench, KEY, NULL, &alice);
    bench_refused(bench, "GetFederationToken", body, ERR_ACCESS_DENIED,
                  DENIED(ALICE, "sts:TagSession",
                         "arn:aws:sts::" BENCH_ACCOUNT
                         ":federated-user/guest") " because no identity-based policy allows the "
                                                  "sts:TagSession action");
    put_user_who(bench, "AIDAALICE",
                 MAY("sts:*", ",\"Condition\":{\"StringEqualsIfExists\":{\"aws:RequestTag/"
                              "team\":\"blue\"}}"));
    bench_refused(bench, "GetFederationToken",
                  "{\"Name\":\"guest\",\"Tags\":[{\"Key\":\"AWS:x\",\"Value\":\"\"}]}",
                  ERR_VALIDATION, "Tag keys beginning with aws: are reserved for system use.");
    reply = bench_ok(bench, "GetFederationToken", body);
    become(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session);
    assert_int_equal(session.caller->n_tags, 1);
    assert_string_equal(session.caller->tags[0].value, "blue");
    json_decref(reply);
    arena_fini(&session.arena);
    arena_fini(&alice.arena);
}

/* For an hour at most, and with what the session's policies allow. */
static void test_federation_of_root(void **state) {
    static const char secret[] = "{\"SecretId\":\"db\"}";
    struct bench *bench = *state;
    struct found session;
    json_t *reply = bench_ok(bench, "GetFederationToken",
                             "{\"Name\":\"guest\",\"PolicyArns\":[{\"arn\":\"arn:aws:iam::aws:"
                             "policy/ReadOnlyAccess\"}]}");

    bench_do(bench, "CreateSecret", CREATE("db", 1, VALUE("x")));
    become(bench, credential(reply, "AccessKeyId"), credential(reply, "SessionToken"), &session);
    assert_int_equal(session.caller->expires_ms / 1000, bench->now_ms / 1000 + 3600);
    assert_string_equal(session.caller->arn, "arn:aws:sts::" BENCH_ACCOUNT ":federated-user/guest");
    bench_do(bench, "DescribeSecret", secret);
    assert_int_equal(bench_call(bench, "DeleteSecret", secret, &reply), ERR_ACCESS_DENIED);
    json_decref(reply);
    arena_fini(&session.arena);
}

static void test_access_key_info(void **state) {
    struct bench *bench = *state;
    json_t *reply = bench_ok(bench, "GetAccessKeyInfo", "{\"AccessKeyId\":\"" KEY "\"}");

    assert_member(reply, "Account", "\"" BENCH_ACCOUNT "\"");
    json_decref(reply);
    bench->caller.account = "999999999999";
    bench_refused(bench, "GetAccessKeyInfo", "{\"AccessKeyId\":\"" KEY "\"}", ERR_VALIDATION,
                  "The access key " KEY " does not belong to this account.");
    bench_refused(bench, "GetAccessKeyInfo", "{\"AccessKeyId\":\"AKIAAAAAAAAAAAAAAAA2\"}",
                  ERR_VALIDATION,
                  "The access key AKIAAAAAAAAAAAAAAAA2 does not belong to this account.");
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_users),           TEST(test_roots),
        TEST(test_nobody),          TEST(test_later),
        TEST(test_own_session),     TEST(test_tokens_of_others),
        TEST(test_deleted_users),   TEST(test_session_keys),
        TEST(test_roles),           TEST(test_untrusted),
        TEST(test_trusted_account), TEST(test_chain),
        TEST(test_transitive_tags), TEST(test_session_policies),
        TEST(test_too_large),       TEST(test_federation),
        TEST(test_federation_tags), TEST(test_federation_of_root),
        TEST(test_access_key_info),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
