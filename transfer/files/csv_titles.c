#include "transfer/files/csv_titles.h"

#include "transfer/files/csv_rows.h"

#include <string.h>
#include <strings.h>

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The column titles that are recognized for each role, in order of precedence. Add a new title only
 * at the end of a list in `more_words`. In any other position it could change which column is
 * chosen for a file that users already import. */
static const char *const *const basic_words[CSV_ROLES] = {
    [CSV_NAME] = WORDS("name", "title", "secretname", "secretid", "key", "id", "variable",
                       "account", "item", "entry"),
    [CSV_VALUE] = WORDS("value", "secretvalue", "secretstring"),
    [CSV_DESCRIPTION] = WORDS("description", "comment", "comments", "notes", "note"),
    [CSV_TAGS] = WORDS("tags", "labels"),
    [CSV_PASSWORD] = WORDS("password", "loginpassword", "pwd", "passwordvalue", "pass", "passwort",
                           "kennwort", "motdepasse", "contrase\xc3\xb1\x61", "senha", "wachtwoord"),
    [CSV_USER] = WORDS("username", "loginusername", "loginname", "login", "user", "userid",
                       "usernamevalue", "benutzername", "benutzer", "identifiant", "usuario"),
    [CSV_EMAIL] = WORDS("email", "emailaddress"),
    [CSV_URL] = WORDS("url", "loginuri", "website", "websiteaddress", "loginurls", "loginurl",
                      "urls", "uri", "originurl", "siteurl", "secreturl", "passwordurl", "hostname",
                      "host", "domain", "site", "webseite", "internetseite"),
    [CSV_GROUP] =
        WORDS("group", "grouping", "folder", "foldername", "!groupname", "collections", "vault",
              "category", "chambername", "passwordgroups", "gruppe", "ordner", "environment"),
    [CSV_TYPE] = WORDS("!type", "type", "entrytype"),
};

static const char *const *const more_words[CSV_ROLES] = {
    [CSV_NAME] =
        WORDS("label", "nickname", "displayname", "entryname", "itemname", "accountname",
              "passwordname", "sitename", "secretkey", "keyname", "variablename", "service",
              "titel", "titre", "nom", "nombre", "nome", "naam", "t\xc3\xadtulo", "konto"),
    [CSV_VALUE] = WORDS("wert", "valeur", "valor"),
};

bool csv_title_is(const char *title, const char *word) {
    for (; *title != '\0'; title++) {
        if (strchr(" \t\r\n-_", *title) != NULL) {
            continue;
        }
        if (strncasecmp(title, word, 1) != 0) {
            return false;
        }
        word++;
    }
    return *word == '\0';
}

static size_t find_words(const char *const *titles, size_t n, const char *const *words) {
    for (; words != NULL && *words != NULL; words++) {
        for (size_t column = 0; column < n; column++) {
            if (csv_title_is(titles[column], *words)) {
                return column;
            }
        }
    }
    return CSV_NO_COLUMN;
}

size_t csv_titles_find(const char *const *titles, size_t n, enum csv_role role,
                       enum csv_vocabulary vocabulary) {
    const size_t column = find_words(titles, n, basic_words[role]);

    return column == CSV_NO_COLUMN && vocabulary == CSV_ALL_TITLES
               ? find_words(titles, n, more_words[role])
               : column;
}

bool csv_title_has_role(const char *title, enum csv_role role) {
    return csv_titles_find(&title, 1, role, CSV_ALL_TITLES) == 0;
}
