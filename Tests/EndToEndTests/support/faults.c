// Faults of the system, preloaded into a server (LD_PRELOAD). Files in the directory FAULTS switch them on:
//
//   sync        fsync and fdatasync fail with the error number that the file holds
//   slow        fsync, fdatasync and O_DSYNC writes take as many milliseconds longer as the file holds
//   direct      O_DIRECT writes without O_DSYNC fail with the error number that the file holds
//   hangs-NAME  a lookup of NAME does not return while the file is there, and leaves the file asked-NAME
//
// Symbolic links there make one directory behave like a sick disk of its own, for as long as they point to it:
//
//   hanging     reads, writes and syncs wait
//   failing     reads, writes and syncs fail with EIO
//   full        it has as many free bytes as the file `room` holds; if that is none, its files cannot grow
//
// Every other name is 127.0.0.1, so no name server is ever asked.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char *place(char *path, const char *kind, const char *name) {
    snprintf(path, PATH_MAX, "%s/%s%s", getenv("FAULTS"), kind, name);
    return path;
}

static int number_in(const char *name) {
    char path[PATH_MAX];
    int number = 0;
    FILE *file = fopen(place(path, name, ""), "re");
    if (file) {
        if (fscanf(file, "%d", &number) != 1) number = 0;
        fclose(file);
    }
    return number;
}

static void linger(void) {
    int delay = number_in("slow");
    if (delay) usleep(1000 * delay);
}

// The function that this library hides, which may be that of another preloaded one.
#define NEXT(name) ({ static __typeof__(name) *next; next ?: (next = dlsym(RTLD_NEXT, #name)); })

// Whether the link `fault` points to a directory that holds `path`, or without a path, the file of `descriptor`.
static int has(const char *fault, int descriptor, const char *path) {
    char link[PATH_MAX], directory[PATH_MAX], file[PATH_MAX];
    int before = errno;
    ssize_t length = readlink(place(link, fault, ""), directory, PATH_MAX);
    if (length > 0 && !path) {
        snprintf(link, PATH_MAX, "/proc/self/fd/%d", descriptor);
        ssize_t count = readlink(link, file, PATH_MAX - 1);
        file[count > 0 ? count : 0] = 0;
        path = file;
    }
    errno = before;
    return length > 0 && strncmp(path, directory, length) == 0 && (path[length] == '/' || !path[length]);
}

// Waits while the disk hangs. Sets errno if the call must fail.
static int fails(int descriptor) {
    while (has("hanging", descriptor, NULL)) usleep(20000);
    if (!has("failing", descriptor, NULL)) return 0;
    errno = EIO;
    return 1;
}

// The same for a call that writes up to `end`, or appends if that is negative.
static int fails_to_write(int descriptor, off_t end) {
    struct stat status;
    if (fails(descriptor)) return 1;
    if (!has("full", descriptor, NULL) || number_in("room")) return 0;
    if (end >= 0 && fstat(descriptor, &status) == 0 && end <= status.st_size) return 0;
    errno = ENOSPC;
    return 1;
}

ssize_t read(int descriptor, void *bytes, size_t count) { return fails(descriptor) ? -1 : NEXT(read)(descriptor, bytes, count); }

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) {
    return fails(descriptor) ? -1 : NEXT(pread)(descriptor, bytes, count, offset);
}

ssize_t sendfile(int target, int source, off_t *offset, size_t count) {
    return fails(source) ? -1 : NEXT(sendfile)(target, source, offset, count);
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
    return fails_to_write(descriptor, -1) ? -1 : NEXT(write)(descriptor, bytes, count);
}

int fallocate(int descriptor, int mode, off_t offset, off_t count) {
    return fails_to_write(descriptor, offset + count) ? -1 : NEXT(fallocate)(descriptor, mode, offset, count);
}

int posix_fallocate(int descriptor, off_t offset, off_t count) {
    return fails_to_write(descriptor, offset + count) ? errno : NEXT(posix_fallocate)(descriptor, offset, count);
}

int statvfs(const char *path, struct statvfs *status) {
    int result = NEXT(statvfs)(path, status);
    if (result == 0 && has("full", -1, path)) status->f_bavail = status->f_bfree = number_in("room") / status->f_frsize;
    return result;
}

// The server measures each device once, so a full directory needs a device of its own.
int stat(const char *path, struct stat *status) {
    int result = NEXT(stat)(path, status);
    if (result == 0 && S_ISDIR(status->st_mode) && has("full", -1, path)) status->st_dev = ~status->st_dev;
    return result;
}

// The Raft log makes its entries durable this way, without an fsync.
ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    if (fails_to_write(descriptor, offset + count)) return -1;
    int flags = fcntl(descriptor, F_GETFL);
    if (flags & O_DSYNC) linger();
    int number = (flags & (O_DIRECT | O_DSYNC)) == O_DIRECT ? number_in("direct") : 0;
    if (number) {
        errno = number;
        return -1;
    }
    return NEXT(pwrite)(descriptor, bytes, count, offset);
}

static int synchronize(long call, int descriptor) {
    if (fails(descriptor)) return -1;
    linger();
    int number = number_in("sync");
    if (!number) return syscall(call, descriptor);
    errno = number;
    return -1;
}

int fsync(int descriptor) { return synchronize(SYS_fsync, descriptor); }

int fdatasync(int descriptor) { return synchronize(SYS_fdatasync, descriptor); }

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **list) {
    char path[PATH_MAX];
    if (name && access(place(path, "hangs-", name), F_OK) == 0) {
        close(creat(place(path, "asked-", name), 0600));
        while (access(place(path, "hangs-", name), F_OK) == 0) usleep(50000);
        return EAI_AGAIN;
    }
    return NEXT(getaddrinfo)("127.0.0.1", service, hints, list);
}
