/* `redoubt login` and `logout`. They use the protocol, the profile setting and the cache of `aws
 * login`, so that each tool can use the other's login. */
#include "base/bytes.h"
#include "base/print.h"
#include "base/text_file.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "net/aws/aws_config_edit.h"
#include "net/aws/login_session.h"
#include "net/listening.h"
#include "server/app/app_args.h"
#include "server/app/login_callback.h"
#include "server/cli/client_env.h"
#include "server/cli/typed.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CLIENT_ID "arn:aws:signin:::devtools/"

enum {
    URL_MAX = AWS_PROFILE_URL + 64,
    ADDRESS_MAX = 4 * URL_MAX,
    VERIFIER_BYTES = 32,
    PASTED_MAX = 2 * LOGIN_CODE_TEXT,
    REDEEM_MS = 25 * 1000,
    BACKLOG = 16,
};

struct login {
    const char *client_id;
    char endpoint[AWS_PROFILE_URL], redirect_uri[URL_MAX];
    char state[UUID_TEXT], verifier[2 * VERIFIER_BYTES + 1], code[LOGIN_CODE_TEXT];
    char session[LOGIN_SESSION_ARN];
    json_t *cached; /* owned */
};

static void login_fini(struct login *login) {
    json_decref(login->cached);
    wipe(login, sizeof(*login));
}

/* --- the approval --- */

static void append_parameter(struct buf *out, const char *name, const char *value) {
    buf_printf(out, "&%s=", name);
    for (; *value != '\0'; value++) {
        if (strchr("-._~", *value) != NULL || (*value >= 'a' && *value <= 'z') ||
            (*value >= 'A' && *value <= 'Z') || (*value >= '0' && *value <= '9')) {
            buf_append_u8(out, (uint8_t)*value);
        } else {
            buf_printf(out, "%%%02X", (unsigned)(uint8_t)*value);
        }
    }
}

/* Chooses the state and the PKCE verifier (RFC 7636), and writes the address for the browser. */
static enum errc write_address(struct login *login, struct buf *out, struct err *err) {
    uint8_t random[VERIFIER_BYTES], challenge[DIGEST_SIZE];

    world_uuid(world_system(), login->state);
    world_random(world_system(), random, sizeof(random));
    hex_encode(random, sizeof(random), login->verifier);
    wipe(random, sizeof(random));
    digest_sha256(login->verifier, strlen(login->verifier), challenge);
    buf_printf(out, "%s/v1/authorize?response_type=code", login->endpoint);
    append_parameter(out, "client_id", login->client_id);
    append_parameter(out, "state", login->state);
    append_parameter(out, "redirect_uri", login->redirect_uri);
    buf_append_str(out, "&scope=openid&code_challenge_method=SHA-256&code_challenge=");
    base64url_encode(out, challenge, sizeof(challenge));
    buf_append_u8(out, '\0');
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

/* The browser may outlive this command, so it gets neither the terminal nor the command's pipes. */
static void open_browser(const char *address) {
    const bool has_screen =
        aws_variable("DISPLAY") != NULL || aws_variable("WAYLAND_DISPLAY") != NULL;
    const char *script =
        aws_variable("BROWSER") != NULL ? "exec ${BROWSER%%:*} \"$1\"" : "exec xdg-open \"$1\"";

    if ((has_screen || aws_variable("BROWSER") != NULL) && fork() == 0) {
        const int null = open("/dev/null", O_RDWR);

        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
            (void)dup2(null, fd);
        }
        (void)setsid();
        (void)signal(SIGPIPE, SIG_DFL);
        (void)execl("/bin/sh", "sh", "-c", script, "sh", address, (char *)NULL);
        _exit(EXIT_FAILURE);
    }
}

static enum errc approve_locally(struct login *login, struct buf *address, struct err *err) {
    struct listening listening;
    enum errc code = listening_open("127.0.0.1", 0, BACKLOG, &listening, err);

    if (code != OK) {
        return code;
    }
    login->client_id = CLIENT_ID "same-device";
    (void)snprintf(login->redirect_uri, URL_MAX, "http://127.0.0.1:%u" LOGIN_CALLBACK_PATH,
                   listening.port);
    code = write_address(login, address, err);
    if (code == OK) {
        print(
            stderr,
            "Approve the login in a browser on this machine. Without one, use --remote.\n\n%s\n\n",
            (const char *)address->data);
        open_browser((const char *)address->data);
        code = login_callback_wait(listening.fds[0], login->state, login->code, err);
    }
    for (size_t i = 0; i < listening.n; i++) {
        (void)close(listening.fds[i]);
    }
    return code;
}

static enum errc approve_remotely(struct login *login, struct buf *address, struct err *err) {
    AUTO(secret_fini) struct secret pasted = {NULL, 0};
    struct err why;
    enum errc code;

