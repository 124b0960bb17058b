/* Finds a profile in AWS's files, and with it the region, endpoints and CA bundle that AWS's tools
 * would use. credential_chain.h finds the profile's credentials. Any thread, as long as nobody
 * changes the environment. */
#ifndef NET_AWS_AWS_PROFILE_H
#define NET_AWS_AWS_PROFILE_H

#include "base/limits.h"
#include "net/aws/aws_file.h"

#include <limits.h>

enum { AWS_PROFILE_URL = 1024 };

/* Choosing a profile or a file overrides the credentials in the environment. Both strings are
 * borrowed and may be NULL. */
struct aws_profile_choice {
    const char *name;        /* overrides AWS_PROFILE */
    const char *credentials; /* overrides ~/.aws/credentials */
    bool is_own_file;        /* `credentials` is the only file that is read; see aws_file_read */
    bool may_be_new;         /* a profile that does not exist counts as empty */
};

struct aws_files {
    struct arena arena; /* holds all strings that come from the files */
    struct aws_file config, credentials;
    const char *name; /* name of the chosen profile */
};

/* Returns ERR_INVALID_PARAMETER if a file is malformed, or if an explicitly named profile does not
 * exist. Call aws_files_fini afterwards, even after an error. */
MUSTCHECK enum errc aws_files_read(const struct aws_profile_choice *choice, struct aws_files *ret,
                                   struct err *err);
void aws_files_fini(struct aws_files *files);

/* Writes the path that the environment variable names, or `usual` if it is unset. Like botocore,
 * this expands `~` and `$NAME` in the path, because services and containers have no shell to do
 * it. */
MUSTCHECK enum errc aws_path_expand(const char *variable, const char *usual, char out[PATH_MAX],
                                    struct err *err);
/* Creates the missing folders above the file `path`, with mode 0700. */
MUSTCHECK enum errc aws_path_prepare(const char *path, struct err *err);

/* A section of AWS's config or credentials file. `name` is NULL if the section is missing. */
struct aws_section {
    const struct aws_file *file;
    const char *name;
};

/* The sections that make up one profile. They point into a struct aws_files. */
struct aws_sections {
    struct aws_section credentials, config;
    /* A section with the wrong heading: [NAME] in the config file, or [profile NAME] in the
     * credentials file. AWS's tools ignore it, but earlier releases did not, so it is the fallback
     * for settings that the profile lacks. */
    struct aws_section misnamed;
};

/* Returns false if the profile does not exist. */
bool aws_sections_find(const struct aws_files *files, const char *name, struct aws_sections *ret);
/* The next three functions return NULL for a missing or empty value. */
const char *aws_section_get(const struct aws_section *section, const char *key);
/* Looks up `key` in the credentials file, then in the config file. Ignores `sections->misnamed`. */
const char *aws_sections_get(const struct aws_sections *sections, const char *key);
const char *aws_variable(const char *name);

/* A profile's settings, overridden by environment variables. An unset value is "". */
struct aws_profile {
    char region[LIMIT_REGION_NAME + 1];
    char endpoint[AWS_PROFILE_URL]; /* for administrative requests and Secrets Manager */
    char sts_endpoint[AWS_PROFILE_URL];
    char signin_endpoint[AWS_PROFILE_URL]; /* only if it is set for this service alone */
    char ca[PATH_MAX];
};

/* ERR_INVALID_PARAMETER: a value is too long. */
MUSTCHECK enum errc aws_profile_of(const struct aws_files *files, struct aws_profile *ret,
                                   struct err *err);
/* Reads the files and fills *ret as aws_profile_of does. `choice` may be NULL. */
MUSTCHECK enum errc aws_profile_read(const struct aws_profile_choice *choice,
                                     struct aws_profile *ret, struct err *err);

#endif
