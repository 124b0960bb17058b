/* The order that replaces the deployment's authority, and a node's progress with it
 * (cluster/REGION.md, "Replacing the authority").
 *
 * A request stores the order in the data folder. The main thread derives the node's files from it,
 * and publishes the result (server/rekey_keeper.h). Any thread may call these functions. */
#ifndef API_REKEY_ORDER_H
#define API_REKEY_ORDER_H

#include "crypto/tls/tls_proof.h"
#include "model/json_struct.h"

#include <pthread.h>
#include <stdatomic.h>

#define AUTHORITY_KEY_PATH   "/v1/rekey/authority-key"

/* The following files are in the data folder. */
#define REKEY_ORDER_FILE     "rekey.json"
#define REKEY_PEERS_FILE     "authority.crt"     /* it takes the place of [peer] ca */
#define REKEY_CLIENTS_FILE   "authority-api.crt" /* the authorities of the API's certificates */
#define REKEY_KEY_FILE       "authority.key"     /* it takes the place of [peer] ca_key */
#define REKEY_NEXT_KEY_FILE  "authority.key.next"

#define REKEY_ORDER_LABEL    "Redoubt new authority\n"
#define REKEY_STAGE_LABEL    "Redoubt stage of a new authority\n"
#define REKEY_KEY_LABEL      "Redoubt request for a new authority's key\n"

/* These objections to an order end by themselves, when the lists of known nodes are current. */
#define REKEY_UNKNOWN_SIGNER "it does not know the key that has signed the order"
#define REKEY_NOT_ON_RECORD  "its certificate is not the one on record"

/* Nodes exchange and store these numbers. */
enum rekey_stage {
    REKEY_TRUST = 1, /* nodes trust only the new authority and the pins; clients trust both */
    REKEY_RENEW = 2, /* nodes get certificates from the new authority, and signers get its key */
    REKEY_DONE = 3,  /* the pins and the former authorities are dropped */
};

enum {
    REKEY_NAMES = 512,
    REKEY_REGIONS = (LIMIT_PEERS + 1) * (LIMIT_REGION_NAME + 1),
    REKEY_PINS_TEXT = 192 * 1024, /* about 250 certificates of nodes */
    REKEY_ORDER_TEXT = 256 * 1024,
    REKEY_MESSAGE_TEXT = 2 * REKEY_ORDER_TEXT,
    REKEY_WHY = 256,
};

/* Commas separate the entries of all lists. The certificates are words of tls_proof.h. */
struct rekey_order {
    int64_t started_ms; /* a later order replaces an earlier one */
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node;                    /* `region` and `node` name the signer */
    char stolen[REKEY_NAMES];         /* ids of nodes and names of sites; "" if none was stolen */
    char stolen_regions[REKEY_NAMES]; /* the regions of all of these */
    char regions[REKEY_REGIONS];      /* the regions that take part */
    char authority[TLS_WORD + 1];
    char *former; /* owned; the authorities that clients have trusted so far */
    char *pins;   /* owned; the certificates that the other nodes have had before */
};

/* The order as it is sent and stored. */
struct rekey_message {
    char *text;                            /* owned; the order in JSON */
    char node_proof[TLS_PROOF_TEXT + 1];   /* the signer's key has signed `text` */
    char former_proof[TLS_PROOF_TEXT + 1]; /* a former authority has too, or "" */
    uint64_t stage;
    char stage_proof[TLS_PROOF_TEXT + 1]; /* the new authority has signed rekey_stage_text */
    struct rekey_order order;             /* decoded from `text` */
};

extern const struct json_struct rekey_order_json, rekey_message_json;

/* Call rekey_message_fini on *ret, even after an error. Fails with ERR_MALFORMED. */
MUSTCHECK enum errc rekey_message_read(const char *text, struct rekey_message *ret,
                                       struct err *err);
/* Returns false if the data folder has no valid order. *ret must be finished in either case. */
MUSTCHECK bool rekey_message_load(const char *data, struct rekey_message *ret);
void rekey_message_fini(struct rekey_message *message);
const char *rekey_stage_text(uint64_t stage);
/* Writes the text that a node signs with the former authority's key, to get the new one. */
enum { REKEY_KEY_REQUEST = LIMIT_REGION_NAME + TLS_WORD + 32 };
void rekey_key_request(const struct rekey_order *order, const char *region, uint64_t node,
                       char out[REKEY_KEY_REQUEST]);

/* A node's part of `redoubt status`. */
struct rekey_progress {
    int64_t started_ms; /* identifies the node's order; 0 if it has none in effect */
    uint64_t stage;     /* the last stage that the node has completed */
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node;            /* `region` and `node` name the order's signer */
    bool serves_clients;      /* the API has a certificate of the deployment's authority */
    bool has_stale_files;     /* the node's configured files are from the former authority */
    char obstacle[REKEY_WHY]; /* why the node cannot take part in an exchange, or "" */
};

extern const struct json_struct rekey_progress_json;

static inline bool rekey_is_open(const struct rekey_progress *progress) {
    return progress->started_ms != 0 && progress->stage < REKEY_DONE;
}

struct rekey_board {
    pthread_mutex_t lock;
    struct rekey_progress progress;
    char certificate[TLS_WORD + 1]; /* the node shows it to other nodes */
    pthread_mutex_t file_lock;      /* a request holds it while it replaces the order */
    atomic_bool has_news;           /* a request has stored an order or a stage */
};

void rekey_board_init(struct rekey_board *board);
void rekey_board_fini(struct rekey_board *board);
void rekey_board_publish(struct rekey_board *board, const struct rekey_progress *progress,
                         const char *certificate);
/* The next two functions report nothing if the board is NULL. */
struct rekey_progress rekey_board_read(struct rekey_board *board);
void rekey_board_read_certificate(struct rekey_board *board, char out[TLS_WORD + 1]);

#endif
