/* Reads JSON files: objects of names and values, or secrets as the AWS CLI prints them. A file may
 * hold a sequence of documents. */
#include "base/buf.h"
#include "transfer/files/file_reader.h"
#include "transfer/files/json_entry.h"
#include "transfer/files/json_wrapper.h"
#include "transfer/raw_json.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum state {
    BEHIND_DOCUMENT,
    IN_MEMBERS, /* each item is a name and a value */
    IN_ENTRIES, /* each item is an object with Name and SecretString */
    IN_ERRORS,  /* each item describes a secret that AWS could not return */
};

struct json_file {
    struct file_reader reader;
    const struct file_text *text;
    size_t at; /* the offset after the current document */
    enum state state;
    struct raw_json_items items;
    struct raw_json errors; /* the Errors that follow the entries; text is NULL if none */
    size_t n_documents;
    /* Caches the line number (`line`) of the position `counted`, to avoid recounting lines. */
    const char *counted;
    size_t line;
};

static size_t line_of(struct json_file *file, const char *at) {
    for (; file->counted < at; file->counted++) {
        file->line += *file->counted == '\n' ? 1 : 0;
    }
    return file->line;
}

/* One bit for each member name that helps to identify the program that wrote a document. */
enum mark {
    SOPS = 1 << 0,
    SECRET_LIST = 1 << 1,
    NEXT_TOKEN = 1 << 2,
    SECRET_VALUES = 1 << 3,
    API_VERSION = 1 << 4,
    KIND = 1 << 5,
    ENCRYPTED = 1 << 6,
    ITEMS = 1 << 7,
    LEASE_ID = 1 << 8,
    DATA = 1 << 9,
    SECRET_STRING = 1 << 10,
    SECRET_BINARY = 1 << 11,
    ARN = 1 << 12,
    NAME = 1 << 13,
};

/* Returns the `enum mark` bits for the object's members, in one pass because it may be large. */
static unsigned marks_of(const struct raw_json *object) {
    static const char *const names[] = {
        "sops",  "SecretList", "NextToken", "SecretValues", "apiVersion",   "kind", "encrypted",
        "items", "lease_id",   "data",      "SecretString", "SecretBinary", "ARN",  "Name"};
    struct raw_json_items items = raw_json_items(object);
    struct raw_json name, value;
    unsigned marks = 0;

    while (items.is_object && raw_json_next(&items, &name, &value)) {
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            if (raw_json_is(&name, names[i]) && raw_json_kind(&value) != RAW_NULL) {
                marks |= 1U << i;
            }
        }
    }
    return marks;
}

/* Returns an error text if the object is a known kind of document that cannot be imported as is. */
static const char *judge_object(unsigned marks) {
    static const struct {
        unsigned marks;
        const char *fault;
    } signs[] = {
        {SOPS, FILE_IS_SOPS("", "json")},
        {SECRET_LIST, "this list has no secret values: import the output of `aws secretsmanager "
                      "batch-get-secret-value` instead"},
        {NEXT_TOKEN | SECRET_VALUES,
         "the list has a NextToken, so it is incomplete: fetch all of its pages"},
        {API_VERSION | KIND, "this is a Kubernetes manifest: `redoubt import kubernetes` reads it"},
        {ENCRYPTED | ITEMS, "this is an export of Bitwarden: export it as .csv instead"},
        {LEASE_ID | DATA, "this is a Vault response: extract its \"data\" object and import that"},
    };

    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        if ((marks & signs[i].marks) == signs[i].marks) {
            return signs[i].fault;
        }
    }
    return NULL;
}

/* Returns an error text if the object is another program's export with deeply nested secrets.
 * Importing it would store whole groups of secrets as single values, so it is allowed only with
 * --as. */
