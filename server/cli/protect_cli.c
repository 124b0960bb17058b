/* `redoubt protect`: puts all secrets and KMS keys of an account into one failover group, with the
 * strongest options that the deployment allows (docs/production.md). */
#include "base/bytes.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "server/cli/default_account.h"
#include "server/cli/protection.h"
#include "server/cli/typed.h"

#include <string.h>
#include <unistd.h>

enum { CONSENT_BYTES = 4, CONSENT_TEXT = 2 * CONSENT_BYTES + 1 };

/* --- before the first step --- */

static bool has_all_secrets(const struct protection *self) {
    const json_t *own = protection_group(self);

    return own != NULL && member_is(own, "prefix", "") && json_array_size(self->stocked) == 0;
}

/* Returns true if the plan is of use although some member lacks the level of fixed regions. A lost
 * site must be replaceable in the middle of an upgrade. */
static bool may_stay_unfixed(const struct protection *self) {
    const json_t *own = protection_group(self);

    return !member_bool(own, "fixed_regions") &&
           (json_array_size(self->keyed) + json_array_size(self->stocked) == 0 ||
            has_all_secrets(self) ||
            (own != NULL && member_is(own, "prefix", "") && protection_changes_members(self)));
}

static void leave_unfixed(const struct cli *cli, struct protection *self) {
    self->is_fixed = false;
    protection_plan(self, cli->server.region);
    CHECK(json_array_clear(self->obstacles) == 0 && json_array_clear(self->gains) == 0);
}

static enum errc check_clashes(const struct protection *self, struct err *err) {
    for (size_t i = 0; i + 1 < json_array_size(self->clashes); i++) {
        print(stderr, "%s\n", json_string_value(json_array_get(self->clashes, i + 1)));
    }
    return json_array_size(self->clashes) == 0
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "%s Delete one of them, or leave a region out with --without",
                         json_string_value(json_array_get(self->clashes, 0)));
}

static enum errc prepare(struct cli *cli, struct protection *self, struct err *err) {
    enum errc code = protection_survey(cli, self, err);

    if (code != OK) {
        return code;
    }
    /* A clash does not keep a group that has every other secret from replacing a site. */
    code = json_array_size(self->stocked) > 0 || !member_is(protection_group(self), "prefix", "")
               ? check_clashes(self, err)
               : OK;
    self->is_fixed = true;
    protection_plan(self, cli->server.region);
    if (code != OK || json_array_size(self->plan) == 0) {
        return code;
    }
    code = protection_find_obstacles(cli, self, err);
    if (code == OK && self->low_region[0] != '\0' && !arg_on(cli, "fixed-regions") &&
        may_stay_unfixed(self)) {
        leave_unfixed(cli, self);
    }
    return code == OK && self->low_region[0] == '\0' ? protection_find_gains(cli, self, err) : code;
}

/* The consent names the callers and their actions, so it lapses when the list changes. */
static void name_consent(const struct protection *self, char ret[CONSENT_TEXT]) {
    uint8_t digest[DIGEST_SIZE] = {0};
    const json_t *row;
    size_t i;

    json_array_foreach(self->gains, i, row) {
        AUTO(json_text_release) json_t *line = NULL;

        hex_encode(digest, CONSENT_BYTES, ret);
        line = json_sprintf("%s %s %s", ret, member_text(row, "arn"), member_text(row, "action"));
        digest_sha256(json_string_value(line), json_string_length(line), digest);
    }
    hex_encode(digest, CONSENT_BYTES, ret);
}

static bool asks(const struct cli *cli) {
    return !arg_on(cli, "yes") && isatty(STDIN_FILENO) == 1;
}

/* Scripts run the command again on an account that a former release has protected, and must go on
 * succeeding. If only the fixed regions would let callers gain access, they wait for consent. */
static bool defers_consent(const struct cli *cli, const struct protection *self) {
    const json_t *own = protection_group(self), *region;
    size_t i;

    json_array_foreach(member_get(self->wanted, "regions"), i, region) {
        if (!texts_have(member_get(own, "regions"), json_string_value(region))) {
            return false;
        }
    }
    return json_array_size(self->gains) > 0 && has_all_secrets(self) &&
           !member_bool(own, "fixed_regions") && !asks(cli) && !arg_on(cli, "dry-run") &&
           !arg_on(cli, "fixed-regions") && !arg_given(cli, "grant-access");
}

