/* The operations of KMS, over a real store and state machine: who may do what to which key in which
 * state, what a ciphertext is bound to, and secrets under keys that come and go
 * (docs/reference/aws.md 5). Texts are the service's, as its clients report them. */
#include "tests/unit/api/secretsmanager/ops_bench.h"

#include "api/access/access_target.h"
#include "api/kms/op_kms_regions.h"
#include "crypto/tls/tls.h"
#include "storage/groups/groups.h"

#define ARN        "arn:aws:kms:" BENCH_REGION ":" BENCH_ACCOUNT ":"
#define NOBODYS    "11111111-2222-4333-8444-555555555555"
#define KEY(rest)  "{\"KeyId\":\"%s\"" rest "}"
#define PLAIN      "c2VjcmV0" /* "secret" */
#define CONTEXT(c) ",\"EncryptionContext\":{" c "}"
#define ENCRYPTION                                                                                 \
    "Secrets Manager can't encrypt the protected secret text using the provided KMS key."
#define DECRYPTION                                                                                 \
    "Secrets Manager can't decrypt the protected secret text using the provided KMS key."

/* `text` in the place of the first %s. A few results live at a time. */
static const char *fill(const char *form, const char *text) {
    static char buffers[8][16384];
    static unsigned turn;
    char *out = buffers[turn++ % 8];
    const char *at = strstr(form, "%s");

    assert_non_null(at);
    assert_true((size_t)snprintf(out, sizeof(buffers[0]), "%.*s%s%s", (int)(at - form), form, text,
                                 at + 2) < sizeof(buffers[0]));
    return out;
}

/* The id of a new key. One buffer for each of a few keys. */
static const char *new_key(struct bench *bench, const char *body) {
    static char ids[8][UUID_TEXT];
    static unsigned turn;
    char *id = ids[turn++ % 8];
    json_t *reply = bench_ok(bench, "CreateKey", body);

    (void)snprintf(id, UUID_TEXT, "%s", text_of(json_object_get(reply, "KeyMetadata"), "KeyId"));
    json_decref(reply);
    return id;
}

static void refuse_key(struct bench *bench, const char *name, const char *key, enum errc code,
                       const char *sentence) {
    bench_refused(bench, name, fill(KEY(""), key), code, fill(sentence, key));
}

static const char *state_of(struct bench *bench, const char *key) {
    static char state[32];
    json_t *reply = bench_ok(bench, "DescribeKey", fill(KEY(""), key));

    (void)snprintf(state, sizeof(state), "%s",
                   text_of(json_object_get(reply, "KeyMetadata"), "KeyState"));
    json_decref(reply);
    return state;
}

/* The member of a reply; one buffer. */
static const char *keep(json_t *reply, const char *member) {
    static char text[16384];

    (void)snprintf(text, sizeof(text), "%s", text_of(reply, member));
    json_decref(reply);
    return text;
}

/* --- keys --- */

static void a_key_is_described(void **state) {
    struct bench *bench = *state;
    json_t *reply = bench_ok(
        bench, "CreateKey",
        "{\"Description\":\"mine\",\"Tags\":[{\"TagKey\":\"a\",\"TagValue\":\"\"}],"
        "\"KeyUsage\":\"ENCRYPT_DECRYPT\",\"CustomerMasterKeySpec\":\"SYMMETRIC_DEFAULT\"}");
    json_t *key = json_object_get(reply, "KeyMetadata");
    json_t *again;

    assert_members(key, "AWSAccountId KeyId Arn CreationDate Enabled Description KeyUsage KeyState "
                        "Origin KeyManager CustomerMasterKeySpec KeySpec EncryptionAlgorithms "
                        "MultiRegion CurrentKeyMaterialId");
    assert_string_equal(text_of(key, "Arn"), fill(ARN "key/%s", text_of(key, "KeyId")));
    assert_member(key, "CreationDate", "1700000000.123");
    assert_member(key, "Description", "\"mine\"");
    assert_member(key, "KeyManager", "\"CUSTOMER\"");
    assert_member(key, "EncryptionAlgorithms", "[\"SYMMETRIC_DEFAULT\"]");
    bench->now_ms += 5000;
    again = bench_ok(bench, "DescribeKey", fill(KEY(""), text_of(key, "Arn")));
    assert_true(json_equal(reply, again));
    json_decref(again);
    bench_do(bench, "UpdateKeyDescription",
             fill(KEY(",\"Description\":\"\""), text_of(key, "KeyId")));
    again = bench_ok(bench, "DescribeKey", fill(KEY(""), text_of(key, "KeyId")));
    assert_member(json_object_get(again, "KeyMetadata"), "Description", "\"\"");
    json_decref(again);
    json_decref(reply);
}

