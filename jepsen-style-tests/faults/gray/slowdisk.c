/* LD_PRELOAD shim that delays syncs, direct writes and reads. It shares the file SLOWDISK_CONTROL with QueueNode.cs, which sets
   the delays and reads the counters while the process runs. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static struct { _Atomic int sync_ms, read_ms, delayed_calls; } *control;

__attribute__((constructor)) static void map_control(void)
{
    int descriptor = open(getenv("SLOWDISK_CONTROL"), O_RDWR);
    control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (control == MAP_FAILED) abort();
    close(descriptor);
}

static long now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Rereads the delay while it waits, so that healing also ends a call that hangs. */
static void delay(_Atomic int *delay_ms)
{
    if (*delay_ms == 0) return;
    control->delayed_calls++;
    for (long start = now_ms(); now_ms() - start < *delay_ms;) usleep(5000);
}

int fdatasync(int descriptor)
{
    delay(&control->sync_ms);
    return REAL(fdatasync)(descriptor);
}

int fsync(int descriptor)
{
    delay(&control->sync_ms);
    return REAL(fsync)(descriptor);
}

/* A direct write waits for the disk, so it is the call that hangs. On a slow disk, the sync's delay covers both calls. */
ssize_t pwrite(int descriptor, const void *data, size_t count, off_t offset)
{
    if (control->sync_ms == INT_MAX && fcntl(descriptor, F_GETFL) & O_DIRECT) delay(&control->sync_ms);
    return REAL(pwrite)(descriptor, data, count, offset);
}

ssize_t pread64(int descriptor, void *buffer, size_t count, off64_t offset)
{
    /* The files in /proc and /sys have no blocks, and are not on the disk. */
    struct stat file;
    if (control->read_ms > 0 && fstat(descriptor, &file) == 0 && file.st_blocks > 0) delay(&control->read_ms);
    return REAL(pread64)(descriptor, buffer, count, offset);
}

ssize_t pread(int descriptor, void *buffer, size_t count, off_t offset) { return pread64(descriptor, buffer, count, offset); }

/* While reads are slow, nothing is in the page cache. */
ssize_t preadv2(int descriptor, const struct iovec *vectors, int count, off_t offset, int flags)
{
    if (control->read_ms == 0 || !(flags & RWF_NOWAIT)) return REAL(preadv2)(descriptor, vectors, count, offset, flags);
    errno = EAGAIN;
    return -1;
}
