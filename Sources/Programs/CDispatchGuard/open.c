// While tasks are waiting, libdispatch reads /proc/TID/stat for each of its workers once a second, and traps if it cannot open that file
// (src/event/workqueue.c). A process or a machine that is briefly out of descriptors would crash. A failed read is harmless, though: the
// worker counts as blocked, and the pool may grow by a thread. So this turns that failed open into a failed read.
//
// The programs contain libdispatch, and the linker sends their calls of `open` here (--wrap in Package.swift).
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

int __real_open(const char *path, int flags, ...);

static bool is_thread_status(const char *path) {
    static const char prefix[] = "/proc/";
    if (strncmp(path, prefix, strlen(prefix)) != 0) return false;
    path += strlen(prefix);
    return strcmp(path + strspn(path, "0123456789"), "/stat") == 0;
}

int __wrap_open(const char *path, int flags, ...) {
    mode_t mode = 0;
    if ((flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    int descriptor = __real_open(path, flags, mode);
    // Linux never gives out a descriptor this high, so `read` and `close` fail with EBADF.
    if (descriptor < 0 && flags == (O_RDONLY | O_NONBLOCK) && is_thread_status(path)) return INT_MAX;
    return descriptor;
}
