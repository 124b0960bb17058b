/* The trail over real files: who waits is answered when a record is written, files are put aside,
 * one that went missing is begun anew and told of, a sink that fails neither holds up the other nor
 * loses what fits its queue, and a new run goes on where the last one stopped. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "audit/files.h"
#include "audit/trail.h"
#include "audit/verify.h"
#include "base/limits.h"
#include "tests/unit/storage/scratch.h"
#include "tests/unit/support/timing.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { PATIENCE = 1000, PATH = SCRATCH_PATH + 32 };

static char folder[SCRATCH_PATH];
static char file[PATH], aside[PATH], head[PATH], socket_path[PATH];
static struct trail_options options;
static struct trail *trail;
static char found[4096];

/* Ours comes before the C library's. */
static atomic_uint folder_syncs;
int fsync(int fd) {
    struct stat st;

    assert_int_equal(fstat(fd, &st), 0);
    atomic_fetch_add(&folder_syncs, S_ISDIR(st.st_mode) ? 1 : 0);
    return (int)syscall(SYS_fsync, fd);
}

static int setup(void **state) {
    scratch_make(folder);
    (void)snprintf(file, sizeof(file), "%s/events.log", folder);
    (void)snprintf(aside, sizeof(aside), "%s/events.log.1", folder);
    (void)snprintf(head, sizeof(head), "%s/head", folder);
    (void)snprintf(socket_path, sizeof(socket_path), "unix:%s/syslog", folder);
    options = (struct trail_options){.folder = folder,
                                     .region = "us-east-1",
                                     .node = 7,
                                     .world = world_system(),
                                     .file = file,
                                     .file_bytes = 1024 * 1024,
                                     .files = 4};
    return 0;
}

static int teardown(void **state) {
    trail_free(trail);
    trail = NULL;
    scratch_remove(folder);
    return 0;
}

static void start(void) {
    struct err err;

    assert_int_equal(trail_open(&options, &trail, &err), OK);
}

static void stop(void) {
    trail_close(trail);
    trail_free(trail);
    trail = NULL;
}

static void pause_ms(long ms) {
    const struct timespec time = {.tv_nsec = ms * 1000000};

    (void)nanosleep(&time, NULL);
}

/* ---- One who waits ---- */

struct waiter {
    struct audit_entry entry;
    atomic_int state; /* 0: waits; 1: recorded; 2: not */
    pthread_t answered_by;
};

static void on_done(struct audit_entry *entry) {
    struct waiter *waiter = entry->arg;

    waiter->answered_by = pthread_self();
    atomic_store(&waiter->state, entry->code == OK ? 1 : 2);
}

static void submit_as(struct waiter *waiter, const char *name, bool may_block) {
    *waiter = (struct waiter){.entry = {.done_cb = on_done, .arg = waiter}};
    buf_init(&waiter->entry.events, LIMIT_AUDIT_EVENTS);
    buf_printf(&waiter->entry.events, "{\"eventName\":\"%s\"}\n", name);
    trail_submit(trail, &waiter->entry.message, may_block);
}

static void submit(struct waiter *waiter, const char *name) {
    submit_as(waiter, name, false);
}

static bool is_recorded(struct waiter *waiter) {
    for (int i = 0; i < 10 * PATIENCE && atomic_load(&waiter->state) == 0; i++) {
        pause_ms(1);
    }
    assert_int_not_equal(atomic_load(&waiter->state), 0);
    buf_fini(&waiter->entry.events);
    return atomic_load(&waiter->state) == 1;
}

static bool record(const char *name) {
    struct waiter waiter;

    submit(&waiter, name);
    return is_recorded(&waiter);
}

static void wait_until_working(void) {
    for (int i = 0; i < 10 * PATIENCE && !trail_is_working(trail); i++) {
        pause_ms(1);
    }
    assert_true(trail_is_working(trail));
}

/* ---- What was written ---- */

