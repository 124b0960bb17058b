#include "model/machine_name.h"

#include "model/partition.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <string.h>

#define ALPHANUMERIC "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

bool machine_name_is_valid(const char *name) {
    const size_t len = strlen(name);

    return len <= MACHINE_NAME_MAX && strspn(name, ALPHANUMERIC) > 0 &&
           strspn(name, ALPHANUMERIC ".-_") == len;
}

void machine_arn_write(const char *region, const char *account, const char *name,
                       char out[MACHINE_ARN_MAX + 1]) {
    (void)snprintf(out, MACHINE_ARN_MAX + 1, "arn:%s:rolesanywhere:%s:%s:machine/%s",
                   partition_of_region(region), region, account, name);
}

/* Copies the text up to the character `end`, and advances *text past that character. */
static bool take(const char **text, char end, char *out, size_t size) {
    const char *stop = strchr(*text, end);

    if (stop == NULL || (size_t)(stop - *text) >= size) {
        return false;
    }
    (void)snprintf(out, size, "%.*s", (int)(stop - *text), *text);
    *text = stop + 1;
    return true;
}

static bool skip(const char **text, char end, const char *expected) {
    char word[16];

    return take(text, end, word, sizeof(word)) && strcmp(word, expected) == 0;
}

bool machine_arn_read(const char *text, struct machine_name *ret) {
    char partition[32];

    return skip(&text, ':', "arn") && take(&text, ':', partition, sizeof(partition)) &&
           skip(&text, ':', "rolesanywhere") &&
           take(&text, ':', ret->region, sizeof(ret->region)) &&
           region_name_is_valid(ret->region) &&
           strcmp(partition, partition_of_region(ret->region)) == 0 &&
           take(&text, ':', ret->account, sizeof(ret->account)) && account_is_valid(ret->account) &&
           skip(&text, '/', "machine") && take(&text, '\0', ret->name, sizeof(ret->name)) &&
           machine_name_is_valid(ret->name);
}
