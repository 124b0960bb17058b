#include "server/config/reference.h"

#include <inttypes.h>
#include <string.h>

const struct reference_chapter reference_chapters[] = {
    {"Syntax",
     "Each node has one configuration file, usually `/etc/redoubt/redoubt.conf`. It consists of "
     "sections with settings:\n\n"
     "    [node]\n"
     "    region = us-east-1\n"
     "    data = \"/var/lib/redoubt/data\"  ; a comment\n\n"
     "A setting is `key = value` or `key = \"value\"`. A comment begins with `;` or `#` and a "
     "blank. Put a value that contains these characters in quotes. Relative paths start at the "
     "file's folder. Files saved on Windows work too: CRLF, a byte order mark, UTF-16.\n\n"
     "An unknown setting, a repeated setting and a value out of range are errors. This command "
     "prints a file with every setting, its default and its meaning:\n\n"
     "    redoubt config example\n"},
    {"Checking a file",
     "    redoubt config check --config redoubt.conf\n\nThe check reads the file and the files "
     "that it names, as the server does at startup. It reports each problem with its setting and "
     "cause. The exit status is 1 if there is an error. Warnings, such as a certificate that "
     "expires within 30 days, leave the status at 0.\n\nThe check writes no file and listens "
     "nowhere, so you can run it beside a running server. If root runs it, the check switches to "
     "the user who owns the data folder and finds the files that this user cannot read. It runs a "
     "root key program, but does not log in to a PKCS#11 token.\n\nThe backup target must be "
     "usable. A folder must be mounted and writable. In a bucket, the check writes, reads and "
     "removes a small object. It runs outside systemd's sandbox, so it does not notice a missing "
     "`ReadWritePaths=`. A server starts even if its target is unusable; `--offline` skips the "
     "check of the target.\n\nThe check does not open the store and calls no other node or "
     "webhook. It cannot tell whether a port is free or whether the root key is this region's.\n"},
    {"Reloading",
     "On SIGHUP, which `systemctl reload redoubt` sends, the server reads its configuration file, "
     "its credentials file and its certificates again. It also reopens the audit file. Connections "
     "stay open. Reload each node separately.\n\n"
     "Each setting below says whether a reload applies it. \"Path only\" means that a reload "
     "applies a new path, but adding or removing the setting needs a restart. \"Shared\" means "
     "that "
     "`redoubt config set` can also store it for many nodes (docs/settings.md). The log names each "
     "setting "
     "that differs from the running value, with `server.setting_changed` or "
     "`server.setting_needs_restart`, and ends with `server.reloaded`.\n\n"
     "If the configuration file, the credentials file or a certificate at a new path has an error, "
     "the server keeps all its settings and access keys. It logs `server.reload_problem` for each "
     "error, then `server.reload_refused`. Renewed certificates at the old paths are still "
     "loaded. If only the backups, the audit sinks, the identity providers or the metrics cannot "
     "take their new settings, that part keeps its old ones and logs `server.setting_refused`.\n\n"
     "After about 1000 changes of the access keys, of a path or of a part's settings, further such "
     "changes need a restart. "
     "Systemd copies the files of `LoadCredential=` when the service starts. A change to such a "
     "file needs a restart.\n"},
    {"The log",
     "The server logs to standard error, one line for each event. With `log_format = json` each "
     "line is a JSON object:\n\n"
     "    {\"time\":\"2026-01-31T12:00:00.000Z\",\"level\":\"info\",\n"
     "     \"origin\":\"us-east-1\",\"event\":\"server.reloaded\",\n"
     "     \"changed\":1,\"need_restart\":0}\n\n"
     "The keys `time`, `level`, `origin` and `event` are in every line. An event's own field with "
     "one of these names gets `_` appended. Texts are cut after 256 bytes and then end with `...`. "
     "If a field does not fit the line, it is dropped and the line has `\"truncated\":true`.\n"},
    {NULL, NULL},
};

