/* `redoubt audit`: reads the audit trail from files, from a node's data folder, or from all nodes
 * of a region. Only a search of the whole region needs a running server. */
#include "audit/files.h"
#include "audit/search.h"
#include "audit/verify.h"
#include "base/bytes.h"
#include "base/print.h"
#include "server/cli/audit_trails.h"
#include "server/command/command.h"
#include "server/config/audit_paths.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Opens cli->server, unless the command names files. *paths is filled for a local node. */
static enum errc open_trail(struct cli *cli, bool is_region, struct audit_paths *paths,
                            struct err *err) {
    const char *place = arg_text(cli, arg_text(cli, "endpoint") != NULL ? "endpoint" : "config");
    enum errc code;

    if (arg_given(cli, "files")) {
        return OK;
    }
    place = place != NULL ? place : default_config();
    if (place == NULL) {
        return cli_usage(cli, err,
                         "name the audit files, or use --config FILE to read those of a node");
    }
    code = is_region ? server_open(&cli->server, place, arg_on(cli, "all-nodes"), err)
                     : server_open_local(&cli->server, place, err);
    if (code == OK && cli->server.config != NULL) {
        audit_paths_read(cli->server.config, paths);
    }
    return code;
}

static enum errc each_line(const struct cli *cli, const struct audit_paths *paths,
                           audit_line_fn *fn, void *arg, struct err *err) {
    const struct config *config = cli->server.config;
    size_t n;
    char *const *files = arg_words(cli, "files", &n);

    return config != NULL
               ? audit_lines_each_kept(paths->file, (unsigned)config->audit_files, fn, arg, err)
               : audit_lines_each((const char *const *)files, n, fn, arg, err);
}

/* --- key --- */

static enum errc read_node_key(const struct audit_paths *paths, uint8_t out[SIGNER_PUBLIC],
                               struct err *err) {
    char path[AUDIT_PATH];
    struct signer *signer = NULL;
    enum errc code;

    (void)snprintf(path, sizeof(path), "%s/key", paths->folder);
    code = signer_open(path, &signer, err);
    if (code == OK) {
        signer_public(signer, out);
        signer_free(signer);
    }
    return code;
}

static enum errc run_key(struct cli *cli, struct err *err) {
    struct audit_paths paths;
    uint8_t key[SIGNER_PUBLIC];
    char text[2 * SIGNER_PUBLIC + 1];

    audit_paths_read(cli->server.config, &paths);
    if (read_node_key(&paths, key, err) != OK) {
        return err->code;
    }
    hex_encode(key, sizeof(key), text);
    out_text(cli, "key", text);
    if (!cli->is_json) {
        print(stdout, "%s\n", text);
    }
    return OK;
}

/* --- verify --- */

static void print_finding(void *arg, const char *text) {
    struct cli *cli = arg;
    AUTO(json_text_release) json_t *row = MEMBERS("error", text);

    out_row(cli, row);
    if (!cli->is_json) {
        print(stdout, "%s\n", text);
    }
}

static void out_summary(struct cli *cli, const struct verify *verify) {
    out_list(cli, "not_delivered");
    for (size_t i = 0; i < verify->n_gaps; i++) {
        if (verify->gaps[i].is_told) {
            AUTO(json_text_release)
            json_t *row = json_pack("{sIsI}", "first", (json_int_t)verify->gaps[i].first, "last",
                                    (json_int_t)verify->gaps[i].last);
            out_row(cli, row);
        }
    }
    out_member(cli, "records", json_integer((json_int_t)verify->records));
    if (verify->records > 0) {
        out_member(cli, "node", json_sprintf("%016" PRIx64, verify->chain.node));
        out_member(cli, "first", json_integer((json_int_t)verify->first));
        out_member(cli, "last", json_integer((json_int_t)verify->chain.sequence));
    }
    if (verify->public_key != NULL) {
        out_member(cli, "signatures", json_integer((json_int_t)verify->signatures));
    }
}

static void print_summary(const struct verify *verify) {
    char count[COUNT_TEXT];

    print(stdout, "%s", count_text(count, verify->records, "record", "records"));
    if (verify->records > 0) {
        print(stdout, ", %" PRIu64 " to %" PRIu64 " of node %016" PRIx64, verify->first,
              verify->chain.sequence, verify->chain.node);
    }
    for (size_t i = 0; i < verify->n_gaps; i++) {
        if (verify->gaps[i].is_told) {
            print(stdout,
                  "; the trail reports that records %" PRIu64 " to %" PRIu64
                  " were not delivered to this sink",
                  verify->gaps[i].first, verify->gaps[i].last);
        }
    }
    if (verify->public_key == NULL) {
        print(stdout, "; signatures were not checked (use --key)");
    } else {
        print(stdout, "; %s",
              count_text(count, verify->signatures, "valid signature", "valid signatures"));
    }
    print(stdout, "; %s\n",
          verify->findings == 0 ? "nothing is wrong" : "the problems are listed above");
}

