#include "api/access/certificate_caller.h"

#include "api/protocol/wire.h"
#include "base/shifted_world.h"
#include "crypto/sigv4/sigv4_x509.h"

enum errc certificate_caller_authenticate(struct op_context *context,
                                          const struct pki_chain **ret) {
    struct sigv4_x509_claim *claim = arena_alloc(context->arena, sizeof(*claim));
    struct sigv4_request request;

    if (claim == NULL) {
        return op_no_memory(context);
    }
    if (context->http == NULL) { /* the operation was not called through the request pipeline */
        return err_default(context->err, ERR_MISSING_AUTHENTICATION);
    }
    wire_signed(context->http, &request);
    enum errc code = sigv4_x509_parse(&request, context->arena, claim, context->err);

    if (code != OK) {
        return code;
    }
    const struct pki_certificate *leaf = claim->chain.leaf;

    context->certificate = leaf;
    /* Clients date their signatures in real time, also when a test has moved the server's clock. */
    code = sigv4_check_scope(&claim->scope, aws_services[context->op->service].name,
                             world_real_ms(context->world), context->err);
    code = code == OK ? pki_certificate_check_usage(leaf, context->err) : code;
    code = code == OK ? sigv4_x509_verify(&request, claim, context->err) : code;
    code = code == OK ? pki_certificate_check_time(leaf, context->now_ms, context->err) : code;
    if (code == OK) {
        *ret = &claim->chain;
    }
    return code;
}

enum errc certificate_caller_trust(struct op_context *context, const struct pki_chain *chain,
                                   const char *bundle, const char *account,
                                   const struct pki_path **ret) {
    const struct pki_path *path = NULL;
    const enum errc code = bundle != NULL ? pki_path_verify(chain, bundle, context->now_ms,
                                                            context->arena, &path, context->err)
                                          : err_set(context->err, ERR_ACCESS_DENIED, PKI_UNTRUSTED);

    if (code != OK) {
        return code;
    }
    context->certificate_account = arena_strdup(context->arena, account);
    if (ret != NULL) {
        *ret = path;
    }
    return op_done(context);
}
