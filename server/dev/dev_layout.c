/* The folders and files of `redoubt dev`, but for what stands in its files (dev_conf.c). */
#include "server/dev/dev_internal.h"

#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/shell.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/root_key/root_source.h"
#include "crypto/sigv4/credentials.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "server/config/config.h"
#include "server/config/node_identity.h"
#include "server/dev/test/test_folder.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    ACCOUNT_DIGITS = 12,
    DEV_RENEW_S = 365 * 24 * 3600, /* of the two years of a node's certificate */
};

/* ---- names and folders ---- */

/* Keys are put below it: who else may write there could put other ones in their place. */
static enum errc check_folder(const char *path, struct err *err) {
    struct stat st;

    if (stat(path, &st) != 0) {
        return err_set(err, ERR_IO, "cannot access %s: %s", path, strerror(errno));
    }
    if (!S_ISDIR(st.st_mode)) {
        return err_set(err, ERR_IO, "%s is not a folder", path);
    }
    if ((st.st_mode & (S_IWGRP | S_IWOTH)) != 0 || (st.st_uid != geteuid() && st.st_uid != 0)) {
        return err_set(err, ERR_IO, "%s can be written by others: it must be yours, with mode 0700",
                       path);
    }
    return OK;
}

static enum errc resolve_folder(struct dev *dev, struct err *err) {
    char temporary[DEV_PATH];
    const char *data = dev->options->data != NULL ? dev->options->data : temporary;
    enum errc code =
        data == temporary ? test_folder_create(temporary, err) : folder_make(data, err);

    if (code == OK) {
        code = check_folder(data, err);
    }
    if (code == OK && realpath(data, dev->folder) == NULL) {
        code = err_set(err, ERR_IO, "cannot resolve %s: %s", data, strerror(errno));
    }
    dev->is_temporary = code == OK && data == temporary;
    if (code == OK && strlen(dev->folder) >= DEV_FOLDER_MAX) {
        code = err_set(err, ERR_IO, "the path of the data folder must be shorter than %d bytes",
                       DEV_FOLDER_MAX);
    }
    return code;
}

static enum errc add_region(struct dev *dev, const char *name, size_t len, struct err *err) {
    struct dev_region *region = &dev->regions[dev->n_regions];

    if (dev->n_regions == DEV_REGIONS_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "--regions: at most %d regions are possible",
                       DEV_REGIONS_MAX);
    }
    if (len >= sizeof(region->name)) {
        return err_set(err, ERR_INVALID_PARAMETER, "--regions: a name is too long");
    }
    memcpy(region->name, name, len);
    if (!region_name_is_valid(region->name)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--regions: '%s' is not a region name such as us-east-1", region->name);
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        if (strcmp(dev->regions[i].name, region->name) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER, "--regions: '%s' is given twice",
                           region->name);
        }
    }
    dev_path(region->folder, dev->folder, region->name);
    dev->n_regions++;
    return dev_group_read(dev, region, err);
}

static enum errc read_regions(struct dev *dev, struct err *err) {
    const char *at = dev->options->regions;

    while (*at != '\0') {
        size_t len = strcspn(at, ",");
        enum errc code = add_region(dev, at, len, err);
        if (code != OK) {
            return code;
        }
        at += at[len] == ',' ? len + 1 : len;
    }
    dev->n_serving = dev->n_regions;
    return dev->n_regions > 0 ? OK : err_set(err, ERR_INVALID_PARAMETER, "--regions is empty");
}

static enum errc add_witness(struct dev *dev, const char *name, struct err *err) {
    for (size_t i = 0; i < dev->n_regions; i++) {
        if (strcmp(dev->regions[i].name, name) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "--witness: %s is among --regions, but a witness is a region of its own",
                           name);
        }
    }
    const enum errc code = add_region(dev, name, strlen(name), err);

    if (code == OK) {
        dev->regions[dev->n_serving].is_witness = true;
    }
    return code;
}

