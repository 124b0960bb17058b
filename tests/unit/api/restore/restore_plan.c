/* Secrets come back as they were: the commands of a plan are applied to a region's state machine,
 * and what comes of them is compared with what was there. */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"

#include "api/restore/past_secrets.h"
#include "api/restore/restore_plan.h"
#include "base/wipe.h"
#include "crypto/digest.h"
#include "state/commands/secret_ops.h"
#include "storage/rotation.h"
#include "storage/vault.h"

#define FUNCTION "arn:aws:lambda:us-east-1:123456789012:function:turn"

struct past {
    struct machine m;
    struct keyring *keyring;
    struct restore_context context;
    Redoubt__PastSecrets *then; /* owned; a secret */
    struct restore_row row;
    size_t n_commands; /* of the last plan */
    bool restores_settings;
};

static void make_key(struct past *past, const char *alias, char *ret_id) {
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    struct err err;

    assert_int_equal(vault_new_key(past->keyring, world_system(), ACCOUNT, &create.key, &err), OK);
    (void)snprintf(ret_id, UUID_TEXT, "%s", create.key->id);
    create.account = (char *)(uintptr_t)ACCOUNT;
    create.alias = (char *)(uintptr_t)alias;
    expect_ok(machine_apply(&past->m, COMMAND_KEY_CREATE, &create.base));
    redoubt__key__free_unpacked(create.key, NULL);
}

static int begin(void **state) {
    static const uint8_t root[KEYRING_KEY] = {9};
    static struct past past;
    char id[UUID_TEXT];

    past = (struct past){.then = NULL};
    machine_init(&past.m, EAST);
    past.keyring = keyring_new(root, EAST, world_system());
    make_key(&past, VAULT_DEFAULT_ALIAS, id);
    *state = &past;
    return 0;
}

static int end(void **state) {
    struct past *past = *state;

    redoubt__past_secrets__free_unpacked(past->then, NULL);
    keyring_free(past->keyring);
    machine_fini(&past->m);
    return 0;
}

/* --- what happens in the region --- */

/* A value as clients put it. */
static Redoubt__NewValue *new_value(struct past *past, const struct call *call) {
    const struct vault_place place = {.region = EAST,
                                      .account = ACCOUNT,
                                      .name = call->name,
                                      .suffix = call->suffix,
                                      .version_id = call->token};
    const struct secret plain = {.data = (uint8_t *)(uintptr_t)call->text,
                                 .len = strlen(call->text)};
    Redoubt__NewValue *value = malloc(sizeof(*value));
    char *key = NULL;
    struct err err;

    redoubt__new_value__init(value);
    value->version_id = strdup(call->token);
    value->has_kind = true;
    value->kind = REDOUBT__VALUE_KIND__VALUE_STRING;
    value->has_digest = true;
    value->digest = (ProtobufCBinaryData){.data = malloc(DIGEST_SIZE), .len = DIGEST_SIZE};
    assert_int_equal(vault_resolve_key(machine_view(&past->m), ACCOUNT, call->key, &key, &err), OK);
    assert_int_equal(vault_seal(past->keyring, machine_view(&past->m), &place, key, value->kind,
                                &plain, &value->sealed, value->digest.data, &err),
                     OK);
    free(key);
    return value;
}

static void create(struct past *past, const struct call *call) {
    Redoubt__SecretCreate command = REDOUBT__SECRET_CREATE__INIT;

    command.ref = kit_ref(call);
    command.token = (char *)(uintptr_t)call->token;
    command.description = (char *)(uintptr_t)call->description;
    command.kms_key_id = (char *)(uintptr_t)call->key;
    command.value = new_value(past, call);
    command.targets = kit_targets(call, &command.n_targets);
    command.has_now_ms = true;
    command.now_ms = past->m.now_ms;
    expect_ok(machine_apply(&past->m, COMMAND_SECRET_CREATE, &command.base));
    for (size_t i = 0; i < command.n_targets; i++) {
        redoubt__replica_target__free_unpacked(command.targets[i], NULL);
    }
    free(command.targets);
    redoubt__secret_ref__free_unpacked(command.ref, NULL);
    redoubt__new_value__free_unpacked(command.value, NULL);
}

