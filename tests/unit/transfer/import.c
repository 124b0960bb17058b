/* Secrets of another place come into a region as they are there: the commands of an import are
 * applied to a region's state machine. */
#include "tests/unit/state/commands/commands.h"

#include "api/restore/import_plan.h"
#include "api/restore/past_secrets.pb-c.h"
#include "base/world.h"
#include "state/commands/secret_ops.h"
#include "storage/vault.h"
#include "transfer/moved_pack.h"

static const int64_t there_ms = 1600000000000;

struct place {
    struct machine m;
    struct keyring *keyring;
    struct restore_context context;
    struct restore_row row;
    size_t n_commands;
};

static void raise_level(struct machine *m) {
    Redoubt__SetLevel command = REDOUBT__SET_LEVEL__INIT;

    command.has_level = true;
    command.level = LEVEL_OF_RETURNS;
    expect_ok(machine_apply(m, COMMAND_SET_LEVEL, &command.base));
}

static int begin(void **state) {
    static const uint8_t root[KEYRING_KEY] = {9};
    static struct place place;
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    struct err err;

    place = (struct place){.n_commands = 0};
    machine_init(&place.m, EAST);
    raise_level(&place.m);
    place.keyring = keyring_new(root, EAST, world_system());
    assert_int_equal(vault_new_key(place.keyring, world_system(), ACCOUNT, &create.key, &err), OK);
    create.account = (char *)(uintptr_t)ACCOUNT;
    create.alias = (char *)(uintptr_t)VAULT_DEFAULT_ALIAS;
    expect_ok(machine_apply(&place.m, COMMAND_KEY_CREATE, &create.base));
    redoubt__key__free_unpacked(create.key, NULL);
    place.context = (struct restore_context){.keyring = place.keyring,
                                             .region = EAST,
                                             .quotas = &quotas_default,
                                             .world = world_system()};
    *state = &place;
    return 0;
}

static int end(void **state) {
    struct place *place = *state;

    keyring_free(place->keyring);
    machine_fini(&place->m);
    return 0;
}

/* --- what comes --- */

static void add(struct moved_secret *secret, const char *id, const char *label, const char *text,
                int64_t created_ms) {
    const struct moved_version version = {.id = id,
                                          .labels = &label,
                                          .n_labels = label != NULL ? 1 : 0,
                                          .created_ms = created_ms,
                                          .data = text,
                                          .len = strlen(text)};

    assert_true(moved_secret_add(secret, &version));
}

/* As the service would have it. */
static struct moved_secret *make(const char *name, int64_t changed_ms) {
    struct moved_secret *secret = moved_secret_new(name);

    assert_non_null(secret);
    secret->record->suffix = strdup("AbCdEf");
    secret->record->has_created_ms = secret->record->has_changed_ms = true;
    secret->record->created_ms = there_ms;
    secret->record->changed_ms = changed_ms;
    add(secret, "11111111-1111-1111-1111-111111111111", "AWSPREVIOUS", "first", there_ms);
    add(secret, "22222222-2222-2222-2222-222222222222", "AWSCURRENT", "second", there_ms + 5);
    assert_true(moved_secret_describe(secret, "of there"));
    assert_true(moved_secret_tag(secret, "team", "blue"));
    return secret;
}

/* Applies what the plan has for one document. */
static void import_document(struct place *place, const struct buf *body) {
    Redoubt__PastSecrets *list = redoubt__past_secrets__unpack(NULL, body->len, body->data);
    struct restore_commands commands = {.items = NULL};
    struct err err;

    assert_non_null(list);
    assert_int_equal(list->n_secrets, 1);
    place->m.now_ms += 1000;
    place->context.view = machine_view(&place->m);
    place->context.now_ms = place->m.now_ms;
    assert_int_equal(import_plan(&place->context, list->secrets[0], &commands, &place->row, &err),
                     OK);
    place->n_commands = commands.n;
    for (size_t i = 0; i < commands.n; i++) {
        expect_ok(machine_apply_bytes(&place->m, commands.items[i]->command.data,
                                      commands.items[i]->command.len));
    }
    restore_commands_fini(&commands);
    redoubt__past_secrets__free_unpacked(list, NULL);
}

/* `room` of a document: what does not fit comes with the next. Returns their number. */
static size_t import(struct place *place, const struct moved_secret *secret, bool is_bare,
                     size_t room) {
    struct moved_place at = {.values = 0};
    size_t n = 0;

    while (!at.is_done) {
        struct buf body;
        buf_init(&body, room);
        assert_true(moved_pack(secret, ACCOUNT, is_bare, &at, &body));
        assert_true(body.len > 0);
        import_document(place, &body);
        buf_fini(&body);
        n++;
    }
    return n;
}

