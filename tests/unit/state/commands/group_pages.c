/* Sends a member of a failover group pages that a real primary sends only after rare losses. */
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"
#include "tests/unit/state/commands/commands.h"

enum { GROUP_ID = 7, VERSIONS_MAX = 4 };

static char east[] = EAST, west[] = WEST, account[] = ACCOUNT, name[] = "app/db",
            suffix[] = "AbCdEf";
static char ids[VERSIONS_MAX][2] = {"a", "b", "c", "d"};
static struct machine member;

struct page {
    uint64_t after, through;
    uint64_t head; /* the page is the last one if it ends there */
    Redoubt__InboundItem *item;
};

struct position {
    uint64_t complete, pending;
};

static struct position receive(Redoubt__GroupReport *report, struct page sent) {
    Redoubt__GroupReceive command = REDOUBT__GROUP_RECEIVE__INIT;
    Redoubt__GroupPage page = REDOUBT__GROUP_PAGE__INIT;

    FIELD_SET(report, id, GROUP_ID);
    FIELD_SET(report->self, complete, sent.head);
    FIELD_SET(&page, after, sent.after);
    FIELD_SET(&page, through, sent.through);
    FIELD_SET(&page, is_last, sent.through == sent.head);
    FIELD_SET(&page, complete, page.is_last ? sent.head : 0);
    FIELD_SET(&command, now_ms, KIT_NOW);
    command.from_region = east;
    command.report = report;
    command.page = &page;
    command.items = &sent.item;
    command.n_items = sent.item != NULL ? 1 : 0;
    Redoubt__Result *result = machine_apply(&member, COMMAND_GROUP_RECEIVE, &command.base);

    assert_int_equal(result->code, OK);
    assert_null(result->group_report->self->refusal);
    const struct position position = {result->group_report->self->complete,
                                      result->group_report->self->pending};

    command_result_free(result);
    return position;
}

static struct position send_page(struct page page) {
    static char group[] = "apps", prefix[] = "app/";
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__GroupBranch branch = REDOUBT__GROUP_BRANCH__INIT, *history = &branch;
    Redoubt__GroupMember first = REDOUBT__GROUP_MEMBER__INIT, second = first;
    Redoubt__GroupMember *members[] = {&first, &second};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupPeer self = REDOUBT__GROUP_PEER__INIT;
    Redoubt__GroupReport report = REDOUBT__GROUP_REPORT__INIT;

    FIELD_SET(&epoch, number, 1);
    FIELD_SET(&epoch, began_ms, KIT_NOW);
    epoch.region = first.region = self.region = east;
    branch.epoch = self.epoch = self.promised = &epoch;
    second.region = west;
    FIELD_SET(&second, is_joining, true);
    config.name = group;
    config.account = account;
    config.prefix = prefix;
    FIELD_SET(&config, owns_keys, true);
    config.members = members;
    config.n_members = ARRAY_LEN(members);
    FIELD_SET(&config, version, 1);
    FIELD_SET(&self, version, 1);
    report.self = &self;
    report.config = &config;
    report.history = &history;
    report.n_history = 1;
    return receive(&report, page);
}

/* The version with this index was written at the next stamp. */
static Redoubt__Version version_at(size_t index) {
    Redoubt__Version version = REDOUBT__VERSION__INIT;

    version.id = ids[index];
    FIELD_SET(&version, created_ms, KIT_NOW + (int64_t)index);
    FIELD_SET(&version, kind, REDOUBT__VALUE_KIND__VALUE_STRING);
    FIELD_SET(&version, revision, index + 1);
    FIELD_SET(&version, group_stamp, index + 1);
    return version;
}

/* Sends the state in which the version `index` is current, and `older` are all other versions. */
static struct position send_version(size_t index, const Redoubt__Version *older, size_t n_older) {
    static char label[] = "AWSCURRENT";
    char *labels = label;
    Redoubt__Version version = version_at(index), *versions = &version;
    Redoubt__NewValue *value = kit_value(WEST, version.id, version.id, version.kind);
    Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__InboundItem item = REDOUBT__INBOUND_ITEM__INIT;
    uint64_t hashes[VERSIONS_MAX];

