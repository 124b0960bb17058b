#include "api/iam/apply/identity_wire.h"

#include "base/print.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

struct identity_book {
    json_t *accounts; /* owned */
};

static json_t *read_answer(const struct buf *answer) {
    return answer->len > 0 ? json_guard_load(answer->data, answer->len, 0, NULL) : NULL;
}

static const char *text_of(const json_t *object, const char *member) {
    const char *text = json_string_value(json_object_get(object, member));

    return text != NULL ? text : "";
}

/* --- changes --- */

static void print_change(const json_t *change, FILE *out) {
    const json_t *members = json_object_get(change, "members");

    print(out, "  %s %s %s", text_of(change, "change"), text_of(change, "kind"),
          text_of(change, "name"));
    for (size_t i = 0; i < json_array_size(members); i++) {
        print(out, "%s %s", i == 0 ? ":" : ",", json_string_value(json_array_get(members, i)));
    }
    print(out, "\n");
}

enum errc identity_changes_print(const struct buf *answer, FILE *out, size_t *ret_n) {
    AUTO(json_text_release) json_t *object = read_answer(answer);
    const json_t *changes = json_object_get(object, "changes");
    const char *account = "";

    if (!json_is_array(changes)) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; out != NULL && i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (strcmp(account, text_of(change, "account")) != 0) {
            account = text_of(change, "account");
            print(out, "%s\n", account);
        }
        print_change(change, out);
    }
    *ret_n = json_array_size(changes);
    return OK;
}

/* --- pages --- */

struct identity_book *identity_book_new(void) {
    struct identity_book *book = calloc(1, sizeof(*book));

    json_guard_setup();
    if (book != NULL) {
        book->accounts = json_object();
    }
    return book;
}

void identity_book_free(struct identity_book *book) {
    if (book != NULL) {
        json_decref(book->accounts);
        free(book);
    }
}

enum errc identity_book_add(struct identity_book *book, const struct buf *answer, char *next,
                            size_t next_size) {
    AUTO(json_text_release) json_t *object = read_answer(answer);
    json_t *accounts = json_object_get(json_object_get(object, "document"), "accounts");

    if (!json_is_object(accounts) ||
        snprintf(next, next_size, "%s", text_of(object, "next")) >= (int)next_size) {
        return ERR_MALFORMED;
    }
    /* No entry is in two pages: what is merged are the accounts, and their sections. */
    return json_object_update_recursive(book->accounts, accounts) == 0 ? OK : ERR_NO_MEMORY;
}

static bool print_document(const json_t *document, FILE *out) {
    struct buf text;
    bool is_whole;

    buf_init(&text, SIZE_MAX / 8);
    is_whole = json_text_write(&text, document, JSON_INDENT(2));
    if (is_whole) {
        print_json(out, text.data, text.len);
    }
    buf_fini(&text);
    return is_whole && ferror(out) == 0;
}

enum errc identity_book_print(const struct identity_book *book, FILE *out) {
    AUTO(json_text_release) json_t *document = json_pack("{s:O}", "accounts", book->accounts);

    if (document == NULL) {
        return ERR_NO_MEMORY;
    }
    return print_document(document, out) ? OK : ERR_IO;
}

void identity_book_each(const struct identity_book *book, const char *section,
                        void (*each)(void *arg, const struct identity_row *row), void *arg) {
    const char *account;
    const char *name;
    json_t *of_account;
    json_t *entry;

    json_object_foreach(book->accounts, account, of_account) {
        if (section == NULL) {
            each(arg, &(struct identity_row){
                          .account = account,
                          .name = text_of(of_account, "name"),
                          .users = json_object_size(json_object_get(of_account, "users")),
                          .roles = json_object_size(json_object_get(of_account, "roles")),
                          .managed = json_object_size(json_object_get(of_account, "policies"))});
            continue;
        }
        json_object_foreach(json_object_get(of_account, section), name, entry) {
            const char *path = text_of(entry, "path");
            each(arg, &(struct identity_row){
                          .account = account,
                          .name = name,
                          .path = path[0] != '\0' ? path : "/",
                          .detail = text_of(entry, "description"),
                          .policies = json_object_size(json_object_get(entry, "policies")),
                          .attached = json_array_size(json_object_get(entry, "attached"))});
        }
    }
}

/* --- access keys --- */

/* Of the reply of CreateAccessKey; borrowed. NULL: the key is not whole. */
static const json_t *new_key(const json_t *object, const char **ret_id, const char **ret_secret) {
    const json_t *key = json_object_get(object, "AccessKey");

    *ret_id = text_of(key, "AccessKeyId");
    *ret_secret = text_of(key, "SecretAccessKey");
    return (*ret_id)[0] != '\0' && (*ret_secret)[0] != '\0' ? key : NULL;
}

enum errc identity_key_print(const struct buf *answer, enum identity_key_form form,
                             const char *profile, FILE *out) {
    AUTO(json_text_release) json_t *object = read_answer(answer);
    const char *id, *secret;
    const json_t *key = new_key(object, &id, &secret);

    if (key == NULL) {
        return ERR_MALFORMED;
    }
    if (form == IDENTITY_KEY_JSON) {
        return json_dumpf(key, out, JSON_INDENT(2)) == 0 && fputc('\n', out) != EOF ? OK : ERR_IO;
    }
    if (form == IDENTITY_KEY_FILE) {
        (void)fprintf(out, "[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n", profile,
                      id, secret);
    } else {
        (void)fprintf(out, "access key %s\nsecret     %s\nThe secret is not shown again.\n", id,
                      secret);
    }
    return OK;
}

enum errc identity_key_read(const struct buf *answer, struct secret *ret_id,
                            struct secret *ret_secret) {
    AUTO(json_text_release) json_t *object = read_answer(answer);
    const char *id, *secret;

    if (new_key(object, &id, &secret) == NULL) {
        return ERR_MALFORMED;
    }
    return secret_init_copy(ret_id, id, strlen(id) + 1) &&
                   secret_init_copy(ret_secret, secret, strlen(secret))
               ? OK
               : ERR_NO_MEMORY;
}

enum errc identity_keys_each(const struct buf *answer,
                             void (*each)(void *arg, const char *id, const char *status),
                             void *arg) {
    AUTO(json_text_release) json_t *object = read_answer(answer);
    const json_t *keys = json_object_get(object, "AccessKeyMetadata");

    if (!json_is_array(keys)) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
        each(arg, text_of(key, "AccessKeyId"), text_of(key, "Status"));
    }
    return OK;
}

/* --- requests --- */

void identity_request_write(struct buf *out, const char *const *pairs) {
    const char *comma = "";

    buf_append_str(out, "{");
    for (; pairs[0] != NULL; pairs += 2) {
        if (pairs[1] != NULL) {
            buf_append_str(out, comma);
            json_text_string(out, pairs[0], strlen(pairs[0]));
            buf_append_str(out, ":");
            json_text_string(out, pairs[1], strlen(pairs[1]));
            comma = ",";
        }
    }
    buf_append_str(out, "}");
}
