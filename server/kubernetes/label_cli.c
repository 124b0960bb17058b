/* `redoubt node label`: the sidecar that makes a Service prefer current members.
 *
 * Readiness cannot do that. A region that is behind must stay reachable for its peers, and the last
 * region must go on serving reads. A region that is cut off cannot tell whether it is the last one,
 * but the Kubernetes API can. */
#include "base/pause.h"
#include "base/print.h"
#include "net/curl_library.h"
#include "net/http_call.h"
#include "server/cli/cancelling.h"
#include "server/command/command.h"
#include "server/kubernetes/pod_labels.h"
#include "server/node/kubernetes_api.h"

#include <string.h>

enum { REST_MS = 1000, PROBE_MS = 2000 };

static bool passes(const char *url) {
    struct http_answer answer = {.status = 0};
    struct err ignored;

    buf_init(&answer.body, 1024);
    const bool is_ok =
        http_get_direct(url, PROBE_MS, &answer, &ignored) == OK && answer.status == 200;

    buf_fini(&answer.body);
    return is_ok;
}

/* A pod on a lost machine keeps its labels, but Kubernetes marks it as not ready. */
static bool is_ready(const json_t *pod) {
    const json_t *condition;
    size_t i;

    json_array_foreach(member_get(member_get(pod, "status"), "conditions"), i, condition) {
        if (member_is(condition, "type", "Ready")) {
            return member_is(condition, "status", "True") &&
                   member_get(member_get(pod, "metadata"), "deletionTimestamp") == NULL;
        }
    }
    return false;
}

static enum errc find_current_pod(const struct cli *cli, bool *ret, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    /* resourceVersion=0 lets the API server answer from its cache. */
    const enum errc code =
        kubernetes_call((struct kubernetes_call){.group = KUBERNETES_CORE, .ret = &list}, err,
                        PODS_BY_CURRENCY "&resourceVersion=0", arg_text(cli, "release"), "true");
    const json_t *pod;
    size_t i;

    json_array_foreach(member_get(list, "items"), i, pod) {
        *ret = *ret || (is_ready(pod) &&
                        !member_is(member_get(pod, "metadata"), "name", arg_text(cli, "pod")));
    }
    return code;
}

/* Sets the pod's labels from the node's health. *labels holds the labels that were last written, so
 * that an unchanged state needs no patch. */
static enum errc update(const struct cli *cli, json_t **labels, struct err *err) {
    const bool is_current = passes(arg_text(cli, "url"));
    bool has_better = false;
    enum errc code = is_current ? OK : find_current_pod(cli, &has_better, err);
    AUTO(json_text_release)
    json_t *wanted = MEMBERS(LABEL_CURRENT, is_current ? "true" : "false", LABEL_SERVES,
                             has_better ? "false" : "true");

    if (code != OK || json_equal(wanted, *labels) != 0) {
        return code;
    }
    json_decref(*labels);
    code = kubernetes_call(
        (struct kubernetes_call){.method = "PATCH",
                                 .group = KUBERNETES_CORE,
                                 .body = json_pack("{s:{s:O}}", "metadata", "labels", wanted)},
        err, "pods/%s", arg_text(cli, "pod"));
    *labels = code == OK ? json_incref(wanted) : NULL;
    if (code == OK) {
        print(stdout, "This node is %s.\n",
              is_current   ? "current"
              : has_better ? "not current, so clients go to other pods"
                           : "not current, and neither is any other pod");
        (void)fflush(stdout);
    }
    return code;
}

static enum errc run_label(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *labels = NULL;
    const atomic_bool *is_cancelled = cancel_on_signals();
    bool has_failed = false;

    if (curl_library_setup() != CURLE_OK) {
        return err_default(err, ERR_NO_MEMORY);
    }
    while (!atomic_load(is_cancelled)) {
        struct err why;
        const bool fails = update(cli, &labels, &why) != OK;

        if (fails && !has_failed) {
            print(stderr, "redoubt: %s\n", why.message);
        }
        has_failed = fails;
        pause_for(REST_MS, is_cancelled);
    }
    return OK;
}

const struct command label_commands[] = {
    {.words = "node label",
     .args = ARGS(OPT(ARG_TEXT, "pod", "NAME", "This pod", IS_REQUIRED),
                  OPT(ARG_TEXT, "release", "NAME", "The Helm release", IS_REQUIRED),
                  OPT(ARG_TEXT, "url", "URL", "The node's /readyz?current", IS_REQUIRED)),
     .run = run_label},
    {0}};
