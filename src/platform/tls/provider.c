/*
 * An OpenSSL provider for private keys that stay elsewhere. A key here is only a public point and a number. A
 * handshake that needs a signature pauses, until stream.ts has fetched it from the token (token-key.ts). So OpenSSL
 * needs no module, no session and no PIN of the token, and holds no state that goes stale while an HSM is unavailable.
 *
 * See provider(7), provider-keymgmt(7), provider-signature(7) and provider-decoder(7). scripts/build-provider compiles
 * this file with the headers of the Node that loads it.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include <node_api.h>
#include <openssl/async.h>
#include <openssl/bn.h>
#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/core_object.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/params.h>
#include <openssl/provider.h>

#define NAME "EC:id-ecPublicKey:1.2.840.10045.2.1"
#define GROUP "prime256v1"
#define BEGIN "-----BEGIN HOLDFAST TOKEN KEY-----"

#define UNUSED __attribute__((unused))

enum { POINT_BYTES = 65, SCALAR_BYTES = 32, DER_BYTES_MAX = 72, SIGNED_BYTES_MAX = 510 };

struct key {
  int id;
  unsigned char point[POINT_BYTES];
};

/* Between a handshake and JavaScript. One for each thread is enough: each side takes it right after the other has set it. */
static _Thread_local struct {
  int key, is_signed;
  size_t count;
  unsigned char bytes[SIGNED_BYTES_MAX], signature[2 * SCALAR_BYTES];
} exchange;

static OSSL_FUNC_BIO_gets_fn *read_line;

/* What OpenSSL asks about a key. */

static void *key_new(UNUSED void *provider) { return calloc(1, sizeof(struct key)); }

/* Takes over a key that `decode` made. */
static void *key_load(const void *reference, size_t size) {
  struct key *key = size == sizeof key ? *(struct key **)reference : 0;
  if (key) *(struct key **)reference = 0;
  return key;
}

static int key_has(const void *key, UNUSED int selection) { return key != 0; }

/* Returns 0 only if the parameter was asked for, and cannot take the value. */
static int set_if_asked(OSSL_PARAM asked[], const char *name, int value) {
  OSSL_PARAM *parameter = OSSL_PARAM_locate(asked, name);
  return !parameter || OSSL_PARAM_set_int(parameter, value);
}

static int key_get_params(UNUSED void *key, OSSL_PARAM asked[]) {
  if (!set_if_asked(asked, OSSL_PKEY_PARAM_BITS, 256)) return 0;
  if (!set_if_asked(asked, OSSL_PKEY_PARAM_SECURITY_BITS, 128)) return 0;
  if (!set_if_asked(asked, OSSL_PKEY_PARAM_MAX_SIZE, DER_BYTES_MAX)) return 0;
  OSSL_PARAM *group = OSSL_PARAM_locate(asked, OSSL_PKEY_PARAM_GROUP_NAME);
  return !group || OSSL_PARAM_set_utf8_string(group, GROUP);
}

static const OSSL_PARAM *key_gettable_params(UNUSED void *provider) {
  static const OSSL_PARAM all[] = {OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, 0), OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, 0),
                                   OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, 0), OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, 0, 0),
                                   OSSL_PARAM_END};
  return all;
}

/*
 * OpenSSL compares the public half with the TLS certificate. Refusing the private half makes it sign here, and not by
 * itself.
 */
static int key_export(void *given, int selection, OSSL_CALLBACK *take, void *to) {
  struct key *key = given;
  OSSL_PARAM half[] = {OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, GROUP, sizeof GROUP - 1),
                       OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, key->point, POINT_BYTES), OSSL_PARAM_END};
  return !(selection & OSSL_KEYMGMT_SELECT_PRIVATE_KEY) && take(half, to);
}

static const OSSL_PARAM *key_export_types(UNUSED int selection) {
  static const OSSL_PARAM all[] = {OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, 0, 0),
                                   OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, 0, 0), OSSL_PARAM_END};
  return all;
}

static const char *key_operation_name(int operation) { return operation == OSSL_OP_SIGNATURE ? "ECDSA" : 0; }

