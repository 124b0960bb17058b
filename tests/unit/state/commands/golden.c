/* One command of each type as this release writes it, kept for ever: every release must read them,
 * write the same bytes again, and make of them what it made of them before.
 *
 * tests/golden/v1/commands/NAME.hex is the enveloped command; NAME.textproto beside it says what is
 * in there; NAME.2.hex has the fields that came later. A changed file is a broken log somewhere. */
#include "storage/kms_regions.h"
#include "storage/vault.h"
#include "tests/unit/state/commands/golden_commands.h"

#include "crypto/keyring.h"
#include "state/commands/envelope.h"
#include "storage/directory.h"
#include "storage/grants.h"
#include "storage/groups/group_role.h"
#include "storage/overwritten.h"

enum { GOLDEN_GROUP = 7 };

/* No field, at any depth, that this release does not know. */
static void expect_all_known(const ProtobufCMessage *message) {
    const ProtobufCMessageDescriptor *descriptor = message->descriptor;

    assert_int_equal(message->n_unknown_fields, 0);
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        const char *at = (const char *)message + field->offset;
        if (field->type != PROTOBUF_C_TYPE_MESSAGE) {
            continue;
        }
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            size_t n =
                *(const size_t *)(const void *)((const char *)message + field->quantifier_offset);
            ProtobufCMessage *const *items = *(ProtobufCMessage *const *const *)(const void *)at;
            for (size_t k = 0; k < n; k++) {
                expect_all_known(items[k]);
            }
        } else if (*(ProtobufCMessage *const *)(const void *)at != NULL) {
            expect_all_known(*(ProtobufCMessage *const *)(const void *)at);
        }
    }
}

static void expect_read_and_written_again(const struct command_kind *kind, const char *file) {
    size_t len = load(file);
    struct envelope envelope;
    size_t used = 0;
    ProtobufCMessage *message;
    struct buf again;

    assert_int_equal(envelope_next(golden, len, &envelope, &used), OK);
    assert_int_equal(used, len);
    assert_int_equal(envelope.type, kind->type);
    assert_true(envelope.level_required <= command_levels.newest);
    message =
        protobuf_c_message_unpack(kind->descriptor, NULL, envelope.payload_len, envelope.payload);
    assert_non_null(message);
    expect_all_known(message);
    buf_init(&again, GOLDEN_MAX);
    command_encode(&again, (enum command_type)kind->type, message);
    assert_false(again.failed);
    assert_int_equal(again.len, len);
    assert_memory_equal(again.data, golden, len);
    buf_fini(&again);
    protobuf_c_message_free_unpacked(message, NULL);
}

static void test_every_command_is_read_and_written_again(void **state) {
    for (size_t i = 0; i < command_kinds_len; i++) {
        expect_read_and_written_again(&command_kinds[i], command_kinds[i].name);
    }
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_CREATE), "SECRET_CREATE.2");
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_PUT), "SECRET_PUT.2");
    expect_read_and_written_again(command_kind_find(COMMAND_ROTATION_SET), "ROTATION_SET.2");
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_PUT), "SECRET_PUT.3");
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_UPDATE), "SECRET_UPDATE.2");
    expect_read_and_written_again(command_kind_find(COMMAND_STAGE_UPDATE), "STAGE_UPDATE.2");
    expect_read_and_written_again(command_kind_find(COMMAND_ROTATION_SET), "ROTATION_SET.3");
    expect_read_and_written_again(command_kind_find(COMMAND_INBOUND_BATCH), "INBOUND_BATCH.2");
    expect_read_and_written_again(command_kind_find(COMMAND_INBOUND_BATCH), "INBOUND_BATCH.3");
    expect_read_and_written_again(command_kind_find(COMMAND_OUTCOME_BATCH), "OUTCOME_BATCH.2");
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_CREATE), "SECRET_CREATE.3");
    expect_read_and_written_again(command_kind_find(COMMAND_SECRET_UPDATE), "SECRET_UPDATE.3");
    expect_read_and_written_again(command_kind_find(COMMAND_KEY_PUT), "KEY_PUT.2");
    expect_read_and_written_again(command_kind_find(COMMAND_GROUP_ORDER), "GROUP_ORDER.2");
    expect_read_and_written_again(command_kind_find(COMMAND_GROUP_ORDER), "GROUP_ORDER.3");
    expect_read_and_written_again(command_kind_find(COMMAND_GROUP_ORDER), "GROUP_ORDER.4");
}

