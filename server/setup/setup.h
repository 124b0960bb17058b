/* All that a new node is given: who and where it is, its settings, and its files. `redoubt init`
 * makes one for this machine, `redoubt invite` for another; setup_install.h puts it in place. */
#ifndef SERVER_SETUP_SETUP_H
#define SERVER_SETUP_SETUP_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"

enum {
    SETUP_PORT = 7400, /* of the API; the other listeners are this far above it: */
    SETUP_PEER = 100,
    SETUP_RAFT = 200,
    SETUP_METRICS = 300,
    SETUP_HOST = 120, /* two of them and their ports are a member's address */
};

/* The files of a node. The credentials are optional. */
#define SETUP_CONFIG      "redoubt.conf"
#define SETUP_ROOT_KEY    "root.key"
#define SETUP_CREDENTIALS "credentials"
#define SETUP_CA          "ca.crt"
/* Of the first machine of a region, and not for its server. */
#define SETUP_CA_KEY      "ca.key"
#define SETUP_ADMIN_ENV   "admin.env"

/* Where others reach a machine. */
struct setup_address {
    char host[SETUP_HOST + 1]; /* an IPv6 address is in brackets */
    unsigned port;
};
/* "HOST" or "HOST:PORT"; further names behind commas are checked. ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc setup_address_read(const char *text, struct setup_address *ret,
                                       struct err *err);
/* "HOST:PORT" of the listener that is `above` the API's. Returns `out`. */
const char *setup_address_text(const struct setup_address *address, unsigned above,
                               char out[LIMIT_ADDRESS + 1]);

/* A row of entries, which is also how it travels. Make it with setup_init; `entries.failed`: it
 * grew beyond LIMIT_INVITATION. */
struct setup {
    struct buf entries;
};

enum setup_kind {
    SETUP_FACT = 'n',    /* "region", "address" (its own), "member" and "token" (to join with),
                            "account" (whose root gets a new key here) */
    SETUP_SETTING = 's', /* named "section key" */
    SETUP_PUBLIC = 'p',  /* a file that anybody may read */
    SETUP_PRIVATE = 'k', /* one for the server */
    SETUP_ADMIN = 'a',   /* one for the administrator alone */
};

/* Borrowed from the setup, until it changes. A zero follows the value. */
struct setup_entry {
    enum setup_kind kind;
    const char *name, *value;
    size_t len;
};

void setup_init(struct setup *setup);
void setup_fini(struct setup *setup);
void setup_add(struct setup *setup, enum setup_kind kind, const char *name, const void *value,
               size_t len);
void setup_add_text(struct setup *setup, enum setup_kind kind, const char *name, const char *text);
/* A file that is here, under that name there. */
MUSTCHECK enum errc setup_add_file(struct setup *setup, enum setup_kind kind, const char *name,
                                   const char *path, struct err *err);
/* *at begins with 0. False: there are no more, or the rest is no entry. */
bool setup_next(const struct setup *setup, size_t *at, struct setup_entry *ret);
/* The value of the first such entry; NULL: there is none. */
const char *setup_find(const struct setup *setup, enum setup_kind kind, const char *name);

/* Makes it a new node of that region: an id, and certificates for the other nodes and for clients,
 * who may use each of `hosts` (between commas; the first is its address). */
MUSTCHECK enum errc setup_add_node(struct setup *setup, const char *region, const char *hosts,
                                   const char *ca, const char *ca_key, struct err *err);

/* Appends its settings as the text of a configuration file. Of two with one name the first counts.
 * ERR_INVALID_PARAMETER: a value cannot be written. */
MUSTCHECK enum errc setup_write_config(const struct setup *setup, struct buf *out, struct err *err);

#endif
