/* `redoubt fault` on links: the words, what they make of the table of links, and how the nodes are
 * told of it. */
#include "server/dev/dev_internal.h"

#include "base/local_socket.h"
#include "base/print.h"
#include "net/link_faults_json.h"
#include "server/command/socket_client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    WORDS_MAX = 5,           /* behind the verb: A B 200ms --one-way yes */
    CONNECT_MS = 20,         /* for a node whose listener is full; it is tried again */
    SETTLE_MS = 3000,        /* an answer waits so long for nodes that do not take it in */
    REQUEST_MAX = 16 * 1024, /* a listener takes no more */
    STATE_TEXT = 64,
};

/* ---- words ---- */

struct words {
    char text[512];
    const char *at[WORDS_MAX];
    size_t n;
};

/* Between single blanks; false: too many. */
static bool split(const char *rest, struct words *ret) {
    char *at = ret->text;

    ret->n = 0;
    if (snprintf(ret->text, sizeof(ret->text), "%s", rest) >= (int)sizeof(ret->text)) {
        return false;
    }
    while (*rest != '\0' && at != NULL) {
        if (ret->n == WORDS_MAX) {
            return false;
        }
        ret->at[ret->n++] = at;
        at = strchr(at, ' ');
        if (at != NULL) {
            *at++ = '\0';
        }
    }
    return true;
}

/* A number of at most six digits before `end`, so that nothing below overflows. */
static bool read_number(const char *text, const char **ret_end, unsigned *ret) {
    const size_t digits = strspn(text, "0123456789");

    *ret = (unsigned)strtoul(text, NULL, 10);
    *ret_end = text + digits;
    return digits > 0 && digits <= 6;
}

/* "200ms", "2s" */
static bool read_delay(const char *text, unsigned *ret_ms) {
    const char *unit;

    if (!read_number(text, &unit, ret_ms)) {
        return false;
    }
    if (strcmp(unit, "s") == 0) {
        *ret_ms *= 1000; /* below 2^32 */
    } else if (strcmp(unit, "ms") != 0) {
        return false;
    }
    return *ret_ms <= LINK_DELAY_MS_MAX;
}

/* "5%", "0.5%" as per mille */
static bool read_part(const char *text, unsigned *ret) {
    const char *end;

    if (!read_number(text, &end, ret)) {
        return false;
    }
    *ret *= 10;
    if (end[0] == '.' && end[1] >= '0' && end[1] <= '9') {
        *ret += (unsigned)(end[1] - '0');
        end += 2;
    }
    return strcmp(end, "%") == 0 && *ret <= LINK_LOSS_MAX;
}

/* ---- what is done ---- */

/* One direction of a link. False: `value`, the third word, is no good, and that is answered. */
typedef bool link_act_fn(const char *value, struct link_fault *fault, struct buf *answer);

static bool cut(const char *value, struct link_fault *fault, struct buf *answer) {
    fault->is_cut = true;
    return true;
}

static bool delay(const char *value, struct link_fault *fault, struct buf *answer) {
    if (!read_delay(value, &fault->delay_ms)) {
        buf_printf(answer,
                   "no "
                   "'%s' is not a delay such as 200ms or 2s, %ds at most\n",
                   value, LINK_DELAY_MS_MAX / 1000);
        return false;
    }
    return true;
}

static bool drop(const char *value, struct link_fault *fault, struct buf *answer) {
    if (!read_part(value, &fault->loss)) {
        buf_printf(answer,
                   "no "
                   "'%s' is not a percentage such as 5%% or 0.5%%\n",
                   value);
        return false;
    }
    return true;
}

static bool heal(const char *value, struct link_fault *fault, struct buf *answer) {
    *fault = (struct link_fault){.is_cut = false};
    return true;
}

static const struct link_verb {
    const char *verb;
    size_t n; /* words */
    bool may_be_one_way;
    link_act_fn *act;
    const char *usage;
} verbs[] = {
    {"partition", 2, true, cut, "partition A B [--one-way]"},
    {"delay", 3, true, delay, "delay A B TIME [--one-way]"},
    {"drop", 3, true, drop, "drop A B PERCENT [--one-way]"},
    {"heal", 2, false, heal, "heal [A B]"},
};

