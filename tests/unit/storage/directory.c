/* The directory in the state: names, entries, the order of changes, and the bytes of all of it. */
#include "tests/unit/storage/golden.h"

#include "base/limits.h"
#include "storage/directory.h"
#include "storage/keys.h"
#include "tests/unit/storage/scratch.h"

#define OTHER "210987654321"

static struct engine *engine;
static struct txn *txn;

static int setup(void **state) {
    engine = scratch_open(NULL);
    txn = txn_new(engine);
    return 0;
}

static int teardown(void **state) {
    txn_free(txn);
    engine_close(engine);
    return 0;
}

/* --- names --- */

static void expect_name(enum directory_kind kind, const char *account, const char *name,
                        const char *expected) {
    struct directory_name out;

    assert_true(directory_name(&out, kind, account, name));
    assert_string_equal(out.text, expected);
    assert_int_equal(directory_kind_of(out.text), kind);
}

static void test_names(void **state) {
    struct directory_name out;
    char longest[129];

    expect_name(DIRECTORY_ACCOUNT, "", ACCOUNT, "account/" ACCOUNT);
    expect_name(DIRECTORY_USER, ACCOUNT, "Alice", "user/" ACCOUNT "/alice");
    expect_name(DIRECTORY_ROLE, ACCOUNT, "a+b=c,d.@-_", "role/" ACCOUNT "/a+b=c,d.@-_");
    expect_name(DIRECTORY_ACCESS_KEY, "", "AKIAZ", "access-key/AKIAZ"); /* ids keep their case */
    expect_name(DIRECTORY_GROUP, ACCOUNT, "Devs", "group/" ACCOUNT "/devs");
    expect_name(DIRECTORY_GROUP_ID, "", "AGPAZ", "group-id/AGPAZ");
    memset(longest, 'P', 128);
    longest[128] = '\0';
    assert_true(directory_name(&out, DIRECTORY_INSTANCE_PROFILE, ACCOUNT, longest));
    assert_true(directory_name(&out, DIRECTORY_POLICY, ACCOUNT, longest));
    assert_false(directory_name(&out, DIRECTORY_USER, ACCOUNT, ""));
    assert_false(directory_name(&out, DIRECTORY_USER, ACCOUNT, "a/b"));
    assert_false(directory_name(&out, DIRECTORY_USER, "12345678901", "alice"));
    assert_false(directory_name(&out, DIRECTORY_USER, "1234567890123", "alice"));
    assert_false(directory_name(&out, DIRECTORY_USER, "12345678901/", "alice"));
    assert_int_equal(directory_kind_of("users/1"), DIRECTORY_KINDS);
    assert_int_equal(directory_kind_of("user"), DIRECTORY_KINDS);
}

/* --- entries --- */

static void put_user(const char *account, const char *name, uint64_t revision) {
    Redoubt__User user = REDOUBT__USER__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    user.account = text(account);
    user.name = text(name);
    entry.has_revision = true;
    entry.revision = revision;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    txn_put_directory_entry(txn, &entry);
}

static void test_what_a_whole_entry_has(void **state) {
    Redoubt__ManagedPolicy policy = REDOUBT__MANAGED_POLICY__INIT;
    Redoubt__PolicyVersion version = REDOUBT__POLICY_VERSION__INIT;
    Redoubt__PolicyVersion *versions[] = {&version};
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    assert_false(directory_entry_is_whole(&entry));
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_POLICY;
    entry.policy = &policy;
    policy.account = text(ACCOUNT);
    policy.name = text("read");
    policy.path = text("/");
    policy.id = text("ANPAEXAMPLE");
    version.has_number = true;
    version.number = 2;
    version.document = text("{}");
    policy.versions = versions;
    policy.n_versions = 1;
    policy.has_default_version = true;
    policy.default_version = 2;
    assert_true(directory_entry_is_whole(&entry));
    policy.default_version = 1; /* which is not there */
    assert_false(directory_entry_is_whole(&entry));
    policy.default_version = 2;
    tag.key = text("team");
    policy.tags = tags;
    policy.n_tags = 1;
    assert_false(directory_entry_is_whole(&entry)); /* a tag without a value */
    tag.value = text("");
    assert_true(directory_entry_is_whole(&entry));
}

/* What a walk has met, as one text. */
struct met {
    char text[256];
    size_t most;
    size_t n;
};

