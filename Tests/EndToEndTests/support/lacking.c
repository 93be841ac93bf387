// A file system that lacks features, preloaded into a program (LD_PRELOAD). It concerns the paths that contain "/lacking/".
//
// The file `features` in the directory LACKING has lines such as "link 95": that call fails with that error number. With a negative
// number, the call takes effect first, as when NFS repeats it. `statvfs 0` reports no size, as FUSE does by default. `taken 1` has
// somebody else take the name just before a link.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))
#define CALL(name, path, ...) ({ \
    int number = 0, result = -1; \
    if (!lacks(#name, path, &number) || number < 0) result = NEXT(name)(__VA_ARGS__); \
    if (number) errno = abs(number); \
    number ? -1 : result; })

static int lacks(const char *call, const char *path, int *number) {
    char list[PATH_MAX], name[32];
    int found = 0, value;
    if (!strstr(path, "/lacking/")) return 0;
    snprintf(list, PATH_MAX, "%s/features", getenv("LACKING"));
    FILE *file = fopen(list, "re");
    while (file && !found && fscanf(file, "%31s %d", name, &value) == 2) found = strcmp(name, call) == 0;
    if (file) fclose(file);
    if (found) *number = value;
    return found;
}

static const char *path_of(int descriptor, char *path) {
    char link[64];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t count = readlink(link, path, PATH_MAX - 1);
    path[count > 0 ? count : 0] = 0;
    return path;
}

int link(const char *source, const char *target) {
    int unused;
    FILE *other = lacks("taken", target, &unused) ? fopen(target, "we") : NULL;
    if (other) {
        fputs("another", other);
        fclose(other);
    }
    return CALL(link, target, source, target);
}

int rename(const char *source, const char *target) { return CALL(rename, target, source, target); }

int unlink(const char *path) { return CALL(unlink, path, path); }

int fsync(int descriptor) {
    char path[PATH_MAX];
    return CALL(fsync, path_of(descriptor, path), descriptor);
}

int fdatasync(int descriptor) {
    char path[PATH_MAX];
    return CALL(fdatasync, path_of(descriptor, path), descriptor);
}

int statvfs(const char *path, struct statvfs *status) {
    int error;
    if (!lacks("statvfs", path, &error) || error) return CALL(statvfs, path, path, status);
    memset(status, 0, sizeof *status);
    return 0;
}
