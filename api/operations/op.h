/* Operations: what each of them declares, and what its functions may use.
 *
 * The pipeline (request.c) reads the table: limits, authentication, decoding and validation,
 * authorisation, then by class: READ runs on the worker over a consistent view; WRITE prepares a
 * command, which is proposed, applied and worded as a reply. A handler never touches HTTP, JSON or
 * policies, and never writes. An administrative operation runs as a task instead (api/task.h). */
#ifndef API_OPERATIONS_OP_H
#define API_OPERATIONS_OP_H

#include "api/operations/caller.h"
#include "api/protocol/aws_service.h"
#include "api/protocol/shape.h"
#include "base/arena.h"
#include "base/errc.h"
#include "base/quotas.h"
#include "base/world.h"
#include "crypto/keyring.h"
#include "crypto/sigv4/credentials.h"
#include "model/policy.h"
#include "net/peer_regions.h"
#include "rotation/rotation_event.h"
#include "state/commands/command.h"
#include "storage/view.h"

struct json_struct;
struct pending_changes;
struct task;
struct web_identity;
struct web_providers;

enum { OP_DAY_MS = 86400000 };

enum op_class { OP_READ, OP_WRITE };

struct policy_cache;

/* How a request came, as far as policies ask. Texts are NULL where there is no such header. */
struct op_origin {
    const char *client; /* address; "": not known */
    bool is_encrypted;
    const char *user_agent;
    const char *referer;
};

enum op_resource {
    RESOURCE_ANY,    /* no resource in the policy sense (ListSecrets) */
    RESOURCE_SECRET, /* the SecretId member */
    RESOURCE_NAME,   /* a secret to be (CreateSecret) */
    RESOURCE_KEY,    /* a KMS key: kms_find_key() of api/access/kms_key.h */
};

/* That the service used a customer's KMS key for the caller, as the audit trail tells it. In the
 * arena. */
struct op_key_use {
    const struct op_key_use *before; /* NULL: it is the first */
    const char *operation;           /* of KMS */
    const char *key;                 /* ARN */
    const char *secret;              /* ARN */
    const char *version_id;
};

/* Who administers the region, and with which operations. */
struct op_administration {
    const char *accounts;        /* [api] administrators; NULL: no account administers */
    const struct op *const *ops; /* ends with NULL; NULL while signed administration is off */
};

struct op_context;

/* The rest of a READ that would keep its worker too long. The pipeline calls `run` when the worker
 * has served its other requests, with the same context and a new view. */
struct op_turn {
    enum errc (*run)(struct op_context *context, void *arg); /* NULL: the reply is complete */
    void *arg;                                               /* in the arena */
};

/* What a handler may use. Everything is borrowed and lives as long as the request. */
struct op_context {
    const struct op *op;
    struct arena *arena;
    const struct world *world;
    const struct caller *caller;
    const struct op_origin *origin;  /* NULL: nothing is known of it */
    struct policy_cache *policies;   /* NULL: none are kept */
    const char *account;             /* whose secrets and keys are meant: mostly the caller's */
    const char *region;              /* own */
    struct peer_regions *regions;    /* the others that this deployment knows */
    const struct view *view;         /* READ: of this moment. WRITE: while preparing */
    struct pending_changes *pending; /* of the directory, not yet in the view; NULL: none */
    struct keyring *keyring;
    const struct quotas *quotas;
    struct web_providers *web_providers; /* whose tokens are believed; NULL: nobody's */
    struct op_administration administration;
    int64_t now_ms;
    bool is_early;   /* `now_ms` is ahead of the region's time: nothing is removed by it */
    struct err *err; /* fill on failure */
    /* The secret that the request is about, as authorisation has found it. NULL: the request is
     * about none, or the secret does not exist. */
    const Redoubt__Secret *secret;
    bool stale; /* the caller accepted a stale read */
    /* For the audit trail. ARN of what the request is about, or what the caller typed; NULL:
     * nothing (yet). */
    const char *target;
    const struct web_identity *vouched; /* who asks, where nobody has signed; NULL: not known */
    const struct op_key_use *key_uses;  /* the last one; NULL: none */
    const char *accepted; /* ARN of another account's secret, a copy, whose owner let the caller
                             have it associated; NULL: it was not about one */
    bool lacks_principal; /* a policy names somebody who is not here, or not yet */
    /* READ: the versions that it read and that nobody has read today, to be noted before the reply
     * (LastAccessedDate); in the arena; NULL: none. */
    Redoubt__SecretsTouch *first_reads;
    /* READ: set by a handler that returns OK before its reply is complete. It must not do so in the
     * last turn, which comes when the request's time is over or its client has gone. */
    struct op_turn next_turn;
    bool is_last_turn;
    /* WRITE, preparing: the function that was asked for the operation; NULL: none yet. */
    const char *probed;
    enum errc probe_code; /* OK: it can be called */
    /* WRITE, wording its reply: what the preparation of the command left for it. */
    const void *made;
};