    login->client_id = CLIENT_ID "cross-device";
    (void)snprintf(login->redirect_uri, URL_MAX, "%s/v1/sessions/confirmation", login->endpoint);
    code = write_address(login, address, err);
    if (code != OK) {
        return code;
    }
    print(stderr, "Open this address on any device, and approve the login.\n\n%s\n\n",
          (const char *)address->data);
    code = isatty(STDIN_FILENO) != 0
               ? typed_line("Paste the code that the page shows (it stays hidden)", PASTED_MAX,
                            &pasted, &why)
               : text_line_read("-", PASTED_MAX, &pasted, &why);
    code = code == OK ? login_callback_decode(&pasted, login->state, login->code, &why) : code;
    return code == OK ? OK : err_set(err, code, "%.600s. Run the command again", why.message);
}

/* --- login --- */

static enum errc note_endpoint(void *arg, const struct endpoint *endpoint,
                               const struct http_call *call, struct err *err) {
    struct login *login = arg;

    memcpy(login->endpoint, endpoint->url, sizeof(login->endpoint));
    return OK;
}

/* A second use of a code ends the login, so the request is never repeated. */
static enum errc redeem(void *arg, const struct endpoint *endpoint, const struct http_call *call,
                        struct err *err) {
    struct login *login = arg;
    const struct login_code code = {.client_id = login->client_id,
                                    .code = login->code,
                                    .verifier = login->verifier,
                                    .redirect_uri = login->redirect_uri};
    struct http_call how = *call;
    struct err why;

    how.timeout_ms = REDEEM_MS;
    return login_redeem(&how, &code, &login->cached, login->session, &why) == OK
               ? OK
               : err_set(err, ERR_ACCESS_DENIED, "the login failed at %.300s: %.600s",
                         endpoint->url, why.message);
}

/* Other credentials in the profile would take precedence over the login. */
static enum errc check_profile(const struct aws_files *files, struct err *err) {
    static const char *const keys[] = {"aws_access_key_id",  "role_arn",
                                       "credential_process", "web_identity_token_file",
                                       "sso_account_id",     "sso_role_name"};
    struct aws_sections sections;

    (void)aws_sections_find(files, files->name, &sections);
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        if (aws_sections_get(&sections, keys[i]) != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "the profile %.200s has other credentials (%s). Log in with --profile "
                           "and a new name",
                           files->name, keys[i]);
        }
    }
    return aws_config_check(files->name, err);
}

/* Leaves out a value that the profile has already, so that a read-only config file works. */
static struct aws_setting setting_for(const struct aws_sections *sections, const char *key,
                                      const char *value, bool replaces) {
    const char *former = aws_sections_get(sections, key);
    const bool is_needed = value != NULL && value[0] != '\0' &&
                           (former == NULL || (replaces && strcmp(former, value) != 0));

    return (struct aws_setting){.key = key, .value = is_needed ? value : NULL};
}

/* The profile also gets the settings that came from options or that it lacks. The environment does
 * not count, because AWS's tools would send the login's tokens to AWS from any other shell. */
static enum errc save(const struct cli *cli, const struct aws_files *files,
                      const struct login *login, const struct app_client *client, struct err *err) {
    const struct app_origin origin = app_client_origin(client);
    struct aws_sections sections;
    char ca[PATH_MAX];

    (void)aws_sections_find(files, files->name, &sections);
    const struct aws_setting settings[] = {
        setting_for(&sections, "login_session", login->session, true),
        setting_for(&sections, "endpoint_url", login->endpoint, arg_given(cli, "endpoint")),
        setting_for(&sections, "region", origin.is_region_guessed ? NULL : origin.region,
                    arg_given(cli, "region")),
        setting_for(&sections, "ca_bundle",
                    arg_given(cli, "ca") ? realpath(arg_text(cli, "ca"), ca) : NULL, true)};
    const enum errc code = login_cache_write(login->session, login->cached, err);

    return code == OK ? aws_config_set(files, settings, ARRAY_LEN(settings), err) : code;
}

/* The SDK for Go ignores AWS_ENDPOINT_URL and the profile's endpoint when it refreshes a login. */
static void advise_signin_endpoint(const char *endpoint) {
    AUTO(buf_fini) struct buf line;

    buf_init(&line, CLIENT_ENV_MAX);
    client_env_export(&line, "AWS_ENDPOINT_URL_", "signin", endpoint);
    if (aws_variable("AWS_ENDPOINT_URL_SIGNIN") == NULL && !line.failed) {
        print(stderr,
              "OpenTofu, Terraform and other Go programs send the login's refreshes to AWS unless "
              "you set:\n    %.*s\n",
              (int)line.len - 1, (const char *)line.data);
    }
}

static void report_login(struct cli *cli, const char *profile, const char *session) {
    out_text(cli, "profile", profile);
    out_text(cli, "session", session);
    if (!cli->is_json) {
        print(cli->out, "Logged in as %s, in the profile %s.\n", session, profile);
    }
    if (arg_given(cli, "profile") && strcmp(profile, "default") != 0) {
        print(stderr, "To use the login, give --profile or set AWS_PROFILE.\n");
    }
    if (aws_variable("AWS_ACCESS_KEY_ID") != NULL) {
        print(stderr, "AWS_ACCESS_KEY_ID is set, and takes precedence over the login unless you "
                      "give --profile.\n");
    }
}

