/* Defines how an operation is declared, and the context that its handlers receive.
 *
 * The pipeline (api/request.h) authenticates, decodes and authorizes a request. A READ then runs on
 * a consistent view. A WRITE prepares a command, which the pipeline proposes, and builds its reply
 * from the result. A handler never touches HTTP or JSON, and never writes to the store. An
 * administrative operation runs as a task instead (api/task.h). */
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

struct http_request;
struct json_struct;
struct key_questions;
struct peer_call;
struct pending_changes;
struct pki_certificate;
struct task;
struct watch_pass;
struct used_keys;
struct web_identity;
struct web_providers;

enum { OP_DAY_MS = 86400000 };

enum op_class { OP_READ, OP_WRITE };

struct policy_cache;

/* The properties of a request that policy conditions can test. A missing header is NULL. */
struct op_origin {
    const char *client; /* the IP address; "" if it is unknown */
    bool is_encrypted;
    const char *user_agent;
    const char *referer;
};

enum op_resource {
    RESOURCE_ANY,    /* the action has no resource (ListSecrets) */
    RESOURCE_SECRET, /* the SecretId member */
    RESOURCE_NAME,   /* a secret that does not exist yet (CreateSecret) */
    RESOURCE_KEY,    /* a KMS key; see kms_find_key() in api/access/kms_key.h */
};

/* Records for the audit trail that the service used a customer's KMS key on the caller's behalf. */
struct op_key_use {
    const struct op_key_use *before; /* the previous use, or NULL */
    const char *operation;           /* the KMS operation */
    const char *key;                 /* ARN */
    const char *secret;              /* ARN */
    const char *version_id;
};

struct op_administration {
    const char *accounts;        /* [api] administrators; NULL if there are none */
    const struct op *const *ops; /* ends with NULL; NULL while signed administration is off */
};

struct op_context;
struct test_holds;
struct Redoubt__Groups;

/* The continuation of a long READ. The pipeline calls `run` with the same context and a new view,
 * after the worker has served its other requests. */
struct op_turn {
    enum errc (*run)(struct op_context *context, void *arg); /* NULL: the reply is complete */
    void *arg;                                               /* in the arena */
};

