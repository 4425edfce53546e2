// Preloaded into redis-server to simulate a power failure or a kill during a write to the append-only file.
//
// - After each sync, the file AOF_SYNCED contains the number of bytes that are on disk. A test kills the server, and
//   truncates the append-only file to this size.
// - While the file AOF_STALL exists, no sync ends.
// - If the file AOF_TEAR exists, the server is killed in the middle of its next write of several commands.

#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_log(int fd) {
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t length = readlink(link, path, sizeof path - 1);
    if (length < 0) return 0;
    path[length] = 0;
    return strstr(path, ".incr.aof") != NULL;
}

int fdatasync(int fd) {
    struct stat before;
    int known = fstat(fd, &before) == 0;
    const char *stall = getenv("AOF_STALL");
    while (stall != NULL && access(stall, F_OK) == 0) usleep(10000);
    int result = (int)syscall(SYS_fdatasync, fd);
    const char *note = getenv("AOF_SYNCED");
    if (result == 0 && known && note != NULL && is_log(fd)) {
        char text[32];
        // The length is constant, so a reader always finds a complete number.
        int length = snprintf(text, sizeof text, "%020lld\n", (long long)before.st_size);
        int file = open(note, O_WRONLY | O_CREAT, 0600);
        if (file < 0 || pwrite(file, text, (size_t)length, 0) != length) abort();
        close(file);
    }
    return result;
}

// A write of this size contains more than one command.
enum { TORN_MIN = 512 };

ssize_t write(int fd, const void *bytes, size_t count) {
    const char *tear = getenv("AOF_TEAR");
    if (count >= TORN_MIN && tear != NULL && access(tear, F_OK) == 0 && is_log(fd)) {
        if (unlink(tear) != 0) abort();
        syscall(SYS_write, fd, bytes, count / 2);
        kill(getpid(), SIGKILL);
    }
    return syscall(SYS_write, fd, bytes, count);
}
