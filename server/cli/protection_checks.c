/* Asks the members what the plan of `redoubt protect` would meet, and whose access it would change.
 */
#include "server/cli/protection.h"

#include <stdlib.h>
#include <string.h>

/* --- obstacles --- */

/* Returns the owned text of the mappings, without the pairs of regions that are no members. */
static json_t *mappings_of(const struct protection *self, const char *member) {
    AUTO(json_text_release) json_t *mappings = json_array();
    const json_t *mapping, *pair;
    size_t i, k;

    json_array_foreach(member_get(self->wanted, member), i, mapping) {
        AUTO(json_text_release) json_t *pairs = texts_split(json_string_value(mapping), ",");
        AUTO(json_text_release) json_t *kept = json_array();

        json_array_foreach(pairs, k, pair) {
            AUTO(json_text_release) json_t *sides = texts_split(json_string_value(pair), "=");

            if (texts_have(member_get(self->wanted, "regions"),
                           json_string_value(json_array_get(sides, 0)))) {
                group_plan_add_word(kept, json_string_value(pair));
            }
        }
        if (json_array_size(kept) > 1) {
            CHECK(json_array_append_new(mappings, texts_join(kept, ",")) == 0);
        }
    }
    return texts_join(mappings, " ");
}

/* Returns the owned request that would create the final group with `primary` as its primary. */
static json_t *forecast_of(const struct cli *cli, const struct protection *self,
                           const char *primary) {
    AUTO(json_text_release) json_t *regions = json_pack("[s]", primary);
    const json_t *witness;
    size_t i;

    texts_add_missing(regions, member_get(self->wanted, "regions"));
    json_t *request = json_pack(
        "{s:s,s:s,s:o,s:s,s:s,s:s,s:o,s:o,s:b,s:b,s:b,s:b}", "group", self->name, "account",
        self->account, "regions", texts_join(regions, ","), "how", "dry-run", "acks",
        member_text(self->wanted, "acks"), "add_keys", arg_on(cli, "existing-keys") ? "*" : "",
        "keys", mappings_of(self, "map_keys"), "functions", mappings_of(self, "map_functions"),
        "forecast", true, "takes_keys", true, "fixed_regions", true, "gathers", true);

    json_array_foreach(member_get(self->wanted, "witnesses"), i, witness) {
        if (!texts_have(member_get(protection_group(self), "witnesses"),
                        json_string_value(witness))) {
            member_set_text(request, "witness", json_string_value(witness));
        }
    }
    return request;
}

static void add_obstacle(struct protection *self, json_t *sentence) {
    if (!texts_have(self->obstacles, json_string_value(sentence))) {
        CHECK(json_array_append(self->obstacles, sentence) == 0);
    }
    json_decref(sentence);
}

static enum errc ask_as_primary(struct cli *cli, struct protection *self, const char *primary,
                                struct err *err) {
    AUTO(json_text_release) json_t *request = forecast_of(cli, self, primary);
    AUTO(json_text_release) json_t *answer = NULL;
    const enum errc code = server_retry(&cli->server, "CreateFailoverGroup", request, &answer, err);
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(answer, "obstacles"), i, row) {
        add_obstacle(
            self, json_sprintf("%s: %s", member_text(row, "region"), member_text(row, "reason")));
    }
    if (member_int(answer, "obstacle_count") > (int64_t)i) {
        add_obstacle(
            self, json_sprintf("The secrets of %s meet more obstacles than are listed.", primary));
    }
    if (code == OK && member_get(answer, "fixed_regions") == NULL) {
        add_obstacle(
            self, json_sprintf("%s runs a former release. Upgrade it first.", cli->server.region));
        member_set_text(answer, "low_region", cli->server.region);
    }
    if (self->low_region[0] == '\0') {
        (void)snprintf(self->low_region, sizeof(self->low_region), "%s",
                       member_text(answer, "low_region"));
    }
    return code;
}

enum errc protection_find_obstacles(struct cli *cli, struct protection *self, struct err *err) {
    AUTO(json_text_release) json_t *primaries = json_pack("[s]", cli->server.region);
    enum errc code = OK;

    texts_add_missing(primaries, self->keyed);
    texts_add_missing(primaries, self->stocked);
    for (size_t i = 0; code == OK && self->low_region[0] == '\0' && i < json_array_size(primaries);
         i++) {
        code = ask_as_primary(cli, self, json_string_value(json_array_get(primaries, i)), err);
    }
    return code;
}

/* --- gains --- */

static enum errc note_gains(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    json_t *found = pager->arg, *row;
    size_t i;

    json_array_foreach(member_get(page, "gains"), i, row) {
        AUTO(json_text_release)
        json_t *key = json_sprintf("%s %s", member_text(row, "arn"), member_text(row, "action"));

        if (json_object_get(found, json_string_value(key)) == NULL) {
            member_set(found, json_string_value(key), json_incref(row));
        }
    }
    return OK;
}

static int compare_texts(const void *a, const void *b) {
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void sort_gains(json_t *found, json_t *gains) {
    const char **keys = calloc(json_object_size(found) + 1, sizeof(*keys)), *key;
    json_t *row;
    size_t n = 0;

    CHECK(keys != NULL);
    json_object_foreach(found, key, row) {
        keys[n++] = key;
    }
    qsort(keys, n, sizeof(*keys), compare_texts);
    for (size_t i = 0; i < n; i++) {
        CHECK(json_array_append(gains, json_object_get(found, keys[i])) == 0);
    }
    free(keys);
}

enum errc protection_find_gains(struct cli *cli, struct protection *self, struct err *err) {
    AUTO(json_text_release) json_t *found = json_object();
    const json_t *regions = member_get(self->wanted, "regions");
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < 2 * json_array_size(regions); i++) {
        AUTO(json_text_release)
        json_t *request = json_pack("{s:s,s:O,s:s,s:o,s:b,s:b}", "account", self->account, "region",
                                    json_array_get(regions, i / 2), "group", self->name, "regions",
                                    texts_join(regions, ","), "of_keys", i % 2 == 1, "takes_keys",
                                    arg_on(cli, "existing-keys"));
        struct pager pager = {.operation = "ListAccessGains",
                              .request = request,
                              .is_silent = true,
                              .on_page = note_gains,
                              .arg = found};

        code = pager_run(cli, &pager, err);
    }
    sort_gains(found, self->gains);
    return code;
}
