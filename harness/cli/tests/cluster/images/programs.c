/* Built twice: with a loader that only the image has, and as a static program that watches its clock. */
#include <stdio.h>
#include <time.h>
#include <unistd.h>

int main(void) {
#ifdef LOADER
  char path[256] = {0};
  return readlink("/proc/self/exe", path, sizeof path - 1) < 0 || printf("loaded %s\n", path) < 0;
#else
  /* The health check waits for this file, so the clock cannot jump before it was first read. */
  time_t begun = time(0);
  if (!fopen("/new/folder/watching", "w")) return 1;
  while (time(0) - begun < 3000) usleep(50000);
  puts("the clock jumped");
  fflush(stdout);
  for (;;) pause();
#endif
}
