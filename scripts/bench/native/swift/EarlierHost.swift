import Foundation

@testable import Holdfast

/// A host of version 1, for the script of release 0.5. It takes one call at a time.
actor EarlierHost {
  private static let randomInHex = """
    const randomBytes = holdfastHost.random;
    holdfastHost.random = (length) =>
      Array.from(randomBytes(length), (byte) => byte.toString(16).padStart(2, '0')).join('');
    """

  private let device: Device
  private let engine: Engine
  private let http = HTTPClient(options: HTTPOptions())
  private var items: [String: JSON] = [:]
  private var reply = Promise<JSON>()

  init(script: String, device: Device) {
    self.device = device
    engine = Engine { try String(contentsOfFile: script, encoding: .utf8) + "\n{\(Self.randomInHex)}" }
    Task { await listen() }
  }

  func call(_ method: String, _ params: [JSON]) async throws -> JSON {
    reply = Promise()
    engine.send(Message(json: ["id": 1, "method": method, "params": params]))
    let message = try await reply.value()
    guard message["error"] == .null else { throw try HostError(message["error"].text()) }
    return message["result"]
  }

  private func listen() async {
    do {
      for try await message in engine.messages { Task { await receive(message.json) } }
    } catch {
      reply.settle(.failure(error))
    }
  }

  private func receive(_ message: JSON) async {
    guard case .string(let method) = message["method"] else { return reply.settle(.success(message)) }
    do {
      try await engine.send(Message(json: ["id": message["id"], "result": answer(method, message["params"])]))
    } catch {
      engine.send(Message(json: ["id": message["id"], "error": ["message": "\(error)"]]))
    }
  }

  private func answer(_ method: String, _ params: JSON) async throws -> JSON {
    switch method {
    case "http": return try await fetch(params[0])
    case "argon2id": return try await ChildHasher.hash(params[0]).json
    case "login": return try await device.post("/login", params[0]["clientKey"].text()).json
    case "getItem": return try items[String(json: params[0])] ?? .null
    case "setItem": items[try String(json: params[0])] = params[1]
    case "sleep": try await Task.sleep(for: .milliseconds(Int(json: params[0])))
    default: throw HostError("there is no request \(method)")
    }
    return .null
  }

  private func fetch(_ given: JSON) async throws -> JSON {
    let input: JSON = [
      "method": given["method"], "url": given["url"], "headers": given["headers"], "bytesMax": 4 << 20,
    ]
    let response = try await http.fetch(input, body: String?(json: given["body"]).map { Data($0.utf8) })
    let body = String(decoding: response.payload ?? Data(), as: UTF8.self)
    return ["status": response.json["status"], "headers": response.json["headers"], "body": body]
  }
}
