// BLAKE2b without a key (RFC 7693), and what Argon2 shares with it.
#ifndef HOLDFAST_BLAKE2B_H
#define HOLDFAST_BLAKE2B_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "Words are hashed as they lie in memory, which needs a little-endian processor."
#endif

#define ROTATE_RIGHT(word, bits) __builtin_rotateright64(word, bits)

enum { BLAKE2B_DIGEST_BYTES_MAX = 64 };

typedef struct {
  uint64_t chain[8];
  uint64_t block[16];
  uint64_t total_bytes;
  size_t block_bytes;
  size_t digest_bytes;
} blake2b;

void holdfast_blake2b_init(blake2b *hash, size_t digest_bytes);
void holdfast_blake2b_update(blake2b *hash, const void *data, size_t bytes);
// Also wipes the state.
void holdfast_blake2b_final(blake2b *hash, void *digest);

// Without the barrier, the compiler would drop a write that nothing reads.
static inline void wipe(void *memory, size_t bytes) {
  memset(memory, 0, bytes);
  __asm__ volatile("" : : "r"(memory) : "memory");
}

#endif