static void put(struct past *past, const struct call *call) {
    Redoubt__SecretPut command = REDOUBT__SECRET_PUT__INIT;

    command.ref = kit_ref(call);
    command.value = new_value(past, call);
    command.stages = (char **)(uintptr_t)call->labels;
    command.n_stages = kit_count(call->labels);
    command.has_now_ms = true;
    command.now_ms = past->m.now_ms;
    expect_ok(machine_apply(&past->m, COMMAND_SECRET_PUT, &command.base));
    redoubt__secret_ref__free_unpacked(command.ref, NULL);
    redoubt__new_value__free_unpacked(command.value, NULL);
}

static void remove_link(struct past *past, const char *name) {
    const struct call call = {.name = name};
    char *region = (char *)(uintptr_t)WEST;
    Redoubt__LinksRemove command = REDOUBT__LINKS_REMOVE__INIT;

    command.ref = kit_ref(&call);
    command.regions = &region;
    command.n_regions = 1;
    command.has_now_ms = true;
    command.now_ms = past->m.now_ms;
    expect_ok(machine_apply(&past->m, COMMAND_LINKS_REMOVE, &command.base));
    redoubt__secret_ref__free_unpacked(command.ref, NULL);
}

static void delete_secret(struct past *past, const char *name, int64_t window_ms) {
    const struct call call = {.name = name};
    Redoubt__SecretDelete command = REDOUBT__SECRET_DELETE__INIT;

    command.ref = kit_ref(&call);
    command.has_force = command.force = window_ms == 0;
    command.has_deletion_ms = command.has_now_ms = true;
    command.now_ms = past->m.now_ms;
    command.deletion_ms = command.now_ms + window_ms;
    expect_ok(machine_apply(&past->m, COMMAND_SECRET_DELETE, &command.base));
    redoubt__secret_ref__free_unpacked(command.ref, NULL);
}

/* --- and back --- */

/* What a rebuilt state would give. */
static void remember(struct past *past, const char *name) {
    const struct past_source source = {
        .view = machine_view(&past->m), .keyring = past->keyring, .region = EAST};
    struct past_place place = {.values = 0};
    struct buf body;
    struct err err;

    buf_init(&body, LIMIT_PEER_BODY);
    assert_int_equal(past_secret_write(&source, ACCOUNT, name, false, &place, &body, &err), OK);
    assert_true(place.is_done);
    redoubt__past_secrets__free_unpacked(past->then, NULL);
    past->then = redoubt__past_secrets__unpack(NULL, body.len, body.data);
    assert_non_null(past->then);
    buf_fini(&body);
}

static void plan(struct past *past, struct restore_commands *commands) {
    struct err err;

    past->m.now_ms += 1000;
    past->context.view = machine_view(&past->m);
    past->context.keyring = past->keyring;
    past->context.region = EAST;
    past->context.quotas = &quotas_default;
    past->context.now_ms = past->m.now_ms;
    past->then->secrets[0]->restores_settings = past->restores_settings;
    *commands = (struct restore_commands){.items = NULL};
    assert_int_equal(
        restore_plan(&past->context, past->then->secrets[0], commands, &past->row, &err), OK);
    past->n_commands = commands->n;
}

static void restore(struct past *past) {
    struct restore_commands commands;

    plan(past, &commands);
    for (size_t i = 0; i < commands.n; i++) {
        expect_ok(machine_apply_bytes(&past->m, commands.items[i]->command.data,
                                      commands.items[i]->command.len));
    }
    restore_commands_fini(&commands);
}

static void expect_no_more(struct past *past) {
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_UNCHANGED);
    assert_int_equal(past->n_commands, 0);
}