static bool meet(struct met *met, const char *name) {
    size_t len = strlen(met->text);

    (void)snprintf(met->text + len, sizeof(met->text) - len, "%s ", name);
    return ++met->n < met->most;
}

static bool meet_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    assert_non_null(strstr(name, "/"));
    return meet(arg, entry->user->name);
}

static bool meet_change(void *arg, uint64_t revision, const char *name) {
    char line[256];

    (void)snprintf(line, sizeof(line), "%u:%s", (unsigned)revision, strrchr(name, '/') + 1);
    return meet(arg, line);
}

static void expect_entries(const char *prefix, const char *after, size_t most,
                           const char *expected) {
    struct met met = {.most = most};

    assert_int_equal(view_each_directory_entry(txn_view(txn), prefix, after, meet_entry, &met), OK);
    assert_string_equal(met.text, expected);
}

static void expect_changes(uint64_t after, bool is_deleted, const char *expected) {
    struct met met = {.most = SIZE_MAX};

    assert_int_equal(
        view_each_directory_change(txn_view(txn), after, is_deleted, meet_change, &met), OK);
    assert_string_equal(met.text, expected);
}

static void test_entries_lie_in_order_of_name(void **state) {
    const char *prefix = "user/" ACCOUNT "/";
    Redoubt__DirectoryEntry *entry = NULL;

    put_user(ACCOUNT, "Carol", 1);
    put_user(ACCOUNT, "alice", 2);
    put_user(OTHER, "bob", 3);
    put_user(ACCOUNT, "Bob", 4);
    expect_entries(prefix, "", SIZE_MAX, "alice Bob Carol ");
    expect_entries(prefix, "", 2, "alice Bob ");
    expect_entries(prefix, "user/" ACCOUNT "/bob", SIZE_MAX, "Carol ");
    expect_entries(prefix, "user/" ACCOUNT "/b", SIZE_MAX, "Bob Carol ");
    expect_entries("user/" OTHER "/", "", SIZE_MAX, "bob ");
    assert_int_equal(view_directory_entry(txn_view(txn), "user/" ACCOUNT "/bob", &entry), OK);
    assert_string_equal(entry->user->name, "Bob");
    assert_int_equal(entry->revision, 4);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    entry = NULL;
    assert_int_equal(view_directory_entry(txn_view(txn), "user/" ACCOUNT "/dave", &entry), OK);
    assert_null(entry);
}

/* An entry stands in the order once, where it changed last; the deleted ones beside it. */
static void test_changes_lie_in_order_of_revision(void **state) {
    put_user(ACCOUNT, "alice", 1);
    put_user(ACCOUNT, "bob", 2);
    put_user(ACCOUNT, "alice", 3);
    expect_changes(0, false, "2:bob 3:alice ");
    expect_changes(2, false, "3:alice ");
    expect_changes(UINT64_MAX, false, "");
    txn_delete_directory_entry(txn, "user/" ACCOUNT "/bob", 4);
    txn_delete_directory_entry(txn, "user/" ACCOUNT "/nobody", 5);
    expect_changes(0, false, "3:alice ");
    expect_changes(0, true, "4:bob 5:nobody ");
    txn_forget_directory_deletion(txn, 4);
    expect_changes(0, true, "5:nobody ");
    expect_entries("user/" ACCOUNT "/", "", SIZE_MAX, "alice ");
    txn_commit(txn, 1);
    expect_changes(0, true, "5:nobody "); /* from the store now */
}

/* --- the bytes --- */

static void entry_check(const char *name, Redoubt__DirectoryEntry *entry) {
    entry->has_revision = 1;
    entry->revision = 7;
    entry->has_epoch = 1;
    entry->epoch = 2;
    record_check(name, RECORD_DIRECTORY_ENTRY, &entry->base);
}

