/* Adapts a secret's resource policy to a copy of the secret that has another ARN. Without that, a
 * Deny that selects the original by its ARN would have no effect on the copy. The functions have no
 * side effects, and any thread may call them. */
#ifndef MODEL_POLICY_RETARGET_H
#define MODEL_POLICY_RETARGET_H

#include <jansson.h>
#include <stdbool.h>

/* The strings are borrowed. */
struct retargeting {
    /* The original secret's ARN, or only its name and suffix ("app/db-AbCdEf") if region and
     * account are unknown. In the second case, a matching pattern might refer to a replica in
     * another region, so the pattern is replaced only if doing so removes permissions. */
    const char *from;
    const char *to; /* the ARN of the copy */
    /* policy_retarget sets the remaining members. */
    bool has_changed;
    bool has_skipped; /* a pattern that seems to select the original was left as it is */
    bool has_failed;  /* out of memory */
};

/* Replaces each Resource and NotResource pattern that selects the original but not the copy. */
void policy_retarget(json_t *policy, struct retargeting *retargeting);

#endif
