/* LD_PRELOAD shim that delays every sync. It shares the file SLOWSYNC_CONTROL with contenders.py, which sets the delay and reads
   the counter. The gray failure suite's shim is too coarse for a benchmark: it waits in steps of 5 ms and intercepts reads. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static struct { _Atomic int delay_ms, delayed_calls; } *control;

__attribute__((constructor)) static void map_control(void)
{
    int descriptor = open(getenv("SLOWSYNC_CONTROL"), O_RDWR);
    control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (control == MAP_FAILED) abort();
    close(descriptor);
}

static int call_after_delay(long number, int descriptor)
{
    int delay_ms = control->delay_ms;
    if (delay_ms > 0)
    {
        control->delayed_calls++;
        struct timespec remaining = { delay_ms / 1000, delay_ms % 1000 * 1000000L };
        while (nanosleep(&remaining, &remaining) != 0 && errno == EINTR) continue;
    }

    return syscall(number, descriptor);
}

int fdatasync(int descriptor) { return call_after_delay(SYS_fdatasync, descriptor); }

int fsync(int descriptor) { return call_after_delay(SYS_fsync, descriptor); }