/* The version under this label has this value; *ret_id is its id. */
static void expect_under(struct past *past, const char *name, const char *label, const char *text,
                         char ret_id[LIMIT_TOKEN + 1]) {
    const struct view *view = machine_view(&past->m);
    Redoubt__Secret *secret = machine_secret(&past->m, name);
    const Redoubt__Version *version = version_labelled(secret, label);
    struct vault_place place = {.region = EAST, .account = ACCOUNT, .name = name};
    struct secret plain = {.data = NULL};
    Redoubt__Sealed *sealed = NULL;
    struct err err;

    assert_non_null(version);
    place.suffix = secret->suffix;
    place.version_id = version->id;
    assert_int_equal(view_value(view, ACCOUNT, name, version->id, &sealed), OK);
    assert_non_null(sealed);
    assert_int_equal(vault_open(past->keyring, view, &place, sealed, &plain, &err), OK);
    assert_int_equal(plain.len, strlen(text));
    assert_memory_equal(plain.data, text, plain.len);
    (void)snprintf(ret_id, LIMIT_TOKEN + 1, "%s", version->id);
    secret_fini(&plain);
    redoubt__sealed__free_unpacked(sealed, NULL);
    redoubt__secret__free_unpacked(secret, NULL);
}

static size_t count_versions(struct past *past, const char *name) {
    Redoubt__Secret *secret = machine_secret(&past->m, name);
    const size_t n = secret->n_versions;

    redoubt__secret__free_unpacked(secret, NULL);
    return n;
}

/* Four versions: without a label, AWSPREVIOUS, AWSCURRENT and one of its own. */
static void make_four(struct past *past) {
    create(past, &(struct call){.name = "a",
                                .suffix = "AbCdEf",
                                .token = "one",
                                .text = "first",
                                .description = "of then",
                                .targets = {WEST}});
    put(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "two", .text = "second"});
    put(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "three", .text = "third"});
    put(past, &(struct call){.name = "a",
                             .suffix = "AbCdEf",
                             .token = "four",
                             .text = "fourth",
                             .labels = {"BLUE"}});
}

static void a_deleted_secret_comes_back(void **state) {
    struct past *past = *state;
    char id[LIMIT_TOKEN + 1];
    Redoubt__Secret *secret;
    Redoubt__Link *link;

    make_four(past);
    remember(past, "a");
    remove_link(past, "a");
    delete_secret(past, "a", 0);
    assert_null(machine_secret(&past->m, "a"));

    past->context.is_dry_run = true;
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_RECREATED);
    assert_int_equal(past->n_commands, 0);
    assert_null(machine_secret(&past->m, "a"));

    past->context.is_dry_run = false;
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_RECREATED);
    assert_int_equal(past->row.then.versions, 4);
    assert_int_equal(past->row.now.versions, 0);
    assert_string_equal(past->row.then.labels, "AWSCURRENT three, BLUE four, AWSPREVIOUS two");
    expect_under(past, "a", "AWSCURRENT", "third", id);
    assert_string_equal(id, "three");
    expect_under(past, "a", "AWSPREVIOUS", "second", id);
    assert_string_equal(id, "two");
    expect_under(past, "a", "BLUE", "fourth", id);
    secret = machine_secret(&past->m, "a");
    assert_string_equal(secret->suffix, "AbCdEf");
    assert_string_equal(secret->description, "of then");
    assert_int_equal(secret->n_versions, 4);
    assert_int_equal(version_find(secret, "one")->n_stages, 0);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_null(machine_link(&past->m, "a", WEST));
    assert_non_null(strstr(past->row.note, "--replace: its replica in " WEST));
    past->restores_settings = true;
    restore(past);
    link = machine_link(&past->m, "a", WEST);
    assert_non_null(link);
    assert_false(link->force);
    redoubt__link__free_unpacked(link, NULL);
    expect_no_more(past);
}

