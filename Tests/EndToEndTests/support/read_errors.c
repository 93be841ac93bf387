// Errors that pass, preloaded into a server (LD_PRELOAD). Of the calls whose "FUNCTION PATH" matches the pattern FAIL_CALLS, those
// from number FAIL_FIRST to FAIL_LAST fail with the error number FAIL_WITH. Each failure is reported on standard error.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static bool fails(const char *function, const char *path) {
    static _Atomic int count;
    char call[PATH_MAX + 16];
    snprintf(call, sizeof call, "%s %s", function, path);
    if (fnmatch(getenv("FAIL_CALLS"), call, 0) != 0) return false;
    int number = ++count;
    if (number < atoi(getenv("FAIL_FIRST")) || number > atoi(getenv("FAIL_LAST"))) return false;
    dprintf(STDERR_FILENO, "injected: %s\n", call);
    errno = atoi(getenv("FAIL_WITH"));
    return true;
}

int access(const char *path, int mode) { return fails("access", path) ? -1 : NEXT(access)(path, mode); }

int stat(const char *path, struct stat *status) { return fails("stat", path) ? -1 : NEXT(stat)(path, status); }

int open(const char *path, int flags, mode_t mode) { return fails("open", path) ? -1 : NEXT(open)(path, flags, mode); }

void *opendir(const char *path) { return fails("opendir", path) ? NULL : NEXT(opendir)(path); }

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    return readlink(link, path, sizeof path - 1) > 0 && fails("pread", path) ? -1 : NEXT(pread)(descriptor, bytes, count, offset);
}