static enum errc run_verify(struct cli *cli, struct err *err) {
    static struct verify work; /* too large for the stack */
    static struct chain head;
    static uint8_t public_key[SIGNER_PUBLIC];
    const char *key = arg_text(cli, "key");
    struct audit_paths paths;
    char path[AUDIT_PATH];
    enum errc code = open_trail(cli, false, &paths, err);

    work = (struct verify){.sink = arg_text(cli, "sink"), .finding_cb = print_finding, .arg = cli};
    if (code == OK && key != NULL &&
        !hex_decode(key, strlen(key), public_key, sizeof(public_key))) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "--key must be the public key that redoubt audit key prints");
    }
    if (code == OK && cli->server.config != NULL) {
        code = key == NULL ? read_node_key(&paths, public_key, err) : OK;
        (void)snprintf(path, sizeof(path), "%s/head", paths.folder);
        work.head = audit_head_read(path, &head) ? &head : NULL;
    }
    if (code != OK) {
        return code;
    }
    work.public_key = key != NULL || cli->server.config != NULL ? public_key : NULL;
    out_list(cli, "findings");
    if (each_line(cli, &paths, verify_line, &work, err) != OK) {
        return err->code;
    }
    verify_end(&work);
    out_summary(cli, &work);
    if (!cli->is_json) {
        print_summary(&work);
    }
    cli->status = work.findings == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    return OK;
}

/* --- search --- */

struct search {
    struct search_terms terms;
    bool is_table;
    struct text_table table;
};

static bool show_line(void *arg, const struct audit_line *line) {
    struct search *search = arg;
    struct search_row row;

    if (!search_line(&search->terms, line, &row)) {
        return true;
    }
    if (search->is_table) {
        TEXT_ROW(&search->table, row.time, row.event, row.secret, row.user, row.source, row.error);
        return !search->table.cells.failed;
    }
    if (isatty(STDOUT_FILENO) != 0) {
        print_json(stdout, line->text, line->len);
        return true;
    }
    return print_bytes(stdout, line->text, line->len) && print_bytes(stdout, "\n", 1);
}

static bool show_record(void *search, const char *record) {
    return show_line(search,
                     &(struct audit_line){.file = "", .text = record, .len = strlen(record)});
}

/* Returns whether standard error goes to the same pipe or file as standard output. */
static bool are_outputs_merged(void) {
    struct stat out;
    struct stat errors;

    return isatty(STDERR_FILENO) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
           fstat(STDERR_FILENO, &errors) == 0 && out.st_dev == errors.st_dev &&
           out.st_ino == errors.st_ino;
}

static bool has_groups(struct cli *cli) {
    AUTO(json_text_release) json_t *list = NULL;
    struct err ignored;

    return server_call(&cli->server, "ListFailoverGroups", NULL, &list, &ignored) == OK &&
           json_array_size(member_get(list, "groups")) > 0;
}

static void print_other_nodes(struct cli *cli) {
    AUTO(json_text_release) json_t *status = NULL;
    struct err ignored;
    const bool has_answered = server_call(&cli->server, "ReadNode", NULL, &status, &ignored) == OK;
    const json_t *nodes = member_get(status, "members");

    if (!has_answered) {
        print(stderr, "redoubt: these are the records of this node only. The server did not "
                      "answer, so the region may have other nodes with their own records.\n");
    } else if (json_array_size(nodes) == 1 && has_groups(cli)) {
        print(stderr, "redoubt: these are the records of this node only. Add --all-nodes to search "
                      "the other members of its failover groups too.\n");
    } else if (json_array_size(nodes) > 1) {
        print(stderr, "redoubt: these are the records of this node only. Add --all-nodes to search "
                      "the other nodes too:");
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            if (!member_bool(json_array_get(nodes, i), "self")) {
                print(stderr, " %s", member_text(json_array_get(nodes, i), "id"));
            }
        }
        print(stderr, "\n");
    }
}

static enum errc run_search(struct cli *cli, struct err *err) {
    const bool is_region = arg_on(cli, "all-nodes") || arg_text(cli, "endpoint") != NULL;
    struct search search = {.terms = {.since = json_string_value(member_get(cli->request, "since")),
                                      .until = json_string_value(member_get(cli->request, "until")),
                                      .user = arg_text(cli, "user"),
                                      .event = arg_text(cli, "event"),
                                      .secret = arg_text(cli, "secret"),
                                      .error = arg_text(cli, "error"),
                                      .request = arg_text(cli, "request")},
                            .is_table = arg_on(cli, "table")};
    struct audit_paths paths;
    enum errc code = open_trail(cli, is_region, &paths, err);
    struct audit_trails trails = {
        .has_members = arg_on(cli, "all-nodes"), .record_cb = show_record, .arg = &search};

