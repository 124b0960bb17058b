#include "api/status/group_votes.h"

void group_votes_add(struct group_votes *votes, struct group_voter voter) {
    const bool counts = !voter.awaits_answers && !voter.is_recovering;

    votes->answering++;
    votes->acknowledging += voter.awaits_answers ? 0 : 1;
    votes->counting += counts ? 1 : 0;
    votes->complete += counts && !voter.has_failures ? 1 : 0;
}

uint64_t group_votes_needed(const struct group_votes *votes) {
    return votes->voters / 2 + 1;
}

bool group_votes_suffice(const struct group_votes *votes, bool has_primary) {
    /* The primary of a new group is its only voter, but acknowledges no write alone. */
    if (has_primary) {
        return votes->acknowledging >= group_votes_needed(votes) && votes->voters > 1;
    }
    return votes->counting >= group_votes_needed(votes) || votes->answering >= votes->voters;
}

bool group_votes_allow_failover(const struct group_votes *votes, bool has_primary) {
    return votes->complete >= group_votes_needed(votes) + (has_primary ? 1 : 0);
}

bool group_votes_cover_writes(const struct group_votes *votes) {
    return votes->counting + group_votes_needed(votes) > votes->voters;
}

uint64_t group_votes_spare(const struct group_votes *votes) {
    const uint64_t needed = group_votes_needed(votes);

    return votes->complete > needed ? votes->complete - needed : 0;
}