const char reference_peers[] =
    "This section lists other regions that the node knows without `redoubt region add`. The key is "
    "a region's name. The value is the address of its peer listener, or the addresses of several "
    "of "
    "its nodes, separated by commas:\n\n"
    "    [peers]\n"
    "    us-west-2 = 192.0.2.7:7500,192.0.2.8:7500\n\n"
    "A line for the node's own region is ignored, so all regions can share one list. A value that "
    "begins with `aws:` names a region of AWS Secrets Manager (docs/moving.md). `redoubt join` "
    "appends `/generation=N` for a site that has replaced a lost one. A change needs a restart.\n";

void reference_describe(const struct setting *setting, struct reference_row *ret) {
    static const char *const reloads[] = {[CHANGE_RESTART] = "no",
                                          [CHANGE_RELOAD] = "yes",
                                          [CHANGE_MOVE] = "path only",
                                          [CHANGE_SHARED] = "yes, shared"};

    *ret = (struct reference_row){.reload = reloads[setting->change]};
    if (setting->initial == NULL) {
        (void)snprintf(ret->initial, sizeof(ret->initial), "%" PRId64, setting->usual);
        (void)snprintf(ret->values, sizeof(ret->values), "%" PRId64 " to %" PRId64 "%s%s",
                       setting->least, setting->most, setting->unit[0] != '\0' ? " " : "",
                       setting->unit);
        return;
    }
    if (!setting_is_optional(setting)) {
        (void)snprintf(ret->initial, sizeof(ret->initial), "%s", setting->initial);
    }
    (void)snprintf(ret->values, sizeof(ret->values), "%s", setting->type->values);
}

/* Turns "docs/NAME.md" into a link, and escapes the characters in `escaped` with a backslash. */
static void put_markdown(FILE *out, const char *text, const char *escaped) {
    static const char folder[] = "docs/";

    while (*text != '\0') {
        if (strncmp(text, folder, strlen(folder)) == 0) {
            const char *page = text + strlen(folder);
            const int len = (int)strcspn(page, ") ");
            (void)fprintf(out, "[%.*s](%.*s)", len, page, len, page);
            text = page + len;
        } else {
            (void)fprintf(out, "%s%c", strchr(escaped, *text) != NULL ? "\\" : "", *text);
            text++;
        }
    }
}

static void put_row(FILE *out, const struct setting *setting) {
    struct reference_row row;

    reference_describe(setting, &row);
    (void)fprintf(out, "| `%s` | ", setting->key);
    if (row.initial[0] != '\0') {
        (void)fprintf(out, "`%s`", row.initial);
    } else {
        (void)fputs(setting_is_required(setting) ? "must be set" : "none", out);
    }
    (void)fprintf(out, " | %s | %s | ", row.values, row.reload);
    put_markdown(out, setting->sentence, "*|<[");
    (void)fputs(" |\n", out);
}

void reference_print_markdown(FILE *out) {
    const char *section = "";

    (void)fputs("# Configuration\n\n"
                "<!-- Generated by `redoubt config reference` from server/config/conf.def and "
                "reference.c. -->\n",
                out);
    for (const struct reference_chapter *at = reference_chapters; at->title != NULL; at++) {
        (void)fprintf(out, "\n## %s\n\n", at->title);
        put_markdown(out, at->text, "");
    }
    (void)fputs("\n## Settings\n\n[limits.md](reference/limits.md) explains how quotas and request "
                "rates count.\n",
                out);
    for (size_t i = 0; i < settings_len; i++) {
        if (strcmp(section, settings_table[i].section) != 0) {
            section = settings_table[i].section;
            (void)fprintf(out,
                          "\n### [%s]\n\n| setting | default | values | reload | meaning |\n"
                          "|---|---|---|---|---|\n",
                          section);
        }
        put_row(out, &settings_table[i]);
    }
    (void)fputs("\n### [peers]\n\n", out);
    put_markdown(out, reference_peers, "");
}
