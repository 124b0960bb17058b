#include "server/dev/test/seed.h"

#include "net/test_controls.h"
#include "server/dev/test/seed_plan.h"
#include "server/dev/test/wait.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* A call that fails for a temporary reason, such as an election, is repeated for this long. */
    RETRY_TIMEOUT_MS = 60 * 1000,
    RETRY_PAUSE_MS = 20,
    SYNC_TIMEOUT_MS = 60 * 1000,
    SYNC_MS_PER_CALL = 1000, /* extends SYNC_TIMEOUT_MS for large seeds */
};

struct loading {
    control_step_fn *next;
    size_t index; /* the current call in the plan */
    uint64_t deadline_ms;
    bool is_repeated; /* an earlier attempt at the current call may have taken effect */
    bool has_key;     /* a KMS key is waiting for its alias */
};

enum errc seed_open(struct dev *dev, struct err *err) {
    const char *path = dev->options->seed;
    const char *regions[DEV_REGIONS_MAX];
    const struct seed_target target = {.account = dev->account,
                                       .regions = regions,
                                       .n_regions = dev->n_serving,
                                       .witness = dev->options->witness};

    if (path == NULL) {
        return OK;
    }
    for (size_t i = 0; i < dev->n_serving; i++) {
        regions[i] = dev->regions[i].name;
    }
    dev->seed = calloc(1, sizeof(*dev->seed));
    if (dev->seed == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const enum errc code = seed_plan_read(strcmp(path, "-") == 0 ? "standard input" : path,
                                          dev->options->seed_bytes, &target, dev->seed, err);
    secret_fini(dev->options->seed_bytes);
    return code;
}

void seed_close(struct dev *dev) {
    if (dev->seed != NULL) {
        seed_plan_fini(dev->seed);
        free(dev->seed);
        dev->seed = NULL;
    }
}

/* ---- refusals ---- */

static const struct seed_call *current(const struct control_call *call) {
    return seed_plan_call(call->dev->seed, ((const struct loading *)call->work)->index);
}

static enum errc refuse(struct control_call *call, const json_t *line, const char *kind,
                        const char *name, const char *cause) {
    return err_set(&call->err, ERR_INVALID_REQUEST, "%s: line %lld: %s%s: %s",
                   call->dev->seed->name, (long long)json_integer_value(line), kind, name, cause);
}

/* The node's message begins with a place such as "accounts.123456789012.users.ann.path". The
 * longest beginning of that place that the file has gives the line. */
static enum errc refuse_identities(struct control_call *call, const char *message) {
    const struct seed_plan *plan = call->dev->seed;
    const size_t skipped = strlen(plan->identity_prefix);
    const char *cause = strstr(message, ": ");
    const json_t *line = NULL;
    char place[ERR_MESSAGE_MAX], member[ERR_MESSAGE_MAX];

    if (cause == NULL || strncmp(message, "accounts.", strlen("accounts.")) != 0) {
        return refuse(call, current(call)->lines, "identities", "", message);
    }
    (void)snprintf(place, sizeof(place), "%.*s", (int)(cause - message), message);
    memcpy(member, place, sizeof(member));
    for (char *end = member + strlen(member); line == NULL && end != NULL;
         end = strrchr(member, '.')) {
        *end = '\0';
        line = json_object_get(plan->identity_lines, member);
    }
    const bool is_iam = skipped > 0 && strncmp(place, plan->identity_prefix, skipped) == 0;
    return refuse(call, line != NULL ? line : current(call)->lines, is_iam ? "iam" : "",
                  place + (is_iam ? skipped : 0), cause + 2);
}

static enum errc refuse_call(struct control_call *call, const char *message) {
    const struct seed_call *sent = current(call);

    switch (sent->kind) {
    case SEED_IDENTITIES:
        return refuse_identities(call, message);
    case SEED_ACCESS_KEY:
        return refuse(call, sent->lines, "access key", "", message);
    case SEED_KMS_KEY:
        return refuse(call, sent->lines, "KMS key ", member_text(sent->request, "AliasName"),
                      message);
    case SEED_GROUP:
        return refuse(call, sent->lines, "failover group ", member_text(sent->request, "group"),
                      message);
    case SEED_SECRETS:
    case SEED_ROTATING_SECRETS:
        break;
    }
    return refuse(call, json_array_get(sent->lines, 0), "secrets", "", message);
}

/* A successful response can still report obstacles to a group, or refused secrets. */
static enum errc check_reply(struct control_call *call) {
    const json_t *obstacle = json_array_get(member_get(call->reply, "obstacles"), 0), *row;
    size_t i;

