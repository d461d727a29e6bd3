/* Goes before libfaketime, whose timerfd_settime fails for a time that has passed, and so ends systemd. */
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

int timerfd_settime(int fd, int flags, const struct itimerspec *next, struct itimerspec *before) {
  return syscall(SYS_timerfd_settime, fd, flags, next, before);
}
