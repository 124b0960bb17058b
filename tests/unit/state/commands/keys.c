/* The commands about KMS keys: nobody undoes what another has done meanwhile, no version is lost,
 * and a key's end takes its aliases with it. */
#include "tests/unit/state/commands/commands.h"

#define KEY_ID "11111111-2222-4333-8444-555555555555"

static char *text(const char *constant) {
    return (char *)(uintptr_t)constant;
}

struct sample {
    Redoubt__Key key;
    Redoubt__KeyVersion versions[3];
    Redoubt__KeyVersion *list[3];
};

static void sample_init(struct sample *sample, size_t n_versions) {
    redoubt__key__init(&sample->key);
    for (size_t i = 0; i < n_versions; i++) {
        redoubt__key_version__init(&sample->versions[i]);
        sample->versions[i].has_number = true;
        sample->versions[i].number = (uint32_t)i + 1;
        sample->versions[i].has_wrapped = true;
        sample->versions[i].wrapped = (ProtobufCBinaryData){4, (uint8_t *)text("wrap")};
        sample->list[i] = &sample->versions[i];
    }
    sample->key.id = text(KEY_ID);
    sample->key.has_state = true;
    sample->key.state = REDOUBT__KEY_STATE__KEY_ENABLED;
    sample->key.versions = sample->list;
    sample->key.n_versions = n_versions;
    sample->key.has_created_ms = true;
    sample->key.created_ms = KIT_NOW;
    sample->key.has_revision = true;
}

/* `from` < 0: a new key. */
static enum errc put(struct machine *m, struct sample *sample, int from) {
    Redoubt__KeyPut command = REDOUBT__KEY_PUT__INIT;
    Redoubt__Result *result;
    enum errc code;

    sample->key.revision = (uint64_t)(from + 1) + (from < 0 ? 1 : 0);
    command.account = text(ACCOUNT);
    command.key = &sample->key;
    command.has_from_revision = from >= 0;
    command.from_revision = from >= 0 ? (uint64_t)from : 0;
    result = machine_apply(m, COMMAND_KEY_PUT, &command.base);
    code = (enum errc)result->code;
    assert_true((code == OK) == (result->key != NULL));
    assert_true(result->key == NULL || result->key->n_versions == 0);
    command_result_free(result);
    return code;
}

static enum errc put_alias(struct machine *m, const char *alias, const char *key_id, bool is_new) {
    Redoubt__AliasPut command = REDOUBT__ALIAS_PUT__INIT;
    Redoubt__Result *result;
    enum errc code;

    command.account = text(ACCOUNT);
    command.alias = text(alias);
    command.key_id = text(key_id);
    command.has_is_new = true;
    command.is_new = is_new;
    result = machine_apply(m, COMMAND_ALIAS_PUT, &command.base);
    code = (enum errc)result->code;
    command_result_free(result);
    return code;
}

static bool purge(struct machine *m, int64_t deletion_ms, int64_t now_ms) {
    Redoubt__KeyPurge command = REDOUBT__KEY_PURGE__INIT;
    Redoubt__Result *result;
    bool is_gone;

    command.account = text(ACCOUNT);
    command.key_id = text(KEY_ID);
    command.has_deletion_ms = true;
    command.deletion_ms = deletion_ms;
    command.has_now_ms = true;
    command.now_ms = now_ms;
    result = machine_apply(m, COMMAND_KEY_PURGE, &command.base);
    assert_int_equal(result->code, OK);
    is_gone = result->name != NULL;
    command_result_free(result);
    return is_gone;
}

static void test_a_change_names_what_it_was_made_from(void **state) {
    struct machine m;
    struct sample sample;

    machine_init(&m, EAST);
    sample_init(&sample, 2);
    assert_int_equal(put(&m, &sample, 0), ERR_OUTDATED); /* there is none to change */
    assert_int_equal(put(&m, &sample, -1), OK);
    assert_int_equal(put(&m, &sample, -1), ERR_KMS_ALREADY_EXISTS);
    assert_int_equal(put(&m, &sample, 1), OK);
    assert_int_equal(put(&m, &sample, 1), ERR_OUTDATED);
    assert_int_equal(put(&m, &sample, 2), OK);
    /* Versions may come, not go. */
    sample_init(&sample, 1);
    assert_int_equal(put(&m, &sample, 3), ERR_MALFORMED);
    sample_init(&sample, 3);
    assert_int_equal(put(&m, &sample, 3), OK);
    sample.versions[1].number = 7;
    sample.versions[2].number = 8;
    assert_int_equal(put(&m, &sample, 4), ERR_MALFORMED);
    machine_fini(&m);
}

static void test_malformed_keys(void **state) {
    struct machine m;
    struct sample sample;

    machine_init(&m, EAST);
    sample_init(&sample, 0);
    assert_int_equal(put(&m, &sample, -1), ERR_MALFORMED);
    sample_init(&sample, 1);
    sample.key.state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION; /* until when? */
    assert_int_equal(put(&m, &sample, -1), ERR_MALFORMED);
    sample_init(&sample, 1);
    sample.versions[0].has_wrapped = false;
    assert_int_equal(put(&m, &sample, -1), ERR_MALFORMED);
    machine_fini(&m);
}

static void test_the_end_of_a_key(void **state) {
    const int64_t end_ms = KIT_NOW + 7 * KIT_DAY_MS;
    struct machine m;
    struct sample sample;
    uint64_t empty;

    machine_init(&m, EAST);
    empty = machine_hash(&m);
    sample_init(&sample, 1);
    assert_int_equal(put_alias(&m, "alias/a", KEY_ID, true), ERR_OUTDATED); /* no such key */
    assert_int_equal(put(&m, &sample, -1), OK);
    assert_int_equal(put_alias(&m, "alias/a", KEY_ID, false), ERR_OUTDATED);
    assert_int_equal(put_alias(&m, "alias/a", KEY_ID, true), OK);
    assert_int_equal(put_alias(&m, "alias/a", KEY_ID, true), ERR_OUTDATED);
    assert_int_equal(put_alias(&m, "alias/b", KEY_ID, true), OK);
    assert_false(purge(&m, end_ms, end_ms));
    sample.key.state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    sample.key.has_deletion_ms = true;
    sample.key.deletion_ms = end_ms;
    assert_int_equal(put(&m, &sample, 1), OK);
    assert_int_equal(put_alias(&m, "alias/c", KEY_ID, true), ERR_OUTDATED);
    assert_false(purge(&m, end_ms, end_ms - 1));
    assert_false(purge(&m, end_ms - 1, end_ms)); /* scheduled anew meanwhile */
    assert_true(purge(&m, end_ms, end_ms));
    assert_false(purge(&m, end_ms, end_ms));
    assert_true(machine_hash(&m) == empty); /* its aliases are gone too */
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_change_names_what_it_was_made_from),
        cmocka_unit_test(test_malformed_keys),
        cmocka_unit_test(test_the_end_of_a_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
