/* Plays a witness that changes, swaps and invents what it returns to a full member. */
#include "replication/groups/witness_items.h"

#include "base/bytes.h"
#include "replication/groups/witness_reports.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { PACKED_MAX = 4096, VERSIONS = 2 };

static char east[] = "us-east-1", north[] = "eu-north-1";
static Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
static struct witness_seal seal;

#define NEW(name)  witness_message_new(&seal, &redoubt__##name##__descriptor)
#define TEXT(text) arena_strdup(&seal.arena, text)

static int set_up(void **state) {
    seal = (struct witness_seal){.cipher_keys = {{1}}, .n_keys = 1, .mac_key = {2}};
    arena_init(&seal.arena, 64 * 1024 * 1024);
    FIELD_SET(&epoch, number, 3);
    FIELD_SET(&epoch, began_ms, 1000);
    epoch.region = east;
    return 0;
}

static int tear_down(void **state) {
    witness_seal_fini(&seal);
    return 0;
}

static ProtobufCBinaryData bytes_of(const char *text) {
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)TEXT(text)};
}

/* The secret has two versions, whose values have come with the stamps before `stamp`. */
static Redoubt__WireItem *secret_item(const char *name, uint64_t stamp) {
    static const char *const ids[VERSIONS] = {"first", "second"};
    Redoubt__WireItem *item = NEW(wire_item);

    item->name = TEXT(name);
    item->origin = &epoch;
    FIELD_SET(item, generation, stamp);
    item->secret = NEW(secret);
    item->secret->versions = witness_alloc(&seal, VERSIONS * sizeof(Redoubt__Version *));
    item->values = witness_alloc(&seal, VERSIONS * sizeof(Redoubt__WireValue *));
    item->n_values = item->secret->n_versions = VERSIONS;
    for (size_t i = 0; i < VERSIONS; i++) {
        Redoubt__Version *version = item->secret->versions[i] = NEW(version);
        Redoubt__WireValue *value = item->values[i] = NEW(wire_value);

        version->id = value->version_id = TEXT(ids[i]);
        version->has_kind = true;
        FIELD_SET(version, group_stamp, stamp - VERSIONS + i);
        FIELD_SET(value, plaintext, bytes_of(arena_printf(&seal.arena, "%s of %s", ids[i], name)));
    }
    return item;
}

static Redoubt__WireItem *sealed_secret(const char *name, uint64_t stamp) {
    return witness_item_seal(&seal, &epoch, secret_item(name, stamp));
}

/* Returns NULL if the item is rejected, and leaves the seal ready for the next one. */
static Redoubt__WireItem *open_item(const Redoubt__WireItem *item) {
    Redoubt__WireItem *opened = witness_item_open(&seal, item);

    assert_int_equal(seal.code, opened != NULL ? OK : ERR_CRYPTO);
    seal.code = OK;
    return opened;
}

static void assert_original(const Redoubt__WireItem *opened) {
    Redoubt__WireItem *original = secret_item("app/db", 10);
    uint8_t expected[PACKED_MAX], got[PACKED_MAX];

    original->sealer = east;
    const size_t len = redoubt__wire_item__pack(original, expected);

    assert_non_null(opened);
    assert_int_equal(redoubt__wire_item__pack(opened, got), len);
    assert_memory_equal(got, expected, len);
}

/* --- Secrets --- */

static void a_changed_byte_is_rejected_or_has_no_effect(void **state) {
    uint8_t packed[PACKED_MAX];
    const size_t len = redoubt__wire_item__pack(sealed_secret("app/db", 10), packed);
    size_t n_rejected = 0;

    assert_null(memmem(packed, len, "app/db", 6));
    assert_original(open_item(sealed_secret("app/db", 10)));
    for (size_t i = 0; i < 8 * len; i++) {
        packed[i / 8] ^= (uint8_t)(1U << i % 8);
        Redoubt__WireItem *changed = redoubt__wire_item__unpack(NULL, len, packed);
        const Redoubt__WireItem *opened = changed != NULL ? open_item(changed) : NULL;

        if (opened != NULL) {
            assert_original(opened);
        }
        n_rejected += opened == NULL ? 1 : 0;
        redoubt__wire_item__free_unpacked(changed, NULL);
        packed[i / 8] ^= (uint8_t)(1U << i % 8);
    }
    assert_true(n_rejected > 6 * len); /* only the tags are not read again */
}

