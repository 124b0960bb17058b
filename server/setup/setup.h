/* A setup contains everything that a new node needs: its region, address, settings and files.
 * `redoubt init` builds a setup for this machine, and `redoubt invite` builds one for another
 * machine. install.h installs a setup. */
#ifndef SERVER_SETUP_SETUP_H
#define SERVER_SETUP_SETUP_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "crypto/tls/tls.h"

enum {
    SETUP_PORT = 7400, /* the API's default port; the next three values are offsets from it */
    SETUP_PEER = 100,
    SETUP_RAFT = 200,
    SETUP_METRICS = 300,
    /* The maximum length of a host name. A Raft member's address must hold two HOST:PORT pairs. */
    SETUP_HOST = 120,
};

/* The files in a node's configuration folder. The credentials file is optional. */
#define SETUP_CONFIG      "redoubt.conf"
#define SETUP_ROOT_KEY    "root.key"
#define SETUP_CREDENTIALS "credentials"
#define SETUP_CA          "ca.crt"
/* The CA's private key, with which the server renews certificates, and a shell script that exports
 * the administrator's access key. The systemd service's user cannot read the script. Neither is
 * copied to a node that joins an existing region. */
#define SETUP_CA_KEY      "ca.key"
#define SETUP_ADMIN_ENV   "admin.env"

/* The address of a machine's API. */
struct setup_address {
    char host[SETUP_HOST + 1]; /* an IPv6 address is in brackets */
    unsigned port;
};
/* Parses "HOST" or "HOST:PORT". Further hosts after commas are validated but not returned. */
MUSTCHECK enum errc setup_address_read(const char *text, struct setup_address *ret,
                                       struct err *err);
/* Formats "HOST:PORT", adding the offset `above` to the API's port. Returns `out`. */
const char *setup_address_text(const struct setup_address *address, unsigned above,
                               char out[LIMIT_ADDRESS + 1]);

/* A list of (kind, name, value) entries, serialized as they are sent to the new machine.
 * `entries.failed` is set if they exceed LIMIT_INVITATION bytes. */
struct setup {
    struct buf entries;
};

enum setup_kind {
    SETUP_FACT = 'n', /* "region" and "address" of the new node; "member" and "token" for joining a
                         region; "account" if a root access key must be created; "replaces" with the
                         inviting region, if the new site takes the place of a lost one */
    SETUP_SETTING = 's', /* a setting; the entry's name is "SECTION KEY" */
    SETUP_PUBLIC = 'p',  /* a file that anybody may read */
    SETUP_PRIVATE = 'k', /* a file that only the server and the administrator may read */
    SETUP_ADMIN = 'a',   /* a file that only the administrator may read */
};

/* The pointers are valid until the setup changes. The value ends with a zero byte. */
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
/* Adds the contents of the local file `path` as the file `name` of the new node. */
MUSTCHECK enum errc setup_add_file(struct setup *setup, enum setup_kind kind, const char *name,
                                   const char *path, struct err *err);
/* Iterates over the entries, starting with *at = 0. Returns false at the end, or at an invalid
 * entry. */
bool setup_next(const struct setup *setup, size_t *at, struct setup_entry *ret);
/* Returns the value of the first entry with this kind and name, or NULL. */
const char *setup_find(const struct setup *setup, enum setup_kind kind, const char *name);

/* Adds the region, the address, and the peer and API certificates for a random node id. `hosts`
 * lists the names for the API certificate, separated by commas. The first name is the node's
 * address. `order` has the authority, the region and the generation. */
MUSTCHECK enum errc setup_add_node(struct setup *setup, struct tls_order order, const char *hosts,
                                   struct err *err);

/* Adds the region, the address and the peer certificate of a witness, which has no API. */
MUSTCHECK enum errc setup_add_witness(struct setup *setup, struct tls_order order, const char *host,
                                      struct err *err);
static inline bool setup_is_of_witness(const struct setup *setup) {
    return setup_find(setup, SETUP_SETTING, "node witness") != NULL;
}

/* Appends the settings as a configuration file. If a setting occurs twice, the first entry wins.
 * Returns ERR_INVALID_PARAMETER if a value cannot be quoted. */
MUSTCHECK enum errc setup_write_config(const struct setup *setup, struct buf *out, struct err *err);

#endif
