/* Writes the nodes' configuration files at every start. Each file has the settings that `redoubt
 * dev` needs, and the user's own from settings.conf in the data folder. */
#include "server/dev/dev_internal.h"

#include "base/arena.h"
#include "base/ini_file.h"
#include "net/peer_regions.h"
#include "server/config/config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define OWN_FILE "settings.conf"

struct dev_setting {
    const char *section;
    const char *key;
    const char *value;
};

struct dev_own {
    struct arena arena;
    const char *path;
    const char *folder;
    size_t n;
    struct dev_setting items[DEV_OWN_MAX];
};

/* ---- settings.conf ---- */

/* Settings that the user cannot override, because the nodes would no longer work together. */
static const struct {
    const char *section;
    const char *key; /* NULL means the whole section */
} devs[] = {
    {"node", "region"},   {"node", "data"},    {"node", "faults"},     {"api", "listen"},
    {"api", "tls_cert"},  {"api", "tls_key"},  {"api", "credentials"}, {"api", "allow_plain"},
    {"identity", "home"}, {"keys", NULL},      {"peer", "listen"},     {"peer", "address"},
    {"peer", "ca"},       {"peer", "ca_key"},  {"peer", "cert"},       {"peer", "key"},
    {"raft", "listen"},   {"raft", "address"}, {"raft", "members"},    {"metrics", "listen"},
    {"peers", NULL},      {"node", "witness"},
};

static bool is_devs(const char *section, const char *key) {
    for (size_t i = 0; i < ARRAY_LEN(devs); i++) {
        if (strcmp(devs[i].section, section) == 0 &&
            (devs[i].key == NULL || strcmp(devs[i].key, key) == 0)) {
            return true;
        }
    }
    return false;
}

static const struct dev_setting *find_own(const struct dev_own *own, const char *section,
                                          const char *key) {
    for (size_t i = 0; i < own->n; i++) {
        if (strcmp(own->items[i].section, section) == 0 && strcmp(own->items[i].key, key) == 0) {
            return &own->items[i];
        }
    }
    return NULL;
}

/* Returns the value for the nodes' files, with a relative path made absolute. Returns NULL if the
 * value is ambiguous or cannot be quoted. */
static const char *value_of(struct dev_own *own, const struct ini_setting *given) {
    const bool is_file = config_is_path(given->section, given->key);
    const char *value = is_file ? ini_file_path(own->path, given, 0) : given->value;

    if (value == NULL || (strchr(value, '"') != NULL && strchr(value, '\'') != NULL)) {
        return NULL;
    }
    return is_file && value[0] != '/' && value[0] != '\0' && strstr(value, "://") == NULL
               ? arena_printf(&own->arena, "%s/%s", own->folder, value)
               : arena_strdup(&own->arena, value);
}

static enum errc take_own(void *arg, const struct ini_setting *given, struct err *err) {
    struct dev_own *own = arg;
    struct arena *arena = &own->arena;
    const char *value = value_of(own, given);

    if (is_devs(given->section, given->key)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[%s] %s: redoubt dev sets this itself; see its options", given->section,
                       given->key);
    }
    if (value == NULL && !arena->failed) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: " INI_FILE_UNCLEAR, given->section,
                       given->key);
    }
    if (find_own(own, given->section, given->key) != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: is given twice", given->section,
                       given->key);
    }
    if (own->n == ARRAY_LEN(own->items)) {
        return err_set(err, ERR_INVALID_PARAMETER, "more than %d settings", DEV_OWN_MAX);
    }
    own->items[own->n++] = (struct dev_setting){
        .section = arena_strdup(arena, given->section),
        .key = arena_strdup(arena, given->key),
        .value = value,
    };
    return arena->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

static void print_nothing_yet(FILE *out, const struct dev *dev, const struct dev_region *region,
                              const struct dev_node *node) {
    (void)fprintf(out,
                  "; Put your own settings here. They apply to every node when `redoubt dev` "
                  "starts again.\n"
                  "; `redoubt config example` lists them all. Paths are relative to this folder.\n"
                  ";\n"
                  "; [identity]\n"
                  "; web_providers = providers.json\n");
}

