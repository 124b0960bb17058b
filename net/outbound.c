#include "net/outbound.h"

#include "base/limits.h"
#include "net/resolver.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ADDRESS = 16, V4_AT = 12, V4_BITS = 8 * V4_AT };

/* IPv4 addresses and networks are held as IPv6 has them: ::ffff:a.b.c.d. */
static const uint8_t v4_prefix[V4_AT] = {[10] = 0xff, [11] = 0xff};
/* What a translator on the way turns into the IPv4 address behind it. */
static const uint8_t nat64_prefix[V4_AT] = {0x00, 0x64, 0xff, 0x9b};

struct network {
    uint8_t bytes[ADDRESS];
    unsigned bits;
};

#define V4(a, b, c, d, bits)                                                                       \
    { {[10] = 0xff, [11] = 0xff, [12] = (a), [13] = (b), [14] = (c), [15] = (d)}, V4_BITS + (bits) }

/* IANA's registries of special addresses, as far as they are not reachable by everybody. */
static const struct network special_v4[] = {
    V4(0, 0, 0, 0, 8),        /* this network */
    V4(10, 0, 0, 0, 8),       /* private */
    V4(100, 64, 0, 0, 10),    /* shared behind a provider's translator */
    V4(127, 0, 0, 0, 8),      /* loopback */
    V4(168, 63, 129, 16, 32), /* Azure's machines ask it for their secrets */
    V4(169, 254, 0, 0, 16),   /* link-local, and the clouds' metadata with their credentials */
    V4(172, 16, 0, 0, 12),    /* private */
    V4(192, 0, 0, 0, 24),     /* protocols */
    V4(192, 0, 2, 0, 24),     /* documentation */
    V4(192, 88, 99, 0, 24),   /* relays */
    V4(192, 168, 0, 0, 16),   /* private */
    V4(198, 18, 0, 0, 15),    /* measurements */
    V4(198, 51, 100, 0, 24),  V4(203, 0, 113, 0, 24), /* documentation */
    V4(224, 0, 0, 0, 4),                              /* multicast */
    V4(240, 0, 0, 0, 4),                              /* reserved, and broadcast */
};

/* Of IPv6 only 2000::/3 is public at all; in it these are not. */
static const struct network public_v6 = {{0x20}, 3};
static const struct network special_v6[] = {
    {{0x20, 0x01, 0x00, 0x00}, 23}, /* protocols, tunnels among them */
    {{0x20, 0x01, 0x0d, 0xb8}, 32}, /* documentation */
    {{0x20, 0x02}, 16},             /* tunnels to any IPv4 address */
    {{0x3f, 0xff, 0x00}, 20},       /* documentation */
};

static bool is_v4(const uint8_t address[ADDRESS]) {
    return memcmp(address, v4_prefix, V4_AT) == 0;
}

static bool is_within(const struct network *network, const uint8_t address[ADDRESS]) {
    const unsigned whole = network->bits / 8, rest = network->bits % 8;
    const uint8_t mask = (uint8_t)(0xff00U >> rest);

    /* ::/0 is all of IPv6, not of IPv4 too. */
    return (network->bits >= V4_BITS || !is_v4(address)) &&
           memcmp(network->bytes, address, whole) == 0 &&
           (rest == 0 || ((network->bytes[whole] ^ address[whole]) & mask) == 0);
}

static bool is_within_any(const struct network *networks, size_t n,
                          const uint8_t address[ADDRESS]) {
    for (size_t i = 0; i < n; i++) {
        if (is_within(&networks[i], address)) {
            return true;
        }
    }
    return false;
}

static bool is_public(const uint8_t address[ADDRESS]) {
    return is_v4(address) ? !is_within_any(special_v4, ARRAY_LEN(special_v4), address)
                          : is_within(&public_v6, address) &&
                                !is_within_any(special_v6, ARRAY_LEN(special_v6), address);
}

