#include "api/access/principal_scan.h"

#include "api/access/assumed_origin.h"
#include "model/partition.h"

#include <stdio.h>
#include <string.h>

/* The names of their entries are in this order. */
static const enum directory_kind kinds[] = {DIRECTORY_ROLE, DIRECTORY_USER};

struct scan {
    const struct op_context *context;
    struct directory_name *after;
    principal_fn *visit;
    void *arg;
    bool stops;
    enum errc code;
};

static enum errc visit_as(struct scan *scan, struct op_context *context, const char *arn) {
    struct simulation simulation = {.context = context};
    const Redoubt__DirectoryEntry *entry = NULL;
    struct caller caller;
    enum errc code = simulation_caller(context, arn, &caller, &entry);

    if (code != OK) {
        return code;
    }
    context->caller = &caller;
    simulation.role_arn = caller.issuer_arn;
    code = simulation_add_entry(&simulation, entry);
    code = code == OK ? scan->visit(scan->arg, &simulation, arn, &scan->stops) : code;
    context->caller = NULL;
    return code;
}

static bool visit_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct scan *scan = arg;
    const bool is_role = entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE;
    struct op_context context = *scan->context;
    AUTO(arena_fini) struct arena scratch;

    arena_init(&scratch, LIMIT_ADMIN_ARENA);
    context.op = NULL;
    context.arena = &scratch;
    context.origin = &origin_at_best;
    const char *arn =
        arena_printf(&scratch, "arn:%s:iam::%s:%s%s%s", partition_of_region(context.region),
                     is_role ? entry->role->account : entry->user->account,
                     is_role ? "role" : "user", is_role ? entry->role->path : entry->user->path,
                     is_role ? entry->role->name : entry->user->name);

    scan->code = arn != NULL ? visit_as(scan, &context, arn) : ERR_NO_MEMORY;
    (void)snprintf(scan->after->text, sizeof(scan->after->text), "%s", name);
    return scan->code == OK && !scan->stops;
}

enum errc principal_scan(const struct op_context *context, const char *account,
                         struct directory_name *after, principal_fn *visit, void *arg) {
    struct scan scan = {.context = context, .after = after, .visit = visit, .arg = arg};
    enum errc code = OK;

    for (size_t i = 0; code == OK && !scan.stops && i < ARRAY_LEN(kinds); i++) {
        const struct directory_name from = *after;
        struct directory_name prefix;

        if (!directory_prefix(&prefix, kinds[i], account != NULL ? account : "000000000000")) {
            return ERR_INTERNAL_SERVICE;
        }
        if (account == NULL) {
            prefix.text[strcspn(prefix.text, "/") + 1] = '\0';
        }
        const int order = strncmp(from.text, prefix.text, strlen(prefix.text));

        code = order <= 0
                   ? view_each_directory_entry(context->view, prefix.text,
                                               order == 0 ? from.text : "", visit_entry, &scan)
                   : OK;
        code = code == OK ? scan.code : code;
    }
    if (!scan.stops) {
        after->text[0] = '\0';
    }
    return code;
}