static void test_golden_account_and_keys(void **state) {
    Redoubt__Account account = REDOUBT__ACCOUNT__INIT;
    Redoubt__AccessKey access_key = REDOUBT__ACCESS_KEY__INIT;
    Redoubt__SessionKey session_key = REDOUBT__SESSION_KEY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    char *ids[] = {text("AKIAABCDEFGHIJKLMNOP")};

    account.id = text(ACCOUNT);
    account.name = text("production");
    account.has_created_ms = 1;
    account.created_ms = 1700000000123;
    account.n_access_key_ids = 1;
    account.access_key_ids = ids;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCOUNT;
    entry.account = &account;
    entry_check("record_directory_account", &entry);
    access_key.id = ids[0];
    access_key.account = text(ACCOUNT);
    access_key.user = text("alice");
    access_key.has_active = 1;
    access_key.active = 1;
    access_key.has_created_ms = 1;
    access_key.created_ms = 1700000000456;
    access_key.has_secret = 1;
    access_key.secret = bytes("a sealed secret");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &access_key;
    entry_check("record_directory_access_key", &entry);
    session_key.has_number = 1;
    session_key.number = 3;
    session_key.has_created_ms = 1;
    session_key.created_ms = 1700000000789;
    session_key.has_secret = 1;
    session_key.secret = bytes("a sealed key");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY;
    entry.session_key = &session_key;
    entry_check("record_directory_session_key", &entry);
}

static void test_golden_holders(void **state) {
    Redoubt__User user = REDOUBT__USER__INIT;
    Redoubt__Role role = REDOUBT__ROLE__INIT;
    Redoubt__Permissions permissions = REDOUBT__PERMISSIONS__INIT;
    Redoubt__InlinePolicy own = REDOUBT__INLINE_POLICY__INIT;
    Redoubt__InlinePolicy *owns[] = {&own};
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    char *attached[] = {text("arn:aws:iam::" ACCOUNT ":policy/read")};
    char *ids[] = {text("AKIAABCDEFGHIJKLMNOP"), text("AKIAPONMLKJIHGFEDCBA")};

    own.name = text("own");
    own.document = text("{\"Statement\":[]}");
    tag.key = text("team");
    tag.value = text("core");
    permissions.n_inline_policies = 1;
    permissions.inline_policies = owns;
    permissions.n_attached = 1;
    permissions.attached = attached;
    permissions.boundary = text("arn:aws:iam::" ACCOUNT ":policy/most");
    user.account = role.account = text(ACCOUNT);
    user.path = role.path = text("/team/");
    user.has_created_ms = role.has_created_ms = 1;
    user.created_ms = role.created_ms = 1700000000123;
    user.permissions = role.permissions = &permissions;
    user.n_tags = role.n_tags = 1;
    user.tags = role.tags = tags;
    user.name = text("Alice");
    user.id = text("AIDAABCDEFGHIJKLMNOPQ");
    user.n_access_key_ids = 2;
    user.access_key_ids = ids;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    entry_check("record_directory_user", &entry);
    role.name = text("Deploy");
    role.id = text("AROAABCDEFGHIJKLMNOPQ");
    role.trust_policy = text("{\"Statement\":[]}");
    role.description = text("what it is for");
    role.has_max_session_seconds = 1;
    role.max_session_seconds = 7200;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ROLE;
    entry.role = &role;
    entry_check("record_directory_role", &entry);
}

static void test_golden_groups_and_profiles(void **state) {
    Redoubt__UserGroup group = REDOUBT__USER_GROUP__INIT;
    Redoubt__GroupId group_id = REDOUBT__GROUP_ID__INIT;
    Redoubt__InstanceProfile profile = REDOUBT__INSTANCE_PROFILE__INIT;
    Redoubt__Permissions permissions = REDOUBT__PERMISSIONS__INIT;
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    char *attached[] = {text("arn:aws:iam::" ACCOUNT ":policy/read")};

    permissions.n_attached = 1;
    permissions.attached = attached;
    group.account = group_id.account = profile.account = text(ACCOUNT);
    group.name = group_id.name = text("Devs");
    group.path = profile.path = text("/team/");
    group.id = group_id.id = text("AGPAABCDEFGHIJKLMNOPQ");
    group.has_created_ms = profile.has_created_ms = 1;
    group.created_ms = profile.created_ms = 1700000000123;
    group.permissions = &permissions;
    group.has_members = 1;
    group.members = 3;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP;
    entry.group = &group;
    entry_check("record_directory_group", &entry);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP_ID;
    entry.group_id = &group_id;
    entry_check("record_directory_group_id", &entry);
    tag.key = text("team");
    tag.value = text("core");
    profile.name = text("web");
    profile.id = text("AIPAABCDEFGHIJKLMNOPQ");
    profile.n_tags = 1;
    profile.tags = tags;
    profile.role = text("Deploy");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE;
    entry.instance_profile = &profile;
    entry_check("record_directory_instance_profile", &entry);
}