static bool is_healthy(const struct link_fault *fault) {
    return !link_fault_is_lossy(fault) && fault->delay_ms == 0;
}

static void describe(const struct link_fault *fault, char out[STATE_TEXT]) {
    char delayed[24] = "", dropped[24] = "";

    if (fault->delay_ms > 0) {
        (void)snprintf(delayed, sizeof(delayed), ", delay %u ms", fault->delay_ms);
    }
    if (fault->loss % 10 > 0) {
        (void)snprintf(dropped, sizeof(dropped), ", drop %u.%u%%", fault->loss / 10,
                       fault->loss % 10);
    } else if (fault->loss > 0) {
        (void)snprintf(dropped, sizeof(dropped), ", drop %u%%", fault->loss / 10);
    }
    (void)snprintf(out, STATE_TEXT, "%s%s%s", fault->is_cut ? ", cut" : "", delayed, dropped);
    if (out[0] != '\0') {
        memmove(out, out + 2, strlen(out + 2) + 1); /* without the first comma */
    } else {
        (void)snprintf(out, STATE_TEXT, "healthy");
    }
}

/* A link in both directions, with the names of its ends. */
struct pair {
    const char *a, *b;
    struct link_fault *there, *back;
};

static struct pair pair_of_regions(struct dev *dev, size_t a, size_t b) {
    return (struct pair){.a = dev->regions[a].name,
                         .b = dev->regions[b].name,
                         .there = &dev->links[a][b],
                         .back = &dev->links[b][a]};
}

static struct pair pair_of_nodes(struct dev_region *region, size_t a, size_t b) {
    return (struct pair){.a = region->nodes[a].name,
                         .b = region->nodes[b].name,
                         .there = &region->links[a][b],
                         .back = &region->links[b][a]};
}

/* Both directions: as one where they are alike, else those that are failed. */
static void describe_pair(const struct pair *pair, const char *between, struct buf *out) {
    char there[STATE_TEXT], back[STATE_TEXT];
    const bool both = !is_healthy(pair->there) && !is_healthy(pair->back);

    describe(pair->there, there);
    describe(pair->back, back);
    if (strcmp(there, back) == 0) {
        buf_printf(out, "%s <-> %s: %s", pair->a, pair->b, there);
        return;
    }
    if (!is_healthy(pair->there)) {
        buf_printf(out, "%s -> %s: %s", pair->a, pair->b, there);
    }
    buf_append_str(out, both ? between : "");
    if (!is_healthy(pair->back)) {
        buf_printf(out, "%s -> %s: %s", pair->b, pair->a, back);
    }
}

static void list_pair(struct pair pair, struct buf *answer) {
    if (!is_healthy(pair.there) || !is_healthy(pair.back)) {
        buf_append_str(answer, "link ");
        describe_pair(&pair, "\nlink ", answer);
        buf_append_str(answer, "\n");
    }
}

void dev_links_list(struct dev *dev, struct buf *answer) {
    for (size_t i = 0; i < dev->n_regions; i++) {
        for (size_t j = i + 1; j < dev->n_regions; j++) {
            list_pair(pair_of_regions(dev, i, j), answer);
        }
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        for (size_t j = 0; j < dev->n_nodes; j++) {
            for (size_t k = j + 1; k < dev->n_nodes; k++) {
                list_pair(pair_of_nodes(&dev->regions[i], j, k), answer);
            }
        }
    }
}

/* ---- telling the nodes ---- */

void dev_links_forget(struct dev_node *node) {
    if (node->telling != 0) {
        (void)close(node->tell);
    }
    node->telling = 0;
    node->told = 0;
}

enum { LINKS_MAX = DEV_REGIONS_MAX + DEV_NODES_MAX };

static void add_link(struct link *links, size_t *n, const char *region, uint64_t node,
                     const struct link_fault *to, const struct link_fault *from) {
    if (!is_healthy(to) || !is_healthy(from)) {
        links[*n] = (struct link){.node = node, .to = *to, .from = *from};
        (void)snprintf(links[*n].region, sizeof(links[*n].region), "%s", region);
        (*n)++;
    }
}