/* The command that a WRITE wants proposed. The message lives in the arena. */
struct op_command {
    enum command_type type;
    const ProtobufCMessage *message;
    bool prerequisite; /* only makes something that is missing (a key): apply it, then prepare again
                        */
    const void *made;  /* for the reply, where the result does not tell it (op_context.made) */
    /* The rotation that it begins, for the audit trail: its token and whether it is a test, as far
     * as the operation knows; NULL: none. */
    const struct rotation_event *begins;
    /* Instead of all that: ask first whether this rotation function can be called, and prepare
     * again with the answer (op_context.probed). */
    const char *probe;
};

/* What a request is about, as policies see it. Borrows from the arena. */
struct op_target {
    const char *arn; /* or what the caller typed, where there is no such thing; NULL: the action has
                        no resource */
    const char *shown;   /* what a refusal calls it; NULL: `arn` */
    const char *account; /* whose it is; NULL: the caller's */
    const char *policy;  /* the policy attached to it; NULL: none */
    enum policy_use use; /* of that policy */
    Redoubt__Tag *const *tags;
    size_t n_tags;
    const char *boundary;          /* of a user or role: ARN of a policy; NULL: none */
    const Redoubt__Secret *secret; /* NULL: it is none, or is not there */
};

/* An action that the caller needs besides the operation's own, when a member is given. */
struct op_besides {
    const char *action; /* NULL: the end of a list */
    const char *member; /* wire name */
    bool is_resource;   /* it is about what the member's text names, not the operation's target */
};

/* An action of Secrets Manager that an administrative operation performs on secrets. The caller
 * needs no Allow for the action, but a Deny refuses the operation. */
struct op_effect {
    const char *action; /* NULL: the end of a list */
    /* The member that names the secrets, "secret" or "secrets". NULL: the operation can change any
     * secret of the region. */
    const char *member;
    const char *word; /* the effect needs this word in the member `how`; NULL: it needs none */
};

/* Finds that, in the same view as the operation; whether the thing exists is no failure. */
typedef enum errc op_target_fn(struct op_context *context, const void *in, struct op_target *ret);
typedef enum errc op_read_fn(struct op_context *context, const void *in, void *out);
/* A command that replaces a record names the revision that it was made from. Where that is no
 * longer so, apply refuses it with ERR_OUTDATED, and this function is asked again. */
typedef enum errc op_prepare_fn(struct op_context *context, const void *in, struct op_command *ret);
/* `result` has code OK here; refusals are worded by the pipeline. */
typedef enum errc op_reply_fn(struct op_context *context, const void *in,
                              const Redoubt__Result *result, void *out);

/* The service event that a success is besides the call (docs/reference/aws.md 7.2). */
typedef const char *op_event_fn(const void *in);

typedef enum errc task_fn(struct task *task);

/* The ways in which a request for an administrative operation can arrive. */
enum op_via {
    VIA_SIGNATURE = 1, /* at the API, where policies decide */
    VIA_SOCKET = 2,    /* at the node's socket, whose users may do everything */
    VIA_NODE = 4,      /* from another node of the region, which has admitted the caller */
    VIA_PEER = 8,      /* at a path that a listener serves to other regions or to anybody */
};

/* The node that runs an administrative operation. */
enum op_site {
    RUNS_AT_LEADER,
    RUNS_HERE,
    RUNS_AT_LEADER_IF_ANY, /* on the node that was asked, if no leader answers */
    RUNS_AT_NAMED_NODE,    /* on the node in the member `id`, or else on the node that was asked */
    RUNS_AT_HOME,          /* on the leader of the identities' home region */
};

/* The parts of a row that only administrative operations have. */
struct op_admin {
    const char *route; /* the method and the path at the socket and between nodes */
    unsigned via;      /* bits of enum op_via */
    enum op_site site;
    task_fn *run;
    /* Runs on every node that the request passes, before the site is chosen. It has no view of the
     * state, and must not wait. May be NULL. */
    task_fn *check;
    /* Describes the answer in place of `out`, if other C code reads the same struct. With neither,
     * the answer is {"done": true}. */
    const struct json_struct *report;
    /* The name in the audit records of unsigned requests, if it differs from the operation's. */
    const char *event;
    /* Policies see the node in the member `id` as the resource, in place of a region. */
    bool is_about_node;
    /* The task starts without a read barrier, so it does not wait for a quorum. A signed read is
     * then also authorized by the node's own state. */
    bool skips_barrier;
    /* The operation is refused while no audit sink works. All signed requests are, but most
     * requests at the socket are not, because they may be needed to repair the node. */
    bool needs_audit_sink;
    /* A node without the root key may pass this change on. */
    bool allows_sealed_sender;
};

