// Preloaded into the nodes of the tests (LD_PRELOAD). A new node fills three log segments with zeros, which is 192 MiB and far more than
// most tests write. This allocates that space instead. The files have the same contents and take the same room.
#define _GNU_SOURCE
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// The size of the writes in `ReservePlan.fill`.
#define PIECE (1 << 20)

static int extends_new_segment(int file, off_t offset) {
    char link[32], path[PATH_MAX] = {0};
    struct stat status;
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && fnmatch("*.log.new", path, 0) == 0 && fstat(file, &status) == 0
        && status.st_size == offset;
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    static char zeros[PIECE];
    // The start is really written, because appends to blocks that are only allocated are slower.
    if (count == PIECE && offset >= 2 * PIECE && memcmp(bytes, zeros, PIECE) == 0 && extends_new_segment(file, offset)
        && fallocate(file, 0, offset, PIECE) == 0)
        return PIECE;
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}
