/* Rotation functions: what a RotationLambdaARN stands for on this node, and how it is called.
 *
 * By the configuration a function is a Lambda Invoke endpoint, a webhook, or a program of the
 * operator's; what is not listed is at the endpoint for all others, if there is one. Addresses are
 * judged after their names were resolved (net/outbound.h), but for one that the
 * configuration itself names. Functions have no policies here: where accounts do not trust each
 * other, the configuration says whose secrets one is for. What a function answers is not believed
 * and never repeated: it may quote secrets.
 */
#ifndef ROTATION_FUNCTIONS_H
#define ROTATION_FUNCTIONS_H

#include "base/errc.h"
#include "base/limits.h"
#include "base/world.h"
#include "net/outbound.h"

#include <stdatomic.h>
#include <stddef.h>

struct functions;
struct database_probe;

enum function_way {
    /* POST URL/2015-03-31/functions/NAME/invocations as AWS has it; a URL that ends with
     * /invocations is called as it is, for what serves one function. Signed where there are
     * credentials, which are read anew for each call. */
    FUNCTION_LAMBDA,
    FUNCTION_WEBHOOK, /* a signed POST: rotation/webhook.h */
    FUNCTION_PROGRAM, /* with the event as its input; status 0 is success: base/child.h */
};

enum { FUNCTION_TEXT = 1024, FUNCTION_USER = 64 };

struct function_setting {
    /* An ARN; a name, for functions of that name in all accounts and regions; either with a
     * version or alias, or for all of them; or "*": what is not listed. */
    char name[LIMIT_FUNCTION_ARN + 1];
    enum function_way way;
    char target[FUNCTION_TEXT];   /* the URL, or the program's path */
    char key[FUNCTION_TEXT];      /* file of the key that signs, or of credentials; "": none */
    char user[FUNCTION_USER + 1]; /* that the program runs as */
    /* With blanks between them: whose secrets it may be called for. "": everybody's. */
    char accounts[FUNCTION_TEXT];
    unsigned timeout_s;
};

/* Borrowed until functions_new returns. */
struct functions_settings {
    const struct function_setting *listed;
    size_t n;
    const char *lambda_endpoint;           /* of what is not listed; "": none */
    const live_networks *private_networks; /* borrowed as long as the functions exist */
    const char *database_ca;               /* for probes of databases; may be NULL */
    const struct world *world;             /* until functions_free */
};

/* Reads keys, finds users, and tries whether programs may be run as they are to. Returns owned.
 * ERR_INVALID_PARAMETER and others, with the function and what to do. */
MUSTCHECK enum errc functions_new(const struct functions_settings *settings, struct functions **ret,
                                  struct err *err);
/* Ends the probes, not other calls: those that are under way or wait are told ERR_BUSY, as later
 * ones are. Takes NULL too, as functions_free does. */
void functions_stop(struct functions *functions);
/* When nobody calls any more. Stops, unless that was done. */
void functions_free(struct functions *functions);

/* Whose function a name means that is no ARN. Borrowed. */
struct function_name {
    const char *arn; /* as it is stored with the secret */
    const char *region;
    const char *account;
};

struct function_call {
    struct function_name name;
    const void *event; /* JSON; NULL: only asks whether the function can be called (DryRun) */
    size_t len;
    const atomic_bool *is_cancelled; /* looked at while it waits; NULL: it never is */
};

/* Waits for the function's end, as long as the configuration lets it take; a question no longer
 * than LIMIT_FUNCTION_PROBE_MS. OK: it ended well. ERR_ACCESS_DENIED: there is no such function
 * here, or it may not be called. ERR_UNAVAILABLE: no (sensible) answer, or none in time.
 * ERR_INVALID_REQUEST: it failed by itself. `err` says which in a few words that hold nothing of
 * the answer but the name of an exception's class. Any thread. */
MUSTCHECK enum errc functions_call(struct functions *functions, const struct function_call *call,
                                   struct err *err);

/* The same question for threads that must not wait. `done_cb` runs once, on a thread of the
 * functions', and only passes on; `name` is borrowed until then. That a function can be called is
 * remembered for LIMIT_FUNCTION_KNOWN_MS. */
struct function_probe {
    struct function_name name;
    /* If set, this database is probed in the place of a function, and `name` has only the account.
     * The outcome is not remembered. */
    struct database_probe *database;
    void (*done_cb)(struct function_probe *probe);
    void *arg;
    enum errc code;              /* OK, or as functions_call's */
    struct function_probe *next; /* the functions', as is the next */
    uint64_t until_ms;
};
/* Takes the probe when OK. ERR_BUSY, also as its answer: too many wait, or too many of the same
 * account, or this node stops. Any thread. */
MUSTCHECK enum errc functions_probe(struct functions *functions, struct function_probe *probe);

#endif