struct op {
    const char *name;
    enum aws_service_id service;
    const char *iam_action;
    const char *iam_also; /* another action that the caller needs besides; NULL: none */
    const struct op_besides *iam_besides; /* more of them, by what is asked; NULL: none */
    bool is_free; /* whoever has signed may ask: no policy has a say (GetCallerIdentity) */
    const char *summary;
    enum op_class class;
    bool stateless;   /* READ that looks at no state: it waits for no barrier */
    bool is_unsigned; /* the request itself proves who asks: there is no caller but CALLER_NOBODY */
    enum op_resource resource;
    op_target_fn *target; /* NULL: by `resource` */
    /* True: this request needs only the versions that have a label, and the others are not loaded.
     * NULL: all versions are loaded. */
    bool (*looks_at_labelled)(const void *in);
    const struct shape *in;
    const struct shape *out; /* NULL: the reply has no members */
    const enum errc *errors; /* modelled ones it may give, ended by OK */
    op_read_fn *read;
    op_prepare_fn *prepare;
    op_reply_fn *reply; /* NULL: the reply has no members */
    op_event_fn *event; /* NULL: none */
    /* In the audit trail, what each secret is read by that the first list of the reply shows; NULL:
     * the call is one call. */
    const char *each;
    /* READ that is never of an older state. The trail shows its reply too, as far as it is no
     * secret. */
    bool gives_credentials;
    struct op_admin admin; /* only with the service AWS_REDOUBT */
    /* Whoever may call this administrative operation can become the root of any account. The caller
     * also needs `iam:*` on every resource (api/access/admin_access.h). */
    bool equals_root;
    const struct op_effect *effects; /* of an administrative operation; NULL: none */
};

#define BESIDES(...) ((const struct op_besides[]){__VA_ARGS__, {.action = NULL}})
#define ERRS(...)    ((const enum errc[]){__VA_ARGS__, OK})
#define ERRS_NONE    ((const enum errc[]){OK})

/* In the order of op_table.def. */
extern const struct op *const op_table[];
extern const size_t op_table_len;

/* NULL for an unknown name. */
const struct op *op_find(enum aws_service_id service, const char *name);

/* Returns the operation of `ops` that signed requests can call by this name, or NULL. Policies
 * spell names in any case. `ops` may be NULL. */
const struct op *op_find_signed(const struct op *const *ops, const char *name, bool ignores_case);

const char *op_admin_path(const struct op *op);

/* --- an operation's file ---
 *
 * It begins with the members of the request and the reply, as lists (api/protocol/shape.h):
 *
 *     OP_IN(IN)       makes struct in and in_shape
 *     OP_OUT(OUT)     makes struct out and out_shape
 *     OP_PART(PART)   makes struct part and part_shape, for a structure inside one of them
 *
 * Then comes the operation's row, and then its functions, which OP_READS or OP_WRITES announces:
 *
 *     OP_READS(in, out)
 *
 *     const struct op op_kms_encrypt = {
 *         READS(kms, "Encrypt", in, out),
 *         .summary = ...
 *     };
 *
 *     static enum errc run(struct op_context *context, const struct in *in, struct out *out) {...}
 *
 * A structure that several operations share is named there instead: `struct NAME`, `NAME_shape`. */

/* A member without flags and bounds, as most members of replies are. OP_OF: it holds structures of
 * this shape, or text by this rule. */
#define OP_PLAIN(X, kind, member, wire)  X(kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, NULL)
#define OP_OF(X, kind, member, wire, of) X(kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, &(of))

