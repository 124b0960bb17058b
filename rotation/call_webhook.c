/* Functions behind a webhook: the event is the body. */
#include "rotation/function_way.h"

static enum errc open_hook(struct function *function, struct err *err) {
    return function->setting.key[0] == '\0'
               ? err_set(err, ERR_INVALID_PARAMETER, "a webhook needs a signing key")
               : webhook_new(function->setting.target, function->setting.key, function->networks,
                             function->world, &function->webhook, err);
}

static void close_hook(struct function *function) {
    webhook_free(function->webhook);
}

static enum errc call_hook(const struct function *function, const struct function_turn *turn,
                           struct err *err) {
    const struct webhook_message letter = {.body = turn->call->event,
                                           .len = turn->call->len,
                                           .timeout_ms = turn->timeout_ms,
                                           .is_cancelled = turn->call->is_cancelled};

    return turn->call->event != NULL ? webhook_post(function->webhook, &letter, err)
                                     : webhook_probe(function->webhook, &letter, err);
}

const struct function_way_row function_way_webhook = {open_hook, close_hook, call_hook};