static void expect_verdict(const Redoubt__Result *result, size_t at, Redoubt__Verdict verdict) {
    assert_true(at < result->n_verdicts);
    assert_int_equal(result->verdicts[at]->verdict, verdict);
}

/* One after the other they do something: an order in which each finds what it needs. */
static void test_every_command_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Result *result;
    Redoubt__Secret *secret;
    Redoubt__Link *link;

    machine_open(&m);
    expect_ok(apply_golden(&m, "REGION_INIT"));
    (void)snprintf(m.region, sizeof(m.region), "%s", EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_PUT"));
    expect_ok(apply_golden(&m, "LINKS_ADD"));
    result = apply_golden(&m, "LINKS_REMOVE");
    assert_int_equal(result->n_links, 1);
    command_result_free(result);
    result = apply_golden(&m, "INBOUND_BATCH");
    expect_verdict(result, 0, REDOUBT__VERDICT__VERDICT_APPLIED);
    expect_verdict(result, 1, REDOUBT__VERDICT__VERDICT_APPLIED);
    expect_verdict(result, 2, REDOUBT__VERDICT__VERDICT_APPLIED);
    expect_verdict(result, 3, REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE);
    command_result_free(result);
    expect_ok(apply_golden(&m, "SECRET_PROMOTE"));
    expect_ok(apply_golden(&m, "SECRET_TOUCH"));
    expect_ok(apply_golden(&m, "SECRETS_TOUCH"));
    result = apply_golden(&m, "SECRET_DELETE");
    assert_string_equal(result->suffix, "ZyXwVu");
    command_result_free(result);
    expect_ok(apply_golden(&m, "OUTCOME_BATCH"));
    /* Neither finds what it was meant for: their meaning is in jobs.c. */
    expect_ok(apply_golden(&m, "SECRET_PURGE"));
    expect_ok(apply_golden(&m, "VERSIONS_PRUNE"));

    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->n_versions, 2);
    assert_int_equal(secret->versions[1]->n_stages, 2);
    assert_int_equal(secret->last_accessed_day, 19677);
    assert_int_equal(secret->revision, 3);
    redoubt__secret__free_unpacked(secret, NULL);
    link = machine_link(&m, "prod/db", SOUTH);
    assert_int_equal(link->acked_revision, 3);
    assert_int_equal(link->replica_last_accessed_day, 19676);
    redoubt__link__free_unpacked(link, NULL);
    secret = machine_secret(&m, "from/west");
    assert_string_equal(secret->promoted_from->region, WEST);
    assert_string_equal(secret->kms_key_id, "alias/mine");
    assert_int_equal(secret->revision, 3);
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

/* The region that acknowledged everything in the test above turns out not to have it. */
static void test_a_renewal_means_what_it_meant(void **state) {
    static const char *const before[] = {"REGION_INIT", "KEY_CREATE", "SECRET_CREATE",
                                         "SECRET_PUT",  "LINKS_ADD",  "OUTCOME_BATCH"};
    struct machine m;
    Redoubt__Secret *secret;
    Redoubt__Link *link;
    Redoubt__Outbox *entry;

    machine_open(&m);
    for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
        command_result_free(apply_golden(&m, before[i]));
        (void)snprintf(m.region, sizeof(m.region), "%s", EAST);
    }
    link = machine_link(&m, "prod/db", SOUTH);
    assert_int_equal(link->acked_revision, 3);
    redoubt__link__free_unpacked(link, NULL);
    expect_ok(apply_golden(&m, "LINKS_RENEW"));
    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->revision, 4);
    assert_int_equal(secret->changed_ms, 1700000001000);
    redoubt__secret__free_unpacked(secret, NULL);
    link = machine_link(&m, "prod/db", SOUTH);
    assert_int_equal(link->acked_revision, 0);
    assert_int_equal(link->reseal_revision, 4);
    redoubt__link__free_unpacked(link, NULL);
    entry = machine_outbox(&m, SOUTH, "gone", "GhIjKl");
    assert_int_equal(entry->kind, REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE);
    assert_int_equal(entry->generation, 77);
    assert_int_equal(entry->since_ms, 1700000029000);
    redoubt__outbox__free_unpacked(entry, NULL);
    machine_fini(&m);
}

/* A region that has a part of a secret; then one of the two went back in time, and the replica is
 * found at a revision that was never made here. */
