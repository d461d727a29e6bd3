import Foundation
internal import LinuxOpenSSL

private let scalarBytes = 32
private let pointBytes = 65

private final class Key {
  let pointer = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1)

  deinit {
    EC_KEY_free(pointer)
  }

  func use(_ succeeds: (OpaquePointer) -> Bool) throws {
    try withExtendedLifetime(self) { try require(pointer.map(succeeds) ?? false) }
  }
}

public enum P256 {
  public enum Signing {
    public struct ECDSASignature {
      let bytes: [UInt8]

      public init(rawRepresentation: Data) throws {
        try require(rawRepresentation.count == 2 * scalarBytes)
        bytes = Array(rawRepresentation)
      }
    }

    public struct PublicKey {
      fileprivate let key = Key()
      public let x963Representation: Data

      /// OpenSSL checks that the point is on the curve.
      public init(x963Representation point: Data) throws {
        try require(point.count == pointBytes && point.first == 4)
        x963Representation = point
        try key.use { EC_KEY_oct2key($0, Array(point), pointBytes, nil) == 1 }
      }

      public func isValidSignature(_ signature: ECDSASignature, for data: Data) -> Bool {
        guard let pair = ECDSA_SIG_new() else { return false }
        defer { ECDSA_SIG_free(pair) }
        let r = BN_bin2bn(signature.bytes, Int32(scalarBytes), nil)
        let s = BN_bin2bn(Array(signature.bytes[scalarBytes...]), Int32(scalarBytes), nil)
        guard ECDSA_SIG_set0(pair, r, s) == 1 else { return false }
        let digest = SHA256.hash(data: data)
        return (try? key.use { ECDSA_do_verify(digest, Int32(digest.count), pair, $0) == 1 }) != nil
      }
    }
  }

  public enum KeyAgreement {
    public typealias PublicKey = Signing.PublicKey

    public struct PrivateKey {
      private let key = Key()
      public let publicKey: PublicKey

      public init(rawRepresentation scalar: Data) throws {
        try require(scalar.count == scalarBytes)
        var encoded = [UInt8](repeating: 0, count: pointBytes)
        try key.use { key in
          let group = EC_KEY_get0_group(key)
          guard let point = EC_POINT_new(group) else { return false }
          defer { EC_POINT_free(point) }
          return EC_KEY_oct2priv(key, Array(scalar), scalarBytes) == 1
            && BN_cmp(EC_KEY_get0_private_key(key), EC_GROUP_get0_order(group)) < 0
            && EC_POINT_mul(group, point, EC_KEY_get0_private_key(key), nil, nil, nil) == 1
            && EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, &encoded, pointBytes, nil) == pointBytes
        }
        publicKey = try PublicKey(x963Representation: Data(encoded))
      }

      public func sharedSecretFromKeyAgreement(with peer: PublicKey) throws -> some ContiguousBytes {
        defer { withExtendedLifetime(peer) {} }
        let point = EC_KEY_get0_public_key(peer.key.pointer)
        var secret = [UInt8](repeating: 0, count: scalarBytes)
        try key.use { ECDH_compute_key(&secret, scalarBytes, point, $0, nil) == scalarBytes }
        return secret
      }
    }
  }
}