/* The date of the log entry is another matter. Nodes of a lower level may not know the field. */
static void its_date_of_creation_comes_back(void **state) {
    struct past *past = *state;
    const unsigned levels[] = {LEVEL_OF_RETURNS - 1, LEVEL_OF_RETURNS};

    create(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "one", .text = "first"});
    remember(past, "a");
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        const int64_t then_ms = past->then->secrets[0]->secret->created_ms;
        Redoubt__Secret *secret;
        delete_secret(past, "a", 0);
        past->m.level = levels[i];
        restore(past);
        secret = machine_secret(&past->m, "a");
        assert_int_equal(secret->created_ms, i == 0 ? past->m.now_ms : then_ms);
        assert_int_equal(secret->changed_ms, past->m.now_ms);
        redoubt__secret__free_unpacked(secret, NULL);
    }
    past->m.level = 0;
}

static void later_versions_stay(void **state) {
    struct past *past = *state;
    char id[LIMIT_TOKEN + 1];

    make_four(past);
    remember(past, "a");
    put(past, &(struct call){.name = "a",
                             .suffix = "AbCdEf",
                             .token = "five",
                             .text = "wrong",
                             .labels = {"AWSCURRENT", "BLUE", "GREEN"}});
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_CHANGED);
    expect_under(past, "a", "AWSCURRENT", "third", id);
    expect_under(past, "a", "AWSPREVIOUS", "second", id);
    expect_under(past, "a", "BLUE", "fourth", id);
    expect_under(past, "a", "GREEN", "wrong", id);
    assert_int_equal(count_versions(past, "a"), 5);
    expect_no_more(past);
}

static void an_id_that_is_taken_is_left_alone(void **state) {
    struct past *past = *state;
    char id[LIMIT_TOKEN + 1];

    make_four(past);
    remember(past, "a");
    remove_link(past, "a");
    delete_secret(past, "a", 0);
    create(past,
           &(struct call){.name = "a", .suffix = "AbCdEf", .token = "three", .text = "another"});
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_CHANGED);
    expect_under(past, "a", "AWSCURRENT", "third", id);
    assert_string_not_equal(id, "three");
    assert_int_equal(count_versions(past, "a"), 5);
    expect_no_more(past);
}

static void a_namesake_is_asked_for(void **state) {
    struct past *past = *state;
    char id[LIMIT_TOKEN + 1];

    make_four(past);
    remember(past, "a");
    remove_link(past, "a");
    delete_secret(past, "a", 0);
    create(past, &(struct call){.name = "a", .suffix = "GhIjKl", .token = "new", .text = "new"});
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_REFUSED);
    assert_non_null(strstr(past->row.note, "a-GhIjKl"));
    assert_int_equal(past->n_commands, 0);

    past->context.takes_namesake = true;
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_CHANGED);
    expect_under(past, "a", "AWSCURRENT", "third", id);
    assert_int_equal(count_versions(past, "a"), 5);
    expect_no_more(past);
    past->context.takes_namesake = false;
}

static void a_scheduled_deletion_is_taken_back(void **state) {
    struct past *past = *state;
    Redoubt__Secret *secret;

    create(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "one", .text = "first"});
    remember(past, "a");
    delete_secret(past, "a", KIT_DAY_MS);
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_CHANGED);
    assert_non_null(strstr(past->row.note, "deleted"));
    secret = machine_secret(&past->m, "a");
    assert_false(secret->has_deletion_ms);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_no_more(past);
}

