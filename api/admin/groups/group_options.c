#include "api/admin/groups/group_options.h"

#include "storage/groups/group_role.h"

enum { AUTOMATIC_MEMBERS_MIN = 3 };

bool group_options_are_given(const struct group_options_in *in) {
    return in->acks[0] != '\0' || in->automatic.present || in->preferred[0] != '\0' ||
           in->reads[0] != '\0';
}

bool group_options_are_used(const Redoubt__GroupConfig *config) {
    return config->acks_majority || config->n_preferred > 0;
}

/* Leaves *value as it is if `text` is empty. */
static enum errc read_choice(const char *option, const char *text, const char *off, const char *on,
                             protobuf_c_boolean *value, struct err *err) {
    if (text[0] == '\0') {
        return OK;
    }
    if (strcmp(text, off) != 0 && strcmp(text, on) != 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "\"%s\" must be \"%s\" or \"%s\".", option, off,
                       on);
    }
    *value = strcmp(text, on) == 0;
    return OK;
}

static bool is_preferred(const Redoubt__GroupConfig *config, const char *region) {
    for (size_t i = 0; i < config->n_preferred; i++) {
        if (strcmp(config->preferred[i], region) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc set_preferred(const char *given, struct arena *arena, Redoubt__GroupConfig *config,
                               struct err *err) {
    char *const *before = config->preferred;
    const size_t n_before = given[0] == '\0' ? config->n_preferred : 0;
    char *text = arena_strdup(arena, given);

    config->preferred = arena_alloc(arena, (n_before + LIMIT_GROUP_MEMBERS) * sizeof(char *));
    config->n_preferred = 0;
    if (text == NULL || config->preferred == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < n_before; i++) {
        if (group_find_member(config, before[i]) != NULL) {
            config->preferred[config->n_preferred++] = before[i];
        }
    }
    if (given[0] == '\0' || strcmp(given, "none") == 0) {
        return OK;
    }
    for (char *region = strsep(&text, ","); region != NULL; region = strsep(&text, ",")) {
        if (group_find_witness(config, region) != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER, "%s is a witness, and is never the primary.",
                           region);
        }
        if (group_find_member(config, region) == NULL || is_preferred(config, region)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "The preferred region \"%s\" is not a member of the group %s, or is "
                           "named twice. List members after --prefer, as in us-east-1,eu-west-1.",
                           region, config->name);
        }
        config->preferred[config->n_preferred++] = region;
    }
    return OK;
}

static enum errc check_combination(const struct group_options_in *in,
                                   const Redoubt__GroupConfig *config, struct err *err) {
    if (config->is_automatic && !config->acks_majority) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--automatic needs --acks majority, because an automatic failover must not "
                       "lose an acknowledged write.");
    }
    if (config->reads_linearizable && !config->acks_majority) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--reads linearizable needs --acks majority, because only a majority can "
                       "confirm that a value is current.");
    }
    if (config->is_automatic && group_count_participants(config) < AUTOMATIC_MEMBERS_MIN) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "Automatic failover needs at least three members, and the group %s would "
                       "have two. One of two regions cannot tell a lost primary from a cut link. "
                       "%s",
                       config->name,
                       in->automatic.present
                           ? "Add a third region or a witness, or leave out --automatic."
                           : "Add another region first, or add --no-automatic.");
    }
    return OK;
}

enum errc group_options_apply(const struct group_options_in *in, struct arena *arena,
                              Redoubt__GroupConfig *config, struct err *err) {
    enum errc code = read_choice("acks", in->acks, "1", "majority", &config->acks_majority, err);

    if (!config->acks_majority) {
        config->is_automatic = config->reads_linearizable = false;
    }
    if (in->automatic.present) {
        config->is_automatic = in->automatic.value;
    }
    if (code == OK) {
        code = read_choice("reads", in->reads, "local", "linearizable", &config->reads_linearizable,
                           err);
    }
    /* An option that is off is not encoded, so that regions below its level accept the record. */
    config->has_acks_majority = config->acks_majority;
    config->has_is_automatic = config->is_automatic;
    config->has_reads_linearizable = config->reads_linearizable;
    code = code == OK ? set_preferred(in->preferred, arena, config, err) : code;
    return code == OK ? check_combination(in, config, err) : code;
}

bool group_options_repeat(struct arena *arena, Redoubt__GroupConfig wanted,
                          const Redoubt__GroupConfig *stored) {
    bool is_equal =
        wanted.n_members == stored->n_members && wanted.n_witnesses == stored->n_witnesses;

    for (size_t i = 0; is_equal && i < group_count_participants(&wanted); i++) {
        is_equal = group_find_participant(stored, group_participant(&wanted, i)->region) != NULL;
    }
    if (!wanted.has_takes_keys) { /* the earlier run may have chosen the default */
        wanted.has_takes_keys = wanted.takes_keys = stored->takes_keys;
    }
    wanted.has_owns_keys = wanted.owns_keys = wanted.owns_keys || stored->owns_keys;
    wanted.members = stored->members;
    wanted.witnesses = stored->witnesses;
    wanted.version = stored->version;
    wanted.created_ms = stored->created_ms;
    wanted.has_trusts_restarts = stored->has_trusts_restarts;
    wanted.trusts_restarts = stored->trusts_restarts;
    wanted.has_marks_former_keys = wanted.marks_former_keys = stored->marks_former_keys;
    wanted.has_predates_names = wanted.predates_names = stored->predates_names;
    const char *asked = is_equal ? op_pack(arena, &wanted.base) : NULL;
    const char *present = op_pack(arena, &stored->base);

    return asked != NULL && present != NULL && strcmp(asked, present) == 0;
}
