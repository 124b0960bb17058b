/* Lets the user edit a secret text in $VISUAL or $EDITOR. Main thread only.
 *
 * The text lies in a private folder of a memory file system. A folder is needed because many
 * editors replace the file, or keep working copies beside it. */
#ifndef SERVER_APP_EDITOR_H
#define SERVER_APP_EDITOR_H

#include "base/errc.h"
#include "base/wipe.h"

#include <limits.h>
#include <stdbool.h>

/* A zeroed struct has no folder. */
struct editor {
    char folder[PATH_MAX], file[PATH_MAX];
    bool is_kept; /* editor_fini leaves the file, because it holds an edit that is not saved */
};

/* Writes `text` to a file called `name`, runs the editor, and reads the file into *ret, which the
 * caller owns. Editors end the last line, so a final newline is dropped if `text` had none. So is a
 * byte order mark. Returns ERR_IO if there is no memory file system, and ERR_INVALID_REQUEST if the
 * editor fails. */
MUSTCHECK enum errc editor_run(struct editor *editor, const char *name, const struct secret *text,
                               struct secret *ret, struct err *err);
/* Removes the folder, unless `is_kept` is set. */
void editor_fini(struct editor *editor);

#endif
