#include "server/cli/diff_cli.h"

#include "base/print.h"
#include "replication/compare_report.h"
#include "server/cli/admin_client.h"
#include "server/cli/options.h"
#include "server/cli/server_place.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* From the region of the primaries to that of their replicas. */
struct direction {
    const char *from, *to;
    bool is_untold; /* a former release does not say what it does not compare */
    struct compare_unsettled unsettled;
};

/* One call of the program. */
struct diff {
    struct config *config;
    const char *other;    /* the region that is not the configuration's */
    struct admin_ask how; /* but for the place */
    bool is_json;
    bool wants_all; /* what was not compared counts, too */
    struct direction directions[2];
    /* So far. */
    uint64_t links;
    uint64_t differences;
    uint64_t renewed;
};

/* --- what is shown --- */

static void print_row_json(const struct diff *diff, const struct compare_page *page,
                           const struct difference *difference) {
    struct buf text;

    buf_init(&text, ADMIN_ANSWER_MAX);
    compare_difference_write(&text, page, difference);
    if (diff->differences > 0) {
        print(stdout, ",\n");
    }
    print(stdout, "%.*s", (int)text.len, (const char *)text.data);
    buf_fini(&text);
}

static void print_line(const struct compare_page *page, const struct difference *difference) {
    const char *name = difference->place.name;

    print(stdout, "%-8s %s -> %s  %s %s-%s  ", difference_name(difference->kind), page->from,
          page->to, difference->place.account, name, difference->suffix);
    if (difference->revision == 0) {
        print(stdout, "no link knows the replica\n");
    } else if (difference->replica_revision == 0) {
        print(stdout, "revision %" PRIu64 ", no replica\n", difference->revision);
    } else {
        print(stdout, "revision %" PRIu64 ", replica %" PRIu64 "\n", difference->revision,
              difference->replica_revision);
    }
}

static void show(struct diff *diff, struct direction *direction, const struct compare_page *page) {
    for (size_t i = 0; i < page->n; i++) {
        if (diff->is_json) {
            print_row_json(diff, page, &page->items[i]);
        } else {
            print_line(page, &page->items[i]);
        }
        diff->differences++;
    }
    diff->links += page->links;
    diff->renewed += page->renewed;
    direction->is_untold = direction->is_untold || !page->has_unsettled;
    direction->unsettled.waiting += page->unsettled.waiting;
    direction->unsettled.failed += page->unsettled.failed;
    (void)fflush(stdout);
}

/* JSON that was begun is an object whatever happened. */
static void end_json(const struct diff *diff, enum errc code) {
    print(stdout, "],\"replicas\":%" PRIu64 ",\"renewed\":%" PRIu64 ",\"not_compared\":[",
          diff->links, diff->renewed);
    for (size_t i = 0; i < ARRAY_LEN(diff->directions); i++) {
        const struct direction *direction = &diff->directions[i];
        print(stdout, "%s{\"from\":\"%s\",\"to\":\"%s\"", i > 0 ? "," : "", direction->from,
              direction->to);
        if (!direction->is_untold) {
            print(stdout, ",\"waiting\":%" PRIu64 ",\"failed\":%" PRIu64,
                  direction->unsettled.waiting, direction->unsettled.failed);
        }
        print(stdout, "}");
    }
    print(stdout, "],\"done\":%s}\n", code == OK ? "true" : "false");
}

static bool is_complete(const struct direction *direction) {
    return !direction->is_untold && direction->unsettled.waiting == 0 &&
           direction->unsettled.failed == 0;
}

static void show_rest(const struct direction *direction) {
    if (direction->is_untold) {
        print(stdout, "Not compared, %s -> %s: %s runs a release that does not say how many.\n",
              direction->from, direction->to, direction->from);
    } else if (!is_complete(direction)) {
        print(stdout,
              "Not compared, %s -> %s: %" PRIu64 " InProgress, %" PRIu64
              " Failed. See `redoubt replication status` in %s.\n",
              direction->from, direction->to, direction->unsettled.waiting,
              direction->unsettled.failed, direction->from);
    }
}

static void show_sum(const struct diff *diff) {
    if (diff->renewed > 0) {
        print(stdout, "%" PRIu64 " are made good: look again when their links are InSync.\n",
              diff->renewed);
    }
    print(stdout, "%" PRIu64 " %s InSync, %s.\n", diff->links,
          diff->links == 1 ? "replica that was" : "replicas that were",
          count_text((char[COUNT_TEXT]){""}, diff->differences, "difference", "differences"));
    for (size_t i = 0; i < ARRAY_LEN(diff->directions); i++) {
        show_rest(&diff->directions[i]);
    }
}

/* --- what is asked --- */

