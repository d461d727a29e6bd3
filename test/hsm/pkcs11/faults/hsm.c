/* A SoftHSM that answers as the sources on another HSM say. hsm.ts compiles this file for each HSM, and explains the macros. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <pkcs11.h>

static CK_FUNCTION_LIST_PTR module;
static CK_FUNCTION_LIST hsm_functions;
/* SoftHSM's folder of tokens. */
static char tokens[1024];

#define OTHER_SLOT 0x7ffffff0
#define STANDARD_EDDSA_KEY_GEN 0x1055
#define STANDARD_EDDSA 0x1057

static const CK_MECHANISM_TYPE lacks[] = {LACKS CK_UNAVAILABLE_INFORMATION};
static const CK_MECHANISM_TYPE wraps_not[] = {WRAPS_NOT CK_UNAVAILABLE_INFORMATION};
static const CK_ATTRIBUTE_TYPE refuses[] = {REFUSES CK_UNAVAILABLE_INFORMATION};

static int is_in(const CK_ULONG *list, CK_ULONG wanted) {
  for (; *list != CK_UNAVAILABLE_INFORMATION; list++)
    if (*list == wanted) return 1;
  return 0;
}

static CK_ATTRIBUTE_PTR attribute(CK_ATTRIBUTE_PTR template, CK_ULONG count, CK_ATTRIBUTE_TYPE type) {
  for (CK_ULONG i = 0; i < count; i++)
    if (template[i].type == type) return &template[i];
  return 0;
}

static int is_flag(CK_ATTRIBUTE_PTR template, CK_ULONG count, CK_ATTRIBUTE_TYPE type, CK_BBOOL value) {
  CK_ATTRIBUTE_PTR flag = attribute(template, count, type);
  return flag && *(CK_BBOOL *)flag->pValue == value;
}

/* Copies a template of fewer than 32 attributes without one of them. Returns the new count. */
static CK_ULONG without(CK_ATTRIBUTE_PTR copy, CK_ATTRIBUTE_PTR template, CK_ULONG count, CK_ATTRIBUTE_TYPE type) {
  CK_ULONG kept = 0;
  for (CK_ULONG i = 0; i < count && kept < 31; i++)
    if (template[i].type != type) copy[kept++] = template[i];
  return kept;
}

/* Some HSMs pad their texts with zeros. */
static void end_with_zeros(CK_UTF8CHAR *text, size_t length) {
  while (length > 0 && text[length - 1] == ' ') text[--length] = 0;
}

static int variable_has(const char *name, const char *text) {
  const char *value = getenv(name);
  return value && strstr(value, text);
}

/* Each vendor's client finds its tokens in its own way, and SoftHSM by SOFTHSM2_CONF. */
static CK_RV initialize(CK_VOID_PTR arguments) {
  char path[1024];
  if (LUNA_CLIENT && !*tokens) {
    snprintf(path, sizeof path, "%s/Chrystoki.conf", getenv("ChrystokiConfigurationPath") ?: "/etc");
    setenv("SOFTHSM2_CONF", path, 1);
  }
  if (NSHIELD_CLIENT && !*tokens) {
    int made = memfd_create("softhsm2.conf", 0);
    dprintf(made, "directories.tokendir = %s\n", getenv("NFAST_KMLOCAL") ?: "/opt/nfast/kmdata/local");
    snprintf(path, sizeof path, "/proc/self/fd/%d", made);
    setenv("SOFTHSM2_CONF", path, 1);
  }
  FILE *settings = *tokens ? 0 : fopen(getenv("SOFTHSM2_CONF") ?: "", "r");
  if (settings) {
    if (fscanf(settings, "directories.tokendir = %1023[^\n]", tokens) != 1) *tokens = 0;
    fclose(settings);
  }
  return module->C_Initialize(arguments);
}

static CK_RV get_slots(CK_BBOOL present, CK_SLOT_ID_PTR list, CK_ULONG_PTR count) {
  if (NSHIELD_CLIENT && !variable_has("CKNFAST_LOADSHARING", "1")) return *count = 0, CKR_OK;
  CK_RV answer = module->C_GetSlotList(present, list, count);
  if (answer != CKR_OK || !UNREADABLE_SLOT) return answer;
  if (list) list[*count] = OTHER_SLOT;
  return ++*count, CKR_OK;
}

