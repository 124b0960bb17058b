#include "server/cli/identity_client.h"

#include "api/shared_settings.h"
#include "base/print.h"
#include "server/cli/group_plan.h"

#include <string.h>

/* The document is sent inside a JSON string, so leave room for the escape characters. */
enum { DOCUMENT_MAX = LIMIT_IDENTITY_DOCUMENT * 7 / 8 };

/* An account can span several pages, but each user, group, role or policy is on one page. */
static enum errc merge_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    return json_object_update_recursive(pager->arg, member_get(page, "document.accounts")) == 0
               ? OK
               : err_set(err, ERR_MALFORMED, "the server's response contains no accounts");
}

enum errc identities_export(struct cli *cli, const char *account, const char *entry,
                            json_t *accounts, struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("account", account, "secret", entry);
    struct pager pager = {.operation = "ExportIdentities",
                          .request = request,
                          .is_silent = true,
                          .on_page = merge_page,
                          .arg = accounts};

    if (arg_on(cli, "all")) {
        member_set(request, "roles_anywhere", json_true());
    }
    return pager_run(cli, &pager, err);
}

enum errc identities_send(struct cli *cli, const char *operation, const char *how,
                          const char *account, const json_t *document, json_t **ret,
                          struct err *err) {
    AUTO(json_text_release) json_t *request = MEMBERS("how", how, "account", account);
    AUTO(buf_fini) struct buf text;
    enum errc code;

    buf_init(&text, DOCUMENT_MAX);
    if (!json_text_write(&text, document, JSON_COMPACT | JSON_ENCODE_ANY)) {
        return text.failed
                   ? err_set(err, ERR_LIMIT_EXCEEDED, "the document is too large for one request")
                   : err_set(err, ERR_INVALID_PARAMETER, "an argument is not valid UTF-8");
    }
    member_set(request, "document", json_stringn((const char *)text.data, text.len));
    code = server_call(&cli->server, operation, request, ret, err);
    if (strcmp(cli->server.refusal, "too_many") == 0) {
        return ERR_LIMIT_EXCEEDED;
    }
    return strcmp(cli->server.refusal, "not_found") == 0 ? ERR_RESOURCE_NOT_FOUND : code;
}

void identities_print_changes(struct cli *cli, const json_t *response) {
    const json_t *changes = member_get(response, "changes"), *change, *member;
    const char *heading = "";
    size_t i, j;

    if (cli->is_json) {
        out_json(cli, response);
        return;
    }
    json_array_foreach(changes, i, change) {
        const char *next =
            member_text(change, member_get(change, "scope") != NULL ? "scope" : "account");

        if (strcmp(next, heading) != 0) {
            heading = next;
            print(stdout, "%s\n", strcmp(heading, SETTINGS_OF_ALL) == 0 ? "all regions" : heading);
        }
        if (member_get(change, "command") != NULL) {
            group_plan_print(stdout, member_get(change, "command"));
            continue;
        }
        print(stdout, "  %s %s %s", member_text(change, "change"), member_text(change, "kind"),
              member_text(change, "name"));
        if (member_get(change, "value") != NULL) {
            print(stdout, " = %s", member_text(change, "value"));
        }
        if (member_get(change, "former") != NULL) {
            print(stdout, " (was %s)", member_text(change, "former"));
        }
        json_array_foreach(member_get(change, "members"), j, member) {
            print(stdout, "%s %s", j == 0 ? ":" : ",", json_string_value(member));
        }
        print(stdout, "\n");
    }
    if (json_array_size(changes) == 0) {
        print(stdout, "nothing changes\n");
    }
}
