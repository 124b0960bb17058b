/* `redoubt manual`: the man pages and the Markdown reference of the commands. */
#include "base/iso_time.h"
#include "base/shell.h"
#include "base/world.h"
#include "server/command/help.h"
#include "server/commands.h"
#include "server/config/reference.h"
#include "server/roff.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { PAGE_MAX = 1024 * 1024, TEXT_MAX = 1024 };

struct item {
    const char *name, *text;
};

static const char conventions[] =
    "Options and operands may come in any order. An option's value follows a space or `=`. A "
    "switch "
    "may be followed by `yes` or `no`. A duration is written as `90` (seconds), `15m`, `1h` or "
    "`30d`. "
    "A command that takes `--endpoint` and is given no server uses the endpoint of the AWS CLI's "
    "settings, or else the default configuration file.\n";

static const struct item environment[] = {
    {"`REDOUBT_CONFIG`", "The configuration file, if `--config` is left out."},
    {"`REDOUBT_ERROR_FORMAT`",
     "With the value `json`, a command reports a failure as one line of JSON on standard error: "
     "the `reason`, and a `cure` if another command removes the cause."},
    {"`AWS_ENDPOINT_URL`",
     "The server to ask, if a command takes `--endpoint` and names no server."},
    {"`AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`, `AWS_SESSION_TOKEN`, `AWS_PROFILE`",
     "The credentials that sign requests to an endpoint."},
    {"`AWS_CA_BUNDLE`", "The authorities that an endpoint's certificate is checked against."},
    {"`HTTPS_PROXY`, `HTTP_PROXY`, `NO_PROXY`",
     "The proxy of a command, also in lower case. Loopback addresses are called directly. The "
     "server uses the proxy of its section `[outbound]`."},
};

static const struct item statuses[] = {
    {"`0`", "Success."},
    {"`1`", "Failure. Standard error has the cause."},
    {"`2`", "The command line is wrong."},
    {"`3`",
     "The command worked and found a problem or a pending change, where its description says so."},
    {"`75`", "Under systemd only: the server could not start, and another attempt may succeed."},
};

static const struct item signals[] = {
    {"`SIGHUP`", "Reload the configuration, the credentials file and the certificates, and reopen "
                 "the audit file; see `redoubt.conf`(5)."},
    {"`SIGTERM`, `SIGINT`", "Finish the requests that are under way, and stop."},
};

static void put_items(struct buf *out, const char *heading, const struct item *items, size_t n) {
    roff_heading(out, heading);
    for (size_t i = 0; i < n; i++) {
        roff_item(out, items[i].name, items[i].text);
    }
}

/* ---- redoubt(1) ---- */

static void put_overview(struct buf *out, const char *date) {
    roff_begin(out, "redoubt", 1, date, "Self-hosted secret server for several regions");
    roff_heading(out, "Synopsis");
    roff_synopsis(out, "help", "[COMMAND]");
    roff_synopsis(out, "", "COMMAND [ARGUMENTS]");
    roff_heading(out, "Description");
    roff_paragraphs(
        out,
        "Redoubt stores secrets and serves them through the API of AWS Secrets Manager, so the AWS "
        "CLI and SDKs work with it. Each region is a group of nodes with its own data and keys. "
        "Secrets replicate between regions asynchronously.\n\n"
        "The program `redoubt` is both the server and the administrator's tool. Every command "
        "takes `--help`.\n");
    roff_heading(out, "Arguments");
    roff_paragraphs(out, conventions);
    roff_heading(out, "Commands");
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        char tag[TEXT_MAX], text[TEXT_MAX];
        (void)snprintf(tag, sizeof(tag), "`redoubt-%s`(1)", family->word);
        (void)snprintf(text, sizeof(text), "%s.", family_summary(family));
        roff_item(out, tag, text);
    }
    put_items(out, "Environment", environment, ARRAY_LEN(environment));
    roff_heading(out, "Files");
    roff_item(out, "`/etc/redoubt/redoubt.conf`", "The node's configuration file.");
    put_items(out, "Exit status", statuses, ARRAY_LEN(statuses));
    roff_heading(out, "See also");
    roff_paragraphs(out,
                    "`redoubt.conf`(5)\n\nThe full manual is in the folder docs, which packages "
                    "install in /usr/share/doc/redoubt.\n");
}

/* ---- redoubt-WORD(1) ---- */