static void test_level_7_means_what_it_meant(void **state) {
    static const char *const before[] = {"KEY_CREATE", "SECRET_CREATE", "SECRET_PUT", "LINKS_ADD"};
    struct machine m;
    Redoubt__Link *link;

    machine_init(&m, EAST);
    for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
        expect_ok(apply_golden(&m, before[i]));
    }
    expect_ok(apply_golden(&m, "OUTCOME_BATCH.2"));
    link = machine_link(&m, "prod/db", SOUTH);
    assert_int_equal(link->part_revision, 3);
    assert_int_equal(link->n_lacks, 1);
    redoubt__link__free_unpacked(link, NULL);
    expect_ok(apply_golden(&m, "OUTCOME_BATCH"));
    expect_ok(apply_golden(&m, "REGION_COMPARED"));
    link = machine_link(&m, "prod/db", SOUTH);
    assert_int_equal(link->failure, REDOUBT__VERDICT__VERDICT_LOST_CHANGE);
    assert_int_equal(link->generation, 20971584);
    redoubt__link__free_unpacked(link, NULL);
    machine_fini(&m);
}

static void test_tags_and_policy_mean_what_they_meant(void **state) {
    struct machine m;
    Redoubt__Secret *secret;

    machine_open(&m);
    expect_ok(apply_golden(&m, "REGION_INIT"));
    (void)snprintf(m.region, sizeof(m.region), "%s", EAST);
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    expect_ok(apply_golden(&m, "TAGS_SET"));
    expect_ok(apply_golden(&m, "TAGS_REMOVE"));
    expect_ok(apply_golden(&m, "POLICY_SET"));
    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->revision, 4);
    assert_int_equal(secret->changed_ms, 1700000004000);
    assert_int_equal(secret->n_tags, 2);
    assert_string_equal(secret->tags[0]->key, "team");
    assert_string_equal(secret->tags[0]->value, "blue");
    assert_string_equal(secret->tags[1]->key, "empty");
    assert_non_null(strstr(secret->policy, "\"Principal\":{\"AWS\":\"123456789012\"}"));
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

