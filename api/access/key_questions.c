#include "api/access/key_questions.h"

#include "api/access/writer.h"
#include "base/text.h"

#include <string.h>

#define ANSWERS_FIELD(...) OP_FIELD(struct key_answers, __VA_ARGS__)
static const struct field answers_fields[] = {KEY_ANSWERS(ANSWERS_FIELD)};
const struct shape key_answers_shape = {sizeof(struct key_answers), answers_fields,
                                        ARRAY_LEN(answers_fields)};

static bool is_same_question(const Redoubt__KeyQuestion *a, const Redoubt__KeyQuestion *b) {
    return a->purpose == b->purpose && texts_are_equal(a->account, b->account) &&
           texts_are_equal(a->name, b->name) && texts_are_equal(a->suffix, b->suffix) &&
           texts_are_equal(a->version_id, b->version_id) && texts_are_equal(a->key, b->key);
}

static char *copy_of(struct arena *arena, const char *text) {
    return text != NULL ? arena_strdup(arena, text) : NULL;
}

static bool can_ask(const struct op_context *context, const char *region) {
    return context->shares_identities && peer_regions_trust(context->regions, region);
}

static enum errc add_question(struct op_context *context, const char *region,
                              const Redoubt__KeyQuestion *question) {
    struct key_questions *questions = context->key_questions;
    struct arena *arena = context->arena;

    if (questions->n == KEY_QUESTIONS_MAX) {
        return err_default(context->err, ERR_UNAVAILABLE);
    }
    if (questions->items == NULL) {
        questions->items = arena_alloc(arena, KEY_QUESTIONS_MAX * sizeof(*questions->items));
    }
    struct key_question added = {.region = arena_strdup(arena, region),
                                 .message = REDOUBT__KEY_QUESTION__INIT};

    added.message.has_purpose = true;
    added.message.purpose = question->purpose;
    added.message.account = copy_of(arena, question->account);
    added.message.name = copy_of(arena, question->name);
    added.message.suffix = copy_of(arena, question->suffix);
    added.message.version_id = copy_of(arena, question->version_id);
    added.message.key = copy_of(arena, question->key);
    if (questions->items == NULL || arena->failed) {
        return op_no_memory(context);
    }
    questions->items[questions->n++] = added;
    return OK;
}

enum errc key_questions_ask(struct op_context *context, const char *region,
                            const Redoubt__KeyQuestion *question, enum key_answer *ret) {
    const struct key_questions *questions = context->key_questions;

    if (questions == NULL || !can_ask(context, region)) {
        *ret = KEY_UNKNOWN;
        return OK;
    }
    *ret = KEY_ALLOWED;
    for (size_t i = 0; i < questions->n; i++) {
        const struct key_question *known = &questions->items[i];

        if (strcmp(known->region, region) == 0 && is_same_question(&known->message, question)) {
            *ret = known->answer != KEY_UNASKED ? known->answer : KEY_ALLOWED;
            return OK;
        }
    }
    return add_question(context, region, question);
}

bool key_questions_are_open(const struct key_questions *questions) {
    return questions->n > 0 && questions->items[questions->n - 1].answer == KEY_UNASKED;
}

static bool is_open_for(const struct key_question *question, const char *region) {
    return question->answer == KEY_UNASKED && strcmp(question->region, region) == 0;
}

const char *key_questions_encode(const struct op_context *context, const char *region) {
    struct key_questions *questions = context->key_questions;
    Redoubt__KeyQuestions message = REDOUBT__KEY_QUESTIONS__INIT;
    Redoubt__KeyQuestion *items[KEY_QUESTIONS_MAX];

    message.caller = writer_of(context);
    message.items = items;
    for (size_t i = 0; i < questions->n; i++) {
        if (is_open_for(&questions->items[i], region)) {
            items[message.n_items++] = &questions->items[i].message;
        }
    }
    const char *packed = message.caller != NULL ? op_pack(context->arena, &message.base) : NULL;

    return packed != NULL ? arena_printf(context->arena, "{\"document\":\"%s\"}", packed) : NULL;
}

void key_questions_settle(struct key_questions *questions, const char *region,
                          const char *answers) {
    const char *next = answers != NULL ? answers : "";

    for (size_t i = 0; i < questions->n; i++) {
        if (is_open_for(&questions->items[i], region)) {
            const bool is_answer =
                *next == KEY_ALLOWED || *next == KEY_REFUSED || *next == KEY_UNKNOWN;

            questions->items[i].answer = is_answer ? (enum key_answer) * next : KEY_SILENT;
            next += *next != '\0' ? 1 : 0;
        }
    }
}
