/* Scheduling priority for background threads. */
#ifndef BASE_PRIORITY_H
#define BASE_PRIORITY_H

/* Lowers the calling thread's CPU and disk priority. A failure is ignored. */
void priority_lower(void);

#endif
