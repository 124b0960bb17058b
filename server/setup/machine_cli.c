/* `redoubt machine enrol`, `status`, `renew` and `credentials`: the commands on the machine. */
#include "base/child.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/text_file.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/pki/pki_issue.h"
#include "model/json_guard.h"
#include "net/aws/machine_renewal.h"
#include "server/command/command.h"
#include "server/setup/machine_invitation.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* The first key is kept in this file until its certificate is stored, so that the same line can be
 * pasted again if the response is lost. */
#define PENDING_KEY_FILE "enrolling.key"
#define AGENT_SOCKET     "redoubt-agent.socket"
#define AGENT_SERVICE    "redoubt-agent.service"

enum {
    INPUT_MAX = 4 * MACHINE_INVITATION_LINE,
    SYSTEMCTL_MS = 60 * 1000,
    /* The machine's own region may learn of the invitation a moment after the home region. */
    FIRST_SESSION_TRIES = 20,
    FIRST_SESSION_PAUSE_MS = 200,
};

static const char *folder_of(const struct cli *cli) {
    return machine_folder(arg_text(cli, "dir"));
}

/* Call enrolment_fini afterwards, even after an error. */
static enum errc read_identity(const struct cli *cli, struct enrolment *ret, struct err *err) {
    const enum errc code = enrolment_read(folder_of(cli), ret, err);

    return code == OK ? enrolment_read_key(ret, err) : code;
}

static enum errc try_session(const struct enrolment *enrolment, struct err *err) {
    AUTO(aws_key_fini) struct aws_key key = {.id = ""};
    const struct machine_route route = machine_route_of(enrolment, NULL);

    return machine_session_get(enrolment, &route, &key, err);
}

/* --- machine enrol --- */

static enum errc read_invitation(struct machine_invitation *ret, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    const bool is_typed = isatty(STDIN_FILENO) == 1;

    if (is_typed) {
        print(stderr, "Paste the invitation: ");
    }
    const enum errc code = is_typed ? text_line_read("-", INPUT_MAX, &text, err)
                                    : text_file_read("-", INPUT_MAX, &text, err);

    if (code != OK) {
        return code;
    }
    text_plain(&text);
    return machine_invitation_read((const char *)text.data, ret, err);
}

/* Root reads any file, and a file that it replaces keeps its owner. In a folder that another user
 * can change, that user could therefore choose the machine's key, or be given it. */
static enum errc check_folder(const char *folder, struct err *err) {
    struct stat status;

    if (stat(folder, &status) != 0) {
        return err_set(err, ERR_IO, "cannot read %s: %s", folder, strerrordesc_np(errno));
    }
    if (geteuid() != 0 || (status.st_uid == 0 && (status.st_mode & (S_IWGRP | S_IWOTH)) == 0)) {
        return OK;
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "another user can change the files in %s, and could obtain the machine's key. "
                   "Run the command as that user, or choose a folder that only root can write to",
                   folder);
}

/* Other users may read the endpoints and the authorities, to use them with their own credentials.
 */
static enum errc make_folder(const char *folder, struct err *err) {
    if (mkdir(folder, 0755) == 0) {
        return folder_sync_of(folder, err);
    }
    return errno == EEXIST
               ? check_folder(folder, err)
               : err_set(err, ERR_IO,
                         "cannot create %s: %s. Run the command as root, or choose a folder with "
                         "--dir",
                         folder, strerrordesc_np(errno));
}

static bool shares_endpoint(const struct enrolment *enrolment, const struct endpoints *endpoints) {
    for (size_t i = 0; i < endpoints->n; i++) {
        if (enrolment_find_endpoint(enrolment, endpoints->all[i].url, NULL) != ENDPOINTS_MAX) {
            return true;
        }
    }
    return false;
}

/* A new invitation for the same machine replaces its identity, which was revoked for that. A
 * namesake in another deployment is not the same machine. */
