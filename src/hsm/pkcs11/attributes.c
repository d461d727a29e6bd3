/*
 * What library.ts needs and pkcs11js lacks: C_GetAttributeValue into the caller's buffer, and RTLD_DEEPBIND.
 * scripts/build-provider compiles this file.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <node_api.h>
#include <string.h>

/* The parts of PKCS#11 v2.40 (sections 3.4, 3.6 and 5.7) that this needs, as Linux lays them out. */
typedef unsigned long CK_ULONG;
typedef struct { CK_ULONG type; void *pValue; CK_ULONG ulValueLen; } CK_ATTRIBUTE;
typedef CK_ULONG (*CK_C_GetAttributeValue)(CK_ULONG session, CK_ULONG object, CK_ATTRIBUTE *template, CK_ULONG count);
typedef struct { unsigned char version[2]; void *earlier[24]; CK_C_GetAttributeValue C_GetAttributeValue; } CK_FUNCTION_LIST;

enum { SESSION, OBJECT, TEMPLATE, VALUES, ARGUMENTS };
enum { ATTRIBUTES_MAX = 4 };
_Static_assert(sizeof(CK_ULONG) == sizeof(uint64_t), "library.ts passes 64-bit numbers");

static napi_value refuse(napi_env env, const char *why) { return napi_throw_type_error(env, 0, why), (napi_value)0; }

/*
 * read(session, object, template, values) returns CKR_*. `template` has a type and a length for each attribute, and
 * gets the true lengths. `values` has that many bytes for each, one after the other.
 */
static napi_value read_attributes(napi_env env, napi_callback_info info) {
  napi_value given[ARGUMENTS], returned;
  size_t count = ARGUMENTS, bytes[ARGUMENTS], used = 0;
  void *data[ARGUMENTS], *function;
  napi_get_cb_info(env, info, &count, given, 0, &function);
  for (int i = 0; i < ARGUMENTS; i++)
    if (napi_get_buffer_info(env, given[i], &data[i], &bytes[i]) != napi_ok) return refuse(env, "expected four buffers");
  CK_ULONG session, object, pairs[ATTRIBUTES_MAX][2];
  if (bytes[SESSION] != sizeof session || bytes[OBJECT] != sizeof object) return refuse(env, "expected two handles");
  count = bytes[TEMPLATE] / sizeof *pairs;
  if (count == 0 || count > ATTRIBUTES_MAX) return refuse(env, "expected one to four attributes");
  memcpy(&session, data[SESSION], sizeof session);
  memcpy(&object, data[OBJECT], sizeof object);
  memcpy(pairs, data[TEMPLATE], count * sizeof *pairs);

  CK_ATTRIBUTE template[ATTRIBUTES_MAX];
  for (size_t i = 0; i < count; used += pairs[i++][1]) {
    if (pairs[i][1] > bytes[VALUES] - used) return refuse(env, "the values do not fit");
    template[i] = (CK_ATTRIBUTE){pairs[i][0], (char *)data[VALUES] + used, pairs[i][1]};
  }
  napi_create_uint32(env, ((CK_C_GetAttributeValue)function)(session, object, template, count), &returned);
  for (size_t i = 0; i < count; i++) pairs[i][1] = template[i].ulValueLen;
  memcpy(data[TEMPLATE], pairs, count * sizeof *pairs);
  return returned;
}

/* Calls dlopen with the function's only argument. */
static void *open_module(napi_env env, napi_callback_info info, int flags) {
  napi_value given;
  size_t count = 1;
  char path[4096] = "";
  napi_get_cb_info(env, info, &count, &given, 0, 0);
  napi_get_value_string_utf8(env, given, path, sizeof path, 0);
  return dlopen(path, RTLD_LAZY | flags);
}

/* loadDeeply(path) loads a module for good, so that it finds each symbol in its own libraries before Node's. */
static napi_value load_deeply(napi_env env, napi_callback_info info) {
  if (!open_module(env, info, RTLD_LOCAL | RTLD_DEEPBIND)) napi_throw_error(env, 0, dlerror());
  return 0;
}

/* readerOf(path) returns `read` for a module that is loaded. Use it only while the module stays loaded. */
static napi_value reader_of(napi_env env, napi_callback_info info) {
  napi_value reader;
  void *module = open_module(env, info, RTLD_NOLOAD);
  if (!module) return refuse(env, "the module is not loaded");
  CK_ULONG (*get_list)(CK_FUNCTION_LIST **) = dlsym(module, "C_GetFunctionList");
  CK_FUNCTION_LIST *list = 0;
  int has_list = get_list && get_list(&list) == 0 && list && list->C_GetAttributeValue;
  dlclose(module);
  if (!has_list) return refuse(env, "the module has no C_GetAttributeValue");
  napi_create_function(env, "read", NAPI_AUTO_LENGTH, read_attributes, list->C_GetAttributeValue, &reader);
  return reader;
}

NAPI_MODULE_INIT() {
  napi_value function;
  napi_create_function(env, "readerOf", NAPI_AUTO_LENGTH, reader_of, 0, &function);
  napi_set_named_property(env, exports, "readerOf", function);
  napi_create_function(env, "loadDeeply", NAPI_AUTO_LENGTH, load_deeply, 0, &function);
  napi_set_named_property(env, exports, "loadDeeply", function);
  return exports;
}