/* The environment of a handler. All pointers are borrowed from the request. */
struct op_context {
    const struct op *op;
    struct arena *arena;
    const struct world *world;
    const struct caller *caller;
    const struct op_origin *origin; /* may be NULL */
    struct policy_cache *policies;  /* may be NULL */
    const char *account;            /* owns the resource; usually the caller's account */
    const char *region;             /* the name of this region */
    /* The member of a failover group that the client signed the request for, on whose behalf this
     * region answers. It equals `region` for every other request. */
    const char *signed_region;
    /* The client's signing region while the primary checks a write as if it were signed for the
     * primary, and otherwise NULL. The ARNs of the group's keys keep that region. */
    const char *key_region;
    /* The region whose related key a WRITE encrypts with, if that is a group's multi-Region key. */
    const char *sealing_region;
    /* A simulation may set this. Authorization then assumes these groups instead of the stored
     * ones. */
    const struct Redoubt__Groups *assumed_groups;
    struct peer_regions *regions;
    const struct test_holds *holds;  /* NULL except in a node of `redoubt dev --test` */
    const struct view *view;         /* NULL while a WRITE builds its reply */
    struct pending_changes *pending; /* IAM changes batched but not yet proposed, or NULL */
    struct keyring *keyring;
    const struct quotas *quotas;
    struct web_providers *web_providers; /* the trusted OIDC providers, or NULL */
    struct op_administration administration;
    int64_t now_ms;
    bool is_early;   /* the region's clock does not confirm `now_ms`: do not expire versions */
    struct err *err; /* fill on failure */
    /* The region has not yet copied the IAM identities from their home region. That copy will
     * replace its session keys. */
    bool lacks_identities;
    /* The secret that the request names, as authorization loaded it. NULL if the request names no
     * secret, or the secret does not exist. */
    const Redoubt__Secret *secret;
    bool stale; /* the caller accepted a stale read */
    /* The resource for the audit trail: its ARN, or else the id that the caller sent. May be
     * NULL. */
    const char *target;
    const struct web_identity *vouched; /* the verified identity of an unsigned caller, or NULL */
    /* The principal that an unsigned caller has proved to be, for the audit trail, or NULL. */
    const struct caller *proven;
    struct credentials *credentials;   /* the keys of [api] credentials */
    const struct op_key_use *key_uses; /* the most recent use, or NULL */
    /* Collects the permission checks on KMS keys that other regions must answer. It is NULL in
     * administrative operations, which make no such checks. */
    struct key_questions *key_questions;
    /* A WRITE for another member sets this to a copy of the request that names this region's key in
     * place of that member's key. */
    const void *local_in;
    const char *accepted; /* the ARN of the cross-account copy being associated, or NULL */
    bool lacks_principal; /* the request names a principal that this region does not know */
    /* A READ sets this to the versions that had not been read yet today, or leaves it NULL. The
     * pipeline updates their LastAccessedDate before it replies. */
    Redoubt__SecretsTouch *first_reads;
    /* The READ has failed only because something is on its way: a group's state, an entry of the
     * directory, or an identity provider's keys. The pipeline runs it again for a few seconds. */
    bool awaits_arrival;
    /* A READ sets this flag if a secret of a failover group lacks the requested version or stage in
     * this region. The group's primary may have it already. */
    const Redoubt__Secret *lacks_version;
    /* A READ of several secrets sets this to the ids of those that the caller may read. */
    const char **read_ids;
    size_t n_read_ids;
    /* A READ sets `next_turn` if it returns OK before its reply is complete. It must not do so in
     * the last turn, which comes when the time is up or the client has disconnected. */
    struct op_turn next_turn;
    bool is_last_turn;
    /* The rotation function that was probed for this WRITE (op_command.probe), or NULL. */
    const char *probed;
    enum errc probe_code; /* OK if that function can be called */
    /* The value of op_command.made, for the function that builds the reply. */
    const void *made;
    /* A WRITE sets this to a refusal of its command that only a concurrent change can cause. The
     * pipeline treats that refusal like ERR_OUTDATED. */
    enum errc outdated_code;
    const char *request_id;
    bool shares_identities;      /* [identity] home is set */
    struct used_keys *used_keys; /* the uses of access keys that this node has seen, or NULL */
    /* The region in the signature of a REST-JSON request. It is NULL for other requests. */
    const char *claimed_region;
    /* A failing REST-JSON operation may set this static text for the member "error" of the body. */
    const char *error_detail;
    /* The outcome of the latest op_command.call, or NULL, and the number of calls so far. */
    const struct peer_call *answer;
    unsigned n_answers;
    bool skips_event; /* the event of op.event has not happened yet, and is recorded later */
    struct watch_pass *watch; /* NULL unless op.is_watch is set (api/feed/watch_pass.h) */
    /* The request as it arrived, for an operation with `is_unsigned` that authenticates it. */
    const struct http_request *http;
    /* The certificate that an X.509 signature presents, or NULL. The account is that of the trust
     * anchor, and stays NULL until the certificate's chain has been verified. */
    const struct pki_certificate *certificate;
    const char *certificate_account;
};

/* A call to the peer listener of another region. The members are in the arena. */
struct op_call {
    const char *region;
    const char *path;
    const char *body;
    unsigned timeout_ms;
};

