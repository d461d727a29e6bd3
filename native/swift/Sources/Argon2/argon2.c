// The sections are those of RFC 9106.
#include "holdfast_argon2.h"

#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "blake2b.h"

enum { VERSION = 0x13, TYPE_ID = 2, SLICES = 4, WORDS = 128, LANES_MAX = 0xffffff, THREADS_MAX = 4 };

typedef struct {
  uint64_t words[WORDS];
} block;

typedef struct {
  block *blocks;
  uint32_t passes, lanes, columns;
} matrix;

typedef struct {
  const matrix *memory;
  uint32_t pass, slice, lane;
} segment;

static block *block_at(const matrix *memory, uint32_t lane, uint32_t column) {
  return memory->blocks + (size_t)lane * memory->columns + column;
}

// H' (section 3.3).
static void long_hash(void *output, uint32_t output_bytes, const void *input, size_t input_bytes) {
  uint8_t link[BLAKE2B_DIGEST_BYTES_MAX], *next = output;
  size_t left = output_bytes;
  blake2b hash;
  holdfast_blake2b_init(&hash, left < sizeof link ? left : sizeof link);
  holdfast_blake2b_update(&hash, &output_bytes, sizeof output_bytes);
  holdfast_blake2b_update(&hash, input, input_bytes);
  while (left > sizeof link) {
    holdfast_blake2b_final(&hash, link);
    memcpy(next, link, sizeof link / 2);
    next += sizeof link / 2;
    left -= sizeof link / 2;
    holdfast_blake2b_init(&hash, left < sizeof link ? left : sizeof link);
    holdfast_blake2b_update(&hash, link, sizeof link);
  }
  holdfast_blake2b_final(&hash, next);
  wipe(link, sizeof link);
}

// GB and P (section 3.6). They are macros, because an app's debug build inlines no function.
#define STEP(sum, term, rotated, bits) \
  (sum += term + 2 * (uint64_t)(uint32_t)sum * (uint32_t)term, rotated = ROTATE_RIGHT(rotated ^ sum, bits))
#define MIX(a, b, c, d) (STEP(a, b, d, 32), STEP(c, d, b, 24), STEP(a, b, d, 16), STEP(c, d, b, 63))
#define PERMUTE(V)                                               \
  (MIX(V(0), V(4), V(8), V(12)), MIX(V(1), V(5), V(9), V(13)),   \
   MIX(V(2), V(6), V(10), V(14)), MIX(V(3), V(7), V(11), V(15)), \
   MIX(V(0), V(5), V(10), V(15)), MIX(V(1), V(6), V(11), V(12)), \
   MIX(V(2), V(7), V(8), V(13)), MIX(V(3), V(4), V(9), V(14)))
#define IN_ROW(at) row[at]
#define IN_COLUMN(at) column[(at) / 2 * 16 + (at) % 2]

static const block ZERO = {{0}};

// G (section 3.5). The caller gives the work space, so that it is wiped only once.
static void compress(block *restrict output, bool xors_output, const block *x, const block *y, block *restrict work) {
  for (int at = 0; at < WORDS; at++) work->words[at] = x->words[at] ^ y->words[at];
  if (xors_output) {
    for (int at = 0; at < WORDS; at++) output->words[at] ^= work->words[at];
  } else {
    *output = *work;
  }
  for (uint64_t *row = work->words; row < work->words + WORDS; row += 16) PERMUTE(IN_ROW);
  for (uint64_t *column = work->words; column < work->words + 16; column += 2) PERMUTE(IN_COLUMN);
  for (int at = 0; at < WORDS; at++) output->words[at] ^= work->words[at];
}

// Pseudorandom numbers that do not depend on the password (section 3.4.1.2).
static void make_addresses(block *addresses, const segment *place, uint32_t counter) {
  const matrix *memory = place->memory;
  const uint32_t blocks = memory->lanes * memory->columns;
  const block input = {{place->pass, place->lane, place->slice, blocks, memory->passes, TYPE_ID, counter}};
  block once, work;
  compress(&once, false, &ZERO, &input, &work);
  compress(addresses, false, &ZERO, &once, &work);
}

// Section 3.4.2. `index` is the position of the new block in its segment.
static const block *reference_block(const segment *place, uint32_t index, uint64_t pseudorandom) {
  const matrix *memory = place->memory;
  const uint64_t length = memory->columns / SLICES;
  const uint32_t j1 = (uint32_t)pseudorandom, j2 = (uint32_t)(pseudorandom >> 32);
  const uint64_t finished = (place->pass == 0 ? place->slice : SLICES - 1) * length;
  const uint32_t lane = finished == 0 ? place->lane : j2 % memory->lanes;
  const uint64_t candidates = lane == place->lane ? finished + index - 1 : finished - (index == 0);
  const uint64_t age = (candidates * (((uint64_t)j1 * j1) >> 32)) >> 32;
  const uint64_t oldest = place->pass == 0 ? 0 : (place->slice + 1) * length;
  return block_at(memory, lane, (uint32_t)((oldest + candidates - 1 - age) % memory->columns));
}