static CK_TOKEN_INFO token_of(CK_SESSION_HANDLE session) {
  CK_SESSION_INFO info;
  CK_TOKEN_INFO token = {0};
  if (module->C_GetSessionInfo(session, &info) == CKR_OK) module->C_GetTokenInfo(info.slotID, &token);
  return token;
}

/* A file says that the PIN has expired, so that every process knows. */
struct path {
  char text[1100];
};
static struct path expiry_file(CK_TOKEN_INFO token) {
  struct path file;
  snprintf(file.text, sizeof file.text, "%s/%.16s.expired", tokens, token.serialNumber);
  return file;
}

static int is_expired(CK_SESSION_HANDLE session) { return FIRST_PIN_EXPIRES && access(expiry_file(token_of(session)).text, F_OK) == 0; }

/* SoftHSM's files stand for the partition's memory. No source says what an object costs besides its value. */
static CK_RV room_for(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR template, CK_ULONG count) {
  if (is_expired(session)) return CKR_PIN_EXPIRED;
  if (!PARTITION_BYTES || !is_flag(template, count, CKA_TOKEN, CK_TRUE)) return CKR_OK;
  CK_ATTRIBUTE_PTR value = attribute(template, count, CKA_VALUE);
  CK_ULONG used = value ? value->ulValueLen : 0;
  CK_TOKEN_INFO token = token_of(session);
  struct path pattern;
  snprintf(pattern.text, sizeof pattern.text, "%s/*%.12s/*-*.object", tokens, token.serialNumber + 4);
  glob_t files = {0};
  struct stat file;
  glob(pattern.text, GLOB_NOSORT, 0, &files);
  for (size_t i = 0; i < files.gl_pathc; i++)
    if (stat(files.gl_pathv[i], &file) == 0) used += file.st_size;
  globfree(&files);
  return used > PARTITION_BYTES ? PARTITION_FULL : CKR_OK;
}

static int lacks_override(CK_ATTRIBUTE_PTR template, CK_ULONG count) {
  return NSHIELD_CLIENT && is_flag(template, count, CKA_SENSITIVE, CK_TRUE) && is_flag(template, count, CKA_EXTRACTABLE, CK_TRUE) &&
         !variable_has("CKNFAST_OVERRIDE_SECURITY_ASSURANCES", "explicitness");
}

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO_PTR info) {
  if (UNREADABLE_SLOT && slot == OTHER_SLOT) return UNREADABLE_SLOT;
  CK_RV answer = module->C_GetTokenInfo(slot, info);
  if (answer != CKR_OK) return answer;
  memset(info->manufacturerID, 0, sizeof info->manufacturerID);
  memcpy(info->manufacturerID, MANUFACTURER, sizeof MANUFACTURER - 1);
  memset(info->model, 0, sizeof info->model);
  memcpy(info->model, MODEL, sizeof MODEL - 1);
  if (*SERIAL) strncpy((char *)info->serialNumber, SERIAL, sizeof info->serialNumber);
  end_with_zeros(info->label, sizeof info->label);
  info->flags &= ~(CK_FLAGS)(LACKS_FLAGS);
  info->flags |= HAS_FLAGS;
  if (FIRST_PIN_EXPIRES && access(expiry_file(*info).text, F_OK) == 0) info->flags |= CKF_USER_PIN_TO_BE_CHANGED;
  if (STATES_PIN_LENGTHS) info->ulMinPinLen = PIN_MIN, info->ulMaxPinLen = PIN_MAX;
  return CKR_OK;
}

/* SoftHSM's numbers, each with the HSM's. */
static const CK_MECHANISM_TYPE numbers[][2] = {{CKM_AES_KEY_WRAP_PAD, AES_KWP}, {STANDARD_EDDSA_KEY_GEN, EDDSA_KEY_GEN}, {STANDARD_EDDSA, EDDSA}};
#define NUMBERS (sizeof numbers / sizeof *numbers)

