/* Tells a trusted peer whether its caller may use this region's KMS keys for a secret. */
#include "api/access/key_questions.h"

#include "api/access/key_access.h"
#include "api/access/writer.h"
#include "api/admin/admin.h"
#include "model/secret_id.h"
#include "replication/inbound_check.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

#define IN(X) IN_DOCUMENT(X)
OP_IN(IN)

static bool question_is_valid(const Redoubt__KeyQuestion *question) {
    if (question->purpose == REDOUBT__KEY_PURPOSE__KEY_TO_NAME) {
        return account_is_valid(question->account) && kms_name_is_valid(question->key);
    }
    return key_purpose_actions(question->purpose) != NULL &&
           inbound_place_is_valid(question->account, question->name) && question->suffix != NULL &&
           text_is_at_most(question->suffix, LIMIT_ARN_SUFFIX) &&
           text_is_at_most(question->version_id, LIMIT_TOKEN) &&
           text_is_at_most(question->key, LIMIT_KMS_KEY_ID);
}

static bool message_is_valid(const Redoubt__KeyQuestions *message) {
    bool is_valid = message != NULL && message->caller != NULL &&
                    writer_is_valid(message->caller) && message->n_items <= KEY_QUESTIONS_MAX;

    for (size_t i = 0; is_valid && i < message->n_items; i++) {
        is_valid = question_is_valid(message->items[i]);
    }
    return is_valid;
}

/* An alias of a group's key does not count, because its deletion may still be on its way. */
static enum errc answer_about_alias(const struct view *view, const Redoubt__KeyQuestion *question,
                                    enum key_answer *ret) {
    AUTO(text_release) char *key_id = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;
    bool is_owned = false;
    enum errc code = view_alias(view, question->account, question->key, &key_id);

    code = code == OK && key_id != NULL ? view_key(view, question->account, key_id, &key) : code;
    code = code == OK ? view_key_is_owned(view, key, &is_owned) : code;
    *ret = key_id != NULL && !is_owned ? KEY_REFUSED : KEY_ALLOWED;
    return code;
}

static enum errc check_key_access(struct task *task) {
    const Redoubt__KeyQuestions *message = op_unpack(
        task->arena, &redoubt__key_questions__descriptor, ((const struct in *)task->in)->document);
    struct op_context client = *task->context;
    char answers[KEY_QUESTIONS_MAX + 1] = "";

    if (!message_is_valid(message)) {
        return err_set(task->err, ERR_MALFORMED, "\"document\" must list questions about keys.");
    }
    enum errc code = writer_become(&client, message->caller);
    const bool knows_caller = code == OK;

    code = code == ERR_ACCESS_DENIED ? OK : code;
    client.op = NULL;
    client.signed_region = client.region;
    for (size_t i = 0; code == OK && i < message->n_items; i++) {
        enum key_answer answer = KEY_SILENT;

        client.account = message->items[i]->account;
        code = message->items[i]->purpose == REDOUBT__KEY_PURPOSE__KEY_TO_NAME
                   ? answer_about_alias(client.view, message->items[i], &answer)
               : knows_caller ? key_access_answer(&client, message->items[i], &answer)
                              : OK;
        answers[i] = (char)answer;
    }
    ((struct key_answers *)task->out)->answers = arena_strdup(task->arena, answers);
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_check_key_access = {
    ADMIN_OP(READ, "CheckKeyAccess", "POST " KEY_QUESTIONS_PATH, VIA_PEER),
    .summary = "Tell a trusted peer whether its caller may use this region's KMS keys for a secret",
    .in = &in_shape,
    .out = &key_answers_shape,
    .admin.site = RUNS_HERE,
    .admin.run = check_key_access,
};
