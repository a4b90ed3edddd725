/* LD_PRELOAD shim: the FAILSYNC_AT-th call of FAILSYNC_CALL (fdatasync or fsync) fails with errno FAILSYNC_ERRNO.
   Every later call is logged to stderr, so that the suite can detect a retry. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int env_int(const char *name, int fallback)
{
    const char *value = getenv(name);
    return value ? atoi(value) : fallback;
}

static int call(const char *name, int descriptor)
{
    static int calls;
    static int failed;
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
    const char *wanted = getenv("FAILSYNC_CALL");
    if (failed) fprintf(stderr, "synced after the failure: %s\n", name);
    if (wanted && strcmp(wanted, name) == 0 && ++calls == env_int("FAILSYNC_AT", 0))
    {
        failed = 1;
        errno = env_int("FAILSYNC_ERRNO", EIO);
        return -1;
    }

    return real(descriptor);
}

int fdatasync(int descriptor) { return call("fdatasync", descriptor); }

int fsync(int descriptor) { return call("fsync", descriptor); }