/* "ADDRESS" or "ADDRESS/BITS". */
static bool read_network(const char *text, struct network *ret) {
    char address[INET6_ADDRSTRLEN];
    const size_t len = strcspn(text, "/");
    const char *const digits = text + len + 1;
    unsigned most = 8 * ADDRESS, before = 0;
    char *end;

    if (len >= sizeof(address)) {
        return false;
    }
    memcpy(address, text, len);
    address[len] = '\0';
    if (inet_pton(AF_INET, address, ret->bytes + V4_AT) == 1) {
        memcpy(ret->bytes, v4_prefix, V4_AT);
        most = 32;
        before = V4_BITS;
    } else if (inet_pton(AF_INET6, address, ret->bytes) != 1) {
        return false;
    }
    ret->bits = before + most;
    if (text[len] == '\0') {
        return true;
    }
    if (*digits < '0' || *digits > '9' || strlen(digits) > 3) {
        return false;
    }
    ret->bits = before + (unsigned)strtoul(digits, &end, 10);
    return *end == '\0' && ret->bits <= before + most;
}

/* The next of the list, without blanks around it; false at the end. One that is too long is cut to
 * something that is no network either. */
static bool next_text(const char **at, char out[OUTBOUND_TEXT]) {
    size_t len;

    *at += strspn(*at, " \t,");
    len = strcspn(*at, ",");
    if (len == 0) {
        return false;
    }
    (void)snprintf(out, OUTBOUND_TEXT, "%.*s", (int)len, *at);
    *at += len;
    for (len = strlen(out); out[len - 1] == ' ' || out[len - 1] == '\t'; len--) {
        out[len - 1] = '\0';
    }
    return true;
}

enum errc outbound_check(const char *networks, struct err *err) {
    char text[OUTBOUND_TEXT];
    struct network network;

    while (next_text(&networks, text)) {
        if (!read_network(text, &network)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s is not a network such as 10.0.0.0/8 or fd00::/8", text);
        }
    }
    return OK;
}

static bool is_listed(const char *networks, const uint8_t address[ADDRESS]) {
    char text[OUTBOUND_TEXT];
    struct network network;

    while (next_text(&networks, text)) {
        if (read_network(text, &network) && is_within(&network, address)) {
            return true;
        }
    }
    return false;
}

/* False: neither IPv4 nor IPv6. */
static bool read_address(const struct sockaddr *address, uint8_t out[ADDRESS]) {
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;

    if (address->sa_family == AF_INET) {
        memcpy(&v4, address, sizeof(v4));
        memcpy(out, v4_prefix, V4_AT);
        memcpy(out + V4_AT, &v4.sin_addr, ADDRESS - V4_AT);
        return true;
    }
    if (address->sa_family != AF_INET6) {
        return false;
    }
    memcpy(&v6, address, sizeof(v6));
    memcpy(out, &v6.sin6_addr, ADDRESS);
    if (memcmp(out, nat64_prefix, V4_AT) == 0) {
        memcpy(out, v4_prefix, V4_AT);
    }
    return true;
}

bool outbound_may_call(const char *networks, const struct sockaddr *address) {
    uint8_t bytes[ADDRESS];

    return read_address(address, bytes) && (is_public(bytes) || is_listed(networks, bytes));
}

bool outbound_lists_host(const char *networks, const char *host) {
    const char *const inner = host[0] == '[' ? host + 1 : host;
    char text[OUTBOUND_TEXT];
    struct network address;

    (void)snprintf(text, sizeof(text), "%.*s", (int)strcspn(inner, "]"), inner);
    return read_network(text, &address) && is_listed(networks, address.bytes);
}

enum errc outbound_resolve(const char *networks, const char *host, const atomic_bool *is_cancelled,
                           char ret[OUTBOUND_TEXT], struct err *err) {
    struct resolved found;
    struct err reason;

    if (resolver_wait(host, LIMIT_FUNCTION_CONNECT_MS, is_cancelled, &found, &reason) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "cannot resolve the host: %.*s", LIMIT_LOG_FIELD,
                       reason.message);
    }
    for (size_t i = 0; i < found.n; i++) {
        const struct sockaddr *address = &found.addresses[i].any;
        const socklen_t len = address->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                                            : sizeof(struct sockaddr_in6);
        if (outbound_may_call(networks, address) &&
            getnameinfo(address, len, ret, OUTBOUND_TEXT, NULL, 0, NI_NUMERICHOST) == 0) {
            return OK;
        }
    }
    return err_set(err, ERR_ACCESS_DENIED,
                   "the host is in a network that [rotation] private_networks does not list");
}
