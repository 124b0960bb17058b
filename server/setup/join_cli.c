/* `redoubt join`: this machine becomes what an invitation says. */
#include "server/setup/setup_cli.h"

#include "api/admin/invitation_endpoint.h"
#include "base/print.h"
#include "base/text_file.h"
#include "cluster/raft/join_client.h"
#include "crypto/key_file.h"
#include "server/cli/admin_client.h"
#include "server/node/join.h"
#include "server/setup/install.h"
#include "server/setup/invitation.h"

#include <stdio.h>
#include <unistd.h>

/* An invitation is handed out once. Its sealed bytes stay here until the node is set up, so that
 * the same line goes on after a failure. */
#define KEPT      "invitation"
#define AUTHORITY "invitation.crt"

enum { CALL_MS = 10 * 1000, REASON = 200 };

static enum errc read_invitation(struct invitation *ret, struct err *err) {
    struct secret line = {NULL, 0};
    enum errc code;

    if (isatty(STDIN_FILENO) == 1) {
        print(stderr, "Paste the invitation: ");
    }
    code = text_line_read("-", INVITATION_LINE, &line, err);
    code = code == OK ? invitation_read((const char *)line.data, ret, err) : code;
    secret_fini(&line);
    return code;
}

static bool open_kept(const struct site *site, const struct invitation *invitation,
                      struct setup *ret) {
    char path[PATH_MAX];
    struct secret sealed = {NULL, 0};
    const bool is_open = key_file_read_bytes(site_path(site, KEPT, path), KEY_FILE_PRIVATE,
                                             LIMIT_INVITATION, &sealed, NULL) == OK &&
                         invitation_open(invitation, sealed.data, sealed.len, ret);

    secret_fini(&sealed);
    return is_open;
}

static enum errc fetch(const struct site *site, const struct invitation *invitation,
                       struct setup *ret, struct err *err) {
    char ca[PATH_MAX], kept[PATH_MAX];
    uint8_t ticket[DIGEST_SIZE];
    struct join_call call = {.address = invitation->address,
                             .region = invitation->region,
                             .ca_path = site_path(site, AUTHORITY, ca),
                             .method = "POST",
                             .path = INVITATION_PATH,
                             .body = &(struct buf){.data = ticket, .len = sizeof(ticket)},
                             .timeout_ms = CALL_MS};
    enum errc code;

    invitation_ticket(invitation, ticket);
    (void)unlink(ca); /* of an attempt that was killed */
    code = join_fetch_ca(call.address, call.region, invitation->fingerprint, ca, err);
    code = code == OK ? join_call_run(&call, err) : code;
    (void)unlink(ca);
    if (code == OK && call.status >= 500) {
        char reason[REASON];
        admin_client_reason(&call.answer, reason, sizeof(reason));
        code = err_set(err, ERR_UNAVAILABLE,
                       "%s cannot hand out the invitation now: %s Paste the same line again when "
                       "`redoubt status` shows no problem there",
                       call.address, reason);
    }
    if (code == OK && (call.status != 200 ||
                       !invitation_open(invitation, call.answer.data, call.answer.len, ret))) {
        code = err_set(
            err, ERR_ACCESS_DENIED,
            "%s does not have this invitation: it was used, or it has ended, or it was revoked. An "
            "upgrade of that node from 0.2.0 ends it too. Run `redoubt invite` there again",
            call.address);
    }
    if (code == OK) {
        code = key_file_replace(site_path(site, KEPT, kept), KEY_FILE_PRIVATE, call.answer.data,
                                call.answer.len, err);
    }
    buf_fini(&call.answer);
    return code;
}

static enum errc set_up(struct site *site, const struct invitation *invitation, struct setup *setup,
                        const struct install_options *options, struct err *err) {
    char kept[PATH_MAX];
    struct err why;
    enum errc code = OK;

    site->is_resumed = open_kept(site, invitation, setup);
    if (!site->is_resumed) {
        code = site_check_new(site, err);
        code = code == OK ? fetch(site, invitation, setup, err) : code;
    }
    if (code != OK) {
        return code;
    }
    code = install_node(site, setup, options, &why);
    if (code != OK) {
        return err_set(err, code, "%.400s. Correct that, then paste the same line again",
                       why.message);
    }
    (void)unlink(site_path(site, KEPT, kept));
    return OK;
}

int join_cli(const char *name, int argc, char **argv) {
    static struct site site;
    struct install_options options = {.dir = NULL};
    const struct option_slot slots[] = {{"dir", &options.dir, OPTION_FREE},
                                        {"data", &options.data, OPTION_FREE},
                                        {"bind", &options.bind, OPTION_FREE},
                                        {"start", &options.start, OPTION_FREE}};
    struct invitation invitation;
    struct setup setup;
    struct err err;
    enum errc code;

    for (int i = 1; i < argc; i++) {
        if (strstr(argv[i], INVITATION_PREFIX) != NULL) { /* read_options would repeat it */
            print(stderr,
                  "redoubt: give the invitation on standard input: every user of the machine "
                  "can read a command line\n");
            return CLI_USAGE;
        }
    }
    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) || !install_options_read(&options)) {
        return CLI_USAGE;
    }
    setup_init(&setup);
    code = read_invitation(&invitation, &err);
    code = code == OK ? site_open(&site, options.dir, options.data, &err) : code;
    code = code == OK ? set_up(&site, &invitation, &setup, &options, &err) : code;
    wipe(&invitation, sizeof(invitation));
    site_close(&site, code == OK);
    if (code == OK && setup_find(&setup, SETUP_FACT, "token") == NULL) {
        print(stdout,
              "Region %s is set up in %s. Keep a copy of its " SETUP_ROOT_KEY
              " elsewhere: without it the region's secrets are lost.\n",
              setup_find(&setup, SETUP_FACT, "region"), site.folder);
    }
    code = code == OK ? install_start(&site, &setup, &options, &err) : code;
    setup_fini(&setup);
    return cli_end(code, &err);
}