/* The command that a WRITE asks the pipeline to propose. The message is in the arena. */
struct op_command {
    enum command_type type;
    const ProtobufCMessage *message;
    bool prerequisite; /* the command only creates a missing key; prepare runs again afterwards */
    const void *made;  /* data that the reply needs and the command's result lacks */
    /* The rotation that the command starts, for the audit trail, or NULL. */
    const struct rotation_event *begins;
    /* If set, nothing is proposed. The pipeline checks whether this rotation function can be
     * called, and prepares again with the outcome (op_context.probed). */
    const char *probe;
    /* If set, nothing is proposed. The pipeline makes this call, and prepares again with the
     * outcome (op_context.answer). The other region may have acted by then, so the caller is not
     * authorized a second time. */
    const struct op_call *call;
};

/* The resource of a request, as policies see it. The members point into the arena. */
struct op_target {
    const char *arn;     /* NULL if none is named; the caller's text for a missing resource */
    const char *shown;   /* the name to use in a refusal; NULL means `arn` */
    const char *account; /* the owner; NULL means the caller's account */
    const char *policy;  /* the resource policy, or NULL */
    enum policy_use use; /* the kind of `policy` */
    Redoubt__Tag *const *tags;
    size_t n_tags;
    const char *boundary;          /* the ARN of a user's or role's boundary policy, or NULL */
    const Redoubt__Secret *secret; /* NULL unless the resource is an existing secret */
    const Redoubt__Key *key;       /* NULL unless the resource is an existing KMS key */
    bool is_elsewhere;             /* `key` is another region's, so local aliases do not apply */
    bool is_group_key; /* `key` is NULL, but `arn` names a key or an alias of a failover group */
};

/* An additional action that the caller needs if the request has a certain member. */
struct op_besides {
    const char *action; /* NULL: the end of a list */
    const char *member; /* wire name */
    bool is_resource;   /* the action applies to the resource that the member names */
};

/* An action of Secrets Manager that an administrative operation performs on secrets. The caller
 * needs no Allow for the action, but a Deny refuses the operation. */
struct op_effect {
    const char *action; /* NULL: the end of a list */
    /* The member that names the secrets, "secret" or "secrets". NULL: the operation can change any
     * secret of the region. */
    const char *member;
    const char *word; /* if not NULL, applies only if the request's `how` has this word */
};

/* Finds the resource of a request. A resource that does not exist is not an error. */
typedef enum errc op_target_fn(struct op_context *context, const void *in, struct op_target *ret);
typedef enum errc op_read_fn(struct op_context *context, const void *in, void *out);
/* Builds the command of a WRITE. A command that replaces a record carries the record's revision. If
 * the record has changed since, the command fails with ERR_OUTDATED and is prepared again. */
typedef enum errc op_prepare_fn(struct op_context *context, const void *in, struct op_command *ret);
/* Builds the reply. It is called only if the command succeeded. */
typedef enum errc op_reply_fn(struct op_context *context, const void *in,
                              const Redoubt__Result *result, void *out);

/* Returns the name of the service event that a successful call adds to the audit trail
 * (docs/reference/aws.md 7.2). */
typedef const char *op_event_fn(const void *in);

typedef enum errc task_fn(struct task *task);

/* The ways in which a request for an administrative operation can arrive. */
enum op_via {
    VIA_SIGNATURE = 1, /* a signed API request, authorized by policies */
    VIA_SOCKET = 2,    /* at the node's socket, whose users may do everything */
    VIA_NODE = 4,      /* from another node of the region, which has admitted the caller */
    VIA_PEER = 8,      /* unsigned, at a path that is open to other regions or to anybody */
};

/* The node that runs an administrative operation. */
enum op_site {
    RUNS_AT_LEADER,
    RUNS_HERE,
    RUNS_AT_LEADER_IF_ANY, /* on the leader, or locally if no leader answers */
    RUNS_AT_NAMED_NODE,    /* on the node in the request's `id`, or else locally */
    RUNS_AT_HOME,          /* on the leader of the identities' home region */
};

