#include "blake2b.h"

#include <stdbool.h>

static const uint64_t IV[8] = {
    0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
    0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

static const uint8_t SIGMA[10][16] = {
    {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
    {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
    {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4},
    {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
    {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13},
    {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
    {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11},
    {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
    {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5},
    {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0},
};

// The columns of a 4 x 4 matrix, then its diagonals.
static const uint8_t QUARTERS[8][4] = {
    {0, 4, 8, 12},  {1, 5, 9, 13},  {2, 6, 10, 14}, {3, 7, 11, 15},
    {0, 5, 10, 15}, {1, 6, 11, 12}, {2, 7, 8, 13},  {3, 4, 9, 14},
};

// Half of the function G (section 3.1).
static void mix(uint64_t *work, const uint8_t *quarter, uint64_t input, unsigned d_bits, unsigned b_bits) {
  uint64_t *a = work + quarter[0], *b = work + quarter[1], *c = work + quarter[2], *d = work + quarter[3];
  *a += *b + input;
  *d = ROTATE_RIGHT(*d ^ *a, d_bits);
  *c += *d;
  *b = ROTATE_RIGHT(*b ^ *c, b_bits);
}

static void compress(blake2b *hash, bool is_last) {
  uint64_t work[16];
  memcpy(work, hash->chain, sizeof hash->chain);
  memcpy(work + 8, IV, sizeof IV);
  work[12] ^= hash->total_bytes;
  if (is_last) work[14] = ~work[14];
  for (int round = 0; round < 12; round++) {
    const uint8_t *order = SIGMA[round % 10];
    for (int step = 0; step < 8; step++) {
      mix(work, QUARTERS[step], hash->block[order[2 * step]], 32, 24);
      mix(work, QUARTERS[step], hash->block[order[2 * step + 1]], 16, 63);
    }
  }
  for (int at = 0; at < 8; at++) hash->chain[at] ^= work[at] ^ work[at + 8];
  wipe(work, sizeof work);
  // The zeros are also the padding of the last block.
  wipe(hash->block, sizeof hash->block);
  hash->block_bytes = 0;
}

void holdfast_blake2b_init(blake2b *hash, size_t digest_bytes) {
  *hash = (blake2b){.digest_bytes = digest_bytes};
  memcpy(hash->chain, IV, sizeof IV);
  hash->chain[0] ^= 0x01010000 | digest_bytes;
}

void holdfast_blake2b_update(blake2b *hash, const void *data, size_t bytes) {
  for (size_t at = 0; at < bytes; at++) {
    if (hash->block_bytes == sizeof hash->block) compress(hash, false);
    ((uint8_t *)hash->block)[hash->block_bytes++] = ((const uint8_t *)data)[at];
    hash->total_bytes++;
  }
}

void holdfast_blake2b_final(blake2b *hash, void *digest) {
  compress(hash, true);
  memcpy(digest, hash->chain, hash->digest_bytes);
  wipe(hash, sizeof *hash);
}