    for (size_t i = 0; i < n_older; i++) {
        hashes[i] = group_version_hash(&older[i]);
    }
    version.stages = &labels;
    version.n_stages = 1;
    secret.versions = &versions;
    secret.n_versions = 1;
    secret.group = &grouped;
    FIELD_SET(&secret, created_ms, KIT_NOW);
    FIELD_SET(&secret, changed_ms, KIT_NOW);
    FIELD_SET(&item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    FIELD_SET(&item, generation, index + 1);
    item.account = account;
    item.name = name;
    item.suffix = suffix;
    item.secret = &secret;
    item.values = &value;
    item.n_values = 1;
    item.older_versions = hashes;
    item.n_older_versions = n_older;
    const struct position position = send_page((struct page){index, index + 1, index + 1, &item});

    redoubt__new_value__free_unpacked(value, NULL);
    return position;
}

/* `expected` has the one-letter ids of the member's versions. Only the last one has a label. */
static void expect_versions(const char *expected) {
    Redoubt__Secret *secret = machine_secret(&member, name);

    assert_int_equal(secret->n_versions, strlen(expected));
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version sent = version_at((size_t)(expected[i] - 'a'));

        assert_string_equal(secret->versions[i]->id, sent.id);
        assert_int_equal(secret->versions[i]->created_ms, sent.created_ms);
        assert_int_equal(secret->versions[i]->group_stamp, sent.group_stamp);
        assert_int_equal(secret->versions[i]->n_stages, i + 1 == secret->n_versions);
        expect_stored(&member, name, sent.id, sent.id);
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

static int set_up(void **state) {
    machine_init(&member, WEST);
    (void)send_page((struct page){0});
    return 0;
}

static int tear_down(void **state) {
    machine_fini(&member);
    return 0;
}

static void pages_in_order_complete_the_copy(void **state) {
    assert_int_equal(send_page((struct page){0, 12, 20, NULL}).complete, 0);
    assert_int_equal(send_page((struct page){12, 20, 20, NULL}).complete, 20);
}

/* The page up to 12 was lost. Its repeat lacks the secrets that changed again between 21 and 30. */
static void a_last_page_that_is_older_than_the_repeat_before_it_completes_nothing(void **state) {
    assert_int_equal(send_page((struct page){0, 15, 30, NULL}).complete, 0);
    assert_int_equal(send_page((struct page){12, 20, 20, NULL}).complete, 0);
    assert_int_equal(send_page((struct page){20, 30, 30, NULL}).complete, 30);
}

static void an_abridged_item_keeps_exactly_the_versions_that_it_names(void **state) {
    const Redoubt__Version a = version_at(0), b = version_at(1), c = version_at(2);

    assert_int_equal(send_version(0, NULL, 0).pending, 0);
    assert_int_equal(send_version(1, &a, 1).pending, 0);
    assert_int_equal(send_version(2, (Redoubt__Version[]){a, b}, 2).pending, 0);
    expect_versions("abc");
    assert_int_equal(send_version(3, (Redoubt__Version[]){a, c}, 2).pending, 0);
    expect_versions("acd");
    assert_false(machine_has_value(&member, name, "b"));
}

static void an_abridged_item_of_another_history_leaves_the_name_pending(void **state) {
    Redoubt__Version other = version_at(0);

    other.group_stamp = 2;
    assert_int_equal(send_version(0, NULL, 0).pending, 0);
    assert_int_equal(send_version(1, &other, 1).pending, 1);
    expect_versions("a");
}

static void an_abridged_item_does_not_create_a_secret(void **state) {
    const Redoubt__Version a = version_at(0);

    assert_int_equal(send_version(0, &a, 1).pending, 1);
    assert_null(machine_secret(&member, name));
}

/* Sends a key that has only versions which the member lacks, and returns how many it then has. */
static size_t send_key(uint64_t stamp) {
    static char id[] = "key";
    static uint8_t wrapped[] = "material";
    static Redoubt__KeyVersion versions[LIMIT_KEY_VERSIONS], *pointers[LIMIT_KEY_VERSIONS];
    struct key_item_name item_name = key_item_of_key(id);
    Redoubt__KeyGroup group = REDOUBT__KEY_GROUP__INIT;
    Redoubt__Key key = REDOUBT__KEY__INIT, *keys = &key, *stored = NULL;
    Redoubt__InboundItem item = REDOUBT__INBOUND_ITEM__INIT;

    for (size_t i = 0; i < LIMIT_KEY_VERSIONS; i++) {
        pointers[i] = &versions[i];
        redoubt__key_version__init(&versions[i]);
        FIELD_SET(&versions[i], number, (uint32_t)(stamp * LIMIT_KEY_VERSIONS + i));
        FIELD_SET(&versions[i], wrapped, ((ProtobufCBinaryData){sizeof(wrapped), wrapped}));
    }
    FIELD_SET(&group, id, GROUP_ID);
    group.home = east;
    key.id = id;
    key.group = &group;
    key.versions = pointers;
    key.n_versions = LIMIT_KEY_VERSIONS;
    FIELD_SET(&key, is_customers, true);
    FIELD_SET(&key, state, REDOUBT__KEY_STATE__KEY_ENABLED);
    FIELD_SET(&key, created_ms, KIT_NOW);
    FIELD_SET(&item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    FIELD_SET(&item, generation, stamp);
    item.account = account;
    item.name = item_name.text;
    item.suffix = suffix;
    item.keys = &keys;
    item.n_keys = 1;
    (void)send_page((struct page){stamp - 1, stamp, stamp, &item});
    assert_int_equal(view_key(machine_view(&member), account, id, &stored), OK);
    assert_non_null(stored);
    const size_t n = stored->n_versions;

    redoubt__key__free_unpacked(stored, NULL);
    return n;
}

static void a_key_keeps_the_versions_of_other_histories_up_to_a_limit(void **state) {
    const uint64_t n_fitting = LIMIT_KEY_VERSIONS_MERGED / LIMIT_KEY_VERSIONS;

    for (uint64_t stamp = 1; stamp <= n_fitting; stamp++) {
        assert_int_equal(send_key(stamp), stamp * LIMIT_KEY_VERSIONS);
    }
    assert_int_equal(send_key(n_fitting + 1), LIMIT_KEY_VERSIONS_MERGED);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(pages_in_order_complete_the_copy),
        TEST(a_last_page_that_is_older_than_the_repeat_before_it_completes_nothing),
        TEST(an_abridged_item_keeps_exactly_the_versions_that_it_names),
        TEST(an_abridged_item_of_another_history_leaves_the_name_pending),
        TEST(an_abridged_item_does_not_create_a_secret),
        TEST(a_key_keeps_the_versions_of_other_histories_up_to_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