static void expect_read_value(struct place *place, const char *name, const char *label,
                              const char *text) {
    Redoubt__Secret *secret = machine_secret(&place->m, name);
    const Redoubt__Version *version = version_labelled(secret, label);
    Redoubt__Sealed *sealed = NULL;
    struct secret plain;
    struct err err;

    assert_non_null(version);
    const struct vault_place at = {.region = EAST,
                                   .account = ACCOUNT,
                                   .name = name,
                                   .suffix = secret->suffix,
                                   .version_id = version->id};
    assert_int_equal(view_value(machine_view(&place->m), ACCOUNT, name, version->id, &sealed), OK);
    assert_non_null(sealed);
    assert_int_equal(vault_open(place->keyring, machine_view(&place->m), &at, sealed, &plain, &err),
                     OK);
    assert_int_equal(plain.len, strlen(text));
    assert_memory_equal(plain.data, text, plain.len);
    secret_fini(&plain);
    redoubt__sealed__free_unpacked(sealed, NULL);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* --- tests --- */

static void test_it_is_as_it_was_there(void **state) {
    struct place *place = *state;
    struct moved_secret *there = make("app/db", there_ms + 7);
    Redoubt__Secret *secret;

    assert_int_equal(import(place, there, false, LIMIT_HTTP_BODY), 1);
    assert_int_equal(place->row.outcome, RESTORE_RECREATED);
    secret = machine_secret(&place->m, "app/db");
    assert_string_equal(secret->suffix, "AbCdEf");
    assert_int_equal(secret->created_ms, there_ms);
    assert_int_equal(secret->changed_ms, there_ms + 7);
    assert_string_equal(secret->description, "of there");
    assert_string_equal(secret->tags[0]->value, "blue");
    assert_int_equal(secret->n_versions, 2);
    assert_string_equal(secret->versions[1]->id, "22222222-2222-2222-2222-222222222222");
    assert_int_equal(secret->versions[1]->created_ms, there_ms + 5);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_read_value(place, "app/db", "AWSCURRENT", "second");
    expect_read_value(place, "app/db", "AWSPREVIOUS", "first");

    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_UNCHANGED);
    assert_int_equal(place->n_commands, 0);
    moved_secret_free(there);
}

/* What the source has changed since comes; a date alone tells whether it has to be read. */
static void test_a_change_there_comes(void **state) {
    struct place *place = *state;
    struct moved_secret *there = make("app/db", there_ms + 7);

    (void)import(place, there, false, LIMIT_HTTP_BODY);
    place->context.is_dry_run = true;
    (void)import(place, there, true, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_UNCHANGED);
    there->record->changed_ms += 100;
    (void)import(place, there, true, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_CHANGED);
    place->context.is_dry_run = false;

    free(there->record->versions[1]->stages[0]);
    there->record->versions[1]->stages[0] = strdup("old");
    add(there, "33333333-3333-3333-3333-333333333333", "AWSCURRENT", "third", there_ms + 90);
    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_CHANGED);
    expect_read_value(place, "app/db", "AWSCURRENT", "third");
    expect_read_value(place, "app/db", "old", "second");
    there->record->changed_ms = there_ms; /* an older copy of the source takes nothing back */
    free(there->record->description);
    there->record->description = strdup("older");
    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_REFUSED);
    moved_secret_free(there);
}

static void change_here(struct place *place, const char *name) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretUpdate update = REDOUBT__SECRET_UPDATE__INIT;

    ref.account = (char *)(uintptr_t)ACCOUNT;
    ref.name = (char *)(uintptr_t)name;
    update.ref = &ref;
    update.description = (char *)(uintptr_t) "of here";
    update.has_now_ms = true;
    update.now_ms = place->m.now_ms += 1000;
    expect_ok(machine_apply(&place->m, COMMAND_SECRET_UPDATE, &update.base));
}