static void no_piece_of_another_item_fits(void **state) {
    const Redoubt__WireItem *others[] = {sealed_secret("app/other", 10),
                                         sealed_secret("app/db", 7)};

    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        Redoubt__WireItem *item = sealed_secret("app/db", 10);

        item->sealed->parts[1] = others[i]->sealed->parts[1];
        assert_null(open_item(item));
        item->sealed = others[i]->sealed;
        assert_null(open_item(item));
    }
}

static void the_values_of_an_item_keep_their_number_and_order(void **state) {
    Redoubt__WireItem *item = sealed_secret("app/db", 10);
    Redoubt__SealedPart *first = item->sealed->parts[0];

    item->sealed->n_parts = 1;
    assert_null(open_item(item));
    item->sealed->n_parts = VERSIONS;
    item->sealed->parts[0] = item->sealed->parts[1];
    item->sealed->parts[1] = first;
    assert_null(open_item(item));
    item->sealed = NULL; /* this would delete the secret */
    assert_null(open_item(item));
}

static void an_item_of_another_group_is_rejected(void **state) {
    const Redoubt__WireItem *item = sealed_secret("app/db", 10);

    seal.cipher_keys[0][0]++;
    assert_null(open_item(item));
}

static void a_suspect_state_gets_its_ballot_from_the_seal(void **state) {
    Redoubt__WireItem *item = sealed_secret("app/db", 10);

    item->ballot = NEW(group_ballot);
    item->ballot->epoch = NEW(group_epoch);
    FIELD_SET(item->ballot->epoch, number, 99);
    FIELD_SET(item->ballot, stamp, 99);
    const Redoubt__GroupBallot *ballot = open_item(item)->ballot;

    assert_int_equal(ballot->epoch->number, epoch.number);
    assert_int_equal(ballot->stamp, 10);
}

/* --- The identities --- */

/* Returns one transfer of a single page. It is a whole copy if `since` is 0. */
static Redoubt__WireItem *sealed_change(uint64_t since, uint64_t stamp) {
    Redoubt__WireItem *item = NEW(wire_item);

    item->name = TEXT("@identities");
    FIELD_SET(item, generation, stamp);
    FIELD_SET(item, directory_page, bytes_of("page"));
    item->identities = NEW(identity_part);
    item->identities->has_since = since != 0;
    item->identities->since = since;
    FIELD_SET(item->identities, is_first, true);
    FIELD_SET(item->identities, is_last, true);
    item->identities->to = NEW(directory_place);
    return witness_item_seal(&seal, &epoch, item);
}

/* The witness claims that `part` is at `position` of the chain that ends with `newest`. */
static const Redoubt__IdentityPart *hand_over(const Redoubt__WireItem *newest,
                                              const Redoubt__WireItem *part, uint64_t position) {
    Redoubt__WireItem item = *newest;
    Redoubt__SealedItem sealed = *newest->sealed;

    sealed.parts = part->sealed->parts;
    item.sealed = &sealed;
    item.identities = NEW(identity_part);
    item.identities->to = NEW(directory_place);
    FIELD_SET(item.identities->to, revision, position + 1);
    if (position > 0) {
        item.identities->from = NEW(directory_place);
        FIELD_SET(item.identities->from, revision, position);
    }
    const Redoubt__WireItem *opened = open_item(&item);

    return opened != NULL ? opened->identities : NULL;
}

