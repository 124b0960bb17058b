#!/usr/bin/python3
"""Executes the Chromium in REAL_CHROMIUM so that it cannot watch this machine's network addresses.

Tests in network namespaces add and remove a bridge while the browser tests run. When Chromium sees such a change, it fails its pending
connections with ERR_NETWORK_CHANGED, even on loopback. Without a routing socket, it assumes that the network stays as it is."""
import errno
import os
import socket
import sys

import seccomp

if __name__ == "__main__":
    calls = seccomp.SyscallFilter(seccomp.ALLOW)
    calls.add_rule(seccomp.ERRNO(errno.EAFNOSUPPORT), "socket",
                   seccomp.Arg(0, seccomp.EQ, socket.AF_NETLINK), seccomp.Arg(2, seccomp.EQ, socket.NETLINK_ROUTE))
    calls.load()
    os.execvp(os.environ["REAL_CHROMIUM"], [os.environ["REAL_CHROMIUM"], *sys.argv[1:]])