static void put_command(struct buf *out, const struct command *command) {
    char form[HELP_TEXT], tag[HELP_TEXT + 2], text[HELP_TEXT];
    AUTO(buf_fini) struct buf page;

    buf_init(&page, PAGE_MAX);
    buf_printf(&page, "%s.\n%s\n", command->summary,
               command->description != NULL ? command->description : "");
    help_examples(&page, command, "    ");
    buf_append_u8(&page, '\0');
    out->failed |= page.failed;
    (void)snprintf(text, sizeof(text), "redoubt %s", command->words);
    roff_subheading(out, text);
    roff_paragraphs(out, page.failed ? "" : (const char *)page.data);
    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        if (arg_is_listed(command, arg)) {
            (void)snprintf(tag, sizeof(tag), "`%s`", help_arg_form(arg, form));
            roff_item(out, tag, help_arg_text(arg, text));
        }
    }
}

static void put_commands(struct buf *out, const struct command_family *family, const char *name,
                         const char *date) {
    const char *first = family->word;
    char synopsis[HELP_TEXT];

    roff_begin(out, name, 1, date, family_summary(family));
    roff_heading(out, "Synopsis");
    for (const struct command *at = NULL; (at = command_next(first, at)) != NULL;) {
        roff_synopsis(out, at->words, help_synopsis(at, synopsis));
    }
    roff_heading(out, "Description");
    for (const struct command *at = NULL; (at = command_next(first, at)) != NULL;) {
        put_command(out, at);
    }
    if (strcmp(first, "server") == 0) {
        put_items(out, "Signals", signals, ARRAY_LEN(signals));
    }
    roff_heading(out, "See also");
    roff_text(out, "`redoubt`(1), `redoubt.conf`(5)");
}

/* ---- redoubt.conf(5) ---- */

static void put_setting(struct buf *out, const struct setting *setting) {
    char tag[TEXT_MAX], text[TEXT_MAX];
    struct reference_row row;

    reference_describe(setting, &row);
    (void)snprintf(tag, sizeof(tag), "`%s` = %s", setting->key, row.values);
    roff_item(out, tag, setting->sentence);
    if (row.initial[0] != '\0') {
        (void)snprintf(text, sizeof(text), "Default: `%s`. Reload: %s.", row.initial, row.reload);
    } else {
        (void)snprintf(text, sizeof(text), "%s. Reload: %s.",
                       setting_is_required(setting) ? "Required" : "Optional", row.reload);
    }
    buf_append_str(out, ".br\n");
    roff_text(out, text);
}

static void put_configuration(struct buf *out, const char *date) {
    const char *section = "";

    roff_begin(out, "redoubt.conf", 5, date, "Configuration file of a Redoubt node");
    for (const struct reference_chapter *at = reference_chapters; at->title != NULL; at++) {
        roff_heading(out, at->title);
        roff_paragraphs(out, at->text);
    }
    roff_heading(out, "Settings");
    for (size_t i = 0; i < settings_len; i++) {
        if (strcmp(section, settings_table[i].section) != 0) {
            section = settings_table[i].section;
            buf_printf(out, ".SS [%s]\n", section);
        }
        put_setting(out, &settings_table[i]);
    }
    buf_append_str(out, ".SS [peers]\n");
    roff_paragraphs(out, reference_peers);
    roff_heading(out, "See also");
    roff_text(out, "`redoubt`(1), `redoubt-config`(1), `redoubt-server`(1)");
}

/* ---- docs/commands.md ---- */

static void put_markdown_command(struct buf *out, const struct command *command) {
    char synopsis[HELP_TEXT], form[HELP_TEXT], text[HELP_TEXT];
    const char *before = "\n";

    (void)help_synopsis(command, synopsis);
    buf_printf(out, "\n### redoubt %s\n\n    redoubt %s%s%s\n\n%s.\n", command->words,
               command->words, synopsis[0] != '\0' ? " " : "", SHELL_QUOTED(synopsis),
               command->summary);
    if (command->description != NULL) {
        buf_printf(out, "%s\n", command->description);
    }
    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        if (!arg->is_hidden && arg->group != GROUP_SERVER && !arg_has_default_config(arg)) {
            buf_printf(out, "%s* `%s`: %s\n", before, help_arg_form(arg, form),
                       help_arg_text(arg, text));
            before = "";
        }
    }
    buf_append_str(out, "\nExample:\n\n");
    help_examples(out, command, "    ");
}