    if (obstacle != NULL) {
        return refuse_call(call, member_text(obstacle, "reason"));
    }
    json_array_foreach(member_get(call->reply, "secrets"), i, row) {
        if (member_is(row, "outcome", "refused")) {
            return refuse(call, json_array_get(current(call)->lines, i), "secret ",
                          member_text(row, "name"), member_text(row, "note"));
        }
    }
    return OK;
}

/* ---- the steps ---- */

static control_step_fn send_current;

static enum errc begin_call(struct control_call *call, size_t index) {
    struct loading *loading = call->work;
    const size_t n_calls = seed_plan_count(call->dev->seed);

    if (index == n_calls) {
        return wait_for_sync(call, &(struct sync_scope){.region = NULL},
                             dev_now_ms() + SYNC_TIMEOUT_MS + n_calls * SYNC_MS_PER_CALL,
                             loading->next);
    }
    loading->index = index;
    loading->deadline_ms = dev_now_ms() + RETRY_TIMEOUT_MS;
    loading->is_repeated = false;
    loading->has_key = false;
    return send_current(call);
}

static bool is_temporary(enum errc code) {
    return code == ERR_UNAVAILABLE || code == ERR_BUSY || code == ERR_OUTCOME_UNKNOWN ||
           code == ERR_NO_QUORUM || code == ERR_NOT_LEADER || code == ERR_INTERNAL_SERVICE;
}

/* Sends the current call again, or fails with call->err if the time is up. All calls are safe to
 * repeat, except that a second CreateKey can leave a KMS key without an alias. */
static enum errc repeat(struct control_call *call) {
    struct loading *loading = call->work;

    if (dev_now_ms() >= loading->deadline_ms) {
        return call->err.code;
    }
    call->err = (struct err){.code = OK};
    loading->is_repeated = true;
    return control_pause(call, RETRY_PAUSE_MS, send_current);
}

static enum errc take_failure(struct control_call *call) {
    const struct loading *loading = call->work;

    /* The regions began empty, so an earlier attempt has created the access key or the alias. */
    if (loading->is_repeated && call->reply_err.code == ERR_RESOURCE_EXISTS) {
        return begin_call(call, loading->index + 1);
    }
    const enum errc code = refuse_call(call, call->reply_err.message);
    return is_temporary(call->reply_err.code) ? repeat(call) : code;
}

static enum errc take_reply(struct control_call *call) {
    struct loading *loading = call->work;

    if (call->reply == NULL) {
        return take_failure(call);
    }
    if (current(call)->kind == SEED_KMS_KEY && !loading->has_key) {
        loading->has_key = true;
        return send_current(call);
    }
    const enum errc code = check_reply(call);
    if (code == OK) {
        return begin_call(call, loading->index + 1);
    }
    /* In empty regions, the obstacle to a group is a member that is slow to answer. A secret is
     * refused if an earlier attempt commits it at the same time. */
    return current(call)->kind == SEED_GROUP || loading->is_repeated ? repeat(call) : code;
}

static enum errc send_kms_call(struct control_call *call, const struct dev_region *region) {
    const struct loading *loading = call->work;
    const char *alias = member_text(current(call)->request, "AliasName");
    const bool has_key = loading->has_key;
    const struct test_key key = test_key_of(region->name, alias);
    char description[sizeof(TEST_KEY_DESCRIPTION) + LIMIT_ALIAS];

    (void)snprintf(description, sizeof(description), TEST_KEY_DESCRIPTION "%s", alias);
    AUTO(json_text_release)
    json_t *request = has_key ? MEMBERS("AliasName", alias, "TargetKeyId", key.id)
                              : MEMBERS("Description", description);

    return control_ask_kms(call, region, has_key ? "CreateAlias" : "CreateKey", request,
                           take_reply);
}

static enum errc send_current(struct control_call *call) {
    /* An import turns rotation off. A restore turns it on, and starts no rotation. */
    static const char *const operations[] = {
        [SEED_IDENTITIES] = "ApplyIdentities",
        [SEED_ACCESS_KEY] = "ChangeIdentities",
        [SEED_GROUP] = "CreateFailoverGroup",
        [SEED_SECRETS] = "ImportSecrets",
        [SEED_ROTATING_SECRETS] = "RestoreBackupSecrets",
    };
    const struct seed_call *next = current(call);
    const struct dev_region *region = &call->dev->regions[next->region];

    return next->kind == SEED_KMS_KEY
               ? send_kms_call(call, region)
               : control_ask_node(call, &region->nodes[0], operations[next->kind], next->request,
                                  take_reply);
}

enum errc seed_load(struct control_call *call, control_step_fn *next) {
    struct loading *loading = control_work_new(call, sizeof(*loading), NULL);

    if (loading == NULL) {
        return ERR_NO_MEMORY;
    }
    loading->next = next;
    return begin_call(call, 0);
}
