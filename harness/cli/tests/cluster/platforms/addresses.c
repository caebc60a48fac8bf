// Prints an address from each part of its memory, and what it was started with.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

int main(int count, char **words) {
    // More than a new stack has, so it must grow.
    char deep[1 << 20];
    memset(deep, 1, sizeof deep);
    pthread_attr_t about;
    void *bottom = NULL;
    size_t size = 0;
    if (pthread_getattr_np(pthread_self(), &about) == 0) pthread_attr_getstack(&about, &bottom, &size);
    int is_on_stack = (char *)bottom < deep && deep < (char *)bottom + size;
    printf("%p %p %p %p %p %p %lx ", (void *)main, (void *)stdout, (void *)deep, (void *)words[0], malloc(1), malloc(1 << 24),
           getauxval(AT_RANDOM));
    printf("started with %s %s %s %d\n", words[count - 1], getenv("WORD"), (char *)getauxval(AT_PLATFORM), is_on_stack);
    return 0;
}