static enum errc read_files(const struct cli *cli, bool may_be_new, struct aws_files *ret,
                            struct err *err) {
    const struct aws_profile_choice choice = {.name = arg_text(cli, "profile"),
                                              .may_be_new = may_be_new};

    return aws_files_read(&choice, ret, err);
}

static enum errc run_login(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(login_fini) struct login login = {.cached = NULL};
    AUTO(aws_files_fini) struct aws_files files;
    AUTO(buf_fini) struct buf address;
    struct app_options options = app_options_of(cli);
    enum errc code = read_files(cli, true, &files, err);

    buf_init(&address, ADDRESS_MAX);
    options.may_be_new_profile = true;
    code = code == OK ? check_profile(&files, err) : code;
    code = code == OK ? app_client_new(&options, &client, err) : code;
    code = code == OK ? app_try(client, note_endpoint, &login, err) : code;
    if (code == OK) {
        code = (arg_on(cli, "remote") ? approve_remotely : approve_locally)(&login, &address, err);
    }
    code = code == OK ? app_try(client, redeem, &login, err) : code;
    code = code == OK ? save(cli, &files, &login, client, err) : code;
    if (code == OK) {
        report_login(cli, files.name, login.session);
        advise_signin_endpoint(login.endpoint);
    }
    return code;
}

/* --- logout --- */

static enum errc revoke_at(void *arg, const struct endpoint *endpoint, const struct http_call *call,
                           struct err *err) {
    return login_revoke(call, arg, err);
}

/* Returns ERR_RESOURCE_NOT_FOUND if there is no login, and ERR_EXPIRED_TOKEN if the server does not
 * know the login. */
static enum errc end_on_server(struct cli *cli, const char *session, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(json_text_release) json_t *login = NULL;
    enum errc code = login_cache_read(session, &login, err);

    code = code == OK ? app_client_open(cli, NULL, &client, err) : code;
    return code == OK ? app_try(client, revoke_at, login, err) : code;
}

static enum errc run_logout(struct cli *cli, struct err *err) {
    AUTO(aws_files_fini) struct aws_files files;
    const bool is_local = arg_on(cli, "local");
    struct aws_sections sections;
    const char *session;
    struct err why;
    enum errc ended, code = read_files(cli, false, &files, err);

    if (code != OK) {
        return code;
    }
    (void)aws_sections_find(&files, files.name, &sections);
    session = aws_sections_get(&sections, "login_session");
    ended = session == NULL ? ERR_RESOURCE_NOT_FOUND
            : is_local      ? OK
                            : end_on_server(cli, session, &why);
    if (ended == ERR_RESOURCE_NOT_FOUND) {
        print(cli_notes(cli), "The profile %s is not logged in.\n", files.name);
        out_member(cli, "was_logged_in", json_false());
        return OK;
    }
    if (ended != OK && ended != ERR_EXPIRED_TOKEN) {
        return err_set(err, ended,
                       "the login has not ended (%.1200s). Try again, or use --local to remove it "
                       "only from this machine",
                       why.message);
    }
    code = login_cache_remove(session, err);
    if (code == OK) {
        out_member(cli, "was_logged_in", json_true());
        out_text(cli, "session", session);
        out_member(cli, "ended_on_server", json_boolean(ended == OK && !is_local));
    }
    if (code == OK && ended == OK && !is_local) {
        print(cli_notes(cli), "Logged out %s. The login has ended on the server.\n", session);
    } else if (code == OK) {
        print(cli_notes(cli), "Removed the login of %s from this machine. %s\n", session,
              is_local ? "A copy of it works until it expires."
                       : "The server does not know it: it has ended already, or another server "
                         "issued it.");
        cli->status = is_local ? cli->status : EXIT_FINDINGS;
    }
    return code;
}

const struct command login_commands[] = {
    {.words = "login",
     .summary = "Get temporary credentials by signing in with a browser",
     .description =
         "You approve the login in the console. The command writes login_session to "
         "your AWS profile, so that this program, the AWS CLI and the SDKs use the login "
         "and refresh its credentials.",
     .args = ARGS(OPT_SWITCH("remote", "Use a browser on another device, and paste a code"),
                  OPT_APP_REMOTE, OPT_JSON),
     .example = "--endpoint https://secrets.example.com\n--remote --profile redoubt",
     .check = app_options_check,
     .run = run_login},
    {.words = "logout",
     .summary = "End your login on the server, and remove it from this machine",
     .args = ARGS(OPT_SWITCH("local", "Only remove the login from this machine"), OPT_APP_REMOTE,
                  OPT_JSON),
     .example = "--profile redoubt",
     .check = app_options_check,
     .run = run_logout},
    {0},
};