static size_t links_of(const struct dev *dev, size_t own, size_t node,
                       struct link links[LINKS_MAX]) {
    const struct dev_region *region = &dev->regions[own];
    size_t n = 0;

    for (size_t i = 0; i < dev->n_regions; i++) {
        add_link(links, &n, dev->regions[i].name, 0, &dev->links[own][i], &dev->links[i][own]);
    }
    for (size_t i = 0; i < dev->n_nodes; i++) {
        add_link(links, &n, "", region->nodes[i].id, &region->links[node][i],
                 &region->links[i][node]);
    }
    return n;
}

/* The request fits into a socket's buffer, so that a node which hangs takes it too. */
static void begin_telling(struct dev *dev, size_t region, size_t number) {
    struct dev_node *node = &dev->regions[region].nodes[number];
    struct link links[LINKS_MAX];
    char folder[DEV_PATH], path[DEV_PATH];
    struct buf body, request;
    struct err err;
    int fd = -1;

    dev_path(folder, node->folder, "data");
    if (!admin_client_path(folder, path, sizeof(path)) ||
        local_socket_connect(path, CONNECT_MS, &fd, &err) != OK) {
        return; /* not yet */
    }
    buf_init(&body, REQUEST_MAX);
    buf_init(&request, 2 * REQUEST_MAX);
    faults_write(&body, links, links_of(dev, region, number, links));
    admin_client_write(&request, "POST", FAULTS_PATH, &body);
    CHECK(!body.failed && !request.failed);
    if (send(fd, request.data, request.len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)request.len) {
        node->tell = fd;
        node->telling = dev->links_number;
    } else {
        (void)close(fd);
    }
    buf_fini(&body);
    buf_fini(&request);
}

static void go_on_telling(struct dev_node *node) {
    static const char done[] = "HTTP/1.1 200";
    char answer[512] = "";
    ssize_t got = recv(node->tell, answer, sizeof(answer) - 1, MSG_DONTWAIT);

    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (got > 0) { /* the status line comes in one piece */
        node->told = node->telling;
        if (strncmp(answer, done, sizeof(done) - 1) != 0) {
            print(stderr, "redoubt: %s rejected the update of its link faults: %s\n", node->name,
                  answer);
        }
    }
    node->telling = 0;
    (void)close(node->tell);
}

void dev_links_tell(struct dev *dev) {
    for (size_t i = 0; i < dev->n_all; i++) {
        struct dev_node *node = &dev->all[i];
        if (node->telling != 0) {
            go_on_telling(node);
        }
        if (node->telling == 0 && node->pid != 0 && node->told != dev->links_number) {
            begin_telling(dev, i / dev->n_nodes, i % dev->n_nodes);
        }
    }
}

/* One that still has the state before. One that starts keeps silent until it is told, and one that
 * is paused is told as soon as it goes on. */
static const struct dev_node *find_behind(const struct dev *dev) {
    for (size_t i = 0; i < dev->n_all; i++) {
        const struct dev_node *node = &dev->all[i];
        if (node->pid != 0 && node->fault == DEV_NO_FAULT && node->told != 0 &&
            node->told != dev->links_number) {
            return node;
        }
    }
    return NULL;
}

/* Returns a node that did not take it in; NULL: it is in force. */
static const struct dev_node *settle(struct dev *dev) {
    const struct timespec nap = {.tv_nsec = 2 * 1000 * 1000};
    const uint64_t deadline_ms = dev_now_ms() + SETTLE_MS;

    if (++dev->links_number == 0) {
        dev->links_number = 1;
    }
    dev_links_tell(dev);
    while (find_behind(dev) != NULL && dev_now_ms() < deadline_ms) {
        (void)nanosleep(&nap, NULL);
        dev_links_tell(dev);
    }
    return find_behind(dev);
}

/* ---- a question ---- */