    text_table_init(&search.table, "TIME,EVENT,SECRET,USER,FROM,ERROR");
    if (code == OK) {
        code = is_region ? audit_trails_read(cli, &trails, err)
                         : each_line(cli, &paths, show_line, &search, err);
    }
    if (search.table.cells.failed) {
        print(stderr, "redoubt: too many records match for a table. Narrow the search, or leave "
                      "out --table\n");
        cli->status = EXIT_FAILURE;
    }
    text_table_end(&search.table, code == OK && search.is_table ? stdout : NULL);
    (void)fflush(stdout); /* so that warnings appear after the records */
    if (code == OK && !audit_trails_print_gaps(&trails)) {
        cli->status = EXIT_FAILURE;
    }
    if (code == OK && !trails.has_members && trails.other_members[0] != '\0' &&
        (search.is_table || !are_outputs_merged())) {
        print(stderr,
              "redoubt: other members of this region's failover groups have their own records. Add "
              "--all-nodes to search them too: %s\n",
              trails.other_members);
    }
    json_decref(trails.gaps);
    /* Warn that other nodes have their own records, unless the warning would end up in the JSON
     * output, as with `redoubt audit search 2>&1`. */
    if (code == OK && !is_region && cli->server.config != NULL &&
        (search.is_table || !are_outputs_merged())) {
        print_other_nodes(cli);
    }
    return code;
}

static enum errc check_search(struct cli *cli, struct err *err) {
    return arg_on(cli, "all-nodes") && arg_given(cli, "files")
               ? cli_usage(cli, err, "--all-nodes cannot be combined with files")
               : OK;
}

#define FILES_OR_NODE                                                                              \
    OPERAND(ARG_FILE, "files", "FILE", "Audit files, the oldest first", IS_OPTIONAL, IS_REPEATED,  \
            .group = 1),                                                                           \
        OPT(ARG_CONFIG, "config", "FILE",                                                          \
            "Read the trail of the node with this configuration file", .group = 1)

const struct command audit_commands[] = {
    {.words = "audit search",
     .summary = "Search the audit trail of this node, or of its region and failover groups",
     .args = ARGS(
         FILES_OR_NODE,
         OPT(ARG_ENDPOINT, "endpoint", "URL", "Search all nodes of the region at this URL",
             .group = 1),
         OPT_SIGNING,
         OPT_SWITCH(
             "all-nodes",
             "Search all nodes of the region, and of the other members of its failover groups"),
         OPT(ARG_TIME, "since", "TIME", "Only records from this time on", .member = "since"),
         OPT(ARG_TIME, "until", "TIME", "Only records up to this time", .member = "until"),
         OPT(ARG_TEXT, "user", "USER", "Only this caller: a name, ARN, account or access key",
             .member = "user"),
         OPT(ARG_TEXT, "event", "NAME", "Only this event, such as GetSecretValue",
             .member = "event"),
         OPT(ARG_SECRET, "secret", "NAME|ARN", "Only this secret", .member = "secret"),
         OPT(ARG_TEXT, "error", "CODE|any", "Only requests that failed with this error",
             .member = "error"),
         OPT(ARG_TEXT, "request", "ID", "Only this request", .member = "request_id"),
         OPT_SWITCH("table", "Print a table", .group = 2),
         OPT_SWITCH("json", "Print each record as a line of JSON, which is the default",
                    .group = 2)),
     .example = "--all-nodes --secret app/db --since '2 hours ago' --table",
     .check = check_search,
     .run = run_search},
    {.words = "audit verify",
     .summary = "Check that no audit record was changed, removed, moved or cut off",
     .args = ARGS(FILES_OR_NODE,
                  OPT(ARG_TEXT, "key", "PUBLIC", "Check signatures with this key from 'audit key'"),
                  OPT(ARG_TEXT, "sink", "file|syslog|http", "The sink that received the records",
                      .initial = "file"),
                  OPT_JSON),
     .example = "--config redoubt.conf\naudit.log.1 audit.log --key \"$(cat node.pub)\"",
     .run = run_verify},
    {.words = "audit key",
     .summary = "Print the public key that verifies this node's audit trail",
     .args = ARGS(OPT_NODE, OPT_JSON),
     .example = "> node.pub",
     .run = run_key},
    {0},
};