static const char *judge_export(const struct raw_json *object) {
    static const struct {
        const char *member;
        enum raw_json_kind kind;
        const char *other; /* a second required member, of any kind */
        const char *fault;
    } signs[] = {
        {"passwordProtected", RAW_BOOL, "salt",
         "this is an encrypted export of Bitwarden: export it as .csv instead"},
        {"vaults", RAW_OBJECT, "userId",
         "this is an export of Proton Pass: export it as CSV instead"},
        {"items", RAW_ARRAY, "folders", "this is an export of Enpass: export it as .csv instead"},
        {"records", RAW_ARRAY, "shared_folders",
         "this is an export of Keeper: export it as CSV instead"},
        {"AUTHENTIFIANT", RAW_ARRAY, "AUTHENTIFIANT",
         "this is an export of Dashlane: export it as CSV instead"},
        {"terraform_version", RAW_STRING, "lineage",
         "this is a Terraform state: import what `terraform output -json` prints"},
        {"terraform_version", RAW_STRING, "format_version",
         "this is a Terraform state or plan: import what `terraform output -json` prints"},
    };
    struct raw_json value;

    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        if (raw_json_member(object, signs[i].member, &value) &&
            raw_json_kind(&value) == signs[i].kind &&
            raw_json_member(object, signs[i].other, &value)) {
            return signs[i].fault;
        }
    }
    return NULL;
}

static bool is_entry(unsigned marks) {
    return (marks & (SECRET_STRING | SECRET_BINARY)) != 0 || (marks & (ARN | NAME)) == (ARN | NAME);
}

static enum errc fail(struct json_file *file, const char *at, const char *fault, struct err *err) {
    return err_set(err, ERR_MALFORMED, "line %zu: %s", line_of(file, at), fault);
}

/* Prepares to iterate over a JSON document. If it describes just one secret, copies it to *ret. */
static enum errc begin_document(struct json_file *file, const struct raw_json *document,
                                struct raw_json *ret, struct err *err) {
    const bool is_object = raw_json_kind(document) == RAW_OBJECT;
    const unsigned marks = marks_of(document);
    const char *fault = judge_object(marks);
    struct raw_json list = *document;

    if (fault == NULL && !file->text->is_for_one) {
        fault = judge_export(document);
    }
    file->n_documents++;
    file->state = is_object ? IN_MEMBERS : IN_ENTRIES;
    if (!is_object && raw_json_kind(document) != RAW_ARRAY) {
        fault = "an object of names and values is expected";
    } else if (is_entry(marks)) {
        file->state = BEHIND_DOCUMENT;
        *ret = *document;
    } else if ((marks & SECRET_VALUES) != 0 && raw_json_member(document, "SecretValues", &list)) {
        file->state = IN_ENTRIES;
        if (!raw_json_member(document, "Errors", &file->errors)) {
            file->errors.text = NULL;
        }
    }
    file->items = raw_json_items(&list);
    return fault == NULL ? OK : fail(file, document->text, fault, err);
}

/* Adds a note if the value looks like a wrapper or a list that the user may have wanted
 * unpacked. */
static void note_structure(struct moved_secret *secret, const struct raw_json *value) {
    struct raw_json_items items = raw_json_items(value);
    struct raw_json inner;

    if (raw_json_member(value, "value", &inner) || raw_json_member(value, "Value", &inner)) {
        moved_secret_note(
            secret,
            "The secret stores the whole JSON object, not just the object's \"value\" field.");
    } else if (!items.is_object && raw_json_next(&items, NULL, &inner) &&
               raw_json_kind(&inner) == RAW_OBJECT) {
        moved_secret_note(
            secret,
            "Its value is a list of JSON objects, and the whole list is stored as one secret. To "
            "get one secret per object, save the list as a separate file and import that.");
    }
}

static struct moved_secret *read_member(const struct file_text *text, const struct raw_json *name,
                                        const struct raw_json *member) {
    struct moved_secret *secret = json_secret_new(text, name);
    struct raw_json value = *member;
    const char *program = json_unwrap(&value);
    struct secret plain;
    bool is_good;

    if (secret == NULL || !json_text_of(&value, &plain)) {
        moved_secret_free(secret);
        return NULL;
    }
    if (raw_json_kind(&value) == RAW_NULL && program != NULL) {
        moved_secret_refuse(secret, "The output of %s has no value for it.", program);
    } else if (raw_json_kind(&value) == RAW_NULL) {
        moved_secret_refuse(secret, "Its value is null.");
    } else if (program == NULL) {
        note_structure(secret, &value);
    }
    is_good = file_secret_set_value(secret, NULL, false, plain.data, plain.len);
    secret_fini(&plain);
    if (!is_good) {
        moved_secret_free(secret);
        return NULL;
    }
    return secret;
}

