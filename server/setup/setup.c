#include "server/setup/setup.h"

#include "base/bytes.h"
#include "base/world.h"
#include "crypto/gcm.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls.h"

#include <stdio.h>
#include <stdlib.h>

enum { PORT_MAX = 65535 - SETUP_METRICS, ENTRY_HEAD = 1 + 4 };

/* --- addresses --- */

static bool read_port(const char *text, size_t len, unsigned *ret) {
    const unsigned long port = strtoul(text, NULL, 10);

    *ret = (unsigned)port;
    return len > 0 && strspn(text, "0123456789") == len && port >= 1 && port <= PORT_MAX;
}

static enum errc read_one(const char *text, struct setup_address *ret, struct err *err) {
    const size_t len = strcspn(text, ",");
    const char *bracket = text[0] == '[' ? memchr(text, ']', len) : NULL;
    const size_t host_len = bracket != NULL ? (size_t)(bracket + 1 - text) : strcspn(text, ":,");

    if (host_len > SETUP_HOST || !tls_host_is_valid(text, host_len)) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "'%.*s' is not a valid host name or address: write it like vault1.example.org, "
            "192.0.2.7 or [2001:db8::7], in at most %d characters",
            (int)len, text, SETUP_HOST);
    }
    (void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)host_len, text);
    ret->port = SETUP_PORT;
    if (host_len < len && (text[host_len] != ':' ||
                           !read_port(text + host_len + 1, len - host_len - 1, &ret->port))) {
        return err_set(err, ERR_INVALID_PARAMETER, "%.*s: the port must be a number from 1 to %d",
                       (int)len, text, PORT_MAX);
    }
    return OK;
}

enum errc setup_address_read(const char *text, struct setup_address *ret, struct err *err) {
    struct setup_address other;
    enum errc code = read_one(text, ret, err);

    while (code == OK && (text = strchr(text, ',')) != NULL) {
        code = read_one(++text, &other, err);
    }
    return code;
}

const char *setup_address_text(const struct setup_address *address, unsigned above,
                               char out[LIMIT_ADDRESS + 1]) {
    (void)snprintf(out, LIMIT_ADDRESS + 1, "%s:%u", address->host, address->port + above);
    return out;
}

/* --- entries: kind (1 byte), value length (4 bytes), name, zero byte, value, zero byte --- */

void setup_init(struct setup *setup) {
    buf_init(&setup->entries, LIMIT_INVITATION - GCM_OVERHEAD);
}

void setup_fini(struct setup *setup) {
    buf_fini(&setup->entries);
}

void setup_add(struct setup *setup, enum setup_kind kind, const char *name, const void *value,
               size_t len) {
    buf_append_u8(&setup->entries, (uint8_t)kind);
    buf_append_le32(&setup->entries, (uint32_t)len);
    buf_append(&setup->entries, name, strlen(name) + 1);
    buf_append(&setup->entries, value, len);
    buf_append_u8(&setup->entries, '\0');
}

void setup_add_text(struct setup *setup, enum setup_kind kind, const char *name, const char *text) {
    setup_add(setup, kind, name, text, strlen(text));
}

enum errc setup_add_file(struct setup *setup, enum setup_kind kind, const char *name,
                         const char *path, struct err *err) {
    struct secret file = {NULL, 0};
    const enum errc code = key_file_read_bytes(path, KEY_FILE_PUBLIC, LIMIT_INVITATION, &file, err);

    if (code == OK) {
        setup_add(setup, kind, name, file.data, file.len);
    }
    secret_fini(&file);
    return code;
}

bool setup_next(const struct setup *setup, size_t *at, struct setup_entry *ret) {
    const size_t left = setup->entries.len - *at;
    const uint8_t *entry;
    size_t name_size;

    if (left <= ENTRY_HEAD) {
        return false;
    }
    entry = setup->entries.data + *at;
    ret->kind = (enum setup_kind)entry[0];
    ret->len = get_le32(entry + 1);
    ret->name = (const char *)entry + ENTRY_HEAD;
    name_size = strnlen(ret->name, left - ENTRY_HEAD) + 1;
    if (name_size >= left - ENTRY_HEAD || ret->len >= left - ENTRY_HEAD - name_size) {
        return false;
    }
    ret->value = ret->name + name_size;
    *at += ENTRY_HEAD + name_size + ret->len + 1;
    return ret->value[ret->len] == '\0';
}

const char *setup_find(const struct setup *setup, enum setup_kind kind, const char *name) {
    struct setup_entry entry;

    for (size_t at = 0; setup_next(setup, &at, &entry);) {
        if (entry.kind == kind && strcmp(entry.name, name) == 0) {
            return entry.value;
        }
    }
    return NULL;
}

/* --- a new node --- */