static CK_RV get_mechanisms(CK_SLOT_ID slot, CK_MECHANISM_TYPE_PTR list, CK_ULONG_PTR count) {
  CK_MECHANISM_TYPE all[512];
  CK_ULONG found = 512, kept = 0;
  CK_RV answer = module->C_GetMechanismList(slot, all, &found);
  if (answer != CKR_OK) return answer;
  for (CK_ULONG i = 0; i < found; i++) {
    CK_MECHANISM_TYPE one = all[i];
    for (size_t n = 0; n < NUMBERS; n++)
      if (all[i] == numbers[n][0]) one = numbers[n][1];
    if (!is_in(lacks, one)) all[kept++] = one;
  }
  if (HMAC_KEY_GEN) all[kept++] = HMAC_KEY_GEN;
  if (list && *count < kept) return *count = kept, CKR_BUFFER_TOO_SMALL;
  if (list) memcpy(list, all, kept * sizeof *all);
  *count = kept;
  return CKR_OK;
}

/* SoftHSM's number for this mechanism of the HSM. */
static CK_MECHANISM translated(CK_MECHANISM_PTR mechanism) {
  CK_MECHANISM real = *mechanism;
  for (size_t n = 0; n < NUMBERS; n++) {
    if (mechanism->mechanism == numbers[n][1]) real.mechanism = numbers[n][0];
    else if (mechanism->mechanism == numbers[n][0]) real.mechanism = CKM_VENDOR_DEFINED;
  }
  if (is_in(lacks, mechanism->mechanism)) real.mechanism = CKM_VENDOR_DEFINED;
  return real;
}

static CK_RV unwrap(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped, CK_ULONG bytes,
                    CK_ATTRIBUTE_PTR template, CK_ULONG count, CK_OBJECT_HANDLE_PTR unwrapped) {
  CK_MECHANISM real = translated(mechanism);
  if (UNWRAP) return UNWRAP;
  if (lacks_override(template, count)) return CKR_TEMPLATE_INCONSISTENT;
  CK_ATTRIBUTE_PTR class = attribute(template, count, CKA_CLASS);
  /* A P-256 key in PKCS#8 with its public key has at least 138 bytes, and 67 without. */
  if (UNWRAP_WITH_PUBLIC_KEY && bytes > 138) return UNWRAP_WITH_PUBLIC_KEY;
  if (UNWRAP_SECRET && class && *(CK_OBJECT_CLASS *)class->pValue == CKO_SECRET_KEY) return UNWRAP_SECRET;
  if (UNWRAP_WITHOUT_LENGTH && class && *(CK_OBJECT_CLASS *)class->pValue == CKO_SECRET_KEY) {
    CK_ATTRIBUTE kept[32];
    if (!attribute(template, count, CKA_VALUE_LEN)) return UNWRAP_WITHOUT_LENGTH;
    return module->C_UnwrapKey(session, &real, key, wrapped, bytes, kept, without(kept, template, count, CKA_VALUE_LEN), unwrapped);
  }
  return module->C_UnwrapKey(session, &real, key, wrapped, bytes, template, count, unwrapped);
}

static CK_RV wrap(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped,
                  CK_ULONG_PTR bytes) {
  CK_MECHANISM real = translated(mechanism);
  if (is_in(wraps_not, mechanism->mechanism)) return CKR_MECHANISM_INVALID;
  return module->C_WrapKey(session, &real, wrapping, key, wrapped, bytes);
}