static void test_changes_mean_what_they_meant(void **state) {
    struct machine m;
    Redoubt__Secret *secret;
    Redoubt__Sealed *sealed = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_PUT"));
    expect_ok(apply_golden(&m, "SECRET_UPDATE"));
    expect_ok(apply_golden(&m, "STAGE_UPDATE"));
    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->revision, 4);
    assert_int_equal(secret->changed_ms, 1700000001600);
    assert_string_equal(secret->description, "the database, moved");
    assert_string_equal(secret->kms_key_id, "alias/next");
    assert_string_equal(secret->type, "partner");
    assert_int_equal(secret->n_versions, 3);
    assert_int_equal(secret->versions[0]->n_stages, 0);
    assert_int_equal(secret->versions[1]->n_stages, 1);
    assert_string_equal(secret->versions[1]->stages[0], "AWSPREVIOUS");
    assert_int_equal(secret->versions[1]->n_other_key_ids, 1);
    assert_int_equal(secret->versions[2]->n_stages, 2);
    assert_string_equal(secret->versions[2]->stages[1], "blue");
    assert_int_equal(
        view_value(machine_view(&m), ACCOUNT, "prod/db", secret->versions[1]->id, &sealed), OK);
    assert_int_equal(sealed->ciphertext.len, strlen("ciphertext two again"));
    assert_int_equal(sealed->n_others, 1);
    assert_int_equal(sealed->others[0]->ciphertext.len, strlen("ciphertext two"));
    redoubt__sealed__free_unpacked(sealed, NULL);
    secret->has_deletion_ms = true;
    secret->deletion_ms = m.now_ms;
    for (int i = 0; i < KIT_TWINS; i++) {
        txn_put_secret(m.txns[i], ACCOUNT, secret);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    expect_ok(apply_golden(&m, "SECRET_RESTORE"));
    secret = machine_secret(&m, "prod/db");
    assert_false(secret->has_deletion_ms);
    redoubt__secret__free_unpacked(secret, NULL);

    expect_ok(apply_golden(&m, "SECRET_CREATE.2"));
    expect_ok(apply_golden(&m, "SECRET_PUT.2"));
    secret = machine_secret(&m, "partner");
    assert_string_equal(secret->type, "partner");
    assert_int_equal(secret->n_versions, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

/* A secret of another place, with the versions and the dates that it had there. */
static void test_an_import_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Secret *secret;
    Redoubt__Link *link;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_IMPORT"));
    secret = machine_secret(&m, "moved/db");
    assert_string_equal(secret->suffix, "MoVeDa");
    assert_int_equal(secret->created_ms, 1600000000000);
    assert_int_equal(secret->changed_ms, 1600000050000);
    assert_int_equal(secret->imported_ms, 1600000050000);
    assert_int_equal(secret->n_versions, 2);
    assert_int_equal(secret->versions[0]->kind, REDOUBT__VALUE_KIND__VALUE_BINARY);
    assert_string_equal(secret->versions[1]->stages[1], "blue");
    redoubt__secret__free_unpacked(secret, NULL);
    link = machine_link(&m, "moved/db", WEST);
    assert_string_equal(link->kms_key_id, "alias/theirs");
    assert_true(link->force);
    redoubt__link__free_unpacked(link, NULL);
    machine_fini(&m);
}

/* The life of a copy in another account, from its creation to its end. */
static void test_a_copy_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Secret *secret;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    expect_ok(apply_golden(&m, "COPY_CREATE"));
    expect_ok(apply_golden(&m, "COPY_LINK"));
    secret = machine_secret(&m, "prod/db");
    assert_string_equal(secret->account_link->role_arn, "arn:aws:iam::123456789012:role/copies");
    assert_int_equal(secret->account_link->generation, 20971520); /* which COPY_PUT names */
    redoubt__secret__free_unpacked(secret, NULL);
    expect_ok(apply_golden(&m, "COPY_PUT"));
    assert_int_equal(view_secret(machine_view(&m), "444455556666", "theirs/db", &secret), OK);
    assert_string_equal(secret->description, "the database");
    assert_int_equal(secret->n_versions, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_ok(apply_golden(&m, "SECRET_PUT.3"));
    secret = machine_secret(&m, "prod/db");
    assert_non_null(strstr(secret->account_link->failure, "kms:Encrypt"));
    redoubt__secret__free_unpacked(secret, NULL);
    expect_ok(apply_golden(&m, "COPY_UNLINK"));
    secret = machine_secret(&m, "prod/db");
    assert_null(secret->account_link);
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

/* On the secret that SECRET_CREATE makes. */
static void test_rotation_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Secret *secret;

    machine_open(&m);
    expect_ok(apply_golden(&m, "REGION_INIT"));
    (void)snprintf(m.region, sizeof(m.region), "%s", EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    expect_ok(apply_golden(&m, "ROTATION_SET"));
    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->n_versions, 2);
    assert_string_equal(secret->versions[1]->id, "11111111-aaaa-bbbb-cccc-000000000003");
    assert_false(secret->versions[1]->has_kind);
    assert_int_equal(secret->versions[1]->n_stages, 1);
    assert_string_equal(secret->versions[1]->stages[0], "AWSPENDING");
    assert_true(secret->rotation->enabled);
    assert_string_equal(secret->rotation->schedule_expression, "cron(0 16 1,15 * ? *)");
    assert_int_equal(secret->rotation->automatically_after_days, 1);
    assert_int_equal(secret->rotation->next_rotation_ms, 1700071199000); /* 15 November, 17:59:59 */
    assert_int_equal(secret->rotation->n_external_metadata, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_ok(apply_golden(&m, "ROTATION_CANCEL"));
    secret = machine_secret(&m, "prod/db");
    assert_false(secret->rotation->enabled);
    assert_int_equal(secret->changed_ms, 1700000010000);
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

static void test_levels_and_join_tokens_mean_what_they_meant(void **state) {
    struct machine m;
    Redoubt__JoinTokens *tokens = NULL;
    unsigned level = 0;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "SET_LEVEL"));
    assert_int_equal(view_level(machine_view(&m), &level), OK);
    assert_int_equal(level, 7);
    expect_ok(apply_golden(&m, "JOIN_TOKEN_SET"));
    expect_ok(apply_golden(&m, "JOIN_TOKEN_USE"));
    assert_int_equal(view_join_tokens(machine_view(&m), &tokens), OK);
    assert_int_equal(tokens->n_tokens, 1);
    assert_int_equal(tokens->tokens[0]->expires_ms, 1700003600000);
    assert_true(tokens->tokens[0]->used_by == 0x0123456789abcdefU);
    assert_string_equal(tokens->tokens[0]->used_address, "n2.example.org:7600,n2.example.org:7500");
    redoubt__join_tokens__free_unpacked(tokens, NULL);
    machine_fini(&m);
    machine_open(&m);
    expect_ok(apply_golden(&m, "REGION_INIT"));
    assert_int_equal(view_level(machine_view(&m), &level), OK);
    assert_int_equal(level, 6);
    machine_fini(&m);
}

static void test_peers_mean_what_they_meant(void **state) {
    struct machine m;
    Redoubt__Peer *peer = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "PEER_SET"));
    assert_int_equal(view_peer(machine_view(&m), WEST, &peer), OK);
    assert_string_equal(peer->addresses, "a.example.org:7500,b.example.org:7500");
    assert_true(peer->paused && !peer->removed);
    redoubt__peer__free_unpacked(peer, NULL);
    expect_ok(apply_golden(&m, "PEER_REMOVE"));
    assert_int_equal(view_peer(machine_view(&m), WEST, &peer), OK);
    assert_true(peer->removed);
    assert_null(peer->addresses);
    redoubt__peer__free_unpacked(peer, NULL);
    machine_fini(&m);
}

