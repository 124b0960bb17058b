/* Forwards IP packets between TUN devices with a fixed delay and random loss. It does the job of
 * netem, which some kernels lack, so that TCP and TLS meet a real long-distance link.
 *
 *   wan DELAY_US SEED DEVICE=ADDRESS...
 *
 * The program creates the devices and prints "ready". A packet from any device goes to the device
 * whose IPv4 address is its destination. Each line "LOSS_PPM ISOLATED" on the standard input sets
 * the loss in parts per million, and a bit mask of the devices that lose all their packets. The
 * response is a line with the numbers of forwarded, randomly lost and overflowed packets so far,
 * and the forwarded bytes with their IP headers. The program ends with its standard input. */
#include "base/check.h"
#include "bench/request.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
    DEVICES_MAX = 8,
    MTU = 1500,
    IP_HEADER = 20,
    IP_DESTINATION_AT = 16,
    QUEUE_PACKETS = 16384,
    READS_MAX = 64, /* from one device, before the packets that are due get their turn */
    NS_PER_SECOND = 1000 * 1000 * 1000,
};

struct packet {
    uint64_t due_ns;
    size_t from, to, len;
    uint8_t data[MTU];
};

struct wan {
    struct pollfd fds[DEVICES_MAX + 1]; /* the devices, and then the standard input */
    struct in_addr addresses[DEVICES_MAX];
    size_t n;
    uint64_t delay_ns, random;
    unsigned long loss_ppm, isolated;
    struct packet queue[QUEUE_PACKETS]; /* a ring; all packets have one delay, so it is in order */
    size_t first, n_queued;
    unsigned long long forwarded, lost, overflowed, bytes;
};

static bool add_device(struct wan *wan, char *argument) {
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    char *address = strchr(argument, '=');
    const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0 || address == NULL || address - argument >= IFNAMSIZ ||
        inet_pton(AF_INET, address + 1, &wan->addresses[wan->n]) != 1) {
        return false;
    }
    memcpy(request.ifr_name, argument, (size_t)(address - argument));
    wan->fds[wan->n++] = (struct pollfd){.fd = fd, .events = POLLIN};
    return ioctl(fd, TUNSETIFF, &request) == 0;
}

/* Returns wan->n if no device has the packet's destination. */
static size_t find_destination(const struct wan *wan, const struct packet *packet) {
    const bool is_ipv4 = packet->len >= IP_HEADER && packet->data[0] >> 4 == 4;

    for (size_t i = 0; is_ipv4 && i < wan->n; i++) {
        if (memcmp(packet->data + IP_DESTINATION_AT, &wan->addresses[i], 4) == 0) {
            return i;
        }
    }
    return wan->n;
}

static bool is_isolated(const struct wan *wan, const struct packet *packet) {
    return ((wan->isolated >> packet->from | wan->isolated >> packet->to) & 1) != 0;
}

static void read_packets(struct wan *wan, size_t from) {
    for (int i = 0; i < READS_MAX; i++) {
        /* One slot always stays free, and takes the packets of an overflow. */
        struct packet *packet = &wan->queue[(wan->first + wan->n_queued) % QUEUE_PACKETS];
        const ssize_t len = read(wan->fds[from].fd, packet->data, MTU);
        if (len <= 0) {
            return;
        }
        packet->due_ns = now_ns() + wan->delay_ns;
        packet->len = (size_t)len;
        packet->from = from;
        packet->to = find_destination(wan, packet);
        if (packet->to == wan->n || is_isolated(wan, packet)) {
            continue;
        }
        if (any_number(wan->random++) % 1000000 < wan->loss_ppm) {
            wan->lost++;
        } else if (wan->n_queued == QUEUE_PACKETS - 1) {
            wan->overflowed++;
        } else {
            wan->n_queued++;
        }
    }
}

/* An isolation also takes the packets that are already on their way. */
static void write_due_packets(struct wan *wan) {
    while (wan->n_queued > 0 && wan->queue[wan->first].due_ns <= now_ns()) {
        const struct packet *packet = &wan->queue[wan->first];
        if (!is_isolated(wan, packet) &&
            write(wan->fds[packet->to].fd, packet->data, packet->len) > 0) {
            wan->forwarded++;
            wan->bytes += packet->len;
        }
        wan->first = (wan->first + 1) % QUEUE_PACKETS;
        wan->n_queued--;
    }
}

/* Returns false at the end of the input. The sender waits for each response, so stdio never holds a
 * line that poll does not see. */
static bool read_order(struct wan *wan) {
    char line[64], *rest;

    if (fgets(line, sizeof(line), stdin) == NULL) {
        return false;
    }
    wan->loss_ppm = strtoul(line, &rest, 10);
    wan->isolated = strtoul(rest, NULL, 10);
    (void)printf("%llu %llu %llu %llu\n", wan->forwarded, wan->lost, wan->overflowed, wan->bytes);
    return fflush(stdout) == 0;
}

static void wait_for_events(struct wan *wan) {
    const uint64_t now = now_ns(), due_ns = wan->queue[wan->first].due_ns;
    const uint64_t wait_ns = due_ns > now ? due_ns - now : 0;
    const struct timespec timeout = {.tv_sec = (time_t)(wait_ns / NS_PER_SECOND),
                                     .tv_nsec = (long)(wait_ns % NS_PER_SECOND)};

    CHECK(ppoll(wan->fds, wan->n + 1, wan->n_queued > 0 ? &timeout : NULL, NULL) >= 0);
}

int main(int argc, char **argv) {
    static struct wan wan;

    if (argc < 5 || argc > 3 + DEVICES_MAX) {
        (void)fprintf(stderr, "usage: wan DELAY_US SEED DEVICE=ADDRESS DEVICE=ADDRESS...\n");
        return 2;
    }
    wan.delay_ns = strtoull(argv[1], NULL, 10) * 1000;
    wan.random = any_number(strtoull(argv[2], NULL, 10));
    for (int i = 3; i < argc; i++) {
        if (!add_device(&wan, argv[i])) {
            (void)fprintf(stderr,
                          "wan: cannot create the device %s. Run as root, with /dev/net/tun.\n",
                          argv[i]);
            return 1;
        }
    }
    wan.fds[wan.n] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    CHECK(prctl(PR_SET_TIMERSLACK, 1UL) == 0);
    (void)printf("ready\n");
    (void)fflush(stdout);
    do {
        wait_for_events(&wan);
        write_due_packets(&wan);
        for (size_t i = 0; i < wan.n; i++) {
            /* A device reports an error when its namespace has been deleted. */
            CHECK((wan.fds[i].revents & POLLERR) == 0);
            if (wan.fds[i].revents != 0) {
                read_packets(&wan, i);
            }
        }
    } while (wan.fds[wan.n].revents == 0 || read_order(&wan));
    return 0;
}
