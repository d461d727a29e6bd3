/*
 * A PKCS#11 module that passes every call on to another one (MODULE), and misbehaves when it is told to: for tests of what a
 * program does when its HSM fails. Faults are written into the file beside this library, <library>.faults, while it runs.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <pkcs11.h>

enum { ANSWER = 1, ANSWER_AFTER, HANG, CLOSE_SESSIONS, LOG_OUT, ABORT, REFUSE_WITH };

/* As test/hsm/pkcs11/faults/shim.ts writes it. */
struct fault {
  char function[32]; /* as C_Sign; empty for any */
  uint32_t action;   /* 0 for none */
  uint32_t after;    /* how many calls pass first */
  uint32_t times;    /* how many calls fail then */
  uint32_t value;    /* what is answered, or how many milliseconds it hangs */
};

static volatile struct fault *fault;
static CK_FUNCTION_LIST_PTR module;
static CK_FUNCTION_LIST wrapped;

/* Every argument of PKCS#11 is a pointer or a number that fits one, and no function has more than eight. */
#define ARGUMENTS uintptr_t a, uintptr_t b, uintptr_t c, uintptr_t d, uintptr_t e, uintptr_t f, uintptr_t g, uintptr_t h
#define PASSED a, b, c, d, e, f, g, h
typedef CK_RV (*call)(ARGUMENTS);

static void on_each_slot(CK_RV (*act)(CK_SLOT_ID)) {
  CK_SLOT_ID slots[64];
  CK_ULONG count = 64;
  if (module->C_GetSlotList(CK_TRUE, slots, &count) != CKR_OK) return;
  for (CK_ULONG i = 0; i < count; i++) act(slots[i]);
}

static CK_RV log_out(CK_SLOT_ID slot) {
  CK_SESSION_HANDLE session;
  CK_RV opened = module->C_OpenSession(slot, CKF_SERIAL_SESSION, 0, 0, &session);
  if (opened != CKR_OK) return opened;
  module->C_Logout(session);
  return module->C_CloseSession(session);
}

static int is_due(const char *function) {
  if (!fault->action || (fault->function[0] && strcmp((const char *)fault->function, function))) return 0;
  if (fault->after) return fault->after--, 0;
  return fault->times && fault->times--;
}

static CK_RV run(const char *function, call real, ARGUMENTS) {
  if (!is_due(function)) return real(PASSED);
  switch (fault->action) {
    case ANSWER:
      /* A failed C_Sign ends the operation that C_SignInit began (PKCS#11 v2.40, section 5.2). */
      if (!strcmp(function, "C_Sign")) real(PASSED);
      return fault->value;
    case ANSWER_AFTER: real(PASSED); return fault->value;
    case REFUSE_WITH: return real(PASSED) == CKR_OK ? CKR_OK : fault->value;
    case HANG: usleep(fault->value * 1000u); break;
    case CLOSE_SESSIONS: on_each_slot(module->C_CloseAllSessions); break;
    case LOG_OUT: on_each_slot(log_out); break;
    case ABORT: abort();
  }
  return real(PASSED);
}

#define CK_PKCS11_FUNCTION_INFO(name) \
  static CK_RV wrapped_##name(ARGUMENTS) { return run(#name, (call)module->name, PASSED); }
#include <pkcs11f.h>
#undef CK_PKCS11_FUNCTION_INFO

static int open_faults(void) {
  Dl_info self;
  char path[PATH_MAX];
  if (!dladdr((void *)open_faults, &self)) return 0;
  snprintf(path, sizeof path, "%s.faults", self.dli_fname);
  int file = open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return 0;
  fault = mmap(0, sizeof *fault, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  return fault != MAP_FAILED;
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list) {
  if (!module) {
    void *library = dlopen(MODULE, RTLD_NOW | RTLD_LOCAL);
    CK_C_GetFunctionList get = library ? (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList") : 0;
    if (!get || !open_faults() || get(&module) != CKR_OK) return CKR_GENERAL_ERROR;
    wrapped.version = module->version;
#define CK_PKCS11_FUNCTION_INFO(name) wrapped.name = (CK_##name)wrapped_##name;
#include <pkcs11f.h>
#undef CK_PKCS11_FUNCTION_INFO
  }
  *list = &wrapped;
  return CKR_OK;
}
