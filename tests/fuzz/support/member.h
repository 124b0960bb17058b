/* Plays an Exchange (inputs.proto) against one member of a failover group, in a recorded state.
 *
 * The member's real code reads each message, and its commands are applied to a transaction that is
 * never committed. After each step the member writes its own messages from the changed state, so a
 * value that does harm only later is found too. The linker replaces the network and Raft. */
#ifndef TESTS_FUZZ_SUPPORT_MEMBER_H
#define TESTS_FUZZ_SUPPORT_MEMBER_H

#include <stddef.h>
#include <stdint.h>

/* Steps from any other kind of sender are skipped. */
enum sender_kind { FROM_FULL_MEMBER, FROM_WITNESS };

void member_play(enum sender_kind kind, const uint8_t *data, size_t size);

#endif