static void other_kinds_of_keys_are_refused(void **state) {
    struct bench *bench = *state;
    static const struct {
        const char *body;
        enum errc code;
        const char *sentence;
    } rows[] = {
        {"{\"KeySpec\":\"RSA_2048\",\"KeyUsage\":\"SIGN_VERIFY\"}", ERR_KMS_UNSUPPORTED,
         "Only keys of the spec SYMMETRIC_DEFAULT are supported here."},
        {"{\"KeyUsage\":\"SIGN_VERIFY\"}", ERR_VALIDATION,
         "KeyUsage SIGN_VERIFY is not compatible with KeySpec SYMMETRIC_DEFAULT"},
        {"{\"Origin\":\"EXTERNAL\"}", ERR_KMS_UNSUPPORTED,
         "Only keys of the origin AWS_KMS are supported here."},
        {"{\"KeySpec\":\"SYMMETRIC_DEFAULT\",\"CustomerMasterKeySpec\":\"SYMMETRIC_DEFAULT\"}",
         ERR_VALIDATION, "You can't specify both KeySpec and CustomerMasterKeySpec."},
    };
    json_t *reply;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bench_refused(bench, "CreateKey", rows[i].body, rows[i].code, rows[i].sentence);
    }
    reply = bench_ok(bench, "ListKeys", "{}");
    assert_member(reply, "Keys", "[]");
    json_decref(reply);
}

