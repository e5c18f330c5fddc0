// Measures a path between two network namespaces: both-ends CLIENT-NETNS SERVER-NETNS ADDRESS MS.
// One thread is both client and server, so the result has no time for waking another processor,
// which varies more than the paths differ. Prints a line of JSON.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { PORT = 5210, SMALL_BYTES = 64 };
static char buffer[128 * 1024];

static long checked(long result, const char *doing) {
  if (result < 0) err(1, "%s", doing);
  return result;
}

static double seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static int socket_in(const char *netns, int type) {
  checked(setns(checked(open(netns, O_RDONLY), netns), CLONE_NEWNET), "setns");
  int made = checked(socket(AF_INET, type, 0), "socket"), yes = 1;
  setsockopt(made, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  setsockopt(made, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  return made;
}

struct ends { int client, server; };

static struct ends connected(char **arguments, int type) {
  struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(PORT) };
  struct ends ends = { socket_in(arguments[1], type), socket_in(arguments[2], type) };
  checked(bind(ends.server, (void *)&address, sizeof address), "bind");
  if (type == SOCK_STREAM) checked(listen(ends.server, 1), "listen");
  inet_pton(AF_INET, arguments[3], &address.sin_addr);
  checked(connect(ends.client, (void *)&address, sizeof address), "connect");
  if (type == SOCK_STREAM) ends.server = checked(accept(ends.server, NULL, NULL), "accept");
  return ends;
}

// Each of these takes one step, and returns how many packets, requests or bytes it has moved.

static long packet(struct ends ends) {
  checked(write(ends.client, buffer, SMALL_BYTES), "write");
  return checked(read(ends.server, buffer, SMALL_BYTES), "read") / SMALL_BYTES;
}

static long request(struct ends ends) {
  return packet(ends) * packet((struct ends){ ends.server, ends.client });
}

static long bytes(struct ends ends) {
  long sum = 0;
  send(ends.client, buffer, sizeof buffer, MSG_DONTWAIT);
  for (long size; (size = recv(ends.server, buffer, sizeof buffer, MSG_DONTWAIT)) > 0;) sum += size;
  return sum;
}

static double per_second(long (*step)(struct ends), struct ends ends, double duration) {
  double start = seconds(), sum = 0;
  while (seconds() < start + duration) sum += step(ends);
  return sum / (seconds() - start);
}

int main(int count, char **arguments) {
  if (count != 5) errx(2, "usage: both-ends CLIENT-NETNS SERVER-NETNS ADDRESS MS");
  double duration = atof(arguments[4]) / 1e3;
  // A lost packet would block it for ever.
  alarm(3 * duration + 20);
  struct ends stream = connected(arguments, SOCK_STREAM);
  printf("{ \"request\": %f, ", 1e6 / per_second(request, stream, duration));
  printf("\"packets\": %f, ", per_second(packet, connected(arguments, SOCK_DGRAM), duration));
  printf("\"TCP\": %f }\n", 8 * per_second(bytes, stream, duration) / 1e9);
}
