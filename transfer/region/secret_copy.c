#include "transfer/region/secret_copy.h"

#include "transfer/aws/service_policy.h"
#include "transfer/moved_item.h"
#include "transfer/region/replica_writer.h"

/* If `may_lag` is set, the secret may be too new for AWS to find. ERR_RESOURCE_NOT_FOUND then does
 * not set the secret's `problem`, and the caller retries. */
static enum errc copy_policy(const struct secret_copy *copy, bool may_write, bool may_lag,
                             bool *ret_was_same, struct err *err) {
    const struct policy_copy policy = {.client = copy->client,
                                       .original = copy->secret,
                                       .region = copy->region,
                                       .may_write = may_write};
    const enum errc code = service_policy_copy(&policy, ret_was_same, err);

    if (code != OK && !service_ends_all(code) && !(may_lag && code == ERR_RESOURCE_NOT_FOUND)) {
        moved_secret_refuse(copy->secret,
                            "Its resource policy cannot be set at the destination, so no value was "
                            "written. Correct the cause, or use --without-policies. %.350s",
                            err->message);
    }
    return code;
}

static enum errc protect(void *copy, struct err *err) {
    bool was_same = false;

    return copy_policy(copy, true, true, &was_same, err);
}

/* Called if the destination already has the secret's versions. The policy may still differ, for
 * example because earlier releases did not export policies. */
static enum errc check_policy(struct secret_copy *copy, struct err *err) {
    bool was_same = true;
    const enum errc code = copy_policy(copy, copy->replaces, false, &was_same, err);

    if (code == OK && !was_same && !copy->replaces) {
        moved_secret_refuse(copy->secret, "The destination has the secret, but not its resource "
                                          "policy. Use --replace to set the policy.");
    }
    copy->result = was_same ? COPY_UNCHANGED : COPY_POLICY_WRITTEN;
    return service_ends_all(code) ? code : OK;
}

enum errc secret_copy_run(struct secret_copy *copy, struct err *err) {
    struct moved_secret *secret = copy->secret;
    const bool has_policy = secret->record->policy != NULL;
    struct moved_item moved;
    const struct replica_write write = {.client = copy->client,
                                        .region = copy->region,
                                        .item = &moved.item,
                                        .is_copy = true,
                                        .protect = has_policy ? protect : NULL,
                                        .arg = copy};
    Redoubt__ItemVerdict verdict = REDOUBT__ITEM_VERDICT__INIT;
    enum errc code = moved_item_init(&moved, secret) ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK) {
        moved.item.account = secret->account;
        moved.item.has_force = moved.item.force = copy->replaces;
        code = replica_write(&write, &verdict, err);
    }
    moved_item_fini(&moved);
    copy->result = COPY_WRITTEN;
    if (code == OK && verdict.verdict == REDOUBT__VERDICT__VERDICT_STALE) {
        copy->result = COPY_UNCHANGED;
        code = has_policy ? check_policy(copy, err) : OK;
    } else if (code == OK && verdict.verdict == REDOUBT__VERDICT__VERDICT_NAME_TAKEN) {
        moved_secret_refuse(secret, "The destination has another secret with this name. Use "
                                    "--replace to overwrite that secret.");
    } else if (code == OK && verdict.verdict != REDOUBT__VERDICT__VERDICT_APPLIED) {
        moved_secret_refuse(secret, "The destination refused the secret: %.300s", err->message);
    }
    return code;
}
