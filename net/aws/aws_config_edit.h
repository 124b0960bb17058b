/* Changes settings of a profile in AWS's config file, and keeps all other lines. */
#ifndef NET_AWS_AWS_CONFIG_EDIT_H
#define NET_AWS_AWS_CONFIG_EDIT_H

#include "net/aws/aws_profile.h"

/* The key is in lower case. A setting whose value is NULL is skipped. */
struct aws_setting {
    const char *key, *value;
};

/* Returns ERR_INVALID_PARAMETER if the profile's name or the config file cannot be written. */
MUSTCHECK enum errc aws_config_check(const char *profile, struct err *err);
/* Sets the settings of the profile `files->name`, and adds the profile and the file if needed. The
 * file is replaced atomically, behind its symbolic links. If all settings are skipped, it is not
 * written. */
MUSTCHECK enum errc aws_config_set(const struct aws_files *files,
                                   const struct aws_setting *settings, size_t n, struct err *err);

#endif