/* The members of struct op that only administrative operations use. */
struct op_admin {
    const char *route; /* the method and the path at the socket and between nodes */
    unsigned via;      /* bits of enum op_via */
    enum op_site site;
    task_fn *run;
    /* Validates the request on each node that handles it, before the node to run it is chosen. It
     * has no view of the state, and must not wait. May be NULL. */
    task_fn *check;
    /* Describes the reply instead of op.out, for replies that other C code also parses. If both are
     * NULL, the reply is {"done": true}. */
    const struct json_struct *report;
    /* The name in the audit records of unsigned requests, if it differs from the operation's. */
    const char *event;
    /* The resource for policies is the node in the request's `id`, instead of a region. */
    bool is_about_node;
    /* The task starts without a read barrier, so it does not wait for a quorum. A signed read is
     * then authorized against local policies, which may be stale. */
    bool skips_barrier;
    /* Refuse even unsigned requests while no audit sink works. Signed requests are always refused
     * then. Most socket operations leave this unset, because they may be needed for the repair. */
    bool needs_audit_sink;
    /* Accept this change even if the node that forwards it is sealed. */
    bool allows_sealed_sender;
};

/* The members of struct op that only the operations of a REST-JSON service use. */
struct op_rest {
    const char *route; /* the method and the path, such as "POST /profile/{profileId}/enable" */
    int status;        /* the status of a success; 0 means 200 */
    /* If set, this function sees the decoded request and returns the operation that handles it,
     * which has the same name and shapes. It may also name the region that has to handle it. */
    const struct op *(*dispatch)(const void *in, char ret_region[LIMIT_REGION_NAME + 1]);
    /* This WRITE of a service that is not regional runs in the region that receives it, instead of
     * the home of the identities. */
    bool skips_home;
};

struct op {
    const char *name;
    enum aws_service_id service;
    const char *iam_action;
    const char *iam_also; /* a second action that the caller always needs, or NULL */
    const struct op_besides *iam_besides; /* may be NULL */
    bool is_free; /* no policy can refuse a signed caller (GetCallerIdentity) */
    const char *summary;
    enum op_class class;
    bool stateless;   /* a READ that uses no stored state, and so skips the read barrier */
    bool is_unsigned; /* the body has the credentials; the caller is CALLER_NOBODY */
    bool begins_in_signed_region; /* also for a secret of a failover group
                                   * (api/routing/request_coverage.c)
                                   */
    enum op_resource resource;
    op_target_fn *target; /* NULL: `resource` decides how the target is found */
    /* Returns true if the request needs only the versions that have a staging label. If the pointer
     * is NULL, all versions are loaded. */
    bool (*looks_at_labelled)(const void *in);
    /* A READ without a SecretId sets this if it can name secrets. Returns the id of the secret with
     * this index, or NULL if the request names fewer. The result may point into `room`. */
    const char *(*secret_at)(const void *in, size_t index, char room[LIMIT_SECRET_ID + 1]);
    const struct shape *in;
    const struct shape *out; /* NULL: the reply has no members */
    const enum errc *errors; /* the modelled exceptions that it may return; ends with OK */
    op_read_fn *read;
    op_prepare_fn *prepare;
    op_reply_fn *reply; /* NULL: the reply has no members */
    op_event_fn *event; /* may be NULL */
    /* If set, the audit trail also gets an event of this name for each secret in the reply's first
     * member, which is a list or a structure. */
    const char *each;
    /* This READ issues credentials, so it never uses stale state. The audit trail records the
     * members of its reply that are not secret. */
    bool gives_credentials;
    /* This READ can wait for changes of secrets (api/pipeline/request_watch.h). It checks the
     * caller's permissions itself. */
    bool is_watch;
    struct op_rest rest;   /* only with a service that speaks REST-JSON */
    struct op_admin admin; /* only for operations that run as tasks */
    /* Whoever may call this administrative operation can become the root of any account. The caller
     * also needs `iam:*` on every resource (api/access/admin_access.h). */
    bool equals_root;
    const struct op_effect *effects; /* only for administrative operations; may be NULL */
};

