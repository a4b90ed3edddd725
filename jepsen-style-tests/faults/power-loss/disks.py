"""Serves in-memory disks with volatile write caches, as the files 1, 2, ... of a FUSE mount.

Usage: disks.py MOUNT-POINT COUNT SECTOR-BYTES SEED

A loop device turns a flush, and a write with FUA, into an fsync of its file. Until then, a power cut can undo the write.
Each line of standard input calls a method of Power, as a JSON array of its name and arguments, and is answered with one line.
"""

import contextlib
import ctypes
import errno
import json
import mmap
import os
import random
import signal
import stat
import sys
import threading
import traceback

import fusepy

DISK_BYTES = 3 << 30
CLONE_NEWNS = 0x20000


class Disk:
    def __init__(self):
        self.content = mmap.mmap(-1, DISK_BYTES, flags=mmap.MAP_PRIVATE)
        self.unflushed = []  # (offset, old bytes, new bytes or None if the power was already off)
        self.handles = 0

    def write(self, offset, data, has_power):
        old = self.content[offset : offset + len(data)]
        if old != data:  # so that zero-filled files use no memory
            self.content[offset : offset + len(data)] = data
            self.unflushed.append((offset, old, data if has_power else None))

    def lose_cache(self, unit_bytes, keeps):
        """Splits the unflushed writes at multiples of unit_bytes, and undoes each part unless keeps(). Returns the bytes lost."""
        for offset, old, _ in reversed(self.unflushed):
            self.content[offset : offset + len(old)] = old
        lost = 0
        for offset, _, data in self.unflushed:
            while data:
                part = data[: unit_bytes - offset % unit_bytes]
                if keeps():
                    self.content[offset : offset + len(part)] = part
                else:
                    lost += len(part)
                offset, data = offset + len(part), data[len(part) :]
        self.unflushed.clear()
        return lost


class Power:
    """The power supply of all disks and nodes. While it is off, the disks still respond, so that they can be unmounted."""

    def __init__(self, disks, sector_bytes, seed):
        self.disks, self.sector_bytes, self.random = disks, sector_bytes, random.Random(seed)
        self.on, self.processes, self.watched, self.flushes, self.marker = True, [], None, 0, b""

    def arm(self, processes, node, flushes, marker):
        self.processes, self.watched, self.flushes, self.marker = processes, self.disks[f"/{node}"], flushes, marker.encode()
        if flushes == 0:
            self.cut()

    def cut(self):
        # The nodes are killed before the pending flush returns, so they cannot confirm anything that depends on it.
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):  # the suite reports a node that exited
                os.kill(process, signal.SIGKILL)
        self.on, self.watched = False, None

    def is_on(self):
        return self.on

    def is_in_use(self):
        return any(disk.handles for disk in self.disks.values())

    def write_back(self):
        for disk in self.disks.values():
            disk.unflushed.clear()

    def restore(self, keep_percent, tears):
        self.on = True
        unit_bytes = self.sector_bytes if tears else DISK_BYTES
        return sum(disk.lose_cache(unit_bytes, lambda: self.random.randrange(100) < keep_percent) for disk in self.disks.values())

    def write(self, disk, offset, data):
        disk.write(offset, data, self.on)
        if disk is self.watched and self.marker in data:
            self.marker = b""

    def flush(self, disk):
        if disk is self.watched and not self.marker:
            self.flushes -= 1
            if self.flushes == 0:
                self.cut()
        if self.on:
            disk.unflushed.clear()


class Files(fusepy.Operations):
    use_ns = True
    getxattr = None  # otherwise the kernel asks for an attribute before every write

    def __init__(self, power):
        self.power, self.disks, self.mutex = power, power.disks, threading.Lock()

    def __call__(self, operation, *arguments):
        with self.mutex:
            return super().__call__(operation, *arguments)

    def init(self, path):
        # The last process in a mount namespace unmounts its file systems as it exits, and this one would wait for itself.
        if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
            print("could not leave the mount namespace", file=sys.stderr)
            os._exit(1)
        threading.Thread(target=self.serve_commands, daemon=True).start()

    def serve_commands(self):
        try:
            for line in sys.stdin:
                name, *arguments = json.loads(line)
                with self.mutex:
                    print(json.dumps(getattr(self.power, name)(*arguments)), flush=True)
        except Exception:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)

    def getattr(self, path, handle=None):
        if path == "/":
            return {"st_mode": stat.S_IFDIR | 0o700, "st_nlink": 2}
        if path not in self.disks:
            raise fusepy.FuseOSError(errno.ENOENT)
        return {"st_mode": stat.S_IFREG | 0o600, "st_nlink": 1, "st_size": DISK_BYTES}

    def open(self, path, flags):
        self.disks[path].handles += 1
        return 0

    def release(self, path, handle):
        self.disks[path].handles -= 1

    def read(self, path, size, offset, handle):
        return self.disks[path].content[offset : offset + size]

    def write(self, path, data, offset, handle):
        self.power.write(self.disks[path], offset, data)
        return len(data)

    def fsync(self, path, datasync, handle):
        self.power.flush(self.disks[path])


if __name__ == "__main__":
    count, sector_bytes, seed = map(int, sys.argv[2:])
    power = Power({f"/{node + 1}": Disk() for node in range(count)}, sector_bytes, seed)
    fusepy.FUSE(Files(power), sys.argv[1], foreground=True, nothreads=True, direct_io=True, big_writes=True)
