/* Restarts one region at a time, for pods that cannot wait for their turn by themselves. The Helm
 * chart needs this only in the first upgrade from a former chart. The chart of e472c3b1 uses it for
 * every upgrade, and to enlarge volumes.
 *
 * `node hold-regions` runs before an upgrade, and gives each StatefulSet a partition above all its
 * pods. `node roll-regions` runs afterwards, and removes the partitions in turn. The chart's
 * manifests never have that field, so neither Helm nor Argo CD sees a difference. */
#include "base/pause.h"
#include "base/print.h"
#include "base/world.h"
#include "server/cli/cancelling.h"
#include "server/command/command.h"
#include "server/kubernetes/pods.h"
#include "server/node/kubernetes_api.h"

#include <stdio.h>
#include <string.h>

/* This annotation names the revision for which `node roll-regions` has removed the partition. */
#define RESTARTED_FOR "redoubt/restarted-for"

enum { PODS_MAX = 5, POLL_MS = 500, WAIT_MS = 30 * 60 * 1000, SET_NAME = 64 };

struct set {
    char name[SET_NAME];
    const char *size; /* each volume's size, or "" if the operand has none */
    json_t *object;   /* owned; NULL until it has been read */
};

static void set_fini(struct set *set) {
    json_decref(set->object);
}

/* An operand is NAME or NAME=SIZE. */
static enum errc read_set(const char *operand, struct set *set, struct err *err) {
    const size_t len = strcspn(operand, "=");

    (void)snprintf(set->name, sizeof(set->name), "%.*s", (int)len, operand);
    set->size = operand + len + (operand[len] != '\0' ? 1 : 0);
    return kubernetes_call((struct kubernetes_call){.group = KUBERNETES_APPS, .ret = &set->object},
                           err, "statefulsets/%s", set->name);
}

static int64_t status_of(const struct set *set, const char *name) {
    return member_int(member_get(set->object, "status"), name);
}

static bool is_observed(const struct set *set) {
    return status_of(set, "observedGeneration") >=
           member_int(member_get(set->object, "metadata"), "generation");
}

static bool is_outdated(const struct set *set) {
    return status_of(set, "updatedReplicas") < status_of(set, "replicas");
}

static bool is_held(const struct set *set) {
    const json_t *strategy = member_get(member_get(set->object, "spec"), "updateStrategy");

    return member_int(member_get(strategy, "rollingUpdate"), "partition") > 0;
}

/* Returns true if all pods are ready, and Kubernetes is about to replace none of them. */
static bool is_settled(const struct set *set) {
    return is_observed(set) && (is_held(set) || !is_outdated(set)) &&
           status_of(set, "readyReplicas") ==
               member_int(member_get(set->object, "spec"), "replicas");
}

static const char *new_revision(const struct set *set) {
    return member_text(member_get(set->object, "status"), "updateRevision");
}

/* Returns true if `node roll-regions` has begun a restart that has not ended yet. */
static bool is_restarting(const struct set *set) {
    return member_is(member_get(member_get(set->object, "metadata"), "annotations"), RESTARTED_FOR,
                     new_revision(set)) &&
           !member_is(member_get(set->object, "status"), "currentRevision", new_revision(set));
}

/* `revision` is the value of RESTARTED_FOR. NULL removes the annotation. */
static enum errc set_partition(const struct set *set, int partition, const char *revision,
                               struct err *err) {
    json_t *patch =
        json_pack("{s:{s:{s:s?}}, s:{s:{s:{s:i}}}}", "metadata", "annotations", RESTARTED_FOR,
                  revision, "spec", "updateStrategy", "rollingUpdate", "partition", partition);

    return kubernetes_call(
        (struct kubernetes_call){.method = "PATCH", .group = KUBERNETES_APPS, .body = patch}, err,
        "statefulsets/%s", set->name);
}

/* --- before an upgrade --- */

static const char *size_of(const json_t *claim) {
    return member_text(member_get(member_get(member_get(claim, "spec"), "resources"), "requests"),
                       "storage");
}

/* Kubernetes refuses to change a StatefulSet's template of claims. The claims therefore grow first,
 * and the StatefulSet is deleted without its pods, which the new StatefulSet then adopts. */
static enum errc grow_volumes(struct set *set, struct err *err) {
    AUTO(json_text_release)
    json_t *size =
        json_pack("{s:{s:{s:{s:s}}}}", "spec", "resources", "requests", "storage", set->size);
    const json_t *templates = member_get(member_get(set->object, "spec"), "volumeClaimTemplates");
    enum errc code = OK;

    if (strcmp(size_of(json_array_get(templates, 0)), set->size) == 0 ||
        member_is(member_get(member_get(set->object, "metadata"), "annotations"), "redoubt/size",
                  set->size)) {
        return OK;
    }
    for (int i = 0; code == OK && i < PODS_MAX; i++) {
        code =
            kubernetes_call((struct kubernetes_call){.method = "PATCH", .body = json_incref(size)},
                            err, "persistentvolumeclaims/data-%s-%d", set->name, i);
        code = code == ERR_RESOURCE_NOT_FOUND ? OK : code;
    }
    code = code == OK ? kubernetes_call(
                            (struct kubernetes_call){.method = "DELETE", .group = KUBERNETES_APPS},
                            err, "statefulsets/%s?propagationPolicy=Orphan", set->name)
                      : code;
    for (unsigned ms = 0; code == OK && ms < WAIT_MS; ms += POLL_MS) {
        pause_for(POLL_MS, NULL);
        code = kubernetes_call((struct kubernetes_call){.group = KUBERNETES_APPS}, err,
                               "statefulsets/%s", set->name);
    }
    return code == OK ? err_set(err, ERR_UNAVAILABLE, "Kubernetes has not deleted %s", set->name)
                      : code;
}