static enum errc check_replacement(const struct cli *cli,
                                   const struct machine_invitation *invitation, struct err *err) {
    AUTO(enrolment_fini) struct enrolment former;
    struct machine_name name;

    CHECK(machine_arn_read(invitation->arn, &name));
    if (enrolment_read(folder_of(cli), &former, NULL) != OK || arg_on(cli, "replace") ||
        (strcmp(former.name.account, name.account) == 0 &&
         strcasecmp(former.name.name, name.name) == 0 &&
         shares_endpoint(&former, &invitation->endpoints))) {
        return OK;
    }
    return err_set(err, ERR_RESOURCE_EXISTS,
                   "this machine is enrolled as %s at %s already. To give up that identity, add "
                   "--replace. To have both, choose another folder with --dir",
                   former.name.name, former.endpoints->all[0].url);
}

static enum errc find_first_key(const char *path, struct secret *ret, struct err *err) {
    AUTO(buf_fini) struct buf der;
    struct stat status;

    buf_init(&der, PKI_PUBLIC_KEY_MAX);
    if (lstat(path, &status) == 0 && (!S_ISREG(status.st_mode) || status.st_uid != geteuid())) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s was not written by this user, so somebody else may know the key. Delete "
                       "that file, and run the command again",
                       path);
    }
    if (key_file_read(path, KEY_FILE_PRIVATE, MACHINE_FILE_MAX, ret, NULL) == OK &&
        pki_public_key_write(ret, &der, NULL) == OK) {
        return OK;
    }
    secret_fini(ret);
    const enum errc code = pki_private_key_new(ret, err);

    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, ret->data, ret->len, err) : code;
}

static enum errc request_certificate(struct machine_invitation *invitation,
                                     const struct secret *key, json_t **ret, struct err *err) {
    const struct http_tls tls = {.authorities = invitation->authorities};
    const struct machine_route route = {.endpoints = &invitation->endpoints, .tls = &tls};
    json_t *request = machine_key_request(invitation->arn, key);
    struct err why;

    if (request != NULL) {
        member_set(request, "ticket", machine_blob(invitation->ticket, sizeof(invitation->ticket)));
    }
    const enum errc code = machine_post(&route, "/machines/enrol", request, ret, &why);

    if (code == ERR_UNAVAILABLE) {
        return err_set(err, code,
                       "cannot enrol: %.800s. Correct that, then paste the same line again",
                       why.message);
    }
    return code == OK ? OK : err_set(err, code, "%s", why.message);
}

/* The caller has the folder's lock. */
static enum errc install_identity(const char *folder, struct machine_invitation *invitation,
                                  struct err *err) {
    AUTO(secret_fini) struct secret key = {NULL, 0};
    AUTO(json_text_release) json_t *response = NULL;
    char pending[PATH_MAX];
    enum errc code = folder_path(pending, folder, PENDING_KEY_FILE, NULL, err);
    const bool is_resumed = code == OK && access(pending, F_OK) == 0;

    code = code == OK ? find_first_key(pending, &key, err) : code;
    code = code == OK ? request_certificate(invitation, &key, &response, err) : code;
    if (code == OK) {
        code = machine_authorities_write(folder, &invitation->authorities, err);
    }
    if (code == OK) {
        code =
            machine_settings_write(&(struct enrolment){.folder = folder,
                                                       .arn = invitation->arn,
                                                       .role_arn = member_text(response, "roleArn"),
                                                       .endpoints = &invitation->endpoints,
                                                       .follows_nodes = invitation->follows_nodes},
                                   err);
    }
    char unreported[PATH_MAX];

    code = code == OK ? folder_path(unreported, folder, MACHINE_UNREPORTED_FILE, NULL, err) : code;
    if (code == OK) {
        (void)unlink(unreported); /* it may have the identity of an earlier enrolment */
        code = machine_identity_write(folder, member_text(response, "certificate"), &key, err);
    }
    if (code == OK || (code == ERR_ACCESS_DENIED && !is_resumed)) {
        (void)unlink(pending);
    }
    return code;
}

