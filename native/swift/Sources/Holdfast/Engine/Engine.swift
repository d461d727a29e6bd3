import Foundation

/// It may hold a passcode or a key, so never log it.
struct Message: Sendable {
  var json = JSON.null
  var payload: Data?
}

/// The script with its synchronous functions (docs/spec/embedded.md). Only the worker's thread touches `context`.
final class Engine: @unchecked Sendable {
  private static let worker = Worker(name: "holdfast.engine")

  /// What the script sends. It ends with an error if the script fails, and the engine then does nothing more.
  let messages: AsyncThrowingStream<Message, any Error>
  private let outbox: AsyncThrowingStream<Message, any Error>.Continuation
  private var context: ScriptContext?

  static func bundledScript() throws -> String {
    guard let file = Bundle.module.url(forResource: "embedded", withExtension: "js") else {
      throw HoldfastError(bug: "the app's bundle lacks embedded.js")
    }
    return try String(decoding: Data(contentsOf: file), as: UTF8.self)
  }

  init(script: @escaping @Sendable () throws -> String) {
    (messages, outbox) = AsyncThrowingStream.makeStream()
    perform { [self] in
      let context = ScriptContext()
      self.context = context
      try context.evaluate(script(), globals: ["holdfastHost": host])
    }
  }

  func send(_ message: Message) {
    perform { [self] in
      guard let context else { return }
      let text = try context.make(.string(message.json.text()))
      let payload = try context.make(message.payload.map { .bytes($0) } ?? .undefined)
      try context.global["Holdfast"].invoke("receive", [text, payload])
    }
  }

  /// Returns once the script can touch no file any more.
  func stop() async {
    try? await Self.worker.run { [self] in context = nil }
  }

  private func perform(_ job: @escaping @Sendable () throws -> Void) {
    Self.worker.post { [self] in
      withExtendedLifetime(context) { stopIfFails(job) }
    }
  }

  /// After a lost message, some call would wait for ever.
  private func stopIfFails(_ work: () throws -> Void) {
    do {
      try work()
    } catch {
      outbox.finish(throwing: error)
      context = nil
    }
  }

  private var host: HostValue {
    .object([
      "version": .number(2),
      "random": .function { try .bytes(Cryptography.random(count: $0[0].size)) },
      "send": .procedure { [self] arguments in
        stopIfFails {
          let payload = try arguments[1].isUndefined ? nil : arguments[1].bytes
          try outbox.yield(Message(json: arguments[0].parsed(), payload: payload))
        }
      },
      "primitives": .object(primitives),
      "files": .object(files),
    ])
  }

  private var primitives: [String: HostValue] {
    [
      "sha256": .function { try .bytes(Cryptography.sha256($0[0].bytes)) },
      "publicKey": .function { try .bytes(Cryptography.publicKey(scalar: $0[0].bytes)) },
      "ecdh": .function { try .bytes(Cryptography.ecdh(scalar: $0[0].bytes, point: $0[1].bytes)) },
      "verify": .function {
        try .bool(Cryptography.verify(point: $0[0].bytes, message: $0[1].bytes, signature: $0[2].bytes))
      },
      "hmac": .function { try .bytes(Cryptography.hmac(key: $0[0].bytes, data: $0[1].bytes)) },
      "encrypt": .function {
        try .bytes(Cryptography.encrypt(key: $0[0].bytes, nonce: $0[1].bytes, data: $0[2].bytes))
      },
      "decrypt": .function {
        try .bytes(Cryptography.decrypt(key: $0[0].bytes, nonce: $0[1].bytes, data: $0[2].bytes))
      },
      "deflate": .function { try .bytes(Deflate.compress($0[0].bytes)) },
      "inflate": .function { try .bytes(Deflate.decompress($0[0].bytes, bytesMax: $0[1].size)) },
    ]
  }

  private var files: [String: HostValue] {
    [
      "stat": .function { try .string(Files.describe($0[0].string, followsLinks: $0[1].bool).text()) },
      "list": .function { try .string(Files.list($0[0].string).json.text()) },
      "space": .function { try .string(Files.space($0[0].string).text()) },
      "makeFolder": .procedure { try Files.makeFolder($0[0].string) },
      "read": .function { try .bytes(Files.read($0[0].string, offset: $0[1].size, length: $0[2].size)) },
      "write": .procedure { try Files.write($0[0].string, offset: $0[1].size, data: $0[2].bytes) },
      "setModified": .procedure { try Files.setModified($0[0].string, timeMs: $0[1].size) },
      "rename": .procedure { try Files.move($0[0].string, to: $0[1].string) },
      "remove": .procedure { try Files.delete($0[0].string) },
    ]
  }
}
