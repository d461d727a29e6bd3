// Argon2id, version 0x13 (RFC 9106). Apple's systems have none.
#ifndef HOLDFAST_ARGON2_H
#define HOLDFAST_ARGON2_H

#include <stdint.h>

#define HOLDFAST_ARGON2_TAG_BYTES 32

// Holdfast uses no secret and no associated data, but the RFC's test vector does.
// Returns 0, EINVAL or ENOMEM.
int holdfast_argon2id(uint8_t *tag, uint32_t memory_kib, uint32_t passes, uint32_t lanes,
                      const uint8_t *password, uint32_t password_bytes,
                      const uint8_t *salt, uint32_t salt_bytes,
                      const uint8_t *secret, uint32_t secret_bytes,
                      const uint8_t *associated, uint32_t associated_bytes);

#endif
