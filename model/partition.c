#include "model/partition.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static const struct partition {
    const char *region; /* prefix of the partition's region names */
    const char *name;
    const char *domain; /* DNS suffix of the partition's endpoints */
} partitions[] = {
    {"cn-", "aws-cn", "amazonaws.com.cn"},       {"us-gov-", "aws-us-gov", "amazonaws.com"},
    {"us-iso-", "aws-iso", "c2s.ic.gov"},        {"us-isob-", "aws-iso-b", "sc2s.sgov.gov"},
    {"eu-isoe-", "aws-iso-e", "cloud.adc-e.uk"}, {"us-isof-", "aws-iso-f", "csp.hci.ic.gov"},
    {"eusc-", "aws-eusc", "amazonaws.eu"},       {"", PARTITION_OF_MOST, "amazonaws.com"},
};

static bool begins_with(const char *text, const char *start) {
    while (*start != '\0' && *start == *text) {
        start++;
        text++;
    }
    return *start == '\0';
}

static const struct partition *of_region(const char *region) {
    size_t i = 0;

    while (!begins_with(region, partitions[i].region)) {
        i++; /* the last row matches every region */
    }
    return &partitions[i];
}

const char *partition_of_region(const char *region) {
    return of_region(region)->name;
}

void aws_host_write(const char *service, const char *region, char *out, size_t size) {
    (void)snprintf(out, size, "%s.%s.%s", service, region, of_region(region)->domain);
}

bool aws_host_is(const char *host) {
    const size_t len = strlen(host);

    for (size_t i = 0; i < ARRAY_LEN(partitions); i++) {
        const size_t tail = strlen(partitions[i].domain);
        if (len > tail && host[len - tail - 1] == '.' &&
            strcasecmp(host + len - tail, partitions[i].domain) == 0) {
            return true;
        }
    }
    return false;
}

bool partition_fits_region(const char *partition, const char *region) {
    return strcmp(partition, PARTITION_OF_MOST) == 0 ||
           strcmp(partition, partition_of_region(region)) == 0;
}

/* Returns NULL if `arn` does not begin with a known partition. */
static const struct partition *partition_of(const char *arn) {
    const char *name = begins_with(arn, "arn:") ? arn + strlen("arn:") : "";
    size_t len = strcspn(name, ":");

    for (size_t i = 0; name[len] == ':' && i < ARRAY_LEN(partitions); i++) {
        if (strlen(partitions[i].name) == len && strncmp(partitions[i].name, name, len) == 0) {
            return &partitions[i];
        }
    }
    return NULL;
}

static const char *behind(const char *arn, const struct partition *partition) {
    return arn + strlen("arn:") + strlen(partition->name) + 1;
}

const char *arn_behind_partition(const char *arn) {
    const struct partition *partition = partition_of(arn);

    return partition != NULL ? behind(arn, partition) : NULL;
}

bool arn_is_same(const char *a, const char *b) {
    const char *rest_a = arn_behind_partition(a);
    const char *rest_b = arn_behind_partition(b);

    if (rest_a == NULL || rest_b == NULL) {
        return strcmp(a, b) == 0;
    }
    return strcmp(rest_a, rest_b) == 0;
}

/* Returns true if `rest` has the form "SERVICE::...". */
static bool has_no_region(const char *rest) {
    return begins_with(rest + strcspn(rest, ":"), "::");
}

bool arn_share_partition(const char **pattern, const char **arn) {
    const struct partition *named = partition_of(*pattern);
    const struct partition *own = named != NULL ? partition_of(*arn) : NULL;

    if (own == NULL || (named != own && strcmp(named->name, PARTITION_OF_MOST) != 0 &&
                        !has_no_region(behind(*arn, own)))) {
        return false;
    }
    *pattern = behind(*pattern, named);
    *arn = behind(*arn, own);
    return true;
}
