/* The ways to call a function, each in its file. Internal to rotation/. */
#ifndef ROTATION_FUNCTION_WAY_H
#define ROTATION_FUNCTION_WAY_H

#include "base/child.h"
#include "model/function_arn.h"
#include "rotation/functions.h"
#include "rotation/webhook.h"

/* One that is listed. What a way has opened belongs to it. */
struct function {
    struct function_setting setting;
    struct function_parts parts;   /* of its name; empty for "*" */
    const live_networks *networks; /* borrowed, as is `world` */
    const struct world *world;
    struct webhook *webhook;
    struct child_user user;
};

/* Who is called, and for how long. */
struct function_turn {
    const struct function_call *call;
    const struct function_parts *parts; /* whole: of what the secret names */
    unsigned timeout_ms;
};

/* `open` checks the settings and reads files; `close` also after a failure. `call` is as
 * functions_call. */
struct function_way_row {
    enum errc (*open)(struct function *function, struct err *err);
    void (*close)(struct function *function);
    enum errc (*call)(const struct function *function, const struct function_turn *turn,
                      struct err *err);
};
extern const struct function_way_row function_way_lambda, function_way_webhook,
    function_way_program;

/* A name as it is stored with a secret, with the region and account that it leaves out. False: no
 * function's. */
MUSTCHECK bool function_name_complete(const struct function_name *name, struct function_parts *ret);

/* Runs the probe under this node's rules for outside connections. */
MUSTCHECK enum errc functions_probe_database(const struct functions *functions,
                                             struct database_probe *probe,
                                             const atomic_bool *is_cancelled);

/* --- functions_probe.c --- */

struct function_probes;
/* `functions` is borrowed until function_probes_free. NULL: no memory, or no thread. */
struct function_probes *function_probes_new(struct functions *functions, const struct world *world);
/* See functions_stop; function_probes_free does it, too. */
void function_probes_stop(struct function_probes *probes);
void function_probes_free(struct function_probes *probes);
MUSTCHECK enum errc function_probes_push(struct function_probes *probes,
                                         struct function_probe *probe);

#endif
