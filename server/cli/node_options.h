/* In release 0.2.0 and earlier, each `redoubt node` command accepted the options of all the others.
 * For compatibility, these options are still accepted and ignored. */
#ifndef SERVER_CLI_NODE_OPTIONS_H
#define SERVER_CLI_NODE_OPTIONS_H

#include "server/command/command.h"

/* Put this last in ARGS(), so that a command's own option of the same name takes precedence. */
#define NODE_IGNORED                                                                               \
    OPT_IGNORED(ARG_SWITCH, "json"), OPT_IGNORED(ARG_TEXT, "lifetime"),                            \
        OPT_IGNORED(ARG_TEXT, "members"), OPT_IGNORED(ARG_TEXT, "address"),                        \
        OPT_IGNORED(ARG_TEXT, "token-file"), OPT_IGNORED(ARG_TEXT, "ca-sha256"),                   \
        OPT_IGNORED(ARG_SWITCH, "learner"), OPT_IGNORED(ARG_TEXT, "force-single")

#endif