/* A candidate stages a part only if it begins at the place where the previous one has ended. */
static bool follows(const Redoubt__IdentityPart *earlier, const Redoubt__IdentityPart *later) {
    return later != NULL && later->from->epoch == earlier->to->epoch &&
           later->from->revision == earlier->to->revision;
}

static void a_chain_has_no_gap_and_no_early_end(void **state) {
    const Redoubt__WireItem *whole = sealed_change(0, 5), *second = sealed_change(5, 6);
    const Redoubt__WireItem *third = sealed_change(6, 7);
    const Redoubt__IdentityPart *parts[] = {hand_over(third, whole, 0), hand_over(third, second, 1),
                                            hand_over(third, third, 2)};

    assert_true(follows(parts[0], parts[1]) && follows(parts[1], parts[2]));
    assert_true(!parts[0]->is_last && !parts[1]->is_last && parts[2]->is_last);
    assert_false(follows(parts[0], hand_over(third, third, 1)));
    assert_false(follows(parts[1], hand_over(third, second, 2)));
    assert_null(hand_over(third, whole, 1));
    /* Differences do not pass for a whole copy, which would delete all other identities. */
    assert_true(hand_over(third, third, 0)->has_since);

    epoch.number++;
    assert_false(follows(parts[0], hand_over(third, sealed_change(5, 6), 1)));
}

/* --- Reports --- */

static Redoubt__GroupReport *sealed_report(void) {
    Redoubt__GroupReport *report = NEW(group_report);

    FIELD_SET(report, id, 1);
    report->self = NEW(group_peer);
    report->self->region = north;
    report->self->epoch = report->self->promised = &epoch;
    report->config = NEW(group_config);
    report->config->name = TEXT("apps");
    report->config->account = TEXT("123456789012");
    report->config->prefix = TEXT("app/");
    report->config->members = witness_alloc(&seal, sizeof(Redoubt__GroupMember *));
    report->config->members[report->config->n_members++] = NEW(group_member);
    report->config->members[0]->region = east;
    FIELD_SET(report->config, version, 1);
    FIELD_SET(report->self, version, 1);
    report->history = witness_alloc(&seal, sizeof(Redoubt__GroupBranch *));
    report->history[report->n_history++] = NEW(group_branch);
    report->history[0]->epoch = &epoch;
    return witness_report_seal(&seal, report);
}

static void a_report_names_neither_the_account_nor_the_prefix(void **state) {
    uint8_t packed[PACKED_MAX];
    const size_t len = redoubt__group_report__pack(sealed_report(), packed);

    assert_non_null(memmem(packed, len, "apps", 4));
    assert_null(memmem(packed, len, "app/", 4));
    assert_null(memmem(packed, len, "123456789012", 12));
}

static bool is_believed(const Redoubt__GroupReport *report) {
    const Redoubt__GroupReport *opened = witness_report_open(&seal, report);

    seal.code = OK;
    if (opened != NULL) {
        assert_int_equal(opened->config->n_members, 1);
        assert_string_equal(opened->config->prefix, "app/");
    }
    return opened != NULL;
}

static void a_witness_cannot_invent_a_promise_or_a_configuration(void **state) {
    Redoubt__GroupReport *report = sealed_report();

    report->config->n_members = 0; /* only the sealed form counts */
    assert_true(is_believed(report));
    report->declined = report->self->promised;
    assert_false(is_believed(report));
    report->declined = NULL;
    report->self->version++;
    assert_false(is_believed(report));
    report->self->version--;
    report->self->promised->number++;
    assert_false(is_believed(report));
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_changed_byte_is_rejected_or_has_no_effect),
        TEST(no_piece_of_another_item_fits),
        TEST(the_values_of_an_item_keep_their_number_and_order),
        TEST(an_item_of_another_group_is_rejected),
        TEST(a_suspect_state_gets_its_ballot_from_the_seal),
        TEST(a_chain_has_no_gap_and_no_early_end),
        TEST(a_report_names_neither_the_account_nor_the_prefix),
        TEST(a_witness_cannot_invent_a_promise_or_a_configuration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