/* An access key whose secret lies under the first root key of the golden files. */
static void put_access_key(struct machine *m) {
    char id[] = "AKIAABCDEFGHIJKLMNOP", account[] = ACCOUNT;
    char sealed[] = "0123456789abcdefnonce of 12.the secret.the tag is here.";
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    key.id = id;
    key.account = account;
    key.has_secret = true;
    key.secret = (ProtobufCBinaryData){strlen(sealed), (uint8_t *)sealed};
    entry.has_revision = true;
    entry.revision = 7;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    for (int i = 0; i < KIT_TWINS; i++) {
        txn_put_directory_entry(m->txns[i], &entry);
    }
}

static void test_a_change_of_root_keys_means_what_it_meant(void **state) {
    Redoubt__DirectoryEntry *entry = NULL;
    char id[] = "0123456789abcdef";
    Redoubt__RootSet first = REDOUBT__ROOT_SET__INIT;
    struct machine m;
    Redoubt__Key *key = NULL;

    machine_init(&m, EAST);
    expect_refusal(apply_golden(&m, "ROOT_SET"), ERR_INVALID_REQUEST, NULL); /* it has none */
    first.has_id = first.has_now_ms = true;
    first.id = (ProtobufCBinaryData){strlen(id), (uint8_t *)id};
    first.now_ms = KIT_NOW;
    expect_ok(machine_apply(&m, COMMAND_ROOT_SET, &first.base));
    expect_ok(apply_golden(&m, "ROOT_SET"));
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "KEYS_WRAP"));
    assert_int_equal(
        view_key(machine_view(&m), ACCOUNT, "11111111-2222-3333-4444-555555555555", &key), OK);
    assert_int_equal(key->versions[0]->wrapped.len, 60);
    assert_memory_equal(key->versions[0]->wrapped.data, "nonce of 12.the same", 20);
    assert_int_equal(key->versions[0]->root.len, KEYRING_ROOT_ID);
    assert_memory_equal(key->versions[0]->root.data, "fedcba9876543210", KEYRING_ROOT_ID);
    assert_int_equal(key->revision, 1);
    redoubt__key__free_unpacked(key, NULL);
    put_access_key(&m);
    expect_ok(apply_golden(&m, "OWN_SEAL"));
    assert_int_equal(
        view_directory_entry(machine_view(&m), "access-key/AKIAABCDEFGHIJKLMNOP", &entry), OK);
    assert_memory_equal(entry->access_key->secret.data, "fedcba9876543210nonce of 12.the same", 36);
    assert_int_equal(entry->revision, 7);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    machine_fini(&m);
}

