// Prints one line for each name: its addresses as the C library finds them, "-" if it has none, or the error.
#include <netdb.h>
#include <stdio.h>

int main(int count, char **names) {
  for (int at = 1; at < count; at++) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    int error = getaddrinfo(names[at], NULL, &hints, &found);
    // -5 is EAI_NODATA, which only glibc has.
    if (error != 0) printf("%s", error == EAI_NONAME || error == -5 ? "-" : gai_strerror(error));
    for (; error == 0 && found != NULL; found = found->ai_next) {
      char text[64];
      getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST);
      printf("%s ", text);
    }
    printf("\n");
  }
  return 0;
}
