"""Runs a command as the user weed in a root directory, under the system call filter that systemd makes of the unit there.

Usage: sandbox.py ROOT COMMAND...

A call that the unit does not allow kills the process, so that no test can miss it. With REFUSE=ERRNO:CALL,CALL... in the
environment those calls fail with that error, as under a stricter filter.
"""
import errno
import mmap
import os
import socket
import subprocess
import sys

import seccomp


def read_unit(path):
    with open(path) as unit:
        return dict(line.strip().split("=", 1) for line in unit if "=" in line and not line.startswith("#"))


def expand(names):
    """Returns the calls of a list in which @name is one of systemd's groups."""
    listing = subprocess.run(["systemd-analyze", "syscall-filter"], check=True, capture_output=True, text=True).stdout
    groups = {}
    for block in listing.split("\n\n"):
        words = [line.strip() for line in block.splitlines() if line.strip() and not line.strip().startswith("#")]
        if words:
            groups[words[0]] = words[1:]

    def calls(name):
        return set().union(*map(calls, groups[name])) if name.startswith("@") else {name}

    return set().union(*map(calls, names))


def filters_of(unit, refuse):
    allowed = seccomp.SyscallFilter(seccomp.KILL_PROCESS)
    allowed.set_attr(seccomp.Attr.CTL_NNP, 0)  # the other filter has set no_new_privs, and may refuse prctl
    for call in expand(["@default", *unit["SystemCallFilter"].split()]):  # systemd always adds @default
        if seccomp.resolve_syscall(seccomp.Arch.NATIVE, call) >= 0:
            allowed.add_rule(seccomp.ALLOW, call)

    denied = seccomp.SyscallFilter(seccomp.ALLOW)
    families = {getattr(socket, name) for name in unit["RestrictAddressFamilies"].split()}
    for family in set(range(64)) - families:
        denied.add_rule(seccomp.KILL_PROCESS, "socket", seccomp.Arg(0, seccomp.EQ, family))
    if unit["MemoryDenyWriteExecute"] == "yes":
        for call, bits in ("mmap", mmap.PROT_WRITE | mmap.PROT_EXEC), ("mprotect", mmap.PROT_EXEC):
            denied.add_rule(seccomp.KILL_PROCESS, call, seccomp.Arg(2, seccomp.MASKED_EQ, bits, bits))
    if refuse:
        error, calls = refuse.split(":")
        for call in calls.split(","):
            denied.add_rule(seccomp.ERRNO(getattr(errno, error)), call)
    return denied, allowed  # in the order of loading: the unit does not allow the call that loads a filter


def main(root, *command):
    unit = read_unit(root + "/usr/lib/systemd/system/weed@.service")
    if unit.get("SystemCallErrorNumber") != "EPERM":
        sys.exit("the unit lacks SystemCallErrorNumber=EPERM: systemd would kill a server for an optional call")
    filters = filters_of(unit, os.environ.pop("REFUSE", ""))
    os.chroot(root)
    os.chdir(unit["WorkingDirectory"])
    owner = os.stat(".")
    os.setgroups([])
    os.setgid(owner.st_gid)
    os.setuid(owner.st_uid)
    os.umask(int(unit["UMask"], 8))
    for each in filters:
        each.load()
    os.execv(command[0], command)


main(*sys.argv[1:])
