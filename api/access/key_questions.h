/* Collects a request's questions about the KMS keys of other regions. Only a key's own region has
 * its policy, grants and aliases.
 *
 * A handler cannot wait, so a new question is provisionally answered with KEY_ALLOWED. The pipeline
 * discards the result of a handler that has left questions open. It asks the regions, and runs the
 * handler again (api/pipeline/request_keys.h). Everything lives in the request's arena. Worker
 * threads. */
#ifndef API_ACCESS_KEY_QUESTIONS_H
#define API_ACCESS_KEY_QUESTIONS_H

#include "api/access/key_questions.pb-c.h"
#include "api/operations/op.h"

#define KEY_QUESTIONS_PATH "/v1/keys/check"

/* A request has at most one question for each replica, member, or secret of a batch. The rest
 * leaves room for secrets that change while the request waits. */
enum { KEY_QUESTIONS_MAX = 2 * (LIMIT_REPLICAS + LIMIT_GROUP_MEMBERS) };

/* The response has one of these characters for each question. */
enum key_answer {
    KEY_ALLOWED = 'y',
    KEY_REFUSED = 'n',
    KEY_UNKNOWN = '?', /* the region has no such key, or does not share this region's identities */
    KEY_SILENT = '-',  /* the region has not answered, or does not know the caller yet */
    KEY_UNASKED = 0,
};

struct key_question {
    const char *region;
    Redoubt__KeyQuestion message;
    enum key_answer answer;
};

struct key_questions {
    struct key_question *items; /* NULL until the first question */
    size_t n;
};

#define KEY_ANSWERS(X) OP_PLAIN(X, STR, answers, "answers")
DECLARE_SHAPE_STRUCT(key_answers, KEY_ANSWERS)
extern const struct shape key_answers_shape;

/* Sets *ret to the answer of `region`, which is never KEY_UNASKED. Copies the question. */
MUSTCHECK enum errc key_questions_ask(struct op_context *context, const char *region,
                                      const Redoubt__KeyQuestion *question, enum key_answer *ret);

/* Returns true if a handler has relied on a provisional answer. */
bool key_questions_are_open(const struct key_questions *questions);
/* Returns the request body with the open questions for `region`, or NULL if memory runs out. */
const char *key_questions_encode(const struct op_context *context, const char *region);
/* Closes the open questions for `region`. `answers` is NULL if the region has not answered. */
void key_questions_settle(struct key_questions *questions, const char *region, const char *answers);

#endif
