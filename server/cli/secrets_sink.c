#include "server/cli/secrets_sink.h"

#include "base/print.h"
#include "crypto/digest.h"
#include "server/command/progress.h"
#include "transfer/source.h"

#include <inttypes.h>
#include <stdlib.h>

enum errc secrets_send(const struct secrets_request *how, struct restore_sink *sink,
                       const char *account, const struct buf *secrets, bool is_dry_run,
                       struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("account", account, "group", sink->group);
    AUTO(json_text_release) json_t *response = NULL;
    struct buf text;
    enum errc code;

    member_set(
        request, "how",
        json_sprintf("%s %s", is_dry_run ? "dry-run" : "", how->overwrites ? "namesakes" : ""));
    if (how->forces_links) {
        member_set(request, "force", json_true());
    }
    /* `text` and the request hold plaintext. struct buf and jansson both wipe memory on release. */
    buf_init(&text, LIMIT_IDENTITY_DOCUMENT + 1);
    base64_encode(&text, secrets->data, secrets->len);
    if (text.failed) {
        code = err_default(err, ERR_NO_MEMORY);
    } else {
        member_set(request, "document", json_stringn((const char *)text.data, text.len));
        code = server_retry(how->server, how->is_import ? "ImportSecrets" : "RestoreBackupSecrets",
                            request, &response, err);
    }
    buf_fini(&text);
    return code == OK ? members_read(response, &restore_page_json, &sink->response, err) : code;
}

static enum errc send_secrets(struct restore_sink *base, const char *account,
                              const struct buf *secrets, bool is_dry_run, struct err *err) {
    const struct secrets_sink *sink = (struct secrets_sink *)base;
    struct cli *cli = sink->cli;
    const struct secrets_request how = {
        .server = &cli->server,
        .is_import = sink->source != NULL,
        .overwrites = arg_on(cli, sink->source != NULL ? "replace" : "into-namesakes"),
        .forces_links = arg_on(cli, "force")};

    return secrets_send(&how, base, account, secrets, is_dry_run, err);
}

static const char *result_of(const struct secrets_sink *sink, unsigned outcome) {
    const bool is_dry_run = sink->base.is_dry_run;

    switch (outcome) {
    case RESTORE_RECREATED:
        if (sink->source != NULL) {
            return is_dry_run ? "to import" : "imported";
        }
        return is_dry_run ? "to recreate" : "recreated";
    case RESTORE_CHANGED:
        return is_dry_run ? "to change" : "changed";
    case RESTORE_LEFT:
        return "skipped";
    case SECRETS_FAILED:
        return "failed";
    default:
        return restore_outcome_name(outcome);
    }
}

static void add_versions(struct text_table *table, const json_t *side) {
    if (member_int(side, "versions") == 0) {
        text_table_add(table, "-");
    } else {
        text_table_add(table, "%" PRId64 ": %s", member_int(side, "versions"),
                       member_text(side, "labels"));
    }
}

static void then_cell(struct text_table *table, const json_t *row) {
    add_versions(table, member_get(row, "then"));
}

static void now_cell(struct text_table *table, const json_t *row) {
    add_versions(table, member_get(row, "now"));
}

/* An import may have thousands of secrets, so its table lists only the secrets that have a note. A
 * dry run also lists the secrets that would change. */
static void report(struct restore_sink *base, const struct restore_row *row, bool has_failed) {
    struct secrets_sink *sink = (struct secrets_sink *)base;
    const unsigned outcome = has_failed ? SECRETS_FAILED : row->outcome;
    AUTO(json_text_release) json_t *object = members_of(&restore_row_json, row);

    sink->outcomes[outcome]++;
    if (!sink->cli->is_json) {
        member_set_text(object, "outcome", result_of(sink, outcome));
    } else if (has_failed) {
        member_set_text(object, "outcome", restore_outcome_name(RESTORE_REFUSED));
    }
    if (sink->cli->is_json || sink->source == NULL || row->note[0] != '\0' ||
        (base->is_dry_run && outcome != RESTORE_UNCHANGED)) {
        pager_add(sink->cli, &sink->pager, object);
    }
    sink->total++;
    if (!sink->cli->is_json) {
        progress_show("secrets", sink->total, sink->source != NULL ? sink->source->n_expected : 0);
    }
}

static const struct column *const import_columns =
    COLUMNS(COL("NAME", "name"), COL("RESULT", "outcome"), COL("NOTE", "note"));
static const struct column *const restore_columns =
    COLUMNS(COL("ACCOUNT", "account"), COL("NAME", "name"), COL("RESULT", "outcome"),
            COL_BY("THEN", then_cell), COL_BY("NOW", now_cell), COL("NOTE", "note"));

void secrets_sink_begin(struct secrets_sink *sink, struct cli *cli, const struct source *source,
                        const atomic_bool *is_cancelled) {
    *sink = (struct secrets_sink){
        .base = {.send = send_secrets,
                 .report = report,
                 .is_dry_run = arg_on(cli, "dry-run"),
                 .is_cancelled = is_cancelled},
        .cli = cli,
        .source = source,
        .pager = {.list = "secrets", .columns = source != NULL ? import_columns : restore_columns}};
    out_list(cli, "secrets");
}

void secrets_sink_end(struct secrets_sink *sink) {
    const unsigned order[] = {RESTORE_RECREATED, RESTORE_CHANGED, RESTORE_UNCHANGED,
                              RESTORE_REFUSED,
                              sink->source != NULL ? SECRETS_FAILED : RESTORE_LEFT};
    const uint64_t *outcomes = sink->outcomes;
    struct cli *cli = sink->cli;

    pager_end(cli, &sink->pager);
    out_end(cli);
    for (size_t i = 0; !cli->is_json && i < ARRAY_LEN(order); i++) {
        print(stdout, "%" PRIu64 " %s", outcomes[order[i]], result_of(sink, order[i]));
        print(stdout, i + 1 < ARRAY_LEN(order) ? ", " : "\n");
    }
    if (cli->server.is_unclear) {
        print(stderr, "redoubt: a request was repeated because its response was lost. Secrets that "
                      "are reported as unchanged may have been changed by the first attempt.\n");
    }
    if (sink->base.is_dry_run && outcomes[RESTORE_RECREATED] + outcomes[RESTORE_CHANGED] > 0) {
        cli->status = EXIT_FINDINGS;
    } else if (outcomes[RESTORE_REFUSED] + outcomes[SECRETS_FAILED] > 0) {
        cli->status = EXIT_FAILURE;
    }
}