/* A region is lost, and comes back: what both sides make of it. */
static void test_a_lost_region_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Result *result;
    Redoubt__Secret *secret;
    Redoubt__Outbox *notice;
    Redoubt__Watermark *watermark = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "SECRET_CREATE"));
    command_result_free(apply_golden(&m, "INBOUND_BATCH"));
    result = apply_golden(&m, "SECRETS_PROMOTE");
    expect_verdict(result, 0, REDOUBT__VERDICT__VERDICT_APPLIED);
    expect_verdict(result, 1, REDOUBT__VERDICT__VERDICT_REFUSED);
    command_result_free(result);
    secret = machine_secret(&m, "from/west");
    assert_string_equal(secret->promoted_from->region, WEST);
    redoubt__secret__free_unpacked(secret, NULL);
    notice = machine_outbox(&m, WEST, "from/west", "WwWwWw");
    assert_int_equal(notice->kind, REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED);
    assert_int_equal(notice->revision, 3);
    assert_int_equal(notice->promoted_ms, 1700000020000);
    redoubt__outbox__free_unpacked(notice, NULL);

    expect_ok(apply_golden(&m, "LINKS_ADD"));
    result = apply_golden(&m, "INBOUND_BATCH.2");
    expect_verdict(result, 0, REDOUBT__VERDICT__VERDICT_APPLIED);
    command_result_free(result);
    secret = machine_secret(&m, "prod/db");
    assert_string_equal(secret->successor->region, SOUTH);
    assert_int_equal(secret->successor->revision, 2);
    assert_int_equal(secret->successor->promoted_ms, 1700000004500);
    assert_int_equal(secret->successor->told_ms, 1700000005000);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_int_equal(view_watermark(machine_view(&m), SOUTH, &watermark), OK);
    assert_int_equal(watermark->complete_ms, 1700000004000);
    assert_int_equal(watermark->waiting, 17);
    assert_int_equal(watermark->heard_ms, 1700000005000);
    redoubt__watermark__free_unpacked(watermark, NULL);
    expect_ok(apply_golden(&m, "SECRETS_KEEP"));
    secret = machine_secret(&m, "prod/db");
    assert_null(secret->successor);
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

/* Two entries come, and one goes that was there in the seventh revision. */
static void test_a_change_of_the_directory_means_what_it_meant(void **state) {
    Redoubt__DirectoryEntry bob = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *entry = NULL;
    Redoubt__User user = REDOUBT__USER__INIT;
    char account[] = ACCOUNT;
    char name[] = "bob";
    struct machine m;

    machine_init(&m, EAST);
    user.account = account;
    user.name = name;
    bob.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    bob.user = &user;
    bob.has_revision = true;
    bob.revision = 7;
    for (int i = 0; i < KIT_TWINS; i++) {
        txn_put_directory_entry(m.txns[i], &bob);
    }
    expect_ok(apply_golden(&m, "DIRECTORY_CHANGE"));
    assert_int_equal(view_directory_entry(machine_view(&m), "user/" ACCOUNT "/bob", &entry), OK);
    assert_null(entry);
    assert_int_equal(view_directory_entry(machine_view(&m), "user/" ACCOUNT "/alice", &entry), OK);
    assert_string_equal(entry->user->permissions->boundary, "arn:aws:iam::" ACCOUNT ":policy/read");
    assert_int_equal(entry->revision, 2); /* behind the deletion */
    assert_int_equal(entry->epoch, 1);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    machine_fini(&m);
}

/* Another region has taken over, and is copied. */
static void test_another_home_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Directory *directory = NULL;
    Redoubt__DirectoryEntry *entry = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "DIRECTORY_HOME"));
    expect_ok(apply_golden(&m, "DIRECTORY_COPY"));
    assert_int_equal(view_directory_entry(machine_view(&m), "access-key/AKIAEXAMPLE", &entry), OK);
    assert_int_equal(entry->revision, 2); /* its own */
    assert_int_equal(entry->epoch, 7);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    assert_int_equal(view_directory(machine_view(&m), &directory), OK);
    assert_string_equal(directory->home, WEST);
    assert_true(directory->overruled);
    assert_int_equal(directory->place->revision, 40);
    assert_string_equal(directory->place->after, "access-key/AKIAEXAMPLE");
    redoubt__directory__free_unpacked(directory, NULL);
    machine_fini(&m);
}

static void test_a_multi_region_key_means_what_it_meant(void **state) {
    struct machine m;
    Redoubt__Key *key = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_PUT.2"));
    assert_int_equal(
        view_key(machine_view(&m), ACCOUNT, "mrk-0123456789abcdef0123456789abcdef", &key), OK);
    assert_true(kms_is_primary(key, EAST) && kms_region_find(key, "eu-west-1")->is_deleted);
    assert_int_equal(vault_sealing_version(key)->number, 900);
    assert_int_equal(kms_pending_version(key)->number, 70);
    /* Regions of different releases compare this digest. */
    assert_int_equal(kms_shared_digest(key), kms_region_find(key, "us-west-2")->confirmed);
    redoubt__key__free_unpacked(key, NULL);
    machine_fini(&m);
}

