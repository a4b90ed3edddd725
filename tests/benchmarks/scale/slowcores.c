// Emulates many slow cores. Preloaded into a process, it makes every thread sleep SLOW - 1 times its CPU time, less the time
// for which it waited for a real core. It models neither memory contention nor disks.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_SECOND = 1000000000, MAX_CREDIT_NS = 50000000 };

static int (*real_clock)(clockid_t, struct timespec *);
static long slowdown;
static __thread long checked_ns, paid_ns, waited_ns, debt_ns;
static __thread int schedstat;

__attribute__((constructor)) static void initialize(void) {
  real_clock = dlsym(RTLD_NEXT, "clock_gettime");
  slowdown = atol(getenv("SLOW") ?: "0");
}

static long now_ns(clockid_t clock) {
  struct timespec time;
  real_clock(clock, &time);
  return time.tv_sec * NS_PER_SECOND + time.tv_nsec;
}

static long run_queue_ns(void) {
  char text[80] = {0};
  long total;
  if (!schedstat) schedstat = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
  if (pread(schedstat, text, sizeof text - 1, 0) < 0 || sscanf(text, "%*d %ld", &total) != 1) abort();
  return total;
}

static void sleep_for_cpu_time(long min_ns) {
  if (!slowdown || now_ns(CLOCK_MONOTONIC) - checked_ns < min_ns) return;
  int saved_errno = errno;
  long used_ns = now_ns(CLOCK_THREAD_CPUTIME_ID) - paid_ns;
  if (used_ns >= min_ns) {
    long total_wait_ns = run_queue_ns();
    debt_ns += used_ns * (slowdown - 1) - (total_wait_ns - waited_ns);
    waited_ns = total_wait_ns;
    if (debt_ns < -MAX_CREDIT_NS) debt_ns = -MAX_CREDIT_NS;
    if (debt_ns > 0) {
      struct timespec rest = {debt_ns / NS_PER_SECOND, debt_ns % NS_PER_SECOND};
      while (nanosleep(&rest, &rest)) continue;
      debt_ns = 0;
    }
    paid_ns = now_ns(CLOCK_THREAD_CPUTIME_ID);
  }
  checked_ns = now_ns(CLOCK_MONOTONIC);
  errno = saved_errno;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  if (!real_clock) initialize();
  sleep_for_cpu_time(600000);
  return real_clock(clock, time);
}

ssize_t send(int socket, const void *bytes, size_t length, int flags) {
  sleep_for_cpu_time(300000);
  return sendto(socket, bytes, length, flags, NULL, 0);
}
