// Faults of the system, preloaded into a server (LD_PRELOAD). Files in the directory FAULTS switch them on:
//
//   sync        fsync and fdatasync fail with the error number that the file holds
//   slow        fsync, fdatasync and O_DSYNC writes take as many milliseconds longer as the file holds
//   direct      O_DIRECT writes without O_DSYNC fail with the error number that the file holds
//   hangs-NAME  a lookup of NAME does not return while the file is there, and leaves the file asked-NAME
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

// The Raft log makes its entries durable this way, without an fsync.
ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    int flags = fcntl(descriptor, F_GETFL);
    if (flags & O_DSYNC) linger();
    int number = (flags & (O_DIRECT | O_DSYNC)) == O_DIRECT ? number_in("direct") : 0;
    if (number) {
        errno = number;
        return -1;
    }
    return syscall(SYS_pwrite64, descriptor, bytes, count, offset);
}

static int synchronize(long call, int descriptor) {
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
    __typeof__(getaddrinfo) *next = dlsym(RTLD_NEXT, "getaddrinfo");
    return next("127.0.0.1", service, hints, list);
}
