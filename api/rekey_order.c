#include "api/rekey_order.h"

#include "base/folder.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_authorities.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SELF struct rekey_order
static const struct json_member order_members[] = {
    {"started_ms", MEMBER_COUNT, NEEDED(started_ms)},
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"node", MEMBER_ID, NEEDED(node)},
    {"stolen", MEMBER_TEXT, AT(stolen)},
    {"stolen_regions", MEMBER_TEXT, AT(stolen_regions)},
    {"regions", MEMBER_TEXT, NEEDED(regions)},
    {"authority", MEMBER_TEXT, NEEDED(authority)},
    {"former", MEMBER_LONG, NEEDED(former), .max = AUTHORITIES_TEXT - TLS_WORD},
    {"pins", MEMBER_LONG, NEEDED(pins), .max = REKEY_PINS_TEXT},
};
const struct json_struct rekey_order_json = JSON_STRUCT(order_members);
#undef SELF

#define SELF struct rekey_message
static const struct json_member message_members[] = {
    {"order", MEMBER_LONG, NEEDED(text), .max = REKEY_ORDER_TEXT},
    {"node_proof", MEMBER_TEXT, NEEDED(node_proof)},
    {"former_proof", MEMBER_TEXT, AT(former_proof)},
    {"stage", MEMBER_COUNT, NEEDED(stage), .max = REKEY_DONE},
    {"stage_proof", MEMBER_TEXT, NEEDED(stage_proof)},
};
const struct json_struct rekey_message_json = JSON_STRUCT(message_members);
#undef SELF

#define SELF struct rekey_progress
static const struct json_member progress_members[] = {
    {"started_ms", MEMBER_POSITIVE, AT(started_ms)},
    {"stage", MEMBER_POSITIVE, AT(stage)},
    {"region", MEMBER_TEXT, AT(region)},
    {"node", MEMBER_ID, AT(node)},
    {"serves_clients", MEMBER_FLAG, AT(serves_clients)},
    {"stale_files", MEMBER_FLAG, AT(has_stale_files)},
    {"obstacle", MEMBER_TEXT, AT(obstacle)},
};
const struct json_struct rekey_progress_json = JSON_STRUCT(progress_members);
#undef SELF

const char *rekey_stage_text(uint64_t stage) {
    return stage == REKEY_DONE ? "done" : stage == REKEY_RENEW ? "renew" : "trust";
}

void rekey_key_request(const struct rekey_order *order, const char *region, uint64_t node,
                       char out[REKEY_KEY_REQUEST]) {
    (void)snprintf(out, REKEY_KEY_REQUEST, "%.*s %016" PRIx64 " %s", LIMIT_REGION_NAME, region,
                   node, order->authority);
}

enum errc rekey_message_read(const char *text, struct rekey_message *ret, struct err *err) {
    enum errc code =
        json_struct_read(&rekey_message_json, (const uint8_t *)text, strlen(text), ret, err);

    if (code == OK && ret->text != NULL) {
        code = json_struct_read(&rekey_order_json, (const uint8_t *)ret->text, strlen(ret->text),
                                &ret->order, err);
    }
    return code != OK || (ret->order.former != NULL && ret->order.pins != NULL &&
                          ret->order.started_ms > 0 && ret->stage >= REKEY_TRUST &&
                          tls_proof_is_valid(ret->order.authority, REKEY_STAGE_LABEL,
                                             rekey_stage_text(ret->stage), ret->stage_proof))
               ? code
               : err_set(err, ERR_MALFORMED,
                         "The order is incomplete, or its authority has not signed its stage.");
}

bool rekey_message_load(const char *data, struct rekey_message *ret) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    char path[PATH_MAX];
    struct err ignored;

    *ret = (struct rekey_message){.text = NULL};
    return data != NULL && folder_path(path, data, REKEY_ORDER_FILE, NULL, NULL) == OK &&
           key_file_read(path, KEY_FILE_PUBLIC, REKEY_MESSAGE_TEXT, &text, NULL) == OK &&
           rekey_message_read((const char *)text.data, ret, &ignored) == OK;
}

void rekey_message_fini(struct rekey_message *message) {
    wipe_free(message->text);
    wipe_free(message->order.former);
    wipe_free(message->order.pins);
    message->text = message->order.former = message->order.pins = NULL;
}

void rekey_board_init(struct rekey_board *board) {
    *board = (struct rekey_board){.has_news = false};
    CHECK(pthread_mutex_init(&board->lock, NULL) == 0);
    CHECK(pthread_mutex_init(&board->file_lock, NULL) == 0);
}

void rekey_board_fini(struct rekey_board *board) {
    CHECK(pthread_mutex_destroy(&board->lock) == 0);
    CHECK(pthread_mutex_destroy(&board->file_lock) == 0);
}

void rekey_board_publish(struct rekey_board *board, const struct rekey_progress *progress,
                         const char *certificate) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    board->progress = *progress;
    (void)snprintf(board->certificate, sizeof(board->certificate), "%s", certificate);
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}

struct rekey_progress rekey_board_read(struct rekey_board *board) {
    struct rekey_progress progress = {.started_ms = 0};

    if (board != NULL) {
        CHECK(pthread_mutex_lock(&board->lock) == 0);
        progress = board->progress;
        CHECK(pthread_mutex_unlock(&board->lock) == 0);
    }
    return progress;
}

void rekey_board_read_certificate(struct rekey_board *board, char out[TLS_WORD + 1]) {
    out[0] = '\0';
    if (board != NULL) {
        CHECK(pthread_mutex_lock(&board->lock) == 0);
        memcpy(out, board->certificate, TLS_WORD + 1);
        CHECK(pthread_mutex_unlock(&board->lock) == 0);
    }
}
