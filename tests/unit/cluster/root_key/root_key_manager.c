/* Which root keys a node holds, when its source has others or somebody types one: never without
 * what something still lies under. The node follows, so that nothing is given to another root key
 * meanwhile. */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"

#include "cluster/root_key/root_key_manager.h"
#include "storage/vault.h"

#include <semaphore.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { A, B, C, ROOTS };

static struct rig {
    struct machine m;
    struct keyring *keyring;
    struct root_key_cache *cache;
    struct root_key_manager *manager;
    struct root_source source;
    struct root_key_manager_options options;
    char path[64];
    sem_t answered;
} rig;

/* ---- What the root key manager is linked against here ---- */

bool node_is_leader(const struct node *node) {
    return false;
}
void node_status(const struct node *node, struct node_status *ret) {
    fail();
}
enum errc node_propose(struct node *node, struct proposal *proposal) {
    return ERR_UNAVAILABLE;
}
enum errc node_change_ask(struct node *node, struct node_change *change) {
    return ERR_UNAVAILABLE;
}
struct proposal *proposal_new(enum command_type type, const ProtobufCMessage *command) {
    return NULL;
}
void proposal_free(struct proposal *proposal) {
}
struct peer_call *peer_call_new(void) {
    return NULL;
}
void peer_call_free(struct peer_call *call) {
}
enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_false(call->send_once); /* a kept connection may break under it */
    return ERR_UNAVAILABLE;
}

/* ---- The test's hand ---- */

static const char *root_text(int root) {
    static char text[2 * KEYRING_KEY + 1];

    memset(text, 'a' + root, sizeof(text) - 1);
    return text;
}

static void root_id(int root, uint8_t out[KEYRING_ROOT_ID]) {
    uint8_t key[KEYRING_KEY];

    memset(key, 0x11 * (0xa + root), sizeof(key));
    keyring_root_id(key, out);
}

static void write_file(const int *roots, size_t n) {
    FILE *file = fopen(rig.path, "we");

    assert_non_null(file);
    for (size_t i = 0; i < n; i++) {
        assert_true(fprintf(file, "%s\n", root_text(roots[i])) > 0);
    }
    assert_int_equal(fclose(file), 0);
}
#define FILE_HAS(...)                                                                              \
    write_file((const int[]){__VA_ARGS__}, sizeof((const int[]){__VA_ARGS__}) / sizeof(int))

/* `was` -1: the first that is named. */
static void name_root(int was, int root) {
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    uint8_t ids[2][KEYRING_ROOT_ID];
    struct buf origin;

    buf_init(&origin, KEYRING_ORIGIN);
    root_id(root, ids[1]);
    if (was >= 0) {
        root_id(was, ids[0]);
        assert_int_equal(keyring_seal_origin(rig.keyring, ids[1], &origin), OK);
        set.has_was = set.has_origin = true;
        set.was = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = ids[0]};
        set.origin = (ProtobufCBinaryData){.len = origin.len, .data = origin.data};
    }
    set.has_id = set.has_now_ms = true;
    set.id = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = ids[1]};
    set.now_ms = KIT_NOW;
    expect_ok(machine_apply(&rig.m, COMMAND_ROOT_SET, &set.base));
    buf_fini(&origin);
}

static void make_kms_key(void) {
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    char account[] = ACCOUNT, alias[] = "alias/one";
    struct err err;

    assert_int_equal(vault_new_key(rig.keyring, world_system(), ACCOUNT, &create.key, &err), OK);
    create.account = account;
    create.alias = alias;
    expect_ok(machine_apply(&rig.m, COMMAND_KEY_CREATE, &create.base));
    redoubt__key__free_unpacked(create.key, NULL);
}

static void on_answer(struct root_ask *ask) {
    assert_int_equal(sem_post(ask->arg), 0);
}

