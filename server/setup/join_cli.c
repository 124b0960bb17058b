/* `redoubt join`: sets this machine up from an invitation. */
#include "api/invitations.h"
#include "base/print.h"
#include "base/text_file.h"
#include "crypto/key_file.h"
#include "server/node/join.h"
#include "server/setup/install.h"
#include "server/setup/invitation.h"

#include <stdio.h>
#include <unistd.h>

/* An invitation can be fetched only once. The encrypted setup is kept in this file until the node
 * is installed, so that the same line can be pasted again after a failure. */
#define KEPT      "invitation"
#define AUTHORITY "invitation.crt"

enum { CALL_MS = 10 * 1000 };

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
    (void)unlink(ca); /* An interrupted attempt may have left the file. */
    code = join_fetch_ca(call.address, call.region, invitation->fingerprint, ca, err);
    code = code == OK ? join_call_run(&call, err) : code;
    (void)unlink(ca);
    if (code == OK && call.status >= 500) {
        struct err why;
        (void)join_refusal(&call, &why);
        code = err_set(err, ERR_UNAVAILABLE,
                       "the inviting node cannot hand out the invitation now: %s Paste the same "
                       "line again when `redoubt status` on that node shows no problem",
                       why.message);
    }
    if (code == OK && (call.status != 200 ||
                       !invitation_open(invitation, call.answer.data, call.answer.len, ret))) {
        code = err_set(err, ERR_ACCESS_DENIED,
                       "%s does not have this invitation: it was used, has expired or was revoked. "
                       "Upgrading that node from 0.2.0 also cancels its invitations. Run `redoubt "
                       "invite` on that node again",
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
                        const struct cli *cli, struct err *err) {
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
    code = install_node(site, setup, cli, &why);
    if (code != OK) {
        return err_set(err, code, "%.400s. Correct that, then paste the same line again",
                       why.message);
    }
    (void)unlink(site_path(site, KEPT, kept));
    return OK;
}

/* The error does not quote the argument, which may be the secret invitation. */
static enum errc check_join(struct cli *cli, struct err *err) {
    bool has_invitation = arg_given(cli, "invitation");

    for (size_t i = 0; i < ARGS_MAX; i++) {
        const char *text = cli->values[i].text;
        has_invitation =
            has_invitation || (text != NULL && strstr(text, INVITATION_PREFIX) != NULL);
    }
    return has_invitation ? cli_usage(cli, err,
                                      "give the invitation on standard input: every user of the "
                                      "machine can read a command line")
                          : install_check(cli, err);
}

/* A repeated command may have no invitation, because `invite --if-missing` prints none. */
static bool has_joined(struct site *site, const struct cli *cli) {
    char kept[PATH_MAX];
    struct err ignored;

    if (!arg_on(cli, "if-missing")) {
        return false;
    }
    const bool is_done =
        site_open(site, arg_text(cli, "dir"), arg_text(cli, "data"), &ignored) == OK &&
        install_is_done(site, cli) && access(site_path(site, KEPT, kept), F_OK) != 0;

    site_close(site, true);
    return is_done;
}

static enum errc run_join(struct cli *cli, struct err *err) {
    static struct site site;
    struct invitation invitation;
    struct setup setup;

    if (has_joined(&site, cli)) {
        return install_confirm(&site, NULL, cli, err);
    }
    enum errc code = read_invitation(&invitation, err);

    setup_init(&setup);
    code = code == OK ? site_open(&site, arg_text(cli, "dir"), arg_text(cli, "data"), err) : code;
    code = code == OK ? set_up(&site, &invitation, &setup, cli, err) : code;
    wipe(&invitation, sizeof(invitation));
    site_close(&site, code == OK);
    const bool is_replacement = setup_find(&setup, SETUP_FACT, "replaces") != NULL;

    if (code == OK && setup_find(&setup, SETUP_FACT, "token") == NULL &&
        !setup_is_of_witness(&setup)) {
        print(cli_notes(cli),
              "Region %s is set up in %s. Keep a copy of its " SETUP_ROOT_KEY
              " elsewhere: without it the region's secrets are lost.\n",
              setup_find(&setup, SETUP_FACT, "region"), site.folder);
    }
    /* An isolated region has an account of its own, and can be in no group. A replacement is a
     * member of the lost site's groups already. */
    if (code == OK && setup_find(&setup, SETUP_FACT, "token") == NULL && !is_replacement &&
        setup_find(&setup, SETUP_FACT, "account") == NULL) {
        print(cli_notes(cli),
              "To use it against the loss of a site, run in the region that has the "
              "secrets: redoubt protect\n");
    }
    code = code == OK ? install_start(&site, &setup, cli, err) : code;
    setup_fini(&setup);
    return code;
}

const struct command join_commands[] = {
    {.words = "join",
     .summary = "Set up this machine from an invitation",
     .description = "Reads the line that `redoubt invite` printed from standard input.",
     .args = ARGS(INSTALL_OPTIONS, OPERAND(ARG_TEXT, "invitation", "INVITATION", "", IS_OPTIONAL,
                                           IS_REPEATED, IS_HIDDEN)),
     .example = "< invitation.txt",
     .check = check_join,
     .run = run_join},
    {0}};