/* All regions have the same number of nodes, and one that is there keeps its own. */
static enum errc settle_nodes(struct dev *dev, struct err *err) {
    dev->n_nodes = dev->options->nodes;
    for (size_t i = 0; dev->n_nodes == 0 && i < dev->n_regions; i++) {
        dev->n_nodes = dev->regions[i].made_with;
    }
    if (dev->n_nodes == 0) {
        dev->n_nodes = 1;
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        const struct dev_region *region = &dev->regions[i];
        if (region->made_with != 0 && region->made_with != dev->n_nodes) {
            return err_set(
                err, ERR_INVALID_PARAMETER,
                "%s was made with %u node%s, not %zu: give --nodes %u, or another --data",
                region->folder, region->made_with, region->made_with == 1 ? "" : "s", dev->n_nodes,
                region->made_with);
        }
    }
    return OK;
}

static void lay_out(struct dev *dev) {
    for (size_t i = 0; i < dev->n_regions; i++) {
        struct dev_region *region = &dev->regions[i];
        region->nodes = &dev->all[dev->n_all];
        dev->n_all += dev->n_nodes;
        for (size_t j = 0; j < dev->n_nodes; j++) {
            struct dev_node *node = &region->nodes[j];
            char number[24];
            (void)snprintf(number, sizeof(number), "%zu", j);
            if (dev->n_nodes == 1) {
                (void)snprintf(node->name, sizeof(node->name), "%s", region->name);
                memcpy(node->folder, region->folder, sizeof(node->folder));
            } else {
                (void)snprintf(node->name, sizeof(node->name), "%s/%s", region->name, number);
                dev_path(node->folder, region->folder, number);
            }
            node->delay_ms = DEV_RESTART_MS;
        }
    }
}

static enum errc choose_hosts(struct dev *dev, struct err *err) {
    const char *bind = dev->options->bind;

    dev->loopback = host_is_loopback(bind) ? bind : bind[0] == '[' ? "[::1]" : "127.0.0.1";
    /* What binds to all addresses is on loopback too; what binds to one is there alone. */
    dev->host = strcmp(bind, "0.0.0.0") == 0 || strcmp(bind, "[::]") == 0 ? dev->loopback : bind;
    dev->scheme = dev->options->tls ? "https" : "http";
    dev->api_host = dev->options->tls ? "localhost" : dev->host; /* as the certificates say */
    if (dev->options->tls && strcmp(dev->host, "127.0.0.1") != 0 &&
        strcmp(dev->host, "[::1]") != 0) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "--tls: the certificates are for localhost, so they do not work with --bind %s",
            SHELL(bind));
    }
    (void)snprintf(dev->origin, sizeof(dev->origin), "%s://%s", dev->scheme, dev->api_host);
    dev->bind = bind;
    if (dev->options->is_test) { /* clients reach only the front */
        dev->bind = dev->host = dev->loopback = dev->api_host = "127.0.0.1";
        dev->scheme = "http";
    }
    return OK;
}

enum errc dev_layout_open(struct dev *dev, struct err *err) {
    enum errc code = choose_hosts(dev, err);

    if (code == OK) {
        code = resolve_folder(dev, err);
    }
    if (code == OK) {
        code = read_regions(dev, err);
    }
    if (code == OK && dev->options->witness != NULL) {
        code = add_witness(dev, dev->options->witness, err);
    }
    if (code == OK) {
        code = settle_nodes(dev, err);
    }
    if (code == OK) {
        lay_out(dev);
    }
    return code;
}

/* ---- files ---- */

/* A certificate and its key, which are made under other names. */
struct pair {
    char cert[DEV_PATH], key[DEV_PATH], new_cert[DEV_PATH], new_key[DEV_PATH];
};

static void pair_begin(struct pair *pair, const char *folder, const char *name) {
    CHECK(snprintf(pair->cert, DEV_PATH, "%s/%s.crt", folder, name) < DEV_PATH - 4);
    (void)snprintf(pair->key, DEV_PATH, "%s/%s.key", folder, name);
    (void)snprintf(pair->new_cert, DEV_PATH, "%s/%s.crt.new", folder, name);
    (void)snprintf(pair->new_key, DEV_PATH, "%s/%s.key.new", folder, name);
    (void)unlink(pair->new_cert);
    (void)unlink(pair->new_key);
}

