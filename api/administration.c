#include "api/administration.h"

#include "api/request.h"
#include "base/wipe.h"

struct op_administration administration_of(const struct service *service) {
    const struct administration *administration = service->administration;

    return (struct op_administration){
        .accounts = service->administrators,
        .of_action = administration != NULL ? administration->of_action : NULL};
}

void signed_ask_fini(struct signed_ask *ask) {
    wipe_free(ask->signer);
    wipe_free(ask->entry);
    wipe_free(ask->entry_id);
    buf_fini(&ask->body);
    buf_fini(&ask->forward);
}