#define BESIDES(...) ((const struct op_besides[]){__VA_ARGS__, {.action = NULL}})
#define ERRS(...)    ((const enum errc[]){__VA_ARGS__, OK})
#define ERRS_NONE    ((const enum errc[]){OK})

/* All AWS operations, in the order of op_table.def. */
extern const struct op *const op_table[];
extern const size_t op_table_len;

/* Returns NULL for an unknown name. */
const struct op *op_find(enum aws_service_id service, const char *name);

/* Returns the operation in `ops` that signed requests can call by this name, or NULL. Set
 * `ignores_case` for a name from a policy. `ops` may be NULL. */
const struct op *op_find_signed(const struct op *const *ops, const char *name, bool ignores_case);

const char *op_admin_path(const struct op *op);

/* --- macros for an operation's file ---
 *
 * The file begins with the members of the request and the reply, as lists (api/protocol/shape.h):
 *
 *     OP_IN(IN)       defines struct in and in_shape
 *     OP_OUT(OUT)     defines struct out and out_shape
 *     OP_PART(PART)   defines struct part and part_shape, for a nested structure
 *
 * OP_READS or OP_WRITES then declares the handler. The struct op and the handler follow:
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
 * To use a shared `struct NAME` with its `NAME_shape`, pass NAME in place of `in` or `out`. */

/* These macros declare a member without flags or bounds, as most members of replies are. OP_OF also
 * takes the shape of a nested structure, or the rule for a string. */
#define OP_PLAIN(X, kind, member, wire)  X(kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, NULL)
#define OP_OF(X, kind, member, wire, of) X(kind, member, wire, F_NONE, 0, SHAPE_NO_MAX, &(of))