static void *fill_segment(void *argument) {
  const segment *place = argument;
  const matrix *memory = place->memory;
  const uint32_t length = memory->columns / SLICES;
  const uint32_t first = place->pass == 0 && place->slice == 0 ? 2 : 0;
  const bool is_independent = place->pass == 0 && place->slice < SLICES / 2;
  block addresses, work;
  for (uint32_t index = first; index < length; index++) {
    const uint32_t column = place->slice * length + index;
    const block *previous = block_at(memory, place->lane, (column == 0 ? memory->columns : column) - 1);
    if (is_independent && (index == first || index % WORDS == 0)) make_addresses(&addresses, place, index / WORDS + 1);
    const uint64_t pseudorandom = is_independent ? addresses.words[index % WORDS] : previous->words[0];
    const block *reference = reference_block(place, index, pseudorandom);
    compress(block_at(memory, place->lane, column), place->pass > 0, previous, reference, &work);
  }
  wipe(&work, sizeof work);
  return NULL;
}

// This thread fills the last lane of each group, and any lane for which the system refuses a thread.
static void fill_slice(const matrix *memory, uint32_t pass, uint32_t slice) {
  segment places[THREADS_MAX];
  pthread_t threads[THREADS_MAX];
  int started = 0;
  for (uint32_t lane = 0; lane < memory->lanes; lane++) {
    places[started] = (segment){memory, pass, slice, lane};
    const bool is_last = started == THREADS_MAX - 1 || lane == memory->lanes - 1;
    if (!is_last && pthread_create(&threads[started], NULL, fill_segment, &places[started]) == 0) {
      started++;
    } else {
      fill_segment(&places[started]);
      while (started > 0) pthread_join(threads[--started], NULL);
    }
  }
}

// Makes the first two blocks of each lane from H0 (section 3.2).
static void seed_lanes(const matrix *memory, blake2b *inputs) {
  struct {
    uint8_t h0[BLAKE2B_DIGEST_BYTES_MAX];
    uint32_t column, lane;
  } seed;
  holdfast_blake2b_final(inputs, seed.h0);
  for (seed.lane = 0; seed.lane < memory->lanes; seed.lane++) {
    for (seed.column = 0; seed.column < 2; seed.column++)
      long_hash(block_at(memory, seed.lane, seed.column), sizeof(block), &seed, sizeof seed);
  }
  wipe(&seed, sizeof seed);
}

static void hash_last_column(uint8_t *tag, const matrix *memory) {
  block *sum = block_at(memory, 0, memory->columns - 1);
  for (uint32_t lane = 1; lane < memory->lanes; lane++) {
    const block *last = block_at(memory, lane, memory->columns - 1);
    for (int at = 0; at < WORDS; at++) sum->words[at] ^= last->words[at];
  }
  long_hash(tag, HOLDFAST_ARGON2_TAG_BYTES, sum, sizeof *sum);
}

static void hash_with_length(blake2b *hash, const uint8_t *data, uint32_t bytes) {
  holdfast_blake2b_update(hash, &bytes, sizeof bytes);
  holdfast_blake2b_update(hash, data, bytes);
}

int holdfast_argon2id(uint8_t *tag, uint32_t memory_kib, uint32_t passes, uint32_t lanes,
                      const uint8_t *password, uint32_t password_bytes,
                      const uint8_t *salt, uint32_t salt_bytes,
                      const uint8_t *secret, uint32_t secret_bytes,
                      const uint8_t *associated, uint32_t associated_bytes) {
  if (passes == 0 || lanes == 0 || lanes > LANES_MAX || memory_kib < 2 * SLICES * lanes) return EINVAL;
  const uint32_t columns = memory_kib / (SLICES * lanes) * SLICES;
  const size_t blocks = (size_t)lanes * columns;
  const matrix memory = {calloc(blocks, sizeof(block)), passes, lanes, columns};
  if (memory.blocks == NULL) return ENOMEM;

  const uint32_t parameters[] = {lanes, HOLDFAST_ARGON2_TAG_BYTES, memory_kib, passes, VERSION, TYPE_ID};
  blake2b inputs;
  holdfast_blake2b_init(&inputs, BLAKE2B_DIGEST_BYTES_MAX);
  holdfast_blake2b_update(&inputs, parameters, sizeof parameters);
  hash_with_length(&inputs, password, password_bytes);
  hash_with_length(&inputs, salt, salt_bytes);
  hash_with_length(&inputs, secret, secret_bytes);
  hash_with_length(&inputs, associated, associated_bytes);
  seed_lanes(&memory, &inputs);

  for (uint32_t pass = 0; pass < passes; pass++) {
    for (uint32_t slice = 0; slice < SLICES; slice++) fill_slice(&memory, pass, slice);
  }
  hash_last_column(tag, &memory);
  wipe(memory.blocks, blocks * sizeof(block));
  free(memory.blocks);
  return 0;
}
