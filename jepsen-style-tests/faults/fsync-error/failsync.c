/* LD_PRELOAD shim: the FAILSYNC_AT-th call of FAILSYNC_CALL fails with errno FAILSYNC_ERRNO. The call is fdatasync, fsync, or
   pwrite on a descriptor with O_DIRECT. Every later call of the three is logged to stderr, so that the suite can detect a retry.
   With FAILSYNC_NO_DIRECT, open rejects O_DIRECT, as tmpfs did before Linux 6.6. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static int env_int(const char *name, int fallback)
{
    const char *value = getenv(name);
    return value ? atoi(value) : fallback;
}

static int fails(const char *name)
{
    static int calls;
    static int failed;
    const char *wanted = getenv("FAILSYNC_CALL");
    if (failed) fprintf(stderr, "called after the failure: %s\n", name);
    if (wanted && strcmp(wanted, name) == 0 && ++calls == env_int("FAILSYNC_AT", 0))
    {
        failed = 1;
        errno = env_int("FAILSYNC_ERRNO", EIO);
        return 1;
    }

    return 0;
}

int fdatasync(int descriptor) { return fails("fdatasync") ? -1 : REAL(fdatasync)(descriptor); }

int fsync(int descriptor) { return fails("fsync") ? -1 : REAL(fsync)(descriptor); }

int open(const char *path, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    int mode = flags & O_CREAT ? va_arg(arguments, int) : 0;
    va_end(arguments);
    if (!(flags & O_DIRECT) || !getenv("FAILSYNC_NO_DIRECT")) return REAL(open)(path, flags, mode);
    fprintf(stderr, "rejected O_DIRECT\n");
    errno = EINVAL;
    return -1;
}

/* A failed direct write leaves its first block on the disk. */
ssize_t pwrite(int descriptor, const void *data, size_t count, off_t offset)
{
    if (!(fcntl(descriptor, F_GETFL) & O_DIRECT) || !fails("pwrite")) return REAL(pwrite)(descriptor, data, count, offset);
    int error = errno;
    if (count > 4096 && REAL(pwrite)(descriptor, data, 4096, offset) < 0) abort();
    errno = error;
    return -1;
}
