/* Runs the reader and the writer thread of one cloud region. Only cloud_regions.c uses this. */
#ifndef TRANSFER_REGION_CLOUD_REGION_H
#define TRANSFER_REGION_CLOUD_REGION_H

#include "transfer/region/cloud_regions.h"

struct cloud_region;

/* `address` must be valid (cloud_address_read). The caller owns the result, which is NULL if memory
 * runs out. */
struct cloud_region *cloud_region_new(const struct cloud_regions_options *options, const char *name,
                                      const char *address);
const char *cloud_region_name(const struct cloud_region *region);
const char *cloud_region_address(const struct cloud_region *region);
/* Queues a batch for the writer thread, which hands `call` back when it is done. Any thread may
 * call this function. */
void cloud_region_take(struct cloud_region *region, struct peer_call *call);
void cloud_region_stop(struct cloud_region *region);
/* Stops and joins the threads, and returns all queued calls to the peer client. */
void cloud_region_free(struct cloud_region *region);

#endif