/* ECDH without a key derivation function, then SHA-256( x | 00000001 | shared data ), as a key that stays inside. */
static CK_RV derive_x963(CK_SESSION_HANDLE session, CK_ECDH1_DERIVE_PARAMS agreed, CK_OBJECT_HANDLE base, CK_ATTRIBUTE_PTR template,
                         CK_ULONG count, CK_OBJECT_HANDLE_PTR derived) {
  CK_BYTE input[256] = {0}, value[32];
  CK_ULONG shared = agreed.ulSharedDataLen, bytes = sizeof value;
  if (shared > sizeof input - 36 || count > 31) return CKR_MECHANISM_PARAM_INVALID;
  input[35] = 1;
  memcpy(input + 36, agreed.pSharedData, shared);
  agreed.kdf = CKD_NULL, agreed.pSharedData = 0, agreed.ulSharedDataLen = 0;
  CK_MECHANISM ecdh = {CKM_ECDH1_DERIVE, &agreed, sizeof agreed}, sha256 = {CKM_SHA256, 0, 0};
  CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
  CK_OBJECT_CLASS class = CKO_SECRET_KEY;
  CK_KEY_TYPE type = CKK_GENERIC_SECRET;
  CK_ATTRIBUTE readable[] = {{CKA_CLASS, &class, sizeof class}, {CKA_KEY_TYPE, &type, sizeof type}, {CKA_TOKEN, &no, 1},
                             {CKA_SENSITIVE, &no, 1},           {CKA_EXTRACTABLE, &yes, 1},         {CKA_VALUE_LEN, &bytes, sizeof bytes}};
  CK_ATTRIBUTE x = {CKA_VALUE, input, 32}, made[32];
  CK_OBJECT_HANDLE plain;
  CK_RV answer = module->C_DeriveKey(session, &ecdh, base, readable, 6, &plain);
  if (answer != CKR_OK) return answer;
  answer = module->C_GetAttributeValue(session, plain, &x, 1);
  module->C_DestroyObject(session, plain);
  if (answer == CKR_OK) answer = module->C_DigestInit(session, &sha256);
  if (answer == CKR_OK) answer = module->C_Digest(session, input, 36 + shared, value, &bytes);
  if (answer != CKR_OK) return answer;
  CK_ULONG kept = without(made, template, count, CKA_VALUE_LEN);
  made[kept++] = (CK_ATTRIBUTE){CKA_VALUE, value, sizeof value};
  return module->C_CreateObject(session, made, kept, derived);
}

static CK_RV derive(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE base, CK_ATTRIBUTE_PTR template, CK_ULONG count,
                    CK_OBJECT_HANDLE_PTR derived) {
  CK_MECHANISM real = translated(mechanism);
  if (lacks_override(template, count)) return CKR_TEMPLATE_INCONSISTENT;
  if (real.mechanism == CKM_ECDH1_DERIVE) {
    CK_ECDH1_DERIVE_PARAMS *agreed = real.pParameter;
    if (ECDH_WITHOUT_KDF && agreed->kdf == CKD_NULL) return ECDH_WITHOUT_KDF;
    if (RAW_POINT && agreed->ulPublicDataLen == 65) return RAW_POINT;
    if (X963 && agreed->kdf == X963) return derive_x963(session, *agreed, base, template, count, derived);
  }
  if (READABLE_DERIVE && is_flag(template, count, CKA_SENSITIVE, CK_FALSE)) return READABLE_DERIVE;
  if (DERIVES_READABLE) {
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ATTRIBUTE open[34];
    CK_ULONG kept = without(open, open, without(open, template, count, CKA_SENSITIVE), CKA_EXTRACTABLE);
    open[kept++] = (CK_ATTRIBUTE){CKA_SENSITIVE, &no, 1};
    open[kept++] = (CK_ATTRIBUTE){CKA_EXTRACTABLE, &yes, 1};
    return module->C_DeriveKey(session, &real, base, open, kept, derived);
  }
  return module->C_DeriveKey(session, &real, base, template, count, derived);
}

/* The module returns without its session's lock, and the next call waits for that. */
static int is_lock_lost;
static void take_lock(void) {
  while (is_lock_lost) pause();
}

static CK_RV create(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR template, CK_ULONG count, CK_OBJECT_HANDLE_PTR object) {
  take_lock();
  CK_ATTRIBUTE_PTR class = attribute(template, count, CKA_CLASS), value = attribute(template, count, CKA_VALUE);
  if (class && *(CK_OBJECT_CLASS *)class->pValue == CKO_DATA) {
    if (OBJECT_BYTES == 0) return CKR_ATTRIBUTE_VALUE_INVALID;
    if (PRIVATE_DATA && is_flag(template, count, CKA_PRIVATE, CK_TRUE)) return is_lock_lost = KEEPS_LOCK, PRIVATE_DATA;
    if (value && value->ulValueLen > OBJECT_BYTES) return CKR_DATA_LEN_RANGE;
  }
  return room_for(session, template, count) ?: module->C_CreateObject(session, template, count, object);
}

static int is_refused(CK_ATTRIBUTE_PTR template, CK_ULONG count) {
  for (CK_ULONG i = 0; i < count; i++)
    if (is_in(refuses, template[i].type)) return 1;
  return 0;
}

