// Shifts the date of a process that is started with LD_PRELOAD. Monotonic clocks stay as they are.
//
// CLOCK_SHIFT_FILE names a file with a `struct setting`. It is mapped into memory, so a test can move the date
// of all its running processes at once.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct setting {
    int64_t shift_s;
    // If not 0, the clock stands still at this Unix time.
    int64_t stopped_at_s;
};

static int (*next_clock_gettime)(clockid_t, struct timespec *);
static const volatile struct setting *setting;

__attribute__((constructor)) static void start(void) {
    const char *path = getenv("CLOCK_SHIFT_FILE");
    int file = path ? open(path, O_RDONLY) : -1;
    void *mapped = mmap(NULL, sizeof *setting, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    close(file);
    setting = mapped;
    next_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    // An allocator reads the clock before `start` has run.
    if (!next_clock_gettime) return syscall(SYS_clock_gettime, clock, now);
    int result = next_clock_gettime(clock, now);
    if (result != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)) return result;
    now->tv_sec += setting->shift_s;
    if (setting->stopped_at_s) *now = (struct timespec){setting->stopped_at_s, 0};
    return 0;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    struct timespec precise;
    int result = clock_gettime(CLOCK_REALTIME, &precise);
    *now = (struct timeval){precise.tv_sec, precise.tv_nsec / 1000};
    return result;
}

time_t time(time_t *now) {
    struct timespec precise;
    clock_gettime(CLOCK_REALTIME, &precise);
    if (now) *now = precise.tv_sec;
    return precise.tv_sec;
}
