// Linux has no CryptoKit. This module gives the part of its interface that Cryptography.swift uses, from OpenSSL.
import Foundation
internal import LinuxOpenSSL

struct CryptoKitError: Error {}

func require(_ condition: Bool) throws {
  if condition { return }
  ERR_clear_error()
  throw CryptoKitError()
}

public struct SymmetricKey {
  let bytes: [UInt8]

  public init(data: Data) {
    bytes = Array(data)
  }
}

public enum SHA256 {
  public static func hash(data: Data) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: 32)
    let status = data.withUnsafeBytes { EVP_Digest($0.baseAddress, $0.count, &digest, nil, EVP_sha256(), nil) }
    precondition(status == 1, "OpenSSL has no SHA-256")
    return digest
  }
}

public enum HMAC<Hash> {
  public static func authenticationCode(for data: Data, using key: SymmetricKey) -> [UInt8] where Hash == SHA256 {
    var code = [UInt8](repeating: 0, count: 32)
    let result = data.withUnsafeBytes {
      LinuxOpenSSL.HMAC(EVP_sha256(), key.bytes, Int32(key.bytes.count), $0.baseAddress, $0.count, &code, nil)
    }
    precondition(result != nil, "OpenSSL has no HMAC")
    return code
  }
}

public enum AES {
  public enum GCM {
    public struct Nonce {
      let bytes: [UInt8]

      public init(data: Data) throws {
        try require(data.count == 12)
        bytes = Array(data)
      }
    }

    public struct SealedBox {
      let nonce: Nonce
      public let ciphertext: Data
      public let tag: Data

      public init(nonce: Nonce, ciphertext: Data, tag: Data) throws {
        try require(tag.count == tagBytes)
        self.nonce = nonce
        self.ciphertext = ciphertext
        self.tag = tag
      }
    }

    private static let tagBytes = 16

    public static func seal(_ message: Data, using key: SymmetricKey, nonce: Nonce) throws -> SealedBox {
      var tag = [UInt8](repeating: 0, count: tagBytes)
      let ciphertext = try crypt(message, key: key, nonce: nonce, tag: &tag, encrypts: true)
      return try SealedBox(nonce: nonce, ciphertext: ciphertext, tag: Data(tag))
    }

    public static func open(_ box: SealedBox, using key: SymmetricKey) throws -> Data {
      var tag = Array(box.tag)
      return try crypt(box.ciphertext, key: key, nonce: box.nonce, tag: &tag, encrypts: false)
    }

    private static func crypt(
      _ input: Data, key: SymmetricKey, nonce: Nonce, tag: inout [UInt8], encrypts: Bool
    ) throws -> Data {
      let cipher = EVP_CIPHER_CTX_new()
      defer { EVP_CIPHER_CTX_free(cipher) }
      try require(cipher != nil && key.bytes.count == 32 && input.count <= Int32.max)
      try require(EVP_CipherInit(cipher, EVP_aes_256_gcm(), key.bytes, nonce.bytes, encrypts ? 1 : 0) == 1)
      var output = input
      var written: Int32 = 0
      try output.withUnsafeMutableBytes {
        try require(EVP_CipherUpdate(cipher, $0.baseAddress, &written, $0.baseAddress, Int32($0.count)) == 1)
      }
      if !encrypts { try require(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, Int32(tagBytes), &tag) == 1) }
      try require(EVP_CipherFinal(cipher, nil, &written) == 1)
      if encrypts { try require(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, Int32(tagBytes), &tag) == 1) }
      return output
    }
  }
}