#define DISPATCH(number, function) {number, (void (*)(void))function}
static const OSSL_DISPATCH keys[] = {
    DISPATCH(OSSL_FUNC_KEYMGMT_NEW, key_new),
    DISPATCH(OSSL_FUNC_KEYMGMT_FREE, free),
    DISPATCH(OSSL_FUNC_KEYMGMT_LOAD, key_load),
    DISPATCH(OSSL_FUNC_KEYMGMT_HAS, key_has),
    DISPATCH(OSSL_FUNC_KEYMGMT_GET_PARAMS, key_get_params),
    DISPATCH(OSSL_FUNC_KEYMGMT_GETTABLE_PARAMS, key_gettable_params),
    DISPATCH(OSSL_FUNC_KEYMGMT_EXPORT, key_export),
    DISPATCH(OSSL_FUNC_KEYMGMT_EXPORT_TYPES, key_export_types),
    DISPATCH(OSSL_FUNC_KEYMGMT_QUERY_OPERATION_NAME, key_operation_name),
    {0, 0}};

/* Signatures: ECDSA with SHA-256, which the token's side computes. */

static void *sign_new(UNUSED void *provider, UNUSED const char *properties) {
  return calloc(1, sizeof(struct key *));
}

static int sign_init(void *context, const char *digest, void *key, UNUSED const OSSL_PARAM parameters[]) {
  if (key) *(struct key **)context = key;
  return !digest || !strcasecmp(digest, "SHA256") || !strcasecmp(digest, "SHA2-256");
}

/* Returns the length of the ECDSA-Sig-Value (RFC 3279, section 2.2.3), or 0. */
static size_t encode(const unsigned char rs[2 * SCALAR_BYTES], unsigned char *der) {
  ECDSA_SIG *pair = ECDSA_SIG_new();
  BIGNUM *r = BN_bin2bn(rs, SCALAR_BYTES, 0), *s = BN_bin2bn(rs + SCALAR_BYTES, SCALAR_BYTES, 0);
  int length = 0;
  if (pair && r && s && ECDSA_SIG_set0(pair, r, s)) {
    length = i2d_ECDSA_SIG(pair, &der);
  } else {
    /* The pair owns them only after ECDSA_SIG_set0 has succeeded. */
    BN_free(r);
    BN_free(s);
  }
  ECDSA_SIG_free(pair);
  return length > 0 ? length : 0;
}

static int sign(void *context, unsigned char *der, size_t *length, size_t size, const unsigned char *bytes, size_t count) {
  struct key *key = *(struct key **)context;
  if (!der) {
    /* OpenSSL first asks how large a buffer it needs. */
    *length = DER_BYTES_MAX;
    return 1;
  }
  /* Only the connections of ssl.cc can pause. */
  if (!ASYNC_get_current_job() || count > SIGNED_BYTES_MAX || size < DER_BYTES_MAX) return 0;
  exchange.key = key->id;
  exchange.count = count;
  memcpy(exchange.bytes, bytes, count);
  if (!ASYNC_pause_job() || !exchange.is_signed) return 0;
  exchange.is_signed = 0;
  *length = encode(exchange.signature, der);
  return *length != 0;
}

static const OSSL_DISPATCH signatures[] = {
    DISPATCH(OSSL_FUNC_SIGNATURE_NEWCTX, sign_new),
    DISPATCH(OSSL_FUNC_SIGNATURE_FREECTX, free),
    DISPATCH(OSSL_FUNC_SIGNATURE_DIGEST_SIGN_INIT, sign_init),
    DISPATCH(OSSL_FUNC_SIGNATURE_DIGEST_SIGN, sign),
    {0, 0}};

/* Reads the form in which token-key.ts encodes a key. Other decoders read all other keys. */

static void *decoder_new(void *provider) { return provider; }
static void decoder_free(UNUSED void *context) {}

/* Reads a line with the key's number, a space, and its point in hex. Returns NULL for any other line. */
static struct key *parse(OSSL_CORE_BIO *in) {
  char line[256];
  int point_at = 0;
  size_t point_bytes = 0;
  struct key parsed;
  if (read_line(in, line, sizeof line) <= 0) return NULL;
  line[strcspn(line, "\n")] = '\0';
  if (sscanf(line, "%9d %n", &parsed.id, &point_at) != 1) return NULL;
  if (!OPENSSL_hexstr2buf_ex(parsed.point, sizeof parsed.point, &point_bytes, line + point_at, '\0')) return NULL;
  if (point_bytes != POINT_BYTES) return NULL;

  struct key *key = malloc(sizeof *key);
  if (key) *key = parsed;
  return key;
}

