/* Describes how a restore changes a policy, statement by statement. Any thread may call this. */
#ifndef API_RESTORE_POLICY_CHANGES_H
#define API_RESTORE_POLICY_CHANGES_H

/* Calls `each` with '+' for each statement that only `then` has, and with '-' for each statement
 * that only `now` has. `text` is borrowed, and reads like "Allow kms:Decrypt on *". Either document
 * may be NULL. */
void policy_changes_each(const char *then, const char *now,
                         void (*each)(void *arg, char sign, const char *text), void *arg);

#endif
