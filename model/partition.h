/* AWS partitions, the second field of an ARN. Most regions are in "aws". China, the US government
 * and sovereign clouds have their own partitions.
 *
 * In an ARN with a region, the region determines the partition. Users, roles and managed policies
 * have no region and are shared by all regions of a deployment, so the partition in their ARNs is
 * ignored. Earlier releases used "arn:aws:" in every region, and such ARNs remain valid. The
 * functions have no side effects, and any thread may call them. */
#ifndef MODEL_PARTITION_H
#define MODEL_PARTITION_H

#include <stdbool.h>
#include <stddef.h>

#define PARTITION_OF_MOST "aws"

/* Returns a static string, which is "aws" for a region that belongs to no other partition. */
const char *partition_of_region(const char *region);
/* Writes AWS's host name for a service and region, such as "sts.us-east-1.amazonaws.com". */
void aws_host_write(const char *service, const char *region, char *out, size_t size);
/* Returns true if the host is in one of AWS's domains. */
bool aws_host_is(const char *host);
/* Returns true if `partition` is valid in an ARN of `region`: it is "aws" or the region's own. */
bool partition_fits_region(const char *partition, const char *region);
/* Returns the part of `arn` after "arn:PARTITION:", or NULL if the partition is unknown. */
const char *arn_behind_partition(const char *arn);
/* Compares two ARNs while ignoring their partitions. Other strings are compared exactly. */
bool arn_is_same(const char *a, const char *b);
/* Returns true if the partition of *pattern matches that of *arn: they are equal, the pattern's is
 * "aws", or the ARN has no region. On a match, advances both pointers past the partition. */
bool arn_share_partition(const char **pattern, const char **arn);

#endif
