// Preloaded into a program (LD_PRELOAD) to let other threads run after `exit` has destroyed the static objects. The threads of NIO's
// pools begin late and pause after waking another thread, and the process waits before it ends.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static __thread bool is_in_pool;

int pthread_setname_np(pthread_t thread, const char *name) {
    if (pthread_equal(thread, pthread_self()) && strncmp(name, "TP-", 3) == 0) {
        is_in_pool = true;
        usleep(200000);
    }
    return NEXT(pthread_setname_np)(thread, name);
}

int sem_post(sem_t *semaphore) {
    int result = NEXT(sem_post)(semaphore);
    if (is_in_pool) usleep(300000);
    return result;
}

__attribute__((destructor)) static void linger(void) {
    dprintf(STDERR_FILENO, "the exit handlers have run\n");
    usleep(900000);
}
