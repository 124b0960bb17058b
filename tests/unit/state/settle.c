/* What a restored state must not do as soon as a server runs on it. */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"

#include "state/settle.h"

static void expect_done(Redoubt__Result *result) {
    assert_int_equal(result->code, OK);
    command_result_free(result);
}

/* A secret that is to go on this day. */
static void schedule(struct machine *m, const char *name, int64_t day) {
    char token[64];
    struct call call = {.name = name, .suffix = "AbCdEf", .token = token, .text = "text"};

    (void)snprintf(token, sizeof(token), "token-of-%s-that-is-long-enough", name);
    expect_done(do_create(m, &call));
    if (day > 0) {
        call.deletion_ms = KIT_NOW + day * KIT_DAY_MS;
        expect_done(do_delete(m, &call));
    }
}

static int64_t deletion_of(const struct machine *m, const char *name) {
    Redoubt__Secret *secret = machine_secret(m, name);
    const int64_t ms = secret->has_deletion_ms ? secret->deletion_ms : 0;

    redoubt__secret__free_unpacked(secret, NULL);
    return ms;
}

static void make_key(struct machine *m, const char *id, int64_t day) {
    Redoubt__KeyVersion version = REDOUBT__KEY_VERSION__INIT;
    Redoubt__KeyVersion *versions[] = {&version};
    Redoubt__Key key = REDOUBT__KEY__INIT;
    char id_text[16];

    (void)snprintf(id_text, sizeof(id_text), "%s", id);
    key.id = id_text;
    key.has_state = key.has_deletion_ms = true;
    key.state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    key.deletion_ms = KIT_NOW + day * KIT_DAY_MS;
    key.versions = versions;
    key.n_versions = 1;
    txn_put_key(m->txns[0], ACCOUNT, &key);
    txn_commit(m->txns[0], m->index);
}

static int64_t deletion_of_key(const struct machine *m, const char *id) {
    Redoubt__Key *key = NULL;
    int64_t ms;

    assert_int_equal(view_key(machine_view(m), ACCOUNT, id, &key), OK);
    ms = key->deletion_ms;
    redoubt__key__free_unpacked(key, NULL);
    return ms;
}

static void make_token(struct machine *m) {
    Redoubt__JoinTokenSet set = REDOUBT__JOIN_TOKEN_SET__INIT;
    uint8_t digest[32] = {1};

    set.has_digest = set.has_expires_ms = set.has_now_ms = true;
    set.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    set.now_ms = KIT_NOW;
    set.expires_ms = KIT_NOW + KIT_DAY_MS;
    expect_done(machine_apply(m, COMMAND_JOIN_TOKEN_SET, &set.base));
}

/* A transaction remembers what it has read, and nobody else writes while it lives. */
static void put_right(struct machine *m, int64_t now_ms, struct settled *ret) {
    struct err err;

    txn_free(m->txns[0]);
    assert_int_equal(state_settle(m->engines[0], now_ms, ret, &err), OK);
    m->txns[0] = txn_new(m->engines[0]);
}

static void what_would_go_at_once_stays_for_a_week(void **state) {
    const int64_t now_ms = KIT_NOW + 20 * KIT_DAY_MS;
    const int64_t later_ms = now_ms + SETTLE_WINDOW_DAYS * KIT_DAY_MS;
    struct machine m;
    struct settled settled;
    Redoubt__JoinTokens *tokens = NULL;
    uint64_t applied = 0, hash;

    machine_init(&m, EAST);
    schedule(&m, "ended", 10);
    schedule(&m, "running", 30);
    schedule(&m, "kept", 0);
    make_key(&m, "ended", 10);
    make_key(&m, "running", 30);
    make_token(&m);
    put_right(&m, now_ms, &settled);
    assert_int_equal(settled.secrets, 1);
    assert_int_equal(settled.keys, 1);
    assert_int_equal(settled.join_tokens, 1);
    assert_true(deletion_of(&m, "ended") == later_ms);
    assert_true(deletion_of(&m, "running") == KIT_NOW + 30 * KIT_DAY_MS);
    assert_true(deletion_of(&m, "kept") == 0);
    assert_true(deletion_of_key(&m, "ended") == later_ms);
    assert_true(deletion_of_key(&m, "running") == KIT_NOW + 30 * KIT_DAY_MS);
    assert_int_equal(view_join_tokens(machine_view(&m), &tokens), OK);
    assert_true(tokens == NULL || tokens->n_tokens == 0);
    redoubt__join_tokens__free_unpacked(tokens, NULL);
    /* The state is of the same entry as before, and a second time nothing is left to do. */
    assert_int_equal(view_applied(machine_view(&m), &applied), OK);
    assert_int_equal(applied, m.index);
    hash = machine_hash(&m);
    put_right(&m, now_ms, &settled);
    assert_int_equal(settled.secrets + settled.keys + settled.join_tokens, 0);
    assert_true(machine_hash(&m) == hash);
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_would_go_at_once_stays_for_a_week)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
