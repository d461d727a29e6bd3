/*
 * Arithmetic on P-256 by the OpenSSL of Node, for proven.ts. It is for public numbers only: it does not run in constant
 * time. scripts/build-provider compiles this file.
 */
#include <node_api.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>

enum { POINT_BYTES = 33, LONG_POINT_BYTES = 65, SCALAR_BYTES = 32, CHECKED_BYTES = 2 * POINT_BYTES + 3 * SCALAR_BYTES };

/* Takes 33 bytes, compressed. OpenSSL refuses points off the curve and coordinates that are not below p. */
static EC_POINT *point(const EC_GROUP *group, const unsigned char *bytes, BN_CTX *context) {
  EC_POINT *read = EC_POINT_new(group);
  if (read && (bytes[0] == 2 || bytes[0] == 3) && EC_POINT_oct2point(group, read, bytes, POINT_BYTES, context)) return read;
  return EC_POINT_free(read), (EC_POINT *)0;
}

/* Takes 32 bytes in 1..n-1. */
static BIGNUM *scalar(const EC_GROUP *group, const unsigned char *bytes) {
  BIGNUM *read = BN_bin2bn(bytes, SCALAR_BYTES, 0);
  if (read && !BN_is_zero(read) && BN_cmp(read, EC_GROUP_get0_order(group)) < 0) return read;
  return BN_free(read), (BIGNUM *)0;
}

/*
 * Computes z*B + y*G - c*B' from B | B' | c | z | y. Returns 0 if one of them is invalid, or if the sum is the
 * identity.
 */
static int commit(const EC_GROUP *group, const unsigned char *checked, unsigned char sum[POINT_BYTES]) {
  const unsigned char *scalars = checked + 2 * POINT_BYTES;
  BN_CTX *context = BN_CTX_new();
  EC_POINT *element = point(group, checked, context), *check = point(group, checked + POINT_BYTES, context);
  BIGNUM *c = scalar(group, scalars), *z = scalar(group, scalars + SCALAR_BYTES), *y = scalar(group, scalars + 2 * SCALAR_BYTES);
  int is_valid = context && element && check && c && z && y && EC_POINT_mul(group, element, y, element, z, context) &&
                 EC_POINT_mul(group, check, 0, check, c, context) && EC_POINT_invert(group, check, context) &&
                 EC_POINT_add(group, element, element, check, context) &&
                 EC_POINT_point2oct(group, element, POINT_CONVERSION_COMPRESSED, sum, POINT_BYTES, context) == POINT_BYTES;
  EC_POINT_free(element), EC_POINT_free(check), BN_free(c), BN_free(z), BN_free(y), BN_CTX_free(context);
  return is_valid;
}

/* Computes h*P from P | h, uncompressed. Returns 0 if one of them is invalid. */
static int multiply(const EC_GROUP *group, const unsigned char *factors, unsigned char product[LONG_POINT_BYTES]) {
  BN_CTX *context = BN_CTX_new();
  EC_POINT *base = point(group, factors, context);
  BIGNUM *h = scalar(group, factors + POINT_BYTES);
  int is_valid = context && base && h && EC_POINT_mul(group, base, 0, base, h, context) &&
                 EC_POINT_point2oct(group, base, POINT_CONVERSION_UNCOMPRESSED, product, LONG_POINT_BYTES, context) == LONG_POINT_BYTES;
  EC_POINT_free(base), BN_free(h), BN_CTX_free(context);
  return is_valid;
}

struct function {
  const char *name;
  int (*compute)(const EC_GROUP *group, const unsigned char *input, unsigned char *output);
  size_t input_bytes, output_bytes;
};

static const struct function functions[] = {
    {"commitmentIn", commit, CHECKED_BYTES, POINT_BYTES},
    {"productOf", multiply, POINT_BYTES + SCALAR_BYTES, LONG_POINT_BYTES},
};

/* Each function takes (input, output), and returns whether the input is valid. Then it has written the output. */
static napi_value call(napi_env env, napi_callback_info info) {
  static _Thread_local EC_GROUP *group;
  napi_value given[2], is_valid;
  size_t count = 2, lengths[2] = {0};
  void *bytes[2], *data;
  if (!group) group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
  napi_get_cb_info(env, info, &count, given, 0, &data);
  const struct function *function = data;
  for (int i = 0; i < 2; i++) napi_get_typedarray_info(env, given[i], 0, &lengths[i], &bytes[i], 0, 0);
  int fits = lengths[0] == function->input_bytes && lengths[1] == function->output_bytes;
  /* Leave no errors in OpenSSL's queue. Node would attribute them to its next call. */
  ERR_set_mark();
  napi_get_boolean(env, group && fits && function->compute(group, bytes[0], bytes[1]), &is_valid);
  ERR_pop_to_mark();
  return is_valid;
}

NAPI_MODULE_INIT() {
  for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
    napi_value made;
    napi_create_function(env, functions[i].name, NAPI_AUTO_LENGTH, call, (void *)&functions[i], &made);
    napi_set_named_property(env, exports, functions[i].name, made);
  }
  return exports;
}
