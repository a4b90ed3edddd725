// Emulates the reads of a network disk for a node's checkpoint file, through LD_PRELOAD. The node must have one shard.
//
// A read that misses the emulated page cache takes 0.7 ms. Reads that were announced with posix_fadvise overlap, up to
// NETWORKDISK_IOPS requests per second. The cache holds the NETWORKDISK_CACHE_MIB that were read or written last. Neither writes nor
// bandwidth are limited. The file NETWORKDISK_COUNTERS receives two 64-bit counters: all requests, and those that were not announced.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define PAGE_BYTES 4096
#define MAX_PAGES (1L << 23) // 32 GiB
#define LATENCY_NS 700000L
#define SECOND_NS 1000000000L

enum access { ANNOUNCE, READ, WRITE };

static struct { long ready_at_ns, sequence; } pages[MAX_PAGES];
static struct { long requests, unannounced; } *counters;
static long spacing_ns, cache_pages, last_sequence, idle_at_ns;
static int checkpoint = -1;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * SECOND_NS + time.tv_nsec;
}

// Returns when a new request completes.
static long submit(enum access access) {
  long start_ns = idle_at_ns > now_ns() ? idle_at_ns : now_ns();
  idle_at_ns = start_ns + spacing_ns;
  counters->requests++;
  counters->unannounced += access == READ;
  return start_ns + LATENCY_NS;
}

// Returns when the whole range is in the cache. All of its missing pages share one request.
static long load(long offset, long length, enum access access) {
  long ready_at_ns = 0, request_ns = 0, end = (offset + length + PAGE_BYTES - 1) / PAGE_BYTES;
  if (end > MAX_PAGES) abort();
  pthread_mutex_lock(&lock);
  for (long i = offset / PAGE_BYTES; i < end; i++) {
    int is_cached = pages[i].sequence && last_sequence - pages[i].sequence < cache_pages;
    if (access == WRITE || !is_cached) {
      if (access != WRITE && !request_ns) request_ns = submit(access);
      pages[i].ready_at_ns = request_ns;
      pages[i].sequence = ++last_sequence;
    }
    if (pages[i].ready_at_ns > ready_at_ns) ready_at_ns = pages[i].ready_at_ns;
  }
  pthread_mutex_unlock(&lock);
  return ready_at_ns;
}

static void attach(int file) {
  spacing_ns = SECOND_NS / atol(getenv("NETWORKDISK_IOPS"));
  cache_pages = atol(getenv("NETWORKDISK_CACHE_MIB")) * (1048576 / PAGE_BYTES);
  int output = open(getenv("NETWORKDISK_COUNTERS"), O_RDWR | O_CREAT, 0600);
  if (output < 0 || ftruncate(output, sizeof *counters)) abort();
  counters = mmap(NULL, sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, output, 0);
  checkpoint = file;
}

// A node advises random reads only for its checkpoint file.
int posix_fadvise(int file, off_t offset, off_t length, int advice) {
  if (advice == POSIX_FADV_RANDOM) attach(file);
  if (file == checkpoint && advice == POSIX_FADV_WILLNEED) load(offset, length, ANNOUNCE);
  return syscall(SYS_fadvise64, file, offset, length, advice) ? errno : 0;
}

ssize_t pread64(int file, void *data, size_t length, off64_t offset) {
  long ready_at_ns = file == checkpoint ? load(offset, length, READ) : 0;
  struct timespec ready_at = {ready_at_ns / SECOND_NS, ready_at_ns % SECOND_NS};
  while (ready_at_ns && ready_at_ns > now_ns()) clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &ready_at, NULL);
  return syscall(SYS_pread64, file, data, length, offset);
}

// A node uses this call only with RWF_NOWAIT, which starts a read without waiting for it.
ssize_t preadv2(int file, const struct iovec *parts, int count, off_t offset, int flags) {
  if (file == checkpoint && load(offset, parts->iov_len, ANNOUNCE) > now_ns()) {
    errno = EAGAIN;
    return -1;
  }
  return syscall(SYS_preadv2, file, parts, count, offset, 0, flags);
}

ssize_t pwrite64(int file, const void *data, size_t length, off64_t offset) {
  if (file == checkpoint) load(offset, length, WRITE);
  return syscall(SYS_pwrite64, file, data, length, offset);
}
