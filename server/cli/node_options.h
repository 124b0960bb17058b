/* Releases up to 0.2.0 accepted the options of every `redoubt node` command in all of them. */
#ifndef SERVER_CLI_NODE_OPTIONS_H
#define SERVER_CLI_NODE_OPTIONS_H

#include "server/command/command.h"

/* This must come last in a row, so that the row's own option of the same name is found first. */
#define NODE_IGNORED                                                                               \
    OPT_IGNORED(ARG_SWITCH, "json"), OPT_IGNORED(ARG_TEXT, "lifetime"),                            \
        OPT_IGNORED(ARG_TEXT, "members"), OPT_IGNORED(ARG_TEXT, "address"),                        \
        OPT_IGNORED(ARG_TEXT, "token-file"), OPT_IGNORED(ARG_TEXT, "ca-sha256"),                   \
        OPT_IGNORED(ARG_SWITCH, "learner"), OPT_IGNORED(ARG_TEXT, "force-single")

#endif
