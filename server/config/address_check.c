#include "server/config/address_check.h"

#include "net/resolver.h"
#include "server/config/member_list.h"

#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>

struct listener {
    const char *setting, *address;
    unsigned long port;
    struct resolved found; /* empty if the listener is off or its address is invalid */
};

static bool is_wildcard(const union resolved_address *address) {
    return address->any.sa_family == AF_INET ? address->v4.sin_addr.s_addr == htonl(INADDR_ANY)
                                             : IN6_IS_ADDR_UNSPECIFIED(&address->v6.sin6_addr);
}

static bool is_same(const union resolved_address *a, const struct sockaddr *other) {
    union resolved_address b;

    if (other == NULL || other->sa_family != a->any.sa_family) {
        return false;
    }
    memcpy(&b, other, other->sa_family == AF_INET ? sizeof(b.v4) : sizeof(b.v6));
    return other->sa_family == AF_INET ? a->v4.sin_addr.s_addr == b.v4.sin_addr.s_addr
                                       : IN6_ARE_ADDR_EQUAL(&a->v6.sin6_addr, &b.v6.sin6_addr);
}

/* Returns true if an address in `found` belongs to this machine, or if getifaddrs fails. */
static bool is_local(const struct resolved *found) {
    struct ifaddrs *interfaces = NULL;
    bool has_one = getifaddrs(&interfaces) != 0;

    for (size_t i = 0; i < found->n && !has_one; i++) {
        const union resolved_address *address = &found->addresses[i];
        has_one =
            is_wildcard(address) || (address->any.sa_family == AF_INET &&
                                     ntohl(address->v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET);
        for (const struct ifaddrs *at = interfaces; at != NULL && !has_one; at = at->ifa_next) {
            has_one = is_same(address, at->ifa_addr);
        }
    }
    freeifaddrs(interfaces);
    return has_one;
}

static bool collide(const struct listener *a, const struct listener *b) {
    for (size_t i = 0; a->port == b->port && a->port != 0 && i < a->found.n; i++) {
        for (size_t j = 0; j < b->found.n; j++) {
            const union resolved_address *x = &a->found.addresses[i], *y = &b->found.addresses[j];
            if (x->any.sa_family == y->any.sa_family &&
                (is_wildcard(x) || is_wildcard(y) || is_same(x, &y->any))) {
                return true;
            }
        }
    }
    return false;
}

/* Resolves the listener's address. A DNS timeout, or an address that no local interface has, is
 * only a warning, because both may be temporary. */
static void resolve(struct listener *listener, struct findings *findings) {
    const char *address = listener->address, *colon = strrchr(address, ':');
    char host[CONFIG_TEXT];
    struct resolved found;
    struct err err;
    enum errc code;

    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address), address);
    if (host[0] != '[' && strchr(host, ':') != NULL) {
        findings_error(findings, "%s: %s: write an IPv6 address as [address]:port",
                       listener->setting, address);
        return;
    }
    code = resolver_listen(host, &found, &err);
    if (code != OK) {
        (code == ERR_UNAVAILABLE ? findings_warning : findings_error)(
            findings, "%s: cannot listen on %s: %s", listener->setting, address, err.message);
        return;
    }
    listener->found = found;
    listener->port = strtoul(colon + 1, NULL, 10);
    if (!is_local(&found)) {
        findings_warning(findings, "%s: %s is not an address of this machine", listener->setting,
                         host);
    }
}

static void check_listeners(const struct config *config, struct findings *findings) {
    struct listener listeners[] = {
        {.setting = "[api] listen", .address = config->api_listen},
        {.setting = "[peer] listen", .address = config->peer_listen},
        {.setting = "[raft] listen", .address = config->raft_listen},
        {.setting = "[metrics] listen", .address = config->metrics_listen}};

    for (size_t i = 0; i < ARRAY_LEN(listeners); i++) {
        if (listeners[i].address[0] != '\0') {
            resolve(&listeners[i], findings);
        }
        for (size_t j = 0; j < i; j++) {
            if (collide(&listeners[i], &listeners[j])) {
                findings_error(findings, "%s: port %u is also used by %s", listeners[i].setting,
                               (unsigned)listeners[i].port, listeners[j].setting);
            }
        }
    }
}

/* A wildcard such as 0.0.0.0 is valid for listening but must not be advertised: another node that
 * dialed it would connect to its own machine. */
static void check_advertised(const char *section, const char *address, const char *listen,
                             struct findings *findings) {
    const char *advertised = address[0] != '\0' ? address : listen;

    if (strncmp(advertised, "0.0.0.0:", strlen("0.0.0.0:")) == 0 ||
        strncmp(advertised, "[::]:", strlen("[::]:")) == 0) {
        findings_warning(findings,
                         "[%s] address: other nodes cannot reach this node at %s: set an address "
                         "or a name of this machine",
                         section, advertised);
    }
}

void address_check(const struct config *config, struct findings *findings) {
    static struct member_list members; /* too large for the stack */
    char own[LIMIT_ADDRESS + 1];
    struct err err;

    check_listeners(config, findings);
    (void)findings_pass(findings, "[raft] address, [peer] address",
                        member_list_own_address(config, own, &err), &err);
    if (config->raft_listen[0] != '\0') {
        check_advertised("raft", config->raft_address, config->raft_listen, findings);
        check_advertised("peer", config->peer_address, config->peer_listen, findings);
    }
    if (config->raft_members[0] != '\0') {
        (void)findings_pass(
            findings, "[raft] members",
            member_list_read("[raft] members", config->raft_members, &members, &err), &err);
    }
}
