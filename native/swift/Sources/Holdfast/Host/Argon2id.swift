import Foundation
internal import HoldfastArgon2

enum Argon2id {
  /// One hash at a time, because each takes much memory.
  private static let worker = Worker(name: "holdfast.argon2")

  /// Takes the parameters of the script's request.
  static func hash(_ input: JSON) async throws -> Data {
    try await worker.run {
      let password = try Array(Data(json: input["password"]))
      let salt = try Array(Data(json: input["salt"]))
      let cost = { (name: String) in try UInt32(clamping: Int(json: input[name])) }
      var tag = [UInt8](repeating: 0, count: Int(HOLDFAST_ARGON2_TAG_BYTES))
      let status = try holdfast_argon2id(
        &tag, cost("memoryKiB"), cost("passes"), cost("parallelism"),
        password, UInt32(password.count), salt, UInt32(salt.count), nil, 0, nil, 0)
      guard status == 0 else { throw HostError(errno: status, subject: "Argon2id") }
      return Data(tag)
    }
  }
}