static void test_keys_mean_what_they_meant(void **state) {
    struct machine m;
    Redoubt__Key *key = NULL;
    char *key_id = NULL;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "ALIAS_PUT"));
    assert_int_equal(view_alias(machine_view(&m), ACCOUNT, "alias/mine", &key_id), OK);
    assert_string_equal(key_id, "11111111-2222-3333-4444-555555555555");
    free(key_id);
    expect_ok(apply_golden(&m, "ALIAS_DELETE"));
    assert_int_equal(view_alias(machine_view(&m), ACCOUNT, "alias/mine", &key_id), OK);
    assert_null(key_id);
    expect_ok(apply_golden(&m, "KEY_PUT"));
    assert_int_equal(
        view_key(machine_view(&m), ACCOUNT, "11111111-2222-3333-4444-555555555555", &key), OK);
    assert_int_equal(key->state, REDOUBT__KEY_STATE__KEY_PENDING_DELETION);
    assert_int_equal(key->revision, 1);
    assert_int_equal(key->n_versions, 2);
    assert_string_equal(key->tags[0]->value, "blue");
    redoubt__key__free_unpacked(key, NULL);
    expect_ok(apply_golden(&m, "KEY_PURGE"));
    assert_int_equal(
        view_key(machine_view(&m), ACCOUNT, "11111111-2222-3333-4444-555555555555", &key), OK);
    assert_null(key);
    machine_fini(&m);
}

static void test_an_overwritten_secret_means_what_it_meant(void **state) {
    struct call call = {.name = "a", .suffix = "AAAAAA", .token = "t1", .text = "east"};
    struct machine east, west;
    uint64_t count = 0;

    machine_init(&east, EAST);
    machine_init(&west, WEST);
    expect_ok(do_create(&east, &call));
    call.text = "west";
    call.targets[0] = EAST;
    call.force = true;
    expect_ok(do_create(&west, &call));
    assert_int_equal(exchange(&west, &east), REDOUBT__VERDICT__VERDICT_APPLIED);
    expect_ok(apply_golden(&east, "OVERWRITTEN_RESTORE"));
    expect_stored(&east, "a", "t1", "east");
    expect_ok(apply_golden(&east, "OVERWRITTEN_PURGE"));
    assert_int_equal(view_overwritten_count(machine_view(&east), ACCOUNT, &count), OK);
    assert_int_equal(count, 0);
    machine_fini(&west);
    machine_fini(&east);
}

static void test_a_grant_means_what_it_meant(void **state) {
    static const char key_id[] = "11111111-2222-3333-4444-555555555555";
    struct machine m;
    Redoubt__Grant *grant = NULL;
    Redoubt__Result *result;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    result = apply_golden(&m, "GRANT_CREATE");
    assert_int_equal(view_grant(machine_view(&m), ACCOUNT, key_id, result->name, &grant), OK);
    assert_string_equal(grant->grantee, "arn:aws:iam::" ACCOUNT ":user/people/alice");
    assert_string_equal(grant->operations[1], "DescribeKey");
    assert_true(grant->is_whole);
    redoubt__grant__free_unpacked(grant, NULL);
    expect_ok(apply_golden(&m, "GRANT_DELETE"));
    assert_int_equal(view_grant(machine_view(&m), ACCOUNT, key_id, result->name, &grant), OK);
    assert_null(grant);
    command_result_free(result);
    machine_fini(&m);
}

/* The primary adopts a secret and hears from a member. Then a caller addresses that member. */
static void test_a_group_means_what_it_meant_to_its_primary(void **state) {
    static const char *const commands[] = {"KEY_CREATE", "SECRET_CREATE",  "GROUP_ORDER",
                                           "GROUP_STEP", "GROUP_ANSWERED", "SECRET_CREATE.3"};
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    struct machine m;
    Redoubt__Secret *secret;

    machine_init(&m, EAST);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        expect_ok(apply_golden(&m, commands[i]));
    }
    secret = machine_secret(&m, "prod/db");
    assert_int_equal(secret->group->stamp, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_int_equal(view_group_log(machine_view(&m), GOLDEN_GROUP, &log), OK);
    assert_int_equal(group_peer(log, WEST)->cursor, 1);
    secret = machine_secret(&m, "prod/signed");
    assert_string_equal(secret->kms_key_id, "alias/mine");
    assert_string_equal(secret->group->key->region, WEST);
    assert_string_equal(secret->group->key->name, "alias/theirs");
    redoubt__secret__free_unpacked(secret, NULL);
    machine_fini(&m);
}