static void a_key_that_is_gone_is_told(void **state) {
    struct past *past = *state;
    char key[UUID_TEXT], id[LIMIT_TOKEN + 1];
    Redoubt__KeyPurge purge = REDOUBT__KEY_PURGE__INIT;
    Redoubt__KeyPut set = REDOUBT__KEY_PUT__INIT;
    Redoubt__Secret *secret;

    make_key(past, "alias/own", key);
    create(past, &(struct call){
                     .name = "a", .suffix = "AbCdEf", .token = "one", .text = "first", .key = key});
    remember(past, "a");
    delete_secret(past, "a", 0);
    restore(past);
    secret = machine_secret(&past->m, "a");
    assert_string_equal(secret->kms_key_id, key);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_string_equal(past->row.note, "");

    assert_int_equal(view_key(machine_view(&past->m), ACCOUNT, key, &set.key), OK);
    set.account = purge.account = (char *)(uintptr_t)ACCOUNT;
    set.has_from_revision = true;
    set.from_revision = set.key->revision;
    set.key->has_revision = true;
    set.key->revision++;
    set.key->state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    set.key->has_deletion_ms = true;
    set.key->deletion_ms = past->m.now_ms;
    expect_ok(machine_apply(&past->m, COMMAND_KEY_PUT, &set.base));
    expect_no_more(past); /* its deletion may be cancelled, and the secret needs no other */
    assert_string_equal(past->row.note, "");
    delete_secret(past, "a", 0);
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_REFUSED);
    assert_non_null(strstr(past->row.note, key));
    assert_null(machine_secret(&past->m, "a"));

    make_key(past, "alias/other", key);
    create(past, &(struct call){
                     .name = "a", .suffix = "GhIjKl", .token = "new", .text = "new", .key = key});
    past->context.takes_namesake = true;
    restore(past);
    secret = machine_secret(&past->m, "a");
    assert_string_equal(version_labelled(secret, "AWSCURRENT")->key_id, key);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_under(past, "a", "AWSCURRENT", "first", id);
    expect_no_more(past);
    redoubt__key__free_unpacked(set.key, NULL);
}

static void set_rotation(struct past *past, const char *token) {
    const struct call call = {.name = "a"};
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;

    set.ref = kit_ref(&call);
    set.token = (char *)(uintptr_t)token;
    set.has_immediately = set.immediately = true;
    set.function_arn = (char *)(uintptr_t)FUNCTION;
    rules.has_automatically_after_days = true;
    rules.automatically_after_days = 10;
    set.rules = &rules;
    set.has_now_ms = true;
    set.now_ms = past->m.now_ms;
    expect_ok(machine_apply(&past->m, COMMAND_ROTATION_SET, &set.base));
    redoubt__secret_ref__free_unpacked(set.ref, NULL);
}

/* With one under way then, whose version had no value yet. */
static void rotation_counts_from_now(void **state) {
    struct past *past = *state;
    Redoubt__Secret *secret;
    int64_t due_ms = 0;

    create(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "one", .text = "first"});
    set_rotation(past, "two");
    remember(past, "a");
    assert_non_null(rotation_run(past->then->secrets[0]->secret));
    delete_secret(past, "a", 0);
    past->m.now_ms += 100 * KIT_DAY_MS;
    restore(past);
    secret = machine_secret(&past->m, "a");
    assert_int_equal(secret->n_versions, 1);
    assert_true(secret->rotation->enabled);
    assert_string_equal(secret->rotation->function_arn, FUNCTION);
    assert_null(rotation_run(secret));
    assert_true(rotation_due(secret, &due_ms));
    assert_true(due_ms > past->m.now_ms + 8 * KIT_DAY_MS);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_no_more(past);
}

/* The value is never stored without the policy, and a second restore adds what is missing. */
static void an_interrupted_restore_is_completed(void **state) {
    static const char policy[] = "{\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\","
                                 "\"Action\":\"secretsmanager:*\",\"Resource\":\"*\"}}";
    struct past *past = *state;
    char id[LIMIT_TOKEN + 1];

    create(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "one", .text = "first"});
    set_rotation(past, "one");
    remember(past, "a");
    past->then->secrets[0]->secret->policy = strdup(policy);
    for (size_t n_applied = 1; n_applied < 4; n_applied++) {
        struct restore_commands commands;

        delete_secret(past, "a", 0);
        plan(past, &commands);
        assert_int_equal(commands.n, 4);
        for (size_t i = 0; i < n_applied; i++) {
            expect_ok(machine_apply_bytes(&past->m, commands.items[i]->command.data,
                                          commands.items[i]->command.len));
        }
        restore_commands_fini(&commands);
        Redoubt__Secret *secret = machine_secret(&past->m, "a");

        assert_true(secret->n_versions == 0 || secret->policy != NULL);
        redoubt__secret__free_unpacked(secret, NULL);
        restore(past);
        secret = machine_secret(&past->m, "a");
        assert_string_equal(secret->policy, policy);
        assert_true(secret->rotation->enabled);
        redoubt__secret__free_unpacked(secret, NULL);
        expect_under(past, "a", "AWSCURRENT", "first", id);
    }
}

