#include "server/config/plain_url.h"

#include "net/public_urls.h"

const char *plain_url_fault(const struct config *config, const char *urls) {
    struct public_url url;

    return !config->allow_plain && public_urls_next(&urls, &url) && !url.is_https &&
                   !host_is_loopback(url.host)
               ? "clients would send secrets to this URL without TLS. Use https://, or set [api] "
                 "allow_plain = true in the file of every node and restart the nodes"
               : NULL;
}