/* Two kinds of region are not held, because `helm upgrade --wait` would wait for them forever. One
 * is a broken region, which the upgrade may repair. The other is the first region if a region is
 * added, because the new one is ready only when the home of the identities knows it. */
static enum errc run_hold(struct cli *cli, struct err *err) {
    size_t n = 0;
    char *const *operands = arg_words(cli, "set", &n);
    bool has_new_region = false;
    enum errc code = OK;

    for (size_t i = n; code == OK && i-- > 0;) {
        AUTO(set_fini) struct set set = {.object = NULL};

        code = read_set(operands[i], &set, err);
        has_new_region = has_new_region || code == ERR_RESOURCE_NOT_FOUND;
        code = code == OK && set.size[0] != '\0' ? grow_volumes(&set, err) : code;
        if (code == OK) {
            code = set_partition(
                &set, n > 1 && is_settled(&set) && !(i == 0 && has_new_region) ? PODS_MAX : 0, NULL,
                err);
        }
        code = code == ERR_RESOURCE_NOT_FOUND ? OK : code;
    }
    return code;
}

/* --- after an upgrade --- */

struct rollout {
    char *const *sets;
    size_t n_sets;
    const char *release;
    uint64_t until_ms;
};

static enum errc check_set(const char *name, bool (*holds)(const struct set *), struct set *set,
                           struct err *err) {
    const enum errc code = read_set(name, set, err);

    return code == OK && !holds(set)
               ? err_set(err, ERR_UNAVAILABLE, "the pods of %s are not all ready", name)
               : code;
}

/* Checks that the group can do without the region `next`, which may be NULL. */
static enum errc check_others(const struct rollout *self, const char *next, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < self->n_sets; i++) {
        AUTO(set_fini) struct set set = {.object = NULL};

        code = self->sets[i] != next ? check_set(self->sets[i], is_settled, &set, err) : OK;
    }
    code = code == OK && next != NULL
               ? kubernetes_call((struct kubernetes_call){.ret = &list}, err,
                                 PODS_OF_RELEASE LABEL_CURRENT "%%3Dfalse", self->release)
               : code;
    for (size_t i = 0; code == OK && i < json_array_size(member_get(list, "items")); i++) {
        const char *pod = member_text(
            member_get(json_array_get(member_get(list, "items"), i), "metadata"), "name");

        if (strlen(pod) != strlen(next) + strlen("-0") || strncmp(pod, next, strlen(next)) != 0) {
            code = err_set(err, ERR_UNAVAILABLE, "the pod %s is not current", pod);
        }
    }
    return code;
}

/* Returns true if the check that has just ended with `code` should be repeated. */
static bool waits(const struct rollout *self, enum errc code, const struct err *err) {
    static struct err said;

    if (code != ERR_UNAVAILABLE || world_mono_ms(world_system()) > self->until_ms) {
        return false;
    }
    if (strcmp(said.message, err->message) != 0) {
        print(stdout, "Waiting: %s.\n", err->message);
        (void)fflush(stdout);
        said = *err;
    }
    pause_for(POLL_MS, NULL);
    return true;
}

#define AWAIT(self, code, check, err)                                                              \
    do {                                                                                           \
        (code) = (check);                                                                          \
    } while (waits(self, code, err))

/* A Job and a hook run this command at the same time, and a Job can be started again. Each process
 * waits for a restart that another process has begun, so Helm returns only after the last one. */
static enum errc roll(const struct rollout *self, const char *name, bool is_forced,
                      struct err *err) {
    AUTO(set_fini) struct set set = {.object = NULL};
    enum errc code;

    AWAIT(self, code, check_set(name, is_observed, &set, err), err);
    if (code != OK || !is_held(&set)) {
        if (code == OK && is_restarting(&set)) {
            AWAIT(self, code, check_set(name, is_settled, &set, err), err);
        }
        return code;
    }
    const bool restarts = is_outdated(&set);

    if (restarts && !is_forced) {
        AWAIT(self, code, check_others(self, name, err), err);
    }
    code = code == OK ? set_partition(&set, 0, new_revision(&set), err) : code;
    if (code == OK && restarts) {
        print(stdout, "Restarting %s.\n", name);
        AWAIT(self, code, check_set(name, is_settled, &set, err), err);
    }
    return code;
}

static enum errc run_roll(struct cli *cli, struct err *err) {
    struct rollout self = {.release = arg_text(cli, "release"),
                           .until_ms = world_mono_ms(world_system()) + WAIT_MS};
    enum errc code = OK;

    (void)cancel_on_signals();
    cancel_within(0);
    self.sets = arg_words(cli, "set", &self.n_sets);
    for (size_t i = 0; code == OK && i < self.n_sets; i++) {
        code = roll(&self, self.sets[i], arg_on(cli, "force"), err);
    }
    if (code == OK && arg_on(cli, "wait")) {
        AWAIT(&self, code, check_others(&self, NULL, err), err);
    }
    return code;
}

const struct command rollout_commands[] = {
    {.words = "node hold-regions",
     .args = ARGS(
         OPERAND(ARG_TEXT, "set", "STATEFULSET[=SIZE]", "A region, the home first", IS_REPEATED)),
     .run = run_hold},
    {.words = "node roll-regions",
     .args = ARGS(OPERAND(ARG_TEXT, "set", "STATEFULSET", "A region", IS_REPEATED),
                  OPT(ARG_TEXT, "release", "NAME", "The Helm release", IS_REQUIRED),
                  OPT_SWITCH("force", "Restart a region even while another one is not ready"),
                  OPT_SWITCH("wait", "At the end, wait until all regions are ready")),
     .run = run_roll},
    {0}};