/* Two regions, or two nodes of one. False, with the answer said. */
static bool find_pair(struct dev *dev, const char *a, const char *b, struct pair *ret,
                      struct buf *answer) {
    struct dev_target ends[2];

    if (!dev_find_target(dev, a, &ends[0], answer) || !dev_find_target(dev, b, &ends[1], answer)) {
        return false;
    }
    if (ends[0].is_node != ends[1].is_node ||
        (ends[0].is_node ? ends[0].region != ends[1].region || ends[0].first == ends[1].first
                         : ends[0].region == ends[1].region)) {
        buf_printf(answer, "no "
                           "a link is between two regions, or two nodes of one region\n");
        return false;
    }
    *ret = ends[0].is_node
               ? pair_of_nodes(ends[0].region, (size_t)(ends[0].first - ends[0].region->nodes),
                               (size_t)(ends[1].first - ends[1].region->nodes))
               : pair_of_regions(dev, (size_t)(ends[0].region - dev->regions),
                                 (size_t)(ends[1].region - dev->regions));
    return true;
}

static void answer_settled(struct dev *dev, const struct buf *done, struct buf *answer) {
    const struct dev_node *behind = settle(dev);

    buf_append(answer, done->data, done->len);
    if (behind != NULL) {
        buf_printf(answer, " (%s is not responding; it will get the change when it responds)",
                   behind->name);
    }
    buf_append_str(answer, "\n");
}

static void heal_all(struct dev *dev, bool is_check, struct buf *done) {
    buf_append_str(done, "ok "
                         "all links are healthy");
    if (!is_check) {
        memset(dev->links, 0, sizeof(dev->links));
        for (size_t i = 0; i < dev->n_regions; i++) {
            memset(dev->regions[i].links, 0, sizeof(dev->regions[i].links));
        }
    }
}

/* Into `done` when it can be done, else into `answer`. */
static bool change_pair(struct dev *dev, const struct link_verb *verb, const struct words *words,
                        bool is_check, struct buf *done, struct buf *answer) {
    const char *value = words->n > 2 ? words->at[2] : "";
    struct link_fault there, back;
    struct pair pair;

    if (!find_pair(dev, words->at[0], words->at[1], &pair, answer)) {
        return false;
    }
    there = *pair.there;
    back = *pair.back;
    if (!verb->act(value, &there, answer) ||
        (words->n == verb->n && !verb->act(value, &back, answer))) {
        return false;
    }
    if (!is_check) {
        *pair.there = there;
        *pair.back = back;
    }
    buf_append_str(done, "ok ");
    describe_pair(&pair, "; ", done);
    return true;
}

static bool words_fit(const struct link_verb *verb, const struct words *words) {
    if (words->n <= verb->n || !verb->may_be_one_way) {
        return words->n == verb->n;
    }
    return strcmp(words->at[verb->n], "--one-way") == 0 &&
           (words->n == verb->n + 1 ||
            (words->n == verb->n + 2 && strcmp(words->at[verb->n + 1], "yes") == 0));
}

bool dev_links_do(struct dev *dev, const char *name, const char *rest, bool is_check,
                  struct buf *answer) {
    const struct link_verb *verb = NULL;
    struct words words;
    struct buf done;
    bool is_done = false;

    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        verb = strcmp(verbs[i].verb, name) == 0 ? &verbs[i] : verb;
    }
    if (verb == NULL) {
        return false;
    }
    buf_init(&done, sizeof(words.text));
    if (verb->act == heal && rest[0] == '\0') {
        heal_all(dev, is_check, &done);
        is_done = true;
    } else if (!split(rest, &words) || !words_fit(verb, &words)) {
        buf_printf(answer,
                   "no "
                   "expected: %s\n",
                   verb->usage);
    } else {
        is_done = change_pair(dev, verb, &words, is_check, &done, answer);
    }
    if (is_done && is_check) {
        buf_append_str(answer, "ok "
                               "the request is valid\n");
    } else if (is_done) {
        print(stdout, "%.*s\n", (int)done.len - 3, (const char *)done.data + 3);
        answer_settled(dev, &done, answer);
    }
    buf_fini(&done);
    return true;
}