static enum errc check_first_session(const struct enrolment *enrolment, struct err *err) {
    struct err why;
    enum errc code = try_session(enrolment, &why);

    for (unsigned i = 1; code == ERR_ACCESS_DENIED && i < FIRST_SESSION_TRIES; i++) {
        pause_for(FIRST_SESSION_PAUSE_MS, NULL);
        code = try_session(enrolment, &why);
    }
    return code == OK ? OK
                      : err_set(err, code,
                                "the machine is enrolled, but has no credentials yet. Correct "
                                "this, and check with `redoubt machine status`: %.800s",
                                why.message);
}

static enum errc systemctl(const char *verb, struct err *err) {
    const struct child_run run = {
        .path = "/bin/systemctl",
        .arguments = (const char *const[]){verb, AGENT_SOCKET, AGENT_SERVICE, NULL},
        .timeout_ms = SYSTEMCTL_MS,
        .is_part_of_server = true};
    struct err why;

    return child_run(&run, NULL, &why) == OK
               ? OK
               : err_set(err, why.code,
                         "the machine is enrolled, but `systemctl %s " AGENT_SOCKET
                         " " AGENT_SERVICE "` failed: %.200s. See `journalctl -u redoubt-agent`",
                         SHELL(verb), why.message);
}

static json_t *describe(const struct enrolment *enrolment) {
    const struct pki_certificate *certificate = enrolment_certificate(enrolment);
    json_t *status = MEMBERS("name", enrolment->name.name, "arn", enrolment->arn, "role_arn",
                             enrolment->role_arn, "serial", certificate->serial_hex);

    member_set(status, "renewal_due_ms", json_integer(enrolment_due_ms(enrolment)));
    member_set(status, "expires_ms", json_integer(certificate->not_after_ms));
    return status;
}

static void print_if_json(struct cli *cli, const struct enrolment *enrolment) {
    AUTO(json_text_release) json_t *status = describe(enrolment);

    if (cli->is_json) {
        out_json(cli, status);
    }
}

/* The agent uses only the default folder. A running agent is restarted, because it has the
 * endpoints and credentials of the former identity. */
static enum errc start_agent(const struct cli *cli, struct err *err) {
    if (!arg_on(cli, "start") || strcmp(folder_of(cli), MACHINE_FOLDER) != 0 ||
        access("/run/systemd/system", F_OK) != 0 ||
        access("/lib/systemd/system/" AGENT_SOCKET, F_OK) != 0) {
        print(cli_notes(cli),
              "Commands renew the certificate when they use it. If they run rarely, also "
              "run this every hour: redoubt machine renew --if-due\n");
        return OK;
    }
    enum errc code = systemctl("enable", err);

    code = code == OK ? systemctl("restart", err) : code;
    if (code == OK) {
        print(cli_notes(cli),
              "Started redoubt-agent, which serves secrets to systemd and renews the "
              "certificate.\n");
    }
    return code;
}

static enum errc enrol(const struct cli *cli, struct err *err) {
    AUTO(machine_invitation_release)
    struct machine_invitation *invitation = machine_invitation_new();
    int lock = -1;

    json_guard_setup();
    if (invitation == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    enum errc code = read_invitation(invitation, err);

    code = code == OK ? make_folder(folder_of(cli), err) : code;
    code = code == OK ? machine_folder_lock(folder_of(cli), true, &lock, err) : code;
    if (code != OK) {
        return code;
    }
    code = check_replacement(cli, invitation, err);
    code = code == OK ? install_identity(folder_of(cli), invitation, err) : code;
    (void)close(lock);
    return code;
}

static bool is_enrolled(struct cli *cli) {
    AUTO(enrolment_fini) struct enrolment enrolment;
    struct err ignored;
    const bool is_read = read_identity(cli, &enrolment, &ignored) == OK;

    if (is_read) {
        print(cli_notes(cli), "This machine is enrolled as %s already.\n", enrolment.name.name);
        print_if_json(cli, &enrolment);
    }
    return is_read;
}

static enum errc run_enrol(struct cli *cli, struct err *err) {
    if (arg_on(cli, "if-missing") && is_enrolled(cli)) {
        return OK;
    }
    const mode_t mask = umask(022);
    enum errc code = enrol(cli, err);

