#include "net/test_controls.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* The seals fix the size. They also distinguish this memory from any file. */
enum { SEALS = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL };

static enum errc map(int fd, struct test_controls **ret, struct err *err) {
    void *memory = mmap(NULL, sizeof(**ret), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (memory == MAP_FAILED) {
        return err_set(err, ERR_IO, "cannot map shared memory: %s", strerror(errno));
    }
    *ret = memory;
    return OK;
}

enum errc test_controls_create(struct test_controls **ret, int *ret_fd, struct err *err) {
    const int fd = memfd_create("redoubt-test-controls", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    enum errc code;

    if (fd < 0 || ftruncate(fd, sizeof(**ret)) != 0 || fcntl(fd, F_ADD_SEALS, SEALS) != 0) {
        code = err_set(err, ERR_IO, "cannot create shared memory: %s", strerror(errno));
    } else {
        code = map(fd, ret, err);
    }
    if (code == OK) {
        *ret_fd = fd;
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return code;
}

enum errc test_controls_inherit(struct test_controls **ret, struct err *err) {
    const int seals = fcntl(TEST_CONTROLS_FD, F_GET_SEALS);
    struct stat st;
    enum errc code;

    if (seals < 0 || (seals & SEALS) != SEALS || fstat(TEST_CONTROLS_FD, &st) != 0 ||
        st.st_size != sizeof(**ret)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "only `redoubt dev --test` can start this command. To run a node, use "
                       "`redoubt server`");
    }
    code = map(TEST_CONTROLS_FD, ret, err);
    (void)close(TEST_CONTROLS_FD);
    return code;
}

static void copy_digest(void *digest, void *out, size_t len) {
    memcpy(out, digest, len);
}

struct test_key test_key_of(const char *region, const char *alias) {
    uint8_t id[DIGEST_SIZE];
    struct test_key key;

    digest_hmac(region, strlen(region), alias, strlen(alias), key.material);
    digest_sha256(key.material, sizeof(key.material), id);
    world_uuid(&(struct world){.random = copy_digest, .ctx = id}, key.id);
    return key;
}
