#include "cluster/libraries.h"

#include <curl/curl.h>
#include <protobuf-c/protobuf-c.h>
#include <raft.h>
#include <stdio.h>
#include <uv.h>

void cluster_libraries(library_cb *each, void *arg) {
    char text[48];

    /* This is the version of the headers, because libraft does not export raft_version_number. */
    (void)snprintf(text, sizeof(text), "%d.%d.%d", RAFT_VERSION_MAJOR, RAFT_VERSION_MINOR,
                   RAFT_VERSION_RELEASE);
    each(arg, "libraft", text);
    each(arg, "libuv", uv_version_string());
    each(arg, "libcurl", curl_version_info(CURLVERSION_NOW)->version);
    each(arg, "protobuf-c", protobuf_c_version());
}
