/* The formats are those of HAProxy's document "The PROXY protocol, Versions 1 & 2". */
#include "api/http/http_proxied.h"

#include "api/http/http_chars.h"
#include "net/outbound.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    V1_MAX = 107,
    V2_HEAD = 16,
    V2_LOCAL = 0x20,
    V2_PROXY = 0x21,
    V2_TCP4 = 0x11,
    V2_TCP6 = 0x21,
};

static void write_remote(int family, const void *address, unsigned port, char out[REMOTE_TEXT]) {
    char text[INET6_ADDRSTRLEN] = "";

    (void)inet_ntop(family, address, text, sizeof(text));
    (void)snprintf(out, REMOTE_TEXT, family == AF_INET6 ? "[%s]:%u" : "%s:%u", text, port & 0xffff);
}

static bool read_remote(int family, const char *text, unsigned port, char out[REMOTE_TEXT]) {
    struct in6_addr address;

    if (inet_pton(family, text, &address) != 1) {
        return false;
    }
    write_remote(family, &address, port, out);
    return true;
}

static bool is_port(const char *text) {
    const size_t len = strspn(text, "0123456789");

    return len > 0 && len <= 5 && text[len] == '\0' && strtoul(text, NULL, 10) <= UINT16_MAX;
}

bool proxied_is_listed(const char *networks, const char *remote) {
    const char *colon = strrchr(remote, ':');
    char host[REMOTE_TEXT];

    if (networks == NULL || colon == NULL) {
        return false;
    }
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - remote), remote);
    return outbound_lists_host(networks, host);
}

/* --- the PROXY protocol --- */

/* The line is "PROXY TCP4 SOURCE DESTINATION SOURCE-PORT DESTINATION-PORT". */
static enum proxy_header read_v1(const uint8_t *data, size_t len, size_t *ret_used,
                                 char remote[REMOTE_TEXT]) {
    const uint8_t *end = memmem(data, len < V1_MAX ? len : V1_MAX, "\r\n", 2);
    char line[V1_MAX], *rest = line, *words[7];
    size_t n = 0;

    if (end == NULL) {
        return len < V1_MAX ? PROXY_HEADER_INCOMPLETE : PROXY_HEADER_INVALID;
    }
    *ret_used = (size_t)(end - data) + 2;
    (void)snprintf(line, sizeof(line), "%.*s", (int)(end - data), (const char *)data);
    while (rest != NULL && n < ARRAY_LEN(words)) {
        words[n++] = strsep(&rest, " ");
    }
    if (n >= 2 && strcmp(words[1], "UNKNOWN") == 0) {
        return PROXY_HEADER_READ;
    }
    const bool is_v4 = n == 6 && strcmp(words[1], "TCP4") == 0;
    const bool is_v6 = n == 6 && strcmp(words[1], "TCP6") == 0;

    return (is_v4 || is_v6) && is_port(words[4]) && is_port(words[5]) &&
                   read_remote(is_v4 ? AF_INET : AF_INET6, words[2],
                               (unsigned)strtoul(words[4], NULL, 10), remote)
               ? PROXY_HEADER_READ
               : PROXY_HEADER_INVALID;
}

static unsigned read_u16(const uint8_t *at) {
    return (unsigned)at[0] << 8 | at[1];
}

/* Version 2 is binary. Its 16 fixed bytes are followed by the source and destination addresses, the
 * two ports, and optional extensions, which this function skips. */
