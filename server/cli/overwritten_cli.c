/* The commands for secrets that a return or a forced replication has overwritten. */
#include "server/cli/overwritten_cli.h"

#include "api/admin/overwritten_wire.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "model/secret_id.h"
#include "server/cli/admin_client.h"
#include "server/cli/server_place.h"
#include "server/cli/text_table.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* --- list --- */

struct listing {
    bool is_json;
    bool only_missing;
    struct text_table table;
    uint64_t n;
    bool is_keeping;
};

static void show_row(struct listing *listing, const struct overwritten_row *row) {
    struct text_table *table = &listing->table;
    char overwritten[ISO_TIME];
    char expires[ISO_TIME];

    if (listing->is_json) {
        print_json_row(listing->n > 0 ? "," : "", &overwritten_row_json, row);
        return;
    }
    iso_time(row->overwritten_ms, overwritten);
    iso_time(row->expires_ms, expires);
    text_table_add(table, "%016" PRIx64, row->id);
    text_table_add(table, "%s", row->account);
    text_table_add(table, "%s", row->name);
    text_table_add(table, "%s", row->by_region);
    text_table_add(table, "%s", overwritten);
    text_table_add(table, "%s", expires);
    text_table_add(table, "%" PRIu32, row->values);
    text_table_add(table, "%" PRIu32, row->missing);
}

static enum errc fetch_pages(const struct config *config, struct admin_ask *ask,
                             struct listing *listing, struct err *err) {
    struct overwritten_page *page = calloc(1, sizeof(*page));
    enum errc code = page != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    bool is_unclear = false;

    for (bool has_more = page != NULL; code == OK && has_more; has_more = page->next != 0) {
        code = admin_client_fetch(config->data, OVERWRITTEN_LIST_PATH, ask, &is_unclear,
                                  &overwritten_page_json, page, err);
        for (size_t i = 0; code == OK && i < page->n; i++) {
            if (!listing->only_missing || page->rows[i].missing > 0) {
                show_row(listing, &page->rows[i]);
                listing->n++;
            }
        }
        listing->is_keeping = page->is_keeping;
        (void)snprintf(ask->after, sizeof(ask->after), "%016" PRIx64, page->next);
    }
    free(page);
    return code;
}

static void print_summary(const struct listing *listing, const char *region) {
    if (!listing->is_keeping) {
        print(stdout,
              "%s does not keep overwritten secrets at its present level. To turn that on: redoubt "
              "node raise-level\n",
              region);
    } else if (listing->n == 0) {
        print(stdout, "No overwritten secret was found in %s.\n", region);
    } else {
        print(stdout, "\nMISSING counts the values that the secret with that name does not have "
                      "now.\nTo bring one back: redoubt overwritten restore ID\n");
    }
}

static enum errc list(const struct config *config, struct admin_ask *ask, struct listing *listing,
                      struct err *err) {
    text_table_init(&listing->table, "ID,ACCOUNT,SECRET,OVERWRITTEN BY,AT,EXPIRES,VALUES,MISSING");
    if (listing->is_json) {
        print(stdout, "{\"region\":\"%s\",\"secrets\":[", config->region);
    }
    const enum errc code = fetch_pages(config, ask, listing, err);
    text_table_end(&listing->table, listing->is_json || listing->n == 0 ? NULL : stdout);
    if (listing->is_json) {
        print(stdout, "\n],\"is_keeping\":%s,\"done\":%s}\n",
              listing->is_keeping ? "true" : "false", code == OK ? "true" : "false");
    } else if (code == OK) {
        print_summary(listing, config->region);
    }
    return code;
}

int overwritten_cli_list(const char *name, int argc, char **argv) {
    const char *place = NULL;
    const char *account = NULL;
    const char *secret = NULL;
    const char *missing = NULL;
    const char *json = NULL;
    const struct option_slot slots[] = {{"config", &place, OPTION_SERVER},
                                        {"account", &account, OPTION_FREE},
                                        {"secret", &secret, OPTION_FREE},
                                        {"missing", &missing, OPTION_FLAG},
                                        {"json", &json, OPTION_FLAG}};
    struct admin_ask ask = {.id = 0};
    struct config *config = NULL;
    struct err err;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) ||
        (account != NULL && !account_is_valid(account))) {
        return CLI_USAGE;
    }
    (void)snprintf(ask.account, sizeof(ask.account), "%s", account != NULL ? account : "");
    (void)snprintf(ask.secret, sizeof(ask.secret), "%s", secret != NULL ? secret : "");
    struct listing listing = {.is_json = json != NULL, .only_missing = missing != NULL};
    enum errc code = server_place_open(place, &config, &err);
    if (code == OK) {
        code = list(config, &ask, &listing, &err);
    }
    config_free(config);
    return cli_end(code, &err);
}

/* --- restore and discard --- */

static void print_restored(const struct overwritten_row *row, const char *region) {
    print(stdout, "Restored %s of account %s as a standalone secret in %s. Rotation is off.\n",
          row->name, row->account, region);
    if (row->name_is_taken) {
        print(stdout,
              "The secret that had the name is kept for %d days: redoubt overwritten list\n",
              LIMIT_OVERWRITTEN_DAYS);
    }
    if (row->primary_region[0] != '\0') {
        print(stdout,
              "%s no longer replicates the secret to %s. To decide which of the two stays: redoubt "
              "region rejoin, in %s\n",
              row->primary_region, region, row->primary_region);
    }
}

int overwritten_cli_change(const char *name, int argc, char **argv) {
    const bool is_restore = strcmp(name, "restore") == 0;
    const char *id = take_word(&argc, &argv);
    const char *place = NULL;
    const struct option_slot slots[] = {{"config", &place, OPTION_NEEDED}};
    struct admin_ask ask = {.id = 0};
    struct overwritten_row row;
    struct config *config = NULL;
    struct err err;

    if (id == NULL || !read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (!overwritten_id_read(id, &ask.id)) {
        print(stderr, "redoubt: ID must be the %d digits that `redoubt overwritten list` shows\n",
              OVERWRITTEN_ID_DIGITS);
        return CLI_USAGE;
    }
    enum errc code = server_place_open(place, &config, &err);
    if (code == OK) {
        code = admin_client_fetch(config->data,
                                  is_restore ? OVERWRITTEN_RESTORE_PATH : OVERWRITTEN_DISCARD_PATH,
                                  &ask, NULL, &overwritten_row_json, &row, &err);
    }
    if (code == OK && is_restore) {
        print_restored(&row, config->region);
    } else if (code == OK) {
        print(stdout, "Discarded the overwritten %s of account %s.\n", row.name, row.account);
    }
    config_free(config);
    return cli_end(code, &err);
}