static void put_markdown(struct buf *out) {
    char form[HELP_TEXT], text[HELP_TEXT];

    buf_printf(
        out,
        "# Commands\n\n`redoubt manual --markdown` prints this page.\n\n%s\n"
        "Commands that ask a running server take `--config` or `--endpoint`. The other options of "
        "this list go with `--endpoint`, unless the command gives the name another meaning.\n\n",
        conventions);
    for (const struct arg *arg = ARGS(OPT_SERVER); arg->name != NULL; arg++) {
        buf_printf(out, "* `%s`: %s\n", help_arg_form(arg, form), help_arg_text(arg, text));
    }
    buf_append_str(out, "\n| exit status | meaning |\n|---|---|\n");
    for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
        buf_printf(out, "| %s | %s |\n", statuses[i].name, statuses[i].text);
    }
    buf_append_str(out, "\n| command | purpose |\n|---|---|\n");
    for (const struct command_family *at = NULL; (at = family_next(at)) != NULL;) {
        buf_printf(out, "| [%s](#%s) | %s |\n", at->word, at->word, family_summary(at));
    }
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        buf_printf(out, "\n## %s\n", family->word);
        for (const struct command *at = NULL; (at = command_next(family->word, at)) != NULL;) {
            put_markdown_command(out, at);
        }
    }
}

/* ---- Files ---- */

/* Creates the folders above `path`, like mkdir -p. A failure shows when the file is opened. */
static void make_folders(char *path) {
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0755);
        *slash = '/';
    }
}

/* Writes `page` to its file, and empties it. */
static enum errc save(const char *folder, const char *name, int section, struct buf *page,
                      struct err *err) {
    char path[PATH_MAX];
    bool is_written;
    FILE *file;

    if (page->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (snprintf(path, sizeof(path), "%s/man%d/%s.%d", folder, section, name, section) >=
        PATH_MAX) {
        return err_set(err, ERR_IO, "--out: the path is too long");
    }
    make_folders(path);
    file = fopen(path, "we");
    is_written = file != NULL && fwrite(page->data, 1, page->len, file) == page->len;
    if ((file != NULL && fclose(file) != 0) || !is_written) {
        return err_set(err, ERR_IO, "cannot write %s: %s", path, strerror(errno));
    }
    buf_reset(page);
    return OK;
}

static enum errc read_date(char out[ISO_TIME], struct err *err) {
    enum { DIGITS_MAX = 11 };
    const char *epoch = getenv("SOURCE_DATE_EPOCH");
    int64_t ms = world_wall_ms(world_system());

    if (epoch != NULL && epoch[0] != '\0') {
        if (epoch[strspn(epoch, "0123456789")] != '\0' || strlen(epoch) > DIGITS_MAX) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "SOURCE_DATE_EPOCH must be seconds since 1970");
        }
        ms = strtoll(epoch, NULL, 10) * 1000;
    }
    iso_time(ms, out);
    out[strcspn(out, "T")] = '\0';
    return OK;
}

static enum errc write_pages(const char *folder, const char *date, struct buf *page,
                             struct err *err) {
    enum errc code;

    put_overview(page, date);
    code = save(folder, "redoubt", 1, page, err);
    for (const struct command_family *family = NULL;
         code == OK && (family = family_next(family)) != NULL;) {
        char name[64];
        (void)snprintf(name, sizeof(name), "redoubt-%s", family->word);
        put_commands(page, family, name, date);
        code = save(folder, name, 1, page, err);
    }
    if (code != OK) {
        return code;
    }
    put_configuration(page, date);
    return save(folder, "redoubt.conf", 5, page, err);
}

static enum errc write_manual(struct cli *cli, struct err *err) {
    const char *folder = arg_text(cli, "out");
    AUTO(buf_fini) struct buf page;
    char date[ISO_TIME];

    buf_init(&page, PAGE_MAX);
    if (folder == NULL) {
        put_markdown(&page);
        return out_page(cli, &page, err);
    }
    if (folder[0] == '\0') {
        return cli_usage(cli, err, "--out must name a folder");
    }
    (void)umask(022); /* everybody may read the pages */
    return read_date(date, err) == OK ? write_pages(folder, date, &page, err) : err->code;
}

const struct command manual_commands[] = {
    {.words = "manual",
     .summary = "Write the man pages, or print the reference of all commands",
     .args = ARGS(OPT(ARG_FOLDER, "out", "DIR", "Write the man pages into DIR/man1 and DIR/man5",
                      IS_REQUIRED, .group = 1),
                  OPT_SWITCH("markdown", "Print the reference as Markdown", .group = 1)),
     .example = "--out /usr/local/share/man",
     .run = write_manual},
    {0},
};