static int decode(UNUSED void *context, OSSL_CORE_BIO *in, UNUSED int selection, OSSL_CALLBACK *take, void *to,
                  UNUSED OSSL_PASSPHRASE_CALLBACK *ask, UNUSED void *whom) {
  char line[256];
  int type = OSSL_OBJECT_PKEY, taken;
  if (read_line(in, line, sizeof line) <= 0 || strncmp(line, BEGIN, sizeof BEGIN - 1)) return 1;
  struct key *key = parse(in);
  if (!key) return 0;
  OSSL_PARAM found[] = {OSSL_PARAM_int(OSSL_OBJECT_PARAM_TYPE, &type), OSSL_PARAM_utf8_string(OSSL_OBJECT_PARAM_DATA_TYPE, "EC", 2),
                        OSSL_PARAM_octet_string(OSSL_OBJECT_PARAM_REFERENCE, &key, sizeof key), OSSL_PARAM_END};
  taken = take(found, to);
  free(key);
  return taken;
}

static const OSSL_DISPATCH decoders[] = {
    DISPATCH(OSSL_FUNC_DECODER_NEWCTX, decoder_new),
    DISPATCH(OSSL_FUNC_DECODER_FREECTX, decoder_free),
    DISPATCH(OSSL_FUNC_DECODER_DECODE, decode),
    {0, 0}};

/* The provider. */

static const OSSL_ALGORITHM *query_operation(UNUSED void *provider, int operation, int *no_cache) {
  static const OSSL_ALGORITHM key[] = {{NAME, "provider=holdfast", keys, 0}, {0}};
  static const OSSL_ALGORITHM signature[] = {{"ECDSA", "provider=holdfast", signatures, 0}, {0}};
  static const OSSL_ALGORITHM decoder[] = {{NAME, "provider=holdfast,input=pem", decoders, 0}, {0}};
  *no_cache = 0;
  switch (operation) {
  case OSSL_OP_KEYMGMT: return key;
  case OSSL_OP_SIGNATURE: return signature;
  case OSSL_OP_DECODER: return decoder;
  default: return NULL;
  }
}

static int provider_init(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *given, const OSSL_DISPATCH **functions, void **provider) {
  static const OSSL_DISPATCH ours[] = {DISPATCH(OSSL_FUNC_PROVIDER_QUERY_OPERATION, query_operation), {0, 0}};
  for (; given->function_id; given++)
    if (given->function_id == OSSL_FUNC_BIO_GETS) read_line = OSSL_FUNC_BIO_gets(given);
  *functions = ours;
  *provider = (void *)core;
  return read_line != 0;
}

/* For JavaScript; native.ts has the types. */

static napi_value signature_request(napi_env env, UNUSED napi_callback_info info) {
  napi_value request, key, bytes;
  napi_create_object(env, &request);
  napi_create_int32(env, exchange.key, &key);
  if (napi_create_buffer_copy(env, exchange.count, exchange.bytes, 0, &bytes) != napi_ok) return 0;
  napi_set_named_property(env, request, "key", key);
  napi_set_named_property(env, request, "bytes", bytes);
  return request;
}

static napi_value supply_signature(napi_env env, napi_callback_info info) {
  napi_value given;
  size_t count = 1, length;
  void *bytes;
  napi_get_cb_info(env, info, &count, &given, 0, 0);
  if (napi_get_buffer_info(env, given, &bytes, &length) != napi_ok || length != sizeof exchange.signature) {
    napi_throw_type_error(env, 0, "expected a signature of 64 bytes");
    return NULL;
  }
  memcpy(exchange.signature, bytes, length);
  exchange.is_signed = 1;
  return 0;
}

static napi_value channel(napi_env env, UNUSED napi_callback_info info) {
  int pair[2];
  napi_value both, descriptor;
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair)) {
    napi_throw_error(env, 0, strerror(errno));
    return NULL;
  }
  napi_create_array_with_length(env, 2, &both);
  for (int i = 0; i < 2; i++) {
    napi_create_int32(env, pair[i], &descriptor);
    napi_set_element(env, both, i, descriptor);
  }
  return both;
}

NAPI_MODULE_INIT() {
  const napi_property_descriptor functions[] = {{"channel", 0, channel, 0, 0, 0, napi_enumerable, 0},
                                                {"signatureRequest", 0, signature_request, 0, 0, 0, napi_enumerable, 0},
                                                {"supplySignature", 0, supply_signature, 0, 0, 0, napi_enumerable, 0}};
  /* Every thread loads this file, and all share one OpenSSL. */
  if (!OSSL_PROVIDER_available(0, "holdfast") &&
      (!OSSL_PROVIDER_add_builtin(0, "holdfast", provider_init) || !OSSL_PROVIDER_try_load(0, "holdfast", 1))) {
    napi_throw_error(env, "ERR_DLOPEN_FAILED", "OpenSSL does not take the provider");
    return NULL;
  }
  napi_define_properties(env, exports, sizeof functions / sizeof *functions, functions);
  return exports;
}
