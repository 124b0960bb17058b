/* Checks the rules that hold for every row of admin_ops, and for the peer listener's use of them.
 */
#include "api/listeners/admin_listener.h"
#include "api/listeners/peer_listener.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include <cmocka.h>

static void require(const struct op *op, bool holds, const char *rule) {
    if (!holds) {
        fail_msg("%s: %s", op->name, rule);
    }
}

/* Policies spell names in any case. */
static void test_names_and_routes_are_unique(void **state) {
    for (const struct op *const *op = admin_ops; *op != NULL; op++) {
        for (const struct op *const *other = op + 1; *other != NULL; other++) {
            require(*op, strcasecmp((*op)->name, (*other)->name) != 0, "the name is used twice");
            require(*op, strcmp((*op)->admin.route, (*other)->admin.route) != 0,
                    "the route is used twice");
        }
    }
}

static void test_rows_are_complete(void **state) {
    assert_non_null(admin_ops[0]);
    for (const struct op *const *at = admin_ops; *at != NULL; at++) {
        const struct op *op = *at;
        const char *route = op->admin.route;

        require(op, op->service == AWS_REDOUBT, "the service must be AWS_REDOUBT");
        require(op, op->admin.run != NULL && op->admin.via != 0, "`run` and `via` are required");
        require(op, strncmp(route, "GET /", 5) == 0 || strncmp(route, "POST /", 6) == 0,
                "the route must be a method and a path");
        require(op, op->in != NULL || (op->admin.via & VIA_SIGNATURE) == 0,
                "a signed request needs a shape");
    }
}

static bool is_served_to_peers(const struct op *op) {
    for (size_t i = 0; i < peer_paths_len; i++) {
        if (peer_paths[i].op == op && strcmp(peer_paths[i].path, op_admin_path(op)) == 0) {
            return true;
        }
    }
    return false;
}

static void test_forwarded_operations_are_accepted(void **state) {
    for (const struct op *const *at = admin_ops; *at != NULL; at++) {
        const struct op *op = *at;

        require(op, op->admin.site == RUNS_HERE || (op->admin.via & VIA_NODE) != 0,
                "an operation that can run on another node needs VIA_NODE");
        require(op, op->admin.site != RUNS_AT_HOME || is_served_to_peers(op),
                "the peer listener must serve an operation that runs at the identities' home");
    }
}

/* step_admit reads this member without a check. */
static void test_a_named_node_has_its_member(void **state) {
    for (const struct op *const *at = admin_ops; *at != NULL; at++) {
        const struct op *op = *at;
        bool has_id = false;

        for (size_t i = 0; op->in != NULL && i < op->in->n_fields; i++) {
            has_id = has_id || strcmp(op->in->fields[i].wire, "id") == 0;
        }
        require(op, has_id || (op->admin.site != RUNS_AT_NAMED_NODE && !op->admin.is_about_node),
                "an operation about one node needs the member `id`");
    }
}

static void test_peer_paths_serve_only_operations_for_peers(void **state) {
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];

        assert_true((row->op == NULL) != (row->handle == NULL));
        if (row->op != NULL) {
            require(row->op, (row->op->admin.via & VIA_PEER) != 0, "a peer path needs VIA_PEER");
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_and_routes_are_unique),
        cmocka_unit_test(test_rows_are_complete),
        cmocka_unit_test(test_forwarded_operations_are_accepted),
        cmocka_unit_test(test_a_named_node_has_its_member),
        cmocka_unit_test(test_peer_paths_serve_only_operations_for_peers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