/* A read gets a ticket above the adopted secret's stamp. A forced failover then ends that reign. */
static void test_a_majority_means_what_it_meant(void **state) {
    static const char *const commands[] = {"KEY_CREATE", "SECRET_CREATE", "GROUP_ORDER.3"};
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct machine m;
    Redoubt__Result *result;

    machine_init(&m, EAST);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        expect_ok(apply_golden(&m, commands[i]));
    }
    result = apply_golden(&m, "GROUP_BARRIER");
    assert_int_equal(result->code, OK);
    assert_int_equal(result->group_ticket->stamp, 2);
    assert_int_equal(result->group_ticket->lowest, 1);
    assert_int_equal(result->group_ticket->names[0], UINT64_C(0xde09e13f7b95f663));
    command_result_free(result);
    expect_ok(apply_golden(&m, "GROUP_ORDER.4"));
    assert_int_equal(view_groups(machine_view(&m), &groups), OK);
    assert_int_equal(group_role(groups->items[0], EAST, NULL), GROUP_PRIMARY);
    assert_true(groups->items[0]->config->is_automatic);
    result = apply_golden(&m, "GROUP_BARRIER");
    assert_int_equal(result->code, ERR_NOT_PRIMARY);
    command_result_free(result);
    machine_fini(&m);
}

/* A region joins with its first page, refuses writes, and takes over from the lost primary. */
static void test_a_group_means_what_it_meant_to_a_member(void **state) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct machine m;
    Redoubt__Secret *secret;
    uint64_t stamp = 0;

    machine_init(&m, WEST);
    expect_ok(apply_golden(&m, "KEY_CREATE"));
    expect_ok(apply_golden(&m, "GROUP_RECEIVE"));
    secret = machine_secret(&m, "prod/api");
    assert_non_null(secret);
    assert_int_equal(secret->group->stamp, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_int_equal(view_group_tombstone(machine_view(&m), GOLDEN_GROUP, "prod/gone", &stamp), OK);
    assert_int_equal(stamp, 2);
    expect_refusal(apply_golden(&m, "SECRET_CREATE.3"), ERR_NOT_PRIMARY, NULL);
    expect_ok(apply_golden(&m, "GROUP_ORDER.2"));
    assert_int_equal(view_groups(machine_view(&m), &groups), OK);
    assert_true(group_is_led_by(groups->items[0], WEST));
    assert_int_equal(groups->items[0]->epoch->number, 5);
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_command_is_read_and_written_again),
        cmocka_unit_test(test_every_command_means_what_it_meant),
        cmocka_unit_test(test_a_renewal_means_what_it_meant),
        cmocka_unit_test(test_level_7_means_what_it_meant),
        cmocka_unit_test(test_tags_and_policy_mean_what_they_meant),
        cmocka_unit_test(test_changes_mean_what_they_meant),
        cmocka_unit_test(test_an_import_means_what_it_meant),
        cmocka_unit_test(test_a_copy_means_what_it_meant),
        cmocka_unit_test(test_rotation_means_what_it_meant),
        cmocka_unit_test(test_levels_and_join_tokens_mean_what_they_meant),
        cmocka_unit_test(test_peers_mean_what_they_meant),
        cmocka_unit_test(test_a_lost_region_means_what_it_meant),
        cmocka_unit_test(test_a_change_of_the_directory_means_what_it_meant),
        cmocka_unit_test(test_another_home_means_what_it_meant),
        cmocka_unit_test(test_keys_mean_what_they_meant),
        cmocka_unit_test(test_a_multi_region_key_means_what_it_meant),
        cmocka_unit_test(test_an_overwritten_secret_means_what_it_meant),
        cmocka_unit_test(test_a_change_of_root_keys_means_what_it_meant),
        cmocka_unit_test(test_a_grant_means_what_it_meant),
        cmocka_unit_test(test_a_group_means_what_it_meant_to_its_primary),
        cmocka_unit_test(test_a_group_means_what_it_meant_to_a_member),
        cmocka_unit_test(test_a_majority_means_what_it_meant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