enum errc dev_conf_read(struct dev *dev, struct err *err) {
    struct dev_own *own = calloc(1, sizeof(*own)); /* never freed */

    if (own == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    arena_init(&own->arena, LIMIT_REQUEST_ARENA);
    own->folder = dev->folder;
    own->path = arena_printf(&own->arena, "%s/" OWN_FILE, own->folder);
    dev->own = own;
    if (own->path == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return dev_path_exists(own->path)
               ? ini_file_read(own->path, take_own, own, err)
               : dev_write_file(own->path, print_nothing_yet, dev, NULL, NULL, err);
}

/* Loads a generated configuration file as a server would. Without this check, a bad setting would
 * make the node exit and be restarted endlessly. */
static enum errc check(const struct dev *dev, const char *path, struct err *err) {
    struct config *config = NULL;
    char reason[sizeof(err->message)];
    enum errc code = dev->own->n > 0 ? config_load(path, &config, err) : OK;

    config_free(config);
    if (code != OK) {
        const char *setting = strstr(err->message, ": [");
        (void)snprintf(reason, sizeof(reason), "%s", setting != NULL ? setting : err->message);
        (void)err_set(err, code, "%s/" OWN_FILE "%s", dev->folder, reason);
    }
    return code;
}

/* ---- redoubt.conf ---- */

struct page {
    FILE *out;
    const struct dev_own *own;
    const char *section;
};

static void begin_section(struct page *page, const char *section) {
    (void)fprintf(page->out, "\n[%s]\n", section);
    page->section = section;
}

/* Writes a setting, unless settings.conf overrides it. */
static void PRINTF_LIKE(3, 4) put(const struct page *page, const char *key, const char *fmt, ...) {
    va_list args;

    if (find_own(page->own, page->section, key) != NULL) {
        return;
    }
    (void)fprintf(page->out, "%s = ", key);
    va_start(args, fmt);
    (void)vfprintf(page->out, fmt, args);
    va_end(args);
    (void)fprintf(page->out, "\n");
}

static void put_api(struct page *page, const struct dev *dev, const struct dev_node *node,
                    const char *up) {
    begin_section(page, "api");
    put(page, "listen", "%s:%u", dev->bind, node->ports.api);
    if (dev->options->is_test) {
        put(page, "url", "%s", dev->endpoint);
    }
    put(page, "workers", "2");
    put(page, "credentials", "%s../credentials", up);
    if (dev->options->tls && !dev->options->is_test) { /* with --test, the front speaks TLS */
        put(page, "tls_cert", "node.crt");
        put(page, "tls_key", "node.key");
    } else if (dev->options->is_test || !host_is_loopback(dev->bind)) {
        /* With --test, the URL is the front's, which need not be loopback. */
        put(page, "allow_plain", "true");
    }
}

static void put_peer(struct page *page, const struct dev *dev, const struct dev_region *region,
                     const struct dev_node *node, const char *up) {
    begin_section(page, "peer");
    put(page, "listen", "%s:%u", dev->bind, node->ports.peer);
    put(page, "address", "%s:%u", dev->host, node->ports.peer);
    put(page, "ca", "%s../ca.crt", up);
    if (!region->is_witness) {
        put(page, "ca_key", "%s../ca.key", up);
    }
    put(page, "cert", "node.crt");
    put(page, "key", "node.key");
}

/* Writes [raft] members with the nodes' current addresses. The stored Raft configuration still has
 * the addresses of the previous start, and Raft cannot update it until the nodes are connected. */
static void print_members(FILE *out, const struct dev *dev, const struct dev_region *region) {
    (void)fprintf(out, "members = ");
    for (size_t i = 0; i < dev->n_nodes; i++) {
        const struct dev_node *node = &region->nodes[i];
        (void)fprintf(out, "%s%016" PRIx64 "=%s:%u,%s:%u", i == 0 ? "" : ";", node->id, dev->host,
                      node->ports.raft, dev->host, node->ports.peer);
    }
    (void)fprintf(out, "\n");
}

static void put_raft(struct page *page, const struct dev *dev, const struct dev_region *region,
                     const struct dev_node *node) {
    begin_section(page, "raft");
    put(page, "listen", "%s:%u", dev->bind, node->ports.raft);
    put(page, "address", "%s:%u", dev->host, node->ports.raft);
    if (dev->n_nodes > 1) {
        print_members(page->out, dev, region);
    }
}

static int64_t rate_of(int64_t rate, unsigned percent) {
    int64_t part = rate * percent / 100;

    return part < 1 ? 1 : part > LIMIT_THROTTLE_RATE ? LIMIT_THROTTLE_RATE : part;
}

static void put_throttle(struct page *page, unsigned percent) {
    begin_section(page, "throttle");
    put(page, "enabled", "true");
#define X(group, rate, ...) put(page, #group, "%" PRId64, rate_of((rate), percent));
#include "api/throttle.def"
#undef X
}

static void print_peers(FILE *out, const struct dev *dev) {
    (void)fprintf(out, "\n[peers]\n");
    for (size_t i = 0; i < dev->n_regions; i++) {
        (void)fprintf(out, "%s = %s", dev->regions[i].name,
                      dev->regions[i].is_witness ? WITNESS_PREFIX : "");
        for (size_t j = 0; j < dev->n_nodes; j++) {
            (void)fprintf(out, "%s%s:%u", j == 0 ? "" : ",", dev->host,
                          dev->regions[i].nodes[j].ports.peer);
        }
        (void)fprintf(out, "\n");
    }
}

/* Paths are relative to the file, so that the data folder can be moved. */
static void print_all(FILE *out, const struct dev *dev, const struct dev_region *region,
                      const struct dev_node *node) {
    const char *up = dev->n_nodes == 1 ? "" : "../"; /* the path to the region's folder */
    struct page page = {.out = out, .own = dev->own};

    (void)fprintf(out,
                  "; Written by `redoubt dev` at every start. Settings of your own belong in "
                  "%s../" OWN_FILE ".\n",
                  up);
    begin_section(&page, "node");
    put(&page, "region", "%s", region->name);
    put(&page, "data", "data");
    put(&page, "log_level", "warn");
    if (!dev->options->only_prepare) {
        put(&page, "faults", "true");
    }
    if (region->is_witness) {
        put(&page, "witness", "true");
    } else {
        put_api(&page, dev, node, up);
        begin_section(&page, "identity");
        put(&page, "home", "%s", dev->identity_home);
    }
    begin_section(&page, "keys");
    put(&page, "root_key", "%sroot.key", up);
    put_peer(&page, dev, region, node, up);
    put_raft(&page, dev, region, node);
    /* The metrics listener uses the loopback address, regardless of --bind. */
    begin_section(&page, "metrics");
    put(&page, "listen", "%s:%u", dev->loopback, node->ports.metrics);
    /* In development, rotation functions and databases run on this machine. */
    begin_section(&page, "rotation");
    put(&page, "private_networks", "127.0.0.0/8, ::1");
    if (dev->options->lambda_endpoint != NULL) {
        put(&page, "lambda_endpoint", "%s", dev->options->lambda_endpoint);
    }
    if (dev->options->throttle_percent > 0) {
        put_throttle(&page, dev->options->throttle_percent);
    }
    print_peers(out, dev);
    for (size_t i = 0; i < dev->own->n; i++) {
        const struct dev_setting *own = &dev->own->items[i];
        char quote = strchr(own->value, '"') == NULL ? '"' : '\'';
        (void)fprintf(out, "\n[%s]\n%s = %c%s%c\n", own->section, own->key, quote, own->value,
                      quote);
    }
}

enum errc dev_conf_write(const struct dev *dev, const struct dev_region *region,
                         const struct dev_node *node, struct err *err) {
    char path[DEV_PATH];
    enum errc code;

    dev_path(path, node->folder, "redoubt.conf");
    code = dev_write_file(path, print_all, dev, region, node, err);
    return code == OK ? check(dev, path, err) : code;
}
