import Foundation

#if os(Linux)
  internal import LinuxCryptoKit
#else
  internal import CryptoKit  // Apple only
#endif

/// The script checks the hashes, the cipher and the curve against known answers before it uses them.
enum Cryptography {
  private static let tagBytes = 16

  /// Swift's default generator is the system's secure one.
  static func random(count: Int) -> Data {
    let words = (0...count / 8).map { _ in UInt64.random(in: .min ... .max) }
    return Data(bytes: words, count: count)
  }

  static func sha256(_ data: Data) -> Data {
    Data(SHA256.hash(data: data))
  }

  static func hmac(key: Data, data: Data) -> Data {
    Data(HMAC<SHA256>.authenticationCode(for: data, using: SymmetricKey(data: key)))
  }

  static func encrypt(key: Data, nonce: Data, data: Data) throws -> Data {
    let box = try AES.GCM.seal(data, using: SymmetricKey(data: key), nonce: AES.GCM.Nonce(data: nonce))
    var sealed = Data(capacity: data.count + tagBytes)
    sealed.append(box.ciphertext)
    sealed.append(box.tag)
    return sealed
  }

  static func decrypt(key: Data, nonce: Data, data: Data) throws -> Data {
    let box = try AES.GCM.SealedBox(
      nonce: AES.GCM.Nonce(data: nonce), ciphertext: data.dropLast(tagBytes), tag: data.suffix(tagBytes))
    return try AES.GCM.open(box, using: SymmetricKey(data: key))
  }

  static func publicKey(scalar: Data) throws -> Data {
    try P256.KeyAgreement.PrivateKey(rawRepresentation: scalar).publicKey.x963Representation
  }

  static func ecdh(scalar: Data, point: Data) throws -> Data {
    let key = try P256.KeyAgreement.PrivateKey(rawRepresentation: scalar)
    let peer = try P256.KeyAgreement.PublicKey(x963Representation: point)
    return try key.sharedSecretFromKeyAgreement(with: peer).withUnsafeBytes { Data($0) }
  }

  static func verify(point: Data, message: Data, signature: Data) throws -> Bool {
    let key = try P256.Signing.PublicKey(x963Representation: point)
    return try key.isValidSignature(P256.Signing.ECDSASignature(rawRepresentation: signature), for: message)
  }
}
