#include "backup/target/s3_place.h"

#include "model/partition.h"

#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

static const char form[] = "s3://BUCKET[/"
                           "PREFIX][?endpoint=URL&region=NAME&ca=FILE&addressing=path|virtual&sse="
                           "ALGORITHM&sse_kms_key=KEY]";

struct addressing {
    char endpoint[S3_HOST + 1]; /* "": AWS */
    char style[S3_CHOICE + 1];  /* "path", "virtual", or "" for the endpoint's usual style */
};

/* Names may contain only letters, digits, '.', '-' and '_', so paths need no URL encoding. */
static enum errc read_bucket(const char *text, size_t len, struct s3_place *ret, struct err *err) {
    const size_t bucket_len = strcspn(text, "/?");

    if (bucket_len < 3 || bucket_len > S3_BUCKET || !target_part_is_valid(text, bucket_len)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "\"%.*s\" is not a valid bucket name. A target has the form %s",
                       (int)bucket_len, text, form);
    }
    memcpy(ret->bucket, text, bucket_len);
    text += bucket_len;
    len -= bucket_len;
    while (len > 0) {
        size_t part_len;
        text++;
        len--;
        part_len = strcspn(text, "/?");
        if (part_len == 0 && len == 0) {
            break; /* a trailing '/' is allowed */
        }
        if (!target_part_is_valid(text, part_len) ||
            strlen(ret->prefix) + part_len + 1 > TARGET_NAME) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the prefix of s3://%s may contain only letters, digits, '.', '-', '_' "
                           "and '/', and no part of it may be empty or begin with '.'",
                           ret->bucket);
        }
        (void)snprintf(ret->prefix + strlen(ret->prefix), TARGET_NAME + 2 - strlen(ret->prefix),
                       "%.*s/", (int)part_len, text);
        text += part_len;
        len -= part_len;
    }
    return OK;
}

static enum errc read_endpoint(const char *endpoint, bool is_virtual, struct s3_place *ret,
                               struct err *err) {
    CURLU *parts = curl_url();
    char *scheme = NULL, *host = NULL, *port = NULL, *path = NULL, *more = NULL;
    bool is_good = parts != NULL && curl_url_set(parts, CURLUPART_URL, endpoint, 0) == CURLUE_OK &&
                   curl_url_get(parts, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
                   curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
                   curl_url_get(parts, CURLUPART_PATH, &path, 0) == CURLUE_OK &&
                   (strcmp(scheme, "https") == 0 || strcmp(scheme, "http") == 0) &&
                   strcmp(path, "/") == 0 && strlen(host) <= S3_HOST - 6;

    for (CURLUPart part = CURLUPART_USER; is_good && part <= CURLUPART_OPTIONS; part++) {
        is_good = curl_url_get(parts, part, &more, 0) != CURLUE_OK;
        curl_free(more);
        more = NULL;
    }
    is_good = is_good && strpbrk(endpoint, "?#") == NULL;
    if (is_good) { /* the default port is left out of the Host header, and so of the signature */
        const bool has_port =
            curl_url_get(parts, CURLUPART_PORT, &port, CURLU_NO_DEFAULT_PORT) == CURLUE_OK;
        (void)snprintf(ret->host, sizeof(ret->host), "%s%s%s%s%s", is_virtual ? ret->bucket : "",
                       is_virtual ? "." : "", host, has_port ? ":" : "", has_port ? port : "");
        (void)snprintf(ret->url, sizeof(ret->url), "%s://%s", scheme, ret->host);
    }
    const bool is_address =
        is_good && (host[0] == '[' || host[strspn(host, "0123456789.")] == '\0');
    curl_free(scheme);
    curl_free(host);
    curl_free(port);
    curl_free(path);
    curl_url_cleanup(parts);
    if (is_virtual && is_address) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "addressing=virtual needs a host name in the endpoint of s3://%s, not an IP address",
            ret->bucket);
    }
    return is_good
               ? OK
               : err_set(
                     err, ERR_INVALID_PARAMETER,
                     "the endpoint of s3://%s must be https://HOST[:PORT] or http://HOST[:PORT]",
                     ret->bucket);
}

