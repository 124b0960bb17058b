#include "server/cli/console_cli.h"

#include "base/print.h"
#include "base/wipe.h"
#include "server/command/command.h"
#include "server/command/node_url.h"
#include "server/command/server_place.h"

#include <string.h>

enum { URL_MAX = 2048 };

enum errc console_link_ask(struct server *server, const char *url, char *out, size_t size,
                           struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(server, "CreateConsoleLink", NULL, &response, err);
    const char *link = member_text(response, "link");
    size_t len = strlen(url);

    while (len > 0 && url[len - 1] == '/') {
        len--;
    }
    if (code == OK && (link[0] == '\0' || snprintf(out, size, "%.*s/console/#link=%s", (int)len,
                                                   url, link) >= (int)size)) {
        return err_set(err, ERR_MALFORMED, "the server's response has no usable link");
    }
    return code;
}

static enum errc print_link(struct cli *cli, struct err *err) {
    const char *endpoint = cli->server.endpoint;
    char url[URL_MAX], link[URL_MAX];
    const bool is_public =
        endpoint == NULL && node_url_public(cli->server.config, url, sizeof(url));
    const bool has_host =
        endpoint != NULL || is_public || node_url_find(cli->server.config, url, sizeof(url));
    struct server_access own;
    const enum errc code =
        console_link_ask(&cli->server, endpoint != NULL ? endpoint : url, link, sizeof(link), err);
    if (code == OK && cli->is_json) {
        out_text(cli, "url", link);
    } else if (code == OK) {
        print(stdout, "%s\n", link);
        print(stderr, "The link signs you in once, within five minutes.\n");
    }
    if (code == OK && is_public && !cli->is_json && server_place_access(cli->server.config, &own)) {
        print(stderr, "If the balancer is down, begin the link with %s instead.\n", own.url);
    }
    if (code == OK && !has_host) {
        print(stderr, "A browser will warn about this link, because the API's certificate has no "
                      "known name of this node. Set [api] url to the URL that leads to it.\n");
    }
    wipe(link, sizeof(link));
    return code;
}

const struct command console_commands[] = {
    {.words = "console",
     .works_anywhere = true,
     .summary = "Print a link that signs you in to the web console once",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "--endpoint https://secrets.example.com",
     .run = print_link},
    {0},
};