/* Which regions are primaries is not for a copy to say. */
static void a_replica_is_left(void **state) {
    struct past *past = *state;
    Redoubt__Secret *secret;

    create(past, &(struct call){.name = "a", .suffix = "AbCdEf", .token = "one", .text = "first"});
    remember(past, "a");
    secret = past->then->secrets[0]->secret;
    secret->replica_of = malloc(sizeof(*secret->replica_of));
    redoubt__origin__init(secret->replica_of);
    secret->replica_of->region = strdup(WEST);
    delete_secret(past, "a", 0);
    restore(past);
    assert_int_equal(past->row.outcome, RESTORE_LEFT);
    assert_non_null(strstr(past->row.note, WEST));
    assert_int_equal(past->n_commands, 0);
}

/* A secret with more values than go at once. */
static void parts_make_a_whole(void **state) {
    enum { VERSIONS = 30, ROOM = 8000 };
    struct past *past = *state;
    const struct past_source source = {
        .view = machine_view(&past->m), .keyring = past->keyring, .region = EAST};
    struct past_place place = {.values = 0};
    static char text[1001];
    char token[16], id[LIMIT_TOKEN + 1];
    Redoubt__PastSecrets *parts[VERSIONS];
    size_t n = 0;
    struct err err;

    memset(text, 'x', sizeof(text) - 1);
    for (int i = 0; i < VERSIONS; i++) {
        const struct call call = {.name = "a", .suffix = "AbCdEf", .token = token, .text = text};
        (void)snprintf(token, sizeof(token), "token-%d", i);
        text[0] = (char)('A' + i);
        i == 0 ? create(past, &call) : put(past, &call);
    }
    while (!place.is_done) {
        struct buf body;
        buf_init(&body, ROOM);
        assert_true(n < VERSIONS);
        assert_int_equal(past_secret_write(&source, ACCOUNT, "a", false, &place, &body, &err), OK);
        parts[n] = redoubt__past_secrets__unpack(NULL, body.len, body.data);
        assert_int_equal(parts[n]->n_secrets, 1);
        assert_true(parts[n]->secrets[0]->n_values > 0);
        n++;
        buf_fini(&body);
    }
    assert_true(n > 4);
    delete_secret(past, "a", 0);
    for (size_t i = 0; i < n; i++) {
        redoubt__past_secrets__free_unpacked(past->then, NULL);
        past->then = parts[i];
        restore(past);
        expect_under(past, "a", "AWSCURRENT", text, id);
    }
    assert_int_equal(count_versions(past, "a"), VERSIONS);
    expect_no_more(past);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_deleted_secret_comes_back, begin, end),
        cmocka_unit_test_setup_teardown(its_date_of_creation_comes_back, begin, end),
        cmocka_unit_test_setup_teardown(later_versions_stay, begin, end),
        cmocka_unit_test_setup_teardown(an_id_that_is_taken_is_left_alone, begin, end),
        cmocka_unit_test_setup_teardown(a_namesake_is_asked_for, begin, end),
        cmocka_unit_test_setup_teardown(a_scheduled_deletion_is_taken_back, begin, end),
        cmocka_unit_test_setup_teardown(a_key_that_is_gone_is_told, begin, end),
        cmocka_unit_test_setup_teardown(rotation_counts_from_now, begin, end),
        cmocka_unit_test_setup_teardown(an_interrupted_restore_is_completed, begin, end),
        cmocka_unit_test_setup_teardown(a_replica_is_left, begin, end),
        cmocka_unit_test_setup_teardown(parts_make_a_whole, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
