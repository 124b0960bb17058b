/* The steps of the Helm chart's Jobs that are not commands for people. */
#include "base/pause.h"
#include "base/print.h"
#include "base/world.h"
#include "server/cli/cancelling.h"
#include "server/command/command.h"
#include "server/kubernetes/pods.h"
#include "server/node/kubernetes_claim.h"

enum { POLL_MS = 500, WAIT_MS = 30 * 60 * 1000 };

static enum errc run_await_ready(struct cli *cli, struct err *err) {
    const uint64_t until_ms = world_mono_ms(world_system()) + WAIT_MS;
    size_t n = 0, said = SIZE_MAX;
    char *const *urls = arg_words(cli, "url", &n);

    (void)cancel_on_signals();
    cancel_within(0);
    for (size_t i = 0; i < n;) {
        if (pod_passes(urls[i])) {
            i++;
            continue;
        }
        if (world_mono_ms(world_system()) > until_ms) {
            return err_set(err, ERR_UNAVAILABLE, "%s has not passed within 30 minutes", urls[i]);
        }
        if (said != i) {
            print(stderr, "Waiting for %s.\n", urls[i]);
        }
        said = i;
        i = 0; /* a rollout may have reached an earlier pod meanwhile */
        pause_for(POLL_MS, NULL);
    }
    return OK;
}

static enum errc run_grow_claims(struct cli *cli, struct err *err) {
    size_t n = 0;
    char *const *claims = arg_words(cli, "claim", &n);
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < n; i++) {
        code = kubernetes_claim_grow(claims[i], err);
    }
    return code;
}

const struct command job_commands[] = {
    {.words = "node await-ready",
     .args = ARGS(OPERAND(ARG_TEXT, "url", "URL", "A node's /readyz", IS_REPEATED)),
     .run = run_await_ready},
    {.words = "node grow-claims",
     .args = ARGS(OPERAND(ARG_TEXT, "claim", "NAME=SIZE", "A claim of a volume", IS_REPEATED)),
     .run = run_grow_claims},
    {0}};