static void which_key_is_meant(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    static const struct {
        const char *text;
        enum errc code;
        const char *sentence;
    } rows[] = {
        {"fake", ERR_KMS_NOT_FOUND, "Invalid keyId 'fake'"},
        {NOBODYS, ERR_KMS_NOT_FOUND, "Key '" ARN "key/" NOBODYS "' does not exist"},
        {ARN "key/" NOBODYS, ERR_KMS_NOT_FOUND, "Key '" ARN "key/" NOBODYS "' does not exist"},
        {"alias/none", ERR_KMS_NOT_FOUND, "Alias " ARN "alias/none is not found."},
        {"arn:aws:kms:us-east-1:" BENCH_ACCOUNT ":key/" NOBODYS, ERR_KMS_NOT_FOUND,
         "Invalid arn us-east-1"},
        {"arn:aws:s3:::bucket", ERR_KMS_NOT_FOUND, "Invalid arn arn:aws:s3:::bucket"},
        {"arn:aws:kms:" BENCH_REGION ":999999999999:key/" NOBODYS, ERR_ACCESS_DENIED,
         "User: arn:aws:iam::" BENCH_ACCOUNT ":root is not authorized to perform: kms:DescribeKey "
         "on this resource because the resource does not exist in this Region, no resource-based "
         "policies allow access, or a resource-based policy explicitly denies access"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bench_refused(bench, "DescribeKey", fill(KEY(""), rows[i].text), rows[i].code,
                      rows[i].sentence);
    }
    bench_do(bench, "CreateAlias",
             fill("{\"AliasName\":\"alias/mine\",\"TargetKeyId\":\"%s\"}", key));
    assert_string_equal(state_of(bench, "alias/mine"), "Enabled");
    assert_string_equal(state_of(bench, ARN "alias/mine"), "Enabled");
    bench_refused(bench, "GetKeyPolicy", "{\"KeyId\":\"alias/mine\"}", ERR_KMS_INVALID_ARN,
                  "Key Aliases are not supported for this operation.");
}

static void aliases(void **state) {
    struct bench *bench = *state;
    const char *one = new_key(bench, "{}");
    const char *two = new_key(bench, "{}");
    json_t *reply;

    bench_refused(bench, "CreateAlias",
                  fill("{\"AliasName\":\"mine\",\"TargetKeyId\":\"%s\"}", one), ERR_VALIDATION,
                  "Alias must start with the prefix \"alias/\". Please see "
                  "https://docs.aws.amazon.com/kms/latest/developerguide/kms-alias.html");
    assert_int_equal(
        bench_call(bench, "CreateAlias",
                   fill("{\"AliasName\":\"alias/aws/mine\",\"TargetKeyId\":\"%s\"}", one), &reply),
        ERR_ACCESS_DENIED);
    bench_do(bench, "CreateAlias", fill("{\"AliasName\":\"alias/b\",\"TargetKeyId\":\"%s\"}", one));
    bench_do(bench, "CreateAlias", fill("{\"AliasName\":\"alias/a\",\"TargetKeyId\":\"%s\"}", two));
    bench_refused(bench, "CreateAlias",
                  fill("{\"AliasName\":\"alias/b\",\"TargetKeyId\":\"%s\"}", two),
                  ERR_KMS_ALREADY_EXISTS, "An alias with the name " ARN "alias/b already exists");
    reply = bench_ok(bench, "ListAliases", fill("{\"KeyId\":\"%s\"}", one));
    assert_int_equal(json_array_size(json_object_get(reply, "Aliases")), 1);
    assert_member(json_array_get(json_object_get(reply, "Aliases"), 0), "AliasArn",
                  "\"" ARN "alias/b\"");
    json_decref(reply);
    bench_do(bench, "UpdateAlias", fill("{\"AliasName\":\"alias/b\",\"TargetKeyId\":\"%s\"}", two));
    reply = bench_ok(bench, "ListAliases", fill("{\"KeyId\":\"%s\",\"Limit\":1}", two));
    assert_member(json_array_get(json_object_get(reply, "Aliases"), 0), "AliasName", "\"alias/a\"");
    assert_member(reply, "Truncated", "true");
    reply = bench_ok(
        bench, "ListAliases",
        fill(fill("{\"KeyId\":\"%s\",\"Marker\":\"%s\"}", two), keep(reply, "NextMarker")));
    assert_member(json_array_get(json_object_get(reply, "Aliases"), 0), "AliasName", "\"alias/b\"");
    assert_member(reply, "Truncated", "false");
    json_decref(reply);
    bench_do(bench, "DeleteAlias", "{\"AliasName\":\"alias/b\"}");
    bench_refused(bench, "DeleteAlias", "{\"AliasName\":\"alias/b\"}", ERR_KMS_NOT_FOUND,
                  "Alias " ARN "alias/b is not found.");
    bench_refused(bench, "UpdateAlias",
                  fill("{\"AliasName\":\"alias/b\",\"TargetKeyId\":\"%s\"}", one),
                  ERR_KMS_NOT_FOUND, "Alias " ARN "alias/b is not found.");
}

static void lists_go_on_at_their_marker(void **state) {
    struct bench *bench = *state;
    char marker[2048] = "";
    unsigned seen = 0;
    unsigned pages = 0;

    for (int i = 0; i < 7; i++) {
        (void)new_key(bench, "{}");
    }
    do {
        json_t *reply = bench_ok(bench, "ListKeys",
                                 pages == 0 ? "{\"Limit\":3}"
                                            : fill("{\"Limit\":3,\"Marker\":\"%s\"}", marker));
        seen += (unsigned)json_array_size(json_object_get(reply, "Keys"));
        pages++;
        marker[0] = '\0';
        if (json_is_true(json_object_get(reply, "Truncated"))) {
            (void)snprintf(marker, sizeof(marker), "%s", text_of(reply, "NextMarker"));
        }
        json_decref(reply);
    } while (marker[0] != '\0');
    assert_int_equal(seen, 7);
    assert_int_equal(pages, 3);
    bench_refused(bench, "ListKeys", "{\"Marker\":\"nonsense\"}", ERR_KMS_INVALID_MARKER,
                  "The marker is not valid.");
}

/* --- states --- */

static void a_disabled_key_is_not_used(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    char ciphertext[8192];

    (void)snprintf(ciphertext, sizeof(ciphertext), "{\"CiphertextBlob\":\"%s\"}",
                   keep(bench_ok(bench, "Encrypt", fill(KEY(",\"Plaintext\":\"" PLAIN "\""), key)),
                        "CiphertextBlob"));
    bench_do(bench, "DisableKey", fill(KEY(""), key));
    assert_string_equal(state_of(bench, key), "Disabled");
    bench_refused(bench, "Decrypt", ciphertext, ERR_KMS_DISABLED,
                  fill(ARN "key/%s is disabled.", key));
    bench_refused(bench, "GenerateDataKey", fill(KEY(",\"KeySpec\":\"AES_256\""), key),
                  ERR_KMS_DISABLED, fill(ARN "key/%s is disabled.", key));
    refuse_key(bench, "RotateKeyOnDemand", key, ERR_KMS_DISABLED, ARN "key/%s is disabled.");
    refuse_key(bench, "EnableKeyRotation", key, ERR_KMS_DISABLED, ARN "key/%s is disabled.");
    bench_do(bench, "EnableKey", fill(KEY(""), key));
    assert_string_equal(keep(bench_ok(bench, "Decrypt", ciphertext), "Plaintext"), PLAIN);
}

static void a_deletion_waits_and_can_be_cancelled(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    json_t *reply;

    refuse_key(bench, "CancelKeyDeletion", key, ERR_KMS_INVALID_STATE,
               ARN "key/%s is not pending deletion.");
    bench_refused(bench, "ScheduleKeyDeletion", fill(KEY(",\"PendingWindowInDays\":6"), key),
                  ERR_VALIDATION, "PendingWindowInDays must be between 7 and 30 (inclusive).");
    reply = bench_ok(bench, "ScheduleKeyDeletion", fill(KEY(",\"PendingWindowInDays\":7"), key));
    assert_member(reply, "KeyState", "\"PendingDeletion\"");
    assert_true(number_of(reply, "DeletionDate") ==
                (double)(bench->now_ms + 7 * BENCH_DAY_MS) / 1000);
    json_decref(reply);
    reply = bench_ok(bench, "DescribeKey", fill(KEY(""), key));
    assert_member(json_object_get(reply, "KeyMetadata"), "Enabled", "false");
    assert_non_null(json_object_get(json_object_get(reply, "KeyMetadata"), "DeletionDate"));
    json_decref(reply);
    for (size_t i = 0; i < 5; i++) {
        static const char *const changes[] = {"ScheduleKeyDeletion", "EnableKey", "DisableKey",
                                              "RotateKeyOnDemand", "DisableKeyRotation"};
        refuse_key(bench, changes[i], key, ERR_KMS_INVALID_STATE,
                   ARN "key/%s is pending deletion.");
    }
    bench_refused(bench, "Encrypt", fill(KEY(",\"Plaintext\":\"" PLAIN "\""), key),
                  ERR_KMS_INVALID_STATE, fill(ARN "key/%s is pending deletion.", key));
    bench_refused(bench, "CreateAlias",
                  fill("{\"AliasName\":\"alias/late\",\"TargetKeyId\":\"%s\"}", key),
                  ERR_KMS_INVALID_STATE, fill(ARN "key/%s is pending deletion.", key));
    bench_do(bench, "CancelKeyDeletion", fill(KEY(""), key));
    assert_string_equal(state_of(bench, key), "Disabled");
}

/* --- messages --- */

static void a_ciphertext_opens_in_its_context_only(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    const char *other = new_key(bench, "{}");
    char sealed[8192];
    json_t *reply =
        bench_ok(bench, "Encrypt",
                 fill(KEY(",\"Plaintext\":\"" PLAIN "\"" CONTEXT("\"a\":\"1\",\"b\":\"2\"")), key));

    assert_member(reply, "KeyId", fill("\"" ARN "key/%s\"", key));
    (void)snprintf(sealed, sizeof(sealed), "%s", keep(reply, "CiphertextBlob"));
#define OPEN(rest) fill("{\"CiphertextBlob\":\"%s\"" rest "}", sealed)
    reply = bench_ok(bench, "Decrypt", OPEN(CONTEXT("\"b\":\"2\",\"a\":\"1\"")));
    assert_member(reply, "KeyId", fill("\"" ARN "key/%s\"", key));
    assert_member(reply, "Plaintext", "\"" PLAIN "\"");
    json_decref(reply);
    bench_refused(bench, "Decrypt", OPEN(""), ERR_KMS_INVALID_CIPHERTEXT, "");
    bench_refused(bench, "Decrypt", OPEN(CONTEXT("\"a\":\"1\"")), ERR_KMS_INVALID_CIPHERTEXT, "");
    bench_refused(bench, "Decrypt", OPEN(CONTEXT("\"a\":\"1\",\"b\":\"3\"")),
                  ERR_KMS_INVALID_CIPHERTEXT, "");
    /* Lengths stand before names and values: nothing moves from one to the other. */
    bench_refused(bench, "Decrypt", OPEN(CONTEXT("\"a\":\"11:b1:2\"")), ERR_KMS_INVALID_CIPHERTEXT,
                  "");
    bench_refused(bench, "Decrypt", fill(OPEN(",\"KeyId\":\"%s\""), other), ERR_KMS_INCORRECT_KEY,
                  "The key ID in the request does not identify a CMK that can perform this "
                  "operation.");
    sealed[strlen(sealed) - 5] ^= 1;
    bench_refused(bench, "Decrypt", OPEN(CONTEXT("\"b\":\"2\",\"a\":\"1\"")),
                  ERR_KMS_INVALID_CIPHERTEXT, "");
    bench_refused(bench, "Decrypt", "{\"CiphertextBlob\":\"AAAA\"}", ERR_KMS_INVALID_CIPHERTEXT,
                  "");
#undef OPEN
}

/* Who asks for an answer that an enclave alone can read gets none in plain. */
static void nothing_is_sealed_to_an_enclave(void **state) {
    static const char *const names[] = {"Decrypt", "GenerateDataKey", "GenerateRandom"};
    struct bench *bench = *state;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        bench_refused(bench, names[i],
                      "{\"KeyId\":\"alias/a\",\"CiphertextBlob\":\"AAAA\",\"NumberOfBytes\":32,"
                      "\"Recipient\":{\"KeyEncryptionAlgorithm\":\"RSAES_OAEP_SHA_256\","
                      "\"AttestationDocument\":\"AAAA\"}}",
                      ERR_VALIDATION, "The parameter Recipient is not supported by this server.");
    }
}

