#include "crypto/tls/tls_hosts.h"

#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { HOST_ROOM = 256 };

/* Returns false if the name is no host. */
static bool write_host(const GENERAL_NAME *name, char out[HOST_ROOM]) {
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    char address[INET6_ADDRSTRLEN];

    if (type != GEN_DNS && type != GEN_IPADD) {
        return false;
    }
    const unsigned char *data = ASN1_STRING_get0_data(value);
    const size_t len = (size_t)ASN1_STRING_length(value);
    const bool is_v6 = len == sizeof(struct in6_addr);

    if (type == GEN_DNS) {
        return tls_host_is_valid((const char *)data, len) &&
               snprintf(out, HOST_ROOM, "%.*s", (int)len, data) == (int)len;
    }
    return (is_v6 || len == sizeof(struct in_addr)) &&
           inet_ntop(is_v6 ? AF_INET6 : AF_INET, data, address, sizeof(address)) != NULL &&
           snprintf(out, HOST_ROOM, is_v6 ? "[%s]" : "%s", address) > 0;
}

void tls_hosts_of(const X509 *cert, void (*visit)(void *arg, const char *host), void *arg) {
    GENERAL_NAMES *names =
        cert != NULL ? X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL) : NULL;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        char host[HOST_ROOM];

        if (write_host(sk_GENERAL_NAME_value(names, i), host)) {
            visit(arg, host);
        }
    }
    GENERAL_NAMES_free(names);
    ERR_clear_error();
}

void tls_hosts_each(const char *cert_path, void (*visit)(void *arg, const char *host), void *arg) {
    X509 *cert = NULL;

    if (tls_pem_read_cert(cert_path, &cert, NULL) == OK) {
        tls_hosts_of(cert, visit, arg);
    }
    X509_free(cert);
}

/* --- lists --- */

bool tls_hosts_next(const char **list, const char **ret_host, size_t *ret_len) {
    *ret_host = *list + strspn(*list, ", \t");
    *ret_len = strcspn(*ret_host, ", \t");
    *list = *ret_host + *ret_len;
    return *ret_len > 0;
}

/* Gives an IPv6 address the spelling that write_host uses. */
static const char *spell(const char *host, size_t len, char out[HOST_ROOM]) {
    char text[INET6_ADDRSTRLEN];
    struct in6_addr address;

    if (len > 2 && host[0] == '[' &&
        snprintf(text, sizeof(text), "%.*s", (int)len - 2, host + 1) < (int)sizeof(text) &&
        inet_pton(AF_INET6, text, &address) == 1 &&
        inet_ntop(AF_INET6, &address, text, sizeof(text)) != NULL) {
        (void)snprintf(out, HOST_ROOM, "[%s]", text);
    } else {
        (void)snprintf(out, HOST_ROOM, "%.*s", (int)len, host);
    }
    return out;
}

bool tls_hosts_have(const char *list, const char *host, size_t len) {
    char wanted[HOST_ROOM], listed[HOST_ROOM];
    const char *other;
    size_t other_len;

    (void)spell(host, len, wanted);
    while (tls_hosts_next(&list, &other, &other_len)) {
        if (strcasecmp(spell(other, other_len, listed), wanted) == 0) {
            return true;
        }
    }
    return false;
}

bool tls_hosts_cover(const char *list, const char *others) {
    const char *host;
    size_t len;

    while (tls_hosts_next(&others, &host, &len)) {
        if (!tls_hosts_have(list, host, len)) {
            return false;
        }
    }
    return true;
}

bool tls_hosts_append(char *list, size_t size, const char *host, size_t len) {
    const size_t used = strlen(list);

    if (tls_hosts_have(list, host, len)) {
        return true;
    }
    if (used + 1 + len >= size) {
        return false;
    }
    (void)snprintf(list + used, size - used, "%s%.*s", used > 0 ? "," : "", (int)len, host);
    return true;
}

bool tls_hosts_add(char list[TLS_HOSTS_MAX + 1], const char *others) {
    const char *host;
    size_t len;

    while (tls_hosts_next(&others, &host, &len)) {
        if (!tls_hosts_append(list, TLS_HOSTS_MAX + 1, host, len)) {
            return false;
        }
    }
    return true;
}