static void test_a_change_here_stays_unless_it_is_replaced(void **state) {
    struct place *place = *state;
    struct moved_secret *there = make("app/db", there_ms + 7),
                        *other = make("app/db", there_ms + 8);
    Redoubt__Secret *secret;

    (void)import(place, there, false, LIMIT_HTTP_BODY);
    change_here(place, "app/db");
    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_REFUSED);
    assert_int_equal(place->n_commands, 0);
    assert_non_null(strstr(place->row.note, "--replace"));

    place->context.takes_namesake = true;
    free(other->record->versions[0]->id); /* a version that is only here */
    other->record->versions[0]->id = strdup("44444444-4444-4444-4444-444444444444");
    (void)snprintf(other->values[0].version_id, sizeof(other->values[0].version_id),
                   "44444444-4444-4444-4444-444444444444");
    (void)import(place, other, false, LIMIT_HTTP_BODY);
    place->context.takes_namesake = false;
    assert_int_equal(place->row.outcome, RESTORE_CHANGED);
    secret = machine_secret(&place->m, "app/db");
    assert_string_equal(secret->description, "of there");
    assert_int_equal(secret->n_versions, 3);
    assert_int_equal(version_find(secret, "11111111-1111-1111-1111-111111111111")->n_stages, 0);
    redoubt__secret__free_unpacked(secret, NULL);
    expect_read_value(place, "app/db", "AWSPREVIOUS", "first");
    moved_secret_free(there);
    moved_secret_free(other);
}

static void test_a_name_and_a_value(void **state) {
    struct place *place = *state;
    struct moved_secret *first = moved_secret_new("KEY"), *second = moved_secret_new("KEY");

    first->is_plain = second->is_plain = true;
    assert_true(moved_secret_set_value(first, false, "one", 3));
    assert_true(moved_secret_set_value(second, false, "two", 3));
    (void)import(place, first, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_RECREATED);
    assert_int_equal(strlen(place->row.suffix), LIMIT_ARN_SUFFIX);
    (void)import(place, first, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_UNCHANGED);
    (void)import(place, second, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_REFUSED);
    expect_read_value(place, "KEY", "AWSCURRENT", "one");
    place->context.takes_namesake = true;
    (void)import(place, second, false, LIMIT_HTTP_BODY);
    place->context.takes_namesake = false;
    assert_int_equal(place->row.outcome, RESTORE_CHANGED);
    expect_read_value(place, "KEY", "AWSCURRENT", "two");
    expect_read_value(place, "KEY", "AWSPREVIOUS", "one");
    moved_secret_free(first);
    moved_secret_free(second);
}

/* Values that are too many for one request follow. */
static void test_it_comes_in_parts(void **state) {
    static char text[40000];
    struct place *place = *state;
    struct moved_secret *there = make("app/db", there_ms + 7);

    memset(text, 'x', sizeof(text) - 1);
    add(there, "55555555-5555-5555-5555-555555555555", "large", text, there_ms + 6);
    add(there, "66666666-6666-6666-6666-666666666666", "larger", text, there_ms + 6);
    assert_int_equal(import(place, there, false, 50000), 2);
    expect_read_value(place, "app/db", "large", text);
    expect_read_value(place, "app/db", "larger", text);
    expect_read_value(place, "app/db", "AWSCURRENT", "second");
    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_UNCHANGED);
    moved_secret_free(there);
}

static void expect_refused(struct place *place, const struct moved_secret *there, const char *why) {
    (void)import(place, there, false, LIMIT_HTTP_BODY);
    assert_int_equal(place->row.outcome, RESTORE_REFUSED);
    assert_int_equal(place->n_commands, 0);
    assert_non_null(strstr(place->row.note, why));
}

static void test_what_cannot_come_says_why(void **state) {
    static char text[LIMIT_VALUE + 2];
    struct place *place = *state;
    struct moved_secret *name = make("with blank", there_ms), *policy = make("policy", there_ms);
    struct moved_secret *large = make("large", there_ms), *other = make("app/db", there_ms);

    expect_refused(place, name, "this name");
    policy->record->policy = strdup("{\"Statement\": 3}");
    expect_refused(place, policy, "resource policy");
    memset(text, 'x', sizeof(text) - 1);
    add(large, "55555555-5555-5555-5555-555555555555", "large", text, there_ms);
    expect_refused(place, large, "65537 bytes");

    (void)import(place, other, false, LIMIT_HTTP_BODY);
    free(other->record->suffix);
    other->record->suffix = strdup("ZzZzZz");
    free(other->record->description);
    other->record->description = strdup("another");
    expect_refused(place, other, "app/db-AbCdEf");
    moved_secret_free(name);
    moved_secret_free(policy);
    moved_secret_free(large);
    moved_secret_free(other);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_it_is_as_it_was_there),
        TEST(test_a_change_there_comes),
        TEST(test_a_change_here_stays_unless_it_is_replaced),
        TEST(test_a_name_and_a_value),
        TEST(test_it_comes_in_parts),
        TEST(test_what_cannot_come_says_why),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