/* Lists the host names for the API certificate: `hosts` without ports, and the loopback names. */
static enum errc write_hosts(struct buf *out, const char *hosts, struct err *err) {
    do {
        struct setup_address address;
        const enum errc code = read_one(hosts, &address, err);
        if (code != OK) {
            return code;
        }
        buf_printf(out, "%s,", address.host);
        hosts += strcspn(hosts, ",");
    } while (*hosts++ == ',');
    buf_append_str(out, "localhost,127.0.0.1,[::1]");
    buf_append_u8(out, '\0');
    return out->failed ? err_set(err, ERR_INVALID_PARAMETER,
                                 "there are too many host names for one certificate")
                       : OK;
}

static enum errc add_certificate(struct setup *setup, const struct tls_order *order,
                                 const char *cert_name, const char *key_name, struct err *err) {
    struct buf cert, key;
    enum errc code;

    buf_init(&cert, LIMIT_INVITATION);
    buf_init(&key, LIMIT_INVITATION);
    code = tls_pair_make(order, &cert, &key, err);
    if (code == OK) {
        setup_add(setup, SETUP_PUBLIC, cert_name, cert.data, cert.len);
        setup_add(setup, SETUP_PRIVATE, key_name, key.data, key.len);
    }
    buf_fini(&cert);
    buf_fini(&key);
    return code;
}

static void choose_node(struct tls_order *order) {
    while (order->node == 0) {
        world_random(world_system(), (uint8_t *)&order->node, sizeof(order->node));
    }
}

enum errc setup_add_witness(struct setup *setup, struct tls_order order, const char *host,
                            struct err *err) {
    choose_node(&order);
    order.is_witness = true;
    setup_add_text(setup, SETUP_FACT, "region", order.region);
    setup_add(setup, SETUP_FACT, "address", host, strcspn(host, ","));
    setup_add_text(setup, SETUP_SETTING, "node witness", "true");
    return add_certificate(setup, &order, "node.crt", "node.key", err);
}

enum errc setup_add_node(struct setup *setup, struct tls_order order, const char *hosts,
                         struct err *err) {
    struct buf names;
    enum errc code;

    choose_node(&order);
    setup_add_text(setup, SETUP_FACT, "region", order.region);
    setup_add(setup, SETUP_FACT, "address", hosts, strcspn(hosts, ","));
    buf_init(&names, TLS_HOSTS_MAX);
    code = write_hosts(&names, hosts, err);
    code = code == OK ? add_certificate(setup, &order, "node.crt", "node.key", err) : code;
    order.hosts = (const char *)names.data;
    code = code == OK ? add_certificate(setup, &order, "api.crt", "api.key", err) : code;
    buf_fini(&names);
    return code;
}

/* --- the configuration file --- */

static bool is_of_section(const struct setup_entry *entry, const char *name) {
    return entry->kind == SETUP_SETTING && strncmp(entry->name, name, strcspn(name, " ") + 1) == 0;
}

static bool begins_section(const struct setup *setup, const struct setup_entry *entry) {
    struct setup_entry first;

    for (size_t at = 0; setup_next(setup, &at, &first);) {
        if (is_of_section(&first, entry->name)) {
            return first.value == entry->value;
        }
    }
    return false;
}

static enum errc write_setting(struct buf *out, const struct setup_entry *entry, struct err *err) {
    const char *key = entry->name + strcspn(entry->name, " ") + 1, *value = entry->value;
    const bool is_plain = strpbrk(value, " \t;#\"'") == NULL;
    const char *quote = is_plain ? "" : strchr(value, '"') == NULL ? "\"" : "'";

    if (strpbrk(value, "\r\n") != NULL || (!is_plain && strstr(value, quote) != NULL)) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "cannot write the setting %s: its value contains a line break, or both kinds of quotes",
            key);
    }
    buf_printf(out, "%s = %s%s%s\n", key, quote, value, quote);
    return OK;
}

static enum errc write_section(struct buf *out, const struct setup *setup, const char *name,
                               struct err *err) {
    struct setup_entry entry;
    enum errc code = OK;

    buf_printf(out, "\n[%.*s]\n", (int)strcspn(name, " "), name);
    for (size_t at = 0; code == OK && setup_next(setup, &at, &entry);) {
        if (is_of_section(&entry, name) &&
            setup_find(setup, SETUP_SETTING, entry.name) == entry.value) {
            code = write_setting(out, &entry, err);
        }
    }
    return code;
}

enum errc setup_write_config(const struct setup *setup, struct buf *out, struct err *err) {
    struct setup_entry entry;
    enum errc code = OK;

    buf_append_str(out, "; Paths are relative to this file's folder. `redoubt config example` "
                        "prints every setting,\n; `redoubt config check` tests this file.\n");
    for (size_t at = 0; code == OK && setup_next(setup, &at, &entry);) {
        if (strchr(entry.name, ' ') != NULL && begins_section(setup, &entry)) {
            code = write_section(out, setup, entry.name, err);
        }
    }
    return code == OK && out->failed ? err_default(err, ERR_NO_MEMORY) : code;
}