static void print_plan(struct cli *cli, const struct protection *self, const char *consent) {
    const json_t *row;
    size_t i;

    out_text(cli, "group", self->name);
    out_member(cli, "steps", json_incref(self->plan));
    if (json_array_size(self->obstacles) > 0) {
        out_member(cli, "obstacles", json_incref(self->obstacles));
    }
    if (json_array_size(self->gains) > 0) {
        out_member(cli, "gains", json_incref(self->gains));
        out_text(cli, "grant_access", consent);
    }
    json_array_foreach(cli->is_json ? NULL : self->plan, i, row) {
        if (i == 0) {
            print(stdout, "The plan:\n");
        }
        group_plan_print(stdout, row);
    }
    json_array_foreach(cli->is_json ? NULL : self->gains, i, row) {
        if (i == 0) {
            print(stdout, "These callers would gain access that they have in no region today:\n");
        }
        print(stdout, "  %s: %s, for example on %s by signing for %s\n", member_text(row, "arn"),
              member_text(row, "action"), member_text(row, "resource"), member_text(row, "region"));
    }
    json_array_foreach(cli->is_json ? NULL : self->obstacles, i, row) {
        print(stdout, "%s\n", json_string_value(row));
    }
}

static enum errc refuse_obstacles(const struct protection *self, struct err *err) {
    char many[COUNT_TEXT];

    (void)err_set(err, ERR_INVALID_REQUEST, "nothing was changed, because of %s.",
                  count_text(many, json_array_size(self->obstacles), "obstacle", "obstacles"));
    return self->low_region[0] != '\0'
               ? err_advise(err, ADVICE_LEVEL_TOO_LOW, self->low_region, "node raise-level")
               : err->code;
}

static enum errc refuse_gains(const struct cli *cli, const struct protection *self,
                              const char *consent, struct err *err) {
    AUTO(buf_fini) struct buf options;
    size_t n = 0;
    char *const *left_out = arg_words(cli, "without", &n);

    buf_init(&options, ADVICE_COMMAND - sizeof("redoubt protect --grant-access ") - CONSENT_TEXT);
    for (size_t i = 0; i < n; i++) {
        buf_printf(&options, " --without %s", SHELL(left_out[i]));
    }
    buf_printf(&options, "%s%s%s%c", arg_on(cli, "existing-keys") ? "" : " --existing-keys no",
               arg_given(cli, "account") ? " --account " : "",
               arg_given(cli, "account") ? self->account : "", '\0');
    (void)err_set(err, ERR_INVALID_REQUEST,
                  "nothing was changed, because the listed callers would gain access. To keep them "
                  "out, make their policies hold in every region, for example with * as the region "
                  "of an ARN.%s%s",
                  options.failed ? " Otherwise add: --grant-access " : "",
                  options.failed ? consent : "");
    return options.failed
               ? err->code
               : err_advise(err, ADVICE_ACCESS_WOULD_GROW, cli->server.region,
                            "protect%s --grant-access %s", (const char *)options.data, consent);
}

/* --yes is older than the list of gains, so it does not accept them. */
static enum errc get_consent(const struct cli *cli, const struct protection *self,
                             const char *consent, struct err *err) {
    const bool has_gains = json_array_size(self->gains) > 0 &&
                           !texts_are_equal(arg_text(cli, "grant-access"), consent);

    if (json_array_size(self->plan) > 0 && asks(cli)) {
        return typed_yes(has_gains ? "Give them that access, and run these commands?"
                                   : "Run these commands?")
                   ? OK
                   : err_set(err, ERR_INVALID_REQUEST, "nothing was changed");
    }
    return has_gains ? refuse_gains(cli, self, consent, err) : OK;
}

/* The members have been asked about all steps, but only the first step can check whether the group
 * may change its members now. */
static void finish_dry_run(struct cli *cli, const struct protection *self, const char *consent) {
    const json_t *step = json_array_get(self->plan, 0);
    char many[COUNT_TEXT];

    cli->status = EXIT_FINDINGS;
    if (json_array_size(self->gains) > 0 && !cli->is_json) {
        print(stdout, "To accept that access, add: --grant-access %s\n", SHELL(consent));
    }
    if (json_array_size(self->obstacles) == 0 && !texts_have(step, "delete") &&
        !texts_have(step, "--add-all-keys")) {
        (void)group_plan_run(cli, step, true);
    } else if (!cli->is_json) {
        print(stdout, "Found %s. Nothing was changed.\n",
              count_text(many, json_array_size(self->obstacles), "obstacle", "obstacles"));
    }
}

/* --- the steps --- */

static enum errc run_steps(struct cli *cli, const struct protection *self, size_t n,
                           struct err *err) {
    for (size_t i = 0; i < n; i++) {
        const json_t *step = json_array_get(self->plan, i);

        if (group_plan_run(cli, step, false) != 0) {
            AUTO(buf_fini) struct buf line = {};

            return err_set(err, ERR_INVALID_REQUEST,
                           "the step `%.400s` has failed. The earlier steps stay in effect. "
                           "Remove the cause, and run `redoubt protect` again",
                           group_plan_command(&line, step));
        }
    }
    return OK;
}

