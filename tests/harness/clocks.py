"""A civil clock for one daemon, which a test can step while the daemon runs.

A preloaded library adds the seconds in a mapped file to CLOCK_REALTIME. The other clocks are not
changed, as when an operator or a time server steps the clock of a host. To let days pass, they can
be stepped too.
"""

import ctypes
import mmap
import pathlib
import subprocess

HOUR = 3600

_SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static int (*real_clock_gettime)(clockid_t, struct timespec*);
static const volatile int32_t* shift_seconds;
static int shifts_uptime;

__attribute__((constructor)) static void map_shift(void) {
    if (real_clock_gettime != NULL) return;
    const char* path = getenv("CLOCK_SHIFT_FILE");
    const int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    shift_seconds = mmap(NULL, sizeof *shift_seconds, PROT_READ, MAP_SHARED, file, 0);
    if (shift_seconds == MAP_FAILED) abort();
    close(file);
    shifts_uptime = getenv("CLOCK_SHIFT_UPTIME") != NULL;
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec* now) {
    map_shift();  /* The constructor of another library can run before ours. */
    const int result = real_clock_gettime(clock, now);
    const int is_civil = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    const int is_uptime = clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
    if (result == 0 && (is_civil || (shifts_uptime && is_uptime))) {
        now->tv_sec += *shift_seconds;
    }
    return result;
}

/* Lets a test choose whether the machine seems to have booted again. */
FILE* fopen64(const char* path, const char* mode) {
    FILE* (*real_fopen)(const char*, const char*) = dlsym(RTLD_NEXT, "fopen64");
    const char* boot = getenv("CLOCK_BOOT_FILE");
    return real_fopen(boot != NULL && strstr(path, "/boot_id") != NULL ? boot : path, mode);
}

int gettimeofday(struct timeval* restrict result, void* restrict zone) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *result = (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
    return 0;
}

time_t time(time_t* result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result != NULL) *result = now.tv_sec;
    return now.tv_sec;
}
"""


def build_library(folder: pathlib.Path) -> pathlib.Path:
    """Compiles the library into `folder`, unless it is there."""
    library = folder / "clock_shift.so"
    if not library.exists():
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-", "-ldl"],
                       input=_SOURCE, text=True, check=True)
    return library


class Clock:
    """The clock of every process that has `variables` in its environment. It starts right."""

    def __init__(self, library: pathlib.Path, file: pathlib.Path) -> None:
        file.write_bytes(bytes(ctypes.sizeof(ctypes.c_int32)))
        with open(file, "r+b") as opened:
            self._shift = ctypes.c_int32.from_buffer(mmap.mmap(opened.fileno(), 0))
        self.variables = {"LD_PRELOAD": str(library), "CLOCK_SHIFT_FILE": str(file)}

    @property
    def shift_seconds(self) -> int:
        """How far the clock is ahead; negative if it is behind."""
        return self._shift.value

    @shift_seconds.setter
    def shift_seconds(self, seconds: int) -> None:
        self._shift.value = seconds