static enum proxy_header read_v2(const uint8_t *data, size_t len, size_t *ret_used,
                                 char remote[REMOTE_TEXT]) {
    if (len < V2_HEAD) {
        return PROXY_HEADER_INCOMPLETE;
    }
    const uint8_t command = data[12], kind = data[13];
    const size_t size = command != V2_PROXY ? 0 : kind == V2_TCP4 ? 4 : kind == V2_TCP6 ? 16 : 0;
    struct in6_addr address;

    *ret_used = V2_HEAD + read_u16(data + 14);
    if ((command != V2_LOCAL && command != V2_PROXY) || *ret_used > PROXY_HEADER_MAX ||
        (size > 0 && *ret_used < V2_HEAD + 2 * size + 4)) {
        return PROXY_HEADER_INVALID;
    }
    if (len < *ret_used) {
        return PROXY_HEADER_INCOMPLETE;
    }
    if (size > 0) {
        memcpy(&address, data + V2_HEAD, size);
        write_remote(size == 4 ? AF_INET : AF_INET6, &address, read_u16(data + V2_HEAD + 2 * size),
                     remote);
    }
    return PROXY_HEADER_READ;
}

enum proxy_header proxied_read_header(const uint8_t *data, size_t len, size_t *ret_used,
                                      char remote[REMOTE_TEXT]) {
    static const char v1[] = "PROXY ", v2[] = "\r\n\r\n\0\r\nQUIT\n";

    if (len == 0) {
        return PROXY_HEADER_INCOMPLETE;
    }
    if (memcmp(data, v1, len < sizeof(v1) - 1 ? len : sizeof(v1) - 1) == 0) {
        return read_v1(data, len, ret_used, remote);
    }
    return memcmp(data, v2, len < sizeof(v2) - 1 ? len : sizeof(v2) - 1) == 0
               ? read_v2(data, len, ret_used, remote)
               : PROXY_HEADER_INVALID;
}

/* --- X-Forwarded-For --- */

/* Removes the last entry from a comma-separated list. Returns false if none is left. */
static bool take_last(struct sigv4_header *header, const char **ret, size_t *ret_len) {
    for (*ret_len = 0; *ret_len == 0 && header->value_len > 0;) {
        const char *comma = memrchr(header->value, ',', header->value_len);

        *ret = comma != NULL ? comma + 1 : header->value;
        *ret_len = header->value_len - (size_t)(*ret - header->value);
        header->value_len = comma != NULL ? (size_t)(comma - header->value) : 0;
        text_trim(ret, ret_len);
    }
    return *ret_len > 0;
}

/* Some balancers append a port, and then put an IPv6 address in brackets. */
static bool read_entry(const char *entry, size_t len, char remote[REMOTE_TEXT]) {
    char text[REMOTE_TEXT];

    if (len >= sizeof(text)) {
        return false;
    }
    (void)snprintf(text, sizeof(text), "%.*s", (int)len, entry);
    if (read_remote(AF_INET6, text, 0, remote)) {
        return true;
    }
    char *colon = strrchr(text, ':');

    if (colon != NULL && is_port(colon + 1)) {
        *colon = '\0';
        len = (size_t)(colon - text);
    }
    if (len > 2 && text[0] == '[' && text[len - 1] == ']') {
        text[len - 1] = '\0';
        return read_remote(AF_INET6, text + 1, 0, remote);
    }
    return read_remote(AF_INET, text, 0, remote);
}

static bool has_name(const struct sigv4_header *header, const char *name) {
    return text_is(header->name, header->name_len, name, strlen(name));
}

bool proxied_read_forwarded(const struct http_request *request, const char *balancers,
                            char remote[REMOTE_TEXT], bool *is_encrypted) {
    bool has_client = false, has_scheme = false;

    for (size_t i = request->n_headers; i > 0; i--) {
        struct sigv4_header header = request->headers[i - 1];
        const char *entry = NULL;
        size_t len = 0;

        if (!has_scheme && has_name(&header, "x-forwarded-proto") &&
            take_last(&header, &entry, &len)) {
            has_scheme = true;
            *is_encrypted = text_is(entry, len, "https", strlen("https"));
        }
        while (!has_client && has_name(&header, "x-forwarded-for") &&
               take_last(&header, &entry, &len)) {
            if (!read_entry(entry, len, remote)) {
                return false;
            }
            has_client = !proxied_is_listed(balancers, remote);
        }
    }
    return true;
}
