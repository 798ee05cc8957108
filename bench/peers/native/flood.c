/*
 * A single-threaded epoll baseline server that only forwards. It writes each run of complete lines to every reader and
 * every other link. argv: port [parentPort]. A connection's first line is its role: S reader, P publisher, B both, L link.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#define MAX_SOCKETS 4096
#define READ_BYTES (256 * 1024)
struct conn {
  int open, role;
  size_t inlen;
  char *in;
  char *out;
  size_t olen, ocap, opos;
  int want;
};
static struct conn connections[MAX_SOCKETS];
static int epoll, outs[MAX_SOCKETS], out_count;
static void set_options(int fd) {
  int one = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}
static void mod(int fd, int w) {
  if (connections[fd].want == w) return;
  connections[fd].want = w;
  struct epoll_event e = {.events = EPOLLIN | (w ? EPOLLOUT : 0), .data.fd = fd};
  epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &e);
}
static void drop(int fd) {
  for (int i = 0; i < out_count; i++)
    if (outs[i] == fd) {
      outs[i] = outs[--out_count];
      break;
    }
  free(connections[fd].in);
  free(connections[fd].out);
  memset(&connections[fd], 0, sizeof connections[fd]);
  close(fd);
}
static void add(int fd, int role) {
  set_options(fd);
  memset(&connections[fd], 0, sizeof connections[fd]);
  connections[fd].open = 1;
  connections[fd].role = role;
  connections[fd].in = malloc(READ_BYTES);
  struct epoll_event e = {.events = EPOLLIN, .data.fd = fd};
  epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e);
}
static void sendto_fd(int fd, const char *p, size_t n) {
  struct conn *c = &connections[fd];
  if (c->olen == c->opos) {
    ssize_t w = write(fd, p, n);
    if (w == (ssize_t)n) return;
    if (w < 0) {
      if (errno != EAGAIN) return;
      w = 0;
    }
    p += w;
    n -= w;
    c->olen = c->opos = 0;
  }
  if (c->opos > 65536 && c->opos * 2 > c->olen) {
    memmove(c->out, c->out + c->opos, c->olen - c->opos);
    c->olen -= c->opos;
    c->opos = 0;
  }
  if (c->olen + n > c->ocap) {
    c->ocap = (c->olen + n) * 2;
    c->out = realloc(c->out, c->ocap);
  }
  memcpy(c->out + c->olen, p, n);
  c->olen += n;
  mod(fd, 1);
}
int main(int argc, char **argv) {
  epoll = epoll_create1(0);
  int ls = socket(AF_INET, SOCK_STREAM, 0), one = 1;
  setsockopt(ls, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
  struct sockaddr_in a = {
      .sin_family = AF_INET, .sin_port = htons(atoi(argv[1])), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  if (bind(ls, (void *)&a, sizeof a) || listen(ls, 1024)) {
    perror("bind");
    return 1;
  }
  fcntl(ls, F_SETFL, O_NONBLOCK);
  struct epoll_event le = {.events = EPOLLIN, .data.fd = ls};
  epoll_ctl(epoll, EPOLL_CTL_ADD, ls, &le);
  if (argc > 2) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    a.sin_port = htons(atoi(argv[2]));
    if (connect(fd, (void *)&a, sizeof a)) {
      perror("connect");
      return 1;
    }
    if (write(fd, "L\n", 2) != 2) return 1;
    add(fd, 'L');
    outs[out_count++] = fd;
  }
  struct epoll_event ev[256];
  for (;;) {
    int n = epoll_wait(epoll, ev, 256, -1);
    for (int i = 0; i < n; i++) {
      int fd = ev[i].data.fd;
      if (fd == ls) {
        int c;
        while ((c = accept(ls, 0, 0)) >= 0) {
          if (c >= MAX_SOCKETS)
            close(c);
          else
            add(c, 0);
        }
        continue;
      }
      struct conn *c = &connections[fd];
      if (!c->open) continue;
      if (ev[i].events & EPOLLOUT) {
        ssize_t w = write(fd, c->out + c->opos, c->olen - c->opos);
        if (w > 0) c->opos += w;
        if (c->opos == c->olen) {
          c->opos = c->olen = 0;
          mod(fd, 0);
        }
      }
      if (!(ev[i].events & (EPOLLIN | EPOLLHUP | EPOLLERR))) continue;
      ssize_t g = read(fd, c->in + c->inlen, READ_BYTES - c->inlen);
      if (g <= 0) {
        if (g < 0 && errno == EAGAIN) continue;
        drop(fd);
        continue;
      }
      c->inlen += g;
      char *p = c->in;
      size_t len = c->inlen;
      if (!c->role) {
        char *nl = memchr(p, '\n', len);
        if (!nl) continue;
        c->role = p[0];
        if (c->role != 'P') outs[out_count++] = fd;
        if (c->role != 'L')
          if (write(fd, "OK\n", 3) != 3) {
          }
        len -= nl + 1 - p;
        p = nl + 1;
      }
      char *last = len ? memrchr(p, '\n', len) : 0;
      if (last) {
        size_t run = last + 1 - p;
        for (int k = 0; k < out_count; k++)
          if (outs[k] != fd || c->role != 'L') sendto_fd(outs[k], p, run);
        len -= run;
        p += run;
      }
      memmove(c->in, p, len);
      c->inlen = len;
    }
  }
}