/* The picture is the next ask's. */
static const struct root_key_status *ask_for(enum root_ask_kind kind, const char *typed,
                                             enum errc expected) {
    static struct root_ask ask;

    ask =
        (struct root_ask){.kind = kind, .typed = typed, .done_cb = on_answer, .arg = &rig.answered};
    assert_int_equal(root_key_manager_ask(rig.manager, &ask), OK);
    while (sem_wait(&rig.answered) != 0) {
    }
    assert_int_equal(ask.code, expected);
    return &ask.status;
}

static void expect_held(const struct root_key_status *status, int one, int other) {
    const int roots[] = {one, other};
    uint8_t id[KEYRING_ROOT_ID];

    assert_false(status->is_sealed);
    assert_int_equal(status->lost, 0);
    assert_int_equal(status->n_roots, 2);
    for (size_t i = 0; i < 2; i++) {
        root_id(roots[i], id);
        assert_true(memcmp(status->ids[0], id, sizeof(id)) == 0 ||
                    memcmp(status->ids[1], id, sizeof(id)) == 0);
    }
}

/* The region goes from A to B, and its KMS key still lies under A. */
static void rotate(void) {
    FILE_HAS(A, B);
    expect_held(ask_for(ROOT_LOOK, NULL, OK), A, B);
    name_root(A, B);
    assert_int_equal(ask_for(ROOT_LOOK, NULL, OK)->behind, 1);
}

/* A region with a KMS key. */
static int setup(void **state) {
    memset(&rig, 0, sizeof(rig));
    machine_init(&rig.m, EAST);
    assert_int_equal(sem_init(&rig.answered, 0, 0), 0);
    (void)snprintf(rig.path, sizeof(rig.path), "/tmp/redoubt-root-%d.key", (int)getpid());
    root_source_read(rig.path, "", &rig.source);
    rig.keyring = keyring_new_sealed(EAST, world_system());
    rig.cache = root_key_cache_new();
    rig.options = (struct root_key_manager_options){.region = EAST,
                                                    .source = &rig.source,
                                                    .cache = rig.cache,
                                                    .keyring = rig.keyring,
                                                    .engine = rig.m.engines[0],
                                                    .world = world_system()};
    rig.manager = root_key_manager_new(&rig.options);
    assert_non_null(rig.manager);
    name_root(-1, A);
    FILE_HAS(A);
    assert_int_equal(chmod(rig.path, 0600), 0);
    root_key_manager_start(rig.manager);
    assert_false(keyring_is_sealed(rig.keyring));
    make_kms_key();
    return 0;
}

static int teardown(void **state) {
    root_key_manager_stop(rig.manager);
    root_key_manager_join(rig.manager);
    root_key_manager_free(rig.manager);
    root_key_cache_free(rig.cache);
    keyring_free(rig.keyring);
    machine_fini(&rig.m);
    assert_int_equal(unlink(rig.path), 0);
    assert_int_equal(sem_destroy(&rig.answered), 0);
    return 0;
}

static void test_what_is_needed_is_kept(void **state) {
    rotate();
    FILE_HAS(B);
    expect_held(ask_for(ROOT_LOOK, NULL, OK), A, B);
    FILE_HAS(B, C); /* too early */
    expect_held(ask_for(ROOT_LOOK, NULL, OK), A, B);
    FILE_HAS(C);
    expect_held(ask_for(ROOT_LOOK, NULL, OK), A, B);
}

static void test_a_third_that_is_typed_waits(void **state) {
    const struct root_key_status *status;

    rotate();
    status = ask_for(ROOT_UNSEAL, root_text(C), ERR_INVALID_REQUEST);
    assert_non_null(strstr(status->why, "cannot add a third root key"));
    expect_held(status, A, B);
}

static void test_the_one_in_force_is_kept(void **state) {
    expect_held(ask_for(ROOT_UNSEAL, root_text(B), OK), A, B);
    expect_held(ask_for(ROOT_UNSEAL, root_text(C), OK), A, C); /* on second thoughts */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_needed_is_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_third_that_is_typed_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_one_in_force_is_kept, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
