/* Writes new values of secrets. A request may be repeated at another endpoint, so each write
 * carries the id of its version. */
#ifndef SERVER_APP_SECRET_SAVE_H
#define SERVER_APP_SECRET_SAVE_H

#include "base/world.h"
#include "server/app/secret_value.h"

/* A zeroed struct is empty. */
struct secret_saved {
    json_t *response; /* owned; has ARN, Name and VersionId */
    bool is_created;
    /* Set by secret_save_over if it could not exclude a concurrent write, and has replaced one. */
    char replaced[LIMIT_TOKEN + 1];
};
void secret_saved_fini(struct secret_saved *saved);

/* Returns whether the bytes can be a SecretString: UTF-8 without NULs. */
bool secret_is_text(const struct secret *bytes);

/* In the functions below, `value->about` is ignored, and the errors are those of app_call. After
 * ERR_UNAVAILABLE the value may have been stored. */

/* Makes `value` the current value, and creates the secret if `id` is a name that does not exist. */
MUSTCHECK enum errc secret_save(struct app_client *client, const char *id,
                                const struct secret_value *value, struct secret_saved *ret,
                                struct err *err);
/* Makes `value` the current value only if `seen` is still current. Otherwise returns
 * ERR_PRECONDITION_NOT_MET. This is atomic if the caller may call UpdateSecretVersionStage. */
MUSTCHECK enum errc secret_save_over(struct app_client *client, const struct secret_value *seen,
                                     const struct secret_value *value, struct secret_saved *ret,
                                     struct err *err);
/* Sets the member `reference->key` to the string `text`, and keeps all other bytes of the value,
 * even if others change them at the same time. Creates the secret if needed. */
MUSTCHECK enum errc secret_save_member(struct app_client *client,
                                       const struct secret_reference *reference,
                                       const struct secret *text, struct secret_saved *ret,
                                       struct err *err);

#endif
