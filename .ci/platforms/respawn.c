/* Preloaded into an emulated program, this makes it start other programs through the emulator too. */
#include <spawn.h>
#include <stdlib.h>

/* The emulator itself cannot load this library. */
__attribute__((constructor)) static void hide(void) { unsetenv("LD_PRELOAD"); }

int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions, const posix_spawnattr_t *attributes,
                 char *const arguments[], char *const environment[]) {
    int count = 0;
    while (arguments[count]) count++;

    char *emulated[count + 2];
    emulated[0] = EMULATOR;
    emulated[1] = (char *)file;
    for (int i = 1; i <= count; i++) emulated[i + 1] = arguments[i];

    return posix_spawn(pid, EMULATOR, actions, attributes, emulated, environment);
}
