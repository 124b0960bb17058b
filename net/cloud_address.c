#include "net/cloud_address.h"

#include "base/check.h"
#include "model/partition.h"
#include "model/secret_id.h"
#include "net/http_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    INTERVAL_USUAL_S = 60,
    INTERVAL_MOST_S = 24 * 3600,
    LAG_OF_AWS_S = 5 * 60, /* AWS documents that ListSecrets may lag this far behind writes */
    LAG_MOST_S = 3600,
    /* The default daily budget of API calls, for which AWS charges about ten cents. Polling once a
     * minute uses less than a tenth of it. */
    CALLS_USUAL = 20000,
    CALLS_LEAST = 100,
};
static const int64_t CALLS_MOST = 1000 * 1000 * 1000;

static const char scheme[] = "aws:";

bool cloud_address_is(const char *address) {
    return strncmp(address, scheme, strlen(scheme)) == 0;
}

static enum errc read_number(const char *word, const char *value, int64_t least, int64_t most,
                             int64_t *ret, struct err *err) {
    char *end = NULL;

    *ret = strtoll(value, &end, 10);
    return value[0] >= '0' && value[0] <= '9' && *end == '\0' && *ret >= least && *ret <= most
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "%s must be a number from %lld to %lld", word,
                         (long long)least, (long long)most);
}

/* Returns true if the endpoint is NULL or its host belongs to AWS. */
static bool is_aws(const char *endpoint) {
    const char *host = endpoint != NULL ? strstr(endpoint, "//") + 2 : NULL;
    char name[LIMIT_PEER_ADDRESSES + 1];

    if (host == NULL) {
        return true;
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(host, ":/"), host);
    return aws_host_is(name);
}

/* Returns the field that stores the string parameter named `word`, or NULL if there is none. */
static const char **text_of(struct cloud_address *address, const char *word) {
    const struct {
        const char *word;
        const char **value;
    } texts[] = {{"region", &address->region},
                 {"account", &address->account},
                 {"profile", &address->profile},
                 {"credentials", &address->credentials},
                 {"role", &address->role},
                 {"role_endpoint", &address->role_endpoint},
                 {"ca", &address->ca}};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (strcmp(texts[i].word, word) == 0) {
            return texts[i].value;
        }
    }
    return NULL;
}

static enum errc take_word(struct cloud_address *address, const char *word, const char *value,
                           struct err *err) {
    const char **text = text_of(address, word);
    int64_t number = 0;
    enum errc code = OK;

    if (value == NULL || value[0] == '\0') {
        return err_set(err, ERR_INVALID_PARAMETER, "%s has no value", word);
    }
    if (text != NULL) {
        *text = value;
    } else if (strcmp(word, "name") == 0 && address->n_names < CLOUD_NAMES) {
        address->names[address->n_names++] = value;
    } else if (strcmp(word, "name") == 0) {
        code = err_set(err, ERR_INVALID_PARAMETER, "more than %d names", CLOUD_NAMES);
    } else if (strcmp(word, "interval") == 0) {
        code = read_number(word, value, 1, INTERVAL_MOST_S, &number, err);
        address->interval_s = (unsigned)number;
    } else if (strcmp(word, "lag") == 0) {
        code = read_number(word, value, 0, LAG_MOST_S, &number, err);
        address->lag_s = (unsigned)number;
    } else if (strcmp(word, "policies") == 0) {
        address->is_without_policies = true;
        if (strcmp(value, "no") != 0) {
            code = err_set(err, ERR_INVALID_PARAMETER,
                           "policies must be no if it is set. Omit the parameter to replicate "
                           "resource policies");
        }
    } else if (strcmp(word, "calls") == 0) {
        code = read_number(word, value, CALLS_LEAST, CALLS_MOST, &number, err);
        address->calls_per_day = (uint64_t)number;
    } else {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "unknown parameter %s: use name, region, account, profile, credentials, "
                       "role, role_endpoint, ca, interval, lag, calls, policies",
                       word);
    }
    return code;
}

static enum errc read_words(struct cloud_address *address, char *at, struct err *err) {
    enum errc code = OK;

    while (code == OK && at != NULL) {
        char *word = at, *value;
        at = strchr(word, '&');
        if (at != NULL) {
            *at++ = '\0';
        }
        value = strchr(word, '=');
        if (value != NULL) {
            *value++ = '\0';
        }
        code = take_word(address, word, value, err);
    }
    return code;
}

enum errc cloud_address_read(const char *address, struct cloud_address *ret, struct err *err) {
    char *words;
    enum errc code;

    *ret = (struct cloud_address){.interval_s = INTERVAL_USUAL_S, .calls_per_day = CALLS_USUAL};
    if (!cloud_address_is(address) || strchr(address, ',') != NULL ||
        snprintf(ret->text, sizeof(ret->text), "%s", address + strlen(scheme)) >=
            (int)sizeof(ret->text)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "must be aws:[URL][?WORD=VALUE&...] without commas, and must be the "
                       "region's only address");
    }
    words = strchr(ret->text, '?');
    if (words != NULL) {
        *words++ = '\0';
    }
    ret->endpoint = ret->text[0] != '\0' ? ret->text : NULL;
    if (ret->endpoint != NULL && strncmp(ret->endpoint, "https://", 8) != 0 &&
        strncmp(ret->endpoint, "http://", 7) != 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "%.200s is not a URL such as https://HOST",
                       ret->endpoint);
    }
    ret->lag_s = is_aws(ret->endpoint) ? LAG_OF_AWS_S : 0;
    code = read_words(ret, words, err);
    if (code == OK && ret->account != NULL && !account_is_valid(ret->account)) {
        code = err_set(err, ERR_INVALID_PARAMETER, "account must be twelve digits");
    }
    return code;
}

enum errc cloud_address_check_tls(const struct cloud_address *address, struct err *err) {
    const char *const endpoints[] = {address->endpoint, address->role_endpoint};

    for (size_t i = 0; i < ARRAY_LEN(endpoints); i++) {
        struct http_url url;
        if (endpoints[i] == NULL) {
            continue;
        }
        if (http_url_read(endpoints[i], &url, NULL) != OK) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "an endpoint is not a URL such as https://HOST");
        }
        if (!url.is_https && !url.is_loopback) {
            return err_set(
                err, ERR_INVALID_PARAMETER,
                "http://%s would carry secrets unencrypted over the network: use https://. "
                "http:// is allowed on loopback only",
                url.host);
        }
    }
    return OK;
}