static CK_RV generate(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_ATTRIBUTE_PTR template, CK_ULONG count,
                      CK_OBJECT_HANDLE_PTR key) {
  take_lock();
  if (SESSION_KEY && !is_flag(template, count, CKA_TOKEN, CK_TRUE)) return SESSION_KEY;
  CK_RV room = room_for(session, template, count);
  CK_ATTRIBUTE_PTR id = attribute(template, count, CKA_ID);
  if (room != CKR_OK) return room;
  if (id && id->ulValueLen > ID_BYTES) return CKR_ATTRIBUTE_VALUE_INVALID;
  if (is_refused(template, count)) return REFUSED_ATTRIBUTE;
  if (!HMAC_KEY_GEN || mechanism->mechanism != HMAC_KEY_GEN) return module->C_GenerateKey(session, mechanism, template, count, key);
  /* SoftHSM generates no keys of type CKK_SHA256_HMAC. A generic secret with a start date stands for one. */
  CK_MECHANISM generic = {CKM_GENERIC_SECRET_KEY_GEN, 0, 0};
  CK_ATTRIBUTE made[32];
  CK_ULONG kept = without(made, template, count, CKA_KEY_TYPE);
  made[kept++] = (CK_ATTRIBUTE){CKA_START_DATE, "20000101", sizeof(CK_DATE)};
  return module->C_GenerateKey(session, &generic, made, kept, key);
}

static CK_RV sign_init(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key) {
  CK_ATTRIBUTE date = {CKA_START_DATE, 0, 0};
  if (HMAC_KEY_GEN && mechanism->mechanism == CKM_SHA256_HMAC && module->C_GetAttributeValue(session, key, &date, 1) == CKR_OK &&
      date.ulValueLen == 0)
    return CKR_KEY_TYPE_INCONSISTENT;
  CK_MECHANISM real = translated(mechanism);
  return module->C_SignInit(session, &real, key);
}

static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_ATTRIBUTE_PTR public, CK_ULONG publics,
                           CK_ATTRIBUTE_PTR private, CK_ULONG privates, CK_OBJECT_HANDLE_PTR public_key, CK_OBJECT_HANDLE_PTR private_key) {
  take_lock();
  if (SESSION_KEY && !is_flag(private, privates, CKA_TOKEN, CK_TRUE)) return SESSION_KEY;
  if (is_refused(private, privates)) return REFUSED_ATTRIBUTE;
  if (PRIVATE_PUBLIC_KEY && is_flag(public, publics, CKA_PRIVATE, CK_TRUE)) return PRIVATE_PUBLIC_KEY;
  if (PUBLIC_PUBLIC_KEY && is_flag(public, publics, CKA_PRIVATE, CK_FALSE)) return PUBLIC_PUBLIC_KEY;
  CK_MECHANISM real = translated(mechanism);
  return room_for(session, private, privates) ?: module->C_GenerateKeyPair(session, &real, public, publics, private, privates, public_key, private_key);
}

/* A failed C_Sign ends the operation too, so the real one is always made. */
static CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG bytes, CK_BYTE_PTR signature, CK_ULONG_PTR length) {
  static const CK_BYTE zeros[32];
  CK_RV answer = module->C_Sign(session, data, bytes, signature, length);
  return SIGN_ZEROS && bytes == sizeof zeros && !memcmp(data, zeros, bytes) ? SIGN_ZEROS : answer;
}

/* Destroys the public key with the private key's label too. */
static CK_RV destroy_pair(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object) {
  CK_OBJECT_CLASS class;
  char label[256];
  CK_ATTRIBUTE named[] = {{CKA_CLASS, &class, sizeof class}, {CKA_LABEL, label, sizeof label}};
  CK_RV answer = module->C_GetAttributeValue(session, object, named, 2) ?: module->C_DestroyObject(session, object);
  if (answer != CKR_OK || class != CKO_PRIVATE_KEY) return answer;
  CK_ULONG found = 0;
  class = CKO_PUBLIC_KEY;
  module->C_FindObjectsInit(session, named, 2);
  module->C_FindObjects(session, &object, 1, &found);
  module->C_FindObjectsFinal(session);
  return found ? module->C_DestroyObject(session, object) : CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, CK_VOID_PTR application, CK_NOTIFY notify, CK_SESSION_HANDLE_PTR session) {
  if (READ_ONLY_SESSION && !(flags & CKF_RW_SESSION)) return READ_ONLY_SESSION;
  return module->C_OpenSession(slot, flags, application, notify, session);
}

