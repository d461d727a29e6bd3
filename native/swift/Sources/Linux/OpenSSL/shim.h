// The newer interface for keys cannot derive a public key from a scalar.
#define OPENSSL_API_COMPAT 10101

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
