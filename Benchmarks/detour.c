// Preloaded into a node, this sends its connections to FAR_PORTS (such as ",7001,7002,") through far-link at 127.0.0.2.
// All peers know a node by the same address, so configuration alone cannot keep the links within a site direct.

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int descriptor, const struct sockaddr *address, socklen_t length) {
    const char *ports = getenv("FAR_PORTS");
    struct sockaddr_in far;
    if (ports && length >= sizeof far && address->sa_family == AF_INET) {
        char port[8];
        memcpy(&far, address, sizeof far);
        snprintf(port, sizeof port, ",%d,", ntohs(far.sin_port));
        if (strstr(ports, port)) {
            far.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1);
            return syscall(SYS_connect, descriptor, &far, sizeof far);
        }
    }
    return syscall(SYS_connect, descriptor, address, length);
}
