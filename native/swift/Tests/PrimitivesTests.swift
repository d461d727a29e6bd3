import HoldfastArgon2
import XCTest

@testable import Holdfast

/// These add to the known answers that the script checks whenever an app connects or backs up.
final class PrimitivesTests: XCTestCase {
  func testArgon2idGivesTheVectorOfRFC9106() throws {
    let all = { (byte: UInt8) in [UInt8](repeating: byte, count: 32) }
    var tag = all(0)
    XCTAssertEqual(holdfast_argon2id(&tag, 32, 3, 4, all(1), 32, all(2), 16, all(3), 8, all(4), 12), 0)
    let expected = try BackupKey(hex: "0d640df58d78766c08c037a34a8b53c9d01ef0452d75b65eb52520e96b01e659")
    XCTAssertEqual(Data(tag), expected.bytes)
  }

  func testArgon2idAgreesWithNode() async throws {
    let client = HTTPClient(options: HTTPOptions())
    // The lengths pass the end of a block of BLAKE2b, and the larger segments need several blocks of addresses.
    for length in 0..<100 {
      let lanes = 1 + length % 7
      let memoryKiB: Int = 8 * lanes + 37 * length
      let input: JSON = [
        "password": Cryptography.random(count: length), "salt": Cryptography.random(count: 16),
        "memoryKiB": memoryKiB, "passes": 1 + length % 3, "parallelism": lanes,
      ]
      let expected = try await client.ask("POST", "/argon2id", body: input.text())
      let tag = try await Argon2id.hash(input)
      XCTAssertEqual(tag, expected.payload, "\(input)")
    }
  }

  func testArgon2idRefusesImpossibleCosts() async {
    for (memory, passes, lanes) in [(31, 1, 4), (32, 0, 4), (32, 1, 0), (-1, 1, 1), (32, 1, 1 << 29)] {
      let input: JSON = ["password": "", "salt": "", "memoryKiB": memory, "passes": passes, "parallelism": lanes]
      let error = await errorOf { try await Argon2id.hash(input) }
      XCTAssertEqual((error as? HostError)?.message.prefix(6), "EINVAL")
    }
  }

  func testInflatesOnlyWholeStreamsWithinTheLimit() throws {
    for data in [Data(), Data(count: 1 << 16), Cryptography.random(count: 200_000)] {
      let compressed = try Deflate.compress(data)
      XCTAssertEqual(try Deflate.decompress(compressed, bytesMax: data.count), data)
      XCTAssertThrowsError(try Deflate.decompress(compressed, bytesMax: data.count - 1))
      XCTAssertThrowsError(try Deflate.decompress(compressed.dropLast(), bytesMax: data.count))
    }
  }

  func testDecryptsOnlyWhatIsWhole() throws {
    let (key, nonce) = (Cryptography.random(count: 32), Cryptography.random(count: 12))
    for data in [Data(), Data([1]), Cryptography.random(count: 1000)] {
      let sealed = try Cryptography.encrypt(key: key, nonce: nonce, data: data)
      XCTAssertEqual(try Cryptography.decrypt(key: key, nonce: nonce, data: sealed), data)
      XCTAssertThrowsError(try Cryptography.decrypt(key: key, nonce: nonce, data: sealed.dropLast()))
    }
  }

  func testAgreesOnASecretOnlyOnTheCurve() throws {
    let (one, other) = (Data(repeating: 1, count: 32), Data(repeating: 2, count: 32))
    var point = try Cryptography.publicKey(scalar: other)
    XCTAssertEqual(
      try Cryptography.ecdh(scalar: one, point: point),
      try Cryptography.ecdh(scalar: other, point: Cryptography.publicKey(scalar: one)))
    point[64] ^= 2
    XCTAssertThrowsError(try Cryptography.ecdh(scalar: one, point: point))
  }
}