/* Parses and URL-decodes one NAME=VALUE parameter. */
static enum errc read_parameter(const char *text, size_t len, struct addressing *addressing,
                                struct s3_place *ret, struct err *err) {
    const struct {
        const char *name;
        char *value;
        size_t size;
    } known[] = {{"endpoint=", addressing->endpoint, sizeof(addressing->endpoint)},
                 {"addressing=", addressing->style, sizeof(addressing->style)},
                 {"sse=", ret->sse, sizeof(ret->sse)},
                 {"sse_kms_key=", ret->sse_kms_key, sizeof(ret->sse_kms_key)},
                 {"region=", ret->region, sizeof(ret->region)},
                 {"ca=", ret->ca, sizeof(ret->ca)}};

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        const size_t name_len = strlen(known[i].name);
        if (len > name_len && memcmp(text, known[i].name, name_len) == 0) {
            int value_len = 0;
            char *value =
                curl_easy_unescape(NULL, text + name_len, (int)(len - name_len), &value_len);
            const bool is_good = value != NULL && value_len > 0 &&
                                 strlen(value) == (size_t)value_len &&
                                 (size_t)value_len < known[i].size;
            if (is_good) {
                memcpy(known[i].value, value, (size_t)value_len + 1);
            }
            curl_free(value);
            return is_good ? OK
                           : err_set(err, ERR_INVALID_PARAMETER, "the %.*s of s3://%s is too long",
                                     (int)name_len - 1, known[i].name, ret->bucket);
        }
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "\"%.*s\" is not a valid parameter of s3://%s. A target has the form %s",
                   (int)len, text, ret->bucket, form);
}

/* `sse` and `sse_kms_key` are copied into HTTP headers, so they are validated strictly. */
static enum errc check_encryption(struct s3_place *place, struct err *err) {
    static const char key_characters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:/_-.";

    if (place->sse[0] == '\0' && place->sse_kms_key[0] != '\0') {
        (void)snprintf(place->sse, sizeof(place->sse), "aws:kms");
    }
    const bool is_kms =
        strcmp(place->sse, "aws:kms") == 0 || strcmp(place->sse, "aws:kms:dsse") == 0;

    if (place->sse[0] != '\0' && !is_kms && strcmp(place->sse, "AES256") != 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the sse of s3://%s must be AES256, aws:kms or aws:kms:dsse", place->bucket);
    }
    if (place->sse_kms_key[0] != '\0' && !is_kms) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the sse_kms_key of s3://%s needs sse=aws:kms or sse=aws:kms:dsse",
                       place->bucket);
    }
    if (place->sse_kms_key[strspn(place->sse_kms_key, key_characters)] != '\0') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the sse_kms_key of s3://%s must be the id, alias or ARN of a KMS key",
                       place->bucket);
    }
    return OK;
}

static void find_aws(bool is_virtual, struct s3_place *ret) {
    char service[S3_BUCKET + 4];

    (void)snprintf(service, sizeof(service), "%s%ss3", is_virtual ? ret->bucket : "",
                   is_virtual ? "." : "");
    aws_host_write(service, ret->region, ret->host, sizeof(ret->host));
    (void)snprintf(ret->url, sizeof(ret->url), "https://%s", ret->host);
}

/* By default, the bucket name goes into the host name for AWS and into the path for other servers.
 * A name with a '.' goes into the path even for AWS, because the host name would not match AWS's
 * TLS certificate. */
static enum errc write_url(const struct addressing *addressing, struct s3_place *ret,
                           struct err *err) {
    const bool is_aws = addressing->endpoint[0] == '\0';
    bool is_virtual = strcmp(addressing->style, "virtual") == 0;

    if (addressing->style[0] == '\0') {
        is_virtual = is_aws && strchr(ret->bucket, '.') == NULL;
    } else if (!is_virtual && strcmp(addressing->style, "path") != 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the addressing of s3://%s must be path or virtual", ret->bucket);
    }
    (void)snprintf(ret->path, sizeof(ret->path), "/%s%s", is_virtual ? "" : ret->bucket,
                   is_virtual ? "" : "/");
    if (is_aws) {
        find_aws(is_virtual, ret);
        return OK;
    }
    return read_endpoint(addressing->endpoint, is_virtual, ret, err);
}

enum errc s3_place_read(const char *place, struct s3_place *ret, struct err *err) {
    const char *text = place + strlen("s3://");
    const char *query = strchr(text, '?');
    struct addressing addressing = {.endpoint = ""};
    enum errc code;

    *ret = (struct s3_place){.region = "us-east-1"};
    code = read_bucket(text, query != NULL ? (size_t)(query - text) : strlen(text), ret, err);
    for (size_t len; code == OK && query != NULL && *query != '\0'; query += len) {
        query++; /* skip the '?' or '&' */
        len = strcspn(query, "&");
        code = read_parameter(query, len, &addressing, ret, err);
    }
    if (code == OK && !target_part_is_valid(ret->region, strlen(ret->region))) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "the region of s3://%s is not a valid region name", ret->bucket);
    }
    if (code == OK) {
        code = check_encryption(ret, err);
    }
    return code == OK ? write_url(&addressing, ret, err) : code;
}