static void an_encryption_context_is_a_map_of_texts(void **state) {
    struct bench *bench = *state;
    static const struct {
        const char *context;
        enum errc code;
        const char *sentence;
    } rows[] = {
        {"[\"a\"]", ERR_SERIALIZATION, "Start of list found where not expected."},
        {"\"a\"", ERR_SERIALIZATION, "Expected map or null"},
        {"{\"a\":1}", ERR_SERIALIZATION, "NUMBER_VALUE cannot be converted to String"},
        {"{\"a\":null}", ERR_VALIDATION,
         "1 validation error detected: Value null at 'encryptionContext' failed to satisfy "
         "constraint: Member must not be null"},
    };
    char longest[LIMIT_KMS_CONTEXT + 1];
    const char *key = new_key(bench, "{}");

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        bench_refused(bench, "GenerateDataKey",
                      fill(fill(KEY(",\"KeySpec\":\"AES_256\",\"EncryptionContext\":%s"), key),
                           rows[i].context),
                      rows[i].code, rows[i].sentence);
    }
    memset(longest, 'x', LIMIT_KMS_CONTEXT);
    longest[LIMIT_KMS_CONTEXT] = '\0';
    bench_refused(bench, "GenerateDataKey",
                  fill(fill(KEY(",\"KeySpec\":\"AES_256\"" CONTEXT("\"a\":\"%s\"")), key), longest),
                  ERR_VALIDATION, "An encryption context can't be longer than 8192 bytes.");
    bench_do(bench, "GenerateDataKey",
             fill(fill(KEY(",\"KeySpec\":\"AES_256\"" CONTEXT("\"a\":\"%s\"")), key), longest + 1));
}