#define OP_FIELD(self, kind, member, wire, flags, min, max, extra)                                 \
    {FIELD_##kind, (flags), (wire), offsetof(self, member), (min), (max), (extra)},
#define OP_FIELD_IN(...)   OP_FIELD(struct in, __VA_ARGS__)
#define OP_FIELD_OUT(...)  OP_FIELD(struct out, __VA_ARGS__)
#define OP_FIELD_PART(...) OP_FIELD(struct part, __VA_ARGS__)
/* Defines `name`_shape for an existing struct. */
#define OP_SHAPE(name, self, FIELD, LIST)                                                          \
    static const struct field name##_fields[] = {LIST(FIELD)};                                     \
    static const struct shape name##_shape = {sizeof(self), name##_fields,                         \
                                              ARRAY_LEN(name##_fields)};
#define OP_IN(LIST)                                                                                \
    DECLARE_SHAPE_STRUCT(in, LIST)                                                                 \
    OP_SHAPE(in, struct in, OP_FIELD_IN, LIST)
/* Defines `name`_shape from some members of struct in, for a file with several operations. */
#define OP_IN_SUBSET(name, LIST) OP_SHAPE(name, struct in, OP_FIELD_IN, LIST)
#define OP_OUT(LIST)                                                                               \
    DECLARE_SHAPE_STRUCT(out, LIST)                                                                \
    OP_SHAPE(out, struct out, OP_FIELD_OUT, LIST)
#define OP_OUT_SUBSET(name, LIST) OP_SHAPE(name, struct out, OP_FIELD_OUT, LIST)
#define OP_PART(LIST)                                                                              \
    DECLARE_SHAPE_STRUCT(part, LIST)                                                               \
    OP_SHAPE(part, struct part, OP_FIELD_PART, LIST)

/* Declares run(), a typed op_read_fn. */
#define OP_READS(in, out)                                                                          \
    static enum errc run(struct op_context *context, const struct in *, struct out *);             \
    static enum errc run_any(struct op_context *context, const void *request, void *reply) {       \
        return run(context, request, reply);                                                       \
    }
/* Declares prepare(), a typed op_prepare_fn. */
#define OP_WRITES(in)                                                                              \
    static enum errc prepare(struct op_context *context, const struct in *, struct op_command *);  \
    static enum errc prepare_any(struct op_context *context, const void *request,                  \
                                 struct op_command *command) {                                     \
        return prepare(context, request, command);                                                 \
    }

/* These macros fill the first members of a struct op. The IAM action has the operation's name. */
#define OP_NAMED(service_, name_)                                                                  \
    .name = (name_), .service = OP_SERVICE_##service_, .iam_action = #service_ ":" name_
#define READS(service, name, request, answer)                                                      \
    OP_NAMED(service, name), .class = OP_READ, .in = &request##_shape, .out = &answer##_shape,     \
                             .read = run_any
#define WRITES(service, name, request)                                                             \
    OP_NAMED(service, name), .class = OP_WRITE, .in = &request##_shape, .prepare = prepare_any
#define OP_SERVICE_secretsmanager AWS_SECRETSMANAGER
#define OP_SERVICE_sts            AWS_STS
#define OP_SERVICE_ssm            AWS_SSM
#define OP_SERVICE_kms            AWS_KMS
#define OP_SERVICE_rolesanywhere  AWS_ROLESANYWHERE
#define OP_SERVICE_signin         AWS_SIGNIN
#define OP_SERVICE_redoubt        AWS_REDOUBT

/* --- character sets for the patterns in AWS's service models --- */

#define LETTERS_AND_DIGITS        "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define WORD_CHARACTERS           LETTERS_AND_DIGITS "_" /* \w */

/* Returns true if `text` is not empty and has only characters from `set`. */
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

/* Sets context->err and returns ERR_NO_MEMORY. */
MUSTCHECK enum errc op_no_memory(struct op_context *context);
/* Returns ERR_NO_MEMORY if any allocation from the arena has failed, and otherwise OK. */
MUSTCHECK enum errc op_done(struct op_context *context);
/* Makes the arena own a protobuf message. Without memory, frees the message and returns false. */
MUSTCHECK bool op_keep(struct arena *arena, void *record);
/* Returns an allocator that unpacks messages into the arena. Their parts can then be changed and
 * shared, because they are never freed individually. */
ProtobufCAllocator op_allocator(struct arena *arena);
/* These functions convert between a message and hexadecimal text, in the arena. They return NULL on
 * failure. */
const char *op_pack(struct arena *arena, const ProtobufCMessage *message);
void *op_unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, const char *text);
/* Returns a `struct secret` of `len` bytes that is wiped with the arena, or NULL without memory. If
 * `len` is 0, the caller initializes it. */
struct secret *op_new_secret(struct arena *arena, size_t len);
/* Returns an IAM id: a prefix such as "AIDA", and `len` random letters and digits. Returns NULL
 * without memory. */
char *op_new_id(struct op_context *context, const char *prefix, size_t len);
/* Casts away const, so that a protobuf message can borrow the text. */
static inline char *op_lend(const char *text) {
    return (char *)(uintptr_t)text;
}
/* The tag borrows both strings. Returns NULL without memory. */
Redoubt__Tag *op_new_tag(struct arena *arena, const char *key, const char *value);
/* Ends an op_prepare_fn by storing the command in *ret. Returns ERR_NO_MEMORY if any allocation
 * from the arena has failed, because `message` may then be incomplete. */
MUSTCHECK enum errc op_propose(struct op_context *context, enum command_type type,
                               const ProtobufCMessage *message, struct op_command *ret);
/* Returns the partition for ARNs that name no region: the partition of the region that the request
 * is signed for. The string is static. */
const char *op_partition(const struct op_context *context);
struct opt_int op_time(bool present, int64_t ms);

static inline struct opt_int op_int(int64_t value) {
    return (struct opt_int){.present = true, .value = value};
}

static inline struct opt_bool op_bool(bool value) {
    return (struct opt_bool){.present = true, .value = value};
}

#endif