    (void)umask(mask);
    if (code != OK) {
        return code;
    }
    AUTO(enrolment_fini) struct enrolment enrolment;

    code = read_identity(cli, &enrolment, err);
    if (code == OK) {
        print(cli_notes(cli), "This machine is enrolled as %s, with the role %s.\n",
              enrolment.name.name, enrolment.role_arn);
        print_if_json(cli, &enrolment);
        code = start_agent(cli, err);
    }
    code = code == OK ? check_first_session(&enrolment, err) : code;
    for (unsigned i = 0; code == OK && i < FIRST_SESSION_TRIES &&
                         machine_catch_up(&enrolment, 0, NULL) == ERR_ACCESS_DENIED;
         i++) {
        pause_for(FIRST_SESSION_PAUSE_MS, NULL);
    }
    return code;
}

/* The error does not quote the argument, which may be the secret invitation. */
static enum errc check_enrol(struct cli *cli, struct err *err) {
    const char *folder = arg_text(cli, "dir");

    return arg_given(cli, "invitation") ||
                   (folder != NULL && strstr(folder, MACHINE_INVITATION_PREFIX) != NULL)
               ? cli_usage(cli, err,
                           "give the invitation on standard input: every user of the machine can "
                           "read a command line")
               : OK;
}

/* --- machine status --- */

/* Asks the endpoint for a session, and adds its row. Returns true if the machine got one. */
static bool check_endpoint(const struct enrolment *enrolment, size_t at, json_t *rows) {
    AUTO(aws_key_fini) struct aws_key key = {.id = ""};
    const struct endpoint *endpoint = &enrolment->endpoints->all[at];
    struct machine_route route = machine_route_of(enrolment, NULL);
    struct err why;

    enrolment->endpoints->current = at;
    route.once_ms = ENDPOINTS_ATTEMPT_MS;
    const bool works = machine_session_get(enrolment, &route, &key, &why) == OK;
    json_t *row = MEMBERS("region", endpoint->region, "url", endpoint->url, "result",
                          works ? "ok" : why.message);

    member_set(row, "ok", json_boolean(works));
    CHECK(json_array_append_new(rows, row) == 0);
    return works;
}

static enum errc run_status(struct cli *cli, struct err *err) {
    AUTO(enrolment_fini) struct enrolment enrolment;
    const enum errc code = read_identity(cli, &enrolment, err);
    char due[ISO_TIME], expires[ISO_TIME];
    size_t n_working = 0;

    if (code != OK) {
        return code;
    }
    AUTO(json_text_release) json_t *status = describe(&enrolment);

    member_set(status, "endpoints", json_array());
    for (size_t i = 0; i < enrolment.endpoints->n; i++) {
        n_working += check_endpoint(&enrolment, i, member_get(status, "endpoints")) ? 1 : 0;
    }
    cli->status = n_working < enrolment.endpoints->n ? EXIT_FINDINGS : cli->status;
    if (cli->is_json) {
        out_json(cli, status);
        return OK;
    }
    iso_time(member_int(status, "renewal_due_ms"), due);
    iso_time(member_int(status, "expires_ms"), expires);
    print(stdout, "Machine:      %s\nRole:         %s\nRenewal due:  %s\nValid until:  %s\n\n",
          enrolment.arn, enrolment.role_arn, due, expires);
    out_table(cli, cli->command->columns, member_get(status, "endpoints"));
    return OK;
}

/* --- machine renew and credentials --- */

static enum errc run_renew(struct cli *cli, struct err *err) {
    AUTO(enrolment_fini) struct enrolment enrolment;
    enum errc code = read_identity(cli, &enrolment, err);
    char expires[ISO_TIME];

