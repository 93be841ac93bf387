// The C library declares this function only with _GNU_SOURCE, so Swift's Glibc lacks it.
#include <linux/memfd.h>

int memfd_create(const char *name, unsigned int flags);
