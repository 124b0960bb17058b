/* The names with which nodes and clients talk about the members of a failover group
 * (docs/reference/balancers.md). */
#ifndef NET_MEMBER_HEADERS_H
#define NET_MEMBER_HEADERS_H

/* With the value "current" in this header, a region that is not current refuses the request with
 * MEMBER_REFUSAL_STATUS. A disconnected cache does likewise (RFC 9111, section 5.2.2.2). */
#define MEMBER_HEADER "x-redoubt-member"
enum { MEMBER_REFUSAL_STATUS = 504 };

/* A region that is not current reports in this header how old its copies may be. */
#define MEMBER_BEHIND_HEADER   "x-redoubt-behind-ms"

/* If a read of a group's secret has this header, the response has it too, with the position of the
 * secret's state. A position begins with the group's id of MEMBER_POSITION_ID characters. Within
 * one group, the position of a later state is greater for strcmp. */
#define MEMBER_POSITION_HEADER "x-redoubt-position"
enum { MEMBER_POSITION_ID = 16 };

/* A read with this header finds a secret only if the region that the header names has the same
 * secret, and no mere namesake. The response then repeats the header, so that a client can tell
 * that the server has checked it. MEMBER_EVERY_REGION stands for all regions of the deployment. */
#define MEMBER_SAME_HEADER  "x-redoubt-same-as"
#define MEMBER_EVERY_REGION "*"

/* This member of an error's JSON names a region that answers, if the request's own region is lost
 * and the request has had no effect. */
#define MEMBER_ALTERNATIVE  "reachable_region"

#endif