static void data_keys(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    const char *other = new_key(bench, "{}");
    json_t *made = bench_ok(bench, "GenerateDataKey", fill(KEY(",\"KeySpec\":\"AES_256\""), key));
    json_t *moved;
    json_t *opened;

    assert_int_equal(strlen(text_of(made, "Plaintext")), 44);
    moved = bench_ok(bench, "ReEncrypt",
                     fill(fill("{\"DestinationKeyId\":\"%s\",\"CiphertextBlob\":\"%s\","
                               "\"DestinationEncryptionContext\":{\"a\":\"1\"}}",
                               other),
                          text_of(made, "CiphertextBlob")));
    assert_member(moved, "KeyId", fill("\"" ARN "key/%s\"", other));
    assert_member(moved, "SourceKeyId", fill("\"" ARN "key/%s\"", key));
    opened = bench_ok(bench, "Decrypt",
                      fill("{\"CiphertextBlob\":\"%s\"" CONTEXT("\"a\":\"1\"") "}",
                           text_of(moved, "CiphertextBlob")));
    assert_string_equal(text_of(opened, "Plaintext"), text_of(made, "Plaintext"));
    json_decref(opened);
    json_decref(moved);
    json_decref(made);
    made =
        bench_ok(bench, "GenerateDataKeyWithoutPlaintext", fill(KEY(",\"NumberOfBytes\":64"), key));
    assert_members(made, "CiphertextBlob KeyId KeyMaterialId");
    json_decref(made);
    bench_refused(bench, "GenerateDataKey", fill(KEY(""), key), ERR_VALIDATION,
                  "Please specify either number of bytes or key spec.");
    bench_refused(bench, "GenerateDataKey",
                  fill(KEY(",\"KeySpec\":\"AES_256\",\"DryRun\":true"), key), ERR_KMS_DRY_RUN,
                  "The request would have succeeded, but the DryRun option is set.");
    bench_refused(bench, "GenerateDataKey",
                  fill(KEY(",\"KeySpec\":\"AES_256\",\"GrantTokens\":[\"x\"]"), key),
                  ERR_KMS_INVALID_GRANT_TOKEN, "The grant token is not valid.");
    bench_refused(bench, "Encrypt",
                  fill(KEY(",\"Plaintext\":\"" PLAIN "\",\"EncryptionAlgorithm\":"
                           "\"RSAES_OAEP_SHA_256\""),
                       key),
                  ERR_KMS_INVALID_KEY_USAGE,
                  "Algorithm RSAES_OAEP_SHA_256 is incompatible with key spec SYMMETRIC_DEFAULT.");
    made = bench_ok(bench, "GenerateRandom", "{\"NumberOfBytes\":12}");
    assert_int_equal(strlen(text_of(made, "Plaintext")), 16);
    json_decref(made);
    bench_refused(bench, "GenerateRandom", "{}", ERR_VALIDATION, "NumberOfBytes is required.");
    bench_refused(bench, "GenerateRandom", "{\"NumberOfBytes\":1,\"CustomKeyStoreId\":\"x\"}",
                  ERR_KMS_UNSUPPORTED, "Custom key stores are not supported here.");
}

/* --- rotation --- */

static void former_material_opens_for_ever(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    char before[8192];
    json_t *reply;

    (void)snprintf(before, sizeof(before), "{\"CiphertextBlob\":\"%s\"}",
                   keep(bench_ok(bench, "Encrypt", fill(KEY(",\"Plaintext\":\"" PLAIN "\""), key)),
                        "CiphertextBlob"));
    for (int i = 0; i < LIMIT_KEY_ROTATIONS_ON_DEMAND; i++) {
        bench_do(bench, "RotateKeyOnDemand", fill(KEY(""), key));
    }
    refuse_key(bench, "RotateKeyOnDemand", key, ERR_KMS_LIMIT_EXCEEDED,
               "The on-demand rotations limit has been reached for the given keyId. No more "
               "on-demand rotations can be performed for this key: " ARN "key/%s");
    assert_string_equal(keep(bench_ok(bench, "Decrypt", before), "Plaintext"), PLAIN);
    reply = bench_ok(bench, "ListKeyRotations", fill(KEY(",\"Limit\":20"), key));
    assert_int_equal(json_array_size(json_object_get(reply, "Rotations")), 20);
    assert_member(json_array_get(json_object_get(reply, "Rotations"), 0), "RotationType",
                  "\"ON_DEMAND\"");
    reply = bench_ok(bench, "ListKeyRotations",
                     fill(fill(KEY(",\"Marker\":\"%s\""), key), keep(reply, "NextMarker")));
    assert_int_equal(json_array_size(json_object_get(reply, "Rotations")), 5);
    assert_member(reply, "Truncated", "false");
    json_decref(reply);
}

