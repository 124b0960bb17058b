/* Which root key is the region's, and KMS keys that go from one to another. */
#include "tests/unit/state/commands/commands.h"

#include "crypto/keyring.h"
#include "storage/directory.h"

static int setup(void **state) {
    struct machine *m = malloc(sizeof(*m));

    machine_init(m, EAST);
    *state = m;
    return 0;
}

static int teardown(void **state) {
    machine_fini(*state);
    free(*state);
    return 0;
}

static ProtobufCBinaryData bytes_of(uint8_t *room, size_t len, uint8_t byte) {
    memset(room, byte, len);
    return (ProtobufCBinaryData){.len = len, .data = room};
}

/* Root keys are numbers here; `was` 0: the first that is named. */
static Redoubt__Result *root_set(struct machine *m, uint8_t was, uint8_t id) {
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    uint8_t room[2][KEYRING_ROOT_ID], origin[KEYRING_ORIGIN];

    set.has_was = set.has_origin = was != 0;
    set.was = bytes_of(room[0], KEYRING_ROOT_ID, was);
    set.has_id = true;
    set.id = bytes_of(room[1], KEYRING_ROOT_ID, id);
    set.origin = bytes_of(origin, KEYRING_ORIGIN, id);
    set.has_now_ms = true;
    set.now_ms = KIT_NOW;
    return machine_apply(m, COMMAND_ROOT_SET, &set.base);
}

static void expect_root(struct machine *m, uint8_t id, bool has_origin) {
    Redoubt__Root *root = NULL;

    assert_int_equal(view_root(machine_view(m), &root), OK);
    assert_non_null(root);
    assert_int_equal(root->id.data[0], id);
    assert_int_equal(root->has_origin, has_origin);
    assert_true(!has_origin || root->origin.data[0] == id);
    redoubt__root__free_unpacked(root, NULL);
}

static void test_one_root_key_follows_another(void **state) {
    struct machine *m = *state;
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    uint8_t id[KEYRING_ROOT_ID];

    expect_refusal(root_set(m, 1, 2), ERR_INVALID_REQUEST, NULL); /* none is named */
    expect_ok(root_set(m, 0, 1));
    expect_root(m, 1, false);
    expect_ok(root_set(m, 0, 1)); /* another leader says the same */
    expect_refusal(root_set(m, 0, 2), ERR_INVALID_REQUEST,
                   "The region's root key has changed in the meantime.");
    expect_ok(root_set(m, 1, 2));
    expect_root(m, 2, true);
    expect_refusal(root_set(m, 1, 3), ERR_INVALID_REQUEST, NULL);
    expect_ok(root_set(m, 1, 2)); /* and again, from before it was done */
    expect_root(m, 2, true);
    set.has_id = set.has_now_ms = true;
    set.id = bytes_of(id, sizeof(id) - 1, 3);
    set.now_ms = KIT_NOW;
    expect_refusal(machine_apply(m, COMMAND_ROOT_SET, &set.base), ERR_MALFORMED, NULL);
    expect_root(m, 2, true);
}

/* --- KMS keys --- */

#define KEY_ID "11111111-2222-3333-4444-555555555555"

/* `root`: the number of the root key that it was made under; 0: it does not say. */
static Redoubt__Result *create_key(struct machine *m, uint8_t root) {
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    Redoubt__Key key = REDOUBT__KEY__INIT;
    Redoubt__KeyVersion version = REDOUBT__KEY_VERSION__INIT;
    Redoubt__KeyVersion *versions[] = {&version};
    ProtobufCMessageUnknownField later = {.tag = 900, .wire_type = 0};
    char account[] = ACCOUNT, alias[] = "alias/one", id[] = KEY_ID;
    uint8_t room[60], root_id[KEYRING_ROOT_ID], number[] = {7};

    later.len = 1;
    later.data = number;
    version.has_number = version.has_wrapped = true;
    version.number = 1;
    version.wrapped = bytes_of(room, sizeof(room), 1);
    version.has_root = root != 0;
    version.root = bytes_of(root_id, sizeof(root_id), root);
    version.base.n_unknown_fields = key.base.n_unknown_fields = 1;
    version.base.unknown_fields = key.base.unknown_fields = &later;
    key.id = id;
    key.has_state = key.has_created_ms = true;
    key.state = REDOUBT__KEY_STATE__KEY_DISABLED;
    key.created_ms = KIT_NOW;
    key.n_versions = 1;
    key.versions = versions;
    create.account = account;
    create.alias = alias;
    create.key = &key;
    return machine_apply(m, COMMAND_KEY_CREATE, &create.base);
}

