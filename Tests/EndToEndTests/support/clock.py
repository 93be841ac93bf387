"""Sets the wall clock of single processes, by a preloaded library that adds the seconds which a file names."""

import pathlib
import subprocess

SOURCE = r"""
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const char *path = clock == CLOCK_REALTIME ? getenv("CLOCK_ERROR_FILE") : NULL;
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file >= 0) {
        char text[32] = {0};
        if (read(file, text, sizeof text - 1) > 0) now->tv_sec += atol(text);
        close(file);
    }
    return 0;
}
"""


def build_library(directory: pathlib.Path) -> pathlib.Path:
    library = directory / "clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", str(library), "-"], input=SOURCE, text=True, check=True)
    return library


class Clock:
    """The clock of the processes that are started with `environment`."""

    def __init__(self, library: pathlib.Path, path: pathlib.Path) -> None:
        self.path = path
        self.environment = {"LD_PRELOAD": str(library), "CLOCK_ERROR_FILE": str(path)}

    def set_error(self, seconds: int) -> None:
        """From now on it is so far ahead; negative: behind."""
        draft = self.path.with_suffix(".new")
        draft.write_text(str(seconds))
        draft.replace(self.path)