static enum errc ask(const struct diff *diff, const char *path, const struct name_place *after,
                     struct compare_page *ret, struct err *err) {
    struct admin_ask asked = diff->how;
    bool is_unclear = false; /* it is done twice without harm */
    struct buf answer;
    enum errc code;

    compare_place_write(after, asked.after);
    code = admin_client_ask(diff->config->data, path, &asked,
                            asked.after[0] != '\0' ? &is_unclear : NULL, &answer, err);
    if (code == OK && compare_page_read(answer.data, answer.len, ret) != OK) {
        code = err_set(err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    buf_fini(&answer);
    return code;
}

/* All pieces of one direction. */
static enum errc walk(struct diff *diff, const char *path, struct direction *direction,
                      struct err *err) {
    struct name_place after = {.name = ""};
    bool is_done = false;

    while (!is_done) {
        struct compare_page page;
        enum errc code = ask(diff, path, &after, &page, err);
        if (code != OK) {
            return code;
        }
        show(diff, direction, &page);
        is_done = page.is_done;
        if (!is_done && name_place_compare(&page.next, &after) <= 0) {
            compare_page_fini(&page);
            return err_set(err, ERR_MALFORMED, "region %s does not come to an end", diff->other);
        }
        after = page.next;
        compare_page_fini(&page);
    }
    return OK;
}

static int compare(struct diff *diff) {
    struct err err;
    enum errc code;

    if (diff->is_json) {
        print(stdout, "{\"differences\":[");
    }
    code = walk(diff, "/v1/regions/compare", &diff->directions[0], &err);
    if (code == OK) {
        code = walk(diff, "/v1/regions/compared", &diff->directions[1], &err);
    }
    if (diff->is_json) {
        end_json(diff, code);
    }
    if (code != OK) {
        (void)cli_fail(&err);
        return DIFF_TROUBLE;
    }
    if (!diff->is_json) {
        show_sum(diff);
    }
    if (diff->differences > 0) {
        return DIFF_DIFFERENT;
    }
    return !diff->wants_all ||
                   (is_complete(&diff->directions[0]) && is_complete(&diff->directions[1]))
               ? DIFF_EQUAL
               : DIFF_INCOMPLETE;
}

/* --- the words --- */

/* A flag that is given puts its word into admin_ask.how. */
static void add_word(struct admin_ask *how, const char *flag, const char *word) {
    size_t len = strlen(how->how);

    if (flag != NULL) {
        int more =
            snprintf(how->how + len, sizeof(how->how) - len, "%s%s", len > 0 ? " " : "", word);
        CHECK(more > 0 && (size_t)more < sizeof(how->how) - len);
    }
}

static bool choose_other(struct diff *diff, const char *a, const char *b) {
    const char *own = diff->config->region;

    diff->other = strcmp(a, own) == 0 ? b : a;
    if ((strcmp(a, own) != 0 && strcmp(b, own) != 0) || strcmp(a, b) == 0) {
        print(stderr,
              "redoubt: the configuration is that of a node in %s, which is none of the two "
              "regions\n",
              own);
        return false;
    }
    diff->directions[0] = (struct direction){.from = own, .to = diff->other};
    diff->directions[1] = (struct direction){.from = diff->other, .to = own};
    return snprintf(diff->how.region, sizeof(diff->how.region), "%s", diff->other) <
           (int)sizeof(diff->how.region);
}

int diff_cli(const char *name, int argc, char **argv) {
    const char *path = NULL, *json = NULL, *values = NULL, *heal = NULL, *orphans = NULL,
               *complete = NULL;
    const struct option_slot slots[] = {
        {"config", &path, OPTION_SERVER},          {"json", &json, OPTION_FLAG},
        {"values", &values, OPTION_FLAG},          {"heal", &heal, OPTION_FLAG},
        {"remove-orphans", &orphans, OPTION_FLAG}, {"complete", &complete, OPTION_FLAG}};
    struct diff diff = {.links = 0};
    struct err err;
    int status = DIFF_TROUBLE;

    if (argc < 3 || argv[1][0] == '-' || argv[2][0] == '-' ||
        !read_options(argc - 2, argv + 2, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    add_word(&diff.how, values, COMPARE_VALUES);
    add_word(&diff.how, heal != NULL ? heal : orphans, COMPARE_HEAL);
    add_word(&diff.how, orphans, COMPARE_ORPHANS);
    diff.is_json = json != NULL;
    diff.wants_all = complete != NULL;
    if (server_place_open(path, &diff.config, &err) != OK) {
        (void)cli_fail(&err);
        return DIFF_TROUBLE;
    }
    if (choose_other(&diff, argv[1], argv[2])) {
        status = compare(&diff);
    }
    config_free(diff.config);
    return status;
}