/* Under root key 2. */
static Redoubt__Result *wrap(struct machine *m, const char *key_id, uint8_t was, uint8_t to,
                             size_t len) {
    Redoubt__KeysWrap command = REDOUBT__KEYS_WRAP__INIT;
    Redoubt__WrapItem item = REDOUBT__WRAP_ITEM__INIT;
    Redoubt__WrapItem *items[] = {&item};
    char account[] = ACCOUNT;
    uint8_t room[2][64], root[KEYRING_ROOT_ID];

    command.has_root = true;
    command.root = bytes_of(root, sizeof(root), 2);
    item.account = account;
    item.key_id = (char *)(uintptr_t)key_id;
    item.has_number = item.has_was = item.has_wrapped = true;
    item.number = 1;
    item.was = bytes_of(room[0], 60, was);
    item.wrapped = bytes_of(room[1], len, to);
    command.n_items = 1;
    command.items = items;
    return machine_apply(m, COMMAND_KEYS_WRAP, &command.base);
}

static void expect_wrapped(struct machine *m, uint8_t byte, uint64_t revision) {
    Redoubt__Key *key = NULL;

    assert_int_equal(view_key(machine_view(m), ACCOUNT, KEY_ID, &key), OK);
    assert_non_null(key);
    assert_int_equal(key->versions[0]->wrapped.len, 60);
    assert_int_equal(key->versions[0]->wrapped.data[59], byte);
    assert_int_equal(key->state, REDOUBT__KEY_STATE__KEY_DISABLED);
    assert_int_equal(key->revision, revision);
    assert_true(revision == 0 || key->versions[0]->root.data[0] == 2);
    /* What a later release says of keys is still there. */
    assert_int_equal(key->base.n_unknown_fields, 1);
    assert_int_equal(key->versions[0]->base.n_unknown_fields, 1);
    redoubt__key__free_unpacked(key, NULL);
}

static void test_material_is_replaced_by_what_was_made_of_it(void **state) {
    struct machine *m = *state;

    expect_ok(create_key(m, 0));
    expect_refusal(wrap(m, KEY_ID, 1, 2, 60), ERR_OUTDATED, NULL); /* no root key is named */
    expect_ok(root_set(m, 0, 1));
    expect_refusal(wrap(m, KEY_ID, 1, 2, 60), ERR_OUTDATED, NULL); /* another one is */
    expect_ok(root_set(m, 1, 2));
    expect_wrapped(m, 1, 0);
    expect_ok(wrap(m, KEY_ID, 1, 2, 60));
    expect_wrapped(m, 2, 1);
    expect_ok(wrap(m, KEY_ID, 1, 3, 60)); /* made of what is no longer there */
    expect_wrapped(m, 2, 1);
    expect_ok(wrap(m, "gone", 2, 3, 60));
    expect_refusal(wrap(m, KEY_ID, 2, 3, 59), ERR_MALFORMED, NULL);
    expect_wrapped(m, 2, 1);
}

/* The key with one more version, which was made under this root key. */
static Redoubt__Result *rotate_key(struct machine *m, const Redoubt__Key *from, uint8_t root) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    Redoubt__KeyVersion version = REDOUBT__KEY_VERSION__INIT;
    Redoubt__KeyVersion *versions[] = {from->versions[0], &version};
    Redoubt__Key key = *from;
    char account[] = ACCOUNT;
    uint8_t room[60], root_id[KEYRING_ROOT_ID];

    version.has_number = version.has_wrapped = version.has_root = true;
    version.number = 2;
    version.wrapped = bytes_of(room, sizeof(room), 9);
    version.root = bytes_of(root_id, sizeof(root_id), root);
    key.versions = versions;
    key.n_versions = 2;
    key.has_revision = true;
    key.revision++;
    put.account = account;
    put.key = &key;
    put.has_from_revision = true;
    put.from_revision = from->revision;
    return machine_apply(m, COMMAND_KEY_PUT, &put.base);
}

/* What was under way when another root key came into force does not make the former one needed
 * again, neither by new material nor by what it holds of the old. */
static void test_nothing_comes_to_need_a_former_root_key(void **state) {
    struct machine *m = *state;
    Redoubt__Key *before = NULL, *after = NULL;

    expect_ok(root_set(m, 0, 1));
    expect_ok(create_key(m, 1));
    assert_int_equal(view_key(machine_view(m), ACCOUNT, KEY_ID, &before), OK);
    expect_ok(root_set(m, 1, 2));
    expect_refusal(rotate_key(m, before, 1), ERR_OUTDATED, NULL);
    expect_ok(wrap(m, KEY_ID, 1, 2, 60));
    expect_refusal(rotate_key(m, before, 2), ERR_OUTDATED, NULL);
    expect_wrapped(m, 2, 1);
    assert_int_equal(view_key(machine_view(m), ACCOUNT, KEY_ID, &after), OK);
    expect_ok(rotate_key(m, after, 2));
    redoubt__key__free_unpacked(before, NULL);
    redoubt__key__free_unpacked(after, NULL);
}

static void test_a_new_key_lies_under_the_root_key_in_force(void **state) {
    struct machine *m = *state;

    expect_ok(root_set(m, 0, 1));
    expect_ok(root_set(m, 1, 2));
    expect_refusal(create_key(m, 1), ERR_OUTDATED, NULL);
    expect_ok(create_key(m, 2));
}

/* --- secrets of the directory --- */