/* The certificate last: as long as the one before or none is there, this is done again. */
static enum errc pair_end(const struct pair *pair, struct err *err) {
    if (rename(pair->new_key, pair->key) != 0) {
        return err_set(err, ERR_IO, "cannot write %s: %s", pair->key, strerror(errno));
    }
    CRASHPOINT(DEV_KEY_RENAMED);
    return rename(pair->new_cert, pair->cert) == 0
               ? OK
               : err_set(err, ERR_IO, "cannot write %s: %s", pair->cert, strerror(errno));
}

static enum errc create_test_key(const char *path, const char *account, struct err *err) {
    char line[64];

    if (strlen(account) != ACCOUNT_DIGITS || strspn(account, "0123456789") != ACCOUNT_DIGITS) {
        return err_set(err, ERR_INVALID_PARAMETER, "An account ID must have 12 digits.");
    }
    (void)snprintf(line, sizeof(line), TEST_ACCESS_KEY " " TEST_ACCESS_KEY " %s\n", account);
    return key_file_create(path, KEY_FILE_PRIVATE, line, strlen(line), err);
}

/* A folder keeps the account of its first start. */
static enum errc read_account(struct dev *dev, const char *path, struct err *err) {
    struct credentials *credentials = NULL;
    const struct secret *secret, *token;
    const char *id;
    const enum errc code = credentials_load(path, &credentials, err);

    if (code != OK) {
        return code;
    }
    credentials_first(credentials, &id, &secret, &token);
    (void)snprintf(dev->account, sizeof(dev->account), "%s",
                   credentials_find(credentials, id)->account);
    credentials_free(credentials);
    if (dev->options->is_test && dev->options->is_account_given &&
        strcmp(dev->account, dev->options->account) != 0) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "%s was created for the account %s: leave out --account, or give another --data",
            dev->folder, dev->account);
    }
    return OK;
}

static enum errc make_shared_files(struct dev *dev, struct err *err) {
    char credentials[DEV_PATH];
    struct pair pair;
    enum errc code = OK;

    dev_path(credentials, dev->folder, "credentials");
    pair_begin(&pair, dev->folder, "ca");
    if (!dev_path_exists(pair.cert)) {
        code = tls_ca_create(pair.new_cert, pair.new_key, err);
        code = code == OK ? pair_end(&pair, err) : code;
    }
    if (code == OK && !dev_path_exists(credentials)) {
        code = dev->options->is_test
                   ? create_test_key(credentials, dev->options->account, err)
                   : credentials_create(credentials, dev->options->account, world_system(), err);
    }
    return code == OK && !dev->options->only_prepare ? read_account(dev, credentials, err) : code;
}

static enum errc make_root_key(const struct dev_region *region, struct err *err) {
    char root[DEV_PATH];
    enum errc code = folder_make(region->folder, err);

    dev_path(root, region->folder, "root.key");
    return code == OK && !dev_path_exists(root)
               ? root_source_make(root, NULL, false, world_system(), err)
               : code;
}

/* Of this region and node (one that a former release made names no node), and not soon at its end:
 * a dev may run for months before its next start. */
static enum errc certificate_fits(const char *cert, const struct dev_region *region,
                                  const struct dev_node *node, bool *ret, struct err *err) {
    struct tls_name name;
    int64_t end_s = 0;
    enum errc code;

    *ret = false;
    if (!dev_path_exists(cert)) {
        return OK;
    }
    code = tls_cert_name(cert, &name, err);
    if (code == OK && name.is_witness != region->is_witness) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s was made as %s: name it in %s, or give another --data", region->folder,
                       name.is_witness ? "a witness" : "a full region",
                       name.is_witness ? "--witness" : "--regions");
    }
    if (code == OK) {
        code = tls_cert_expiry(cert, &end_s, err);
    }
    if (code == OK) {
        *ret = strcmp(name.region, region->name) == 0 && name.node == node->id &&
               end_s - world_wall_ms(world_system()) / 1000 > DEV_RENEW_S;
    }
    return code;
}