static void test_golden_open_id_provider(void **state) {
    Redoubt__OpenIdProvider provider = REDOUBT__OPEN_ID_PROVIDER__INIT;
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    char *client_ids[] = {text("sts.amazonaws.com"), text("other")};
    char *thumbprints[] = {text("0123456789abcdef0123456789abcdef01234567")};

    tag.key = text("team");
    tag.value = text("core");
    provider.account = text(ACCOUNT);
    provider.id = text("00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff");
    provider.url = text("id.example.com/realm");
    provider.has_created_ms = 1;
    provider.created_ms = 1700000000123;
    provider.n_client_ids = 2;
    provider.client_ids = client_ids;
    provider.n_thumbprints = 1;
    provider.thumbprints = thumbprints;
    provider.n_tags = 1;
    provider.tags = tags;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_OPEN_ID_PROVIDER;
    entry.open_id_provider = &provider;
    entry_check("record_directory_open_id_provider", &entry);
}

static void test_golden_policy(void **state) {
    Redoubt__ManagedPolicy policy = REDOUBT__MANAGED_POLICY__INIT;
    Redoubt__PolicyVersion version = REDOUBT__POLICY_VERSION__INIT;
    Redoubt__PolicyVersion *versions[] = {&version};
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    tag.key = text("team");
    tag.value = text("core");
    version.has_number = 1;
    version.number = 3;
    version.document = text("{\"Statement\":[]}");
    version.has_created_ms = 1;
    version.created_ms = 1700000000456;
    policy.account = text(ACCOUNT);
    policy.name = text("read");
    policy.path = text("/");
    policy.id = text("ANPAABCDEFGHIJKLMNOPQ");
    policy.has_created_ms = 1;
    policy.created_ms = 1700000000123;
    policy.has_changed_ms = 1;
    policy.changed_ms = 1700000000456;
    policy.description = text("what it is for");
    policy.n_tags = 1;
    policy.tags = tags;
    policy.n_versions = 1;
    policy.versions = versions;
    policy.has_default_version = 1;
    policy.default_version = 3;
    policy.has_last_version = 1;
    policy.last_version = 4;
    policy.has_attachments = 1;
    policy.attachments = 2;
    policy.has_boundaries = 1;
    policy.boundaries = 1;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_POLICY;
    entry.policy = &policy;
    entry_check("record_directory_policy", &entry);
}

static void test_golden_head_and_keys(void **state) {
    Redoubt__Directory head = REDOUBT__DIRECTORY__INIT;
    Redoubt__DirectoryRow row = REDOUBT__DIRECTORY_ROW__INIT;
    struct key keys[4];
    struct buf content;

    head.home = text("eu-west-1");
    head.has_epoch = 1;
    head.epoch = 2;
    head.has_revision = 1;
    head.revision = 77;
    head.has_forgotten = 1;
    head.forgotten = 5;
    head.has_deletions = 1;
    head.deletions = 6;
    record_check("record_directory", RECORD_DIRECTORY, &head.base);
    row.name = text("user/" ACCOUNT "/alice");
    record_check("record_directory_row", RECORD_DIRECTORY_ROW, &row.base);
    key_begin(&keys[0], KEY_SPACE_DIRECTORY);
    assert_true(key_directory_entry(&keys[1], "user/" ACCOUNT "/alice"));
    key_directory_change(&keys[2], false, 0x0102030405060708U);
    key_directory_change(&keys[3], true, 0x0102030405060708U);
    buf_init(&content, GOLDEN_MAX);
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        buf_append_le16(&content, (uint16_t)keys[i].len);
        buf_append(&content, keys[i].data, keys[i].len);
    }
    golden_check("keys_directory", &content);
    buf_fini(&content);
}

int main(void) {
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_what_a_whole_entry_has),
        TEST(test_entries_lie_in_order_of_name),
        TEST(test_changes_lie_in_order_of_revision),
        cmocka_unit_test(test_golden_account_and_keys),
        cmocka_unit_test(test_golden_holders),
        cmocka_unit_test(test_golden_policy),
        cmocka_unit_test(test_golden_groups_and_profiles),
        cmocka_unit_test(test_golden_open_id_provider),
        cmocka_unit_test(test_golden_head_and_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