static void rotation_has_a_schedule(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    json_t *reply = bench_ok(bench, "GetKeyRotationStatus", fill(KEY(""), key));

    assert_member(reply, "KeyRotationEnabled", "false");
    assert_members(reply, "KeyRotationEnabled KeyId");
    json_decref(reply);
    bench_do(bench, "EnableKeyRotation", fill(KEY(",\"RotationPeriodInDays\":90"), key));
    bench->now_ms += 10 * BENCH_DAY_MS;
    bench_do(bench, "EnableKeyRotation", fill(KEY(""), key)); /* changes nothing */
    reply = bench_ok(bench, "GetKeyRotationStatus", fill(KEY(""), key));
    assert_member(reply, "RotationPeriodInDays", "90");
    assert_true(number_of(reply, "NextRotationDate") ==
                (double)(BENCH_START_MS + 90 * BENCH_DAY_MS) / 1000);
    json_decref(reply);
    bench_do(bench, "DisableKeyRotation", fill(KEY(""), key));
    bench_do(bench, "EnableKeyRotation", fill(KEY(""), key));
    reply = bench_ok(bench, "GetKeyRotationStatus", fill(KEY(""), key));
    assert_true(number_of(reply, "NextRotationDate") ==
                (double)(bench->now_ms + 90 * BENCH_DAY_MS) / 1000);
    json_decref(reply);
}

/* --- tags and policies --- */

static void tags(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{\"Tags\":[{\"TagKey\":\"a\",\"TagValue\":\"1\"}]}");
    char many[4096] = "";
    size_t len = 0;
    json_t *reply;

#define TAG(key, value) "{\"TagKey\":\"" key "\",\"TagValue\":\"" value "\"}"
    bench_do(bench, "TagResource",
             fill(KEY(",\"Tags\":[" TAG("b", "2") "," TAG("a", "3") "]"), key));
    reply = bench_ok(bench, "ListResourceTags", fill(KEY(""), key));
    assert_member(reply, "Tags", "[" TAG("a", "3") "," TAG("b", "2") "]");
    assert_member(reply, "Truncated", "false");
    json_decref(reply);
    bench_refused(bench, "TagResource",
                  fill(KEY(",\"Tags\":[" TAG("c", "2") "," TAG("c", "3") "]"), key), ERR_KMS_TAG,
                  "Duplicate tag keys");
    bench_refused(bench, "TagResource", fill(KEY(",\"Tags\":[" TAG("AWS:x", "2") "]"), key),
                  ERR_KMS_TAG, "Tags beginning with aws: are reserved");
    for (int i = 0; i < LIMIT_KEY_TAGS - 1; i++) {
        len += (size_t)snprintf(many + len, sizeof(many) - len, "%s" TAG("t%d", ""),
                                i == 0 ? "" : ",", i);
    }
    bench_refused(bench, "TagResource", fill(fill(KEY(",\"Tags\":[%s]"), key), many), ERR_KMS_TAG,
                  "Too many tags");
    bench_do(bench, "UntagResource", fill(KEY(",\"TagKeys\":[\"a\",\"none\"]"), key));
    reply = bench_ok(bench, "ListResourceTags", fill(KEY(""), key));
    assert_member(reply, "Tags", "[" TAG("b", "2") "]");
    json_decref(reply);
#undef TAG
}

