/* The callback by which each source folder reports its libraries for `redoubt version --json`. */
#ifndef BASE_LIBRARY_H
#define BASE_LIBRARY_H

/* Both strings are valid only during the call. */
typedef void library_cb(void *arg, const char *name, const char *version);

#endif
