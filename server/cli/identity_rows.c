#include "server/cli/identity_rows.h"

#include "base/print.h"
#include "model/json_struct.h"
#include "server/cli/admin_client.h"
#include "server/cli/text_table.h"

#include <stdio.h>
#include <string.h>

enum { LONGEST = 4096 };

struct key_row {
    const char *id, *status;
};

#define SELF struct identity_row
static const struct json_member account_members[] = {
    {"account", MEMBER_LONG, AT(account), .max = LONGEST},
    {"name", MEMBER_LONG, AT(name), .max = LONGEST},
    {"users", MEMBER_COUNT, AT(users)},
    {"roles", MEMBER_COUNT, AT(roles)},
    {"policies", MEMBER_COUNT, AT(managed)},
};
static const struct json_member principal_members[] = {
    {"name", MEMBER_LONG, AT(name), .max = LONGEST},
    {"path", MEMBER_LONG, AT(path), .max = LONGEST},
    {"own_policies", MEMBER_COUNT, AT(policies)},
    {"attached", MEMBER_COUNT, AT(attached)},
};
static const struct json_member policy_members[] = {
    {"name", MEMBER_LONG, AT(name), .max = LONGEST},
    {"path", MEMBER_LONG, AT(path), .max = LONGEST},
    {"description", MEMBER_LONG, AT(detail), .max = LONGEST},
};
static const struct json_struct account_json = JSON_STRUCT(account_members);
static const struct json_struct principal_json = JSON_STRUCT(principal_members);
static const struct json_struct policy_json = JSON_STRUCT(policy_members);
#undef SELF

#define SELF struct key_row
static const struct json_member key_members[] = {
    {"id", MEMBER_LONG, AT(id), .max = LONGEST},
    {"status", MEMBER_LONG, AT(status), .max = LONGEST},
};
static const struct json_struct key_json = JSON_STRUCT(key_members);
#undef SELF

/* --- the rows of a table --- */

static void add_account(struct text_table *table, const void *of) {
    const struct identity_row *row = of;

    text_table_add(table, "%s", row->account);
    text_table_add(table, "%s", row->name[0] != '\0' ? row->name : "-");
    text_table_add(table, "%zu", row->users);
    text_table_add(table, "%zu", row->roles);
    text_table_add(table, "%zu", row->managed);
}

static void add_principal(struct text_table *table, const void *of) {
    const struct identity_row *row = of;

    text_table_add(table, "%s", row->name);
    text_table_add(table, "%s", row->path);
    text_table_add(table, "%zu", row->policies);
    text_table_add(table, "%zu", row->attached);
}

static void add_policy(struct text_table *table, const void *of) {
    const struct identity_row *row = of;

    TEXT_ROW(table, row->name, row->path, row->detail[0] != '\0' ? row->detail : "-");
}

static void add_key(struct text_table *table, const void *of) {
    const struct key_row *row = of;

    TEXT_ROW(table, row->id, row->status);
}

/* --- a list --- */

static const struct kind {
    const char *titles;
    const struct json_struct *json;
    void (*add)(struct text_table *table, const void *row);
} accounts = {"ACCOUNT,NAME,USERS,ROLES,POLICIES", &account_json, add_account},
  principals = {"NAME,PATH,OWN POLICIES,ATTACHED", &principal_json, add_principal},
  policies = {"NAME,PATH,DESCRIPTION", &policy_json, add_policy},
  keys = {"ACCESS KEY,STATUS", &key_json, add_key};

struct list {
    const struct kind *kind;
    struct text_table table;
    bool is_json;
    const char *comma;
};

static void begin(struct list *list, const struct kind *kind, const char *word, bool is_json) {
    *list = (struct list){.kind = kind, .is_json = is_json, .comma = ""};
    if (is_json) {
        print(stdout, "{\"%s\": [", word);
    } else {
        text_table_init(&list->table, kind->titles);
    }
}

static void add(struct list *list, const void *row) {
    if (list->is_json) {
        print_json_row(list->comma, list->kind->json, row);
        list->comma = ",";
    } else {
        list->kind->add(&list->table, row);
    }
}

static void end(struct list *list, bool is_whole) {
    if (list->is_json) {
        print(stdout, "]}\n");
    } else {
        text_table_end(&list->table, is_whole ? stdout : NULL);
    }
}

static void add_identity(void *list, const struct identity_row *row) {
    add(list, row);
}

void identity_rows_print(const struct identity_book *book, const char *section, bool is_json) {
    const struct kind *kind = section == NULL                    ? &accounts
                              : strcmp(section, "policies") == 0 ? &policies
                                                                 : &principals;
    struct list list;

    begin(&list, kind, section != NULL ? section : "accounts", is_json);
    identity_book_each(book, section, add_identity, &list);
    end(&list, true);
}

static void add_access_key(void *list, const char *id, const char *status) {
    add(list, &(const struct key_row){id, status});
}

enum errc identity_key_rows_print(const struct buf *answer, bool is_json) {
    struct list list;
    enum errc code;

    begin(&list, &keys, "access_keys", is_json);
    code = identity_keys_each(answer, add_access_key, &list);
    end(&list, code == OK);
    return code;
}