static enum errc make_certificate(const struct dev *dev, const struct dev_region *region,
                                  const struct dev_node *node, struct err *err) {
    char ca_cert[DEV_PATH], ca_key[DEV_PATH];
    const struct tls_order order = {.ca_cert_path = ca_cert,
                                    .ca_key_path = ca_key,
                                    .region = region->name,
                                    .node = node->id,
                                    .is_witness = region->is_witness};
    struct pair pair;
    bool fits;
    enum errc code;

    dev_path(ca_cert, dev->folder, "ca.crt");
    dev_path(ca_key, dev->folder, "ca.key");
    pair_begin(&pair, node->folder, "node");
    code = certificate_fits(pair.cert, region, node, &fits, err);
    if (code != OK || fits) {
        return code;
    }
    code = tls_pair_create(&order, pair.new_cert, pair.new_key, err);
    return code == OK ? pair_end(&pair, err) : code;
}

/* What a region that was made before has taken for the home; NULL: it says none that is here. */
static const char *former_home(const struct dev *dev, const struct dev_region *region) {
    char path[DEV_PATH], line[DEV_PATH], name[LIMIT_REGION_NAME + 1] = "";
    FILE *file;

    dev_path(path, region->nodes[0].folder, "redoubt.conf");
    file = fopen(path, "re");
    while (file != NULL && name[0] == '\0' && fgets(line, sizeof(line), file) != NULL) {
        if (strncmp(line, "home = ", 7) == 0) {
            line[strcspn(line, "\n")] = '\0';
            (void)snprintf(name, sizeof(name), "%.*s", LIMIT_REGION_NAME, line + 7);
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        if (strcmp(dev->regions[i].name, name) == 0) {
            return dev->regions[i].name;
        }
    }
    return NULL;
}

/* It stays where it was: a region that is new has no users yet, and as the home would take them
 * from the others. */
static const char *choose_home(const struct dev *dev) {
    const char *made = NULL;

    for (size_t i = 0; i < dev->n_serving; i++) {
        const struct dev_region *region = &dev->regions[i];
        const char *home = region->made_with != 0 ? former_home(dev, region) : NULL;
        if (home != NULL) {
            return home;
        }
        made = made == NULL && region->made_with != 0 ? region->name : made;
    }
    return made != NULL ? made : dev->regions[0].name;
}

static enum errc prepare_node(const struct dev *dev, const struct dev_region *region,
                              struct dev_node *node, struct err *err) {
    char data[DEV_PATH];
    enum errc code = folder_make(node->folder, err);

    dev_path(data, node->folder, "data");
    if (code == OK) {
        code = folder_make(data, err);
    }
    if (code == OK) {
        code = node_identity_load(data, &node->id, err);
    }
    if (code == OK) {
        code = make_certificate(dev, region, node, err);
    }
    return code;
}

/* Each names the others: they must have their ids. */
static enum errc write_configs(const struct dev *dev, const struct dev_region *region,
                               struct err *err) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < dev->n_nodes; i++) {
        code = dev_conf_write(dev, region, &region->nodes[i], err);
    }
    return code;
}

enum errc dev_layout_prepare(struct dev *dev, struct err *err) {
    enum errc code = dev_conf_read(dev, err);

    if (code == OK) {
        code = make_shared_files(dev, err);
    }
    dev->identity_home = choose_home(dev);
    for (size_t i = 0; code == OK && i < dev->n_regions; i++) {
        struct dev_region *region = &dev->regions[i];
        code = make_root_key(region, err);
        for (size_t j = 0; code == OK && j < dev->n_nodes; j++) {
            code = prepare_node(dev, region, &region->nodes[j], err);
        }
        if (code == OK) {
            code = write_configs(dev, region, err);
        }
        if (code == OK && !dev->options->is_test) {
            code = dev_group_begin(dev, region, err);
        }
    }
    return code;
}
