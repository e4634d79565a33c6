// A preload that sets a process's date back by the seconds in a file, which can change while the process runs.
// libfaketime would also reach systemd, whose timers are set on the kernel's clock.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *seconds_behind = &(const int64_t){0};
static typeof(clock_gettime) *read_real_clock = nullptr;

[[gnu::constructor]] static void map_shift(void) {
  read_real_clock = dlsym(RTLD_NEXT, "clock_gettime");
  const char *program = program_invocation_short_name;
  // tar would warn of every file that it comes from the future.
  if (strncmp(program, "systemd", strlen("systemd")) == 0 || strcmp(program, "tar") == 0) return;
  const char *name = getenv("SECONDS_BEHIND_FILE");
  int file = open(name ? name : "/etc/seconds-behind", O_RDONLY);
  void *shift = mmap(nullptr, sizeof *seconds_behind, PROT_READ, MAP_SHARED, file, 0);
  if (shift == MAP_FAILED) abort();
  seconds_behind = shift;
  close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  // An allocator may ask before the constructor has run.
  int result = read_real_clock ? read_real_clock(clock, now) : (int)syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec -= *seconds_behind;
  return result;
}

int gettimeofday(struct timeval *restrict result, [[maybe_unused]] void *restrict zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(result, &now);
  return 0;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

// Python's multiprocessing computes this deadline from the shifted date.
int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
  struct timespec real = {deadline->tv_sec + *seconds_behind, deadline->tv_nsec};
  return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}