/* Tests read from the file in HSM_AUDIT_LOG what was done with PINs. */
static CK_RV audited(const char *call, CK_RV answer) {
  FILE *log = getenv("HSM_AUDIT_LOG") ? fopen(getenv("HSM_AUDIT_LOG"), "a") : 0;
  if (log) fprintf(log, "%s %s\n", call, answer == CKR_OK || answer == CKR_USER_ALREADY_LOGGED_IN ? "ok" : "refused"), fclose(log);
  return answer;
}

static CK_RV check_length(CK_ULONG length) { return length < PIN_MIN || length > PIN_MAX ? CKR_PIN_LEN_RANGE : CKR_OK; }

static CK_RV init_token(CK_SLOT_ID slot, CK_UTF8CHAR_PTR pin, CK_ULONG length, CK_UTF8CHAR_PTR label) {
  return audited("C_InitToken", INIT_TOKEN ?: module->C_InitToken(slot, pin, length, label));
}

static CK_RV init_pin(CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR pin, CK_ULONG length) {
  CK_RV answer = check_length(length) ?: module->C_InitPIN(session, pin, length);
  if (answer == CKR_OK && FIRST_PIN_EXPIRES) close(creat(expiry_file(token_of(session)).text, 0644));
  return audited("C_InitPIN", answer);
}

static CK_RV set_pin(CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR old, CK_ULONG old_length, CK_UTF8CHAR_PTR pin, CK_ULONG length) {
  CK_RV answer = SET_PIN ?: check_length(length) ?: module->C_SetPIN(session, old, old_length, pin, length);
  if (answer == CKR_OK && FIRST_PIN_EXPIRES) unlink(expiry_file(token_of(session)).text);
  return audited("C_SetPIN", answer);
}

static CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR_PTR pin, CK_ULONG length) {
  if (USER_IN_PIN && !memchr(pin, ':', length)) return CKR_PIN_INCORRECT;
  if (*PRELOADED_PIN) pin = (CK_UTF8CHAR_PTR)PRELOADED_PIN, length = sizeof PRELOADED_PIN - 1;
  return audited("C_Login", module->C_Login(session, user, pin, length));
}

static CK_RV find_init(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR template, CK_ULONG count) {
  CK_ATTRIBUTE rest[32];
  take_lock();
  if (is_expired(session)) return CKR_PIN_EXPIRED;
  if (!IGNORES_APPLICATION) return module->C_FindObjectsInit(session, template, count);
  return module->C_FindObjectsInit(session, rest, without(rest, template, count, CKA_APPLICATION));
}

/* Functions that are missing ignore their arguments. */
static CK_RV no_change() { return CHANGE_OBJECT; }

CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list) {
  if (!module) {
    void *library = dlopen(MODULE, RTLD_NOW | RTLD_LOCAL);
    CK_C_GetFunctionList get = library ? (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList") : 0;
    if (!get || get(&module) != CKR_OK) return CKR_GENERAL_ERROR;
    hsm_functions = *module;
    hsm_functions.C_GetTokenInfo = get_token_info;
    hsm_functions.C_GetMechanismList = get_mechanisms;
    hsm_functions.C_UnwrapKey = unwrap;
    hsm_functions.C_WrapKey = wrap;
    hsm_functions.C_DeriveKey = derive;
    hsm_functions.C_CreateObject = create;
    hsm_functions.C_GenerateKey = generate;
    hsm_functions.C_GenerateKeyPair = generate_pair;
    hsm_functions.C_SignInit = sign_init;
    hsm_functions.C_OpenSession = open_session;
    hsm_functions.C_Login = login;
    hsm_functions.C_Initialize = initialize;
    hsm_functions.C_GetSlotList = get_slots;
    hsm_functions.C_FindObjectsInit = find_init;
    hsm_functions.C_InitToken = init_token;
    hsm_functions.C_InitPIN = init_pin;
    hsm_functions.C_SetPIN = set_pin;
    hsm_functions.C_Sign = sign;
    if (PAIR_IS_ONE_OBJECT) hsm_functions.C_DestroyObject = destroy_pair;
    if (CHANGE_OBJECT) hsm_functions.C_SetAttributeValue = no_change, hsm_functions.C_CopyObject = no_change;
  }
  *list = &hsm_functions;
  return CKR_OK;
}
