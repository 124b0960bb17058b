/* Finds this program's own files, so that it can execute itself again and load plugins.
 *
 * The portable builds bring their own C library and its loader (packaging/portable/README.md). An
 * archive can be unpacked anywhere, so a launcher starts the loader, and the loader starts the
 * program. The kernel then takes the loader for the program, and /proc/self/exe is of no use. */
#ifndef BASE_SELF_H
#define BASE_SELF_H

/* Paths below the prefix of a portable installation. */
#define SELF_LAUNCHER  "/bin/redoubt"
#define SELF_PROGRAM   "/libexec/redoubt.bin"
#define SELF_LIBRARIES "/lib/redoubt"
#define SELF_LOADER    SELF_LIBRARIES "/ld.so"

/* Call this once, before the first thread starts. The other functions may run on any thread, and
 * return static strings. */
void self_init(void);

/* Returns the path that executes the running program. Except in an archive, the path still leads to
 * this version after an upgrade has replaced the file. */
const char *self_running_program(void);

/* Returns the path by which the program was started, or NULL if it is unknown. */
const char *self_started_program(void);

/* Returns the folder of the bundled libraries, or NULL if the program uses the system's. */
const char *self_bundled_libraries(void);

#endif