static void on_finding(void *arg, const char *text) {
    (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s;", text);
}

struct reader {
    struct verify verify;
    const char *wanted;
    unsigned seen;
};

static bool on_line(void *arg, const struct audit_line *line) {
    struct reader *reader = arg;

    reader->seen += strstr(line->text, reader->wanted) != NULL ? 1 : 0;
    return verify_line(&reader->verify, line);
}

/* How often `wanted` stands in the files, which hold together. */
static unsigned count(const char *wanted, const char *findings) {
    static struct reader reader;
    struct chain chain;
    struct err err;

    found[0] = '\0';
    reader =
        (struct reader){.verify = {.sink = "file", .finding_cb = on_finding}, .wanted = wanted};
    assert_true(audit_head_read(head, &chain));
    reader.verify.head = &chain;
    assert_int_equal(audit_lines_each_kept(file, options.files, on_line, &reader, &err), OK);
    verify_end(&reader.verify);
    assert_string_equal(found, findings);
    return reader.seen;
}

static void test_goes_on(void **state) {
    for (int i = 0; i < 3; i++) {
        start();
        assert_true(record("First"));
        assert_true(record("Second"));
        stop();
    }
    assert_int_equal(count("Second", ""), 3);
    assert_int_equal(count("AuditTrailStarted", ""), 3);
    assert_int_equal(count("missingFrom", ""), 0);
}

static void test_many(void **state) {
    enum { MANY = 500 };
    static struct waiter waiters[MANY];

    options.file_bytes = 32 * 1024;
    options.files = 20;
    start();
    for (size_t i = 0; i < MANY; i++) {
        submit(&waiters[i], "Many");
    }
    for (size_t i = 0; i < MANY; i++) {
        assert_true(is_recorded(&waiters[i]));
    }
    for (size_t i = 0; i < MANY; i++) {
        assert_true(record("One"));
    }
    stop();
    assert_int_equal(access(aside, F_OK), 0);
    assert_int_equal(count("Many", ""), MANY);
    assert_int_equal(count("One", ""), MANY);
}

/* Of some records one at least finds the trail idle. */
static bool is_ever_written_here(void) {
    bool is_here = false;

    for (int i = 0; i < 50 && !is_here; i++) {
        struct waiter waiter;
        submit_as(&waiter, "Mine", true);
        assert_true(is_recorded(&waiter));
        is_here = pthread_equal(waiter.answered_by, pthread_self()) != 0;
        pause_ms(2);
    }
    return is_here;
}

static void test_who_may_block_writes_but_never_syncs(void **state) {
    start();
    assert_true(is_ever_written_here());
    stop();
    options.sync = true;
    start();
    assert_false(is_ever_written_here());
    stop();
    assert_true(count("Mine", "") > 50);
}

enum { WRITERS = 4, RECORDS_EACH = 300 };

static void *write_many(void *arg) {
    for (int i = 0; i < RECORDS_EACH; i++) {
        struct waiter waiter;
        submit_as(&waiter, "Raced", i % 5 != 0);
        assert_true(is_recorded(&waiter));
    }
    return NULL;
}

static void test_many_writers_make_one_chain(void **state) {
    pthread_t threads[WRITERS];

    start();
    for (size_t i = 0; i < WRITERS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, write_many, NULL), 0);
    }
    for (size_t i = 0; i < WRITERS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    stop();
    assert_int_equal(count("Raced", ""), WRITERS * RECORDS_EACH);
}

static void test_closed(void **state) {
    struct waiter waiter;

    start();
    trail_close(trail);
    submit_as(&waiter, "Late", true);
    assert_false(is_recorded(&waiter));
    assert_int_equal(waiter.entry.code, ERR_UNAVAILABLE);
    assert_int_equal(count("Late", ""), 0);
}

static void test_oldest_goes(void **state) {
    struct stat st;
    char path[PATH + 4];

    options.file_bytes = 4096;
    options.files = 3;
    start();
    for (int i = 0; i < 200; i++) {
        assert_true(record("One"));
    }
    stop();
    (void)snprintf(path, sizeof(path), "%s.2", file);
    assert_int_equal(stat(path, &st), 0);
    assert_true(st.st_size <= 4096);
    (void)snprintf(path, sizeof(path), "%s.3", file);
    assert_int_equal(stat(path, &st), -1);
    assert_true(count("One", "") > 10);
}

static void test_deleted(void **state) {
    start();
    assert_true(record("Before"));
    assert_int_equal(unlink(file), 0);
    assert_true(record("After"));
    stop();
    assert_int_equal(count("After", ""), 1);
    assert_int_equal(count("AuditFileLost", ""), 1);
}

/* As logrotate does it: nobody has lost anything. */
static void test_moved(void **state) {
    start();
    assert_true(record("Before"));
    assert_int_equal(rename(file, aside), 0);
    trail_reopen(trail);
    pause_ms(20); /* else the sink may find it out by itself, which is told */
    assert_true(record("After"));
    stop();
    assert_int_equal(count("Before", "") + count("After", ""), 2);
    assert_int_equal(count("AuditFileLost", ""), 0);
}

/* With `sync` the folder's names are on disk, too, before a call is answered that is recorded in a
 * new file. */
static void test_syncs_folder(void **state) {
    unsigned before = atomic_load(&folder_syncs);

    options.sync = true;
    start();
    assert_true(record("First"));
    assert_int_equal(atomic_load(&folder_syncs), before + 2); /* one for the trail's key */
    before = atomic_load(&folder_syncs);
    assert_true(record("Second"));
    assert_int_equal(atomic_load(&folder_syncs), before);
    assert_int_equal(rename(file, aside), 0);
    assert_true(record("Third"));
    assert_true(atomic_load(&folder_syncs) > before);
    stop();
}

