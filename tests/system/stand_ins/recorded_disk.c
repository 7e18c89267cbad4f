/* For a program that preloads this library: appends each change of a database below the folder
 * RECORDED_DISK to the file "journal" there, as "OPERATION NAME ARGUMENT COUNT\n" and COUNT bytes.
 * While the file "read-only" exists there, writes fail as after a remount. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

/* Returns whether the operation may happen. */
static int record(const char *operation, const char *path, long long argument, const void *bytes,
                  size_t count) {
    const char *disk = getenv("RECORDED_DISK");
    char file[4096], head[512];
    if (strncmp(path, disk, strlen(disk)) != 0) return 1;
    const char *name = strrchr(path, '/') + 1;
    if (strncmp(name, "state", 5) != 0) return 1;
    snprintf(file, sizeof file, "%s/read-only", disk);
    if (access(file, F_OK) == 0) {
        errno = EROFS;
        return 0;
    }
    snprintf(file, sizeof file, "%s/journal", disk);
    snprintf(head, sizeof head, "%s %s %lld %zu\n", operation, name, argument, count);
    const struct iovec parts[] = {{head, strlen(head)}, {(void *)bytes, count}};
    const int journal = open(file, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (writev(journal, parts, 2) < 0) abort();
    close(journal);
    return 1;
}

static int record_open(const char *operation, int descriptor, long long argument,
                       const void *bytes, size_t count) {
    char link[64], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) <= 0) return 1;
    return record(operation, path, argument, bytes, count);
}

int fsync(int descriptor) {
    return record_open("sync", descriptor, 0, "", 0) ? REAL(fsync)(descriptor) : -1;
}

int fdatasync(int descriptor) {
    return fsync(descriptor);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
    if (!record_open("write", descriptor, offset, bytes, count)) return -1;
    return REAL(pwrite64)(descriptor, bytes, count, offset);
}

int ftruncate64(int descriptor, off64_t size) {
    if (!record_open("truncate", descriptor, size, "", 0)) return -1;
    return REAL(ftruncate64)(descriptor, size);
}

int unlink(const char *path) {
    return record("unlink", path, 0, "", 0) ? REAL(unlink)(path) : -1;
}

int rename(const char *from, const char *to) {
    return record("rename", from, 0, to, strlen(to)) ? REAL(rename)(from, to) : -1;
}
