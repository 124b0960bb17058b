/* Members whose addresses are names, while a name server does not answer for all of them. */
#include "tests/unit/cluster/raft/transport/transport_rig.h"
#include "tests/unit/support/name_server.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/timing.h"

enum { SOON_MS = 3000 }; /* a silent name server takes 10 s a name */

static bool has_names;

static int set_up(void **state) {
    has_names = name_server_start();
    return rig_make(state);
}

/* Two members of five are gone with their names: the others reach each other, and stop, no later
 * for it. */
static void test_silent_names_keep_nobody_apart(void **state) {
    static const char *const names[RIG_NODES] = {"silent1.test", "silent2.test", "here3.test",
                                                 "here4.test", "here5.test"};
    struct rig_node nodes[RIG_NODES] = {{.id = 0}};
    struct core_server members[RIG_NODES];
    uint64_t begun_ms;

    if (!has_names) {
        skip_because("needs root, for a network of its own");
    }
    rig_open();
    for (size_t i = 0; i < RIG_NODES; i++) {
        rig_start(&nodes[i], i + 1);
        (void)snprintf(nodes[i].address, sizeof(nodes[i].address), "%s:%u,x:1", names[i],
                       nodes[i].port);
        members[i] = (struct core_server){nodes[i].id, nodes[i].address};
    }
    begun_ms = world_mono_ms(world_system());
    for (size_t i = 2; i < RIG_NODES; i++) {
        transport_set_members(nodes[i].transport, members, RIG_NODES);
    }
    for (size_t i = 2; i < RIG_NODES; i++) {
        for (size_t k = 2; k < RIG_NODES; k++) {
            RIG_UNTIL(i == k || rig_is_connected(&nodes[i], k + 1));
        }
        assert_false(rig_is_connected(&nodes[i], 1));
    }
    RIG_UNTIL(strstr(rig_peer(&nodes[2], 1).error, "name server") != NULL);
    /* A stream that is lost while no name server answers any more is dialled where it was. */
    atomic_store(&is_name_server_silent, true);
    rig_stop(&nodes[4]);
    RIG_UNTIL(!rig_is_connected(&nodes[2], 5));
    rig_start(&nodes[4], 5);
    RIG_UNTIL(rig_is_connected(&nodes[2], 5));
    for (size_t i = 0; i < RIG_NODES; i++) {
        rig_stop(&nodes[i]);
    }
    rig_close();
    assert_duration(world_mono_ms(world_system()) - begun_ms, 0, SOON_MS);
    atomic_store(&is_name_server_silent, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_silent_names_keep_nobody_apart),
    };

    return cmocka_run_group_tests(tests, set_up, rig_remove);
}
