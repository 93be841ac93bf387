// A bad disk under mx_path, preloaded into a server (LD_PRELOAD). The file BODY_DISK says what happens to the calls that reach it:
//
//   hang       they do not return while the file says so
//   error N    they fail with that error number; reads fail only with EIO
//   slow N     syncs take that many milliseconds longer
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

enum call { LOOK, READ, WRITE, SYNC };

static bool fails_at(const char *path, enum call call) {
    if (!strstr(path, "/metadata/mx")) return false;
    for (;; usleep(20000)) {
        char fault[8] = "";
        int number = 0;
        FILE *file = fopen(getenv("BODY_DISK"), "re");
        if (!file) return false;
        int count = fscanf(file, "%7s %d", fault, &number);
        fclose(file);
        if (count == 1) continue;
        if (call == SYNC && strcmp(fault, "slow") == 0) usleep(1000 * number);
        if (strcmp(fault, "error") != 0 || call == LOOK || (call == READ && number != EIO)) return false;
        errno = number;
        return true;
    }
}

static bool fails(int descriptor, enum call call) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    return readlink(link, path, sizeof path - 1) > 0 && fails_at(path, call);
}

int statvfs(const char *path, struct statvfs *status) { return fails_at(path, LOOK) ? -1 : NEXT(statvfs)(path, status); }

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    return fails(file, READ) ? -1 : NEXT(pread)(file, bytes, count, offset);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    return fails(file, WRITE) ? -1 : NEXT(pwrite)(file, bytes, count, offset);
}

int fsync(int file) { return fails(file, SYNC) ? -1 : NEXT(fsync)(file); }

int fdatasync(int file) { return fails(file, SYNC) ? -1 : NEXT(fdatasync)(file); }