#define ACCESS_KEY "AKIAABCDEFGHIJKLMNOP"
#define ENTRY      "access-key/" ACCESS_KEY

enum { OWN = KEYRING_OWN_OVERHEAD + 4 };

/* A secret under a root key: its id, then `byte`s. */
static ProtobufCBinaryData own_bytes(uint8_t room[OWN], uint8_t root, uint8_t byte) {
    memset(room, root, KEYRING_ROOT_ID);
    memset(room + KEYRING_ROOT_ID, byte, OWN - KEYRING_ROOT_ID);
    return (ProtobufCBinaryData){.len = OWN, .data = room};
}

/* The access key with this secret; `from` 0: a new one. */
static Redoubt__Result *put_access_key(struct machine *m, uint64_t from, uint8_t root,
                                       uint8_t byte) {
    Redoubt__DirectoryChange change = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected expected = REDOUBT__DIRECTORY_EXPECTED__INIT;
    Redoubt__DirectoryExpected *expected_at[] = {&expected};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *puts[] = {&entry};
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    char account[] = ACCOUNT, id[] = ACCESS_KEY, name[] = ENTRY;
    uint8_t room[OWN];

    key.id = id;
    key.account = account;
    key.has_secret = true;
    key.secret = own_bytes(room, root, byte);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    expected.name = name;
    expected.has_revision = from != 0;
    expected.revision = from;
    change.has_now_ms = true;
    change.now_ms = KIT_NOW;
    change.n_expected = change.n_puts = 1;
    change.expected = expected_at;
    change.puts = puts;
    return machine_apply(m, COMMAND_DIRECTORY_CHANGE, &change.base);
}

/* From (was_root, was) to (root, byte). */
static Redoubt__Result *seal_again(struct machine *m, uint8_t was_root, uint8_t was, uint8_t root,
                                   uint8_t byte) {
    Redoubt__OwnSeal seal = REDOUBT__OWN_SEAL__INIT;
    Redoubt__SealItem item = REDOUBT__SEAL_ITEM__INIT;
    Redoubt__SealItem *items[] = {&item};
    char name[] = ENTRY;
    uint8_t room[2][OWN];

    item.name = name;
    item.has_was = item.has_sealed = true;
    item.was = own_bytes(room[0], was_root, was);
    item.sealed = own_bytes(room[1], root, byte);
    seal.n_items = 1;
    seal.items = items;
    return machine_apply(m, COMMAND_OWN_SEAL, &seal.base);
}

static void expect_secret(struct machine *m, uint64_t revision, uint8_t root, uint8_t byte) {
    Redoubt__DirectoryEntry *entry = NULL;

    assert_int_equal(view_directory_entry(machine_view(m), ENTRY, &entry), OK);
    assert_non_null(entry);
    assert_int_equal(entry->revision, revision);
    assert_int_equal(entry->access_key->secret.data[0], root);
    assert_int_equal(entry->access_key->secret.data[OWN - 1], byte);
    redoubt__directory_entry__free_unpacked(entry, NULL);
}

static void test_secrets_of_the_directory_go_along(void **state) {
    struct machine *m = *state;

    expect_ok(root_set(m, 0, 1));
    expect_ok(put_access_key(m, 0, 1, 5));
    expect_refusal(seal_again(m, 1, 5, 2, 6), ERR_OUTDATED, NULL); /* 2 is not in force */
    expect_ok(root_set(m, 1, 2));
    expect_ok(put_access_key(m, 1, 1, 5)); /* changed before its turn has come */
    expect_secret(m, 2, 1, 5);
    expect_ok(seal_again(m, 1, 4, 2, 6)); /* made of another secret */
    expect_secret(m, 2, 1, 5);
    expect_ok(seal_again(m, 1, 5, 2, 6));
    expect_secret(m, 2, 2, 6); /* other regions have nothing to learn from it */
    /* Made before its turn came, committed after it. */
    expect_refusal(put_access_key(m, 2, 1, 5), ERR_OUTDATED, NULL);
    expect_ok(put_access_key(m, 2, 2, 6));
    expect_secret(m, 3, 2, 6);
}

static void test_a_new_secret_lies_under_the_root_key_in_force(void **state) {
    struct machine *m = *state;

    expect_ok(root_set(m, 0, 1));
    expect_ok(root_set(m, 1, 2));
    expect_refusal(put_access_key(m, 0, 1, 5), ERR_OUTDATED, NULL);
    expect_ok(put_access_key(m, 0, 2, 5));
}

#define ON_A_REGION(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_A_REGION(test_one_root_key_follows_another),
        ON_A_REGION(test_material_is_replaced_by_what_was_made_of_it),
        ON_A_REGION(test_nothing_comes_to_need_a_former_root_key),
        ON_A_REGION(test_a_new_key_lies_under_the_root_key_in_force),
        ON_A_REGION(test_secrets_of_the_directory_go_along),
        ON_A_REGION(test_a_new_secret_lies_under_the_root_key_in_force),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