/* Until the group had the whole account, clients could still create secrets in any member. */
static enum errc carry_out(struct cli *cli, struct protection *self, struct err *err) {
    enum errc code = run_steps(cli, self, self->n_gathering, err);

    if (code != OK || self->n_gathering == json_array_size(self->plan)) {
        return code;
    }
    json_decref(self->groups);
    code = group_plan_read(cli, &self->groups, err);
    code = code == OK ? protection_list(cli, self, err) : code;
    code = code == OK ? check_clashes(self, err) : code;
    if (code == OK) {
        protection_plan_rest(self, cli->server.region);
    }
    return code == OK ? run_steps(cli, self, json_array_size(self->plan), err) : code;
}

/* --- afterwards --- */

/* The findings are those of `redoubt status`, so the two commands agree. */
static void print_unprotected(struct cli *cli) {
    AUTO(json_text_release) json_t *status = NULL;
    struct err err = {.code = OK};
    const json_t *loss;
    size_t i;

    if (server_retry(&cli->server, "ReadStatus", NULL, &status, &err) != OK) {
        print(stdout, "The command could not check what is still unprotected: %s\n", err.message);
        return;
    }
    json_array_foreach(member_get(status, "losses"), i, loss) {
        if (i == 0) {
            print(stdout, "Not protected, if a site were lost now:\n");
        }
        print(stdout, "  %s: %s\n", member_text(loss, "region"), member_text(loss, "what"));
    }
    if (i > 0) {
        print(stdout, "`redoubt status` says what to do about that.\n");
    }
}

static void print_outcome(struct cli *cli, const struct protection *self) {
    print(stdout, "The group %s protects account %s. %s\n", self->name, self->account,
          member_bool(self->wanted, "automatic")
              ? "It fails over by itself."
              : "With a third region or a witness, it could fail over by itself.");
    if (!self->is_fixed && self->low_region[0] == '\0') {
        print(stdout,
              "A failover can still change what callers may do. Preventing that would give some "
              "callers more access. To see who they are, run: redoubt protect --fixed-regions\n");
    } else if (!self->is_fixed) {
        print(stdout,
              "A failover can still change what callers may do, because %s has not finished "
              "its upgrade. Run `redoubt protect` again afterwards.\n",
              self->low_region);
    }
    print_unprotected(cli);
}

static enum errc run_protect(struct cli *cli, struct err *err) {
    AUTO(protection_fini)
    struct protection self = {.obstacles = json_array(), .gains = json_array()};
    enum errc code = prepare(cli, &self, err);
    char consent[CONSENT_TEXT];

    if (code != OK) {
        return code;
    }
    if (defers_consent(cli, &self)) {
        leave_unfixed(cli, &self);
    }
    name_consent(&self, consent);
    print_plan(cli, &self, consent);
    if (json_array_size(self.plan) > 0 && arg_on(cli, "dry-run")) {
        finish_dry_run(cli, &self, consent);
        return OK;
    }
    code = json_array_size(self.obstacles) > 0 ? refuse_obstacles(&self, err)
                                               : get_consent(cli, &self, consent, err);
    code = code == OK ? carry_out(cli, &self, err) : code;
    if (code == OK && !cli->is_json) {
        print_outcome(cli, &self);
    }
    return code;
}

const struct command protect_commands[] = {
    {.words = "protect",
     .works_anywhere = true,
     .summary = "Protect all secrets and KMS keys of an account against the loss of a site",
     .description =
         "Plans one failover group for the whole account in all regions, with a majority and "
         "automatic failover if there are three regions or a witness. The group takes in the "
         "account's other groups, and the secrets and keys of all members. The plan names the "
         "callers who would gain access, and needs your consent for them. On a terminal the "
         "command asks before it runs the plan.\nRun it again after an interruption, and after you "
         "add or lose a region. With --dry-run the exit status is 3 if something would change.",
     .args = ARGS(OPT_DEFAULT_ACCOUNT, OPT_SERVER,
                  OPT(ARG_REGION, "without", "REGION",
                      "Leave this region out, or remove it from the group; may be repeated",
                      IS_REPEATED),
                  OPT_SWITCH("existing-keys", "Leave the existing KMS keys in their region",
                             .initial = "yes"),
                  OPT(ARG_TEXT, "grant-access", "CODE",
                      "Accept the gains of access that the plan has listed with this code"),
                  OPT_SWITCH("fixed-regions", "Fail rather than leave access dependent on the "
                                              "primary, if the account is protected already"),
                  OPT_SWITCH("yes", "Do not ask"), OPT_DRY_RUN, OPT_JSON),
     .example = "--dry-run\n--without us-east-1",
     .run = run_protect},
    {0}};