    if (code != OK) {
        return code;
    }
    if (arg_on(cli, "if-due") && world_wall_ms(world_system()) < enrolment_due_ms(&enrolment)) {
        (void)machine_catch_up(&enrolment, 0, NULL);
        print_if_json(cli, &enrolment);
        return OK;
    }
    code = machine_renew(&enrolment, err);
    if (code == OK) {
        print_if_json(cli, &enrolment);
        iso_time(enrolment_certificate(&enrolment)->not_after_ms, expires);
        print(cli_notes(cli), "%s has a new key, and a certificate that is valid until %s.\n",
              enrolment.name.name, expires);
    }
    return code;
}

static enum errc run_credentials(struct cli *cli, struct err *err) {
    AUTO(aws_key_fini) struct aws_key key = {.id = ""};
    const struct credential_options anywhere = {.endpoint = NULL};
    const enum errc code = machine_credentials_get(folder_of(cli), &anywhere, NULL, &key, err);
    char expires[ISO_TIME];

    if (code != OK) {
        return code;
    }
    iso_time(key.expires_ms, expires);
    AUTO(json_text_release)
    json_t *document =
        json_pack("{si ss ss ss# ss#}", "Version", 1, "AccessKeyId", key.id, "Expiration", expires,
                  "SecretAccessKey", (const char *)key.secret.data, (int)key.secret.len,
                  "SessionToken", (const char *)key.token.data, (int)key.token.len);

    if (document == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    out_json(cli, document);
    return OK;
}

#define OPT_DIR                                                                                    \
    OPT(ARG_FOLDER, "dir", "FOLDER",                                                               \
        "The machine's folder (default: $" MACHINE_FOLDER_VARIABLE " or " MACHINE_FOLDER ")")

const struct command machine_commands[] = {
    {.words = "machine enrol",
     .summary = "Enrol this machine from an invitation",
     .description = "Reads the line that `redoubt machine invite` printed from standard input. "
                    "With systemd and the Debian package, it also starts redoubt-agent.",
     .args = ARGS(
         OPT_DIR, OPT_SWITCH("replace", "Give up the identity that this machine has", .group = 1),
         OPT_SWITCH("if-missing", "Succeed if this machine is enrolled already", .group = 1),
         OPT_SWITCH("start", "Do not start redoubt-agent", .initial = "yes"), OPT_JSON,
         OPERAND(ARG_TEXT, "invitation", "INVITATION", "", IS_OPTIONAL, IS_REPEATED, IS_HIDDEN)),
     .example = "< invitation.txt",
     .check = check_enrol,
     .run = run_enrol},
    {.words = "machine status",
     .summary = "Show this machine's identity, and test it at every endpoint",
     .description = "Exits with 3 if an endpoint gives the machine no credentials.",
     .args = ARGS(OPT_DIR, OPT_JSON),
     .example = "--json",
     .run = run_status,
     .columns = COLUMNS(COL("REGION", "region"), COL("ENDPOINT", "url"), COL("RESULT", "result"))},
    {.words = "machine renew",
     .summary = "Replace this machine's key and certificate",
     .args = ARGS(OPT_DIR,
                  OPT_SWITCH("if-due", "Only if a third of the certificate's lifetime has passed"),
                  OPT_JSON),
     .example = "--if-due",
     .run = run_renew},
    {.words = "machine credentials",
     .summary = "Print this machine's temporary credentials, for credential_process",
     .args = ARGS(OPT_DIR),
     .example = "--dir /var/lib/redoubt-machine",
     .run = run_credentials},
    {0}};
