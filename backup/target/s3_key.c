#include "backup/target/s3_key.h"

#include "net/aws/aws_credentials.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { SHARED_MAX = 16 }; /* a server uses one bucket, and a CLI command at most two */

/* A cache of credentials. Entries are never removed, so that they outlive the targets, which are
 * opened and closed frequently. */
static struct {
    pthread_mutex_t lock;
    size_t n;
    struct shared_key {
        char path[PATH_MAX];
        bool is_keys_only;
        struct s3_place place;
        struct aws_credentials *credentials;
    } each[SHARED_MAX];
} shared = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct credential_options options_of(struct s3_key_file file, const struct s3_place *place) {
    const bool has_file = file.path != NULL && file.path[0] != '\0';

    return (struct credential_options){
        .choice = {.credentials = has_file ? file.path : NULL, .is_own_file = has_file},
        .is_keys_only = has_file && file.is_keys_only,
        .endpoint = place->url,
        .region = place->region,
        .ca = place->ca[0] != '\0' ? place->ca : NULL};
}

static enum errc explain(const struct credential_options *options, enum errc code,
                         struct err *err) {
    if (code != ERR_MISSING_AUTHENTICATION) {
        return code;
    }
    return options->choice.is_own_file
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "%s must have aws_access_key_id = ... and aws_secret_access_key = ... "
                         "under [default], or a role or a credential_process",
                         options->choice.credentials)
               : err_set(err, ERR_INVALID_PARAMETER,
                         "there are no credentials for the bucket. Name a credentials file in "
                         "[backup] credentials, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                         "or set AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN");
}

enum errc s3_key_check(struct s3_key_file file, const struct s3_place *place, struct err *err) {
    const struct credential_options options = options_of(file, place);

    return explain(&options, credential_fetch_check(&options, err), err);
}

static bool is_for(const struct shared_key *entry, const char *path, bool is_keys_only,
                   const struct s3_place *place) {
    return strcmp(entry->path, path) == 0 && entry->is_keys_only == is_keys_only &&
           strcmp(entry->place.url, place->url) == 0 &&
           strcmp(entry->place.region, place->region) == 0 &&
           strcmp(entry->place.ca, place->ca) == 0;
}

/* Returns NULL if memory runs out or the table is full. */
static struct aws_credentials *find_shared(const char *path, const struct s3_place *place,
                                           const struct credential_options *options) {
    struct aws_credentials *found = NULL;

    CHECK(pthread_mutex_lock(&shared.lock) == 0);
    for (size_t i = 0; found == NULL && i < shared.n; i++) {
        found = is_for(&shared.each[i], path, options->is_keys_only, place)
                    ? shared.each[i].credentials
                    : NULL;
    }
    if (found == NULL && shared.n < SHARED_MAX) {
        struct shared_key *entry = &shared.each[shared.n];
        (void)snprintf(entry->path, sizeof(entry->path), "%s", path);
        entry->is_keys_only = options->is_keys_only;
        entry->place = *place;
        found = entry->credentials = aws_credentials_new(options, true);
        shared.n += found != NULL ? 1 : 0;
    }
    CHECK(pthread_mutex_unlock(&shared.lock) == 0);
    return found;
}

enum errc s3_key_read(struct s3_key_file file, const struct s3_place *place,
                      const atomic_bool *is_cancelled, struct aws_key *ret, struct err *err) {
    const struct credential_options options = options_of(file, place);
    struct aws_credentials *credentials =
        find_shared(file.path != NULL ? file.path : "", place, &options);
    struct aws_credentials *unshared = NULL;
    enum errc code;

    /* Each `backup create --to` may name another bucket. If the table is full, skip the cache. */
    if (credentials == NULL) {
        credentials = unshared = aws_credentials_new(&options, true);
    }
    if (credentials == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = aws_credentials_get(credentials, is_cancelled, ret, err);
    aws_credentials_free(unshared);
    if (code != OK) {
        aws_key_fini(ret);
    }
    return explain(&options, code, err);
}
