/* The commands about grants: a named one is made once, each is counted at its key, none goes beyond
 * the bounds, and all end with the key. */
#include "tests/unit/state/commands/commands.h"

#include "model/policy_principal.h"
#include "storage/grants.h"

#define KEY_ID "11111111-2222-4333-8444-555555555555"
#define USERS  "arn:aws:iam::" ACCOUNT ":user/"

static char *text(const char *constant) {
    return (char *)(uintptr_t)constant;
}

static Redoubt__Key *key_of(const struct machine *m) {
    Redoubt__Key *key = NULL;

    assert_int_equal(view_key(machine_view(m), ACCOUNT, KEY_ID, &key), OK);
    assert_non_null(key);
    return key;
}

static uint32_t grants_of(const struct machine *m) {
    Redoubt__Key *key = key_of(m);
    uint32_t n = key->grants;

    redoubt__key__free_unpacked(key, NULL);
    return n;
}

/* Into both twins, as it is. */
static void put_key(struct machine *m, const Redoubt__Key *key) {
    for (int i = 0; i < KIT_TWINS; i++) {
        txn_put_key(m->txns[i], ACCOUNT, key);
    }
}

static void begin(struct machine *m) {
    Redoubt__Key key = REDOUBT__KEY__INIT;

    machine_init(m, EAST);
    key.id = text(KEY_ID);
    key.has_state = true;
    key.state = REDOUBT__KEY_STATE__KEY_ENABLED;
    key.has_created_ms = true;
    key.created_ms = KIT_NOW;
    put_key(m, &key);
}

/* The id of the grant that there is afterwards, in one buffer; "": refused with *ret_code. */
static const char *create(struct machine *m, const char *user, const char *name, unsigned n,
                          const char *operation, enum errc *ret_code) {
    static char made[GRANT_ID + 1];
    Redoubt__GrantCreate command = REDOUBT__GRANT_CREATE__INIT;
    Redoubt__Grant grant = REDOUBT__GRANT__INIT;
    char *operations[] = {text(operation)};
    char id[GRANT_ID + 1];
    struct policy_principal principal;
    struct grant_who who;
    Redoubt__Result *result;

    assert_true(policy_principal_read(user, &principal) && grant_who(&principal, &who));
    grant_id_begin(&who, id);
    (void)snprintf(id + GRANT_ID_BEGIN, GRANT_ID - GRANT_ID_BEGIN + 1, "%048x", n);
    grant.id = id;
    grant.name = text(name);
    grant.has_created_ms = true;
    grant.created_ms = KIT_NOW + n;
    grant.grantee = text(user);
    grant.issuer = text(ACCOUNT);
    grant.operations = operations;
    grant.n_operations = 1;
    command.account = text(ACCOUNT);
    command.key_id = text(KEY_ID);
    command.grant = &grant;
    result = machine_apply(m, COMMAND_GRANT_CREATE, &command.base);
    *ret_code = (enum errc)result->code;
    (void)snprintf(made, sizeof(made), "%s", result->name != NULL ? result->name : "");
    command_result_free(result);
    return made;
}

static enum errc drop(struct machine *m, const char *id) {
    Redoubt__GrantDelete command = REDOUBT__GRANT_DELETE__INIT;
    Redoubt__Result *result;
    enum errc code;

    command.account = text(ACCOUNT);
    command.key_id = text(KEY_ID);
    command.grant_id = text(id);
    result = machine_apply(m, COMMAND_GRANT_DELETE, &command.base);
    code = (enum errc)result->code;
    command_result_free(result);
    return code;
}

