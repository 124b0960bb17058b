#include "model/aws_policies.h"

#include "model/levels.h"

#include "model/partition.h"

#include <string.h>

const struct aws_policy aws_policies[] = {
#define X(text, number, as_of, since, latest, purpose, json)                                       \
    {.name = (text),                                                                               \
     .id = (number),                                                                               \
     .version = (as_of),                                                                           \
     .created = (since),                                                                           \
     .changed = (latest),                                                                          \
     .description = (purpose),                                                                     \
     .document = (json)},
#include "model/aws_policies.def"
#undef X
};
const size_t aws_policies_len = sizeof(aws_policies) / sizeof(aws_policies[0]);

unsigned aws_policy_level(const struct aws_policy *policy) {

    if (strcmp(policy->name, "SignInLocalDevelopmentAccess") == 0) {
        return LEVEL_OF_LOGIN_POLICY;
    }
    return strncmp(policy->name, "Redoubt", strlen("Redoubt")) == 0 ? LEVEL_OF_OWN_POLICIES : 0;
}

const struct aws_policy *aws_policy_find(const char *arn) {
    static const char begin[] = "iam::aws:policy/";
    const char *rest = arn_behind_partition(arn);

    if (rest == NULL || strncmp(rest, begin, strlen(begin)) != 0) {
        return NULL;
    }
    for (size_t i = 0; i < aws_policies_len; i++) {
        if (strcmp(aws_policies[i].name, rest + strlen(begin)) == 0) {
            return &aws_policies[i];
        }
    }
    return NULL;
}
