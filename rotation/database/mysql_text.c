#include "rotation/database/mysql_text.h"

#include <string.h>
#include <strings.h>

/* A token is a word, a quoted string or a punctuation character. */
struct token {
    const char *at;
    size_t len;
};

static bool is_word_character(char c) {
    return c == '_' || c == '$' || (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') ||
           (c >= 'a' && c <= 'z') || (unsigned char)c >= 0x80;
}

/* A quote inside is escaped by doubling it. A backslash escapes too, except within backticks. */
static size_t quoted_len(const char *text) {
    const char quote = text[0];
    size_t at = 1;

    while (text[at] != '\0') {
        if (text[at] == '\\' && quote != '`' && text[at + 1] != '\0') {
            at += 2;
        } else if (text[at] != quote) {
            at++;
        } else if (text[at + 1] == quote) {
            at += 2;
        } else {
            return at + 1;
        }
    }
    return at;
}

/* Returns false at the end of the text. */
static bool next_token(const char **text, struct token *ret) {
    const char *at = *text + strspn(*text, " \t\r\n");
    size_t len = 0;

    if (*at == '\0') {
        return false;
    }
    if (strchr("'\"`", *at) != NULL) {
        len = quoted_len(at);
    } else {
        while (is_word_character(at[len])) {
            len++;
        }
        len += len == 0 ? 1 : 0;
    }
    *ret = (struct token){at, len};
    *text = at + len;
    return true;
}

static bool token_is(const struct token *token, const char *word) {
    return strlen(word) == token->len && strncasecmp(token->at, word, token->len) == 0;
}

/* Returns whether the token equals `name` once its quotes are removed. */
static bool token_names(const struct token *token, const char *name) {
    const char quote = token->at[0];
    size_t at = 1;

    if (strchr("'\"`", quote) == NULL || token->len < 2) {
        return strlen(name) == token->len && strncmp(token->at, name, token->len) == 0;
    }
    while (at < token->len - 1) {
        at += token->at[at] == quote || (token->at[at] == '\\' && quote != '`') ? 1 : 0;
        if (*name == '\0' || token->at[at++] != *name++) {
            return false;
        }
    }
    return *name == '\0';
}

/* If the text begins with user@host, advances past it and returns true. */
static bool skip_account(const char **text, const char *user, const char *host) {
    const char *at = *text;
    struct token token;

    if (!next_token(&at, &token) || !token_names(&token, user) || !next_token(&at, &token) ||
        !token_is(&token, "@") || !next_token(&at, &token) || !token_names(&token, host)) {
        return false;
    }
    *text = at;
    return true;
}

bool mysql_grant_for(const char *grant, const char *user, const char *host, const char *account,
                     struct buf *out) {
    const char *at = grant;
    const char *end;
    struct token token;

    while (next_token(&at, &token)) {
        end = at;
        if ((!token_is(&token, "TO") && !token_is(&token, "FROM") && !token_is(&token, "FOR")) ||
            !skip_account(&end, user, host)) {
            continue;
        }
        buf_append(out, grant, (size_t)(at - grant));
        buf_append_str(out, " ");
        buf_append_str(out, account);
        while (next_token(&end, &token)) {
            if (token_is(&token, "WITH") && next_token(&end, &token)) {
                buf_append_str(out, token_is(&token, "GRANT") ? " WITH GRANT OPTION" : "");
                buf_append_str(out, token_is(&token, "ADMIN") ? " WITH ADMIN OPTION" : "");
            }
        }
        return true;
    }
    return false;
}

static bool tokens_are_equal(const struct token *a, const struct token *b) {
    return a->len == b->len && memcmp(a->at, b->at, a->len) == 0;
}

/* `list` points just after an opening parenthesis. */
static bool list_has(const char *list, const struct token *wanted) {
    struct token token;

    while (next_token(&list, &token) && !token_is(&token, ")")) {
        if (tokens_are_equal(&token, wanted)) {
            return true;
        }
    }
    return false;
}

bool mysql_grant_is_same(const char *a, const char *b) {
    const char *columns = NULL; /* the column list of `b`, while inside parentheses */
    struct token of_a;
    struct token of_b;

    if (strlen(a) != strlen(b)) {
        return false;
    }
    while (next_token(&a, &of_a)) {
        if (!next_token(&b, &of_b)) {
            return false;
        }
        columns = token_is(&of_a, ")") || token_is(&of_b, ")") ? NULL : columns;
        if (!tokens_are_equal(&of_a, &of_b) && (columns == NULL || !list_has(columns, &of_a))) {
            return false;
        }
        columns = token_is(&of_a, "(") ? b : columns;
    }
    return !next_token(&b, &of_b);
}

/* Finds the first occurrence of either word. */
static const char *find_word(const char *text, const char *one, const char *other) {
    struct token token;

    while (next_token(&text, &token)) {
        if (token_is(&token, one) || token_is(&token, other)) {
            return token.at;
        }
    }
    return NULL;
}

void mysql_grant_undo(const char *grant, const char *account, struct buf *out) {
    const char *on = find_word(grant, "ON", "ON");
    const char *to = find_word(grant, "TO", "FROM");
    const char *rights = grant;
    struct token verb;

    if (!next_token(&rights, &verb)) {
        return;
    }
    if (token_is(&verb, "SET")) {
        buf_printf(out, "SET DEFAULT ROLE NONE FOR %s", account);
    } else if (token_is(&verb, "REVOKE") && on != NULL) {
        buf_printf(out, "REVOKE%.*sON *.* FROM %s", (int)(on - rights), rights, account);
    } else if (token_is(&verb, "GRANT") && to != NULL) {
        if (on != NULL && on < to && find_word(to, "WITH", "WITH") != NULL &&
            find_word(grant, "PROXY", "ON") == on) {
            buf_printf(out, "REVOKE GRANT OPTION %.*sFROM %s", (int)(to - on), on, account);
            buf_append(out, "", 1);
        }
        buf_printf(out, "REVOKE%.*sFROM %s", (int)(to - rights), rights, account);
    } else {
        return;
    }
    buf_append(out, "", 1);
}

enum method_kind { NATIVE, ED25519, UNHASHED, OTHER };

struct method {
    enum method_kind kind;
    struct token plugin;
    size_t len; /* length of the text from the plugin's name through its USING clause */
};

static enum method_kind kind_of(const struct token *plugin) {
    static const char *const unhashed[] = {"mysql_old_password", "parsec", "caching_sha2_password",
                                           "sha256_password"};

    for (size_t i = 0; i < ARRAY_LEN(unhashed); i++) {
        if (token_is(plugin, unhashed[i])) {
            return UNHASHED;
        }
    }
    if (token_is(plugin, "mysql_native_password")) {
        return NATIVE;
    }
    return token_is(plugin, "ed25519") ? ED25519 : OTHER;
}

/* Returns the text after the word IDENTIFIED, or "". */
static const char *after_identified(const char *create) {
    const char *word = find_word(create, "IDENTIFIED", "IDENTIFIED");

    return word != NULL ? word + strlen("IDENTIFIED") : "";
}

/* Parses the next authentication method after IDENTIFIED. The text has one of the forms
 * `BY PASSWORD '*...'` or `VIA plugin USING '...' OR plugin ...`. */
static bool next_method(const char **text, struct method *ret) {
    static const char native[] = "mysql_native_password";
    struct token token;
    const char *end;

    if (!next_token(text, &token)) {
        return false;
    }
    if (token_is(&token, "BY")) {
        *ret = (struct method){.kind = NATIVE, .plugin = {native, sizeof(native) - 1}};
        *text = "";
        return true;
    }
    if ((!token_is(&token, "VIA") && !token_is(&token, "OR")) || !next_token(text, &ret->plugin)) {
        return false;
    }
    end = *text;
    if (next_token(&end, &token) && token_is(&token, "USING") && next_token(&end, &token)) {
        *text = end;
    }
    ret->kind = kind_of(&ret->plugin);
    ret->len = (size_t)(*text - ret->plugin.at);
    return true;
}

void mysql_methods_read(const char *create, struct mysql_methods *ret) {
    unsigned *const counts[] = {&ret->native, &ret->ed25519, &ret->unhashed, &ret->others};
    const char *at = after_identified(create);
    struct method method;

    *ret = (struct mysql_methods){0};
    while (next_method(&at, &method)) {
        ++*counts[method.kind];
    }
}

void mysql_methods_write(const char *create, const struct mysql_passwords *passwords,
                         struct buf *out) {
    const char *const by_kind[] = {passwords->native, passwords->ed25519, passwords->unhashed};
    const char *at = after_identified(create);
    const char *before = " IDENTIFIED VIA";
    bool is_written[OTHER] = {false};
    struct method method;

    while (next_method(&at, &method)) {
        if (method.kind == OTHER) {
            buf_printf(out, "%s %.*s", before, (int)method.len, method.plugin.at);
        } else if (!is_written[method.kind]) {
            buf_printf(out, "%s %.*s USING %s", before, (int)method.plugin.len, method.plugin.at,
                       by_kind[method.kind]);
            is_written[method.kind] = true;
        }
        before = " OR";
    }
    if (!is_written[NATIVE] && !is_written[ED25519] && !is_written[UNHASHED]) {
        buf_printf(out, "%s mysql_native_password USING %s", before, passwords->native);
    }
}

void mysql_plugin_write(const char *create, struct buf *out) {
    const char *at = after_identified(create);
    struct token token;

    buf_append_str(out, " IDENTIFIED");
    if (next_token(&at, &token) && token_is(&token, "WITH") && next_token(&at, &token)) {
        buf_printf(out, " WITH %.*s", (int)token.len, token.at);
    }
}

/* Returns true for MySQL's `WITH 'plugin'`. Any other WITH introduces the resource limits. */
static bool is_plugin_with(const struct token *token, const char *rest) {
    struct token next;

    return token_is(token, "WITH") && next_token(&rest, &next) && !is_word_character(next.at[0]);
}

void mysql_part(const char *create, const char *first, const char *second, struct buf *out) {
    static const char *const heads[] = {"REQUIRE", "PASSWORD",          "ACCOUNT",
                                        "COMMENT", "ATTRIBUTE",         "FAILED_LOGIN_ATTEMPTS",
                                        "WITH",    "PASSWORD_LOCK_TIME"};
    const char *from = NULL;
    const char *end;
    struct token token, other;
    bool is_next = false;

    while (!is_next && next_token(&create, &token)) {
        end = create;
        if (from == NULL) {
            if (token_is(&token, first) && !is_plugin_with(&token, create) &&
                (second == NULL || (next_token(&end, &other) && token_is(&other, second)))) {
                from = token.at;
                create = end;
            }
            continue;
        }
        for (size_t i = 0; i < ARRAY_LEN(heads); i++) {
            is_next = is_next || token_is(&token, heads[i]);
        }
    }
    if (from != NULL) {
        size_t len = is_next ? (size_t)(token.at - from) : strlen(from);
        while (from[len - 1] == ' ') {
            len--;
        }
        buf_append_str(out, " ");
        buf_append(out, from, len);
    }
}
