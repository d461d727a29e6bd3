/*
 * OpenSSL's connections over buffers in memory, for stream.ts; native.ts has the types. Node's own TLS sockets cannot
 * pause a handshake while an HSM signs. These can: see SSL_MODE_ASYNC in SSL_CTX_set_mode(3), and provider.c.
 *
 * Node makes each context, with its certificates, versions and ciphers. OpenSSL parses and verifies all that arrives.
 * scripts/build-provider compiles this file. It is C++ only because Node's function for contexts is.
 */
#include <string.h>
#include <sys/mman.h>

#include <node.h>
#include <node_api.h>
#include <openssl/async.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

namespace {

/* OpenSSL would give a handshake 32 KiB from the heap, where an overflow goes unnoticed. */
constexpr size_t STACK_BYTES = 512 * 1024, GUARD_BYTES = 64 * 1024;
constexpr unsigned char HTTP[] = "\x08http/1.1";

void *new_stack(size_t *bytes) {
  void *guard = mmap(0, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (guard == MAP_FAILED) return nullptr;
  if (mprotect(guard, GUARD_BYTES, PROT_NONE) != 0) {
    munmap(guard, GUARD_BYTES + STACK_BYTES);
    return nullptr;
  }
  *bytes = STACK_BYTES;
  return static_cast<char *>(guard) + GUARD_BYTES;
}

void free_stack(void *stack) {
  if (stack) munmap(static_cast<char *>(stack) - GUARD_BYTES, GUARD_BYTES + STACK_BYTES);
}

int accept_any(int, X509_STORE_CTX *) { return 1; }

int choose_http(SSL *, const unsigned char **chosen, unsigned char *length, const unsigned char *offered, unsigned count, void *) {
  int found = SSL_select_next_proto(const_cast<unsigned char **>(chosen), length, HTTP, sizeof HTTP - 1, offered, count);
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* Errors, with the codes that Node gives them. */

napi_value refuse(napi_env env, const char *code, const char *message) {
  napi_throw_error(env, code, message);
  return nullptr;
}

const char *code_of_verification(long result) {
#define NAMED(name) case X509_V_ERR_##name: return #name
  switch (result) {
    NAMED(CERT_HAS_EXPIRED);
    NAMED(CERT_NOT_YET_VALID);
    NAMED(CERT_SIGNATURE_FAILURE);
    NAMED(DEPTH_ZERO_SELF_SIGNED_CERT);
    NAMED(INVALID_CA);
    NAMED(INVALID_PURPOSE);
    NAMED(PATH_LENGTH_EXCEEDED);
    NAMED(SELF_SIGNED_CERT_IN_CHAIN);
    NAMED(UNABLE_TO_GET_ISSUER_CERT);
    NAMED(UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
    NAMED(UNABLE_TO_VERIFY_LEAF_SIGNATURE);
    default: return "CERT_REJECTED";
  }
}

napi_value throw_failure(napi_env env, SSL *ssl) {
  if (ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    long result = SSL_get_verify_result(ssl);
    return refuse(env, code_of_verification(result), X509_verify_cert_error_string(result));
  }
  const char *reason = ERR_reason_error_string(ERR_peek_error());
  if (!reason) reason = "unknown";
  char code[128];
  snprintf(code, sizeof code, "ERR_SSL_%s", reason);
  for (char *at = code; *at; at++) *at = *at == ' ' ? '_' : toupper(*at);
  return refuse(env, code, reason);
}

/* The methods of a connection. */

struct Call {
  napi_env env;
  napi_value self;
  SSL *ssl;
  /* The argument, if there is one. */
  void *bytes;
  size_t length;
};

template <napi_value (*run)(const Call &)> napi_value method(napi_env env, napi_callback_info info) {
  napi_value self, argument;
  void *ssl, *bytes = nullptr;
  size_t count = 1, length = 0;
  napi_get_cb_info(env, info, &count, &argument, &self, 0);
  if (napi_unwrap(env, self, &ssl) != napi_ok) return refuse(env, "ERR_SOCKET_CLOSED", "the connection is closed");
  if (count > 0 && napi_get_buffer_info(env, argument, &bytes, &length) != napi_ok) return refuse(env, 0, "expected a buffer");
  /* All connections of a thread, and Node, share one queue of errors. */
  ERR_clear_error();
  napi_value result = run({env, self, static_cast<SSL *>(ssl), bytes, length});
  ERR_clear_error();
  return result;
}

napi_value text_of(napi_env env, const char *text) {
  napi_value value = nullptr;
  napi_create_string_latin1(env, text, NAPI_AUTO_LENGTH, &value);
  return value;
}

napi_value buffer_of(napi_env env, const void *bytes, size_t length) {
  napi_value value = nullptr;
  napi_create_buffer_copy(env, length, bytes, 0, &value);
  return value;
}

napi_value receive(const Call &call) {
  size_t written;
  return BIO_write_ex(SSL_get_rbio(call.ssl), call.bytes, call.length, &written) ? nullptr : throw_failure(call.env, call.ssl);
}

napi_value take_output(const Call &call) {
  BIO *output = SSL_get_wbio(call.ssl);
  size_t length = BIO_ctrl_pending(output);
  napi_value value;
  void *bytes;
  if (length == 0 || napi_create_buffer(call.env, length, &bytes, &value) != napi_ok) return nullptr;
  return BIO_read_ex(output, bytes, length, &length) ? value : throw_failure(call.env, call.ssl);
}

napi_value handshake(const Call &call) {
  switch (SSL_get_error(call.ssl, SSL_do_handshake(call.ssl))) {
    case SSL_ERROR_NONE:
      SSL_clear_mode(call.ssl, SSL_MODE_ASYNC);
      return text_of(call.env, "done");
    case SSL_ERROR_WANT_READ: return text_of(call.env, "wants-input");
    case SSL_ERROR_WANT_ASYNC: return text_of(call.env, "wants-signature");
    default: return throw_failure(call.env, call.ssl);
  }
}

/* A paused call would keep pointers to buffers that are gone when it continues. */
template <napi_value (*run)(const Call &)> napi_value after_handshake(const Call &call) {
  return SSL_get_mode(call.ssl) & SSL_MODE_ASYNC ? refuse(call.env, 0, "the handshake is not done") : run(call);
}

napi_value read_plaintext(const Call &call) {
  char record[SSL3_RT_MAX_PLAIN_LENGTH];
  int length = SSL_read(call.ssl, record, sizeof record);
  switch (SSL_get_error(call.ssl, length)) {
    case SSL_ERROR_NONE: return buffer_of(call.env, record, length);
    case SSL_ERROR_WANT_READ: return text_of(call.env, "wants-input");
    case SSL_ERROR_ZERO_RETURN: return text_of(call.env, "ended");
    default: return throw_failure(call.env, call.ssl);
  }
}

napi_value write_plaintext(const Call &call) {
  size_t written;
  return SSL_write_ex(call.ssl, call.bytes, call.length, &written) ? nullptr : throw_failure(call.env, call.ssl);
}

napi_value shut_down(const Call &call) {
  SSL_shutdown(call.ssl);
  return nullptr;
}

napi_value peer_certificates(const Call &call) {
  napi_value all;
  uint32_t count = 0;
  napi_create_array(call.env, &all);
  auto add = [&](X509 *certificate) {
    unsigned char *der = nullptr;
    int length = certificate ? i2d_X509(certificate, &der) : 0;
    if (length > 0) napi_set_element(call.env, all, count++, buffer_of(call.env, der, length));
    OPENSSL_free(der);
  };
  /* Only at a client does the chain begin with the peer's own certificate. */
  if (SSL_is_server(call.ssl)) add(SSL_get0_peer_certificate(call.ssl));
  STACK_OF(X509) *chain = SSL_get_peer_cert_chain(call.ssl);
  for (int i = 0; i < sk_X509_num(chain); i++) add(sk_X509_value(chain, i));
  return all;
}

napi_value close_connection(const Call &call) {
  /* A paused handshake gives its stack back only when it ends. Without a signature it fails at once. */
  if (SSL_waiting_for_async(call.ssl)) SSL_do_handshake(call.ssl);
  napi_remove_wrap(call.env, call.self, 0);
  SSL_free(call.ssl);
  return nullptr;
}

SSL_CTX *context_of(napi_value value) {
  v8::Local<v8::Value> local;
  static_assert(sizeof local == sizeof value, "a napi_value is a v8::Local");
  memcpy(static_cast<void *>(&local), &value, sizeof value);
  return node::crypto::GetSSLCtx(v8::Isolate::GetCurrent()->GetCurrentContext(), local);
}

napi_value construct(napi_env env, napi_callback_info info) {
  enum { CONTEXT, SIDE, PEER, SERVER_NAME, ARGUMENTS };
  napi_value self, given[ARGUMENTS];
  size_t count = ARGUMENTS;
  char texts[ARGUMENTS][TLSEXT_MAXLEN_host_name + 1] = {};
  napi_get_cb_info(env, info, &count, given, &self, 0);
  for (int i = SIDE; i < ARGUMENTS; i++) napi_get_value_string_utf8(env, given[i], texts[i], sizeof *texts, 0);

  SSL_CTX *context = context_of(given[CONTEXT]);
  SSL *ssl = context ? SSL_new(context) : nullptr;
  if (ssl) SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  if (!ssl || !SSL_get_rbio(ssl) || !SSL_get_wbio(ssl) || napi_wrap(env, self, ssl, 0, 0, 0) != napi_ok) {
    SSL_free(ssl);
    return refuse(env, 0, "OpenSSL makes no connection with this context");
  }
  /* OpenSSL calls back into Node's object, so that must live as long as this one. */
  napi_set_named_property(env, self, "context", given[CONTEXT]);
  SSL_set_mode(ssl, SSL_MODE_ASYNC | SSL_MODE_RELEASE_BUFFERS);
  SSL_set_options(ssl, SSL_OP_NO_RENEGOTIATION);

  if (!strcmp(texts[PEER], "none")) SSL_set_verify(ssl, SSL_VERIFY_NONE, nullptr);
  else if (!strcmp(texts[PEER], "any")) SSL_set_verify(ssl, SSL_VERIFY_PEER, accept_any);
  else SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);

  if (!strcmp(texts[SIDE], "server")) {
    SSL_CTX_set_alpn_select_cb(context, choose_http, nullptr);
    SSL_set_accept_state(ssl);
  } else {
    SSL_set_alpn_protos(ssl, HTTP, sizeof HTTP - 1);
    if (*texts[SERVER_NAME]) SSL_set_tlsext_host_name(ssl, texts[SERVER_NAME]);
    SSL_set_connect_state(ssl);
  }
  return self;
}

}  // namespace

NAPI_MODULE_INIT() {
  static const bool can_pause = ASYNC_is_capable() && ASYNC_set_mem_functions(new_stack, free_stack);
  if (!can_pause) return refuse(env, "ERR_DLOPEN_FAILED", "the OpenSSL of this Node.js cannot pause a handshake");
#define METHOD(name, run) {name, 0, method<run>, 0, 0, 0, napi_default, 0}
  const napi_property_descriptor methods[] = {
      METHOD("receive", receive),
      METHOD("takeOutput", take_output),
      METHOD("handshake", handshake),
      METHOD("read", after_handshake<read_plaintext>),
      METHOD("write", after_handshake<write_plaintext>),
      METHOD("shutDown", after_handshake<shut_down>),
      METHOD("peerCertificates", after_handshake<peer_certificates>),
      METHOD("close", close_connection),
  };
  napi_value constructor;
  napi_define_class(env, "Ssl", NAPI_AUTO_LENGTH, construct, 0, sizeof methods / sizeof *methods, methods, &constructor);
  napi_set_named_property(env, exports, "Ssl", constructor);
  return exports;
}