#define OP_FIELD(self, kind, member, wire, flags, min, max, extra)                                 \
    {FIELD_##kind, (flags), (wire), offsetof(self, member), (min), (max), (extra)},
#define OP_FIELD_IN(...)   OP_FIELD(struct in, __VA_ARGS__)
#define OP_FIELD_OUT(...)  OP_FIELD(struct out, __VA_ARGS__)
#define OP_FIELD_PART(...) OP_FIELD(struct part, __VA_ARGS__)
/* Makes `name`_shape over a struct that exists. */
#define OP_SHAPE(name, self, FIELD, LIST)                                                          \
    static const struct field name##_fields[] = {LIST(FIELD)};                                     \
    static const struct shape name##_shape = {sizeof(self), name##_fields,                         \
                                              ARRAY_LEN(name##_fields)};
#define OP_IN(LIST)                                                                                \
    DECLARE_SHAPE_STRUCT(in, LIST)                                                                 \
    OP_SHAPE(in, struct in, OP_FIELD_IN, LIST)
/* Makes `name`_shape from some members of struct in, for a file with several operations. */
#define OP_IN_SUBSET(name, LIST) OP_SHAPE(name, struct in, OP_FIELD_IN, LIST)
#define OP_OUT(LIST)                                                                               \
    DECLARE_SHAPE_STRUCT(out, LIST)                                                                \
    OP_SHAPE(out, struct out, OP_FIELD_OUT, LIST)
#define OP_OUT_SUBSET(name, LIST) OP_SHAPE(name, struct out, OP_FIELD_OUT, LIST)
#define OP_PART(LIST)                                                                              \
    DECLARE_SHAPE_STRUCT(part, LIST)                                                               \
    OP_SHAPE(part, struct part, OP_FIELD_PART, LIST)

/* Announces run(), the op_read_fn with typed parameters. */
#define OP_READS(in, out)                                                                          \
    static enum errc run(struct op_context *context, const struct in *, struct out *);             \
    static enum errc run_any(struct op_context *context, const void *request, void *reply) {       \
        return run(context, request, reply);                                                       \
    }
/* Announces prepare(), the op_prepare_fn with typed parameters. */
#define OP_WRITES(in)                                                                              \
    static enum errc prepare(struct op_context *context, const struct in *, struct op_command *);  \
    static enum errc prepare_any(struct op_context *context, const void *request,                  \
                                 struct op_command *command) {                                     \
        return prepare(context, request, command);                                                 \
    }

/* What a row begins with. The action that the caller needs has the operation's name. */
#define OP_NAMED(service_, name_)                                                                  \
    .name = (name_), .service = OP_SERVICE_##service_, .iam_action = #service_ ":" name_
#define READS(service, name, request, answer)                                                      \
    OP_NAMED(service, name), .class = OP_READ, .in = &request##_shape, .out = &answer##_shape,     \
                             .read = run_any
#define WRITES(service, name, request)                                                             \
    OP_NAMED(service, name), .class = OP_WRITE, .in = &request##_shape, .prepare = prepare_any
#define OP_SERVICE_secretsmanager AWS_SECRETSMANAGER
#define OP_SERVICE_sts            AWS_STS
#define OP_SERVICE_kms            AWS_KMS
#define OP_SERVICE_redoubt        AWS_REDOUBT

/* --- what patterns of the service's model are made of --- */

#define LETTERS_AND_DIGITS        "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define WORD_CHARACTERS           LETTERS_AND_DIGITS "_" /* \w */

/* One character or more, all of this set. */
bool op_is_made_of(const char *text, const char *set);

/* --- shapes that all services have --- */

#define OP_TAG(X)                                                                                  \
    X(STR, key, "Key", F_NONE, 1, LIMIT_TAG_KEY, NULL)                                             \
    X(STR, value, "Value", F_NONE, 0, LIMIT_TAG_VALUE, NULL)

DECLARE_SHAPE_STRUCT(op_tag, OP_TAG)

extern const struct shape op_tag_shape;
struct op_nothing; /* requests without parameters */
extern const struct shape op_nothing_shape;

/* --- for handlers --- */

/* ERR_NO_MEMORY with its sentence. */
MUSTCHECK enum errc op_no_memory(struct op_context *context);
/* OK, or that, where the arena ran out of memory under something that the handler has built. */
MUSTCHECK enum errc op_done(struct op_context *context);
/* The record (a protobuf message) goes with the arena. False: no memory, and it is gone. */
MUSTCHECK bool op_keep(struct arena *arena, void *record);
/* For a message that is unpacked into the arena: its parts can be changed and put elsewhere, and
 * nobody frees them one by one. */
ProtobufCAllocator op_allocator(struct arena *arena);
/* A secret that is wiped with the arena; of no bytes: to be filled. NULL: no memory. */
struct secret *op_new_secret(struct arena *arena, size_t len);
/* An id as IAM gives them: "AIDA" and the like, and `len` random letters and digits. NULL: no
 * memory. */
char *op_new_id(struct op_context *context, const char *prefix, size_t len);
/* For a message, which borrows: its members are not const. */
static inline char *op_lend(const char *text) {
    return (char *)(uintptr_t)text;
}
/* Borrows. NULL: no memory. */
Redoubt__Tag *op_new_tag(struct arena *arena, const char *key, const char *value);
/* What an op_prepare_fn ends with: `message` is complete, unless the arena ran out of memory under
 * a part of it. ERR_NO_MEMORY. */
MUSTCHECK enum errc op_propose(struct op_context *context, enum command_type type,
                               const ProtobufCMessage *message, struct op_command *ret);
/* Of ARNs that name no region, as the caller writes them: that of the region which the request is
 * signed for; static. */
const char *op_partition(const struct op_context *context);
struct opt_int op_time(bool present, int64_t ms);

static inline struct opt_int op_int(int64_t value) {
    return (struct opt_int){.present = true, .value = value};
}

static inline struct opt_bool op_bool(bool value) {
    return (struct opt_bool){.present = true, .value = value};
}

#endif