/* While the server was down: the next run tells, and the gap is found. */
static void test_cut_off(void **state) {
    struct stat st;

    start();
    assert_true(record("First"));
    assert_int_equal(stat(file, &st), 0);
    assert_true(record("Second"));
    assert_true(record("Third"));
    stop();
    assert_int_equal(truncate(file, st.st_size), 0);
    assert_int_equal(count("First",
                           "the end is cut off: record 2 is the last one in the trail, but 4 were "
                           "written;"),
                     1);
    start();
    assert_true(record("Later"));
    stop();
    assert_int_equal(count("\"missingFrom\":3,\"missingTo\":4", "records 3 to 4 are missing;"), 1);
}

/* A process that ended in the middle of a line. */
static void test_torn(void **state) {
    int fd;

    start();
    assert_true(record("First"));
    stop();
    fd = open(file, O_WRONLY | O_APPEND);
    assert_int_equal(write(fd, "{\"eventVer", 10), 10);
    assert_int_equal(close(fd), 0);
    start();
    assert_true(record("Second"));
    stop();
    assert_int_equal(count("Second", ""), 1);
}

/* No sink works: who waits is told, at once, and what was not written comes when it does. */
static void test_fails(void **state) {
    assert_int_equal(mkdir(file, 0700), 0);
    start();
    assert_false(record("Refused"));
    assert_false(trail_is_working(trail));
    assert_int_equal(rmdir(file), 0);
    wait_until_working();
    assert_true(record("After"));
    stop();
    assert_int_equal(count("Refused", ""), 1);
    assert_int_equal(count("AuditSinkRecovered", ""), 1);
}

/* More than its queue holds: the gap is told by the trail, in the file that has it. */
static void test_misses(void **state) {
    enum { LARGE = 1024 * 1024, LARGES = LIMIT_AUDIT_QUEUE / LARGE + 4 };
    static char name[LARGE];

    memset(name, 'x', sizeof(name) - 1);
    assert_int_equal(mkdir(file, 0700), 0);
    options.file_bytes = UINT64_C(1) << 30;
    start();
    for (int i = 0; i < LARGES; i++) {
        assert_false(record(name));
    }
    assert_int_equal(rmdir(file), 0);
    wait_until_working();
    assert_true(record("After"));
    stop();
    assert_int_equal(count("After", ""), 1);
    assert_int_equal(count("\"sink\":\"file\",\"missingFrom\":", ""), 1);
}

/* A syslog that hangs fills nobody's time but its own thread's. */
static void test_other_sink_hangs(void **state) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    char message[4096];
    ssize_t len;

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%.90s", socket_path + 5);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    options.syslog = socket_path;
    start();
    for (int i = 0; i < 1000; i++) {
        assert_true(record("One")); /* the socket holds some ten messages that nobody reads */
    }
    len = recv(fd, message, sizeof(message) - 1, 0);
    assert_true(len > 0);
    message[len] = '\0';
    assert_memory_equal(message, "<110>1 2", 8);
    assert_non_null(strstr(message, " audit - {\"eventVersion\""));
    assert_int_equal(close(fd), 0);
    stop();
    assert_int_equal(count("One", ""), 1000);
}

static void test_refuses_nonsense(void **state) {
    static const char *const places[] = {"", "unix:", "udp:host", "tcp::514", "http:host:1"};
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        options.syslog = places[i];
        assert_int_equal(trail_open(&options, &trail, &err), ERR_INVALID_PARAMETER);
    }
    options.syslog = NULL;
    options.http = "file:///etc/passwd";
    assert_int_equal(trail_open(&options, &trail, &err), ERR_INVALID_PARAMETER);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* Its queue of connections is full, and so the system lets one more wait for ever. */
static void test_a_silent_machine_holds_up_no_end(void **state) {
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(address);
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const uint64_t begun_ms = world_mono_ms(world_system());
    int waiting[8];
    char place[64];

    assert_int_equal(bind(listener, (const struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(listener, 0), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    for (size_t i = 0; i < ARRAY_LEN(waiting); i++) {
        waiting[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        (void)!connect(waiting[i], (const struct sockaddr *)&address, len);
    }
    (void)snprintf(place, sizeof(place), "tcp:127.0.0.1:%u", ntohs(address.sin_port));
    options.syslog = place;
    start();
    assert_true(record("One"));
    stop();
    assert_duration(world_mono_ms(world_system()) - begun_ms, LIMIT_AUDIT_WAIT_MS - PATIENCE,
                    LIMIT_AUDIT_WAIT_MS + PATIENCE);
    for (size_t i = 0; i < ARRAY_LEN(waiting); i++) {
        (void)close(waiting[i]);
    }
    (void)close(listener);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_goes_on),
        TEST(test_many),
        TEST(test_who_may_block_writes_but_never_syncs),
        TEST(test_many_writers_make_one_chain),
        TEST(test_closed),
        TEST(test_oldest_goes),
        TEST(test_deleted),
        TEST(test_moved),
        TEST(test_syncs_folder),
        TEST(test_cut_off),
        TEST(test_torn),
        TEST(test_fails),
        TEST(test_misses),
        TEST(test_other_sink_hangs),
        TEST(test_a_silent_machine_holds_up_no_end),
        TEST(test_refuses_nonsense),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