#define POLICY(effect, principal, action)                                                          \
    "{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":[{\\\"Effect\\\":\\\"" effect           \
    "\\\",\\\"Principal\\\":{\\\"AWS\\\":\\\"" principal "\\\"},\\\"Action\\\":\\\"" action        \
    "\\\",\\\"Resource\\\":\\\"*\\\"}]}"
#define ROOT "arn:aws:iam::" BENCH_ACCOUNT ":root"

static void policies(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");
    json_t *policy = json_loads(
        keep(bench_ok(bench, "GetKeyPolicy", fill(KEY(",\"PolicyName\":\"default\""), key)),
             "Policy"),
        0, NULL);

    assert_member(policy, "Id", "\"key-default-1\"");
    assert_member(json_array_get(json_object_get(policy, "Statement"), 0), "Principal",
                  "{\"AWS\":\"" ROOT "\"}");
    json_decref(policy);
#define PUT_POLICY(policy, rest) fill(KEY(",\"Policy\":\"" policy "\"" rest), key)
    bench_refused(bench, "PutKeyPolicy", PUT_POLICY("no json", ""), ERR_KMS_MALFORMED_POLICY,
                  "The policy is not valid JSON, or does not follow the grammar of key policies. "
                  "The JSON is malformed in line 1, column 2.");
    bench_refused(bench, "PutKeyPolicy", PUT_POLICY(POLICY("Allow", "nobody", "kms:*"), ""),
                  ERR_KMS_MALFORMED_POLICY,
                  "Policy contains a statement with one or more invalid principals.");
    bench_refused(bench, "PutKeyPolicy", PUT_POLICY(POLICY("Allow", ROOT, "kms:Decrypt"), ""),
                  ERR_KMS_MALFORMED_POLICY,
                  "The new key policy will not allow you to update the key policy in the future.");
    bench_do(bench, "PutKeyPolicy", PUT_POLICY(POLICY("Allow", ROOT, "kms:*"), ""));
    assert_non_null(strstr(keep(bench_ok(bench, "GetKeyPolicy", fill(KEY(""), key)), "Policy"),
                           "\"Action\":\"kms:*\""));
    bench_refused(bench, "GetKeyPolicy", fill(KEY(",\"PolicyName\":\"mine\""), key),
                  ERR_KMS_NOT_FOUND, "No such policy exists");
    json_decref(bench_ok(bench, "ListKeyPolicies", fill(KEY(""), key)));
    /* Who wants to be locked out is, the root of the account too. */
    bench_do(bench, "PutKeyPolicy",
             PUT_POLICY(POLICY("Allow", ROOT, "kms:Decrypt"),
                        ",\"BypassPolicyLockoutSafetyCheck\":true"));
    bench_refused(
        bench, "PutKeyPolicy", PUT_POLICY(POLICY("Allow", ROOT, "kms:*"), ""), ERR_ACCESS_DENIED,
        fill("User: " ROOT " is not authorized to perform: kms:PutKeyPolicy on resource: " ARN
             "key/%s because no resource-based policy allows the kms:PutKeyPolicy "
             "action",
             key));
#undef PUT_POLICY
}

/* What permissions will be decided by. */
static void policies_see_the_key(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{\"Tags\":[{\"TagKey\":\"a\",\"TagValue\":\"1\"}]}");
    const struct op *op = bench_op_of(AWS_KMS, "Decrypt");
    const char *sealed =
        keep(bench_ok(bench, "Encrypt", fill(KEY(",\"Plaintext\":\"" PLAIN "\""), key)),
             "CiphertextBlob");
    const char *foreign = "arn:aws:kms:" BENCH_REGION ":999999999999:key/" NOBODYS;
    const char *bodies[] = {fill("{\"CiphertextBlob\":\"%s\"}", sealed),
                            fill("{\"CiphertextBlob\":\"AAAA\",\"KeyId\":\"%s\"}", foreign)};
    struct op_target targets[2];
    struct arena arena;
    struct view *view = view_new(bench->engine);
    struct op_context context = bench_context(bench, op, &arena, view);

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        void *in = arena_alloc(&arena, op->in->size);
        assert_int_equal(shape_decode(op->in, (const uint8_t *)bodies[i], strlen(bodies[i]),
                                      &bench->quotas, &arena, in, &bench->err),
                         OK);
        assert_int_equal(access_target_find(&context, op, in, &targets[i]), OK);
    }
    assert_string_equal(targets[0].arn, fill(ARN "key/%s", key));
    assert_non_null(strstr(targets[0].policy, "key-default-1"));
    assert_int_equal(targets[0].n_tags, 1);
    assert_string_equal(targets[0].account, BENCH_ACCOUNT);
    assert_string_equal(targets[1].arn, foreign);
    assert_memory_equal(targets[1].account, "999999999999", LIMIT_ACCOUNT);
    assert_null(targets[1].policy);
    arena_fini(&arena);
    view_free(view);
}

/* --- the service's own key, and secrets under others --- */

static void the_services_own_key_is_its_own(void **state) {
    struct bench *bench = *state;
    char key[UUID_TEXT];
    json_t *reply;

    bench->service = AWS_SECRETSMANAGER;
    bench_do(bench, "CreateSecret", CREATE("s", 1, VALUE("v")));
    bench->service = AWS_KMS;
    reply = bench_ok(bench, "DescribeKey", fill(KEY(""), "alias/aws/secretsmanager"));
    assert_member(json_object_get(reply, "KeyMetadata"), "KeyManager", "\"AWS\"");
    (void)snprintf(key, sizeof(key), "%s", text_of(json_object_get(reply, "KeyMetadata"), "KeyId"));
    json_decref(reply);
    for (size_t i = 0; i < 5; i++) {
        static const char *const changes[] = {"ScheduleKeyDeletion", "DisableKey", "EnableKey",
                                              "RotateKeyOnDemand", "DisableKeyRotation"};
        json_t *none = NULL;
        assert_int_equal(bench_call(bench, changes[i], fill(KEY(""), key), &none),
                         ERR_ACCESS_DENIED);
    }
    bench_refused(bench, "Encrypt", fill(KEY(",\"Plaintext\":\"" PLAIN "\""), key),
                  ERR_ACCESS_DENIED,
                  fill("User: " ROOT " is not authorized to perform: kms:Encrypt on resource: " ARN
                       "key/%s because no resource-based policy allows the kms:Encrypt action",
                       key));
    reply = bench_ok(bench, "GetKeyRotationStatus", fill(KEY(""), key));
    assert_member(reply, "KeyRotationEnabled", "true");
    assert_member(reply, "RotationPeriodInDays", "365");
    json_decref(reply);
    assert_non_null(strstr(keep(bench_ok(bench, "GetKeyPolicy", fill(KEY(""), key)), "Policy"),
                           "kms:ViaService"));
}

static void secrets_follow_their_key(void **state) {
    struct bench *bench = *state;
    const char *key = new_key(bench, "{}");

    bench->service = AWS_SECRETSMANAGER;
    bench_do(bench, "CreateSecret", fill(CREATE("s", 1, VALUE("v") ",\"KmsKeyId\":\"%s\""), key));
    bench->service = AWS_KMS;
    bench_do(bench, "RotateKeyOnDemand", fill(KEY(""), key));
    bench_do(bench, "DisableKey", fill(KEY(""), key));
    bench->service = AWS_SECRETSMANAGER;
    bench_refused(bench, "GetSecretValue", ID("s"), ERR_DECRYPTION_FAILURE, DECRYPTION);
    bench_refused(bench, "PutSecretValue", PUT("s", 2, VALUE("w")), ERR_ENCRYPTION_FAILURE,
                  ENCRYPTION);
    bench->service = AWS_KMS;
    bench_do(bench, "EnableKey", fill(KEY(""), key));
    bench->service = AWS_SECRETSMANAGER;
    bench_do(bench, "PutSecretValue", PUT("s", 2, VALUE("w")));
    assert_string_equal(keep(bench_ok(bench, "GetSecretValue", ID("s")), "SecretString"), "w");
    assert_string_equal(
        keep(bench_ok(bench, "GetSecretValue", ID_("s", "\"VersionStage\":\"AWSPREVIOUS\"")),
             "SecretString"),
        "v");
    bench->service = AWS_KMS;
    bench_do(bench, "ScheduleKeyDeletion", fill(KEY(""), key));
    bench->service = AWS_SECRETSMANAGER;
    bench_refused(bench, "GetSecretValue", ID("s"), ERR_DECRYPTION_FAILURE, DECRYPTION);
    bench_refused(bench, "CreateSecret",
                  fill(CREATE("t", 3, VALUE("v") ",\"KmsKeyId\":\"%s\""), key),
                  ERR_ENCRYPTION_FAILURE, ENCRYPTION);
}

static void only_redoubt_regions_of_the_partition_share_a_key(void **state) {
    static const struct peer peers[] = {{"us-east-1", "127.0.0.1:1", 0},
                                        {"us-east-2", "aws:http://127.0.0.1:1", 0},
                                        {"cn-north-1", "127.0.0.1:1", 0}};
    struct bench *bench = *state;
    struct op_context context = bench_context(bench, NULL, NULL, NULL);

    assert_int_equal(peer_regions_new(peers, ARRAY_LEN(peers), &context.regions, &bench->err), OK);
    context.shares_identities = true;
    assert_int_equal(kms_check_region(&context, "us-east-1"), OK);
    assert_int_equal(kms_check_region(&context, "us-east-2"), ERR_KMS_UNSUPPORTED);
    assert_non_null(strstr(bench->err.message, "because it is AWS"));
    assert_int_equal(kms_check_region(&context, "cn-north-1"), ERR_KMS_UNSUPPORTED);
    assert_non_null(strstr(bench->err.message, "another partition"));
    peer_regions_free(context.regions);
}

static void store_key(struct bench *bench, const Redoubt__Key *key) {
    struct txn *txn = txn_new(bench->engine);

    txn_put_key(txn, BENCH_ACCOUNT, key);
    txn_commit(txn, ++bench->index);
    txn_free(txn);
}

static void a_new_replica_key_is_deleted_only_without_its_primary(void **state) {
    struct bench *bench = *state;
    struct arena arena;
    struct kms_site site = {.region = "us-east-1",
                            .account = BENCH_ACCOUNT,
                            .keyring = bench->keyring,
                            .world = &bench->world,
                            .arena = &arena,
                            .err = &bench->err};
    Redoubt__Key *key = NULL;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    bench_raise_level(bench);
    assert_int_equal(kms_regions_create(&site, NULL, &key), OK);
    site.region = BENCH_REGION;
    assert_int_equal(kms_regions_join(&site, key, NULL), OK);
    key->state = REDOUBT__KEY_STATE__KEY_CREATING;
    FIELD_SET(key, revision, 1);
    store_key(bench, key);
    refuse_key(bench, "ScheduleKeyDeletion", key->id, ERR_KMS_INVALID_STATE,
               ARN "key/%s is creating.");

    Redoubt__KeyRegion *primary = kms_region_find(key, "us-east-1");

    FIELD_SET(primary, is_deleted, true);
    store_key(bench, key);
    bench_do(bench, "ScheduleKeyDeletion", fill(KEY(""), key->id));
    assert_string_equal(state_of(bench, key->id), "PendingDeletion");
    arena_fini(&arena);
}

static int setup(void **state) {
    int failed = bench_setup(state);

    ((struct bench *)*state)->service = AWS_KMS;
    return failed;
}

int main(void) {
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, bench_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_key_is_described),
        TEST(other_kinds_of_keys_are_refused),
        TEST(which_key_is_meant),
        TEST(aliases),
        TEST(lists_go_on_at_their_marker),
        TEST(a_disabled_key_is_not_used),
        TEST(a_deletion_waits_and_can_be_cancelled),
        TEST(a_ciphertext_opens_in_its_context_only),
        TEST(nothing_is_sealed_to_an_enclave),
        TEST(an_encryption_context_is_a_map_of_texts),
        TEST(data_keys),
        TEST(former_material_opens_for_ever),
        TEST(rotation_has_a_schedule),
        TEST(tags),
        TEST(policies),
        TEST(policies_see_the_key),
        TEST(the_services_own_key_is_its_own),
        TEST(secrets_follow_their_key),
        TEST(only_redoubt_regions_of_the_partition_share_a_key),
        TEST(a_new_replica_key_is_deleted_only_without_its_primary),
    };
    tls_global_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