/* Returns the document's next member or element, or false at its end. */
static bool next_item(struct json_file *file, struct raw_json *name, struct raw_json *value) {
    if (file->state != BEHIND_DOCUMENT && raw_json_next(&file->items, name, value)) {
        return true;
    }
    if (file->state == IN_ENTRIES && file->errors.text != NULL) {
        file->items = raw_json_items(&file->errors);
        file->errors.text = NULL;
        file->state = IN_ERRORS;
        return next_item(file, name, value);
    }
    file->state = BEHIND_DOCUMENT;
    return false;
}

static enum errc next(struct file_reader *reader, struct moved_secret **ret, struct err *err) {
    struct json_file *file = CONTAINER_OF(reader, struct json_file, reader);
    struct raw_json name = {NULL, 0}, value = {NULL, 0};
    enum errc code = OK;

    *ret = NULL;
    while (code == OK && value.text == NULL && !next_item(file, &name, &value)) {
        struct raw_json document;
        code = raw_json_check_next(file->text->data, file->text->len, &file->at, &document, err);
        if (code == OK && document.text == NULL) {
            return OK;
        }
        if (code == OK) {
            code = begin_document(file, &document, &value, err);
        }
    }
    if (code != OK) {
        return code;
    }
    reader->line = line_of(file, name.text != NULL ? name.text : value.text);
    if (file->state == IN_MEMBERS) {
        *ret = read_member(file->text, &name, &value);
    } else if (raw_json_kind(&value) != RAW_OBJECT) {
        return fail(
            file, value.text,
            "expected an object with \"Name\" and \"SecretString\", or with \"key\" and \"value\"",
            err);
    } else if (file->state == IN_ERRORS) {
        *ret = json_entry_missing(file->text, &value);
    } else {
        *ret = json_entry_read(file->text, &value);
    }
    return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

/* Stores the object's text as the value, with each member passed through json_unwrap. */
static bool set_object(struct moved_secret *secret, const struct raw_json *object) {
    struct raw_json_items items = raw_json_items(object);
    struct raw_json member;
    const char *copied = object->text;
    struct buf text;
    bool is_good;

    buf_init(&text, SIZE_MAX);
    while (raw_json_next(&items, NULL, &member)) {
        struct raw_json value = member;
        if (json_unwrap(&value) != NULL) {
            buf_append(&text, copied, (size_t)(member.text - copied));
            buf_append(&text, value.text, value.len);
            copied = member.text + member.len;
        }
    }
    buf_append(&text, copied, (size_t)(object->text + object->len - copied));
    is_good = !text.failed && file_secret_set_value(secret, NULL, false, text.data, text.len);
    buf_fini(&text);
    return is_good;
}

/* Returns the file's only object as one secret. */
static enum errc next_as_one(struct file_reader *reader, struct moved_secret **ret,
                             struct err *err) {
    struct json_file *file = CONTAINER_OF(reader, struct json_file, reader);
    struct raw_json document, entry = {NULL, 0};
    struct moved_secret *secret;
    enum errc code =
        raw_json_check_next(file->text->data, file->text->len, &file->at, &document, err);

    *ret = NULL;
    if (code != OK || document.text == NULL) {
        return code;
    }
    code = begin_document(file, &document, &entry, err);
    if (code != OK) {
        return code;
    }
    if (file->n_documents > 1 || file->state != IN_MEMBERS) {
        return fail(file, document.text,
                    "--as needs a file with exactly one object of names and values", err);
    }
    secret = file_secret_new(file->text, file->text->as_one);
    if (secret == NULL || !set_object(secret, &document)) {
        moved_secret_free(secret);
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = secret;
    return OK;
}

static void free_file(struct file_reader *reader) {
    free(CONTAINER_OF(reader, struct json_file, reader));
}

struct file_reader *json_reader_new(const struct file_text *text) {
    struct json_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return NULL;
    }
    *file = (struct json_file){
        .reader = {.next = text->as_one != NULL ? next_as_one : next, .free = free_file, .line = 1},
        .text = text,
        .counted = text->data,
        .line = 1};
    return &file->reader;
}