static void test_a_named_one_is_made_once(void **state) {
    struct machine m;
    enum errc code;
    char first[GRANT_ID + 1];

    begin(&m);
    (void)snprintf(first, sizeof(first), "%s", create(&m, USERS "ann", "app", 1, "Decrypt", &code));
    assert_int_equal(code, OK);
    assert_string_equal(create(&m, USERS "ann", "app", 2, "Decrypt", &code), first);
    assert_int_equal(grants_of(&m), 1);
    assert_string_not_equal(create(&m, USERS "ann", "app", 3, "Encrypt", &code), first);
    assert_string_not_equal(create(&m, USERS "ann", "other", 4, "Decrypt", &code), first);
    assert_string_not_equal(create(&m, USERS "ann", NULL, 5, "Decrypt", &code), first);
    assert_string_not_equal(create(&m, USERS "ann", NULL, 6, "Decrypt", &code), first);
    assert_int_equal(grants_of(&m), 5);
    (void)create(&m, USERS "ann", NULL, 6, "Decrypt", &code);
    assert_int_equal(code, ERR_OUTDATED); /* the same id */
    assert_int_equal(drop(&m, first), OK);
    assert_int_equal(drop(&m, first), ERR_OUTDATED);
    assert_int_equal(grants_of(&m), 4);
    assert_int_equal(drop(&m, "none"), ERR_MALFORMED);
    machine_fini(&m);
}

static void test_bounds(void **state) {
    struct machine m;
    enum errc code = OK;
    Redoubt__Key *key;

    begin(&m);
    for (unsigned i = 0; i < LIMIT_GRANTS_OF_GRANTEE; i++) {
        (void)create(&m, USERS "ann", NULL, i, "Decrypt", &code);
        assert_int_equal(code, OK);
    }
    (void)create(&m, USERS "ann", NULL, LIMIT_GRANTS_OF_GRANTEE, "Decrypt", &code);
    assert_int_equal(code, ERR_KMS_LIMIT_EXCEEDED);
    (void)create(&m, USERS "bob", NULL, 1, "Decrypt", &code);
    assert_int_equal(code, OK);
    key = key_of(&m);
    key->grants = LIMIT_KEY_GRANTS;
    put_key(&m, key);
    (void)create(&m, USERS "bob", NULL, 2, "Decrypt", &code);
    assert_int_equal(code, ERR_KMS_LIMIT_EXCEEDED);
    key->state = REDOUBT__KEY_STATE__KEY_DISABLED;
    put_key(&m, key);
    (void)create(&m, USERS "bob", NULL, 2, "Decrypt", &code);
    assert_int_equal(code, ERR_OUTDATED); /* the request is to say what is wrong */
    redoubt__key__free_unpacked(key, NULL);
    machine_fini(&m);
}

/* The key goes with the last of them: one command must not hold up the others for long. */
static void test_they_end_with_their_key(void **state) {
    enum { MANY = 5001 };
    Redoubt__KeyPurge purge = REDOUBT__KEY_PURGE__INIT;
    struct machine m;
    uint64_t empty;
    Redoubt__Key *key;
    enum errc code = OK;

    machine_init(&m, EAST);
    empty = machine_hash(&m);
    machine_fini(&m);
    begin(&m);
    for (unsigned i = 0; i < MANY; i++) {
        char user[64];
        (void)snprintf(user, sizeof(user), USERS "u%u", i / 100);
        (void)create(&m, user, NULL, i, "Decrypt", &code);
        assert_int_equal(code, OK);
    }
    key = key_of(&m);
    key->state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    key->has_deletion_ms = true;
    key->deletion_ms = KIT_NOW;
    put_key(&m, key);
    redoubt__key__free_unpacked(key, NULL);
    purge.account = text(ACCOUNT);
    purge.key_id = text(KEY_ID);
    purge.has_deletion_ms = purge.has_now_ms = true;
    purge.deletion_ms = purge.now_ms = KIT_NOW;
    for (int i = 0; i < 2; i++) {
        Redoubt__Result *result = machine_apply(&m, COMMAND_KEY_PURGE, &purge.base);
        assert_true((result->name != NULL) == (i == 1));
        command_result_free(result);
        assert_true(i == 1 || grants_of(&m) == 1);
    }
    assert_true(machine_hash(&m) == empty);
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_named_one_is_made_once),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_they_end_with_their_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
